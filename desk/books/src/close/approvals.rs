//! Months that wait for a second person to close or reopen them, for Today.
//!
//! Must not know: the checklist, which is too slow to compute for each view of Today.

use kit::approvals::{Kind, Source};
use kit::web::request::address;
use kit::web::service_client::{ServiceClient, ask};
use stockmesh_office_proto::v1::Approval;
use stockmesh_proto::finance::v1::close_service_client::CloseServiceClient;
use stockmesh_proto::finance::v1::{ListPendingClosesRequest, PeriodState};
use stockmesh_types::Reject;

use super::actions::CLOSE;
use super::{SHOW, texts as say};
use crate::bookkeeping::other_entity;

const HARD_CLOSE: Kind = Kind { name: "hard_close", read: SHOW, decide: CLOSE };
const REOPENING: Kind =
    Kind { name: "reopening", read: SHOW, decide: "stockmesh.finance.v1.CloseService/ReopenPeriod" };

pub(super) fn sources(client: &ServiceClient) -> Vec<Source<'_>> {
    if client.desk.config.finance.is_empty() {
        return Vec::new();
    }
    vec![
        Source::fetched(&HARD_CLOSE, pending(client, PeriodState::Soft)),
        Source::fetched(&REOPENING, pending(client, PeriodState::Hard)),
    ]
}

/// Finance does not tell when the first person acted, so these approvals have no time.
async fn pending(client: &ServiceClient, state: PeriodState) -> Result<Vec<Approval>, Reject> {
    let closes =
        ask!(client, finance, CloseServiceClient::list_pending_closes, ListPendingClosesRequest {}).await?.closes;
    let locale = client.desk.locale();
    let approvals = closes.into_iter().filter(|close| close.state() == state).map(|close| {
        let month = locale.month(&close.period);
        let (summary, requester) = if state == PeriodState::Soft {
            (say::hard_close_of(&month, other_entity(&close.entity)), close.soft_closed_by)
        } else {
            (say::reopening_of(&month, other_entity(&close.entity)), close.reopen_proposed_by)
        };
        Approval {
            link: address("/books", &[("entity", &close.entity), ("period", &close.period)]),
            subject: format!("{}/{}", close.entity, close.period),
            summary,
            is_own: !client.is_second_to_named(&requester),
            requester,
            ..Approval::default()
        }
    });
    Ok(approvals.collect())
}

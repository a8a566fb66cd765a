//! Approvals that wait for a second person, at the coordinator and in finance. The requester sees that an approval is pending, but is never
//! offered to approve it.

use kit::web::request::encoded;
use kit::web::service_client::{ServiceClient, ask};
use stockmesh_proto::convert::{principal, principal_text};
use stockmesh_proto::finance::v1::journal_service_client::JournalServiceClient;
use stockmesh_proto::finance::v1::payable_service_client::PayableServiceClient;
use stockmesh_proto::finance::v1::{JournalState, ListJournalsRequest, ListPaymentsRequest, PaymentState};
use stockmesh_types::Reject;

use super::site_approvals::matters;
use super::{texts as say, transfers};
use crate::orders::waiting_refunds;

const REFUNDS: &str = "stockmesh.coordinator.v1.RefundService/ApproveRefund";
const JOURNALS: &str = "stockmesh.finance.v1.JournalService/ApproveJournal";
const PAYMENTS: &str = "stockmesh.finance.v1.PayableService/ApprovePayment";
/// Of each kind.
const MOST: i32 = 50;

/// Something that waits for a second person.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Approval {
    pub what: String,
    /// Minor units; without a currency: base units.
    pub minor: i64,
    pub currency: String,
    /// The person who asked.
    pub by: String,
    pub since_ms: i64,
    /// The viewer made the request, so someone else must decide.
    pub is_own: bool,
    /// Page that opens it.
    pub page: String,
}

async fn refunds(client: &ServiceClient) -> Result<Vec<Approval>, Reject> {
    if !client.may(REFUNDS) {
        return Ok(Vec::new());
    }
    Ok(waiting_refunds(client)
        .await?
        .into_iter()
        .map(|refund| {
            let by = refund.people.as_ref().and_then(|people| people.asked_by.as_ref());
            let amount = refund.amount.unwrap_or_default();
            Approval {
                what: say::refund_of(&refund.order_id),
                minor: amount.minor,
                currency: amount.currency_code,
                by: principal_text(by),
                since_ms: refund.created_time_ms,
                is_own: by.and_then(principal).is_some_and(|by| !client.is_second_to(&by)),
                page: format!("/today/refund?id={}", encoded(&refund.refund_id)),
            }
        })
        .collect())
}

async fn journals(client: &ServiceClient) -> Result<Vec<Approval>, Reject> {
    if !client.may(JOURNALS) {
        return Ok(Vec::new());
    }
    let message =
        ListJournalsRequest { page_size: MOST, state: JournalState::Pending.into(), ..ListJournalsRequest::default() };
    let found = ask!(client, finance, JournalServiceClient::list_journals, message).await?;
    Ok(found
        .journals
        .into_iter()
        .filter_map(|waits| {
            let journal = waits.journal?;
            let page =
                format!("/books?entity={}&period={}&check=JOURNALS", encoded(&journal.entity), journal.date.get(..7)?);
            Some(Approval {
                what: say::journal(&journal.reason),
                minor: journal.lines.iter().map(|line| line.amount_minor.max(0)).sum(),
                currency: journal.currency_code,
                is_own: !client.is_second_to_named(&waits.prepared_by),
                by: waits.prepared_by,
                since_ms: waits.prepared_time_ms,
                page,
            })
        })
        .collect())
}

async fn payments(client: &ServiceClient) -> Result<Vec<Approval>, Reject> {
    if !client.may(PAYMENTS) {
        return Ok(Vec::new());
    }
    let message =
        ListPaymentsRequest { page_size: MOST, state: PaymentState::Pending.into(), ..ListPaymentsRequest::default() };
    let found = ask!(client, finance, PayableServiceClient::list_payments, message).await?;
    Ok(found
        .payments
        .into_iter()
        .filter_map(|waits| {
            let date = waits.payment.as_ref()?.date.clone();
            let page = format!("/books?entity={}&period={}&check=PAYMENTS", encoded(&waits.entity), date.get(..7)?);
            Some(Approval {
                what: say::payment(&waits.supplier),
                minor: waits.total_minor,
                currency: waits.currency_code,
                is_own: !client.is_second_to_named(&waits.prepared_by),
                by: waits.prepared_by,
                since_ms: waits.prepared_time_ms,
                page,
            })
        })
        .collect())
}

/// All pending approvals, the oldest first. Approvals of a service that does not answer are left out.
pub async fn approvals(client: &ServiceClient) -> Vec<Approval> {
    let (refunds, journals, payments, at_sites, transfers) =
        tokio::join!(refunds(client), journals(client), payments(client), matters(client), transfers::waiting(client));
    let found = [refunds, journals, payments, at_sites, transfers].into_iter().flat_map(Result::unwrap_or_default);
    let mut all: Vec<_> = found.collect();
    all.sort_by_key(|one| one.since_ms);
    all
}

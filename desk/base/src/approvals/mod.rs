//! The method that lists the approvals of all capabilities.
//!
//! Must not know: any kind of approval.

use std::str::FromStr;
use std::sync::Arc;

use kit::approvals::{Listing, Query, Settings, list, position};
use kit::config::{Config, Section};
use kit::grpc::{Context, Reply, cut_page, paging, refused, reply};
use kit::keys::Keys;
use kit::store::Connection;
use kit::{Capability, Desk, StartError};
use stockmesh_office_proto::v1::approval_service_server::{ApprovalService, ApprovalServiceServer};
use stockmesh_office_proto::v1::{Approval, ApprovalState, ListApprovalsRequest, ListApprovalsResponse};
use stockmesh_types::{Reason, Reject};
use tonic::Request;
use tonic::service::RoutesBuilder;

/// Kind of the page tokens.
const PAGES: &str = "approvals";

pub struct Approvals;

impl Capability for Approvals {
    fn name(&self) -> &'static str {
        "approvals"
    }

    fn settings(&self) -> Option<Section> {
        Some(Section::new("approvals", |_: &Settings| Ok(())))
    }

    fn recover(&self, connection: &Connection, config: &Config, _: &Keys) -> Result<(), StartError> {
        if config.get::<Settings>().store(connection)? {
            // An owner's badge says whether they decide alone.
            crate::people::badges::changed(connection)?;
        }
        Ok(())
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(ApprovalServiceServer::new(Handlers(desk.into())));
    }
}

/// The last approval of a page, as far as its token describes it.
struct Last(Approval);

impl FromStr for Last {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let parts: Vec<_> = text.splitn(4, ' ').map(str::to_owned).collect();
        let [time_ms, kind, node, subject] = <[String; 4]>::try_from(parts).map_err(drop)?;
        let requested_time_ms = time_ms.parse().map_err(drop)?;
        Ok(Self(Approval { requested_time_ms, subject, kind, node, ..Approval::default() }))
    }
}

fn key(last: &Approval) -> String {
    let (time_ms, subject, kind, node) = position(last);
    format!("{time_ms} {kind} {node} {subject}")
}

struct Handlers(Context);

impl ApprovalService for Handlers {
    async fn list_approvals(&self, request: Request<ListApprovalsRequest>) -> Reply<ListApprovalsResponse> {
        let client = self.0.client(&request)?;
        let ListApprovalsRequest { kind, state, page_size: size, page_token } = request.into_inner();
        let unknown = |_| refused(Reject::new(Reason::InvalidValue, format!("{state} is not a state")).field("state"));
        let state = ApprovalState::try_from(state).map_err(unknown)?;
        let (size, after) = paging::<Last>(PAGES, size, &page_token)?;
        let query = Query { kind, state, after: after.map(|last| last.0), size: size + 1 };
        let Listing { mut approvals, missing_kinds } = list(&client, &query).await.map_err(refused)?;
        let next_page_token = cut_page(PAGES, &mut approvals, size, key);
        reply(ListApprovalsResponse { approvals, next_page_token, missing_kinds })
    }
}

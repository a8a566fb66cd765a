//! The method that lists the approvals of all capabilities.
//!
//! Must not know: any kind of approval.

use std::str::FromStr;
use std::sync::Arc;

use kit::approvals::{Listing, Query, list, position};
use kit::web::service_client::ServiceClient;
use kit::{Capability, Desk};
use stockmesh_office_proto::v1::approval_service_server::{ApprovalService, ApprovalServiceServer};
use stockmesh_office_proto::v1::{Approval, ApprovalState, ListApprovalsRequest, ListApprovalsResponse};
use stockmesh_service::page::{decode_token, encode_token, page_size};
use stockmesh_service::principal::Credentials;
use stockmesh_service::status::to_status;
use stockmesh_types::{Reason, Reject};
use tonic::service::RoutesBuilder;
use tonic::{Request, Response, Status};

/// Kind of the page tokens.
const PAGES: &str = "approvals";

pub struct Approvals;

impl Capability for Approvals {
    fn name(&self) -> &'static str {
        "approvals"
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(ApprovalServiceServer::new(Handlers(Arc::clone(desk))));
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

fn token_after(last: &Approval) -> String {
    let (time_ms, subject, kind, node) = position(last);
    encode_token(PAGES, format!("{time_ms} {kind} {node} {subject}"))
}

struct Handlers(Arc<Desk>);

impl Handlers {
    async fn page(&self, request: Request<ListApprovalsRequest>) -> Result<ListApprovalsResponse, Reject> {
        let credentials = Credentials::of(&request, &self.0.security)?;
        let client = ServiceClient::of(&self.0, Credentials::clone(&credentials));
        let ListApprovalsRequest { kind, state, page_size: size, page_token } = request.into_inner();
        let state = ApprovalState::try_from(state)
            .map_err(|_| Reject::new(Reason::InvalidValue, format!("{state} is not a state")).field("state"))?;
        let (size, after) = (page_size(size)?, decode_token::<Last>(PAGES, &page_token)?.map(|last| last.0));
        // One more than a page tells whether another one follows.
        let Listing { mut approvals, missing_kinds } =
            list(&client, &Query { kind, state, after, size: size + 1 }).await?;
        let has_more = approvals.len() > size;
        approvals.truncate(size);
        let next_page_token = approvals.last().filter(|_| has_more).map(token_after).unwrap_or_default();
        Ok(ListApprovalsResponse { approvals, next_page_token, missing_kinds })
    }
}

impl ApprovalService for Handlers {
    async fn list_approvals(
        &self,
        request: Request<ListApprovalsRequest>,
    ) -> Result<Response<ListApprovalsResponse>, Status> {
        self.page(request).await.map(Response::new).map_err(|reject| to_status(&reject))
    }
}

//! gRPC methods for decisions.

use std::sync::Arc;

use kit::Desk;
use kit::store::Connection;
use stockmesh_proto::desk::v1::decision_service_server::DecisionService;
use stockmesh_proto::desk::v1::{
    DecideRequest, DecideResponse, ListDecisionsRequest, ListDecisionsResponse, ListMattersRequest, ListMattersResponse,
};
use stockmesh_service::access::Site;
use stockmesh_service::clock::now_ms;
use stockmesh_service::page::{decode_token, encode_token, page_size};
use stockmesh_service::principal::Credentials;
use stockmesh_service::status::to_status;
use stockmesh_types::{NodeId, Reject};
use tonic::{Request, Response, Status};

use super::{check_reports, counts_at, decide, matters, tables};

/// Kind of the list's page tokens.
const LIST: &str = "desk-decisions";

/// The service.
pub struct Handlers(pub Arc<Desk>);

fn refused(reject: Reject) -> Status {
    to_status(&reject)
}

/// The one node that a request names; `None`: all.
fn named(site: &Site, node: &str) -> Result<Option<String>, Reject> {
    if node.is_empty() {
        return Ok(None);
    }
    let node = NodeId::new(node).map_err(|reject| reject.field("node"))?;
    site.check(&node)?;
    Ok(Some(node.to_string()))
}

impl DecisionService for Handlers {
    async fn decide(&self, request: Request<DecideRequest>) -> Result<Response<DecideResponse>, Status> {
        let credentials = Credentials::of(&request, &self.0.security).map_err(refused)?;
        let decision = decide(&self.0, &credentials, request.into_inner()).await.map_err(refused)?;
        Ok(Response::new(DecideResponse { decision: Some(decision) }))
    }

    async fn list_matters(
        &self,
        request: Request<ListMattersRequest>,
    ) -> Result<Response<ListMattersResponse>, Status> {
        let site = Site::of(&request);
        let wanted = named(&site, &request.get_ref().node).map_err(refused)?;
        if let Some(node) = wanted.clone() {
            self.0.readers.read(move |connection| check_reports(connection, &node)).await.map_err(refused)?;
        }
        let mut nodes = matters(&self.0, &site).await.map_err(refused)?;
        nodes.retain(|of| wanted.as_ref().is_none_or(|wanted| *wanted == of.node));
        Ok(Response::new(ListMattersResponse { nodes }))
    }

    async fn list_decisions(
        &self,
        request: Request<ListDecisionsRequest>,
    ) -> Result<Response<ListDecisionsResponse>, Status> {
        let site = Site::of(&request);
        let ListDecisionsRequest { node, page_size: size, page_token } = request.into_inner();
        let wanted = named(&site, &node).map_err(refused)?;
        let size = page_size(size).map_err(refused)?;
        let before = decode_token::<u64>(LIST, &page_token).map_err(refused)?;
        let read = move |connection: &Connection| {
            wanted.iter().try_for_each(|node| check_reports(connection, node))?;
            Ok(tables::decisions(connection, wanted.as_deref(), before, size + 1, now_ms())?)
        };
        let mut found = self.0.readers.read(read).await.map_err(refused)?;
        let more = found.len() > size;
        found.truncate(size);
        let next = found.last().filter(|_| more).map(|last| encode_token(LIST, last.number));
        let decisions = found.into_iter().map(|found| found.decision);
        let decisions = decisions.filter(|decision| counts_at(&site, &decision.node)).collect();
        Ok(Response::new(ListDecisionsResponse { decisions, next_page_token: next.unwrap_or_default() }))
    }
}

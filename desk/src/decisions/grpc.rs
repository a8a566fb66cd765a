//! gRPC methods for decisions.

use kit::grpc::{Context, Reply, cut_page, paging, refused, reply};
use stockmesh_proto::desk::v1::decision_service_server::DecisionService;
use stockmesh_proto::desk::v1::{
    DecideRequest, DecideResponse, ListDecisionsRequest, ListDecisionsResponse, ListMattersRequest, ListMattersResponse,
};
use stockmesh_service::access::Site;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{NodeId, Reject};
use tonic::Request;

use super::{check_reports, counts_at, decide, matters, tables};

/// Kind of the list's page tokens.
const LIST: &str = "desk-decisions";

pub struct Handlers(pub Context);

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
    async fn decide(&self, request: Request<DecideRequest>) -> Reply<DecideResponse> {
        let credentials = self.0.credentials(&request)?;
        let decision = decide(&self.0, &credentials, request.into_inner()).await.map_err(refused)?;
        reply(DecideResponse { decision: Some(decision) })
    }

    async fn list_matters(&self, request: Request<ListMattersRequest>) -> Reply<ListMattersResponse> {
        let site = Site::of(&request);
        let wanted = named(&site, &request.get_ref().node).map_err(refused)?;
        if let Some(node) = wanted.clone() {
            self.0.read(move |connection, _| check_reports(connection, &node)).await?;
        }
        let mut nodes = matters(&self.0, &site).await.map_err(refused)?;
        nodes.retain(|of| wanted.as_ref().is_none_or(|wanted| *wanted == of.node));
        reply(ListMattersResponse { nodes })
    }

    async fn list_decisions(&self, request: Request<ListDecisionsRequest>) -> Reply<ListDecisionsResponse> {
        let site = Site::of(&request);
        let ListDecisionsRequest { node, page_size: size, page_token } = request.into_inner();
        let wanted = named(&site, &node).map_err(refused)?;
        let (size, before) = paging::<u64>(LIST, size, &page_token)?;
        let read = self.0.read(move |connection, _| {
            wanted.iter().try_for_each(|node| check_reports(connection, node))?;
            Ok(tables::decisions(connection, wanted.as_deref(), before, size + 1, now_ms())?)
        });
        let mut found = read.await?;
        let next_page_token = cut_page(LIST, &mut found, size, |last| last.number);
        let decisions = found.into_iter().map(|found| found.decision);
        let decisions = decisions.filter(|decision| counts_at(&site, &decision.node)).collect();
        reply(ListDecisionsResponse { decisions, next_page_token })
    }
}

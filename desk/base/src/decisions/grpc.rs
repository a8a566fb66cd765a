//! gRPC methods for decisions.

use kit::grpc::{Context, Reply, cut_page, paging, refused, reply};
use stockmesh_office_proto::v1::site_action_service_server::SiteActionService;
use stockmesh_office_proto::v1::{
    ListDecisionStatusesRequest, ListDecisionStatusesResponse, ListHeldGoodsRequest, ListHeldGoodsResponse,
};
use stockmesh_proto::desk::v1::decision_service_server::DecisionService;
use stockmesh_proto::desk::v1::{
    DecideRequest, DecideResponse, ListDecisionsRequest, ListDecisionsResponse, ListMattersRequest, ListMattersResponse,
};
use stockmesh_service::access::Site;
use stockmesh_service::clock::now_ms;
use tonic::Request;

use super::{check_reports, counts_at, decide, held_goods, matters, named, statuses, tables};

/// Kind of the list's page tokens.
const LIST: &str = "desk-decisions";

pub struct Handlers(pub Context);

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
            wanted.iter().try_for_each(|node| check_reports(connection, node).map(drop))?;
            Ok(tables::decisions(connection, wanted.as_deref(), before, size + 1, now_ms())?)
        });
        let mut found = read.await?;
        let next_page_token = cut_page(LIST, &mut found, size, |last| last.number);
        let decisions = found.into_iter().map(|found| found.decision);
        let decisions = decisions.filter(|decision| counts_at(&site, &decision.node)).collect();
        reply(ListDecisionsResponse { decisions, next_page_token })
    }
}

impl SiteActionService for Handlers {
    async fn list_held_goods(&self, request: Request<ListHeldGoodsRequest>) -> Reply<ListHeldGoodsResponse> {
        let (viewer, request) = (self.0.credentials(&request)?, request.into_inner());
        reply(self.0.read(move |connection, _| held_goods::list(connection, &viewer, &request)).await?)
    }

    async fn list_decision_statuses(
        &self,
        request: Request<ListDecisionStatusesRequest>,
    ) -> Reply<ListDecisionStatusesResponse> {
        let (viewer, request) = (self.0.credentials(&request)?, request.into_inner());
        let statuses =
            self.0.read(move |connection, _| statuses::list(connection, &viewer, &request, now_ms())).await?;
        reply(ListDecisionStatusesResponse { statuses })
    }
}

//! Nodes, their work, and which items they may handle.

use stockmesh_coordinator_core::{Answer, validate};
use stockmesh_proto::coordinator::v1::network_service_client::NetworkServiceClient;
use stockmesh_proto::coordinator::v1::network_service_server::NetworkService;
use stockmesh_proto::coordinator::v1::{
    ListDueShipmentsRequest, ListDueShipmentsResponse, ListNodesRequest, ListNodesResponse, ListWorkloadsRequest,
    ListWorkloadsResponse, RangeItemsRequest, RangeItemsResponse, RegisterNodeRequest, RegisterNodeResponse,
    UpdateNodesRequest, UpdateNodesResponse,
};
use stockmesh_proto::raft::v1::{RangeItems, RegisterNode, UpdateNodes, command};
use stockmesh_service::clock;
use stockmesh_service::page::{decode_token, encode_token, page_size};
use stockmesh_service::status::to_status;
use tonic::{Request, Response, Status};

use super::logged::{logged, next, page_of};
use super::{ITEM_WRITERS, MASTER_DATA, NODE_WRITERS, READERS, command_of, other_answer, service};

const LIST: &str = "nodes";

service!(Network);

impl NetworkService for Network {
    async fn register_node(
        &self,
        request: Request<RegisterNodeRequest>,
    ) -> Result<Response<RegisterNodeResponse>, Status> {
        let asked = self.asked(&request, MASTER_DATA)?;
        let message = request.into_inner();
        validate::register_node(&message).map_err(|reject| to_status(&reject))?;
        self.await_leader().await;
        if !self.leads() {
            let forward =
                |channel, request| async move { NetworkServiceClient::new(channel).register_node(request).await };
            return self.forward(&asked, message, forward).await;
        }
        let kind = command::Kind::RegisterNode(RegisterNode { node: message.node.clone() });
        match self.submit(command_of(&asked, &message.request_id, &message, kind)).await? {
            Answer::NodeRegistered { node } => Ok(Response::new(RegisterNodeResponse { node: node.record() })),
            other => Err(other_answer(&other)),
        }
    }

    async fn list_nodes(&self, request: Request<ListNodesRequest>) -> Result<Response<ListNodesResponse>, Status> {
        self.asked(&request, READERS)?;
        let ListNodesRequest { page_size: wanted, page_token } = request.into_inner();
        let limit = page_size(wanted).map_err(|reject| to_status(&reject))?;
        let after = decode_token(LIST, &page_token).map_err(|reject| to_status(&reject))?.unwrap_or(0);
        self.linearize().await?;
        let page = self.handle.state().read().list_nodes(after, limit);
        let next_page_token = page.next.map_or_else(String::new, |next| encode_token(LIST, next));
        Ok(Response::new(ListNodesResponse { nodes: page.items, next_page_token }))
    }

    async fn update_nodes(
        &self,
        request: Request<UpdateNodesRequest>,
    ) -> Result<Response<UpdateNodesResponse>, Status> {
        logged!(
            self,
            request,
            NODE_WRITERS,
            validate::update_nodes,
            NetworkServiceClient::update_nodes,
            |message| command::Kind::UpdateNodes(UpdateNodes { changes: message.changes.clone() }),
            Answer::ScheduleApplied { .. } => UpdateNodesResponse {}
        )
    }

    async fn list_workloads(
        &self,
        request: Request<ListWorkloadsRequest>,
    ) -> Result<Response<ListWorkloadsResponse>, Status> {
        self.asked(&request, READERS)?;
        let (limit, after) = page_of!(LIST, request.get_ref());
        self.linearize().await?;
        // A copy, so that `apply` does not wait for the count.
        let state = self.handle.state().copy();
        let page = state.list_workloads(after, limit, clock::now_ms().max(state.log_time().0));
        Ok(Response::new(ListWorkloadsResponse { workloads: page.items, next_page_token: next(LIST, page.next) }))
    }

    async fn list_due_shipments(
        &self,
        request: Request<ListDueShipmentsRequest>,
    ) -> Result<Response<ListDueShipmentsResponse>, Status> {
        self.asked(&request, READERS)?;
        let ListDueShipmentsRequest { node, until_time_ms, limit } = request.into_inner();
        let limit = page_size(limit).map_err(|reject| to_status(&reject.field("limit")))?;
        self.linearize().await?;
        let shipments = self.handle.state().copy().due_shipments(&node, until_time_ms, limit);
        Ok(Response::new(ListDueShipmentsResponse { shipments: shipments.map_err(|reject| to_status(&reject))? }))
    }

    async fn range_items(&self, request: Request<RangeItemsRequest>) -> Result<Response<RangeItemsResponse>, Status> {
        let asked = self.asked(&request, ITEM_WRITERS)?;
        let message = request.into_inner();
        validate::range_items(&message).map_err(|reject| to_status(&reject))?;
        self.await_leader().await;
        if !self.leads() {
            let forward =
                |channel, request| async move { NetworkServiceClient::new(channel).range_items(request).await };
            return self.forward(&asked, message, forward).await;
        }
        let kind = command::Kind::RangeItems(RangeItems { node: message.node.clone(), items: message.items.clone() });
        match self.submit(command_of(&asked, &message.request_id, &message, kind)).await? {
            Answer::ItemsRanged { ranged } => Ok(Response::new(RangeItemsResponse { ranged })),
            other => Err(other_answer(&other)),
        }
    }
}

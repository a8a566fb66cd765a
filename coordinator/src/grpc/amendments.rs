//! Order amendments, decided and logged at the leader.

use stockmesh_coordinator_core::{Answer, State, decide, validate};
use stockmesh_proto::common::v1::Order;
use stockmesh_proto::coordinator::v1::amendment_service_client::AmendmentServiceClient;
use stockmesh_proto::coordinator::v1::amendment_service_server::AmendmentService;
use stockmesh_proto::coordinator::v1::{
    AcceptDoubleDeliveryRequest, AcceptDoubleDeliveryResponse, AmendOrderRequest, AmendOrderResponse, MoveOrderRequest,
    MoveOrderResponse,
};
use stockmesh_proto::raft::v1::{AcceptDoubleDelivery, AmendOrder, command};
use stockmesh_service::status::to_status;
use stockmesh_types::OrderId;
use tonic::{Request, Response, Status};

use super::logged::logged;
use super::{ORDERS, service};
use crate::taxes::AmendedTaxes;

service!(Amendments);

/// The command of a move. The leader decides where the units go.
fn moving(request: &MoveOrderRequest) -> AmendOrder {
    let MoveOrderRequest { request_id: _, order_id, from_node, delivery, to_nodes, validate_only: _, backordered } =
        request.clone();
    AmendOrder { order_id, delivery, moves: true, from_node, to_nodes, backordered, ..AmendOrder::default() }
}

impl Amendments {
    /// Costs and dates of a move, worked out on a copy of the state.
    async fn preview(&self, request: &MoveOrderRequest) -> Result<Response<MoveOrderResponse>, Status> {
        self.linearize().await?;
        let (live, asked) = (self.handle.state().clone(), moving(request));
        let preview = move |state: &State| {
            let index = decide::find_placed(&live.read(), &OrderId::new(&asked.order_id)?)?;
            let now_ms = jiff::Timestamp::now().as_millisecond().max(state.log_time().0);
            decide::preview_move(state, index, &asked, now_ms)
        };
        self.studies.run(preview).await
    }

    /// The command of a request, with its taxes. The leader decides where new lines ship from.
    async fn undecided(&self, request: &AmendOrderRequest) -> Result<AmendOrder, Status> {
        let AmendedTaxes { add, change, more_minor: _ } = self.amended_taxes(request).await?;
        let request = AmendOrderRequest { add, ..request.clone() };
        let holds = self.holds_of(&request);
        let AmendOrderRequest { request_id: _, order_id, lower, add, delivery, ship_to, price_signature: _ } = request;
        Ok(AmendOrder { order_id, lower, add, delivery, ship_to, holds, taxes: change, ..AmendOrder::default() })
    }

    /// The hold to place when the desk did not sign the prices of an order's new lines.
    fn holds_of(&self, request: &AmendOrderRequest) -> Vec<i32> {
        if request.add.is_empty() || !self.prices.is_governed() {
            return Vec::new();
        }
        let known = OrderId::new(&request.order_id).ok().and_then(|id| self.handle.state().read().order(&id));
        let order = known.and_then(|status| status.order).unwrap_or_default();
        self.holds(&Order { lines: request.add.clone(), ..order }, &request.price_signature, Vec::new())
    }
}

impl AmendmentService for Amendments {
    async fn amend_order(&self, request: Request<AmendOrderRequest>) -> Result<Response<AmendOrderResponse>, Status> {
        logged!(
            self, request, ORDERS, validate::amend_order, AmendmentServiceClient::amend_order,
            |message| command::Kind::AmendOrder(self.undecided(&message).await?),
            Answer::OrderCancelled { order, cancelled, requested } => AmendOrderResponse {
                status: self.handle.state().read().order_at(order),
                cancelled,
                requested,
            }
        )
    }

    async fn accept_double_delivery(
        &self,
        request: Request<AcceptDoubleDeliveryRequest>,
    ) -> Result<Response<AcceptDoubleDeliveryResponse>, Status> {
        logged!(
            self, request, ORDERS,
            |message: &AcceptDoubleDeliveryRequest| validate::document_request(&message.request_id),
            AmendmentServiceClient::accept_double_delivery,
            |message| command::Kind::AcceptDoubleDelivery(AcceptDoubleDelivery { order_id: message.order_id.clone() }),
            Answer::OrderCancelled { order, cancelled: _, requested } => AcceptDoubleDeliveryResponse {
                status: self.handle.state().read().order_at(order),
                units: requested,
            }
        )
    }

    async fn move_order(&self, request: Request<MoveOrderRequest>) -> Result<Response<MoveOrderResponse>, Status> {
        if request.get_ref().validate_only {
            self.asked(&request, ORDERS)?;
            validate::move_order(request.get_ref()).map_err(|reject| to_status(&reject))?;
            return self.preview(request.get_ref()).await;
        }
        let costs;
        logged!(
            self, request, ORDERS, validate::move_order, AmendmentServiceClient::move_order,
            |message| {
                // The leader's decision gives the refusals. A move is not refused for lack of its costs.
                costs = self.preview(&message).await.map(Response::into_inner).unwrap_or_default();
                command::Kind::AmendOrder(moving(&message))
            },
            Answer::OrderCancelled { order, cancelled: _, requested } => MoveOrderResponse {
                status: self.handle.state().read().order_at(order),
                requested,
                ..costs
            }
        )
    }
}

//! Order amendments, decided and logged at the leader.

use stockmesh_coordinator_core::{Answer, State, decide, validate};
use stockmesh_proto::common::v1::{HoldReason, Order, OrderLine, PaymentTerms};
use stockmesh_proto::coordinator::v1::amendment_service_client::AmendmentServiceClient;
use stockmesh_proto::coordinator::v1::amendment_service_server::AmendmentService;
use stockmesh_proto::coordinator::v1::{
    AcceptDoubleDeliveryRequest, AcceptDoubleDeliveryResponse, AmendOrderRequest, AmendOrderResponse, MoveOrderRequest,
    MoveOrderResponse,
};
use stockmesh_proto::raft::v1::{AcceptDoubleDelivery, AmendOrder, command};
use stockmesh_service::clock;
use stockmesh_service::status::to_status;
use stockmesh_types::{Charge, OrderId, PrincipalKind};
use tonic::{Request, Response, Status};

use super::logged::{logged, logged_by};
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
            let now_ms = clock::now_ms().max(state.log_time().0);
            decide::preview_move(state, index, &asked, now_ms)
        };
        self.studies.run(preview).await
    }

    /// The command of a request, with its taxes. The leader decides where new lines ship from.
    async fn undecided(&self, request: &AmendOrderRequest, by: PrincipalKind) -> Result<AmendOrder, Status> {
        let AmendedTaxes { add, change, more_minor: _ } = self.amended_taxes(request).await?;
        let request = AmendOrderRequest { add, ..request.clone() };
        let holds = self.holds_of(&request, by);
        let AmendOrderRequest { request_id: _, order_id, lower, add, delivery, ship_to, price_signature: _ } = request;
        Ok(AmendOrder { order_id, lower, add, delivery, ship_to, holds, taxes: change, ..AmendOrder::default() })
    }

    /// The holds for an order's new lines: for prices that the desk did not sign, and for the payment of goods that a person adds. A system collects
    /// for the goods that it adds.
    fn holds_of(&self, request: &AmendOrderRequest, by: PrincipalKind) -> Vec<i32> {
        if request.add.is_empty() {
            return Vec::new();
        }
        let known = OrderId::new(&request.order_id).ok().and_then(|id| self.handle.state().read().order(&id));
        let (order, holds) = known.map(|status| (status.order.unwrap_or_default(), status.holds)).unwrap_or_default();
        let costs = |line: &OrderLine| line.price.as_ref().is_some_and(|price| Charge::from(price).owed_minor() > 0);
        let awaits_payment = by == PrincipalKind::User
            && order.payment_terms() != PaymentTerms::OnAccount
            && request.add.iter().any(costs)
            // A second one would forget who placed the first.
            && holds.iter().all(|hold| hold.reason() != HoldReason::Payment);
        let named = Vec::from_iter(awaits_payment.then_some(i32::from(HoldReason::Payment)));
        self.holds(&Order { lines: request.add.clone(), ..order }, &request.price_signature, named)
    }
}

impl AmendmentService for Amendments {
    async fn amend_order(&self, request: Request<AmendOrderRequest>) -> Result<Response<AmendOrderResponse>, Status> {
        let asked = self.asked(&request, ORDERS)?;
        let by = asked.principal.kind;
        logged_by!(
            self, asked, request, validate::amend_order, AmendmentServiceClient::amend_order,
            |message| command::Kind::AmendOrder(self.undecided(&message, by).await?),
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

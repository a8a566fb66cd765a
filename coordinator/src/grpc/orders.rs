//! Orders: placed and cancelled at the leader, and read at any replica. Reads are never stale, because customers see them.

use std::time::Duration;

use prost::Message;
use sha2::{Digest, Sha256};
use stockmesh_coordinator_core::{Answer, validate};
use stockmesh_proto::convert::required;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::order_service_server::OrderService;
use stockmesh_proto::coordinator::v1::{
    AmendOrderRequest, CancelOrderRequest, CancelOrderResponse, GetOrderRequest, GetOrderResponse, ListOrdersRequest,
    ListOrdersResponse, OrderState, OrderStatus, PlaceOrderRequest, PlaceOrderResponse,
};
use stockmesh_proto::raft::v1::{AmendOrder, CancelOrder, command};
use stockmesh_service::clock::now_ms;
use stockmesh_service::page::{decode_token, encode_token, page_size};
use stockmesh_service::status::to_status;
use stockmesh_types::{OrderId, Reason, Reject};
use tonic::{Request, Response, Status};

use super::{ORDER_READERS, ORDERS, command_of, other_answer, service};
use crate::leader::OrderRequest;

const LIST: &str = "orders";
/// Longest wait for the steps that promise the rest of a large order, milliseconds.
const STEPS_MS: i64 = 2_000;
const STEPS_POLL: Duration = Duration::from_millis(10);

service!(Orders);

impl Orders {
    /// The command of a cancellation. One that changes the taxes of the order's charges is an amendment, which has the same answer.
    async fn cancellation(&self, request: &CancelOrderRequest) -> Result<command::Kind, Status> {
        let (order_id, lines) = (request.order_id.clone(), request.lines.clone());
        if !lines.is_empty() && self.in_force().taxes.has_rates() {
            let lowering = AmendOrderRequest { order_id: order_id.clone(), lower: lines.clone(), ..Default::default() };
            if let taxes @ Some(_) = self.amended_taxes(&lowering).await?.change {
                return Ok(command::Kind::AmendOrder(AmendOrder {
                    order_id,
                    lower: lines,
                    taxes,
                    ..Default::default()
                }));
            }
        }
        Ok(command::Kind::CancelOrder(CancelOrder { order_id, lines }))
    }

    /// The status of an order that was just placed. One command promises only a part of a large order, and the rest would seem to wait for stock.
    async fn status_once_promised(&self, order_id: &OrderId) -> Result<OrderStatus, Status> {
        let status = self.status_of(order_id)?;
        let short = status.sourcing.as_ref().map_or(0, |sourcing| sourcing.short_units);
        if status.lines.iter().map(|line| line.backordered).sum::<i64>() <= short {
            return Ok(status);
        }
        let until_ms = status.committed_time_ms.min(now_ms()) + STEPS_MS;
        let waiting =
            || self.handle.state().read().order_totals(order_id.as_str()).map_or(0, |totals| totals.backordered);
        while now_ms() < until_ms && waiting() > short {
            tokio::time::sleep(STEPS_POLL).await;
        }
        self.status_of(order_id)
    }

    fn status_of(&self, order_id: &OrderId) -> Result<OrderStatus, Status> {
        self.handle.state().read().order(order_id).ok_or_else(|| {
            to_status(&Reject::new(Reason::UnknownOrder, format!("there is no order {order_id}")).field("order_id"))
        })
    }
}

impl OrderService for Orders {
    async fn place_order(&self, request: Request<PlaceOrderRequest>) -> Result<Response<PlaceOrderResponse>, Status> {
        let asked = self.asked(&request, ORDERS)?;
        let message = request.into_inner();
        let checked = required(&message.order, "order").and_then(validate::order);
        let checked = checked.and_then(|()| validate::order_reservation(&message.reservation_id));
        let checked = checked.and_then(|()| validate::order_holds(&message.holds));
        checked.map_err(|reject| to_status(&reject))?;
        self.await_leader().await;
        if !self.leads() {
            let forward = |channel, request| async move { OrderServiceClient::new(channel).place_order(request).await };
            // Boxed, because every order would otherwise carry and copy the room for this call.
            return Box::pin(self.forward(&asked, message, forward)).await;
        }
        let PlaceOrderRequest { order, incarnation, reservation_id, holds, compute_taxes, price_signature } = message;
        let mut order = order.unwrap_or_default();
        let sent = order.encode_to_vec();
        let hash = Sha256::digest(&sent).into();
        // The signature is of the prices as they were sent.
        let holds = self.holds(&order, &price_signature, holds);
        let judged = self.tax(&mut order, compute_taxes).map_err(|reject| to_status(&reject))?;
        let (encoded, tax_difference) = ((!judged.is_changed).then(|| sent.into()), judged.difference);
        let principal = asked.principal;
        let request = Box::new(OrderRequest {
            principal,
            order,
            encoded,
            hash,
            incarnation,
            reservation_id,
            holds,
            tax_difference,
        });
        match self.handle.place_order(request).await.map_err(|reject| self.refuse(&reject))? {
            Answer::OrderPlaced { order_id, already_placed } => Ok(Response::new(PlaceOrderResponse {
                status: Some(self.status_once_promised(&order_id).await?),
                already_placed,
                incarnation: self.handle.identity().incarnation,
            })),
            other => Err(other_answer(&other)),
        }
    }

    async fn get_order(&self, request: Request<GetOrderRequest>) -> Result<Response<GetOrderResponse>, Status> {
        self.asked(&request, ORDER_READERS)?;
        let order_id =
            OrderId::new(&request.get_ref().order_id).map_err(|reject| to_status(&reject.field("order_id")))?;
        self.linearize().await?;
        Ok(Response::new(GetOrderResponse { status: Some(self.status_of(&order_id)?) }))
    }

    async fn list_orders(&self, request: Request<ListOrdersRequest>) -> Result<Response<ListOrdersResponse>, Status> {
        self.asked(&request, ORDERS)?;
        let ListOrdersRequest { page_size: wanted, page_token, state } = request.into_inner();
        let limit = page_size(wanted).map_err(|reject| to_status(&reject))?;
        let after = decode_token(LIST, &page_token).map_err(|reject| to_status(&reject))?.unwrap_or(0);
        let state = OrderState::try_from(state).map_err(|_| {
            to_status(&Reject::new(Reason::UnspecifiedEnum, format!("state {state} is not known")).field("state"))
        })?;
        let filter = (state != OrderState::Unspecified).then_some(state);
        self.linearize().await?;
        let page = match filter {
            // A filter may skip thousands of evicted orders. New orders must not wait for these reads.
            Some(_) => self.lists.run(move |state| Ok(state.list_orders(after, limit, filter))).await?.into_inner(),
            None => self.handle.state().read().list_orders(after, limit, None),
        };
        let next_page_token = page.next.map_or_else(String::new, |next| encode_token(LIST, next));
        Ok(Response::new(ListOrdersResponse { orders: page.items, next_page_token }))
    }

    async fn cancel_order(
        &self,
        request: Request<CancelOrderRequest>,
    ) -> Result<Response<CancelOrderResponse>, Status> {
        let asked = self.asked(&request, ORDERS)?;
        let message = request.into_inner();
        validate::cancel_order(&message).map_err(|reject| to_status(&reject))?;
        self.await_leader().await;
        if !self.leads() {
            let forward =
                |channel, request| async move { OrderServiceClient::new(channel).cancel_order(request).await };
            return self.forward(&asked, message, forward).await;
        }
        let kind = self.cancellation(&message).await?;
        match self.submit(command_of(&asked, &message.request_id, &message, kind)).await? {
            Answer::OrderCancelled { order, cancelled, requested } => Ok(Response::new(CancelOrderResponse {
                status: self.handle.state().read().order_at(order),
                cancelled,
                requested,
            })),
            other => Err(other_answer(&other)),
        }
    }
}

//! Signs the list prices of JSON calls on their way to the coordinator, so that it does not hold their orders.

use desk_catalog::prices;
use kit::web::request::Visitor;
use kit::web::service_client::{ask, is_down};
use stockmesh_desk_core::api::{MessageType, Method};
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::{AmendOrderRequest, GetOrderRequest, PlaceOrderRequest};
use stockmesh_types::Reject;

use super::bundles::typed;

/// The signature for a request that has none; empty: it gets none.
pub async fn listed(visitor: &Visitor, method: &Method, message: &MessageType) -> Result<String, Reject> {
    match method.full_name() {
        "stockmesh.coordinator.v1.OrderService.PlaceOrder" => {
            let request: PlaceOrderRequest = typed(message);
            prices::sign_listed(&visitor.desk, &request.order.unwrap_or_default()).await
        }
        "stockmesh.coordinator.v1.AmendmentService.AmendOrder" => {
            let request: AmendOrderRequest = typed(message);
            if request.add.is_empty() {
                return Ok(String::new());
            }
            let (client, known) = (visitor.client(), GetOrderRequest { order_id: request.order_id.clone() });
            let status = match ask!(client, coordinator, OrderServiceClient::get_order, known).await {
                Ok(answer) => answer.status.unwrap_or_default(),
                Err(reject) if is_down(&reject) => return Err(reject),
                // The amendment gets its own refusal.
                Err(_) => return Ok(String::new()),
            };
            prices::sign_added(&visitor.desk, status.order.unwrap_or_default(), &request, false).await
        }
        _ => Ok(String::new()),
    }
}

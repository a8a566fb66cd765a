//! Stops and resumes the work for an order that the office holds.
//!
//! Must not know: why orders are held.

use std::sync::Arc;

use stockmesh_node_core::outbound::{OutboundKey, OutboundValue};
use stockmesh_proto::feed::v1::OrderHoldNotice;
use stockmesh_proto::node::v1::fulfillment_service_server::FulfillmentService;
use stockmesh_proto::node::v1::{HoldFulfillmentOrderRequest, ResumeFulfillmentOrderRequest};
use stockmesh_service::principal::Credentials;
use stockmesh_types::OrderId;
use tonic::Status;

use super::LocalNode;
use super::local::request;
use crate::copies::decisions::OFFICE;

impl LocalNode {
    pub(super) async fn follow_hold(
        &self,
        credentials: &Arc<Credentials>,
        request_id: String,
        notice: OrderHoldNotice,
    ) -> Result<(), Status> {
        let OrderHoldNotice { order_id, reason } = notice;
        let order = order_id.clone();
        let held_by_office = self
            .read(move |view| {
                Ok(match view.state.outbound().get(&OutboundKey::Hold(OrderId::new(&order)?)) {
                    Some(OutboundValue::Hold(hold)) => Some(hold.reason.starts_with(OFFICE)),
                    _ => None,
                })
            })
            .await?;
        let node = self.node.to_string();
        match (held_by_office, reason.is_empty()) {
            (None, false) => {
                let message =
                    HoldFulfillmentOrderRequest { node, request_id, order_id, reason: format!("{OFFICE}{reason}") };
                let path = "stockmesh.node.v1.FulfillmentService/HoldFulfillmentOrder";
                self.api.hold_fulfillment_order(request(credentials, path, message)?).await.map(drop)
            }
            (Some(true), true) => {
                let message = ResumeFulfillmentOrderRequest { node, request_id, order_id };
                let path = "stockmesh.node.v1.FulfillmentService/ResumeFulfillmentOrder";
                self.api.resume_fulfillment_order(request(credentials, path, message)?).await.map(drop)
            }
            (None | Some(false), true) | (Some(_), false) => Ok(()),
        }
    }
}

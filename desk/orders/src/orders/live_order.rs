//! An order's current state at the coordinator, shown beside its story: lines, account, refunds. Fetched on behalf of the viewer.

use kit::approvals::Kind;
use kit::web::request::encoded;
use kit::web::service_client::{ServiceClient, ask, soon};
use stockmesh_desk_core::effects::Standing;
use stockmesh_office_proto::v1::Approval;
use stockmesh_proto::convert::{principal, principal_text};
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::refund_service_client::RefundServiceClient;
use stockmesh_proto::coordinator::v1::{
    GetOrderRequest, GetRefundsRequest, ListPendingRefundsRequest, PendingRefund, PendingRefundState,
};
use stockmesh_service::page::MAX_PAGE_SIZE;
use stockmesh_types::Reject;

use super::texts::refund_of;

pub const REFUNDS: Kind = Kind {
    name: "refund",
    read: "stockmesh.coordinator.v1.RefundService/ListPendingRefunds",
    decide: "stockmesh.coordinator.v1.RefundService/ApproveRefund",
};

/// An order, and refunds of it that wait for a second person.
#[derive(Clone, Debug, Default)]
pub struct LiveOrder {
    pub standing: Standing,
    pub pending: Vec<PendingRefund>,
}

/// Fetches all parts concurrently.
pub async fn known(client: &ServiceClient, order_id: &str) -> Result<LiveOrder, Reject> {
    let order_id = order_id.to_owned();
    let order = GetOrderRequest { order_id: order_id.clone() };
    let refunds = GetRefundsRequest { order_id: order_id.clone() };
    let (order, refunds, mut pending) = soon(async {
        tokio::try_join!(
            ask!(client, coordinator, OrderServiceClient::get_order, order),
            ask!(client, coordinator, RefundServiceClient::get_refunds, refunds),
            waiting_refunds(client),
        )
    })
    .await?;
    pending.retain(|refund| refund.order_id == order_id);
    Ok(LiveOrder { standing: Standing { status: order.status.unwrap_or_default(), refunds }, pending })
}

/// Refunds that wait for a second person: the first thousand.
pub async fn waiting_refunds(client: &ServiceClient) -> Result<Vec<PendingRefund>, Reject> {
    let message = ListPendingRefundsRequest {
        page_size: i32::try_from(MAX_PAGE_SIZE).unwrap_or(i32::MAX),
        page_token: String::new(),
        state: PendingRefundState::Waiting.into(),
    };
    Ok(ask!(client, coordinator, RefundServiceClient::list_pending_refunds, message).await?.refunds)
}

pub async fn refund_approvals(client: &ServiceClient) -> Result<Vec<Approval>, Reject> {
    let approval = |refund: PendingRefund| {
        let by = refund.people.as_ref().and_then(|people| people.asked_by.as_ref());
        Approval {
            summary: refund_of(&refund.order_id),
            amount: refund.amount,
            requester: principal_text(by),
            requested_time_ms: refund.created_time_ms,
            is_own: by.and_then(principal).is_some_and(|by| !client.is_second_by_role(&by)),
            link: format!("/today/refund?id={}", encoded(&refund.refund_id)),
            subject: refund.refund_id,
            ..Approval::default()
        }
    };
    Ok(waiting_refunds(client).await?.into_iter().map(approval).collect())
}

//! Refunds and people's limits. This module maps roles to a limit; the core sums the refunds.

use stockmesh_node_core::Answer;
use stockmesh_node_core::command::Command;
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::desk::v1::CheckReturnRiskRequest;
use stockmesh_proto::node::v1::{
    ApproveRefundRequest, ApproveRefundResponse, Refund, RefundState, RequestRefundRequest, RequestRefundResponse,
};
use stockmesh_service::access::LargeRefund;
use stockmesh_service::principal::Credentials;
use stockmesh_service::status::{internal, to_status};
use stockmesh_types::{Reason, Reject, Role};
use tonic::{Request, Response, Status};

use super::NodeApi;
use super::controls::HIGH_RISK;

impl NodeApi {
    /// The caller's roles at a node. A caller without roles (the node itself) counts as a till.
    pub(super) fn roles<T>(&self, request: &Request<T>, node: &str) -> Result<Vec<Role>, Status> {
        let credentials = Credentials::of(request, &self.security).map_err(|reject| to_status(&reject))?;
        let here = credentials.roles.iter().filter(|grant| grant.node.as_ref().is_none_or(|of| of.as_str() == node));
        let roles: Vec<Role> = here.map(|grant| grant.role).collect();
        Ok(if roles.is_empty() { vec![Role::PointOfSale] } else { roles })
    }

    pub(super) async fn ask_refund(
        &self,
        request: Request<RequestRefundRequest>,
    ) -> Result<Response<RequestRefundResponse>, Status> {
        let body = request.get_ref();
        let roles = self.roles(&request, &body.node)?;
        let reason =
            self.return_reason(&request, ("reason_code", &body.reason_code), !body.return_id.is_empty()).await?;
        let is_exchange = request.extensions().get::<super::controls::ForExchange>().is_some();
        let of_order = CheckReturnRiskRequest { order_id: body.order_id.clone(), ..Default::default() };
        let is_risky = self.is_risky_for(&request, &body.node, of_order).await;
        let given = |command: &mut Command| {
            if let Command::RequestRefund(refund) = command {
                if is_exchange {
                    refund.pay_offline = Some(stockmesh_proto::common::v1::Tender::Split);
                }
                refund.limit = self.limit_for(&roles, refund.return_id.is_some(), is_risky);
                refund.fee_ppm = if refund.return_id.is_some() { reason.fee_ppm } else { 0 };
            }
        };
        match self.change_with(&request, given).await? {
            Answer::RefundRequested(RequestRefundResponse { refund: Some(refund) })
                if refund.state() == RefundState::WaitingForApproval =>
            {
                // It was remembered, so it is no reject of the core; to the caller it is one.
                Err(self.above_limit(&refund, &roles, is_risky))
            }
            Answer::RefundRequested(response) => Ok(Response::new(response)),
            other => Err(internal(&format!("an answer of another kind: {other:?}"))),
        }
    }

    fn above_limit(&self, refund: &Refund, roles: &[Role], is_risky: bool) -> Status {
        if is_risky {
            let message = format!("refund {} waits for a second person: {HIGH_RISK}", refund.refund_id);
            return to_status(&Reject::new(Reason::RefundNeedsApproval, message));
        }
        let large = LargeRefund {
            refund_id: &refund.refund_id,
            amount: &Money { currency_code: refund.currency_code.clone(), minor: refund.amount_minor },
            before_minor: refund.refunded_before_minor,
            with_return: !refund.return_id.is_empty(),
            waits: true,
        };
        to_status(&self.refund_limits().needs_approval(&large, roles))
    }

    pub(super) async fn approve(
        &self,
        request: Request<ApproveRefundRequest>,
    ) -> Result<Response<ApproveRefundResponse>, Status> {
        let roles = self.roles(&request, &request.get_ref().node)?;
        let given = |command: &mut Command| {
            if let Command::ApproveRefund(refund) = command {
                refund.kept_limit = self.refund_limits().of(&roles, false);
                refund.returned_limit = self.refund_limits().of(&roles, true);
            }
        };
        match self.change_with(&request, given).await? {
            Answer::RefundApproved(response) => Ok(Response::new(response)),
            other => Err(internal(&format!("an answer of another kind: {other:?}"))),
        }
    }
}

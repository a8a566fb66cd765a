//! Refunds that may need a second person's approval: requested, approved, rejected, listed.
//!
//! The caller's limit is derived here from their roles; `apply` only adds up amounts. This module also checks that the two people differ,
//! before a decision is logged.

use stockmesh_coordinator_core::{Answer, validate};
use stockmesh_proto::convert::WAIVER_PREFIX;
use stockmesh_proto::coordinator::v1::refund_service_client::RefundServiceClient;
use stockmesh_proto::coordinator::v1::{
    ApproveRefundRequest, ApproveRefundResponse, CountDisbursementRequest, CountDisbursementResponse, PendingRefund,
    PendingRefundState, RejectRefundRequest, RejectRefundResponse, RequestRefundRequest, RequestRefundResponse,
};
use stockmesh_proto::raft::v1::{CountDisbursement, DecideRefund, RequestRefund, command};
use stockmesh_service::access::{LargeRefund, RefundLimits};
use stockmesh_service::status::to_status;
use stockmesh_types::{OrderId, PrincipalKind, Reason, Reject};
use tokio::sync::MutexGuard;
use tonic::{Request, Response, Status};

use super::refunds::Refunds;
use super::{Asked, ORDERS, command_of, other_answer};

impl Refunds {
    /// The limits in an order's currency.
    fn limits_of(&self, order_id: &str) -> RefundLimits {
        let account = OrderId::new(order_id).ok().and_then(|id| self.handle.state().read().refunds(&id));
        self.in_force().refund_limits.for_currency(&account.unwrap_or_default().currency_code)
    }

    pub(super) async fn request(
        &self,
        request: Request<RequestRefundRequest>,
    ) -> Result<Response<RequestRefundResponse>, Status> {
        let RequestRefundRequest { voucher_id, refund_id, with_return, cancelled, pays_order_id, .. } =
            request.get_ref();
        let is_voucher = !voucher_id.is_empty();
        let books_waiver =
            refund_id.starts_with(WAIVER_PREFIX) && !with_return && !cancelled && pays_order_id.is_empty();
        // Only finance counts its vouchers. A waiver was counted when it was approved, and the desk has a till's limits for any more.
        let kinds: &[PrincipalKind] = match (is_voucher, books_waiver) {
            (true, _) => &[PrincipalKind::Finance],
            (false, true) => &[PrincipalKind::User, PrincipalKind::System, PrincipalKind::Desk],
            (false, false) => ORDERS,
        };
        let asked = self.asked_with_roles(&request, kinds)?;
        let message = request.into_inner();
        validate::request_refund(&message).map_err(|reject| to_status(&reject))?;
        let reason = self.return_reasons.find(&message.reason, message.with_return || message.cancelled);
        let reason = reason.map_err(|reject| to_status(&reject))?;
        self.await_leader().await;
        if !self.leads() {
            let forward =
                |channel, request| async move { RefundServiceClient::new(channel).request_refund(request).await };
            return self.forward(&asked, message, forward).await;
        }
        let refund = RequestRefund {
            refund_id: message.refund_id.clone(),
            order_id: message.order_id.clone(),
            line: message.line,
            quantity: message.quantity,
            with_return: message.with_return,
            amount_minor: message.amount_minor,
            // People of finance approved the voucher.
            limit: if is_voucher {
                None
            } else {
                self.limits_of(&message.order_id).of(&asked.roles, message.with_return || message.cancelled)
            },
            voucher_id: message.voucher_id.clone(),
            settled: message.settled,
            cashier: message.cashier.clone(),
            charge: message.charge,
            pays_order_id: message.pays_order_id.clone(),
            cancelled: message.cancelled,
            reason_code: message.reason.clone(),
            fee_ppm: if message.with_return { reason.fee_ppm } else { 0 },
        };
        let _alone = self.check_early(&asked, &refund).await?;
        let command = command_of(&asked, &message.request_id, &message, command::Kind::RequestRefund(refund));
        match self.submit(command).await? {
            Answer::Refunded { refund } => Ok(Response::new(RequestRefundResponse { refund: refund.record() })),
            Answer::RefundPending { refund } => {
                Err(to_status(&self.not_given(&refund.record().unwrap_or_default(), &asked)))
            }
            other => Err(other_answer(&other)),
        }
    }

    /// Refuses a refund above the caller's limit in groups below feature level 4, which have no pending refunds. Two refunds may each fit the limit
    /// and exceed it together. The returned guard serializes them: only its holder logs a refund, so the second is checked after the first is
    /// applied.
    async fn check_early(&self, asked: &Asked, refund: &RequestRefund) -> Result<Option<MutexGuard<'_, ()>>, Status> {
        if self.handle.state().read().counts_refund_limits() {
            return Ok(None);
        }
        let alone = self.refunds.lock().await;
        self.linearize().await?;
        let Some((amount, before_minor)) = self.handle.state().read().refund_above_limit(refund) else {
            return Ok(Some(alone));
        };
        let (refund_id, with_return) = (refund.refund_id.as_str(), refund.with_return);
        let large = LargeRefund { refund_id, amount: &amount, before_minor, with_return, waits: false };
        Err(to_status(&self.limits_of(&refund.order_id).needs_approval(&large, &asked.roles)))
    }

    /// The reject that tells the caller why a refund was not granted.
    fn not_given(&self, refund: &PendingRefund, asked: &Asked) -> Reject {
        let people = refund.people.clone().unwrap_or_default();
        if refund.state() == PendingRefundState::Rejected {
            let message = format!(
                "refund {} was rejected by {}: {}",
                refund.refund_id,
                people.approved_by.unwrap_or_default().id,
                refund.note
            );
            return Reject::new(Reason::RefundNotPending, message).field("refund_id");
        }
        let large = LargeRefund {
            refund_id: &refund.refund_id,
            amount: &refund.amount.clone().unwrap_or_default(),
            before_minor: refund.refunded_before_minor,
            with_return: (refund.with_return && !refund.goods_not_back) || refund.cancelled,
            waits: true,
        };
        self.limits_of(&refund.order_id).needs_approval(&large, &asked.roles)
    }

    pub(super) async fn count(
        &self,
        request: Request<CountDisbursementRequest>,
    ) -> Result<Response<CountDisbursementResponse>, Status> {
        let asked = self.asked_with_roles(&request, ORDERS)?;
        let message = request.into_inner();
        validate::count_disbursement(&message).map_err(|reject| to_status(&reject))?;
        self.await_leader().await;
        if !self.leads() {
            let forward =
                |channel, request| async move { RefundServiceClient::new(channel).count_disbursement(request).await };
            return self.forward(&asked, message, forward).await;
        }
        let count = CountDisbursement {
            order_id: message.order_id.clone(),
            disbursement_id: message.disbursement_id.clone(),
            total_minor: message.total_minor,
            limit: self.limits_of(&message.order_id).of(&asked.roles, false),
        };
        // `apply` checks again. This check can name the roles that may pay, and is the only one below feature level 5.
        self.linearize().await?;
        let above = self.handle.state().read().disbursement_above_limit(&count, &(&asked.principal).into());
        if let Some((amount, before_minor)) = above.map_err(|reject| to_status(&reject))? {
            let refund_id = &format!("for order {}", message.order_id);
            let large = LargeRefund { refund_id, amount: &amount, before_minor, with_return: false, waits: false };
            return Err(to_status(&self.limits_of(&message.order_id).needs_approval(&large, &asked.roles)));
        }
        if !self.handle.state().read().counts_disbursements() {
            return Ok(Response::new(CountDisbursementResponse {}));
        }
        let command = command_of(&asked, &message.request_id, &message, command::Kind::CountDisbursement(count));
        match self.submit(command).await? {
            Answer::DisbursementCounted {} => Ok(Response::new(CountDisbursementResponse {})),
            other => Err(other_answer(&other)),
        }
    }

    pub(super) async fn approve(
        &self,
        request: Request<ApproveRefundRequest>,
    ) -> Result<Response<ApproveRefundResponse>, Status> {
        let asked = self.asked_with_roles(&request, ORDERS)?;
        let decides_alone = self.decides_alone(&request, &asked)?;
        let message = request.into_inner();
        validate::decide_refund(&message.request_id, &message.refund_id, "").map_err(|reject| to_status(&reject))?;
        self.await_leader().await;
        self.linearize().await?;
        let pending = self.handle.state().read().pending_refund(&message.refund_id).ok().map(|pending| {
            (
                pending.people.clone().unwrap_or_default(),
                pending.with_return || pending.cancelled,
                pending.order_id.clone(),
            )
        });
        if let Some((people, ..)) = pending.as_ref().filter(|_| !decides_alone) {
            people.check_second(&asked.principal).map_err(|reject| to_status(&reject))?;
        }
        if !self.leads() {
            let forward =
                |channel, request| async move { RefundServiceClient::new(channel).approve_refund(request).await };
            return self.forward(&asked, message, forward).await;
        }
        let limit = pending.and_then(|(_, is_back, order_id)| self.limits_of(&order_id).of(&asked.roles, is_back));
        let decide = DecideRefund { refund_id: message.refund_id.clone(), reject: false, note: String::new(), limit };
        let command = command_of(&asked, &message.request_id, &message, command::Kind::DecideRefund(decide));
        match self.submit(command).await? {
            Answer::Refunded { refund } => Ok(Response::new(ApproveRefundResponse { refund: refund.record() })),
            other => Err(other_answer(&other)),
        }
    }

    pub(super) async fn reject(
        &self,
        request: Request<RejectRefundRequest>,
    ) -> Result<Response<RejectRefundResponse>, Status> {
        let asked = self.asked(&request, ORDERS)?;
        let message = request.into_inner();
        let checked = validate::decide_refund(&message.request_id, &message.refund_id, &message.note);
        checked.map_err(|reject| to_status(&reject))?;
        self.await_leader().await;
        if !self.leads() {
            let forward =
                |channel, request| async move { RefundServiceClient::new(channel).reject_refund(request).await };
            return self.forward(&asked, message, forward).await;
        }
        let (refund_id, note) = (message.refund_id.clone(), message.note.clone());
        let decide = DecideRefund { refund_id, reject: true, note, limit: None };
        let command = command_of(&asked, &message.request_id, &message, command::Kind::DecideRefund(decide));
        match self.submit(command).await? {
            Answer::RefundPending { refund } => Ok(Response::new(RejectRefundResponse { refund: refund.record() })),
            other => Err(other_answer(&other)),
        }
    }
}

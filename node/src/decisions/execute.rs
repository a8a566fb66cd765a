//! Executes a decision by calling the node's own API method, as if the person who decided had called it directly.
//!
//! Must not know: rules of refunds, counts and stock.

use std::sync::Arc;

use stockmesh_node_core::Key;
use stockmesh_proto::common::v1::{Condition, UnitGroup};
use stockmesh_proto::convert::specified;
use stockmesh_proto::feed::v1::StockCorrection;
use stockmesh_proto::feed::v1::site_decision::About;
use stockmesh_proto::feed::v1::{
    CheckedCountReview, CountCancellation, CountRequest, CountReview, ExceptionResolution, HeldStock, HeldStockAction,
    HeldStockDecision, LossDecision, MoveReason, OpeningStock, OpeningStockLine, ReceiptKind, ReceiptLine,
    ReceivingDecision, RefundDecision, ReversalReason, SupplierReturn, TransferShortage, TransferShortageLine,
};
use stockmesh_proto::node::v1::AdjustStockRequest;
use stockmesh_proto::node::v1::count_service_server::CountService;
use stockmesh_proto::node::v1::exception_service_server::ExceptionService;
use stockmesh_proto::node::v1::inbound_service_server::InboundService;
use stockmesh_proto::node::v1::node_service_server::NodeService;
use stockmesh_proto::node::v1::return_service_server::ReturnService;
use stockmesh_proto::node::v1::stock_service_server::StockService;
use stockmesh_proto::node::v1::transfer_service_server::TransferService;
use stockmesh_proto::node::v1::{
    ApproveRefundRequest, CancelCountRequest, CountDecision, MoveStockRequest, ReceiveStockRequest,
    ReceiveTransferRequest, RejectRefundRequest, RequestCountRequest, ResolveExceptionRequest,
    ResolveReceiptDifferenceRequest, ReverseReceiptRequest, ReversedLine, ReviewCountRequest, TransferReceiptLine,
};
use stockmesh_service::principal::Credentials;
use stockmesh_service::status::to_status;
use stockmesh_types::{Reason, Reject, RequestId};
use tonic::Status;

use super::local::request;
use super::{LocalNode, guards};

const RESOLVE_EXCEPTION: &str = "stockmesh.node.v1.ExceptionService/ResolveException";
const LOSS_WAITS: &str = "the loss is above the daily limit, so the units are set aside until a manager confirms it";
/// Resolution of a loss without a note.
const DECIDED: &str = "decided in the office";

/// Result of a decision that took effect.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Executed {
    /// Counts that it created.
    pub count_ids: Vec<String>,
    /// For the person who decided; empty: there is nothing to add.
    pub remark: String,
}

fn refused(reject: Reject) -> Status {
    to_status(&reject)
}

fn receipt_line(line: OpeningStockLine) -> ReceiptLine {
    let OpeningStockLine { stock_key, quantity, condition, cost, units } = line;
    ReceiptLine { stock_key, quantity, condition, cost, units, ..ReceiptLine::default() }
}

fn count_review(node: String, request_id: String, review: CountReview) -> ReviewCountRequest {
    let CountReview { count_id, approved, lines, note, approves_others } = review;
    let decision = if approved {
        CountDecision::Approve
    } else if approves_others && !lines.is_empty() {
        CountDecision::ApproveOthers
    } else {
        CountDecision::Recount
    }
    .into();
    ReviewCountRequest { node, request_id, count_id, decision, lines, note }
}

fn supplier_return(node: String, request_id: String, goods: SupplierReturn) -> ReverseReceiptRequest {
    let SupplierReturn {
        purchase_order,
        receipt_node,
        receipt_id,
        stock_key,
        quantity,
        condition,
        units,
        replaced,
        reference,
    } = goods;
    let lines = vec![ReversedLine { stock_key, quantity, entered: None, condition, units }];
    let reason = ReversalReason::ToSupplier.into();
    ReverseReceiptRequest {
        node,
        request_id,
        receipt_id,
        reason,
        lines,
        reference,
        replaced,
        receipt_node,
        purchase_order,
    }
}

fn transfer_shortage(node: String, request_id: String, shortage: TransferShortage) -> ReceiveTransferRequest {
    let TransferShortage { transfer_id, source_node, lines } = shortage;
    let lost = |TransferShortageLine { line, stock_key, quantity }| TransferReceiptLine {
        line,
        stock_key,
        short: quantity,
        ..TransferReceiptLine::default()
    };
    let lines = lines.into_iter().map(lost).collect();
    ReceiveTransferRequest { node, request_id, receipt_id: String::new(), transfer_id, source_node, lines }
}

pub(crate) fn movement(
    node: String,
    request_id: String,
    decision: HeldStockDecision,
) -> Result<MoveStockRequest, Reject> {
    let HeldStockDecision { stock, quantity, action, reference } = decision;
    let HeldStock { stock_key, condition: from, lot, bin, serial, quantity: _ } = stock.unwrap_or_default();
    let (to, reason) = match specified::<HeldStockAction>(action, "action")? {
        HeldStockAction::Release if from == i32::from(Condition::Damaged) => (Condition::Sellable, MoveReason::Rework),
        HeldStockAction::Release => (Condition::Sellable, MoveReason::Release),
        HeldStockAction::MarkDamaged => (Condition::Damaged, MoveReason::Damage),
        HeldStockAction::WriteOff => (Condition::Unspecified, MoveReason::WriteOff),
        // The method refuses a missing reason.
        HeldStockAction::Unspecified => (Condition::Unspecified, MoveReason::Unspecified),
    };
    let serials = if serial.is_empty() { Vec::new() } else { vec![serial] };
    let units = vec![UnitGroup { quantity, lot, expiry_date: String::new(), bin, serials }];
    let (to, reason) = (to.into(), reason.into());
    Ok(MoveStockRequest { node, request_id, stock_key, quantity, entered: None, from, to, reason, reference, units })
}

impl LocalNode {
    /// Executes a decision in a person's name. A repeat with the same request id has no second effect. `about` is `None` for an unknown kind.
    ///
    /// # Errors
    /// The refusal of the node's method; `REVISION_CHANGED` if the subject is no longer as the person saw it.
    pub async fn execute(
        &self,
        credentials: &Arc<Credentials>,
        request_id: &str,
        about: Option<About>,
        made_ms: i64,
    ) -> Result<Executed, Status> {
        let Some(about) = about else {
            return Err(refused(Reject::new(
                Reason::UnknownFact,
                "a decision that this node does not know: update it",
            )));
        };
        let id = RequestId::new(request_id).map_err(refused)?;
        let about = self
            .read(move |view| {
                // A decision that took effect before a crash has changed its own subject, and must get its first answer.
                if view.archive.get(&Key::Request(id).encode()).is_none() {
                    guards::check(view, &about)?;
                }
                Ok(about)
            })
            .await?;
        let (node, request_id, api) = (self.node.to_string(), request_id.to_owned(), &self.api);
        match about {
            About::Refund(RefundDecision { refund_id, approved: true, note: _ }) => {
                let message = ApproveRefundRequest { node, request_id, refund_id };
                let path = "stockmesh.node.v1.ReturnService/ApproveRefund";
                api.approve_refund(request(credentials, path, message)?).await?;
            }
            About::Refund(RefundDecision { refund_id, approved: false, note }) => {
                let message = RejectRefundRequest { node, request_id, refund_id, note };
                let path = "stockmesh.node.v1.ReturnService/RejectRefund";
                api.reject_refund(request(credentials, path, message)?).await?;
            }
            About::Count(review) => self.review_count(credentials, count_review(node, request_id, review)).await?,
            About::CheckedCount(CheckedCountReview { review, exception_id: _ }) => {
                self.review_count(credentials, count_review(node, request_id, review.unwrap_or_default())).await?;
            }
            About::CountRequest(CountRequest { scope, all, open, reference }) => {
                let message = RequestCountRequest { node, request_id, scope, open, reference };
                if all {
                    return self.request_full_count(credentials, id, message).await;
                }
                let count_ids = vec![self.request_count(credentials, message).await?];
                return Ok(Executed { count_ids, remark: String::new() });
            }
            About::CountCancellation(CountCancellation { count_id, note }) => {
                let message = CancelCountRequest { node, request_id, count_id, note };
                let path = "stockmesh.node.v1.CountService/CancelCount";
                api.cancel_count(request(credentials, path, message)?).await?;
            }
            About::Loss(LossDecision { exception_id, found, note }) => {
                let resolution = if note.is_empty() { DECIDED.to_owned() } else { note };
                let (serials, found) = (Vec::new(), Some(found));
                let message = ResolveExceptionRequest { node, request_id, exception_id, resolution, serials, found };
                api.resolve_exception(request(credentials, RESOLVE_EXCEPTION, message)?).await?;
            }
            About::Exception(ExceptionResolution { exception_id, resolution, serials }) => {
                let found = None;
                let message = ResolveExceptionRequest { node, request_id, exception_id, resolution, serials, found };
                api.resolve_exception(request(credentials, RESOLVE_EXCEPTION, message)?).await?;
            }
            About::Receiving(ReceivingDecision { exception_id, held: _, quantity, decision, reference }) => {
                let message =
                    ResolveReceiptDifferenceRequest { node, request_id, exception_id, quantity, decision, reference };
                let path = "stockmesh.node.v1.InboundService/ResolveReceiptDifference";
                api.resolve_receipt_difference(request(credentials, path, message)?).await?;
            }
            About::SupplierReturn(goods) => {
                let path = "stockmesh.node.v1.InboundService/ReverseReceipt";
                api.reverse_receipt(request(credentials, path, supplier_return(node, request_id, goods))?).await?;
            }
            About::TransferShortage(shortage) => {
                let path = "stockmesh.node.v1.TransferService/ReceiveTransfer";
                api.receive_transfer(request(credentials, path, transfer_shortage(node, request_id, shortage))?)
                    .await?;
            }
            About::HeldStock(decision) => {
                let message = movement(node, request_id, decision).map_err(refused)?;
                api.move_stock(request(credentials, "stockmesh.node.v1.StockService/MoveStock", message)?).await?;
            }
            About::Correction(StockCorrection { stock_key, seen, quantity, reason, reference }) => {
                let delta = quantity.saturating_sub(seen);
                let message =
                    AdjustStockRequest { node, request_id, stock_key, delta, reason, reference, ..Default::default() };
                let answer = api
                    .adjust_stock(request(credentials, "stockmesh.node.v1.NodeService/AdjustStock", message)?)
                    .await?;
                if !answer.get_ref().exception_id.is_empty() {
                    return Ok(Executed { count_ids: Vec::new(), remark: LOSS_WAITS.to_owned() });
                }
            }
            About::Stock(OpeningStock { receipt_id, reference, lines }) => {
                let kind = ReceiptKind::OpeningStock.into();
                let lines = lines.into_iter().map(receipt_line).collect();
                let message = ReceiveStockRequest {
                    node,
                    request_id,
                    receipt_id,
                    kind,
                    reference,
                    lines,
                    ..ReceiveStockRequest::default()
                };
                let path = "stockmesh.node.v1.NodeService/ReceiveStock";
                api.receive_stock(request(credentials, path, message)?).await?;
            }
            About::Hold(notice) => self.follow_hold(credentials, request_id, notice).await?,
            About::Cash(cash) => {
                let cash = request(credentials, "stockmesh.node.v1.DrawerService/MoveCash", cash)?;
                api.expect_order_cash(&cash, &node, &request_id, made_ms).await.map_err(refused)?;
            }
        }
        Ok(Executed::default())
    }

    async fn review_count(&self, credentials: &Arc<Credentials>, message: ReviewCountRequest) -> Result<(), Status> {
        let path = "stockmesh.node.v1.CountService/ReviewCount";
        self.api.review_count(request(credentials, path, message)?).await.map(drop)
    }

    /// Returns the id of the new count.
    pub(super) async fn request_count(
        &self,
        credentials: &Arc<Credentials>,
        message: RequestCountRequest,
    ) -> Result<String, Status> {
        let path = "stockmesh.node.v1.CountService/RequestCount";
        let answer = self.api.request_count(request(credentials, path, message)?).await?;
        Ok(answer.into_inner().count.unwrap_or_default().count_id)
    }
}

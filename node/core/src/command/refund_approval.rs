//! ApproveRefund, RejectRefund: a second person decides on a refund that exceeds the limit of the person who asked for it.
//!
//! Limits apply to the sum of an order's refunds. The node adds up its own refunds of the order, so approval works while the link to the coordinator
//! is down. If the coordinator is asked, it also counts the refunds made elsewhere.
//!
//! Must not know: roles. The limit of each caller comes with the command.

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::convert::money_text;
use stockmesh_proto::node::v1::{ApproveRefundResponse, RefundState, RejectRefundResponse};
use stockmesh_types::{OrderId, Reason, Reject};

use super::refund::give;
use super::refund_limits::{is_above, refunded_before};
use super::{counter_refund, sale_refund};
use crate::documents::{CounterRefund, Document, DocumentKind, RefundDocument};
use crate::draft::Draft;
use crate::effects::{Answer, Context};
use crate::outbound::OutboundKey;
use crate::outbound::views::refund_view;

/// Approves a pending refund.
#[derive(Clone, Debug, PartialEq)]
pub struct ApproveRefund {
    /// Refund.
    pub refund_id: OrderId,
    /// Limit of the second person for goods that customers keep; `None`: no limit.
    pub kept_limit: Option<common::RefundLimit>,
    /// Limit of the second person for returned goods; `None`: no limit.
    pub returned_limit: Option<common::RefundLimit>,
}

/// Rejects a pending refund.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RejectRefund {
    /// Refund.
    pub refund_id: OrderId,
    /// Why; may be empty.
    pub note: String,
}

impl ApproveRefund {
    pub(super) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { refund_id, kept_limit, returned_limit } = self;
        let mut refund = waiting(draft, &refund_id)?;
        // Goods without a receipt rest on a word, as those do that the customer keeps.
        let proven = |counter: &CounterRefund| !counter.kept && !counter.sale_id.is_empty();
        let with_return = refund.asked.as_ref().is_some_and(|asked| !asked.return_id.is_empty())
            || refund.counter.as_deref().is_some_and(proven);
        let limit = if with_return { returned_limit } else { kept_limit };
        let mut people = refund.people.clone().unwrap_or_default();
        if context.standing != crate::Standing::Owner {
            people.check_second(&context.principal)?;
        }
        let before_minor = refund.asked.as_ref().map_or(0, |asked| refunded_before(draft, asked))
            + refund.counter.as_ref().map_or(0, |counter| counter_refund::given_before(draft, counter));
        if is_above(context, draft, limit.as_ref(), before_minor, (&refund.currency_code, refund.amount_minor)) {
            let shown = |minor| money_text(minor, &refund.currency_code);
            let message = format!(
                "{}, after {} of the same order, is above your own limit too, for an order or for a day: ask somebody with a higher one",
                shown(refund.amount_minor),
                shown(before_minor)
            );
            return Err(Reject::new(Reason::RefundNeedsApproval, message).field("refund_id"));
        }
        people.approved_by = Some((&context.principal).into());
        refund.people = Some(people);
        refund.refused_because.clear();
        refund.before_minor = 0;
        if refund.counter.is_some() {
            counter_refund::carry_out(context, draft, &refund_id, &mut refund, limit.as_ref())?;
        } else {
            give(context, draft, &refund_id, &mut refund, limit)?;
        }
        draft.outbound.remove(OutboundKey::Refund(refund_id.clone()));
        let answer = ApproveRefundResponse { refund: Some(refund_view(&refund_id, &refund)) };
        draft.put_document(DocumentKind::Refund, &refund_id, Document::Refund(refund));
        Ok(Answer::RefundApproved(answer))
    }
}

impl RejectRefund {
    pub(super) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { refund_id, note } = self;
        let mut refund = rejectable(draft, &refund_id)?;
        sale_refund::give_up(draft, &refund_id, &refund);
        refund.state = RefundState::Refused.into();
        refund.refused_because = format!("rejected by {}", context.principal.id);
        if !note.is_empty() {
            refund.refused_because = format!("{}: {note}", refund.refused_because);
        }
        draft.outbound.remove(OutboundKey::Refund(refund_id.clone()));
        let answer = RejectRefundResponse { refund: Some(refund_view(&refund_id, &refund)) };
        draft.put_document(DocumentKind::Refund, &refund_id, Document::Refund(refund));
        Ok(Answer::RefundRejected(answer))
    }
}

/// Looks up a refund that can be rejected: a pending refund, or a requested but unpaid refund of another node's sale.
fn rejectable(draft: &Draft<'_>, refund_id: &OrderId) -> Result<RefundDocument, Reject> {
    match draft.document(DocumentKind::Refund, refund_id) {
        Some(Document::Refund(refund))
            if refund.counter.is_some()
                && matches!(refund.state(), RefundState::Requested | RefundState::Committed) =>
        {
            Ok(refund)
        }
        _ => waiting(draft, refund_id),
    }
}

fn waiting(draft: &Draft<'_>, refund_id: &OrderId) -> Result<RefundDocument, Reject> {
    let Some(Document::Refund(refund)) = draft.document(DocumentKind::Refund, refund_id) else {
        let message = format!("node {} has no refund {refund_id}", draft.node());
        return Err(Reject::new(Reason::UnknownRefund, message).field("refund_id"));
    };
    if refund.state != i32::from(RefundState::WaitingForApproval) {
        let message = format!("refund {refund_id} does not wait for approval: `refund show` says where it stands");
        return Err(Reject::new(Reason::RefundNotPending, message).field("refund_id"));
    }
    Ok(refund)
}

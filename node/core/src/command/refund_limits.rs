//! Limits on refunds: the amount that the node may pay per day without asking the coordinator, the amounts that a caller may refund per order or
//! sale and per day, and the number of pending refunds. A person's pay-outs of a day are added up in the same record.
//!
//! Must not know: the grounds for a refund.

use stockmesh_proto::common::v1::{Principal, RefundLimit};
use stockmesh_proto::node::v1::RefundState;
use stockmesh_types::{ExceptionCode, Money, OrderId, Reason, Reject};

use crate::documents::{AskedRefund, Document, DocumentKind, OrderRefunds, RefundDocument};
use crate::draft::Draft;
use crate::effects::Context;
use crate::outbound::{Given, OutboundKey, OutboundValue, RefundedBy, RefundsPaid};

/// Maximum pending refunds per node.
pub const MAX_WAITING_REFUNDS: usize = 1_000;

/// Maximum totals of a day: the record must fit into one value of the store. Any further person needs a second person.
const MAX_TOTALS: usize = 500;

fn paid_today(context: &Context, draft: &Draft<'_>) -> RefundsPaid {
    let date = context.business_date.to_string();
    // A date before the latest one counts as the latest: a clock that is set back gives no second limit.
    let known = draft.outbound.refunds_paid().cloned().filter(|known| known.date >= date);
    known.unwrap_or(RefundsPaid { date, ..RefundsPaid::default() })
}

/// The caller's total in the day's record, which is added if missing; `None`: the record is full.
fn total_of<'a>(paid: &'a mut RefundsPaid, context: &Context, kind: Given, currency_code: &str) -> Option<&'a mut i64> {
    let kind = i32::from(kind);
    let person = Principal::from(&context.principal).limit_key();
    let known =
        paid.by.iter().position(|by| by.kind == kind && by.person == person && by.currency_code == currency_code);
    let at = known.unwrap_or(paid.by.len());
    if known.is_none() && at < MAX_TOTALS {
        paid.by.push(RefundedBy { person, currency_code: currency_code.to_owned(), minor: 0, kind });
    }
    paid.by.get_mut(at).map(|by| &mut by.minor)
}

/// The caller's total of today, minor units; `None`: it can't be counted.
pub(super) fn given_today(context: &Context, draft: &Draft<'_>, kind: Given, currency_code: &str) -> Option<i64> {
    total_of(&mut paid_today(context, draft), context, kind, currency_code).copied()
}

/// Adds to the caller's total of today.
pub(super) fn add_today(context: &Context, draft: &mut Draft<'_>, kind: Given, (currency_code, minor): (&str, i64)) {
    let mut paid = paid_today(context, draft);
    if let Some(total) = total_of(&mut paid, context, kind, currency_code) {
        *total = total.saturating_add(minor);
    }
    draft.outbound.put(OutboundKey::RefundsPaid, OutboundValue::RefundsPaid(paid));
}

/// Whether an amount exceeds a limit of the caller: for the order or sale, which has `before_minor` refunded, or for the day.
pub(super) fn is_above(
    context: &Context,
    draft: &Draft<'_>,
    limit: Option<&RefundLimit>,
    before_minor: i64,
    (currency_code, minor): (&str, i64),
) -> bool {
    let Some(limit) = limit else { return false };
    limit.is_exceeded(currency_code, before_minor, minor)
        || limit.day.as_ref().is_some_and(|day| {
            given_today(context, draft, Given::Refunds, currency_code)
                .is_none_or(|total| day.is_exceeded(currency_code, total, minor))
        })
}

/// Adds money that was paid here to the caller's day. Returns the caller's daily limit, for the coordinator; `None`: there is none.
pub(super) fn count_for_day(
    context: &Context,
    draft: &mut Draft<'_>,
    limit: Option<&RefundLimit>,
    amount: (&str, i64),
) -> Option<RefundLimit> {
    let day = limit?.day.as_deref()?;
    add_today(context, draft, Given::Refunds, amount);
    Some(day.clone())
}

/// Raises an exception for money that a till has already paid, above the limit of its caller.
pub(super) fn raise_above_limit(context: &Context, draft: &mut Draft<'_>, id: &OrderId, amount: Money) -> String {
    let words =
        format!("{} paid {amount} back without a second person: that is above their limit", context.principal.id);
    draft.except(ExceptionCode::RefundExceeded, None, 0, "refund", id.as_str(), words)
}

/// Deducts an amount from the business date's allowance for offline refunds.
pub(super) fn spend(context: &Context, draft: &mut Draft<'_>, amount: Option<Money>) -> Result<(), Reject> {
    let Some((currency, limit)) = draft.state().rules().refund_offline else {
        let message = format!("node {} may not pay refunds without asking the coordinator", draft.node());
        return Err(Reject::new(Reason::NoOfflineRefunds, message).field("pay_offline"));
    };
    let Some(amount) = amount else {
        return Err(Reject::new(Reason::MissingField, "amount is missing: say what is paid").field("amount"));
    };
    if amount.currency != currency {
        let message = format!("refunds are paid here in {currency}, {} was given", amount.currency);
        return Err(Reject::new(Reason::CurrencyMismatch, message).field("amount.currency_code"));
    }
    let known = paid_today(context, draft);
    let paid_minor = known.paid_minor.saturating_add(amount.minor);
    if paid_minor > limit {
        let message = format!(
            "{} of {limit} minor units of {currency} were paid on {} without asking: ask the coordinator",
            known.paid_minor, known.date
        );
        return Err(Reject::new(Reason::RefundLimitExceeded, message).field("amount"));
    }
    let value = OutboundValue::RefundsPaid(RefundsPaid { paid_minor, ..known });
    draft.outbound.put(OutboundKey::RefundsPaid, value);
    Ok(())
}

/// Keeps a refund until a second person decides.
pub(super) fn wait_for_approval(
    draft: &mut Draft<'_>,
    refund_id: &OrderId,
    refund: &mut RefundDocument,
    before_minor: i64,
) -> Result<(), Reject> {
    if draft.outbound.waiting_refunds() >= MAX_WAITING_REFUNDS {
        let message = format!("{MAX_WAITING_REFUNDS} refunds wait for a second person here: decide some");
        return Err(Reject::new(Reason::TooManyDocuments, message).field("refund_id"));
    }
    refund.state = RefundState::WaitingForApproval.into();
    refund.before_minor = before_minor;
    if let Some(people) = &mut refund.people {
        people.approved_by = None;
    }
    draft.outbound.put(OutboundKey::Refund(refund_id.clone()), OutboundValue::Refund);
    Ok(())
}

fn order_refunds(draft: &Draft<'_>, order_id: &str) -> Option<(OrderId, OrderRefunds)> {
    let order_id = OrderId::new(order_id).ok()?;
    let refunds = match draft.document(DocumentKind::RefundedOrder, &order_id) {
        Some(Document::RefundedOrder(refunds)) => refunds,
        _ => OrderRefunds::default(),
    };
    Some((order_id, refunds))
}

/// Refunds of the order by this node that count against the same limit, minor units.
pub(super) fn refunded_before(draft: &Draft<'_>, asked: &AskedRefund) -> i64 {
    order_refunds(draft, &asked.order_id).map_or(0, |(_, mut refunds)| *refunds.of(!asked.return_id.is_empty()))
}

/// Adds a refund to the order's total; a negative amount takes it off again.
pub(super) fn add_refund(draft: &mut Draft<'_>, asked: &AskedRefund, minor: i64) {
    let Some((order_id, mut refunds)) = order_refunds(draft, &asked.order_id) else { return };
    let sum = refunds.of(!asked.return_id.is_empty());
    *sum = sum.saturating_add(minor).max(0);
    draft.put_document(DocumentKind::RefundedOrder, &order_id, Document::RefundedOrder(refunds));
}

//! RequestRefund: asks the coordinator for a refund, or pays one within the node's limit. Also handles the coordinator's answer.
//!
//! The coordinator decides, because it knows the price and all refunds. Refunds paid without asking are always recorded: the money has
//! gone. A refund above the limit of its caller waits for a second person (`refund_approval`).
//!
//! Must not know: prices, roles.

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{RefundDecided, RefundPaidOffline, RefundReason, RefundRequested};
use stockmesh_proto::node::v1::{RefundState, RequestRefundResponse};
use stockmesh_types::{Currency, Money, OrderId, Quantity, Reason, Reject};

use super::refund_limits::{add_refund, count_for_day, is_above, refunded_before, spend, wait_for_approval};
use super::returns::known_return;
use super::sale_refund;
use crate::documents::{AskedRefund, Document, DocumentKind, RefundDocument};
use crate::draft::Draft;
use crate::effects::{Answer, Context};
use crate::outbound::views::refund_view;

/// Asks for a refund, or pays one.
#[derive(Clone, Debug, PartialEq)]
pub struct RequestRefund {
    /// Refund, unique at the node.
    pub refund_id: OrderId,
    /// Order.
    pub order_id: OrderId,
    /// Line of that order.
    pub line: u32,
    /// Base units refunded, positive.
    pub quantity: Quantity,
    /// Why.
    pub reason: RefundReason,
    /// Return of this node that brought the goods back.
    pub return_id: Option<OrderId>,
    /// Amount, positive; `None`: the units' share of the price.
    pub amount: Option<Money>,
    /// Pay at once, with this tender; `Split`: as the credit of an exchange.
    pub pay_offline: Option<common::Tender>,
    /// Limit of the caller for refunds of an order; `None`: no limit.
    pub limit: Option<common::RefundLimit>,
    /// Cashier, as the till named them; may be empty.
    pub cashier: String,
    /// Reason code from the list; may be empty.
    pub reason_code: String,
    /// Part of the whole share that is kept as a restocking fee, parts per million.
    pub fee_ppm: u32,
}

impl RequestRefund {
    pub(super) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        self.check_return(draft)?;
        let Self {
            refund_id, order_id, line, quantity, reason, return_id, amount, pay_offline, limit, cashier, ..
        } = self;
        let (amount_minor, currency_code) =
            amount.map(|amount| (amount.minor, amount.currency.code().to_owned())).unwrap_or_default();
        let asked = AskedRefund {
            order_id: order_id.to_string(),
            line,
            quantity,
            reason: reason.into(),
            return_id: return_id.map(String::from).unwrap_or_default(),
            amount_minor,
            currency_code: currency_code.clone(),
            pay_offline: pay_offline.map(Into::into),
            limited: limit.is_some(),
            reason_code: self.reason_code,
            fee_ppm: self.fee_ppm,
        };
        let people = common::RefundPeople { asked_by: Some((&context.principal).into()), cashier, approved_by: None };
        let before_minor = refunded_before(draft, &asked);
        let waits =
            amount_minor > 0 && is_above(context, draft, limit.as_ref(), before_minor, (&currency_code, amount_minor));
        let mut document = RefundDocument {
            state: RefundState::Requested.into(),
            amount_minor,
            currency_code,
            people: Some(people),
            asked: Some(asked),
            ..RefundDocument::default()
        };
        if waits {
            wait_for_approval(draft, &refund_id, &mut document, before_minor)?;
        } else {
            give(context, draft, &refund_id, &mut document, limit)?;
        }
        let refund = Some(refund_view(&refund_id, &document));
        draft.new_document(DocumentKind::Refund, &refund_id, Document::Refund(document), "refund_id")?;
        Ok(Answer::RefundRequested(RequestRefundResponse { refund }))
    }

    /// Checks that a refund for returned goods names a return that covers it.
    fn check_return(&self, draft: &Draft<'_>) -> Result<(), Reject> {
        let Some(return_id) = &self.return_id else {
            if self.reason == RefundReason::Return {
                let message = "return_id is missing: the reason is that goods came back";
                return Err(Reject::new(Reason::MissingField, message).field("return_id"));
            }
            return Ok(());
        };
        let quantity = known_return(draft, return_id)?.quantity;
        if self.quantity > quantity {
            let message = format!("return {return_id} brought {quantity} units back, {} asked", self.quantity);
            return Err(Reject::new(Reason::ExceedsReturn, message).field("quantity"));
        }
        Ok(())
    }
}

/// Pays a refund, or asks the coordinator for it. `limit` is the approver's limit, or else the caller's.
pub(super) fn give(
    context: &Context,
    draft: &mut Draft<'_>,
    refund_id: &OrderId,
    document: &mut RefundDocument,
    limit: Option<common::RefundLimit>,
) -> Result<(), Reject> {
    let Some(asked) = &mut document.asked else { return Ok(()) };
    let people = document.people.clone();
    asked.limited = limit.is_some();
    let asked = asked.clone();
    // Until the coordinator answers, a requested refund counts as paid.
    add_refund(draft, &asked, asked.amount_minor);
    let AskedRefund { order_id, line, quantity, reason, return_id, amount_minor, currency_code, pay_offline, .. } =
        asked;
    let AskedRefund { reason_code, fee_ppm, .. } = asked;
    let refund_id = refund_id.to_string();
    if let Some(tender) = pay_offline {
        let amount = (amount_minor > 0)
            .then(|| Currency::new(&currency_code).map(|currency| Money { currency, minor: amount_minor }))
            .transpose()?;
        // The credit of an exchange stays in the till.
        if tender != i32::from(common::Tender::Split) {
            spend(context, draft, amount)?;
        }
        count_for_day(context, draft, limit.as_ref(), (&currency_code, amount_minor));
        document.state = RefundState::PaidOffline.into();
        draft.say(Fact::RefundPaidOffline(RefundPaidOffline {
            refund_id,
            order_id,
            line,
            quantity,
            reason,
            return_id,
            amount_minor,
            currency_code,
            tender,
            people,
            reason_code,
            limit,
        }));
        return Ok(());
    }
    document.state = RefundState::Requested.into();
    // A coordinator group that can't count limits yet reads a quantity of 0, and refuses.
    let (quantity, limited_quantity) = if limit.is_some() { (0, quantity) } else { (quantity, 0) };
    draft.say(Fact::RefundRequested(RefundRequested {
        refund_id,
        order_id,
        line,
        quantity,
        reason,
        return_id,
        amount_minor,
        currency_code,
        limit,
        limited_quantity,
        people,
        sale: None,
        reason_code,
        fee_ppm,
    }));
    Ok(())
}

/// Reason with which a group below feature level 4 refuses a request whose limit it can't count.
const LIMIT_NOT_COUNTED: &str = "QUANTITY_NOT_POSITIVE";

/// Applies the coordinator's answer. An answer for an unknown or decided refund changes nothing.
pub(super) fn decided(draft: &mut Draft<'_>, fact: &RefundDecided) -> Result<(), Reject> {
    let refund_id = OrderId::new(&fact.refund_id)?;
    let Some(Document::Refund(mut refund)) = draft.document(DocumentKind::Refund, &refund_id) else { return Ok(()) };
    if refund.counter.is_some() {
        sale_refund::decided(draft, &refund_id, refund, fact);
        return Ok(());
    }
    if refund.state != i32::from(RefundState::Requested) {
        return Ok(());
    }
    let asked = refund.asked.clone();
    let limited = asked.as_ref().is_some_and(|asked| asked.limited);
    if let Some(amount) = &fact.amount {
        refund.amount_minor = amount.minor;
        refund.currency_code = amount.currency_code.clone();
    }
    if let Some(asked) = &asked {
        let given = if fact.approved { refund.amount_minor } else { 0 };
        add_refund(draft, asked, given - asked.amount_minor);
    }
    if fact.approved {
        refund.state = RefundState::Committed.into();
    } else if fact.reason == Reason::RefundNeedsApproval.code()
        && wait_for_approval(draft, &refund_id, &mut refund, fact.refunded_before_minor).is_ok()
    {
        refund.refused_because = "it is above the limit of the caller: it waits for a second person".to_owned();
    } else {
        refund.state = RefundState::Refused.into();
        refund.refused_because = if limited && fact.reason == LIMIT_NOT_COUNTED {
            "the coordinator group can't count your limit below feature level 4: raise it, or ask the coordinator for this refund"
                .to_owned()
        } else {
            format!("{} [{}]", fact.message, fact.reason)
        };
    }
    draft.put_document(DocumentKind::Refund, &refund_id, Document::Refund(refund));
    Ok(())
}

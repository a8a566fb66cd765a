//! ReturnAtCounter: a customer returns goods of a counter sale, and is refunded at once.
//!
//! Each line is a separate return, inspected at once if its condition is clear. For a sale on record at this node, the refund is at most the price of
//! the returned goods, less earlier refunds. For another node's sale, the selling node decides (`sale_refund`). If the sale is unknown, the refund is
//! paid within the limit for offline refunds, and a person reviews it afterwards.
//!
//! Must not know: how goods are booked; returns do that.

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::convert::money_text;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{BoughtHere, CounterRefundPaid, SaleUnits};
use stockmesh_proto::node::v1 as api;
use stockmesh_proto::node::v1::ReturnAtCounterResponse;
use stockmesh_types::{Currency, Money, NodeId, OrderId, Reason, Reject, StockKey};

use super::compare::stranger_to_sale;
use super::counter_goods::{CounterReturnLine, kept_lines, take_all_back};
use super::counter_refund::{CounterTerms, give_or_wait, given_before};
use super::refund_limits::{count_for_day, is_above, spend};
use super::reported_return::ReportedReturn;
use super::returns::{BoughtOn, Origin, tell_unknown_sale};
use super::sale_refund;
use super::tenders::spread;
use crate::documents::{CounterRefund, Document, DocumentKind, RefundDocument};
use crate::draft::Draft;
use crate::effects::{Answer, Context};
use crate::outbound::views::refund_view;

/// Takes goods of a counter sale back.
#[derive(Clone, Debug, PartialEq)]
pub struct ReturnAtCounter {
    /// Return number; the lines' numbers derive from it.
    pub return_id: OrderId,
    /// Till document.
    pub sale_id: OrderId,
    /// Node of the till.
    pub sale_node: NodeId,
    /// Lines, 1 or more.
    pub lines: Vec<CounterReturnLine>,
    /// Amount refunded, positive, and its tender.
    pub refund: Option<(Money, common::Tender)>,
    /// Reason, people, and the tender for the amount due.
    pub terms: CounterTerms,
}

impl ReturnAtCounter {
    pub(super) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        if self.terms.has_happened {
            let Self { return_id, sale_id, sale_node, lines, refund, terms } = self;
            let sale = Some((sale_id, sale_node));
            return ReportedReturn { return_id, sale, lines, refund, terms }.execute(context, draft);
        }
        for (n, line) in self.lines.iter().enumerate() {
            if let Some(words) = stranger_to_sale(draft, (&self.sale_id, &self.sale_node), &line.stock_key, &line.units)
            {
                return Err(Reject::new(Reason::OtherUnits, words).field(format!("lines[{n}].units")));
            }
        }
        let is_paid = self.refund.is_some() || self.terms.due.is_some();
        if is_paid && self.sale_node != *draft.node() {
            return pay_for_other_node(context, draft, self);
        }
        if let Some(refund) = self.above_limit(context, draft) {
            draft.check_new_document(DocumentKind::Refund, &self.return_id, "return_id")?;
            return give_or_wait(context, draft, &self.return_id, refund, self.terms.limit.as_ref());
        }
        let Self { return_id, sale_id, sale_node, lines, refund, terms } = self;
        let keys: Vec<StockKey> = lines.iter().map(|line| line.stock_key.clone()).collect();
        let units: Vec<SaleUnits> = lines.iter().map(CounterReturnLine::sale_units).collect();
        let before_minor = refundable(draft, &sale_id);
        let bought_on = BoughtOn::Sale { sale_id: sale_id.clone(), node: sale_node.clone() };
        let origin = Origin { reason_code: terms.reason.clone(), ..Origin::default() };
        let (return_ids, bought_here) = take_all_back(draft, &return_id, &bought_on, lines, &origin)?;
        let refund = match (refund, terms.due) {
            (Some((amount, tender)), _) => Some((amount, 0, tender)),
            (None, Some(tender)) => {
                due(draft, &sale_id, before_minor, &terms)?.map(|(amount, fee_minor)| (amount, fee_minor, tender))
            }
            (None, None) => None,
        };
        let (mut refund_id, mut shown) = (String::new(), None);
        if let Some((amount, fee_minor, tender)) = refund {
            refund_id = return_id.to_string();
            match bought_here {
                BoughtHere::Compared | BoughtHere::OtherUnits => pay_back(draft, &sale_id, amount, fee_minor)?,
                BoughtHere::Unknown | BoughtHere::Unspecified => {
                    spend(context, draft, Some(amount)).map_err(|reject| reject.field("refund"))?;
                }
            }
            let people = Some(terms.people(context));
            // Enough for its receipt: goods with their numbers stand in the returns.
            let mut counter = CounterRefund {
                sale_id: sale_id.to_string(),
                sale_node: sale_node.to_string(),
                lines: units.iter().map(line_of).collect(),
                tender: tender.into(),
                fee_minor,
                reason: terms.reason.clone(),
                details: terms.details.clone(),
                ..CounterRefund::default()
            };
            spread(draft, &mut counter, amount)?;
            let (tender, details) = (counter.tender, counter.details.clone());
            let counter = Some(Box::new(counter));
            let document = RefundDocument { people: people.clone(), counter, ..RefundDocument::paid(amount) };
            shown = Some(refund_view(&return_id, &document));
            draft.new_document(DocumentKind::Refund, &return_id, Document::Refund(document), "return_id")?;
            let day_limit = count_for_day(context, draft, terms.limit.as_ref(), (amount.currency.code(), amount.minor));
            draft.say(Fact::CounterRefundPaid(CounterRefundPaid {
                refund_id: refund_id.clone(),
                sale_id: sale_id.to_string(),
                sale_node: sale_node.to_string(),
                return_ids: return_ids.clone(),
                amount_minor: amount.minor,
                currency_code: amount.currency.code().to_owned(),
                tender,
                bought_here: bought_here.into(),
                units,
                fee_minor,
                reason_code: terms.reason,
                people,
                day_limit,
                details,
                prices: Vec::new(),
            }));
        }
        let mut exception_id = String::new();
        if bought_here == BoughtHere::Unknown && (!refund_id.is_empty() || sale_node == *draft.node()) {
            exception_id = tell_unknown_sale(draft, &sale_id, &sale_node);
        }
        draft.settle();
        let levels = draft.levels(keys.iter());
        let response = ReturnAtCounterResponse {
            return_ids,
            refund_id,
            levels,
            exception_id,
            refund: shown,
            ..ReturnAtCounterResponse::default()
        };
        Ok(Answer::ReturnedAtCounter(response))
    }

    /// The refund for goods of this node's sale, if it needs a second person. `None` also for a return that booking will refuse.
    fn above_limit(&self, context: &Context, draft: &Draft<'_>) -> Option<RefundDocument> {
        let limit = self.terms.limit.as_ref()?;
        let tender = self.refund.map(|(_, tender)| tender).or(self.terms.due)?;
        let given = self.refund.map(|(amount, _)| amount);
        let (amount, fee_minor) = match draft.document(DocumentKind::Sale, &self.sale_id) {
            Some(Document::Sale(sale)) if sale.voided => return None,
            Some(Document::Sale(mut sale)) if sale.is_known() => {
                let (currency, before_minor) = (Currency::new(&sale.currency_code).ok()?, sale.refundable_minor());
                self.lines
                    .iter()
                    .try_for_each(|line| sale.take_back(&line.stock_key, line.sale_line, line.quantity))
                    .ok()?;
                let due_minor = sale.refundable_minor() - before_minor;
                let fee_minor = if given.is_some() { 0 } else { self.terms.fee_of(due_minor) };
                let amount = given.unwrap_or(Money { currency, minor: due_minor - fee_minor });
                let is_due = amount.currency == currency && (1..=sale.refundable_minor()).contains(&amount.minor);
                is_due.then_some((amount, fee_minor))?
            }
            _ => (given?, 0),
        };
        let counter = CounterRefund {
            sale_id: self.sale_id.to_string(),
            sale_node: self.sale_node.to_string(),
            lines: kept_lines(self.lines.clone()),
            tender: tender.into(),
            fee_minor,
            ..CounterRefund::default()
        };
        let before_minor = given_before(draft, &counter);
        is_above(context, draft, Some(limit), before_minor, (amount.currency.code(), amount.minor))
            .then(|| self.terms.refund(context, counter, amount))
    }
}

fn line_of(units: &SaleUnits) -> api::CounterReturnLine {
    let SaleUnits { stock_key, quantity, sale_line } = units.clone();
    api::CounterReturnLine { stock_key, quantity, sale_line, ..api::CounterReturnLine::default() }
}

fn refundable(draft: &Draft<'_>, sale_id: &OrderId) -> i64 {
    match draft.document(DocumentKind::Sale, sale_id) {
        Some(Document::Sale(sale)) => sale.refundable_minor(),
        _ => 0,
    }
}

/// Amount due for the goods just returned, and the fee deducted from it. `None`: the goods were free, or already refunded.
fn due(
    draft: &Draft<'_>,
    sale_id: &OrderId,
    before_minor: i64,
    terms: &CounterTerms,
) -> Result<Option<(Money, i64)>, Reject> {
    let known = match draft.document(DocumentKind::Sale, sale_id) {
        Some(Document::Sale(sale)) if sale.is_known() => Some(sale),
        _ => None,
    };
    let Some(sale) = known else {
        let message = format!(
            "node {} has no sale {sale_id}, or knows too little of it: check the number and the store on the receipt, or take the goods \
             back without a receipt",
            draft.node()
        );
        return Err(Reject::new(Reason::UnknownSale, message).field("sale_id"));
    };
    let due_minor = sale.refundable_minor() - before_minor;
    if due_minor <= 0 {
        return Ok(None);
    }
    let fee_minor = terms.fee_of(due_minor);
    Ok(Some((Money { currency: Currency::new(&sale.currency_code)?, minor: due_minor - fee_minor }, fee_minor)))
}

/// Refunds goods of a sale on record at this node.
pub(super) fn pay_back(draft: &mut Draft<'_>, sale_id: &OrderId, amount: Money, fee_minor: i64) -> Result<(), Reject> {
    let Some(Document::Sale(mut sale)) = draft.document(DocumentKind::Sale, sale_id) else {
        let message = format!("node {} has no sale {sale_id}", draft.node());
        return Err(Reject::new(Reason::UnknownSale, message).field("sale_id"));
    };
    if sale.currency_code != amount.currency.code() {
        let message = format!("sale {sale_id} was paid in {}, {} was given", sale.currency_code, amount.currency);
        return Err(Reject::new(Reason::CurrencyMismatch, message).field("refund.currency_code"));
    }
    let refundable = sale.refundable_minor();
    if amount.minor.saturating_add(fee_minor) > refundable {
        let message = format!(
            "{refundable} minor units of {} are left of what was paid for the goods that came back, {} asked",
            amount.currency, amount.minor
        );
        return Err(Reject::new(Reason::RefundExceedsCharge, message).field("refund.minor"));
    }
    sale.refunded_minor += amount.minor + fee_minor;
    draft.put_document(DocumentKind::Sale, sale_id, Document::Sale(sale));
    Ok(())
}

/// Takes goods of another node's sale back, and pays.
fn pay_for_other_node(context: &Context, draft: &mut Draft<'_>, back: ReturnAtCounter) -> Result<Answer, Reject> {
    let ReturnAtCounter { return_id, sale_id, sale_node, lines, refund, terms } = back;
    let tender = refund.map(|(_, tender)| tender).or(terms.due).unwrap_or_default();
    let mut counter = CounterRefund {
        sale_id: sale_id.to_string(),
        sale_node: sale_node.to_string(),
        lines: kept_lines(lines),
        tender: tender.into(),
        ..CounterRefund::default()
    };
    let given = refund.map(|(amount, _)| amount);
    let heard = sale_refund::heard(draft, &return_id, &counter)?;
    counter.unasked = heard.is_none();
    let amount = match (heard.or(terms.known_price.filter(|_| given.is_none())), given) {
        (Some(due), Some(given)) => {
            check_below(given, due, &sale_node)?;
            given
        }
        (Some(due), None) => {
            counter.fee_minor = terms.fee_of(due.minor);
            Money { minor: due.minor - counter.fee_minor, ..due }
        }
        (None, Some(given)) => given,
        (None, None) => {
            let message = format!(
                "node {sale_node} can't be asked now: give the amount on the receipt, and it is paid within today's limit of node {}",
                draft.node()
            );
            return Err(Reject::new(Reason::SaleNodeSilent, message).field("refund"));
        }
    };
    let refund = terms.refund(context, counter, amount);
    give_or_wait(context, draft, &return_id, refund, terms.limit.as_ref())
}

fn check_below(given: Money, due: Money, sale_node: &NodeId) -> Result<(), Reject> {
    let shown = |money: Money| money_text(money.minor, money.currency.code());
    if given.currency != due.currency {
        let message = format!("the sale was paid in {}, {} was given", due.currency, given.currency);
        return Err(Reject::new(Reason::CurrencyMismatch, message).field("refund.currency_code"));
    }
    if given.minor > due.minor {
        let message = format!("{} is due for them, says node {sale_node}, and {} was asked", shown(due), shown(given));
        return Err(Reject::new(Reason::RefundExceedsCharge, message).field("refund.minor"));
    }
    Ok(())
}

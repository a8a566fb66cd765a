//! Counter refunds that may need a second person's approval. The customer has no receipt, keeps the goods, or returns goods of another node's
//! sale. Returns of this node's own sales come here only if they are above a limit.
//!
//! A refund above its caller's limit waits for approval, and the goods remain the customer's. Nothing is booked until a
//! second person approves.
//!
//! Must not know: the grounds for a refund; the refunding commands know them.

use prost::Message;
use stockmesh_proto::common::v1 as common;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{BoughtHere, CounterRefundPaid, RefundDetails};
use stockmesh_proto::node::v1::{RefundState, ReturnAtCounterResponse};
use stockmesh_types::{Currency, Money, NodeId, OrderId, Reason, Reject, StockKey};

use super::counter_goods::{handed_in, take_all_back};
use super::counter_return::pay_back;
use super::refund_limits::{count_for_day, is_above, spend, wait_for_approval};
use super::returns::{BoughtOn, Origin, tell_unknown_sale};
use super::tally::Tally;
use super::tenders::spread;
use crate::documents::{CounterRefund, Document, DocumentKind, RefundDocument};
use crate::draft::Draft;
use crate::effects::{Answer, Context};
use crate::outbound::views::refund_view;

/// Longest record of a refund: it must fit into one value of the store.
const MAX_REFUND_BYTES: usize = 64 * 1024;

/// Reason and people of a counter refund. Every field is optional.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CounterTerms {
    /// Tender in which to pay the sum due, if no amount is given.
    pub due: Option<common::Tender>,
    /// Reason code from the list.
    pub reason: String,
    /// Part of the price that is kept as a restocking fee where no amount is given, parts per million.
    pub fee_ppm: u32,
    /// Cashier, as the till named them.
    pub cashier: String,
    /// A till reports a finished refund, which is booked whatever is known of its sale.
    pub has_happened: bool,
    /// When it happened, milliseconds since 1970-01-01T00:00:00Z; `None`: now.
    pub time_ms: Option<i64>,
    /// Without a receipt: each line's tax rates, and its price if that is above 0. Empty: no rate is known.
    pub prices: Vec<common::LinePrice>,
    /// The caller's limit; `None`: no limit.
    pub limit: Option<common::RefundLimit>,
    /// The customer's return risk is high, which is why `limit` is 0.
    pub is_risky: bool,
    /// Tenders that pay the refund, instead of its one tender. The cards' numbers are sealed.
    pub details: Option<RefundDetails>,
    /// Price of another node's goods, in case that node does not answer.
    pub known_price: Option<Money>,
}

impl CounterTerms {
    /// The restocking fee of an amount that is due, rounded down, minor units.
    pub(super) fn fee_of(&self, due_minor: i64) -> i64 {
        let exact = i128::from(due_minor) * i128::from(self.fee_ppm) / 1_000_000;
        i64::try_from(exact).unwrap_or(0)
    }

    pub(super) fn people(&self, context: &Context) -> common::RefundPeople {
        let (asked_by, cashier) = (Some((&context.principal).into()), self.cashier.clone());
        common::RefundPeople { asked_by, cashier, approved_by: None }
    }

    /// A refund that is not given yet.
    pub(super) fn refund(&self, context: &Context, counter: CounterRefund, amount: Money) -> RefundDocument {
        RefundDocument {
            state: RefundState::Requested.into(),
            people: Some(self.people(context)),
            counter: Some(Box::new(CounterRefund {
                reason: self.reason.clone(),
                details: self.details.clone(),
                ..counter
            })),
            ..RefundDocument::paid(amount)
        }
    }
}

/// Refunds of the same sale that count against the same limit, minor units.
pub(super) fn given_before(draft: &Draft<'_>, counter: &CounterRefund) -> i64 {
    let sale_id = OrderId::new(&counter.sale_id).ok().filter(|_| counter.sale_node == draft.node().as_str());
    match sale_id.and_then(|id| draft.document(DocumentKind::Sale, &id)) {
        Some(Document::Sale(sale)) if counter.kept => sale.allowed_minor(),
        Some(Document::Sale(sale)) => sale.refunded_minor,
        _ => Tally::of_sale(draft, &counter.sale_node, &counter.sale_id).map_or(0, |tally| tally.minor(draft)),
    }
}

/// Gives a refund, or keeps it until a second person decides.
pub(super) fn give_or_wait(
    context: &Context,
    draft: &mut Draft<'_>,
    id: &OrderId,
    mut refund: RefundDocument,
    limit: Option<&common::RefundLimit>,
) -> Result<Answer, Reject> {
    if refund.encoded_len() > MAX_REFUND_BYTES {
        let message = "the goods and their serial numbers are too many for one return: take them back in parts";
        return Err(Reject::new(Reason::TooManyLines, message).field("lines"));
    }
    // Without a receipt there is no sale to add up, so a person's day stands in for it.
    let is_unproven = refund.counter.as_ref().is_some_and(|counter| counter.sale_id.is_empty());
    let people = refund.people.as_ref().filter(|_| is_unproven);
    let day = people.and_then(|people| Tally::of_day(context, draft, &people.cashier, None, &refund.currency_code));
    let before_minor = match &day {
        Some(day) => day.minor(draft),
        None => refund.counter.as_ref().map_or(0, |counter| given_before(draft, counter)),
    };
    let mut answer = ReturnAtCounterResponse::default();
    if is_above(context, draft, limit, before_minor, (&refund.currency_code, refund.amount_minor)) {
        // Nobody could approve tenders that can't pay.
        if let Some(mut counter) = refund.counter.clone() {
            spread(
                draft,
                &mut counter,
                Money { currency: Currency::new(&refund.currency_code)?, minor: refund.amount_minor },
            )?;
        }
        wait_for_approval(draft, id, &mut refund, before_minor)?;
    } else {
        answer = carry_out(context, draft, id, &mut refund, limit)?;
        if let Some(day) = day {
            day.add(draft, refund.amount_minor);
        }
    }
    answer.refund_id = id.to_string();
    answer.refund = Some(refund_view(id, &refund));
    draft.put_document(DocumentKind::Refund, id, Document::Refund(refund));
    Ok(Answer::ReturnedAtCounter(answer))
}

/// Books the goods and the money of a refund. The caller stores the refund's document.
pub(super) fn carry_out(
    context: &Context,
    draft: &mut Draft<'_>,
    id: &OrderId,
    refund: &mut RefundDocument,
    limit: Option<&common::RefundLimit>,
) -> Result<ReturnAtCounterResponse, Reject> {
    let Some(mut counter) = refund.counter.clone() else { return Ok(ReturnAtCounterResponse::default()) };
    let amount = Money { currency: Currency::new(&refund.currency_code)?, minor: refund.amount_minor };
    let lines = counter.lines.iter().map(handed_in).collect::<Result<Vec<_>, _>>()?;
    let keys: Vec<StockKey> = lines.iter().map(|line| line.stock_key.clone()).collect();
    let (mut return_ids, mut bought_here) = (Vec::new(), BoughtHere::Unknown);
    if counter.kept {
        allow(draft, &counter, amount)?;
        bought_here = BoughtHere::Compared;
    } else {
        let bought_on = if counter.sale_id.is_empty() {
            BoughtOn::Unproven
        } else {
            BoughtOn::Sale { sale_id: OrderId::new(&counter.sale_id)?, node: NodeId::new(&counter.sale_node)? }
        };
        let currency_code = if counter.sale_id.is_empty() { refund.currency_code.clone() } else { String::new() };
        let origin = Origin { reason_code: counter.reason.clone(), currency_code, ..Origin::default() };
        let compared;
        (return_ids, compared) = take_all_back(draft, id, &bought_on, lines, &origin)?;
        if counter.sale_node == draft.node().as_str() {
            bought_here = compared;
            counter.unasked = compared == BoughtHere::Unknown;
            if !counter.unasked {
                pay_back(draft, &OrderId::new(&counter.sale_id)?, amount, counter.fee_minor)?;
            }
        }
    }
    spread(draft, &mut counter, amount)?;
    refund.state = RefundState::Paid.into();
    if counter.unasked {
        spend(context, draft, Some(amount)).map_err(|reject| reject.field("refund"))?;
        refund.state = RefundState::PaidOffline.into();
        let (sale_id, node) = (OrderId::new(&counter.sale_id)?, NodeId::new(&counter.sale_node)?);
        counter.exception_id = tell_unknown_sale(draft, &sale_id, &node);
    }
    if let Some(tally) = Tally::of_sale(draft, &counter.sale_node, &counter.sale_id) {
        tally.add(draft, amount.minor.saturating_add(counter.fee_minor));
    }
    let day_limit = count_for_day(context, draft, limit, (&refund.currency_code, amount.minor));
    draft.say(Fact::CounterRefundPaid(CounterRefundPaid {
        refund_id: id.to_string(),
        sale_id: counter.sale_id.clone(),
        sale_node: counter.sale_node.clone(),
        return_ids: return_ids.clone(),
        amount_minor: amount.minor,
        currency_code: refund.currency_code.clone(),
        tender: counter.tender,
        bought_here: bought_here.into(),
        units: counter.units(),
        fee_minor: counter.fee_minor,
        reason_code: counter.reason.clone(),
        people: refund.people.clone(),
        day_limit,
        details: counter.details.clone(),
        prices: counter.prices.clone(),
    }));
    draft.settle();
    let (levels, exception_id) = (draft.levels(keys.iter()), counter.exception_id.clone());
    refund.counter = Some(counter);
    Ok(ReturnAtCounterResponse { return_ids, levels, exception_id, ..ReturnAtCounterResponse::default() })
}

/// Records on the sale a refund for goods that the customer keeps.
fn allow(draft: &mut Draft<'_>, counter: &CounterRefund, amount: Money) -> Result<(), Reject> {
    let sale_id = OrderId::new(&counter.sale_id)?;
    let known = match draft.document(DocumentKind::Sale, &sale_id) {
        Some(Document::Sale(sale)) if sale.is_known() => Some(sale),
        _ => None,
    };
    let Some(mut sale) = known else {
        let message = format!("node {} has no sale {sale_id}, or knows too little of it", draft.node());
        return Err(Reject::new(Reason::UnknownSale, message).field("sale_id"));
    };
    if sale.voided {
        return Err(Reject::new(Reason::SaleIsVoided, format!("sale {sale_id} is voided")).field("sale_id"));
    }
    if sale.currency_code != amount.currency.code() {
        let message = format!("sale {sale_id} was paid in {}, {} was given", sale.currency_code, amount.currency);
        return Err(Reject::new(Reason::CurrencyMismatch, message).field("refund.currency_code"));
    }
    sale.allow(&counter.units(), amount.minor)?;
    draft.put_document(DocumentKind::Sale, &sale_id, Document::Sale(sale));
    Ok(())
}

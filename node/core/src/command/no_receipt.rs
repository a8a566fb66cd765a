//! ReturnWithoutReceipt: a customer brings goods back, and can't say where they were bought.
//!
//! The goods are valued at this node's lowest recent selling price. Without a recent sale, a second person judges the amount. The refund
//! includes tax at each line's rates.
//!
//! Must not know: people's refund limits.

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::convert::{MAX_AMOUNT_MINOR, check_price, money_text};
use stockmesh_proto::node::v1::ReturnAtCounterResponse;
use stockmesh_proto::prices::set_taxes;
use stockmesh_proto::till::paid_minor;
use stockmesh_types::{Money, OrderId, Reason, Reject, StockKey, share};

use super::counter_goods::{CounterReturnLine, kept_lines, take_all_back};
use super::counter_refund::{CounterTerms, give_or_wait};
use super::reported_return::ReportedReturn;
use super::returns::{BoughtOn, Origin};
use crate::documents::prices::RECENT_WEEKS;
use crate::documents::{CounterRefund, DocumentKind};
use crate::draft::Draft;
use crate::effects::{Answer, Context};

/// Takes goods back without a receipt.
#[derive(Clone, Debug, PartialEq)]
pub struct ReturnWithoutReceipt {
    /// Return number; the lines' numbers derive from it.
    pub return_id: OrderId,
    /// Lines, 1 or more.
    pub lines: Vec<CounterReturnLine>,
    /// Amount refunded, positive, and its tender.
    pub refund: Option<(Money, common::Tender)>,
    /// Reason, people, and the tender for the amount due.
    pub terms: CounterTerms,
}

impl ReturnWithoutReceipt {
    pub(super) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { return_id, lines, refund, terms } = self;
        if terms.has_happened {
            return ReportedReturn { return_id, sale: None, lines, refund, terms }.execute(context, draft);
        }
        // Nobody could approve goods that the node can't take.
        for (n, line) in lines.iter().enumerate() {
            let field = |reject: Reject| reject.field(format!("lines[{n}].stock_key.item"));
            draft.ranged(&line.stock_key.item).map_err(field)?;
        }
        let (given, tender) = match (refund, terms.due) {
            (Some((amount, tender)), _) => (Some(amount), tender),
            (None, Some(tender)) => (None, tender),
            (None, None) => return take_only(draft, &return_id, lines, &terms),
        };
        draft.check_new_document(DocumentKind::Refund, &return_id, "return_id")?;
        let lowest = lowest(draft, &lines);
        let amount = match (given, &lowest) {
            (Some(given), Ok(lowest)) => {
                check_below(given, *lowest)?;
                given
            }
            (Some(given), Err(_)) => given,
            // Nobody knows the sale that a fee would be a part of: less is given back.
            (None, Ok(lowest)) => Money { minor: lowest.minor - terms.fee_of(lowest.minor), ..*lowest },
            (None, Err(reject)) => return Err(reject.clone()),
        };
        let prices = taxed_parts(draft, &lines, &terms, amount)?;
        let counter =
            CounterRefund { lines: kept_lines(lines), tender: tender.into(), prices, ..CounterRefund::default() };
        let refund = terms.refund(context, counter, amount);
        // An amount without a known price always takes a second person.
        let limit = if lowest.is_ok() { terms.limit } else { Some(common::RefundLimit::default()) };
        give_or_wait(context, draft, &return_id, refund, limit.as_ref())
    }
}

/// Spreads a refund over its lines by their stated or lowest prices, and takes each line's taxes out of its part.
pub(super) fn taxed_parts(
    draft: &Draft<'_>,
    lines: &[CounterReturnLine],
    terms: &CounterTerms,
    amount: Money,
) -> Result<Vec<common::LinePrice>, Reject> {
    let known = |(line, price): (&CounterReturnLine, &common::LinePrice)| {
        let lowest = || draft.lowest_price(&line.stock_key, line.quantity).map(|lowest| lowest.minor);
        Some(paid_minor(price)).filter(|minor| *minor > 0).or_else(lowest).map(|minor| minor.min(MAX_AMOUNT_MINOR))
    };
    let known: Vec<_> = lines.iter().zip(&terms.prices).map(known).collect();
    // Goods without a price share the rest.
    let unknown = i64::try_from(known.iter().filter(|minor| minor.is_none()).count()).unwrap_or(1);
    let rest = (amount.minor - known.iter().flatten().sum::<i64>()) / unknown.max(1);
    let weights: Vec<i64> = known.iter().map(|minor| minor.unwrap_or(rest).max(1)).collect();
    let (whole, mut at) = (weights.iter().sum(), 0);
    let part = |(n, (weight, rates)): (usize, (&i64, &common::LinePrice))| {
        at += weight;
        let sales_minor = share(amount.minor, at - weight, at, whole);
        let mut price = common::LinePrice { sales_minor, taxes_inside: true, ..common::LinePrice::default() };
        set_taxes(&mut price, &rates.taxes)?;
        check_price(&Some(price.clone()), &format!("prices[{n}]")).map(|()| price)
    };
    weights.iter().zip(&terms.prices).enumerate().map(part).collect()
}

/// Takes the goods back without a refund.
fn take_only(
    draft: &mut Draft<'_>,
    return_id: &OrderId,
    lines: Vec<CounterReturnLine>,
    terms: &CounterTerms,
) -> Result<Answer, Reject> {
    let keys: Vec<StockKey> = lines.iter().map(|line| line.stock_key.clone()).collect();
    let origin = Origin { reason_code: terms.reason.clone(), ..Origin::default() };
    let (return_ids, _) = take_all_back(draft, return_id, &BoughtOn::Unproven, lines, &origin)?;
    draft.settle();
    let levels = draft.levels(keys.iter());
    Ok(Answer::ReturnedAtCounter(ReturnAtCounterResponse { return_ids, levels, ..ReturnAtCounterResponse::default() }))
}

/// The lowest recent price of all lines together.
fn lowest(draft: &Draft<'_>, lines: &[CounterReturnLine]) -> Result<Money, Reject> {
    let mut sum: Option<Money> = None;
    for (n, line) in lines.iter().enumerate() {
        let unknown = || {
            let message = format!(
                "node {} did not sell {} in the last {RECENT_WEEKS} weeks: give the amount, and have a second person approve it",
                draft.node(),
                line.stock_key
            );
            Reject::new(Reason::PriceUnknown, message).field(format!("lines[{n}].stock_key"))
        };
        let price = draft.lowest_price(&line.stock_key, line.quantity).ok_or_else(unknown)?;
        sum = Some(match sum {
            None => price,
            Some(sum) if sum.currency == price.currency => {
                Money { minor: sum.minor.saturating_add(price.minor), ..sum }
            }
            Some(_) => return Err(unknown()),
        });
    }
    sum.filter(|sum| sum.minor > 0)
        .ok_or_else(|| Reject::new(Reason::PriceUnknown, "the goods have no price: give the amount"))
}

fn check_below(given: Money, lowest: Money) -> Result<(), Reject> {
    let shown = |money: Money| money_text(money.minor, money.currency.code());
    if given.currency != lowest.currency {
        let message = format!("the goods are sold here in {}, and {} was given", lowest.currency, given.currency);
        return Err(Reject::new(Reason::CurrencyMismatch, message).field("refund.currency_code"));
    }
    if given.minor > lowest.minor {
        let message = format!(
            "without a receipt the lowest price of the last {RECENT_WEEKS} weeks is paid back: {}, and {} was asked",
            shown(lowest),
            shown(given)
        );
        return Err(Reject::new(Reason::RefundExceedsCharge, message).field("refund.minor"));
    }
    Ok(())
}

//! Decides whether an order or amendment needs a second person.
//!
//! One person may hold every role, so nothing that one person can enter lowers an order's value: neither a price, nor a rate in finance.
//! Must not know: who approves.

use std::collections::BTreeSet;

use rust_decimal::Decimal;
use rust_decimal::prelude::ToPrimitive;
use stockmesh_office_proto::v1::{Purchase, PurchaseAssessment, PurchaseLimits, PurchaseLine, PurchaseVerdict};
use stockmesh_proto::convert::required;
use stockmesh_proto::desk::v1::HeldGoods;
use stockmesh_proto::finance::v1::KnownExchangeRate;
use stockmesh_types::{BusinessDate, Currency, Money, Principal, Reason, Reject, is_person, same_person};

use super::pricing::{Price, check_amount};
use super::{line_of, value_minor};

const MAX_RATES: usize = 50;
const MAX_BUYERS: usize = 50;
/// Significant digits of a cross rate.
const RATE_DIGITS: u32 = 6;

/// Units of the company's currency for one unit of another.
pub type Rate = Decimal;

/// Everything outside an order that its approval depends on.
#[derive(Clone, Debug, Default)]
pub struct Allowance {
    /// The limit and rates that two people have set.
    pub limits: PurchaseLimits,
    /// Finance's latest rate of the order's currency.
    pub market_rate: Option<Rate>,
    /// Today's orders and increases to the supplier, in the company's currency. Cancelled ones still count.
    pub earlier_minor: i64,
    /// Whether two people have approved the supplier.
    pub is_supplier_approved: bool,
}

fn parse_rate(text: &str) -> Option<Rate> {
    Decimal::from_str_exact(text).ok().filter(|rate| *rate > Decimal::ZERO)
}

/// Refuses malformed limits.
pub fn check(limits: &PurchaseLimits) -> Result<(), Reject> {
    let limit = required(&limits.limit, "limit")?;
    let own = Currency::entered(&limit.currency_code).map_err(|reject| reject.field("limit.currency_code"))?;
    check_amount(limit.minor, "limit.minor")?;
    if limits.rates.len() > MAX_RATES {
        return Err(Reject::new(Reason::TooManyLines, format!("enter at most {MAX_RATES} rates")).field("rates"));
    }
    if limits.buyers.len() > MAX_BUYERS {
        return Err(Reject::new(Reason::TooManyLines, format!("enter at most {MAX_BUYERS} people")).field("buyers"));
    }
    for (at, buyer) in limits.buyers.iter().enumerate() {
        check_amount(buyer.minor, &format!("buyers[{at}].minor"))?;
        if buyer.name.trim().is_empty() || limits.buyers[..at].iter().any(|other| same_person(&other.name, &buyer.name))
        {
            return Err(Reject::new(Reason::DuplicateLine, "name each person once").field(format!("buyers[{at}].name")));
        }
    }
    let mut seen = BTreeSet::from([own.code()]);
    for (at, rate) in limits.rates.iter().enumerate() {
        let (code, field) = (&rate.currency_code, format!("rates[{at}]"));
        Currency::entered(code).map_err(|reject| reject.field(field.clone()))?;
        if !seen.insert(code.as_str()) {
            return Err(Reject::new(Reason::DuplicateLine, format!("{code} is named twice")).field(field));
        }
        if parse_rate(&rate.rate).is_none() {
            let message = format!("the rate of {code} must be a number above 0, such as 0.79");
            return Err(Reject::new(Reason::InvalidValue, message).field(field));
        }
    }
    Ok(())
}

/// The limits as they apply to one person.
#[must_use]
pub fn of_buyer(mut limits: PurchaseLimits, by: &Principal) -> PurchaseLimits {
    let own = limits.buyers.iter().find(|buyer| is_person(by) && same_person(&buyer.name, &by.id));
    if let Some((limit, own)) = limits.limit.as_mut().zip(own) {
        limit.minor = own.minor;
    }
    limits
}

/// The latest cross rate up to today, from finance's rates against its base currency.
#[must_use]
pub fn market_rate(known: &[KnownExchangeRate], from: &str, to: &str, today: BusinessDate) -> Option<Rate> {
    let today = today.to_string();
    let per_base = |code: &str| {
        if known.first()?.base_currency_code == code {
            return Some(Decimal::ONE);
        }
        let dated =
            known.iter().filter(|one| one.date <= today).filter_map(|one| Some((&one.date, one.rate.as_ref()?)));
        let (_, latest) = dated.filter(|(_, rate)| rate.currency_code == code).max_by_key(|(date, _)| *date)?;
        parse_rate(&latest.rate)
    };
    Some(per_base(to)?.checked_div(per_base(from)?)?.round_sf(RATE_DIGITS)?.normalize())
}

/// Rounds up, so that many small orders can't add up to nothing.
#[must_use]
pub fn convert(minor: i64, from: &str, to: &str, rate: Rate) -> Option<i64> {
    let major = Money { currency: Currency::new(from).ok()?, minor }.major().checked_mul(rate)?;
    major.checked_mul(10_i64.pow(Currency::new(to).ok()?.exponent()).into())?.ceil().to_i64()
}

/// Value that nobody has approved yet. A cut in one line pays for no other line, and a cut in quantity for no higher price.
fn increase_minor(before: &Purchase, after: &Purchase) -> i64 {
    let of_line = |line: &PurchaseLine| {
        let covered = line_of(before, line.line).map_or(0, |old| {
            old.approved_minor.min(Price { quantity: old.quantity, cost_minor: old.value_minor }.times(line.quantity))
        });
        (line.value_minor - covered).max(0)
    };
    after.lines.iter().map(of_line).fold((after.freight_minor - before.freight_minor).max(0), i64::saturating_add)
}

/// The order as if it included these units of held goods; `None`: they are no surplus of its lines.
#[must_use]
pub fn with_surplus(order: &Purchase, goods: &HeldGoods, units: i64) -> Option<Purchase> {
    let mut after = order.clone();
    let line = after.lines.iter_mut().find(|line| line.line == goods.inbound_line)?;
    let surplus = if goods.arrived_damaged { units.min(line.received - line.quantity) } else { units };
    let quantity = line.quantity.saturating_add(surplus);
    line.cost_minor = Price { quantity: line.quantity, cost_minor: line.cost_minor }.times(quantity);
    line.value_minor = Price { quantity: line.quantity, cost_minor: line.value_minor }.times(quantity);
    line.quantity = quantity;
    (surplus > 0).then_some(after)
}

/// Checks the step from `before` to `after` against the limit. For a new order, `before` is empty.
#[must_use]
pub fn assess(before: &Purchase, after: &Purchase, allowance: &Allowance) -> PurchaseAssessment {
    let Allowance { limits, market_rate, earlier_minor, is_supplier_approved } = allowance;
    let limit = limits.limit.clone().unwrap_or_default();
    let (from, to) = (&after.currency_code, &limit.currency_code);
    let listed = limits.rates.iter().find(|rate| rate.currency_code == *from).and_then(|rate| parse_rate(&rate.rate));
    let approved_rate = if from == to { Some(Decimal::ONE) } else { listed };
    let rate = approved_rate.max(*market_rate);
    let converted = |minor| rate.map_or(0, |rate| convert(minor, from, to, rate).unwrap_or(i64::MAX));
    let (value, increase) = (value_minor(after), increase_minor(before, after));
    let grows = |line: &PurchaseLine| line_of(before, line.line).is_none_or(|old| line.quantity > old.quantity);
    let verdict = if after.lines.iter().any(|line| line.value_minor == 0 && grows(line)) {
        PurchaseVerdict::NoPrice
    } else if increase == 0 {
        PurchaseVerdict::WithinLimit
    } else if !is_supplier_approved {
        PurchaseVerdict::SupplierNotApproved
    } else if converted(if value > before.approved_minor { value } else { increase }) > limit.minor {
        PurchaseVerdict::AboveLimit
    } else if approved_rate.is_none() {
        PurchaseVerdict::NoRate
    } else if converted(increase).saturating_add(*earlier_minor) > limit.minor {
        PurchaseVerdict::AboveDailyLimit
    } else {
        PurchaseVerdict::WithinLimit
    };
    PurchaseAssessment {
        verdict: verdict.into(),
        value_minor: converted(value),
        increase_minor: converted(increase),
        earlier_minor: *earlier_minor,
        rate: rate.map(|rate| rate.to_string()).unwrap_or_default(),
        limit: limits.limit.clone(),
    }
}

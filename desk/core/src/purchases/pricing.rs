//! Prices an order's lines from the supplier's list, and checks packs and minimums.
//!
//! Must not know: approval limits.

use std::collections::BTreeMap;

use rust_decimal::prelude::ToPrimitive;
use rust_decimal::{Decimal, RoundingStrategy};
use stockmesh_office_proto::v1::{Purchase, PurchaseDraft, PurchaseLine, PurchaseLineEntry};
use stockmesh_replenishment::Prices;
use stockmesh_types::{BusinessDate, Currency, Money, Reason, Reject, quantity};

use super::{MAX_LINES, MAX_NOTE, MAX_REFERENCE, check_date, check_length, in_line, total_minor};

/// Highest cost of a line, as at the coordinator.
const MAX_COST_MINOR: i64 = 1_000_000_000_000;
/// Enough decimal places for the unit cost of the largest quantity.
const MAX_PLACES: u32 = 14;

/// A price, as the cost of some quantity.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Price {
    /// Base units.
    pub quantity: i64,
    /// Their cost.
    pub cost_minor: i64,
}

impl Price {
    /// The cost of another quantity, rounded half up.
    #[must_use]
    pub fn times(self, quantity: i64) -> i64 {
        let whole = i128::from(self.quantity.max(1));
        i64::try_from((i128::from(self.cost_minor) * i128::from(quantity) + whole / 2) / whole).unwrap_or(i64::MAX)
    }
}

/// A supplier's terms for one item. The default stands for an item that is not on the list.
#[derive(Clone, Debug, Default)]
pub struct Quote {
    /// The supplier's number for the item.
    pub supplier_item: String,
    /// Pack, minimum and today's prices.
    pub prices: Prices,
    /// The highest price of recent orders. One buyer can edit the list, so the list alone proves nothing.
    pub recent: Option<Price>,
    /// Prices that a small order at a false price can't replace.
    pub floors: Vec<Price>,
}

/// Quotes by SKU, for the items that exist.
pub type Quotes = BTreeMap<String, Quote>;

impl Quote {
    /// Sets a line's pack, list cost and value.
    pub fn appraise(&self, line: &mut PurchaseLine) {
        line.supplier_item.clone_from(&self.supplier_item);
        line.pack_size = self.prices.pack();
        line.list_cost_minor = self.prices.cost_minor(line.quantity);
        let known = self.recent.iter().chain(&self.floors).map(|price| price.times(line.quantity));
        line.value_minor = known.chain(line.list_cost_minor).fold(line.cost_minor, i64::max);
    }

    /// Refuses a quantity that the supplier does not sell, and names the nearest ones.
    pub(super) fn check_quantity(&self, item: &str, quantity: i64) -> Result<(), Reject> {
        let (fewer, more, pack) =
            (self.prices.round_down(quantity), self.prices.round_up(quantity), self.prices.pack());
        let message = match fewer {
            _ if more == quantity => return Ok(()),
            0 => format!("the smallest quantity of {item} is {more}"),
            _ => format!("{item} is sold in packs of {pack}: enter {fewer} or {more}"),
        };
        Err(Reject::new(Reason::PackMismatch, message).field("quantity"))
    }
}

pub(super) fn quote_of<'a>(quotes: &'a Quotes, item: &str) -> Result<&'a Quote, Reject> {
    quotes.get(item).ok_or_else(|| Reject::new(Reason::UnknownItem, format!("there is no item {item:?}")).field("item"))
}

pub(super) fn check_amount(minor: i64, field: &str) -> Result<i64, Reject> {
    match minor {
        ..0 => Err(Reject::new(Reason::AmountNegative, "the amount can't be negative").field(field)),
        0..=MAX_COST_MINOR => Ok(minor),
        _ => Err(Reject::new(Reason::AmountTooLarge, "the amount is too large").field(field)),
    }
}

/// Refuses an order without lines, or with too many.
pub fn check_line_count(count: usize) -> Result<(), Reject> {
    match count {
        0 => Err(Reject::new(Reason::MissingField, "an order needs at least one item").field("lines")),
        1..=MAX_LINES => Ok(()),
        _ => Err(Reject::new(Reason::TooManyLines, format!("an order has at most {MAX_LINES} lines")).field("lines")),
    }
}

/// A new line, at the entered cost or else at the list price.
pub fn new_line(number: u32, entry: &PurchaseLineEntry, quotes: &Quotes) -> Result<PurchaseLine, Reject> {
    let (quote, quantity) = (quote_of(quotes, &entry.item)?, quantity::positive(entry.quantity, "quantity")?);
    let cost_minor = entry.line_cost_minor.or_else(|| quote.prices.cost_minor(quantity)).ok_or_else(|| {
        let message = format!("the supplier's list has no price for {quantity} of {}: enter the cost", entry.item);
        Reject::new(Reason::NoPrice, message).field("line_cost_minor")
    })?;
    let mut line = PurchaseLine {
        line: number,
        item: entry.item.clone(),
        quantity,
        cost_minor: check_amount(cost_minor, "line_cost_minor")?,
        expected_date: entry.expected_date.clone(),
        ..Default::default()
    };
    quote.appraise(&mut line);
    Ok(line)
}

/// Replaces an order's content. A draft may break packs and minimums until it is submitted.
pub fn fill(order: &mut Purchase, draft: &PurchaseDraft, quotes: &Quotes, today: BusinessDate) -> Result<(), Reject> {
    let PurchaseDraft { supplier_id, node, expected_date, lines, freight_minor, supplier_reference, note } = draft;
    check_line_count(lines.len())?;
    check_length(supplier_reference, MAX_REFERENCE, "supplier_reference")?;
    check_length(note, MAX_NOTE, "note")?;
    let priced =
        (1..).zip(lines).enumerate().map(|(at, (number, entry))| new_line(number, entry, quotes).map_err(in_line(at)));
    order.lines = priced.collect::<Result<_, _>>()?;
    order.freight_minor = check_amount(*freight_minor, "freight_minor")?;
    (order.supplier_id, order.node, order.expected_date) = (supplier_id.clone(), node.clone(), expected_date.clone());
    (order.supplier_reference, order.note) = (supplier_reference.clone(), note.clone());
    check_dates(order, today)
}

/// Refuses delivery dates that are malformed or past.
pub fn check_dates(order: &Purchase, today: BusinessDate) -> Result<(), Reject> {
    check_date(&order.expected_date, today)?;
    order
        .lines
        .iter()
        .enumerate()
        .try_for_each(|(at, line)| check_date(&line.expected_date, today).map_err(in_line(at)))
}

/// Values all lines by today's quotes. Their costs stay.
pub fn appraise(order: &mut Purchase, quotes: &Quotes) -> Result<(), Reject> {
    for (at, line) in order.lines.iter_mut().enumerate() {
        quote_of(quotes, &line.item).map_err(in_line(at))?.appraise(line);
    }
    Ok(())
}

/// Refuses an order that breaks the supplier's packs, currency or minimum order.
pub fn check_terms(order: &Purchase, quotes: &Quotes, minimum: Money) -> Result<(), Reject> {
    if order.currency_code != minimum.currency.code() {
        let message = format!("the supplier's currency is now {}: edit the order's costs", minimum.currency);
        return Err(Reject::new(Reason::CurrencyMismatch, message).field("supplier_id"));
    }
    for (at, PurchaseLine { item, quantity, .. }) in order.lines.iter().enumerate() {
        quote_of(quotes, item).and_then(|quote| quote.check_quantity(item, *quantity)).map_err(in_line(at))?;
    }
    let missing = Money { minor: minimum.minor - (total_minor(order) - order.freight_minor), ..minimum };
    if missing.minor > 0 {
        let message = format!("the supplier's minimum order is {minimum}: add goods for {missing}");
        return Err(Reject::new(Reason::InvalidValue, message).field("lines"));
    }
    Ok(())
}

/// An order's content for a new draft: listed items take today's prices, and dates are worked out again.
#[must_use]
pub fn copy(order: &Purchase, quotes: &Quotes, currency_code: &str) -> PurchaseDraft {
    let has_currency = order.currency_code == currency_code;
    let entry = |line: &PurchaseLine| {
        let is_listed = quotes.get(&line.item).is_some_and(|quote| quote.prices.cost_minor(line.quantity).is_some());
        let line_cost_minor = (has_currency && !is_listed).then_some(line.cost_minor);
        PurchaseLineEntry { item: line.item.clone(), quantity: line.quantity, line_cost_minor, ..Default::default() }
    };
    PurchaseDraft {
        supplier_id: order.supplier_id.clone(),
        node: order.node.clone(),
        lines: order.lines.iter().map(entry).collect(),
        freight_minor: if has_currency { order.freight_minor } else { 0 },
        note: order.note.clone(),
        ..Default::default()
    }
}

fn extend(unit_cost: Decimal, quantity: i64, currency: Currency) -> Option<i64> {
    let major = unit_cost.checked_mul(quantity.into())?;
    let rounded = major.round_dp_with_strategy(currency.digits(), RoundingStrategy::MidpointAwayFromZero);
    rounded.checked_mul(10_i64.pow(currency.exponent()).into())?.to_i64()
}

/// The cost of a line from a unit cost such as `0.0325`, which may be finer than the currency; `None`: it is no such number.
#[must_use]
pub fn line_cost_minor(unit_cost: &str, quantity: i64, currency_code: &str) -> Option<i64> {
    extend(Decimal::from_str_exact(unit_cost).ok()?, quantity, Currency::new(currency_code).ok()?)
}

/// The cost of one base unit in major units, with as few decimal places as give the line's cost back.
#[must_use]
pub fn unit_cost(line: &PurchaseLine, currency_code: &str) -> Decimal {
    let Ok(currency) = Currency::new(currency_code) else { return Decimal::ZERO };
    let exact = Money { currency, minor: line.cost_minor }.major() / Decimal::from(line.quantity.max(1));
    let mut candidates = (currency.digits()..=MAX_PLACES).map(|places| {
        let mut rounded = exact;
        rounded.rescale(places);
        rounded
    });
    candidates.find(|cost| extend(*cost, line.quantity, currency) == Some(line.cost_minor)).unwrap_or(exact.round_dp(4))
}

//! Amendments of open orders. An amendment holds only what changes, so receipts and new dates that come while it waits are kept.
//!
//! Must not know: whether an amendment needs approval.

use stockmesh_office_proto::v1::{AmendPurchaseRequest, Purchase, PurchaseAmendment, PurchaseLine, PurchaseLineEntry};
use stockmesh_types::{BusinessDate, Principal, Reason, Reject, quantity};

use super::pricing::{Price, Quotes, check_amount, check_line_count, new_line, quote_of};
use super::states::{require_placed, revise};
use super::{MAX_NOTE, check_date, check_length, due_date, follow_line_dates, in_line, line_of};

pub(super) fn unknown_line(number: u32) -> Reject {
    Reject::new(Reason::UnknownOrderLine, format!("the order has no line {number}")).field("line")
}

fn check_received(old: &PurchaseLine, quantity: i64) -> Result<(), Reject> {
    if quantity < old.received {
        let message = format!("{} of {} have arrived already", old.received, old.item);
        return Err(Reject::new(Reason::BelowReceived, message).field("quantity"));
    }
    Ok(())
}

/// The price of a line at another quantity: as ordered, unless the line has the list price and more units reach a price break.
#[must_use]
pub fn price_at(old: &PurchaseLine, quantity: i64, quotes: &Quotes) -> Price {
    let ordered = Price { quantity: old.quantity, cost_minor: old.cost_minor };
    let listed = |quantity| quotes.get(&old.item).and_then(|quote| quote.prices.cost_minor(quantity));
    match listed(quantity).filter(|_| quantity > old.quantity && listed(old.quantity) == Some(old.cost_minor)) {
        Some(cost_minor) if cost_minor < ordered.times(quantity) => Price { quantity, cost_minor },
        _ => ordered,
    }
}

/// Numbers of the lines whose unit price an amendment changes for units that have arrived too. A cut always does, or a bill at the old price
/// would pass above the order.
pub(super) fn repriced_lines(order: &Purchase, amendment: &PurchaseAmendment) -> Vec<u32> {
    let is_repriced = |line: &&PurchaseLine| {
        let at_old_price =
            |old: &PurchaseLine| Price { quantity: old.quantity, cost_minor: old.cost_minor }.times(line.quantity);
        line_of(order, line.line).map(at_old_price).is_some_and(|old_minor| {
            line.cost_minor < old_minor || (amendment.reprices_received && line.cost_minor > old_minor)
        })
    };
    amendment.lines.iter().filter(is_repriced).map(|line| line.line).collect()
}

fn changed_line(old: &PurchaseLine, entry: &PurchaseLineEntry, quotes: &Quotes) -> Result<PurchaseLine, Reject> {
    if !entry.item.is_empty() && entry.item != old.item {
        let message = format!("line {} is for {}: remove it, and add a new line", old.line, old.item);
        return Err(Reject::new(Reason::InvalidValue, message).field("item"));
    }
    let quantity = if entry.quantity == 0 { 0 } else { quantity::positive(entry.quantity, "quantity")? };
    let scaled = |cost_minor| Price { quantity: old.quantity, cost_minor }.times(quantity);
    let cost_minor = check_amount(
        entry.line_cost_minor.unwrap_or(price_at(old, quantity, quotes).times(quantity)),
        "line_cost_minor",
    )?;
    let (list_cost_minor, expected_date) = (old.list_cost_minor.map(scaled), entry.expected_date.clone());
    let mut line =
        PurchaseLine { quantity, cost_minor, value_minor: cost_minor, list_cost_minor, expected_date, ..old.clone() };
    if quantity > old.quantity {
        quote_of(quotes, &old.item)?.appraise(&mut line);
    }
    // A lower price makes no room for more units.
    line.value_minor = line.value_minor.max(scaled(old.value_minor));
    Ok(line)
}

/// An entry's priced line; `None`: it changes nothing. A new line gets `next_number`.
fn line_change(
    order: &Purchase,
    entry: &PurchaseLineEntry,
    next_number: u32,
    quotes: &Quotes,
) -> Result<Option<PurchaseLine>, Reject> {
    let old = line_of(order, entry.line);
    let line = match old {
        Some(old) => changed_line(old, entry, quotes)?,
        None if entry.line == 0 => new_line(next_number, entry, quotes)?,
        None => return Err(unknown_line(entry.line)),
    };
    if let Some(old) = old {
        if has_same_amounts(old, &line) && (line.expected_date.is_empty() || line.expected_date == old.expected_date) {
            return Ok(None);
        }
        check_received(old, line.quantity)?;
    }
    // A supplier may deliver less than a full pack, so only increases are checked.
    if old.is_none_or(|old| line.quantity > old.quantity) {
        quote_of(quotes, &line.item)?.check_quantity(&line.item, line.quantity)?;
    }
    Ok(Some(line))
}

fn has_same_amounts(old: &PurchaseLine, new: &PurchaseLine) -> bool {
    (old.quantity, old.cost_minor) == (new.quantity, new.cost_minor)
}

/// Checks and prices a requested change.
pub fn prepare(
    order: &Purchase,
    request: &AmendPurchaseRequest,
    quotes: &Quotes,
    today: BusinessDate,
) -> Result<PurchaseAmendment, Reject> {
    require_placed(order, "amended")?;
    check_length(&request.reason, MAX_NOTE, "reason")?;
    let mut amendment = PurchaseAmendment::default();
    if request.expected_date != order.expected_date {
        check_date(&request.expected_date, today)?;
        amendment.expected_date.clone_from(&request.expected_date);
    }
    if let Some(minor) = request.freight_minor.filter(|minor| *minor != order.freight_minor) {
        amendment.freight_minor = Some(check_amount(minor, "freight_minor")?);
    }
    for (at, entry) in request.lines.iter().enumerate() {
        if entry.line != 0 && request.lines[..at].iter().any(|other| other.line == entry.line) {
            return Err(in_line(at)(Reject::new(Reason::DuplicateLine, format!("line {} is named twice", entry.line))));
        }
        if line_of(order, entry.line).is_none_or(|old| due_date(order, old) != entry.expected_date) {
            check_date(&entry.expected_date, today).map_err(in_line(at))?;
        }
        let last_number =
            order.lines.iter().chain(&order.cut_lines).chain(&amendment.lines).map(|line| line.line).max().unwrap_or(0);
        let next_number =
            last_number.checked_add(1).ok_or_else(|| Reject::new(Reason::TooManyLines, "no line number is left"))?;
        amendment.lines.extend(line_change(order, entry, next_number, quotes).map_err(in_line(at))?);
    }
    if amended(order, &amendment)? == *order {
        return Err(Reject::new(Reason::MissingField, "the amendment changes nothing").field("lines"));
    }
    let (reprices_received, by_supplier) = (request.reprices_received, request.by_supplier);
    Ok(PurchaseAmendment { reason: request.reason.clone(), reprices_received, by_supplier, ..amendment })
}

/// Keeps what was ordered of a line that its supplier cuts.
pub fn keep_ordered(cut_lines: &mut Vec<PurchaseLine>, line: &PurchaseLine) {
    if cut_lines.iter().all(|cut| cut.line != line.line) {
        cut_lines.push(line.clone());
    }
}

/// The order with an amendment applied. Fails if more has arrived than the amendment leaves.
pub fn amended(order: &Purchase, amendment: &PurchaseAmendment) -> Result<Purchase, Reject> {
    let mut after = order.clone();
    if !amendment.expected_date.is_empty() {
        after.expected_date.clone_from(&amendment.expected_date);
    }
    after.freight_minor = amendment.freight_minor.unwrap_or(order.freight_minor);
    for mut line in amendment.lines.iter().cloned() {
        if let Some(old) = line_of(order, line.line) {
            check_received(old, line.quantity)?;
            match after.cut_lines.iter_mut().find(|cut| cut.line == old.line) {
                Some(cut) if !amendment.by_supplier => cut.quantity += (line.quantity - old.quantity).min(0),
                None if amendment.by_supplier && line.quantity < old.quantity => {
                    keep_ordered(&mut after.cut_lines, old)
                }
                _ => {}
            }
            (line.received, line.claimed) = (old.received, old.claimed);
            line.first_promised_date.clone_from(&old.first_promised_date);
            if line.expected_date.is_empty() {
                line.expected_date.clone_from(&old.expected_date);
            }
        }
        if line.expected_date == after.expected_date {
            line.expected_date.clear();
        }
        after.lines.retain(|old| old.line != line.line);
        after.lines.extend((line.quantity > 0).then_some(line));
    }
    after.lines.sort_by_key(|line| line.line);
    check_line_count(after.lines.len())?;
    follow_line_dates(&mut after);
    Ok(after)
}

/// Whether an amendment changes only dates. Those need no approval, and may pass another amendment that waits.
#[must_use]
pub fn is_rescheduling(order: &Purchase, amendment: &PurchaseAmendment) -> bool {
    let is_same = |line: &PurchaseLine| line_of(order, line.line).is_some_and(|old| has_same_amounts(old, line));
    amendment.freight_minor.is_none() && amendment.lines.iter().all(is_same)
}

/// Applies an amendment of dates.
pub fn reschedule(order: &mut Purchase, amendment: &PurchaseAmendment) -> Result<(), Reject> {
    *order = amended(order, amendment)?;
    revise(order);
    Ok(())
}

/// Lets an amendment wait beside the order.
pub fn propose(order: &mut Purchase, amendment: PurchaseAmendment, by: &Principal) -> Result<(), Reject> {
    if order.amendment.is_some() {
        let message = "another amendment waits for approval: have it decided, or withdraw it";
        return Err(Reject::new(Reason::PurchaseOrderState, message).field("purchase_order_id"));
    }
    (order.amendment, order.authors) = (Some(amendment), vec![by.to_string()]);
    Ok(())
}

/// The request that moves everything overdue to `day`.
#[must_use]
pub fn postponement(order: &Purchase, today: &str, day: &str) -> AmendPurchaseRequest {
    let is_over = |date: &str| !date.is_empty() && date < today;
    let overdue = order.lines.iter().filter(|line| line.received < line.quantity && is_over(&line.expected_date));
    let moved = |&PurchaseLine { line, quantity, .. }| PurchaseLineEntry {
        line,
        quantity,
        expected_date: day.to_owned(),
        ..Default::default()
    };
    let lines: Vec<PurchaseLineEntry> = overdue.map(moved).collect();
    let expected_date = if lines.is_empty() || is_over(&order.expected_date) { day } else { "" }.to_owned();
    let (purchase_order_id, version) = (order.purchase_order_id.clone(), order.version);
    AmendPurchaseRequest { purchase_order_id, version, expected_date, lines, ..Default::default() }
}

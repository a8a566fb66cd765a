//! Amazon's settlement report (flat file V2). The second row has the total, currency and date. The other rows add up to that total.
//!
//! Rows of the same order and kind are merged into one line. Tax that the marketplace collects and remits lowers that line's amount. Amazon may add
//! new kinds of rows at any time, so a row of an unknown kind is passed on under Amazon's name for it.

use std::collections::BTreeMap;

use stockmesh_tables::{Columns, Fault, Faults, Row, Table, typed};
use stockmesh_types::{BusinessDate, Currency};

use super::{Moved, Of, PayoutKind, Payouts};
use crate::Understood;
use crate::kept::Kept;

pub(super) const COLUMNS: Columns<'static> = Columns {
    needed: &[
        "settlement-id",
        "deposit-date",
        "total-amount",
        "currency",
        "transaction-type",
        "order-id",
        "amount-type",
        "amount-description",
        "amount",
    ],
    optional: &[],
    numbers: &["total-amount", "amount"],
    dates: &[],
};

/// The summary of a settlement.
#[derive(Clone, Copy)]
struct Summary {
    line: u64,
    currency: Currency,
    date: BusinessDate,
    total_minor: i64,
}

/// Reads a summary row, with the id of its settlement; `None` for other rows.
fn summary(row: &Row<'_>) -> Option<(String, Summary)> {
    if !row.has("total-amount") {
        return None;
    }
    let id = row.must("settlement-id", row.code("settlement-id"));
    let currency = row.currency("currency");
    if currency.is_none() {
        row.must::<u8>("currency", None);
    }
    // `2026-07-02 00:00:00 UTC`, in Europe `02.07.2026 00:00:00 UTC`.
    let deposited = row.text("deposit-date");
    let day = typed::day(deposited.split(' ').next().unwrap_or_default());
    let date = day.map_err(|why| row.wrong("deposit-date", why)).ok()?;
    let total_minor = row.must("total-amount", row.amount("total-amount", currency?));
    Some((id, Summary { line: row.line(), currency: currency?, date, total_minor }))
}

/// Group of a row.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Part {
    kind: String,
    order: String,
    /// Keeps each kind of row separate when the rows belong to no order.
    description: String,
}

/// Whether a row is a fee, and not a part of the price.
fn is_fee(amount_type: &str, description: &str) -> bool {
    let is_withheld = description.starts_with("MarketplaceFacilitator") || amount_type == "ItemWithheldTax";
    !is_withheld && amount_type.to_lowercase().contains("fee")
}

fn kind_of(part: &Part, minor: i64) -> PayoutKind {
    let Part { kind, order, description } = part;
    match kind.as_str() {
        "Order" if !order.is_empty() => PayoutKind::Sale,
        "Refund" if !order.is_empty() => PayoutKind::Refund,
        "Chargeback Refund" | "A-to-z Guarantee Refund" if !order.is_empty() => PayoutKind::Chargeback,
        _ if description.contains("Reserve") => {
            if minor < 0 {
                PayoutKind::ReserveHeld
            } else {
                PayoutKind::ReserveReleased
            }
        }
        _ if minor < 0 && (kind.contains("Fee") || description.contains("Fee")) => PayoutKind::Fee,
        _ => PayoutKind::Other,
    }
}

pub(super) fn read(table: &Table, kept: &Kept, _: Option<Currency>) -> Result<Understood, Faults> {
    let summaries: BTreeMap<String, Summary> = table.rows(summary)?.into_iter().flatten().collect();
    if summaries.is_empty() {
        return Err(
            Fault::file("no row has the settlement's total, currency and deposit date: the file is cut off").into()
        );
    }
    let mut parts: BTreeMap<(String, Part), Moved> = BTreeMap::new();
    let rows = table.rows(|row| {
        if row.has("total-amount") {
            return None;
        }
        let id = row.must("settlement-id", row.code("settlement-id"));
        let Some(summary) = summaries.get(&id) else {
            row.wrong("settlement-id", format!("settlement {id} has no row with its total"));
            return None;
        };
        let (amount_type, description) = (row.text("amount-type"), row.text("amount-description"));
        let amount_minor = row.must("amount", row.amount("amount", summary.currency));
        let order = row.code("order-id").unwrap_or_default();
        let of_order = if order.is_empty() { description.clone() } else { String::new() };
        let part = Part { kind: row.text("transaction-type"), order, description: of_order };
        let is_fee = !part.order.is_empty() && is_fee(&amount_type, &description);
        Some((id, part, row.line(), amount_minor, is_fee))
    })?;
    for (id, part, line, amount_minor, is_fee) in rows.into_iter().flatten() {
        let name = format!("{} {}", part.kind, part.description);
        let order = if part.order.is_empty() { String::new() } else { kept.order_id(&part.order) };
        let begins = Moved {
            line,
            kind: PayoutKind::Other,
            order,
            name,
            gross_minor: 0,
            fee_minor: 0,
            reference: String::new(),
        };
        let moved = parts.entry((id, part)).or_insert(begins);
        if is_fee {
            moved.fee_minor -= amount_minor;
        } else {
            moved.gross_minor += amount_minor;
        }
    }
    let mut payouts = Payouts::new("Amazon");
    for ((id, part), moved) in parts {
        let Some(Summary { currency, date, .. }) = summaries.get(&id).copied() else { continue };
        let kind = kind_of(&part, moved.gross_minor);
        payouts.add(Of { id, currency, date }, Moved { kind, ..moved });
    }
    for (id, summary) in &summaries {
        payouts.states(summary.line, id, summary.total_minor);
    }
    payouts.finish("settlement of Amazon", table)
}

/// An order in a marketplace's settlement.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SettledOrder {
    /// The marketplace shipped it from its own warehouses.
    pub is_from_its_warehouse: bool,
    /// Paid back to the buyer, minor units, by the marketplace's id of the order's line. Charges of an order that the seller shipped have the empty id.
    pub refunds: BTreeMap<String, i64>,
}

/// The orders of Amazon's settlement, by their ids. A payout merges their lines, but a refund's tax depends on its line.
///
/// # Errors
/// The file is no such settlement.
pub fn amazon_orders(bytes: Vec<u8>, currency: Currency) -> Result<BTreeMap<String, SettledOrder>, Faults> {
    let table = Columns { optional: &["fulfillment-id", "order-item-code"], ..COLUMNS }.pick(bytes)?;
    let mut orders: BTreeMap<String, SettledOrder> = BTreeMap::new();
    table.rows(|row| {
        let kind = row.text("transaction-type");
        let Some(id) = row.code("order-id").filter(|_| matches!(kind.as_str(), "Order" | "Refund")) else { return };
        let order = orders.entry(id).or_default();
        order.is_from_its_warehouse |= row.text("fulfillment-id") == "AFN";
        let description = row.text("amount-description");
        if kind == "Refund" && !is_fee(&row.text("amount-type"), &description) {
            let is_charge =
                !order.is_from_its_warehouse && ["Shipping", "GiftWrap"].iter().any(|word| description.contains(word));
            let line = if is_charge { String::new() } else { row.text("order-item-code") };
            *order.refunds.entry(line).or_default() -= row.must("amount", row.amount("amount", currency));
        }
    })?;
    Ok(orders)
}

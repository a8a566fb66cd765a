//! Shopify Payments. Amounts are signed, and fees are positive. Rows are grouped by `Payout ID`. Older files lack that id, and have one payout a day.

use stockmesh_tables::{Columns, Faults, Row, Table};
use stockmesh_types::{BusinessDate, Currency};

use super::{Listed, Moved, Of, PayoutKind, Payouts, amounts, currency_of, edges, payout_number};
use crate::Understood;
use crate::amount::shown;
use crate::kept::Kept;

const ORDER: &str = "Order|Order ID";

pub(super) const COLUMNS: Columns<'static> = Columns {
    needed: &["Type", ORDER, "Payout Status", "Payout Date", "Amount", "Fee", "Net"],
    optional: &["Payout ID", "Currency", "VAT", "Transaction Date"],
    numbers: &["Amount", "Fee", "Net", "VAT"],
    dates: &["Payout Date", "Transaction Date"],
};

fn kind_of(kind: &str, amount_minor: i64) -> PayoutKind {
    match kind {
        "charge" => PayoutKind::Sale,
        "refund" => PayoutKind::Refund,
        fee if fee.ends_with("fee") => PayoutKind::Fee,
        dispute if dispute.contains("chargeback") || dispute.contains("dispute") => {
            if amount_minor > 0 {
                PayoutKind::ChargebackReversed
            } else {
                PayoutKind::Chargeback
            }
        }
        held if held.contains("reserve") => {
            if amount_minor < 0 {
                PayoutKind::ReserveHeld
            } else {
                PayoutKind::ReserveReleased
            }
        }
        _ => PayoutKind::Other,
    }
}

/// Reads a row; `None`: the row is faulty, or is a payout that is not paid yet.
fn listed(row: &Row<'_>, kept: &Kept, assumed: Option<Currency>, is_numbered: bool) -> Option<Listed> {
    let currency = currency_of(row, "Currency", assumed)?;
    let kind = row.text("Type").to_lowercase();
    let [amount_minor, mut fee_minor, net_minor] = amounts(row, ["Amount", "Fee", "Net"], currency)?;
    // Where tax is on the fee, it stands apart.
    let tax_minor = row.amount("VAT", currency).unwrap_or(0);
    if amount_minor - fee_minor != net_minor && amount_minor - fee_minor - tax_minor == net_minor {
        fee_minor += tax_minor;
    }
    if amount_minor - fee_minor != net_minor {
        let [net, found] = [net_minor, amount_minor - fee_minor].map(|minor| shown(minor, currency));
        row.wrong("Net", format!("it is {net}, and amount less fee is {found}"));
    }
    let order = row.code(ORDER).unwrap_or_default();
    let moved = Moved {
        line: row.line(),
        kind: kind_of(&kind, amount_minor),
        name: format!("{kind} {order}"),
        order: if order.is_empty() { order } else { kept.order_id(&order) },
        gross_minor: amount_minor,
        fee_minor,
        reference: String::new(),
    };
    let is_paid = matches!(row.text("Payout Status").to_lowercase().as_str(), "paid" | "deposited");
    let id = payout_number(row, "Payout ID");
    let payout = (is_paid && (id.is_some() || !is_numbered)).then(|| {
        let date = BusinessDate::from_days(row.must("Payout Date", row.day("Payout Date").map(BusinessDate::days)));
        Of { id: id.unwrap_or_else(|| kept.order_id(&format!("payout-{date}"))), currency, date }
    });
    if kind == "payout" {
        return payout.map(|of| Listed::Payout { line: row.line(), id: of.id, net_minor });
    }
    Some(payout.map_or(Listed::Unpaid, |of| Listed::Paid(of, moved)))
}

pub(super) fn read(table: &Table, kept: &Kept, currency: Option<Currency>) -> Result<Understood, Faults> {
    let mut payouts = Payouts::new("ShopifyPayments");
    let (assumed, is_numbered) = (currency.filter(|_| !table.has("Currency")), table.has("Payout ID"));
    let day_of = edges::day_of(table, "Transaction Date");
    let rows = table.rows(|row| Some((day_of(row), listed(row, kept, assumed, is_numbered)?)))?;
    payouts.add_all(rows.into_iter().flatten(), true);
    payouts.finish("payouts of Shopify Payments", table)
}

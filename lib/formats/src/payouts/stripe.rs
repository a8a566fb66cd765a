//! Stripe's itemised payout reconciliation report, in which net = gross - fee. Rows without a payout are not paid out yet. The dashboard's balance
//! history has the same data under other headings, provided that it names payouts ("Transfer").

use stockmesh_tables::{Columns, Faults, Row, Table};
use stockmesh_types::{BusinessDate, Currency};

use super::{Listed, Moved, Of, PayoutKind, Payouts, amounts, currency_of, edges, id_of, order_in};
use crate::Understood;
use crate::amount::shown;
use crate::kept::Kept;

const ORDER: &str = "payment_metadata[order_id]|payment_metadata[order_number]|payment_metadata[order]|\
                     order_id (metadata)|order_number (metadata)|order (metadata)";
const DATE: &str = "automatic_payout_effective_at|automatic_payout_effective_at_utc|Transfer Date (UTC)|Transfer Date";
const PAYOUT: &str = "automatic_payout_id|Transfer";
const CATEGORY: &str = "reporting_category|Type";
const GROSS: &str = "gross|Amount";
const ID: &str = "balance_transaction_id|id";
const SOURCE: &str = "source_id|Source";
const CREATED: &str = "created|created_utc";

pub(super) const COLUMNS: Columns<'static> = Columns {
    needed: &[ID, GROSS, "fee", "net", CATEGORY, PAYOUT, DATE],
    optional: &["currency", "description", SOURCE, "payment_intent_id", ORDER, CREATED],
    numbers: &[GROSS, "fee", "net"],
    dates: &[DATE, CREATED],
};

fn kind_of(category: &str, description: &str, gross_minor: i64) -> PayoutKind {
    match category {
        "charge" | "payment" => PayoutKind::Sale,
        "refund" | "payment_refund" | "payment_failure_refund" | "partial_capture_reversal" => PayoutKind::Refund,
        "dispute" => PayoutKind::Chargeback,
        "dispute_reversal" => PayoutKind::ChargebackReversed,
        "adjustment" if description.starts_with("Chargeback withdrawal") => PayoutKind::Chargeback,
        "adjustment" if description.starts_with("Chargeback reversal") => PayoutKind::ChargebackReversed,
        "fee" | "stripe_fee" | "network_cost" => PayoutKind::Fee,
        held if held.contains("reserve") || held.starts_with("payout_minimum_balance") => {
            if gross_minor < 0 {
                PayoutKind::ReserveHeld
            } else {
                PayoutKind::ReserveReleased
            }
        }
        _ => PayoutKind::Other,
    }
}

/// Whether a row gives the money of a payout back to the balance.
fn undoes(row: &Row<'_>) -> bool {
    matches!(row.text(CATEGORY).to_lowercase().as_str(), "payout_reversal" | "payout_cancel" | "payout_failure")
}

/// Reads a row; `None`: the row is faulty, or reverses a payout without belonging to another payout.
fn listed(row: &Row<'_>, kept: &Kept, assumed: Option<Currency>) -> Option<Listed> {
    let category = row.text(CATEGORY).to_lowercase();
    let currency = currency_of(row, "currency", assumed)?;
    let (source, payout) = (row.text(SOURCE), row.code(PAYOUT));
    let [gross_minor, fee_minor, net_minor] = amounts(row, [GROSS, "fee", "net"], currency)?;
    // Money that one payout took early or gave back changes the total of another.
    let is_of_another = payout.as_ref().is_some_and(|id| !source.is_empty() && *id != source);
    if undoes(row) && payout.as_ref().is_none_or(|id| *id == source) {
        return None;
    }
    // Payouts were called transfers once.
    if payout.as_ref() == Some(&source) || (category == "payout" && !(is_of_another && net_minor < 0)) {
        let id = payout.unwrap_or_else(|| row.text(ID));
        return Some(Listed::Payout { line: row.line(), id, net_minor });
    }
    if gross_minor - fee_minor != net_minor {
        let [net, found] = [net_minor, gross_minor - fee_minor].map(|minor| shown(minor, currency));
        row.wrong("net", format!("it is {net}, and gross less fee is {found}"));
    }
    let description = row.text("description");
    let order = row.code(ORDER).unwrap_or_else(|| order_in(&description));
    let name = if source.is_empty() { row.text(ID) } else { source };
    let moved = Moved {
        line: row.line(),
        kind: kind_of(&category, &description, gross_minor),
        order: if order.is_empty() { String::new() } else { kept.order_id(&order) },
        name: format!("{category} {name}"),
        gross_minor,
        fee_minor,
        reference: row.text("payment_intent_id"),
    };
    let payout = payout.map(|id| {
        let date = row.must(DATE, row.day(DATE).map(BusinessDate::days));
        Of { id, currency, date: BusinessDate::from_days(date) }
    });
    Some(payout.map_or(Listed::Unpaid, |of| Listed::Paid(of, moved)))
}

pub(super) fn read(table: &Table, kept: &Kept, currency: Option<Currency>) -> Result<Understood, Faults> {
    let mut payouts = Payouts::new("Stripe");
    let assumed = currency.filter(|_| !table.has("currency"));
    let day_of = edges::day_of(table, CREATED);
    let rows = table.rows(|row| Some((day_of(row), listed(row, kept, assumed)?)))?;
    // The reconciliation report selects whole payouts. The balance history does not.
    let is_history = table.heading().iter().any(|name| name.eq_ignore_ascii_case("Transfer"));
    payouts.add_all(rows.into_iter().flatten(), is_history);
    // Such a payout is booked all the same: no other one names its orders.
    let undone = table.rows(|row| undoes(row).then(|| (row.line(), id_of(&row.text(SOURCE)))))?;
    let failed = undone.into_iter().flatten().filter(|(_, id)| payouts.found.contains_key(id));
    let notes: Vec<String> = failed
        .map(|(line, id)| format!("line {line}: payout {id} failed, and its money went back to Stripe"))
        .collect();
    let mut understood = payouts.finish("payouts of Stripe", table)?;
    understood.notes.extend(notes);
    Ok(understood)
}

//! Adyen's settlement details. Debits and credits are unsigned, in separate columns. A payout is a batch, with its total in the row `MerchantPayout`.
//! A batch that is carried over to the next batch has no such row, and pays nothing.

use std::collections::BTreeMap;

use stockmesh_tables::{Columns, Faults, Row, Table};
use stockmesh_types::{BusinessDate, Currency};

use super::{Moved, Of, PayoutKind, Payouts, payout_number};
use crate::Understood;
use crate::kept::Kept;

pub(super) const COLUMNS: Columns<'static> = Columns {
    needed: &[
        "Merchant Account",
        "Psp Reference",
        "Merchant Reference",
        "Creation Date",
        "Type",
        "Gross Currency",
        "Gross Debit (GC)",
        "Gross Credit (GC)",
        "Net Currency",
        "Net Debit (NC)",
        "Net Credit (NC)",
        "Batch Number",
    ],
    optional: &["Modification Reference"],
    numbers: &["Gross Debit (GC)", "Gross Credit (GC)", "Net Debit (NC)", "Net Credit (NC)"],
    dates: &["Creation Date"],
};

fn kind_of(kind: &str, net_minor: i64) -> PayoutKind {
    match kind.to_lowercase().as_str() {
        "settled" | "capture" | "captured" => PayoutKind::Sale,
        "refunded" | "refund" => PayoutKind::Refund,
        "chargeback" | "secondchargeback" => PayoutKind::Chargeback,
        "chargebackreversed" => PayoutKind::ChargebackReversed,
        "fee" | "invoicededuction" => PayoutKind::Fee,
        "balancetransfer" | "reserveadjustment" | "depositcorrection" => {
            if net_minor < 0 {
                PayoutKind::ReserveHeld
            } else {
                PayoutKind::ReserveReleased
            }
        }
        _ => PayoutKind::Other,
    }
}

/// A row of a batch.
struct Settled {
    batch: String,
    currency: Currency,
    day: i64,
    is_payout: bool,
    is_carried_over: bool,
    net_minor: i64,
    moved: Moved,
}

fn settled(row: &Row<'_>, kept: &Kept) -> Option<Settled> {
    let currency = row.currency("Net Currency");
    if currency.is_none() {
        row.must::<u8>("Net Currency", None);
    }
    let currency = currency?;
    let side = |debit: &str, credit: &str| {
        let of = |column: &str| row.amount(column, currency).unwrap_or(0);
        of(credit) - of(debit)
    };
    let net_minor = side("Net Debit (NC)", "Net Credit (NC)");
    let kind = row.text("Type");
    let is_payout = kind.eq_ignore_ascii_case("MerchantPayout");
    // In another currency the fee can't be told from the exchange.
    let is_same = row.text("Gross Currency").eq_ignore_ascii_case(currency.code());
    let stated = row.has("Gross Debit (GC)") || row.has("Gross Credit (GC)");
    if is_same && !stated && matches!(kind_of(&kind, net_minor), PayoutKind::Sale | PayoutKind::Refund) {
        row.wrong("Gross Credit (GC)", "it is empty, and so is the debit: the fee is not known");
    }
    let gross_minor =
        if is_same && stated && !is_payout { side("Gross Debit (GC)", "Gross Credit (GC)") } else { net_minor };
    let order = row.code("Merchant Reference").unwrap_or_default();
    let reference = row.code("Psp Reference").unwrap_or_else(|| row.text("Modification Reference"));
    let (account, number) =
        (row.text("Merchant Account"), row.must("Batch Number", payout_number(row, "Batch Number")));
    Some(Settled {
        batch: format!("{account} {number}"),
        currency,
        day: row.must("Creation Date", row.day("Creation Date").map(BusinessDate::days)),
        is_payout,
        is_carried_over: kind.eq_ignore_ascii_case("Balancetransfer"),
        net_minor,
        moved: Moved {
            line: row.line(),
            kind: kind_of(&kind, net_minor),
            order: if order.is_empty() { order } else { kept.order_id(&order) },
            name: format!("{kind} {reference}"),
            gross_minor,
            fee_minor: gross_minor - net_minor,
            reference: String::new(),
        },
    })
}

pub(super) fn read(table: &Table, kept: &Kept, _: Option<Currency>) -> Result<Understood, Faults> {
    let rows: Vec<Settled> = table.rows(|row| settled(row, kept))?.into_iter().flatten().collect();
    let mut paid: BTreeMap<String, (u64, i64, i64)> = rows
        .iter()
        .filter(|row| row.is_payout)
        .map(|row| (row.batch.clone(), (row.moved.line, row.day, -row.net_minor)))
        .collect();
    let mut sums: BTreeMap<&str, i64> = BTreeMap::new();
    for row in &rows {
        let sum = sums.entry(&row.batch).or_default();
        *sum = sum.saturating_add(row.net_minor);
    }
    // A batch may begin with a transfer as well: the last one closes it.
    let mut transfers: Vec<&Settled> = rows.iter().filter(|row| row.is_carried_over).collect();
    transfers.sort_by_key(|row| std::cmp::Reverse(row.day));
    for row in transfers.into_iter().filter(|row| sums.get(row.batch.as_str()) == Some(&0)) {
        paid.entry(row.batch.clone()).or_insert((row.moved.line, row.day, 0));
    }
    let mut payouts = Payouts::new("Adyen");
    for row in rows.into_iter().filter(|row| !row.is_payout) {
        match paid.get(&row.batch) {
            Some((_, day, _)) => {
                let date = BusinessDate::from_days(*day);
                payouts.add(Of { id: row.batch, currency: row.currency, date }, row.moved);
            }
            None => payouts.unpaid += 1,
        }
    }
    for (batch, (line, _, total_minor)) in &paid {
        payouts.states(*line, batch, *total_minor);
    }
    payouts.finish("payouts of Adyen", table)
}

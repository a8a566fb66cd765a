//! PayPal's activity report. Fees are negative, and headings are in the account's language. Only completed rows are read. Withdrawals are the
//! payouts.
//!
//! Money that a withdrawal leaves on the account is booked as held back, and released with the next withdrawal.

use stockmesh_tables::{Columns, Fault, Faults, Row, Table};
use stockmesh_types::{BusinessDate, Currency};

use super::{Moved, Of, PayoutKind, Payouts};
use crate::Understood;
use crate::amount::shown;
use crate::kept::Kept;

const DATE: &str = "Date|Datum";
const TYPE: &str = "Type|Typ";
const CURRENCY: &str = "Currency|Währung";
const GROSS: &str = "Gross|Brutto";
const FEE: &str = "Fee|Gebühr";
const NET: &str = "Net|Netto";
const ID: &str = "Transaction ID|Transaktionscode";
const INVOICE: &str = "Invoice Number|Rechnungsnummer";
const BALANCE: &str = "Balance|Guthaben";
const IMPACT: &str = "Balance Impact|Auswirkung auf Guthaben";

pub(super) const COLUMNS: Columns<'static> = Columns {
    needed: &[DATE, TYPE, "Status", CURRENCY, GROSS, FEE, NET, ID],
    optional: &[INVOICE, BALANCE, IMPACT],
    numbers: &[GROSS, FEE, NET, BALANCE],
    dates: &[DATE],
};

/// Words for a row that took effect.
const COMPLETED: [&str; 2] = ["completed", "abgeschlossen"];
/// Words for money that goes to the bank.
const WITHDRAWN: [&str; 5] = ["withdrawal", "transfer to bank", "abbuchung", "auszahlung", "auf bankkonto"];
/// Words for disputes and reserves.
const DISPUTED: [&str; 4] = ["chargeback", "dispute", "rückbuchung", "konflikt"];
const HELD: [&str; 4] = ["reserve", "hold", "einbehalt", "einbehaltung"];

/// A completed row.
struct Done {
    day: i64,
    currency: Currency,
    id: String,
    is_withdrawal: bool,
    balance_minor: Option<i64>,
    moved: Moved,
}

fn says(text: &str, words: &[&str]) -> bool {
    words.iter().any(|word| text.contains(word))
}

fn kind_of(kind: &str, gross_minor: i64, has_order: bool) -> PayoutKind {
    match (gross_minor > 0, has_order) {
        _ if says(kind, &HELD) && gross_minor < 0 => PayoutKind::ReserveHeld,
        _ if says(kind, &HELD) => PayoutKind::ReserveReleased,
        (true, _) if says(kind, &DISPUTED) => PayoutKind::ChargebackReversed,
        (false, _) if says(kind, &DISPUTED) => PayoutKind::Chargeback,
        (true, true) => PayoutKind::Sale,
        (false, true) => PayoutKind::Refund,
        _ if kind.contains("fee") || kind.contains("gebühr") => PayoutKind::Fee,
        _ => PayoutKind::Other,
    }
}

/// Reads a row; `None`: the row did not take effect.
fn done(row: &Row<'_>, kept: &Kept) -> Option<Done> {
    // Orders and authorisations are completed too, and move nothing.
    if row.text(IMPACT).eq_ignore_ascii_case("memo") || !COMPLETED.contains(&row.text("Status").to_lowercase().as_str())
    {
        return None;
    }
    let currency = row.currency(CURRENCY);
    if currency.is_none() {
        row.must::<u8>(CURRENCY, None);
    }
    let currency = currency?;
    let amount = |column| row.must(column, row.amount(column, currency));
    let (gross_minor, fee_minor, net_minor) = (amount(GROSS), -amount(FEE), amount(NET));
    if gross_minor - fee_minor != net_minor {
        let [net, found] = [net_minor, gross_minor - fee_minor].map(|minor| shown(minor, currency));
        row.wrong(NET, format!("it is {net}, and gross with fee is {found}"));
    }
    let kind = row.text(TYPE).to_lowercase();
    let id = row.must(ID, row.code(ID));
    let order = row.code(INVOICE).unwrap_or_default();
    Some(Done {
        day: row.must(DATE, row.day(DATE).map(BusinessDate::days)),
        currency,
        is_withdrawal: gross_minor < 0 && says(&kind, &WITHDRAWN),
        balance_minor: row.amount(BALANCE, currency),
        moved: Moved {
            line: row.line(),
            kind: kind_of(&kind, gross_minor, !order.is_empty()),
            order: if order.is_empty() { order } else { kept.order_id(&order) },
            name: format!("{kind} {id}"),
            gross_minor,
            fee_minor,
            reference: String::new(),
        },
        id,
    })
}

/// Finds the first row whose balance is not the previous balance plus the row's net amount.
fn gap(rows: &[Done]) -> Option<Fault> {
    rows.windows(2).find_map(|pair| {
        let [one, next] = pair else { return None };
        let (before, after) = (one.balance_minor?, next.balance_minor?);
        let found = before + next.moved.net_minor();
        let message = || {
            let [after, found] = [after, found].map(|minor| shown(minor, next.currency));
            format!("the balance is {after}, and the rows before it give {found}: rows are missing, or one that is not completed changed it")
        };
        (after != found).then(|| Fault::line(next.moved.line, message()))
    })
}

pub(super) fn read(table: &Table, kept: &Kept, _: Option<Currency>) -> Result<Understood, Faults> {
    let mut by_currency: Vec<(Currency, Vec<Done>)> = Vec::new();
    let mut left_out = 0;
    for row in table.rows(|row| done(row, kept))? {
        let Some(row) = row else {
            left_out += 1;
            continue;
        };
        match by_currency.iter_mut().find(|(currency, _)| *currency == row.currency) {
            Some((_, rows)) => rows.push(row),
            None => by_currency.push((row.currency, vec![row])),
        }
    }
    let mut payouts = Payouts::new("PayPal");
    for (_, mut rows) in by_currency {
        // The latest may come first.
        let is_turned = rows.first().zip(rows.last()).is_some_and(|(first, last)| first.day > last.day);
        if is_turned || gap(&rows).is_some() {
            rows.reverse();
            if !is_turned && gap(&rows).is_some() {
                rows.reverse();
            }
        }
        payouts.faults.extend(gap(&rows));
        let mut waiting: Vec<Moved> = Vec::new();
        for row in rows {
            if !row.is_withdrawal {
                waiting.push(row.moved);
                continue;
            }
            let Done { day, currency, id, moved: withdrawal, .. } = row;
            let earned: i64 = waiting.iter().map(Moved::net_minor).sum();
            let left_minor = earned + withdrawal.net_minor();
            let kind = if left_minor > 0 { PayoutKind::ReserveHeld } else { PayoutKind::ReserveReleased };
            let rest = Moved { kind, gross_minor: -left_minor, fee_minor: 0, ..withdrawal };
            for moved in std::mem::take(&mut waiting).into_iter().chain([rest]) {
                let date = BusinessDate::from_days(day);
                payouts.add(Of { id: id.clone(), currency, date }, moved);
            }
        }
        payouts.unpaid += waiting.len();
    }
    let understood = payouts.finish("activity of PayPal", table)?;
    Ok(understood.note(left_out, format_args!("left out, without effect")))
}

//! PayPal's activity report. Fees are negative, and headings are in the account's language. Withdrawals are the payouts.
//!
//! A row counts if it moved the balance, whatever its status: a deposit that is pending has, an authorisation that is completed has not. Money that a
//! withdrawal leaves on the account is booked as held back, and released with the next withdrawal.

use stockmesh_tables::{Columns, Fault, Faults, Row, Table};
use stockmesh_types::{BusinessDate, Currency};

use super::{Moved, Of, PayoutKind, Payouts, amounts, edges, id_of};
use crate::Understood;
use crate::amount::shown;
use crate::kept::Kept;

const DATE: &str = "Date|Datum";
const TIME: &str = "Time|Uhrzeit";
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
    optional: &[TIME, "Name", INVOICE, BALANCE, IMPACT],
    numbers: &[GROSS, FEE, NET, BALANCE],
    dates: &[DATE],
};

/// Statuses of a row that took effect. A refund is a row of its own, and changes the status of its payment.
const SETTLED: [&str; 6] = ["completed", "cleared", "refunded", "partially refunded", "abgeschlossen", "zurückgezahlt"];
const PENDING: [&str; 2] = ["pending", "ausstehend"];

// Words in the type of a row.
const WITHDRAWN: [&str; 7] =
    ["withdraw", "transfer to bank", "auto-sweep", "autosweep", "abbuchung", "auszahlung", "auf bankkonto"];
const DEPOSITED: [&str; 4] = ["deposit", "funds added", "gutschrift", "einzahlung"];
const DISPUTED: [&str; 4] = ["chargeback", "dispute", "rückbuchung", "konflikt"];
const HELD: [&str; 5] = ["reserve", "hold", "release", "einbehalt", "freigabe"];
const REFUNDED: [&str; 6] = ["refund", "reversal", "credit payment", "rückzahlung", "erstattung", "storn"];
const CONVERTED: [&str; 2] = ["conversion", "umrechnung"];
const AUTHORISED: [&str; 3] = ["authorization", "authorisation", "autorisierung"];
const PAID: [&str; 5] = ["payment", "purchase", "card transaction", "zahlung", "einkauf"];
const CHARGED: [&str; 2] = ["fee", "gebühr"];

/// Whether a row moved the balance.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Effect {
    /// The column "Balance Impact" says so.
    Stated,
    /// Its status and type suggest so. The balance has the last word.
    Likely,
    /// They suggest that it did not.
    Unlikely,
}

/// A row that may have moved the balance.
struct Activity {
    day: BusinessDate,
    time: String,
    currency: Currency,
    id: String,
    effect: Effect,
    is_withdrawal: bool,
    balance_minor: Option<i64>,
    moved: Moved,
}

fn says(text: &str, words: &[&str]) -> bool {
    words.iter().any(|word| text.contains(word))
}

/// Purchases, and the deposits and conversions that pay for them, carry the supplier's invoice number. So that number alone makes no order.
fn kind_of(kind: &str, gross_minor: i64, has_invoice: bool) -> PayoutKind {
    match gross_minor > 0 {
        _ if says(kind, &CHARGED) => PayoutKind::Fee,
        false if says(kind, &HELD) => PayoutKind::ReserveHeld,
        true if says(kind, &HELD) => PayoutKind::ReserveReleased,
        _ if says(kind, &DEPOSITED) || says(kind, &CONVERTED) || says(kind, &WITHDRAWN) => PayoutKind::Other,
        true if says(kind, &DISPUTED) => PayoutKind::ChargebackReversed,
        false if says(kind, &DISPUTED) => PayoutKind::Chargeback,
        true if has_invoice && !says(kind, &REFUNDED) => PayoutKind::Sale,
        false if has_invoice && says(kind, &REFUNDED) => PayoutKind::Refund,
        _ => PayoutKind::Other,
    }
}

/// Judges a row's effect; `None`: it has none.
fn effect_of(row: &Row<'_>, kind: &str) -> Option<Effect> {
    match row.text(IMPACT).to_lowercase().as_str() {
        "memo" => return None,
        "credit" | "debit" | "haben" | "soll" => return Some(Effect::Stated),
        // Items repeat the amount of their payment.
        _ if kind == "shopping cart item" => return None,
        _ => {}
    }
    let status = row.text("Status").to_lowercase();
    let is_promise = kind == "order" || (says(kind, &AUTHORISED) && !says(kind, &HELD));
    let is_at_once = says(kind, &DEPOSITED) || says(kind, &HELD);
    if !is_promise && (SETTLED.contains(&status.as_str()) || (PENDING.contains(&status.as_str()) && is_at_once)) {
        return Some(Effect::Likely);
    }
    // Rows without effect may have dots for their amounts.
    let has_number = |column| row.text(column).bytes().any(|byte| byte.is_ascii_digit());
    [GROSS, FEE, NET, BALANCE].into_iter().all(has_number).then_some(Effect::Unlikely)
}

/// Reads a row; `None`: the row has no effect.
fn activity(row: &Row<'_>, kept: &Kept) -> Option<Activity> {
    let kind = row.text(TYPE).to_lowercase();
    let effect = effect_of(row, &kind)?;
    let currency = row.currency(CURRENCY);
    if currency.is_none() {
        row.must::<u8>(CURRENCY, None);
    }
    let currency = currency?;
    let [gross_minor, signed_fee_minor, net_minor] = amounts(row, [GROSS, FEE, NET], currency)?;
    let fee_minor = -signed_fee_minor;
    if gross_minor - fee_minor != net_minor && effect != Effect::Unlikely {
        let [net, found] = [net_minor, gross_minor - fee_minor].map(|minor| shown(minor, currency));
        row.wrong(NET, format!("it is {net}, and gross with fee is {found}"));
    }
    let id = if effect == Effect::Unlikely { row.text(ID) } else { row.must(ID, row.code(ID)) };
    let invoice = row.code(INVOICE).unwrap_or_default();
    let is_purchase = gross_minor < 0 && says(&kind, &PAID) && !says(&kind, &REFUNDED);
    let payout_kind = kind_of(&kind, gross_minor, !invoice.is_empty());
    let name = if is_purchase && payout_kind == PayoutKind::Other {
        format!("purchase {} {invoice} {id}", row.text("Name"))
    } else {
        format!("{kind} {id}")
    };
    Some(Activity {
        day: BusinessDate::from_days(row.must(DATE, row.day(DATE).map(BusinessDate::days))),
        time: format!("{:0>8}", row.text(TIME)),
        currency,
        effect,
        is_withdrawal: gross_minor < 0 && says(&kind, &WITHDRAWN) && !says(&kind, &CHARGED),
        balance_minor: row.amount(BALANCE, currency),
        moved: Moved {
            line: row.line(),
            kind: payout_kind,
            order: if invoice.is_empty() { invoice } else { kept.order_id(&invoice) },
            name,
            gross_minor,
            fee_minor,
            reference: String::new(),
        },
        id,
    })
}

/// Follows the balance through the rows, and returns those that moved it.
///
/// # Errors
/// The first row whose balance does not follow from the row before.
fn follow<'a>(rows: impl Iterator<Item = &'a Activity>) -> Result<Vec<&'a Activity>, Fault> {
    let (mut counted, mut balance_minor) = (Vec::new(), None);
    for row in rows {
        let counts = match balance_minor.zip(row.balance_minor) {
            None => row.effect != Effect::Unlikely,
            Some((before, after)) if after == before + row.moved.net_minor() => true,
            Some((before, after)) if after == before && row.effect != Effect::Stated => false,
            Some((before, after)) => {
                let [after, found] = [after, before + row.moved.net_minor()].map(|minor| shown(minor, row.currency));
                let why = format!("the balance is {after}, and the rows before it give {found}: rows are missing");
                return Err(Fault::line(row.moved.line, why));
            }
        };
        balance_minor = row.balance_minor;
        counted.extend(counts.then_some(row));
    }
    Ok(counted)
}

/// The rows of one currency that moved the balance, the earliest first. The file may have the latest first.
fn in_order(rows: &[Activity]) -> Result<Vec<&Activity>, Fault> {
    let Some((first, last)) = rows.first().zip(rows.last()) else { return Ok(Vec::new()) };
    let (mut likely, mut other) = (follow(rows.iter()), follow(rows.iter().rev()));
    if (first.day, &first.time) > (last.day, &last.time) {
        std::mem::swap(&mut likely, &mut other);
    }
    // The balances of a few rows can follow in both directions, so they only decide within a day.
    let mut counted = if likely.is_err() && other.is_ok() && first.day == last.day { other } else { likely }?;
    if counted.iter().all(|row| row.balance_minor.is_none()) {
        counted.sort_by_key(|row| row.day);
    }
    Ok(counted)
}

/// Makes a payout of each withdrawal. Returns the note on the first one if rows before the export may belong to it.
fn add_withdrawals(payouts: &mut Payouts, rows: &[&Activity]) -> Option<String> {
    let first = rows.first()?;
    let opening_minor = first.balance_minor.map(|minor| minor - first.moved.net_minor());
    let (mut waiting, mut note, mut is_first) = (Vec::<Moved>::new(), None, true);
    for row in rows {
        if !row.is_withdrawal {
            waiting.push(row.moved.clone());
            continue;
        }
        let left_minor = waiting.iter().map(Moved::net_minor).sum::<i64>() + row.moved.net_minor();
        if std::mem::take(&mut is_first) && left_minor != 0 && opening_minor != Some(0) {
            let begins = match opening_minor {
                Some(minor) => format!("with a balance of {}", shown(minor, row.currency)),
                None => "with an unknown balance".to_owned(),
            };
            let why = format!("the export begins {begins}. Export from the withdrawal before it");
            note = Some(edges::incomplete(&id_of(&row.id), &why));
        }
        let kind = if left_minor > 0 { PayoutKind::ReserveHeld } else { PayoutKind::ReserveReleased };
        let rest = Moved { kind, gross_minor: -left_minor, fee_minor: 0, ..row.moved.clone() };
        // The fee of an instant transfer leaves the balance, and does not reach the bank.
        let fee = Moved { gross_minor: 0, ..row.moved.clone() };
        for moved in std::mem::take(&mut waiting).into_iter().chain([fee, rest]) {
            payouts.add(Of { id: row.id.clone(), currency: row.currency, date: row.day }, moved);
        }
    }
    payouts.unpaid += waiting.len();
    note
}

pub(super) fn read(table: &Table, kept: &Kept, _: Option<Currency>) -> Result<Understood, Faults> {
    let mut by_currency: Vec<(Currency, Vec<Activity>)> = Vec::new();
    for row in table.rows(|row| activity(row, kept))?.into_iter().flatten() {
        match by_currency.iter_mut().find(|(currency, _)| *currency == row.currency) {
            Some((_, rows)) => rows.push(row),
            None => by_currency.push((row.currency, vec![row])),
        }
    }
    let (mut payouts, mut left_out) = (Payouts::new("PayPal"), table.len());
    for (_, rows) in &by_currency {
        match in_order(rows) {
            Ok(rows) => {
                left_out -= rows.len();
                let note = add_withdrawals(&mut payouts, &rows);
                payouts.notes.extend(note);
            }
            Err(fault) => payouts.faults.push(fault),
        }
    }
    let understood = payouts.finish("activity of PayPal", table)?;
    Ok(understood.note(left_out, format_args!("left out, without effect")))
}

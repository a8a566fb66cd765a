//! hledger: a journal that `hledger check --strict` accepts. A missing or changed entry fails the check.
//!
//! Pitfalls of the format, and how the export avoids them:
//! - hledger balances a transaction at its commodity's *display* precision. So every currency is declared with all of its digits.
//! - Undeclared accounts and commodities fail a strict check, so all are declared.
//! - A balance assertion applies after the postings of its own and all earlier transactions. So one final transaction of zero amounts asserts every
//!   account, on the last posting date and in the same file.
//! - `;` begins a comment, `|` separates payee and note, and a leading `*`, `!` or `(` has a special meaning. Descriptions contain none of
//!   these. Tags end at a comma.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use stockmesh_finance_core::Entry;
use stockmesh_finance_core::accounts::with_entity;
use stockmesh_service::text::blanked;
use stockmesh_types::Currency;

use super::plain::{entity_parts, lines, order_of};
use super::{ExportError, Pieces, ShowNotes, each_entry};
use crate::money::decimal;
use crate::store::Reader;

const HEADER: &str = "\
; Books of Stockmesh, exported for hledger. Check with: hledger -f FILE check --strict
; Dates are posting dates; the tag effective says when it happened, where that is another day.
; Postings of an entry to the same account, at the same tax rate, are summed; the CSV export has every dimension.
";

pub(super) fn write<F: FnMut(Vec<u8>) -> Result<(), ExportError>>(
    reader: &Reader,
    show: ShowNotes<'_>,
    entity: &str,
    pieces: &mut Pieces<F>,
) -> Result<(), ExportError> {
    let accounts = reader.balances(entity)?;
    let parts = entity_parts(&accounts);
    pieces.push(HEADER)?;
    let place = reader.place()?;
    pieces.push(&format!("; Ledger: {} entries, chain hash {}\n\n", place.meta.head.number, place.meta.head.hash))?;
    for currency in accounts.iter().map(|account| account.currency).collect::<BTreeSet<_>>() {
        pieces.push(&format!("commodity {}\n", amount(1_000 * minor_units(currency), currency)))?;
    }
    for name in
        accounts.iter().map(|account| with_entity(&account.name, &parts[&account.entity])).collect::<BTreeSet<_>>()
    {
        pieces.push(&format!("account {name}\n"))?;
    }
    pieces.push("\n")?;
    let Some((_, last)) = reader.posting_dates()? else { return Ok(()) };
    each_entry(reader, show, |entry| match parts.get(&entry.entity) {
        Some(part) => pieces.push(&transaction(entry, part)),
        None => Ok(()),
    })?;
    pieces.push(&format!("{last} * Balances\n"))?;
    for account in &accounts {
        let name = with_entity(&account.name, &parts[&account.entity]);
        let balance = amount(account.debit_minor - account.credit_minor, account.currency);
        pieces.push(&format!("    {name}  {} = {balance}\n", amount(0, account.currency)))?;
    }
    Ok(())
}

fn minor_units(currency: Currency) -> i64 {
    10_i64.pow(currency.exponent())
}

/// Formats `12.34 GBP`. A currency without minor units keeps its decimal mark (`1234. JPY`), to show that it has no decimals.
fn amount(minor: i64, currency: Currency) -> String {
    let point = if currency.exponent() == 0 { "." } else { "" };
    format!("{}{point} {currency}", decimal(minor, currency))
}

fn transaction(entry: &Entry, entity_part: &str) -> String {
    let source = &entry.source;
    let mut text = format!(
        "{} * {}\n    ; number:{}, rule:{}",
        entry.posting_date,
        plain(&entry.description),
        entry.number,
        entry.rule
    );
    // Writing to a String can't fail.
    let _ = write!(text, ", source:{}/{}/{}", source.feed.participant, source.feed.epoch, source.seq);
    if let Some(order_id) = order_of(entry) {
        let _ = write!(text, ", order:{}", plain(order_id));
    }
    if entry.effective_date != entry.posting_date {
        let _ = write!(text, ", effective:{}", entry.effective_date);
    }
    if let Some(day) = entry.late_for {
        let _ = write!(text, ", late-for:{day}");
    }
    text.push('\n');
    for line in lines(entry) {
        let (account, amount) = (with_entity(line.account, entity_part), amount(line.amount_minor, entry.currency));
        let _ = write!(text, "    {account}  {amount}");
        if let Some(rate) = line.tax_rate_ppm {
            let _ = write!(text, "  ; tax-rate-ppm:{rate}");
        }
        text.push('\n');
    }
    text.push('\n');
    text
}

/// Removes characters that have a special meaning in hledger.
fn plain(text: &str) -> String {
    let text = blanked(text).replace([';', '|', ','], " ");
    text.trim_start_matches(['*', '!', '(', ' ']).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_show_all_digits() {
        for (minor, code, shown) in
            [(-5, "GBP", "-0.05 GBP"), (1_234, "JPY", "1234. JPY"), (1_234, "KWD", "1.234 KWD"), (0, "JPY", "0. JPY")]
        {
            assert_eq!(amount(minor, Currency::new(code).unwrap()), shown);
        }
    }

    #[test]
    fn descriptions_say_nothing_else() {
        assert_eq!(plain("*! (code) a; b | c, d\n"), "code) a  b   c  d ");
        assert_eq!(plain("=1+1\t\u{1b}[31m\r\u{202e}x"), "=1+1  [31m  x");
    }
}

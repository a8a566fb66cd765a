//! beancount 3: a file that `bean-check` accepts. A missing or changed entry fails the check.
//!
//! Pitfalls of the format, and how the export avoids them:
//! - Amounts are checked with a tolerance of half a last digit by default, so the export sets `tolerance_multiplier` to 0.
//! - A balance assertion applies at the *start* of its day. So every account is asserted on the day after the last posting date, and a missing entry
//!   is detected.
//! - Account parts match `[A-Z0-9][A-Za-z0-9-]*`: names are converted to match, with the legal entity as the second part. Two entities
//!   whose names would become the same part get a numeric suffix.
//! - beancount has a single list of transactions. Entries of several entities share that list, and each entry balances by itself.
//! - Transactions carry their posting date in the writer's books. Earlier business (an order placed long before it was recorded) gets its
//!   `effective-date` as metadata. So reports by date don't show another year's business.
//! - beancount sorts transactions by date. Entry number, rule and order are exported as metadata, and the source as a link. The narration is for
//!   people; there is no payee.
//! - Postings of one entry to one account are summed, so that large books stay readable. Postings with different tax rates stay separate,
//!   with the rate as metadata. Other dimensions are in the CSV export.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use stockmesh_finance_core::Entry;
use stockmesh_finance_core::accounts::with_entity;
use stockmesh_service::text::blanked;
use stockmesh_types::FeedId;

use super::plain::{entity_parts, lines, order_of};
use super::{ExportError, Pieces, ShowNotes, each_entry};
use crate::money::decimal;
use crate::store::Reader;

const HEADER: &str = "\
;; Books of Stockmesh, exported for beancount 3. Check with: bean-check FILE
;; Dates are posting dates; effective-date says when it happened, where that is another day. Amounts are exact: the
;; tolerance is zero. Every account is asserted on the day after the last entry (assertions hold at the start of a day).
;; Postings of an entry to the same account, at the same tax rate, are summed; the CSV export has every dimension.
option \"title\" \"Stockmesh\"
option \"tolerance_multiplier\" \"0\"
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
    for currency in accounts.iter().map(|account| account.currency).collect::<std::collections::BTreeSet<_>>() {
        pieces.push(&format!("option \"operating_currency\" \"{currency}\"\n"))?;
    }
    let place = reader.place()?;
    pieces.push(&format!(";; Ledger: {} entries, chain hash {}\n\n", place.meta.head.number, place.meta.head.hash))?;
    let Some((first, last)) = reader.posting_dates()? else { return Ok(()) };
    let mut currencies: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for account in &accounts {
        let name = with_entity(&account.name, &parts[&account.entity]);
        currencies.entry(name).or_default().push(account.currency.to_string());
    }
    for (name, currencies) in &currencies {
        pieces.push(&format!("{first} open {name} {}\n", currencies.join(",")))?;
    }
    pieces.push("\n")?;
    each_entry(reader, show, |entry| match parts.get(&entry.entity) {
        Some(part) => pieces.push(&transaction(entry, part)),
        None => Ok(()),
    })?;
    let day_after = last.plus_days(1);
    for account in &accounts {
        let name = with_entity(&account.name, &parts[&account.entity]);
        let balance = decimal(account.debit_minor - account.credit_minor, account.currency);
        pieces.push(&format!("{day_after} balance {name} {balance} {}\n", account.currency))?;
    }
    Ok(())
}

fn transaction(entry: &Entry, entity_part: &str) -> String {
    let mut text = format!(
        "{} * \"{}\" ^{}\n  number: {}\n  rule: \"{}\"\n",
        entry.posting_date,
        escaped(&entry.description),
        link(&entry.source.feed, entry.source.seq),
        entry.number,
        escaped(&entry.rule),
    );
    // Writing to a String can't fail.
    if let Some(order_id) = order_of(entry) {
        let _ = writeln!(text, "  order: \"{}\"", escaped(order_id));
    }
    if entry.effective_date != entry.posting_date {
        let _ = writeln!(text, "  effective-date: {}", entry.effective_date);
    }
    if let Some(day) = entry.late_for {
        let _ = writeln!(text, "  late-for: {day}");
    }
    for line in lines(entry) {
        let (account, amount) = (with_entity(line.account, entity_part), decimal(line.amount_minor, entry.currency));
        let _ = writeln!(text, "  {account}  {amount} {}", entry.currency);
        if let Some(rate) = line.tax_rate_ppm {
            let _ = writeln!(text, "    tax-rate-ppm: {rate}");
        }
    }
    text.push('\n');
    text
}

/// The source as a link. beancount's links allow letters, digits and `-_/.`.
fn link(feed: &FeedId, seq: u64) -> String {
    format!("{}/{}/{seq}", feed.participant, feed.epoch)
}

fn escaped(text: &str) -> String {
    blanked(text).replace('\\', "\\\\").replace('"', "\\\"")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_escaped() {
        assert_eq!(escaped("PO \"7\"\\\n"), "PO \\\"7\\\"\\\\ ");
        assert_eq!(escaped("=1+1\t\u{1b}[31m\r\u{202e}"), "=1+1  [31m  ");
    }
}

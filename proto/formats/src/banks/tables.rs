//! Tables that banks export. Some layouts are built in; for any other, people name the columns once.

use std::collections::BTreeMap;

use stockmesh_tables::{Fault, Faults, Opened, Row};
use stockmesh_types::Currency;

use super::{Entry, Statement};
use crate::amount::shown;
use crate::kept::{BankTable, Kept};
use crate::{Content, Understood};

/// Built-in layouts: a name, and the meaning of each column.
const KNOWN: [(&str, &[(&str, &str)]); 7] = [
    (
        "Sparkasse",
        &[
            ("account", "Auftragskonto"),
            ("date", "Buchungstag"),
            ("amount", "Betrag"),
            ("currency", "Waehrung"),
            ("state", "Info"),
            ("text", "Verwendungszweck"),
            ("text", "Beguenstigter/Zahlungspflichtiger"),
            ("text", "Buchungstext"),
        ],
    ),
    (
        "Commerzbank",
        &[
            ("account", "IBAN Auftraggeberkonto"),
            ("date", "Buchungstag"),
            ("amount", "Betrag"),
            ("currency", "Währung"),
            ("text", "Buchungstext"),
        ],
    ),
    (
        "KBC",
        &[
            ("account", "Rekeningnummer"),
            ("date", "Datum"),
            ("amount", "Bedrag"),
            ("currency", "Munt"),
            ("balance", "Saldo"),
            ("reference", "gestructureerde mededeling"),
            ("text", "Omschrijving"),
            ("text", "Vrije mededeling"),
            ("text", "Naam tegenpartij"),
        ],
    ),
    (
        "bunq",
        &[
            ("account", "Rekening"),
            ("date", "Datum"),
            ("amount", "Bedrag"),
            ("text", "Omschrijving"),
            ("text", "Naam"),
            ("text", "Tegenrekening"),
        ],
    ),
    (
        "bunq",
        &[
            ("account", "Account"),
            ("date", "Date"),
            ("amount", "Amount"),
            ("text", "Description"),
            ("text", "Name"),
            ("text", "Counterparty"),
        ],
    ),
    (
        "Monzo",
        &[
            ("date", "created"),
            ("amount", "amount"),
            ("currency", "currency"),
            ("text", "description"),
            ("text", "notes"),
            ("text", "category"),
        ],
    ),
    (
        "Bank of Ireland",
        &[("date", "Date"), ("debit", "Debit"), ("credit", "Credit"), ("balance", "Balance"), ("text", "Details")],
    ),
];

/// Words for an entry that is not booked yet.
const PENDING: [&str; 5] = ["vorgemerkt", "pending", "en attente", "in behandeling", "pendiente"];

/// Finds the layout that matches a file's columns, among the saved and the built-in layouts.
pub(crate) fn layout_of(opened: &Opened, kept: &Kept) -> Option<(String, BankTable)> {
    let known = KNOWN.iter().filter_map(|(name, pairs)| {
        let layout = BankTable::of(pairs.iter().copied()).ok()?;
        Some(((*name).to_owned(), layout))
    });
    let kept = kept.tables.iter().map(|(name, layout)| (name.clone(), layout.clone()));
    kept.chain(known).find(|(_, layout)| layout.with_columns(|columns| columns.fit(opened)))
}

/// A row of a table.
struct Booked {
    account: String,
    currency: Currency,
    entry: Entry,
    balance_minor: Option<i64>,
}

/// Reads the entries of a table. `currency` is the default when no column names a currency.
pub(crate) fn table(
    opened: Opened,
    name: &str,
    layout: &BankTable,
    currency: Option<Currency>,
) -> Result<Understood, Faults> {
    if layout.currency.is_empty() && currency.is_none() {
        let message = format!("the table of {name} names no currency: say it with --currency");
        return Err(Fault::file(message).into());
    }
    let table = layout.with_columns(|columns| columns.pick_from(opened))?;
    let rows = table.rows(|row| booked(row, layout, currency))?;
    let pending = rows.iter().filter(|row| row.is_none()).count();
    let mut accounts: BTreeMap<(String, Currency), Vec<Booked>> = BTreeMap::new();
    for row in rows.into_iter().flatten() {
        accounts.entry((row.account.clone(), row.currency)).or_default().push(row);
    }
    let (mut statements, mut faults) = (Vec::new(), Vec::new());
    for ((account, currency), rows) in accounts {
        match statement(account, currency, rows) {
            Ok(statement) => statements.extend(statement),
            Err(fault) => faults.push(fault),
        }
    }
    if !faults.is_empty() {
        return Err(Faults(faults));
    }
    if statements.is_empty() {
        return Err(Fault::file("the table has no entry").into());
    }
    let understood = Understood::new(&format!("table of {name}"), Content::Statements(statements));
    let mut understood = understood.note(pending, format_args!("left out, not booked yet"));
    understood.notes.extend(table.notes().iter().cloned());
    Ok(understood)
}

/// Reads a row; `None`: the entry is not booked yet.
fn booked(row: &Row<'_>, layout: &BankTable, given: Option<Currency>) -> Option<Booked> {
    let BankTable { date, amount, debit, credit, balance, currency, account, reference, state, text } = layout;
    let words = |column: &String| {
        let said = if column.is_empty() { String::new() } else { row.text(column) };
        said.split_whitespace().collect::<Vec<_>>().join(" ")
    };
    let said = words(state).to_lowercase();
    if PENDING.iter().any(|word| said.contains(word)) {
        return None;
    }
    let currency = if currency.is_empty() { given } else { row.currency(currency).or(given) };
    let Some(currency) = currency else {
        row.wrong(&layout.currency, "it is empty");
        return None;
    };
    let side = |column: &str| row.amount(column, currency).unwrap_or(0).abs();
    let amount_minor =
        if amount.is_empty() { side(credit) - side(debit) } else { row.must(amount, row.amount(amount, currency)) };
    let day = row.must(date, row.day(date).map(|day| day.days()));
    let texts: Vec<String> = text.iter().map(words).filter(|text| !text.is_empty()).collect();
    let entry = Entry {
        line: row.line(),
        date: stockmesh_types::BusinessDate::from_days(day),
        amount_minor,
        reference: words(reference),
        text: texts.join(" "),
    };
    let balance_minor = if balance.is_empty() { None } else { row.amount(balance, currency) };
    Some(Booked { account: words(account).replace(' ', ""), currency, entry, balance_minor })
}

/// Puts the rows of an account in order, and compares the balances that they state.
fn statement(account: String, currency: Currency, mut rows: Vec<Booked>) -> Result<Option<Statement>, Fault> {
    let Some((first, last)) = rows.first().zip(rows.last()) else { return Ok(None) };
    let is_of_one_day = first.entry.date == last.entry.date;
    if first.entry.date > last.entry.date {
        rows.reverse();
    }
    let mut opening = opening(&rows, currency);
    if opening.is_err() && is_of_one_day {
        rows.reverse();
        opening = self::opening(&rows, currency);
    }
    let opening_minor = opening?;
    let line = rows.iter().map(|row| row.entry.line).min().unwrap_or(1);
    let mut entries: Vec<Entry> = rows.into_iter().map(|row| row.entry).collect();
    let days = || entries.iter().map(|entry| entry.date);
    let Some((from, to)) = days().min().zip(days().max()) else { return Ok(None) };
    entries.retain(|entry| entry.amount_minor != 0);
    Ok(Some(Statement { line, account, currency, from, to, opening_minor, entries }))
}

/// Balance before the first row, where the rows state any.
fn opening(rows: &[Booked], currency: Currency) -> Result<Option<i64>, Fault> {
    let (mut sum, mut opening) = (0_i64, None);
    for Booked { entry, balance_minor, .. } in rows {
        sum = sum.saturating_add(entry.amount_minor);
        let Some(balance) = *balance_minor else { continue };
        let before = *opening.get_or_insert(balance - sum);
        if before + sum != balance {
            let [balance, found] = [balance, before + sum].map(|minor| shown(minor, currency));
            let message = format!("the balance is {balance}, and the rows before it give {found}: rows are missing");
            return Err(Fault::line(entry.line, message));
        }
    }
    Ok(opening)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str, kept: &Kept) -> Result<Statement, String> {
        let read =
            crate::understand(text.into(), kept, Currency::new("EUR").ok()).map_err(|faults| faults.to_string())?;
        match read.content {
            Content::Statements(mut statements) => Ok(statements.remove(0)),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_table_is_known_by_columns_that_people_named_once() {
        let text = "Day;Out;In;Left;Words\n03.01.2026;5,00;;96,50;Fee\n02.01.2026;;1,50;101,50;ST-77\n";
        let unknown = read(text, &Kept::default()).unwrap_err();
        assert!(
            unknown.contains("It begins with \"Day;Out;In;Left;Words\"") && unknown.contains("--column"),
            "{unknown}"
        );
        let pairs = [("date", "Day"), ("debit", "Out"), ("credit", "In"), ("balance", "Left"), ("text", "Words")];
        let tables = [("ours".to_owned(), BankTable::of(pairs).unwrap())].into();
        let kept = Kept { tables, ..Kept::default() };
        let statement = read(text, &kept).unwrap();
        assert_eq!((statement.opening_minor, statement.closing_minor()), (Some(10_000), Some(9_650)));
        let entries: Vec<_> = statement.entries.iter().map(|entry| (entry.line, entry.amount_minor)).collect();
        assert_eq!(entries, [(3, 150), (2, -500)]);
        let gap = read(&text.replace("96,50", "90,50"), &kept).unwrap_err();
        assert!(gap.starts_with("line 2: the balance is 90.50 EUR, and the rows before it give 96.50 EUR"), "{gap}");
    }

    #[test]
    fn the_table_of_bunq_is_known_in_english() {
        let text = "Date,Amount,Account,Counterparty,Name,Description\n2026-01-05,\"-4,20\",NL01 BUNQ 1,,Acme,Mugs\n";
        let statement = read(text, &Kept::default()).unwrap();
        assert_eq!((statement.account.as_str(), statement.sum_minor()), ("NL01BUNQ1", -420));
        assert_eq!(statement.entries[0].text, "Mugs Acme");
    }
}

//! Reads the table that a bank exports, in a known layout, as statements.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_tables::{Fault, Faults, Opened, Row, Table, typed};
use stockmesh_types::{BusinessDate, Currency};

use super::layouts::Layout;
use super::remarks::{RawRow, State, is_balance_label, is_state_heading, is_sum_label};
use super::signs::{self, AmountColumns, Amounts, Convention, Signs};
use super::{Entry, Statement};
use crate::amount::shown;
use crate::kept::BankTable;
use crate::options::with_date_advice;
use crate::{Content, Options, Understood};

/// Rows that are passed over and quoted in a note. Further ones are only counted.
const QUOTED_ROWS: usize = 5;
/// Characters of such a quote.
const QUOTED_CHARS: usize = 80;

/// A row of a table.
struct Booked {
    account: String,
    currency: Currency,
    /// Its amount is set once the table's convention of signs is known.
    entry: Entry,
    amounts: Amounts,
    balance_minor: Option<i64>,
}

/// Reads the entries of a table.
pub(crate) fn table(opened: Opened, layout: &Layout, options: &Options) -> Result<Understood, Faults> {
    let Layout { name, columns, dates } = layout;
    let table = columns.with_columns(|columns| columns.pick_from(opened))?;
    if columns.currency.is_empty() && options.currency.is_none() {
        let message = format!("the table of {name} names no currency: say it with --currency");
        return Err(Fault::file(message).into());
    }
    let (passed_over, mut notes) = passed_over(&table, columns);
    let mut table = options.dated(table.without(&passed_over))?;
    if let Some(order) = dates.filter(|_| table.layout().dates.is_none()) {
        let date = place(&table, &columns.date);
        let is_open = |date: &str| typed::is_day(date) && typed::day(date).is_err();
        if table.cells().any(|(_, cells)| is_open(cell(&cells, date))) {
            notes.push(format!("dates are read day first, as {name} writes them: --dates month-first says otherwise"));
        }
        table = table.usually(order);
    }
    let rows = table.rows(|row| booked(row, columns, options.currency)).map_err(with_date_advice)?;
    let mut rows: Vec<Booked> = rows.into_iter().flatten().collect();
    notes.extend(drop_dated_total(&mut rows));
    let empty =
        rows.iter().filter(|row| row.amounts == Amounts::default() && !is_balance_label(&row.entry.text)).count();
    if empty > 0 {
        notes.push(format!("left out, without an amount or of 0.00: {empty}"));
    }
    let statements = signed(&table, columns, &rows, &mut notes)?;
    if statements.is_empty() {
        let why = ["the table has no entry".to_owned()].into_iter().chain(notes).collect::<Vec<_>>().join("; ");
        return Err(Fault::file(why).into());
    }
    notes.extend(table.notes().iter().cloned());
    Ok(Understood { notes, ..Understood::new(&format!("table of {name}"), Content::Statements(statements)) })
}

/// Position of a layout's column in the file; `None`: the layout names no such column.
fn place(table: &Table, column: &str) -> Option<usize> {
    let (_, name) = table.layout().columns.into_iter().find(|(known, _)| known == column)?;
    table.heading().iter().position(|other| *other == name)
}

fn cell<'a>(cells: &[&'a str], place: Option<usize>) -> &'a str {
    place.and_then(|at| cells.get(at)).copied().unwrap_or_default()
}

fn is_nonzero(cell: &str) -> bool {
    cell.contains(|letter| matches!(letter, '1'..='9'))
}

/// Finds the lines that are no entries, and writes the notes on them.
fn passed_over(table: &Table, layout: &BankTable) -> (BTreeSet<u64>, Vec<String>) {
    let date = place(table, &layout.date);
    let amounts = [&layout.amount, &layout.debit, &layout.credit].map(|column| place(table, column));
    // A declined payment moved no money, whether or not anybody named the column that says so.
    let headed = table.heading().into_iter().enumerate().filter(|(_, name)| is_state_heading(name));
    let mut states: BTreeSet<usize> = headed.map(|(at, _)| at).collect();
    states.extend(place(table, &layout.state));
    let dated = table.cells().filter(|(_, cells)| typed::is_day(cell(cells, date)));
    let (first, last) = dated.fold((u64::MAX, 0), |(first, _), (line, _)| (first.min(line), line));
    let (mut lines, mut notes) = (BTreeSet::new(), Vec::new());
    let (mut pending, mut void, mut unquoted) = (0, 0, 0);
    for (line, cells) in table.cells() {
        let has_amount = amounts.iter().any(|at| is_nonzero(cell(&cells, *at)));
        let row =
            RawRow { cells: &cells, date: cell(&cells, date), has_amount, is_outermost: line <= first || line >= last };
        let is = |state| states.iter().any(|at| State::of(cell(&cells, Some(*at))) == state);
        // Some banks write the state in place of the date.
        if is(State::Pending) || State::of(row.date) == State::Pending {
            pending += 1;
        } else if is(State::Void) {
            void += 1;
        } else if !row.is_sum() && !row.is_remark() {
            continue;
        } else if notes.len() < QUOTED_ROWS {
            let filled: Vec<&str> = cells.iter().copied().filter(|cell| !cell.is_empty()).collect();
            let quote: String = filled.join(" ").chars().take(QUOTED_CHARS).collect();
            notes.push(format!("line {line} is no entry, and is passed over: {quote:?}"));
        } else {
            unquoted += 1;
        }
        lines.insert(line);
    }
    let counts = [
        ("further lines without an entry", unquoted),
        ("not booked yet", pending),
        ("declined, cancelled or reverted", void),
    ];
    notes.extend(counts.iter().filter(|(_, count)| *count > 0).map(|(why, count)| format!("left out, {why}: {count}")));
    (lines, notes)
}

/// Reads a row; `None`: it has a fault.
fn booked(row: &Row<'_>, layout: &BankTable, given: Option<Currency>) -> Option<Booked> {
    let BankTable { date, balance, currency, account, reference, state, text, .. } = layout;
    let words = |column: &String| {
        let said = if column.is_empty() { String::new() } else { row.text(column) };
        said.split_whitespace().collect::<Vec<_>>().join(" ")
    };
    let currency = if currency.is_empty() { given } else { row.currency(currency).or(given) };
    let Some(currency) = currency else {
        row.wrong(&layout.currency, "it is empty");
        return None;
    };
    let balance_minor = if balance.is_empty() { None } else { signs::balance(row, balance, currency) };
    // A row with a balance is booked: the balances check it.
    let said = words(state);
    if State::of(&said) == State::Unknown && balance_minor.is_none() {
        let way_out = "write \"booked\" or \"declined\", or name the column of balances with --column balance=…";
        row.wrong(state, format!("{said:?} does not say whether money moved: {way_out}"));
    }
    let texts: Vec<String> = text.iter().map(words).filter(|text| !text.is_empty()).collect();
    let amounts = AmountColumns::of(layout).read(row, currency, texts.iter().any(|text| is_balance_label(text)));
    let day = row.must(date, row.day(date).map(|day| day.days()));
    let entry = Entry {
        line: row.line(),
        date: BusinessDate::from_days(day),
        amount_minor: 0,
        reference: words(reference),
        text: texts.join(" "),
    };
    Some(Booked { account: words(account).replace(' ', ""), currency, entry, amounts, balance_minor })
}

/// Drops a last row that has a date, is labelled as a total, and adds up the others. Returns a note on any last row with such a label.
fn drop_dated_total(rows: &mut Vec<Booked>) -> Option<String> {
    let (last, others) = rows.split_last()?;
    let parts = |row: &Booked| [row.amounts.signed, row.amounts.debit, row.amounts.credit].map(i128::from);
    if !is_sum_label(&last.entry.text) || parts(last) == [0; 3] {
        return None;
    }
    let sums = [0, 1, 2].map(|at| others.iter().map(|row| parts(row)[at]).sum::<i128>());
    let Entry { line, text, .. } = &last.entry;
    if others.len() < 2 || sums != parts(last) {
        return Some(format!("line {line} says {text:?}, and is read as an entry: delete it if it is none"));
    }
    let note = format!("line {line} adds up the others, and is passed over");
    rows.pop();
    Some(note)
}

/// Settles the signs of the rows, by the balances where these decide, and returns the statements.
fn signed(
    table: &Table,
    layout: &BankTable,
    rows: &[Booked],
    notes: &mut Vec<String>,
) -> Result<Vec<Statement>, Faults> {
    let columns = AmountColumns::of(layout);
    let signs = Signs::of(rows.iter().map(|row| (row.entry.line, row.amounts)));
    if let Some(fault) = signs.unmarked() {
        return Err(fault.into());
    }
    let has_fees = matches!(columns, AmountColumns::Signed { fee, .. } if !fee.is_empty());
    let read = |convention: Convention| statements(rows, convention, has_fees);
    let mut balanced = signs.possible();
    if balanced.len() > 1 {
        balanced.retain(|convention| read(*convention).is_ok());
    }
    let convention = match (balanced.as_slice(), signs.likely()) {
        ([only], _) => *only,
        // The balances are wrong whatever the signs mean, and the error says where.
        ([], likely) => likely.unwrap_or(Convention { debit: 1, credit: 1 }),
        (several, likely) => {
            let likely = likely?;
            let agreeing =
                |other: &&Convention| u8::from(other.debit == likely.debit) + u8::from(other.credit == likely.credit);
            several.iter().max_by_key(agreeing).copied().unwrap_or(likely)
        }
    };
    notes.extend(signs.notes(convention));
    let mut read = read(convention);
    let is_checked = read.is_ok() && rows.iter().all(|row| row.balance_minor.is_some()) && rows.len() > 1;
    if is_checked || !matches!(columns, AmountColumns::Signed { .. }) {
        return read;
    }
    if let Some(fault) = unnamed_sign_column(table, rows) {
        return Err(fault.into());
    }
    if signs.are_absent() {
        notes.push("no amount is negative: every entry is read as money in".to_owned());
    }
    if let Some(advice) = unnamed_fee_column(table) {
        match &mut read {
            Ok(_) => notes.push(advice),
            Err(faults) => faults.0.push(Fault::file(advice)),
        }
    }
    read
}

/// Finds a column that marks debits whose amounts are not negative. `rows` are the table's rows, in order.
fn unnamed_sign_column(table: &Table, rows: &[Booked]) -> Option<Fault> {
    // The amounts have marks of their own.
    if rows.iter().all(|row| row.amounts.signed == 0) {
        return None;
    }
    let cells: Vec<Vec<&str>> = table.cells().map(|(_, cells)| cells).collect();
    let (at, name) = table.heading().into_iter().enumerate().find(|(at, name)| {
        let column = cells.iter().zip(rows).map(|(cells, row)| (cell(cells, Some(*at)), row.amounts.signed));
        signs::is_sign_column(name, column)
    })?;
    let why = "says which amounts are debits, and these are not negative";
    Some(Fault::file(if name.is_empty() {
        format!("column {} {why}: give it a heading, and name it with --column sign=…", at + 1)
    } else {
        format!("column {name} {why}: name it with --column \"sign={name}\"")
    }))
}

/// Advice on a column of fees that the layout does not name.
fn unnamed_fee_column(table: &Table) -> Option<String> {
    let is_fee = |name: &String| ["fee", "fees", "gebühr", "frais"].contains(&name.to_lowercase().as_str());
    let name = table.layout().others.into_iter().find(is_fee)?;
    let at = table.heading().iter().position(|other| *other == name);
    let advice =
        format!("column {name} is not read: if the amounts don't include it, name it with --column fee={name}");
    table.cells().any(|(_, cells)| is_nonzero(cell(&cells, at))).then_some(advice)
}

/// A row with its signs settled, in minor units.
struct Movement<'a> {
    row: &'a Booked,
    amount_minor: i64,
    /// Negative for a fee that the bank took.
    fee_minor: i64,
}

/// The statement of each account and currency. `has_fees`: debits are fees, and become entries of their own.
fn statements(rows: &[Booked], convention: Convention, has_fees: bool) -> Result<Vec<Statement>, Faults> {
    let mut accounts: BTreeMap<(&str, Currency), Vec<Movement<'_>>> = BTreeMap::new();
    for row in rows {
        let Amounts { signed, debit, credit } = row.amounts;
        let amount = signed.saturating_add(credit.saturating_mul(convention.credit));
        let debit = debit.saturating_mul(-convention.debit);
        let (amount_minor, fee_minor) =
            if has_fees && amount != 0 { (amount, debit) } else { (amount.saturating_add(debit), 0) };
        accounts.entry((row.account.as_str(), row.currency)).or_default().push(Movement {
            row,
            amount_minor,
            fee_minor,
        });
    }
    let (mut statements, mut faults) = (Vec::new(), Vec::new());
    for ((account, currency), rows) in accounts {
        match statement(account, currency, rows) {
            Ok(statement) => statements.extend(statement),
            Err(fault) => faults.push(fault),
        }
    }
    if faults.is_empty() { Ok(statements) } else { Err(Faults(faults)) }
}

/// Puts the rows of an account in order, and compares the balances that they state.
fn statement(account: &str, currency: Currency, mut rows: Vec<Movement<'_>>) -> Result<Option<Statement>, Fault> {
    let days = || rows.iter().map(|movement| movement.row.entry.date);
    let Some((from, to)) = days().min().zip(days().max()) else { return Ok(None) };
    let (first, last) = (days().next(), days().next_back());
    if first > last {
        rows.reverse();
    }
    let mut opening = opening(&rows, currency);
    if opening.is_err() && first == last {
        rows.reverse();
        opening = self::opening(&rows, currency);
    }
    let opening_minor = opening?;
    let line = rows.iter().map(|movement| movement.row.entry.line).min().unwrap_or(1);
    let mut entries = Vec::with_capacity(rows.len());
    for Movement { row: Booked { entry, .. }, amount_minor, fee_minor } in rows {
        if amount_minor != 0 {
            entries.push(Entry { amount_minor, ..entry.clone() });
        }
        if fee_minor != 0 {
            let text = format!("Fee: {}", entry.text);
            entries.push(Entry { amount_minor: fee_minor, reference: String::new(), text, ..*entry });
        }
    }
    Ok(Some(Statement { line, account: account.to_owned(), currency, from, to, opening_minor, entries }))
}

/// Balance before the first row, where the rows state any.
fn opening(rows: &[Movement<'_>], currency: Currency) -> Result<Option<i64>, Fault> {
    let (mut sum, mut opening) = (0_i64, None::<i64>);
    for Movement { row, amount_minor, fee_minor } in rows {
        sum = sum.saturating_add(*amount_minor).saturating_add(*fee_minor);
        let Some(balance) = row.balance_minor else { continue };
        let found = opening.get_or_insert(balance.saturating_sub(sum)).saturating_add(sum);
        if found != balance {
            let [balance, found] = [balance, found].map(|minor| shown(minor, currency));
            let message = format!("the balance is {balance}, and the rows before it give {found}: rows are missing");
            return Err(Fault::line(row.entry.line, message));
        }
    }
    Ok(opening)
}

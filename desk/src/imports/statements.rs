//! Bank statements on the page of a file: their balances and lines, and the columns that a person once chose for a bank's table.

use kit::keys::hex;
use kit::store::{Connection, columns, params};
use kit::web::request::Visitor;
use kit::web::{Cell, Table, card, facts};
use maud::{Html, html};
use serde::{Deserialize, Serialize};
use stockmesh_formats::banks::Statement;
use stockmesh_tables::Choices;
use stockmesh_types::Reject;

use super::columns::{self as file_columns, Mapping};
use super::drafts::Draft;
use super::kinds::{BANK, DATES, KINDS, Kind, Reader};
use super::texts as say;

/// Lines of a file that are shown.
const MAX_LINES: usize = 100;

pub const MIGRATION: &str = "
CREATE TABLE bank_layout (
    headings TEXT NOT NULL PRIMARY KEY, -- SHA-256 of the row of headings, in hex
    mapping TEXT NOT NULL,              -- JSON: fields with their headings
    dates TEXT NOT NULL,
    bank TEXT NOT NULL                  -- of the latest file; empty: the usual one
) STRICT;
";

/// A statement as the file has it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Preview {
    currency: String,
    /// Opening and closing balance; `None`: the file has no balances.
    balances: Option<(i64, i64)>,
    /// Money in and out.
    sums: [i64; 2],
    count: usize,
    /// Day, text and amount of the first lines.
    lines: Vec<(String, String, i64)>,
}

pub fn previews(statements: &[Statement]) -> Vec<Preview> {
    let preview = |statement: &Statement| {
        let sum = |sign: i64| {
            statement
                .entries
                .iter()
                .map(|entry| entry.amount_minor)
                .filter(|minor| minor.signum() == sign)
                .fold(0, i64::saturating_add)
        };
        let shown = statement.entries.iter().take(MAX_LINES / statements.len());
        let text = |text: &String, reference: &String| {
            if text.is_empty() { reference } else { text }.chars().take(80).collect()
        };
        Preview {
            currency: statement.currency.to_string(),
            balances: statement.opening_minor.zip(statement.closing_minor()),
            sums: [sum(1), sum(-1)],
            count: statement.entries.len(),
            lines: shown
                .map(|entry| (entry.date.to_string(), text(&entry.text, &entry.reference), entry.amount_minor))
                .collect(),
        }
    };
    statements.iter().take(MAX_LINES).map(preview).collect()
}

pub fn preview_card(visitor: &Visitor, preview: &Preview) -> Html {
    let money = |minor| visitor.locale.money(minor, &preview.currency);
    let (opening, closing) =
        preview.balances.map(|(opening, closing)| (money(opening), money(closing))).unwrap_or_default();
    let table = Table::<(String, String, i64)>::new()
        .column(say::DATE, |(date, ..)| Cell::text(desk_books::bookkeeping::full_day(&visitor.locale, date)))
        .column(say::CONTENT, |(_, text, _)| Cell::text(text))
        .column(say::AMOUNT, |(.., minor)| Cell::money(*minor, &preview.currency));
    let content = html! {
        (facts(&[(say::OPENING, &opening), (say::MONEY_IN, &money(preview.sums[0])), (say::MONEY_OUT, &money(preview.sums[1])), (say::CLOSING, &closing)]))
        (table.render(&visitor.locale, &preview.lines))
        @if preview.count > preview.lines.len() { footer { small { (say::FIRST_ROWS) } } }
    };
    card(&say::count(&visitor.locale, preview.count as u64, "line"), content)
}

fn kind() -> Option<&'static Kind> {
    KINDS.iter().find(|kind| kind.reader == Reader::Statements)
}

fn headings(file: &[u8]) -> Option<String> {
    let table = file_columns::table(file, &kind()?.fields(), &Choices::default())?;
    let hash = ring::digest::digest(&ring::digest::SHA256, table.heading().join("\t").as_bytes());
    Some(hex(hash.as_ref()))
}

/// Gives a new upload the columns of an earlier statement with the same headings.
pub async fn recall(visitor: &Visitor, draft: &mut Draft) -> Result<(), Reject> {
    let is_open = draft.run == 0 && draft.plan.kind.is_none_or(|kind| kind.reader == Reader::Statements);
    // Most businesses have no layout, and reading a large file's headings takes a while.
    if !is_open
        || !visitor
            .desk
            .readers
            .read(|connection| Ok(connection.exists("SELECT 1 FROM bank_layout LIMIT 1", params![])?))
            .await?
    {
        return Ok(());
    }
    let Some(headings) = headings(&draft.file) else { return Ok(()) };
    let read = move |connection: &Connection| {
        let sql = "SELECT mapping, dates, bank FROM bank_layout WHERE headings = ?1";
        Ok(connection
            .all_with(sql, params![headings], |row| Ok((row.get("mapping")?, row.get("dates")?, row.get("bank")?)))?)
    };
    let mut known: Vec<(String, String, String)> = visitor.desk.readers.read(read).await?;
    if let Some((mapping, dates, bank)) = known.pop() {
        (draft.plan.kind, draft.plan.mapping) = (kind(), serde_json::from_str::<Mapping>(&mapping).ok());
        draft.plan.values.insert(DATES.name.to_owned(), dates);
        if !bank.is_empty() {
            draft.plan.values.entry(BANK.name.to_owned()).or_insert(bank);
        }
    }
    Ok(())
}

/// The order of day and month, if a date of the table shows it. The next file may have none that does.
fn date_order(file: &[u8], mapping: &Mapping) -> Option<&'static str> {
    let table = file_columns::table(file, &kind()?.fields(), &Choices::default())?;
    let (_, heading) = mapping.iter().find(|(field, _)| field == "date")?;
    let at = table.heading().iter().position(|cell| cell == heading)?;
    table.cells().find_map(|(_, cells)| {
        let mut numbers = cells.get(at)?.split(['/', '.', '-']).map(|number| number.parse::<u8>().ok());
        match (numbers.next()??, numbers.next()??) {
            (13.., _) => Some("day-first"),
            (_, 13..) => Some("month-first"),
            _ => None,
        }
    })
}

/// Keeps the columns of a booked table.
pub async fn remember(visitor: &Visitor, draft: &Draft, mapping: &Mapping) -> Result<(), Reject> {
    let Some(headings) = headings(&draft.file) else { return Ok(()) };
    let dates = date_order(&draft.file, mapping).unwrap_or(draft.plan.get(&DATES)).to_owned();
    let (mapping, bank) = (serde_json::to_string(mapping).unwrap_or_default(), draft.plan.get(&BANK).to_owned());
    let write = move |connection: &Connection| {
        Ok(connection.upsert("bank_layout", &["headings"], columns! { headings, mapping, dates, bank })?)
    };
    visitor.desk.writer.run(write).await
}

//! Imports bank statements, keeping only the entries that the books lack. Files may overlap. A bank may also add entries to a day whose statement
//! it has already issued: they keep that day.

use std::collections::BTreeMap;

use stockmesh_formats::banks::{Entry, Statement};
use stockmesh_formats::kept::{Kept, Paid};
use stockmesh_proto::feed::v1::{BankLine, BankStatementReceived};
use stockmesh_proto::finance::v1 as wire;
use stockmesh_proto::finance::v1::settlement_service_client::SettlementServiceClient;
use stockmesh_service::program::Failure;
use stockmesh_service::status::known_reason;
use stockmesh_tables::typed;
use stockmesh_types::{BusinessDate, Currency, Reason};

use super::{
    Books, Choices, Document, Fate, Found, ask, decimal_of, duplicate_statements, gather, paid, parts, request_id,
};

/// Longest text of a line, characters.
const MAX_TEXT: usize = 200;
/// Maximum days between a late entry's own date and the one that releases up to 0.3.0 gave it.
const LATE_DAYS: i64 = 7;
/// Statements requested per page. A response has room for this many statements of the maximum length.
const PAGE: i32 = 16;

/// Statements of an account that are in the books.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Known {
    /// First and last day.
    days: Option<(BusinessDate, BusinessDate)>,
    closing_minor: i64,
    lines: Vec<(BusinessDate, i64)>,
}

/// The part of a file that is new to the books.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Rest {
    from: BusinessDate,
    to: BusinessDate,
    opening_minor: i64,
    entries: Vec<Entry>,
    /// Entries that the books have.
    there: usize,
    /// New entries of days that the books have.
    late: usize,
}

fn after(day: BusinessDate) -> BusinessDate {
    BusinessDate::from_days(day.days() + 1)
}

/// Returns for each entry whether the books have it, either on its own day or, if it came late, within the following days.
fn matched(entries: &[Entry], known: &Known) -> Vec<bool> {
    let mut left: BTreeMap<(BusinessDate, i64), usize> = BTreeMap::new();
    for line in &known.lines {
        *left.entry(*line).or_default() += 1;
    }
    let mut take = |date: BusinessDate, amount_minor| match left.get_mut(&(date, amount_minor)) {
        Some(count) if *count > 0 => {
            *count -= 1;
            true
        }
        _ => false,
    };
    let mut found: Vec<bool> = entries.iter().map(|entry| take(entry.date, entry.amount_minor)).collect();
    for (entry, found) in entries.iter().zip(&mut found).filter(|(_, found)| !**found) {
        let days = entry.date.days() + 1..=entry.date.days() + LATE_DAYS;
        *found = days.map(BusinessDate::from_days).any(|day| take(day, entry.amount_minor));
    }
    found
}

/// Finds a new entry of day `last` that the books have with the opposite sign, on a line that matches no other entry. Its sign was read otherwise
/// when the file was booked, and it must not be booked again as a late entry.
fn with_other_sign<'a>(entries: &'a [Entry], found: &[bool], last: BusinessDate, known: &Known) -> Option<&'a Entry> {
    let mut unmatched: BTreeMap<i64, i64> = BTreeMap::new();
    for (_, amount_minor) in known.lines.iter().filter(|(date, _)| *date == last) {
        *unmatched.entry(*amount_minor).or_default() += 1;
    }
    let of_last_day = || entries.iter().zip(found).filter(move |(entry, _)| entry.date == last);
    for (entry, _) in of_last_day().filter(|(_, found)| **found) {
        *unmatched.entry(entry.amount_minor).or_default() -= 1;
    }
    let mut new = of_last_day().filter(|(_, found)| !**found).map(|(entry, _)| entry);
    new.find(|entry| unmatched.get(&entry.amount_minor.saturating_neg()).is_some_and(|count| *count > 0))
}

/// Uses the balances to find where in a statement the books end. Earlier entries are already booked. `None`: no balance of the statement matches the
/// books.
fn place(statement: &Statement, opening_minor: i64, last: BusinessDate, known: &Known) -> Option<usize> {
    let mut balance_minor = opening_minor;
    let mut places = Vec::new();
    for (n, entry) in statement.entries.iter().enumerate() {
        if balance_minor == known.closing_minor && entry.date >= last {
            places.push(n);
        }
        if entry.date > last {
            break;
        }
        balance_minor += entry.amount_minor;
    }
    let count = statement.entries.len();
    if balance_minor == known.closing_minor && statement.entries.iter().all(|entry| entry.date <= last) {
        places.push(count);
    }
    // Entries that add up to nothing leave several: the books say how far they have them.
    let are_there = |place: &usize| matched(&statement.entries[..*place], known).into_iter().all(|found| found);
    // Earlier releases moved the books' last day on for each page of a day, so the next file may begin before that day.
    let is_recent = statement.entries.iter().all(|entry| entry.date.days() + LATE_DAYS > last.days());
    let follows = is_recent && opening_minor == known.closing_minor && statement.sum_minor() != 0;
    places.iter().rev().find(|place| are_there(place)).or(places.first()).copied().or(follows.then_some(0))
}

/// A line of the books that a file should have and lacks: one of the days after the file's first, or from `since` on.
fn lacking(statement: &Statement, since: BusinessDate, known: &Known) -> Option<(BusinessDate, i64)> {
    let mut left: BTreeMap<(BusinessDate, i64), i64> = BTreeMap::new();
    for line in &known.lines {
        *left.entry(*line).or_default() += 1;
    }
    for entry in &statement.entries {
        let mut days =
            (0..=LATE_DAYS).map(|days| (BusinessDate::from_days(entry.date.days() + days), entry.amount_minor));
        if let Some(line) = days.find(|line| left.get(line).is_some_and(|count| *count > 0)) {
            *left.entry(line).or_default() -= 1;
        }
    }
    let days = since.min(after(statement.from))..=statement.to;
    left.into_iter().find(|((day, _), count)| *count > 0 && days.contains(day)).map(|(line, _)| line)
}

/// Returns the part of a statement that is new to the books.
///
/// # Errors
/// A message for the user: entries are missing between the books and the statement.
fn rest(statement: &Statement, known: &Known, given: Option<i64>) -> Result<Rest, String> {
    let Statement { currency, from, to, opening_minor, entries, .. } = statement;
    let amount = |minor| decimal_of(minor, currency.code());
    let Some((first, last)) = known.days else {
        let opening_minor = opening_minor.or(given).ok_or_else(|| {
            format!("the books have no statement of this account: say its balance before {from} with --opening")
        })?;
        let entries = entries.clone();
        return Ok(Rest { from: *from, to: *to, opening_minor, entries, there: 0, late: 0 });
    };
    let found = matched(entries, known);
    let unknown: Vec<Entry> =
        entries.iter().zip(&found).filter(|(_, found)| !**found).map(|(entry, _)| entry.clone()).collect();
    let unknown_minor = unknown.iter().fold(0, |sum: i64, entry| sum.saturating_add(entry.amount_minor));
    let earliest = unknown.iter().min_by_key(|entry| entry.date).filter(|entry| entry.date < last);
    let new: Vec<Entry> = match opening_minor {
        // A file of days that the books have.
        _ if *to <= last && found.iter().all(|found| *found) => Vec::new(),
        // Rows that were pending stand among the booked ones, and the balance proves them.
        Some(_)
            if earliest.is_some_and(|entry| entry.date >= first)
                && statement.closing_minor() == Some(known.closing_minor.saturating_add(unknown_minor)) =>
        {
            unknown
        }
        Some(opening_minor) => {
            let ends = amount(known.closing_minor);
            let place = place(statement, *opening_minor, last, known).ok_or_else(|| {
                let [opening, closing] = [Some(*opening_minor), statement.closing_minor()].map(|minor| amount(minor.unwrap_or(0)));
                format!(
                    "the books end at {ends} on {last}, and the file goes from {opening} to {closing} without that balance: a statement is missing \
                     between them"
                )
            })?;
            entries[place..].to_vec()
        }
        None => {
            if let Some(entry) = earliest {
                let new = format!(
                    "line {}: {} of {} is not in the books",
                    entry.line,
                    amount(entry.amount_minor),
                    entry.date
                );
                if entry.date < first {
                    return Err(format!("{new}, whose statements begin on {first}: export only from that day"));
                }
                if let Some((day, minor)) = lacking(statement, entry.date, known) {
                    return Err(format!(
                        "{new}, and their {} of {day} is not in the file. Check that it is this account's. If the bank has changed a row, \
                         withdraw the statement that has it",
                        amount(minor)
                    ));
                }
            }
            if let Some(entry) = with_other_sign(entries, &found, last, known) {
                return Err(format!(
                    "line {}: the books have {} of {last} with the opposite sign. If this line reverses that entry, export the whole day",
                    entry.line,
                    amount(entry.amount_minor)
                ));
            }
            unknown
        }
    };
    let (there, late) = (entries.len() - new.len(), new.iter().filter(|entry| entry.date <= last).count());
    let entries: Vec<Entry> = new.into_iter().map(|entry| Entry { date: entry.date.max(first), ..entry }).collect();
    let from = entries.iter().map(|entry| entry.date).fold(after(last), BusinessDate::min);
    Ok(Rest { from, to: from.max(last).max(*to), opening_minor: known.closing_minor, entries, there, late })
}

/// All statements in the books.
async fn booked(books: &Books) -> Result<Vec<BankStatementReceived>, Failure> {
    let all = gather(|_, page_token| {
        let asked = wire::ListBankStatementsRequest { page_size: PAGE, page_token, only_open: false };
        async move {
            let page = ask!(books, SettlementServiceClient, list_bank_statements, asked)?;
            Ok((page.statements, page.next_page_token))
        }
    })
    .await?;
    Ok(all.into_iter().filter_map(|statement| statement.statement).collect())
}

/// Groups statements by legal entity, bank and currency.
fn known(all: &[BankStatementReceived]) -> Result<BTreeMap<(String, String, String), Known>, Failure> {
    let mut accounts: BTreeMap<(String, String, String), Known> = BTreeMap::new();
    let day = |text: &str| BusinessDate::parse(text).map_err(Failure::other);
    for statement in all {
        let BankStatementReceived { entity, bank, currency_code, from_date, to_date, closing_minor, lines, .. } =
            statement;
        let known = accounts.entry((entity.clone(), bank.clone(), currency_code.clone())).or_default();
        let (from, to) = (day(from_date)?, day(to_date)?);
        for line in lines {
            known.lines.push((day(&line.date)?, line.amount_minor));
        }
        if known.days.is_none_or(|(_, last)| last <= to) {
            known.closing_minor = *closing_minor;
        }
        known.days = Some(known.days.map_or((from, to), |(first, last)| (first.min(from), last.max(to))));
    }
    Ok(accounts)
}

fn short(text: &str) -> String {
    text.chars().take(MAX_TEXT).collect()
}

/// Id of a statement.
fn id_of(entity: &str, bank: &str, currency_code: &str, last_day: &str) -> String {
    format!("{entity}.{bank}.{currency_code}.{last_day}")
}

/// Splits a long statement into parts, each named by its last day. So an import that resumes after some parts repeats no id.
fn parts_of(statement: BankStatementReceived) -> Result<Vec<BankStatementReceived>, String> {
    let named = |part: BankStatementReceived| {
        let statement_id = id_of(&part.entity, &part.bank, &part.currency_code, &part.to_date);
        BankStatementReceived { statement_id, ..part }
    };
    if statement.adds_to_booked_days {
        // Its days may name earlier statements.
        return parts::statements(statement);
    }
    Ok(parts::statements(statement)?.into_iter().map(named).collect())
}

fn opening(choices: &Choices, currency: Currency) -> Result<Option<i64>, Failure> {
    let read = |text: &String| typed::amount(text, currency);
    choices.opening.as_ref().map(read).transpose().map_err(|why| Failure::usage(format!("--opening: {why}")))
}

/// The new entries of each statement.
pub(super) async fn found(
    books: &Books,
    choices: &Choices,
    kept: &Kept,
    statements: Vec<Statement>,
) -> Result<Vec<Found>, Failure> {
    let in_books = booked(books).await?;
    let accounts = known(&in_books)?;
    let mut all = Vec::with_capacity(statements.len());
    let place_of = |statement: &Statement| {
        let account = paid(choices, kept.accounts.get(&statement.account), "").ok()?;
        Some((account.entity, account.bank, statement.currency))
    };
    let places: Vec<_> = statements.iter().map(place_of).collect();
    for (statement, place) in statements.into_iter().zip(&places) {
        let currency = statement.currency;
        let number = if statement.account.is_empty() { "the account" } else { &statement.account };
        let found = Found {
            id: String::new(),
            of: number.to_owned(),
            date: format!("{} to {}", statement.from, statement.to),
            amount_minor: statement.sum_minor(),
            currency,
            lines: statement.entries.len(),
            fate: Fate::New,
            notes: Vec::new(),
            differs: false,
            document: None,
            previewed: 0,
            held: None,
        };
        let account = match paid(choices, kept.accounts.get(&statement.account), &format!("account {number}")) {
            Ok(account) => account,
            Err(why) => {
                all.push(found.wrong(why));
                continue;
            }
        };
        // A file has each account once.
        if places.iter().filter(|other| *other == place).count() > 1 {
            let Paid { entity, bank } = account;
            let why =
                format!("several accounts would be {bank} of {entity}: keep which is which, under [accounts.{number}]");
            all.push(found.wrong(why));
            continue;
        }
        let key = (account.entity, account.bank, currency.to_string());
        let empty = Known::default();
        let rest = match rest(&statement, accounts.get(&key).unwrap_or(&empty), opening(choices, currency)?) {
            Ok(rest) => rest,
            Err(why) => {
                all.push(found.wrong(why));
                continue;
            }
        };
        let (entity, bank, currency_code) = key;
        let Rest { from, to, opening_minor, entries, there, late } = rest;
        let mut notes = Vec::new();
        if there > 0 {
            notes.push(format!("in the books already: {there} of {} entries", statement.entries.len()));
        }
        if late > 0 {
            notes.push(format!("added to days that the books have: {late} entries"));
        }
        let is_there = entries.is_empty() && statement.to < from;
        let last_day = if is_there { statement.to } else { to };
        let sum: i64 = entries.iter().map(|entry| entry.amount_minor).sum();
        let lines = entries.iter().map(|entry| BankLine {
            date: entry.date.to_string(),
            amount_minor: entry.amount_minor,
            reference: short(&entry.reference),
            text: short(&entry.text),
        });
        let mut statement_id = id_of(&entity, &bank, &currency_code, &last_day.to_string());
        let same_day = in_books.iter().filter(|old| old.statement_id.starts_with(&statement_id)).count();
        if same_day > 0 && !is_there {
            statement_id = format!("{statement_id}.{}", same_day + 1);
        }
        let fact = BankStatementReceived {
            statement_id,
            account_number: short(&statement.account),
            adds_to_booked_days: late > 0,
            bank,
            entity,
            currency_code,
            from_date: from.to_string(),
            to_date: to.to_string(),
            opening_minor,
            closing_minor: opening_minor.saturating_add(sum),
            lines: lines.collect(),
        };
        let is_tied = !statement.account.is_empty() || statement.opening_minor.is_some() || there > 0;
        let held = duplicate_statements::reason(&fact, statement.opening_minor.is_some(), &in_books)
            .or_else(|| if is_tied { None } else { duplicate_statements::unfamiliar(&fact, &in_books) });
        all.push(Found {
            id: fact.statement_id.clone(),
            fate: if is_there { Fate::There } else { Fate::New },
            notes,
            document: Some(Document::Statement(fact)),
            held,
            ..found
        });
    }
    Ok(all)
}

pub(super) async fn submit(books: &Books, fact: BankStatementReceived, dry_run: bool) -> Result<Vec<String>, Failure> {
    let (mut matched, mut open) = (0, 0);
    for (n, statement) in parts_of(fact).map_err(Failure::Usage)?.into_iter().enumerate() {
        let (request_id, person) = (request_id(dry_run), books.person.clone());
        let request = wire::ReceiveBankStatementRequest { request_id, statement: Some(statement), person, dry_run };
        let taken = match ask!(books, SettlementServiceClient, receive_bank_statement, request) {
            // A dry run has not kept the part before this one.
            Err(status) if dry_run && n > 0 && known_reason(&status) == Some(Reason::StatementGap) => continue,
            answer => answer?.statement.unwrap_or_default(),
        };
        matched += taken.matched;
        open += taken.exceptions.len();
    }
    if dry_run {
        return Ok(Vec::new());
    }
    let mut notes = vec![format!("matched: {matched}")];
    if open > 0 {
        notes.push(format!("open: {open}; `bank match` shows the documents that they may be"));
    }
    Ok(notes)
}

#[cfg(test)]
mod tests {
    use stockmesh_service::client::MAX_ANSWER_BYTES;
    use stockmesh_service::{MAX_MESSAGE_BYTES, sendable};
    use stockmesh_types::limits::STATEMENT_LINES;

    use super::*;

    fn day(n: i64) -> BusinessDate {
        BusinessDate::from_days(BusinessDate::parse("2026-01-01").unwrap().days() + n - 1)
    }

    fn statement(opening_minor: Option<i64>, entries: &[(i64, i64)]) -> Statement {
        let entry = |(date, amount_minor): &(i64, i64)| Entry {
            line: 9,
            date: day(*date),
            amount_minor: *amount_minor,
            reference: String::new(),
            text: String::new(),
        };
        let entries: Vec<Entry> = entries.iter().map(entry).collect();
        let (from, to) = (entries[0].date, entries[entries.len() - 1].date);
        let currency = Currency::new("EUR").unwrap();
        Statement { line: 1, account: "A".into(), currency, from, to, opening_minor, entries }
    }

    /// Days 1 to 5: 100 and then 50, 7 and -7, 20.
    fn books() -> Known {
        let lines = [(2, 50), (4, 7), (4, -7), (5, 20)].map(|(date, minor)| (day(date), minor)).to_vec();
        Known { days: Some((day(1), day(5))), closing_minor: 170, lines }
    }

    fn added(statement: &Statement) -> Result<Vec<(BusinessDate, i64)>, String> {
        let rest = rest(statement, &books(), None)?;
        assert_eq!(rest.opening_minor, 170);
        Ok(rest.entries.iter().map(|entry| (entry.date, entry.amount_minor)).collect())
    }

    #[test]
    fn a_file_adds_what_follows_the_books() {
        for (case, opening, entries, expected) in [
            ("the next days", Some(170), &[(6, 1), (7, 2)][..], vec![(6, 1), (7, 2)]),
            ("an overlap", Some(150), &[(4, 7), (4, -7), (5, 20), (6, 1)], vec![(6, 1)]),
            ("an overlap without balances", None, &[(4, 7), (4, -7), (5, 20), (6, 1)], vec![(6, 1)]),
            ("the same days", Some(100), &[(2, 50), (4, 7), (4, -7), (5, 20)], vec![]),
            ("older days", None, &[(2, 50)], vec![]),
            ("late entries of the last day", Some(170), &[(5, 3), (6, 1)], vec![(5, 3), (6, 1)]),
            ("the same without balances", None, &[(5, 20), (5, 3), (6, 1)], vec![(5, 3), (6, 1)]),
            ("late entries that add up to nothing", Some(170), &[(5, 3), (5, -3)], vec![(5, 3), (5, -3)]),
        ] {
            let expected: Vec<_> = expected.into_iter().map(|(date, minor)| (day(date), minor)).collect();
            assert_eq!(added(&statement(opening, entries)), Ok(expected), "{case}");
        }
    }

    #[test]
    fn pages_of_one_day_follow_each_other_in_files_of_their_own() {
        let mut known = books();
        let files = [(170, (5, 1)), (171, (5, 2)), (173, (5, 3)), (176, (6, 4))];
        let files = files.map(|(opening, entry)| statement(Some(opening), &[entry]));
        for file in &files {
            let new = rest(file, &known, None).unwrap();
            assert_eq!((new.entries.len(), Some(new.opening_minor)), (1, file.opening_minor));
            known.lines.extend(new.entries.iter().map(|entry| (entry.date, entry.amount_minor)));
            (known.days, known.closing_minor) = (Some((day(1), new.to)), file.closing_minor().unwrap());
        }
        for file in &files {
            assert_eq!(rest(file, &known, None).unwrap().entries, []);
        }
    }

    #[test]
    fn a_gap_is_told() {
        let told = added(&statement(Some(180), &[(8, 1)])).unwrap_err();
        assert!(told.starts_with("the books end at 1.70 on 2026-01-05, and the file goes from 1.80 to 1.81"), "{told}");
        let told = added(&statement(None, &[(3, 9), (6, 1)])).unwrap_err();
        assert!(told.starts_with("line 9: 0.09 of 2026-01-03 is not in the books"), "{told}");
        let first = statement(None, &[(1, 5)]);
        assert!(rest(&first, &Known::default(), None).unwrap_err().contains("--opening"));
        assert_eq!(rest(&first, &Known::default(), Some(40)).unwrap().opening_minor, 40);
    }

    #[test]
    fn a_row_that_was_pending_is_booked_once_on_its_own_day() {
        for opening in [None, Some(100)] {
            let completed = statement(opening, &[(2, 50), (3, -9), (4, 7), (4, -7), (5, 20), (7, 1)]);
            let lines = added(&completed).unwrap();
            assert_eq!(lines, [(day(3), -9), (day(7), 1)]);
            let mut known = books();
            known.lines.extend(lines);
            (known.days, known.closing_minor) = (Some((day(1), day(7))), 162);
            assert!(rest(&completed, &known, None).unwrap().entries.is_empty());
        }
    }

    #[test]
    fn exports_up_to_today_keep_their_day_however_often_they_come() {
        let (mut known, mut rows) = (books(), vec![(5, 20)]);
        for row in [(5, 1), (5, 2), (5, 2), (6, 3)] {
            rows.push(row);
            let new = rest(&statement(None, &rows), &known, None).unwrap();
            let lines: Vec<_> = new.entries.iter().map(|entry| (entry.date, entry.amount_minor)).collect();
            assert_eq!((&lines[..], new.from, new.to), (&[(day(row.0), row.1)][..], day(row.0), day(row.0)));
            known.lines.extend(lines);
            (known.days, known.closing_minor) = (Some((day(1), new.to)), known.closing_minor + row.1);
        }
    }

    #[test]
    fn an_entry_that_was_booked_with_the_other_sign_is_not_booked_again() {
        let told = added(&statement(None, &[(5, -20)])).unwrap_err();
        assert!(told.starts_with("line 9: the books have -0.20 of 2026-01-05 with the opposite sign"), "{told}");
        assert_eq!(added(&statement(None, &[(5, 20), (5, -20)])), Ok(vec![(day(5), -20)]));
    }

    /// Finance took the first part, and then did not answer.
    #[test]
    fn a_long_statement_goes_on_under_ids_that_are_free() {
        let line = |n: i64| BankLine { date: day(1 + n / 1_500).to_string(), amount_minor: 1, ..BankLine::default() };
        let long = BankStatementReceived {
            statement_id: "uk.Main.GBP.2026-01-04".into(),
            entity: "uk".into(),
            bank: "Main".into(),
            currency_code: "GBP".into(),
            from_date: day(1).to_string(),
            to_date: day(4).to_string(),
            closing_minor: 6_000,
            lines: (0..6_000).map(line).collect(),
            ..BankStatementReceived::default()
        };
        let ids = |statement: &BankStatementReceived| -> Vec<String> {
            parts_of(statement.clone()).unwrap().into_iter().map(|part| part.statement_id).collect()
        };
        let all = ids(&long);
        assert_eq!((all.len(), &all[3]), (4, &long.statement_id));
        let (from_date, lines) = (day(2).to_string(), long.lines[1_500..].to_vec());
        assert_eq!(ids(&BankStatementReceived { from_date, lines, opening_minor: 1_500, ..long }), all[1..]);
    }

    #[test]
    fn an_answer_has_room_for_a_page_of_the_longest_statements() {
        let words = "x".repeat(MAX_TEXT);
        let (date, reference, text) = (day(1).to_string(), words.clone(), words.clone());
        let line = BankLine { date, amount_minor: -1, reference, text };
        // It repeats the words of its line.
        let exception = wire::SettlementException { detail: words.repeat(3), ..wire::SettlementException::default() };
        let longest = wire::BankStatement {
            statement: Some(BankStatementReceived { lines: vec![line; STATEMENT_LINES], ..Default::default() }),
            exceptions: vec![exception; STATEMENT_LINES],
            ..wire::BankStatement::default()
        };
        sendable(&longest).unwrap();
        assert!(usize::try_from(PAGE).unwrap() * MAX_MESSAGE_BYTES <= MAX_ANSWER_BYTES);
    }

    #[test]
    fn an_entry_that_an_earlier_release_booked_a_day_late_is_known() {
        let mut known = books();
        known.lines.push((day(6), 3));
        (known.days, known.closing_minor) = (Some((day(1), day(6))), 173);
        let again = statement(None, &[(5, 20), (5, 3)]);
        assert!(rest(&again, &known, None).unwrap().entries.is_empty());
    }
}

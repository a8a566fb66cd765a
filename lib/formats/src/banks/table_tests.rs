//! Tests of banks' tables: layouts, signs, states, dates, and rows that are no entries.

use stockmesh_tables::{DateOrder, Faults};
use stockmesh_types::Currency;

use super::Statement;
use crate::kept::{BankTable, Kept};
use crate::{Content, Options, read_with};

fn read(text: &str, kept: &Kept) -> Result<Statement, String> {
    let read = crate::understand(text.into(), kept, Currency::new("EUR").ok()).map_err(|faults| faults.to_string())?;
    match read.content {
        Content::Statements(mut statements) => Ok(statements.remove(0)),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_table_is_known_by_columns_that_people_named_once() {
    let text = "Day;Out;In;Left;Words\n03.01.2026;5,00;;96,50;Fee\n02.01.2026;;1,50;101,50;ST-77\n";
    let unknown = read(text, &Kept::default()).unwrap_err();
    assert!(unknown.contains("It begins with \"Day;Out;In;Left;Words\"") && unknown.contains("--column"), "{unknown}");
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

const SIGNED: &str = "date=Date text=Text amount=Amount";
const SPLIT: &str = "date=Date text=Text debit=Debit credit=Credit";

/// Reads a file with columns like `date=Day amount=Sum`. Returns its statement and its notes.
fn read_as(bytes: impl Into<Vec<u8>>, columns: &str, dates: Option<DateOrder>) -> Result<(Statement, String), String> {
    let pairs = columns.split(' ').filter_map(|pair| pair.split_once('='));
    let table = if columns.is_empty() { None } else { Some(("ours".to_owned(), BankTable::of(pairs)?)) };
    let options = Options { currency: Currency::new("EUR").ok(), dates, table, ..Options::default() };
    let read =
        read_with(bytes.into(), &Kept::default(), &options).map_err(|unread| Faults::from(unread).to_string())?;
    let Content::Statements(mut statements) = read.content else { panic!("{:?}", read.content) };
    Ok((statements.remove(0), read.notes.join("; ")))
}

/// Amounts of the entries in whole euros, and the notes.
fn amounts(text: &str, columns: &str) -> Result<(Vec<i64>, String), String> {
    let (statement, notes) = read_as(text, columns, None)?;
    Ok((statement.entries.iter().map(|entry| entry.amount_minor / 100).collect(), notes))
}

/// A table with one dated row for each of `rows`, which are separated by `|`.
fn table(heading: &str, rows: &str) -> String {
    let rows = rows.split('|').zip(14..).map(|(row, day)| format!("2026-12-{day},Mugs,{row}"));
    format!("Date,Text,{heading}\n{}\n", rows.collect::<Vec<_>>().join("\n"))
}

#[track_caller]
fn assert_refused(text: &str, columns: &str, cause: &str) {
    let refusal = amounts(text, columns).unwrap_err();
    assert!(refusal.contains(cause), "{text}: {refusal}");
}

#[test]
fn a_column_of_signs_is_read_when_named_and_refused_otherwise() {
    let named = format!("{SIGNED} sign=Way");
    for rows in ["800,D|250,C", "800,Af|250,Bij", "800,S|250,H", "800,debit|250,CREDIT", "800,-|250,+"] {
        let text = table("Amount,Way", rows);
        assert_eq!(amounts(&text, &named), Ok((vec![-800, 250], String::new())), "{rows}");
        assert_refused(&text, SIGNED, "--column \"sign=Way\"");
    }
    let repeated = table("Amount,Way", "-800,D|250,C");
    for columns in [SIGNED, named.as_str()] {
        assert_eq!(amounts(&repeated, columns), Ok((vec![-800, 250], String::new())));
    }
    assert_refused(&table("Amount,D/C", "800,D"), SIGNED, "sign=D/C");
    assert_refused(&table("Amount,", "800,|250,CR"), SIGNED, "column 4 says which amounts are debits");
    assert_refused(&table("Amount,Way", "800,D|250,X"), &named, "line 3, Way: \"X\" says neither debit nor credit");
    let (read, notes) = amounts(&table("Amount,Note", "800,-|250,-"), SIGNED).unwrap();
    assert_eq!((read, notes.as_str()), (vec![800, 250], "no amount is negative: every entry is read as money in"));
}

#[test]
fn a_saved_layout_keeps_its_column_of_signs() {
    let saved = "[tables.ours]\ndate = \"Date\"\namount = \"Amount\"\ndebit = \"D/C\"\ncredit = \"D/C\"\n";
    let kept = Kept::read(saved.into()).unwrap();
    assert_eq!(
        Ok(&kept.tables["ours"]),
        BankTable::of([("date", "Date"), ("amount", "Amount"), ("sign", "D/C")]).as_ref()
    );
    assert_eq!(read(&table("Amount,D/C", "800.00,D|250.00,C"), &kept).unwrap().sum_minor(), -55_000);
    assert!(read_as("", &format!("{SPLIT} sign=D/C"), None).unwrap_err().starts_with("name amount with either"));
}

#[test]
fn marks_beside_amounts_and_balances_are_signs() {
    let text = table("Amount,Left", "800.00 DR,700.00 DR|950.00CR,250.00 Cr");
    let (statement, _) = read_as(text, &format!("{SIGNED} balance=Left"), None).unwrap();
    assert_eq!((statement.opening_minor, statement.sum_minor()), (Some(10_000), 15_000));
    assert_eq!(amounts(&table("Amount", "800 DR|250"), SIGNED).unwrap().0, [-800, 250]);
    assert_refused(&table("Amount", "800|250 CR"), SIGNED, "line 2: its amount has no mark");
}

#[test]
fn a_debit_or_credit_with_the_opposite_sign_is_a_reversal() {
    for (rows, expected, note) in [
        ("800,|,250", &[-800, 250][..], ""),
        ("-800,|,250", &[-800, 250], ""),
        (",|,250", &[250], "left out, without an amount or of 0.00: 1"),
        ("800,|30,|-20,", &[-800, -30, 20], "debits with the opposite sign, read as money in: 1"),
        ("-800,|-30,|20,", &[-800, -30, 20], "debits with the opposite sign, read as money in: 1"),
        ("800,|,250|,-50", &[-800, 250, -50], "credits with the opposite sign, read as money out: 1"),
        ("-800,|,-50", &[-800, -50], "credits with the opposite sign, read as money out: 1"),
        ("800,|,-250|,-50", &[-800, 250, 50], "negative credits, read as money in: 2"),
    ] {
        assert_eq!(amounts(&table("Debit,Credit", rows), SPLIT), Ok((expected.to_vec(), note.to_owned())), "{rows}");
    }
    assert_refused(&table("Debit,Credit", "800,|-20,"), SPLIT, "line 3: a negative debit can be");
    assert_refused(&table("Debit,Credit", "800,|,-50"), SPLIT, "line 3: a negative credit can be");
}

#[test]
fn balances_decide_what_signs_leave_open() {
    for (rows, expected) in [
        ("800,,200|-20,,220", [-800, 20]),
        ("800,,200|-20,,180", [800, -20]),
        ("800,,200|,-50,150", [-800, -50]),
        ("800,,200|,-50,250", [-800, 50]),
    ] {
        let read = amounts(&table("Debit,Credit,Left", rows), &format!("{SPLIT} balance=Left"));
        assert_eq!(read.unwrap().0, expected, "{rows}");
    }
}

#[test]
fn a_fee_is_an_entry_of_its_own() {
    let text = table("Amount,Fee,Left", "250,0,350|-60,2,288");
    let (statement, _) = read_as(text.as_str(), &format!("{SIGNED} fee=Fee balance=Left"), None).unwrap();
    let entries: Vec<_> = statement.entries.iter().map(|entry| (entry.amount_minor, entry.text.as_str())).collect();
    assert_eq!(entries, [(25_000, "Mugs"), (-6_000, "Mugs"), (-200, "Fee: Mugs")]);
    assert!(amounts(&text, SIGNED).unwrap().1.contains("--column fee=Fee"));
    assert_refused(&text, &format!("{SIGNED} balance=Left"), "--column fee=Fee");
}

#[test]
fn payments_that_moved_no_money_are_left_out() {
    let text = table("Amount,State", "-250,COMPLETED|-60,REVERTED|-30,Declined|-5,PENDING") + "Pending,Fuel,-9,\n";
    let notes = "left out, not booked yet: 2; left out, declined, cancelled or reverted: 2";
    let named = format!("{SIGNED} state=State");
    for columns in [SIGNED, named.as_str()] {
        assert_eq!(amounts(&text, columns), Ok((vec![-250], notes.to_owned())), "{columns}");
    }
    for state in ["Reversed", "not completed"] {
        assert_refused(&table("Amount,State", &format!("-60,{state}")), &named, "does not say whether money moved");
    }
    let checked = table("Amount,State,Left", "-60,Reversed,40|60,Reversed,100");
    assert_eq!(amounts(&checked, &format!("{named} balance=Left")).unwrap().0, [-60, 60]);
    assert_refused(&table("Amount,State", "-60,FAILED"), &named, "the table has no entry; left out, declined");
}

#[test]
fn balances_and_remarks_around_the_entries_are_passed_over_with_a_note() {
    let entries = "2026-12-14,Rent,800.00,\n2026-12-15,Takings,,250.00\n";
    for (above, below) in [
        ("", "Closing balance,,,450.00"),
        ("", ",Balance at end of period,,450.00"),
        ("", "Kontostand vom 15.12.2026,450.00"),
        ("", "2026-12-15,Closing balance,,450.00"),
        ("", "Total debits,,800.00,\nTotal credits,,,250.00"),
        ("", "Disclaimer:\nThis list is no statement."),
        ("2026-12-14,Balance brought forward,,1000.00\n", ""),
    ] {
        let (read, notes) = amounts(&format!("Date,Text,Debit,Credit\n{above}{entries}{below}"), SPLIT).unwrap();
        assert_eq!(read, [-800, 250], "{above}{below}");
        assert!(notes.contains("is no entry, and is passed over"), "{notes}");
    }
    // Damaged entries.
    for last in [",Balance transfer,5.00,", "2026-13-45,Total,5.00,", "2026-12-16,Fu", "Monday,Fuel,5.00,"] {
        assert_refused(&format!("Date,Text,Debit,Credit\n{entries}{last}"), SPLIT, "line 4");
    }
    let payment = format!("Date,Text,Debit,Credit\n{entries}2026-12-16,Balance,,7.00");
    assert_eq!(amounts(&payment, SPLIT).unwrap().0, [-800, 250, 7]);
    assert!(amounts(&payment, SPLIT).unwrap().1.starts_with("line 4 says \"Balance\", and is read as an entry"));
    let total = format!("Date,Text,Debit,Credit\n{entries}2026-12-31,Total,800.00,250.00");
    assert_eq!(amounts(&total, SPLIT), Ok((vec![-800, 250], "line 4 adds up the others, and is passed over".into())));
    let opened =
        "Date,Text,Amount,Left,\n2026-12-13,Beginning balance as of 12/13/2026,,1000\n2026-12-14,Rent,-800,200\n";
    let (statement, _) = read_as(opened, &format!("{SIGNED} balance=Left"), None).unwrap();
    assert_eq!((statement.opening_minor, statement.entries.len()), (Some(100_000), 1));
}

#[test]
fn the_order_of_dates_comes_from_the_file_the_option_or_the_bank() {
    let first_day = |text: &str, columns, dates| read_as(text, columns, dates).map(|(read, _)| read.from.to_string());
    let open = "Date,Text,Amount\n01/12/2026,Rent,-8\n";
    assert!(first_day(open, SIGNED, None).unwrap_err().ends_with("--dates day-first or --dates month-first"));
    assert_eq!(first_day(open, SIGNED, Some(DateOrder::DayFirst)).unwrap(), "2026-12-01");
    assert_eq!(first_day(open, SIGNED, Some(DateOrder::MonthFirst)).unwrap(), "2026-01-12");
    let contradicted = first_day(&format!("{open}13/12/2026,Rent,-8\n"), SIGNED, Some(DateOrder::MonthFirst));
    assert_eq!(contradicted, Err("its dates have the day first, not the month".to_owned()));
    let irish = "Date,Details,Debit,Credit,Balance\n01/12/2026,Rent,8.00,,2.00\n";
    let (statement, notes) = read_as(irish, "", None).unwrap();
    assert_eq!(statement.from.to_string(), "2026-12-01");
    assert!(notes.starts_with("dates are read day first, as Bank of Ireland"), "{notes}");
    assert_eq!(first_day(irish, "", Some(DateOrder::MonthFirst)).unwrap(), "2026-01-12");
}

#[test]
fn a_table_in_windows_1252_is_read_with_a_note() {
    let bytes =
        b"Buchungstag;Buchungstext;Betrag;W\xe4hrung;IBAN Auftraggeberkonto\n14.12.2026;M\xfcller;-800,00;EUR;DE1\n";
    let (statement, notes) = read_as(*bytes, "", None).unwrap();
    assert_eq!((statement.sum_minor(), statement.entries[0].text.as_str()), (-80_000, "Müller"));
    assert!(notes.contains("Windows-1252"), "{notes}");
    let mut orders = include_bytes!("../../samples/own-shopify-orders-79-columns.csv").to_vec();
    let at = orders.iter().position(|byte| *byte == b'@').unwrap();
    orders.insert(at, 0xfc);
    assert!(read_as(orders, "", None).unwrap_err().ends_with("save the file as UTF-8"));
}

#[test]
fn a_named_column_that_the_file_lacks_is_the_cause() {
    assert_refused("Day,Sum\n2026-12-14,-8\n", "date=Day amount=Sum text=Words", "column Words is missing");
    // No built-in layout stands in for the named one.
    let irish = "Date,Details,Debit,Credit,Balance\n2026-12-14,Rent,8.00,,2.00\n";
    assert_refused(irish, SPLIT, "column Text is missing");
}

//! Journals of a month in the layouts that accounting packages import: QuickBooks Online, Xero, DATEV.
//!
//! An entry belongs only to the month in which it was posted, so monthly exports contain each entry once. A mapping file translates our
//! accounts to the accountant's chart. Lines of an entry that map to the same account are merged.
//!
//! Must not know: gRPC, files.

use std::collections::{BTreeMap, BTreeSet};

use clap::ValueEnum;
use rust_decimal::Decimal;
use stockmesh_finance_core::period::Period;
use stockmesh_proto::finance::v1::JournalEntry;
use stockmesh_service::text::csv_field;
use stockmesh_tables::{Columns, Faults, Table};
use stockmesh_types::{BusinessDate, Currency, Money};

/// Accounting package that the file is for
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Layout {
    /// QuickBooks Online: Import data, Journal entries
    Quickbooks,
    /// Xero: Manual journals, Import
    Xero,
    /// DATEV format, Buchungsstapel
    Datev,
}

/// An account of the accountant's chart.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Target {
    code: String,
    /// Name of a tax rate in Xero.
    tax: String,
}

/// The accountant's accounts, by the names of ours.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct AccountMap(BTreeMap<String, Target>);

/// Xero's tax rate name for a line without tax. Our entries post taxes to separate accounts.
const NO_TAX: &str = "No VAT";

/// Columns of the file that maps our accounts to the accountant's.
pub(crate) const COLUMNS: Columns =
    Columns { needed: &["account", "code"], optional: &["tax_rate"], numbers: &[], dates: &[] };

impl AccountMap {
    /// A mapping of accounts to codes.
    pub(crate) fn of(pairs: impl Iterator<Item = (String, String)>) -> Self {
        let pairs = pairs.filter(|(_, code)| !code.is_empty());
        Self(pairs.map(|(account, code)| (account, Target { code, tax: NO_TAX.to_owned() })).collect())
    }

    /// Reads the account mapping. An account's row also covers its sub-accounts, unless they have their own rows.
    pub(crate) fn read(table: &Table) -> Result<Self, Faults> {
        let mut accounts = BTreeMap::new();
        table.rows(|row| {
            let account = row.must("account", row.code("account"));
            let code = row.must("code", row.code("code"));
            let tax = Some(row.text("tax_rate")).filter(|tax| !tax.is_empty());
            let target = Target { code, tax: tax.unwrap_or_else(|| NO_TAX.to_owned()) };
            if accounts.insert(account.clone(), target).is_some() && !account.is_empty() {
                row.wrong("account", format!("{account} stands twice"));
            }
        })?;
        Ok(Self(accounts))
    }

    fn target(&self, account: &str) -> Option<&Target> {
        let mut name = account;
        loop {
            if let Some(target) = self.0.get(name) {
                return Some(target);
            }
            name = name.rsplit_once(':')?.0;
        }
    }
}

/// An entry in the accountant's accounts.
struct Booking<'a> {
    number: u64,
    date: BusinessDate,
    text: String,
    /// Account, and minor units: debits positive.
    lines: Vec<(&'a Target, i64)>,
}

/// Collects the entries of one month and currency, one by one. Their many postings merge into few lines, and only the lines are kept.
pub(crate) struct Bookings<'a> {
    accounts: &'a AccountMap,
    all: Vec<Booking<'a>>,
    /// Accounts that the map lacks.
    missing: BTreeSet<String>,
}

/// DATEV's numbers for the accountant and the client.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Parties {
    /// First month of the client's financial year, 1 to 12.
    pub year_first_month: u32,
    /// Beraternummer.
    pub consultant: u32,
    /// Mandantennummer.
    pub client: u32,
}

/// A file for an accountant.
pub(crate) struct Exported {
    pub bytes: Vec<u8>,
    /// Entries in it.
    pub entries: usize,
}

impl<'a> Bookings<'a> {
    /// An empty collection that maps to these accounts.
    pub(crate) fn new(accounts: &'a AccountMap) -> Self {
        Self { accounts, all: Vec::new(), missing: BTreeSet::new() }
    }

    pub(crate) fn add(&mut self, entry: &JournalEntry) -> Result<(), String> {
        let date = BusinessDate::parse(&entry.posting_date).map_err(|reject| reject.message)?;
        let mut lines: Vec<(&Target, i64)> = Vec::new();
        for posting in &entry.postings {
            let Some(target) = self.accounts.target(&posting.account) else {
                self.missing.insert(posting.account.clone());
                continue;
            };
            match lines.iter_mut().find(|(known, _)| *known == target) {
                Some((_, minor)) => *minor += posting.amount_minor,
                None => lines.push((target, posting.amount_minor)),
            }
        }
        lines.retain(|(_, minor)| *minor != 0);
        self.all.push(Booking { number: entry.number, date, text: entry.description.clone(), lines });
        Ok(())
    }

    /// Builds the file. Accounts missing from the map are all reported at once.
    pub(crate) fn export(self, layout: Layout, currency: Currency, parties: Parties) -> Result<Exported, String> {
        let Self { accounts: _, all, missing } = self;
        if !missing.is_empty() {
            let missing: Vec<String> = missing.into_iter().collect();
            return Err(format!("the file of accounts has no row for {}", missing.join(", ")));
        }
        let bytes = match layout {
            Layout::Quickbooks => quickbooks(&all, currency).into_bytes(),
            Layout::Xero => xero(&all, currency).into_bytes(),
            Layout::Datev => latin(&datev(&all, currency, parties)?),
        };
        Ok(Exported { bytes, entries: all.len() })
    }
}

fn amount(minor: i64, currency: Currency) -> Decimal {
    Money { currency, minor }.major()
}

fn row(fields: &[String]) -> String {
    let fields: Vec<String> = fields.iter().map(|field| csv_field(field)).collect();
    format!("{}\r\n", fields.join(","))
}

fn quickbooks(bookings: &[Booking<'_>], currency: Currency) -> String {
    let mut text = "JournalNo,JournalDate,Currency,AccountName,Debits,Credits,Description\r\n".to_owned();
    for Booking { number, date, text: about, lines } in bookings {
        let (year, month, day) = date.civil();
        for (target, minor) in lines {
            let shown = amount(minor.abs(), currency).to_string();
            let (debit, credit) = if *minor > 0 { (shown, String::new()) } else { (String::new(), shown) };
            let date = format!("{month:02}/{day:02}/{year:04}");
            let name = target.code.clone();
            text += &row(&[number.to_string(), date, currency.to_string(), name, debit, credit, about.clone()]);
        }
    }
    text
}

fn xero(bookings: &[Booking<'_>], currency: Currency) -> String {
    let mut text = "*Narration,*Date,Description,*AccountCode,*TaxRate,*Amount\r\n".to_owned();
    for Booking { number, date, text: about, lines } in bookings {
        let (year, month, day) = date.civil();
        // Rows of one narration and date are one journal.
        let narration = format!("Stockmesh entry {number}");
        for (target, minor) in lines {
            let date = format!("{day:02}/{month:02}/{year:04}");
            // An amount is a number, which a credit's sign must not turn into text.
            let fields = [narration.clone(), date, about.clone(), target.code.clone(), target.tax.clone()];
            let line = row(&fields);
            text += &format!("{},{}\r\n", line.trim_end(), amount(*minor, currency));
        }
    }
    text
}

/// The columns that are filled. Later columns may be left out.
const DATEV_COLUMNS: &str = "Umsatz (ohne Soll/Haben-Kz);Soll/Haben-Kennzeichen;WKZ Umsatz;Kurs;Basis-Umsatz;WKZ Basis-Umsatz;Konto;\
Gegenkonto (ohne BU-Schlüssel);BU-Schlüssel;Belegdatum;Belegfeld 1;Belegfeld 2;Skonto;Buchungstext\r\n";
/// Most characters in a text.
const DATEV_TEXT: usize = 60;

fn datev(bookings: &[Booking<'_>], currency: Currency, parties: Parties) -> Result<String, String> {
    let Some(first) = bookings.first() else { return Err("there is nothing to export".to_owned()) };
    let (year, month, _) = first.date.civil();
    let last = bookings.iter().map(|booking| booking.date).max().unwrap_or(first.date);
    let day = |date: BusinessDate| date.to_string().replace('-', "");
    let width =
        bookings.iter().flat_map(|booking| &booking.lines).map(|(target, _)| target.code.len()).max().unwrap_or(4);
    if let Some((target, _)) = bookings
        .iter()
        .flat_map(|booking| &booking.lines)
        .find(|(target, _)| !target.code.bytes().all(|byte| byte.is_ascii_digit()) || target.code.len() > 9)
    {
        return Err(format!("account {:?}: DATEV has numbers of up to 9 digits", target.code));
    }
    let Parties { consultant, client, year_first_month } = parties;
    let year_start = Period::of(first.date).span_start(12, year_first_month).first_day();
    let width = width.clamp(4, 8);
    let mut text = format!(
        "\"EXTF\";700;21;\"Buchungsstapel\";13;{created}000000000;;\"SM\";\"\";\"\";{consultant};{client};{year_start};{width};\
         {year:04}{month:02}01;{last};\"Stockmesh {year:04}-{month:02}\";\"\";1;0;0;\"{currency}\";;\"\";;;\"\";;;\"\";\"\"\r\n",
        year_start = day(year_start),
        created = day(last),
        last = day(last),
    );
    text += DATEV_COLUMNS;
    for Booking { number, date, text: about, lines } in bookings {
        let (_, month, day) = date.civil();
        let about: String = about.replace('"', "'").chars().take(DATEV_TEXT).collect();
        for (debit, credit, minor) in pairs(lines) {
            let shown = amount(minor, currency).to_string().replace('.', ",");
            text += &format!(
                "{shown};\"S\";\"{currency}\";;;\"\";{debit};{credit};\"\";{day:02}{month:02};\"{number}\";\"\";;\"{about}\"\r\n"
            );
        }
    }
    Ok(text)
}

/// Splits a multi-line entry into bookings of one account against another.
fn pairs<'a>(lines: &[(&'a Target, i64)]) -> Vec<(&'a str, &'a str, i64)> {
    let side = |sign: i64| -> Vec<(&'a str, i64)> {
        let of = lines.iter().filter(|(_, minor)| minor.signum() == sign);
        of.map(|(target, minor)| (target.code.as_str(), minor.abs())).collect()
    };
    let (mut debits, mut credits) = (side(1), side(-1));
    let mut pairs = Vec::new();
    while let (Some((debit, owed)), Some((credit, given))) = (debits.last_mut(), credits.last_mut()) {
        let minor = (*owed).min(*given);
        pairs.push((*debit, *credit, minor));
        (*owed, *given) = (*owed - minor, *given - minor);
        let (debit_done, credit_done) = (*owed == 0, *given == 0);
        if debit_done {
            debits.pop();
        }
        if credit_done {
            credits.pop();
        }
    }
    pairs
}

/// Encodes text for DATEV (the Latin-1 part of Windows-1252). Other characters become a question mark.
fn latin(text: &str) -> Vec<u8> {
    text.chars().map(|character| u8::try_from(u32::from(character)).unwrap_or(b'?')).collect()
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::finance::v1::Posting;
    use stockmesh_tables::again::hold;

    use super::*;

    fn entry(number: u64, day: &str, postings: &[(&str, i64)]) -> JournalEntry {
        let posting = |(account, amount_minor): &(&str, i64)| Posting {
            account: (*account).to_owned(),
            amount_minor: *amount_minor,
            ..Posting::default()
        };
        JournalEntry {
            number,
            posting_date: day.to_owned(),
            description: "Revenue of shipment S1".to_owned(),
            postings: postings.iter().map(posting).collect(),
            ..JournalEntry::default()
        }
    }

    const ACCOUNTS: &str = "account,code,tax rate\n\
                            Assets:AccountsReceivable,1400,\nIncome:Sales,8400,\nIncome:Sales:Store,8401,\n\
                            Liabilities:TaxPayable,1776,20% (VAT on Income)\n";

    fn accounts_of(file: Vec<u8>) -> Result<AccountMap, String> {
        COLUMNS.read(file).and_then(|table| AccountMap::read(&table)).map_err(|faults| faults.to_string())
    }

    fn exported(layout: Layout, accounts: &str) -> Result<String, String> {
        let entries = [
            entry(
                7,
                "2026-11-05",
                &[
                    ("Assets:AccountsReceivable", 12_000),
                    ("Income:Sales:Web", -9_000),
                    ("Income:Sales:App", -1_000),
                    ("Liabilities:TaxPayable:GB", -2_000),
                ],
            ),
            // Both sides go to one account: nothing is left to be booked.
            entry(8, "2026-11-06", &[("Income:Sales:Web", 500), ("Income:Sales:App", -500)]),
        ];
        let (map, gbp) = (accounts_of(accounts.into())?, Currency::new("GBP").unwrap());
        let parties = Parties { consultant: 1001, client: 7, year_first_month: 1 };
        let mut bookings = Bookings::new(&map);
        entries.iter().try_for_each(|entry| bookings.add(entry))?;
        let file = bookings.export(layout, gbp, parties)?;
        Ok(file.bytes.iter().map(|byte| char::from(*byte)).collect())
    }

    #[test]
    fn each_package_gets_its_own_layout() {
        assert_eq!(
            exported(Layout::Quickbooks, ACCOUNTS).unwrap(),
            "JournalNo,JournalDate,Currency,AccountName,Debits,Credits,Description\r\n\
             7,11/05/2026,GBP,1400,120.00,,Revenue of shipment S1\r\n\
             7,11/05/2026,GBP,8400,,100.00,Revenue of shipment S1\r\n\
             7,11/05/2026,GBP,1776,,20.00,Revenue of shipment S1\r\n"
        );
        assert_eq!(
            exported(Layout::Xero, ACCOUNTS).unwrap(),
            "*Narration,*Date,Description,*AccountCode,*TaxRate,*Amount\r\n\
             Stockmesh entry 7,05/11/2026,Revenue of shipment S1,1400,No VAT,120.00\r\n\
             Stockmesh entry 7,05/11/2026,Revenue of shipment S1,8400,No VAT,-100.00\r\n\
             Stockmesh entry 7,05/11/2026,Revenue of shipment S1,1776,20% (VAT on Income),-20.00\r\n"
        );
        let datev = exported(Layout::Datev, ACCOUNTS).unwrap();
        let lines: Vec<&str> = datev.split("\r\n").collect();
        assert!(lines[0].starts_with("\"EXTF\";700;21;\"Buchungsstapel\";13;"), "{}", lines[0]);
        assert_eq!(lines[0].split(';').count(), 31);
        assert!(lines[0].contains(";1001;7;20260101;4;20261101;20261106;"), "{}", lines[0]);
        assert_eq!(lines[1].split(';').count(), 14);
        assert_eq!(
            lines[2..],
            [
                "20,00;\"S\";\"GBP\";;;\"\";1400;1776;\"\";0511;\"7\";\"\";;\"Revenue of shipment S1\"",
                "100,00;\"S\";\"GBP\";;;\"\";1400;8400;\"\";0511;\"7\";\"\";;\"Revenue of shipment S1\"",
                "",
            ]
        );
    }

    #[test]
    fn accounts_without_a_code_are_named_all_at_once() {
        let refused = exported(Layout::Xero, "account,code\nIncome:Sales,8400\n").unwrap_err();
        assert!(refused.ends_with("Assets:AccountsReceivable, Liabilities:TaxPayable:GB"), "{refused}");
    }

    #[test]
    fn a_table_of_accounts_is_read_as_spreadsheets_save_it_or_its_fault_is_named() {
        assert!(hold(ACCOUNTS, &COLUMNS, accounts_of) > 100);
        for (rows, fault) in [
            ("Income:Sales,", "line 2, code: it is empty"),
            ("Income:Sales,1\nIncome:Sales,2", "line 3, account: Income:Sales stands twice"),
        ] {
            let refused = accounts_of(format!("account,code\n{rows}\n").into()).unwrap_err();
            assert_eq!(refused, fault);
        }
    }
}

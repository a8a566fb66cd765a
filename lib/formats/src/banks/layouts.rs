//! Layouts of the tables that banks export. Some are built in; for any other, people name the columns once.

use stockmesh_tables::{DateOrder, Opened};

use crate::Options;
use crate::kept::{BankTable, Kept};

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

/// Built-in layouts whose banks write dates like 01/12/2026, with the day first.
const DAY_FIRST: [&str; 2] = ["Bank of Ireland", "KBC"];

/// The layout of a file's table.
pub(crate) struct Layout {
    /// Name of the bank.
    pub name: String,
    pub columns: BankTable,
    /// The bank's own order of day and month, if it is known.
    pub dates: Option<DateOrder>,
}

impl Layout {
    /// The layout that the options name, whether or not a file has its columns.
    pub fn chosen(options: &Options) -> Option<Self> {
        options.table.clone().map(|(name, columns)| Self { name, columns, dates: None })
    }

    /// Finds the layout that matches a file's columns: the chosen one, or else a saved or built-in one.
    pub fn of(opened: &Opened, kept: &Kept, options: &Options) -> Option<Self> {
        let fits = |layout: &Self| layout.columns.with_columns(|columns| columns.fit(opened));
        if let Some(chosen) = Self::chosen(options) {
            return Some(chosen).filter(fits);
        }
        let known = KNOWN.iter().filter_map(|(name, pairs)| {
            let columns = BankTable::of(pairs.iter().copied()).ok()?;
            Some(Self {
                name: (*name).to_owned(),
                columns,
                dates: DAY_FIRST.contains(name).then_some(DateOrder::DayFirst),
            })
        });
        let saved = kept.tables.iter().map(|(name, columns)| Self {
            name: name.clone(),
            columns: columns.clone(),
            dates: None,
        });
        saved.chain(known).find(fits)
    }
}

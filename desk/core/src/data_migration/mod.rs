//! Migration from another system: cross-checks and totals its exported tables, and builds the documents that bring them into the network.
//!
//! ```text
//!   files, settings ── read ──▶ Tables ──┬─ check ───▶ findings ─┐
//!                                        ├─ totals ──▶ totals ───┴─▶ report
//!                                        └─ pieces ──▶ booked rows are dropped ──▶ documents, in the order of booking
//! ```
//!
//! Reading order: [`settings`], [`fields`], [`rows`], [`read`], [`check`], [`totals`], [`pieces`], [`documents`], [`report`].
//!
//! Must not know: services, where files are stored.

mod books;
mod check;
mod documents;
mod fields;
mod pieces;
mod read;
mod report;
mod rows;
mod settings;
mod totals;
pub mod trial_balance;

#[cfg(test)]
mod tests;

pub use books::{OPENING, journal as opening_journal};
pub use check::{Known, Missing, check, missing};
pub use documents::{Step, documents};
pub use fields::{ignored as ignored_fields, of as fields_of};
pub use pieces::{Piece, pieces};
pub use read::{Read, Source, Tables, Understood, read};
pub use report::{Report, Section};
pub use settings::{FILE_NAME, Settings};
pub use totals::{Total, totals};

/// A table of the old system. The variants are in booking order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// Items.
    Items,
    /// Their prices.
    Prices,
    /// Customers.
    Customers,
    /// Stock of sites.
    Stock,
    /// Open purchase orders.
    PurchaseOrders,
    /// Open orders.
    Orders,
    /// Balances of accounts.
    Balances,
    /// Open invoices, to customers and of suppliers.
    Invoices,
    /// Gift cards.
    GiftCards,
    /// Totals that people read off the old system.
    Totals,
}

impl Kind {
    /// Every table.
    pub const ALL: [Self; 10] = [
        Self::Items,
        Self::Prices,
        Self::Customers,
        Self::Stock,
        Self::PurchaseOrders,
        Self::Orders,
        Self::Balances,
        Self::Invoices,
        Self::GiftCards,
        Self::Totals,
    ];

    /// The table's name in files and settings.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Items => "items",
            Self::Prices => "prices",
            Self::Customers => "customers",
            Self::Stock => "stock",
            Self::PurchaseOrders => "purchase-orders",
            Self::Orders => "orders",
            Self::Balances => "balances",
            Self::Invoices => "invoices",
            Self::GiftCards => "gift-cards",
            Self::Totals => "totals",
        }
    }

    /// Words that identify the table in a file name, as [`plain`] normalises them.
    fn known_by(self) -> &'static [&'static str] {
        match self {
            Self::Items => &["items", "articles", "products", "catalog", "artikel"],
            Self::Prices => &["prices", "pricelist", "preise", "preisliste", "tarifs"],
            Self::Customers => &["customers", "clients", "kunden", "debtors"],
            Self::Stock => &["stock", "inventory", "bestand"],
            Self::PurchaseOrders => &["purchaseorders", "purchases", "bestellungen", "commandesfournisseurs"],
            Self::Orders => &["orders", "auftraege", "aufträge", "commandes"],
            Self::Balances => &["balances", "trialbalance", "saldenliste"],
            Self::Invoices => {
                &["invoices", "openitems", "receivables", "payables", "rechnungen", "offeneposten", "factures"]
            }
            Self::GiftCards => &["giftcards", "giftvouchers", "gutscheine"],
            Self::Totals => &["totals", "controltotals"],
        }
    }

    /// The tables that best match a file name; usually just one.
    #[must_use]
    pub fn of_name(name: &str) -> Vec<Self> {
        let stem = plain(name.rsplit_once('.').map_or(name, |(stem, _)| stem));
        let fits =
            |kind: &Self| kind.known_by().iter().filter(|word| stem.contains(**word)).map(|word| word.len()).max();
        let found: Vec<(usize, Self)> =
            Self::ALL.into_iter().filter_map(|kind| fits(&kind).map(|length| (length, kind))).collect();
        let longest = found.iter().map(|(length, _)| *length).max();
        found.into_iter().filter(|(length, _)| Some(*length) == longest).map(|(_, kind)| kind).collect()
    }
}

/// The letters and digits of a text, in lower case.
fn plain(text: &str) -> String {
    text.chars().filter(|letter| letter.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// A row's file and line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// Index of the file among the files read.
    pub file: usize,
    /// Line; 0: the file as a whole.
    pub line: u64,
}

/// A row with its place.
#[derive(Clone, Debug, PartialEq)]
pub struct At<T> {
    /// Place.
    pub place: Place,
    /// Row.
    pub row: T,
}

/// Nature of a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Matter {
    /// The row can't be read.
    Unreadable,
    /// The row is a duplicate.
    Doubled,
    /// The row refers to something that does not exist.
    Missing,
    /// The row has an impossible value.
    Impossible,
    /// A service refuses the row.
    Refused,
    /// The row was already booked with other values.
    Changed,
    /// The row may be right, but a person should check it.
    Look,
}

impl Matter {
    /// For people.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Unreadable => "can't be read",
            Self::Doubled => "stands twice",
            Self::Missing => "refers to nothing",
            Self::Impossible => "can't be right",
            Self::Refused => "would be refused",
            Self::Changed => "changed since it was booked",
            Self::Look => "look at it",
        }
    }

    /// Whether the row can't be booked as it is.
    #[must_use]
    pub fn is_wrong(self) -> bool {
        !matches!(self, Self::Changed | Self::Look)
    }
}

/// An error or a warning about a row.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Finding {
    /// Place; `None`: no single file.
    pub place: Option<Place>,
    /// Nature.
    pub matter: Matter,
    /// Column as the file names it; may be empty.
    pub column: String,
    /// Description.
    pub message: String,
}

impl Finding {
    fn new(matter: Matter, place: impl Into<Option<Place>>, message: impl Into<String>) -> Self {
        Self { place: place.into(), matter, column: String::new(), message: message.into() }
    }
}

/// A short, deterministic alphanumeric hash of the parts.
fn short(parts: &[&[u8]]) -> String {
    // FNV-1a.
    let mix = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
    format!("{:016x}", parts.iter().flat_map(|part| *part).fold(0xcbf2_9ce4_8422_2325, mix))
}

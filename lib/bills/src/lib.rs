//! Reads suppliers' bills from the text layer of PDF files.
//!
//! ```text
//!   bytes -- pdf --> runs of text -- layout, labels --> rows of phrases -- header, dates, totals, parties --> Reading
//! ```
//!
//! A field stays empty unless a label or the bill's own arithmetic supports its value.
//!
//! Must not know: the books, purchase orders, the file system.

#![warn(missing_docs)]

mod amounts;
mod dates;
mod header;
mod labels;
mod layout;
mod parties;
mod pdf;
#[cfg(test)]
mod tests;
mod totals;

use serde::{Deserialize, Serialize};

pub use amounts::Amount;
use layout::Layout;
pub use parties::{Party, identify};

/// Maximum size of a file.
pub const MAX_BYTES: usize = 10 << 20;
/// Maximum pages of a file whose text is read.
pub const MAX_PAGES: usize = 50;
/// Maximum lines of a reading.
pub const MAX_LINES: usize = 200;

/// Why a file gives no reading.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum ReadError {
    /// It lacks the signature of a PDF.
    #[error("the file is not a PDF: save or print the bill as PDF")]
    NotPdf,
    /// It exceeds [`MAX_BYTES`].
    #[error("the file is larger than {} MB", MAX_BYTES >> 20)]
    TooLarge,
    /// It opens only with a password.
    #[error("the PDF is protected by a password: save a copy without one")]
    Encrypted,
    /// It has no readable page.
    #[error("the PDF is damaged or incomplete")]
    Damaged,
    /// It exceeds [`MAX_PAGES`], or has more text than those can hold.
    #[error("the PDF has more than {MAX_PAGES} pages, or too much text")]
    TooLong,
    /// Its pages have only pictures, or fonts that don't name their characters.
    #[error("the PDF has no text to read: it is a scan or a picture")]
    NoText,
}

/// The kind of a document, by its title.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Kind {
    /// A bill, or a document without a known title.
    #[default]
    Bill,
    /// A credit note, or a bill with a negative total.
    CreditNote,
    /// A pro forma invoice, quote, statement or reminder, which creates no debt.
    ProForma,
}

/// A printed date, in ISO 8601.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Date {
    /// It has one meaning.
    Certain(String),
    /// Such as 03/04/2026, in a document that does not show whether the day or the month comes first.
    Either(String, String),
}

impl Date {
    /// The day, unless it is ambiguous.
    #[must_use]
    pub fn certain(&self) -> Option<&str> {
        match self {
            Self::Certain(day) => Some(day),
            Self::Either(..) => None,
        }
    }
}

/// A row whose quantity and price give its amount.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Line {
    /// The row's text.
    pub text: String,
    /// Units or packs.
    pub quantity: i64,
    /// Amount of the row.
    pub amount: Amount,
}

/// An amount that the bill takes off.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Deduction {
    /// The bill's words for it.
    pub label: String,
    /// Positive.
    pub amount: Amount,
    /// A discount lowers the price. Other deductions are prepayments, retentions and set-offs.
    pub is_discount: bool,
}

/// The fields of a bill. Amounts are positive, also on a credit note.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Reading {
    /// Bill, credit note or neither.
    pub kind: Kind,
    /// The supplier's number of the document.
    pub number: Option<String>,
    /// Date of issue.
    pub date: Option<Date>,
    /// Due date.
    pub due: Option<Date>,
    /// ISO 4217 code. `$` and `kr` alone name none.
    pub currency: Option<String>,
    /// Total without tax.
    pub net: Option<Amount>,
    /// Sum of all taxes.
    pub tax: Option<Amount>,
    /// The one rate that gives the tax, parts per million.
    pub tax_rate_ppm: Option<u32>,
    /// Total with tax, before prepayments.
    pub total: Option<Amount>,
    /// The order that the bill refers to.
    pub purchase_order: Option<String>,
    /// IBANs, and British sort codes followed by their account number, without blanks.
    pub bank_accounts: Vec<String>,
    /// Rows of goods and services; some may be missing.
    pub lines: Vec<Line>,
    /// Discounts, prepayments and the like.
    pub deductions: Vec<Deduction>,
    /// All text, with a line for each phrase.
    pub text: String,
}

/// Reads a bill.
///
/// The PDF interpreter bounds neither the unpacking of streams nor nested drawings. Read files from outside in a process with limited memory and time.
///
/// # Errors
/// See [`ReadError`].
pub fn read(file: Vec<u8>) -> Result<Reading, ReadError> {
    Ok(read_layout(&Layout::new(pdf::runs(file)?)))
}

fn read_layout(layout: &Layout) -> Reading {
    let totals = totals::read(layout);
    let currency = amounts::currency(layout, totals.row);
    let order = dates::order(layout, currency);
    let kind = header::kind(layout);
    Reading {
        kind: if kind == Kind::Bill && totals.is_negative { Kind::CreditNote } else { kind },
        number: header::number(layout, kind),
        date: dates::issued(layout, order),
        due: dates::due(layout, order),
        currency: currency.map(str::to_owned),
        net: totals.total.zip(totals.tax).map(|(total, tax)| Amount(total - tax)),
        tax: totals.tax.map(Amount),
        tax_rate_ppm: totals.rate_ppm,
        total: totals.total.map(Amount),
        purchase_order: header::purchase_order(layout),
        bank_accounts: parties::bank_accounts(layout),
        lines: amounts::lines(layout),
        deductions: totals.deductions,
        text: layout.phrases().map(|phrase| phrase.text.as_str()).collect::<Vec<_>>().join("\n"),
    }
}

//! Reads files from shops, payment providers, banks and suppliers, and recognises each format by its content.
//!
//! ```text
//!   bytes -- decode --> text -- <Document>, <Invoice>, … --> banks::camt, banks::ofx, invoices
//!                            -- :20:, :61:              --> banks::mt940
//!                            -- ISA                     --> orders::x12
//!                            -- a heading               --> orders, payouts, banks::tables      --> Understood, or Faults
//!         -- a PDF with an invoice in it               --> invoices
//! ```
//!
//! Warehouse documents ([`x12`]) are read and written for partners who exchange files.
//!
//! A file is read by the rules of its format, whatever the file's name. Its stated totals are checked against its rows. An untidy file either gives
//! the same result as a clean file with the same content, or is refused with the line and the cause.
//!
//! Must not know: the file system (callers pass in bytes), services, the books, people's decisions about a document.

#![warn(missing_docs)]

mod amount;
pub mod banks;
pub mod invoices;
pub mod kept;
mod options;
pub mod orders;
pub mod payouts;
#[cfg(test)]
mod saved_again;
mod size;
mod unsupported;
pub mod x12;
mod xml;

use std::fmt;

use stockmesh_tables::{Decoded, Fault, Faults, Opened, decode};
use stockmesh_types::Currency;

use banks::Statement;
use invoices::Invoice;
use kept::Kept;
pub use options::Options;
use orders::{Handlings, ShopOrder};
use payouts::Payout;
pub use size::{MAX_PARTS, count_rows};

/// The documents of a file.
#[derive(Clone, Debug, PartialEq)]
pub enum Content {
    /// Statements of banks, one for each account and currency.
    Statements(Vec<Statement>),
    /// Payouts of a payment provider or marketplace.
    Payouts(Vec<Payout>),
    /// A supplier's invoice or credit note.
    Invoice(Box<Invoice>),
    /// Orders of a web shop.
    Orders(Vec<ShopOrder>),
}

/// A file that was read.
#[derive(Clone, Debug, PartialEq)]
pub struct Understood {
    /// Display name of the format.
    pub format: String,
    /// Documents.
    pub content: Content,
    /// Notes for the user on parts of the file that are not documents, with the reason.
    pub notes: Vec<String>,
}

impl Understood {
    fn new(format: &str, content: Content) -> Self {
        Self { format: format.to_owned(), content, notes: Vec::new() }
    }

    /// Adds a note with its count, unless that is 0.
    fn note(mut self, count: usize, words: fmt::Arguments<'_>) -> Self {
        if count > 0 {
            self.notes.push(format!("{words}: {count}"));
        }
        self
    }
}

/// Leading characters that are used to recognise a file's format.
const HEADER: usize = 1_000;

/// List of the known formats, for the message about an unknown format.
const KNOWN: &str = "known are orders of Shopify and in X12 850; payouts of Shopify Payments, Stripe, PayPal, Adyen and Amazon; \
                     bank statements in CAMT.053, MT940 and OFX, and tables of some banks; invoices in UBL, CII and Factur-X";

/// Why a file could not be read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unread {
    /// The format is unknown.
    Unknown(Fault),
    /// The file has faults. All are listed, with their lines.
    Wrong(Faults),
}

impl Unread {
    /// Appends a remark to the first fault.
    fn with_remark(mut self, remark: &str) -> Self {
        let first = match &mut self {
            Self::Unknown(fault) => Some(fault),
            Self::Wrong(faults) => faults.0.first_mut(),
        };
        if let Some(fault) = first {
            fault.message.push_str(&format!(" ({remark})"));
        }
        self
    }
}

impl From<Faults> for Unread {
    fn from(faults: Faults) -> Self {
        Self::Wrong(faults)
    }
}

impl From<Fault> for Unread {
    fn from(fault: Fault) -> Self {
        Self::Wrong(fault.into())
    }
}

impl From<Unread> for Faults {
    fn from(unread: Unread) -> Self {
        match unread {
            Unread::Unknown(fault) => fault.into(),
            Unread::Wrong(faults) => faults,
        }
    }
}

/// Reads a file. `currency` is the default for files that name none.
///
/// # Errors
/// The format is unknown, or the file has faults. All are listed, with their lines.
pub fn understand(bytes: Vec<u8>, kept: &Kept, currency: Option<Currency>) -> Result<Understood, Faults> {
    Ok(read_with(bytes, kept, &Options { currency, ..Options::default() })?)
}

/// Like [`understand`], with all options. Distinguishes an unknown format from a faulty file.
///
/// # Errors
/// See [`Unread`].
pub fn read_with(bytes: Vec<u8>, kept: &Kept, options: &Options) -> Result<Understood, Unread> {
    let (mut understood, handlings) = read_with_handling(bytes, kept, options)?;
    for (id, handling) in handlings {
        understood.notes.extend(handling.notes.iter().map(|note| format!("order {id}: {note}")));
    }
    Ok(understood)
}

/// Like [`read_with`], for callers that place orders: each order's instructions come as values, and not among the notes.
///
/// # Errors
/// See [`Unread`].
pub fn read_with_handling(bytes: Vec<u8>, kept: &Kept, options: &Options) -> Result<(Understood, Handlings), Unread> {
    let mut handlings = Handlings::new();
    Ok((recognise(bytes, kept, options, &mut handlings)?, handlings))
}

fn recognise(bytes: Vec<u8>, kept: &Kept, options: &Options, handlings: &mut Handlings) -> Result<Understood, Unread> {
    let currency = options.currency;
    if let Some(invoice) = invoices::embedded(&bytes)? {
        let text = stockmesh_tables::text(&invoice)?;
        size::check_markup(&text)?;
        return Ok(xml::read(&text, "Factur-X")?);
    }
    if bytes.starts_with(b"PK\x03\x04") {
        return table(Opened::read(bytes)?, kept, options, handlings);
    }
    let Decoded { text, guess } = decode(&bytes)?;
    drop(bytes);
    let begins: String = text.trim_start().chars().take(HEADER).collect();
    // XML declares its encoding. MT940 and X12 have control bytes, and their lines may end within a letter.
    if let Some(guess) = &guess
        && (begins.starts_with('<') || guess.is_doubtful && !banks::is_mt940(&text) && !x12::is_x12(&begins))
    {
        return Err(guess.fault.clone().into());
    }
    let mut understood = if begins.to_uppercase().contains("<OFX>") {
        banks::ofx(&text, currency)?
    } else if x12::is_x12(&begins) {
        orders::x12(&text, kept, options, handlings)?
    } else if begins.starts_with('<') {
        xml::read(&text, "")?
    } else if banks::is_mt940(&text) {
        banks::mt940(&text)?
    } else if let Some(fault) = unsupported::text(&begins) {
        return Err(fault.into());
    } else {
        match (table(Opened::read(text.into_bytes())?, kept, options, handlings), &guess) {
            // Parcels would go to misspelt names and addresses.
            (Ok(Understood { content: Content::Orders(_), .. }), Some(guess)) => {
                return Err(guess.fault.clone().into());
            }
            (Err(unread), Some(guess)) => return Err(unread.with_remark(&guess.note)),
            (read, _) => read?,
        }
    };
    understood.notes.extend(guess.map(|guess| guess.note));
    Ok(understood)
}

/// Reads a table in the format that its columns identify.
fn table(opened: Opened, kept: &Kept, options: &Options, handlings: &mut Handlings) -> Result<Understood, Unread> {
    if let Some(layout) = banks::Layout::of(&opened, kept, options) {
        return Ok(banks::table(opened, &layout, options)?);
    }
    for (columns, read) in payouts::TABLES {
        if columns.fit(&opened) {
            let table = options.dated(columns.pick_from(opened)?)?;
            payouts::refuse_tests(&table)?;
            return Ok(read(&table, kept, options.currency).map_err(options::with_date_advice)?);
        }
    }
    if orders::is_export(&opened) {
        let table = options.dated(orders::COLUMNS.pick_from(opened)?)?;
        return Ok(orders::read(&table, kept, options, handlings).map_err(options::with_date_advice)?);
    }
    if let Some(layout) = banks::Layout::chosen(options) {
        // Its error names the columns that are missing.
        return Ok(banks::table(opened, &layout, options)?);
    }
    if let Some(why) = payouts::lacks(&opened) {
        return Err(Fault::file(why).into());
    }
    let begins: String = opened.first_row().chars().take(200).collect();
    let way_out = "`stockmesh-finance import` takes another bank's table with the names of its columns: --column date=…, amount=…, text=…";
    Err(Unread::Unknown(Fault::file(format!("its format is not known. It begins with {begins:?}; {KNOWN}. {way_out}"))))
}

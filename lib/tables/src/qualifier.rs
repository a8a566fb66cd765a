//! Finds columns that no importer's field reads, but that change the meaning of a row: ignoring one would import drafts, refunds or wrong amounts.
//!
//! A column counts only if one of its cells says something. `Status` that is `active` throughout, or a `Discount` of 0, needs no question.
//!
//! Must not know: the fields of any particular table.

use crate::fault::Fault;
use crate::grid::Grid;
use crate::heading::plain;
use crate::typed::{self, shown};

/// A way in which a column changes the meaning of its row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Qualifier {
    /// The row is a draft, archived or cancelled.
    Status,
    /// The row is a refund, a total, or the parent of other rows.
    RowKind,
    /// Amounts are in a currency of the row's own.
    Currency,
    /// Prices include tax, or none is charged.
    Tax,
    /// Prices are for several units.
    PriceUnit,
    /// Prices are before a discount.
    Discount,
    /// The row's tax rate or class, where no other column gives one.
    Rate,
    /// The row's price, where no other column gives one.
    Price,
}

/// The cells that make a column count.
enum Telling {
    /// All but these words.
    Except(&'static str),
    /// Only these words.
    Only(&'static str),
    /// All but 0 and no.
    Set,
}

const LIVE: &str =
    "active|live|published|publish|enabled|available|instock|open|ok|complete|completed|paid|sold|yes|y|true|1";
const NO_SALE: &str =
    "refund|refunded|return|void|voided|cancelled|canceled|credit|creditnote|total|subtotal|variable|variation|parent";

/// Each with its headings, as [`plain`] writes them.
const RULES: [(Qualifier, &str, Telling); 10] = [
    (
        Qualifier::Status,
        "status|itemstatus|productstatus|orderstatus|financialstatus|published|active|enabled|sellable",
        Telling::Except(LIVE),
    ),
    (Qualifier::Status, "archived|deleted|inactive|discontinued|draft|void|voided|cancelled|canceled", Telling::Set),
    (
        Qualifier::RowKind,
        "type|kind|rowtype|linetype|eventtype|transactiontype|receipttype|documenttype",
        Telling::Only(NO_SALE),
    ),
    (Qualifier::RowKind, "refund|refunded|isrefund|isreturn|returned", Telling::Set),
    (
        Qualifier::Currency,
        "currency|currencycode|ccy|curr|ordercurrency|pricecurrency|costcurrency|währung|devise",
        Telling::Set,
    ),
    (
        Qualifier::Tax,
        "taxincluded|vatincluded|includestax|includesvat|pricesincludetax|taxinclusive|taxexempt",
        Telling::Set,
    ),
    (Qualifier::Tax, "taxstatus|taxable|chargetax", Telling::Except("taxable|yes|y|true|1")),
    (
        Qualifier::PriceUnit,
        "per|priceper|priceunit|pricingunit|pricebasis|priceuom|pricequantity|priceqty|preiseinheit|pe",
        Telling::Except("1|each|ea|unit|piece|pc|pcs|item|stück|stk"),
    ),
    (
        Qualifier::Discount,
        "discount|discounts|discountamount|discountpercent|discountrate|linediscount|disc|rebate|rabatt|remise",
        Telling::Set,
    ),
    (Qualifier::Discount, "saleprice|onlinesaleprice|specialprice|offerprice", Telling::Set),
];

/// Words in the headings of columns of money. Other programs combine them freely: `SalesUnitPrice`, `Price tax excluded`, `YTD Debit`.
const PRICE_WORDS: &str = "price|prices|rrp|preis|verkaufspreis|prix";
const TAX_WORDS: &str = "tax|taxes|vat|gst|mwst|ust|steuer|steuersatz|tva";
const BALANCE_WORDS: &str = "balance|debit|credit|cost|saldo|soll|haben|solde|débit|crédit";
/// Beside these, such a word names no amount or rate: `VAT number`, `Credit card`.
const OTHER_WORDS: &str = "number|no|card|date|note|centre|center";

/// Part of every question, and of no other message.
const MARK: &str = " is not read, and may ";

fn is_among(list: &str, word: &str) -> bool {
    list.split('|').any(|one| one == word)
}

fn has_word(heading: &str, list: &str) -> bool {
    let mut spaced = String::new();
    for letter in heading.chars() {
        if letter.is_uppercase() && spaced.ends_with(char::is_lowercase) {
            spaced.push(' ');
        }
        spaced.push(letter);
    }
    // Unspaced too, for `MwSt`.
    let text = format!("{heading} {spaced}").to_lowercase();
    let has = |list: &str| text.split(|letter: char| !letter.is_alphabetic()).any(|word| is_among(list, word));
    has(list) && !has(OTHER_WORDS)
}

/// Whether a column looks like tax, price or balance, and holds anything but 0.
pub(crate) fn is_money(grid: &Grid, heading: usize, at: usize) -> bool {
    let title = grid.cell(heading, at);
    !title.starts_with('#')
        && [PRICE_WORDS, TAX_WORDS, BALANCE_WORDS].into_iter().any(|list| has_word(title, list))
        && (heading + 1..grid.len()).any(|row| Telling::Set.fits(grid.cell(row, at)))
}

impl Telling {
    fn fits(&self, cell: &str) -> bool {
        // WooCommerce publishes with 1, and marks drafts with -1.
        let word = if cell.ends_with("-1") { cell.to_owned() } else { plain(cell) };
        !word.is_empty()
            && match self {
                Self::Except(words) => !is_among(words, &word),
                Self::Only(words) => is_among(words, &word),
                Self::Set => word.contains(|letter| letter != '0') && typed::yes(cell) != Ok(false),
            }
    }
}

impl Qualifier {
    /// These concern every row of every table.
    pub const OF_ROWS: &'static [Self] = &[Self::Status, Self::RowKind];
    /// These concern an amount that was paid or booked.
    pub const OF_AMOUNTS: &'static [Self] = &[Self::Currency];
    /// These concern the price or the cost of a unit.
    pub const OF_PRICES: &'static [Self] = &[Self::Currency, Self::Tax, Self::PriceUnit, Self::Discount];

    /// Whether a fault's or a note's text asks about such a column.
    #[must_use]
    pub fn is_asked_in(text: &str) -> bool {
        text.contains(MARK)
    }

    fn effect(self) -> &'static str {
        match self {
            Self::Status => "mark rows that don't count",
            Self::RowKind => "mark rows of another kind",
            Self::Currency => "give the amounts another currency",
            Self::Tax => "change the tax in the prices",
            Self::PriceUnit => "say that a price is for several units",
            Self::Discount => "reduce the prices",
            Self::Rate => "hold the tax rates",
            Self::Price => "hold the prices",
        }
    }
}

/// The question about the unread column `at`, if it is one of `qualifiers`.
pub(crate) fn question(grid: &Grid, heading: usize, at: usize, qualifiers: &[Qualifier]) -> Option<Fault> {
    let title = grid.cell(heading, at);
    let name = plain(title);
    let named = RULES.iter().find(|(_, headings, _)| is_among(headings, &name));
    let (qualifier, telling) = match named {
        Some((qualifier, _, telling)) if qualifiers.contains(qualifier) => (*qualifier, telling),
        _ if has_word(title, PRICE_WORDS) => (Qualifier::Price, &Telling::Set),
        // A rate of 0 tells something.
        None if has_word(title, TAX_WORDS) => (Qualifier::Rate, &Telling::Except("")),
        _ => return None,
    };
    if !qualifiers.contains(&qualifier) {
        return None;
    }
    let row =
        (heading + 1..grid.len()).find(|row| grid.cell(*row, at) != title && telling.fits(grid.cell(*row, at)))?;
    let (effect, line, cell) = (qualifier.effect(), grid.line(row), shown(grid.cell(row, at)));
    let way_out = "correct the file, or put # before the heading to import without it";
    let message = format!("column {title}{MARK}{effect} (line {line} has {cell}): {way_out}");
    (!title.starts_with('#')).then(|| Fault::line(grid.line(heading), message))
}

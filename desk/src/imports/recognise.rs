//! Tells the kind of a file from its content.
//!
//! Must not know: the file's name, the person's roles.

use desk_base::sales::MAX_FILE_ROWS;
use kit::web::upload::{Limit, MAX_ROWS, check_rows};
use stockmesh_desk_core::data_migration::{Kind as MoveTable, fields_of};
use stockmesh_desk_core::sales::history;
use stockmesh_desk_core::suppliers::price_list::TELLING_HEADINGS;
use stockmesh_formats::kept::Kept;
use stockmesh_formats::{Content, Options, Unread};
use stockmesh_sheets::fields::{ITEM, RECEIPTS, UNITS};
use stockmesh_tables::{Choices, Columns, Faults, Field, Opened, Schema};
use stockmesh_types::Currency;

use super::columns::{self, has};
use super::kinds::{KINDS, Kind, Reader};
use super::texts as say;

const HEAD_BYTES: usize = 256 << 10;
const NAME: &str = "title|name|product name|item name|product|style name|description";
const SITE_HEADINGS: &str = "site|site name|store name|branch name|location name|site type|store type|opening hours|dispatch days|cut-off|capacity|orders a day";
const NO_SITE_HEADINGS: &str = "sku|item|barcode|quantity|on hand|minimum|customer|customer no|amount|date";
const RATES: &[Field] = &[Field::text("currency", "").required(), Field::number("rate", "").required()];

/// Tables that only other importers read, each with its name for people.
fn elsewhere() -> [(&'static str, &'static [Field]); 6] {
    [
        ("a till's receipts", RECEIPTS),
        ("exchange rates", RATES),
        ("an old system's open orders", fields_of(MoveTable::Orders)),
        ("an old system's open invoices", fields_of(MoveTable::Invoices)),
        ("an old system's gift cards", fields_of(MoveTable::GiftCards)),
        ("a journal, or an old system's balances", fields_of(MoveTable::Balances)),
    ]
}

pub fn of_content(content: &Content) -> Reader {
    match content {
        Content::Statements(_) => Reader::Statements,
        Content::Payouts(_) => Reader::Payouts,
        Content::Invoice(_) => Reader::Invoice,
        Content::Orders(_) => Reader::Orders,
    }
}

fn has_all(opened: &Opened, needed: &[&str]) -> bool {
    Columns { needed, optional: &[], numbers: &[], dates: &[] }.fit(opened)
}

/// The number of fields that a table has; 0 if it lacks a required one.
fn score(opened: &Opened, fields: &[Field]) -> usize {
    let fits = Schema::new(fields, &Choices::default()).is_ok_and(|schema| schema.fits(opened));
    if fits { fields.iter().filter(|field| has(opened, **field)).count() } else { 0 }
}

/// Whether a site is named in the row of headings. In any other row it is a value, as in most kinds of table.
fn has_site_column(file: &[u8], sites: &[String]) -> bool {
    let Some(table) = columns::table(file, &[ITEM], &Choices { is_lenient: true, ..Choices::default() }) else {
        return false;
    };
    let headings = table.heading();
    sites.iter().any(|site| headings.iter().any(|heading| UNITS.is_qualified_by(heading, site)))
}

/// Whether a table names products, and has a column for an option or one for each size.
fn has_variants(opened: &Opened) -> bool {
    const OPTION: &str = "option1 value|size|colour|color|farbe|größe|taille|couleur";
    has_all(opened, &[NAME, OPTION]) || has_all(opened, &[NAME, "s", "m", "l"])
}

/// Whether a table is the product export of WooCommerce, Square, Xero or PrestaShop.
fn is_shop_export(opened: &Opened) -> bool {
    has_all(opened, &["type", "sku", "name", "regular price"])
        || has_all(opened, &["item name", "variation name", "price"])
        || has_all(opened, &["item code", "sales unit price"])
        || has_all(opened, &["product id", "name", "reference"])
}

/// Whether a table names products with their suppliers.
fn has_suppliers(opened: &Opened) -> bool {
    has_all(opened, &[NAME, "supplier|supplier name|main supplier|lieferant|fournisseur"])
}

/// Whether a table names products with their tax, which only the reader of products turns into a class. It knows no special prices.
fn has_taxes(opened: &Opened) -> bool {
    const SPECIAL: &str = "channel|from|until|from date|until date|from quantity|country|customer group";
    has_all(opened, &[NAME, "vat|vat %|vat rate|vat code|tax|tax %|tax rate|tax code|mwst"])
        && !has_all(opened, &[SPECIAL])
}

/// The reader of a table, or the name of a table that can't be imported here.
fn of_table(file: &[u8], opened: &Opened, sites: &[String]) -> Option<Result<Reader, &'static str>> {
    // Shopify's products also have prices and stock. Only its inventory has locations, or the country of origin as `COO`.
    if has_all(opened, &["handle|url handle", "title"]) {
        let is_inventory = has_all(opened, &["sku", "location"]) || has_all(opened, &["sku", "coo"]);
        let products = if has_variants(opened) { Reader::Products } else { Reader::Migration(MoveTable::Items) };
        return Some(Ok(if is_inventory { Reader::Migration(MoveTable::Stock) } else { products }));
    }
    if is_shop_export(opened) {
        return Some(Ok(Reader::Products));
    }
    let found = if has(opened, ITEM) && has_site_column(file, sites) {
        Some(Ok(Reader::Migration(MoveTable::Stock)))
    } else {
        best_fit(opened)
    };
    match found {
        // Sales and orders have sizes and colours too.
        None | Some(Ok(Reader::Prices | Reader::Migration(MoveTable::Items | MoveTable::Stock)))
            if has_variants(opened) || has_suppliers(opened) =>
        {
            Some(Ok(Reader::Products))
        }
        Some(Ok(Reader::Prices | Reader::Migration(MoveTable::Items))) if has_taxes(opened) => {
            Some(Ok(Reader::Products))
        }
        _ => found,
    }
}

fn best_fit(opened: &Opened) -> Option<Result<Reader, &'static str>> {
    // Our own files may have such headings too, beside our SKUs.
    let is_from_supplier = has_all(opened, &[TELLING_HEADINGS]) && !has_all(opened, &["sku"]) && !has_variants(opened);
    // Customers have names and addresses too, and stock has sites.
    let is_of_sites = has_all(opened, &[SITE_HEADINGS]) && !has_all(opened, &[NO_SITE_HEADINGS]);
    let ours = KINDS
        .iter()
        .filter(|kind| kind.reader != Reader::Products)
        .filter(|kind| kind.reader != Reader::SupplierPrices || is_from_supplier)
        .filter(|kind| kind.reader != Reader::Sites || is_of_sites)
        .map(|kind| (score(opened, &kind.fields()), Ok(kind.reader)));
    let others = elsewhere().map(|(name, fields)| (score(opened, fields), Err(name)));
    // One known heading proves nothing. Of equal scores, prices win, since price lists often name their items; then the first.
    ours.chain(others)
        .filter(|(score, _)| *score > 1)
        .rev()
        .max_by_key(|(score, found)| (*score, *found == Ok(Reader::Prices)))
        .map(|(_, found)| found)
}

/// The first lines of a long text, which tell its kind as well as all would. Workbooks and UTF-16 can't be cut at a byte.
fn head(file: &[u8]) -> &[u8] {
    let start = file.get(..HEAD_BYTES).filter(|start| !start.starts_with(b"PK") && !start.contains(&0));
    start.and_then(|start| start.iter().rposition(|byte| *byte == b'\n')).map_or(file, |end| &file[..=end])
}

/// The highest limit that a file with these first rows can have. `None`: only [`check_size`] counts such a file.
pub fn limit(head: &[u8], chosen: Option<&Kind>) -> Option<Limit> {
    if head.strip_prefix("\u{feff}".as_bytes()).unwrap_or(head).trim_ascii_start().starts_with(b"<") {
        return Some(Limit::Elements(stockmesh_formats::MAX_PARTS));
    }
    stockmesh_formats::count_rows(head, MAX_ROWS).ok().filter(|rows| *rows > 0)?;
    let may_be_sales = match chosen {
        Some(kind) => kind.reader == Reader::Sales,
        None => score(&Opened::read(head.to_vec()).ok()?, history::FIELDS) > 1,
    };
    Some(Limit::Rows(if may_be_sales { MAX_FILE_ROWS } else { MAX_ROWS }))
}

/// Refuses a table with more rows than its kind may have, before it is read. Only a history of sales may be long. `chosen`: the kind, if known.
pub fn check_size(file: &[u8], chosen: Option<&Kind>, sites: &[String]) -> Result<(), String> {
    let count = |max_rows| stockmesh_formats::count_rows(file, max_rows).map_err(|fault| fault.to_string());
    let rows = count(MAX_ROWS)?;
    let is_of_sales = || match chosen {
        Some(kind) => kind.reader == Reader::Sales,
        None => kind(head(file), None, sites).is_ok_and(|kind| kind.reader == Reader::Sales),
    };
    let (rows, max_rows) =
        if rows > MAX_ROWS && is_of_sales() { (count(MAX_FILE_ROWS)?, MAX_FILE_ROWS) } else { (rows, MAX_ROWS) };
    check_rows(rows, max_rows).map_err(|fault| fault.to_string())
}

/// The kind of a file, or why there is none. `sites` are their names and ids.
pub fn kind(file: &[u8], currency: Option<Currency>, sites: &[String]) -> Result<&'static Kind, String> {
    let mut options = Options::default();
    options.currency = currency;
    let reader = match stockmesh_formats::read_with(file.to_vec(), &Kept::default(), &options) {
        Ok(understood) => of_content(&understood.content),
        Err(unread) => {
            let found = Opened::read(head(file).to_vec()).map(|opened| of_table(head(file), &opened, sites));
            match (found, unread) {
                (Ok(Some(Ok(reader))), Unread::Unknown(_)) => reader,
                // A known format with faults must not pass for a bank's own table.
                (Ok(Some(Ok(reader))), _) if reader != Reader::Statements => reader,
                (_, wrong @ Unread::Wrong(_)) => return Err(Faults::from(wrong).to_string()),
                (Ok(Some(Err(name))), _) => return Err(say::elsewhere(name)),
                (Ok(_), _) => return Err(say::UNKNOWN.to_owned()),
                (Err(fault), _) => return Err(fault.to_string()),
            }
        }
    };
    KINDS.iter().find(|kind| kind.reader == reader).ok_or_else(|| say::UNKNOWN.to_owned())
}

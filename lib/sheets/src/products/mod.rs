//! Reads the one spreadsheet that a retailer has, or the product export of Shopify, WooCommerce or Square: products with their variants,
//! prices, opening stock and suppliers.
//!
//! ```text
//!   Opened -- columns --> a role for each column -- rows --> entries -- group --> products -- checks --> ProductSheet
//! ```
//!
//! `None` and empty lists mean that the file says nothing, so an import leaves that value as it is.
//!
//! Must not know: which products exist.

mod buying;
mod checks;
mod columns;
mod group;
mod html;
mod rows;
#[cfg(test)]
mod shop_tests;
mod shops;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

pub use buying::BuyingTerms;
pub use columns::{Column, Role};
use rust_decimal::Decimal;
use stockmesh_proto::common::v1::{Pack, ScanCode};
use stockmesh_tables::{Fault, Faults, Opened, Table};
use stockmesh_types::Currency;

/// A site whose stock a file may hold. Files name it by either field.
#[derive(Clone, Debug)]
pub struct Site {
    /// The id, which the result uses.
    pub id: String,
    /// The name for people.
    pub name: String,
}

/// The business's facts and the user's choices for reading a file.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Currency of prices and costs. Amounts in another one are refused.
    pub currency: Currency,
    /// All sites.
    pub sites: Vec<Site>,
    /// Id of the site of quantities that name none. Not needed with a single site.
    pub stock_site: Option<String>,
    /// Roles that the user chose, by the column's position from 0.
    pub roles: BTreeMap<usize, Role>,
    /// Columns that are not recognised become attributes.
    pub keep_other_columns: bool,
    /// Replaces SKUs that are empty, invalid or shared. A file without any SKU always gets them made.
    pub make_skus: bool,
}

/// Stage of a product's life.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// Not for sale yet.
    Draft,
    /// For sale.
    Active,
    /// Sold until the stock is gone.
    PhasingOut,
    /// No longer for sale.
    Ended,
}

/// A product, from all of its rows.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Product {
    /// Line of its first row.
    pub line: u64,
    /// Style number, or Shopify's handle.
    pub style: Option<String>,
    /// Name, without the options.
    pub name: Option<String>,
    /// Brand, or Shopify's vendor.
    pub brand: Option<String>,
    /// Path of categories, the widest first.
    pub category: Option<Vec<String>>,
    /// Plain text, with line breaks.
    pub description: Option<String>,
    /// HTTP or HTTPS addresses, in the file's order.
    pub pictures: Vec<String>,
    /// In lower case.
    pub tax_class: Option<String>,
    /// Digits only.
    pub customs_code: Option<String>,
    /// Country code of two letters.
    pub origin: Option<String>,
    /// Stage of its life.
    pub status: Option<Status>,
    /// Further columns on which its rows agree, by name.
    pub attributes: BTreeMap<String, String>,
    /// Empty only if the file has no column about variants.
    pub variants: Vec<Variant>,
}

/// One thing that is stocked and sold.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Variant {
    /// Line of its row.
    pub line: u64,
    /// A valid item number, unique in the file.
    pub sku: String,
    /// The SKU was made of the style or name, and the options.
    pub is_sku_made: bool,
    /// Names and values. All variants of a product have the same names.
    pub options: Vec<(String, String)>,
    /// An empty list clears them: the cell holds a dash.
    pub barcodes: Option<Vec<ScanCode>>,
    /// An empty list clears them.
    pub packs: Option<Vec<Pack>>,
    /// Above 0. Shops write 0 for goods that nobody weighed, which is read as `None`.
    pub weight_grams: Option<i64>,
    /// Selling price.
    pub price_minor: Option<i64>,
    /// Former price, shown beside a reduced one.
    pub compare_at_minor: Option<i64>,
    /// Tax rate, in parts per million.
    pub tax_ppm: Option<u32>,
    /// Cost of a unit in major units, which may have more decimals than the currency.
    pub cost: Option<Decimal>,
    /// Address of its own picture, which is among the product's too.
    pub picture: Option<String>,
    /// Units by site id, never below 0.
    pub stock: BTreeMap<String, i64>,
    /// Further columns in which the product's rows differ.
    pub attributes: BTreeMap<String, String>,
}

/// A file that was read.
#[derive(Clone, Debug)]
pub struct ProductSheet {
    /// Every column, in the file's order.
    pub columns: Vec<Column>,
    /// Products of the good rows, in the file's order.
    pub products: Vec<Product>,
    /// Problems of the rows that are left out, by line. Line 0: the columns need other roles, and nothing is read.
    pub faults: Vec<Fault>,
    /// Doubts that leave no product out. Each kind is told once, with its first line and a count.
    pub warnings: Vec<Fault>,
    /// `None`: the heading of the prices does not say.
    pub prices_include_tax: Option<bool>,
    /// The cells, for [`Table::bad_rows`] and [`Table::notes`].
    pub table: Table,
}

impl ProductSheet {
    /// Gives a weight to the new variants that have none.
    pub fn weigh(&mut self, is_new: impl Fn(&str) -> bool, grams: i64) {
        let variants = self.products.iter_mut().flat_map(|product| &mut product.variants);
        for variant in variants.filter(|variant| variant.weight_grams.is_none() && is_new(&variant.sku)) {
            variant.weight_grams = Some(grams);
        }
    }
}

/// Collects faults and warnings under the file's headings.
struct Problems<'a> {
    columns: &'a [Column],
    faults: Vec<Fault>,
    /// First line and count, by field and message.
    warnings: BTreeMap<(&'static str, &'static str), (u64, usize)>,
}

impl Problems<'_> {
    fn fault(&self, line: u64, field: &str, message: String) -> Fault {
        let column = columns::heading_of(self.columns, field).unwrap_or_default().to_owned();
        Fault { column, ..Fault::line(line, message) }
    }

    fn refuse(&mut self, line: u64, field: &str, message: String) {
        self.faults.push(self.fault(line, field, message));
    }

    fn warn(&mut self, line: u64, field: &'static str, message: &'static str) {
        let (first, count) = self.warnings.entry((field, message)).or_insert((line, 0));
        *first = line.min(*first);
        *count += 1;
    }

    fn finish(mut self) -> (Vec<Fault>, Vec<Fault>) {
        let mut warnings = Vec::new();
        for ((field, message), (line, count)) in &self.warnings {
            let more = if *count > 1 { format!(" (and {} more)", count - 1) } else { String::new() };
            warnings.push(self.fault(*line, field, format!("{message}{more}")));
        }
        warnings.sort();
        self.faults.sort();
        self.faults.dedup();
        (self.faults, warnings)
    }
}

/// Reads a table of products. Headings that are not recognised are no error, so that the user can map them.
///
/// # Errors
/// The file is empty, or several of its sheets hold such a table.
pub fn read(opened: Opened, settings: &Settings) -> Result<ProductSheet, Faults> {
    read_with_buying(opened, settings).map(|(sheet, _)| sheet)
}

/// Like [`read`], with the buying terms of the variants that have any, by SKU.
///
/// # Errors
/// As for [`read`].
pub fn read_with_buying(
    opened: Opened,
    settings: &Settings,
) -> Result<(ProductSheet, BTreeMap<String, BuyingTerms>), Faults> {
    let (columns, table, questions) = columns::map(opened, settings)?;
    let mut problems =
        Problems { columns: &columns, faults: columns::mistakes(&columns, &settings.sites), warnings: BTreeMap::new() };
    let (mut products, mut terms) = (Vec::new(), BTreeMap::new());
    if problems.faults.is_empty() {
        let layout = rows::Layout::new(&columns, settings);
        let mut entries = rows::read(&table, &layout, &mut problems);
        let by_line = entries.iter_mut().map(|entry| (entry.product.line, std::mem::take(&mut entry.buying))).collect();
        let groups = group::group(entries, &layout, &mut problems);
        let of_variants = buying::of_variants(&groups, &by_line);
        products = checks::accept(groups, &mut problems);
        terms = buying::by_sku(of_variants, &mut problems);
    }
    let (faults, warnings) = problems.finish();
    let warnings = [questions, warnings].concat();
    let prices_include_tax = columns::heading_of(&columns, "price").and_then(columns::includes_tax);
    Ok((ProductSheet { columns, products, faults, warnings, prices_include_tax, table }, terms))
}

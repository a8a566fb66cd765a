//! The list of products, and its export with one row for each variant, which the import reads back.

use desk_base::sites::ALL_SITES;
use kit::store::{Connection, Stop, params};
use kit::web::locale::Locale;
use kit::web::request::Visitor;
use kit::web::{Batch, Cell, Column, ExportFormat, Field, Head, List, ListPage, Reply, Selection, Table, export_menu};
use maud::html;
use stockmesh_desk_core::items::{Product, Status};
use stockmesh_office_proto::v1::Category;
use stockmesh_proto::desk::v1::Price;
use stockmesh_types::Reject;

use super::components::{
    category_options, category_path, counted, products, sections, status, status_badge, thumb, title,
};
use super::figures::{each_minor, level};
use super::{bulk, changes, form, group, item, labels};
use crate::items;
use crate::prices::{self, CurrentPrices};

pub const ADDRESS: &str = "/items";
const IMPORT: &str = "/items/import";

const QUERY: Field = Field::search("q", "Name, brand, SKU or barcode");
const LIST: List = List {
    views: &[
        ("all", "All", "status <> ''"),
        ("active", "Active", "status = 'active'"),
        ("draft", "Draft", "status = 'draft'"),
        ("phasing_out", "Phasing out", "status = 'phasing_out'"),
        ("ended", "Archived", "status = 'ended'"),
    ],
    filters: &[(QUERY, "")],
    empty: "No items yet",
};
/// A category includes those below it.
const IN_CATEGORY: &str = "category_id IN (WITH RECURSIVE below(id) AS (SELECT category_id FROM item_category \
    WHERE category_id = ? UNION SELECT child.category_id FROM item_category AS child JOIN below \
    ON child.parent_id = below.id) SELECT id FROM below)";
const BRANDS: &str = "SELECT DISTINCT brand FROM item_product WHERE brand <> '' ORDER BY brand LIMIT 2000";
const HEADINGS: &str = "style number,name,brand,category,description,status,sku,option1 name,option1 value,\
    option2 name,option2 value,option3 name,option3 value,barcode,weight_grams,tax_class,customs_code,origin,price,currency";

/// The categories and brands that the list filters by.
pub struct Filters {
    pub categories: Vec<Category>,
    brands: Vec<String>,
}

impl Filters {
    pub async fn load(visitor: &Visitor) -> Result<Self, Reject> {
        let read = |connection: &Connection| {
            Ok(Self { categories: items::categories(connection)?, brands: connection.all(BRANDS, params![])? })
        };
        visitor.desk.readers.read(read).await
    }

    fn options(&self) -> [Vec<(&str, &str)>; 2] {
        let brands = self.brands.iter().map(|brand| (brand.as_str(), brand.as_str()));
        [category_options(&[], &self.categories), brands.collect()]
    }

    /// Ids of the first `most` products that match the address's view and filters.
    pub async fn matching(&self, visitor: &Visitor, most: usize) -> Result<Vec<String>, Reject> {
        let mut selection = open(visitor, Table::<()>::new(), &self.options())?.selection();
        selection.size = most;
        visitor.desk.readers.read(move |connection| Ok(select(connection, selection)?.rows)).await
    }
}

fn open<'a, R>(
    visitor: &'a Visitor,
    table: Table<'a, R>,
    [categories, brands]: &'a [Vec<(&'a str, &'a str)>; 2],
) -> Result<ListPage<'a, R>, Reject> {
    let category = Field::choice("category", "Category", categories);
    LIST.open_with(visitor, table, &[(category, IN_CATEGORY), (Field::choice("brand", "Brand", brands), "brand = ?")])
}

fn select(connection: &Connection, selection: Selection) -> Result<Batch<String>, Stop> {
    let selection = selection.matching(connection, &QUERY, items::PRODUCT_INDEX, "item_product.product_id")?;
    selection.select(connection, "item_product", &["product_id"], |row| Ok([row.get::<String>("product_id")?]))
}

struct Row {
    product: Product,
    available: i64,
    /// One for each variant.
    prices: Vec<Option<Price>>,
}

/// A file has the regular prices, since importing it would make an offer last for good.
async fn load(visitor: &Visitor, selection: Selection, is_file: bool) -> Result<Batch<Row>, Reject> {
    let current = CurrentPrices::for_visitor(visitor).await?;
    let read = move |connection: &Connection| {
        let (Batch { rows: ids, next_page_token }, mut rows) = (select(connection, selection)?, Vec::new());
        for id in ids {
            let Some(product) = items::product(connection, &id)?.map(Product::in_size_order) else { continue };
            let (mut available, mut prices) = (0, Vec::new());
            for variant in &product.variants {
                available += level(connection, variant, ALL_SITES)?.available;
                prices.push(match &current {
                    Some(current) if is_file => current.regular(connection, &variant.item)?,
                    Some(current) => current.get(connection, &variant.item, "")?,
                    None => None,
                });
            }
            rows.push(Row { product, available, prices });
        }
        Ok(Batch { rows, next_page_token })
    };
    visitor.desk.readers.read(read).await
}

/// The cells of each variant, in the order of [`HEADINGS`].
fn file_rows(Row { product, prices, .. }: &Row, categories: &[Category]) -> Vec<Vec<Cell>> {
    let (options, own) = (product.options(), &product.values);
    // The import gives one status to all variants, so it must keep those that differ.
    let shared = product.status().filter(|first| product.variants.iter().all(|variant| variant.status() == *first));
    let mut rows = Vec::new();
    for (variant, price) in product.variants.iter().zip(prices) {
        let barcodes = variant.values.get("barcodes").replace('\n', " ");
        let mut texts = vec![product.id.as_str(), product.name(), own.get("brand")];
        texts.extend([category_path(categories, own.get("category")), own.get("description")]);
        texts.extend([shared.map_or("", |first| status(first).1), variant.sku()]);
        for at in 0..3 {
            texts.extend(options.get(at).map_or(["", ""], |name| [*name, variant.option(name)]));
        }
        texts.push(&barcodes);
        texts.extend(["weight_grams", "tax_class", "customs_code", "origin"].map(|name| variant.values.get(name)));
        let mut cells: Vec<Cell> = texts.into_iter().map(Cell::text).collect();
        if let Some(price) = price {
            cells.extend([Cell::money(each_minor(price), &price.currency_code), Cell::text(&price.currency_code)]);
        }
        rows.push(cells);
    }
    rows
}

async fn load_file(visitor: &Visitor, filters: &Filters, selection: Selection) -> Result<Batch<Vec<Cell>>, Reject> {
    let Batch { rows, next_page_token } = load(visitor, selection, true).await?;
    Ok(Batch { rows: rows.iter().flat_map(|row| file_rows(row, &filters.categories)).collect(), next_page_token })
}

async fn export(visitor: &Visitor, filters: &Filters) -> Reply {
    let (mut table, options) = (Table::<Vec<Cell>>::new(), filters.options());
    for (at, heading) in HEADINGS.split(',').enumerate() {
        let column = Column::export_only(heading);
        let column = if matches!(heading, "name" | "brand") { column.sort(heading) } else { column };
        table = table.column(column, move |cells| cells.get(at).cloned().unwrap_or_default());
    }
    let list = open(visitor, table, &options)?.sorted_by("name")?;
    list.export("items", |selection| load_file(visitor, filters, selection)).await
}

fn price_range(locale: &Locale, prices: &[Option<Price>]) -> String {
    let mut known: Vec<&Price> = prices.iter().flatten().collect();
    known.sort_by_key(|price| each_minor(price));
    let ends = known.first().into_iter().chain(known.last());
    let mut shown: Vec<String> = ends.map(|price| locale.money(each_minor(price), &price.currency_code)).collect();
    shown.dedup();
    if shown.is_empty() { "No price".to_owned() } else { shown.join(" – ") }
}

fn table<'a>(visitor: &'a Visitor, categories: &'a [Category]) -> Table<'a, Row> {
    let table = Table::<Row>::new()
        .column(Column::new("Product", "name").sort("name"), |Row { product, .. }| {
            let note = match product.variants.as_slice() {
                [only] => only.sku().to_owned(),
                all => counted(all.len(), "variant", "variants"),
            };
            Cell::text(title(product)).shown(html! {
                span.thing {
                    (thumb(product.values.get("pictures")))
                    span.what { a href=(item::link(&product.id)) { (title(product)) } " " small { (note) } }
                }
            })
        })
        .column("Status", |row| Cell::markup(status_badge(row.product.status().unwrap_or(Status::Draft))))
        .column("Category", move |row| Cell::text(category_path(categories, row.product.values.get("category"))))
        .column(Column::new("Brand", "brand").sort("brand"), |row| Cell::text(row.product.values.get("brand")))
        .column("Available", |row| Cell::number(row.available));
    if !visitor.client().may(prices::SHOW) {
        return table;
    }
    let price = Column::page_only("Price").class("number");
    table.column(price, move |row| Cell::text(price_range(&visitor.locale, &row.prices)))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(items::SHOW)?;
    let filters = Filters::load(&visitor).await?;
    if ExportFormat::of(&visitor.query)?.is_some() {
        return export(&visitor, &filters).await;
    }
    let (options, may_edit) = (filters.options(), visitor.client().may(items::SUBMIT));
    let list = open(&visitor, table(&visitor, &filters.categories), &options)?.sorted_by("name")?;
    let batch = load(&visitor, list.selection(), false).await?;
    let stored = visitor.desk.readers.read(|connection| Ok(items::counts(connection)?)).await?;
    let to_approve = if may_edit { changes::to_approve(&visitor).await?.count } else { 0 };
    let count = |of: Status| stored.get(of.word()).and_then(|count| i64::try_from(*count).ok()).unwrap_or(0);
    let mut counts = Status::ALL.map(|of| (of.word(), count(of))).to_vec();
    let all: i64 = Status::ALL.into_iter().map(count).sum();
    counts.push(("all", all));
    let buttons = html! {
        @if may_edit {
            button.main formaction=(bulk::ADDRESS) formmethod="get" { "Change" }
            button formaction=(group::ADDRESS) formmethod="get" { "Group as variants" }
        }
        button formaction=(labels::ADDRESS) formmethod="get" { "Print labels" }
    };
    let mut list = list.counts(&counts);
    // Only the auditor sees changes without making any, and is offered no form.
    if may_edit || !visitor.client().may(items::SHOW_CHANGES) {
        list = list.bulk(ADDRESS, |row| row.product.id.clone(), buttons);
    }
    let all_matching = visitor.query.address_with(bulk::ADDRESS, &[("all", "1"), ("sort", "")]);
    let head = Head::new("Items")
        .line(html! {
            (products(all)) ", " (count(Status::Active)) " active."
            @if to_approve > 0 {
                " " a href=(changes::LIST_ADDRESS) { (counted(to_approve, "change awaits", "changes await")) " your approval" } "."
            }
        })
        .actions(html! {
            (export_menu(&visitor))
            @if may_edit {
                @if !batch.rows.is_empty() { a.button href=(all_matching) { "Change all matching" } }
                a.button href=(IMPORT) { "Import" }
                a.button.main href=(form::NEW) { "New item" }
            }
        });
    let first_step = html! { @if may_edit { a.button href=(IMPORT) { "Import your spreadsheet" } } };
    Ok(visitor.page(head, html! { (sections(&visitor)) (list.card(&batch, first_step)) }))
}

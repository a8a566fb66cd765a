//! A supplier's items with today's prices, and the suppliers on an item's page.

use std::collections::BTreeMap;

use desk_base::sales::today;
use desk_catalog::promotions::UnitCost;
use kit::store::Connection;
use kit::store::StoreError;
use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor, address};
use kit::web::texts::count;
use kit::web::{
    Batch, Cell, Column, Field, Head, List, Reply, Selection, Table, Tone, badge, card, export_menu, link_row,
};
use maud::{Html, html};
use stockmesh_desk_core::suppliers::prices;
use stockmesh_office_proto::v1::{SetSupplierItemsRequest, SupplierItem, SupplierPrice};
use stockmesh_replenishment::PriceBreak;
use stockmesh_service::clock::now_ms;
use stockmesh_types::LogTime;
use stockmesh_types::{BusinessDate, Reject};

use super::{item_form, link, load, status_badge, supplier_tabs};
use crate::suppliers::offers::{self, SET_ITEMS};
use crate::suppliers::{self, READ};

pub const ADDRESS: &str = "/suppliers/items";

const LIST: List = List {
    views: &[],
    filters: &[(
        Field::search("q", "Name, SKU or their number"),
        "lower(item || ' ' || supplier_sku || ' ' || coalesce(name, '')) LIKE ? ESCAPE '!'",
    )],
    empty: "No items yet",
};

struct Row {
    offer: SupplierItem,
    name: String,
}

/// The price of the smallest quantity, with the breaks and the next change below it.
fn price_cell(locale: &Locale, offer: &SupplierItem, today: BusinessDate) -> Cell {
    let (breaks, date) = (prices(offer, today).breaks, today.to_string());
    let step = |one: &PriceBreak| {
        format!(
            "{} from {} units",
            locale.money(one.pack_price_minor, &offer.currency_code),
            locale.number(one.from_units)
        )
    };
    let mut notes: Vec<String> = breaks.iter().filter(|one| one.from_units > 1).map(step).collect();
    let next = offer.prices.iter().find(|price| price.first_date > date);
    notes.extend(next.map(|price| format!("changes {}", locale.day(&price.first_date))));
    let cell = match breaks.first() {
        Some(first) => Cell::money(first.pack_price_minor, &offer.currency_code),
        None => Cell::markup(badge(Tone::Care, "No price")),
    };
    cell.note(notes.join(" · "))
}

#[rustfmt::skip]
fn table(locale: &Locale, today: BusinessDate, may_edit: bool) -> Table<'_, Row> {
    Table::<Row>::new()
        .column(Column::export_only("our_sku"), |row| Cell::sku(&row.offer.item))
        .column(Column::new("Item", "name"), move |Row { offer, name }| {
            let cell = if name.is_empty() { Cell::sku(&offer.item) } else { Cell::text(name).sku_note(&offer.item) };
            if may_edit { cell.link(item_form::link(&offer.supplier_id, &offer.item)) } else { cell }
        })
        .column(Column::new("Their number", "supplier_sku").sort("supplier_sku"), |row| Cell::text(&row.offer.supplier_sku))
        .column(Column::new("Preferred", "preferred"), |row| Cell::text(if row.offer.is_preferred { "Yes" } else { "No" }))
        .column(Column::new("Pack size", "pack_size"), |row| Cell::number(row.offer.pack_units))
        .column(Column::new("Minimum units", "minimum_units"), |row| Cell::number(row.offer.minimum_units))
        .column(Column::page_only("Pack price"), move |row| price_cell(locale, &row.offer, today))
        .column(Column::export_only("pack_price"), |row| exported(row, |price| Cell::money(price.pack_price_minor, &row.offer.currency_code)))
        .column(Column::export_only("currency"), |row| Cell::text(&row.offer.currency_code))
        .column(Column::export_only("from_units"), |row| exported(row, |price| Cell::number(price.from_units)))
        .column(Column::export_only("valid_from"), |row| exported(row, |price| Cell::day(&price.first_date)))
        .column(Column::export_only("valid_until"), |row| exported(row, |price| Cell::day(&price.last_date)))
}

fn exported(row: &Row, cell: impl Fn(&SupplierPrice) -> Cell) -> Cell {
    row.offer.prices.first().map_or_else(|| Cell::text(""), cell)
}

/// An export has a row for each price, so that it can be imported again.
async fn rows(visitor: &Visitor, selection: Selection) -> Result<Batch<Row>, Reject> {
    let selection = selection.and("supplier_id = ?", &visitor.query.get("id"));
    let read = move |connection: &Connection| {
        selection.select(connection, "supplier_item LEFT JOIN catalog_item USING (item)", &["item"], |row| {
            let (offer, name) =
                (row.message::<SupplierItem>("offer")?, row.get::<Option<String>>("name")?.unwrap_or_default());
            if selection.export.is_none() || offer.prices.is_empty() {
                return Ok(vec![Row { offer, name }]);
            }
            let single =
                |price| Row { offer: SupplierItem { prices: vec![price], ..offer.clone() }, name: name.clone() };
            Ok(offer.prices.iter().cloned().map(single).collect())
        })
    };
    visitor.desk.readers.read(read).await
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(READ)?;
    let supplier = load(&visitor).await?;
    let may_edit = visitor.client().may(SET_ITEMS) && !supplier.currency_code.is_empty();
    let mut list = LIST.open(&visitor, table(&visitor.locale, today(&visitor.desk), may_edit))?;
    if list.is_export() {
        return list.export("supplier-prices", |selection| rows(&visitor, selection)).await;
    }
    if may_edit {
        let buttons = html! { button name="do" value="prefer" { "Prefer this supplier" } button name="do" value="remove" { "Remove" } };
        list = list.bulk(&link(ADDRESS, &supplier), |row| row.offer.item.clone(), buttons);
    }
    let batch = rows(&visitor, list.selection()).await?;
    let import = address("/imports", &[("kind", "supplier-prices"), ("supplier", &supplier.supplier_id)]);
    let import = html! { @if may_edit { a.button href=(import) { "Import price list" } } };
    let actions = html! {
        (export_menu(&visitor)) (import) @if may_edit { a.button.main href=(link(item_form::ADDRESS, &supplier)) { "Add item" } }
    };
    let head = Head::new(&supplier.name).badges(status_badge(&supplier)).actions(actions);
    Ok(visitor.page(head, html! { (supplier_tabs(&supplier, 1)) (list.card(&batch, import)) }))
}

pub async fn bulk(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET_ITEMS)?;
    let removes = form.get("do") == "remove";
    let act = |_, item: String| {
        let (supplier_id, by) = (visitor.query.get("id").to_owned(), visitor.credentials.caller.principal().clone());
        visitor.desk.writer.run(move |connection| {
            let kept = offers::offer(connection, &supplier_id, &item)?.filter(|_| !removes);
            let items = kept.into_iter().map(|offer| SupplierItem { is_preferred: true, ..offer }).collect();
            let remove = if removes { vec![item] } else { Vec::new() };
            offers::set(connection, &by, SetSupplierItemsRequest { supplier_id, items, remove }).map(drop)
        })
    };
    let done = |items: usize| {
        format!("{} {}", count(items as i64, "item", "items"), if removes { "removed" } else { "preferred" })
    };
    Ok(visitor.finish_bulk(&form, ADDRESS, act, done).await)
}

/// The active suppliers of a product's variants; empty if there are none.
pub async fn card_of_items(visitor: &Visitor, items: Vec<String>) -> Result<Html, Reject> {
    if !visitor.client().may(READ) {
        return Ok(html! {});
    }
    let read = move |connection: &Connection| {
        let mut by_supplier: BTreeMap<String, Vec<SupplierItem>> = BTreeMap::new();
        for item in &items {
            for offer in suppliers::offers(connection, item)? {
                by_supplier.entry(offer.supplier_id.clone()).or_default().push(offer);
            }
        }
        Ok((suppliers::names(connection, by_supplier.keys())?, by_supplier))
    };
    let ((names, by_supplier), today) = (visitor.desk.readers.read(read).await?, today(&visitor.desk));
    let entry = |id: &String, offers: &[SupplierItem]| {
        let (item, note) = match offers {
            [only] => {
                let first = prices(only, today).breaks.into_iter().next();
                let price = first.map_or("No price".to_owned(), |one| {
                    visitor.locale.money(one.pack_price_minor, &only.currency_code)
                });
                (only.item.as_str(), format!("{price} for {}", count(only.pack_units, "unit", "units")))
            }
            several => ("", format!("{} variants", several.len())),
        };
        let end = html! { @if offers.iter().any(|offer| offer.is_preferred) { (badge(Tone::Info, "Preferred")) } };
        link_row(&address(ADDRESS, &[("id", id), ("q", item)]), names.get(id).unwrap_or(id), note, end)
    };
    let rows = html! { ul.rows { @for (id, offers) in &by_supplier { (entry(id, offers)) } } };
    Ok(html! { @if !by_supplier.is_empty() { (card("Suppliers", rows)) } })
}

/// Today's price of the first supplier who has one in this currency.
pub fn unit_cost(connection: &Connection, item: &str, currency: &str) -> Result<Option<UnitCost>, StoreError> {
    let offers = suppliers::offers(connection, item)?;
    Ok(offers.iter().filter(|offer| offer.currency_code == currency).find_map(|offer| {
        let prices = prices(offer, LogTime(now_ms()).date());
        Some(UnitCost { minor: prices.breaks.first()?.pack_price_minor, units: prices.pack() })
    }))
}

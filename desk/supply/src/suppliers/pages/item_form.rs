//! The form for one item of a supplier, with its prices.

use desk_catalog::items::catalog;
use kit::store::Connection;
use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Editor, Entries, Field, Head, Reply, Table, card, link_row};
use maud::html;
use stockmesh_desk_core::suppliers::{MAX_DAYS, MAX_PACK_UNITS};
use stockmesh_office_proto::v1::{SetSupplierItemsRequest, Supplier, SupplierItem, SupplierPrice};
use stockmesh_types::{MAX_QUANTITY, Reason, Reject};

use super::{items, load};
use crate::suppliers::offers::{self, SET_ITEMS};

pub const ADDRESS: &str = "/suppliers/item";

const FIND: Field = Field::text("q", "Name, SKU or barcode");
const NUMBER: Field = Field::text("supplier_sku", "Their item number").optional();
const PACK: Field =
    Field::number("pack_units", "Units in a pack", 1, MAX_PACK_UNITS).hint("Orders are for whole packs.");
const MINIMUM: Field = Field::number("minimum_units", "Minimum units", 0, MAX_QUANTITY).optional();
const LEAD_TIME: Field = Field::number("lead_time_days", "Lead time in working days", 0, MAX_DAYS)
    .optional()
    .hint("If it differs from the supplier's.");
const PREFERRED: Field = Field::checkbox("is_preferred", "Preferred supplier of this item");
/// The summary of the item that the form began with.
const SEEN: Field = Field::hidden("seen");
const LINES: &str = "prices";
const KEY: Field = Field::hidden("key");
const FROM_UNITS: Field = Field::number("from_units", "From units", 1, MAX_QUANTITY).optional();
const PRICE: Field = Field::money("price", "Pack price").path("pack_price_minor");
const FIRST_DATE: Field = Field::date("first_date", "Valid from").optional();
const LAST_DATE: Field = Field::date("last_date", "Valid until").optional();

pub fn link(supplier_id: &str, item: &str) -> String {
    address(ADDRESS, &[("id", supplier_id), ("item", item)])
}

fn line_key(at: usize) -> String {
    format!("price {}", at + 1)
}

fn filled(locale: &Locale, offer: &SupplierItem) -> Editor {
    let unless_zero = |number: i64| if number == 0 { String::new() } else { number.to_string() };
    let mut editor = Editor::new(locale)
        .with(&NUMBER, &offer.supplier_sku)
        .with(&PACK, offer.pack_units.max(1).to_string())
        .with(&MINIMUM, unless_zero(offer.minimum_units))
        .with(&LEAD_TIME, unless_zero(offer.lead_time_days.into()))
        .with(&PREFERRED, if offer.is_preferred { "yes" } else { "" })
        .with(&SEEN, offers::summary(offer));
    for (at, price) in offer.prices.iter().enumerate() {
        for (field, value) in [
            (KEY, line_key(at)),
            (FROM_UNITS, price.from_units.to_string()),
            (PRICE, locale.decimal(&Locale::plain(price.pack_price_minor, &offer.currency_code))),
            (FIRST_DATE, price.first_date.clone()),
            (LAST_DATE, price.last_date.clone()),
        ] {
            editor = editor.with(&Field::hidden(&format!("{LINES}[{at}].{}", field.name)), value);
        }
    }
    if offer.prices.is_empty() {
        editor = editor.with_first_line(&line_key(0));
    }
    editor.with_lines(LINES, &KEY)
}

async fn page(visitor: &Visitor, supplier: &Supplier, editor: &Editor) -> Reply {
    let item = visitor.query.get("item");
    let name = catalog::fresh_names(&visitor.desk, [item.to_owned()].into()).await?.remove(item);
    let name = name.ok_or_else(|| Reject::new(Reason::UnknownItem, "this item is not in the catalogue"))?;
    let table = [FROM_UNITS, PRICE, FIRST_DATE, LAST_DATE]
        .into_iter()
        .fold(Table::<Entries>::new(), |table, field| table.column(field.label, move |line| line.cell(&field)));
    let terms = html! { div.body { @for field in [NUMBER, PACK, MINIMUM, LEAD_TIME, PREFERRED, SEEN] { (editor.field(&field)) } } };
    let prices = html! {
        (editor.lines_table(table))
        footer { button name="add" value=(line_key(editor.lines().len())) { "Add price" } }
    };
    let content = html! {
        div.split.flip { (card("Terms", terms)) (card(&format!("Prices in {}, without VAT", supplier.currency_code), prices)) }
        (editor.savebar("Existing orders keep their prices.", "Save"))
    };
    let line = html! { (visitor.locale.sku(item)) " from " a href=(super::link(items::ADDRESS, supplier)) { (supplier.name) } };
    let head = Head::new(if name.is_empty() { item } else { &name }).line(line);
    Ok(visitor.page(head, editor.form(&link(&supplier.supplier_id, item), content)))
}

async fn picker(visitor: &Visitor, supplier: &Supplier) -> Reply {
    let editor = Editor::submitted(&visitor.locale, &visitor.query);
    let hits = catalog::pick(&visitor.desk, editor.get(&FIND)).await?;
    let content = html! {
        div.body { (editor.chooser(ADDRESS, &[Field::hidden("id"), FIND])) }
        ul.rows { @for hit in &hits { (link_row(&link(&supplier.supplier_id, &hit.key), &hit.title, &hit.note, "")) } }
        @if hits.is_empty() && !editor.get(&FIND).is_empty() { p.empty { "No item matches." } }
    };
    Ok(visitor.page(Head::new("Add item").line(&supplier.name), card("Find the item", content)))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SET_ITEMS)?;
    let supplier = load(&visitor).await?;
    let (id, item) = (supplier.supplier_id.clone(), visitor.query.get("item").to_owned());
    if item.is_empty() {
        return picker(&visitor, &supplier).await;
    }
    let offer = visitor.desk.readers.read(move |connection| Ok(offers::offer(connection, &id, &item)?)).await?;
    page(&visitor, &supplier, &filled(&visitor.locale, &offer.unwrap_or_default())).await
}

async fn submit(visitor: &Visitor, supplier: &Supplier, editor: &Editor) -> Result<(), Reject> {
    let price = |line: &Entries| {
        Ok(SupplierPrice {
            from_units: line.number(&FROM_UNITS)?,
            pack_price_minor: line.money(&PRICE, &supplier.currency_code)?,
            first_date: line.text(&FIRST_DATE)?,
            last_date: line.text(&LAST_DATE)?,
        })
    };
    let offer = SupplierItem {
        item: visitor.query.get("item").to_owned(),
        supplier_sku: editor.text(&NUMBER)?,
        pack_units: editor.number(&PACK)?,
        minimum_units: editor.number(&MINIMUM)?,
        lead_time_days: editor.number(&LEAD_TIME)?.try_into().unwrap_or(0),
        is_preferred: editor.is_ticked(&PREFERRED),
        prices: editor.lines().iter().map(price).collect::<Result<_, Reject>>()?,
        ..SupplierItem::default()
    };
    let (supplier_id, seen) = (supplier.supplier_id.clone(), editor.get(&SEEN).to_owned());
    let by = visitor.credentials.caller.principal().clone();
    let write = move |connection: &Connection| {
        let before = offers::offer(connection, &supplier_id, &offer.item)?.unwrap_or_default();
        let request = SetSupplierItemsRequest { supplier_id, items: vec![offer], remove: Vec::new() };
        // A second click changes nothing, and so passes.
        if offers::set(connection, &by, request)? > 0 && offers::summary(&before) != seen {
            return Err(Reject::new(
                Reason::RevisionChanged,
                "somebody has changed this item meanwhile: open it again",
            )
            .into());
        }
        Ok(())
    };
    visitor.desk.writer.run(write).await
}

pub async fn save(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET_ITEMS)?;
    let (supplier, editor) = (load(&visitor).await?, Editor::submitted(&visitor.locale, &form).with_lines(LINES, &KEY));
    if editor.is_saved() {
        let Err(reject) = submit(&visitor, &supplier, &editor).await else {
            return Ok(visitor.finish(&super::link(items::ADDRESS, &supplier), Ok(Flash::done("Saved"))));
        };
        let field = reject.field.trim_start_matches("items[0].").to_owned();
        editor.refuse(reject.field(field));
    }
    page(&visitor, &supplier, &editor).await
}

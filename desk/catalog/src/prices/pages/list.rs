//! The list of the prices in force on a day. `price import` reads its export back.

use kit::store::{Connection, Row};
use kit::web::request::Visitor;
use kit::web::{Batch, Cell, Column, Field, Head, List, Reply, Selection, Table, export_menu};
use maud::html;
use stockmesh_desk_core::prices::counting;
use stockmesh_pricing::price::check_channel;
use stockmesh_proto::desk::v1::{Price, PriceStep};
use stockmesh_types::{BusinessDate, Reject};

use super::{CHANGE, IMPORT, delivery, form, item, item_address, rule, waiting};
use crate::items::catalog;
use crate::prices::{SHOW, tables, texts as say, today};

const QUERY: Field = Field::search("q", say::FILTER);
const CHANNEL: Field = Field::text("channel", say::CHANNEL);
const DAY: Field = Field::date("date", say::DAY);
const LIST: List = List {
    views: &[
        ("all", say::ALL, ""),
        ("offers", say::OFFERS, "last_day < 9223372036854775807"),
        ("groups", say::SCOPED, "channel LIKE '%/%'"),
    ],
    filters: &[(QUERY, ""), (CHANNEL, "channel IN ('', lower(?))"), (DAY, "")],
    empty: say::EMPTY,
};
/// Prices that cover a day and were not replaced for good. The pricing rules choose among them.
const COVERS_DAY: &str = "withdrawn = 0 AND first_day <= ? AND last_day >= ? AND NOT EXISTS (SELECT 1 FROM price later \
    WHERE (later.item, later.channel, later.currency, later.last_day) = (price.item, price.channel, price.currency, price.last_day) \
    AND later.last_day = 9223372036854775807 AND later.withdrawn = 0 AND later.first_day > price.first_day AND later.first_day <= ?)";

/// One quantity break of a price.
struct PriceRow {
    price: Price,
    step: PriceStep,
    why: String,
    name: String,
}

#[rustfmt::skip]
fn table() -> Table<'static, PriceRow> {
    Table::<PriceRow>::new()
        .column(Column::new(say::ITEM, "item").sort("item"), |row| Cell::sku(&row.price.item).link(item_address(&row.price.item)).note(&row.name))
        .column(Column::new(say::CHANNEL, "channel").sort("channel"), |row| Cell::text(&row.price.channel).shown(html! { (say::channel(&row.price)) }))
        .column(Column::export_only("currency"), |row| Cell::text(&row.price.currency_code))
        .column(Column::new(say::QUANTITY, "from_quantity"), |row| Cell::number(row.step.from_quantity))
        .column(Column::new(say::PRICE, "price"), |row| Cell::money(row.step.each_minor, &row.price.currency_code).note(say::taxes(&row.price)))
        .column(Column::export_only("tax_included"), |row| Cell::text(if row.price.taxes_inside { "yes" } else { "no" }))
        .column(Column::export_only("tax_percent"), |row| row.price.tax_ppm.map(|ppm| Cell::number(say::percent(ppm))).unwrap_or_default())
        .column(Column::new(say::FIRST_DAY, "from").sort("first_day"), |row| Cell::day(&row.price.from_date))
        .column(Column::new(say::LAST_DAY, "until").sort("last_day"), |row| Cell::day(&row.price.until_date))
        .column(Column::export_only("customer_group"), |row| Cell::text(&row.price.customer_group))
        .column(Column::export_only("customer_country"), |row| Cell::text(&row.price.country_code))
        .column(Column::page_only(say::WHY).class("quiet wide-only"), |row| Cell::text(&row.why))
}

async fn load(visitor: &Visitor, selection: Selection, day: BusinessDate) -> Result<Batch<PriceRow>, Reject> {
    let (channel, is_page) = (selection.get(&CHANNEL).to_lowercase(), selection.export.is_none());
    check_channel(&channel)?;
    let read = move |connection: &Connection| {
        let in_force = |row: &Row<'_>| {
            let stored: Price = row.message("details")?;
            let (list, channel) =
                (tables::list_of(connection, [stored.item.as_str()])?, Some(&*channel).filter(|it| !it.is_empty()));
            let terms = |price: &Price| {
                [&price.channel, &price.customer_group, &price.country_code, &price.from_date, &price.until_date]
                    .map(String::clone)
            };
            let mut rows = Vec::new();
            for listed in counting(&list, &stored.item, channel, &stored.currency_code, day) {
                let Some(price) = listed.price.filter(|price| terms(price) == terms(&stored)) else { continue };
                let row = |step: &PriceStep| PriceRow {
                    price: price.clone(),
                    step: *step,
                    why: listed.why.clone(),
                    name: String::new(),
                };
                rows.extend(price.steps.iter().map(row));
            }
            Ok(rows)
        };
        let key = ["item", "channel", "currency", "first_day", "last_day"];
        let selection =
            selection.and(COVERS_DAY, &day.days()).matching(connection, &QUERY, catalog::INDEX, "price.item")?;
        let mut batch: Batch<PriceRow> = selection.select(connection, "price", &key, in_force)?;
        if is_page {
            let names = catalog::variant_names(connection, batch.rows.iter().map(|row| &row.price.item))?;
            batch.rows.iter_mut().for_each(|row| row.name = names.get(&row.price.item).cloned().unwrap_or_default());
        }
        Ok(batch)
    };
    visitor.desk.readers.read(read).await
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let list = LIST.open(&visitor, table())?;
    let day = BusinessDate::parse(list.selection().get(&DAY)).unwrap_or_else(|_| today(&visitor.desk));
    if list.is_export() {
        return list.export("prices", |selection| load(&visitor, selection, day)).await;
    }
    let batch = load(&visitor, list.selection(), day).await?;
    let button = |href, label| html! { @if visitor.client().may(CHANGE) { a.button href=(href) { (label) } } };
    let head = Head::new(say::TITLE)
        .line(say::on(&visitor.locale.day(&day.to_string())))
        .actions(html! { (export_menu(&visitor)) (button(IMPORT, say::IMPORT)) (button(delivery::ADDRESS, delivery::TITLE)) (button(rule::ADDRESS, say::BY_RULE)) (button(form::ADDRESS, say::CHANGE)) });
    let (waiting, overrides) = (waiting(&visitor, "").await?, item::overrides(&visitor).await?);
    Ok(visitor.page(head, html! { (super::tax::pointer(&visitor)) (waiting) (list.card(&batch, button(IMPORT, say::IMPORT))) (overrides) }))
}

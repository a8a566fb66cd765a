//! Cells, notices and look-ups that several of these pages share.

use std::collections::BTreeMap;

use desk_catalog::items::catalog;
use kit::Desk;
use kit::store::Connection;
use kit::web::locale::Locale;
use kit::web::request::{Visitor, address};
use kit::web::{Cell, Column, Editor, Field, Selection, Table, Tone, badge, notice};
use maud::{Html, html};
use stockmesh_desk_core::stock::Level;
use stockmesh_office_proto::v1::{StockGaps, StockPosition, StockQuantities, StockStatus};
use stockmesh_proto::common::v1::{Grade, StockKey};
use stockmesh_types::{Reason, Reject};

use super::{incoming, item, texts as say};
use crate::stock;

pub const SITE: Field = Field::site("site", say::SITE);

/// Names of some items, and their levels at some sites.
pub struct ItemFacts {
    names: BTreeMap<String, String>,
    /// By item and site.
    levels: BTreeMap<(String, String), Level>,
}

impl ItemFacts {
    /// Leaves out empty site ids: a form's site may not be chosen yet.
    pub async fn read(desk: &Desk, items: Vec<String>, mut sites: Vec<String>) -> Result<Self, Reject> {
        sites.retain(|site| !site.is_empty());
        let read = move |connection: &Connection| {
            let mut levels = BTreeMap::new();
            for item in &items {
                for site in &sites {
                    let level = stock::level(connection, item, site)?.unwrap_or_default();
                    levels.insert((item.clone(), site.clone()), level);
                }
            }
            Ok(Self { names: catalog::names(connection, &items)?, levels })
        };
        desk.readers.read(read).await
    }

    pub fn name(&self, item: &str) -> &str {
        self.names.get(item).map_or("", String::as_str)
    }

    /// The item of a document's line, with its link.
    pub fn line(&self, key: Option<&StockKey>) -> Cell {
        let (item, traits) = (item_of(key), key.map(variant).unwrap_or_default());
        let cell = item_cell(item, self.name(item)).link(item::link(item));
        if traits.is_empty() { cell } else { cell.note(traits) }
    }

    pub fn available(&self, item: &str, site: &str) -> Cell {
        self.level(item, site).map(|level| Cell::number(level.available)).unwrap_or_default()
    }

    pub fn level(&self, item: &str, site: &str) -> Option<&Level> {
        self.levels.get(&(item.to_owned(), site.to_owned()))
    }
}

pub fn item_of(key: Option<&StockKey>) -> &str {
    key.map_or("", |key| key.item.as_str())
}

/// An item by name and SKU. Files get the SKU.
pub fn item_cell(item: &str, name: &str) -> Cell {
    if name.is_empty() { Cell::sku(item) } else { Cell::sku(item).shown(html! { (name) }).sku_note(item) }
}

/// The traits that set units apart from an item's ordinary stock; empty for ordinary units.
pub fn variant(key: &StockKey) -> String {
    let traits = [
        (key.grade() == Grade::Refurbished).then(|| say::REFURBISHED.to_owned()),
        (!key.owner.is_empty()).then(|| say::owned_by(&key.owner)),
        (!key.shelf_life_class.is_empty()).then(|| say::shelf_life(&key.shelf_life_class)),
    ];
    traits.into_iter().flatten().collect::<Vec<_>>().join(", ")
}

/// An expected date, marked if the goods are late.
pub fn due_cell(locale: &Locale, date: &str, is_late: bool) -> Cell {
    Cell::day(date).shown(html! {
        @if date.is_empty() { span.quiet { (say::NO_DATE) } } @else { (locale.day(date)) }
        @if is_late { " " (badge(Tone::Stop, say::LATE)) }
    })
}

/// Dates are ISO 8601, so they compare as text.
pub fn is_past(date: &str, today: &str) -> bool {
    !date.is_empty() && date < today
}

/// The value of a date field, unless that day is over: the goods would be late at once.
pub fn coming_date(editor: &Editor, field: &Field<'_>, today: &str) -> Result<String, Reject> {
    let date = editor.text(field)?;
    if is_past(&date, today) {
        return Err(editor.blame(field, Reject::new(Reason::InvalidValue, say::DATE_IS_OVER)));
    }
    Ok(date)
}

pub fn units(position: &StockPosition) -> StockQuantities {
    position.quantities.unwrap_or_default()
}

/// Units on hand that are not fit for sale, or not yet.
pub fn held(position: &StockPosition) -> i64 {
    units(position).on_hand - units(position).sellable
}

pub fn status(position: &StockPosition) -> (Tone, &'static str) {
    match position.status() {
        _ if position.is_lost => (Tone::Stop, say::SITE_CLOSED),
        StockStatus::OutOfStock => (Tone::Stop, say::OUT_OF_STOCK),
        StockStatus::Low => (Tone::Care, say::LOW),
        StockStatus::Fine => (Tone::Fine, say::IN_STOCK),
        StockStatus::Inactive | StockStatus::Unspecified => (Tone::Neutral, say::NOT_STOCKED),
    }
}

/// An item's stock at one site or over all.
pub struct StockRow {
    pub item: String,
    pub name: String,
    pub position: StockPosition,
    pub sites: Vec<StockPosition>,
}

/// Adds the columns from "On hand" to "Status". `group` is the heading above the quantities.
#[rustfmt::skip]
pub fn stock_columns<'a>(table: Table<'a, StockRow>, locale: &'a Locale, group: &'static str, has_minimum: bool) -> Table<'a, StockRow> {
    let column = |label: &'static str, name: &'static str| Column::new(label, name).group(group);
    let mut table = table
        .column(column(say::ON_HAND, "on_hand").sort("on_hand"), |row| Cell::number(units(&row.position).on_hand))
        .column(column(say::ALLOCATED, "allocated").class("wide-only"), |row| Cell::number(units(&row.position).allocated))
        .column(column(say::RESERVED, "reserved").class("wide-only"), |row| Cell::number(units(&row.position).reserved))
        .column(column(say::NOT_SELLABLE, "not_sellable").class("wide-only"), |row| Cell::number(held(&row.position)))
        .column(column(say::AVAILABLE, "available").sort("available"), move |row| {
            let available = units(&row.position).available;
            Cell::number(available).shown(html! { b { (locale.number(available)) } })
        });
    if has_minimum {
        table = table.column(column(say::MINIMUM, "minimum"), |row| row.position.minimum.map(Cell::number).unwrap_or_default());
    }
    table
        .column(Column::new(say::INCOMING, "incoming"), move |row| {
            let (cell, list) = (Cell::number(row.position.incoming), [("item", row.item.as_str()), ("site", row.position.node.as_str())]);
            if row.position.incoming == 0 { cell } else { cell.link(address(incoming::ADDRESS, &list)).note(locale.day(&row.position.next_due_date)) }
        })
        .column(Column::export_only("next_due"), |row| Cell::day(&row.position.next_due_date))
        .column(Column::export_only("sold_in_28_days"), |row| Cell::number(row.position.sold))
        .column(Column::new(say::COVER, "cover").sort("cover"), |row| {
            row.position.cover_days.map(|days| Cell::number(days).shown(html! { (say::cover_days(days)) })).unwrap_or_default()
        })
        .column(Column::new(say::STATUS, "status"), |row| match status(&row.position) {
            (Tone::Fine, text) => Cell::text(text),
            other => status_cell(other),
        })
}

pub fn status_cell((tone, text): (Tone, &str)) -> Cell {
    Cell::text(text).shown(badge(tone, text))
}

/// Says why figures are incomplete.
pub fn gaps_notice(locale: &Locale, gaps: Option<&StockGaps>) -> Html {
    let Some(gaps) = gaps else { return html! {} };
    let partial: Vec<String> = gaps.partial_nodes.iter().map(|node| locale.site(node)).collect();
    html! {
        @if gaps.is_loading { (notice(Tone::Care, say::loading(gaps.loaded_percent))) }
        @else if gaps.is_behind { (notice(Tone::Care, say::BEHIND)) }
        @if !partial.is_empty() { (notice(Tone::Care, say::partial(&partial.join(", ")))) }
    }
}

pub fn page_size(selection: &Selection) -> i32 {
    i32::try_from(selection.size).unwrap_or_default()
}

/// Ids of the sites that are not retired, by name.
pub fn active_sites(visitor: &Visitor) -> Vec<String> {
    visitor.desk.sites.all().into_iter().filter(|site| !site.is_retired).map(|site| site.id).collect()
}

//! Stock at cost: by site, and within one site by item and age. Ages of all sites at once would take finance too long.

use std::collections::BTreeMap;

use desk_base::sales::today;
use kit::web::request::Visitor;
use kit::web::service_client::{ServiceClient, ask, soon};
use kit::web::{Cell, Column, ExportFormat, Field, Head, List, Reply, Table, export_menu, site_menu};
use maud::{Html, html};
use stockmesh_desk_core::sales::Books;
use stockmesh_proto::finance::v1::report_service_client::ReportServiceClient;
use stockmesh_proto::finance::v1::{
    AgeingBy, AgeingRow, GetInventoryAgeingRequest, GetStockValueRequest, NodeStockValue, ReportRowKind,
};
use stockmesh_types::Reject;

use super::choices::{BooksChoice, books};
use super::{item_address, item_name, item_names, journal, texts as say};

pub const ADDRESS: &str = "/reports/stock-value";
pub const SHOW: &str = "stockmesh.finance.v1.ReportService/GetStockValue";

const SITES: List = List { views: &[], filters: &[], empty: say::NO_STOCK };
const ITEMS: List = List { views: &[], filters: &[(Field::text("item", say::SKU), "")], empty: say::NO_STOCK };
/// Items with a row of their own, on the page and in a file. The less valuable ones share a row.
const PAGE_ITEMS: i32 = 1_000;
const FILE_ITEMS: i32 = 10_000;

/// The values of a site, or of all sites if it is empty; the highest first.
pub async fn values(client: &ServiceClient, site: &str) -> Result<Vec<NodeStockValue>, Reject> {
    let request = GetStockValueRequest::default();
    let mut values = soon(ask!(client, finance, ReportServiceClient::get_stock_value, request)).await?.values;
    values.retain(|value| site.is_empty() || value.node == site);
    values.sort_by_key(|value| std::cmp::Reverse(value.value_minor));
    Ok(values)
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let site = visitor.query.get("site").trim();
    let mut values = values(&visitor.client(), site).await?;
    let choice = BooksChoice::new(&visitor, values.iter().map(|value| books(&value.entity, &value.currency_code)));
    values.retain(|value| choice.shows(&value.entity, &value.currency_code));
    let total = visitor.locale.money(values.iter().map(|value| value.value_minor).sum(), &choice.shown.currency);
    let sites = site_menu(&visitor, &visitor.open_sites(SHOW));
    let head = Head::new(say::STOCK_VALUE).actions(html! { (sites) (choice.menu(&visitor)) (export_menu(&visitor)) });
    if site.is_empty() {
        return by_site(&visitor, head.line(say::stock_of_all(&total)), &choice.shown, values).await;
    }
    if values.is_empty() {
        visitor.desk.sites.get(site)?;
    }
    let account = values.pop().map(|value| value.account).unwrap_or_default();
    by_item(&visitor, head.line(say::stock_at(&total, &visitor.locale.site(site))), &choice, &account).await
}

fn first_step() -> Html {
    html! { a.button href=(journal::ADDRESS) { (say::ALL_ENTRIES) } }
}

async fn by_site(visitor: &Visitor, head: Head, books: &Books, values: Vec<NodeStockValue>) -> Reply {
    let table = Table::<NodeStockValue>::new()
        .column(Column::new(say::SITE, "name").sort("name"), |value| {
            Cell::site(&value.node).link(visitor.query.address_with(ADDRESS, &[("site", value.node.as_str())]))
        })
        .column(Column::export_only("currency"), |value| Cell::text(&value.currency_code))
        .column(Column::new(say::VALUE, "value").sort("value").total(), |value| {
            let href = journal::link(books, None, &[("account", value.account.as_str()), journal::EXACT]);
            Cell::money(value.value_minor, &value.currency_code).link(href)
        });
    let list = SITES.open(visitor, table)?;
    let values = list.matching(values);
    if list.is_export() {
        return list.export_rows("stock-value", &values).await;
    }
    Ok(visitor.page(head, list.card_of_rows(&values, first_step())?))
}

async fn by_item(visitor: &Visitor, head: Head, choice: &BooksChoice, account: &str) -> Reply {
    let (client, books) = (visitor.client(), &choice.shown);
    let mut request = GetInventoryAgeingRequest {
        entity: books.entity.clone(),
        as_of_date: today(&visitor.desk).to_string(),
        by: AgeingBy::Item.into(),
        limit: if ExportFormat::of(&visitor.query)?.is_some() { FILE_ITEMS } else { PAGE_ITEMS },
        node: visitor.query.get("site").trim().to_owned(),
        item: visitor.query.get("item").trim().to_owned(),
    };
    desk_catalog::items::catalog::resolve_skus(&visitor.desk, vec![&mut request.item]).await?;
    let mut rows = soon(ask!(client, finance, ReportServiceClient::get_inventory_ageing, request)).await?.rows;
    rows.retain(|row| row.kind() != ReportRowKind::Total && choice.shows(&row.entity, &row.currency_code));
    let items = rows.iter().map(|row| row.key.clone()).collect();
    let names = item_names(&visitor.desk, items).await?;
    let mut ages = BTreeMap::new();
    for bucket in rows.iter().flat_map(|row| &row.buckets) {
        ages.entry(bucket.from_days).or_insert_with(|| say::age(bucket.from_days, bucket.to_days));
    }
    let money = |minor: i64| Cell::money(minor, &books.currency);
    let mut table = Table::<AgeingRow>::new()
        .column(Column::new(say::ITEM, "name").sort("name"), |row| {
            let cell = Cell::text(item_name(names.get(&row.key), &row.key)).sku_note(&row.key);
            match (row.kind(), names.get(&row.key).and_then(|_| item_address(visitor, &row.key))) {
                (ReportRowKind::Rest, _) => Cell::text(say::OTHER_ITEMS).note(say::OTHER_ITEMS_NOTE),
                (_, Some(href)) => cell.link(href),
                (_, None) => cell,
            }
        })
        .column(Column::export_only("sku"), |row| Cell::sku(&row.key))
        .column(Column::new(say::UNITS, "units").total(), |row| Cell::number(row.quantity))
        .column(Column::export_only("currency"), |row| Cell::text(&row.currency_code))
        .column(Column::new(say::VALUE, "value").sort("value").total(), |row| {
            let href = journal::link(books, None, &[("account", account), ("item", &row.key), journal::EXACT]);
            if row.kind() == ReportRowKind::Key { money(row.value_minor).link(href) } else { money(row.value_minor) }
        });
    for (from_days, label) in &ages {
        table = table.column(Column::from(label.as_str()).total().group(say::VALUE_BY_AGE), move |row| {
            let bucket = row.buckets.iter().find(|bucket| bucket.from_days == *from_days);
            bucket.map(|bucket| money(bucket.value_minor)).unwrap_or_default()
        });
    }
    if rows.iter().any(|row| row.unknown_quantity != 0) {
        let column = Column::from(say::AGE_NOT_KNOWN).total().group(say::VALUE_BY_AGE);
        table = table.column(column, move |row| money(row.unknown_value_minor));
    }
    let list = ITEMS.open(visitor, table)?;
    let rows = list.matching(rows);
    if list.is_export() {
        return list.export_rows("stock-age", &rows).await;
    }
    Ok(visitor.page(head, list.card_of_rows(&rows, first_step())?))
}

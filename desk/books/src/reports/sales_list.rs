//! The list of sales by day, channel, site, product or variant. The page adds imported history to the books, as its key figures and its
//! order do. Exports keep the two apart, so that their plain columns equal the books.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use desk_base::sales::Combined;
use desk_base::sales::report::{self, LIST as SHOW, NONE, Query};
use desk_catalog::items::{self, catalog};
use desk_orders::orders::shop_sync::marketplace;
use kit::web::locale::percent;
use kit::web::request::{Visitor, address};
use kit::web::{
    Batch, Cell, Column, ExportFormat, Field, Head, List, Reply, Selection, Table, export_menu, period_picker, tabs,
};
use maud::html;
use stockmesh_office_proto::v1::{ListSalesRequest, SalesBy, SalesFigures, SalesRow, SalesSort};
use stockmesh_types::{BusinessDate, Reason, Reject};

use super::choices::{Options, channel_name, site_name};
use super::sales_scope::{ALL_ROWS, SalesScope};
use super::{ProductName, SalesSummary, item_address, item_name, item_names, journal, product_names, texts as say};

pub const ADDRESS: &str = "/sales";

const LIST: List = List { views: &[], filters: &[(Field::text("item", say::SKU), "")], empty: say::NO_SALES };
/// Each with its value of `by`, its tab and its column.
const DIMENSIONS: [(SalesBy, &str, &str, &str); 5] = [
    (SalesBy::Day, "day", say::BY_DAY, say::DAY),
    (SalesBy::Channel, "channel", say::BY_CHANNEL, say::CHANNEL),
    (SalesBy::Node, "site", say::BY_SITE, say::SITE),
    (SalesBy::Product, "product", say::BY_PRODUCT, say::PRODUCT),
    (SalesBy::Item, "item", say::BY_ITEM, say::ITEM),
];

#[derive(Default)]
struct Line {
    row: SalesRow,
    /// `None`: not an item of the catalog.
    item_name: Option<String>,
    product: Option<ProductName>,
    last_year_minor: i64,
    fees_minor: i64,
}

impl Line {
    fn booked(&self) -> SalesFigures {
        self.row.booked.unwrap_or_default()
    }

    /// The books with imported history.
    fn all(&self) -> SalesFigures {
        let (Combined { units, net_minor, margin_minor, costed_minor, .. }, booked, imported) =
            (Combined::of(&self.row), self.booked(), self.imported());
        SalesFigures {
            orders: booked.orders + imported.orders,
            units_sold: units,
            units_returned: booked.units_returned + imported.units_returned,
            net_minor,
            margin_minor,
            uncosted_minor: net_minor - costed_minor,
            ..booked
        }
    }

    fn imported(&self) -> SalesFigures {
        self.row.imported.unwrap_or_default()
    }
}

fn key_cell(visitor: &Visitor, scope: &SalesScope, by: SalesBy, line: &Line) -> Cell {
    let (locale, key) = (&visitor.locale, line.row.key.as_str());
    let products = |name: &str| scope.address(visitor, &[("by", "product"), (name, key)]);
    match by {
        SalesBy::Unspecified | SalesBy::Day => Cell::day(key)
            .link(scope.address(visitor, &[("by", "product"), ("period", ""), ("from", key), ("to", key)])),
        SalesBy::Channel => Cell::text(channel_name(locale, key)).link(products("channel")),
        SalesBy::Node => Cell::text(site_name(locale, key)).link(products("site")),
        SalesBy::Item | SalesBy::Product if key == NONE => Cell::text(say::NO_ITEM).note(say::NO_ITEM_NOTE),
        SalesBy::Product => {
            let Some(product) = &line.product else { return Cell::text(key) };
            let cell = Cell::text(&product.name).note(&product.note);
            if !visitor.client().may(items::SHOW) {
                return cell;
            }
            let [period, from, to] = ["period", "from", "to"].map(|name| (name, visitor.query.get(name)));
            cell.link(address("/items/item", &[("product", key), period, from, to]))
        }
        SalesBy::Item => {
            let page = line.item_name.as_ref().and_then(|_| item_address(visitor, key));
            let href = page.unwrap_or_else(|| scope.address(visitor, &[("by", "day"), ("item", key)]));
            Cell::text(item_name(line.item_name.as_ref(), key)).sku_note(key).link(href)
        }
    }
}

/// The address of the entries that add up to a row's margin.
fn entries(scope: &SalesScope, by: SalesBy, key: &str) -> String {
    let own = |dimension: SalesBy, filter: &str| if by == dimension { key.to_owned() } else { filter.to_owned() };
    let days = [scope.period.first, scope.period.last].map(|day| own(SalesBy::Day, &day.to_string()));
    let (site, channel) = (own(SalesBy::Node, &scope.site), own(SalesBy::Channel, &scope.channel));
    let item = own(SalesBy::Item, &scope.item);
    let filters = [("from", days[0].as_str()), ("to", &days[1]), ("site", &site), ("channel", &channel)];
    journal::link(&scope.books, None, &[&filters[..], &[("item", item.as_str())], &journal::MARGIN].concat())
}

#[rustfmt::skip]
fn table<'a>(visitor: &'a Visitor, summary: &'a SalesSummary, at: usize, has_fees: bool) -> Table<'a, Line> {
    let ((by, name, _, label), scope) = (DIMENSIONS[at], &summary.scope);
    let currency = summary.currency(&visitor.locale);
    let money = move |minor: i64| Cell::money(minor, currency);
    // The journal knows neither products nor imported history.
    let reads_books = visitor.client().may(journal::SHOW) && by != SalesBy::Product && !summary.now.has_history;
    let is_combined = summary.now.has_history && matches!(ExportFormat::of(&visitor.query), Ok(None));
    let shown = move |line: &Line| if is_combined { line.all() } else { line.booked() };
    let sum = |label: &'static str, name: &'static str| Column::new(label, name).total();
    // Imported history needs the room of these columns; exports keep them.
    let detail = |label: &'static str, name: &'static str| if summary.now.has_history { Column::export_only(name) } else { sum(label, name) };
    let key = if by == SalesBy::Day { Column::new(label, name).sort("day") } else { Column::new(label, name) };
    let mut table = Table::<Line>::new().column(key, move |line| key_cell(visitor, scope, by, line));
    table = if by == SalesBy::Item {
        table.column(Column::export_only("sku"), |line| Cell::sku(&line.row.key))
    } else if by == SalesBy::Product {
        table.column(Column::export_only("style"), |line| Cell::text(&line.row.key))
    } else {
        table.column(sum(say::ORDERS, "orders"), move |line| {
            if is_combined && Combined::of(&line.row).orders().is_none() { Cell::text(say::NOT_KNOWN) } else { Cell::number(shown(line).orders) }
        })
    };
    table = table
        .column(sum(say::UNITS, "units").sort("units"), move |line| Cell::number(shown(line).units_sold))
        .column(sum(say::RETURNED, "returned").sort("returned"), move |line| Cell::number(shown(line).units_returned))
        .column(Column::export_only("currency"), move |_| Cell::text(currency))
        .column(Column::export_only("gross_sales"), move |line| money(line.booked().sales_minor))
        .column(Column::export_only("discounts"), move |line| money(line.booked().returns_minor - line.booked().deductions_minor))
        .column(detail(say::RETURNS, "returns"), move |line| money(-line.booked().returns_minor))
        .column(sum(say::NET_SALES, "net").sort("net"), move |line| money(shown(line).net_minor))
        .column(detail(say::COST, "cost"), move |line| money(-line.booked().cost_minor))
        .column(sum(say::MARGIN, "margin").sort("margin"), move |line| {
            let cell = money(shown(line).margin_minor);
            if reads_books && line.booked() != SalesFigures::default() { cell.link(entries(scope, by, &line.row.key)) } else { cell }
        })
        .column(Column::page_only(say::MARGIN_SHARE).total().class("number"), move |line| {
            let SalesFigures { margin_minor, net_minor, uncosted_minor, .. } = shown(line);
            Cell::text(percent(margin_minor, (net_minor - uncosted_minor).max(0)))
        });
    if has_fees {
        table = table
            .column(sum(say::FEES, "marketplace_fees"), move |line| money(line.fees_minor))
            .column(sum(say::AFTER_FEES, "margin_after_fees"), move |line| money(shown(line).margin_minor - line.fees_minor));
    }
    if is_combined {
        table = table.column(sum(say::BOOKED_SALES, "booked_net"), move |line| money(line.booked().net_minor));
    } else if summary.now.has_history {
        table = table
            .column(Column::export_only("imported_units"), |line| Cell::number(line.imported().units_sold))
            .column(Column::export_only("imported_net"), move |line| money(line.imported().net_minor))
            .column(Column::export_only("imported_margin"), move |line| money(line.imported().margin_minor))
            .column(Column::export_only("all_net"), move |line| money(line.all().net_minor));
    }
    if summary.last_year.is_some() {
        table = table
            .column(Column::new(say::LAST_YEAR, "last_year_net").total(), move |line| money(line.last_year_minor))
            .column(Column::page_only(say::CHANGE).total().class("number"), |line| {
                Cell::text(say::change(Combined::of(&line.row).net_minor, line.last_year_minor))
            });
    }
    table
}

/// Last year's net sales under this year's keys. Of all items, only those of `rows` are added up, if any are given.
async fn last_year(
    visitor: &Visitor,
    scope: &SalesScope,
    by: SalesBy,
    rows: Option<&[SalesRow]>,
) -> Result<BTreeMap<String, i64>, Reject> {
    let earlier = scope.period.last_year();
    let mut query = Query::new(&visitor.credentials, &scope.during(earlier).request(by))?;
    query.limit = ALL_ROWS;
    query.only_items = rows.map(|rows| rows.iter().map(|row| row.key.clone()).collect());
    let mut sales = BTreeMap::new();
    for row in report::list(&visitor.desk, query).await?.rows {
        let key = match BusinessDate::parse(&row.key) {
            Ok(day) if by == SalesBy::Day => {
                day.plus_days(scope.period.first.days() - earlier.first.days()).to_string()
            }
            _ => row.key.clone(),
        };
        sales.insert(key, Combined::of(&row).net_minor);
    }
    Ok(sales)
}

/// Marketplaces' fees by channel. They belong to no site or item, and only readers of the books see them.
async fn fees(visitor: &Visitor, scope: &SalesScope, by: SalesBy) -> Result<BTreeMap<String, i64>, Reject> {
    if by != SalesBy::Channel
        || !scope.site.is_empty()
        || !scope.item.is_empty()
        || !visitor.client().may(journal::SHOW)
    {
        return Ok(BTreeMap::new());
    }
    let (books, days) = (scope.books.clone(), [scope.period.first, scope.period.last].map(|day| day.to_string()));
    let mut fees = visitor
        .desk
        .readers
        .read(move |connection| Ok(marketplace::fees(connection, &books.entity, &books.currency, days)?))
        .await?;
    fees.retain(|channel, _| scope.channel.is_empty() || *channel == scope.channel);
    Ok(fees)
}

/// The rows and their total. Only items and products come a page at a time.
async fn load(
    visitor: &Visitor,
    summary: &SalesSummary,
    by: SalesBy,
    selection: Selection,
    mut fees: BTreeMap<String, i64>,
) -> Result<(Batch<Line>, Line), Reject> {
    let (column, is_descending) = selection.sort().unwrap_or(("net", true));
    let (sort, reverse) = match column {
        "day" => (SalesSort::Unspecified, is_descending),
        "units" => (SalesSort::UnitsSold, !is_descending),
        "returned" => (SalesSort::UnitsReturned, !is_descending),
        "margin" => (SalesSort::Margin, !is_descending),
        _ => (SalesSort::Net, !is_descending),
    };
    let is_paged = matches!(by, SalesBy::Item | SalesBy::Product) && selection.export.is_none();
    let page_token = if is_paged { selection.page_token.clone() } else { String::new() };
    let request = ListSalesRequest { sort: sort.into(), reverse, page_token, ..summary.scope.request(by) };
    let mut query = Query::new(&visitor.credentials, &request)?;
    query.limit = if is_paged { selection.size } else { ALL_ROWS };
    let earlier = summary.scope.period.last_year();
    query.compared = summary.last_year.map(|_| (earlier.first, earlier.last));
    let mut answer = report::list(&visitor.desk, query).await?;
    let mut before = BTreeMap::new();
    if summary.last_year.is_some() {
        let is_part = is_paged && summary.scope.item.is_empty();
        before = last_year(visitor, &summary.scope, by, is_part.then_some(answer.rows.as_slice())).await?;
    }
    // Rows with only fees, or only last year's sales, are part of those totals. A ranking of items has them already.
    let sold: BTreeSet<&String> = answer.rows.iter().map(|row| &row.key).collect();
    let unsold: BTreeSet<&String> = before.keys().chain(fees.keys()).filter(|key| !sold.contains(key)).collect();
    let mut unsold = Vec::from_iter(unsold.into_iter().map(|key| SalesRow { key: key.clone(), ..SalesRow::default() }));
    unsold.sort_by_key(|row| Reverse(before.get(&row.key)));
    answer.rows.extend(unsold);
    let [item_ids, product_ids] = [SalesBy::Item, SalesBy::Product]
        .map(|dimension| Vec::from_iter(answer.rows.iter().filter(|_| by == dimension).map(|row| row.key.clone())));
    let mut names = item_names(&visitor.desk, item_ids).await?;
    let mut products = product_names(visitor, product_ids).await?;
    let (mut rows, fees_minor) = (Vec::new(), fees.values().sum());
    for row in answer.rows {
        rows.push(Line {
            item_name: names.remove(&row.key),
            product: products.remove(&row.key),
            last_year_minor: before.remove(&row.key).unwrap_or(0),
            fees_minor: fees.remove(&row.key).unwrap_or(0),
            row,
        });
    }
    if column == "day" {
        rows.sort_by(|one, other| one.row.key.cmp(&other.row.key));
        if is_descending {
            rows.reverse();
        }
    }
    let total = answer.total.unwrap_or_default();
    let total = Line {
        row: SalesRow { key: String::new(), booked: total.booked, imported: total.imported },
        last_year_minor: summary.last_year.map_or(0, |sales| sales.net_minor),
        fees_minor,
        ..Line::default()
    };
    Ok((Batch { rows, next_page_token: answer.next_page_token }, total))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let (query, locale) = (&visitor.query, &visitor.locale);
    // A filter by SKU leaves one variant, which is not its product.
    let is_one_variant = query.get("by") == "product" && !query.get("item").trim().is_empty();
    let wanted = if is_one_variant { "item" } else { query.get("by") };
    let at = DIMENSIONS.iter().position(|(_, name, ..)| ["", *name].contains(&wanted));
    let at = at.ok_or_else(|| Reject::new(Reason::InvalidValue, say::BAD_DIMENSION).field("by"))?;
    let (by, name, ..) = DIMENSIONS[at];
    let all = SalesScope::new(&visitor, query.get("site").trim())?;
    let [channel, mut item] = ["channel", "item"].map(|name| query.get(name).trim().to_owned());
    catalog::resolve_skus(&visitor.desk, vec![&mut item]).await?;
    let summary = SalesSummary::load(&visitor, SalesScope { channel, item, ..all.clone() }).await?;
    let scope = &summary.scope;

    let all = SalesScope { books: scope.books.clone(), ..all };
    let channels = all.list(&visitor, SalesBy::Channel, ALL_ROWS).await?.rows;
    let channels =
        Options::new(channels.into_iter().map(|row| row.key), &scope.channel, |key| channel_name(locale, key));
    let sites = Options::new(visitor.open_sites(SHOW), &scope.site, |key| site_name(locale, key));
    let (sites, channels) = (sites.pairs(), channels.pairs());
    let filters =
        [(Field::choice("site", say::SITE, &sites), ""), (Field::choice("channel", say::CHANNEL, &channels), "")];
    let fees = fees(&visitor, scope, by).await?;
    let has_fees = !fees.is_empty();
    let list = LIST.open_with(&visitor, table(&visitor, &summary, at, has_fees), &filters)?;
    let list = list.sorted_by(if by == SalesBy::Day { "-day" } else { "-net" })?;
    let (batch, total) = load(&visitor, &summary, by, list.selection(), fees).await?;
    if list.is_export() {
        return list.export_rows(&format!("sales-by-{name}"), &batch.rows).await;
    }

    let list = list.totals(&[total]);
    let year = html! { a.button href=(query.address_with(ADDRESS, &[("period", "year")])) { (say::SHOW_YEAR) } };
    let rows = if matches!(by, SalesBy::Item | SalesBy::Product) {
        list.card(&batch, year)
    } else {
        list.card_of_rows(&batch.rows, year)?
    };
    let links = DIMENSIONS.map(|(_, name, tab, _)| (query.address_with(ADDRESS, &[("by", name), ("sort", "")]), tab));
    let actions = html! {
        (period_picker(&visitor, SalesScope::DEFAULT_PERIOD)) (summary.books_menu(&visitor))
        a.button href=(visitor.query.address_with(super::retail_calendar::ADDRESS, &[("from", ""), ("to", ""), ("period", "")])) { (say::RETAIL_CALENDAR) }
        (export_menu(&visitor))
    };
    let main = html! {
        (summary.notices())
        (tabs(say::GROUPING, &links, at))
        @if by == SalesBy::Day { (summary.card(&visitor, true)) }
        (rows)
        p.quiet { (say::SALES_BASIS) @if visitor.client().may(journal::SHOW) && by != SalesBy::Product && !summary.now.has_history { " " (say::MARGIN_OPENS) } @if has_fees { " " (say::FEES_BASIS) } }
    };
    Ok(visitor.page(Head::new(say::SALES).line(summary.line(&visitor)).actions(actions), main))
}

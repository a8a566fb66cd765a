//! Reads sales grouped by one dimension, from the coarsest sums that have the answer. `ListSales` and pages share this.
//!
//! Lists by day, site and channel have a few thousand rows at most, and are sorted in memory. Lists by item are ranked by one narrow query, and only
//! the page's items are then added up in full. Products are ranked in the same way, by the catalog's table.

use std::collections::BTreeMap;

use kit::Desk;
use kit::store::{Connection, Row, StoreError, params, to_json};
use stockmesh_desk_core::sales::rollup::{ALL, Cover, Window};
use stockmesh_desk_core::sales::{Books, Figures, Sums};
use stockmesh_office_proto::v1::{
    ListSalesRequest, ListSalesResponse, SalesBy, SalesFigures, SalesProgress, SalesRow, SalesSort, SalesTotal,
};
use stockmesh_service::access::{Site, judge};
use stockmesh_service::page::{decode_token, encode_token, page_size};
use stockmesh_service::principal::Credentials;
use stockmesh_types::{BusinessDate, Currency, ItemId, LegalEntity, NodeId, OrderId, Reason, Reject};

use super::journal::{JournalLink, LinkStatus};
use super::maintenance::is_history_settled;
use super::sums::{books_of, sums_of};
use super::tables::State;

/// Its callers may see sales, margin and cost.
pub const LIST: &str = "stockmesh.office.v1.SalesService/ListSales";
/// Key of the amounts that name no site, channel or item; and the filter that finds them.
pub const NONE: &str = "(none)";
const MAX_DAYS: i64 = 3_660;
/// Kind of the page tokens. A token is a number of rows: every page adds up the whole range anyway.
const PAGES: &str = "sales";

const SUMS: &str = "sum(units_sold) AS units_sold, sum(units_returned) AS units_returned, sum(orders) AS orders, \
    sum(sales_minor) AS sales_minor, sum(deductions_minor) AS deductions_minor, sum(returns_minor) AS returns_minor, \
    sum(cost_minor) AS cost_minor, sum(imported_units_sold) AS imported_units_sold, \
    sum(imported_units_returned) AS imported_units_returned, sum(imported_orders) AS imported_orders, \
    sum(imported_sales_minor) AS imported_sales_minor, sum(imported_returns_minor) AS imported_returns_minor, \
    sum(imported_cost_minor) AS imported_cost_minor, sum(imported_uncosted_minor) AS imported_uncosted_minor";
const EACH_SITE: &str = "node <> '*'";
const LISTED_SITES: &str = "node IN (SELECT value FROM json_each(?1))";

/// A checked request, limited to the sites that its caller may see. An export may raise `limit` to take all rows at once.
pub struct Query {
    from: BusinessDate,
    to: BusinessDate,
    by: SalesBy,
    /// `None`: all sites.
    nodes: Option<Vec<String>>,
    channel: Option<String>,
    item: Option<String>,
    /// An empty part matches any.
    books: Books,
    sort: SalesSort,
    is_reversed: bool,
    pub offset: usize,
    pub limit: usize,
    /// For a list of all items or products: adds up only these, in this order, which spares the ranking.
    pub only_items: Option<Vec<String>>,
    /// For a list of all items or products: those that sold only from the first of these days to the second are ranked too, at 0.
    pub compared: Option<(BusinessDate, BusinessDate)>,
}

impl Query {
    pub fn new(credentials: &Credentials, request: &ListSalesRequest) -> Result<Self, Reject> {
        let nodes = visible_nodes(judge(LIST, credentials)?, &request.node).map_err(|reject| reject.field("node"))?;
        let day = |text: &str, field: &str| BusinessDate::parse(text).map_err(|reject| reject.field(field));
        let from = day(&request.from_date, "from_date")?;
        let to = if request.to_date.is_empty() { from } else { day(&request.to_date, "to_date")? };
        if !(0..MAX_DAYS).contains(&(to.days() - from.days())) {
            let message = format!("{from} to {to}: ask for 1 to {MAX_DAYS} days, the earlier day first");
            return Err(Reject::new(Reason::InvalidDate, message).field("to_date"));
        }
        let unknown =
            |field: &str| Reject::new(Reason::InvalidValue, format!("{field} has an unknown value")).field(field);
        let by = match SalesBy::try_from(request.by).map_err(|_| unknown("by"))? {
            SalesBy::Unspecified => SalesBy::Day,
            SalesBy::Product if !request.item.is_empty() => SalesBy::Item,
            by => by,
        };
        if !request.entity.is_empty() {
            LegalEntity::check(&request.entity).map_err(|reject| reject.field("entity"))?;
        }
        if !request.currency_code.is_empty() {
            Currency::new(&request.currency_code)?;
        }
        Ok(Self {
            from,
            to,
            by,
            nodes,
            // A manual journal may name any id as its channel.
            channel: filter(&request.channel, OrderId::check).map_err(|reject| reject.field("channel"))?,
            item: filter(&request.item, ItemId::check).map_err(|reject| reject.field("item"))?,
            books: Books { entity: request.entity.clone(), currency: request.currency_code.clone() },
            sort: SalesSort::try_from(request.sort).map_err(|_| unknown("sort"))?,
            is_reversed: request.reverse,
            offset: decode_token(PAGES, &request.page_token)?.unwrap_or(0),
            limit: page_size(request.page_size)?,
            only_items: None,
            compared: None,
        })
    }

    /// The sites for `LISTED_SITES`, as JSON. The sums of all sites stand under one name.
    fn nodes_json(&self) -> Result<String, StoreError> {
        self.nodes.as_ref().map_or_else(|| to_json(&[ALL]), to_json)
    }

    fn channel(&self) -> &str {
        self.channel.as_deref().unwrap_or(ALL)
    }
}

/// The stored value that a filter asks for; `None`: any.
fn filter(text: &str, check: fn(&str) -> Result<(), Reject>) -> Result<Option<String>, Reject> {
    match text {
        "" => Ok(None),
        NONE => Ok(Some(String::new())),
        id => check(id).map(|()| Some(id.to_owned())),
    }
}

fn visible_nodes(site: Site, wanted: &str) -> Result<Option<Vec<String>>, Reject> {
    match (filter(wanted, NodeId::check)?, site) {
        (None, Site::Everywhere) => Ok(None),
        (None, Site::Nodes(nodes)) => Ok(Some(nodes.iter().map(ToString::to_string).collect())),
        (Some(node), site) if node.is_empty() => {
            site.check_everywhere("a sum without a site").map(|()| Some(vec![node]))
        }
        (Some(node), site) => site.check(&NodeId::new(&node)?).map(|()| Some(vec![node])),
    }
}

/// Answers a query from one snapshot.
pub async fn list(desk: &Desk, query: Query) -> Result<ListSalesResponse, Reject> {
    let link = desk.fleet.of_holder("sales").unwrap_or_else(|| desk.get::<JournalLink>().status().clone());
    desk.readers.read(move |connection| Ok(read(connection, &query, link)?)).await
}

pub(super) fn read(connection: &Connection, query: &Query, link: LinkStatus) -> Result<ListSalesResponse, StoreError> {
    let state = State::load(connection)?;
    let mut groups = if state.is_clearing { Groups::new() } else { groups(connection, query)? };
    let mut totals: Vec<(Books, Sums)> = groups.iter().map(|(books, rows)| (books.clone(), total_of(rows))).collect();
    totals.sort_by_key(|(_, Sums { booked, imported })| {
        (-(booked.orders + imported.orders), -(booked.units_sold + imported.units_sold))
    });
    let is_wanted = |wanted: &str, found: &str| wanted.is_empty() || wanted == found;
    let Books { entity, currency } = &query.books;
    let found =
        totals.iter().find(|(books, _)| is_wanted(entity, &books.entity) && is_wanted(currency, &books.currency));
    let (books, total) = found.cloned().unwrap_or_else(|| (query.books.clone(), Sums::default()));

    let size = query.limit.saturating_add(1);
    let mut rows = if matches!(query.by, SalesBy::Item | SalesBy::Product) && query.item.is_none() && !state.is_clearing
    {
        let rows = items(connection, query, &books, &state.windows, size, None)?;
        // Rows at 0 move no page that ends above them, which spares most pages the other period.
        let ends_above = rows.get(size - 1).is_some_and(|(key, sums)| !key.is_empty() && ranked_by(query, sums) > 0);
        match query.compared.filter(|_| query.is_reversed || !ends_above) {
            None => rows,
            compared => items(connection, query, &books, &state.windows, size, compared)?,
        }
    } else {
        sorted(groups.remove(&books).unwrap_or_default(), query).into_iter().skip(query.offset).take(size).collect()
    };
    let has_more = rows.len() > query.limit;
    rows.truncate(query.limit);
    let progress = SalesProgress {
        is_complete: state.is_filled && is_history_settled(connection)?,
        entries_read: state.last_number,
        entries_total: state.head_number,
        updated_time_ms: link.updated_time_ms,
        trouble: link.trouble,
    };
    Ok(ListSalesResponse {
        next_page_token: if has_more { encode_token(PAGES, query.offset + rows.len()) } else { String::new() },
        rows: rows.into_iter().map(wire_row).collect(),
        total: Some(wire_total((books, total))),
        totals: totals.into_iter().map(wire_total).collect(),
        progress: Some(progress),
    })
}

/// Sums by their day, site, channel or item.
type Rows = Vec<(String, Sums)>;
type Groups = BTreeMap<Books, Rows>;

fn total_of(rows: &[(String, Sums)]) -> Sums {
    let mut total = Sums::default();
    for (_, sums) in rows {
        total.add(sums, 1);
    }
    total
}

/// The rows of a short list. A list of all items is not short: it gets one row for all of them.
fn groups(connection: &Connection, query: &Query) -> Result<Groups, StoreError> {
    let key = match query.by {
        SalesBy::Unspecified | SalesBy::Day => "period",
        SalesBy::Node => "node",
        SalesBy::Channel => "channel",
        SalesBy::Item | SalesBy::Product => "item",
    };
    // Only totals have sums for all sites together.
    let needs_each = query.by == SalesBy::Node || query.item.is_some();
    let sites = if query.nodes.is_none() && needs_each { EACH_SITE } else { LISTED_SITES };
    let (nodes, channel, mut groups) = (query.nodes_json()?, query.channel(), Groups::new());
    let add = |row: &Row<'_>| -> Result<(), StoreError> {
        let sums = sums_of(row)?;
        if sums != Sums::default() {
            groups.entry(books_of(row)?).or_default().push((row.get("key")?, sums));
        }
        Ok(())
    };
    if let Some(item) = &query.item {
        let sql = format!(
            "SELECT {key} AS key, entity, currency, {SUMS} FROM sales_sum INDEXED BY sales_sum_by_item \
             WHERE level = 0 AND item = ?3 AND period BETWEEN ?4 AND ?5 AND {sites} AND ?2 IN ('*', channel) \
             GROUP BY {key}, entity, currency"
        );
        connection.each(&sql, params![nodes, channel, item, query.from.to_string(), query.to.to_string()], add)?;
    } else {
        let (from, to) = (query.from, query.to);
        let cover = if query.by == SalesBy::Day { Cover::of_days(from, to) } else { Cover::of(from, to, &[]) };
        let sql = format!(
            "SELECT {key} AS key, entity, currency, {SUMS} FROM sales_sum \
             WHERE level = 1 AND period IN (SELECT value FROM json_each(?3)) AND {sites} AND ?2 IN ('*', channel) \
             GROUP BY {key}, entity, currency"
        );
        connection.each(&sql, params![nodes, channel, to_json(&[cover.rollups, cover.days].concat())?], add)?;
    }
    Ok(groups)
}

fn ranked_by(query: &Query, sums: &Sums) -> i64 {
    let figure = |figures: &Figures| match query.sort {
        SalesSort::Unspecified | SalesSort::Net => figures.net_minor(),
        SalesSort::Margin => figures.margin_minor(),
        SalesSort::UnitsSold => figures.units_sold,
        SalesSort::UnitsReturned => figures.units_returned,
    };
    figure(&sums.booked) + figure(&sums.imported)
}

fn sorted(mut rows: Rows, query: &Query) -> Rows {
    let value = |sums: &Sums| ranked_by(query, sums);
    let is_by_date = query.by == SalesBy::Day && query.sort == SalesSort::Unspecified;
    rows.sort_by(|(key, sums), (other_key, other_sums)| {
        let order = if is_by_date { key.cmp(other_key) } else { value(other_sums).cmp(&value(sums)) };
        let order = if query.is_reversed { order.reverse() } else { order };
        key.is_empty().cmp(&other_key.is_empty()).then(order).then_with(|| key.cmp(other_key))
    });
    rows
}

/// Like [`Cover::of`]. A month's rollup also serves the month so far, as long as its other days have no sales.
fn item_cover(
    connection: &Connection,
    from: BusinessDate,
    to: BusinessDate,
    windows: &[Window],
) -> Result<Cover, StoreError> {
    let cover = Cover::of(from, to, windows);
    let month_end = to.month_end();
    let later = "SELECT 1 FROM sales_sum WHERE level = 0 AND period > ?1 AND period <= ?2";
    if cover.days.is_empty() || connection.exists(later, params![to.to_string(), month_end.to_string()])? {
        return Ok(cover);
    }
    Ok(Cover::of(from, month_end, &[]))
}

/// The product of each item that belongs to one of these products, or whose id is among them.
fn products_by_item(connection: &Connection, keys: &[String]) -> Result<BTreeMap<String, String>, StoreError> {
    let sql = "SELECT item, product_id FROM catalog_item INDEXED BY catalog_item_by_product \
               WHERE product_id IN (SELECT value FROM json_each(?1)) AND product_id <> '' UNION \
               SELECT item, product_id FROM catalog_item WHERE item IN (SELECT value FROM json_each(?1)) AND product_id <> ''";
    let found: Vec<(String, String)> =
        connection.all_with(sql, params![to_json(&keys)?], |row| Ok((row.get("item")?, row.get("product_id")?)))?;
    Ok(found.into_iter().collect())
}

/// A page of all items or products, in the order of [`sorted`].
fn items(
    connection: &Connection,
    query: &Query,
    books: &Books,
    windows: &[Window],
    size: usize,
    compared: Option<(BusinessDate, BusinessDate)>,
) -> Result<Rows, StoreError> {
    let Query { from, to, offset, .. } = *query;
    // Items are rolled up by site or by channel, not by both.
    let has_rollups = query.nodes.is_none() || query.channel.is_none();
    let cover_of = |(from, to)| {
        if has_rollups { item_cover(connection, from, to, windows) } else { Ok(Cover::of_days(from, to)) }
    };
    let cover = cover_of((from, to))?;
    let other = compared.map(cover_of).transpose()?.unwrap_or_default();
    let (other_rollups, other_days) = (to_json(&other.rollups)?, to_json(&other.days)?);
    let figure = match query.sort {
        SalesSort::Unspecified | SalesSort::Net => {
            "sales_minor + deductions_minor + imported_sales_minor + imported_returns_minor"
        }
        SalesSort::Margin => {
            "sales_minor + deductions_minor + cost_minor + imported_sales_minor + imported_returns_minor \
             + imported_cost_minor - imported_uncosted_minor"
        }
        SalesSort::UnitsSold => "units_sold + imported_units_sold",
        SalesSort::UnitsReturned => "units_returned + imported_units_returned",
    };
    let direction = if query.is_reversed { "ASC" } else { "DESC" };
    let sites = if query.nodes.is_none() { EACH_SITE } else { LISTED_SITES };
    let (nodes, rollups, days) = (query.nodes_json()?, to_json(&cover.rollups)?, to_json(&cover.days)?);
    let (channel, Books { entity, currency }) = (query.channel(), books);
    let scope = params![nodes, channel, rollups, days, entity, currency];

    // One rollup has one row for each item. Without grouping, ranking it takes a third of the time.
    let is_one_rollup =
        cover.rollups.len() == 1 && cover.days.is_empty() && query.nodes.as_ref().is_none_or(|nodes| nodes.len() == 1);
    let is_by_product = query.by == SalesBy::Product;
    let key = if is_by_product {
        "coalesce((SELECT nullif(product_id, '') FROM catalog_item WHERE catalog_item.item = sales_sum.item), item)"
    } else {
        "item"
    };
    let is_ungrouped = is_one_rollup && !is_by_product && compared.is_none();
    let sql = if is_ungrouped {
        format!(
            "SELECT item FROM sales_sum WHERE level = 2 AND period IN (SELECT value FROM json_each(?3)) \
             AND {LISTED_SITES} AND channel = ?2 AND entity = ?5 AND currency = ?6 \
             ORDER BY item = '', {figure} {direction}, item LIMIT ?7 OFFSET ?8"
        )
    } else {
        format!(
            "SELECT item FROM (\
             SELECT {key} AS item, {figure} AS figure FROM sales_sum WHERE level = 2 \
             AND period IN (SELECT value FROM json_each(?3)) AND {LISTED_SITES} AND channel = ?2 \
             AND entity = ?5 AND currency = ?6 UNION ALL \
             SELECT {key} AS item, {figure} AS figure FROM sales_sum WHERE level = 0 \
             AND period IN (SELECT value FROM json_each(?4)) AND {sites} AND ?2 IN ('*', channel) \
             AND entity = ?5 AND currency = ?6 UNION ALL \
             SELECT {key} AS item, 0 AS figure FROM sales_sum WHERE level = 2 \
             AND period IN (SELECT value FROM json_each(?9)) AND {LISTED_SITES} AND channel = ?2 \
             AND entity = ?5 AND currency = ?6 UNION ALL \
             SELECT {key} AS item, 0 AS figure FROM sales_sum WHERE level = 0 \
             AND period IN (SELECT value FROM json_each(?10)) AND {sites} AND ?2 IN ('*', channel) \
             AND entity = ?5 AND currency = ?6\
             ) AS found GROUP BY item ORDER BY item = '', sum(figure) {direction}, item LIMIT ?7 OFFSET ?8"
        )
    };
    let ranked: Vec<String> = match &query.only_items {
        Some(items) => items.iter().map(|item| if item == NONE { String::new() } else { item.clone() }).collect(),
        None if is_ungrouped => connection.all(&sql, &[scope, params![size, offset]].concat())?,
        None => connection.all(&sql, &[scope, params![size, offset, other_rollups, other_days]].concat())?,
    };

    // The days are scanned once more. Seeking them by item would take a look-up for each item and day.
    let sql = format!(
        "SELECT item, {SUMS} FROM (\
         SELECT * FROM sales_sum WHERE level = 2 AND period IN (SELECT value FROM json_each(?3)) \
         AND {LISTED_SITES} AND channel = ?2 AND item IN (SELECT value FROM json_each(?7)) UNION ALL \
         SELECT * FROM sales_sum INDEXED BY sqlite_autoindex_sales_sum_1 WHERE level = 0 \
         AND period IN (SELECT value FROM json_each(?4)) AND {sites} AND ?2 IN ('*', channel) \
         AND item IN (SELECT value FROM json_each(?7))\
         ) AS found WHERE entity = ?5 AND currency = ?6 GROUP BY item"
    );
    let products = if is_by_product { products_by_item(connection, &ranked)? } else { BTreeMap::new() };
    let wanted = to_json(&Vec::from_iter(ranked.iter().chain(products.keys())))?;
    let found: Rows =
        connection.all_with(&sql, &[scope, params![wanted]].concat(), |row| Ok((row.get("item")?, sums_of(row)?)))?;
    let mut by_key: BTreeMap<String, Sums> = BTreeMap::new();
    for (item, sums) in found {
        by_key.entry(products.get(&item).cloned().unwrap_or(item)).or_default().add(&sums, 1);
    }
    let unsold = |key: &String| compared.map(|_| (key.clone(), Sums::default()));
    Ok(ranked.iter().filter_map(|key| by_key.remove_entry(key).or_else(|| unsold(key))).collect())
}

fn wire_figures(figures: Figures) -> SalesFigures {
    SalesFigures {
        units_sold: figures.units_sold,
        units_returned: figures.units_returned,
        orders: figures.orders,
        sales_minor: figures.sales_minor,
        deductions_minor: figures.deductions_minor,
        returns_minor: figures.returns_minor,
        net_minor: figures.net_minor(),
        cost_minor: figures.cost_minor,
        margin_minor: figures.margin_minor(),
        uncosted_minor: figures.uncosted_minor,
    }
}

fn wire_row((key, Sums { booked, imported }): (String, Sums)) -> SalesRow {
    let key = if key.is_empty() { NONE.to_owned() } else { key };
    SalesRow { key, booked: Some(wire_figures(booked)), imported: Some(wire_figures(imported)) }
}

pub(super) fn wire_total((Books { entity, currency }, Sums { booked, imported }): (Books, Sums)) -> SalesTotal {
    let (booked, imported) = (Some(wire_figures(booked)), Some(wire_figures(imported)));
    SalesTotal { entity, currency_code: currency, booked, imported }
}

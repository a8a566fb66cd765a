//! Reads levels, movements and history into the messages of the API.
//!
//! SQL text comes from this file only; all that callers send is a parameter. Must not know: callers.

use std::str::FromStr;

use desk_catalog::items::catalog;
use kit::feeds::ArchiveStatus;
use kit::grpc::cut_page;
use kit::store::{Connection, Row, Stop, StoreError, ToValue, backfills, from_row, params, to_json};
use serde::de::DeserializeOwned;
use serde_json::json;
use stockmesh_desk_core::stock::{Level, MovementKind, Status, Units};
use stockmesh_office_proto::v1::{
    GetStockHistoryRequest, GetStockHistoryResponse, ItemStock, ListStockLevelsRequest, ListStockLevelsResponse,
    ListStockMovementsRequest, ListStockMovementsResponse, StockDay, StockGaps, StockMovement, StockPart,
    StockPosition, StockQuantities, StockSort, StockStatus, StockView,
};
use stockmesh_service::page::{decode_token, page_size};
use stockmesh_types::{BusinessDate, Reason, Reject};

use super::levels::{self, ALL_SITES};
use super::tables::{UNKNOWN, wire_key};

/// Items on a page that has the stock of each site.
const MAX_BY_SITE: usize = 100;
/// Kind of page tokens.
const MOVEMENTS: &str = "stock-movements";

/// The key in a page token, as JSON.
struct PageKey<K>(K);

impl<K: DeserializeOwned> FromStr for PageKey<K> {
    type Err = serde_json::Error;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        serde_json::from_str(text).map(Self)
    }
}

fn page_key<K: DeserializeOwned>(list: &str, token: &str) -> Result<Option<K>, Reject> {
    Ok(decode_token::<PageKey<K>>(list, token)?.map(|key| key.0))
}

pub fn known<E: TryFrom<i32>>(value: i32, field: &str) -> Result<E, Reject> {
    let unknown = |_| Reject::new(Reason::UnspecifiedEnum, format!("{field} {value} is not known")).field(field);
    E::try_from(value).map_err(unknown)
}

/// Reasons to doubt the figures. Cover and status also depend on sales.
pub fn gaps(connection: &Connection, archive: ArchiveStatus) -> Result<StockGaps, StoreError> {
    let ArchiveStatus { up, trouble, late_nodes } = archive;
    let mut gaps = StockGaps { is_behind: !up, trouble, partial_nodes: late_nodes, ..StockGaps::default() };
    let mut loading = backfills(connection)?;
    loading.retain(|backfill| ["stock", "sales"].contains(&backfill.capability.as_str()));
    let (done, total) = loading.iter().fold((0, 0), |(done, total), one| (done + one.done, total + one.total));
    gaps.is_loading = !loading.is_empty();
    gaps.loaded_percent = u32::try_from(u64::checked_div(done * 100, total).unwrap_or(0)).unwrap_or(100);
    if let Some(waiting) = loading.into_iter().find(|backfill| !backfill.trouble.is_empty()) {
        gaps.trouble = waiting.trouble;
    }
    Ok(gaps)
}

fn quantities(units: Units) -> StockQuantities {
    let Units { sellable, damaged, quarantined, return_pending, in_receiving, in_disposition, allocated, reserved } =
        units;
    StockQuantities {
        on_hand: units.on_hand(),
        available: units.available(),
        sellable,
        allocated,
        reserved,
        damaged,
        quarantined,
        return_pending,
        in_receiving,
        in_disposition,
    }
}

pub fn item_name(connection: &Connection, item: &str) -> Result<String, StoreError> {
    let name: Option<String> =
        connection.optional("SELECT name FROM catalog_item WHERE item = ?1 AND status <> 'local'", params![item])?;
    Ok(name.unwrap_or_default())
}

struct LevelRow {
    item: String,
    node: String,
    level: Level,
}

from_row! { |row| LevelRow { item, node, level: row.read()? } }

fn position(connection: &Connection, row: &LevelRow) -> Result<StockPosition, StoreError> {
    let LevelRow { item, node, level } = row;
    let sql = "SELECT due_day FROM stock_incoming INDEXED BY stock_incoming_item \
               WHERE item = ?1 AND (?2 = '' OR node = ?2) AND due_day < ?3 ORDER BY due_day LIMIT 1";
    let due_day: Option<i64> =
        if level.incoming > 0 { connection.optional(sql, params![item, node, UNKNOWN])? } else { None };
    let status = match level.status() {
        Status::Out => StockStatus::OutOfStock,
        Status::Low => StockStatus::Low,
        Status::Fine => StockStatus::Fine,
        Status::Inactive => StockStatus::Inactive,
    };
    Ok(StockPosition {
        node: node.clone(),
        quantities: Some(StockQuantities { available: level.available, ..quantities(level.units) }),
        incoming: level.incoming,
        next_due_date: due_day.map(|day| BusinessDate::from_days(day).to_string()).unwrap_or_default(),
        sold: level.sold,
        backordered: level.backordered,
        cover_days: level.cover_days(),
        minimum: level.minimum,
        status: status.into(),
        is_lost: level.is_lost,
        parts: Vec::new(),
    })
}

/// An item's stock at each site, with its parts.
fn site_positions(connection: &Connection, item: &str) -> Result<Vec<StockPosition>, StoreError> {
    let sql = "SELECT * FROM stock_level INDEXED BY stock_level_item WHERE item = ?1 AND node > ?2 ORDER BY node";
    let rows: Vec<LevelRow> = connection.all(sql, params![item, ALL_SITES])?;
    let mut sites = rows.iter().map(|row| position(connection, row)).collect::<Result<Vec<_>, _>>()?;
    let sql = "SELECT * FROM stock_part WHERE item = ?1 ORDER BY node, grade, owner, shelf_life_class";
    connection.each(sql, params![item], |row| {
        let (node, units): (String, Units) = (row.get("node")?, row.read()?);
        if let Some(site) = sites.iter_mut().find(|site| site.node == node && units != Units::default()) {
            let available = if site.is_lost { 0 } else { units.available() };
            let quantities = Some(StockQuantities { available, ..quantities(units) });
            site.parts.push(StockPart { stock_key: Some(wire_key(row)?), quantities });
        }
        Ok(())
    })?;
    Ok(sites)
}

pub fn levels(connection: &Connection, request: &ListStockLevelsRequest) -> Result<ListStockLevelsResponse, Stop> {
    let ListStockLevelsRequest { node, item, query, cover_under_days, descending, by_site, .. } = request;
    // Without the index's name SQLite would follow the sort, through all items.
    let (index, in_view) = match known::<StockView>(request.view, "view")? {
        StockView::Unspecified => ("", "TRUE"),
        StockView::Low => ("INDEXED BY stock_level_short", "status = 'low'"),
        StockView::OutOfStock => ("INDEXED BY stock_level_short", "status = 'out'"),
        StockView::LowOrOut => ("INDEXED BY stock_level_short", "(status = 'out' OR status = 'low')"),
        StockView::Incoming => ("INDEXED BY stock_level_incoming", "incoming > 0"),
    };
    let column = match known::<StockSort>(request.sort, "sort")? {
        StockSort::Unspecified => None,
        StockSort::Available => Some("available"),
        StockSort::Cover => Some("cover"),
        StockSort::OnHand => Some("on_hand"),
    };
    // A search finds few items: sorting them beats following a sort's index through all items. The plus sign hides that index.
    let query = query.trim();
    let column = column.map(|name| if query.is_empty() { name.to_owned() } else { format!("+{name}") });
    let (beyond, direction) = if *descending { ("<", "DESC") } else { (">", "ASC") };
    let (order, is_next) = match &column {
        Some(column) => {
            (format!("{column} {direction}, item {direction}"), format!("({column}, item) {beyond} (?4, ?5)"))
        }
        None => (format!("item {direction}"), format!("item {beyond} ?5")),
    };
    let size = page_size(request.page_size)?.min(if *by_site { MAX_BY_SITE } else { usize::MAX });
    let after = page_key::<(i64, String)>(&order, &request.page_token)?;
    let mut words = Vec::new();
    if !query.is_empty() {
        words = catalog::INDEX.conditions(connection, "stock_level.item", query)?;
    }
    let is_found: Vec<String> =
        words.iter().zip(7..).map(|((sql, _), at)| sql.replace('?', &format!("?{at}"))).collect();
    let is_found = is_found.join(" AND ");
    let filters = [
        (true, in_view),
        (!item.is_empty(), "item = ?2"),
        (!is_found.is_empty(), is_found.as_str()),
        (*cover_under_days > 0, "cover < ?3"),
        (after.is_some(), is_next.as_str()),
    ];
    let filters: Vec<&str> = filters.into_iter().filter(|(is_set, _)| *is_set).map(|(_, sql)| sql).collect();
    let (key, filter) = (column.as_deref().unwrap_or("0"), filters.join(" AND "));
    let sql = format!(
        "SELECT *, {key} AS sort_key FROM stock_level {index} WHERE node = ?1 AND {filter} ORDER BY {order} LIMIT ?6"
    );
    let ((after_key, after_item), limit) = (after.unwrap_or_default(), size + 1);
    let mut values: Vec<&dyn ToValue> = vec![node, item, cover_under_days, &after_key, &after_item, &limit];
    values.extend(words.iter().map(|(_, value)| value as &dyn ToValue));
    let mut rows: Vec<(i64, LevelRow)> =
        connection.all_with(&sql, &values, |row| Ok((row.get("sort_key")?, row.read()?)))?;
    let next_page_token = cut_page(&order, &mut rows, size, |(key, last)| json!([key, last.item]));
    let mut items = Vec::with_capacity(rows.len());
    for (_, row) in rows {
        let sites = if *by_site { site_positions(connection, &row.item)? } else { Vec::new() };
        let (name, position) = (item_name(connection, &row.item)?, Some(position(connection, &row)?));
        items.push(ItemStock { item: row.item, name, position, sites });
    }
    Ok(ListStockLevelsResponse { items, next_page_token, counts: Some(levels::counts(connection, node)?), gaps: None })
}

fn movement(row: &Row<'_>) -> Result<StockMovement, StoreError> {
    let kind: String = row.get("kind")?;
    Ok(StockMovement {
        time_ms: row.get("time_ms")?,
        node: row.get("node")?,
        stock_key: Some(wire_key(row)?),
        label: MovementKind::label_of(&kind).unwrap_or_default().to_owned(),
        kind,
        quantity: row.get("quantity")?,
        from_state: row.get("from_state")?,
        to_state: row.get("to_state")?,
        document: row.get("document")?,
        reference_kind: row.get("reference_kind")?,
        reference: row.get("reference")?,
        person: row.get("person")?,
    })
}

/// Movements at `nodes`, which replace the request's node; `None`: at all sites.
pub fn movements(
    connection: &Connection,
    request: &ListStockMovementsRequest,
    nodes: Option<&[String]>,
) -> Result<ListStockMovementsResponse, Stop> {
    let size = page_size(request.page_size)?;
    let (time_ms, id) = page_key::<(i64, i64)>(MOVEMENTS, &request.page_token)?.unwrap_or((i64::MAX, i64::MAX));
    let sql = "SELECT * FROM stock_movement WHERE item = ?1 AND (time_ms, id) < (?2, ?3) \
               AND (?4 = 'null' OR node IN (SELECT value FROM json_each(?4))) ORDER BY time_ms DESC, id DESC LIMIT ?5";
    let (nodes, limit) = (to_json(&nodes)?, size + 1);
    let values = params![request.item, time_ms, id, nodes, limit];
    let mut rows: Vec<(i64, StockMovement)> =
        connection.all_with(sql, values, |row| Ok((row.get("id")?, movement(row)?)))?;
    let next_page_token = cut_page(MOVEMENTS, &mut rows, size, |(id, last)| json!([last.time_ms, id]));
    let movements = rows.into_iter().map(|(_, movement)| movement).collect();
    Ok(ListStockMovementsResponse { movements, next_page_token, gaps: None })
}

/// Works back from today's level, so it reads no day before the first.
pub fn history(connection: &Connection, request: &GetStockHistoryRequest) -> Result<GetStockHistoryResponse, Stop> {
    let GetStockHistoryRequest { item, node, first_date } = request;
    let first_day = match first_date.as_str() {
        "" => i64::MIN,
        date => BusinessDate::parse(date).map_err(|reject| reject.field("first_date"))?.days(),
    };
    let sql = "SELECT day, sum(sellable) AS sellable, sum(damaged) AS damaged, sum(quarantined) AS quarantined, \
               sum(return_pending) AS return_pending, sum(in_receiving) AS in_receiving, \
               sum(in_disposition) AS in_disposition, sum(allocated) AS allocated, sum(reserved) AS reserved \
               FROM stock_day WHERE item = ?1 AND day >= ?3 \
               AND node IN (SELECT node FROM stock_level WHERE item = ?1 AND (?2 = '' OR node = ?2)) \
               GROUP BY day ORDER BY day DESC";
    let changes: Vec<(i64, Units)> =
        connection.all_with(sql, params![item, node, first_day], |row| Ok((row.get("day")?, row.read()?)))?;
    let mut units = levels::get(connection, item, node)?.unwrap_or_default().units;
    let mut days = Vec::with_capacity(changes.len());
    for (day, change) in changes {
        days.push(StockDay { date: BusinessDate::from_days(day).to_string(), quantities: Some(quantities(units)) });
        units -= change;
    }
    days.reverse();
    Ok(GetStockHistoryResponse { opening: Some(quantities(units)), days, gaps: None })
}

//! Previews, books and removes files of an old system's sales. `ImportSales` and the Imports page share this.
//!
//! Booking stores the rows in batches; `maintenance` then adds them to the sums. A row is skipped if an earlier import has its day, site, channel, item
//! and currency, or if the books have its site's sales by that day. One import is stored or removed at a time, so a preview holds.

use std::collections::BTreeMap;
use std::sync::Arc;

use kit::Desk;
use kit::store::{Connection, Stop, StoreError, audit, columns, from_row, params};
use kit::web::service_client::{ServiceClient, ask};
use ring::digest::{Context, SHA256};
use stockmesh_desk_core::sales::history::{History, HistoryRow, Settings, normalized};
use stockmesh_desk_core::sales::{Books, Detail, Figures, Position, Sums};
use stockmesh_office_proto::v1::{
    SalesAlias, SalesDateOrder, SalesFileFault, SalesFileOptions, SalesImport, SalesImportState, SalesOverlap,
    SalesPreview,
};
use stockmesh_pricing::price::check_channel;
use stockmesh_proto::convert::short_text;
use stockmesh_proto::coordinator::v1::ListNodesRequest;
use stockmesh_proto::coordinator::v1::network_service_client::NetworkServiceClient;
use stockmesh_service::clock::now_ms;
use stockmesh_tables::{Choices, DateOrder, Fault};
use stockmesh_types::{BusinessDate, Currency, NodeId, Principal, Reason, Reject, RequestId};

use super::report::wire_total;
use super::sums::first_booked_day;
use super::today;

/// Rows that one transaction stores.
const BATCH: usize = 2_000;
/// Most faults, and most unknown sites, in a preview.
const SHOWN: usize = 1_000;
const MAX_NAME: usize = 200;

from_row! { SalesImport { import_id, name, state, importer, time_ms, taken_rows, from_date, to_date } }

/// Checks the options, and adds the network's sites. `stockmesh_desk_core::sales::history::read` reads a file with the result.
pub async fn settings(client: &ServiceClient, options: SalesFileOptions) -> Result<Settings, Reject> {
    let (mut entities, mut page_token) = (BTreeMap::new(), String::new());
    loop {
        let message = ListNodesRequest { page_size: 1_000, page_token };
        let page = ask!(client, coordinator, NetworkServiceClient::list_nodes, message).await?;
        for node in page.nodes {
            entities.insert(NodeId::new(&node.node)?, node.legal_entity);
        }
        if page.next_page_token.is_empty() {
            return checked(options, entities, today(&client.desk)).map_err(|reject| reject.within("options"));
        }
        page_token = page.next_page_token;
    }
}

pub(super) fn checked(
    options: SalesFileOptions,
    entities: BTreeMap<NodeId, String>,
    today: BusinessDate,
) -> Result<Settings, Reject> {
    let SalesFileOptions { currency_code, node, channel, columns, sites, channels, dates } = options;
    let site = |id: &str, field: &str| {
        let unknown = || Reject::new(Reason::UnknownNode, format!("there is no site {id:?}")).field(field);
        entities.get_key_value(id).map(|(node, _)| node.clone()).ok_or_else(unknown)
    };
    let dates = match SalesDateOrder::try_from(dates) {
        Ok(SalesDateOrder::Unspecified) => None,
        Ok(SalesDateOrder::DayFirst) => Some(DateOrder::DayFirst),
        Ok(SalesDateOrder::MonthFirst) => Some(DateOrder::MonthFirst),
        Err(_) => return Err(Reject::new(Reason::InvalidValue, "dates has an unknown value").field("dates")),
    };
    check_channel(&channel)?;
    let (mut site_names, mut channel_names) = (BTreeMap::new(), BTreeMap::new());
    for (at, SalesAlias { name, means }) in sites.into_iter().enumerate() {
        site_names.insert(normalized(&name), site(&means, &format!("sites[{at}].means"))?);
    }
    for (at, SalesAlias { name, means }) in channels.into_iter().enumerate() {
        check_channel(&means).map_err(|reject| reject.field(format!("channels[{at}].means")))?;
        channel_names.insert(normalized(&name), means);
    }
    let columns = columns.into_iter().map(|SalesAlias { name, means }| (means, name)).collect();
    let currency = (!currency_code.is_empty()).then(|| Currency::entered(&currency_code)).transpose()?;
    let node = (!node.is_empty()).then(|| site(&node, "node")).transpose()?;
    let choices = Choices { columns, dates, is_lenient: false };
    Ok(Settings { choices, currency, node, channel, sites: site_names, channels: channel_names, entities, today })
}

/// The rows that a booking would take now, and those that it would skip.
pub fn preview(connection: &Connection, history: &History) -> Result<SalesPreview, Stop> {
    if first_in(connection, SalesImportState::Removing)?.is_some() {
        return Err(busy().into());
    }
    let (mut preview, mut totals) = (SalesPreview::default(), BTreeMap::<Books, Sums>::new());
    let mut days = DayRange::default();
    for of_site in history.rows.chunk_by(|one, next| one.node == next.node) {
        let node = of_site[0].node.as_str();
        let (before, booked_from) = before_the_books(connection, of_site)?;
        if let Some(from_date) = booked_from.filter(|_| before.len() < of_site.len()) {
            let rows = of_site[before.len()..].iter().map(|row| row.file_rows).sum();
            preview.overlaps.push(SalesOverlap { node: node.to_owned(), from_date, rows });
        }
        for of_day in before.chunk_by(|one, next| one.day == next.day) {
            let day = of_day[0].day.to_string();
            let sql = "SELECT 1 FROM sales_history WHERE node = ?1 AND period = ?2";
            let has_day = connection.exists(sql, params![node, day])?;
            for row in of_day {
                let sql = "SELECT 1 FROM sales_history \
                           WHERE node = ?1 AND period = ?2 AND channel = ?3 AND item = ?4 AND currency = ?5";
                let (item, currency) = (row.item.as_str(), row.currency.code());
                if has_day && connection.exists(sql, params![node, day, row.channel, item, currency])? {
                    preview.duplicate_rows += row.file_rows;
                    continue;
                }
                let Detail { position: _, books, sums } = history.detail(row);
                totals.entry(books).or_default().add(&sums, 1);
                days.include(&day);
                preview.taken_rows += row.file_rows;
            }
        }
    }
    let fault = |fault: &Fault| {
        let Fault { line, column, message } = fault.clone();
        SalesFileFault { line, column, message }
    };
    Ok(SalesPreview {
        from_date: days.from_date,
        to_date: days.to_date,
        totals: totals.into_iter().map(wire_total).collect(),
        bad_rows: history.bad_rows,
        faults: history.faults.iter().take(SHOWN).map(fault).collect(),
        unknown_sites: history.unknown_sites.iter().take(SHOWN).cloned().collect(),
        notes: history.matched.notes(),
        ..preview
    })
}

/// The leading rows of one site that are earlier than its first sale in the books, and the day of that sale.
fn before_the_books<'a>(
    connection: &Connection,
    of_site: &'a [HistoryRow],
) -> Result<(&'a [HistoryRow], Option<String>), StoreError> {
    let booked_from = first_booked_day(connection, of_site[0].node.as_str())?;
    let before = of_site.partition_point(|row| booked_from.as_ref().is_none_or(|from| row.day.to_string() < *from));
    Ok((&of_site[..before], booked_from))
}

/// The first and the last of some days; both empty: there are none.
#[derive(Default)]
struct DayRange {
    from_date: String,
    to_date: String,
}

impl DayRange {
    fn include(&mut self, day: &str) {
        if self.from_date.is_empty() || day < self.from_date.as_str() {
            day.clone_into(&mut self.from_date);
        }
        if day > self.to_date.as_str() {
            day.clone_into(&mut self.to_date);
        }
    }
}

/// Held while an import's rows are stored.
pub(super) const LOADING: &str = "sales import";

/// A request to book a file's good rows.
pub struct Booking {
    pub request_id: RequestId,
    /// Name of the file.
    pub name: String,
    pub importer: Principal,
    pub history: Arc<History>,
}

/// Books a file, and answers once its rows are stored; `None`: it has nothing new. A repeat answers with the earlier import.
pub async fn book(desk: &Desk, booking: Booking) -> Result<Option<SalesImport>, Reject> {
    let booking = Arc::new(booking);
    let stopped = |_| Reject::new(Reason::ShuttingDown, "the import broke off: look at the list of imports");
    let history = Arc::clone(&booking.history);
    let digest = tokio::task::spawn_blocking(move || digest_of(&history)).await.map_err(stopped)?;
    let lock = desk.lock(LOADING).await?;
    // A task of its own, so that a caller who stops waiting does not leave half an import.
    let stored = tokio::spawn(async move {
        let (writer, begun) = (lock.writer(), Arc::clone(&booking));
        let number = match writer.run(move |connection| begin(connection, &begun, &digest)).await? {
            Begun::Now(number) => number,
            Begun::Before(import) => return Ok(Some(import)),
        };
        let count = booking.history.rows.len();
        for first in (0..count).step_by(BATCH) {
            let (history, last) = (Arc::clone(&booking.history), count.min(first + BATCH));
            writer.run(move |connection| store(connection, number, &history, &history.rows[first..last])).await?;
        }
        writer.run(move |connection| finish(connection, number, &booking.importer)).await
    });
    stored.await.map_err(stopped)?
}

pub(super) fn digest_of(history: &History) -> Vec<u8> {
    let mut context = Context::new(&SHA256);
    for HistoryRow { node, day, channel, item, currency, figures, file_rows: _ } in &history.rows {
        let Figures { units_sold, units_returned, sales_minor, returns_minor, cost_minor, .. } = figures;
        let numbers = format!("{units_sold} {units_returned} {sales_minor} {returns_minor} {cost_minor}");
        context.update(format!("{node} {day} {channel} {item} {currency} {numbers}\n").as_bytes());
    }
    context.finish().as_ref().to_vec()
}

pub(super) enum Begun {
    /// With this number.
    Now(i64),
    Before(SalesImport),
}

pub(super) fn begin(connection: &Connection, booking: &Booking, digest: &[u8]) -> Result<Begun, Stop> {
    let Booking { request_id, name, importer, history: _ } = booking;
    short_text(name, MAX_NAME, "name")?;
    let import_id = request_id.to_string();
    if let Some((_, known)) = find(connection, &import_id)? {
        let sql = "SELECT 1 FROM sales_import WHERE import_id = ?1 AND digest = ?2";
        if !connection.exists(sql, params![import_id, digest])? {
            let message = "another file was imported under this request id";
            return Err(Reject::new(Reason::RequestIdReused, message).field("request_id").into());
        }
        // The caller has the lock, so the desk that began it has given up.
        if known.state() == SalesImportState::Loading && connection.is_shared() {
            return Err(busy().into());
        }
        return Ok(Begun::Before(known));
    }
    if is_any_unfinished(connection)? {
        return Err(busy().into());
    }
    let sql = "INSERT INTO sales_import (import_id, digest, name, state, importer, time_ms, taken_rows, from_date, to_date) \
               VALUES (?1, ?2, ?3, ?4, ?5, ?6, 0, '', '') RETURNING number";
    let (state, importer) = (i32::from(SalesImportState::Loading), importer.to_string());
    Ok(Begun::Now(connection.one(sql, params![import_id, digest, name, state, importer, now_ms()])?))
}

pub(super) fn store(connection: &Connection, number: i64, history: &History, rows: &[HistoryRow]) -> Result<(), Stop> {
    let SalesImport { mut taken_rows, from_date, to_date, .. } = loading(connection, number)?;
    let mut days = DayRange { from_date, to_date };
    let sql = "INSERT INTO sales_history (node, period, channel, item, currency, entity, import_number, is_counted, \
               imported_units_sold, imported_units_returned, imported_orders, imported_sales_minor, \
               imported_returns_minor, imported_cost_minor, imported_uncosted_minor) \
               VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, 0, ?8, ?9, ?10, ?11, ?12, ?13, ?14) ON CONFLICT DO NOTHING";
    for of_site in rows.chunk_by(|one, next| one.node == next.node) {
        for row in before_the_books(connection, of_site)?.0 {
            let Detail { position: Position { period, node, channel, item }, books, sums: _ } = history.detail(row);
            let figures = &row.figures;
            let values = params![
                node,
                period,
                channel,
                item,
                books.currency,
                books.entity,
                number,
                figures.units_sold,
                figures.units_returned,
                figures.orders,
                figures.sales_minor,
                figures.returns_minor,
                figures.cost_minor,
                figures.uncosted_minor,
            ];
            if connection.execute_count(sql, values)? > 0 {
                taken_rows += row.file_rows;
                days.include(&period);
            }
        }
    }
    let DayRange { from_date, to_date } = days;
    Ok(connection.update("sales_import", &["number"], columns! { number, taken_rows, from_date, to_date })?)
}

pub(super) fn finish(connection: &Connection, number: i64, importer: &Principal) -> Result<Option<SalesImport>, Stop> {
    let import = loading(connection, number)?;
    if import.taken_rows == 0 {
        connection.execute("DELETE FROM sales_import WHERE number = ?1", params![number])?;
        return Ok(None);
    }
    set_state(connection, number, SalesImportState::Booked)?;
    audit::record(connection, importer, "sales.imported", &import.import_id)?;
    Ok(Some(SalesImport { state: SalesImportState::Booked.into(), ..import }))
}

/// The import, unless somebody has removed it while its rows were being stored.
fn loading(connection: &Connection, number: i64) -> Result<SalesImport, Stop> {
    let import: SalesImport = connection.one("SELECT * FROM sales_import WHERE number = ?1", params![number])?;
    if import.state() != SalesImportState::Loading {
        return Err(Reject::new(Reason::InvalidValue, "the import was removed before it was complete").into());
    }
    Ok(import)
}

fn busy() -> Reject {
    Reject::new(Reason::Overloaded, "another import of sales is being stored or removed: try again when it is done")
}

/// Has an import's rows taken out of all figures, in the background.
pub fn remove(connection: &Connection, import_id: &str, by: &Principal) -> Result<SalesImport, Stop> {
    let unknown = || Reject::new(Reason::InvalidValue, "no import of sales has this id").field("import_id");
    let (number, import) = find(connection, import_id)?.ok_or_else(unknown)?;
    if matches!(import.state(), SalesImportState::Removing | SalesImportState::Removed) {
        return Ok(import);
    }
    set_state(connection, number, SalesImportState::Removing)?;
    audit::record(connection, by, "sales.import_removed", import_id)?;
    Ok(SalesImport { state: SalesImportState::Removing.into(), ..import })
}

/// Imports that are not removed, each with its number; the latest first, from before a number.
pub(crate) fn list(connection: &Connection, before: i64, size: usize) -> Result<Vec<(i64, SalesImport)>, StoreError> {
    let sql = "SELECT * FROM sales_import WHERE number < ?1 AND state <> ?2 ORDER BY number DESC LIMIT ?3";
    let removed = i32::from(SalesImportState::Removed);
    connection.all_with(sql, params![before, removed, size], |row| Ok((row.get("number")?, row.read()?)))
}

fn find(connection: &Connection, import_id: &str) -> Result<Option<(i64, SalesImport)>, StoreError> {
    let sql = "SELECT * FROM sales_import WHERE import_id = ?1";
    connection.optional_with(sql, params![import_id], |row| Ok((row.get("number")?, row.read()?)))
}

/// The number of the earliest import in a state.
pub(super) fn first_in(connection: &Connection, state: SalesImportState) -> Result<Option<i64>, StoreError> {
    let sql = "SELECT number FROM sales_import WHERE state = ?1 ORDER BY number LIMIT 1";
    connection.optional(sql, params![i32::from(state)])
}

pub(super) fn is_any_loading(connection: &Connection) -> Result<bool, StoreError> {
    Ok(first_in(connection, SalesImportState::Loading)?.is_some())
}

pub(super) fn is_any_unfinished(connection: &Connection) -> Result<bool, StoreError> {
    Ok(is_any_loading(connection)? || first_in(connection, SalesImportState::Removing)?.is_some())
}

pub(super) fn set_state(connection: &Connection, number: i64, state: SalesImportState) -> Result<(), StoreError> {
    connection.execute("UPDATE sales_import SET state = ?2 WHERE number = ?1", params![number, i32::from(state)])
}

/// Removes the import that was being stored when the desk stopped. The rest of its file is gone.
pub(super) fn remove_interrupted(connection: &Connection) -> Result<(), StoreError> {
    let interrupted = first_in(connection, SalesImportState::Loading)?;
    interrupted.map_or(Ok(()), |number| set_state(connection, number, SalesImportState::Removing))
}

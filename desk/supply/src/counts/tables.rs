//! Tables of counts and their lines. Rows hold the expected units of blind counts too: only `views` hands them out.

use kit::store::{Connection, Row, StoreError, columns, params, to_json};
use prost::Message;
use stockmesh_office_proto::v1::{StockCount, StockCountLine};
use stockmesh_proto::feed::v1::{CountScope, CountState};

pub const MIGRATIONS: &[&str] = &["
CREATE TABLE site_count (
    node TEXT NOT NULL,
    count_id TEXT NOT NULL,
    state INTEGER NOT NULL,            -- stockmesh.feed.v1.CountState
    is_open INTEGER NOT NULL,          -- 0: closed, or interrupted by a recovery
    requested_ms INTEGER NOT NULL,
    details BLOB NOT NULL,             -- stockmesh.office.v1.StockCount
    scope BLOB NOT NULL DEFAULT x'',   -- stockmesh.feed.v1.CountScope
    PRIMARY KEY (node, count_id)
) STRICT;
CREATE INDEX site_count_by_time ON site_count (requested_ms, node, count_id, state);
CREATE INDEX site_count_by_node ON site_count (node, requested_ms, count_id, state);
CREATE INDEX site_count_open ON site_count (requested_ms, node, count_id, state) WHERE is_open = 1;

-- The latest figure of each line.
CREATE TABLE site_count_line (
    node TEXT NOT NULL,
    count_id TEXT NOT NULL,
    line INTEGER NOT NULL,
    details BLOB NOT NULL,             -- stockmesh.office.v1.StockCountLine
    PRIMARY KEY (node, count_id, line)
) STRICT, WITHOUT ROWID;

-- The latest recovery of each node that had one.
CREATE TABLE site_count_recovery (
    node TEXT PRIMARY KEY,
    time_ms INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
"];

/// Selects counts for a list.
pub struct Filter<'a> {
    /// `None`: every site.
    pub sites: Option<&'a [String]>,
    /// Unspecified: every state.
    pub state: CountState,
    pub open_only: bool,
}

/// A place in the list: time of the request, node and count.
pub type Position<'a> = (i64, &'a str, &'a str);

pub fn is_closed(state: CountState) -> bool {
    matches!(state, CountState::Approved | CountState::Cancelled)
}

fn read(row: &Row<'_>) -> Result<StockCount, StoreError> {
    let count: StockCount = row.message("details")?;
    let is_interrupted = !is_closed(count.state()) && !row.get::<bool>("is_open")?;
    Ok(StockCount { is_interrupted, ..count })
}

pub fn count(connection: &Connection, node: &str, count_id: &str) -> Result<Option<StockCount>, StoreError> {
    let sql = "SELECT is_open, details FROM site_count WHERE node = ?1 AND count_id = ?2";
    connection.optional_with(sql, params![node, count_id], read)
}

pub fn has_counts(connection: &Connection, node: &str) -> Result<bool, StoreError> {
    connection.exists("SELECT 1 FROM site_count WHERE node = ?1", params![node])
}

/// Up to `size` counts before a position, newest first.
pub fn counts(
    connection: &Connection,
    filter: &Filter<'_>,
    (time_ms, node, count_id): Position<'_>,
    size: usize,
) -> Result<Vec<StockCount>, StoreError> {
    let state = i32::from(filter.state);
    let is_open = filter.open_only || (filter.state != CountState::Unspecified && !is_closed(filter.state));
    if let (Some([site]), false) = (filter.sites, is_open) {
        let sql = "SELECT is_open, details FROM site_count INDEXED BY site_count_by_node \
                   WHERE node = ?1 AND (requested_ms, count_id) < (?2, ?3) AND (state = ?4 OR ?4 = 0) \
                   ORDER BY requested_ms DESC, count_id DESC LIMIT ?5";
        return connection.all_with(sql, params![site, time_ms, count_id, state, size], read);
    }
    let sql = if is_open {
        "SELECT is_open, details FROM site_count INDEXED BY site_count_open \
         WHERE is_open = 1 AND (requested_ms, node, count_id) < (?1, ?2, ?3) AND (state = ?4 OR ?4 = 0) \
         AND (node IN (SELECT value FROM json_each(?5)) OR ?5 IS NULL) \
         ORDER BY requested_ms DESC, node DESC, count_id DESC LIMIT ?6"
    } else {
        "SELECT is_open, details FROM site_count INDEXED BY site_count_by_time \
         WHERE (requested_ms, node, count_id) < (?1, ?2, ?3) AND (state = ?4 OR ?4 = 0) \
         AND (node IN (SELECT value FROM json_each(?5)) OR ?5 IS NULL) \
         ORDER BY requested_ms DESC, node DESC, count_id DESC LIMIT ?6"
    };
    let sites = filter.sites.map(|sites| to_json(&sites)).transpose()?;
    connection.all_with(sql, params![time_ms, node, count_id, state, sites, size], read)
}

pub fn put_count(connection: &Connection, count: &StockCount) -> Result<(), StoreError> {
    let StockCount { node, count_id, state, requested_time_ms: requested_ms, .. } = count;
    let sql = "SELECT 1 FROM site_count_recovery WHERE node = ?1 AND time_ms >= ?2";
    let is_open = !is_closed(count.state()) && !connection.exists(sql, params![node, requested_ms])?;
    let details = StockCount { is_interrupted: false, ..count.clone() }.encode_to_vec();
    let row = columns! { node, count_id, state, is_open, requested_ms, details };
    connection.upsert("site_count", &["node", "count_id"], row)
}

pub fn put_scope(connection: &Connection, node: &str, count_id: &str, scope: &CountScope) -> Result<(), StoreError> {
    let scope = scope.encode_to_vec();
    connection.update("site_count", &["node", "count_id"], columns! { node, count_id, scope })
}

pub fn scope(connection: &Connection, node: &str, count_id: &str) -> Result<Option<CountScope>, StoreError> {
    let sql = "SELECT scope FROM site_count WHERE node = ?1 AND count_id = ?2";
    connection.optional_with(sql, params![node, count_id], |row| row.message("scope"))
}

pub fn line(
    connection: &Connection,
    node: &str,
    count_id: &str,
    line: u32,
) -> Result<Option<StockCountLine>, StoreError> {
    let sql = "SELECT details FROM site_count_line WHERE node = ?1 AND count_id = ?2 AND line = ?3";
    connection.optional_with(sql, params![node, count_id, line], |row| row.message("details"))
}

pub fn lines(connection: &Connection, node: &str, count_id: &str) -> Result<Vec<StockCountLine>, StoreError> {
    let sql = "SELECT details FROM site_count_line WHERE node = ?1 AND count_id = ?2 ORDER BY line";
    connection.all_with(sql, params![node, count_id], |row| row.message("details"))
}

pub fn put_line(connection: &Connection, node: &str, count_id: &str, line: &StockCountLine) -> Result<(), StoreError> {
    let (line, details) = (line.line, line.encode_to_vec());
    connection.upsert("site_count_line", &["node", "count_id", "line"], columns! { node, count_id, line, details })
}

/// Records a node's recovery. The node does not replay the facts of counts, so its open counts may be gone or have other figures.
pub fn note_recovery(connection: &Connection, node: &str, time_ms: i64) -> Result<(), StoreError> {
    let sql = "INSERT INTO site_count_recovery (node, time_ms) VALUES (?1, ?2) ON CONFLICT (node) \
               DO UPDATE SET time_ms = excluded.time_ms WHERE excluded.time_ms > site_count_recovery.time_ms";
    connection.execute(sql, params![node, time_ms])?;
    let sql = "UPDATE site_count SET is_open = 0 WHERE node = ?1 AND is_open = 1 AND requested_ms <= ?2";
    connection.execute(sql, params![node, time_ms])
}

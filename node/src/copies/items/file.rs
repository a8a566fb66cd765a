//! The item file: an SQLite database beside the stores. The desk has the same data, except for the expansions of sales and unsent findings.
//!
//! Must not know: how items are fetched.

use std::collections::{BTreeMap, BTreeSet};

use prost::Message;
use rusqlite::{Connection, OptionalExtension, params};
use stockmesh_proto::desk::v1::{FetchItemsResponse, SiteItem};

use super::Expansion;
use crate::copies::side_file::{Kind, messages};

pub(super) const KIND: Kind = Kind { tables: TABLES, format: 1, contents: "items", durable: true };

/// Largest picture.
pub(super) const MAX_PICTURE_BYTES: usize = 256 * 1024;
/// Delay before a picture that did not come is asked for again.
const RETRY_MS: i64 = 10 * 60 * 1_000;
/// Age at which a sale's expansion is deleted.
const KEEP_SALES_MS: i64 = 400 * 24 * 60 * 60 * 1_000;

const TABLES: &str = "
-- The desk's last answer. One row.
CREATE TABLE desk (id INTEGER PRIMARY KEY CHECK (id = 1), position TEXT NOT NULL) STRICT;
INSERT INTO desk (id, position) VALUES (1, '');

CREATE TABLE item (
    sku TEXT PRIMARY KEY,
    is_bundle INTEGER NOT NULL,
    is_stale INTEGER NOT NULL,            -- 1: the desk started over, and has not sent it again yet
    picture TEXT NOT NULL,
    details BLOB NOT NULL                 -- stockmesh.desk.v1.SiteItem
) STRICT, WITHOUT ROWID;
CREATE INDEX item_bundle ON item (is_bundle) WHERE is_bundle = 1;
CREATE INDEX item_stale ON item (is_stale) WHERE is_stale = 1;
CREATE INDEX item_picture ON item (picture);

-- Pictures that items name.
CREATE TABLE picture (
    hash TEXT PRIMARY KEY,
    bytes INTEGER NOT NULL DEFAULT 0,     -- 0: it has not come
    due_ms INTEGER NOT NULL DEFAULT 0,    -- earliest next request
    content BLOB
) STRICT;
CREATE INDEX picture_bytes ON picture (bytes, due_ms);

CREATE TABLE sale (
    sale_id TEXT NOT NULL,
    entered TEXT NOT NULL,                -- hash of the lines as they were entered
    time_ms INTEGER NOT NULL,
    details BLOB NOT NULL,                -- Expansion
    PRIMARY KEY (sale_id, entered)
) STRICT;
CREATE INDEX sale_time ON sale (time_ms);
";

type Outcome<T> = rusqlite::Result<T>;

pub(super) fn bundles(connection: &Connection) -> Outcome<Vec<SiteItem>> {
    messages(connection, "SELECT details FROM item WHERE is_bundle = 1", [])
}

pub(super) fn items(connection: &Connection, skus: BTreeSet<String>) -> Outcome<BTreeMap<String, SiteItem>> {
    let mut has_picture = connection.prepare_cached("SELECT 1 FROM picture WHERE hash = ?1 AND bytes > 0")?;
    let mut found = BTreeMap::new();
    for sku in skus {
        let item = messages::<SiteItem>(connection, "SELECT details FROM item WHERE sku = ?1", [&sku])?.pop();
        let Some(mut item) = item else { continue };
        if !has_picture.exists([&item.picture])? {
            item.picture.clear();
        }
        found.insert(sku, item);
    }
    Ok(found)
}

/// Position of the desk's last answer, and the number of pictures that have not come.
pub(super) fn progress(connection: &Connection) -> Outcome<(String, u32)> {
    let sql = "SELECT position, (SELECT count(*) FROM picture WHERE bytes = 0) FROM desk";
    connection.query_row(sql, [], |row| Ok((row.get(0)?, row.get(1)?)))
}

/// Stores a page with its position. Returns whether items changed.
///
/// After a start-over, the old items stay in use until the last page, so that tills never forget a bundle in between.
pub(super) fn take(connection: &mut Connection, page: &FetchItemsResponse) -> Outcome<bool> {
    let FetchItemsResponse { items, removed, start_over, position, more } = page;
    let transaction = connection.transaction()?;
    let mut changed = 0;
    if *start_over {
        transaction.execute("UPDATE item SET is_stale = 1", [])?;
    }
    for sku in removed {
        changed += transaction.prepare_cached("DELETE FROM item WHERE sku = ?1")?.execute([sku])?;
    }
    for item in items {
        let sql = "INSERT OR REPLACE INTO item (sku, is_bundle, is_stale, picture, details) VALUES (?1, ?2, 0, ?3, ?4)";
        let (is_bundle, details) = (!item.parts.is_empty(), item.encode_to_vec());
        changed += transaction.prepare_cached(sql)?.execute(params![item.sku, is_bundle, item.picture, details])?;
        if !item.picture.is_empty() {
            transaction.prepare_cached("INSERT OR IGNORE INTO picture (hash) VALUES (?1)")?.execute([&item.picture])?;
        }
    }
    if !*more {
        changed += transaction.execute("DELETE FROM item WHERE is_stale = 1", [])?;
    }
    if changed > 0 {
        transaction
            .execute("DELETE FROM picture WHERE NOT EXISTS (SELECT 1 FROM item WHERE item.picture = hash)", [])?;
    }
    transaction.execute("UPDATE desk SET position = ?1 WHERE position <> ?1", [position])?;
    transaction.commit()?;
    Ok(changed > 0)
}

pub(super) fn picture(connection: &Connection, hash: &str) -> Outcome<Option<Vec<u8>>> {
    let sql = "SELECT content FROM picture WHERE hash = ?1 AND bytes > 0";
    connection.query_row(sql, [hash], |row| row.get(0)).optional()
}

/// The next picture to ask for, if the largest one would still fit into `room_bytes`.
pub(super) fn wanted_picture(connection: &Connection, room_bytes: i64, now_ms: i64) -> Outcome<Option<String>> {
    let sql = "SELECT hash FROM picture WHERE bytes = 0 AND due_ms <= ?1 ORDER BY due_ms LIMIT 1";
    let Some(hash) = connection.query_row(sql, [now_ms], |row| row.get::<_, String>(0)).optional()? else {
        return Ok(None);
    };
    let used: i64 = connection.query_row("SELECT sum(bytes) FROM picture", [], |row| row.get(0))?;
    Ok(usize::try_from(room_bytes - used).is_ok_and(|free| free >= MAX_PICTURE_BYTES).then_some(hash))
}

/// Stores a picture; `None`: it did not come, and is asked for again later.
pub(super) fn keep_picture(connection: &Connection, hash: &str, content: Option<&[u8]>, now_ms: i64) -> Outcome<()> {
    let sql = "UPDATE picture SET content = ?2, bytes = coalesce(length(?2), 0), due_ms = ?3 WHERE hash = ?1";
    connection.execute(sql, params![hash, content, now_ms + RETRY_MS]).map(drop)
}

/// Stores the expansion of a sale, unless it has one. Returns the one that counts.
pub(super) fn keep_sale(
    connection: &mut Connection,
    sale_id: &str,
    entered: &str,
    fresh: Expansion,
    now_ms: i64,
) -> Outcome<Expansion> {
    let sql = "SELECT details FROM sale WHERE sale_id = ?1 AND entered = ?2";
    if let Some(first) = messages::<Expansion>(connection, sql, [sale_id, entered])?.pop() {
        return Ok(first);
    }
    let transaction = connection.transaction()?;
    transaction.execute("DELETE FROM sale WHERE time_ms < ?1", [now_ms - KEEP_SALES_MS])?;
    let sql = "INSERT OR REPLACE INTO sale (sale_id, entered, time_ms, details) VALUES (?1, ?2, ?3, ?4)";
    transaction.execute(sql, params![sale_id, entered, now_ms, fresh.encode_to_vec()])?;
    transaction.commit()?;
    Ok(fresh)
}

pub(super) fn sales(connection: &Connection, sale_id: &str) -> Outcome<Vec<Expansion>> {
    messages(connection, "SELECT details FROM sale WHERE sale_id = ?1 ORDER BY time_ms DESC", [sale_id])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::copies::side_file;

    fn page(skus: &[&str], start_over: bool, more: bool) -> FetchItemsResponse {
        let item = |sku: &&str| SiteItem { sku: (*sku).to_owned(), picture: sku.to_lowercase(), ..SiteItem::default() };
        FetchItemsResponse { items: skus.iter().map(item).collect(), start_over, more, ..FetchItemsResponse::default() }
    }

    fn skus(connection: &Connection) -> Vec<String> {
        items(connection, ["A", "B", "C"].map(str::to_owned).into()).unwrap().into_keys().collect()
    }

    #[test]
    fn old_items_stay_until_the_last_page_of_a_start_over() {
        let mut connection = side_file::in_memory(&KIND).unwrap();
        take(&mut connection, &page(&["A", "B"], true, false)).unwrap();
        keep_picture(&connection, "b", Some(b"picture".as_slice()), 0).unwrap();
        take(&mut connection, &page(&["C"], true, true)).unwrap();
        assert_eq!(skus(&connection), ["A", "B", "C"]);
        take(&mut connection, &page(&["A"], false, false)).unwrap();
        assert_eq!(skus(&connection), ["A", "C"]);
        assert_eq!(picture(&connection, "b").unwrap(), None, "a picture goes with its last item");
        assert!(!take(&mut connection, &page(&[], false, false)).unwrap());
        take(&mut connection, &FetchItemsResponse { removed: vec!["A".into()], ..page(&[], false, false) }).unwrap();
        assert_eq!(skus(&connection), ["C"]);
    }

    #[test]
    fn pictures_are_asked_for_when_due_and_while_there_is_room() {
        let mut connection = side_file::in_memory(&KIND).unwrap();
        take(&mut connection, &page(&["A", "B"], true, false)).unwrap();
        keep_picture(&connection, "a", Some(b"12345".as_slice()), 0).unwrap();
        keep_picture(&connection, "b", None, 0).unwrap();
        let enough = i64::try_from(MAX_PICTURE_BYTES).unwrap() + 5;
        let wanted = |room_bytes, now_ms| wanted_picture(&connection, room_bytes, now_ms).unwrap();
        assert_eq!(wanted(enough, RETRY_MS).as_deref(), Some("b"));
        assert_eq!([wanted(enough, RETRY_MS - 1), wanted(enough - 1, RETRY_MS)], [None, None]);
    }
}

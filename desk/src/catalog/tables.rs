//! The table of items, and their words in the search index.

use std::collections::BTreeMap;

use kit::store::search::{Index, Match, Words};
use kit::store::{Connection, StoreError, from_row, params};
use stockmesh_office_proto::v1::FoundItem;
use stockmesh_proto::coordinator::v1::Item;

pub const MIGRATION: &str = "
-- Items, as the coordinator has them.
CREATE TABLE catalog_item (
    item TEXT PRIMARY KEY,
    name TEXT NOT NULL,                -- may be empty
    tax_class TEXT NOT NULL DEFAULT '',
    track_lots INTEGER NOT NULL DEFAULT 0,
    track_serials INTEGER NOT NULL DEFAULT 0,
    status TEXT NOT NULL DEFAULT 'active', -- or 'ended': the coordinator has lost it in a restore
    list_page INTEGER NOT NULL DEFAULT 0   -- page of the coordinator's list, from 0
) STRICT, WITHOUT ROWID;
CREATE INDEX catalog_item_by_name ON catalog_item (name, item);
CREATE INDEX catalog_item_by_page ON catalog_item (list_page);
";

/// Active items by the words of name and SKU, and by barcode. Keys are SKUs.
pub const INDEX: Index = Index::new("item");

/// Matches among which the best are chosen.
const CANDIDATES: usize = 500;

from_row! { |row| FoundItem { item, description: row.get("name")?, tax_class, track_lots, track_serials } }

/// Names by SKU. Items that the copy lacks are left out, and a name may be empty.
pub fn names(
    connection: &Connection,
    items: impl IntoIterator<Item = impl AsRef<str>>,
) -> Result<BTreeMap<String, String>, StoreError> {
    let mut names = BTreeMap::new();
    for item in items {
        let item: &str = item.as_ref();
        let name: Option<String> =
            connection.optional("SELECT name FROM catalog_item WHERE item = ?1", params![item])?;
        names.extend(name.map(|name| (item.to_owned(), name)));
    }
    Ok(names)
}

/// The best matches: the item with this SKU, then whole words, each by name.
pub fn find(connection: &Connection, text: &str, limit: usize) -> Result<Vec<FoundItem>, StoreError> {
    let mut candidates: BTreeMap<String, Match> = INDEX.find(connection, text, CANDIDATES)?.into_iter().collect();
    // An SKU such as `TEA` may be a word of more items than that.
    candidates.extend([text.to_owned(), text.to_ascii_uppercase()].map(|item| (item, Match::Whole)));
    let mut found = Vec::new();
    for (item, quality) in candidates {
        let sql = "SELECT * FROM catalog_item WHERE item = ?1 AND status = 'active'";
        let row: Option<FoundItem> = connection.optional(sql, params![item])?;
        found.extend(row.map(|row| (quality, row)));
    }
    found.sort_by_cached_key(|(quality, row)| {
        (!row.item.eq_ignore_ascii_case(text), *quality, row.description.to_lowercase())
    });
    Ok(found.into_iter().take(limit).map(|(_, row)| row).collect())
}

/// Stores one page of the coordinator's list. Unchanged items cost no write. Items that have left the page, or lie beyond the last one, end.
pub fn put_page(connection: &Connection, page: usize, items: Vec<Item>, is_last: bool) -> Result<(), StoreError> {
    let sql = "SELECT item FROM catalog_item WHERE list_page BETWEEN ?1 AND ?2 AND status = 'active'";
    let before: Vec<String> = connection.all(sql, params![page, if is_last { usize::MAX } else { page }])?;
    for gone in before.iter().filter(|known| items.iter().all(|item| item.item != **known)) {
        connection.execute("UPDATE catalog_item SET status = 'ended' WHERE item = ?1", params![gone])?;
        INDEX.remove(connection, gone)?;
    }
    let sql = "INSERT INTO catalog_item (item, name, tax_class, track_lots, track_serials, list_page) \
               VALUES (?1, ?2, ?3, ?4, ?5, ?6) ON CONFLICT (item) DO UPDATE \
               SET name = ?2, tax_class = ?3, track_lots = ?4, track_serials = ?5, list_page = ?6, status = 'active' \
               WHERE (catalog_item.name, catalog_item.tax_class, catalog_item.track_lots, catalog_item.track_serials, \
               catalog_item.list_page, catalog_item.status) <> (?2, ?3, ?4, ?5, ?6, 'active')";
    for Item { item, description, attributes, .. } in items {
        let of = attributes.unwrap_or_default();
        connection.execute(sql, params![item, description, of.tax_class, of.track_lots, of.track_serials, page])?;
        let words = Words::default().with(&item).with(&description);
        INDEX.put(
            connection,
            &item,
            &of.scan_codes.iter().fold(words, |words, scan| words.with_barcode(&scan.code)),
        )?;
    }
    Ok(())
}

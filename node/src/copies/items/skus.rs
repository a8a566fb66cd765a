//! The SKUs that renames gave to items. A site's stock and sales name an item by its id, which is its first SKU.
//!
//! Must not know: how items are fetched.

use std::collections::BTreeMap;

use rusqlite::{Connection, OptionalExtension};
use stockmesh_proto::desk::v1::{FetchItemsResponse, SiteItem};

use super::{SiteItems, or_nothing};

pub(super) const TABLES: &str =
    "CREATE TABLE IF NOT EXISTS given_sku (sku TEXT PRIMARY KEY, item TEXT NOT NULL) STRICT, WITHOUT ROWID;";

/// The SKU that people see.
#[must_use]
pub fn current_sku(item: &SiteItem) -> &str {
    item.given_skus.last().unwrap_or(&item.sku)
}

/// Stores the SKUs of a page. Call it before the page's position is stored, so that a crash in between loses none.
pub(super) fn take(connection: &mut Connection, page: &FetchItemsResponse) -> rusqlite::Result<()> {
    let transaction = connection.transaction()?;
    if page.start_over {
        transaction.execute("DELETE FROM given_sku", [])?;
    }
    for item in &page.items {
        for sku in &item.given_skus {
            transaction.execute("INSERT OR REPLACE INTO given_sku (sku, item) VALUES (?1, ?2)", [sku, &item.sku])?;
        }
    }
    transaction.commit()
}

impl SiteItems {
    /// The id of the item that has or had this SKU. Any other code is returned as it is.
    pub async fn item_of(&self, code: String) -> String {
        let sql = "SELECT item FROM given_sku WHERE sku = ?1 AND NOT EXISTS (SELECT 1 FROM item WHERE item.sku = ?1)";
        let sku = code.clone();
        let found = self.with(move |connection| connection.query_row(sql, [sku], |row| row.get(0)).optional());
        or_nothing::<Option<String>>(found.await).unwrap_or(code)
    }

    /// The given SKUs of each renamed item, as words for a search.
    pub async fn given_skus(&self) -> BTreeMap<String, String> {
        let read = |connection: &mut Connection| -> rusqlite::Result<BTreeMap<String, String>> {
            let mut statement =
                connection.prepare_cached("SELECT item, group_concat(sku, ' ') FROM given_sku GROUP BY item")?;
            let rows = statement.query_map([], |row| Ok((row.get::<_, String>(0)?, row.get::<_, String>(1)?)))?;
            rows.collect()
        };
        or_nothing(self.with(read).await)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn every_given_sku_finds_its_item() {
        let dir = tempfile::tempdir().unwrap();
        let items = SiteItems::open(&dir.path().join("items")).unwrap();
        let mug =
            SiteItem { sku: "MUG".into(), given_skus: vec!["CUP".into(), "BEAKER".into()], ..SiteItem::default() };
        assert_eq!(current_sku(&mug), "BEAKER");
        let page = FetchItemsResponse { items: vec![mug], ..FetchItemsResponse::default() };
        items.with(move |connection| take(connection, &page)).await.unwrap();
        for (code, item) in [("CUP", "MUG"), ("BEAKER", "MUG"), ("MUG", "MUG"), ("TEA", "TEA")] {
            assert_eq!(items.item_of(code.to_owned()).await, item);
        }
        assert!(items.given_skus().await["MUG"].contains("CUP"));
    }
}

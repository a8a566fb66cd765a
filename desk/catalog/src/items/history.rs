//! The history of each field, and the writers of drafts that follow from it.

use std::collections::{BTreeMap, BTreeSet};

use kit::store::{Connection, Row, StoreError, columns, params};
use stockmesh_desk_core::items::Product;
use stockmesh_office_proto::v1::{FieldDifference, ProductChange, ProductHistoryEntry};

/// `change`: `None` for one that was made at the coordinator.
pub(super) fn record(
    connection: &Connection,
    product_id: &str,
    differences: &[FieldDifference],
    change: Option<&ProductChange>,
    time_ms: i64,
) -> Result<(), StoreError> {
    let (requester, change_id) =
        change.map_or(("", ""), |change| (change.requester.as_str(), change.change_id.as_str()));
    for FieldDifference { item, field, before, after, is_draft, is_publication } in differences {
        let row = columns! {
            product_id, item, field, old_value: before, new_value: after, is_draft, is_publication, requester,
            change_id, time_ms,
        };
        connection.insert("item_history", row)?;
    }
    Ok(())
}

fn read_entry(row: &Row<'_>) -> Result<(i64, ProductHistoryEntry), StoreError> {
    let difference = FieldDifference {
        item: row.get("item")?,
        field: row.get("field")?,
        before: row.get("old_value")?,
        after: row.get("new_value")?,
        is_draft: row.get("is_draft")?,
        is_publication: row.get("is_publication")?,
    };
    let entry = ProductHistoryEntry {
        difference: Some(difference),
        time_ms: row.get("time_ms")?,
        requester: row.get("requester")?,
        change_id: row.get("change_id")?,
    };
    Ok((row.get("id")?, entry))
}

/// The latest entries of a product, the latest first. They include those that its variants had in other products.
pub fn history(
    connection: &Connection,
    product: &Product,
    limit: usize,
) -> Result<Vec<ProductHistoryEntry>, StoreError> {
    let sql = "SELECT * FROM item_history WHERE product_id = ?1 ORDER BY id DESC LIMIT ?2";
    let mut entries = BTreeMap::from_iter(connection.all_with(sql, params![product.id, limit], read_entry)?);
    let sql =
        "SELECT * FROM item_history WHERE item = ?1 AND item <> '' AND product_id <> ?2 ORDER BY id DESC LIMIT ?3";
    for variant in &product.variants {
        entries.extend(connection.all_with(sql, params![variant.item, product.id, limit], read_entry)?);
    }
    Ok(entries.into_values().rev().take(limit).collect())
}

/// The last writer of each field of the drafts that these differences publish.
pub(super) fn draft_writers(
    connection: &Connection,
    product_id: &str,
    differences: &[FieldDifference],
) -> Result<BTreeSet<String>, StoreError> {
    let published: BTreeSet<&str> =
        differences.iter().filter(|one| one.is_publication).map(|one| one.item.as_str()).collect();
    let mut writers = BTreeSet::new();
    for item in published {
        let (sql, key) = if item.is_empty() {
            (
                "SELECT field, is_draft, requester FROM item_history WHERE product_id = ?1 AND item = '' ORDER BY id",
                product_id,
            )
        } else {
            ("SELECT field, is_draft, requester FROM item_history WHERE item = ?1 AND item <> '' ORDER BY id", item)
        };
        let mut last: BTreeMap<String, (bool, String)> = BTreeMap::new();
        connection.each(sql, params![key], |row| {
            last.insert(row.get("field")?, (row.get("is_draft")?, row.get("requester")?));
            Ok(())
        })?;
        writers.extend(last.into_values().filter_map(|(is_draft, writer)| is_draft.then_some(writer)));
    }
    Ok(writers)
}

/// The authors of a change, and the people who may hold the key of a system among them, because they created its account or rotated its key.
pub(super) fn with_key_holders(connection: &Connection, authors: &BTreeSet<String>) -> Result<Vec<String>, StoreError> {
    let sql = "SELECT by FROM action INDEXED BY action_by_subject \
               WHERE subject = ?1 AND action IN ('account.created', 'key.rotated')";
    let mut all = authors.clone();
    for system in authors.iter().filter_map(|author| author.strip_prefix("system/")) {
        let holders: Vec<String> = connection.all(sql, params![system])?;
        all.extend(holders);
    }
    Ok(all.into_iter().collect())
}

//! Erases the typed words that mention a person, in every table of the desk that may have some.
//!
//! Readers search, so the writer waits only for the changes.
//! Must not know: who is erased.

use std::collections::BTreeSet;
use std::sync::Arc;

use desk_base::order_facts::remarks::{ENTRY, is_worded, redacted, redacted_message};
use kit::Desk;
use kit::store::{Connection, StoreError, params, scrub_wal, to_json};
use stockmesh_types::{Reject, mention};

use self::Form::{Changes, Message, Reference, Text};
use super::order_notes;
use super::traces::tell_sites;

#[derive(Clone, Copy)]
enum Form {
    Text,
    /// Words, or a document's number.
    Reference,
    /// JSON: a list of [field, before, after].
    Changes,
    /// A message's name, and its fields to search besides reasons and notes.
    Message(&'static str, &'static [&'static str]),
}

/// Table, column and form.
type Place = (&'static str, &'static str, Form);

const PLACES: &[Place] = &[
    ("remark", "text", Text),
    ("action", "changes", Changes),
    ("approval", "reason", Text),
    ("approval", "changes", Changes),
    ("open_exception", "text", Text),
    ("payment", "reason", Text),
    ("bill_document", "discard_reason", Text),
    ("file_import", "name", Text),
    ("sales_import", "name", Text),
    ("product_import", "body", Message("stockmesh.office.v1.ProductImport", &["name"])),
    ("item_change", "body", Message("stockmesh.office.v1.ProductChange", &[])),
    ("price_change", "details", Message("stockmesh.desk.v1.PriceChange", &[])),
    ("price_change", "request", Message("stockmesh.desk.v1.ChangePricesRequest", &[])),
    ("price_hold", "note", Text),
    ("price_override", "details", Message("stockmesh.desk.v1.ReportedOverride", &[])),
    ("promotion", "body", Message("stockmesh.office.v1.PromotionRecord", &[])),
    ("planning_override", "reason", Text),
    ("purchase", "body", Message("stockmesh.office.v1.Purchase", &[])),
    ("purchase_dispatch", "body", Message("stockmesh.office.v1.Purchase", &[])),
    ("purchase_event", "body", Message("stockmesh.office.v1.PurchaseEvent", &["before", "after"])),
    ("supplier", "record", Message("stockmesh.office.v1.Supplier", &[])),
    ("supplier_request", "record", Message("stockmesh.office.v1.SupplierChange", &[])),
    ("supplier_response", "comment", Text),
    ("bank_account", "record", Message("stockmesh.office.v1.BankAccountChange", &[])),
    ("site_decision", "details", Message("stockmesh.desk.v1.Decision", &[])),
    ("stock_adjustment", "details", Message("stockmesh.desk.v1.Decision", &[])),
    ("fact", "body", Message(ENTRY, &[])),
    ("stock_movement", "reference", Reference),
    ("site_count", "details", Message("stockmesh.office.v1.StockCount", &[])),
    ("till_receipt", "body", Message("stockmesh.office.v1.TillReceipt", &[])),
    ("till_receipt", "void_reason", Text),
];
/// Long tables with their keys. They are searched in spans of [`SPAN`] rows.
const LONG: [(&str, &str); 3] = [("action", "number"), ("fact", "id"), ("stock_movement", "id")];
const SPAN: i64 = 10_000;
/// Parts of the names of changed fields that have typed words. Others have the names of staff and suppliers, which the audit needs.
const TYPED_FIELDS: [&str; 3] = ["reason", "note", "comment"];

/// A stored value, and its replacement.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Edit {
    Text(String, String),
    Bytes(Vec<u8>, Vec<u8>),
}

fn key_of(table: &str) -> Option<&'static str> {
    LONG.iter().find(|(long, _)| *long == table).map(|(_, key)| *key)
}

fn redacted_changes(mut changes: Vec<[String; 3]>, is_theirs: &dyn Fn(&str) -> bool) -> Option<Vec<[String; 3]>> {
    let mut is_changed = false;
    for [field, values @ ..] in &mut changes {
        let field = field.to_lowercase();
        for value in values.iter_mut().filter(|_| TYPED_FIELDS.iter().any(|typed| field.contains(*typed))) {
            if let Some(left) = redacted(value, is_theirs) {
                (*value, is_changed) = (left, true);
            }
        }
    }
    is_changed.then_some(changes)
}

/// Searches a column: of a long table, the span that begins at `first`.
fn find(
    connection: &Connection,
    place: Place,
    first: i64,
    hashes: &BTreeSet<u64>,
) -> Result<BTreeSet<Edit>, StoreError> {
    let ((table, column, form), last, mut edits) = (place, first + SPAN - 1, BTreeSet::new());
    let span = key_of(table).map(|key| format!("AND {key} BETWEEN ?1 AND ?2")).unwrap_or_default();
    let sql = format!("SELECT {column} FROM {table} WHERE {column} IS NOT NULL {span}");
    let is_theirs = |text: &str| mention::is_in(text, hashes);
    connection.each(&sql, &params![first, last][..if span.is_empty() { 0 } else { 2 }], |row| {
        if let Message(name, more) = form {
            let old: Vec<u8> = row.get(column)?;
            edits.extend(redacted_message((name, more), &old, &is_theirs)?.map(|new| Edit::Bytes(old, new)));
            return Ok(());
        }
        let old: String = row.get(column)?;
        let new = match form {
            Changes => redacted_changes(row.json(column)?, &is_theirs).map(|left| to_json(&left)).transpose()?,
            Reference if !is_worded(&old) => None,
            _ => redacted(&old, &is_theirs),
        };
        edits.extend(new.map(|new| Edit::Text(old, new)));
        Ok(())
    })?;
    Ok(edits)
}

/// Returns whether each value was still there.
fn apply(connection: &Connection, place: Place, first: i64, edits: &BTreeSet<Edit>) -> Result<bool, StoreError> {
    let ((table, column, _), last, mut is_whole) = (place, first + SPAN - 1, true);
    let span = key_of(table).map(|key| format!("AND {key} BETWEEN ?3 AND ?4")).unwrap_or_default();
    let sql = format!("UPDATE {table} SET {column} = ?2 WHERE {column} = ?1 {span}");
    let used = if span.is_empty() { 2 } else { 4 };
    for edit in edits {
        if let ("remark", Edit::Text(old, _)) = (table, edit) {
            let notes: Vec<String> = connection.all("SELECT reference FROM remark WHERE text = ?1", params![old])?;
            tell_sites(connection, &notes)?;
        }
        let changed = match edit {
            Edit::Text(old, new) => connection.execute_count(&sql, &params![old, new, first, last][..used])?,
            Edit::Bytes(old, new) => connection.execute_count(&sql, &params![old, new, first, last][..used])?,
        };
        is_whole &= changed > 0;
    }
    scrub_wal();
    Ok(is_whole)
}

/// Erases the words that have one of the hashes.
pub(super) async fn erase(desk: &Desk, hashes: Arc<BTreeSet<u64>>) -> Result<(), Reject> {
    if hashes.is_empty() {
        return Ok(());
    }
    for &place in PLACES {
        let (mut first, mut last) = (0_i64, 0_i64);
        if let Some(key) = key_of(place.0) {
            let sql = format!("SELECT coalesce(max({key}), 0) FROM {}", place.0);
            last = desk.readers.read(move |connection| Ok(connection.one::<i64, _>(&sql, params![])?)).await?;
        }
        while first <= last {
            let hashes = Arc::clone(&hashes);
            let edits = desk.readers.read(move |connection| Ok(find(connection, place, first, &hashes)?)).await?;
            // A record that has changed meanwhile is searched again.
            if edits.is_empty()
                || desk.writer.run(move |connection| Ok(apply(connection, place, first, &edits)?)).await?
            {
                first += SPAN;
            }
        }
    }
    // Notes on orders are encrypted, so they are no place.
    let (keys, for_writer) = (desk.keys.clone(), desk.keys.clone());
    let found = desk.readers.read(move |connection| Ok(order_notes::mentioning(connection, &keys, &hashes)?)).await?;
    if found.is_empty() {
        return Ok(());
    }
    desk.writer.run(move |connection| Ok(order_notes::redact(connection, &for_writer, &found)?)).await
}

#[cfg(test)]
mod tests {
    use kit::store::{Store, audit};
    use prost::Message as _;
    use stockmesh_proto::feed::v1::entry_body::Fact;
    use stockmesh_proto::feed::v1::{EntryBody, SaleVoided};
    use stockmesh_service::notes::ERASED;
    use stockmesh_types::Principal;

    use super::*;

    #[test]
    fn any_reason_in_the_audit_log_is_erased_and_a_name_of_staff_stays() {
        let dir = tempfile::tempdir().unwrap();
        let desk = Store::open_file(dir.path(), "main", crate::CAPABILITIES).unwrap();
        let (connection, hashes) = (desk.connection(), BTreeSet::from_iter(mention::hashes("Erin Smith")));
        let values: [(&str, &dyn std::fmt::Display, &dyn std::fmt::Display); 2] =
            [("name", &"", &"Erin Smith"), ("Reason", &"for Erin Smith", &"for Ann")];
        audit::record_changes(connection, &Principal::insecure(), "any.action", "", &values).unwrap();
        let place = ("action", "changes", Changes);
        let edits = find(connection, place, 0, &hashes).unwrap();
        assert_eq!([(); 2].map(|()| apply(connection, place, 0, &edits).unwrap()), [true, false]);
        let left = audit::actions(connection, None, 1).unwrap().remove(0).changes;
        assert_eq!([&left[0].after, &left[1].before, &left[1].after], ["Erin Smith", ERASED, "for Ann"]);
    }

    #[test]
    fn every_message_exists_and_a_fact_loses_its_words() {
        let is_theirs = |text: &str| text.contains("Erin");
        for place in PLACES {
            if let Message(name, more) = place.2 {
                assert_eq!(redacted_message((name, more), &[], &is_theirs).unwrap(), None);
            }
        }
        let void = |reason: &str| {
            let voided = SaleVoided { reason: reason.to_owned(), ..SaleVoided::default() };
            EntryBody { fact: Some(Fact::SaleVoided(voided)), ..EntryBody::default() }
        };
        let left = redacted_message((ENTRY, &[]), &void("for Erin").encode_to_vec(), &is_theirs).unwrap().unwrap();
        assert_eq!(EntryBody::decode(left.as_slice()).unwrap(), void(ERASED));
    }
}

//! The encrypted words of notes on orders, and their erasure where they mention an erased person.
//!
//! Must not know: whose order it is.

use std::collections::BTreeSet;

use kit::keys::{KEY_BYTES, Keys, random};
use kit::store::{Connection, Row, StoreError, columns, damaged, params, scrub_wal};
use stockmesh_office_proto::v1::OrderNote;
use stockmesh_service::notes::ERASED;
use stockmesh_types::mention;

/// Label of the ciphertext.
const ABOUT: &str = "order note";

pub(crate) fn read(row: &Row<'_>, keys: &Keys) -> Result<OrderNote, StoreError> {
    let text = keys.open_sealed(&row.get::<Vec<u8>>("salt")?, ABOUT, &row.get::<Vec<u8>>("sealed")?);
    let text = text.and_then(|text| String::from_utf8(text).ok()).unwrap_or_default();
    Ok(OrderNote { note_id: row.get("note_id")?, text, author: row.get("author")?, time_ms: row.get("time_ms")? })
}

/// A new salt, and the text encrypted with it.
pub(crate) fn seal(keys: &Keys, text: &str) -> Result<([u8; KEY_BYTES], Vec<u8>), StoreError> {
    let salt = random::<KEY_BYTES>().map_err(|error| damaged(&error.to_string()))?;
    Ok((salt, keys.seal(&salt, ABOUT, text.as_bytes()).map_err(|error| damaged(&error.to_string()))?))
}

/// Ids of the notes that have one of the hashes of a [`mention`].
pub(crate) fn mentioning(
    connection: &Connection,
    keys: &Keys,
    hashes: &BTreeSet<u64>,
) -> Result<Vec<String>, StoreError> {
    let mut found = Vec::new();
    connection.each("SELECT * FROM order_note", params![], |row| {
        let OrderNote { note_id, text, .. } = read(row, keys)?;
        found.extend(mention::is_in(&text, hashes).then_some(note_id));
        Ok(())
    })?;
    Ok(found)
}

/// Erases the words of some notes. Their authors and times stay.
pub(crate) fn redact(connection: &Connection, keys: &Keys, note_ids: &[String]) -> Result<(), StoreError> {
    for note_id in note_ids {
        let (salt, sealed) = seal(keys, ERASED)?;
        connection.update("order_note", &["note_id"], columns! { note_id, salt, sealed })?;
    }
    scrub_wal();
    Ok(())
}

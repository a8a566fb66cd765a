//! Migration tables: documents and their source rows.
//!
//! Keys and contents of rows are kept as keyed hashes, since they name customers and gift cards. A document's content is kept, encrypted, until the
//! document has been carried out.

use std::collections::BTreeSet;

use prost::Message;
use rusqlite::{Connection, OptionalExtension, Row, params};
use stockmesh_proto::desk::v1::{MoveDocument, MoveOutcome, MoveRow, MoveRowState, MoveState};
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Principal, Reason, Reject};

use crate::keys::{Keys, hex};
use crate::store::{Stop, StoreError, damaged, note, unsigned};

pub const TABLES: &[&str] = &["
-- Documents of moves, in the order in which they were begun.
CREATE TABLE move_document (
    number INTEGER PRIMARY KEY AUTOINCREMENT,
    move_id TEXT NOT NULL,
    document_id TEXT NOT NULL,
    request_id TEXT NOT NULL,          -- of the call that carries it out
    state INTEGER NOT NULL,            -- stockmesh.desk.v1.MoveState
    message TEXT NOT NULL,             -- what is waited for
    content BLOB,                      -- sealed stockmesh.desk.v1.MoveDocument; null: it is done
    by TEXT NOT NULL,                  -- kind/id
    time_ms INTEGER NOT NULL,          -- of the last attempt
    UNIQUE (move_id, document_id)
) STRICT;

-- Rows of files that documents were made of.
CREATE TABLE move_row (
    move_id TEXT NOT NULL,
    row BLOB NOT NULL,                 -- keyed hash of its key
    content BLOB NOT NULL,             -- keyed hash of its values
    document_id TEXT NOT NULL,
    PRIMARY KEY (move_id, row)
) STRICT, WITHOUT ROWID;
CREATE INDEX move_row_of ON move_row (move_id, document_id);
"];

/// Salt for encrypting unfinished documents.
const SALT: &[u8] = b"documents of moves";

/// A document that is kept.
pub struct Kept {
    pub document: MoveDocument,
    pub request_id: String,
    pub state: MoveState,
}

fn hashes(keys: &Keys, row: &MoveRow) -> (Vec<u8>, Vec<u8>) {
    let content = keys.word(&format!("moved {} {}", row.key, hex(&row.content)));
    (keys.word(&format!("row {}", row.key)), content)
}

fn state(number: i64) -> MoveState {
    i32::try_from(number).ok().and_then(|number| MoveState::try_from(number).ok()).unwrap_or_default()
}

/// Whether a row is booked, and whether with the same values.
pub fn row_state(
    connection: &Connection,
    keys: &Keys,
    move_id: &str,
    row: &MoveRow,
) -> Result<MoveRowState, StoreError> {
    let (key, content) = hashes(keys, row);
    let sql = "SELECT content FROM move_row WHERE move_id = ?1 AND row = ?2";
    let known: Option<Vec<u8>> =
        connection.prepare_cached(sql)?.query_row(params![move_id, key], |row| row.get(0)).optional()?;
    Ok(match known {
        None => MoveRowState::New,
        Some(known) if known == content => MoveRowState::Booked,
        Some(_) => MoveRowState::Changed,
    })
}

/// Number of rows that are booked.
pub fn booked(connection: &Connection, move_id: &str) -> Result<u64, StoreError> {
    let sql = "SELECT count(*) FROM move_row WHERE move_id = ?1";
    Ok(unsigned(connection.query_row(sql, [move_id], |row| row.get(0))?))
}

/// Ids of the documents of a move.
pub fn document_ids(connection: &Connection, move_id: &str) -> Result<BTreeSet<String>, StoreError> {
    let mut statement = connection.prepare_cached("SELECT document_id FROM move_document WHERE move_id = ?1")?;
    Ok(statement.query_map([move_id], |row| row.get(0))?.collect::<Result<_, _>>()?)
}

/// Number of documents of a state.
pub fn count(connection: &Connection, move_id: &str, state: MoveState) -> Result<u32, StoreError> {
    let sql = "SELECT count(*) FROM move_document WHERE move_id = ?1 AND state = ?2";
    Ok(connection.prepare_cached(sql)?.query_row(params![move_id, state as i32], |row| row.get(0))?)
}

/// Stores a document to be carried out. An existing document stays unchanged.
pub fn begin(
    connection: &Connection,
    keys: &Keys,
    move_id: &str,
    document: &MoveDocument,
    by: &Principal,
) -> Result<Kept, Stop> {
    if let Some(kept) = find(connection, keys, move_id, &document.document_id)? {
        return Ok(kept);
    }
    let request_id = new_request_id();
    for row in &document.rows {
        if row_state(connection, keys, move_id, row)? != MoveRowState::New {
            let message = format!("row {} is booked already, by another document: run it again", row.key);
            return Err(Reject::new(Reason::RowsBooked, message).into());
        }
    }
    for row in &document.rows {
        let (key, content) = hashes(keys, row);
        let sql = "INSERT INTO move_row (move_id, row, content, document_id) VALUES (?1, ?2, ?3, ?4)";
        connection.prepare_cached(sql)?.execute(params![move_id, key, content, document.document_id])?;
    }
    let sealed = keys.seal(SALT, &document.document_id, &document.encode_to_vec());
    let sealed = sealed.map_err(|error| damaged(&error.to_string()))?;
    let sql = "INSERT INTO move_document (move_id, document_id, request_id, state, message, content, by, time_ms) \
               VALUES (?1, ?2, ?3, ?4, '', ?5, ?6, ?7)";
    connection.prepare_cached(sql)?.execute(params![
        move_id,
        document.document_id,
        request_id,
        MoveState::Begun as i32,
        sealed,
        by.to_string(),
        now_ms()
    ])?;
    note(connection, by, "move.booked", &format!("{move_id} {}", document.document_id))?;
    Ok(Kept { document: document.clone(), request_id, state: MoveState::Begun })
}

type Stored = (String, String, i64, Option<Vec<u8>>);

fn stored(row: &Row<'_>) -> rusqlite::Result<Stored> {
    Ok((row.get(0)?, row.get(1)?, row.get(2)?, row.get(3)?))
}

fn kept(keys: &Keys, (document_id, request_id, number, content): Stored) -> Result<Kept, StoreError> {
    let document = match content {
        None => MoveDocument { document_id, ..MoveDocument::default() },
        Some(sealed) => {
            let opened = keys.open_sealed(SALT, &document_id, &sealed);
            let read = opened.and_then(|bytes| MoveDocument::decode(bytes.as_slice()).ok());
            read.ok_or_else(|| damaged("a document of a move can't be read"))?
        }
    };
    Ok(Kept { document, request_id, state: state(number) })
}

fn find(connection: &Connection, keys: &Keys, move_id: &str, document_id: &str) -> Result<Option<Kept>, StoreError> {
    let sql =
        "SELECT document_id, request_id, state, content FROM move_document WHERE move_id = ?1 AND document_id = ?2";
    let found = connection.prepare_cached(sql)?.query_row([move_id, document_id], stored).optional()?;
    found.map(|found| kept(keys, found)).transpose()
}

/// Documents in a state, least recently tried first, then earliest first.
pub fn open(
    connection: &Connection,
    keys: &Keys,
    move_id: &str,
    state: MoveState,
    size: usize,
) -> Result<Vec<Kept>, StoreError> {
    let sql = "SELECT document_id, request_id, state, content FROM move_document \
               WHERE move_id = ?1 AND state = ?2 ORDER BY time_ms, number LIMIT ?3";
    let mut statement = connection.prepare_cached(sql)?;
    let size = i64::try_from(size).unwrap_or(i64::MAX);
    let rows = statement.query_map(params![move_id, state as i32, size], stored)?;
    rows.map(|row| kept(keys, row?)).collect()
}

/// The documents' outcomes for people, without their content.
pub fn outcomes(connection: &Connection, move_id: &str, size: i64) -> Result<Vec<MoveOutcome>, StoreError> {
    let sql = "SELECT document_id, state, message FROM move_document WHERE move_id = ?1 AND state <> ?2 \
               ORDER BY number LIMIT ?3";
    let mut statement = connection.prepare_cached(sql)?;
    let rows = statement.query_map(params![move_id, MoveState::Done as i32, size], |row| {
        let state = state(row.get(1)?).into();
        Ok(MoveOutcome { document_id: row.get(0)?, state, message: row.get(2)?, ..MoveOutcome::default() })
    })?;
    Ok(rows.collect::<Result<_, _>>()?)
}

/// Records a document's outcome. The rows of a refused document become free again.
pub fn settle(
    connection: &Connection,
    move_id: &str,
    outcome: &MoveOutcome,
    request_id: &str,
) -> Result<(), StoreError> {
    let id = &outcome.document_id;
    if outcome.state() == MoveState::Refused {
        connection
            .prepare_cached("DELETE FROM move_row WHERE move_id = ?1 AND document_id = ?2")?
            .execute([move_id, id.as_str()])?;
        connection
            .prepare_cached("DELETE FROM move_document WHERE move_id = ?1 AND document_id = ?2")?
            .execute([move_id, id.as_str()])?;
        return Ok(());
    }
    let sql = "UPDATE move_document SET state = ?3, message = ?4, request_id = ?5, \
               time_ms = ?7, content = iif(?3 = ?6, NULL, content) WHERE move_id = ?1 AND document_id = ?2";
    let done = MoveState::Done as i32;
    connection.prepare_cached(sql)?.execute(params![
        move_id,
        id,
        outcome.state,
        outcome.message,
        request_id,
        done,
        now_ms()
    ])?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::Store;

    fn row(key: &str, content: &[u8]) -> MoveRow {
        MoveRow { key: key.to_owned(), content: content.to_vec() }
    }

    #[test]
    fn rows_are_booked_once_and_free_again_after_a_refusal() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), "main").unwrap();
        let (connection, keys) = (store.connection(), Keys::open(&dir.path().join("key")).unwrap());
        let by = Principal::insecure();
        let document = |id: &str, rows| MoveDocument { document_id: id.into(), rows, content: None };
        let state = |row| row_state(connection, &keys, "m", &row).unwrap();
        let first = document("d-1", vec![row("items/A", b"1"), row("items/B", b"1")]);
        let begun = begin(connection, &keys, "m", &first, &by).unwrap();
        assert_eq!(state(row("items/A", b"1")), MoveRowState::Booked);
        assert_eq!(
            (state(row("items/A", b"2")), state(row("items/C", b"1"))),
            (MoveRowState::Changed, MoveRowState::New)
        );
        // After a crash the same document keeps its request.
        let again = begin(connection, &keys, "m", &first, &by).unwrap();
        assert_eq!((again.request_id.as_str(), again.document), (begun.request_id.as_str(), first));
        let other = document("d-2", vec![row("items/C", b"1"), row("items/B", b"1")]);
        assert!(
            matches!(begin(connection, &keys, "m", &other, &by), Err(Stop::Reject(reject)) if reject.reason == Reason::RowsBooked)
        );
        // Another move has rows of its own.
        begin(connection, &keys, "n", &document("d-1", vec![row("items/B", b"1")]), &by).unwrap();

        let outcome = |id: &str, state: MoveState| MoveOutcome {
            document_id: id.into(),
            state: state.into(),
            ..MoveOutcome::default()
        };
        settle(connection, "m", &outcome("d-1", MoveState::Waiting), &begun.request_id).unwrap();
        assert_eq!(open(connection, &keys, "m", MoveState::Waiting, 9).unwrap().len(), 1);
        settle(connection, "m", &outcome("d-1", MoveState::Refused), &begun.request_id).unwrap();
        assert_eq!((booked(connection, "m").unwrap(), booked(connection, "n").unwrap()), (0, 1));
        settle(connection, "n", &outcome("d-1", MoveState::Done), "r").unwrap();
        assert!(open(connection, &keys, "n", MoveState::Begun, 9).unwrap().is_empty());
        let done = begin(connection, &keys, "n", &document("d-1", vec![row("items/B", b"1")]), &by).unwrap();
        assert_eq!((done.state, done.document.rows.len()), (MoveState::Done, 0), "its content is gone");
    }
}

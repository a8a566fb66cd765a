//! Migration tables: documents and their source rows.
//!
//! Keys and contents of rows are kept as keyed hashes, since they name customers and gift cards. A document's content is kept, encrypted, until the
//! document has been carried out.

use std::collections::BTreeSet;

use kit::keys::{Keys, hex};
use kit::store::{Connection, Row, Stop, StoreError, audit, columns, damaged, decode, params};
use prost::Message;
use stockmesh_proto::desk::v1::{MoveDocument, MoveOutcome, MoveRow, MoveRowState, MoveState};
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Principal, Reason, Reject};

pub const MIGRATIONS: &[&str] = &["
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
pub struct DocumentRow {
    pub document: MoveDocument,
    pub request_id: String,
    pub state: MoveState,
}

fn hashes(keys: &Keys, row: &MoveRow) -> (Vec<u8>, Vec<u8>) {
    let content = keys.word(&format!("moved {} {}", row.key, hex(&row.content)));
    (keys.word(&format!("row {}", row.key)), content)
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
    let known: Option<Vec<u8>> = connection.optional(sql, params![move_id, key])?;
    Ok(match known {
        None => MoveRowState::New,
        Some(known) if known == content => MoveRowState::Booked,
        Some(_) => MoveRowState::Changed,
    })
}

/// Number of rows that are booked.
pub fn booked(connection: &Connection, move_id: &str) -> Result<u64, StoreError> {
    connection.one("SELECT count(*) FROM move_row WHERE move_id = ?1", params![move_id])
}

/// Ids of the documents of a move.
pub fn document_ids(connection: &Connection, move_id: &str) -> Result<BTreeSet<String>, StoreError> {
    let sql = "SELECT document_id FROM move_document WHERE move_id = ?1";
    connection.all(sql, params![move_id]).map(BTreeSet::from_iter)
}

/// Number of documents of a state.
pub fn count(connection: &Connection, move_id: &str, state: MoveState) -> Result<u32, StoreError> {
    let sql = "SELECT count(*) FROM move_document WHERE move_id = ?1 AND state = ?2";
    connection.one(sql, params![move_id, state as i32])
}

/// Stores a document to be carried out. An existing document stays unchanged.
pub fn begin(
    connection: &Connection,
    keys: &Keys,
    move_id: &str,
    document: &MoveDocument,
    by: &Principal,
) -> Result<DocumentRow, Stop> {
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
        connection.insert("move_row", columns! { move_id, row: key, content, document_id: document.document_id })?;
    }
    let sealed = keys.seal(SALT, &document.document_id, &document.encode_to_vec());
    let sealed = sealed.map_err(|error| damaged(&error.to_string()))?;
    let row = columns! {
        move_id, document_id: document.document_id, request_id, state: MoveState::Begun as i32, message: "",
        content: sealed, by: by.to_string(), time_ms: now_ms(),
    };
    connection.insert("move_document", row)?;
    audit::record(connection, by, "move.booked", &format!("{move_id} {}", document.document_id))?;
    Ok(DocumentRow { document: document.clone(), request_id, state: MoveState::Begun })
}

fn unsealed(keys: &Keys, row: &Row<'_>) -> Result<DocumentRow, StoreError> {
    let document_id: String = row.get("document_id")?;
    let document = match row.get::<Option<Vec<u8>>>("content")? {
        None => MoveDocument { document_id, ..MoveDocument::default() },
        Some(sealed) => {
            let opened = keys.open_sealed(SALT, &document_id, &sealed);
            decode(&opened.ok_or_else(|| damaged("a document of a move can't be read"))?)?
        }
    };
    Ok(DocumentRow { document, request_id: row.get("request_id")?, state: row.enumeration("state")? })
}

fn find(
    connection: &Connection,
    keys: &Keys,
    move_id: &str,
    document_id: &str,
) -> Result<Option<DocumentRow>, StoreError> {
    let sql = "SELECT * FROM move_document WHERE move_id = ?1 AND document_id = ?2";
    connection.optional_with(sql, params![move_id, document_id], |row| unsealed(keys, row))
}

/// The caller who began the document that has this request id, as `kind/id`.
pub fn author_of(connection: &Connection, request_id: &str) -> Result<Option<String>, StoreError> {
    connection.optional("SELECT by FROM move_document WHERE request_id = ?1", params![request_id])
}

/// Documents in a state, least recently tried first, then earliest first.
pub fn open(
    connection: &Connection,
    keys: &Keys,
    move_id: &str,
    state: MoveState,
    size: usize,
) -> Result<Vec<DocumentRow>, StoreError> {
    let sql = "SELECT * FROM move_document WHERE move_id = ?1 AND state = ?2 ORDER BY time_ms, number LIMIT ?3";
    connection.all_with(sql, params![move_id, state as i32, size], |row| unsealed(keys, row))
}

/// The documents' outcomes for people, without their content.
pub fn outcomes(connection: &Connection, move_id: &str, size: i64) -> Result<Vec<MoveOutcome>, StoreError> {
    let sql = "SELECT document_id, state, message FROM move_document WHERE move_id = ?1 AND state <> ?2 \
               ORDER BY number LIMIT ?3";
    connection.all_with(sql, params![move_id, MoveState::Done as i32, size], |row| {
        let (document_id, state) = (row.get("document_id")?, row.enumeration::<MoveState>("state")?.into());
        Ok(MoveOutcome { document_id, state, message: row.get("message")?, ..MoveOutcome::default() })
    })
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
        connection.execute("DELETE FROM move_row WHERE move_id = ?1 AND document_id = ?2", params![move_id, id])?;
        connection
            .execute("DELETE FROM move_document WHERE move_id = ?1 AND document_id = ?2", params![move_id, id])?;
        return Ok(());
    }
    let sql = "UPDATE move_document SET state = ?3, message = ?4, request_id = ?5, time_ms = ?7, \
               content = CASE WHEN ?6 = 1 THEN NULL ELSE content END WHERE move_id = ?1 AND document_id = ?2";
    let is_done = outcome.state() == MoveState::Done;
    connection.execute(sql, params![move_id, id, outcome.state, outcome.message, request_id, is_done, now_ms()])
}

#[cfg(test)]
mod tests {
    use kit::store::Store;

    use super::*;
    use crate::CAPABILITIES;

    fn row(key: &str, content: &[u8]) -> MoveRow {
        MoveRow { key: key.to_owned(), content: content.to_vec() }
    }

    #[test]
    fn rows_are_booked_once_and_free_again_after_a_refusal() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), "main", CAPABILITIES).unwrap();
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
        let again = begin(connection, &keys, "m", &first, &Principal::parse("user/bob").unwrap()).unwrap();
        assert_eq!(author_of(connection, &again.request_id).unwrap(), Some(by.to_string()), "and its author");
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

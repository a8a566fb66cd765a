//! The store on SQLite: one file in WAL mode, with `synchronous=FULL`.

use std::path::Path;

use rusqlite::config::DbConfig;
use rusqlite::types::ValueRef;
use rusqlite::{CachedStatement, OpenFlags};

use super::connection::Visit;
use super::row::{Header, Source};
use super::{APPLICATION_ID, CACHED_STATEMENTS, Connection, FILE_NAME, Params, Row, StoreError, Value, create, params};

/// `PRAGMA user_version`: format of the file as it is created. Later changes are migrations.
const FORMAT: i64 = 1;

/// Opens a file for writing. A missing one is created for `desk_id`.
pub(super) fn open(path: &Path, desk_id: Option<&str>) -> Result<Connection, StoreError> {
    let connection = rusqlite::Connection::open(path)?;
    connection.pragma_update(None, "journal_mode", "WAL")?;
    connection.pragma_update(None, "synchronous", "FULL")?;
    // Erased text is overwritten.
    connection.pragma_update(None, "secure_delete", "ON")?;
    connection.pragma_update(None, "journal_size_limit", 0)?; // in the file -wal as well
    connection.pragma_update(None, "cache_size", -65_536)?; // 64 MiB
    // Otherwise the journals of savepoints spill into a temporary file.
    connection.pragma_update(None, "temp_store", "MEMORY")?;
    let connection = with_statement_cache(connection)?;
    let tables: i64 = connection.one("SELECT count(*) FROM sqlite_schema", params![])?;
    if let Some(desk_id) = desk_id.filter(|_| tables == 0) {
        let transaction = connection.transaction()?;
        create(&transaction, desk_id)?;
        transaction
            .execute_batch(&format!("PRAGMA application_id = {APPLICATION_ID}; PRAGMA user_version = {FORMAT}"))?;
        transaction.commit()?;
    }
    check(&connection, path)?;
    Ok(connection)
}

fn check(connection: &Connection, path: &Path) -> Result<(), StoreError> {
    let application: i64 = connection.one("PRAGMA application_id", params![])?;
    let format: i64 = connection.one("PRAGMA user_version", params![])?;
    if (application, format) == (APPLICATION_ID, FORMAT) {
        return Ok(());
    }
    let what = format!("application id {application}, format {format}; format {FORMAT} is expected");
    Err(StoreError::Format { path: path.to_owned(), what })
}

/// Opens a file for reading. `path` is the data folder or the file itself.
///
/// # Errors
/// See [`StoreError`]; also when there is none.
pub fn open_reader(path: &Path) -> Result<Connection, StoreError> {
    let path = if path.is_dir() { path.join(FILE_NAME) } else { path.to_owned() };
    let flags = OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let connection = rusqlite::Connection::open_with_flags(&path, flags)?;
    connection.busy_timeout(std::time::Duration::from_secs(5))?;
    let connection = with_statement_cache(connection)?;
    check(&connection, &path)?;
    Ok(connection)
}

/// Caches compiled statements. Without stable query plans, SQLite recompiles a statement whenever a value of its `LIMIT` or its ranges is bound.
pub(crate) fn with_statement_cache(connection: rusqlite::Connection) -> Result<Connection, StoreError> {
    connection.set_prepared_statement_cache_capacity(CACHED_STATEMENTS);
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true)?;
    Ok(Connection::of_sqlite(connection))
}

pub(super) fn query(
    file: &rusqlite::Connection,
    sql: &str,
    params: Params<'_>,
    visit: Visit<'_>,
) -> Result<(), StoreError> {
    let mut statement = bind(file, sql, params)?;
    let (writes, header) = (!statement.readonly(), Header::default());
    let mut rows = statement.raw_query();
    while let Some(row) = rows.next()? {
        if !visit(&Row::new(Source::Sqlite(row), &header))? {
            // A write with `RETURNING` may still fail at its end.
            while writes && rows.next()?.is_some() {}
            break;
        }
    }
    Ok(())
}

pub(super) fn bind<'a>(
    file: &'a rusqlite::Connection,
    sql: &str,
    params: Params<'_>,
) -> Result<CachedStatement<'a>, StoreError> {
    let mut statement = file.prepare_cached(sql)?;
    if params.len() != statement.parameter_count() {
        return Err(rusqlite::Error::InvalidParameterCount(params.len(), statement.parameter_count()).into());
    }
    for (number, param) in (1_usize..).zip(params) {
        let value = match param.to_value() {
            Value::Null => ValueRef::Null,
            Value::Integer(number) => ValueRef::Integer(number),
            Value::Text(text) => ValueRef::Text(text.as_bytes()),
            Value::Blob(bytes) => ValueRef::Blob(bytes),
        };
        statement.raw_bind_parameter(number, value)?;
    }
    Ok(statement)
}

//! Moves a stopped desk between SQLite and PostgreSQL. At no moment can both be served.
//!
//! | | to PostgreSQL | to SQLite |
//! |---|---|---|
//! | 1. copy and verify | one transaction, which marks the database [`ARRIVING`] | into `desk.arriving-TIME.sqlite` |
//! | 2. retire the source | the file becomes `desk.moved-TIME.sqlite` | the database is marked [`LEFT`] |
//! | 3. release the target | the mark is deleted | the file becomes `desk.sqlite` |
//!
//! A mark holds the same time as the file's name, so a repeated command finishes step 3. Marks are rows of `step`: a desk that was cut off
//! meanwhile stops at its next write, as it does after a migration.
//! Must not know: the tables of capabilities.

mod copy;
#[cfg(test)]
mod tests;

use std::fs;
use std::path::{Path, PathBuf};

use stockmesh_service::clock::now_ms;

pub use copy::TableDigest;

use super::local::{io, require_file, sync};
use super::{
    Connection, FILE_NAME, LocalError, Location, StoreError, Transaction, columns, create, lock, migrate, params,
    postgres, sqlite,
};
use crate::config::Config;

const ARRIVING: &str = "(arriving)";
const LEFT: &str = "(left)";
const MAINTAINED: &str = "(maintained)";
/// File that keeps a folder from beginning an empty desk in place of the moved one.
pub const MOVED_NOTE: &str = "moved-to-postgresql";

fn mark(database: &Connection, kind: &str) -> Result<Option<i64>, StoreError> {
    database.optional("SELECT number FROM step WHERE capability = ?1", params![kind])
}

fn set_mark(database: &Connection, capability: &str, time_ms: i64) -> Result<(), StoreError> {
    database.insert("step", columns! { capability, number: time_ms })
}

fn side_file(dir: &Path, state: &str, time_ms: i64) -> PathBuf {
    dir.join(format!("desk.{state}-{time_ms}.sqlite"))
}

fn rename(from: &Path, to: &Path) -> Result<(), LocalError> {
    fs::rename(from, to).map_err(io(from))?;
    sync(to)
}

/// Refuses a folder whose desk has moved away.
pub(super) fn check_folder(dir: &Path) -> Result<(), StoreError> {
    if dir.join(MOVED_NOTE).exists() && !dir.join(FILE_NAME).exists() {
        let why =
            format!("the desk of {} has moved to PostgreSQL: use settings that name its `database`", dir.display());
        return Err(StoreError::Unusable(why));
    }
    Ok(())
}

/// Refuses a database whose desk has moved away, or has not quite arrived.
pub(super) fn check_database(database: &Connection) -> Result<(), StoreError> {
    for (kind, why) in [
        (ARRIVING, "a move into this database was interrupted: repeat its command"),
        (LEFT, "the desk of this database has moved to SQLite: remove `database` from its settings"),
    ] {
        if mark(database, kind)?.is_some() {
            return Err(StoreError::Unusable(why.to_owned()));
        }
    }
    Ok(())
}

/// Refuses a database that holds no desk, or another one.
pub(super) fn check_desk(connection: &Connection, config: &Config) -> Result<(), StoreError> {
    let is_empty = connection.is_shared() && postgres::is_empty(connection)?;
    if is_empty || !connection.exists("SELECT 1 FROM meta WHERE desk_id = ?1", params![config.id])? {
        return Err(StoreError::Unusable(format!("the database does not hold the desk {}", config.id)));
    }
    check_database(connection)
}

/// Begins work that no desk may run beside, and applies new migrations.
pub(super) fn exclusive<'a>(database: &'a Connection, config: &Config) -> Result<Transaction<'a>, LocalError> {
    let transaction = database.transaction()?;
    check_desk(&transaction, config)?;
    let alive = "SELECT count(*) FROM desk_peer WHERE seen_ms > date_part('epoch', clock_timestamp()) * 1000 - 10000";
    if let desks @ 1.. = transaction.one::<u64, _>(alive, params![])? {
        return Err(LocalError::DesksRun(desks));
    }
    migrate(&transaction, &config.location()?.label(), config.capabilities)?;
    set_mark(&transaction, MAINTAINED, now_ms())?;
    Ok(transaction)
}

pub(super) fn connect(config: &Config) -> Result<Connection, LocalError> {
    match config.location()? {
        Location::File(_) => Err(LocalError::NoDatabase),
        location @ Location::Postgres(_) => Ok(location.reader()?),
    }
}

/// Opens and migrates a file without a WAL beside it, so that it can be renamed. Fails while another program has it open.
fn open_whole(path: &Path, config: &Config) -> Result<Connection, StoreError> {
    let file = sqlite::open(path, Some(&config.id))?;
    check_desk(&file, config)?;
    file.one::<String, _>("PRAGMA journal_mode = DELETE", params![])?;
    let transaction = file.transaction()?;
    migrate(&transaction, path, config.capabilities)?;
    transaction.commit()?;
    Ok(file)
}

/// Copies a file into an empty database, within the caller's transaction.
pub(super) fn import(path: &Path, database: &Connection, config: &Config) -> Result<Vec<TableDigest>, LocalError> {
    let is_utf8 = database.exists("SELECT 1 WHERE current_setting('server_encoding') = 'UTF8'", params![])?;
    if !is_utf8 || !copy::table_names(database)?.is_empty() {
        return Err(LocalError::DatabaseUsed);
    }
    database.execute_batch("SET LOCAL idle_in_transaction_session_timeout = 0")?;
    let file = open_whole(path, config)?;
    create(database, &config.id)?;
    migrate(database, path, config.capabilities)?;
    let snapshot = file.transaction()?;
    Ok(copy::copy(&snapshot, database)?)
}

/// Copies a database into a new file, within the caller's transaction.
pub(super) fn export(database: &Connection, path: &Path, config: &Config) -> Result<Vec<TableDigest>, StoreError> {
    let file = open_whole(path, config)?;
    let transaction = file.transaction()?;
    let digests = copy::copy(database, &transaction)?;
    transaction.execute_batch("DELETE FROM desk_peer")?;
    transaction.commit()?;
    Ok(digests)
}

/// Copies a database into a new file, changes it there and copies it back, within the caller's transaction.
pub(super) fn change_in_file<T>(
    database: &Connection,
    path: &Path,
    config: &Config,
    change: impl FnOnce(&Connection) -> Result<T, StoreError>,
) -> Result<T, StoreError> {
    let file = open_whole(path, config)?;
    let draft = file.transaction()?;
    copy::copy(database, &draft)?;
    let output = change(&draft)?;
    copy::copy(&draft, database)?;
    Ok(output)
}

/// Moves the desk of the data folder into the settings' database. Returns the verified tables (none if an interrupted run has verified them),
/// and the retired file.
///
/// # Errors
/// See [`LocalError`].
pub fn move_to_postgres(config: &Config) -> Result<(Vec<TableDigest>, PathBuf), LocalError> {
    let (dir, path) = (&config.data_dir, config.data_dir.join(FILE_NAME));
    let (_lock, database) = (lock(dir)?, connect(config)?);
    let begun = if postgres::is_empty(&database)? { None } else { mark(&database, ARRIVING)? };
    let (time_ms, mut digests) = (begun.unwrap_or_else(now_ms), Vec::new());
    let retired = side_file(dir, "moved", time_ms);
    if begun.is_none() || !retired.exists() {
        require_file(dir)?;
        if let Some(why) = crate::standby::taken_over_note(dir) {
            return Err(StoreError::Unusable(format!("another machine is the desk: {}", why.trim())).into());
        }
        let transaction = database.transaction()?;
        digests = import(&path, &transaction, config)?;
        set_mark(&transaction, ARRIVING, time_ms)?;
        transaction.commit()?;
        leave_note(dir)?;
        rename(&path, &retired)?;
    }
    database.execute_count("DELETE FROM step WHERE capability = ?1", params![ARRIVING])?;
    Ok((digests, retired))
}

fn leave_note(dir: &Path) -> Result<(), LocalError> {
    fs::write(dir.join(MOVED_NOTE), "").map_err(io(dir))?;
    sync(&dir.join(MOVED_NOTE))
}

/// Moves the desk of the settings' database into the data folder. Returns the verified tables, as [`move_to_postgres`] does.
///
/// # Errors
/// See [`LocalError`].
pub fn move_to_sqlite(config: &Config) -> Result<Vec<TableDigest>, LocalError> {
    let (dir, path) = (&config.data_dir, config.data_dir.join(FILE_NAME));
    let (_lock, database) = (lock(dir)?, connect(config)?);
    // SQLite would add an earlier file's WAL to the new one.
    if let Some(used) = [path.clone(), dir.join(format!("{FILE_NAME}-wal"))].into_iter().find(|file| file.exists()) {
        return Err(LocalError::Exists(used));
    }
    let begun = if postgres::is_empty(&database)? { None } else { mark(&database, LEFT)? };
    let (time_ms, mut digests) = (begun.unwrap_or_else(now_ms), Vec::new());
    let arriving = side_file(dir, "arriving", time_ms);
    if begun.is_none() || !arriving.exists() {
        let transaction = exclusive(&database, config)?;
        for entry in dir.read_dir().map_err(io(dir))?.flatten() {
            if entry.file_name().to_string_lossy().starts_with("desk.arriving-") {
                fs::remove_file(entry.path()).map_err(io(dir))?;
            }
        }
        digests = export(&transaction, &arriving, config)?;
        leave_note(dir)?;
        set_mark(&transaction, LEFT, time_ms)?;
        transaction.commit()?;
    }
    rename(&arriving, &path)?;
    fs::remove_file(dir.join(MOVED_NOTE)).map_err(io(dir))?;
    Ok(digests)
}

//! The operator's commands for a desk on PostgreSQL: backup, restore, rebuild, and the repair of a database that has lost its latest commits.
//!
//! A backup is an SQLite file on both stores. Must not know: the tables of capabilities.

use std::fs;
use std::path::Path;

use stockmesh_service::clock::now_ms;
use stockmesh_service::new_file::NewFile;

use super::local::{self, io};
use super::relocation::{change_in_file, check_desk, connect, exclusive, export, import};
use super::{Connection, FILE_NAME, LocalError, Purpose, columns, lock, params};
use crate::config::Config;
use crate::keys::{hex, random};

/// The name of the store in the settings' database, which a restore changes; `None`: it holds no desk.
///
/// # Errors
/// See [`LocalError`].
pub fn store_name(config: &Config) -> Result<Option<String>, LocalError> {
    let database = connect(config)?;
    Ok(if super::postgres::is_empty(&database)? { None } else { Some(crate::standby::file_name(&database)?) })
}

/// Writes a verified snapshot while the desks keep running, and returns its size in bytes.
///
/// # Errors
/// See [`LocalError`].
pub fn backup(config: &Config, file: &Path) -> Result<u64, LocalError> {
    let (database, new) = (connect(config)?, NewFile::create(file)?);
    let snapshot = database.begin(Purpose::Read)?;
    check_desk(&snapshot, config)?;
    export(&snapshot, new.partial(), config)?;
    new.finish()?;
    Ok(fs::metadata(file).map_err(io(file))?.len())
}

/// Atomically restores a backup into an empty database.
///
/// # Errors
/// See [`LocalError`].
pub fn restore(config: &Config, file: &Path) -> Result<(), LocalError> {
    let database = connect(config)?;
    // A copy takes the new name and any new migrations.
    with_scratch(config, |scratch| {
        local::restore(file, scratch)?;
        let transaction = database.transaction()?;
        import(&scratch.join(FILE_NAME), &transaction, config)?;
        Ok(transaction.commit()?)
    })
}

/// Runs `work` with an empty folder, and removes it afterwards.
fn with_scratch<T>(config: &Config, work: impl FnOnce(&Path) -> Result<T, LocalError>) -> Result<T, LocalError> {
    let (_lock, scratch) = (lock(&config.data_dir)?, config.data_dir.join("desk-copy.partial"));
    let clear = || if scratch.exists() { fs::remove_dir_all(&scratch).map_err(io(&scratch)) } else { Ok(()) };
    clear()?;
    fs::create_dir(&scratch).map_err(io(&scratch))?;
    let result = work(&scratch);
    clear().and(result)
}

/// As [`local::rebuild`]. No desk may be running.
///
/// The facts are replayed in a file. PostgreSQL keeps every version of a row until the commit, so n changes of one total would cost n² there.
///
/// # Errors
/// See [`LocalError`].
pub fn rebuild(config: &Config) -> Result<u64, LocalError> {
    let database = connect(config)?;
    let transaction = exclusive(&database, config)?;
    with_scratch(config, |scratch| {
        let replay = |file: &Connection| local::replay(file, config.capabilities);
        let facts = change_in_file(&transaction, &scratch.join(FILE_NAME), config, replay)?;
        transaction.commit()?;
        Ok(facts)
    })
}

/// Records that commits after `complete_ms` may be lost. The desk's [life](crate::standby::life) changes, as after a restore and a take-over.
///
/// # Errors
/// See [`LocalError`].
pub fn restored(config: &Config, complete_ms: i64) -> Result<(), LocalError> {
    let database = connect(config)?;
    let transaction = exclusive(&database, config)?;
    // Counting take-overs is not enough: a second recovery to the same time would repeat the count.
    transaction.execute("UPDATE file_name SET name = ?1", params![hex(&random::<16>()?)])?;
    transaction.insert("take_over", columns! { time_ms: now_ms(), copied_ms: complete_ms, handed_over: false })?;
    Ok(transaction.commit()?)
}

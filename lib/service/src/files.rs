//! Reads files named on a command line, as tables and documents. All errors are reported at once, with the file's name.
//!
//! Must not know: the meaning of the files.

use std::path::Path;

use serde::de::DeserializeOwned;
use stockmesh_tables::{Columns, Documents, Faults, Opened, Row, Table};

use crate::hint;

/// Why a file could not be used.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    /// The system can't read the file.
    #[error("{0}")]
    Unreadable(String),
    /// The content is faulty. All faults are listed, with lines and columns.
    #[error("{0}")]
    Wrong(String),
}

impl FileError {
    /// Adds the file's name to its faults.
    pub fn wrong(path: &Path, faults: impl std::fmt::Display) -> Self {
        Self::Wrong(format!("{}: {faults}", path.display()))
    }
}

/// Reads a whole file.
///
/// # Errors
/// The file can't be read.
pub fn bytes(path: &Path) -> Result<Vec<u8>, FileError> {
    std::fs::read(path).map_err(|error| FileError::Unreadable(format!("{}: {error}", path.display())))
}

/// Reads a text file.
///
/// # Errors
/// The file can't be read, or is not Unicode.
pub fn text(path: &Path) -> Result<String, FileError> {
    stockmesh_tables::text(&bytes(path)?).map_err(|fault| FileError::wrong(path, fault))
}

/// Opens a file that may hold one of several tables.
///
/// # Errors
/// The file can't be read, or is neither text nor a workbook.
pub fn opened(path: &Path) -> Result<Opened, FileError> {
    Opened::read(bytes(path)?).map_err(|fault| FileError::wrong(path, fault))
}

/// Reads a table, and reports the rows that were skipped. Faults of single rows surface when the rows are read.
///
/// # Errors
/// The file can't be read, or holds no such table.
pub fn table(path: &Path, columns: &Columns) -> Result<Table, FileError> {
    noted(path, columns.read(bytes(path)?))
}

/// Reports the rows that were skipped when a table was read.
///
/// # Errors
/// The file holds no such table.
pub fn noted(path: &Path, table: Result<Table, Faults>) -> Result<Table, FileError> {
    let table = table.map_err(|faults| FileError::wrong(path, faults))?;
    for note in table.notes() {
        hint!("{}: {note}", path.display());
    }
    Ok(table)
}

/// Reads the rows of a table.
///
/// # Errors
/// The file can't be read, or something is wrong with it.
pub fn rows<T>(path: &Path, columns: &Columns, read: impl FnMut(&Row<'_>) -> T) -> Result<Vec<T>, FileError> {
    table(path, columns)?.rows(read).map_err(|faults| FileError::wrong(path, faults))
}

/// Reads the one document of a file, in JSON or TOML.
///
/// # Errors
/// The file can't be read, or something is wrong with it.
pub fn document<T: DeserializeOwned>(path: &Path) -> Result<T, FileError> {
    stockmesh_tables::document(bytes(path)?).map_err(|fault| FileError::wrong(path, fault))
}

/// Finds the documents of a file in JSON: one a line, or an array.
///
/// # Errors
/// The file can't be read, or is not JSON.
pub fn documents(path: &Path) -> Result<Documents, FileError> {
    stockmesh_tables::documents(bytes(path)?).map_err(|faults: Faults| FileError::wrong(path, faults))
}

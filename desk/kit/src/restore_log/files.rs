//! The log's folder: one file of JSON lines for each day (UTC), which only grows.

use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::Path;

use stockmesh_types::{LogTime, Reason, Reject};

use super::Entry;
use crate::store::{Connection, Stop, StoreError, params};

/// File that says that the folder lacks nothing. A copy, which may lack the last seconds, must leave it out.
pub const WHOLE: &str = "whole";
/// File in the data folder, from a restore until the next start.
pub(super) const RESTORED: &str = "restored";

pub(super) fn io(path: &Path) -> impl FnOnce(io::Error) -> StoreError + use<> {
    let path = path.to_owned();
    move |error| StoreError::Io { path, error }
}

fn name(time_ms: i64) -> String {
    format!("{}.jsonl", LogTime(time_ms).date())
}

pub(super) fn touch(dir: &Path, name: &str) -> Result<(), StoreError> {
    let touched = || {
        DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
        File::create(dir.join(name))?.sync_all()?;
        File::open(dir)?.sync_all()
    };
    touched().map_err(io(dir))
}

/// Notes a restore for the next start. A backup of an earlier release has no other sign of it.
pub(crate) fn mark_restored(data_dir: &Path) -> Result<(), StoreError> {
    touch(data_dir, RESTORED)
}

pub(super) fn append(dir: &Path, time_ms: i64, lines: &[String]) -> io::Result<()> {
    let path = dir.join(name(time_ms));
    let is_new = !path.exists();
    let mut file = OpenOptions::new().create(true).append(true).open(path)?;
    // The first line break ends a line that a crash has cut short.
    file.write_all(format!("\n{}\n", lines.join("\n")).as_bytes())?;
    file.sync_all()?;
    if is_new { File::open(dir)?.sync_all() } else { Ok(()) }
}

/// Syncs the entries of the open transaction to the log. Those of refused work are gone from the table.
pub(crate) fn flush(connection: &Connection, dir: Option<&Path>) -> Result<(), Stop> {
    let (ids, mut lines) = (connection.unlogged.take(), Vec::new());
    let Some(dir) = dir else { return Ok(()) };
    for id in ids {
        lines.extend(connection.optional::<String, _>("SELECT line FROM restore_entry WHERE id = ?1", params![id])?);
    }
    if lines.is_empty() {
        return Ok(());
    }
    append(dir, stockmesh_service::clock::now_ms(), &lines).map_err(|error| {
        tracing::error!(%error, dir = %dir.display(), "changes are refused: the restore log can't be written");
        Reject::new(Reason::ListNotWritten, format!("the restore log can't be written: {error}")).into()
    })
}

/// The entries from a time on, in their order. A line that was cut short was never answered, and is skipped.
pub(super) fn read(dir: &Path, from_ms: i64) -> Result<Vec<Entry>, StoreError> {
    let (mut names, first) = (Vec::new(), name(from_ms.max(0)));
    for file in fs::read_dir(dir).into_iter().flatten() {
        names.push(file.map_err(io(dir))?.file_name().to_string_lossy().into_owned());
    }
    names.retain(|name| *name >= first && name != WHOLE);
    names.sort();
    let mut entries = Vec::new();
    for name in names {
        let bytes = fs::read(dir.join(name)).map_err(io(dir))?;
        let lines = bytes.split(|byte| *byte == b'\n').filter_map(|line| serde_json::from_slice::<Entry>(line).ok());
        entries.extend(lines.filter(|entry| entry.time_ms >= from_ms));
    }
    let (mut seen, count) = (std::collections::BTreeSet::new(), entries.len());
    entries.retain(|entry| seen.insert(entry.id.clone()));
    // Only the mirror repeats entries, and it appends late. Without one, the file's order holds even if the clock was set back.
    if entries.len() < count {
        entries.sort_by(|one, other| (one.time_ms, &one.id).cmp(&(other.time_ms, &other.id)));
    }
    Ok(entries)
}

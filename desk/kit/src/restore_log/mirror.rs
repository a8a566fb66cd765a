//! Copies the entries of all desks into this desk's log, so that one surviving log lacks only the last seconds.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use stockmesh_service::clock::now_ms;

use super::files;
use super::replay::OVERLAP_MS;
use crate::Desk;
use crate::jobs::{Cause, Pace, Task};
use crate::store::{Connection, StoreError, params};

const INTERVAL: Duration = Duration::from_secs(2);
/// An entry may be committed this long after a later one: transactions take time, and the desks' clocks differ.
const LATE_MS: i64 = 120_000;

/// The times of the latest entries that are copied, by their ids.
type Copied = BTreeMap<String, i64>;

pub(crate) fn task(desk: &Arc<Desk>) -> Task {
    let task = Task::periodic("restore log", INTERVAL, (Arc::clone(desk), None), |(desk, copied)| {
        Box::pin(step(desk, copied))
    });
    task.on_every_desk().warning()
}

async fn step(desk: &Desk, copied: &mut Option<Copied>) -> Result<Pace, Cause> {
    let (dir, before) = (desk.config.restore_log(), copied.take());
    *copied = Some(desk.readers.read(move |connection| Ok(copy(connection, &dir, before)?)).await?);
    Ok(Pace::Idle)
}

/// Appends this desk's own entries again, which marks the log as mirrored. `copied`: `None` at the first time.
pub(super) fn copy(
    connection: &Connection,
    dir: &std::path::Path,
    copied: Option<Copied>,
) -> Result<Copied, StoreError> {
    let newest = |copied: &Copied| copied.values().max().map_or(0, |time_ms| time_ms - LATE_MS);
    let (from_ms, mut copied) = match copied {
        Some(copied) => (newest(&copied), copied),
        None => {
            let from_ms = connection.one::<i64, _>("SELECT coalesce(max(time_ms), 0) FROM restore_entry", params![])?
                - OVERLAP_MS;
            (from_ms, files::read(dir, from_ms)?.into_iter().map(|entry| (entry.id, entry.time_ms)).collect())
        }
    };
    let mut lines = Vec::new();
    connection.each(
        "SELECT * FROM restore_entry WHERE time_ms >= ?1 ORDER BY time_ms, id",
        params![from_ms],
        |row| {
            if copied.insert(row.get("id")?, row.get("time_ms")?).is_none() {
                lines.push(row.get("line")?);
            }
            Ok(())
        },
    )?;
    if !lines.is_empty() {
        files::append(dir, now_ms(), &lines).map_err(files::io(dir))?;
    }
    let from_ms = newest(&copied);
    copied.retain(|_, time_ms| *time_ms >= from_ms);
    Ok(copied)
}

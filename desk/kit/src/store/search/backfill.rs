//! Indexes the records that were stored before their index existed, in short transactions beside the desk's work.
//!
//! Must not know: any kind of record.

use std::sync::Arc;
use std::time::Duration;

use super::Index;
use crate::Desk;
use crate::jobs::{Cause, Pace, Task};
use crate::keys::Keys;
use crate::store::{Connection, StoreError, columns, params};

/// Pause between batches, which leaves the writer to others and lets the standby keep up.
const PAUSE: Duration = Duration::from_millis(20);

/// Puts a few hundred records after a position into the index, and returns the position of the last; `None`: no record is left. The first position is
/// empty. It runs in the writer, so no record changes or is erased meanwhile.
pub type IndexBatch = fn(&Connection, &Keys, &str) -> Result<Option<String>, StoreError>;

impl Index {
    /// The task that indexes all stored records once. It continues after a restart.
    pub fn backfill(self, desk: &Arc<Desk>, batch: IndexBatch) -> Task {
        let (name, state) = (format!("{} index", self.kind), (self, Arc::clone(desk), batch));
        Task::periodic(name, PAUSE, state, |(index, desk, batch)| Box::pin(step(*index, Arc::clone(desk), *batch)))
    }

    /// Runs the next batch. Returns whether more may be left.
    pub(super) fn advance(self, connection: &Connection, keys: &Keys, batch: IndexBatch) -> Result<bool, StoreError> {
        let sql = "SELECT position FROM search_backfill WHERE kind = ?1";
        let stored = connection.optional_with(sql, params![self.kind], |row| row.get::<Option<String>>("position"))?;
        let Some(after) = stored.unwrap_or(Some(String::new())) else { return Ok(false) };
        let position = batch(connection, keys, &after)?;
        connection.upsert("search_backfill", &["kind"], columns! { kind: self.kind, position })?;
        Ok(position.is_some())
    }
}

async fn step(index: Index, desk: Arc<Desk>, batch: IndexBatch) -> Result<Pace, Cause> {
    let shared = Arc::clone(&desk);
    let has_more = desk.writer.run(move |connection| Ok(index.advance(connection, &shared.keys, batch)?)).await?;
    if !has_more {
        // A task ends only at the shutdown.
        std::future::pending::<()>().await;
    }
    Ok(Pace::Interval)
}

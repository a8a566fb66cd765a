//! Tells other systems when the stock of a waiting order line is expected on another day.
//!
//! Unlike `backorders`, it follows every waiting order, also without mail and for channels that write to their customers themselves.

use std::sync::Arc;
use std::time::Duration;

use desk_base::webhooks;
use futures::future::join_all;
use kit::Desk;
use kit::jobs::{Cause, Pace, Task};
use kit::store::{Connection, StoreError, columns, params};
use stockmesh_proto::desk::v1::{BackorderData, event::Data};
use stockmesh_service::clock::now_ms;

use super::backorders::{BATCH, ask};

pub const MIGRATION: &str = "
-- The last known day on which a waiting line's stock is expected.
CREATE TABLE backorder_day (
    order_id TEXT NOT NULL,
    line INTEGER NOT NULL,
    day TEXT NOT NULL,                 -- empty: none is expected
    PRIMARY KEY (order_id, line)
) STRICT, WITHOUT ROWID;
";

/// Shortest pause between two rounds over all waiting orders.
const PAUSE: Duration = Duration::from_secs(60);

pub fn task(desk: &Arc<Desk>) -> Task {
    let state = (Arc::clone(desk), String::new());
    Task::periodic("backorder events", PAUSE, state, |(desk, after)| Box::pin(next_batch(desk, after)))
}

fn known(connection: &Connection, order_id: &str, line: u32) -> Result<Option<String>, StoreError> {
    connection.optional("SELECT day FROM backorder_day WHERE order_id = ?1 AND line = ?2", params![order_id, line])
}

/// The first day that is seen of a line is no change.
fn note(connection: &Connection, order_id: &str, line: u32, day: &str) -> Result<(), StoreError> {
    let before = known(connection, order_id, line)?;
    if before.as_deref() == Some(day) {
        return Ok(());
    }
    connection.upsert("backorder_day", &["order_id", "line"], columns! { order_id, line, day })?;
    let Some(previous_date) = before else { return Ok(()) };
    // The same days may slip again, and a restored desk may not know of the first time.
    let now_ms = now_ms();
    let cause = format!("{line} {previous_date} {day} {now_ms}");
    let data = BackorderData { order_id: order_id.to_owned(), line, expected_date: day.to_owned(), previous_date };
    webhooks::tell(connection, order_id, &cause, now_ms, Data::OrderBackorderChanged(data))
}

async fn next_batch(desk: &Desk, after: &mut String) -> Result<Pace, Cause> {
    let from = std::mem::take(after);
    let sql = "SELECT DISTINCT order_id FROM order_backorder WHERE order_id > ?1 ORDER BY order_id LIMIT ?2";
    let orders: Vec<String> =
        desk.readers.read(move |connection| Ok(connection.all(sql, params![from, BATCH])?)).await?;
    *after = orders.last().filter(|_| i64::try_from(orders.len()) == Ok(BATCH)).cloned().unwrap_or_default();
    let answers = join_all(orders.iter().map(|order_id| ask(desk, order_id))).await;
    let compare = move |connection: &Connection| {
        let mut changed = Vec::new();
        for (order_id, days) in orders.iter().zip(answers) {
            for (line, day) in days.unwrap_or_default() {
                if known(connection, order_id, line)?.as_ref() != Some(&day) {
                    changed.push((order_id.clone(), line, day));
                }
            }
        }
        Ok(changed)
    };
    let changed: Vec<(String, u32, String)> = desk.readers.read(compare).await?;
    if !changed.is_empty() {
        let write = move |connection: &Connection| {
            changed.iter().try_for_each(|(order_id, line, day)| note(connection, order_id, *line, day))?;
            let sql = "DELETE FROM backorder_day WHERE order_id NOT IN (SELECT order_id FROM order_backorder)";
            Ok(connection.execute(sql, params![])?)
        };
        desk.writer.run(write).await?;
    }
    Ok(Pace::now_or_idle(!after.is_empty()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_change_of_an_expected_day_is_one_event() {
        let dir = tempfile::tempdir().unwrap();
        let store = kit::store::Store::open(dir.path(), "main", crate::CAPABILITIES).unwrap();
        let events = ["2027-01-10", "2027-01-10", "2027-02-01", ""].map(|day| {
            note(store.connection(), "o-1", 1, day).unwrap();
            let sql = "SELECT count(*) FROM event WHERE type = 'order.backorder_changed'";
            store.connection().one::<i64, _>(sql, params![]).unwrap()
        });
        assert_eq!(events, [0, 0, 1, 2]);
    }
}

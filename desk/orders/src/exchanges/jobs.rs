//! Resumes exchanges in the background: after a crash, when a service answers again, and when old goods were inspected.

use std::sync::Arc;
use std::time::Duration;

use desk_base::people::present;
use kit::Desk;
use kit::jobs::{Cause, Pace, Task, idle_end_ms};
use kit::store::Connection;
use kit::web::service_client::ServiceClient;
use stockmesh_service::clock::now_ms;

use super::steps::go_on;
use super::tables::due;

/// Polling interval.
const INTERVAL: Duration = Duration::from_secs(1);
/// Maximum exchanges per poll.
const MOST: u32 = 50;

pub fn task(desk: &Arc<Desk>) -> Task {
    Task::periodic("exchanges", INTERVAL, Arc::clone(desk), |desk| Box::pin(resume_due(desk)))
}

async fn resume_due(desk: &Arc<Desk>) -> Result<Pace, Cause> {
    let read = |connection: &Connection| Ok((due(connection, now_ms(), MOST)?, due(connection, idle_end_ms(), 1)?));
    let (waiting, scheduled) = desk.readers.read(read).await?;
    for kept in waiting {
        // Somebody who may not do it any more is refused, and another person goes on.
        let credentials = present(desk, &kept.asked_by, &kept.roles).await?;
        let new_order = kept.order.order_id.clone();
        if let Err(reject) = go_on(&ServiceClient::of(desk, credentials), kept).await {
            tracing::info!(order = new_order, %reject, "an exchange waits");
        }
    }
    Ok(Pace::idle_unless(!scheduled.is_empty()))
}

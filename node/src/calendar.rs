//! Scheduled work of a node: ends business days, expires lots, and restocks uncollected pickups.
//!
//! Must not know: the effect on stock.

use std::time::Duration;

use stockmesh_types::NodeId;
use tokio::sync::watch;

use crate::actor::NodeHandle;

/// Interval between checks. It is short because an expired pickup keeps units from other buyers.
const PERIOD: Duration = Duration::from_secs(60);
/// Lots are checked only once in this many intervals, because they expire at the end of a day.
const LOOKS_FOR_LOTS: u32 = 15;

/// Runs the work that is due, at start-up and then periodically until shutdown.
pub async fn follow(node: NodeHandle, id: NodeId, mut stopping: watch::Receiver<bool>) {
    let name = id.as_str();
    for look in (0..LOOKS_FOR_LOTS).cycle() {
        if look == 0 {
            if let Err(reject) = node.end_business_day(name).await {
                tracing::info!(node = %id, error = %reject, "the end of the business day is not in the feed yet: it is tried again");
            }
            if let Err(reject) = node.expire_lots(name).await {
                tracing::warn!(node = %id, error = %reject, "expired lots are still sellable: it is tried again");
            }
        }
        if let Err(reject) = node.expire_pickups(name).await {
            tracing::warn!(node = %id, error = %reject, "pickups whose time is over could not go back to stock: trying again");
        }
        tokio::select! {
            // An error means that the process is going down.
            _ = stopping.changed() => return,
            () = tokio::time::sleep(PERIOD) => {}
        }
    }
}

//! Resumes exchanges in the background: after a crash, when a service answers again, and when old goods were inspected.

use std::sync::Arc;
use std::time::Duration;

use kit::Desk;
use kit::web::service_client::ServiceClient;
use stockmesh_service::clock::now_ms;
use stockmesh_types::Reject;
use tokio::sync::watch;

use super::steps::go_on;
use super::tables::due;
use crate::people::present;

/// Polling interval.
const INTERVAL: Duration = Duration::from_secs(1);
/// Maximum exchanges per poll.
const MOST: u32 = 50;

async fn look(desk: &Arc<Desk>) -> Result<(), Reject> {
    let waiting = desk.readers.read(|connection| Ok(due(connection, now_ms(), MOST)?)).await?;
    for kept in waiting {
        // Somebody who may not do it any more is refused, and another person goes on.
        let credentials = present(desk, &kept.asked_by, &kept.roles).await?;
        let new_order = kept.order.order_id.clone();
        if let Err(reject) = go_on(&ServiceClient::of(desk, credentials), kept).await {
            tracing::info!(order = new_order, %reject, "an exchange waits");
        }
    }
    Ok(())
}

/// Runs until the desk shuts down.
pub async fn work(desk: Arc<Desk>, mut stopping: watch::Receiver<bool>) {
    loop {
        let round = async {
            if let Err(reject) = look(&desk).await {
                tracing::debug!(%reject, "exchanges wait");
            }
            tokio::time::sleep(INTERVAL).await;
        };
        tokio::select! {
            () = round => {}
            _ = stopping.wait_for(|down| *down) => return,
        }
    }
}

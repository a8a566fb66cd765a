//! Wakes idle tasks when the coordinator's log has advanced, so that a quiet desk makes one small call instead of sampling every list.
//!
//! Must not know: the content of a change.

use std::sync::Arc;
use std::time::Duration;

use stockmesh_proto::coordinator::v1::cluster_service_client::ClusterServiceClient;
use stockmesh_proto::coordinator::v1::{GetClusterStatusRequest, GetClusterStatusResponse};

use super::{Cause, Pace, Task};
use crate::Desk;

/// No longer than the interval of any task that samples the coordinator.
const INTERVAL: Duration = Duration::from_secs(2);

pub(crate) fn probe_coordinator(desk: &Arc<Desk>) -> Task {
    Task::periodic("coordinator probe", INTERVAL, (Arc::clone(desk), None), |(desk, last)| Box::pin(probe(desk, last)))
}

async fn probe(desk: &Desk, last: &mut Option<GetClusterStatusResponse>) -> Result<Pace, Cause> {
    let ask = |channel| async move {
        ClusterServiceClient::new(channel).get_cluster_status(GetClusterStatusRequest {}).await
    };
    // A replica without a leader may be behind. While the state is unknown, tasks keep sampling, and report failures themselves.
    let status = desk.coordinator.call(ask).await.ok().filter(|status| status.leader_id != 0);
    if status.is_none() || status != *last {
        desk.writer.wake_idle_tasks();
    }
    *last = status;
    Ok(Pace::Interval)
}

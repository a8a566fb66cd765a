//! Asks the coordinator for the expected dates of backordered goods whenever an order's story is viewed. If the coordinator does not answer, the
//! story shows no date.

use std::time::Duration;

use stockmesh_proto::coordinator::v1::GetOrderRequest;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::desk::v1::OrderStory;
use stockmesh_service::Cluster;

const TIMEOUT: Duration = Duration::from_secs(2);

/// Fills in the coordinator's current expected dates for backordered goods.
pub async fn expect(coordinator: &Cluster, story: &mut OrderStory) {
    if story.lines.iter().all(|line| line.waiting == 0) {
        return;
    }
    let request = &GetOrderRequest { order_id: story.order_id.clone() };
    let ask = |channel| async move { OrderServiceClient::new(channel).get_order(request.clone()).await };
    let Ok(Ok(answer)) = tokio::time::timeout(TIMEOUT, coordinator.call(ask)).await else { return };
    for status in answer.status.iter().flat_map(|status| &status.lines) {
        let days = status.expectations.iter().map(|expected| &expected.expected_date);
        // The last of them: then all of it is there.
        let last = days.filter(|day| !day.is_empty()).max();
        let line = story.lines.iter_mut().find(|line| line.line == status.line && line.waiting > 0);
        if let (Some(line), Some(day)) = (line, last) {
            line.expected_date.clone_from(day);
        }
    }
}

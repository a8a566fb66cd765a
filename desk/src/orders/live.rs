//! Queries that the desk sends to the coordinator whenever an order's story is viewed. They fetch item descriptions, and the expected dates of
//! backordered goods. If the coordinator does not answer, the story shows item numbers and no date.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use stockmesh_proto::coordinator::v1::item_service_client::ItemServiceClient;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::{GetItemRequest, GetOrderRequest};
use stockmesh_proto::desk::v1::OrderStory;
use stockmesh_service::Cluster;

/// Total timeout of the queries for one view.
const TIMEOUT: Duration = Duration::from_secs(2);
/// How long a description is cached.
const FRESH: Duration = Duration::from_secs(3_600);
/// Maximum cached descriptions. Beyond that, the cache is cleared.
const MOST: usize = 50_000;
/// Maximum items fetched for one view.
const ASKED: usize = 50;

/// Cache of item descriptions from the catalog.
#[derive(Default)]
pub struct Names(Mutex<BTreeMap<String, (String, Instant)>>);

impl Names {
    fn known(&self, items: &BTreeSet<String>) -> BTreeMap<String, String> {
        let names = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let fresh = |item: &String| names.get(item).filter(|(_, since)| since.elapsed() < FRESH);
        items.iter().filter_map(|item| Some((item.clone(), fresh(item)?.0.clone()))).collect()
    }

    fn learn(&self, item: &str, description: &str) {
        let mut names = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if names.len() >= MOST {
            names.clear();
        }
        names.insert(item.to_owned(), (description.to_owned(), Instant::now()));
    }

    /// Descriptions of these items, as far as they arrive in time.
    pub async fn of(&self, coordinator: &Cluster, items: BTreeSet<String>) -> BTreeMap<String, String> {
        let known = self.known(&items);
        let unknown: Vec<_> = items.iter().filter(|item| !known.contains_key(*item)).take(ASKED).cloned().collect();
        let asking = async {
            for item in unknown {
                let request = &GetItemRequest { item: item.clone() };
                let ask = |channel| async move { ItemServiceClient::new(channel).get_item(request.clone()).await };
                let Ok(answer) = coordinator.call(ask).await else { return };
                self.learn(&item, &answer.item.unwrap_or_default().description);
            }
        };
        // Answers that came until then are shown.
        let _ = tokio::time::timeout(TIMEOUT, asking).await;
        self.known(&items)
    }
}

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

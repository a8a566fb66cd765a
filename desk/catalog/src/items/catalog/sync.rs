//! Keeps the copy up to date, without reading the whole catalog again.
//!
//! The coordinator lists items in the order of their creation, and each answer has the sum of all items' versions. So new items are on the last
//! page, and while that sum equals the copy's, nothing else has changed. Otherwise a sweep compares the versions page by page until the sums agree.
//! The sums are kept only in memory: each start reads every page once, which also repairs the copy after a restore of either side.
//! Must not know: the content of items.

use std::sync::Arc;
use std::time::Duration;

use kit::Desk;
use kit::fleet::Lock;
use kit::jobs::{Cause, Pace, Task};
use kit::web::service_client::refusal;
use stockmesh_proto::coordinator::v1::catalog_service_client::CatalogServiceClient;
use stockmesh_proto::coordinator::v1::{Item, ListItemsRequest, ListItemsResponse};
use stockmesh_service::MAX_MESSAGE_BYTES;
use stockmesh_types::Reject;
use tokio::sync::Mutex;

use super::tables::put_page;

const INTERVAL: Duration = Duration::from_secs(2);
/// Longest wait of a person for new items.
const TIMEOUT: Duration = Duration::from_secs(2);
/// Items of one answer, and of one transaction.
const PAGE_SIZE: i32 = 250;
/// Unchanged pages that one step compares at most: 10,000 items.
pub const SWEPT_PAGES: usize = 40;

/// The coordinator's list and the desk's table.
#[tonic::async_trait]
pub trait Replication: Sync {
    /// One page; `brief`: only SKUs and versions.
    async fn list(&self, page_token: String, brief: bool) -> Result<ListItemsResponse, Reject>;

    /// Fetches a page, and stores it.
    async fn copy(&self, page: usize, page_token: String) -> Result<ListItemsResponse, Reject>;
}

#[tonic::async_trait]
impl Replication for Desk {
    async fn list(&self, page_token: String, brief: bool) -> Result<ListItemsResponse, Reject> {
        let request = &ListItemsRequest { page_size: PAGE_SIZE, page_token, brief };
        let ask = |channel| async move {
            let mut client = CatalogServiceClient::new(channel).max_decoding_message_size(MAX_MESSAGE_BYTES);
            client.list_items(request.clone()).await
        };
        self.coordinator.call(ask).await.map_err(|status| refusal(&status))
    }

    async fn copy(&self, page: usize, page_token: String) -> Result<ListItemsResponse, Reject> {
        let lock = pause(self).await?;
        let answer = self.list(page_token, false).await?;
        let (items, is_last) = (answer.items.clone(), answer.next_page_token.is_empty());
        lock.writer().run(move |connection| Ok(put_page(connection, page, items, is_last)?)).await?;
        Ok(answer)
    }
}

#[derive(Clone, Default)]
struct Page {
    token: String,
    /// Sum of the stored items' versions; `None`: not stored yet.
    versions: Option<u64>,
}

struct Progress {
    /// Never empty.
    pages: Vec<Page>,
    /// The coordinator's sum of all versions, from its latest answer.
    versions: u64,
    next_swept: usize,
}

impl Default for Progress {
    fn default() -> Self {
        Self { pages: vec![Page::default()], versions: 0, next_swept: 0 }
    }
}

fn sum_of_versions(items: &[Item]) -> u64 {
    items.iter().map(|item| item.version).sum()
}

impl Progress {
    fn is_current(&self) -> bool {
        self.pages.iter().filter_map(|page| page.versions).sum::<u64>() == self.versions
    }

    /// Stores a page again if it has changed, and returns whether it has. A cancelled call is made up for by the next.
    async fn refresh(&mut self, replication: &dyn Replication, number: usize) -> Result<bool, Reject> {
        let (Page { token, versions }, was_last) = (self.pages[number].clone(), number + 1 == self.pages.len());
        if let Some(stored) = versions {
            let brief = replication.list(token.clone(), true).await?;
            self.versions = brief.changes;
            if sum_of_versions(&brief.items) == stored && brief.next_page_token.is_empty() == was_last {
                return Ok(false);
            }
        }
        let ListItemsResponse { items, next_page_token, changes } = replication.copy(number, token).await?;
        let (versions, is_last) = (sum_of_versions(&items), next_page_token.is_empty());
        self.pages[number].versions = Some(versions);
        self.versions = changes;
        if is_last {
            self.pages.truncate(number + 1);
        } else if was_last {
            self.pages.push(Page { token: next_page_token, versions: None });
        }
        Ok(true)
    }
}

/// Locked for one page at a time, so that a picker waits for no sweep.
#[derive(Default)]
pub struct Follower(Mutex<Progress>);

impl Follower {
    pub async fn copy_new(&self, replication: &dyn Replication) -> Result<(), Reject> {
        loop {
            let mut progress = self.0.lock().await;
            let pages = progress.pages.len();
            progress.refresh(replication, pages - 1).await?;
            if progress.pages.len() == pages {
                return Ok(());
            }
        }
    }

    /// Copies new items, and continues the sweep for changed ones.
    pub async fn step(&self, replication: &dyn Replication) -> Result<(), Reject> {
        self.copy_new(replication).await?;
        let mut unchanged = 0;
        while unchanged < SWEPT_PAGES {
            let mut progress = self.0.lock().await;
            if progress.is_current() {
                break;
            }
            let number = progress.next_swept % progress.pages.len();
            let has_changed = progress.refresh(replication, number).await?;
            progress.next_swept = number + 1;
            unchanged += usize::from(!has_changed);
        }
        Ok(())
    }
}

/// Every desk follows, because [`fetch_new`] needs the position of the last page.
pub fn task(desk: &Arc<Desk>) -> Task {
    Task::periodic("catalog", INTERVAL, Arc::clone(desk), |desk| Box::pin(follow(desk))).on_every_desk()
}

async fn follow(desk: &Desk) -> Result<Pace, Cause> {
    let follower = desk.get::<Follower>();
    follower.step(desk).await?;
    let is_current = follower.0.lock().await.is_current();
    Ok(Pace::idle_unless(!is_current))
}

/// Stops the copying while the guard lives, so that no older answer is stored over the items that its holder copies or publishes.
pub async fn pause(desk: &Desk) -> Result<Lock, Reject> {
    desk.lock("catalog").await
}

/// Copies the items that are new, as far as the coordinator answers in time.
pub async fn fetch_new(desk: &Desk) {
    // The caller goes on with the copy as it is, and the task logs a failure.
    let _ = tokio::time::timeout(TIMEOUT, desk.get::<Follower>().copy_new(desk)).await;
}

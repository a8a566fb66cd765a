//! Reads nodes' facts from finance's archive, feed by feed, starting at the desk's own cursors. It also reads the coordinator's feed to finance, up
//! to the point where this desk's own feed starts, so that earlier orders are found too.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::FeedRef;
use stockmesh_proto::finance::v1::feed_archive_service_client::FeedArchiveServiceClient;
use stockmesh_proto::finance::v1::{ArchivedFeed, ListFeedsRequest, ReadFeedRequest};
use stockmesh_service::link::FeedSink;
use stockmesh_service::page::MAX_PAGE_SIZE;
use stockmesh_service::status::explain;
use stockmesh_service::{Cluster, Dialer, MAX_MESSAGE_BYTES, Security};
use stockmesh_types::{FeedId, Reject};
use tokio::sync::watch;
use tonic::Status;
use tonic::transport::Channel;

use super::{Following, Sink, Standing};
use crate::config::Config;
use crate::store::{ALL, cursors, limit_feed, open_feeds, trust};

/// Interval for polling the archive.
const INTERVAL: Duration = Duration::from_secs(1);
/// Timeout of a request.
const PATIENCE: Duration = Duration::from_secs(10);

/// Reads until the desk goes down.
pub async fn follow_archive(
    config: Config,
    security: Security,
    sink: Sink,
    following: Arc<Following>,
    mut stopping: watch::Receiver<bool>,
) {
    if config.finance.is_empty() {
        tracing::warn!("no finance is configured: facts of nodes will not arrive");
        return;
    }
    let reading = Reading { finance: Cluster::new(Dialer::new(security), config.finance, PATIENCE), sink };
    loop {
        let round = async {
            let trouble = reading.round().await.err().unwrap_or_default();
            let standing = Standing { up: trouble.is_empty(), trouble };
            if following.note(standing.clone()) && !standing.up {
                tracing::info!(error = standing.trouble, "finance's archive is not read to its end: tried again");
            }
            tokio::time::sleep(INTERVAL).await;
        };
        tokio::select! {
            () = round => {}
            _ = stopping.wait_for(|down| *down) => return,
        }
    }
}

struct Reading {
    finance: Cluster,
    sink: Sink,
}

fn client(channel: Channel) -> FeedArchiveServiceClient<Channel> {
    FeedArchiveServiceClient::new(channel).max_decoding_message_size(MAX_MESSAGE_BYTES)
}

impl Reading {
    /// Catches up on every feed that has new entries.
    async fn round(&self) -> Result<(), String> {
        let told = |reject: Reject| reject.to_string();
        let read = |connection: &rusqlite::Connection| Ok((cursors(connection)?, open_feeds(connection)?));
        let (known, ended) = self.sink.0.run(read).await.map_err(told)?;
        let ended: BTreeMap<FeedId, u64> = ended.into_iter().collect();
        let feeds = self.feeds().await.map_err(|status| explain(&status))?;
        let mut refused = None;
        for ArchivedFeed { feed, head, first_seq, .. } in feeds {
            let (Some(feed), Some(head)) = (feed, head.as_ref().and_then(Head::from_wire)) else { continue };
            let feed = FeedId::from(&feed);
            let until = match ended.get(&feed) {
                Some(until) => *until,
                None if feed.participant.starts_with("node/") => ALL,
                None => continue,
            };
            let cursor = known.get(&feed).copied().unwrap_or(Head::START);
            if cursor.seq < head.seq.min(until)
                && let Some(reject) = self.read(&feed, cursor, until, first_seq).await?
            {
                // The other feeds go on.
                refused = Some(reject.to_string());
                continue;
            }
            if until == ALL && ended.contains_key(&feed) {
                // A life of the coordinator's group that is over: nothing follows.
                let end = head.seq;
                self.sink.0.run(move |connection| Ok(limit_feed(connection, &feed, end)?)).await.map_err(told)?;
            }
        }
        refused.map_or(Ok(()), Err)
    }

    async fn feeds(&self) -> Result<Vec<ArchivedFeed>, Status> {
        let (mut feeds, mut page_token) = (Vec::new(), String::new());
        loop {
            let page_size = i32::try_from(MAX_PAGE_SIZE).unwrap_or(i32::MAX);
            let request = &ListFeedsRequest { page_size, page_token, participant: String::new() };
            let list = |channel| async move { client(channel).list_feeds(request.clone()).await };
            let page = self.finance.call(list).await?;
            feeds.extend(page.feeds);
            if page.next_page_token.is_empty() {
                return Ok(feeds);
            }
            page_token = page.next_page_token;
        }
    }

    /// Reads a feed to its end; `Some`: an entry was refused, and reading stopped there.
    async fn read(
        &self,
        feed: &FeedId,
        mut cursor: Head,
        until: u64,
        first_seq: u64,
    ) -> Result<Option<Reject>, String> {
        let told = |reject: Reject| reject.to_string();
        // Books that an earlier release began lack the first entries: what follows them is believed.
        let begins_late = cursor.seq + 1 < first_seq;
        let mut after_seq = if begins_late { first_seq - 1 } else { cursor.seq };
        loop {
            let page_size = i32::try_from(MAX_PAGE_SIZE).unwrap_or(i32::MAX);
            let request = &ReadFeedRequest { feed: Some(FeedRef::from(feed)), after_seq, page_size };
            let read = |channel| async move { client(channel).read_feed(request.clone()).await };
            let page = self.finance.call(read).await.map_err(|status| explain(&status))?;
            let mut entries = page.entries;
            entries.retain(|entry| entry.seq <= until);
            if begins_late && after_seq + 1 == first_seq && !entries.is_empty() {
                let first = entries.remove(0);
                let wire = stockmesh_proto::feed::v1::FeedPosition { seq: first.seq, hash: first.hash };
                let Some(head) = Head::from_wire(&wire) else { return Err(format!("{feed} has a hash that is none")) };
                let feed = feed.clone();
                self.sink.0.run(move |connection| Ok(trust(connection, &feed, head)?)).await.map_err(told)?;
                cursor = head;
            }
            if !entries.is_empty() {
                cursor = match self.sink.apply(feed, entries).await {
                    Ok(head) => head,
                    Err(refused) => return Ok(Some(refused)),
                };
            }
            let end = page.head.map_or(0, |head| head.seq).min(until);
            if cursor.seq >= end || cursor.seq <= after_seq {
                return Ok(None);
            }
            after_seq = cursor.seq;
        }
    }
}

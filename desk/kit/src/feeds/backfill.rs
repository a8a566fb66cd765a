//! Fetches the pages of finance's archive that backfills ask for. The rules are in `store::backfill`.
//!
//! It is a task of its own, with one small batch at the writer at a time, so live facts and people's changes never wait long.

use std::sync::Arc;
use std::time::Duration;

use stockmesh_service::Cluster;
use stockmesh_service::status::explain;
use stockmesh_types::{FeedId, Reject};
use tokio::sync::watch;

use super::archive::{list_feeds, read_feed};
use crate::Capability;
use crate::config::Config;
use crate::store::backfill::{ArchivedRange, Next, advance, apply_page, set_trouble, unfinished};
use crate::writer::Writer;

/// Interval for asking again while a backfill waits.
const INTERVAL: Duration = Duration::from_secs(1);
/// Entries or facts in one piece of the writer's work.
const BATCH: u16 = 500;

/// Runs the unfinished backfills, until all are done or the desk goes down.
pub async fn run_backfills(config: Config, finance: Cluster, writer: Writer, mut stopping: watch::Receiver<bool>) {
    let reader = Reader { config, finance, writer };
    let run = async {
        // An error means that the writer is closed, which a failed hand-over undoes.
        while reader.round().await.unwrap_or(true) {
            tokio::time::sleep(INTERVAL).await;
        }
    };
    tokio::select! {
        () = run => {}
        _ = stopping.wait_for(|down| *down) => {}
    }
}

struct Reader {
    config: Config,
    finance: Cluster,
    writer: Writer,
}

impl Reader {
    /// Takes each backfill as far as it goes. Returns whether there was any.
    async fn round(&self) -> Result<bool, Reject> {
        let names = self.writer.run(|connection| Ok(unfinished(connection)?)).await?;
        for &capability in self.config.capabilities.iter().filter(|one| names.iter().any(|name| name == one.name())) {
            let (Ok(trouble) | Err(trouble)) = self.fill(capability).await;
            self.writer.run(move |connection| Ok(set_trouble(connection, capability.name(), &trouble)?)).await?;
        }
        Ok(!names.is_empty())
    }

    /// Returns the reason for stopping; empty: the capability is complete.
    async fn fill(&self, capability: &'static dyn Capability) -> Result<String, String> {
        let archive = self.list().await?;
        loop {
            let listed = Arc::clone(&archive);
            let next = self.writer.run(move |connection| Ok(advance(connection, capability, &listed, BATCH.into())?));
            match next.await.map_err(|reject| reject.to_string())? {
                Next::Continue => {}
                Next::Wait(reason) => return Ok(reason),
                Next::Fetch(request) => {
                    let page = read_feed(&self.finance, &request.feed, request.after_seq, BATCH.into()).await;
                    let entries = page.map_err(|status| explain(&status))?.entries;
                    let applied =
                        self.writer.run(move |connection| apply_page(connection, capability, &request, &entries));
                    applied.await.map_err(|reject| reject.to_string())?;
                }
            }
        }
    }

    /// The feeds of the nodes and of this desk's coordinator group.
    async fn list(&self) -> Result<Arc<[ArchivedRange]>, String> {
        if self.config.finance.is_empty() {
            return Err("no finance is configured, and only its archive has the earlier facts".to_owned());
        }
        let coordinator = format!("coordinator/{}", self.config.group);
        let feeds = list_feeds(&self.finance).await.map_err(|status| explain(&status))?;
        let ranges = feeds.into_iter().filter_map(|archived| {
            let feed = FeedId::from(&archived.feed?);
            let range = ArchivedRange { feed, first_seq: archived.first_seq, last_seq: archived.head?.seq };
            (range.feed.participant == coordinator || range.feed.participant.starts_with("node/")).then_some(range)
        });
        Ok(ranges.collect())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};

    use stockmesh_proto::feed::v1::{FeedPosition, FeedRef};
    use stockmesh_proto::finance::v1::feed_archive_service_server::{FeedArchiveService, FeedArchiveServiceServer};
    use stockmesh_proto::finance::v1::{
        ArchivedFeed, ListFeedsRequest, ListFeedsResponse, ReadFeedRequest, ReadFeedResponse,
    };
    use stockmesh_service::server::{ServerOptions, bind, serve};
    use stockmesh_service::{Dialer, Security};
    use tonic::service::Routes;
    use tonic::{Request, Response, Status};

    use super::*;
    use crate::store::backfill::fake::{NEW, Network, OLD, TestDesk, applied};
    use crate::store::{Store, backfills};
    use crate::testing::config_of;

    /// An archive that fails its first read.
    struct Archive {
        network: Network,
        has_failed: AtomicBool,
    }

    impl FeedArchiveService for Archive {
        async fn list_feeds(&self, _: Request<ListFeedsRequest>) -> Result<Response<ListFeedsResponse>, Status> {
            let archived = |ArchivedRange { feed, first_seq, last_seq }| ArchivedFeed {
                feed: Some(FeedRef::from(&feed)),
                head: Some(FeedPosition { seq: last_seq, hash: Vec::new() }),
                first_seq,
                body_bytes: 0,
            };
            let feeds = self.network.list().into_iter().map(archived).collect();
            Ok(Response::new(ListFeedsResponse { feeds, next_page_token: String::new() }))
        }

        async fn read_feed(&self, request: Request<ReadFeedRequest>) -> Result<Response<ReadFeedResponse>, Status> {
            if !self.has_failed.swap(true, Ordering::Relaxed) {
                return Err(Status::data_loss("the disk failed"));
            }
            let ReadFeedRequest { feed, after_seq, page_size: _ } = request.into_inner();
            let entries = self.network.read(&FeedId::from(&feed.unwrap()), after_seq);
            Ok(Response::new(ReadFeedResponse { entries, head: None }))
        }
    }

    #[tokio::test]
    async fn a_backfill_says_that_finance_is_missing_or_fails_and_ends_once_it_answers() {
        let (mut network, mut desk) = (Network::new("p"), TestDesk::new(OLD));
        network.emit("pctttt");
        network.post();
        desk.catch_up(&network);
        desk.stop();
        let (writer, _thread) = crate::writer::start(Store::open(&desk.dir(), "main", NEW).unwrap(), || ()).unwrap();

        let expected = network.labels.clone();
        let listener = bind("127.0.0.1:0".parse().unwrap(), &Security::InsecureDev).await.unwrap();
        let address = listener.local_addr().unwrap();
        let routes = Routes::new(FeedArchiveServiceServer::new(Archive { network, has_failed: false.into() }));
        let options = ServerOptions::new(address, Security::InsecureDev);
        tokio::spawn(async move { serve(options, listener, routes, &[], std::future::pending()).await });

        let round = async |finance: &[String]| {
            let config =
                config_of(&format!("listen = \"127.0.0.1:0\"\ndata_dir = \"data\"\nfinance = {finance:?}"), NEW);
            let finance = Cluster::new(Dialer::new(Security::InsecureDev), finance.to_vec(), Duration::from_secs(60));
            Reader { config, finance, writer: writer.clone() }.round().await.unwrap();
            let progress = writer.run(|connection| Ok(backfills(connection)?)).await.unwrap();
            progress.iter().map(ToString::to_string).collect::<String>()
        };
        let missing = round(&[]).await;
        assert!(
            missing.starts_with("sales is incomplete: its backfill is at 0 of 5, and waits (no finance"),
            "{missing}"
        );
        let failed = round(&[address.to_string()]).await;
        assert!(failed.contains("the disk failed"), "{failed}");
        assert_eq!(round(&[address.to_string()]).await, "");
        assert_eq!(writer.run(|connection| Ok(applied(connection, "sales"))).await.unwrap(), expected);
    }
}

//! In-memory stand-ins at one address: a coordinator that sends the desk its facts, and finance's archive with the nodes' facts.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::feed_service_server::{FeedService, FeedServiceServer};
use stockmesh_proto::feed::v1::{
    DeskFeedBegun, EntryBody, FeedEntry, FeedRef, FeedStanding, PullRequest, PullResponse, PushRequest, PushResponse,
};
use stockmesh_proto::finance::v1::feed_archive_service_server::{FeedArchiveService, FeedArchiveServiceServer};
use stockmesh_proto::finance::v1::{
    ArchivedFeed, ListFeedsRequest, ListFeedsResponse, ReadFeedRequest, ReadFeedResponse,
};
use stockmesh_service::Security;
use stockmesh_service::link::{FeedSource, HelloInfo, LinkError, serve_pull};
use stockmesh_service::server::{ServerOptions, bind, serve};
use stockmesh_types::{FeedId, Reason, Reject};
use tokio::sync::watch;
use tokio_stream::wrappers::ReceiverStream;
use tonic::service::Routes;
use tonic::{Request, Response, Status, Streaming};

use crate::facts::{feed, life, placed, to_desk};
use crate::process::Desk;

pub const PATIENCE: Duration = Duration::from_secs(60);
/// Orders that were placed before the coordinator knew a desk: only its feed to finance has them.
pub const BEFORE: u64 = 5;

/// A feed, as its writer has it.
pub struct Feed {
    id: FeedId,
    entries: Mutex<(Head, Vec<FeedEntry>)>,
    seq: watch::Sender<u64>,
}

impl Feed {
    fn append(&self, body: &EntryBody) {
        let (head, entries) = &mut *self.entries.lock().unwrap();
        entries.push(head.append(&self.id, body));
        self.seq.send_replace(head.seq);
    }

    fn after(&self, seq: u64, most: usize) -> Vec<FeedEntry> {
        let entries = &self.entries.lock().unwrap().1;
        entries.iter().skip(usize::try_from(seq).unwrap()).take(most).cloned().collect()
    }
}

impl FeedSource for Feed {
    fn feed(&self) -> FeedId {
        self.id.clone()
    }

    fn head(&self) -> Head {
        self.entries.lock().unwrap().0
    }

    fn watch(&self) -> watch::Receiver<u64> {
        self.seq.subscribe()
    }

    async fn read(&self, after: u64, _: usize) -> Result<Vec<FeedEntry>, LinkError> {
        Ok(self.after(after, 20))
    }

    async fn acknowledged(&self, _: &str, _: Head) -> Result<(), LinkError> {
        Ok(())
    }
}

fn is_to_desk(feed: &Feed) -> bool {
    feed.id.destination == to_desk().destination
}

#[derive(Clone)]
struct Serving {
    feeds: Arc<Mutex<BTreeMap<FeedId, Arc<Feed>>>>,
    stopping: watch::Receiver<bool>,
}

#[tonic::async_trait]
impl FeedService for Serving {
    type PushStream = ReceiverStream<Result<PushResponse, Status>>;
    type PullStream = ReceiverStream<Result<PullResponse, Status>>;

    async fn push(&self, _: Request<Streaming<PushRequest>>) -> Result<Response<Self::PushStream>, Status> {
        Err(Status::unimplemented("a desk pushes nothing"))
    }

    async fn pull(&self, request: Request<Streaming<PullRequest>>) -> Result<Response<Self::PullStream>, Status> {
        let feeds = self.feeds.lock().unwrap();
        let source = Arc::clone(feeds.values().rfind(|feed| is_to_desk(feed)).unwrap());
        let welcome = HelloInfo { group: 1, incarnation: source.id.epoch.try_into().unwrap() };
        let open = move |wanted: &FeedId| {
            if *wanted == source.id { Ok(source) } else { Err(Reject::new(Reason::IncarnationOver, "restored")) }
        };
        Ok(Response::new(serve_pull(open, request.into_inner(), welcome, self.stopping.clone())))
    }
}

impl FeedArchiveService for Serving {
    async fn list_feeds(&self, _: Request<ListFeedsRequest>) -> Result<Response<ListFeedsResponse>, Status> {
        let feeds = self.feeds.lock().unwrap();
        let archived = feeds.values().filter(|feed| !is_to_desk(feed)).map(|feed| ArchivedFeed {
            feed: Some(FeedRef::from(&feed.id)),
            head: Some(feed.head().to_wire()),
            first_seq: 1,
            body_bytes: 0,
        });
        Ok(Response::new(ListFeedsResponse { feeds: archived.collect(), next_page_token: String::new() }))
    }

    async fn read_feed(&self, request: Request<ReadFeedRequest>) -> Result<Response<ReadFeedResponse>, Status> {
        let ReadFeedRequest { feed, after_seq, page_size: _ } = request.into_inner();
        let feed = Arc::clone(&self.feeds.lock().unwrap()[&FeedId::from(&feed.unwrap())]);
        Ok(Response::new(ReadFeedResponse { entries: feed.after(after_seq, 20), head: Some(feed.head().to_wire()) }))
    }
}

/// The network that desks follow.
pub struct Network {
    serving: Serving,
    stop: watch::Sender<bool>,
    pub address: String,
    orders: u64,
}

impl Network {
    pub async fn start() -> Self {
        let (stop, stopping) = watch::channel(false);
        let serving = Serving { feeds: Arc::default(), stopping: stopping.clone() };
        let listener = bind("127.0.0.1:0".parse().unwrap(), &Security::InsecureDev).await.unwrap();
        let address = listener.local_addr().unwrap();
        let routes = Routes::new(FeedServiceServer::new(serving.clone()))
            .add_service(FeedArchiveServiceServer::new(serving.clone()));
        let mut down = stopping;
        tokio::spawn(async move {
            let until = async move {
                let _ = down.wait_for(|down| *down).await;
            };
            serve(ServerOptions::new(address, Security::InsecureDev), listener, routes, &[], until).await
        });
        let mut network = Self { serving, stop, address: address.to_string(), orders: 0 };
        network.begin();
        network
    }

    /// Adds the orders from before there was a desk, and the first entry of the desk's feed, which points to them.
    fn begin(&mut self) {
        let to_finance = feed("coordinator/1", "finance/main");
        for n in 0..BEFORE {
            self.append(&to_finance, &EntryBody { time_ms: 1, fact: Some(placed(n)), ..EntryBody::default() });
        }
        let head = self.feed(&to_finance).head();
        let standing = FeedStanding { feed: Some(FeedRef::from(&to_finance)), head: Some(head.to_wire()) };
        let begun = Fact::DeskFeedBegun(DeskFeedBegun { before: vec![standing] });
        self.append(&to_desk(), &EntryBody { time_ms: 2, fact: Some(begun), ..EntryBody::default() });
        self.orders = BEFORE;
    }

    fn feed(&self, id: &FeedId) -> Arc<Feed> {
        let mut feeds = self.serving.feeds.lock().unwrap();
        let new = || {
            Arc::new(Feed {
                id: id.clone(),
                entries: Mutex::new((Head::START, Vec::new())),
                seq: watch::Sender::new(0),
            })
        };
        Arc::clone(feeds.entry(id.clone()).or_insert_with(new))
    }

    /// Begins the next incarnation of the group: new links to the earlier feeds are refused.
    pub fn restore_group(&self, epoch: u64) {
        self.feed(&FeedId { epoch, ..to_desk() });
    }

    /// Appends one fact.
    pub fn append(&self, feed: &FeedId, body: &EntryBody) {
        self.feed(feed).append(body);
    }

    /// Adds `count` orders, each with all its facts.
    pub fn order(&mut self, count: u64) {
        for n in self.orders..self.orders + count {
            for (of, body) in life(n) {
                self.append(&of, &body);
            }
            // Finance hears of it as well: the desk must not count it twice.
            let again = EntryBody { time_ms: 3, fact: Some(placed(n)), ..EntryBody::default() };
            self.append(&feed("coordinator/1", "finance/main"), &again);
        }
        self.orders += count;
    }

    pub fn orders(&self) -> u64 {
        self.orders
    }

    /// Every feed that the desk follows to its end, with all entries.
    pub fn followed(&self) -> Vec<(FeedId, Vec<FeedEntry>)> {
        let feeds = self.serving.feeds.lock().unwrap();
        let followed = feeds.values().map(|feed| {
            let most =
                if feed.id.destination == "finance/main" { usize::try_from(BEFORE).unwrap() } else { usize::MAX };
            (feed.id.clone(), feed.after(0, most))
        });
        followed.collect()
    }

    /// Waits until a desk has applied every fact.
    pub async fn settled(&self, desk: &Desk) {
        let end = Instant::now() + PATIENCE;
        loop {
            let status = desk.json(&["status"]);
            let taken = |id: &FeedId| {
                let feeds = status["feeds"].as_array().unwrap();
                let of = |one: &&serde_json::Value| {
                    one["participant"] == id.participant.as_str() && one["destination"] == id.destination.as_str()
                };
                feeds.iter().find(of).and_then(|one| one["seq"].as_u64()).unwrap_or(0)
            };
            if self.followed().iter().all(|(id, entries)| taken(id) == entries.len() as u64) {
                return;
            }
            assert!(Instant::now() < end, "{status:#}");
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        let _ = self.stop.send(true);
    }
}

//! Stubs of nodes and finance for the coordinator. They grant rights, ship their work at once, ask for some refunds, and acknowledge their feeds. So
//! most of the group's orders are settled, as in a real year.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use stockmesh_proto::entry::{ChainError, Head};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    AllocationOpened, EntryBody, FeedEntry, RefundRequested, RightsGranted, ShipmentDispatched, ShipmentLine,
};
use stockmesh_service::client::Dialer;
use stockmesh_service::link::{FeedSink, FeedSource, HelloInfo, LinkError, LinkState, run_pull, run_push};
use stockmesh_types::{FeedId, Reason, Reject};
use tokio::sync::watch;
use tokio::task::JoinHandle;

use super::group::stock_key;

/// Units of each item at each node: more than any run asks for.
const UNITS: i64 = 100_000_000;
/// Maximum facts waiting for the coordinator. At this limit a site takes no more work.
const MOST_WAITING: usize = 20_000;
/// One order in this many stays open.
const OPEN_ONE_IN: u64 = 50;
/// One shipment in this many has a unit refunded.
const REFUNDED_ONE_IN: u64 = 10;
const BUSINESS_DATE: &str = "2026-11-21";
const GROUP: HelloInfo = HelloInfo { group: 1, incarnation: 1 };

/// One node.
pub(crate) struct Site {
    name: String,
    feed: FeedId,
    books: Mutex<Books>,
    heads: watch::Sender<u64>,
}

struct Books {
    head: Head,
    /// Facts that the coordinator has not confirmed.
    facts: VecDeque<FeedEntry>,
    /// Of its work.
    cursor: Head,
    shipments: u64,
    refunds: u64,
}

impl Site {
    /// Grants rights for every item.
    pub fn new(name: String, items: &[String]) -> Self {
        let feed = FeedId { participant: format!("node/{name}"), destination: String::new(), epoch: 1 };
        let books = Books { head: Head::START, facts: VecDeque::new(), cursor: Head::START, shipments: 0, refunds: 0 };
        let site = Self { name, feed, books: Mutex::new(books), heads: watch::channel(0).0 };
        let grant = |item: &String| {
            Fact::RightsGranted(RightsGranted { stock_key: Some(stock_key(item)), granted_total: UNITS })
        };
        site.tell(items.iter().map(grant));
        site
    }

    fn books(&self) -> MutexGuard<'_, Books> {
        self.books.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn tell(&self, facts: impl Iterator<Item = Fact>) {
        let mut books = self.books();
        for fact in facts {
            let body = EntryBody {
                time_ms: 1,
                business_date: BUSINESS_DATE.to_owned(),
                group: 1,
                fact: Some(fact),
                ..EntryBody::default()
            };
            let entry = books.head.append(&self.feed, &body);
            books.facts.push_back(entry);
        }
        self.heads.send_replace(books.head.seq);
    }

    /// Facts that the coordinator has not confirmed.
    pub fn waiting(&self) -> usize {
        self.books().facts.len()
    }

    /// Refunds that the coordinator has approved.
    pub fn refunds(&self) -> u64 {
        self.books().refunds
    }

    /// Creates one shipment per order, for all allocations that were opened together.
    fn ship(&self, work: Vec<AllocationOpened>) {
        let mut shipments: Vec<ShipmentDispatched> = Vec::new();
        for opened in work.into_iter().filter(|opened| !stays_open(&opened.order_id)) {
            let AllocationOpened { allocation, order_id, line, stock_key, quantity, .. } = opened;
            let part = ShipmentLine {
                allocation,
                line,
                stock_key,
                quantity,
                shipped_total: quantity,
                ..ShipmentLine::default()
            };
            match shipments.last_mut().filter(|last| last.order_id == order_id) {
                Some(last) => last.lines.push(part),
                None => shipments.push(ShipmentDispatched { order_id, lines: vec![part], ..Default::default() }),
            }
        }
        let before = self.books().shipments;
        self.books().shipments += shipments.len() as u64;
        self.tell((before + 1..).zip(shipments).flat_map(|(number, mut shipment)| {
            shipment.shipment_id = format!("{}-{number}", self.name);
            let refund = number.is_multiple_of(REFUNDED_ONE_IN).then(|| RefundRequested {
                refund_id: shipment.shipment_id.clone(),
                order_id: shipment.order_id.clone(),
                line: shipment.lines[0].line,
                quantity: 1,
                ..RefundRequested::default()
            });
            std::iter::once(Fact::ShipmentDispatched(shipment)).chain(refund.map(Fact::RefundRequested))
        }));
    }
}

impl FeedSource for Site {
    fn feed(&self) -> FeedId {
        self.feed.clone()
    }

    fn head(&self) -> Head {
        self.books().head
    }

    fn watch(&self) -> watch::Receiver<u64> {
        self.heads.subscribe()
    }

    async fn read(&self, after: u64, max_bytes: usize) -> Result<Vec<FeedEntry>, LinkError> {
        let books = self.books();
        let from = books.facts.partition_point(|entry| entry.seq <= after);
        let mut bytes = 0;
        let within = |entry: &&FeedEntry| {
            let first = bytes == 0;
            bytes += entry.body.len();
            first || bytes <= max_bytes
        };
        Ok(books.facts.range(from..).take_while(within).cloned().collect())
    }

    async fn acknowledged(&self, _: &str, cursor: Head) -> Result<(), LinkError> {
        let mut books = self.books();
        while books.facts.front().is_some_and(|entry| entry.seq <= cursor.seq) {
            books.facts.pop_front();
        }
        Ok(())
    }
}

impl FeedSink for Site {
    async fn cursor(&self, _: &FeedId) -> Result<Head, Reject> {
        Ok(self.books().cursor)
    }

    async fn apply(&self, feed: &FeedId, entries: Vec<FeedEntry>) -> Result<Head, Reject> {
        while self.waiting() > MOST_WAITING {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        let mut cursor = self.books().cursor;
        let mut work = Vec::new();
        for entry in &entries {
            let body = cursor.accept(feed, entry).map_err(forked)?;
            match body.and_then(|body| body.fact) {
                Some(Fact::AllocationOpened(opened)) => work.push(opened),
                Some(Fact::RefundDecided(decided)) => self.books().refunds += u64::from(decided.approved),
                _ => {}
            }
        }
        self.ship(work);
        self.books().cursor = cursor;
        Ok(cursor)
    }
}

/// Whether an order stays open. Every node decides alike.
pub(super) fn stays_open(order: &str) -> bool {
    let sum = order.bytes().fold(0u64, |sum, byte| sum.wrapping_mul(31).wrapping_add(u64::from(byte)));
    sum.is_multiple_of(OPEN_ONE_IN)
}

fn forked(error: ChainError) -> Reject {
    Reject::new(Reason::FeedForked, error.to_string())
}

/// A finance service that confirms everything.
#[derive(Default)]
struct Finance(Mutex<Option<Head>>);

impl FeedSink for Finance {
    async fn cursor(&self, _: &FeedId) -> Result<Head, Reject> {
        Ok(self.0.lock().unwrap_or_else(PoisonError::into_inner).unwrap_or(Head::START))
    }

    async fn apply(&self, feed: &FeedId, entries: Vec<FeedEntry>) -> Result<Head, Reject> {
        let mut cursor = self.cursor(feed).await?;
        for entry in &entries {
            cursor.accept(feed, entry).map_err(forked)?;
        }
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(cursor);
        Ok(cursor)
    }
}

/// Links that run until this is dropped.
pub(super) struct Links {
    down: watch::Sender<bool>,
    running: Vec<JoinHandle<()>>,
}

impl Links {
    /// Opens the sites' links, both ways. With `finance`, their facts also go to finance.
    pub fn open(sites: &[Arc<Site>], finance: bool, dialer: &Dialer, addresses: &[String]) -> Self {
        let (down, shutdown) = watch::channel(false);
        let peer = || "coordinator/1".to_owned();
        let feed =
            |destination: String| FeedId { participant: peer(), destination, epoch: u64::from(GROUP.incarnation) };
        let (dialer, addresses) = (dialer.clone(), addresses.to_vec());
        let mut running = Vec::new();
        for site in sites {
            let (site, dialer, addresses, shutdown) =
                (site.clone(), dialer.clone(), addresses.clone(), shutdown.clone());
            let work = feed(site.feed.participant.clone());
            running.push(tokio::spawn(async move {
                let state = || Arc::new(LinkState::new());
                let push =
                    run_push(site.clone(), peer(), dialer.clone(), addresses.clone(), GROUP, state(), shutdown.clone());
                tokio::join!(push, run_pull(site, work, peer(), dialer, addresses, GROUP, state(), shutdown));
            }));
        }
        if finance {
            let (sink, state) = (Arc::new(Finance::default()), Arc::new(LinkState::new()));
            let feed = feed("finance/main".to_owned());
            running.push(tokio::spawn(async move {
                run_pull(sink, feed, peer(), dialer, addresses, GROUP, state, shutdown).await;
            }));
        }
        Self { down, running }
    }

    /// Closes the links once the work in flight is done.
    pub async fn close(self) {
        // They hear it, or have ended already.
        let _ = self.down.send(true);
        for link in self.running {
            let _ = link.await;
        }
    }
}

//! Availability for sales channels: totals in bulk with their staleness, and a stream of changes.
//!
//! Answers come from this replica's memory. Nothing is queued for a watcher: it gets the current totals. A watcher that falls behind the retained
//! changes starts over.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use stockmesh_proto::common::v1::StockKey;
use stockmesh_proto::coordinator::v1::availability_stream_service_server::AvailabilityStreamService;
use stockmesh_proto::coordinator::v1::{
    BatchGetAvailabilityRequest, BatchGetAvailabilityResponse, WatchAvailabilityRequest, WatchAvailabilityResponse,
    WatchCursor,
};
use stockmesh_service::status::to_status;
use stockmesh_types::{Reason, Reject};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};

use super::{Context, READERS};
use crate::changes::Since;
use crate::driver::NodeStatus;

/// Most stock keys per request.
const MAX_KEYS: usize = 10_000;
/// Most keys read under one lock. This bounds how long `apply` waits.
const KEYS_AT_ONCE: usize = 1_000;
/// Most watchers per replica. Each uses up to about 1 MB.
const MAX_WATCHERS: usize = 256;
/// Default interval for gathering changes.
const USUAL_INTERVAL_MS: u32 = 100;
/// Keepalive interval of a quiet stream. A watcher is never sent a state that is staler than this.
const SIGN_OF_LIFE: Duration = Duration::from_secs(5);

pub(super) struct AvailabilityStreams {
    freshness: Arc<Freshness>,
    watchers: Arc<Semaphore>,
}

impl AvailabilityStreams {
    pub(super) fn new(context: Arc<Context>) -> Self {
        let freshness = Arc::new(Freshness { context, confirmed: Mutex::default() });
        Self { freshness, watchers: Arc::new(Semaphore::new(MAX_WATCHERS)) }
    }
}

/// How far this replica may be behind its group.
struct Freshness {
    context: Arc<Context>,
    /// Start time of the latest successful linearizable read.
    confirmed: Mutex<Option<Instant>>,
}

impl Freshness {
    fn staleness(&self) -> Option<Duration> {
        self.confirmed.lock().unwrap_or_else(PoisonError::into_inner).map(|asked| asked.elapsed())
    }

    /// Ensures that everything committed at least `most` ago has been applied here.
    async fn freshen(&self, most: Duration) -> Result<(), Status> {
        if self.staleness().is_some_and(|staleness| staleness <= most) {
            return Ok(());
        }
        let asked = Instant::now();
        self.context.linearize().await?;
        let mut confirmed = self.confirmed.lock().unwrap_or_else(PoisonError::into_inner);
        // Others may have asked later, and been answered sooner.
        *confirmed = (*confirmed).max(Some(asked));
        Ok(())
    }
}

/// Whole milliseconds, saturating at `u32::MAX`.
fn whole_ms(time: Duration) -> u32 {
    u32::try_from(time.as_millis()).unwrap_or(u32::MAX)
}

fn check_keys(keys: &[StockKey], least: usize) -> Result<(), Reject> {
    if keys.len() < least || keys.len() > MAX_KEYS {
        let message = format!("{} stock keys, and one request names {least} to {MAX_KEYS}", keys.len());
        return Err(Reject::new(Reason::TooManyLines, message).field("stock_keys"));
    }
    match keys.iter().position(|key| key.item.is_empty()) {
        Some(n) => Err(Reject::new(Reason::MissingField, "item is missing").field(format!("stock_keys[{n}].item"))),
        None => Ok(()),
    }
}

#[tonic::async_trait]
impl AvailabilityStreamService for AvailabilityStreams {
    async fn batch_get_availability(
        &self,
        request: Request<BatchGetAvailabilityRequest>,
    ) -> Result<Response<BatchGetAvailabilityResponse>, Status> {
        let Freshness { context, .. } = &*self.freshness;
        context.asked(&request, READERS)?;
        let BatchGetAvailabilityRequest { stock_keys, max_staleness_ms, channel } = request.into_inner();
        check_keys(&stock_keys, 1).map_err(|reject| to_status(&reject))?;
        if max_staleness_ms > 0 {
            self.freshness.freshen(Duration::from_millis(max_staleness_ms.into())).await?;
        }
        let staleness = self.freshness.staleness();
        let mut answer = BatchGetAvailabilityResponse {
            available_to_fulfill: Vec::with_capacity(stock_keys.len()),
            backordered: Vec::with_capacity(stock_keys.len()),
            staleness_ms: staleness.map(whole_ms),
            ..BatchGetAvailabilityResponse::default()
        };
        for (n, keys) in stock_keys.chunks(KEYS_AT_ONCE).enumerate() {
            let state = context.handle.state().read();
            let offered = state.offered_to(&channel);
            if n == 0 {
                // Later ones are newer: no total is older than this.
                (answer.as_of_time_ms, answer.as_of_index) = (state.log_time().0, state.applied_index());
            }
            for key in keys {
                let index = state.stock_key_index(key);
                let (free, waiting) = index.map_or((0, 0), |index| offered.totals(index));
                answer.available_to_fulfill.push(free);
                answer.backordered.push(waiting);
            }
        }
        Ok(Response::new(answer))
    }

    type WatchAvailabilityStream = ReceiverStream<Result<WatchAvailabilityResponse, Status>>;

    async fn watch_availability(
        &self,
        request: Request<WatchAvailabilityRequest>,
    ) -> Result<Response<Self::WatchAvailabilityStream>, Status> {
        let Freshness { context, .. } = &*self.freshness;
        context.asked(&request, READERS)?;
        let WatchAvailabilityRequest { stock_keys, resume_after, interval_ms, channel } = request.into_inner();
        check_keys(&stock_keys, 0).map_err(|reject| to_status(&reject))?;
        let interval_ms = if interval_ms == 0 { USUAL_INTERVAL_MS } else { interval_ms };
        if !(10..=60_000).contains(&interval_ms) {
            let message = format!("interval_ms is {interval_ms}, and must be 10 to 60,000, or 0 for 100");
            return Err(to_status(&Reject::new(Reason::InvalidValue, message).field("interval_ms")));
        }
        let permit = self.watchers.clone().try_acquire_owned().map_err(|_| {
            let message = format!("{MAX_WATCHERS} watchers follow this replica already: ask another, or later");
            to_status(&Reject::new(Reason::Overloaded, message))
        })?;
        // A replica without its group may have totals of yesterday: the caller goes to another.
        self.freshness.freshen(SIGN_OF_LIFE).await?;
        let incarnation = context.handle.identity().incarnation;
        let resumed = resume_after.filter(|cursor| cursor.incarnation == incarnation);
        let (messages, stream) = mpsc::channel(1);
        let watcher = Watcher {
            context: context.clone(),
            freshness: self.freshness.clone(),
            names: stock_keys,
            channel,
            interval: Duration::from_millis(interval_ms.into()),
            messages,
            _permit: permit,
        };
        tokio::spawn(watcher.run(resumed));
        Ok(Response::new(ReceiverStream::new(stream)))
    }
}

/// One watcher.
struct Watcher {
    context: Arc<Context>,
    freshness: Arc<Freshness>,
    /// Watched keys; empty: all keys.
    names: Vec<StockKey>,
    /// Sales channel of the totals; empty: totals over all nodes.
    channel: String,
    interval: Duration,
    messages: mpsc::Sender<Result<WatchAvailabilityResponse, Status>>,
    _permit: OwnedSemaphorePermit,
}

/// The watcher has gone away.
struct Gone;

/// Reason why a watcher wakes.
enum More {
    /// Something was applied, or a keepalive is due.
    Look,
    /// The process goes down.
    Down,
    /// The watcher has gone away, or no more updates will come.
    Gone,
}

impl Watcher {
    async fn run(self, resumed: Option<WatchCursor>) {
        let (mut status, mut shutdown) = (self.context.handle.watch_status(), self.context.shutdown.clone());
        let (mut cursor, mut spoke) = (resumed, Instant::now());
        loop {
            match self.pass(cursor).await {
                Ok((reached, told)) => {
                    cursor = Some(reached);
                    if told {
                        spoke = Instant::now();
                    }
                }
                Err(Gone) => return,
            }
            if spoke.elapsed() >= SIGN_OF_LIFE {
                if self.show_life(cursor).await.is_err() {
                    return;
                }
                spoke = Instant::now();
            }
            tokio::time::sleep(self.interval).await;
            // The borrow of a watch ends before anything else is waited for.
            let more = tokio::select! {
                () = self.messages.closed() => More::Gone,
                down = async { shutdown.wait_for(|down| *down).await.is_ok() } => {
                    if down { More::Down } else { More::Gone }
                }
                applied = async {
                    let beyond = |now: &NodeStatus| cursor.is_none_or(|cursor| now.applied_index > cursor.index);
                    status.wait_for(beyond).await.is_ok()
                } => if applied { More::Look } else { More::Gone },
                () = tokio::time::sleep(SIGN_OF_LIFE.saturating_sub(spoke.elapsed())) => More::Look,
            };
            match more {
                More::Look => {}
                More::Gone => return,
                More::Down => {
                    // One that has gone away needs no status.
                    let reject = Reject::new(Reason::ShuttingDown, "this replica is going down: resume at another");
                    let _ = self.messages.send(Err(to_status(&reject))).await;
                    return;
                }
            }
        }
    }

    /// Tells a watcher that its keys are unchanged, once the group has confirmed this. Without confirmation, ends the stream.
    async fn show_life(&self, cursor: Option<WatchCursor>) -> Result<(), Gone> {
        if let Err(status) = self.freshness.freshen(SIGN_OF_LIFE).await {
            // One that has gone away needs no status.
            let _ = self.messages.send(Err(status)).await;
            return Err(Gone);
        }
        let as_of_time_ms = self.context.handle.state().read().log_time().0;
        let message = WatchAvailabilityResponse {
            cursor,
            as_of_time_ms,
            staleness_ms: self.staleness_ms(),
            ..WatchAvailabilityResponse::default()
        };
        self.messages.send(Ok(message)).await.map_err(|_| Gone)
    }

    fn staleness_ms(&self) -> u32 {
        // It was confirmed before the stream began.
        self.freshness.staleness().map_or(u32::MAX, whole_ms)
    }

    /// Sends the changes after `cursor`. Sends everything if the changes are unknown, or if network data or closures have changed.
    /// Returns the new cursor, and whether anything was sent.
    async fn pass(&self, cursor: Option<WatchCursor>) -> Result<(WatchCursor, bool), Gone> {
        let (applied, network_version) = {
            let state = self.context.handle.state().read();
            (state.applied_index(), state.offer_version())
        };
        let since = match cursor.filter(|cursor| cursor.network_version == network_version) {
            Some(cursor) => self.context.handle.changes().since(cursor.index),
            None => Since::Unknown(applied),
        };
        let (changed, index) = match since {
            Since::Keys(changed, index) => (Some(changed), index),
            Since::Unknown(index) => (None, index),
        };
        let reached = WatchCursor { incarnation: self.context.handle.identity().incarnation, index, network_version };
        let reset = changed.is_none();
        let followed = match (changed, self.names.is_empty()) {
            // As many as there are: they are counted up, not listed.
            (None, true) => Followed::All,
            (None, false) => Followed::These(self.followed().into_iter().collect()),
            (Some(changed), true) => Followed::These(changed),
            (Some(changed), false) => {
                let mine = self.followed();
                Followed::These(changed.into_iter().filter(|key| mine.contains(key)).collect())
            }
        };
        if !reset && matches!(&followed, Followed::These(keys) if keys.is_empty()) {
            return Ok((reached, false));
        }
        self.send(&followed, reset, reached).await?;
        Ok((reached, true))
    }

    /// The watched keys that were ever granted or ordered.
    fn followed(&self) -> BTreeSet<u32> {
        let chunks = self.names.chunks(KEYS_AT_ONCE);
        let of = |names: &[StockKey]| {
            let state = self.context.handle.state().read();
            names.iter().filter_map(|name| state.stock_key_index(name)).collect::<Vec<u32>>()
        };
        chunks.flat_map(of).collect()
    }

    async fn send(&self, keys: &Followed, reset: bool, reached: WatchCursor) -> Result<(), Gone> {
        let (mut at, mut first) = (0usize, reset);
        loop {
            let (message, ended) = {
                let state = self.context.handle.state().read();
                let offered = state.offered_to(&self.channel);
                let (page, ended): (Vec<_>, bool) = match keys {
                    Followed::These(keys) => {
                        let page = keys.iter().skip(at).take(KEYS_AT_ONCE);
                        let totals = page.filter_map(|key| offered.message(*key));
                        (totals.collect(), at + KEYS_AT_ONCE >= keys.len())
                    }
                    Followed::All => {
                        let from = u32::try_from(at).unwrap_or(u32::MAX);
                        let totals = (from..).take(KEYS_AT_ONCE).map_while(|key| offered.message(key));
                        let page: Vec<_> = totals.collect();
                        let ended = page.len() < KEYS_AT_ONCE;
                        (page, ended)
                    }
                };
                let message = WatchAvailabilityResponse {
                    reset: first,
                    totals: page,
                    cursor: ended.then_some(reached),
                    as_of_time_ms: state.log_time().0,
                    staleness_ms: self.staleness_ms(),
                };
                (message, ended)
            };
            self.messages.send(Ok(message)).await.map_err(|_| Gone)?;
            if ended {
                return Ok(());
            }
            at += KEYS_AT_ONCE;
            first = false;
        }
    }
}

/// Keys to send, by dense index.
enum Followed {
    All,
    These(Vec<u32>),
}

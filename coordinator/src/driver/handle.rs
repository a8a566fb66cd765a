//! The driver's interface to the rest of the process: requests enter bounded queues, and each gets one answer.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use raft::eraftpb::Message;
use smol_str::SmolStr;
use stockmesh_coordinator_core::{Answer, OrderTotals};
use stockmesh_proto::entry::Head;
use stockmesh_proto::raft::v1::{Command, FeedAcknowledgement};
use stockmesh_types::{Reason, Reject};
use tokio::sync::{mpsc, oneshot, watch};

use super::Bundle;
use crate::changes::Changes;
use crate::fault::Fault;
use crate::leader::OrderRequest;
use crate::machine::SharedState;
use crate::outbox::Outbox;
use crate::replica::clock::Reading;
use crate::replica::hashes::Digest;
use crate::replica::members::{Change, Members, StoreId};
use crate::storage::identity::Identity;
use crate::storage::snapshots::{Manifest, Place, Snapshots};

/// Capacity of the request queue. Further requests are refused as overloaded.
pub const REQUEST_QUEUE: usize = 4_096;
/// Capacity of the Raft message queue. Further messages are dropped; Raft resends as needed.
pub const MESSAGE_QUEUE: usize = 4_096;
/// Capacity of the queue for notices from transport and snapshots. Senders wait when it is full.
pub const CONTROL_QUEUE: usize = 256;
/// How long a read waits for a quorum to confirm it.
const READ_PATIENCE: Duration = Duration::from_secs(5);

/// Most orders in flight on one stream, from the decision until the client takes the answer.
pub const STREAM_WINDOW: usize = 4_096;
/// Most outcomes sent to a stream at once.
pub const OUTCOMES_AT_ONCE: usize = 500;
/// Capacity of the queue for streams' order bundles. Streams wait when it is full.
pub const BULK_QUEUE: usize = 8;
/// Longest wait in the queue. A request that waited longer is refused, so that accepted requests stay fast under any load.
pub const MAX_WAIT: Duration = Duration::from_millis(500);

/// Receiver of a request's outcome.
#[derive(Debug)]
pub enum Reply {
    /// A call.
    Call(oneshot::Sender<Result<Answer, Reject>>),
    /// A stream that sent an order, and the order's id.
    Stream(Outcomes, SmolStr),
}

/// Outcome of an order that came on a stream.
#[derive(Debug)]
pub struct StreamOutcome {
    /// Id of the order.
    pub order_id: SmolStr,
    /// The order's units as placed. `None`: the order was placed earlier, and may have been evicted from memory.
    pub placed: Result<Option<OrderTotals>, Reject>,
}

/// Queue of a stream's outcomes, in batches of at most [`OUTCOMES_AT_ONCE`]. The stream's writer wakes once per batch.
pub type Outcomes = mpsc::Sender<Vec<StreamOutcome>>;

/// A request to the driver.
#[derive(Debug)]
pub enum Request {
    /// Decide and place an order.
    Order(Box<OrderRequest>, oneshot::Sender<Result<Answer, Reject>>),
    /// Log a command.
    Command(Box<Command>, oneshot::Sender<Result<Answer, Reject>>),
    /// Reply once everything committed so far has been applied here.
    Read(oneshot::Sender<Result<(), Reject>>),
    /// Change the members or the leader.
    Members(MemberCommand, oneshot::Sender<Result<(), Reject>>),
}

/// A change of the members, or of the leader.
#[derive(Clone, Debug)]
pub enum MemberCommand {
    /// Change them.
    Change(Change),
    /// Hand leadership to this voter; 0: the voter with the most of the log.
    Transfer(u64),
}

/// A peer's report about itself.
#[derive(Clone, Debug)]
pub struct Heard {
    /// Raft id of the peer.
    pub peer: u64,
    /// Its disk.
    pub store: StoreId,
    /// Highest feature level that the peer supports.
    pub feature_level: u32,
    /// Digests of its state, by index.
    pub hashes: Vec<(u64, Digest)>,
    /// The peer's wall clock, and our readings before and after the request.
    pub clock: Option<(i64, Reading, Reading)>,
    /// The peer has applied every membership change in its log, and did not refuse this replica.
    pub settled: bool,
}

/// The clocks of this process.
#[derive(Clone, Copy, Debug)]
pub struct Clock {
    pub(super) wall: fn() -> i64,
    pub(super) started: Instant,
}

impl Clock {
    /// Reads both clocks.
    #[must_use]
    pub fn now(&self) -> Reading {
        // A process does not run for 292 million years.
        let monotonic_ms = i64::try_from(self.started.elapsed().as_millis()).unwrap_or(i64::MAX);
        Reading { wall_ms: (self.wall)(), monotonic_ms }
    }
}

/// Last known state of a member.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PeerView {
    /// Highest feature level that the member supports; 0: unknown.
    pub feature_level: u32,
    /// The member's clock minus ours, if compared recently.
    pub clock_offset_ms: Option<i64>,
    /// The member's match index, known only while this replica leads.
    pub matched: Option<u64>,
}

/// Members and their state, for transport, exchange and lists of members.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Board {
    /// The members.
    pub members: Members,
    /// Digests of this replica's state, latest first.
    pub hashes: Vec<(u64, Digest)>,
    /// Last known state of the members.
    pub peers: BTreeMap<u64, PeerView>,
    /// This replica's clock may stamp the log.
    pub may_stamp: bool,
}

impl Request {
    /// Sends a refusal, unless the caller has gone away.
    pub(super) fn refuse(self, reject: &Reject) {
        match self {
            Self::Order(_, reply) | Self::Command(_, reply) => {
                let _ = reply.send(Err(reject.clone()));
            }
            Self::Read(reply) | Self::Members(_, reply) => {
                let _ = reply.send(Err(reject.clone()));
            }
        }
    }
}

/// Notices of transport and snapshot writers to the driver.
pub enum Control {
    /// A peer can't be reached.
    Unreachable(u64),
    /// Sending a snapshot succeeded or failed.
    SnapshotSent {
        /// Peer.
        peer: u64,
        /// The peer has stored the snapshot.
        arrived: bool,
    },
    /// A snapshot was received and is stored; this is the message that announced it.
    SnapshotReceived(Box<Message>),
    /// A snapshot was written.
    SnapshotTaken {
        /// Place of the snapshot.
        place: Place,
        /// The snapshot's manifest, or the fault.
        taken: Result<Manifest, Fault>,
    },
    /// Somebody wants a snapshot of the applied state.
    WantSnapshot,
    /// Feed entries came from a peer, which may not have erased their words yet.
    WantScrub,
    /// A peer reported on itself.
    Heard(Heard),
    /// A peer has proof that this replica must not go on.
    Refused {
        /// Raft id of the peer.
        peer: u64,
        /// True: this replica was removed. False: its id joined on another disk.
        removed: bool,
        /// The peer's explanation.
        why: String,
    },
    /// Hand leadership over and stop.
    Shutdown,
    /// Stop at once.
    Stop,
}

/// Status of this replica, for callers, forwarding and health.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NodeStatus {
    /// The leader; 0: none known.
    pub leader_id: u64,
    /// This replica leads.
    pub leads: bool,
    /// Term.
    pub term: u64,
    /// Committed index.
    pub commit_index: u64,
    /// Applied index.
    pub applied_index: u64,
    /// First index still in the log.
    pub first_index: u64,
    /// This replica has applied every membership change in its log.
    pub settled: bool,
}

/// Handle to the driver. Cheap to clone.
#[derive(Clone)]
pub struct Handle {
    pub(super) identity: Identity,
    pub(super) requests: mpsc::Sender<(Instant, Request)>,
    pub(super) bulk: mpsc::Sender<Bundle>,
    pub(super) messages: mpsc::Sender<Message>,
    pub(super) control: mpsc::Sender<Control>,
    pub(super) status: watch::Receiver<NodeStatus>,
    pub(super) state: SharedState,
    pub(super) changes: Changes,
    pub(super) outbox: Arc<Outbox>,
    pub(super) snapshots: Snapshots,
    /// Latest position of each consumer that pulls here, not logged yet.
    pub(super) acknowledged: Arc<Mutex<BTreeMap<String, Head>>>,
    pub(super) store: StoreId,
    pub(super) board: watch::Receiver<Arc<Board>>,
    pub(super) clock: Clock,
}

impl Handle {
    /// Group, incarnation and replica that the disk belongs to.
    #[must_use]
    pub fn identity(&self) -> Identity {
        self.identity
    }

    /// Identity of this replica's disk.
    #[must_use]
    pub fn store(&self) -> StoreId {
        self.store
    }

    /// The members, and their last known state.
    #[must_use]
    pub fn board(&self) -> Arc<Board> {
        self.board.borrow().clone()
    }

    /// Both clocks of this process.
    #[must_use]
    pub fn reading(&self) -> Reading {
        self.clock.now()
    }

    /// Changes the members or the leader.
    ///
    /// # Errors
    /// A refused membership change; `NOT_LEADER`, `OVERLOADED`, `OUTCOME_UNKNOWN`, `SHUTTING_DOWN`.
    pub async fn members(&self, command: MemberCommand) -> Result<(), Reject> {
        let (reply, answer) = oneshot::channel();
        self.ask(Request::Members(command, reply))?;
        answer.await.map_err(|_| shutting_down())?
    }

    /// Status of this replica.
    #[must_use]
    pub fn status(&self) -> NodeStatus {
        *self.status.borrow()
    }

    /// Follows [`Self::status`].
    #[must_use]
    pub fn watch_status(&self) -> watch::Receiver<NodeStatus> {
        self.status.clone()
    }

    /// The applied state.
    #[must_use]
    pub fn state(&self) -> &SharedState {
        &self.state
    }

    /// Stock keys that changed lately.
    #[must_use]
    pub fn changes(&self) -> &Changes {
        &self.changes
    }

    /// The feeds.
    #[must_use]
    pub fn outbox(&self) -> &Arc<Outbox> {
        &self.outbox
    }

    /// The snapshots on disk.
    #[must_use]
    pub fn snapshots(&self) -> &Snapshots {
        &self.snapshots
    }

    /// Places an order. When the caller goes away, the order may be placed all the same.
    ///
    /// # Errors
    /// A refusal by the state; `NOT_LEADER`, `OVERLOADED`, `OUTCOME_UNKNOWN`, `SHUTTING_DOWN`.
    pub async fn place_order(&self, request: Box<OrderRequest>) -> Result<Answer, Reject> {
        let (reply, answer) = oneshot::channel();
        self.ask(Request::Order(request, reply))?;
        answer.await.map_err(|_| shutting_down())?
    }

    /// Places a stream's orders, waiting for room in the queue. Each outcome goes to the bundle's queue.
    ///
    /// # Errors
    /// `SHUTTING_DOWN`: no order was accepted.
    pub async fn place_bundle(&self, bundle: Bundle) -> Result<(), Reject> {
        self.bulk.send(bundle).await.map_err(|_| shutting_down())
    }

    /// Logs a command.
    ///
    /// # Errors
    /// A refusal by the state; `NOT_LEADER`, `OVERLOADED`, `OUTCOME_UNKNOWN`, `SHUTTING_DOWN`.
    pub async fn submit(&self, command: Command) -> Result<Answer, Reject> {
        let (reply, answer) = oneshot::channel();
        self.ask(Request::Command(Box::new(command), reply))?;
        answer.await.map_err(|_| shutting_down())?
    }

    /// Returns once everything committed before the call has been applied here.
    ///
    /// # Errors
    /// `OVERLOADED`, `SHUTTING_DOWN`, and `NOT_LEADER` when no quorum confirms in time.
    pub async fn linearize(&self) -> Result<(), Reject> {
        let (reply, answer) = oneshot::channel();
        self.ask(Request::Read(reply))?;
        match tokio::time::timeout(READ_PATIENCE, answer).await {
            Ok(Ok(confirmed)) => confirmed,
            Ok(Err(_)) => Err(shutting_down()),
            Err(_) => Err(Reject::new(
                Reason::NotLeader,
                "no quorum confirmed the read in time: ask again, or ask with READ_CONSISTENCY_LOCAL",
            )),
        }
    }

    fn ask(&self, request: Request) -> Result<(), Reject> {
        self.requests.try_send((Instant::now(), request)).map_err(|error| match error {
            mpsc::error::TrySendError::Full(_) => {
                Reject::new(Reason::Overloaded, format!("{REQUEST_QUEUE} requests wait already: repeat after a delay"))
            }
            mpsc::error::TrySendError::Closed(_) => shutting_down(),
        })
    }

    /// Queues a peer's message. Returns false if the queue is full and the message was dropped. Raft tolerates the loss, and a sender that waited
    /// here would only deliver staler messages.
    #[must_use]
    pub fn deliver(&self, message: Message) -> bool {
        self.messages.try_send(message).is_ok()
    }

    /// Sends the driver a notice, waiting if it is busy. An error means that the driver has stopped and needs no notice.
    pub async fn tell(&self, control: Control) {
        let _ = self.control.send(control).await;
    }

    /// Notes that a consumer has everything up to `cursor`. Each consumer's latest cursor is logged a few times a second.
    pub fn note_acknowledged(&self, destination: &str, cursor: Head) {
        let mut waiting = self.acknowledged.lock().unwrap_or_else(PoisonError::into_inner);
        match waiting.get_mut(destination) {
            Some(noted) if noted.seq >= cursor.seq => {}
            Some(noted) => *noted = cursor,
            None => {
                waiting.insert(destination.to_owned(), cursor);
            }
        }
    }

    /// Takes the positions noted since the last call that the state does not have yet.
    #[must_use]
    pub fn take_acknowledged(&self) -> Vec<FeedAcknowledgement> {
        let waiting = std::mem::take(&mut *self.acknowledged.lock().unwrap_or_else(PoisonError::into_inner));
        let state = self.state.read();
        waiting
            .into_iter()
            .filter(|(destination, cursor)| {
                state.feed_head(destination).is_some_and(|standing| standing.acknowledged.seq < cursor.seq)
            })
            .map(|(destination, cursor)| FeedAcknowledgement { destination, cursor: Some(cursor.to_wire()) })
            .collect()
    }
}

fn shutting_down() -> Reject {
    Reject::new(Reason::ShuttingDown, "this replica is going down: repeat with the same id, here later or at another")
}

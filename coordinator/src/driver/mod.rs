//! The driver: one thread that owns the replica, its log and its state machine, and carries out the replica's effects.
//!
//! ```text
//!   gRPC handlers ──requests──>┐                        ┌──messages──> peers (bounded queues)
//!   peers ─────────messages───>│ Driver ── Replica ──> ─┤
//!   transport, snapshots ─────>┘    (effects in order)  ├──> DiskLog: one synced write a turn
//!   ticks ────────────────────>                         └──> Machine: apply, answer
//! ```
//!
//! The driver has its own thread because a synced write blocks it. All input waits in bounded queues.
//!
//! Orders are decided on this thread too. A decision needs the newest state and all decisions in flight, so a second thread would only wait for the
//! same lock. A turn ends after half a tick, so that heartbeats go out under any load. The next turn decides and applies the rest.
//!
//! Three measures keep leadership stable on a busy machine. Heartbeats have their own thread (`crate::transport`). A follower answers heartbeats
//! while its disk syncs (`crate::replica`). Of the ticks in which the replica had no processor time, only a few count towards timeouts (`hearing`).

mod bundle;
mod effects;
mod handle;
mod hearing;
mod members;
mod open;
mod scrubbing;
mod snapshotting;
mod telling;
mod ticks;
mod watched;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use raft::Storage;
use raft::eraftpb::Message;
use stockmesh_coordinator_core::PREFETCHED;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject};
use tokio::sync::{mpsc, oneshot, watch};

pub use bundle::{Bundle, Bundled};
pub use handle::{
    Board, Control, Handle, Heard, MemberCommand, NodeStatus, OUTCOMES_AT_ONCE, Outcomes, PeerView, Reply, Request,
    STREAM_WINDOW, StreamOutcome,
};
pub use open::{Beginning, Opened, open};

use crate::fault::Fault;
use crate::leader::{Asked, Leader, Origin, View, not_leader};
use crate::machine::Machine;
use crate::replica::Replica;
use crate::replica::members::{Members, StoreId};
use crate::storage::identity::Identity;
use crate::storage::log::DiskLog;
use crate::storage::snapshots::{Hold, Place, Snapshots};
use crate::taking::Ahead;
use crate::threads::Worker;
use hearing::Hearing;
use telling::tell;
use ticks::Ticks;
use watched::Watched;

/// Messages taken in one go before the replica gets its turn.
const MESSAGES_AT_ONCE: usize = 1_024;
/// How long the log after a snapshot is kept for a peer that has received the snapshot but not advanced yet.
const CATCH_UP_TICKS: u32 = 600;
/// Most stream orders taken in one go. Single calls and decided orders go first.
const BULK_AT_ONCE: usize = 512;
/// Most decisions made before their callers are answered.
const DECIDED_AT_ONCE: usize = 64;
/// Most reads that wait for a quorum. Further reads are refused as overloaded.
const MAX_READS: usize = 8_192;

/// Where messages to peers go.
pub trait Peers: Send {
    /// Hands a message over without waiting. False: it was dropped, because the peer's queue is full.
    fn send(&mut self, message: Message) -> bool;

    /// Updates the members: closes the queues of former members, and opens queues for new members.
    fn members(&mut self, members: &Members);
}

/// When snapshots are taken, and how much of the log before them is kept.
#[derive(Clone, Copy, Debug)]
pub struct SnapshotPolicy {
    /// After this many applied entries.
    pub every_entries: u64,
    /// Or after this many bytes of them.
    pub every_bytes: u64,
    /// Entries kept before a snapshot, for followers that lag only a little.
    pub keep_entries: u64,
}

/// How the driver runs.
#[derive(Clone, Debug)]
pub struct DriverOptions {
    /// Length of a tick.
    pub tick: Duration,
    /// Snapshots.
    pub snapshots: SnapshotPolicy,
    /// Finance participants of a fresh group: ids.
    pub finance: Vec<String>,
    /// Desks: ids.
    pub desks: Vec<String>,
    /// Wall clock, milliseconds since 1970-01-01T00:00:00Z.
    pub clock: fn() -> i64,
}

/// The driver. See the module.
pub struct Driver<P: Peers> {
    data_dir: PathBuf,
    identity: Identity,
    store: StoreId,
    options: DriverOptions,
    replica: Replica<DiskLog>,
    log: DiskLog,
    machine: Machine,
    snapshots: Snapshots,
    peers: P,
    leader: Leader<Reply>,
    reads: BTreeMap<u64, oneshot::Sender<Result<(), Reject>>>,
    /// Callers waiting for membership changes, by proposal number. Raft allows one change in flight at a time.
    changing: BTreeMap<u64, oneshot::Sender<Result<(), Reject>>>,
    /// Clocks, hashes and other reports of the peers.
    watched: Watched,
    hearing: Hearing,
    status: watch::Sender<NodeStatus>,
    control: mpsc::WeakSender<Control>,
    last_snapshot: Place,
    applied_bytes: u64,
    snapshotting: Option<snapshotting::Running>,
    snapshot_worker: Worker,
    /// Start of the last snapshot, or of the driver.
    snapshot_begun: Instant,
    snapshot_costs: snapshotting::Costs,
    ahead: Ahead,
    /// The members changed since the last snapshot. A new member can only be sent a snapshot that lists it.
    snapshot_wanted: bool,
    /// Snapshot transfers by peer. Once a snapshot has arrived, also the ticks left for the peer to advance past it.
    transfers: BTreeMap<u64, (Hold, Option<u32>)>,
    leaving: Option<u32>,
    purge: Option<std::thread::JoinHandle<()>>,
    scrub: scrubbing::Scrub,
}

/// The receiving ends of the driver's queues.
pub struct Inbox {
    requests: mpsc::Receiver<(Instant, Request)>,
    bulk: mpsc::Receiver<Bundle>,
    messages: mpsc::Receiver<Message>,
    control: mpsc::Receiver<Control>,
}

/// Event that ends a wait.
enum Woken {
    Tick(tokio::time::Instant),
    Control(Control),
    Message(Message),
    Written,
    /// The last turn ran out of time.
    Left,
    Request((Instant, Request)),
    Bundle(Bundle),
}

impl<P: Peers> Driver<P> {
    /// Joins an opened replica with its peers. Call it in the runtime that serves the peers.
    ///
    /// # Errors
    /// When Raft refuses the log, or a thread can't be started.
    pub fn new(opened: Opened, peers: P, options: DriverOptions) -> Result<(Self, Inbox, Handle), Fault> {
        let Opened { data_dir, identity, settings, log, machine, snapshots, snapshot } = opened;
        let replica = Replica::new(&settings, log.clone())?;
        let (request_sender, requests) = mpsc::channel(handle::REQUEST_QUEUE);
        let (bulk_sender, bulk) = mpsc::channel(handle::BULK_QUEUE);
        let (message_sender, messages) = mpsc::channel(handle::MESSAGE_QUEUE);
        let (control_sender, control) = mpsc::channel(handle::CONTROL_QUEUE);
        let (status, status_receiver) = watch::channel(NodeStatus::default());
        let (watched, board) = Watched::new(replica.members(), options.clock);
        let hearing = Hearing::new(options.tick / 2);
        let handle = Handle {
            identity,
            requests: request_sender,
            bulk: bulk_sender,
            messages: message_sender,
            control: control_sender.clone(),
            status: status_receiver,
            state: machine.state(),
            changes: machine.changes(),
            outbox: machine.outbox().clone(),
            snapshots: snapshots.clone(),
            acknowledged: Arc::default(),
            store: settings.store,
            board,
            clock: watched.clock(),
        };
        let leader = Leader::new(Origin {
            group: identity.group,
            incarnation: identity.incarnation,
            replica_id: identity.replica_id,
            finance: options.finance.clone(),
            desks: options.desks.clone(),
        })
        .with_seed(new_request_id());
        let ahead = Ahead::begin(snapshots.pieces().clone()).map_err(Fault::Thread)?;
        let is_fresh = log.last_index().is_ok_and(|last| last == 0);
        let scrub = scrubbing::Scrub::open(&data_dir, is_fresh, (options.clock)())?;
        let driver = Self {
            data_dir,
            identity,
            store: settings.store,
            options,
            replica,
            log,
            machine,
            snapshots,
            peers,
            leader,
            reads: BTreeMap::new(),
            changing: BTreeMap::new(),
            watched,
            hearing,
            status,
            control: control_sender.downgrade(),
            last_snapshot: snapshot,
            applied_bytes: 0,
            snapshotting: None,
            snapshot_worker: Worker::begin("snapshot").map_err(Fault::Thread)?,
            snapshot_begun: Instant::now(),
            snapshot_costs: snapshotting::Costs::default(),
            ahead,
            snapshot_wanted: false,
            transfers: BTreeMap::new(),
            leaving: None,
            purge: None,
            scrub,
        };
        Ok((driver, Inbox { requests, bulk, messages, control }, handle))
    }

    /// Runs until a stop request or a fault. Call it on a dedicated thread, because writes block.
    ///
    /// # Errors
    /// [`Fault`]: the process must stop.
    pub fn run(mut self, inbox: Inbox) -> Result<(), Fault> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().map_err(Fault::Thread)?;
        let ended = runtime.block_on(self.serve(inbox));
        if let Some(running) = self.snapshotting.take() {
            running.finish();
        }
        self.ahead.finish();
        // An unfinished scrub repeats after the next start.
        drop(self.scrub.step.take().map(std::thread::JoinHandle::join));
        // It holds the log's lock: whoever opens the folder next must not find it taken.
        if let Some(purge) = self.purge.take()
            && purge.join().is_err()
        {
            tracing::error!("the thread that removes old log files panicked");
        }
        ended
    }

    async fn serve(&mut self, mut inbox: Inbox) -> Result<(), Fault> {
        let mut ticks = Ticks::new(self.options.tick);
        let mut written = self.log.written();
        self.peers.members(self.replica.members());
        // A long log takes a while to replay, and people ask how far it is.
        self.publish();
        self.turns(None)?;
        // The replayed records have taken their memory already. Saving them now would only delay the election.
        self.ahead.skip(&self.machine.state().read());
        self.publish();
        loop {
            let woken = tokio::select! {
                biased;
                due = ticks.next() => Woken::Tick(due),
                Some(control) = inbox.control.recv() => Woken::Control(control),
                Some(message) = inbox.messages.recv() => Woken::Message(message),
                Ok(()) = written.changed() => Woken::Written,
                () = std::future::ready(()), if self.leader.has_undecided() || self.replica.has_turn() => Woken::Left,
                Some(request) = inbox.requests.recv(), if self.leader.has_room() => Woken::Request(request),
                Some(bundle) = inbox.bulk.recv(), if self.leader.has_room() => Woken::Bundle(bundle),
                else => return Ok(()),
            };
            // The wait may have been long: later entries are not stamped with the time before it.
            self.judge_clock();
            self.log.begin_round();
            let mut ticked = None;
            match woken {
                Woken::Tick(due) => ticked = Some(due.elapsed()),
                Woken::Written | Woken::Left => {}
                Woken::Control(control) => self.control(control)?,
                Woken::Message(message) => self.step(message),
                Woken::Request(request) => self.request(request),
                Woken::Bundle(bundle) => self.bundle(bundle),
            }
            while let Ok(control) = inbox.control.try_recv() {
                self.control(control)?;
            }
            // Before the tick: heartbeats that came during a stall must count before time does.
            for _ in 0..MESSAGES_AT_ONCE {
                let Ok(message) = inbox.messages.try_recv() else { break };
                self.step(message);
            }
            if let Some(late) = ticked {
                self.tick(late)?;
            }
            self.replica.written(*written.borrow_and_update());
            self.log.check()?;
            self.judge_clock();
            // An order that is hard to source takes milliseconds to decide, and there may be thousands to decide and to apply. Half a tick
            // of them at a time: a leader that sends no heartbeats meanwhile would be replaced.
            let turn_ends = Instant::now() + self.options.tick / 2;
            self.decide_until(turn_ends);
            while self.takes_in(turn_ends)
                && let Ok(request) = inbox.requests.try_recv()
            {
                self.request(request);
                // Several at once, so that the leader prefetches their records together.
                (1..PREFETCHED).map_while(|_| inbox.requests.try_recv().ok()).for_each(|request| self.request(request));
                self.decide_until(turn_ends);
            }
            let mut taken = 0;
            while self.takes_in(turn_ends)
                && taken < BULK_AT_ONCE
                && let Ok(bundle) = inbox.bulk.try_recv()
            {
                taken += bundle.orders.len();
                self.bundle(bundle);
                self.decide_until(turn_ends);
            }
            self.lead(|leader, view| {
                leader.confirm(view);
                leader.work_off(view);
            });
            // Each commit of this turn makes room for proposals that were held back.
            loop {
                self.lead(Leader::propose);
                self.turns(Some(turn_ends))?;
                if !self.leader.may_propose(&self.replica) {
                    break;
                }
            }
            self.maybe_snapshot()?;
            self.publish();
            if self.may_leave() {
                return Ok(());
            }
        }
    }

    fn step(&mut self, message: Message) {
        let (from, kind) = (message.from, message.get_msg_type());
        if let Err(malformed) = self.replica.step(message) {
            tracing::error!(from, ?kind, %malformed, "refused a Raft message that can't be");
        }
    }

    fn tick(&mut self, late: Duration) -> Result<(), Fault> {
        if self.hearing.had_time(late) {
            self.replica.tick();
        } else {
            self.replica.tick_starved();
        }
        self.leader.tick();
        self.machine.cool();
        self.snapshots.pieces().check()?;
        self.snapshot_worker.check()?;
        self.ahead.tick(&self.machine.state().read())?;
        let gone: Vec<u64> = self.reads.iter().filter(|(_, reply)| reply.is_closed()).map(|(id, _)| *id).collect();
        for ticket in &gone {
            self.reads.remove(ticket);
        }
        if !gone.is_empty() {
            self.replica.forget_reads(&gone);
        }
        if let Some(ticks) = &mut self.leaving {
            *ticks = ticks.saturating_sub(1);
        }
        let replica = &self.replica;
        // Raft still asks for the term of the slowest member's last entry.
        let matched = replica.members().addresses().filter_map(|(member, _)| replica.matched(member));
        self.log.uncache_before(matched.fold(replica.applied().0, u64::min));
        self.transfers.retain(|peer, (hold, left)| match left {
            None => true,
            Some(ticks) => {
                *ticks = ticks.saturating_sub(1);
                *ticks > 0 && replica.matched(*peer).is_some_and(|matched| matched < hold.place().index)
            }
        });
        self.scrub()?;
        self.lead(|leader, view| leader.initialize(view));
        self.meet();
        self.watch()
    }

    fn control(&mut self, control: Control) -> Result<(), Fault> {
        match control {
            Control::Unreachable(peer) => self.replica.report_unreachable(peer),
            Control::SnapshotSent { peer, arrived } => {
                tracing::info!(peer, arrived, "sending a snapshot ended");
                self.replica.report_snapshot(peer, arrived);
                if !arrived {
                    self.transfers.remove(&peer);
                } else if let Some((_, left)) = self.transfers.get_mut(&peer) {
                    *left = Some(CATCH_UP_TICKS);
                }
            }
            Control::SnapshotReceived(message) => self.step(*message),
            Control::WantSnapshot => self.snapshot_wanted = true,
            Control::WantScrub => self.scrub.is_wanted = true,
            Control::Heard(heard) => self.heard(heard)?,
            Control::Refused { peer, removed, why } => {
                if !removed || self.replica.refused_by(peer) {
                    return Err(Fault::Refused { peer, why });
                }
            }
            Control::SnapshotTaken { place, taken } => self.snapshot_taken(place, taken)?,
            Control::Shutdown => {
                let heir = self.replica.hand_over();
                tracing::info!(?heir, "stopping");
                // Twice an election's patience for the heir to take over.
                self.leaving = Some(if heir.is_some() { 16 } else { 0 });
            }
            Control::Stop => self.leaving = Some(0),
        }
        Ok(())
    }

    fn may_leave(&self) -> bool {
        // Callers whose entries are committed get their answers first.
        self.leaving.is_some_and(|ticks| ticks == 0 || !(self.replica.leads() || self.replica.has_turn()))
    }

    fn bundle(&mut self, bundle: Bundle) {
        let Bundle { principal, orders, outcomes } = bundle;
        for (order_id, request) in orders.into_iter().map(|order| order.decode(&principal)) {
            let reply = Reply::Stream(outcomes.clone(), order_id);
            match request {
                Ok(request) => self.leader.queue(Asked::Order(request), reply),
                Err(reject) => tell(std::iter::once((reply, Err(reject))), &self.machine.state()),
            }
        }
    }

    /// Lets the leader act on the current state, and answers callers.
    fn lead<T>(&mut self, act: impl FnOnce(&mut Leader<Reply>, &mut View<'_, DiskLog>) -> T) -> T {
        let state = self.machine.state();
        let done = {
            let state = state.read();
            let mut view = View {
                replica: &mut self.replica,
                state: &state,
                clock_ms: self.watched.judged_ms(),
                may_stamp: self.watched.may_stamp(),
                leaving: self.leaving.is_some(),
            };
            act(&mut self.leader, &mut view)
        };
        tell(self.leader.take_told(), &state);
        done
    }

    fn takes_writes(&mut self) -> bool {
        self.lead(|_, view| view.takes_writes())
    }

    /// There is room and time for more requests in this turn.
    fn takes_in(&self, turn_ends: Instant) -> bool {
        self.leader.has_room() && !self.leader.has_undecided() && Instant::now() < turn_ends
    }

    /// Makes decisions until the turn ends. Always makes at least one, so that the queue moves.
    fn decide_until(&mut self, turn_ends: Instant) {
        let mut goes_on = true;
        while goes_on {
            goes_on = self
                .lead(|leader, view| (0..DECIDED_AT_ONCE).all(|_| leader.decide(view) && Instant::now() < turn_ends));
        }
    }

    fn request(&mut self, (since, request): (Instant, Request)) {
        if since.elapsed() > handle::MAX_WAIT {
            // A follower stalls while it replays its log or installs a snapshot. The group is not overloaded then: another replica can answer.
            if !self.replica.leads() {
                request.refuse(&not_leader());
                return;
            }
            request.refuse(&Reject::new(
                Reason::Overloaded,
                format!("it waited for {} ms and was not begun: repeat after a delay", handle::MAX_WAIT.as_millis()),
            ));
            return;
        }
        match request {
            Request::Order(request, reply) => self.leader.queue(Asked::Order(request), Reply::Call(reply)),
            Request::Command(command, reply) => self.leader.queue(Asked::Command(command), Reply::Call(reply)),
            Request::Members(command, reply) => self.change_members(command, reply),
            Request::Read(reply) if self.reads.len() >= MAX_READS => {
                // A caller that has gone away needs no answer.
                let _ = reply.send(Err(Reject::new(
                    Reason::Overloaded,
                    format!("{MAX_READS} reads wait for a quorum already: repeat after a delay"),
                )));
            }
            Request::Read(reply) => {
                let ticket = self.leader.ticket();
                self.reads.insert(ticket, reply);
                self.replica.read(ticket);
            }
        }
    }

    fn publish(&self) {
        let status = self.replica.status();
        let now = NodeStatus {
            leader_id: status.leader_id,
            leads: status.leads,
            term: status.term,
            commit_index: status.commit_index,
            applied_index: status.applied_index,
            // Kept in memory: it does not fail.
            first_index: self.log.first_index().unwrap_or(0),
            settled: self.replica.is_settled(),
        };
        self.status.send_if_modified(|before| std::mem::replace(before, now) != now);
    }
}

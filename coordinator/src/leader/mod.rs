//! The leader: decides requests, batches decisions into log entries, and answers once the answer is final.
//!
//! ```text
//!   ask, queue ──> decide (core: state + overlay) ──> gathered ──propose──> Replica ──> committed, applied
//!                        │ refused                                                          │
//!                        └──> confirmed by a quorum ──> told <── landed, unknown ───────────┘
//! ```
//!
//! The leader uses no threads, sockets, disks or clocks. The service's driver and the group and network simulations run the same code.
//! Must not know: waiting callers (`W` stands for them), the transport of entries and messages.

mod asked;
mod encoder;
mod flight;
mod under_way;

use std::collections::VecDeque;
use std::vec::Drain;

use raft::Storage;
use stockmesh_coordinator_core::{Answer, PREFETCHED, State, required_feature_level};
use stockmesh_proto::raft::v1::{AddDesk, Command, InitializeGroup, command};
use stockmesh_types::{Principal, PrincipalKind, Reason, Reject};

pub use asked::{Asked, OrderRequest};

use crate::replica::{ProposeError, Replica};
use asked::Undecided;
use flight::Flight;

/// With this many entries in flight, only a full entry is proposed.
const PROPOSALS_AT_ONCE: usize = 2;
/// Promises that one step of the backlog may make.
const BACKLOG_BUDGET: usize = 64;

/// The outcome of a request, with its waiter.
pub type Told<W> = (W, Result<Answer, Reject>);

/// The leader's replica and group, and how the group begins.
#[derive(Clone, Debug)]
pub struct Origin {
    /// Group.
    pub group: u32,
    /// Incarnation of a fresh group.
    pub incarnation: u32,
    /// This replica.
    pub replica_id: u64,
    /// Finance participants of a fresh group: ids.
    pub finance: Vec<String>,
    /// Ids of the desks that the group sends facts to.
    pub desks: Vec<String>,
}

/// The leader's working context: its replica, the applied state, and the time.
pub struct View<'a, L: Storage> {
    /// Replica.
    pub replica: &'a mut Replica<L>,
    /// The applied state.
    pub state: &'a State,
    /// This replica's clock when last checked, in milliseconds since 1970-01-01T00:00:00Z. The clock is not read again, because it could have jumped
    /// since.
    pub clock_ms: i64,
    /// A majority found that clock right.
    pub may_stamp: bool,
    /// The process is going down.
    pub leaving: bool,
}

impl<L: Storage> View<'_, L> {
    /// Whether this replica leads and has applied the first entry of its term, and so everything committed earlier. A refusal decided on an older
    /// state could be wrong, and refusals are final to their caller.
    #[must_use]
    pub fn takes_writes(&self) -> bool {
        let status = self.replica.status();
        status.leads && self.replica.applied().1 == status.term && !self.leaving && self.may_stamp
    }

    /// The reason why writes are refused.
    fn why_not(&self) -> Reject {
        if self.replica.leads() && !self.may_stamp {
            return Reject::new(
                Reason::ClockOff,
                "this leader's clock was not found right by a majority: repeat with the same id in a moment",
            );
        }
        not_leader()
    }

    /// The later of the clock and log time. Log time never runs backwards, even if the clock does.
    fn now_ms(&self) -> i64 {
        self.clock_ms.max(self.state.log_time().0)
    }
}

/// A leader, or a replica that may become one.
pub struct Leader<W> {
    origin: Origin,
    /// Request id of a fresh group's first command.
    seed: String,
    flight: Flight<W>,
    /// Requests to decide again, or left over when a round ran out of time.
    undecided: VecDeque<Undecided<W>>,
    /// Requests at the front of that queue whose records were prefetched.
    prefetched: usize,
    next_ticket: u64,
    led: bool,
    initializing: bool,
    /// Desks are being added.
    adding_desks: bool,
    /// A backlog step is in flight (busy), or the last step made no progress and the next waits for a tick (rests).
    backlog_busy: bool,
    backlog_rests: bool,
    /// Log index at which the backlog last got stuck; 0: not since the last tick.
    backlog_stuck: u64,
}

impl<W> Leader<W> {
    /// Creates the leader at process start.
    #[must_use]
    pub fn new(origin: Origin) -> Self {
        Self {
            origin,
            seed: String::new(),
            flight: Flight::default(),
            undecided: VecDeque::new(),
            prefetched: 0,
            next_ticket: 1,
            led: false,
            initializing: false,
            adding_desks: false,
            backlog_busy: false,
            backlog_rests: false,
            backlog_stuck: 0,
        }
    }

    /// Sets the random request id that makes a fresh group's digests unguessable: they are the keys of the [restore log](crate::restore_log).
    #[must_use]
    pub(crate) fn with_seed(self, seed: String) -> Self {
        Self { seed, ..self }
    }

    /// There is room for another request.
    #[must_use]
    pub fn has_room(&self) -> bool {
        self.flight.has_room()
    }

    /// Whether requests wait for a decision. No new request is accepted before them.
    #[must_use]
    pub fn has_undecided(&self) -> bool {
        !self.undecided.is_empty()
    }

    /// A unique number for a read that a quorum confirms.
    pub fn ticket(&mut self) -> u64 {
        let ticket = self.next_ticket;
        self.next_ticket += 1;
        ticket
    }

    /// Takes out the answers since the last call.
    pub fn take_told(&mut self) -> Drain<'_, Told<W>> {
        self.flight.take_told()
    }

    /// Handles a tick: paused work is retried.
    pub fn tick(&mut self) {
        (self.backlog_rests, self.backlog_stuck) = (false, 0);
    }

    /// Leaves a request to [`Leader::decide`].
    pub fn queue(&mut self, asked: Asked, waiter: W) {
        self.undecided.push_back(Undecided::new(asked, waiter));
    }

    /// Takes a request: decides it, or refuses it.
    pub fn ask<L: Storage>(&mut self, view: &mut View<'_, L>, asked: Asked, waiter: W) {
        self.take(view, Undecided::new(asked, waiter));
    }

    /// Decides the next request of the queue; false: there is none.
    pub fn decide<L: Storage>(&mut self, view: &mut View<'_, L>) -> bool {
        if self.prefetched == 0 && self.undecided.len() > 2 {
            self.prefetched = self.undecided.len().min(PREFETCHED);
            view.state.prefetch(self.undecided.range(..self.prefetched).filter_map(|next| next.asked.order()));
        }
        let Some(undecided) = self.undecided.pop_front() else { return false };
        self.prefetched = self.prefetched.saturating_sub(1);
        self.take(view, undecided);
        true
    }

    fn take<L: Storage>(&mut self, view: &mut View<'_, L>, undecided: Undecided<W>) {
        if !view.takes_writes() {
            self.flight.refuse(undecided, view.why_not());
            return;
        }
        self.flight.decide(view.state, undecided, view.now_ms());
        if self.flight.is_full() {
            self.propose_now(view);
        }
    }

    /// The first leader of a fresh group logs the group's number, incarnation and finance services. Every leader adds the desks in its configuration.
    pub fn initialize<L: Storage>(&mut self, view: &View<'_, L>) {
        if !view.takes_writes() {
            return;
        }
        if view.state.group().is_some() {
            self.add_desks(view.state);
            return;
        }
        if self.initializing {
            return;
        }
        self.initializing = true;
        let Origin { group, incarnation, replica_id: _, finance, desks: _ } = &self.origin;
        let finance = finance.iter().map(|id| format!("finance/{id}")).collect();
        let first = InitializeGroup { group: *group, incarnation: *incarnation, finance };
        self.flight.initialize(
            view.state,
            Command {
                principal: Some((&self.principal()).into()),
                request_id: self.seed.clone(),
                kind: Some(command::Kind::InitializeGroup(first)),
                ..Command::default()
            },
        );
    }

    /// Adds desks that the group does not know yet, once its feature level supports the command.
    fn add_desks(&mut self, state: &State) {
        let desks: Vec<_> = self.origin.desks.iter().map(|id| format!("desk/{id}")).collect();
        let new: Vec<_> = desks.into_iter().filter(|desk| state.feed_head(desk).is_none()).collect();
        let level = required_feature_level(&command::Kind::AddDesk(AddDesk::default()));
        if self.adding_desks || new.is_empty() || state.feature_level() < level {
            return;
        }
        self.adding_desks = true;
        for destination in new {
            self.flight.initialize(
                state,
                Command {
                    principal: Some((&self.principal()).into()),
                    kind: Some(command::Kind::AddDesk(AddDesk { destination })),
                    ..Command::default()
                },
            );
        }
    }

    /// Requests confirmation of refusals. A refusal is final to its caller, and could be wrong if this leader was deposed without knowing it.
    pub fn confirm<L: Storage>(&mut self, view: &mut View<'_, L>) {
        let next_ticket = &mut self.next_ticket;
        self.flight.confirm_refusals(|| {
            let ticket = *next_ticket;
            *next_ticket += 1;
            view.replica.read(ticket);
            ticket
        });
    }

    /// Advances background work, one step at a time.
    pub fn work_off<L: Storage>(&mut self, view: &View<'_, L>) {
        let applied = view.replica.applied().0;
        if self.backlog_busy || self.backlog_rests || self.backlog_stuck == applied || !view.takes_writes() {
            return;
        }
        let (state, now_ms) = (view.state, view.now_ms());
        let waits = state.backlog_nonempty()
            || state.has_expired_reservation(now_ms)
            || state.has_missed_cut_off(now_ms)
            || state.has_schedule_due(now_ms)
            || state.has_offer_due(now_ms)
            || state.has_release_due(now_ms);
        if waits {
            let principal = self.principal();
            self.backlog_busy = self.flight.backlog(state, BACKLOG_BUDGET, &principal, now_ms);
            if !self.backlog_busy {
                self.backlog_stuck = applied;
            }
        }
    }

    fn principal(&self) -> Principal {
        Principal { kind: PrincipalKind::Coordinator, id: self.origin.replica_id.to_string() }
    }

    /// Whether [`Leader::propose`] would propose now. Even a small entry costs every replica a write, a sync and messages. So requests are gathered
    /// for the next entry while others are in flight. The busier the group, the fuller its entries.
    #[must_use]
    pub fn may_propose<L: Storage>(&self, replica: &Replica<L>) -> bool {
        let holds_back = replica.leads() && self.flight.proposals() >= PROPOSALS_AT_ONCE && !self.flight.is_full();
        !self.flight.is_empty() && !holds_back
    }

    /// Proposes the gathered commands as one log entry, unless the entry is held back.
    pub fn propose<L: Storage>(&mut self, view: &mut View<'_, L>) {
        if self.may_propose(view.replica) {
            self.propose_now(view);
        }
        view.replica.set_entry_follows(!self.flight.is_empty());
    }

    fn propose_now<L: Storage>(&mut self, view: &mut View<'_, L>) {
        let number = view.replica.next_proposal();
        let entry = self.flight.entry(self.origin.replica_id, number, view.now_ms());
        // It may have been held back since the clock was found right.
        let proposed = if view.may_stamp {
            view.replica.propose(entry).map_err(|error| match error {
                ProposeError::NotLeader | ProposeError::HandingOver => not_leader(),
                ProposeError::Busy => Reject::new(Reason::Overloaded, error.to_string()),
            })
        } else {
            Err(view.why_not())
        };
        match proposed {
            Ok(number) => self.flight.proposed(number),
            Err(reject) => {
                self.flight.refused(&reject);
                (self.backlog_busy, self.initializing, self.adding_desks) = (false, false, false);
            }
        }
    }

    /// An entry of ours was applied.
    pub fn landed(&mut self, number: u64, outcomes: Vec<Result<Answer, Reject>>) {
        let landed = self.flight.landed(number, outcomes);
        self.undecided.extend(landed.again);
        if let Some(moved) = landed.backlog {
            (self.backlog_busy, self.backlog_rests) = (false, moved == 0);
        }
    }

    /// Leadership was lost while these proposals were in flight, so their outcome is unknown here.
    pub fn unknown(&mut self, numbers: &[u64]) {
        self.flight.unknown(numbers);
    }

    /// A quorum has confirmed a read.
    pub fn confirmed(&mut self, ticket: u64) {
        self.flight.confirmed(ticket);
    }

    /// Handles a change of leadership. Returns true if there was a change.
    pub fn follow<L: Storage>(&mut self, replica: &mut Replica<L>) -> bool {
        let leads = replica.leads();
        if self.led == leads {
            return false;
        }
        self.led = leads;
        self.flight.forget_decisions();
        replica.forget_reads(&self.flight.deposed());
        (self.initializing, self.adding_desks) = (false, false);
        (self.backlog_busy, self.backlog_rests) = (false, false);
        true
    }
}

/// Refusal of a replica that does not lead.
#[must_use]
pub fn not_leader() -> Reject {
    Reject::new(Reason::NotLeader, "this replica does not lead")
}

/// Refusal when leadership was lost with the request in flight.
#[must_use]
pub fn outcome_unknown() -> Reject {
    Reject::new(
        Reason::OutcomeUnknown,
        "leadership was lost while this was in flight: it may or may not have been done; repeat it with the same id",
    )
}

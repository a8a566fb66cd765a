//! One replica of the group, without I/O: a struct over raft-rs's `RawNode`.
//!
//! The replica takes ticks, messages, proposals and reads. It returns [`Effect`]s (send, persist, apply, answer) in the only safe order. The
//! service's driver and the simulations run this same struct. It knows nothing of sockets, disks, clocks or the meaning of commands.
//!
//! ```text
//!   tick, step, propose, read ──> Replica ──turn()──> Turn ──next()──> Effect, Effect, … ──> done
//! ```
//!
//! A [`Turn`] borrows the replica until it is done. raft-rs forbids stepping, proposing and campaigning between `ready` and `advance`, and the borrow
//! makes the compiler enforce this.

mod admission;
mod changing;
pub mod clock;
pub mod hashes;
mod heard;
mod leaving;
mod log_bridge;
pub mod members;
mod proposals;
mod reads;
mod turn;

use std::collections::{BTreeSet, VecDeque};

use protobuf::Message as _;
use raft::eraftpb::{ConfChangeV2, Message, MessageType};
use raft::{Config, RawNode, ReadOnlyOption, SnapshotStatus, StateRole, Storage};

pub use admission::Malformed;
pub use turn::{Committed, Effect, Turn};

use heard::Heard;
use leaving::Leaving;
use members::{Directory, MalformedRecord, Members, StoreId, in_order};

use proposals::Proposals;
use reads::Reads;

/// Settings of a replica. Times are in ticks, whose length the driver sets.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Raft id of this replica, from 1.
    pub id: u64,
    /// A value that no earlier run of this replica used. It distinguishes this run's read contexts from older contexts.
    pub life: u64,
    /// Ticks without a leader's message before an election; raft-rs draws from `election_ticks + 1 ..= 2 * election_ticks`.
    pub election_ticks: usize,
    /// Ticks between a leader's heartbeats.
    pub heartbeat_ticks: usize,
    /// Bounds of the drawn election timeout, for simulations that need it fixed: `(n, n + 1)`.
    pub election_range: Option<(usize, usize)>,
    /// Largest append message, bytes.
    pub max_message_bytes: u64,
    /// Append messages in flight for each follower.
    pub max_inflight_messages: usize,
    /// Limit on uncommitted proposal bytes. Further proposals are refused.
    pub max_uncommitted_bytes: u64,
    /// Bytes of committed entries handed out at once.
    pub max_committed_bytes_per_turn: u64,
    /// The replica goes on while entries are written ([`Effect::Append`]).
    pub writes_behind: bool,
    /// Identity of this replica's disk.
    pub store: StoreId,
    /// Present and former members of the group, as of `applied`; the log holds Raft's members as of there.
    pub directory: Directory,
    /// Index already applied by the state machine: the index of the snapshot that it was loaded from.
    pub applied: u64,
    /// Term of that entry.
    pub applied_term: u64,
}

impl Settings {
    /// The usual settings for replica `id`, whose state machine was loaded at `applied` of `applied_term`.
    #[must_use]
    pub fn new(id: u64, life: u64, applied: u64, applied_term: u64) -> Self {
        Self {
            id,
            life,
            election_ticks: 8,
            heartbeat_ticks: 2,
            election_range: None,
            max_message_bytes: 1 << 20,
            max_inflight_messages: 64,
            max_uncommitted_bytes: 32 << 20,
            // Some milliseconds: heartbeats go out between two turns.
            max_committed_bytes_per_turn: 256 << 10,
            writes_behind: false,
            store: StoreId::default(),
            directory: Directory::default(),
            applied,
            applied_term,
        }
    }

    fn raft(&self) -> Config {
        // Beyond `election_ticks`, so that one that must not campaign can wait at the brink and still give its vote: peers
        // hold back their votes for that long after a leader's last word.
        let drawn = (self.election_ticks + 1, 2 * self.election_ticks + 1);
        let (min_election_tick, max_election_tick) = self.election_range.unwrap_or(drawn);
        Config {
            id: self.id,
            election_tick: self.election_ticks,
            heartbeat_tick: self.heartbeat_ticks,
            applied: self.applied,
            max_size_per_msg: self.max_message_bytes,
            max_inflight_msgs: self.max_inflight_messages,
            // A leader that no quorum hears steps down, and one that was cut off does not disturb the others on return.
            check_quorum: true,
            pre_vote: true,
            min_election_tick,
            max_election_tick,
            // Leases trust clocks; this asks a quorum each time.
            read_only_option: ReadOnlyOption::Safe,
            max_uncommitted_size: self.max_uncommitted_bytes,
            max_committed_size_per_ready: self.max_committed_bytes_per_turn,
            // See `Replica::owes_commit`.
            skip_bcast_commit: true,
            ..Config::default()
        }
    }
}

/// Why a proposal was refused. It was not appended, so it can have no effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    /// Another replica leads, or none.
    #[error("this replica does not lead")]
    NotLeader,
    /// Leadership is being handed over: another leads in a moment.
    #[error("leadership is being handed over")]
    HandingOver,
    /// Too much is in flight.
    #[error("too much is in flight")]
    Busy,
}

/// Why a replica must stop.
#[derive(Debug, thiserror::Error)]
pub enum ReplicaFault {
    /// Raft could not read its log.
    #[error("raft: {0}")]
    Raft(#[from] raft::Error),
    /// A membership change in the log can't be read: corruption.
    #[error("the change of members at log index {index} can't be read: {what}")]
    Change {
        /// Log index.
        index: u64,
        /// The problem, as text.
        what: String,
    },
    /// This replica does not belong to the group whose log it has.
    #[error(
        "the change of members at log index {index} was decided in a group of voters {theirs:?}, and this replica knows \
         {ours:?}: it began with another configuration. Stop it, and add this machine anew under a new id"
    )]
    OtherMembers {
        /// Log index.
        index: u64,
        /// The members according to the log.
        theirs: Vec<u64>,
        /// The members according to this replica.
        ours: Vec<u64>,
    },
    /// The log says that this replica's id joined on another disk.
    #[error(transparent)]
    NotAdmitted(#[from] members::NotAdmitted),
    /// A record of a member can't be read.
    #[error(transparent)]
    Record(#[from] MalformedRecord),
}

/// Status of a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicaStatus {
    /// This replica.
    pub id: u64,
    /// The leader that it knows; 0: none.
    pub leader_id: u64,
    /// True when it leads itself.
    pub leads: bool,
    /// Term.
    pub term: u64,
    /// Committed index.
    pub commit_index: u64,
    /// Applied index, as the driver has reported it.
    pub applied_index: u64,
}

/// One replica. See the module.
pub struct Replica<L: Storage> {
    node: RawNode<L>,
    proposals: Proposals,
    reads: Reads,
    /// Index and term of the last entry that the state machine has applied.
    applied: (u64, u64),
    members: Members,
    store: StoreId,
    writes_behind: bool,
    /// Term and vote as last written.
    stands: (u64, u64),
    /// The last [`Effect::Append`], until it is written.
    unwritten: Option<u64>,
    /// Everything up to the write of this number is durable.
    written_number: u64,
    /// Acknowledgements of entries, each with the number of the write that it waits for.
    promises: VecDeque<(u64, Vec<Message>)>,
    /// The last commit index that was sent in messages of its own.
    announced: u64,
    /// The next entry is being gathered.
    entry_follows: bool,
    /// Starved ticks since the last one that counted.
    starved_ticks: usize,
    election_ticks: usize,
    /// If false, the replica may vote but neither campaigns nor stays leader.
    fit: bool,
    /// Ticks for which an unfit replica has held back from an election.
    held_back: usize,
    /// The last locally durable entry, and the ticks for which it has not advanced while others committed later entries.
    stalled: (u64, usize),
    /// Set for a voter on an empty disk. Such a voter either belongs to a fresh group, or lost its disk and forgot its votes. Holds the peers met so
    /// far, until there are enough to tell which.
    dormant: Option<BTreeSet<u64>>,
    /// The log has no membership change after this index.
    last_change: u64,
    /// The latest answers of the others.
    heard: Heard,
    leaving: Leaving,
}

/// One in this many starved ticks counts, so that a lost leader is still replaced.
const STARVED_TICKS: usize = 4;

/// Elections that an unfit replica sits out before it campaigns anyway. It may be the only replica with the whole log. It hands over as soon as
/// another replica has caught up.
const ELECTIONS_SAT_OUT: usize = 6;

impl<L: Storage> Replica<L> {
    /// Starts from the content of `log`.
    ///
    /// # Errors
    /// When the settings contradict themselves, the log can't be read, or the id joined on another disk.
    pub fn new(settings: &Settings, log: L) -> Result<Self, ReplicaFault> {
        let node = RawNode::new(&settings.raft(), log, &log_bridge::logger(settings.id))?;
        let conf = in_order(node.raft.prs().conf().to_conf_state());
        let members = Members { conf, directory: settings.directory.clone() };
        // Bound to another disk before this start: it would vote twice. A removed one starts: its peers may need its vote.
        if let Err(replaced @ members::NotAdmitted::StoreReplaced(_)) = members.admit(settings.id, &settings.store) {
            return Err(replaced.into());
        }
        let raft = &node.raft;
        let blank = raft.term == 0 && raft.raft_log.last_index() == 0 && settings.applied == 0;
        let dormant = (blank && members.is_voter(settings.id) && members.conf.voters.len() > 1).then(BTreeSet::new);
        // Entries beyond the applied index are not looked at: any of them may be a change of members.
        let last_change = raft.raft_log.last_index();
        Ok(Self {
            dormant,
            last_change,
            members,
            store: settings.store,
            writes_behind: settings.writes_behind,
            stands: (raft.term, raft.vote),
            unwritten: None,
            written_number: 0,
            promises: VecDeque::new(),
            announced: 0,
            entry_follows: false,
            starved_ticks: 0,
            election_ticks: settings.election_ticks,
            fit: true,
            held_back: 0,
            stalled: (0, 0),
            heard: Heard::new(settings.election_ticks),
            leaving: Leaving::default(),
            node,
            proposals: Proposals::new(settings.id),
            reads: Reads::new(settings.id, settings.life, settings.election_ticks),
            applied: (settings.applied, settings.applied_term),
        })
    }

    /// Handles a tick without processor time to receive from peers. Most such ticks count neither towards an election nor against a leader. A leader
    /// sends heartbeats on every such tick.
    pub fn tick_starved(&mut self) {
        self.starved_ticks += 1;
        if self.starved_ticks >= STARVED_TICKS {
            self.tick();
        } else {
            self.node.ping();
        }
    }

    /// One tick of time has passed.
    pub fn tick(&mut self) {
        self.starved_ticks = 0;
        self.reads.tick();
        self.heard.tick(self.leads().then_some(self.node.raft.term));
        self.leaving.tick();
        if self.dormant.is_some() || self.holds_back() || self.awaits_disk() {
            return;
        }
        self.node.tick();
        self.end_joint();
        // A leader applies only entries that are on its own disk: while that hangs, nobody gets an answer, though the others have all.
        let log = &self.node.raft.raft_log;
        self.stalled = match self.stalled {
            (at, ticks) if at == log.persisted && log.committed > at => (at, ticks + 1),
            _ => (log.persisted, 0),
        };
        let hangs = self.stalled.1 > ELECTIONS_SAT_OUT * self.election_ticks;
        if (!self.fit || hangs) && self.leads() && self.node.raft.lead_transferee.is_none() {
            self.hand_over();
        }
    }

    /// True for a voter on an empty disk until it has met enough peers to rule out a lost disk.
    #[must_use]
    pub fn is_dormant(&self) -> bool {
        self.dormant.is_some()
    }

    /// Records that a settled peer ([`Self::is_settled`]) did not refuse this replica, and so knows no other disk under this id. The replica takes
    /// part once these peers overlap every majority. Together they then know every disk that the group's log has bound.
    pub fn met_settled(&mut self, peer: u64) {
        let Some(met) = &mut self.dormant else { return };
        let voters = &self.members.conf.voters;
        if peer != self.node.raft.id && voters.contains(&peer) {
            met.insert(peer);
        }
        if met.len() >= voters.len().div_ceil(2) {
            self.dormant = None;
        }
    }

    /// Records that a peer refused this replica as removed. Returns true if no election needs its vote, so that it may stop.
    pub fn refused_by(&mut self, peer: u64) -> bool {
        self.leaving.refused(peer, &self.members.conf.voters, self.election_ticks)
    }

    /// Whether this replica has applied every membership change in its log.
    #[must_use]
    pub fn is_settled(&self) -> bool {
        self.last_change <= self.applied.0
    }

    /// The next tick would begin an election.
    fn at_the_brink(&self) -> bool {
        let raft = &self.node.raft;
        !self.leads() && raft.election_elapsed + 1 >= raft.randomized_election_timeout()
    }

    /// A replica starts no election while its entries are being written, because raft-rs assumes that a new leader's whole log is durable.
    fn awaits_disk(&self) -> bool {
        self.unwritten.is_some() && self.at_the_brink()
    }

    /// An unfit replica waits one tick short of its election timeout, where it still grants votes.
    fn holds_back(&mut self) -> bool {
        if self.fit || !self.at_the_brink() {
            return false;
        }
        self.held_back += 1;
        if self.held_back <= ELECTIONS_SAT_OUT * self.election_ticks {
            return true;
        }
        self.held_back = 0;
        false
    }

    /// Sets whether this replica is fit to lead, meaning that its clock is right. An unfit replica still votes. It hands leadership over, and
    /// campaigns only if no other replica has done so for a long time.
    pub fn set_fit(&mut self, fit: bool) {
        if fit {
            self.held_back = 0;
        }
        self.fit = fit;
    }

    /// Ends the joint configuration that a change of several members began. The leader does this as soon as it sees that configuration.
    fn end_joint(&mut self) {
        if !self.members.is_joint() || !self.settled() || self.node.raft.has_pending_conf() {
            return;
        }
        if !self.members.is_voter(self.node.raft.id) {
            // It leaves with the configuration that ends: one that stays must do it.
            self.hand_over();
            return;
        }
        // Not taken when too much is in flight: the next tick tries again.
        if let Err(error) = self.node.propose_conf_change(Vec::new(), ConfChangeV2::default()) {
            tracing::debug!(%error, "the end of a change of members was not taken");
        }
    }

    /// Whether this replica leads and has applied an entry of its own term, and so everything committed earlier.
    fn settled(&self) -> bool {
        self.leads() && self.applied.1 == self.node.raft.term
    }

    /// Whether a leadership transfer is in progress. raft-rs takes no proposal until the transfer succeeds or is abandoned.
    fn hands_over(&self) -> bool {
        self.node.raft.lead_transferee.is_some()
    }

    /// Steps a peer's message. An unacceptable message is dropped; Raft resends as needed.
    ///
    /// # Errors
    /// [`Malformed`]: no replica that is well sends it.
    pub fn step(&mut self, message: Message) -> Result<(), Malformed> {
        // Commands reach the leader as requests, so that they are checked and decided there; a proposal that comes as a
        // raft message would pass that by.
        admission::check(&self.node.raft, &message)?;
        if self.dormant.is_some() {
            return Ok(());
        }
        let kind = message.get_msg_type();
        // A replica whose disk hangs answers heartbeats too. They count only while it lacks no committed entry.
        let promises_nothing = matches!(kind, MessageType::MsgHeartbeatResponse | MessageType::MsgReadIndex);
        let lacks = self.matched(message.from).is_some_and(|matched| matched < self.node.raft.raft_log.committed);
        if !(promises_nothing && lacks) {
            self.heard.from(message.from);
        }
        if kind == MessageType::MsgTimeoutNow && self.unwritten.is_some() {
            // An old one: a leader tells only a replica that has acknowledged all entries. See `awaits_disk`.
            return Ok(());
        }
        if let Err(error) = self.node.step(message) {
            tracing::debug!(?kind, %error, "raft message not taken");
        }
        Ok(())
    }

    /// Decodes a peer's message; `None` if it is malformed.
    #[must_use]
    pub fn decode(bytes: &[u8]) -> Option<Message> {
        Message::parse_from_bytes(bytes).ok()
    }

    /// The number that the next proposal gets.
    #[must_use]
    pub fn next_proposal(&self) -> u64 {
        self.proposals.next()
    }

    /// Appends an entry, if this replica leads. The result is [`Effect::Apply`] with the returned number, or [`Effect::Unknown`].
    ///
    /// # Errors
    /// [`ProposeError`]; nothing was appended.
    pub fn propose(&mut self, data: Vec<u8>) -> Result<u64, ProposeError> {
        // raft-rs forwards a follower's proposal as a message, and drops it silently on the way: not ours.
        if !self.leads() {
            return Err(ProposeError::NotLeader);
        }
        let number = self.proposals.next();
        if self.hands_over() {
            return Err(ProposeError::HandingOver);
        }
        self.node.propose(self.proposals.context(number), data).map_err(|_| ProposeError::Busy)?;
        let index = self.node.raft.raft_log.last_index();
        self.proposals.began(number, index, self.node.raft.term);
        Ok(number)
    }

    /// Sets whether the next entry is being gathered, and so can carry the commit index. Clear it once that entry is proposed or refused.
    pub fn set_entry_follows(&mut self, follows: bool) {
        self.entry_follows = follows;
    }

    /// Requests a linearizable read. [`Effect::Readable`] returns the ticket once everything committed before this call has been applied, unless the
    /// read is forgotten first.
    pub fn read(&mut self, ticket: u64) {
        self.reads.ask(ticket);
    }

    /// Forgets reads that nobody waits for any more; `tickets` are sorted.
    pub fn forget_reads(&mut self, tickets: &[u64]) {
        self.reads.forget(tickets);
    }

    /// The last message to this peer could not be handed to it.
    pub fn report_unreachable(&mut self, peer: u64) {
        self.node.report_unreachable(peer);
    }

    /// Reports how a snapshot transfer ended. Until then, Raft sends that peer nothing else.
    pub fn report_snapshot(&mut self, peer: u64, arrived: bool) {
        self.node.report_snapshot(peer, if arrived { SnapshotStatus::Finish } else { SnapshotStatus::Failure });
    }

    /// Hands leadership to the voter with the most of the log, and returns that voter's id. `None`: this replica does not lead, or is alone.
    pub fn hand_over(&mut self) -> Option<u64> {
        if !self.leads() {
            return None;
        }
        let me = self.node.raft.id;
        let (heir, _) = self
            .node
            .raft
            .prs()
            .iter()
            .filter(|(id, progress)| **id != me && self.members.is_voter(**id) && progress.recent_active)
            .map(|(id, progress)| (*id, progress.matched))
            .max_by_key(|(id, matched)| (*matched, *id))?;
        self.node.transfer_leader(heir);
        Some(heir)
    }

    /// Everything up to the [`Effect::Append`] of this number is durable.
    pub fn written(&mut self, number: u64) {
        self.written_number = self.written_number.max(number);
        if self.unwritten.is_some_and(|last| last <= number) {
            self.unwritten = None;
        }
        self.node.on_persist_ready(number);
    }

    /// Takes out the acknowledgements of entries that are written now.
    fn take_written(&mut self) -> Vec<Message> {
        let written = self.promises.partition_point(|(number, _)| *number <= self.written_number);
        self.promises.drain(..written).flat_map(|(_, messages)| messages).collect()
    }

    /// Whether there is work for a turn.
    #[must_use]
    pub fn has_turn(&self) -> bool {
        self.node.has_ready()
            || self.owes_commit()
            || self.promises.front().is_some_and(|(number, _)| *number <= self.written_number)
            || self.proposals.any_lost(self.leads(), self.node.raft.term)
    }

    /// Begins a turn to process pending work; `None` if there is none.
    pub fn turn(&mut self) -> Option<Turn<'_, L>> {
        // Asked here, not when the read came: one round of heartbeats serves all reads that wait together.
        if let Some(context) = self.reads.begin_attempt() {
            self.node.read_index(context);
        }
        if self.has_turn() { Some(Turn::begin(self)) } else { None }
    }

    /// True when this replica leads.
    #[must_use]
    pub fn leads(&self) -> bool {
        self.node.raft.state == StateRole::Leader
    }

    /// Status of this replica.
    #[must_use]
    pub fn status(&self) -> ReplicaStatus {
        let raft = &self.node.raft;
        ReplicaStatus {
            id: raft.id,
            leader_id: raft.leader_id,
            leads: self.leads(),
            term: raft.term,
            commit_index: raft.raft_log.committed,
            applied_index: self.applied.0,
        }
    }

    /// Index and term of the last applied entry: the position of a snapshot taken now.
    #[must_use]
    pub fn applied(&self) -> (u64, u64) {
        self.applied
    }

    /// The members, as of the last applied change.
    #[must_use]
    pub fn members(&self) -> &Members {
        &self.members
    }

    /// Log index up to which a member is known to have everything; `None` unless this replica leads.
    #[must_use]
    pub fn matched(&self, member: u64) -> Option<u64> {
        if !self.leads() {
            return None;
        }
        self.node.raft.prs().get(member).map(|progress| progress.matched)
    }

    /// Whether a member answered recently, as far as the leader knows. The leader itself always counts as answering.
    #[must_use]
    pub fn answers(&self, member: u64) -> bool {
        member == self.node.raft.id || self.heard.lately(member)
    }

    /// Hands leadership to this voter. Returns false if this replica does not lead, or if `heir` is not another voter.
    pub fn hand_over_to(&mut self, heir: u64) -> bool {
        if !self.leads() || heir == self.node.raft.id || !self.members.is_voter(heir) {
            return false;
        }
        self.node.transfer_leader(heir);
        true
    }
}

//! One running replica: the replica struct on a simulated disk, the real state machine, and the real leader.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use prost::Message as _;
use raft::eraftpb::{Message, SnapshotMetadata};
use rand::RngExt;
use rand::rngs::StdRng;
use stockmesh_coordinator::leader::{Asked, Leader, OrderRequest, Origin, View};
use stockmesh_coordinator::replica::clock::{ClockWatch, Reading, Verdict};
use stockmesh_coordinator::replica::hashes::{Digest, Divergence, HashWatch};
use stockmesh_coordinator::replica::members::{Change, Directory, StoreId, in_order};
use stockmesh_coordinator::replica::{Committed, Effect, Replica, Settings};
use stockmesh_coordinator_core::decide::{self, Overlay};
use stockmesh_coordinator_core::{Answer, State};
use stockmesh_proto::raft::v1::{Command, LogEntry, command};
use stockmesh_types::{Principal, PrincipalKind, Reason, Reject};

use super::disk::{Disk, Stored, Write};
use super::history::{Ask, Told};
use super::in_flight::{DecisionsInFlight, For};
use super::requests::{STOCKED, create_command, granted, is_placed, order, promised};
use super::world::Mutant;

/// Entries between snapshots, and entries that stay in the log afterwards.
const SNAPSHOT_EVERY: u64 = 40;
const KEEP: u64 = 6;

/// Results of one turn of work.
#[derive(Default)]
pub struct Worked {
    pub messages: Vec<Message>,
    pub told: Vec<(usize, Told)>,
    /// Units that were held when a call was decided, and then went unused.
    pub excused: Vec<(usize, i64)>,
    /// Entries of the supplier's feed that took effect.
    pub supplied: Option<u64>,
    /// Calls that were certainly not executed.
    pub void: Vec<usize>,
    pub unknown: usize,
    pub applied: Vec<(u64, Digest)>,
    pub crashed: bool,
    /// Why the replica must stop permanently.
    pub fault: Option<String>,
    pub installed: usize,
    pub refused: usize,
}

/// A replica's report of itself.
pub struct Theirs {
    pub store: StoreId,
    pub wall_ms: i64,
    pub hashes: Vec<(u64, Digest)>,
    pub settled: bool,
}

/// Whether a call is accepted.
pub enum Taken {
    Waits,
    AtOnce(Told),
    /// Certainly not executed.
    Void,
}

pub struct Node {
    pub id: u64,
    pub store: StoreId,
    pub disk: Disk,
    /// The initial voters; none for a replica that joins.
    beginning: Vec<u64>,
    pub replica: Option<Replica<Disk>>,
    pub state: State,
    leader: Leader<For>,
    pub clock_off_ms: i64,
    pub started_step: i64,
    pub paused_until: i64,
    pub stopped: bool,
    /// The replica's disk differs from the disk that it joined with.
    pub impostor: bool,
    clocks: ClockWatch,
    pub hashes: HashWatch,
    heard: BTreeMap<u64, StoreId>,
    right: bool,
    /// The wall clock at its last check.
    judged_ms: i64,
    /// A learner joined since the last snapshot.
    snapshot_wanted: bool,
    in_flight: DecisionsInFlight,
    /// Writes that wait for their outcome.
    waiting: BTreeSet<usize>,
    reads: BTreeMap<u64, (usize, usize)>,
    /// Number of the write whose entries are not yet synced; and the count of opportunities to sync.
    behind: Option<u64>,
    worked: u64,
    mutant: Mutant,
}

impl Node {
    pub fn new(id: u64, store: StoreId, disk: Disk, beginning: &[u64]) -> Self {
        Self {
            id,
            store,
            disk,
            beginning: beginning.to_vec(),
            replica: None,
            state: State::new(),
            leader: leader(id),
            clock_off_ms: 0,
            started_step: 0,
            paused_until: 0,
            stopped: false,
            impostor: false,
            clocks: ClockWatch::default(),
            hashes: HashWatch::default(),
            heard: BTreeMap::new(),
            right: false,
            judged_ms: 0,
            snapshot_wanted: false,
            in_flight: DecisionsInFlight::default(),
            waiting: BTreeSet::new(),
            reads: BTreeMap::new(),
            behind: None,
            worked: 0,
            mutant: Mutant::None,
        }
    }

    /// Opens the disk, as the process does.
    pub fn start(&mut self, life: u64, step: i64, mutant: Mutant) -> Result<(), String> {
        let stored = self.disk.open();
        let (index, term) = stored.as_ref().map_or((0, 0), |stored| (stored.metadata.index, stored.metadata.term));
        let mut settings = Settings::new(self.id, life, index, term);
        settings.store = self.store;
        settings.directory = match &stored {
            Some(stored) => stored.directory.clone(),
            None => Directory::seeded(self.beginning.iter().map(|id| (*id, address(*id)))),
        };
        self.state = stored.map_or_else(State::new, |stored| State::restore(stored.chunks.iter().cloned()).unwrap());
        // Fixed and different, because raft-rs draws election timeouts from a generator of its own.
        let ticks = 11 + 2 * usize::try_from(self.id).unwrap();
        (settings.election_ticks, settings.election_range) = (10, Some((ticks, ticks + 1)));
        settings.max_message_bytes = 4_096;
        // Some write on a thread of their own, and go on meanwhile. Seeds that show this mutant are rare, and known without.
        settings.writes_behind = self.id % 2 == 1 && mutant != Mutant::UnconfirmedRefusals;
        self.behind = None;
        self.leader = leader(self.id);
        (self.clocks, self.hashes) = (ClockWatch::default(), HashWatch::default());
        (self.right, self.started_step, self.mutant) = (false, step, mutant);
        if mutant == Mutant::AnyDisk {
            settings.directory = Directory::seeded((1..=32).map(|id| (id, address(id))));
        }
        self.replica = Some(Replica::new(&settings, self.disk.clone()).map_err(|fault| fault.to_string())?);
        Ok(())
    }

    /// Handles the death of the process. Returns the number of writes whose outcome is unknown.
    pub fn forget_waiting(&mut self) -> usize {
        self.leader = leader(self.id);
        self.in_flight.clear();
        self.reads.clear();
        std::mem::take(&mut self.waiting).len()
    }

    pub fn told_hashes(&self, id: u64) -> Vec<(u64, Digest)> {
        self.hashes.of(id).collect()
    }

    pub fn is_settled(&self) -> bool {
        self.replica.as_ref().is_some_and(Replica::is_settled)
    }

    pub fn hear(&mut self, peer: u64, theirs: &Theirs, ours: Reading) {
        let Theirs { store, wall_ms, hashes, settled } = theirs;
        if *settled && let Some(replica) = &mut self.replica {
            replica.met_settled(peer);
        }
        self.heard.insert(peer, *store);
        self.clocks.compare(peer, *wall_ms, ours, ours);
        for (index, digest) in hashes {
            self.hashes.note(peer, *index, *digest);
        }
    }

    pub fn beginning(&self) -> &[u64] {
        &self.beginning
    }

    pub fn takes_writes(&self) -> bool {
        let Some(replica) = &self.replica else { return false };
        let status = replica.status();
        status.leads && replica.applied().1 == status.term && (self.right || self.mutant == Mutant::AnyClock)
    }

    /// Takes a call.
    pub fn ask(&mut self, call: usize, item: usize, ask: Ask, now: Reading) -> Taken {
        if ask == Ask::Read {
            if self.mutant == Mutant::LocalReads {
                return Taken::AtOnce(Told::Free(super::requests::free(&self.state, item)));
            }
            let ticket = self.leader.ticket();
            self.reads.insert(ticket, (call, item));
            self.replica.iter_mut().for_each(|replica| replica.read(ticket));
            return Taken::Waits;
        }
        self.judge_clock(now);
        if self.mutant == Mutant::UnconfirmedRefusals
            && let Some(told) = self.refuse_unconfirmed(item, ask, now)
        {
            return Taken::AtOnce(told);
        }
        if !self.takes_writes() {
            return Taken::Void;
        }
        let asked = match ask {
            Ask::Place { order: id, units } => {
                let (order, hash) = order(item, id, units);
                // A repeat of a placed order holds nothing, and of other items nobody has any.
                if item < STOCKED && !is_placed(&self.state, &order.order_id) {
                    self.in_flight.add(call, (item, id), units, granted(&self.state, item));
                }
                let (principal, reservation_id) = (tester(), String::new());
                let (incarnation, holds, tax_difference) = (0, Vec::new(), String::new());
                let request = OrderRequest {
                    principal,
                    order,
                    encoded: None,
                    hash,
                    incarnation,
                    reservation_id,
                    holds,
                    tax_difference,
                };
                Asked::Order(Box::new(request))
            }
            _ => {
                let now_ms = now.wall_ms.max(self.state.log_time().0);
                Asked::Command(Box::new(create_command(item, now_ms, call)))
            }
        };
        self.waiting.insert(call);
        self.lead(|leader, view| leader.ask(view, asked, For::Call(call)));
        Taken::Waits
    }

    /// Refuses an order based on this replica's own state, whichever replica leads.
    fn refuse_unconfirmed(&self, item: usize, ask: Ask, now: Reading) -> Option<Told> {
        let Ask::Place { order: id, units } = ask else { return None };
        let (order, hash) = order(item, id, units);
        let decided = decide::order(&self.state, &Overlay::new(), &order, hash, 0, now.wall_ms);
        decided.err().as_ref().and_then(refusal)
    }

    /// Lets the leader act on the state as it is.
    fn lead<T>(&mut self, act: impl FnOnce(&mut Leader<For>, &mut View<'_, Disk>) -> T) -> Option<T> {
        let mut view = View {
            replica: self.replica.as_mut()?,
            state: &self.state,
            clock_ms: self.judged_ms,
            may_stamp: self.right || self.mutant == Mutant::AnyClock,
            leaving: false,
        };
        Some(act(&mut self.leader, &mut view))
    }

    /// Takes entries of the supplier's feed.
    pub fn supply(&mut self, kind: command::Kind) {
        self.leader.queue(Asked::Command(Box::new(own(kind))), For::Supplier);
    }

    /// Takes a command of the test itself.
    pub fn submit(&mut self, kind: command::Kind, request_id: String) {
        let command = Command { request_id, request_hash: vec![0; 32], ..own(kind) };
        self.leader.queue(Asked::Command(Box::new(command)), For::Nobody);
    }

    /// One iteration of the driver's loop. `heard`: the replica had time to hear its peers.
    pub fn work(&mut self, now: Reading, random: &mut StdRng, faults: bool, heard: bool) -> Worked {
        let mut worked = Worked::default();
        let Some(mut replica) = self.replica.take() else { return worked };
        self.sync_behind(&mut replica);
        if heard || self.mutant == Mutant::CountsStarvedTicks {
            replica.tick();
        } else {
            replica.tick_starved();
        }
        self.replica = Some(replica);
        self.judge_clock(now);
        if self.takes_writes() {
            self.meet();
        }
        self.leader.tick();
        self.lead(|leader, view| {
            leader.initialize(view);
            while leader.decide(view) {}
            leader.confirm(view);
            leader.work_off(view);
        });
        let replica = loop {
            self.lead(Leader::propose);
            let Some(mut replica) = self.replica.take() else { return worked };
            self.turns(&mut replica, random, faults, &mut worked);
            if worked.crashed || worked.fault.is_some() {
                // The process ended in the middle of a turn: the replica counts effects that were never carried out,
                // and nothing of it may reach the disk.
                self.replica = Some(replica);
                return worked;
            }
            if self.leader.follow(&mut replica) {
                self.in_flight.clear();
            }
            if !self.leader.may_propose(&replica) {
                break replica;
            }
            self.replica = Some(replica);
        };
        self.tell(&mut worked);
        let conf = &replica.members().conf;
        if let Some(Divergence::Ours { index, .. }) =
            self.hashes.judge(self.id, conf.voters.len() + conf.learners.len())
        {
            panic!("replica {} differs at {index}", self.id);
        }
        self.maybe_snapshot(&replica);
        self.replica = Some(replica);
        worked
    }

    /// Checks the clock before anything is stamped.
    fn judge_clock(&mut self, now: Reading) {
        let Some(replica) = &mut self.replica else { return };
        let verdict = self.clocks.verdict(self.id, &replica.members().conf.voters, now);
        (self.right, self.judged_ms) = (verdict == Verdict::Right, now.wall_ms);
        if self.mutant != Mutant::AnyClock {
            replica.set_fit(!matches!(verdict, Verdict::Off(_)));
        }
    }

    /// Binds a newly met member to its disk.
    fn meet(&mut self) {
        let Some(replica) = &mut self.replica else { return };
        let members = replica.members();
        let unmet = |id: u64| members.directory.get(id).is_none_or(|record| record.store.is_none());
        let own = unmet(self.id).then_some((self.id, self.store));
        let other = || self.heard.iter().find(|(id, _)| members.contains(**id) && unmet(**id));
        let met = own.or_else(|| other().map(|(id, store)| (*id, *store)));
        if let Some((id, store)) = met {
            // Another change may be under way: later, then.
            let _ = replica.change(&Change::Met { id, store });
        }
    }

    /// Simulates the log's thread, which syncs only occasionally.
    fn sync_behind(&mut self, replica: &mut Replica<Disk>) {
        let Some(number) = self.behind else { return };
        self.worked += 1;
        if self.mutant != Mutant::AnswersBeforeSync {
            if !self.worked.is_multiple_of(3) {
                return;
            }
            self.disk.sync();
        }
        self.behind = None;
        replica.written(number);
    }

    fn turns(&mut self, replica: &mut Replica<Disk>, random: &mut StdRng, faults: bool, worked: &mut Worked) {
        while let Some(mut turn) = replica.turn() {
            loop {
                match turn.next() {
                    Ok(Some(effect)) => {
                        self.perform(effect, worked);
                        self.tell(worked);
                    }
                    Ok(None) => break,
                    Err(fault) => {
                        worked.fault = Some(fault.to_string());
                        return;
                    }
                }
                if faults && random.random_range(0..6_000) == 0 {
                    worked.crashed = true;
                    return;
                }
            }
        }
    }

    fn perform(&mut self, effect: Effect, worked: &mut Worked) {
        match effect {
            Effect::Send(messages) => worked.messages.extend(messages),
            Effect::Install(metadata) => {
                let stored = self.disk.stored((metadata.index, metadata.term)).expect("stored before it was stepped");
                let stands = |of: &SnapshotMetadata| (of.index, of.term, in_order(of.get_conf_state().clone()));
                assert_eq!(stands(&stored.metadata), stands(&metadata));
                let state = State::restore(stored.chunks.iter().cloned()).unwrap();
                assert!(state.applied_index() >= self.state.applied_index(), "a snapshot must not take the state back");
                self.state = state;
                self.disk.offer((metadata.index, metadata.term));
                worked.installed += 1;
            }
            Effect::Persist { snapshot, entries, hard_state, sync } => {
                let snapshot = snapshot.map(|metadata| (metadata.index, metadata.term));
                let sync = sync && self.mutant != Mutant::AnswersBeforeSync;
                self.disk.write(Write::Log { snapshot, entries, hard_state }, sync);
            }
            Effect::Append { number, entries, hard_state } => {
                self.disk.write(Write::Log { snapshot: None, entries, hard_state }, false);
                self.behind = Some(number);
            }
            Effect::PersistCommit(commit) => self.disk.write(Write::Commit(commit), false),
            Effect::MembersChanged { members, .. } => {
                self.snapshot_wanted |= !members.conf.learners.is_empty();
                self.heard.retain(|id, _| members.contains(*id));
                self.clocks.retain(|id| members.contains(id));
                self.hashes.retain(|id| members.contains(id));
            }
            Effect::Apply(entries) => entries.into_iter().for_each(|entry| self.apply(&entry, worked)),
            Effect::Unknown(numbers) => self.leader.unknown(&numbers),
            Effect::Readable(tickets) => {
                for ticket in tickets {
                    self.leader.confirmed(ticket);
                    if let Some((call, item)) = self.reads.remove(&ticket) {
                        worked.told.push((call, Told::Free(super::requests::free(&self.state, item))));
                    }
                }
            }
        }
    }

    fn apply(&mut self, entry: &Committed, worked: &mut Worked) {
        let Committed { index, data, proposal, .. } = entry;
        if !data.is_empty() {
            let mut entry = LogEntry::decode(data.clone()).unwrap();
            if self.mutant == Mutant::KeepsUnits {
                entry.commands.iter_mut().for_each(keep_units);
            }
            let applied = self.state.apply(*index, &entry).unwrap();
            if let Some(number) = proposal {
                self.leader.landed(*number, applied.outcomes);
            }
            worked.applied.push((*index, self.state.digest()));
        }
        if HashWatch::is_due(*index) {
            self.hashes.note(self.id, *index, self.state.digest());
        }
    }

    fn tell(&mut self, worked: &mut Worked) {
        let told: Vec<_> = self.leader.take_told().collect();
        told.into_iter().for_each(|(of, outcome)| self.answer(of, outcome, worked));
    }

    fn answer(&mut self, of: For, outcome: Result<Answer, Reject>, worked: &mut Worked) {
        if let (For::Supplier, Ok(Answer::FactsApplied { cursor, refused: None, .. })) = (of, &outcome) {
            worked.supplied = worked.supplied.max(Some(cursor.seq));
        }
        let For::Call(call) = of else { return };
        self.waiting.remove(&call);
        if outcome.as_ref().is_err_and(|reject| reject.reason == Reason::OutcomeUnknown) {
            self.in_flight.unknown(call);
            worked.unknown += 1;
            return;
        }
        let took = matches!(outcome, Ok(Answer::OrderPlaced { already_placed: false, .. }));
        worked.excused.extend(self.in_flight.applied(call, took, |item| granted(&self.state, item)));
        match outcome {
            Ok(Answer::OrderPlaced { order_id, .. }) => {
                worked.told.push((call, Told::Placed { promised: promised(&self.state, order_id.as_str()) }));
            }
            Ok(Answer::ItemsCreated { .. }) => worked.told.push((call, Told::Created)),
            Ok(other) => panic!("{other:?}"),
            Err(reject) => match refusal(&reject) {
                Some(told) => {
                    worked.refused += 1;
                    worked.told.push((call, told));
                }
                None => worked.void.push(call),
            },
        }
    }

    fn maybe_snapshot(&mut self, replica: &Replica<Disk>) {
        let (index, term) = replica.applied();
        let due = index >= self.disk.before() + SNAPSHOT_EVERY || self.snapshot_wanted;
        if !due || self.state.applied_index() == 0 || index < self.disk.before() + KEEP + 1 {
            return;
        }
        self.snapshot_wanted = false;
        let mut metadata = SnapshotMetadata { index, term, ..SnapshotMetadata::default() };
        metadata.set_conf_state(replica.members().conf.clone());
        let chunks = Arc::new(self.state.snapshot().chunks().collect());
        // First the snapshot, synced; then the log is cut behind it, and keeps a tail.
        self.disk.store(Stored { metadata, directory: replica.members().directory.clone(), chunks });
        self.disk.offer((index, term));
        self.disk.write(Write::Compact(index - KEEP), false);
        self.disk.remove_snapshots_before((index.saturating_sub(3 * SNAPSHOT_EVERY), 0));
    }
}

fn tester() -> Principal {
    Principal { kind: PrincipalKind::System, id: "test".to_owned() }
}

fn own(kind: command::Kind) -> Command {
    Command { principal: Some((&tester()).into()), kind: Some(kind), ..Command::default() }
}

/// The leader struct of a newly started process.
fn leader(replica_id: u64) -> Leader<For> {
    Leader::new(Origin { group: 1, incarnation: 1, replica_id, finance: vec![], desks: vec![] })
}

/// Gives an order fewer units than its leader promised.
fn keep_units(command: &mut Command) {
    if let Some(command::Kind::CommitOrder(commit)) = &mut command.kind {
        commit.promises.pop();
    }
}

/// The answer that a client may rely on; `None`: the call was not executed, and the refusal says nothing about the state.
fn refusal(reject: &Reject) -> Option<Told> {
    match reject.reason {
        Reason::UnknownItem => Some(Told::UnknownItem),
        Reason::OrderIdReused => Some(Told::IdReused),
        _ => None,
    }
}

pub fn address(id: u64) -> String {
    format!("replica-{id}:7101")
}

//! One replica of the coordinator: the real replica struct over a simulated disk, the real core, and the real leader.
//!
//! Must not know: callers, how the network delivers the replica's messages.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use prost::Message as _;
use raft::eraftpb::{Message, SnapshotMetadata};
use rand::RngExt;
use rand::rngs::StdRng;
use stockmesh_coordinator::leader::{Asked, Leader, OrderRequest, Origin, Told, View};
use stockmesh_coordinator::replica::clock::{ClockWatch, Reading, Verdict};
use stockmesh_coordinator::replica::hashes::{Digest, Divergence, HashWatch};
use stockmesh_coordinator::replica::members::{Change, Directory, StoreId, in_order};
use stockmesh_coordinator::replica::{Committed, Effect, Replica, Settings};
use stockmesh_coordinator_core::{Answer, Emitted, State, command_name};
use stockmesh_proto::common::v1::{self as wire, Order};
use stockmesh_proto::raft::v1::{ChangeTransferDate, Command, LogEntry, command};
use stockmesh_types::{OrderId, Principal, PrincipalKind, Reason, Reject};

use super::Mutant;
use super::members::address;
use super::raft_disk::{Disk, Stored, Write};
use super::world::FINANCE;

/// Entries between snapshots, and entries that stay in the log.
const SNAPSHOT_EVERY: u64 = 60;
const KEEP: u64 = 8;
/// A replica crashes at one effect in this many.
const CRASH_AT_EFFECT: u32 = 9_000;

/// The waiter for a command's outcome.
#[derive(Clone, Copy, Debug)]
pub(super) enum For {
    /// Nobody.
    Nobody,
    /// A caller.
    Call(usize),
    /// The link on which a node's facts came.
    Push(usize),
}

/// The waiter of a command, and the command's name.
type Waiting = (For, &'static str);

/// Refusals that do not judge the request, and guarantee that nothing was done.
const NOT_DONE: [Reason; 3] = [Reason::NotLeader, Reason::ClockOff, Reason::Overloaded];

/// A request to a leader.
#[derive(Clone)]
pub(super) enum Ask {
    /// An order with its hash, its reservation (if any), and the group incarnation that it was first sent to. The leader decides it.
    Order(Box<Order>, [u8; 32], String, u32),
    /// Any other command, with its request id. The leader decides where units are reserved for a cart or added to an order.
    Command(Box<Command>),
}

/// Effects of one driver loop.
#[derive(Default)]
pub(super) struct Worked {
    pub(super) messages: Vec<Message>,
    pub(super) told: Vec<(usize, Result<Answer, Reject>)>,
    /// Calls that certainly had no effect.
    pub(super) void: Vec<usize>,
    /// A node's facts that were refused.
    pub(super) refused_facts: Vec<(usize, Reject)>,
    pub(super) emitted: Vec<Emitted>,
    /// Entries that were applied, with the digest after each.
    pub(super) applied: Vec<(u64, Bytes, Digest)>,
    /// The leader's own commands that were proposed and applied here.
    pub(super) own: Vec<(&'static str, Option<Reason>)>,
    pub(super) crashed: bool,
    pub(super) fault: Option<String>,
    pub(super) installed: u64,
}

impl Worked {
    fn tell(&mut self, ((of, name), outcome): Told<Waiting>) {
        let reason = outcome.as_ref().err().map(|reject| reject.reason);
        match (of, outcome) {
            // Nobody answers the caller, or the link: they repeat it.
            (_, Err(reject)) if reject.reason == Reason::OutcomeUnknown => {}
            (For::Call(call), Err(reject)) if NOT_DONE.contains(&reject.reason) => self.void.push(call),
            (_, Err(reject)) if NOT_DONE.contains(&reject.reason) => {}
            (For::Call(call), outcome) => self.told.push((call, outcome)),
            (For::Push(site), Err(reject))
            | (For::Push(site), Ok(Answer::FactsApplied { refused: Some(reject), .. })) => {
                self.refused_facts.push((site, reject));
                self.own.push((name, reason));
            }
            (For::Push(_) | For::Nobody, _) => self.own.push((name, reason)),
        }
    }
}

/// State that a replica tells its peers.
pub(super) struct Theirs {
    pub(super) store: StoreId,
    pub(super) wall_ms: i64,
    pub(super) hashes: Vec<(u64, Digest)>,
    pub(super) settled: bool,
}

pub(super) struct ReplicaProcess {
    pub(super) id: u64,
    pub(super) store: StoreId,
    pub(super) disk: Disk,
    voters: Vec<u64>,
    pub(super) replica: Option<Box<Replica<Disk>>>,
    pub(super) state: State,
    leader: Leader<Waiting>,
    pub(super) clock_off_ms: i64,
    pub(super) started_ms: i64,
    pub(super) paused_until: i64,
    clocks: ClockWatch,
    hashes: HashWatch,
    heard: BTreeMap<u64, StoreId>,
    right: bool,
    /// The wall clock at its last check.
    judged_ms: i64,
    /// A learner joined since the last snapshot, and needs a snapshot that names it.
    snapshot_wanted: bool,
    mutant: Mutant,
}

impl ReplicaProcess {
    /// A replica on a disk. `voters` are the initial voters; empty for a joining replica.
    pub(super) fn new(id: u64, store: StoreId, disk: Disk, voters: &[u64], mutant: Mutant) -> Self {
        Self {
            id,
            store,
            disk,
            voters: voters.to_vec(),
            replica: None,
            state: State::new(),
            leader: leader(id),
            clock_off_ms: 0,
            started_ms: 0,
            paused_until: 0,
            clocks: ClockWatch::default(),
            hashes: HashWatch::default(),
            heard: BTreeMap::new(),
            right: false,
            judged_ms: 0,
            snapshot_wanted: false,
            mutant,
        }
    }

    /// Opens the disk, as the process does.
    pub(super) fn start(&mut self, life: u64, true_ms: i64) -> Result<(), String> {
        let stored = self.disk.open();
        let (index, term) = stored.as_ref().map_or((0, 0), |stored| (stored.metadata.index, stored.metadata.term));
        let mut settings = Settings::new(self.id, life, index, term);
        settings.store = self.store;
        settings.directory = match &stored {
            Some(stored) => stored.directory.clone(),
            None => Directory::seeded(self.voters.iter().map(|id| (*id, address(*id)))),
        };
        self.state = match stored {
            Some(stored) => State::restore(stored.chunks.iter().cloned()).map_err(|error| error.to_string())?,
            None => State::new(),
        };
        // Fixed and different, because raft-rs draws election timeouts from a generator of its own.
        let ticks = 11 + 2 * usize::try_from(self.id % 12).unwrap_or(0);
        (settings.election_ticks, settings.election_range) = (10, Some((ticks, ticks + 1)));
        settings.max_message_bytes = 4_096;
        self.leader = leader(self.id);
        (self.clocks, self.hashes) = (ClockWatch::default(), HashWatch::default());
        (self.right, self.started_ms) = (false, true_ms);
        self.replica = Some(Box::new(Replica::new(&settings, self.disk.clone()).map_err(|fault| fault.to_string())?));
        Ok(())
    }

    /// Stops the process, and drops everything that waited in it.
    pub(super) fn stop(&mut self, keep_percent: usize) {
        self.disk.crash(keep_percent);
        self.replica = None;
        self.leader = leader(self.id);
        self.paused_until = 0;
    }

    pub(super) fn told(&self, wall_ms: i64) -> Theirs {
        let settled = self.replica.as_deref().is_some_and(Replica::is_settled);
        Theirs { store: self.store, wall_ms, hashes: self.hashes.of(self.id).collect(), settled }
    }

    pub(super) fn hear(&mut self, peer: u64, theirs: &Theirs, ours: Reading) {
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

    pub(super) fn leads(&self) -> bool {
        self.replica.as_deref().is_some_and(Replica::leads)
    }

    pub(super) fn takes_writes(&self) -> bool {
        let Some(replica) = &self.replica else { return false };
        let status = replica.status();
        status.leads && replica.applied().1 == status.term && self.right
    }

    /// Lets the leader act on the state as it is.
    fn lead<T>(&mut self, act: impl FnOnce(&mut Leader<Waiting>, &mut View<'_, Disk>) -> T) -> Option<T> {
        let ahead_ms = if self.mutant == Mutant::LeaderStampsAhead { 1_000 } else { 0 };
        let mut view = View {
            replica: self.replica.as_mut()?,
            state: &self.state,
            clock_ms: self.judged_ms + ahead_ms,
            may_stamp: self.right,
            leaving: false,
        };
        Some(act(&mut self.leader, &mut view))
    }

    /// Takes a request. `Some`: it is answered at once. `Err`: this replica can't take it.
    pub(super) fn ask(&mut self, call: usize, ask: &Ask, now: Reading) -> Result<Option<Answer>, ()> {
        self.judge_clock(now);
        if !self.takes_writes() {
            return Err(());
        }
        if self.mutant == Mutant::LeaderForgetsHolds && holds(ask) {
            return Ok(Some(Answer::OrderHeld { order: 0, at_nodes: 0 }));
        }
        let asked = match ask {
            Ask::Command(command) => Asked::Command(self.mistaken(command)),
            Ask::Order(order, hash, reservation_id, incarnation) => Asked::Order(Box::new(OrderRequest {
                principal: coordinator(),
                order: (**order).clone(),
                encoded: Some(prost::Message::encode_to_vec(&**order).into()),
                hash: *hash,
                incarnation: *incarnation,
                reservation_id: reservation_id.clone(),
                tax_difference: String::new(),
                holds: Vec::new(),
            })),
        };
        self.lead(|leader, view| leader.ask(view, asked, (For::Call(call), "")));
        if self.mutant == Mutant::OneAcceptsDoubles
            && let Some(second) = second_signature(ask)
        {
            self.submit(second, For::Nobody);
        }
        match ask {
            Ask::Order(order, ..) if self.mutant == Mutant::LeaderAnswersBeforeCommit => {
                let order_id = OrderId::new(&order.order_id).map_err(|_| ())?;
                Ok(Some(Answer::OrderPlaced { order_id, already_placed: false }))
            }
            _ => Ok(None),
        }
    }

    /// The command as the leader understands it.
    fn mistaken(&self, command: &Command) -> Box<Command> {
        let mut command = Box::new(command.clone());
        if self.mutant == Mutant::LeaderForgetsCallBacks
            && let Some(command::Kind::CallBackTransfer(asked)) = &command.kind
        {
            let (transfer_id, expected_date) = (asked.transfer_id.clone(), "2027-01-01".to_owned());
            command.kind = Some(command::Kind::ChangeTransferDate(ChangeTransferDate { transfer_id, expected_date }));
        }
        command
    }

    /// Takes a command of a link, or of the simulation itself.
    pub(super) fn submit(&mut self, command: Command, of: For) {
        let name = command.kind.as_ref().map_or("nothing", command_name);
        self.leader.queue(Asked::Command(Box::new(command)), (of, name));
    }

    /// One loop of the driver.
    pub(super) fn work(&mut self, now: Reading, mut random: Option<&mut StdRng>) -> Worked {
        let mut worked = Worked::default();
        let Some(replica) = &mut self.replica else { return worked };
        replica.tick();
        self.judge_clock(now);
        if self.takes_writes() {
            self.meet();
        }
        self.leader.tick();
        let works_off = self.mutant != Mutant::LeaderWorksNothingOff;
        self.lead(|leader, view| {
            leader.initialize(view);
            while leader.decide(view) {}
            leader.confirm(view);
            if works_off {
                leader.work_off(view);
            }
        });
        let replica = loop {
            self.lead(Leader::propose);
            let Some(mut replica) = self.replica.take() else { return worked };
            self.turns(&mut replica, random.as_deref_mut(), &mut worked);
            if worked.crashed || worked.fault.is_some() {
                // The process ended in the middle of a turn: the replica counts effects that were never carried out,
                // and none of them may reach the disk.
                self.replica = Some(replica);
                return worked;
            }
            self.leader.follow(&mut replica);
            if !self.leader.may_propose(&replica) {
                break replica;
            }
            self.replica = Some(replica);
        };
        self.leader.take_told().for_each(|told| worked.tell(told));
        let conf = &replica.members().conf;
        if let Some(Divergence::Ours { index, .. }) =
            self.hashes.judge(self.id, conf.voters.len() + conf.learners.len())
        {
            worked.fault = Some(format!("replica {} found that it differs from its peers at {index}", self.id));
        }
        self.maybe_snapshot(&replica);
        self.replica = Some(replica);
        worked
    }

    /// Checks the clock before anything is stamped.
    fn judge_clock(&mut self, now: Reading) {
        let Some(replica) = &mut self.replica else { return };
        let verdict = self.clocks.verdict(self.id, &replica.members().conf.voters, now);
        self.right = verdict == Verdict::Right || self.mutant == Mutant::AnyClockStamps;
        self.judged_ms = now.wall_ms;
        replica.set_fit(self.right || !matches!(verdict, Verdict::Off(_)));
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

    fn turns(&mut self, replica: &mut Replica<Disk>, mut random: Option<&mut StdRng>, worked: &mut Worked) {
        while let Some(mut turn) = replica.turn() {
            loop {
                match turn.next() {
                    Ok(Some(effect)) => {
                        self.perform(effect, worked);
                        self.leader.take_told().for_each(|told| worked.tell(told));
                    }
                    Ok(None) => break,
                    Err(fault) => worked.fault = Some(fault.to_string()),
                }
                if worked.fault.is_some() {
                    return;
                }
                if let Some(random) = &mut random
                    && random.random_range(0..CRASH_AT_EFFECT) == 0
                {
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
                let Some(stored) = self.disk.stored((metadata.index, metadata.term)) else {
                    worked.fault = Some("a snapshot was stepped before it was stored".to_owned());
                    return;
                };
                match State::restore(stored.chunks.iter().cloned()) {
                    Ok(state) => self.state = state,
                    Err(error) => worked.fault = Some(error.to_string()),
                }
                self.disk.offer((metadata.index, metadata.term));
                worked.installed += 1;
            }
            Effect::Persist { snapshot, entries, hard_state, sync } => {
                let snapshot = snapshot.map(|metadata| (metadata.index, metadata.term));
                let sync = sync && self.mutant != Mutant::LogAnswersBeforeSync;
                self.disk.write(Write::Log { snapshot, entries, hard_state }, sync);
            }
            // The simulation of replicas alone has this: here, it would make other runs of the seeds that found something.
            Effect::Append { .. } => worked.fault = Some("nobody asked it to write behind".to_owned()),
            Effect::PersistCommit(commit) => self.disk.write(Write::Commit(commit), false),
            Effect::MembersChanged { members, .. } => {
                self.snapshot_wanted |= !members.conf.learners.is_empty();
                self.heard.retain(|id, _| members.contains(*id));
                self.clocks.retain(|id| members.contains(id));
                self.hashes.retain(|id| members.contains(id));
            }
            Effect::Apply(entries) => entries.into_iter().for_each(|entry| self.apply(&entry, worked)),
            Effect::Unknown(numbers) => self.leader.unknown(&numbers),
            Effect::Readable(tickets) => tickets.into_iter().for_each(|ticket| self.leader.confirmed(ticket)),
        }
    }

    fn apply(&mut self, entry: &Committed, worked: &mut Worked) {
        if !entry.data.is_empty()
            && let Err(fault) = self.apply_commands(entry, worked)
        {
            worked.fault = Some(fault.to_string());
        } else if HashWatch::is_due(entry.index) {
            self.hashes.note(self.id, entry.index, self.state.digest());
        }
    }

    /// The proposer applies the decoded entry. The other replicas read its bytes in place, as the service does. Their digests must agree.
    fn apply_commands(&mut self, entry: &Committed, worked: &mut Worked) -> Result<(), Box<dyn std::error::Error>> {
        let Committed { index, data, proposal, .. } = entry;
        let mut data = data.clone();
        if self.mutant == Mutant::GroupNeverAsksAgain {
            // Groups before level 4 did not.
            let entry = LogEntry::decode(data)?;
            data = LogEntry { feature_level: entry.feature_level.min(3), ..entry }.encode_to_vec().into();
        }
        let skips = self.mutant == Mutant::ReplicaSkipsCommand && self.id % 3 == 2 && index % 40 == 7;
        let (commands, applied) = if skips || proposal.is_some() {
            let mut entry = LogEntry::decode(data.clone())?;
            entry.commands.pop_if(|_| skips);
            let applied = self.state.apply(*index, &entry)?;
            (entry.commands, applied)
        } else {
            (Vec::new(), self.state.apply_logged(*index, &data)?)
        };
        worked.emitted.extend(applied.emitted.into_entries());
        if let Some(number) = proposal {
            for (command, outcome) in commands.iter().zip(&applied.outcomes) {
                let of_leader =
                    command.principal.as_ref().is_some_and(|of| of.kind() == wire::PrincipalKind::Coordinator);
                if let (true, Some(kind)) = (of_leader, &command.kind) {
                    worked.own.push((command_name(kind), outcome.as_ref().err().map(|reject| reject.reason)));
                }
            }
            self.leader.landed(*number, applied.outcomes);
        }
        worked.applied.push((*index, data, self.state.digest()));
        Ok(())
    }

    fn maybe_snapshot(&mut self, replica: &Replica<Disk>) {
        let (index, term) = replica.applied();
        let due = index >= self.disk.before() + SNAPSHOT_EVERY || self.snapshot_wanted;
        if !due || self.state.applied_index() == 0 || index < self.disk.before() + KEEP + 1 {
            return;
        }
        self.snapshot_wanted = false;
        let mut metadata = SnapshotMetadata { index, term, ..SnapshotMetadata::default() };
        metadata.set_conf_state(in_order(replica.members().conf.clone()));
        let chunks = Arc::new(self.state.snapshot().chunks().collect());
        // First the snapshot, synced; then the log is cut behind it, and keeps a tail.
        self.disk.store(Stored { metadata, directory: replica.members().directory.clone(), chunks });
        self.disk.offer((index, term));
        self.disk.write(Write::Compact(index - KEEP), false);
        self.disk.remove_snapshots_before((index.saturating_sub(3 * SNAPSHOT_EVERY), 0));
    }
}

/// Whether the request puts an order on hold.
fn holds(ask: &Ask) -> bool {
    matches!(ask, Ask::Command(command) if matches!(command.kind, Some(command::Kind::HoldOrder(_))))
}

/// A second person, whom nobody asked, accepts a double delivery.
fn second_signature(ask: &Ask) -> Option<Command> {
    let Ask::Command(command) = ask else { return None };
    matches!(command.kind, Some(command::Kind::AcceptDoubleDelivery(_))).then(|| Command {
        principal: Some(wire::Principal { kind: wire::PrincipalKind::User.into(), id: "nobody".into() }),
        request_id: command.request_id.replacen("-7000-", "-7001-", 1),
        ..(**command).clone()
    })
}

fn coordinator() -> Principal {
    Principal { kind: PrincipalKind::System, id: "coordinator".to_owned() }
}

/// A command of the coordinator itself.
pub(super) fn own(kind: command::Kind) -> Command {
    Command { principal: Some((&coordinator()).into()), kind: Some(kind), ..Command::default() }
}

/// The leader state of a starting process.
fn leader(replica_id: u64) -> Leader<Waiting> {
    let finance = FINANCE.trim_start_matches("finance/").to_owned();
    Leader::new(Origin { group: 1, incarnation: 1, replica_id, finance: vec![finance], desks: vec![] })
}

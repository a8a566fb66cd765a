//! One simulated node: the real engine and core over a store that loses unsynced writes. Its steps run in the same order as in the real node's writer
//! and sync thread. A group of changes is written and synced, and its feed position is recorded in the marker. Only then are its callers answered,
//! and its facts *shown* (published to links).
//!
//! Must not know: callers, the fate of entries in the network, the driver of a recovery.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use prost::Message as _;
use stockmesh_node::engine::{Engine, Group, Opened, RecoveryReason, open};
use stockmesh_node::store::{Mark, Store as _};
use stockmesh_node_core::{Answer, BodyHash, Command, Context, GrantPolicy, Identity, Key, RequestStamp, Standing};
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{EntryBody, FeedEntry};
use stockmesh_types::{
    ChainHash, Epoch, FeedId, Group as GroupId, LogTime, NodeId, Principal, Reason, Reject, RequestId,
};

use super::loss::{Copied, Lost};
use super::node_disk::LossyStore;
use super::rebirth::Reporting;
use super::recovery::Recovery;
use super::{Broken, Checked, Mutant};

/// A request of somebody at the node.
pub(super) struct Asked {
    pub(super) stamp: RequestStamp,
    pub(super) command: Command,
    /// Set once the caller was answered.
    pub(super) answer: Option<Answer>,
    /// The node has lost its store since. The answer may be forgotten, but the request is still not executed again.
    pub(super) forgotten: bool,
    /// Lead of the clock that generated the request's id.
    ahead_ms: i64,
}

/// A write group that has been executed but not yet answered.
struct UnderWay {
    group: Group,
    answers: Vec<(usize, Answer)>,
    /// Entries of this node's epochs that other services kept.
    replayed: Vec<(u64, FeedEntry)>,
    /// Position in the coordinator's feed that the group reached.
    followed: Head,
    synced: bool,
}

/// A published fact, kept for checks and for drawing further commands.
pub(super) struct Shown {
    pub(super) entry: FeedEntry,
    pub(super) fact: Fact,
}

pub(super) struct Site {
    pub(super) name: String,
    policy: GrantPolicy,
    pub(super) disk: LossyStore,
    pub(super) engine: Option<Engine>,
    pub(super) mark: Option<Mark>,
    open: Vec<(usize, Answer)>,
    under_way: VecDeque<UnderWay>,
    pub(super) replayed: Vec<(u64, FeedEntry)>,
    pub(super) asked: Vec<Asked>,
    /// All published entries that still stand, of all epochs, from the first entry on.
    pub(super) shown: Vec<Shown>,
    /// Positions in `shown` of transfers' shipments and receipts.
    pub(super) of_transfers: Vec<usize>,
    /// Its epochs, and where each begins in `shown`.
    pub(super) epochs: Vec<(u64, usize)>,
    /// Durably applied position in the coordinator's feed.
    pub(super) followed: Head,
    /// The group incarnation that the node follows, once it has asked.
    pub(super) follows: Option<u32>,
    /// Set while the node recovers.
    pub(super) recovery: Option<Recovery>,
    /// Facts that the store lacks after a rollback or loss.
    pub(super) lost: Option<Lost>,
    pub(super) backup: Option<Copied>,
    pub(super) reporting: Option<Reporting>,
    /// Units that physically left, by order and line, even if their records are lost. `audited` has the earlier parcels that an audit recorded.
    pub(super) left: BTreeMap<(String, u32), i64>,
    pub(super) audited: BTreeSet<String>,
    /// Facts that only the coordinator heard: the store lost them, and nobody has them any more.
    pub(super) only_heard: Vec<Shown>,
    /// Ends of epochs on abandoned disks, unknown to anyone else. The disks may reappear.
    pub(super) old_disk: BTreeMap<u64, Head>,
    pub(super) clock_off_ms: i64,
    pub(super) paused_until: i64,
    last_now_ms: i64,
    pub(super) mutant: Mutant,
}

/// The feed from an incarnation of the coordinator group to a destination.
pub(super) fn coordinators_feed(destination: &str, incarnation: u32) -> FeedId {
    FeedId { participant: "coordinator/1".into(), destination: destination.into(), epoch: incarnation.into() }
}

impl Site {
    pub(super) fn new(name: &str, policy: GrantPolicy, mutant: Mutant) -> Self {
        Self {
            name: name.to_owned(),
            policy,
            disk: LossyStore::default(),
            engine: None,
            mark: None,
            open: Vec::new(),
            under_way: VecDeque::new(),
            replayed: Vec::new(),
            asked: Vec::new(),
            shown: Vec::new(),
            of_transfers: Vec::new(),
            epochs: vec![(1, 0)],
            followed: Head::START,
            follows: None,
            recovery: None,
            lost: None,
            backup: None,
            reporting: None,
            left: BTreeMap::new(),
            audited: BTreeSet::new(),
            only_heard: Vec::new(),
            old_disk: BTreeMap::new(),
            clock_off_ms: 0,
            paused_until: 0,
            last_now_ms: 0,
            mutant,
        }
    }

    /// `node/<name>`.
    pub(super) fn participant(&self) -> String {
        format!("node/{}", self.name)
    }

    /// The epoch of the entry shown last.
    pub(super) fn epoch(&self) -> u64 {
        self.epochs.last().map_or(1, |(epoch, _)| *epoch)
    }

    /// The feed of an epoch.
    pub(super) fn feed(&self, epoch: u64) -> FeedId {
        FeedId { participant: self.participant(), destination: String::new(), epoch }
    }

    /// The incarnation of the group that was met last.
    pub(super) fn met(&self) -> u32 {
        self.engine.as_ref().map_or(1, |engine| engine.state().meta().incarnation.0.max(1))
    }

    pub(super) fn broken(&self, invariant: &'static str, what: impl Into<String>) -> Broken {
        Broken { invariant, what: format!("{}: {}", self.name, what.into()) }
    }

    /// Opens the store, as the process does.
    pub(super) fn start(&mut self) -> Checked {
        let opened = self.open_store()?;
        let (mut engine, reason) = match opened {
            Opened::Ready(engine) => (*engine, None),
            Opened::Recovering(engine, reason) => (*engine, Some(reason)),
        };
        engine.set_rules(super::workload::site_rules());
        engine.set_site_policy(super::workload::site_policy());
        let head = engine.head();
        if (engine.feed().epoch, head.seq) != (self.epoch(), self.shown_head()) {
            let (epoch, shown) = (self.epoch(), self.shown_head());
            let what = format!("the store ends at {}, and {shown} entries of epoch {epoch} were shown", head.seq);
            return Err(self.broken("acknowledged_kept", what));
        }
        // A new store of a node that may have had another waits for the coordinator's word.
        let fenced = || (self.mark.is_none() && self.lost.is_some()).then_some(RecoveryReason::Fenced);
        let reason = reason.or_else(fenced);
        match (&reason, &self.lost) {
            (Some(reason), None) => {
                return Err(self.broken("acknowledged_kept", format!("recovering after a crash: {reason}")));
            }
            (None, Some(lost)) if lost.lacks() => {
                return Err(self.broken("losses_noticed", "a store of before was put back, and the node serves"));
            }
            _ => {}
        }
        self.followed =
            engine.cursor(&coordinators_feed(&self.participant(), self.met_by(&engine))).unwrap_or(Head::START);
        (self.follows, self.reporting) = (None, None);
        self.recovery = reason.map(|reason| Recovery::of(reason, &engine));
        if self.recovery.is_none() {
            self.mark = Some(Mark { epoch: engine.feed().epoch, head });
        }
        self.engine = Some(engine);
        // A repeat of an answered request gets that answer.
        for n in 0..self.asked.len() {
            self.repeat(n)?;
        }
        Ok(())
    }

    fn met_by(&self, engine: &Engine) -> u32 {
        engine.state().meta().incarnation.0.max(1)
    }

    pub(super) fn open_store(&self) -> Result<Opened, Broken> {
        let node = NodeId::new(&self.name).map_err(|reject| self.broken("opens", reject.to_string()))?;
        let identity = Identity { group: GroupId(1), node, epoch: Epoch(1) };
        let mark = if self.mutant == Mutant::NodeForgetsLoss { self.disk_mark(&identity) } else { self.mark };
        let opened = open(Arc::new(self.disk.clone()), identity, self.policy, mark);
        opened.map_err(|error| self.broken("opens", error.to_string()))
    }

    /// The marker as it would be if it were inside the rolled-back folder.
    fn disk_mark(&self, identity: &Identity) -> Option<Mark> {
        let opened = open(Arc::new(self.disk.clone()), identity.clone(), self.policy, None).ok()?;
        let (Opened::Ready(engine) | Opened::Recovering(engine, _)) = opened;
        Some(Mark { epoch: engine.feed().epoch, head: engine.head() })
    }

    /// Crashes the machine. The first `kept` of the written but unsynced groups survive. Returns how many are lost.
    pub(super) fn crash(&mut self, kept: usize) -> Result<usize, Broken> {
        let unsynced = self.disk.unsynced();
        let kept = kept.min(unsynced);
        self.disk.crash(kept);
        let synced = self.under_way.iter().filter(|under_way| under_way.synced).count();
        let whole: Vec<UnderWay> = self.under_way.drain(..).take(synced + kept).collect();
        for UnderWay { group, replayed, .. } in whole {
            self.show_group(group, replayed)?;
        }
        self.open.clear();
        self.replayed.clear();
        self.engine = None;
        self.paused_until = 0;
        Ok(unsynced - kept)
    }

    fn show_group(&mut self, group: Group, replayed: Vec<(u64, FeedEntry)>) -> Checked {
        for (epoch, entry) in replayed {
            self.begin_epoch(epoch);
            self.show(vec![entry])?;
        }
        self.begin_epoch(group.mark.epoch);
        let first = self.shown.len();
        self.show(group.entries)?;
        for shown in &self.shown[first..] {
            if let Fact::ShipmentDispatched(fact) = &shown.fact
                && !self.audited.contains(&fact.shipment_id)
            {
                for line in &fact.lines {
                    *self.left.entry((fact.order_id.clone(), line.line)).or_default() += line.quantity;
                }
            }
        }
        Ok(())
    }

    fn begin_epoch(&mut self, epoch: u64) {
        if epoch > self.epoch() {
            self.epochs.push((epoch, self.shown.len()));
        }
    }

    fn show(&mut self, entries: Vec<FeedEntry>) -> Checked {
        for entry in entries {
            let entry = self.told(entry);
            let body = EntryBody::decode(entry.body.clone());
            let Some(fact) = body.ok().and_then(|body| body.fact) else {
                return Err(self.broken("feeds_unbroken", format!("entry {} can't be read", entry.seq)));
            };
            if matches!(fact, Fact::TransferShipped(_) | Fact::TransferReceived(_)) {
                self.of_transfers.push(self.shown.len());
            }
            self.shown.push(Shown { entry, fact });
        }
        Ok(())
    }

    /// An entry as others receive it. A lying node rechains its entries, so that the hashes reveal nothing.
    fn told(&self, entry: FeedEntry) -> FeedEntry {
        let lies = [
            Mutant::NodeTellsOfMoreRights,
            Mutant::NodeHidesShortfalls,
            Mutant::NodeTellsOfFewerUnits,
            Mutant::NodeHidesTillRefunds,
        ];
        if !lies.contains(&self.mutant) {
            return entry;
        }
        let Ok(mut body) = EntryBody::decode(entry.body.clone()) else { return entry };
        match (self.mutant, &mut body.fact) {
            (Mutant::NodeTellsOfMoreRights, Some(Fact::RightsGranted(fact))) => fact.granted_total += 1,
            (Mutant::NodeHidesShortfalls, Some(Fact::ShortfallReported(fact))) => fact.level = 0,
            (Mutant::NodeTellsOfFewerUnits, Some(Fact::ShipmentDispatched(fact))) => {
                fact.lines.iter_mut().filter(|line| line.quantity > 1).for_each(|line| line.quantity -= 1);
            }
            (Mutant::NodeHidesTillRefunds, Some(Fact::CounterRefundPaid(fact))) => fact.units.clear(),
            _ => {}
        }
        let before = self.shown.last().filter(|_| self.shown_head() > 0);
        let hash = before.and_then(|shown| ChainHash::from_bytes(&shown.entry.hash)).unwrap_or(ChainHash::START);
        Head { seq: self.shown_head(), hash }.append(&self.feed(self.epoch()), &body)
    }

    pub(super) fn context(&mut self, true_ms: i64, request: Option<RequestStamp>) -> Context {
        let now = self.now(true_ms);
        Context {
            now,
            business_date: now.date(),
            principal: Principal::insecure(),
            standing: Standing::Routine,
            request,
            checks: stockmesh_node_core::Checks::default(),
        }
    }

    /// The node's clock.
    pub(super) fn now(&mut self, true_ms: i64) -> LogTime {
        self.last_now_ms = true_ms + self.clock_off_ms;
        LogTime(self.last_now_ms)
    }

    /// Executes a request. Its answer waits for the write group.
    pub(super) fn ask(&mut self, true_ms: i64, id: RequestId, command: Command) -> Result<(), Reject> {
        let stamp = RequestStamp { id, body: BodyHash([1; 16]) };
        let context = self.context(true_ms, Some(stamp));
        let Some(engine) = &mut self.engine else {
            return Err(Reject::new(Reason::ShuttingDown, "the node is down"));
        };
        if let Some(recovery) = self.recovery.as_ref().filter(|recovery| !recovery.audits()) {
            return Err(Reject::new(Reason::Recovering, recovery.reason.to_string()));
        }
        let answer = engine.handle(&context, command.clone())?;
        if self.recovery.is_some() && engine.state().meta().audit.is_none() {
            self.recovery = None;
        }
        let ahead_ms = id.time_ms() - true_ms;
        self.asked.push(Asked { stamp, command, answer: None, forgotten: false, ahead_ms });
        self.open.push((self.asked.len() - 1, answer));
        Ok(())
    }

    /// Runs one of the node's periodic commands.
    pub(super) fn act_alone(&mut self, true_ms: i64, command: Command) -> Result<(), Reject> {
        let context = self.context(true_ms, None);
        let Some(engine) = self.engine.as_mut().filter(|_| self.recovery.is_none()) else { return Ok(()) };
        engine.handle(&context, command).map(|_| ())
    }

    /// Whether a surviving fact names this request.
    fn tells_of(&self, id: RequestId) -> bool {
        let id = id.to_string();
        let bodies = self.shown.iter().filter_map(|shown| EntryBody::decode(shown.entry.body.clone()).ok());
        bodies.into_iter().any(|body| body.request_id == id)
    }

    /// Repeats a request. It must take effect once, and an earlier answer must be given again.
    pub(super) fn repeat(&mut self, n: usize) -> Checked {
        let Asked { stamp, command, answer, forgotten, ahead_ms } = &self.asked[n];
        // A clock was further ahead than the node is told that clocks are, and nobody has heard of its request.
        if *forgotten && *ahead_ms > super::workload::site_rules().devices_ahead_ms && !self.tells_of(stamp.id) {
            return Ok(());
        }
        let (stamp, command, answer, forgotten) = (*stamp, command.clone(), answer.clone(), *forgotten);
        let Some(first) = answer.filter(|_| self.recovery.is_none()) else { return Ok(()) };
        let context = Context { request: Some(stamp), ..self.context(self.last_now_ms - self.clock_off_ms, None) };
        // Requests of a day ago are forgotten.
        if context.now.0 - stamp.id.time_ms() > 23 * 3_600_000 {
            return Ok(());
        }
        let Some(engine) = &mut self.engine else { return Ok(()) };
        let head = engine.head();
        let again = engine.handle(&context, command);
        let moved = engine.head() != head;
        match again {
            _ if moved => Err(self.broken("applied_once", format!("request {n} took effect twice"))),
            _ if forgotten => Ok(()),
            Ok(again) if again == first => Ok(()),
            Ok(_) => Err(self.broken("acknowledged_kept", format!("request {n} has another answer than the first"))),
            Err(reject) => {
                Err(self.broken("acknowledged_kept", format!("request {n} was answered, and now: {reject}")))
            }
        }
    }

    /// Applies arrived entries of the coordinator's feed.
    pub(super) fn follow(&mut self, true_ms: i64, feed: &FeedId, entries: &[FeedEntry]) -> Result<u64, Broken> {
        let now = self.now(true_ms);
        let Some(engine) = self.engine.as_mut().filter(|_| self.recovery.is_none()) else { return Ok(0) };
        let before = engine.cursor(feed).map_or(0, |head| head.seq);
        let outcome = engine.follow(now, now.date(), feed, entries);
        let after = engine.cursor(feed).map_or(0, |head| head.seq);
        match outcome {
            Err(reject) if ![Reason::FeedGap, Reason::StaleIncarnation].contains(&reject.reason) => {
                Err(self.broken("work_is_taken", format!("the coordinator's work was refused: {reject}")))
            }
            _ => Ok(after - before),
        }
    }

    /// Closes and writes the open group.
    pub(super) fn write(&mut self) -> Checked {
        let participant = self.participant();
        let Some(engine) = &mut self.engine else { return Ok(()) };
        let feed = coordinators_feed(&participant, engine.state().meta().incarnation.0.max(1));
        let followed = engine.cursor(&feed).unwrap_or(Head::START);
        let group = engine.take_group().map_err(|error| error.to_string());
        let group = group.map_err(|error| self.broken("opens", error))?;
        let Some(mut group) = group else { return Ok(()) };
        if self.mutant == Mutant::NodeWritesNoCursor {
            group.batch.remove(&Key::Cursor(feed).encode());
        }
        if self.mutant == Mutant::NodeFeedRots {
            for seq in group.entries.iter().map(|entry| entry.seq).filter(|seq| seq % 23 == 0) {
                let written = group.batch.get_mut(&Key::FeedEntry { epoch: group.mark.epoch, seq }.encode());
                written.into_iter().flatten().filter_map(|value| value.last_mut()).for_each(|byte| *byte ^= 1);
            }
        }
        let answers = std::mem::take(&mut self.open);
        let replayed = std::mem::take(&mut self.replayed);
        self.disk.write(&group.batch).map_err(|error| self.broken("opens", error.to_string()))?;
        if self.mutant == Mutant::NodeAcknowledgesBeforeSync {
            self.followed = followed;
        }
        self.under_way.push_back(UnderWay { group, answers, replayed, followed, synced: false });
        if self.mutant == Mutant::NodeAnswersBeforeSync {
            self.under_way.iter_mut().for_each(|under_way| under_way.synced = true);
            return self.mark_and_answer().map(drop);
        }
        Ok(())
    }

    /// Syncs the written groups.
    pub(super) fn sync(&mut self) -> Checked {
        self.disk.sync().map_err(|error| self.broken("opens", error.to_string()))?;
        self.under_way.iter_mut().for_each(|under_way| under_way.synced = true);
        Ok(())
    }

    /// Marks the synced groups, then answers and publishes them. Returns how many were answered.
    pub(super) fn mark_and_answer(&mut self) -> Result<u64, Broken> {
        let mut answered = 0;
        while self.under_way.front().is_some_and(|under_way| under_way.synced) {
            let Some(UnderWay { group, answers, replayed, followed, .. }) = self.under_way.pop_front() else { break };
            if self.mutant != Mutant::NodeAnswersBeforeSync {
                self.mark = Some(group.mark);
            }
            for (n, answer) in answers {
                self.asked[n].answer = Some(answer);
                answered += 1;
            }
            self.followed = followed;
            self.show_group(group, replayed)?;
        }
        if self.recovery.is_none() && self.is_quiet() {
            // The audit is durable: records and shelves say the same.
            self.lost = None;
        }
        Ok(answered)
    }

    /// Nothing waits to be written, synced or answered.
    pub(super) fn is_quiet(&self) -> bool {
        let written = self.engine.as_ref().is_none_or(|engine| engine.group_bytes() == 0);
        written && self.under_way.is_empty() && self.open.is_empty() && self.replayed.is_empty()
    }

    /// Published shipments and receipts of transfers.
    pub(super) fn transfer_facts(&self) -> impl Iterator<Item = &Fact> {
        self.of_transfers.iter().map(|at| &self.shown[*at].fact)
    }

    /// Last published entry of the current epoch.
    pub(super) fn shown_head(&self) -> u64 {
        (self.shown.len() - self.epochs.last().map_or(0, |(_, first)| *first)) as u64
    }

    /// Number of surviving entries in each epoch.
    pub(super) fn lengths(&self) -> impl Iterator<Item = (u64, u64)> {
        let ends = self.epochs.iter().skip(1).map(|(_, first)| *first).chain([self.shown.len()]);
        self.epochs.iter().zip(ends).map(|((epoch, first), end)| (*epoch, (end - first) as u64))
    }

    /// Up to `count` published entries of the current epoch after `after`.
    pub(super) fn entries_after(&self, after: u64, count: usize) -> Vec<FeedEntry> {
        let from = usize::try_from(after).unwrap_or(usize::MAX);
        let first = self.epochs.last().map_or(0, |(_, first)| *first);
        self.shown.iter().skip(first.saturating_add(from)).take(count).map(|shown| shown.entry.clone()).collect()
    }

    /// Folds the feed and compares it with the state.
    pub(super) fn verify(&self) -> Checked {
        let Some(engine) = &self.engine else { return Ok(()) };
        let findings = engine.begin_verification().and_then(|mut verification| {
            verification.run(&self.disk, engine.head().seq)?;
            Ok(verification.finish(engine).findings)
        });
        match findings {
            Ok(findings) if findings.is_empty() => Ok(()),
            Ok(findings) => {
                Err(self.broken("nodes_sound", format!("the feed does not fold into the state: {findings:?}")))
            }
            Err(error) => Err(self.broken("opens", error.to_string())),
        }
    }
}

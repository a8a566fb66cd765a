//! The node on its disk, its callers, and the notebook that models its stock.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use prost::Message;
use stockmesh_node::engine::{Engine, Group, Opened, open};
use stockmesh_node::store::{Mark, Store};
use stockmesh_node_core::command::Command;
use stockmesh_node_core::{
    Allocation, Answer, Archive, BodyHash, Context, GrantPolicy, Identity, Key, RequestStamp, Standing,
};
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{EntryBody, FeedEntry};
use stockmesh_types::{Epoch, Group as GroupId, LogTime, NodeId, Principal, Reason};

use super::Step;
use super::common::*;
use super::disk::LossyStore;
use super::histories::draw::{Dice, Kind, Numbers, draw_one_of};
use super::histories::notebook::{Doc, Notebook};
use super::histories::tally::Tally;
use super::histories::{self, HOUR, policy, rules, site_policy};
use super::network::{Peer, Wire};

/// A request, and its answer once it was given.
#[derive(Clone, Debug)]
struct Asked {
    stamp: RequestStamp,
    command: Command,
    answer: Option<Answer>,
}

/// A group that is executed but not yet answered.
struct UnderWay {
    group: Group,
    /// Requests that it answers.
    answers: Vec<(usize, Answer)>,
    /// The notebook, including this group.
    book: Notebook,
    synced: bool,
}

pub struct World<'a> {
    policy: GrantPolicy,
    disk: LossyStore,
    engine: Engine,
    mark: Option<Mark>,
    /// The open group's requests and answers.
    open: Vec<(usize, Answer)>,
    under_way: VecDeque<UnderWay>,
    book: Notebook,
    /// As of the last group that was answered.
    answered: Notebook,
    asked: Vec<Asked>,
    /// Everything that was shown to links.
    shown: Vec<FeedEntry>,
    numbers: Numbers,
    now: i64,
    tally: &'a Tally,
    peer: Peer,
    up: Wire,
    down: Wire,
}

fn identity() -> Identity {
    Identity { group: GroupId(1), node: NodeId::new("dc-1").unwrap(), epoch: Epoch(1) }
}

fn start(disk: &LossyStore, policy: GrantPolicy, mark: Option<Mark>) -> Engine {
    let mut engine = match open(Arc::new(disk.clone()), identity(), policy, mark) {
        Ok(Opened::Ready(engine)) => *engine,
        Ok(Opened::Recovering(_, reason)) => panic!("recovering after a crash: {reason}"),
        Err(error) => panic!("the store does not open: {error}"),
    };
    engine.set_rules(rules());
    engine.set_site_policy(site_policy());
    engine
}

impl<'a> World<'a> {
    pub fn new(floor: i64, walk_in_reserve: i64, tally: &'a Tally) -> Self {
        let policy = policy(floor, walk_in_reserve);
        let disk = LossyStore::default();
        let mut engine = start(&disk, policy, None);
        let peer = Peer::new();
        let now = LogTime(NOON);
        engine.follow(now, now.date(), peer.feed(), &peer.entries).unwrap();
        let group = engine.take_group().unwrap().unwrap();
        disk.write(&group.batch).unwrap();
        disk.sync().unwrap();
        Self {
            policy,
            disk,
            engine,
            mark: Some(group.mark),
            open: Vec::new(),
            under_way: VecDeque::new(),
            book: Notebook::new(NOON, policy),
            answered: Notebook::new(NOON, policy),
            asked: Vec::new(),
            shown: Vec::new(),
            numbers: Numbers::default(),
            now: NOON,
            tally,
            peer,
            up: Wire::default(),
            down: Wire::default(),
        }
    }

    fn context(&self, request: Option<RequestStamp>) -> Context {
        let now = LogTime(self.now);
        Context {
            now,
            business_date: now.date(),
            principal: Principal::insecure(),
            standing: Standing::Routine,
            request,
            checks: stockmesh_node_core::Checks::default(),
        }
    }

    fn known(&self, n: u64) -> Option<Allocation> {
        let overlay = self.engine.archive();
        (&overlay as &dyn Archive).allocation(allocation(n))
    }

    /// Draws a command and sends it. The node must accept or refuse it as the notebook does, even if the answer is never sent.
    fn ask(&mut self, kinds: [Kind; 3], dice: Dice) {
        self.book.now = self.now;
        let Some(command) = draw_one_of(kinds, dice, &self.book, &mut self.numbers) else { return };
        let id = request_id(self.now, self.asked.len() as u64 + 1);
        let stamp = RequestStamp { id, body: BodyHash([1; 16]) };
        // Commands of the node itself are no requests: nobody repeats them.
        let is_request = !matches!(Kind::of(&command), Kind::ReviewGrants | Kind::EndBusinessDay);
        if is_request {
            self.asked.push(Asked { stamp, command: command.clone(), answer: None });
        }
        let after = self.book.ask(self.now, &command);
        let got = self.engine.handle(&self.context(is_request.then_some(stamp)), command.clone());
        self.tally.note(Kind::of(&command), got.as_ref().err().map(|reject| reject.reason.code()));
        assert_eq!(got.is_ok(), after.is_some(), "{command:?}: {got:?}");
        if let (Ok(answer), Some(after)) = (got, after) {
            self.book = after;
            self.book.ended_at(self.engine.head().seq);
            if is_request {
                self.open.push((self.asked.len() - 1, answer));
            }
        }
    }

    pub fn take(&mut self, step: &Step) {
        match *step {
            Step::Ask(kinds, dice) => self.ask(kinds, dice),
            Step::Say(say, dice) => self.peer.coordinator.say(say, dice),
            Step::Repeat(n) => self.repeat(n),
            Step::Wait(hours) => self.now += hours * HOUR,
            Step::Write => self.write(),
            Step::Sync => self.sync(),
            Step::MarkAndAnswer => self.mark_and_answer(),
            Step::MarkAndDie => {
                let synced = self.under_way.iter().rev().find(|under_way| under_way.synced);
                if let Some(mark) = synced.map(|under_way| under_way.group.mark) {
                    self.mark = Some(mark);
                }
                self.crash(0);
            }
            Step::Crash(kept) => self.crash(kept),
            Step::Send(up, count) => self.send(up, count),
            Step::Deliver(up, n, again) => self.deliver(up, n, again),
            Step::Calm => self.exchange(),
            Step::Lose(up, n) => drop(if up { self.up.deliver(n, false) } else { self.down.deliver(n, false) }),
        }
        self.peer.speak();
    }

    /// Whether the node still remembers a request, judging by the time in its id.
    fn is_remembered(&self, stamp: &RequestStamp) -> bool {
        stamp.id.time_ms() >= self.now - 24 * HOUR
    }

    /// Repeats a request. An earlier answer must be given again, and nothing may happen twice.
    fn repeat(&mut self, n: usize) {
        if self.asked.is_empty() {
            return;
        }
        let n = self.asked.len() - 1 - n % self.asked.len();
        let Asked { stamp, command, answer } = self.asked[n].clone();
        if !self.is_remembered(&stamp) {
            return;
        }
        let head = self.engine.head();
        let took_effect = self.engine.archive().get(&Key::Request(stamp.id).encode()).is_some();
        assert!(took_effect || answer.is_none(), "a request that was answered is forgotten");
        if !took_effect {
            // It was refused, or its effect was lost with a crash: whoever asked asks anew.
            return;
        }
        let repeated = self.engine.handle(&self.context(Some(stamp)), command).expect("the first answer");
        assert_eq!(self.engine.head(), head, "a repeat took effect");
        if let Some(answer) = answer {
            assert_eq!(repeated, answer, "another answer than the first");
        }
    }

    fn write(&mut self) {
        let Some(group) = self.engine.take_group().unwrap() else { return };
        self.disk.write(&group.batch).unwrap();
        let answers = std::mem::take(&mut self.open);
        self.under_way.push_back(UnderWay { group, answers, book: self.book.clone(), synced: false });
    }

    fn sync(&mut self) {
        self.disk.sync().unwrap();
        self.under_way.iter_mut().for_each(|under_way| under_way.synced = true);
    }

    fn mark_and_answer(&mut self) {
        while self.under_way.front().is_some_and(|under_way| under_way.synced) {
            let Some(UnderWay { group, answers, book, .. }) = self.under_way.pop_front() else { return };
            self.mark = Some(group.mark);
            for (n, answer) in answers {
                self.asked[n].answer = Some(answer);
            }
            self.shown.extend(group.entries);
            self.answered = book;
        }
    }

    fn crash(&mut self, kept: usize) {
        let kept = kept.min(self.disk.unsynced());
        self.disk.crash(kept);
        let synced = self.under_way.iter().filter(|under_way| under_way.synced).count();
        // Groups that survived took effect: their entries show to links after the restart, though nobody was answered.
        let mut book = self.answered.clone();
        for UnderWay { group, book: with_it, .. } in self.under_way.drain(..).take(synced + kept) {
            self.shown.extend(group.entries);
            book = with_it;
        }
        self.book = book.clone();
        self.answered = book;
        self.open.clear();
        self.engine = start(&self.disk, self.policy, self.mark);
        assert_eq!(
            self.engine.head().seq,
            self.shown.len() as u64,
            "the store has what was shown, and what was written"
        );
        self.mark = Some(Mark { epoch: 1, head: self.engine.head() });
        // Links dial anew.
        self.up.clear();
        self.down.clear();
        for asked in self.asked.clone() {
            if let Some(answer) = asked.answer.filter(|_| self.is_remembered(&asked.stamp)) {
                let again = self.engine.handle(&self.context(Some(asked.stamp)), asked.command).expect("remembered");
                assert_eq!(again, answer, "what was answered is lost");
            }
        }
    }

    fn send(&mut self, up: bool, count: usize) {
        if up {
            let from = usize::try_from(self.peer.heard.seq).unwrap();
            self.up.send(self.shown.iter().skip(from).take(count).cloned().collect());
        } else {
            let from = usize::try_from(self.engine.cursor(self.peer.feed()).unwrap().seq).unwrap();
            self.down.send(self.peer.entries.iter().skip(from).take(count).cloned().collect());
        }
    }

    fn deliver(&mut self, up: bool, n: usize, again: bool) {
        if up {
            let entries = self.up.deliver(n, again);
            let feed = self.engine.feed().clone();
            self.peer.hear(&feed, &entries);
        } else {
            let entries = self.down.deliver(n, again);
            self.follow(&entries);
        }
    }

    /// Delivers the coordinator's entries. Records each applied entry and the feed's head after it, because people who count may have looked between
    /// any two entries.
    fn follow(&mut self, entries: &[FeedEntry]) {
        let now = LogTime(self.now);
        for entry in entries {
            let before = self.engine.cursor(self.peer.feed()).unwrap().seq;
            match self.engine.follow(now, now.date(), self.peer.feed(), std::slice::from_ref(entry)) {
                Err(reject) if reject.reason != Reason::FeedGap => {
                    panic!("a correct coordinator's work was refused: {reject}")
                }
                Err(_) => return,
                Ok(head) if head.seq == before => continue,
                Ok(_) => {}
            }
            let fact = EntryBody::decode(entry.body.clone()).unwrap().fact.unwrap();
            self.tally.note(Kind::FollowCoordinator, None);
            self.book = self.book.follow(self.now, &fact);
            self.book.ended_at(self.engine.head().seq);
        }
    }

    pub fn check(&self) {
        let state = self.engine.state();
        // I2, I5 and I6 are what `flaw` says, in words.
        assert_eq!(state.flaw(), None);
        histories::check::same(state, &self.book);
        histories::check::rights(state, &self.peer.coordinator);
        for (n, job) in self.book.jobs.iter().filter(|(_, job)| job.left() > 0) {
            let known = state.open_allocation(allocation(*n)).expect("accepted, and open");
            histories::check::work(known, job, &self.peer.coordinator.allocations[n]);
        }
        // A message leaves after the sync of what it says: nobody knows more than the disk has.
        assert!(self.peer.heard.seq <= self.shown.len() as u64, "I7");
    }

    /// Writes and answers everything, and delivers each side's entries so far to the other side.
    fn exchange(&mut self) {
        self.write();
        self.sync();
        self.mark_and_answer();
        let unheard = usize::try_from(self.peer.heard.seq).unwrap();
        self.peer.hear(self.engine.feed(), &self.shown[unheard..]);
        self.peer.speak();
        let done = usize::try_from(self.engine.cursor(self.peer.feed()).unwrap().seq).unwrap();
        let entries = self.peer.entries[done..].to_vec();
        self.follow(&entries);
    }

    /// Everything becomes durable and is delivered; both sides agree, and the feed folds into the state.
    pub fn settle(&mut self) {
        while {
            self.exchange();
            self.check();
            let cursor = self.engine.cursor(self.peer.feed()).unwrap();
            let unsaid = self.peer.heard.seq < self.engine.head().seq;
            unsaid || cursor != self.peer.head() || !self.under_way.is_empty()
        } {}
        histories::check::agreed(self.engine.state(), &self.peer.coordinator);
        for (n, promised) in &self.peer.coordinator.allocations {
            let known = self.known(*n).expect("accepted");
            histories::check::work(&known, &self.book.jobs[n], promised);
            assert_eq!((known.shipped, known.cancelled), (promised.shipped, promised.cancelled), "I5: {n}");
        }
        self.check_feed();
        let mut verification = self.engine.begin_verification().unwrap();
        verification.run(&self.disk, self.engine.head().seq / 2).unwrap();
        assert_eq!(verification.finish(&self.engine).findings, [""; 0], "the feed does not fold into the state");
    }

    /// I7: each document was booked once.
    fn check_feed(&self) {
        let mut head = Head::START;
        let mut booked: BTreeMap<(Doc, String), usize> = BTreeMap::new();
        for entry in &self.shown {
            head.accept(self.engine.feed(), entry).expect("one chain");
            let fact = EntryBody::decode(entry.body.clone()).unwrap().fact;
            let (kind, document) = match fact {
                Some(Fact::StockReceived(fact)) => (Doc::Receipt, fact.receipt_id),
                Some(Fact::SoldAtCounter(fact)) => (Doc::Sale, fact.sale_id),
                Some(Fact::SaleRecorded(fact)) => (Doc::Sale, fact.sale.expect("its sale").sale_id),
                Some(Fact::TransferReceived(fact)) => (Doc::Receipt, fact.receipt_id),
                Some(Fact::TransferShipped(fact)) => (Doc::Shipment, fact.shipment_id),
                Some(Fact::ShipmentDispatched(fact)) => (Doc::Shipment, fact.shipment_id),
                Some(Fact::ReturnReceived(fact)) => (Doc::Return, fact.return_id),
                _ => continue,
            };
            *booked.entry((kind, document)).or_default() += 1;
        }
        assert!(booked.values().all(|count| *count == 1), "a document was booked twice");
        assert_eq!(head, self.engine.head());
    }
}

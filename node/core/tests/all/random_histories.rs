//! Tests random histories of all commands of one node, over lagging feeds. The histories run against a reference model (the notebook) and a small,
//! correct coordinator.
//!
//! After every step, the node must accept and refuse exactly as the notebook does. Its stock, rights, lots, bins, serial numbers and exceptions must
//! match the notebook's. I2, I4, I5 and I6 (ARCHITECTURE.md) must hold. Work of a correct coordinator is never refused. A node that is killed and
//! rebuilt from its written keys must have the same state. At the end everything is delivered, and both sides must agree. Prints the outcomes of each
//! command (`--nocapture`).

use std::collections::BTreeMap;

use proptest::prelude::*;
use stockmesh_node_core::command::{Command, Work};
use stockmesh_node_core::{Answer, Context, Standing};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_types::{Principal, PrincipalKind, Reject, StockKey};

use crate::common::*;
use crate::histories;
use crate::histories::coordinator::{Coordinator, Say};
use crate::histories::draw::{Dice, Kind, Numbers, draw_one_of};
use crate::histories::notebook::{Giver, Notebook};
use crate::histories::run::{run, say};
use crate::histories::tally::Tally;
use crate::histories::{HOUR, policy, rules, site_policy};

#[derive(Clone, Debug)]
enum Step {
    Ask([Kind; 3], Dice),
    Say(Say, [u16; 3]),
    ToCoordinator(usize),
    ToNode(usize),
    Wait(i64),
    Crash,
}

fn step() -> impl Strategy<Value = Step> {
    let dice = any::<[u16; 4]>();
    let kind = || prop::sample::select(Kind::weighted());
    let commands = ([kind(), kind(), kind()], dice).prop_map(|(kinds, dice)| Step::Ask(kinds, dice));
    prop_oneof![
        16 => commands,
        6 => (say(), any::<[u16; 3]>()).prop_map(|(say, dice)| Step::Say(say, dice)),
        4 => (1..6_usize).prop_map(Step::ToCoordinator),
        4 => (1..6_usize).prop_map(Step::ToNode),
        1 => (1..20_i64).prop_map(Step::Wait),
        1 => Just(Step::Crash),
    ]
}

struct World<'a> {
    node: TestNode,
    book: Notebook,
    coordinator: Coordinator,
    numbers: Numbers,
    tally: &'a Tally,
    /// Shortfalls as reported last, and entries read for them.
    reported: BTreeMap<StockKey, i64>,
    read: usize,
}

impl<'a> World<'a> {
    fn new(floor: i64, walk_in_reserve: i64, tally: &'a Tally) -> Self {
        let policy = policy(floor, walk_in_reserve);
        let mut node = TestNode::new(policy);
        node.state.set_rules(rules());
        node.state.set_site_policy(site_policy());
        let mut coordinator = Coordinator::default();
        coordinator.range();
        let book = Notebook::new(NOON, policy);
        let mut world =
            Self { node, book, coordinator, numbers: Numbers::default(), tally, reported: BTreeMap::new(), read: 0 };
        world.tell_node(usize::MAX);
        world
    }

    fn take(&mut self, step: &Step) {
        match *step {
            Step::Ask(kinds, dice) => self.ask(kinds, dice),
            Step::Say(say, dice) => self.coordinator.say(say, dice),
            Step::ToCoordinator(count) => self.tell_coordinator(count),
            Step::ToNode(count) => self.tell_node(count),
            Step::Wait(hours) => self.node.now += hours * HOUR,
            Step::Crash => {
                let mut reloaded = self.node.reloaded();
                reloaded.set_rules(rules());
                reloaded.set_site_policy(site_policy());
                assert_eq!(reloaded, self.node.state, "what was written is not the state");
                self.node.state = reloaded;
            }
        }
    }

    /// Draws a command and sends it. The node must accept or refuse it as the notebook does.
    fn ask(&mut self, kinds: [Kind; 3], dice: Dice) {
        self.book.now = self.node.now;
        let Some(command) = draw_one_of(kinds, dice, &self.book, &mut self.numbers) else { return };
        self.give(&command, dice);
        let after = self.book.ask(self.node.now, &command);
        let (outsider, worth) = (self.by_an_outsider(command.clone()), self.worth(&self.book));
        let got = self.node.ask(command.clone());
        // A heavier piece goes to the customer: the weight tolerance bounds it.
        let guarded = outsider.is_err() || matches!(command, Command::PickWeighed(_));
        assert!(
            guarded || self.worth(after.as_ref().unwrap_or(&self.book)) == worth,
            "{command:?} changes what stock is worth, and anybody may give it: say so in node/core/src/corrections/effect.rs"
        );
        self.tally.note(Kind::of(&command), got.as_ref().err().map(|reject| reject.reason.code()));
        assert_eq!(got.is_ok(), after.is_some(), "{command:?}: {got:?}");
        if let Some(after) = after {
            self.book = after;
            self.book.ended_at(self.node.entries.len() as u64);
        }
    }

    /// Chooses a command's caller: mostly a manager, occasionally an associate. Associates never count here.
    fn give(&mut self, command: &Command, dice: Dice) {
        let counts = matches!(command, Command::RecordCount(_));
        let associate = !counts && dice[3] % 5 == 1;
        (self.book.giver, self.node.standing) =
            if associate { (Giver::Associate, Standing::Associate) } else { (Giver::Manager, Standing::Manager) };
        self.node.principal = match associate {
            true => Principal { kind: PrincipalKind::User, id: "ann".into() },
            false => Principal::insecure(),
        };
    }

    /// The answer that an outsider, such as an operator, would get.
    fn by_an_outsider(&self, command: Command) -> Result<Answer, Reject> {
        let context = Context { standing: Standing::Outsider, ..self.node.context(None) };
        self.node.state.check(&context, command, &Kept(&self.node.stored))
    }

    /// Units that came or went without a counterpart when they were booked. Anybody's receipt may reverse a gain, but only as the notebook does.
    fn worth(&self, book: &Notebook) -> BTreeMap<StockKey, (i64, i64)> {
        let delivered = |key: &StockKey| book.delivered.get(key).copied().unwrap_or(0);
        let totals = self
            .node
            .state
            .cells()
            .map(|(key, cell)| (key.clone(), (cell.adjusted_total + delivered(key), cell.disposed_total)));
        totals.filter(|(_, totals)| *totals != (0, 0)).collect()
    }

    fn tell_coordinator(&mut self, count: usize) {
        for _ in 0..count {
            let Some(entry) = self.node.entries.get(self.coordinator.heard) else { return };
            let fact = entry.fact.clone().expect("every entry says something");
            self.coordinator.heard += 1;
            self.coordinator.hear(&fact);
        }
    }

    fn tell_node(&mut self, count: usize) {
        for _ in 0..count {
            let Some(fact) = self.coordinator.outbox.pop_front() else { return };
            let work = Work::from_fact(Some(&fact)).unwrap();
            self.node.follow(work).unwrap_or_else(|reject| panic!("{fact:?} was refused: {reject}"));
            self.tally.note(Kind::FollowCoordinator, None);
            self.book = self.book.follow(self.node.now, &fact);
            self.book.ended_at(self.node.entries.len() as u64);
        }
    }

    fn check(&mut self) {
        for fact in self.node.entries[self.read..].iter().filter_map(|entry| entry.fact.as_ref()) {
            if let Fact::ShortfallReported(fact) = fact {
                let key = stockmesh_proto::convert::stock_key(&fact.stock_key, "stock_key").unwrap();
                self.reported.insert(key, fact.level);
            }
        }
        self.read = self.node.entries.len();
        // I2, I6 and the allocations' part of I5 are what `flaw` says, in words; here they are held against the notebook as well.
        assert_eq!(self.node.state.flaw(), None);
        histories::check::same(&self.node.state, &self.book);
        histories::check::rights(&self.node.state, &self.coordinator);
        for (n, job) in &self.book.jobs {
            let known = self.node.known(*n).expect("accepted");
            histories::check::work(&known, job, &self.coordinator.allocations[n]);
        }
        for (key, shelf) in &self.book.shelves {
            let level = self.reported.get(key).copied().unwrap_or(0);
            assert_eq!(level, (shelf.promised - shelf.sellable).max(0), "I2: shortfall of {key}");
        }
    }

    /// Delivers everything both ways, then checks that both sides agree and that no resolvable shortfall remains.
    fn settle(&mut self) {
        while self.coordinator.heard < self.node.entries.len() || !self.coordinator.outbox.is_empty() {
            self.tell_coordinator(usize::MAX);
            self.tell_node(usize::MAX);
            self.check();
        }
        histories::check::agreed(&self.node.state, &self.coordinator);
    }
}

#[test]
fn a_node_does_what_its_notebook_says() {
    let tally = Tally::default();
    run(100, step(), 240, |floor, walk_in_reserve, steps| {
        let mut world = World::new(floor, walk_in_reserve, &tally);
        for step in &steps {
            world.take(step);
            world.check();
        }
        world.settle();
    });
    tally.show();
}

//! Tests random histories of a node's engine on a disk that loses unsynced writes. The feeds to and from the coordinator run over a network that
//! loses, duplicates and reorders messages.
//!
//! A crash may come between any two stages of a group: executed, written, synced, marked, published. Another group may be written after it. Synced
//! groups survive, and so does any prefix of the written groups. After every step and restart, the test checks that the store opens, that answered
//! and published changes are there, and that repeated requests get the same answers. It also checks invariants I2 to I7, and compares the node's
//! stock with an independent model, the notebook. At the end, when everything is delivered, both sides agree and the feed folds into the state.
//! Results of all commands are printed (`--nocapture`).
//!
//! `PROPTEST_CASES=100000 cargo test --release -p stockmesh-node --test all random_histories::` is the long run.

#[path = "../../../core/tests/all/common.rs"]
mod common;
mod disk;
#[path = "../../../core/tests/all/histories/mod.rs"]
mod histories;
mod network;
mod world;

use histories::coordinator::Say;
use histories::draw::{Dice, Kind};
use histories::run::{run, say};
use histories::tally::Tally;
use proptest::prelude::*;
use world::World;

/// A step of a history.
#[derive(Clone, Debug)]
pub(crate) enum Step {
    /// Sends the first of these kinds of request that has something to act on.
    Ask([Kind; 3], Dice),
    /// The coordinator sends an unprompted fact.
    Say(Say, [u16; 3]),
    /// Sends an earlier request again.
    Repeat(usize),
    /// Hours pass.
    Wait(i64),
    /// The open group is closed and written.
    Write,
    /// Written groups are synced.
    Sync,
    /// Synced groups are marked, then answered and shown.
    MarkAndAnswer,
    /// The marker is written, possibly torn, and the process dies before it answers.
    MarkAndDie,
    /// The machine stops. This many of the written but unsynced groups survive.
    Crash(usize),
    /// Sends a message to the coordinator or to the node, with this many entries from the reader's assumed position.
    Send(bool, usize),
    /// Delivers the nth message in flight. A duplicated message also stays in flight.
    Deliver(bool, usize, bool),
    /// A message is lost.
    Lose(bool, usize),
    /// A period without faults: everything is written and answered, and both sides hear each other.
    Calm,
}

fn step() -> impl Strategy<Value = Step> {
    let kind = || prop::sample::select(Kind::weighted());
    let commands = prop_oneof![
        16 => ([kind(), kind(), kind()], any::<Dice>()).prop_map(|(kinds, dice)| Step::Ask(kinds, dice)),
        2 => (0..8_usize).prop_map(Step::Repeat),
        1 => (1..20_i64).prop_map(Step::Wait),
        6 => (say(), any::<[u16; 3]>()).prop_map(|(say, dice)| Step::Say(say, dice)),
    ];
    let disk = prop_oneof![
        6 => Just(Step::Write),
        5 => Just(Step::Sync),
        5 => Just(Step::MarkAndAnswer),
        1 => Just(Step::MarkAndDie),
        1 => (0..4_usize).prop_map(Step::Crash),
    ];
    let network = prop_oneof![
        4 => (any::<bool>(), 1..6_usize).prop_map(|(up, count)| Step::Send(up, count)),
        6 => (any::<bool>(), 0..4_usize, prop::bool::weighted(0.3)).prop_map(|(up, n, again)| Step::Deliver(up, n, again)),
        1 => (any::<bool>(), 0..4_usize).prop_map(|(up, n)| Step::Lose(up, n)),
        3 => Just(Step::Calm),
    ];
    prop_oneof![8 => commands, 4 => disk, 4 => network]
}

#[test]
fn whatever_stops_the_machine_nothing_is_lost_and_nothing_happens_twice() {
    let tally = Tally::default();
    run(80, step(), 320, |floor, walk_in_reserve, steps| {
        let mut world = World::new(floor, walk_in_reserve, &tally);
        for step in &steps {
            world.take(step);
            world.check();
        }
        world.settle();
    });
    tally.show();
}

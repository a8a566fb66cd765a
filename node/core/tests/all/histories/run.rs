//! Generates and runs random histories.

use std::fmt::Debug;

use proptest::prelude::*;
use proptest::test_runner::{FileFailurePersistence, RngAlgorithm, TestRng, TestRunner};

use super::coordinator::Say;

/// Facts that the coordinator sends of its own accord, by weight.
pub fn say() -> impl Strategy<Value = Say> {
    prop_oneof![
        8 => Just(Say::Promise),
        2 => Just(Say::RequestCancel),
        1 => Just(Say::GiveBack),
        3 => Just(Say::Announce),
        1 => Just(Say::Claim),
        1 => Just(Say::CloseInbound),
        1 => Just(Say::SetPolicy),
        1 => Just(Say::RangeAgain),
    ]
}

/// Runs `test` on a node's floor, its walk-in reserve and up to `most` steps. Runs `quick` cases, or `PROPTEST_CASES` if set. The quick run is
/// deterministic, so that its coverage is known; a long run differs each time.
pub fn run<S: Strategy>(quick: u32, step: S, most: usize, test: impl Fn(i64, i64, Vec<S::Value>))
where
    S::Value: Clone + Debug,
{
    let is_long = std::env::var_os("PROPTEST_CASES").is_some();
    let default = ProptestConfig::default();
    let config = ProptestConfig {
        cases: if is_long { default.cases } else { quick },
        failure_persistence: Some(Box::new(FileFailurePersistence::Direct("tests/all/random_histories/failures"))),
        ..default
    };
    let mut runner = if is_long {
        TestRunner::new(config)
    } else {
        TestRunner::new_with_rng(config, TestRng::deterministic_rng(RngAlgorithm::ChaCha))
    };
    let histories = (0..3_i64, 0..2_i64, prop::collection::vec(step, 1..most));
    let ran = runner.run(&histories, |(floor, walk_in_reserve, steps)| {
        test(floor, walk_in_reserve, steps);
        Ok(())
    });
    ran.unwrap_or_else(|failure| panic!("{failure}"));
}

//! Log time (the latest timestamp in the Raft log) is never ahead of true time by more than the allowed clock skew, whatever a single clock does.

use super::super::world::World;
use super::super::{Broken, Checked};

/// The tolerance of clocks, and the error of a comparison.
const AHEAD_MS: i64 = 600;

pub(super) fn check(world: &World) -> Checked {
    let ahead = world.committed.log_time().0 - world.true_ms();
    if ahead > AHEAD_MS {
        return Err(Broken { invariant: "log_time_true", what: format!("log time is {ahead} ms ahead of true time") });
    }
    Ok(())
}

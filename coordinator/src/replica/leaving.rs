//! How a removed replica leaves its group.
//!
//! A change of several members ends with an entry that a majority of the old members must also hold. A departing member may be the first to learn
//! that this entry is committed. Until the others learn it too, they elect by the old configuration. If the departing member stopped at once and
//! another member failed, they could never elect a leader. So a removed replica stays and votes until a majority of the voters knows of its removal.

use std::collections::BTreeSet;

/// Most election timeouts that a removed replica stays after the first refusal. The members that it knows may be gone for good.
const PATIENCE: usize = 100;

/// Peers that refused this replica because it was removed.
#[derive(Debug, Default)]
pub(super) struct Leaving {
    refused_by: BTreeSet<u64>,
    ticks: usize,
}

impl Leaving {
    pub(super) fn tick(&mut self) {
        self.ticks += usize::from(!self.refused_by.is_empty());
    }

    /// Records a peer's refusal. Returns true if this replica's vote is no longer needed.
    pub(super) fn refused(&mut self, peer: u64, voters: &[u64], election_ticks: usize) -> bool {
        self.refused_by.insert(peer);
        let know = voters.iter().filter(|id| self.refused_by.contains(id)).count();
        2 * know > voters.len() || self.ticks >= PATIENCE * election_ticks
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_removed_replica_stays_until_a_majority_knows() {
        let mut leaving = Leaving::default();
        assert!(!leaving.refused(1, &[1, 3, 4, 5], 10));
        assert!(!leaving.refused(1, &[1, 3, 4, 5], 10), "the same one again");
        assert!(!leaving.refused(4, &[1, 3, 4, 5], 10));
        assert!(leaving.refused(5, &[1, 3, 4, 5], 10));
    }

    #[test]
    fn it_does_not_wait_for_ever_for_members_that_are_gone() {
        let mut leaving = Leaving::default();
        (0..5_000).for_each(|_| leaving.tick());
        assert!(!leaving.refused(9, &[1, 2, 3], 10), "time counts from the first refusal on");
        (0..999).for_each(|_| leaving.tick());
        assert!(!leaving.refused(9, &[1, 2, 3], 10));
        leaving.tick();
        assert!(leaving.refused(9, &[1, 2, 3], 10));
    }
}

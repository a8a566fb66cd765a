//! Proposals in flight: matches a committed entry with its waiting call.
//!
//! Raft drops proposals silently when leadership changes. So every proposal has a unique number, carried in the entry's context. A proposal is
//! given up as *unknown* as soon as this replica stops leading the term in which it was made.

use std::collections::BTreeMap;

/// First number of membership changes. They have their own range, because the leader gathers commands under the next proposal number and needs that
/// number to stay unused.
const CHANGES: u64 = 1 << 63;

pub(super) struct Proposals {
    proposer: u64,
    next: u64,
    next_change: u64,
    /// Index and term of each proposal, by number. Bounded by Raft's limit on uncommitted bytes.
    waiting: BTreeMap<u64, (u64, u64)>,
}

impl Proposals {
    pub(super) fn new(proposer: u64) -> Self {
        Self { proposer, next: 1, next_change: CHANGES, waiting: BTreeMap::new() }
    }

    pub(super) fn next(&self) -> u64 {
        self.next
    }

    pub(super) fn next_change(&self) -> u64 {
        self.next_change
    }

    /// Context that travels with the entry.
    pub(super) fn context(&self, number: u64) -> Vec<u8> {
        [self.proposer.to_be_bytes(), number.to_be_bytes()].concat()
    }

    pub(super) fn began(&mut self, number: u64, index: u64, term: u64) {
        let counter = if number >= CHANGES { &mut self.next_change } else { &mut self.next };
        *counter = number + 1;
        self.waiting.insert(number, (index, term));
    }

    /// The number of the waiting proposal that this committed entry matches, if any. Numbers restart with each process. The term identifies entries
    /// from an earlier process, because leading again takes a new term.
    pub(super) fn committed(&mut self, context: &[u8], index: u64, term: u64) -> Option<u64> {
        let (proposer, number) = context.split_at_checked(8)?;
        if proposer != self.proposer.to_be_bytes() {
            return None;
        }
        let number = u64::from_be_bytes(number.try_into().ok()?);
        if self.waiting.get(&number) != Some(&(index, term)) {
            return None;
        }
        self.waiting.remove(&number);
        Some(number)
    }

    pub(super) fn any_lost(&self, leads: bool, term: u64) -> bool {
        self.waiting.values().any(|(_, proposed_in)| !leads || *proposed_in != term)
    }

    /// Takes out proposals whose outcome this replica can't learn any more.
    pub(super) fn take_lost(&mut self, leads: bool, term: u64) -> Vec<u64> {
        let lost: Vec<u64> = self
            .waiting
            .iter()
            .filter(|(_, (_, proposed_in))| !leads || *proposed_in != term)
            .map(|(number, _)| *number)
            .collect();
        for number in &lost {
            self.waiting.remove(number);
        }
        lost
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_is_matched_by_proposer_number_index_and_term() {
        let mut ours = Proposals::new(1);
        ours.began(1, 10, 3);
        let context = ours.context(1);
        assert_eq!(Proposals::new(2).committed(&context, 10, 3), None, "another replica's");
        assert_eq!(ours.committed(&context, 10, 2), None, "an earlier life's");
        assert_eq!(ours.committed(&context, 9, 3), None, "another index");
        assert_eq!(ours.committed(b"", 10, 3), None, "an entry without a context");
        assert_eq!(ours.committed(&context, 10, 3), Some(1));
        assert_eq!(ours.committed(&context, 10, 3), None, "answered once");
    }

    #[test]
    fn proposals_of_a_term_that_is_over_are_given_up() {
        let mut ours = Proposals::new(1);
        ours.began(1, 10, 3);
        ours.began(2, 11, 3);
        assert!(!ours.any_lost(true, 3));
        assert!(ours.any_lost(false, 3) && ours.any_lost(true, 4));
        assert_eq!(ours.take_lost(true, 4), vec![1, 2]);
        assert!(!ours.any_lost(false, 9));
    }
}

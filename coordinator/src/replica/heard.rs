//! Tracks which members answered recently, in ticks. The leader checks this before a membership change.
//!
//! Raft has its own activity flag but clears it at every quorum check. Right after a check, every member seems silent.

use std::collections::BTreeMap;

/// Election timeouts after which a quiet member counts as silent. After as long, a leader has heard from every responsive member.
const PATIENCE: u64 = 2;

/// See the module.
#[derive(Debug)]
pub(super) struct Heard {
    patience: u64,
    ticks: u64,
    /// The tick at which each member was last heard.
    last: BTreeMap<u64, u64>,
    /// The term that this replica leads, and the tick at which it became leader.
    leads: Option<(u64, u64)>,
}

impl Heard {
    pub(super) fn new(election_ticks: usize) -> Self {
        Self { patience: PATIENCE * election_ticks as u64, ticks: 0, last: BTreeMap::new(), leads: None }
    }

    /// Counts a tick. `term` is the term that this replica leads, if any.
    pub(super) fn tick(&mut self, term: Option<u64>) {
        self.ticks += 1;
        self.leads = term.map(|term| match self.leads {
            Some((led, since)) if led == term => (term, since),
            _ => (term, self.ticks),
        });
        let since = self.ticks.saturating_sub(self.patience);
        self.last.retain(|_, last| *last >= since);
    }

    /// A message came from a peer.
    pub(super) fn from(&mut self, peer: u64) {
        self.last.insert(peer, self.ticks);
    }

    pub(super) fn lately(&self, peer: u64) -> bool {
        self.last.contains_key(&peer)
    }

    /// Whether this replica has led `term` long enough to have heard from every responsive member.
    pub(super) fn everyone(&self, term: u64) -> bool {
        self.leads.is_some_and(|(led, since)| led == term && self.ticks - since >= self.patience)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_says_nothing_is_silent_and_a_new_leader_waits_before_it_says_so() {
        let mut heard = Heard::new(4);
        heard.tick(None);
        heard.from(2);
        for tick in 0..8 {
            assert!(heard.lately(2) && !heard.everyone(7), "{tick}");
            heard.tick(Some(7));
        }
        heard.tick(Some(7));
        assert!(!heard.lately(2) && heard.everyone(7));
        heard.tick(Some(8));
        assert!(!heard.everyone(8), "another term");
    }
}

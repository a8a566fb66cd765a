//! The leader's check before a membership change: the group must still be able to make progress afterwards.

use raft::{ProgressState, Storage};

use super::Replica;
use super::members::{Change, ChangeError};

/// A learner is promoted when it lacks no more entries than this.
const PROMOTE_WITHIN: u64 = 1_000;

impl<L: Storage> Replica<L> {
    /// Proposes a membership change. The result is [`super::Effect::MembersChanged`] with the returned number, or [`super::Effect::Unknown`]. `None`:
    /// the change is already in effect.
    ///
    /// # Errors
    /// [`ChangeError`]; nothing was appended.
    pub fn change(&mut self, change: &Change) -> Result<Option<u64>, ChangeError> {
        let me = self.node.raft.id;
        if !self.leads() {
            return Err(ChangeError::NotLeader);
        }
        let leaves = match change {
            Change::Remove { id } => Some(*id),
            Change::Promote { instead_of, .. } => *instead_of,
            Change::Add { .. } | Change::Move { .. } | Change::Met { .. } => None,
        };
        let Some(planned) = self.members.plan(change)? else { return Ok(None) };
        if leaves == Some(me) {
            return Err(ChangeError::Leads(me));
        }
        if !self.settled() || self.hands_over() {
            return Err(ChangeError::Moving);
        }
        if self.node.raft.has_pending_conf() {
            return Err(ChangeError::Changing);
        }
        let joins = match change {
            Change::Promote { id, .. } => Some(*id),
            Change::Add { .. } | Change::Remove { .. } | Change::Move { .. } | Change::Met { .. } => None,
        };
        let checked = joins.map_or(Ok(()), |id| self.check_caught_up(id));
        let checked = checked.and_then(|()| leaves.map_or(Ok(()), |id| self.check_majority(id, joins)));
        if let Err(error) = checked {
            // One that has just begun to lead has not heard of everyone yet: whoever asks again gets an answer that holds.
            let knows = self.heard.everyone(self.node.raft.term);
            return Err(if knows { error } else { ChangeError::Moving });
        }
        let number = self.proposals.next_change();
        let context = self.proposals.context(number);
        self.node.propose_conf_change(context, planned.conf_change).map_err(|_| ChangeError::Busy)?;
        self.proposals.began(number, self.node.raft.raft_log.last_index(), self.node.raft.term);
        Ok(Some(number))
    }

    /// Refuses to remove a responsive voter if the remaining voters could not commit without it. No later command could repair that. A silent voter
    /// may always be removed.
    fn check_majority(&self, leaves: u64, joins: Option<u64>) -> Result<(), ChangeError> {
        if !self.members.is_voter(leaves) || !self.answers(leaves) {
            return Ok(());
        }
        let stay = self.members.conf.voters.iter().copied().filter(|id| *id != leaves).chain(joins);
        let (answer, mut silent): (Vec<u64>, Vec<u64>) = stay.partition(|id| self.answers(*id));
        let voters = answer.len() + silent.len();
        if answer.len() > voters / 2 {
            return Ok(());
        }
        silent.sort_unstable();
        Err(ChangeError::NoMajority { leaves, answer: answer.len(), voters, silent })
    }

    fn check_caught_up(&self, learner: u64) -> Result<(), ChangeError> {
        let met = self.members.directory.get(learner).is_some_and(|record| record.store.is_some());
        if !met {
            return Err(ChangeError::Behind(format!("member {learner} was never met: start it, and promote it then")));
        }
        let raft = &self.node.raft;
        let progress = raft.prs().get(learner).filter(|_| self.answers(learner));
        // A learner that is probed has acknowledged `matched` all the same. In an idle group the probing never ends.
        let matched = progress.map(|known| if known.state == ProgressState::Snapshot { 0 } else { known.matched });
        match matched {
            None => {
                Err(ChangeError::Behind(format!("member {learner} has not answered lately: promote it when it runs")))
            }
            Some(matched) if matched == 0 || matched + PROMOTE_WITHIN < raft.raft_log.committed => {
                Err(ChangeError::Behind(format!(
                    "member {learner} has {matched} of {} log entries: promote it when it has caught up",
                    raft.raft_log.committed
                )))
            }
            Some(_) => Ok(()),
        }
    }
}

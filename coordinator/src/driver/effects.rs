//! Carries out the replica's effects sequentially, in order.

use std::time::Instant;

use raft::eraftpb::MessageType;
use stockmesh_coordinator_core::Answer;

use super::telling::tell;
use super::{Driver, Peers};
use crate::fault::Fault;
use crate::leader::outcome_unknown;
use crate::machine::Landed;
use crate::replica::Effect;
use crate::storage::log::Write;
use crate::storage::snapshots::Place;

impl<P: Peers> Driver<P> {
    /// Runs the replica's turns: at least one, then more until the deadline `until` or until no work is left.
    pub(super) fn turns(&mut self, until: Option<Instant>) -> Result<(), Fault> {
        loop {
            // Fields apart, because a turn borrows the replica.
            let Self {
                replica,
                log,
                machine,
                snapshots,
                peers,
                leader,
                reads,
                changing,
                watched,
                transfers,
                snapshot_wanted,
                ..
            } = self;
            let Some(mut turn) = replica.turn() else { break };
            let state = machine.state();
            let mut unreachable = Vec::new();
            while let Some(effect) = turn.next()? {
                match effect {
                    Effect::Send(messages) => {
                        for message in messages {
                            let (to, is_snapshot) = (message.to, message.get_msg_type() == MessageType::MsgSnapshot);
                            let metadata = message.get_snapshot().get_metadata();
                            let place = Place { index: metadata.index, term: metadata.term };
                            if !peers.send(message) {
                                unreachable.push((to, is_snapshot));
                            } else if is_snapshot {
                                transfers.insert(to, (snapshots.hold(place), None));
                            }
                        }
                    }
                    Effect::Install(metadata) => {
                        let place = Place { index: metadata.index, term: metadata.term };
                        tracing::info!(index = place.index, term = place.term, "installing a snapshot");
                        let manifest = machine.install(snapshots, place)?;
                        log.offer_snapshot(manifest.announcement()?);
                        self.last_snapshot = place;
                        self.applied_bytes = 0;
                        self.snapshot_costs.installed(snapshots);
                        // The skipped entries may have erased words.
                        self.scrub.is_wanted = true;
                    }
                    Effect::Persist { snapshot, entries, hard_state, sync } => {
                        log.write(Write { snapshot, entries, hard_state }, sync)?;
                    }
                    Effect::Append { number, entries, hard_state } => log.write_behind(number, entries, hard_state)?,
                    Effect::PersistCommit(commit) => log.write_commit(commit)?,
                    Effect::MembersChanged { members, proposal } => {
                        tracing::info!(conf = ?members.conf, "the members changed");
                        *snapshot_wanted |= !members.conf.learners.is_empty();
                        watched.members_changed(self.identity.replica_id, &members);
                        // After the board has the change: the answer is read from there.
                        if let Some(reply) = proposal.and_then(|number| changing.remove(&number)) {
                            // A caller that has gone away needs no answer.
                            let _ = reply.send(Ok(()));
                        }
                        peers.members(&members);
                        transfers.retain(|peer, _| members.contains(*peer));
                    }
                    Effect::Apply(entries) => {
                        self.applied_bytes += entries.iter().map(|entry| entry.data.len() as u64).sum::<u64>();
                        let Landed { done, hashes } = machine.apply(&entries)?;
                        for (index, digest) in hashes {
                            watched.hashes.note(self.identity.replica_id, index, digest);
                        }
                        for done in done {
                            self.scrub.is_wanted |=
                                done.outcomes.iter().any(|outcome| matches!(outcome, Ok(Answer::NotesErased { .. })));
                            let Some(number) = done.proposal else { continue };
                            leader.landed(number, done.outcomes);
                        }
                    }
                    Effect::Unknown(numbers) => {
                        leader.unknown(&numbers);
                        for reply in numbers.iter().filter_map(|number| changing.remove(number)) {
                            let _ = reply.send(Err(outcome_unknown()));
                        }
                    }
                    Effect::Readable(tickets) => {
                        tickets.iter().for_each(|ticket| leader.confirmed(*ticket));
                        for reply in tickets.iter().filter_map(|ticket| reads.remove(ticket)) {
                            // A reader that has gone away needs no answer.
                            let _ = reply.send(Ok(()));
                        }
                    }
                }
                tell(leader.take_told(), &state);
            }
            for (peer, is_snapshot) in unreachable {
                self.replica.report_unreachable(peer);
                if is_snapshot {
                    self.replica.report_snapshot(peer, false);
                }
            }
            if until.is_some_and(|until| Instant::now() >= until) {
                break;
            }
        }
        if self.leader.follow(&mut self.replica) {
            let (leads, term) = (self.replica.leads(), self.replica.status().term);
            tracing::info!(leads, term, "leadership changed");
            tell(self.leader.take_told(), &self.machine.state());
        }
        Ok(())
    }
}

//! Changes that time brings: closures of nodes, and protections with dates. `UpdateNodes` sets closures, and `ApplySchedule` marks each beginning and
//! end in the log, so that watchers of availability and waiting lines look again.
//!
//! Closures are no part of the network data: publishing an earlier version must not reopen a site.
//! Must not know: why a site is closed.

use std::collections::BTreeSet;
use std::sync::Arc;

use stockmesh_proto::coordinator::v1::{NodeChange, NodeClosure};
use stockmesh_proto::raft::v1::{ApplySchedule, UpdateNodes};
use stockmesh_types::Quantity;

use crate::State;
use crate::answer::Answer;
use crate::apply::{Stop, Tx};
use crate::cow::CowMap;
use crate::records::NodeFixed;
use crate::validate::check_node_changes;

/// First feature level with routing rules, closures, and the record of why a site was chosen.
pub(crate) const ROUTING_LEVEL: u32 = 7;

#[derive(Clone, Debug, Default)]
pub(crate) struct Schedule {
    /// Closures that have not ended, by node, earliest first.
    pub(super) closures: CowMap<u32, Arc<[NodeClosure]>, 16>,
    /// The most units that were free at once, by stock key, while a percentage is protected.
    pub(super) peaks: CowMap<u32, Quantity, 64>,
    /// Counts the changes of nodes, and the beginnings and ends that have passed.
    pub changes: u64,
    /// The next beginning or end; 0: none.
    pub(super) next_ms: i64,
}

impl Schedule {
    pub fn has_closures(&self) -> bool {
        !self.closures.is_empty()
    }

    pub fn closures_of(&self, node: u32) -> &[NodeClosure] {
        self.closures.get(&node).map_or(&[], |closures| closures)
    }

    pub(crate) fn set_closures(&mut self, node: u32, closures: Vec<NodeClosure>) {
        if closures.is_empty() {
            self.closures.remove(&node);
        } else {
            self.closures.insert(node, closures.into());
        }
    }

    pub(super) fn peak(&self, key: u32) -> Quantity {
        self.peaks.get(&key).copied().unwrap_or(0)
    }

    pub(super) fn raise_peak(&mut self, key: u32, units: Quantity) {
        if units > self.peak(key) {
            self.peaks.insert(key, units);
        }
    }

    pub(super) fn keep_peaks(&mut self, keys: &[u32]) {
        let keys: BTreeSet<u32> = keys.iter().copied().collect();
        let ended: Vec<u32> = self.peaks.iter().map(|(key, _)| *key).filter(|key| !keys.contains(key)).collect();
        for key in ended {
            self.peaks.remove(&key);
        }
    }
}

fn has_ended(closure: &NodeClosure, time_ms: i64) -> bool {
    closure.until_time_ms != 0 && closure.until_time_ms <= time_ms
}

impl State {
    /// The closure of a node at a moment.
    pub(crate) fn closure(&self, node: u32, time_ms: i64) -> Option<&NodeClosure> {
        let closures = self.network.schedule.closures_of(node);
        closures.iter().find(|closure| closure.from_time_ms <= time_ms && !has_ended(closure, time_ms))
    }

    /// Whether no parcel leaves a node at a moment. A paused node still ships the work that it has.
    pub(crate) fn is_shut(&self, node: u32, time_ms: i64) -> bool {
        let closures = self.network.schedule.closures_of(node).iter();
        closures.into_iter().any(|of| !of.pause && of.from_time_ms < time_ms && !has_ended(of, time_ms - 1))
    }

    /// Whether a closure or a protection has begun or ended by `now_ms`, and the log does not say so yet.
    #[must_use]
    pub fn has_schedule_due(&self, now_ms: i64) -> bool {
        (1..=now_ms).contains(&self.network.schedule.next_ms)
    }

    /// Grows whenever a channel may be offered other units although no cell has changed.
    #[must_use]
    pub fn offer_version(&self) -> u64 {
        self.network.terms().version + self.network.schedule.changes
    }

    /// Drops closures that have ended, and finds the next beginning or end.
    pub(super) fn reschedule(&mut self) {
        let now_ms = self.log_time().0;
        let schedule = &mut self.network.schedule;
        let over = schedule.closures.iter().filter(|(_, all)| all.iter().any(|of| has_ended(of, now_ms)));
        for (node, all) in over.map(|(node, all)| (*node, all.clone())).collect::<Vec<_>>() {
            schedule.set_closures(node, all.iter().filter(|of| !has_ended(of, now_ms)).copied().collect());
        }
        let closures = self.network.schedule.closures.iter().flat_map(|(_, all)| all.iter());
        let moments = closures.flat_map(|closure| [closure.from_time_ms, closure.until_time_ms]);
        let next_ms = moments.chain(self.network.terms().turning_points()).filter(|time_ms| *time_ms > now_ms).min();
        self.network.schedule.next_ms = next_ms.unwrap_or(0);
        self.renew_peaks();
    }
}

impl Tx<'_> {
    pub(crate) fn update_nodes(&mut self, command: &UpdateNodes) -> Result<Answer, Stop> {
        check_node_changes(&command.changes)?;
        let known =
            |(n, change): (usize, &NodeChange)| self.state.nodes.known(&change.node, &format!("changes[{n}].node"));
        let nodes = command.changes.iter().enumerate().map(known).collect::<Result<Vec<u32>, _>>()?;
        for (node, change) in nodes.into_iter().zip(&command.changes) {
            let NodeChange { node: _, place, costs, closures } = change;
            self.effects.note(&prost::Message::encode_to_vec(change));
            let fixed = &*self.state.nodes[node].fixed;
            let place = place.as_ref().unwrap_or(&fixed.place).clone();
            let fixed = NodeFixed { place, costs: costs.unwrap_or(fixed.costs), ..fixed.clone() };
            self.state.nodes.change(node, fixed);
            if let Some(given) = closures {
                let mut closures = given.closures.clone();
                closures.sort_by_key(|closure| closure.from_time_ms);
                self.state.network.schedule.set_closures(node, closures);
            }
        }
        self.apply_schedule(&ApplySchedule {})
    }

    pub(crate) fn apply_schedule(&mut self, _: &ApplySchedule) -> Result<Answer, Stop> {
        self.state.network.schedule.changes += 1;
        self.state.reschedule();
        // A site that is open again may send goods to pickups.
        self.state.supply.fetched.look_at_all();
        Ok(Answer::ScheduleApplied { changes: self.state.network.schedule.changes })
    }
}

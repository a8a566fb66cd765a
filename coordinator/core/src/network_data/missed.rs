//! `FindMissedCutOffs`: a shipment that missed its carrier collection moves to the next collection, and people are notified. So no order shows a date
//! in the past. A shipment whose work is held back from its node moves too, but nobody is notified.

use stockmesh_proto::raft::v1::FindMissedCutOffs;
use stockmesh_types::ExceptionCode;

use super::{Departure, Planned, day_text};
use crate::State;
use crate::answer::Answer;
use crate::apply::{Stop, Tx};
use crate::validate::MAX_CELLS;

impl State {
    /// Whether a shipment should have left by `now_ms`, and is not yet recorded as missed.
    #[must_use]
    pub fn has_missed_cut_off(&self, now_ms: i64) -> bool {
        self.network.cut_offs().first().is_some_and(|((cut_off_ms, ..), ())| *cut_off_ms < now_ms)
    }

    /// Gives pickups of an order a new day when its last hold ends after their day.
    pub(crate) fn renew_pickups(&mut self, order: u32) {
        let now_ms = self.log_time().0;
        let is_over = |planned: &Planned| planned.carrier.is_empty() && planned.cut_off_ms < now_ms;
        let over = self.network.planned_of(order).filter(|(_, planned)| is_over(planned));
        for (node, planned) in over.map(|(node, planned)| (node, planned.clone())).collect::<Vec<_>>() {
            let record = &self.nodes[node];
            let site = self.network.terms().site(record.id.as_str(), record.fixed.kind);
            let full = |leaves: &Departure| self.is_full(node, leaves, 0, now_ms);
            let ready = site.and_then(|site| self.network.terms().pickup(site, now_ms, full));
            let Some(ready) = ready.filter(|_| !self.nodes_at_work(&self.orders[order]).contains(&node)) else {
                continue;
            };
            self.take_load(node, &planned.leaves());
            self.add_load(node, &ready);
            let release_ms = self.release_time(node, ready.cut_off_ms);
            let Departure { day, cut_off_ms } = ready;
            self.put_planned(
                order,
                node,
                Planned { ship_day: day, delivery_day: day, cut_off_ms, release_ms, ..planned },
            );
        }
    }

    /// The next collection of the same service; `None` if there is none, or the site is no longer known.
    fn next_collection(&self, node: u32, planned: &Planned) -> Option<Planned> {
        let (record, terms) = (&self.nodes[node], self.network.terms());
        let site = terms.site(record.id.as_str(), record.fixed.kind)?;
        let collected = site.collections.iter().find(|collected| {
            let service = terms.service(collected.service);
            service.is_some_and(|service| service.carrier == planned.carrier && service.name == planned.service)
        })?;
        let full = |leaves: &Departure| {
            self.is_full(node, leaves, 0, self.log_time().0) || self.is_shut(node, leaves.cut_off_ms)
        };
        let leaves = terms.departure(site, collected, self.log_time().0, full)?;
        // As many days on its way as before, and then the next on which the carrier delivers.
        let delivery_day = terms.next_delivery(collected.service, planned.delivery_day + leaves.day - planned.ship_day);
        Some(Planned { ship_day: leaves.day, cut_off_ms: leaves.cut_off_ms, delivery_day, ..planned.clone() })
    }
}

impl Tx<'_> {
    pub(crate) fn find_missed_cut_offs(&mut self, command: &FindMissedCutOffs) -> Result<Answer, Stop> {
        let limit = usize::try_from(command.limit).unwrap_or(MAX_CELLS).clamp(1, MAX_CELLS);
        let now_ms = self.state.log_time().0;
        let missed = self.state.network.cut_offs().iter().take_while(|((cut_off_ms, ..), ())| *cut_off_ms < now_ms);
        let missed: Vec<(i64, u32, u32)> = missed.take(limit).map(|(at, ())| *at).collect();
        let found = u32::try_from(missed.len()).unwrap_or(u32::MAX);
        for (cut_off_ms, order, node) in missed {
            let Some(planned) = self.state.network.planned(order, node).cloned() else { continue };
            self.effects.note(&cut_off_ms.to_be_bytes());
            let next = self.state.next_collection(node, &planned);
            let (name, id) = (self.state.nodes.name(node), self.state.orders[order].id.to_string());
            let then = next.as_ref().map_or_else(
                || "no later collection is known".to_owned(),
                |next| {
                    format!(
                        "the next one is on {}, delivery on {}",
                        day_text(next.ship_day),
                        day_text(next.delivery_day)
                    )
                },
            );
            let description = format!(
                "it was to leave on {} by {} {}; {then}",
                day_text(planned.ship_day),
                planned.carrier,
                planned.service
            );
            let open = i64::from(planned.open);
            let mut next = next.unwrap_or(Planned { cut_off_ms: 0, ..planned.clone() });
            let is_held = self.state.holds.is_on_hold(order) || self.state.holds.has_incomplete(order) || open == 0;
            if is_held && !self.state.nodes_at_work(&self.state.orders[order]).contains(&node) {
                // The node missed nothing, and the people who hold the order know that it waits.
                next.release_ms = self.state.release_time(node, next.cut_off_ms);
            } else {
                self.raise_incident(ExceptionCode::CutoffMissed, &name, ("order", &id, 0), None, open, description);
            }
            if next.ship_day != planned.ship_day {
                self.state.take_load(node, &planned.leaves());
                self.state.add_load(node, &next.leaves());
            }
            self.state.put_planned(order, node, next);
            self.promise_changed(order);
        }
        Ok(Answer::CutOffsMissed { found })
    }

    /// Closes the exception of a late shipment once nothing of it is left at its node.
    pub(super) fn settle_cut_off(&mut self, order: u32, node: u32) {
        let (name, id) = (self.state.nodes.name(node), self.state.orders[order].id.to_string());
        self.settle_incident(ExceptionCode::CutoffMissed, &name, ("order", &id, 0), "it left, or was cancelled");
    }
}

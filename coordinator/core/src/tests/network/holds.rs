//! Tests held orders amid all other activity: no node hears of their work before the last hold is lifted.

use std::collections::BTreeSet;

use stockmesh_types::AllocationId;

use super::*;

const REASONS: [wire::HoldReason; 2] = [wire::HoldReason::Payment, wire::HoldReason::Fraud];

#[derive(Clone, Debug)]
pub struct Hold {
    order: usize,
    reason: usize,
    lift: bool,
}

pub fn hold() -> impl Strategy<Value = Hold> {
    (0usize..20, 0..REASONS.len(), any::<bool>()).prop_map(|(order, reason, lift)| Hold { order, reason, lift })
}

/// The test's own record of holds.
#[derive(Debug, Default)]
pub struct Holds {
    /// By order: its hold reasons, and the allocations released before the first hold.
    kept: BTreeMap<String, (BTreeSet<i32>, BTreeSet<AllocationId>)>,
    pub placed: usize,
    pub lifted: usize,
}

impl Network {
    fn told(&self, order_id: &str) -> BTreeSet<AllocationId> {
        let state = &self.world.state;
        let Some(order) = state.orders.by_id(order_id) else { return BTreeSet::new() };
        let lines = state.orders.lines_of(&state.orders[order]);
        let allocations = lines.flat_map(|(_, line)| state.orders.allocations_of(line));
        allocations.filter(|one| one.released).map(|one| one.id).collect()
    }

    pub(super) fn hold(&mut self, hold: &Hold) {
        if self.orders == 0 {
            return;
        }
        // Mostly one that is on hold is let go; a reason that it does not have is refused.
        let held: Vec<&String> = self.holds.kept.keys().collect();
        let order_id = match held.get(hold.order % held.len().max(1)) {
            Some(order_id) if hold.lift => (*order_id).clone(),
            _ => format!("o{}", hold.order % self.orders + 1),
        };
        let reason = REASONS[hold.reason].into();
        let kind = if hold.lift {
            Kind::LiftHold(log::LiftHold { order_id: order_id.clone(), reason, judged_lines: 0 })
        } else {
            Kind::HoldOrder(log::HoldOrder {
                order_id: order_id.clone(),
                reason,
                note: "looked at".into(),
                only_note: false,
            })
        };
        let known = [Reason::OrderClosed, Reason::NotOnHold, Reason::UnknownOrder, Reason::GroupRestoring];
        let before = self.told(&order_id);
        match self.world.write(kind) {
            Ok(_) if hold.lift => {
                let (reasons, _) = self.holds.kept.get_mut(&order_id).expect("only what is held is let go");
                reasons.remove(&reason);
                self.holds.lifted += 1;
            }
            Ok(_) => {
                let (reasons, _) = self.holds.kept.entry(order_id).or_insert((BTreeSet::new(), before));
                reasons.insert(reason);
                self.holds.placed += 1;
            }
            Err(reject) => assert!(known.contains(&reject.reason), "{reject}"),
        }
        self.holds.kept.retain(|_, (reasons, _)| !reasons.is_empty());
    }

    /// Nothing more is told of an order that is on hold.
    pub(super) fn check_holds(&self) {
        for (order_id, (_, before)) in &self.holds.kept {
            let order = self.world.state.orders.by_id(order_id).expect("an order that was placed");
            if self.world.state.orders[order].open_units > 0 {
                assert!(self.world.state.holds.is_on_hold(order), "{order_id} was let go by nobody");
                assert!(self.told(order_id).is_subset(before), "{order_id} is on hold, and a node heard of its work");
            }
        }
    }

    /// A restored group has the backup's holds, and the holds that finance reports.
    pub(super) fn holds_after_restore(&mut self) {
        let kept: Vec<String> = self.holds.kept.keys().cloned().collect();
        for order_id in kept {
            let order = self.world.state.orders.by_id(&order_id).expect("finance tells of every order");
            if self.world.state.orders[order].open_units > 0 {
                assert!(self.world.state.holds.is_on_hold(order), "{order_id} was let go by a restore");
            }
            // Until nodes have reported, all work that they may know counts as told.
            let told = self.told(&order_id);
            if let Some((_, before)) = self.holds.kept.get_mut(&order_id) {
                before.extend(told);
            }
        }
    }

    /// Lifts every hold.
    pub(super) fn lift_all(&mut self) {
        for (order_id, (reasons, _)) in std::mem::take(&mut self.holds.kept) {
            for reason in reasons {
                let lifted = self.world.write(Kind::LiftHold(log::LiftHold {
                    order_id: order_id.clone(),
                    reason,
                    judged_lines: 0,
                }));
                // It was cancelled meanwhile.
                assert!(lifted.is_ok_and(|_| true) || self.world.order(&order_id).holds.is_empty());
            }
        }
    }
}

#[test]
fn the_random_runs_hold_orders_and_let_them_go() {
    let mut runner = TestRunner::deterministic();
    let runs = prop::collection::vec(step(), 60..120);
    let (mut placed, mut lifted) = (0, 0);
    for _ in 0..200 {
        let mut network = Network::new();
        let steps = runs.new_tree(&mut runner).unwrap().current();
        steps.iter().for_each(|step| network.act(step));
        (placed, lifted) = (placed + network.holds.placed, lifted + network.holds.lifted);
    }
    assert!(placed >= 100 && lifted >= 20, "{placed} holds, {lifted} lifted");
}

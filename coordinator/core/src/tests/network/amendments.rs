//! Tests order amendments that race with shipments, declined work and restores. An amendment removes units, adds lines, or does both. Otherwise it
//! moves the order, or changes its destination or delivery terms.

use super::*;

#[derive(Clone, Debug)]
pub struct Amend {
    order: usize,
    lower: Option<(u32, i64)>,
    add: Option<(usize, i64)>,
    /// In place of both: kind of move or change, and its node.
    way: Option<(usize, usize)>,
}

pub fn amend() -> impl Strategy<Value = Amend> {
    let lower = prop::option::of((1u32..5, 1i64..4));
    let add = prop::option::weighted(0.8, (0..ITEMS, 1i64..5));
    (0usize..20, lower, add).prop_map(|(order, lower, add)| Amend { order, lower, add, way: None })
}

fn reroute() -> impl Strategy<Value = Amend> {
    (0usize..20, 0usize..5, 0..NODES).prop_map(|(order, kind, node)| Amend {
        order,
        lower: None,
        add: None,
        way: Some((kind, node)),
    })
}

fn rerouted(asked: log::AmendOrder, kind: usize, node: usize) -> log::AmendOrder {
    let near = super::super::world::node(node);
    let delivery = Some(wire::DeliveryTerms { deliver_by: format!("2036-12-2{node}"), ..Default::default() });
    match kind {
        0 => log::AmendOrder { moves: true, to_nodes: vec![near.node], ..asked },
        1 => log::AmendOrder { moves: true, from_node: near.node, ..asked },
        2 => log::AmendOrder { delivery, ..asked },
        _ => log::AmendOrder { ship_to: near.place, ..asked },
    }
}

impl Network {
    pub(super) fn amend(&mut self, amend: &Amend) {
        let Amend { order, lower, add, way } = amend;
        if self.orders == 0 || (lower.is_none() && add.is_none() && way.is_none()) {
            return;
        }
        let order_id = format!("o{}", order % self.orders + 1);
        // An order of the time that a restore of the group lost is not known yet.
        let last = |world: &World| {
            let known = world.state.order(&stockmesh_types::OrderId::new(&order_id).unwrap());
            known.and_then(|status| status.lines.iter().map(|line| line.line).max()).unwrap_or(9)
        };
        let asked = log::AmendOrder {
            order_id: order_id.clone(),
            lower: lower.iter().map(|(line, quantity)| CancelLine { line: *line, quantity: *quantity }).collect(),
            add: add
                .iter()
                .map(|(item, quantity)| added(last(&self.world) + 1, &item_name(*item), *quantity))
                .collect(),
            ..Default::default()
        };
        let asked = way.map_or_else(|| asked.clone(), |(kind, node)| rerouted(asked.clone(), kind, node));
        let known = [
            Reason::AtNodes,
            Reason::NothingToCancel,
            Reason::ExceedsLine,
            Reason::UnknownOrderLine,
            Reason::UnknownOrder,
            Reason::OrderClosed,
            Reason::InsufficientRights,
            Reason::GroupRestoring,
        ];
        let before = self.world.state.order(&stockmesh_types::OrderId::new(&order_id).unwrap());
        match self.world.amend(&asked) {
            Ok(_) => self.amended += 1,
            Err(reject) => {
                assert!(known.contains(&reject.reason), "{reject}");
                let after = self.world.state.order(&stockmesh_types::OrderId::new(&order_id).unwrap());
                assert_eq!(after, before, "what is refused changes nothing");
            }
        }
    }
}

/// A new line of an order.
pub fn added(line: u32, item: &str, quantity: i64) -> wire::OrderLine {
    let mut added = order("any", wire::ShortagePolicy::Backorder, &[(item, quantity)]).lines.remove(0);
    added.line = line;
    added
}

impl World {
    /// Decides and logs an amendment.
    pub fn amend(&mut self, asked: &log::AmendOrder) -> Result<crate::Answer, stockmesh_types::Reject> {
        let request_id = self.request_id();
        let now_ms = self.now();
        let decided = decide::amendment(&self.state, &Overlay::new(), &request_id, asked, now_ms)?;
        self.apply(vec![super::super::world::command(Kind::AmendOrder(decided), request_id)]).remove(0)
    }
}

#[test]
fn the_random_runs_amend_orders_that_ship() {
    let mut runner = TestRunner::deterministic();
    let runs = prop::collection::vec(step(), 60..120);
    let (mut amended, mut shipped) = (0, 0);
    for _ in 0..200 {
        let mut network = Network::new();
        let steps = runs.new_tree(&mut runner).unwrap().current();
        steps.iter().for_each(|step| network.act(step));
        network.heal();
        amended += network.amended;
        let state = &network.world.state;
        shipped += state.orders.added_lines().iter().map(|(_, line)| state.orders.line(*line).shipped).sum::<i64>();
    }
    assert!(amended >= 50 && shipped >= 20, "{amended} amendments, {shipped} units of added lines shipped");
}

#[test]
fn moves_and_changes_keep_every_invariant() {
    let mut runner = TestRunner::deterministic();
    let runs = prop::collection::vec(prop_oneof![8 => step(), 1 => reroute().prop_map(Step::Amend)], 60..160);
    let mut outcomes = [0, 0];
    for _ in 0..200 {
        let mut network = Network::new();
        for step in &runs.new_tree(&mut runner).unwrap().current() {
            network.act(step);
            network.check();
        }
        network.heal();
        network.check();
        network.check_rest();
        for fact in network.world.sent("finance/main") {
            if let Fact::OrderDeliveryChanged(outcome) = fact {
                outcomes[usize::from(outcome.too_late)] += 1;
            }
        }
    }
    assert!(outcomes[0] >= 50 && outcomes[1] >= 2, "changes in time and too late: {outcomes:?}");
}

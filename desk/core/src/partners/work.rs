//! Turns a node's open work into shipping orders for the warehouse (940): new orders, and changes when the network cancels units.
//!
//! If the node is later given more units of an order, they go into another shipping order.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_formats::x12::Purpose;
use stockmesh_proto::convert;
use stockmesh_proto::node::v1::Task;

/// Longest number of a shipping order.
const MAX_NUMBER: usize = 22;

/// A part of a shipping order, as the warehouse knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Told {
    /// Allocation.
    pub allocation: String,
    /// Item.
    pub item: String,
    /// Units.
    pub units: i64,
}

/// Name of a task's allocation; empty: it has none.
#[must_use]
pub fn allocation(task: &Task) -> String {
    convert::allocation_id(&task.allocation, "allocation").map(|id| id.to_string()).unwrap_or_default()
}

fn item(task: &Task) -> String {
    task.stock_key.as_ref().map(|key| key.item.clone()).unwrap_or_default()
}

/// Whether the warehouse should ship a task's goods: they are neither for pickup nor on hold.
fn is_sent(task: &Task) -> bool {
    let is_fetched = task.transfer_id.is_empty() && task.plan.as_ref().is_some_and(|plan| plan.carrier.is_empty());
    task.hold_reason.is_empty() && task.pickup_id.is_empty() && !is_fetched
}

/// Open work that no shipping order covers yet, by order.
#[must_use]
pub fn untold<'a>(open: &'a [Task], told: &BTreeSet<String>) -> BTreeMap<&'a str, Vec<&'a Task>> {
    let mut orders: BTreeMap<&str, Vec<&Task>> = BTreeMap::new();
    for task in open.iter().filter(|task| is_sent(task) && !told.contains(&allocation(task))) {
        orders.entry(task.order_id.as_str()).or_default().push(task);
    }
    orders
}

/// Parts of a new shipping order.
#[must_use]
pub fn parts(tasks: &[&Task]) -> Vec<Told> {
    let part = |task: &&Task| Told {
        allocation: allocation(task),
        item: item(task),
        units: task.quantity - task.cancelled - task.shipped,
    };
    tasks.iter().map(part).filter(|part| part.units > 0).collect()
}

/// Number of a shipping order: the order's id, if it fits. `nth`: the count of the order's earlier shipping orders.
#[must_use]
pub fn number(order_id: &str, nth: usize, control: u32) -> String {
    let number = if nth == 0 { order_id.to_owned() } else { format!("{order_id}-{}", nth + 1) };
    if number.len() <= MAX_NUMBER { number } else { format!("S{control}") }
}

/// How a shipping order has changed since it was sent, with its current parts. `None`: no change, or some of its work is unknown. `tasks`: all tasks
/// of the order, closed tasks included.
#[must_use]
pub fn change(told: &[Told], tasks: &[Task]) -> Option<(Purpose, Vec<Told>)> {
    let mut now = Vec::with_capacity(told.len());
    for part in told {
        let task = tasks.iter().find(|task| allocation(task) == part.allocation)?;
        let units = part.units.min((task.quantity - task.cancelled).max(0));
        now.push(Told { units, ..part.clone() });
    }
    if now == told {
        return None;
    }
    let is_over = now.iter().all(|part| part.units == 0);
    Some((if is_over { Purpose::Cancel } else { Purpose::Change }, now))
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::common::v1::{AllocationId, StockKey};
    use stockmesh_proto::feed::v1::ShipmentPlan;

    use super::*;

    fn task(order: &str, n: u32, quantity: i64, cancelled: i64) -> Task {
        Task {
            allocation: Some(AllocationId { incarnation: 1, log_index: 7, n }),
            order_id: order.into(),
            stock_key: Some(StockKey { item: "MUG-1".into(), ..StockKey::default() }),
            quantity,
            cancelled,
            plan: Some(ShipmentPlan { carrier: "post".into(), ..ShipmentPlan::default() }),
            ..Task::default()
        }
    }

    #[test]
    fn work_that_is_sent_and_not_told_becomes_an_order() {
        let open = [
            task("A", 0, 2, 0),
            task("A", 1, 1, 0),
            task("B", 2, 1, 0),
            Task { hold_reason: "credit".into(), ..task("C", 3, 1, 0) },
            Task { plan: Some(ShipmentPlan::default()), ..task("D", 4, 1, 0) },
            Task { plan: None, ..task("E", 5, 3, 1) },
        ];
        let told = BTreeSet::from([allocation(&open[2])]);
        let new = untold(&open, &told);
        assert_eq!(new.iter().map(|(order, tasks)| (*order, tasks.len())).collect::<Vec<_>>(), [("A", 2), ("E", 1)]);
        assert_eq!(parts(&new["E"])[0].units, 2);
        assert_eq!([number("A", 0, 7), number("A", 1, 7), number(&"x".repeat(23), 0, 7)], ["A", "A-2", "S7"]);
    }

    #[test]
    fn units_that_the_network_cancels_change_an_order() {
        let of = |one: i64, other: i64| {
            let first = [task("A", 0, 2, 0), task("A", 1, 1, 0)];
            let told = parts(&first.iter().collect::<Vec<_>>());
            let found = change(&told, &[task("A", 0, 2, one), task("A", 1, 1, other)]);
            found.map(|(purpose, parts)| (purpose, parts.iter().map(|part| part.units).collect::<Vec<_>>()))
        };
        assert_eq!(of(0, 0), None);
        assert_eq!(of(1, 0), Some((Purpose::Change, vec![1, 1])));
        assert_eq!(of(2, 1), Some((Purpose::Cancel, vec![0, 0])));
        assert_eq!(change(&parts(&[&task("A", 0, 2, 0)]), &[]), None, "the node does not know the work any more");
    }
}

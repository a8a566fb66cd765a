//! Converts a warehouse's shipping advice for an order (X12 945) into commands for its node. The commands ship one parcel for each tracking number,
//! and report the units that the warehouse did not find.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_formats::x12::ShippedOrder;
use stockmesh_proto::node::v1::{ReportShortPickRequest, ShipItemsRequest, ShipLine, ShortPickReason, Task};

use super::{Command, Context, Plan, Step, shown};

/// Maximum lines per parcel.
const MAX_LINES: usize = 200;

/// Units of a task that are still to be shipped.
fn left(task: &Task) -> i64 {
    (task.quantity - task.shipped - task.cancelled).max(0)
}

/// Goods of one parcel, by task index.
#[derive(Default)]
struct Parcel {
    units: BTreeMap<usize, i64>,
    lines: BTreeSet<u64>,
}

/// Missing units of an item.
#[derive(Default)]
struct Missing {
    units: i64,
    lines: BTreeSet<u64>,
}

/// Commands for a shipment. `tasks`: the node's current tasks for the shipping order.
#[must_use]
pub fn shipped(of: &Context<'_>, order: &ShippedOrder, tasks: &[Task]) -> Plan {
    let mut plan = Plan::default();
    let item_of = |task: &Task| task.stock_key.as_ref().map(|key| key.item.clone()).unwrap_or_default();
    let mut open: Vec<(String, i64)> = tasks.iter().map(|task| (item_of(task), left(task))).collect();
    let mut parcels: BTreeMap<&str, Parcel> = BTreeMap::new();
    let mut missing: BTreeMap<String, Missing> = BTreeMap::new();
    for line in order.lines.iter().filter(|line| !of.booked.contains(&line.line)) {
        let is_there = |item: &str| open.iter().any(|(of_task, _)| of_task == item);
        let Some(item) = of.item(&line.codes, is_there).map(str::to_owned) else {
            let why = format!("{} is not in shipping order {}", shown(&line.codes), order.order);
            plan.refused.push((line.line, why));
            continue;
        };
        let there: i64 = open.iter().filter(|(of_task, _)| *of_task == item).map(|(_, left)| left).sum();
        if line.shipped > there {
            let shipped = line.shipped;
            let why = format!("{shipped} units of {item} left, and {there} of shipping order {} are open", order.order);
            plan.refused.push((line.line, why));
            continue;
        }
        let mut units = line.shipped;
        let parcel = parcels.entry(line.tracking.as_str()).or_default();
        parcel.lines.insert(line.line);
        for (place, (_, left)) in open.iter_mut().enumerate().filter(|(_, (of_task, _))| *of_task == item) {
            let taken = units.min(*left);
            if taken > 0 {
                *left -= taken;
                units -= taken;
                *parcel.units.entry(place).or_default() += taken;
            }
        }
        let short = line.ordered.map_or(0, |ordered| ordered - line.shipped);
        if short > 0 && !line.follows {
            let missing = missing.entry(item).or_default();
            missing.units += short;
            missing.lines.insert(line.line);
        }
    }
    let mut number = 0;
    for (tracking, Parcel { units, lines }) in parcels {
        let units: Vec<(usize, i64)> = units.into_iter().collect();
        for part in units.chunks(MAX_LINES) {
            number += 1;
            let own = if order.shipment.is_empty() { &order.order } else { &order.shipment };
            let goods = part.iter().map(|(place, quantity)| ShipLine {
                allocation: tasks[*place].allocation,
                quantity: *quantity,
                ..ShipLine::default()
            });
            let request = ShipItemsRequest {
                node: of.node.to_owned(),
                shipment_id: of.number(own, number),
                lines: goods.collect(),
                carrier: order.carrier.clone(),
                tracking: tracking.to_owned(),
                ..ShipItemsRequest::default()
            };
            let mut moved: BTreeMap<String, i64> = BTreeMap::new();
            for (place, quantity) in part {
                *moved.entry(open[*place].0.clone()).or_default() -= quantity;
            }
            plan.steps.push(Step { command: Command::Ship(request), lines: lines.clone(), moved });
        }
    }
    for (item, Missing { mut units, lines }) in missing {
        for (place, (_, left)) in open.iter().enumerate().filter(|(_, (of_task, left))| *of_task == item && *left > 0) {
            let gone = units.min(*left);
            if gone == 0 {
                break;
            }
            units -= gone;
            let found = left - gone;
            let reason = if found > 0 { ShortPickReason::SomeMissing } else { ShortPickReason::NothingThere };
            let request = ReportShortPickRequest {
                node: of.node.to_owned(),
                allocation: tasks[place].allocation,
                found,
                reason: reason.into(),
                ..ReportShortPickRequest::default()
            };
            plan.steps.push(Step { command: Command::Short(request), lines: lines.clone(), moved: BTreeMap::new() });
        }
    }
    plan
}

#[cfg(test)]
mod tests {
    use stockmesh_formats::x12::{Code, ShippedLine};
    use stockmesh_proto::common::v1::{AllocationId, StockKey};

    use super::*;

    fn task(n: u32, item: &str, quantity: i64, shipped: i64) -> Task {
        Task {
            allocation: Some(AllocationId { incarnation: 1, log_index: 7, n }),
            stock_key: Some(StockKey { item: item.into(), ..StockKey::default() }),
            quantity,
            shipped,
            ..Task::default()
        }
    }

    fn line(line: u64, item: &str, ordered: i64, shipped: i64, tracking: &str) -> ShippedLine {
        let codes = vec![Code { kind: "VN".into(), number: item.into() }];
        ShippedLine { line, codes, ordered: Some(ordered), shipped, follows: false, tracking: tracking.into() }
    }

    fn order(lines: Vec<ShippedLine>) -> ShippedOrder {
        ShippedOrder { line: 3, order: "O-1".into(), shipment: "S-9".into(), carrier: "post".into(), lines }
    }

    /// Commands as text: units by allocation, and missing ones.
    fn planned(lines: Vec<ShippedLine>, tasks: &[Task], booked: &[u64]) -> (Vec<String>, Vec<(u64, String)>) {
        let known = BTreeMap::from([("590".to_owned(), "TEA-1".to_owned())]);
        let booked = booked.iter().copied().collect();
        let of = Context { node: "dc-np", id: "a", known: &known, booked: &booked };
        let plan = shipped(&of, &order(lines), tasks);
        let told = plan.steps.iter().map(|step| match &step.command {
            Command::Ship(request) => {
                let lines =
                    request.lines.iter().map(|line| format!("{}x{}", line.allocation.unwrap().n, line.quantity));
                format!("{} {} {}", request.shipment_id, request.tracking, lines.collect::<Vec<_>>().join(" "))
            }
            Command::Short(request) => format!("short {} found {}", request.allocation.unwrap().n, request.found),
            other => panic!("{other:?}"),
        });
        (told.collect(), plan.refused)
    }

    #[test]
    fn parcels_take_the_units_of_an_order_and_the_rest_is_missing() {
        // Two lines of the order are of the same item.
        let tasks = [task(0, "MUG-1", 2, 0), task(1, "MUG-1", 3, 0), task(2, "TEA-1", 4, 1)];
        for (case, lines, expected) in [
            (
                "all",
                vec![line(9, "MUG-1", 5, 5, "T1"), line(10, "590", 3, 3, "T2")],
                vec!["S-9-a-1 T1 0x2 1x3", "S-9-a-2 T2 2x3"],
            ),
            ("short", vec![line(9, "MUG-1", 5, 3, "T1")], vec!["S-9-a-1 T1 0x2 1x1", "short 1 found 0"]),
            ("none there", vec![line(9, "TEA-1", 3, 0, "")], vec!["short 2 found 0"]),
            ("one line of two", vec![line(9, "MUG-1", 2, 1, "T1")], vec!["S-9-a-1 T1 0x1", "short 0 found 0"]),
            ("missing in the middle", vec![line(9, "MUG-1", 3, 2, "T1")], vec!["S-9-a-1 T1 0x2", "short 1 found 2"]),
            (
                "in two parcels",
                vec![line(9, "MUG-1", 5, 3, "T1"), line(10, "MUG-1", 2, 2, "T2")],
                vec!["S-9-a-1 T1 0x2 1x1", "S-9-a-2 T2 1x2"],
            ),
        ] {
            assert_eq!(
                planned(lines, &tasks, &[]),
                (expected.into_iter().map(str::to_owned).collect(), vec![]),
                "{case}"
            );
        }
        let later = ShippedLine { follows: true, ..line(9, "MUG-1", 5, 1, "") };
        assert_eq!(planned(vec![later], &tasks, &[]).0, ["S-9-a-1  0x1"], "the rest follows");
    }

    #[test]
    fn a_wrong_line_leaves_the_others_and_booked_ones_are_not_booked_again() {
        let tasks = [task(0, "MUG-1", 2, 0), task(1, "TEA-1", 1, 0)];
        let lines = || vec![line(9, "MUG-1", 2, 3, "T"), line(10, "TEA-1", 1, 1, "T"), line(11, "POT-9", 1, 1, "T")];
        let (steps, refused) = planned(lines(), &tasks, &[]);
        assert_eq!(steps, ["S-9-a-1 T 1x1"]);
        let whys: Vec<_> = refused.iter().map(|(line, why)| format!("{line}: {why}")).collect();
        assert_eq!(
            whys,
            [
                "9: 3 units of MUG-1 left, and 2 of shipping order O-1 are open",
                "11: POT-9 is not in shipping order O-1"
            ]
        );
        assert_eq!(planned(lines(), &tasks, &[10]).0, Vec::<String>::new());
    }
}

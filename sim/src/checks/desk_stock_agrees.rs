//! The desk's stock, which it derives from facts, equals each node's own.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_office_proto::v1::StockQuantities;
use stockmesh_proto::node::v1::{StockLevel, Task};

use super::{Check, Findings};
use crate::demo::DemoResult;

/// The check.
pub const CHECK: Check = Check {
    name: "desk's stock agrees",
    guarantee: "the desk has the units of every item at every node, in each state and allocated, as the node lists them",
    source: "docs/develop/desk.md",
    run,
};

/// Quantities by node and item.
pub type DeskStock = BTreeMap<(String, String), StockQuantities>;

/// The nodes' own figures, without the sums and without carts, which nodes don't know.
fn expected(levels: &BTreeMap<String, Vec<StockLevel>>, tasks: &BTreeMap<String, Vec<Task>>) -> DeskStock {
    let mut stock = DeskStock::new();
    for (node, levels) in levels {
        for level in levels {
            let sum = stock.entry((node.clone(), level.stock_key.clone().unwrap_or_default().item)).or_default();
            sum.sellable += level.on_hand - level.sold_ahead;
            sum.damaged += level.damaged;
            sum.quarantined += level.quarantined;
            sum.return_pending += level.return_pending;
            sum.in_receiving += level.in_receiving;
            sum.in_disposition += level.in_disposition;
        }
    }
    for (node, tasks) in tasks {
        for task in tasks {
            let sum = stock.entry((node.clone(), task.stock_key.clone().unwrap_or_default().item)).or_default();
            sum.allocated += task.quantity - task.shipped - task.cancelled;
        }
    }
    stock
}

/// Items at nodes for which the desk has other figures.
#[must_use]
pub fn differences(
    levels: &BTreeMap<String, Vec<StockLevel>>,
    tasks: &BTreeMap<String, Vec<Task>>,
    at_desk: &DeskStock,
) -> Vec<String> {
    let at_nodes = expected(levels, tasks);
    let places: BTreeSet<&(String, String)> = at_nodes.keys().chain(at_desk.keys()).collect();
    let mut differences = Vec::new();
    for place in places {
        let told = at_desk.get(place).copied().unwrap_or_default();
        let told = StockQuantities { on_hand: 0, available: 0, reserved: 0, ..told };
        let own = at_nodes.get(place).copied().unwrap_or_default();
        if told != own {
            differences.push(format!("{} at {}: the desk has {told:?}, the node {own:?}", place.1, place.0));
        }
    }
    differences
}

fn run(result: &DemoResult) -> Findings {
    let mut findings = Findings::new();
    let evidence = &result.evidence;
    for difference in differences(&evidence.levels, &evidence.tasks, &evidence.desk_stock) {
        findings.expect(false, || difference);
    }
    findings.over(evidence.levels.values().map(Vec::len).sum(), "stock keys at nodes")
}

//! I4: compared with the node, the coordinator never records more granted rights, fewer returned rights or more shipped units. At rest both agree,
//! except for allocations that the coordinator still holds back from the node because they must ship together with other units.

use std::collections::BTreeMap;

use stockmesh_node_core::Cell;
use stockmesh_proto::convert;
use stockmesh_proto::coordinator::v1 as api;

use super::super::world::World;
use super::super::{Broken, Checked, recovery};
use super::liveness::lines_awaiting_others;

/// Pairs each cell of the coordinator with the node's, if both are in the same epoch and no report is awaited.
pub(super) fn cells(world: &World) -> Vec<(usize, &api::Cell, Cell)> {
    let mut pairs = Vec::new();
    let level: Vec<bool> = (0..world.sites.len()).map(|n| recovery::level(world, n)).collect();
    for cell in world.views.cells(&world.committed) {
        let Some(id) = &cell.id else { continue };
        let Some(n) = world.sites.iter().position(|site| site.name == id.node) else { continue };
        if !level[n] {
            continue;
        }
        let Ok(key) = convert::stock_key(&id.stock_key, "stock_key") else { continue };
        let Some(engine) = &world.sites[n].engine else { continue };
        let theirs = engine.state().cell(&key).copied().unwrap_or_default();
        pairs.push((n, cell, theirs));
    }
    pairs
}

fn broken(world: &World, n: usize, ours: &api::Cell, theirs: &Cell) -> Broken {
    let what = format!("{}: the coordinator has {ours:?}, the node {theirs:?}", world.sites[n].name);
    Broken { invariant: "rights_in_order", what }
}

pub(super) fn check(world: &World) -> Checked {
    for (n, ours, theirs) in cells(world) {
        if ours.granted > theirs.granted || ours.returned < theirs.returned || ours.shipped > theirs.consumed {
            return Err(broken(world, n, ours, &theirs));
        }
    }
    Ok(())
}

/// Units by node and stock key that no node has heard of, because they wait for other units that ship with them.
fn awaiting_others(world: &World) -> BTreeMap<(String, String), i64> {
    let mut units = BTreeMap::new();
    for status in world.committed.list_orders(0, usize::MAX, None).items {
        let awaiting = lines_awaiting_others(&status);
        for line in status.lines.iter().filter(|line| awaiting.contains(&line.line)) {
            for one in line.allocations.iter().filter(|one| one.awaits_release) {
                let key = format!("{:?}", line.stock_key);
                *units.entry((one.node.clone(), key)).or_default() += one.quantity - one.shipped - one.cancelled;
            }
        }
    }
    units
}

pub(super) fn at_rest(world: &World) -> Checked {
    let unheard = awaiting_others(world);
    for (n, ours, theirs) in cells(world) {
        let same = (ours.granted, ours.returned, ours.shipped) == (theirs.granted, theirs.returned, theirs.consumed);
        let id = ours.id.clone().unwrap_or_default();
        let awaiting = unheard.get(&(id.node, format!("{:?}", id.stock_key))).copied().unwrap_or(0);
        if !same || ours.open != theirs.open + awaiting {
            return Err(broken(world, n, ours, &theirs));
        }
    }
    Ok(())
}

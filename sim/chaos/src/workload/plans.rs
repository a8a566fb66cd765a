//! Planned stores, which are registered but never opened. Two people may abandon such a store. After a restore from a backup, the coordinator group
//! waits for a report from each node. A planned store never reports, so it must then be abandoned.

use rand::RngExt;
use stockmesh_proto::coordinator::v1::RetirementStage;
use stockmesh_proto::raft::v1::command::Kind;
use stockmesh_proto::raft::v1::{GiveUpReport, RetireNode, RetirementStep};
use stockmesh_types::NodeId;

use super::super::replica::Ask;
use super::super::world::World;
use super::network::ask;
use super::{SITES, one_of, setup};

const PEOPLE: [&str; 2] = ["ann", "bob"];
/// Maximum planned stores at once. A restored group waits for a report from each.
const PLANNED: usize = 2;

fn is_planned(node: &str) -> bool {
    !SITES.iter().any(|(name, _)| *name == node)
}

/// Plans a store, or acts on a planned store.
pub(super) fn plan(world: &mut World) -> Option<Kind> {
    let nodes = world.committed.list_nodes(0, usize::MAX).items;
    let planned: Vec<String> = nodes.into_iter().map(|node| node.node).filter(|node| is_planned(node)).collect();
    if planned.len() < PLANNED && (planned.is_empty() || world.chance(200)) {
        let number = world.callers.number();
        return Some(setup::register(&format!("st-{number}"), "ie", 520_000_000));
    }
    let node = one_of(&mut world.random, &planned)?.clone();
    retire(world, node)
}

/// The next step of abandoning or reinstating a node. Usually the right person takes it: Ann begins, and Bob agrees.
fn retire(world: &mut World, node: String) -> Option<Kind> {
    let stage = world.committed.retirement(&NodeId::new(&node).ok()?).ok()?.stage();
    let reinstates = world.chance(400);
    let (step, person) = match stage {
        RetirementStage::Unspecified => (RetirementStep::Propose, 0),
        RetirementStage::Proposed => (RetirementStep::Approve, 1),
        RetirementStage::Retired if !reinstates => (RetirementStep::AcceptDuplicates, 0),
        RetirementStage::DuplicatesProposed if !reinstates => (RetirementStep::AcceptDuplicates, 1),
        RetirementStage::Retired | RetirementStage::DuplicatesProposed | RetirementStage::DuplicatesAccepted => {
            (RetirementStep::Reinstate, 0)
        }
    };
    let person = PEOPLE[if world.chance(80) { 0 } else { person }].to_owned();
    Some(Kind::RetireNode(RetireNode { node, person, step: step.into(), reason: "it was never built".to_owned() }))
}

/// Gives up on a report that a restored group awaits in vain.
pub(super) fn give_up(world: &mut World) -> Option<(&'static str, Ask)> {
    let standing = world.committed.restore_standing(usize::MAX);
    if !standing.restoring || !world.chance(150) {
        return None;
    }
    let in_vain = |nodes: Vec<NodeId>| nodes.into_iter().map(|node| node.to_string()).find(|node| is_planned(node));
    let kind = if let Some(node) = in_vain(standing.unregistered) {
        if world.random.random_range(0..4) == 0 {
            // Somebody thinks that it will report yet.
            setup::register(&node, "ie", 520_000_000)
        } else {
            let (participant, person) = (format!("node/{node}"), PEOPLE[0].to_owned());
            Kind::GiveUpReport(GiveUpReport { participant, person, reason: "it was never built".to_owned() })
        }
    } else {
        retire(world, in_vain(standing.missing)?)?
    };
    Some(ask(world, kind))
}

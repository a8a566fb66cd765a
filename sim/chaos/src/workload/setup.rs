//! Sets up a network: its group, items, nodes, their assortment, and opening stock. No faults occur yet.

use stockmesh_node_core::Command;
use stockmesh_node_core::command::{ReceiptLine, ReceiveStock, ReceivedCondition, SetBins};
use stockmesh_node_core::site::{Bin, Label, UnitGroup};
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::coordinator::v1::{Item, Node, NodeCosts};
use stockmesh_proto::feed::v1::ReceiptKind;
use stockmesh_proto::raft::v1::{CreateItems, RangeItems, RegisterNode, command::Kind};

use super::super::invariants::liveness;
use super::super::replica::{For, own};
use super::super::world::World;
use super::super::{Broken, Checked};
use super::{ITEMS, SITES, ask_site, doc, hash_of, key, pounds, request_id, units_of};

/// Maximum steps for the setup.
const PATIENCE: usize = 3_000;

pub(super) fn item(name: &str, weight_grams: i64) -> Item {
    let part = |item: &str, units_per_kit| wire::KitComponent { item: item.into(), units_per_kit };
    let attributes = match name {
        "A" => wire::ItemAttributes {
            substitutes: vec!["B".into()],
            packs: vec![wire::Pack { name: "case".into(), base_units: 6 }],
            abc_class: "A".into(),
            ..Default::default()
        },
        "B" => wire::ItemAttributes { abc_class: "B".into(), ..Default::default() },
        "L" => wire::ItemAttributes { track_lots: true, shelf_life_days: 2, ..Default::default() },
        "S" => wire::ItemAttributes { track_serials: true, ..Default::default() },
        "W" => wire::ItemAttributes { weighed: true, ..Default::default() },
        _ => wire::ItemAttributes { kit_components: vec![part("A", 1), part("B", 2)], ..Default::default() },
    };
    // The base unit of a weighed item is the gram.
    let weight_grams = if name == "W" { 1 } else { weight_grams };
    Item {
        item: name.into(),
        description: format!("item {name}"),
        weight_grams,
        attributes: Some(attributes),
        ..Item::default()
    }
}

fn beginning() -> Vec<Kind> {
    let mut kinds = vec![];
    // Items that others name come before them.
    for items in [["B", "L", "S", "W"].as_slice(), &["A"], &["KIT"]] {
        kinds.push(Kind::CreateItems(CreateItems { items: items.iter().map(|name| item(name, 100)).collect() }));
    }
    for (n, (name, entity)) in (0_i32..).zip(SITES) {
        kinds.push(register(name, entity, 510_000_000 + 10_000_000 * n));
        let items = ITEMS.iter().map(ToString::to_string).collect();
        kinds.push(Kind::RangeItems(RangeItems { node: name.to_owned(), items }));
    }
    kinds
}

/// A node is registered.
pub(super) fn register(name: &str, entity: &str, latitude_e7: i32) -> Kind {
    let kind = if name.starts_with("st") { wire::NodeKind::Store } else { wire::NodeKind::DistributionCenter };
    let node = Node {
        node: name.to_owned(),
        kind: kind.into(),
        place: Some(place(latitude_e7)),
        legal_entity: entity.to_owned(),
        costs: Some(NodeCosts {
            handling_per_shipment_minor: 100,
            handling_per_unit_minor: 5,
            parcel_fixed_minor: 250,
            parcel_per_kg_minor: 40,
            parcel_per_kg_1000km_minor: 60,
        }),
        ..Node::default()
    };
    Kind::RegisterNode(RegisterNode { node: Some(node) })
}

pub(super) fn place(latitude_e7: i32) -> wire::Place {
    wire::Place { country_code: "GB".into(), postal_code: "N1".into(), latitude_e7, longitude_e7: 0 }
}

/// Opening stock of an item at a node.
fn opening(world: &mut World, name: &str) -> Option<Command> {
    let units = units_of(name, if name == "KIT" { 1 } else { 6 });
    let mut line = ReceiptLine::plain(key(name)?, units, ReceivedCondition::Sellable, pounds(units * 7)?);
    line.units = named(world, name, units)?;
    Some(Command::ReceiveStock(ReceiveStock {
        receipt_id: doc(world.callers.number())?,
        kind: ReceiptKind::OpeningStock,
        reference: String::new(),
        lines: vec![line],
        inbound: None,
    }))
}

/// Units that come in, with lot or serial numbers where the item has them.
pub(super) fn named(world: &mut World, name: &str, units: i64) -> Option<Vec<UnitGroup>> {
    let label = |text: &str| Label::new(text, "label").ok();
    let mut group =
        UnitGroup { quantity: units, lot: Label::none(), expiry: None, bin: Label::none(), serials: Vec::new() };
    match name {
        "L" => {
            let today = stockmesh_types::LogTime(world.true_ms()).date();
            let day = today.days() + 1 + i64::from(world.chance(500)) * 3;
            group.lot = label(&format!("lot-{day}"))?;
            group.expiry = Some(stockmesh_types::BusinessDate::from_days(day));
        }
        "S" => {
            for _ in 0..units {
                let number = world.callers.number();
                group.serials.push(label(&format!("s-{number}"))?);
            }
        }
        _ => return Some(Vec::new()),
    }
    Some(vec![group])
}

/// Starts the network, and waits until stock can be promised.
pub(in super::super) fn set_up(world: &mut World) -> Checked {
    let broken = |what: String| Broken { invariant: "liveness", what };
    let mut asked = false;
    for _ in 0..PATIENCE {
        world.advance()?;
        let now = world.true_ms();
        if !asked && let Some(id) = world.leader().filter(|id| world.replicas[id].takes_writes()) {
            asked = true;
            for kind in beginning() {
                let number = world.callers.number();
                let mut command = own(kind);
                command.request_id = request_id(now, number);
                command.request_hash = hash_of(number).to_vec();
                if let Some(replica) = world.replicas.get_mut(&id) {
                    replica.submit(command, For::Nobody);
                }
            }
        }
        let ranged = |site: &super::Site| {
            let state = site.engine.as_ref().map(stockmesh_node::engine::Engine::state);
            let known = |name: &&str| key(name).and_then(|key| state?.item(&key.item)).is_some();
            ITEMS.iter().all(known)
        };
        if world.sites.iter().all(ranged) {
            break;
        }
    }
    for n in 0..world.sites.len() {
        let bins = ["B-1", "B-2"].iter().filter_map(|bin| {
            let (bin, zone) = (Label::new(bin, "bin").ok()?, Label::new("Z1", "zone").ok()?);
            Some((bin, Bin { zone, accessible: true, walk_order: 1 }))
        });
        ask_site(world, n, Command::SetBins(SetBins { set: bins.collect(), removed: Vec::new() }));
        for name in ITEMS {
            let command = opening(world, name).ok_or_else(|| broken("opening stock can't be made".to_owned()))?;
            ask_site(world, n, command);
        }
    }
    for _ in 0..PATIENCE {
        world.advance()?;
        let free = |state: &stockmesh_coordinator_core::State| {
            key("A").map_or(0, |key| state.availability(&[key])[0].available_to_fulfill)
        };
        if world.leader().is_some_and(|id| free(&world.replicas[&id].state) >= 15) {
            return Ok(());
        }
    }
    let refused =
        world.counts.coordinator.iter().chain(&world.counts.node).filter(|(_, tally)| tally.done < tally.tried);
    let refused: Vec<_> = refused.map(|(kind, tally)| (kind, &tally.refused)).collect();
    Err(broken(format!("the network did not begin: {:?}; refused: {refused:?}", liveness::under_way(world))))
}

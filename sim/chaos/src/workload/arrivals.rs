//! Arrivals of transfers: at their destination, or back at their source after they were called back.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_node_core::Command;
use stockmesh_node_core::command::{ReceiveTransfer, TransferReceiptLine};
use stockmesh_node_core::site::{Label, UnitGroup};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_types::{NodeId, OrderId, StockKey};

use super::super::site::Site;
use super::super::world::World;
use super::setup::named;
use super::{SITES, doc, one_of};

/// Shipped units of a transfer line: index of the source site, stock key, quantity and unit groups.
type Sent = (usize, StockKey, i64, Vec<UnitGroup>);

/// Receives a transfer line of which nothing was booked yet.
pub(super) fn receive_transfer(world: &mut World, n: usize) -> Option<Command> {
    let here = SITES[n].0;
    // Now and then a truck arrives before anybody can call it back.
    let was_there = world.chance(100);
    let received = world.sites.iter().flat_map(Site::transfer_facts).filter_map(|fact| match fact {
        Fact::TransferReceived(fact) => Some(fact),
        _ => None,
    });
    let booked: BTreeSet<(&str, u32)> =
        received.flat_map(|fact| fact.lines.iter().map(|line| (fact.transfer_id.as_str(), line.line))).collect();
    // Shipped units by transfer and line.
    let mut sent: BTreeMap<(String, u32), Sent> = BTreeMap::new();
    for (source, site) in world.sites.iter().enumerate() {
        for fact in site.transfer_facts() {
            let Fact::TransferShipped(fact) = fact else { continue };
            let mut open =
                fact.lines.iter().filter(|line| !booked.contains(&(fact.transfer_id.as_str(), line.line))).peekable();
            if open.peek().is_none() {
                continue;
            }
            let known = if was_there { None } else { world.committed.transfer(&fact.transfer_id).ok() };
            if known.map_or_else(|| fact.destination_node.clone(), |known| known.destination_node) != here {
                continue;
            }
            for line in open {
                let key = stockmesh_proto::convert::stock_key(&line.stock_key, "stock_key").ok()?;
                let units = UnitGroup::of_wire(&line.units, "units").ok()?;
                let all =
                    sent.entry((fact.transfer_id.clone(), line.line)).or_insert_with(|| (source, key, 0, Vec::new()));
                all.2 += line.quantity;
                all.3.extend(units);
            }
        }
    }
    let all: Vec<_> = sent.into_iter().collect();
    let ((transfer, line), (source, stock_key, sent, mut units)) = one_of(&mut world.random, &all)?.clone();
    // A parcel may lack the lots or serial numbers of its units: people read them from the goods then.
    let item = stock_key.item.as_str();
    let is_tracked = ["L", "S"].contains(&item);
    let unnamed = |group: &UnitGroup| match item {
        "L" => group.lot.is_none(),
        "S" => i64::try_from(group.serials.len()) != Ok(group.quantity),
        _ => false,
    };
    if UnitGroup::total(&units) != sent || units.iter().any(unnamed) {
        units.clear();
    }
    let plain = units.is_empty() && !is_tracked;
    let damaged = i64::from(plain && sent > 1 && world.chance(100));
    let short = i64::from(plain && sent > 1 && world.chance(100));
    units.iter_mut().for_each(|group| group.bin = Label::none());
    let quantity = sent - short;
    if units.is_empty() && is_tracked {
        units = named(world, item, quantity)?;
    }
    Some(Command::ReceiveTransfer(ReceiveTransfer {
        receipt_id: doc(world.callers.number())?,
        transfer_id: OrderId::new(&transfer).ok()?,
        source_node: NodeId::new(SITES[source].0).ok()?,
        lines: vec![TransferReceiptLine {
            line,
            stock_key,
            quantity: quantity - damaged,
            damaged,
            short,
            units,
            entered: None,
        }],
    }))
}

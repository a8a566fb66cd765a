//! At rest, the movements that the desk derives from finance's archive add up to each node's units, for every stock key and state.

use std::collections::BTreeMap;

use stockmesh_desk_core::stock::{Change, Units, changes};
use stockmesh_types::StockKey;

use super::super::world::World;
use super::super::{Broken, Checked};

pub(super) fn at_rest(world: &World) -> Checked {
    for site in &world.sites {
        let Some(engine) = &site.engine else { continue };
        let participant = format!("node/{}", site.name);
        let archived = world.ledger.posted.iter().filter(|arrived| arrived.source.feed.participant == participant);
        let mut differences: BTreeMap<StockKey, Units> = BTreeMap::new();
        for change in archived.filter_map(|arrived| arrived.body.fact.as_ref()).flat_map(changes) {
            if let Change::Moved(movement) = change {
                *differences.entry(movement.key.clone()).or_default() += movement.units();
            }
        }
        for (key, cell) in engine.state().cells() {
            *differences.entry(key.clone()).or_default() -= Units {
                sellable: cell.on_hand - cell.sold_ahead,
                damaged: cell.damaged,
                quarantined: cell.quarantined,
                return_pending: cell.return_pending,
                in_receiving: cell.in_receiving,
                in_disposition: cell.in_disposition,
                ..Units::default()
            };
        }
        if let Some((key, more)) = differences.iter().find(|(_, more)| **more != Units::default()) {
            let what = format!("{key} at {}: the desk has {more:?} more than the node", site.name);
            return Err(Broken { invariant: "desk_stock_agrees", what });
        }
    }
    Ok(())
}

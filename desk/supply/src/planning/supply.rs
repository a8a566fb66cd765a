//! An item's stock and supply at each site, from one snapshot. Drafts count, and so do accepted transfers that the coordinator still lacks.

use std::collections::BTreeMap;

use kit::store::{Connection, StoreError, params};
use serde::{Deserialize, Serialize};
use stockmesh_desk_core::stock::Level;
use stockmesh_office_proto::v1::PurchaseState;
use stockmesh_proto::coordinator::v1::TransferState;
use stockmesh_replenishment::{Lot, Supply, SupplyKind};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{LogTime, Quantity};

use crate::purchases;
use crate::stock::{self, OpenTransfer};

#[derive(Default)]
pub struct SiteSupply {
    pub level: Level,
    /// Units of transfers that the level still shows as available.
    pub outgoing: Quantity,
    pub incoming: Vec<Supply>,
}

/// The supply that a proposal counted on.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub struct Position {
    pub on_hand: Quantity,
    pub incoming: Quantity,
}

impl Position {
    /// Whether goods were ordered or found since. Sales can't hide an order.
    pub fn exceeds(self, planned: Self) -> bool {
        self.incoming > planned.incoming || self.on_hand + self.incoming > planned.on_hand + planned.incoming
    }
}

impl SiteSupply {
    /// Goods that are held in receiving count: their order no longer does.
    pub fn position(&self) -> Position {
        let on_hand = self.level.units.sellable.max(0) + self.level.units.in_receiving;
        Position { on_hand, incoming: self.incoming.iter().map(|supply| supply.units).sum() }
    }
}

/// By site. The entry of [`stock::ALL_SITES`] has the backorders.
pub fn load(connection: &Connection, item: &str, today: i64) -> Result<BTreeMap<String, SiteSupply>, StoreError> {
    let mut sites: BTreeMap<String, SiteSupply> = BTreeMap::new();
    connection.each("SELECT * FROM stock_level INDEXED BY stock_level_item WHERE item = ?1", params![item], |row| {
        sites.entry(row.get("node")?).or_default().level = row.read()?;
        Ok(())
    })?;
    for line in purchases::open_supply_of(connection, item, now_ms())? {
        let (reference, units, due) = (line.purchase_order_id, line.quantity, line.due.days());
        sites.entry(line.node).or_default().incoming.push(Supply { reference, kind: SupplyKind::Purchase, units, due });
    }
    let sql = "SELECT *, quantity AS outgoing, quantity AS incoming FROM planning_transfer AS accepted WHERE item = ?1 \
               AND NOT EXISTS (SELECT 1 FROM stock_transfer WHERE transfer_id = accepted.transfer_id)";
    let accepted: Vec<OpenTransfer> = connection.all(sql, params![item])?;
    for transfer in stock::open_transfers(connection, item, now_ms())?.into_iter().chain(accepted) {
        sites.entry(transfer.source_node).or_default().outgoing += transfer.outgoing.max(0);
        let (reference, units, due) = (transfer.transfer_id, transfer.incoming, transfer.due_day.unwrap_or(today));
        let supply = Supply { reference, kind: SupplyKind::Transfer, units, due };
        sites.entry(transfer.destination_node).or_default().incoming.extend((units > 0).then_some(supply));
    }
    Ok(sites)
}

/// By site, the day of the last accepted proposal, unless its order has failed.
pub fn last_ordered(connection: &Connection, item: &str) -> Result<BTreeMap<String, i64>, StoreError> {
    let sql = "SELECT node, day FROM planning_order WHERE item = ?1 \
               AND NOT EXISTS (SELECT 1 FROM purchase WHERE id = planning_order.reference AND state IN (?2, ?3, ?4)) \
               AND NOT EXISTS (SELECT 1 FROM stock_transfer WHERE transfer_id = reference AND state = ?5)";
    let [closed, cancelled, rejected] =
        [PurchaseState::Closed, PurchaseState::Cancelled, PurchaseState::Rejected].map(i32::from);
    let values = params![item, closed, cancelled, rejected, i32::from(TransferState::Cancelled)];
    Ok(connection.all_with(sql, values, |row| Ok((row.get("node")?, row.get("day")?)))?.into_iter().collect())
}

/// Estimates when stock expires. The desk knows no lots, so it assumes that the oldest goods sell first. Units that are still sellable after
/// their estimated day evidently last longer, and get no lot.
pub fn lots(
    connection: &Connection,
    item: &str,
    shelf_life_days: u32,
    sites: &BTreeMap<String, SiteSupply>,
) -> Result<BTreeMap<String, Vec<Lot>>, StoreError> {
    let sql = "SELECT node, time_ms, quantity FROM stock_movement INDEXED BY stock_movement_inward \
               WHERE to_state = 'sellable' AND item = ?1 AND time_ms > ?2 ORDER BY time_ms DESC";
    let mut all: BTreeMap<String, Vec<Lot>> = BTreeMap::new();
    connection.each(sql, params![item, now_ms() - i64::from(shelf_life_days) * 86_400_000], |row| {
        let node: String = row.get("node")?;
        let sellable = sites.get(&node).map_or(0, |site| site.level.units.sellable);
        let lots = all.entry(node).or_default();
        let units = row.get::<Quantity>("quantity")?.min(sellable - lots.iter().map(|lot| lot.units).sum::<Quantity>());
        let last_day = LogTime(row.get("time_ms")?).date().days() + i64::from(shelf_life_days);
        lots.extend((units > 0).then_some(Lot { last_day, units }));
        Ok(())
    })?;
    Ok(all)
}

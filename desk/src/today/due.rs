//! Parts of orders that sites still have to ship, and units that wait for stock. Both are derived from facts, so they are known even when a site is
//! silent.

use std::collections::BTreeSet;

use kit::store::{Connection, StoreError, params};
use stockmesh_proto::feed::v1::{OrderPromised, ShipmentDispatched};

pub const MIGRATIONS: &[&str] = &["
-- Units of an order at a site: open are those that were promised and have not left. Both feeds may come first.
CREATE TABLE due_part (
    order_id TEXT NOT NULL,
    node TEXT NOT NULL,                -- empty: the units wait for stock
    promised INTEGER NOT NULL,
    gone INTEGER NOT NULL,
    ship_date TEXT NOT NULL,           -- YYYY-MM-DD; empty: not known
    PRIMARY KEY (order_id, node)
) STRICT, WITHOUT ROWID;
CREATE INDEX due_part_open ON due_part (node, ship_date, order_id) WHERE promised > gone;
"];

/// Applies new promises of how orders ship.
pub fn promised(connection: &Connection, mut promises: &[&OrderPromised]) -> Result<(), StoreError> {
    // Equal statements stand together, as far as no order comes twice.
    while !promises.is_empty() {
        let mut orders = BTreeSet::new();
        let (distinct, rest) =
            promises.split_at(promises.iter().take_while(|one| orders.insert(&one.order_id)).count());
        for order_id in orders {
            connection.execute("UPDATE due_part SET promised = 0 WHERE order_id = ?1", params![order_id])?;
        }
        distinct.iter().try_for_each(|promised| put_parts(connection, promised))?;
        promises = rest;
    }
    Ok(())
}

fn put_parts(connection: &Connection, promised: &OrderPromised) -> Result<(), StoreError> {
    let order_id = &promised.order_id;
    let sql = "INSERT INTO due_part (order_id, node, promised, gone, ship_date) VALUES (?1, ?2, ?3, 0, ?4) \
               ON CONFLICT (order_id, node) DO UPDATE SET promised = ?3, ship_date = ?4";
    for part in &promised.parts {
        let units: i64 = part.units.iter().map(|of| of.quantity).sum();
        connection.execute(sql, params![order_id, part.node, units, part.ship_date])?;
    }
    let waiting: i64 = promised.waits.iter().map(|of| of.quantity).sum();
    if waiting > 0 {
        connection.execute(sql, params![order_id, "", waiting, ""])?;
    }
    Ok(())
}

/// Records that units shipped from a site.
pub fn left(connection: &Connection, node: &str, shipment: &ShipmentDispatched) -> Result<(), StoreError> {
    let units: i64 = shipment.lines.iter().map(|line| line.quantity).sum();
    let sql = "INSERT INTO due_part (order_id, node, promised, gone, ship_date) VALUES (?1, ?2, 0, ?3, '') \
               ON CONFLICT (order_id, node) DO UPDATE SET gone = due_part.gone + ?3";
    connection.execute(sql, params![shipment.order_id, node, units])
}

/// Orders with open work at a site, earliest departure first. With an empty site: the orders that wait for stock.
pub fn orders_at(connection: &Connection, node: &str, most: usize) -> Result<Vec<String>, StoreError> {
    let sql = "SELECT order_id FROM due_part WHERE node = ?1 AND promised > gone ORDER BY ship_date, order_id LIMIT ?2";
    connection.all(sql, params![node, most])
}

/// Sites with open work, the earliest departure first.
pub fn busy_sites(connection: &Connection, most: usize) -> Result<Vec<String>, StoreError> {
    let sql = "SELECT node FROM due_part WHERE promised > gone AND node <> '' GROUP BY node ORDER BY min(ship_date), node LIMIT ?1";
    connection.all(sql, params![most])
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::feed::v1::{PromisedPart, PromisedUnits, ShipmentLine, WaitingUnits};

    use super::*;

    fn promise(order_id: &str, parts: &[(&str, i64, &str)], waits: i64) -> OrderPromised {
        let part = |(node, quantity, ship_date): &(&str, i64, &str)| PromisedPart {
            node: (*node).into(),
            units: vec![PromisedUnits { line: 1, quantity: *quantity, ..PromisedUnits::default() }],
            ship_date: (*ship_date).into(),
            ..PromisedPart::default()
        };
        let waits = WaitingUnits { line: 1, quantity: waits };
        OrderPromised { order_id: order_id.into(), parts: parts.iter().map(part).collect(), waits: vec![waits] }
    }

    #[test]
    fn open_is_what_was_promised_and_has_not_left_whichever_is_heard_first() {
        let connection = Connection::in_memory(MIGRATIONS);
        let lines = vec![ShipmentLine { line: 1, quantity: 2, ..ShipmentLine::default() }];
        let shipment = |order: &str| ShipmentDispatched {
            order_id: order.into(),
            lines: lines.clone(),
            ..ShipmentDispatched::default()
        };
        left(&connection, "dc-1", &shipment("A")).unwrap();
        promised(&connection, &[&promise("A", &[("dc-1", 2, "2026-12-11")], 0)]).unwrap();
        promised(&connection, &[&promise("B", &[("dc-1", 3, "2026-12-12"), ("store-1", 1, "2026-12-11")], 1)]).unwrap();
        promised(&connection, &[&promise("C", &[("dc-1", 1, "2026-12-11")], 0)]).unwrap();
        assert_eq!(orders_at(&connection, "dc-1", 10).unwrap(), ["C", "B"]);
        assert_eq!(orders_at(&connection, "", 10).unwrap(), ["B"]);
        // It moves away from the store, and nothing waits any more.
        promised(&connection, &[&promise("B", &[("dc-1", 5, "2026-12-12")], 0)]).unwrap();
        assert!(orders_at(&connection, "store-1", 10).unwrap().is_empty());
        assert!(orders_at(&connection, "", 10).unwrap().is_empty());
        left(&connection, "dc-1", &shipment("B")).unwrap();
        assert_eq!(busy_sites(&connection, 9).unwrap(), ["dc-1"]);
    }
}

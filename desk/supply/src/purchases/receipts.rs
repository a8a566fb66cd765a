//! Keeps the sites' receipts against purchase orders, and reads the open supply and delivery records from them.

use std::collections::BTreeMap;

use kit::store::{Arrived, Connection, Row, StoreError, columns, from_row, params};
use stockmesh_desk_core::purchases::receipts::{self as rules, SupplyLine, attribute, supply_lines};
use stockmesh_desk_core::purchases::{Delivery, OpenSupply};
use stockmesh_office_proto::v1::{Purchase, PurchaseReceipt, PurchaseState};
use stockmesh_proto::common::v1::{Condition, ExceptionCode};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{ReceiptDecision, ReceiptKind, ReceiptLine};
use stockmesh_types::{BusinessDate, DAY_MS, LogTime};

use super::tables::of_supplier;

/// How long an ended order counts as supply while its receipts have not reached the desk. Facts that are lost must not count for ever.
const LONGEST_LAG_MS: i64 = 7 * DAY_MS;
/// Orders in a supplier's delivery record.
const MAX_ORDERS: usize = 2_000;

from_row! { SupplyLine { line, item, quantity, cost_minor, expected, requested, due_date } }

/// The order that a receipt counts for, by the coordinator's rule.
fn order_of<'a>(inbound_id: &'a str, reference: &'a str) -> Option<&'a str> {
    if inbound_id.is_empty() { Some(reference).filter(|id| !id.is_empty()) } else { inbound_id.strip_prefix("po/") }
}

pub fn uses(fact: &Fact) -> bool {
    match fact {
        Fact::StockReceived(receipt) => receipt.kind() != ReceiptKind::OpeningStock,
        Fact::StockWrittenOff(written_off) => written_off.reversed.as_ref().is_some_and(|of| !of.opening_stock),
        Fact::ReceiptDifferenceResolved(resolved) => resolved.decision() == ReceiptDecision::Refuse,
        Fact::ExceptionRaised(raised) => raised.code() == ExceptionCode::DamagedInTransit,
        _ => false,
    }
}

pub fn apply(connection: &Connection, arrived: &Arrived<'_>) -> Result<(), StoreError> {
    let (node, time_ms) = (arrived.participant.trim_start_matches("node/"), arrived.body.time_ms);
    let business_date = BusinessDate::parse(&arrived.body.business_date).unwrap_or(LogTime(time_ms).date()).to_string();
    // Goods that another site sends back count where they were received.
    let node = match arrived.fact {
        Fact::StockWrittenOff(fact) => fact.reversed.as_ref().map(|of| of.receipt_node.as_str()),
        _ => None,
    }
    .filter(|node| !node.is_empty())
    .unwrap_or(node);
    let insert = |order_id: Option<&str>, receipt_id: &str, units: &ReceiptLine, received: i64| {
        let (Some(order_id), Some(key)) = (order_id, &units.stock_key) else { return Ok(()) };
        let ReceiptLine { inbound_line: line, quantity, exception_id, .. } = units;
        let is_damaged = units.condition() == Condition::Damaged;
        let row = columns! {
            order_id, node, receipt_id, line, item: key.item, time_ms, business_date, quantity, received, is_damaged, exception_id
        };
        connection.insert("purchase_receipt", row)
    };
    match arrived.fact {
        Fact::StockReceived(receipt) => {
            let order_id = order_of(&receipt.inbound_id, &receipt.reference);
            receipt.lines.iter().try_for_each(|line| insert(order_id, &receipt.receipt_id, line, line.quantity))
        }
        Fact::StockWrittenOff(fact) => {
            let Some(reversed) = &fact.reversed else { return Ok(()) };
            let (stock_key, quantity, inbound_line) = (fact.stock_key.clone(), -fact.quantity, reversed.inbound_line);
            let units = ReceiptLine { stock_key, quantity, condition: fact.from, inbound_line, ..Default::default() };
            let order_id = order_of(&reversed.inbound_id, &reversed.receipt_reference);
            insert(order_id, &reversed.receipt_id, &units, if reversed.expected_again { quantity } else { 0 })
        }
        // Refused units are owed again. They stay in the supplier's record as they came.
        Fact::ReceiptDifferenceResolved(fact) => {
            let (stock_key, inbound_line) = (fact.stock_key.clone(), fact.inbound_line);
            let units = ReceiptLine { stock_key, inbound_line, ..Default::default() };
            insert(fact.inbound_id.strip_prefix("po/"), &fact.receipt_id, &units, -fact.quantity)
        }
        Fact::ExceptionRaised(raised) => {
            let sql = "INSERT INTO purchase_damage (node, exception_id) VALUES (?1, ?2) ON CONFLICT DO NOTHING";
            connection.execute(sql, params![node, raised.exception_id])
        }
        _ => Ok(()),
    }
}

fn receipt(row: &Row<'_>) -> Result<PurchaseReceipt, StoreError> {
    let quantity: i64 = row.get("quantity")?;
    let damaged =
        if row.get::<bool>("is_damaged")? || row.get::<Option<String>>("damage")?.is_some() { quantity } else { 0 };
    Ok(PurchaseReceipt {
        line: row.get("line")?,
        item: row.get("item")?,
        receipt_id: row.get("receipt_id")?,
        time_ms: row.get("time_ms")?,
        date: row.get("business_date")?,
        good: quantity - damaged,
        damaged,
        received: row.get("received")?,
    })
}

/// An order's receipts and reversals with their lines, oldest first.
pub fn receipts(connection: &Connection, order: &Purchase) -> Result<Vec<PurchaseReceipt>, StoreError> {
    let sql = "SELECT receipt.*, damage.exception_id AS damage FROM purchase_receipt AS receipt \
               LEFT JOIN purchase_damage AS damage ON damage.node = receipt.node AND damage.exception_id = receipt.exception_id \
               WHERE order_id = ?1 AND receipt.node = ?2 ORDER BY id";
    let mut found = connection.all_with(sql, params![order.purchase_order_id, order.node], receipt)?;
    attribute(&supply_lines(order), &mut found);
    Ok(found)
}

/// How a supplier delivered each line of the orders since a time.
pub fn deliveries(connection: &Connection, supplier_id: &str, since_ms: i64) -> Result<Vec<Delivery>, StoreError> {
    let mut all = Vec::new();
    for order in of_supplier(connection, supplier_id, since_ms, MAX_ORDERS)? {
        all.extend(rules::deliveries(&order, &receipts(connection, &order)?));
    }
    Ok(all)
}

/// An item's units on drafts and on waiting and open orders that the stock levels of this snapshot don't have yet.
pub fn open_supply_of(connection: &Connection, item: &str, now_ms: i64) -> Result<Vec<OpenSupply>, StoreError> {
    let sql = "SELECT line.*, state, node, coalesce(known.supplier_id, purchase.supplier_id) AS supplier_id \
               FROM purchase_line AS line INDEXED BY purchase_line_item CROSS JOIN purchase ON purchase.id = line.order_id \
               LEFT JOIN supplier_reference AS known ON known.reference = purchase.supplier_id \
               WHERE item = ?1 AND until_ms >= ?2 ORDER BY line.line";
    let mut orders: BTreeMap<String, (Vec<SupplyLine>, Vec<OpenSupply>)> = BTreeMap::new();
    connection.each(sql, params![item, now_ms - LONGEST_LAG_MS], |row| {
        let (lines, supplies) = orders.entry(row.get("order_id")?).or_default();
        lines.push(row.read()?);
        supplies.push(OpenSupply {
            purchase_order_id: row.get("order_id")?,
            line: row.get("line")?,
            state: row.enumeration("state")?,
            supplier_id: row.get("supplier_id")?,
            item: item.to_owned(),
            node: row.get("node")?,
            due: row.parse("due_date", |date| BusinessDate::parse(date).ok())?,
            quantity: 0,
        });
        Ok(())
    })?;
    let mut open = Vec::new();
    for (order_id, (lines, supplies)) in orders {
        let sql = "SELECT *, NULL AS damage FROM purchase_receipt WHERE order_id = ?1 AND item = ?2 AND node = ?3 ORDER BY id";
        let mut receipts = connection.all_with(sql, params![order_id, item, supplies[0].node], receipt)?;
        attribute(&lines, &mut receipts);
        for (line, supply) in lines.iter().zip(supplies) {
            open.push(OpenSupply { quantity: line.outstanding(&receipts), ..supply.clone() });
            open.push(OpenSupply { quantity: line.requested, state: PurchaseState::Waiting, ..supply });
        }
    }
    open.retain(|supply| supply.quantity > 0);
    Ok(open)
}

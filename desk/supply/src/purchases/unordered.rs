//! Goods that reached a site without an order get one afterwards, so that approval, cost and the bill's match work as for any other.
//!
//! The order always waits for an approver, because a site's staff may not buy. Packs and minimums are not checked: the goods are there.

use kit::store::{Connection, Stop, columns, params};
use stockmesh_desk_core::purchases::{pricing, states};
use stockmesh_office_proto::v1::{Purchase, PurchaseDraft, PurchaseLineEntry, PurchaseVerdict};
use stockmesh_proto::desk::v1::{UnorderedDelivery, UnorderedLine};

use super::{Actor, approval, quotes, steps, tables};

/// The order that a site's finding has become.
pub fn find(connection: &Connection, finding_id: &str, node: &str) -> Result<Option<Purchase>, Stop> {
    let sql = "SELECT order_id FROM purchase_request WHERE request_id = ?1 AND digest = ?2";
    let id: Option<String> = connection.optional(sql, params![finding_id, tables::digest(node.as_bytes())])?;
    id.map(|id| tables::get(connection, &id)).transpose()
}

/// Submits the order of a delivery, once. An item that is not on the supplier's list costs what it cost lately, or else nothing.
pub fn submit(
    connection: &Connection,
    actor: &Actor,
    finding_id: &str,
    node: &str,
    delivery: &UnorderedDelivery,
) -> Result<Purchase, Stop> {
    if let Some(order) = find(connection, finding_id, node)? {
        return Ok(order);
    }
    let UnorderedDelivery { supplier_id, delivery_note, lines } = delivery;
    pricing::check_line_count(lines.len())?;
    let supplier = quotes::active_supplier(connection, supplier_id)?;
    let quotes = quotes::read(connection, actor, &supplier, lines.iter().map(|line| line.item.clone()).collect())?;
    let entry = |UnorderedLine { item, quantity, .. }: &UnorderedLine| {
        let unlisted = quotes.get(item).filter(|quote| quote.prices.cost_minor(*quantity).is_none());
        let line_cost_minor = unlisted.map(|quote| quote.recent.map_or(0, |price| price.times(*quantity)));
        PurchaseLineEntry { item: item.clone(), quantity: *quantity, line_cost_minor, ..Default::default() }
    };
    let draft = PurchaseDraft {
        supplier_id: supplier.supplier_id,
        node: node.to_owned(),
        expected_date: actor.today.to_string(),
        lines: lines.iter().map(entry).collect(),
        freight_minor: 0,
        supplier_reference: delivery_note.clone(),
        note: "Already delivered: do not ship again.".to_owned(),
    };
    let mut order = steps::create(connection, actor, &draft, "Delivered without an order")?;
    states::submit(&mut order, &actor.by)?;
    approval::seek_with(connection, actor, &mut order, PurchaseVerdict::Unordered)?;
    let (digest, order_id) = (tables::digest(node.as_bytes()), &order.purchase_order_id);
    connection.insert("purchase_request", columns! { request_id: finding_id, digest, order_id })?;
    steps::store(connection, order)
}

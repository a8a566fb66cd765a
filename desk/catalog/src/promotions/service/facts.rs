//! Facts behind the results: discounted till sales, returns and cancellations. The discounts of orders are in `prices`.
//!
//! All returns and cancellations are kept, because one may arrive before its sale, by another feed.

use kit::store::{Arrived, Connection, StoreError, columns, params};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{OrderLineCancelled, ReturnReceived, SaleRecorded, SaleVoided, SoldAtCounter};
use stockmesh_types::Charge;

pub const MIGRATION: &str = "
CREATE TABLE promotion_sale (
    node TEXT NOT NULL,
    sale_id TEXT NOT NULL,
    item TEXT NOT NULL,
    promotion_id TEXT NOT NULL,
    currency TEXT NOT NULL,
    quantity INTEGER NOT NULL,
    discount_minor INTEGER NOT NULL,
    net_minor INTEGER NOT NULL,        -- after all discounts, without tax
    time_ms INTEGER NOT NULL,
    PRIMARY KEY (node, sale_id, item, promotion_id)
) STRICT, WITHOUT ROWID;
CREATE INDEX promotion_sale_by_promotion ON promotion_sale (promotion_id, time_ms);

CREATE TABLE promotion_return (
    sale_node TEXT NOT NULL,           -- empty: an order
    document TEXT NOT NULL,            -- the order or the sale
    line INTEGER NOT NULL,             -- of an order
    item TEXT NOT NULL,
    node TEXT NOT NULL,
    return_id TEXT NOT NULL,
    units INTEGER NOT NULL,
    PRIMARY KEY (sale_node, document, line, item, node, return_id)
) STRICT, WITHOUT ROWID;

CREATE TABLE promotion_cancelled (
    order_id TEXT NOT NULL,
    line INTEGER NOT NULL,
    units INTEGER NOT NULL,
    PRIMARY KEY (order_id, line)
) STRICT, WITHOUT ROWID;
";

pub fn uses(fact: &Fact) -> bool {
    match fact {
        Fact::SoldAtCounter(sale) | Fact::SaleRecorded(SaleRecorded { sale: Some(sale), .. }) => {
            sale.lines.iter().flat_map(|line| &line.promotions).any(|share| !share.promotion_id.is_empty())
        }
        _ => matches!(fact, Fact::SaleVoided(_) | Fact::ReturnReceived(_) | Fact::OrderLineCancelled(_)),
    }
}

pub fn apply(connection: &Connection, arrived: &Arrived<'_>) -> Result<(), StoreError> {
    let node = arrived.participant.trim_start_matches("node/");
    match arrived.fact {
        Fact::SoldAtCounter(sale) | Fact::SaleRecorded(SaleRecorded { sale: Some(sale), .. }) => {
            put_sale(connection, node, sale)
        }
        Fact::SaleVoided(SaleVoided { sale: Some(sale), .. }) => remove_sale(connection, node, sale),
        Fact::ReturnReceived(ReturnReceived {
            return_id,
            order_id,
            line,
            stock_key: Some(key),
            quantity,
            sale_id,
            sale_node,
            ..
        }) => {
            let (sale_node, document) = if sale_id.is_empty() { ("", order_id) } else { (sale_node.as_str(), sale_id) };
            let row = columns! { sale_node, document, line, item: key.item, node, return_id, units: quantity };
            connection.upsert("promotion_return", &["sale_node", "document", "line", "item", "node", "return_id"], row)
        }
        Fact::OrderLineCancelled(OrderLineCancelled { order_id, line, cancelled_total, .. }) => connection.upsert(
            "promotion_cancelled",
            &["order_id", "line"],
            columns! { order_id, line, units: cancelled_total },
        ),
        _ => Ok(()),
    }
}

fn remove_sale(connection: &Connection, node: &str, sale: &SoldAtCounter) -> Result<(), StoreError> {
    connection.execute("DELETE FROM promotion_sale WHERE node = ?1 AND sale_id = ?2", params![node, sale.sale_id])
}

fn put_sale(connection: &Connection, node: &str, sale: &SoldAtCounter) -> Result<(), StoreError> {
    // A restored site may tell a sale again.
    remove_sale(connection, node, sale)?;
    let sql = "INSERT INTO promotion_sale VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9) \
               ON CONFLICT (node, sale_id, item, promotion_id) DO UPDATE SET quantity = promotion_sale.quantity + ?6, \
               discount_minor = promotion_sale.discount_minor + ?7, net_minor = promotion_sale.net_minor + ?8";
    for line in &sale.lines {
        let (Some(key), Some(charge)) = (&line.stock_key, line.price.as_ref().map(Charge::from)) else { continue };
        let net_minor = charge.owed_minor() - charge.tax_minor();
        // A share without a promotion is a manual discount.
        for share in line.promotions.iter().filter(|share| !share.promotion_id.is_empty()) {
            let names = params![node, sale.sale_id, key.item, share.promotion_id, sale.currency_code];
            connection.execute(
                sql,
                &[names, params![line.quantity, share.discount_minor, net_minor, sale.sold_time_ms]].concat(),
            )?;
        }
    }
    Ok(())
}

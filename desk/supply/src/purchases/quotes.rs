//! Looks up what the rules need to price an order: the supplier's list, and recent prices. Changes nothing, so previews use it too.

use desk_catalog::items::catalog;
use kit::store::{Connection, Stop, StoreError, from_row, params};
use stockmesh_desk_core::purchases::pricing::{self, Price, Quote, Quotes};
use stockmesh_desk_core::purchases::{amendment, line_of};
use stockmesh_desk_core::suppliers::{due_date, prices};
use stockmesh_office_proto::v1::{AmendPurchaseRequest, Purchase, PurchaseAmendment, PurchaseDraft, Supplier};
use stockmesh_types::DAY_MS;

use super::Actor;
use crate::suppliers;

/// How long an order's prices count as recent.
const RECENT_MS: i64 = 90 * DAY_MS;

from_row! { Price { quantity, cost_minor } }

/// The supplier that a reference means, if it may get orders.
pub fn active_supplier(connection: &Connection, reference: &str) -> Result<Supplier, Stop> {
    suppliers::active(connection, reference).map_err(|stop| match stop {
        Stop::Reject(reject) => reject.field("supplier_id").into(),
        fault => fault,
    })
}

/// The record of an order's supplier, with the order's currency.
pub(super) fn supplier_of(connection: &Connection, order: &Purchase) -> Result<Supplier, StoreError> {
    let supplier = suppliers::resolve(connection, &order.supplier_id)?.unwrap_or_default();
    Ok(Supplier { currency_code: order.currency_code.clone(), ..supplier })
}

/// Quotes in `supplier.currency_code`, for those of the items that exist.
pub fn read(
    connection: &Connection,
    actor: &Actor,
    supplier: &Supplier,
    items: Vec<String>,
) -> Result<Quotes, StoreError> {
    let Supplier { supplier_id, currency_code, .. } = supplier;
    let sql = "SELECT line.peak_quantity AS quantity, line.peak_cost_minor AS cost_minor \
               FROM purchase_line AS line INDEXED BY purchase_line_item \
               CROSS JOIN purchase ON purchase.id = line.order_id \
               CROSS JOIN supplier_reference AS known ON known.reference = purchase.supplier_id \
               WHERE line.item = ?1 AND line.until_ms >= ?2 AND line.expected > 0 AND purchase.approved_ms >= ?2 \
               AND known.supplier_id = ?3 AND purchase.currency_code = ?4 \
               ORDER BY line.peak_cost_minor * 1000000 / line.peak_quantity DESC LIMIT 1";
    let mut quotes = Quotes::new();
    for item in catalog::names(connection, items)?.into_keys() {
        let recent = connection.optional(sql, params![item, actor.now_ms - RECENT_MS, supplier_id, currency_code])?;
        let of_sales = tenth_of_selling_price(connection, &item, currency_code)?;
        let recent =
            if recent.is_some() { recent } else { half_of_last_price(connection, &item, currency_code)?.or(of_sales) };
        let booked = actor.stock_values.get(&item).map(|cost| Price { quantity: cost.units, cost_minor: cost.minor });
        let floors = booked.into_iter().chain(of_sales).collect();
        let mut offer = suppliers::offer(connection, supplier_id, &item)?.unwrap_or_default();
        if offer.currency_code != *currency_code {
            offer.prices.clear();
        }
        quotes.insert(
            item,
            Quote { prices: prices(&offer, actor.today), supplier_item: offer.supplier_sku, recent, floors },
        );
    }
    Ok(quotes)
}

/// The least that an item counts at if the supplier has not sold it lately. Otherwise one buyer could order anything at a penny.
fn half_of_last_price(connection: &Connection, item: &str, currency_code: &str) -> Result<Option<Price>, StoreError> {
    let sql = "SELECT line.peak_quantity * 2 AS quantity, line.peak_cost_minor AS cost_minor \
               FROM purchase_line AS line INDEXED BY purchase_line_item \
               CROSS JOIN purchase ON purchase.id = line.order_id \
               WHERE line.item = ?1 AND line.expected > 0 AND purchase.approved_ms > 0 AND purchase.currency_code = ?2 \
               ORDER BY line.until_ms DESC LIMIT 1";
    connection.optional(sql, params![item, currency_code])
}

fn tenth_of_selling_price(
    connection: &Connection,
    item: &str,
    currency_code: &str,
) -> Result<Option<Price>, StoreError> {
    let list = desk_catalog::prices::list_of(connection, [item])?;
    let selling = list.of_item(item).iter().filter(|price| price.currency.code() == currency_code);
    Ok(selling.map(|price| price.each_minor(1)).min().map(|cost_minor| Price { quantity: 10, cost_minor }))
}

pub(super) fn items_of(order: &Purchase) -> Vec<String> {
    order.lines.iter().map(|line| line.item.clone()).collect()
}

/// An order with a draft's content, in its supplier's currency.
pub fn priced(
    connection: &Connection,
    actor: &Actor,
    mut order: Purchase,
    draft: &PurchaseDraft,
) -> Result<Purchase, Stop> {
    let supplier = active_supplier(connection, &draft.supplier_id)?;
    pricing::check_line_count(draft.lines.len())?;
    let quotes = read(connection, actor, &supplier, draft.lines.iter().map(|line| line.item.clone()).collect())?;
    pricing::fill(&mut order, draft, &quotes, actor.today)?;
    if draft.expected_date.is_empty() {
        let mut latest = actor.today;
        for item in quotes.keys() {
            let offer = suppliers::offer(connection, &supplier.supplier_id, item)?;
            latest = latest.max(due_date(&supplier, offer.as_ref(), actor.today));
        }
        order.expected_date = latest.to_string();
    }
    Ok(Purchase { supplier_id: supplier.supplier_id, currency_code: supplier.currency_code, ..order })
}

/// A requested amendment, checked and priced.
pub fn priced_amendment(
    connection: &Connection,
    actor: &Actor,
    order: &Purchase,
    request: &AmendPurchaseRequest,
) -> Result<PurchaseAmendment, Stop> {
    pricing::check_line_count(request.lines.len().max(1))?;
    let items =
        request.lines.iter().map(|entry| line_of(order, entry.line).map_or(&entry.item, |line| &line.item).clone());
    let quotes = read(connection, actor, &supplier_of(connection, order)?, items.collect())?;
    Ok(amendment::prepare(order, request, &quotes, actor.today)?)
}

//! Reads a customer's orders and till receipts for their risk score.
//!
//! The score is computed from the orders' facts for each request, so it is right while the lists lag or are being filled.

use desk_base::order_facts::{customer_of, facts, unknown};
use kit::store::{Connection, Stop, params, to_json};
use stockmesh_desk_core::returns::of_order;
use stockmesh_desk_core::returns::risk::{conduct, conduct_at_till, score};
use stockmesh_office_proto::v1::{GetReturnRiskRequest, ReturnRisk};
use stockmesh_types::{BusinessDate, DAY_MS, OrderId, PartyId, Reason, Reject};

use super::tables::authorisations;
use crate::orders::list::customer_references;
use crate::receipts::purchases;

/// Age of the oldest order that counts: two years.
const WINDOW_MS: i64 = 730 * DAY_MS;
const MAX_ORDERS: usize = 100;
/// Facts after which no older order is read. Wholesale orders have thousands each.
const MAX_FACTS: usize = 20_000;

/// The customer that a request is about; empty: its order names none.
fn customer(connection: &Connection, request: &GetReturnRiskRequest) -> Result<String, Stop> {
    let GetReturnRiskRequest { customer_id, order_id, lines } = request;
    if order_id.is_empty() && lines.is_empty() {
        PartyId::check(customer_id).map_err(|reject| reject.field("customer_id"))?;
        return Ok(customer_id.clone());
    }
    let id = OrderId::new(order_id).map_err(|reject| reject.field("order_id"))?;
    if !customer_id.is_empty() {
        return Err(Reject::new(Reason::InvalidValue, "name a customer or an order, not both")
            .field("customer_id")
            .into());
    }
    Ok(customer_of(connection, order_id)?.ok_or_else(|| unknown(&id))?)
}

pub(super) fn assess(
    connection: &Connection,
    request: &GetReturnRiskRequest,
    today: BusinessDate,
    now_ms: i64,
) -> Result<ReturnRisk, Stop> {
    let customer = customer(connection, request)?;
    let mut orders: Vec<String> = Some(request.order_id.clone()).into_iter().filter(|id| !id.is_empty()).collect();
    let mut sales = Vec::new();
    if !customer.is_empty() {
        let sql = "SELECT order_id FROM placed_order INDEXED BY placed_order_by_customer \
                   WHERE customer IN (SELECT value FROM json_each(?1)) AND placed_ms >= ?2 AND order_id <> ?3 \
                   ORDER BY placed_ms DESC LIMIT ?4";
        let references = customer_references(connection, &customer)?;
        for reference in &references {
            sales.extend(purchases::by_customer(connection, reference, MAX_ORDERS)?);
        }
        let (references, limit) = (to_json(&references)?, MAX_ORDERS - orders.len());
        let others: Vec<String> =
            connection.all(sql, params![references, now_ms - WINDOW_MS, request.order_id, limit])?;
        orders.extend(others);
    }
    let (mut history, mut facts_read) = (Vec::new(), 0);
    for order_id in &orders {
        let facts = facts(connection, order_id)?;
        let returns = of_order(&facts, &authorisations(connection, order_id)?, today);
        let proposed = if *order_id == request.order_id { request.lines.as_slice() } else { &[] };
        history.push(conduct(&facts, &returns, proposed, now_ms)?);
        facts_read += facts.len();
        if facts_read >= MAX_FACTS {
            break;
        }
    }
    sales.sort_by_key(|sale| std::cmp::Reverse(sale.time_ms));
    for sale in sales.iter().take(MAX_ORDERS).filter(|sale| sale.time_ms >= now_ms - WINDOW_MS) {
        let whole =
            purchases::by_number(connection, &sale.id, MAX_ORDERS)?.into_iter().find(|one| one.node == sale.node);
        history.extend(whole.and_then(|whole| Some(conduct_at_till(whole.sale.as_ref()?, &whole.refunds))));
    }
    Ok(score(&history))
}

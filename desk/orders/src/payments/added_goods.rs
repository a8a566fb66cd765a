//! Goods that a person adds to a prepaid order without payments at the desk. The order's terms count them as paid, so an exception asks to collect
//! their price. It stays until somebody closes it, or the goods are cancelled.
//!
//! Must not know: how the person collects.

use desk_base::order_facts;
use kit::store::{Arrived, Connection, StoreError, columns, params};
use stockmesh_proto::common::v1::{OrderLine, PrincipalKind};
use stockmesh_proto::convert::money_text;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{OrderLineCancelled, OrderPlaced};
use stockmesh_types::{Charge, ExceptionCode, Terms};

use super::external::{is_replayed, is_unpaid};
use super::reconcile::{claims_of, currency_of};
use super::tables;

/// Begins the warning in the task of a refund whose order has goods that nobody collected.
pub const PAID_ONLY: &str = "Pay back only what the customer paid";

fn about(line: u32) -> String {
    format!("line-{line}")
}

/// Price of the first `units` of a line, minor units.
fn price_minor(line: &OrderLine, units: i64) -> i64 {
    let (charge, ordered) = (line.price.as_ref().map(Charge::from).unwrap_or_default(), line.quantity.max(1));
    charge.part(0, units.clamp(0, ordered), ordered).owed_minor()
}

/// Description of the exception. [`refund_warning`] repeats the part before the colon.
fn task(order_id: &str, line: u32, amount: &str) -> String {
    format!(
        "{amount} for added line {line} are not collected yet: collect them the way that the customer paid, then \
         close this with `payment close {order_id} {} {}`",
        ExceptionCode::PaymentMissing.code(),
        about(line)
    )
}

/// Asks a person to collect the price of added lines. Systems, such as connected shops, collect for the lines that they add.
pub(super) fn take_addition(
    connection: &Connection,
    arrived: &Arrived<'_>,
    placed: &OrderPlaced,
) -> Result<(), StoreError> {
    let Some(order) = placed.order.as_ref().filter(|_| placed.adds) else { return Ok(()) };
    let order_id = order.order_id.as_str();
    if arrived.body.principal.as_ref().is_some_and(|by| by.kind() == PrincipalKind::System)
        || is_replayed(connection, arrived)?
        || tables::followed(connection, order_id)?.is_some()
    {
        return Ok(());
    }
    let claims = claims_of(connection, order_id)?;
    let Some(claims) = claims.filter(|claims| claims.terms == Terms::Prepaid && !is_unpaid(claims)) else {
        return Ok(());
    };
    let sql = "INSERT INTO payment_problem (order_id, code, about, description, raised_ms, closed) \
               VALUES (?1, ?2, ?3, ?4, ?5, 0) ON CONFLICT DO NOTHING";
    let code = ExceptionCode::PaymentMissing.code();
    for line in &order.lines {
        let minor = price_minor(line, line.quantity);
        if minor > 0 {
            let description = task(order_id, line.line, &money_text(minor, &claims.currency_code));
            let row = params![order_id, code, about(line.line), description, arrived.body.time_ms];
            connection.execute(sql, row)?;
        }
    }
    Ok(())
}

fn line_of(connection: &Connection, order_id: &str, number: u32) -> Result<Option<OrderLine>, StoreError> {
    let placed = order_facts::facts(connection, order_id)?.into_iter().filter_map(|told| match told.body.fact {
        Some(Fact::OrderPlaced(placed)) => placed.order,
        _ => None,
    });
    Ok(placed.flat_map(|order| order.lines).find(|line| line.line == number))
}

/// Takes cancelled units off an open exception. Their price is kept as a closed exception, because the coordinator offers to refund it.
pub(super) fn take_cancellation(
    connection: &Connection,
    arrived: &Arrived<'_>,
    cancelled: &OrderLineCancelled,
) -> Result<(), StoreError> {
    let (order_id, number) = (cancelled.order_id.as_str(), cancelled.line);
    let (code, about) = (ExceptionCode::PaymentMissing.code(), about(number));
    let sql = "SELECT 1 FROM payment_problem WHERE order_id = ?1 AND code = ?2 AND about = ?3 AND closed = 0";
    if !connection.exists(sql, params![order_id, code, about])? {
        return Ok(());
    }
    let Some(line) = line_of(connection, order_id, number)? else { return Ok(()) };
    let currency_code = currency_of(connection, order_id)?;
    let cancelled_minor = price_minor(&line, cancelled.cancelled_total);
    let left_minor = price_minor(&line, line.quantity) - cancelled_minor;
    let description = task(order_id, number, &money_text(left_minor, &currency_code));
    let sql = "UPDATE payment_problem SET description = ?4 WHERE order_id = ?1 AND code = ?2 AND about = ?3";
    connection.execute(sql, params![order_id, code, about, description])?;
    if left_minor <= 0 {
        let sql = "DELETE FROM payment_problem WHERE order_id = ?1 AND code = ?2 AND about = ?3";
        connection.execute(sql, params![order_id, code, about])?;
    }
    let amount = money_text(cancelled_minor, &currency_code);
    let description = format!("{amount} for added line {number} were cancelled, and not recorded as collected");
    let (about, raised_ms) = (format!("cancelled-{about}"), arrived.body.time_ms);
    let row = columns! { order_id, code, about, description, raised_ms, closed: true };
    connection.upsert("payment_problem", &["order_id", "code", "about"], row)
}

/// A sentence to append to the task of a refund; empty: the order has no goods that nobody collected.
pub(super) fn refund_warning(connection: &Connection, order_id: &str) -> Result<String, StoreError> {
    let sql = "SELECT description FROM payment_problem WHERE order_id = ?1 AND code = ?2 \
               AND (closed = 0 OR about LIKE 'cancelled-%') ORDER BY about";
    let descriptions: Vec<String> = connection.all(sql, params![order_id, ExceptionCode::PaymentMissing.code()])?;
    let amounts: Vec<&str> = descriptions.iter().filter_map(|text| text.split(':').next()).collect();
    Ok(if amounts.is_empty() { String::new() } else { format!(". {PAID_ONLY}: {}", amounts.join("; ")) })
}

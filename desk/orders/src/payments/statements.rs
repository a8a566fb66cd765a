//! Reports to finance in which no money moves: the totals of the gift cards, and a single restatement of earlier payments. Finance compares the
//! totals at the close, and corrects by the restatement what earlier releases booked wrongly.
//!
//! Both begin when finance says that it understands them.
//! Must not know: accounts.

use kit::store::{Connection, StoreError, params};
use stockmesh_desk_core::payments::{cards_totalled, restatement};
use stockmesh_proto::feed::v1::PaymentMoved;

use super::{gift_card, movements, tables};

/// Orders that are restated in one transaction.
const AT_ONCE: usize = 200;

/// Sum of the balances by program and currency, minor units.
pub(super) type Totals = Vec<(String, String, i64)>;

/// Notes that finance understands these reports.
pub(super) fn begin(connection: &Connection) -> Result<(), StoreError> {
    connection.execute("INSERT INTO payment_restatement (id, after) VALUES (1, '') ON CONFLICT DO NOTHING", params![])
}

/// The last order that was restated; `None`: the restatement has not begun, or is complete.
pub(super) fn restated_to(connection: &Connection) -> Result<Option<String>, StoreError> {
    connection.optional("SELECT after FROM payment_restatement WHERE after IS NOT NULL", params![])
}

/// Restates the next orders.
pub(super) fn restate(connection: &Connection) -> Result<(), StoreError> {
    let Some(after) = restated_to(connection)? else { return Ok(()) };
    let sql = "SELECT order_id FROM payment_order WHERE order_id > ?1 AND told = 1 ORDER BY order_id LIMIT ?2";
    let orders: Vec<String> = connection.all(sql, params![after, AT_ONCE])?;
    for order_id in &orders {
        let restated = restatement(order_id, &tables::of_order(connection, order_id)?);
        restated.into_iter().try_for_each(|moved| movements::keep(connection, moved))?;
    }
    let last = orders.last().filter(|_| orders.len() == AT_ONCE);
    connection.execute("UPDATE payment_restatement SET after = ?1", params![last])
}

/// Totals of the gift cards; none before the restatement is complete. Amounts that paid for orders which are not placed yet count as unspent, because
/// finance has not heard of them.
pub(super) fn totals(connection: &Connection) -> Result<Totals, StoreError> {
    let sql = "SELECT program, currency, sum(minor) AS minor \
               FROM (SELECT program, currency, balance_minor AS minor FROM gift_card \
               UNION ALL SELECT program, currency, captured_minor - refunded_minor FROM payment_gift_card \
               CROSS JOIN payment USING (payment_id) CROSS JOIN payment_order USING (order_id) \
               CROSS JOIN gift_card ON gift_card.number = card WHERE told = 0 \
               AND (from_till = 0 OR EXISTS (SELECT 1 FROM gift_card_entry WHERE id = 'payment ' || payment.payment_id))) AS amounts \
               WHERE EXISTS (SELECT 1 FROM payment_restatement WHERE after IS NULL) GROUP BY 1, 2 ORDER BY 1, 2";
    connection.all_with(sql, params![], |row| Ok((row.get("program")?, row.get("currency")?, row.get("minor")?)))
}

/// Reports the present totals, and returns them.
pub(super) fn report_totals(connection: &Connection) -> Result<Totals, StoreError> {
    let totals = totals(connection)?;
    for (program, currency_code, minor) in &totals {
        movements::keep(connection, cards_totalled(program, currency_code, *minor))?;
    }
    Ok(totals)
}

/// Names the program in a movement of a gift card that this desk keeps.
pub(super) fn name_program(connection: &Connection, moved: &mut PaymentMoved) -> Result<(), StoreError> {
    if !gift_card::is_debited(connection, &moved.payment_id)? {
        return Ok(());
    }
    let sql = "SELECT program FROM payment_gift_card JOIN gift_card ON gift_card.number = card \
               WHERE payment_id = ?1 AND currency = ?2";
    let program = connection.optional(sql, params![moved.payment_id, moved.currency_code])?;
    moved.gift_card_program = program.unwrap_or_default();
    Ok(())
}

//! Prepayments by bank transfer, for the page that matches bank lines.

use kit::keys::Keys;
use kit::store::{Connection, Stop, StoreError, audit, params};
use stockmesh_desk_core::payments::{Kind, Payment, Refund, Step, unpaid_minor};
use stockmesh_office_proto::v1::OrderListView;
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::desk::v1::AddPaymentRequest;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{ExceptionCode, Principal};

use super::{UNCOLLECTED, grpc, movements, reconcile, tables};
use crate::customers;

/// Held orders that are looked at, the latest first.
const MAX_HELD: usize = 300;

/// An order that waits for money.
pub struct UnpaidOrder {
    pub id: String,
    /// The customer's name; may be empty.
    pub customer: String,
    pub minor: i64,
    pub currency_code: String,
}

/// Orders with an open case of a missing payment.
fn missing(connection: &Connection) -> Result<Vec<String>, StoreError> {
    let sql = "SELECT DISTINCT order_id FROM payment_problem WHERE closed = 0 AND code = ?1 ORDER BY order_id LIMIT ?2";
    connection.all(sql, params![ExceptionCode::PaymentMissing.code(), MAX_HELD])
}

fn with_amounts(connection: &Connection, keys: &Keys, ids: Vec<String>) -> Result<Vec<UnpaidOrder>, StoreError> {
    let mut unpaid = Vec::new();
    for id in ids {
        // A first payment here would make the desk forget what such an order was paid elsewhere.
        let money = reconcile::money_of(connection, &id)?;
        let Some(money) = money.filter(|money| money.problems.iter().all(|problem| problem.about != UNCOLLECTED))
        else {
            continue;
        };
        if let minor @ 1.. = unpaid_minor(&money) {
            let reference: Option<String> =
                connection.optional("SELECT customer FROM order_row WHERE order_id = ?1", params![id])?;
            let customer =
                customers::orderer(connection, keys, &id, &reference.unwrap_or_default())?.unwrap_or_default().name;
            unpaid.push(UnpaidOrder { id, customer, minor, currency_code: money.currency_code });
        }
    }
    Ok(unpaid)
}

pub fn unpaid_orders(
    connection: &Connection,
    keys: &Keys,
    currency_code: &str,
) -> Result<Vec<UnpaidOrder>, StoreError> {
    let sql = "SELECT order_id FROM order_view WHERE list_view = ?1 AND node = '' ORDER BY placed_ms DESC LIMIT ?2";
    let mut held: Vec<String> = connection.all(sql, params![i32::from(OrderListView::Held), MAX_HELD])?;
    // Somebody may have released an order unpaid.
    let mut released = missing(connection)?;
    released.retain(|id| !held.contains(id));
    held.extend(released);
    let mut unpaid = with_amounts(connection, keys, held)?;
    unpaid.retain(|order| order.currency_code == currency_code);
    Ok(unpaid)
}

/// Orders that lost their payment, or were released without one.
pub fn orders_missing_payment(connection: &Connection, keys: &Keys) -> Result<Vec<UnpaidOrder>, StoreError> {
    with_amounts(connection, keys, missing(connection)?)
}

/// A bank line's match with an order.
pub struct Matched {
    pub order_id: String,
    /// Beginning of the ids of the payments that this line gave the order. It starts with `bank-`.
    pub prefix: String,
}

impl Matched {
    fn standing(&self, connection: &Connection) -> Result<Vec<Payment>, StoreError> {
        let mut payments = tables::of_order(connection, &self.order_id)?;
        payments.retain(|one| {
            one.kind == Kind::Transfer && one.payment_id.starts_with(&self.prefix) && one.amounts.captured_minor > 0
        });
        Ok(payments)
    }

    /// Whether a transfer of the order was taken back, and its other transfers don't explain a line of this amount.
    pub fn lacks_transfer(&self, connection: &Connection, minor: i64) -> Result<bool, StoreError> {
        let payments = tables::of_order(connection, &self.order_id)?;
        let paid = || payments.iter().filter(|one| one.kind == Kind::Transfer).map(|one| one.amounts.captured_minor);
        Ok(paid().any(|paid_minor| paid_minor == 0) && paid().sum::<i64>() < minor)
    }

    /// Adds the payment that the line shows. Finance has judged the person who matched it. A repeat of `request` adds nothing, even after an undo.
    pub fn add(
        &self,
        connection: &Connection,
        (statement, request): (&str, &str),
        amount: Money,
        by: &Principal,
    ) -> Result<(), Stop> {
        if !self.standing(connection)?.is_empty() {
            return Ok(());
        }
        let payment_id = format!("{}-{}", self.prefix, request.rsplit('-').next().unwrap_or_default());
        let (order_id, kind) = (self.order_id.clone(), Kind::Transfer.word().to_owned());
        let request =
            AddPaymentRequest { payment_id, order_id, kind, amount: Some(amount), ..AddPaymentRequest::default() };
        grpc::add(connection, Payment { method: statement.to_owned(), ..grpc::read(&request, "", now_ms())? }, by)
            .map(drop)
    }
}

/// Takes back those payments of bank lines that a test selects. Their orders go on hold, as after any payment that failed.
pub fn take_back_matched(
    connection: &Connection,
    is_undone: impl Fn(&Payment) -> bool,
    by: &Principal,
) -> Result<(), StoreError> {
    let sql = "SELECT * FROM payment WHERE payment_id > 'bank' AND payment_id < 'banl' AND kind = 'transfer' \
               AND captured_minor > 0";
    let payments: Vec<Payment> = connection.all(sql, params![])?;
    payments.into_iter().filter(is_undone).try_for_each(|payment| take_back(connection, payment, by))
}

fn take_back(connection: &Connection, mut payment: Payment, by: &Principal) -> Result<(), StoreError> {
    for mut command in tables::commands_of(connection, &payment.order_id)? {
        if command.payment_id == payment.payment_id && command.step == Step::ByHand {
            payment.withdraw(&mut command);
            tables::update_command(connection, &command)?;
        }
    }
    payment.take_back("its match with a bank line was undone");
    movements::put(connection, &payment, Refund::default())?;
    tables::note_news(connection, &payment.order_id)?;
    audit::record(connection, by, "payment.taken_back", &payment.payment_id)
}

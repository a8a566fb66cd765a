//! Prepayments by bank transfer, for the page that matches bank lines.

use kit::keys::Keys;
use kit::store::{Connection, Stop, StoreError, params};
use stockmesh_desk_core::payments::{Kind, unpaid_minor};
use stockmesh_office_proto::v1::OrderListView;
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::desk::v1::AddPaymentRequest;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{ExceptionCode, Principal};

use super::{grpc, reconcile};
use crate::customers;

/// Held orders that are looked at, the latest first.
const MAX_HELD: usize = 300;

/// An order that waits for money.
pub struct UnpaidOrder {
    pub id: String,
    /// The customer's name; may be empty.
    pub customer: String,
    pub minor: i64,
}

pub fn unpaid_orders(
    connection: &Connection,
    keys: &Keys,
    currency_code: &str,
) -> Result<Vec<UnpaidOrder>, StoreError> {
    let sql = "SELECT order_id FROM order_view WHERE list_view = ?1 AND node = '' ORDER BY placed_ms DESC LIMIT ?2";
    let mut held: Vec<String> = connection.all(sql, params![i32::from(OrderListView::Held), MAX_HELD])?;
    // Somebody may have released an order unpaid.
    let sql = "SELECT DISTINCT order_id FROM payment_problem WHERE closed = 0 AND code = ?1 ORDER BY order_id LIMIT ?2";
    let mut released: Vec<String> = connection.all(sql, params![ExceptionCode::PaymentMissing.code(), MAX_HELD])?;
    released.retain(|id| !held.contains(id));
    held.extend(released);
    let mut unpaid = Vec::new();
    for id in held {
        let money = reconcile::money_of(connection, &id)?.filter(|money| money.currency_code == currency_code);
        if let Some(minor @ 1..) = money.as_ref().map(unpaid_minor) {
            let reference: Option<String> =
                connection.optional("SELECT customer FROM order_row WHERE order_id = ?1", params![id])?;
            unpaid.push(UnpaidOrder {
                customer: customers::name(connection, keys, &reference.unwrap_or_default())?,
                id,
                minor,
            });
        }
    }
    Ok(unpaid)
}

/// Adds the payment that a bank line shows. Finance has judged the person who matched that line.
pub fn add(
    connection: &Connection,
    payment_id: String,
    order_id: String,
    amount: Money,
    by: &Principal,
) -> Result<(), Stop> {
    let kind = Kind::Transfer.word().to_owned();
    let request =
        AddPaymentRequest { payment_id, order_id, kind, amount: Some(amount), ..AddPaymentRequest::default() };
    grpc::add(connection, grpc::read(&request, "", now_ms())?, by).map(drop)
}

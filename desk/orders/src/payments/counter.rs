//! Payments that a site's counter takes for an order.

use desk_base::order_facts;
use kit::store::{Connection, Stop};
use stockmesh_desk_core::payments::{Kind, unpaid_minor};
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::convert::money_text;
use stockmesh_proto::desk::v1::AddPaymentRequest;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Principal, Reason, Reject, Terms};

use super::{awaits_first_payment, claims_of, grpc, stored_money, tables};

/// The amount that a counter may take, and whether the order has a payment already. Invoiced amounts are not due at a counter.
pub fn due(connection: &Connection, order_id: &str, payment_id: &str) -> Result<(Money, bool), Stop> {
    order_facts::check_known(connection, order_id)?;
    let (money, payments) =
        (stored_money(connection, order_id)?.unwrap_or_default(), tables::of_order(connection, order_id)?);
    let minor = if awaits_first_payment(connection, order_id)? {
        money.charged_minor - money.credited_minor
    } else if money.by_terms || claims_of(connection, order_id)?.is_some_and(|claims| claims.terms == Terms::OnAccount)
    {
        0
    } else {
        let invoiced = payments.iter().filter(|payment| payment.kind == Kind::Account);
        unpaid_minor(&money) - invoiced.map(|payment| payment.amounts.open_minor()).sum::<i64>()
    };
    let has_payment = payments.iter().any(|payment| payment.payment_id == payment_id);
    Ok((Money { currency_code: money.currency_code, minor: minor.max(0) }, has_payment))
}

/// Adds a payment. The check shares its transaction, so two tills can't both take cash for the same debt.
pub fn take(connection: &Connection, request: &AddPaymentRequest, provider: &str, by: &Principal) -> Result<(), Stop> {
    let payment = grpc::read(request, provider, now_ms())?;
    let (due, is_repeat) = due(connection, &payment.order_id, &payment.payment_id)?;
    if payment.kind == Kind::Cash && !is_repeat && payment.amounts.asked_minor > due.minor {
        let message = format!("the order has only {} to pay", money_text(due.minor, &due.currency_code));
        return Err(Reject::new(Reason::PaymentNotTaken, message).field("amount").into());
    }
    grpc::add(connection, payment, by).map(drop)
}

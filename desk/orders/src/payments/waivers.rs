//! Waivers: amounts that a customer need not pay. One person requests a waiver, and a second person decides. The amount then counts as
//! paid, and lowers the price of the goods once they have shipped.

use desk_base::people::words;
use kit::approvals::{self, Decision, Request, Rules};
use kit::store::{Connection, Stop};
use kit::web::request::encoded;
use stockmesh_desk_core::payments::{Amounts, Kind, Payment, Refund, unpaid_minor};
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::convert::money_text;
use stockmesh_proto::desk::v1::{OrderMoney, WaivePaymentRequest};
use stockmesh_service::clock::now_ms;
use stockmesh_service::principal::Credentials;
use stockmesh_types::{OrderId, Principal, Reason, Reject};

use super::card_reuse::follow;
use super::reconcile::money_of;
use super::{RELEASED, movements, tables};

/// Longest reason.
const MAX_REASON: usize = 200;

pub const RULES: Rules = Rules {
    kind: approvals::Kind {
        name: "waiver",
        read: "stockmesh.desk.v1.OrderStoryService/GetOrderStory",
        decide: "stockmesh.desk.v1.PaymentService/ApproveWaiver",
    },
    field: "payment_id",
    not_pending: Reason::PaymentDecided,
    rejects_alone: true,
    requested: "payment.waiver_asked",
    approved: "payment.waived",
    rejected: RELEASED,
};

/// Money of an order whose payments are at this desk.
fn money(connection: &Connection, order_id: &str) -> Result<OrderMoney, Stop> {
    let money = money_of(connection, order_id)?.filter(|money| money.charged_minor > 0).ok_or_else(|| {
        Reject::new(Reason::UnknownOrder, format!("order {order_id} is not known here")).field("order_id")
    })?;
    if money.by_terms {
        let message = format!("the desk has no payments of order {order_id}: it is paid as its terms say");
        return Err(Reject::new(Reason::PaymentNotTaken, message).field("order_id").into());
    }
    Ok(money)
}

/// Refuses to waive more than is owed.
fn check_owed(money: &OrderMoney, minor: i64) -> Result<(), Reject> {
    let owed_minor = unpaid_minor(money);
    if minor > 0 && minor <= owed_minor {
        return Ok(());
    }
    let owed = money_text(owed_minor, &money.currency_code);
    let message = format!("{owed} of order {} are owed: no more is waived", money.order_id);
    Err(Reject::new(Reason::PaymentNotTaken, message).field("amount_minor"))
}

/// Asks to waive an amount. A repeat changes nothing.
pub fn ask(connection: &Connection, request: &WaivePaymentRequest, by: &Principal) -> Result<Payment, Stop> {
    let WaivePaymentRequest { payment_id, order_id, amount_minor, reason } = request;
    let payment_id = OrderId::new(payment_id).map_err(|reject| reject.field("payment_id"))?.to_string();
    let order_id = OrderId::new(order_id).map_err(|reject| reject.field("order_id"))?.to_string();
    let reason = reason.trim();
    if reason.is_empty() || reason.chars().count() > MAX_REASON || reason.chars().any(char::is_control) {
        let message = format!("say in 1 to {MAX_REASON} characters why the customer need not pay");
        return Err(Reject::new(Reason::MissingField, message).field("reason").into());
    }
    if let Some(known) = tables::find(connection, &payment_id)? {
        let is_same = (known.kind, known.order_id.as_str(), known.reason.as_str()) == (Kind::Waived, &order_id, reason)
            && (*amount_minor == 0 || *amount_minor == known.amounts.asked_minor);
        if is_same {
            return Ok(known);
        }
        let message = format!("payment {payment_id} exists, with another content");
        return Err(Reject::new(Reason::PaymentExists, message).field("payment_id").into());
    }
    let money = money(connection, &order_id)?;
    let asked_minor = if *amount_minor == 0 { unpaid_minor(&money) } else { *amount_minor };
    check_owed(&money, asked_minor)?;
    let payment = Payment {
        payment_id,
        order_id,
        kind: Kind::Waived,
        currency_code: money.currency_code,
        amounts: Amounts { asked_minor, ..Amounts::default() },
        reason: reason.to_owned(),
        asked_by: by.to_string(),
        created_ms: now_ms(),
        ..Payment::default()
    };
    tables::put(connection, &payment)?;
    follow(connection, &payment.order_id)?;
    // The reason stays with the payment, because it may name the customer.
    let request = Request {
        subject: payment.payment_id.clone(),
        summary: format!("Waiver for order {}", payment.order_id),
        link: format!("/orders/{}", encoded(&payment.order_id)),
        amount: Some(Money { currency_code: payment.currency_code.clone(), minor: asked_minor }),
        ..Request::default()
    };
    approvals::request(connection, &RULES, &request, by)?;
    Ok(payment)
}

/// A waiver in any state.
pub fn find(connection: &Connection, payment_id: &str) -> Result<Payment, Stop> {
    let payment = tables::find(connection, payment_id)?.filter(|payment| payment.kind == Kind::Waived);
    Ok(payment.ok_or_else(|| {
        Reject::new(Reason::UnknownOrderPayment, format!("nobody asked to waive a payment {payment_id:?}"))
            .field("payment_id")
    })?)
}

/// Refuses a waiver of another order.
pub fn check_order(connection: &Connection, payment_id: &str, order_id: &str) -> Result<(), Stop> {
    if find(connection, payment_id)?.order_id != order_id {
        return Err(Reject::new(Reason::UnknownOrderPayment, "this waiver is of another order")
            .field("payment_id")
            .into());
    }
    Ok(())
}

/// A waiver that awaits a decision, and the unpaid amount of its order.
pub fn pending(connection: &Connection, payment_id: &str) -> Result<(Payment, i64), Stop> {
    let payment = find(connection, payment_id)?;
    if !payment.awaits_waiver() {
        return Err(Reject::new(Reason::PaymentDecided, "this waiver is decided already").into());
    }
    let money = money_of(connection, &payment.order_id)?;
    Ok((payment, money.as_ref().map_or(0, unpaid_minor)))
}

/// A waiver that this person may approve, or has approved.
pub fn approvable(connection: &Connection, payment_id: &str, by: &Principal) -> Result<Payment, Stop> {
    let payment = find(connection, payment_id)?;
    if payment.approved_by == by.to_string() {
        return Ok(payment);
    }
    approvals::check(connection, &RULES, payment_id, Decision::Approve, by)?;
    // The customer may have paid meanwhile.
    check_owed(&money(connection, &payment.order_id)?, payment.amounts.asked_minor)?;
    Ok(payment)
}

/// Waives an amount, as the second person.
pub fn approve(connection: &Connection, payment_id: &str, credentials: &Credentials) -> Result<Payment, Stop> {
    let by = credentials.caller.principal();
    let mut payment = approvable(connection, payment_id, by)?;
    if !payment.awaits_waiver() {
        return Ok(payment);
    }
    approvals::decide(connection, &RULES, payment_id, Decision::Approve, by)?;
    payment.settle();
    (payment.approved_by, payment.roles) = (by.to_string(), words(credentials));
    movements::put(connection, &payment, Refund::default())?;
    tables::note_news(connection, &payment.order_id)?;
    Ok(payment)
}

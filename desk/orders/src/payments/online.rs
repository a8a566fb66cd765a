//! Online payment: customers pay the amount owed by card, on a page hosted by the payment provider.

use kit::Desk;
use kit::store::{Connection, StoreError};
use stockmesh_desk_core::payments::{Amounts, Payment, unpaid_minor};
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject};

use super::card_reuse::follow;
use super::provider::{Gateway, PaymentPage};
use super::reconcile::{authorise, money_of};
use super::tables;

/// Ids of such payments begin with this.
const ONLINE: &str = "online-";

/// The payment for an amount that is owed, which the provider may know already; `None`: nothing is owed.
fn wanted(connection: &Connection, order_id: &str) -> Result<Option<Payment>, StoreError> {
    let Some(money) = money_of(connection, order_id)?.filter(|money| !money.by_terms) else { return Ok(None) };
    let asked_minor = unpaid_minor(&money);
    if asked_minor <= 0 {
        return Ok(None);
    }
    let is_same = |payment: &Payment| {
        let amounts = &payment.amounts;
        let is_waiting = (amounts.authorised_minor, amounts.failed_minor) == (0, 0) && !payment.unwanted;
        payment.payment_id.starts_with(ONLINE) && is_waiting && amounts.asked_minor == asked_minor
    };
    // A customer who left the page comes back to it.
    let known = tables::of_order(connection, order_id)?.into_iter().find(is_same);
    Ok(Some(known.unwrap_or_else(|| Payment {
        payment_id: format!("{ONLINE}{}", new_request_id()),
        order_id: order_id.to_owned(),
        currency_code: money.currency_code,
        amounts: Amounts { asked_minor, ..Amounts::default() },
        created_ms: now_ms(),
        ..Payment::default()
    })))
}

/// The provider's page on which a customer pays the amount owed for an order. `back`: the return URL.
///
/// # Errors
/// `NO_PAYMENT_PROVIDER`, `PAYMENT_NOT_TAKEN` if nothing is owed, `NO_ANSWER`.
pub async fn pay_online(desk: &Desk, order_id: &str, back: &str) -> Result<String, Reject> {
    let provider = desk.get::<Gateway>().provider().ok_or_else(|| {
        Reject::new(Reason::NoPaymentProvider, "the settings of the desk name no payment provider: it takes no cards")
    })?;
    let (order, name) = (order_id.to_owned(), provider.name().to_owned());
    // It is stored before the provider hears of it: a repeat finds the same page.
    let begin = move |connection: &Connection| {
        let Some(mut payment) = wanted(connection, &order)? else { return Ok(None) };
        payment.provider = name;
        tables::put(connection, &payment)?;
        Ok(Some(payment))
    };
    let payment = desk.writer.run(begin).await?.ok_or_else(|| {
        Reject::new(Reason::PaymentNotTaken, format!("nothing is owed for order {order_id}")).field("order_id")
    })?;
    let page = provider.page(&payment, back).await;
    let PaymentPage { reference, url } = page.map_err(|why| Reject::new(Reason::NoAnswer, why))?;
    if payment.reference.is_empty() {
        let payment = Payment { reference, ..payment };
        let found = move |connection: &Connection| {
            // Two clicks: the second one finds the payment of the first.
            let known = tables::find(connection, &payment.payment_id)?;
            if known.is_none_or(|known| known.reference.is_empty()) {
                tables::put(connection, &payment)?;
                authorise(connection, &payment)?;
                follow(connection, &payment.order_id)?;
            }
            Ok(())
        };
        desk.writer.run(found).await?;
    }
    Ok(url)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_short_enough() {
        let id = format!("{ONLINE}{}", new_request_id());
        assert!(stockmesh_types::OrderId::new(&id).is_ok(), "{id}");
    }
}

//! Numbers an entered order, and places it once.

use kit::restore_log;
use std::sync::Arc;

use desk_base::mail::Mail;
use desk_base::order_facts;
use desk_catalog::prices::order_quotes;
use kit::Desk;
use kit::store::{Connection, Stop, StoreError, audit, params};
use kit::web::service_client::{ServiceClient, ask, is_down, refusal, soon};
use stockmesh_office_proto::v1::AddOrderNoteRequest;
use stockmesh_proto::common::v1::PaymentTerms;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::{GetOrderRequest, OrderStatus};
use stockmesh_types::{Reason, Reject};

use super::draft::Entered;
use super::quote::for_form;
use super::texts as say;
use crate::payments::provider::Gateway;
use crate::{customer_portal, customers, orders, payments};

pub const MIGRATION: &str = "
-- Order numbers that forms have taken.
CREATE TABLE entered_order (
    number INTEGER PRIMARY KEY,
    form_id TEXT UNIQUE,               -- null: another order has the number
    digest TEXT NOT NULL               -- of the last attempt
) STRICT;
";

pub const PREFIX: &str = "TEL-";
pub const ADD_NOTE: &str = "stockmesh.office.v1.OrderListService/AddOrderNote";
const FIRST_NUMBER: i64 = 1_001;

/// The parts of a form that outlast its quotes.
#[derive(Clone)]
pub struct Submission {
    pub client: ServiceClient,
    /// Start of the order's number.
    pub prefix: &'static str,
    pub form_id: String,
    pub customer: String,
    pub reference: String,
}

/// The reason that customers get no payment link; `None`: they get one.
pub fn lacks_links(desk: &Desk) -> Option<&'static str> {
    if desk.get::<Gateway>().provider().is_none() {
        return Some(say::NO_PROVIDER);
    }
    Mail::of(desk).is_none_or(|mail| mail.settings.url.is_none()).then_some(say::NO_LINKS)
}

/// A form's number, with the digest of its last attempt.
fn taken(connection: &Connection, form_id: &str) -> Result<Option<(i64, String)>, StoreError> {
    let sql = "SELECT number, digest FROM entered_order WHERE form_id = ?1";
    connection.optional_with(sql, params![form_id], |row| Ok((row.get("number")?, row.get("digest")?)))
}

/// Gives a form the next number that `is_used` does not know, or the one that it has. Also returns whether an earlier attempt was for another order.
fn take_number(
    connection: &Connection,
    prefix: &str,
    form_id: &str,
    digest: &str,
    is_used: impl Fn(&str) -> Result<bool, StoreError>,
) -> Result<(String, bool), StoreError> {
    let order_id = |number: i64| format!("{prefix}{number}");
    if let Some((number, earlier)) = taken(connection, form_id)? {
        connection.execute("UPDATE entered_order SET digest = ?2 WHERE form_id = ?1", params![form_id, digest])?;
        return Ok((order_id(number), earlier != digest));
    }
    let last: Option<i64> =
        connection.optional("SELECT number FROM entered_order ORDER BY number DESC LIMIT 1", params![])?;
    let mut number = restore_log::draw(connection, "order", last.unwrap_or(FIRST_NUMBER - 1))?;
    while is_used(&order_id(number))? {
        number = restore_log::draw(connection, "order", number)?;
    }
    let advice = "These orders were entered after the backup. Enter their customers and payments again, or the whole order if it is missing";
    restore_log::note(connection, advice, &order_id(number))?;
    let sql = "INSERT INTO entered_order (number, form_id, digest) VALUES (?1, ?2, ?3)";
    connection.execute(sql, params![number, form_id, digest])?;
    Ok((order_id(number), false))
}

/// The order number that a form has taken, if any.
pub async fn number_of(desk: &Desk, prefix: &str, form_id: &str) -> Result<Option<String>, Reject> {
    let form_id = form_id.to_owned();
    let taken = desk.readers.read(move |connection| Ok(taken(connection, &form_id)?)).await?;
    Ok(taken.map(|(number, _)| format!("{prefix}{number}")))
}

pub async fn status(client: &ServiceClient, order_id: &str) -> Result<OrderStatus, Reject> {
    let message = GetOrderRequest { order_id: order_id.to_owned() };
    Ok(soon(ask!(client, coordinator, OrderServiceClient::get_order, message)).await?.status.unwrap_or_default())
}

fn no_answer(reject: Reject) -> Reject {
    if is_down(&reject) { Reject::new(reject.reason, say::SEND_AGAIN) } else { for_form(reject) }
}

impl Submission {
    /// The order that this form has placed, if any. The steps that follow a placement are completed.
    pub async fn placed_before(&self) -> Result<Option<String>, Reject> {
        let Some(order_id) = number_of(&self.client.desk, self.prefix, &self.form_id).await? else { return Ok(None) };
        let order = match status(&self.client, &order_id).await {
            Ok(status) => status.order.unwrap_or_default(),
            Err(reject) if reject.reason == Reason::UnknownOrder => return Ok(None),
            Err(reject) => return Err(no_answer(reject)),
        };
        if order.customer.as_ref().is_none_or(|customer| customer.id != self.customer) {
            self.give_up_number().await?;
            return Ok(None);
        }
        self.complete(&order_id, order.payment_terms()).await?;
        Ok(Some(order_id))
    }

    async fn give_up_number(&self) -> Result<(), Reject> {
        let (sql, form_id) = ("UPDATE entered_order SET form_id = NULL WHERE form_id = ?1", self.form_id.clone());
        self.client.desk.writer.run(move |connection| Ok(connection.execute(sql, params![form_id])?)).await
    }

    /// Places the order, and returns its number. Call it only after [`Self::placed_before`] found none, under the form's [`orders::lock`].
    pub async fn place(self, entered: Entered, digest: String) -> Result<String, Reject> {
        let (desk, prefix, form_id) = (Arc::clone(&self.client.desk), self.prefix, self.form_id.clone());
        let take = move |connection: &Connection| -> Result<(String, bool), Stop> {
            let is_repeat = taken(connection, &form_id)?.is_some();
            let is_used = |id: &str| -> Result<bool, StoreError> {
                Ok(order_facts::customer_of(connection, id)?.is_some()
                    || customers::of_placed(connection, id)?.is_some())
            };
            let (order_id, has_changed) = take_number(connection, prefix, &form_id, &digest, is_used)?;
            // An unanswered attempt has left its recipient, which must not get these goods.
            if has_changed && !is_used(&order_id)? {
                customers::forget_recipient(connection, &order_id, None)?;
            }
            Ok((order_id, is_repeat))
        };
        let (order_id, is_repeat) = desk.writer.run(take).await?;
        let Entered { mut request, holds, mut unpriced, codes, .. } = entered;
        let order = request.order.get_or_insert_default();
        order.order_id.clone_from(&order_id);
        let terms = order.payment_terms();
        unpriced.order_id.clone_from(&order_id);
        let (shared, shown) = (Arc::clone(&desk), order.clone());
        let bind = move |connection: &Connection| -> Result<String, Stop> {
            order_quotes::abandon(connection, &shown.order_id)?;
            let priced = order_quotes::bind(&shared, connection, unpriced, &codes, Vec::new())?;
            if (priced.order.lines, priced.order.charges) != (shown.lines, shown.charges) {
                return Err(Reject::new(Reason::RevisionChanged, say::CHANGED).into());
            }
            Ok(priced.answer.price_signature)
        };
        request.price_signature = desk.writer.run(bind).await?;
        let answer = orders::place_on_hold(&desk, self.client.credentials(), request, &holds).await;
        if answer.is_err() {
            let id = order_id.clone();
            desk.writer.run(move |connection| Ok(order_quotes::abandon(connection, &id)?)).await?;
        }
        match answer.map_err(|status| refusal(&status)) {
            Ok(_) => self.complete(&order_id, terms).await.map(|()| order_id),
            // An earlier attempt may have come through just now. The next submission finds out.
            Err(reject) if reject.reason == Reason::OrderIdReused && is_repeat => {
                Err(Reject::new(reject.reason, say::SEND_AGAIN))
            }
            Err(reject) if reject.reason == Reason::OrderIdReused => {
                self.give_up_number().await?;
                Err(Reject::new(reject.reason, say::NUMBER_TAKEN))
            }
            Err(reject) => Err(no_answer(reject)),
        }
    }

    /// Opens the way to pay, and notes the customer's reference. A repeat changes nothing.
    async fn complete(&self, order_id: &str, terms: PaymentTerms) -> Result<(), Reject> {
        let (desk, id) = (&self.client.desk, order_id.to_owned());
        let (by, is_prepaid) = (self.client.credentials().caller.principal().clone(), terms == PaymentTerms::Prepaid);
        let record = move |connection: &Connection| -> Result<(), Stop> {
            // The coordinator's answer was lost.
            if customers::of_placed(connection, &id)?.is_none() {
                customers::set_placed(connection, &id)?;
                audit::record(connection, &by, "order.placed", &id)?;
            }
            if is_prepaid {
                payments::follow(connection, &id)?;
            }
            Ok(())
        };
        desk.writer.run(record).await?;
        if is_prepaid && lacks_links(desk).is_none() {
            customer_portal::fresh_link(desk, order_id).await?;
        }
        if self.reference.is_empty() || !self.client.may(ADD_NOTE) {
            return Ok(());
        }
        let (request_id, text) = (self.form_id.clone(), say::reference(&self.reference));
        let note = AddOrderNoteRequest { request_id, order_id: order_id.to_owned(), text };
        match orders::list::methods::add_note(&self.client, note).await {
            Err(reject) if reject.reason != Reason::RequestIdReused => Err(reject),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_form_keeps_its_number_and_numbers_of_other_orders_are_skipped() {
        let connection = Connection::in_memory(&[MIGRATION]);
        let take =
            |form_id, digest| take_number(&connection, PREFIX, form_id, digest, |id| Ok(id == "TEL-1002")).unwrap();
        assert_eq!(take("a", "x"), ("TEL-1001".to_owned(), false));
        assert_eq!(take("b", "x"), ("TEL-1003".to_owned(), false));
        assert_eq!(take("a", "x"), ("TEL-1001".to_owned(), false));
        assert_eq!(take("a", "y"), ("TEL-1001".to_owned(), true));
    }
}

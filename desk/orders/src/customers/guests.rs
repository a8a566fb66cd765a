//! Guests who ordered under a customer's e-mail address and another name. They have no record but their orders, and are found and erased by those.

use std::collections::BTreeSet;
use std::sync::Arc;

use desk_base::order_facts;
use kit::config::Config;
use kit::keys::Keys;
use kit::store::{Connection, Stop, StoreError, audit, lists, params};
use kit::web::service_client::ServiceClient;
use stockmesh_desk_core::customers::has_other_name;
use stockmesh_office_proto::v1::Guest;
use stockmesh_proto::desk::v1::CustomerDetails;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Reason, Reject};

use super::{changes, erased, is_under_other_name, records, tables, traces};

/// Begins a guest's entry in the list of erasures, before the order. No reference has a colon.
pub(super) const LISTED: &str = "guest:";

/// The guest of an order; `None`: its customer placed it.
pub(super) fn of_order(connection: &Connection, keys: &Keys, order_id: &str) -> Result<Option<Guest>, StoreError> {
    let Some((named, ..)) = tables::noted(connection, order_id)? else { return Ok(None) };
    if !is_under_other_name(connection, keys, order_id, &named)? {
        return Ok(None);
    }
    let (customer_id, details) = (tables::resolve(connection, &named)?, tables::guest(connection, keys, order_id)?);
    Ok(Some(Guest { order_id: order_id.to_owned(), customer_id, details }))
}

pub(super) fn known(connection: &Connection, keys: &Keys, order_id: &str) -> Result<Guest, Stop> {
    let none =
        || Reject::new(Reason::UnknownCustomer, format!("no guest under another name placed order {order_id:?}"));
    Ok(of_order(connection, keys, order_id)?.ok_or_else(|| none().field("order_id"))?)
}

/// Whether an order's guest was erased alone. Empty details stay, or the order would pass for the customer's own.
pub fn is_erased(connection: &Connection, keys: &Keys, order_id: &str) -> Result<bool, StoreError> {
    Ok(tables::guest(connection, keys, order_id)? == Some(CustomerDetails::default()))
}

/// All of the customer's orders under a guest's name.
pub(super) fn orders_of(connection: &Connection, keys: &Keys, guest: &Guest) -> Result<BTreeSet<String>, StoreError> {
    let (details, mut orders) = (guest.details.clone().unwrap_or_default(), BTreeSet::new());
    for (id, _) in tables::noted_orders(connection, &guest.customer_id)? {
        let is_same = |other: CustomerDetails| !details.name.is_empty() && !has_other_name(&details, &other);
        if id == guest.order_id || tables::guest(connection, keys, &id)?.is_some_and(is_same) {
            orders.insert(id);
        }
    }
    Ok(orders)
}

/// Erases an order's guest from all of the customer's orders under that name, and returns these.
pub(super) async fn erase(client: &ServiceClient, order_id: String) -> Result<Vec<String>, Reject> {
    let (desk, by) = (Arc::clone(&client.desk), client.credentials().caller.principal().clone());
    let work = move |connection: &Connection| {
        let guest = known(connection, &desk.keys, &order_id)?;
        let (orders, mut open) = (orders_of(connection, &desk.keys, &guest)?, BTreeSet::new());
        for id in &orders {
            open.extend((order_facts::is_open(connection, id)? != Some(false)).then(|| id.clone()));
        }
        if !open.is_empty() {
            return Err(records::has_open_orders(&open).field("order_id").into());
        }
        let (listed, time_ms): (Vec<String>, _) = (orders.iter().map(|id| format!("{LISTED}{id}")).collect(), now_ms());
        lists::append(&desk.config.erased(), &listed, time_ms)?;
        listed.iter().try_for_each(|entry| audit::record_at(connection, time_ms, &by, erased::ACTION, entry))?;
        erase_from(connection, (&desk.config, &desk.keys), &guest.customer_id, &orders)?;
        Ok(Vec::from_iter(orders))
    };
    client.desk.writer.run(work).await
}

pub(super) fn erase_from(
    connection: &Connection,
    with: (&Config, &Keys),
    customer: &str,
    orders: &BTreeSet<String>,
) -> Result<(), StoreError> {
    let (keys, nobody) = (with.1, CustomerDetails::default());
    let mentions = traces::erase(connection, keys, orders, &[], super::details(connection, keys, customer)?)?;
    if let Some(first) = orders.first().filter(|_| !with.0.finance.is_empty()) {
        // Finance keeps a guest's billing details under these ids.
        let buyers: Vec<String> = orders.iter().map(|id| format!("order:{id}")).collect();
        records::finance_erasures().enqueue(connection, &format!("{LISTED}{first}"), &(buyers, mentions))?;
    }
    for id in orders {
        tables::set_recipient(connection, keys, id, customer, Some(&nobody))?;
        tables::set_guest(connection, keys, id, customer, &nobody)?;
        connection.execute("UPDATE recipient SET earlier = NULL WHERE order_id = ?1", params![id])?;
    }
    changes::changed(connection, customer)
}

//! Erases a customer at a shop's request. The shop names the customer by their orders, and the erasure waits until no open order needs the address.

use std::sync::Arc;

use desk_orders::customers;
use desk_orders::orders::shop_sync::tables;
use kit::Desk;
use kit::jobs::{Cause, Job, Next, Queue, Task};
use kit::store::{Connection, StoreError};
use kit::web::service_client::ServiceClient;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Backoff, Reason};

use super::credentials;

/// Pause while the customer has open orders.
const WAIT_MS: i64 = 10 * 60_000;

/// Erasures by customer, each with the name of the shop that asked.
fn queue() -> Queue<String> {
    Queue::new("erasure of a shop's customer")
}

/// Enqueues the erasure of the customers of these orders, given by the shop's ids. Orders that the network never took left no personal data.
pub fn request(connection: &Connection, shop: &str, ids: &[String]) -> Result<(), StoreError> {
    for id in ids {
        let Some(order) = tables::get(connection, shop, id)? else { continue };
        // The number of an order that was refused may be that of another customer's order.
        let customer = customers::of_placed(connection, &order.order_id)?;
        if let Some(customer) = customer.filter(|_| order.state == tables::State::Taken) {
            queue().enqueue(connection, &customer, &shop.to_owned())?;
        }
    }
    Ok(())
}

pub fn worker(desk: &Arc<Desk>) -> Task {
    let shared = Arc::clone(desk);
    let run = move |job: Job, shop: String| erase(ServiceClient::of(&shared, credentials(&shop)), job.key);
    queue().worker(&desk.readers, &desk.writer, 1, Backoff::doubling(2_000, WAIT_MS), run)
}

pub async fn erase(client: ServiceClient, customer: String) -> Result<Next, Cause> {
    match customers::records::erase(&client, &customer).await {
        Ok(_) => Ok(Next::Done),
        Err(reject) if reject.reason == Reason::CustomerHasOpenOrders => Ok(Next::At(now_ms() + WAIT_MS)),
        Err(reject) => Err(reject.into()),
    }
}

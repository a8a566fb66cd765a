//! Keeps a marketplace's terms for its orders: their deadline, the hold when a buyer asks to cancel, and the buyer's erasure after delivery.

use std::collections::BTreeMap;
use std::sync::Arc;

use desk_base::order_facts;
use desk_orders::customers;
use desk_orders::orders::history::story_of;
use desk_orders::orders::list::customer_references;
use desk_orders::orders::shop_sync::marketplace::{self, TermsRow};
use desk_orders::orders::shop_sync::tables::ShopOrderRow;
use kit::Desk;
use kit::jobs::{Cause, Job, Next, Queue, Task};
use kit::store::{Connection, StoreError};
use kit::web::service_client::ServiceClient;
use stockmesh_desk_core::story::Words;
use stockmesh_proto::common::v1::HoldReason;
use stockmesh_proto::coordinator::v1::HoldOrderRequest;
use stockmesh_proto::coordinator::v1::order_hold_service_client::OrderHoldServiceClient;
use stockmesh_proto::desk::v1::OrderStory;
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Backoff, DAY_MS, Reject};

use super::orders::{Failure, NEVER, ask};
use super::port::Placed;
use super::port::marketplace::{LAST_CALL_MS, MarketplaceOrder};
use super::{ShopConnection, credentials, erasure, stored};

/// Amazon's limit for keeping a buyer's data after delivery.
pub const BUYER_DAYS: u32 = 30;
const HOLD_NOTE: &str = "The buyer asks to cancel: do that in Seller Central. A release ships it";

/// By the network's id of the order, with the name of its shop.
fn buyers() -> Queue<String> {
    Queue::new("erasure of a marketplace's buyer")
}

/// Stores an order's terms, and has its buyer looked at.
async fn store(
    desk: &Desk,
    link: &ShopConnection,
    order: &ShopOrderRow,
    terms: &MarketplaceOrder,
    was_held: bool,
) -> Result<(), Reject> {
    let (order_id, ioss_number, shop) = (order.order_id.clone(), terms.ioss_number.clone(), link.name.clone());
    let row = TermsRow { order_id, ship_by_ms: terms.ship_by_ms, ioss_number, was_held };
    let write = move |connection: &Connection| {
        marketplace::put(connection, &row)?;
        Ok(buyers().enqueue(connection, &row.order_id, &shop)?)
    };
    desk.writer.run(write).await
}

/// Marks an order as a marketplace's before it is placed. Returns the note of the hold that it begins with; empty: none.
pub(super) async fn prepare(
    desk: &Desk,
    link: &ShopConnection,
    order: &ShopOrderRow,
    placed: &Placed,
) -> Result<String, Reject> {
    let Some(terms) = &placed.marketplace else { return Ok(String::new()) };
    store(desk, link, order, terms, terms.is_cancel_requested).await?;
    Ok(if terms.is_cancel_requested { HOLD_NOTE.to_owned() } else { String::new() })
}

/// Applies the terms of an order that the network has. Returns the time at which its deadline needs another check.
pub(super) async fn follow(
    desk: &Desk,
    link: &ShopConnection,
    order: &ShopOrderRow,
    placed: &Placed,
) -> Result<i64, Failure> {
    let Some(terms) = &placed.marketplace else { return Ok(NEVER) };
    let order_id = order.order_id.clone();
    let known = desk.readers.read(move |connection| Ok(marketplace::get(connection, &order_id)?)).await?;
    // Only once, so that staff can release the hold.
    if terms.is_cancel_requested && !known.is_some_and(|known| known.was_held) {
        let (request_id, order_id, reason) = (new_request_id(), order.order_id.clone(), HoldReason::Review.into());
        let request = HoldOrderRequest { request_id, order_id, reason, note: HOLD_NOTE.to_owned(), only_note: false };
        match ask!(desk, link, OrderHoldServiceClient, hold_order, request).map_err(Failure::from) {
            // Its goods may have left.
            Ok(_) | Err(Failure::Order(_)) => {}
            Err(failure) => return Err(failure),
        }
    }
    store(desk, link, order, terms, terms.is_cancel_requested).await?;
    let call_ms = terms.ship_by_ms - LAST_CALL_MS;
    Ok(if call_ms > now_ms() && terms.has_unshipped { call_ms } else { NEVER })
}

/// Runs whether or not the shop is still connected.
pub fn eraser(desk: &Arc<Desk>) -> Task {
    let shared = Arc::clone(desk);
    let run = move |job: Job, shop: String| erase_when_due(Arc::clone(&shared), shop, job.key);
    buyers().worker(&desk.readers, &desk.writer, 1, Backoff::doubling(2_000, 600_000), run)
}

async fn erase_when_due(desk: Arc<Desk>, shop: String, order_id: String) -> Result<Next, Cause> {
    let name = shop.clone();
    let read = move |connection: &Connection| {
        let chosen = stored::get(connection, &name)?.and_then(|account| account.in_force.marketplace?.buyer_days);
        Ok((buyer_of(connection, &order_id)?, chosen.unwrap_or(BUYER_DAYS)))
    };
    let ((buyer, days), now) = (desk.readers.read(read).await?, now_ms());
    match buyer {
        Buyer::NotToErase => Ok(Next::Done),
        Buyer::Waiting => Ok(Next::At(now + DAY_MS)),
        Buyer::Served { customer, since_ms } => match since_ms + i64::from(days) * DAY_MS {
            // The period may be shortened meanwhile.
            due_ms if due_ms > now => Ok(Next::At(due_ms.min(now + DAY_MS))),
            _ => erasure::erase(ServiceClient::of(&desk, credentials(&shop)), customer).await,
        },
    }
}

pub(super) fn plain_story(connection: &Connection, order_id: &str) -> Result<Option<OrderStory>, StoreError> {
    story_of(connection, order_id, &Words { items: &BTreeMap::new(), day_of: &|_| String::new() })
}

/// The need for a buyer's name and address.
#[derive(Debug, PartialEq, Eq)]
enum Buyer {
    /// Goods have yet to leave, or the order's facts to arrive.
    Waiting,
    /// Their last parcel was delivered at this time. A parcel without a report counts from its dispatch, and a cancelled order from its placing.
    Served { customer: String, since_ms: i64 },
    /// The order was never placed, or staff have merged the buyer with a customer of another channel.
    NotToErase,
}

/// `None`: goods have yet to leave.
fn served_ms(story: &OrderStory) -> Option<i64> {
    let is_open = story.lines.iter().any(|line| line.left + line.cancelled < line.ordered);
    let times = story
        .parcels
        .iter()
        .map(|one| if one.delivery == "delivered" { one.delivery_time_ms } else { one.left_time_ms });
    (!is_open).then(|| times.fold(story.placed_time_ms, i64::max))
}

/// Looks at all orders of an order's buyer, such as replacements.
fn buyer_of(connection: &Connection, order_id: &str) -> Result<Buyer, StoreError> {
    let Some((customer, channel)) = order_facts::customer_and_channel(connection, order_id)? else {
        let is_placed = customers::of_placed(connection, order_id)?.is_some();
        return Ok(if is_placed { Buyer::Waiting } else { Buyer::NotToErase });
    };
    let mut since_ms = 0;
    for reference in customer_references(connection, &customer)? {
        for order_id in order_facts::of_customer(connection, &reference)? {
            let Some(story) = plain_story(connection, &order_id)? else { continue };
            if reference != customer && story.channel != channel && marketplace::get(connection, &order_id)?.is_none() {
                return Ok(Buyer::NotToErase);
            }
            let Some(served_ms) = served_ms(&story) else { return Ok(Buyer::Waiting) };
            since_ms = since_ms.max(served_ms);
        }
    }
    Ok(Buyer::Served { customer, since_ms })
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::desk::v1::{StoryLine, StoryParcel};

    use super::*;

    #[test]
    fn a_buyer_is_served_by_the_last_delivery_or_else_the_last_dispatch() {
        let parcel = |left_time_ms, delivery: &str| StoryParcel {
            left_time_ms,
            delivery: delivery.into(),
            delivery_time_ms: 90,
            ..StoryParcel::default()
        };
        for (left, cancelled, parcels, expected) in [
            (1, 0, vec![parcel(20, "delivered")], None),
            (2, 0, vec![parcel(20, "delivered"), parcel(30, "")], Some(90)),
            (1, 1, vec![parcel(20, "on_the_way")], Some(20)),
            (0, 2, vec![], Some(10)),
        ] {
            let lines = vec![StoryLine { ordered: 2, left, cancelled, ..StoryLine::default() }];
            assert_eq!(
                served_ms(&OrderStory { placed_time_ms: 10, lines, parcels, ..OrderStory::default() }),
                expected
            );
        }
    }
}

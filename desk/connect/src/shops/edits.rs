//! Applies a shop's changes to an order that the network has taken: added lines, another address, and refunds. Changed prices are reported.

use std::sync::Arc;

use desk_catalog::prices;
use desk_orders::customers::{self, AddressChange};
use desk_orders::orders::import::conversion::details;
use desk_orders::orders::shop_sync::tables::{self, ShopOrderRow};
use kit::Desk;
use kit::store::Connection;
use stockmesh_desk_core::bundles::item_of;
use stockmesh_desk_core::shops::{InShop, Unbooked};
use stockmesh_proto::common::v1::HoldReason;
use stockmesh_proto::convert::money_text;
use stockmesh_proto::coordinator::v1::amendment_service_client::AmendmentServiceClient;
use stockmesh_proto::coordinator::v1::order_hold_service_client::OrderHoldServiceClient;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::refund_service_client::RefundServiceClient;
use stockmesh_proto::coordinator::v1::{
    AmendOrderRequest, GetOrderRequest, GetRefundsRequest, HoldOrderRequest, OrderStatus, RequestRefundRequest,
};
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::known_reason;
use stockmesh_types::Reason;
use tonic::Status;

use super::orders::{Failure, ask, keep};
use super::port::Placed;
use super::{ShopConnection, conversion};

const READDRESSED: &str = "the shop changed the address after the order was taken";
const UNDELIVERABLE: &str =
    "the shop changed the address, and no site with the goods delivers there: cancel the order, or correct the address";
const OTHER_COUNTRY: &str = "the shop changed the country after a site had packed the order, or a partner had it, which changes its tax and carrier: cancel it, and place a new one";
const OTHER_PICKUP: &str =
    "the shop changed the pickup location after the order was taken: change it here, or tell the customer";

/// Puts the shop's change before the reason of a refusal.
fn refusal(change: &str, status: Status) -> Failure {
    match status.into() {
        Failure::Order(why) => Failure::Order(format!("{change}: {why}")),
        failure => failure,
    }
}

async fn current(desk: &Desk, link: &ShopConnection, order: &ShopOrderRow) -> Result<OrderStatus, Status> {
    let answer = ask!(desk, link, OrderServiceClient, get_order, GetOrderRequest { order_id: order.order_id.clone() })?;
    Ok(answer.status.unwrap_or_default())
}

fn amendment(order: &ShopOrderRow) -> AmendOrderRequest {
    AmendOrderRequest { request_id: new_request_id(), order_id: order.order_id.clone(), ..Default::default() }
}

/// Adds a line of the shop. Its number is stored first, and the coordinator refuses a number that the order has.
pub(super) async fn add(
    desk: &Arc<Desk>,
    link: &ShopConnection,
    order: &mut ShopOrderRow,
    placed: &Placed,
    id: &str,
) -> Result<(), Failure> {
    let Some(goods) = placed.goods.iter().find(|goods| goods.id == id) else { return Ok(()) };
    let mut head = current(desk, link, order).await?.order.unwrap_or_default();
    let known = std::mem::take(&mut head.lines);
    if !order.lines.iter().any(|of| of == id) {
        let mut unmapped = known.iter().filter(|line| line.line as usize > order.lines.len());
        // A person may have added it here too, or this desk before it was restored.
        let same = unmapped.find(|line| {
            let paid = line.price.as_ref().map(|price| stockmesh_types::Charge::from(price).owed_minor());
            (item_of(line), line.quantity, paid) == (&goods.item, goods.quantity, Some(goods.amount.paid_minor))
        });
        let before = same.map(|line| line.line - 1).or(known.iter().map(|line| line.line).max()).unwrap_or(0);
        order.lines.resize(order.lines.len().max(before as usize), String::new());
        order.lines.push(id.to_owned());
        keep(desk, order).await?;
    }
    let number = order.lines.iter().zip(1..).find(|(of, _)| *of == id).map_or(0, |(_, number)| number);
    if known.iter().all(|line| line.line != number) {
        let line = conversion::line(&placed.recipient, goods, number).map_err(Failure::Order)?;
        let mut request = AmendOrderRequest { add: vec![line], ..amendment(order) };
        request.price_signature = prices::sign_added(desk, head, &request, link.settings.own_prices).await?;
        let change = format!("the shop added {:?}, which can't be added here", goods.name);
        ask!(desk, link, AmendmentServiceClient, amend_order, request).map_err(|status| refusal(&change, status))?;
    }
    Ok(())
}

/// Stops the work at sites. Holds that a person has lifted are not placed again: the address is then stored, or its problem is.
async fn hold(
    desk: &Desk,
    link: &ShopConnection,
    order: &ShopOrderRow,
    reason: HoldReason,
    note: &str,
) -> Result<(), Failure> {
    let (request_id, order_id, reason) = (new_request_id(), order.order_id.clone(), reason.into());
    let request = HoldOrderRequest { request_id, order_id, reason, note: note.to_owned(), only_note: false };
    ask!(desk, link, OrderHoldServiceClient, hold_order, request)
        .map(drop)
        .map_err(|status| refusal("the shop changed the order, which can't be held here", status))
}

/// Holds an open order whose pickup the shop has moved to another site.
pub(super) async fn check_pickup(
    desk: &Desk,
    link: &ShopConnection,
    order: &ShopOrderRow,
    site: &str,
) -> Result<(), Failure> {
    let (order_id, site) = (order.order_id.clone(), site.to_owned());
    let read = move |connection: &Connection| {
        let is_open = desk_base::order_facts::is_open(connection, &order_id)? == Some(true);
        Ok(is_open && conversion::is_picked_up_elsewhere(connection, &order_id, &site)?)
    };
    if !desk.readers.read(read).await? {
        return Ok(());
    }
    if order.trouble != OTHER_PICKUP {
        hold(desk, link, order, HoldReason::Address, "The shop changed the pickup location.").await?;
    }
    Err(Failure::Order(OTHER_PICKUP.to_owned()))
}

/// Reports prices that the shop has changed, because a placed order keeps its own. A cut that the shop refunds is booked as that refund. After any
/// other change the books would differ from the payment, so an open order is held.
pub(super) async fn check_prices(
    desk: &Desk,
    link: &ShopConnection,
    order: &ShopOrderRow,
    placed: &Placed,
    shop: &InShop,
) -> Result<(), Failure> {
    let (known, now) = (order.clone(), placed.clone());
    let read = move |connection: &Connection| {
        let is_open = desk_base::order_facts::is_open(connection, &known.order_id)? == Some(true);
        Ok((conversion::price_change(connection, &known, &now)?, is_open))
    };
    let ((change, is_prepaid), is_open) = desk.readers.read(read).await?;
    let refunds = shop.details.iter().flat_map(|details| &details.refunds);
    let of_amounts = refunds.filter(|refund| refund.name.is_empty() && refund.lines.iter().all(|line| line.units == 0));
    if (-of_amounts.map(|refund| refund.minor).sum::<i64>()..=0).contains(&change) {
        return Ok(());
    }
    let amount = money_text(change.abs(), placed.currency.code());
    if change < 0 && is_prepaid {
        return Err(Failure::Order(format!(
            "the shop lowered the order's prices by {amount}: refund that amount there"
        )));
    }
    let verb = if change < 0 { "lowered" } else { "raised" };
    let remedy = if is_open {
        "undo that there, or cancel the order and place a new one"
    } else {
        "book the difference by a journal"
    };
    let trouble = format!("the shop {verb} the order's prices by {amount}, which can't change here: {remedy}");
    if is_open && order.trouble != trouble {
        hold(desk, link, order, HoldReason::Review, "The shop changed a price.").await?;
    }
    Err(Failure::Order(trouble))
}

/// Sends an order to the shop's new address and name. If its sites can't follow any more, or can't deliver there, the order is held.
pub(super) async fn readdress(
    desk: &Arc<Desk>,
    link: &ShopConnection,
    order: &mut ShopOrderRow,
    placed: &Placed,
) -> Result<(), Failure> {
    let Some(address) = details(&placed.recipient).address.filter(|address| !address.lines.is_empty()) else {
        // The shop has erased the customer.
        return Ok(());
    };
    let ship_to = stockmesh_desk_core::places::with_town(conversion::place(&placed.recipient), &address.city);
    let request = AmendOrderRequest { ship_to: Some(ship_to), ..amendment(order) };
    let (request_id, before) = (request.request_id.clone(), current(desk, link, order).await?);
    let after = match ask!(desk, link, AmendmentServiceClient, amend_order, request) {
        Ok(answer) => answer.status,
        Err(status) => {
            let country =
                before.order.as_ref().and_then(|known| known.ship_to.clone()).unwrap_or_default().country_code;
            let (note, trouble) = match known_reason(&status) {
                Some(Reason::AtNodes) if country == placed.recipient.country => {
                    ("The shop changed the address. If a parcel has its label, pack it again.", None)
                }
                Some(Reason::AtNodes) => ("The customer has chosen another country in the shop.", Some(OTHER_COUNTRY)),
                Some(Reason::InsufficientRights | Reason::TooManyShipments) => {
                    ("The customer has chosen an address in the shop that no site can serve.", Some(UNDELIVERABLE))
                }
                _ => return Err(refusal(READDRESSED, status)),
            };
            if trouble != Some(order.trouble.as_str()) {
                hold(desk, link, order, HoldReason::Address, note).await?;
            }
            if let Some(trouble) = trouble {
                return Err(Failure::Order(trouble.to_owned()));
            }
            None
        }
    };
    let change = AddressChange::new(request_id, &before, after.as_ref(), now_ms());
    let (with, row) = (
        Arc::clone(desk),
        ShopOrderRow { recipient: conversion::checksum(&placed.recipient, &desk.keys), ..order.clone() },
    );
    let name = placed.recipient.name.clone();
    let store = move |connection: &Connection| {
        let customer = desk_base::order_facts::customer_of(connection, &row.order_id)?.unwrap_or_default();
        customers::follow_change(connection, &with.keys, (&row.order_id, &customer), address, &change)?;
        customers::rename_recipient(connection, &with.keys, (&row.order_id, &customer), name)?;
        tables::update(connection, &row)?;
        Ok(row)
    };
    *order = desk.writer.run(store).await?;
    Ok(())
}

/// Commits the next part of the shop's own refunds. Its fact causes the next check.
pub(super) async fn book(
    desk: &Desk,
    link: &ShopConnection,
    order_id: &str,
    unbooked: &[Unbooked],
) -> Result<(), Failure> {
    if unbooked.is_empty() {
        return Ok(());
    }
    let account =
        ask!(desk, link, RefundServiceClient, get_refunds, GetRefundsRequest { order_id: order_id.to_owned() })?;
    let change = |of: &Unbooked| {
        format!("the shop refunded {} that are not booked", money_text(of.minor, &account.currency_code))
    };
    if unbooked.iter().any(|refund| refund.is_stale(&account)) {
        return Ok(());
    }
    if let Some((refund, request)) = unbooked.iter().find_map(|refund| Some((refund, refund.next(&account)?))) {
        let request = RequestRefundRequest { request_id: new_request_id(), order_id: order_id.to_owned(), ..request };
        let answer = ask!(desk, link, RefundServiceClient, request_refund, request);
        return answer.map(drop).map_err(|status| {
            if known_reason(&status) == Some(Reason::DocumentIdReused) {
                return Failure::Order(format!("{}: the booking waits for approval, or was rejected", change(refund)));
            }
            refusal(&change(refund), status)
        });
    }
    let stuck = unbooked.iter().find(|refund| !refund.is_early);
    stuck.map_or(Ok(()), |refund| Err(Failure::Order(format!("{}: nothing is left to refund here", change(refund)))))
}

//! Orders from other shops' files: conversion to requests of the network ([`conversion`]), and a preview before anything is placed.
//! `stockmesh-formats` reads the files.
//!
//! Must not know: customers' tables, formats of files.

pub mod comparison;
pub mod conversion;
pub mod run;

use std::collections::BTreeSet;
use std::sync::Arc;

use futures::future::join_all;
use kit::grpc::{Context, Reply, refused, reply};
use kit::store::Connection;
use kit::{Capability, Desk};
use stockmesh_proto::common::v1::{HoldReason, Order};
use stockmesh_proto::convert::check_price;
use stockmesh_proto::coordinator::v1::item_service_client::ItemServiceClient;
use stockmesh_proto::coordinator::v1::order_hold_service_client::OrderHoldServiceClient;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::{GetItemRequest, GetOrderRequest, HoldOrderRequest};
use stockmesh_proto::desk::v1::order_file_service_server::{OrderFileService, OrderFileServiceServer};
use stockmesh_proto::desk::v1::{CheckOrdersRequest, CheckOrdersResponse, PlaceOrderForCustomerRequest};
use stockmesh_service::MAX_MESSAGE_BYTES;
use stockmesh_service::principal::Credentials;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::known_reason;
use stockmesh_types::{Reason, Reject};
use tonic::service::RoutesBuilder;
use tonic::{Request, Status};

use crate::orders;

/// Maximum orders, and maximum items, per request.
pub const AT_ONCE: usize = 200;
/// Concurrent requests to the coordinator.
const TOGETHER: usize = 16;

pub struct Files;

impl Capability for Files {
    fn name(&self) -> &'static str {
        "files"
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        let service = OrderFileServiceServer::new(Handler(desk.into()));
        routes.add_service(service.max_decoding_message_size(MAX_MESSAGE_BYTES));
    }
}

/// Refuses an order of a file that is open here with another address. `holds`: it is also held, unless a person has lifted such a hold.
///
/// # Errors
/// [`Reason::OrderIdReused`], or the refusal of the hold.
pub async fn check_address(
    desk: &Arc<Desk>,
    credentials: &Credentials,
    request: &PlaceOrderForCustomerRequest,
    holds: bool,
) -> Result<(), Status> {
    let (with, filed) = (Arc::clone(desk), request.clone());
    let read = move |connection: &Connection| Ok(comparison::readdressed(connection, &with.keys, &filed)?);
    let Some(is_unseen) = desk.readers.read(read).await.map_err(refused)? else { return Ok(()) };
    if holds && is_unseen {
        let order_id = request.order.as_ref().map(|order| order.order_id.clone()).unwrap_or_default();
        let (reason, note) = (HoldReason::Address.into(), "A later file has another address.".to_owned());
        let message = HoldOrderRequest { request_id: new_request_id(), order_id, reason, note, only_note: false };
        let ask = |channel, request| async move { OrderHoldServiceClient::new(channel).hold_order(request).await };
        desk.call_as(credentials, &desk.coordinator, message, ask).await?;
    }
    let message = "the file has another address, which puts the order on hold: change it on the order's page";
    Err(refused(Reject::new(Reason::OrderIdReused, message).field("recipient")))
}

struct Handler(Context);

/// Turns a lookup's result into yes or no. A refusal with one of these reasons means no.
fn is_there<T>(answer: Result<T, Status>, no: [Reason; 2]) -> Result<bool, Status> {
    match answer {
        Ok(_) => Ok(true),
        Err(status) if known_reason(&status).is_some_and(|reason| no.contains(&reason)) => Ok(false),
        Err(status) => Err(status),
    }
}

impl Handler {
    async fn has_order(&self, credentials: &Credentials, order_id: &str) -> Result<bool, Status> {
        let message = GetOrderRequest { order_id: order_id.to_owned() };
        let ask = |channel, request| async move { OrderServiceClient::new(channel).get_order(request).await };
        let answer = self.0.call_as(credentials, &self.0.coordinator, message, ask).await;
        is_there(answer, [Reason::UnknownOrder, Reason::InvalidId])
    }

    /// Refuses an order that differs from the one that was placed under its id.
    async fn check_repeat(&self, mut order: Order) -> Result<(), Reject> {
        desk_catalog::prices::bundles::preview_order(&self.0, &mut order).await?;
        for price in order.lines.iter().map(|line| &line.price).chain(order.charges.iter().map(|charge| &charge.price))
        {
            check_price(price, "price")?;
        }
        let read = move |connection: &Connection| Ok(comparison::difference(connection, &order)?);
        let difference = self.0.readers.read(read).await?;
        difference.map_or(Ok(()), |why| Err(Reject::new(Reason::OrderIdReused, why).field("order.order_id")))
    }

    async fn has_item(&self, credentials: &Credentials, item: &str) -> Result<bool, Status> {
        if !desk_catalog::prices::bundles::find(&self.0, vec![item.to_owned()]).await.map_err(refused)?.is_empty() {
            return Ok(true);
        }
        let message = GetItemRequest { item: item.to_owned() };
        let ask = |channel, request| async move { ItemServiceClient::new(channel).get_item(request).await };
        let answer = self.0.call_as(credentials, &self.0.coordinator, message, ask).await;
        is_there(answer, [Reason::UnknownItem, Reason::InvalidId])
    }
}

impl OrderFileService for Handler {
    async fn check_orders(&self, request: Request<CheckOrdersRequest>) -> Reply<CheckOrdersResponse> {
        let credentials = self.0.credentials(&request)?;
        let CheckOrdersRequest { order_ids, items, order, hold_readdressed } = request.into_inner();
        for (names, field) in [(&order_ids, "order_ids"), (&items, "items")] {
            if names.len() > AT_ONCE {
                let message = format!("{} names, and one question has at most {AT_ONCE}", names.len());
                return Err(refused(Reject::new(Reason::TooManyLines, message).field(field)));
            }
        }
        if let Some(request) = order {
            let filed = request.order.clone().unwrap_or_default();
            if !filed.order_id.is_empty() && self.has_order(&credentials, &filed.order_id).await? {
                check_address(&self.0, &credentials, &request, hold_readdressed).await?;
                if !filed.lines.is_empty() {
                    self.check_repeat(filed).await.map_err(refused)?;
                }
            } else {
                orders::check_placement(&self.0, &credentials, request).await?;
            }
        }
        let mut found = CheckOrdersResponse::default();
        for ids in order_ids.chunks(TOGETHER) {
            let asked = join_all(ids.iter().map(|id| self.has_order(&credentials, id))).await;
            for (id, is_there) in ids.iter().zip(asked) {
                found.placed_order_ids.extend(is_there?.then(|| id.clone()));
            }
        }
        let items: Vec<String> = items.into_iter().collect::<BTreeSet<_>>().into_iter().collect();
        for items in items.chunks(TOGETHER) {
            let asked = join_all(items.iter().map(|item| self.has_item(&credentials, item))).await;
            for (item, is_there) in items.iter().zip(asked) {
                found.unknown_items.extend((!is_there?).then(|| item.clone()));
            }
        }
        reply(found)
    }
}

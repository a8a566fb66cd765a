//! Connected shops: imports their orders, and sends them stock levels, parcels, cancellations and refunds.
//!
//! ```text
//!   shop ── reserves while a customer pays ──▶ JSON of the desk (`ReservationService`)
//!   shop ◀── changed orders? ── orders ── look ──▶ places, cancels ──▶ coordinator
//!   shop ◀── parcels, cancelled units, refunds ──┘ ◀── facts
//!   shop ◀── units that can be promised ── stock ◀── coordinator
//! ```
//!
//! The desk polls the shop, so the shop needs nothing but its API. An order that changed in the shop or in the network is reconciled until both sides
//! agree (`stockmesh_desk_core::shops`). Each order has a database row that says when to check it next. Nothing else is queued, so only those rows
//! build up during an outage of several days. Must not know: each shop's own API, which is behind [`port`].

mod grpc;
mod orders;
pub mod port;
mod sold;
mod stock;
mod tables;
#[cfg(test)]
mod tests;

pub use tables::has_order;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use stockmesh_proto::desk::v1::shop_service_server::ShopServiceServer;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_service::Caller;
use stockmesh_service::clock::now_ms;
use stockmesh_service::principal::Credentials;
use stockmesh_types::{Principal, PrincipalKind, Role, RoleGrant};
use tokio::sync::watch;
use tonic::service::RoutesBuilder;

use crate::capability::{Capability, Desk, Work};
use crate::store::{Arrived, Connection, StoreError};
use port::{Settings, Shop, ShopError};

/// How long a shop must be unreachable to raise an exception, milliseconds.
const LONG_MS: i64 = 15 * 60_000;
/// Maximum order exceptions listed per shop.
const MOST: usize = 500;

/// The capability.
pub struct Shops;

/// A configured shop.
pub struct Door {
    name: String,
    settings: Settings,
    shop: Arc<dyn Shop>,
    /// The shop as other services see it: a system that takes orders.
    credentials: Credentials,
    /// Items whose stock at the shop changed because of an update sent to it.
    touched: Mutex<BTreeSet<String>>,
}

impl Door {
    fn new(name: &str, settings: &Settings, shop: Arc<dyn Shop>) -> Self {
        let principal = Principal { kind: PrincipalKind::System, id: name.to_owned() };
        let roles = vec![RoleGrant { role: Role::OrderRouter, node: None }];
        let credentials = Credentials { caller: Arc::new(Caller { principals: vec![principal] }), roles };
        let (name, settings) = (name.to_owned(), settings.clone());
        Self { name, settings, shop, credentials, touched: Mutex::default() }
    }

    fn channel(&self) -> &str {
        self.settings.channel(&self.name)
    }

    fn touch(&self, items: impl IntoIterator<Item = String>) {
        self.touched.lock().unwrap_or_else(PoisonError::into_inner).extend(items);
    }

    fn take_touched(&self) -> BTreeSet<String> {
        std::mem::take(&mut *self.touched.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// Configured shops, by name.
pub type Doors = BTreeMap<String, Arc<Door>>;

/// Sets up the configured shops.
///
/// # Errors
/// See [`ShopError`].
pub fn open(settings: &BTreeMap<String, Settings>) -> Result<Doors, ShopError> {
    let door = |(name, settings): (&String, &Settings)| {
        Ok((name.clone(), Arc::new(Door::new(name, settings, port::open(name, settings)?))))
    };
    settings.iter().map(door).collect()
}

/// Exceptions for unreachable shops and for orders that wait for a person: name, cause, and since when.
///
/// # Errors
/// See [`StoreError`].
pub fn troubles(connection: &Connection, now_ms: i64) -> Result<Vec<(String, String, i64)>, StoreError> {
    let mut found = Vec::new();
    for name in tables::names(connection)? {
        let Some(standing) = tables::standing(connection, &name)? else { continue };
        if !standing.trouble.is_empty() && now_ms - standing.heard_ms >= LONG_MS {
            let why = format!("shop {name} does not answer: {}", standing.trouble);
            found.push((format!("shop {name}"), why, standing.heard_ms));
        } else if !standing.stock_trouble.is_empty() && now_ms - standing.stock_ms >= LONG_MS {
            let why = format!("stock at shop {name} is not right: {}", standing.stock_trouble);
            found.push((format!("stock of shop {name}"), why, standing.stock_ms));
        }
        for order in tables::list(connection, &name, "", true, MOST)? {
            let id = if order.order_id.is_empty() { &order.id } else { &order.order_id };
            let why = format!("order {id} of shop {name}: {}", order.trouble);
            found.push((format!("shop {name} {id}"), why, order.failed_ms));
        }
    }
    Ok(found)
}

impl Capability for Shops {
    fn name(&self) -> &'static str {
        "shops"
    }

    fn migrations(&self) -> &'static [&'static str] {
        tables::MIGRATIONS
    }

    fn uses(&self, _: &str, fact: &Fact) -> bool {
        matches!(fact, Fact::OrderLineCancelled(_) | Fact::ShipmentDispatched(_) | Fact::RefundCommitted(_))
    }

    fn apply(&self, connection: &Connection, arrived: &Arrived<'_>) -> Result<(), StoreError> {
        match arrived.fact {
            Fact::OrderLineCancelled(of) => tables::note_news(connection, &of.order_id),
            Fact::ShipmentDispatched(of) => tables::note_news(connection, &of.order_id),
            Fact::RefundCommitted(of) => tables::note_news(connection, &of.order_id),
            _ => Ok(()),
        }
    }

    /// Shops' orders are not derived from facts, so they stay and are checked again.
    fn reset(&self, connection: &Connection) -> Result<(), StoreError> {
        tables::look_at_all(connection)
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(ShopServiceServer::new(grpc::Handlers(Arc::clone(desk))));
    }

    fn work(&self, desk: &Arc<Desk>, mut stopping: watch::Receiver<bool>) -> Option<Work> {
        let desk = Arc::clone(desk);
        Some(Box::pin(async move {
            let names: Vec<String> = desk.shops.keys().cloned().collect();
            let begin = move |connection: &Connection| Ok(tables::follow(connection, &names, now_ms())?);
            if let Err(reject) = desk.writer.run(begin).await {
                tracing::debug!(%reject, "no shop is followed");
                return;
            }
            let doors = desk.shops.values().map(|door| {
                let (desk, door) = (Arc::clone(&desk), Arc::clone(door));
                async move { tokio::join!(orders::follow(&desk, &door), stock::follow(&desk, &door)) }
            });
            let all = futures::future::join_all(doors);
            tokio::select! {
                _ = all => {}
                _ = stopping.wait_for(|down| *down) => {}
            }
        }))
    }
}

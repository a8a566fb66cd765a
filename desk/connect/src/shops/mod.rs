//! Connected shops: imports their orders, and sends them stock levels, parcels, cancellations and refunds.
//!
//! ```text
//!   shop ── reserves while a customer pays ──▶ JSON of the desk (`ReservationService`)
//!   shop ◀── changed orders? ── poll ── orders ──▶ places, cancels ──▶ coordinator
//!   shop ◀── parcels, cancelled units, refunds ──┘ ◀── facts
//!   shop ◀── units that can be promised ── stock ◀── coordinator
//! ```
//!
//! The desk polls the shop, so the shop needs nothing but its API. An order that changed in the shop or in the network is reconciled until both sides
//! agree (`stockmesh_desk_core::shops`). Each order has at most one job, its next check. Nothing else is queued, so only those jobs
//! build up during an outage of several days. Must not know: each shop's own API, which is behind [`port`].

mod conversion;
mod edits;
pub(crate) mod erasure;
mod grpc;
mod marketplace;
pub(crate) mod matches;
mod orders;
mod poll;
pub(crate) mod port;
mod settled_refunds;
pub mod settlements;
pub mod setup;
pub(crate) mod site_client;
pub(crate) mod stock;
pub(crate) mod stored;
pub(crate) mod supervisor;
#[cfg(test)]
mod tests;
mod warehouse;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use desk_orders::orders::shop_sync::tables;
use desk_supply::stock::CartObserver;
use desk_supply::stock::pages::StockNoteSlot;
use kit::config::{Config, Section};
use kit::jobs::Task;
use kit::keys::Keys;
use kit::problems::{GRACE_MS, Problem, Source};
use kit::store::{Connection, StoreError};
use kit::web::request::Visitor;
use kit::web::{Filling, Slot};
use kit::{Capability, Desk, StartError, TypeMap};
use maud::html;
use stockmesh_proto::desk::v1::shop_service_server::ShopServiceServer;
use stockmesh_service::clock::now_ms;
use stockmesh_service::principal::Credentials;
use stockmesh_service::{Caller, Cluster};
use stockmesh_types::{Principal, PrincipalKind, Role, RoleGrant};
use tokio::sync::{OnceCell, watch};
use tonic::service::RoutesBuilder;

use port::{CatalogSettings, Listing, Settings, Shop, ShopError};

pub(crate) use grpc::list;

/// Maximum order exceptions listed per shop.
const MOST: usize = 500;

pub struct Shops;

/// A configured shop.
pub struct ShopConnection {
    name: String,
    settings: Settings,
    shop: Arc<dyn Shop>,
    /// The shop as other services see it: a system that takes orders.
    credentials: Credentials,
    /// Items whose stock at the shop changed because of an update sent to it.
    touched: Mutex<BTreeSet<String>>,
    holds: Mutex<stock::Holds>,
    /// Whether the shop answers. Checks of its orders wait while it does not.
    online: watch::Sender<bool>,
    /// The node of a marketplace's own warehouses.
    warehouse: OnceCell<Cluster>,
}

fn credentials(shop: &str) -> Credentials {
    let principal = Principal { kind: PrincipalKind::System, id: shop.to_owned() };
    let roles = vec![RoleGrant { role: Role::OrderRouter, node: None }];
    Credentials { caller: Arc::new(Caller { principals: vec![principal] }), roles }
}

impl ShopConnection {
    fn new(name: &str, settings: &Settings, shop: Arc<dyn Shop>) -> Self {
        let credentials = credentials(name);
        let (name, settings) = (name.to_owned(), settings.clone());
        Self {
            name,
            settings,
            shop,
            credentials,
            touched: Mutex::default(),
            holds: Mutex::default(),
            online: watch::Sender::new(false),
            warehouse: OnceCell::new(),
        }
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    pub fn channel(&self) -> &str {
        self.settings.channel(&self.name)
    }

    /// Sends the shop a product, and has the stock of its variants set.
    pub async fn put_product(&self, listing: &Listing, settings: &CatalogSettings) -> Result<(), ShopError> {
        let outcome = self.shop.put_product(listing, settings).await;
        self.touch(listing.variants.iter().map(|variant| variant.sku.clone()));
        outcome
    }

    pub fn catalog(&self) -> Option<&CatalogSettings> {
        self.settings.catalog.as_ref()
    }

    pub fn touch(&self, items: impl IntoIterator<Item = String>) {
        self.touched.lock().unwrap_or_else(PoisonError::into_inner).extend(items);
    }

    fn take_touched(&self) -> BTreeSet<String> {
        std::mem::take(&mut *self.touched.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// `[shops.NAME]` of the desk's settings.
pub type ShopSettings = BTreeMap<String, Settings>;
/// The shops of the settings file, by name.
pub type ShopConnections = BTreeMap<String, Arc<ShopConnection>>;

/// The shops of the settings file, and the stored shops that are active or paused.
pub fn all(connection: &Connection, config: &Config) -> Result<ShopSettings, StoreError> {
    let started = stored::all(connection)?.into_iter().filter(|account| account.state.is_started());
    let started = started.map(|account| (account.name.clone(), account.settings(&account.in_force)));
    Ok(started.chain(config.get::<ShopSettings>().clone()).collect())
}

/// Gives new shops a cursor, and drops those of shops that are gone.
pub(crate) fn follow(connection: &Connection, config: &Config) -> Result<(), StoreError> {
    tables::follow(connection, &Vec::from_iter(all(connection, config)?.into_keys()), now_ms())
}

/// Unreachable shops, and orders that wait for a person.
fn problems(connection: &Connection, now_ms: i64) -> Result<Vec<Problem>, StoreError> {
    let mut found = Vec::new();
    for name in tables::names(connection)? {
        let Some(standing) = tables::standing(connection, &name)? else { continue };
        if standing.trouble.starts_with(poll::NO_ORDERS) {
            let why = format!("shop {name}: {}", standing.trouble);
            found.push(Problem::delivery(format!("shop {name}"), why, standing.heard_ms));
        } else if !standing.trouble.is_empty() && now_ms - standing.heard_ms >= GRACE_MS {
            let why = format!("shop {name} does not answer: {}", standing.trouble);
            found.push(Problem::delivery(format!("shop {name}"), why, standing.heard_ms));
        } else if !standing.stock_trouble.is_empty() && now_ms - standing.stock_ms >= GRACE_MS {
            let why = format!("stock at shop {name} is not right: {}", standing.stock_trouble);
            found.push(Problem::delivery(format!("stock of shop {name}"), why, standing.stock_ms));
        }
        if !standing.warning.is_empty() {
            let why = format!("shop {name}: {}", standing.warning);
            found.push(Problem::delivery(format!("version of shop {name}"), why, standing.since_ms));
        }
        for order in tables::list(connection, &name, "", true, MOST)? {
            let id = if order.order_id.is_empty() { &order.id } else { &order.order_id };
            let why = format!("order {id} of shop {name}: {}", order.trouble);
            found.push(Problem::delivery(format!("shop {name} {id}"), why, order.failed_ms));
        }
    }
    Ok(found)
}

impl Capability for Shops {
    fn name(&self) -> &'static str {
        "shop_connections"
    }

    fn migrations(&self) -> &'static [&'static str] {
        &[matches::MIGRATION, stock::MIGRATION, stored::MIGRATION, matches::LOST_MIGRATION, stored::PLATFORM_MIGRATION]
    }

    fn fills_itself(&self) -> bool {
        true
    }

    fn settings(&self) -> Option<Section> {
        Some(Section::new("shops", |shops: &ShopSettings| {
            shops.iter().try_for_each(|(name, shop)| shop.check(name).map_err(|reject| reject.within(name)))
        }))
    }

    fn open(&self, config: &Config, resources: &mut TypeMap) -> Result<(), StartError> {
        let mut links = ShopConnections::new();
        for (name, settings) in config.get::<ShopSettings>() {
            links.insert(name.clone(), Arc::new(ShopConnection::new(name, settings, port::open(name, settings)?)));
        }
        resources.insert(links);
        resources.insert(supervisor::Registry::default());
        resources.insert(port::amazon::Sessions::default());
        resources.insert(CartObserver(|desk, carts| Box::pin(stock::sample_set_aside(desk, carts))));
        Ok(())
    }

    fn recover(&self, connection: &Connection, config: &Config, _: &Keys) -> Result<(), StartError> {
        for account in stored::all(connection)? {
            if account.state.is_started() && config.get::<ShopSettings>().contains_key(&account.name) {
                return Err(format!("shops.{}: a shop on the Connections page has this name", account.name).into());
            }
        }
        Ok(follow(connection, config)?)
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(ShopServiceServer::new(grpc::Handlers(desk.into())));
    }

    fn jobs(&self, desk: &Arc<Desk>) -> Vec<Task> {
        let mut tasks = supervisor::for_each(desk, "stored shops", |desk, link| {
            [poll::task(desk, link), orders::worker(desk, link)].into_iter().chain(stock::tasks(desk, link)).collect()
        });
        tasks.extend([erasure::worker(desk), marketplace::eraser(desk)]);
        tasks
    }

    fn problems(&self, _: &Desk) -> Vec<Source> {
        vec![Source::deliveries(|connection| problems(connection, now_ms()))]
    }

    fn fill<'a>(&self, visitor: &'a Visitor, slot: &'a Slot) -> Option<Filling<'a>> {
        let item = slot.downcast_ref::<StockNoteSlot>()?.item.clone();
        Some(Box::pin(async move {
            let rows = visitor.desk.readers.read(move |connection| Ok(stock::set_aside_of(connection, &item)?)).await?;
            Ok(html! { @for row in &rows {
                " " (row.units) " reserved for shop " (row.shop) ", so that no other channel sells what it shows."
            } })
        }))
    }
}

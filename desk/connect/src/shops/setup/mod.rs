//! Connects shops without the settings file, and receives their webhooks.
//!
//! ```text
//!   connect ──▶ draft ── settings, preview, start ──▶ active ◀──▶ paused ── disconnect ──▶ disconnecting ──▶ disconnected
//! ```
//!
//! A request changes only the shop's row, and wakes its job ([`maintenance`]), so any desk can serve it. Must not know: orders and stock, which `shops` syncs.

mod actions;
mod amazon;
mod check;
mod credentials;
mod forms;
mod grpc;
mod maintenance;
pub(crate) mod pages;
mod plugin;
mod products;
#[cfg(test)]
mod tests;
mod webhooks;

use std::sync::Arc;

use axum::Router;
use kit::config::Section;
use kit::jobs::Task;
use kit::problems::Source;
use kit::{Capability, Desk};
use stockmesh_office_proto::v1::shopify_service_server::ShopifyServiceServer;
use tonic::service::RoutesBuilder;

use crate::shops::stored::ShopifyConfig;
use crate::shops::supervisor;

pub(crate) use check::{AccountHealth, accounts_health};
pub(crate) use credentials::CHOOSE;
pub use pages::IMPORT;
pub use products::export;

pub const SHOW: &str = "stockmesh.office.v1.ShopifyService/GetShopifyShop";
/// All methods that change a shop have the same callers.
pub(crate) const CHANGE: &str = "stockmesh.office.v1.ShopifyService/ConnectShopify";

const MIGRATION: &str = "
-- The preview of a shop's saved settings.
CREATE TABLE shop_change (
    shop TEXT NOT NULL,
    item TEXT NOT NULL,
    place INTEGER NOT NULL,
    kind TEXT NOT NULL,                -- stock, price or new
    location TEXT NOT NULL,
    old_value TEXT NOT NULL,
    new_value TEXT NOT NULL,
    PRIMARY KEY (shop, item, kind, place)
) STRICT, WITHOUT ROWID;

-- Customers who asked a shop for their data. Answered rows stay, so that a repeated webhook opens nothing.
CREATE TABLE shop_data_request (
    shop TEXT NOT NULL,
    id TEXT NOT NULL,
    customer TEXT NOT NULL,
    received_ms INTEGER NOT NULL,
    answered INTEGER NOT NULL,
    PRIMARY KEY (shop, id, customer)
) STRICT, WITHOUT ROWID;
";

pub struct ShopSetup;

impl Capability for ShopSetup {
    fn name(&self) -> &'static str {
        "shop_setup"
    }

    fn migrations(&self) -> &'static [&'static str] {
        &[MIGRATION]
    }

    fn fills_itself(&self) -> bool {
        true
    }

    fn settings(&self) -> Option<Section> {
        Some(Section::new("shopify", ShopifyConfig::check))
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(ShopifyServiceServer::new(grpc::Handlers(desk.into())));
    }

    fn jobs(&self, desk: &Arc<Desk>) -> Vec<Task> {
        let mut tasks = supervisor::for_each(desk, "matches of stored shops", products::rematcher);
        tasks.extend([maintenance::worker(desk), webhooks::worker(desk)]);
        tasks
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        let pages = pages::routes().merge(credentials::routes()).merge(forms::routes());
        pages.merge(webhooks::routes()).merge(plugin::routes()).with_state(Arc::clone(desk))
    }

    fn problems(&self, _: &Desk) -> Vec<Source> {
        vec![Source::deliveries(check::problems)]
    }
}

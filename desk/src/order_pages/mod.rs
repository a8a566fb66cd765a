//! Pages of orders: the list, and each order's page with its story, its money, and people's actions on it.
//!
//! They join the other capabilities, and store nothing.
//! Must not know: tables.

mod actions;
mod amend;
mod money;
mod pages;
mod show;
pub mod texts;

use std::sync::Arc;

use axum::Router;
use kit::config::Config;
use kit::web::Icon;
use kit::web::page::Destination;
use kit::web::stale_cache::StaleCache;
use kit::{Capability, Desk, StartError, TypeMap};

use crate::orders::LiveOrder;

/// Anyone who may call this method may see the order lists.
pub const FIND: &str = "stockmesh.desk.v1.OrderStoryService/FindOrders";
/// Anyone who may call this method may see a single order.
const GET: &str = "stockmesh.desk.v1.OrderStoryService/GetOrderStory";

pub struct OrderPages;

impl Capability for OrderPages {
    fn name(&self) -> &'static str {
        "order_pages"
    }

    fn open(&self, _: &Config, resources: &mut TypeMap) -> Result<(), StartError> {
        resources.insert(StaleCache::<LiveOrder>::default());
        Ok(())
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        pages::routes(desk)
    }

    fn destinations(&self) -> &'static [Destination] {
        &[Destination { path: "/orders", title: "Orders", icon: Icon::ORDERS, group: "Sales", method: FIND, rank: 20 }]
    }
}

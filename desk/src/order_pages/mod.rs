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
use kit::web::page::{Destination, Search};
use kit::web::stale_cache::StaleCache;
use kit::{Capability, Desk, StartError, TypeMap};

use crate::orders::LiveOrder;

/// Anyone who may call this method may see the order lists.
pub const FIND: &str = "stockmesh.desk.v1.OrderStoryService/FindOrders";
/// Anyone who may call this method may see a single order.
const GET: &str = "stockmesh.desk.v1.OrderStoryService/GetOrderStory";

const SEARCH: Search =
    Search { label: "Find an order", placeholder: "Order, customer, e-mail, phone, tracking number" };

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
        &[Destination { path: "/orders", title: "Orders", method: FIND, rank: 20, search: Some(SEARCH) }]
    }
}

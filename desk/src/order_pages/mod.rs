//! Pages of orders: the list, and each order's page with its story, its money, and people's actions on it.
//!
//! They join the other capabilities, and store nothing.
//! Must not know: tables.

mod action_forms;
mod actions;
mod amend;
mod list;
mod money;
mod show;
pub mod texts;
mod view;

use std::sync::Arc;

use axum::Router;
use axum::routing::{get, post};
use kit::config::Config;
use kit::web::page::Destination;
use kit::web::request::Visitor;
use kit::web::stale_cache::StaleCache;
use kit::web::{Icon, Search};
use kit::{Capability, Desk, StartError, TypeMap};

use crate::orders::LiveOrder;
use crate::stories::Stories;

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
        Router::new()
            .route("/orders", get(list::show))
            .route("/orders/{id}", get(show::show))
            .route("/orders/{id}/amend", post(amend::submit))
            .route("/orders/{id}/do", get(action_forms::preview).post(action_forms::submit))
            .with_state(Stories::new(desk))
    }

    fn search<'a>(&self, visitor: &'a Visitor, text: &'a str) -> Option<Search<'a>> {
        list::search(visitor, text)
    }

    fn destinations(&self) -> &'static [Destination] {
        &[Destination { path: "/orders", title: "Orders", icon: Icon::ORDERS, group: "Sales", method: FIND, rank: 20 }]
    }
}

//! Pages of orders: the list, and each order's page with its story, its money, and people's actions on it.
//!
//! They join the other capabilities, and store nothing.
//! Must not know: tables.

mod action_forms;
mod actions;
mod amend;
mod amounts;
mod bulk;
mod cards;
mod list;
mod money;
mod return_form;
mod review_page;
mod reviews;
mod show;
mod subject;
pub mod texts;
mod tracking_form;
mod view;
mod waiver_page;

use std::sync::Arc;

use axum::Router;
use axum::routing::{get, post};
use kit::config::Config;
use kit::jobs::Task;
use kit::web::page::Destination;
use kit::web::request::Visitor;
use kit::web::stale_cache::StaleCache;
use kit::web::{Counting, Icon, Search};
use kit::{Capability, Desk, StartError, TypeMap};
use stockmesh_office_proto::v1::return_review_service_server::ReturnReviewServiceServer;
use stockmesh_proto::coordinator::v1::OrderStatus;
use tonic::service::RoutesBuilder;

use crate::orders::LiveOrder;
use crate::orders::history::Stories;

pub use amounts::with_money;
pub(crate) use cards::{MAKE_LINK, payment_link};
pub(crate) use list::status_cell;

/// Anyone who may call this method may search orders, and has them in the navigation.
pub const FIND: &str = "stockmesh.desk.v1.OrderStoryService/FindOrders";
/// Anyone who may call this method may see a single order.
pub const GET: &str = "stockmesh.desk.v1.OrderStoryService/GetOrderStory";

/// Slot on the page of an order: its invoices.
pub struct OrderInvoicesSlot {
    pub order_id: String,
    /// Customer, as the order names them; may be empty.
    pub customer: String,
    /// It is on account, or its terms are unknown.
    pub is_on_account: bool,
}

/// Slot on the page of an order: the choice of its sites.
pub struct OrderSourcingSlot {
    /// The order at the coordinator.
    pub status: OrderStatus,
    /// The status is current, so actions may be offered.
    pub is_fresh: bool,
}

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
            .route("/orders", get(list::show).post(bulk::submit))
            .route("/orders/{id}", get(show::show))
            .route("/orders/{id}/notes", post(cards::submit_note))
            .route("/orders/{id}/close", post(cards::close_problem))
            .route("/orders/{id}/return", post(return_form::submit))
            .route(crate::returns::reviews::PAGE, get(review_page::show).post(review_page::submit))
            .route(crate::payments::WAIVER_PAGE, get(waiver_page::show).post(waiver_page::submit))
            .route("/orders/{id}/tracking", get(tracking_form::show).post(tracking_form::submit))
            .route("/orders/{id}/amend", post(amend::submit))
            .route("/orders/{id}/do", get(action_forms::preview).post(action_forms::submit))
            .with_state(Stories::new(desk))
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(ReturnReviewServiceServer::new(reviews::Handlers(desk.into())));
    }

    fn jobs(&self, desk: &Arc<Desk>) -> Vec<Task> {
        vec![reviews::task(desk)]
    }

    fn waiting<'a>(&self, visitor: &'a Visitor, path: &str) -> Option<Counting<'a>> {
        (path == "/orders").then(|| Box::pin(list::waiting(visitor)) as Counting<'a>)
    }

    fn search<'a>(&self, visitor: &'a Visitor, text: &'a str) -> Option<Search<'a>> {
        list::search(visitor, text)
    }

    fn destinations(&self) -> &'static [Destination] {
        &[Destination { path: "/orders", title: "Orders", icon: Icon::ORDERS, group: "Sales", method: FIND, rank: 20 }]
    }
}

//! Customers' invoices and credit notes as PDF files, and their list for an order's page.
//!
//! Finance writes and keeps the documents. The desk fetches them on behalf of the viewer, and stores nothing.
//! Must not know: how a document comes about.

mod pages;
mod pdf;
#[cfg(test)]
mod tests;
mod texts;

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use desk_orders::orders::pages::OrderInvoicesSlot;
use kit::web::Search;
use kit::web::request::Visitor;
use kit::web::{Filling, Slot};
use kit::{Capability, Desk};

pub(crate) use pages::pdf_address;

pub struct Invoices;

impl Capability for Invoices {
    fn name(&self) -> &'static str {
        "invoices"
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new().route("/invoices/{entity}/{number}/pdf", get(pages::download)).with_state(Arc::clone(desk))
    }

    fn search<'a>(&self, visitor: &'a Visitor, text: &'a str) -> Option<Search<'a>> {
        pages::search(visitor, text)
    }

    fn fill<'a>(&self, visitor: &'a Visitor, slot: &'a Slot) -> Option<Filling<'a>> {
        let OrderInvoicesSlot { order_id } = slot.downcast_ref()?;
        Some(Box::pin(async move { Ok(pages::of_order(visitor, order_id).await) }))
    }
}

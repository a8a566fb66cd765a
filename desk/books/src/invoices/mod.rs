//! Customers' invoices and credit notes as PDF and XML files, their list for an order's page, and their mails.
//!
//! Finance writes and keeps the documents. The desk fetches them, and stores only which were mailed.
//! Must not know: how a document comes about.

mod erasure;
pub(crate) mod mail;
mod pages;
mod pdf;
#[cfg(test)]
mod tests;
mod texts;

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use desk_orders::orders::pages::OrderInvoicesSlot;
use kit::restore_log::Origin;
use kit::store::{Connection, StoreError};
use kit::web::Search;
use kit::web::request::Visitor;
use kit::web::{Filling, Slot};
use kit::{Capability, Desk};

pub(crate) use mail::{billed_as, check_billable, typed_details};
pub(crate) use pages::pdf_address;

/// The form that issues an invoice on request, and its method.
pub(crate) const ISSUE_ADDRESS: &str = "/receivables/invoices/new";
pub(crate) const ISSUE: &str = "stockmesh.finance.v1.BillingService/IssueInvoice";

pub struct Invoices;

impl Capability for Invoices {
    fn name(&self) -> &'static str {
        "invoices"
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new()
            .route("/invoices/{entity}/{number}/pdf", get(pages::download))
            .route("/invoices/{entity}/{number}/xml", get(pages::download_xml))
            .route(pages::PRO_FORMA_ADDRESS, get(pages::download_pro_forma))
            .with_state(Arc::clone(desk))
    }

    fn migrations(&self) -> &'static [&'static str] {
        mail::MIGRATIONS
    }

    fn fills_itself(&self) -> bool {
        true
    }

    fn restored(&self, connection: &Connection, origin: Origin) -> Result<(), StoreError> {
        mail::hold_unsure(connection, origin)
    }

    fn jobs(&self, desk: &Arc<Desk>) -> Vec<kit::jobs::Task> {
        if desk.config.finance.is_empty() {
            Vec::new()
        } else {
            mail::tasks(desk).into_iter().chain(erasure::tasks(desk)).collect()
        }
    }

    fn search<'a>(&self, visitor: &'a Visitor, text: &'a str) -> Option<Search<'a>> {
        pages::search(visitor, text)
    }

    fn fill<'a>(&self, visitor: &'a Visitor, slot: &'a Slot) -> Option<Filling<'a>> {
        let order: &OrderInvoicesSlot = slot.downcast_ref()?;
        Some(Box::pin(async move { Ok(pages::of_order(visitor, order).await) }))
    }
}

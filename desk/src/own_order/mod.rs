//! The customer's own order page, which needs no account. It tracks parcels, shows payments and refunds, takes payment of the amount owed,
//! and starts returns.
//!
//! Messages carry an unguessable link to the page. Only the link's hash is stored, and the link expires some months after the last message.
//! The page shows only what the messages already tell: no name, no address, and no site except the pickup site.
//! Must not know: texts of messages.

mod links;
mod look;
mod pages;
mod returns;

use std::sync::Arc;

use axum::Router;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Reason, Reject};
use tonic::service::RoutesBuilder;

use crate::capability::{Capability, Desk};
use crate::store::{Connection, StoreError};

pub use links::{open_link, replace_link};
pub use returns::{number as return_number, of_order as returns_of};

/// The capability.
pub struct OwnOrder;

/// URL of an order's page; `None`: the order has no valid link, or no URL for customer pages is configured.
///
/// # Errors
/// See [`StoreError`].
pub fn link(connection: &Connection, desk: &Desk, order_id: &str) -> Result<Option<String>, StoreError> {
    let Some(url) = desk.mail.as_ref().and_then(|mail| mail.settings.url.as_deref()) else { return Ok(None) };
    let token = links::token_of(connection, &desk.keys, order_id, now_ms())?;
    Ok(token.map(|token| format!("{}/my/{token}", url.trim_end_matches('/'))))
}

/// Like `link`, for a link given to the customer now: it stays valid as long as a new message's link.
///
/// # Errors
/// `NO_MAIL_SERVER` if no URL for customer pages is configured.
pub async fn fresh_link(desk: &Arc<Desk>, order_id: &str) -> Result<String, Reject> {
    let none = || {
        let message = "the settings of the desk name no address of pages for customers: see url in [mail]";
        Reject::new(Reason::NoMailServer, message)
    };
    let days = desk.mail.as_ref().ok_or_else(none)?.settings.link_days;
    let (with, order_id) = (Arc::clone(desk), order_id.to_owned());
    let open = move |connection: &Connection| {
        links::open_link(connection, &with.keys, &order_id, days, now_ms())?;
        Ok(link(connection, &with, &order_id)?)
    };
    desk.writer.run(open).await?.ok_or_else(none)
}

impl Capability for OwnOrder {
    fn name(&self) -> &'static str {
        "own_order"
    }

    fn migrations(&self) -> &'static [&'static str] {
        &[links::MIGRATION, returns::MIGRATION]
    }

    fn methods(&self, _: &Arc<Desk>, _: &mut RoutesBuilder) {}

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        pages::routes(desk)
    }
}

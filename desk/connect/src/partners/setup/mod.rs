//! Sets up warehouses and suppliers in the browser.
//!
//! ```text
//!   add ──▶ draft ── check, confirm the server's key, start ──▶ active ◀──▶ paused
//! ```
//!
//! A request changes only the partner's row, so any desk can serve it. Partners whose files book money stay in the settings file, because they need
//! roles that an operator lacks. Must not know: the content of files.

mod actions;
mod form;
mod page;

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use kit::config::Section;
use kit::web::menu;
use kit::web::request::{Visitor, address};
use kit::{Capability, Desk};
use maud::{Html, html};

use super::stored::SetupConfig;

/// Changing a partner needs the same roles as connecting a shop.
pub const CHANGE: &str = "stockmesh.office.v1.ShopifyService/ConnectShopify";
const CONNECTIONS: &str = "/settings/connections";
const PARTNER: &str = "/settings/connections/partner";
const FORM: &str = "/settings/connections/partner/settings";

pub struct PartnerSetup;

/// The page of a stored partner.
pub fn address_of(name: &str) -> String {
    address(PARTNER, &[("name", name)])
}

/// The button that adds a partner.
pub fn add_menu(visitor: &Visitor) -> Html {
    let links = [("warehouse", "Warehouse (3PL)"), ("supplier", "Supplier")];
    let links = links.map(|(word, text)| (address(FORM, &[("type", word)]), text));
    html! { @if visitor.client().may(CHANGE) { (menu("Add partner", &links)) } }
}

impl Capability for PartnerSetup {
    fn name(&self) -> &'static str {
        "partner_setup"
    }

    fn fills_itself(&self) -> bool {
        true
    }

    fn settings(&self) -> Option<Section> {
        Some(Section::new("partner_setup", |_: &SetupConfig| Ok(())))
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        let router = Router::new().route(PARTNER, get(page::show).post(page::act));
        router.route(FORM, get(form::show).post(form::save)).with_state(Arc::clone(desk))
    }
}

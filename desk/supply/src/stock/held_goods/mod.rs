//! Pages of the goods that sites keep off sale: their list, and the decision about one row.
//!
//! Must not know: how sites report them, or how a decision reaches its site.

mod decide;
mod list;
mod texts;

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use desk_base::decisions::held_goods::LIST;
use kit::web::page::Destination;
use kit::web::request::{Visitor, address};
use kit::web::{Counting, Icon};
use kit::{Capability, Desk};

pub const ADDRESS: &str = "/held-goods";
const DECIDE: &str = "/held-goods/decide";

pub fn decide_address(node: &str, subject: &str) -> String {
    address(DECIDE, &[("site", node), ("subject", subject)])
}

pub struct HeldGoodsPages;

impl Capability for HeldGoodsPages {
    fn name(&self) -> &'static str {
        "held_goods"
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new()
            .route(ADDRESS, get(list::show))
            .route(DECIDE, get(decide::show).post(decide::submit))
            .with_state(Arc::clone(desk))
    }

    fn destinations(&self) -> &'static [Destination] {
        &[Destination {
            path: ADDRESS,
            title: texts::TITLE,
            icon: Icon::WARNING,
            group: "Inventory",
            method: LIST,
            rank: 34,
        }]
    }

    fn waiting<'a>(&self, visitor: &'a Visitor, _: &str) -> Option<Counting<'a>> {
        Some(Box::pin(list::waiting(visitor)))
    }
}

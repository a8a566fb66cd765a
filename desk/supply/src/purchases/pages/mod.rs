//! Pages of purchase orders: the list, the form, an order with its actions, and the approval limit.
//!
//! Must not know: the tables of orders, or the rules of approval.

mod actions;
mod amend;
mod components;
mod draft;
mod limits;
mod list;
mod order;
mod sheet;
mod supplier_return;
mod texts;

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use kit::store::Connection;
use kit::web::page::Destination;
use kit::web::request::{Visitor, address};
use kit::web::{Counting, Hit, Icon, MAX_HITS, Search, Waiting};
use kit::{Capability, Desk};
use stockmesh_desk_core::purchases::state_name;
use stockmesh_office_proto::v1::Purchase;
use stockmesh_types::Reject;

use self::texts as say;
use crate::purchases::{self, ADDRESS, DECIDE, LIST, ORDER_ADDRESS};
use crate::suppliers;

const DESTINATIONS: &[Destination] = &[Destination {
    path: ADDRESS,
    title: say::TITLE,
    icon: Icon::PURCHASE_ORDERS,
    group: say::GROUP,
    method: LIST,
    rank: 45,
}];

/// Slot on a purchase order's page: its bills.
pub struct PurchaseBillsSlot(pub Purchase);

pub struct PurchasePages;

impl Capability for PurchasePages {
    fn name(&self) -> &'static str {
        "purchase_pages"
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new()
            .route(ADDRESS, get(list::show))
            .route(ORDER_ADDRESS, get(order::show).post(actions::submit))
            .route(draft::ADDRESS, get(draft::show).post(draft::submit))
            .route(amend::ADDRESS, get(amend::show).post(amend::submit))
            .route(supplier_return::ADDRESS, get(supplier_return::show).post(supplier_return::submit))
            .route(purchases::limits::ADDRESS, get(limits::show).post(limits::submit))
            .with_state(Arc::clone(desk))
    }

    fn destinations(&self) -> &'static [Destination] {
        DESTINATIONS
    }

    fn waiting<'a>(&self, visitor: &'a Visitor, _: &str) -> Option<Counting<'a>> {
        let counting: Counting<'a> = Box::pin(async {
            Ok(Waiting { count: list::counts(visitor).await?.waiting, late: 0, label: say::TO_APPROVE })
        });
        visitor.client().may(DECIDE).then_some(counting)
    }

    fn search<'a>(&self, visitor: &'a Visitor, text: &'a str) -> Option<Search<'a>> {
        let client = visitor.client();
        let all = address(ADDRESS, &[("q", text)]);
        client.may(LIST).then(|| Search { group: say::TITLE, all, hits: Box::pin(hits(visitor, text.to_owned())) })
    }
}

async fn hits(visitor: &Visitor, text: String) -> Result<Vec<Hit>, Reject> {
    let read = move |connection: &Connection| {
        let mut hits = Vec::new();
        for (key, _) in purchases::INDEX.find(connection, &text, MAX_HITS + 1)? {
            let order = purchases::get(connection, &key)?;
            let note = format!("{} · {}", suppliers::name(connection, &order.supplier_id)?, state_name(order.state()));
            hits.push(Hit { title: key.clone(), note, href: purchases::link(&key), key });
        }
        Ok(hits)
    };
    visitor.desk.readers.read(read).await
}

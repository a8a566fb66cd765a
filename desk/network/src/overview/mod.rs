//! The page Network: figures, a map, each site's work against its capacity, and warnings with the move that answers them.
//!
//! ```text
//!   coordinator's workloads ──┬─▶ sites ──▶ risk ──▶ page, relief
//!   the order list's sums ────┴─▶ figures, map ────▶ page, orders
//! ```
//!
//! It stores nothing. Must not know: customers, the rules.

mod figures;
mod map;
mod orders;
mod page;
mod relief;
mod risk;
mod sites;
mod texts;

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use kit::config::Config;
use kit::web::page::Destination;
use kit::web::request::Visitor;
use kit::web::{Counting, Icon, Waiting};
use kit::{Capability, Desk, StartError, TypeMap};
use stockmesh_types::Reject;

const ADDRESS: &str = "/network";
const ORDERS: &str = "/network/orders";
const RELIEF: &str = "/network/move";
/// Anyone who may call this method may see the pages.
const SHOW: &str = "stockmesh.coordinator.v1.NetworkService/ListWorkloads";

pub struct Overview;

async fn count_warnings(visitor: &Visitor) -> Result<Waiting, Reject> {
    Ok(Waiting { count: sites::count_at_risk(visitor).await?, late: 0, label: texts::NEED_ATTENTION })
}

impl Capability for Overview {
    fn name(&self) -> &'static str {
        "network_overview"
    }

    fn open(&self, _: &Config, resources: &mut TypeMap) -> Result<(), StartError> {
        resources.insert(sites::LastCount::default());
        Ok(())
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new()
            .route(ADDRESS, get(page::show))
            .route(ORDERS, get(orders::show))
            .route(RELIEF, get(relief::show).post(relief::submit))
            .with_state(Arc::clone(desk))
    }

    fn destinations(&self) -> &'static [Destination] {
        &[Destination {
            path: ADDRESS,
            title: texts::NETWORK,
            icon: Icon::NETWORK,
            group: "Fulfilment",
            method: SHOW,
            rank: 25,
        }]
    }

    fn waiting<'a>(&self, visitor: &'a Visitor, path: &str) -> Option<Counting<'a>> {
        (path == ADDRESS).then(|| Box::pin(count_warnings(visitor)) as Counting<'a>)
    }
}

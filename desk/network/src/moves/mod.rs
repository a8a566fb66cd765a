//! "Ship from…": moves of an order to the sites that staff choose, each with its cost and date shown first.
//!
//! The coordinator decides every move, and nothing is stored here. Must not know: the sites' workloads.

mod page;
pub(crate) mod partners;
pub(crate) mod texts;
pub(crate) mod way;

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use desk_orders::orders::order_address;
use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::request::address;
use kit::web::service_client::{ServiceClient, ask, soon};
use kit::{Capability, Desk};
use stockmesh_proto::coordinator::v1::amendment_service_client::AmendmentServiceClient;
use stockmesh_proto::coordinator::v1::{Allocation, MoveOrderRequest, MoveOrderResponse, OrderStatus};
use stockmesh_types::Reject;

use way::{Way, site_names};

pub(crate) const MOVE: &str = "stockmesh.coordinator.v1.AmendmentService/MoveOrder";
/// Stands in [`Move::from`] for the units that no site has. No site's id has a blank.
pub(crate) const WAITING: &str = "no site";

pub struct Moves;

impl Capability for Moves {
    fn name(&self) -> &'static str {
        "moves"
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new().route("/orders/{id}/ship-from", get(page::show).post(page::submit)).with_state(Arc::clone(desk))
    }
}

/// A move of an order's units.
#[derive(Clone, Debug)]
pub(crate) struct Move {
    pub order_id: String,
    /// Site that gives its part away, or [`WAITING`]; empty: all sites.
    pub from: String,
    /// Sites that take it, separated by commas; empty: the best by the rules.
    pub to: String,
}

/// The coordinator's answer to a move.
#[derive(Clone, Debug, Default)]
pub(crate) struct Quote {
    pub new: Way,
    /// The same units where they were.
    pub old: Way,
    /// A site has the work, and must give it back first.
    pub waits: bool,
}

impl Quote {
    /// `None`: one of the two costs is not known.
    pub fn extra_minor(&self) -> Option<i64> {
        Some(self.new.total_minor()? - self.old.total_minor()?)
    }
}

impl Move {
    /// Changes nothing.
    pub async fn preview(&self, client: &ServiceClient) -> Result<Quote, Reject> {
        soon(self.send(client, String::new(), true)).await
    }

    /// A repeat with the same request id gets the first answer.
    pub async fn carry_out(&self, client: &ServiceClient, request_id: String) -> Result<Quote, Reject> {
        self.send(client, request_id, false).await
    }

    /// The move in words, after it was carried out.
    pub fn outcome(&self, locale: &Locale, quote: &Quote) -> Flash {
        let sites = site_names(locale, self.to.split(','));
        if self.from == WAITING {
            return Flash::done(texts::ships_from(&sites));
        }
        if !quote.waits {
            return Flash::done(texts::moved(&sites));
        }
        let old = if self.from.is_empty() { texts::EACH_SITE.to_owned() } else { locale.site(&self.from) };
        Flash::done(texts::moving(&sites)).with(texts::once_given_back(&old))
    }

    async fn send(&self, client: &ServiceClient, request_id: String, validate_only: bool) -> Result<Quote, Reject> {
        let message = MoveOrderRequest {
            request_id,
            order_id: self.order_id.clone(),
            from_node: if self.from == WAITING { String::new() } else { self.from.clone() },
            backordered: self.from == WAITING,
            to_nodes: self.to.split(',').filter(|node| !node.is_empty()).map(str::to_owned).collect(),
            validate_only,
            ..MoveOrderRequest::default()
        };
        let MoveOrderResponse { sourcing, replaced, requested, .. } =
            ask!(client, coordinator, AmendmentServiceClient::move_order, message).await?;
        let [new, old] = [sourcing, replaced].map(|summary| Way(summary.unwrap_or_default().chosen));
        Ok(Quote { new, old, waits: requested > 0 })
    }
}

/// The coordinator's reason against a move, as people read it.
pub(crate) fn refusal(locale: &Locale, reject: &Reject) -> String {
    locale.with_site_names(&Flash::refused("", reject).rest)
}

/// The page on which an order is moved. It offers the sites `to` first; they may be empty.
pub(crate) fn page_address(order_id: &str, from: &str, to: &str) -> String {
    address(&format!("{}/ship-from", order_address(order_id)), &[("from", from), ("to", to)])
}

/// Units that have not shipped, and that nobody has asked the site to cancel.
fn open_units(allocation: &Allocation) -> i64 {
    (allocation.quantity - allocation.shipped - allocation.cancelled.max(allocation.cancel_requested)).max(0)
}

pub(crate) fn is_pickup(status: &OrderStatus) -> bool {
    let terms = status.order.as_ref().and_then(|order| order.delivery.as_ref());
    terms.is_some_and(|terms| !terms.pickup_node.is_empty())
}

/// Sites with units that could ship from elsewhere.
pub(crate) fn movable_sites(status: &OrderStatus) -> BTreeSet<&str> {
    let allocations = status.lines.iter().flat_map(|line| &line.allocations).filter(|_| !is_pickup(status));
    allocations.filter(|one| open_units(one) > 0).map(|one| one.node.as_str()).collect()
}

/// Whether units wait that staff could give to a site.
pub(crate) fn has_waiting(status: &OrderStatus) -> bool {
    !is_pickup(status) && status.lines.iter().any(|line| line.backordered > 0)
}

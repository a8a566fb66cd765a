//! Orders: placing one, and its current state at the coordinator.
//!
//! ```text
//!   entry, import, shops, JSON ──▶ place ──▶ coordinator ── facts ──▶ order_facts ──▶ history, list ──▶ pages
//! ```
//!
//! The coordinator owns orders, and `desk_base::order_facts` has their facts. Each folder here is a capability of its own.

pub mod entry;
mod expected_dates;
pub(crate) mod forms;
pub mod history;
pub mod import;
pub mod list;
mod live_order;
pub mod pages;
mod place;
pub mod shop_sync;
mod taxes;
pub mod texts;

use kit::Capability;
use kit::web::service_client::ServiceClient;

pub(crate) use expected_dates::expect;
pub use live_order::{LiveOrder, known, waiting_refunds};
pub(crate) use place::place_on_hold;
pub use place::{check_placement, place};
pub(crate) use taxes::tax_by_class;

pub struct Orders;

impl Capability for Orders {
    /// `orders` is the stored name of `order_facts`.
    fn name(&self) -> &'static str {
        "order_status"
    }

    fn approvals<'a>(&self, client: &'a ServiceClient) -> Vec<kit::approvals::Source<'a>> {
        vec![kit::approvals::Source::fetched(&live_order::REFUNDS, live_order::refund_approvals(client)).by_role()]
    }
}

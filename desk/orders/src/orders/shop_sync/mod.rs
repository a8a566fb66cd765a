//! The orders of connected shops, and when each is checked next. `shops` does the checking; payments leave these orders to their shop.
//!
//! Must not know: other capabilities, shops' APIs.

pub mod marketplace;
pub mod tables;

use kit::Capability;
use kit::store::{Arrived, Connection, StoreError};
use stockmesh_proto::feed::v1::entry_body::Fact;

pub(crate) use tables::has_order;

pub struct ShopOrders;

impl Capability for ShopOrders {
    fn name(&self) -> &'static str {
        "shops"
    }

    fn migrations(&self) -> &'static [&'static str] {
        tables::MIGRATIONS
    }

    fn uses(&self, _: &str, fact: &Fact) -> bool {
        matches!(fact, Fact::OrderLineCancelled(_) | Fact::ShipmentDispatched(_) | Fact::RefundCommitted(_))
            || matches!(fact, Fact::PickupStaged(_) | Fact::ReturnReceived(_))
    }

    fn apply(&self, connection: &Connection, arrived: &Arrived<'_>) -> Result<(), StoreError> {
        match arrived.fact {
            Fact::OrderLineCancelled(of) => tables::note_news(connection, &of.order_id),
            Fact::ShipmentDispatched(of) => tables::note_news(connection, &of.order_id),
            Fact::RefundCommitted(of) => tables::note_news(connection, &of.order_id),
            Fact::PickupStaged(of) => tables::note_news(connection, &of.order_id),
            Fact::ReturnReceived(of) => tables::note_news(connection, &of.order_id),
            _ => Ok(()),
        }
    }

    /// Shops' orders are not derived from facts, so they stay and are checked again.
    fn reset(&self, connection: &Connection) -> Result<(), StoreError> {
        tables::look_at_all(connection)
    }
}

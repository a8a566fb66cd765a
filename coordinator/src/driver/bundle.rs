//! Orders of a stream on their way to the driver.
//!
//! They cross threads as bytes in one block. A decoded order is a dozen allocations. Reading and freeing them on another processor costs more than
//! decoding the order again.

use bytes::Bytes;
use prost::Message;
use smol_str::SmolStr;
use stockmesh_proto::common::v1::Order;
use stockmesh_types::{Principal, Reason, Reject};

use super::Outcomes;
use crate::leader::OrderRequest;

/// Orders of a stream, taken together.
#[derive(Debug)]
pub struct Bundle {
    /// The authorised caller.
    pub principal: Principal,
    /// The orders.
    pub orders: Vec<Bundled>,
    /// Queue for the orders' outcomes. The stream reserves room for all of them.
    pub outcomes: Outcomes,
}

/// An order whose shape is checked. The fields are as in [`OrderRequest`].
#[derive(Debug)]
pub struct Bundled {
    /// Id of the order, for its outcome.
    pub order_id: SmolStr,
    /// The encoded order, with any calculated taxes.
    pub encoded: Bytes,
    /// SHA-256 of the order as sent.
    pub hash: [u8; 32],
    /// Incarnation that the client named.
    pub incarnation: u32,
    /// Reservation that becomes this order.
    pub reservation_id: String,
    /// Reasons of the order's initial holds.
    pub holds: Vec<i32>,
    /// How the order's taxes differ from the tax rates.
    pub tax_difference: String,
}

impl Bundled {
    /// The order's id, and its request to the leader.
    pub(super) fn decode(self, principal: &Principal) -> (SmolStr, Result<Box<OrderRequest>, Reject>) {
        let Self { order_id, encoded, hash, incarnation, reservation_id, holds, tax_difference } = self;
        let unreadable = |error| Reject::new(Reason::InvalidValue, format!("the order can't be read: {error}"));
        let request = Order::decode(&encoded[..]).map_err(unreadable).map(|order| {
            let (principal, encoded) = (principal.clone(), Some(encoded));
            let request =
                OrderRequest { principal, order, encoded, hash, incarnation, reservation_id, holds, tax_difference };
            Box::new(request)
        });
        (order_id, request)
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_types::PrincipalKind;

    use super::*;

    #[test]
    fn an_order_that_is_cut_off_is_refused_under_its_id() {
        let order = Order { order_id: "A-1".into(), channel: "web".into(), ..Order::default() };
        let whole = Bytes::from(order.encode_to_vec());
        let [read, cut] = [whole.clone(), whole.slice(..whole.len() - 1)].map(|encoded| {
            let (reservation_id, holds, tax_difference) = Default::default();
            let (order_id, hash) = ("A-1".into(), [7; 32]);
            Bundled { order_id, encoded, hash, incarnation: 1, reservation_id, holds, tax_difference }
                .decode(&Principal { kind: PrincipalKind::User, id: "shop".into() })
        });
        assert_eq!(read.1.unwrap().order, order);
        assert_eq!((cut.0.as_str(), cut.1.unwrap_err().reason), ("A-1", Reason::InvalidValue));
    }
}

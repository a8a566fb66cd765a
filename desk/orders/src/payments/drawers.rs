//! Tells a site of the cash that it took or paid back for an order, so that its drawer expects that cash at the count.
//!
//! The message is stored in the transaction that changes the payment, and travels in the desk's feed to the node.
//! Must not know: which drawers a site has.

use desk_base::decisions;
use desk_base::outbox::{self, Sent};
use kit::store::{Connection, StoreError};
use stockmesh_desk_core::payments::{Amounts, Payment, drawer_cash};
use stockmesh_proto::feed::v1::site_decision::About;

/// Sends the change of a cash payment since `before` to its site.
pub(super) fn tell(connection: &Connection, before: &Amounts, payment: &Payment) -> Result<(), StoreError> {
    let Some((decision_id, cash)) = drawer_cash(before, payment) else { return Ok(()) };
    decisions::notify(connection, &payment.site, decision_id, About::Cash(cash)).map(drop)
}

/// Feeds to nodes that have unconfirmed entries. Their links are to be woken.
pub(super) fn unconfirmed(connection: &Connection, desk: &str) -> Result<Vec<Sent>, StoreError> {
    let mut feeds = Vec::new();
    for destination in outbox::destinations(connection, "node/")? {
        feeds.extend(outbox::standing(connection, desk, &destination)?.filter(|sent| sent.head.seq > sent.had.seq));
    }
    Ok(feeds)
}

//! Tells a site of the cash that it took or paid back for an order, so that its drawer expects that cash at the count.
//!
//! The message is stored in the transaction that changes the payment, and travels in the desk's feed to the node.
//! Must not know: which drawers a site has.

use desk_base::outbox::{self, Sent};
use kit::store::{Connection, StoreError, params};
use stockmesh_desk_core::payments::{Amounts, Payment, drawer_cash};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::site_decision::About;
use stockmesh_proto::feed::v1::{EntryBody, SiteDecision, SiteDecisionMade};
use stockmesh_service::clock::now_ms;

/// How long the message waits for a site that is offline. Cash that arrives after a count offsets that count's gain at the next one.
const LASTS_MS: i64 = 30 * 24 * 3_600_000;

/// Sends the change of a cash payment since `before` to its site.
pub(super) fn tell(connection: &Connection, before: &Amounts, payment: &Payment) -> Result<(), StoreError> {
    let Some((decision_id, cash)) = drawer_cash(before, payment) else { return Ok(()) };
    let time_ms = now_ms();
    let made = SiteDecisionMade {
        decision_id,
        decision: Some(SiteDecision { about: Some(About::Cash(cash)) }),
        until_time_ms: time_ms + LASTS_MS,
        ..SiteDecisionMade::default()
    };
    let body = EntryBody { time_ms, fact: Some(Fact::SiteDecisionMade(made)), ..EntryBody::default() };
    let desk: String = connection.one("SELECT desk_id FROM meta", params![])?;
    outbox::append(connection, &desk, &format!("node/{}", payment.site), &body).map(drop)
}

/// Feeds to nodes that have unconfirmed entries. Their links are to be woken.
pub(super) fn unconfirmed(connection: &Connection, desk: &str) -> Result<Vec<Sent>, StoreError> {
    let mut feeds = Vec::new();
    for destination in outbox::destinations(connection, "node/")? {
        feeds.extend(outbox::standing(connection, desk, &destination)?.filter(|sent| sent.head.seq > sent.had.seq));
    }
    Ok(feeds)
}

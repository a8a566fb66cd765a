//! Reads new facts, and queues the customer messages that are due for their orders. The messages are stored in the same transaction that advances the
//! cursor over the facts.
//!
//! Facts are read in the order in which the desk stored them. A fact gets no message if it predates the setup of mail. After a restore, a fact is
//! also skipped if the desk may have sent its message before the database file was lost.

use std::collections::BTreeSet;

use desk_base::mail::{Mail, Settings};
use desk_base::order_facts::{facts, order_of};
use kit::Desk;
use kit::keys::Keys;
use kit::restore_log::{Origin, checks};
use kit::standby::file_name;
use kit::store::{Connection, Stop, StoreError, facts_after};
use stockmesh_desk_core::about::about;
use stockmesh_desk_core::messages::{Due, Kind, Terms, due};
use stockmesh_desk_core::story::Told;
use stockmesh_proto::common::v1::Order;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_service::clock::now_ms;
use stockmesh_types::Reject;

use super::backorders;
use super::tables::{self, Head, Text};
use crate::orders::shop_sync::marketplace;
use crate::{customer_portal, customers, exchanges, payments};

/// Maximum facts per pass.
const FACTS: usize = 500;
/// Maximum due orders per pass.
const ORDERS: usize = 100;
/// Maximum queued messages. Above this number no message is written, and the facts stay unread.
pub const MOST_WAITING: u64 = 10_000;
/// The trouble of a message that was queued in a restored backup.
const DROPPED: &str = "a backup was restored, and this mail may have gone out before that";

/// For how long a desk is taken to have run beyond the end of its log's copy.
const LOST_MS: i64 = 60_000;

/// Result of a pass, not stored yet.
struct Pass {
    head: Head,
    orders: Vec<(String, Due)>,
    /// More work may be waiting.
    more: bool,
    /// It is the first pass after a restore.
    is_restored: bool,
}

fn tells(fact: &Fact) -> bool {
    matches!(
        fact,
        Fact::OrderPlaced(_)
            | Fact::OrderPromised(_)
            | Fact::ShipmentDispatched(_)
            | Fact::OrderTaxChanged(_)
            | Fact::PickupStaged(_)
            | Fact::PickupClosed(_)
            | Fact::RefundCommitted(_)
    )
}

pub fn placed(facts: &[Told]) -> Option<&Order> {
    facts.iter().find_map(|told| match &told.body.fact {
        Some(Fact::OrderPlaced(placed)) if !placed.adds => placed.order.as_ref(),
        _ => None,
    })
}

/// Whether an order's customer gets messages: the channel does not send its own, no marketplace forbids them, and the customer's address is known.
pub fn is_told(
    connection: &Connection,
    keys: &Keys,
    settings: &Settings,
    channel: &str,
    customer: &str,
) -> Result<bool, StoreError> {
    let is_ours = settings.channels.is_empty() || settings.channels.contains(channel);
    if !is_ours || customer.is_empty() || marketplace::is_buyer(connection, customer)? {
        return Ok(false);
    }
    Ok(customers::details(connection, keys, customer)?.is_some_and(|details| !details.email.is_empty()))
}

fn look_at(
    connection: &Connection,
    keys: &Keys,
    settings: &Settings,
    order_id: &str,
    since_ms: &dyn Fn(Kind) -> Option<i64>,
) -> Result<Due, StoreError> {
    let facts = facts(connection, order_id)?;
    let Some(order) = placed(&facts) else { return Ok(Due::default()) };
    let customer = order.customer.as_ref().map(|customer| customer.id.as_str()).unwrap_or_default();
    // All are asked before the first `?`, so that they share a round trip.
    let (written, exchanges) = (tables::written(connection, order_id), exchanges::of_order(connection, order_id));
    let backorders = backorders::of_order(connection, order_id);
    if !is_told(connection, keys, settings, &order.channel, customer)? {
        return Ok(Due::default());
    }
    let (written, backorders) = (written?, &backorders?);
    // A file that can't be read is found out by the next read.
    let is_paid_back = |cause: &str| payments::is_paid_back(connection, order_id, cause).unwrap_or(false);
    let settles_ms = i64::from(settings.late_after_minutes) * 60_000;
    let replaces = exchanges?.iter().any(|one| one.new_order_id == order_id);
    let terms = Terms { since_ms, replaces, is_paid_back: &is_paid_back, backorders, settles_ms, now_ms: now_ms() };
    Ok(due(&facts, &written, &terms))
}

/// Goes on from a restored state that is later than the backup's. Mails that were under way, or due in its lost seconds, may have gone out, so a
/// person decides.
pub fn resume(connection: &Connection, origin: Origin) -> Result<(), StoreError> {
    let (Some(head), file) = (tables::head(connection)?, file_name(connection)?) else { return Ok(()) };
    let (due_ms, head) = match origin {
        Origin::Backup => return Ok(()),
        Origin::Until(time_ms) => (
            if time_ms == 0 { now_ms() } else { time_ms + LOST_MS },
            Head { fact: tables::last_fact(connection)?, file, since_ms: now_ms() },
        ),
        Origin::WholeLog => (i64::MIN, Head { file, ..head }),
    };
    let orders = tables::drop_waiting(connection, DROPPED, now_ms(), due_ms)?;
    checks::add_unsure(connection, "Mails about these orders", &orders)?;
    tables::put_head(connection, &head)
}

fn find(connection: &Connection, keys: &Keys, settings: &Settings) -> Result<Option<Pass>, StoreError> {
    let file = file_name(connection)?;
    let stored = tables::head(connection)?;
    let is_restored = stored.as_ref().is_some_and(|head| head.file != file);
    let Some(head) = stored.filter(|_| !is_restored) else {
        // The first look of this file.
        let head = Head { fact: tables::last_fact(connection)?, file, since_ms: now_ms() };
        return Ok(Some(Pass { head, orders: Vec::new(), more: true, is_restored }));
    };
    if tables::waiting(connection)? >= MOST_WAITING {
        return Ok(None);
    }
    let (mut news, mut read) = (BTreeSet::new(), 0);
    let last = facts_after(connection, head.fact, FACTS, |arrived| {
        read += 1;
        if let Some(about) = about(arrived.participant, arrived.fact).filter(|_| tells(arrived.fact)) {
            news.extend(order_of(connection, about.of)?);
        }
        Ok(())
    })?;
    news.extend(tables::looks(connection, now_ms(), ORDERS)?);
    if last.is_none() && news.is_empty() {
        return Ok(None);
    }
    let texts = tables::texts(connection)?;
    let since_ms = |kind: Kind| {
        let text = texts.iter().find(|text| text.kind == kind).filter(|text| text.is_on);
        text.map(|Text { since_ms, .. }| (*since_ms).max(head.since_ms))
    };
    let news = Vec::from_iter(news);
    let due = connection.read_each(&news, |order_id| look_at(connection, keys, settings, order_id, &since_ms))?;
    let orders = news.into_iter().zip(due).collect();
    let head = Head { fact: last.unwrap_or(head.fact), ..head.clone() };
    Ok(Some(Pass { head, orders, more: read == FACTS, is_restored }))
}

fn store(connection: &Connection, keys: &Keys, pass: &Pass, link_days: u32) -> Result<(), Stop> {
    if pass.is_restored {
        tables::drop_waiting(connection, DROPPED, now_ms(), i64::MAX)?;
    }
    for (order_id, Due { messages, look_ms, waiting }) in &pass.orders {
        for message in messages {
            tables::add(connection, order_id, message, now_ms())?;
        }
        tables::put_look(connection, order_id, *look_ms)?;
        backorders::put_waiting(connection, order_id, waiting)?;
    }
    let told = pass.orders.iter().filter(|(_, due)| !due.messages.is_empty()).map(|(order_id, _)| order_id.as_str());
    customer_portal::open_links(connection, keys, &told.collect::<Vec<_>>(), link_days, now_ms())?;
    Ok(tables::put_head(connection, &pass.head)?)
}

/// Runs one pass. Returns whether more work may be waiting.
pub async fn look(desk: &std::sync::Arc<Desk>, mail: &Mail) -> Result<bool, Reject> {
    let (with, settings) = (std::sync::Arc::clone(desk), mail.settings.clone());
    let found = desk.readers.read(move |connection| Ok(find(connection, &with.keys, &settings)?)).await?;
    let Some(pass) = found else { return Ok(false) };
    let (with, days, more) = (std::sync::Arc::clone(desk), mail.settings.link_days, pass.more);
    desk.writer.run(move |connection| store(connection, &with.keys, &pass, days)).await?;
    Ok(more)
}

#[cfg(test)]
mod tests {
    use kit::store::Store;
    use kit::store::params;
    use stockmesh_desk_core::messages::Written;

    use super::*;

    #[test]
    fn a_restore_drops_only_the_mails_that_may_have_gone_out() {
        let dir = tempfile::tempdir().unwrap();
        let (desk, keys) = (
            Store::open(dir.path(), "main", crate::CAPABILITIES).unwrap(),
            Keys::open(&dir.path().join("key")).unwrap(),
        );
        let connection = desk.connection();
        let mail = Written { waits: true, kind: Kind::ALL[0], about: String::new(), days: String::new() };
        tables::add(connection, "o-1", &mail, 0).unwrap();
        let settings = serde_json::from_value(serde_json::json!({"from": "shop@example.com"})).unwrap();
        for (origin, is_sending, waiting, named) in [
            (Origin::WholeLog, false, 1, 0),
            (Origin::Until(5), false, 1, 0),
            (Origin::WholeLog, true, 0, 1),
            (Origin::Until(LOST_MS), false, 0, 2),
            (Origin::Backup, false, 0, 2),
        ] {
            tables::set_sending(connection, &[1], is_sending).unwrap();
            connection.execute("UPDATE message SET state = 'waiting', next_ms = ?1", params![2 * LOST_MS]).unwrap();
            tables::put_head(connection, &Head { fact: 0, file: "before a restore".to_owned(), since_ms: 0 }).unwrap();
            resume(connection, origin).unwrap();
            if let Some(pass) = find(connection, &keys, &settings).unwrap() {
                store(connection, &keys, &pass, 1).unwrap();
            }
            assert_eq!(tables::waiting(connection).unwrap(), waiting);
            assert_eq!(checks::open(connection, 9).unwrap().len(), named);
            let skips_earlier_events = tables::head(connection).unwrap().unwrap().since_ms > 0;
            assert_eq!(skips_earlier_events, origin != Origin::WholeLog);
        }
    }
}

//! An order's account is the same at the coordinator, in finance and at the desk.
//!
//! If the desk keeps the order's payments, finance records the money that changed hands, to the minor unit, and the desk agrees with the provider.
//! Refunds never exceed the customer's payments, except for refunds that tills paid offline. The coordinator knows the amount of that excess.

use std::collections::BTreeSet;

use stockmesh_coordinator_core::State;
use stockmesh_proto::common::v1::{OrderAccount, PaymentTerms};
use stockmesh_proto::coordinator::v1::OrderLineStatus;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_types::{NodeId, OrderId};

use super::super::world::World;
use super::super::{Broken, Checked};

const NAME: &str = "accounts_agree";

/// The order whose account a fact changes.
fn order_of(fact: &Fact) -> Option<&String> {
    let order_id = match fact {
        Fact::OrderPlaced(fact) => &fact.order.as_ref()?.order_id,
        Fact::OrderLineCancelled(fact) => &fact.order_id,
        Fact::OrderChargesCancelled(fact) => &fact.order_id,
        Fact::ShipmentDispatched(fact) => &fact.order_id,
        Fact::ReturnReceived(fact) => &fact.order_id,
        Fact::RefundCommitted(fact) => &fact.order_id,
        Fact::RefundPaidOffline(fact) => &fact.order_id,
        _ => return None,
    };
    Some(order_id).filter(|order_id| !order_id.is_empty())
}

/// Notes that a group resumes from this backup. A node that lost its store since the backup reports only its work. Only finance then knows of that
/// node's earlier returns and refunds.
pub(in super::super) fn went_on(world: &mut World, backup: &State) {
    for site in &world.sites {
        let known = NodeId::new(&site.name).ok().and_then(|node| backup.node_cursor(&node));
        let (epoch, cursor) = known.map_or((1, 0), |(epoch, cursor)| (epoch.0.max(1), cursor.seq));
        let first = site.epochs.iter().find(|(known, _)| *known == epoch).map_or(0, |(_, first)| *first);
        let heard = first + usize::try_from(cursor).unwrap_or(0);
        let present = site.epochs.last().map_or(0, |(_, first)| *first);
        let missed = site.shown.get(heard..present).unwrap_or_default();
        world.unheard.extend(missed.iter().filter_map(|shown| order_of(&shown.fact)).cloned());
    }
}

/// The order that a refund pays for.
fn paid_by(fact: &Fact) -> Option<&String> {
    match fact {
        Fact::RefundCommitted(refund) => Some(&refund.pays_order_id).filter(|order_id| !order_id.is_empty()),
        _ => None,
    }
}

/// Orders for which one side lacks a fact: finance waits for people, or only one side heard the fact before a store was lost.
pub(super) fn unsettled(world: &mut World) -> BTreeSet<String> {
    let waiting = world.ledger.waiting();
    let waiting = waiting.iter().filter(|waiting| waiting.lacks_money()).map(|waiting| &waiting.fact);
    let heard = world.sites.iter().flat_map(|site| &site.only_heard).map(|shown| &shown.fact);
    let orders = waiting.chain(heard).flat_map(|fact| [order_of(fact), paid_by(fact)]).flatten();
    orders.chain(&world.unheard).cloned().collect()
}

pub(super) fn at_rest(world: &mut World) -> Checked {
    let broken = |what: String| Err(Broken { invariant: NAME, what });
    let unsettled = unsettled(world);
    // Two people accepted that more leaves than was ordered.
    let is_beyond = |line: &OrderLineStatus| line.shipped + line.cancelled > line.ordered;
    for status in world.committed.list_orders(0, usize::MAX, None).items {
        let order = status.order.unwrap_or_default();
        let id = &order.order_id;
        // Of an order that was lost with the group only its work may be known.
        if order.currency_code.is_empty() || unsettled.contains(id) || status.lines.iter().any(is_beyond) {
            continue;
        }
        let refunds = OrderId::new(id).ok().and_then(|id| world.committed.refunds(&id)).unwrap_or_default();
        let ours = refunds.account.unwrap_or_default();
        let theirs = world.ledger.account(id);
        if theirs.as_ref() != Some(&ours) {
            let what = format!(
                "{id}: {ours:?} at the coordinator, {theirs:?} in finance; lines {:?}, refunds {:?}",
                status.lines, refunds.refunds
            );
            return broken(what);
        }
        let desks = world.desk.kept.claims(id).map(|claims| OrderAccount::from(&claims.account));
        if desks.as_ref() != Some(&ours) {
            return broken(format!("{id}: {ours:?} at the coordinator and in finance, {desks:?} at the desk"));
        }
        let too_much_minor: i64 = refunds.refunds.iter().map(|refund| refund.excess_minor).sum();
        let on_account = order.payment_terms() == PaymentTerms::OnAccount;
        let paid_minor = if on_account { ours.charged_minor } else { ours.received_minor };
        if ours.refunded_minor - too_much_minor > paid_minor {
            return broken(format!("{id}: more was refunded than paid: {ours:?}, refunds {:?}", refunds.refunds));
        }
        money_agrees(world, id)?;
    }
    Ok(())
}

/// The money of an order whose payments the desk keeps is the same at the desk, at the provider and in finance.
pub(in super::super) fn money_agrees(world: &mut World, order_id: &str) -> Checked {
    let broken = |what: String| Err(Broken { invariant: NAME, what });
    let Some(money) = world.payments.money(order_id, &world.desk.kept) else { return Ok(()) };
    if let Some(what) = world.payments.astray(order_id, &world.desk.kept) {
        return broken(format!("{order_id}: {what}"));
    }
    let Some((_, theirs)) = world.ledger.accounts(order_id) else {
        return broken(format!("{order_id} has payments at the desk, and finance does not know it"));
    };
    let credited_minor = theirs.cancelled_minor + theirs.allowed_minor + theirs.returned_minor;
    let in_finance =
        [theirs.charged_minor, credited_minor, theirs.received_minor, theirs.refunded_minor, theirs.open_minor()];
    let at_desk =
        [money.charged_minor, money.credited_minor, money.captured_minor, money.refunded_minor, money.owed_minor];
    if in_finance == at_desk {
        return Ok(());
    }
    broken(format!(
        "{order_id}: charged, credited, received, refunded and open are {at_desk:?} at the desk, and {in_finance:?} \
         in finance; {money:?}"
    ))
}

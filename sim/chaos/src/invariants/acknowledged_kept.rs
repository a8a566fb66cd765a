//! No acknowledged operation is lost, and none takes effect twice. At rest every acknowledged call is repeated. It must be answered as done and
//! change nothing.

use stockmesh_coordinator_core::decide::{self, OrderDecision, Overlay};
use stockmesh_finance_core::Offered;
use stockmesh_proto::FEATURE_LEVEL;
use stockmesh_proto::common::v1::{Order, OrderLine};
use stockmesh_proto::raft::v1::{LogEntry, command};
use stockmesh_types::OrderId;

use super::super::ledger::Handed;
use super::super::replica::Ask;
use super::super::world::World;
use super::super::{Broken, Checked, kinds};

const NAME: &str = "acknowledged_kept";

pub(super) fn at_rest(world: &mut World) -> Checked {
    let mut state = world.committed.clone();
    // Requests are remembered for a day.
    let young_ms = state.log_time().0 - 23 * 3_600_000;
    for (n, call) in world.callers.calls.iter().enumerate().filter(|(_, call)| call.acknowledged.is_some()) {
        if let Ask::Command(command) = &call.ask
            && let Some(command::Kind::AmendOrder(asked)) = &command.kind
        {
            let known = OrderId::new(&asked.order_id).ok().and_then(|id| state.order(&id));
            let order = known.and_then(|status| status.order).unwrap_or_default();
            if let Some(line) = asked.add.iter().find(|line| !order.lines.contains(line)) {
                let what = format!("line {} was added to order {}, and is not there", line.line, asked.order_id);
                return Err(Broken { invariant: NAME, what });
            }
        }
        let command = match &call.ask {
            Ask::Command(command) if call.drawn_ms > young_ms => (**command).clone(),
            Ask::Command(_) => continue,
            Ask::Order(order, hash, from, incarnation) => {
                let known = OrderId::new(&order.order_id).ok().and_then(|id| state.order(&id));
                let known = known.and_then(|status| status.order).unwrap_or_default();
                let (only_work, there) = (call.forgotten && is_work_of(&known, order), known.lines);
                // Lines that were added later were asked for, and stand behind the first ones.
                let added = there.strip_prefix(order.lines.as_slice());
                let whole =
                    added.is_some_and(|added| added.iter().all(|line| asked_to_add(world, &order.order_id, line)));
                if !whole && !only_work {
                    let what = format!(
                        "order {} was acknowledged with {:?}, and has now {there:?}",
                        order.order_id, order.lines
                    );
                    return Err(Broken { invariant: NAME, what });
                }
                // The leader knows it before anything is logged.
                let (none, now_ms) = (Overlay::new(), state.log_time().0);
                match decide::order_of(&state, &none, order, *hash, *incarnation, from, now_ms) {
                    Ok(OrderDecision::AlreadyPlaced) => continue,
                    other => {
                        let what =
                            format!("call {n}, an order that was acknowledged, is repeated, and gives {other:?}");
                        return Err(Broken { invariant: NAME, what });
                    }
                }
            }
        };
        let index = state.applied_index() + 1;
        let stamp_ms = state.log_time().0;
        let entry =
            LogEntry { feature_level: FEATURE_LEVEL, stamp_ms, proposer: 0, proposal: 0, commands: vec![command] };
        let applied = state
            .apply(index, &entry)
            .map_err(|fault| Broken { invariant: NAME, what: format!("call {n}, repeated: {fault}") })?;
        let answered = matches!(applied.outcomes.first(), Some(Ok(_)));
        if !answered || !applied.emitted.is_empty() {
            let (kind, outcome) = (call.kind, applied.outcomes.first());
            let what = format!("call {n} ({kind}) was acknowledged; repeated, it gives {outcome:?}");
            return Err(Broken { invariant: NAME, what });
        }
    }
    for site in &mut world.sites {
        for n in 0..site.asked.len() {
            site.repeat(n)?;
        }
    }
    for handed in world.ledger.acknowledged.clone() {
        documents_again(world, handed)?;
    }
    Ok(())
}

/// Whether only the order's work is known, as people were told. The order was lost with the group, and its nodes had heard of it but finance had not.
/// A repeat of the order is answered as placed.
fn is_work_of(known: &Order, order: &Order) -> bool {
    let of_work = |line: &OrderLine| {
        let same = |asked: &&OrderLine| (asked.line, &asked.stock_key) == (line.line, &line.stock_key);
        let asked = order.lines.iter().find(same);
        line.price.is_none() && asked.is_some_and(|asked| line.quantity <= asked.quantity)
    };
    known.currency_code.is_empty() && !known.lines.is_empty() && known.lines.iter().all(of_work)
}

/// Whether a caller asked to add this line to a placed order. For an order lost with the group, the work may be known without a price.
fn asked_to_add(world: &World, order_id: &str, line: &OrderLine) -> bool {
    let restored = world.incarnation > 1;
    let of_work = |asked: &OrderLine| {
        let same = (asked.line, &asked.stock_key) == (line.line, &line.stock_key);
        restored && line.price.is_none() && same && line.quantity <= asked.quantity
    };
    world.callers.calls.iter().any(|call| match &call.ask {
        Ask::Command(command) => match &command.kind {
            Some(command::Kind::AmendOrder(asked)) => {
                asked.order_id == order_id && asked.add.iter().any(|asked| asked == line || of_work(asked))
            }
            _ => false,
        },
        Ask::Order(..) => false,
    })
}

/// Resubmits answered office documents, and checks that nothing changes.
pub(in super::super) fn documents_again(world: &mut World, handed: Handed) -> Checked {
    let (now, id, kind) = (world.true_ms(), handed.request_id.clone(), kinds::of_finance(&handed.document));
    match world.ledger.take(now, handed)? {
        Ok(Offered::Repeated) => Ok(()),
        // A second approval of an approved run left no trace, so it is refused once somebody has rejected the run.
        Err(_) if kind == "PaymentRunApproved" && !world.ledger.taken.contains(&id) => Ok(()),
        other => Err(Broken { invariant: NAME, what: format!("{kind} {id} was taken; repeated, it gives {other:?}") }),
    }
}

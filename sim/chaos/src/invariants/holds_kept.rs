//! Held orders do not advance: no node gets further work for an order until a request lifts the hold.

use prost::Message as _;
use stockmesh_coordinator_core::Emitted;
use stockmesh_proto::feed::v1::EntryBody;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::raft::v1::command::Kind;

use super::super::replica::Ask;
use super::super::workload::Call;
use super::super::world::World;
use super::super::{Broken, Checked};

fn kind_of(call: &Call) -> Option<&Kind> {
    match &call.ask {
        Ask::Command(command) => command.kind.as_ref(),
        Ask::Order(..) => None,
    }
}

/// Checks an entry when a replica first emits it; callers who know of a hold were told earlier. A restored group resends work that nodes had already
/// heard of and may have lost.
pub(in super::super) fn first_emitted(world: &mut World, one: &Emitted) -> Checked {
    if !one.destination.starts_with("node/") {
        return Ok(());
    }
    let Ok(EntryBody { fact: Some(Fact::AllocationOpened(opened)), .. }) = EntryBody::decode(one.entry.body.clone())
    else {
        return Ok(());
    };
    let id = opened.allocation.unwrap_or_default();
    if !world.told.insert((id.incarnation, id.log_index, id.n)) {
        return Ok(());
    }
    let calls = &world.callers.calls;
    for (n, call) in calls.iter().enumerate().filter(|(_, call)| call.acknowledged.is_some()) {
        let Some(Kind::HoldOrder(hold)) = kind_of(call) else { continue };
        let lifts = |later: &Call| match kind_of(later) {
            Some(Kind::LiftHold(lift)) => (&lift.order_id, lift.reason) == (&hold.order_id, hold.reason),
            _ => false,
        };
        // Any lift excuses it: its caller may not have heard yet, and an earlier one may come late.
        if hold.order_id == opened.order_id && !calls.iter().any(lifts) {
            let what = format!("{} hears of {opened:?}, and call {n} had put its order on hold", one.destination);
            return Err(Broken { invariant: "holds_kept", what });
        }
    }
    Ok(())
}

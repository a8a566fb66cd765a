//! Goods of a recalled transfer are expected at its source, not at its destination.

use stockmesh_proto::coordinator::v1::{Transfer, TransferLine};
use stockmesh_proto::raft::v1::command::Kind;
use stockmesh_types::LogTime;

use super::super::replica::Ask;
use super::super::world::World;
use super::super::{Broken, Checked};

/// A node waits for goods of a transfer.
fn expects(world: &World, node: &str, transfer: &Transfer) -> bool {
    let engine = world.sites.iter().find(|site| site.name == node).and_then(|site| site.engine.as_ref());
    let today = LogTime(world.true_ms()).date();
    let inbound_id = format!("transfer/{}", transfer.transfer_id);
    engine.is_some_and(|engine| {
        let open = engine.state().site().list_inbounds(None, usize::MAX, None, today).entries;
        open.iter().any(|inbound| inbound.inbound_id == inbound_id)
    })
}

pub(super) fn at_rest(world: &World) -> Checked {
    let broken = |what: String| Err(Broken { invariant: "call_backs_kept", what });
    for (n, call) in world.callers.calls.iter().enumerate().filter(|(_, call)| call.acknowledged.is_some()) {
        let Ask::Command(command) = &call.ask else { continue };
        let Some(Kind::CallBackTransfer(asked)) = &command.kind else { continue };
        let Ok(transfer) = world.committed.transfer(&asked.transfer_id) else { continue };
        if transfer.called_back_from.is_empty() {
            return broken(format!("call {n} called a transfer back, and it goes on: {transfer:?}"));
        }
        let on_way = |line: &TransferLine| line.shipped > line.received + line.damaged + line.short + line.elsewhere;
        if expects(world, &transfer.called_back_from, &transfer) {
            return broken(format!("{} still waits for what was called back: {transfer:?}", transfer.called_back_from));
        }
        if transfer.lines.iter().any(on_way) && !expects(world, &transfer.source_node, &transfer) {
            return broken(format!("nobody waits for what comes back: {transfer:?}"));
        }
    }
    Ok(())
}

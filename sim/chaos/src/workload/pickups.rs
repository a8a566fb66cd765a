//! Customer pickups: goods are set aside, then handed over, or restocked if nobody comes.

use stockmesh_node_core::command::*;
use stockmesh_node_core::site::Condition;
use stockmesh_node_core::{Allocation, Command};
use stockmesh_types::{AllocationId, OrderId};

use super::one_of;
use super::people::{Look, free_to_work};

pub(super) fn stage(look: &mut Look<'_>) -> Option<Command> {
    let (_, work) = look
        .some_work(|work| free_to_work(work) && work.picked > work.shipped && work.handling.transfer_id.is_empty())?;
    Some(Command::StagePickup(StagePickup {
        pickup_id: look.document()?,
        order_id: work.order_id.clone(),
        ready_time_ms: None,
        expires_time_ms: None,
        code: "123456".into(),
        salt: b"salt".to_vec(),
        desk_code: None,
    }))
}

fn some_pickup(look: &mut Look<'_>) -> Option<stockmesh_proto::node::v1::Pickup> {
    let open = look.state.pickups(None, 100, None).found;
    one_of(look.random, &open).cloned()
}

pub(super) fn replace_code(look: &mut Look<'_>) -> Option<Command> {
    let pickup_id = OrderId::new(&some_pickup(look)?.pickup_id).ok()?;
    Some(Command::ReplacePickupCode(ReplacePickupCode { pickup_id, code: "123456".into(), salt: b"pepper".to_vec() }))
}

pub(super) fn hand_over(look: &mut Look<'_>) -> Option<Command> {
    let pickup_id = OrderId::new(&some_pickup(look)?.pickup_id).ok()?;
    let staged = look.state.open_work().filter(|(_, work)| work.handling.pickup_id == pickup_id.as_str());
    let line = |(id, work): (AllocationId, &Allocation)| {
        let units = look.outgoing(&work.stock_key, Condition::Sellable, work.left());
        ShipLine { units, ..ShipLine::plain(id, work.left()) }
    };
    let lines = staged.map(line).collect();
    let code = if look.dice(6) == 0 { "000000" } else { "123456" }.to_owned();
    Some(Command::HandOverPickup(HandOverPickup {
        pickup_id,
        code,
        shipment_id: look.document()?,
        lines,
        proxy: false,
        age_checked: true,
    }))
}

pub(super) fn expire(_: &mut Look<'_>) -> Option<Command> {
    Some(Command::ExpirePickups(ExpirePickups))
}

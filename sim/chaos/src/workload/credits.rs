//! Customer service refunds goods, charges and cancelled units of orders. A refund may be partial, may be reduced by a fee, or may pay for another
//! order. A second person decides on amounts above a limit.

use rand::RngExt;
use stockmesh_finance_core::records::{OfficeRecord, VoucherRefund};
use stockmesh_proto::common::v1::{PaymentTerms, RefundLimit};
use stockmesh_proto::coordinator::v1::{OrderLineStatus, OrderStatus, PendingRefundState};
use stockmesh_proto::raft::v1::command::Kind;
use stockmesh_proto::raft::v1::{DecideRefund, RequestRefund};

use super::super::world::World;
use super::network::{some_order, state};
use super::one_of;

/// Draws a refund, or a decision about a pending refund.
pub(super) fn draw(world: &mut World, at: u64) -> Option<Kind> {
    if world.chance(200)
        && let Some(refund) = of_voucher(world)
    {
        return Some(refund);
    }
    if world.chance(600)
        && let Some(decision) = decide(world, at)
    {
        return Some(decision);
    }
    refund(world, at)
}

fn limit(world: &mut World) -> Option<RefundLimit> {
    world.chance(400).then(|| RefundLimit { minor: world.random.random_range(50..400), ..RefundLimit::default() })
}

fn refund(world: &mut World, at: u64) -> Option<Kind> {
    let has_ground = |status: &OrderStatus| status.lines.iter().any(|line| line.shipped + line.cancelled > 0);
    let status = (0..4).find_map(|_| some_order(world, at).filter(has_ground))?;
    let order = status.order.as_ref()?;
    let amounts = [0, 0, 0, 1, world.random.random_range(1..700)];
    let common = RequestRefund {
        refund_id: format!("r-{}", world.callers.number()),
        order_id: order.order_id.clone(),
        amount_minor: *one_of(&mut world.random, &amounts)?,
        limit: limit(world),
        cashier: "dana".into(),
        reason_code: "changed-mind".into(),
        ..RequestRefund::default()
    };
    let dice = world.random.random_range(0..12);
    let is_owed = order.payment_terms() == PaymentTerms::Prepaid && status.lines.iter().any(|line| line.cancelled > 0);
    Some(Kind::RequestRefund(match dice {
        0..3 if !order.charges.is_empty() => RequestRefund { charge: 1, ..common },
        0..5 if is_owed || dice == 0 => RequestRefund { cancelled: true, ..common },
        _ => {
            let shipped: Vec<&OrderLineStatus> = status.lines.iter().filter(|line| line.shipped > 0).collect();
            let line = one_of(&mut world.random, &shipped)?;
            // Goods that are exchanged may be on their way back.
            let with_return = (line.returned > 0 && dice < 10) || dice == 10;
            let most = if with_return { line.returned.max(1) } else { (line.shipped - line.returned).max(1) };
            RequestRefund {
                line: line.line,
                quantity: world.random.random_range(1..=most),
                with_return,
                fee_ppm: if dice == 5 { 150_000 } else { 0 },
                // Goods were exchanged, or are sent again.
                pays_order_id: if dice < 8 { String::new() } else { some_prepaid(world, at) },
                ..common
            }
        }
    }))
}

/// Finance reports a voucher that refunds an order.
fn of_voucher(world: &mut World) -> Option<Kind> {
    let records = world.ledger.records().office.values();
    let open = records.filter_map(|record| match record {
        OfficeRecord::VoucherRefund(refund) if !refund.counted => Some(refund),
        _ => None,
    });
    let open: Vec<&VoucherRefund> = open.collect();
    let refund = (*one_of(&mut world.random, &open)?).clone();
    Some(Kind::RequestRefund(RequestRefund {
        refund_id: refund.refund_id,
        order_id: refund.order_id,
        line: refund.line,
        charge: refund.charge,
        quantity: refund.units,
        with_return: refund.settled,
        amount_minor: refund.amount_minor,
        voucher_id: refund.voucher_id,
        settled: refund.settled,
        ..RequestRefund::default()
    }))
}

/// An order that a refund may pay for; empty: none was found.
fn some_prepaid(world: &mut World, at: u64) -> String {
    let prepaid = i32::from(PaymentTerms::Prepaid);
    let is_prepaid = |status: &OrderStatus| status.order.as_ref().is_some_and(|of| of.payment_terms == prepaid);
    let found = (0..3).find_map(|_| some_order(world, at).filter(is_prepaid));
    found.and_then(|status| status.order).map(|order| order.order_id).unwrap_or_default()
}

/// A second person decides, and has a limit as well.
fn decide(world: &mut World, at: u64) -> Option<Kind> {
    let waiting = state(world, at).list_pending_refunds(0, 20, PendingRefundState::Waiting.into()).items;
    let refund_id = one_of(&mut world.random, &waiting)?.refund_id.clone();
    let reject = world.chance(250);
    Some(Kind::DecideRefund(DecideRefund { refund_id, reject, note: "no proof".into(), limit: limit(world) }))
}

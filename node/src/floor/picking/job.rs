//! Picking and packing: goods move from their bins to the packing table, then into parcels.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use stockmesh_node_core::Allocation;
use stockmesh_node_core::outbound::views::PickListOf;
use stockmesh_proto::convert;
use stockmesh_proto::node::v1::PickListLine;
use stockmesh_types::{AllocationId, OrderId, Quantity, Reason, Reject, StockKey};

use crate::engine::handhelds::{RefusedStep, refused_steps};
use crate::floor::jobs::{Job, Kind, Line, Packing, Part, Short, codes_of, line_of};
use crate::floor::steps::Form;
use crate::floor::stock::bins::home_bin;
use crate::floor::texts::{Texts, filled};
use crate::pick_list::{pick_list, stops};
use crate::warehouse::batches::{self, Batch, Load, is_held};
use crate::warehouse::equipment::{self, Bulk};
use crate::warehouse::refills;
use crate::writer::View;

/// The pieces of work that a line's next `quantity` units are for, skipping the first `before` units.
fn parts(line: &PickListLine, mut before: Quantity, mut quantity: Quantity) -> Vec<Part> {
    let mut found = Vec::new();
    for part in &line.parts {
        let passed = before.min(part.quantity);
        before -= passed;
        let units = quantity.min(part.quantity - passed);
        let allocation = convert::allocation_id(&part.allocation, "allocation");
        if units > 0
            && let Ok(allocation) = allocation
        {
            found.push(Part { allocation: allocation.to_string(), order: part.order_id.clone(), quantity: units });
            quantity -= units;
        }
    }
    found
}

/// A line of goods that the order names. A scan only confirms them, so a barcode that another item shares counts too.
fn ordered_line(view: &View<'_>, key: &StockKey, id: String) -> Line {
    Line { codes: codes_of(key, view.state.item(&key.item)), ..line_of(view, key, id) }
}

/// The subject of a pick.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Walk {
    /// One order.
    Order(OrderId),
    /// A batch at a site without trolleys.
    Wave(u64),
    /// A batch on a trolley.
    Batch(i64),
}

/// The effect of "Missing" at a place. An item in one bin is counted, as nothing of it is left to sell; in a batch, the report must be undoable.
fn short_at(view: &View<'_>, key: &StockKey, place: &str, picked: Quantity, is_batch: bool) -> Short {
    let attributes = view.state.item(&key.item).and_then(|item| item.attributes.as_ref());
    let others = refills::places(view, key).into_iter().filter(|holding| holding.bin != place);
    let is_elsewhere =
        others.map(|holding| holding.quantity - if holding.bin.is_empty() { picked } else { 0 }).any(|units| units > 0);
    match (attributes.is_some_and(|attributes| attributes.track_serials), is_elsewhere) {
        (false, true) => Short::Bin,
        (false, false) if is_batch && !place.is_empty() => Short::LastBin,
        _ => Short::Item,
    }
}

/// A line for each stop of the walk, and at each stop for each tote.
fn walk_lines(
    view: &View<'_>,
    work: Vec<AllocationId>,
    batch: Option<&Batch>,
    is_batch: bool,
) -> Result<Vec<Line>, Reject> {
    let list = pick_list(view, &PickListOf::Allocations(work))?;
    let (picked, mut passed, mut lines) = (refills::picked(view), BTreeMap::<StockKey, Quantity>::new(), Vec::new());
    let tote = |part: &Part| batch.and_then(|batch| Some(batch.place(batch.slot(&part.order)?))).unwrap_or_default();
    for stop in stops(&list) {
        let key = convert::stock_key(&stop.line.stock_key, "stock_key")?;
        let (place, lot) = stop.place.map(|place| (place.bin.as_str(), place.lot.as_str())).unwrap_or_default();
        let picked = picked.get(&key).copied().unwrap_or(0);
        let short = if stop.place.is_some() { short_at(view, &key, place, picked, is_batch) } else { Short::Item };
        let before = passed.entry(key.clone()).or_default();
        for parts in parts(stop.line, *before, stop.quantity).chunk_by(|one, next| tote(one) == tote(next)) {
            let to = parts.first().map(tote).unwrap_or_default();
            let id = if to.is_empty() {
                format!("{}@{place}@{lot}", key.item)
            } else {
                format!("{}@{place}@{lot}@{to}", key.item)
            };
            let quantity = Some(parts.iter().map(|part| part.quantity).sum());
            lines.push(Line {
                quantity,
                parts: parts.to_vec(),
                place: place.to_owned(),
                to,
                short,
                ..ordered_line(view, &key, id)
            });
        }
        *before += stop.quantity;
    }
    Ok(lines)
}

fn check_not_held(view: &View<'_>, t: &Texts, order: &OrderId) -> Result<(), Reject> {
    if is_held(view, order) { Err(Reject::new(Reason::OnHold, t.warehouse.order_is_held)) } else { Ok(()) }
}

/// Goods to take from the shelves, in the order of the walk. `loads`: the trolleys in use.
///
/// # Errors
/// [`Reason::UnknownOrder`], [`Reason::UnknownWave`], [`Reason::OnHold`].
pub fn pick(view: &View<'_>, t: &Texts, walk: &Walk, loads: &[Load]) -> Result<Job, Reject> {
    let batch = loads.iter().map(|load| &load.batch).find(|batch| match walk {
        Walk::Order(order) => batch.slot(order.as_str()).is_some(),
        Walk::Wave(_) => false,
        Walk::Batch(number) => batch.number == *number,
    });
    let is_listed = |work: &Allocation| match walk {
        Walk::Order(order) => work.order_id == *order,
        Walk::Wave(number) => work.handling.wave == *number && *number > 0,
        Walk::Batch(_) => {
            batch.is_some_and(|batch| batch.slot(work.order_id.as_str()).is_some()) && !is_held(view, &work.order_id)
        }
    };
    let mut work: Vec<_> = view.state.open_work().filter(|(_, work)| is_listed(work)).collect();
    work.sort_by_key(|(_, work)| {
        (batch.and_then(|batch| batch.slot(work.order_id.as_str())).map(|slot| slot.tote), work.number)
    });
    let mut orders: BTreeSet<String> = work.iter().map(|(_, work)| work.order_id.to_string()).collect();
    let (url, title, next, then) = match (walk, batch) {
        (Walk::Order(order), _) => {
            view.state.work_of_order(order, view.archive)?;
            check_not_held(view, t, order)?;
            orders.insert(order.to_string());
            let fetched = work.iter().any(|(_, work)| work.handling.is_fetched());
            let next = if fetched { format!("/set-aside?order={order}") } else { format!("/pack?order={order}") };
            let then = if fetched { "then_set_aside" } else { "then_pack" };
            (format!("/pick?order={order}"), t.order(order.as_str()), next, then)
        }
        (Walk::Wave(number), _) if !work.is_empty() => {
            (format!("/pick?wave={number}"), t.n(t.orders, orders.len()), "/pack".to_owned(), "then_pack")
        }
        (Walk::Batch(number), Some(batch)) => {
            orders.extend(batch.slots.iter().map(|slot| slot.order_id.clone()));
            let title = format!(
                "{}: {}",
                filled(t.warehouse.trolley, &[("name", &batch.trolley)]),
                t.n(t.orders, orders.len())
            );
            (format!("/pick?batch={number}"), title, "/pick".to_owned(), "wh_to_packing")
        }
        (Walk::Wave(_) | Walk::Batch(_), _) => return Err(Reject::new(Reason::UnknownWave, t.warehouse.batch_is_over)),
    };
    let number = if let Walk::Batch(number) = walk { Some(*number) } else { None };
    let from_bins = !equipment::read(view.archive).trolleys.is_empty();
    Ok(Job {
        orders: orders.into_iter().collect(),
        picked: work.iter().map(|(_, work)| work.left() - work.to_pick()).sum(),
        url,
        title,
        cut_off_ms: work.iter().map(|(_, work)| work.handling.cut_off_ms()).min().filter(|time| *time < i64::MAX),
        lines: walk_lines(view, work.iter().map(|(id, _)| *id).collect(), batch, number.is_some())?,
        next,
        then,
        field: "taken",
        trolley: batch.map(|batch| batch.trolley.clone()).unwrap_or_default(),
        batch: number,
        kind: Kind { walk: true, damaged: true, missing: true, from_bins, ..Kind::default() },
        ..Job::default()
    })
}

/// Goods for the parcel of an order. From a tote, only picked units are packed.
///
/// # Errors
/// [`Reason::UnknownOrder`], [`Reason::OnHold`]; [`Reason::ExceedsAllocation`] when the order has no units left.
pub fn pack(
    view: &View<'_>,
    t: &Texts,
    order: &OrderId,
    desk_has_carrier: bool,
    loads: &[Load],
) -> Result<Job, Reject> {
    let mut work = view.state.work_of_order(order, view.archive)?;
    work.retain(|(_, allocation)| allocation.left() > 0 && allocation.handling.pickup_id.is_empty());
    if work.is_empty() {
        let message = format!("nothing of {} is left to send", t.order(order.as_str()));
        return Err(Reject::new(Reason::ExceedsAllocation, message));
    }
    check_not_held(view, t, order)?;
    let slot = loads.iter().find_map(|load| Some((&load.batch, load.batch.slot(order.as_str())?)));
    let unpicked = |work: &Allocation| if slot.is_some() { work.to_pick() } else { 0 };
    let line = |(id, work): &(AllocationId, Allocation)| {
        let quantity = work.left() - unpicked(work);
        let (short, to) =
            if slot.is_some() { (Short::Tote, refills::pick_bin(view, &work.stock_key)) } else { Default::default() };
        let parts = vec![Part { allocation: id.to_string(), order: order.to_string(), quantity }];
        Line { quantity: Some(quantity), parts, short, to, ..ordered_line(view, &work.stock_key, id.to_string()) }
    };
    let lines: Vec<Line> = work.iter().map(line).collect();
    let equipment = equipment::read(view.archive);
    let goods =
        work.iter().fold(Bulk::default(), |all, (_, work)| all.and(Bulk::of(view, &work.stock_key.item, work.left())));
    let packing = Packing {
        boxes: equipment.boxes.iter().map(|size| (size.name.clone(), size.weight_grams)).collect(),
        proposed: equipment::box_for(&equipment, goods).map(|size| size.name.clone()).unwrap_or_default(),
        weighs: equipment.weighs_parcels || (!equipment.boxes.is_empty() && lines.iter().any(|line| line.grams == 0)),
        tote: slot.map(|(batch, slot)| batch.place(slot)).unwrap_or_default(),
        unpicked: work.iter().map(|(_, work)| unpicked(work)).sum(),
    };
    let trolley = slot.map(|(batch, _)| batch.trolley.clone()).unwrap_or_default();
    let cut_off = work.iter().map(|(_, allocation)| allocation.handling.cut_off_ms()).min();
    // The desk buys no labels for transfers.
    let names_carrier = !desk_has_carrier || order.as_str().starts_with("transfer/");
    let plan = work
        .iter()
        .find_map(|(_, work)| work.handling.plan.as_ref())
        .filter(|plan| names_carrier && !plan.carrier.is_empty());
    // A node knows only their codes, which read well in a label's capitals.
    let goes_by = plan.map(|plan| format!("{} · {}", plan.carrier, plan.service).replace('-', " ").to_uppercase());
    Ok(Job {
        goes_by: goes_by.unwrap_or_default(),
        orders: vec![order.to_string()],
        url: format!("/pack?order={order}"),
        title: t.order(order.as_str()),
        cut_off_ms: cut_off.filter(|time| *time < i64::MAX),
        lines,
        finish: [("do", "ship".to_owned()), ("order", order.to_string()), ("trolley", trolley.clone())].into(),
        next: if trolley.is_empty() { "/pack".to_owned() } else { format!("/pack?trolley={trolley}") },
        then: "then_pack",
        field: "taken",
        trolley,
        packing: Some(packing),
        kind: Kind { auto: true, damaged: true, missing: true, names_carrier, ..Kind::default() },
        ..Job::default()
    })
}

/// The bin that the units of a task go back into. Those of a refused pick are still on the record of the bin that it named.
pub(crate) fn back_to(view: &View<'_>, task: &Form, key: &StockKey) -> String {
    if !task.get("bin").is_empty() {
        return task.get("bin").to_owned();
    }
    let has_trolleys = !equipment::read(view.archive).trolleys.is_empty();
    let bin = has_trolleys.then(|| refills::pick_bin(view, key)).filter(|bin| !bin.is_empty());
    bin.unwrap_or_else(|| home_bin(view, key))
}

/// The tote that holds an order's goods; empty: none.
pub(crate) fn tote_of(batches: &[Batch], order: &str) -> String {
    let slots = batches.iter().filter_map(|batch| Some((batch, batch.slot(order)?)));
    slots.max_by_key(|(batch, _)| batch.number).map(|(batch, slot)| batch.place(slot)).unwrap_or_default()
}

/// Picked units that no order takes. Scripts know its fields by these names.
#[derive(Debug, Serialize)]
pub(crate) struct PutBack {
    /// Number of the task.
    number: u64,
    order: String,
    name: String,
    item: String,
    bin: String,
    /// Tote that the units are in; empty: none.
    tote: String,
    units: Quantity,
    /// Name of the text that gives the reason.
    why: &'static str,
}

/// The goods that a handheld's user may have to put back: their own refused picks, and anybody's cancelled ones. At most the latest 50.
pub(crate) fn put_backs(view: &View<'_>, handheld: &str) -> Vec<PutBack> {
    let batches = batches::stored(view.archive);
    let task = |(number, step): (u64, RefusedStep)| {
        let form = Form::of(&step.form);
        let id: AllocationId = form.get("allocation").parse().ok()?;
        let work = view.state.open_allocation(id).cloned().or_else(|| view.archive.allocation(id))?;
        let Line { name, item, .. } = line_of(view, &work.stock_key, String::new());
        let why = match (work.cancelled > work.lost, view.state.is_order_open(&work.order_id, view.archive)) {
            (true, false) => "out_cancelled",
            (true, true) => "out_cancelled_part",
            (false, _) => "out_not_needed",
        };
        let (order, bin) = (work.order_id.to_string(), back_to(view, &form, &work.stock_key));
        Some(PutBack { number, tote: tote_of(&batches, &order), order, name, item, bin, units: step.units, why })
    };
    let steps = refused_steps(view.archive).into_iter().rev();
    let theirs = steps.filter(|(_, step)| step.units > 0 && (step.handheld.is_empty() || step.handheld == handheld));
    theirs.take(50).filter_map(task).collect()
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::node::v1::PickListPart;
    use stockmesh_types::Incarnation;

    use super::*;

    #[test]
    fn units_of_two_bins_are_for_one_piece_of_work_after_the_other() {
        let part = |n, quantity| PickListPart {
            allocation: Some(AllocationId { incarnation: Incarnation(1), log_index: 1, n }.into()),
            quantity,
            ..PickListPart::default()
        };
        let line = PickListLine { quantity: 6, parts: vec![part(1, 2), part(2, 4)], ..PickListLine::default() };
        let units = |before, quantity| -> Vec<i64> {
            parts(&line, before, quantity).iter().map(|part| part.quantity).collect()
        };
        assert_eq!((units(0, 3), units(3, 3), units(6, 1)), (vec![2, 1], vec![3], vec![]));
    }
}

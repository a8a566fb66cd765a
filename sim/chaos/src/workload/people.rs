//! Staff at a node receive goods, and pick, pack, ship and decline work. At the end of a run they finish the remaining work.
//!
//! They look at the node's lists, and mostly ask for sensible things.

use std::collections::BTreeMap;

use rand::RngExt;
use rand::rngs::StdRng;
use stockmesh_node::engine::Engine;
use stockmesh_node_core::command::*;
use stockmesh_node_core::site::{Asked, Condition, ExceptionId, Label, UnitGroup};
use stockmesh_node_core::{Allocation, Cell, Command, NodeState};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{AdjustReason, DeclineReason, MoveReason, ReceiptDecision, ReceiptKind};
use stockmesh_proto::node::v1::ShortPickReason;
use stockmesh_types::{AllocationId, BusinessDate, LogTime, OrderId, StockKey};

use super::super::site::{Shown, Site};
use super::super::world::World;
use super::super::{Checked, kinds, recovery};
use super::bins;
use super::setup::named;
use super::{
    HOUR_MS, ITEMS, arrivals, ask_site, counter, counts, doc, key, one_of, pickups, pounds, reversals, tills, units_of,
};

/// View of a person at a node.
pub(super) struct Look<'a> {
    pub(super) engine: &'a Engine,
    pub(super) state: &'a NodeState,
    pub(super) shown: &'a [Shown],
    /// All nodes, of which customers hold receipts.
    pub(super) sites: &'a [Site],
    pub(super) random: &'a mut StdRng,
    /// The node's clock.
    pub(super) now_ms: i64,
    /// A number for a document.
    pub(super) number: u64,
}

impl Look<'_> {
    pub(super) fn dice(&mut self, sides: i64) -> i64 {
        self.random.random_range(0..sides)
    }

    pub(super) fn document(&self) -> Option<OrderId> {
        doc(self.number)
    }

    /// A random stock key whose cell satisfies `fits`.
    pub(super) fn some_cell(&mut self, fits: impl Fn(&Cell) -> bool) -> Option<(StockKey, Cell)> {
        let fitting: Vec<_> = self.state.cells().filter(|(_, cell)| fits(cell)).collect();
        one_of(self.random, &fitting).map(|(key, cell)| ((*key).clone(), **cell))
    }

    /// A random open allocation that satisfies `fits`.
    pub(super) fn some_work(&mut self, fits: impl Fn(&Allocation) -> bool) -> Option<(AllocationId, Allocation)> {
        let fitting: Vec<_> = self.state.open_work().filter(|(_, work)| fits(work)).collect();
        one_of(self.random, &fitting).map(|(id, work)| (*id, (*work).clone()))
    }

    /// A part of a quantity, usually the whole.
    pub(super) fn part(&mut self, of: i64) -> i64 {
        if of <= 1 || self.dice(3) > 0 { of.max(1) } else { self.random.random_range(1..=of) }
    }

    /// Outgoing units, with the serial numbers that must be named.
    pub(super) fn outgoing(&self, key: &StockKey, condition: Condition, units: i64) -> Vec<UnitGroup> {
        if key.item.as_str() != "S" {
            return Vec::new();
        }
        let here = self.state.site().list_serials(&key.item, None, 1_000, None).entries;
        let fits = here.iter().filter(|unit| unit.condition == i32::from(condition.wire()));
        let serials: Vec<Label> = fits
            .filter_map(|unit| Label::new(&unit.serial, "serial").ok())
            .take(usize::try_from(units).unwrap_or(0))
            .collect();
        vec![UnitGroup { quantity: units, lot: Label::none(), expiry: None, bin: Label::none(), serials }]
    }
}

type Draw = fn(&mut Look<'_>) -> Option<Command>;

/// Staff actions, with their weights.
const DRAWS: &[(u32, Draw)] = &[
    (10, pick),
    (8, pack),
    (14, ship),
    (4, ship_plainly),
    (3, decline),
    (4, adjust),
    (3, move_stock),
    (3, put_away),
    (1, expire_lots),
    (2, resolve_exception),
    (1, close_inbound),
    (3, resolve_difference),
    (2, reversals::reverse),
    (1, hold),
    (4, resume),
    (1, reject_order),
    (2, short_pick),
    (1, report_missing),
    (3, bins::pick),
    (2, bins::unpick),
    (1, bins::report_empty),
    (1, bins::withdraw),
    (3, pick_weighed),
    (2, wave),
    (1, capacity),
    (5, pickups::stage),
    (2, pickups::replace_code),
    (6, pickups::hand_over),
    (1, pickups::expire),
    (8, counter::sell),
    (4, counter::ask_to_sell),
    (1, counter::recall),
    (3, counter::record_sale),
    (1, counter::void_sale),
    (5, tills::take_back),
    (5, tills::go_on),
    (1, tills::without_receipt),
    (2, tills::allow),
    (2, tills::decide),
    (4, tills::refund),
    (3, counter::inspect),
    (3, counter::finish_disposition),
    (2, counter::assemble),
    (2, counter::disassemble),
    (2, counts::request),
    (3, counts::start),
    (6, counts::record),
    (5, counts::finish),
    (4, counts::review),
    (1, counts::cancel),
];

/// Somebody at the node does something.
pub(super) fn act(world: &mut World, n: usize, fresh: bool) -> Checked {
    if world.sites[n].recovery.is_some() {
        if let Some(command) = recovery::audit(world, n) {
            ask_site(world, n, command);
        }
        return Ok(());
    }
    if !fresh {
        if let Some(command) = finish(world, n) {
            ask_site(world, n, command);
        }
        return Ok(());
    }
    if world.chance(15) && !world.sites[n].asked.is_empty() {
        let again = world.random.random_range(0..world.sites[n].asked.len());
        return world.sites[n].repeat(again);
    }
    if world.chance(30) {
        let ends_day = world.chance(333);
        let command = if ends_day {
            Command::EndBusinessDay(Default::default())
        } else {
            Command::ReviewGrants(Default::default())
        };
        let (kind, now) = (kinds::of_node(&command), world.true_ms());
        let refused = world.sites[n].act_alone(now, command).err().map(|reject| reject.reason);
        super::note(&mut world.counts.node, kind, refused);
        return Ok(());
    }
    let command = match world.random.random_range(0..10) {
        0 | 1 => receive(world, n),
        2 => arrivals::receive_transfer(world, n),
        3 => take_back(world),
        _ => None,
    };
    let command = command.or_else(|| {
        let total: u32 = DRAWS.iter().map(|(often, _)| often).sum();
        (0..3).find_map(|_| {
            let mut dice = world.random.random_range(0..total);
            let draw = DRAWS.iter().find(|(often, _)| {
                let here = dice < *often;
                dice = dice.saturating_sub(*often);
                here
            });
            look(world, n, draw?.1)
        })
    });
    if let Some(command) = command {
        ask_site(world, n, command);
    }
    Ok(())
}

fn look(world: &mut World, n: usize, draw: Draw) -> Option<Command> {
    let now_ms = world.true_ms();
    let number = world.callers.number();
    let now_ms = world.sites[n].now(now_ms).0;
    let sites = world.sites.as_slice();
    let (engine, shown) = (sites[n].engine.as_ref()?, sites[n].shown.as_slice());
    draw(&mut Look { engine, state: engine.state(), shown, sites, random: &mut world.random, now_ms, number })
}

/// Receives a supplier's goods, expected or not.
fn receive(world: &mut World, n: usize) -> Option<Command> {
    let today = LogTime(world.true_ms()).date();
    let inbounds = {
        let state = world.sites[n].engine.as_ref()?.state();
        state.site().list_inbounds(None, 100, None, today).entries
    };
    let expected: Vec<_> = inbounds.iter().filter(|one| one.inbound_id.starts_with("po/")).collect();
    let against = one_of(&mut world.random, &expected).filter(|one| one.lines.len() as i64 % 3 > 0);
    let (inbound, inbound_line, name, units) = match against {
        Some(inbound) => {
            let line = one_of(&mut world.random, &inbound.lines)?;
            let left = (line.expected - line.received).max(1);
            let more = units_of(&line.stock_key.as_ref()?.item, i64::from(world.chance(80)));
            (OrderId::new(&inbound.inbound_id).ok(), line.line, line.stock_key.as_ref()?.item.clone(), left + more)
        }
        None => {
            let name = *one_of(&mut world.random, &ITEMS[..5])?;
            (None, 0, name.to_owned(), units_of(name, world.random.random_range(1..6)))
        }
    };
    let condition = match world.random.random_range(0..12) {
        10 => ReceivedCondition::Damaged,
        11 => ReceivedCondition::Quarantined,
        _ => ReceivedCondition::Sellable,
    };
    let line = ReceiptLine {
        inbound_line,
        units: named(world, &name, units)?,
        ..ReceiptLine::plain(key(&name)?, units, condition, pounds(7 * units)?)
    };
    Some(Command::ReceiveStock(ReceiveStock {
        receipt_id: doc(world.callers.number())?,
        kind: ReceiptKind::PurchaseOrder,
        reference: String::new(),
        lines: vec![line],
        inbound,
    }))
}

/// A customer brings goods of an order back, to any node.
fn take_back(world: &mut World) -> Option<Command> {
    let mut open: BTreeMap<(String, u32, StockKey), i64> = BTreeMap::new();
    // Now and then the same units are said to come back once more.
    let again = world.chance(60);
    for shown in world.sites.iter().flat_map(|site| &site.shown) {
        match &shown.fact {
            Fact::ShipmentDispatched(fact) => {
                for line in &fact.lines {
                    let key = stockmesh_proto::convert::stock_key(&line.stock_key, "stock_key").ok()?;
                    *open.entry((fact.order_id.clone(), line.line, key)).or_default() += line.quantity;
                }
            }
            Fact::ReturnReceived(fact) if !again => {
                let key = stockmesh_proto::convert::stock_key(&fact.stock_key, "stock_key").ok()?;
                *open.entry((fact.order_id.clone(), fact.line, key)).or_default() -= fact.quantity;
            }
            _ => {}
        }
    }
    let plain = |key: &StockKey| !["S", "L"].contains(&key.item.as_str());
    let open: Vec<_> = open.into_iter().filter(|((_, _, key), left)| *left > 0 && plain(key)).collect();
    let ((order, line, stock_key), left) = one_of(&mut world.random, &open)?.clone();
    let quantity = world.random.random_range(1..=left);
    let bought_on = BoughtOn::Order { order_id: OrderId::new(&order).ok()?, line };
    let (return_id, origin) = (doc(world.callers.number())?, Origin::default());
    Some(Command::ReceiveReturn(ReceiveReturn { return_id, bought_on, stock_key, quantity, origin }))
}

pub(super) fn free_to_work(work: &Allocation) -> bool {
    work.left() > 0 && work.handling.pickup_id.is_empty()
}

fn pick(look: &mut Look<'_>) -> Option<Command> {
    let (allocation, work) =
        look.some_work(|work| free_to_work(work) && work.to_pick() > 0 && work.stock_key.item.as_str() != "W")?;
    Some(Command::PickItems(PickItems { allocation, quantity: look.part(work.to_pick()) }))
}

fn pack(look: &mut Look<'_>) -> Option<Command> {
    let (allocation, work) = look.some_work(|work| free_to_work(work) && work.picked > work.packed)?;
    Some(Command::PackItems(PackItems { allocation, quantity: look.part(work.picked - work.packed) }))
}

fn parcel(look: &mut Look<'_>, allocation: AllocationId, work: &Allocation, quantity: i64) -> Option<Command> {
    let instead = work.handling.allow_substitution && look.dice(4) == 0;
    let substitute = if instead { key("B") } else { None };
    let units =
        if substitute.is_some() { Vec::new() } else { look.outgoing(&work.stock_key, Condition::Sellable, quantity) };
    let lines = vec![ShipLine { allocation, quantity, substitute, units }];
    Some(Command::ShipItems(ShipItems::plain(look.document()?, lines, String::new(), String::new())))
}

fn ship(look: &mut Look<'_>) -> Option<Command> {
    let (allocation, work) = look.some_work(free_to_work)?;
    let quantity = look.part(work.left());
    parcel(look, allocation, &work, quantity)
}

fn ship_plainly(look: &mut Look<'_>) -> Option<Command> {
    let (allocation, work) = look.some_work(|work| free_to_work(work) && work.stock_key.item.as_str() != "S")?;
    let lines = vec![ShipLine::plain(allocation, look.part(work.left()))];
    Some(Command::ShipItems(ShipItems::plain(look.document()?, lines, "DHL".into(), String::new())))
}

fn reason(look: &mut Look<'_>) -> DeclineReason {
    [DeclineReason::NotFound, DeclineReason::Damaged, DeclineReason::NoCapacity, DeclineReason::Closed]
        [usize::try_from(look.dice(4)).unwrap_or(0)]
}

fn decline(look: &mut Look<'_>) -> Option<Command> {
    let (allocation, work) = look.some_work(|work| work.left() > 0)?;
    let (quantity, reason) = (look.part(work.left()), reason(look));
    Some(Command::DeclineAllocation(DeclineAllocation { allocation, quantity, reason }))
}

fn adjust(look: &mut Look<'_>) -> Option<Command> {
    let (key, cell) = look.some_cell(|cell| cell.on_hand > 0)?;
    if ["S", "L"].contains(&key.item.as_str()) {
        return None;
    }
    let units = units_of(key.item.as_str(), 1 + look.dice(2)).min(cell.on_hand);
    let (delta, reason) = match look.dice(4) {
        0 => (units, AdjustReason::Found),
        1 => (-units, AdjustReason::Loss),
        2 => (-units, AdjustReason::Damage),
        _ => (-units, AdjustReason::Count),
    };
    Some(Command::AdjustStock(AdjustStock::plain(look.document()?, key, delta, reason)))
}

fn move_stock(look: &mut Look<'_>) -> Option<Command> {
    use Condition::{Damaged, Quarantined, Sellable};
    let ways = [
        (MoveReason::Damage, Sellable, Some(Damaged)),
        (MoveReason::Quarantine, Sellable, Some(Quarantined)),
        (MoveReason::Release, Quarantined, Some(Sellable)),
        (MoveReason::Rework, Damaged, Some(Sellable)),
        (MoveReason::WriteOff, Damaged, None),
    ];
    let (reason, from, to) = ways[usize::try_from(look.dice(5)).ok()?];
    let there = |cell: &Cell| match from {
        Sellable => cell.on_hand,
        Damaged => cell.damaged,
        _ => cell.quarantined,
    };
    let (stock_key, cell) = look.some_cell(|cell| there(cell) > 0)?;
    let units = units_of(stock_key.item.as_str(), 1).min(there(&cell));
    Some(Command::MoveStock(MoveStock {
        movement_id: look.document()?,
        quantity: Asked::base(units),
        from,
        to,
        reason,
        reference: String::new(),
        units: look.outgoing(&stock_key, from, units),
        stock_key,
    }))
}

fn put_away(look: &mut Look<'_>) -> Option<Command> {
    let (stock_key, cell) = look.some_cell(|cell| cell.on_hand > 0)?;
    let units = look.part(cell.on_hand);
    let bin = ["", "B-1", "B-2"][usize::try_from(look.dice(3)).ok()?];
    Some(Command::PutAwayStock(PutAwayStock {
        movement_id: look.document()?,
        quantity: Asked::base(units),
        condition: Condition::Sellable,
        units: look.outgoing(&stock_key, Condition::Sellable, units),
        to_bin: if bin.is_empty() { Label::none() } else { Label::new(bin, "bin").ok()? },
        stock_key,
    }))
}

fn expire_lots(look: &mut Look<'_>) -> Option<Command> {
    Some(Command::ExpireLots(ExpireLots { movement_id: look.document()? }))
}

fn some_exception(look: &mut Look<'_>, is_held: bool) -> Option<(ExceptionId, i64)> {
    let open = look.state.site().list_exceptions(None, 200, None).entries;
    let open: Vec<_> = open.iter().filter(|one| (one.held > 0) == is_held).collect();
    let one = one_of(look.random, &open)?;
    Some((one.raised.as_ref()?.exception_id.parse().ok()?, one.held))
}

fn resolve_exception(look: &mut Look<'_>) -> Option<Command> {
    let (exception, _) = some_exception(look, false)?;
    let asks = look.state.site().exception(exception).and_then(|open| open.unidentified());
    let serials = asks.map_or_else(Vec::new, |(key, units)| {
        let on_hand = look.state.cell(&key).map_or(0, |cell| cell.on_hand);
        let beyond = look.state.site().numbered(&key, Condition::Sellable) - on_hand;
        let named = look.outgoing(&key, Condition::Sellable, units.min(beyond).max(0));
        named.into_iter().flat_map(|group| group.serials).collect()
    });
    Some(Command::ResolveException(ResolveException { exception, resolution: "seen".into(), serials, found: None }))
}

fn resolve_difference(look: &mut Look<'_>) -> Option<Command> {
    let (exception, held) = some_exception(look, true)?;
    let quantity = if look.dice(2) == 0 { None } else { Some(look.part(held)) };
    let decision = if look.dice(3) == 0 { ReceiptDecision::Refuse } else { ReceiptDecision::Accept };
    let reference = String::new();
    Some(Command::ResolveReceiptDifference(ResolveReceiptDifference { exception, quantity, decision, reference }))
}

fn close_inbound(look: &mut Look<'_>) -> Option<Command> {
    let today = LogTime(look.now_ms).date();
    let open = look.state.site().list_inbounds(None, 100, None, today).entries;
    let open: Vec<_> = open.iter().filter(|one| one.inbound_id.starts_with("po/")).collect();
    let inbound = OrderId::new(&one_of(look.random, &open)?.inbound_id).ok()?;
    Some(Command::CloseInbound(CloseInbound { inbound }))
}

fn hold(look: &mut Look<'_>) -> Option<Command> {
    let (_, work) = look.some_work(|work| free_to_work(work) && work.handling.transfer_id.is_empty())?;
    Some(Command::HoldFulfillmentOrder(HoldFulfillmentOrder {
        order_id: work.order_id.clone(),
        reason: "address".into(),
    }))
}

/// Orders on hold, according to the published facts.
fn held_orders(shown: &[Shown]) -> Vec<String> {
    let mut held = Vec::new();
    for one in shown {
        match &one.fact {
            Fact::FulfillmentHeld(fact) => held.push(fact.order_id.clone()),
            Fact::FulfillmentResumed(fact) => held.retain(|order| *order != fact.order_id),
            _ => {}
        }
    }
    held
}

fn resume(look: &mut Look<'_>) -> Option<Command> {
    let held = held_orders(look.shown);
    let order_id = OrderId::new(one_of(look.random, &held)?).ok()?;
    Some(Command::ResumeFulfillmentOrder(ResumeFulfillmentOrder { order_id }))
}

fn reject_order(look: &mut Look<'_>) -> Option<Command> {
    let (_, work) = look.some_work(|work| work.left() > 0)?;
    Some(Command::RejectFulfillmentOrder(RejectFulfillmentOrder {
        order_id: work.order_id.clone(),
        reason: reason(look),
    }))
}

fn short_pick(look: &mut Look<'_>) -> Option<Command> {
    let (allocation, work) = look.some_work(|work| free_to_work(work) && work.to_pick() > 0)?;
    let found = look.dice(work.to_pick());
    let reason = if found == 0 { ShortPickReason::NothingThere } else { ShortPickReason::SomeMissing };
    Some(Command::ReportShortPick(ReportShortPick { allocation, found, reason }))
}

fn report_missing(look: &mut Look<'_>) -> Option<Command> {
    let (allocation, work) = look.some_work(|work| free_to_work(work) && work.left() > 0)?;
    Some(Command::ReportMissing(ReportMissing { allocation, quantity: 1 + look.dice(work.left()) }))
}

fn pick_weighed(look: &mut Look<'_>) -> Option<Command> {
    let weighed = |work: &Allocation| free_to_work(work) && work.to_pick() > 0 && work.stock_key.item.as_str() == "W";
    let (allocation, work) = look.some_work(weighed)?;
    let weight_grams = (work.to_pick() + look.dice(9) - 4).max(1);
    Some(Command::PickWeighed(PickWeighed { allocation, weight_grams }))
}

fn wave(look: &mut Look<'_>) -> Option<Command> {
    look.some_work(|work| free_to_work(work) && work.to_pick() > 0 && work.handling.wave == 0)?;
    let cut_off_time_ms = look.now_ms + HOUR_MS;
    Some(Command::CreateWave(CreateWave { cut_off_time_ms, accepted_until_ms: None, max_allocations: 5 }))
}

fn capacity(look: &mut Look<'_>) -> Option<Command> {
    let date = BusinessDate::from_days(LogTime(look.now_ms).date().days() + look.dice(3));
    let hours = (8..12).map(|hour| (hour, 50)).collect();
    Some(Command::SetCapacity(SetCapacity { date, day_units: 200 + look.dice(5) * 100, hours }))
}

/// Finishes open work. Resumes held work, hands pickups over, ships the goods on hand, declines the rest, and books transfers in.
fn finish(world: &mut World, n: usize) -> Option<Command> {
    if world.chance(800)
        && let Some(command) = arrivals::receive_transfer(world, n)
    {
        return Some(command);
    }
    look(world, n, |look| {
        // A node that recovered may have forgotten that work was to wait.
        if look.dice(3) > 0
            && let Some(command) = resume(look)
        {
            return Some(command);
        }
        let staged = look.state.open_work().any(|(_, work)| !work.handling.pickup_id.is_empty());
        if staged {
            return if look.dice(3) == 0 { reject_order(look) } else { pickups::hand_over(look) };
        }
        let (allocation, work) = look.some_work(free_to_work)?;
        let there = look.state.cell(&work.stock_key).map_or(0, |cell| cell.on_hand);
        if there < work.left() || look.dice(4) == 0 {
            let (quantity, reason) = (work.left(), DeclineReason::NotFound);
            return Some(Command::DeclineAllocation(DeclineAllocation { allocation, quantity, reason }));
        }
        parcel(look, allocation, &work, work.left())
    })
}

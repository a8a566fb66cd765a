//! The batch on each trolley: its record, its progress, and the changes that people make.

use std::collections::{BTreeMap, BTreeSet};

use prost::Message;
use stockmesh_node_core::outbound::OutboundKey;
use stockmesh_node_core::site::Label;
use stockmesh_node_core::{Allocation, Archive, Key};
use stockmesh_proto::node::v1::Trolley;
use stockmesh_service::web::forms::pairs;
use stockmesh_types::{AllocationId, OrderId, Quantity, StockKey};

use super::choice::{self, Candidate, Kind};
use super::equipment::{Bulk, tote_name};
use super::refills;
use crate::engine::handhelds::Writes;
use crate::engine::handhelds::refused_steps;
use crate::writer::View;

const PREFIX: &str = "batch/";

/// An order's place on a trolley.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Slot {
    /// Order.
    #[prost(string, tag = "1")]
    pub order_id: String,
    /// Its first tote; 0: anywhere on the trolley.
    #[prost(uint32, tag = "2")]
    pub tote: u32,
    /// Totes that it has, side by side.
    #[prost(uint32, tag = "3")]
    pub totes: u32,
    /// Number of the order's latest work when the batch began. Work that comes after this has left is for another batch.
    #[prost(uint64, tag = "4")]
    pub last_work: u64,
}

/// The orders on a trolley.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Batch {
    /// Unique at the site: about its start, milliseconds since 1970-01-01T00:00:00Z.
    #[prost(int64, tag = "1")]
    pub number: i64,
    /// Trolley.
    #[prost(string, tag = "2")]
    pub trolley: String,
    /// Its picker; empty: nobody.
    #[prost(string, tag = "3")]
    pub picker: String,
    /// It was left for the packers. Units that its orders lack after that are picked one by one.
    #[prost(bool, tag = "4")]
    pub parked: bool,
    /// Its orders.
    #[prost(message, repeated, tag = "5")]
    pub slots: Vec<Slot>,
    /// Since when its picker has it.
    #[prost(int64, tag = "6")]
    pub taken_ms: i64,
}

impl Batch {
    /// Name of an order's tote, or of its first and last; the trolley's name if it has none.
    #[must_use]
    pub fn place(&self, slot: &Slot) -> String {
        match slot.totes {
            0 => self.trolley.clone(),
            1 => tote_name(&self.trolley, slot.tote),
            totes => format!("{}…{:02}", tote_name(&self.trolley, slot.tote), slot.tote + totes - 1),
        }
    }

    /// The slot of an order.
    #[must_use]
    pub fn slot(&self, order_id: &str) -> Option<&Slot> {
        self.slots.iter().find(|slot| slot.order_id == order_id)
    }

    /// The write that stores it.
    #[must_use]
    pub fn stored(&self) -> (String, Option<Vec<u8>>) {
        (format!("{PREFIX}{}", self.trolley), (!self.slots.is_empty()).then(|| self.encode_to_vec()))
    }
}

/// The write that empties a trolley.
#[must_use]
pub fn deleted(trolley: &str) -> (String, Option<Vec<u8>>) {
    (format!("{PREFIX}{trolley}"), None)
}

/// Every stored batch, also those whose orders have left.
#[must_use]
pub fn stored(archive: &dyn Archive) -> Vec<Batch> {
    let (mut found, key) = (Vec::new(), |name: &str| Key::Warehouse(format!("{PREFIX}{name}")).encode());
    archive.scan(&key(""), &key("~"), &mut |_, value| {
        found.extend(Batch::decode(value));
        true
    });
    found
}

/// A trolley that is in use.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Load {
    /// Its batch, with only the orders that have not left.
    pub batch: Batch,
    /// Units to pick, without those of held orders.
    pub to_pick: Quantity,
    /// Units in its totes that are still to ship.
    pub picked: Quantity,
    /// Orders with goods in their totes.
    pub begun: BTreeSet<String>,
    /// Orders whose totes hold cancelled goods. The trolley is not free until these are put back.
    pub put_backs: BTreeSet<String>,
}

impl Load {
    /// Whether its orders wait for the end of the walk.
    #[must_use]
    pub fn is_picking(&self) -> bool {
        !self.batch.parked && self.to_pick > 0
    }

    /// Gives the batch back: orders with goods in their totes stay, and the others wait for any trolley.
    #[must_use]
    pub fn given_back(&self) -> Batch {
        let mut batch = Batch { picker: String::new(), ..self.batch.clone() };
        batch.slots.retain(|slot| self.begun.contains(&slot.order_id) || self.put_backs.contains(&slot.order_id));
        batch
    }
}

/// Whether an order's work is on hold.
#[must_use]
pub fn is_held(view: &View<'_>, order: &OrderId) -> bool {
    view.state.outbound().contains_key(&OutboundKey::Hold(order.clone()))
}

fn work_by_order<'a>(view: &View<'a>) -> BTreeMap<&'a str, Vec<&'a Allocation>> {
    let mut orders: BTreeMap<&str, Vec<&Allocation>> = BTreeMap::new();
    for (_, work) in view.state.open_work() {
        orders.entry(work.order_id.as_str()).or_default().push(work);
    }
    orders
}

/// Orders with picked units that wait to be put back, each with the number of its earliest such work.
fn put_backs(view: &View<'_>) -> BTreeMap<String, u64> {
    let mut orders = BTreeMap::new();
    for (_, step) in refused_steps(view.archive).into_iter().filter(|(_, step)| step.units > 0) {
        let id = pairs(&step.form)
            .find(|(name, _)| name == "allocation")
            .and_then(|(_, id)| id.parse::<AllocationId>().ok());
        if let Some(work) =
            id.and_then(|id| view.state.open_allocation(id).cloned().or_else(|| view.archive.allocation(id)))
        {
            let first = orders.entry(work.order_id.to_string()).or_insert(work.number);
            *first = work.number.min(*first);
        }
    }
    orders
}

/// The trolleys that are in use.
#[must_use]
pub fn loads(view: &View<'_>) -> Vec<Load> {
    let batches = stored(view.archive);
    if batches.is_empty() {
        return Vec::new();
    }
    let (orders, put_backs) = (work_by_order(view), put_backs(view));
    let load = |mut batch: Batch| {
        let slots = std::mem::take(&mut batch.slots);
        let mut load = Load { batch, to_pick: 0, picked: 0, begun: BTreeSet::new(), put_backs: BTreeSet::new() };
        for slot in slots {
            let work =
                orders.get(slot.order_id.as_str()).filter(|work| work.iter().any(|one| one.number <= slot.last_work));
            let has_put_back = put_backs.get(&slot.order_id).is_some_and(|number| *number <= slot.last_work);
            for one in work.into_iter().flatten() {
                load.to_pick += if is_held(view, &one.order_id) { 0 } else { one.to_pick() };
                load.picked += one.left() - one.to_pick();
                load.begun.extend((one.left() > one.to_pick()).then(|| slot.order_id.clone()));
            }
            load.put_backs.extend(has_put_back.then(|| slot.order_id.clone()));
            load.batch.slots.extend((work.is_some() || has_put_back).then_some(slot));
        }
        load
    };
    batches.into_iter().map(load).filter(|load| !load.batch.slots.is_empty()).collect()
}

/// An order that nobody has begun, unless its customer fetches it.
fn candidate(view: &View<'_>, work: &[&Allocation]) -> Option<Candidate> {
    let first = work.iter().min_by_key(|one| one.handling.cut_off_ms())?;
    let is_free =
        |one: &&Allocation| one.left() == one.to_pick() && one.handling.wave == 0 && !one.handling.is_fetched();
    if !work.iter().all(is_free) || is_held(view, &first.order_id) {
        return None;
    }
    let kind = match work.iter().map(|one| one.left()).sum() {
        _ if !first.handling.transfer_id.is_empty() => Kind::Transfer,
        1 => Kind::Single,
        _ => Kind::Multi,
    };
    Some(Candidate {
        order_id: first.order_id.to_string(),
        kind,
        cut_off_ms: first.handling.cut_off_ms(),
        carrier: first.handling.plan.as_ref().map(|plan| plan.carrier.clone()).unwrap_or_default(),
        bulk: work.iter().fold(Bulk::default(), |all, one| all.and(Bulk::of(view, &one.stock_key.item, one.left()))),
        zones: BTreeSet::new(),
        last_work: work.iter().map(|one| one.number).max()?,
    })
}

/// A request for a new batch.
#[derive(Clone, Debug)]
pub struct Start {
    /// Picker.
    pub picker: String,
    /// Most orders.
    pub most: usize,
    /// Orders that people have open on their handhelds.
    pub claimed: BTreeSet<String>,
}

/// A new batch for an empty trolley, with its writes; `None`: no order waits.
#[must_use]
pub fn start(view: &View<'_>, trolley: &Trolley, loads: &[Load], start: Start) -> Option<(Batch, Writes)> {
    let orders = work_by_order(view);
    let placed: BTreeSet<&str> =
        loads.iter().flat_map(|load| &load.batch.slots).map(|slot| slot.order_id.as_str()).collect();
    let free = orders.iter().filter(|(order, _)| !placed.contains(**order) && !start.claimed.contains(**order));
    let mut waiting: Vec<Candidate> = free.filter_map(|(_, work)| candidate(view, work)).collect();
    waiting.sort_by_key(|order| (order.cut_off_ms, order.last_work));
    let lead = waiting.first()?.clone();
    waiting.retain(|order| order.goes_with(&lead));
    waiting.truncate(choice::WINDOW);
    let keys = |order: &str| orders.get(order).into_iter().flatten().map(|work| &work.stock_key);
    let mut bins: BTreeMap<&StockKey, String> = BTreeMap::new();
    for order in &mut waiting {
        for key in keys(&order.order_id) {
            let bin = Label::new(bins.entry(key).or_insert_with(|| refills::pick_bin(view, key)), "bin").ok();
            order.zones.extend(bin.and_then(|bin| Some(view.state.site().bin(&bin)?.zone.to_string())));
        }
    }
    let slots = choice::choose(trolley, start.most, waiting);
    let number = stored(view.archive).iter().map(|batch| batch.number + 1).fold(view.now.0, i64::max);
    let (trolley, picker) = (trolley.name.clone(), start.picker);
    let batch = Batch { number, trolley, picker, parked: false, slots, taken_ms: view.now.0 };
    let picked: BTreeSet<&StockKey> = batch.slots.iter().flat_map(|slot| keys(&slot.order_id)).collect();
    let notes = picked.into_iter().filter_map(|key| refills::noted(view, key, bins.get(key)?));
    let writes = notes.chain([batch.stored()]).collect();
    Some((batch, writes))
}

//! The table of orders whose work is held back from nodes. Such an order is on hold, waits for lines that must ship together, or is moving to other
//! nodes.

use std::sync::Arc;

use stockmesh_proto::common::v1::{HoldReason, OrderHold};
use stockmesh_types::Quantity;

use super::reroutes::{RerouteRecord, Reroutes};
use crate::codec::{Reader, Saved, Writer, Wrong};
use crate::cow::CowMap;

/// Holds that the person who placed the order may not lift.
pub(super) const JUDGED: [HoldReason; 2] = [HoldReason::Credit, HoldReason::Price];

/// A hold of an order, without its reason.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Hold {
    pub note: Arc<str>,
    pub since_ms: i64,
    /// Empty: the order began with this hold.
    pub placed_by: Arc<str>,
}

/// Orders on hold, and orders whose hold was lifted.
#[derive(Clone, Debug, Default)]
pub(crate) struct OrderHolds {
    /// By order and reason, dense index and number.
    holds: CowMap<(u32, i32), Hold, 64>,
    /// Parts of orders to release now, by order and node.
    let_go: CowMap<(u32, u32), (), 64>,
    /// For an order that awaits approval of credit or prices: the principal that placed it or last asked for more, as `kind/id`. Another person must
    /// approve. From feature level 4 on.
    buyers: CowMap<u32, Arc<str>, 64>,
    /// Groups of lines that ship together, by order and number: whether the group has unpromised units. See `together`.
    groups: CowMap<(u32, u32), bool, 64>,
    /// Allocations that nodes were asked to cancel because their order moves or the group was restored, and not because units are missing.
    moving: CowMap<u32, (), 64>,
    /// The first person to accept that the customer may get an order twice, as `kind/id`.
    doubles: CowMap<u32, Arc<str>, 64>,
    pub reroutes: Reroutes,
}

/// One record of a snapshot.
pub(crate) enum HoldRecord {
    Hold((u32, i32), Hold),
    LetGo((u32, u32)),
    Buyer(u32, Arc<str>),
    Group((u32, u32), bool),
    Moving(u32),
    Double(u32, Arc<str>),
    /// Live units in excess of the order, by order and line.
    Beyond((u32, u32), Quantity),
    Reroute(RerouteRecord),
}

impl OrderHolds {
    /// Parts of orders to release now.
    pub fn let_go(&self) -> impl Iterator<Item = (u32, u32)> {
        self.let_go.iter().map(|(part, ())| *part)
    }

    pub fn went_out(&mut self, order: u32, node: u32) {
        self.let_go.remove(&(order, node));
    }

    /// Some lines of an order leave together.
    pub fn has_groups(&self, order: u32) -> bool {
        !self.groups.is_empty() && self.groups_of(order).next().is_some()
    }

    fn groups_of(&self, order: u32) -> impl Iterator<Item = (u32, bool)> {
        let groups = self.groups.iter_from(&(order, 0)).take_while(move |((of, _), _)| *of == order);
        groups.map(|((_, group), incomplete)| (*group, *incomplete))
    }

    pub fn is_incomplete(&self, order: u32, group: u32) -> bool {
        self.groups.get(&(order, group)).copied().unwrap_or(false)
    }

    /// Whether lines of an order wait for other lines that ship with them.
    pub fn has_incomplete(&self, order: u32) -> bool {
        !self.groups.is_empty() && self.groups_of(order).any(|(_, incomplete)| incomplete)
    }

    /// Whether every group of an order lacks units; true if the order has no groups.
    pub fn all_incomplete(&self, order: u32) -> bool {
        self.groups.is_empty() || self.groups_of(order).all(|(_, incomplete)| incomplete)
    }

    pub fn is_moving(&self, allocation: u32) -> bool {
        !self.moving.is_empty() && self.moving.get(&allocation).is_some()
    }

    /// The first person to accept that the customer may get an order twice, as `kind/id`.
    pub fn first_to_accept(&self, order: u32) -> Option<Arc<str>> {
        self.doubles.get(&order).cloned()
    }

    pub fn accept_first(&mut self, order: u32, person: Arc<str>) {
        self.doubles.insert(order, person);
    }

    pub fn forget_first(&mut self, order: u32) {
        self.doubles.remove(&order);
    }

    /// Marks an allocation as moving: its node is asked to cancel it.
    pub fn begins_to_move(&mut self, allocation: u32) {
        self.moving.insert(allocation, ());
    }

    /// Clears the mark once no units of the allocation are asked back.
    pub fn has_moved(&mut self, allocation: u32) {
        if !self.moving.is_empty() {
            self.moving.remove(&allocation);
            self.reroutes.set_kept(allocation, 0);
        }
    }

    pub fn set_group(&mut self, order: u32, group: u32, incomplete: bool) {
        self.groups.insert((order, group), incomplete);
    }

    /// Whether an order's further work is withheld from nodes.
    pub fn is_on_hold(&self, order: u32) -> bool {
        !self.holds.is_empty() && self.of(order).next().is_some()
    }

    /// The hold of an order for a reason.
    pub fn get(&self, order: u32, reason: i32) -> Option<&Hold> {
        self.holds.get(&(order, reason))
    }

    /// Holds of an order, with their reasons.
    pub fn of(&self, order: u32) -> impl Iterator<Item = (i32, &Hold)> {
        let of_order = self.holds.iter_from(&(order, i32::MIN)).take_while(move |((of, _), _)| *of == order);
        of_order.map(|((_, reason), hold)| (*reason, hold))
    }

    /// How many orders are on hold for a reason.
    pub fn count(&self, reason: i32) -> usize {
        self.holds.iter().filter(|((_, of), _)| *of == reason).count()
    }

    /// For an order that awaits approval of credit or prices: the principal that placed it or last asked for more, as `kind/id`.
    pub fn buyer(&self, order: u32) -> Option<&Arc<str>> {
        self.buyers.get(&order)
    }

    pub fn set_buyer(&mut self, order: u32, buyer: Arc<str>) {
        self.buyers.insert(order, buyer);
    }

    /// Begins a hold, or updates the hold with this reason. No part of the order is released now.
    pub fn hold(&mut self, order: u32, reason: i32, hold: Hold) {
        let let_go = self.let_go.iter_from(&(order, 0)).take_while(|((of, _), ())| *of == order);
        for (part, ()) in let_go.copied().collect::<Vec<_>>() {
            self.let_go.remove(&part);
        }
        self.holds.insert((order, reason), hold);
    }

    /// Erases a hold's note. Returns whether it had one.
    pub fn erase_note(&mut self, order: u32, reason: i32) -> bool {
        self.holds.get_mut(&(order, reason)).is_some_and(|hold| !std::mem::take(&mut hold.note).is_empty())
    }

    /// Ends a hold.
    pub fn lift(&mut self, order: u32, reason: i32) {
        self.holds.remove(&(order, reason));
        if JUDGED.iter().all(|of| self.holds.get(&(order, i32::from(*of))).is_none()) {
            self.buyers.remove(&order);
        }
    }

    /// Queues a node's part of an order for release now.
    pub fn go_out(&mut self, order: u32, node: u32) {
        self.let_go.insert((order, node), ());
    }

    /// No lines of an order leave together any more.
    pub fn end_groups(&mut self, order: u32) {
        for (group, _) in self.groups_of(order).collect::<Vec<_>>() {
            self.groups.remove(&(order, group));
        }
    }

    /// All records, in a fixed order.
    pub fn records(&self) -> impl Iterator<Item = HoldRecord> {
        let Self { holds, let_go, buyers, groups, moving, doubles, reroutes } = self;
        let kept = holds.iter().map(|(at, hold)| HoldRecord::Hold(*at, hold.clone()));
        kept.chain(let_go.iter().map(|(part, ())| HoldRecord::LetGo(*part)))
            .chain(buyers.iter().map(|(order, buyer)| HoldRecord::Buyer(*order, Arc::clone(buyer))))
            .chain(groups.iter().map(|(group, incomplete)| HoldRecord::Group(*group, *incomplete)))
            .chain(moving.iter().map(|(allocation, ())| HoldRecord::Moving(*allocation)))
            .chain(doubles.iter().map(|(order, person)| HoldRecord::Double(*order, Arc::clone(person))))
            .chain(reroutes.records().map(HoldRecord::Reroute))
    }

    /// Orders on hold from `first` on, each once.
    pub fn orders_from(&self, first: u32) -> impl Iterator<Item = u32> {
        let (held, mut last) = (self.holds.iter_from(&(first, i32::MIN)), None);
        held.map(|((order, _), _)| *order).filter(move |order| last.replace(*order) != Some(*order))
    }
}

impl Hold {
    pub fn to_wire(&self, reason: i32) -> OrderHold {
        let Self { note, since_ms, placed_by } = self;
        OrderHold { reason, note: note.to_string(), since_time_ms: *since_ms, placed_by: placed_by.to_string() }
    }
}

impl Saved for HoldRecord {
    fn write(&self, to: &mut Writer) {
        match self {
            Self::Hold((order, reason), Hold { note, since_ms, placed_by }) => {
                to.u8(0);
                to.u32(*order);
                to.i64(i64::from(*reason));
                to.slice(note.as_bytes());
                to.i64(*since_ms);
                to.slice(placed_by.as_bytes());
            }
            Self::LetGo((order, node)) => {
                to.u8(1);
                to.u32(*order);
                to.u32(*node);
            }
            Self::Buyer(order, buyer) => {
                to.u8(2);
                to.u32(*order);
                to.slice(buyer.as_bytes());
            }
            Self::Group((order, group), incomplete) => {
                to.u8(3);
                to.u32(*order);
                to.u32(*group);
                to.u8(u8::from(*incomplete));
            }
            Self::Moving(allocation) => {
                to.u8(4);
                to.u32(*allocation);
            }
            Self::Double(order, person) => {
                to.u8(5);
                to.u32(*order);
                to.slice(person.as_bytes());
            }
            Self::Beyond((order, line), units) => {
                to.u8(6);
                to.u32(*order);
                to.u32(*line);
                to.i64(*units);
            }
            Self::Reroute(record) => {
                to.u8(7);
                record.write(to);
            }
        }
    }

    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        Ok(match from.u8()? {
            0 => {
                let order = from.u32()?;
                let reason = i32::try_from(from.i64()?).map_err(|error| error.to_string())?;
                let hold = Hold { note: from.shared_text()?, since_ms: from.i64()?, placed_by: from.shared_text()? };
                Self::Hold((order, reason), hold)
            }
            1 => Self::LetGo((from.u32()?, from.u32()?)),
            2 => Self::Buyer(from.u32()?, from.shared_text()?),
            3 => Self::Group((from.u32()?, from.u32()?), from.u8()? != 0),
            4 => Self::Moving(from.u32()?),
            5 => Self::Double(from.u32()?, from.shared_text()?),
            6 => Self::Beyond((from.u32()?, from.u32()?), from.i64()?),
            7 => Self::Reroute(RerouteRecord::read(from)?),
            other => return Err(format!("{other} is no tag of holds")),
        })
    }
}

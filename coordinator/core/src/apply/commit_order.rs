//! `CommitOrder`: an order is accepted together with its promises, all or nothing (transition 3).
//!
//! Rights are checked here, in the entry that accepts the order, regardless of the leader's view.

mod amend;

use std::collections::{BTreeMap, BTreeSet};

use smallvec::SmallVec;
use stockmesh_proto::common::v1::{CancelReason, ShortagePolicy};
use stockmesh_proto::convert::{self, required};
use stockmesh_proto::raft::v1::Promise;
use stockmesh_types::{OrderId, Quantity, Reason, Reject, StockKey, quantity};

use super::emit::Delivery;
use super::{Stop, Tx};
use crate::answer::Answer;
use crate::fault::{Fault, full};
use crate::logged::{CommitParts, KeyParts, LineParts, OrderParts, Unread};
use crate::records::{LineRecord, OrderRecord};
use crate::rights::{MAX_KEYS_BY_ORDERS, NewAllocation, hold_reason};
use crate::validate::{MAX_CELLS, MAX_LINES};

/// A line as it will be recorded.
struct Line {
    number: u32,
    key: Key,
    ordered: Quantity,
    promised: Quantity,
}

/// A stock key that exists, or the item and parts of a new one.
enum Key {
    Known(u32),
    New(u32, Box<StockKey>),
}

impl Tx<'_> {
    pub(super) fn commit_order(&mut self, command: &CommitParts<'_>) -> Result<Answer, Stop> {
        let CommitParts { order, order_hash, promises, sourcing, incarnation, reservation_id, holds, tax_difference } =
            command;
        let order = required(order, "order")?;
        let hash = <[u8; 32]>::try_from(*order_hash)
            .map_err(|_| Reject::new(Reason::InvalidValue, "order_hash is not 32 bytes").field("order_hash"))?;
        let id = OrderId::new(order.order_id).map_err(|reject| reject.field("order.order_id"))?;
        if let Some(known) = self.state.orders.by_id(id.as_str()) {
            if self.state.orders[known].hash == hash {
                return Ok(Answer::OrderPlaced { order_id: id, already_placed: true });
            }
            return Err(order_id_reused(&id).into());
        }
        self.state.check_incarnation(*incarnation)?;
        let reservation = self.state.reservation_of(order.channel, reservation_id, self.state.log_time().0)?;
        let reservation = reservation.map(|(number, _)| number);
        let lines = self.check_order(order, promises, reservation)?;
        let (at, position) = (self.index, self.position);
        let wrong = |Unread| Fault::Malformed { index: at, position, what: "its decision can't be read".to_owned() };
        let holds = holds.iter().map(|reason| hold_reason(*reason)).collect::<Result<Vec<_>, _>>()?;
        let parts = command.dated_parts().map_err(wrong)?;
        self.check_room(&parts)?;
        let policy = ShortagePolicy::try_from(order.shortage_policy).unwrap_or(ShortagePolicy::Unspecified);
        let short: Quantity = lines.iter().map(|line| line.ordered - line.promised).sum();
        if policy == ShortagePolicy::AllOrNothing && short > 0 {
            let message = format!("{short} units can't be promised now, and the order is all or nothing");
            return Err(Reject::new(Reason::InsufficientRights, message).into());
        }

        self.effects.until_level_4(&hash);
        self.emit_order_placed(order.encoded);
        let first_line = u32::try_from(self.state.orders.lines().len()).map_err(|_| full("order lines"))?;
        let (body, order_bytes) = self.state.orders.next_body(order.encoded, sourcing);
        let record = OrderRecord {
            id: id.clone(),
            body,
            order_bytes,
            hash,
            committed_ms: self.state.log_time().0,
            first_line,
            lines: u32::try_from(lines.len()).map_err(|_| full("order lines"))?,
            open_units: lines.iter().map(|line| line.ordered).sum(),
            cancels_shortage: policy == ShortagePolicy::Cancel,
            is_pickup: !order.pickup_node.is_empty(),
        };
        let index = self.state.orders.add(record, true).ok_or_else(|| full("orders"))?;
        self.add_lines(index, &lines)?;
        self.begin_holds(index, holds);
        self.plan_shipments(index, &parts);
        if order.lines.iter().any(|line| line.ship_group > 0) {
            let waits = |number: u32| {
                let line = lines.binary_search_by_key(&number, |line| line.number).map(|at| &lines[at]);
                policy != ShortagePolicy::Cancel && line.is_ok_and(|line| line.promised < line.ordered)
            };
            self.begin_groups(index, order.lines.iter().map(|line| (line.ship_group, waits(line.line))));
        }
        let delivery = Delivery::of_logged(order, &mut self.scratch);
        for promise in promises.iter() {
            // `check_order` found the line.
            let at = lines.partition_point(|line| line.number < promise.line);
            let line = first_line + u32::try_from(at).map_err(|_| full("order lines"))?;
            let quantity = promise.quantity;
            let node = promise.node_index;
            let new = NewAllocation { line, node, quantity, order: order.into(), delivery: &delivery };
            let Some(number) = reservation else {
                self.open_allocation(&new)?;
                continue;
            };
            let held = self.state.reservations.take(self.state.orders.line(line).key, node, number, quantity);
            self.open_partly_held(&new, held)?;
        }
        self.drop_empty_shipments(index, &parts);
        for (line, record) in (first_line..).zip(&lines) {
            let short = record.ordered - record.promised;
            if policy == ShortagePolicy::Cancel {
                self.cancel_for_good(line, short, CancelReason::Shortage);
            } else if short > 0 {
                self.set_waiting(line, short);
            }
        }
        if let Some(number) = reservation {
            self.end_ordered_reservation(number, id.as_str())?;
        }
        self.raise_tax_difference(id.as_str(), tax_difference);
        self.promise_changed(index);
        Ok(Answer::OrderPlaced { order_id: id, already_placed: false })
    }

    /// Checks lines and promises against each other and against the current rights. Returns the lines sorted by number.
    fn check_order(
        &self,
        order: &OrderParts<'_>,
        promises: &[Promise],
        reservation: Option<u64>,
    ) -> Result<SmallVec<Line, 4>, Reject> {
        if order.lines.is_empty() || order.lines.len() > MAX_LINES {
            let message = format!("{} lines, and an order holds 1 to {MAX_LINES}", order.lines.len());
            return Err(Reject::new(Reason::TooManyLines, message).field("order.lines"));
        }
        let mut lines = SmallVec::<Line, 4>::with_capacity(order.lines.len());
        for (n, line) in order.lines.iter().enumerate() {
            let at = |reject: Reject| reject.within(&format!("order.lines[{n}]"));
            let key = self.line_key(line).map_err(at)?;
            let ordered = quantity::positive(line.quantity, "quantity").map_err(at)?;
            lines.push(Line { number: line.line, key, ordered, promised: 0 });
        }
        lines.sort_unstable_by_key(|line| line.number);
        if let Some(pair) = lines.windows(2).find(|pair| pair[0].number == pair[1].number) {
            let message = format!("line number {} stands twice", pair[0].number);
            return Err(Reject::new(Reason::DuplicateLine, message).field("order.lines"));
        }
        self.check_keys(&lines)?;
        let mut taken = SmallVec::<_, 4>::with_capacity(promises.len());
        for promise in promises {
            let Promise { line, node_index, quantity } = *promise;
            let known = lines.binary_search_by_key(&line, |line| line.number).ok();
            let Some(record) = known.map(|at| &mut lines[at]).filter(|_| quantity > 0) else {
                let message = format!("a promise of {quantity} units names line {line}, which the order does not have");
                return Err(Reject::new(Reason::InvalidValue, message).field("promises"));
            };
            record.promised += quantity;
            if record.promised > record.ordered {
                let message = format!("line {line} is promised more than ordered");
                return Err(Reject::new(Reason::InvalidValue, message).field("promises"));
            }
            // A key or cell that nobody granted has no rights.
            let Key::Known(key) = record.key else { return Err(rights_changed()) };
            taken.push((key, node_index, quantity));
        }
        taken.sort_unstable();
        let mut cells = 0;
        for cell in taken.chunk_by(|a, b| (a.0, a.1) == (b.0, b.1)) {
            cells += 1;
            let (key, node, _) = cell[0];
            let units: Quantity = cell.iter().map(|(_, _, units)| units).sum();
            let kept = reservation.map_or(0, |number| self.state.reservations.kept(key, node, number));
            let too_few = |cell: &crate::records::Cell| cell.free() + kept < units;
            if self.state.recovery.is_fenced(node) || self.state.keys.cell(key, node).is_none_or(too_few) {
                return Err(rights_changed());
            }
        }
        if cells > MAX_CELLS {
            let message = format!("the promises touch {cells} cells, and a command at most {MAX_CELLS}");
            return Err(Reject::new(Reason::TooManyCells, message).field("promises"));
        }
        Ok(lines)
    }

    /// The stock key of a line. A known key is not built again.
    fn line_key(&self, line: &LineParts<'_>) -> Result<Key, Reject> {
        if let Some(key) = line.found_key.or_else(|| self.state.key_of_parts(line.stock_key?)) {
            return Ok(Key::Known(key));
        }
        let stock_key = convert::stock_key(&line.stock_key.map(KeyParts::to_wire), "stock_key")?;
        let item = self.state.items.known(stock_key.item.as_str(), "stock_key.item")?;
        Ok(Key::New(item, Box::new(stock_key)))
    }

    /// Checks that every item has room for the lines' new stock keys.
    fn check_keys(&self, lines: &[Line]) -> Result<(), Reject> {
        let mut new: BTreeMap<u32, BTreeSet<&StockKey>> = BTreeMap::new();
        for line in lines {
            if let Key::New(item, stock_key) = &line.key {
                new.entry(*item).or_default().insert(stock_key);
            }
        }
        for (item, keys) in new {
            let checked = self.state.check_new_keys(item, keys.len(), MAX_KEYS_BY_ORDERS);
            checked.map_err(|reject| reject.field("order.lines"))?;
        }
        Ok(())
    }

    fn add_lines(&mut self, order: u32, lines: &[Line]) -> Result<(), Stop> {
        for line in lines {
            let key = match &line.key {
                Key::Known(key) => *key,
                Key::New(item, stock_key) => self.intern_key(*item, stock_key)?,
            };
            let record = LineRecord::new(order, line.number, key, line.ordered);
            self.state.orders.add_line(record).ok_or_else(|| full("order lines"))?;
        }
        Ok(())
    }
}

/// The reject for an order whose id belongs to a different order.
pub(crate) fn order_id_reused(id: &OrderId) -> Reject {
    let message = format!("order {id} exists with another body: give the new order an id of its own");
    Reject::new(Reason::OrderIdReused, message).field("order.order_id")
}

/// The reject for a decision that the current rights don't cover.
pub(crate) fn rights_changed() -> Reject {
    Reject::new(Reason::RightsChanged, "rights changed between decision and commit: decide again")
}

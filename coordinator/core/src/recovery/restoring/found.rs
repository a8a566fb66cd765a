//! After a restore, recreates allocations, orders and items that are missing from the backup. They are known from the reports of nodes and finance.

use prost::Message;
use sha2::{Digest, Sha256};
use stockmesh_proto::common::v1::{Order, OrderLine, ShortagePolicy};
use stockmesh_proto::convert::{allocation_id, required};
use stockmesh_proto::coordinator::v1::ReportedAllocation;
use stockmesh_types::{ExceptionCode, OrderId, Quantity, StockKey};

use crate::State;
use crate::apply::{Stop, Tx};
use crate::fault::full;
use crate::records::{AllocationRecord, Declined, ItemRecord, LineRecord, NONE, OrderRecord};

impl Tx<'_> {
    /// The item of a reported stock key. An item missing from the backup is created now, for people to describe later.
    pub(super) fn item_of(&mut self, key: &StockKey) -> Result<u32, Stop> {
        if let Some(known) = self.state.items.find(key.item.as_str()) {
            return Ok(known);
        }
        let record = ItemRecord {
            id: key.item.clone(),
            description: format!("{} (found again after a restore)", key.item).into(),
            weight_grams: 0,
            keys: Vec::new(),
        };
        Ok(self.state.items.add(record).ok_or_else(|| full("items"))?)
    }

    /// Adds an allocation that only the node knows to its order line.
    pub(super) fn adopt(&mut self, key: u32, node: u32, reported: &ReportedAllocation) -> Result<u32, Stop> {
        let opened = required(&reported.opened, "opened")?;
        let id = allocation_id(&opened.allocation, "opened.allocation")?;
        let line = match self.transfer_line(node, key, opened)? {
            Some(line) => line,
            None => self.line_of(key, opened)?,
        };
        let open = opened.quantity - reported.shipped - reported.cancelled;
        let earlier = self.state.keys.cell(key, node).map_or(NONE, |cell| cell.last_open);
        let record = AllocationRecord {
            id,
            line,
            node,
            next_of_line: NONE,
            earlier_in_cell: if open > 0 { earlier } else { NONE },
            later_in_cell: NONE,
            declined: Declined::No,
            released: true,
            quantity: opened.quantity,
            shipped: reported.shipped,
            cancelled: reported.cancelled,
            lost: reported.lost,
            requested: reported.cancelled,
            ask_customer: 0,
            ask_broken: 0,
        };
        let index = self.state.orders.allocate(record).ok_or_else(|| full("allocations"))?;
        self.state.orders.note_found(index);
        if open > 0 {
            self.shipment_grew(self.state.orders.line(line).order, node);
        }
        let LineRecord { order, waiting, .. } = *self.state.orders.line(line);
        self.change_cell(key, node, |cell| {
            cell.open += open;
            cell.shipped += reported.shipped;
            cell.granted += open + reported.shipped;
            if open > 0 {
                cell.last_open = index;
            }
        })?;
        let taken = opened.quantity - reported.cancelled;
        if self.state.supply.transfer_of_order(order).is_some() {
            // Its line counted as cancelled until its work was told.
            self.state.orders.cancel_units(line, -taken);
            self.state.orders.open_more(order, taken);
        } else {
            let more = (taken - waiting).max(0);
            self.made_of_work(line, more);
            self.set_waiting(line, self.state.orders.line(line).waiting - taken);
        }
        self.close_units(order, reported.shipped);
        Ok(index)
    }

    /// Grows a line known only from nodes' work by `more` units, to the sum of that work. Placed lines, recognised by their price, stay unchanged.
    /// Groups at an earlier level treat the extra units as excess.
    fn made_of_work(&mut self, line: u32, more: Quantity) {
        let record = *self.state.orders.line(line);
        if more == 0 || self.state.feature_level() < 3 {
            return;
        }
        let mut body = State::order_body(&self.state.orders[record.order]);
        let found = body.lines.iter_mut().find(|found| found.line == record.line && found.price.is_none());
        let Some(found) = found else { return };
        found.quantity += more;
        self.change_body(record.order, &body);
        self.state.orders.order_more(line, more);
        self.state.orders.open_more(record.order, more);
        self.set_waiting(line, record.waiting + more);
    }

    /// The line that an allocation was opened for. An order that neither the backup nor finance knows is rebuilt from
    /// the node's report, and people are told.
    fn line_of(&mut self, key: u32, opened: &stockmesh_proto::feed::v1::AllocationOpened) -> Result<u32, Stop> {
        let known = self.state.orders.by_id(&opened.order_id);
        let line = known.and_then(|order| self.state.orders.line_index(&self.state.orders[order], opened.line));
        if let Some(line) = line.filter(|line| self.state.orders.line(*line).key == key) {
            return Ok(line);
        }
        let id = OrderId::new(&opened.order_id)?;
        let found = OrderLine {
            line: opened.line,
            stock_key: opened.stock_key.clone(),
            quantity: opened.quantity,
            allow_substitution: opened.allow_substitution,
            ..OrderLine::default()
        };
        let lines = [(opened.line, key, opened.quantity)];
        let line = match (known, line) {
            // Work of another of its lines was told before: the order is one, or who waits could not be found by line.
            (Some(order), None) => {
                let line = u32::try_from(self.state.orders.lines().len()).map_err(|_| full("order lines"))?;
                let mut body = State::order_body(&self.state.orders[order]);
                body.lines.push(found);
                self.grow_order(order, &body, &lines)?;
                line
            }
            (None, _) | (Some(_), Some(_)) => {
                let order = Order {
                    order_id: opened.order_id.clone(),
                    channel: opened.channel.clone(),
                    customer: opened.customer.clone(),
                    ship_to: opened.ship_to.clone(),
                    lines: vec![found],
                    ..Order::default()
                };
                self.add_found_order(&id, &order, &lines)?
            }
        };
        let description = format!(
            "order {id} was placed after the backup, and only its work is known: line {}, {} units",
            opened.line, opened.quantity
        );
        let about = ("order", opened.order_id.as_str(), opened.line);
        self.raise_incident(ExceptionCode::DocumentConflict, "", about, Some(key), opened.quantity, description);
        Ok(line)
    }

    /// Recreates an order whose commit was lost, with all of its units waiting. Returns its first line.
    pub(super) fn add_found_order(
        &mut self,
        id: &OrderId,
        order: &Order,
        lines: &[(u32, u32, Quantity)],
    ) -> Result<u32, Stop> {
        let encoded = order.encode_to_vec();
        let hash = Sha256::digest(&encoded).into();
        let first_line = u32::try_from(self.state.orders.lines().len()).map_err(|_| full("order lines"))?;
        let (body, order_bytes) = OrderRecord::body_of(&encoded, &[]);
        let units: Quantity = lines.iter().map(|(_, _, units)| units).sum();
        let record = OrderRecord {
            id: id.clone(),
            body,
            order_bytes,
            hash,
            committed_ms: self.state.log_time().0,
            first_line,
            lines: u32::try_from(lines.len()).map_err(|_| full("order lines"))?,
            open_units: units,
            cancels_shortage: order.shortage_policy == i32::from(ShortagePolicy::Cancel),
            is_pickup: !crate::logged::pickup_of(&encoded).is_empty(),
        };
        let is_first = self.state.orders.by_id(id.as_str()).is_none();
        let index = self.state.orders.add(record, is_first).ok_or_else(|| full("orders"))?;
        self.add_found_lines(index, lines)?;
        self.effects.note(&encoded);
        Ok(first_line)
    }

    /// Adds lines that an order turned out to have; `body` is the order with them.
    pub(super) fn grow_order(&mut self, order: u32, body: &Order, lines: &[(u32, u32, Quantity)]) -> Result<(), Stop> {
        self.change_body(order, body);
        self.state.orders.open_more(order, lines.iter().map(|(_, _, units)| units).sum());
        self.add_found_lines(order, lines)
    }

    /// Adds lines `(number, stock key, units)` to an order, with all of their units waiting.
    fn add_found_lines(&mut self, order: u32, lines: &[(u32, u32, Quantity)]) -> Result<(), Stop> {
        for (number, key, ordered) in lines {
            let record = LineRecord::new(order, *number, *key, *ordered);
            let line = self.state.orders.add_line(record).ok_or_else(|| full("order lines"))?;
            self.state.orders.note_line(line);
            self.set_waiting(line, *ordered);
        }
        Ok(())
    }
}

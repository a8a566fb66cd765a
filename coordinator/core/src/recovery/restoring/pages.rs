//! `ReportRights`: after the coordinator is restored from a backup, a node reports its cells and the progress of all its allocations, open or closed.

use std::collections::BTreeSet;

use stockmesh_proto::common::v1::CancelReason;
use stockmesh_proto::convert::{self, allocation_id, required};
use stockmesh_proto::coordinator::v1::{ReportedAllocation, ReportedCell};
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::NodeEpochOpened;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::raft::v1::ReportRights;
use stockmesh_types::{ExceptionCode, OrderId, Quantity, Reason, Reject, StockKey};

use super::{Report, restoring};
use crate::State;
use crate::answer::Answer;
use crate::apply::{Delivery, FIRST_EPOCH, MAX_ASKED, Stop, Tx};
use crate::records::{AllocationRecord, Cell, NONE};
use crate::recovery::{Recovery, Work};
use crate::tables::{Orders, Settled};

/// Cells of a page.
const MAX_CELLS: usize = 64;
/// Allocations of a page.
const MAX_ALLOCATIONS: usize = 1_000;
/// The largest cumulative count that a report may name.
const MAX_TOTAL: Quantity = 1_000_000_000_000_000;

fn invalid(message: String, field: &str) -> Reject {
    Reject::new(Reason::InvalidValue, message).field(field)
}

fn check_cell(cell: &ReportedCell) -> Result<StockKey, Reject> {
    let key = convert::stock_key(&cell.stock_key, "stock_key")?;
    let totals = [cell.granted, cell.returned, cell.consumed, cell.shortfall_level];
    if totals.iter().any(|total| !(0..=MAX_TOTAL).contains(total)) {
        return Err(invalid(format!("a count of {key} is negative or beyond {MAX_TOTAL}"), "granted"));
    }
    let mut known = BTreeSet::new();
    for (n, allocation) in cell.allocations.iter().enumerate() {
        let at = |reject: Reject| reject.within(&format!("allocations[{n}]"));
        let opened = required(&allocation.opened, "opened").map_err(at)?;
        let id = allocation_id(&opened.allocation, "opened.allocation").map_err(at)?;
        let ReportedAllocation { shipped, cancelled, lost, .. } = *allocation;
        let counts = [opened.quantity, shipped, cancelled, lost];
        let sane = counts.iter().all(|count| (0..=MAX_TOTAL).contains(count));
        if !sane || shipped + cancelled > opened.quantity || lost > cancelled || !known.insert(id) {
            let message = format!(
                "allocation {id} of {} units, {shipped} shipped, {cancelled} cancelled, {lost} lost can't be, or stands twice",
                opened.quantity
            );
            return Err(at(invalid(message, "opened.quantity")));
        }
        OrderId::new(&opened.order_id).map_err(|reject| at(reject.field("opened.order_id")))?;
    }
    Ok(key)
}

impl State {
    /// Checks that a page is next in a node's report, and returns the report so far. `None`: a repeat.
    fn next_page(&self, node: u32, command: &ReportRights) -> Result<Option<Report>, Reject> {
        let present = self.incarnation().map_or(0, |incarnation| incarnation.0);
        if command.incarnation != present {
            let message = format!("the report is for incarnation {}, and this is {present}", command.incarnation);
            return Err(Reject::new(Reason::StaleIncarnation, message).field("incarnation"));
        }
        let Some(report) = self.recovery.restore.reports.get(&node).copied() else {
            let message = format!("no report of node {} is waited for", self.nodes[node].id);
            return Err(Reject::new(Reason::NotRestoring, message).field("node"));
        };
        if !self.recovery.restore.ledgers.is_empty() {
            return Err(restoring("finance has not reported yet, and nodes come after it"));
        }
        if command.page < report.page || report.ended {
            return Ok(None);
        }
        if command.page > report.page {
            let message = format!("page {} came, and page {} is next", command.page, report.page);
            return Err(Reject::new(Reason::ReportGap, message).field("page"));
        }
        let known = self.nodes[node].epoch.max(FIRST_EPOCH);
        let wrong = if report.page == 0 { command.epoch < known } else { command.epoch != report.epoch };
        if wrong {
            let message = format!("the report is of epoch {}, and {} is known", command.epoch, report.epoch.max(known));
            return Err(Reject::new(Reason::StaleEpoch, message).field("epoch"));
        }
        Ok(Some(report))
    }
}

impl Tx<'_> {
    pub(crate) fn report_rights(&mut self, command: &ReportRights) -> Result<Answer, Stop> {
        let node = self.state.nodes.known(&command.node, "node")?;
        let Some(mut report) = self.state.next_page(node, command)? else {
            let next = self.state.recovery.restore.reports.get(&node).map_or(0, |report| report.page);
            return Ok(Answer::RightsReported { next_page: next, adopted: 0 });
        };
        let head = Head::from_wire(required(&command.head, "head")?)
            .ok_or_else(|| invalid("head.hash is not 32 bytes".to_owned(), "head"))?;
        let allocations: usize = command.cells.iter().map(|cell| cell.allocations.len()).sum();
        if command.cells.len() > MAX_CELLS || allocations > MAX_ALLOCATIONS {
            let message = format!("a page holds at most {MAX_CELLS} cells and {MAX_ALLOCATIONS} allocations");
            return Err(Reject::new(Reason::TooManyCells, message).field("cells").into());
        }
        let mut keys = Vec::with_capacity(command.cells.len());
        for (n, cell) in command.cells.iter().enumerate() {
            let at = |reject: Reject| reject.within(&format!("cells[{n}]"));
            keys.push(check_cell(cell).map_err(at)?);
            check_owner(&self.state.orders, node, cell).map_err(at)?;
        }
        if report.page == 0 {
            self.begin_report(node, command, &mut report);
            // Cells that later pages bring may be of a later moment: that is told again, and changes nothing.
            report.head = head;
        }
        self.release_found(node, &command.cells)?;
        let mut adopted = 0;
        for (cell, stock_key) in command.cells.iter().zip(&keys) {
            let item = self.item_of(stock_key)?;
            let key = self.intern_key(item, stock_key)?;
            // A node that stopped half-way begins its walk over its cells anew: each cell opens once.
            if self.state.recovery.restore.reported.get(&(node, key)).is_some() {
                continue;
            }
            if cell.more {
                adopted += self.report_part(key, node, cell)?;
                continue;
            }
            // Requests for units of this cell go out again from here on.
            self.state.recovery.restore.reported.insert((node, key), ());
            adopted += self.report_cell(key, node, &report, cell)?;
        }
        report.page += 1;
        report.adopted = report.adopted.saturating_add(adopted);
        report.ended = command.last;
        self.state.recovery.restore.reports.insert(node, report);
        self.emit_returned();
        self.effects.until_level_4(&report.page.to_be_bytes());
        if command.last {
            self.state.recovery.queue(Work::CloseReport { node, next_key: 0 });
        }
        Ok(Answer::RightsReported { next_page: report.page, adopted })
    }

    /// Handles the first page. A node with a later epoch than the backup knows continues in that epoch.
    fn begin_report(&mut self, node: u32, command: &ReportRights, report: &mut Report) {
        let known = self.state.nodes[node].epoch.max(FIRST_EPOCH);
        report.epoch = command.epoch;
        report.recovering = command.recovering;
        report.same_epoch = command.epoch == known;
        if report.same_epoch {
            return;
        }
        let sealed = self.state.nodes.begin_epoch(node, command.epoch);
        let name = self.state.nodes[node].id.clone();
        let recovery = Recovery { id: [0; 16], epoch: command.epoch, sealed, lost_from: 0, work: Head::START };
        self.state.recovery.of(node).recoveries.push(recovery);
        let standing = self.state.recovery.standing(node);
        self.set_standing(node, standing);
        self.tell_epochs(name.as_str(), known, command.epoch, sealed);
        let description = format!(
            "node {name} is in epoch {}, and the backup knew epoch {known} up to entry {}: what it told between is lost here",
            command.epoch, sealed.seq
        );
        let about = known.to_string();
        self.raise_incident(ExceptionCode::FeedGap, name.as_str(), ("epoch", &about, 0), None, 0, description);
    }

    /// Tells finance of epochs opened since the backup. Finance may not know them, and holds their facts back until it does. All entries that finance
    /// has of such an epoch count, because the epoch's end is no longer known. Groups at an earlier level sent nothing.
    fn tell_epochs(&mut self, node: &str, known: u64, present: u64, sealed: Head) {
        if self.state.feature_level() < 3 {
            return;
        }
        for epoch in known + 1..=present {
            let last = if epoch == known + 1 { sealed } else { Head::START };
            let fact = NodeEpochOpened {
                node: node.to_owned(),
                epoch,
                sealed_epoch: epoch - 1,
                sealed_seq: last.seq,
                sealed_hash: last.hash.0.to_vec(),
                lost_from_seq: 0,
                recovery_id: String::new(),
            };
            self.emit_finance(&Fact::NodeEpochOpened(fact));
        }
    }

    /// Takes some of a cell's allocations, ahead of the rest and of its counters. The cell stays pinned.
    fn report_part(&mut self, key: u32, node: u32, cell: &ReportedCell) -> Result<u32, Stop> {
        let (known, adopted) = self.take_allocations(key, node, cell)?;
        for index in known {
            self.state.recovery.restore.parts.insert(index, ());
        }
        Ok(adopted)
    }

    /// Moves allocations that earlier parts of a cell reported into `known`.
    fn take_parts(&mut self, key: u32, node: u32, known: &mut BTreeSet<u32>) {
        let of_cell = |tx: &Self, index: u32| {
            let record = tx.state.orders.allocation(index);
            record.node == node && tx.state.orders.line(record.line).key == key
        };
        let parts: Vec<u32> = self.state.recovery.restore.parts.iter().map(|(index, ())| *index).collect();
        for index in parts {
            if of_cell(self, index) {
                known.insert(index);
                self.state.recovery.restore.parts.remove(&index);
            }
        }
    }

    /// Takes the reported allocations of a cell. Returns their indices, and how many of them only the node knew.
    fn take_allocations(&mut self, key: u32, node: u32, cell: &ReportedCell) -> Result<(BTreeSet<u32>, u32), Stop> {
        let (mut known, mut adopted) = (BTreeSet::new(), 0);
        for allocation in &cell.allocations {
            // Checked before.
            let Some(opened) = &allocation.opened else { continue };
            let id = allocation_id(&opened.allocation, "opened.allocation")?;
            let index = match self.state.orders.allocation_index(id) {
                Some(index) => {
                    self.merge(key, index, allocation)?;
                    index
                }
                None => {
                    adopted += 1;
                    self.adopt(key, node, allocation)?
                }
            };
            known.insert(index);
        }
        Ok((known, adopted))
    }

    /// Takes one reported cell: its allocations first, then its counters. Returns the number of allocations that only the node knew.
    pub(super) fn report_cell(
        &mut self,
        key: u32,
        node: u32,
        report: &Report,
        cell: &ReportedCell,
    ) -> Result<u32, Stop> {
        let (mut known, adopted) = self.take_allocations(key, node, cell)?;
        if !self.state.recovery.restore.parts.is_empty() {
            self.take_parts(key, node, &mut known);
        }
        self.untell(key, node, &known, report.recovering)?;
        let mut now = self.state.keys.cell(key, node).copied().unwrap_or(Cell::EMPTY);
        // Units returned in an earlier life of the node count for nothing in this one. Groups of an earlier level count
        // them.
        if self.state.feature_level() >= 3 {
            now = now.restamped(self.state.nodes[node].marks.life);
        }
        let returned = if report.same_epoch { now.returned.max(cell.returned) } else { cell.returned };
        if !report.recovering {
            self.make_room(key, node, &known, cell.granted - returned - cell.consumed)?;
        }
        let mut beyond = 0;
        self.change_cell(key, node, |now| {
            let bound = now.open + now.held;
            // Counters of a store that was rolled back bound nothing: only promised units stand, until the new epoch.
            let granted = if report.recovering { returned + cell.consumed + bound } else { cell.granted };
            beyond = (returned + cell.consumed + bound - granted).max(0);
            now.granted = granted + beyond;
            now.returned = returned;
            now.shipped = cell.consumed;
            now.level = cell.shortfall_level;
            now.aim = cell.returned + cell.shortfall_level;
        })?;
        if beyond > 0 {
            let name = self.state.nodes[node].id.to_string();
            let description = format!("{beyond} units are promised at node {name} beyond the rights that it reported");
            self.raise_incident(
                ExceptionCode::PromiseBroken,
                &name,
                ("restore", "", 0),
                Some(key),
                beyond,
                description,
            );
        }
        if returned > cell.returned && !self.returned.contains(&(key, node)) {
            self.returned.push((key, node));
        }
        self.send_again(key, node, &known, report.epoch.max(FIRST_EPOCH))?;
        self.break_promises(key, node)?;
        Ok(adopted)
    }

    /// Drops work and reservations that the node never heard of, latest first, until its rights cover the rest. `room`: units that may be promised or
    /// held.
    fn make_room(&mut self, key: u32, node: u32, known: &BTreeSet<u32>, room: Quantity) -> Result<(), Stop> {
        let bound = |tx: &Self| tx.state.keys.cell(key, node).map_or(0, |cell| cell.open + cell.held);
        if bound(self) > room {
            self.may_ask = self.may_ask.max(1);
            self.release_holds(key, node, bound(self) - room)?;
        }
        // However many carts keep units of this cell.
        while bound(self) > room && self.state.reservations.keeps_any_of(key, node) {
            self.may_ask = MAX_ASKED;
            self.lapse_reservations(key, node, bound(self) - room)?;
        }
        let mut next = self.state.keys.cell(key, node).map_or(NONE, |cell| cell.last_open);
        while next != NONE && bound(self) > room {
            let record = *self.state.orders.allocation(next);
            let this = std::mem::replace(&mut next, record.earlier_in_cell);
            if !known.contains(&this) && record.shipped == 0 {
                self.drop_unheard(key, this)?;
            }
        }
        Ok(())
    }

    /// Drops an allocation that no node ever heard of: its units wait again.
    pub(super) fn drop_unheard(&mut self, key: u32, index: u32) -> Result<(), Stop> {
        let record = self.state.orders.drop_allocation(index);
        let AllocationRecord { line, node, ask_customer, ask_broken: broken, .. } = record;
        let units = record.open();
        let for_customer = ask_customer.min(units);
        self.change_cell(key, node, |cell| {
            cell.open -= units;
            cell.granted -= units;
            cell.asked -= broken;
        })?;
        self.unlink_closed(index)?;
        self.fit_substitutes(index)?;
        let gone = self.cancelled_for_customer(line, for_customer);
        self.wait_again(line, units - gone);
        Ok(())
    }

    /// Queues units of a line that their node will not ship. Units of a transfer stay where they are.
    fn wait_again(&mut self, line: u32, units: Quantity) {
        if self.is_of_transfer(line) {
            self.cancel_for_good(line, units, CancelReason::Shortage);
        } else {
            self.set_waiting(line, self.state.orders.line(line).waiting + units);
        }
    }

    /// Whether a line counts as a transfer's. Groups at an earlier level queue units of transfers like others, for ever.
    fn is_of_transfer(&self, line: u32) -> bool {
        self.state.feature_level() >= 3
            && self.state.supply.transfer_of_order(self.state.orders.line(line).order).is_some()
    }

    /// Cancels units that a customer asked back and that will not ship. Units that finance was told of are cancelled already; returns the other
    /// units.
    fn cancelled_for_customer(&mut self, line: u32, units: Quantity) -> Quantity {
        let counted = self.state.recovery.restore.cancelled.get(&line).copied().unwrap_or(0);
        let known = counted.min(units);
        if known > 0 {
            self.state.recovery.restore.cancelled.insert(line, counted - known);
        }
        self.cancel_for_good(line, units - known, CancelReason::Customer);
        units - known
    }

    /// Merges an allocation that both sides know: the higher counters win.
    fn merge(&mut self, key: u32, index: u32, reported: &ReportedAllocation) -> Result<(), Stop> {
        // It was released after the backup.
        self.state.recovery.restore.untold.remove(&index);
        let ReportedAllocation { shipped, cancelled, lost, .. } = *reported;
        let settled = self.state.orders.merge(index, shipped, cancelled, lost);
        let Settled { shipped, cancelled, for_customer, broken, answered, .. } = settled;
        let AllocationRecord { line, node, .. } = *self.state.orders.allocation(index);
        let order = self.state.orders.line(line).order;
        self.change_cell(key, node, |cell| {
            cell.open -= shipped + cancelled;
            cell.shipped += shipped;
            cell.granted -= cancelled;
            cell.asked -= answered;
        })?;
        self.close_units(order, shipped);
        self.unlink_closed(index)?;
        self.fit_substitutes(index)?;
        // Not sourced anew by this page: another node's page may show that it took them over.
        let gone = self.cancelled_for_customer(line, for_customer);
        let nobody_asked = cancelled - for_customer - broken;
        if nobody_asked > 0 && !self.is_of_transfer(line) {
            let before = self.state.recovery.restore.unexplained.get(&line).copied().unwrap_or(0);
            self.state.recovery.restore.unexplained.insert(line, before + nobody_asked);
        }
        self.wait_again(line, cancelled - gone);
        Ok(())
    }

    /// Resends work that the node never heard of, and open requests. The node refuses our messages of the previous incarnation.
    fn send_again(&mut self, key: u32, node: u32, known: &BTreeSet<u32>, epoch: u64) -> Result<(), Stop> {
        let mut next = self.state.keys.cell(key, node).map_or(NONE, |cell| cell.last_open);
        let (mut unknown, mut asked) = (Vec::new(), Vec::new());
        while next != NONE {
            let record = *self.state.orders.allocation(next);
            if !known.contains(&next) && record.released {
                unknown.push(next);
            }
            if record.ask_customer + record.ask_broken > 0 {
                asked.push(next);
            }
            next = record.earlier_in_cell;
        }
        for index in unknown.into_iter().rev() {
            let line = *self.state.orders.line(self.state.orders.allocation(index).line);
            let order = State::order_body(&self.state.orders[line.order]);
            let delivery = match self.state.transfer_ref(line.order) {
                Some(transfer) => Delivery::of_transfer(&order, &transfer),
                None => Delivery::of(&order),
            };
            self.tell_opened(index, epoch, &order, &delivery);
        }
        // Behind the work that they are about.
        for index in asked {
            let customer = self.state.orders.allocation(index).ask_customer > 0;
            self.ask_back(index, 0, if customer { CancelReason::Customer } else { CancelReason::PromiseBroken });
        }
        Ok(())
    }
}

/// Allocations that are known here must be this node's, and of the same quantity.
fn check_owner(orders: &Orders, node: u32, cell: &ReportedCell) -> Result<(), Reject> {
    for (n, allocation) in cell.allocations.iter().enumerate() {
        let Some(opened) = &allocation.opened else { continue };
        let id = allocation_id(&opened.allocation, "opened.allocation")?;
        let Some(index) = orders.allocation_index(id) else { continue };
        let record = orders.allocation(index);
        if record.node != node || record.quantity != opened.quantity {
            let message = format!("allocation {id} is known here with {} units of another kind", record.quantity);
            return Err(invalid(message, "opened.allocation").within(&format!("allocations[{n}]")));
        }
    }
    Ok(())
}

//! `CreateTransfer`, `ReleaseTransfer`, `CancelTransfer`, `ChangeTransferDate`, and nodes' facts about transfers. A transfer is an allocation whose
//! customer is a node (transition 11).
//!
//! A released transfer is an internal order of the group. Its lines have allocations at the source, and all rules of allocations hold. The order is
//! never sourced again, and other services do not see it as an order. Finance learns of the transfer from the nodes.

use prost::Message;
use stockmesh_proto::common::v1::{CancelReason, Order, OrderLine};
use stockmesh_proto::convert::{self, required};
use stockmesh_proto::coordinator::v1::{Transfer, TransferLine, TransferState};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    InboundAnnounced, InboundCloseReason, InboundClosed, InboundKind, InboundLine, TransferReceived, TransferRef,
};
use stockmesh_proto::raft::v1::{
    CallBackTransfer, CancelTransfer, ChangeTransferDate, CreateTransfer, ReleaseTransfer,
};
use stockmesh_types::{ExceptionCode, OrderId, Quantity, Reason, Reject};

use super::{Delivery, Stop, Tx};
use crate::State;
use crate::answer::{Answer, Shown};
use crate::fault::full;
use crate::records::{LineRecord, OrderRecord};
use crate::rights::NewAllocation;
use crate::supply::{TRANSFER_PREFIX, day_of};
use crate::validate::check_transfer;

impl State {
    /// The transfer that an order represents, in the form sent to an allocation's node.
    pub(crate) fn transfer_ref(&self, order: u32) -> Option<TransferRef> {
        let transfer = self.supply.transfers.get(self.supply.transfer_of_order(order)?)?;
        Some(TransferRef {
            transfer_id: transfer.transfer_id.clone(),
            destination_node: transfer.destination_node.clone(),
        })
    }
}

impl Tx<'_> {
    pub(super) fn create_transfer(&mut self, command: &CreateTransfer) -> Result<Answer, Stop> {
        let given = required(&command.transfer, "transfer")?;
        check_transfer(given).map_err(|reject| reject.within("transfer"))?;
        let known = self.state.supply.transfers.check_new(&given.transfer_id);
        known.map_err(|reject| reject.within("transfer"))?;
        let source = self.state.nodes.known(&given.source_node, "transfer.source_node")?;
        let destination = self.state.nodes.known(&given.destination_node, "transfer.destination_node")?;
        let mut lines = Vec::with_capacity(given.lines.len());
        for (n, line) in given.lines.iter().enumerate() {
            let at = |reject: Reject| reject.within(&format!("transfer.lines[{n}]"));
            self.state.check_ranged(source, &line.stock_key).map_err(at)?;
            self.state.check_ranged(destination, &line.stock_key).map_err(at)?;
            let stock_key = convert::stock_key(&line.stock_key, "stock_key").map_err(at)?;
            lines.push(TransferLine {
                line: line.line,
                stock_key: Some((&stock_key).into()),
                quantity: line.quantity,
                ..TransferLine::default()
            });
        }
        lines.sort_unstable_by_key(|line| line.line);
        let transfer = Transfer {
            lines,
            revision: 1,
            state: TransferState::Draft.into(),
            created_time_ms: self.state.log_time().0,
            closed_time_ms: 0,
            created_by: self.principal.clone(),
            ..given.clone()
        };
        let number = self.state.supply.next_document();
        self.put_transfer(number, transfer);
        Ok(Answer::Transfer { transfer: Shown::at(number), cancelled: 0, requested: 0 })
    }

    pub(super) fn release_transfer(&mut self, command: &ReleaseTransfer) -> Result<Answer, Stop> {
        let ReleaseTransfer { transfer_id, allow_partial } = command;
        let (number, transfer) = self.transfer_in(transfer_id, &[TransferState::Draft], Reason::TransferNotDraft)?;
        let source = self.state.nodes.known(&transfer.source_node, "source_node")?;
        let destination = self.state.nodes.known(&transfer.destination_node, "destination_node")?;
        if self.state.recovery.is_fenced(source) {
            let message =
                format!("nothing is promised from node {} now: it recovers, or is lost", transfer.source_node);
            return Err(Reject::new(Reason::InsufficientRights, message).field("transfer_id").into());
        }
        // Units for each line: lines of one stock key share the free ones.
        let mut keys = Vec::with_capacity(transfer.lines.len());
        for (n, line) in transfer.lines.iter().enumerate() {
            let stock_key = convert::stock_key(&line.stock_key, "stock_key")?;
            let key = self.state.key_index(&stock_key);
            let taken: Quantity =
                keys.iter().filter(|(other, _)| key.is_some() && *other == key).map(|(_, units)| *units).sum();
            let free = key.and_then(|key| self.state.keys.cell(key, source)).map_or(0, |cell| cell.free());
            // Units that wait go first, wherever they may ship from: a transfer takes the rest.
            let left = key.map_or(0, |key| {
                let record = &self.state.keys[key];
                let waits = record.waiting_total - self.state.supply.fetched.of_key(key).units;
                free.min((self.state.recovery.free_of(record) - waits).max(0))
            });
            let units = line.quantity.min((left - taken).max(0));
            if units < line.quantity && !allow_partial {
                let message = format!(
                    "{} units of {stock_key} are free at {}, and {} are to be moved: allow a partial release, or lower it",
                    (left - taken).max(0),
                    transfer.source_node,
                    line.quantity
                );
                let reject = Reject::new(Reason::InsufficientRights, message);
                return Err(reject.field(format!("lines[{n}].quantity")).into());
            }
            keys.push((key, units));
        }
        if keys.iter().all(|(_, units)| *units == 0) {
            let message = format!("nothing of transfer {transfer_id} is free at {}", transfer.source_node);
            return Err(Reject::new(Reason::InsufficientRights, message).field("transfer_id").into());
        }
        let units: Vec<Quantity> = keys.into_iter().map(|(_, units)| units).collect();
        self.bind_transfer(number, &transfer, (source, destination), &units)?;
        Ok(Answer::Transfer { transfer: Shown::at(number), cancelled: 0, requested: 0 })
    }

    /// Promises units at the source to a draft, by line; the rest of a line is cancelled. The caller has checked rights.
    pub(super) fn bind_transfer(
        &mut self,
        number: u64,
        transfer: &Transfer,
        (source, destination): (u32, u32),
        units: &[Quantity],
    ) -> Result<(), Stop> {
        let order = self.order_of(transfer, destination);
        let first_line = self.add_order(number, transfer, &order)?;
        let reference = TransferRef {
            transfer_id: transfer.transfer_id.clone(),
            destination_node: transfer.destination_node.clone(),
        };
        let delivery = Delivery::of_transfer(&order, &reference);
        for ((line, record), units) in (first_line..).zip(&transfer.lines).zip(units) {
            if *units > 0 {
                let new =
                    NewAllocation { line, node: source, quantity: *units, order: (&order).into(), delivery: &delivery };
                self.open_allocation(&new)?;
            }
            self.cancel_for_good(line, record.quantity - units, CancelReason::Shortage);
        }
        self.transfers.push(number);
        Ok(())
    }

    pub(super) fn cancel_transfer(&mut self, command: &CancelTransfer) -> Result<Answer, Stop> {
        if self.state.recovery.restore.waits() {
            return Err(crate::recovery::restoring("units that seem to wait may be at a node").into());
        }
        let open = [
            TransferState::Draft,
            TransferState::ReadyToShip,
            TransferState::InTransit,
            TransferState::PartiallyReceived,
        ];
        let (number, mut transfer) = self.transfer_in(&command.transfer_id, &open, Reason::TransferEnded)?;
        if transfer.state == i32::from(TransferState::Draft) {
            let cancelled = transfer.lines.iter().map(|line| line.quantity).sum();
            transfer.lines.iter_mut().for_each(|line| line.cancelled = line.quantity);
            transfer.state = TransferState::Cancelled.into();
            transfer.closed_time_ms = self.state.log_time().0.max(1);
            transfer.revision += 1;
            self.put_transfer(number, transfer);
            return Ok(Answer::Transfer { transfer: Shown::at(number), cancelled, requested: 0 });
        }
        let mut requested = 0;
        if let Some((first, lines)) = self.order_lines(number) {
            for line in first..first + lines {
                requested += self.ask_line_back(line);
            }
        }
        if requested == 0 {
            let message = format!("everything of transfer {} has left, or is cancelled", command.transfer_id);
            return Err(Reject::new(Reason::NothingToCancel, message).field("transfer_id").into());
        }
        Ok(Answer::Transfer { transfer: Shown::at(number), cancelled: 0, requested })
    }

    /// Calls back goods in transit: their source becomes their destination.
    pub(super) fn call_back_transfer(&mut self, command: &CallBackTransfer) -> Result<Answer, Stop> {
        let CallBackTransfer { transfer_id } = command;
        if self.state.recovery.restore.waits() {
            return Err(crate::recovery::restoring("units that seem to wait may be at a node").into());
        }
        let open = [TransferState::InTransit, TransferState::PartiallyReceived];
        let (number, before) = self.transfer_in(transfer_id, &open, Reason::TransferEnded)?;
        let on_way: Quantity = before.lines.iter().map(|line| line.shipped - accounted(line)).sum();
        if !before.called_back_from.is_empty() || on_way <= 0 {
            let why = if on_way > 0 { "was called back before" } else { "has nothing on its way: cancel it" };
            let message = format!("transfer {transfer_id} {why}");
            return Err(Reject::new(Reason::NothingToCancel, message).field("transfer_id").into());
        }
        let mut requested = 0;
        if let Some((first, lines)) = self.order_lines(number) {
            for line in first..first + lines {
                requested += self.ask_line_back(line);
            }
        }
        self.turn_round(number, before)?;
        Ok(Answer::Transfer { transfer: Shown::at(number), cancelled: 0, requested })
    }

    /// Reverses a transfer: the destination no longer expects anything, and the source expects the goods in transit.
    fn turn_round(&mut self, number: u64, before: Transfer) -> Result<(), Stop> {
        for line in &before.lines {
            if let Some((key, destination)) = self.state.lane(&before, line) {
                self.set_supply((key, day_of(&before.expected_date), number, line.line), destination, true, 0);
            }
        }
        let inbound_id = format!("{TRANSFER_PREFIX}{}", before.transfer_id);
        let destination = before.destination_node.clone();
        let about = ("inbound", inbound_id.as_str(), 0);
        self.settle_incident(ExceptionCode::LateReceipt, &destination, about, "it was called back");
        self.state.note_transfer(number, &Transfer { closed_time_ms: 1, ..before.clone() });
        let (node, reason) = (self.state.nodes.known(&destination, "destination_node")?, InboundCloseReason::Cancelled);
        let revision = before.revision + 1;
        let closed = InboundClosed { inbound_id, revision, reason: reason.into() };
        self.emit(self.state.nodes[node].destination, Fact::InboundClosed(closed));
        let turned = |line: &TransferLine| TransferLine {
            elsewhere: accounted(line),
            received: 0,
            damaged: 0,
            short: 0,
            ..line.clone()
        };
        let transfer = Transfer {
            lines: before.lines.iter().map(turned).collect(),
            called_back_from: destination,
            destination_node: before.source_node.clone(),
            for_pickups: false,
            revision,
            ..before
        };
        self.put_transfer(number, transfer);
        self.transfers.push(number);
        Ok(())
    }

    pub(super) fn change_transfer_date(&mut self, command: &ChangeTransferDate) -> Result<Answer, Stop> {
        let open = [
            TransferState::Draft,
            TransferState::ReadyToShip,
            TransferState::InTransit,
            TransferState::PartiallyReceived,
        ];
        let (number, before) = self.transfer_in(&command.transfer_id, &open, Reason::TransferEnded)?;
        let day = day_of(&before.expected_date);
        self.state.supply.forget_day(day, number);
        let mut changed = before.clone();
        changed.expected_date.clone_from(&command.expected_date);
        for line in &before.lines {
            if let Some((key, destination)) = self.state.lane(&before, line) {
                self.set_supply((key, day, number, line.line), destination, true, 0);
            }
        }
        let inbound = format!("{TRANSFER_PREFIX}{}", changed.transfer_id);
        let node = changed.destination_node.clone();
        self.settle_incident(ExceptionCode::LateReceipt, &node, ("inbound", &inbound, 0), "a new day was agreed");
        self.state.supply.transfers.put(number, changed);
        self.transfers.push(number);
        Ok(Answer::Transfer { transfer: Shown::at(number), cancelled: 0, requested: 0 })
    }

    /// The destination booked goods in. Counters are cumulative: they are merged by maximum.
    pub(super) fn transfer_received(&mut self, node: u32, fact: &TransferReceived) -> Result<(), Stop> {
        let transfers = &self.state.supply.transfers;
        let known = transfers.number(&fact.transfer_id);
        let Some((number, mut transfer)) = known.and_then(|number| Some((number, transfers.get(number)?.clone())))
        else {
            return self.unexpected_transfer(node, fact);
        };
        // A source may also name a transfer by mistake: its receipt then says that the goods came from elsewhere.
        let is_own = fact.source_node == self.state.nodes[node].id.as_str();
        if is_own && self.came_home_uncalled(node, &transfer) {
            self.turn_round(number, transfer.clone())?;
            transfer = self.state.supply.transfers.get(number).cloned().unwrap_or(transfer);
        }
        // It got there all the same, before it could turn round.
        let arrived_anyway = transfer.called_back_from == self.state.nodes[node].id.as_str();
        if transfer.destination_node != self.state.nodes[node].id.as_str() && !arrived_anyway {
            return self.unexpected_transfer(node, fact);
        }
        let mut arrived = Vec::new();
        for received in &fact.lines {
            let Ok(place) = transfer.lines.binary_search_by_key(&received.line, |line| line.line) else {
                self.unexpected_transfer(node, fact)?;
                continue;
            };
            let line = &mut transfer.lines[place];
            if arrived_anyway {
                let total = received.received_total + received.damaged_total + received.short_total;
                line.elsewhere = line.elsewhere.max(total);
                continue;
            }
            let more = (received.received_total - line.received).max(0);
            line.received = line.received.max(received.received_total);
            line.damaged = line.damaged.max(received.damaged_total);
            line.short = line.short.max(received.short_total);
            if let Some((key, _)) = self.state.lane(&transfer, &transfer.lines[place].clone()) {
                arrived.push(((key, day_of(&transfer.expected_date), number, received.line), more));
            }
        }
        for (at, units) in arrived {
            self.claims_arrived(at, node, units)?;
        }
        self.state.supply.transfers.put(number, transfer);
        self.transfers.push(number);
        Ok(())
    }

    /// Whether goods came back to their source with no call-back on record. A source receives its own goods only after a call-back, so the group must
    /// have lost the call-back in a restore.
    fn came_home_uncalled(&self, node: u32, transfer: &Transfer) -> bool {
        let on_way = [TransferState::InTransit, TransferState::PartiallyReceived].contains(&transfer.state());
        let is_source = transfer.source_node == self.state.nodes[node].id.as_str();
        self.state.feature_level() >= 4 && on_way && is_source && transfer.called_back_from.is_empty()
    }

    /// Raises an exception for a receipt that names an unknown transfer, or a transfer to another node.
    fn unexpected_transfer(&mut self, node: u32, fact: &TransferReceived) -> Result<(), Stop> {
        let units = fact.lines.iter().map(|line| line.quantity.max(0).saturating_add(line.damaged.max(0)));
        let units = units.fold(0, Quantity::saturating_add);
        let node = self.state.nodes[node].id.to_string();
        let description = format!(
            "receipt {} names transfer {} or a line of it that was never sent there",
            shown(&fact.receipt_id),
            shown(&fact.transfer_id)
        );
        let about = ("transfer", fact.transfer_id.as_str(), 0);
        self.raise_incident(ExceptionCode::OverReceipt, &node, about, None, units, description);
        Ok(())
    }

    /// Updates transfers whose lines changed. Runs at the end of each command.
    pub(super) fn refresh_transfers(&mut self) -> Result<(), Stop> {
        let mut numbers = std::mem::take(&mut self.transfers);
        numbers.sort_unstable();
        numbers.dedup();
        numbers.into_iter().try_for_each(|number| self.transfer_changed(number))
    }

    /// Updates the state of a transfer after its lines changed: shipped, received, cancelled. Tells the destination of goods in transit, and updates
    /// the transfer's supply.
    fn transfer_changed(&mut self, number: u64) -> Result<(), Stop> {
        let Some(mut transfer) = self.state.supply.transfers.get(number).cloned() else { return Ok(()) };
        let before = transfer.clone();
        if let Some((first, lines)) = self.order_lines(number) {
            for (line, index) in transfer.lines.iter_mut().zip(first..first + lines) {
                let record = self.state.orders.line(index);
                line.cancelled = record.cancelled;
                line.shipped = record.shipped;
            }
            transfer.state = state_of(&transfer).into();
        }
        let ended =
            matches!(TransferState::try_from(transfer.state), Ok(TransferState::Received | TransferState::Cancelled));
        if ended && transfer.closed_time_ms == 0 {
            transfer.closed_time_ms = self.state.log_time().0.max(1);
        }
        let day = day_of(&transfer.expected_date);
        for line in &transfer.lines {
            if let Some((key, destination)) = self.state.lane(&transfer, line) {
                let on_way = line.shipped - accounted(line);
                self.set_supply((key, day, number, line.line), destination, true, on_way);
            }
        }
        self.balance_receipts(&transfer);
        let inbound_id = format!("{TRANSFER_PREFIX}{}", transfer.transfer_id);
        let shipped = |transfer: &Transfer| transfer.lines.iter().map(|line| line.shipped).sum::<Quantity>();
        if ended {
            self.state.supply.forget_day(day, number);
            let about = ("inbound", inbound_id.as_str(), 0);
            self.settle_incident(ExceptionCode::LateReceipt, &transfer.destination_node, about, "accounted for");
        } else if shipped(&transfer) > 0 {
            self.state.supply.expect_by(day, number);
        }
        transfer.revision = before.revision + 1;
        let (announce, destination_node) = (shipped(&transfer) > 0, transfer.destination_node.clone());
        let revision = transfer.revision;
        self.put_transfer(number, transfer);
        if !announce {
            return Ok(());
        }
        self.refresh_claims_announcing(number);
        let node = self.state.nodes.known(&destination_node, "destination_node")?;
        let destination = self.state.nodes[node].destination;
        let fact = if ended {
            let reason = InboundCloseReason::Closed.into();
            Fact::InboundClosed(InboundClosed { inbound_id, revision, reason })
        } else {
            match self.state.supply.transfers.get(number) {
                Some(transfer) => Fact::InboundAnnounced(self.state.transfer_announcement(number, transfer)),
                None => return Ok(()),
            }
        };
        self.emit(destination, fact);
        Ok(())
    }

    /// Raises an exception if the destination accounts for more units than the source shipped, until the source's report explains the difference.
    fn balance_receipts(&mut self, transfer: &Transfer) {
        let TransferId { id, node } = TransferId::of(transfer);
        for line in &transfer.lines {
            let beyond = accounted(line) - line.shipped;
            let about = ("transfer", id.as_str(), line.line);
            if beyond > 0 {
                let description = format!(
                    "{} units of line {} of transfer {id} are accounted for at {node}, and {} left the source",
                    accounted(line),
                    line.line,
                    line.shipped
                );
                let key = line.stock_key.as_ref().and_then(|key| self.state.wire_key_index(key));
                self.raise_incident(ExceptionCode::OverReceipt, &node, about, key, beyond, description);
            } else {
                self.settle_incident(ExceptionCode::OverReceipt, &node, about, "the source has shipped them");
            }
        }
    }

    pub(crate) fn put_transfer(&mut self, number: u64, transfer: Transfer) {
        self.effects.note(&number.to_be_bytes());
        self.effects.note(&transfer.revision.to_be_bytes());
        self.effects.note(&transfer.state.to_be_bytes());
        self.state.note_transfer(number, &transfer);
        self.state.supply.transfers.put(number, transfer);
    }

    fn transfer_in(&self, id: &str, states: &[TransferState], refusal: Reason) -> Result<(u64, Transfer), Reject> {
        let (number, transfer) = self.state.supply.transfers.known(id)?;
        if states.iter().any(|state| transfer.state == i32::from(*state)) {
            return Ok((number, transfer.clone()));
        }
        let state = TransferState::try_from(transfer.state).unwrap_or(TransferState::Unspecified);
        let message = format!("transfer {id} is in state {}", state.as_str_name());
        Err(Reject::new(refusal, message).field("transfer_id"))
    }

    /// First line and number of lines of a transfer's internal order; `None` for a draft.
    fn order_lines(&self, number: u64) -> Option<(u32, u32)> {
        let order = self.state.supply.transfer_order(number)?;
        let record = &self.state.orders[order];
        Some((record.first_line, record.lines))
    }

    /// Builds a transfer's internal order, as allocations need it.
    pub(crate) fn order_of(&self, transfer: &Transfer, destination: u32) -> Order {
        let line = |line: &TransferLine| OrderLine {
            line: line.line,
            stock_key: line.stock_key.clone(),
            quantity: line.quantity,
            ..OrderLine::default()
        };
        Order {
            order_id: format!("{TRANSFER_PREFIX}{}", transfer.transfer_id),
            placed_time_ms: self.state.log_time().0,
            ship_to: Some(self.state.nodes[destination].fixed.place.clone()),
            lines: transfer.lines.iter().map(line).collect(),
            ..Order::default()
        }
    }

    /// Records a transfer's internal order; returns the dense index of its first line.
    pub(crate) fn add_order(&mut self, number: u64, transfer: &Transfer, order: &Order) -> Result<u32, Stop> {
        let first_line = u32::try_from(self.state.orders.lines().len()).map_err(|_| full("order lines"))?;
        let (body, order_bytes) = OrderRecord::body_of(&order.encode_to_vec(), &[]);
        let record = OrderRecord {
            id: OrderId::new(&order.order_id)?,
            body,
            order_bytes,
            hash: OrderRecord::NO_HASH,
            committed_ms: self.state.log_time().0,
            first_line,
            lines: u32::try_from(transfer.lines.len()).map_err(|_| full("order lines"))?,
            open_units: transfer.lines.iter().map(|line| line.quantity).sum(),
            cancels_shortage: true,
            is_pickup: false,
        };
        // It has no place in the index of orders: nobody looks it up by its name.
        let index = self.state.orders.add(record, false).ok_or_else(|| full("orders"))?;
        self.state.supply.stand_for(index, number);
        for line in &transfer.lines {
            let stock_key = convert::stock_key(&line.stock_key, "stock_key")?;
            let item = self.state.items.known(stock_key.item.as_str(), "stock_key.item")?;
            let key = self.intern_key(item, &stock_key)?;
            let record = LineRecord::new(index, line.line, key, line.quantity);
            self.state.orders.add_line(record).ok_or_else(|| full("order lines"))?;
        }
        Ok(first_line)
    }
}

/// Names for messages.
struct TransferId {
    id: String,
    node: String,
}

impl TransferId {
    fn of(transfer: &Transfer) -> Self {
        Self { id: transfer.transfer_id.clone(), node: transfer.destination_node.clone() }
    }
}

/// Truncates external text to the length that a message may show.
fn shown(text: &str) -> String {
    text.chars().take(80).collect()
}

/// Shipped units of a line that are no longer in transit.
pub(crate) fn accounted(line: &TransferLine) -> Quantity {
    line.received + line.damaged + line.short + line.elsewhere
}

/// The state of a released transfer, from its lines.
fn state_of(transfer: &Transfer) -> TransferState {
    let sum = |count: fn(&TransferLine) -> Quantity| transfer.lines.iter().map(count).sum::<Quantity>();
    let to_ship = sum(|line| line.quantity - line.cancelled - line.shipped);
    let (shipped, arrived) = (sum(|line| line.shipped), sum(accounted));
    let on_way = transfer.lines.iter().any(|line| line.shipped > accounted(line));
    match (shipped, to_ship) {
        (0, 0) => TransferState::Cancelled,
        (0, _) => TransferState::ReadyToShip,
        (_, 0) if !on_way => TransferState::Received,
        _ if arrived > 0 => TransferState::PartiallyReceived,
        _ => TransferState::InTransit,
    }
}

impl State {
    /// The announcement of a transfer to its receiving node, once any unit has shipped.
    pub(crate) fn transfer_announcement(&self, number: u64, transfer: &Transfer) -> InboundAnnounced {
        let day = day_of(&transfer.expected_date);
        let lines = transfer.lines.iter().filter(|line| line.shipped > 0).map(|line| InboundLine {
            line: line.line,
            stock_key: line.stock_key.clone(),
            quantity: line.shipped - line.elsewhere,
            cost: None,
            claimed_quantity: self
                .lane(transfer, line)
                .map_or(0, |(key, _)| self.supply.claimed(key, day, number, line.line)),
            expected_date: String::new(),
            received_quantity: 0,
        });
        InboundAnnounced {
            inbound_id: format!("{TRANSFER_PREFIX}{}", transfer.transfer_id),
            revision: transfer.revision,
            kind: InboundKind::Transfer.into(),
            reference: transfer.transfer_id.clone(),
            supplier: String::new(),
            source_node: transfer.source_node.clone(),
            expected_date: transfer.expected_date.clone(),
            lines: lines.collect(),
            notices: Vec::new(),
            reopened: false,
        }
    }

    /// Stock key and destination of a line, once its stock key is known here.
    fn lane(&self, transfer: &Transfer, line: &TransferLine) -> Option<(u32, u32)> {
        let key = self.wire_key_index(line.stock_key.as_ref()?)?;
        Some((key, self.nodes.find(&transfer.destination_node)?))
    }
}

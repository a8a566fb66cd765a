//! After a restore, recovers the transfers that were released since the backup. When a node reports work for such a transfer, the work is attached to
//! the transfer, so that it is not mistaken for a customer's order.
//!
//! A transfer that is still a draft in the backup is released again, as it was before the restore. A transfer that the backup lacks is created from
//! the report of its source node. Units that appear in no reported work count as cancelled: the goods stay where they are.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1::CancelReason;
use stockmesh_proto::convert::{allocation_id, stock_key};
use stockmesh_proto::coordinator::v1::{ReportedCell, Transfer, TransferLine, TransferState};
use stockmesh_proto::feed::v1::{AllocationOpened, TransferRef};
use stockmesh_types::ExceptionCode;

use crate::State;
use crate::apply::{Stop, Tx};
use crate::supply::SupplyState;

/// Groups below this level treated such work as orders, and still do.
const FROM_LEVEL: u32 = 3;

fn line_of(opened: &AllocationOpened) -> TransferLine {
    TransferLine {
        line: opened.line,
        stock_key: opened.stock_key.clone(),
        quantity: opened.quantity,
        ..TransferLine::default()
    }
}

impl State {
    /// The line of a transfer that is released, of this stock key.
    fn released_line(&self, id: &str, number: u32, key: u32) -> Option<u32> {
        let order = self.supply.transfer_order(self.supply.transfers.number(id)?)?;
        let record = &self.orders[order];
        let mut lines = record.first_line..record.first_line + record.lines;
        lines.find(|line| self.orders.line(*line).line == number && self.orders.line(*line).key == key)
    }
}

fn is_released(supply: &SupplyState, id: &str) -> bool {
    supply.transfers.number(id).is_some_and(|number| supply.transfer_order(number).is_some())
}

impl Tx<'_> {
    /// Releases every transfer in a page of a node's report that is not yet released here.
    pub(super) fn release_found(&mut self, node: u32, cells: &[ReportedCell]) -> Result<(), Stop> {
        if self.state.feature_level() < FROM_LEVEL {
            return Ok(());
        }
        let mut found: BTreeMap<&str, (&TransferRef, BTreeMap<u32, TransferLine>)> = BTreeMap::new();
        for opened in cells.iter().flat_map(|cell| &cell.allocations).filter_map(|one| one.opened.as_ref()) {
            let Some(reference) = &opened.transfer else { continue };
            let known =
                self.state.orders.allocation_index(allocation_id(&opened.allocation, "opened.allocation")?).is_some();
            if !known && !is_released(&self.state.supply, &reference.transfer_id) {
                let (_, lines) = found.entry(&reference.transfer_id).or_insert((reference, BTreeMap::new()));
                lines.insert(opened.line, line_of(opened));
            }
        }
        for (reference, lines) in found.into_values() {
            self.release_as_it_was(node, reference, lines.into_values().collect())?;
        }
        Ok(())
    }

    /// The line that a transfer's work belongs to; `None` if the work counts as an order's.
    pub(super) fn transfer_line(
        &mut self,
        node: u32,
        key: u32,
        opened: &AllocationOpened,
    ) -> Result<Option<u32>, Stop> {
        let Some(reference) = opened.transfer.as_ref().filter(|_| self.state.feature_level() >= FROM_LEVEL) else {
            return Ok(None);
        };
        if let Some(line) = self.state.released_line(&reference.transfer_id, opened.line, key) {
            return Ok(Some(line));
        }
        // An earlier page told of other lines of it: this one stands beside, and its receipt is looked at by people.
        self.release_as_it_was(node, reference, vec![line_of(opened)]).map(Some)
    }

    /// Releases a transfer as it was released after the backup; returns its first line.
    fn release_as_it_was(&mut self, node: u32, reference: &TransferRef, lines: Vec<TransferLine>) -> Result<u32, Stop> {
        let id = &reference.transfer_id;
        let destination = self.state.nodes.known(&reference.destination_node, "destination_node")?;
        let source_node = self.state.nodes[node].id.to_string();
        let known = self.state.supply.transfers.number(id);
        let released = is_released(&self.state.supply, id);
        let transfer = known.and_then(|number| Some((number, self.state.supply.transfers.get(number)?.clone())));
        let (number, transfer) = match transfer {
            Some((number, known)) if released => (number, Transfer { lines, ..known }),
            Some((number, draft)) => (number, draft),
            None => {
                let transfer = Transfer {
                    transfer_id: id.clone(),
                    source_node: source_node.clone(),
                    destination_node: reference.destination_node.clone(),
                    expected_date: self.date.clone(),
                    lines,
                    revision: 1,
                    state: TransferState::Draft.into(),
                    created_time_ms: self.state.log_time().0,
                    ..Transfer::default()
                };
                let number = self.state.supply.next_document();
                self.put_transfer(number, transfer.clone());
                (number, transfer)
            }
        };
        for line in &transfer.lines {
            // The backup may lack the items of the transfer.
            self.item_of(&stock_key(&line.stock_key, "stock_key")?)?;
        }
        let order = self.order_of(&transfer, destination);
        let first = self.add_order(number, &transfer, &order)?;
        for (line, record) in (first..).zip(&transfer.lines) {
            self.cancel_for_good(line, record.quantity, CancelReason::Shortage);
        }
        self.transfers.push(number);
        let description = format!("transfer {id} was released after the backup: {source_node} told of its work");
        let about = ("transfer", id.as_str(), 0);
        self.raise_incident(ExceptionCode::DocumentConflict, &source_node, about, None, 0, description);
        Ok(first)
    }
}

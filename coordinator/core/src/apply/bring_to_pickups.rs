//! `BringToPickups`: transfers ordered goods to pickup nodes that lack them. One entry creates and releases the transfers.

use std::collections::BTreeMap;

use stockmesh_proto::coordinator::v1::{Transfer, TransferLine, TransferState};
use stockmesh_proto::raft::v1::{BringToPickups, BroughtGoods, BroughtUnits, FetchedAt};
use stockmesh_types::{Quantity, Reason, Reject};

use super::{Stop, Tx};
use crate::answer::Answer;
use crate::validate::MAX_CELLS;

impl Tx<'_> {
    pub(super) fn bring_to_pickups(&mut self, command: &BringToPickups) -> Result<Answer, Stop> {
        if self.state.recovery.restore.waits() {
            return Err(crate::recovery::restoring("promises wait for all of them").into());
        }
        let cells: usize = command.goods.iter().map(|goods| goods.lines.len()).sum();
        if cells > MAX_CELLS {
            let message = format!("{cells} lines, and a command holds at most {MAX_CELLS}");
            return Err(Reject::new(Reason::TooManyCells, message).field("goods").into());
        }
        for FetchedAt { key_index, node_index } in &command.looked_at {
            self.state.supply.fetched.was_looked_at(*key_index, *node_index);
        }
        let mut units = 0;
        for (n, goods) in command.goods.iter().enumerate() {
            units += self.bring(n, goods)?;
        }
        let looked_at = u32::try_from(command.looked_at.len()).unwrap_or(u32::MAX);
        Ok(Answer::BroughtToPickups { units, looked_at })
    }

    /// Returns the units that are on their way now.
    fn bring(&mut self, n: usize, goods: &BroughtGoods) -> Result<Quantity, Stop> {
        let BroughtGoods { source_index: source, destination_index: destination, expected_date, lines } = goods;
        let (source, destination) = (*source, *destination);
        let known = |node: u32| self.state.nodes.get(node).is_some_and(|node| !node.marks.gone);
        if source == destination || !known(source) || !known(destination) || self.state.recovery.is_fenced(source) {
            return Ok(0);
        }
        let (mut kept, mut units, mut taken) = (Vec::new(), Vec::new(), BTreeMap::new());
        let mut again = Vec::new();
        for (number, BroughtUnits { stock_key, quantity }) in (1..).zip(lines) {
            let ranged = [source, destination].iter().all(|node| self.state.check_ranged(*node, stock_key).is_ok());
            let key = stock_key.as_ref().and_then(|key| self.state.wire_key_index(key)).filter(|_| ranged);
            let Some(key) = key else { continue };
            let taken = taken.entry(key).or_insert(0);
            let free = self.state.keys.cell(key, source).map_or(0, |cell| cell.free()) - *taken;
            if free < *quantity {
                // Somebody was faster: others may have it.
                again.push((key, destination));
            }
            let quantity = (*quantity).min(free);
            if quantity > 0 {
                *taken += quantity;
                units.push(quantity);
                let line = TransferLine { line: number, quantity, stock_key: stock_key.clone(), ..Default::default() };
                kept.push(line);
            }
        }
        for (key, destination) in again {
            self.state.supply.fetched.look_at_cell(key, destination);
        }
        if kept.is_empty() {
            return Ok(0);
        }
        let incarnation = self.state.incarnation().map_or(0, |incarnation| incarnation.0);
        let transfer = Transfer {
            // Nobody else names transfers so: their names are drawn before they are logged.
            transfer_id: format!("pickups-{incarnation}-{}-{}-{n}", self.index, self.position),
            source_node: self.state.nodes.name(source),
            destination_node: self.state.nodes.name(destination),
            expected_date: expected_date.clone(),
            lines: kept,
            revision: 1,
            state: TransferState::Draft.into(),
            created_time_ms: self.state.log_time().0,
            called_back_from: String::new(),
            closed_time_ms: 0,
            created_by: self.principal.clone(),
            for_pickups: true,
        };
        // Too many are open. Others of this command may have been made already, so that this one is left out, not refused.
        if self.state.supply.transfers.check_new(&transfer.transfer_id).is_err() {
            return Ok(0);
        }
        let number = self.state.supply.next_document();
        self.put_transfer(number, transfer.clone());
        self.bind_transfer(number, &transfer, (source, destination), &units)?;
        Ok(units.iter().sum())
    }
}

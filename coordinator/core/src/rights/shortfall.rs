//! Shortfalls: a node has fewer units than it granted rights for. The coordinator breaks promises, latest first, by asking the node to cancel them
//! (transition 9).
//!
//! `cell` has already returned the free rights to the node; this module requests cancellations for the rest of the shortfall. The units of a broken
//! promise are sourced again only after the node's answer, because until then they may still ship.

use stockmesh_proto::common::v1::CancelReason;
use stockmesh_types::Quantity;

use crate::apply::{Stop, Tx};
use crate::records::{AllocationRecord, NONE};

impl Tx<'_> {
    /// Asks back the units that the cell owes, up to this command's limit. The rest stays in `shortfalls` for the next step. Returns the units asked.
    pub(crate) fn break_promises(&mut self, key: u32, node: u32) -> Result<Quantity, Stop> {
        let Some(cell) = self.state.keys.cell(key, node) else { return Ok(0) };
        let mut owed = cell.deficit();
        if owed == 0 && self.state.keys.shortfalls().is_empty() {
            return Ok(0);
        }
        // Reservations first, and substitutes for promises broken elsewhere.
        if owed > 0 && cell.held > 0 {
            owed -= self.release_holds(key, node, owed)?;
        }
        // Then work that the node does not have yet: it is promised elsewhere without asking.
        if owed > 0 && !self.state.orders.unheard().is_empty() {
            owed -= self.withdraw_owed(key, node, owed)?;
        }
        let mut next = self.state.keys.cell(key, node).map_or(NONE, |cell| cell.last_open);
        let mut asked = 0;
        let mut broken = Vec::new();
        while owed > 0 && next != NONE {
            let record = *self.state.orders.allocation(next);
            let units = record.unasked().min(owed);
            if units > 0 {
                if self.may_ask == 0 {
                    break;
                }
                self.may_ask -= 1;
                self.ask_back(next, units, CancelReason::PromiseBroken);
                broken.push(next);
                owed -= units;
                asked += units;
            }
            next = record.earlier_in_cell;
        }
        if asked > 0 {
            self.change_cell(key, node, |cell| cell.asked += asked)?;
        }
        for allocation in broken {
            self.fit_substitutes(allocation)?;
        }
        let held = self.state.keys.cell(key, node).is_some_and(|cell| cell.held > 0);
        self.state.keys.set_short(key, node, owed > 0 && (next != NONE || held));
        Ok(asked)
    }

    /// Asks the node of an allocation to cancel more units, for the customer or for a broken promise; 0: repeats the
    /// open request.
    pub(crate) fn ask_back(&mut self, allocation: u32, units: Quantity, reason: CancelReason) {
        self.state.orders.ask_back(allocation, units, reason);
        let AllocationRecord { node, line, .. } = *self.state.orders.allocation(allocation);
        let key = self.state.orders.line(line).key;
        // After a restore of the group the request goes out once the node has reported, behind the work itself.
        if !self.state.recovery.restore.is_unreported(node, key) {
            self.emit_cancellation(allocation, reason);
        }
    }
}

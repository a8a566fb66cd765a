//! End of orders: an order ends when none of its units is waiting or may still ship.
//!
//! An order's record counts its ordered units that are neither shipped nor cancelled. Units in excess of the order can be live too, after two people
//! accepted a double delivery or after a restore of the group. From feature level 4 on, excess units also count, line by line. At lower levels, an
//! order could end while such units were still live, or never end.
//! Must not know: the cause of excess units.

use stockmesh_types::Quantity;

use crate::State;
use crate::apply::Tx;
use crate::records::LineRecord;

impl State {
    /// Whether no unit of an order waits or may ship.
    pub(crate) fn is_over(&self, order: u32) -> bool {
        let open = self.orders.open_units(order);
        if self.feature_level() >= 4 { open <= 0 } else { open == 0 }
    }
}

impl Tx<'_> {
    /// Takes shipped or cancelled units off an order; the last ones close it.
    pub(crate) fn close_units(&mut self, order: u32, units: Quantity) {
        self.transfers.extend(self.state.supply.transfer_of_order(order));
        self.note_progress(order);
        if self.state.orders.close_units(order, units) {
            self.order_ended(order);
        }
    }

    /// Updates the count of a line's live units beyond the order.
    pub(crate) fn count_beyond(&mut self, line: u32) {
        if self.state.feature_level() >= 4 {
            let LineRecord { order, waiting, .. } = *self.state.orders.line(line);
            if self.state.orders.set_beyond(line, (-waiting).max(0)) {
                self.order_ended(order);
            }
        }
    }

    /// Notes that an order ended. Its holds and groups end after the command, which may still replace cancelled units.
    fn order_ended(&mut self, order: u32) {
        self.state.holds.reroutes.set_moved(order, false);
        if self.state.holds.is_on_hold(order) || self.state.holds.has_groups(order) {
            self.closed.push(order);
        }
    }
}

//! Substitutes: when a promise is broken, replacement units are reserved at other nodes at once. The original node may still ship, so the substitutes
//! become work only after that node has answered the request to cancel (transition 9).
//!
//! A substitute counts in `held` of its cell. Its quantity never exceeds the units of the broken promise that the original node may still cancel. The
//! substitute is freed if the original units ship after all, or are cancelled for the customer.

use stockmesh_proto::convert::allocation_id;
use stockmesh_proto::raft::v1::{ReserveSubstitutes, Substitute};
use stockmesh_types::{Quantity, Reason, Reject};

use crate::State;
use crate::answer::Answer;
use crate::apply::{Delivery, Stop, Tx};
use crate::rights::NewAllocation;
use crate::validate::MAX_CELLS;

impl State {
    /// Units of an allocation that should be reserved elsewhere, and are not.
    pub(crate) fn unsubstituted(&self, allocation: u32) -> Quantity {
        // A transfer names its source: no other node can stand in.
        if self.supply.transfer_of_order(self.orders.line(self.orders.allocation(allocation).line).order).is_some() {
            return 0;
        }
        let held: Quantity = self.recovery.broken.substitutes_of(allocation).map(|(_, units)| units).sum();
        if self.orders.line(self.orders.allocation(allocation).line).waiting < 0 {
            // More is live than is wanted: nobody needs a substitute.
            return -held;
        }
        let lacking = self.orders.allocation(allocation).breakable() - held;
        lacking - self.holds.reroutes.kept(allocation).min(lacking.max(0))
    }

    /// A broken promise of this stock key might be reserved elsewhere.
    pub(crate) fn wants_substitutes(&self, key: u32) -> bool {
        self.recovery.broken.wanting_of(key).next().is_some() && self.recovery.free_of(&self.keys[key]) > 0
    }
}

impl Tx<'_> {
    pub(crate) fn reserve_substitutes(&mut self, command: &ReserveSubstitutes) -> Result<Answer, Stop> {
        if command.substitutes.len() > MAX_CELLS {
            let message = format!("{} substitutes, and a command holds at most {MAX_CELLS}", command.substitutes.len());
            return Err(Reject::new(Reason::TooManyCells, message).field("substitutes").into());
        }
        if self.state.recovery.restore.waits() {
            return Err(super::restoring("promises wait for all of them").into());
        }
        let (mut reserved, mut left_out) = (0, 0);
        for substitute in &command.substitutes {
            let Some(allocation) = self.reservable(substitute)? else {
                left_out += 1;
                continue;
            };
            let Substitute { allocation: _, node_index: node, quantity } = *substitute;
            let key = self.state.orders.line(self.state.orders.allocation(allocation).line).key;
            self.hold(allocation, key, node, quantity)?;
            self.fit_substitutes(allocation)?;
            reserved += quantity;
        }
        Ok(Answer::SubstitutesReserved { reserved, left_out })
    }

    /// Returns the broken promise if enough of its units lack a substitute and the cell has the rights.
    fn reservable(&self, substitute: &Substitute) -> Result<Option<u32>, Reject> {
        let Substitute { allocation, node_index, quantity } = substitute;
        let id = allocation_id(allocation, "substitutes.allocation")?;
        let Some(index) = self.state.orders.allocation_index(id) else { return Ok(None) };
        let record = self.state.orders.allocation(index);
        let line = self.state.orders.line(record.line);
        let free = self.state.keys.cell(line.key, *node_index).map_or(0, |cell| cell.free());
        let holds = *quantity > 0
            && *quantity <= self.state.unsubstituted(index)
            && *quantity <= free
            && *node_index != record.node
            && !self.state.recovery.is_fenced(*node_index)
            && !(line.excludes && self.state.excludes(line, *node_index));
        Ok(holds.then_some(index))
    }

    pub(super) fn hold(&mut self, allocation: u32, key: u32, node: u32, units: Quantity) -> Result<(), Stop> {
        self.state.recovery.broken.hold(allocation, key, node, units);
        self.change_cell(key, node, |cell| cell.held += units)?;
        Ok(())
    }

    pub(super) fn free_substitute(
        &mut self,
        allocation: u32,
        key: u32,
        node: u32,
        units: Quantity,
    ) -> Result<(), Stop> {
        self.state.recovery.broken.let_go(allocation, key, node, units);
        self.change_cell(key, node, |cell| cell.held -= units)?;
        self.note_reroute(self.state.orders.line(self.state.orders.allocation(allocation).line).order);
        Ok(())
    }

    /// Frees substitutes in excess of the units that may still be cancelled, and notes whether more should be reserved.
    pub(crate) fn fit_substitutes(&mut self, allocation: u32) -> Result<(), Stop> {
        let record = *self.state.orders.allocation(allocation);
        if record.ask_broken == 0 && self.state.recovery.broken.is_empty() {
            return Ok(());
        }
        let key = self.state.orders.line(record.line).key;
        let mut beyond = -self.state.unsubstituted(allocation);
        while beyond > 0 {
            let Some((node, held)) = self.state.recovery.broken.substitutes_of(allocation).last() else { break };
            let units = held.min(beyond);
            self.free_substitute(allocation, key, node, units)?;
            beyond -= units;
        }
        self.note_wanting(allocation);
        Ok(())
    }

    /// Notes whether more should be reserved for a broken promise.
    pub(crate) fn note_wanting(&mut self, allocation: u32) {
        let key = self.state.orders.line(self.state.orders.allocation(allocation).line).key;
        let wants = self.state.unsubstituted(allocation) > 0;
        if !self.state.recovery.broken.set_wanting(key, allocation, wants) {
            return;
        }
        if wants {
            self.state.keys.stir(key).broken = self.index;
        }
        self.refresh_substitutable(key);
    }

    /// Releases a cell's held units for a shortfall: reservations first, then substitutes, before any promise is broken (transition 9). The result is
    /// the number of released units, which `change_cell` returns to the node.
    pub(crate) fn release_holds(&mut self, key: u32, node: u32, at_most: Quantity) -> Result<Quantity, Stop> {
        let mut released = self.lapse_reservations(key, node, at_most)?;
        // With the limit for units that are asked back: the next step goes on.
        while released < at_most && self.may_ask > 0 {
            self.may_ask -= 1;
            let Some((allocation, held)) = self.state.recovery.broken.held_at(key, node) else { break };
            let units = held.min(at_most - released);
            self.free_substitute(allocation, key, node, units)?;
            released += units;
            self.fit_substitutes(allocation)?;
        }
        Ok(released)
    }

    /// Turns the substitutes of a broken promise's cancelled units into work. Returns the units that had a substitute.
    pub(crate) fn open_substitutes(&mut self, allocation: u32, units: Quantity) -> Result<Quantity, Stop> {
        if units == 0 || self.state.recovery.broken.substitutes().is_empty() {
            return Ok(0);
        }
        let line = self.state.orders.allocation(allocation).line;
        let key = self.state.orders.line(line).key;
        let mut opened = 0;
        while opened < units {
            let Some((node, held)) = self.state.recovery.broken.substitutes_of(allocation).next() else { break };
            let quantity = held.min(units - opened);
            self.state.recovery.broken.let_go(allocation, key, node, quantity);
            let order = State::order_body(&self.state.orders[self.state.orders.line(line).order]);
            let delivery = Delivery::of(&order);
            self.open_held_allocation(&NewAllocation {
                line,
                node,
                quantity,
                order: (&order).into(),
                delivery: &delivery,
            })?;
            opened += quantity;
        }
        Ok(opened)
    }

    /// Notes whether a broken promise of this stock key might be reserved elsewhere.
    pub(crate) fn refresh_substitutable(&mut self, key: u32) {
        let wants = !self.state.recovery.broken.wanting().is_empty() && self.state.wants_substitutes(key);
        self.state.recovery.broken.set_substitutable(key, wants);
    }
}

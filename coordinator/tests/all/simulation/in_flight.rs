//! Tracks the leader's decisions that are not applied yet. They explain to the checker why an order may rightly get fewer units than were free.
//!
//! Two cases excuse an order's shortage, up to the number of units involved. First, a decision treats the units of earlier decisions as gone. An
//! earlier decision may then fail, because the same order came twice concurrently. In that case the later decisions got too few units. Second, a node
//! may grant units between a decision and its log entry. Those units go to the backorder queue, which by then holds the rest of the order.

/// Receiver of a command's outcome.
#[derive(Clone, Copy)]
pub enum For {
    Nobody,
    Supplier,
    Call(usize),
}

struct Decision {
    call: usize,
    item: usize,
    order: u32,
    units: i64,
    /// The item's granted rights at the time of the decision.
    granted: i64,
    /// Calls about the item that were decided since.
    beside: Vec<usize>,
}

/// Decisions in flight of one leader.
#[derive(Default)]
pub struct DecisionsInFlight(Vec<Decision>);

impl DecisionsInFlight {
    pub fn clear(&mut self) {
        self.0.clear();
    }

    /// Records that a call was decided with `units` units while `granted` rights were granted. A repeat of an order in flight holds nothing, because
    /// the leader decides it afterwards.
    pub fn add(&mut self, call: usize, (item, order): (usize, u32), units: i64, granted: i64) {
        if self.0.iter().any(|decision| (decision.item, decision.order) == (item, order)) {
            return;
        }
        self.0.iter_mut().filter(|decision| decision.item == item).for_each(|decision| decision.beside.push(call));
        self.0.push(Decision { call, item, order, units, granted, beside: vec![] });
    }

    /// Records that a decision was applied; `took`: it got its units. Returns the calls that this excuses, with their units. `granted` returns an
    /// item's current rights.
    pub fn applied(&mut self, call: usize, took: bool, granted: impl Fn(usize) -> i64) -> Vec<(usize, i64)> {
        let Some(Decision { item, units, granted: before, beside, .. }) = self.take(call) else { return vec![] };
        if took {
            let came = granted(item) - before;
            return if came > 0 { vec![(call, came)] } else { vec![] };
        }
        beside.into_iter().map(|call| (call, units)).collect()
    }

    /// Records that a decision's outcome is unknown. Later decisions are either lost with it, or follow it in the log.
    pub fn unknown(&mut self, call: usize) {
        self.take(call);
    }

    fn take(&mut self, call: usize) -> Option<Decision> {
        let at = self.0.iter().position(|decision| decision.call == call)?;
        Some(self.0.remove(at))
    }
}

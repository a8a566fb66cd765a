//! Units that decisions in flight hold or can't see. They explain why an order may get less than was free.
//!
//! A decision counts the units of earlier decisions as gone. When an earlier decision fails (the same order came twice concurrently), later
//! decisions got too few units. Units that are granted between a decision and its log entry go to the queue, which has the rest of the
//! order by then. Both cases excuse an order's shortage, up to that number of units.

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
    /// Rights of the item that it was decided with.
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

    /// A call was decided, with so many units, when so many rights were granted. A repeat of an order in flight holds nothing: the
    /// leader decides it afterwards.
    pub fn add(&mut self, call: usize, (item, order): (usize, u32), units: i64, granted: i64) {
        if self.0.iter().any(|decision| (decision.item, decision.order) == (item, order)) {
            return;
        }
        self.0.iter_mut().filter(|decision| decision.item == item).for_each(|decision| decision.beside.push(call));
        self.0.push(Decision { call, item, order, units, granted, beside: vec![] });
    }

    /// A decision was applied; `took`: with its units. Gives the calls that this excuses, with their units; `granted`
    /// tells the present rights of an item.
    pub fn applied(&mut self, call: usize, took: bool, granted: impl Fn(usize) -> i64) -> Vec<(usize, i64)> {
        let Some(Decision { item, units, granted: before, beside, .. }) = self.take(call) else { return vec![] };
        if took {
            let came = granted(item) - before;
            return if came > 0 { vec![(call, came)] } else { vec![] };
        }
        beside.into_iter().map(|call| (call, units)).collect()
    }

    /// A decision whose outcome is unknown. Later decisions are lost with it, or stand behind it in the log.
    pub fn unknown(&mut self, call: usize) {
        self.take(call);
    }

    fn take(&mut self, call: usize) -> Option<Decision> {
        let at = self.0.iter().position(|decision| decision.call == call)?;
        Some(self.0.remove(at))
    }
}

//! Tracks changes to recorded stock while a count is in progress.
//!
//! Must not know: the counted quantities.

use std::collections::BTreeSet;

use stockmesh_types::{MAX_QUANTITY, Quantity, StockKey};

use super::Draft;
use crate::site::records::{MAX_TRACE, Recorded};
use crate::site::{Condition, CountedLine};

impl Draft<'_> {
    /// Units on record for a line, as of now.
    pub(crate) fn expected_now(&mut self, subject: &CountedLine) -> Quantity {
        let CountedLine { stock_key, bin, lot } = subject;
        if bin.is_none() && lot.is_none() {
            return self.cell(stock_key).on_hand;
        }
        let held = self.site.held(stock_key, Condition::Sellable);
        let here =
            held.iter().filter(|(key, _)| (bin.is_none() || key.bin == *bin) && (lot.is_none() || key.lot == *lot));
        here.map(|(_, units)| units).sum::<Quantity>().min(MAX_QUANTITY)
    }

    /// Records the change of recorded stock on every line being counted. `seq` is this command's last entry.
    pub(super) fn trace_counts(&mut self, keys: &BTreeSet<StockKey>, seq: u64) {
        for key in keys {
            let lines: Vec<_> = self.state().site().lines_counting(key).copied().collect();
            for at in lines {
                let Some(mut line) = self.site.count_lines.get(&at).cloned() else { continue };
                let Some(subject) = CountedLine::of(&line) else { continue };
                let expected = self.expected_now(&subject);
                // No trace: nobody has begun to count it.
                if line.trace.last().is_none_or(|last| last.expected == expected) {
                    continue;
                }
                if line.trace.len() == MAX_TRACE {
                    line.trace.remove(0);
                }
                line.trace.push(Recorded { seq, expected });
                self.site.count_lines.put(at, line);
            }
        }
    }
}

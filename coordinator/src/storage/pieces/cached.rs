//! Tracks the seldom-read pieces that are still in the page cache. The newest stay there, because their orders are the likeliest to change.
//!
//! Limits: on Linux, all but about the latest 200,000 saved orders leave the cache, so their next read goes to the disk.

use std::collections::VecDeque;
use std::ops::Range;

/// Bytes that stay cached: some 200,000 orders.
const KEPT: u64 = 64 << 20;
/// Size at which a run ends. The kernel releases only whole blocks of pages, so a longer run leaves less behind.
const RUN: u64 = 4 << 20;

/// Runs of adjacent pieces, each with its pack's number; oldest first.
#[derive(Debug, Default)]
pub(super) struct Cached {
    runs: VecDeque<(u32, Range<u64>)>,
    bytes: u64,
}

impl Cached {
    /// Notes a write, and returns the runs to release now.
    pub fn add(&mut self, pack: u32, written: Range<u64>) -> Vec<(u32, Range<u64>)> {
        self.bytes += written.end - written.start;
        match self.runs.back_mut() {
            Some((of, run)) if (*of, run.end) == (pack, written.start) && run.end - run.start < RUN => {
                run.end = written.end;
            }
            _ => self.runs.push_back((pack, written)),
        }
        let mut released = Vec::new();
        while let Some(oldest) = self.runs.pop_front_if(|(_, run)| self.bytes - (run.end - run.start) >= KEPT) {
            self.bytes -= oldest.1.end - oldest.1.start;
            released.push(oldest);
        }
        released
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    #[test]
    fn the_oldest_runs_are_released_and_never_the_bytes_between_them() {
        let mut cached = Cached::default();
        // A list lies between the first two writes, and the third begins a pack.
        let first = [(0, 0..MIB), (0, 2 * MIB..3 * MIB), (1, 3 * MIB..4 * MIB)];
        let later = (4..72).map(|mib| (1, mib * MIB..(mib + 1) * MIB));
        let released: Vec<_> = first.into_iter().chain(later).flat_map(|(pack, run)| cached.add(pack, run)).collect();
        assert_eq!(released, [(0, 0..MIB), (0, 2 * MIB..3 * MIB), (1, 3 * MIB..7 * MIB)]);
        assert_eq!(cached.bytes, KEPT + MIB);
    }
}

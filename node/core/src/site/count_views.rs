//! User-facing views of counts.
//!
//! Must not know: cells.

use std::ops::Bound;

use stockmesh_proto::feed::v1::{CountState, StockCounted};
use stockmesh_proto::node::v1 as api;
use stockmesh_types::StockKey;

use super::Site;
use super::change::CountId;
use super::records::{Count, CountLine};
use super::views::{Page, page};

/// The API view of a count. A blind count hides the expected quantities while it is in progress.
pub(crate) fn count<'l>(id: CountId, count: &Count, lines: impl Iterator<Item = (u32, &'l CountLine)>) -> api::Count {
    let Count { state, scope, blind, reference, lines: _, requested_time_ms, requested_by, exception_id: _ } = count;
    let going_on = matches!(count.state(), CountState::Requested | CountState::Counting | CountState::Recount);
    let hidden = *blind && going_on;
    let line =
        |(n, line): (u32, &CountLine)| {
            let figure = line.figure.as_ref();
            let shown = |value: i64| if hidden { 0 } else { value };
            api::CountLine {
                line: n,
                stock_key: line.stock_key.clone(),
                bin: line.bin.clone(),
                lot: line.lot.clone(),
                has_figure: figure.is_some(),
                counted: figure.map_or(0, |figure| figure.counted),
                expected: shown(figure.map_or_else(
                    || line.trace.last().map_or(0, |recorded| recorded.expected),
                    |figure| figure.expected,
                )),
                variance: shown(figure.map_or(0, |figure| figure.counted - figure.expected)),
                position_seq: figure.map_or(0, |figure| figure.position_seq),
                attempts: line.attempts,
                counter: line.counters.last().cloned(),
                recount: line.recount,
                booked: line.booked,
            }
        };
    api::Count {
        count_id: id.to_string(),
        state: *state,
        scope: scope.clone(),
        blind: *blind,
        reference: reference.clone(),
        lines: lines.map(line).collect(),
        requested_time_ms: *requested_time_ms,
        requested_by: requested_by.clone(),
    }
}

/// The fact of a line's figure, without serial numbers.
pub(crate) fn counted((id, n): (CountId, u32), line: &CountLine) -> StockCounted {
    let figure = line.figure.clone().unwrap_or_default();
    StockCounted {
        count_id: id.to_string(),
        line: n,
        stock_key: line.stock_key.clone(),
        bin: line.bin.clone(),
        lot: line.lot.clone(),
        counted: figure.counted,
        expected: figure.expected,
        position_seq: figure.position_seq,
        entered: figure.entered,
        attempt: line.attempts,
        serials: Vec::new(),
        restated: false,
    }
}

impl Site {
    /// Up to `limit` open counts after `after`, without their lines, optionally filtered by state.
    #[must_use]
    pub fn list_counts(
        &self,
        after: Option<CountId>,
        limit: usize,
        state: Option<CountState>,
    ) -> Page<api::Count, CountId> {
        let start = after.map_or(Bound::Unbounded, Bound::Excluded);
        let wanted = |record: &Count| state.is_none_or(|state| record.state() == state);
        let found = self.counts.range((start, Bound::Unbounded)).filter(|(_, record)| wanted(record));
        page(found.map(|(id, record)| (*id, count(*id, record, std::iter::empty()))), limit)
    }

    /// Whether an open blind count has a line of these goods. It lasts through its review, which may end in a recount.
    #[must_use]
    pub fn is_counted_blind(&self, key: &StockKey) -> bool {
        self.lines_counting(key).any(|(id, _)| self.count(*id).is_some_and(|count| count.blind))
    }

    /// An open count with its lines.
    #[must_use]
    pub fn show_count(&self, id: CountId) -> Option<api::Count> {
        let record = self.count(id)?;
        let lines = self.count_lines.range((id, 0)..=(id, u32::MAX)).map(|((_, n), line)| (*n, line));
        Some(count(id, record, lines))
    }
}

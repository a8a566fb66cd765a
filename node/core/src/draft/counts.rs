//! Keeps counts in step with the record: a movement or a correction that a count has seen already takes effect once.
//!
//! An open count restates its line. A booked difference is reversed, and never more than that, so a wrong clock can't create stock.
//!
//! Must not know: commands.

use std::collections::BTreeSet;

use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{AdjustReason, StockAdjusted, StockCounted};
use stockmesh_types::{MAX_QUANTITY, Quantity, StockKey};

use super::Draft;
use crate::cell::Cell;
use crate::documents::BookedDifference;
use crate::site::correction::Corrected;
use crate::site::records::{MAX_TRACE, Recorded};
use crate::site::timeline::Timeline;
use crate::site::{Condition, CountLine, CountedLine, Label, UnitGroup, count_views};

/// Units that were sold beyond the record are deducted from whatever a count finds.
fn recorded(cell: &Cell) -> Quantity {
    cell.on_hand - cell.sold_ahead
}

fn push_bounded<T>(list: &mut Vec<T>, last: T) {
    if list.len() == MAX_TRACE {
        list.remove(0);
    }
    list.push(last);
}

impl Draft<'_> {
    /// Units on record for a line, as of now.
    pub(crate) fn expected_now(&mut self, subject: &CountedLine) -> Quantity {
        let CountedLine { stock_key, bin, lot } = subject;
        if bin.is_none() && lot.is_none() {
            return recorded(self.cell(stock_key));
        }
        let held = self.site.held(stock_key, Condition::Sellable);
        let here =
            held.iter().filter(|(key, _)| (bin.is_none() || key.bin == *bin) && (lot.is_none() || key.lot == *lot));
        here.map(|(_, units)| units).sum::<Quantity>().min(MAX_QUANTITY)
    }

    /// A new line, whose timeline begins now: an offline handheld may count it before the count is started.
    pub(crate) fn new_count_line(&mut self, subject: &CountedLine) -> CountLine {
        CountLine { timeline: Some(Timeline::new(self.expected_now(subject))), ..subject.record() }
    }

    /// Places a change that names no units in the bins and lots where open counts have found such a difference. Empty: anywhere.
    pub(crate) fn where_counted(&mut self, key: &StockKey, delta: Quantity) -> Vec<UnitGroup> {
        let (mut groups, mut left) = (Vec::new(), delta.abs());
        for at in self.state().site().lines_counting(key) {
            let Some(line) = self.site.count_lines.get(at) else { continue };
            let differs = line.variance() * delta.signum();
            let Some(subject) = CountedLine::of(line) else { continue };
            let room = if delta < 0 {
                self.expected_now(&subject)
            } else {
                // Whoever finds units names their lot.
                if subject.lot.is_none() && self.site.bins.get(&subject.bin).is_some() { left } else { 0 }
            };
            let units = left.min(differs).min(room);
            if units > 0 && !(subject.bin.is_none() && subject.lot.is_none()) {
                left -= units;
                groups.push(UnitGroup { lot: subject.lot, bin: subject.bin, ..UnitGroup::plain(units) });
            }
        }
        if left > 0 && !groups.is_empty() {
            groups.push(UnitGroup::plain(left));
        }
        groups
    }

    /// Records the change of recorded stock on every line being counted, and restates the figures that have seen it.
    pub(super) fn trace_counts(&mut self, keys: &BTreeSet<StockKey>) {
        let mut changed = Vec::new();
        for at in keys.iter().flat_map(|key| self.state.site().lines_counting(key)).copied().collect::<Vec<_>>() {
            let Some(mut line) = self.site.count_lines.get(&at).cloned() else { continue };
            let Some(subject) = CountedLine::of(&line) else { continue };
            let expected = self.expected_now(&subject);
            let delta = line.timeline.as_mut().map_or(0, |timeline| timeline.note(expected, self.happened_ms));
            if let Some(figure) = line.figure.as_mut().filter(|_| !line.booked) {
                let is_earlier = self.happened_ms < self.meta.time.0 && self.happened_ms <= figure.time_ms;
                let before = figure.expected;
                if is_earlier {
                    figure.expected += delta;
                } else if let Some(kind) = self.correction {
                    kind.restate(figure, delta);
                }
                if figure.expected != before {
                    self.say(Fact::StockCounted(StockCounted { restated: true, ..count_views::counted(at, &line) }));
                }
            }
            changed.push((at, line, expected, delta));
        }
        let seq = self.state.position() + self.facts.len() as u64;
        for (at, mut line, expected, delta) in changed {
            // No trace: nobody has begun to count it.
            if line.trace.last().is_some_and(|last| last.expected != expected) {
                push_bounded(&mut line.trace, Recorded { seq, expected });
            }
            if let Some(kind) = self.correction.filter(|_| delta != 0) {
                let corrected = Corrected { kind: kind.into(), delta, time_ms: self.happened_ms, seq };
                push_bounded(&mut line.corrections, corrected);
            }
            self.site.count_lines.put(at, line);
        }
    }

    /// Reverses the booked differences that this command's movements explain. Idempotent, because a reversal offsets its movement.
    pub(super) fn offset_late_movements(&mut self, keys: &[StockKey]) {
        for key in keys {
            let moved = self.moved(key);
            if moved != 0 {
                self.offset(key, moved, self.happened_ms, None);
            }
        }
    }

    /// This command's change of the record so far.
    fn moved(&mut self, key: &StockKey) -> Quantity {
        recorded(self.cell(key)) - self.state.cell(key).map_or(0, recorded)
    }

    /// Whether the goods that this command receives may be a recent count's gain. If they are exactly as many, the gain is reversed.
    pub(crate) fn offset_recent_gains(&mut self, key: &StockKey) -> bool {
        let (wire, came, came_ms) = (Some(key.into()), self.moved(key), self.happened_ms);
        let is_recent = |of: &&mut BookedDifference| {
            came > 0 && of.stock_key == wire && of.time_ms < came_ms && came_ms < of.recent_until_ms
        };
        let mut is_in_doubt = false;
        self.edit_notes(&key.item, |draft, notes| {
            let gains: Vec<_> = notes.differences.iter_mut().filter(is_recent).collect();
            let is_same = gains.iter().map(|gain| -gain.lost).sum::<Quantity>() == came;
            for gain in gains {
                (is_in_doubt, gain.recent_until_ms) = (true, 0);
                if is_same && draft.reverse_difference(key, gain, gain.lost, None).is_some() {
                    gain.lost = 0;
                }
            }
            notes.differences.retain(|booked| booked.lost != 0);
        });
        is_in_doubt
    }

    /// Reverses the differences that were counted since a time, as far as a movement explains them. Units for a `sale`, which is still to be
    /// booked, come back outside the bins, where it takes them first.
    pub(crate) fn offset(&mut self, key: &StockKey, mut moved: Quantity, since_ms: i64, sale: Option<&str>) {
        let wire = Some(key.into());
        self.edit_notes(&key.item, |draft, notes| {
            for booked in notes.differences.iter_mut().filter(|of| of.stock_key == wire && since_ms <= of.time_ms) {
                let delta = (-moved).clamp(booked.lost.min(0), booked.lost.max(0));
                if delta != 0 && draft.reverse_difference(key, booked, delta, sale).is_some() {
                    booked.lost -= delta;
                    moved += delta;
                }
            }
            notes.differences.retain(|booked| booked.lost != 0);
        });
    }

    /// `None`: the units don't fit, or have left, and the difference stands.
    fn reverse_difference(
        &mut self,
        key: &StockKey,
        booked: &BookedDifference,
        delta: Quantity,
        sale: Option<&str>,
    ) -> Option<()> {
        let group = UnitGroup { lot: Label::new(&booked.lot, "lot").ok()?, ..UnitGroup::plain(delta.abs()) };
        let units = if delta > 0 {
            let bin = Label::new(&booked.bin, "bin").ok();
            let bin = bin.filter(|bin| sale.is_none() && self.site.bins.get(bin).is_some());
            let units = vec![UnitGroup { bin: bin.unwrap_or_else(Label::none), ..group }];
            self.fits(key, delta).ok()?;
            self.put_units(key, Condition::Sellable, &units).ok()?;
            units
        } else {
            self.take_as_said(key, Condition::Sellable, -delta, &[group]).ok()?
        };
        self.cell(key).correct(delta);
        let part = format!("late-{}", self.issue().n);
        self.say(Fact::StockAdjusted(StockAdjusted {
            adjustment_id: self.part_id(&booked.count_id, part),
            stock_key: Some(key.into()),
            delta,
            reason: AdjustReason::Count.into(),
            reference: sale.unwrap_or_default().to_owned(),
            entered: None,
            units: UnitGroup::to_wire(&units),
            count_id: booked.count_id.clone(),
        }));
        Some(())
    }
}

//! Results of the requests: counts and latency, in total and over time. Latency counts from the intended start.
//!
//! Must not know: clocks, the network, limits.

use std::collections::BTreeMap;

use hdrhistogram::Histogram;

use super::schedule::Ask;

/// Columns of a chart over time, at most.
const COLUMNS: u64 = 240;
/// The longest latency that histograms distinguish, microseconds.
const LONGEST_US: u64 = 600_000_000;

/// Kinds of requests, as reports name them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// An order placed.
    Place,
    /// An order sent again.
    Repeat,
    /// A cancellation.
    Cancel,
    /// An order looked up.
    LookUp,
    /// An availability read.
    Read,
    /// Units reserved for a cart.
    FillCart,
    /// A cart's reservation extended.
    ExtendCart,
    /// An order made of a cart.
    OrderCart,
    /// A sale over a counter.
    Sell,
    /// A delivery booked in.
    Receive,
    /// Recorded stock corrected.
    Correct,
    /// Goods taken back and inspected.
    Return,
}

impl Kind {
    /// All of them.
    pub const ALL: [Self; 12] = [
        Self::Place,
        Self::Repeat,
        Self::Cancel,
        Self::LookUp,
        Self::Read,
        Self::FillCart,
        Self::ExtendCart,
        Self::OrderCart,
        Self::Sell,
        Self::Receive,
        Self::Correct,
        Self::Return,
    ];

    /// For people.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Place => "orders placed",
            Self::Repeat => "orders repeated",
            Self::Cancel => "cancellations",
            Self::LookUp => "orders looked up",
            Self::Read => "availability reads",
            Self::FillCart => "carts filled",
            Self::ExtendCart => "carts extended",
            Self::OrderCart => "carts ordered",
            Self::Sell => "counter sales",
            Self::Receive => "receipts",
            Self::Correct => "stock corrections",
            Self::Return => "returns",
        }
    }

    /// Of a request.
    #[must_use]
    pub fn of(ask: Ask) -> Self {
        match ask {
            Ask::Place(_) => Self::Place,
            Ask::Repeat(_) => Self::Repeat,
            Ask::Cancel(_) => Self::Cancel,
            Ask::LookUp(_) => Self::LookUp,
            Ask::Read(..) => Self::Read,
            Ask::FillCart(_) => Self::FillCart,
            Ask::ExtendCart(_) => Self::ExtendCart,
            Ask::OrderCart(_) => Self::OrderCart,
            Ask::Sell(_) => Self::Sell,
            Ask::Receive(_) => Self::Receive,
            Ask::Correct(_) => Self::Correct,
            Ask::Return(_) => Self::Return,
        }
    }
}

/// How a request ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum End {
    /// Done.
    Done,
    /// Answered with a business refusal.
    Refused(String),
    /// Turned away, or not answered in time, and why.
    Failed(String),
    /// An impossible answer, such as a repeat that had an effect.
    Wrong(String),
}

/// Counts and latency of one kind.
#[derive(Clone, Debug)]
pub struct Figures {
    /// Intended in the measured time.
    pub offered: u64,
    /// Done.
    pub done: u64,
    /// Refused by the business.
    pub refused: u64,
    /// Turned away or not answered.
    pub failed: u64,
    /// Latency of done and refused requests, from the intended start, microseconds.
    pub latency_us: Histogram<u64>,
}

impl Figures {
    /// Latency at a quantile from 0 to 1, milliseconds.
    #[must_use]
    pub fn ms(&self, quantile: f64) -> f64 {
        self.latency_us.value_at_quantile(quantile) as f64 / 1e3
    }
}

/// An interval of the measured time.
#[derive(Clone, Debug)]
pub struct Column {
    /// Orders intended, of any outcome.
    pub offered: u64,
    /// Orders answered in the interval, whenever they were intended.
    pub placed: u64,
    /// Requests of any kind that failed in the interval.
    pub failed: u64,
    /// Latency of orders intended in the interval, from the intended start, microseconds.
    pub latency_us: Histogram<u64>,
}

/// Everything that is measured.
#[derive(Clone, Debug)]
pub struct Measured {
    /// Start of the measured time, microseconds from the beginning.
    from_us: u64,
    /// Length of a column, microseconds.
    pub column_us: u64,
    /// By kind.
    pub kinds: BTreeMap<Kind, Figures>,
    /// Latency of requests answered since [`Self::take_lately`], warm-up included, microseconds.
    lately: BTreeMap<Kind, Histogram<u64>>,
    /// Over time.
    pub columns: Vec<Column>,
    /// Refusals and failures by message.
    pub reasons: BTreeMap<String, u64>,
    /// Impossible answers.
    pub wrong: BTreeMap<String, u64>,
    /// A sample of acknowledged order numbers, warm-up included, to look up at the end.
    pub acknowledged: Vec<u64>,
    /// One acknowledged order in this many is kept.
    keep_every: u64,
}

/// Acknowledged orders that are kept, at most.
const KEPT: usize = 400;
/// Maximum distinct reasons, because server messages may contain ids.
const REASONS: usize = 64;

fn count(of: &mut BTreeMap<String, u64>, what: String) {
    let what = if of.len() < REASONS || of.contains_key(&what) { what } else { "others".to_owned() };
    *of.entry(what).or_default() += 1;
}

impl Measured {
    /// Measures from `from_us` for `length_us`.
    ///
    /// # Errors
    /// None in practice: the bounds of the histograms are constants.
    pub fn new(from_us: u64, length_us: u64) -> anyhow::Result<Self> {
        // Whole seconds, so that a column is a rate that people know.
        let column_us = (length_us / COLUMNS).max(1).next_multiple_of(1_000_000);
        let columns = usize::try_from(length_us.div_ceil(column_us).max(1))?;
        let coarse = Histogram::new_with_bounds(1, LONGEST_US, 2)?;
        let column = Column { offered: 0, placed: 0, failed: 0, latency_us: coarse };
        let fine = Histogram::new_with_bounds(1, LONGEST_US, 3)?;
        let figures = Figures { offered: 0, done: 0, refused: 0, failed: 0, latency_us: fine };
        Ok(Self {
            from_us,
            column_us,
            kinds: Kind::ALL.into_iter().map(|kind| (kind, figures.clone())).collect(),
            lately: BTreeMap::new(),
            columns: vec![column; columns],
            reasons: BTreeMap::new(),
            wrong: BTreeMap::new(),
            acknowledged: Vec::new(),
            keep_every: 1,
        })
    }

    fn column(&mut self, at_us: u64) -> Option<&mut Column> {
        let column = at_us.checked_sub(self.from_us)? / self.column_us;
        self.columns.get_mut(usize::try_from(column).ok()?)
    }

    /// Records a request's intended start and its end.
    pub fn note(&mut self, kind: Kind, intended_us: u64, ended_us: u64, end: End) {
        let is_order = kind == Kind::Place;
        let latency_us = ended_us.saturating_sub(intended_us).max(1);
        if matches!(end, End::Done | End::Refused(_)) {
            let empty = || Histogram::new_from(&self.columns[0].latency_us);
            self.lately.entry(kind).or_insert_with(empty).saturating_record(latency_us);
        }
        if intended_us < self.from_us {
            return;
        }
        let (placed, failed) = (u64::from(is_order && end == End::Done), u64::from(matches!(end, End::Failed(_))));
        if is_order && let Some(column) = self.column(intended_us) {
            column.offered += 1;
            column.latency_us.saturating_record(latency_us);
        }
        if let Some(column) = self.column(ended_us) {
            column.placed += placed;
            column.failed += failed;
        }
        if let Some(figures) = self.kinds.get_mut(&kind) {
            figures.offered += 1;
            match end {
                End::Done => figures.done += 1,
                End::Refused(_) => figures.refused += 1,
                End::Failed(_) => figures.failed += 1,
                End::Wrong(_) => {}
            }
            if matches!(end, End::Done | End::Refused(_)) {
                figures.latency_us.saturating_record(latency_us);
            }
        }
        match end {
            End::Done => {}
            End::Refused(why) | End::Failed(why) => count(&mut self.reasons, why),
            End::Wrong(what) => count(&mut self.wrong, what),
        }
    }

    /// Records an acknowledged order. When too many are kept, every second order is dropped.
    pub fn keep(&mut self, number: u64) {
        if number.is_multiple_of(self.keep_every) {
            self.acknowledged.push(number);
        }
        if self.acknowledged.len() > KEPT {
            self.keep_every *= 2;
            self.acknowledged.retain(|number| number.is_multiple_of(self.keep_every));
        }
    }

    /// Latency by kind of the requests answered since the last call.
    pub fn take_lately(&mut self) -> BTreeMap<Kind, Histogram<u64>> {
        std::mem::take(&mut self.lately)
    }

    /// Of one kind.
    #[must_use]
    pub fn of(&self, kind: Kind) -> &Figures {
        // Every kind is there from the beginning.
        &self.kinds[&kind]
    }

    /// Percentage of all requests that failed.
    #[must_use]
    pub fn failed_percent(&self) -> f64 {
        let sum = |part: fn(&Figures) -> u64| self.kinds.values().map(part).sum::<u64>() as f64;
        sum(|figures| figures.failed) * 100.0 / sum(|figures| figures.offered).max(1.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn latency_counts_from_the_intended_start_and_warm_up_does_not_count() {
        let mut measured = Measured::new(1_000_000, 2_000_000).unwrap();
        measured.note(Kind::Place, 500_000, 1_500_000, End::Done);
        assert_eq!(measured.of(Kind::Place).offered, 0);
        // Meant for second 1, sent who knows when, answered in second 2.
        measured.note(Kind::Place, 1_200_000, 2_700_000, End::Done);
        measured.note(Kind::Place, 2_100_000, 2_200_000, End::Failed("UNAVAILABLE".into()));
        measured.note(Kind::Read, 2_100_000, 2_101_000, End::Done);
        let orders = measured.of(Kind::Place);
        assert_eq!((orders.offered, orders.done, orders.failed), (2, 1, 1));
        assert!((orders.ms(1.0) - 1_500.0).abs() < 2.0);
        let columns: Vec<_> = measured.columns.iter().map(|one| (one.offered, one.placed, one.failed)).collect();
        assert_eq!(columns, [(1, 0, 0), (1, 1, 1)]);
        assert!((measured.failed_percent() - 100.0 / 3.0).abs() < 0.01);
        assert_eq!(measured.reasons, BTreeMap::from([("UNAVAILABLE".to_owned(), 1)]));
    }

    #[test]
    fn long_runs_have_few_columns_and_reasons() {
        let measured = Measured::new(0, 24 * 3_600_000_000).unwrap();
        assert!(measured.columns.len() <= 240 && measured.column_us.is_multiple_of(1_000_000));
        let mut reasons = BTreeMap::new();
        (0..1_000).for_each(|n| count(&mut reasons, format!("order {n}")));
        assert_eq!((reasons.len(), reasons["others"]), (REASONS + 1, 1_000 - REASONS as u64));
        let mut measured = measured;
        (0..100_000).for_each(|number| measured.keep(number));
        assert!((KEPT / 4..=KEPT).contains(&measured.acknowledged.len()), "{}", measured.acknowledged.len());
    }
}

//! Decides whether a load test stayed within each limit that its scenario states.
//!
//! Must not know: the network, and how verdicts are reported.

use super::measure::{Kind, Measured};
use super::scenario::Limits;

/// One limit, and the value that was reached.
#[derive(Clone, Debug, PartialEq)]
pub struct Verdict {
    /// Limited figure, with its unit.
    pub what: String,
    /// The limit.
    pub limit: f64,
    /// Value that was reached.
    pub reached: f64,
    /// It holds.
    pub passed: bool,
}

/// A verdict on each limit that the scenario states.
#[must_use]
pub fn verdicts(limits: &Limits, measured: &Measured) -> Vec<Verdict> {
    let (orders, reads) = (measured.of(Kind::Place), measured.of(Kind::Read));
    let achieved = orders.done as f64 * 100.0 / orders.offered.max(1) as f64;
    let Limits { p50_ms, p99_ms, p999_ms, read_p99_ms, counter_p99_ms, failed_percent, achieved_percent } = limits;
    let at_most = [
        ("orders, p50, ms", p50_ms, orders.ms(0.5)),
        ("orders, p99, ms", p99_ms, orders.ms(0.99)),
        ("orders, p99.9, ms", p999_ms, orders.ms(0.999)),
        ("availability reads, p99, ms", read_p99_ms, reads.ms(0.99)),
        ("counter sales, p99, ms", counter_p99_ms, measured.of(Kind::Sell).ms(0.99)),
        ("requests failed, %", failed_percent, measured.failed_percent()),
    ];
    let at_most = at_most.into_iter().map(|(what, limit, reached)| (what, limit, reached, true));
    let at_least = std::iter::once(("orders placed of those offered, %", achieved_percent, achieved, false));
    let judge = |(what, limit, reached, is_most): (&str, &Option<f64>, f64, bool)| {
        let limit = (*limit)?;
        let passed = if is_most { reached <= limit } else { reached >= limit };
        Some(Verdict { what: what.to_owned(), limit, reached, passed })
    };
    at_most.chain(at_least).filter_map(judge).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::measure::End;

    #[test]
    fn limits_are_judged_and_those_not_stated_are_not() {
        let mut measured = Measured::new(0, 1_000_000).unwrap();
        for n in 0..99 {
            measured.note(Kind::Place, n, n + 10_000, End::Done);
        }
        measured.note(Kind::Place, 0, 900_000, End::Failed("UNAVAILABLE".into()));
        let limits =
            Limits { p99_ms: Some(20.0), failed_percent: Some(0.5), achieved_percent: Some(99.0), ..Limits::default() };
        let judged: Vec<(String, bool)> =
            verdicts(&limits, &measured).into_iter().map(|verdict| (verdict.what, verdict.passed)).collect();
        let expected =
            [("orders, p99, ms", true), ("requests failed, %", false), ("orders placed of those offered, %", true)];
        assert_eq!(judged, expected.map(|(what, passed)| (what.to_owned(), passed)));
    }
}

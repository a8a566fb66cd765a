//! The days on which the stock of waiting order lines is expected, and when a change of such a day is news to the customer.
//!
//! Must not know: where the days are kept.

use std::collections::BTreeMap;

use stockmesh_proto::coordinator::v1::Expectation;

use super::Written;

/// An order line that waits for stock. Days are YYYY-MM-DD; empty: no stock is expected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Backorder {
    /// Line.
    pub line: u32,
    /// The first day that was known, which the customer saw on the order's page.
    pub first_day: String,
    /// The day on which the last of its stock is expected now.
    pub day: String,
    /// Since when `day` holds, milliseconds since 1970-01-01T00:00:00Z.
    pub since_ms: i64,
}

impl Backorder {
    /// Whether the day is later than the customer knows, became unknown, or is known again.
    pub(super) fn is_news(&self, written: &[Written]) -> bool {
        let said = written.iter().rev().find_map(|one| expected_days_of(&one.days).remove(&self.line));
        match said.as_deref().unwrap_or(&self.first_day) {
            "" => !self.day.is_empty(),
            said => self.day.is_empty() || self.day.as_str() > said,
        }
    }
}

/// The day on which the last of a line's stock is expected; empty: none is. `None`: the stock has arrived, and a promise follows.
#[must_use]
pub fn expected_day(expectations: &[Expectation]) -> Option<String> {
    let days = expectations.iter().filter(|one| !one.inbound_id.is_empty()).map(|one| &one.expected_date);
    days.max().cloned().or_else(|| expectations.is_empty().then(String::new))
}

/// Expected days, as they follow the delivery days in [`Written::days`].
pub(super) fn text_of(backorders: &[&Backorder]) -> String {
    let known = backorders.iter().filter(|one| !one.first_day.is_empty());
    known.map(|one| format!(" {}~{}", one.line, one.day)).collect::<Vec<_>>().concat()
}

/// Parses the expected days stated in a message, by line.
#[must_use]
pub fn expected_days_of(text: &str) -> BTreeMap<u32, String> {
    let read = |part: &str| part.split_once('~').and_then(|(line, day)| Some((line.parse().ok()?, day.to_owned())));
    text.split_whitespace().filter_map(read).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stock_that_has_arrived_has_no_expected_day() {
        let of = |inbound: &str, day: &str| Expectation {
            inbound_id: inbound.into(),
            expected_date: day.into(),
            ..Expectation::default()
        };
        let (arrived, first, second) = (of("", "2027-03-01"), of("po/1", "2027-01-10"), of("po/2", "2027-02-01"));
        assert_eq!(expected_day(&[arrived.clone(), first, second]).as_deref(), Some("2027-02-01"));
        assert_eq!((expected_day(&[arrived]), expected_day(&[])), (None, Some(String::new())));
    }
}

//! Changes that a supplier asks for, and their effect on waiting customers.
//!
//! Must not know: who decides on them.

use serde::{Deserialize, Serialize};
use stockmesh_office_proto::v1::{Purchase, PurchaseLine};

use crate::purchases::due_date;

/// A request for one line. It holds only what differs, so accepting it keeps the buyer's own changes to the rest.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LineChange {
    /// Number within the order.
    pub line: u32,
    /// Base units in all, with those delivered.
    pub quantity: Option<i64>,
    /// Delivery date, ISO 8601.
    pub date: Option<String>,
}

/// Harm to the customer orders that wait for a line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Impact {
    /// Their goods arrive on this later day.
    Later(String),
    /// Together they lack this many units.
    Short(i64),
}

impl LineChange {
    /// The order's line; `None`: it has been removed.
    #[must_use]
    pub fn line_in<'a>(&self, order: &'a Purchase) -> Option<&'a PurchaseLine> {
        order.lines.iter().find(|line| line.line == self.line)
    }

    /// The part that differs from the order as it stands; `None`: nothing does.
    #[must_use]
    pub fn against(&self, order: &Purchase) -> Option<Self> {
        let line = self.line_in(order)?;
        let quantity = self.quantity.filter(|quantity| *quantity != line.quantity);
        let is_coming = quantity.unwrap_or(line.quantity) > line.received;
        let date = self.date.clone().filter(|date| is_coming && date != due_date(order, line));
        (quantity.is_some() || date.is_some()).then_some(Self { line: self.line, quantity, date })
    }

    /// The worse effect on customers who wait for `claimed` units of the line.
    #[must_use]
    pub fn impact(&self, order: &Purchase, claimed: i64) -> Option<Impact> {
        let line = self.line_in(order).filter(|_| claimed > 0)?;
        match self.quantity.map(|quantity| claimed - (quantity - line.received).max(0)) {
            Some(short @ 1..) => Some(Impact::Short(short)),
            _ => self.date.clone().filter(|date| date.as_str() > due_date(order, line)).map(Impact::Later),
        }
    }
}

/// Whether the changes leave no line, so that accepting them cancels the order.
#[must_use]
pub fn drops_all(order: &Purchase, changes: &[LineChange]) -> bool {
    let is_dropped =
        |line: &PurchaseLine| changes.iter().any(|change| (change.line, change.quantity) == (line.line, Some(0)));
    order.lines.iter().all(is_dropped)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_later_date_or_too_few_units_harm_customers() {
        let line = PurchaseLine { line: 1, quantity: 100, received: 20, ..PurchaseLine::default() };
        let order = Purchase { expected_date: "2027-02-10".into(), lines: vec![line], ..Purchase::default() };
        let change = |quantity, date: &str| LineChange { line: 1, quantity: Some(quantity), date: Some(date.into()) };
        assert_eq!(change(100, "2027-02-10").against(&order), None);
        assert_eq!(change(20, "2027-03-01").against(&order).unwrap().date, None, "nothing more is coming");
        for (quantity, date, claimed, impact) in [
            (100, "2027-02-11", 30, Some(Impact::Later("2027-02-11".into()))),
            (100, "2027-02-11", 0, None),
            (50, "2027-02-09", 30, None),
            (49, "2027-02-11", 30, Some(Impact::Short(1))),
        ] {
            assert_eq!(change(quantity, date).impact(&order, claimed), impact);
        }
    }
}

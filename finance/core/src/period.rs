//! Accounting periods: calendar months.

use std::fmt;

use serde::{Deserialize, Serialize};
use stockmesh_types::{BusinessDate, Reason, Reject};

/// A calendar month, written `2026-01`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Period {
    /// Months since the year 0.
    months: i64,
}

impl Period {
    /// The period of a day.
    #[must_use]
    pub fn of(day: BusinessDate) -> Self {
        let (year, month, _) = day.civil();
        Self { months: year * 12 + month - 1 }
    }

    /// Reads `2026-01`.
    ///
    /// # Errors
    /// [`Reason::InvalidDate`].
    pub fn parse(text: &str) -> Result<Self, Reject> {
        let day = BusinessDate::parse(&format!("{text}-01"));
        day.map(Self::of).map_err(|_| {
            let shown: String = text.chars().take(40).collect();
            Reject::new(Reason::InvalidDate, format!("period {shown:?} is not a month of the form 2026-11"))
        })
    }

    /// Its first day.
    #[must_use]
    pub fn first_day(self) -> BusinessDate {
        let text = format!("{self}-01");
        // Years of four digits come from dates that were read; others are beyond any calendar of business.
        BusinessDate::parse(&text).unwrap_or(BusinessDate::from_days(0))
    }

    /// Its last day.
    #[must_use]
    pub fn last_day(self) -> BusinessDate {
        self.next().first_day().plus_days(-1)
    }

    /// The next period.
    #[must_use]
    pub fn next(self) -> Self {
        Self { months: self.months + 1 }
    }

    /// The period so many months later.
    #[must_use]
    pub fn plus(self, months: i64) -> Self {
        Self { months: self.months + months }
    }

    /// The first month of the span that has this one, where spans of `months` follow each other and one begins in `first_month` (1 to 12).
    #[must_use]
    pub fn span_start(self, months: u32, first_month: u32) -> Self {
        self.plus(-(self.months - (i64::from(first_month) - 1)).rem_euclid(i64::from(months.max(1))))
    }

    /// The previous period.
    #[must_use]
    pub fn previous(self) -> Self {
        Self { months: self.months - 1 }
    }
}

/// The same day of a later month, or that month's last day.
#[must_use]
pub fn months_after(day: BusinessDate, months: i64) -> BusinessDate {
    let month = Period::of(day).plus(months);
    month.first_day().plus_days(day.civil().2 - 1).min(month.last_day())
}

impl fmt::Display for Period {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:04}-{:02}", self.months.div_euclid(12), self.months.rem_euclid(12) + 1)
    }
}

impl TryFrom<String> for Period {
    type Error = Reject;
    fn try_from(text: String) -> Result<Self, Reject> {
        Self::parse(&text)
    }
}

impl From<Period> for String {
    fn from(period: Period) -> Self {
        period.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn months_have_their_days() {
        for (text, first, last, next) in [
            ("2026-01", "2026-01-01", "2026-01-31", "2026-02"),
            ("2024-02", "2024-02-01", "2024-02-29", "2024-03"),
            ("2026-12", "2026-12-01", "2026-12-31", "2027-01"),
        ] {
            let period = Period::parse(text).unwrap();
            assert_eq!(period.first_day().to_string(), first);
            assert_eq!(period.last_day().to_string(), last);
            assert_eq!(period.next().to_string(), next);
            assert_eq!(period.next().previous(), period);
            assert_eq!(Period::of(BusinessDate::parse(last).unwrap()), period);
        }
        for wrong in ["", "2026", "2026-13", "2026-1", "2026-01-01"] {
            assert_eq!(Period::parse(wrong).unwrap_err().reason, Reason::InvalidDate, "{wrong:?}");
        }
    }
}

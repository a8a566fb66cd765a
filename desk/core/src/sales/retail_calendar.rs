//! The 4-4-5 calendar of sales reports: years of 52 or 53 whole weeks, in twelve periods of four or five. Like periods then have like weekdays.
//!
//! Must not know: sales, the months of the books.

use stockmesh_types::BusinessDate;

/// The rules of a retail calendar.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RetailCalendar {
    /// The period of each quarter that has five weeks, 1 to 3: 3 is 4-4-5.
    pub long_period: i64,
    /// Last day of a week: 1 is Monday, 7 is Sunday.
    pub last_weekday: i64,
    /// Month in which the year ends, 1 to 12.
    pub last_month: i64,
    /// The year ends on that weekday nearest to the month's end, and not on its last one within the month.
    pub ends_nearest: bool,
    /// The period that takes week 53, 1 to 12.
    pub leap_period: i64,
}

impl Default for RetailCalendar {
    fn default() -> Self {
        Self { long_period: 3, last_weekday: 6, last_month: 1, ends_nearest: true, leap_period: 12 }
    }
}

impl RetailCalendar {
    /// The last day of the year that ends with the last month of a calendar year, in days since 1970-01-01; `None`: there is no such year.
    fn year_end(self, year: i64) -> Option<i64> {
        let (year, month) = if self.last_month == 12 { (year + 1, 1) } else { (year, self.last_month + 1) };
        let month_end = BusinessDate::parse(&format!("{year:04}-{month:02}-01")).ok()?.days() - 1;
        // 1970-01-01 was a Thursday.
        let since = (month_end + 4 - self.last_weekday).rem_euclid(7);
        Some(month_end - since + if self.ends_nearest && since > 3 { 7 } else { 0 })
    }

    /// The year that a day is in, named by the calendar year of its last month.
    #[must_use]
    pub fn year_of(self, day: BusinessDate) -> i64 {
        let year = day.civil().0;
        (year - 1..=year)
            .find(|year| self.year_end(*year).is_some_and(|end| end >= day.days()))
            .unwrap_or_else(|| year + if self.year_end(year + 1).is_some_and(|end| end < day.days()) { 2 } else { 1 })
    }

    /// The first and last day of each period of a year; empty: there is no such year.
    #[must_use]
    pub fn periods(self, year: i64) -> Vec<(BusinessDate, BusinessDate)> {
        let (Some(mut last), Some(end)) = (self.year_end(year - 1), self.year_end(year)) else { return Vec::new() };
        let has_53 = end - last > 52 * 7;
        let period = |number: i64| {
            let weeks = 4
                + i64::from((number - 1) % 3 + 1 == self.long_period)
                + i64::from(has_53 && number == self.leap_period);
            let first = last + 1;
            last += 7 * weeks;
            (BusinessDate::from_days(first), BusinessDate::from_days(last))
        };
        (1..=12).map(period).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `tests/checkers/retail_calendar.mjs` writes the file.
    #[test]
    fn thirty_years_equal_those_of_the_npm_package_retail_calendar() {
        let lines: Vec<&str> =
            include_str!("retail_calendar.txt").lines().filter(|line| !line.starts_with('#')).collect();
        assert_eq!(lines.len(), 4 * 30);
        for line in lines {
            let words: Vec<&str> = line.split(' ').collect();
            let [long_period, last_weekday, last_month, nearest, leap_period] =
                [0, 1, 2, 3, 4].map(|at| words[at].parse().unwrap());
            let calendar =
                RetailCalendar { long_period, last_weekday, last_month, ends_nearest: nearest == 1, leap_period };
            let first = BusinessDate::parse(words[5]).unwrap();
            let periods = calendar.periods(calendar.year_of(first));
            let days: Vec<String> = [periods[0].0]
                .into_iter()
                .chain(periods.iter().map(|days| days.1))
                .map(|day| day.to_string())
                .collect();
            assert_eq!(days, words[5..], "{line}");
            assert_eq!(calendar.year_of(periods[11].1), calendar.year_of(first), "{line}");
        }
    }
}

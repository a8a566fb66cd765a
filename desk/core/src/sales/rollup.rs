//! Rollups: the sums that a sale is added to, and the periods that cover a range of days.
//!
//! | level | periods | site, channel, item |
//! |---|---|---|
//! | detail | days | each, each, each |
//! | total | days, months | each or all, each, all |
//! | item | months, windows | all, all, each; each, all, each; all, each, each |
//!
//! A year's best sellers would still add up twelve months and sixty days of every item. So the last 7, 30 and 365 days are kept as *windows*, with
//! one sum for each item. A window moves on every night, a few details at a time: its edges are positions, and may stand within a day.
//! Must not know: storage, the clock.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use stockmesh_types::BusinessDate;

use super::{Books, Detail, Position, Sums};

/// Stands for all sites, channels or items. No id can have this character.
pub const ALL: &str = "*";
/// 9999-12-31, which no sale reaches.
const LAST_DAY: i64 = 2_932_896;
/// Most days by which a change of the time zone sets today back.
const ZONE_DAYS: i64 = 2;

/// Kinds of sums. Their numbers are stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    /// One day, site, channel and item.
    Detail = 0,
    /// All items together. Only this level counts orders.
    Total = 1,
    /// One item over many days.
    Item = 2,
}

/// The days that a window holds. Its name is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Span {
    /// This many days that end today, as sums of [`Level::Item`].
    Days(i64),
    /// The 28 days that end today, as the units sold of each item at each site. Later days count too: a site's date may be ahead of the desk's.
    Rate,
}

const SPANS: [Span; 4] = [Span::Rate, Span::Days(7), Span::Days(30), Span::Days(365)];

impl Span {
    /// The first day, and the day after the last.
    fn bounds(self, today: BusinessDate) -> (BusinessDate, BusinessDate) {
        match self {
            Self::Days(days) => (today.plus_days(1 - days), today.plus_days(1)),
            Self::Rate => (today.plus_days(-27), BusinessDate::from_days(LAST_DAY)),
        }
    }
}

fn window_period(days: i64) -> String {
    format!("{days}d")
}

/// Holds the details from `start` up to, but not including, `end`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Window {
    span: Span,
    start: Position,
    end: Position,
}

/// An edge of a window that has to move on.
#[derive(Debug, PartialEq, Eq)]
pub struct LateEdge<'a> {
    /// Its window.
    pub span: Span,
    /// 1: the details that it passes enter the window; -1: they leave it.
    pub sign: i64,
    /// The caller moves it past the details that it has added or taken off.
    pub position: &'a mut Position,
    /// The position that it has to reach.
    pub target: Position,
}

impl Window {
    /// The windows of a day, for empty tables.
    #[must_use]
    pub fn all(today: BusinessDate) -> Vec<Self> {
        let window = |span: Span| {
            let (start, end) = span.bounds(today);
            Self { span, start: Position::start_of(start), end: Position::start_of(end) }
        };
        SPANS.map(window).into()
    }

    /// The edge that is behind today. The end goes first, so that the start never passes it.
    pub fn late_edge(&mut self, today: BusinessDate) -> Option<LateEdge<'_>> {
        let (span, (start, end)) = (self.span, self.span.bounds(today));
        [(1, &mut self.end, end), (-1, &mut self.start, start)]
            .into_iter()
            .map(|(sign, position, day)| LateEdge { span, sign, position, target: Position::start_of(day) })
            .find(|edge| *edge.position < edge.target)
    }

    /// Whether the window has moved into the future, because the clock was wrong. Edges never move back.
    #[must_use]
    pub fn is_ahead(&self, today: BusinessDate) -> bool {
        self.start > Position::start_of(self.span.bounds(today.plus_days(ZONE_DAYS)).0)
    }

    /// Its period, if it has sums of items for exactly these days.
    fn period_for(&self, from: BusinessDate, to: BusinessDate) -> Option<String> {
        let Span::Days(days) = self.span else { return None };
        let fits = self.start == Position::start_of(from) && self.end == Position::start_of(to.plus_days(1));
        fits.then(|| window_period(days))
    }
}

/// Changes of stored sums, merged and in the order of storage.
#[derive(Debug, Default)]
pub struct Changes {
    /// Amounts to add.
    pub sums: BTreeMap<(Level, Position, Books), Sums>,
    /// Units to add to the sales rate, by item and site.
    pub rates: BTreeMap<(String, String), i64>,
}

impl Changes {
    /// Adds a detail to every sum that it belongs to, or takes it off with `sign` -1.
    pub fn add(&mut self, detail: &Detail, sign: i64, windows: &[Window]) {
        let Position { period: day, node, channel, item } = &detail.position;
        let [day, node, channel, item] = [day, node, channel, item].map(String::as_str);
        let month = month_of(day);
        self.add_at(Level::Detail, [day, node, channel, item], detail, sign);
        for (period, node) in [(day, node), (day, ALL), (month, node), (month, ALL)] {
            self.add_at(Level::Total, [period, node, channel, ALL], detail, sign);
        }
        self.add_to_items(month, detail, sign);
        for window in windows.iter().filter(|window| window.start <= detail.position && detail.position < window.end) {
            self.add_to_window(window.span, detail, sign);
        }
    }

    /// Adds a detail to one window only, or takes it off with `sign` -1.
    pub fn add_to_window(&mut self, span: Span, detail: &Detail, sign: i64) {
        match span {
            Span::Days(days) => self.add_to_items(&window_period(days), detail, sign),
            Span::Rate => {
                let units = detail.sums.booked.units_sold + detail.sums.imported.units_sold;
                if units != 0 {
                    let key = (detail.position.item.clone(), detail.position.node.clone());
                    *self.rates.entry(key).or_default() += sign * units;
                }
            }
        }
    }

    fn add_to_items(&mut self, period: &str, detail: &Detail, sign: i64) {
        let Position { period: _, node, channel, item } = &detail.position;
        for (node, channel) in [(ALL, ALL), (node.as_str(), ALL), (ALL, channel.as_str())] {
            self.add_at(Level::Item, [period, node, channel, item.as_str()], detail, sign);
        }
    }

    fn add_at(&mut self, level: Level, parts: [&str; 4], detail: &Detail, sign: i64) {
        let mut sums = detail.sums;
        if level != Level::Total {
            (sums.booked.orders, sums.imported.orders) = (0, 0);
        }
        if sums != Sums::default() {
            let [period, node, channel, item] = parts.map(str::to_owned);
            let key = (level, Position { period, node, channel, item }, detail.books.clone());
            self.sums.entry(key).or_default().add(&sums, sign);
        }
    }
}

fn month_of(day: &str) -> &str {
    day.get(.."2026-11".len()).unwrap_or(day)
}

/// Periods that make up a range of days, without overlap.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Cover {
    /// Months, or one window.
    pub rollups: Vec<String>,
    /// The other days.
    pub days: Vec<String>,
}

impl Cover {
    /// Every day by itself.
    #[must_use]
    pub fn of_days(from: BusinessDate, to: BusinessDate) -> Self {
        let days = (from.days()..=to.days()).map(|days| BusinessDate::from_days(days).to_string());
        Self { rollups: Vec::new(), days: days.collect() }
    }

    /// The window that has exactly these days, or else whole months and the days around them.
    #[must_use]
    pub fn of(from: BusinessDate, to: BusinessDate, windows: &[Window]) -> Self {
        if let Some(period) = windows.iter().find_map(|window| window.period_for(from, to)) {
            return Self { rollups: vec![period], days: Vec::new() };
        }
        let neighbours = [from.plus_days(-1).to_string(), to.plus_days(1).to_string()];
        let mut cover = Self::default();
        for days in Self::of_days(from, to).days.chunk_by(|one, next| month_of(one) == month_of(next)) {
            let month = month_of(&days[0]);
            if neighbours.iter().any(|outside| month_of(outside) == month) {
                cover.days.extend_from_slice(days);
            } else {
                cover.rollups.push(month.to_owned());
            }
        }
        cover
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sales::Figures;

    fn day(text: &str) -> BusinessDate {
        BusinessDate::parse(text).unwrap()
    }

    fn sale_on(date: &str) -> Detail {
        let [period, node, channel, item] = [date, "leeds", "store", "MUG"].map(str::to_owned);
        let booked = Figures { units_sold: 2, orders: 1, sales_minor: 900, ..Figures::default() };
        let sums = Sums { booked, ..Sums::default() };
        Detail { position: Position { period, node, channel, item }, books: Books::default(), sums }
    }

    #[test]
    fn a_range_is_covered_by_its_window_or_by_whole_months_and_single_days() {
        let windows = Window::all(day("2026-12-10"));
        for (from, to, rollups, days) in [
            ("2026-11-11", "2026-12-10", &["30d"][..], 0),
            ("2025-12-11", "2026-12-10", &["365d"][..], 0),
            ("2026-11-10", "2026-12-10", &[][..], 31),
            ("2026-12-09", "2026-12-09", &[][..], 1),
            ("2024-01-30", "2024-04-01", &["2024-02", "2024-03"][..], 3),
            ("2024-02-01", "2024-02-28", &[][..], 28),
            ("2024-02-01", "2024-02-29", &["2024-02"][..], 0),
        ] {
            let cover = Cover::of(day(from), day(to), &windows);
            assert_eq!(cover.rollups, rollups, "{from} to {to}");
            assert_eq!(cover.days.len(), days, "{from} to {to}");
        }
    }

    #[test]
    fn windows_end_today_and_the_rate_includes_later_days() {
        let windows = Window::all(day("2026-12-10"));
        for (date, periods, is_in_rate) in [
            ("2026-12-11", "2026-12", true),
            ("2026-12-10", "2026-12 30d 365d 7d", true),
            ("2026-12-04", "2026-12 30d 365d 7d", true),
            ("2026-12-03", "2026-12 30d 365d", true),
            ("2026-11-13", "2026-11 30d 365d", true),
            ("2026-11-12", "2026-11 30d 365d", false),
            ("2025-12-10", "2025-12", false),
        ] {
            let mut changes = Changes::default();
            changes.add(&sale_on(date), 1, &windows);
            let of_all = changes.sums.keys().filter(|(level, at, _)| *level == Level::Item && at.node == ALL);
            let found: Vec<&str> =
                of_all.filter(|(_, at, _)| at.channel == ALL).map(|(_, at, _)| at.period.as_str()).collect();
            assert_eq!((found.join(" ").as_str(), !changes.rates.is_empty()), (periods, is_in_rate), "{date}");
        }
    }

    #[test]
    fn orders_count_only_in_totals() {
        let mut changes = Changes::default();
        changes.add(&sale_on("2026-12-10"), 1, &[]);
        for ((level, position, _), sums) in changes.sums {
            assert_eq!(sums.booked.orders, i64::from(level == Level::Total), "{position:?}");
            assert_eq!(sums.booked.sales_minor, 900, "{position:?}");
        }
    }

    #[test]
    fn a_window_moves_its_end_before_its_start_and_never_moves_back() {
        let mut week = Window::all(day("2026-12-10")).swap_remove(1);
        let mut moves = Vec::new();
        while let Some(LateEdge { span: _, sign, position, target }) = week.late_edge(day("2027-01-10")) {
            moves.push(format!("{sign} {}", target.period));
            *position = target;
        }
        assert_eq!(moves, ["1 2027-01-11", "-1 2027-01-04"]);
        assert_eq!(week.late_edge(day("2027-01-09")), None);
        assert!(!week.is_ahead(day("2027-01-09")), "another time zone");
        assert!(week.is_ahead(day("2026-12-10")), "the clock was wrong");
    }
}

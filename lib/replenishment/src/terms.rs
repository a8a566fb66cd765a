//! A supplier's terms: calendar, lead time, packs and price breaks. Purchase orders and proposals both use them.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};
use stockmesh_types::BusinessDate;

/// Days since 1970-01-01.
pub type Day = i64;

const ALL_WEEK: u8 = 0x7f;

/// Whether `day` is one of `weekdays`. Bit 0 is Monday, and no bit means every day.
fn falls_on(weekdays: u8, day: Day) -> bool {
    weekdays & ALL_WEEK == 0 || weekdays & (1 << BusinessDate::from_days(day).weekday()) != 0
}

/// The first of `weekdays` on or after `day`. Bit 0 is Monday, and no bit means every day.
pub fn next_weekday(weekdays: u8, day: Day) -> Day {
    (day..day + 7).find(|day| falls_on(weekdays, *day)).unwrap_or(day)
}

/// The days on which a supplier works. The default is every day.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Calendar {
    /// Bit 0 is Monday. No bit means every day.
    pub weekdays: u8,
    /// Holidays and shutdowns.
    pub closed: Vec<RangeInclusive<Day>>,
}

impl Calendar {
    /// The first working day on or after `day`.
    pub fn next_working_day(&self, mut day: Day) -> Day {
        loop {
            day = next_weekday(self.weekdays, day);
            match self.closed.iter().find(|closure| closure.contains(&day)) {
                Some(closure) => day = closure.end() + 1,
                None => return day,
            }
        }
    }

    /// The day on which `working_days` have passed. `day` itself does not count.
    pub fn after(&self, day: Day, working_days: u32) -> Day {
        self.next_working_day((0..working_days).fold(day, |day, _| self.next_working_day(day + 1)))
    }

    /// The working days after `from`, up to and including `to`.
    pub fn working_days(&self, from: Day, to: Day) -> u32 {
        (from + 1..=to).filter(|day| self.next_working_day(*day) == *day).count() as u32
    }
}

/// Working days from sending an order to receiving it.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct LeadTime {
    /// The mean, rounded.
    pub days: u32,
    /// The standard deviation.
    pub spread_days: f64,
}

impl LeadTime {
    /// Learns from the last 20 deliveries, given oldest first. The stated time counts as one more; 0 means unknown.
    pub fn learn(stated: u32, deliveries: &[u32]) -> Self {
        let mut days: Vec<u32> = deliveries.iter().rev().take(20).copied().collect();
        days.extend((stated > 0 || days.is_empty()).then_some(stated));
        days.sort_unstable();
        // One order that was booked in months late must not inflate every later order.
        let longest = 3.0 * f64::from(days[(days.len() - 1) / 2]) + 5.0;
        let days: Vec<f64> = days.into_iter().map(|days| f64::from(days).min(longest)).collect();
        let count = days.len() as f64;
        let mean = days.iter().sum::<f64>() / count;
        let squares: f64 = days.iter().map(|days| (days - mean).powi(2)).sum();
        Self { days: mean.round() as u32, spread_days: (squares / (count - 1.0).max(1.0)).sqrt() }
    }
}

/// A price that applies to the whole line, from a quantity on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PriceBreak {
    /// In base units.
    pub from_units: i64,
    /// In the supplier's currency.
    pub pack_price_minor: i64,
}

/// The quantities in which an item is sold to us, and their prices.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Prices {
    /// Base units in a pack. 0 counts as 1.
    pub pack_units: i64,
    /// The smallest line, in base units.
    pub minimum_units: i64,
    /// In any order.
    pub breaks: Vec<PriceBreak>,
}

impl Prices {
    /// Base units in a pack, at least 1.
    pub fn pack(&self) -> i64 {
        self.pack_units.max(1)
    }

    /// The smallest quantity that can be ordered and is at least `units`. 0 stays 0.
    pub fn round_up(&self, units: i64) -> i64 {
        if units <= 0 {
            return 0;
        }
        ((units.max(self.minimum_units) - 1) / self.pack() + 1).saturating_mul(self.pack())
    }

    /// The largest quantity that can be ordered and is at most `units`, or 0.
    pub fn round_down(&self, units: i64) -> i64 {
        let whole = units.max(0) / self.pack() * self.pack();
        if whole < self.minimum_units { 0 } else { whole }
    }

    /// The price of a pack on a line of `units`. `None` below the first break.
    pub fn pack_price_minor(&self, units: i64) -> Option<i64> {
        let earned = self.breaks.iter().filter(|price| price.from_units <= units);
        earned.max_by_key(|price| (price.from_units, -price.pack_price_minor)).map(|price| price.pack_price_minor)
    }

    /// The cost of a line. Part of a pack costs its share, rounded half up. `None` without a price, or on overflow.
    pub fn cost_minor(&self, units: i64) -> Option<i64> {
        let pack = i128::from(self.pack());
        i64::try_from((i128::from(self.pack_price_minor(units)?) * i128::from(units) + pack / 2) / pack).ok()
    }
}

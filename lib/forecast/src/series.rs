//! The input: sales of an item at a site, period by period.

use serde::{Deserialize, Serialize};
use stockmesh_types::BusinessDate;

/// Length of a period.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Grain {
    /// One day.
    Day,
    /// Seven days. The weeks of all series begin on the same weekday.
    Week,
}

impl Grain {
    /// Days in a period.
    #[must_use]
    pub fn days(self) -> i64 {
        match self {
            Self::Day => 1,
            Self::Week => 7,
        }
    }
}

/// One date of a holiday.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Holiday {
    /// The day.
    pub date: BusinessDate,
    /// Dates of one name share a factor.
    pub name: String,
}

/// The dates that all series share.
#[derive(Clone, Debug)]
pub struct Calendar {
    /// Length of the periods.
    pub grain: Grain,
    /// First day to forecast. Periods that are not over by its morning are ignored.
    pub today: BusinessDate,
    /// Past and coming holidays. One without a coming date is left to the season.
    pub holidays: Vec<Holiday>,
}

/// Sales of a day or week.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Period {
    /// Units sold.
    pub units: u32,
    /// If false, `units` is only a lower bound of demand.
    pub in_stock: bool,
}

impl Period {
    /// A period that says nothing about demand.
    pub const OUT_OF_STOCK: Self = Self { units: 0, in_stock: false };

    /// A period in which all demand was met.
    #[must_use]
    pub const fn sold(units: u32) -> Self {
        Self { units, in_stock: true }
    }
}

/// A change of the selling price.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Price {
    /// First day.
    pub from: BusinessDate,
    /// In any one scale. Ignored unless positive.
    pub amount: i64,
}

/// The history of an item at a site.
#[derive(Clone, Debug, PartialEq)]
pub struct Series {
    /// The site.
    pub site: String,
    /// The item.
    pub item: String,
    /// The item's category; may be empty.
    pub category: String,
    /// First day of the first period: the listing, or else the first sale.
    pub first: BusinessDate,
    /// Every period from `first` on. Empty for a new item.
    pub periods: Vec<Period>,
    /// Changes of price in order of time, planned ones included.
    pub prices: Vec<Price>,
    /// Units a day of a similar item. Without it, a new item starts from its other sites or its category.
    pub like: Option<f64>,
}

impl Default for Series {
    fn default() -> Self {
        let (site, item, category, periods, prices) = Default::default();
        Self { site, item, category, first: BusinessDate::from_days(0), periods, prices, like: None }
    }
}

/// A period that may hold a one-off order.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Spike {
    /// First day of the period.
    pub date: BusinessDate,
    /// Units sold.
    pub units: u32,
    /// Median of the periods with sales.
    pub usual: f64,
}

/// Periods with sales that it takes to tell what is usual.
const MIN_SALES: usize = 6;

impl Series {
    /// Periods with ten times the median sale, and three times its 90th percentile. They count as demand until a person takes them out.
    #[must_use]
    pub fn spikes(&self, grain: Grain) -> Vec<Spike> {
        let mut sales: Vec<u32> = self.periods.iter().map(|period| period.units).filter(|units| *units > 0).collect();
        let count = sales.len();
        if count < MIN_SALES {
            return Vec::new();
        }
        let usual = f64::from(*sales.select_nth_unstable(count / 2).1);
        let limit = (10.0 * usual).max(3.0 * f64::from(*sales.select_nth_unstable((count - 1) * 9 / 10).1));
        let large = self.periods.iter().enumerate().filter(|(_, period)| f64::from(period.units) >= limit);
        let date = |at: usize| BusinessDate::from_days(self.day_of(at, grain));
        large.map(|(at, period)| Spike { date: date(at), units: period.units, usual }).collect()
    }

    /// First day of a period, in days since 1970.
    pub(crate) fn day_of(&self, period: usize, grain: Grain) -> i64 {
        self.first.days() + period as i64 * grain.days()
    }

    /// The periods that are over on the morning of `day`.
    pub(crate) fn before(&self, day: i64, grain: Grain) -> &[Period] {
        let count = usize::try_from((day - self.first.days()) / grain.days()).unwrap_or(0);
        &self.periods[..count.min(self.periods.len())]
    }
}

/// The largest quantity of which nine in ten recent sales are multiples, such as a case.
pub(crate) fn lot_size(periods: &[Period]) -> u32 {
    let recent = periods.iter().rev().filter(|period| period.in_stock).map(|period| period.units);
    let mut sales: Vec<u32> = recent.clone().filter(|units| *units > 0).take(20).collect();
    // The same quantity in every period is steady demand. As a lot, its least possible error would be the whole quantity.
    if sales.len() < MIN_SALES || recent.take(sales.len()).all(|units| units == sales[0]) {
        return 1;
    }
    sales.sort_unstable();
    let exceptions = sales.len() / 10;
    let fits = |lot: &u32| sales.iter().filter(|units| !units.is_multiple_of(*lot)).count() <= exceptions;
    sales[..=exceptions].iter().copied().rfind(fits).unwrap_or(1)
}

/// A way to pool series.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Pool {
    All,
    Category,
    Site,
    Item,
}

impl Pool {
    /// The group of a series.
    pub fn key(self, series: &Series) -> &str {
        match self {
            Self::All => "",
            Self::Category => &series.category,
            Self::Site => &series.site,
            Self::Item => &series.item,
        }
    }
}

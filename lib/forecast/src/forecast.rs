//! The forecast of one series: expected units day by day, their spread, and what they rest on.

use std::ops::Range;

use crate::demand::{Demand, Law, MAX_UNITS, OUTCOMES};
use crate::math::ratio;
use crate::spread::Spread;

/// Days that are forecast one by one. Later days repeat the last week.
pub const HORIZON_DAYS: u32 = 364;

/// The kind of weekly demand, in the classes of Syntetos and Boylan.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Pattern {
    /// Too little history to tell.
    New,
    /// Sells in most weeks, in similar quantities.
    #[default]
    Smooth,
    /// Sells in most weeks, in varying quantities.
    Erratic,
    /// Sells now and then, in similar quantities.
    Intermittent,
    /// Sells now and then, in varying quantities.
    Lumpy,
}

impl Pattern {
    /// The name, in lower case.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::New => "new",
            Self::Smooth => "smooth",
            Self::Erratic => "erratic",
            Self::Intermittent => "intermittent",
            Self::Lumpy => "lumpy",
        }
    }
}

/// The error of forecasts one week ahead, recomputed with today's pooled factors.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct PastError {
    /// Absolute errors over demand.
    pub wape: f64,
    /// Weeks that were compared.
    pub weeks: u32,
}

/// The basis of a forecast, for people.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Basis {
    /// Units a day, before factors.
    pub level: f64,
    /// Season factor of the year's highest four weeks.
    pub peak_season: f64,
    /// Today's price factor.
    pub price: f64,
    /// The kind of demand.
    pub pattern: Pattern,
    /// Days without stock.
    pub days_left_out: u32,
    /// Over the last 13 weeks; `None` without demand in them.
    pub error: Option<PastError>,
}

/// Coming demand. Day 0 is today.
#[derive(Clone, Debug, PartialEq)]
pub struct Forecast {
    pub(crate) days: Vec<f64>,
    pub(crate) spread: Spread,
    /// Level, factors and past error.
    pub basis: Basis,
}

impl Forecast {
    /// Demand that is known for sure.
    #[must_use]
    pub fn exact(per_day: f64) -> Self {
        Self::from_daily(&[per_day], 0.0)
    }

    /// A forecast from elsewhere, whose last mean goes on. `dispersion` is variance over mean: 1 for Poisson, 0 for certainty.
    #[must_use]
    pub fn from_daily(means: &[f64], dispersion: f64) -> Self {
        let mut days: Vec<f64> = means.iter().map(|mean| mean.max(0.0)).collect();
        days.resize(HORIZON_DAYS as usize, days.last().copied().unwrap_or_default());
        let level = days[..7].iter().sum::<f64>() / 7.0;
        let (pattern, days_left_out, error) = Default::default();
        let basis = Basis { level, peak_season: 1.0, price: 1.0, pattern, days_left_out, error };
        Self { days, spread: Spread { dispersion: dispersion.max(0.0), lot: 1, ..Spread::default() }, basis }
    }

    /// The demand of several sites or channels, whose errors are partly shared. Apart from the level, the basis is the largest part's.
    #[must_use]
    pub fn sum<'a>(parts: impl IntoIterator<Item = &'a Self>) -> Self {
        let mut parts: Vec<(&Self, f64)> = parts.into_iter().map(|part| (part, part.mean(0..HORIZON_DAYS))).collect();
        parts.sort_by(|left, right| right.1.total_cmp(&left.1));
        parts.truncate(parts.partition_point(|(_, mean)| *mean > 0.0).max(1));
        let mut sum = parts.first().map_or_else(|| Self::exact(0.0), |(largest, _)| (*largest).clone());
        if parts.len() < 2 {
            return sum;
        }
        for (part, _) in &parts[1..] {
            sum.days.iter_mut().zip(&part.days).for_each(|(sum, day)| *sum += day);
            sum.basis.level += part.basis.level;
        }
        let (mut volume, mut independent, mut deviations) = (0.0, 0.0, 0.0);
        for (part, mean) in parts {
            let weekly = mean * 7.0 / f64::from(HORIZON_DAYS);
            let variance = part.spread.variance(weekly, 0.0, 1.0);
            volume += weekly;
            independent += variance;
            deviations += variance.sqrt();
        }
        let variance = independent + sum.spread.across_sites * (deviations * deviations - independent);
        sum.spread = Spread { dispersion: ratio(variance, volume), volume, lot: 1, ..sum.spread };
        sum
    }

    fn within(&mut self, days: Range<u32>) -> impl Iterator<Item = &mut f64> {
        self.days.iter_mut().take(days.end as usize).skip(days.start as usize)
    }

    /// Multiplies some days, as a planned promotion does.
    pub fn scale(&mut self, days: Range<u32>, factor: f64) {
        self.within(days).for_each(|day| *day *= factor.max(0.0));
    }

    /// Overrides the total of some days, and keeps their proportions.
    pub fn set(&mut self, days: Range<u32>, units: f64) {
        let (before, count) = (self.mean(days.clone()), days.len() as f64);
        self.within(days)
            .for_each(|day| *day = units.max(0.0) * if before > 0.0 { *day / before } else { 1.0 / count });
    }

    /// Expected units of a day.
    #[must_use]
    pub fn day(&self, day: u32) -> f64 {
        self.days[if day < HORIZON_DAYS { day } else { HORIZON_DAYS - 7 + day % 7 } as usize]
    }

    /// Expected units of a window.
    #[must_use]
    pub fn mean(&self, days: Range<u32>) -> f64 {
        days.fold(0.0, |sum, day| sum + self.day(day))
    }

    /// Variance of a window's demand, with the uncertainty of the level.
    #[must_use]
    pub fn variance(&self, days: Range<u32>) -> f64 {
        self.spread.variance(self.mean(days.clone()), f64::from(days.start) / 7.0, days.len() as f64 / 7.0)
    }

    /// The distribution of a window's demand.
    #[must_use]
    pub fn demand(&self, days: Range<u32>) -> Demand {
        let (mean, variance) = (self.mean(days.clone()), self.variance(days.clone()));
        if mean > 1e-9 && variance > 0.0 {
            return Law::new(mean, variance, self.spread.lot).demand(self.spread.shape(days.len() as f64 / 7.0));
        }
        // Rounding the running total keeps adjoining windows additive.
        let until = |day: u32| (self.mean(0..day) - 1e-6).ceil() as i64;
        Demand(vec![(until(days.end) - until(days.start)).clamp(0, MAX_UNITS); OUTCOMES])
    }
}

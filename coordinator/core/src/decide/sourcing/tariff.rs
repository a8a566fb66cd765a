//! Carriers' parcel prices by weight steps, and a linear lower bound on them for the searches.
//!
//! At each weight the cheapest service counts. The linear bound never exceeds the price, so every bound for per-gram rates holds here too. The
//! difference is added when an answer is priced.

use std::sync::Arc;

use super::problem::{Cost, started_kg};

/// Limit on the steps compared to decide whether one node can stand in for another.
const COMPARED: usize = 24;

/// Rates of one service for one parcel.
#[derive(Clone, Debug)]
pub struct Rate {
    /// Weight in grams up to which a price holds, with the price; both ascending, at least one.
    pub steps: Arc<[(i64, Cost)]>,
    /// For each started kilogram beyond the last step.
    pub further_kg: Cost,
    /// Added at any weight.
    pub on_top: Cost,
}

impl Rate {
    /// Price of a parcel of this weight.
    #[must_use]
    pub fn price(&self, grams: i128) -> Cost {
        self.on_top + self.at(grams, |beyond| self.further_kg * started_kg(beyond))
    }

    /// A lower bound on the price, linear beyond the last step.
    fn floor(&self, grams: i128) -> Cost {
        self.on_top + self.at(grams, |beyond| self.further_kg * beyond / 1_000)
    }

    fn at(&self, grams: i128, further: impl Fn(i128) -> Cost) -> Cost {
        let place = self.steps.partition_point(|(up_to, _)| i128::from(*up_to) < grams);
        match (self.steps.get(place), self.steps.last()) {
            (Some((_, price)), _) => *price,
            (None, Some((last, price))) => price + further(grams - i128::from(*last)),
            (None, None) => 0,
        }
    }
}

/// The cheapest of some rates at each weight, for parcels of one order.
#[derive(Clone, Debug)]
pub struct Tariff {
    rates: Vec<Rate>,
    /// The linear lower bound: its value at zero weight, and its slope per gram.
    pub(super) base: Cost,
    pub(super) slope: Cost,
    /// Weights where the price changes, each with the price up to that weight; the last weight is the whole order's. Empty if the price keeps
    /// changing beyond some service's last step, or has too many steps to compare.
    steps: Vec<(i128, Cost)>,
    /// Two parcels never cost less than one combined parcel.
    pub(super) one_is_cheaper: bool,
}

impl Tariff {
    /// For parcels of up to `heaviest` grams; `rates` is not empty.
    #[must_use]
    pub fn new(rates: Vec<Rate>, heaviest: i128) -> Self {
        let heaviest = heaviest.max(1);
        let ends = rates.iter().flat_map(|rate| rate.steps.iter().map(|(up_to, _)| i128::from(*up_to)));
        let mut ends: Vec<i128> = ends.filter(|up_to| *up_to < heaviest).collect();
        ends.push(heaviest);
        ends.sort_unstable();
        ends.dedup();
        let least = |grams: i128| rates.iter().map(|rate| rate.floor(grams)).min().unwrap_or(0);
        let mut steps: Vec<(i128, Cost)> = ends.into_iter().map(|up_to| (up_to, least(up_to))).collect();
        let (base, slope) = line_under(&steps);
        let covered = rates.iter().all(|rate| rate.steps.last().is_some_and(|(last, _)| i128::from(*last) >= heaviest));
        if !covered || steps.len() > COMPARED {
            steps.clear();
        }
        let together = |a: &(i128, Cost), b: &(i128, Cost)| price_of(&steps, (a.0 + b.0).min(heaviest)) <= a.1 + b.1;
        let one_is_cheaper = !steps.is_empty() && steps.iter().all(|a| steps.iter().all(|b| together(a, b)));
        Self { rates, base, slope, steps, one_is_cheaper }
    }

    /// The tariff refitted for lighter parcels.
    pub(super) fn up_to(self, heaviest: i128) -> Self {
        Self::new(self.rates, heaviest)
    }

    /// Price of a parcel of this weight.
    #[must_use]
    pub fn price(&self, grams: i128) -> Cost {
        self.rates.iter().map(|rate| rate.price(grams)).min().unwrap_or(0)
    }

    /// Index of the cheapest rate at this weight; the first wins a tie.
    #[must_use]
    pub fn cheapest(&self, grams: i128) -> usize {
        let priced = self.rates.iter().map(|rate| rate.price(grams)).enumerate();
        priced.min_by_key(|(place, price)| (*price, *place)).map_or(0, |(place, _)| place)
    }

    /// Price above the line.
    pub(super) fn beyond(&self, grams: i128) -> Cost {
        self.price(grams) - self.base - self.slope * grams
    }

    /// Whether this tariff never exceeds `other` plus `by`, at any weight.
    pub(super) fn never_above(&self, other: &Self, by: Cost) -> bool {
        let mut ends = self.steps.iter().chain(&other.steps).map(|(up_to, _)| *up_to);
        !self.steps.is_empty()
            && !other.steps.is_empty()
            && ends.all(|grams| price_of(&self.steps, grams) <= price_of(&other.steps, grams) + by)
    }
}

fn price_of(steps: &[(i128, Cost)], grams: i128) -> Cost {
    let place = steps.partition_point(|(up_to, _)| *up_to < grams);
    steps.get(place).or(steps.last()).map_or(0, |(_, price)| *price)
}

/// A line on or below all points, and close to the middle points. Returns its height at 0, never negative, and its slope.
fn line_under(points: &[(i128, Cost)]) -> (Cost, Cost) {
    let under = |slope: Cost| points.iter().map(|(grams, price)| price - slope * grams).min().unwrap_or(0);
    // The lower hull: each point that is left turns up from the one before.
    let mut hull: Vec<(i128, Cost)> = Vec::with_capacity(points.len());
    for point in points {
        while let [.., a, b] = hull.as_slice()
            && (b.1 - a.1) * (point.0 - b.0) >= (point.1 - b.1) * (b.0 - a.0)
        {
            hull.pop();
        }
        hull.push(*point);
    }
    let middle = points.last().map_or(0, |(heaviest, _)| heaviest / 2);
    let side = hull.windows(2).find(|side| side[0].0 <= middle && middle <= side[1].0);
    let slope = side.map_or(0, |side| ((side[1].1 - side[0].1) / (side[1].0 - side[0].0)).max(0));
    let base = under(slope);
    if base >= 0 {
        return (base, slope);
    }
    let slope = points.iter().map(|(grams, price)| price / grams).min().unwrap_or(0).max(0);
    (under(slope).max(0), slope)
}

//! The quantity to order when unmet demand is lost.
//!
//! Stock is projected in a fixed set of equally likely scenarios. Sales that are lost before the order arrives are not bought again,
//! and only the period until the next order's arrival is buffered.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::OnceLock;

use crate::demand::{MAX_UNITS, OUTCOMES, SCORES, expected, rank};
use crate::forecast::Forecast;
use crate::math::ratio;

/// Generator of the Korobov lattice that spreads the scenarios evenly over all combinations of windows.
const GENERATOR: usize = 146;
/// Dimensions of the lattice: the level, and one for each window.
const DIMENSIONS: usize = 120;
/// Steps in which a window's correlation with the level is taken.
const LOADINGS: usize = 20;
/// Most review periods for which a surplus unit is charged.
const SURPLUS_PERIODS: f64 = 8.0;
/// Orders further ahead hardly feel a leftover of this period.
const MAX_BLIND_ORDERS: f64 = 4.0;
/// Longer lead times and review periods are cut to ten years.
const MAX_DAYS: u32 = 3_650;

/// The target of an order in the period that it serves.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Target {
    /// The probability of no stockout.
    ServiceLevel(f64),
    /// The share of demand that is met.
    FillRate(f64),
    /// The least cost. Both costs are for one unit, in any one currency.
    Costs {
        /// Cost of a sale that is lost.
        lost_sale: f64,
        /// Cost of a week in stock.
        holding_per_week: f64,
    },
}

/// Goods that can be sold from a day on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Arrival {
    /// Days from today.
    pub day: u32,
    /// Negative units leave that morning, as far as there are any.
    pub units: i64,
}

/// Stock and dates of an item at a site.
#[derive(Clone, Copy, Debug)]
pub struct Position<'a> {
    /// Units this morning; negative for backorders, which arrivals fill first.
    pub on_hand: i64,
    /// Goods under way, in any order.
    pub incoming: &'a [Arrival],
    /// The day from which today's order can be sold.
    pub lead_days: u32,
    /// Days from then until the next order can be sold.
    pub review_days: u32,
    /// Standard deviation of the lead time.
    pub lead_deviation_days: f64,
}

/// A quantity with its arithmetic: `units = max(0, demand + buffer - stock_at_arrival - incoming)`.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Order {
    /// Units to order.
    pub units: i64,
    /// Expected demand of the period served.
    pub demand: i64,
    /// Safety stock; negative where covering the mean does not pay.
    pub buffer: i64,
    /// Expected stock when the order arrives, with other arrivals of that day.
    pub stock_at_arrival: i64,
    /// Later arrivals in the period, as far as they come in time.
    pub incoming: i64,
    /// Expected lost sales that the order comes too late for.
    pub lost_before_arrival: f64,
    /// Expected lost sales in the period, if nothing is ordered.
    pub lost_without_order: f64,
}

/// Computes today's order.
#[must_use]
pub fn order(forecast: &Forecast, position: &Position<'_>, target: Target) -> Order {
    let (lead, review) = (position.lead_days.min(MAX_DAYS), position.review_days.clamp(1, MAX_DAYS));
    let mut scenarios = Scenarios::new(forecast, position);
    let (stock, lost_before_arrival) = scenarios.project(position.on_hand, lead);
    let cover = scenarios.cover(&stock, lead..lead + review, position.lead_deviation_days);
    let wanted = match target {
        Target::ServiceLevel(level) => quantile(&cover.needs, level),
        Target::FillRate(rate) => {
            let enough = quantile(&cover.needs, 1.0);
            least(quantile(&cover.needs, 0.0).min(0)..enough, |units| cover.lost(units) <= (1.0 - rate) * cover.demand)
        }
        Target::Costs { lost_sale, holding_per_week } => {
            let critical = ratio(lost_sale, lost_sale + holding_per_week * f64::from(review) / 7.0);
            let next = || scenarios.cover(&[0; OUTCOMES], lead + review..lead + 2 * review, 0.0);
            cover.cheapest(critical, (f64::from(lead) / f64::from(review)).min(MAX_BLIND_ORDERS), next)
        }
    };
    let at_arrival = expected(stock.iter().copied()) + cover.first_arrival as f64;
    let incoming = (cover.demand - at_arrival - expected(cover.needs.iter().copied())).round() as i64;
    let (demand, stock_at_arrival) = (forecast.mean(lead..lead + review).round() as i64, at_arrival.round() as i64);
    let buffer = wanted + stock_at_arrival + incoming - demand;
    Order {
        units: wanted.max(0),
        demand,
        buffer,
        stock_at_arrival,
        incoming,
        lost_before_arrival,
        lost_without_order: cover.lost(0),
    }
}

fn quantile(values: &[i64], p: f64) -> i64 {
    *values.to_vec().select_nth_unstable(rank(p)).1
}

/// The first quantity that is enough, or else the end of the range.
fn least(mut range: Range<i64>, is_enough: impl Fn(i64) -> bool) -> i64 {
    while !range.is_empty() {
        let middle = range.start + (range.end - range.start) / 2;
        range = if is_enough(middle) { range.start..middle } else { middle + 1..range.end };
    }
    range.end
}

/// For each scenario, its outcome in one dimension. All dimensions lean on the level by `loading` (a Gaussian copula).
fn outcomes(dimension: usize, loading: f64) -> &'static [usize] {
    static TABLES: [OnceLock<Vec<usize>>; DIMENSIONS * LOADINGS] = [const { OnceLock::new() }; DIMENSIONS * LOADINGS];
    let (dimension, step) = (dimension % DIMENSIONS, ((loading * LOADINGS as f64).round() as usize).min(LOADINGS - 1));
    TABLES[dimension * LOADINGS + step].get_or_init(|| {
        let stride = (0..=dimension).fold(1, |stride, _| stride * GENERATOR % OUTCOMES);
        let loading = step as f64 / LOADINGS as f64;
        // The shift keeps the first scenario from being the lowest in every dimension.
        let own = |scenario: usize| SCORES[(scenario * stride + (dimension + 1) * 315) % OUTCOMES];
        let score = |scenario: usize| loading * SCORES[scenario] + (1.0 - loading * loading).sqrt() * own(scenario);
        let mut ascending: Vec<usize> = (0..OUTCOMES).collect();
        ascending.sort_by(|left, right| score(*left).total_cmp(&score(*right)));
        let mut outcomes = vec![0; OUTCOMES];
        ascending.into_iter().enumerate().for_each(|(outcome, scenario)| outcomes[scenario] = outcome);
        outcomes
    })
}

struct Scenarios<'a> {
    forecast: &'a Forecast,
    arrivals: BTreeMap<u32, i64>,
    /// Dimensions that are taken.
    drawn: usize,
}

impl<'a> Scenarios<'a> {
    fn new(forecast: &'a Forecast, position: &Position<'_>) -> Self {
        let mut arrivals = BTreeMap::new();
        for arrival in position.incoming.iter().filter(|arrival| arrival.units != 0) {
            let units: &mut i64 = arrivals.entry(arrival.day).or_default();
            *units = units.saturating_add(arrival.units).clamp(-MAX_UNITS, MAX_UNITS);
        }
        Self { forecast, arrivals, drawn: 0 }
    }

    fn arriving(&self, day: u32) -> i64 {
        self.arrivals.get(&day).copied().unwrap_or_default()
    }

    /// Splits days at each arrival.
    fn windows(&self, days: Range<u32>) -> Vec<Range<u32>> {
        let mut start = days.start;
        let ends = self.arrivals.range(days.clone()).map(|(day, _)| *day).chain([days.end]);
        ends.map(|end| std::mem::replace(&mut start, end)..end).filter(|window| !window.is_empty()).collect()
    }

    fn next_dimension(&mut self, loading: f64) -> &'static [usize] {
        self.drawn += 1;
        outcomes(self.drawn - 1, loading)
    }

    /// A window's demand in each scenario.
    fn draw(&mut self, days: Range<u32>) -> Vec<i64> {
        let outcomes = self.next_dimension(self.forecast.spread.loading(days.len() as f64 / 7.0));
        let demand = self.forecast.demand(days);
        outcomes.iter().map(|outcome| demand.0[*outcome]).collect()
    }

    /// Each scenario's stock on the eve of `day`, and the expected lost sales until then.
    fn project(&mut self, on_hand: i64, day: u32) -> (Vec<i64>, f64) {
        let (mut stock, mut lost) = (vec![on_hand.clamp(-MAX_UNITS, MAX_UNITS); OUTCOMES], 0);
        for window in self.windows(0..day) {
            let arriving = self.arriving(window.start);
            for (stock, demand) in stock.iter_mut().zip(self.draw(window)) {
                *stock += arriving.max(-(*stock).max(0));
                let sold = demand.min(*stock).max(0);
                *stock -= sold;
                lost += demand - sold;
            }
        }
        (stock, lost as f64 / OUTCOMES as f64)
    }

    /// Runs a period whose end is uncertain by `deviation` days.
    fn cover(&mut self, stock: &[i64], days: Range<u32>, deviation: f64) -> Cover {
        let first_arrival = self.arriving(days.start);
        let mut cover = Cover { needs: vec![i64::MIN; OUTCOMES], balances: stock.to_vec(), demand: 0.0, first_arrival };
        for window in self.windows(days.clone()) {
            let (arriving, mut demands) = (self.arriving(window.start), self.draw(window.clone()));
            if window.end == days.end && deviation > 0.0 {
                let units = deviation * self.forecast.mean(days.end..days.end + 7) / 7.0;
                for (demand, outcome) in demands.iter_mut().zip(self.next_dimension(0.0)) {
                    *demand = ((*demand as f64 + units * SCORES[*outcome] + 0.5) as i64).clamp(0, MAX_UNITS);
                }
            }
            cover.demand += expected(demands.iter().copied());
            for ((need, balance), demand) in cover.needs.iter_mut().zip(&mut cover.balances).zip(demands) {
                *balance += arriving.max(-(*balance).max(0)) - demand;
                *need = (*need).max(-*balance);
            }
        }
        cover
    }
}

/// A period in each scenario, without an order.
struct Cover {
    /// The least order that loses no sale; negative if stock is to spare.
    needs: Vec<i64>,
    /// Stock and arrivals less demand.
    balances: Vec<i64>,
    /// Expected demand.
    demand: f64,
    /// Units that arrive on the first day.
    first_arrival: i64,
}

impl Cover {
    fn lost(&self, units: i64) -> f64 {
        expected(self.needs.iter().map(|need| (need - units).max(0)))
    }

    /// The newsvendor's quantity is an upper bound: it assumes that the next order makes up for any leftover.
    fn cheapest(&self, critical: f64, blind_orders: f64, next: impl FnOnce() -> Self) -> i64 {
        let most = quantile(&self.needs, critical);
        if most <= 0 {
            return most;
        }
        // Searching by the distance from `most` visits the same stock levels again once the order is placed, so it is not topped up.
        let (next, span) = (next(), most - quantile(&self.needs, 0.0));
        most - least(0..span, |cut| self.gain(most - cut - 1, &next, critical, blind_orders) > 0.0)
    }

    /// The gain from one unit more than `units`, where a lost sale costs `critical`, and a period in stock the rest to 1.
    ///
    /// If it is left over, the unit is worth less than a fresh one in two ways. The next order may be zero already, as at the end of a
    /// season. And `blind_orders` more are placed before this period's sales are known, so the unit adds to stock just when that is high.
    fn gain(&self, units: i64, next: &Self, critical: f64, blind_orders: f64) -> f64 {
        let left = self.needs.iter().zip(&self.balances).map(|(need, balance)| balance + units.max(*need));
        let later: Vec<i64> = next.needs.iter().zip(left).map(|(need, left)| need - left).collect();
        let next_order = quantile(&later, critical).max(0);
        let unsold = expected(self.needs.iter().map(|need| i64::from(*need <= units)));
        let chances = |order: i64| {
            let both = self.needs.iter().zip(&later).map(|(need, later)| i64::from(*need <= units && *later > order));
            [expected(later.iter().map(|later| i64::from(*later > order))), expected(both)]
        };
        // Next orders are whole units, which hit the critical ratio only on average.
        let (up, down) = (chances(next_order), chances((next_order - 1).max(0)));
        let share = ratio(1.0 - critical - up[0], down[0] - up[0]);
        let [wanted, both] = [0, 1].map(|at| up[at] + share * (down[at] - up[at]));
        let surplus = (1.0 - critical - wanted).max(0.0) / wanted.max(1.0 / SURPLUS_PERIODS);
        critical - unsold - unsold * surplus + blind_orders * (both - unsold * wanted)
    }
}

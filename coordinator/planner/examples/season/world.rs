//! The season's demand by store, item and week. It is the same for every transfer rule.

use super::common::Dice;

pub const NODES: usize = 13;
pub const CENTER: usize = 0;
pub const ITEMS: usize = 60;
pub const WEEKS: usize = 20;

pub struct World {
    /// Demand in units, by week, item and node.
    pub demand: Vec<Vec<[i64; NODES]>>,
    /// Opening stock of the season.
    pub opening: Vec<[i64; NODES]>,
    /// Weekly forecast from node size alone, in thousandths of a unit.
    pub first_forecast_milli: Vec<[i64; NODES]>,
    /// Cost of a lost sale, in micro.
    pub margin_micro: Vec<i64>,
    season: Vec<f64>,
}

/// Draws a Poisson count with this mean (Knuth's method; means here are small).
fn poisson(dice: &mut Dice, mean: f64) -> i64 {
    let (limit, mut product, mut count) = ((-mean).exp(), dice.unit(), 0);
    while product > limit {
        product *= dice.unit();
        count += 1;
    }
    count
}

impl World {
    pub fn new(seed: u64) -> Self {
        let mut dice = Dice::new(seed);
        // Slow at first, a peak after two thirds, then quickly down.
        let curve = |week: usize| {
            let x = week as f64 / (WEEKS - 1) as f64;
            0.5 + 1.2 * (-((x - 0.62) / 0.22).powi(2)).exp()
        };
        let season: Vec<f64> = (0..WEEKS).map(curve).collect();
        let weeks: f64 = season.iter().sum();
        let sizes: Vec<f64> =
            (0..NODES).map(|node| if node == CENTER { 3.0 } else { 0.3 + 1.7 * dice.unit() }).collect();
        let all: f64 = sizes.iter().sum();
        let mut world = Self {
            demand: vec![vec![[0; NODES]; ITEMS]; WEEKS],
            opening: Vec::with_capacity(ITEMS),
            first_forecast_milli: Vec::with_capacity(ITEMS),
            margin_micro: Vec::with_capacity(ITEMS),
            season,
        };
        for item in 0..ITEMS {
            // Units a week over all nodes: a few good sellers, many slow ones; the plan errs by up to 30 %.
            let rate = 4.0 * (dice.unit() * 3.2).exp();
            let believed = rate * (0.7 + 0.6 * dice.unit());
            world.margin_micro.push(3_000_000 + dice.below(17_000_000) as i64);
            let mut opening = [0; NODES];
            let mut forecast = [0; NODES];
            for node in 0..NODES {
                let share = sizes[node] / all;
                let taste = if node == CENTER { 1.0 } else { 0.2 + 2.0 * dice.unit() * dice.unit() * 1.8 };
                for week in 0..WEEKS {
                    let mean = rate * share * taste * world.season[week];
                    world.demand[week][item][node] = poisson(&mut dice, mean);
                }
                // Half of a store's season is laid out at the start; the center keeps the rest.
                let season = believed * share * weeks;
                opening[node] = if node == CENTER { 0 } else { (season * 0.5).round() as i64 };
                forecast[node] = (believed * share * world.season[0] * 1_000.0) as i64;
            }
            opening[CENTER] = (believed * weeks).round() as i64 - opening.iter().sum::<i64>();
            world.opening.push(opening);
            world.first_forecast_milli.push(forecast);
        }
        world
    }

    /// Lost sales that no transfer can prevent: an item's demand beyond its total stock.
    pub fn unavoidable(&self) -> i64 {
        let asked = |item: usize| self.demand.iter().map(|week| week[item].iter().sum::<i64>()).sum::<i64>();
        let short = self.opening.iter().enumerate().map(|(item, opening)| asked(item) - opening.iter().sum::<i64>());
        short.map(|short| short.max(0)).sum()
    }

    /// Demand of the next two weeks as a multiple of this week's, in thousandths. Every rule knows the season's shape.
    pub fn ahead_milli(&self, week: usize) -> i64 {
        let next = |ahead: usize| self.season.get(week + ahead).copied().unwrap_or(0.0);
        ((next(1) + next(2)) / self.season[week] * 1_000.0) as i64
    }
}

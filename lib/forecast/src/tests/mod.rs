//! Tests on generated demand, whose truth is known.

mod forecasts;
mod orders;
mod trials;

use stockmesh_types::BusinessDate;

use crate::{Calendar, Forecast, Grain, Model, Period, Series, Target};

const COSTS: Target = Target::Costs { lost_sale: 1.0, holding_per_week: 0.2 };

/// A linear congruential generator.
struct Random(u64);

impl Random {
    fn uniform(&mut self) -> f64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        ((self.0 >> 32) as f64 + 0.5) / 2f64.powi(32)
    }

    fn poisson(&mut self, mut mean: f64) -> u32 {
        let waits = |_: &u32| {
            mean += self.uniform().ln();
            mean > 0.0
        };
        (0..u32::MAX).take_while(waits).count() as u32
    }
}

fn date(day: i64) -> BusinessDate {
    BusinessDate::from_days(day)
}

/// A series that begins on day 0.
fn series(item: usize, units: impl IntoIterator<Item = u32>) -> Series {
    Series { item: item.to_string(), periods: units.into_iter().map(Period::sold).collect(), ..Series::default() }
}

/// Poisson sales around `mean(item, period)`.
fn shop(items: usize, periods: usize, mean: impl Fn(usize, usize) -> f64) -> Vec<Series> {
    let mut random = Random(1);
    (0..items).map(|item| series(item, (0..periods).map(|at| random.poisson(mean(item, at))))).collect()
}

fn fit(all: &[Series], grain: Grain, today: i64) -> Model {
    Model::fit(&Calendar { grain, today: date(today), holidays: Vec::new() }, all.len(), |at| &all[at])
}

fn total(model: &Model, all: &[Series], today: i64) -> Forecast {
    Forecast::sum(&Vec::from_iter(all.iter().map(|series| model.forecast(series, date(today)))))
}

#[track_caller]
fn assert_near(value: f64, wanted: f64, share: f64) {
    assert!((value - wanted).abs() <= share * wanted, "{value} is not near {wanted}");
}

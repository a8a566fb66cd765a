//! Everything that is learned from all series together, and the forecast of one series from it.

use std::borrow::Borrow;

use serde::{Deserialize, Serialize};
use stockmesh_types::BusinessDate;

use crate::factors::Factors;
use crate::forecast::{Basis, Forecast, HORIZON_DAYS, PastError, Pattern};
use crate::level::{Momentum, ORIGINS, Origin, Weights};
use crate::likes::Likes;
use crate::math::{ratio, scattered};
use crate::season::Seasons;
use crate::series::{Calendar, Pool, Series, lot_size};
use crate::smoother::{Smoother, YOUNG_WEEKS};
use crate::spread::{History, Spreads};

/// Series from which the factors of sites and categories are learned.
const FACTOR_SAMPLE: usize = 10_000;
/// Series whose past forecasts are tried, to learn weights and spreads.
const TRIAL_SAMPLE: usize = 2_000;
/// Weeks over which the past error is measured.
const ERROR_WEEKS: usize = 13;

/// Pooled factors and learned parameters. The serialised form is a cache: fit again if it can't be read.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Model {
    factors: Factors,
    momentum: Momentum,
    likes: Likes,
    weights: Weights,
    spreads: Spreads,
}

/// At most `limit` ascending indexes. An even stride could hit the same site of every item.
fn sample(count: usize, limit: usize) -> impl Iterator<Item = usize> {
    let size = count.min(limit);
    (0..size).map(move |at| at * count / size + (scattered(at) * (count / size) as f64) as usize)
}

impl Model {
    /// Learns from `count` series. It loads two bounded samples, and all series twice in ascending order, one at a time.
    pub fn fit<S: Borrow<Series>>(calendar: &Calendar, count: usize, load: impl Fn(usize) -> S) -> Self {
        let mut model = Self::untried(calendar, count, &load);
        let loaded: Vec<S> = sample(count, TRIAL_SAMPLE).map(&load).collect();
        let histories: Vec<History<'_>> = loaded.iter().map(|series| model.history(series.borrow())).collect();
        model.weights = Weights::fit(&Vec::from_iter(histories.iter().map(|history| history.origins.as_slice())));
        model.spreads = Spreads::fit(&histories, &model.weights);
        model.momentum.truncate(ERROR_WEEKS + 1);
        model
    }

    /// Learns the factors of other series, and keeps this model's weights and spreads, whose trials take most of a small fit.
    #[must_use]
    pub fn refit<S: Borrow<Series>>(&self, calendar: &Calendar, count: usize, load: impl Fn(usize) -> S) -> Self {
        let mut model = Self::untried(calendar, count, load);
        model.momentum.truncate(ERROR_WEEKS + 1);
        Self { weights: self.weights.clone(), spreads: self.spreads.clone(), ..model }
    }

    fn untried<S: Borrow<Series>>(calendar: &Calendar, count: usize, load: impl Fn(usize) -> S) -> Self {
        let mut factors = {
            let loaded: Vec<S> = sample(count, FACTOR_SAMPLE).map(&load).collect();
            Factors::fit(calendar, &loaded.iter().map(Borrow::borrow).collect::<Vec<_>>())
        };
        let with_weeks = |series: S| {
            let weeks = factors.weeks(series.borrow(), factors.end);
            (series, weeks)
        };
        let items = Seasons::layer(Pool::Item, (0..count).map(&load).map(with_weeks));
        factors.seasons.push(items);
        let (momentum, likes, weights, spreads) = Default::default();
        let mut model = Self { factors, momentum, likes, weights, spreads };
        (0..count).for_each(|at| model.add(load(at).borrow()));
        model
    }

    fn add(&mut self, series: &Series) {
        let state = self.momentum.add(series, &self.factors.weeks(series, self.factors.end));
        if state.age > 0.99 && state.base > 0.0 {
            self.likes.add(series, state.base);
        }
    }

    fn history<'a>(&self, series: &'a Series) -> History<'a> {
        let Factors { end, grain, .. } = self.factors;
        let origins = self.momentum.origins(series, &self.factors.weeks(series, end), ORIGINS, 0);
        History { item: &series.item, lot: lot_size(series.before(end, grain)), origins }
    }

    /// Forecasts a series from its periods before `today`, which may be later than the day of the fit.
    #[must_use]
    pub fn forecast(&self, series: &Series, today: BusinessDate) -> Forecast {
        let (factors, today) = (&self.factors, today.days());
        let end = factors.period_start(today);
        let late = ((end - factors.end).abs() + 3) as usize / 7;
        let origins = self.momentum.origins(series, &factors.weeks(series, end), ERROR_WEEKS + 1, late);
        let state = origins.last().map(|origin| origin.state).unwrap_or_default();
        let seasons = factors.of_weeks(series, end, HORIZON_DAYS as usize / 7 + 1);
        let levels = self.levels(series, origins.last());
        let prices = factors.of_prices(series, today);
        let mut days = factors.of_days(series, today, HORIZON_DAYS as usize);
        for ((day, units), price) in ((today - end) as usize..).zip(&mut days).zip(&prices) {
            *units *= levels[(day / 7).min(levels.len() - 1)] / 7.0 * seasons[day / 7] * price;
        }
        let periods = series.before(end, factors.grain);
        let observed = periods.iter().filter(|period| period.in_stock).count();
        let month = |weeks: &[f64]| weeks[..4].iter().sum::<f64>() / 4.0;
        let basis = Basis {
            level: month(&levels) / 7.0,
            peak_season: seasons.windows(4).map(month).fold(0.0, f64::max),
            price: prices[0],
            pattern: pattern(&state),
            days_left_out: (periods.len() - observed) as u32 * factors.grain.days() as u32,
            error: self.past_error(&origins),
        };
        Forecast { days, spread: self.spreads.of(&state, levels[0], lot_size(periods)), basis }
    }

    /// Levels of the coming weeks; the last goes on. Likes stand in for the days that a first week lacks.
    fn levels(&self, series: &Series, origin: Option<&Origin>) -> [f64; 5] {
        let own = std::array::from_fn(|ahead| origin.map_or(0.0, |origin| self.weights.level(origin, ahead)));
        let lacking = 1.0 - origin.map_or(0.0, |origin| origin.state.age);
        let like = if lacking > 0.01 { self.likes.level(series) } else { None };
        like.map_or(own, |like| own.map(|level| level + lacking * (like - level)))
    }

    fn past_error(&self, origins: &[Origin]) -> Option<PastError> {
        let (mut absolute, mut units, mut weeks) = (0.0, 0.0, 0);
        for pair in origins.windows(2).filter(|pair| pair[1].share > 0.0) {
            let error = self.weights.level(&pair[0], 0) * pair[1].exposure - pair[1].units;
            absolute += error.abs();
            units += pair[1].units;
            weeks += 1;
        }
        (units > 0.0).then(|| PastError { wape: absolute / units, weeks })
    }
}

fn pattern(state: &Smoother) -> Pattern {
    // The squared coefficient of variation of the weeks with sales.
    let variation = (1.0 + ratio(state.dispersion(), state.volume())) * state.selling() - 1.0;
    match (state.selling() * 1.32 > 1.0, variation < 0.49) {
        _ if state.age < YOUNG_WEEKS => Pattern::New,
        (true, true) => Pattern::Smooth,
        (true, false) => Pattern::Erratic,
        (false, true) => Pattern::Intermittent,
        (false, false) => Pattern::Lumpy,
    }
}

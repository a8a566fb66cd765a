//! Levels, factors and spreads.

use proptest::prelude::*;

use super::*;
use crate::{Holiday, Pattern, Position, Price, Spike, order};

#[test]
fn days_without_stock_and_before_listing_are_left_out() {
    let mut all = [series(0, [5; 30]), Series { first: date(80), ..series(1, [2; 10]) }];
    all[0].periods.extend([Period::OUT_OF_STOCK; 60]);
    let model = fit(&all, Grain::Day, 90);
    let empty = model.forecast(&all[0], date(90));
    assert_near(empty.mean(0..14), 70.0, 1e-6);
    assert_eq!((empty.demand(0..14).quantile(0.5), empty.basis.days_left_out), (70, 60));
    assert_near(model.forecast(&all[1], date(90)).day(0), 2.0, 1e-6);
}

#[test]
fn selling_out_does_not_lower_the_forecast() {
    let mut all = shop(100, 50, |_, _| 10.0);
    for period in all.iter_mut().flat_map(|series| &mut series.periods) {
        *period = Period { units: period.units.min(12), in_stock: period.units < 12 };
    }
    // The other weeks alone average 8.4.
    assert_near(total(&fit(&all, Grain::Week, 350), &all, 350).mean(0..7), 1_000.0, 0.04);
}

#[test]
fn a_single_large_order_is_flagged_and_a_regular_one_is_not() {
    let once = series(0, [10, 10, 10, 10, 10, 10, 10, 510]);
    assert_eq!(once.spikes(Grain::Week), [Spike { date: date(49), units: 510, usual: 10.0 }]);
    assert_eq!(series(0, [10, 10, 10, 510].repeat(5)).spikes(Grain::Week), []);
}

#[test]
fn a_site_keeps_its_weekdays_and_holidays() {
    let holidays = [30, 100, 143];
    let mut all = shop(80, 140, |item, day| match day {
        _ if item < 40 && day % 7 == 5 => 0.0,
        _ if holidays.contains(&day) => 12.0,
        _ => 4.0,
    });
    all[..40].iter_mut().for_each(|series| series.site = "closes".into());
    let holidays = holidays.map(|day| Holiday { date: date(day as i64), name: "fair".into() }).to_vec();
    let model = Model::fit(&Calendar { grain: Grain::Day, today: date(140), holidays }, 80, |at| &all[at]);
    let (closes, open) = (total(&model, &all[..40], 140), total(&model, &all[40..], 140));
    assert!(closes.day(5) < 2.0, "{}", closes.day(5));
    assert_near(open.day(5), 160.0, 0.1);
    assert_near(open.day(3), 480.0, 0.1);
    assert_near(open.day(2), 160.0, 0.1);
}

#[test]
fn a_category_lends_its_season_and_level_to_a_new_item() {
    let mut all = shop(80, 140, |item, week| if item < 40 && (40..46).contains(&(week % 52)) { 15.0 } else { 5.0 });
    all[..40].iter_mut().for_each(|series| series.category = "toys".into());
    let (model, peak) = (fit(&all, Grain::Week, 980), 42..49);
    assert_near(total(&model, &all[..40], 980).mean(peak.clone()), 600.0, 0.1);
    // The whole shop doubles, and pooling leaves a little of that with the other category.
    assert_near(total(&model, &all[40..], 980).mean(peak.clone()), 200.0, 0.15);
    let new = Series { category: "toys".into(), ..series(99, []) };
    let forecast = model.forecast(&new, date(980));
    assert_near(forecast.mean(peak.clone()), 15.0, 0.15);
    assert!(forecast.variance(peak.clone()) > 2.0 * model.forecast(&all[0], date(980)).variance(peak));
    assert_eq!(forecast.basis.pattern, Pattern::New);
    assert_near(model.forecast(&Series { like: Some(3.0), ..new }, date(980)).basis.level, 3.0, 1e-9);
}

#[test]
fn growth_is_not_taken_for_a_season() {
    for weeks in [52, 60, 110] {
        let mean = |week: usize| 20.0 * 1.01f64.powi(week as i32);
        let (all, today) = (shop(60, weeks, |_, week| mean(week)), 7 * weeks as i64);
        assert_near(total(&fit(&all, Grain::Week, today), &all, today).mean(14..21), 60.0 * mean(weeks + 2), 0.08);
    }
}

#[test]
fn a_planned_price_cut_lifts_its_own_days() {
    let is_cut = |item: usize, week: usize| (item + week) % 8 == 2;
    let mut all = shop(40, 48, |item, week| if is_cut(item, week) { 100.0 } else { 50.0 });
    for (item, series) in all.iter_mut().enumerate() {
        let price =
            |week: usize| Price { from: date(7 * week as i64), amount: if is_cut(item, week) { 75 } else { 100 } };
        series.prices = (0..52).map(price).collect();
    }
    let forecast = fit(&all, Grain::Week, 336).forecast(&all[0], date(336));
    assert_near(forecast.mean(7..14), 50.0, 0.1);
    assert_near(forecast.mean(14..21), 100.0, 0.1);
}

#[test]
fn a_stored_model_follows_the_days_since_its_fit() {
    let all = shop(30, 103, |item, day| if item == 0 && day >= 100 { 40.0 } else { 10.0 });
    let model = fit(&all, Grain::Day, 100);
    let stored: Model = serde_json::from_str(&serde_json::to_string(&model).unwrap()).unwrap();
    let before = stored.forecast(&all[0], date(100));
    assert_near(before.mean(0..7), model.forecast(&all[0], date(100)).mean(0..7), 1e-9);
    assert_near(before.mean(0..7), 70.0, 0.1);
    assert_near(before.basis.error.unwrap().wape, 0.1, 0.5);
    assert!(stored.forecast(&all[0], date(103)).mean(0..7) > 1.1 * before.mean(0..7));
}

#[test]
fn quantiles_hold_on_unseen_weeks_while_levels_drift() {
    let mut random = Random(2);
    let drifting = |item: usize| {
        let mut level = 5.0 + (item % 40) as f64;
        let week = |_| {
            level *= 0.85 + 0.3 * random.uniform();
            let mean = level * (0.5 + random.uniform());
            random.poisson(mean)
        };
        series(item, (0..54).map(week))
    };
    let all: Vec<Series> = (0..1_500).map(drifting).collect();
    let model = fit(&all, Grain::Week, 350);
    for (weeks, p) in [(0..1, 0.5), (0..1, 0.95), (2..3, 0.8), (0..4, 0.5), (0..4, 0.9)] {
        let covered = |series: &Series| {
            let units: u32 = weeks.clone().map(|week| series.periods[50 + week as usize].units).sum();
            let quantile = model.forecast(series, date(350)).demand(7 * weeks.start..7 * weeks.end).quantile(p);
            (1 + (quantile - i64::from(units)).signum()) as f64 / 2.0
        };
        assert_near(all.iter().map(covered).sum::<f64>() / 1_500.0, p, 0.035 / p);
    }
}

#[test]
fn demand_in_cases_is_forecast_in_cases() {
    let mut all = shop(30, 50, |_, _| 0.5);
    all.iter_mut().flat_map(|series| &mut series.periods).for_each(|period| period.units *= 12);
    let demand = fit(&all, Grain::Week, 350).forecast(&all[0], date(350)).demand(0..7);
    assert_eq!([0.3, 0.8].map(|p| demand.quantile(p)), [0, 12]);
}

#[test]
fn steady_demand_is_not_taken_for_one_case_a_week() {
    let all = [series(0, [70; 50])];
    let demand = fit(&all, Grain::Week, 350).forecast(&all[0], date(350)).demand(0..7);
    for p in [0.05, 0.95] {
        assert_near(demand.quantile(p) as f64, 70.0, 0.25);
    }
}

proptest! {
    #[test]
    fn any_history_gives_a_finite_forecast(
        histories in prop::collection::vec(prop::collection::vec((prop_oneof![9 => Just(0), 9 => 0..30u32, 1 => any::<u32>()], any::<bool>(), -1..500i64), 0..130), 0..4),
        grain in prop::sample::select(vec![Grain::Day, Grain::Week]),
        today in -10..1_000i64,
    ) {
        let all = Vec::from_iter(histories.iter().enumerate().map(|(item, rows)| Series {
            periods: rows.iter().map(|&(units, in_stock, _)| Period { units, in_stock }).collect(),
            prices: (0..).zip(rows).map(|(at, row)| Price { from: date(7 * at), amount: row.2 }).collect(),
            ..series(item, [])
        }));
        let forecast = total(&fit(&all, grain, today), &all, today);
        prop_assert!((0..400).all(|day| forecast.day(day) >= 0.0) && forecast.variance(0..400).is_finite());
        prop_assert!(forecast.demand(3..10).0.is_sorted());
        let position = Position { on_hand: 3, incoming: &[], lead_days: 9, review_days: 7, lead_deviation_days: 1.0 };
        prop_assert!(order(&forecast, &position, COSTS).lost_without_order >= 0.0);
    }
}

//! Finds the prior prices of reduced goods, from the history of the list and of the promotions that reduce a price for everybody.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::{Arc, Mutex, PoisonError};

use kit::Desk;
use kit::store::{Connection, StoreError};
use stockmesh_pricing::prior::{MAX_REDUCTION_DAYS, WINDOW_DAYS, reduction};
use stockmesh_pricing::promotions::{Allowance, Basket, Line, Promotions, Rule};
use stockmesh_pricing::{Market, Price, PriceList, Scope};
use stockmesh_proto::desk::v1::{PriceEvent, PriorPrice};
use stockmesh_service::clock::now_ms;
use stockmesh_types::BusinessDate;

use super::basket::minute_of;
use super::{day_of, tables, tax_rates};
use crate::promotions::budgets::{self, Claim};
use crate::promotions::{self};

/// Most changes of one item's prices that are read.
const MAX_EVENTS: usize = 2_000;

/// The days that can matter, and the price reductions that ran in them.
struct Past {
    /// Version of the promotions, and today.
    key: (u64, BusinessDate),
    /// From yesterday backwards, each with its milliseconds.
    days: Vec<(BusinessDate, Range<i64>)>,
    runs: Vec<(Rule, Range<i64>)>,
}

#[derive(Default)]
pub struct Cache(Mutex<Option<Arc<Past>>>);

fn past(connection: &Connection, desk: &Desk, today: BusinessDate) -> Result<Arc<Past>, StoreError> {
    let key = (promotions::version(connection)?, today);
    let mut cached = desk.get::<Cache>().0.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(past) = cached.as_ref().filter(|past| past.key == key) {
        return Ok(Arc::clone(past));
    }
    let locale = desk.locale();
    let start = |day| locale.first_moment(BusinessDate::from_days(day));
    let days = (0..today.days()).rev().take(MAX_REDUCTION_DAYS + WINDOW_DAYS);
    let days: Vec<_> = days.map(|day| (BusinessDate::from_days(day), start(day)..start(day + 1))).collect();
    let runs = promotions::runs(connection, days.last().map_or(0, |(_, span)| span.start), start(today.days() + 1))?;
    let runs = runs.iter().filter_map(|run| Some((Rule::read(&run.rule).ok()?, run.from_ms..run.until_ms)));
    let runs = runs.filter(|(rule, _)| rule.is_price_reduction()).collect();
    Ok(Arc::clone(cached.insert(Arc::new(Past { key, days, runs }))))
}

/// Prices a single unit of one item under past promotions.
struct Shelf<'a> {
    past: &'a Past,
    market: Market<'a>,
    site: &'a str,
    categories: Vec<String>,
    included_tax_ppm: u32,
    /// Positions of the runs that target the item.
    runs: Vec<usize>,
    /// Shared by all items, by the positions of their runs.
    compiled: &'a mut BTreeMap<Vec<usize>, Promotions>,
}

impl Shelf<'_> {
    fn running(&self, time_ms: i64) -> Vec<usize> {
        self.runs.iter().copied().filter(|at| self.past.runs[*at].1.contains(&time_ms)).collect()
    }

    fn reduced(&mut self, price: &Price, running: Vec<usize>, day: BusinessDate, minute: u32) -> i64 {
        let (each_minor, Scope { channel, country, .. }) = (price.each_minor(1), Scope::of(self.market.channel));
        let compile = |running: &Vec<usize>| running.iter().map(|at| self.past.runs[*at].0.clone()).collect();
        let promotions = self.compiled.entry(running).or_insert_with_key(compile);
        let included_tax_ppm = self.included_tax_ppm;
        let lines = [Line { categories: &self.categories, included_tax_ppm, ..Line::new(&price.item, 1, each_minor) }];
        let basket =
            Basket { minute, country, site: self.site, ..Basket::new(Market { channel, day, ..self.market }, &lines) };
        each_minor - promotions.apply(&basket, &|_| Allowance::Unlimited).map_or(0, |discounts| discounts.total_minor())
    }

    /// The lowest price of a day. A price falls only when a run, or its hours, begin.
    fn lowest(&mut self, price: &Price, day: BusinessDate, span: &Range<i64>) -> i64 {
        let runs = self
            .runs
            .iter()
            .map(|at| &self.past.runs[*at])
            .filter(|(_, run)| run.start < span.end && span.start < run.end);
        let (moments, minutes): (BTreeSet<i64>, BTreeSet<u32>) =
            runs.map(|(rule, run)| (run.start.max(span.start), rule.terms().from_minute)).unzip();
        let mut lowest = price.each_minor(1);
        for moment in moments {
            for minute in &minutes {
                lowest = lowest.min(self.reduced(price, self.running(moment), day, *minute));
            }
        }
        lowest
    }
}

/// Takes a change back out of the list.
fn undo(list: &mut PriceList, event: &PriceEvent) {
    let Some(difference) = &event.difference else { return };
    let [before, after] = [&difference.before, &difference.after]
        .map(|price| Price::read(price.as_ref()?, BusinessDate::from_days(0)).ok());
    if let Some(after) = &after {
        list.withdraw(after);
    }
    if let Some(before) = before.filter(|before| after.as_ref().is_none_or(|after| after.is_same(before))) {
        list.set(before);
    }
}

/// Winds the list back to the start of a time span, and returns the lowest price that it gave within. `events`: the latest first.
pub(super) fn lowest_within(
    list: &mut PriceList,
    events: &mut &[PriceEvent],
    span: &Range<i64>,
    mut price_of: impl FnMut(&PriceList) -> Option<i64>,
) -> Option<i64> {
    let mut lowest = None;
    loop {
        let since_ms = events.first().map_or(i64::MIN, |event| event.time_ms);
        if since_ms < span.end {
            lowest = lowest.into_iter().chain(price_of(list)).min();
        }
        if since_ms < span.start {
            return lowest;
        }
        let (change, earlier) = events.split_at(events.iter().take_while(|event| event.time_ms == since_ms).count());
        change.iter().for_each(|event| undo(list, event));
        *events = earlier;
    }
}

/// The prior prices of the items that are reduced now. `site`: empty, except for tills.
pub fn of_items(
    connection: &Connection,
    desk: &Desk,
    market: &Market<'_>,
    site: &str,
    items: &[String],
) -> Result<Vec<PriorPrice>, StoreError> {
    let (past, now_ms) = (past(connection, desk, market.day)?, now_ms());
    let (mut found, mut compiled, minute) = (Vec::new(), BTreeMap::new(), minute_of(&desk.locale(), now_ms));
    for item in items {
        let mut list = tables::list_of(connection, [item.as_str()])?;
        let Some(current) = list.find(item, market).map(|found| found.price.clone()) else { continue };
        let categories = if past.runs.is_empty() { Vec::new() } else { promotions::categories_of(connection, item)? };
        let runs: Vec<usize> = (0..past.runs.len()).filter(|at| past.runs[*at].0.targets(item, &categories)).collect();
        let mut events = tables::history(connection, item, MAX_EVENTS)?;
        if runs.is_empty() && events.len() < 2 {
            continue;
        }
        // The prices of an item's first day are believed about earlier days, as after a move from another system.
        let first_day = events.last().map(|event| day_of(desk, event.time_ms));
        while events.pop_if(|event| Some(day_of(desk, event.time_ms)) == first_day).is_some() {}

        let included_tax_ppm = tax_rates::included_ppm(desk, connection, &current, market.channel)?;
        let mut shelf =
            Shelf { past: &past, market: *market, site, categories, included_tax_ppm, runs, compiled: &mut compiled };
        let mut running = Vec::new();
        for at in shelf.running(now_ms) {
            let claim = Claim {
                promotion_id: past.runs[at].0.id().to_owned(),
                code: String::new(),
                customer_id: String::new(),
                amount_minor: 1,
            };
            // A till may still have a part of a budget that the desk has used up.
            running.extend(
                (!site.is_empty() || budgets::check(connection, "", &[claim], now_ms)?.is_empty()).then_some(at),
            );
        }
        let reduced_minor = shelf.reduced(&current, running, market.day, minute);
        let mut events = events.as_slice();
        let earlier = past.days.iter().map(|(day, span)| {
            lowest_within(&mut list, &mut events, span, |list| {
                let price = list.find(item, &Market { day: *day, ..*market })?.price;
                (price.taxes_inside == current.taxes_inside).then(|| shelf.lowest(price, *day, span))
            })
        });
        found.extend(reduction(market.day, reduced_minor, earlier).map(|reduction| PriorPrice {
            item: item.clone(),
            currency_code: market.currency.code().to_owned(),
            each_minor: reduction.prior_minor,
            reduced_minor,
            reduction_ppm: reduction.ppm,
            since_date: reduction.since.to_string(),
        }));
    }
    Ok(found)
}

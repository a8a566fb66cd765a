//! A plan from people's own tables, behind `stockmesh-desk plan try`: bytes in, CSV text out.

mod backtest;
mod sales;

use std::collections::BTreeMap;

pub use backtest::{Outcome, Rule};
use stockmesh_tables::{Choices, Faults, Field, Opened, Row, Schema, Spellings, Table, csv_field};
use stockmesh_types::BusinessDate;

use crate::{Arrival, Calendar, Forecast, Model, Position, Series, Target, order};

const SITE: Field = Field::text("site", "").or_else("store|location|warehouse|node").required();
const ITEM: Field = Field::text("item", "").or_else("sku|product|article").naming_totals().required();
const DATE: Field = Field::day("date", "").or_else("day|week|due").required();
const UNITS: Field = Field::number("units", "quantity|qty").required();
const CATEGORY: Field = Field::text("category", "");
const MAX_ROW_UNITS: u64 = 1_000_000_000;
/// The quantiles that are written, in percent.
const QUANTILES: [u8; 9] = [5, 10, 25, 50, 75, 80, 90, 95, 99];

/// How orders are placed.
#[derive(Clone, Copy, Debug)]
pub struct Policy {
    /// An order can be sold from this many days after it is placed.
    pub lead_days: u32,
    /// Deliveries come up to this many days early or late, each day as likely.
    pub lead_spread_days: u32,
    /// Days between orders.
    pub review_days: u32,
    /// The target of all orders.
    pub target: Target,
}

impl Policy {
    fn lead_variance(&self) -> f64 {
        f64::from(self.lead_spread_days) * (f64::from(self.lead_spread_days) + 1.0) / 3.0
    }

    fn order(&self, forecast: &Forecast, on_hand: i64, incoming: &[Arrival]) -> i64 {
        let Self { lead_days, review_days, target, .. } = *self;
        let lead_deviation_days = self.lead_variance().sqrt();
        order(forecast, &Position { on_hand, incoming, lead_days, review_days, lead_deviation_days }, target).units
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    site: String,
    item: String,
}

impl Key {
    fn of(row: &Row<'_>, sites: &mut Spellings) -> Self {
        Self { site: sites.first(&row.must("site", row.code("site"))), item: row.must("item", row.code("item")) }
    }

    fn line(&self) -> Line {
        let Self { site, item } = self.clone();
        Line { series: Series { site, item, ..Series::default() }, ..Line::default() }
    }
}

#[derive(Debug, Default)]
struct Line {
    series: Series,
    /// Has sold, or is announced as new. Anything else may be dead stock, and is not bought.
    is_active: bool,
    on_hand: Option<i64>,
    incoming: Vec<Arrival>,
}

/// Assumptions that people should know of.
#[derive(Clone, Debug, Default)]
struct Notes {
    texts: Vec<String>,
    counts: BTreeMap<&'static str, usize>,
    /// The first series that a note applies to.
    examples: BTreeMap<&'static str, String>,
}

impl Notes {
    fn count_series(&mut self, what: &'static str, series: Option<&Series>) {
        let Some(Series { item, site, .. }) = series else { return };
        self.count(what, 1);
        self.examples.entry(what).or_insert_with(|| format!(" (first: {item} at {site})"));
    }

    fn count(&mut self, what: &'static str, count: usize) {
        if count > 0 {
            *self.counts.entry(what).or_default() += count;
        }
    }
}

fn table(bytes: Vec<u8>, fields: &[Field], notes: &mut Notes) -> Result<Table, Faults> {
    let matched = Schema::new(fields, &Choices::default())?.read(Opened::read(bytes)?)?;
    notes.texts.extend(matched.notes());
    Ok(matched.table)
}

fn units(row: &Row<'_>) -> Option<i64> {
    let units = row.whole("units")?;
    if units.unsigned_abs() > MAX_ROW_UNITS {
        row.wrong("units", format!("{units} is beyond the limit of a billion"));
        return None;
    }
    Some(units)
}

/// Sales, stock and incoming goods.
#[derive(Debug)]
pub struct Trial {
    /// The dates, as they were understood.
    pub calendar: Calendar,
    /// The day after the last period, since 1970.
    end: i64,
    lines: BTreeMap<Key, Line>,
    sites: Spellings,
    notes: Notes,
}

/// Forecasts and orders, for every item and site of any file.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Plan {
    /// CSV: `site,item,units`.
    pub orders: String,
    /// CSV: a row for each coming period.
    pub forecasts: String,
    /// Number of items at sites.
    pub series: usize,
    /// Sum of the orders.
    pub units: i64,
    /// Assumptions and omissions.
    pub notes: Vec<String>,
}

impl Trial {
    fn line(&mut self, row: &Row<'_>) -> &mut Line {
        self.lines.entry(Key::of(row, &mut self.sites)).or_insert_with_key(Key::line)
    }

    /// Reads this morning's stock: `site,item,units`.
    ///
    /// # Errors
    /// Every fault of the file.
    pub fn read_stock(&mut self, bytes: Vec<u8>) -> Result<(), Faults> {
        let table = table(bytes, &[SITE, ITEM, UNITS.or_else("on hand|stock")], &mut self.notes)?;
        let read = table.rows(|row| {
            let units = row.must("units", units(row));
            self.notes.count("rows with negative stock, taken as 0", usize::from(units < 0));
            if self.line(row).on_hand.replace(units.max(0)).is_some() {
                row.wrong("item", "an earlier row has the same site and item: add them up, or delete one");
            }
        });
        read.map(drop)
    }

    /// Reads incoming goods: `site,item,date,units`.
    ///
    /// # Errors
    /// Every fault of the file.
    pub fn read_incoming(&mut self, bytes: Vec<u8>) -> Result<(), Faults> {
        let read = table(bytes, &[SITE, ITEM, DATE, UNITS], &mut self.notes)?.rows(|row| {
            let day = row.must("date", row.day("date").map(BusinessDate::days)) - self.calendar.today.days();
            let units = row.must("units", units(row));
            if units < 0 {
                row.wrong("units", format!("{units} is below 0"));
            }
            self.notes.count("overdue deliveries, taken to arrive today", usize::from(day < 0));
            self.line(row).incoming.push(Arrival { day: day.max(0) as u32, units });
        });
        read.map(drop)
    }

    /// Reads `item,category`, for the items whose sales name no category.
    ///
    /// # Errors
    /// Every fault of the file.
    pub fn read_items(&mut self, bytes: Vec<u8>) -> Result<(), Faults> {
        let table = table(bytes, &[ITEM, CATEGORY.required()], &mut self.notes)?;
        let categories =
            BTreeMap::from_iter(table.rows(|row| (row.must("item", row.code("item")), row.text("category")))?);
        for Line { series, .. } in self.lines.values_mut().filter(|line| line.series.category.is_empty()) {
            series.category = categories.get(&series.item).cloned().unwrap_or_default();
        }
        Ok(())
    }

    /// The series that have sold, or are new.
    #[must_use]
    pub fn series(&self) -> Vec<&Series> {
        self.lines.values().filter(|line| line.is_active).map(|line| &line.series).collect()
    }

    /// Computes today's orders, and forecasts for `horizon_days`.
    #[must_use]
    pub fn plan(&self, policy: &Policy, horizon_days: u32) -> Plan {
        let Calendar { today, grain, .. } = self.calendar;
        let (series, mut notes) = (self.series(), self.notes.clone());
        let model = Model::fit(&self.calendar, series.len(), |at| series[at]);
        let quantiles = QUANTILES.map(|percent| format!("q{percent:02}")).join(",");
        let forecasts = format!("site,item,date,mean,{quantiles},pattern,past_wape,last_spike\n");
        let mut plan =
            Plan { orders: "site,item,units\n".into(), forecasts, series: self.lines.len(), ..Plan::default() };
        for Line { series, is_active, on_hand, incoming } in self.lines.values() {
            notes.count_series("series without any sale, for which nothing is ordered", (!is_active).then_some(series));
            notes.count_series("series without a row of stock, taken as 0", on_hand.is_none().then_some(series));
            let forecast = if *is_active { model.forecast(series, today) } else { Forecast::exact(0.0) };
            let units = policy.order(&forecast, on_hand.unwrap_or_default(), incoming);
            let key = format!("{},{}", csv_field(&series.site), csv_field(&series.item));
            plan.orders += &format!("{key},{units}\n");
            plan.units += units;
            let spike = series.spikes(grain).pop().filter(|spike| today.days() - spike.date.days() <= 91);
            notes.count_series(
                "series that may have had a one-off order in the last 13 weeks",
                spike.is_some().then_some(series),
            );
            let spike = spike.map(|spike| spike.date.to_string()).unwrap_or_default();
            let error = forecast.basis.error.map(|error| format!("{:.2}", error.wape)).unwrap_or_default();
            let pattern = if *is_active { forecast.basis.pattern.name() } else { "no sales" };
            for day in (0..horizon_days).step_by(grain.days() as usize) {
                let (date, days) = (today.plus_days(i64::from(day)), day..day + grain.days() as u32);
                let (mean, demand) = (forecast.mean(days.clone()), forecast.demand(days));
                let quantiles =
                    QUANTILES.map(|percent| demand.quantile(f64::from(percent) / 100.0).to_string()).join(",");
                plan.forecasts += &format!("{key},{date},{mean:.3},{quantiles},{pattern},{error},{spike}\n");
            }
        }
        for (what, count) in &notes.counts {
            notes.texts.push(format!("{what}: {count}{}", notes.examples.get(what).map_or("", String::as_str)));
        }
        Plan { notes: notes.texts, ..plan }
    }
}

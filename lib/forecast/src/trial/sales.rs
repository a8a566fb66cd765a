//! Reads a table of sales into series.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_tables::{Fault, Faults, Field, Row, Spellings};
use stockmesh_types::BusinessDate;

use super::{CATEGORY, DATE, ITEM, Key, Line, Notes, SITE, Trial, UNITS, table};
use crate::{Calendar, Grain, Holiday, Period, Price, Series};

const FIELDS: [Field; 9] = [
    SITE,
    ITEM,
    DATE,
    UNITS.or_else("sales|sold|units sold|demand"),
    Field::text("in_stock", ""),
    Field::text("out_of_stock", "supply_out|stockout").instead_of("in_stock"),
    Field::number("price", "unit price"),
    CATEGORY,
    Field::text("holiday", ""),
];
const MAX_HISTORY_DAYS: i64 = 7 * crate::factors::MAX_WEEKS;
/// Series times periods: 3.2 GB.
const MAX_PERIODS: i64 = 400_000_000;

struct Sale {
    day: i64,
    /// `None` in a row that only announces a price, a holiday or a new item.
    period: Option<Period>,
    price: Option<i64>,
}

#[derive(Default)]
struct Rows {
    category: String,
    sales: Vec<Sale>,
}

#[derive(Default)]
struct Reader {
    series: BTreeMap<Key, Rows>,
    /// Days with units, each with its first line.
    days: BTreeMap<i64, u64>,
    holidays: BTreeSet<Holiday>,
    sites: Spellings,
    notes: Notes,
}

impl Trial {
    /// Reads sales. Without `today`, the plan begins after their last period.
    ///
    /// # Errors
    /// Every fault of the file.
    pub fn read(bytes: Vec<u8>, today: Option<BusinessDate>) -> Result<Self, Faults> {
        let mut reader = Reader::default();
        table(bytes, &FIELDS, &mut reader.notes)?.rows(|row| reader.add(row))?;
        let Reader { series, days, holidays, sites, mut notes } = reader;
        let grain = grain(&days)?;
        let step = grain.days();
        // A row with a mistyped year must not turn the unknown days before today into days without sales.
        let horizon = today.map_or(i64::MAX, |today| today.days() + 366);
        let after = days.range(..horizon).next_back().map_or(0, |(last, _)| last + step);
        let today = today.unwrap_or(BusinessDate::from_days(after));
        if days.range(today.days() - 366..=today.days() - step).next().is_none() {
            return Err(Fault::file(format!("it has no sales in the year before {today}: check --today")).into());
        }
        let end = after.min(today.days() - (today.days() - after).rem_euclid(step));
        notes.count("days between the last sales and today, taken as unknown", (today.days() - end) as usize);
        let start = days.range(end - MAX_HISTORY_DAYS..).next().map_or(end, |(day, _)| *day);
        if series.len() as i64 * (end - start) / step > MAX_PERIODS {
            return Err(
                Fault::file("it spans more than 400 million periods: split it by category, or sum it by week").into()
            );
        }
        let line = |(key, rows): (Key, Rows)| {
            let line = rows.into_line(&key, start..end, step, &mut notes);
            (key, line)
        };
        let lines = series.into_iter().map(line).collect();
        Ok(Self {
            calendar: Calendar { grain, today, holidays: holidays.into_iter().collect() },
            end,
            lines,
            sites,
            notes,
        })
    }
}

impl Reader {
    fn add(&mut self, row: &Row<'_>) {
        let (key, units) = (Key::of(row, &mut self.sites), super::units(row));
        let Some(date) = row.must("date", row.day("date").map(Some)) else { return };
        let in_stock = row.yes("in_stock") != Some(false) && row.yes("out_of_stock") != Some(true);
        let price =
            row.exact("price").and_then(|price| f64::try_from(price).ok()).map(|price| (price * 1e4).round() as i64);
        if let Some(units) = units {
            self.days.entry(date.days()).or_insert(row.line());
            self.notes
                .count("rows with negative sales, taken as returns and not as less demand", usize::from(units < 0));
        }
        let name = row.text("holiday");
        if !name.is_empty() && stockmesh_tables::typed::yes(&name) != Ok(false) {
            self.holidays.insert(Holiday { date, name });
        }
        let rows = self.series.entry(key).or_default();
        if rows.category.is_empty() {
            rows.category = row.text("category");
        }
        let period = units.map(|units| Period { units: units.max(0) as u32, in_stock });
        rows.sales.push(Sale { day: date.days(), period, price: price.filter(|price| *price > 0) });
    }
}

fn grain(days: &BTreeMap<i64, u64>) -> Result<Grain, Fault> {
    let Some(gap) = days.keys().zip(days.keys().skip(1)).map(|(early, late)| late - early).min() else {
        return Err(Fault::file("it needs sales on two dates at least, to tell days from weeks"));
    };
    if gap >= 14 {
        return Err(Fault::file(format!("its dates are {gap} days or more apart: give sales by day or by week")));
    }
    let others = |weekday: i64| days.iter().filter(|(day, _)| day.rem_euclid(7) != weekday).collect::<Vec<_>>();
    let strays = (0..7).map(others).min_by_key(Vec::len).unwrap_or_default();
    match strays.first() {
        None => Ok(Grain::Week),
        Some((day, line)) if strays.len() * 5 < days.len() => {
            let date = BusinessDate::from_days(**day);
            Err(Fault::line(**line, format!("{date} falls on another weekday than the other weeks begin on")))
        }
        Some(_) => Ok(Grain::Day),
    }
}

impl Rows {
    fn into_line(mut self, key: &Key, history: std::ops::Range<i64>, step: i64, notes: &mut Notes) -> Line {
        let before = self.sales.len();
        self.sales.retain(|sale| sale.day >= history.start && (sale.day < history.end || sale.period.is_none()));
        notes.count("rows left out, because their period is not over or is five years old", before - self.sales.len());
        self.sales.sort_by_key(|sale| (sale.day, sale.price));
        let has_sold = |sale: &&Sale| sale.period.is_some_and(|period| period.units > 0);
        let first = self.sales.iter().find(has_sold).map_or(history.end, |sale| sale.day);
        let mut periods = vec![Period::sold(0); ((history.end - first) / step) as usize];
        let mut prices = Vec::new();
        for same in self.sales.chunk_by(|left, right| left.day == right.day).filter(|same| same[0].day >= first) {
            notes.count("rows added to another of the same site, item and date", same.len() - 1);
            if let Some(period) = periods.get_mut(((same[0].day - first) / step) as usize) {
                let add = |sum: Period, more: Period| Period {
                    units: sum.units.saturating_add(more.units),
                    in_stock: sum.in_stock && more.in_stock,
                };
                *period = same.iter().filter_map(|sale| sale.period).reduce(add).unwrap_or(Period::OUT_OF_STOCK);
            }
            let median = &same[same.len() / 2];
            prices.extend(median.price.map(|amount| Price { from: BusinessDate::from_days(median.day), amount }));
        }
        prices.dedup_by(|late, early| late.amount == early.amount && late.from.days() < history.end);
        let is_new = self.sales.first().is_some_and(|sale| sale.day >= history.end);
        let series = Series {
            category: self.category,
            first: BusinessDate::from_days(first),
            periods,
            prices,
            ..key.line().series
        };
        Line { is_active: is_new || first < history.end, series, ..Line::default() }
    }
}

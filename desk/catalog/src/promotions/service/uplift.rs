//! A promotion's baseline, and its goods' sales against it.
//!
//! The baseline is frozen on the first day, by planning. A forecast learns only from earlier days, so the promotion's own sales can't shape it.

use std::collections::BTreeMap;

use desk_base::sales::date_of;
use kit::store::{Connection, StoreError, columns, from_row, params, to_json};
use kit::web::locale::Locale;
use stockmesh_office_proto::v1::PromotionDay;
use stockmesh_pricing::promotions::Rule;
use stockmesh_service::clock::now_ms;

use crate::promotions::{self, PromotionRun};

pub(crate) const MIGRATION: &str = "
CREATE TABLE promotion_baseline (
    promotion_id TEXT PRIMARY KEY,
    first_day INTEGER NOT NULL,        -- days since 1970-01-01
    items TEXT NOT NULL,               -- JSON
    sites TEXT NOT NULL,               -- JSON; none: all
    thousandths TEXT NOT NULL          -- JSON: the forecast of each day
) STRICT;
";

struct Baseline {
    first_day: i64,
    items: Vec<String>,
    sites: Vec<String>,
    thousandths: Vec<i64>,
}

from_row! { |row| Baseline { first_day, items: row.json("items")?, sites: row.json("sites")?, thousandths: row.json("thousandths")? } }

/// A running promotion that has no baseline yet.
pub fn next_unfrozen(connection: &Connection) -> Result<Option<Rule>, StoreError> {
    let sql = "SELECT body FROM promotion_run AS run INDEXED BY promotion_run_by_end WHERE until_ms > ?1 AND from_ms <= ?1 \
               AND NOT EXISTS (SELECT 1 FROM promotion_baseline WHERE promotion_id = run.promotion_id) LIMIT 1";
    connection.optional_with(sql, params![now_ms()], |row| promotions::compile(&row.message("body")?))
}

/// Stores the expected units of a promotion's items, for each day from the first.
pub fn freeze(
    connection: &Connection,
    rule: &Rule,
    items: &[String],
    first_day: i64,
    units: &[f64],
) -> Result<(), StoreError> {
    let thousandths = to_json(&Vec::from_iter(units.iter().map(|units| (1_000.0 * units).round() as i64)))?;
    let (promotion_id, items, sites) = (rule.id(), to_json(&items)?, to_json(&rule.terms().sites)?);
    connection.insert("promotion_baseline", columns! { promotion_id, first_day, items, sites, thousandths })
}

/// The days of the baseline on which the promotion has run.
pub(crate) fn days(
    connection: &Connection,
    locale: &Locale,
    promotion_id: &str,
    today: i64,
) -> Result<Vec<PromotionDay>, StoreError> {
    let stored = connection
        .optional::<Baseline, _>("SELECT * FROM promotion_baseline WHERE promotion_id = ?1", params![promotion_id])?;
    let Some(Baseline { first_day, items, sites, thousandths }) = stored else { return Ok(Vec::new()) };
    let sql = "SELECT * FROM promotion_run WHERE promotion_id = ?1";
    let runs = connection.all_with(sql, params![promotion_id], |row| PromotionRun::of(&row.read()?, locale))?;
    let mut days = BTreeMap::new();
    for (day, baseline_thousandths) in (first_day..=today).zip(thousandths) {
        if runs.iter().any(|run| run.has(day)) {
            days.insert(date_of(day), PromotionDay { date: date_of(day), units: 0, baseline_thousandths });
        }
    }
    let (first, last) = (date_of(first_day), days.keys().next_back().cloned().unwrap_or_default());
    let sql = "SELECT period, node, units_sold + imported_units_sold AS units FROM sales_sum INDEXED BY sales_sum_by_item \
               WHERE level = 0 AND item = ?1 AND period >= ?2 AND period <= ?3";
    for item in items {
        connection.each(sql, params![item, first, last], |row| {
            let (date, node): (String, String) = (row.get("period")?, row.get("node")?);
            if let Some(day) = days.get_mut(&date).filter(|_| sites.is_empty() || sites.contains(&node)) {
                day.units += row.get::<i64>("units")?;
            }
            Ok(())
        })?;
    }
    Ok(days.into_values().collect())
}

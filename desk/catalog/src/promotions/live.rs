//! The promotions in force, compiled once for each version, and those that were in force earlier.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, Mutex, PoisonError};

use kit::Desk;
use kit::store::{Connection, StoreError, damaged, from_row, params};
use kit::web::locale::Locale;
use stockmesh_office_proto::v1::PromotionState;
use stockmesh_pricing::promotions::Level;
use stockmesh_pricing::promotions::{Promotions, Rule, part_marks};
use stockmesh_proto::desk::v1::Promotion;
use stockmesh_service::clock::now_ms;
use stockmesh_types::BusinessDate;

use super::records;

/// `None`: no limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Limits {
    pub budget_minor: Option<i64>,
    pub uses: Option<i64>,
    pub uses_per_customer: Option<i64>,
}

/// Scheduled and running promotions. The engine checks their dates.
#[derive(Default)]
pub struct Live {
    pub version: u64,
    pub rules: Vec<Promotion>,
    pub compiled: Promotions,
    pub limits: BTreeMap<String, Limits>,
}

#[derive(Default)]
pub struct Cache(Mutex<Arc<Live>>);

/// A time in which a rule was or will be in force.
pub struct Run {
    pub rule: Promotion,
    pub from_ms: i64,
    /// Exclusive; `i64::MAX`: no end.
    pub until_ms: i64,
    pub uplift_percent: u32,
}

from_row! { Limits { budget_minor, uses, uses_per_customer } }
from_row! { |row| Run { rule: row.message("body")?, from_ms, until_ms, uplift_percent } }

/// Grows with each change of the live promotions, their limits, or their codes without a limit.
pub fn version(connection: &Connection) -> Result<u64, StoreError> {
    connection.one("SELECT version FROM promotion_state", params![])
}

/// Versions follow the clock, so that a restored desk gives none out twice.
pub fn raise_version(connection: &Connection) -> Result<(), StoreError> {
    let sql = "UPDATE promotion_state SET version = CASE WHEN version < ?1 THEN ?1 ELSE version + 1 END";
    connection.execute(sql, params![now_ms()])
}

/// Compiles a rule that was checked when it was stored.
pub fn compile(rule: &Promotion) -> Result<Rule, StoreError> {
    Rule::read(rule).map_err(|reject| damaged(&format!("promotion {}: {}", rule.promotion_id, reject.message)))
}

pub fn live(desk: &Desk, connection: &Connection) -> Result<Arc<Live>, StoreError> {
    let version = version(connection)?;
    let mut cached = desk.get::<Cache>().0.lock().unwrap_or_else(PoisonError::into_inner);
    if cached.version != version {
        let rules = records::unexpired(connection, PromotionState::Running)?;
        let compiled = rules.iter().map(compile).collect::<Result<_, _>>()?;
        let mut by_id = BTreeMap::new();
        for Promotion { promotion_id, .. } in &rules {
            by_id.insert(promotion_id.clone(), limits(connection, promotion_id)?.unwrap_or_default());
        }
        *cached = Arc::new(Live { version, rules, compiled, limits: by_id });
    }
    Ok(Arc::clone(&cached))
}

pub fn limits(connection: &Connection, promotion_id: &str) -> Result<Option<Limits>, StoreError> {
    let sql = "SELECT budget_minor, uses, uses_per_customer FROM promotion WHERE promotion_id = ?1";
    connection.optional(sql, params![promotion_id])
}

/// The runs that overlap a span of time, by their start.
pub fn runs(connection: &Connection, from_ms: i64, until_ms: i64) -> Result<Vec<Run>, StoreError> {
    let sql = "SELECT * FROM promotion_run INDEXED BY promotion_run_by_end WHERE until_ms > ?1 AND from_ms < ?2 \
               ORDER BY from_ms, promotion_id";
    connection.all(sql, params![from_ms, until_ms])
}

/// An item's category, followed by those above it, and for a bundle by the marks of its parts.
pub fn categories_of(connection: &Connection, item: &str) -> Result<Vec<String>, StoreError> {
    let sql = "SELECT category_id, (SELECT count(*) FROM item_part WHERE bundle = ?1) AS parts \
               FROM catalog_item JOIN item_product USING (product_id) WHERE item = ?1";
    let own: Option<(String, i64)> =
        connection.optional_with(sql, params![item], |row| Ok((row.get("category_id")?, row.get("parts")?)))?;
    let Some((category, parts)) = own else { return Ok(Vec::new()) };
    let (mut found, mut next) = (Vec::new(), Some(category));
    while let Some(category) = next.filter(|category| !category.is_empty()) {
        next = connection.optional("SELECT parent_id FROM item_category WHERE category_id = ?1", params![category])?;
        found.push(category);
    }
    if parts > 0 {
        for (part, _) in crate::items::parts(connection, item)? {
            found.extend(part_marks(&part, &categories_of(connection, &part)?));
        }
    }
    Ok(found)
}

/// A run of a promotion, in whole local days.
pub struct PromotionRun {
    pub rule: Rule,
    pub days: Range<i64>,
    pub uplift_percent: u64,
}

impl PromotionRun {
    pub fn of(run: &Run, locale: &Locale) -> Result<Self, StoreError> {
        let day = |time_ms| BusinessDate::parse(&locale.date(time_ms)).map_or(i64::MAX, BusinessDate::days);
        let end = if run.until_ms == i64::MAX { i64::MAX } else { day(run.until_ms - 1).saturating_add(1) };
        Ok(Self { rule: compile(&run.rule)?, days: day(run.from_ms)..end, uplift_percent: run.uplift_percent.into() })
    }

    pub fn has(&self, day: i64) -> bool {
        self.days.contains(&day) && self.rule.runs_on(BusinessDate::from_days(day))
    }

    /// An offer for a few customers moves demand only if somebody expects it to.
    pub fn moves_demand(&self) -> bool {
        let terms = self.rule.terms();
        let is_for_all = !terms.needs_code && !terms.first_order_only && terms.customer_groups.is_empty();
        self.uplift_percent > 0 || (is_for_all && self.rule.level() != Level::Delivery)
    }
}

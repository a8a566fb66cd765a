//! Reads and writes promotions. A state follows from the stored stage and the clock, so no job has to start or end one.

use kit::store::{Connection, Row, Stop, StoreError, columns, params};
use kit::web::locale::Locale;
use kit::web::{Batch, Selection};
use prost::Message as _;
use stockmesh_desk_core::promotions::{days_of, state_at};
use stockmesh_office_proto::v1::{PromotionRecord, PromotionState as State};
use stockmesh_proto::desk::v1::Promotion;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{BusinessDate, Reason, Reject};

use super::live::raise_version;

#[derive(Default)]
pub struct StoredPromotion {
    pub record: PromotionRecord,
    pub created_ms: i64,
    pub request_id: String,
    pub approval: String,
}

fn read(row: &Row<'_>) -> Result<StoredPromotion, StoreError> {
    let mut record: PromotionRecord = row.message("body")?;
    record.set_state(state_at(row.enumeration("stage")?, row.get("from_ms")?..row.get("until_ms")?, now_ms()));
    let (created_ms, request_id, approval) = (row.get("created_ms")?, row.get("request_id")?, row.get("approval")?);
    Ok(StoredPromotion { record, created_ms, request_id, approval })
}

pub fn rule_of(record: &PromotionRecord) -> Promotion {
    record.plan.as_ref().and_then(|plan| plan.rule.clone()).unwrap_or_default()
}

/// The rule that waits for a controller, or else the stored one.
pub fn latest_rule(record: &PromotionRecord) -> Promotion {
    record.waiting.as_ref().and_then(|plan| plan.rule.clone()).unwrap_or_else(|| rule_of(record))
}

pub fn find(connection: &Connection, promotion_id: &str) -> Result<Option<StoredPromotion>, StoreError> {
    connection.optional_with("SELECT * FROM promotion WHERE promotion_id = ?1", params![promotion_id], read)
}

pub fn get(connection: &Connection, promotion_id: &str) -> Result<StoredPromotion, Stop> {
    let unknown = || Reject::new(Reason::UnknownPromotion, "there is no such promotion").field("promotion_id");
    Ok(find(connection, promotion_id)?.ok_or_else(unknown)?)
}

/// The rules of a stage whose last day has not passed. The stage `Running` includes scheduled promotions.
pub fn unexpired(connection: &Connection, stage: State) -> Result<Vec<Promotion>, StoreError> {
    let sql = "SELECT body FROM promotion INDEXED BY promotion_by_stage WHERE stage = ?1 AND until_ms > ?2";
    connection.all_with(sql, params![i32::from(stage), now_ms()], |row| Ok(rule_of(&row.message("body")?)))
}

/// `Waiting` also selects started promotions whose change waits.
pub fn select(connection: &Connection, selection: &Selection, state: State) -> Result<Batch<PromotionRecord>, Stop> {
    let is_wanted = |record: &PromotionRecord| match state {
        State::Unspecified => true,
        State::Waiting => record.waiting.is_some(),
        _ => record.state() == state,
    };
    selection.select(connection, "promotion", &["promotion_id"], |row| Ok(Some(read(row)?.record).filter(is_wanted)))
}

/// Stores the next version, and keeps the promotion's runs in step.
pub fn put(connection: &Connection, locale: &Locale, stored: StoredPromotion) -> Result<PromotionRecord, Stop> {
    let StoredPromotion { mut record, created_ms, request_id, approval } = stored;
    record.version += 1;
    let (promotion_id, plan, rule) = (&record.promotion_id, record.plan.clone().unwrap_or_default(), rule_of(&record));
    let stage = if record.state() == State::Scheduled { State::Running } else { record.state() };
    let (days, limit) = (days_of(&rule), |limit: i64| (limit > 0).then_some(limit));
    let [from_ms, until_ms] = [days.start, days.end].map(|day| match day {
        i64::MIN | i64::MAX => day,
        _ => locale.first_moment(BusinessDate::from_days(day)),
    });
    let row = columns! {
        promotion_id, name: rule.name, stage: i32::from(stage), from_ms, until_ms, created_ms, request_id, approval,
        budget_minor: limit(plan.budget_minor), uses: limit(plan.max_uses),
        uses_per_customer: limit(plan.max_uses_per_customer), body: record.encode_to_vec(),
    };
    connection.upsert("promotion", &["promotion_id"], row)?;
    if !matches!(stage, State::Draft | State::Waiting) {
        let now = now_ms();
        let key = params![promotion_id, now];
        connection.execute("DELETE FROM promotion_run WHERE promotion_id = ?1 AND from_ms >= ?2", key)?;
        connection.execute("UPDATE promotion_run SET until_ms = ?2 WHERE promotion_id = ?1 AND until_ms > ?2", key)?;
        if stage == State::Running && now < until_ms {
            let (from_ms, uplift_percent, body) =
                (from_ms.max(now), plan.expected_uplift_percent, rule.encode_to_vec());
            connection.insert("promotion_run", columns! { promotion_id, from_ms, until_ms, uplift_percent, body })?;
        }
        raise_version(connection)?;
    }
    Ok(get(connection, promotion_id)?.record)
}

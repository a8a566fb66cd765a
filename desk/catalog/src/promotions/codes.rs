//! Discount codes. A code with a limit belongs to one promotion for good, because its uses are counted by its text.

use std::collections::BTreeSet;

use kit::keys::random;
use kit::store::{Connection, Stop, StoreError, audit, columns, from_row, params, to_json};
use prost::Message as _;
use stockmesh_desk_core::promotions::{check_codes, random_code, wrong_state};
use stockmesh_office_proto::v1::{AddDiscountCodesRequest, PromotionState};
use stockmesh_pricing::promotions::normal_code;
use stockmesh_types::{Principal, Reason, Reject, invalid};

use super::live::raise_version;
use super::records;

/// Kind of a withdrawn code in the restore log.
pub const WITHDRAWN: &str = "code withdrawn";
/// Codes of one promotion.
const MAX_CODES: usize = 1_000_000;
/// Codes without a limit. Each till holds them all.
const MAX_OPEN_CODES: usize = 100;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Code {
    pub code: String,
    pub promotion_id: String,
    /// `None`: no limit.
    pub uses: Option<i64>,
}

from_row! { Code { code, promotion_id, uses } }

/// Looks a code up as a customer typed it.
pub fn code(connection: &Connection, typed: &str) -> Result<Option<Code>, StoreError> {
    connection
        .optional("SELECT * FROM promotion_code WHERE code = ?1 AND is_withdrawn = 0", params![normal_code(typed)])
}

/// The codes without a limit of their own.
pub fn open_codes(connection: &Connection, promotion_id: &str) -> Result<Vec<String>, StoreError> {
    let sql = "SELECT code FROM promotion_code INDEXED BY promotion_code_open \
               WHERE promotion_id = ?1 AND uses IS NULL AND is_withdrawn = 0 ORDER BY code";
    connection.all(sql, params![promotion_id])
}

pub fn count(connection: &Connection, promotion_id: &str) -> Result<usize, StoreError> {
    connection.one("SELECT coalesce(sum(codes), 0) FROM promotion_batch WHERE promotion_id = ?1", params![promotion_id])
}

/// Takes a code from its ended promotion, if it had no limit and gets none. Refuses any other code that exists.
fn free(connection: &Connection, text: &str, uses: Option<i64>) -> Result<(), Stop> {
    let taken: Option<Code> = connection.optional("SELECT * FROM promotion_code WHERE code = ?1", params![text])?;
    let Some(taken) = taken else { return Ok(()) };
    let owner = records::get(connection, &taken.promotion_id)?.record;
    if owner.state() != PromotionState::Ended || taken.uses.or(uses).is_some() {
        let message = format!("the code {text} belongs to “{}”", records::rule_of(&owner).name);
        return Err(Reject::new(Reason::DiscountCodeExists, message).field("code").into());
    }
    connection.execute("DELETE FROM promotion_code WHERE code = ?1", params![text])?;
    Ok(())
}

/// Returns the number of the batch.
pub fn add(connection: &Connection, by: &Principal, request: &AddDiscountCodesRequest) -> Result<i64, Stop> {
    let AddDiscountCodesRequest { request_id, promotion_id, max_uses, .. } = request;
    let (record, text, bytes) =
        (records::get(connection, promotion_id)?.record, check_codes(request)?, request.encode_to_vec());
    let sql =
        "SELECT CASE WHEN request = ?3 THEN batch END FROM promotion_batch WHERE promotion_id = ?1 AND request_id = ?2";
    if let Some(repeated) = connection.optional::<Option<i64>, _>(sql, params![promotion_id, request_id, bytes])? {
        let reused = || Reject::new(Reason::RequestIdReused, "this request has added other codes").field("request_id");
        return Ok(repeated.ok_or_else(reused)?);
    }
    let (codes, uses) = (request.count.max(1) as usize, (*max_uses > 0).then_some(*max_uses));
    if record.state() == PromotionState::Ended {
        return Err(wrong_state(record.state()).into());
    } else if !records::latest_rule(&record).needs_code {
        return Err(invalid("code", "the promotion applies without a code: change that first").into());
    } else if count(connection, promotion_id)? + codes > MAX_CODES {
        return Err(invalid("count", format!("a promotion has at most {MAX_CODES} codes")).into());
    } else if uses.is_none() && open_codes(connection, promotion_id)?.len() + codes > MAX_OPEN_CODES {
        return Err(
            invalid("max_uses", format!("at most {MAX_OPEN_CODES} codes may be without a limit of uses")).into()
        );
    }
    let sql = "SELECT coalesce(max(batch), 0) + 1 FROM promotion_batch WHERE promotion_id = ?1";
    let batch: i64 = connection.one(sql, params![promotion_id])?;
    if request.count == 0 {
        free(connection, &text, uses)?;
        connection.insert("promotion_code", columns! { code: text, promotion_id, batch, uses })?;
    }
    // One statement: all other changes wait meanwhile. `WHERE` tells SQLite that `ON` begins no join.
    let sql = "INSERT INTO promotion_code (code, promotion_id, batch, uses) \
               SELECT value, ?2, ?3, CAST(?4 AS BIGINT) FROM json_each(?1) WHERE true ON CONFLICT DO NOTHING";
    let mut missing = request.count as usize;
    while missing > 0 {
        // Sorted, so that each page of the table is written once.
        let drawn: Result<BTreeSet<_>, _> =
            (0..missing).map(|_| random().map(|bytes| random_code(&text, bytes))).collect();
        let drawn = drawn.map_err(|error| Reject::new(Reason::ShuttingDown, error.to_string()))?;
        missing -= connection.execute_count(sql, params![to_json(&drawn)?, promotion_id, batch, uses])?;
    }
    connection.insert("promotion_batch", columns! { promotion_id, batch, request_id, codes, request: bytes })?;
    if uses.is_none() {
        raise_version(connection)?;
    }
    audit::record(connection, by, "promotion.codes_added", &format!("{promotion_id}: {codes}"))?;
    Ok(batch)
}

pub fn withdraw(connection: &Connection, by: &Principal, promotion_id: &str, typed: &str) -> Result<(), Stop> {
    let sql = "UPDATE promotion_code SET is_withdrawn = 1 WHERE code = ?1 AND promotion_id = ?2";
    let code = normal_code(typed);
    if connection.execute_count(sql, params![code, promotion_id])? == 0 {
        return Err(invalid("code", "the promotion has no such code").into());
    }
    raise_version(connection)?;
    kit::restore_log::record(connection, WITHDRAWN, &(promotion_id, &code))?;
    Ok(audit::record(connection, by, "promotion.code_withdrawn", &format!("{promotion_id}: {code}"))?)
}

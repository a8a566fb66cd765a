//! Uses of codes and of customers. An order or a sale counts once against each.

use std::collections::BTreeMap;

use kit::restore_log::{self, Entry};
use kit::store::{Connection, StoreError, params, to_json};

use super::{Claim, Refusal};
use crate::promotions;

/// Kind of a use, or its release, in the restore log.
const USED: &str = "promotion use";

fn code_counter(code: &str) -> String {
    format!("code {code}")
}

fn customer_counter(claim: &Claim) -> String {
    format!("customer {} {}", claim.promotion_id, claim.customer_id)
}

fn counters(claim: &Claim) -> impl Iterator<Item = String> {
    let code = (!claim.code.is_empty()).then(|| code_counter(&claim.code));
    code.into_iter().chain((!claim.customer_id.is_empty()).then(|| customer_counter(claim)))
}

fn count(connection: &Connection, counter: &str) -> Result<i64, StoreError> {
    Ok(connection.optional("SELECT uses FROM budget_counter WHERE counter = ?1", params![counter])?.unwrap_or(0))
}

/// Reserved and spent uses of each normalised code, in one query. Tills report only those of codes with a limit.
pub fn code_uses(connection: &Connection, codes: &[&str]) -> Result<Vec<i64>, StoreError> {
    let counters: Vec<String> = codes.iter().map(|code| code_counter(code)).collect();
    let sql = "SELECT counter, uses FROM budget_counter WHERE counter IN (SELECT value FROM json_each(?1))";
    let used =
        connection.all_with(sql, params![to_json(&counters)?], |row| Ok((row.get("counter")?, row.get("uses")?)))?;
    let used: BTreeMap<String, i64> = used.into_iter().collect();
    Ok(counters.iter().map(|counter| used.get(counter).copied().unwrap_or(0)).collect())
}

pub(super) fn refusal(connection: &Connection, holder: &str, claim: &Claim) -> Result<Option<Refusal>, StoreError> {
    let is_full = |counter: String, limit: Option<i64>| -> Result<bool, StoreError> {
        let Some(limit) = limit else { return Ok(false) };
        let own = "SELECT 1 FROM budget_use WHERE holder = ?1 AND counter = ?2";
        Ok(count(connection, &counter)? >= limit && !connection.exists(own, params![holder, counter])?)
    };
    // A withdrawn code has no use left.
    let per_code = promotions::code(connection, &claim.code)?.map_or(Some(0), |code| code.uses);
    let per_customer = promotions::limits(connection, &claim.promotion_id)?.and_then(|limits| limits.uses_per_customer);
    Ok(if !claim.code.is_empty() && is_full(code_counter(&claim.code), per_code)? {
        Some(Refusal::CodeUsed)
    } else if per_customer.is_some() && claim.customer_id.is_empty() {
        Some(Refusal::NeedsCustomer)
    } else {
        is_full(customer_counter(claim), per_customer)?.then_some(Refusal::CustomerLimit)
    })
}

pub(super) fn add(connection: &Connection, holder: &str, claim: &Claim) -> Result<(), StoreError> {
    for counter in counters(claim) {
        let is_new = set(connection, holder, &counter, true)?;
        let is_limited = if counter == code_counter(&claim.code) {
            promotions::code(connection, &claim.code)?.is_some_and(|code| code.uses.is_some())
        } else {
            promotions::limits(connection, &claim.promotion_id)?
                .is_some_and(|limits| limits.uses_per_customer.is_some())
        };
        if is_new && is_limited {
            restore_log::record(connection, USED, &(holder, counter, true))?;
        }
    }
    Ok(())
}

/// Releases a holder's uses, except those of `kept`.
pub(super) fn retain(connection: &Connection, holder: &str, kept: &[Claim]) -> Result<(), StoreError> {
    let kept: Vec<String> = kept.iter().flat_map(counters).collect();
    let held: Vec<String> = connection.all("SELECT counter FROM budget_use WHERE holder = ?1", params![holder])?;
    for counter in held.into_iter().filter(|counter| !kept.contains(counter)) {
        set(connection, holder, &counter, false)?;
        restore_log::record(connection, USED, &(holder, counter, false))?;
    }
    Ok(())
}

/// Counts or releases one use, and returns whether that is a change.
fn set(connection: &Connection, holder: &str, counter: &str, is_used: bool) -> Result<bool, StoreError> {
    let (sql, change) = if is_used {
        ("INSERT INTO budget_use (holder, counter) VALUES (?1, ?2) ON CONFLICT DO NOTHING", 1_i64)
    } else {
        ("DELETE FROM budget_use WHERE holder = ?1 AND counter = ?2", -1)
    };
    let is_change = connection.execute_count(sql, params![holder, counter])? > 0;
    if is_change {
        let sql = "INSERT INTO budget_counter (counter, uses) VALUES (?1, ?2) \
                   ON CONFLICT (counter) DO UPDATE SET uses = budget_counter.uses + ?2";
        connection.execute(sql, params![counter, change])?;
    }
    Ok(is_change)
}

pub(super) fn replay(connection: &Connection, entry: &Entry) -> Result<(), StoreError> {
    let Some((holder, counter, is_used)) = entry.of::<(String, String, bool)>(USED) else { return Ok(()) };
    set(connection, &holder, &counter, is_used).map(drop)
}

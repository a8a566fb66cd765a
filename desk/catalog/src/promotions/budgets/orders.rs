//! Orders' claims: reserved at the checkout, committed with the order, released if there is none or it is cancelled.

use kit::restore_log::{self, Entry};
use kit::store::{Connection, StoreError, columns, params};
use stockmesh_pricing::budgets::Quota;

use super::tables::{change_pool, policy, pool};
use super::{Claim, Refusal, uses};

/// Kind of an order's claims in the restore log.
const SPENT: &str = "budget spent";

/// Refusals, by promotion.
type Refusals = Vec<(String, Refusal)>;

/// The part of a claim that the order doesn't hold yet.
fn lacking(connection: &Connection, order_id: &str, claim: &Claim) -> Result<Quota, StoreError> {
    let sql = "SELECT amount_minor FROM budget_claim WHERE order_id = ?1 AND promotion_id = ?2";
    let held: Option<i64> = connection.optional(sql, params![order_id, claim.promotion_id])?;
    Ok(Quota::one_use(claim.amount_minor).beyond(held.map_or(Quota::ZERO, Quota::one_use)))
}

/// The claims that [`reserve`] would refuse. `order_id` may be empty.
pub fn check(connection: &Connection, order_id: &str, claims: &[Claim], now_ms: i64) -> Result<Refusals, StoreError> {
    let mut refusals = Vec::new();
    for claim in claims {
        let (id, need) = (&claim.promotion_id, lacking(connection, order_id, claim)?);
        let shortage = pool(connection, id)?.request(&policy(connection, id, now_ms)?, need).err();
        let refusal = uses::refusal(connection, order_id, claim)?.or(shortage.map(Refusal::from));
        refusals.extend(refusal.map(|refusal| (id.clone(), refusal)));
    }
    Ok(refusals)
}

/// Whether only loans are in a claim's way, and no recall is under way.
pub fn waits_for_loans(
    connection: &Connection,
    order_id: &str,
    claim: &Claim,
    now_ms: i64,
) -> Result<bool, StoreError> {
    let (id, need) = (&claim.promotion_id, lacking(connection, order_id, claim)?);
    let (mut pool, policy) = (pool(connection, id)?, policy(connection, id, now_ms)?);
    let was_recalled = pool.recall_until_ms > now_ms;
    Ok(!was_recalled && pool.request(&policy, need).is_err() && pool.recall_until_ms > now_ms)
}

/// Recalls the loans that are in a claim's way.
pub fn recall(connection: &Connection, order_id: &str, claim: &Claim, now_ms: i64) -> Result<(), StoreError> {
    let (id, need) = (&claim.promotion_id, lacking(connection, order_id, claim)?);
    let policy = policy(connection, id, now_ms)?;
    change_pool(connection, id, |pool| pool.request(&policy, need).ok())?;
    Ok(())
}

/// Replaces an order's reservation by all of `claims`, or else leaves it. A committed order stays as it is.
///
/// Commit the transaction after a refusal too: it recalls the loans that are in the way.
pub fn reserve(connection: &Connection, order_id: &str, claims: &[Claim], now_ms: i64) -> Result<Refusals, StoreError> {
    let refusals = check(connection, order_id, claims, now_ms)?;
    for claim in claims {
        let id = &claim.promotion_id;
        if refusals.iter().any(|(refused, why)| refused == id && matches!(why, Refusal::Budget | Refusal::Uses)) {
            recall(connection, order_id, claim, now_ms)?;
        }
    }
    let spent = "SELECT 1 FROM budget_claim WHERE order_id = ?1 AND is_spent = 1";
    if refusals.is_empty() && !connection.exists(spent, params![order_id])? {
        replace(connection, order_id, claims, false)?;
    }
    Ok(refusals)
}

/// Counts the claims of an order that exists, reserved or not. Safe to repeat.
pub fn commit(connection: &Connection, order_id: &str, claims: &[Claim]) -> Result<(), StoreError> {
    for claim in claims {
        let limits = crate::promotions::limits(connection, &claim.promotion_id)?.unwrap_or_default();
        if limits.budget_minor.is_some() || limits.uses.is_some() {
            restore_log::record(connection, SPENT, &(order_id, claims))?;
            break;
        }
    }
    replace(connection, order_id, claims, true)
}

pub(super) fn replay(connection: &Connection, entry: &Entry) -> Result<(), StoreError> {
    let Some((order_id, claims)) = entry.of::<(String, Vec<Claim>)>(SPENT) else { return Ok(()) };
    replace(connection, &order_id, &claims, true)
}

/// Frees an order's claims, reserved or committed. Safe to repeat.
pub fn release(connection: &Connection, order_id: &str) -> Result<(), StoreError> {
    replace(connection, order_id, &[], false)
}

fn replace(connection: &Connection, order_id: &str, claims: &[Claim], is_spent: bool) -> Result<(), StoreError> {
    let sql = "DELETE FROM budget_claim WHERE order_id = ?1 RETURNING promotion_id, amount_minor, is_spent";
    let mut changes: Vec<(String, Quota, bool)> = connection.all_with(sql, params![order_id], |row| {
        Ok((row.get("promotion_id")?, Quota::ZERO - Quota::one_use(row.get("amount_minor")?), row.get("is_spent")?))
    })?;
    uses::retain(connection, order_id, claims)?;
    for claim in claims {
        let (promotion_id, amount_minor) = (claim.promotion_id.clone(), claim.amount_minor);
        connection.insert("budget_claim", columns! { order_id, promotion_id, amount_minor, is_spent })?;
        uses::add(connection, order_id, claim)?;
        changes.push((promotion_id, Quota::one_use(amount_minor), is_spent));
    }
    changes.into_iter().try_for_each(|(promotion_id, change, is_spent)| {
        change_pool(connection, &promotion_id, |pool| {
            let total = if is_spent { &mut pool.spent } else { &mut pool.held };
            *total = *total + change;
        })
    })
}

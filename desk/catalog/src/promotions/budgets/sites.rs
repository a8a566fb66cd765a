//! Loans to sites, and the uses that their tills reserve.

use std::collections::BTreeMap;

use kit::store::{Connection, Row, StoreError, columns, params};
use prost::Message;
use stockmesh_pricing::budgets::{Loan, Policy, Quota};
use stockmesh_pricing::promotions::Promotions;
use stockmesh_proto::desk::v1::{
    BudgetAccount, BudgetGrant, ClosedSale, OfferOutcome, PromotionUse, SettleBudgetsRequest,
};

use super::tables::{change_pool, policy};
use super::{Claim, SiteStatus, uses};

fn loan(row: &Row<'_>) -> Result<Loan, StoreError> {
    let reported: BudgetAccount = row.message("reported")?;
    let granted = Quota { minor: row.get("granted_minor")?, uses: row.get("granted_uses")? };
    Ok(Loan { granted, reported: reported.into() })
}

fn claim(one: &PromotionUse) -> Claim {
    let PromotionUse { promotion_id, code, customer_id } = one.clone();
    Claim { promotion_id, code, customer_id, amount_minor: 0 }
}

/// Takes a site's reports, and answers each. Loans of promotions that are not `live` are recalled.
pub fn settle(
    connection: &Connection,
    request: &SettleBudgetsRequest,
    live: &Promotions,
    now_ms: i64,
) -> Result<Vec<BudgetGrant>, StoreError> {
    let (site, borrower_id) = (request.node.as_str(), request.borrower_id.as_str());
    request.closed.iter().try_for_each(|sale| close(connection, site, sale))?;
    connection.execute("INSERT INTO budget_site (site) VALUES (?1) ON CONFLICT DO NOTHING", params![site])?;
    let all_sites: u32 = connection.one("SELECT count(*) FROM budget_site", params![])?;
    let mut grants = Vec::new();
    for report in &request.reports {
        let promotion_id = report.promotion_id.as_str();
        let policy = policy(connection, promotion_id, now_ms)?;
        let policy = match live.get(promotion_id).map(|rule| &rule.terms().sites) {
            Some(named) if named.is_empty() => Policy { sites: all_sites, ..policy },
            Some(named) if named.contains(&request.node) => {
                Policy { sites: u32::try_from(named.len()).unwrap_or(all_sites), ..policy }
            }
            _ => policy.closed(),
        };
        let sql = "SELECT * FROM budget_loan WHERE promotion_id = ?1 AND site = ?2 AND borrower_id = ?3";
        let before = connection.optional_with(sql, params![promotion_id, site, borrower_id], loan)?.unwrap_or_default();
        let (mut after, account) = (before, report.account.unwrap_or_default().into());
        let grant = change_pool(connection, promotion_id, |pool| {
            pool.lend(&policy, &mut after, account, report.wanted.into())
        })?;
        if after != before {
            let (granted, reported) = (after.granted, BudgetAccount::from(after.reported).encode_to_vec());
            let row = columns! {
                promotion_id, site, borrower_id, granted_minor: granted.minor, granted_uses: granted.uses, reported,
            };
            connection.upsert("budget_loan", &["promotion_id", "site", "borrower_id"], row)?;
        }
        grants.push(grant.to_wire(promotion_id.to_owned()));
    }
    Ok(grants)
}

/// Reserves a use of a code or a customer for an open sale.
pub fn reserve_use(
    connection: &Connection,
    site: &str,
    sale_id: &str,
    wanted: &PromotionUse,
) -> Result<OfferOutcome, StoreError> {
    let (holder, claim) = (format!("{site} {sale_id}"), claim(wanted));
    if connection.exists("SELECT 1 FROM budget_closed_sale WHERE holder = ?1", params![holder])? {
        return Ok(OfferOutcome::UsedUp);
    }
    match uses::refusal(connection, &holder, &claim)? {
        Some(refusal) => Ok(refusal.outcome()),
        None => uses::add(connection, &holder, &claim).map(|()| OfferOutcome::Applied),
    }
}

fn close(connection: &Connection, site: &str, sale: &ClosedSale) -> Result<(), StoreError> {
    let holder = format!("{site} {}", sale.sale_id);
    let claims: Vec<Claim> = sale.uses.iter().map(claim).collect();
    // A restored desk has lost the reservations. Later reports only release, so that a delayed one can't undo a void.
    let sql = "INSERT INTO budget_closed_sale (holder) VALUES (?1) ON CONFLICT DO NOTHING";
    if connection.execute_count(sql, params![holder])? > 0 {
        claims.iter().try_for_each(|claim| uses::add(connection, &holder, claim))?;
    }
    uses::retain(connection, &holder, &claims)
}

pub(super) fn statuses(connection: &Connection, promotion_id: &str) -> Result<Vec<SiteStatus>, StoreError> {
    let mut sites: BTreeMap<String, (Quota, Quota)> = BTreeMap::new();
    connection.each("SELECT * FROM budget_loan WHERE promotion_id = ?1", params![promotion_id], |row| {
        let (loan, (spent, lent)) = (loan(row)?, sites.entry(row.get("site")?).or_default());
        (*spent, *lent) = (*spent + loan.reported.spent, *lent + loan.open());
        Ok(())
    })?;
    let statuses = sites.into_iter().map(|(site, (spent, lent))| SiteStatus {
        site,
        spent_minor: spent.minor,
        uses: spent.uses,
        lent_minor: lent.minor,
        lent_uses: lent.uses,
    });
    Ok(statuses.collect())
}

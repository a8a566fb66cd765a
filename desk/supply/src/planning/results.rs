//! Stores proposals and risks, and applies the rules that span items. Rows that stay the same are not written.

use std::collections::{BTreeMap, BTreeSet};

use desk_base::sales::date_of;
use kit::store::{Connection, StoreError, columns, from_row, params, to_json};
use serde::{Deserialize, Serialize};
use stockmesh_office_proto::v1::{ProposalKind, PurchaseState};
use stockmesh_replenishment::{Proposal, Risk, Segment, Source, apply_budget, reach_minimum_orders, silent_site};
use stockmesh_service::clock::now_ms;
use stockmesh_types::BusinessDate;

use super::context::PlanContext;
use super::supply::Position;
use crate::suppliers;

/// Days of sales that tell whether a site is silent.
const SITE_DAYS: i64 = 56;

#[derive(Serialize, Deserialize)]
pub struct StoredProposal {
    pub proposal: Proposal,
    pub position: Position,
    /// Reasons for a review that only the desk knows.
    pub warnings: Vec<String>,
    pub weekly_demand: Vec<i64>,
    pub weekly_forecast: Vec<i64>,
}

impl StoredProposal {
    pub fn needs_review(&self) -> bool {
        self.proposal.needs_review() || !self.warnings.is_empty()
    }
}

pub struct ProposalRow {
    pub id: u64,
    pub stored: StoredProposal,
}

from_row! { |row| ProposalRow { id, stored: row.json("body")? } }

pub struct ItemPlan {
    pub item: String,
    /// The item's last change in the plan's snapshot.
    pub revision: Option<i64>,
    pub segment: Segment,
    pub proposals: Vec<StoredProposal>,
    pub risks: Vec<Risk>,
}

pub fn revision(connection: &Connection, item: &str) -> Result<Option<i64>, StoreError> {
    connection.optional("SELECT changed FROM stock_item_change WHERE item = ?1", params![item])
}

pub fn source_of(proposal: &Proposal) -> (ProposalKind, &str) {
    match &proposal.source {
        Source::Supplier { id, .. } => (ProposalKind::Purchase, id),
        Source::NoSupplier => (ProposalKind::Purchase, ""),
        Source::Warehouse(node) => (ProposalKind::Refill, node),
        Source::Surplus(node) => (ProposalKind::Surplus, node),
    }
}

/// Replaces an item's proposals and risks, and returns the suppliers concerned. An outdated plan could bring an accepted proposal back, and is
/// dropped: the change that outdated it has the item planned again.
pub fn put(connection: &Connection, plan: &ItemPlan) -> Result<Vec<String>, StoreError> {
    let ItemPlan { item, proposals, .. } = plan;
    if revision(connection, item)? != plan.revision {
        return Ok(Vec::new());
    }
    let sql = "SELECT source FROM planning_proposal INDEXED BY planning_proposal_by_item WHERE item = ?1 AND kind = ?2";
    let mut suppliers: Vec<String> = connection.all(sql, params![item, i32::from(ProposalKind::Purchase)])?;
    let nodes: Vec<&String> = proposals.iter().map(|stored| &stored.proposal.site).collect();
    let sql = "DELETE FROM planning_proposal WHERE item = ?1 AND node NOT IN (SELECT value FROM json_each(?2))";
    connection.execute(sql, params![item, to_json(&nodes)?])?;
    for stored in proposals {
        put_proposal(connection, stored)?;
        if let Source::Supplier { id, .. } = &stored.proposal.source {
            suppliers.push(id.clone());
        }
    }
    let sql = "INSERT INTO planning_item AS known VALUES (?1, ?2) \
               ON CONFLICT (item) DO UPDATE SET segment = ?2 WHERE known.segment <> ?2";
    connection.execute(sql, params![item, plan.segment.code()])?;
    put_risks(connection, item, &plan.risks)?;
    Ok(suppliers)
}

/// A proposal keeps its id while an older page could only order too little, so that every sale does not outdate the buyer's page.
fn put_proposal(connection: &Connection, stored: &StoredProposal) -> Result<(), StoreError> {
    let Proposal { item, site, units, value_minor, order_by, prices, .. } = &stored.proposal;
    let (kind, source) = source_of(&stored.proposal);
    let (kind, price) = (i32::from(kind), prices.pack_price_minor(*units));
    let sql = "SELECT id FROM planning_proposal INDEXED BY planning_proposal_by_item WHERE item = ?1 AND node = ?2 \
               AND kind = ?3 AND source = ?4 AND need <= ?5 AND pack_price_minor IS NOT DISTINCT FROM ?6";
    let id: u64 = match connection.optional(sql, params![item, site, kind, source, units, price])? {
        Some(id) => id,
        None => connection
            .one("UPDATE planning_state SET last_proposal = last_proposal + 1 RETURNING last_proposal", params![])?,
    };
    let sql = "INSERT INTO planning_proposal AS known VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?6, ?10, ?11) \
               ON CONFLICT (item, node) DO UPDATE SET id = ?1, kind = ?4, source = ?5, quantity = ?6, value_minor = ?7, \
               order_by_day = ?8, needs_review = ?9, need = ?6, pack_price_minor = ?10, body = ?11 WHERE known.body <> ?11";
    let (review, body) = (stored.needs_review(), to_json(stored)?);
    connection.execute(sql, params![id, item, site, kind, source, units, value_minor, order_by, review, price, body])
}

/// The risks of silent sites have no item.
pub fn put_risks(connection: &Connection, item: &str, risks: &[Risk]) -> Result<(), StoreError> {
    let keys: Vec<String> = risks.iter().map(|risk| format!("{} {}", risk.site, risk.kind.code())).collect();
    let sql =
        "DELETE FROM planning_risk WHERE item = ?1 AND node || ' ' || kind NOT IN (SELECT value FROM json_each(?2))";
    connection.execute(sql, params![item, to_json(&keys)?])?;
    let sql = "INSERT INTO planning_risk AS known VALUES (?1, ?2, ?3, ?4, ?5, ?6) \
               ON CONFLICT (item, node, kind) DO UPDATE SET amount_minor = ?4, body = ?6 WHERE known.body <> ?6";
    risks.iter().try_for_each(|risk| {
        connection.execute(sql, params![item, risk.site, risk.kind.code(), risk.amount_minor, now_ms(), to_json(risk)?])
    })
}

/// The purchases that these suppliers' minimum orders, or the budget, change.
pub fn balanced(
    connection: &Connection,
    context: &PlanContext,
    suppliers: &BTreeSet<String>,
) -> Result<Vec<ProposalRow>, StoreError> {
    let (budget, purchase) = (budget_left(connection, context)?, i32::from(ProposalKind::Purchase));
    let suppliers: Vec<String> = match budget {
        Some(_) => {
            connection.all("SELECT DISTINCT source FROM planning_proposal WHERE kind = ?1", params![purchase])?
        }
        None => suppliers.iter().cloned().collect(),
    };
    let (mut rows, mut minimums) = (Vec::<ProposalRow>::new(), BTreeMap::new());
    for id in suppliers {
        let minimum = suppliers::get(connection, &id)?.map_or(0, |supplier| supplier.minimum_order_minor);
        if minimum > 0 || budget.is_some() {
            let sql = "SELECT id, body FROM planning_proposal WHERE kind = ?1 AND source = ?2";
            rows.append(&mut connection.all(sql, params![purchase, id])?);
            minimums.insert(id, minimum);
        }
    }
    let mut proposals: Vec<Proposal> = rows.iter().map(|row| row.stored.proposal.clone()).collect();
    reach_minimum_orders(&mut proposals, |supplier, _| minimums.get(supplier).copied().unwrap_or(0));
    apply_budget(&mut proposals, budget);
    let changed = rows.into_iter().zip(proposals).filter(|(row, proposal)| row.stored.proposal != *proposal);
    Ok(changed
        .map(|(row, proposal)| ProposalRow { id: row.id, stored: StoredProposal { proposal, ..row.stored } })
        .collect())
}

/// Does nothing if the proposal was accepted meanwhile.
pub fn put_balanced(connection: &Connection, ProposalRow { id, stored }: &ProposalRow) -> Result<(), StoreError> {
    let Proposal { units: quantity, value_minor, .. } = stored.proposal;
    let row = columns! { id, quantity, value_minor, needs_review: stored.needs_review(), body: to_json(stored)? };
    connection.update("planning_proposal", &["id"], row)
}

/// The budget less this month's orders, drafts included.
fn budget_left(connection: &Connection, context: &PlanContext) -> Result<Option<i64>, StoreError> {
    let mut left = context.settings.monthly_budget_minor;
    if left == 0 {
        return Ok(None);
    }
    let month_ms = context.window.first_moment(context.window.today + 1 - context.today().civil().2);
    let sql = "SELECT currency_code, total_minor FROM purchase WHERE created_ms >= ?1 AND state NOT IN (?2, ?3)";
    let [cancelled, rejected] = [PurchaseState::Cancelled, PurchaseState::Rejected].map(i32::from);
    connection.each(sql, params![month_ms, cancelled, rejected], |row| {
        let rate = context.rates.get(&row.get::<String>("currency_code")?).unwrap_or(&0.0);
        left = left.saturating_sub((row.get::<i64>("total_minor")? as f64 * rate).round() as i64);
        Ok(())
    })?;
    Ok(Some(left.max(0)))
}

pub fn silent_sites(connection: &Connection, context: &PlanContext) -> Result<Vec<Risk>, StoreError> {
    let (today, currency) = (context.window.today, context.window.locale.currency());
    let sql = "SELECT node, period, sales_minor + imported_sales_minor AS minor FROM sales_sum \
               WHERE level = 1 AND period >= ?1 AND period < ?2 AND length(period) = 10 AND currency = ?3";
    let mut sites: BTreeMap<&str, _> =
        context.sites.keys().map(|node| (node.as_str(), [0; SITE_DAYS as usize])).collect();
    connection.each(sql, params![date_of(today - SITE_DAYS), date_of(today), currency], |row| {
        let day = row.parse("period", |date| BusinessDate::parse(date).ok())?.days();
        if let Some(days) = sites.get_mut(row.get::<String>("node")?.as_str()) {
            days[(day + SITE_DAYS - today) as usize] += row.get::<i64>("minor")?;
        }
        Ok(())
    })?;
    Ok(sites.iter().filter_map(|(node, days)| silent_site(node, today, days)).collect())
}

//! Accepts proposals, for a person or as automatic refills, and puts them off.

use std::collections::BTreeMap;

use desk_base::sales::{self, date_of};
use kit::Desk;
use kit::store::{Connection, Stop, StoreError, audit, columns, params};
use kit::web::service_client::ServiceClient;
use prost::Message;
use ring::digest::{SHA256, digest};
use stockmesh_desk_core::planning::{check_keys, check_range};
use stockmesh_office_proto::v1::{
    AcceptProposalsRequest, AcceptProposalsResponse, DismissProposalsRequest, DismissProposalsResponse, ProposalChoice,
    ProposalKind, PurchaseDraft, PurchaseLineEntry, SkippedProposal,
};
use stockmesh_replenishment::{Proposal, Source};
use stockmesh_types::{MAX_QUANTITY, Principal, PrincipalKind, Quantity, Reason, Reject, RequestId, invalid};

use super::context::PlanContext;
use super::results::{ProposalRow, StoredProposal, source_of};
use super::supply::{self, SiteSupply};
use super::{CHANGE, RELEASE_TRANSFER, authorise, changes, rules, transfers};
use crate::purchases::{self, Actor};
use crate::{stock, suppliers};

/// Lines of a purchase order or transfer.
const MAX_LINES: usize = 256;
/// Days for which an answer is kept for a repeat.
const KEPT_DAYS: i64 = 30;
const DISMISSED_DAYS: u32 = 7;

const GONE: &str = "It was accepted or replaced meanwhile.";
const OUTDATED: &str = "Stock or orders have changed. It is being planned again.";
const NO_SUPPLIER: &str = "The item has no active supplier.";
const PLANNERS_ONLY: &str = "Only a planner can accept a transfer.";

/// The accepting caller and the time.
struct Acceptor {
    by: Principal,
    actor: Actor,
    may_transfer: bool,
    today: i64,
}

impl Acceptor {
    fn new(desk: &Desk, by: Principal, may_transfer: bool) -> Self {
        Self { actor: Actor::new(desk, &by), by, may_transfer, today: sales::today(desk).days() }
    }

    fn accept(&self, connection: &Connection, choices: &[ProposalChoice]) -> Result<AcceptProposalsResponse, Stop> {
        let (mut response, mut accepted) = (AcceptProposalsResponse::default(), Vec::new());
        // All are checked before the first order changes the supply.
        for (index, &ProposalChoice { proposal_id, quantity }) in choices.iter().enumerate() {
            let sql = "SELECT id, body FROM planning_proposal WHERE id = ?1";
            let Some(ProposalRow { stored, .. }) = connection.optional(sql, params![proposal_id])? else {
                response.skipped.push(SkippedProposal { proposal_id, reason: GONE.to_owned(), ..Default::default() });
                continue;
            };
            check_quantity(&stored.proposal, quantity)
                .map_err(|reject| reject.within(&format!("proposals[{index}]")))?;
            stock::mark_changed(connection, &stored.proposal.item)?;
            if let Some(reason) = self.objection(connection, &stored)? {
                let Proposal { item, site: node, .. } = stored.proposal;
                response.skipped.push(SkippedProposal { proposal_id, item, node, reason: reason.to_owned() });
                continue;
            }
            // A transfer is released in part, so a mistyped quantity would empty its source.
            let (kind, source) = source_of(&stored.proposal);
            if kind != ProposalKind::Purchase && quantity > stored.proposal.units {
                let item = &stored.proposal.item;
                let sites = supply::load(connection, item, self.today)?;
                let free = sites.get(source).map_or(0, |site| (site.level.available - site.outgoing).max(0));
                if quantity > free {
                    let message = format!("the sending site has only {free} of {item} available");
                    return Err(invalid(&format!("proposals[{index}].quantity"), message).into());
                }
            }
            connection.execute("DELETE FROM planning_proposal WHERE id = ?1", params![proposal_id])?;
            accepted.push(Proposal { units: quantity, ..stored.proposal });
        }
        accepted.sort_by(|first, second| first.item.cmp(&second.item));
        let mut orders: BTreeMap<_, Vec<&Proposal>> = BTreeMap::new();
        for proposal in &accepted {
            orders.entry((source_of(proposal), &proposal.site)).or_default().push(proposal);
        }
        for lines in orders.values().flat_map(|lines| lines.chunks(MAX_LINES)) {
            let (id, ids) = match source_of(lines[0]) {
                (ProposalKind::Purchase, supplier) => {
                    let order = purchases::create_draft(connection, &self.actor, &draft(supplier, lines))?;
                    (order.purchase_order_id, &mut response.purchase_order_ids)
                }
                (_, source) => (transfers::enqueue(connection, source, lines, self.today)?, &mut response.transfer_ids),
            };
            for Proposal { item, site: node, .. } in lines {
                connection.upsert(
                    "planning_order",
                    &["item", "node"],
                    columns! { item, node, day: self.today, reference: id },
                )?;
            }
            audit::record(connection, &self.by, "proposals.accepted", &id)?;
            ids.push(id);
        }
        Ok(AcceptProposalsResponse { accepted: accepted.len() as u32, ..response })
    }

    fn objection(&self, connection: &Connection, stored: &StoredProposal) -> Result<Option<&'static str>, StoreError> {
        let Proposal { item, site, arrives, .. } = &stored.proposal;
        let (kind, source) = source_of(&stored.proposal);
        if kind != ProposalKind::Purchase && !self.may_transfer {
            return Ok(Some(PLANNERS_ONLY));
        }
        if kind == ProposalKind::Purchase
            && suppliers::offers(connection, item)?.iter().all(|offer| offer.supplier_id != source)
        {
            return Ok(Some(NO_SUPPLIER));
        }
        let now = supply::load(connection, item, self.today)?.get(site).map(SiteSupply::position).unwrap_or_default();
        Ok((now.exceeds(stored.position) || *arrives < self.today).then_some(OUTDATED))
    }
}

fn check_quantity(proposal: &Proposal, quantity: Quantity) -> Result<(), Reject> {
    check_range("quantity", quantity, 1..=MAX_QUANTITY)?;
    let Proposal { item, prices, source, .. } = proposal;
    if matches!(source, Source::Supplier { .. }) && prices.round_up(quantity) != quantity {
        let message = format!("{item} is sold in packs of {}, from {} units", prices.pack(), prices.round_up(1));
        return Err(invalid("quantity", message));
    }
    Ok(())
}

fn draft(supplier: &str, lines: &[&Proposal]) -> PurchaseDraft {
    let due = lines.iter().map(|line| line.arrives).min().unwrap_or_default();
    let entry = |(line, proposal): (u32, &&Proposal)| PurchaseLineEntry {
        line,
        item: proposal.item.clone(),
        quantity: proposal.units,
        line_cost_minor: None,
        expected_date: if proposal.arrives == due { String::new() } else { date_of(proposal.arrives) },
    };
    let (node, lines) = (lines[0].site.clone(), (1..).zip(lines).map(entry).collect());
    PurchaseDraft { supplier_id: supplier.to_owned(), node, expected_date: date_of(due), lines, ..Default::default() }
}

/// The answer to an earlier request.
pub fn acceptance(connection: &Connection, request_id: &str) -> Result<Option<AcceptProposalsResponse>, StoreError> {
    let sql = "SELECT response FROM planning_acceptance WHERE request_id = ?1";
    connection.optional_with(sql, params![request_id], |row| row.message("response"))
}

pub async fn accept_proposals(
    client: &ServiceClient,
    request: AcceptProposalsRequest,
) -> Result<AcceptProposalsResponse, Reject> {
    let acceptor = Acceptor::new(&client.desk, authorise(client, CHANGE)?, client.may(RELEASE_TRANSFER));
    RequestId::new(&request.request_id).map_err(|reject| reject.field("request_id"))?;
    check_keys("proposals", request.proposals.iter().map(|choice| choice.proposal_id))?;
    let write = move |connection: &Connection| {
        let (request_id, digest) = (&request.request_id, digest(&SHA256, &request.encode_to_vec()).as_ref().to_vec());
        let differs = "SELECT 1 FROM planning_acceptance WHERE request_id = ?1 AND digest <> ?2";
        if connection.exists(differs, params![request_id, digest])? {
            let message = "this request has already accepted other proposals: open the list again";
            return Err(Reject::new(Reason::RequestIdReused, message).field("request_id").into());
        }
        if let Some(response) = acceptance(connection, request_id)? {
            return Ok(response);
        }
        if let Some(obstacle) = changes::obstacle(connection)? {
            return Err(Reject::new(Reason::Overloaded, obstacle).into());
        }
        let response = acceptor.accept(connection, &request.proposals)?;
        if response.accepted > 0 {
            let row = columns! { request_id, day: acceptor.today, digest, response: response.encode_to_vec() };
            connection.insert("planning_acceptance", row)?;
        }
        Ok(response)
    };
    // The refusal comes after the commit, so that outdated items are planned again.
    let response = client.desk.writer.run(write).await?;
    let Some(first) = response.skipped.first().filter(|_| response.accepted == 0) else { return Ok(response) };
    let reason = match first.reason.as_str() {
        PLANNERS_ONLY => Reason::NotAllowed,
        NO_SUPPLIER => Reason::SupplierNotActive,
        _ => Reason::ProposalChanged,
    };
    Err(Reject::new(reason, format!("no proposal was accepted. {}", first.reason)).field("proposals[0].proposal_id"))
}

/// Accepts each store's routine refills up to its daily limit: the urgent ones, and on its review day all.
pub async fn refill_stores(desk: &Desk, context: &PlanContext) -> Result<(), Reject> {
    if context.settings.automatic_refill_minor == 0 {
        return Ok(());
    }
    for (node, terms) in context.sites.iter().filter(|(_, terms)| !terms.is_warehouse) {
        let is_review_day = context.window.today % i64::from(terms.review_days) == 0;
        let last_day = if is_review_day { i64::MAX } else { context.window.today };
        loop {
            let acceptor =
                Acceptor::new(desk, Principal { kind: PrincipalKind::Desk, id: desk.config.id.clone() }, true);
            let (node, locale) = (node.clone(), desk.locale());
            let write = move |connection: &Connection| {
                // Read anew, so that a planner who lowers the limit need not wait for the next plan.
                let limit = rules::settings(connection, &locale)?.automatic_refill_minor;
                refill(connection, &acceptor, &node, last_day, limit)
            };
            if desk.writer.run(write).await? == 0 {
                break;
            }
        }
    }
    Ok(())
}

/// Accepts up to one transfer's worth, and returns the number. Goods without a known cost would escape the limit, and stay.
fn refill(
    connection: &Connection,
    acceptor: &Acceptor,
    node: &str,
    last_day: i64,
    limit_minor: i64,
) -> Result<u32, Stop> {
    let sql = "SELECT value_minor FROM planning_refill WHERE node = ?1 AND day = ?2";
    let mut spent: i64 = connection.optional(sql, params![node, acceptor.today])?.unwrap_or(0);
    let sql = "SELECT id, quantity, value_minor FROM planning_proposal INDEXED BY planning_proposal_by_day \
               WHERE order_by_day <= ?3 AND kind = ?1 AND node = ?2 AND needs_review = 0 AND value_minor > 0 \
               ORDER BY order_by_day, id";
    let (mut choices, mut values) = (Vec::new(), BTreeMap::new());
    connection.each_while(sql, params![i32::from(ProposalKind::Refill), node, last_day], &mut |row| {
        let (proposal_id, value): (u64, i64) = (row.get("id")?, row.get("value_minor")?);
        if value <= limit_minor - spent {
            spent += value;
            values.insert(proposal_id, value);
            choices.push(ProposalChoice { proposal_id, quantity: row.get("quantity")? });
        }
        Ok(choices.len() < MAX_LINES)
    })?;
    let response = acceptor.accept(connection, &choices)?;
    spent -= response.skipped.iter().map(|skipped| values[&skipped.proposal_id]).sum::<i64>();
    connection.upsert("planning_refill", &["node"], columns! { node, day: acceptor.today, value_minor: spent })?;
    Ok(response.accepted)
}

pub async fn dismiss_proposals(
    client: &ServiceClient,
    request: DismissProposalsRequest,
) -> Result<DismissProposalsResponse, Reject> {
    let by = authorise(client, CHANGE)?;
    check_keys("proposal_ids", request.proposal_ids.iter())?;
    check_range("days", request.days, 0..=365)?;
    let until_day =
        sales::today(&client.desk).days() + i64::from(if request.days == 0 { DISMISSED_DAYS } else { request.days });
    let write = move |connection: &Connection| {
        let mut dismissed = 0;
        for id in request.proposal_ids {
            let sql = "DELETE FROM planning_proposal WHERE id = ?1 RETURNING id, body";
            let Some(ProposalRow { stored, .. }) = connection.optional(sql, params![id])? else { continue };
            let Proposal { item, site: node, .. } = stored.proposal;
            connection.upsert(
                "planning_hold",
                &["item", "node"],
                columns! { item, node, until_day, refusal: None::<String> },
            )?;
            stock::mark_changed(connection, &item)?;
            audit::record(connection, &by, "proposal.dismissed", &format!("{item} at {node}"))?;
            dismissed += 1;
        }
        if dismissed == 0 {
            let message = "none of these proposals is open";
            return Err(Reject::new(Reason::UnknownProposal, message).field("proposal_ids").into());
        }
        Ok(DismissProposalsResponse { dismissed })
    };
    client.desk.writer.run(write).await
}

pub fn has_dismissed(connection: &Connection) -> Result<bool, StoreError> {
    connection.exists("SELECT 1 FROM planning_hold WHERE refusal IS NULL", params![])
}

/// Ends the dismissal of an item at a site. With an empty item, it ends all dismissals.
pub async fn restore_proposals(client: &ServiceClient, item: String, node: String) -> Result<(), Reject> {
    let by = authorise(client, CHANGE)?;
    let write = move |connection: &Connection| {
        let sql =
            "DELETE FROM planning_hold WHERE refusal IS NULL AND (?1 = '' OR (item = ?1 AND node = ?2)) RETURNING item";
        let items: Vec<String> = connection.all(sql, params![item, node])?;
        for restored in &items {
            stock::mark_changed(connection, restored)?;
            audit::record(connection, &by, "proposal.restored", restored)?;
        }
        Ok(())
    };
    client.desk.writer.run(write).await
}

pub fn prune(connection: &Connection, today: i64) -> Result<(), StoreError> {
    connection.execute("DELETE FROM planning_acceptance WHERE day < ?1", params![today - KEPT_DAYS])?;
    connection.execute("DELETE FROM planning_hold WHERE until_day <= ?1", params![today])
}

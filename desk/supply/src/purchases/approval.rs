//! Approval of orders and amendments: at once within the limit, and otherwise by somebody who had no hand in them.

use kit::Desk;
use kit::approvals::{self, Decision, Kind, Rules};
use kit::store::{Connection, Stop, StoreError, audit, columns, params};
use stockmesh_desk_core::purchases::amendment::amended;
use stockmesh_desk_core::purchases::limits::{self as rules, Allowance};
use stockmesh_desk_core::purchases::{MAX_NOTE, check_length, states, total_minor};
use stockmesh_office_proto::v1::{DecidePurchaseRequest, Purchase, PurchaseAssessment, PurchaseVerdict, SupplierState};
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::desk::v1::HeldGoods;
use stockmesh_types::{Principal, Reason, Reject, is_person};

use super::history::{self, differences, event, note, verdict_text};
use super::quotes::supplier_of;
use super::{Actor, DECIDE, LIST, find, limits, link};
use crate::suppliers;

pub const RULES: Rules = Rules {
    kind: Kind { name: "purchase_order", read: LIST, decide: DECIDE },
    field: "purchase_order_id",
    not_pending: Reason::PurchaseOrderState,
    rejects_alone: true,
    requested: "purchase.requested",
    approved: "purchase.approved",
    rejected: "purchase.rejected",
};

/// Checks the step from `before` to `after` against the limit. For a new order, `before` is empty.
pub fn assess(
    connection: &Connection,
    actor: &Actor,
    before: &Purchase,
    after: &Purchase,
) -> Result<PurchaseAssessment, StoreError> {
    let supplier = supplier_of(connection, after)?;
    let sql = "SELECT minor FROM purchase_commitment \
               WHERE supplier_id IN (SELECT reference FROM supplier_reference WHERE supplier_id = ?1) AND day >= ?2";
    let earlier: Vec<i64> = connection.all(sql, params![supplier.supplier_id, actor.today.days()])?;
    let allowance = Allowance {
        limits: rules::of_buyer(limits::in_force(connection, actor)?, &actor.by),
        market_rate: actor.market_rate,
        earlier_minor: earlier.into_iter().fold(0, i64::saturating_add),
        is_supplier_approved: supplier.state() == SupplierState::Active,
    };
    Ok(rules::assess(before, after, &allowance))
}

/// Whether the actor can approve what waits, given the role.
pub fn may_approve(connection: &Connection, actor: &Actor, order: &Purchase) -> Result<bool, StoreError> {
    if approvals::needs_owner(connection, &actor.by)? {
        return Ok(false);
    }
    let is_first = states::needs_two_approvals(order) && is_person(&actor.by);
    Ok(is_first || states::is_independent(order, &actor.by) || approvals::approves_alone(connection, &actor.by)?)
}

fn check_not_blocked(connection: &Connection, order: &Purchase) -> Result<(), Stop> {
    let supplier = supplier_of(connection, order)?;
    if supplier.state() == SupplierState::Blocked {
        return Err(Reject::new(Reason::SupplierNotActive, format!("{} is blocked", supplier.name))
            .field("supplier_id")
            .into());
    }
    Ok(())
}

/// Approves a submitted order or a proposed amendment if it is within the limit, and otherwise asks for a second person.
pub fn seek(connection: &Connection, actor: &Actor, order: &mut Purchase) -> Result<(), Stop> {
    seek_with(connection, actor, order, PurchaseVerdict::WithinLimit)
}

/// As [`seek`], with the verdict for an order that is within the limit.
pub fn seek_with(
    connection: &Connection,
    actor: &Actor,
    order: &mut Purchase,
    within: PurchaseVerdict,
) -> Result<(), Stop> {
    let id = order.purchase_order_id.clone();
    let (before, after, entry) = match &order.amendment {
        Some(amendment) => {
            let after = amended(order, amendment)?;
            let entry = event("Amendment submitted", &amendment.reason, differences(&actor.locale, order, &after));
            (order.clone(), after, entry)
        }
        None => (Purchase::default(), order.clone(), event("Submitted", "", Vec::new())),
    };
    let mut assessment = assess(connection, actor, &before, &after)?;
    if assessment.verdict() == PurchaseVerdict::WithinLimit {
        assessment.set_verdict(within);
    }
    let is_unchecked = actor.lacks_costs && assessment.increase_minor > 0;
    if is_unchecked
        && assessment.verdict() == PurchaseVerdict::WithinLimit
        && !approvals::approves_alone(connection, &actor.by)?
    {
        let message = "finance does not answer, so the approval limit can't be checked: try again in a moment";
        return Err(Reject::new(Reason::NoAnswer, message).into());
    }
    let (verdict, why) = (assessment.verdict(), verdict_text(&actor.locale, &after, &assessment));
    order.assessment = Some(assessment);
    history::record(connection, actor, &id, entry.clone())?;
    if verdict == PurchaseVerdict::WithinLimit {
        audit::record(connection, &actor.by, "purchase.approved_within_limit", &id)?;
        return commit(connection, actor, order, &why);
    }
    check_not_blocked(connection, order)?;
    order.approval_subject = format!("{id}/{}", order.version);
    let what = if order.amendment.is_some() { "Amendment of purchase order" } else { "Purchase order" };
    let request = approvals::Request {
        subject: order.approval_subject.clone(),
        summary: format!("{what} {id} to {}", suppliers::name(connection, &order.supplier_id)?),
        link: link(&id),
        changes: entry.changes,
        base_version: order.version,
        amount: Some(Money { currency_code: order.currency_code.clone(), minor: total_minor(&after) }),
        reason: entry.note,
    };
    approvals::request(connection, &RULES, &request, &actor.by)?;
    if approvals::approves_alone(connection, &actor.by)? {
        close_request(connection, actor, order, Decision::Approve)?;
        commit(connection, actor, order, "Decided alone.")?;
    }
    Ok(())
}

/// Puts what waits into force, and adds its increase to the supplier's day.
fn commit(connection: &Connection, actor: &Actor, order: &mut Purchase, why: &str) -> Result<(), Stop> {
    let summary = if order.amendment.is_some() { "Amendment approved" } else { "Approved" };
    states::approve(order, actor.now_ms)?;
    add_to_day(connection, actor, order, order.assessment.clone().unwrap_or_default())?;
    Ok(note(connection, actor, &order.purchase_order_id, summary, why)?)
}

fn add_to_day(
    connection: &Connection,
    actor: &Actor,
    order: &Purchase,
    assessment: PurchaseAssessment,
) -> Result<(), StoreError> {
    let PurchaseAssessment { increase_minor: minor, limit, .. } = assessment;
    let (order_id, currency_code) = (&order.purchase_order_id, limit.unwrap_or_default().currency_code);
    let row = columns! { order_id, supplier_id: order.supplier_id, day: actor.today.days(), currency_code, minor };
    connection.insert("purchase_commitment", row)
}

/// Counts an accepted surplus as an increase of its order. Above the limit, the order's authors can't accept it.
pub fn accept_surplus(
    connection: &Connection,
    desk: &Desk,
    by: &Principal,
    goods: &HeldGoods,
    units: i64,
) -> Result<(), Stop> {
    let order = find(connection, goods.inbound_id.strip_prefix("po/").unwrap_or_default())?;
    let Some(mut order) = order.filter(|order| !order.is_external) else { return Ok(()) };
    let Some(after) = rules::with_surplus(&order, goods, units) else { return Ok(()) };
    let actor = Actor::new(desk, by);
    let assessment = assess(connection, &actor, &order, &after)?;
    // An amendment replaces the authors.
    order.authors.push(order.created_by.clone());
    let is_second = (states::is_independent(&order, by) && !approvals::needs_owner(connection, by)?)
        || approvals::approves_alone(connection, by)?;
    if assessment.verdict() != PurchaseVerdict::WithinLimit && !is_second {
        let why = verdict_text(&actor.locale, &after, &assessment);
        let who = if approvals::needs_owner(connection, by)? { "an owner" } else { "a person who did not write it" };
        let message =
            format!("this surplus increases the order, so {who} must accept it. {}", why.trim_end_matches('.'));
        return Err(Reject::new(Reason::SamePerson, message).into());
    }
    Ok(add_to_day(connection, &actor, &order, assessment)?)
}

/// Takes an order that was never placed out of its supplier's day. No supplier has seen it.
pub fn release(connection: &Connection, order: &Purchase) -> Result<(), StoreError> {
    let sql = "UPDATE purchase_commitment SET minor = 0 WHERE supplier_id = ?1 AND order_id = ?2";
    connection.execute(sql, params![order.supplier_id, order.purchase_order_id])
}

/// Ends the order's pending approval, if it has one.
pub fn close_request(
    connection: &Connection,
    actor: &Actor,
    order: &mut Purchase,
    decision: Decision,
) -> Result<(), Stop> {
    let subject = std::mem::take(&mut order.approval_subject);
    if subject.is_empty() { Ok(()) } else { approvals::decide(connection, &RULES, &subject, decision, &actor.by) }
}

pub fn decide(
    connection: &Connection,
    actor: &Actor,
    order: &mut Purchase,
    request: &DecidePurchaseRequest,
) -> Result<(), Stop> {
    check_length(&request.reason, MAX_NOTE, "reason")?;
    if !request.approve {
        let summary = match (order.amendment.is_some(), states::is_independent(order, &actor.by)) {
            (true, true) => "Amendment rejected",
            (true, false) => "Amendment withdrawn",
            (false, true) => "Rejected",
            (false, false) => "Withdrawn",
        };
        states::reject(order, &actor.by)?;
        close_request(connection, actor, order, Decision::Reject)?;
        return Ok(note(connection, actor, &order.purchase_order_id, summary, &request.reason)?);
    }
    if approvals::needs_owner(connection, &actor.by)? {
        return Err(Reject::new(Reason::NotAllowed, "this waits for an owner").field(RULES.field).into());
    }
    if !may_approve(connection, actor, order)? {
        let message = "only a person who has neither written nor submitted this can approve it";
        return Err(Reject::new(Reason::SamePerson, message).field(RULES.field).into());
    }
    check_not_blocked(connection, order)?;
    if states::needs_two_approvals(order) && !approvals::approves_alone(connection, &actor.by)? {
        states::add_author(order, &actor.by);
        audit::record(connection, &actor.by, "purchase.approved_first", &order.approval_subject)?;
        return Ok(note(connection, actor, &order.purchase_order_id, "First of two approvals", &request.reason)?);
    }
    close_request(connection, actor, order, Decision::Approve)?;
    commit(connection, actor, order, &request.reason)
}

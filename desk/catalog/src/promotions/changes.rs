//! The steps of a promotion's life, each in one transaction. The caller has checked roles and margins.

use kit::approvals::{self, Decision, Kind, Request, Rules};
use kit::store::{Connection, Stop, audit, params};
use kit::web::locale::Locale;
use std::fmt::Display;
use stockmesh_desk_core::promotions::{after, wrong_state};
use stockmesh_office_proto::v1::{
    AddDiscountCodesRequest, DecidePromotionRequest, PromotionAction as Action, PromotionPlan, PromotionRecord,
    PromotionState as State, SavePromotionRequest,
};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Principal, Reason, Reject, invalid, is_person};

use super::records::{self, StoredPromotion};
use super::{DECIDE, FIGURES, codes, link};

/// Kind of a pause or an end in the restore log.
pub const STOPPED: &str = "promotion stopped";
/// Promotions that are scheduled, running or paused at once. Each site holds them all.
const MAX_STARTED: usize = 1_000;

pub const APPROVAL: Rules = Rules {
    kind: Kind { name: "promotion", read: FIGURES, decide: DECIDE },
    field: "promotion_id",
    not_pending: Reason::PromotionState,
    rejects_alone: true,
    requested: "promotion.proposed",
    approved: "promotion.approved",
    rejected: "promotion.rejected",
};

pub struct Actor {
    pub by: Principal,
    pub may_decide: bool,
    pub locale: Locale,
}

/// The outcome of the margin check for a plan.
pub enum Clearance {
    /// The plan is only a draft.
    Unchecked,
    Passed,
    /// With the summary and the figures for the controller.
    Low(Box<Request>),
}

fn check_version(record: &PromotionRecord, expected: u64) -> Result<(), Reject> {
    let message = "the promotion has changed since it was shown: open it again";
    let changed = || Reject::new(Reason::RevisionChanged, message).field("expected_version");
    (record.version == expected).then_some(()).ok_or_else(changed)
}

/// Closes the waiting approval, and returns its plan.
fn close(
    connection: &Connection,
    actor: &Actor,
    stored: &mut StoredPromotion,
    decision: Decision,
) -> Result<Option<PromotionPlan>, Stop> {
    if stored.record.waiting.is_some() {
        approvals::decide(connection, &APPROVAL, &stored.approval, decision, &actor.by)?;
    }
    if stored.record.state() == State::Waiting {
        stored.record.set_state(State::Draft);
    }
    stored.record.requester.clear();
    Ok(stored.record.waiting.take())
}

fn put_in_force(
    connection: &Connection,
    actor: &Actor,
    record: &mut PromotionRecord,
    plan: PromotionPlan,
) -> Result<(), Stop> {
    let old = record.plan.replace(plan.clone()).unwrap_or_default();
    if record.state() != State::Draft {
        return Ok(log(connection, actor, "promotion.changed", &record.promotion_id, [&old, &plan])?);
    }
    let sql = "SELECT count(*) FROM promotion WHERE stage IN (?1, ?2) AND until_ms > ?3";
    let started: usize = connection.one(sql, params![i32::from(State::Running), i32::from(State::Paused), now_ms()])?;
    if started >= MAX_STARTED {
        let message = format!("{MAX_STARTED} promotions are started already: end one first");
        return Err(Reject::new(Reason::TooManyDocuments, message).into());
    }
    record.set_state(State::Running);
    Ok(log(connection, actor, "promotion.started", &record.promotion_id, [&PromotionPlan::default(), &plan])?)
}

fn log(
    connection: &Connection,
    actor: &Actor,
    action: &str,
    id: &str,
    plans: [&PromotionPlan; 2],
) -> Result<(), kit::store::StoreError> {
    let [before, after] = plans.map(|plan| {
        let rule = plan.rule.clone().unwrap_or_default();
        let money = |minor| if minor > 0 { actor.locale.money(minor, &rule.currency_code) } else { String::new() };
        let count = |uses: i64| if uses > 0 { uses.to_string() } else { String::new() };
        let percent = if rule.percent_ppm > 0 {
            kit::web::locale::percent(rule.percent_ppm.into(), 1_000_000)
        } else {
            String::new()
        };
        [
            percent,
            money(rule.amount_minor),
            money(plan.budget_minor),
            count(plan.max_uses),
            count(plan.max_uses_per_customer),
        ]
    });
    let fields =
        ["percent", "amount", "budget", "uses", "uses per customer"].into_iter().zip(before.iter().zip(&after));
    let values: Vec<(&str, &dyn Display, &dyn Display)> =
        fields.map(|(field, (old, new))| (field, old as _, new as _)).collect();
    audit::record_changes(connection, &actor.by, action, id, &values)
}

/// Replaces any plan that waits. A started promotion goes on with its old plan while the new one waits.
pub fn save(
    connection: &Connection,
    actor: &Actor,
    request: SavePromotionRequest,
    clearance: Clearance,
) -> Result<PromotionRecord, Stop> {
    let SavePromotionRequest { request_id, plan, expected_version, code, .. } = request;
    let plan = plan.unwrap_or_default();
    let rule = plan.rule.clone().unwrap_or_default();
    let promotion_id = rule.promotion_id;
    let mut stored = match records::find(connection, &promotion_id)? {
        Some(stored) => stored,
        None if expected_version > 0 => records::get(connection, &promotion_id)?,
        None => {
            let record = PromotionRecord {
                promotion_id: promotion_id.clone(),
                state: State::Draft.into(),
                ..Default::default()
            };
            StoredPromotion { record, created_ms: now_ms(), ..Default::default() }
        }
    };
    if stored.request_id == request_id && stored.record.waiting.as_ref().or(stored.record.plan.as_ref()) == Some(&plan)
    {
        return Ok(stored.record);
    }
    check_version(&stored.record, expected_version)?;
    close(connection, actor, &mut stored, Decision::Reject)?;
    let (state, currency) = (stored.record.state(), records::rule_of(&stored.record).currency_code);
    if state == State::Draft {
        stored.record.plan = Some(plan.clone());
    } else if state == State::Ended || matches!(clearance, Clearance::Unchecked) {
        return Err(wrong_state(state).into());
    } else if rule.currency_code != currency {
        // The discount that it has given is counted in one currency.
        return Err(invalid("plan.rule.currency_code", "a started promotion keeps its currency: make a copy").into());
    }
    stored.record.rejection.clear();
    match clearance {
        Clearance::Unchecked => audit::record(connection, &actor.by, "promotion.drafted", &promotion_id)?,
        Clearance::Passed => put_in_force(connection, actor, &mut stored.record, plan)?,
        Clearance::Low(findings) => propose(connection, actor, &mut stored, plan, *findings)?,
    }
    stored.request_id.clone_from(&request_id);
    let record = records::put(connection, &actor.locale, stored)?;
    if !code.is_empty() {
        codes::add(
            connection,
            &actor.by,
            &AddDiscountCodesRequest { request_id, promotion_id, code, ..Default::default() },
        )?;
    }
    Ok(record)
}

/// Returns the number of the batch. A promotion that waits gets a new version, so that its approver looks again.
pub fn add_codes(connection: &Connection, actor: &Actor, request: &AddDiscountCodesRequest) -> Result<i64, Stop> {
    let before = codes::count(connection, &request.promotion_id)?;
    let batch = codes::add(connection, &actor.by, request)?;
    let stored = records::get(connection, &request.promotion_id)?;
    if stored.record.waiting.is_some() && codes::count(connection, &request.promotion_id)? > before {
        records::put(connection, &actor.locale, stored)?;
    }
    Ok(batch)
}

fn propose(
    connection: &Connection,
    actor: &Actor,
    stored: &mut StoredPromotion,
    plan: PromotionPlan,
    findings: Request,
) -> Result<(), Stop> {
    // The holder of a system's key could request with it, and approve as a person.
    if !is_person(&actor.by) {
        let message = format!("{}. That needs two people, so a system can only save a draft", findings.summary);
        return Err(Reject::new(Reason::NotAllowed, message).into());
    }
    let record = &mut stored.record;
    // With the time, because the id of a deleted draft may be used again.
    stored.approval = format!("{}/{}/{}", record.promotion_id, stored.created_ms, record.version + 1);
    let request = Request { subject: stored.approval.clone(), link: link(&record.promotion_id), ..findings };
    approvals::request(connection, &APPROVAL, &request, &actor.by)?;
    if actor.may_decide && approvals::approves_alone(connection, &actor.by)? {
        approvals::decide(connection, &APPROVAL, &stored.approval, Decision::Approve, &actor.by)?;
        return put_in_force(connection, actor, record, plan);
    }
    if record.state() == State::Draft {
        record.set_state(State::Waiting);
    }
    (record.waiting, record.requester) = (Some(plan), actor.by.to_string());
    Ok(())
}

/// Decides, unless the margins are no longer those of the request. The request then gets the present `findings`, and waits on.
pub fn decide_as_seen(
    connection: &Connection,
    actor: &Actor,
    request: &DecidePromotionRequest,
    findings: Option<Request>,
) -> Result<Result<PromotionRecord, Reject>, Stop> {
    let stored = records::get(connection, &request.promotion_id)?;
    if let Some(findings) = findings {
        check_version(&stored.record, request.expected_version)?;
        approvals::check(connection, &APPROVAL, &stored.approval, Decision::Approve, &actor.by)?;
        if approvals::revise(connection, &APPROVAL, &stored.approval, &findings)? {
            records::put(connection, &actor.locale, stored)?;
            let message = "the margins have changed since this was requested: look at them again";
            return Ok(Err(Reject::new(Reason::RevisionChanged, message).field("expected_version")));
        }
    }
    decide(connection, actor, request).map(Ok)
}

pub fn decide(
    connection: &Connection,
    actor: &Actor,
    request: &DecidePromotionRequest,
) -> Result<PromotionRecord, Stop> {
    let mut stored = records::get(connection, &request.promotion_id)?;
    check_version(&stored.record, request.expected_version)?;
    let decision = if request.approve { Decision::Approve } else { Decision::Reject };
    let nothing = || Reject::new(Reason::PromotionState, "the promotion does not wait for approval");
    let (plan, reason) = (close(connection, actor, &mut stored, decision)?.ok_or_else(nothing)?, request.reason.trim());
    if request.approve && stored.record.state() == State::Ended {
        return Err(wrong_state(State::Ended).into());
    } else if request.approve {
        put_in_force(connection, actor, &mut stored.record, plan)?;
    } else if (1..=200).contains(&reason.chars().count()) {
        reason.clone_into(&mut stored.record.rejection);
    } else {
        return Err(invalid("reason", "give a reason of at most 200 characters").into());
    }
    records::put(connection, &actor.locale, stored)
}

/// Takes a step that needs no margin check; `None`: the promotion is deleted.
pub fn step(
    connection: &Connection,
    actor: &Actor,
    promotion_id: &str,
    action: Action,
) -> Result<Option<PromotionRecord>, Stop> {
    let mut stored = records::get(connection, promotion_id)?;
    let (state, event) = after(stored.record.state(), action)?;
    let is_closed = !matches!(action, Action::Pause | Action::Resume)
        && close(connection, actor, &mut stored, Decision::Reject)?.is_some();
    if state == Some(stored.record.state()) && !is_closed {
        return Ok(Some(stored.record));
    }
    audit::record(connection, &actor.by, event, promotion_id)?;
    if matches!(action, Action::Pause | Action::End) {
        kit::restore_log::record(connection, STOPPED, &(promotion_id, action == Action::End))?;
    }
    let Some(state) = state else {
        connection.execute("DELETE FROM promotion_code WHERE promotion_id = ?1", params![promotion_id])?;
        connection.execute("DELETE FROM promotion_batch WHERE promotion_id = ?1", params![promotion_id])?;
        connection.execute("DELETE FROM promotion WHERE promotion_id = ?1", params![promotion_id])?;
        return Ok(None);
    };
    stored.record.set_state(state);
    records::put(connection, &actor.locale, stored).map(Some)
}

//! The desk's own approval records, and the rules of a decision.
//!
//! Must not know: the effect of a decision.

use stockmesh_office_proto::v1::{Approval, ApprovalState, FieldChange};
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::convert::money_text;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Principal, Reason, Reject, is_person, is_second_person};

use super::{Kind, approves_alone, needs_owner};
use crate::store::{Connection, Row, Stop, StoreError, audit, columns, params, to_json};

/// Rules of a kind that waits at the desk.
#[derive(Debug)]
pub struct Rules {
    /// Name and access.
    pub kind: Kind,
    /// Request field that holds the subject; refusals name it.
    pub field: &'static str,
    /// Reason for refusing a decision about something that does not wait.
    pub not_pending: Reason,
    /// Whether a rejection needs no second person, so that requesters can withdraw.
    pub rejects_alone: bool,
    /// Audit action of a request.
    pub requested: &'static str,
    /// Audit action of an approval.
    pub approved: &'static str,
    /// Audit action of a rejection.
    pub rejected: &'static str,
}

/// A change that needs a second person. The fields are those of [`Approval`].
#[derive(Debug, Default)]
pub struct Request {
    /// Id within its kind, used only once.
    pub subject: String,
    /// The change in one line.
    pub summary: String,
    /// Path of the page where it is decided.
    pub link: String,
    /// Values before and after.
    pub changes: Vec<FieldChange>,
    /// Version of the subject that the requester saw; 0: none.
    pub base_version: u64,
    /// Money at stake.
    pub amount: Option<Money>,
    /// The requester's reason, unless it may name a customer.
    pub reason: String,
}

/// A second person's decision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision {
    /// Approves whatever the version. The capability checks the change against the subject as it is now.
    Approve,
    /// Approves only if the subject's present version, given here, is still the base version.
    ApproveVersion(u64),
    /// Rejects.
    Reject,
}

/// Records a pending approval, with its audit entry.
pub fn request(connection: &Connection, rules: &Rules, request: &Request, by: &Principal) -> Result<(), StoreError> {
    let time_ms = now_ms();
    adopt(connection, rules, request, &by.to_string(), time_ms)?;
    log(connection, time_ms, by, (rules, rules.requested), &request.subject)
}

/// Records a pending approval that an earlier release has audited already. `requester`: `kind/id`.
pub fn adopt(
    connection: &Connection,
    rules: &Rules,
    request: &Request,
    requester: &str,
    requested_ms: i64,
) -> Result<(), StoreError> {
    let Request { subject, summary, link, changes, base_version, amount, reason } = request;
    let changes: Vec<_> = changes.iter().map(|FieldChange { field, before, after }| [field, before, after]).collect();
    let Money { currency_code, minor } = amount.clone().unwrap_or_default();
    let row = columns! {
        kind: rules.kind.name, subject, summary, link, changes: to_json(&changes)?, base_version, currency_code,
        amount_minor: minor, reason, requester, requested_ms, state: i32::from(ApprovalState::Pending),
    };
    connection.insert("approval", row)
}

/// Gives a pending approval the summary and values of `request`, and returns whether they differ from those that it had.
pub fn revise(connection: &Connection, rules: &Rules, subject: &str, request: &Request) -> Result<bool, StoreError> {
    let changes: Vec<_> =
        request.changes.iter().map(|FieldChange { field, before, after }| [field, before, after]).collect();
    let sql = "UPDATE approval SET summary = ?3, changes = ?4 WHERE kind = ?1 AND subject = ?2 AND (summary <> ?3 OR changes <> ?4)";
    Ok(connection.execute_count(sql, params![rules.kind.name, subject, request.summary, to_json(&changes)?])? > 0)
}

/// Refuses what [`decide`] would refuse, and changes nothing.
///
/// # Errors
/// In this order: the kind's `not_pending`; `SAME_PERSON`; `REVISION_CHANGED`.
pub fn check(
    connection: &Connection,
    rules: &Rules,
    subject: &str,
    decision: Decision,
    by: &Principal,
) -> Result<(), Stop> {
    let name = rules.kind.name.replace('_', " ");
    let refuse =
        |reason, why: &str| Stop::from(Reject::new(reason, format!("{name} {subject} {why}")).field(rules.field));
    let sql = "SELECT requester, base_version FROM approval WHERE kind = ?1 AND subject = ?2 AND state = ?3";
    let key = params![rules.kind.name, subject, i32::from(ApprovalState::Pending)];
    let pending = connection.optional_with(sql, key, |row| Ok((row.get("requester")?, row.get("base_version")?)))?;
    let (requester, base_version): (String, u64) =
        pending.ok_or_else(|| refuse(rules.not_pending, "does not wait for a second person"))?;
    let needs_second = decision != Decision::Reject || !rules.rejects_alone;
    if needs_second && !is_second(&requester, by) && !approves_alone(connection, by)? {
        return Err(refuse(Reason::SamePerson, &format!("was requested by {requester}: another person decides")));
    }
    if decision != Decision::Reject && needs_owner(connection, by)? {
        return Err(Reject::new(Reason::NotAllowed, "this waits for an owner").field(rules.field).into());
    }
    if matches!(decision, Decision::ApproveVersion(version) if version != base_version) {
        return Err(refuse(Reason::RevisionChanged, "is based on an earlier version: reject it, and request it anew"));
    }
    Ok(())
}

/// Decides a pending approval, with its audit entry. The caller applies the effect in the same transaction, so that its refusal undoes the decision.
///
/// # Errors
/// See [`check`].
pub fn decide(
    connection: &Connection,
    rules: &Rules,
    subject: &str,
    decision: Decision,
    by: &Principal,
) -> Result<(), Stop> {
    check(connection, rules, subject, decision, by)?;
    let (state, action) = match decision {
        Decision::Approve | Decision::ApproveVersion(_) => (ApprovalState::Approved, rules.approved),
        Decision::Reject => (ApprovalState::Rejected, rules.rejected),
    };
    let (kind, decided_ms) = (rules.kind.name, now_ms());
    let row = columns! { kind, subject, state: i32::from(state), decider: by.to_string(), decided_ms };
    connection.update("approval", &["kind", "subject"], row)?;
    Ok(log(connection, decided_ms, by, (rules, action), subject)?)
}

/// Writes a step to the audit log, with the change in words and its values.
fn log(
    connection: &Connection,
    time_ms: i64,
    by: &Principal,
    (rules, action): (&Rules, &str),
    subject: &str,
) -> Result<(), StoreError> {
    let sql = "SELECT * FROM approval WHERE kind = ?1 AND subject = ?2";
    let found = connection.optional_with(sql, params![rules.kind.name, subject], |row| from_row(row, by, false))?;
    let Approval { summary, amount, mut changes, is_own, .. } = found.unwrap_or_default();
    let value = |field: &str, after: String| FieldChange { field: field.to_owned(), before: String::new(), after };
    changes.insert(0, value(audit::SUMMARY, summary));
    changes.extend(amount.map(|amount| value("amount", money_text(amount.minor, &amount.currency_code))));
    if is_own && action == rules.approved {
        changes.push(value("second person", "none, decided alone".to_owned()));
    }
    audit::record_values(connection, time_ms, &by.to_string(), action, subject, &changes)
}

fn is_second(requester: &str, by: &Principal) -> bool {
    is_second_person(&Principal::parse(requester).unwrap_or_else(Principal::insecure), by)
}

/// A stored `kind/id` as other services show it: a person by name alone.
fn display_name(stored: String) -> String {
    Principal::parse(&stored).filter(is_person).map_or(stored, |person| person.id)
}

fn from_row(row: &Row<'_>, viewer: &Principal, is_alone: bool) -> Result<Approval, StoreError> {
    let changes: Vec<[String; 3]> = row.json("changes")?;
    let amount = Money { currency_code: row.get("currency_code")?, minor: row.get("amount_minor")? };
    let requester: String = row.get("requester")?;
    Ok(Approval {
        subject: row.get("subject")?,
        summary: row.get("summary")?,
        link: row.get("link")?,
        changes: changes.into_iter().map(|[field, before, after]| FieldChange { field, before, after }).collect(),
        base_version: row.get("base_version")?,
        amount: (!amount.currency_code.is_empty()).then_some(amount),
        reason: row.get("reason")?,
        is_own: !is_alone && !is_second(&requester, viewer),
        requester: display_name(requester),
        requested_time_ms: row.get("requested_ms")?,
        state: row.get("state")?,
        decider: display_name(row.get("decider")?),
        decided_time_ms: row.get("decided_ms")?,
        ..Approval::default()
    })
}

/// Records of a kind in a state, newest first, beginning at a time and subject.
pub(super) fn read(
    connection: &Connection,
    (kind, state): (&Kind, ApprovalState),
    (requested_ms, subject): (i64, &str),
    limit: usize,
    viewer: &Principal,
) -> Result<Vec<Approval>, StoreError> {
    let sql = "SELECT * FROM approval WHERE kind = ?1 AND state = ?2 AND (requested_ms, subject) <= (?3, ?4) \
               ORDER BY requested_ms DESC, subject DESC LIMIT ?5";
    let params = params![kind.name, i32::from(state), requested_ms, subject, limit];
    let is_alone = approves_alone(connection, viewer)?;
    connection.all_with(sql, params, |row| from_row(row, viewer, is_alone))
}

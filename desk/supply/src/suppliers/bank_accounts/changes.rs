//! The life of an account: requested, approved or rejected, verified with the supplier, replaced or withdrawn.
//!
//! An entered account never changes, and each step names its id. So a person decides on exactly the account that they saw.

use kit::approvals::{self, Decision, Kind, Rules};
use kit::problems::Problem;
use kit::restore_log::{self, Entry};
use kit::store::{Connection, Stop, StoreError, audit, params};
use stockmesh_desk_core::bank_accounts::{checked, display};
use stockmesh_office_proto::v1::{BankAccountChange, BankAccountState as State, FieldChange, Supplier, SupplierState};
use stockmesh_proto::feed::v1::BankDetails;
use stockmesh_service::access::judge;
use stockmesh_service::clock::now_ms;
use stockmesh_service::principal::Credentials;
use stockmesh_types::{ExceptionCode, Principal, Reason, Reject, RequestId, is_person, is_second_person};

use super::tables::{self, details};
use super::{APPROVE, READ, link, texts as say};
use crate::suppliers;

pub(super) const RULES: Rules = Rules {
    kind: Kind { name: "bank_account", read: READ, decide: APPROVE },
    field: "change_id",
    not_pending: Reason::SupplierChangeDecided,
    rejects_alone: true,
    requested: "bank_account.requested",
    approved: "bank_account.approved",
    rejected: "bank_account.rejected",
};
const STOPPED: &str = "bank account stopped";
pub(super) const MAX_NOTE: usize = 500;

type Outcome = Result<BankAccountChange, Stop>;

fn refusal(reason: Reason, field: &str, message: &str) -> Stop {
    Reject::new(reason, message).field(field).into()
}

pub(super) fn known_supplier(connection: &Connection, id: &str) -> Result<Supplier, Stop> {
    suppliers::get(connection, id)?.ok_or_else(|| refusal(Reason::UnknownSupplier, "supplier_id", say::NO_SUPPLIER))
}

fn unmerged_supplier(connection: &Connection, id: &str) -> Result<Supplier, Stop> {
    let supplier = known_supplier(connection, id)?;
    if supplier.state() == SupplierState::Merged {
        return Err(refusal(Reason::SupplierNotActive, "supplier_id", say::MERGED));
    }
    Ok(supplier)
}

fn in_state(connection: &Connection, change_id: &str, state: State) -> Outcome {
    let message = if state == State::Pending { say::NOT_PENDING } else { say::NOT_IN_USE };
    let change = tables::find(connection, change_id)?.filter(|change| change.state() == state);
    change.ok_or_else(|| refusal(Reason::SupplierChangeDecided, "change_id", message))
}

fn note(text: &str, field: &str) -> Result<String, Stop> {
    match text.trim().chars().count() {
        0 => Err(refusal(Reason::MissingField, field, &say::note_length(field, MAX_NOTE))),
        1..=MAX_NOTE => Ok(text.trim().to_owned()),
        _ => Err(refusal(Reason::TextTooLong, field, &say::note_length(field, MAX_NOTE))),
    }
}

fn save(connection: &Connection, change: BankAccountChange, state: State) -> Outcome {
    let change = BankAccountChange { state: state.into(), ..change };
    tables::put(connection, &change)?;
    if matches!(state, State::Replaced | State::Withdrawn | State::Rejected) {
        restore_log::record(connection, STOPPED, &change.change_id)?;
    } else if state == State::Approved {
        let advice = "The bank accounts of these suppliers changed after the backup. Confirm each with its supplier, and enter it again";
        restore_log::note(connection, advice, &suppliers::name(connection, &change.supplier_id)?)?;
    }
    Ok(change)
}

/// Stops an account again that a restore has brought back.
pub(super) fn replay(connection: &Connection, entry: &Entry, by: &Principal) -> Result<(), Stop> {
    let Some(change_id) = entry.of::<String>(STOPPED) else { return Ok(()) };
    let reason = "It was stopped after the backup";
    match tables::find(connection, &change_id)?.map(|change| change.state()) {
        Some(State::Approved) => withdraw(connection, &change_id, reason, by).map(drop),
        Some(State::Pending) => reject(connection, &change_id, reason, by).map(drop),
        _ => Ok(()),
    }
}

/// Writes a change of the account in use to the audit log, under its supplier.
fn log(
    connection: &Connection,
    by: &Principal,
    supplier_id: &str,
    [before, after]: [Option<&BankAccountChange>; 2],
) -> Result<(), StoreError> {
    let [before, after] =
        [before, after].map(|change| change.map(|change| display(&details(change))).unwrap_or_default());
    audit::record_changes(connection, by, "supplier.bank_account", supplier_id, &[(say::ACCOUNT, &before, &after)])
}

/// A stored `kind/id` without its kind.
pub(super) fn person(stored: &str) -> &str {
    stored.strip_prefix("user/").unwrap_or(stored)
}

/// Whether a caller counts as the second person for an account.
pub(super) fn is_second(
    connection: &Connection,
    change: &BankAccountChange,
    by: &Principal,
) -> Result<bool, StoreError> {
    let first = Principal::parse(&change.requested_by).unwrap_or_else(Principal::insecure);
    Ok(is_second_person(&first, by) || approvals::approves_alone(connection, by)?)
}

/// Enters an account for approval.
pub fn request(
    connection: &Connection,
    request_id: &str,
    supplier_id: &str,
    account: &BankDetails,
    credentials: &Credentials,
) -> Outcome {
    let change_id = RequestId::new(request_id).map_err(|reject| reject.field("request_id"))?.to_string();
    let (account, by) = (checked(account).map_err(|reject| reject.within("account"))?, credentials.caller.principal());
    // Otherwise the holder of a key could approve their own request.
    if !is_person(by) {
        return Err(refusal(Reason::NotAllowed, "", say::PEOPLE_ONLY));
    }
    if let Some(known) = tables::find(connection, &change_id)? {
        let is_repeat = known.supplier_id == supplier_id && details(&known) == account;
        return if is_repeat { Ok(known) } else { Err(refusal(Reason::RequestIdReused, "request_id", say::REUSED)) };
    }
    let supplier = unmerged_supplier(connection, supplier_id)?;
    if tables::in_state(connection, supplier_id, State::Pending)?.is_some() {
        return Err(refusal(Reason::RevisionChanged, "supplier_id", say::ANOTHER_PENDING));
    }
    let before = tables::approved(connection, supplier_id)?.as_ref().map(display).unwrap_or_default();
    let approval = approvals::Request {
        subject: change_id.clone(),
        summary: say::account_of(&supplier.name),
        link: link(supplier_id),
        changes: vec![FieldChange { field: say::ACCOUNT.to_owned(), before, after: display(&account) }],
        ..Default::default()
    };
    approvals::request(connection, &RULES, &approval, by)?;
    let change = BankAccountChange {
        change_id,
        supplier_id: supplier.supplier_id,
        account: Some(account),
        requested_by: by.to_string(),
        requested_time_ms: now_ms(),
        ..Default::default()
    };
    let change = save(connection, change, State::Pending)?;
    if approvals::approves_alone(connection, by)? && judge(APPROVE, credentials).is_ok() {
        return approve(connection, &change.change_id, by);
    }
    Ok(change)
}

pub(super) fn approve(connection: &Connection, change_id: &str, by: &Principal) -> Outcome {
    let is_repeat = |known: &BankAccountChange| known.state() == State::Approved && known.decided_by == by.to_string();
    if let Some(known) = tables::find(connection, change_id)?.filter(is_repeat) {
        return Ok(known);
    }
    let change = in_state(connection, change_id, State::Pending)?;
    approvals::decide(connection, &RULES, change_id, Decision::Approve, by)?;
    unmerged_supplier(connection, &change.supplier_id)?;
    // Finance takes only a later approval, and the clock may have stepped back.
    let earlier = tables::history(connection, &change.supplier_id)?;
    let decided_time_ms = earlier.iter().map(|earlier| earlier.decided_time_ms + 1).fold(now_ms(), i64::max);
    let old = tables::in_use(connection, &change.supplier_id)?;
    log(connection, by, &change.supplier_id, [old.as_ref(), Some(&change)])?;
    if let Some(old) = old {
        save(connection, old, State::Replaced)?;
    }
    save(connection, BankAccountChange { decided_by: by.to_string(), decided_time_ms, ..change }, State::Approved)
}

pub(super) fn reject(connection: &Connection, change_id: &str, reason: &str, by: &Principal) -> Outcome {
    let (change, reason) = (in_state(connection, change_id, State::Pending)?, note(reason, "reason")?);
    approvals::decide(connection, &RULES, change_id, Decision::Reject, by)?;
    let change = BankAccountChange { decided_by: by.to_string(), decided_time_ms: now_ms(), reason, ..change };
    save(connection, change, State::Rejected)
}

pub(super) fn verify(connection: &Connection, change_id: &str, how: &str, by: &Principal) -> Outcome {
    let (change, verification) = (in_state(connection, change_id, State::Approved)?, note(how, "note")?);
    if !is_second(connection, &change, by)? {
        return Err(refusal(Reason::SamePerson, "change_id", say::YOURS));
    }
    if !change.verified_by.is_empty() {
        return Ok(change);
    }
    audit::record(connection, by, "bank_account.verified", change_id)?;
    save(connection, BankAccountChange { verified_by: by.to_string(), verification, ..change }, State::Approved)
}

pub(super) fn withdraw(connection: &Connection, change_id: &str, reason: &str, by: &Principal) -> Outcome {
    let (change, reason) = (in_state(connection, change_id, State::Approved)?, note(reason, "reason")?);
    audit::record(connection, by, "bank_account.withdrawn", change_id)?;
    log(connection, by, &change.supplier_id, [Some(&change), None])?;
    save(connection, BankAccountChange { reason, ..change }, State::Withdrawn)
}

/// The exception of each approved account that nobody has checked with the supplier.
pub(super) fn unverified(connection: &Connection, limit: usize) -> Result<Vec<Problem>, StoreError> {
    let problem = |change: BankAccountChange| {
        let name = suppliers::name(connection, &change.supplier_id)?;
        Ok(Problem {
            id: format!("{} {}", change.supplier_id, change.change_id),
            code: ExceptionCode::BankAccountChanged.number(),
            text: say::changed(&name, person(&change.requested_by), person(&change.decided_by)),
            since_ms: change.decided_time_ms,
            ..Problem::default()
        })
    };
    let sql = "SELECT record FROM bank_account WHERE is_unverified = 1 ORDER BY requested_ms LIMIT ?1";
    connection.all_with(sql, params![limit], tables::record)?.into_iter().map(problem).collect()
}

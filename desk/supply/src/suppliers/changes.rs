//! Changes of suppliers, each in the caller's transaction.
//!
//! A supplier has at most one waiting change, and nobody can edit that. So an approval puts into force exactly what the approver saw.

use kit::approvals::{self, Decision, Kind, Rules};
use kit::store::{Connection, Stop, StoreError, audit, columns, params};
use kit::web::service_client::ServiceClient;
use prost::Message;
use ring::digest::{SHA256, digest};
use stockmesh_desk_core::suppliers::{checked, differences, guarded_differences, with_guarded};
use stockmesh_office_proto::v1::{
    CreateSupplierRequest, FieldChange, GetSupplierResponse, MergeSuppliersRequest, Supplier, SupplierChange,
    SupplierChangeKind as ChangeKind, SupplierState as State, UnblockSupplierRequest, UpdateSupplierRequest,
};
use stockmesh_proto::convert::short_text;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{PartyId, Principal, Reason, Reject, RequestId, is_person};

use super::records::{self, changeable, existing, put, wrong_state};
use super::{DECIDE, READ, address, offers};

/// Kind of a block in the restore log.
pub(super) const BLOCKED: &str = "supplier blocked";
const MAX_SUPPLIERS: i64 = 20_000;

pub static RULES: Rules = Rules {
    kind: Kind { name: "supplier_change", read: READ, decide: DECIDE },
    field: "change_id",
    not_pending: Reason::SupplierChangeDecided,
    rejects_alone: true,
    requested: "supplier.request",
    approved: "supplier.approve",
    rejected: "supplier.reject",
};

/// The caller of a change.
pub struct Actor {
    pub by: Principal,
    may_decide: bool,
}

impl Actor {
    pub fn of(client: &ServiceClient) -> Self {
        Self { by: client.credentials().caller.principal().clone(), may_decide: client.may(DECIDE) }
    }
}

/// A supplier after a request.
pub struct Outcome {
    pub supplier: Supplier,
    /// The change that waits; empty: none.
    pub change_id: String,
}

/// The result of a request's own step.
enum Step {
    /// The request needs nobody else. Holds the supplier's id.
    Done(String),
    Propose(Box<SupplierChange>),
}

impl Step {
    fn propose(kind: ChangeKind, proposed: Supplier, changes: Vec<FieldChange>) -> Self {
        let (kind, proposed) = (kind.into(), Some(proposed));
        Self::Propose(Box::new(SupplierChange { kind, proposed, changes, ..SupplierChange::default() }))
    }
}

pub fn title(kind: ChangeKind) -> &'static str {
    match kind {
        ChangeKind::Onboarding => "New supplier",
        ChangeKind::Details | ChangeKind::Unspecified => "Supplier change",
        ChangeKind::Unblock => "Unblock supplier",
        ChangeKind::Merge => "Merge supplier",
    }
}

fn difference(field: &str, before: &str, after: &str) -> FieldChange {
    FieldChange { field: field.to_owned(), before: before.to_owned(), after: after.to_owned() }
}

fn pending(connection: &Connection, id: &str) -> Result<Option<SupplierChange>, StoreError> {
    let sql = "SELECT record FROM supplier_request WHERE supplier_id = ?1 AND is_pending = 1";
    connection.optional_with(sql, params![id], |row| row.message("record"))
}

/// A supplier with its waiting change, and the suppliers that it resembles once that is approved.
pub fn review(connection: &Connection, id: &str) -> Result<GetSupplierResponse, Stop> {
    let (supplier, change) = (existing(connection, id)?, pending(connection, id)?);
    let proposed = change.as_ref().and_then(|change| change.proposed.as_ref()).unwrap_or(&supplier);
    let (similar, references) = (records::similar(connection, proposed)?, records::references(connection, id)?);
    Ok(GetSupplierResponse { supplier: Some(supplier), change, similar, references })
}

/// Runs a request's step, unless the request is a repeat, and records the change that the step proposes.
fn once(
    connection: &Connection,
    actor: &Actor,
    request_id: &str,
    request: &impl Message,
    step: impl FnOnce() -> Result<Step, Stop>,
) -> Result<Outcome, Stop> {
    let change_id = RequestId::new(request_id).map_err(|reject| reject.field("request_id"))?.to_string();
    let hash = digest(&SHA256, &request.encode_to_vec()).as_ref().to_vec();
    let sql = "SELECT supplier_id, request_hash FROM supplier_request WHERE change_id = ?1";
    let earlier: Option<(String, Vec<u8>)> = connection
        .optional_with(sql, params![change_id], |row| Ok((row.get("supplier_id")?, row.get("request_hash")?)))?;
    let id = match earlier {
        Some((id, earlier_hash)) if earlier_hash == hash => id,
        Some(_) => {
            return Err(Reject::new(Reason::RequestIdReused, "another change has this id").field("request_id").into());
        }
        None => match step()? {
            Step::Done(supplier_id) => {
                let row = columns! { change_id, supplier_id, is_pending: false, request_hash: hash, record: Vec::<u8>::new() };
                connection.insert("supplier_request", row)?;
                supplier_id
            }
            Step::Propose(change) => submit(connection, actor, SupplierChange { change_id, ..*change }, &hash)?,
        },
    };
    let change_id = pending(connection, &id)?.map(|change| change.change_id).unwrap_or_default();
    Ok(Outcome { supplier: existing(connection, &id)?, change_id })
}

/// Records a waiting change, and returns its supplier's id.
fn submit(connection: &Connection, actor: &Actor, change: SupplierChange, request_hash: &[u8]) -> Result<String, Stop> {
    // The holder of a system's key could request with it, and approve as a person.
    if !is_person(&actor.by) {
        return Err(
            Reject::new(Reason::NotAllowed, "this change needs two people, so a system can't request it").into()
        );
    }
    let Supplier { supplier_id, name, .. } = change.proposed.clone().unwrap_or_default();
    if pending(connection, &supplier_id)?.is_some() {
        let message = "another change of this supplier waits for approval: decide or withdraw it first";
        return Err(Reject::new(Reason::RevisionChanged, message).into());
    }
    let change = SupplierChange { requester: actor.by.to_string(), requested_time_ms: now_ms(), ..change };
    let (change_id, record) = (&change.change_id, change.encode_to_vec());
    connection
        .insert("supplier_request", columns! { change_id, supplier_id, is_pending: true, request_hash, record })?;
    let request = approvals::Request {
        subject: change_id.clone(),
        summary: format!("{}: {name}", title(change.kind())),
        link: address(&supplier_id),
        changes: change.changes.clone(),
        ..approvals::Request::default()
    };
    approvals::request(connection, &RULES, &request, &actor.by)?;
    if actor.may_decide && approvals::approves_alone(connection, &actor.by)? {
        decide(connection, &actor.by, change_id, Decision::Approve)?;
    }
    Ok(supplier_id)
}

/// The checked details of a request, with the state of the stored supplier.
fn entered(given: Option<&Supplier>, stored: &Supplier) -> Result<Supplier, Reject> {
    let details = checked(given.cloned().unwrap_or_default()).map_err(|reject| reject.within("supplier"))?;
    let Supplier { state, block_reason, merged_into, was_approved, version, .. } = stored.clone();
    Ok(Supplier { state, block_reason, merged_into, was_approved, version, ..details })
}

fn refuse_similar(connection: &Connection, supplier: &Supplier) -> Result<(), Stop> {
    // A name from old data is often there in several spellings, and one of them has to be completed first.
    let is_rival = |other: &Supplier| supplier.version == 0 || other.state() != State::Unapproved;
    let Some(other) = records::similar(connection, supplier)?.into_iter().find(is_rival) else { return Ok(()) };
    let (field, likeness) = if !other.vat_number.is_empty() && other.vat_number == supplier.vat_number {
        ("supplier.vat_number", "the same VAT number")
    } else {
        ("supplier.name", "a similar name")
    };
    let message = format!("{} has {likeness}: use that supplier, or confirm that this is another", other.name);
    Err(Reject::new(Reason::SupplierExists, message).field(field).into())
}

pub fn create(connection: &Connection, actor: &Actor, request: &CreateSupplierRequest) -> Result<Outcome, Stop> {
    once(connection, actor, &request.request_id, request, || {
        let blank = Supplier { state: State::Pending.into(), ..Supplier::default() };
        let mut supplier = entered(request.supplier.as_ref(), &blank)?;
        if supplier.supplier_id.is_empty() {
            supplier.supplier_id = records::free_id(connection, &supplier.name)?;
        }
        check_new_id(connection, &supplier.supplier_id)?;
        if !request.accept_similar {
            refuse_similar(connection, &supplier)?;
        }
        audit::record(connection, &actor.by, "supplier.create", &supplier.supplier_id)?;
        if !is_person(&actor.by) {
            return Ok(Step::Done(
                put(connection, Supplier { state: State::Unapproved.into(), ..supplier })?.supplier_id,
            ));
        }
        let changes = guarded_differences(&blank, &supplier);
        Ok(Step::propose(ChangeKind::Onboarding, put(connection, supplier)?, changes))
    })
}

fn check_new_id(connection: &Connection, id: &str) -> Result<(), Stop> {
    const FIELD: &str = "supplier.supplier_id";
    PartyId::check(id).map_err(|reject| reject.field(FIELD))?;
    if records::id_of(connection, id)?.is_some() {
        return Err(Reject::new(Reason::SupplierExists, format!("another supplier has the id {id}"))
            .field(FIELD)
            .into());
    }
    if connection.one::<i64, _>("SELECT count(*) FROM supplier", params![])? >= MAX_SUPPLIERS {
        return Err(
            Reject::new(Reason::TooManyDocuments, format!("there are {MAX_SUPPLIERS} suppliers already")).into()
        );
    }
    Ok(())
}

/// Stores the details that one person may change, and proposes the guarded ones.
pub fn update(connection: &Connection, actor: &Actor, request: &UpdateSupplierRequest) -> Result<Outcome, Stop> {
    once(connection, actor, &request.request_id, request, || {
        let Supplier { supplier_id: id, version, .. } = request.supplier.clone().unwrap_or_default();
        let stored = changeable(connection, &id)?;
        let wanted = entered(request.supplier.as_ref(), &stored)?;
        if wanted != stored && version != 0 && version != stored.version {
            let message = "somebody has changed this supplier meanwhile: open it again";
            return Err(Reject::new(Reason::RevisionChanged, message).field("supplier.version").into());
        }
        let is_onboarding =
            is_person(&actor.by) && stored.state() == State::Unapproved && pending(connection, &id)?.is_none();
        let has_new_identity = is_onboarding || wanted.name != stored.name || wanted.vat_number != stored.vat_number;
        if has_new_identity && !request.accept_similar {
            refuse_similar(connection, &wanted)?;
        }
        let immediate = with_guarded(wanted.clone(), &stored);
        if immediate != stored {
            log(connection, &actor.by, "supplier.change", &id, &differences(&stored, &immediate))?;
            put(connection, immediate.clone())?;
        }
        let (kind, before) = match (is_onboarding, immediate == wanted) {
            (true, _) => (ChangeKind::Onboarding, Supplier { name: stored.name.clone(), ..Supplier::default() }),
            (false, false) => (ChangeKind::Details, immediate),
            (false, true) => return Ok(Step::Done(id)),
        };
        let mut changes = guarded_differences(&before, &wanted);
        if !stored.currency_code.is_empty() && wanted.currency_code != stored.currency_code {
            changes.push(difference("Prices", &format!("In {}", stored.currency_code), "Deleted"));
        }
        Ok(Step::propose(kind, wanted, changes))
    })
}

pub fn block(connection: &Connection, by: &Principal, id: &str, reason: &str) -> Result<Supplier, Stop> {
    let (stored, reason) = (changeable(connection, id)?, reason.trim());
    short_text(reason, 200, "reason")?;
    if reason.is_empty() {
        return Err(Reject::new(Reason::MissingField, "a block needs a reason").field("reason").into());
    }
    // No earlier request may lift this block.
    let stored = match pending(connection, id)? {
        Some(change) => decide(connection, by, &change.change_id, Decision::Reject)?,
        None => stored,
    };
    if stored.block_reason == reason {
        return Ok(stored);
    }
    kit::restore_log::record(connection, BLOCKED, &(id, reason))?;
    log(connection, by, "supplier.block", id, &[difference("Reason", &stored.block_reason, reason)])?;
    Ok(put(connection, Supplier { state: State::Blocked.into(), block_reason: reason.to_owned(), ..stored })?)
}

pub fn unblock(connection: &Connection, actor: &Actor, request: &UnblockSupplierRequest) -> Result<Outcome, Stop> {
    once(connection, actor, &request.request_id, request, || {
        let stored = changeable(connection, &request.supplier_id)?;
        if stored.state() != State::Blocked {
            return Ok(Step::Done(stored.supplier_id));
        }
        let changes = vec![difference("Block", &stored.block_reason, "Lifted")];
        Ok(Step::propose(ChangeKind::Unblock, stored, changes))
    })
}

pub fn merge(connection: &Connection, actor: &Actor, request: &MergeSuppliersRequest) -> Result<Outcome, Stop> {
    once(connection, actor, &request.request_id, request, || {
        let stored = changeable(connection, &request.supplier_id)?;
        let survivor = survivor(connection, &stored, &request.into_supplier_id)?;
        let [from, into] = [&stored, &survivor].map(|one| format!("{} ({})", one.name, one.supplier_id));
        let mut changes = vec![difference("Orders, bills and payments", &from, &into)];
        if !stored.vat_number.is_empty() && stored.vat_number != survivor.vat_number {
            changes.push(difference("VAT number", &stored.vat_number, &survivor.vat_number));
        }
        Ok(Step::propose(ChangeKind::Merge, Supplier { merged_into: survivor.supplier_id, ..stored }, changes))
    })
}

/// The supplier that stays in a merge. A merge lifts no block, and loses no approval.
fn survivor(connection: &Connection, duplicate: &Supplier, id: &str) -> Result<Supplier, Stop> {
    const FIELD: &str = "into_supplier_id";
    let survivor = records::get(connection, id)?.ok_or_else(|| records::unknown(id).field(FIELD))?;
    let refusal = match (duplicate.state(), survivor.state()) {
        _ if id == duplicate.supplier_id => Reject::new(Reason::InvalidValue, "choose another supplier").field(FIELD),
        (State::Blocked, _) => wrong_state(duplicate).field("supplier_id"),
        (_, State::Active) | (State::Unapproved, State::Unapproved | State::Blocked) => return Ok(survivor),
        _ => wrong_state(&survivor).field(FIELD),
    };
    Err(refusal.into())
}

pub fn decide(connection: &Connection, by: &Principal, change_id: &str, decision: Decision) -> Result<Supplier, Stop> {
    RequestId::new(change_id).map_err(|reject| reject.field("change_id"))?;
    approvals::decide(connection, &RULES, change_id, decision, by)?;
    let record: Vec<u8> =
        connection.one("SELECT record FROM supplier_request WHERE change_id = ?1", params![change_id])?;
    let change: SupplierChange = kit::store::decode(&record)?;
    let decided = columns! { change_id, is_pending: false, record: Vec::<u8>::new() };
    connection.update("supplier_request", &["change_id"], decided)?;
    let proposed = change.proposed.clone().unwrap_or_default();
    let stored = existing(connection, &proposed.supplier_id)?;
    let supplier = match decision {
        Decision::Reject if stored.state() == State::Pending => Supplier { state: State::Unapproved.into(), ..stored },
        Decision::Reject => return Ok(stored),
        Decision::Approve | Decision::ApproveVersion(_) => {
            log(connection, by, "supplier.apply", &stored.supplier_id, &change.changes)?;
            if change.kind() == ChangeKind::Merge {
                log(connection, by, "supplier.apply", &proposed.merged_into, &change.changes)?;
            }
            apply(connection, change.kind(), stored, proposed)?
        }
    };
    Ok(put(connection, supplier)?)
}

/// Carries out an approved change, and returns the supplier to store.
fn apply(connection: &Connection, kind: ChangeKind, stored: Supplier, proposed: Supplier) -> Result<Supplier, Stop> {
    if proposed.currency_code != stored.currency_code {
        offers::hand_over(connection, &stored.supplier_id, &proposed)?;
    }
    Ok(match kind {
        ChangeKind::Onboarding => {
            Supplier { state: State::Active.into(), was_approved: true, ..with_guarded(stored, &proposed) }
        }
        ChangeKind::Details | ChangeKind::Unspecified => with_guarded(stored, &proposed),
        ChangeKind::Unblock => {
            let state = if stored.was_approved { State::Active } else { State::Unapproved };
            Supplier { state: state.into(), block_reason: String::new(), ..stored }
        }
        ChangeKind::Merge => {
            let survivor = survivor(connection, &stored, &proposed.merged_into)?;
            // Its waiting merge would carry this supplier's bills on to a third that nobody chose for them.
            if pending(connection, &survivor.supplier_id)?.is_some_and(|change| change.kind() == ChangeKind::Merge) {
                let message = format!("{} waits to be merged itself: decide that first", survivor.name);
                return Err(Reject::new(Reason::RevisionChanged, message).into());
            }
            let sql = "UPDATE supplier_reference SET supplier_id = ?2 WHERE supplier_id = ?1";
            connection.execute(sql, params![stored.supplier_id, survivor.supplier_id])?;
            offers::hand_over(connection, &stored.supplier_id, &survivor)?;
            put(connection, survivor)?;
            Supplier { state: State::Merged.into(), merged_into: proposed.merged_into, ..stored }
        }
    })
}

fn log(connection: &Connection, by: &Principal, action: &str, id: &str, all: &[FieldChange]) -> Result<(), StoreError> {
    let values: Vec<_> = all.iter().map(|one| (one.field.as_str(), &one.before as _, &one.after as _)).collect();
    audit::record_changes(connection, by, action, id, &values)
}

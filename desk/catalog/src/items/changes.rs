//! Stored changes, and the decisions about them. A change is never edited: an approval covers exactly its staged differences.

use std::sync::Arc;

use kit::Desk;
use kit::approvals::{self, Decision, Kind, Rules};
use kit::store::{Connection, Row, Stop, StoreError, audit, columns, params};
use kit::web::request::address;
use prost::Message as _;
use stockmesh_desk_core::items::Owner;
use stockmesh_office_proto::v1::{ProductChange, ProductChangeState, ProductOutcome, ProductOutcomeState};
use stockmesh_service::access::judge;
use stockmesh_service::principal::Credentials;
use stockmesh_types::{Principal, Reason, Reject, is_second_person};

use super::{DECIDE, SHOW_CHANGES, owners_of, publish};

const fn rules_named(name: &'static str) -> Rules {
    Rules {
        kind: Kind { name, read: SHOW_CHANGES, decide: DECIDE },
        field: "change_id",
        not_pending: Reason::StepTaken,
        rejects_alone: true,
        requested: "items.proposed",
        approved: "items.approved",
        rejected: "items.rejected",
    }
}

static MERCHANDISING: Rules = rules_named("item_change");
static LOGISTICS: Rules = rules_named("item_logistics_change");
static FINANCE: Rules = rules_named("item_finance_change");

/// A change has one approval for each owner that it waits for.
pub(super) fn rules(owner: Owner) -> &'static Rules {
    match owner {
        Owner::Merchandising => &MERCHANDISING,
        Owner::Logistics => &LOGISTICS,
        Owner::Finance => &FINANCE,
    }
}

/// The address of a change's page.
#[must_use]
pub fn change_address(change_id: &str) -> String {
    address("/items/change", &[("change", change_id)])
}

pub(super) fn read(row: &Row<'_>) -> Result<(i64, ProductChange), StoreError> {
    Ok((row.get("number")?, row.message("body")?))
}

/// A change with its number.
pub fn change(connection: &Connection, change_id: &str) -> Result<(i64, ProductChange), Stop> {
    let sql = "SELECT number, body FROM item_change WHERE change_id = ?1";
    let unknown = || Reject::new(Reason::UnknownDecision, "there is no such change of items").field("change_id");
    Ok(connection.optional_with(sql, params![change_id], read)?.ok_or_else(unknown)?)
}

pub(super) fn by_number(connection: &Connection, number: i64) -> Result<ProductChange, StoreError> {
    kit::store::decode(
        &connection.one::<Vec<u8>, _>("SELECT body FROM item_change WHERE number = ?1", params![number])?,
    )
}

pub(super) fn put(connection: &Connection, number: i64, change: &ProductChange) -> Result<(), StoreError> {
    connection.update(
        "item_change",
        &["number"],
        columns! { number, state: change.state, body: change.encode_to_vec() },
    )
}

/// Selects changes.
#[derive(Clone, Debug, Default)]
pub struct ChangeFilter {
    /// Unspecified: every state.
    pub state: ProductChangeState,
    /// Empty: every product.
    pub product_id: String,
    /// Only changes with a lower number.
    pub before: Option<i64>,
}

/// Changes with their numbers, the latest first.
pub fn changes(
    connection: &Connection,
    filter: &ChangeFilter,
    limit: usize,
) -> Result<Vec<(i64, ProductChange)>, StoreError> {
    let (state, before) = (i32::from(filter.state), filter.before.unwrap_or(i64::MAX));
    if !filter.product_id.is_empty() {
        let sql = "SELECT number, body FROM item_change WHERE number IN (SELECT number FROM item_change_row \
                   WHERE product_id = ?1) AND number < ?2 AND (?3 = 0 OR state = ?3) ORDER BY number DESC LIMIT ?4";
        connection.all_with(sql, params![filter.product_id, before, state, limit], read)
    } else if filter.state == ProductChangeState::Unspecified {
        let sql = "SELECT number, body FROM item_change WHERE number < ?1 ORDER BY number DESC LIMIT ?2";
        connection.all_with(sql, params![before, limit], read)
    } else {
        let sql = "SELECT number, body FROM item_change WHERE state = ?1 AND number < ?2 ORDER BY number DESC LIMIT ?3";
        connection.all_with(sql, params![state, before, limit], read)
    }
}

/// The products of a change in a state (unspecified: any), after a position.
pub fn outcomes(
    connection: &Connection,
    number: i64,
    state: ProductOutcomeState,
    after: Option<u32>,
    limit: usize,
) -> Result<Vec<ProductOutcome>, StoreError> {
    let after = after.map_or(-1, i64::from);
    if state == ProductOutcomeState::Unspecified {
        let sql = "SELECT outcome FROM item_change_row WHERE number = ?1 AND place > ?2 ORDER BY place LIMIT ?3";
        return connection.all_with(sql, params![number, after, limit], |row| row.message("outcome"));
    }
    let sql = "SELECT outcome FROM item_change_row INDEXED BY item_change_row_by_state \
               WHERE number = ?1 AND state = ?2 AND place > ?3 ORDER BY place LIMIT ?4";
    connection.all_with(sql, params![number, i32::from(state), after, limit], |row| row.message("outcome"))
}

pub(super) fn is_any_staging(connection: &Connection) -> Result<bool, StoreError> {
    connection.exists("SELECT 1 FROM item_change WHERE state = ?1", params![i32::from(ProductChangeState::Staging)])
}

/// Deletes the changes whose staging a crash has cut short. Nobody was told of them, and a repeated request stages them anew.
pub(super) fn drop_half_staged(connection: &Connection) -> Result<(), StoreError> {
    let staging = i32::from(ProductChangeState::Staging);
    let sql = "DELETE FROM item_change_row WHERE number IN (SELECT number FROM item_change WHERE state = ?1)";
    connection.execute(sql, params![staging])?;
    connection.execute("DELETE FROM item_change WHERE state = ?1", params![staging])
}

fn awaited(change: &ProductChange) -> Vec<Owner> {
    Owner::ALL.into_iter().filter(|owner| change.awaited_owners.iter().any(|word| word == owner.word())).collect()
}

fn is_second(first: &str, by: &Principal) -> bool {
    is_second_person(&Principal::parse(first).unwrap_or_else(Principal::insecure), by)
}

/// The owners for whom a caller may approve a change now, or the refusal.
pub fn may_approve(
    connection: &Connection,
    change: &ProductChange,
    credentials: &Credentials,
) -> Result<Vec<Owner>, Stop> {
    let refuse = |reason, message: String| Err(Stop::from(Reject::new(reason, message).field("change_id")));
    let (by, mut own) = (credentials.caller.principal(), owners_of(credentials));
    own.retain(|owner| awaited(change).contains(owner));
    if change.state() != ProductChangeState::Waiting {
        refuse(Reason::StepTaken, "the change does not wait for approval".to_owned())
    } else if own.is_empty() {
        refuse(Reason::NotAllowed, format!("the change waits for {}", change.awaited_owners.join(" and ")))
    } else if change.authors.iter().all(|author| is_second(author, by)) || approvals::approves_alone(connection, by)? {
        Ok(own)
    } else {
        refuse(Reason::SamePerson, "a person who wrote no part of the change must approve it".to_owned())
    }
}

pub(super) fn approve(
    connection: &Connection,
    change: &mut ProductChange,
    credentials: &Credentials,
) -> Result<(), Stop> {
    let by = credentials.caller.principal();
    for owner in may_approve(connection, change, credentials)? {
        approvals::decide(connection, rules(owner), &change.change_id, Decision::Approve, by)?;
        change.awaited_owners.retain(|word| word != owner.word());
    }
    change.deciders.push(by.to_string());
    if change.awaited_owners.is_empty() {
        change.state = ProductChangeState::Scheduled.into();
    }
    Ok(())
}

/// Its requester withdraws a change. An awaited owner rejects it, and so may any merchandiser.
fn reject(connection: &Connection, change: &mut ProductChange, credentials: &Credentials) -> Result<(), Stop> {
    let refuse = |reason, message: &str| Err(Stop::from(Reject::new(reason, message).field("change_id")));
    let (by, waits_for) = (credentials.caller.principal(), awaited(change));
    if !matches!(change.state(), ProductChangeState::Waiting | ProductChangeState::Scheduled) {
        return refuse(Reason::StepTaken, "the change has begun, or has ended");
    }
    let is_own = change.requester == by.to_string();
    let is_owner =
        owners_of(credentials).iter().any(|owner| *owner == Owner::Merchandising || waits_for.contains(owner));
    if !is_own && !is_owner {
        return refuse(
            Reason::NotAllowed,
            "only the person who asked for a change, its approver or a merchandiser can stop it",
        );
    }
    for owner in &waits_for {
        approvals::decide(connection, rules(*owner), &change.change_id, Decision::Reject, by)?;
    }
    if waits_for.is_empty() {
        audit::record(connection, by, "items.rejected", &change.change_id)?;
    }
    change.state = i32::from(if is_own { ProductChangeState::Withdrawn } else { ProductChangeState::Rejected });
    change.awaited_owners.clear();
    change.deciders.push(by.to_string());
    Ok(())
}

pub(super) fn record_decision(
    connection: &Connection,
    change_id: &str,
    approves: bool,
    credentials: &Credentials,
) -> Result<ProductChange, Stop> {
    let (number, mut change) = change(connection, change_id)?;
    if approves {
        approve(connection, &mut change, credentials)?;
    } else {
        reject(connection, &mut change, credentials)?;
    }
    put(connection, number, &change)?;
    Ok(change)
}

/// Approves, rejects or withdraws a change. A small change that need not wait any longer is usually done on return.
pub async fn decide(
    desk: &Arc<Desk>,
    credentials: &Credentials,
    change_id: &str,
    approves: bool,
) -> Result<ProductChange, Reject> {
    judge(DECIDE, credentials)?;
    let (change_id, credentials) = (change_id.to_owned(), credentials.clone());
    let change =
        desk.writer.run(move |connection| record_decision(connection, &change_id, approves, &credentials)).await?;
    publish::settle(desk, change).await
}

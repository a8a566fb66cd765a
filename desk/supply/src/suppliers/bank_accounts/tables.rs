//! Tables of bank accounts, and what other capabilities ask of them.

use kit::store::{Connection, Row, StoreError, columns, params};
use prost::Message;
use stockmesh_desk_core::bank_accounts::{iban, is_same, number};
use stockmesh_office_proto::v1::{BankAccountChange, BankAccountState};
use stockmesh_proto::feed::v1::BankDetails;

pub(super) const MIGRATIONS: &[&str] = &["
-- Every account that was entered for a supplier.
CREATE TABLE bank_account (
    change_id TEXT PRIMARY KEY,
    supplier_id TEXT NOT NULL,
    state INTEGER NOT NULL,            -- stockmesh.office.v1.BankAccountState
    number TEXT NOT NULL,              -- IBAN, or bank code and account number
    is_unverified INTEGER NOT NULL,    -- approved, and not yet checked with the supplier
    requested_ms INTEGER NOT NULL,
    record BLOB NOT NULL               -- stockmesh.office.v1.BankAccountChange
) STRICT;
CREATE INDEX bank_account_of_supplier ON bank_account (supplier_id, requested_ms);
CREATE INDEX bank_account_by_number ON bank_account (number);
CREATE INDEX bank_account_by_time ON bank_account (requested_ms, change_id);
CREATE INDEX bank_account_unverified ON bank_account (requested_ms) WHERE is_unverified = 1;

-- Finance services that take reports of suppliers.
CREATE TABLE payee_subscriber (
    destination TEXT PRIMARY KEY,
    changed INTEGER NOT NULL           -- last change of suppliers that was reported
) STRICT, WITHOUT ROWID;

-- The last report of each supplier.
CREATE TABLE payee_report (
    supplier_id TEXT NOT NULL,
    destination TEXT NOT NULL,
    fact BLOB NOT NULL,                -- stockmesh.feed.v1.SupplierRecorded
    is_stale INTEGER NOT NULL,         -- the account has changed since
    PRIMARY KEY (supplier_id, destination)
) STRICT, WITHOUT ROWID;
CREATE INDEX payee_report_stale ON payee_report (destination) WHERE is_stale = 1;
"];

const MAX_HISTORY: usize = 100;

pub(super) fn record(row: &Row<'_>) -> Result<BankAccountChange, StoreError> {
    row.message("record")
}

pub(super) fn details(change: &BankAccountChange) -> BankDetails {
    change.account.clone().unwrap_or_default()
}

pub(super) fn put(connection: &Connection, change: &BankAccountChange) -> Result<(), StoreError> {
    let BankAccountChange { change_id, supplier_id, state, requested_time_ms, .. } = change;
    let is_unverified = change.state() == BankAccountState::Approved && change.verified_by.is_empty();
    let (number, record) = (number(&details(change)), change.encode_to_vec());
    let row =
        columns! { change_id, supplier_id, state, number, is_unverified, requested_ms: requested_time_ms, record };
    connection.upsert("bank_account", &["change_id"], row)?;
    connection.execute("UPDATE payee_report SET is_stale = 1 WHERE supplier_id = ?1", params![supplier_id])
}

pub(super) fn find(connection: &Connection, change_id: &str) -> Result<Option<BankAccountChange>, StoreError> {
    connection.optional_with("SELECT record FROM bank_account WHERE change_id = ?1", params![change_id], record)
}

/// Newest first.
pub(super) fn history(connection: &Connection, supplier_id: &str) -> Result<Vec<BankAccountChange>, StoreError> {
    let sql = "SELECT record FROM bank_account WHERE supplier_id = ?1 ORDER BY requested_ms DESC LIMIT ?2";
    connection.all_with(sql, params![supplier_id, MAX_HISTORY], record)
}

/// A supplier has at most one pending account, and one approved account.
pub(super) fn in_state(
    connection: &Connection,
    supplier_id: &str,
    state: BankAccountState,
) -> Result<Option<BankAccountChange>, StoreError> {
    let sql = "SELECT record FROM bank_account WHERE supplier_id = ?1 AND state = ?2";
    connection.optional_with(sql, params![supplier_id, i32::from(state)], record)
}

/// The approved account, with its approval.
pub fn in_use(connection: &Connection, supplier_id: &str) -> Result<Option<BankAccountChange>, StoreError> {
    in_state(connection, supplier_id, BankAccountState::Approved)
}

pub fn approved(connection: &Connection, supplier_id: &str) -> Result<Option<BankDetails>, StoreError> {
    Ok(in_use(connection, supplier_id)?.and_then(|change| change.account))
}

/// Whether a supplier has ever confirmed an account with this number.
pub fn was_verified(connection: &Connection, account: &BankDetails) -> Result<bool, StoreError> {
    let sql = "SELECT record FROM bank_account WHERE number = ?1";
    let changes: Vec<BankAccountChange> = connection.all_with(sql, params![number(account)], record)?;
    Ok(changes.iter().any(|change| !change.verified_by.is_empty()))
}

/// Some of the suppliers whose approved account has this number. Merged suppliers don't count.
pub(super) fn holders(connection: &Connection, number: &str) -> Result<Vec<String>, StoreError> {
    let sql = "SELECT account.supplier_id FROM bank_account AS account WHERE number = ?1 AND state = ?2 AND EXISTS \
               (SELECT 1 FROM supplier_reference WHERE reference = account.supplier_id AND supplier_id = reference) LIMIT 5";
    connection.all(sql, params![number, i32::from(BankAccountState::Approved)])
}

/// The only supplier with this approved IBAN. Suppliers that bill through one factor share theirs.
pub fn supplier_with_iban(connection: &Connection, stated: &str) -> Result<Option<String>, StoreError> {
    let Ok(iban) = iban(stated) else { return Ok(None) };
    let mut found = holders(connection, &iban)?;
    Ok(found.pop().filter(|_| found.is_empty()))
}

/// An invoice's account against the approved one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Comparison {
    Same,
    Different,
    NoAccount,
}

pub fn compare(connection: &Connection, supplier_id: &str, stated: &str) -> Result<Comparison, StoreError> {
    Ok(match approved(connection, supplier_id)? {
        None => Comparison::NoAccount,
        Some(account) if is_same(&account, stated) => Comparison::Same,
        Some(_) => Comparison::Different,
    })
}

//! The table `[approvals]` of the settings file.

use serde::Deserialize;
use stockmesh_service::access::approvals::ApprovalSettings;
use stockmesh_service::principal::Credentials;
use stockmesh_types::{Principal, PrincipalKind, is_person};

use crate::store::{Connection, StoreError, params};

const OWNER_DECIDES: &str = "owner_decides";
const OWNERS_APPOINT: &str = "owners_appoint";

/// Settings of all approvals that the desk keeps.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Settings {
    /// The business has one person: approvals are recorded, and don't wait for a second one.
    pub one_person: bool,
    /// An owner's changes don't wait, and those of staff wait for an owner.
    pub owner_decides: bool,
    /// Only owners change the accounts of people who approve. Otherwise an operator could make their own second person.
    pub owners_appoint: bool,
}

impl Settings {
    /// Puts the settings into force, and returns whether that changed them. Called at each start.
    pub fn store(&self, connection: &Connection) -> Result<bool, StoreError> {
        let mut changed = if self.one_person {
            connection
                .execute_count("INSERT INTO approval_one_person (id) VALUES (1) ON CONFLICT DO NOTHING", params![])?
        } else {
            connection.execute_count("DELETE FROM approval_one_person", params![])?
        };
        for (name, is_on) in [(OWNER_DECIDES, self.owner_decides), (OWNERS_APPOINT, self.owners_appoint)] {
            let sql = if is_on {
                "INSERT INTO approval_setting (name) VALUES (?1) ON CONFLICT DO NOTHING"
            } else {
                "DELETE FROM approval_setting WHERE name = ?1"
            };
            changed += connection.execute_count(sql, params![name])?;
        }
        Ok(changed > 0)
    }

    /// Whether this caller is an owner who needs no second person, here and at the other services.
    #[must_use]
    pub fn decides_alone(&self, credentials: &Credentials) -> bool {
        ApprovalSettings { one_person: self.one_person, owner_decides: self.owner_decides }.decides_alone(credentials)
    }
}

fn is_on(connection: &Connection, name: &str) -> Result<bool, StoreError> {
    connection.exists("SELECT 1 FROM approval_setting WHERE name = ?1", params![name])
}

/// Reads the accounts of the capability `people`, because deferred work knows only its author's name.
fn is_owner(connection: &Connection, by: &Principal) -> Result<bool, StoreError> {
    let sql = "SELECT 1 FROM account WHERE name = ?1 AND closed = 0 AND ' ' || roles || ' ' LIKE '% owner %'";
    Ok(by.kind == PrincipalKind::User && connection.exists(sql, params![by.id])?)
}

/// Whether the business has one person.
pub fn has_one_person(connection: &Connection) -> Result<bool, StoreError> {
    connection.exists("SELECT 1 FROM approval_one_person", params![])
}

/// Whether only owners change the accounts of people who approve.
pub fn owners_appoint(connection: &Connection) -> Result<bool, StoreError> {
    is_on(connection, OWNERS_APPOINT)
}

/// Whether this caller may approve their own requests. A capability then decides right after its request, if the caller has the role to.
pub fn approves_alone(connection: &Connection, by: &Principal) -> Result<bool, StoreError> {
    Ok(is_person(by)
        && (has_one_person(connection)? || (is_on(connection, OWNER_DECIDES)? && is_owner(connection, by)?)))
}

/// Whether this is an owner who needs no second person, also for a step that has no role of approvers.
pub fn is_deciding_owner(connection: &Connection, by: &Principal) -> Result<bool, StoreError> {
    Ok(is_owner(connection, by)? && approves_alone(connection, by)?)
}

/// Whether only owners approve, and this caller is none.
pub fn needs_owner(connection: &Connection, by: &Principal) -> Result<bool, StoreError> {
    Ok(is_on(connection, OWNER_DECIDES)? && !approves_alone(connection, by)?)
}

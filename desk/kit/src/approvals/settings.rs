//! The table `[approvals]` of the settings file.

use serde::Deserialize;
use stockmesh_types::{Principal, is_person};

use crate::store::{Connection, StoreError, params};

/// Settings of all approvals that the desk keeps.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Settings {
    /// The business has one person: approvals are recorded, and don't wait for a second one.
    pub one_person: bool,
}

impl Settings {
    /// Puts the settings into force. Called at each start.
    pub fn store(&self, connection: &Connection) -> Result<(), StoreError> {
        if self.one_person {
            connection.execute("INSERT INTO approval_one_person (id) VALUES (1) ON CONFLICT DO NOTHING", params![])
        } else {
            connection.execute("DELETE FROM approval_one_person", params![])
        }
    }
}

/// Whether this caller may approve their own requests. A capability then decides right after its request, if the caller has the role to.
pub fn approves_alone(connection: &Connection, by: &Principal) -> Result<bool, StoreError> {
    Ok(is_person(by) && connection.exists("SELECT 1 FROM approval_one_person", params![])?)
}

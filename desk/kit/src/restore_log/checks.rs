//! The checks that a restore leaves to people.

use stockmesh_office_proto::v1::RestoreCheck;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Principal, Reason, Reject, is_person};

use crate::store::{Connection, Stop, StoreError, audit, columns, from_row, params};

/// Kind of the checks that come from [notes](super::note).
pub const SENT: &str = "sent";

from_row! { RestoreCheck { number, kind, text, time_ms } }

/// Asks for a check.
pub fn add(connection: &Connection, kind: &str, text: &str) -> Result<(), StoreError> {
    connection.insert("restore_check", columns! { kind, text, time_ms: now_ms() })
}

/// Asks for checks of mails that a restored desk holds back, because they may have gone out.
pub fn add_unsure(connection: &Connection, what: &str, names: &[String]) -> Result<(), StoreError> {
    let advice = format!("{what} may not have gone out. Send those that are missing");
    names
        .chunks(super::replay::NAMED)
        .try_for_each(|some| add(connection, SENT, &format!("{advice}: {}", some.join(", "))))
}

/// The checks that nobody has made, oldest first.
pub fn open(connection: &Connection, limit: usize) -> Result<Vec<RestoreCheck>, StoreError> {
    connection.all("SELECT * FROM restore_check WHERE checked_by = '' ORDER BY number LIMIT ?1", params![limit])
}

/// Whether a check of this kind is open.
pub fn is_open(connection: &Connection, kind: &str) -> Result<bool, StoreError> {
    connection.exists("SELECT 1 FROM restore_check WHERE checked_by = '' AND kind = ?1", params![kind])
}

/// Records that a person has made a check. A repeat changes nothing.
pub fn confirm(connection: &Connection, number: u64, by: &Principal) -> Result<(), Stop> {
    if !is_person(by) {
        return Err(Reject::new(Reason::NotAllowed, "only a person can make a check").into());
    }
    let check: Option<RestoreCheck> =
        connection.optional("SELECT * FROM restore_check WHERE number = ?1", params![number])?;
    let check = check.ok_or_else(|| Reject::new(Reason::InvalidValue, "there is no such check").field("number"))?;
    let sql = "UPDATE restore_check SET checked_by = ?2 WHERE number = ?1 AND checked_by = ''";
    if connection.execute_count(sql, params![number, by.to_string()])? > 0 {
        audit::record_changes(connection, by, "restore.checked", "", &[("check", &"", &check.text)])?;
    }
    Ok(())
}

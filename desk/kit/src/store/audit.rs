//! The audit log of people's and systems' actions, written in the transaction of the action.
//!
//! An erasure does not reach the log, so it holds references and no personal data of customers.
//! Must not know: any kind of action.

use std::fmt::Display;

use stockmesh_office_proto::v1::{AuditEntry, FieldChange};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{DAY_MS, HOUR_MS, Principal};

use super::{Connection, StoreError, columns, from_row, numbering, params, to_json};

pub(super) const MIGRATION: &str = "
-- JSON: a list of [field, before, after].
ALTER TABLE action ADD COLUMN changes TEXT NOT NULL DEFAULT '[]';
-- Occurrences that a tallied entry stands for.
ALTER TABLE action ADD COLUMN times INTEGER NOT NULL DEFAULT 1;
CREATE INDEX action_by_time ON action (time_ms);
CREATE INDEX action_by_actor ON action (by, time_ms);
CREATE INDEX action_by_kind ON action (action, time_ms);
CREATE INDEX action_by_subject ON action (subject, time_ms);
";

/// Field of an entry whose value describes its subject, which is then only an id.
pub const SUMMARY: &str = "summary";
/// Time within which [`tally`] counts in one entry.
const TALLY_MS: i64 = HOUR_MS;
/// Age at which tallied entries are deleted.
const TALLY_KEPT_MS: i64 = 90 * DAY_MS;

from_row! { |row| AuditEntry { number, time_ms, by, action, subject, times, changes: changes(row.json("changes")?), subject_name: String::new() } }

fn changes(stored: Vec<[String; 3]>) -> Vec<FieldChange> {
    stored.into_iter().map(|[field, before, after]| FieldChange { field, before, after }).collect()
}

/// Logs an action. `subject` is a reference, never a name.
pub fn record(connection: &Connection, by: &Principal, action: &str, subject: &str) -> Result<(), StoreError> {
    record_at(connection, now_ms(), by, action, subject)
}

/// Logs an action with the values that it changed, each as `("minimum", &before, &after)`. Values that stay the same are left out.
pub fn record_changes(
    connection: &Connection,
    by: &Principal,
    action: &str,
    subject: &str,
    values: &[(&str, &dyn Display, &dyn Display)],
) -> Result<(), StoreError> {
    let texts = values.iter().map(|&(field, before, after)| [field.to_owned(), before.to_string(), after.to_string()]);
    let changed: Vec<[String; 3]> = texts.filter(|[_, before, after]| before != after).collect();
    let (time_ms, by, changes) = (now_ms(), by.to_string(), to_json(&changed)?);
    connection.insert("action", columns! { time_ms, by, action, subject, changes })
}

/// Logs an action with values as they are. `by`: `kind/id`.
pub fn record_values(
    connection: &Connection,
    time_ms: i64,
    by: &str,
    action: &str,
    subject: &str,
    values: &[FieldChange],
) -> Result<(), StoreError> {
    let changes: Vec<_> = values.iter().map(|FieldChange { field, before, after }| [field, before, after]).collect();
    connection.insert("action", columns! { time_ms, by, action, subject, changes: to_json(&changes)? })
}

/// Logs an action under the time that another record of it has.
pub fn record_at(
    connection: &Connection,
    time_ms: i64,
    by: &Principal,
    action: &str,
    subject: &str,
) -> Result<(), StoreError> {
    numbering::append(connection, "action", columns! { time_ms, by: by.to_string(), action, subject })
}

/// Logs an action whose actor is unknown, such as an earlier one that a restored file has lost. The desk's name is used.
pub fn record_again(connection: &Connection, time_ms: i64, action: &str, subject: &str) -> Result<(), StoreError> {
    let sql = "INSERT INTO action (time_ms, by, action, subject) SELECT ?1, 'desk/' || desk_id, ?2, ?3 FROM meta";
    connection.execute(sql, params![time_ms, action, subject])
}

/// Logs something that strangers can repeat at will. A subject gets one entry an hour, which is kept for 90 days. So the log stays bounded as long
/// as strangers don't choose the subject.
pub fn tally(connection: &Connection, time_ms: i64, action: &str, subject: &str) -> Result<(), StoreError> {
    let sql = "UPDATE action INDEXED BY action_by_kind SET times = times + 1 \
               WHERE action = ?1 AND time_ms > ?2 AND subject = ?3";
    if connection.execute_count(sql, params![action, time_ms - TALLY_MS, subject])? > 0 {
        return Ok(());
    }
    record_again(connection, time_ms, action, subject)?;
    prune_tally(connection, time_ms, action)
}

/// Deletes the entries of [`tally`] that are older than 90 days.
pub fn prune_tally(connection: &Connection, time_ms: i64, action: &str) -> Result<(), StoreError> {
    let sql = "DELETE FROM action INDEXED BY action_by_kind WHERE action = ?1 AND time_ms < ?2";
    connection.execute(sql, params![action, time_ms - TALLY_KEPT_MS])
}

/// Subjects of all actions of a kind, and when they were done.
pub fn subjects(connection: &Connection, action: &str) -> Result<Vec<(i64, String)>, StoreError> {
    let sql = "SELECT time_ms, subject FROM action INDEXED BY action_by_kind WHERE action = ?1 ORDER BY number";
    connection.all_with(sql, params![action], |row| Ok((row.get("time_ms")?, row.get("subject")?)))
}

/// Actions before a number, the latest first; `None`: from the end.
pub fn actions(connection: &Connection, before: Option<u64>, size: usize) -> Result<Vec<AuditEntry>, StoreError> {
    let sql = "SELECT * FROM action WHERE number < ?1 ORDER BY number DESC LIMIT ?2";
    connection.all(sql, params![before.unwrap_or(u64::MAX), size])
}

/// A selection of entries. An empty text matches all.
#[derive(Clone, Debug, Default)]
pub struct Filter {
    /// Actor, `kind/id`.
    pub by: String,
    /// Kind of action.
    pub action: String,
    /// The whole subject.
    pub subject: String,
    /// Earliest time.
    pub from_ms: i64,
    /// Only entries before this time and number; `None`: up to the latest.
    pub before: Option<(i64, u64)>,
}

/// Matching entries by time, the latest first.
pub fn find(connection: &Connection, filter: &Filter, size: usize) -> Result<Vec<AuditEntry>, StoreError> {
    let Filter { by, action, subject, from_ms, before } = filter;
    // A person has few entries. A system may have a million, all of a few kinds.
    let is_actor_rare = by.starts_with("user/") || action.is_empty();
    let index = if !subject.is_empty() {
        "INDEXED BY action_by_subject WHERE subject = ?1 AND"
    } else if !by.is_empty() && is_actor_rare {
        "INDEXED BY action_by_actor WHERE by = ?2 AND"
    } else if !action.is_empty() {
        "INDEXED BY action_by_kind WHERE action = ?3 AND"
    } else {
        "INDEXED BY action_by_time WHERE"
    };
    let sql = format!(
        "SELECT * FROM action {index} ?1 IN ('', subject) AND ?2 IN ('', by) AND ?3 IN ('', action) \
         AND time_ms BETWEEN ?4 AND ?5 AND (time_ms < ?5 OR number < ?6) ORDER BY time_ms DESC, number DESC LIMIT ?7"
    );
    let (until_ms, number) = before.unwrap_or((i64::MAX, 0));
    connection.all(&sql, params![subject, by, action, from_ms, until_ms, number, size])
}

/// Every kind of action in the log, in order. Reads one index entry for each.
pub fn kinds(connection: &Connection) -> Result<Vec<String>, StoreError> {
    let sql = "SELECT action FROM action INDEXED BY action_by_kind WHERE action > ?1 ORDER BY action LIMIT 1";
    let mut kinds: Vec<String> = Vec::new();
    loop {
        let last = kinds.last().cloned().unwrap_or_default();
        let next: Option<String> = connection.optional(sql, params![last])?;
        let Some(kind) = next else { return Ok(kinds) };
        kinds.push(kind);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{History, ROWS};

    fn all(connection: &Connection) -> Vec<AuditEntry> {
        find(connection, &Filter::default(), 100).unwrap()
    }

    #[test]
    fn only_values_that_differ_are_logged_as_changes() {
        let history = History::of(&[], "");
        let connection = history.open();
        let values: [(&str, &dyn Display, &dyn Display); 2] = [("minimum", &4, &10), ("site", &"leeds", &"leeds")];
        record_changes(&connection, &Principal::insecure(), "minimum.set", "MUG", &values).unwrap();
        let change = FieldChange { field: "minimum".into(), before: "4".into(), after: "10".into() };
        assert_eq!(all(&connection)[0].changes, [change]);
    }

    #[test]
    fn a_tally_takes_one_entry_an_hour_and_is_deleted_after_ninety_days() {
        let history = History::of(&[], "");
        let connection = history.open();
        record_at(&connection, 1, &Principal::insecure(), "signed_in", "ann").unwrap();
        for (time_ms, subject) in [(2, "ann"), (3, "ben"), (4, "ann"), (TALLY_MS + 1, "ann"), (TALLY_MS + 2, "ann")] {
            tally(&connection, time_ms, "failed", subject).unwrap();
        }
        let shown = || -> Vec<String> {
            all(&connection).iter().map(|entry| format!("{} {} {}", entry.action, entry.subject, entry.times)).collect()
        };
        assert_eq!(shown(), ["failed ann 1", "failed ben 1", "failed ann 3", "signed_in ann 1"]);
        tally(&connection, TALLY_KEPT_MS + 4, "failed", "cy").unwrap();
        assert_eq!(shown(), ["failed cy 1", "failed ann 1", "signed_in ann 1"]);
    }

    #[test]
    fn each_filter_reads_little_of_a_long_log() {
        let history = History::of(
            &[],
            "INSERT INTO action (time_ms, by, action, subject) SELECT n / 2, 'system/shop', 'order.placed', 'o-' || n FROM series;
             INSERT INTO action (time_ms, by, action, subject) VALUES (5, 'user/ann', 'signed_in', '');",
        );
        let numbers = |filter: Filter| -> Vec<u64> {
            history.little(|connection| find(connection, &filter, 2)).iter().map(|entry| entry.number).collect()
        };
        let of = |by: &str, action: &str, subject: &str| {
            numbers(Filter { by: by.into(), action: action.into(), subject: subject.into(), ..Filter::default() })
        };
        assert_eq!(of("", "", ""), [ROWS, ROWS - 1]);
        assert_eq!(of("system/shop", "order.placed", "o-7"), [7]);
        assert_eq!([of("user/ann", "", ""), of("", "signed_in", "")], [[ROWS + 1], [ROWS + 1]]);
        assert!(of("user/ann", "order.placed", "").is_empty() && of("system/shop", "signed_in", "").is_empty());
        assert_eq!(numbers(Filter { from_ms: 10, before: Some((10, 21)), ..Filter::default() }), [20]);
        assert_eq!(history.little(kinds), ["order.placed", "signed_in"]);
    }
}

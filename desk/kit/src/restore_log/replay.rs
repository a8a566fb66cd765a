//! At each start: compares the log with the store, and applies what a restore has lost.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_office_proto::v1::FieldChange;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{DAY_MS, Principal, PrincipalKind};

use super::files::{self, BOOKS_RESTORED, RESTORED, WHOLE};
use super::{Entry, NOTE, NUMBER, Origin, VOID, checks};
use crate::config::Config;
use crate::keys::Keys;
use crate::standby;
use crate::store::{Connection, Stop, StoreError, audit, columns, params, to_json};
use crate::web::locale::Locale;

/// The store keeps the entries of this time before its newest one. It covers clocks that step back.
pub(super) const OVERLAP_MS: i64 = DAY_MS;
/// Numbers that a gap skips, beside one for each of its seconds. So a second restore of the same backup skips beyond the first.
const SKIPPED: i64 = 1_000;
/// Subjects that a check names.
pub(super) const NAMED: usize = 50;

/// A capability's means to apply an entry again.
pub struct Replay<'a> {
    /// The transaction.
    pub connection: &'a Connection,
    /// Settings.
    pub config: &'a Config,
    /// Keys.
    pub keys: &'a Keys,
    /// The desk itself, for records that name an actor.
    pub by: Principal,
}

impl Replay<'_> {
    fn apply(&self, entry: &Entry) -> Result<(), StoreError> {
        if let Some((series, last)) = entry.of::<(String, i64)>(NUMBER) {
            let sql = "INSERT INTO number_series (series, last, skipped) VALUES (?1, ?2, 0) ON CONFLICT (series) \
                       DO UPDATE SET last = ?2 WHERE number_series.last < ?2";
            return self.connection.execute(sql, params![series, last]);
        }
        for capability in self.config.capabilities {
            let savepoint = self.connection.transaction()?;
            match capability.replay(self, entry) {
                Ok(()) => savepoint.commit()?,
                // The backup lacks the subject too.
                Err(Stop::Reject(reject)) => tracing::info!(kind = entry.kind, %reject, "an entry is not replayed"),
                Err(Stop::Fault(fault)) => return Err(fault),
            }
        }
        Ok(())
    }
}

/// Applies lost entries, and turns their notes into checks. `entries` are in the log's order.
fn replay(with: &Replay<'_>, entries: &[Entry]) -> Result<(), StoreError> {
    let mut notes = BTreeMap::<String, Vec<String>>::new();
    for entry in entries {
        entry.store(with.connection)?;
        match entry.of::<(String, String)>(NOTE) {
            Some((advice, subject)) => notes.entry(advice).or_default().push(subject),
            None => with.apply(entry)?,
        }
    }
    for (advice, mut subjects) in notes {
        subjects.dedup();
        let rest = subjects.split_off(subjects.len().min(NAMED)).len();
        let rest = if rest > 0 { format!(", and {rest} more") } else { String::new() };
        checks::add(with.connection, checks::SENT, &format!("{advice}: {}{rest}", subjects.join(", ")))?;
    }
    // The log has these steps already.
    with.connection.unlogged.take();
    Ok(())
}

fn in_words(config: &Config, time_ms: i64) -> String {
    let locale = Locale::new(config);
    format!("{}, {}", locale.day(&locale.date(time_ms)), locale.clock(time_ms))
}

/// Says what a restore without the whole log may have lost.
fn report_gap(with: &Replay<'_>, since_ms: i64, now_ms: i64) -> Result<(), StoreError> {
    with.connection.upsert("restore_gap", &["until_ms"], columns! { until_ms: now_ms, since_ms })?;
    let since = in_words(with.config, since_ms);
    let gap =
        FieldChange { field: "entries may be missing since".to_owned(), before: String::new(), after: since.clone() };
    audit::record_values(with.connection, now_ms, &with.by.to_string(), "desk.restored", "", &[gap])?;
    let text = format!(
        "Changes of items, prices, promotions, suppliers, purchase orders, customers, people, approvals and other settings since {since} may \
         be lost. Enter the missing ones again. People whose badge or PIN has changed since need a new one"
    );
    checks::add(with.connection, "office", &text)
}

/// Skips numbers and asks for checks, because steps since `known_ms` may be missing from the log.
fn assume_worst(with: &Replay<'_>, known_ms: i64) -> Result<(), StoreError> {
    let skipped = SKIPPED + (now_ms() - known_ms).max(0) / 1_000;
    with.connection.execute("UPDATE restore_state SET skipped = skipped + ?1", params![skipped])?;
    let since = in_words(with.config, known_ms);
    with.config.capabilities.iter().try_for_each(|capability| capability.assume_worst(with, &since))
}

/// Brings store and log into step.
pub(crate) fn recover(connection: &Connection, config: &Config, keys: &Keys) -> Result<(), StoreError> {
    let (dir, marker, now_ms) = (config.restore_log(), config.data_dir.join(RESTORED), now_ms());
    let (books_marker, transaction) = (config.data_dir.join(BOOKS_RESTORED), connection.transaction()?);
    let file_name = standby::file_name(connection)?;
    let known: Option<String> = connection.optional("SELECT file_name FROM restore_state", params![])?;
    let is_restored = known.as_ref().map_or_else(|| marker.exists(), |known| *known != file_name);
    let is_whole = known.is_some() && dir.join(WHOLE).exists();
    // PostgreSQL's point-in-time recovery leaves no marker, since any desk may start first.
    let sql = "SELECT copied_ms FROM take_over WHERE time_ms > (SELECT restored_ms FROM restore_state) \
               AND time_ms >= (SELECT coalesce(max(time_ms), 0) FROM action) ORDER BY number DESC";
    let recovered = connection.optional(sql, params![])?.filter(|_| connection.is_shared()).map(Origin::Until);
    let origin = files::origin(&config.data_dir).or(recovered).unwrap_or(Origin::Backup);
    let sql = "INSERT INTO restore_state (id, file_name, restored_ms, skipped) VALUES (1, ?1, ?2, 0) ON CONFLICT (id) \
               DO UPDATE SET file_name = ?1, restored_ms = ?2 WHERE restore_state.file_name <> ?1";
    connection.execute(sql, params![file_name, if is_restored { now_ms } else { 0 }])?;
    let restored_ms: i64 = connection.one("SELECT restored_ms FROM restore_state", params![])?;

    let newest =
        |table: &str| connection.one::<i64, _>(&format!("SELECT coalesce(max(time_ms), 0) FROM {table}"), params![]);
    let (acted_ms, from_ms) = (newest("action")?, newest("restore_entry")? - OVERLAP_MS);
    // The last action that is no replay is the nearest to a backup's time that the store knows.
    let sql = "SELECT time_ms FROM action WHERE by NOT LIKE 'desk/%' ORDER BY time_ms DESC LIMIT 1";
    let backed_up_ms = connection.optional(sql, params![])?.unwrap_or(acted_ms);
    let entries = files::read(&dir, from_ms)?;
    let void: BTreeSet<String> = entries.iter().filter_map(|entry| entry.of(VOID)).collect();
    let (mut lost, mut uncommitted) = (Vec::new(), Vec::new());
    for entry in entries.into_iter().filter(|entry| entry.kind != VOID && !void.contains(&entry.id)) {
        if connection.exists("SELECT 1 FROM restore_entry WHERE id = ?1", params![entry.id])? {
            continue;
        }
        // Each of several desks has a log of its own, and may start long after the first.
        if entry.time_ms <= restored_ms {
            lost.push(entry);
        } else {
            uncommitted.push(to_json(&Entry::new(VOID, &entry.id))?);
        }
    }
    let with = Replay { connection, config, keys, by: Principal { kind: PrincipalKind::Desk, id: config.id.clone() } };
    replay(&with, &lost)?;
    if is_restored {
        let since_ms = if let Origin::Until(time_ms) = origin { time_ms.max(backed_up_ms) } else { backed_up_ms };
        if origin == Origin::WholeLog {
            audit::record(connection, &with.by, "desk.restored", "")?;
        } else {
            report_gap(&with, since_ms, now_ms)?;
        }
        config.capabilities.iter().try_for_each(|capability| capability.restored(connection, origin))?;
        if !is_whole {
            assume_worst(&with, standby::noted_time(&books_marker).map_or(since_ms, |time_ms| time_ms.min(since_ms)))?;
        }
    }
    connection.execute("DELETE FROM restore_entry WHERE time_ms < ?1", params![from_ms])?;
    transaction.commit()?;

    // Only now: a start that fails earlier must find the gap again.
    files::touch(&dir, WHOLE, &[])?;
    if !uncommitted.is_empty() {
        files::append(&dir, now_ms, &uncommitted).map_err(files::io(&dir))?;
    }
    let markers = [marker, books_marker];
    markers.iter().filter(|file| file.exists()).try_for_each(|file| std::fs::remove_file(file).map_err(files::io(file)))
}

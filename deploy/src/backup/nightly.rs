//! The launcher's part: it takes backups when they are due or asked for, and reports how they stand.
//!
//! Each backup is a process of its own, so it neither blocks the launcher nor delays its stop.
//! Must not know: the content of a backup.

use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use stockmesh_office_proto::v1::BackupStatus;
use stockmesh_service::clock::now_ms;
use stockmesh_types::HOUR_MS;
use tokio::process::Command;

use super::key::RecoveryKey;
use super::policy::{Outcome, Policy};
use super::services::{found, hosted, run, text};
use super::storage::Storage;
use super::{PROGRAM, archive, log_copy, remove, service_logs, shown_time, upgrade};
use crate::folder::{self, Folder};
use crate::tell;

/// File that exists from the request for a backup to its end.
pub(super) const REQUEST: &str = "backup-request";
pub(super) const UNCONFIRMED: &str = "The recovery key is not confirmed. Without it, no backup opens once this machine is lost: \
    an owner writes it down and types it back in Settings, Backups.";
const POLL: Duration = Duration::from_secs(2);
/// Time between looks at the schedule, and before the first.
const SCHEDULE_MS: i64 = 60_000;
/// A day of 25 hours, and some retries.
const OVERDUE_MS: i64 = 30 * HOUR_MS;
/// A backup that takes longer has hung.
const TAKEN_WITHIN: Duration = Duration::from_secs(6 * 3_600);

/// Time and cause of a failure that could not be stored: a full disk is the likeliest cause of both.
static UNSAVED: Mutex<Option<(i64, String)>> = Mutex::new(None);

/// Since when, and why, a replica or a site can't write its log.
static UNWRITABLE: Mutex<Option<(i64, String)>> = Mutex::new(None);

fn outcome(folder: &Folder) -> Outcome {
    let stored = Outcome::read(folder);
    match UNSAVED.lock().unwrap_or_else(PoisonError::into_inner).clone() {
        Some((failure_ms, failure)) if failure_ms > stored.good_ms => Outcome { failure, failure_ms, ..stored },
        _ => stored,
    }
}

/// Asks the launcher for a backup. Requests merge until it has ended.
pub(crate) fn request(folder: &Folder) -> anyhow::Result<()> {
    folder::write(&folder.root().join(REQUEST), "")
}

/// Takes backups while the services run. Returns only for an upgrade, with the new program.
pub(crate) async fn attend(folder: &Folder) -> PathBuf {
    tokio::select! {
        program = take_when_due(folder) => program,
        never = log_copy::follow(folder) => match never {},
    }
}

async fn take_when_due(folder: &Folder) -> PathBuf {
    let stored = Outcome::read(folder);
    // Otherwise owners would download the earlier release's plain backup until tomorrow.
    let renewed = if archive::is_plain(stored.file.as_ref()) { request(folder) } else { Ok(()) };
    let begun = if stored.covered_ms() == 0 { Outcome { since_ms: now_ms(), ..stored }.save(folder) } else { Ok(()) };
    // That tells a waiting `stockmesh upgrade` that the services have started.
    if let Err(error) = remove(&folder.root().join(upgrade::REQUEST)).and(begun).and(renewed) {
        tell(format!("{error:#}"));
    }
    let (asked, mut looked_ms) = (folder.root().join(REQUEST), now_ms());
    loop {
        tokio::time::sleep(POLL).await;
        if let Some(program) = upgrade::requested(folder).await {
            return program;
        }
        let is_time = (now_ms() - looked_ms).abs() >= SCHEDULE_MS;
        if is_time {
            looked_ms = now_ms();
            let why = service_logs::unwritable(folder);
            let mut known = UNWRITABLE.lock().unwrap_or_else(PoisonError::into_inner);
            *known = why.map(|why| (known.as_ref().map_or(looked_ms, |(since_ms, _)| *since_ms), why));
        }
        if asked.exists() || (is_time && is_due(folder, looked_ms)) {
            // The file only shows that a backup runs. On a full disk the backup's own error says more.
            let _ = request(folder);
            back_up(folder).await;
            if let Err(error) = remove(&asked) {
                tell(format!("{error:#}"));
                tokio::time::sleep(Duration::from_secs(3_600)).await;
            }
        }
    }
}

fn is_due(folder: &Folder, now_ms: i64) -> bool {
    // With faulty settings the backup fails, and so reports them.
    let (policy, outcome) = (Policy::read(folder).unwrap_or_default(), outcome(folder));
    let processes = found(folder).unwrap_or_default();
    let zone = processes
        .iter()
        .find_map(|one| text(one, "pages.time_zone").or(hosted(one, "time_zone").and_then(toml::Value::as_str)));
    let is_unsent = outcome.stored_ms < outcome.good_ms && Storage::read(folder).is_ok_and(|storage| storage.is_some());
    let is_old = outcome.covered_ms() < policy.last_due_ms(zone.unwrap_or_default(), now_ms)
        || service_logs::has_gap_since(folder, outcome.good_ms, now_ms);
    (is_unsent || (policy.nightly && is_old)) && now_ms - outcome.failure_ms >= HOUR_MS
}

async fn back_up(folder: &Folder) {
    let mut command = Command::new(PROGRAM);
    command.arg("backup").arg("--data").arg(folder.root());
    let failure = match tokio::time::timeout(TAKEN_WITHIN, run(&mut command)).await {
        Ok(Ok(said)) => return said.lines().for_each(tell),
        Ok(Err(error)) => format!("{error:#}"),
        Err(_) => "it did not end within six hours".to_owned(),
    };
    tell(format!("The backup failed: {failure}"));
    let outcome = Outcome { failure, failure_ms: now_ms(), ..Outcome::read(folder) };
    let unsaved = outcome.save(folder).is_err().then_some((outcome.failure_ms, outcome.failure));
    *UNSAVED.lock().unwrap_or_else(PoisonError::into_inner) = unsaved;
}

/// State of the backups of a folder.
pub(crate) fn status(folder: &Folder) -> BackupStatus {
    let mut outcome = outcome(folder);
    let policy = Policy::read(folder).unwrap_or_else(|error| {
        outcome.failure = format!("{error:#}");
        Policy::default()
    });
    let (covered_ms, mut copies) = (outcome.covered_ms(), log_copy::status());
    if let Some(unwritable) = UNWRITABLE.lock().unwrap_or_else(PoisonError::into_inner).clone() {
        (copies.failure_ms, copies.failure) = unwritable;
    }
    let storage = Storage::read(folder).ok().flatten();
    BackupStatus {
        key_confirmed: RecoveryKey::read(folder).ok().flatten().is_some_and(|key| key.unconfirmed_since_ms.is_none()),
        folder_has_passphrase: policy.passphrase_file.is_some(),
        storage_has_passphrase: storage.as_ref().is_some_and(|storage| storage.passphrase.is_some()),
        storage: storage.map(Storage::without_secrets),
        stored_time_ms: outcome.stored_ms,
        log_copied_time_ms: copies.copied_ms,
        copy_failure: copies.failure,
        copy_failure_time_ms: copies.failure_ms,
        nightly: policy.nightly,
        hour: policy.hour.into(),
        keep_days: policy.keep_days.into(),
        folder: policy.dir(folder).display().to_string(),
        same_disk: policy.is_on_same_disk(folder),
        encrypted: true,
        running: folder.root().join(REQUEST).exists(),
        good_time_ms: outcome.good_ms,
        good_file: outcome.file,
        good_bytes: outcome.bytes,
        failure: outcome.failure,
        failure_time_ms: outcome.failure_ms,
        overdue: policy.nightly && covered_ms > 0 && now_ms() - covered_ms > OVERDUE_MS,
    }
}

/// Prints the state of the backups, and returns whether it is well.
pub(crate) fn report(status: &BackupStatus) -> bool {
    match status.good_time_ms {
        0 => tell(format!("No backup has been written to {} yet.", status.folder)),
        time_ms => tell(format!("Last good backup: {}, {}", shown_time(time_ms), status.good_file)),
    }
    if let Some(storage) = status.storage.as_ref().filter(|_| status.stored_time_ms > 0) {
        tell(format!("Last backup in the storage: {}, {}", shown_time(status.stored_time_ms), storage.url));
    }
    if !status.copy_failure.is_empty() {
        tell(format!("The restore log is not being copied: {}", status.copy_failure));
    }
    if !status.key_confirmed {
        tell(UNCONFIRMED);
    }
    if !status.nightly {
        tell("Nightly backups are off.");
    } else if status.same_disk && status.stored_time_ms == 0 {
        tell(
            "Backups are on the business's own disk, so they are no protection against its loss. Set up off-site backups in Settings, Backups.",
        );
    }
    problem(status).map(tell).is_none()
}

pub(crate) fn problem(status: &BackupStatus) -> Option<String> {
    if status.failure.is_empty() {
        return status.overdue.then(|| "The nightly backup is overdue.".to_owned());
    }
    Some(format!("The last backup failed: {}", status.failure))
}

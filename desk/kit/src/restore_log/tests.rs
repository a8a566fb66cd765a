//! A desk's file that is backed up, changed and restored.

use std::path::Path;

use super::*;
use crate::config::Config;
use crate::keys::Keys;
use crate::store::{FILE_NAME, Stop, Store, backup, restore};
use crate::testing::config_of;

struct Office {
    config: Config,
    store: Store,
}

impl Office {
    fn start(dir: &Path) -> Self {
        let config = config_of(&format!("listen = \"127.0.0.1:0\"\ndata_dir = {:?}\n", dir.join("data")), &[]);
        let store = Store::of(&config).unwrap();
        recover(store.connection(), &config, &Keys::open(&config.key_file()).unwrap()).unwrap();
        Self { config, store }
    }

    fn write<T>(&self, is_committed: bool, work: impl FnOnce(&Connection) -> Result<T, StoreError>) -> T {
        let transaction = self.store.connection().transaction().unwrap();
        let outcome = work(&transaction).unwrap();
        flush(&transaction, Some(&self.config.restore_log())).map_err(|stop: Stop| format!("{stop:?}")).unwrap();
        if is_committed {
            transaction.commit().unwrap();
        }
        outcome
    }

    fn draw(&self) -> i64 {
        self.write(true, |connection| draw(connection, "order", 1_000))
    }

    fn checks(&self) -> Vec<String> {
        checks::open(self.store.connection(), 10)
            .unwrap()
            .into_iter()
            .filter(|check| check.kind != "office")
            .map(|check| check.text)
            .collect()
    }

    fn restored(self, dir: &Path, keeps_log: bool) -> Self {
        let Self { config, store } = self;
        drop(store);
        std::fs::remove_file(config.data_dir.join(FILE_NAME)).unwrap();
        if !keeps_log {
            std::fs::remove_dir_all(config.restore_log()).unwrap();
        }
        restore(&dir.join("backup"), &config.data_dir).unwrap();
        Self::start(dir)
    }
}

fn backed_up(dir: &Path) -> Office {
    let office = Office::start(dir);
    assert_eq!(office.draw(), 1_001);
    backup(&office.config.data_dir, &dir.join("backup")).unwrap();
    office
}

#[test]
fn with_the_log_numbers_go_on_and_notes_become_one_check() {
    let dir = tempfile::tempdir().unwrap();
    let mut office = backed_up(dir.path());
    for subject in ["PO-1", "PO-2"] {
        office.write(true, |connection| note(connection, "Ask the supplier", subject));
    }
    for expected in [1_002, 1_003, 1_004] {
        assert_eq!(office.draw(), expected);
        office = office.restored(dir.path(), true);
        assert_eq!(office.checks(), ["Ask the supplier: PO-1, PO-2"]);
    }
    drop(office);
    assert_eq!(Office::start(dir.path()).checks().len(), 1, "a start replays nothing again");
}

#[test]
fn without_the_log_numbers_skip_ahead_once() {
    let dir = tempfile::tempdir().unwrap();
    let office = backed_up(dir.path());
    let lost = office.draw();
    let office = office.restored(dir.path(), false);
    let first = office.draw();
    assert!(first >= lost + 1_000, "{first}");
    assert_eq!(office.draw(), first + 1);
}

#[test]
fn a_step_that_a_crash_kept_from_its_commit_is_never_replayed() {
    let dir = tempfile::tempdir().unwrap();
    let office = backed_up(dir.path());
    office.write(false, |connection| note(connection, "Ask the supplier", "PO-1"));
    drop(office);
    let office = Office::start(dir.path());
    assert!(office.checks().is_empty());
    assert!(office.restored(dir.path(), true).checks().is_empty());
}

#[test]
fn numbers_of_another_desk_survive_in_this_log() {
    let dir = tempfile::tempdir().unwrap();
    let office = backed_up(dir.path());
    let (connection, log) = (office.store.connection(), office.config.restore_log());
    let mut copied = None;
    let mut last = 0;
    for _ in 0..2 {
        // Another desk's entry is in the store, and in no file here.
        draw(connection, "order", 1_000).unwrap();
        connection.unlogged.take();
        office.draw();
        last = draw(connection, "order", 1_000).unwrap();
        connection.unlogged.take();
        copied = Some(mirror::copy(connection, &log, copied).unwrap());
    }
    assert_eq!(office.restored(dir.path(), true).draw(), last + 1);
}

#[test]
fn a_late_copy_of_the_mirror_keeps_the_order() {
    let dir = tempfile::tempdir().unwrap();
    let line = |time_ms| to_json(&Entry { time_ms, id: format!("id-{time_ms}"), ..Entry::new("step", &()) }).unwrap();
    let times = || files::read(dir.path(), 0).unwrap().iter().map(|entry| entry.time_ms).collect::<Vec<_>>();
    files::append(dir.path(), 3, &[line(2), line(3), line(1), line(2)]).unwrap();
    assert_eq!(times(), [1, 2, 3]);
}

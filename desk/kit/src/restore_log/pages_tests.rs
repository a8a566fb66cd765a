//! A desk's writer with its recorder, whose file is lost.

use std::fs::{self, OpenOptions};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::pages::{ROUNDS, generations, path_of};
use super::*;
use crate::config::Config;
use crate::keys::Keys;
use crate::standby::{Capture, Changes};
use crate::store::{LocalError, Store, backup, lists, open_reader, restore_with_log};
use crate::testing::config_of;
use crate::writer::{self, Writer};

struct Office {
    dir: tempfile::TempDir,
    config: Config,
    trouble: LastFailure,
}

async fn run(writer: &Writer, sql: impl Into<String>) {
    let sql = sql.into();
    writer.run(move |connection| Ok(connection.execute_batch(&sql)?)).await.unwrap();
}

impl Office {
    /// Has an empty table, and a backup of it.
    fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let [data, key, erased] = ["data", "key", "erased.txt"].map(|name| dir.path().join(name));
        let text =
            format!("listen = \"127.0.0.1:0\"\ndata_dir = {data:?}\ncustomer_key = {key:?}\nerased = {erased:?}");
        let office = Self { dir, config: config_of(&text, &[]), trouble: LastFailure::default() };
        Store::of(&office.config)
            .unwrap()
            .connection()
            .execute_batch("CREATE TABLE toy (n PRIMARY KEY, body)")
            .unwrap();
        backup(&data, &office.dir.path().join("backup")).unwrap();
        office
    }

    async fn working(&self, work: impl AsyncFnOnce(&Writer)) {
        let (store, config) = (Store::of(&self.config).unwrap(), &self.config);
        // A start writes before anything records it.
        store.connection().execute_batch("CREATE TABLE IF NOT EXISTS start (n); INSERT INTO start VALUES (1)").unwrap();
        let keys = Keys::open(&config.key_file()).unwrap();
        let recorder = Recorder::start(store.connection(), config, &keys, Arc::clone(&self.trouble)).unwrap();
        let changes = Arc::new(Changes::new(&config.data_dir));
        let capture = Capture::new(store.connection(), &config.data_dir, changes, recorder).unwrap();
        let (writer, thread) = writer::start_observed(store, Some(capture), |_, _| {}).unwrap();
        work(&writer).await;
        drop(writer);
        thread.join().unwrap();
    }

    fn toys(&self) -> Vec<String> {
        let sql = "SELECT n || ' ' || hex(body) FROM toy ORDER BY n";
        open_reader(&self.config.data_dir).unwrap().all(sql, params![]).unwrap()
    }

    fn restore(&self) -> Result<Origin, LocalError> {
        // A refused restore leaves no folder.
        let _ = fs::remove_dir_all(&self.config.data_dir);
        restore_with_log(&self.dir.path().join("backup"), &self.config)
    }

    fn generations(&self) -> Vec<u64> {
        generations(&self.config.restore_pages()).unwrap().into_iter().collect()
    }

    fn newest(&self, ending: &str) -> PathBuf {
        path_of(&self.config.restore_pages(), *self.generations().last().unwrap(), ending)
    }
}

#[tokio::test]
async fn every_commit_comes_back_while_an_erasure_renews_the_base_and_deletes_the_old_one() {
    let office = Office::new();
    let work = async |writer: &Writer| {
        let (first, end) = (office.generations()[0], Instant::now() + Duration::from_secs(300));
        lists::append(&office.config.erased(), &["c-1".to_owned()], 1).unwrap();
        for round in 0_u32.. {
            let bytes = round * 37 % 6_000;
            run(writer, format!("REPLACE INTO toy VALUES ({}, randomblob({bytes}))", round * 31 % 97)).await;
            let refused = writer.run(|connection| {
                connection.execute_batch("DELETE FROM toy")?;
                Err::<(), _>(stockmesh_types::Reject::new(stockmesh_types::Reason::NotAllowed, "undone").into())
            });
            assert!(refused.await.is_err() && Instant::now() < end);
            if office.generations()[0] != first {
                break;
            }
        }
        run(writer, "REPLACE INTO toy VALUES (100, 'A. Leaver'), (101, randomblob(1500000))").await;
    };
    office.working(work).await;
    assert!(!String::from_utf8_lossy(&fs::read(office.newest(ROUNDS)).unwrap()).contains("A. Leaver"));
    let before = office.toys();
    assert_eq!(office.restore().unwrap(), Origin::WholeLog);
    assert!(office.toys() == before);
}

#[tokio::test]
async fn a_clean_restart_needs_no_new_base_unless_another_program_has_changed_the_file() {
    for is_changed in [false, true] {
        let office = Office::new();
        office.working(async |writer| run(writer, "INSERT INTO toy VALUES (1, 'a')").await).await;
        if is_changed {
            Store::of(&office.config).unwrap().connection().execute_batch("DELETE FROM toy").unwrap();
        }
        office.working(async |writer| run(writer, "INSERT INTO toy VALUES (2, 'b')").await).await;
        fs::remove_file(office.newest(BASE)).unwrap();
        assert_eq!(office.restore().unwrap() == Origin::WholeLog, !is_changed);
        let starts: usize =
            open_reader(&office.config.data_dir).unwrap().one("SELECT count(*) FROM start", params![]).unwrap();
        assert_eq!([office.toys().len(), starts], [if is_changed { 1 } else { 2 }; 2]);
    }
}

#[tokio::test]
async fn a_log_that_is_torn_stale_or_another_desks_is_never_taken_as_whole() {
    let office = Office::new();
    let work = async |writer: &Writer| {
        run(writer, "INSERT INTO toy VALUES (1, 'a')").await;
        run(writer, "INSERT INTO toy VALUES (2, randomblob(1500000))").await;
    };
    office.working(work).await;
    let rounds = OpenOptions::new().write(true).open(office.newest(ROUNDS)).unwrap();
    rounds.set_len(rounds.metadata().unwrap().len() - 1).unwrap();
    assert!(matches!(office.restore().unwrap(), Origin::Until(_)));
    assert_eq!(office.toys(), ["1 61"]);

    let (key, own) = (office.config.key_file(), fs::read(office.config.key_file()).unwrap());
    fs::write(&key, "7".repeat(64)).unwrap();
    assert!(office.restore().unwrap_err().to_string().contains("another customer_key"));
    fs::write(&key, own).unwrap();

    let later = rusqlite::Connection::open(office.dir.path().join("backup")).unwrap();
    later.execute("INSERT INTO action (time_ms, by, action, subject) VALUES (1, 'user/ann', 'a', '')", []).unwrap();
    assert_eq!(office.restore().unwrap(), Origin::Backup);
    assert!(office.toys().is_empty());
}

#[tokio::test]
async fn a_desk_whose_log_cannot_be_written_goes_on_and_says_so() {
    let (office, end) = (Office::new(), Instant::now() + Duration::from_secs(300));
    let (dir, away) = (office.config.restore_pages(), office.dir.path().join("away"));
    let work = async |writer: &Writer| {
        fs::rename(&dir, &away).unwrap();
        while office.trouble.lock().unwrap().is_none() {
            assert!(Instant::now() < end);
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        run(writer, "INSERT INTO toy VALUES (1, 'a')").await;
    };
    office.working(work).await;
    assert_eq!(office.toys(), ["1 61"]);
}

#[tokio::test]
async fn a_step_waits_for_the_copies_unless_they_are_away() {
    use futures::FutureExt as _;
    let (dir, now_ms) = (tempfile::tempdir().unwrap(), now_ms());
    let note = dir.path().join("until");
    assert!(copied(&note, now_ms).now_or_never().is_some());
    let soon_ms = now_ms + 3_600_000;
    for (copied_ms, waits) in [(soon_ms - 1, true), (soon_ms + 1, false), (now_ms - 60_000, false)] {
        crate::standby::note_time(&note, copied_ms).unwrap();
        assert_eq!(copied(&note, soon_ms).now_or_never().is_none(), waits);
    }
}

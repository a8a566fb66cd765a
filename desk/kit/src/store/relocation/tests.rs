//! Moves, their interruptions, and views across an upgrade. The moves run only under `tests/support/postgres.py`.

use super::*;
use crate::Capability;
use crate::store::views::{Column, View};
use crate::store::{Store, shared};
use crate::testing::{config_of, database_of};

/// Has this many of its migrations.
struct Toys(usize);

impl Capability for Toys {
    fn name(&self) -> &'static str {
        "toys"
    }

    fn migrations(&self) -> &'static [&'static str] {
        const MIGRATIONS: &[&str] = &[
            "CREATE TABLE toy (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT, picture BLOB, minor INTEGER) STRICT",
            "ALTER TABLE toy DROP COLUMN minor; ALTER TABLE toy ADD COLUMN minor INTEGER DEFAULT 1234",
        ];
        &MIGRATIONS[..self.0]
    }

    fn views(&self) -> &'static [View] {
        &[View { name: "report_toys", columns: &[&[("price", Column::Amount("minor", "name"))]], from: &["toy"] }]
    }
}

const ODD_NAME: &str = "a\0b\u{1}\t\\N\né";

/// The settings of a desk with toy 1, and without the deleted toy 2.
fn desk_in_file(dir: &Path) -> Option<Config> {
    let config = config_of(
        &format!("listen = \"127.0.0.1:0\"\ndata_dir = {dir:?}\ndatabase = {:?}", database_of(dir)?),
        &[&Toys(1)],
    );
    let store = open_file(&config).unwrap();
    store
        .connection()
        .insert("toy", columns! { name: ODD_NAME, picture: vec![0_u8; 300_000], minor: i64::MIN })
        .unwrap();
    assert_eq!(use_key(&store), 2);
    Some(config)
}

fn open_file(config: &Config) -> Result<Store, StoreError> {
    Store::open_file(&config.data_dir, &config.id, config.capabilities)
}

fn use_key(store: &Store) -> i64 {
    let id = store.connection().one("INSERT INTO toy (name) VALUES ('') RETURNING id", params![]).unwrap();
    store.connection().execute_batch("DELETE FROM toy WHERE name = ''").unwrap();
    assert_eq!(store.connection().all::<String, _>("SELECT name FROM toy", params![]).unwrap(), [ODD_NAME]);
    id
}

#[track_caller]
fn assert_refused<T>(result: Result<T, impl ToString>, why: &str) {
    let error = result.err().expect("it is refused").to_string();
    assert!(error.contains(why), "{error}");
}

#[test]
fn rows_and_counters_move_both_ways_and_the_source_is_retired() {
    let dir = tempfile::tempdir().unwrap();
    let Some(config) = desk_in_file(dir.path()) else { return };
    let (_, retired) = move_to_postgres(&config).unwrap();
    assert_refused(open_file(&config), "has moved to PostgreSQL");
    assert_refused(shared::restore(&config, &retired), "empty database");
    assert_eq!(use_key(&Store::of(&config).unwrap()), 3);

    let cut_off =
        Store::open_at(&config.location().unwrap(), &dir.path().join("other"), None, config.capabilities).unwrap();
    move_to_sqlite(&config).unwrap();
    assert_refused(cut_off.begin(crate::store::Purpose::Write), "moved");
    assert_refused(Store::of(&config), "has moved to SQLite");
    assert_refused(move_to_postgres(&config), "empty database");
    assert_refused(move_to_sqlite(&config), "is there already");
    assert_eq!(use_key(&open_file(&config).unwrap()), 4);
}

#[test]
fn a_failed_move_leaves_no_trace_and_an_interrupted_one_is_finished() {
    let dir = tempfile::tempdir().unwrap();
    let Some(config) = desk_in_file(dir.path()) else { return };
    let (dir, database) = (dir.path(), connect(&config).unwrap());
    open_file(&config).unwrap().connection().execute_batch("CREATE TABLE mine (a TEXT)").unwrap();
    assert_refused(move_to_postgres(&config), "mine is not the desk's");
    open_file(&config).unwrap().connection().execute_batch("DROP TABLE mine").unwrap();

    rename(&move_to_postgres(&config).unwrap().1, &side_file(dir, "moved", 7)).unwrap();
    set_mark(&database, ARRIVING, 7).unwrap();
    assert_refused(Store::of(&config), "was interrupted");
    assert_eq!(move_to_postgres(&config).unwrap().0, []);

    move_to_sqlite(&config).unwrap();
    rename(&dir.join(FILE_NAME), &side_file(dir, "arriving", mark(&database, LEFT).unwrap().unwrap())).unwrap();
    leave_note(dir).unwrap();
    assert_eq!(move_to_sqlite(&config).unwrap(), []);
    assert_eq!(use_key(&open_file(&config).unwrap()), 3);
}

#[test]
fn a_change_in_a_file_returns_whole_or_not_at_all() {
    let dir = tempfile::tempdir().unwrap();
    let Some(config) = desk_in_file(dir.path()) else { return };
    move_to_postgres(&config).unwrap();
    let database = connect(&config).unwrap();
    for (name, commits, expected) in [("lost", false, i64::MIN), ("kept", true, 5)] {
        let transaction = database.transaction().unwrap();
        let change = |file: &Connection| file.execute_batch("UPDATE toy SET minor = 5");
        change_in_file(&transaction, &dir.path().join(name), &config, change).unwrap();
        if commits { transaction.commit() } else { transaction.roll_back() }.unwrap();
        assert_eq!(database.all::<i64, _>("SELECT minor FROM toy", params![]).unwrap(), [expected]);
    }
    shared::rebuild(&config).unwrap();
    assert_eq!(use_key(&Store::of(&config).unwrap()), 3);
}

#[test]
fn a_changed_value_fails_the_verification() {
    let dir = tempfile::tempdir().unwrap();
    let Some(config) = desk_in_file(dir.path()) else { return };
    let file = open_whole(&move_to_postgres(&config).unwrap().1, &config).unwrap();
    file.execute_batch("DROP TABLE toy; CREATE TABLE toy (id INTEGER, name TEXT, picture BLOB, minor TEXT)").unwrap();
    assert_refused(copy::copy(&connect(&config).unwrap(), &file), "the copy is discarded");
}

#[test]
fn a_view_blocks_no_migration_keeps_its_grants_and_knows_decimal_places() {
    let dir = tempfile::tempdir().unwrap();
    let old = Store::open(dir.path(), "main", &[&Toys(1)]).unwrap();
    old.connection().execute_batch("INSERT INTO toy (name) VALUES ('GBP'), ('JPY'), ('KWD')").unwrap();
    let is_shared = old.connection().is_shared();
    if is_shared {
        old.connection().execute_batch("GRANT SELECT ON report_toys TO pg_monitor").unwrap();
    }
    drop(old);
    let new = Store::open(dir.path(), "main", &[&Toys(2)]).unwrap();
    if is_shared {
        new.connection().execute_batch("SET ROLE pg_monitor").unwrap();
    }
    let sql = "SELECT CAST(price AS TEXT) AS shown FROM report_toys ORDER BY price";
    let prices: Vec<String> = new.connection().all(sql, params![]).unwrap();
    assert_eq!(prices, ["1.234", "12.34", if is_shared { "1234" } else { "1234.0" }]);
}

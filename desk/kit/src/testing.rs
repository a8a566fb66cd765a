//! For tests: settings from text, a database in memory, and a desk's file with a long history, to check that a query reads little of it.
//!
//! With `STOCKMESH_TEST_DATABASE` set to a server's URL, the stores opened here are on PostgreSQL. A desk itself never reads that variable.
//! Everything here panics on failure.

use std::path::{Path, PathBuf};

use ring::digest::{SHA256, digest};

use crate::Capabilities;
use crate::config::Config;
use crate::keys::{hex, random};
use crate::readers::Readers;
use crate::store::{
    Connection, Database, FILE_NAME, Location, Store, StoreError, params, search, with_statement_cache,
};

/// Rows of the table `series`.
pub const ROWS: u64 = 50_000;
/// The smallest index of that many rows is twice as large.
const MOST_KIB: u64 = 256;
/// The same for PostgreSQL, which counts rows of tables and indexes.
const MOST_ROWS: u64 = ROWS / 5;
/// Gives PostgreSQL SQLite's short form of `CASE`.
const IIF: &str = "CREATE FUNCTION iif(boolean, anycompatible, anycompatible) RETURNS anycompatible LANGUAGE sql \
                   AS 'SELECT CASE WHEN $1 THEN $2 ELSE $3 END';";
/// A server would have gathered statistics while the history grew.
const ANALYZE: &str = "SET default_statistics_target = 10; ANALYZE";

/// Parses settings from a file's text, without checking them.
#[must_use]
pub fn config_of(text: &str, capabilities: Capabilities) -> Config {
    Config::parse(text, capabilities).unwrap()
}

/// URL of the server for tests, ending in a database's name; `None`: tests run on SQLite.
#[must_use]
pub fn server() -> Option<String> {
    std::env::var("STOCKMESH_TEST_DATABASE").ok().filter(|url| !url.is_empty())
}

fn location_at(url: &str) -> Location {
    Location::Postgres(Database::new(url, None, None).unwrap())
}

/// URL of the database that stands in for a data folder's file; `None`: tests run on SQLite, or the folder has a file already.
/// Like a file, the database is created with the folder, and is gone once the folder is.
pub fn database_of(dir: &Path) -> Option<String> {
    database_from(dir, |_| "template0".to_owned())
}

/// Like [`database_of`], but a new database is the copy of one with this desk's tables, which is much faster than migrating.
pub fn migrated_database_of(dir: &Path, desk_id: &str, capabilities: Capabilities) -> Option<String> {
    database_from(dir, |admin| {
        let tables: Vec<_> =
            capabilities.iter().map(|one| (one.name(), one.needs_history(), one.migrations())).collect();
        let name = database_name(&format!("{desk_id} {tables:?}"));
        if !admin.exists("SELECT 1 FROM pg_database WHERE datname = ?1", params![name]).unwrap() {
            admin.execute_batch(&format!("CREATE DATABASE {name}")).unwrap();
            Store::open_at(&location_at(&url_of(&name).unwrap()), dir, Some(desk_id), capabilities).unwrap();
        }
        name
    })
}

fn database_name(key: &str) -> String {
    format!("test_{}", hex(&digest(&SHA256, key.as_bytes()).as_ref()[..12]))
}

fn url_of(database: &str) -> Option<String> {
    Some(format!("{}/{database}", server()?.rsplit_once('/')?.0))
}

fn database_from(dir: &Path, template: impl FnOnce(&Connection) -> String) -> Option<String> {
    let server = server().filter(|_| !dir.join(FILE_NAME).exists())?;
    std::fs::create_dir_all(dir).unwrap();
    let marker = dir.canonicalize().unwrap().join("test-database").display().to_string();
    let name = database_name(&marker);
    if !Path::new(&marker).exists() {
        let admin = location_at(&server).reader().unwrap();
        let register = "SELECT pg_advisory_lock(1); CREATE TABLE IF NOT EXISTS test_database (name TEXT, marker TEXT)";
        admin.execute_batch(register).unwrap();
        let swept = admin.each("SELECT * FROM test_database", params![], |row| {
            let (old, marker): (String, String) = (row.get("name")?, row.get("marker")?);
            if !Path::new(&marker).exists() {
                admin.execute_batch(&format!("DROP DATABASE IF EXISTS {old} WITH (FORCE)"))?;
                admin.execute("DELETE FROM test_database WHERE name = ?1", params![old])?;
            }
            Ok(())
        });
        swept.unwrap();
        admin.execute("INSERT INTO test_database VALUES (?1, ?2)", params![name, marker]).unwrap();
        admin.execute_batch(&format!("CREATE DATABASE {name} TEMPLATE {}", template(&admin))).unwrap();
        std::fs::write(marker, &name).unwrap();
    }
    url_of(&name)
}

/// The line of a desk's settings that names [`database_of`] its folder; empty on SQLite.
#[must_use]
pub fn database_setting(dir: &Path) -> String {
    database_of(dir).map(|url| format!("database = {url:?}\n")).unwrap_or_default()
}

/// The store of a test's data folder.
#[must_use]
pub fn location_of(dir: &Path) -> Location {
    database_of(dir).map_or_else(|| Location::File(dir.to_owned()), |url| location_at(&url))
}

/// Rebuilds the store of a test's data folder.
pub fn rebuild(dir: &Path, capabilities: Capabilities) -> Result<u64, StoreError> {
    Store::open_at(&location_of(dir), dir, None, capabilities)?.replay_all(capabilities)
}

impl Store {
    /// For tests: opens or creates the store of a data folder.
    pub fn open(dir: &Path, desk_id: &str, capabilities: Capabilities) -> Result<Self, StoreError> {
        migrated_database_of(dir, desk_id, capabilities);
        Self::open_at(&location_of(dir), dir, Some(desk_id), capabilities)
    }
}

impl Readers {
    /// For tests: readers of a data folder's store.
    #[must_use]
    pub fn new(dir: PathBuf) -> Self {
        Self::at(location_of(&dir))
    }
}

/// A desk's store in a temporary folder.
pub struct History(PathBuf);

impl Drop for History {
    fn drop(&mut self) {
        // A leftover folder fails no test.
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

impl History {
    /// A new file, filled by statements. They may select from `series`, whose column `n` counts from 1.
    pub fn of(capabilities: Capabilities, statements: &str) -> Self {
        let history = Self(std::env::temp_dir().join(format!("stockmesh-{}", hex(&random::<16>().unwrap()))));
        let series = format!(
            "WITH RECURSIVE up(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM up WHERE n < {ROWS}) SELECT n FROM up"
        );
        let sql = format!("BEGIN; CREATE TEMP TABLE series AS {series}; {statements} COMMIT;");
        let store = Store::open(&history.0, "main", capabilities).unwrap();
        let sql = if store.connection().is_shared() { format!("{IIF} {sql} {ANALYZE}") } else { sql };
        store.connection().execute_batch(&sql).unwrap();
        history
    }

    /// A connection that has cached only the schema.
    pub fn open(&self) -> Connection {
        if let Some(url) = database_of(&self.0) {
            return location_at(&url).reader().unwrap();
        }
        let connection = rusqlite::Connection::open(self.0.join(FILE_NAME)).unwrap();
        connection.prepare("SELECT 1 FROM meta").unwrap();
        with_statement_cache(connection).unwrap()
    }

    /// Runs a query, and asserts that it reads little of the file.
    #[track_caller]
    pub fn little<T>(&self, query: impl FnOnce(&Connection) -> Result<T, StoreError>) -> T {
        let (connection, before) = (self.open(), bytes_read());
        if connection.is_shared() {
            return few_rows(&connection, query);
        }
        let found = query(&connection).unwrap();
        let kib = (bytes_read() - before) >> 10;
        assert!(kib < MOST_KIB, "{kib} KiB were read");
        found
    }
}

impl Connection {
    /// For tests with many commits: they no longer wait for the disk.
    pub fn skip_syncs(&self) {
        self.execute_batch(if self.is_shared() { "SET synchronous_commit = off" } else { "PRAGMA synchronous = OFF" })
            .unwrap();
    }

    /// A throwaway database that has only the tables of these migrations, and of the restore log. The search's migration brings its queue.
    pub fn in_memory(migrations: &[&str]) -> Self {
        let connection = match server() {
            Some(url) => {
                let (connection, schema) = (location_at(&url).reader().unwrap(), hex(&random::<12>().unwrap()));
                connection
                    .execute_batch(&format!("CREATE SCHEMA test_{schema}; SET search_path = test_{schema}"))
                    .unwrap();
                connection
            }
            None => Self::of_sqlite(rusqlite::Connection::open_in_memory().unwrap()),
        };
        for sql in migrations.iter().chain(&[crate::restore_log::MIGRATION]) {
            connection.execute_batch(sql).unwrap();
            if *sql == search::MIGRATION {
                connection.execute_batch(search::PENDING_MIGRATION).unwrap();
            }
        }
        connection
    }
}

#[track_caller]
fn few_rows<T>(connection: &Connection, query: impl FnOnce(&Connection) -> Result<T, StoreError>) -> T {
    let transaction = connection.transaction().unwrap();
    let found = query(&transaction).unwrap();
    let sql = "SELECT relname FROM pg_class WHERE relnamespace = 'public'::regnamespace AND pg_stat_get_xact_tuples_returned(oid) > ?1";
    let scanned: Vec<String> = transaction.all(sql, params![MOST_ROWS]).unwrap();
    assert!(scanned.is_empty(), "over {MOST_ROWS} rows of {scanned:?} were read");
    transaction.commit().unwrap();
    found
}

fn bytes_read() -> u64 {
    let counters = std::fs::read_to_string("/proc/thread-self/io").unwrap();
    counters.lines().find_map(|line| line.strip_prefix("rchar: ")).unwrap().parse().unwrap()
}

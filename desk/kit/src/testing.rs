//! For tests: settings from text, a database in memory, and a desk's file with a long history, to check that a query reads little of it.
//!
//! Everything here panics on failure.

use std::path::PathBuf;

use crate::Capabilities;
use crate::config::Config;
use crate::keys::{hex, random};
use crate::store::{Connection, FILE_NAME, Store, StoreError, with_statement_cache};

/// Rows of the table `series`.
pub const ROWS: u64 = 50_000;
/// The smallest index of that many rows is twice as large.
const MOST_KIB: u64 = 256;

/// Parses settings from a file's text, without checking them.
#[must_use]
pub fn config_of(text: &str, capabilities: Capabilities) -> Config {
    Config::parse(text, capabilities).unwrap()
}

/// A desk's file in a temporary folder.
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
        let series =
            format!("WITH RECURSIVE up(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM up LIMIT {ROWS}) SELECT n FROM up");
        let sql = format!("BEGIN; CREATE TEMP TABLE series AS {series}; {statements} COMMIT;");
        Store::open(&history.0, "main", capabilities).unwrap().connection().execute_batch(&sql).unwrap();
        history
    }

    /// A connection that has cached only the schema.
    pub fn open(&self) -> Connection {
        let connection = rusqlite::Connection::open(self.0.join(FILE_NAME)).unwrap();
        connection.prepare("SELECT 1 FROM meta").unwrap();
        with_statement_cache(connection).unwrap()
    }

    /// Runs a query, and asserts that it reads little of the file.
    #[track_caller]
    pub fn little<T>(&self, query: impl FnOnce(&Connection) -> Result<T, StoreError>) -> T {
        let (connection, before) = (self.open(), bytes_read());
        let found = query(&connection).unwrap();
        let kib = (bytes_read() - before) >> 10;
        assert!(kib < MOST_KIB, "{kib} KiB were read");
        found
    }
}

impl Connection {
    /// A database in memory that has only the tables of these migrations.
    pub fn in_memory(migrations: &[&str]) -> Self {
        let connection = Self(rusqlite::Connection::open_in_memory().unwrap());
        migrations.iter().for_each(|sql| connection.execute_batch(sql).unwrap());
        connection
    }
}

fn bytes_read() -> u64 {
    let counters = std::fs::read_to_string("/proc/thread-self/io").unwrap();
    counters.lines().find_map(|line| line.strip_prefix("rchar: ")).unwrap().parse().unwrap()
}

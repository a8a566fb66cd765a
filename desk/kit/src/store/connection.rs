//! The connection through which capabilities run SQL. Each statement is compiled once, and cached by its text.
//!
//! Write SQL that SQLite and PostgreSQL both take; `postgres/dialect.rs` lists the few things that are translated. Values are always
//! parameters, also in SQL that is built at run time.
//! Must not know: any table.

use std::cell::{Cell, RefCell};

use super::postgres::Session;
use super::{FromRow, Row, StoreError, ToValue, sqlite};

/// Values of `?1`, `?2` and so on: from [`params!`](crate::params), or a `Vec` that is built at run time.
pub type Params<'a> = &'a [&'a dyn ToValue];
/// Columns with their values, from [`columns!`](crate::columns).
pub type Columns<'a> = &'a [(&'static str, &'a dyn ToValue)];

/// Makes [`Params`] of values of any types.
#[macro_export]
macro_rules! params {
    ($($value:expr),* $(,)?) => { &[$(&$value as &dyn $crate::store::ToValue),*] as &[&dyn $crate::store::ToValue] };
}

/// Makes [`Columns`], written like the fields of a struct: `columns! { order_id, step: step.word() }`.
#[macro_export]
macro_rules! columns {
    (@value $name:ident) => { &$name };
    (@value $name:ident $value:expr) => { &$value };
    ($($name:ident $(: $value:expr)?),+ $(,)?) => {
        &[$((stringify!($name), $crate::columns!(@value $name $($value)?) as &dyn $crate::store::ToValue)),+]
            as &[(&'static str, &dyn $crate::store::ToValue)]
    };
}

pub(crate) type Visit<'a> = &'a mut dyn FnMut(&Row<'_>) -> Result<bool, StoreError>;

/// The rows of a query that its caller will read.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Demand {
    First,
    All,
    /// Any number, which need not fit into memory.
    Stream,
}

pub(super) enum Backend {
    Sqlite(rusqlite::Connection),
    Postgres(Box<Session>),
}

/// A connection to the desk's store.
pub struct Connection {
    pub(super) backend: Backend,
    /// Open transactions and savepoints.
    pub(super) depth: Cell<u32>,
    /// Entries of the restore log that the open transaction has made.
    pub(crate) unlogged: RefCell<Vec<String>>,
}

impl Connection {
    pub(crate) fn of_sqlite(file: rusqlite::Connection) -> Self {
        Self { backend: Backend::Sqlite(file), depth: Cell::new(0), unlogged: RefCell::default() }
    }

    pub(crate) fn of_postgres(session: Session) -> Self {
        Self { backend: Backend::Postgres(Box::new(session)), depth: Cell::new(0), unlogged: RefCell::default() }
    }

    pub(crate) fn postgres(&self) -> Option<&Session> {
        match &self.backend {
            Backend::Sqlite(_) => None,
            Backend::Postgres(session) => Some(session),
        }
    }

    /// Whether other desks may use the store too: it is on PostgreSQL.
    pub fn is_shared(&self) -> bool {
        self.postgres().is_some()
    }

    /// Rows that this connection has changed.
    pub fn changes(&self) -> u64 {
        match &self.backend {
            Backend::Sqlite(file) => file.total_changes(),
            Backend::Postgres(session) => session.changes(),
        }
    }

    /// Runs a statement that returns no rows. In a transaction, its error may come from a later call instead, at the latest from the commit.
    /// On PostgreSQL, consecutive writes to a table share one statement if they have the same text, and no query of that table comes between.
    pub fn execute(&self, sql: &str, params: Params<'_>) -> Result<(), StoreError> {
        match self.postgres() {
            Some(session) if self.depth.get() > 0 => session.queue(sql, params),
            _ => self.execute_count(sql, params).map(drop),
        }
    }

    /// Runs a statement, and returns the number of rows that it changed.
    pub fn execute_count(&self, sql: &str, params: Params<'_>) -> Result<usize, StoreError> {
        match &self.backend {
            Backend::Sqlite(file) => Ok(sqlite::bind(file, sql, params)?.raw_execute()?),
            Backend::Postgres(session) => session.execute_count(sql, params),
        }
    }

    /// Runs several statements without parameters, and caches none.
    pub fn execute_batch(&self, sql: &str) -> Result<(), StoreError> {
        match &self.backend {
            Backend::Sqlite(file) => Ok(file.execute_batch(sql)?),
            Backend::Postgres(session) => session.execute_batch(sql),
        }
    }

    /// Adds a row.
    pub fn insert(&self, table: &'static str, row: Columns<'_>) -> Result<(), StoreError> {
        self.insert_named(table, row)
    }

    /// The names must come from the desk's own code.
    pub(super) fn insert_named(&self, table: &str, row: &[(&str, &dyn ToValue)]) -> Result<(), StoreError> {
        self.write(&insert_sql(table, row), row)
    }

    /// Adds a row, or changes these columns of the row with its key. Other columns stay. A conflict in another unique index is a fault.
    pub fn upsert(&self, table: &'static str, key: &[&'static str], row: Columns<'_>) -> Result<(), StoreError> {
        let (insert, set) = (insert_sql(table, row), assignments(row, ", ", |name| !key.contains(&name)));
        self.write(&format!("{insert} ON CONFLICT ({}) DO UPDATE SET {set}", key.join(", ")), row)
    }

    /// Changes these columns of the row with their key, if there is one.
    pub fn update(&self, table: &'static str, key: &[&'static str], row: Columns<'_>) -> Result<(), StoreError> {
        // A part of the key without a value would change many rows.
        if let Some(missing) = key.iter().find(|part| row.iter().all(|(name, _)| name != *part)) {
            return Err(rusqlite::Error::InvalidColumnName((*missing).to_owned()).into());
        }
        let set = assignments(row, ", ", |name| !key.contains(&name));
        let condition = assignments(row, " AND ", |name| key.contains(&name));
        self.write(&format!("UPDATE {table} SET {set} WHERE {condition}"), row)
    }

    /// Whether a query has any row.
    pub fn exists(&self, sql: &str, params: Params<'_>) -> Result<bool, StoreError> {
        self.optional_with(sql, params, |_| Ok(())).map(|row| row.is_some())
    }

    /// The first row of a query that always has one.
    pub fn one<T: FromRow<M>, M>(&self, sql: &str, params: Params<'_>) -> Result<T, StoreError> {
        self.optional(sql, params)?.ok_or_else(|| no_row(sql))
    }

    /// The first row of a query.
    pub fn optional<T: FromRow<M>, M>(&self, sql: &str, params: Params<'_>) -> Result<Option<T>, StoreError> {
        self.optional_with(sql, params, T::from_row)
    }

    /// All rows of a query.
    pub fn all<T: FromRow<M>, M>(&self, sql: &str, params: Params<'_>) -> Result<Vec<T>, StoreError> {
        self.all_with(sql, params, T::from_row)
    }

    /// The first row of a query, converted by `read`.
    pub fn optional_with<T>(
        &self,
        sql: &str,
        params: Params<'_>,
        mut read: impl FnMut(&Row<'_>) -> Result<T, StoreError>,
    ) -> Result<Option<T>, StoreError> {
        let mut first = None;
        self.query(sql, params, Demand::First, &mut |row| {
            first = Some(read(row)?);
            Ok(false)
        })?;
        Ok(first)
    }

    /// All rows of a query, each converted by `read`.
    pub fn all_with<T>(
        &self,
        sql: &str,
        params: Params<'_>,
        mut read: impl FnMut(&Row<'_>) -> Result<T, StoreError>,
    ) -> Result<Vec<T>, StoreError> {
        let mut all = Vec::new();
        self.query(sql, params, Demand::All, &mut |row| {
            all.push(read(row)?);
            Ok(true)
        })?;
        Ok(all)
    }

    /// Passes rows to `visit` as they are read. `visit` may run other statements.
    pub fn each(
        &self,
        sql: &str,
        params: Params<'_>,
        mut visit: impl FnMut(&Row<'_>) -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        self.each_while(sql, params, &mut |row| visit(row).map(|()| true))
    }

    /// Like [`Self::each`], and stops reading when `visit` returns `false`.
    pub fn each_while(&self, sql: &str, params: Params<'_>, visit: Visit<'_>) -> Result<(), StoreError> {
        self.query(sql, params, Demand::Stream, visit)
    }

    /// Maps items through a function that only reads. On PostgreSQL it runs several times for each item, and all items share each of its queries.
    pub fn read_each<I, T>(
        &self,
        items: &[I],
        mut read: impl FnMut(&I) -> Result<T, StoreError>,
    ) -> Result<Vec<T>, StoreError> {
        let mut results: Vec<Option<Result<T, StoreError>>> = items.iter().map(|_| None).collect();
        self.run_reads(items.len(), &mut |index| results[index] = Some(read(&items[index])))?;
        results.into_iter().flatten().collect()
    }

    /// Calls `read` with each index below `count`. Only the last call for an index counts.
    pub(crate) fn run_reads(&self, count: usize, read: &mut dyn FnMut(usize)) -> Result<(), StoreError> {
        match self.postgres().filter(|session| count > 1 && !session.is_rehearsing()) {
            Some(session) => {
                let finished = session.rehearse(count, false, read)?;
                (0..count).filter(|index| finished[*index].is_none()).for_each(read);
            }
            None => (0..count).for_each(read),
        }
        Ok(())
    }

    /// Sends [keyed work](crate::writer::Writer::run_keyed) to the one writer. Call it before changing a row that the keys may not cover.
    pub fn needs_one_writer(&self) -> Result<(), StoreError> {
        self.postgres().map_or(Ok(()), Session::leave_rehearsal)
    }

    fn query(&self, sql: &str, params: Params<'_>, demand: Demand, visit: Visit<'_>) -> Result<(), StoreError> {
        match &self.backend {
            Backend::Sqlite(file) => sqlite::query(file, sql, params, visit),
            Backend::Postgres(session) => session.query(sql, params, demand, visit),
        }
    }

    fn write(&self, sql: &str, row: &[(&str, &dyn ToValue)]) -> Result<(), StoreError> {
        self.execute(sql, &row.iter().map(|(_, value)| *value).collect::<Vec<_>>())
    }
}

fn no_row(sql: &str) -> StoreError {
    StoreError::Damaged(format!("a row is missing: {sql}"))
}

fn insert_sql(table: &str, row: &[(&str, &dyn ToValue)]) -> String {
    let names: Vec<_> = row.iter().map(|(name, _)| *name).collect();
    let values: Vec<_> = (1..=row.len()).map(|number| format!("?{number}")).collect();
    format!("INSERT INTO {table} ({}) VALUES ({})", names.join(", "), values.join(", "))
}

/// `name = ?N` for the chosen columns.
fn assignments(row: Columns<'_>, separator: &str, is_chosen: impl Fn(&str) -> bool) -> String {
    let chosen = (1..).zip(row).filter(|(_, (name, _))| is_chosen(name));
    chosen.map(|(number, (name, _))| format!("{name} = ?{number}")).collect::<Vec<_>>().join(separator)
}

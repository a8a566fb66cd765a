//! The connection through which capabilities run SQL. Each statement is compiled once, and cached by its text.
//!
//! Write SQL that SQLite and PostgreSQL both take; `tests/desk_postgres.py` tries it, and lists the few things that it translates. Values are always
//! parameters, also in SQL that is built at run time.
//! Must not know: any table.

use std::ops::Deref;

use rusqlite::CachedStatement;
use rusqlite::types::{ToSqlOutput, ValueRef};

use super::row::Header;
use super::{FromRow, Row, StoreError, ToValue, Value};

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

type Visit<'a> = &'a mut dyn FnMut(&Row<'_>) -> Result<bool, StoreError>;

/// A connection to the desk's file.
pub struct Connection(pub(crate) rusqlite::Connection);

impl Connection {
    /// Runs a statement that returns no rows.
    pub fn execute(&self, sql: &str, params: Params<'_>) -> Result<(), StoreError> {
        self.execute_count(sql, params).map(drop)
    }

    /// Runs a statement, and returns the number of rows that it changed.
    pub fn execute_count(&self, sql: &str, params: Params<'_>) -> Result<usize, StoreError> {
        Ok(self.bind(sql, params)?.raw_execute()?)
    }

    /// Runs several statements without parameters, and caches none.
    pub fn execute_batch(&self, sql: &str) -> Result<(), StoreError> {
        Ok(self.0.execute_batch(sql)?)
    }

    /// Adds a row.
    pub fn insert(&self, table: &'static str, row: Columns<'_>) -> Result<(), StoreError> {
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
        self.each_while(sql, params, &mut |row| {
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
        self.each_while(sql, params, &mut |row| {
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
        let mut statement = self.bind(sql, params)?;
        let (writes, header) = (!statement.readonly(), Header::default());
        let mut rows = statement.raw_query();
        while let Some(row) = rows.next()? {
            if !visit(&Row::new(row, &header))? {
                // A write with `RETURNING` may still fail at its end.
                while writes && rows.next()?.is_some() {}
                break;
            }
        }
        Ok(())
    }

    /// Begins a transaction, for work outside the writer. It is rolled back unless it is committed.
    pub fn transaction(&self) -> Result<Transaction<'_>, StoreError> {
        Ok(Transaction { connection: self, transaction: self.0.unchecked_transaction()? })
    }

    fn write(&self, sql: &str, row: Columns<'_>) -> Result<(), StoreError> {
        self.execute(sql, &row.iter().map(|(_, value)| *value).collect::<Vec<_>>())
    }

    fn bind(&self, sql: &str, params: Params<'_>) -> Result<CachedStatement<'_>, StoreError> {
        let mut statement = self.0.prepare_cached(sql)?;
        if params.len() != statement.parameter_count() {
            return Err(rusqlite::Error::InvalidParameterCount(params.len(), statement.parameter_count()).into());
        }
        for (number, param) in (1_usize..).zip(params) {
            let value = match param.to_value() {
                Value::Null => ValueRef::Null,
                Value::Integer(number) => ValueRef::Integer(number),
                Value::Text(text) => ValueRef::Text(text.as_bytes()),
                Value::Blob(bytes) => ValueRef::Blob(bytes),
            };
            statement.raw_bind_parameter(number, ToSqlOutput::Borrowed(value))?;
        }
        Ok(statement)
    }
}

fn no_row(sql: &str) -> StoreError {
    StoreError::Damaged(format!("a row is missing: {sql}"))
}

fn insert_sql(table: &str, row: Columns<'_>) -> String {
    let names: Vec<_> = row.iter().map(|(name, _)| *name).collect();
    let values: Vec<_> = (1..=row.len()).map(|number| format!("?{number}")).collect();
    format!("INSERT INTO {table} ({}) VALUES ({})", names.join(", "), values.join(", "))
}

/// `name = ?N` for the chosen columns.
fn assignments(row: Columns<'_>, separator: &str, is_chosen: impl Fn(&str) -> bool) -> String {
    let chosen = (1..).zip(row).filter(|(_, (name, _))| is_chosen(name));
    chosen.map(|(number, (name, _))| format!("{name} = ?{number}")).collect::<Vec<_>>().join(separator)
}

/// An open transaction, which is used like its connection.
pub struct Transaction<'a> {
    connection: &'a Connection,
    transaction: rusqlite::Transaction<'a>,
}

impl Transaction<'_> {
    /// Makes the changes durable.
    pub fn commit(self) -> Result<(), StoreError> {
        Ok(self.transaction.commit()?)
    }
}

impl Deref for Transaction<'_> {
    type Target = Connection;

    fn deref(&self) -> &Connection {
        self.connection
    }
}

//! Holds writes back, so that equal statements go to the server as one.
//!
//! A write joins the latest batch of its table if that is of the same statement. It thus overtakes only writes to other tables, which no statement
//! can tell: before any other statement that names a table, that table's batches are sent.

use std::collections::HashSet;
use std::sync::Arc;

use super::footprint::Footprint;
use super::set_form::{Repeat, SetWrite};
use super::values::kind_of;
use crate::store::value::OwnedValue;
use crate::store::{ToValue, Value};

/// One statement with its rows of parameters.
pub(super) struct Batch {
    pub sql: String,
    pub footprint: Arc<Footprint>,
    /// A value of each parameter's type; null while all are.
    pub kinds: Vec<Value<'static>>,
    pub rows: Vec<Vec<OwnedValue>>,
    keys: HashSet<Vec<OwnedValue>>,
}

impl Batch {
    fn is_of(&self, table: &str) -> bool {
        self.footprint.set_write.as_ref().is_some_and(|write| write.table == table)
    }

    /// Returns the row if it needs a statement of its own.
    fn add(&mut self, repeat: &Repeat, row: Vec<OwnedValue>) -> Option<Vec<OwnedValue>> {
        let kinds = row.iter().map(|value| kind_of(value.to_value()));
        let fits = |(new, known): (Value<'_>, &Value<'_>)| new == *known || new == Value::Null || *known == Value::Null;
        if !kinds.clone().zip(&self.kinds).all(fits) {
            return Some(row);
        }
        let mut overwritten = None;
        if let Repeat::Conflicts { key, replaced } = repeat {
            let key_of = |row: &[OwnedValue]| key.iter().map(|number| row[number - 1].clone()).collect::<Vec<_>>();
            let key = key_of(&row);
            // Merging into an earlier row would reorder changes, which a second unique index can tell.
            let is_last = self.rows.last().is_some_and(|last| key_of(last) == key);
            if !key.contains(&OwnedValue::Null) && !self.keys.insert(key) {
                let Some(replaced) = replaced.as_ref().filter(|_| is_last) else { return Some(row) };
                overwritten = Some(replaced);
            }
        }
        self.kinds.iter_mut().zip(kinds).filter(|(_, new)| *new != Value::Null).for_each(|(known, new)| *known = new);
        match (overwritten, self.rows.last_mut()) {
            (Some(replaced), Some(last)) => {
                replaced.iter().for_each(|number| last[number - 1] = row[number - 1].clone())
            }
            _ => self.rows.push(row),
        }
        None
    }
}

#[derive(Default)]
pub(super) struct WriteBuffer {
    batches: Vec<Batch>,
}

impl WriteBuffer {
    pub fn push(&mut self, sql: &str, footprint: &Arc<Footprint>, write: &SetWrite, mut row: Vec<OwnedValue>) {
        let latest = self.batches.iter_mut().rev().find(|batch| batch.is_of(&write.table));
        if let Some(batch) = latest.filter(|batch| batch.sql == sql) {
            let Some(refused) = batch.add(&write.repeat, row) else { return };
            row = refused;
        }
        let (sql, footprint, kinds) = (sql.to_owned(), Arc::clone(footprint), vec![Value::Null; row.len()]);
        let mut batch = Batch { sql, footprint, kinds, rows: Vec::new(), keys: HashSet::new() };
        batch.add(&write.repeat, row);
        self.batches.push(batch);
    }

    /// Whether the buffer should be sent, to bound its memory and the search in [`Self::push`].
    pub fn is_full(&self) -> bool {
        self.batches.len() >= 128 || self.batches.iter().any(|batch| batch.rows.len() >= 4_096)
    }

    /// Removes the batches that must precede a statement, in their order; `None`: all.
    pub fn take(&mut self, before: Option<&Footprint>) -> Vec<Batch> {
        let precedes = |batch: &mut Batch| {
            before
                .is_none_or(|statement| statement.is_barrier || statement.tables.iter().any(|table| batch.is_of(table)))
        };
        self.batches.extract_if(.., precedes).collect()
    }
}

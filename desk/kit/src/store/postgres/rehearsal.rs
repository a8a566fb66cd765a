//! Runs many independent pieces of work with one statement for each of their queries.
//!
//! The work runs in rounds. A query without an answer fails with [`StoreError::Deferred`], and is noted. After the round, equal queries go to the
//! server as one, and the work that stopped runs again from its start. Writes are only recorded, so an unfinished run leaves no trace.

use std::collections::HashMap;
use std::sync::Arc;

use super::footprint::Footprint;
use super::session::SetQuery;
use super::values::kind_of;
use super::{Record, Session};
use crate::store::connection::Demand;
use crate::store::value::OwnedValue;
use crate::store::{Params, StoreError, ToValue};

/// Each round repeats the ones before it, so work with more queries is cheaper alone.
const MAX_ROUNDS: usize = 16;

#[derive(Clone, PartialEq, Eq, Hash)]
struct Question {
    sql: String,
    demand: Demand,
    params: Vec<OwnedValue>,
}

/// The writes of one finished run.
#[derive(Default)]
pub(crate) struct Writes(Vec<(String, Arc<Footprint>, Vec<OwnedValue>)>);

#[derive(Default)]
struct Run {
    questions: Vec<Question>,
    /// The work does something that can't be rehearsed.
    has_left: bool,
    writes: Writes,
}

#[derive(Default)]
pub(super) struct Rehearsal {
    is_keyed: bool,
    answers: HashMap<Question, Arc<Vec<Record>>>,
    run: Run,
}

impl Session {
    /// Calls `work` with each index below `count`, as often as needed. Returns the writes of each last run; `None`: that run is void, and the work
    /// must run in the ordinary way. Only keyed work may write.
    pub(crate) fn rehearse(
        &self,
        count: usize,
        is_keyed: bool,
        work: &mut dyn FnMut(usize),
    ) -> Result<Vec<Option<Writes>>, StoreError> {
        let mut rehearsal = Rehearsal { is_keyed, ..Rehearsal::default() };
        let mut finished: Vec<Option<Writes>> = (0..count).map(|_| None).collect();
        let mut open: Vec<usize> = (0..count).collect();
        for round in 0..=MAX_ROUNDS {
            let mut questions = Vec::new();
            open.retain(|&index| {
                self.rehearsal.replace(Some(std::mem::take(&mut rehearsal)));
                work(index);
                rehearsal = self.rehearsal.take().unwrap_or_default();
                let run = std::mem::take(&mut rehearsal.run);
                let waits = !run.has_left && !run.questions.is_empty();
                if waits {
                    questions.extend(run.questions);
                } else if !run.has_left {
                    finished[index] = Some(run.writes);
                }
                waits
            });
            if open.is_empty() || round == MAX_ROUNDS {
                break;
            }
            self.answer(questions, &mut rehearsal.answers)?;
        }
        Ok(finished)
    }

    fn answer(
        &self,
        questions: Vec<Question>,
        answers: &mut HashMap<Question, Arc<Vec<Record>>>,
    ) -> Result<(), StoreError> {
        let mut queries: Vec<SetQuery> = Vec::new();
        for question in questions {
            if answers.insert(question.clone(), Arc::default()).is_some() {
                continue;
            }
            let Question { sql, demand, params } = question;
            let kinds: Vec<_> = params.iter().map(|value| kind_of(value.to_value())).collect();
            match queries.iter_mut().find(|query| query.sql == sql && query.demand == demand && query.kinds == kinds) {
                Some(query) => query.rows.push(params),
                None => queries.push(SetQuery { sql, demand, kinds, rows: vec![params] }),
            }
        }
        let found = self.query_sets(&queries)?;
        for (SetQuery { sql, demand, rows, .. }, found) in queries.into_iter().zip(found) {
            for (params, records) in rows.into_iter().zip(found) {
                answers.insert(Question { sql: sql.clone(), demand, params }, Arc::new(records));
            }
        }
        Ok(())
    }

    /// Makes the writes that a rehearsal has recorded.
    pub(crate) fn perform(&self, writes: &Writes) -> Result<(), StoreError> {
        writes.0.iter().try_for_each(|(sql, _, params)| self.queue(sql, &OwnedValue::params(params)))
    }

    pub(crate) fn is_rehearsing(&self) -> bool {
        self.rehearsal.borrow().is_some()
    }

    pub(crate) fn is_keyed(&self) -> bool {
        self.rehearsal.borrow().as_ref().is_some_and(|rehearsal| rehearsal.is_keyed)
    }

    /// Voids the current run, if there is one.
    pub(crate) fn leave_rehearsal(&self) -> Result<(), StoreError> {
        let mut rehearsal = self.rehearsal.borrow_mut();
        let Some(rehearsal) = rehearsal.as_mut() else { return Ok(()) };
        rehearsal.run.has_left = true;
        Err(StoreError::Deferred)
    }

    pub(super) fn rehearse_write(&self, sql: &str, params: Params<'_>) -> Result<(), StoreError> {
        let footprint = self.footprint(sql)?;
        if !self.is_keyed() || !footprint.writes || !self.keyed_tables.borrow().allow(sql, &footprint) {
            return self.leave_rehearsal();
        }
        if let Some(rehearsal) = self.rehearsal.borrow_mut().as_mut() {
            rehearsal.run.writes.0.push((sql.to_owned(), footprint, OwnedValue::all(params)));
        }
        Ok(())
    }

    pub(super) fn rehearse_query(
        &self,
        sql: &str,
        params: Params<'_>,
        demand: Demand,
    ) -> Result<Arc<Vec<Record>>, StoreError> {
        // A reader's transaction refuses writes by itself.
        let footprint = self.writing.buffers.get().then(|| self.footprint(sql)).transpose()?;
        let mut rehearsal = self.rehearsal.borrow_mut();
        let Rehearsal { is_keyed, answers, run } = rehearsal.as_mut().ok_or(StoreError::Deferred)?;
        let is_unfit = |query: &Arc<Footprint>| {
            let mut written = run.writes.0.iter().flat_map(|(_, write, _)| &write.tables);
            query.writes
                || written.any(|table| query.tables.contains(table))
                || (*is_keyed && !self.keyed_tables.borrow().allow(sql, query))
        };
        if demand == Demand::Stream || footprint.as_ref().is_some_and(is_unfit) {
            run.has_left = true;
            return Err(StoreError::Deferred);
        }
        let question = Question { sql: sql.to_owned(), demand, params: OwnedValue::all(params) };
        answers.get(&question).cloned().ok_or_else(|| {
            run.questions.push(question);
            StoreError::Deferred
        })
    }
}

//! Applies the facts of a node to its counts.
//!
//! Facts of one epoch arrive in order, but a backfill may bring the epochs in any order. So the later fact wins, by its time.
//! Must not know: who may see a figure.

use desk_base::decisions::texts;
use kit::store::{Connection, StoreError};
use stockmesh_office_proto::v1::{StockCount, StockCountEvent, StockCountLine};
use stockmesh_proto::common::v1::ExceptionCode;
use stockmesh_proto::convert::principal_text;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{CountRequested, CountState, EntryBody, StockCounted};

use super::tables;

pub fn is_used(fact: &Fact) -> bool {
    matches!(fact, Fact::EpochOpened(_)) || count_id(fact).is_some()
}

fn count_id(fact: &Fact) -> Option<&str> {
    match fact {
        Fact::CountRequested(requested) => Some(&requested.count_id),
        Fact::StockCounted(counted) => Some(&counted.count_id),
        // The same command takes a counted count on to its review or its approval.
        Fact::CountStateChanged(changed) if changed.state() != CountState::Counted => Some(&changed.count_id),
        Fact::ExceptionRaised(raised)
            if raised.code() == ExceptionCode::CountVariance && raised.document_kind == "count" =>
        {
            Some(&raised.document_id)
        }
        _ => None,
    }
}

pub fn apply(connection: &Connection, node: &str, body: &EntryBody, fact: &Fact) -> Result<(), StoreError> {
    if matches!(fact, Fact::EpochOpened(_)) {
        return tables::note_recovery(connection, node, body.time_ms);
    }
    let Some(count_id) = count_id(fact) else { return Ok(()) };
    let new = || StockCount { node: node.to_owned(), count_id: count_id.to_owned(), ..StockCount::default() };
    let mut count = tables::count(connection, node, count_id)?.unwrap_or_else(new);
    match fact {
        Fact::CountRequested(requested) => request(&mut count, body, requested),
        Fact::StockCounted(counted) => record(connection, &mut count, body, counted)?,
        Fact::CountStateChanged(changed) => {
            enter(&mut count, body, changed.state, &changed.note);
            for number in &changed.booked_lines {
                if let Some(line) = tables::line(connection, node, count_id, *number)? {
                    tables::put_line(connection, node, count_id, &StockCountLine { booked: true, ..line })?;
                }
            }
        }
        Fact::ExceptionRaised(raised) => count.exception_id.clone_from(&raised.exception_id),
        _ => {}
    }
    tables::put_count(connection, &count)?;
    match fact {
        Fact::CountRequested(CountRequested { scope: Some(scope), .. }) => {
            tables::put_scope(connection, node, count_id, scope)
        }
        _ => Ok(()),
    }
}

fn request(count: &mut StockCount, body: &EntryBody, requested: &CountRequested) {
    let CountRequested { count_id: _, scope, blind, reference, lines } = requested;
    count.blind = *blind;
    count.reference.clone_from(reference);
    count.scope_summary = scope.as_ref().map(texts::scope).unwrap_or_default();
    count.requester = principal_text(body.principal.as_ref());
    count.requested_time_ms = body.time_ms;
    count.lines = count.lines.max(*lines);
    enter(count, body, CountState::Requested.into(), "");
}

fn enter(count: &mut StockCount, body: &EntryBody, state: i32, note: &str) {
    let (by, time_ms) = (principal_text(body.principal.as_ref()), body.time_ms);
    let at = count.history.partition_point(|event| event.time_ms <= time_ms);
    if at == count.history.len() {
        count.state = state;
    }
    count.history.insert(at, StockCountEvent { state, by, time_ms, note: note.to_owned() });
}

fn record(
    connection: &Connection,
    count: &mut StockCount,
    body: &EntryBody,
    figure: &StockCounted,
) -> Result<(), StoreError> {
    if let Some(counter) =
        body.principal.as_ref().filter(|counter| !figure.restated && !count.counters.contains(counter))
    {
        count.counters.push(counter.clone());
    }
    count.lines = count.lines.max(figure.line);
    let before = tables::line(connection, &count.node, &count.count_id, figure.line)?;
    match &before {
        Some(before) if before.counted_time_ms > body.time_ms => return Ok(()),
        Some(before) => {
            count.differing_lines -= u32::from(before.difference != 0);
            count.units_over -= before.difference.max(0);
            count.units_short += before.difference.min(0);
        }
        None => count.counted_lines += 1,
    }
    let difference = figure.counted - figure.expected;
    count.differing_lines += u32::from(difference != 0);
    count.units_over += difference.max(0);
    count.units_short -= difference.min(0);
    if let Some(before) = before.as_ref().filter(|_| figure.restated) {
        let line = StockCountLine { expected: figure.expected, difference, ..before.clone() };
        return tables::put_line(connection, &count.node, &count.count_id, &line);
    }
    let line = StockCountLine {
        line: figure.line,
        stock_key: figure.stock_key.clone(),
        bin: figure.bin.clone(),
        lot: figure.lot.clone(),
        expected: figure.expected,
        counted: figure.counted,
        difference,
        attempts: figure.attempt,
        previous_counted: before.map_or(0, |before| before.counted),
        counter: principal_text(body.principal.as_ref()),
        counted_time_ms: body.time_ms,
        serials: figure.serials.clone(),
        booked: false,
    };
    tables::put_line(connection, &count.node, &count.count_id, &line)
}

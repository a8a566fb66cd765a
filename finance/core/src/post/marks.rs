//! End-of-day marks in nodes' feeds. A mark promises that no more facts of that business day follow. A period close relies on these marks.

use stockmesh_proto::feed::v1::PeriodMarked;
use stockmesh_types::{BusinessDate, Reason, Reject};

use super::incoming::{Incoming, writer};
use crate::tables::{Nodes, Posted};

/// Feeds are read without gaps, so every fact up to the mark is posted or in suspense.
pub(super) fn period_marked<B: Nodes>(books: &mut B, incoming: &Incoming<'_>, fact: &PeriodMarked) -> Posted<(), B> {
    let (node, record) = writer(books, incoming)?;
    let day = BusinessDate::parse(&fact.business_date)?;
    if fact.last_seq + 1 != incoming.source.seq {
        let message = format!(
            "entry {} marks the day up to entry {}, not up to the one before it",
            incoming.source.seq, fact.last_seq
        );
        return Err(Reject::new(Reason::InvalidValue, message).field("last_seq").into());
    }
    // A day that has not come yet is not over, whatever the node's clock says.
    let arrived = incoming.ahead_of.map(|arrived| arrived.plus_days(-1));
    let day = arrived.map_or(day, |arrived| day.min(arrived));
    let known = match record.marked {
        // An earlier release took the word of a clock that was ahead.
        Some(known) if arrived.is_some() => Some(known.min(day)),
        known => known,
    };
    books.mark_day(node, record, known.max(Some(day)));
    Ok(())
}

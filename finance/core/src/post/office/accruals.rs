//! Accruals for closing a period while a feed is unreachable. A manual journal accrues the amounts that the feed may still bring. A second person
//! signs off the accrual.

use stockmesh_proto::feed::v1::CutOffAccrued;
use stockmesh_types::{Reason, Reject};

use super::closing::close_of;
use super::handed::{Handed, Offered, reason};
use super::journals::known_journal;
use crate::period::Period;
use crate::records::{Accrual, Approval, CloseState};
use crate::tables::{Closes, Ledger, Posted};

pub(super) fn cut_off_accrued<B: Closes + Ledger>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &CutOffAccrued,
) -> Posted<Offered, B> {
    let CutOffAccrued { entity, period, participant, journal_id, reason: why } = fact;
    let mut close = close_of(books, handed, entity, period)?;
    if close.state != CloseState::Soft {
        let message = format!("{period} of {entity} is not closed softly: accrue when its checklist says who is late");
        return Err(Reject::new(Reason::PeriodState, message).field("period").into());
    }
    if !participant.starts_with("node/") && !participant.starts_with("coordinator/") {
        let message = format!("{participant:?} is no feed: name it like `node/st-1`");
        return Err(Reject::new(Reason::InvalidValue, message).field("participant").into());
    }
    let journal = known_journal(books, journal_id)?;
    handed.author.check_second(&journal.prepared_by, &format!("journal {journal_id}"))?;
    let fits = journal.state == Approval::Posted
        && journal.reversed_by.is_empty()
        && journal.entity == close.entity
        && Period::of(journal.date) == close.period;
    if !fits {
        let message = format!("journal {journal_id} is not posted in {period} of {entity}, or was taken back");
        return Err(Reject::new(Reason::NotThisDocument, message).field("journal_id").into());
    }
    let accrual = Accrual {
        participant: participant.clone(),
        journal_id: journal_id.clone(),
        by: handed.author.name.clone(),
        reason: reason(why, "reason")?,
    };
    // Even an unchanged one is kept with its request, so that a late repeat does not undo later ones.
    close.accruals.retain(|known| known.participant != accrual.participant);
    close.accruals.push(accrual);
    books.put_close(close);
    Ok(Offered::Taken)
}

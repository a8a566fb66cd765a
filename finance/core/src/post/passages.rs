//! Cost of units that re-entered stock through a transfer, a conversion or a voided sale. The cost is posted once finance has the record of their
//! removal from stock (their *issue*).

use stockmesh_types::{Currency, Reason};

use crate::abroad::{keep_stock, rate_to_keep};
use crate::journal::Stamp;
use crate::late::pass_on;
use crate::late_steps::Late;
use crate::outcome::Wait;
use crate::records::{Passage, PassageId, Stage, spoken};
use crate::settings::practice::ONE_CURRENCY;
use crate::tables::{Costs, Currencies, Posted, Stock};
use crate::trails::follow_segments;
use crate::wakes;

/// Posts the cost of a passage once its origin is known. Provisional parts are corrected later.
pub(crate) fn cost_passage<B: Costs>(books: &mut B, id: &PassageId, stamp: &Stamp) -> Posted<(), B> {
    let mut passage = books.known_passage(id)?;
    if passage.costed {
        return Ok(());
    }
    let mut currency = None;
    for segment in &passage.segments {
        let issue = books.issue(&segment.issue)?;
        // Units that were found before anything had a cost are worth nothing, in no currency.
        let worthless = issue.settled(segment.from, segment.to) && issue.value(segment.from, segment.to) == 0;
        let Some(found) = issue.currency else {
            if worthless {
                continue;
            }
            return Err(Wait::partner(
                Stage::Passage,
                "COST_NOT_KNOWN",
                wakes::cost(&segment.issue),
                format!("waits for a first receipt of {}: its cost was never known", issue.stock_key),
            )
            .into());
        };
        if *currency.get_or_insert(found) != found && books.settings().practice < ONE_CURRENCY {
            let message = format!("the units of {} left at costs in several currencies", spoken(id));
            return Err(Wait::person(Stage::Passage, Reason::NotInThisRelease.code(), message).into());
        }
    }
    if books.settings().practice >= ONE_CURRENCY {
        keep_passage(books, &mut passage, currency, stamp)?;
    } else {
        keep_passage_as_before(books, &passage, currency)?;
    }
    follow_segments(books, id, &passage.segments)?;
    passage.costed = true;
    books.put_passage(id.clone(), passage);
    Ok(pass_on(books, vec![Late::Follower(id.clone())], stamp)?)
}

/// Finds the currencies of the stock that a passage's units join, and the rates that convert their cost.
fn keep_passage<B: Currencies + Stock>(
    books: &mut B,
    passage: &mut Passage,
    cost: Option<Currency>,
    stamp: &Stamp,
) -> Posted<(), B> {
    let (Some(cost), day) = (cost, stamp.effective) else { return Ok(()) };
    let mut kept_in = Vec::with_capacity(passage.parts.len());
    for part in &passage.parts {
        kept_in.push(match part.layer {
            Some(_) => Some(keep_stock(books, &passage.cell(part), (&passage.entity, cost), day)?),
            None => None,
        });
    }
    // A passage has one currency: that of the first stock that its units joined.
    let currency = kept_in.iter().flatten().next().copied().unwrap_or(cost);
    for segment in &mut passage.segments {
        let left_in = books.issue(&segment.issue)?.currency.filter(|left_in| *left_in != currency);
        if let Some(left_in) = left_in {
            segment.kept = Some(rate_to_keep(books, Stage::Passage, (left_in, currency), day)?);
        }
    }
    for (part, kept_in) in passage.parts.iter_mut().zip(kept_in) {
        if let Some(kept_in) = kept_in.filter(|kept_in| *kept_in != currency) {
            part.kept = Some(rate_to_keep(books, Stage::Passage, (currency, kept_in), day)?);
        }
    }
    if passage.markup_paid_minor != 0 && cost != currency {
        let paid = rate_to_keep(books, Stage::Passage, (cost, currency), day)?;
        passage.markup_paid_minor = paid.worth(passage.markup_paid_minor, cost, currency)?;
    }
    passage.currency = Some(currency);
    Ok(())
}

/// Rule of earlier releases: units costed in a currency other than their stock's wait for manual resolution.
fn keep_passage_as_before<B: Stock>(books: &mut B, passage: &Passage, currency: Option<Currency>) -> Posted<(), B> {
    let arrived: Vec<_> =
        passage.parts.iter().filter(|part| part.layer.is_some()).map(|part| passage.cell(part)).collect();
    for key in &arrived {
        if let (Some(known), Some(cost)) = (books.read_cell(key, |cell| cell.currency)?, currency)
            && known != cost
        {
            let message = format!("{} at {} is kept in {known}, and came at a cost in {cost}", key.stock_key, key.node);
            return Err(Wait::person(Stage::Passage, Reason::NotInThisRelease.code(), message).into());
        }
    }
    for key in arrived {
        books.edit_cell(&key, |cell| cell.currency = cell.currency.or(currency))?;
    }
    Ok(())
}

/// Posts the cost of several passages of one fact, each as far as possible. The error comes from the first passage that waits.
pub(crate) fn cost_passages<B: Costs>(books: &mut B, ids: &[PassageId], stamp: &Stamp) -> Posted<(), B> {
    let mut waits = None;
    for id in ids {
        match cost_passage(books, id, stamp) {
            Err(crate::post::Stop::Wait(wait)) => waits = waits.or(Some(wait)),
            done => done?,
        }
    }
    waits.map_or(Ok(()), |wait| Err(crate::post::Stop::Wait(wait)))
}

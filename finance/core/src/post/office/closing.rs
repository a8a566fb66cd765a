//! Period closes: a soft close, then a hard close by a different person. Failed checklist items are waived by name. Reopening a hard-closed period
//! takes two people, and the former close stays readable as a version.
//!
//! The checklist is computed from the whole ledger file, and arrives with the fact. This module checks that no item fails, that the checklist's
//! waivers match the recorded waivers, and that nothing was posted since the checklist was computed.
//!
//! A step of a close is accepted under a new request id even if it changes nothing, because only accepted requests are remembered. If the request
//! were not remembered, a late retry of it would be refused once the period had been reopened.

use stockmesh_proto::convert::{currency, specified};
use stockmesh_proto::feed::v1::{
    CloseItem, CloseItemWaived, CloseOutcome, ClosingBalance, PeriodHardClosed, PeriodReopenProposed, PeriodReopened,
    PeriodSoftClosed,
};
use stockmesh_types::{BusinessDate, ChainHash, LegalEntity, OrderId, Reason, Reject};

use super::handed::{Author, Handed, Offered, check_open, reason};
use crate::period::Period;
use crate::records::{Close, CloseState, CloseVersion, ClosedItem, FrozenBalance, ItemOutcome, Waiver};
use crate::settings::practice::SOFT_CLOSES_END;
use crate::tables::{Closes, Ledger, Posted};

/// Maximum number of people who may still post after a soft close.
const MAX_STILL: usize = 50;

pub(super) fn period_soft_closed<B: Closes + Ledger>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &PeriodSoftClosed,
) -> Posted<Offered, B> {
    let mut close = close_of(books, handed, &fact.entity, &fact.period)?;
    check_person(&handed.author)?;
    let refuse = |text: &str| {
        Err(Reject::new(Reason::PeriodState, format!("{} of {} is {text}", fact.period, fact.entity))
            .field("period")
            .into())
    };
    match close.state {
        CloseState::Open => {}
        CloseState::Soft if close.soft_by == handed.author.name && close.still_posting == fact.still_posting => {
            return Ok(Offered::Taken);
        }
        CloseState::Soft => return refuse("closed softly already"),
        CloseState::Hard => return refuse("closed"),
    }
    let today = BusinessDate::parse(&handed.incoming.body.business_date)?;
    if books.settings().practice >= SOFT_CLOSES_END && today < close.period.last_day() {
        return refuse(&format!("not over: close it from {} on", close.period.last_day()));
    }
    if fact.still_posting.len() > MAX_STILL {
        let message = format!("{} people: {MAX_STILL} at most", fact.still_posting.len());
        return Err(Reject::new(Reason::TooManyLines, message).field("still_posting").into());
    }
    for person in &fact.still_posting {
        OrderId::new(person).map_err(|reject| reject.field("still_posting"))?;
    }
    close.state = CloseState::Soft;
    close.soft_by.clone_from(&handed.author.name);
    close.still_posting.clone_from(&fact.still_posting);
    books.put_close(close);
    Ok(Offered::Taken)
}

pub(super) fn close_item_waived<B: Closes + Ledger>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &CloseItemWaived,
) -> Posted<Offered, B> {
    let mut close = close_of(books, handed, &fact.entity, &fact.period)?;
    check_person(&handed.author)?;
    let why = reason(&fact.reason, "reason")?;
    let item = OrderId::new(&fact.item).map_err(|reject| reject.field("item"))?.to_string();
    if close.state != CloseState::Soft {
        let message =
            format!("{} of {} is not closed softly: waive what its checklist then says", fact.period, fact.entity);
        return Err(Reject::new(Reason::PeriodState, message).field("period").into());
    }
    let waiver = Waiver { item, by: handed.author.name.clone(), reason: why };
    if close.waivers.contains(&waiver) {
        return Ok(Offered::Taken);
    }
    close.waivers.retain(|known| known.item != waiver.item);
    close.waivers.push(waiver);
    books.put_close(close);
    Ok(Offered::Taken)
}

pub(super) fn period_hard_closed<B: Closes + Ledger>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &PeriodHardClosed,
) -> Posted<Offered, B> {
    let mut close = close_of(books, handed, &fact.entity, &fact.period)?;
    if close.state != CloseState::Soft {
        let state = if close.state == CloseState::Hard { "closed already" } else { "not closed softly yet" };
        let message = format!("{} of {} is {state}", fact.period, fact.entity);
        return Err(Reject::new(Reason::PeriodState, message).field("period").into());
    }
    handed.author.check_second(&close.soft_by, &format!("the soft close of {}", fact.period))?;
    let hash = ChainHash::from_bytes(&fact.ledger_hash);
    if (fact.ledger_number, hash) != (books.head().number, Some(books.head().hash)) {
        let message = "something was posted since the checklist was computed: close again";
        return Err(Reject::new(Reason::PeriodState, message).field("ledger_number").into());
    }
    if let Some(last) = books.closed_until(&close.entity)
        && Period::of(last).next() != close.period
    {
        let message = format!("{} of {} is closed next", Period::of(last).next(), close.entity);
        return Err(Reject::new(Reason::PeriodState, message).field("period").into());
    }
    let items = fact.items.iter().map(|item| closed_item(item, &close.waivers)).collect::<Result<Vec<_>, _>>()?;
    check_items(&items, &close)?;
    let balances = fact.balances.iter().map(frozen).collect::<Result<Vec<_>, _>>()?;
    close.state = CloseState::Hard;
    close.versions += 1;
    let version = CloseVersion {
        seq: handed.seq(),
        entity: close.entity.clone(),
        period: close.period,
        version: close.versions,
        closed_by: handed.author.name.clone(),
        closed_time_ms: handed.time_ms(),
        ledger_number: fact.ledger_number,
        ledger_hash: books.head().hash.to_string(),
        items,
        balances,
    };
    books.close_until(&close.entity, Some(close.period.last_day()));
    books.put_close_version(version);
    books.put_close(close);
    Ok(Offered::Taken)
}

pub(super) fn reopen_proposed<B: Closes + Ledger>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &PeriodReopenProposed,
) -> Posted<Offered, B> {
    let mut close = close_of(books, handed, &fact.entity, &fact.period)?;
    check_person(&handed.author)?;
    let why = reason(&fact.reason, "reason")?;
    if close.state == CloseState::Soft && books.settings().practice >= SOFT_CLOSES_END {
        // No trial balance stands on it: one person is enough.
        open(&mut close);
        books.put_close(close);
        return Ok(Offered::Taken);
    }
    check_last(books, &close)?;
    if close.reopen_by == handed.author.name && close.reopen_reason == why {
        return Ok(Offered::Taken);
    }
    close.reopen_by.clone_from(&handed.author.name);
    close.reopen_reason = why;
    books.put_close(close);
    Ok(Offered::Taken)
}

pub(super) fn period_reopened<B: Closes + Ledger>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &PeriodReopened,
) -> Posted<Offered, B> {
    let mut close = close_of(books, handed, &fact.entity, &fact.period)?;
    check_last(books, &close)?;
    if close.reopen_by.is_empty() {
        let message = format!("nobody asked for {} of {} to be opened again", fact.period, fact.entity);
        return Err(Reject::new(Reason::NotProposed, message).field("period").into());
    }
    handed.author.check_second(&close.reopen_by, &format!("the opening of {}", fact.period))?;
    open(&mut close);
    // Earlier closes stay closed.
    let before = close.period.previous();
    let was_closed = books.close(&close.entity, before)?.is_some_and(|close| close.state == CloseState::Hard);
    books.close_until(&close.entity, was_closed.then(|| before.last_day()));
    books.put_close(close);
    Ok(Offered::Taken)
}

/// The close of a period that may not have begun yet.
pub(super) fn close_of<B: Closes + Ledger>(
    books: &mut B,
    handed: &Handed<'_>,
    entity: &str,
    period: &str,
) -> Posted<Close, B> {
    let entity = LegalEntity::new(entity).map_err(|reject| reject.field("entity"))?;
    let period = Period::parse(period).map_err(|reject| reject.field("period"))?;
    let close = books.close(&entity, period)?.unwrap_or_else(|| Close {
        seq: handed.seq(),
        entity: entity.clone(),
        period,
        state: CloseState::Open,
        soft_by: String::new(),
        still_posting: Vec::new(),
        waivers: Vec::new(),
        accruals: Vec::new(),
        versions: 0,
        reopen_by: String::new(),
        reopen_reason: String::new(),
    });
    if close.state != CloseState::Hard {
        check_open(books, period.last_day(), &entity).map_err(|reject| reject.field("period"))?;
    }
    Ok(close)
}

/// Checks that the period is the last closed period. Earlier periods can't be reopened, because later periods build on them.
fn check_last<B: Ledger>(books: &B, close: &Close) -> Result<(), Reject> {
    let last = books.closed_until(&close.entity);
    if close.state == CloseState::Hard && last == Some(close.period.last_day()) {
        return Ok(());
    }
    let message = format!("{} is not the last closed period of {}", close.period, close.entity);
    Err(Reject::new(Reason::PeriodState, message).field("period"))
}

fn open(close: &mut Close) {
    close.state = CloseState::Open;
    close.soft_by.clear();
    close.still_posting.clear();
    close.waivers.clear();
    close.accruals.clear();
    close.reopen_by.clear();
}

fn check_person(author: &Author) -> Result<(), Reject> {
    if author.is_person {
        return Ok(());
    }
    let message = format!("{} may not close periods: a person must", author.name);
    Err(Reject::new(Reason::NotAllowed, message).field("person"))
}

fn closed_item(wire: &CloseItem, waivers: &[Waiver]) -> Result<ClosedItem, Reject> {
    let outcome = match specified::<CloseOutcome>(wire.outcome, "items.outcome")? {
        CloseOutcome::Unspecified | CloseOutcome::Fail => ItemOutcome::Fail,
        CloseOutcome::Pass => ItemOutcome::Pass,
        CloseOutcome::Waived => ItemOutcome::Waived,
    };
    let waiver = waivers.iter().find(|waiver| waiver.item == wire.item).filter(|_| outcome == ItemOutcome::Waived);
    if outcome == ItemOutcome::Waived && waiver.is_none() {
        let message = format!("nobody waived {}", wire.item);
        return Err(Reject::new(Reason::CloseItemFails, message).field("items"));
    }
    Ok(ClosedItem {
        item: wire.item.clone(),
        outcome,
        details: wire.details.clone(),
        waived_by: waiver.map(|waiver| waiver.by.clone()).unwrap_or_default(),
        waiver_reason: waiver.map(|waiver| waiver.reason.clone()).unwrap_or_default(),
    })
}

fn check_items(items: &[ClosedItem], close: &Close) -> Result<(), Reject> {
    let failing: Vec<_> =
        items.iter().filter(|item| item.outcome == ItemOutcome::Fail).map(|item| item.item.as_str()).collect();
    if failing.is_empty() && !items.is_empty() {
        return Ok(());
    }
    let message = format!(
        "{} of {} can't be closed: {} fail; `stockmesh-finance close status` says why, and `close waive` accepts one",
        close.period,
        close.entity,
        failing.join(", ")
    );
    Err(Reject::new(Reason::CloseItemFails, message).field("period"))
}

fn frozen(wire: &ClosingBalance) -> Result<FrozenBalance, Reject> {
    let currency = currency(&wire.currency_code, "balances.currency_code")?;
    Ok(FrozenBalance { account: wire.account.clone(), currency, balance_minor: wire.balance_minor })
}

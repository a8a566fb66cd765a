//! Reported losses that wait for a manager. Their units leave sellable stock at once, so that nobody buys missing goods. They stay in the
//! books until someone other than the reporter enters how many were found.
//!
//! ```text
//!   sellable ── reported ──> quarantined ──┬── found ──> sellable
//!                                          └── lost ───> booked as reported: a loss, or a write-off
//! ```
//!
//! Must not know: people's limits.

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{AdjustReason, MoveReason, StockAdjusted, StockWrittenOff};
use stockmesh_types::{ExceptionCode, OrderId, Quantity, Reason, Reject, StockKey};

use super::moved::Moved;
use crate::draft::Draft;
use crate::site::raise::Raise;
use crate::site::records::ReportedLoss;
use crate::site::{Condition, Exception, ExceptionId, TakeRule, Topic, UnitGroup, key_of, split_units};

/// Units that leave sellable stock until a manager decides.
pub(crate) struct SetAside<'a> {
    /// Number of the movement.
    pub(crate) movement_id: &'a OrderId,
    /// Stock key.
    pub(crate) stock_key: &'a StockKey,
    /// Base units.
    pub(crate) quantity: Quantity,
    /// Units to take; none: any.
    pub(crate) units: &'a [UnitGroup],
    /// Document or note.
    pub(crate) reference: String,
    /// As entered.
    pub(crate) entered: Option<common::EnteredQuantity>,
}

impl SetAside<'_> {
    /// Sets the units aside, and returns the units taken.
    ///
    /// # Errors
    /// As [`Draft::take_units`].
    pub(crate) fn take(self, draft: &mut Draft<'_>, rule: TakeRule) -> Result<Vec<UnitGroup>, Reject> {
        let Self { movement_id, stock_key, quantity, units, reference, entered } = self;
        let taken = draft.take_units(stock_key, Condition::Sellable, quantity, units, rule)?;
        draft.put_units(stock_key, Condition::Quarantined, &taken)?;
        let (from, reason) = (Condition::Sellable, MoveReason::Quarantine);
        let moved = Moved { movement_id, stock_key, base: quantity, from, reason };
        draft.say(moved.fact(Condition::Quarantined, reference, entered, &taken));
        Ok(taken)
    }
}

/// Booking of the units when they stay lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BookedAs {
    /// A correction of the stock figure.
    Adjusted(AdjustReason),
    /// A write-off.
    WrittenOff(MoveReason),
}

/// The exception about shelf units. `what` describes their reported state, for people.
pub(crate) fn of_shelf<'a>(stock_key: &'a StockKey, quantity: Quantity, what: &str) -> Raise<'a> {
    Raise {
        code: ExceptionCode::LossReported,
        stock_key: Some(stock_key),
        quantity,
        document_kind: "",
        document_id: "",
        line: 0,
        description: format!(
            "{quantity} units of {stock_key} are said to be {what}: they are quarantined until a manager decides"
        ),
    }
}

/// Raises the exception by which a manager decides about units that were set aside.
pub(crate) fn report(
    draft: &mut Draft<'_>,
    raise: Raise<'_>,
    units: &[UnitGroup],
    booked_as: BookedAs,
    reference: &str,
) -> ExceptionId {
    let (adjusted, written_off) = match booked_as {
        BookedAs::Adjusted(reason) => (reason, MoveReason::Unspecified),
        BookedAs::WrittenOff(reason) => (AdjustReason::Unspecified, reason),
    };
    let loss = ReportedLoss {
        quantity: UnitGroup::total(units),
        reported_by: draft.reporter.clone(),
        adjusted: adjusted.into(),
        written_off: written_off.into(),
        reference: reference.to_owned(),
        units: UnitGroup::to_wire(units),
    };
    let id = draft.raise(raise, None);
    if let Some(mut exception) = draft.site.exceptions.get(&id).cloned() {
        exception.loss = Some(loss);
        draft.site.exceptions.put(id, exception);
    }
    id
}

/// Applies the decision: `found` units are sellable again, and the rest are booked as lost. Their current bins do not matter.
///
/// # Errors
/// [`Reason::NothingHeld`] when `found` exceeds the waiting units.
pub(crate) fn decide(
    draft: &mut Draft<'_>,
    id: ExceptionId,
    loss: &ReportedLoss,
    found: Quantity,
) -> Result<(), Reject> {
    let Exception { raised, raised_time_ms, .. } = draft.open_exception(id)?.clone();
    let Some(stock_key) = raised.and_then(|raised| key_of(&raised.stock_key)) else { return Ok(()) };
    // A recovery may have taken some of them away.
    let here = loss.quantity.min(draft.cell(&stock_key).quarantined);
    if found > here {
        let message = format!("{here} units of {stock_key} wait for a decision about {id}, {found} were found");
        return Err(Reject::new(Reason::NothingHeld, message).field("found"));
    }
    let named = UnitGroup::of_wire(&loss.units, "units").ok().filter(|units| UnitGroup::total(units) == here);
    let (back, gone) = split_units(named.unwrap_or_default(), found);
    if found > 0 {
        release(draft, &stock_key, &OrderId::new(&format!("{id}/found"))?, found, &back, MoveReason::Release)?;
        if loss.written_off() == MoveReason::Unspecified {
            // They were here all along, so a count may have booked them as its gain.
            draft.offset(&stock_key, found, raised_time_ms, None);
        }
    }
    if here > found {
        book(draft, &stock_key, &OrderId::new(&format!("{id}/lost"))?, loss, here - found, &gone)?;
    }
    Ok(())
}

fn release(
    draft: &mut Draft<'_>,
    stock_key: &StockKey,
    movement_id: &OrderId,
    quantity: Quantity,
    units: &[UnitGroup],
    reason: MoveReason,
) -> Result<Vec<UnitGroup>, Reject> {
    let from = Condition::Quarantined;
    let taken = draft.take_as_said(stock_key, from, quantity, units)?;
    draft.put_units(stock_key, Condition::Sellable, &taken)?;
    let moved = Moved { movement_id, stock_key, base: quantity, from, reason };
    draft.say(moved.fact(Condition::Sellable, String::new(), None, &taken));
    Ok(taken)
}

fn book(
    draft: &mut Draft<'_>,
    stock_key: &StockKey,
    id: &OrderId,
    loss: &ReportedLoss,
    lost: Quantity,
    units: &[UnitGroup],
) -> Result<(), Reject> {
    if loss.written_off() != MoveReason::Unspecified {
        let taken = draft.take_as_said(stock_key, Condition::Quarantined, lost, units)?;
        draft.cell(stock_key).dispose(lost);
        draft.say(Fact::StockWrittenOff(StockWrittenOff {
            movement_id: id.to_string(),
            stock_key: Some(stock_key.into()),
            quantity: lost,
            from: Condition::Quarantined.wire().into(),
            reason: loss.written_off,
            reference: loss.reference.clone(),
            entered: None,
            units: UnitGroup::to_wire(&taken),
            reversed: None,
        }));
        return Ok(());
    }
    // The books know a loss as a correction of sellable stock: the units go back there, and are struck off.
    let taken = release(draft, stock_key, id, lost, units, MoveReason::Correction)?;
    // Units that were sold before they were booked in are not lost: these are they.
    let sold = draft.cell(stock_key).cover_sold_ahead();
    let lost = lost - sold;
    if lost == 0 {
        return Ok(());
    }
    let (_, gone) = split_units(taken, sold);
    let taken = draft.take_as_said(stock_key, Condition::Sellable, lost, &gone)?;
    draft.cell(stock_key).correct(-lost);
    draft.say(Fact::StockAdjusted(StockAdjusted {
        adjustment_id: id.to_string(),
        stock_key: Some(stock_key.into()),
        delta: -lost,
        reason: loss.adjusted,
        reference: loss.reference.clone(),
        entered: None,
        units: UnitGroup::to_wire(&taken),
        count_id: String::new(),
    }));
    Ok(())
}

/// Refuses manual moves of units that wait for a decision.
///
/// # Errors
/// [`Reason::ExceptionHolds`].
pub(crate) fn free_of_reports(draft: &Draft<'_>, stock_key: &StockKey, asked: Quantity) -> Result<(), Reject> {
    let reports = draft.site.exceptions_about(&[Topic::Units(stock_key.clone())], |open| open.loss.is_some());
    let waiting: Vec<(ExceptionId, Quantity)> =
        reports.into_iter().filter_map(|(id, open)| Some((id, open.loss?.quantity))).collect();
    let held: Quantity = waiting.iter().map(|(_, quantity)| quantity).sum();
    let there = draft.state().cell(stock_key).map_or(0, |cell| cell.quarantined);
    match waiting.first() {
        Some((id, _)) if asked > there - held => {
            let message = format!(
                "{held} of {there} quarantined units of {stock_key} were reported lost: say how many were found (`exceptions resolve \
                 {id} --found …`)"
            );
            Err(Reject::new(Reason::ExceptionHolds, message).field("quantity"))
        }
        _ => Ok(()),
    }
}

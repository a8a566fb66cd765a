//! Books the difference of each count line as an adjustment that refers to the count. A surplus that a transfer still owes is received instead.

use std::collections::BTreeSet;

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{AdjustReason, StockAdjusted};
use stockmesh_types::{Quantity, Reject, StockKey};

use super::late::remember;
use super::open::lines_of;
use crate::command::transfer::receive_found;
use crate::draft::Draft;
use crate::site::{Condition, CountId, CountLine, CountedLine, Exception, Label, Serial, TakeRule, Topic, UnitGroup};

/// Books the differences of all lines that have a figure and are not booked yet, and returns those lines.
///
/// # Errors
/// [`stockmesh_types::Reason::InsufficientOnHand`] when fewer units are left than are missing, and
/// [`stockmesh_types::Reason::QuantityTooLarge`]: count such a line again.
pub(super) fn differences(draft: &mut Draft<'_>, id: CountId) -> Result<Vec<u32>, Reject> {
    let (reference, time) =
        (draft.site.counts.get(&id).map(|count| count.reference.clone()).unwrap_or_default(), draft.meta.time.0);
    let mut counted = BTreeSet::new();
    let mut booked = Vec::new();
    for ((_, n), line) in lines_of(draft, id) {
        let Some(subject) = CountedLine::of(&line).filter(|_| line.figure.is_some() && !line.booked) else { continue };
        booked.push(n);
        if subject.bin.is_none() {
            draft.cell(&subject.stock_key).note_count(time);
            counted.insert(subject.stock_key.clone());
        }
        let moved = apply(draft, (id, n), &subject, &line).map_err(|reject| reject.field(format!("lines[{n}]")))?;
        for (part, (delta, units)) in moved.into_iter().enumerate() {
            draft.cell(&subject.stock_key).correct(delta);
            remember(draft, id, &subject.stock_key, &line, delta);
            let part = if part == 0 { n.to_string() } else { format!("{n}.{part}") };
            let adjustment_id = draft.part_id(id, part);
            draft.say(Fact::StockAdjusted(StockAdjusted {
                adjustment_id,
                stock_key: line.stock_key.clone(),
                delta,
                reason: AdjustReason::Count.into(),
                reference: reference.clone(),
                entered: None,
                units: UnitGroup::to_wire(&units),
                count_id: id.to_string(),
            }));
        }
    }
    if !counted.is_empty() {
        close_short_picks(draft, &counted);
    }
    Ok(booked)
}

/// Closes short-pick exceptions for stock keys that were counted in full. Losses that wait for a manager stay open.
fn close_short_picks(draft: &mut Draft<'_>, counted: &BTreeSet<StockKey>) {
    let is_answered = |open: &Exception| {
        open.loss.is_none()
            && open.raised.as_ref().is_some_and(|raised| raised.code() == common::ExceptionCode::ShortPick)
    };
    let topics: Vec<Topic> = counted.iter().cloned().map(Topic::Units).collect();
    for id in draft.site.exceptions_about(&topics, is_answered).into_keys() {
        draft.close_exception(id, "the stock key was counted", Vec::new());
    }
}

/// Removes missing units and adds found units. Returns the changes of sellable units, with lots and serial numbers.
fn apply(
    draft: &mut Draft<'_>,
    at: (CountId, u32),
    subject: &CountedLine,
    line: &CountLine,
) -> Result<Vec<(Quantity, Vec<UnitGroup>)>, Reject> {
    let CountedLine { stock_key, bin, lot } = subject;
    let figure = line.figure.clone().unwrap_or_default();
    if !figure.missing.is_empty() || !figure.extra.is_empty() {
        return serials(draft, at, subject, &figure.missing, &figure.extra);
    }
    let delta = line.variance();
    let group = |quantity| UnitGroup { lot: lot.clone(), bin: bin.clone(), ..UnitGroup::plain(quantity) };
    if delta > 0 {
        return Ok(add(draft, at, stock_key, group(delta))?.into_iter().collect());
    }
    if delta == 0 {
        return Ok(Vec::new());
    }
    // Units may have left the place since it was counted: then the rest is taken wherever the stock key lies.
    let here = draft.expected_now(subject).clamp(0, -delta);
    let mut units = Vec::new();
    if here > 0 {
        units.extend(draft.take_units(stock_key, Condition::Sellable, here, &[group(here)], TakeRule::RECORDED)?);
    }
    let elsewhere = -delta - here;
    if elsewhere > 0 {
        units.extend(draft.take_units(stock_key, Condition::Sellable, elsewhere, &[], TakeRule::RECORDED)?);
    }
    Ok(vec![(delta, units)])
}

/// Books serial numbers: removes unseen numbers that are still on record, and adds seen numbers that are still not on record.
fn serials(
    draft: &mut Draft<'_>,
    at: (CountId, u32),
    subject: &CountedLine,
    missing: &[String],
    extra: &[String],
) -> Result<Vec<(Quantity, Vec<UnitGroup>)>, Reject> {
    let CountedLine { stock_key, bin, lot } = subject;
    let here = draft.serials_at(stock_key, Condition::Sellable, bin, lot);
    let known = |text: &String| Label::new(text, "serials").ok();
    let mut gone: Vec<Label> = missing.iter().filter_map(known).filter(|serial| here.contains(serial)).collect();
    let item = &stock_key.item;
    let absent = |serial: &Label| draft.site.serials.get(&(item.clone(), serial.clone())).is_none();
    let mut come: Vec<Label> = extra.iter().filter_map(known).filter(absent).collect();
    let place =
        Serial { stock_key: stock_key.clone(), condition: Condition::Sellable, lot: lot.clone(), bin: bin.clone() };
    draft.agree_with_count(&place, &mut gone, &mut come);
    let group = |serials: Vec<Label>| UnitGroup {
        // Serial numbers of one count are few.
        quantity: Quantity::try_from(serials.len()).unwrap_or(Quantity::MAX),
        lot: lot.clone(),
        expiry: None,
        bin: bin.clone(),
        serials,
    };
    let mut moved = Vec::new();
    if !gone.is_empty() {
        let lost = group(gone);
        let quantity = lost.quantity;
        let units = draft.take_units(stock_key, Condition::Sellable, quantity, &[lost], TakeRule::WITHIN)?;
        moved.push((-quantity, units));
    }
    if !come.is_empty() {
        moved.extend(add(draft, at, stock_key, group(come))?);
    }
    Ok(moved)
}

/// Adds a surplus. Returns the part that no transfer accounts for, if any.
fn add(
    draft: &mut Draft<'_>,
    (id, n): (CountId, u32),
    key: &StockKey,
    surplus: UnitGroup,
) -> Result<Option<(Quantity, Vec<UnitGroup>)>, Reject> {
    draft.fits(key, surplus.quantity)?;
    let found = receive_found(draft, &draft.part_id(id, n), key, vec![surplus])?;
    draft.put_units(key, Condition::Sellable, &found)?;
    Ok((!found.is_empty()).then(|| (UnitGroup::total(&found), found)))
}

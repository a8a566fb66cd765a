//! Expected receipts: the coordinator announces and closes them, and people may close them too. This module also carries out decisions about units
//! that are held because a delivery differed from the expected receipt.

use std::collections::BTreeMap;

use prost::Message;
use stockmesh_proto::convert;
use stockmesh_proto::feed::v1 as feed;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    InboundAnnounced, InboundClaimed, InboundCloseReason, InboundClosed, InboundLineResult, InboundReceiptsClosed,
    ReceiptDecision, ReceiptDifferenceResolved,
};
use stockmesh_proto::node::v1::{CloseInboundResponse, ResolveReceiptDifferenceResponse};
use stockmesh_types::{DAY_MS, ExceptionCode, MAX_QUANTITY, OrderId, Quantity, Reason, Reject, StockKey};

use super::expected::{about, fill_claim, id_of_transfer, known, shipped_so_far, transfer_of};
use super::reverse::expect_again;
use super::transfer::taken_in;
use crate::documents::{Document, DocumentKind};
use crate::draft::Draft;
use crate::effects::{Answer, Context};
use crate::site::raise::Raise;
use crate::site::{
    Condition, Exception, ExceptionId, HeldUnits, Inbound, InboundLine, Label, TakeRule, Topic, UnitGroup, key_of,
    split_units, views,
};

/// Milliseconds for which a closed receipt is kept, so that late goods are still matched.
const KNOWN_AFTER_CLOSE_MS: i64 = 30 * DAY_MS;
/// Longest record of an expected receipt: it must fit into one value of the store.
const MAX_RECORD_BYTES: usize = 64 * 1024;

/// Applies an announcement. It replaces a lower revision, and keeps the received units.
pub(super) fn announce(draft: &mut Draft<'_>, announced: InboundAnnounced) -> Result<(), Reject> {
    let id = inbound_id(&announced.inbound_id)?;
    forget_old(draft);
    let before = draft.site.inbounds.get(&id).cloned();
    if before.as_ref().is_some_and(|before| before.revision >= announced.revision) {
        return Ok(());
    }
    let InboundAnnounced {
        kind,
        reference,
        supplier,
        source_node,
        expected_date,
        lines,
        notices,
        revision,
        reopened,
        ..
    } = announced;
    let transfer_id = transfer_of(id.as_str());
    let booked = match transfer_id.as_ref().and_then(|id| draft.document(DocumentKind::Transfer, id)) {
        Some(Document::Transfer(progress)) => progress.lines,
        _ => Vec::new(),
    };
    let received = |announced: &feed::InboundLine| {
        let line = announced.line;
        let before = before.as_ref().and_then(|before| before.lines.iter().find(|known| known.line == line));
        match before {
            Some(line) => line.received,
            // The node had forgotten it.
            None if reopened => announced.received_quantity.clamp(0, MAX_QUANTITY),
            // Units that were booked before anybody announced them.
            None => booked.iter().find(|known| known.line == line).map_or(0, |known| known.received + known.damaged),
        }
    };
    let mut taken: Vec<InboundLine> = lines
        .into_iter()
        .map(|line| InboundLine {
            received: received(&line),
            line: line.line,
            stock_key: line.stock_key,
            expected: line.quantity.clamp(0, MAX_QUANTITY),
            claimed: line.claimed_quantity.clamp(0, MAX_QUANTITY),
            cost: line.cost,
        })
        .collect();
    // A line that is no longer announced and of which something came stays, with nothing expected.
    let gone = before.iter().flat_map(|before| &before.lines).filter(|line| line.received > 0);
    for line in gone {
        if !taken.iter().any(|now| now.line == line.line) {
            taken.push(InboundLine { expected: 0, claimed: 0, ..line.clone() });
        }
    }
    let source = if supplier.is_empty() { source_node } else { supplier };
    let mut record = Inbound {
        kind,
        reference,
        source,
        expected_date,
        revision,
        lines: taken,
        closed: !reopened && before.as_ref().is_some_and(|before| before.closed),
        closed_time_ms: before.as_ref().filter(|_| !reopened).map_or(0, |before| before.closed_time_ms),
        notices,
    };
    if record.encoded_len() > MAX_RECORD_BYTES {
        for notice in &mut record.notices {
            notice.packages.clear();
        }
        let description =
            "its advance ship notices are too long to be kept here: receive without their lots and serial numbers";
        draft.raise(
            Raise { description: description.to_owned(), ..about(ExceptionCode::IntegrationFailed, id.as_str()) },
            None,
        );
    }
    draft.site.inbounds.put(id, record);
    transfer_id.map_or(Ok(()), |id| take_in_announced(draft, &id))
}

/// Applies the coordinator's close. Missing units raise an exception, unless the receipt was cancelled.
pub(super) fn closed_by_coordinator(draft: &mut Draft<'_>, closed: &InboundClosed) -> Result<(), Reject> {
    let id = inbound_id(&closed.inbound_id)?;
    let Some(mut known) = draft.site.inbounds.get(&id).cloned() else { return Ok(()) };
    if !known.closed {
        let called_off = closed.reason == i32::from(InboundCloseReason::Cancelled);
        if called_off && known.kind() == feed::InboundKind::Transfer {
            // It turns round: nothing of it is missing here.
            known.lines.iter_mut().for_each(|line| line.expected = line.expected.min(line.received));
        }
        close(draft, &id, known, !called_off);
    }
    Ok(())
}

/// Applies a line's claim.
pub(super) fn claimed(draft: &mut Draft<'_>, claimed: &InboundClaimed) -> Result<(), Reject> {
    let id = inbound_id(&claimed.inbound_id)?;
    let Some(mut known) = draft.site.inbounds.get(&id).cloned() else { return Ok(()) };
    for line in known.lines.iter_mut().filter(|line| line.line == claimed.line) {
        line.claimed = claimed.claimed_quantity.clamp(0, MAX_QUANTITY);
    }
    draft.site.inbounds.put(id, known);
    Ok(())
}

fn inbound_id(text: &str) -> Result<OrderId, Reject> {
    OrderId::new(text).map_err(|reject| reject.field("inbound_id"))
}

/// Prunes a few receipts that were closed long ago. Runs with each announcement.
fn forget_old(draft: &mut Draft<'_>) {
    let before = draft.meta.time.0 - KNOWN_AFTER_CLOSE_MS;
    for id in draft.state().site().inbounds_closed_before(before, 16) {
        draft.site.inbounds.remove(id);
    }
}

/// Closes an expected receipt; returns the exceptions for missing units.
fn close(draft: &mut Draft<'_>, id: &OrderId, mut inbound: Inbound, missing_matters: bool) -> Vec<String> {
    inbound.closed = true;
    inbound.closed_time_ms = draft.meta.time.0;
    let mut raised = Vec::new();
    let mut results = Vec::with_capacity(inbound.lines.len());
    // Units of a transfer that people declared missing have an exception already.
    let told = match transfer_of(id.as_str()).and_then(|id| draft.document(DocumentKind::Transfer, &id)) {
        Some(Document::Transfer(progress)) => progress.lines,
        _ => Vec::new(),
    };
    for line in &inbound.lines {
        let told = told.iter().find(|known| known.line == line.line).map_or(0, |known| known.short);
        let missing = line.expected - line.received - told;
        if missing > 0 && missing_matters {
            let key = key_of(&line.stock_key);
            let raise = Raise {
                stock_key: key.as_ref(),
                quantity: missing,
                line: line.line,
                description: format!("{} of {} expected units came", line.received, line.expected),
                ..about(ExceptionCode::UnderReceipt, id.as_str())
            };
            raised.push(draft.raise(raise, None).to_string());
        }
        results.push(InboundLineResult {
            line: line.line,
            stock_key: line.stock_key.clone(),
            expected: line.expected,
            received: line.received,
        });
    }
    draft.site.inbounds.put(id.clone(), inbound);
    draft.say(Fact::InboundReceiptsClosed(InboundReceiptsClosed { inbound_id: id.to_string(), lines: results }));
    raised
}

/// Closes an expected receipt: no more goods will come.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CloseInbound {
    /// Expected receipt.
    pub inbound: OrderId,
}

impl CloseInbound {
    pub(super) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { inbound: id } = self;
        let inbound = known(draft, &id)?;
        if inbound.closed {
            let message = format!("{id} is closed");
            return Err(Reject::new(Reason::InboundClosed, message).field("inbound_id"));
        }
        let exception_ids = close(draft, &id, inbound, true);
        let closed = known(draft, &id)?;
        let inbound = Some(views::inbound(&id, &closed, &[], context.business_date));
        Ok(Answer::InboundClosed(Box::new(CloseInboundResponse { inbound, exception_ids })))
    }
}

/// Decides about units that are held in receiving.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResolveReceiptDifference {
    /// The exception that holds the units.
    pub exception: ExceptionId,
    /// How many; `None`: all that are still held.
    pub quantity: Option<Quantity>,
    /// Whether the units stay or go back.
    pub decision: ReceiptDecision,
    /// Reference; may be empty.
    pub reference: String,
}

impl ResolveReceiptDifference {
    pub(super) fn execute(self, context: &crate::Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { exception, quantity, decision, reference } = self;
        if context.checks.surplus_needs_office && decision == ReceiptDecision::Accept {
            let held = draft.open_exception(exception)?.held.as_ref();
            if held.is_some_and(|held| !held.damaged && held.inbound_id.starts_with("po/")) {
                let message = "more than was ordered is accepted in the office, under Held goods";
                return Err(Reject::new(Reason::NotAllowed, message).field("decision"));
            }
        }
        let (key, held) = decide(draft, exception, quantity, decision, reference)?;
        draft.settle();
        let level = Some(draft.level(&key));
        Ok(Answer::DifferenceResolved(ResolveReceiptDifferenceResponse { level, held }))
    }
}

/// Applies a decision about held units. Returns their stock key and the quantity still held.
fn decide(
    draft: &mut Draft<'_>,
    id: ExceptionId,
    quantity: Option<Quantity>,
    decision: ReceiptDecision,
    reference: String,
) -> Result<(StockKey, Quantity), Reject> {
    let mut exception = draft.open_exception(id)?.clone();
    let (Some(held), Some(raised)) = (&mut exception.held, &exception.raised) else {
        let message = format!("exception {id} holds no units");
        return Err(Reject::new(Reason::NothingHeld, message).field("exception_id"));
    };
    let quantity = quantity.unwrap_or(held.quantity);
    if quantity > held.quantity {
        let message = format!("exception {id} holds {} units, {quantity} asked", held.quantity);
        return Err(Reject::new(Reason::NothingHeld, message).field("quantity"));
    }
    let key = convert::stock_key(&raised.stock_key, "stock_key")?;
    let units = UnitGroup::of_wire(&held.units, "units")?;
    let (mut units, rest) = split_units(units, quantity);
    // They may have been put away meanwhile: they are taken wherever they lie.
    units.iter_mut().for_each(|group| group.bin = Label::none());
    let taken = draft.take_units(&key, Condition::InReceiving, quantity, &units, TakeRule::WITHIN)?;
    let to = match decision {
        ReceiptDecision::Refuse | ReceiptDecision::Unspecified => None,
        ReceiptDecision::Accept if held.damaged => Some(Condition::Damaged),
        ReceiptDecision::Accept => Some(Condition::Sellable),
    };
    match to {
        Some(to) => draft.put_units(&key, to, &taken)?,
        None => draft.cell(&key).dispose(quantity),
    }
    held.quantity -= quantity;
    held.parts += 1;
    held.units = UnitGroup::to_wire(&rest);
    let HeldUnits { quantity: left, parts, receipt_id, inbound_id, inbound_line, .. } = held.clone();
    match transfer_of(&inbound_id).filter(|_| to == Some(Condition::Sellable)) {
        Some(transfer_id) => {
            let receipt = OrderId::new(&draft.part_id(id, parts))?;
            taken_in(draft, &receipt, &transfer_id, (inbound_line, &key), &taken, id)?;
        }
        None => {
            if to == Some(Condition::Sellable) {
                fill_claim(draft, &inbound_id, inbound_line, &key, quantity);
            }
            // The supplier still owes what was refused.
            if to.is_none() && transfer_of(&inbound_id).is_none() {
                expect_again(draft, &inbound_id, inbound_line, &key, quantity);
            }
            if let (Some(to), Ok(number)) = (to, OrderId::new(&receipt_id))
                && let Some(Document::Receipt(mut receipt)) = draft.document(DocumentKind::Receipt, &number)
            {
                receipt.accept(inbound_line, &key, to, &UnitGroup::to_wire(&taken), quantity);
                draft.put_document(DocumentKind::Receipt, &number, Document::Receipt(receipt));
            }
            draft.say(Fact::ReceiptDifferenceResolved(ReceiptDifferenceResolved {
                exception_id: id.to_string(),
                part: parts,
                receipt_id,
                stock_key: Some((&key).into()),
                quantity,
                decision: decision.into(),
                to: to.map_or(0, |to| to.wire().into()),
                reference,
                units: UnitGroup::to_wire(&taken),
                inbound_id,
                inbound_line,
            }));
        }
    }
    if left == 0 {
        draft.close_exception(id, "every unit was decided about", Vec::new());
    } else {
        draft.site.exceptions.put(id, exception);
    }
    Ok((key, left))
}

/// Reconciles held units with the stock after a replay of facts. Exceptions in a restored store may hold units that have been decided since, and
/// facts name those units by stock key only. Units no longer in receiving are deducted from the oldest exceptions first.
pub(crate) fn fit_held(draft: &mut Draft<'_>) {
    let mut left: BTreeMap<StockKey, Quantity> = BTreeMap::new();
    let open = draft.site.exceptions.matching(|open| open.held.is_some());
    for (id, mut exception) in open.into_iter().rev() {
        let (Some(held), Some(raised)) = (&mut exception.held, &exception.raised) else { continue };
        let Some(key) = key_of(&raised.stock_key) else { continue };
        let there = draft.cell(&key).in_receiving;
        let left = left.entry(key).or_insert(there);
        let kept = held.quantity.min((*left).max(0));
        *left -= kept;
        if kept == 0 && held.quantity > 0 {
            draft.close_exception(id, "its units were decided about in the time that the store had lost", Vec::new());
            continue;
        }
        // Decisions of that time had numbers, whichever exception's they were: each was about a unit at least.
        held.parts = held.parts.saturating_add(u32::try_from(held.quantity).unwrap_or(u32::MAX));
        if kept < held.quantity {
            held.quantity = kept;
            // Nobody knows which of them are left.
            held.units = UnitGroup::to_wire(&[]);
        }
        draft.site.exceptions.put(id, exception);
    }
}

/// Accepts held transfer goods that an announcement now covers. They had arrived before the announcement, or in excess of it.
fn take_in_announced(draft: &mut Draft<'_>, transfer_id: &OrderId) -> Result<(), Reject> {
    let waits = |open: &Exception| open.held.as_ref().is_some_and(|held| !held.damaged);
    for (id, exception) in draft.site.exceptions_about(&[Topic::Held(id_of_transfer(transfer_id))], waits) {
        let (Some(held), Some(raised)) = (exception.held, exception.raised) else { continue };
        let key = convert::stock_key(&raised.stock_key, "stock_key")?;
        let Some(Document::Transfer(progress)) = draft.document(DocumentKind::Transfer, transfer_id) else { continue };
        let booked = progress.lines.iter().find(|known| known.line == held.inbound_line);
        let booked = booked.map_or(0, |known| known.received + known.damaged + known.short);
        let covered = shipped_so_far(draft, transfer_id, held.inbound_line, &key) - booked;
        if covered > 0 {
            let quantity = Some(covered.min(held.quantity));
            decide(draft, id, quantity, ReceiptDecision::Accept, String::new())?;
        }
    }
    Ok(())
}

//! ReceiveTransfer: books in goods from another node as good, damaged or missing.
//!
//! The coordinator announces the shipped units. Excess units are held in receiving until a person decides, as for a purchase order. When a link is
//! cut, goods may come before their announcement. Then all units are held, and the announcement later releases the units that it covers. Held units
//! count towards the transfer only once they are accepted.
//!
//! Must not know: the shipper's work.

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{TransferReceived, TransferReceivedLine};
use stockmesh_proto::node::v1::ReceiveTransferResponse;
use stockmesh_types::{ExceptionCode, NodeId, OrderId, Quantity, Reason, Reject, StockKey};

use super::expected::{self, hold, id_of_transfer, transfer_of};
use crate::documents::{Document, DocumentKind, TransferDocument, TransferLine};
use crate::draft::Draft;
use crate::effects::Answer;
use crate::site::{Asked, Condition, Converted, ExceptionId, Inbound, UnitGroup, split_units};

/// Limit of lines of one transfer: they must fit into one value of the store.
const MAX_TRANSFER_LINES: usize = 500;

/// Books goods of a transfer in.
#[derive(Clone, Debug, PartialEq)]
pub struct ReceiveTransfer {
    /// Receipt number, unique at the node.
    pub receipt_id: OrderId,
    /// Transfer.
    pub transfer_id: OrderId,
    /// Node that the goods came from.
    pub source_node: NodeId,
    /// Lines, 1 or more.
    pub lines: Vec<TransferReceiptLine>,
}

/// One line of a transfer receipt; at least one quantity is not 0.
#[derive(Clone, Debug, PartialEq)]
pub struct TransferReceiptLine {
    /// Line of the transfer.
    pub line: u32,
    /// Stock key.
    pub stock_key: StockKey,
    /// Undamaged base units; 0 if only packs were entered.
    pub quantity: Quantity,
    /// Base units damaged.
    pub damaged: Quantity,
    /// Base units that did not come.
    pub short: Quantity,
    /// Undamaged units by lot and serial number; empty: not stated.
    pub units: Vec<UnitGroup>,
    /// Undamaged quantity, in packs.
    pub entered: Option<common::EnteredQuantity>,
}

impl ReceiveTransfer {
    pub(super) fn execute(self, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let mut exception_ids = self.book(draft)?;
        draft.settle();
        exception_ids.extend(draft.expiry_exceptions());
        let levels = draft.levels(self.lines.iter().map(|line| &line.stock_key));
        let receipt_id = self.receipt_id.to_string();
        Ok(Answer::TransferReceived(ReceiveTransferResponse { receipt_id, levels, exception_ids }))
    }

    /// Returns the exceptions that hold units.
    fn book(&self, draft: &mut Draft<'_>) -> Result<Vec<String>, Reject> {
        let Self { receipt_id, transfer_id, source_node, lines } = self;
        let comes_back = |inbound: Inbound| inbound.source == source_node.as_str();
        if source_node == draft.node() && !expected::announced(draft, transfer_id).is_some_and(comes_back) {
            let message = "a transfer comes from another node, unless it was called back (`transfer call-back` at the coordinator)";
            return Err(Reject::new(Reason::InvalidValue, message).field("source_node"));
        }
        draft.new_document(DocumentKind::Receipt, receipt_id, Document::Taken, "receipt_id")?;
        let mut progress = match draft.document(DocumentKind::Transfer, transfer_id) {
            Some(Document::Transfer(progress)) => progress,
            _ => TransferDocument { source_node: source_node.to_string(), lines: Vec::new() },
        };
        if progress.source_node != source_node.as_str() {
            let message = format!("transfer {transfer_id} came from {} so far", progress.source_node);
            return Err(Reject::new(Reason::InvalidValue, message).field("source_node"));
        }
        let into = Into { receipt_id, transfer_id };
        let mut said = Vec::with_capacity(lines.len());
        for (n, line) in lines.iter().enumerate() {
            let booked = into.book_in(draft, &mut progress, line);
            said.push(booked.map_err(|reject| reject.within(&format!("lines[{n}]")))?);
        }
        let exception_ids: Vec<String> =
            said.iter().map(|line| line.exception_id.clone()).filter(|id| !id.is_empty()).collect();
        draft.put_document(DocumentKind::Transfer, transfer_id, Document::Transfer(progress));
        draft.say(Fact::TransferReceived(TransferReceived {
            receipt_id: receipt_id.to_string(),
            transfer_id: transfer_id.to_string(),
            source_node: source_node.to_string(),
            lines: said,
        }));
        // Once its receipts are closed, another exception stands for missing units.
        let closed = expected::announced(draft, transfer_id).is_some_and(|inbound| inbound.closed);
        for line in lines {
            let short = if closed { 0 } else { line.short };
            for (code, units, words) in [
                (ExceptionCode::DamagedInTransit, line.damaged, "arrived damaged"),
                (ExceptionCode::TransferShort, short, "did not arrive"),
            ] {
                if units > 0 {
                    let words = format!("{units} units of {} of transfer {transfer_id} {words}", line.stock_key);
                    draft.except(code, Some(&line.stock_key), units, "transfer", transfer_id.as_str(), words);
                }
            }
        }
        Ok(exception_ids)
    }
}

/// Receives units that a count found against the transfers that still owe such units, the earliest first, and returns the others. As a gain, they
/// would be in stock and in transit. If the transfer's own units come after all, they are held as an excess.
pub(super) fn receive_found(
    draft: &mut Draft<'_>,
    found_by: &str,
    key: &StockKey,
    mut units: Vec<UnitGroup>,
) -> Result<Vec<UnitGroup>, Reject> {
    let today = draft.today();
    // Without the lot or the serial numbers that the item needs, nothing can be received.
    if draft.identified(key, UnitGroup::total(&units), units.clone(), today).is_err() {
        return Ok(units);
    }
    let wire = Some(key.into());
    let names_key = |_: &OrderId, inbound: &Inbound| inbound.lines.iter().any(|line| line.stock_key == wire);
    let awaited = draft.state().site().awaited(usize::MAX, today, names_key);
    let lines = awaited.iter().flat_map(|inbound| inbound.lines.iter().map(move |line| (inbound, line.line)));
    for (n, (inbound, line)) in lines.enumerate() {
        let (Some(transfer_id), Ok(source_node)) = (transfer_of(&inbound.inbound_id), NodeId::new(&inbound.source))
        else {
            continue;
        };
        let quantity = owed(draft, (&transfer_id, &source_node), line, key).min(UnitGroup::total(&units));
        if quantity > 0 {
            let came;
            (came, units) = split_units(units, quantity);
            let (stock_key, receipt_id) = (key.clone(), OrderId::new(&format!("{found_by}.in{n}"))?);
            let line =
                TransferReceiptLine { line, stock_key, quantity, damaged: 0, short: 0, units: came, entered: None };
            ReceiveTransfer { receipt_id, transfer_id, source_node, lines: vec![line] }.book(draft)?;
        }
    }
    Ok(units)
}

/// Units of a line that were shipped and are not accounted for; 0 if earlier receipts name another source or other goods.
fn owed(draft: &Draft<'_>, (transfer_id, source): (&OrderId, &NodeId), line: u32, key: &StockKey) -> Quantity {
    let shipped = expected::shipped_so_far(draft, transfer_id, line, key);
    let Some(Document::Transfer(mut progress)) = draft.document(DocumentKind::Transfer, transfer_id) else {
        return shipped;
    };
    let is_same = progress.source_node == source.as_str();
    let known = line_of(&mut progress, line, key).ok().filter(|_| is_same);
    known.map_or(0, |known| shipped - known.received - known.damaged - known.short)
}

/// Receipt and transfer that lines are booked into.
struct Into<'a> {
    receipt_id: &'a OrderId,
    transfer_id: &'a OrderId,
}

impl Into<'_> {
    fn book_in(
        &self,
        draft: &mut Draft<'_>,
        progress: &mut TransferDocument,
        line: &TransferReceiptLine,
    ) -> Result<TransferReceivedLine, Reject> {
        let TransferReceiptLine { line: number, stock_key, quantity, damaged, short, units, entered } = line;
        let item = draft.ranged(&stock_key.item).map_err(|reject| reject.field("stock_key.item"))?;
        let asked =
            Asked { base: Some(*quantity).filter(|base| *base > 0 || entered.is_none()), entered: entered.clone() };
        let Converted { base: quantity, entered } = asked.convert(item)?;
        draft.fits(stock_key, quantity + damaged)?;
        let units = match quantity {
            0 => Vec::new(),
            _ => draft.identified(stock_key, quantity, units.clone(), draft.today())?,
        };
        let known = line_of(progress, *number, stock_key)?;
        let came = known.received + known.damaged + quantity + damaged;
        check_short(draft, self.transfer_id, (*number, stock_key), came + known.short, *short)?;
        known.damaged += damaged;
        known.short += short;
        let shipped = expected::shipped_so_far(draft, self.transfer_id, *number, stock_key);
        let expected = (shipped - known.received - known.damaged - known.short).max(0);
        let (taken, held) = split_units(units, expected.min(quantity));
        let (in_order, too_many) = (UnitGroup::total(&taken), UnitGroup::total(&held));
        known.received += in_order;
        draft.put_units(stock_key, Condition::Sellable, &taken)?;
        expected::transfer_came(draft, self.transfer_id, *number, stock_key, in_order, *damaged);
        let cell = draft.cell(stock_key);
        cell.put(Condition::Damaged, *damaged);
        cell.receive_by_transfer(quantity + damaged);
        let mut exception_id = String::new();
        if too_many > 0 {
            draft.put_units(stock_key, Condition::InReceiving, &held)?;
            let id = OrderId::new(&id_of_transfer(self.transfer_id)).map_err(|reject| reject.field("transfer_id"))?;
            exception_id = hold(draft, &id, *number, stock_key, self.receipt_id, false, &held).to_string();
        }
        Ok(TransferReceivedLine {
            line: *number,
            stock_key: known.stock_key.clone(),
            quantity: in_order,
            damaged: *damaged,
            short: *short,
            received_total: known.received,
            damaged_total: known.damaged,
            short_total: known.short,
            units: UnitGroup::to_wire(&taken),
            held: too_many,
            from_held: 0,
            exception_id,
            held_units: UnitGroup::to_wire(&held),
            entered,
        })
    }
}

/// Checks that units reported missing were shipped and are not accounted for. `booked` is the line's units already accounted for.
fn check_short(
    draft: &Draft<'_>,
    transfer_id: &OrderId,
    (line, stock_key): (u32, &StockKey),
    booked: Quantity,
    short: Quantity,
) -> Result<(), Reject> {
    let announced = expected::announced(draft, transfer_id);
    let shipped = announced.map_or(0, |inbound| expected::expected_of(&inbound, line, stock_key));
    let missing = (shipped - booked).max(0);
    if short <= missing {
        return Ok(());
    }
    let message = format!(
        "{short} units of {stock_key} are said to be missing, and {missing} can be: {shipped} are known to have been shipped on line \
         {line}. Units that left while the link was cut are known when it is up again"
    );
    Err(Reject::new(Reason::ExceedsShipped, message).field("short"))
}

fn line_of<'p>(
    progress: &'p mut TransferDocument,
    number: u32,
    stock_key: &StockKey,
) -> Result<&'p mut TransferLine, Reject> {
    let wire = Some(stock_key.into());
    let place = progress.lines.iter().position(|known| known.line == number).unwrap_or(progress.lines.len());
    if place == progress.lines.len() {
        if place == MAX_TRANSFER_LINES {
            let message = format!("a transfer has at most {MAX_TRANSFER_LINES} lines here");
            return Err(Reject::new(Reason::TooManyLines, message).field("line"));
        }
        progress.lines.push(TransferLine { line: number, stock_key: wire.clone(), ..TransferLine::default() });
    }
    let known = &mut progress.lines[place];
    if known.stock_key != wire {
        let message = format!("line {number} of the transfer was booked as other goods before");
        return Err(Reject::new(Reason::InvalidValue, message).field("stock_key"));
    }
    Ok(known)
}

/// Counts held units of a transfer as received, now that they are sellable. `id` is the business id of this step.
pub(super) fn taken_in(
    draft: &mut Draft<'_>,
    id: &OrderId,
    transfer_id: &OrderId,
    (number, stock_key): (u32, &StockKey),
    units: &[UnitGroup],
    exception: ExceptionId,
) -> Result<(), Reject> {
    let Some(Document::Transfer(mut progress)) = draft.document(DocumentKind::Transfer, transfer_id) else {
        let message = format!("node {} has received nothing of transfer {transfer_id}", draft.node());
        return Err(Reject::new(Reason::InvalidValue, message).field("exception_id"));
    };
    let quantity = UnitGroup::total(units);
    let known = line_of(&mut progress, number, stock_key)?;
    known.received += quantity;
    let line = TransferReceivedLine {
        line: number,
        stock_key: known.stock_key.clone(),
        quantity,
        received_total: known.received,
        damaged_total: known.damaged,
        short_total: known.short,
        units: UnitGroup::to_wire(units),
        from_held: quantity,
        exception_id: exception.to_string(),
        ..TransferReceivedLine::default()
    };
    let source_node = progress.source_node.clone();
    draft.new_document(DocumentKind::Receipt, id, Document::Taken, "exception_id")?;
    draft.put_document(DocumentKind::Transfer, transfer_id, Document::Transfer(progress));
    draft.say(Fact::TransferReceived(TransferReceived {
        receipt_id: id.to_string(),
        transfer_id: transfer_id.to_string(),
        source_node,
        lines: vec![line],
    }));
    expected::transfer_came(draft, transfer_id, number, stock_key, quantity, 0);
    Ok(())
}

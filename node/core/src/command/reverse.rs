//! ReverseReceipt: reverses a receipt that was booked wrongly, or whose goods go back to their supplier. The reversal undoes the booking, so the
//! units do not count as a loss of the site. Each movement names the receipt and states the cost of the units that it reverses.
//!
//! Only the receipt's remaining units can be reversed, and only if no order holds them. Goods that were transferred here go back against the receipt
//! of another node, which only finance can check.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{MoveReason, ReversalReason, ReversedReceipt, StockWrittenOff};
use stockmesh_proto::node::v1::ReverseReceiptResponse;
use stockmesh_types::{NodeId, OrderId, Quantity, Reason, Reject, StockKey};

use super::expected::PURCHASE_PREFIX;
use super::losses;
use crate::archive::Archive;
use crate::documents::{Document, DocumentKind, ReceiptDocument, TakenBack};
use crate::draft::Draft;
use crate::effects::Answer;
use crate::site::{Asked, Condition, TakeRule, UnitGroup, key_of};
use crate::state::NodeState;

/// Reverses a receipt.
#[derive(Clone, Debug, PartialEq)]
pub struct ReverseReceipt {
    /// Number of the reversal: the request's id.
    pub reversal_id: OrderId,
    /// Receipt.
    pub receipt_id: OrderId,
    /// Why.
    pub reason: ReversalReason,
    /// Lines; none: everything that the receipt has left.
    pub lines: Vec<ReversedLine>,
    /// Document or note; may be empty.
    pub reference: String,
    /// The supplier replaces the returned goods.
    pub replaced: bool,
    /// The receipt is another node's.
    pub elsewhere: Option<ReceivedElsewhere>,
}

/// Where transferred goods came from their supplier.
#[derive(Clone, Debug, PartialEq)]
pub struct ReceivedElsewhere {
    /// Node that booked the receipt.
    pub node: NodeId,
    /// The receipt's purchase order.
    pub purchase_order: OrderId,
}

/// Goods that are taken back.
#[derive(Clone, Debug, PartialEq)]
pub struct ReversedLine {
    /// Stock key.
    pub stock_key: StockKey,
    /// Quantity; `None`: all that remains on the receipt.
    pub quantity: Option<Asked>,
    /// Current condition of the units; `None`: the condition in which they were received.
    pub condition: Option<Condition>,
    /// Named units; none: all that the receipt names.
    pub units: Vec<UnitGroup>,
}

impl ReverseReceipt {
    /// The units to reverse, by receipt line, and the receipt without them.
    pub(crate) fn parts(&self, draft: &Draft<'_>) -> Result<(ReceiptDocument, Vec<TakenBack>), Reject> {
        let Self { receipt_id, lines, .. } = self;
        if let Some(elsewhere) = &self.elsewhere {
            let receipt = ReceiptDocument { reference: elsewhere.purchase_order.to_string(), ..Default::default() };
            return Ok((receipt, self.transferred(draft)?));
        }
        let mut receipt = known(draft, receipt_id)?;
        let everything = receipt.goods().into_iter().map(|stock_key| {
            let (quantity, condition, units) = (None, None, Vec::new());
            ReversedLine { stock_key, quantity, condition, units }
        });
        let lines = if lines.is_empty() { everything.collect() } else { lines.clone() };
        if lines.is_empty() {
            let message = format!("nothing is left of receipt {receipt_id}: it was taken back");
            return Err(Reject::new(Reason::ExceedsReceipt, message).field("receipt_id"));
        }
        let mut parts = Vec::new();
        for (n, line) in lines.into_iter().enumerate() {
            let taken = take(draft, &mut receipt, line).map_err(|reject| reject.within(&format!("lines[{n}]")))?;
            parts.extend(taken);
        }
        Ok((receipt, parts))
    }

    /// The units to send back against another node's receipt.
    fn transferred(&self, draft: &Draft<'_>) -> Result<Vec<TakenBack>, Reject> {
        if self.reason != ReversalReason::ToSupplier || self.replaced {
            let message = "only the site that received the goods corrects its receipt, or waits for replacements";
            return Err(Reject::new(Reason::InvalidValue, message).field("receipt_node"));
        }
        let unnamed = || Reject::new(Reason::MissingField, "name the goods that go back, and their quantity");
        if self.lines.is_empty() {
            return Err(unnamed().field("lines"));
        }
        let part = |ReversedLine { stock_key, quantity, condition, mut units }| {
            check_condition(condition)?;
            let asked = quantity.ok_or_else(|| unnamed().field("quantity"))?;
            let quantity = base_units(draft, &stock_key, asked)?;
            UnitGroup::fill(&mut units, quantity)?;
            let condition = condition.unwrap_or(Condition::Sellable);
            Ok(TakenBack { stock_key, quantity, condition, units, inbound_line: 0, cost_minor: 0 })
        };
        let lines = self.lines.iter().cloned().enumerate();
        lines.map(|(n, line)| part(line).map_err(|reject: Reject| reject.within(&format!("lines[{n}]")))).collect()
    }

    /// Sellable units that the reversal takes, by stock key; none if it would be refused.
    #[must_use]
    pub fn sellable(&self, state: &NodeState, archive: &dyn Archive) -> BTreeMap<StockKey, Quantity> {
        let draft = Draft::new(state, archive, state.meta().time);
        self.parts(&draft).map(|(_, parts)| by_goods(&parts, Condition::Sellable)).unwrap_or_default()
    }

    pub(super) fn execute(self, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let (receipt, parts) = self.parts(draft)?;
        let Self { reversal_id, receipt_id, reason, reference, replaced, elsewhere, .. } = self;
        for (stock_key, quantity) in by_goods(&parts, Condition::Sellable) {
            free_of_promises(draft, &stock_key, quantity)?;
        }
        for (stock_key, quantity) in by_goods(&parts, Condition::Quarantined) {
            losses::free_of_reports(draft, &stock_key, quantity)?;
        }
        let expected_again = reason == ReversalReason::Mistake || replaced;
        for (n, part) in parts.iter().enumerate() {
            let TakenBack { stock_key, quantity, condition, units, inbound_line, cost_minor } = part;
            let taken = draft.take_units(stock_key, *condition, *quantity, units, TakeRule::WITHIN)?;
            draft.cell(stock_key).dispose(*quantity);
            if expected_again {
                not_come(draft, &receipt, *inbound_line, stock_key, *quantity);
            }
            let cost = common::Money { currency_code: receipt.currency_code.clone(), minor: *cost_minor };
            let reversed = ReversedReceipt {
                reversal_id: reversal_id.to_string(),
                receipt_id: receipt_id.to_string(),
                reason: reason.into(),
                receipt_reference: receipt.reference.clone(),
                opening_stock: receipt.opening_stock,
                inbound_id: receipt.inbound_id.clone(),
                inbound_line: *inbound_line,
                cost: elsewhere.is_none().then_some(cost),
                expected_again,
                receipt_node: elsewhere.as_ref().map(|other| other.node.to_string()).unwrap_or_default(),
            };
            draft.say(Fact::StockWrittenOff(StockWrittenOff {
                movement_id: format!("{reversal_id}/{}", n + 1),
                stock_key: Some(stock_key.into()),
                quantity: *quantity,
                from: condition.wire().into(),
                reason: MoveReason::Correction.into(),
                reference: reference.clone(),
                entered: None,
                units: UnitGroup::to_wire(&taken),
                reversed: Some(reversed),
            }));
        }
        let left = receipt.left();
        if elsewhere.is_none() {
            draft.put_document(DocumentKind::Receipt, &receipt_id, Document::Receipt(receipt));
        }
        draft.settle();
        let levels = draft.levels(parts.iter().map(|part| &part.stock_key));
        Ok(Answer::ReceiptReversed(ReverseReceiptResponse { reversal_id: reversal_id.to_string(), levels, left }))
    }
}

fn known(draft: &Draft<'_>, receipt_id: &OrderId) -> Result<ReceiptDocument, Reject> {
    let why = match draft.document(DocumentKind::Receipt, receipt_id) {
        Some(Document::Receipt(receipt)) if !receipt.lines.is_empty() => return Ok(receipt),
        Some(_) => {
            "came by a transfer, or was booked before its lines were kept: call the transfer back, return the goods from their purchase order, or correct the stock (`adjust`, `count`)"
        }
        None => "is not known here: `movements` names the receipts of an item",
    };
    Err(Reject::new(Reason::UnknownReceipt, format!("receipt {receipt_id} {why}")).field("receipt_id"))
}

fn check_condition(condition: Option<Condition>) -> Result<(), Reject> {
    if let Some(held @ (Condition::InReceiving | Condition::ReturnPending)) = condition {
        let message = format!("units that are {} have commands of their own: see exceptions and returns", held.word());
        return Err(Reject::new(Reason::MoveNotAllowed, message).field("condition"));
    }
    Ok(())
}

fn base_units(draft: &Draft<'_>, stock_key: &StockKey, asked: Asked) -> Result<Quantity, Reject> {
    Ok(asked.convert(draft.ranged(&stock_key.item).map_err(|reject| reject.field("stock_key.item"))?)?.base)
}

fn take(draft: &Draft<'_>, receipt: &mut ReceiptDocument, line: ReversedLine) -> Result<Vec<TakenBack>, Reject> {
    let ReversedLine { stock_key, quantity, condition, mut units } = line;
    check_condition(condition)?;
    let quantity = match quantity {
        Some(asked) => base_units(draft, &stock_key, asked)?,
        None => receipt.left_of(&stock_key, &units),
    };
    UnitGroup::fill(&mut units, quantity)?;
    let taken = receipt.take_back(&stock_key, quantity, &units)?;
    let now = |part: TakenBack| TakenBack { condition: condition.unwrap_or(part.condition), ..part };
    Ok(taken.into_iter().map(now).collect())
}

fn by_goods(parts: &[TakenBack], condition: Condition) -> BTreeMap<StockKey, Quantity> {
    let mut goods = BTreeMap::new();
    for part in parts.iter().filter(|part| part.condition == condition) {
        *goods.entry(part.stock_key.clone()).or_default() += part.quantity;
    }
    goods
}

/// Refuses to reverse units that orders hold, or that the coordinator may still promise.
fn free_of_promises(draft: &mut Draft<'_>, stock_key: &StockKey, quantity: Quantity) -> Result<(), Reject> {
    let cell = draft.cell(stock_key);
    let (on_hand, free) = (cell.on_hand, cell.kept());
    if quantity <= free {
        return Ok(());
    }
    let reject = if quantity > on_hand {
        let message = format!("only {on_hand} units of {stock_key} are on hand, and {quantity} are asked");
        Reject::new(Reason::InsufficientOnHand, message)
    } else {
        let message = format!(
            "{on_hand} units of {stock_key} are on hand, {free} of them free of promises, and {quantity} are asked: \
             take {free} back, and the others when their orders are cancelled or moved"
        );
        Reject::new(Reason::InsufficientRetained, message)
    };
    Err(reject.field("quantity"))
}

/// Expects units again that never arrived or will be replaced.
fn not_come(draft: &mut Draft<'_>, receipt: &ReceiptDocument, line: u32, stock_key: &StockKey, quantity: Quantity) {
    let id = match receipt.inbound_id.as_str() {
        "" => format!("{PURCHASE_PREFIX}{}", receipt.reference),
        id => id.to_owned(),
    };
    expect_again(draft, &id, line, stock_key, quantity);
}

/// Lowers the arrived units of an expected receipt.
pub(super) fn expect_again(draft: &mut Draft<'_>, id: &str, line: u32, stock_key: &StockKey, quantity: Quantity) {
    let Ok(id) = OrderId::new(id) else { return };
    let Some(mut inbound) = draft.site.inbounds.get(&id).cloned() else { return };
    let mut left = quantity;
    // As the coordinator counts: the named line, else those of the goods from the last on, what is beyond the expected first.
    for beyond_only in [true, false] {
        for known in inbound.lines.iter_mut().rev() {
            let is = key_of(&known.stock_key).as_ref() == Some(stock_key) && (line == 0 || known.line == line);
            let spare = if beyond_only { known.received - known.expected } else { known.received };
            let here = if is { left.min(spare.max(0)) } else { 0 };
            known.received -= here;
            left -= here;
        }
    }
    draft.site.inbounds.put(id, inbound);
}

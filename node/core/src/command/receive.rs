//! ReceiveStock: books in goods that arrive. Sellable units make up for a shortfall, and raise the quantity that the node may let the coordinator
//! promise.
//!
//! A receipt takes effect once. A repeat with the same number and content is answered without effect. Different content
//! under that number is refused.

use std::collections::BTreeSet;

use prost::Message;
use sha2::{Digest, Sha256};
use stockmesh_proto::common::v1 as common;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{ReceiptKind, ReceiptLine as WireLine, StockReceived};
use stockmesh_proto::node::v1::ReceiveStockResponse;
use stockmesh_types::{Money, OrderId, Quantity, Reason, Reject, StockKey, share};

use super::counts::ask_for_count;
use super::expected::{Came, book_against, came_by_reference, hold};
use crate::documents::{Document, DocumentKind, ReceiptDocument};
use crate::draft::Draft;
use crate::effects::{Answer, Context};
use crate::site::{Asked, Condition, Converted, UnitGroup, split_units};

/// Books goods in.
#[derive(Clone, Debug, PartialEq)]
pub struct ReceiveStock {
    /// Receipt number, unique at the node.
    pub receipt_id: OrderId,
    /// Purchase order or opening stock.
    pub kind: ReceiptKind,
    /// Purchase order or other reference.
    pub reference: String,
    /// Lines, 1 or more.
    pub lines: Vec<ReceiptLine>,
    /// Expected receipt that it is booked against.
    pub inbound: Option<OrderId>,
}

/// One line of a receipt.
#[derive(Clone, Debug, PartialEq)]
pub struct ReceiptLine {
    /// Goods.
    pub stock_key: StockKey,
    /// Quantity, in base units or packs.
    pub quantity: Asked,
    /// Condition.
    pub condition: ReceivedCondition,
    /// Cost of the whole line, tax excluded; `None`: as the expected receipt states it.
    pub cost: Option<Money>,
    /// Line of the expected receipt; 0: none.
    pub inbound_line: u32,
    /// Lots, bins and serial numbers; none: as the item allows.
    pub units: Vec<UnitGroup>,
}

impl ReceiptLine {
    /// Base units without lots, bins or serial numbers.
    #[must_use]
    pub fn plain(stock_key: StockKey, quantity: Quantity, condition: ReceivedCondition, cost: Money) -> Self {
        Self {
            stock_key,
            quantity: Asked::base(quantity),
            condition,
            cost: Some(cost),
            inbound_line: 0,
            units: Vec::new(),
        }
    }
}

/// Conditions in which goods are booked in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReceivedCondition {
    /// Sellable at once.
    Sellable,
    /// Held for a decision.
    Quarantined,
    /// Damaged on arrival.
    Damaged,
}

impl ReceivedCondition {
    fn of_site(self) -> Condition {
        match self {
            Self::Sellable => Condition::Sellable,
            Self::Quarantined => Condition::Quarantined,
            Self::Damaged => Condition::Damaged,
        }
    }
}

impl ReceiveStock {
    pub(super) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let content = self.content();
        let Self { receipt_id, kind, reference, lines, inbound } = self;
        let keys: Vec<StockKey> = lines.iter().map(|line| line.stock_key.clone()).collect();
        let known = draft.document(DocumentKind::Receipt, &receipt_id);
        if matches!(&known, Some(Document::Receipt(known)) if known.content == content) {
            let (receipt_id, levels) = (receipt_id.to_string(), draft.levels(keys.iter()));
            let exception_ids = Vec::new();
            return Ok(Answer::StockReceived(ReceiveStockResponse {
                receipt_id,
                levels,
                exception_ids,
                repeated: true,
            }));
        }
        let taken = Document::Receipt(ReceiptDocument::of(content.clone()));
        draft.new_document(DocumentKind::Receipt, &receipt_id, taken, "receipt_id")?;
        let into = Into { receipt_id: &receipt_id, inbound: inbound.as_ref() };
        let mut booked = Vec::with_capacity(lines.len());
        for (n, line) in lines.into_iter().enumerate() {
            let lines = into.book_in(context, draft, line).map_err(|reject| within_line(reject, n))?;
            booked.extend(lines);
        }
        check_currencies(&booked)?;
        if inbound.is_none() && !reference.is_empty() {
            came_by_reference(draft, &reference, &booked);
        }
        let mut exception_ids: Vec<_> =
            booked.iter().map(|line| line.exception_id.clone()).filter(|id| !id.is_empty()).collect();
        let fact = StockReceived {
            receipt_id: receipt_id.to_string(),
            kind: kind.into(),
            reference,
            lines: booked,
            inbound_id: inbound.map(String::from).unwrap_or_default(),
        };
        let document = Document::Receipt(ReceiptDocument::booked(content, &fact));
        draft.put_document(DocumentKind::Receipt, &receipt_id, document);
        draft.say(Fact::StockReceived(fact));
        let mut in_doubt = BTreeSet::from_iter(&keys);
        in_doubt.retain(|key| draft.offset_recent_gains(key));
        draft.settle();
        in_doubt.into_iter().for_each(|key| ask_for_count(context, draft, key));
        exception_ids.extend(draft.expiry_exceptions());
        let levels = draft.levels(keys.iter());
        let receipt_id = receipt_id.to_string();
        Ok(Answer::StockReceived(ReceiveStockResponse { receipt_id, levels, exception_ids, repeated: false }))
    }

    /// Hashes the request as it was sent. A repeat under the same number must have the same hash.
    fn content(&self) -> Vec<u8> {
        let line = |line: &ReceiptLine| WireLine {
            stock_key: Some((&line.stock_key).into()),
            quantity: line.quantity.base.unwrap_or(0),
            condition: line.condition.of_site().wire().into(),
            cost: line
                .cost
                .map(|cost| common::Money { currency_code: cost.currency.code().to_owned(), minor: cost.minor }),
            entered: line.quantity.entered.clone(),
            units: UnitGroup::to_wire(&line.units),
            inbound_line: line.inbound_line,
            exception_id: String::new(),
            entered_for_both: None,
        };
        let asked = StockReceived {
            receipt_id: String::new(),
            kind: self.kind.into(),
            reference: self.reference.clone(),
            lines: self.lines.iter().map(line).collect(),
            inbound_id: self.inbound.as_ref().map(ToString::to_string).unwrap_or_default(),
        };
        Sha256::digest(asked.encode_to_vec())[..16].to_vec()
    }
}

/// Attributes a reject to line `n`, unless it names a field of the whole receipt.
fn within_line(reject: Reject, n: usize) -> Reject {
    if reject.field == "inbound_id" { reject } else { reject.within(&format!("lines[{n}]")) }
}

/// Checks that all costs of a receipt are in one currency. Costs come from the request or from the announcement.
fn check_currencies(lines: &[WireLine]) -> Result<(), Reject> {
    let code = |line: &WireLine| line.cost.as_ref().map(|cost| cost.currency_code.clone()).unwrap_or_default();
    let first = lines.first().map(code).unwrap_or_default();
    match lines.iter().map(code).find(|other| *other != first) {
        Some(other) => {
            let message = format!("costs of one receipt are in {first} and in {other}");
            Err(Reject::new(Reason::CurrencyMismatch, message).field("lines"))
        }
        None => Ok(()),
    }
}

/// Receipt that lines are booked into.
struct Into<'a> {
    receipt_id: &'a OrderId,
    inbound: Option<&'a OrderId>,
}

impl Into<'_> {
    /// Books a line in: as one line of the fact, or as two when part of it is held in receiving.
    fn book_in(&self, context: &Context, draft: &mut Draft<'_>, line: ReceiptLine) -> Result<Vec<WireLine>, Reject> {
        let ReceiptLine { stock_key, quantity, condition, cost, inbound_line, units } = line;
        let item = draft.ranged(&stock_key.item).map_err(|reject| reject.field("stock_key.item"))?;
        let Converted { base, entered } = quantity.convert(item)?;
        let units = draft.identified(&stock_key, base, units, context.business_date)?;
        draft.fits(&stock_key, base)?;
        draft.cell(&stock_key).receive(base);
        let condition = condition.of_site();
        let given =
            cost.map(|cost| common::Money { currency_code: cost.currency.code().to_owned(), minor: cost.minor });
        let missing = || Reject::new(Reason::MissingField, "cost is missing").field("cost");
        let came = match self.inbound {
            None => Came { taken: base, held: 0, costs: None },
            Some(id) => book_against(draft, id, inbound_line, &stock_key, base, condition)?,
        };
        let (taken_cost, held_cost) = match (given, came.costs) {
            (Some(given), _) => {
                let part = |from, to| common::Money { minor: share(given.minor, from, to, base), ..given.clone() };
                (part(0, came.taken), part(came.taken, base))
            }
            (None, Some(costs)) => costs,
            (None, None) => return Err(missing()),
        };
        let (taken, held) = split_units(units, came.taken);
        let wire = |units: &[UnitGroup], condition: Condition, cost, entered, exception_id| WireLine {
            stock_key: Some((&stock_key).into()),
            quantity: UnitGroup::total(units),
            condition: condition.wire().into(),
            cost: Some(cost),
            entered,
            units: UnitGroup::to_wire(units),
            inbound_line,
            exception_id,
            entered_for_both: None,
        };
        let mut lines = Vec::with_capacity(2);
        // The quantity as entered stands with the line that has all of it, or else once for both.
        let (whole, both) = if came.taken == 0 || came.held == 0 { (entered, None) } else { (None, entered) };
        if came.taken > 0 {
            draft.put_units(&stock_key, condition, &taken)?;
            let line = wire(&taken, condition, taken_cost, whole.clone(), String::new());
            lines.push(WireLine { entered_for_both: both, ..line });
        }
        if let Some(id) = self.inbound.filter(|_| came.held > 0) {
            draft.put_units(&stock_key, Condition::InReceiving, &held)?;
            let damaged = condition == Condition::Damaged;
            let exception = hold(draft, id, inbound_line, &stock_key, self.receipt_id, damaged, &held);
            lines.push(wire(&held, Condition::InReceiving, held_cost, whole, exception.to_string()));
        }
        Ok(lines)
    }
}

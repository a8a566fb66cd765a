//! Records of units that left stock and came back with their earlier cost: returns and their outcomes, transfers, conversions, voided sales. Also
//! records of units that are held in receiving.

use serde::{Deserialize, Serialize};
use stockmesh_types::{Currency, LegalEntity, NodeId, StockKey, share};

use super::{CellKey, IssueId, KeptCost, is_zero};
use crate::accounts::Role;
use crate::settings::{GroupTax, WHOLE_PPM};

/// Units of a line that left.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Supply {
    /// The issue that took them from stock.
    pub issue: IssueId,
    /// Units.
    pub quantity: i64,
    /// Number of these units that were returned, counted from the first.
    #[serde(default)]
    pub returned: i64,
}

/// Units `from..to` of `supplies`, grouped by the issues that took them out. The result is shorter if fewer units left.
pub(crate) fn segments_of(supplies: &[Supply], from: i64, to: i64) -> Vec<Segment> {
    let mut start = 0;
    let mut segments = Vec::new();
    for supply in supplies {
        let (low, high) = ((from - start).max(0), (to - start).min(supply.quantity));
        if low < high {
            segments.push(Segment::new(supply.issue.clone(), low, high));
        }
        start += supply.quantity;
    }
    segments
}

/// Units of an issue that a return brought back.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Segment {
    /// Issue.
    pub issue: IssueId,
    /// Start of the range of the issue's units.
    pub from: i64,
    /// End of that range, exclusive.
    pub to: i64,
    /// Cost posted, minor units of the currency that they left in.
    pub value_minor: i64,
    /// Cost in the currency of the return or passage, if that is another one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept: Option<KeptCost>,
}

impl Segment {
    /// Units whose cost is not posted yet.
    pub(crate) fn new(issue: IssueId, from: i64, to: i64) -> Self {
        Self { issue, from, to, value_minor: 0, kept: None }
    }
}

/// Disposition of inspected goods.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Disposal {
    /// Sellable.
    Resale,
    /// Destroyed.
    WriteOff,
    /// To be refurbished.
    Refurbish,
    /// To be sold off.
    Liquidate,
    /// To be sent back.
    ReturnToVendor,
}

impl Disposal {
    /// Account of goods that await this disposition; none: it completes at once.
    #[must_use]
    pub fn set_aside(self) -> Option<Role> {
        match self {
            Self::Resale | Self::WriteOff => None,
            Self::Refurbish => Some(Role::Refurbishment),
            Self::Liquidate => Some(Role::LiquidationStock),
            Self::ReturnToVendor => Some(Role::VendorReturns),
        }
    }
}

/// Final outcome of goods that were set aside.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    /// Sellable again, under this stock key.
    Refurbished(StockKey),
    /// Sold off.
    Liquidated,
    /// Sent back.
    ReturnedToVendor,
    /// Destroyed.
    WrittenOff,
}

/// Units of a return that share an inspection result and all later steps.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Inspection {
    /// Start of the range of the return's units.
    pub from: i64,
    /// End of that range, exclusive.
    pub to: i64,
    /// Layer that the units became, if they became sellable.
    pub layer: Option<u64>,
    /// Cost posted, minor units.
    pub value_minor: i64,
    /// Disposition. None: written by an earlier release, which knew only resale (with a layer) and write-off.
    #[serde(default)]
    pub disposal: Option<Disposal>,
    /// Net realisable value, parts per million of the cost, as stated when they were set aside.
    #[serde(default = "whole_ppm")]
    pub carried_ppm: u32,
    /// Carrying amount, minor units.
    #[serde(default)]
    pub carried_minor: i64,
    /// Final outcome of set-aside units; none: they are still set aside, or never were.
    #[serde(default)]
    pub outcome: Option<Outcome>,
    /// Carrying amount of refurbished units in the currency of their stock, if the return has another one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept: Option<KeptCost>,
}

impl Inspection {
    /// Disposition, also in records of earlier releases.
    #[must_use]
    pub fn decided(&self) -> Disposal {
        self.disposal.unwrap_or(if self.layer.is_some() { Disposal::Resale } else { Disposal::WriteOff })
    }

    /// Carrying amount in the currency of their stock, minor units.
    #[must_use]
    pub fn stock_minor(&self) -> i64 {
        self.kept.as_ref().map_or(self.carried_minor, |kept| kept.cost_minor)
    }

    /// Whether the units are still set aside.
    #[must_use]
    pub fn waits(&self) -> bool {
        self.outcome.is_none() && self.decided().set_aside().is_some()
    }
}

fn whole_ppm() -> u32 {
    WHOLE_PPM
}

/// Goods that came back.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Return {
    /// Node that took them in.
    pub node: NodeId,
    /// Entity of that node.
    pub entity: LegalEntity,
    /// Stock key.
    pub stock_key: StockKey,
    /// Units.
    pub quantity: i64,
    /// Issues that they come from; empty until the sale is known.
    pub segments: Vec<Segment>,
    /// Whether the cost was posted, which happens once the issues' currency is known.
    pub costed: bool,
    /// Cost posted, minor units: the sum of the segments'.
    pub value_minor: i64,
    /// Whether that amount is final.
    pub settled: bool,
    /// Units inspected.
    pub inspected: i64,
    /// Inspections.
    pub inspections: Vec<Inspection>,
    /// Taxes on the debts to entities that had sold the goods, as they were when the goods came back.
    #[serde(default)]
    pub group_taxes: Vec<GroupTax>,
    /// Currency of the posted value. None: nothing is posted yet, or an earlier release posted it in the currency of the stock.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub currency: Option<Currency>,
}

impl Return {
    /// Cell of the returned units.
    #[must_use]
    pub fn cell(&self) -> CellKey {
        CellKey { node: self.node.clone(), stock_key: self.stock_key.clone() }
    }
}

/// Cause of a passage.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PassageKind {
    /// Another node sent them.
    Transfer,
    /// Kits were assembled or disassembled.
    Conversion,
    /// Their sale was voided.
    Void,
    /// Another entity sold them to a customer: they join no stock, and become that entity's cost.
    Sale,
}

/// Units that a passage brought somewhere.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PassagePart {
    /// Stock key at the destination.
    pub stock_key: StockKey,
    /// Start of the part's share of the value, within the passage's `whole`.
    pub from: i64,
    /// End of it.
    pub to: i64,
    /// Layer that the units became; none: they were lost in transit.
    pub layer: Option<u64>,
    /// Value posted, minor units of the passage's currency.
    pub value_minor: i64,
    /// Value in the currency of their stock, if that is another one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept: Option<KeptCost>,
}

impl PassagePart {
    /// Units, or weights, whose value is not posted yet.
    pub(crate) fn new(stock_key: StockKey, (from, to): (i64, i64), layer: Option<u64>) -> Self {
        Self { stock_key, from, to, layer, value_minor: 0, kept: None }
    }

    /// Their value in the currency of their stock, minor units.
    #[must_use]
    pub fn stock_minor(&self) -> i64 {
        self.kept.as_ref().map_or(self.value_minor, |kept| kept.cost_minor)
    }
}

/// Units that left stock and arrived in stock, with their value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Passage {
    /// Cause.
    pub kind: PassageKind,
    /// Node where they arrived.
    pub node: NodeId,
    /// Entity of that node.
    pub entity: LegalEntity,
    /// Node that they left.
    pub source_node: NodeId,
    /// Entity of the source node; while that is unknown, the entity of `node`.
    pub source_entity: LegalEntity,
    /// Lane; empty: none.
    pub lane: String,
    /// Channel of a voided sale; empty: none.
    pub channel: String,
    /// Document of a voided sale; empty: none.
    pub order_id: String,
    /// Issues that they come from; empty until these are known.
    pub segments: Vec<Segment>,
    /// Whole that the parts share: units, or weights.
    pub whole: i64,
    /// Parts of the units, by their stock at the destination.
    pub parts: Vec<PassagePart>,
    /// Whether the value was posted, which happens once the issues' currency is known.
    pub costed: bool,
    /// Value posted, minor units: the sum of the segments'.
    pub value_minor: i64,
    /// Whether that amount is final.
    pub settled: bool,
    /// Markup that another entity of the group pays on the sender's cost, parts per million of it.
    #[serde(default)]
    pub markup_ppm: u32,
    /// Markup that the sender had paid for the units that arrived, beyond their cost to the group, minor units.
    #[serde(default)]
    pub markup_paid_minor: i64,
    /// Markup charged for units that another entity sold, minor units.
    #[serde(default)]
    pub markup_charged_minor: i64,
    /// Tax on the price within the group, as it was when the units left for the other entity; none: they are not taxed.
    #[serde(default)]
    pub group_tax: Option<GroupTax>,
    /// Currency of the posted value. None: nothing is posted yet, or an earlier release posted it in the currency in which the units left.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub currency: Option<Currency>,
}

impl Passage {
    /// Units that arrive at a node, or are sold by another entity, at a value that is not posted yet.
    pub(crate) fn new(
        kind: PassageKind,
        (node, entity): (&NodeId, &LegalEntity),
        whole: i64,
        parts: Vec<PassagePart>,
    ) -> Self {
        Self {
            kind,
            node: node.clone(),
            entity: entity.clone(),
            source_node: node.clone(),
            source_entity: entity.clone(),
            lane: String::new(),
            channel: String::new(),
            order_id: String::new(),
            segments: Vec::new(),
            whole,
            parts,
            costed: false,
            value_minor: 0,
            settled: false,
            markup_ppm: 0,
            markup_paid_minor: 0,
            markup_charged_minor: 0,
            group_tax: None,
            currency: None,
        }
    }

    /// The stock that a part of it joins.
    pub(crate) fn cell(&self, part: &PassagePart) -> CellKey {
        CellKey { node: self.node.clone(), stock_key: part.stock_key.clone() }
    }

    /// Whether another entity of the group pays more for the units than they cost the group.
    #[must_use]
    pub fn is_sold_in_group(&self) -> bool {
        self.markup_ppm > 0 || self.markup_paid_minor > 0
    }

    /// Markup on units that cost the group `cost_minor`.
    #[must_use]
    pub fn markup_minor(&self, cost_minor: i64) -> i64 {
        let paid_minor = cost_minor + self.markup_paid_minor;
        self.markup_paid_minor + share(paid_minor, 0, i64::from(self.markup_ppm), i64::from(WHOLE_PPM))
    }
}

/// Units shipped on a transfer line, and how many of them were booked.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transit {
    /// Lane.
    pub lane: String,
    /// Supplies, in the order of the source's feed.
    pub supplies: Vec<Supply>,
    /// Units that the destination has booked: arrived, damaged, missing.
    pub booked: i64,
    /// Units that the source has booked back since the recall: the last units that left.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub back: i64,
}

/// Goods that are held in receiving.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldGoods {
    /// The stock that they would become.
    pub cell: CellKey,
    /// Units that are still held.
    pub quantity: i64,
    /// Their value, minor units of the currency of that stock.
    pub value_minor: i64,
    /// Purchase order line that they are owed on; none: there is no line, or an earlier release took them in.
    #[serde(default)]
    pub purchase_line: Option<HeldOrder>,
    /// Debt for them, if it is in another currency.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owed: Option<HeldDebt>,
}

/// Debt for held goods in another currency than that of their stock.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldDebt {
    /// Currency of their order.
    pub currency: Currency,
    /// Units of the stock's currency for one of `currency`, on the day on which the goods came.
    pub rate: String,
    /// Minor units.
    pub minor: i64,
}

/// The purchase order line of held goods.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldOrder {
    /// Purchase order.
    pub purchase_order: String,
    /// Its line.
    pub line: u32,
}

//! Records of stock at cost, and of units that left stock.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};
use stockmesh_types::{Currency, LegalEntity, NodeId, StockKey};

use super::{CellKey, Follower, IssueId, Layers, Origin, PassageId, Pool, ReturnId};
use crate::accounts::Role;

/// A number of units at a cost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnitCost {
    /// Units.
    pub quantity: i64,
    /// Their cost, minor units.
    pub value_minor: i64,
}

/// The last transfer that a cell received.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TransferCost {
    /// Number of its layer.
    pub layer: u64,
    /// Units that arrived.
    pub quantity: i64,
    /// Their cost once it is final, minor units.
    pub value_minor: Option<i64>,
}

/// Units without a cost of their own that wait for the final cost of a transfer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Estimate {
    /// Number of the transfer's layer.
    pub layer: u64,
    /// Units of that layer.
    pub transferred: i64,
    /// Units that wait.
    pub quantity: i64,
    /// Where they are.
    pub units: Estimated,
}

/// The record of units that wait for their value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Estimated {
    /// Found units.
    Found {
        /// Number of their own layer.
        layer: u64,
        /// Legal entity of the site.
        entity: LegalEntity,
        /// Description of the entry that will post their value.
        about: String,
    },
    /// A return without a known sale.
    Returned(ReturnId),
}

/// Units that left before their receipt.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unreceived {
    /// Issue.
    pub issue: IssueId,
    /// Start of the range of the issue's units.
    pub from: i64,
    /// End of that range, exclusive.
    pub to: i64,
    /// Provisional cost posted, minor units.
    pub value_minor: i64,
}

/// Cost layers of one cell, first in, first out.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cell {
    /// Currency of its costs; set by the first of them.
    pub currency: Option<Currency>,
    /// Number of the next layer, less 1.
    pub last_layer: u64,
    /// Layers with units left, or not settled; oldest first.
    pub layers: Layers,
    /// Cost of the last receipt. Found units, and units sold ahead of their receipt, are valued at it.
    pub last_cost: Option<UnitCost>,
    /// Values found units while there is no last cost.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_transfer: Option<TransferCost>,
    /// Units that wait for the final cost of a transfer.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub estimates: Vec<Estimate>,
    /// Units that left before their receipt, oldest first.
    pub unreceived: VecDeque<Unreceived>,
    /// Units in layers.
    pub quantity: i64,
    /// Their value, minor units.
    pub value_minor: i64,
    /// Units that came back and are not inspected.
    pub pending_quantity: i64,
    /// Their value, minor units.
    pub pending_value_minor: i64,
    /// Units that are held in receiving.
    #[serde(default)]
    pub held_quantity: i64,
    /// Their value, minor units.
    #[serde(default)]
    pub held_value_minor: i64,
    /// Units that came back and wait to be refurbished, sold off, or sent back.
    #[serde(default)]
    pub set_aside_quantity: i64,
    /// Their value, minor units.
    #[serde(default)]
    pub set_aside_value_minor: i64,
    /// Owner of the units until they are sold; empty: the legal entity. For another owner, a layer's value is the future debt for its units, and is
    /// on no account.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub supplier: String,
    /// Pool, for items at the weighted average.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pool: Option<Pool>,
}

impl Cell {
    /// Value that the cell's layers have on stock accounts, minor units.
    #[must_use]
    pub fn carried_minor(&self) -> i64 {
        if self.supplier.is_empty() { self.value_minor } else { 0 }
    }
}

/// Account that an issue debits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Expense {
    /// Sold.
    CostOfGoodsSold,
    /// Lost.
    Shrinkage,
    /// Sent to another node.
    InTransit,
    /// Consumed by a conversion.
    Conversion,
    /// Written off.
    WriteOff,
    /// Used by the node itself.
    InternalUse,
}

impl Expense {
    /// Its account.
    #[must_use]
    pub fn role(self) -> Role {
        match self {
            Self::CostOfGoodsSold => Role::CostOfGoodsSold,
            Self::Shrinkage => Role::Shrinkage,
            Self::InTransit => Role::InTransit,
            Self::Conversion => Role::Conversion,
            Self::WriteOff => Role::WriteOff,
            Self::InternalUse => Role::InternalUse,
        }
    }
}

/// Consecutive units of an issue with one cost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct IssuePart {
    /// Units.
    pub quantity: i64,
    /// Cost, minor units.
    pub value_minor: i64,
    /// Whether it is final.
    pub settled: bool,
    /// Origin of the units. None: they left ahead of their receipt, or an earlier release took them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<Origin>,
}

/// Units taken from stock, with the cost at which they left. Returns come back at this cost.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Issue {
    /// Node that they left.
    pub node: NodeId,
    /// Entity of that node.
    pub entity: LegalEntity,
    /// Stock key.
    pub stock_key: StockKey,
    /// Currency of the cost; none while no cost is known.
    pub currency: Option<Currency>,
    /// The account that is debited.
    pub expense: Expense,
    /// Order or till document; may be empty.
    pub order_id: String,
    /// Sales channel; empty while the order is not known, and for losses.
    pub channel: String,
    /// Lane, of goods that left for another node; empty: none.
    #[serde(default)]
    pub lane: String,
    /// Parts, in the order of units.
    pub parts: Vec<IssuePart>,
    /// Returns and passages that wait for this issue's cost to be settled.
    pub open_returns: Vec<ReturnId>,
    /// Units of it that arrived at another node, in the order in which that became known.
    #[serde(default)]
    pub arrivals: Vec<Arrival>,
    /// The entity that sold the units, if it differs from `entity`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sold_by: Option<LegalEntity>,
    /// Markup that the entity had paid for the units within the group, minor units.
    #[serde(default)]
    pub markup_paid_minor: i64,
    /// Owner of the units before they left; empty: the legal entity.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub supplier: String,
    /// Whether the issue is registered with its units' origin, so that late costs find it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub noted: bool,
    /// Returns and passages that have units of it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub followers: Vec<Follower>,
}

impl Issue {
    /// The stock that the units left.
    #[must_use]
    pub fn cell(&self) -> CellKey {
        CellKey { node: self.node.clone(), stock_key: self.stock_key.clone() }
    }

    /// The entity that sold the units. It bears the cost of sales and the refund.
    #[must_use]
    pub fn seller(&self) -> &LegalEntity {
        self.sold_by.as_ref().unwrap_or(&self.entity)
    }
}

/// Units of an issue that a passage brought to another node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Arrival {
    /// Passage.
    pub passage: PassageId,
    /// First of the issue's units.
    pub from: i64,
    /// End of the issue's units.
    pub to: i64,
}

//! Pending steps of a late cost: the records that it reaches next.
//!
//! Must not know: how a step is taken.

use stockmesh_types::{Currency, LegalEntity};

use crate::records::{CellKey, Inspection, Taker};

/// A newly known cost that must still be propagated.
pub(crate) enum Late {
    /// A taker of a layer gets a share of its value.
    Taker { key: CellKey, currency: Option<Currency>, layer: u64, taker: Taker, share_minor: i64, settled: bool },
    /// A layer's value changed.
    Layer { key: CellKey, number: u64, value_minor: i64, settled: bool },
    /// A return or passage of an issue's units.
    Follower(String),
    /// Goods that an inspection set aside, or gave back to stock.
    Inspected(Box<LateInspection>),
}

/// Rise in the cost of an inspected part of a return.
pub(crate) struct LateInspection {
    pub entity: LegalEntity,
    pub key: CellKey,
    pub currency: Currency,
    pub returned: String,
    pub part: Inspection,
    pub amounts: Amounts,
    pub about: String,
}

/// Changes in the value of inspected units, minor units.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Amounts {
    pub cost_minor: i64,
    /// Change of their carrying amount.
    pub carried_minor: i64,
    /// Change of their carrying amount in the currency of the refurbished stock, if that is another one.
    pub kept_minor: i64,
}

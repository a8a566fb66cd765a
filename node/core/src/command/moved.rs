//! Builds the fact for a movement of units between conditions.
//!
//! Must not know: the command that causes the movement.

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{MoveReason, StockMoved};
use stockmesh_types::{OrderId, Quantity, StockKey};

use crate::site::{Condition, UnitGroup};

/// A movement between conditions.
pub(super) struct Moved<'a> {
    pub(super) movement_id: &'a OrderId,
    pub(super) stock_key: &'a StockKey,
    pub(super) base: Quantity,
    pub(super) from: Condition,
    pub(super) reason: MoveReason,
}

impl Moved<'_> {
    pub(super) fn fact(
        &self,
        to: Condition,
        reference: String,
        entered: Option<common::EnteredQuantity>,
        units: &[UnitGroup],
    ) -> Fact {
        Fact::StockMoved(StockMoved {
            movement_id: self.movement_id.to_string(),
            stock_key: Some(self.stock_key.into()),
            quantity: self.base,
            from: self.from.wire().into(),
            to: to.wire().into(),
            reason: self.reason.into(),
            reference,
            entered,
            units: UnitGroup::to_wire(units),
        })
    }
}

//! RecallUnits: the node asks the coordinator to return the promise rights for units that no order holds. The node can then use these units itself.
//!
//! The command changes no local state: the returned rights arrive later, as a fact of the coordinator's feed. At a sales counter, the recall is part
//! of the sale ([`super::Sell`]).
//!
//! Must not know: why the node wants the units.

use stockmesh_proto::feed::v1::RecallRequested;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::node::v1::RecallUnitsResponse;
use stockmesh_types::{OrderId, Quantity, Reason, Reject, StockKey};

use crate::draft::Draft;
use crate::effects::Answer;

/// Asks for units back.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecallUnits {
    /// Stock key.
    pub stock_key: StockKey,
    /// Base units, positive.
    pub quantity: Quantity,
    /// Purpose, for people; may be empty.
    pub reference: String,
}

impl RecallUnits {
    pub(super) fn execute(self, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { stock_key, quantity, reference } = self;
        draft.ranged(&stock_key.item).map_err(|reject| reject.field("stock_key.item"))?;
        let cell = draft.cell(&stock_key);
        let (retained, free_at_most) = (cell.kept(), cell.recallable());
        if quantity > free_at_most {
            let message = format!(
                "{quantity} units of {stock_key} are asked back, and {free_at_most} at most can come: {retained} are kept here \
                 already, and orders hold the others"
            );
            return Err(Reject::new(Reason::InsufficientRights, message).field("quantity"));
        }
        draft.say(Fact::RecallRequested(RecallRequested { stock_key: Some((&stock_key).into()), quantity, reference }));
        Ok(Answer::UnitsRecalled(RecallUnitsResponse { level: draft.levels([&stock_key].into_iter()).pop() }))
    }
}

/// Recalls the wanted units that are not retained, if all of them could come back. Returns whether it asked.
pub(super) fn recall_lacking(draft: &mut Draft<'_>, reference: &OrderId, wanted: &[(StockKey, Quantity)]) -> bool {
    let mut lacking = Vec::new();
    for (key, quantity) in wanted {
        let cell = draft.cell(key);
        let lacks = quantity - cell.kept();
        if lacks > cell.recallable() {
            return false;
        }
        lacking.extend((lacks > 0).then_some((key, lacks)));
    }
    for (key, quantity) in &lacking {
        draft.say(Fact::RecallRequested(RecallRequested {
            stock_key: Some((*key).into()),
            quantity: *quantity,
            reference: reference.to_string(),
        }));
    }
    !lacking.is_empty()
}

//! AdjustStock: corrects recorded stock that was wrong, or records damage. A loss first reduces the retained units, which the node keeps for its own
//! counter. Any further loss affects units that the coordinator may promise, and is a shortfall. Stock never falls below 0.

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{AdjustReason, StockAdjusted};
use stockmesh_proto::node::v1::AdjustStockResponse;
use stockmesh_types::{OrderId, Quantity, Reason, Reject, StockKey};

use super::losses::{self, BookedAs, SetAside};
use crate::draft::Draft;
use crate::effects::{Answer, Context};
use crate::site::{Asked, Condition, TakeRule, UnitGroup};

/// Corrects recorded stock.
#[derive(Clone, Debug, PartialEq)]
pub struct AdjustStock {
    /// Business id of the adjustment: the request's id.
    pub adjustment_id: OrderId,
    /// Stock key.
    pub stock_key: StockKey,
    /// Change of sellable units, not 0.
    pub delta: Quantity,
    /// Why.
    pub reason: AdjustReason,
    /// Document or note; may be empty.
    pub reference: String,
    /// Unsigned quantity in packs. `delta` then gives the direction (1 or -1), or the same change in base units.
    pub entered: Option<common::EnteredQuantity>,
    /// Units; none: any.
    pub units: Vec<UnitGroup>,
}

impl AdjustStock {
    /// Base units, without reference, lots, bins or serial numbers.
    #[must_use]
    pub fn plain(adjustment_id: OrderId, stock_key: StockKey, delta: Quantity, reason: AdjustReason) -> Self {
        Self { adjustment_id, stock_key, delta, reason, reference: String::new(), entered: None, units: Vec::new() }
    }

    /// The unsigned quantity, as entered.
    pub(crate) fn asked(&self) -> Asked {
        let base = match &self.entered {
            Some(_) if self.delta.abs() == 1 => None,
            _ => Some(self.delta.abs()),
        };
        Asked { base, entered: self.entered.clone() }
    }

    pub(crate) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let asked = self.asked();
        let Self { adjustment_id, stock_key, delta, reason, reference, entered, units } = self;
        check_sign(reason, delta)?;
        let item = draft.ranged(&stock_key.item).map_err(|reject| reject.field("stock_key.item"))?;
        let quantity = asked.convert(item)?.base;
        let delta = quantity * delta.signum();
        let units = if units.is_empty() { draft.where_counted(&stock_key, delta) } else { units };
        let in_delta = |reject: Reject| if reject.field == "quantity" { reject.field("delta") } else { reject };
        if delta < 0 && reason != AdjustReason::Damage && draft.reporter.is_some() {
            let (movement_id, stock_key, units) = (&adjustment_id, &stock_key, units.as_slice());
            let aside = SetAside { movement_id, stock_key, quantity, units, reference: reference.clone(), entered };
            let taken = aside.take(draft, TakeRule::WITHIN).map_err(in_delta)?;
            let raise = losses::of_shelf(stock_key, quantity, "missing");
            let exception = losses::report(draft, raise, &taken, BookedAs::Adjusted(reason), &reference);
            draft.settle();
            let (level, exception_id) = (Some(draft.level(stock_key)), exception.to_string());
            return Ok(Answer::Adjusted(AdjustStockResponse { level, exception_id }));
        }
        let units = if delta > 0 {
            draft.fits(&stock_key, quantity).map_err(in_delta)?;
            let units = draft.identified(&stock_key, quantity, units, context.business_date)?;
            draft.put_units(&stock_key, Condition::Sellable, &units)?;
            units
        } else {
            draft.take_units(&stock_key, Condition::Sellable, quantity, &units, TakeRule::WITHIN).map_err(in_delta)?
        };
        if reason == AdjustReason::Damage {
            // A change of condition: no unit came or went.
            draft.put_units(&stock_key, Condition::Damaged, &units)?;
        } else {
            draft.cell(&stock_key).correct(delta);
        }
        draft.say(Fact::StockAdjusted(StockAdjusted {
            adjustment_id: adjustment_id.to_string(),
            stock_key: Some((&stock_key).into()),
            delta,
            reason: reason.into(),
            reference,
            entered,
            units: UnitGroup::to_wire(&units),
            count_id: String::new(),
        }));
        draft.settle();
        let level = Some(draft.level(&stock_key));
        Ok(Answer::Adjusted(AdjustStockResponse { level, exception_id: String::new() }))
    }
}

fn check_sign(reason: AdjustReason, delta: Quantity) -> Result<(), Reject> {
    let refuse =
        |words: &str| Err(Reject::new(Reason::InvalidValue, format!("{words}, delta is {delta}")).field("delta"));
    match reason {
        AdjustReason::Found if delta < 0 => refuse("FOUND needs a positive delta"),
        AdjustReason::Loss if delta > 0 => refuse("LOSS needs a negative delta"),
        AdjustReason::Damage if delta > 0 => refuse("DAMAGE needs a negative delta"),
        AdjustReason::Unspecified
        | AdjustReason::Count
        | AdjustReason::Found
        | AdjustReason::Loss
        | AdjustReason::Damage => Ok(()),
    }
}

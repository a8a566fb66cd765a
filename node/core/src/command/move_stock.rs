//! MoveStock: changes the condition of units, or writes them off. Every change is one movement. The movement records the person, time, reason,
//! reference (a document or note), and the quantity as it was entered.
//!
//! Other commands move two kinds of units. Returned units move by the disposition of their return. Units that are held in receiving move by the
//! decision on their receipt.

use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{MoveReason, StockWrittenOff};
use stockmesh_proto::node::v1::MoveStockResponse;
use stockmesh_types::{OrderId, Reason, Reject, StockKey};

use super::losses::{self, BookedAs, SetAside};
use super::moved::Moved;
use crate::draft::Draft;
use crate::effects::Answer;
use crate::site::{Asked, Condition, Converted, TakeRule, UnitGroup};

/// Changes the condition of units.
#[derive(Clone, Debug, PartialEq)]
pub struct MoveStock {
    /// Movement number: the request's id.
    pub movement_id: OrderId,
    /// Stock key.
    pub stock_key: StockKey,
    /// How many.
    pub quantity: Asked,
    /// Condition before.
    pub from: Condition,
    /// Condition after; `None`: they leave.
    pub to: Option<Condition>,
    /// Why.
    pub reason: MoveReason,
    /// Document or note; may be empty.
    pub reference: String,
    /// Units; none: any.
    pub units: Vec<UnitGroup>,
}

impl MoveStock {
    pub(super) fn execute(self, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { movement_id, stock_key, quantity, from, to, reason, reference, units } = self;
        check_way(reason, from, to)?;
        let item = draft.ranged(&stock_key.item).map_err(|reject| reject.field("stock_key.item"))?;
        let Converted { base, entered } = quantity.convert(item)?;
        if from == Condition::Sellable && to.is_none() && draft.reporter.is_some() {
            let aside = SetAside {
                movement_id: &movement_id,
                stock_key: &stock_key,
                quantity: base,
                units: &units,
                reference,
                entered,
            };
            return report_write_off(draft, aside, reason);
        }
        let taken = draft.take_units(&stock_key, from, base, &units, TakeRule::WITHIN)?;
        let moved = Moved { movement_id: &movement_id, stock_key: &stock_key, base, from, reason };
        match to {
            Some(to) => {
                draft.put_units(&stock_key, to, &taken)?;
                draft.say(moved.fact(to, reference, entered, &taken));
            }
            None => {
                draft.cell(&stock_key).dispose(base);
                draft.say(Fact::StockWrittenOff(StockWrittenOff {
                    movement_id: movement_id.to_string(),
                    stock_key: Some((&stock_key).into()),
                    quantity: base,
                    from: from.wire().into(),
                    reason: reason.into(),
                    reference,
                    entered,
                    units: UnitGroup::to_wire(&taken),
                    reversed: None,
                }));
            }
        }
        draft.settle();
        Ok(Answer::Moved(MoveStockResponse {
            movement_id: movement_id.to_string(),
            level: Some(draft.level(&stock_key)),
            units: UnitGroup::to_wire(&taken),
            exception_id: String::new(),
        }))
    }
}

/// Reports a write-off above the caller's limit, for a manager to decide.
fn report_write_off(draft: &mut Draft<'_>, aside: SetAside<'_>, reason: MoveReason) -> Result<Answer, Reject> {
    let (movement_id, stock_key, quantity) = (aside.movement_id, aside.stock_key, aside.quantity);
    let reference = aside.reference.clone();
    let taken = aside.take(draft, TakeRule::WITHIN)?;
    let what = if reason == MoveReason::InternalUse { "used by the site" } else { "worthless" };
    let raise = losses::of_shelf(stock_key, quantity, what);
    let exception_id = losses::report(draft, raise, &taken, BookedAs::WrittenOff(reason), &reference).to_string();
    draft.settle();
    Ok(Answer::Moved(MoveStockResponse {
        movement_id: movement_id.to_string(),
        level: Some(draft.level(stock_key)),
        units: UnitGroup::to_wire(&taken),
        exception_id,
    }))
}

/// Checks that the reason allows a move between the two conditions.
fn check_way(reason: MoveReason, from: Condition, to: Option<Condition>) -> Result<(), Reject> {
    use Condition::{Damaged, Quarantined, Sellable};
    let held = |condition| matches!(condition, Sellable | Quarantined | Damaged);
    let good = match (reason, to) {
        (MoveReason::Damage, Some(Damaged)) => matches!(from, Sellable | Quarantined),
        (MoveReason::Quarantine | MoveReason::ProductRecall, Some(Quarantined)) => matches!(from, Sellable | Damaged),
        (MoveReason::Release, Some(Sellable)) => from == Quarantined,
        (MoveReason::Rework, Some(Sellable)) => matches!(from, Quarantined | Damaged),
        (MoveReason::Expired, Some(Quarantined | Damaged)) => from == Sellable,
        (MoveReason::Correction, Some(to)) => held(from) && held(to) && from != to,
        (MoveReason::WriteOff | MoveReason::InternalUse, None) => held(from),
        _ => false,
    };
    if good {
        return Ok(());
    }
    let reason = reason.as_str_name().trim_start_matches("MOVE_REASON_");
    let to = to.map_or("out of stock", Condition::word);
    let message = format!("{reason} does not lead from {} to {to}", from.word());
    Err(Reject::new(Reason::MoveNotAllowed, message).field("reason"))
}

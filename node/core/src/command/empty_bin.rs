//! A picker finds a bin empty. Only that bin's units are in doubt: they are quarantined until a manager says how many were found
//! ([`super::losses`]), and the item's other bins serve the work. Work that they can't cover is declined, the least urgent first.
//!
//! Must not know: who picks what.

use std::cmp::Reverse;

use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{AdjustReason, AllocationDeclined, DeclineReason, MoveReason};
use stockmesh_proto::node::v1::ResolveExceptionResponse;
use stockmesh_types::{AllocationId, ExceptionCode, OrderId, Quantity, Reason, Reject, StockKey};

use super::losses::{self, BookedAs};
use super::missing::recall_free;
use super::moved::Moved;
use crate::draft::Draft;
use crate::effects::{Answer, Context};
use crate::site::raise::Raise;
use crate::site::{Condition, Exception, Label, Topic, UnitGroup};

/// Kind of the document that the exception names.
pub const EMPTY_BIN: &str = "bin";

/// Goods that are not where the record has them.
#[derive(Clone, Debug, PartialEq)]
pub struct EmptyBin {
    /// Movement number: the request's id.
    pub movement_id: OrderId,
    /// Goods.
    pub stock_key: StockKey,
    /// Bin; none: the units that are in no bin.
    pub bin: Label,
}

fn answer(exception_id: String) -> Answer {
    Answer::ExceptionResolved(ResolveExceptionResponse { exception_id })
}

impl EmptyBin {
    pub(super) fn report(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { movement_id, stock_key: key, bin } = self;
        let attributes = draft.ranged(&key.item).map_err(|reject| reject.field("stock_key.item"))?.attributes.as_ref();
        if attributes.is_some_and(|attributes| attributes.track_serials) {
            let message = format!("{} has serial numbers: report the work as missing, and count them", key.item);
            return Err(Reject::new(Reason::SerialsRequired, message).field("stock_key"));
        }
        let (mut picked, mut unpicked) = (0, Vec::new());
        for (id, work) in draft.state().open_work().filter(|(_, work)| work.stock_key == key) {
            picked += work.left() - work.to_pick();
            unpicked.push((Reverse((work.handling.cut_off_ms(), work.number)), id, work.to_pick()));
        }
        // Picked units are in somebody's hands, also where the record still has them in this bin.
        let units = draft.take_from_place(&key, &bin, picked, Quantity::MAX);
        let doubted = UnitGroup::total(&units);
        if doubted == 0 {
            return Ok(answer(String::new()));
        }
        draft.put_units(&key, Condition::Quarantined, &units)?;
        let cell = draft.cell(&key);
        let mut uncovered = (cell.open - cell.on_hand).min(doubted);
        if cell.shortfall() > 0 {
            // The report may be withdrawn before the rights are back.
            cell.await_return();
        }
        if uncovered > 0 {
            // Before the declines, or the coordinator could source their orders here again.
            recall_free(draft, &key);
        }
        unpicked.sort();
        for (_, id, to_pick) in unpicked {
            let units = to_pick.min(uncovered);
            if units > 0 {
                uncovered -= units;
                decline(draft, id, &key, units)?;
            }
        }
        let (from, reason) = (Condition::Sellable, MoveReason::Quarantine);
        let moved = Moved { movement_id: &movement_id, stock_key: &key, base: doubted, from, reason };
        draft.say(moved.fact(Condition::Quarantined, String::new(), None, &units));
        let place = if bin.is_none() { "outside the bins".to_owned() } else { format!("in bin {bin}") };
        let raise = Raise {
            code: ExceptionCode::ShortPick,
            stock_key: Some(&key),
            quantity: doubted,
            document_kind: EMPTY_BIN,
            document_id: bin.as_str(),
            line: 0,
            description: format!(
                "{doubted} units of {key} were not {place}: they are quarantined until a manager decides"
            ),
        };
        draft.reporter = Some((&context.principal).into());
        let id = losses::report(draft, raise, &units, BookedAs::Adjusted(AdjustReason::Loss), "");
        draft.settle();
        Ok(answer(id.to_string()))
    }

    /// Books nothing as lost or found, so the reporter needs no second person.
    pub(super) fn withdraw(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let caller = Some((&context.principal).into());
        let is_own = |open: &Exception| {
            let names_bin = open
                .raised
                .as_ref()
                .is_some_and(|raised| raised.document_kind == EMPTY_BIN && raised.document_id == self.bin.as_str());
            names_bin && open.loss.as_ref().is_some_and(|loss| loss.reported_by == caller)
        };
        let own = draft.site.exceptions_about(&[Topic::Units(self.stock_key.clone())], is_own).pop_last();
        let Some((id, Exception { loss: Some(loss), .. })) = own else { return Ok(answer(String::new())) };
        let found = loss.quantity.min(draft.cell(&self.stock_key).quarantined);
        losses::decide(draft, id, &loss, found)?;
        draft.settle();
        draft.close_exception(id, "withdrawn by its reporter", Vec::new());
        Ok(answer(id.to_string()))
    }
}

/// The units count as lost, so that their rights come back without being free in between.
fn decline(draft: &mut Draft<'_>, id: AllocationId, key: &StockKey, units: Quantity) -> Result<(), Reject> {
    let work = draft.allocation(id)?;
    work.cancel(units, units);
    let declined = AllocationDeclined {
        allocation: Some(id.into()),
        cancelled_total: work.cancelled,
        lost_total: work.lost,
        reason: DeclineReason::NotFound.into(),
        stock_key: Some(key.into()),
        lost_quantity: 0,
    };
    draft.cell(key).cancel(units);
    draft.say(Fact::AllocationDeclined(declined));
    Ok(())
}

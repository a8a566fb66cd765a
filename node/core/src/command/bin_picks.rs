//! Picks that name their bin, and their reversal.
//!
//! A plain pick leaves its units on their bin's record until they ship, and they then leave the first bins of the walk. With several pickers and
//! refills, that is the wrong bin. These picks move the units out of their bin at once. Units in no bin ship first.
//!
//! Must not know: trolleys.

use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{ItemPicked, StockPutAway};
use stockmesh_proto::node::v1::PickItemsResponse;
use stockmesh_types::{AllocationId, OrderId, Quantity, Reason, Reject};

use super::pick::PickItems;
use super::ship::exceeds;
use crate::draft::Draft;
use crate::effects::Answer;
use crate::site::{Condition, Label, UnitGroup};

/// Units of an allocation that move between a bin and a picker.
#[derive(Clone, Debug, PartialEq)]
pub struct BinPick {
    /// Movement number: the request's id.
    pub movement_id: OrderId,
    /// Allocation.
    pub allocation: AllocationId,
    /// Units, positive.
    pub quantity: Quantity,
    /// Bin; none: no unit changes its place on record.
    pub bin: Label,
}

impl BinPick {
    pub(super) fn pick(self, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let answer = PickItems { allocation: self.allocation, quantity: self.quantity }.execute(draft)?;
        self.carry(draft, &self.bin, &Label::none())?;
        Ok(answer)
    }

    pub(super) fn unpick(self, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let id = self.allocation;
        let work = draft.allocation(id)?;
        if !work.handling.pickup_id.is_empty() {
            return Err(Reject::new(Reason::SetAside, "the goods are set aside for a pickup").field("allocation"));
        }
        // Picked units of a cancelled line are a task of their own.
        let in_hand = if work.picked > work.quantity - work.cancelled { 0 } else { work.picked - work.packed };
        if self.quantity > in_hand {
            return Err(exceeds(id, "picked and not packed", in_hand, self.quantity));
        }
        work.pick(-self.quantity);
        let picked_total = work.picked;
        draft.say(Fact::ItemPicked(ItemPicked { allocation: Some(id.into()), picked_total }));
        self.carry(draft, &Label::none(), &self.bin)?;
        Ok(Answer::Picked(PickItemsResponse { task: Some(draft.task(id)?) }))
    }

    /// Moves as many of the units as are on record at `from`: the pick has happened, whatever the record says.
    fn carry(&self, draft: &mut Draft<'_>, from: &Label, to: &Label) -> Result<(), Reject> {
        let key = draft.allocation(self.allocation)?.stock_key.clone();
        let Some(bin) = draft.site.bins.get(&self.bin).cloned() else { return Ok(()) };
        // Serial numbers are named at packing, and leave their own bins then.
        if draft.item_attributes(&key.item).is_some_and(|attributes| attributes.track_serials) {
            return Ok(());
        }
        let taken = draft.take_from_place(&key, from, 0, self.quantity);
        if taken.is_empty() {
            return Ok(());
        }
        let put: Vec<_> = taken.iter().map(|group| UnitGroup { bin: to.clone(), ..group.clone() }).collect();
        draft.put_units(&key, Condition::Sellable, &put)?;
        draft.say(Fact::StockPutAway(StockPutAway {
            movement_id: self.movement_id.to_string(),
            stock_key: Some((&key).into()),
            quantity: UnitGroup::total(&taken),
            condition: Condition::Sellable.wire().into(),
            to_bin: to.to_string(),
            units: UnitGroup::to_wire(&taken),
            entered: None,
            accessible: !to.is_none() && bin.accessible,
        }));
        draft.settle();
        Ok(())
    }
}

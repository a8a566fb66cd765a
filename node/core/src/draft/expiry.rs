//! Takes expired lots off sale: when their day is over, and when they arrive after it.
//!
//! Must not know: commands.

use std::collections::BTreeSet;

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{MoveReason, StockMoved};
use stockmesh_types::{ExceptionCode, OrderId, Reject, StockKey};

use super::Draft;
use crate::site::raise::Raise;
use crate::site::{Condition, Label, TakeRule, UnitGroup};

impl Draft<'_> {
    /// Quarantines the sellable units of a lot, and returns them. Without an id, the movement is named after its exception.
    pub(crate) fn expire(
        &mut self,
        key: &StockKey,
        lot: &Label,
        movement_id: Option<&OrderId>,
    ) -> Result<Vec<UnitGroup>, Reject> {
        let groups = self.all_of_lot(key, Condition::Sellable, lot);
        let quantity = UnitGroup::total(&groups);
        let taken = self.take_units(key, Condition::Sellable, quantity, &groups, TakeRule::RECORDED)?;
        self.put_units(key, Condition::Quarantined, &taken)?;
        let raise = Raise {
            code: ExceptionCode::LotExpired,
            stock_key: Some(key),
            quantity,
            document_kind: "",
            document_id: "",
            line: 0,
            description: format!("lot {lot} is past its last day: {quantity} units left sellable stock"),
        };
        let exception = self.raise(raise, None);
        self.say(Fact::StockMoved(StockMoved {
            movement_id: movement_id.map_or_else(|| format!("{exception}/expired"), ToString::to_string),
            stock_key: Some(key.into()),
            quantity,
            from: Condition::Sellable.wire().into(),
            to: Condition::Quarantined.wire().into(),
            reason: MoveReason::Expired.into(),
            reference: lot.to_string(),
            entered: None,
            units: UnitGroup::to_wire(&taken),
        }));
        Ok(taken)
    }

    /// Quarantines the expired lots of which this command made units sellable, before rights are granted for them.
    pub(super) fn expire_arrivals(&mut self) {
        let mut lots = BTreeSet::new();
        for (held, before, now) in self.site.holdings.changes() {
            if held.condition == Condition::Sellable && !held.lot.is_none() && now > before {
                lots.insert((held.stock_key.clone(), held.lot.clone()));
            }
        }
        for at in lots {
            if self.site.lots.get(&at).and_then(|lot| lot.expiry).is_some_and(|expiry| expiry < self.today()) {
                // Exactly the units on record are moved, so nothing is refused.
                let _ = self.expire(&at.0, &at.1, None);
            }
        }
    }

    /// Ids of the exceptions that this command has raised about expired lots.
    pub(crate) fn expiry_exceptions(&self) -> impl Iterator<Item = String> {
        self.facts.iter().filter_map(|fact| match fact {
            Fact::ExceptionRaised(raised) if raised.code() == common::ExceptionCode::LotExpired => {
                Some(raised.exception_id.clone())
            }
            _ => None,
        })
    }
}

//! ExpireLots: removes expired lots from sellable stock, a bounded number at a time. Expired units that were promised cause a shortfall.
//! Expiry is judged by the command's business date.

use stockmesh_proto::node::v1::{ExpireLotsResponse, Holding};
use stockmesh_types::{OrderId, Reject, StockKey};

use crate::draft::Draft;
use crate::effects::{Answer, Context};
use crate::site::{Condition, Label};

/// Maximum lots examined per command.
const LOTS_AT_ONCE: usize = 64;

/// Takes expired lots out of sellable stock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExpireLots {
    /// Number of the first movement. Later movements append a number to it.
    pub movement_id: OrderId,
}

impl ExpireLots {
    pub(super) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { movement_id } = self;
        let due: Vec<(StockKey, Label)> = draft
            .state()
            .site()
            .expired_before(context.business_date)
            .filter(|(_, key, lot)| draft.state().site().has_sellable(key, lot))
            .take(LOTS_AT_ONCE + 1)
            .map(|(_, key, lot)| (key.clone(), lot.clone()))
            .collect();
        let more = due.len() > LOTS_AT_ONCE;
        let mut expired = Vec::new();
        for (n, (key, lot)) in due.into_iter().take(LOTS_AT_ONCE).enumerate() {
            let id = if n == 0 { movement_id.clone() } else { OrderId::new(&format!("{movement_id}.{n}"))? };
            let taken = draft.expire(&key, &lot, Some(&id))?;
            expired.extend(taken.iter().map(|group| Holding {
                stock_key: Some((&key).into()),
                condition: Condition::Quarantined.wire().into(),
                lot: group.lot.to_string(),
                expiry_date: group.expiry.map(|date| date.to_string()).unwrap_or_default(),
                bin: group.bin.to_string(),
                quantity: group.quantity,
                serials: group.serials.iter().take(100).map(ToString::to_string).collect(),
            }));
        }
        draft.settle();
        Ok(Answer::LotsExpired(ExpireLotsResponse { expired, more }))
    }
}

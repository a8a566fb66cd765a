//! AuditShipment, AuditStock and EndRecovery: after a restore, people record the shipments that were made, and count the stock on hand. Then they
//! reopen the node.
//!
//! Must not know: which part of the history is lost.

use std::collections::BTreeMap;

use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{AdjustReason, RecoveryEnded, StockAdjusted};
use stockmesh_proto::node::v1::{AuditShipmentResponse, AuditStockResponse, OpenNodeResponse};
use stockmesh_types::{OrderId, Quantity, Reason, Reject, StockKey};

use super::adjust::AdjustStock;
use super::ship::ShipItems;
use super::work::cancel;
use crate::draft::Draft;
use crate::effects::{Answer, Context};
use crate::keys::Key;
use crate::meta::Audit;
use crate::site::Condition;

/// Records a shipment that a manifest shows.
#[derive(Clone, Debug, PartialEq)]
pub struct AuditShipment(pub ShipItems);

/// Records a count of an audit.
#[derive(Clone, Debug, PartialEq)]
pub struct AuditStock {
    /// Business id: the request's id.
    pub count_id: OrderId,
    /// Goods that were counted.
    pub stock_key: StockKey,
    /// Sellable units.
    pub sellable: Quantity,
}

/// Ends the recovery.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EndRecovery {
    /// Recovery, a UUID.
    pub recovery_id: String,
}

fn audit<'d>(draft: &'d mut Draft<'_>) -> Result<&'d mut Audit, Reject> {
    let message = "the node is not at the audit of a recovery";
    draft.meta.audit.as_mut().filter(|audit| audit.begun).ok_or_else(|| Reject::new(Reason::NotRecovering, message))
}

impl AuditShipment {
    pub(super) fn execute(self, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        audit(draft)?.shipments += 1;
        let units = self.0.lines.iter().map(|line| line.quantity).sum();
        let mut leave: BTreeMap<StockKey, Quantity> = BTreeMap::new();
        for (n, line) in self.0.lines.iter().enumerate() {
            // Units that left must have been there, even if the record of their receipt is lost. The same holds for
            // units that were sold before.
            let stock_key = draft.allocation(line.allocation)?.stock_key.clone();
            let needed = leave.entry(stock_key.clone()).or_default();
            *needed += line.quantity;
            let cell = draft.cell(&stock_key);
            let missing = *needed + cell.sold_ahead - cell.on_hand;
            if missing > 0 {
                let count_id = OrderId::new(&format!("{}-{n}", self.0.shipment_id))?;
                correct_count(draft, &count_id, &stock_key, missing);
            }
        }
        self.0.execute(draft)?;
        Ok(Answer::ShipmentAudited(AuditShipmentResponse { units }))
    }
}

impl AuditStock {
    pub(super) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { count_id, stock_key, sellable } = self;
        audit(draft)?.counted += 1;
        draft.ranged(&stock_key.item).map_err(|reject| reject.field("stock_key.item"))?;
        // Units that are there now were not sold: units sold before they were booked in came on top.
        let cell = draft.cell(&stock_key);
        let difference = sellable + cell.sold_ahead - cell.on_hand;
        let attributes = draft.item_attributes(&stock_key.item);
        let tracked = attributes.is_some_and(|attributes| attributes.track_lots || attributes.track_serials);
        if tracked && difference != 0 {
            correct_count(draft, &count_id, &stock_key, difference);
        } else if difference != 0 {
            AdjustStock::plain(count_id, stock_key, difference, AdjustReason::Count).execute(context, draft)?;
        }
        Ok(Answer::StockAudited(AuditStockResponse { difference }))
    }
}

/// Corrects the units of an item with lots or serial numbers. An audit only counts; the next count identifies them.
fn correct_count(draft: &mut Draft<'_>, count_id: &OrderId, stock_key: &StockKey, difference: Quantity) {
    draft.forget_units(stock_key);
    let cell = draft.cell(stock_key);
    cell.put(Condition::Sellable, difference);
    cell.correct(difference);
    draft.say(Fact::StockAdjusted(StockAdjusted {
        adjustment_id: count_id.to_string(),
        stock_key: Some(stock_key.into()),
        delta: difference,
        reason: AdjustReason::Count.into(),
        ..StockAdjusted::default()
    }));
    draft.settle();
}

impl EndRecovery {
    pub(super) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Audit { shipments, counted, begun: _ } = *audit(draft)?;
        // A device with a fast clock drew ids that seem younger than the loss: those requests may have taken effect.
        let seem_new_ms = draft.meta.forgotten_upto_ms.saturating_add(draft.state().rules().devices_ahead_ms);
        if context.now.0 <= seem_new_ms {
            let seconds = (seem_new_ms - context.now.0) / 1_000 + 1;
            let message = format!(
                "for {seconds} more seconds a request of before the loss could pass for a new one and take effect twice: open the \
                 node then"
            );
            return Err(Reject::new(Reason::Recovering, message));
        }
        draft.meta.forgotten_upto_ms = seem_new_ms;
        let mut asked = Vec::new();
        draft.archive().scan(&[b'z', 6], &[b'z', 7], &mut |key, value| {
            if let (Some(Key::OpenCancellation(id)), Ok(total)) = (Key::decode(key), value.try_into()) {
                asked.push((id, i64::from_be_bytes(total)));
            }
            true
        });
        for (id, requested_total) in &asked {
            cancel(draft, *id, *requested_total)?;
            draft.answer_cancellation(*id);
        }
        draft.meta.audit = None;
        let keys: Vec<StockKey> = draft.state().cells().map(|(key, _)| key.clone()).collect();
        for key in &keys {
            draft.cell(key);
        }
        draft.settle();
        let shortfalls = keys.iter().filter(|key| draft.cell(key).shortfall() > 0).count() as u64;
        draft.say(Fact::RecoveryEnded(RecoveryEnded {
            recovery_id: self.recovery_id,
            audited_shipments: shipments,
            counted_stock_keys: counted,
        }));
        let cancellations_answered = asked.len() as u64;
        Ok(Answer::RecoveryEnded(OpenNodeResponse { cancellations_answered, shortfalls }))
    }
}

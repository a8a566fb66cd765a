//! Outbound views: pick lists, waves, pickups, fulfillment orders, refunds, labour.
//!
//! Must not know: commands; nothing here changes anything.

use std::collections::BTreeMap;
use std::ops::Bound;

use stockmesh_proto::feed::v1::CapacityReported;
use stockmesh_proto::node::v1 as api;
use stockmesh_types::{AllocationId, ItemId, OrderId, Reason, Reject, StockKey};

use crate::allocation::Allocation;
use crate::archive::Archive;
use crate::change::Change;
use crate::documents::{Document, DocumentKind, TransferDocument, TransferLine};
use crate::keys::Key;
use crate::outbound::views::{Page, PickListOf, fulfillment_order, page, pickup_view, refund_view, wave_view};
use crate::outbound::{OutboundKey, OutboundValue, Wave};
use crate::state::NodeState;

/// Maximum allocations per pick list or packing slip.
const MAX_LISTED: usize = 2_000;

impl NodeState {
    fn wave_ids(&self, number: u64) -> Result<Vec<AllocationId>, Reject> {
        let Some(OutboundValue::Wave(wave)) = self.outbound().get(&OutboundKey::Wave(number)) else {
            let message = format!("node {} has no wave {number} with units to pick", self.identity().node);
            return Err(Reject::new(Reason::UnknownWave, message).field("wave"));
        };
        let id = |line: &stockmesh_proto::feed::v1::WaveLine| {
            stockmesh_proto::convert::allocation_id(&line.allocation, "allocation").ok()
        };
        Ok(wave.lines.iter().filter_map(id).collect())
    }

    /// Units to take from the shelves, by stock key.
    ///
    /// # Errors
    /// [`Reason::UnknownWave`], [`Reason::UnknownOrder`].
    pub fn pick_list(&self, of: &PickListOf, archive: &dyn Archive) -> Result<Vec<api::PickListLine>, Reject> {
        let ids = match of {
            PickListOf::Wave(number) => self.wave_ids(*number)?,
            PickListOf::Allocations(ids) => ids.clone(),
            PickListOf::Order(order) => self.work_of_order(order, archive)?.into_iter().map(|(id, _)| id).collect(),
        };
        let mut lines: BTreeMap<StockKey, api::PickListLine> = BTreeMap::new();
        for id in ids {
            // A closed allocation has nothing to pick.
            let Some(allocation) = self.open_allocation(id).filter(|allocation| allocation.to_pick() > 0) else {
                continue;
            };
            let key = &allocation.stock_key;
            let line = lines.entry(key.clone()).or_insert_with(|| self.pick_line(key));
            let quantity = allocation.to_pick();
            line.quantity += quantity;
            line.parts.push(api::PickListPart {
                allocation: Some(id.into()),
                order_id: allocation.order_id.to_string(),
                line: allocation.line,
                quantity,
            });
        }
        Ok(lines.into_values().collect())
    }

    fn pick_line(&self, key: &StockKey) -> api::PickListLine {
        let item = self.item(&key.item);
        let attributes = item.and_then(|item| item.attributes.clone()).unwrap_or_default();
        let component = |part: stockmesh_proto::common::v1::KitComponent| {
            let item = ItemId::new(&part.item).ok().and_then(|id| self.item(&id));
            api::PickListComponent {
                description: item.map(|item| item.description.clone()).unwrap_or_default(),
                item: part.item,
                units_per_kit: part.units_per_kit,
            }
        };
        api::PickListLine {
            stock_key: Some(key.into()),
            description: item.map(|item| item.description.clone()).unwrap_or_default(),
            components: attributes.kit_components.into_iter().map(component).collect(),
            scan_codes: attributes.scan_codes.into_iter().map(|code| code.code).collect(),
            substitutes: attributes.substitutes,
            weighed: attributes.weighed,
            ..api::PickListLine::default()
        }
    }

    /// An order's allocations here, open and closed, in acceptance order; at most [`MAX_LISTED`].
    ///
    /// # Errors
    /// [`Reason::UnknownOrder`].
    pub fn work_of_order(
        &self,
        order: &OrderId,
        archive: &dyn Archive,
    ) -> Result<Vec<(AllocationId, Allocation)>, Reject> {
        let mut found = Vec::new();
        archive.tasks(0, Some(order), &mut |_, id| {
            let open = self.open_allocation(id).cloned();
            found.extend(open.or_else(|| archive.allocation(id)).map(|allocation| (id, allocation)));
            found.len() < MAX_LISTED
        });
        if found.is_empty() {
            let message = format!("node {} ships nothing for order {order}", self.identity().node);
            return Err(Reject::new(Reason::UnknownOrder, message).field("order_id"));
        }
        Ok(found)
    }

    /// The customer orders of up to `limit` open allocations accepted after number `after`, and the last allocation's number. An order may appear
    /// several times.
    #[must_use]
    pub fn orders_taken_on(&self, after: u64, limit: usize) -> (Vec<OrderId>, u64) {
        let (mut orders, mut last) = (Vec::new(), after);
        for (number, allocation, _) in self.open_tasks_after(after).take(limit) {
            last = number;
            if allocation.handling.transfer_id.is_empty() {
                orders.push(allocation.order_id.clone());
            }
        }
        (orders, last)
    }

    /// Orders of the open allocations with numbers above `after` and up to `last` whose line had work here before that was cancelled.
    #[must_use]
    pub fn orders_given_again(&self, after: u64, last: u64, archive: &dyn Archive) -> Vec<OrderId> {
        let mut lines = std::collections::BTreeMap::<&OrderId, Vec<u32>>::new();
        for (_, allocation, _) in self.open_tasks_after(after).take_while(|(number, ..)| *number <= last) {
            lines.entry(&allocation.order_id).or_default().push(allocation.line);
        }
        lines.retain(|order, lines| {
            let work = self.work_of_order(order, archive).unwrap_or_default();
            work.iter()
                .any(|(_, earlier)| earlier.cancelled > 0 && earlier.left() == 0 && lines.contains(&earlier.line))
        });
        lines.into_keys().cloned().collect()
    }

    /// Whether the node has units of an order left to ship.
    #[must_use]
    pub fn is_order_open(&self, order: &OrderId, archive: &dyn Archive) -> bool {
        let mut open = false;
        archive.tasks(0, Some(order), &mut |_, id| {
            open = self.open_allocation(id).is_some_and(|allocation| allocation.left() > 0);
            !open
        });
        open
    }

    /// The node's work for one order.
    ///
    /// # Errors
    /// [`Reason::UnknownOrder`].
    pub fn fulfillment_order(&self, order: &OrderId, archive: &dyn Archive) -> Result<api::FulfillmentOrder, Reject> {
        let work = self.work_of_order(order, archive)?;
        let hold_reason = match self.outbound().get(&OutboundKey::Hold(order.clone())) {
            Some(OutboundValue::Hold(hold)) => hold.reason.clone(),
            _ => String::new(),
        };
        Ok(fulfillment_order(order, &work, &hold_reason, self.rules().reject_within_ms))
    }

    /// Waves with units to pick, after number `after`.
    #[must_use]
    pub fn waves(&self, after: u64, limit: usize) -> Page<api::Wave, u64> {
        let from = Bound::Excluded(OutboundKey::Wave(after));
        let numbered = self.outbound().range((from, Bound::Unbounded)).map_while(|(key, value)| match (key, value) {
            (OutboundKey::Wave(number), OutboundValue::Wave(wave)) => Some((*number, wave)),
            _ => None,
        });
        let view = |(number, wave): (u64, &Wave)| {
            let ids = self.wave_ids(number).unwrap_or_default();
            let to_pick = ids.iter().filter_map(|id| self.open_allocation(*id)).map(Allocation::to_pick).sum();
            (number, wave_view(number, wave, to_pick))
        };
        page(numbered.map(view), limit)
    }

    /// Open pickups after `after`. With `overdue_at_ms`, only pickups that had expired by then.
    #[must_use]
    pub fn pickups(
        &self,
        after: Option<&OrderId>,
        limit: usize,
        overdue_at_ms: Option<i64>,
    ) -> Page<api::Pickup, OrderId> {
        let from = match after {
            Some(after) => Bound::Excluded(OutboundKey::Pickup(after.clone())),
            None => Bound::Unbounded,
        };
        let open = self.outbound().range((from, Bound::Unbounded)).filter_map(|(key, value)| match (key, value) {
            (OutboundKey::Pickup(id), OutboundValue::Pickup(pickup)) => Some((id.clone(), pickup)),
            _ => None,
        });
        let wanted = open.filter(|(_, pickup)| overdue_at_ms.is_none_or(|now| pickup.expires_time_ms <= now));
        page(wanted.map(|(id, pickup)| (id.clone(), pickup_view(&id, pickup))), limit)
    }

    /// Days with a capacity, by date.
    #[must_use]
    pub fn capacity(&self) -> Vec<CapacityReported> {
        let days = self.outbound().values().filter_map(|value| match value {
            OutboundValue::Capacity(day) => Some(day.clone()),
            _ => None,
        });
        days.collect()
    }

    /// A return and its progress.
    ///
    /// # Errors
    /// [`Reason::UnknownReturn`].
    pub fn customer_return(&self, id: &OrderId, archive: &dyn Archive) -> Result<api::CustomerReturn, Reject> {
        match archive.document(DocumentKind::Return, id) {
            Some(Document::Return(returned)) => Ok(api::CustomerReturn {
                return_id: id.to_string(),
                stock_key: Some((&returned.stock_key).into()),
                quantity: returned.quantity,
                inspected: returned.inspected,
                to_refurbish: returned.waiting.refurbish,
                to_liquidate: returned.waiting.liquidate,
                to_vendor: returned.waiting.vendor,
            }),
            _ => {
                let message = format!("node {} has no return {id}", self.identity().node);
                Err(Reject::new(Reason::UnknownReturn, message).field("return_id"))
            }
        }
    }

    /// Unspent exchange credit of a return, minor units.
    #[must_use]
    pub fn exchange_credit(&self, return_id: &OrderId, archive: &dyn Archive) -> i64 {
        match archive.document(DocumentKind::ExchangeCredit, return_id) {
            Some(Document::ExchangeCredit(credit)) => credit.minor.max(0),
            _ => 0,
        }
    }

    /// A refund.
    ///
    /// # Errors
    /// [`Reason::UnknownRefund`].
    pub fn refund(&self, id: &OrderId, archive: &dyn Archive) -> Result<api::Refund, Reject> {
        match archive.document(DocumentKind::Refund, id) {
            Some(Document::Refund(refund)) => Ok(refund_view(id, &refund)),
            _ => {
                let message = format!("node {} has no refund {id}", self.identity().node);
                Err(Reject::new(Reason::UnknownRefund, message).field("refund_id"))
            }
        }
    }

    /// Refunds that wait for a second person, after `after`.
    #[must_use]
    pub fn pending_refunds(
        &self,
        after: Option<&OrderId>,
        limit: usize,
        archive: &dyn Archive,
    ) -> Page<api::Refund, OrderId> {
        let from = after.map_or(OutboundKey::Counters, |after| OutboundKey::Refund(after.clone()));
        let waiting =
            self.outbound().range((Bound::Excluded(from), Bound::Unbounded)).filter_map(|(key, _)| match key {
                OutboundKey::Refund(id) => Some((id.clone(), self.refund(id, archive).ok()?)),
                _ => None,
            });
        page(waiting, limit)
    }

    /// Transfers with goods booked here, after `after`.
    #[must_use]
    pub fn transfers(
        &self,
        after: Option<&OrderId>,
        limit: usize,
        archive: &dyn Archive,
    ) -> Page<api::TransferProgress, OrderId> {
        let prefix = vec![b'd', DocumentKind::Transfer.number()];
        let first =
            after.map_or_else(|| prefix.clone(), |after| Key::Document(DocumentKind::Transfer, after.clone()).encode());
        // Ids are ASCII: no key of this kind sorts after this one.
        let end = [prefix.as_slice(), &[0x7f]].concat();
        let mut found = Vec::new();
        archive.scan(&first, &end, &mut |key, value| {
            if let Some(Key::Document(_, id)) = Key::decode(key)
                && Some(&id) != after
                && let Ok(Some(Change::Document(_, _, Document::Transfer(progress)))) =
                    Change::decode(Key::Document(DocumentKind::Transfer, id.clone()), value)
            {
                found.push((id.clone(), transfer_view(&id, progress)));
            }
            found.len() <= limit
        });
        page(found.into_iter(), limit)
    }
}

fn transfer_view(id: &OrderId, progress: TransferDocument) -> api::TransferProgress {
    let line = |line: TransferLine| api::TransferProgressLine {
        line: line.line,
        stock_key: line.stock_key,
        received: line.received,
        damaged: line.damaged,
        short: line.short,
    };
    api::TransferProgress {
        transfer_id: id.to_string(),
        source_node: progress.source_node,
        lines: progress.lines.into_iter().map(line).collect(),
    }
}

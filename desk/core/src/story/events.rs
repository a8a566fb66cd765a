//! An order's events, worded for the retailer's staff.

use stockmesh_proto::common::v1::{CancelReason, HoldReason};
use stockmesh_proto::convert;
use stockmesh_proto::desk::v1::StoryEvent;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    AllocationDeclined, DeclineReason, Disposition, ExceptionRaised, OrderDeliveryChanged, OrderHeld,
    OrderLineCancelled, OrderPlaced, OrderPromised, PickupClosed, PickupOutcome, PickupStaged, PromisedPart,
    ReturnInspected, ShipmentDispatched,
};
use stockmesh_types::ExceptionCode;

use super::goods::Goods;
use super::summary::day;
use super::{Teller, Told};

impl Teller<'_> {
    /// Adds an event. `kind` is its name in webhooks.
    pub(super) fn event(&mut self, told: &Told, kind: &str, node: &str, text: String) {
        let by = told.body.principal.as_ref().and_then(convert::principal);
        self.story.events.push(StoryEvent {
            time_ms: told.body.time_ms,
            r#type: kind.to_owned(),
            node: node.to_owned(),
            text,
            by: by.map(|by| by.to_string()).unwrap_or_default(),
        });
    }

    pub(super) fn delivery_changed(&mut self, told: &Told, changed: &OrderDeliveryChanged) {
        let what = match (&changed.ship_to, &changed.delivery) {
            (Some(_), Some(_)) => "Address and delivery",
            (Some(_), None) => "Address",
            (None, _) => "Delivery",
        };
        let outcome = if changed.too_late { "not changed: a parcel had left" } else { "changed" };
        self.event(told, "order.delivery_changed", "", format!("{what} {outcome}"));
    }

    fn goods(&self, line: u32, units: i64) -> String {
        let item = self.lines.get(&line).map(|line| line.item.clone()).unwrap_or_default();
        Goods::of(self.words, [&self.words.units(line, &item, units)]).to_string()
    }

    pub(super) fn placed(&mut self, told: &Told, placed: &OrderPlaced) {
        if placed.adds {
            let lines = placed.order.iter().flat_map(|order| &order.lines);
            let units: Vec<_> = lines
                .map(|line| {
                    let item = line.stock_key.as_ref().map(|key| key.item.as_str()).unwrap_or_default();
                    self.words.units(line.line, item, line.quantity)
                })
                .collect();
            self.event(told, "order.lines_added", "", format!("{} added", Goods::of(self.words, &units)));
        } else {
            self.event(told, "order.placed", "", format!("Ordered ({})", self.story.channel));
        }
    }

    pub(super) fn promised(&mut self, told: &Told, promised: &OrderPromised) {
        self.parcels.promised(promised);
        let before = self.promised.replace(promised.clone());
        let text = match &before {
            None => first_promise(promised),
            Some(before) => self.changes(before, promised),
        };
        if !text.is_empty() {
            let kind = if before.is_none() { "order.promised" } else { "order.promise_changed" };
            self.event(told, kind, "", text);
        }
    }

    /// Differences between a promise and the one before it; empty: none that customers notice.
    fn changes(&self, before: &OrderPromised, now: &OrderPromised) -> String {
        let part = |of: &OrderPromised, node: &str| of.parts.iter().find(|part| part.node == node).cloned();
        let units = |part: Option<&PromisedPart>, line: u32| {
            part.into_iter()
                .flat_map(|part| &part.units)
                .filter(|of| of.line == line)
                .map(|of| of.quantity)
                .sum::<i64>()
        };
        let mut said = Vec::new();
        for part_now in &now.parts {
            let known = part(before, &part_now.node);
            let more = part_now.units.iter().filter_map(|of| {
                let more = of.quantity - units(known.as_ref(), of.line);
                (more > 0).then(|| self.goods(of.line, more))
            });
            let more: Vec<_> = more.collect();
            if !more.is_empty() {
                said.push(format!("{} comes from {} now", more.join(", "), part_now.node));
            }
            let later = known.filter(|known| !known.delivery_date.is_empty() && !part_now.delivery_date.is_empty());
            if let Some(known) = later.filter(|known| known.delivery_date != part_now.delivery_date) {
                let (from, to) = (day(&known.delivery_date), day(&part_now.delivery_date));
                said.push(format!("the parcel from {} arrives on {to} instead of {from}", part_now.node));
            }
        }
        for waits in &now.waits {
            let known = before.waits.iter().find(|of| of.line == waits.line).map_or(0, |of| of.quantity);
            if waits.quantity > known {
                said.push(format!("{} waits for stock", self.goods(waits.line, waits.quantity - known)));
            }
        }
        upper(&said.join("; "))
    }

    pub(super) fn cancelled(&mut self, told: &Told, cancelled: &OrderLineCancelled) {
        let before = self.lines.get(&cancelled.line).map_or(0, |line| line.cancelled);
        let units = cancelled.cancelled_total - before;
        if units <= 0 {
            return;
        }
        if let Some(line) = self.lines.get_mut(&cancelled.line) {
            line.cancelled = cancelled.cancelled_total;
        }
        let why = match cancelled.reason() {
            CancelReason::Customer => ", as the customer asked",
            CancelReason::Shortage => ": no site has it",
            CancelReason::PickupExpired => ": nobody fetched it",
            CancelReason::CatchWeight => ": the piece was lighter",
            CancelReason::PromiseBroken | CancelReason::Unspecified => "",
        };
        let text = format!("{} cancelled{why}", self.goods(cancelled.line, units));
        self.event(told, "order.cancelled", "", text);
    }

    pub(super) fn held(&mut self, told: &Told, held: &OrderHeld) {
        let Some(hold) = &held.hold else { return };
        let why = hold_text(hold.reason);
        let text = if hold.note.is_empty() { why.to_owned() } else { format!("{why} ({})", hold.note) };
        self.holds.insert(hold.reason, text.clone());
        self.event(told, "order.held", "", format!("On hold: {text}"));
    }

    pub(super) fn hold_lifted(&mut self, told: &Told, reason: i32) {
        let Some(text) = self.holds.remove(&reason) else { return };
        let is_judged = matches!(&told.body.fact, Some(Fact::OrderHoldLifted(lifted)) if lifted.judged);
        // Prices that the desk found in its list never waited for anybody.
        if is_judged && text == hold_text(HoldReason::Price.into()) {
            let held = format!("On hold: {text}");
            if let Some(at) = self.story.events.iter().rposition(|event| event.text == held) {
                self.story.events.remove(at);
            }
        } else {
            self.event(told, "order.hold_lifted", "", format!("Hold released ({})", hold_text(reason)));
        }
    }

    pub(super) fn picked(&mut self, told: &Told, node: &str) {
        // Once for each site: nobody asks for every item.
        if self.picking.insert(node.to_owned()) {
            self.event(told, "fulfillment.picking", node, format!("Picking began at {node}"));
        }
    }

    pub(super) fn declined(&mut self, told: &Told, node: &str, declined: &AllocationDeclined) {
        let item = declined.stock_key.as_ref().map(|key| self.words.item(&key.item)).unwrap_or_default();
        let why = match declined.reason() {
            DeclineReason::NotFound => "did not find",
            DeclineReason::Damaged => "has only damaged",
            DeclineReason::NoCapacity => "has no time for",
            DeclineReason::Closed => "is closed and does not ship",
            DeclineReason::PickupExpired => "put back what nobody fetched:",
            DeclineReason::CatchWeight => "weighed less than ordered:",
            DeclineReason::Unspecified => "does not ship",
        };
        self.event(told, "fulfillment.declined", node, format!("{node} {why} {item}"));
    }

    pub(super) fn dispatched(&mut self, told: &Told, node: &str, shipment: &ShipmentDispatched) {
        let parcel = self.parcels.leave(self.words, node, told.body.time_ms, shipment);
        let goods = Goods::of(self.words, &parcel.units).to_string();
        let (kind, text) = if parcel.fetched_by_customer {
            ("pickup.handed_over", format!("{goods} handed over at {node}"))
        } else {
            let by: Vec<_> =
                [&shipment.carrier, &shipment.tracking].into_iter().filter(|text| !text.is_empty()).cloned().collect();
            let by = if by.is_empty() { String::new() } else { format!(" with {}", by.join(" ")) };
            ("shipment.dispatched", format!("{goods} left {node}{by}"))
        };
        self.event(told, kind, node, text);
    }

    pub(super) fn staged(&mut self, told: &Told, node: &str, _: &PickupStaged) {
        *self.parcels.ready.entry(node.to_owned()).or_default() += 1;
        self.event(told, "pickup.staged", node, format!("Ready for the customer at {node}"));
    }

    pub(super) fn pickup_closed(&mut self, told: &Told, node: &str, closed: &PickupClosed) {
        if let Some(ready) = self.parcels.ready.get_mut(node) {
            *ready = ready.saturating_sub(1);
        }
        if closed.outcome() == PickupOutcome::Expired {
            self.event(told, "pickup.expired", node, format!("Nobody came to {node} in time"));
        }
    }

    pub(super) fn inspected(&mut self, told: &Told, node: &str, inspected: &ReturnInspected) {
        let word = match inspected.disposition() {
            Disposition::Resale => "resale",
            Disposition::Refurbish => "refurbish",
            Disposition::Liquidate => "liquidate",
            Disposition::ReturnToVendor => "return to vendor",
            Disposition::WriteOff => "write off",
            Disposition::Unspecified => "",
        };
        let of = |known: &&mut stockmesh_proto::desk::v1::StoryReturn| {
            known.return_id == inspected.return_id && known.node == node
        };
        if let Some(known) = self.story.returns.iter_mut().find(of) {
            word.clone_into(&mut known.disposition);
        }
        self.event(told, "return.inspected", node, format!("{node} looked at what came back: {word}"));
    }
}

fn first_promise(promised: &OrderPromised) -> String {
    let of = |part: &PromisedPart| match part.delivery_date.as_str() {
        "" => part.node.clone(),
        date => format!("{} by {}", part.node, day(date)),
    };
    let parts: Vec<_> = promised.parts.iter().map(of).collect();
    match (parts.len(), promised.waits.is_empty()) {
        (0, _) => "No site can ship it yet: it waits".to_owned(),
        (_, true) => format!("Promised from {}", parts.join(", ")),
        (_, false) => format!("Promised from {}; the rest waits for stock", parts.join(", ")),
    }
}

/// Describes an exception for people.
pub(super) fn exception(raised: &ExceptionRaised) -> String {
    let code = u32::try_from(raised.code).ok().and_then(ExceptionCode::from_number);
    let code = code.map_or_else(|| "exception".to_owned(), |code| upper(&code.code().to_lowercase().replace('_', " ")));
    if raised.description.is_empty() { code } else { format!("{code}: {}", raised.description) }
}

fn hold_text(reason: i32) -> &'static str {
    match HoldReason::try_from(reason).unwrap_or(HoldReason::Unspecified) {
        HoldReason::Payment => "awaiting payment",
        HoldReason::Fraud => "suspected fraud",
        HoldReason::Credit => "credit check",
        HoldReason::Address => "address check",
        HoldReason::Price => "price approval",
        HoldReason::Review | HoldReason::Unspecified => "manual review",
    }
}

fn upper(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map(|first| first.to_uppercase().chain(letters).collect()).unwrap_or_default()
}

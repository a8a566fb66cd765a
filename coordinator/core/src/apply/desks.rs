//! Facts for desks, in addition to the facts for finance: every change in how an order ships, and the coordinator's own exceptions.
//!
//! A group without a desk neither records nor emits these facts.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use prost::Message;
use stockmesh_proto::coordinator::v1::SourcingSummary;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    DeskFeedBegun, ExceptionRaised, ExceptionResolved, FeedRef, FeedStanding, OrderPromised, PromisedPart,
    PromisedUnits, WaitingUnits,
};
use stockmesh_proto::raft::v1::AddDesk;
use stockmesh_types::{NodeId, Quantity, Reason, Reject};

use super::{Stop, Tx};
use crate::State;
use crate::answer::Answer;
use crate::fault::full;
use crate::network_data::{ParcelCost, ROUTING_LEVEL, day_text};
use crate::tables::DESK;

/// Maximum desks per group.
const MAX_DESKS: usize = 8;

/// A line with its stock key, and its units at one node.
type Units = (u32, u32, Quantity);

impl State {
    /// How an order currently ships.
    fn promised(&self, order: u32) -> OrderPromised {
        let record = &self.orders[order];
        let (mut by_node, mut waits) = (BTreeMap::<u32, Vec<Units>>::new(), Vec::new());
        for (_, line) in self.orders.lines_of(record) {
            for allocation in self.orders.allocations_of(line) {
                let units = allocation.quantity - allocation.cancelled;
                let at = by_node.entry(allocation.node).or_default();
                match at.last_mut().filter(|(number, ..)| *number == line.line) {
                    Some((.., more)) => *more += units,
                    None => at.push((line.line, line.key, units)),
                }
            }
            if line.waiting > 0 {
                waits.push(WaitingUnits { line: line.line, quantity: line.waiting });
            }
        }
        for units in by_node.values_mut() {
            units.retain(|(.., units)| *units > 0);
        }
        by_node.retain(|_, units| !units.is_empty());
        let total = |units: &[Units]| units.iter().map(|(.., units)| *units).sum::<Quantity>();
        let most = by_node.iter().max_by_key(|(node, units)| (total(units), Reverse(**node))).map(|(node, _)| *node);
        let parts = by_node.into_iter().map(|(node, units)| self.promised_part(order, node, units, most)).collect();
        OrderPromised { order_id: record.id.to_string(), parts, waits }
    }

    /// `most`: the node that ships most of the order.
    fn promised_part(&self, order: u32, node: u32, units: Vec<Units>, most: Option<u32>) -> PromisedPart {
        let lacked = |key: u32, units: Quantity| {
            let other = most.filter(|most| *most != node)?;
            self.keys.cell(key, other).is_none_or(|cell| cell.free() < units).then(|| self.nodes.name(other))
        };
        let promised = |(line, key, quantity)| PromisedUnits {
            line,
            quantity,
            short_at: lacked(key, quantity).unwrap_or_default(),
        };
        let ParcelCost { postage_minor, handling_minor, distance_km } = self.parcel_cost(order, node);
        let mut part = PromisedPart {
            postage_minor,
            handling_minor,
            distance_km,
            node: self.nodes.name(node),
            units: units.into_iter().map(promised).collect(),
            ..PromisedPart::default()
        };
        if let Some(planned) = self.network.planned(order, node) {
            part.carrier = planned.carrier.to_string();
            part.service = planned.service.to_string();
            part.ship_date = day_text(planned.ship_day);
            part.delivery_date = day_text(planned.delivery_day);
        }
        part
    }

    /// Costs of a node's part: those of its planned shipment, or else those of the order's first decision.
    fn parcel_cost(&self, order: u32, node: u32) -> ParcelCost {
        if self.feature_level() < ROUTING_LEVEL {
            return ParcelCost::default();
        }
        if let Some(planned) = self.network.planned(order, node) {
            return planned.cost;
        }
        let first = SourcingSummary::decode(self.orders[order].sourcing()).unwrap_or_default();
        let part = first.chosen.iter().find(|part| part.node == self.nodes[node].id.as_str());
        part.map(ParcelCost::from).unwrap_or_default()
    }
}

impl Tx<'_> {
    /// `AddDesk`: starts a feed to a desk. The first entry holds the positions of the group's feeds to finance.
    pub(super) fn add_desk(&mut self, command: &AddDesk) -> Result<Answer, Stop> {
        let AddDesk { destination } = command;
        if self.state.feeds.find(destination).is_some() {
            return Ok(Answer::DeskAdded { destination: destination.clone(), existing: true });
        }
        if destination.strip_prefix(DESK).is_none_or(|id| NodeId::new(id).is_err()) {
            let message = format!("{destination:?} is not of the form {DESK}main");
            return Err(Reject::new(Reason::InvalidId, message).field("destination").into());
        }
        if self.state.feeds.desks().len() >= MAX_DESKS {
            let message = format!("a group tells at most {MAX_DESKS} desks");
            return Err(Reject::new(Reason::TooManyLines, message).field("destination").into());
        }
        let standing = |index: &u32| {
            let record = &self.state.feeds[*index];
            FeedStanding { feed: Some(FeedRef::from(&*record.feed)), head: Some(record.head.to_wire()) }
        };
        let before = self.state.feeds.finance().iter().map(standing).collect();
        let index = self.state.feeds.add(destination).ok_or_else(|| full("feeds"))?;
        self.emit(index, Fact::DeskFeedBegun(DeskFeedBegun { before }));
        Ok(Answer::DeskAdded { destination: destination.clone(), existing: false })
    }

    /// Notes a change in how an order ships. Desks are told at the end of the command.
    pub(crate) fn promise_changed(&mut self, order: u32) {
        self.note_progress(order);
        if !self.state.feeds.desks().is_empty() {
            self.promised.push(order);
        }
    }

    /// Tells desks of the orders that the command changed.
    pub(super) fn tell_promised(&mut self) {
        let mut orders = std::mem::take(&mut self.promised);
        orders.sort_unstable();
        orders.dedup();
        for order in orders.drain(..) {
            // A transfer is no order of a customer. The dates of a pending change are no promise yet.
            if !self.state.orders[order].is_transfer() && self.state.holds.reroutes.change(order).is_none() {
                self.emit_desks(&Fact::OrderPromised(self.state.promised(order)));
            }
        }
        self.promised = orders;
    }

    /// Tells desks of a coordinator exception. Desks list the exceptions of all services, and get a node's from that node's feed.
    pub(super) fn tell_raised(&mut self, number: u64) {
        let Some(incident) = self.state.supply.incidents.get(number).filter(|_| !self.state.feeds.desks().is_empty())
        else {
            return;
        };
        let fact = ExceptionRaised {
            exceeded_by: None,
            exception_id: number.to_string(),
            code: i32::try_from(incident.code).unwrap_or_default(),
            stock_key: incident.stock_key.clone(),
            quantity: incident.quantity,
            document_kind: incident.subject.document_kind.to_string(),
            document_id: incident.subject.document_id.to_string(),
            line: incident.subject.line,
            description: incident.description.to_string(),
        };
        self.emit_desks(&Fact::ExceptionRaised(fact));
    }

    pub(super) fn tell_resolved(&mut self, number: u64, resolution: &str) {
        if !self.state.feeds.desks().is_empty() {
            let (exception_id, resolution) = (number.to_string(), resolution.to_owned());
            self.emit_desks(&Fact::ExceptionResolved(ExceptionResolved {
                exception_id,
                resolution,
                serials: Vec::new(),
            }));
        }
    }
}

//! `OfferAgain`: a node that declined work for lack of capacity or time may get the work again on its next day.
//!
//! Until then the node's units are kept for the waiting line: see [`State::declined_for_now`].

use stockmesh_proto::raft::v1::OfferAgain;
use stockmesh_types::{DAY_MS, ExceptionCode};

use crate::State;
use crate::answer::Answer;
use crate::apply::{Stop, Tx};
use crate::records::{AllocationRecord, Declined, LineRecord};
use crate::validate::MAX_CELLS;

impl State {
    /// Whether a node is due to be asked again by `now_ms`, and that is not logged yet.
    #[must_use]
    pub fn has_offer_due(&self, now_ms: i64) -> bool {
        self.orders.offers().first().is_some_and(|((from_ms, _), ())| *from_ms <= now_ms)
    }

    /// Whether work waits for the next day of a node that declined it. The node's units are kept for that work, so other lines wait behind it even if
    /// they could use the units.
    #[must_use]
    pub fn has_offers(&self) -> bool {
        !self.orders.offers().is_empty()
    }

    /// Nodes that declined a line only for lack of capacity or time.
    pub(crate) fn declined_for_now(&self, line: &LineRecord) -> Vec<u32> {
        let of =
            |how: Declined| self.orders.allocations_of(line).filter(move |of| of.declined == how).map(|of| of.node);
        let mut nodes: Vec<u32> = of(Declined::ForNow).collect();
        nodes.sort_unstable();
        nodes.dedup();
        nodes.retain(|node| !(self.keeps_out(Declined::ForGood) && of(Declined::ForGood).any(|other| other == *node)));
        nodes
    }

    /// Start of a node's next working day by the network data; without network data, the next day in UTC.
    pub(crate) fn next_day_ms(&self, node: u32) -> i64 {
        let (record, terms, now_ms) = (&self.nodes[node], self.network.terms(), self.log_time().0);
        let site = terms.site(record.id.as_str(), record.fixed.kind);
        let next = site.and_then(|site| terms.next_day(site, now_ms));
        next.unwrap_or((now_ms.div_euclid(DAY_MS) + 1) * DAY_MS)
    }
}

impl Tx<'_> {
    /// Schedules another offer if an allocation was declined for lack of capacity or time.
    pub(super) fn offer_later(&mut self, allocation: u32) {
        let record = self.state.orders.allocation(allocation);
        if record.declined == Declined::ForNow {
            let from_ms = self.state.next_day_ms(record.node);
            self.state.orders.offer_from(from_ms, allocation);
        }
    }

    /// Raises an exception when a node lacks promised units and no other node has them. Otherwise the order would seem to wait for goods, and nobody
    /// would look at it. `broken`: the decline was not for lack of capacity or time.
    pub(crate) fn tell_declined(&mut self, allocation: u32, broken: bool) {
        let AllocationRecord { line, node, declined, .. } = *self.state.orders.allocation(allocation);
        let record = *self.state.orders.line(line);
        let elsewhere = self.state.usable(&self.state.keys[record.key], &record);
        let asks_again = self.state.feature_level() >= 4;
        let is_told = if asks_again { broken } else { declined == Declined::ForGood };
        if !is_told || record.waiting <= elsewhere || self.state.feature_level() < 3 {
            return;
        }
        let (id, name) = (self.state.orders[record.order].id.to_string(), self.state.nodes.name(node));
        let why = if asks_again {
            format!("{name} does not have them, and no other node does")
        } else {
            format!("{name} declined them and is not asked again, and no other node has them")
        };
        let description = format!("{} units of order {id}, line {}, wait: {why}", record.waiting, record.line);
        let (about, key) = (("order", id.as_str(), record.line), Some(record.key));
        self.raise_incident(ExceptionCode::PromiseBroken, "", about, key, record.waiting, description);
    }

    /// Closes a line's broken-promise exception once no declined unit waits any more.
    pub(super) fn promise_kept(&mut self, line: u32) {
        if self.state.supply.incidents.is_empty() {
            return;
        }
        let LineRecord { order, line: number, .. } = *self.state.orders.line(line);
        let id = self.state.orders[order].id.to_string();
        let about = ("order", id.as_str(), number);
        self.settle_incident(ExceptionCode::PromiseBroken, "", about, "promised from elsewhere, or cancelled");
    }

    /// Lets lines ask nodes again that an earlier feature level had excluded for good.
    pub(crate) fn ask_decliners(&mut self) {
        let excluding = self.state.keys.iter().filter(|key| key.waiting_excluding > 0);
        let lines: Vec<u32> = excluding.flat_map(|key| key.waiting.iter().map(|(line, ())| *line)).collect();
        for line in lines {
            if self.state.orders.line(line).excludes {
                self.refresh_excludes(line);
            }
        }
    }

    pub(crate) fn offer_again(&mut self, command: &OfferAgain) -> Result<Answer, Stop> {
        let limit = usize::try_from(command.limit).unwrap_or(MAX_CELLS).clamp(1, MAX_CELLS);
        let now_ms = self.state.log_time().0;
        let due = self.state.orders.offers().iter().map(|(at, ())| *at).take_while(|(from_ms, _)| *from_ms <= now_ms);
        let due: Vec<(i64, u32)> = due.take(limit).collect();
        for at in &due {
            if self.state.orders.offer_again(*at) {
                let AllocationRecord { line, node, .. } = *self.state.orders.allocation(at.1);
                self.refresh_excludes(line);
                self.ask_source_again(line, node);
            }
            self.effects.note(&at.1.to_be_bytes());
        }
        Ok(Answer::OfferedAgain { allocations: u32::try_from(due.len()).unwrap_or(u32::MAX) })
    }
}

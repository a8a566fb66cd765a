//! Paged, user-facing views of a site.
//!
//! Must not know: cells.

use std::ops::Bound;

use stockmesh_proto::feed::v1 as feed;
use stockmesh_proto::node::v1 as api;
use stockmesh_types::{BusinessDate, ExceptionCode, ItemId, OrderId, Quantity};

use super::change::ExceptionId;
use super::records::{Exception, Inbound, InboundLine};
use super::units::{Bin, Label, Serial};
use super::{Site, Topic};

/// A page of a list: its entries, and the last key if more follow.
#[derive(Clone, Debug, PartialEq)]
pub struct Page<T, K> {
    /// Entries.
    pub entries: Vec<T>,
    /// Key after which the next page begins.
    pub next_after: Option<K>,
}

/// Takes a page of at most `limit` entries.
pub(crate) fn page<T, K>(found: impl Iterator<Item = (K, T)>, limit: usize) -> Page<T, K> {
    let mut found = found;
    let mut entries = Vec::new();
    let mut last = None;
    for (key, entry) in found.by_ref().take(limit) {
        entries.push(entry);
        last = Some(key);
    }
    Page { entries, next_after: found.next().and(last) }
}

/// The API view of an expected receipt. `held` is the units of its lines that wait in receiving.
pub(crate) fn inbound(id: &OrderId, inbound: &Inbound, held: &[(u32, Quantity)], today: BusinessDate) -> api::Inbound {
    let Inbound { kind, reference, source, expected_date, revision, lines, closed, closed_time_ms: _, notices } =
        inbound;
    let line = |line: &InboundLine| api::ExpectedLine {
        line: line.line,
        stock_key: line.stock_key.clone(),
        expected: line.expected,
        received: line.received,
        held: held.iter().filter(|(of, _)| *of == line.line).map(|(_, units)| units).sum(),
        claimed: line.claimed,
        cost: line.cost.clone(),
    };
    let past = BusinessDate::parse(expected_date).is_ok_and(|date| date < today);
    api::Inbound {
        inbound_id: id.to_string(),
        kind: *kind,
        reference: reference.clone(),
        source: source.clone(),
        expected_date: expected_date.clone(),
        revision: *revision,
        lines: lines.iter().map(line).collect(),
        closed: *closed,
        late: past && !closed && lines.iter().any(|line| line.received < line.expected),
        notices: notices.clone(),
    }
}

fn exception(record: &Exception) -> api::NodeException {
    let Exception { raised, raised_time_ms, held, loss } = record;
    let number = raised.as_ref().and_then(|raised| u32::try_from(raised.code).ok()).unwrap_or_default();
    let code = ExceptionCode::from_number(number);
    api::NodeException {
        raised: raised.clone(),
        raised_time_ms: *raised_time_ms,
        held: held.as_ref().map_or(0, |held| held.quantity),
        severity: code.map(|code| code.severity().word()).unwrap_or_default().to_owned(),
        owner_role: code.map(|code| code.owner_role()).unwrap_or_default().to_owned(),
        closed_by: code.map(|code| code.closed_by()).unwrap_or_default().to_owned(),
        reported_lost: loss.as_ref().map_or(0, |loss| loss.quantity),
        reported_by: loss.as_ref().and_then(|loss| loss.reported_by.clone()),
    }
}

impl Site {
    /// Up to `limit` bins after `after`, optionally filtered by zone.
    #[must_use]
    pub fn list_bins(&self, after: Option<&Label>, limit: usize, zone: Option<&Label>) -> Page<feed::Bin, Label> {
        let start = after.map_or(Bound::Unbounded, Bound::Excluded);
        let found =
            self.bins.range((start, Bound::Unbounded)).filter(|(_, bin)| zone.is_none_or(|zone| bin.zone == *zone));
        let wire = |(name, bin): (&Label, &Bin)| {
            let (zone, accessible, walk_order) = (bin.zone.to_string(), bin.accessible, bin.walk_order);
            (name.clone(), feed::Bin { bin: name.to_string(), zone, accessible, walk_order })
        };
        page(found.map(wire), limit)
    }

    /// Up to `limit` serialised units of an item after `after`, or the single unit with a given number.
    #[must_use]
    pub fn list_serials(
        &self,
        item: &ItemId,
        after: Option<&Label>,
        limit: usize,
        only: Option<&Label>,
    ) -> Page<api::SerialUnit, Label> {
        let first = (item.clone(), after.or(only).cloned().unwrap_or_else(Label::none));
        let start = if after.is_some() { Bound::Excluded(&first) } else { Bound::Included(&first) };
        let found = self
            .serials
            .range((start, Bound::Unbounded))
            .take_while(|((of, serial), _)| of == item && only.is_none_or(|only| serial == only));
        let wire = |((_, serial), unit): (&(ItemId, Label), &Serial)| {
            let wire = api::SerialUnit {
                serial: serial.to_string(),
                stock_key: Some((&unit.stock_key).into()),
                condition: unit.condition.wire().into(),
                lot: unit.lot.to_string(),
                bin: unit.bin.to_string(),
            };
            (serial.clone(), wire)
        };
        page(found.map(wire), limit)
    }

    /// Up to `limit` open exceptions after `after`, oldest first, optionally filtered by code.
    #[must_use]
    pub fn list_exceptions(
        &self,
        after: Option<ExceptionId>,
        limit: usize,
        code: Option<i32>,
    ) -> Page<api::NodeException, ExceptionId> {
        let start = after.map_or(Bound::Unbounded, Bound::Excluded);
        let of_code = |record: &Exception| {
            code.is_none_or(|code| record.raised.as_ref().is_some_and(|raised| raised.code == code))
        };
        let found = self.exceptions.range((start, Bound::Unbounded)).filter(|(_, record)| of_code(record));
        page(found.map(|(id, record)| (*id, exception(record))), limit)
    }

    /// Up to `limit` open expected receipts after `after`; or the named receipt, open or closed.
    #[must_use]
    pub fn list_inbounds(
        &self,
        after: Option<&OrderId>,
        limit: usize,
        only: Option<&OrderId>,
        today: BusinessDate,
    ) -> Page<api::Inbound, OrderId> {
        let start = match (after, only) {
            (Some(after), _) => Bound::Excluded(after),
            (None, Some(only)) => Bound::Included(only),
            (None, None) => Bound::Unbounded,
        };
        let found = self
            .inbounds
            .range::<OrderId, _>((start, Bound::Unbounded))
            .take_while(|(id, _)| only.is_none_or(|only| *id == only))
            .filter(|(_, record)| only.is_some() || !record.closed);
        page(found.map(|(id, record)| (id.clone(), inbound(id, record, &self.held_of(id), today))), limit)
    }

    /// Up to `limit` receipts that still await goods and are `wanted`, the earliest expected first.
    #[must_use]
    pub fn awaited(
        &self,
        limit: usize,
        today: BusinessDate,
        wanted: impl Fn(&OrderId, &Inbound) -> bool,
    ) -> Vec<api::Inbound> {
        let awaits = |record: &Inbound| !record.closed && record.lines.iter().any(|line| line.received < line.expected);
        let mut found: Vec<_> =
            self.inbounds.iter().filter(|(id, record)| awaits(record) && wanted(id, record)).collect();
        found.sort_by_key(|(_, record)| &record.expected_date);
        found.into_iter().take(limit).map(|(id, record)| inbound(id, record, &self.held_of(id), today)).collect()
    }

    fn held_of(&self, id: &OrderId) -> Vec<(u32, Quantity)> {
        let held = self.exceptions_about(Topic::Held(id.to_string())).filter_map(|exception| exception.held.as_ref());
        held.map(|held| (held.inbound_line, held.quantity)).collect()
    }
}

/// Filter of holdings.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HoldingFilter {
    /// Only this item.
    pub item: Option<ItemId>,
    /// Only units in this bin.
    pub bin: Option<Label>,
}

#[cfg(test)]
mod tests {
    use super::super::SiteChange;
    use super::*;

    #[test]
    fn the_next_deliveries_are_chosen_among_all_that_are_awaited() {
        let mut site = Site::default();
        for (id, expected_date, received, closed) in [
            ("po/1", "2027-03-01", 0, false),
            ("po/2", "2026-12-01", 5, false),
            ("po/3", "2026-12-01", 0, true),
            ("po/4", "2027-02-01", 0, false),
            ("po/5", "2026-12-24", 4, false),
        ] {
            let lines = vec![InboundLine { line: 1, expected: 5, received, ..InboundLine::default() }];
            let record = Inbound { expected_date: expected_date.into(), lines, closed, ..Inbound::default() };
            site.absorb(SiteChange::Inbound(OrderId::new(id).unwrap(), Some(record)));
        }
        let today = BusinessDate::parse("2026-12-24").unwrap();
        let ids = |found: Vec<api::Inbound>| found.into_iter().map(|one| one.inbound_id).collect::<Vec<_>>();
        assert_eq!(ids(site.awaited(2, today, |_, _| true)), ["po/5", "po/4"]);
        assert_eq!(ids(site.awaited(1, today, |id, _| id.as_str() == "po/1")), ["po/1"]);
    }
}

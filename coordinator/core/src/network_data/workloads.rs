//! Reads of the work that is planned at nodes, against their capacity.
//!
//! Must not know: how fast a site really works, or who asks.

use std::collections::BTreeMap;

use stockmesh_proto::coordinator::v1::{DueShipment, NodeWorkload};
use stockmesh_types::Reject;

use super::day_text;
use crate::State;
use crate::page::{Page, page};

/// Shipments of a node that have not left.
#[derive(Clone, Copy, Default)]
struct OpenWork {
    shipments: u32,
    /// The earliest collection that has work: its cut-off, its local day, and its shipments. Held orders don't count.
    first: Option<(i64, i64, u32)>,
}

impl State {
    /// Workloads at `now_ms`, from the node at position `after` on. Takes time in proportion to all open shipments.
    #[must_use]
    pub fn list_workloads(&self, after: u64, limit: usize, now_ms: i64) -> Page<NodeWorkload> {
        let mut open: BTreeMap<u32, OpenWork> = BTreeMap::new();
        for ((order, node), planned) in self.network.all_planned().iter() {
            let work = open.entry(*node).or_default();
            work.shipments += 1;
            if planned.is_collected() && !self.holds.is_on_hold(*order) {
                match &mut work.first {
                    Some((cut_off_ms, _, due)) if *cut_off_ms == planned.cut_off_ms => *due += 1,
                    Some((cut_off_ms, ..)) if *cut_off_ms < planned.cut_off_ms => {}
                    first => *first = Some((planned.cut_off_ms, planned.ship_day, 1)),
                }
            }
        }
        let nodes = (0..).take(self.nodes.len()).skip(usize::try_from(after).unwrap_or(usize::MAX));
        let workload = |node: u32| self.workload(node, open.get(&node).copied().unwrap_or_default(), now_ms);
        page(limit, nodes.map(|node: u32| (u64::from(node) + 1, Some(workload(node)))))
    }

    fn workload(&self, node: u32, open: OpenWork, now_ms: i64) -> NodeWorkload {
        let (record, terms) = (&self.nodes[node], self.network.terms());
        let workload = NodeWorkload {
            node: record.id.to_string(),
            open: open.shipments,
            closed: self.closure(node, now_ms).is_some(),
            heard_time_ms: self.recovery.rights(node).map_or(0, |rights| rights.heard_ms),
            ..NodeWorkload::default()
        };
        let Some(site) = terms.site(record.id.as_str(), record.fixed.kind) else { return workload };
        let today = terms.today(site, now_ms);
        let next = terms.next_collection(site, now_ms, |leaves| self.is_shut(node, leaves.cut_off_ms));
        // Of a day's collections, the first that has work matters.
        let with_work = open.first.filter(|(_, day, _)| next.is_none_or(|next| *day <= next.day));
        let (next_cut_off_time_ms, _, due) = with_work.unwrap_or((next.map_or(0, |next| next.cut_off_ms), 0, 0));
        NodeWorkload {
            date: day_text(today),
            capacity: site.capacity(today),
            planned: self.network.load(node, today),
            next_cut_off_time_ms,
            due,
            shipments_per_hour: site.shipments_per_hour,
            ..workload
        }
    }

    /// Shipments that carriers are to collect at a node by `until_ms` (0: ever), earliest first.
    ///
    /// # Errors
    /// [`stockmesh_types::Reason::UnknownNode`].
    pub fn due_shipments(&self, node: &str, until_ms: i64, limit: usize) -> Result<Vec<DueShipment>, Reject> {
        let node = self.nodes.known(node, "node")?;
        let due = self.network.cut_offs().iter().map(|(at, ())| *at);
        let due = due.take_while(|(cut_off_ms, ..)| until_ms == 0 || *cut_off_ms <= until_ms);
        let shipment = |(cut_off_time_ms, order, _): (i64, u32, u32)| DueShipment {
            order_id: self.orders[order].id.to_string(),
            cut_off_time_ms,
            on_hold: self.holds.is_on_hold(order),
        };
        Ok(due.filter(|(.., at)| *at == node).take(limit).map(shipment).collect())
    }
}

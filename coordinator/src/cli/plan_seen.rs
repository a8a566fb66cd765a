//! Input of a transfer plan, fetched from the coordinator: stock, supply and recent moves of the planned items.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use futures::{StreamExt, stream};
use stockmesh_planner::curve::Curve;
use stockmesh_planner::demand::{Demand, UnitWorth};
use stockmesh_planner::transfers::{ItemStock, Lane, NodeStock, RecentMove, Request};
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::coordinator::v1::supply_service_client::SupplyServiceClient;
use stockmesh_proto::coordinator::v1::transfer_service_client::TransferServiceClient;
use stockmesh_proto::coordinator::v1::{
    GetSupplyRequest, Item, ListPurchaseOrdersRequest, ListTransfersRequest, PurchaseOrder, PurchaseOrderLine,
    PurchaseOrderState, TransferState,
};
use stockmesh_service::clock::now_ms;
use stockmesh_service::files::FileError;
use stockmesh_tables::{Fault, Faults};
use stockmesh_types::{DAY_MS, Reason};

use super::documents::gather;
use super::lookup::{self, CALLS, FEW};
use super::master::list_nodes;
use super::order_file::key;
use super::plan_file::{FileDemand, FileLane};
use super::{Asking, CliError, call};

/// The coordinator's data on the planned items.
pub(super) struct Seen {
    pub(super) now_ms: i64,
    pub(super) items: BTreeMap<String, Item>,
    /// Units that can be promised, by item and node; none where a node is recovering or lost.
    pub(super) free: BTreeMap<(String, String), i64>,
    /// Units on their way, by item and node.
    pub(super) arriving: BTreeMap<(String, String), i64>,
    /// Units that drafts will take from a node.
    pub(super) drafted: BTreeMap<(String, String), i64>,
    /// Moves of the last days: item, from, to, days ago.
    pub(super) recent: BTreeMap<String, Vec<(String, String, i64)>>,
}

impl Seen {
    pub(super) async fn gather(
        asking: &Asking,
        demand: &[FileDemand],
        arriving_by: Option<&str>,
        no_return_days: u16,
    ) -> Result<Self, CliError> {
        let mut seen = Self {
            now_ms: now_ms(),
            items: BTreeMap::new(),
            free: BTreeMap::new(),
            arriving: BTreeMap::new(),
            drafted: BTreeMap::new(),
            recent: BTreeMap::new(),
        };
        let names: BTreeSet<&str> = demand.iter().map(|row| row.item.as_str()).collect();
        seen.items = lookup::items(asking, &names).await?;
        let known = seen.items.keys().map(String::as_str).collect();
        for cell in lookup::cells(asking, &known).await?.into_iter().filter(|cell| !cell.fenced) {
            let Some(id) = cell.id else { continue };
            if let Some(key) = id.stock_key.filter(is_plain) {
                seen.free.insert((key.item, id.node), cell.free.max(0));
            }
        }
        if let Some(day) = arriving_by {
            for (cell, units) in purchases(asking, &names, day).await? {
                *seen.arriving.entry(cell).or_default() += units;
            }
        }
        seen.transfers(asking, i64::from(no_return_days)).await?;
        Ok(seen)
    }

    async fn transfers(&mut self, asking: &Asking, no_return_days: i64) -> Result<(), CliError> {
        let all = gather(usize::MAX, async |page_size, page_token| {
            let request = ListTransfersRequest { page_size, page_token, ..ListTransfersRequest::default() };
            let response = call!(asking, TransferServiceClient, list_transfers, request)?;
            Ok((response.transfers, response.next_page_token))
        })
        .await?;
        for transfer in all {
            let state = transfer.state();
            let days_ago = (self.now_ms - transfer.created_time_ms).max(0) / DAY_MS;
            for line in &transfer.lines {
                let Some(item) = line.stock_key.as_ref().filter(|key| is_plain(key)).map(|key| key.item.clone()) else {
                    continue;
                };
                let left = line.quantity - line.cancelled - line.received - line.damaged - line.short - line.claimed;
                if transfer.closed_time_ms == 0 && left > 0 {
                    let there = (item.clone(), transfer.destination_node.clone());
                    *self.arriving.entry(there).or_default() += left;
                    if state == TransferState::Draft {
                        *self.drafted.entry((item.clone(), transfer.source_node.clone())).or_default() += line.quantity;
                    }
                }
                if line.quantity > line.cancelled && days_ago <= no_return_days {
                    let ends = (transfer.source_node.clone(), transfer.destination_node.clone(), days_ago);
                    self.recent.entry(item).or_default().push(ends);
                }
            }
        }
        Ok(())
    }

    /// The planner's request.
    pub(super) fn request(
        &self,
        lanes: &[FileLane],
        demand: &[FileDemand],
        no_return_days: i64,
    ) -> Result<Request, CliError> {
        let mut nodes: Vec<String> = Vec::new();
        let mut place = BTreeMap::new();
        let named = lanes.iter().flat_map(|lane| [&lane.from, &lane.to]).chain(demand.iter().map(|row| &row.node));
        for node in named {
            place.entry(node.clone()).or_insert_with(|| {
                nodes.push(node.clone());
                nodes.len() - 1
            });
        }
        let pack = match lanes.iter().map(|lane| lane.pack.as_str()).filter(|pack| !pack.is_empty()).collect::<Vec<_>>()
        {
            packs if packs.is_empty() => "",
            packs if packs.iter().all(|pack| *pack == packs[0]) => packs[0],
            _ => {
                return Err(CliError::Usage("lanes name different packs: one plan knows one pack of each item".into()));
            }
        };
        let mut items: Vec<ItemStock> = Vec::new();
        let mut at = BTreeMap::new();
        for row in demand {
            let index = *at.entry(row.item.clone()).or_insert_with(|| {
                items.push(self.item(&row.item, pack, &place));
                items.len() - 1
            });
            let curve = curve(row).map_err(|message| CliError::Usage(format!("demand, row {}: {message}", row.row)))?;
            let cell = (row.item.clone(), row.node.clone());
            let drafted = self.drafted.get(&cell).copied().unwrap_or(0);
            let free = (self.free.get(&cell).copied().unwrap_or(0) - drafted).max(0);
            items[index].nodes.push(NodeStock {
                node: place[&row.node],
                on_hand: free + row.kept,
                movable: (free - row.stays).max(0),
                in_transit: self.arriving.get(&cell).copied().unwrap_or(0),
                curve,
            });
        }
        let lanes = lanes.iter().map(|lane| Lane {
            from: place[&lane.from],
            to: place[&lane.to],
            each_micro: lane.each_micro,
            per_kg_micro: lane.per_kg_micro,
            minimum_units: lane.minimum_units,
            whole_packs: !lane.pack.is_empty(),
            capacity_grams: lane.capacity_grams,
        });
        Ok(Request { lanes: lanes.collect(), nodes, items, no_return_days })
    }

    fn item(&self, item: &str, pack: &str, place: &BTreeMap<String, usize>) -> ItemStock {
        let record = self.items.get(item);
        let packs = record.and_then(|record| record.attributes.as_ref()).map(|attributes| attributes.packs.as_slice());
        let units = packs.unwrap_or_default().iter().find(|of| of.name == pack).map_or(1, |of| of.base_units);
        let recent = self.recent.get(item).into_iter().flatten().filter_map(|(from, to, days_ago)| {
            Some(RecentMove { from: *place.get(from)?, to: *place.get(to)?, days_ago: *days_ago })
        });
        ItemStock {
            item: item.to_owned(),
            grams_each: record.map_or(0, |record| record.weight_grams),
            pack_units: units,
            nodes: Vec::new(),
            recent: recent.collect(),
        }
    }
}

/// Units by item and node.
type Units = Vec<((String, String), i64)>;

/// Units of purchase orders that arrive in time and that no order waits for.
async fn purchases(asking: &Asking, names: &BTreeSet<&str>, day: &str) -> Result<Units, CliError> {
    let mut all = Vec::new();
    if names.len() <= FEW {
        let mut found = stream::iter(names).map(|item| purchases_of(asking, item, day)).buffer_unordered(CALLS);
        while let Some(arriving) = found.next().await {
            all.extend(arriving?);
        }
        return Ok(all);
    }
    for state in [PurchaseOrderState::Open, PurchaseOrderState::PartiallyReceived] {
        let orders = gather(usize::MAX, async |page_size, page_token| {
            let state = state.into();
            let request = ListPurchaseOrdersRequest { page_size, page_token, state, ..Default::default() };
            let response = call!(asking, SupplyServiceClient, list_purchase_orders, request)?;
            Ok((response.purchase_orders, response.next_page_token))
        });
        all.extend(orders.await?.iter().flat_map(|order| in_time(order, names, day)));
    }
    Ok(all)
}

/// The units of one purchase order that arrive in time and that no order waits for.
fn in_time(order: &PurchaseOrder, names: &BTreeSet<&str>, day: &str) -> Units {
    let arrives = |line: &&PurchaseOrderLine| {
        let expected = if line.expected_date.is_empty() { &order.expected_date } else { &line.expected_date };
        !expected.is_empty() && expected.as_str() <= day
    };
    let units = |line: &PurchaseOrderLine| {
        let key = line.stock_key.as_ref().filter(|key| is_plain(key) && names.contains(key.item.as_str()))?;
        let left = line.quantity - line.received - line.claimed;
        (left > 0).then(|| ((key.item.clone(), order.node.clone()), left))
    };
    order.lines.iter().filter(arrives).filter_map(units).collect()
}

async fn purchases_of(asking: &Asking, item: &str, day: &str) -> Result<Units, CliError> {
    let request = GetSupplyRequest { stock_key: Some(key(item)) };
    let supplies = call!(asking, SupplyServiceClient, get_supply, request)?.supplies.into_iter();
    // Transfers are counted from their own list, which knows those that have not left.
    let in_time = supplies.filter(|supply| {
        !supply.expected_date.is_empty()
            && supply.expected_date.as_str() <= day
            && !supply.inbound_id.starts_with(TRANSFER_PREFIX)
    });
    Ok(in_time.map(|supply| ((item.to_owned(), supply.node), supply.quantity - supply.claimed)).collect())
}

/// Checks for rows that name unknown items or nodes: nothing would be planned for them.
pub(super) async fn check_names(
    asking: &Asking,
    (lanes_file, lanes): (&Path, &[FileLane]),
    (demand_file, demand): (&Path, &[FileDemand]),
    items: &BTreeMap<String, Item>,
) -> Result<(), CliError> {
    let nodes: BTreeSet<String> = list_nodes(asking).await?.into_iter().map(|node| node.node).collect();
    let unknown = |row: u64, column: &str, node: &str| {
        let message = format!("there is no node {node} [{}]", Reason::UnknownNode.code());
        (!nodes.contains(node)).then(|| Fault { line: row, column: column.to_owned(), message })
    };
    let ends = lanes.iter().flat_map(|lane| {
        [unknown(lane.row, "from", &lane.from), unknown(lane.row, "to", &lane.to)].into_iter().flatten()
    });
    let of_demand = demand.iter().flat_map(|row| {
        let message = format!("there is no item {} [{}]", row.item, Reason::UnknownItem.code());
        let item =
            (!items.contains_key(&row.item)).then(|| Fault { line: row.row, column: "item".to_owned(), message });
        item.into_iter().chain(unknown(row.row, "node", &row.node))
    });
    let faults = [(lanes_file, ends.collect::<Vec<_>>()), (demand_file, of_demand.collect())];
    let told = faults.into_iter().filter(|(_, faults)| !faults.is_empty());
    let told: Vec<String> = told.map(|(file, faults)| FileError::wrong(file, Faults(faults)).to_string()).collect();
    if told.is_empty() { Ok(()) } else { Err(CliError::Usage(told.join("\n"))) }
}

/// Prefix of the name of a transfer's supply.
const TRANSFER_PREFIX: &str = "transfer/";

/// Whether plans may move this stock: new units, owned by the retailer, with no shelf-life class.
pub(super) fn is_plain(of: &wire::StockKey) -> bool {
    let new = matches!(of.grade(), wire::Grade::Unspecified | wire::Grade::New);
    new && of.owner.is_empty() && of.shelf_life_class.is_empty()
}

fn curve(row: &FileDemand) -> Result<Curve, String> {
    let demand = Demand { mean_milli: row.mean_milli, variance_milli: row.variance_milli };
    let worth = UnitWorth { hold_micro: row.hold_micro, lost_micro: row.lost_micro };
    demand.curve(worth).map_err(|reject| reject.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn purchase_orders_count_with_what_comes_in_time_and_nobody_waits_for() {
        let line = |item: &str, received, claimed, expected: &str| PurchaseOrderLine {
            stock_key: Some(key(item)),
            quantity: 10,
            received,
            claimed,
            expected_date: expected.into(),
            ..PurchaseOrderLine::default()
        };
        let order = PurchaseOrder {
            node: "dc-1".into(),
            expected_date: "2026-12-01".into(),
            lines: vec![line("A", 3, 2, ""), line("A", 0, 0, "2026-12-09"), line("A", 4, 6, ""), line("B", 0, 0, "")],
            ..PurchaseOrder::default()
        };
        let found = in_time(&order, &BTreeSet::from(["A"]), "2026-12-05");
        assert_eq!(found, [(("A".to_owned(), "dc-1".to_owned()), 5)]);
    }
}

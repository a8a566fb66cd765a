//! Holds orders, stock and books against each other, for each site. A joined machine checks its own site, and may not read the books.
//!
//! The three are read one after another, so trade makes them differ for a moment. Only a difference that lasts is reported.
//! Must not know: backups.

use std::collections::BTreeMap;
use std::time::Duration;

use stockmesh_proto::coordinator::v1::availability_service_client::AvailabilityServiceClient;
use stockmesh_proto::coordinator::v1::{Cell, ListCellsRequest};
use stockmesh_proto::desk::v1::GetDeskStatusRequest;
use stockmesh_proto::desk::v1::desk_service_client::DeskServiceClient;
use stockmesh_proto::finance::v1::ledger_service_client::LedgerServiceClient;
use stockmesh_proto::finance::v1::{GetTrialBalanceRequest, ListStockValuesRequest, StockValue};
use stockmesh_proto::node::v1::node_service_client::NodeServiceClient;
use stockmesh_proto::node::v1::{ListStockRequest, StockLevel};
use stockmesh_service::ask;
use tokio::time::Instant;

use super::services::{Services, has_reached, node_id, refused};
use crate::business::{Business, Placement, SiteKind};
use crate::process::ServiceKind;
use crate::settings::{ProcessSettings, remote};
use crate::tell;

const SETTLED_WITHIN: Duration = Duration::from_secs(60);
const MAX_SHOWN: usize = 20;

/// All pages of a site's list.
macro_rules! list {
    ($cluster:expr, $client:ident, $method:ident, $request:ident, $node:expr, $field:ident) => {
        stockmesh_service::all_pages!($field, |page_token| {
            let request = $request { node: $node.to_owned(), page_size: 1_000, page_token, item: String::new() };
            ask!($cluster, $client, $method, request).map_err(refused)?
        })
    };
}

/// Prints the comparison, and returns whether everything agrees.
pub(super) async fn agree(services: &Services) -> anyhow::Result<bool> {
    let business = Business::load(&services.folder).ok().flatten();
    let sites = business.as_ref().map_or(&[][..], |business| &business.sites);
    let mut is_agreed = true;
    tell(if services.is_main() {
        "Comparing orders, stock and books ..."
    } else {
        "Comparing orders and stock. For the books, run `stockmesh status --check` on the main machine."
    });
    let mut nodes: Vec<ProcessSettings> = services.of(ServiceKind::Node).cloned().collect();
    for site in sites.iter().filter(|site| matches!(site.placement, Placement::Elsewhere { .. })) {
        match business.as_ref().and_then(|business| remote::dialled(business, &site.id)) {
            Some(node) if services.head(&node).await.is_ok() => nodes.push(node),
            Some(_) => tell(format!("  {}: not compared, because its machine does not answer", site.id)),
            None => tell(format!("  {}: not compared, because it has no machine", site.id)),
        }
    }
    for node in &nodes {
        let (id, end) = (node_id(node), Instant::now() + SETTLED_WITHIN);
        let is_in_books =
            services.is_main() && !sites.iter().any(|site| site.id == id && site.kind == SiteKind::DropShipper);
        let (summary, differences) = loop {
            let (summary, differences) = compare(services, node, is_in_books).await?;
            if differences.is_empty() || Instant::now() > end {
                break (summary, differences);
            }
            tokio::time::sleep(Duration::from_secs(2)).await;
        };
        tell(format!("  {id}: {summary}; {} differences", differences.len()));
        differences.iter().take(MAX_SHOWN).for_each(|difference| tell(format!("    {difference}")));
        is_agreed &= differences.is_empty();
    }
    let compared = if services.is_main() { "Orders, stock and books" } else { "Orders and stock" };
    let scope = if nodes.len() < sites.len() { " at the sites that were compared" } else { "" };
    tell(format!("{compared} {}{scope}.", if is_agreed { "agree" } else { "DIFFER" }));
    Ok(is_agreed)
}

/// A site's totals, and its differences.
async fn compare(
    services: &Services,
    node: &ProcessSettings,
    is_in_books: bool,
) -> anyhow::Result<(String, Vec<String>)> {
    let (id, head, mut differences) = (node_id(node), services.head(node).await?, Vec::new());
    let site = services.client_of(node);
    let coordinator = services.client(ServiceKind::Coordinator);
    let levels = list!(site, NodeServiceClient, list_stock, ListStockRequest, id, levels);
    let cells = list!(coordinator, AvailabilityServiceClient, list_cells, ListCellsRequest, id, cells);

    if head.recovering {
        differences.push("the site is still recovering".to_owned());
    }
    if services.is_main() && !services.is_posted(&head).await? {
        differences.push("the books lack some of the site's records".to_owned());
    }
    for desk in services.of(ServiceKind::Desk) {
        let desk = services.client_of(desk);
        let feeds = ask!(desk, DeskServiceClient, get_desk_status, GetDeskStatusRequest {}).map_err(refused)?.feeds;
        if !has_reached(feeds.iter().map(|followed| (&followed.feed, &followed.cursor)), &head) {
            differences.push("the desk lacks some of the site's records".to_owned());
        }
    }
    differences.extend(against_orders(&levels, &cells));
    if is_in_books {
        let finance = services.client(ServiceKind::Finance);
        let values = list!(finance, LedgerServiceClient, list_stock_values, ListStockValuesRequest, id, values);
        let trial = ask!(finance, LedgerServiceClient, get_trial_balance, GetTrialBalanceRequest::default());
        let balances = trial.map_err(refused)?.balances;
        differences.extend(against_books(&levels, &values));
        let account = format!("Assets:Inventory:{id}");
        let booked = balances.iter().filter(|balance| balance.account.eq_ignore_ascii_case(&account));
        let booked: i64 = booked.map(|balance| balance.debit_minor - balance.credit_minor).sum();
        let valued: i64 = values.iter().map(|value| value.value_minor).sum();
        if booked != valued {
            differences.push(format!("the stock is worth {valued} minor units, and its account shows {booked}"));
        }
    }
    if !differences.is_empty() && services.head(node).await?.feed_seq != head.feed_seq {
        differences.insert(0, "the site traded during the comparison: repeat it at a quiet time".to_owned());
    }
    let on_hand: i64 = levels.iter().map(|level| level.on_hand).sum();
    let promised: i64 = cells.iter().map(|cell| cell.open).sum();
    Ok((format!("{on_hand} units on hand, {promised} promised to orders"), differences))
}

/// Both sides count the same promise rights, and each promised unit exists or is a reported shortfall.
fn against_orders(levels: &[StockLevel], cells: &[Cell]) -> Vec<String> {
    let mut pairs = BTreeMap::<_, (Option<&StockLevel>, Option<&Cell>)>::new();
    for level in levels {
        let key = level.stock_key.clone().unwrap_or_default();
        pairs.entry((key.item, key.grade.max(1), key.owner, key.shelf_life_class)).or_default().0 = Some(level);
    }
    for cell in cells {
        let key = cell.id.clone().unwrap_or_default().stock_key.unwrap_or_default();
        pairs.entry((key.item, key.grade.max(1), key.owner, key.shelf_life_class)).or_default().1 = Some(cell);
    }
    let mut differences = Vec::new();
    for ((item, ..), (level, cell)) in pairs {
        let (level, cell) = (level.cloned().unwrap_or_default(), cell.cloned().unwrap_or_default());
        let (here, there) =
            ((level.granted, level.returned, level.consumed), (cell.granted, cell.returned, cell.shipped));
        let promised = cell.open + cell.held;
        if here != there {
            differences.push(format!(
                "{item}: offered, taken back and shipped are {here:?} at the site, {there:?} for orders"
            ));
        } else if promised > level.on_hand + cell.shortfall_level {
            differences.push(format!("{item}: {promised} units are promised, and {} are on hand", level.on_hand));
        }
    }
    differences
}

/// The books value exactly the business's own units at the site.
fn against_books(levels: &[StockLevel], values: &[StockValue]) -> Vec<String> {
    let mut units = BTreeMap::<_, (i64, i64)>::new();
    for level in levels {
        let key = level.stock_key.clone().unwrap_or_default();
        if key.owner.is_empty() {
            units.entry((key.item, key.grade.max(1))).or_default().0 +=
                level.on_hand + level.quarantined + level.damaged;
        }
    }
    for value in values.iter().filter(|value| value.owner.is_empty()) {
        units.entry((value.item.clone(), value.grade.max(1))).or_default().1 += value.quantity;
    }
    let differing = units.into_iter().filter(|(_, (stocked, valued))| stocked != valued);
    differing
        .map(|((item, _), (stocked, valued))| format!("{item}: {stocked} units at the site, {valued} in the books"))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_unit_that_only_one_side_has_is_a_difference() {
        let levels = [StockLevel { on_hand: 5, damaged: 1, granted: 5, ..StockLevel::default() }];
        let orders = |granted, open| against_orders(&levels, &[Cell { granted, open, ..Cell::default() }]).len();
        assert_eq!([orders(5, 5), orders(5, 6), orders(4, 0), against_orders(&levels, &[]).len()], [0, 1, 1, 1]);
        let books = |quantity| against_books(&levels, &[StockValue { quantity, ..StockValue::default() }]).len();
        assert_eq!([books(6), books(5), against_books(&levels, &[]).len()], [0, 1, 1]);
    }
}

//! Fetches the records that a file refers to. A few records are fetched one by one; many are picked from a list of all records.

use std::collections::{BTreeMap, BTreeSet};

use futures::{StreamExt, stream};
use stockmesh_proto::coordinator::v1::availability_service_client::AvailabilityServiceClient;
use stockmesh_proto::coordinator::v1::catalog_service_client::CatalogServiceClient;
use stockmesh_proto::coordinator::v1::item_service_client::ItemServiceClient;
use stockmesh_proto::coordinator::v1::{Cell, GetItemRequest, Item, ListCellsRequest, ListItemsRequest};
use stockmesh_service::status::known_reason;
use stockmesh_types::Reason;

use super::documents::gather;
use super::{Asking, CliError, call};

/// Up to this many names are looked up one by one.
pub(super) const FEW: usize = 2_000;

/// Most calls in flight.
pub(super) const CALLS: usize = 128;

/// Catalog items by name. Unknown names are left out.
pub(super) async fn items(asking: &Asking, names: &BTreeSet<&str>) -> Result<BTreeMap<String, Item>, CliError> {
    if names.len() > FEW {
        let found = gather(usize::MAX, async |page_size, page_token| {
            let request = ListItemsRequest { page_size, page_token, ..ListItemsRequest::default() };
            let mut page = call!(asking, CatalogServiceClient, list_items, request)?;
            page.items.retain(|item| names.contains(item.item.as_str()));
            Ok((page.items, page.next_page_token))
        });
        return Ok(found.await?.into_iter().map(|item| (item.item.clone(), item)).collect());
    }
    let look_up = |name: &&str| {
        let request = GetItemRequest { item: (*name).to_owned() };
        async move {
            match call!(asking, ItemServiceClient, get_item, request) {
                Ok(response) => Ok(response.item),
                Err(status) if known_reason(&status) == Some(Reason::UnknownItem) => Ok(None),
                Err(status) => Err(CliError::from(status)),
            }
        }
    };
    let mut found = stream::iter(names).map(look_up).buffer_unordered(CALLS);
    let mut items = BTreeMap::new();
    while let Some(item) = found.next().await {
        items.extend(item?.map(|item| (item.item.clone(), item)));
    }
    Ok(items)
}

/// Promise rights of items, cell by cell.
pub(super) async fn cells(asking: &Asking, names: &BTreeSet<&str>) -> Result<Vec<Cell>, CliError> {
    if names.len() > FEW {
        let item = |cell: &Cell| Some(cell.id.as_ref()?.stock_key.as_ref()?.item.clone());
        return cells_of(asking, "", |cell| item(cell).is_some_and(|item| names.contains(item.as_str()))).await;
    }
    let mut found = stream::iter(names).map(|name| cells_of(asking, name, |_| true)).buffer_unordered(CALLS);
    let mut cells = Vec::new();
    while let Some(some) = found.next().await {
        cells.extend(some?);
    }
    Ok(cells)
}

/// The wanted cells of an item, or of all items if `item` is empty.
async fn cells_of(asking: &Asking, item: &str, is_wanted: impl Fn(&Cell) -> bool) -> Result<Vec<Cell>, CliError> {
    gather(usize::MAX, async |page_size, page_token| {
        let request = ListCellsRequest { page_size, page_token, node: String::new(), item: item.to_owned() };
        let mut page = call!(asking, AvailabilityServiceClient, list_cells, request)?;
        page.cells.retain(&is_wanted);
        Ok((page.cells, page.next_page_token))
    })
    .await
}

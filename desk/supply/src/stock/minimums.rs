//! The minimum of an item at a site, as people set it.

use std::collections::{BTreeMap, BTreeSet};

use kit::Desk;
use kit::store::{Connection, StoreError, audit, columns, params};
use kit::web::service_client::{ServiceClient, soon};
use stockmesh_office_proto::v1::{SetStockMinimumsRequest, SetStockMinimumsResponse, StockMinimum};
use stockmesh_proto::coordinator::v1::GetItemRequest;
use stockmesh_proto::coordinator::v1::item_service_client::ItemServiceClient;
use stockmesh_service::access::{Site, judge};
use stockmesh_types::{ItemId, MAX_QUANTITY, NodeId, Principal, Quantity, Reason, Reject};

use super::coordinator::fetch;
use super::{SET_MINIMUMS, levels, sites, supply};

/// Minimums in one request.
const MAX_MINIMUMS: usize = 1_000;

/// `SetStockMinimums`.
///
/// # Errors
/// A role that does not count at a site; an invalid field. Nothing has changed then.
pub async fn set_minimums(
    client: &ServiceClient,
    request: SetStockMinimumsRequest,
) -> Result<SetStockMinimumsResponse, Reject> {
    let minimums = request.minimums;
    check(&minimums, &judge(SET_MINIMUMS, client.credentials())?)?;
    check_known(&client.desk, &minimums).await?;
    let by = client.credentials().caller.principal().clone();
    let changed = client.desk.writer.run(move |connection| Ok(put(connection, &by, &minimums)?)).await?;
    Ok(SetStockMinimumsResponse { changed })
}

fn at(index: usize, reject: Reject) -> Reject {
    reject.within(&format!("minimums[{index}]"))
}

pub fn check(minimums: &[StockMinimum], site: &Site) -> Result<(), Reject> {
    if minimums.is_empty() {
        return Err(Reject::new(Reason::MissingField, "there is no minimum to set").field("minimums"));
    }
    if minimums.len() > MAX_MINIMUMS {
        let message = format!("at most {MAX_MINIMUMS} minimums can be set at once");
        return Err(Reject::new(Reason::TooManyLines, message).field("minimums"));
    }
    let mut seen = BTreeSet::new();
    for (index, minimum) in minimums.iter().enumerate() {
        check_one(minimum, site).map_err(|reject| at(index, reject))?;
        if !seen.insert((&minimum.item, &minimum.node)) {
            let message = format!("{} has two minimums for one site", minimum.item);
            return Err(at(index, Reject::new(Reason::DuplicateLine, message).field("item")));
        }
    }
    Ok(())
}

fn check_one(minimum: &StockMinimum, site: &Site) -> Result<(), Reject> {
    ItemId::check(&minimum.item).map_err(|reject| reject.field("item"))?;
    NodeId::new(&minimum.node).and_then(|node| site.check(&node)).map_err(|reject| reject.field("node"))?;
    if minimum.quantity.is_some_and(|quantity| !(0..=MAX_QUANTITY).contains(&quantity)) {
        let message = format!("a minimum must be 0 to {MAX_QUANTITY}");
        return Err(Reject::new(Reason::InvalidValue, message).field("quantity"));
    }
    Ok(())
}

/// Refuses unknown sites and items: a mistyped SKU would be out of stock for ever.
async fn check_known(desk: &Desk, minimums: &[StockMinimum]) -> Result<(), Reject> {
    // Each with the index of its first use.
    let (mut nodes, mut items) = (BTreeMap::new(), BTreeMap::new());
    for (index, minimum) in minimums.iter().enumerate() {
        nodes.entry(minimum.node.clone()).or_insert(index);
        items.entry(minimum.item.clone()).or_insert(index);
    }
    for (node, index) in nodes {
        sites::check(desk, &node).await.map_err(|reject| at(index, reject))?;
    }
    // An item may be newer than the desk's copy of the catalog.
    let unlisted = desk.readers.read(move |connection| Ok(unlisted(connection, items)?)).await?;
    for (item, index) in unlisted {
        match soon(look_up(desk, item)).await {
            Err(reject) if reject.reason == Reason::UnknownItem => return Err(at(index, reject)),
            other => other?,
        }
    }
    Ok(())
}

fn unlisted(connection: &Connection, items: BTreeMap<String, usize>) -> Result<Vec<(String, usize)>, StoreError> {
    let mut unlisted = Vec::new();
    for (item, index) in items {
        if !connection.exists("SELECT 1 FROM catalog_item WHERE item = ?1 AND status <> 'local'", params![item])? {
            unlisted.push((item, index));
        }
    }
    Ok(unlisted)
}

async fn look_up(desk: &Desk, item: String) -> Result<(), Reject> {
    let request = GetItemRequest { item };
    fetch!(desk, ItemServiceClient::get_item, request)?;
    Ok(())
}

/// Returns the number of minimums that changed.
pub fn put(connection: &Connection, by: &Principal, minimums: &[StockMinimum]) -> Result<u32, StoreError> {
    let shown = |quantity: Option<Quantity>| quantity.map_or_else(|| "none".to_owned(), |units| units.to_string());
    let mut changed = 0;
    for StockMinimum { item, node, quantity } in minimums {
        let sql = "SELECT quantity FROM stock_minimum WHERE item = ?1 AND node = ?2";
        let before: Option<Quantity> = connection.optional(sql, params![item, node])?;
        if before == *quantity {
            continue;
        }
        if quantity.is_some() {
            connection.upsert("stock_minimum", &["item", "node"], columns! { item, node, quantity })?;
        } else {
            connection.execute("DELETE FROM stock_minimum WHERE item = ?1 AND node = ?2", params![item, node])?;
        }
        levels::update(connection, item, node, |level| level.minimum = *quantity)?;
        supply::mark_changed(connection, item)?;
        let subject = format!("{item} at {node}: {} to {}", shown(before), shown(*quantity));
        audit::record(connection, by, "minimum.changed", &subject)?;
        changed += 1;
    }
    Ok(changed)
}

/// Adds the minimums to emptied levels.
pub fn restore(connection: &Connection) -> Result<(), StoreError> {
    connection.each("SELECT * FROM stock_minimum", params![], |row| {
        let (item, node): (String, String) = (row.get("item")?, row.get("node")?);
        let quantity: Quantity = row.get("quantity")?;
        levels::update(connection, &item, &node, |level| level.minimum = Some(quantity))
    })
}

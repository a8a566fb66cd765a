//! Registered sites, sampled from the coordinator. The stock of a site that was declared lost, or is closed for good, is not available.

use desk_base::sites::is_closed_for_good;
use kit::Desk;
use kit::jobs::{Cause, Pace};
use kit::store::{Connection, StoreError, from_row, params};
use kit::web::service_client::soon;
use stockmesh_proto::coordinator::v1::network_service_client::NetworkServiceClient;
use stockmesh_proto::coordinator::v1::{ListNodesRequest, Node, NodeStanding};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{NodeId, Reason, Reject};

use super::coordinator::fetch_all;
use super::levels;
use super::tables::write_in_batches;

/// Levels or sites in one transaction.
const BATCH: usize = 200;

/// A site whose levels don't all have its `is_lost` yet.
struct UnmarkedSite {
    node: String,
    is_lost: bool,
    marked_item: String,
}

from_row! { UnmarkedSite { node, is_lost, marked_item } }

pub async fn follow(desk: &Desk) -> Result<Pace, Cause> {
    sample(desk).await?;
    while desk.readers.read(|connection| Ok(unmarked(connection)?.is_some())).await? {
        desk.writer.run(|connection| Ok(mark_levels(connection)?)).await?;
    }
    Ok(Pace::Idle)
}

async fn sample(desk: &Desk) -> Result<(), Reject> {
    let nodes = fetch_all!(desk, NetworkServiceClient::list_nodes, ListNodesRequest::default(), nodes);
    let changed = desk.readers.read(move |connection| Ok(changed(connection, nodes)?)).await?;
    write_in_batches(desk, changed, BATCH, put).await
}

/// Whether a site was declared lost, or is closed for good.
pub fn is_gone(node: &Node) -> bool {
    node.standing() == NodeStanding::Lost || is_closed_for_good(&node.closures, now_ms())
}

fn changed(connection: &Connection, nodes: Vec<Node>) -> Result<Vec<Node>, StoreError> {
    let sql = "SELECT 1 FROM stock_site WHERE node = ?1 AND is_lost = ?2";
    let mut changed = Vec::new();
    for node in nodes {
        if !connection.exists(sql, params![node.node, is_gone(&node)])? {
            changed.push(node);
        }
    }
    Ok(changed)
}

pub fn put(connection: &Connection, node: &Node) -> Result<(), StoreError> {
    let is_lost = is_gone(node);
    let sql = "INSERT INTO stock_site (node, is_lost, marked_item) VALUES (?1, ?2, ?3) \
               ON CONFLICT (node) DO UPDATE SET is_lost = ?2, marked_item = ''";
    connection.execute(sql, params![node.node, is_lost, is_lost.then_some("")])
}

fn unmarked(connection: &Connection) -> Result<Option<UnmarkedSite>, StoreError> {
    connection.optional("SELECT * FROM stock_site WHERE marked_item IS NOT NULL", params![])
}

/// Copies `is_lost` to the next batch of a site's levels.
pub fn mark_levels(connection: &Connection) -> Result<(), StoreError> {
    let Some(UnmarkedSite { node, is_lost, marked_item }) = unmarked(connection)? else { return Ok(()) };
    let sql = "SELECT item FROM stock_level WHERE node = ?1 AND item > ?2 ORDER BY item LIMIT ?3";
    let items: Vec<String> = connection.all(sql, params![node, marked_item, BATCH])?;
    for item in &items {
        levels::update(connection, item, &node, |level| level.is_lost = is_lost)?;
    }
    let last = items.last().filter(|_| items.len() == BATCH);
    connection.execute("UPDATE stock_site SET marked_item = ?2 WHERE node = ?1", params![node, last])
}

/// Refuses a site that is not registered. Empty means all sites, and passes.
pub async fn check(desk: &Desk, node: &str) -> Result<(), Reject> {
    if node.is_empty() {
        return Ok(());
    }
    let node = NodeId::new(node).map_err(|reject| reject.field("node"))?;
    if is_known(desk, node.clone()).await? {
        return Ok(());
    }
    // It may be newer than the last sample.
    soon(sample(desk)).await?;
    let unknown = Reject::new(Reason::UnknownNode, format!("there is no site {node}")).field("node");
    if is_known(desk, node).await? { Ok(()) } else { Err(unknown) }
}

async fn is_known(desk: &Desk, node: NodeId) -> Result<bool, Reject> {
    let sql = "SELECT 1 FROM stock_site WHERE node = ?1";
    desk.readers.read(move |connection| Ok(connection.exists(sql, params![node])?)).await
}

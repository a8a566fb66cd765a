//! The desk's copy of the coordinator's transfers.
//!
//! Open transfers are sampled, and one that leaves the sample is fetched by its id. A cursor in the list of all transfers finds the rest: those from
//! before the upgrade, and those that began and ended between two samples. Must not know: who may change a transfer.

use std::collections::BTreeMap;

use kit::Desk;
use kit::jobs::{Cause, Pace};
use kit::store::search::Words;
use kit::store::{Connection, StoreError, columns, params};
use prost::Message;
use stockmesh_desk_core::stock::{TRANSFER, transfer_lines};
use stockmesh_proto::coordinator::v1::transfer_service_client::TransferServiceClient;
use stockmesh_proto::coordinator::v1::{GetTransferRequest, ListTransfersRequest, Transfer, TransferState};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{BusinessDate, Reason, Reject};

use super::coordinator::{DOCUMENTS, fetch, fetch_all};
use super::documents::TRANSFERS;
use super::incoming::{self, BATCH};
use super::supply;
use super::tables::{UNKNOWN, cursor, set_cursor, write_in_batches};

const CURSOR: &str = "transfers";
/// In the order of a transfer's life, so that one that moves on during a sample is still found.
const OPEN: [TransferState; 4] =
    [TransferState::Draft, TransferState::ReadyToShip, TransferState::InTransit, TransferState::PartiallyReceived];

/// A transfer, and the start of the call that brought it.
pub struct FetchedTransfer(pub Transfer, pub i64);

/// Brings the open transfers up to date, and returns the number of their lines.
pub async fn sample_open(desk: &Desk) -> Result<usize, Reject> {
    let fetched_ms = now_ms();
    let mut open: BTreeMap<String, Transfer> = BTreeMap::new();
    for state in OPEN {
        let request = ListTransfersRequest { page_size: DOCUMENTS, state: state.into(), ..Default::default() };
        let found: Vec<Transfer> = fetch_all!(desk, TransferServiceClient::list_transfers, request, transfers);
        open.extend(found.into_iter().map(|transfer| (transfer.transfer_id.clone(), transfer)));
    }
    let lines: usize = open.values().map(|transfer| transfer.lines.len()).sum();
    let mut ended = desk.readers.read(|connection| Ok(open_ids(connection)?)).await?;
    ended.retain(|transfer_id| !open.contains_key(transfer_id));
    store(desk, open.into_values().collect(), fetched_ms).await?;
    for transfer_id in ended {
        refresh_transfer(desk, &transfer_id).await?;
    }
    Ok(lines)
}

/// Reads the next page of all transfers. The last page has no token, so it is read again until it is full.
pub async fn read_history(desk: &Desk) -> Result<Pace, Cause> {
    let page_token = desk.readers.read(|connection| Ok(cursor(connection, CURSOR)?)).await?;
    let request = ListTransfersRequest { page_size: DOCUMENTS, page_token, ..Default::default() };
    let fetched_ms = now_ms();
    let page = fetch!(desk, TransferServiceClient::list_transfers, request)?;
    let (transfers, token) = (page.transfers, page.next_page_token);
    store(desk, transfers, fetched_ms).await?;
    if token.is_empty() {
        return Ok(Pace::Idle);
    }
    desk.writer.run(move |connection| Ok(set_cursor(connection, CURSOR, &token)?)).await?;
    Ok(Pace::Now)
}

/// Fetches one transfer now, so that a page that has changed it shows the change, in the incoming goods too.
///
/// # Errors
/// The coordinator does not answer. An unknown transfer is no error.
pub async fn refresh_transfer(desk: &Desk, transfer_id: &str) -> Result<(), Reject> {
    let (request, fetched_ms) = (GetTransferRequest { transfer_id: transfer_id.to_owned() }, now_ms());
    let answer = fetch!(desk, TransferServiceClient::get_transfer, request);
    match answer {
        Ok(answer) => store(desk, answer.transfer.into_iter().collect(), fetched_ms).await,
        Err(reject) if reject.reason == Reason::UnknownTransfer => {
            let transfer_id = request.transfer_id;
            desk.writer.run(move |connection| Ok(drop_if_open(connection, &transfer_id)?)).await
        }
        Err(reject) => Err(reject),
    }
}

async fn store(desk: &Desk, transfers: Vec<Transfer>, fetched_ms: i64) -> Result<(), Reject> {
    let changed = desk.readers.read(move |connection| Ok(changed(connection, transfers, fetched_ms)?)).await?;
    write_in_batches(desk, changed, BATCH, put).await
}

fn changed(
    connection: &Connection,
    transfers: Vec<Transfer>,
    fetched_ms: i64,
) -> Result<Vec<FetchedTransfer>, StoreError> {
    let sql = "SELECT 1 FROM stock_transfer WHERE transfer_id = ?1 AND body = ?2 \
               AND EXISTS (SELECT 1 FROM stock_transfer_item WHERE transfer_id = ?1)";
    let mut changed = Vec::new();
    for transfer in transfers {
        if !connection.exists(sql, params![transfer.transfer_id, transfer.encode_to_vec()])? {
            changed.push(FetchedTransfer(transfer, fetched_ms));
        }
    }
    Ok(changed)
}

pub fn open_ids(connection: &Connection) -> Result<Vec<String>, StoreError> {
    connection.all("SELECT transfer_id FROM stock_transfer WHERE state BETWEEN 1 AND 4", params![])
}

/// Stores a transfer, unless a later call has brought it already. Revisions can't decide that: they go back when the group is restored.
pub fn put(connection: &Connection, FetchedTransfer(transfer, fetched_ms): &FetchedTransfer) -> Result<(), StoreError> {
    let Transfer { transfer_id, state, source_node, destination_node, expected_date, .. } = transfer;
    let is_outdated = "SELECT 1 FROM stock_transfer WHERE transfer_id = ?1 AND fetched_ms > ?2";
    if connection.exists(is_outdated, params![transfer_id, fetched_ms])? {
        return Ok(());
    }
    let due_day = BusinessDate::parse(expected_date).map_or(UNKNOWN, BusinessDate::days);
    let (created_ms, body) = (transfer.created_time_ms, transfer.encode_to_vec());
    let row = columns! { transfer_id, state, source_node, destination_node, due_day, created_ms, fetched_ms, body };
    connection.upsert("stock_transfer", &["transfer_id"], row)?;
    supply::put_transfer(connection, transfer, due_day)?;
    TRANSFERS.put(connection, transfer_id, &Words::default().with(transfer_id))?;
    incoming::replace(connection, TRANSFER, transfer_id, &transfer_lines(transfer))
}

/// Removes a transfer that the coordinator does not know: a restore has lost it. A closed one is only too old for the coordinator, and stays.
pub fn drop_if_open(connection: &Connection, transfer_id: &str) -> Result<(), StoreError> {
    let sql = "DELETE FROM stock_transfer WHERE transfer_id = ?1 AND state BETWEEN 1 AND 4";
    if connection.execute_count(sql, params![transfer_id])? > 0 {
        supply::remove_transfer(connection, transfer_id)?;
    }
    incoming::replace(connection, TRANSFER, transfer_id, &[])
}

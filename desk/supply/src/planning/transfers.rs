//! The job that creates and releases an accepted transfer.
//!
//! The transfer gets its id when it is accepted, and the coordinator refuses an id twice, so a repeat finds its earlier work. The accepted lines
//! count as supply until the desk's copy has the transfer.

use std::sync::Arc;

use desk_base::sales::{self, date_of};
use kit::Desk;
use kit::fleet::Lane;
use kit::jobs::{Cause, Next, Queue, Task};
use kit::store::{Connection, StoreError, columns, params};
use stockmesh_proto::common::v1::{Grade, StockKey};
use stockmesh_proto::coordinator::v1::transfer_service_client::TransferServiceClient;
use stockmesh_proto::coordinator::v1::{
    CancelTransferRequest, CreateTransferRequest, ReleaseTransferRequest, Transfer, TransferLine,
};
use stockmesh_replenishment::Proposal;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Backoff, Reason};

use crate::stock;

const RETRY: Backoff = Backoff::doubling(1_000, 30_000);
const AT_ONCE: usize = 4;
/// Days for which a refusal asks for a review, and so stops automatic refills.
const REFUSED_DAYS: i64 = 2;
const NOT_RANGED: &str = "the item is not set up at both sites";
const NOT_FREE: &str = "the sending site had too few free units";

macro_rules! call {
    ($desk:expr, $method:ident, $request:expr) => {{
        let request = &$request;
        let call = |channel| async move { TransferServiceClient::new(channel).$method(request.clone()).await };
        $desk.coordinator.call(call).await.map_err(|status| kit::web::service_client::refusal(&status))
    }};
}

fn queue() -> Queue {
    Queue::new("planned transfer")
}

pub fn worker(desk: &Arc<Desk>) -> Task {
    let shared = Arc::clone(desk);
    queue()
        .worker(&desk.readers, &desk.writer, AT_ONCE, RETRY, move |job, ()| run(Arc::clone(&shared), job.key))
        .in_lane(Lane::Jobs)
}

/// Returns the transfer's id. It is random, because a counter would repeat after a restore of the desk.
pub fn enqueue(
    connection: &Connection,
    source_node: &str,
    lines: &[&Proposal],
    today: i64,
) -> Result<String, StoreError> {
    let (date, random) = (date_of(today).replace('-', ""), new_request_id().to_uppercase());
    let transfer_id = format!("TR-{}-{}", &date[2..], &random[random.len() - 8..]);
    for Proposal { item, site: destination_node, arrives: due_day, units: quantity, .. } in lines {
        connection.insert(
            "planning_transfer",
            columns! { transfer_id, item, source_node, destination_node, due_day, quantity },
        )?;
    }
    queue().enqueue(connection, &transfer_id, &())?;
    Ok(transfer_id)
}

fn accepted(connection: &Connection, transfer_id: &str) -> Result<Transfer, StoreError> {
    let mut transfer = Transfer { transfer_id: transfer_id.to_owned(), ..Transfer::default() };
    connection.each(
        "SELECT * FROM planning_transfer WHERE transfer_id = ?1 ORDER BY item",
        params![transfer_id],
        |row| {
            (transfer.source_node, transfer.destination_node) = (row.get("source_node")?, row.get("destination_node")?);
            transfer.expected_date = date_of(row.get("due_day")?);
            let stock_key = Some(StockKey { item: row.get("item")?, grade: Grade::New.into(), ..StockKey::default() });
            let line = transfer.lines.len() as u32 + 1;
            transfer.lines.push(TransferLine {
                line,
                stock_key,
                quantity: row.get("quantity")?,
                ..TransferLine::default()
            });
            Ok(())
        },
    )?;
    Ok(transfer)
}

async fn run(desk: Arc<Desk>, transfer_id: String) -> Result<Next, Cause> {
    let accepted = desk.readers.read(move |connection| Ok(accepted(connection, &transfer_id)?)).await?;
    let is_created = create(&desk, accepted.clone()).await?;
    if is_created {
        release(&desk, &accepted.transfer_id).await?;
        stock::refresh_transfer(&desk, &accepted.transfer_id).await?;
    }
    let until_day = sales::today(&desk).days() + REFUSED_DAYS;
    let write = move |connection: &Connection| match stock::stored_transfer(connection, &accepted.transfer_id)? {
        None if is_created => Ok(None),
        stored => Ok(Some(settle(connection, &accepted, &stored.unwrap_or_default(), until_day)?)),
    };
    desk.writer.run(write).await?.ok_or_else(|| Cause("the coordinator does not list the transfer yet".to_owned()))
}

/// Leaves out the lines that the coordinator refuses, so that one item does not hold up the rest. Returns whether any is left.
async fn create(desk: &Desk, mut transfer: Transfer) -> Result<bool, Cause> {
    while !transfer.lines.is_empty() {
        let request = CreateTransferRequest { request_id: new_request_id(), transfer: Some(transfer.clone()) };
        let Err(reject) = call!(desk, create_transfer, request) else { return Ok(true) };
        let line = reject.field.split(['[', ']']).nth(1).and_then(|index| index.parse::<usize>().ok());
        match (reject.reason, line.filter(|index| *index < transfer.lines.len())) {
            (Reason::DocumentIdReused, _) => return Ok(true),
            (Reason::UnknownNode, _) => break,
            (_, Some(index)) => transfer.lines.remove(index),
            (_, None) => return Err(reject.into()),
        };
    }
    Ok(false)
}

/// A draft of which nothing is free is cancelled, or it would count as supply for ever.
async fn release(desk: &Desk, id: &str) -> Result<(), Cause> {
    let request =
        ReleaseTransferRequest { request_id: new_request_id(), transfer_id: id.to_owned(), allow_partial: true };
    match call!(desk, release_transfer, request) {
        Err(reject) if reject.reason == Reason::InsufficientRights => {
            call!(
                desk,
                cancel_transfer,
                CancelTransferRequest { request_id: new_request_id(), transfer_id: id.to_owned() }
            )?;
            Ok(())
        }
        Err(reject) if reject.reason != Reason::TransferNotDraft => Err(reject.into()),
        _ => Ok(()),
    }
}

/// Lines that fell short are proposed again, with the reason.
fn settle(
    connection: &Connection,
    accepted: &Transfer,
    created: &Transfer,
    until_day: i64,
) -> Result<Next, StoreError> {
    for line in &accepted.lines {
        let refusal = match created.lines.iter().find(|created| created.line == line.line) {
            None => NOT_RANGED,
            Some(created) if created.cancelled > 0 => NOT_FREE,
            Some(_) => continue,
        };
        let (item, node) = (line.stock_key.as_ref().map_or("", |key| key.item.as_str()), &accepted.destination_node);
        connection.upsert("planning_hold", &["item", "node"], columns! { item, node, until_day, refusal })?;
        connection.execute("DELETE FROM planning_order WHERE item = ?1 AND node = ?2", params![item, node])?;
        stock::mark_changed(connection, item)?;
    }
    connection.execute("DELETE FROM planning_transfer WHERE transfer_id = ?1", params![accepted.transfer_id])?;
    Ok(Next::Done)
}

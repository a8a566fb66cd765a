//! Copies return authorisations from the coordinator. No fact tells the desk of them: `ReturnAuthorised` goes only to the site that expects the goods.
//!
//! The coordinator lists them in order of creation. Each turn reads the last page for new ones, and one earlier page, in rotation, for cancellations.

use std::sync::Arc;
use std::time::Duration;

use desk_base::order_facts::customer_of;
use kit::Desk;
use kit::jobs::{Cause, Pace, Task};
use kit::store::{Connection, StoreError, columns, params};
use prost::Message;
use stockmesh_proto::coordinator::v1::refund_service_client::RefundServiceClient;
use stockmesh_proto::coordinator::v1::{ListReturnAuthorisationsRequest, ReturnAuthorisation};
use stockmesh_service::MAX_MESSAGE_BYTES;
use stockmesh_types::BusinessDate;

use super::{BATCH, tables};
use crate::orders::list::methods::today;

const INTERVAL: Duration = Duration::from_secs(3);
const PAGE_SIZE: i32 = 500;

struct Poller {
    desk: Arc<Desk>,
    /// Token of the last page.
    last: String,
    /// Token of the next page of the rotation.
    rotating: String,
}

pub(super) fn task(desk: &Arc<Desk>) -> Task {
    let poller = Poller { desk: Arc::clone(desk), last: String::new(), rotating: String::new() };
    Task::periodic("return authorisations", INTERVAL, poller, |poller| Box::pin(poller.turn()))
}

impl Poller {
    async fn turn(&mut self) -> Result<Pace, Cause> {
        let next = copy_page(&self.desk, self.last.clone()).await?;
        if !next.is_empty() {
            self.last = next;
            return Ok(Pace::Now);
        }
        if !self.last.is_empty() {
            let next = copy_page(&self.desk, self.rotating.clone()).await?;
            let read = std::mem::replace(&mut self.rotating, next);
            if self.rotating.is_empty() {
                // The list of a restored coordinator may end earlier than before.
                self.last = read;
            }
        }
        // Several pages are compared in rotation, one in each turn.
        Ok(Pace::idle_unless(!self.last.is_empty()))
    }
}

/// Stores the new and changed authorisations of a page. Returns the token of the next page.
async fn copy_page(desk: &Desk, page_token: String) -> Result<String, Cause> {
    let request = &ListReturnAuthorisationsRequest { page_size: PAGE_SIZE, page_token, ..Default::default() };
    let ask = |channel| async move {
        let mut client = RefundServiceClient::new(channel).max_decoding_message_size(MAX_MESSAGE_BYTES);
        client.list_return_authorisations(request.clone()).await
    };
    let page = desk.coordinator.call(ask).await?;
    let listed = page.authorisations;
    let changed = desk.readers.read(move |connection| Ok(changed(connection, listed)?)).await?;
    let today = today(desk);
    for batch in changed.chunks(BATCH) {
        let batch = batch.to_vec();
        let store =
            move |connection: &Connection| Ok(batch.iter().try_for_each(|one| record(connection, one, today))?);
        desk.writer.run(store).await?;
    }
    Ok(page.next_page_token)
}

/// Authorisations that differ from the stored ones. One whose order has not arrived is left for a later turn, because its items are unknown.
pub(super) fn changed(
    connection: &Connection,
    listed: Vec<ReturnAuthorisation>,
) -> Result<Vec<ReturnAuthorisation>, StoreError> {
    let sql = "SELECT 1 FROM return_authorisation WHERE order_id = ?1 AND authorisation_id = ?2 AND body = ?3";
    let mut changed = Vec::new();
    for one in listed {
        let is_stored = connection.exists(sql, params![one.order_id, one.authorisation_id, one.encode_to_vec()])?;
        if !is_stored && customer_of(connection, &one.order_id)?.is_some() {
            changed.push(one);
        }
    }
    Ok(changed)
}

/// Stores an authorisation as the coordinator gave it, and updates the returns of its order at once.
pub(super) fn record(
    connection: &Connection,
    authorisation: &ReturnAuthorisation,
    today: BusinessDate,
) -> Result<(), StoreError> {
    let ReturnAuthorisation { order_id, authorisation_id, created_time_ms, .. } = authorisation;
    let row = columns! { order_id, authorisation_id, created_ms: created_time_ms, body: authorisation.encode_to_vec() };
    connection.upsert("return_authorisation", &["order_id", "authorisation_id"], row)?;
    tables::refresh(connection, order_id, today)
}

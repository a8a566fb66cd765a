//! Has the coordinator erase the words about erased people: earlier releases and its own callers put them there.
//!
//! The task goes through the coordinator's few texts, not the many erasures. So it covers earlier erasures and restored groups, and adds
//! nothing to the Raft log unless it finds words. After an erasure it also looks for the people's details in texts about no order of theirs, and
//! starts a scrub.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use desk_base::order_facts::{self, remarks};
use kit::Desk;
use kit::jobs::{Cause, Next, Pace, Queue, Task};
use kit::store::{Connection, StoreError};
use kit::web::service_client::{ServiceClient, ask, refusal};
use stockmesh_desk_core::about::about;
use stockmesh_proto::common::v1::OrderHoldKey;
use stockmesh_proto::coordinator::v1::exception_service_client::ExceptionServiceClient;
use stockmesh_proto::coordinator::v1::order_hold_service_client::OrderHoldServiceClient;
use stockmesh_proto::coordinator::v1::refund_service_client::RefundServiceClient;
use stockmesh_proto::coordinator::v1::{
    EraseNotesRequest, ListExceptionsRequest, ListHeldOrdersRequest, ListPendingRefundsRequest, NetworkException,
    PendingRefundState,
};
use stockmesh_proto::feed::v1::ExceptionRaised;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_service::Caller;
use stockmesh_service::clock::now_ms;
use stockmesh_service::principal::Credentials;
use stockmesh_service::request::new_request_id;
use stockmesh_types::exception::REOPENED;
use stockmesh_types::{Backoff, Principal, PrincipalKind, Reason, Reject, Role, RoleGrant, mention};

use super::erased;

const HOUR: Duration = Duration::from_secs(3_600);
const RETRY: Backoff = Backoff::doubling(2_000, 600_000);
const PAUSE_MS: i64 = 600_000;
/// Records of a page, and so the most of one `EraseNotes`.
const PAGE: i32 = 1_000;
/// Orders of a page. Each may have a hold for every reason.
const HELD_PAGE: i32 = PAGE / 10;

/// Its payload: the hashes of erased people's details.
pub(super) fn queue() -> Queue<BTreeSet<u64>> {
    Queue::new("erasure at the coordinator")
}

pub(super) fn tasks(desk: &Arc<Desk>) -> [Task; 2] {
    let shared = Arc::clone(desk);
    [
        Task::periodic("erasures at the coordinator", HOUR, Arc::clone(desk), |desk| Box::pin(step(desk)))
            .backoff(RETRY),
        queue().worker(&desk.readers, &desk.writer, 1, RETRY, move |_, mentions| search(Arc::clone(&shared), mentions)),
    ]
}

async fn search(desk: Arc<Desk>, mentions: BTreeSet<u64>) -> Result<Next, Cause> {
    let is_last = desk.readers.read(|connection| Ok(queue().all(connection)?.len() <= 1)).await?;
    let mut done = erase_all(&desk, Arc::new(mentions)).await;
    // Ended holds' notes are only in old files, and any `EraseNotes` starts a scrub. One serves all the searches that retention queues.
    if done.is_ok() && is_last {
        done = send(&desk, EraseNotesRequest::default()).await;
    }
    // The hourly step reports why the coordinator can't do it.
    Ok(done.map_or_else(|_| Next::At(now_ms() + PAUSE_MS), |()| Next::Done))
}

async fn step(desk: &Arc<Desk>) -> Result<Pace, Cause> {
    match erase_all(desk, Arc::default()).await {
        // Below feature level 7 the words wait for a later step.
        Err(reject) if reject.reason != Reason::FeatureLevelTooLow => Err(reject.into()),
        _ => Ok(Pace::Interval),
    }
}

async fn erase_all(desk: &Arc<Desk>, mentions: Arc<BTreeSet<u64>>) -> Result<(), Reject> {
    // The coordinator shows refunds only to a named reader.
    let principals = vec![Principal { kind: PrincipalKind::System, id: "erasure".to_owned() }];
    let roles = vec![RoleGrant { role: Role::Auditor, node: None }];
    let client = ServiceClient::of(desk, Credentials { caller: Arc::new(Caller { principals }), roles });
    let mut next = Some(String::new());
    while let Some(page_token) = next {
        let request =
            ListExceptionsRequest { page_size: PAGE, page_token, include_resolved: true, ..Default::default() };
        let page = ask!(client, coordinator, ExceptionServiceClient::list_exceptions, request).await?;
        next = Some(page.next_page_token).filter(|token| !token.is_empty());
        let exceptions = page.exceptions;
        let names_them = |one: &&NetworkException| {
            let reopened = one.description.split_once(REOPENED).unwrap_or_default().1;
            mention::is_in(&one.resolution, &mentions) || mention::is_in(reopened, &mentions)
        };
        let mut numbers: BTreeSet<u64> = exceptions.iter().filter(names_them).map(|one| one.exception_number).collect();
        let read = move |connection: &Connection| Ok(due_exceptions(connection, &exceptions)?);
        numbers.extend(desk.readers.read(read).await?);
        erase(desk, EraseNotesRequest { exception_numbers: Vec::from_iter(numbers), ..Default::default() }).await?;
    }
    let mut next = Some(String::new());
    while let Some(page_token) = next {
        let request =
            ListPendingRefundsRequest { page_size: PAGE, page_token, state: PendingRefundState::Rejected.into() };
        let page = ask!(client, coordinator, RefundServiceClient::list_pending_refunds, request).await?;
        next = Some(page.next_page_token).filter(|token| !token.is_empty());
        let (refunds, mentions) = (page.refunds, Arc::clone(&mentions));
        let read = move |connection: &Connection| {
            let mut ids = Vec::new();
            for refund in refunds {
                let is_theirs = remarks::is_plain(&refund.note) && erased::has_order(connection, &refund.order_id)?;
                if is_theirs || mention::is_in(&refund.note, &mentions) {
                    ids.push(refund.refund_id);
                }
            }
            Ok(ids)
        };
        let refund_ids = desk.readers.read(read).await?;
        erase(desk, EraseNotesRequest { refund_ids, ..Default::default() }).await?;
    }
    // An erased person's own orders are closed, and so have no holds.
    let mut next = (!mentions.is_empty()).then(String::new);
    while let Some(page_token) = next {
        let request = ListHeldOrdersRequest { page_size: HELD_PAGE, page_token, ..Default::default() };
        let page = ask!(client, coordinator, OrderHoldServiceClient::list_held_orders, request).await?;
        next = Some(page.next_page_token).filter(|token| !token.is_empty());
        let mut holds = Vec::new();
        for status in page.orders {
            let order_id = status.order.unwrap_or_default().order_id;
            let theirs = status.holds.iter().filter(|hold| mention::is_in(&hold.note, &mentions));
            holds.extend(theirs.map(|hold| OrderHoldKey { order_id: order_id.clone(), reason: hold.reason }));
        }
        erase(desk, EraseNotesRequest { holds, ..Default::default() }).await?;
    }
    Ok(())
}

/// Numbers of the exceptions that have words about an erased person's order.
fn due_exceptions(connection: &Connection, exceptions: &[NetworkException]) -> Result<Vec<u64>, StoreError> {
    let mut numbers = Vec::new();
    for one in exceptions.iter().filter(|one| remarks::is_plain(&one.resolution) || one.description.contains(REOPENED))
    {
        let (document_kind, document_id) = (one.document_kind.clone(), one.document_id.clone());
        let raised = Fact::ExceptionRaised(ExceptionRaised { document_kind, document_id, ..Default::default() });
        // As its node's fact: the coordinator's exceptions name a node's returns too.
        if let Some(subject) = about(&format!("node/{}", one.node), &raised)
            && let Some(order_id) = order_facts::order_of(connection, subject.of)?
            && erased::has_order(connection, &order_id)?
        {
            numbers.push(one.exception_number);
        }
    }
    Ok(numbers)
}

async fn erase(desk: &Desk, records: EraseNotesRequest) -> Result<(), Reject> {
    if records == EraseNotesRequest::default() {
        return Ok(());
    }
    send(desk, records).await
}

async fn send(desk: &Desk, records: EraseNotesRequest) -> Result<(), Reject> {
    let request = &EraseNotesRequest { request_id: new_request_id(), ..records };
    let call = |channel| async move { ExceptionServiceClient::new(channel).erase_notes(request.clone()).await };
    desk.coordinator.call(call).await.map(drop).map_err(|status| refusal(&status))
}

//! Places approved changes at the coordinator, and follows its orders.
//!
//! Only an order's job calls the coordinator to change it, and signs only what the desk has stored as approved. The coordinator has no feed of
//! orders: new ones come from the end of its list, and changed ones from the sample that `stock` takes anyway.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kit::approvals::Decision;
use kit::fleet::Lane;
use kit::jobs::{Cause, Next, Pace, Queue, Task};
use kit::problems::Problem;
use kit::store::{Connection, Stop, StoreError, columns, params};
use kit::web::problem::for_people;
use kit::web::service_client::{refusal, soon};
use kit::{Desk, governed};
use prost::Message;
use stockmesh_desk_core::purchases::placing::{self, Call};
use stockmesh_desk_core::purchases::{is_open, state_name};
use stockmesh_office_proto::v1::Purchase;
use stockmesh_proto::coordinator::v1::supply_service_client::SupplyServiceClient;
use stockmesh_proto::coordinator::v1::{
    CreatePurchaseOrderRequest, GetPurchaseOrderRequest, ListPurchaseOrdersRequest, PurchaseOrder,
};
use stockmesh_proto::feed::v1::{AgreedPrice, PurchasePricesAgreed};
use stockmesh_proto::finance::v1::AgreePurchasePricesRequest;
use stockmesh_proto::finance::v1::payable_service_client::PayableServiceClient;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Backoff, ExceptionCode, Principal, PrincipalKind, Reason, Reject, RejectKind};
use tokio::time::{Instant, sleep, timeout};

use super::history::{self, differences, event, note};
use super::tables::{self, digest, find};
use super::{Actor, approval};
use crate::stock::{self, OrderSamples};
use crate::suppliers;

const RETRY: Backoff = Backoff::doubling(500, 15_000);
/// Orders synchronised at a time.
const AT_ONCE: usize = 8;
/// Orders on a page of the coordinator's list. The last page is read again and again.
const PAGE: i32 = 20;
/// Largest page. Ship notices make an order large.
const MAX_ANSWER_BYTES: usize = 64 << 20;
/// How long a caller waits for the coordinator before the desk answers from its own tables.
const TIMEOUT: Duration = Duration::from_secs(2);
const POLL: Duration = Duration::from_millis(20);

/// Calls the coordinator in the desk's own name.
macro_rules! call {
    ($desk:expr, $method:ident, $request:expr) => {
        async {
            let request = &$request;
            let ask = |channel| async move {
                SupplyServiceClient::new(channel)
                    .max_decoding_message_size(MAX_ANSWER_BYTES)
                    .$method(request.clone())
                    .await
            };
            $desk.coordinator.call(ask).await.map_err(|status| refusal(&status))
        }
    };
}

/// Jobs by order id.
pub fn queue() -> Queue {
    Queue::new("placing of purchase orders")
}

pub fn tasks(desk: &Arc<Desk>) -> Vec<Task> {
    let (shared, samples) = (Arc::clone(desk), (Arc::clone(desk), stock::order_samples(desk)));
    vec![
        queue()
            .worker(&desk.readers, &desk.writer, AT_ONCE, RETRY, move |job, ()| run(Arc::clone(&shared), job.key))
            .in_lane(Lane::Jobs),
        Task::periodic("purchase orders", TIMEOUT, samples, |(desk, samples)| Box::pin(follow(desk, samples))),
    ]
}

fn desk_actor(desk: &Desk) -> Actor {
    Actor::new(desk, &Principal { kind: PrincipalKind::Desk, id: desk.config.id.clone() })
}

/// Returns the coordinator's first objection to a new order.
pub async fn validate(desk: &Desk, order: PurchaseOrder) -> Result<(), Reject> {
    let request = CreatePurchaseOrderRequest {
        request_id: new_request_id(),
        purchase_order: Some(order),
        validate_only: true,
        ..Default::default()
    };
    let Some(problem) = soon(call!(desk, create_purchase_order, request)).await?.problems.into_iter().next() else {
        return Ok(());
    };
    let reason =
        Reason::ALL.iter().copied().find(|reason| reason.code() == problem.reason).unwrap_or(Reason::InvalidValue);
    Err(Reject::new(reason, problem.message)
        .field(problem.field.trim_start_matches("purchase_order.").replace("stock_key.", "")))
}

async fn stored(desk: &Desk, id: &str) -> Result<Option<Purchase>, Reject> {
    let id = id.to_owned();
    desk.readers.read(move |connection| Ok(find(connection, &id)?)).await
}

async fn fetch(desk: &Desk, id: &str) -> Result<Option<PurchaseOrder>, Reject> {
    match call!(desk, get_purchase_order, GetPurchaseOrderRequest { purchase_order_id: id.to_owned() }).await {
        Ok(answer) => Ok(answer.purchase_order),
        Err(reject) if reject.reason == Reason::UnknownPurchaseOrder => Ok(None),
        Err(reject) => Err(reject),
    }
}

async fn send(desk: &Desk, call: Call) -> Result<Option<PurchaseOrder>, Reject> {
    let request_id = new_request_id();
    Ok(match call {
        Call::Create(order) => {
            let mut request =
                CreatePurchaseOrderRequest { request_id, purchase_order: Some(order), ..Default::default() };
            governed::sign(desk, &mut request);
            call!(desk, create_purchase_order, request).await?.purchase_order
        }
        Call::Amend(mut request) => {
            request.request_id = request_id;
            governed::sign(desk, &mut request);
            call!(desk, amend_purchase_order, request).await?.purchase_order
        }
        Call::Close(mut request) => {
            request.request_id = request_id;
            call!(desk, close_purchase_order, request).await?.purchase_order
        }
    })
}

/// Whether only another content would help. Races and a wrong key are retried, so that they cost no approval.
fn is_final(reject: &Reject) -> bool {
    use RejectKind::{FailedPrecondition, InvalidArgument, NotFound};
    matches!(reject.reason.kind(), InvalidArgument | NotFound | FailedPrecondition)
        && !matches!(reject.reason, Reason::RevisionChanged | Reason::DocumentIdReused | Reason::RequestExpired)
}

/// Tells finance the prices that hold for units which have arrived. It takes each revision once.
async fn report_prices(desk: &Desk, order: &Purchase) -> Result<(), Reject> {
    let lines = order.lines.iter().filter(|line| order.repriced_lines.contains(&line.line));
    let prices = PurchasePricesAgreed {
        purchase_order: order.purchase_order_id.clone(),
        revision: order.revision.into(),
        node: order.node.clone(),
        currency_code: order.currency_code.clone(),
        prices: lines
            .map(|line| AgreedPrice { order_line: line.line, quantity: line.quantity, cost_minor: line.cost_minor })
            .collect(),
    };
    if prices.prices.is_empty() || desk.config.finance.is_empty() {
        return Ok(());
    }
    let request = &AgreePurchasePricesRequest { prices: Some(prices), person: format!("desk-{}", desk.config.id) };
    let ask = |channel| async move { PayableServiceClient::new(channel).agree_purchase_prices(request.clone()).await };
    match desk.finance.call(ask).await.map_err(|status| refusal(&status)) {
        // The bill is then blocked for its price, and a person releases it.
        Err(reject) if is_final(&reject) => {
            tracing::warn!(reason = reject.message, "finance refused the prices of an amendment")
        }
        answer => drop(answer?),
    }
    Ok(())
}

/// An order's job: makes at most one change at the coordinator, and records the result.
async fn run(desk: Arc<Desk>, id: String) -> Result<Next, Cause> {
    let seen = stored(&desk, &id).await?;
    let (mut placed, mut refused) = (fetch(&desk, &id).await?, None);
    if let Some(call) = seen.as_ref().and_then(|order| placing::next_call(order, placed.as_ref())) {
        let has_content = !matches!(call, Call::Close(_));
        match send(&desk, call).await {
            Ok(answer) => placed = answer,
            Err(reject) if has_content && is_final(&reject) => refused = Some(reject.message),
            Err(reject) => return Err(reject.into()),
        }
    }
    if let Some(order) = seen.as_ref().filter(|_| refused.is_none()) {
        report_prices(&desk, order).await?;
    }
    let actor = desk_actor(&desk);
    let record = move |connection: &Connection| {
        let mut seen = seen;
        if find(connection, &id)? != seen {
            return Ok(Next::At(0));
        }
        if let Some(order) = seen.as_mut().filter(|order| !order.repriced_lines.is_empty()) {
            order.repriced_lines.clear();
            tables::put(connection, order)?;
        }
        match (seen, placed) {
            (seen, Some(placed)) => absorb(connection, &actor, seen, &placed, refused)?,
            (Some(order), None) => record_missing(connection, &actor, order, refused)?,
            (None, None) => {}
        }
        Ok(Next::Done)
    };
    Ok(desk.writer.run(record).await?)
}

/// Brings an order up to date before it is shown or changed, unless the coordinator is slow.
pub async fn refresh(desk: &Desk, id: &str) -> Result<(), Reject> {
    let seen = stored(desk, id).await?;
    if seen.as_ref().is_some_and(|order| order.is_syncing || !order.is_placed) {
        return Ok(());
    }
    let Ok(Ok(Some(placed))) = timeout(TIMEOUT, fetch(desk, id)).await else { return Ok(()) };
    let actor = desk_actor(desk);
    let record = move |connection: &Connection| {
        let is_current = find(connection, &placed.purchase_order_id)? == seen;
        if is_current { absorb(connection, &actor, seen, &placed, None) } else { Ok(()) }
    };
    desk.writer.run(record).await
}

/// The order once the coordinator has its latest change, or as it is after a moment.
pub async fn settled(desk: &Desk, mut order: Purchase) -> Result<Purchase, Reject> {
    let deadline = Instant::now() + TIMEOUT;
    while order.is_syncing && Instant::now() < deadline {
        sleep(POLL).await;
        order = stored(desk, &order.purchase_order_id).await?.unwrap_or(order);
    }
    Ok(order)
}

fn record_refusal(
    connection: &Connection,
    actor: &Actor,
    order: &mut Purchase,
    message: String,
) -> Result<(), StoreError> {
    order.refusal = actor.locale.with_site_names(&for_people(&message));
    note(connection, actor, &order.purchase_order_id, "Not passed on to the site", &order.refusal)
}

/// Records the coordinator's order. Nothing is written if the desk has it as it is.
fn absorb(
    connection: &Connection,
    actor: &Actor,
    seen: Option<Purchase>,
    placed: &PurchaseOrder,
    refused: Option<String>,
) -> Result<(), Stop> {
    let id = &placed.purchase_order_id;
    match seen {
        Some(before) if placing::is_same(&before, placed) => update(connection, actor, &before, placed, refused)?,
        other => {
            let mut order = placing::external(placed);
            if let Some(displaced) = other {
                order.version = displaced.version + 1;
                renumber(connection, actor, displaced, placed)?;
            }
            suppliers::adopt(connection, &order.supplier_id)?;
            tables::put(connection, &order)?;
        }
    }
    let digest = (placed.closed_time_ms == 0).then(|| digest(&placed.encode_to_vec()));
    let sql = "UPDATE purchase SET placed_digest = ?2 WHERE id = ?1 AND placed_digest IS DISTINCT FROM ?2";
    Ok(connection.execute(sql, params![id, digest])?)
}

fn update(
    connection: &Connection,
    actor: &Actor,
    before: &Purchase,
    placed: &PurchaseOrder,
    refused: Option<String>,
) -> Result<(), Stop> {
    let (id, mut order) = (&before.purchase_order_id, before.clone());
    placing::follow(&mut order, placed);
    if let Some(message) = refused {
        record_refusal(connection, actor, &mut order, message)?;
    } else if order.version != before.version {
        let changes = differences(&actor.locale, before, &order);
        history::record(connection, actor, id, event("Changed by a ship notice or another system", "", changes))?;
    }
    if before.amendment.is_some() && order.amendment.is_none() {
        approval::close_request(connection, actor, &mut order, Decision::Reject)?;
        note(connection, actor, id, "Amendment withdrawn", "The order changed or ended meanwhile.")?;
    }
    if is_open(before) != is_open(&order) {
        note(connection, actor, id, if is_open(&order) { "Reopened" } else { state_name(order.state()) }, "")?;
    }
    if order.is_syncing {
        queue().enqueue(connection, id, &())?;
    }
    if order != *before {
        tables::put(connection, &order)?;
    }
    Ok(())
}

/// Moves an unplaced order aside, as a draft, because another system has used its number. With the same goods it is that order already: the desk
/// was restored from a backup.
fn renumber(connection: &Connection, actor: &Actor, mut order: Purchase, placed: &PurchaseOrder) -> Result<(), Stop> {
    approval::close_request(connection, actor, &mut order, Decision::Reject)?;
    if placing::has_same_goods(&order, placed) {
        return Ok(());
    }
    approval::release(connection, &order)?;
    placing::give_up(&mut order, actor.now_ms);
    let old_id = std::mem::replace(&mut order.purchase_order_id, tables::next_id(connection)?);
    let sql = "UPDATE purchase_event SET order_id = ?2 WHERE order_id = ?1";
    connection.execute(sql, params![old_id, order.purchase_order_id])?;
    if order.closed_time_ms == 0 {
        record_refusal(connection, actor, &mut order, format!("another system has used the number {old_id}"))?;
    }
    Ok(tables::put(connection, &order)?)
}

fn record_missing(
    connection: &Connection,
    actor: &Actor,
    mut order: Purchase,
    refused: Option<String>,
) -> Result<(), Stop> {
    if is_open(&order) {
        let message = refused.unwrap_or_else(|| "the order was lost in a restore".to_owned());
        record_refusal(connection, actor, &mut order, message)?;
        approval::close_request(connection, actor, &mut order, Decision::Reject)?;
        if !order.is_placed {
            approval::release(connection, &order)?;
        }
    } else if order.closed_time_ms == 0 {
        return Ok(());
    }
    placing::give_up(&mut order, actor.now_ms);
    tables::put(connection, &order)?;
    Ok(connection.update(
        "purchase",
        &["id"],
        columns! { id: order.purchase_order_id, placed_digest: None::<Vec<u8>> },
    )?)
}

/// After each sample of the open orders: takes in new orders, and queues those that differ. A sample may be stale, so their jobs read them again.
async fn follow(desk: &Desk, samples: &mut OrderSamples) -> Result<Pace, Cause> {
    samples.changed().await.map_err(|error| Cause(error.to_string()))?;
    while read_new(desk).await? {}
    let open = Arc::clone(&samples.borrow_and_update());
    let changed = desk.readers.read(move |connection| Ok(changed_ids(connection, &open)?)).await?;
    if !changed.is_empty() {
        let enqueue = move |connection: &Connection| {
            Ok(changed.iter().try_for_each(|id| queue().enqueue(connection, id, &()))?)
        };
        desk.writer.run(enqueue).await?;
    }
    Ok(Pace::Now)
}

fn changed_ids(connection: &Connection, open: &[PurchaseOrder]) -> Result<Vec<String>, StoreError> {
    let sql = "SELECT id, placed_digest FROM purchase WHERE placed_digest IS NOT NULL";
    let known = connection.all_with(sql, params![], |row| Ok((row.get("id")?, row.get("placed_digest")?)))?;
    let mut known: BTreeMap<String, Vec<u8>> = known.into_iter().collect();
    let differing =
        open.iter().filter(|order| known.remove(&order.purchase_order_id) != Some(digest(&order.encode_to_vec())));
    let mut ids: Vec<String> = differing.map(|order| order.purchase_order_id.clone()).collect();
    ids.extend(known.into_keys());
    Ok(ids)
}

/// Reads on in the coordinator's list, which also has the orders that ended between two samples. Returns whether a page follows.
async fn read_new(desk: &Desk) -> Result<bool, Reject> {
    let sql = "SELECT page_token FROM purchase_progress";
    let page_token: String = desk.readers.read(move |connection| Ok(connection.one(sql, params![])?)).await?;
    let request = ListPurchaseOrdersRequest { page_size: PAGE, page_token, ..Default::default() };
    let (page, actor) = (call!(desk, list_purchase_orders, request).await?, desk_actor(desk));
    let record = move |connection: &Connection| {
        for placed in &page.purchase_orders {
            if !connection.exists("SELECT 1 FROM purchase WHERE id = ?1", params![placed.purchase_order_id])? {
                absorb(connection, &actor, None, placed, None)?;
            }
        }
        match page.next_page_token.as_str() {
            "" => {
                connection.execute("UPDATE purchase_progress SET has_read_all = 1 WHERE has_read_all = 0", params![])?
            }
            token => connection.execute("UPDATE purchase_progress SET page_token = ?1", params![token])?,
        }
        Ok(!page.next_page_token.is_empty())
    };
    desk.writer.run(record).await
}

/// Takes in the coordinator's newest orders, so that the desk does not hand out one of their numbers. [`renumber`] mends what this misses.
pub async fn catch_up(desk: &Desk) {
    let _ = timeout(TIMEOUT, async { while read_new(desk).await.unwrap_or(false) {} }).await;
}

pub fn has_read_all(connection: &Connection) -> Result<bool, StoreError> {
    connection.one("SELECT has_read_all FROM purchase_progress", params![])
}

/// Orders whose latest change the coordinator refused.
pub fn refusals(connection: &Connection, limit: usize) -> Result<Vec<Problem>, StoreError> {
    let sql = "SELECT id, node, refusal, (SELECT max(time_ms) FROM purchase_event WHERE order_id = purchase.id) AS since_ms \
               FROM purchase WHERE refusal <> '' ORDER BY id LIMIT ?1";
    connection.all_with(sql, params![limit], |row| {
        let (id, refusal): (String, String) = (row.get("id")?, row.get("refusal")?);
        let (text, code) =
            (format!("{id} was not passed on to its site. {refusal}"), ExceptionCode::IntegrationFailed.number());
        Ok(Problem { id, code, node: row.get("node")?, text, since_ms: row.get("since_ms")?, order_id: String::new() })
    })
}

//! Applies changes, one batch at a time: [`prepare`] stores its plans, [`send`] gives its items to the coordinator, [`commit`] writes its products.
//!
//! The coordinator comes first, so channels never see an item that it refused. A prepared batch is finished before anything else writes products,
//! also after a crash, so its plans stay valid and its own items are not taken for changes from outside.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use kit::Desk;
use kit::jobs::{Cause, Pace, Task, idle_end_ms};
use kit::store::{Connection, Stop, StoreError, audit, columns, decode, params, to_json};
use kit::web::service_client::{is_down, refusal};
use prost::Message as _;
use serde::{Deserialize, Serialize};
use stockmesh_desk_core::items::{MAX_VARIANTS, Product, SKU, awaited_owners, is_same_item};
use stockmesh_office_proto::v1::{ProductChange, ProductChangeState, ProductEdit, ProductOutcome, ProductOutcomeState};
use stockmesh_proto::coordinator::v1::item_service_client::ItemServiceClient;
use stockmesh_proto::coordinator::v1::{GetItemRequest, Item, ItemProblem, UpdateItemsRequest};
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Principal, Reason, Reject, RejectKind};

use super::category_sync::{category_of, with_category};
use super::plan::{Plan, plan};
use super::{Settings, changes, history, merge, products, range};
use crate::items::catalog;

const INTERVAL: Duration = Duration::from_secs(1);
/// Longest wait of a person for their change.
const TIMEOUT: Duration = Duration::from_secs(5);
/// Products of one batch. Changes of at most this size go before larger ones.
const BATCH: usize = 200;
/// Size from which a batch takes no more products, so that its call stays well below the limit of a message.
const BATCH_BYTES: usize = 1 << 20;
/// The base version of a new item. No item has it, so the coordinator refuses to replace one that somebody has just created.
const NEW: u64 = u64::MAX;

/// Held during each step.
pub(super) const LOCK: &str = "items";

/// The coordinator's items.
#[tonic::async_trait]
pub(super) trait Coordinator: Sync {
    /// Changes or creates all items, or none. Only a validation returns problems.
    async fn update(&self, items: Vec<Item>, validate_only: bool) -> Result<Vec<ItemProblem>, Reject>;

    async fn item(&self, item: &str) -> Result<Item, Reject>;
}

#[tonic::async_trait]
impl Coordinator for Desk {
    async fn update(&self, items: Vec<Item>, validate_only: bool) -> Result<Vec<ItemProblem>, Reject> {
        let request_id = new_request_id();
        let mut request =
            UpdateItemsRequest { request_id, items, allow_missing: true, validate_only, ..Default::default() };
        kit::governed::sign(self, &mut request);
        let request = &request;
        let ask = |channel| async move { ItemServiceClient::new(channel).update_items(request.clone()).await };
        Ok(self.coordinator.call(ask).await.map_err(|status| refusal(&status))?.problems)
    }

    async fn item(&self, item: &str) -> Result<Item, Reject> {
        let request = &GetItemRequest { item: item.to_owned() };
        let ask = |channel| async move { ItemServiceClient::new(channel).get_item(request.clone()).await };
        Ok(self.coordinator.call(ask).await.map_err(|status| refusal(&status))?.item.unwrap_or_default())
    }
}

/// A plan as it is stored while its batch is under way.
#[derive(Serialize, Deserialize)]
struct Prepared {
    plan: Plan,
    /// Base versions of the items whose fields at the coordinator change.
    versions: BTreeMap<String, u64>,
    /// Their categories at the coordinator, which only `category_sync` changes.
    #[serde(default)]
    categories: BTreeMap<String, String>,
}

impl Prepared {
    fn items(&self) -> Vec<Item> {
        let product = &self.plan.after;
        let variants = product.variants.iter();
        variants
            .filter_map(|one| Some(Item { version: *self.versions.get(&one.item)?, ..product.item_of(one) }))
            .map(|item| {
                let category = self.categories.get(&item.item).map_or("", String::as_str);
                with_category(item, category)
            })
            .collect()
    }
}

struct Entry {
    outcome: ProductOutcome,
    plan: Plan,
    /// Items that the coordinator lacks, with their base versions.
    unsent: Vec<Item>,
    /// Items that it has taken, with their new versions.
    accepted: Vec<Item>,
    refusal: Option<String>,
}

impl Entry {
    fn new(outcome: ProductOutcome, prepared: Prepared) -> Self {
        Self { outcome, unsent: prepared.items(), plan: prepared.plan, accepted: Vec::new(), refusal: None }
    }

    fn refuse(&mut self, message: String) {
        self.unsent.clear();
        self.refusal.get_or_insert(message);
    }
}

/// Products of one change.
pub(super) struct Batch {
    number: i64,
    entries: Vec<Entry>,
}

impl Batch {
    fn unsent(&self) -> Vec<Item> {
        self.entries.iter().flat_map(|entry| entry.unsent.iter().cloned()).collect()
    }

    /// The items that the coordinator has just created.
    fn published(&self) -> Vec<String> {
        let accepted = self.entries.iter().filter(|entry| entry.refusal.is_none()).flat_map(|entry| &entry.accepted);
        accepted.filter(|item| item.version == 1).map(|item| item.item.clone()).collect()
    }
}

fn next_due(connection: &Connection, now_ms: i64) -> Result<Option<(i64, ProductChange)>, StoreError> {
    let sql = "SELECT number, body FROM item_change WHERE state IN (?1, ?2) AND due_ms <= ?3 \
               ORDER BY CASE WHEN products > ?4 THEN 1 ELSE 0 END, due_ms, number LIMIT 1";
    let [scheduled, applying] = [ProductChangeState::Scheduled, ProductChangeState::Applying].map(i32::from);
    connection.optional_with(sql, params![scheduled, applying, now_ms, BATCH], changes::read)
}

fn has_unmerged(connection: &Connection) -> Result<bool, StoreError> {
    connection.exists("SELECT 1 FROM catalog_item INDEXED BY catalog_item_unmerged WHERE unmerged = 1", params![])
}

fn has_work(connection: &Connection, now_ms: i64) -> Result<bool, StoreError> {
    Ok(has_unmerged(connection)? || next_due(connection, now_ms)?.is_some())
}

/// Whether a batch is under way, or a change from outside is not merged yet.
pub(super) fn is_unsettled(connection: &Connection) -> Result<bool, StoreError> {
    Ok(has_unmerged(connection)? || in_flight(connection)?.is_some())
}

fn in_flight(connection: &Connection) -> Result<Option<Batch>, StoreError> {
    let sql = "SELECT number, outcome, plan FROM item_change_row INDEXED BY item_change_row_in_flight \
               WHERE plan IS NOT NULL ORDER BY number, place";
    let mut number = None;
    let entries = connection.all_with(sql, params![], |row| {
        number = Some(row.get("number")?);
        Ok(Entry::new(row.message("outcome")?, row.json("plan")?))
    })?;
    Ok(number.map(|number| Batch { number, entries }))
}

/// Plans a product again. It must give the very differences that were previewed and approved.
///
/// `lacks_approval`: items are governed, and nobody has approved the change, which may date from before that.
fn plan_again(
    connection: &Connection,
    edit: &ProductEdit,
    outcome: &ProductOutcome,
    lacks_approval: bool,
) -> Result<Prepared, Stop> {
    if lacks_approval && !awaited_owners(&outcome.differences, true, &[]).is_empty() {
        return Err(Reject::new(Reason::NotAllowed, "this change now needs approval: submit it again").into());
    }
    let (plan, differences) = plan(connection, edit)?;
    if differences != outcome.differences {
        return Err(Reject::new(Reason::ItemChanged, "the product was changed after this change was submitted").into());
    }
    let (mut versions, mut categories) = (BTreeMap::new(), BTreeMap::new());
    for variant in plan.after.variants.iter().filter(|variant| variant.is_published() && !variant.is_bundle()) {
        let record = catalog::record(connection, &variant.item)?;
        if record.as_ref().is_none_or(|record| !is_same_item(record, &plan.after.item_of(variant))) {
            categories.extend(record.as_ref().map(|record| (variant.item.clone(), category_of(record).to_owned())));
            versions.insert(variant.item.clone(), record.map_or(NEW, |record| record.version));
        }
    }
    Ok(Prepared { plan, versions, categories })
}

/// Ends one product of a change, as refused if its outcome has a problem.
fn end(
    connection: &Connection,
    number: i64,
    change: &mut ProductChange,
    mut outcome: ProductOutcome,
) -> Result<(), StoreError> {
    if outcome.problem.is_empty() {
        change.applied += 1;
        outcome.state = ProductOutcomeState::Applied.into();
    } else {
        change.refused += 1;
        outcome.state = ProductOutcomeState::Refused.into();
    }
    if change.applied + change.refused == change.products {
        change.state = ProductChangeState::Done.into();
    }
    let row = columns! {
        number, place: outcome.position, state: outcome.state, edit: Vec::<u8>::new(), outcome: outcome.encode_to_vec(),
        plan: None::<String>,
    };
    connection.update("item_change_row", &["number", "place"], row)
}

/// The next batch. `None`: nothing is due, or items from outside were merged instead.
pub(super) fn prepare(connection: &Connection, is_governed: bool, now_ms: i64) -> Result<Option<Batch>, StoreError> {
    if let Some(batch) = in_flight(connection)? {
        return Ok(Some(batch));
    }
    if merge::merge(connection, BATCH, now_ms)? {
        return Ok(None);
    }
    let Some((number, mut change)) = next_due(connection, now_ms)? else { return Ok(None) };
    change.state = ProductChangeState::Applying.into();
    let sql = "SELECT edit, outcome FROM item_change_row INDEXED BY item_change_row_by_state \
               WHERE number = ?1 AND state = ?2 ORDER BY place LIMIT ?3";
    let pending = i32::from(ProductOutcomeState::Pending);
    // Still encoded, since products of many variants fill a batch early.
    let rows: Vec<(Vec<u8>, Vec<u8>)> =
        connection.all_with(sql, params![number, pending, BATCH], |row| Ok((row.get("edit")?, row.get("outcome")?)))?;
    let lacks_approval = is_governed && change.deciders.is_empty();
    let (mut entries, mut variants, mut bytes) = (Vec::new(), 0, 0);
    let (mut has_bundle, mut has_uncountable) = (false, false);
    for (edit, outcome) in rows {
        let (edit, outcome): (ProductEdit, ProductOutcome) = (decode(&edit)?, decode(&outcome)?);
        // Plans of one batch don't see each other, so a bundle and an item that can't be its part go into different ones.
        let sets = |field: &str| outcome.differences.iter().any(|one| one.field == field);
        has_bundle |= sets("parts");
        has_uncountable |= sets("weighed") || sets("kit_components");
        if has_bundle && has_uncountable && !entries.is_empty() {
            break;
        }
        // With one more product, a call still has fewer than the coordinator's 1,000 items.
        if variants >= MAX_VARIANTS || bytes >= BATCH_BYTES {
            break;
        }
        match plan_again(connection, &edit, &outcome, lacks_approval) {
            Ok(prepared) => {
                let plan = to_json(&prepared)?;
                variants += prepared.plan.after.variants.len();
                bytes += plan.len();
                connection.update(
                    "item_change_row",
                    &["number", "place"],
                    columns! { number, place: outcome.position, plan },
                )?;
                entries.push(Entry::new(outcome, prepared));
            }
            Err(Stop::Reject(Reject { message, field, .. })) => {
                end(
                    connection,
                    number,
                    &mut change,
                    ProductOutcome { problem: message, problem_field: field, ..outcome },
                )?;
            }
            Err(Stop::Fault(fault)) => return Err(fault),
        }
    }
    changes::put(connection, number, &change)?;
    Ok(Some(Batch { number, entries }))
}

async fn try_send(coordinator: &dyn Coordinator, batch: &mut Batch) -> Result<(), Reject> {
    for problem in coordinator.update(batch.unsent(), true).await? {
        if problem.item.is_empty() {
            return Err(Reject::new(Reason::InvalidValue, problem.message));
        }
        let Some(entry) =
            batch.entries.iter_mut().find(|entry| entry.unsent.iter().any(|one| one.item == problem.item))
        else {
            continue;
        };
        if problem.reason == Reason::ItemChanged.code() {
            // An earlier attempt may have taken effect.
            let current = coordinator.item(&problem.item).await?;
            if let Some(at) =
                entry.unsent.iter().position(|one| one.item == current.item && is_same_item(one, &current))
            {
                entry.unsent.remove(at);
                entry.accepted.push(current);
            } else {
                entry.refuse(format!(
                    "{} was changed or created by an import or another system meanwhile",
                    problem.item
                ));
            }
        } else {
            entry.refuse(format!("{}: {}", problem.item, problem.message));
        }
    }
    let items = batch.unsent();
    if !items.is_empty() {
        coordinator.update(items, false).await?;
    }
    for entry in &mut batch.entries {
        let next = |item: Item| Item { version: if item.version == NEW { 1 } else { item.version + 1 }, ..item };
        entry.accepted.extend(std::mem::take(&mut entry.unsent).into_iter().map(next));
    }
    Ok(())
}

/// Gives a batch's items to the coordinator. It takes all items of a product, or none.
///
/// # Errors
/// The outcome is open, and the batch must be sent again.
pub(super) async fn send(coordinator: &dyn Coordinator, batch: &mut Batch) -> Result<(), Reject> {
    if batch.entries.iter().all(|entry| entry.unsent.is_empty()) {
        return Ok(());
    }
    let Err(reject) = try_send(coordinator, batch).await else { return Ok(()) };
    let is_race = matches!(reject.reason, Reason::ItemChanged | Reason::CodeInUse | Reason::OutcomeUnknown);
    if is_race || is_down(&reject) || reject.reason.kind() == RejectKind::ResourceExhausted {
        return Err(reject);
    }
    for entry in batch.entries.iter_mut().filter(|entry| !entry.unsent.is_empty()) {
        entry.refuse(reject.message.clone());
    }
    Ok(())
}

fn audit_renames(connection: &Connection, change: &ProductChange, outcome: &ProductOutcome) -> Result<(), StoreError> {
    for one in outcome.differences.iter().filter(|one| one.field == SKU && !one.is_draft && !one.is_publication) {
        let by = Principal::parse(&change.requester).unwrap_or_else(Principal::insecure);
        let [before, after] = [&one.before, &one.after].map(|sku| if sku.is_empty() { &one.item } else { sku });
        audit::record_changes(connection, &by, "item.renamed", &one.item, &[("SKU", before, after)])?;
    }
    Ok(())
}

/// Writes the products of a batch that was sent.
pub(super) fn commit(connection: &Connection, batch: Batch, now_ms: i64) -> Result<(), StoreError> {
    let mut change = changes::by_number(connection, batch.number)?;
    for Entry { mut outcome, plan, accepted, refusal, .. } in batch.entries {
        if let Some(problem) = refusal {
            outcome.problem = problem;
        } else {
            for item in &accepted {
                catalog::put_published(connection, item)?;
            }
            for source in &plan.joined {
                products::save(connection, source, &Product { variants: Vec::new(), ..source.clone() })?;
            }
            products::save(connection, &products::load(connection, &plan.after.id)?, &plan.after)?;
            history::record(connection, &plan.after.id, &outcome.differences, Some(&change), now_ms)?;
            audit_renames(connection, &change, &outcome)?;
        }
        end(connection, batch.number, &mut change, outcome)?;
    }
    changes::put(connection, batch.number, &change)
}

/// Merges or applies one batch, and returns whether there was work. A cancelled step is made up for by the next.
async fn step(desk: &Desk) -> Result<bool, Reject> {
    let has_work = || desk.readers.read(|connection| Ok(has_work(connection, now_ms())?));
    if !has_work().await? {
        return Ok(false);
    }
    let lock = desk.lock(LOCK).await?;
    // The lock's last holder may have done it.
    if !has_work().await? {
        return Ok(false);
    }
    let is_governed = desk.config.get::<Settings>().governed;
    let Some(mut batch) = lock.writer().run(move |connection| Ok(prepare(connection, is_governed, now_ms())?)).await?
    else {
        return Ok(true);
    };
    let has_items = batch.entries.iter().any(|entry| !entry.unsent.is_empty());
    let _paused = if has_items { Some(catalog::pause(desk).await?) } else { None };
    send(desk, &mut batch).await?;
    let unranged = if range::is_on(desk) { batch.published() } else { Vec::new() };
    let write = lock.writer().run(move |connection| {
        unranged.iter().try_for_each(|item| range::queue(connection, item))?;
        Ok(commit(connection, batch, now_ms())?)
    });
    write.await?;
    catalog::refresh_skus(desk).await?;
    Ok(true)
}

pub(super) fn task(desk: &Arc<Desk>) -> Task {
    Task::periodic("items", INTERVAL, Arc::clone(desk), |desk| Box::pin(work(desk)))
}

async fn work(desk: &Desk) -> Result<Pace, Cause> {
    let started = Instant::now();
    if !step(desk).await? {
        let is_due_soon = desk.readers.read(|connection| Ok(has_work(connection, idle_end_ms())?)).await?;
        return Ok(Pace::idle_unless(is_due_soon));
    }
    // Leaves the writer and the coordinator to orders for a while. Each of them is free while the other works, too.
    tokio::time::sleep((started.elapsed() / 4).min(INTERVAL)).await;
    Ok(Pace::Now)
}

/// Makes products of the items that were created at the coordinator a moment ago, as far as that is quick.
pub async fn catch_up(desk: &Desk) {
    catalog::fetch_new(desk).await;
    // The caller goes on with the products as they are, and the task logs a failure.
    let _ = tokio::time::timeout(TIMEOUT, step(desk)).await;
}

async fn reread(desk: &Desk, change_id: String) -> Result<ProductChange, Reject> {
    desk.readers.read(move |connection| Ok(changes::change(connection, &change_id)?.1)).await
}

/// Applies a small change that is due, so that its caller sees the result. Whatever is left stays with the task.
pub(super) async fn settle(desk: &Desk, mut change: ProductChange) -> Result<ProductChange, Reject> {
    let is_small = usize::try_from(change.products).is_ok_and(|products| products <= BATCH);
    let deadline = tokio::time::Instant::now() + TIMEOUT;
    let mut goes_on = is_small && change.from_time_ms <= now_ms();
    while goes_on && matches!(change.state(), ProductChangeState::Scheduled | ProductChangeState::Applying) {
        goes_on = matches!(tokio::time::timeout_at(deadline, step(desk)).await, Ok(Ok(true)));
        change = reread(desk, change.change_id).await?;
    }
    Ok(change)
}

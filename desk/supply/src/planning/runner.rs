//! The one task that plans: all items each day and on request, and changed items in between.
//!
//! It computes on readers' threads, one batch on each core, and writes in short transactions. Changed items go before the next batches.

use std::collections::{BTreeSet, VecDeque};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use desk_base::sales;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use kit::Desk;
use kit::jobs::{Cause, Pace, Task};
use kit::store::{Connection, StoreError, from_row, params};
use kit::web::service_client::ServiceClient;
use serde::{Deserialize, Serialize};
use stockmesh_office_proto::v1::{
    GetPlanStatusRequest, GetPlanStatusResponse, PlanStatus, RunPlanRequest, RunPlanResponse,
};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Backoff, Reject};

use super::changes::{self, Heads, OfferHashes, Scope};
use super::context::{PlanContext, lock};
use super::results::{self, ItemPlan};
use super::{CHANGE, READ, accept, authorise, item};
use crate::planning::demand;
use crate::stock;

const INTERVAL: Duration = Duration::from_millis(500);
/// Items at sites that share a model. Their histories take up to 60 MB.
const BATCH_SERIES: usize = 10_000;
/// Neighbouring batches share the weights and spreads that the first of them has learned.
const BATCHES_PER_TRIAL: usize = 10;
/// Batches at a time. Two of the desk's readers stay free for pages and orders.
const MAX_THREADS: usize = 6;
/// Changed items in one step.
const CHANGED_ITEMS: usize = 100;
/// Proposals and risks in one transaction.
const WRITTEN_ROWS: usize = 250;
/// Items that only sold wait this long, and then take at most one part in [`SALES_SHARE`] of the time.
const SALES_DELAY: Duration = Duration::from_secs(30);
const SALES_SHARE: u32 = 20;

/// The task's state, for the methods.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Progress {
    #[serde(skip)]
    context: Option<Arc<PlanContext>>,
    /// Of the last complete full plan.
    scope: Option<Scope>,
    /// All changes up to here are planned, except sales.
    heads: Heads,
    failure: String,
}

#[derive(Default)]
pub struct SharedProgress(Mutex<Progress>);

pub fn progress(desk: &Desk) -> std::sync::MutexGuard<'_, Progress> {
    lock(&desk.get::<SharedProgress>().0)
}

/// The context of today's plan, or a new one while there is none or another desk plans.
pub async fn context(desk: &Desk) -> Result<Arc<PlanContext>, Reject> {
    let current = progress(desk).context.clone();
    match current {
        Some(context) if context.today() == sales::today(desk) && desk.fleet.holds_lease() => Ok(context),
        earlier => PlanContext::load(desk, earlier.as_deref()).await,
    }
}

/// Items that share a model, sorted by category and SKU.
#[derive(Clone)]
struct Batch {
    items: Vec<String>,
    /// It learns its own weights and spreads. The others take those of the last trial before them.
    is_trial: bool,
}

/// The batches of all items. Trials come first, so the others can run in any order.
fn batches(connection: &Connection) -> Result<VecDeque<Batch>, StoreError> {
    let numbered = changes::batches(connection, BATCH_SERIES)?.into_iter().enumerate();
    let mut batches =
        Vec::from_iter(numbered.map(|(at, items)| Batch { items, is_trial: at % BATCHES_PER_TRIAL == 0 }));
    batches.sort_by_key(|batch| !batch.is_trial);
    Ok(batches.into())
}

struct FullPlan {
    scope: Scope,
    batches: VecDeque<Batch>,
    items: usize,
}

#[derive(Default)]
struct Runner {
    full_plan: Option<FullPlan>,
    /// `None` before the first step.
    seen: Option<Heads>,
    offers: OfferHashes,
    changed: BTreeSet<String>,
    sold: BTreeSet<String>,
    /// Sold items whose turn it is. Later sales wait for the next round, so that best sellers don't starve the rest.
    round: BTreeSet<String>,
    sales_due: Option<Instant>,
    /// Suppliers whose minimum orders must be applied again.
    suppliers: BTreeSet<String>,
}

pub fn task(desk: &Arc<Desk>) -> Task {
    let task = Task::periodic("planning", INTERVAL, (Arc::clone(desk), Runner::default()), |(desk, runner)| {
        Box::pin(async {
            let outcome = runner.step(desk).await;
            progress(desk).failure = outcome.as_ref().err().map(|cause| cause.0.clone()).unwrap_or_default();
            outcome
        })
    });
    task.backoff(Backoff::doubling(1_000, 30_000))
}

/// Fits the models after each full plan of another desk, so that every desk shows the forecast behind the proposals.
pub fn model_task(desk: &Arc<Desk>) -> Option<Task> {
    let task = Task::periodic("forecast models", INTERVAL, (Arc::clone(desk), None), |(desk, fitted)| {
        Box::pin(fit_models(desk, fitted))
    });
    desk.fleet.is_shared().then(|| task.on_every_desk())
}

async fn fit_models(desk: &Desk, fitted: &mut Option<Scope>) -> Result<Pace, Cause> {
    let planned = desk.fleet.of_holder::<Progress>("planning").and_then(|progress| progress.scope);
    if planned.is_some() && planned != *fitted {
        let context = PlanContext::load(desk, None).await?;
        for batch in desk.readers.read(|connection| Ok(batches(connection)?)).await? {
            let context = Arc::clone(&context);
            desk.readers.read(move |connection| Ok(learn(connection, &context, &batch).map(drop)?)).await?;
        }
        if !desk.fleet.holds_lease() {
            (progress(desk).context, *fitted) = (Some(context), planned);
        }
    }
    Ok(Pace::Interval)
}

fn learn(connection: &Connection, context: &PlanContext, batch: &Batch) -> Result<Vec<demand::ItemDemand>, StoreError> {
    let load = |id: &String| demand::load(connection, &context.window, id);
    let items: Vec<_> = batch.items.iter().map(load).collect::<Result<_, _>>()?;
    context.learn(&items, batch.is_trial);
    Ok(items)
}

impl Runner {
    /// Work leaves its queue only when it is stored, so a failed step is repeated.
    async fn step(&mut self, desk: &Arc<Desk>) -> Result<Pace, Cause> {
        if self.seen.is_none() {
            // Changes since an earlier term of the lease are unknown.
            progress(desk).scope = None;
        }
        let scope = self.notice_changes(desk).await?;
        let is_planned = progress(desk).scope == Some(scope);
        let are_sales_due = self.sales_due.is_some_and(|due| due <= Instant::now());
        if !is_planned || are_sales_due || !self.changed.is_empty() {
            if desk.readers.read(|connection| Ok(changes::obstacle(connection)?)).await?.is_some() {
                return Ok(Pace::Idle);
            }
            if !is_planned && self.full_plan.is_none() {
                self.begin(desk, scope).await?;
            }
            let Some(context) = progress(desk).context.clone() else { return Ok(Pace::Interval) };
            self.plan_changed(desk, &context, are_sales_due).await?;
            self.plan_next_batches(desk, &context).await?;
        }
        if self.changed.is_empty() {
            progress(desk).heads = self.seen.unwrap_or_default();
        }
        Ok(Pace::now_or_idle(!is_planned || !self.changed.is_empty()))
    }

    async fn notice_changes(&mut self, desk: &Desk) -> Result<Scope, Reject> {
        let (seen, today) = (self.seen, sales::today(desk).days());
        let read = move |connection: &Connection| {
            let heads = changes::heads(connection)?;
            let items = match seen.filter(|seen| *seen != heads) {
                Some(seen) => (changes::changed_items(connection, seen)?, changes::sold_items(connection, seen)?),
                None => Default::default(),
            };
            Ok((changes::scope(connection, today)?, heads, items))
        };
        let (scope, heads, (changed, sold)) = desk.readers.read(read).await?;
        if seen.is_none_or(|seen| seen.supplier != heads.supplier) {
            let offers = desk.readers.read(|connection| Ok(changes::offer_hashes(connection)?)).await?;
            if let Some(context) = &progress(desk).context {
                context.forget_suppliers();
                self.changed.extend(offers.symmetric_difference(&self.offers).map(|(item, _)| item.clone()));
            }
            self.offers = offers;
        }
        self.changed.extend(changed);
        self.sold.extend(sold);
        if !self.sold.is_empty() {
            self.sales_due.get_or_insert(Instant::now() + SALES_DELAY);
        }
        self.seen = Some(heads);
        Ok(scope)
    }

    async fn begin(&mut self, desk: &Desk, scope: Scope) -> Result<(), Reject> {
        let earlier = progress(desk).context.clone();
        let context = PlanContext::load(desk, earlier.as_deref()).await?;
        let batches = desk.readers.read(|connection| Ok(batches(connection)?)).await?;
        progress(desk).context = Some(context);
        self.full_plan = Some(FullPlan { scope, items: batches.iter().map(|batch| batch.items.len()).sum(), batches });
        (self.changed, self.sold, self.round, self.sales_due) = Default::default();
        Ok(())
    }

    async fn plan_changed(&mut self, desk: &Desk, context: &Arc<PlanContext>, with_sales: bool) -> Result<(), Reject> {
        if with_sales && self.round.is_empty() {
            self.round = std::mem::take(&mut self.sold);
        }
        let waiting = self.changed.iter().chain(self.round.iter().take_while(|_| with_sales));
        let items: BTreeSet<String> = waiting.take(CHANGED_ITEMS).cloned().collect();
        let (shared, chosen, started) = (Arc::clone(context), items.clone(), Instant::now());
        let read = move |connection: &Connection| {
            let plan = |id: &String| item::plan(connection, &shared, demand::load(connection, &shared.window, id)?);
            Ok(chosen.iter().map(plan).collect::<Result<_, _>>()?)
        };
        self.store(desk, desk.readers.read(read).await?).await?;
        if self.full_plan.is_none() && self.changed.len() <= CHANGED_ITEMS {
            self.balance(desk, context).await?;
        }
        for item in &items {
            self.changed.remove(item);
            self.round.remove(item);
        }
        if with_sales {
            self.sales_due = (!self.round.is_empty()).then(|| started + started.elapsed() * SALES_SHARE);
        }
        Ok(())
    }

    async fn plan_next_batches(&mut self, desk: &Arc<Desk>, context: &Arc<PlanContext>) -> Result<(), Reject> {
        let Some(FullPlan { scope, items, ref batches }) = self.full_plan else { return Ok(()) };
        let Some(first) = batches.front() else {
            self.balance(desk, context).await?;
            finish(desk, context, items).await?;
            (self.full_plan, progress(desk).scope) = (None, Some(scope));
            return Ok(());
        };
        let threads = std::thread::available_parallelism().map_or(1, usize::from).min(MAX_THREADS);
        let mut running = FuturesUnordered::new();
        for batch in batches.iter().take_while(|batch| batch.is_trial == first.is_trial).take(threads) {
            let (context, batch) = (Arc::clone(context), batch.clone());
            running.push(desk.readers.read(move |connection: &Connection| {
                let items = learn(connection, &context, &batch)?;
                Ok(items
                    .into_iter()
                    .map(|demand| item::plan(connection, &context, demand))
                    .collect::<Result<_, _>>()?)
            }));
        }
        let count = running.len();
        while let Some(plans) = running.next().await {
            self.store(desk, plans?).await?;
        }
        if let Some(full_plan) = &mut self.full_plan {
            full_plan.batches.drain(..count);
        }
        Ok(())
    }

    async fn store(&mut self, desk: &Desk, mut plans: VecDeque<ItemPlan>) -> Result<(), Reject> {
        while !plans.is_empty() {
            let write = move |connection: &Connection| {
                let (mut rows, mut suppliers) = (0, Vec::new());
                while rows < WRITTEN_ROWS
                    && let Some(plan) = plans.pop_front()
                {
                    rows += 1 + plan.proposals.len() + plan.risks.len();
                    suppliers.extend(results::put(connection, &plan)?);
                }
                Ok((plans, suppliers))
            };
            let (rest, suppliers) = desk.writer.run(write).await?;
            self.suppliers.extend(suppliers);
            plans = rest;
        }
        Ok(())
    }

    async fn balance(&mut self, desk: &Desk, context: &Arc<PlanContext>) -> Result<(), Reject> {
        if self.suppliers.is_empty() {
            return Ok(());
        }
        let (context, suppliers) = (Arc::clone(context), self.suppliers.clone());
        let rows =
            desk.readers.read(move |connection| Ok(results::balanced(connection, &context, &suppliers)?)).await?;
        stock::write_in_batches(desk, rows, WRITTEN_ROWS, results::put_balanced).await?;
        self.suppliers.clear();
        Ok(())
    }
}

async fn finish(desk: &Arc<Desk>, context: &Arc<PlanContext>, items: usize) -> Result<(), Reject> {
    accept::refill_stores(desk, context).await?;
    let (today, context) = (context.today(), Arc::clone(context));
    let silent = desk.readers.read(move |connection| Ok(results::silent_sites(connection, &context)?)).await?;
    let write = move |connection: &Connection| {
        results::put_risks(connection, "", &silent)?;
        accept::prune(connection, today.days())?;
        let sql = "UPDATE planning_state SET plan_date = ?1, planned_ms = ?2, items = ?3";
        Ok(connection.execute(sql, params![today.to_string(), now_ms(), items])?)
    };
    desk.writer.run(write).await
}

from_row! { |row| PlanStatus { plan_date, planned_time_ms: row.get("planned_ms")?, items, is_running: false, has_changes: false, trouble: String::new() } }

pub async fn get_plan_status(client: &ServiceClient, _: GetPlanStatusRequest) -> Result<GetPlanStatusResponse, Reject> {
    authorise(client, READ)?;
    let Progress { scope, heads, failure, .. } =
        client.desk.fleet.of_holder("planning").unwrap_or_else(|| progress(&client.desk).clone());
    let today = sales::today(&client.desk).days();
    let read = move |connection: &Connection| {
        let is_running = scope != Some(changes::scope(connection, today)?);
        let has_changes = is_running
            || heads.supplier != changes::heads(connection)?.supplier
            || !changes::changed_items(connection, heads)?.is_empty()
            || connection.exists("SELECT 1 FROM planning_transfer", params![])?;
        let trouble = changes::obstacle(connection)?.map_or(failure, str::to_owned);
        let stored = connection.one("SELECT * FROM planning_state", params![])?;
        Ok(GetPlanStatusResponse { status: Some(PlanStatus { is_running, has_changes, trouble, ..stored }) })
    };
    client.desk.readers.read(read).await
}

pub async fn run_plan(client: &ServiceClient, _: RunPlanRequest) -> Result<RunPlanResponse, Reject> {
    authorise(client, CHANGE)?;
    client.desk.writer.run(|connection| Ok(changes::request_full_plan(connection)?)).await?;
    Ok(RunPlanResponse {})
}

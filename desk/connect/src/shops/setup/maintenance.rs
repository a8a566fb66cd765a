//! The one job of each stored shop: reads its profile and an order, repairs its webhooks, matches its variants, makes the preview, and ends a disconnect.
//!
//! Being one job, these never overlap. It writes nothing to a shop that was never started.

use std::sync::Arc;
use std::time::Duration;

use kit::Desk;
use kit::jobs::{Cause, Job, Next, Queue, Task};
use kit::store::{Connection, StoreError, params};
use stockmesh_desk_core::shop_setup::has_scope;
use stockmesh_office_proto::v1::ShopifySettings;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Backoff, HOUR_MS};

use super::{actions, check, products, webhooks};
use crate::shops::port::{Kind, Shop, ShopError, amazon};
use crate::shops::stored::{self, Account, AccountStatus, Phase};
use crate::shops::{stock, supervisor};

/// Shopify drops a subscription without notice after hours of failed deliveries.
const CHECK_MS: i64 = 10 * 60_000;
/// Age at which all variants are read again.
const SCAN_MS: i64 = HOUR_MS;
const RELEASE_ATTEMPTS: usize = 5;
const SHOPS_AT_ONCE: usize = 4;

fn queue() -> Queue {
    Queue::new("check of shop")
}

pub fn wake(connection: &Connection, name: &str) -> Result<(), StoreError> {
    queue().enqueue(connection, name, &())
}

pub fn is_woken(connection: &Connection, name: &str) -> Result<bool, StoreError> {
    Ok(queue().first(connection, name)?.is_some_and(|job| job.due_ms == Some(0)))
}

pub fn cause((ShopError::Refused(why) | ShopError::Silent(why)): ShopError) -> Cause {
    Cause(why)
}

pub fn worker(desk: &Arc<Desk>) -> Task {
    let (shared, backoff) = (Arc::clone(desk), Backoff::doubling(2_000, 60_000));
    queue().worker(&desk.readers, &desk.writer, SHOPS_AT_ONCE, backoff, move |job, ()| run(Arc::clone(&shared), job))
}

/// Stores a result, unless the job was woken meanwhile: the result may then be of older settings or credentials.
async fn store(desk: &Desk, job: &Job, change: impl FnOnce(&mut Account) + Send + 'static) -> Result<Account, Cause> {
    let job = job.clone();
    let write = move |connection: &Connection| {
        let mut account = actions::find(connection, &job.key)?;
        if !job.is_current(connection)? {
            return Ok(None);
        }
        change(&mut account);
        account.put(connection)?;
        Ok(Some(account))
    };
    desk.writer.run(write).await?.ok_or_else(|| Cause("the shop was changed during its check".to_owned()))
}

async fn run(desk: Arc<Desk>, job: Job) -> Result<Next, Cause> {
    let name = job.key.clone();
    let account = desk.readers.read(move |connection| Ok(stored::get(connection, &name)?)).await?;
    let Some(account) = account.filter(|account| account.state != Phase::Disconnected) else { return Ok(Next::Done) };
    if !account.retired.locations.is_empty() {
        // Its tasks could set stock aside again.
        if supervisor::get(&desk, &account.name).await.is_some() {
            return Ok(Next::At(now_ms() + 500));
        }
        // If the shop can't be reached, the reservations are left to expire: it may still show their units.
        if let Ok((_, link)) = account.open(&desk, &account.retired) {
            for _ in 0..RELEASE_ATTEMPTS {
                let Err(Cause(why)) = stock::release(&desk, &link).await else { break };
                tracing::info!(shop = account.name, why, "set-aside stock was not released");
                tokio::time::sleep(Duration::from_secs(2)).await;
            }
        }
        store(&desk, &job, |account| account.retired = ShopifySettings::default()).await?;
        return Ok(Next::At(0));
    }
    if account.state == Phase::Disconnecting {
        return disconnect(&desk, account).await;
    }
    let outcome = inspect(&desk, &job, &account).await;
    let trouble = outcome.clone().err().map(|Cause(why)| why).unwrap_or_default();
    store(&desk, &job, move |account| account.status.trouble = trouble).await?;
    outcome.map(|()| if account.state == Phase::Active { Next::At(now_ms() + CHECK_MS) } else { Next::Done })
}

/// An outcome with the shop's refusal; empty: there was none.
fn refusal<T: Default>(outcome: Result<T, ShopError>) -> Result<(T, String), Cause> {
    match outcome {
        Ok(value) => Ok((value, String::new())),
        Err(ShopError::Refused(why)) => Ok((T::default(), why)),
        Err(silent) => Err(cause(silent)),
    }
}

/// Takes the way of an order: the list of changes, and a whole order. Returns the number of one that has an address; empty: none has.
async fn read_an_order(shop: &dyn Shop) -> Result<String, ShopError> {
    // A marketplace's adapter gives each change once, and searches for its latest orders in the same way.
    if shop.marketplace().is_none() {
        shop.changed(now_ms(), 0).await?;
    }
    let (mut refused, mut has_read) = (None, false);
    for listed in shop.newest().await? {
        match shop.order(&listed.id).await {
            Ok(Some((placed, _))) if !placed.recipient.lines.is_empty() => return Ok(placed.number),
            Ok(_) => has_read = true,
            // One odd order has its own exception.
            Err(why @ ShopError::Refused(_)) => refused = Some(why),
            Err(silent) => return Err(silent),
        }
    }
    refused.filter(|_| !has_read).map_or(Ok(String::new()), Err)
}

async fn inspect(desk: &Arc<Desk>, job: &Job, account: &Account) -> Result<(), Cause> {
    let (shop, link) = account.open(desk, &account.saved)?;
    let (name, profile) = (&account.name, shop.profile().await.map_err(cause)?);
    let (checked_order, order_trouble) =
        refusal(read_an_order(&*shop).await).map_err(|Cause(why)| Cause(format!("its orders can't be read: {why}")))?;
    let (mut webhook_trouble, mut checkout_trouble) = (String::new(), String::new());
    if account.state == Phase::Active && profile.faults.is_empty() {
        let url = webhooks::url(desk, account);
        let checkout = url.as_deref().filter(|_| account.in_force.reserves_at_checkout);
        checkout_trouble = refusal(shop.direct_checkout(checkout).await)?.1;
        webhook_trouble = refusal(shop.subscribe(&webhooks::path(account), url.as_deref()).await)?.1;
    }
    let answered = move |account: &mut Account| {
        let before = account.status.clone();
        let status = AccountStatus {
            webhook_trouble,
            order_trouble,
            checked_order,
            checkout_trouble,
            uninstalled_ms: 0,
            ..before
        };
        (account.profile, account.status) = (profile, status);
    };
    let account = store(desk, job, answered).await?;
    let reads_products = account.platform != Kind::Shopify || has_scope(&account.profile.scopes, "read_products");
    // Amazon's offers depend on the settings.
    let has_news = account.platform == Kind::Amazon && account.status.previewed != account.revision;
    if reads_products && (has_news || now_ms() - account.status.scanned_ms > SCAN_MS) {
        products::scan(desk, &*shop, name, None).await?;
        // Stored even if settings were saved meanwhile, which is usual during the first scan of a large catalog.
        let name = name.clone();
        let scanned = move |connection: &Connection| {
            let mut account = actions::find(connection, &name)?;
            account.status.scanned_ms = now_ms();
            Ok(account.put(connection)?)
        };
        desk.writer.run(scanned).await?;
    }
    if account.status.previewed != account.revision && check::blockers(&account, &account.saved).is_empty() {
        products::preview(desk, job, &account, &link).await?;
        store(desk, job, |account| account.status.previewed = account.revision).await?;
    }
    Ok(())
}

async fn disconnect(desk: &Arc<Desk>, account: Account) -> Result<Next, Cause> {
    if let (false, Ok((shop, _))) = (account.in_force.locations.is_empty(), account.open(desk, &account.in_force)) {
        // The app may be gone. Shopify drops leftover subscriptions once the desk refuses their deliveries.
        let _ = shop.subscribe(&webhooks::path(&account), None).await;
        let _ = shop.direct_checkout(None).await;
    }
    desk.get::<amazon::Sessions>().forget(&account.domain);
    let forget = move |connection: &Connection| {
        let name = params![account.name];
        connection.execute("DELETE FROM shop_variant WHERE shop = ?1", name)?;
        connection.execute("DELETE FROM shop_change WHERE shop = ?1", name)?;
        if account.started_ms == 0 {
            return Ok(connection.execute("DELETE FROM shop_account WHERE name = ?1", name)?);
        }
        let (in_force, status) = (ShopifySettings::default(), AccountStatus::default());
        Ok(Account { state: Phase::Disconnected, secrets: Vec::new(), in_force, status, ..account }.put(connection)?)
    };
    desk.writer.run(forget).await?;
    Ok(Next::Done)
}

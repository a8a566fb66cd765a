//! The endpoints for shops' webhooks. Each checks the signature, commits a job, and answers: a shop waits only a few seconds.

use std::sync::Arc;

use axum::Router;
use axum::extract::{DefaultBodyLimit, Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::routing::post;
use bytes::Bytes;
use desk_orders::customers;
use desk_orders::orders::shop_sync::tables;
use kit::Desk;
use kit::config::Config;
use kit::intake::{Share, admit_json};
use kit::jobs::{Cause, Next, Queue, Task};
use kit::store::{Connection, Stop, params};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use stockmesh_service::clock::now_ms;
use stockmesh_service::web::problem::status_of;
use stockmesh_types::{Backoff, Principal, PrincipalKind};

use super::actions::{self, Command};
use super::{maintenance, products};
use crate::channels;
use crate::shops::port::Kind;
use crate::shops::port::shopify::webhooks::{Event, event, is_signed};
use crate::shops::stored::{self, Account, Phase, ShopifyConfig};
use crate::shops::{erasure, supervisor};

const MAX_BYTES: usize = 2 * 1024 * 1024;
/// Precision of the time of the last webhook.
const NOTED_MS: i64 = 60_000;
const JOBS_AT_ONCE: usize = 4;

#[derive(Serialize, Deserialize)]
enum Reread {
    Product(String),
    Stock(String),
}

/// Each job has its shop's name.
fn queue() -> Queue<(String, Reread)> {
    Queue::new("webhook of a shop")
}

pub fn path(account: &Account) -> String {
    format!("/hooks/{}/{}", account.platform.word(), account.name)
}

/// `None`: the desk has no public address.
pub fn base_url(desk: &Desk) -> Option<String> {
    let public = || channels::public_url(desk).filter(|url| url.starts_with("https://"));
    Some(desk.config.get::<ShopifyConfig>().url.clone().or_else(public)?.trim_end_matches('/').to_owned())
}

/// `None`: the shop is only polled.
pub fn url(desk: &Desk, account: &Account) -> Option<String> {
    base_url(desk)
        .filter(|_| matches!(account.platform, Kind::Shopify | Kind::WooCommerce))
        .map(|base| base + &path(account))
}

pub fn routes() -> Router<Arc<Desk>> {
    let routes = Router::new().route("/hooks/shopify/{name}", post(from_shopify));
    routes.route("/hooks/woocommerce/{name}", post(from_woocommerce)).layer(DefaultBodyLimit::max(MAX_BYTES))
}

/// The WooCommerce shop that signed a request.
pub async fn signer(desk: &Desk, name: String, headers: &HeaderMap, body: &[u8]) -> Result<Account, StatusCode> {
    let account = desk.readers.read(move |connection| Ok(stored::get(connection, &name)?)).await;
    let signature = headers.get("x-wc-webhook-signature").and_then(|value| value.to_str().ok()).unwrap_or_default();
    let has_signed = |account: &Account| {
        account.platform == Kind::WooCommerce && is_signed(&account.hook_secret(&desk.keys), body, signature)
    };
    account.map_err(|_| StatusCode::SERVICE_UNAVAILABLE)?.filter(has_signed).ok_or(StatusCode::UNAUTHORIZED)
}

/// Admits a signed body to be parsed.
pub async fn admit(body: &[u8]) -> Result<Share, StatusCode> {
    admit_json(body).await.map_err(|reject| status_of(reject.reason))
}

async fn from_woocommerce(
    State(desk): State<Arc<Desk>>,
    Path(name): Path<String>,
    headers: HeaderMap,
    body: Bytes,
) -> Result<(), StatusCode> {
    // A new webhook first posts its id, unsigned.
    if body.starts_with(b"webhook_id=") {
        return Ok(());
    }
    let account = signer(&desk, name, &headers, &body).await?;
    let _share = admit(&body).await?;
    let body: Value = serde_json::from_slice(&body).unwrap_or_default();
    let [id, parent] =
        ["id", "parent_id"].map(|field| body[field].as_u64().filter(|id| *id > 0).map(|id| id.to_string()));
    let events = match (headers.get("x-wc-webhook-resource").map(|value| value.as_bytes()), id) {
        (Some(b"order"), Some(id)) => vec![Event::Order(id)],
        (Some(b"product"), Some(id)) => {
            vec![Event::Product(parent.unwrap_or_else(|| id.clone())), Event::InventoryItem(id)]
        }
        // Refusals would have the webhook switched off.
        _ => Vec::new(),
    };
    commit(desk, account.name, events).await
}

async fn commit(desk: Arc<Desk>, name: String, events: Vec<Event>) -> Result<(), StatusCode> {
    let shared = Arc::clone(&desk);
    let write = move |connection: &Connection| {
        events.into_iter().try_for_each(|event| note(connection, &shared.config, &name, event, now_ms()))
    };
    desk.writer.run(write).await.map_err(|_| StatusCode::SERVICE_UNAVAILABLE)
}

async fn from_shopify(
    State(desk): State<Arc<Desk>>,
    Path(name): Path<String>,
    headers: HeaderMap,
    body: Bytes,
) -> Result<(), StatusCode> {
    let header = |name: &str| headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let accounts = desk.readers.read(|connection| Ok(stored::all(connection)?)).await;
    // Shops that share an app share its one address for privacy requests, so the header chooses among them.
    let accounts = accounts.map_err(|_| StatusCode::SERVICE_UNAVAILABLE)?;
    let is_known = accounts.iter().any(|account| account.name == name);
    let account = accounts
        .into_iter()
        .filter(|account| account.platform == Kind::Shopify)
        .find(|account| is_known && account.domain == header("x-shopify-shop-domain"));
    let account = account.ok_or(StatusCode::UNAUTHORIZED)?;
    let secrets = account.open_secrets(&desk.keys).map_err(|_| StatusCode::UNAUTHORIZED)?;
    let replaced = secrets.replaced.filter(|(_, until_ms)| now_ms() < *until_ms).map(|(secret, _)| secret);
    if !replaced
        .into_iter()
        .chain([secrets.client_secret])
        .any(|one| is_signed(&one, &body, header("x-shopify-hmac-sha256")))
    {
        return Err(StatusCode::UNAUTHORIZED);
    }
    let _share = admit(&body).await?;
    let event = event(header("x-shopify-topic"), &account.domain, &body).ok_or(StatusCode::BAD_REQUEST)?;
    commit(desk, account.name, vec![event]).await
}

pub fn note(connection: &Connection, config: &Config, name: &str, event: Event, now_ms: i64) -> Result<(), Stop> {
    let mut account = actions::find(connection, name)?;
    if now_ms - account.status.webhook_ms > NOTED_MS {
        account.status.webhook_ms = now_ms;
        account.put(connection)?;
    }
    let reread = |id: &str, what| queue().enqueue(connection, &format!("{name} {id}"), &(name.to_owned(), what));
    match event {
        Event::EraseCustomer { orders } => erasure::request(connection, name, &orders)?,
        Event::DataRequest { id, orders } => {
            for order in orders {
                let order = tables::get(connection, name, &order)?.filter(|order| order.state == tables::State::Taken);
                let Some(order) = order else { continue };
                let Some(customer) = customers::of_placed(connection, &order.order_id)? else { continue };
                let sql = "INSERT INTO shop_data_request (shop, id, customer, received_ms, answered) \
                           VALUES (?1, ?2, ?3, ?4, 0) ON CONFLICT DO NOTHING";
                connection.execute(sql, params![name, id, customer, now_ms])?;
            }
        }
        // It may arrive after a new installation. The check clears it then.
        Event::Uninstalled => {
            account.status.uninstalled_ms = now_ms;
            account.put(connection)?;
            maintenance::wake(connection, name)?;
        }
        // It follows an uninstall by two days. A shop that answers has installed the app again.
        Event::EraseShop if !account.status.trouble.is_empty() => {
            let by = Principal { kind: PrincipalKind::System, id: name.to_owned() };
            actions::apply(connection, config, &by, name, Command::Disconnect)?;
        }
        Event::EraseShop | Event::Ignored => {}
        _ if !account.state.is_started() => {}
        Event::Order(id) => tables::recheck(connection, name, &id)?,
        // Resuming reads all products and stock.
        _ if account.state == Phase::Paused => {}
        Event::Product(id) => reread(&id, Reread::Product(id.clone()))?,
        Event::InventoryItem(id) => {
            let sql = "SELECT item FROM shop_variant INDEXED BY shop_variant_by_inventory \
                       WHERE shop = ?1 AND inventory_item_id = ?2 AND item != ''";
            for item in connection.all(sql, params![name, id])? {
                reread(&format!("stock {id}"), Reread::Stock(item))?;
            }
        }
    }
    Ok(())
}

pub fn worker(desk: &Arc<Desk>) -> Task {
    let shared = Arc::clone(desk);
    let run = move |_, (name, what)| reread(Arc::clone(&shared), name, what);
    queue().worker(&desk.readers, &desk.writer, JOBS_AT_ONCE, Backoff::doubling(2_000, 60_000), run)
}

async fn reread(desk: Arc<Desk>, name: String, what: Reread) -> Result<Next, Cause> {
    let shop = supervisor::active(&desk).await?.into_iter().find(|shop| shop.link.name() == name);
    match (shop, what) {
        (Some(shop), Reread::Product(id)) => products::scan(&desk, &*shop.client, &name, Some(&id)).await?,
        (Some(shop), Reread::Stock(item)) => shop.link.touch([item]),
        (None, _) => {}
    }
    Ok(Next::Done)
}

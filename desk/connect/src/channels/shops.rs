//! The queue of products for each shop, and the task that sends them one at a time.
//!
//! A pass over all products tops the queue up a page at a time, so that a changed price never waits behind the whole catalog.

use std::sync::Arc;
use std::time::Duration;

use desk_catalog::prices;
use kit::Desk;
use kit::jobs::{Cause, Pace, Task};
use kit::problems::{GRACE_MS, Problem};
use kit::store::{Connection, Stop, StoreError, audit, columns, from_row, params};
use stockmesh_office_proto::v1::ResendProductsRequest;
use stockmesh_pricing::Market;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Backoff, Currency, Principal, Reason, Reject};

use super::listing::Lister;
use super::public_url;
use crate::shops::port::{CatalogSettings, Listing, ShopError};
use crate::shops::{ShopConnection, matches};

const INTERVAL: Duration = Duration::from_secs(1);
const RETRY: Backoff = Backoff::doubling(2_000, 15_000);
const PAGE: usize = 20;
/// Delays before a refused product is tried again: a shop's internal error looks like a refusal.
const AFTER_REFUSAL_MS: [i64; 3] = [60_000, 600_000, 3_600_000];

pub struct ShopRow {
    pub shop: String,
    terms: String,
    pub sweep_after: Option<String>,
    sweep_ms: i64,
    pub sent_ms: i64,
    pub trouble: String,
    trouble_ms: i64,
}

pub struct Queued {
    pub product_id: String,
    revision: u64,
    refusals: usize,
}

from_row! { ShopRow { shop, terms, sweep_after, sweep_ms, sent_ms, trouble, trouble_ms } }
from_row! { Queued { product_id, revision, refusals } }

pub fn all(connection: &Connection) -> Result<Vec<ShopRow>, StoreError> {
    connection.all("SELECT * FROM channel_shop ORDER BY shop", params![])
}

pub fn get(connection: &Connection, shop: &str) -> Result<Option<ShopRow>, StoreError> {
    connection.optional("SELECT * FROM channel_shop WHERE shop = ?1", params![shop])
}

/// Forgets the shops that get no products any more.
pub fn keep_only(connection: &Connection, names: &[&str]) -> Result<(), StoreError> {
    for gone in all(connection)?.iter().filter(|row| !names.contains(&row.shop.as_str())) {
        connection.execute("DELETE FROM channel_product WHERE shop = ?1", params![gone.shop])?;
        connection.execute("DELETE FROM channel_shop WHERE shop = ?1", params![gone.shop])?;
    }
    Ok(())
}

/// Begins a pass over all products.
pub fn begin_sweep(connection: &Connection, shop: &str, terms: &str, now_ms: i64) -> Result<(), StoreError> {
    let sql = "INSERT INTO channel_shop (shop, terms, sweep_after, sweep_ms, sent_ms, trouble, trouble_ms) \
               VALUES (?1, ?2, '', ?3, 0, '', 0) ON CONFLICT (shop) DO UPDATE SET terms = ?2, sweep_after = '', sweep_ms = ?3";
    connection.execute(sql, params![shop, terms, now_ms])
}

/// Queues the next products of a pass, except those that were sent since it began.
pub fn sweep(connection: &Connection, shop: &str, now_ms: i64) -> Result<(), StoreError> {
    let Some(ShopRow { sweep_after: Some(after), sweep_ms, .. }) = get(connection, shop)? else { return Ok(()) };
    let product_ids = published_after(connection, &after, PAGE)?;
    for product_id in &product_ids {
        let sql = "SELECT 1 FROM channel_product WHERE shop = ?1 AND product_id = ?2 AND time_ms > ?3";
        if !connection.exists(sql, params![shop, product_id, sweep_ms])? {
            enqueue(connection, shop, product_id, now_ms)?;
        }
    }
    connection.update("channel_shop", &["shop"], columns! { shop, sweep_after: product_ids.get(PAGE - 1) })
}

/// Ids of published products, in order.
pub fn published_after(connection: &Connection, after: &str, limit: usize) -> Result<Vec<String>, StoreError> {
    let sql = "SELECT DISTINCT product_id FROM channel_item WHERE product_id > ?1 AND is_removed = 0 \
               ORDER BY product_id LIMIT ?2";
    connection.all(sql, params![after, limit])
}

pub fn enqueue(connection: &Connection, shop: &str, product_id: &str, now_ms: i64) -> Result<(), StoreError> {
    let sql = "INSERT INTO channel_product (shop, product_id, state, revision, due_ms, refusals, problem, time_ms) \
               VALUES (?1, ?2, 'pending', 1, ?3, 0, '', 0) ON CONFLICT (shop, product_id) DO UPDATE \
               SET state = 'pending', revision = channel_product.revision + 1, due_ms = ?3, refusals = 0, problem = ''";
    connection.execute(sql, params![shop, product_id, now_ms])
}

pub fn due(connection: &Connection, shop: &str, now_ms: i64) -> Result<Vec<Queued>, StoreError> {
    let sql = "SELECT product_id, revision, refusals FROM channel_product INDEXED BY channel_product_by_due \
               WHERE shop = ?1 AND due_ms <= ?2 ORDER BY due_ms LIMIT ?3";
    connection.all(sql, params![shop, now_ms, PAGE])
}

pub fn resend(
    connection: &Connection,
    by: &Principal,
    request: &ResendProductsRequest,
    now_ms: i64,
) -> Result<(), Stop> {
    let ResendProductsRequest { shop, product_id } = request;
    let unknown = || Reject::new(Reason::InvalidValue, format!("no shop called {shop:?} gets products")).field("shop");
    let row = get(connection, shop)?.ok_or_else(unknown)?;
    if product_id.is_empty() {
        begin_sweep(connection, shop, &row.terms, now_ms)?;
    } else if connection.exists("SELECT 1 FROM channel_item WHERE product_id = ?1", params![product_id])? {
        enqueue(connection, shop, product_id, now_ms)?;
    } else {
        return Err(Reject::new(Reason::UnknownItem, "no such product is published").field("product_id").into());
    }
    Ok(audit::record(connection, by, "products.resent", format!("{shop} {product_id}").trim_end())?)
}

/// Records an attempt. A product that was queued again meanwhile stays pending.
pub fn settle(
    connection: &Connection,
    shop: &str,
    queued: &Queued,
    listing: &Listing,
    outcome: &Result<(), ShopError>,
    now_ms: i64,
) -> Result<(), StoreError> {
    let Queued { product_id, revision, refusals } = queued;
    if let Err(ShopError::Silent(why)) = outcome {
        // It goes to the back, in case this product alone is too much for the shop.
        connection.update("channel_product", &["shop", "product_id"], columns! { shop, product_id, due_ms: now_ms })?;
        let sql = "UPDATE channel_shop SET trouble_ms = CASE WHEN trouble = '' THEN ?3 ELSE trouble_ms END, trouble = ?2 \
                   WHERE shop = ?1";
        return connection.execute(sql, params![shop, why, now_ms]);
    }
    connection.update("channel_shop", &["shop"], columns! { shop, sent_ms: now_ms, trouble: "" })?;
    if listing.variants.is_empty() {
        let sql = "DELETE FROM channel_product WHERE shop = ?1 AND product_id = ?2 AND revision = ?3";
        return connection.execute(sql, params![shop, product_id, revision]);
    }
    let unpriced: Vec<_> = listing.variants.iter().filter(|one| one.price.is_none() && !one.is_ended).collect();
    let (state, problem, delay_ms, refusals) = match (outcome, unpriced.as_slice()) {
        (Err(ShopError::Refused(why)), _) => ("refused", why.clone(), AFTER_REFUSAL_MS.get(*refusals), refusals + 1),
        (_, []) => ("current", String::new(), None, 0),
        (_, [first, rest @ ..]) => {
            let others = if rest.is_empty() { String::new() } else { format!(" and {} more", rest.len()) };
            ("unpriced", format!("no price by the piece in {} for {}{others}", listing.currency, first.sku), None, 0)
        }
    };
    let due_ms = delay_ms.map(|delay_ms| now_ms + delay_ms);
    let row = columns! { shop, product_id, revision, state, problem, refusals, due_ms, time_ms: now_ms };
    connection.update("channel_product", &["shop", "product_id", "revision"], row)
}

/// For each shop: its refusals, and a lasting failure to reach it.
pub fn problems(connection: &Connection, now_ms: i64) -> Result<Vec<Problem>, StoreError> {
    let mut found = Vec::new();
    for ShopRow { shop, trouble, trouble_ms, .. } in all(connection)? {
        if !trouble.is_empty() && now_ms - trouble_ms >= GRACE_MS {
            let text = format!("products and prices do not reach shop {shop}: {trouble}");
            found.push(Problem::delivery(format!("products for shop {shop}"), text, trouble_ms));
        }
        let sql = "SELECT product_id, problem, time_ms FROM channel_product INDEXED BY channel_product_by_state \
                   WHERE state = 'refused' AND shop = ?1 ORDER BY product_id LIMIT 1";
        found.extend(connection.optional_with(sql, params![shop], |row| {
            let (product_id, problem): (String, String) = (row.get("product_id")?, row.get("problem")?);
            let text = format!("shop {shop} refused {product_id}: {problem}. Channels lists all its refusals");
            Ok(Problem::delivery(format!("refusals of shop {shop}"), text, row.get("time_ms")?))
        })?);
    }
    Ok(found)
}

/// A price that a stored shop would get.
pub struct ProductChange {
    pub item: String,
    /// `None`: the variant would be created.
    pub before: Option<String>,
    pub after: String,
}

/// The changes to a page of products, by the shop's matches, and the start of the next page. Writes nothing.
pub async fn preview(
    desk: &Desk,
    shop: &ShopConnection,
    after: &str,
) -> Result<(Vec<ProductChange>, Option<String>), Cause> {
    let Some(settings) = shop.catalog() else { return Ok((Vec::new(), None)) };
    let (currency, day) = (Currency::entered(&settings.currency)?, prices::today(desk));
    let [name, channel, after] = [shop.name(), shop.channel(), after].map(str::to_owned);
    let read = move |connection: &Connection| {
        let lister = Lister::new(connection, Market { channel: &channel, currency, day }, None)?;
        let (product_ids, mut changes) = (published_after(connection, &after, PAGE)?, Vec::new());
        for product_id in &product_ids {
            for listed in lister.listing(product_id)?.variants {
                let stored = matches::of_item(connection, &name, &listed.sku)?;
                let price = stored.as_ref().map_or_else(|| listed.unit_price(), |stored| listed.new_price(stored));
                changes.extend(price.map(|after| ProductChange {
                    item: listed.sku,
                    before: stored.map(|stored| stored.price),
                    after,
                }));
            }
        }
        Ok((changes, product_ids.get(PAGE - 1).cloned()))
    };
    Ok(desk.readers.read(read).await?)
}

struct Sender {
    desk: Arc<Desk>,
    shop: Arc<ShopConnection>,
    settings: CatalogSettings,
}

/// The task of a shop; `None`: it keeps its own catalog.
pub fn task(desk: &Arc<Desk>, shop: &Arc<ShopConnection>) -> Option<Task> {
    let sender = Sender { desk: Arc::clone(desk), shop: Arc::clone(shop), settings: shop.catalog()?.clone() };
    let name = format!("products of shop {}", shop.name());
    Some(Task::periodic(name, INTERVAL, sender, |sender| Box::pin(sender.step())).backoff(RETRY))
}

impl Sender {
    async fn step(&self) -> Result<Pace, Cause> {
        let Self { desk, shop, settings } = self;
        let name = shop.name().to_owned();
        let read = move |connection: &Connection| Ok((get(connection, &name)?, due(connection, &name, now_ms())?));
        let (row, queue) = desk.readers.read(read).await?;
        let name = shop.name().to_owned();
        let named = [&settings.sales_channel, &settings.shipping_profile, &public_url(desk)].map(Clone::clone);
        let terms =
            format!("{} {} {}", shop.channel(), settings.currency, named.map(Option::unwrap_or_default).join(" "));
        let Some(row) = row.filter(|row| row.terms == terms) else {
            desk.writer.run(move |connection| Ok(begin_sweep(connection, &name, &terms, now_ms())?)).await?;
            return Ok(Pace::Now);
        };
        let has_work = row.sweep_after.is_some() || !queue.is_empty();
        if row.sweep_after.is_some() && queue.len() < PAGE {
            desk.writer.run(move |connection| Ok(sweep(connection, &name, now_ms())?)).await?;
        }
        for queued in queue {
            self.send(queued).await?;
        }
        Ok(Pace::now_or_idle(has_work))
    }

    async fn send(&self, queued: Queued) -> Result<(), Cause> {
        let Self { desk, shop, settings } = self;
        let (currency, day, url) = (Currency::entered(&settings.currency)?, prices::today(desk), public_url(desk));
        let (channel, product_id) = (shop.channel().to_owned(), queued.product_id.clone());
        let read = move |connection: &Connection| {
            let market = Market { channel: &channel, currency, day };
            Ok(Lister::new(connection, market, url.as_deref())?.listing(&product_id)?)
        };
        let listing = desk.readers.read(read).await?;
        let outcome = shop.put_product(&listing, settings).await;
        let (name, stored) = (shop.name().to_owned(), outcome.clone());
        desk.writer.run(move |connection| Ok(settle(connection, &name, &queued, &listing, &stored, now_ms())?)).await?;
        match outcome {
            Err(ShopError::Silent(why)) => Err(Cause(why)),
            Ok(()) | Err(ShopError::Refused(_)) => Ok(()),
        }
    }
}

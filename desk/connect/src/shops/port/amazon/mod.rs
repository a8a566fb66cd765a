//! The adapter for Amazon's Selling Partner API.
//!
//! Amazon lists a sale minutes late, allows one search of orders every three minutes, and applies an accepted change some time later. So the adapter
//! keeps the open orders in memory ([`book`]), and follows each level to tell sales from its own writes ([`level`]).

mod amounts;
mod book;
mod client;
mod confirmation;
mod level;
mod limiter;
mod objects;
mod offers;
mod order;
mod reports;
mod search;
mod stock;
#[cfg(test)]
mod tests;
mod warehouses;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use desk_orders::orders::shop_sync::tables::Changed;
use kit::Desk;
use kit::http::{Proxy, TrustError, is_secured};
use serde::Deserialize;
use stockmesh_desk_core::shops::{InShop, News};
use stockmesh_office_proto::v1::{MarketplaceSettings, ShopifySettings};
use stockmesh_proto::convert::money_text;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{BusinessDate, LogTime, Reason, Reject};

use super::marketplace::Marketplace;
use super::{CatalogSettings, Inventory, Listing, Placed, Shop, ShopError, State};
use crate::shops::matches::Matches;
use crate::shops::stored::{Account, Secrets, ShopifyConfig};
use client::Client;

/// Each region of the API, with its name.
pub const REGIONS: [(&str, &str); 3] =
    [("eu", "Europe, Middle East and India"), ("na", "The Americas"), ("fe", "Japan, Australia and Singapore")];
const MAX_SELLER_ID: usize = 32;
/// Days of warning before the client secret expires.
const NOTICE_DAYS: i64 = 30;

/// The table `[amazon]` of the settings file.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct AmazonConfig {
    /// The longest that Amazon takes to list a sale, or to apply a level.
    pub delay_seconds: u32,
    /// A test double on this machine, which gets all calls instead of Amazon.
    pub redirect: Option<String>,
    /// Addresses of the node that stands for Amazon's warehouses. Empty: `stockmesh up` runs it on this machine.
    pub fba_address: Vec<String>,
}

impl Default for AmazonConfig {
    fn default() -> Self {
        Self { delay_seconds: 300, redirect: None, fba_address: Vec::new() }
    }
}

impl AmazonConfig {
    pub fn check(&self) -> Result<(), Reject> {
        let (field, message) = if !(1..=1_800).contains(&self.delay_seconds) {
            ("delay_seconds", "the delay is 1 to 1,800 seconds")
        } else if self.redirect.as_deref().is_some_and(|url| !url.starts_with("http://") || !is_secured(url)) {
            ("redirect", "calls can be redirected only to this machine, such as http://127.0.0.1:9000")
        } else {
            return Ok(());
        };
        Err(Reject::new(Reason::InvalidValue, message).field(field))
    }
}

/// The stored address of a seller's account: `REGION/SELLER`.
pub fn address(region: &str, seller_id: &str) -> Result<String, Reject> {
    let (invalid, seller_id) = (|message| Reject::new(Reason::InvalidValue, message), seller_id.trim().to_uppercase());
    if REGIONS.iter().all(|(known, _)| *known != region) {
        return Err(invalid("the regions are eu, na and fe").field("region"));
    }
    if !(1..=MAX_SELLER_ID).contains(&seller_id.len()) || !seller_id.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        return Err(
            invalid("copy the merchant token from Seller Central: it has letters and digits").field("seller_id")
        );
    }
    Ok(format!("{region}/{seller_id}"))
}

/// A stored address in words.
pub fn address_in_words(address: &str) -> String {
    let (region, seller_id) = address.split_once('/').unwrap_or_default();
    let name = REGIONS.iter().find(|(known, _)| *known == region).map_or(region, |(_, name)| name);
    format!("seller {seller_id} ({name})")
}

/// The warning of a client secret that is about to expire, or has.
pub fn expiry_warning(expiry_date: &str, now_ms: i64) -> Option<String> {
    let days = BusinessDate::parse(expiry_date).ok()?.days() - LogTime(now_ms).date().days();
    let when = match days {
        ..0 => "has expired".to_owned(),
        0 => "expires today".to_owned(),
        1 => "expires tomorrow".to_owned(),
        2..=NOTICE_DAYS => format!("expires in {days} days"),
        _ => return None,
    };
    Some(format!(
        "the app's client secret {when}, and no order arrives without it: rotate it at Amazon, and replace the credentials here"
    ))
}

/// The state that all clients of one account share. Its check and its preview have clients of their own, but count against the same rate limits.
#[derive(Default)]
struct Session {
    limits: limiter::Limits,
    /// The search that has more pages. Its lock keeps searches apart.
    search: tokio::sync::Mutex<Option<book::Search>>,
    book: Mutex<book::Book>,
    /// By seller SKU.
    levels: Mutex<BTreeMap<String, level::Level>>,
}

/// By the address of the account.
#[derive(Default)]
pub struct Sessions(Mutex<BTreeMap<String, Arc<Session>>>);

impl Sessions {
    /// Drops an account's orders, with their addresses, from memory.
    pub fn forget(&self, address: &str) {
        lock(&self.0).remove(address);
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

pub struct Amazon {
    client: Client,
    session: Arc<Session>,
    matches: Matches,
    seller_id: String,
    /// Ids of the chosen marketplaces.
    marketplaces: Vec<String>,
    /// Marketplaces whose offers are matched: first those in force, then those that wait for their preview.
    matched_marketplaces: Vec<String>,
    settings: MarketplaceSettings,
    /// The business's own currency, and then that of the prices that Amazon gets.
    home_currency: String,
    price_currency: String,
    secret_expiry_date: String,
    delay_ms: i64,
    started_ms: i64,
    /// Seller SKUs that the running scan has found. One may be listed in several marketplaces.
    scanned: Mutex<BTreeSet<String>>,
}

impl Amazon {
    pub fn open(
        desk: &Desk,
        account: &Account,
        chosen: &ShopifySettings,
        secrets: Secrets,
    ) -> Result<Self, TrustError> {
        let (region, seller_id) = account.domain.split_once('/').unwrap_or_default();
        let AmazonConfig { delay_seconds, redirect, .. } = desk.config.get::<AmazonConfig>().clone();
        let proxy: Option<Proxy> = desk.config.get::<ShopifyConfig>().proxy.clone();
        let session = Arc::clone(lock(&desk.get::<Sessions>().0).entry(account.domain.clone()).or_default());
        let ids = |of: &ShopifySettings| Vec::from_iter(of.locations.iter().map(|one| one.id.clone()));
        let in_force = ids(&account.in_force);
        let waiting = ids(&account.saved).into_iter().filter(|id| !in_force.contains(id));
        Ok(Self {
            secret_expiry_date: secrets.expiry_date.clone(),
            client: Client::open(region, secrets, redirect, proxy, Arc::clone(&session))?,
            session,
            matches: account.matches(desk),
            seller_id: seller_id.to_owned(),
            marketplaces: ids(chosen),
            matched_marketplaces: in_force.iter().cloned().chain(waiting).collect(),
            settings: chosen.marketplace.clone().unwrap_or_default(),
            home_currency: desk.locale().currency().to_owned(),
            price_currency: account.profile.currency_code.clone(),
            delay_ms: i64::from(delay_seconds) * 1_000,
            scanned: Mutex::default(),
            started_ms: account.started_ms,
        })
    }

    fn book(&self) -> MutexGuard<'_, book::Book> {
        lock(&self.session.book)
    }

    /// The SKU here that a seller SKU stands for.
    fn sku_of<'a>(&'a self, seller_sku: &'a str) -> &'a str {
        self.settings.offers.iter().find(|one| one.seller_sku == seller_sku).map_or(seller_sku, |one| &one.sku)
    }
}

#[tonic::async_trait]
impl Shop for Amazon {
    /// Amazon pages by a token and in no stated order, so the adapter keeps its own place.
    async fn changed(&self, since_ms: i64, _: usize) -> Result<(Vec<Changed>, bool), ShopError> {
        self.changes(since_ms).await
    }

    async fn newest(&self) -> Result<Vec<Changed>, ShopError> {
        self.latest_orders().await
    }

    async fn order(&self, id: &str) -> Result<Option<(Placed, InShop)>, ShopError> {
        let Some(order) = self.read_order(id).await? else { return Ok(None) };
        let converted = order::convert(&order, &self.marketplaces, now_ms());
        // An address that the app may see later is no change that a search would list.
        let (mut placed, shop) = converted.inspect_err(|_| self.book().doubt(id)).map_err(ShopError::Refused)?;
        let since_ms = self.started_ms.max(self.settings.warehouse_since_time_ms);
        if order.is_fba() && (self.settings.warehouse_site.is_empty() || placed.placed_ms < since_ms) {
            placed.state = State::Over;
            placed.marketplace.get_or_insert_default().sold_ms = None;
        }
        for goods in &mut placed.goods {
            goods.item = self.matches.item_of(&goods.item, self.sku_of(&goods.item)).await?;
        }
        Ok(Some((placed, shop)))
    }

    /// Amazon has no call that cancels or refunds, so a person is asked to.
    async fn tell(&self, id: &str, _: &InShop, news: &News) -> Result<(), ShopError> {
        let Some(order) = self.read_order(id).await? else { return Ok(()) };
        Err(ShopError::Refused(match news {
            News::Shipped(parcel) => return self.confirm(&order, parcel).await,
            News::Ready => return Ok(()),
            News::Cancelled => "it is cancelled here: cancel it in Seller Central too".to_owned(),
            News::Reduced(_) => {
                "some of its units are cancelled here: cancel or refund them in Seller Central, and close this"
                    .to_owned()
            }
            News::Refunded { minor, .. } => format!(
                "a refund of {} is granted here: pay it in Seller Central unless Amazon has, and close this",
                money_text(*minor, order.currency_code())
            ),
        }))
    }

    fn warning(&self, now_ms: i64) -> Option<String> {
        expiry_warning(&self.secret_expiry_date, now_ms)
    }

    fn inventory(&self) -> Option<&dyn Inventory> {
        Some(self)
    }

    fn marketplace(&self) -> Option<&dyn Marketplace> {
        Some(self)
    }

    async fn put_product(&self, listing: &Listing, _: &CatalogSettings) -> Result<(), ShopError> {
        self.send_prices(listing).await
    }

    fn made(&self, _: &str) -> bool {
        false
    }
}

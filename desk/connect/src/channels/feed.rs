//! Product feeds in Google Merchant's RSS format, and the pictures of published products. Both are served without sign-in.
//!
//! A feed is streamed a page at a time. A failure breaks the connection, so that nobody takes a part for the whole.

use kit::restore_log::{self, Entry};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use desk_catalog::{items, prices};
use futures::{StreamExt as _, stream};
use kit::Desk;
use kit::keys::hex;
use kit::store::{Connection, Stop, StoreError, audit, columns, from_row, params};
use kit::web::request::encoded;
use kit::web::service_client::refusal;
use maud::html;
use ring::digest::{SHA256, digest};
use stockmesh_desk_core::tax_classes::ClassRates;
use stockmesh_desk_core::usual_rates;
use stockmesh_office_proto::v1::SetProductFeedRequest;
use stockmesh_pricing::Market;
use stockmesh_pricing::price::check_channel;
use stockmesh_proto::common::v1::{StockKey, TaxRegime};
use stockmesh_proto::coordinator::v1::availability_stream_service_client::AvailabilityStreamServiceClient;
use stockmesh_proto::coordinator::v1::{BatchGetAvailabilityRequest, TaxRateTable};
use stockmesh_service::clock::now_ms;
use stockmesh_types::money::tax_of;
use stockmesh_types::{BusinessDate, Currency, Money, Principal, Reason, Reject};

use super::listing::{Lister, PICTURES};
use super::public_url;
use super::shops::published_after;
use crate::shops::port::{ListedVariant, Listing};

const FEEDS: &str = "/public/products";
pub const MAX_LINK: usize = 500;
const MAX_REQUEST_ID: usize = 64;
/// Google's limit for `id` and `item_group_id`.
const MAX_ID: usize = 50;
const PAGE_PRODUCTS: usize = 200;
const STOCK_KEYS: usize = 5_000;
const HEAD: &str = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<rss version=\"2.0\" xmlns:g=\"http://base.google.com/ns/1.0\">\n<channel>";

#[derive(Clone)]
pub struct Feed {
    pub channel: String,
    pub currency: String,
    pub link: String,
    salt: String,
    pub items: u64,
    pub fetched_ms: i64,
}

from_row! { Feed { channel, currency, link, salt, items, fetched_ms } }

/// The desk's public address, or else the one that it listens on.
fn base_url(desk: &Desk) -> String {
    let own = || {
        let pages = desk.config.pages.as_ref()?;
        Some(format!("{}://{}", if pages.cert.is_some() { "https" } else { "http" }, pages.listen))
    };
    public_url(desk).or_else(own).unwrap_or_default()
}

impl Feed {
    fn secret(&self, desk: &Desk) -> String {
        hex(&desk.keys.secret(&format!("product feed {} {} {}", self.channel, self.currency, self.salt)))
    }

    pub fn url(&self, desk: &Desk) -> String {
        format!("{}{FEEDS}/{}", base_url(desk), self.secret(desk))
    }
}

pub fn all(connection: &Connection) -> Result<Vec<Feed>, StoreError> {
    connection.all("SELECT * FROM channel_feed ORDER BY channel, currency", params![])
}

/// Kind of a revoked address in the restore log: channel, currency, and the new salt unless the feed was removed.
const REVOKED: &str = "product feed";

pub fn replay(connection: &Connection, entry: &Entry) -> Result<(), StoreError> {
    let Some((channel, currency, salt)) = entry.of::<(String, String, String)>(REVOKED) else { return Ok(()) };
    if salt.is_empty() {
        return connection
            .execute("DELETE FROM channel_feed WHERE channel = ?1 AND currency = ?2", params![channel, currency]);
    }
    connection.update("channel_feed", &["channel", "currency"], columns! { channel, currency, salt })
}

/// Creates or changes a feed; `None`: it was removed.
pub fn set(connection: &Connection, by: &Principal, request: SetProductFeedRequest) -> Result<Option<Feed>, Stop> {
    let SetProductFeedRequest { request_id, channel, currency_code, link, renew, remove } = request;
    let wrong = |field: &str, message: &str| Stop::from(Reject::new(Reason::InvalidValue, message).field(field));
    if request_id.is_empty() || request_id.len() > MAX_REQUEST_ID {
        return Err(wrong("request_id", "a request id has 1 to 64 characters"));
    }
    if channel.is_empty() {
        return Err(wrong("channel", "name the sales channel"));
    }
    check_channel(&channel)?;
    let currency = Currency::entered(&currency_code).map_err(|reject| reject.field("currency_code"))?.code().to_owned();
    let subject = format!("{channel} {currency}");
    if remove {
        let sql = "DELETE FROM channel_feed WHERE channel = ?1 AND currency = ?2";
        if connection.execute_count(sql, params![channel, currency])? > 0 {
            audit::record(connection, by, "product_feed.removed", &subject)?;
            restore_log::record(connection, REVOKED, &(channel, currency, ""))?;
        }
        return Ok(None);
    }
    let known = all(connection)?.into_iter().find(|feed| feed.channel == channel && feed.currency == currency);
    let salt = request_id.clone();
    let mut feed = known.unwrap_or(Feed { channel, currency, link: String::new(), salt, items: 0, fetched_ms: 0 });
    if !link.is_empty() {
        feed.link = link;
    }
    if renew {
        feed.salt = request_id;
        restore_log::record(connection, REVOKED, &(&feed.channel, &feed.currency, &feed.salt))?;
    }
    let Feed { channel, currency, link, salt, items, fetched_ms } = &feed;
    let is_address =
        (link.starts_with("https://") || link.starts_with("http://")) && !link.contains(char::is_whitespace);
    if !is_address
        || link.len() > MAX_LINK
        || !["{handle}", "{product}", "{sku}"].iter().any(|name| link.contains(name))
    {
        return Err(wrong(
            "link",
            "write it like https://shop.example/products/{handle}, with {handle}, {product} or {sku}",
        ));
    }
    connection.upsert(
        "channel_feed",
        &["channel", "currency"],
        columns! { channel, currency, link, salt, items, fetched_ms },
    )?;
    audit::record(connection, by, if renew { "product_feed.renewed" } else { "product_feed.set" }, &subject)?;
    Ok(Some(feed))
}

/// Appends an element of at most `limit` characters, unless it would be empty.
fn element(xml: &mut String, name: &str, text: &str, limit: usize) {
    // XML can't carry these, not even escaped.
    let is_allowed =
        |letter: &char| *letter == '\n' || !(letter.is_control() || matches!(*letter, '\u{fffe}' | '\u{ffff}'));
    let text: String =
        text.chars().map(|letter| if letter == '\t' { ' ' } else { letter }).filter(is_allowed).take(limit).collect();
    if !text.is_empty() {
        xml.push_str(&format!("<{name}>{}</{name}>", html! { (text) }.into_string()));
    }
}

/// An id that Google takes. A longer one keeps its beginning, and ends in its hash, so it stays unique and never changes.
fn short_id(id: &str) -> String {
    if id.chars().count() <= MAX_ID {
        return id.to_owned();
    }
    let hash = hex(&digest(&SHA256, id.as_bytes()).as_ref()[..8]);
    id.chars().take(MAX_ID - hash.len() - 1).chain(['-']).chain(hash.chars()).collect()
}

/// The VAT that a feed's shoppers pay: that of the company's country, or of the first country with the feed's currency. Where a sales tax is added
/// at the checkout, Google wants prices without it.
pub fn vat_rates(table: &TaxRateTable, home: &str, currency: Currency, day: BusinessDate) -> ClassRates {
    let levying = table.rows.iter().filter(|row| row.regime() != TaxRegime::SalesTax && row.country_code != "CA");
    let countries = Vec::from_iter(levying.map(|row| row.country_code.as_str()));
    // The currency of a country without usual rates is not known: it is taken to be the company's own.
    let pays =
        |code: &&str| usual_rates::country(code).map_or(*code == home, |usual| usual.currency_code == currency.code());
    let own = countries.iter().copied().filter(|code| *code == home);
    ClassRates::new(table, own.chain(countries.iter().copied()).find(pays).unwrap_or_default(), day)
}

/// Adds VAT to a price that lacks it.
pub fn add_vat(variant: &mut ListedVariant, rates: &ClassRates) -> Result<(), Reject> {
    let rate_ppm = rates.rate_of(&variant.tax_class).or_else(|| rates.rate_of("")).unwrap_or(0);
    for step in variant.price.iter_mut().filter(|price| !price.taxes_inside).flat_map(|price| &mut price.steps) {
        step.each_minor += tax_of(step.each_minor, rate_ppm)?;
    }
    Ok(())
}

/// A variant's entry; `None`: it is not on sale.
pub fn entry(link: &str, listing: &Listing, variant: &ListedVariant, is_in_stock: bool) -> Option<String> {
    let price = Money { currency: listing.currency, minor: variant.price.as_ref()?.each_minor(1) };
    let option = |names: &[&str]| {
        let found = variant.options.iter().find(|(name, _)| names.contains(&name.to_lowercase().as_str()));
        found.map(|(_, value)| value.clone()).unwrap_or_default()
    };
    let link = link
        .replace("{handle}", &listing.handle())
        .replace("{product}", &encoded(&listing.product_id))
        .replace("{sku}", &encoded(&variant.sku));
    let description = if listing.description.is_empty() { &variant.name } else { &listing.description };
    let weight = if variant.weight_grams == 0 { String::new() } else { format!("{} g", variant.weight_grams) };
    let mut xml = String::from("<item>");
    let mut add = |name: &str, text: &str, limit: usize| element(&mut xml, name, text, limit);
    add("g:id", &short_id(&variant.sku), usize::MAX);
    add("g:item_group_id", &short_id(if variant.options.is_empty() { "" } else { &listing.product_id }), usize::MAX);
    add("g:title", &variant.name, 150);
    add("g:description", description, 5_000);
    add("g:link", &link, usize::MAX);
    add("g:image_link", &variant.picture, usize::MAX);
    for picture in listing.pictures.iter().filter(|picture| **picture != variant.picture).take(10) {
        add("g:additional_image_link", picture, usize::MAX);
    }
    add("g:price", &price.to_string(), usize::MAX);
    add("g:availability", if is_in_stock { "in_stock" } else { "out_of_stock" }, usize::MAX);
    add("g:condition", "new", usize::MAX);
    add("g:brand", &listing.brand, 70);
    add("g:gtin", &variant.barcode, usize::MAX);
    add("g:identifier_exists", if variant.barcode.is_empty() && listing.brand.is_empty() { "no" } else { "" }, 2);
    add("g:product_type", &listing.category, 750);
    add("g:size", &option(&["size"]), 100);
    add("g:color", &option(&["colour", "color"]), 100);
    add("g:shipping_weight", &weight, usize::MAX);
    Some(xml + "</item>\n")
}

/// One download of a feed.
struct Download {
    desk: Arc<Desk>,
    feed: Feed,
    /// Last product written; `None`: the feed is complete.
    after: Option<String>,
    items: u64,
}

impl Download {
    async fn availability(&self, skus: BTreeSet<String>) -> Result<BTreeMap<String, i64>, Reject> {
        let (skus, mut units) = (Vec::from_iter(skus), BTreeMap::new());
        for skus in skus.chunks(STOCK_KEYS) {
            let stock_keys = skus.iter().map(|item| StockKey { item: item.clone(), ..StockKey::default() }).collect();
            let request =
                &BatchGetAvailabilityRequest { stock_keys, max_staleness_ms: 0, channel: self.feed.channel.clone() };
            let ask = |channel| async move {
                AvailabilityStreamServiceClient::new(channel).batch_get_availability(request.clone()).await
            };
            let known = self.desk.coordinator.call(ask).await.map_err(|status| refusal(&status))?;
            units.extend(skus.iter().cloned().zip(known.available_to_fulfill));
        }
        Ok(units)
    }

    /// The next page; `None`: there is none.
    async fn page(&mut self) -> Result<Option<String>, Reject> {
        let Some(after) = self.after.take() else { return Ok(None) };
        let (currency, day) = (Currency::entered(&self.feed.currency)?, prices::today(&self.desk));
        let (channel, url) = (self.feed.channel.clone(), base_url(&self.desk));
        let read = move |connection: &Connection| {
            let lister = Lister::new(connection, Market { channel: &channel, currency, day }, Some(url.as_str()))?;
            let (mut listings, mut needs) = (Vec::new(), BTreeMap::new());
            for product_id in published_after(connection, &after, PAGE_PRODUCTS)? {
                let listing = lister.listing(&product_id)?;
                for ListedVariant { sku, .. } in &listing.variants {
                    let parts = items::parts(connection, sku)?;
                    needs.insert(sku.clone(), if parts.is_empty() { vec![(sku.clone(), 1)] } else { parts });
                }
                listings.push(listing);
            }
            Ok((listings, needs))
        };
        let (mut listings, needs): (Vec<Listing>, BTreeMap<String, Vec<_>>) = self.desk.readers.read(read).await?;
        let is_untaxed = |variant: &ListedVariant| variant.price.as_ref().is_some_and(|price| !price.taxes_inside);
        if listings.iter().any(|listing| listing.variants.iter().any(is_untaxed)) {
            let table = items::tax_table(&self.desk).await?;
            let rates = vat_rates(&table, &items::tax_country(&self.desk, &table).await?, currency, day);
            listings
                .iter_mut()
                .flat_map(|listing| &mut listing.variants)
                .try_for_each(|variant| add_vat(variant, &rates))?;
        }
        let skus: BTreeSet<String> = needs.values().flatten().map(|(item, _)| item.clone()).collect();
        let units = self.availability(skus).await?;
        let mut xml = String::new();
        for listing in &listings {
            for variant in &listing.variants {
                let is_in_stock = needs[&variant.sku].iter().all(|(item, needed)| units.get(item) >= Some(needed));
                if let Some(entry) = entry(&self.feed.link, listing, variant, is_in_stock) {
                    xml.push_str(&entry);
                    self.items += 1;
                }
            }
        }
        self.after = listings.get(PAGE_PRODUCTS - 1).map(|last| last.product_id.clone());
        if self.after.is_none() {
            let (channel, currency, items) = (self.feed.channel.clone(), self.feed.currency.clone(), self.items);
            let record = move |connection: &Connection| {
                let sql = "UPDATE channel_feed SET items = ?3, fetched_ms = ?4 WHERE channel = ?1 AND currency = ?2";
                Ok(connection.execute(sql, params![channel, currency, items, now_ms()])?)
            };
            self.desk.writer.run(record).await?;
            xml.push_str("</channel>\n</rss>\n");
        }
        Ok(Some(xml))
    }
}

pub fn routes(desk: &Arc<Desk>) -> Router {
    Router::new()
        .route(&format!("{FEEDS}/{{secret}}"), get(download))
        .route(&format!("{PICTURES}/{{picture_id}}"), get(picture))
        .with_state(Arc::clone(desk))
}

fn unavailable(_: Reject) -> StatusCode {
    StatusCode::SERVICE_UNAVAILABLE
}

async fn download(State(desk): State<Arc<Desk>>, Path(secret): Path<String>) -> Result<Response, StatusCode> {
    let feeds = desk.readers.read(|connection| Ok(all(connection)?)).await.map_err(unavailable)?;
    // Hashes are compared, so that the time taken tells nothing of a secret.
    let hash = |text: &str| digest(&SHA256, text.as_bytes()).as_ref().to_vec();
    let feed =
        feeds.into_iter().find(|feed| hash(&feed.secret(&desk)) == hash(&secret)).ok_or(StatusCode::NOT_FOUND)?;
    let mut start = HEAD.to_owned();
    element(&mut start, "title", &format!("Products of {}", feed.channel), usize::MAX);
    element(&mut start, "link", feed.link.split('{').next().unwrap_or_default(), usize::MAX);
    element(&mut start, "description", &format!("Prices in {}", feed.currency), usize::MAX);
    let mut download = Download { desk, feed, after: Some(String::new()), items: 0 };
    start.push_str(&download.page().await.map_err(unavailable)?.unwrap_or_default());
    let rest = stream::try_unfold(download, |mut download| async move {
        let page = download.page().await.map_err(|reject| std::io::Error::other(reject.message))?;
        Ok::<_, std::io::Error>(page.map(|page| (page, download)))
    });
    let body = Body::from_stream(stream::iter([Ok::<_, std::io::Error>(start)]).chain(rest));
    Ok(([("content-type", "application/xml; charset=utf-8")], body).into_response())
}

async fn picture(State(desk): State<Arc<Desk>>, Path(picture_id): Path<String>) -> Result<Response, StatusCode> {
    let read = move |connection: &Connection| {
        let is_published =
            connection.exists("SELECT 1 FROM channel_picture WHERE picture_id = ?1", params![picture_id])?;
        Ok(if is_published { items::picture(connection, &picture_id)? } else { None })
    };
    let picture = desk.readers.read(read).await.map_err(unavailable)?.ok_or(StatusCode::NOT_FOUND)?;
    let headers =
        [("content-type", picture.media_type), ("cache-control", "public, max-age=31536000, immutable".to_owned())];
    Ok((headers, picture.content).into_response())
}

//! Reads an account's marketplaces and offers, and changes the prices of offers. It creates none.
//!
//! A stored variant has the seller SKU as its id, the first marketplace that lists it as its product, and Amazon's product type as its inventory item.

use axum::http::Method;
use kit::web::request::encoded;
use serde_json::{Value, json};
use stockmesh_service::moment;

use super::super::setup::{Location, Profile, Setup};
use super::super::{Listing, ShopError, excerpt};
use super::client::path;
use super::limiter::Operation;
use super::objects::{Offer, OfferPage, Participations, Summary};
use super::{Amazon, lock};
use crate::shops::matches::Variant;

/// The fulfilment channel of offers that the seller ships.
pub const SELLER_CHANNEL: &str = "DEFAULT";
const LISTINGS: &str = "/listings/2021-08-01/items";
/// Amazon's limit of a page, and of the SKUs of one request.
const PAGE: usize = 20;
/// Amazon pages through no more results than these.
const MAX_RESULTS: usize = 1_000;
/// Currencies of the marketplaces whose prices exclude tax.
const WITHOUT_TAX: [&str; 2] = ["USD", "CAD"];

fn entries(attribute: &Value) -> impl Iterator<Item = &Value> {
    attribute.as_array().into_iter().flatten()
}

impl Offer {
    fn summary(&self) -> Summary {
        self.summaries.first().cloned().unwrap_or_default()
    }

    /// `None`: the desk must leave it alone. A quantity would turn an offer that Amazon fulfils into one that the seller has to ship.
    pub(super) fn quantity(&self) -> Option<i64> {
        let submitted = entries(&self.attributes["fulfillment_availability"])
            .filter_map(|one| one["fulfillment_channel_code"].as_str());
        let mut channels =
            self.fulfillment_availability.iter().map(|one| one.fulfillment_channel_code.as_str()).chain(submitted);
        let is_new = matches!(self.summary().condition_type.as_str(), "" | "new_new");
        // A request lists SKUs between commas.
        let is_ours = channels.all(|code| code == SELLER_CHANNEL) && is_new && !self.sku.contains(',');
        self.fulfillment_availability.first().filter(|_| is_ours).map(|one| one.quantity.max(0))
    }

    /// The consumers' price, if it is in this currency.
    fn price(&self, currency_code: &str) -> Option<String> {
        let offer =
            self.offers.iter().find(|one| one.offer_type == "B2C" && one.price["currencyCode"] == currency_code)?;
        let amount = &offer.price["amount"];
        Some(amount.as_str().map_or_else(|| amount.to_string(), excerpt))
    }

    /// Its terms of sale with another price for consumers; `None`: it has that price, or none in this currency. Replacing drops whatever is left
    /// out, so sale prices, price limits and business prices are sent back as they are.
    pub(super) fn repriced(&self, marketplace: &str, currency_code: &str, price: f64) -> Option<Vec<Value>> {
        let is_here = |one: &&Value| one["marketplace_id"].as_str().is_none_or(|id| id == marketplace);
        let mut terms = Vec::from_iter(entries(&self.attributes["purchasable_offer"]).filter(is_here).cloned());
        let is_consumers = |one: &&mut Value| {
            one["currency"] == currency_code && one["audience"].as_str().is_none_or(|all| all == "ALL")
        };
        let consumers = terms.iter_mut().find(is_consumers)?;
        if consumers["our_price"][0]["schedule"][0]["value_with_tax"].as_f64() == Some(price) {
            return None;
        }
        consumers["our_price"] = json!([{ "schedule": [{ "value_with_tax": price }] }]);
        Some(terms)
    }
}

/// The place of a scan.
#[derive(Default, serde::Serialize, serde::Deserialize)]
struct Cursor {
    marketplace: usize,
    created_after_ms: i64,
    token: String,
}

impl Amazon {
    async fn search_offers(&self, marketplace: &str, filters: &[(&str, &str)]) -> Result<OfferPage, ShopError> {
        let (parts, size) = ("summaries,attributes,offers,fulfillmentAvailability", PAGE.to_string());
        let query =
            [&[("marketplaceIds", marketplace), ("includedData", parts), ("pageSize", &size)], filters].concat();
        self.client.get(Operation::SearchListings, &path(&format!("{LISTINGS}/{}", self.seller_id), &query)).await
    }

    pub(super) async fn read_offers(&self, marketplace: &str, skus: &[&str]) -> Result<Vec<Offer>, ShopError> {
        let mut found = Vec::new();
        for skus in skus.chunks(PAGE) {
            let page = self
                .search_offers(marketplace, &[("identifiersType", "SKU"), ("identifiers", &skus.join(","))])
                .await?;
            found.extend(page.items.into_iter().filter(|offer| skus.contains(&offer.sku.as_str())));
        }
        Ok(found)
    }

    pub(super) async fn patch(
        &self,
        marketplace: &str,
        sku: &str,
        product_type: &str,
        patch: Value,
    ) -> Result<(), ShopError> {
        let path = path(&format!("{LISTINGS}/{}/{}", self.seller_id, encoded(sku)), &[("marketplaceIds", marketplace)]);
        let body = json!({ "productType": product_type, "patches": [patch] });
        let answer = self.client.write(Operation::PatchListing, Method::PATCH, &path, &body).await?;
        if answer["status"] == "ACCEPTED" {
            return Ok(());
        }
        let error = entries(&answer["issues"]).find(|issue| issue["severity"] == "ERROR");
        let why = excerpt(error.and_then(|issue| issue["message"].as_str()).unwrap_or("no reason given"));
        Err(ShopError::Refused(format!("Amazon refuses the change of offer {sku}: {why}")))
    }

    pub(super) async fn send_prices(&self, listing: &Listing) -> Result<(), ShopError> {
        let priced =
            listing.variants.iter().filter_map(|one| Some((one.sku.clone(), one.unit_price()?.parse::<f64>().ok()?)));
        let prices: std::collections::BTreeMap<String, f64> = priced.filter(|(_, price)| *price > 0.0).collect();
        let variants = self.matches.of_items(&Vec::from_iter(prices.keys().cloned())).await?;
        if variants.is_empty() {
            return Ok(());
        }
        let currency = self.price_currency.as_str();
        listing.check_prices(currency, Some(!WITHOUT_TAX.contains(&currency)))?;
        let skus = Vec::from_iter(variants.iter().map(|one| one.variant_id.as_str()));
        for marketplace in &self.marketplaces {
            for offer in self.read_offers(marketplace, &skus).await?.iter().filter(|offer| offer.quantity().is_some()) {
                let price =
                    variants.iter().find(|one| one.variant_id == offer.sku).and_then(|one| prices.get(&one.item));
                let Some(terms) = price.and_then(|price| offer.repriced(marketplace, currency, *price)) else {
                    continue;
                };
                let patch = json!({ "op": "replace", "path": "/attributes/purchasable_offer", "value": terms });
                self.patch(marketplace, &offer.sku, &offer.summary().product_type, patch).await?;
            }
        }
        Ok(())
    }

    fn variant(&self, marketplace: &str, offer: &Offer) -> Variant {
        let (Summary { product_type, item_name, .. }, sku) = (offer.summary(), self.sku_of(&offer.sku));
        let barcode =
            entries(&offer.attributes["externally_assigned_product_identifier"]).find_map(|one| one["value"].as_str());
        let title = if item_name.is_empty() { offer.sku.clone() } else { item_name };
        Variant {
            variant_id: offer.sku.clone(),
            product_id: marketplace.to_owned(),
            inventory_item_id: product_type,
            sku: excerpt(sku),
            barcode: excerpt(barcode.unwrap_or_default()),
            title: excerpt(&if sku == offer.sku { title } else { format!("{title} ({})", offer.sku) }),
            price: offer.price(&self.price_currency).unwrap_or_default(),
            tracked: offer.quantity().is_some(),
            is_left_alone: offer.quantity().is_none(),
            ..Variant::default()
        }
    }
}

#[tonic::async_trait]
impl Setup for Amazon {
    async fn profile(&self) -> Result<Profile, ShopError> {
        let found: Participations =
            self.client.get(Operation::Marketplaces, "/sellers/v1/marketplaceParticipations").await?;
        let mut stores = Vec::from_iter(
            found.payload.into_iter().filter(|one| one.participation.is_participating).map(|one| one.marketplace),
        );
        // Amazon also lists its internal channels.
        stores.retain(|store| !store.name.starts_with("Non-Amazon") && !store.name.contains("Shadow"));
        stores.sort_by_key(|store| (store.default_currency_code != self.home_currency, store.name.clone()));
        let first =
            stores.first().ok_or_else(|| ShopError::silent("the account sells in no marketplace of this region"))?;
        // Only this call names the seller, so it shows whether the merchant token belongs to the credentials.
        self.search_offers(&first.id, &[]).await.map_err(|error| match error {
            ShopError::Refused(why) => {
                ShopError::Refused(format!("the offers of seller {} can't be read. {why}", self.seller_id))
            }
            silent => silent,
        })?;
        let currency_code = first.default_currency_code.clone();
        let locations = stores.into_iter().map(|store| Location {
            id: store.id,
            name: excerpt(&store.name),
            fulfills_online_orders: true,
        });
        Ok(Profile {
            currency_code,
            locations: locations.collect(),
            secret_expiry_date: self.secret_expiry_date.clone(),
            ..Profile::default()
        })
    }

    /// Goes by the time of creation, which lets a new search take over where Amazon stops paging.
    async fn variant_page(
        &self,
        _: Option<&str>,
        after: Option<String>,
    ) -> Result<(Vec<Variant>, Option<String>), ShopError> {
        if after.is_none() {
            lock(&self.scanned).clear();
        }
        let at: Cursor = after.and_then(|after| serde_json::from_str(&after).ok()).unwrap_or_default();
        let Some(marketplace) = self.matched_marketplaces.get(at.marketplace) else { return Ok((Vec::new(), None)) };
        let created_after = moment::text(at.created_after_ms);
        let mut filters = vec![("sortBy", "createdDate"), ("sortOrder", "ASC")];
        filters.extend((at.created_after_ms > 0).then_some(("createdAfter", created_after.as_str())));
        filters.extend((!at.token.is_empty()).then_some(("pageToken", at.token.as_str())));
        let OfferPage { number_of_results, pagination, items } = self.search_offers(marketplace, &filters).await?;
        let last_ms = items.last().map_or(0, |offer| offer.summary().created_date.0);
        let next = if !pagination.next_token.is_empty() {
            Cursor { token: pagination.next_token, ..at }
        } else if number_of_results <= MAX_RESULTS {
            Cursor { marketplace: at.marketplace + 1, ..Cursor::default() }
        } else if last_ms > at.created_after_ms {
            Cursor { created_after_ms: last_ms, token: String::new(), ..at }
        } else {
            return Err(ShopError::Refused(
                "Amazon can't list its offers: more than 1,000 were created at the same moment".to_owned(),
            ));
        };
        let mut scanned = lock(&self.scanned);
        let new = items.iter().filter(|offer| scanned.insert(offer.sku.clone()));
        Ok((new.map(|offer| self.variant(marketplace, offer)).collect(), Some(json!(next).to_string())))
    }
}

//! The adapter for Medusa shops, version 2, through Medusa's Admin API.
//!
//! A payment can change without changing its order, so the caller rechecks orders that await payment. A refund's name is stored in the refund's
//! note. Units are cancelled by an edit of the order.

mod objects;
mod order;
mod parcels;
mod products;
mod setup;

use std::collections::BTreeMap;

use axum::http::{Method, StatusCode};
use desk_orders::orders::shop_sync::tables::Changed;
use kit::http::{Client, TrustError, json};
use kit::web::request::encoded;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::{Value, json};
use stockmesh_desk_core::shops::{InShop, News};
use stockmesh_service::clock::now_ms;
use stockmesh_service::moment;
use stockmesh_types::{Currency, Money};
use tokio::sync::OnceCell;

use super::{CatalogSettings, Level, LevelOutcome, Listing, NEWEST, Placed, Settings, Shop, ShopError, State, excerpt};
use objects::{
    Edit, InventoryItem, InventoryItems, ListedOrder, Order, OrderChange, OrderChanges, Orders, StockLocations,
};
use order::{FIELDS, Payment, in_shop, payments, price_after_edit, units};

/// Orders, and items, of one page.
const PAGE: usize = 100;
/// Limit of a response. A page of orders has their metadata, which is as long as the shop likes.
const MAX_BYTES: usize = 32 * 1024 * 1024;
/// Items per request.
const NAMED: usize = 50;
/// Note of edits that were made from here.
const NOTE: &str = "Stockmesh";
/// Prefix of the reservations that the shop's module makes, which are named after carts.
const CART: &str = "cart_";
/// Longest time in a checkout between creating the order and naming its reservation, milliseconds.
const CHECKOUT_MS: i64 = 60_000;
const LEVELS: &str =
    "id,sku,location_levels.location_id,location_levels.stocked_quantity,location_levels.reserved_quantity";

/// The shop.
pub struct Medusa {
    url: String,
    key: String,
    client: Client,
    /// The stock location to update, once it is known.
    location: OnceCell<String>,
}

/// Reads an error response.
fn trouble(status: StatusCode, body: &[u8]) -> ShopError {
    let message = json::from_slice::<objects::Error>(body).unwrap_or_default().message;
    let said = excerpt(&message);
    match status.as_u16() {
        401 | 403 => ShopError::Silent(format!("the shop does not accept the key ({status}): {said}")),
        408 | 429 | 502..=504 => ShopError::Silent(format!("the shop answers {status} {said}")),
        _ if said.is_empty() => ShopError::Refused(format!("the shop answers {status}")),
        _ => ShopError::Refused(said),
    }
}

/// An amount as JSON has it: 1,080 pence are 10.80.
fn amount(minor: i64, currency: Currency) -> Value {
    let unit = 10_i64.pow(currency.exponent());
    let digits = currency.exponent() as usize;
    let text = if digits == 0 { minor.to_string() } else { format!("{}.{:0digits$}", minor / unit, minor % unit) };
    serde_json::from_str(&text).unwrap_or_default()
}

fn currency(order: &Order) -> Result<Currency, ShopError> {
    order::currency(order).map_err(ShopError::Refused)
}

/// An order that can't be read fails alone: the shop's other orders go on.
fn unreadable_order(why: String) -> ShopError {
    ShopError::Refused(format!("the shop's order can't be read: {why}"))
}

/// Converts an order as the shop sends it.
#[cfg(test)]
pub fn placed(order: &Value) -> Result<Placed, String> {
    order::placed(&json::from_value(order.clone())?)
}

/// Reads a page of changes. An order without a valid time takes that of the one before it, so that it is checked and paging goes on.
fn changes(orders: Vec<Value>, since_ms: i64) -> Vec<Changed> {
    let (mut changes, mut changed_ms) = (Vec::new(), since_ms);
    for order in orders {
        match json::from_value(order) {
            Ok(ListedOrder { id, updated_at: mark, metadata }) => {
                changed_ms = moment::parse_ms(&mark).unwrap_or(changed_ms);
                changes.push(Changed { id, mark, changed_ms, reservation_id: metadata.stockmesh_reservation });
            }
            Err(why) => tracing::warn!(why, "a shop lists an order that can't be read"),
        }
    }
    changes
}

/// An order placed without its reservation would take other units, while its own units stay reserved for its cart.
fn lacks_reservation(placed: &Placed) -> bool {
    placed.state == State::Open && placed.reservation_id.is_empty()
}

/// A free order has no payment to signal that its checkout has finished.
fn may_get_reservation(placed: &Placed, now_ms: i64) -> bool {
    let amounts = placed.goods.iter().map(|goods| &goods.amount).chain([&placed.delivery]);
    let is_free = amounts.map(|amount| amount.paid_minor).sum::<i64>() == 0;
    lacks_reservation(placed) && is_free && (now_ms - placed.placed_ms).abs() < CHECKOUT_MS
}

impl Medusa {
    /// Sets it up.
    pub fn open(settings: &Settings, key: &str) -> Result<Self, TrustError> {
        let (url, client) = settings.client()?;
        let location = OnceCell::new_with(settings.location.clone());
        Ok(Self { url, key: key.to_owned(), client: client.with_max_bytes(MAX_BYTES), location })
    }

    async fn request<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        body: Option<Value>,
    ) -> Result<T, ShopError> {
        let url = format!("{}/admin/{path}", self.url);
        let request = json::request(method, &url, &self.key, body.as_ref()).map_err(ShopError::silent)?;
        let answer = self.client.send(request).await?;
        if !answer.status.is_success() {
            return Err(trouble(answer.status, &answer.body));
        }
        json::from_slice(&answer.body)
            .map_err(|why| ShopError::Silent(format!("the shop's answer can't be read: {why}")))
    }

    async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, ShopError> {
        self.request(Method::GET, path, None).await
    }

    async fn post(&self, path: &str, body: Value) -> Result<(), ShopError> {
        self.request::<IgnoredAny>(Method::POST, path, Some(body)).await.map(|_| ())
    }

    /// The stock location to update.
    async fn location(&self) -> Result<&str, ShopError> {
        let find = || async {
            let found: StockLocations = self.get("stock-locations?limit=2&fields=id,name").await?;
            match found.stock_locations.as_slice() {
                [only] => Ok(only.id.clone()),
                [] => Err(ShopError::silent("the shop has no stock location: make one")),
                _ => {
                    Err(ShopError::silent("the shop has several stock locations: name that of the network in location"))
                }
            }
        };
        self.location.get_or_try_init(find).await.map(String::as_str)
    }

    /// Fields of an order; `None`: there is no such order.
    async fn find<T: DeserializeOwned>(&self, id: &str, fields: &str) -> Result<Option<T>, ShopError> {
        // A list without it is no refusal.
        let found: Orders = self.get(&format!("orders?id={}&fields={fields}", encoded(id))).await?;
        found.orders.into_iter().next().map(json::from_value).transpose().map_err(unreadable_order)
    }

    async fn must_find<T: DeserializeOwned>(&self, id: &str, fields: &str) -> Result<T, ShopError> {
        self.find(id, fields).await?.ok_or_else(|| ShopError::Refused("the shop has no such order any more".to_owned()))
    }

    async fn read(&self, id: &str) -> Result<Option<(Placed, InShop)>, ShopError> {
        let Some(order) = self.find::<Order>(id, FIELDS).await? else { return Ok(None) };
        Ok(Some((order::placed(&order).map_err(ShopError::Refused)?, in_shop(&order, currency(&order)?))))
    }

    /// Sets the remaining units of lines by editing the order.
    async fn reduce(&self, id: &str, lines: &BTreeMap<String, i64>) -> Result<(), ShopError> {
        let order: Order = self.must_find(id, FIELDS).await?;
        let currency = currency(&order)?;
        let (id, begin) = (encoded(id), json!({ "order_id": id, "internal_note": NOTE }));
        match self.post("order-edits", begin.clone()).await {
            Err(ShopError::Refused(why)) => {
                // An edit that the desk began and did not finish is in its way. Edits of people stay.
                let changes: OrderChanges =
                    self.get(&format!("orders/{id}/changes?fields=status,internal_note")).await?;
                let is_ours = |of: &OrderChange| {
                    of.internal_note == NOTE && matches!(of.status.as_str(), "pending" | "requested")
                };
                if !changes.order_changes.iter().any(is_ours) {
                    return Err(ShopError::Refused(why));
                }
                self.request::<IgnoredAny>(Method::DELETE, &format!("order-edits/{id}"), None).await?;
                self.post("order-edits", begin).await?;
            }
            begun => begun?,
        }
        for (line_id, quantity) in lines {
            let path = format!("order-edits/{id}/items/item/{}", encoded(line_id));
            let edit: Value = self.request(Method::POST, &path, Some(json!({ "quantity": quantity }))).await?;
            let Some(before) = order.items.iter().find(|item| item.id == *line_id && *quantity > 0) else { continue };
            let edit: Edit = json::from_value(edit).map_err(unreadable_order)?;
            let total = edit.order_preview.items.iter().find(|item| item.id == *line_id).and_then(|item| item.total);
            let total = json::required(total, "order_preview.items.total").map_err(unreadable_order)?;
            if let Some(price) = price_after_edit(before, *quantity, total, currency) {
                self.post(&path, json!({ "quantity": quantity, "unit_price": price })).await?;
            }
        }
        self.post(&format!("order-edits/{id}/confirm"), json!({})).await
    }

    /// Pays back from the payments of the order, one after the other.
    async fn refund(&self, id: &str, name: &str, minor: i64) -> Result<(), ShopError> {
        let order: Order = self.must_find(id, FIELDS).await?;
        let currency = currency(&order)?;
        let mut left_minor = minor;
        for payment in payments(&order, currency).iter().filter(|payment| payment.left_minor > 0) {
            let part_minor = payment.left_minor.min(left_minor);
            if part_minor > 0 {
                self.refund_payment(id, payment, name, Money { currency, minor: part_minor }).await?;
                left_minor -= part_minor;
            }
        }
        if left_minor > 0 {
            let why = "the shop has not taken the money that goes back, or has paid it back: refund the rest there";
            return Err(ShopError::Refused(why.to_owned()));
        }
        Ok(())
    }

    async fn refund_payment(&self, id: &str, payment: &Payment, name: &str, money: Money) -> Result<(), ShopError> {
        let refund = json!({ "amount": amount(money.minor, money.currency), "note": name });
        let answer = self.post(&format!("payments/{}/refund", encoded(&payment.id)), refund).await;
        let Err(ShopError::Refused(why)) = answer else { return answer };
        // For a cancelled order, Medusa pays the refund and then answers with an error.
        let after = payments(&self.must_find(id, FIELDS).await?, money.currency);
        if after.iter().any(|of| of.id == payment.id && of.left_minor <= payment.left_minor - money.minor) {
            return Ok(());
        }
        Err(ShopError::Refused(format!("the shop could not refund {money}: {why}")))
    }

    async fn read_levels(&self, query: &str) -> Result<Vec<Level>, ShopError> {
        let location = self.location().await?;
        let found: InventoryItems = self.get(&format!("inventory-items?fields={LEVELS}&{query}")).await?;
        let level = |InventoryItem { id, sku, location_levels }: InventoryItem| {
            let here = location_levels.iter().find(|level| level.location_id == location);
            let stocked = here.map(|level| units(level.stocked_quantity));
            Level { item: sku, id, stocked, reserved: here.map_or(0, |level| units(level.reserved_quantity)) }
        };
        Ok(found.inventory_items.into_iter().map(level).collect())
    }
}

#[tonic::async_trait]
impl Shop for Medusa {
    async fn changed(&self, since_ms: i64, skip: usize) -> Result<(Vec<Changed>, bool), ShopError> {
        let since = moment::text(since_ms);
        let path = format!(
            "orders?fields=id,updated_at,metadata&order=updated_at&limit={PAGE}&offset={skip}&updated_at[$gte]={}",
            encoded(&since)
        );
        let Orders { orders } = self.get(&path).await?;
        let has_more = orders.len() >= PAGE;
        let changed = changes(orders, since_ms);
        if has_more && changed.is_empty() {
            // The next page would be the same one.
            return Err(ShopError::silent("the shop's list of orders can't be read: missing field `id`"));
        }
        Ok((changed, has_more))
    }

    async fn newest(&self) -> Result<Vec<Changed>, ShopError> {
        let Orders { orders } =
            self.get(&format!("orders?fields=id,created_at&order=-created_at&limit={NEWEST}")).await?;
        let placed = |order: &Value| {
            let (id, changed_ms) =
                (order["id"].as_str()?.to_owned(), moment::parse_ms(order["created_at"].as_str()?).ok()?);
            Some(Changed { id, mark: String::new(), changed_ms, reservation_id: String::new() })
        };
        Ok(orders.iter().filter_map(placed).collect())
    }

    async fn order(&self, id: &str) -> Result<Option<(Placed, InShop)>, ShopError> {
        let first = self.read(id).await?;
        if !first.as_ref().is_some_and(|(placed, _)| lacks_reservation(placed)) {
            return Ok(first);
        }
        // Medusa reads an order before its payments. A checkout may name its reservation and be paid between the two.
        let mut second = self.read(id).await?;
        if let Some((placed, _)) = second.as_mut().filter(|(placed, _)| may_get_reservation(placed, now_ms())) {
            placed.state = State::Unpaid;
        }
        Ok(second)
    }

    async fn tell(&self, id: &str, _: &InShop, news: &News) -> Result<(), ShopError> {
        match news {
            News::Shipped(parcel) => self.ship(id, parcel).await,
            News::Ready => Ok(()),
            News::Cancelled => self.post(&format!("orders/{}/cancel", encoded(id)), json!({})).await,
            News::Reduced(lines) => self.reduce(id, lines).await,
            News::Refunded { name, minor, .. } => self.refund(id, name, *minor).await,
        }
    }

    async fn levels(&self, items: &[String]) -> Result<Vec<Level>, ShopError> {
        let mut found = Vec::new();
        for items in items.chunks(NAMED) {
            let names: Vec<String> = items.iter().map(|item| format!("sku[]={}", encoded(item))).collect();
            found.extend(self.read_levels(&format!("limit={PAGE}&{}", names.join("&"))).await?);
        }
        Ok(found)
    }

    async fn all_levels(&self, skip: usize) -> Result<(Vec<Level>, bool), ShopError> {
        let levels = self.read_levels(&format!("order=id&limit={PAGE}&offset={skip}")).await?;
        let has_more = levels.len() >= PAGE;
        Ok((levels, has_more))
    }

    async fn put_levels(&self, levels: &[(Level, i64)]) -> Result<Vec<LevelOutcome>, ShopError> {
        let location = self.location().await?;
        let (mut create, mut update) = (Vec::new(), Vec::new());
        for (level, units) in levels {
            let value = json!({ "inventory_item_id": level.id, "location_id": location, "stocked_quantity": units });
            if level.stocked.is_some() { update.push(value) } else { create.push(value) }
        }
        let body = json!({ "create": create, "update": update });
        self.post("inventory-items/location-levels/batch", body).await.map(|()| Vec::new())
    }

    async fn put_product(&self, listing: &Listing, settings: &CatalogSettings) -> Result<(), ShopError> {
        self.send_product(listing, settings).await
    }

    fn made(&self, reservation_id: &str) -> bool {
        reservation_id.starts_with(CART)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_are_written_with_the_digits_of_their_currency() {
        for (minor, code, text) in
            [(1_080, "GBP", "10.8"), (5, "EUR", "0.05"), (1_080, "JPY", "1080"), (7, "KWD", "0.007")]
        {
            assert_eq!(amount(minor, Currency::new(code).unwrap()).to_string(), text, "{code}");
        }
    }
}

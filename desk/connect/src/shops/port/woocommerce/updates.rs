//! Sends WooCommerce parcels, cancellations and refunds. None of them restocks: the desk sets the shop's stock itself.

use std::collections::BTreeMap;

use axum::http::Method;
use maud::html;
use serde::de::IgnoredAny;
use serde_json::{Value, json};
use stockmesh_desk_core::shops::{News, ShopParcel};
use stockmesh_types::Money;

use super::super::ShopError;
use super::objects::{Line, Order, plain};
use super::order::{CANCELLED, NAME, PARCELS, READY, REMOVED, ToldParcel};
use super::{WooCommerce, amounts};

/// Units in words, such as `2 × Cup, 1 × Bowl`.
fn contents(order: &Order, units: &BTreeMap<String, i64>) -> String {
    let named = order.goods().filter_map(|line| Some((units.get(&line.id.to_string())?, plain(&line.name))));
    named.map(|(units, name)| format!("{units} × {name}")).collect::<Vec<_>>().join(", ")
}

/// The lines of a refund. Without them, the shop's reports would not lower its tax. The amount goes to the named line, or else to the `removed`
/// units that no refund has yet; then to charges, and then to the other goods.
pub(super) fn refund_lines(
    order: &Order,
    minor: i64,
    named: &str,
    removed: &BTreeMap<String, i64>,
) -> Result<Vec<Value>, String> {
    let currency = order.currency()?;
    let amounts = amounts::round(order, currency).unwrap_or_default();
    let whole = |line: &Line| amounts.get(&line.id.to_string()).cloned().unwrap_or_default();
    let refunded = |line: &Line| order.refunded_minor(line, currency);
    let (mut left_minor, mut parts) = (minor, BTreeMap::<u64, (&Line, i64, i64)>::new());
    for line in order.goods().filter(|_| named.is_empty()) {
        let (from, to) = (order.refunded_units(line), removed.get(&line.id.to_string()).copied().unwrap_or(0));
        let price = |units: i64| whole(line).share(from, from + units, line.quantity.units()).paid_minor;
        // The network rounds the share of a unit by itself.
        if let Some(units) = (1..=to - from).rev().find(|units| price(*units) <= left_minor + 1) {
            let part_minor = if left_minor <= price(units) + 1 { left_minor } else { price(units) };
            let part_minor = part_minor.min(whole(line).paid_minor - refunded(line));
            parts.insert(line.id, (line, units, part_minor));
            left_minor -= part_minor;
        }
    }
    let first = order.goods().filter(|line| line.id.to_string() == named);
    for line in first.chain(&order.shipping_lines).chain(&order.fee_lines).chain(&order.line_items) {
        let (_, _, part_minor) = parts.entry(line.id).or_insert((line, 0, 0));
        let more_minor = (whole(line).paid_minor - refunded(line) - *part_minor).clamp(0, left_minor);
        (*part_minor, left_minor) = (*part_minor + more_minor, left_minor - more_minor);
    }
    let text = |minor| Money { currency, minor }.major().to_string();
    let lines = parts.into_values().filter(|(_, units, minor)| *units > 0 || *minor > 0).map(|(line, units, minor)| {
        let (all, from) = (whole(line), refunded(line));
        let taxes = all.share(from, from + minor, all.paid_minor).taxes;
        let net = text(minor - taxes.values().sum::<i64>());
        let taxes: Vec<Value> = taxes.iter().map(|(id, tax)| json!({ "id": id, "refund_total": text(*tax) })).collect();
        json!({ "id": line.id, "quantity": units, "refund_total": net, "refund_tax": taxes })
    });
    Ok(lines.collect())
}

impl WooCommerce {
    /// Adds a note that the shop mails to the customer, unless an earlier attempt did.
    async fn note(&self, order: &Order, note: String) -> Result<(), ShopError> {
        let path = format!("orders/{}/notes", order.id);
        let notes: Vec<Value> = self.client.get(&format!("{path}?type=customer")).await?;
        let same = notes.iter().filter(|one| plain(one["note"].as_str().unwrap_or_default()) == plain(&note));
        if same.count() == 0 {
            self.client
                .write::<IgnoredAny>(Method::POST, &path, json!({ "note": note, "customer_note": true }))
                .await?;
        }
        Ok(())
    }

    /// Stores what the order was told, and its new status, in one request.
    async fn mark(&self, order: &Order, key: &str, value: Value, status: Option<&str>) -> Result<(), ShopError> {
        let mut body = json!({ "meta_data": [{ "key": key, "value": value.to_string() }] });
        if let Some(status) = status.filter(|_| order.status != "trash") {
            body["status"] = status.into();
        }
        let answer = self.client.write::<IgnoredAny>(Method::PUT, &format!("orders/{}", order.id), body).await;
        self.note_marked(order).await;
        answer.map(drop)
    }

    async fn ship(&self, order: &Order, parcel: &ShopParcel) -> Result<(), ShopError> {
        let ShopParcel { name, tracking, url, units, .. } = parcel.clone();
        let mut told = order.parcels();
        if !tracking.is_empty() {
            let note = html! {
                "On its way: " (contents(order, &units)) ". Tracking number: "
                @if url.starts_with("https://") { a href=(url) { (tracking) } } @else { (tracking) }
            };
            self.note(order, note.into_string()).await?;
        }
        if let Some(earlier) = told.iter_mut().find(|earlier| earlier.name == name) {
            earlier.tracking = tracking;
            return self.mark(order, PARCELS, json!(told), None).await;
        }
        let with_this = |line: &Line| order.shipped(line) + units.get(&line.id.to_string()).copied().unwrap_or(0);
        let is_last = order.goods().all(|line| with_this(line) >= order.units(line));
        told.push(ToldParcel { name, tracking, units });
        self.mark(order, PARCELS, json!(told), is_last.then_some("completed")).await
    }

    async fn refund(&self, order: &Order, name: &str, minor: i64, lines: Vec<Value>) -> Result<(), ShopError> {
        let money = Money { currency: order.currency().map_err(ShopError::Refused)?, minor };
        let body = json!({
            "amount": money.major().to_string(), "line_items": lines, "meta_data": [{ "key": NAME, "value": name }],
            "api_refund": name != REMOVED, "api_restock": false,
        });
        match self.client.write::<IgnoredAny>(Method::POST, &format!("orders/{}/refunds", order.id), body).await {
            Err(ShopError::Refused(why)) => Err(ShopError::Refused(format!(
                "the shop could not refund {money} ({}): if the customer has paid it, pay it back yourself. Then choose Refund manually for \
                 that amount in the shop",
                why.trim_end_matches('.')
            ))),
            answer => answer.map(drop),
        }
    }

    async fn reduce(&self, order: &Order, lines: &BTreeMap<String, i64>) -> Result<(), ShopError> {
        let kept = |line: &Line| lines.get(&line.id.to_string()).copied().unwrap_or_else(|| order.units(line));
        let less = |of: &dyn Fn(&Line) -> i64| -> BTreeMap<String, i64> {
            let units = order.goods().map(|line| (line.id.to_string(), of(line) - kept(line)));
            units.filter(|(_, units)| *units > 0).collect()
        };
        let (fewer, removed) = (less(&|line| order.units(line)), less(&|line| line.quantity.units()));
        let note = html! { "Cancelled from your order: " (contents(order, &fewer)) "." };
        self.note(order, note.into_string()).await?;
        let is_done = !order.parcels().is_empty() && order.goods().all(|line| order.shipped(line) >= kept(line));
        if !order.is_paid() {
            // Nothing goes back: this lowers the amount that is collected on delivery.
            let amounts = amounts::round(order, order.currency().map_err(ShopError::Refused)?).unwrap_or_default();
            let price = |line: &Line| {
                let all = amounts.get(&line.id.to_string())?;
                Some(all.share(kept(line), order.units(line), line.quantity.units()).paid_minor)
            };
            let minor = order.goods().filter_map(price).sum();
            let lines = refund_lines(order, minor, "", &removed).map_err(ShopError::Refused)?;
            self.refund(order, REMOVED, minor, lines).await?;
        }
        self.mark(order, REMOVED, json!(removed), is_done.then_some("completed")).await
    }

    /// Sends an update that was decided on `order`.
    pub(super) async fn update_order(&self, order: &Order, news: &News) -> Result<(), ShopError> {
        match news {
            News::Shipped(parcel) => self.ship(order, parcel).await,
            News::Ready => {
                self.note(order, "Your order is ready for pickup.".to_owned()).await?;
                self.mark(order, READY, json!(true), None).await
            }
            News::Cancelled if !order.meta_data.text(CANCELLED).is_empty() => Err(ShopError::Refused(
                "it was cancelled here, and has been reopened in the shop: cancel it there again, and place a new order".to_owned(),
            )),
            News::Cancelled => self.mark(order, CANCELLED, json!(true), Some("cancelled")).await,
            News::Reduced(lines) => self.reduce(order, lines).await,
            News::Refunded { name, minor, line } => {
                let all = order.goods().map(|line| (line.id.to_string(), line.quantity.units()));
                let removed = if order.status == "cancelled" { all.collect() } else { order.removed() };
                let lines = refund_lines(order, *minor, line, &removed).map_err(ShopError::Refused)?;
                self.refund(order, name, *minor, lines).await
            }
        }
    }
}

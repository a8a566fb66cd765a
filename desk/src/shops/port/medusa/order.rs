//! Converts Medusa's order JSON to the port's orders.
//!
//! Medusa does not round its totals: taxes are exact, and a line may cost 8.3333. The lines are rounded so that their sum is the total that the
//! customer paid.

use std::collections::BTreeMap;

use serde_json::Value;
use stockmesh_desk_core::shops::InShop;
use stockmesh_formats::orders::{Paid, Person, ShopTax};
use stockmesh_service::moment;
use stockmesh_types::{Currency, share};

use super::super::{Amount, Goods, Placed, State};
use crate::http::{list, text};

/// Fields of an order that are read.
pub const FIELDS: &str = "id,display_id,status,created_at,currency_code,email,metadata,total,credit_line_total,payment_status,\
    summary.pending_difference,items.id,items.title,items.variant_sku,items.quantity,items.unit_price,items.requires_shipping,items.total,\
    items.original_total,items.tax_total,items.tax_lines.rate,items.tax_lines.code,shipping_methods.name,shipping_methods.total,\
    shipping_methods.original_total,shipping_methods.tax_total,shipping_methods.tax_lines.rate,shipping_methods.tax_lines.code,\
    *shipping_address,*billing_address,fulfillments.id,fulfillments.metadata,fulfillments.shipped_at,fulfillments.canceled_at,\
    fulfillments.requires_shipping,payment_collections.status,payment_collections.payments.id,payment_collections.payments.amount,\
    payment_collections.payments.provider_id,payment_collections.payments.canceled_at,payment_collections.payments.captures.amount,\
    payment_collections.payments.refunds.amount,payment_collections.payments.refunds.note";
/// Metadata of a fulfillment: the name of its parcel.
pub const PARCEL: &str = "stockmesh_parcel";
/// Metadata of an order: its reservation.
const RESERVATION: &str = "stockmesh_reservation";
/// Medusa's provider for cash on delivery and bank transfers. Its authorisations hold no money.
const MANUAL: &str = "pp_system_default";
/// Subdivisions of a minor unit, used for unrounded amounts.
const PARTS: i64 = 10_000;

/// Reservation that the checkout of an order named; empty: none.
pub(super) fn reservation(order: &Value) -> &str {
    order["metadata"][RESERVATION].as_str().unwrap_or_default()
}

/// A number of units.
pub fn units(value: &Value, name: &str) -> i64 {
    value.get(name).and_then(Value::as_f64).unwrap_or_default().round() as i64
}

/// An amount in subdivisions of a minor unit. Rounding removes the floating-point noise of JSON numbers.
fn parts(value: &Value, name: &str, currency: Currency) -> i64 {
    let amount = value.get(name).and_then(Value::as_f64).unwrap_or_default();
    (amount * f64::from(10_u32.pow(currency.exponent())) * PARTS as f64).round() as i64
}

fn rounded(parts: i64) -> i64 {
    (parts + PARTS / 2).div_euclid(PARTS)
}

/// An amount in minor units.
pub fn minor(value: &Value, name: &str, currency: Currency) -> i64 {
    rounded(parts(value, name, currency))
}

/// Sum of an amount over a list, in minor units.
fn total_minor<'a>(all: impl IntoIterator<Item = &'a Value>, name: &str, currency: Currency) -> i64 {
    rounded(all.into_iter().map(|one| parts(one, name, currency)).sum())
}

/// Rounds amounts so that they add up to their rounded sum.
struct Sum {
    currency: Currency,
    parts: i64,
    minor: i64,
}

impl Sum {
    fn amount(&mut self, of: &Value) -> Amount {
        self.parts += parts(of, "total", self.currency);
        let before = std::mem::replace(&mut self.minor, rounded(self.parts));
        let paid_minor = self.minor - before;
        let discount = parts(of, "original_total", self.currency) - parts(of, "total", self.currency);
        let tax_minor = if paid_minor > 0 { minor(of, "tax_total", self.currency) } else { 0 };
        Amount { full_minor: paid_minor + rounded(discount).max(0), paid_minor, taxes: taxes(of, tax_minor) }
    }
}

/// Taxes of a line: their sum is spread by their rates.
fn taxes(of: &Value, tax_minor: i64) -> Vec<ShopTax> {
    let lines = list(of, "tax_lines").iter();
    let rates = lines.map(|tax| {
        let rate = tax.get("rate").and_then(Value::as_f64).unwrap_or_default();
        (text(tax, "/code").to_owned(), (rate * 10_000.0).round() as i64)
    });
    let rates: Vec<(String, i64)> = rates.filter(|(_, rate_ppm)| *rate_ppm > 0).collect();
    let whole: i64 = rates.iter().map(|(_, rate_ppm)| rate_ppm).sum();
    let mut from = 0;
    let taxes = rates.into_iter().map(|(name, rate_ppm)| {
        let tax_minor = share(tax_minor, from, from + rate_ppm, whole);
        from += rate_ppm;
        ShopTax { name, rate_ppm: u32::try_from(rate_ppm).unwrap_or(u32::MAX), tax_minor }
    });
    if tax_minor == 0 { Vec::new() } else { taxes.collect() }
}

/// Words of a customer, on one line.
fn written(text: &str) -> String {
    let words = text.split(|letter: char| letter.is_whitespace() || letter.is_control());
    words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
}

fn person(order: &Value, name: &str) -> Person {
    let of = |part: &str| written(text(order, &format!("/{name}/{part}")));
    let lines = ["company", "address_1", "address_2"].map(of);
    Person {
        name: [of("first_name"), of("last_name")].join(" ").trim().to_owned(),
        email: String::new(),
        phone: of("phone"),
        lines: lines.into_iter().filter(|line| !line.is_empty()).collect(),
        city: of("city"),
        postal_code: of("postal_code"),
        region: of("province"),
        country: of("country_code").to_uppercase(),
    }
}

/// Whether the shop awaits a payment. An edit of an order can add one.
fn is_owed(order: &Value) -> bool {
    let owed = ["not_paid", "awaiting", "partially_authorized", "failed"];
    list(order, "payment_collections").iter().any(|of| owed.contains(&text(of, "/status")))
}

/// Whether the network should ship the order, and when it is paid.
fn state(order: &Value) -> (State, Paid) {
    let is_own = |of: &Value| {
        is_sent(of) && text(of, &format!("/metadata/{PARCEL}")).is_empty() && text(of, "/canceled_at").is_empty()
    };
    let is_free = order.get("total").and_then(Value::as_f64) == Some(0.0);
    match (text(order, "/status"), text(order, "/payment_status")) {
        ("canceled" | "completed" | "archived", _) | (_, "refunded" | "canceled") => (State::Over, Paid::Before),
        _ if list(order, "fulfillments").iter().any(is_own) => (State::Over, Paid::Before),
        (_, "partially_captured" | "partially_authorized") if is_owed(order) => (State::Unpaid, Paid::Before),
        (_, "captured" | "partially_captured" | "partially_refunded") => (State::Open, Paid::Before),
        (_, "authorized" | "partially_authorized") => (State::Open, Paid::OnShipment),
        _ if is_free => (State::Open, Paid::Before),
        _ => (State::Unpaid, Paid::Before),
    }
}

fn goods(item: &Value, amount: Amount) -> Goods {
    Goods {
        id: text(item, "/id").to_owned(),
        item: text(item, "/variant_sku").trim().to_owned(),
        name: text(item, "/title").to_owned(),
        quantity: units(item, "quantity"),
        amount,
    }
}

/// Whether a line or a fulfillment is shipped. Downloads and gift cards stay with the shop.
fn is_sent(item: &Value) -> bool {
    item.get("requires_shipping").and_then(Value::as_bool).unwrap_or(true)
}

/// Reads an order.
///
/// # Errors
/// An invalid currency.
pub fn placed(order: &Value) -> Result<Placed, String> {
    let code = text(order, "/currency_code").to_uppercase();
    let currency = Currency::entered(&code).map_err(|reject| reject.message)?;
    let (mut state, paid) = state(order);
    let mut sum = Sum { currency, parts: 0, minor: 0 };
    let lines = list(order, "items").iter().map(|item| (item, sum.amount(item)));
    let lines: Vec<Goods> = lines.filter(|(item, _)| is_sent(item)).map(|(item, amount)| goods(item, amount)).collect();
    let methods = list(order, "shipping_methods");
    let mut delivery = Amount::default();
    for method in methods {
        let Amount { full_minor, paid_minor, taxes } = sum.amount(method);
        delivery.full_minor += full_minor;
        delivery.paid_minor += paid_minor;
        delivery.taxes.extend(taxes);
    }
    let total = parts(order, "total", currency) + parts(order, "credit_line_total", currency);
    if state == State::Open && (sum.parts - total).abs() >= PARTS {
        let (sum, total) = (rounded(sum.parts), rounded(total));
        state = State::Wrong(format!("its lines cost {sum} minor units, and the order {total}"));
    }
    if lines.is_empty() {
        state = State::Over;
    }
    let (customer, recipient) = (person(order, "billing_address"), person(order, "shipping_address"));
    let customer = if customer.name.is_empty() { recipient.clone() } else { customer };
    Ok(Placed {
        number: order.get("display_id").map(ToString::to_string).unwrap_or_default(),
        state,
        placed_ms: moment::parse_ms(text(order, "/created_at"))?,
        currency,
        paid,
        customer: Person { email: text(order, "/email").to_owned(), ..customer },
        recipient,
        goods: lines,
        delivery,
        service: methods.first().map(|method| text(method, "/name").to_owned()).unwrap_or_default(),
        reservation_id: reservation(order).to_owned(),
    })
}

/// A payment, with the amount that the shop still holds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Payment {
    pub id: String,
    /// Captured and not paid back, minor units.
    pub left_minor: i64,
    /// Authorised at a provider and not captured, minor units.
    uncaptured_minor: i64,
    /// Its authorisation was released.
    is_released: bool,
}

/// Payments of an order.
pub fn payments(order: &Value, currency: Currency) -> Vec<Payment> {
    let all = list(order, "payment_collections").iter().flat_map(|collection| list(collection, "payments"));
    let payment = |of: &Value| {
        let sum = |name: &str| total_minor(list(of, name), "amount", currency);
        let uncaptured_minor = (minor(of, "amount", currency) - sum("captures")).max(0);
        Payment {
            id: text(of, "/id").to_owned(),
            left_minor: sum("captures") - sum("refunds"),
            uncaptured_minor: if text(of, "/provider_id") == MANUAL { 0 } else { uncaptured_minor },
            is_released: !text(of, "/canceled_at").is_empty(),
        }
    };
    all.map(payment).collect()
}

/// The unit price at which an edited line keeps only its remaining units' share of its discount; `None`: the line needs no other price.
///
/// Medusa leaves the whole discount on a reduced line, and has no call to change it. Its `carry_over_promotions` would apply today's rules instead,
/// which can take the discount away.
pub fn price_after_edit(before: &Value, after: &Value, currency: Currency) -> Option<f64> {
    let number = |of: &Value, name: &str| of.get(name).and_then(Value::as_f64);
    let share = number(after, "quantity")? / number(before, "quantity")?;
    let missing = number(before, "total")? * share - number(after, "total")?;
    // A unit price may exclude tax, so it is scaled.
    let price = number(before, "unit_price")? * (1.0 + missing / (number(before, "original_total")? * share));
    let is_missing = missing * f64::from(10_u32.pow(currency.exponent())) >= 0.5;
    (is_missing && price.is_finite() && share > 0.0).then_some(price)
}

/// Reads an order's state in the shop.
pub fn standing(order: &Value, currency: Currency) -> InShop {
    let items = list(order, "items");
    let lines = items.iter().filter(|item| is_sent(item));
    let lines: BTreeMap<String, i64> =
        lines.map(|item| (text(item, "/id").to_owned(), units(item, "quantity"))).collect();
    let mut parcels = BTreeMap::new();
    for fulfillment in list(order, "fulfillments").iter().filter(|of| text(of, "/canceled_at").is_empty()) {
        let name = text(fulfillment, &format!("/metadata/{PARCEL}"));
        if !name.is_empty() {
            *parcels.entry(name.to_owned()).or_insert(true) &= !text(fulfillment, "/shipped_at").is_empty();
        }
    }
    let mut refunds = BTreeMap::new();
    let paid = list(order, "payment_collections").iter().flat_map(|collection| list(collection, "payments"));
    for refund in paid.flat_map(|payment| list(payment, "refunds")) {
        *refunds.entry(text(refund, "/note").to_owned()).or_default() += minor(refund, "amount", currency);
    }
    let has_goods = lines.values().any(|units| *units > 0);
    let delivery = list(order, "shipping_methods").iter().filter(|_| has_goods);
    let (summary, payments) = (order.get("summary").unwrap_or(&Value::Null), payments(order, currency));
    let is_lost = |payment: &Payment| payment.is_released && payment.uncaptured_minor > 0;
    InShop {
        cancelled: text(order, "/status") == "canceled",
        lines,
        has_own_lines: !items.iter().all(is_sent),
        parcels,
        refunds,
        overpaid_minor: (-minor(summary, "pending_difference", currency)).max(0),
        price_minor: total_minor(items.iter().chain(delivery), "total", currency),
        held_minor: payments.iter().map(|payment| payment.left_minor).sum(),
        authorised_minor: payments.iter().filter(|of| !of.is_released).map(|of| of.uncaptured_minor).sum(),
        lost_authorisation: is_owed(order) && payments.iter().any(is_lost),
    }
}

//! Converts Medusa's orders to the port's orders.
//!
//! Medusa does not round its totals: taxes are exact, and a line may cost 8.3333. The lines are rounded so that their sum is the total that the
//! customer paid.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_desk_core::shops::InShop;
use stockmesh_formats::orders::{Paid, Person, ShopTax};
use stockmesh_service::moment;
use stockmesh_types::{Currency, share};

use super::super::{Amount, Goods, Placed, State, written};
use super::objects::{Address, Fulfillment, Item, Order, Price, TaxLine, Transaction};

/// Fields of an order that are read.
pub const FIELDS: &str = "id,display_id,status,created_at,currency_code,email,metadata,total,credit_line_total,payment_status,\
    summary.pending_difference,items.id,items.title,items.variant_sku,items.quantity,items.unit_price,items.requires_shipping,items.total,\
    items.original_total,items.tax_total,items.tax_lines.rate,items.tax_lines.code,shipping_methods.name,shipping_methods.total,\
    shipping_methods.original_total,shipping_methods.tax_total,shipping_methods.tax_lines.rate,shipping_methods.tax_lines.code,\
    *items.adjustments,*shipping_methods.adjustments,\
    *shipping_address,*billing_address,fulfillments.id,fulfillments.metadata,fulfillments.shipped_at,fulfillments.canceled_at,\
    fulfillments.requires_shipping,fulfillments.labels.id,payment_collections.status,payment_collections.payments.id,payment_collections.payments.amount,\
    payment_collections.payments.provider_id,payment_collections.payments.canceled_at,payment_collections.payments.captures.amount,\
    payment_collections.payments.refunds.amount,payment_collections.payments.refunds.note";
/// Medusa's provider for cash on delivery and bank transfers. Its authorisations hold no money.
const MANUAL: &str = "pp_system_default";
/// Subdivisions of a minor unit, used for unrounded amounts.
const PARTS: i64 = 10_000;

pub(super) fn units(quantity: f64) -> i64 {
    quantity.round() as i64
}

pub(super) fn currency(order: &Order) -> Result<Currency, String> {
    Currency::entered(&order.currency_code.to_uppercase()).map_err(|reject| reject.message)
}

/// An amount in subdivisions of a minor unit. Rounding removes the floating-point noise of JSON numbers.
fn parts(amount: f64, currency: Currency) -> i64 {
    (amount * f64::from(10_u32.pow(currency.exponent())) * PARTS as f64).round() as i64
}

fn rounded(parts: i64) -> i64 {
    (parts + PARTS / 2).div_euclid(PARTS)
}

/// An amount in minor units.
fn minor(amount: f64, currency: Currency) -> i64 {
    rounded(parts(amount, currency))
}

/// Sum of amounts, in minor units.
fn total_minor(amounts: impl Iterator<Item = f64>, currency: Currency) -> i64 {
    rounded(amounts.map(|amount| parts(amount, currency)).sum())
}

/// Rounds amounts so that they add up to their rounded sum.
struct Sum {
    currency: Currency,
    parts: i64,
    minor: i64,
}

impl Sum {
    fn amount(&mut self, price: &Price) -> Amount {
        self.parts += parts(price.total, self.currency);
        let before = std::mem::replace(&mut self.minor, rounded(self.parts));
        let paid_minor = self.minor - before;
        let discount = parts(price.original_total, self.currency) - parts(price.total, self.currency);
        let tax_minor = if paid_minor > 0 { minor(price.tax_total, self.currency) } else { 0 };
        Amount {
            full_minor: paid_minor + rounded(discount).max(0),
            paid_minor,
            taxes: taxes(&price.tax_lines, tax_minor),
        }
    }
}

/// Taxes of a line: their sum is spread by their rates.
fn taxes(lines: &[TaxLine], tax_minor: i64) -> Vec<ShopTax> {
    let rates = lines.iter().map(|tax| (tax.code.clone(), (tax.rate * 10_000.0).round() as i64));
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

fn person(address: &Address) -> Person {
    let lines = [&address.company, &address.address_1, &address.address_2].map(|line| written(line));
    Person {
        name: written(&format!("{} {}", address.first_name, address.last_name)),
        email: String::new(),
        phone: written(&address.phone),
        lines: lines.into_iter().filter(|line| !line.is_empty()).collect(),
        city: written(&address.city),
        postal_code: written(&address.postal_code),
        region: written(&address.province),
        country: written(&address.country_code).to_uppercase(),
    }
}

/// Whether the shop awaits a payment. An edit of an order can add one.
fn is_owed(order: &Order) -> bool {
    let owed = ["not_paid", "awaiting", "partially_authorized", "failed"];
    order.payment_collections.iter().any(|of| owed.contains(&of.status.as_str()))
}

/// Whether the network should ship the order, and when it is paid.
fn state(order: &Order) -> (State, Paid) {
    let is_own =
        |of: &Fulfillment| of.requires_shipping && of.metadata.stockmesh_parcel.is_empty() && of.canceled_at.is_none();
    let is_free = order.total == 0.0;
    match (order.status.as_str(), order.payment_status.as_str()) {
        ("canceled" | "completed" | "archived", _) | (_, "refunded" | "canceled") => (State::Over, Paid::Before),
        _ if order.fulfillments.iter().any(is_own) => (State::Over, Paid::Before),
        (_, "partially_captured" | "partially_authorized") if is_owed(order) => (State::Unpaid, Paid::Before),
        (_, "captured" | "partially_captured" | "partially_refunded") => (State::Open, Paid::Before),
        (_, "authorized" | "partially_authorized") => (State::Open, Paid::OnShipment),
        _ if is_free => (State::Open, Paid::Before),
        _ => (State::Unpaid, Paid::Before),
    }
}

fn goods(item: &Item, amount: Amount) -> Goods {
    Goods {
        id: item.id.clone(),
        item: item.variant_sku.trim().to_owned(),
        name: item.title.clone(),
        quantity: units(item.quantity),
        amount,
    }
}

/// Converts an order. Fails for an invalid currency or time.
pub(super) fn placed(order: &Order) -> Result<Placed, String> {
    let currency = currency(order)?;
    let (mut state, paid) = state(order);
    let mut sum = Sum { currency, parts: 0, minor: 0 };
    let lines = order.items.iter().map(|item| (item, sum.amount(&item.price)));
    let lines: Vec<Goods> =
        lines.filter(|(item, _)| item.requires_shipping).map(|(item, amount)| goods(item, amount)).collect();
    let methods = &order.shipping_methods;
    let mut delivery = Amount::default();
    for method in methods {
        let Amount { full_minor, paid_minor, taxes } = sum.amount(&method.price);
        delivery.full_minor += full_minor;
        delivery.paid_minor += paid_minor;
        delivery.taxes.extend(taxes);
    }
    let total = parts(order.total, currency) + parts(order.credit_line_total, currency);
    if state == State::Open && (sum.parts - total).abs() >= PARTS {
        let (sum, total) = (rounded(sum.parts), rounded(total));
        state = State::Wrong(format!("its lines cost {sum} minor units, and the order {total}"));
    }
    if lines.is_empty() {
        state = State::Over;
    }
    let (customer, recipient) = (person(&order.billing_address), person(&order.shipping_address));
    let customer = if customer.name.is_empty() { recipient.clone() } else { customer };
    let prices = order.items.iter().map(|item| &item.price).chain(methods.iter().map(|method| &method.price));
    Ok(Placed {
        number: order.display_id.to_string(),
        state,
        placed_ms: moment::parse_ms(&order.created_at).map_err(|why| format!("created_at: {why}"))?,
        currency,
        paid,
        customer: Person { email: order.email.clone(), ..customer },
        recipient,
        goods: lines,
        delivery,
        fees: Amount::default(),
        note: String::new(),
        exchanges: Vec::new(),
        marketplace: None,
        service: methods.first().map(|method| method.name.clone()).unwrap_or_default(),
        pickup_site: String::new(),
        reservation_id: order.metadata.stockmesh_reservation.clone(),
        codes: prices.flat_map(|price| &price.adjustments).filter_map(|one| one.code.clone()).collect(),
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
pub(super) fn payments(order: &Order, currency: Currency) -> Vec<Payment> {
    let sum = |all: &[Transaction]| total_minor(all.iter().map(|one| one.amount), currency);
    let all = order.payment_collections.iter().flat_map(|collection| &collection.payments);
    all.map(|of| {
        let uncaptured_minor = (minor(of.amount, currency) - sum(&of.captures)).max(0);
        Payment {
            id: of.id.clone(),
            left_minor: sum(&of.captures) - sum(&of.refunds),
            uncaptured_minor: if of.provider_id == MANUAL { 0 } else { uncaptured_minor },
            is_released: of.canceled_at.is_some(),
        }
    })
    .collect()
}

/// The unit price at which an edited line keeps only its remaining units' share of its discount; `None`: the line needs no other price.
///
/// Medusa leaves the whole discount on a reduced line, and has no call to change it. Its `carry_over_promotions` would apply today's rules instead,
/// which can take the discount away.
pub(super) fn price_after_edit(before: &Item, quantity: i64, total: f64, currency: Currency) -> Option<f64> {
    let share = quantity as f64 / before.quantity;
    let missing = before.price.total * share - total;
    // A unit price may exclude tax, so it is scaled.
    let price = before.unit_price * (1.0 + missing / (before.price.original_total * share));
    let is_missing = missing * f64::from(10_u32.pow(currency.exponent())) >= 0.5;
    (is_missing && price.is_finite() && share > 0.0).then_some(price)
}

/// Reads an order's state in the shop.
pub(super) fn in_shop(order: &Order, currency: Currency) -> InShop {
    let lines = order.items.iter().filter(|item| item.requires_shipping);
    let lines: BTreeMap<String, i64> = lines.map(|item| (item.id.clone(), units(item.quantity))).collect();
    let (mut parcels, mut untracked) = (BTreeMap::new(), BTreeSet::new());
    for fulfillment in order.fulfillments.iter().filter(|of| of.canceled_at.is_none()) {
        let name = &fulfillment.metadata.stockmesh_parcel;
        if !name.is_empty() {
            *parcels.entry(name.clone()).or_insert(true) &= fulfillment.shipped_at.is_some();
            untracked.extend(fulfillment.is_untracked().then(|| name.clone()));
        }
    }
    let mut refunds = BTreeMap::new();
    let paid = order.payment_collections.iter().flat_map(|collection| &collection.payments);
    for refund in paid.flat_map(|payment| &payment.refunds) {
        *refunds.entry(refund.note.clone()).or_default() += minor(refund.amount, currency);
    }
    let has_goods = lines.values().any(|units| *units > 0);
    let delivery = order.shipping_methods.iter().filter(|_| has_goods).map(|method| method.price.total);
    let payments = payments(order, currency);
    let is_lost = |payment: &Payment| payment.is_released && payment.uncaptured_minor > 0;
    InShop {
        cancelled: order.status == "canceled",
        lines,
        has_own_lines: !order.items.iter().all(|item| item.requires_shipping),
        parcels,
        untracked,
        refunds,
        overpaid_minor: (-minor(order.summary.pending_difference, currency)).max(0),
        price_minor: total_minor(order.items.iter().map(|item| item.price.total).chain(delivery), currency),
        held_minor: payments.iter().map(|payment| payment.left_minor).sum(),
        authorised_minor: payments.iter().filter(|of| !of.is_released).map(|of| of.uncaptured_minor).sum(),
        lost_authorisation: is_owed(order) && payments.iter().any(is_lost),
        details: None,
    }
}

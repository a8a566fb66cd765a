//! Converts WooCommerce's orders to the port's orders.
//!
//! A line never loses its quantity there. Refunded units count as cancelled as far as they have not shipped, and as returned beyond that.

use std::collections::BTreeMap;

use kit::web::KnownSite;
use serde::{Deserialize, Serialize};
use stockmesh_desk_core::shops::{InShop, OrderDetails, RefundedLine, ShopParcel, ShopRefund};
use stockmesh_formats::orders::{Paid, Person};
use stockmesh_types::{Currency, Money};

use super::super::{Goods, Placed, State, written};
use super::amounts::{self, Amounts, Rounded};
use super::objects::{Address, Line, Order, Refund, plain};
use crate::shops::stock::checkout;

/// Metadata of an order: the reservation that the plugin made.
pub const RESERVATION: &str = "_stockmesh_reservation";
/// The parcels that the desk has reported, as JSON.
pub const PARCELS: &str = "_stockmesh_parcels";
/// Units that are cancelled in the network, by line, as JSON. A refund names them once it is granted.
pub const REMOVED: &str = "_stockmesh_removed";
pub const CANCELLED: &str = "_stockmesh_cancelled";
pub const READY: &str = "_stockmesh_ready";
/// Metadata of a refund: the name that the desk gave it.
pub const NAME: &str = "_stockmesh_name";
/// Longest time between WooCommerce's saving a refund and its gateway's answer, milliseconds.
const GATEWAY_MS: i64 = 5 * 60_000;

#[derive(Serialize, Deserialize)]
pub struct ToldParcel {
    pub name: String,
    pub tracking: String,
    pub units: BTreeMap<String, i64>,
}

impl Order {
    pub fn currency(&self) -> Result<Currency, String> {
        Currency::entered(&self.currency).map_err(|reject| reject.message)
    }

    pub fn goods(&self) -> impl Iterator<Item = &Line> {
        self.line_items.iter().filter(|line| !line.is_virtual)
    }

    pub fn parcels(&self) -> Vec<ToldParcel> {
        serde_json::from_str(&self.meta_data.text(PARCELS)).unwrap_or_default()
    }

    pub fn removed(&self) -> BTreeMap<String, i64> {
        serde_json::from_str(&self.meta_data.text(REMOVED)).unwrap_or_default()
    }

    /// A status tells nothing of it: cash on delivery is processing too.
    pub fn is_paid(&self) -> bool {
        self.date_paid_gmt.0 > 0
    }

    /// WooCommerce saves a refund before it asks the gateway, and deletes it after a failure. It changes the order last.
    fn is_under_way(&self, refund: &Refund, now_ms: i64) -> bool {
        refund.date_created_gmt.0 > self.date_modified_gmt.0 && now_ms - refund.date_created_gmt.0 < GATEWAY_MS
    }

    /// The lines of all refunds that name a line.
    pub fn refunds_of<'a>(&'a self, line: &Line) -> impl Iterator<Item = &'a Line> {
        let all =
            self.refunds.iter().flat_map(|of| of.line_items.iter().chain(&of.shipping_lines).chain(&of.fee_lines));
        let id = line.id.to_string();
        all.filter(move |named| named.refunded_id() == id)
    }

    pub fn refunded_minor(&self, line: &Line, currency: Currency) -> i64 {
        self.refunds_of(line).map(|of| -(of.total.minor(currency) + of.total_tax.minor(currency))).sum()
    }

    pub fn refunded_units(&self, line: &Line) -> i64 {
        self.refunds_of(line).map(|named| named.quantity.units()).sum()
    }

    pub fn shipped(&self, line: &Line) -> i64 {
        self.parcels().iter().filter_map(|parcel| parcel.units.get(&line.id.to_string())).sum()
    }

    /// Units of a line that are not cancelled.
    pub fn units(&self, line: &Line) -> i64 {
        let removed = self.removed().get(&line.id.to_string()).copied().unwrap_or(0).max(self.refunded_units(line));
        // Staff may refund everything without naming a line.
        let kept = if self.status == "refunded" { 0 } else { line.quantity.units() - removed };
        kept.max(self.shipped(line))
    }

    fn pickup(&self) -> Option<&Line> {
        self.shipping_lines.iter().find(|line| matches!(line.method_id.as_str(), "local_pickup" | "pickup_location"))
    }
}

fn person(address: &Address) -> Person {
    let lines = [&address.company, &address.address_1, &address.address_2].map(|line| written(line));
    Person {
        name: written(&format!("{} {}", address.first_name, address.last_name)),
        email: written(&address.email),
        phone: written(&address.phone),
        lines: lines.into_iter().filter(|line| !line.is_empty()).collect(),
        city: written(&address.city),
        postal_code: written(&address.postcode),
        region: written(&address.state),
        country: written(&address.country),
    }
}

/// The site whose name is in that of a pickup, or the only one. Empty: the order is shipped.
fn pickup_site(order: &Order, sites: &[KnownSite]) -> Result<String, String> {
    let Some(pickup) = order.pickup() else { return Ok(String::new()) };
    let title = plain(&format!("{} {}", pickup.method_title, pickup.meta_data.text("pickup_location")));
    let open: Vec<&KnownSite> = sites.iter().filter(|site| !site.is_retired).collect();
    let named = open.iter().filter(|site| open.len() == 1 || title.to_lowercase().contains(&site.name.to_lowercase()));
    named.max_by_key(|site| site.name.len()).map(|site| site.id.clone()).ok_or_else(|| {
        format!("its pickup \"{title}\" names none of your sites: put the site's name into it, in the order and in the shop's settings")
    })
}

/// The customer's note, and a way of paying that no provider's payout will show.
fn note(order: &Order) -> String {
    let (method, words) = (plain(&order.payment_method_title), plain(&order.customer_note));
    let is_offline = matches!(order.payment_method.as_str(), "cod" | "bacs" | "cheque") && !method.is_empty();
    let payment = is_offline.then(|| format!("Payment: {method}."));
    let parts = payment.into_iter().chain((!words.is_empty()).then(|| format!("From the customer: {words}")));
    parts.collect::<Vec<_>>().join(" ")
}

struct Conversion<'a> {
    order: &'a Order,
    currency: Currency,
    amounts: Amounts,
}

impl Conversion<'_> {
    fn share(&self, line: &Line, units: i64) -> Rounded {
        self.amounts.get(&line.id.to_string()).map(|all| all.share(0, units, line.quantity.units())).unwrap_or_default()
    }

    fn sum(&self, lines: &[Line]) -> Rounded {
        lines.iter().filter_map(|line| self.amounts.get(&line.id.to_string())).fold(Rounded::default(), Rounded::plus)
    }

    /// Refunds that paid money back. One from before the payment only lowers the amount to collect.
    fn refunds(&self, now_ms: i64) -> Vec<ShopRefund> {
        let Self { order, currency, .. } = *self;
        let unshipped = |line: &Line| (line.id.to_string(), line.quantity.units() - order.units(line));
        let mut cancelled: BTreeMap<String, i64> = order.goods().map(unshipped).collect();
        let mut refunds = Vec::new();
        for refund in &order.refunds {
            let lines = refund.line_items.iter().map(|named| {
                let (id, units) = (named.refunded_id(), named.quantity.units());
                let left = cancelled.entry(id.clone()).or_default();
                let returned = (units - *left).max(0);
                *left -= units - returned;
                let line = order.goods().find(|line| line.id.to_string() == id);
                let is_restocked = line.is_some_and(|line| !line.meta_data.text("_restock_refunded_items").is_empty());
                let minor = -(named.total.minor(currency) + named.total_tax.minor(currency));
                RefundedLine { id, minor, units, returned: if is_restocked { returned } else { 0 } }
            });
            let (lines, name) = (lines.collect(), refund.meta_data.text(NAME));
            if order.is_paid() && refund.date_created_gmt.0 >= order.date_paid_gmt.0 && name != REMOVED {
                refunds.push(ShopRefund {
                    id: refund.id.to_string(),
                    name,
                    minor: refund.amount.minor(currency),
                    is_pending: order.is_under_way(refund, now_ms),
                    lines,
                    has_delivery: !refund.shipping_lines.is_empty() || !refund.fee_lines.is_empty(),
                });
            }
        }
        refunds
    }

    /// Asks a person to book taxed lines that need no shipping. Untaxed ones are gift cards, which are no sale yet. A refund changes the text, so
    /// that a closed exception opens again.
    fn unbooked_sales(&self) -> Option<String> {
        let Self { order, currency, .. } = *self;
        let (mut sold, mut refunded) = (Rounded::default(), Rounded::default());
        for line in order.line_items.iter().filter(|line| line.is_virtual) {
            let all = self.share(line, line.quantity.units());
            if !all.taxes.is_empty() {
                let minor =
                    if order.status == "refunded" { all.paid_minor } else { order.refunded_minor(line, currency) };
                (refunded, sold) = (refunded.plus(&all.share(0, minor, all.paid_minor)), sold.plus(&all));
            }
        }
        let words = |of: &Rounded| {
            let [price, tax] = [of.paid_minor, of.taxes.values().sum()].map(|minor| Money { currency, minor });
            format!("{price} with {tax} of VAT")
        };
        let since =
            if refunded.paid_minor > 0 { format!(", and has refunded {}", words(&refunded)) } else { String::new() };
        (sold.paid_minor > 0 && order.is_paid()).then(|| {
            format!(
                "the shop sold downloads or services in its order {} for {}{since}. They are not booked: write a manual journal that debits Other receivables, and credits Sales and Tax payable; for a refund the other way round. Settle the payout's difference to Other receivables",
                plain(&order.number),
                words(&sold)
            )
        })
    }

    fn in_shop(&self, now_ms: i64) -> InShop {
        let Self { order, currency, .. } = *self;
        let (status, told) = (order.status.as_str(), order.parcels());
        let lines: BTreeMap<String, i64> = order.goods().map(|line| (line.id.to_string(), order.units(line))).collect();
        let open = order.goods().map(|line| (line.id.to_string(), order.units(line) - order.shipped(line)));
        let open: BTreeMap<String, i64> = open.filter(|(_, units)| *units > 0).collect();
        // Staff also put orders into the trash that are long done.
        let cancelled = match status {
            "cancelled" => true,
            "trash" => !open.is_empty() || told.is_empty(),
            _ => status == "refunded" && told.is_empty(),
        };
        let parcels = told.iter().map(|parcel| (parcel.name.clone(), !parcel.tracking.is_empty())).collect();
        let told = told.into_iter().map(|ToldParcel { name, tracking, units }| (name, tracking, units));
        let by_hand = (status == "completed" && !open.is_empty()).then(|| (String::new(), String::new(), open));
        let parcel = |(name, tracking, units)| ShopParcel { name, tracking, units, ..ShopParcel::default() };
        let own = order.line_items.iter().filter(|line| line.is_virtual);
        let own_minor: i64 = own.map(|line| self.share(line, order.units(line)).paid_minor).sum();
        let goods_minor: i64 = order.goods().map(|line| self.share(line, order.units(line)).paid_minor).sum();
        let charges = self.sum(&order.shipping_lines).plus(&self.sum(&order.fee_lines));
        let charges_minor = if lines.values().any(|units| *units > 0) { charges.paid_minor } else { 0 };
        let refunded_minor: i64 = order.refunds.iter().map(|refund| refund.amount.minor(currency)).sum();
        let stop = matches!(status, "pending" | "on-hold" | "failed")
            .then(|| "the shop awaits its payment again, or has put it on hold: hold it here too, or set it to Processing there");
        let details = OrderDetails {
            fulfilments: told.chain(by_hand).map(parcel).collect(),
            refunds: self.refunds(now_ms),
            own_minor: if cancelled { 0 } else { own_minor },
            elsewhere: Vec::new(),
            is_paid: order.is_paid() || (status == "processing" && order.payment_method == "cod"),
            cancelled_by_desk: !order.meta_data.text(CANCELLED).is_empty(),
            awaits_ready: order.pickup().is_some() && order.meta_data.text(READY).is_empty(),
            takes_late_tracking: true,
            stop: stop.map(str::to_owned),
            notice: self.unbooked_sales(),
        };
        let mut refunds = BTreeMap::new();
        for refund in details.refunds.iter().filter(|refund| refund.minor > 0) {
            *refunds.entry(refund.name.clone()).or_default() += refund.minor;
        }
        InShop {
            cancelled,
            lines,
            has_own_lines: order.line_items.iter().any(|line| line.is_virtual),
            parcels,
            refunds,
            price_minor: if cancelled { 0 } else { goods_minor + charges_minor + own_minor },
            held_minor: if order.is_paid() { order.total.minor(currency) - refunded_minor } else { 0 },
            details: Some(details),
            ..InShop::default()
        }
    }
}

/// Converts an order. Fails for an invalid currency.
pub fn convert(order: &Order, sites: &[KnownSite], now_ms: i64) -> Result<(Placed, InShop), String> {
    let currency = order.currency()?;
    let amounts = amounts::round(order, currency);
    let adds_up = amounts.is_some() && order.goods().all(|line| line.quantity.0.fract() == 0.0);
    let of = Conversion { order, currency, amounts: amounts.unwrap_or_default() };
    let (shop, status, site) = (of.in_shop(now_ms), order.status.as_str(), pickup_site(order, sites));
    let goods = order.goods().filter(|line| order.units(line) > 0).map(|line| {
        let (id, name, quantity) = (line.id.to_string(), plain(&line.name), order.units(line));
        Goods { id, item: line.sku.clone(), name, quantity, amount: of.share(line, quantity).amount(order) }
    });
    let goods: Vec<Goods> = goods.collect();
    let (customer, mut recipient) = (person(&order.billing), person(&order.shipping));
    if order.shipping.address_1.trim().is_empty() {
        recipient = Person { email: String::new(), ..customer.clone() };
    }
    let wrong = |why: &str| State::Wrong(why.to_owned());
    let state = match status {
        "processing" | "completed" | "refunded" if goods.is_empty() => {
            of.unbooked_sales().map_or(State::Over, State::Wrong)
        }
        "checkout-draft" | "auto-draft" | "failed" | "cancelled" | "refunded" | "completed" | "trash" => State::Over,
        _ if goods.is_empty() => State::Over,
        "pending" | "on-hold" => State::Unpaid,
        "processing" => match &site {
            _ if !adds_up => wrong("its lines don't add up to its total, or have parts of units: enter it here"),
            Err(why) => wrong(why),
            // The site would hand it over without asking for the money.
            Ok(site) if !site.is_empty() && !order.is_paid() => wrong(
                "it is to be paid at its pickup: take it as an order at the store's till, and cancel it in the shop",
            ),
            Ok(site) if site.is_empty() && recipient.lines.is_empty() => {
                wrong("it has no address: add one in the shop")
            }
            Ok(_) => State::Open,
        },
        _ if order.is_paid() => {
            wrong(&format!("its status is {}: set it to Processing to have it shipped", plain(status)))
        }
        _ => State::Unpaid,
    };
    let (placed_ms, mut reservation_id) = (order.date_created_gmt.0, order.meta_data.text(RESERVATION));
    // An abandoned payment must not keep units for as long as a bank transfer does.
    if status != "pending" {
        reservation_id = checkout::renewed(&reservation_id, now_ms - placed_ms);
    }
    let number: String =
        order.number.chars().filter(|one| one.is_ascii_alphanumeric() || "._-".contains(*one)).collect();
    let placed = Placed {
        number: if number.is_empty() { order.id.to_string() } else { number },
        state,
        placed_ms,
        currency,
        paid: if order.is_paid() { Paid::Before } else { Paid::OnShipment },
        customer: if customer.name.is_empty() {
            Person { email: customer.email, ..recipient.clone() }
        } else {
            customer
        },
        recipient,
        goods,
        delivery: of.sum(&order.shipping_lines).amount(order),
        fees: of.sum(&order.fee_lines).amount(order),
        service: order.shipping_lines.first().map(|line| plain(&line.method_title)).unwrap_or_default(),
        pickup_site: site.unwrap_or_default(),
        reservation_id,
        codes: order.coupon_lines.iter().map(|coupon| coupon.code.clone()).collect(),
        note: note(order),
        exchanges: Vec::new(),
        marketplace: None,
    };
    Ok((placed, shop))
}

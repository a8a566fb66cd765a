//! Converts an order of Amazon to the port's form.
//!
//! Amazon charges a buyer on shipment and refunds by itself, so the order shows no money that the desk could pay back.

use std::collections::BTreeMap;

use stockmesh_desk_core::shops::{InShop, OrderDetails, ShopParcel};
use stockmesh_formats::orders::{Paid, Person};
use stockmesh_types::{Currency, HOUR_MS, LogTime};

use super::super::marketplace::{LAST_CALL_MS, MarketplaceOrder};
use super::super::{Goods, Placed, State, excerpt, written};
use super::amounts::{self, Amounts};
use super::objects::{Address, Line, Order};

pub const OPEN: [&str; 4] = ["PENDING_AVAILABILITY", "PENDING", "UNSHIPPED", "PARTIALLY_SHIPPED"];
/// Programs in which the seller sends no parcel of its own.
const PROGRAMS: [(&str, &str); 3] = [
    ("IN_STORE_PICK_UP", "a pickup in a store"),
    ("AMAZON_EASY_SHIP", "an Easy Ship order"),
    ("DELIVERY_BY_AMAZON", "delivered by Amazon"),
];
const NO_ADDRESS: &str =
    "Amazon withholds the address: the app needs the role Direct-to-Consumer Shipping, and then a new refresh token";
const CANCEL_REQUESTED: &str =
    "the buyer asks to cancel, so it is on hold: cancel it in Seller Central, or release the hold to ship it";
const LAST_CALL: &str = "Amazon's latest shipping day is ending or over, and goods have not left: ship them now";
/// A day's end in the marketplace may be the next morning in UTC.
const HALF_DAY_MS: i64 = 12 * HOUR_MS;

impl Order {
    pub fn status(&self) -> &str {
        &self.fulfillment.fulfillment_status
    }

    /// Whether the seller has yet to ship goods of it, or may have to.
    pub fn is_open(&self) -> bool {
        OPEN.contains(&self.status()) && !self.is_fba()
    }

    pub fn is_fba(&self) -> bool {
        self.fulfillment.fulfilled_by == "AMAZON"
    }

    /// Whether Amazon has sold and shipped it. A free replacement has no price, and an order of another channel is that channel's sale.
    fn is_fba_sale(&self) -> bool {
        let is_sale = self.sales_channel.channel_name == "AMAZON" && !self.currency_code().is_empty();
        self.is_fba() && is_sale && self.status() == "SHIPPED"
    }

    /// Empty while Amazon states no amount, as for a pending order.
    pub fn currency_code(&self) -> &str {
        let of_lines = self
            .order_items
            .iter()
            .flat_map(|line| [line.proceeds.proceeds_total.as_ref(), Some(&line.product.price.unit_price)]);
        let mut all = self.proceeds.grand_total.iter().chain(of_lines.flatten());
        all.find(|money| !money.currency_code.is_empty()).map_or("", |money| &money.currency_code)
    }

    /// Text that differs after each change that matters here, even if Amazon leaves the time of change as it was.
    pub fn mark(&self) -> String {
        let requests = self.order_items.iter().filter(|line| line.cancellation.cancellation_request.is_some()).count();
        format!("{} {} {requests} {}", self.last_updated_time.0, self.status(), self.packages.len())
    }

    /// Amazon's ids of lines are unique only within their order.
    pub fn line_id(&self, order_item_id: &str) -> String {
        format!("{}/{order_item_id}", self.order_id)
    }

    /// Units of a line that are not cancelled.
    pub fn units(&self, line: &Line) -> i64 {
        let ordered = i64::from(line.quantity_ordered);
        match (self.status(), &line.cancellation.cancellation_execution) {
            ("CANCELLED", _) => 0,
            (_, Some(_)) => line.fulfillment.quantity_fulfilled.clamp(0, ordered),
            (_, None) => ordered,
        }
    }

    /// The shipped parcels. Units that are fulfilled without a package make one more.
    pub fn parcels(&self) -> Vec<ShopParcel> {
        let shipped =
            self.packages.iter().filter(|one| !matches!(one.package_status.status.as_str(), "PENDING" | "CANCELLED"));
        let mut parcels = Vec::from_iter(shipped.filter(|one| !one.package_items.is_empty()).map(|one| ShopParcel {
            tracking: one.tracking_number.clone(),
            units: one.package_items.iter().map(|of| (self.line_id(&of.order_item_id), of.quantity)).collect(),
            ..ShopParcel::default()
        }));
        // Two parcels may share a tracking number, so each package answers for one.
        let mut shown = parcels.clone();
        for ours in &self.confirmed {
            match shown.iter().position(|one| one.tracking == ours.tracking) {
                Some(at) => _ = shown.remove(at),
                None => parcels.push(ours.clone()),
            }
        }
        let rest = self.order_items.iter().map(|line| {
            let id = self.line_id(&line.order_item_id);
            let fulfilled =
                if self.status() == "SHIPPED" { self.units(line) } else { line.fulfillment.quantity_fulfilled };
            let packed: i64 = parcels.iter().filter_map(|parcel| parcel.units.get(&id)).sum();
            (id, fulfilled - packed)
        });
        let units: BTreeMap<String, i64> = rest.filter(|(_, units)| *units > 0).collect();
        parcels.extend((!units.is_empty()).then(|| ShopParcel { units, ..ShopParcel::default() }));
        parcels
    }

    /// The lines that have yet to ship, with those units.
    pub fn unshipped(&self) -> Vec<(&Line, i64)> {
        if !self.is_open() {
            return Vec::new();
        }
        let parcels = self.parcels();
        let open = self.order_items.iter().map(|line| {
            let id = self.line_id(&line.order_item_id);
            (line, self.units(line) - parcels.iter().filter_map(|parcel| parcel.units.get(&id)).sum::<i64>())
        });
        open.filter(|(_, units)| *units > 0).collect()
    }

    /// The reason why the network can't ship it, its amounts aside.
    fn obstacle(&self, marketplaces: &[String]) -> Option<String> {
        let any = |has: fn(&Line) -> bool| self.order_items.iter().any(has);
        let program = PROGRAMS.iter().find(|(word, _)| self.programs.iter().any(|program| program == word));
        let kind = if !marketplaces.contains(&self.sales_channel.marketplace_id) {
            let name = excerpt(&self.sales_channel.marketplace_name);
            return Some(format!(
                "its marketplace {name} is not chosen in the settings: choose it, or ship the order by hand"
            ));
        } else if let Some((_, kind)) = program {
            kind
        } else if any(|line| !line.fulfillment.shipping.shipping_constraints.cash_on_delivery.is_empty()) {
            "paid on delivery"
        } else if any(|line| !matches!(line.product.condition.condition_type.as_str(), "" | "NEW" | "PREORDER")) {
            "for goods that are not new"
        } else if !self.parcels().is_empty() {
            "partly shipped already"
        } else {
            return None;
        };
        Some(format!(
            "it is {kind}, which Stockmesh does not take: handle it in Seller Central, and enter the sale here"
        ))
    }

    fn note(&self) -> String {
        let preference = &self.recipient.delivery_preference;
        let gifts = self.order_items.iter().map(|line| &line.fulfillment.packing.gift_option);
        let all = [("Leave at", &preference.drop_off_location), ("Directions", &preference.address_instruction)];
        let all = all
            .into_iter()
            .chain(gifts.flat_map(|gift| [("Gift wrap", &gift.gift_wrap_level), ("Gift message", &gift.gift_message)]));
        let texts =
            all.filter(|(_, text)| !text.trim().is_empty()).map(|(label, text)| format!("{label}: {}", written(text)));
        Vec::from_iter(texts).join("; ")
    }
}

/// The buyer's e-mail address is never read, so no mail can reach them.
fn person(address: &Address) -> Person {
    let lines = [&address.company_name, &address.address_line1, &address.address_line2, &address.address_line3];
    Person {
        name: written(&address.name),
        email: String::new(),
        phone: written(&address.phone),
        lines: lines.into_iter().map(|line| written(line)).filter(|line| !line.is_empty()).collect(),
        city: written(&address.city),
        postal_code: written(&address.postal_code),
        region: written(&address.state_or_region),
        country: written(&address.country_code).to_uppercase(),
    }
}

/// The goods have their seller SKUs as items. `marketplaces`: the ids of those whose orders are taken.
pub fn convert(order: &Order, marketplaces: &[String], now_ms: i64) -> Result<(Placed, InShop), String> {
    let recipient = person(&order.recipient.delivery_address);
    let lines = Vec::from_iter(order.order_items.iter().filter(|line| order.units(line) > 0));
    let currency = Currency::new(order.currency_code());
    let amounts = currency
        .clone()
        .map_err(|_| "Amazon states no price".to_owned())
        .and_then(|currency| amounts::split(order, &lines, currency));
    let state = match order.status() {
        _ if order.is_fba_sale() => match &amounts {
            _ if !marketplaces.contains(&order.sales_channel.marketplace_id) => State::Wrong(format!(
                "Amazon has shipped it for {}, which is not chosen in the settings: choose that marketplace",
                excerpt(&order.sales_channel.marketplace_name)
            )),
            Err(why) => State::Wrong(format!("its amounts can't be booked. {why}")),
            Ok(_) => State::Over,
        },
        _ if !order.is_open() || lines.is_empty() => State::Over,
        "PENDING" | "PENDING_AVAILABILITY" => State::Unpaid,
        _ => match (order.obstacle(marketplaces), &amounts) {
            _ if recipient.lines.is_empty() => return Err(NO_ADDRESS.to_owned()),
            (Some(why), _) => State::Wrong(why),
            (None, Err(why)) => State::Wrong(format!("its amounts can't be booked. {why}")),
            (None, Ok(_)) => State::Open,
        },
    };
    let Amounts { goods, delivery, fees, remitted } = amounts.unwrap_or_default();
    let goods = Vec::from_iter(lines.iter().enumerate().map(|(at, line)| Goods {
        id: order.line_id(&line.order_item_id),
        item: line.product.seller_sku.clone(),
        name: excerpt(&line.product.title),
        quantity: order.units(line),
        amount: goods.get(at).cloned().unwrap_or_default(),
    }));
    let (unshipped, ship_by_ms) = (order.unshipped(), order.fulfillment.ship_by_window.latest_date_time.0);
    let day_of = |end_ms: i64| (end_ms > order.created_time.0).then(|| LogTime(end_ms - HALF_DAY_MS).date());
    let mut ioss_numbers = lines.iter().map(|line| &line.fulfillment.shipping.international_shipping.ioss_number);
    let terms = MarketplaceOrder {
        ship_by_ms,
        deliver_by: day_of(order.fulfillment.deliver_by_window.latest_date_time.0),
        ship_by: day_of(ship_by_ms),
        is_from_its_warehouse: order.is_fba(),
        sold_ms: (order.is_fba_sale() && state == State::Over && !goods.is_empty())
            .then_some(order.last_updated_time.0),
        ioss_number: ioss_numbers.find(|number| !number.is_empty()).map(|number| excerpt(number)).unwrap_or_default(),
        remitted,
        has_unshipped: !unshipped.is_empty(),
        is_cancel_requested: unshipped.iter().any(|(line, _)| line.cancellation.cancellation_request.is_some()),
    };
    let is_late = terms.ship_by_ms > 0 && now_ms >= terms.ship_by_ms - LAST_CALL_MS && terms.has_unshipped;
    let stop = terms.is_cancel_requested.then_some(CANCEL_REQUESTED).or(is_late.then_some(LAST_CALL));
    let shop = InShop {
        cancelled: order.status() == "CANCELLED",
        lines: goods.iter().map(|goods| (goods.id.clone(), goods.quantity)).collect(),
        details: Some(OrderDetails {
            fulfilments: order.parcels(),
            stop: stop.map(str::to_owned),
            ..OrderDetails::default()
        }),
        ..InShop::default()
    };
    let placed = Placed {
        number: order.order_id.clone(),
        state,
        placed_ms: order.created_time.0,
        // An order without amounts is never placed, so any currency serves.
        currency: currency.or_else(|_| Currency::new("USD")).map_err(|reject| reject.message)?,
        paid: Paid::OnShipment,
        customer: recipient.clone(),
        recipient,
        goods,
        delivery,
        fees,
        service: excerpt(&order.fulfillment.fulfillment_service_level),
        pickup_site: String::new(),
        reservation_id: String::new(),
        codes: Default::default(),
        note: order.note(),
        exchanges: Vec::new(),
        marketplace: Some(terms),
    };
    Ok((placed, shop))
}

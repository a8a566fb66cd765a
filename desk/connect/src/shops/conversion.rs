//! Converts a shop's order to a request of the network. The price of each line, and the delivery charge, are exactly what the customer paid. The
//! taxes are the shop's.

use desk_catalog::prices::{MAX_CODE_LENGTH, MAX_CODES, bundles};
use desk_orders::customers;
use desk_orders::orders::import::conversion::{details, price_of};
use desk_orders::orders::shop_sync::tables::ShopOrderRow;
use kit::keys::{Keys, hex};
use kit::store::{Connection, StoreError};
use prost::Message;
use stockmesh_desk_core::prices::orders::HeldOrder;
use stockmesh_formats::orders::{Paid, Person};
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::desk::v1::PlaceOrderForCustomerRequest;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_types::{Charge, ItemId, OrderId, share};

use super::port::marketplace::MarketplaceOrder;
use super::port::{Amount, Goods, Placed, Settings};

/// Longest postal code.
const MAX_POSTAL_CODE: usize = 16;
/// Bytes of a checksum: enough to notice a change, but too few to identify a person.
const CHECKSUM_BYTES: usize = 4;

/// Id of an order in the network.
///
/// # Errors
/// A human-readable reason why the shop's number can't be part of an order id.
pub fn order_id(placed: &Placed, name: &str, settings: &Settings) -> Result<String, String> {
    let id = format!("{}{}", settings.prefix(name), placed.number);
    OrderId::new(&id).map(|id| id.to_string()).map_err(|reject| reject.message)
}

fn price(recipient: &Person, amount: &Amount) -> Result<wire::LinePrice, String> {
    price_of(recipient, amount.full_minor, amount.full_minor - amount.paid_minor, &amount.taxes)
}

/// Goods as a line with this number, or the reason why they can't be one.
pub fn line(recipient: &Person, goods: &Goods, number: u32) -> Result<wire::OrderLine, String> {
    let Goods { item, name, quantity, amount, .. } = goods;
    if item.is_empty() {
        return Err(format!("{name:?} has no SKU in the shop: give it the number of its item"));
    }
    ItemId::check(item).map_err(|_| {
        format!("\"{name}\" has the SKU {item}, which no item can have: give it its item's SKU in the shop")
    })?;
    Ok(wire::OrderLine {
        line: number,
        stock_key: Some(wire::StockKey { item: item.clone(), ..wire::StockKey::default() }),
        quantity: *quantity,
        price: Some(price(recipient, amount).map_err(|why| format!("{name:?}: {why}"))?),
        ..wire::OrderLine::default()
    })
}

/// A destination as the coordinator stores it.
pub fn place(recipient: &Person) -> wire::Place {
    wire::Place {
        country_code: recipient.country.clone(),
        postal_code: recipient.postal_code.chars().take(MAX_POSTAL_CODE).collect(),
        ..wire::Place::default()
    }
}

/// The part of a postal code that names a district. A whole British or Canadian one names a few houses.
fn district(recipient: &Person) -> String {
    let code = recipient.postal_code.split([' ', '-']).next().unwrap_or_default();
    let is_whole = matches!(recipient.country.as_str(), "GB" | "CA" | "IE") && code.len() > 4;
    let length = match recipient.country.as_str() {
        "GB" if is_whole => code.chars().count().saturating_sub(3),
        _ if is_whole => 3,
        "NL" => 4,
        _ => 5,
    };
    code.chars().take(length).collect()
}

/// Adds a marketplace's terms. Feeds can't forget, so they get no more of its buyer's address than sourcing needs.
fn add_terms(order: &mut wire::Order, terms: &MarketplaceOrder, recipient: &Person) {
    order.ship_to = Some(wire::Place { postal_code: district(recipient), ..place(recipient) });
    if let Some(day) = terms.deliver_by {
        order.delivery.get_or_insert_default().deliver_by = day.to_string();
    }
    if let Some(day) = terms.ship_by {
        order.delivery.get_or_insert_default().ship_by = day.to_string();
    }
    let are_charges_remitted = terms.remitted.len() == order.lines.len();
    let lines = order.lines.iter_mut().enumerate().filter(|(at, _)| terms.remitted.contains(at));
    let charges = order.charges.iter_mut().filter(|_| are_charges_remitted).map(|charge| &mut charge.price);
    // A rate of 0 keeps the coordinator from taking its own VAT out of the price.
    for price in lines.map(|(_, line)| &mut line.price).chain(charges).flatten().filter(|price| price.taxes.is_empty())
    {
        let (jurisdiction, regime) = (recipient.country.clone(), wire::TaxRegime::Vat.into());
        let taxable_minor = price.sales_minor - price.discount_minor;
        price.taxes.push(wire::TaxLine { jurisdiction, regime, taxable_minor, ..wire::TaxLine::default() });
    }
}

/// The order with its customer, as the desk takes it.
///
/// # Errors
/// A human-readable reason why the network can't represent the order as the shop has it.
pub fn request(placed: &Placed, name: &str, settings: &Settings) -> Result<PlaceOrderForCustomerRequest, String> {
    let recipient = &placed.recipient;
    let line = |(goods, number)| line(recipient, goods, number);
    let mut charges = Vec::new();
    let all =
        [("delivery", wire::ChargeKind::Delivery, &placed.delivery), ("fees", wire::ChargeKind::Service, &placed.fees)];
    for ((word, kind, amount), charge) in all.into_iter().filter(|(.., amount)| amount.paid_minor > 0).zip(1..) {
        let price = Some(price(recipient, amount).map_err(|why| format!("{word}: {why}"))?);
        charges.push(wire::OrderCharge { charge, kind: kind.into(), price });
    }
    let terms = match placed.paid {
        Paid::Before => wire::PaymentTerms::Prepaid,
        Paid::OnShipment => wire::PaymentTerms::OnShipment,
        Paid::OnAccount => wire::PaymentTerms::OnAccount,
    };
    let service = settings.services.get(&placed.service);
    let delivery = service.map(|service| wire::DeliveryTerms { service: service.clone(), ..Default::default() });
    let pickup = wire::DeliveryTerms { pickup_node: placed.pickup_site.clone(), ..Default::default() };
    let delivery = if placed.pickup_site.is_empty() { delivery } else { Some(pickup) };
    let mut order = wire::Order {
        order_id: order_id(placed, name, settings)?,
        channel: settings.channel(name).to_owned(),
        placed_time_ms: placed.placed_ms,
        customer: None,
        ship_to: Some(place(recipient)),
        currency_code: placed.currency.to_string(),
        lines: placed.goods.iter().zip(1..).map(line).collect::<Result<_, _>>()?,
        shortage_policy: wire::ShortagePolicy::Backorder.into(),
        payment_terms: terms.into(),
        delivery,
        charges,
    };
    if let Some(terms) = &placed.marketplace {
        add_terms(&mut order, terms, recipient);
    }
    let (customer, recipient) = (details(&placed.customer), details(recipient));
    let is_other = (&customer.name, &customer.address) != (&recipient.name, &recipient.address);
    // An odd code must not stop a paid order.
    let printable = |code: &String| code.chars().filter(|letter| !letter.is_control()).take(MAX_CODE_LENGTH).collect();
    Ok(PlaceOrderForCustomerRequest {
        order: Some(order),
        customer: Some(customer),
        recipient: is_other.then_some(recipient),
        reservation_id: placed.reservation_id.clone(),
        // A marketplace may state no VAT where it is owed.
        compute_taxes: placed.marketplace.is_some(),
        discount_codes: placed.codes.iter().take(MAX_CODES).map(printable).collect(),
        ..PlaceOrderForCustomerRequest::default()
    })
}

/// Checksum of a recipient, used to detect a change in the shop.
pub fn checksum(recipient: &Person, keys: &Keys) -> String {
    let text = format!("recipient {}", hex(&details(recipient).encode_to_vec()));
    hex(&keys.word(&text)[..CHECKSUM_BYTES])
}

/// Whether an order's recipient was changed in the shop, but not here, after the network took the order. `with_name`: another name counts too.
pub fn goes_elsewhere(
    connection: &Connection,
    keys: &Keys,
    order: &ShopOrderRow,
    recipient: &Person,
    with_name: bool,
) -> Result<bool, StoreError> {
    if order.recipient == checksum(recipient, keys) {
        return Ok(false);
    }
    let customer = desk_base::order_facts::customer_of(connection, &order.order_id)?.unwrap_or_default();
    let known = customers::recipient(connection, keys, &order.order_id, &customer)?;
    // One that was erased is none to compare with.
    let is_renamed = |name: &str| with_name && !recipient.name.is_empty() && name != recipient.name;
    Ok(known.is_some_and(|known| known.address != details(recipient).address || is_renamed(&known.name)))
}

/// Whether the shop has a pickup at a site where the order was never to be picked up.
pub fn is_picked_up_elsewhere(connection: &Connection, order_id: &str, site: &str) -> Result<bool, StoreError> {
    let terms =
        desk_base::order_facts::facts(connection, order_id)?.into_iter().filter_map(|told| match told.body.fact? {
            Fact::OrderPlaced(placed) => placed.order?.delivery,
            Fact::OrderDeliveryChanged(changed) if !changed.too_late => changed.delivery,
            _ => None,
        });
    let sites: Vec<String> = terms.map(|terms| terms.pickup_node).collect();
    Ok(sites.last().is_some_and(|last| !last.is_empty()) && sites.iter().all(|known| known != site))
}

/// The amount by which the shop has raised the prices of an order's remaining goods and of its delivery since it was placed; negative: lowered.
/// Also returns whether the order is prepaid.
pub fn price_change(connection: &Connection, order: &ShopOrderRow, placed: &Placed) -> Result<(i64, bool), StoreError> {
    let facts = desk_base::order_facts::facts(connection, &order.order_id)?;
    let Some(HeldOrder { order: known, lines }) = HeldOrder::of(&facts) else { return Ok((0, true)) };
    let mut lines: Vec<wire::OrderLine> = lines.into_values().flatten().collect();
    bundles::attempted(connection, &order.order_id)?.iter().for_each(|bundle| bundle.fold(&mut lines));
    let owed = |price: &Option<wire::LinePrice>| price.as_ref().map_or(0, |price| Charge::from(price).owed_minor());
    let changes = placed.goods.iter().filter_map(|goods| {
        let (_, number) = order.lines.iter().zip(1..).find(|(id, _)| **id == goods.id)?;
        let line = lines.iter().find(|line| line.line == number && (1..=line.quantity).contains(&goods.quantity))?;
        let change = goods.amount.paid_minor - share(owed(&line.price), 0, goods.quantity, line.quantity);
        // The two sides may round the share of some units differently.
        (change.abs() > i64::from(goods.quantity < line.quantity)).then_some(change)
    });
    let delivery = known.charges.iter().filter(|charge| charge.kind() == wire::ChargeKind::Delivery);
    let delivery_change = placed.delivery.paid_minor - delivery.map(|charge| owed(&charge.price)).sum::<i64>();
    let change = changes.sum::<i64>() + if placed.goods.is_empty() { 0 } else { delivery_change };
    Ok((change, known.payment_terms() == wire::PaymentTerms::Prepaid))
}

//! The sample's customers all over the country, and their paid orders of today.
//!
//! Must not know: the site that an order ships from.

use stockmesh_proto::common::v1::{DeliveryTerms, Order, OrderLine, PartyRef, PaymentTerms, Place, ShortagePolicy};
use stockmesh_proto::desk::v1::customer_service_client::CustomerServiceClient;
use stockmesh_proto::desk::v1::payment_service_client::PaymentServiceClient;
use stockmesh_proto::desk::v1::price_service_client::PriceServiceClient;
use stockmesh_proto::desk::v1::{
    AddPaymentRequest, CustomerDetails, PlaceOrderForCustomerRequest, QuoteLine, QuotePricesRequest,
};

use super::books::{TRADE_CUSTOMER, TRADE_NAME};
use super::catalog::{Item, Supply};
use super::company::{SITES, address};
use super::routing::NEXT_DAY;
use super::{CURRENCY, Shop, pence, stock_key};

const FIRST_NAMES: [&str; 7] = ["Amara", "Ben", "Catrin", "Dev", "Elsie", "Farid", "Grace"];
const SURNAMES: [&str; 4] = ["Okafor", "Hughes", "Lindsay", "Marsh"];
/// Town and postal district of each customer. The first orders are theirs, in this order.
#[rustfmt::skip]
const HOMES: [(&str, &str); FIRST_NAMES.len() * SURNAMES.len()] = [
    ("Leeds", "LS6"), ("Manchester", "M20"), ("Glasgow", "G3"), ("London", "SE22"), ("Plymouth", "PL4"), ("Newcastle upon Tyne", "NE2"),
    ("Cardiff", "CF11"), ("Edinburgh", "EH10"), ("Norwich", "NR2"), ("Bristol", "BS7"), ("Birmingham", "B13"), ("Brighton", "BN1"),
    ("Aberdeen", "AB10"), ("York", "YO1"), ("Liverpool", "L17"), ("Oxford", "OX4"), ("Hull", "HU5"), ("Sheffield", "S10"),
    ("Exeter", "EX4"), ("Southampton", "SO15"), ("Cambridge", "CB4"), ("Swansea", "SA2"), ("Penzance", "TR18"), ("Ipswich", "IP1"),
    ("Harrogate", "HG1"), ("Leicester", "LE2"), ("London", "SW4"), ("Inverness", "IV2"),
];
/// Orders that are placed before the rest. The last two head the queue in Leeds, so its first batches are of both kinds: totes and single items.
const EARLY: usize = 18;
/// Index of the trade customer's order, which is on account.
const ON_ACCOUNT: usize = 13;
/// Index of the order that waits for stock.
const BACKORDERED: usize = 20;
/// Index of the order that is held for review.
const HELD: usize = 24;
/// Further orders from the north, so that the pickers in Leeds have batches.
const TO_PICK: usize = 24;
const NORTH: [usize; 6] = [0, 1, 14, 16, 17, 24];
/// Baskets of [`basket`] before this one belong to orders.
pub(super) const FIRST_FREE_BASKET: usize = HOMES.len() + TO_PICK;
const AT_ONCE: usize = 8;

/// The goods of an order that shows a routing rule at work.
#[derive(Clone, Copy)]
enum Wish {
    /// An item that every site carries.
    Core,
    /// The same, by next day.
    NextDay,
    /// An item that the warehouses lack.
    FromStore,
    /// Both of those, in two parcels.
    Split,
    /// An item that stores keep for their shelf.
    Scarce,
}

/// The last orders, by customer.
#[rustfmt::skip]
const WISHES: [(usize, Wish); 23] = {
    use Wish::{Core, FromStore, NextDay, Scarce, Split};
    [
        (2, Core), (7, Core), (12, Core), (27, Core), (7, Scarce), (4, Core), (22, Core), (18, Core), (9, Core), (3, NextDay),
        (26, NextDay), (3, NextDay), (15, NextDay), (8, Core), (10, Core), (5, FromStore), (16, FromStore), (11, Split), (8, Split), (25, Split),
        (6, Core), (19, Core), (23, Core),
    ]
};

pub(super) fn order_id(index: usize) -> String {
    format!("{}-{}", if index == ON_ACCOUNT { "TRADE" } else { "WEB" }, 1_001 + index)
}

/// One or two of `items`. The steps are wide, so that baskets differ and no item runs out.
pub(super) fn basket<'a>(items: &[&'a Item], index: usize) -> Vec<&'a Item> {
    let size = if index % 3 == 1 { 2 } else { 1 };
    (0..size).map(|line| items[(2 * index + line) * 37 % items.len()]).collect()
}

/// An item that many of the waiting orders want. No other order has it.
pub(super) fn in_demand(shop: &Shop) -> &Item {
    let items = shop.items_with(Supply::Usual);
    let ordered: Vec<_> = (0..FIRST_FREE_BASKET).flat_map(|index| basket(&items, index)).collect();
    let is_free = |item: &&Item| !is_core(item) && ordered.iter().all(|other| other.sku != item.sku);
    items.iter().copied().rev().find(is_free).unwrap_or(items[0])
}

fn is_core(item: &Item) -> bool {
    SITES.iter().all(|site| site.carries(item))
}

/// Customer, items and service of an order.
fn contents(shop: &Shop, index: usize) -> (usize, Vec<&Item>, &'static str) {
    let pick = |supply, of_core: bool| {
        let items: Vec<_> =
            shop.items.iter().filter(|item| item.supply == supply && is_core(item) == of_core).collect();
        items[index * 37 % items.len()]
    };
    let core = |supply| pick(supply, true);
    if let Some(&(person, wish)) = index.checked_sub(FIRST_FREE_BASKET).and_then(|at| WISHES.get(at)) {
        return match wish {
            Wish::Core => (person, vec![core(Supply::Usual)], ""),
            Wish::NextDay => (person, vec![core(Supply::Usual)], NEXT_DAY),
            Wish::FromStore => (person, vec![pick(Supply::OnlyInStores, false)], ""),
            Wish::Split => (person, vec![core(Supply::Usual), core(Supply::OnlyInStores)], ""),
            Wish::Scarce => (person, vec![core(Supply::Low)], ""),
        };
    }
    let mut items = basket(&shop.items_with(Supply::Usual), index);
    if index == BACKORDERED {
        items = vec![shop.items_with(Supply::Out)[0]];
    } else if index >= HOMES.len() && index.is_multiple_of(3) {
        items.push(in_demand(shop));
    }
    (if index < HOMES.len() { index } else { NORTH[index / 2 % NORTH.len()] }, items, "")
}

/// Quotes, pays and places an order, as a web shop does.
async fn place(shop: &Shop, index: usize) -> anyhow::Result<()> {
    let (person, items, service) = contents(shop, index);
    let is_trade = index == ON_ACCOUNT;
    let (channel, quantity, terms) =
        if is_trade { ("wholesale", 4, PaymentTerms::OnAccount) } else { ("web", 1, PaymentTerms::Prepaid) };
    let lines = items.iter().map(|item| QuoteLine { item: item.sku.clone(), quantity }).collect();
    let request =
        QuotePricesRequest { channel: channel.into(), currency_code: CURRENCY.into(), lines, ..Default::default() };
    let quote = call!(shop.desk, PriceServiceClient, quote_prices, request)?;
    let request = AddPaymentRequest {
        payment_id: format!("{}-card", order_id(index)),
        order_id: order_id(index),
        kind: "card".into(),
        amount: Some(pence(quote.total_minor)),
        method: "visa".into(),
        ..Default::default()
    };
    if !is_trade {
        call!(shop.desk, PaymentServiceClient, add_payment, request)?;
    }

    let (first_name, surname) = (FIRST_NAMES[person % FIRST_NAMES.len()], SURNAMES[person % SURNAMES.len()]);
    let (town, district) = HOMES[person];
    let postal_code = format!("{district} 0ZZ");
    let customer = CustomerDetails {
        name: if is_trade { TRADE_NAME.into() } else { format!("{first_name} {surname}") },
        email: format!("{first_name}.{surname}@example.com").to_lowercase(),
        phone: format!("+44 1632 9601{person:02}"),
        address: Some(address(&format!("{} Example Road", person + 1), town, &postal_code)),
    };
    let lines = (1..).zip(quote.lines).map(|(line, quoted)| OrderLine {
        line,
        stock_key: Some(stock_key(&quoted.item)),
        quantity: quoted.quantity,
        price: quoted.price,
        ..Default::default()
    });
    let order = Order {
        order_id: order_id(index),
        channel: channel.into(),
        customer: is_trade.then(|| PartyRef { id: TRADE_CUSTOMER.into() }),
        ship_to: Some(Place { country_code: "GB".into(), postal_code, ..Place::default() }),
        delivery: (!service.is_empty()).then(|| DeliveryTerms { service: service.into(), ..Default::default() }),
        currency_code: CURRENCY.into(),
        lines: lines.collect(),
        shortage_policy: ShortagePolicy::Backorder.into(),
        payment_terms: terms.into(),
        ..Default::default()
    };
    let request = PlaceOrderForCustomerRequest {
        order: Some(order),
        customer: Some(customer),
        price_signature: quote.price_signature,
        compute_taxes: true,
        review_note: if index == HELD { "Delivery and card addresses differ".into() } else { String::new() },
        ..Default::default()
    };
    shop.progress
        .eventually(async || call!(shop.desk, CustomerServiceClient, place_order_for_customer, request))
        .await
        .map(drop)
}

pub(super) async fn place_all(shop: &Shop) -> anyhow::Result<()> {
    let place = async |index| place(shop, index).await;
    shop.progress.each("early orders", AT_ONCE, 0..EARLY, &place).await?;
    shop.progress.each("later orders", AT_ONCE, EARLY..FIRST_FREE_BASKET + WISHES.len(), &place).await
}

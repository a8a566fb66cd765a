//! The sample's trade of today: paid orders in several states, two returns, and sales at the tills.
//!
//! Must not know: the history of sales.

use anyhow::Context as _;
use futures::future::try_join_all;
use stockmesh_proto::common::v1::{Order, OrderLine, PartyRef, PaymentTerms, Place, ShortagePolicy, Tender};
use stockmesh_proto::desk::v1::customer_service_client::CustomerServiceClient;
use stockmesh_proto::desk::v1::payment_service_client::PaymentServiceClient;
use stockmesh_proto::desk::v1::price_service_client::PriceServiceClient;
use stockmesh_proto::desk::v1::{
    AddPaymentRequest, CustomerDetails, PlaceOrderForCustomerRequest, QuoteLine, QuotePricesRequest,
};
use stockmesh_proto::feed::v1::{CounterSaleLine, Disposition};
use stockmesh_proto::node::v1::counter_service_client::CounterServiceClient;
use stockmesh_proto::node::v1::fulfillment_service_client::FulfillmentServiceClient;
use stockmesh_proto::node::v1::node_service_client::NodeServiceClient;
use stockmesh_proto::node::v1::{
    CreateLabelRequest, InspectReturnRequest, ListTasksRequest, PriceSaleRequest, ReceiveReturnRequest, SellRequest,
    ShipItemsRequest, ShipLine, Task,
};
use stockmesh_service::request::new_request_id;

use super::books::{TRADE_CUSTOMER, TRADE_NAME};
use super::catalog::{Item, Supply};
use super::company::{SITES, STORES, TOWNS, address};
use super::{CURRENCY, Shop, eventually, pence, stock_key};

const ORDERS: usize = 28;
/// Further orders, from near the warehouse, so that its pickers have batches.
const TO_PICK: usize = 24;
/// The first orders have shipped.
const SHIPPED: usize = 16;
/// Index of the trade customer's order, which is on account.
const ON_ACCOUNT: usize = 13;
/// Index of the order that waits for stock.
const BACKORDERED: usize = 20;
/// Index of the order that is held for review.
const HELD: usize = 24;
const TILL_SALES: usize = 16;
const FIRST_NAMES: [&str; 7] = ["Amara", "Ben", "Catrin", "Dev", "Elsie", "Farid", "Grace"];
const SURNAMES: [&str; 3] = ["Okafor", "Hughes", "Lindsay"];

fn order_id(index: usize) -> String {
    format!("{}-{}", if index == ON_ACCOUNT { "TRADE" } else { "WEB" }, 1_001 + index)
}

/// One or two items for an order or a sale. The steps are wide, so that baskets differ and no item runs out.
fn basket(shop: &Shop, index: usize) -> Vec<&Item> {
    let items = shop.items_with(Supply::Usual);
    let size = if index % 3 == 1 { 2 } else { 1 };
    (0..size).map(|line| items[(2 * index + line) * 37 % items.len()]).collect()
}

/// An item that many of the waiting orders want. No other basket has it.
pub(super) fn in_demand(shop: &Shop) -> &Item {
    let is_free = |item: &&Item| {
        (0..ORDERS + TILL_SALES + TO_PICK).flat_map(|index| basket(shop, index)).all(|other| other.sku != item.sku)
    };
    let items = shop.items_with(Supply::Usual);
    items.iter().copied().rev().find(is_free).unwrap_or(items[0])
}

/// Quotes, pays and places an order, as a web shop does. The last orders are those of returning customers.
async fn place(shop: &Shop, index: usize) -> anyhow::Result<()> {
    let items = match index {
        BACKORDERED => vec![shop.items_with(Supply::Out)[0]],
        _ if index >= ORDERS && index.is_multiple_of(3) => {
            [basket(shop, TILL_SALES + index), vec![in_demand(shop)]].concat()
        }
        _ if index >= ORDERS => basket(shop, TILL_SALES + index),
        _ => basket(shop, index),
    };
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

    let people = FIRST_NAMES.len() * SURNAMES.len();
    let person = if index < ORDERS { index % people } else { index % people.div_ceil(TOWNS.len()) * TOWNS.len() };
    let (first_name, surname) = (FIRST_NAMES[person % FIRST_NAMES.len()], SURNAMES[person % SURNAMES.len()]);
    let (town, postal_code, [latitude_e7, longitude_e7]) = TOWNS[person % TOWNS.len()];
    let customer = CustomerDetails {
        name: if is_trade { TRADE_NAME.into() } else { format!("{first_name} {surname}") },
        email: format!("{first_name}.{surname}@example.com").to_lowercase(),
        phone: format!("+44 1632 9601{person:02}"),
        address: Some(address(&format!("{} Example Road", person + 1), town, postal_code)),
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
        ship_to: Some(Place { country_code: "GB".into(), postal_code: postal_code.into(), latitude_e7, longitude_e7 }),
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
    eventually(async || call!(shop.desk, CustomerServiceClient, place_order_for_customer, request)).await.map(drop)
}

/// Ships an order, one parcel for each site. Returns one of its tasks, with the site.
async fn ship(shop: &Shop, index: usize) -> anyhow::Result<(&'static str, Task)> {
    let order_id = order_id(index);
    let parcels = eventually(async || {
        let mut parcels = Vec::new();
        for site in SITES {
            let request = ListTasksRequest { node: site.into(), order_id: order_id.clone(), ..Default::default() };
            parcels.push((site, call!(shop.sam.nodes[site], NodeServiceClient, list_tasks, request)?.tasks));
        }
        parcels.retain(|(_, tasks)| !tasks.is_empty());
        let tasks: usize = parcels.iter().map(|(_, tasks)| tasks.len()).sum();
        anyhow::ensure!(tasks >= basket(shop, index).len(), "the sites do not hear of order {order_id}");
        Ok(parcels)
    })
    .await?;
    for (site, tasks) in &parcels {
        let (node, shipment_id) = (&shop.sam.nodes[*site], format!("{order_id}-{site}"));
        eventually(async || {
            let request = CreateLabelRequest {
                node: (*site).into(),
                shipment_id: shipment_id.clone(),
                order_id: order_id.clone(),
                ..Default::default()
            };
            let label = call!(node, FulfillmentServiceClient, create_label, request)?;
            anyhow::ensure!(!label.tracking.is_empty(), "order {order_id} gets no label");
            let line =
                |task: &Task| ShipLine { allocation: task.allocation, quantity: task.quantity, ..Default::default() };
            let request = ShipItemsRequest {
                node: (*site).into(),
                request_id: new_request_id(),
                shipment_id: shipment_id.clone(),
                lines: tasks.iter().map(line).collect(),
                carrier: label.carrier,
                tracking: label.tracking,
            };
            call!(node, NodeServiceClient, ship_items, request)
        })
        .await?;
    }
    parcels.into_iter().find_map(|(site, mut tasks)| Some((site, tasks.pop()?))).context("an order has no lines")
}

/// Places all orders and ships the first. Two come back: one is on the shelf again, and one awaits inspection.
pub(super) async fn take_orders(shop: &Shop) -> anyhow::Result<()> {
    for index in 0..ORDERS {
        place(shop, index).await?;
    }
    try_join_all((ORDERS..ORDERS + TO_PICK).map(|index| place(shop, index))).await?;
    let shipped = try_join_all((0..SHIPPED).map(|index| ship(shop, index))).await?;
    for ((site, task), (return_id, is_inspected)) in shipped.into_iter().zip([("RET-1001", true), ("RET-1002", false)])
    {
        let request = ReceiveReturnRequest {
            node: site.into(),
            request_id: new_request_id(),
            return_id: return_id.into(),
            order_id: task.order_id,
            line: task.line,
            stock_key: task.stock_key,
            quantity: 1,
            reason: "wrong-size".into(),
            ..Default::default()
        };
        call!(shop.sam.nodes[site], NodeServiceClient, receive_return, request)?;
        if is_inspected {
            let request = InspectReturnRequest {
                node: site.into(),
                request_id: new_request_id(),
                return_id: return_id.into(),
                quantity: 1,
                disposition: Disposition::Resale.into(),
                ..Default::default()
            };
            call!(shop.sam.nodes[site], NodeServiceClient, inspect_return, request)?;
        }
    }
    Ok(())
}

pub(super) async fn sell_at_tills(shop: &Shop) -> anyhow::Result<()> {
    for (index, store) in (0..TILL_SALES).zip(STORES.into_iter().cycle()) {
        let line =
            |item: &Item| CounterSaleLine { stock_key: Some(stock_key(&item.sku)), quantity: 1, ..Default::default() };
        let lines = basket(shop, ORDERS + index).into_iter().map(line).collect();
        let request = PriceSaleRequest { node: store.into(), lines, ..Default::default() };
        let priced =
            eventually(async || call!(shop.sam.nodes[store], CounterServiceClient, price_sale, request)).await?;
        let request = SellRequest {
            node: store.into(),
            request_id: new_request_id(),
            sale_id: format!("TILL-{}", 1_001 + index),
            currency_code: priced.currency_code,
            lines: priced.lines,
            tender: if index % 5 == 4 { Tender::Cash.into() } else { Tender::Card.into() },
            recall: true,
            ..Default::default()
        };
        call!(shop.sam.nodes[store], CounterServiceClient, sell, request)?;
    }
    Ok(())
}

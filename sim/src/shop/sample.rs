//! The small shop's sites, items, stock and orders.
//!
//! Everything is entered through the public API under fixed ids, so the next start completes an interrupted first start.

use std::time::Duration;

use kit::governed::{Governed, sign_with};
use kit::keys::Keys;
use stockmesh::business::{Business, Site, SiteKind};
use stockmesh::folder::Folder;
use stockmesh::settings::DESK;
use stockmesh::small_shop::{STORE, WAREHOUSE};
use stockmesh_office_proto::v1::site_directory_service_client::SiteDirectoryServiceClient;
use stockmesh_office_proto::v1::stock_level_service_client::StockLevelServiceClient;
use stockmesh_office_proto::v1::{
    OpeningHours, SetSiteDetailsRequest, SetSiteHoursRequest, SetStockMinimumsRequest, SiteDetails, StockMinimum,
};
use stockmesh_proto::common::v1::{
    Condition, LinePrice, Money, Order, OrderLine, PaymentTerms, Place, ShortagePolicy, StockKey, TaxLine, TaxRegime,
};
use stockmesh_proto::coordinator::v1 as coordinator;
use stockmesh_proto::coordinator::v1::network_data_service_client::NetworkDataServiceClient;
use stockmesh_proto::coordinator::v1::supply_service_client::SupplyServiceClient;
use stockmesh_proto::desk::v1::customer_service_client::CustomerServiceClient;
use stockmesh_proto::desk::v1::order_story_service_client::OrderStoryServiceClient;
use stockmesh_proto::desk::v1::price_service_client::PriceServiceClient;
use stockmesh_proto::desk::v1::{
    ChangePricesRequest, CustomerDetails, GetOrderStoryRequest, PlaceOrderForCustomerRequest, PostalAddress, Price,
    PriceStep,
};
use stockmesh_proto::feed::v1::{ReceiptKind, ReceiptLine};
use stockmesh_proto::node::v1 as node;
use stockmesh_proto::node::v1::fulfillment_service_client::FulfillmentServiceClient;
use stockmesh_service::ask;
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::known_reason;
use stockmesh_types::{LogTime, Reason};
use tonic::Code;

use super::refusal;
use crate::network::{Clients, Layout, patiently};

const NODES: [&str; 2] = [WAREHOUSE, STORE];
/// The item that is low at the store, and on order.
const LOW: &str = "HOODIE-GREY-M";
const WEEK_MS: i64 = 7 * 86_400_000;

/// Number, description, weight in grams, net price in pence, units at each node.
const ITEMS: [(&str, &str, i64, i64, [i64; 2]); 10] = [
    ("MUG-BLUE", "Mug, blue, 350 ml", 380, 750, [120, 24]),
    ("TEA-500", "Tea, 500 g", 540, 500, [0, 40]),
    ("KETTLE-STEEL", "Kettle, steel", 1_200, 2_900, [30, 0]),
    ("TEAPOT", "Teapot, white", 900, 1_800, [25, 6]),
    ("TOWEL", "Tea towel, linen", 90, 600, [200, 30]),
    ("PLATE-26", "Plate, 26 cm", 650, 900, [80, 12]),
    ("LAMP", "Lamp, brass", 2_100, 6_500, [0, 0]),
    ("HOODIE-BLUE-M", "Hoodie, blue, M", 520, 3_500, [60, 10]),
    ("HOODIE-BLUE-L", "Hoodie, blue, L", 560, 3_500, [45, 8]),
    ("HOODIE-GREY-M", "Hoodie, grey, M", 520, 3_500, [12, 3]),
];

/// Order, customer, e-mail address, phone, street, lines. The first order ships at once.
type Sale = (&'static str, [&'static str; 4], &'static [(&'static str, i64)]);
const SALES: [Sale; 4] = [
    (
        "SHOP-1001",
        ["J. Example", "j@example.com", "+44 1632 960145", "2 Example Road"],
        &[("MUG-BLUE", 2), ("TOWEL", 1)],
    ),
    (
        "SHOP-1002",
        ["A. Sample", "a.sample@example.org", "+44 1632 960112", "14 Sample Street"],
        &[("MUG-BLUE", 1), ("KETTLE-STEEL", 1), ("TEA-500", 2)],
    ),
    ("SHOP-1003", ["B. Model", "b@example.net", "+44 1632 960177", "7 Model Lane"], &[("LAMP", 1), ("PLATE-26", 4)]),
    ("SHOP-1004", ["J. Example", "j@example.com", "+44 1632 960145", "2 Example Road"], &[("TEAPOT", 1)]),
];

/// Polls until there is an answer, for 30 seconds and the time of the calls.
pub(super) async fn until<T>(failure: &str, poll: impl AsyncFn() -> anyhow::Result<Option<T>>) -> anyhow::Result<T> {
    for _ in 0..300 {
        if let Some(answer) = poll().await? {
            return Ok(answer);
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    anyhow::bail!("{failure}: see the logs in the folder")
}

/// The shop's first data has no second person, so it is signed with the desk's key file.
fn signed<R: Governed>(folder: &Folder, business: &Business, mut request: R) -> anyhow::Result<R> {
    if business.guards.items {
        sign_with(&Keys::open(&folder.data(DESK).join("customers.key"))?, &mut request);
    }
    Ok(request)
}

fn key(item: &str) -> Option<StockKey> {
    Some(StockKey { item: item.to_owned(), grade: 1, ..StockKey::default() })
}

pub(super) async fn enter(folder: &Folder, business: &Business, clients: &Clients) -> anyhow::Result<()> {
    println!("filling its shelves ...");
    let items = ITEMS.iter().map(|(item, description, weight_grams, ..)| coordinator::Item {
        item: (*item).to_owned(),
        description: (*description).to_owned(),
        weight_grams: *weight_grams,
        ..coordinator::Item::default()
    });
    let request =
        coordinator::CreateItemsRequest { request_id: new_request_id(), items: items.collect(), ..Default::default() };
    clients.create_items(signed(folder, business, request)?).await.map_err(refusal)?;
    stock_sites(clients, &business.legal_entity).await?;
    set_prices(clients).await?;
    for site in &business.sites {
        describe(clients, site, &business.time_zone).await?;
    }
    let minimums = vec![StockMinimum { item: LOW.into(), node: STORE.into(), quantity: Some(8) }];
    let request = SetStockMinimumsRequest { minimums };
    ask!(clients.desk(), StockLevelServiceClient, set_stock_minimums, request).map_err(refusal)?;
    let request = signed(folder, business, purchase_order())?;
    match ask!(clients.coordinator(), SupplyServiceClient, create_purchase_order, request) {
        // An interrupted start created it on another day.
        Err(status) if status.code() == Code::AlreadyExists => {}
        created => _ = created.map_err(refusal)?,
    }
    println!("taking the first orders ...");
    for sale in &SALES {
        ask!(clients.desk(), CustomerServiceClient, place_order_for_customer, order(sale)).map_err(refusal)?;
    }
    ship(clients, &SALES[0]).await?;
    for (order_id, ..) in SALES {
        until(&format!("the desk does not show order {order_id}"), async || {
            let request = GetOrderStoryRequest { order_id: order_id.into() };
            // It refuses an order that has not reached it yet.
            let story =
                ask!(clients.desk(), OrderStoryServiceClient, get_order_story, request).unwrap_or_default().story;
            Ok(story.filter(|story| order_id != SALES[0].0 || matches!(story.state.as_str(), "left" | "delivered")))
        })
        .await?;
    }
    Ok(())
}

/// Registers the sites, and waits until their opening stock can be promised.
async fn stock_sites(clients: &Clients, legal_entity: &str) -> anyhow::Result<()> {
    for spec in Layout::european().nodes.iter().filter(|spec| NODES.contains(&spec.node.as_str())) {
        let node = Some(spec.registration(legal_entity));
        let request = coordinator::RegisterNodeRequest { request_id: new_request_id(), node };
        clients.register_node(request).await.map_err(refusal)?;
        let items = ITEMS.iter().map(|(item, ..)| (*item).to_owned()).collect();
        let request = coordinator::RangeItemsRequest { request_id: new_request_id(), node: spec.node.clone(), items };
        clients.range_items(request).await.map_err(refusal)?;
    }
    let data = Some(stockmesh::sample::deliveries(&NODES));
    let request = coordinator::SetNetworkDataRequest { request_id: new_request_id(), data, ..Default::default() };
    ask!(clients.coordinator(), NetworkDataServiceClient, set_network_data, request).map_err(refusal)?;
    for (at, name) in NODES.iter().enumerate() {
        until("a node does not get its items", async || {
            match patiently(|| clients.receive_stock(opening_stock(at, name))).await {
                Err(status) if known_reason(&status) == Some(Reason::UnknownItem) => Ok(None),
                answer => answer.map(Some).map_err(refusal),
            }
        })
        .await?;
    }
    let (item, _, _, _, units) = ITEMS[0];
    // Two stay at the counter, and an earlier start may have sold three.
    let promised = units.iter().sum::<i64>() - 5;
    until("the stock does not reach the coordinator", async || {
        let request =
            coordinator::GetAvailabilityRequest { stock_keys: Vec::from_iter(key(item)), ..Default::default() };
        let answer = clients.get_availability(request).await.map_err(refusal)?;
        Ok(answer.availability.iter().any(|of| of.available_to_fulfill >= promised).then_some(()))
    })
    .await
}

/// Gives the desk a site's name, address and hours.
async fn describe(clients: &Clients, site: &Site, time_zone: &str) -> anyhow::Result<()> {
    let address = Some(stockmesh::postal_address(&site.address));
    let details = Some(SiteDetails { name: site.name.clone(), address, time_zone: time_zone.into() });
    let request = SetSiteDetailsRequest { node: site.id.clone(), details, expected_version: 0 };
    ask!(clients.desk(), SiteDirectoryServiceClient, set_site_details, request).map_err(refusal)?;
    let (opens, closes) = if site.kind == SiteKind::Store { (9, 18) } else { (6, 22) };
    let day = |weekday| OpeningHours { weekday, opens_minute: opens * 60, closes_minute: closes * 60 };
    let request = SetSiteHoursRequest { node: site.id.clone(), hours: (1..=7).map(day).collect(), expected_version: 0 };
    ask!(clients.desk(), SiteDirectoryServiceClient, set_site_hours, request).map(drop).map_err(refusal)
}

fn purchase_order() -> coordinator::CreatePurchaseOrderRequest {
    let (stock_key, quantity, cost_minor) = (key(LOW), 40, 40 * 1_750);
    let purchase_order = Some(coordinator::PurchaseOrder {
        purchase_order_id: "PO-1001".into(),
        supplier: "example-knitwear".into(),
        node: WAREHOUSE.into(),
        currency_code: "GBP".into(),
        expected_date: LogTime(now_ms() + WEEK_MS).date().to_string(),
        lines: vec![coordinator::PurchaseOrderLine { line: 1, stock_key, quantity, cost_minor, ..Default::default() }],
        ..Default::default()
    });
    coordinator::CreatePurchaseOrderRequest { request_id: new_request_id(), purchase_order, ..Default::default() }
}

/// Sets the price list. Prices include tax, and mugs cost less each from ten on.
async fn set_prices(clients: &Clients) -> anyhow::Result<()> {
    let price = |(item, _, _, net, _): &(&str, &str, i64, i64, [i64; 2])| {
        let gross = net + net / 5;
        let mut steps = vec![PriceStep { from_quantity: 1, each_minor: gross }];
        if *item == ITEMS[0].0 {
            steps.push(PriceStep { from_quantity: 10, each_minor: gross - 50 });
        }
        Price {
            item: (*item).to_owned(),
            currency_code: "GBP".into(),
            taxes_inside: true,
            steps,
            tax_ppm: Some(200_000),
            ..Price::default()
        }
    };
    let request = ChangePricesRequest {
        request_id: new_request_id(),
        reason: "the first list".into(),
        prices: ITEMS.iter().map(price).collect(),
        ..ChangePricesRequest::default()
    };
    ask!(clients.desk(), PriceServiceClient, change_prices, request).map(drop).map_err(refusal)
}

fn opening_stock(at: usize, name: &str) -> node::ReceiveStockRequest {
    let there = ITEMS.iter().filter(|(.., units)| units[at] > 0);
    let lines = there.map(|(item, _, _, price, units)| ReceiptLine {
        stock_key: key(item),
        quantity: units[at],
        condition: Condition::Sellable.into(),
        cost: Some(Money { currency_code: "GBP".into(), minor: units[at] * price / 2 }),
        ..ReceiptLine::default()
    });
    node::ReceiveStockRequest {
        node: name.to_owned(),
        request_id: new_request_id(),
        receipt_id: "opening".into(),
        kind: ReceiptKind::OpeningStock.into(),
        reference: "opening".into(),
        lines: lines.collect(),
        ..node::ReceiveStockRequest::default()
    }
}

fn order((id, [name, email, phone, street], lines): &Sale) -> PlaceOrderForCustomerRequest {
    let line = |(n, (item, quantity)): (usize, &(&str, i64))| {
        let net = ITEMS.iter().find(|(known, ..)| known == item).map_or(0, |(_, _, _, price, _)| price * quantity);
        let tax = TaxLine {
            jurisdiction: "GB".into(),
            regime: TaxRegime::Vat.into(),
            rate_ppm: 200_000,
            taxable_minor: net,
            tax_minor: net / 5,
        };
        OrderLine {
            line: u32::try_from(n).unwrap_or_default() + 1,
            stock_key: key(item),
            quantity: *quantity,
            price: Some(LinePrice { sales_minor: net, taxes: vec![tax], ..LinePrice::default() }),
            ..OrderLine::default()
        }
    };
    let ship_to = Place {
        country_code: "GB".into(),
        postal_code: "LS1".into(),
        latitude_e7: 538_000_000,
        longitude_e7: -15_500_000,
    };
    let order = Order {
        order_id: (*id).to_owned(),
        channel: "web".into(),
        ship_to: Some(ship_to),
        currency_code: "GBP".into(),
        lines: lines.iter().enumerate().map(line).collect(),
        shortage_policy: ShortagePolicy::Backorder.into(),
        payment_terms: PaymentTerms::Prepaid.into(),
        ..Order::default()
    };
    let address = PostalAddress {
        lines: vec![(*street).to_owned()],
        city: "Leeds".into(),
        postal_code: "LS1 1AA".into(),
        region: String::new(),
        country_code: "GB".into(),
    };
    let [name, email, phone] = [name, email, phone].map(|text| (*text).to_owned());
    let customer = Some(CustomerDetails { name, email, phone, address: Some(address) });
    PlaceOrderForCustomerRequest { order: Some(order), customer, ..PlaceOrderForCustomerRequest::default() }
}

/// Ships an order once the nodes have all of its work. Lines shipped in an earlier start are skipped.
async fn ship(clients: &Clients, (order_id, _, ordered): &Sale) -> anyhow::Result<()> {
    let work = until(&format!("the nodes do not get order {order_id}"), async || {
        let mut work = Vec::new();
        for name in NODES {
            let mut tasks = clients.all_tasks(name, false).await.map_err(refusal)?;
            tasks.retain(|task| task.order_id == *order_id);
            work.push((name, tasks));
        }
        let taken: i64 = work.iter().flat_map(|(_, tasks)| tasks).map(|task| task.quantity).sum();
        Ok((taken >= ordered.iter().map(|(_, units)| units).sum::<i64>()).then_some(work))
    })
    .await?;
    for (name, tasks) in work {
        let open = tasks.iter().filter(|task| task.shipped < task.quantity);
        let lines: Vec<_> = open
            .map(|task| node::ShipLine { allocation: task.allocation, quantity: task.quantity, ..Default::default() })
            .collect();
        if lines.is_empty() {
            continue;
        }
        let (site, shipment_id) = (clients.node(name).map_err(refusal)?, format!("{order_id}-1"));
        let request = node::CreateLabelRequest {
            node: name.into(),
            shipment_id: shipment_id.clone(),
            order_id: (*order_id).into(),
            ..Default::default()
        };
        // The carrier's label needs the recipient, which the node fetches from the desk.
        let label = until(&format!("order {order_id} gets no label"), async || {
            let label = ask!(site, FulfillmentServiceClient, create_label, request);
            Ok(label.ok().filter(|label| !label.tracking.is_empty()))
        })
        .await?;
        let (node, request_id, carrier, tracking) = (name.into(), new_request_id(), label.carrier, label.tracking);
        let request = node::ShipItemsRequest { node, request_id, shipment_id, lines, carrier, tracking };
        clients.ship_items(request).await.map_err(refusal)?;
    }
    Ok(())
}

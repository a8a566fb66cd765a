//! The sample's trade of today at its sites: parcels, two returns, and sales at the tills.
//!
//! Must not know: customers, or the history of sales.

use std::collections::BTreeMap;

use anyhow::Context as _;
use stockmesh_proto::common::v1::Tender;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::{GetOrderRequest, OrderLineStatus};
use stockmesh_proto::feed::v1::{CounterSaleLine, Disposition};
use stockmesh_proto::node::v1::counter_service_client::CounterServiceClient;
use stockmesh_proto::node::v1::fulfillment_service_client::FulfillmentServiceClient;
use stockmesh_proto::node::v1::node_service_client::NodeServiceClient;
use stockmesh_proto::node::v1::{
    CreateLabelRequest, InspectReturnRequest, PriceSaleRequest, ReceiveReturnRequest, SellRequest, ShipItemsRequest,
    ShipLine,
};

use super::catalog::{Item, Supply};
use super::company::{Branch, SITES};
use super::orders::{FIRST_FREE_BASKET, basket, order_id};
use super::{Shop, stock_key};

/// The first orders have shipped.
const SHIPPED: usize = 16;
const TILL_SALES: usize = 18;
/// More would only lengthen the desk's queue, until its answers come too late for the sites.
const AT_ONCE: usize = 4;

async fn order_lines(shop: &Shop, order_id: &str) -> anyhow::Result<Vec<OrderLineStatus>> {
    let request = GetOrderRequest { order_id: order_id.into() };
    Ok(call!(shop.sam.coordinator, OrderServiceClient, get_order, request)?.status.unwrap_or_default().lines)
}

/// Ships an order, one parcel for each site.
async fn ship(shop: &Shop, index: usize) -> anyhow::Result<()> {
    let order_id = order_id(index);
    let mut parcels = BTreeMap::<_, Vec<_>>::new();
    for allocation in order_lines(shop, &order_id).await?.into_iter().flat_map(|line| line.allocations) {
        let line = ShipLine { allocation: allocation.id, quantity: allocation.quantity, ..Default::default() };
        parcels.entry(allocation.node).or_default().push(line);
    }
    for (site, lines) in parcels {
        let (node, shipment_id) = (&shop.sam.nodes[&site], format!("{order_id}-{site}"));
        let request = CreateLabelRequest {
            node: site.clone(),
            shipment_id: shipment_id.clone(),
            order_id: order_id.clone(),
            without_test_carrier: true,
            ..Default::default()
        };
        let label = shop.progress.eventually(async || {
            let label = call!(node, FulfillmentServiceClient, create_label, request)?;
            anyhow::ensure!(!label.tracking.is_empty(), "the desk has not sent the label of order {order_id}");
            Ok(label)
        });
        let label = label.await?;
        let request = ShipItemsRequest {
            node: site.clone(),
            request_id: shop.request_id(&shipment_id),
            shipment_id,
            lines,
            carrier: label.carrier,
            tracking: label.tracking,
        };
        shop.progress.eventually(async || call!(node, NodeServiceClient, ship_items, request)).await?;
    }
    Ok(())
}

/// Ships the first orders. Two come back: one is on the shelf again, and one awaits inspection.
pub(super) async fn ship_and_take_back(shop: &Shop) -> anyhow::Result<()> {
    shop.progress.each("orders shipped", AT_ONCE, 0..SHIPPED, async |index| ship(shop, index).await).await?;
    for (index, (return_id, is_inspected)) in [("RET-1001", true), ("RET-1002", false)].into_iter().enumerate() {
        let line = order_lines(shop, &order_id(index)).await?.pop().context("an order has no lines")?;
        let site = &line.allocations.first().context("a shipped line has no site")?.node;
        let request = ReceiveReturnRequest {
            node: site.clone(),
            request_id: shop.request_id(return_id),
            return_id: return_id.into(),
            order_id: order_id(index),
            line: line.line,
            stock_key: line.stock_key,
            quantity: 1,
            reason: "wrong-size".into(),
            ..Default::default()
        };
        call!(shop.sam.nodes[site], NodeServiceClient, receive_return, request)?;
        if is_inspected {
            let request = InspectReturnRequest {
                node: site.clone(),
                request_id: shop.request_id("inspection"),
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
    let sell = async |(index, site): (usize, Branch)| {
        let (store, mut items) = (site.id, shop.items_with(Supply::Usual));
        items.retain(|item| site.carries(item));
        let line =
            |item: &Item| CounterSaleLine { stock_key: Some(stock_key(&item.sku)), quantity: 1, ..Default::default() };
        let lines = basket(&items, FIRST_FREE_BASKET + index).into_iter().map(line).collect();
        let request = PriceSaleRequest { node: store.into(), lines, ..Default::default() };
        let priced = shop
            .progress
            .eventually(async || call!(shop.sam.nodes[store], CounterServiceClient, price_sale, request))
            .await?;
        let request = SellRequest {
            node: store.into(),
            request_id: shop.request_id(&format!("till sale {index}")),
            sale_id: format!("TILL-{}", 1_001 + index),
            currency_code: priced.currency_code,
            lines: priced.lines,
            tender: if index % 5 == 4 { Tender::Cash.into() } else { Tender::Card.into() },
            recall: true,
            ..Default::default()
        };
        call!(shop.sam.nodes[store], CounterServiceClient, sell, request).map(drop)
    };
    let stores = SITES.into_iter().filter(|site| site.is_store).cycle();
    shop.progress.each("till sales", AT_ONCE, (0..TILL_SALES).zip(stores), sell).await
}

//! The sample's opening stock, and the transfers that replenish it.
//!
//! Must not know: customers.

use anyhow::Context as _;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use stockmesh_office_proto::v1::stock_level_service_client::StockLevelServiceClient;
use stockmesh_office_proto::v1::{SetStockMinimumsRequest, StockMinimum};
use stockmesh_proto::common::v1::Condition;
use stockmesh_proto::coordinator::v1::availability_service_client::AvailabilityServiceClient;
use stockmesh_proto::coordinator::v1::transfer_service_client::TransferServiceClient;
use stockmesh_proto::coordinator::v1::{
    CreateTransferRequest, GetAvailabilityRequest, ReleaseTransferRequest, Transfer, TransferLine,
};
use stockmesh_proto::feed::v1::{CountScope, ReceiptKind, ReceiptLine};
use stockmesh_proto::node::v1::count_service_client::CountServiceClient;
use stockmesh_proto::node::v1::node_service_client::NodeServiceClient;
use stockmesh_proto::node::v1::{ReceiveStockRequest, RequestCountRequest};

use super::catalog::{Item, Supply};
use super::company::{Branch, SITES, STORES, WAREHOUSE};
use super::routing::PAUSED;
use super::{SEED, Shop, pence, stock_key};

const LINES_PER_RECEIPT: usize = 100;

impl Shop {
    pub(super) fn items_with(&self, supply: Supply) -> Vec<&Item> {
        self.items.iter().filter(|item| item.supply == supply).collect()
    }
}

/// The items that a site opens with, and their sellable units.
pub(super) fn opening<'a>(shop: &'a Shop, site: &Branch) -> Vec<(&'a Item, i64)> {
    let place = SITES.iter().take_while(|other| other.id != site.id).count();
    let mut random = StdRng::seed_from_u64(SEED + place as u64);
    let units = |item: &'a Item| {
        let quantity = match (item.supply, site.is_store) {
            (Supply::Out, _) | (Supply::OnlyInStores, false) => return None,
            (Supply::Plenty, false) => 120,
            (Supply::Plenty, true) => 32,
            (Supply::Usual, false) => random.random_range(12..=30),
            (Supply::Usual | Supply::OnlyInStores, true) => random.random_range(8..=12),
            (Supply::Low, false) => 9,
            (Supply::Low, true) => random.random_range(1..=2),
        };
        Some((item, quantity))
    };
    shop.items.iter().filter(|item| site.carries(item)).filter_map(units).collect()
}

/// Books the opening stock, and waits until the coordinator can promise it.
pub(super) async fn receive(shop: &Shop) -> anyhow::Result<()> {
    let line = |item: &Item, quantity: i64, condition: Condition| ReceiptLine {
        stock_key: Some(stock_key(&item.sku)),
        quantity,
        condition: condition.into(),
        cost: Some(pence(quantity * item.cost())),
        ..ReceiptLine::default()
    };
    let receive = async |site: Branch| {
        let (id, stock) = (site.id, opening(shop, &site));
        let mut lines: Vec<_> = stock.iter().map(|(item, units)| line(item, *units, Condition::Sellable)).collect();
        if id == WAREHOUSE {
            lines.push(line(shop.items_with(Supply::Low)[0], 2, Condition::Damaged));
        }
        for (number, lines) in (1_u32..).zip(lines.chunks(LINES_PER_RECEIPT)) {
            let request = ReceiveStockRequest {
                node: id.into(),
                request_id: shop.request_id(&format!("receipt {number} of {id}")),
                receipt_id: format!("opening-{number}"),
                kind: ReceiptKind::OpeningStock.into(),
                reference: "opening".into(),
                lines: lines.to_vec(),
                ..Default::default()
            };
            shop.progress
                .eventually(async || call!(shop.sam.nodes[id], NodeServiceClient, receive_stock, request))
                .await?;
        }
        // Its stock is not offered.
        if id == PAUSED {
            return Ok(());
        }
        // A site's facts arrive in order, so its last item with many units tells that all have.
        let last = stock.iter().rfind(|(item, _)| item.supply == Supply::Usual).context("a site has no stock")?.0;
        let request = GetAvailabilityRequest { stock_keys: vec![stock_key(&last.sku)], ..Default::default() };
        shop.progress
            .eventually(async || {
                let answer = call!(shop.sam.coordinator, AvailabilityServiceClient, get_availability, request)?;
                let has_arrived = answer.availability.iter().flat_map(|item| &item.nodes).any(|one| one.node == id);
                anyhow::ensure!(has_arrived, "the stock of {id} has not reached the coordinator");
                Ok(())
            })
            .await
    };
    shop.progress.each("sites stocked", SITES.len(), SITES, receive).await
}

/// Sets minimums for the scarce items, has a store count them, and plans transfers to two stores. The first transfer is released.
pub(super) async fn replenish(shop: &Shop) -> anyhow::Result<()> {
    let (low, out) = (shop.items_with(Supply::Low), shop.items_with(Supply::Out));
    let minimums = low.iter().chain(&out).flat_map(|item| {
        let sites = SITES.iter().filter(|site| site.carries(item));
        sites.map(|site| StockMinimum { item: item.sku.clone(), node: site.id.into(), quantity: Some(4) })
    });
    let request = SetStockMinimumsRequest { minimums: minimums.collect() };
    call!(shop.owner.desk, StockLevelServiceClient, set_stock_minimums, request)?;

    let stock_keys = low.iter().take(6).map(|item| stock_key(&item.sku)).collect();
    let request = RequestCountRequest {
        node: STORES[1].into(),
        request_id: shop.request_id("count"),
        scope: Some(CountScope { stock_keys, ..Default::default() }),
        reference: "Low stock".into(),
        open: false,
    };
    call!(shop.sam.nodes[STORES[1]], CountServiceClient, request_count, request)?;

    for (id, store) in [("TR-1001", STORES[0]), ("TR-1002", STORES[1])] {
        let lines = (1..).zip(low.iter().take(3)).map(|(line, item)| TransferLine {
            line,
            stock_key: Some(stock_key(&item.sku)),
            quantity: 3,
            ..Default::default()
        });
        let transfer = Some(Transfer {
            transfer_id: id.into(),
            source_node: WAREHOUSE.into(),
            destination_node: store.into(),
            expected_date: shop.in_days(2),
            lines: lines.collect(),
            ..Default::default()
        });
        let request = CreateTransferRequest { request_id: shop.request_id(id), transfer };
        call!(shop.sam.coordinator, TransferServiceClient, create_transfer, request)?;
    }
    let request = ReleaseTransferRequest {
        request_id: shop.request_id("release of transfer"),
        transfer_id: "TR-1001".into(),
        allow_partial: false,
    };
    call!(shop.sam.coordinator, TransferServiceClient, release_transfer, request).map(drop)
}

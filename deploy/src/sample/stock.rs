//! The sample's opening stock, and the transfers that replenish it.
//!
//! Must not know: customers.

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
use stockmesh_service::request::new_request_id;

use super::catalog::{Item, Supply};
use super::company::{SITES, STORES, WAREHOUSE};
use super::{SEED, Shop, eventually, pence, stock_key};

const LINES_PER_RECEIPT: usize = 100;

impl Shop {
    pub(super) fn items_with(&self, supply: Supply) -> Vec<&Item> {
        self.items.iter().filter(|item| item.supply == supply).collect()
    }
}

/// Books the opening stock, and waits until the coordinator can promise it.
pub(super) async fn receive(shop: &Shop) -> anyhow::Result<()> {
    let mut random = StdRng::seed_from_u64(SEED);
    for site in SITES {
        let mut lines = Vec::new();
        for item in &shop.items {
            let quantity: i64 = match (item.supply, site) {
                (Supply::Out, _) => continue,
                (Supply::Plenty, WAREHOUSE) => 120,
                (Supply::Plenty, _) => 32,
                (Supply::Usual, WAREHOUSE) => random.random_range(12..=30),
                (Supply::Usual, _) => random.random_range(8..=12),
                (Supply::Low, WAREHOUSE) => 9,
                (Supply::Low, _) => random.random_range(1..=2),
            };
            lines.push(ReceiptLine {
                stock_key: Some(stock_key(&item.sku)),
                quantity,
                condition: Condition::Sellable.into(),
                cost: Some(pence(quantity * item.cost())),
                ..ReceiptLine::default()
            });
        }
        if site == WAREHOUSE {
            let item = shop.items_with(Supply::Low)[0];
            let (quantity, cost) = (2, Some(pence(2 * item.cost())));
            let (stock_key, condition) = (Some(stock_key(&item.sku)), Condition::Damaged.into());
            lines.push(ReceiptLine { stock_key, quantity, condition, cost, ..ReceiptLine::default() });
        }
        for (number, lines) in (1_u32..).zip(lines.chunks(LINES_PER_RECEIPT)) {
            eventually(async || {
                let request = ReceiveStockRequest {
                    node: site.into(),
                    request_id: new_request_id(),
                    receipt_id: format!("opening-{number}"),
                    kind: ReceiptKind::OpeningStock.into(),
                    reference: "opening".into(),
                    lines: lines.to_vec(),
                    ..Default::default()
                };
                call!(shop.sam.nodes[site], NodeServiceClient, receive_stock, request)
            })
            .await?;
        }
    }
    let stock_keys = shop.items_with(Supply::Usual).iter().map(|item| stock_key(&item.sku)).collect();
    let request = GetAvailabilityRequest { stock_keys, ..Default::default() };
    eventually(async || {
        let answer = call!(shop.sam.coordinator, AvailabilityServiceClient, get_availability, request)?;
        let is_everywhere = answer.availability.iter().all(|item| item.nodes.len() == SITES.len());
        anyhow::ensure!(is_everywhere, "the opening stock does not reach the coordinator");
        Ok(())
    })
    .await
}

/// Sets minimums for the scarce items, has a store count them, and plans a transfer to each store. The first transfer is released.
pub(super) async fn replenish(shop: &Shop) -> anyhow::Result<()> {
    let (low, out) = (shop.items_with(Supply::Low), shop.items_with(Supply::Out));
    let minimums = low.iter().chain(&out).flat_map(|item| {
        SITES.map(|site| StockMinimum { item: item.sku.clone(), node: site.into(), quantity: Some(4) })
    });
    let request = SetStockMinimumsRequest { minimums: minimums.collect() };
    call!(shop.owner.desk, StockLevelServiceClient, set_stock_minimums, request)?;

    let stock_keys = low.iter().take(6).map(|item| stock_key(&item.sku)).collect();
    let request = RequestCountRequest {
        node: STORES[1].into(),
        request_id: new_request_id(),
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
        let request = CreateTransferRequest { request_id: new_request_id(), transfer };
        call!(shop.sam.coordinator, TransferServiceClient, create_transfer, request)?;
    }
    let request =
        ReleaseTransferRequest { request_id: new_request_id(), transfer_id: "TR-1001".into(), allow_partial: false };
    call!(shop.sam.coordinator, TransferServiceClient, release_transfer, request).map(drop)
}

//! The sample shop's data for the back office: its sites' names and hours, a minimum, and an open purchase order.

use std::path::Path;

use stockmesh_office_proto::v1::site_directory_service_client::SiteDirectoryServiceClient;
use stockmesh_office_proto::v1::stock_level_service_client::StockLevelServiceClient;
use stockmesh_office_proto::v1::{
    OpeningHours, SetSiteDetailsRequest, SetSiteHoursRequest, SetStockMinimumsRequest, SiteDetails, StockMinimum,
};
use stockmesh_proto::coordinator::v1::supply_service_client::SupplyServiceClient;
use stockmesh_proto::coordinator::v1::{CreatePurchaseOrderRequest, PurchaseOrder, PurchaseOrderLine};
use stockmesh_proto::desk::v1::PostalAddress;
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_types::LogTime;
use tonic::Code;

use super::{key, sign_if_governed, told};
use crate::network::Clients;

/// Node, town, street, postal code, and the hours of opening and closing.
const SITES: [(&str, &str, &str, &str, [u32; 2]); 2] = [
    ("dc-1", "Daventry", "Unit 4, Example Park", "NN11 0ZZ", [6, 22]),
    ("store-1", "Leeds", "12 Sample Arcade", "LS1 0ZZ", [9, 18]),
];
/// The item that is low at the store, and on order.
const LOW: &str = "HOODIE-GREY-M";
const WEEK_MS: i64 = 7 * 86_400_000;

pub(super) async fn set_up(dir: &Path, clients: &Clients) -> anyhow::Result<()> {
    for (node, town, street, postal_code, [opens, closes]) in SITES {
        let address = PostalAddress {
            lines: vec![street.into()],
            city: town.into(),
            postal_code: postal_code.into(),
            region: String::new(),
            country_code: "GB".into(),
        };
        let details = SiteDetails { name: town.into(), address: Some(address), time_zone: "Europe/London".into() };
        let request = &SetSiteDetailsRequest { node: node.into(), details: Some(details), expected_version: 0 };
        let set =
            |channel| async move { SiteDirectoryServiceClient::new(channel).set_site_details(request.clone()).await };
        clients.desk().call(set).await.map_err(told)?;
        let day = |weekday| OpeningHours { weekday, opens_minute: opens * 60, closes_minute: closes * 60 };
        let request =
            &SetSiteHoursRequest { node: node.into(), hours: (1..=7).map(day).collect(), expected_version: 0 };
        let set =
            |channel| async move { SiteDirectoryServiceClient::new(channel).set_site_hours(request.clone()).await };
        clients.desk().call(set).await.map_err(told)?;
    }
    let minimum = StockMinimum { item: LOW.into(), node: "store-1".into(), quantity: Some(8) };
    let request = &SetStockMinimumsRequest { minimums: vec![minimum] };
    let set = |channel| async move { StockLevelServiceClient::new(channel).set_stock_minimums(request.clone()).await };
    clients.desk().call(set).await.map_err(told)?;
    order_more(dir, clients).await
}

async fn order_more(dir: &Path, clients: &Clients) -> anyhow::Result<()> {
    let line =
        PurchaseOrderLine { line: 1, stock_key: key(LOW), quantity: 40, cost_minor: 40 * 1_750, ..Default::default() };
    let order = PurchaseOrder {
        purchase_order_id: "PO-1001".into(),
        supplier: "example-knitwear".into(),
        node: "dc-1".into(),
        currency_code: "GBP".into(),
        expected_date: LogTime(now_ms() + WEEK_MS).date().to_string(),
        lines: vec![line],
        ..PurchaseOrder::default()
    };
    let mut request =
        CreatePurchaseOrderRequest { request_id: new_request_id(), purchase_order: Some(order), ..Default::default() };
    sign_if_governed(dir, &mut request)?;
    let request = &request;
    let create =
        |channel| async move { SupplyServiceClient::new(channel).create_purchase_order(request.clone()).await };
    match clients.coordinator().call(create).await {
        // An interrupted start created it on another day.
        Err(status) if status.code() == Code::AlreadyExists => Ok(()),
        created => created.map(drop).map_err(told),
    }
}

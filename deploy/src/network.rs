//! The launcher's calls to the services that it runs.
//!
//! Must not know: processes and files.

use stockmesh_office_proto::v1::site_directory_service_client::SiteDirectoryServiceClient;
use stockmesh_office_proto::v1::{SetSiteDetailsRequest, SiteDetails};
use stockmesh_proto::common::v1::Place;
use stockmesh_proto::coordinator::v1::catalog_service_client::CatalogServiceClient;
use stockmesh_proto::coordinator::v1::network_service_client::NetworkServiceClient;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::{
    ListItemsRequest, ListOrdersRequest, Node, NodeCosts, RangeItemsRequest, RegisterNodeRequest,
};
use stockmesh_proto::desk::v1::ListPriceChangesRequest;
use stockmesh_proto::desk::v1::price_service_client::PriceServiceClient;
use stockmesh_proto::finance::v1::ListJournalEntriesRequest;
use stockmesh_proto::finance::v1::ledger_service_client::LedgerServiceClient;
use stockmesh_service::request::new_request_id;
use tonic::Status;
use tonic::transport::Channel;

use crate::business::{Business, Site, SiteKind};
use crate::launcher::Launcher;
use crate::settings::{local, replicas};
use crate::wire;

/// Whether anything was priced, ordered or booked.
pub(crate) async fn has_traded(launcher: &Launcher, business: &Business) -> Result<bool, Status> {
    let prices = |channel: Channel| async move {
        let request = ListPriceChangesRequest { page_size: 1, ..Default::default() };
        PriceServiceClient::new(channel).list_price_changes(request).await
    };
    let orders = |channel: Channel| async move {
        OrderServiceClient::new(channel).list_orders(ListOrdersRequest { page_size: 1, ..Default::default() }).await
    };
    let entries = |channel: Channel| async move {
        let request = ListJournalEntriesRequest { page_size: 1, ..Default::default() };
        LedgerServiceClient::new(channel).list_journal_entries(request).await
    };
    let desk = launcher.client(vec![local(business.machine.desk_port)]);
    let finance = launcher.client(vec![local(business.machine.finance_port)]);
    let coordinator = launcher.client(replicas(business));
    let is_priced = !desk.call(prices).await?.changes.is_empty();
    let is_ordered = !coordinator.call(orders).await?.orders.is_empty();
    let is_booked = !finance.call(entries).await?.entries.is_empty();
    Ok(is_priced || is_ordered || is_booked)
}

/// Estimates in minor units, which only rank the sites for an order: a warehouse handles cheaply, and a store picks by hand.
fn costs(kind: SiteKind) -> NodeCosts {
    let (handling_per_shipment_minor, handling_per_unit_minor) = match kind {
        SiteKind::Warehouse => (150, 4),
        SiteKind::ThirdParty | SiteKind::DropShipper | SiteKind::Marketplace => (220, 6),
        SiteKind::Store | SiteKind::DarkStore => (300, 12),
    };
    NodeCosts {
        handling_per_shipment_minor,
        handling_per_unit_minor,
        parcel_fixed_minor: 350,
        parcel_per_kg_minor: 45,
        parcel_per_kg_1000km_minor: 60,
    }
}

/// Registers a site, names it at the desk, and ranges all items there. Each step may be repeated.
pub(crate) async fn register(
    launcher: &Launcher,
    business: &Business,
    site: &Site,
    place: Place,
) -> Result<(), Status> {
    let coordinator = launcher.client(replicas(business));
    let node = Node {
        node: site.id.clone(),
        kind: wire::node_kind(site.kind).into(),
        place: Some(place),
        legal_entity: business.legal_entity.clone(),
        costs: Some(costs(site.kind)),
        ..Node::default()
    };
    let request = &RegisterNodeRequest { request_id: new_request_id(), node: Some(node) };
    let register = |channel| async move { NetworkServiceClient::new(channel).register_node(request.clone()).await };
    coordinator.call(register).await?;

    let address = Some(wire::postal_address(&site.address));
    let details = SiteDetails { name: site.name.clone(), address, time_zone: String::new() };
    let request = &SetSiteDetailsRequest { node: site.id.clone(), details: Some(details), expected_version: 0 };
    let name =
        |channel| async move { SiteDirectoryServiceClient::new(channel).set_site_details(request.clone()).await };
    launcher.client(vec![local(business.machine.desk_port)]).call(name).await?;

    let mut page_token = String::new();
    loop {
        let request = &ListItemsRequest { page_size: 1_000, page_token, brief: true };
        let list = |channel| async move { CatalogServiceClient::new(channel).list_items(request.clone()).await };
        let page = coordinator.call(list).await?;
        if !page.items.is_empty() {
            let items = page.items.into_iter().map(|item| item.item).collect();
            let request = &RangeItemsRequest { request_id: new_request_id(), node: site.id.clone(), items };
            let range = |channel| async move { NetworkServiceClient::new(channel).range_items(request.clone()).await };
            coordinator.call(range).await?;
        }
        if page.next_page_token.is_empty() {
            return Ok(());
        }
        page_token = page.next_page_token;
    }
}

//! Tests that sites show a customer's name and address on labels, packing slips and pickups, until the customer is erased. The tests run with the
//! desk up and with the desk down.

use std::path::{Path, PathBuf};
use std::time::Duration;

use stockmesh_proto::common::v1::{DeliveryTerms, Order};
use stockmesh_proto::desk::v1::site_service_client::SiteServiceClient;
use stockmesh_proto::desk::v1::{
    CustomerDetails, EraseCustomerRequest, FetchRecipientsRequest, PlaceOrderForCustomerRequest, PostalAddress,
};
use stockmesh_proto::node::v1::fulfillment_service_client::FulfillmentServiceClient;
use stockmesh_proto::node::v1::pickup_service_client::PickupServiceClient;
use stockmesh_proto::node::v1::{
    CreateLabelRequest, DocumentFormat, ListPickupsRequest, PickItemsRequest, PrintPackingSlipRequest,
    StagePickupRequest,
};
use stockmesh_service::certs::DevCa;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::reason_of;
use stockmesh_service::{Cluster, Dialer, Security};
use stockmesh_sim::network::{clients, config};
use tonic::Status;

use crate::world::{World, eventually, shipment, web_order};

const MUG: &str = "MUG-1";
const NAME: &str = "Łucja Example";
const STREET: &str = "2 Example Road";

pub fn customer(name: &str, email: &str) -> CustomerDetails {
    let address = PostalAddress {
        lines: vec![STREET.into()],
        city: "Leeds".into(),
        postal_code: "LS1 1AA".into(),
        region: String::new(),
        country_code: "GB".into(),
    };
    CustomerDetails { name: name.into(), email: email.into(), phone: String::new(), address: Some(address) }
}

pub async fn place(world: &World, order: Order, customer: CustomerDetails) -> String {
    let order = Order { customer: None, ..order };
    let request = &PlaceOrderForCustomerRequest { order: Some(order), customer: Some(customer), ..Default::default() };
    let place = |channel| async move { clients::customers(channel).place_order_for_customer(request.clone()).await };
    world.clients.desk().call(place).await.expect("the desk takes the order").customer_id
}

/// The label of a parcel, as text.
async fn label(world: &World, node: &str, order_id: &str) -> Result<String, Status> {
    let request = &CreateLabelRequest {
        node: node.into(),
        shipment_id: format!("{order_id}-1"),
        order_id: order_id.into(),
        format: DocumentFormat::Text.into(),
        ..CreateLabelRequest::default()
    };
    let create = |channel| async move { FulfillmentServiceClient::new(channel).create_label(request.clone()).await };
    let label = world.clients.node(node)?.call(create).await?;
    Ok(String::from_utf8(label.content).expect("text"))
}

async fn packing_slip(world: &World, node: &str, order_id: &str) -> String {
    let request = &PrintPackingSlipRequest {
        node: node.into(),
        order_id: order_id.into(),
        format: DocumentFormat::Text.into(),
        shipment_id: String::new(),
    };
    let print =
        |channel| async move { FulfillmentServiceClient::new(channel).print_packing_slip(request.clone()).await };
    let slip = world.clients.node(node).unwrap().call(print).await.expect("it is printed");
    String::from_utf8(slip.content).expect("text")
}

/// Names of the people whose goods wait at the store.
async fn waiting(world: &World) -> Vec<String> {
    let request = &ListPickupsRequest { node: "store-1".into(), ..ListPickupsRequest::default() };
    let list = |channel| async move { PickupServiceClient::new(channel).list_pickups(request.clone()).await };
    let found = world.clients.node("store-1").unwrap().call(list).await.expect("they are listed");
    found.pickups.into_iter().map(|pickup| pickup.recipient_name).collect()
}

/// Finds the files below a folder that contain a text. The services keep running, so a folder may vanish during the search.
fn files_with(folder: &Path, text: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(folder).into_iter().flatten().flatten() {
        let path = entry.path();
        if path.is_dir() {
            found.extend(files_with(&path, text));
        } else if std::fs::read(&path).is_ok_and(|bytes| bytes.windows(text.len()).any(|part| part == text.as_bytes()))
        {
            found.push(path);
        }
    }
    found
}

#[tokio::test(flavor = "multi_thread")]
async fn papers_of_a_site_show_name_and_address_until_the_customer_is_erased() {
    let mut world = World::start_with_desk().await;
    world.master_data(&[MUG]).await;
    world.receive("dc-1", MUG, 50, 250).await;
    world.receive("store-1", MUG, 20, 250).await;
    world.wait_until_available(MUG, 64).await;

    let reference = place(&world, web_order("WHO-1", &[(MUG, 2)]), customer(NAME, "l@example.com")).await;
    let work = world.work_of("WHO-1", 2).await;
    let (node, task) = work.first().expect("a node ships it").clone();
    // The first label waits for the desk, which hears of the order a moment after the node; on a busy machine it does not wait long enough.
    let printed = eventually("the first order gets a label", || async {
        label(&world, &node, "WHO-1").await.map_err(|status| status.to_string())
    })
    .await;
    for part in [NAME, STREET, "Leeds", "LS1 1AA"] {
        assert!(printed.contains(part), "{printed}");
    }
    assert!(!printed.contains("l@example.com"), "the e-mail address stays at the desk: {printed}");
    assert!(packing_slip(&world, &node, "WHO-1").await.contains(&format!("to    {NAME}\n      {STREET}\n")));

    // Somebody fetches theirs in the store.
    let fetched = DeliveryTerms { pickup_node: "store-1".into(), ..DeliveryTerms::default() };
    let order = Order { delivery: Some(fetched), ..web_order("WHO-2", &[(MUG, 1)]) };
    place(&world, order, customer("Ben Model", "ben@example.com")).await;
    let (_, to_pick) = world.work_of("WHO-2", 1).await.remove(0);
    let pick = PickItemsRequest {
        node: "store-1".into(),
        request_id: new_request_id(),
        allocation: to_pick.allocation,
        quantity: 1,
    };
    let request = &pick;
    let picked = |channel| async move { clients::node(channel).pick_items(request.clone()).await };
    world.clients.node("store-1").unwrap().call(picked).await.expect("it is picked");
    let request = &StagePickupRequest {
        node: "store-1".into(),
        request_id: new_request_id(),
        order_id: "WHO-2".into(),
        code: "493027".into(),
        ..StagePickupRequest::default()
    };
    let stage = |channel| async move { PickupServiceClient::new(channel).stage_pickup(request.clone()).await };
    world.clients.node("store-1").unwrap().call(stage).await.expect("it is set aside");
    eventually("the pickup has a name", || async {
        let names = waiting(&world).await;
        if names == ["Ben Model"] { Ok(()) } else { Err(format!("{names:?}")) }
    })
    .await;

    // The desk is down: papers stay as they are, and an order that it never told of is picked, but gets no label.
    world.network.kill(config::DESK_PROCESS).await.unwrap();
    assert!(label(&world, &node, "WHO-1").await.expect("a label").contains(NAME));
    assert_eq!(waiting(&world).await, ["Ben Model"]);
    world.place(&web_order("WHO-3", &[(MUG, 1)])).await.unwrap();
    let (other, unnamed) = world.work_of("WHO-3", 1).await.remove(0);
    let refused = label(&world, &other, "WHO-3").await.expect_err("nobody knows who gets it");
    assert_eq!(reason_of(&refused).as_deref(), Some("RECIPIENT_MISSING"), "{refused}");
    assert!(packing_slip(&world, &other, "WHO-3").await.contains("have not come from the desk yet"));
    world.clients.ship_items(shipment(&node, &task, 1)).await.expect("what left has left, whatever the desk knows");

    // It is back, and knows nobody for the third order: its label shows the place.
    world.network.restart(config::DESK_PROCESS).await.unwrap();
    eventually("the third order gets a label", || async {
        label(&world, &other, "WHO-3").await.map_err(|status| status.to_string())
    })
    .await;
    world.clients.ship_items(shipment(&other, &unnamed, 1)).await.unwrap();

    let request = &EraseCustomerRequest { customer_id: reference };
    let erase = |channel| async move { clients::customers(channel).erase_customer(request.clone()).await };
    let refused = world.clients.desk().call(erase).await.expect_err("one mug has not left");
    assert_eq!(reason_of(&refused).as_deref(), Some("CUSTOMER_HAS_OPEN_ORDERS"), "{refused}");
    let (last_node, last_task) = work.last().expect("a node ships it");
    world.clients.ship_items(shipment(last_node, last_task, 1)).await.unwrap();
    let erased = eventually("the desk hears that the order has left", || async {
        world.clients.desk().call(erase).await.map_err(|status| status.to_string())
    })
    .await;
    assert_eq!(erased.erased.len(), 1);
    eventually("the customer is gone at the site", || async {
        let printed = label(&world, &node, "WHO-1").await.expect("a label");
        if printed.contains(NAME) || printed.contains(STREET) { Err(printed) } else { Ok(()) }
    })
    .await;
    let data = world.network.dir().join("data");
    assert!(data.is_dir(), "{}", data.display());
    let left = files_with(&data, NAME);
    assert!(left.is_empty(), "the name is still in {left:?}");
    assert_eq!(waiting(&world).await, ["Ben Model"], "others stay");
    let errors = world.log_lines(&["ERROR"]);
    assert!(errors.is_empty(), "{errors:#?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_site_is_told_of_its_own_orders_only() {
    let world = World::start_with_desk().await;
    world.master_data(&[MUG]).await;
    world.receive("dc-1", MUG, 5, 250).await;
    world.wait_until_available(MUG, 5).await;
    place(&world, web_order("OWN-1", &[(MUG, 1)]), customer(NAME, "l@example.com")).await;
    world.work_of("OWN-1", 1).await;

    // The simulator's certificate is no node's.
    let ask = |node: &str| FetchRecipientsRequest {
        node: node.into(),
        order_ids: vec!["OWN-1".into()],
        ..Default::default()
    };
    let request = &ask("dc-1");
    let fetch = |channel| async move { SiteServiceClient::new(channel).fetch_recipients(request.clone()).await };
    let refused = world.clients.desk().call(fetch).await.unwrap_err();
    assert_eq!(reason_of(&refused).as_deref(), Some("NOT_ALLOWED"));

    let ca = DevCa::open(&world.network.dir().join("certificates")).unwrap();
    let process = world.network.process_of_node("store-1").expect("it is hosted");
    let dialer = Dialer::new(Security::load(&ca.files_of(process), false).unwrap());
    let desk = Cluster::new(dialer, world.clients.desk().addresses().to_vec(), Duration::from_secs(10));
    let refused = desk.call(fetch).await.unwrap_err();
    assert_eq!(reason_of(&refused).as_deref(), Some("NOT_ALLOWED"), "store-1 asks as dc-1");
    let request = &ask("store-1");
    let fetch = |channel| async move { SiteServiceClient::new(channel).fetch_recipients(request.clone()).await };
    assert!(desk.call(fetch).await.unwrap().recipients.is_empty(), "the order is at dc-1");
}

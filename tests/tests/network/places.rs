//! Tests that the desk locates an order by its town where the postcode is unknown, says so on the order's page, and still knows a repeat.

use stockmesh_proto::common::v1::{Order, Place};
use stockmesh_proto::desk::v1::PlaceOrderForCustomerRequest;
use stockmesh_service::status::reason_of;
use stockmesh_sim::network::clients;
use tonic::Status;

use crate::customers::ask;
use crate::recipients::customer;
use crate::signed_in::sign_in;
use crate::world::{World, eventually, web_order};

const ITEM: &str = "MUG-1";
const UNKNOWN: &str = "ZZ1 1AA";

fn order_to(order_id: &str, postal_code: &str) -> Order {
    let place = Place { country_code: "GB".into(), postal_code: postal_code.into(), ..Place::default() };
    Order { ship_to: Some(place), ..web_order(order_id, &[(ITEM, 1)]) }
}

/// Places an order through the desk. Returns whether it was a repeat.
async fn place(world: &World, order: &Order, town: &str) -> Result<bool, Status> {
    let mut recipient = customer("Ada Example", "ada@example.com");
    let address = recipient.address.as_mut().unwrap();
    (address.city, address.postal_code) = (town.into(), order.ship_to.clone().unwrap().postal_code);
    let (order, customer, recipient) = (Some(order.clone()), Some(recipient.clone()), Some(recipient));
    let request = &PlaceOrderForCustomerRequest { order, customer, recipient, ..Default::default() };
    let place = |channel| async move { clients::customers(channel).place_order_for_customer(request.clone()).await };
    Ok(world.clients.desk().call(place).await?.already_placed)
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unknown_postcode_falls_back_to_town_and_country_and_a_repeat_stays_one() {
    let world = &World::start_with_desk().await;
    world.master_data(&[ITEM]).await;
    let dana = &sign_in(world, "dana", "customer-service").await;
    for (id, postal_code, town, degrees_north, line) in [
        ("BY-CODE", "PL1 2AA", "Nowhere", 0, None),
        ("BY-TOWN", UNKNOWN, "Inverness", 57, Some("located by the town")),
        ("BY-COUNTRY", UNKNOWN, "Nowhere", 0, Some("located by the country only")),
    ] {
        let order = order_to(id, postal_code);
        assert!(!place(world, &order, town).await.unwrap());
        assert_eq!(world.order(id).await.order.unwrap().ship_to.unwrap().latitude_e7 / 10_000_000, degrees_north);
        let page = eventually("the order has a page", || async {
            let page = ask(world, &format!("GET /orders/{id}"), dana, "").await;
            if page.contains(postal_code) { Ok(page) } else { Err(page) }
        })
        .await;
        assert!(line.map_or(!page.contains("Postcode unknown"), |line| page.contains(line)), "{id}: {page}");
        // Another town gives other coordinates, as another table would.
        assert!(place(world, &order, "Truro").await.unwrap(), "{id}");
        let other = Order { channel: "phone".into(), ..order };
        assert_eq!(reason_of(&place(world, &other, "Truro").await.unwrap_err()).as_deref(), Some("ORDER_ID_REUSED"));
    }

    // Earlier desks added no coordinates.
    let earlier = order_to("EARLIER", UNKNOWN);
    world.place(&earlier).await.unwrap();
    assert!(place(world, &earlier, "Inverness").await.unwrap());
}

//! Tests the price list with real processes. Prices are imported by command and signed by the desk; replicas check them without the desk.
//! A mug that costs 2.00 must not ship for 0.01.

use serde_json::{Value, json};
use stockmesh_proto::common::v1::Order;
use stockmesh_proto::coordinator::v1::PlaceOrderRequest;
use stockmesh_sim::network::config::DESK_PROCESS;
use stockmesh_sim::network::{Layout, Network, NetworkOptions};
use stockmesh_types::PrincipalKind;

use crate::desk::{Desk, rows};
use crate::world::{NODES, STORE_RESERVE, World, eventually, price, web_order};

const MUG: &str = "MUG-1";

/// A network that enforces its price list, with a counter in its store.
pub async fn governed() -> World {
    let mut layout = Layout::european();
    layout.nodes.retain(|node| NODES.contains(&node.node.as_str()));
    for node in &mut layout.nodes {
        node.walk_in_reserve = if node.node == "store-1" { STORE_RESERVE } else { 0 };
    }
    let options = NetworkOptions {
        program: env!("CARGO_BIN_EXE_stockmesh-services").into(),
        floor: Some("127.0.0.1:0".to_owned()),
        governed: true,
        ..NetworkOptions::of_this_program(layout).expect("the test has a file")
    };
    let network = Network::start(options).await.unwrap_or_else(|error| panic!("the network does not start: {error}"));
    let clients = network.clients().clone();
    World { network, clients, second_desk: None }
}

/// An order of two mugs at `net_minor` each, before tax.
fn mugs(order_id: &str, net_minor: i64) -> Order {
    let mut order = web_order(order_id, &[(MUG, 2)]);
    order.lines[0].price = Some(price(2, net_minor));
    order
}

/// Imports a price list of these rows, and returns the change.
async fn import(world: &World, desk: &Desk, rows: &str, more: &[&str]) -> Value {
    let file = world.network.dir().join("prices.csv");
    std::fs::write(&file, format!("item,price,from_quantity,tax_percent\n{rows}")).expect("a file is written");
    let words = [&["price", "import", file.to_str().unwrap(), "--currency", "GBP"][..], more].concat();
    desk.office(&words).await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mug_for_a_penny_waits_for_a_person_and_a_signed_order_does_not() {
    let mut world = governed().await;
    world.master_data(&[MUG]).await;
    world.receive("dc-1", MUG, 100, 200).await;
    world.wait_until_available(MUG, 100).await;
    let desk = Desk::of(&world);

    // A list is looked at first. A line that can't be right is named, and nothing is changed.
    let file = world.network.dir().join("wrong.csv");
    std::fs::write(&file, format!("item,price\n{MUG},12.00\nMUG-7,9.00\n")).unwrap();
    let wrong = desk
        .try_office(&["price", "import", file.to_str().unwrap(), "--currency", "GBP", "--book", "--reason", "r"])
        .await;
    assert!(!wrong.done && wrong.complaint.contains("line 3: item MUG-7 is not in the catalog"), "{}", wrong.complaint);
    let list = format!("{MUG},12.00,,20\n{MUG},11.40,10,20\n");
    assert_eq!(import(&world, &desk, &list, &[]).await["differing"], 1);
    assert!(rows(&desk.office(&["price", "list"]).await, "prices").is_empty());
    let booked = import(&world, &desk, &list, &["--book", "--reason", "first list"]).await;
    assert_eq!(booked["state"], "done", "{booked:#}");

    // Two mugs for 24.00 with VAT: the desk compares them, and lets them go. For 0.02 they stay.
    world.place(&mugs("P-1", 1_000)).await.unwrap();
    world.work_of("P-1", 2).await;
    let status = world.place(&mugs("P-2", 1)).await.unwrap();
    assert_eq!(status.holds.len(), 1, "{status:?}");
    let note = eventually("the desk says why P-2 waits", || async {
        let hold = world.order("P-2").await.holds.pop().unwrap_or_default();
        if hold.note.is_empty() { Err(format!("{hold:?}")) } else { Ok(hold.note) }
    });
    assert_eq!(note.await, "MUG-1 costs 0.02 GBP, listed 24.00 GBP");
    let refused = desk.try_coordinator(&["order", "approve-prices", "P-2"]).await;
    assert!(!refused.done && refused.complaint.contains("a person must"), "{refused:?}");
    let lifted = desk.try_coordinator(&["order", "lift-hold", "P-2", "--reason", "price"]).await;
    assert!(!lifted.done && lifted.complaint.contains("NOT_ALLOWED"), "{lifted:?}");
    desk.joined_by(PrincipalKind::User, "carla", "controller").coordinator(&["order", "approve-prices", "P-2"]).await;
    world.work_of("P-2", 2).await;

    // A signed basket has no hold from the beginning. The signature is for these prices alone.
    let quote = desk.office(&["price", "quote", &format!("{MUG}=2")]).await;
    assert_eq!(quote["total_minor"], 2_400);
    let signature = quote["price_signature"].as_str().unwrap();
    let signed = |order_id: &str, net_minor| {
        let mut order = mugs(order_id, net_minor);
        // As the quote names it, and taxed by the shop.
        order.lines[0].price.as_mut().unwrap().taxes_inside = true;
        PlaceOrderRequest { order: Some(order), price_signature: signature.to_owned(), ..PlaceOrderRequest::default() }
    };
    let held = async |request: PlaceOrderRequest| {
        world.clients.place_order(request).await.unwrap().status.unwrap().holds.len()
    };
    assert_eq!([held(signed("P-3", 1_000)).await, held(signed("P-4", 999)).await], [0, 1]);
    let errors = world.log_lines(&["ERROR"]);
    assert!(errors.is_empty(), "{errors:#?}");

    // A till has the list, and goes on without the desk.
    world.receive("store-1", MUG, 20, 200).await;
    let sell = async |goods: &str, more: &[&str]| {
        desk.try_node("store-1", &[&["counter", "sell", "--currency", "GBP", "--item", goods][..], more].concat()).await
    };
    eventually("the store knows the price", || async {
        let sold = sell("MUG-1=1", &[]).await;
        if sold.done { Ok(()) } else { Err(sold.complaint) }
    })
    .await;
    world.network.kill(DESK_PROCESS).await.unwrap();
    assert_eq!(
        desk.node("store-1", &["counter", "sell", "--currency", "GBP", "--item", "MUG-1=2"]).await["customer_pays"],
        "24.00 GBP"
    );
    let penny = ["--tax", "GB:20", "--tax-included"];
    let refused = sell("MUG-1=1@0.01", &penny).await;
    assert!(!refused.done && refused.complaint.contains("PRICE_NEEDS_REASON"), "{}", refused.complaint);
    let sold = sell("MUG-1=1@0.01", &[&penny[..], &["--price-reason", "scratched"]].concat()).await;
    assert!(sold.done, "{}", sold.complaint);
    world.network.restart(DESK_PROCESS).await.unwrap();
    let told = eventually("the desk hears of the price", || async {
        let told = desk.office(&["price", "overrides"]).await;
        rows(&told, "overrides").first().cloned().ok_or_else(|| told.to_string())
    });
    let told = told.await;
    assert_eq!([&told["listed_minor"], &told["charged_minor"]], [&json!(1_200), &json!(1)], "{told:#}");
    assert_eq!(told["reason"], "scratched");
}

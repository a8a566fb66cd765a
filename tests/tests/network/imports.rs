//! Tests importing the files of another shop and its payment provider through the command lines. Orders are placed once, and the payout clears them.

use serde_json::Value;

use crate::desk::{Desk, rows};
use crate::world::{World, create_items, eventually};

/// Copies a sample from `proto/formats`, with its dates moved into the past so that no order is ahead of the clock.
fn sample(world: &World, name: &str) -> String {
    let path = format!("{}/../proto/formats/samples/{name}", env!("CARGO_MANIFEST_DIR"));
    let text = std::fs::read_to_string(path).unwrap().replace("2026-12-", "2025-06-");
    let path = world.network.dir().join(name);
    std::fs::write(&path, text).unwrap();
    path.to_str().unwrap().to_owned()
}

fn states(answer: &Value, name: &str, id: &str) -> Vec<(String, String)> {
    let text = |row: &Value, name: &str| row[name].as_str().unwrap_or_default().to_owned();
    rows(answer, name).iter().map(|row| (text(row, id), text(row, "state"))).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn orders_of_a_shop_are_placed_once_and_its_payout_clears_them() {
    let world = World::start_with_desk().await;
    world.master_data(&["MUG-1"]).await;
    let desk = Desk::of(&world);
    let file = sample(&world, "own-shopify-orders-79-columns.csv");
    let of = |all: [(&str, &str); 3]| all.map(|(id, state)| (id.to_owned(), state.to_owned())).to_vec();

    // Tea is not in the catalog, and the third order was cancelled in the shop.
    let looked = desk.office(&["import", &file]).await;
    let expected = of([("1001", "problem"), ("1002", "new"), ("1003", "history")]);
    assert_eq!(states(&looked, "orders", "order_id"), expected, "{looked:#}");
    assert!(looked["orders"][0]["why"].as_str().unwrap().contains("TEA-1"), "{looked:#}");
    let part = desk.try_office(&["import", &file, "--book"]).await;
    assert!(!part.done && part.complaint.contains("not placed: 1 of 3 orders"), "{}", part.complaint);
    world.clients.create_items(create_items(&["TEA-1"])).await.unwrap();
    let placed = desk.office(&["import", &file, "--book"]).await;
    let expected = of([("1001", "placed"), ("1002", "there already"), ("1003", "history")]);
    assert_eq!(states(&placed, "orders", "order_id"), expected, "{placed:#}");
    let again = desk.office(&["import", &file, "--book"]).await;
    assert_eq!(states(&again, "orders", "order_id")[0].1, "there already");

    let told = eventually("the desk knows order 1001", || async {
        let said = desk.try_office(&["order", "show", "1001"]).await;
        if said.done { Ok(said.answer) } else { Err(said.complaint) }
    })
    .await;
    assert_eq!((&told["total_minor"], &told["currency_code"]), (&2_367.into(), &"GBP".into()), "{told:#}");

    // 23.67 for the first order; what was refunded for the third is of no order here.
    let file = sample(&world, "own-shopify-payments-payouts.csv");
    let entity = world.network.layout().legal_entity.clone();
    let looked = eventually("finance knows the order", || async {
        let answer = desk.finance(&["import", &file, "--entity", &entity]).await;
        let notes = answer["documents"][0]["notes"].as_array().map_or(0, Vec::len);
        if notes == 1 { Ok(answer) } else { Err(format!("{answer:#}")) }
    })
    .await;
    assert!(looked["documents"][0]["notes"][0].as_str().unwrap().contains("1003"), "{looked:#}");
    let taken = desk.finance(&["import", &file, "--entity", &entity, "--book"]).await;
    assert_eq!(states(&taken, "documents", "document_id"), [("91000000001".to_owned(), "taken".to_owned())]);
}

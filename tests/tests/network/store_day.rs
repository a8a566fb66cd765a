//! Tests a site's day at the command line of its node: opening stock from files, picking from a pick list, parcels of goods with lots and serial
//! numbers, their papers, a transfer.

use std::fmt::Write;

use serde_json::{Value, json};
use stockmesh_sim::network::ServiceKind;

use crate::desk::{Desk, rows};
use crate::world::{World, eventually, web_order};

const ITEMS: &str = "item,description,weight_grams,track_lots,track_serials
MUG-1,A mug,350,,
POT-1,A pot,900,,
MILK-1,Milk,1000,true,
PHONE-1,A phone,200,,true
";
const NAMES: [&str; 4] = ["MUG-1", "POT-1", "MILK-1", "PHONE-1"];
const NODE: &str = "dc-1";

fn file(world: &World, name: &str, text: &str) -> String {
    let path = world.network.dir().join(name);
    std::fs::write(&path, text).expect("a file is written");
    path.display().to_string()
}

fn paper(world: &World, name: &str) -> String {
    std::fs::read_to_string(world.network.dir().join(name)).expect("a paper was printed")
}

/// Opening stock: pots up to a node's maximum, phones with their serial numbers, then ten more pots.
fn opening(pots: i64) -> String {
    let mut text = "item,quantity,cost,serials\n".to_owned();
    writeln!(text, "POT-1,{pots},1.00,").expect("text grows");
    for n in 0..49 {
        writeln!(text, "PHONE-1,1,100.00,p-{n}").expect("text grows");
    }
    text + "POT-1,10,1.00,\n"
}

#[tokio::test(flavor = "multi_thread")]
async fn a_day_at_the_command_line_of_a_node() {
    let mut world = World::start().await;
    let desk = Desk::of(&world);
    desk.coordinator(&["item", "import", &file(&world, "items.csv", ITEMS)]).await;
    world.register(&NAMES).await;
    opening_stock_is_imported_once(&world, &desk).await;
    let order = a_walk_has_an_order(&world, &desk).await;
    parcels_have_their_own_papers(&world, &desk, &order).await;
    a_lot_arrives_by_transfer(&world, &desk).await;
    units_come_back_for_the_counter(&desk).await;
    a_till_says_what_the_customer_pays(&desk).await;
    a_till_that_sold_nothing_says_so(&mut world, &desk).await;
}

async fn opening_stock_is_imported_once(world: &World, desk: &Desk) {
    const MOST: i64 = 1_000_000_000;
    let import = |path: &str, more: &[&str]| {
        let words = ["import-stock", path, "--currency", "GBP", "--name", "opening"];
        words.iter().chain(more).map(|word| (*word).to_owned()).collect::<Vec<_>>()
    };
    let run = async |words: Vec<String>| {
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        desk.try_node(NODE, &words).await
    };
    let opening_file = file(world, "opening.csv", &opening(MOST));
    // Each row fits by itself, and the last one no more behind the others: fifty rows are booked, and one is not.
    let half = eventually("the node knows its items", || async {
        let said = run(import(&opening_file, &[])).await;
        if said.complaint.contains("UNKNOWN_ITEM") || said.complaint.contains("nothing was changed") {
            Err(said.complaint)
        } else {
            Ok(said)
        }
    })
    .await;
    assert!(!half.done && half.complaint.contains("QUANTITY_TOO_LARGE"), "{half:?}");
    assert!(half.complaint.contains("50 of 51 rows are booked"), "{half:?}");
    desk.node(NODE, &["adjust", "POT-1", "-100", "--reason", "loss"]).await;
    let dry = run(import(&opening_file, &["--dry-run"])).await.answer;
    assert_eq!((&dry["unchanged"], &dry["created"]), (&json!(50), &json!(1)), "{dry}");
    // Again: serial numbers that are here are no mistake, and what was missing is booked.
    let rest = run(import(&opening_file, &[])).await.answer;
    assert_eq!((&rest["unchanged"], &rest["created"]), (&json!(50), &json!(1)), "{rest}");
    let level = world.level(NODE, "POT-1").await;
    let again = run(import(&opening_file, &[])).await.answer;
    assert_eq!((&again["unchanged"], &again["created"]), (&json!(51), &json!(0)), "{again}");

    // A corrected figure, or rows that came to it, are another content: nothing of it is booked.
    let corrected = file(world, "corrected.csv", &opening(7));
    for more in [&["--dry-run"][..], &[]] {
        let refused = run(import(&corrected, more)).await;
        assert!(!refused.done && refused.complaint.contains("another content was booked"), "{refused:?}");
    }
    assert_eq!(world.level(NODE, "POT-1").await, level);
    let past = file(world, "past.csv", "item,quantity,cost,lot,expiry\nMILK-1,1,1.00,L-0,2020-01-01\n");
    let try_past = ["import-stock", &past, "--currency", "GBP", "--name", "past", "--dry-run"];
    let refused = desk.try_node(NODE, &try_past).await;
    let why = refused.answer["problems"][0]["message"].as_str().unwrap_or_default().to_owned();
    assert!(!refused.done && why.contains("until 2020-01-01"), "{refused:?}");
}

/// Mugs, milk and phones of one order; returns the order.
async fn a_walk_has_an_order(world: &World, desk: &Desk) -> String {
    desk.node(NODE, &["bins", "set", "A-1", "--walk-order", "9"]).await;
    desk.node(NODE, &["bins", "set", "B-1", "--walk-order", "3"]).await;
    let receive = async |line: &str, more: &[&str]| {
        let words = ["receive", "--currency", "GBP", "--line", line];
        desk.node(NODE, &words.iter().chain(more).copied().collect::<Vec<_>>()).await;
    };
    receive("MUG-1=9@9.00", &["--bin", "A-1"]).await;
    receive("MILK-1=4@4.00", &["--lot", "L-1", "--expiry", "2031-01-31", "--bin", "B-1"]).await;
    for item in ["MUG-1", "MILK-1", "PHONE-1"] {
        eventually(&format!("{item} can be promised"), || async {
            if world.available(item).await >= 4 { Ok(()) } else { Err("not yet".to_owned()) }
        })
        .await;
    }
    let order = "o-day";
    world.place(&web_order(order, &[("MUG-1", 5), ("MILK-1", 2), ("PHONE-1", 2)])).await.expect("it is placed");
    world.work_of(order, 9).await;
    let list = desk.node(NODE, &["work", "pick-list", "--order", order]).await;
    let walk: Vec<_> = rows(&list, "lines")
        .iter()
        .map(|line| {
            (line["places"][0]["bin"].as_str().unwrap_or("?"), line["places"][0]["lot"].as_str().unwrap_or("?"))
        })
        .collect();
    assert_eq!(walk, [("B-1", "L-1"), ("A-1", ""), ("", "")], "{list}");
    order.to_owned()
}

async fn parcels_have_their_own_papers(world: &World, desk: &Desk, order: &str) {
    let tasks = desk.node(NODE, &["tasks", "--order", order]).await;
    let mugs = rows(&tasks, "tasks").iter().find(|task| task["stock_key"] == json!("MUG-1"));
    let mugs = mugs.and_then(|task| task["allocation"].as_str()).expect("there is work for mugs").to_owned();
    desk.node(NODE, &["pick", &mugs, "5"]).await;
    desk.node(NODE, &["pack", &mugs, "3"]).await;
    let slip = async |more: &[&str]| {
        let path = world.network.dir().join("slip.txt").display().to_string();
        let words = ["work", "packing-slip", order, "--file", &path];
        desk.node(NODE, &words.iter().chain(more).copied().collect::<Vec<_>>()).await;
        paper(world, "slip.txt")
    };
    let packed = slip(&[]).await;
    assert!(packed.contains("3 x MUG-1  A mug") && packed.contains("2 more follow"), "{packed}");
    let label = world.network.dir().join("label.txt").display().to_string();
    let print = ["work", "label", "sh-1", "--order", order, "--file", &label];
    let made = desk.node(NODE, &print).await;
    assert!(paper(world, "label.txt").contains("1.050 kg"), "{}", paper(world, "label.txt"));
    let tracking = made["tracking"].as_str().expect("the carrier gave a number");
    let sent = ["--shipment-id", "sh-1", "--carrier", "test", "--tracking", tracking];
    desk.node(NODE, &[&["ship", "--line", &format!("{mugs}=3")][..], &sent].concat()).await;
    let part = slip(&["--shipment", "sh-1"]).await;
    assert!(part.contains("PHONE-1"), "the slip names the goods that follow: {part}");

    // Phones leave by their numbers, wherever they stand in the parcel.
    let refused = desk.try_node(NODE, &["ship", "--order", order]).await;
    let error: Value = serde_json::from_str(refused.complaint.trim()).expect("an error in the form that was asked for");
    assert_eq!(error["error"]["reason"], json!("SERIALS_REQUIRED"));
    let stranger = desk.try_node(NODE, &["ship", "--order", order, "--serial", "p-7", "--serial", "x-1"]).await;
    assert!(stranger.complaint.contains("x-1 is of no line"), "{stranger:?}");
    let named = ["--serial", "p-7", "--serial", "p-9", "--shipment-id", "sh-2"];
    desk.node(NODE, &[&["ship", "--order", order][..], &named[..]].concat()).await;
    let gone = desk.node(NODE, &["serials", "PHONE-1", "--serial", "p-7"]).await;
    assert!(rows(&gone, "serials").is_empty(), "{gone}");

    // The packing slip of a parcel that has left can be printed again.
    let last = slip(&[]).await;
    assert!(last.contains("shipment sh-2") && last.contains("2 x MUG-1") && last.contains("p-7, p-9"), "{last}");
    let first = slip(&["--shipment", "sh-1"]).await;
    assert!(first.contains("3 x MUG-1") && !first.contains("PHONE-1"), "{first}");
    desk.node(NODE, &print).await;
    assert!(paper(world, "label.txt").contains("1.050 kg"), "the same parcel weighs the same");
}

async fn a_lot_arrives_by_transfer(world: &World, desk: &Desk) {
    let create = ["transfer", "create", "T-3", "--from", NODE, "--to", "store-1", "--line", "MILK-1=2"];
    desk.coordinator(&[&create[..], &["--expected", "2030-02-01"]].concat()).await;
    let released = desk.coordinator(&["transfer", "release", "T-3"]).await;
    assert_eq!(released["state"], json!("ready-to-ship"));
    eventually("the transfer's work is there", || async {
        let said = desk.try_node(NODE, &["ship", "--order", "transfer/T-3", "--lot", "L-1", "--bin", "B-1"]).await;
        if said.done { Ok(()) } else { Err(said.complaint) }
    })
    .await;
    let receive = ["transfer", "receive", "T-3", "--from", NODE, "--line", "1:MILK-1=2"];
    let refused = desk.try_node("store-1", &receive).await;
    assert!(refused.complaint.contains("LOT_REQUIRED"), "{refused:?}");
    desk.node("store-1", &[&receive[..], &["--lot", "L-1", "--expiry", "2031-01-31"]].concat()).await;
    let held = desk.node("store-1", &["holdings", "--item", "MILK-1"]).await;
    assert_eq!((&held["holdings"][0]["lot"], &held["holdings"][0]["quantity"]), (&json!("L-1"), &json!(2)), "{held}");
    assert_eq!(world.level(NODE, "MILK-1").await.on_hand, 0);
}

async fn units_come_back_for_the_counter(desk: &Desk) {
    let sell = ["sell", "--line", "MUG-1=2@9.90", "--currency", "GBP"];
    // All may be promised to orders, and none holds them.
    eventually("two mugs are sold", || async {
        let said = desk.try_node(NODE, &sell).await;
        if said.done { Ok(()) } else { Err(said.complaint) }
    })
    .await;
    let more = desk.try_node(NODE, &["recall", "MUG-1", "99"]).await;
    assert!(more.complaint.contains("INSUFFICIENT_RIGHTS"), "{more:?}");
}

async fn a_till_says_what_the_customer_pays(desk: &Desk) {
    // The price of one pot, and that of a line of two.
    for (line, pays) in [(["--item", "POT-1=2@4.95"], "11.88"), (["--line", "POT-1=2@4.95"], "5.94")] {
        let sell = [&["counter", "sell", "--currency", "GBP", "--tax", "GB:20"][..], &line].concat();
        let sold = eventually("two pots are sold", || async {
            let said = desk.try_node(NODE, &sell).await;
            if said.done { Ok(said.answer) } else { Err(said.complaint) }
        })
        .await;
        assert!(sold["customer_pays"].as_str().is_some_and(|paid| paid.contains(pays)), "{line:?}: {sold}");
    }
}

/// Runs last, because it stops the coordinator: no service is left to give units back.
async fn a_till_that_sold_nothing_says_so(world: &mut World, desk: &Desk) {
    for (name, kind, ..) in world.network.addresses() {
        if kind == ServiceKind::Coordinator {
            world.network.stop(&name).await.expect("a replica stops");
        }
    }
    let before = world.level(NODE, "POT-1").await;
    let line = format!("POT-1={}@0.01", before.on_hand - before.outstanding + 1);
    let said = desk.try_node(NODE, &["counter", "sell", "--line", &line, "--currency", "GBP", "--recall"]).await;
    assert!(!said.done && said.answer.is_null() && said.complaint.contains("not sold"), "{said:?}");
    assert_eq!(world.level(NODE, "POT-1").await.on_hand, before.on_hand);
}

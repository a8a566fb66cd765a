//! Tests migrating a shop, with real processes. A mistake in the sample folder is fixed. A command then books the folder, and the desk is killed
//! midway. Finally the migration is approved.

use std::path::Path;

use serde_json::Value;
use stockmesh_proto::coordinator::v1::RegisterNodeRequest;
use stockmesh_proto::desk::v1::GetMoveInRequest;
use stockmesh_proto::desk::v1::move_in_service_client::MoveInServiceClient;
use stockmesh_service::request::new_request_id;
use stockmesh_sim::network::config::DESK_PROCESS;
use stockmesh_types::PrincipalKind;

use crate::desk::{Desk, rows};
use crate::world::{STORE_RESERVE, World, balance, eventually};

/// Sample files of the migration guide.
const SAMPLE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../deploy/move-in");
/// Roles of a person who migrates a whole shop.
const ROLES: &str = "merchandiser buyer store-manager customer-service controller";
/// Rows after which the desk is killed.
const SOME: u64 = 9;

/// Rows that the move has booked.
async fn booked(world: &World) -> u64 {
    let request = &GetMoveInRequest { move_id: "old-till".into() };
    let ask = |channel| async move { MoveInServiceClient::new(channel).get_move_in(request.clone()).await };
    world.clients.desk().call(ask).await.map_or(0, |answer| answer.booked_rows)
}

/// Totals that differ between the books and the files.
fn off(rehearsed: &Value) -> Vec<&Value> {
    let totals = rows(rehearsed, "totals").iter();
    totals.filter(|total| total["books_now"] != "" && total["books_now"] != total["files"]).collect()
}

/// Waits until the sites of a folder's stock have reported to the desk, which they do on their own schedule.
async fn sites_report(desk: &Desk, folder: &str) {
    eventually("the sites report to the desk", || async {
        let preview = desk.try_office(&["move-in", folder, "--currency", "GBP"]).await.answer.to_string();
        if preview.contains("does not report") { Err(preview) } else { Ok(()) }
    })
    .await;
}

fn replace(file: &Path, old: &str, new: &str) {
    let text = std::fs::read_to_string(file).unwrap();
    assert!(text.contains(old), "{old} is not in {}", file.display());
    std::fs::write(file, text.replace(old, new)).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_shop_moves_in_once_whoever_dies_meanwhile() {
    let mut world = World::start_with_desk().await;
    let layout = world.network.layout();
    for node in &layout.nodes {
        let node = Some(node.registration(&layout.legal_entity));
        let request = RegisterNodeRequest { request_id: new_request_id(), node };
        world.clients.register_node(request).await.expect("a node is registered");
    }
    let folder = world.network.dir().join("old-system");
    std::fs::create_dir(&folder).unwrap();
    for file in std::fs::read_dir(SAMPLE).unwrap() {
        let file = file.unwrap();
        std::fs::copy(file.path(), folder.join(file.file_name())).unwrap();
    }
    let old = folder.to_str().unwrap();
    let [ana, ben] = ["ana", "ben"].map(|name| Desk::of(&world).joined_by(PrincipalKind::User, name, ROLES));
    sites_report(&ana, old).await;

    replace(&folder.join("stock.csv"), "Warehouse,TEA-1,200,600.00", "Attic,TEA-1,200,600.00");
    let wrong = ana.try_office(&["move-in", old, "--book"]).await;
    assert!(!wrong.done && wrong.complaint.contains("wrong rows: 1"), "{wrong:?}");
    assert_eq!((booked(&world).await, rows(&wrong.answer, "findings")[0]["line"].as_str()), (0, Some("5")));
    replace(&folder.join("stock.csv"), "Attic,", "Warehouse,");
    assert_eq!(ana.office(&["move-in", old]).await["is_right"], true);

    let (booking, name) = (ana.clone(), old.to_owned());
    let booking = tokio::spawn(async move { booking.try_office(&["move-in", &name, "--book"]).await.done });
    eventually("some rows are booked", || async {
        let rows = booked(&world).await;
        if rows >= SOME || booking.is_finished() { Ok(()) } else { Err(format!("{rows}")) }
    })
    .await;
    world.network.kill(DESK_PROCESS).await.unwrap();
    world.network.restart(DESK_PROCESS).await.unwrap();
    booking.await.unwrap();
    // Another person goes on with it.
    let rest = ben.office(&["move-in", old, "--book"]).await;
    let waiting = |answer: &Value| {
        rows(answer, "documents").iter().filter(|one| one["state"] == "waits for a second person").count()
    };
    assert!(rows(&rest, "documents").iter().all(|one| one["state"] != "under way"), "{rest:#}");

    // Bills without a purchase order are exceptions until a second person has looked at them.
    let clerk = ["call", "AlertService/ListOpenExceptions", "--owner", "AP clerk"];
    eventually("bills wait for the clerk", || async {
        let open = ana.office(&clerk).await;
        if rows(&open, "exceptions").len() == 2 { Ok(()) } else { Err(open.to_string()) }
    })
    .await;
    // Each has booked a part, and approves that of the other.
    let approved = [ana.office(&["move-in", old, "--approve"]).await, ben.office(&["move-in", old, "--approve"]).await];
    assert_eq!(waiting(&ana.office(&["move-in", old, "--approve"]).await), 0, "{approved:#?}");
    eventually("no bill waits", || async {
        let open = ana.office(&clerk).await;
        if rows(&open, "").is_empty() { Ok(()) } else { Err(open.to_string()) }
    })
    .await;

    world.settle().await;
    let rehearsed = ana.office(&["move-in", old]).await;
    assert!(off(&rehearsed).is_empty(), "{:#?}", off(&rehearsed));
    assert_eq!(balance(&world.trial_balance().await, "Equity:OpeningBalances"), 0);
    // 516 mugs less those of an order, and what the store keeps for its counter.
    world.wait_until_available("MUG-1", 516 - 2 - STORE_RESERVE).await;
    let again = ben.office(&["move-in", old, "--book"]).await;
    assert!(rows(&again, "documents").is_empty(), "{again:#}");
    let orders = ana.coordinator(&["purchase", "list"]).await;
    assert_eq!(rows(&orders, "purchase_orders").len(), 2, "{orders:#}");
    let errors = world.log_lines(&["ERROR"]);
    assert!(errors.is_empty(), "{errors:#?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn opening_stock_of_another_import_stops_the_booking() {
    let world = World::start_with_desk().await;
    world.master_data(&["MUG-1", "TEA-1"]).await;
    let (node, dir) = (world.network.layout().nodes[0].node.clone(), world.network.dir());
    let (earlier, folder) = (dir.join("opening.csv"), dir.join("old-system"));
    std::fs::write(&earlier, "item,quantity,cost\nMUG-1,480,960.00\n").unwrap();
    let import = ["import-stock", earlier.to_str().unwrap(), "--currency", "GBP", "--name", "opening"];
    Desk::of(&world).node(&node, &import).await;
    world.settle().await;
    std::fs::create_dir(&folder).unwrap();
    let stock = format!("site,item,units,stock value\n{node},TEA-1,200,600.00\n{node},MUG-1,480,960.00\n");
    std::fs::write(folder.join("stock.csv"), stock).unwrap();
    let ana = Desk::of(&world).joined_by(PrincipalKind::User, "ana", ROLES);
    let book = ["move-in", folder.to_str().unwrap(), "--currency", "GBP", "--book"];
    sites_report(&ana, book[1]).await;

    let stopped = ana.try_office(&book).await;
    assert!(!stopped.done && stopped.complaint.contains("wrong rows: 1"), "{stopped:?}");
    assert!(stopped.answer.to_string().contains("has opening stock of MUG-1 already"), "{stopped:?}");
    ana.office(&[&book[..], &["--as-it-is"]].concat()).await;
    world.settle().await;
    assert_eq!(balance(&world.trial_balance().await, "Equity:OpeningBalances"), -(96_000 + 60_000));
}

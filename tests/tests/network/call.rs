//! Tests `call Service/Method` in the command lines of all four services.

use std::process::Stdio;

use serde_json::Value;
use stockmesh_service::certs::DevCa;
use stockmesh_service::output::{EXIT_REFUSED, EXIT_USAGE};
use stockmesh_service::{Dialer, Security};
use stockmesh_sim::network::ServiceKind;
use stockmesh_types::PrincipalKind;
use tokio::process::Command;

use crate::desk::{Desk, rows};
use crate::doors::listed_services;
use crate::world::World;

const ITEMS: [&str; 3] = ["CUP-1", "JUG-1", "MUG-1"];

/// Runs `call` with these words and no others. Returns its exit code, standard output and standard error.
async fn call(service: &str, words: &[&str]) -> (u8, String, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_stockmesh-services"));
    command.args(["service", service, "call"]).args(words);
    let output = command.stdin(Stdio::null()).kill_on_drop(true).output().await.expect("a verb runs");
    let code = output.status.code().and_then(|code| u8::try_from(code).ok()).expect("an exit code");
    (code, String::from_utf8_lossy(&output.stdout).into_owned(), String::from_utf8_lossy(&output.stderr).into_owned())
}

fn addresses(world: &World, kind: ServiceKind) -> String {
    let of_kind = world.network.addresses().into_iter().filter(|(_, of, ..)| *of == kind);
    of_kind.map(|(_, _, address, _)| address).collect::<Vec<_>>().join(",")
}

/// Runs `call` against the network, with the simulator's certificate.
async fn call_at(world: &World, (service, kind): (&str, ServiceKind), words: &[&str]) -> (u8, String, String) {
    let file = |name: &str| world.network.dir().join("certificates").join(name).display().to_string();
    let (ca, cert, key) = (file("ca.pem"), file("simulator.pem"), file("simulator-key.pem"));
    let address = addresses(world, kind);
    let connection = ["--address", &address, "--tls-ca", &ca, "--tls-cert", &cert, "--tls-key", &key];
    call(service, &[words, &connection[..]].concat()).await
}

#[tokio::test(flavor = "multi_thread")]
async fn every_program_lists_and_explains_its_methods_without_a_connection() {
    for (service, method, flag) in [
        ("coordinator", "MemberService/AddMember", "--request.address <text>"),
        ("node", "NodeService/ListStock", "--node <text>"),
        ("finance", "LedgerService/GetTrialBalance", "--entity <text>"),
        ("desk", "ApprovalService/ListApprovals", "--state <one of pending,"),
    ] {
        let (code, list, complaint) = call(service, &[]).await;
        assert!(code == 0 && list.contains(method) && !list.contains("FeedService"), "{service}: {list}{complaint}");
        let (code, help, complaint) = call(service, &[method, "--help"]).await;
        assert!(code == 0 && help.contains(flag) && help.contains("Callers: "), "{service}: {help}{complaint}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_program_calls_its_methods_by_name() {
    let world = World::start_with_desk().await;
    let desk = Desk::of(&world);
    let coordinator = ("coordinator", ServiceKind::Coordinator);

    // No request id is given.
    let mut create = vec!["call", "CatalogService/CreateItems"];
    for item in ITEMS {
        create.extend(["--items.item", item, "--items.description", "=1+1", "--items.weight-grams", "400"]);
    }
    assert_eq!(desk.coordinator(&create).await["created"], ITEMS.len());
    world.register(&ITEMS).await;
    world.receive("dc-1", "MUG-1", 5, 250).await;
    world.settle().await;

    let page = desk.coordinator(&["call", "CatalogService/ListItems", "--page-size", "2"]).await;
    assert!(rows(&page, "items").len() == 2 && page["next_page_token"] != "", "{page}");
    let walk = ["CatalogService/ListItems", "--page-size", "1", "--all", "--output", "csv"];
    let (code, csv, complaint) = call_at(&world, coordinator, &walk).await;
    let first_column: Vec<_> = csv.lines().filter_map(|line| line.split(',').next()).collect();
    assert_eq!((code, first_column), (0, [&["item"][..], &ITEMS[..]].concat()), "{complaint}");
    assert_eq!(csv.matches("'=1+1").count(), ITEMS.len(), "{csv}");

    let stock = desk.node("dc-1", &["call", "NodeService/ListStock", "--item", "MUG-1"]).await;
    assert_eq!(stock["levels"][0]["on_hand"], 5, "{stock}");
    let other = desk.try_node("dc-1", &["call", "NodeService/ListStock", "--json", r#"{"node": "store-1"}"#]).await;
    assert!(!other.done && other.complaint.contains("--node"), "{other:?}");

    let books = desk.finance(&["call", "LedgerService/GetTrialBalance"]).await;
    assert!(rows(&books, "balances").iter().any(|account| account["debit_minor"] == 5 * 250), "{books}");
    let export = ["LedgerService/ExportLedger", "--format", "csv", "--output", "json"];
    let (code, stream, complaint) = call_at(&world, ("finance", ServiceKind::Finance), &export).await;
    let is_chunk = |line: &str| serde_json::from_str::<Value>(line).is_ok_and(|chunk| chunk["data"].is_string());
    assert!(code == 0 && !stream.is_empty() && stream.lines().all(is_chunk), "{stream}{complaint}");

    let status = desk.office(&["call", "DeskService/GetDeskStatus"]).await;
    assert!(status["desk_id"].as_str().is_some_and(|id| !id.is_empty()), "{status}");

    let (code, _, complaint) = call_at(&world, coordinator, &["OrderService/GetOrder", "--order-id", "NONE-1"]).await;
    assert!(code == EXIT_REFUSED && complaint.contains("[UNKNOWN_ORDER]"), "{code}: {complaint}");
    let (code, _, complaint) = call_at(&world, coordinator, &["CatalogService/ListItems", "--page-size", "many"]).await;
    assert!(code == EXIT_USAGE && complaint.contains("page_size"), "{code}: {complaint}");

    // The desk's server knows the office package: its roles, and its descriptors.
    let till = desk.joined_by(PrincipalKind::System, "till", "point-of-sale");
    let refused = till.try_office(&["call", "ApprovalService/ListApprovals"]).await;
    assert!(refused.complaint.contains("NOT_ALLOWED") && refused.complaint.contains("merchandiser"), "{refused:?}");
    let ca = DevCa::open(&world.network.dir().join("certificates")).unwrap();
    let dialer = Dialer::new(Security::load(&ca.files_of("simulator"), false).unwrap());
    let services = listed_services(dialer.channel(&addresses(&world, ServiceKind::Desk)).unwrap()).await;
    assert!(services.iter().any(|name| name == "stockmesh.office.v1.ApprovalService"), "{services:?}");
}

//! Tests that governed items change only with the desk's signature, by every way in and at every replica.

use std::time::Duration;

use kit::governed::sign_with;
use kit::keys::Keys;
use serde_json::json;
use stockmesh_proto::coordinator::v1::catalog_service_client::CatalogServiceClient;
use stockmesh_proto::coordinator::v1::item_service_client::ItemServiceClient;
use stockmesh_proto::coordinator::v1::network_service_client::NetworkServiceClient;
use stockmesh_proto::coordinator::v1::{
    CreateItemsRequest, Item, ListItemsRequest, RangeItemsRequest, UpdateItemsRequest, UpdateItemsResponse,
};
use stockmesh_service::certs::DevCa;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::known_reason;
use stockmesh_service::{Cluster, Dialer, Security};
use stockmesh_sim::network::config::{DESK_PROCESS, replica_name};
use stockmesh_types::{PrincipalKind, Reason};
use tonic::Status;

use crate::access::{json_of, system_key};
use crate::desk::Desk;
use crate::world::{World, create_items, eventually};

const MUG: &str = "MUG-1";
const ADVICE: &str = "items are governed: use the desk's item pages";

/// A client of one replica, with the desk's own certificate.
fn as_desk(world: &World, replica: u64) -> Cluster {
    let ca = DevCa::open(&world.network.dir().join("certificates")).unwrap();
    let dialer = Dialer::new(Security::load(&ca.files_of(DESK_PROCESS), false).unwrap());
    let found = world.network.addresses().into_iter().filter(|(name, ..)| *name == replica_name(replica));
    Cluster::new(dialer, found.map(|(_, _, address, _)| address).collect::<Vec<String>>(), Duration::from_secs(60))
}

async fn create(client: &Cluster, request: &CreateItemsRequest) -> Result<u32, Status> {
    let call = |channel| async move { CatalogServiceClient::new(channel).create_items(request.clone()).await };
    client.call(call).await.map(|answer| answer.created)
}

/// Repeats the request while its outcome is unknown: a try may break off after a replica's restart.
async fn update(client: &Cluster, request: &UpdateItemsRequest) -> Result<UpdateItemsResponse, Status> {
    let call = |channel| async move { ItemServiceClient::new(channel).update_items(request.clone()).await };
    eventually("the outcome of an update is known", || async {
        match client.call(call).await {
            Err(status) if known_reason(&status) == Some(Reason::OutcomeUnknown) => Err(status.to_string()),
            answer => Ok(answer),
        }
    })
    .await
}

/// Sets the weight of the mug, whatever its version.
fn weighing(weight_grams: i64) -> UpdateItemsRequest {
    let items = vec![Item { item: MUG.to_owned(), weight_grams, ..Item::default() }];
    UpdateItemsRequest { request_id: new_request_id(), items, ..Default::default() }
}

/// Restarts a replica with more settings, while the other two have a leader.
pub async fn restart_with(world: &mut World, replica: u64, settings: &str) {
    let name = replica_name(replica);
    let file = world.network.dir().join("config").join(format!("{name}.toml"));
    world.network.stop(&name).await.unwrap();
    let before = std::fs::read_to_string(&file).unwrap();
    std::fs::write(&file, format!("{before}\n{settings}")).unwrap();
    world.network.wait_for_leader(Some(&name)).await.unwrap();
    world.network.restart(&name).await.unwrap();
}

/// Turns on `[table] governed` at all replicas and the desk. `more` continues the desk's table.
pub async fn govern(world: &mut World, table: &str, more: &str) {
    let printed = Desk::of(world).office(&["price", "key"]).await;
    let switch = format!("[{table}]\ngoverned = true\n");
    for replica in 1..=3 {
        restart_with(world, replica, &format!("{switch}desk_keys = [{}]\n", printed["public_key"])).await;
    }
    let file = world.network.dir().join("config").join(format!("{DESK_PROCESS}.toml"));
    world.network.stop(DESK_PROCESS).await.unwrap();
    std::fs::write(&file, format!("{}\n{switch}{more}", std::fs::read_to_string(&file).unwrap())).unwrap();
    world.network.restart(DESK_PROCESS).await.unwrap();
}

/// Tries the command lines, the JSON API and moving in, with the role that may change ungoverned items.
async fn merchandisers_are_refused(world: &World) {
    let mia = Desk::of(world).joined_by(PrincipalKind::User, "mia", "merchandiser");
    let folder = world.network.dir().join("old-system");
    std::fs::create_dir(&folder).unwrap();
    let table = folder.join("items.csv");
    std::fs::write(&table, "SKU,Description,Weight (g)\nJUG-1,Jug,700\n").unwrap();
    let (folder, table) = (folder.to_str().unwrap(), table.to_str().unwrap());
    let commands: [&[&str]; 3] = [
        &["item", "create", "JUG-1"],
        &["item", "import", table],
        &["call", "ItemService/UpdateItems", "--items.item", MUG, "--items.weight-grams", "1"],
    ];
    for words in commands {
        let said = mia.try_coordinator(words).await;
        assert!(!said.done && said.complaint.contains(ADVICE), "{words:?}: {said:?}");
    }
    assert_eq!(mia.coordinator(&["item", "import", table, "--dry-run"]).await["created"], 1);
    let moved = mia.try_office(&["move-in", folder, "--currency", "GBP", "--book"]).await;
    assert!(format!("{}{}", moved.answer, moved.complaint).contains(ADVICE), "{moved:?}");

    let key = system_key(world, "catalog", &["merchandiser"]).await;
    for (request, body) in [
        ("PUT /v1/items/MUG-1", json!({ "weight_grams": 1 })),
        ("POST /v1/CatalogService/CreateItems", json!({ "items": [{ "item": "JUG-1", "weight_grams": 1 }] })),
    ] {
        let (status, answer) = json_of(world, request, &key, &body).await;
        assert!(status == 403 && answer.to_string().contains(ADVICE), "{request}: {status} {answer}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn governed_items_change_only_with_the_signature_of_the_desk() {
    let mut world = World::start_with_desk().await;
    let replicas = [1, 2, 3].map(|replica| as_desk(&world, replica));

    // Ungoverned, the desk needs no signature. It may also range items, and lends neither right to its callers.
    assert_eq!(create(&replicas[0], &create_items(&[MUG])).await.unwrap(), 1);
    let range = &RangeItemsRequest { request_id: new_request_id(), node: "dc-1".into(), items: vec![MUG.into()] };
    let ranged = |channel| async move { NetworkServiceClient::new(channel).range_items(range.clone()).await };
    assert_eq!(known_reason(&replicas[0].call(ranged).await.unwrap_err()), Some(Reason::UnknownNode));
    let planner = system_key(&world, "planning", &["planner"]).await;
    assert_eq!(json_of(&world, "PUT /v1/items/MUG-1", &planner, &json!({ "weight_grams": 1 })).await.0, 403);

    // A governed leader refuses what an ungoverned follower forwards.
    let printed = Desk::of(&world).office(&["price", "key"]).await;
    let settings = format!("[items]\ngoverned = true\ndesk_keys = [{}]\n", printed["public_key"]);
    for (replica, settings) in [(1, settings.as_str()), (2, settings.as_str()), (3, "")] {
        restart_with(&mut world, replica, settings).await;
    }
    let forwarded = update(&replicas[2], &weighing(2)).await;
    let is_refused = forwarded.as_ref().is_err_and(|status| status.message().contains(ADVICE));
    assert!(is_refused || world.clients.leader().await == Some(3), "{forwarded:?}");
    eventually("each replica reports its own setting", || async {
        let statuses = world.clients.replica_statuses().await.into_iter().filter_map(|(_, status)| status);
        let mut governed: Vec<_> = statuses.map(|status| (status.replica_id, status.items_governed)).collect();
        governed.sort_unstable();
        if governed == [(1, true), (2, true), (3, false)] { Ok(()) } else { Err(format!("{governed:?}")) }
    })
    .await;
    restart_with(&mut world, 3, &settings).await;

    // Every replica takes a signed change, and the desk's certificate alone is not enough.
    let keys = Keys::open(&world.network.dir().join("data").join(DESK_PROCESS).join("customers.key")).unwrap();
    let mut changes = [501, 502, 503].map(weighing);
    for (replica, change) in replicas.iter().zip(&mut changes) {
        assert!(update(replica, change).await.unwrap_err().message().contains(ADVICE));
        sign_with(&keys, change);
        assert_eq!(update(replica, change).await.unwrap().updated, 1);
    }
    let mut cup = create_items(&["CUP-1"]);
    sign_with(&keys, &mut cup);
    assert_eq!(create(&replicas[1], &cup).await.unwrap(), 1);

    // A replay gets the first answer and undoes nothing, also if it is signed afresh. Under a new id it is refused.
    let [mut first, ..] = changes;
    assert_eq!(update(&replicas[1], &first).await.unwrap().updated, 1);
    sign_with(&keys, &mut first);
    assert_eq!(update(&replicas[2], &first).await.unwrap().updated, 1);
    first.request_id = new_request_id();
    assert_eq!(known_reason(&update(&replicas[0], &first).await.unwrap_err()), Some(Reason::NotAllowed));

    // Requests that change nothing need no signature.
    assert_eq!(update(&replicas[0], &weighing(503)).await.unwrap().unchanged, 1);
    assert_eq!(world.clients.create_items(create_items(&["CUP-1"])).await.unwrap().existing, 1);

    merchandisers_are_refused(&world).await;
    let list =
        |channel| async move { CatalogServiceClient::new(channel).list_items(ListItemsRequest::default()).await };
    let items = replicas[0].call(list).await.unwrap().items;
    let weights: Vec<_> = items.iter().map(|item| (item.item.as_str(), item.weight_grams)).collect();
    assert_eq!(weights, [(MUG, 503), ("CUP-1", 400)]);
}

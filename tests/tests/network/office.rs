//! Tests what the office does for the sites. It issues badges for a store's staff. It also acts as the second person on requests that wait at the
//! store for approval.

use std::path::Path;

use stockmesh_proto::desk::v1::site_service_client::SiteServiceClient;
use stockmesh_proto::desk::v1::{FetchBadgesRequest, FetchBadgesResponse};
use stockmesh_service::access::secret::{Costs, code_hash, hash};
use stockmesh_service::certs::DevCa;
use stockmesh_service::status::reason_of;
use stockmesh_service::{Cluster, Dialer, Security};
use stockmesh_sim::network::config;
use stockmesh_types::PrincipalKind;
use tonic::Status;

use crate::desk::{Desk, rows};
use crate::world::{World, eventually};

const MUG: &str = "MUG-1";
const STORE: &str = "store-1";

/// Badges of a node, asked for with the certificate of the process that hosts `caller`.
async fn badges(world: &World, caller: &str, node: &str) -> Result<FetchBadgesResponse, Status> {
    let ca = DevCa::open(&world.network.dir().join("certificates")).unwrap();
    let process = world.network.process_of_node(caller).expect("it is hosted");
    let dialer = Dialer::new(Security::load(&ca.files_of(process), false).unwrap());
    let desk = Cluster::new(dialer, world.clients.desk().addresses().to_vec(), std::time::Duration::from_secs(10));
    let request = &FetchBadgesRequest { node: node.into(), version: String::new() };
    desk.call(|channel| async move { SiteServiceClient::new(channel).fetch_badges(request.clone()).await }).await
}

/// Whether a node's badge file contains a text.
fn knows(folder: &Path, node: &str, text: &str) -> bool {
    let files = [format!("{node}.badges"), format!("{node}.badges-wal")].map(|name| std::fs::read(folder.join(name)));
    let mut bytes = files.iter().flatten();
    bytes.any(|bytes| bytes.windows(text.len()).any(|part| part == text.as_bytes()))
}

#[tokio::test(flavor = "multi_thread")]
async fn people_of_a_store_have_badges_there_until_they_are_taken_back() {
    let world = World::start_with_desk().await;
    let olga = Desk::of(&world).joined_by(PrincipalKind::User, "olga", "operator");
    olga.office(&["account", "add", "alexandra", "--role", "associate@store-1", "--without-password"]).await;
    let refused = olga.try_office(&["account", "badge", "alexandra", "--pin", "1234"]).await;
    assert!(!refused.done && refused.complaint.contains("WEAK_PIN"), "{refused:?}");
    let given = olga.office(&["account", "badge", "alexandra", "--pin", "2718"]).await;
    let code = given["code"].as_str().expect("a code").to_owned();

    let fetched = badges(&world, STORE, STORE).await.unwrap();
    let badge = fetched.badges.first().expect("her badge");
    assert_eq!((badge.name.as_str(), badge.roles.join(" ").as_str()), ("alexandra", "associate@store-1"));
    assert_eq!(badge.code, code_hash(&fetched.key, &code.to_lowercase()));
    let costs = Costs { memory_kib: badge.memory_kib, passes: badge.passes };
    assert_eq!(badge.pin, hash("2718", &badge.salt, costs).unwrap());
    assert!(badges(&world, "dc-1", "dc-1").await.unwrap().badges.is_empty(), "she has no role there");
    let refused = badges(&world, "dc-1", STORE).await.unwrap_err();
    assert_eq!(reason_of(&refused).as_deref(), Some("NOT_ALLOWED"), "{refused}");

    let folder = world.network.dir().join("data").join(world.network.process_of_node(STORE).unwrap());
    eventually("the store has her badge", || async {
        if knows(&folder, STORE, "alexandra") { Ok(()) } else { Err("not yet".to_owned()) }
    })
    .await;
    olga.office(&["account", "badge", "alexandra", "--take"]).await;
    eventually("her badge is gone at the store", || async {
        if knows(&folder, STORE, "alexandra") { Err("not yet".to_owned()) } else { Ok(()) }
    })
    .await;
    let accounts = olga.office(&["account", "list"]).await;
    let hers = rows(&accounts, "accounts").iter().find(|account| account["name"] == "alexandra").expect("she stays");
    assert_eq!((&hers["has_badge"], &hers["has_password"]), (&false.into(), &false.into()));
    let errors = world.log_lines(&["ERROR"]);
    assert!(errors.is_empty(), "{errors:#?}");
}

/// Exceptions that wait at the store, as the office sees them.
async fn waiting(office: &Desk) -> Vec<String> {
    let matters = office.office(&["decide", "list"]).await;
    rows(&matters, "").iter().filter_map(|matter| matter["id"].as_str().map(str::to_owned)).collect()
}

async fn waits(office: &Desk, count: usize) -> Vec<String> {
    eventually("the office hears what waits at the store", || async {
        let ids = waiting(office).await;
        if ids.len() == count { Ok(ids) } else { Err(format!("{ids:?}")) }
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_second_person_in_the_office_decides_about_losses_at_a_store() {
    let mut world = World::start_with_desk().await;
    world.master_data(&[MUG]).await;
    world.receive(STORE, MUG, 40, 250).await;
    let desk = Desk::of(&world);
    let ann = desk.joined_by(PrincipalKind::User, "ann", "store-manager");
    let zoe = desk.joined_by(PrincipalKind::User, "zoe", "loss-prevention");
    let clerk = desk.joined_by(PrincipalKind::User, "carl", "associate@store-1");
    let elsewhere = desk.joined_by(PrincipalKind::User, "mia", "store-manager@dc-1");

    // More than an associate may lose alone.
    clerk.node(STORE, &["adjust", MUG, "-10", "--reason", "loss"]).await;
    let loss = waits(&zoe, 1).await.remove(0);
    assert!(waiting(&elsewhere).await.is_empty(), "her role does not count at the store");
    let decide = |found: &'static str| ["decide", "loss", loss.as_str(), "--node", STORE, "--found", found];
    let refused = elsewhere.try_office(&decide("1")).await;
    assert!(!refused.done && refused.complaint.contains("NOT_ALLOWED"), "{refused:?}");
    // The node judges: there are not so many.
    let refused = ann.try_office(&decide("11")).await;
    assert!(!refused.done && refused.answer["state"] == "refused", "{refused:?}");
    assert_eq!(world.level(STORE, MUG).await.quarantined, 10, "a refusal changes nothing");
    let done = zoe.office(&decide("4")).await;
    assert_eq!((done["state"].as_str(), done["by"].as_str()), (Some("done"), Some("zoe")), "{done}");
    let level = world.level(STORE, MUG).await;
    assert_eq!((level.on_hand, level.quarantined), (34, 0));
    waits(&zoe, 0).await;

    // The store is away while the office decides. It carries the decision out when it is back, once.
    clerk.node(STORE, &["adjust", MUG, "-8", "--reason", "loss"]).await;
    let loss = waits(&zoe, 1).await.remove(0);
    let process = world.network.process_of_node(STORE).unwrap().to_owned();
    world.network.kill(&process).await.unwrap();
    let sent = zoe.office(&["decide", "loss", &loss, "--node", STORE, "--found", "0"]).await;
    assert_eq!(sent["state"], "sent", "{sent}");
    // The desk forgets which feeds moved, and keeps what it sent.
    world.network.kill(config::DESK_PROCESS).await.unwrap();
    world.network.restart(config::DESK_PROCESS).await.unwrap();
    world.network.restart(&process).await.unwrap();
    eventually("the decision is carried out", || async {
        let log = zoe.office(&["decide", "log"]).await;
        let states: Vec<_> = rows(&log, "decisions").iter().map(|one| one["state"].as_str().unwrap_or("")).collect();
        if states == ["done", "done", "refused"] { Ok(()) } else { Err(format!("{states:?}")) }
    })
    .await;
    let level = world.level(STORE, MUG).await;
    assert_eq!((level.on_hand, level.quarantined), (26, 0));
    let errors = world.log_lines(&["ERROR"]);
    assert!(errors.is_empty(), "{errors:#?}");
}

//! Tests the desk's backfill against real finance: a capability that is added to a real desk's file gets each earlier fact once.
//!
//! Only the file and the backfill run in this process. A whole desk would take over the signals of the test program.

use std::time::Duration;

use kit::store::{Arrived, Connection, Store, StoreError, backfills, params};
use kit::testing::config_of;
use kit::{Capabilities, Capability, feeds, writer};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::node::v1::GetNodeStatusRequest;
use stockmesh_service::certs::DevCa;
use stockmesh_service::{Cluster, Dialer, Security};
use stockmesh_sim::network::{DESK, ServiceKind};

use crate::desk::{Desk, rows};
use crate::restores::{ITEM, sale};
use crate::world::{STORE_RESERVE, World, eventually, web_order};

const STORE: &str = "store-1";
const UPGRADED: Capabilities = &[&Tally];

/// Writes a row for each fact. The desk has dropped till sales and registrations; it has stored orders, which the archive has too.
struct Tally;

fn kind(fact: &Fact) -> Option<&'static str> {
    match fact {
        Fact::NodeRegistered(_) => Some("node"),
        Fact::OrderPlaced(_) => Some("order"),
        Fact::SoldAtCounter(_) => Some("till"),
        _ => None,
    }
}

impl Capability for Tally {
    fn name(&self) -> &'static str {
        "tally"
    }

    fn migrations(&self) -> &'static [&'static str] {
        &["CREATE TABLE tally (kind TEXT NOT NULL) STRICT"]
    }

    fn uses(&self, _: &str, fact: &Fact) -> bool {
        kind(fact).is_some()
    }

    fn needs_history(&self) -> bool {
        true
    }

    fn apply(&self, connection: &Connection, arrived: &Arrived<'_>) -> Result<(), StoreError> {
        connection.execute("INSERT INTO tally (kind) VALUES (?1)", params![kind(arrived.fact)])
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_capability_that_comes_later_gets_till_sales_and_orders_once_from_finance() {
    let mut world = World::start_with_desk().await;
    world.master_data(&[ITEM]).await;
    world.receive(STORE, ITEM, 20, 400).await;
    world.wait_until_available(ITEM, 20 - STORE_RESERVE).await;
    world.place(&web_order("WEB-1", &[(ITEM, 1)])).await.unwrap();
    for sale_id in ["TILL-1", "TILL-2"] {
        world.clients.sell_at_counter(sale(STORE, sale_id, 1)).await.unwrap();
    }
    let sold_seq =
        world.clients.get_node_status(GetNodeStatusRequest { node: STORE.to_owned() }).await.unwrap().feed_seq;
    let (command_line, participant) = (Desk::of(&world), format!("node/{STORE}"));
    eventually("the desk has the order, and has dropped the sales", || async {
        let status = command_line.office(&["status"]).await;
        let store = rows(&status, "feeds").iter().find(|feed| feed["participant"] == participant.as_str());
        let is_read = store.and_then(|feed| feed["seq"].as_u64()).is_some_and(|seq| seq >= sold_seq);
        if is_read && status["orders"] == 1 { Ok(()) } else { Err(status.to_string()) }
    })
    .await;
    world.network.stop("desk").await.unwrap();

    let dir = world.network.dir();
    let finance = world.network.addresses().into_iter().filter(|(_, kind, ..)| *kind == ServiceKind::Finance);
    let finance: Vec<String> = finance.map(|(_, _, address, _)| address).collect();
    let config = config_of(&format!("listen = \"127.0.0.1:0\"\ndata_dir = \"data\"\nfinance = {finance:?}"), UPGRADED);
    let security = Security::load(&DevCa::open(&dir.join("certificates")).unwrap().files_of("desk"), false).unwrap();
    let finance = Cluster::new(Dialer::new(security), finance, Duration::from_secs(10));
    let store = Store::open(&dir.join("data").join("desk"), DESK, UPGRADED).unwrap();
    assert_eq!(backfills(store.connection()).unwrap().len(), 1);
    let (writer, _thread) = writer::start(store, || ()).unwrap();
    let (_stop, stopping) = tokio::sync::watch::channel(false);
    tokio::spawn(feeds::run_backfills(config, finance, writer.clone(), stopping));

    eventually("the backfill is complete", || async {
        let progress = writer.run(|connection| Ok(backfills(connection)?)).await.unwrap();
        progress.first().map_or(Ok(()), |progress| Err(progress.to_string()))
    })
    .await;
    let kinds = writer.run(|connection| Ok(connection.all("SELECT kind FROM tally ORDER BY kind", params![])?));
    let kinds: Vec<String> = kinds.await.unwrap();
    assert_eq!(kinds, ["node", "node", "order", "till", "till"]);
}

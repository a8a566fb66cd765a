//! Tests upgrading a whole network from an earlier release to this build and back, process by process, in the order of `docs/operate/upgrades.md`.
//! Between any two steps, the network does a day's business, and replicas of both versions must hold the same state.
//!
//! `tests/support/released_programs.sh` builds the programs; its header explains how to use them. Peers older than 0.3.0 are refused.

use std::path::PathBuf;

use futures::stream::{self, BoxStream, StreamExt as _};
use serde_json::Value;
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::feed_service_server::{FeedService, FeedServiceServer};
use stockmesh_proto::feed::v1::{PullRequest, PullResponse, PushRequest, PushResponse, PushWelcome, push_response};
use stockmesh_service::server::{ServerOptions, bind, serve};
use stockmesh_service::{Security, TlsFiles};
use tonic::service::Routes;
use tonic::{Request, Response, Status, Streaming};

use crate::site::{FINANCE, NODES, Programs, Site, replica};
use crate::world::eventually;

const REPLICAS: [u64; 3] = [1, 2, 3];

struct Upgrade {
    site: Site,
    released: Programs,
    /// Days of business so far.
    days: usize,
}

impl Upgrade {
    /// A network of the release, with items and goods.
    async fn start() -> Self {
        let folder = std::env::var_os("STOCKMESH_RELEASED").map(PathBuf::from);
        let folder =
            folder.expect("STOCKMESH_RELEASED names the folder that tests/support/released_programs.sh printed");
        let released = Programs::In(folder);
        let mut site = Site::new(3, released.clone());
        REPLICAS.iter().for_each(|id| site.spawn(&replica(*id)));
        for name in [FINANCE, NODES[0], NODES[1]] {
            site.start(name).await;
        }
        eventually("the group has a leader", || async {
            let said = site.ask("coordinator", &["cluster", "status"]).await;
            if said.done() { Ok(()) } else { Err(said.complaint) }
        })
        .await;
        let items = format!("{}/images/items.csv", env!("CARGO_MANIFEST_DIR"));
        site.tell("coordinator", &["item", "import", &items]).await;
        for (node, kind) in [(NODES[0], "distribution-center"), (NODES[1], "store")] {
            site.tell("coordinator", &["node", "register", node, "--kind", kind]).await;
            site.tell("coordinator", &["node", "range", node, "--all", "--wait", "30"]).await;
        }
        Self { site, released, days: 0 }
    }

    /// Restarts a process from this build on its folder.
    async fn upgrade(&mut self, name: &str) {
        self.site.stop(name).await;
        self.site.programs = Programs::OfToday;
        self.site.start(name).await;
        self.day().await;
    }

    /// Restarts a process from the release on its folder.
    async fn go_back(&mut self, name: &str) {
        self.site.stop(name).await;
        self.site.programs = self.released.clone();
        self.site.start(name).await;
        self.day().await;
    }

    async fn leader(&self) -> u64 {
        let known = |status: &Value| status.as_array().is_some_and(|all| all.iter().any(|one| one["leader_id"] != 0));
        let status = self.site.until("a leader is known", "coordinator", &["cluster", "status"], known).await;
        let named = status.as_array().unwrap().iter().filter_map(|one| one["leader_id"].as_u64());
        named.max().unwrap()
    }

    async fn words(&self, name: &str, words: &str) -> Value {
        self.site.tell(name, &words.split(' ').collect::<Vec<_>>()).await
    }

    /// Receives, orders, ships, sells, takes back, moves and books; then everything agrees. Command lines of both programs take turns.
    async fn day(&mut self) {
        self.days += 1;
        let n = self.days;
        self.site.verbs = if n.is_multiple_of(2) { self.released.clone() } else { Programs::OfToday };
        self.words(
            "dc-1",
            &format!("receive --line MUG-1=60@120.00 --line LAMP-1=10@100.00 --currency GBP --receipt-id R-{n}"),
        )
        .await;
        self.words("store-1", &format!("receive --line MUG-1=10@20.00 --currency GBP --receipt-id R-{n}")).await;
        // The next orders must find the goods, whichever day it is.
        self.site
            .until("the goods can be promised", "coordinator", &["atp", "get", "LAMP-1"], |atp| {
                atp["availability"][0]["available_to_fulfill"].as_i64() >= Some(10)
            })
            .await;
        let place = "order place --vat-percent 20 --id";
        self.words("coordinator", &format!("{place} SHIP-{n} --line MUG-1=40@10.00 --line LAMP-1=2@30.00")).await;
        self.words("coordinator", &format!("{place} STOP-{n} --line MUG-1=1@10.00")).await;
        self.words("coordinator", &format!("order cancel STOP-{n}")).await;
        self.words("coordinator", &format!("{place} HOLD-{n} --line LAMP-1=1@30.00 --hold fraud")).await;
        self.words("coordinator", &format!("order lift-hold HOLD-{n} --reason fraud")).await;
        self.words(
            "coordinator",
            &format!("{place} BILL-{n} --line LAMP-1=1@30.00 --payment on-account --customer acme"),
        )
        .await;
        self.words("coordinator", &format!("reservation create --id CART-{n} --line MUG-1=1")).await;
        self.words("coordinator", &format!("{place} CART-{n} --line MUG-1=1@10.00 --reservation CART-{n}")).await;
        for order in ["SHIP", "HOLD", "BILL", "CART"].map(|kind| format!("{kind}-{n}")) {
            self.ship(&order).await;
        }
        self.words("coordinator", &format!("transfer create T-{n} --from dc-1 --to store-1 --line LAMP-1=1")).await;
        self.words("coordinator", &format!("transfer release T-{n}")).await;
        self.site
            .until(
                "the transfer's work is there",
                "dc-1",
                &["tasks", "--open", "--order", &format!("transfer/T-{n}")],
                has_tasks,
            )
            .await;
        self.words("dc-1", &format!("ship --order transfer/T-{n}")).await;
        self.words("store-1", &format!("transfer receive T-{n} --from dc-1 --line 1:LAMP-1=1")).await;
        self.words("store-1", &format!("sell --sale-id TILL-{n} --line MUG-1=1@10.00 --currency GBP --tax GB:20"))
            .await;
        // From the day before, as people bring things back.
        let bought = if n > 1 { n - 1 } else { n };
        self.words("dc-1", &format!("return receive LAMP-1 1 --order SHIP-{bought} --line 2 --return-id BACK-{n}"))
            .await;
        self.words("dc-1", &format!("return inspect BACK-{n} 1 --disposition resale")).await;
        self.settled(n).await;
    }

    async fn ship(&self, order: &str) {
        let shipped = |answer: &Value| answer["state"] == "shipped";
        eventually(&format!("{order} is shipped"), || async {
            for node in NODES {
                let tasks = self.site.tell(node, &["tasks", "--open", "--order", order]).await;
                if has_tasks(&tasks) {
                    self.site.tell(node, &["ship", "--order", order]).await;
                }
            }
            let answer = self.site.tell("coordinator", &["order", "get", order]).await;
            if shipped(&answer) { Ok(()) } else { Err(answer.to_string()) }
        })
        .await;
    }

    /// Checks that all replicas hold the same state, the stores are intact, and the books are up to date.
    async fn settled(&self, n: usize) {
        let alike = |status: &Value| {
            let seen: Vec<_> = status
                .as_array()
                .into_iter()
                .flatten()
                .map(|one| (&one["applied_index"], &one["state_hash"]))
                .collect();
            seen.len() == REPLICAS.len() && seen.windows(2).all(|two| two[0] == two[1])
        };
        self.site.until("replicas hold the same state", "coordinator", &["cluster", "status"], alike).await;
        for node in NODES {
            self.site.tell(node, &["store", "verify"]).await;
        }
        let bills = self.site.until("every sale on account has its invoice", FINANCE, &["billing", "list"], |bills| {
            bills["bills"].as_array().is_some_and(|bills| bills.len() == n)
        });
        let bills = bills.await;
        let numbers: Vec<_> =
            bills["bills"].as_array().unwrap().iter().filter_map(|bill| bill["number"].as_u64()).collect();
        assert_eq!(numbers, (1..=n as u64).collect::<Vec<_>>());
        self.site.until("nothing waits", FINANCE, &["status"], |status| status["suspense"] == 0).await;
    }
}

fn has_tasks(answer: &Value) -> bool {
    answer["tasks"].as_array().is_some_and(|tasks| !tasks.is_empty())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the programs of an earlier release: STOCKMESH_RELEASED"]
async fn an_upgrade_of_the_whole_network_keeps_it_at_work_on_the_way_there_and_back() {
    let mut network = Upgrade::start().await;
    network.day().await;
    network.upgrade(FINANCE).await;
    // Followers first.
    let leader = network.leader().await;
    for id in REPLICAS.iter().filter(|id| **id != leader).chain([&leader]) {
        network.upgrade(&replica(*id)).await;
    }
    for node in NODES {
        network.upgrade(node).await;
    }

    // The way back goes the other way round.
    for node in NODES {
        network.go_back(node).await;
    }
    for id in REPLICAS {
        network.go_back(&replica(id)).await;
    }
    network.go_back(FINANCE).await;

    for name in [FINANCE.to_owned()].into_iter().chain(REPLICAS.map(replica)).chain(NODES.map(str::to_owned)) {
        network.upgrade(&name).await;
    }
    network.words("coordinator", "cluster raise-level").await;
    network.day().await;
    for name in [FINANCE.to_owned()].into_iter().chain(REPLICAS.map(replica)).chain(NODES.map(str::to_owned)) {
        assert_eq!(network.site.lines(&name, "ERROR"), [""; 0], "{name}");
    }
}

/// Finance of release 0.2.0, as far as its welcome.
struct OldFinance;

#[tonic::async_trait]
impl FeedService for OldFinance {
    type PushStream = BoxStream<'static, Result<PushResponse, Status>>;
    type PullStream = BoxStream<'static, Result<PullResponse, Status>>;

    async fn push(&self, _: Request<Streaming<PushRequest>>) -> Result<Response<Self::PushStream>, Status> {
        let welcome = PushWelcome { cursor: Some(Head::START.to_wire()), feature_level: 4, ..PushWelcome::default() };
        let answer = PushResponse { message: Some(push_response::Message::Welcome(welcome)) };
        Ok(Response::new(stream::iter([Ok(answer)]).boxed()))
    }

    async fn pull(&self, _: Request<Streaming<PullRequest>>) -> Result<Response<Self::PullStream>, Status> {
        Err(Status::unimplemented("nobody pulls from finance"))
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_site_refuses_a_peer_older_than_0_3_0_and_sells_until_its_upgrade() {
    let (mut site, store) = (Site::new(1, Programs::OfToday), NODES[1]);
    let [ca, cert, key] = ["ca", "finance", "finance-key"].map(|name| Some(site.path(&format!("certs/{name}.pem"))));
    let security = Security::load(&TlsFiles { ca, cert, key }, false).unwrap();
    let address = site.address(FINANCE).parse().unwrap();
    let listener = bind(address, &security).await.unwrap();
    let (stop, stopped) = tokio::sync::oneshot::channel::<()>();
    let old = tokio::spawn(async move {
        let (options, routes) =
            (ServerOptions::new(address, security), Routes::new(FeedServiceServer::new(OldFinance)));
        let shutdown = async move { stopped.await.unwrap_or_default() };
        serve(options, listener, routes, &["stockmesh.feed.v1.FeedService"], shutdown).await.unwrap();
    });
    site.start(&replica(1)).await;
    site.start(store).await;
    let words = |text: &'static str| text.split(' ').collect::<Vec<_>>();
    let items = format!("{}/images/items.csv", env!("CARGO_MANIFEST_DIR"));
    site.tell("coordinator", &["item", "import", &items]).await;
    site.tell("coordinator", &["node", "register", store, "--kind", "store"]).await;
    site.tell("coordinator", &["node", "range", store, "--all", "--wait", "120"]).await;

    let refusal = "finance/main runs a release older than 0.3.0: upgrade it";
    site.until("the site names the peer", store, &["status"], |status| status.to_string().contains(refusal)).await;
    site.tell(store, &words("receive --line MUG-1=10@20.00 --currency GBP")).await;
    site.tell(store, &words("sell --line MUG-1=1@12.34 --currency GBP")).await;

    drop(stop);
    old.await.unwrap();
    site.start(FINANCE).await;
    let has_sale = |books: &Value| books.to_string().contains("-1234");
    site.until("the sale is in the books", FINANCE, &["trial-balance"], has_sale).await;
}

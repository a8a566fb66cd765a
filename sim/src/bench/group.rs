//! The three replicas under test, and the data that orders need: items, nodes, rights.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use stockmesh_proto::common::v1::{Grade, NodeKind, Place, StockKey};
use stockmesh_proto::coordinator::v1::catalog_service_client::CatalogServiceClient;
use stockmesh_proto::coordinator::v1::cluster_service_client::ClusterServiceClient;
use stockmesh_proto::coordinator::v1::network_service_client::NetworkServiceClient;
use stockmesh_proto::coordinator::v1::{
    CreateItemsRequest, GetClusterStatusRequest, GetClusterStatusResponse, Item, Node, NodeCosts, RegisterNodeRequest,
};
use stockmesh_service::client::{Cluster, Dialer};
use stockmesh_service::request::new_request_id;
use stockmesh_service::tls::Security;
use tempfile::TempDir;
use tokio::process::{Child, Command};
use tonic::transport::Channel;

use super::cost::Cost;
use super::load::{Random, item_name};
use super::program::Program;
use super::sites::{Links, Site};
use crate::network::ports;

/// Timeout for steps that should take moments.
const PATIENCE: Duration = Duration::from_secs(120);
/// Items per call.
const ITEMS_AT_ONCE: usize = 1_000;
/// Nodes whose rights are sent at once.
const NODES_AT_ONCE: usize = 4;
/// Committed entries that a restarted replica may learn of only from the next leader, after it has begun its snapshot.
const UNWRITTEN_COMMITS: u64 = 32;

/// The country of all nodes and customers.
pub(super) const COUNTRY: &str = "GB";

/// Three replicas. Dropping it ends them.
pub(crate) struct Group {
    program: Program,
    dir: PathBuf,
    addresses: Vec<String>,
    dialer: Dialer,
    client: Cluster,
    replicas: Vec<Child>,
    /// Temporary folder, removed at the end; `None` if a folder was given.
    _folder: Option<TempDir>,
}

impl Group {
    /// Starts replicas that run `program`, or else this program.
    pub async fn start(program: Option<Program>, dir: Option<PathBuf>) -> anyhow::Result<Self> {
        let program = program.map_or_else(Program::own, Ok)?;
        let (dir, folder) = match dir {
            Some(dir) => (dir, None),
            None => {
                let folder = tempfile::Builder::new().prefix("stockmesh-bench-").tempdir()?;
                (folder.path().to_owned(), Some(folder))
            }
        };
        std::fs::create_dir_all(&dir).with_context(|| format!("{} can't be made", dir.display()))?;
        let addresses: Vec<String> = ports::free(3)?.iter().map(|port| format!("127.0.0.1:{port}")).collect();
        configure(&dir, &addresses, None)?;
        let replicas = (1..=addresses.len()).map(|id| spawn(&program, &dir, id)).collect::<anyhow::Result<_>>()?;
        let dialer = Dialer::new(Security::InsecureDev);
        let client = Cluster::new(dialer.clone(), addresses.clone(), PATIENCE);
        let group = Self { program, dir, addresses, dialer, client, replicas, _folder: folder };
        group.leader().await?;
        Ok(group)
    }

    /// Kills and restarts all replicas. Returns the time until a leader exists and all replicas hold these `orders` again.
    pub async fn restart(&mut self, orders: u64) -> anyhow::Result<Duration> {
        for replica in &mut self.replicas {
            replica.kill().await.context("a replica can't be ended")?;
        }
        self.start_again(orders).await
    }

    /// Stops all replicas as an operator would, and starts them with this setting. Only a replica that stops writes its counts for `deploy/pgo.sh`.
    async fn reconfigure(&mut self, snapshot_every_entries: Option<i64>, orders: u64) -> anyhow::Result<()> {
        for process in self.replicas.iter().filter_map(Child::id) {
            kill(Pid::from_raw(i32::try_from(process)?), Signal::SIGTERM).context("a replica can't be stopped")?;
        }
        for replica in &mut self.replicas {
            tokio::time::timeout(PATIENCE, replica.wait()).await.context("a replica does not stop")??;
        }
        configure(&self.dir, &self.addresses, snapshot_every_entries)?;
        self.start_again(orders).await.map(drop)
    }

    async fn start_again(&mut self, orders: u64) -> anyhow::Result<Duration> {
        let began = Instant::now();
        self.replicas =
            (1..=self.replicas.len()).map(|id| spawn(&self.program, &self.dir, id)).collect::<anyhow::Result<_>>()?;
        self.leader().await?;
        let end = tokio::time::Instant::now() + PATIENCE;
        for address in &self.addresses {
            while self.status(address).await.is_none_or(|status| status.orders < orders) {
                if tokio::time::Instant::now() > end {
                    bail!("{address} was not back with its {orders} orders within {} s", PATIENCE.as_secs());
                }
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        }
        Ok(began.elapsed())
    }

    /// Makes each replica take a snapshot, by a start with other settings. Then starts the replicas as usual.
    pub async fn take_snapshots(&mut self) -> anyhow::Result<()> {
        let GetClusterStatusResponse { orders, applied_index, .. } = self.leader_status().await?;
        self.reconfigure(Some(1), orders).await?;
        let lags = |index: &u64| index + UNWRITTEN_COMMITS < applied_index;
        let lagging = || async { Ok(self.newest_snapshots().into_iter().filter(lags).count() as u64) };
        worked_off("replicas took a snapshot", lagging).await?;
        self.reconfigure(None, orders).await
    }

    /// The log index of each replica's newest snapshot.
    pub fn newest_snapshots(&self) -> Vec<u64> {
        (1..=self.replicas.len()).map(|id| newest_snapshot(&self.dir, id)).collect()
    }

    /// Asks again after a missed answer, which must not pass for an empty group.
    async fn leader_status(&self) -> anyhow::Result<GetClusterStatusResponse> {
        loop {
            if let Some(status) = self.status(&self.leader().await?).await {
                return Ok(status);
            }
        }
    }

    /// Cost of the replicas so far.
    pub async fn cost(&self) -> anyhow::Result<Cost> {
        let status = self.leader_status().await?;
        Cost::of(self.replicas.iter().filter_map(Child::id), status.orders, status.term)
    }

    /// Open orders, according to the leader.
    pub async fn open_orders(&self) -> anyhow::Result<u64> {
        Ok(self.leader_status().await?.open_orders)
    }

    /// Waits until at most this many orders are open.
    pub(super) async fn shipped_down_to(&self, open: u64) -> anyhow::Result<()> {
        worked_off("orders were shipped", || async { Ok(self.open_orders().await?.saturating_sub(open)) }).await
    }

    /// Addresses of the replicas.
    pub fn addresses(&self) -> &[String] {
        &self.addresses
    }

    pub fn channel(&self, address: &str) -> anyhow::Result<Channel> {
        Ok(self.dialer.channel(address)?)
    }

    async fn status(&self, address: &str) -> Option<GetClusterStatusResponse> {
        let mut client = ClusterServiceClient::new(self.channel(address).ok()?);
        let status = client.get_cluster_status(GetClusterStatusRequest {});
        Some(tokio::time::timeout(Duration::from_secs(2), status).await.ok()?.ok()?.into_inner())
    }

    /// The leader's address, once there is one.
    pub async fn leader(&self) -> anyhow::Result<String> {
        let end = tokio::time::Instant::now() + PATIENCE;
        while tokio::time::Instant::now() < end {
            for address in &self.addresses {
                if let Some(status) = self.status(address).await
                    && status.leader_id == status.replica_id
                    && status.applied_index > 1
                {
                    return Ok(address.clone());
                }
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        bail!("no replica became leader within {} s", PATIENCE.as_secs())
    }

    /// Whether all replicas have applied the same log and reached the same state.
    pub async fn agree(&self) -> anyhow::Result<bool> {
        let end = tokio::time::Instant::now() + PATIENCE;
        while tokio::time::Instant::now() < end {
            let mut seen = Vec::new();
            for address in &self.addresses {
                let status = self.status(address).await.with_context(|| format!("{address} does not answer"))?;
                seen.push((status.applied_index, status.state_hash));
            }
            if seen.iter().all(|(index, _)| *index == seen[0].0) {
                return Ok(seen.iter().all(|one| *one == seen[0]));
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        bail!("the replicas did not come to rest within {} s", PATIENCE.as_secs())
    }

    /// Creates items, nodes all over a country, and rights for every item at each node.
    pub async fn stock(&self, nodes: u32, items: u32) -> anyhow::Result<Vec<Arc<Site>>> {
        let names: Vec<String> = (0..items).map(item_name).collect();
        for names in names.chunks(ITEMS_AT_ONCE) {
            let items = names.iter().map(|name| Item { item: name.clone(), weight_grams: 250, ..Item::default() });
            let request =
                CreateItemsRequest { request_id: new_request_id(), items: items.collect(), ..Default::default() };
            let created = self.client.call(|channel| {
                let request = request.clone();
                async move { CatalogServiceClient::new(channel).create_items(request).await }
            });
            created.await?;
        }
        let mut random = Random::new(7);
        for n in 0..nodes {
            let node = Node {
                node: node_name(n),
                kind: NodeKind::Store.into(),
                place: Some(random.place()),
                legal_entity: "R".into(),
                costs: Some(NodeCosts {
                    handling_per_shipment_minor: 80 + random.below(120) as i64,
                    handling_per_unit_minor: 5 + random.below(20) as i64,
                    parcel_fixed_minor: 250,
                    parcel_per_kg_minor: 40,
                    parcel_per_kg_1000km_minor: 60,
                }),
                ..Node::default()
            };
            let request = RegisterNodeRequest { request_id: new_request_id(), node: Some(node) };
            let registered = self.client.call(|channel| {
                let request = request.clone();
                async move { NetworkServiceClient::new(channel).register_node(request).await }
            });
            registered.await?;
        }
        let mut all = Vec::new();
        for n in 0..nodes {
            all.push(Arc::new(Site::new(node_name(n), &names)));
            // Their rights are in memory until they are told.
            if all.len().is_multiple_of(NODES_AT_ONCE) || n + 1 == nodes {
                let from = (all.len() - 1) / NODES_AT_ONCE * NODES_AT_ONCE;
                let links = self.links(&all[from..], false).await?;
                self.told(&all[from..]).await?;
                links.close().await;
            }
        }
        Ok(all)
    }

    /// Opens the sites' links. With `finance`, their facts also go to finance.
    ///
    /// They read their feeds from the leader. Serving feeds and leading both take memory, so the election would otherwise decide a group's peak.
    pub(super) async fn links(&self, sites: &[Arc<Site>], finance: bool) -> anyhow::Result<Links> {
        let (leader, mut addresses) = (self.leader().await?, self.addresses.clone());
        addresses.sort_by_key(|address| *address != leader);
        Ok(Links::open(sites, finance, &self.dialer, &addresses))
    }

    /// Waits until the coordinator has every fact of these sites.
    pub(super) async fn told(&self, sites: &[Arc<Site>]) -> anyhow::Result<()> {
        let waiting = || sites.iter().map(|site| site.waiting()).sum::<usize>() as u64;
        worked_off("facts reached the coordinator", || async { Ok(waiting()) }).await
    }
}

/// Waits until `count` is zero. Slow progress is allowed, a stall is not.
async fn worked_off<F: Future<Output = anyhow::Result<u64>>>(goal: &str, count: impl Fn() -> F) -> anyhow::Result<()> {
    let (mut left, mut since) = (count().await?, Instant::now());
    while left > 0 {
        if since.elapsed() > PATIENCE {
            bail!("none of {left} {goal} within {} s", PATIENCE.as_secs());
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
        let now = count().await?;
        if now != left {
            (left, since) = (now, Instant::now());
        }
    }
    Ok(())
}

/// Writes the replicas' configuration files.
fn configure(dir: &Path, addresses: &[String], snapshot_every_entries: Option<i64>) -> anyhow::Result<()> {
    for (id, address) in (1i64..).zip(addresses) {
        let mut config = toml::Table::new();
        config.insert("group".into(), 1.into());
        config.insert("replica_id".into(), id.into());
        config.insert("listen".into(), address.as_str().into());
        config.insert("data_dir".into(), dir.join(format!("replica-{id}")).to_string_lossy().as_ref().into());
        config.insert("finance".into(), toml::Value::Array(vec!["main".into()]));
        config.extend(snapshot_every_entries.map(|entries| ("snapshot_every_entries".into(), entries.into())));
        let members = (1i64..).zip(addresses).map(|(id, address)| {
            let mut member = toml::Table::new();
            member.insert("id".into(), id.into());
            member.insert("address".into(), address.as_str().into());
            toml::Value::Table(member)
        });
        config.insert("replicas".into(), toml::Value::Array(members.collect()));
        let file = dir.join(format!("replica-{id}.toml"));
        std::fs::write(&file, toml::to_string(&config)?)
            .with_context(|| format!("{} can't be written", file.display()))?;
    }
    Ok(())
}

/// The log index of a replica's newest snapshot; 0: it has none.
fn newest_snapshot(dir: &Path, id: usize) -> u64 {
    let folders = std::fs::read_dir(dir.join(format!("replica-{id}/snapshots"))).into_iter().flatten().flatten();
    folders.filter_map(|folder| folder.file_name().to_str()?.split_once('-')?.0.parse().ok()).max().unwrap_or(0)
}

/// Starts a replica from its configuration file.
fn spawn(program: &Program, dir: &Path, id: usize) -> anyhow::Result<Child> {
    let log = std::fs::File::options().create(true).append(true).open(dir.join(format!("replica-{id}.log")))?;
    Command::new(&program.path)
        .args(program.arguments)
        .args(["--insecure-dev", "serve", "--config"])
        .arg(dir.join(format!("replica-{id}.toml")))
        // The log's slow syncs explain refused orders.
        .env("RUST_LOG", "warn,stockmesh_coordinator::storage::log=info")
        // As in deploy/systemd/stockmesh-coordinator.service.
        .env("MIMALLOC_PURGE_DELAY", "300000")
        .env("NO_COLOR", "1")
        .stdin(Stdio::null())
        .stdout(Stdio::from(log.try_clone()?))
        .stderr(Stdio::from(log))
        .kill_on_drop(true)
        .spawn()
        .with_context(|| format!("{} can't be started as a replica", program.path.display()))
}

fn node_name(n: u32) -> String {
    format!("n{n}")
}

pub(super) fn stock_key(item: &str) -> StockKey {
    StockKey { item: item.to_owned(), grade: Grade::New.into(), ..StockKey::default() }
}

impl Random {
    /// Somewhere on an island of 900 by 400 kilometres.
    pub fn place(&mut self) -> Place {
        let (latitude_e7, longitude_e7) = self.coordinates();
        Place { country_code: COUNTRY.into(), latitude_e7, longitude_e7, ..Place::default() }
    }

    /// Latitude and longitude of a [`Random::place`].
    pub fn coordinates(&mut self) -> (i32, i32) {
        (500_000_000 + self.below(80_000_000) as i32, -50_000_000 + self.below(60_000_000) as i32)
    }
}

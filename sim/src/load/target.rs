//! The network under load: a running network, or a coordinator group that this program starts.
//!
//! Must not know: requests and their times.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context as _;
use stockmesh_proto::coordinator::v1::catalog_service_client::CatalogServiceClient;
use stockmesh_proto::coordinator::v1::cluster_service_client::ClusterServiceClient;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::{
    GetClusterStatusRequest, GetClusterStatusResponse, GetOrderRequest, ListItemsRequest,
};
use stockmesh_service::status::explain;
use stockmesh_service::{Cluster, Dialer, Security, TlsFiles};

use crate::bench::Group;
use crate::network::Network;

/// Nodes of a group that this program starts.
const NODES: u32 = 20;
/// Default number of items of such a group.
const ITEMS: u32 = 1_000;
/// Items of the catalog that orders are for, at most.
const MAX_ITEMS: usize = 100_000;
/// How long replicas may take to converge at the end.
const REST: Duration = Duration::from_secs(30);

/// Description of a whole network that this program starts.
pub const WHOLE: &str = "a whole network of our own on this machine, over mTLS: three replicas, two distribution centers, three stores, a 3PL with people at work, and finance";

/// Network to load.
#[derive(clap::Args, Clone, Debug)]
pub struct TargetArgs {
    /// Replicas of a running coordinator group, host:port [default: start three replicas on this machine]
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',')]
    pub address: Vec<String>,
    /// No TLS: loopback only, and nobody is authenticated
    #[arg(long, env = "STOCKMESH_INSECURE_DEV")]
    insecure_dev: bool,
    #[command(flatten)]
    tls: TlsFiles,
    /// Items of a network that this command starts [default: 1000, or the number of the scenario's network]
    #[arg(long, value_name = "N", conflicts_with = "address", value_parser = clap::value_parser!(u32).range(1..=100_000))]
    pub items: Option<u32>,
    /// Folder of the started processes, on the disk to be measured [default: a temporary one]
    #[arg(long, value_name = "DIR", conflicts_with = "address")]
    pub dir: Option<PathBuf>,
}

/// A network that can be loaded.
pub struct Target {
    dialer: Dialer,
    /// Its replicas.
    pub addresses: Vec<String>,
    /// Items of its catalog.
    pub items: Vec<String>,
    /// Description, for reports.
    pub what: String,
    /// The group that this program started. Dropping it stops the replicas.
    _group: Option<Group>,
}

impl Target {
    /// Starts a group, or connects to a running group.
    ///
    /// # Errors
    /// Nobody answers, certificates that can't be read, a process that does not start.
    pub async fn open(args: &TargetArgs) -> anyhow::Result<Self> {
        if args.address.is_empty() {
            let group = Group::start(None, args.dir.clone()).await?;
            let items = args.items.unwrap_or(ITEMS);
            eprintln!("three replicas serve; giving {NODES} nodes rights for {items} items");
            group.stock(NODES, items).await?;
            let (addresses, items) = (group.addresses().to_vec(), (0..items).map(crate::bench::item_name));
            let what = format!("three replicas of our own on this machine, {NODES} nodes, no TLS");
            let dialer = Dialer::new(Security::InsecureDev);
            return Ok(Self { dialer, addresses, items: items.collect(), what, _group: Some(group) });
        }
        let dialer = Dialer::new(Security::load(&args.tls, args.insecure_dev)?);
        let what = format!("the group at {}", args.address.join(", "));
        let mut target = Self { dialer, addresses: args.address.clone(), items: vec![], what, _group: None };
        target.items = target.catalog().await?;
        Ok(target)
    }

    /// Targets a whole network that this program started.
    #[must_use]
    pub fn of(network: &Network, items: Vec<String>) -> Self {
        let clients = network.clients();
        let addresses = clients.coordinator().addresses().to_vec();
        Self { dialer: clients.dialer().clone(), addresses, items, what: WHOLE.to_owned(), _group: None }
    }

    /// A client with its own connections.
    #[must_use]
    pub fn client(&self, deadline: Duration) -> Cluster {
        Cluster::new(self.dialer.clone(), self.addresses.clone(), deadline)
    }

    async fn catalog(&self) -> anyhow::Result<Vec<String>> {
        let client = self.client(Duration::from_secs(15));
        let (mut items, mut page_token) = (Vec::new(), String::new());
        loop {
            let request = ListItemsRequest { page_size: 1_000, page_token, ..ListItemsRequest::default() };
            let page = client.call(|channel| {
                let request = request.clone();
                async move { CatalogServiceClient::new(channel).list_items(request).await }
            });
            let page = page.await.map_err(|status| anyhow::anyhow!("{}", explain(&status))).context("the catalog")?;
            items.extend(page.items.into_iter().map(|item| item.item));
            page_token = page.next_page_token;
            if page_token.is_empty() || items.len() >= MAX_ITEMS {
                items.truncate(MAX_ITEMS);
                return Ok(items);
            }
        }
    }

    /// Status of each replica that answers in time.
    pub async fn statuses(&self) -> Vec<GetClusterStatusResponse> {
        let ask = |address: String| async move {
            let mut client = ClusterServiceClient::new(self.dialer.channel(&address).ok()?);
            let status = client.get_cluster_status(GetClusterStatusRequest {});
            Some(tokio::time::timeout(Duration::from_secs(2), status).await.ok()?.ok()?.into_inner())
        };
        futures::future::join_all(self.addresses.iter().cloned().map(ask)).await.into_iter().flatten().collect()
    }

    /// Checks that replicas with the same applied log have the same state. Returns `Err` if they differ or do not come to rest.
    pub async fn agrees(&self) -> Result<(), String> {
        let end = tokio::time::Instant::now() + REST;
        loop {
            let statuses = self.statuses().await;
            let mut by_index: BTreeMap<u64, &str> = BTreeMap::new();
            for status in &statuses {
                let first = by_index.entry(status.applied_index).or_insert(&status.state_hash);
                if *first != status.state_hash {
                    return Err(format!("replicas differ at index {} of the log", status.applied_index));
                }
            }
            if statuses.len() == self.addresses.len() && by_index.len() == 1 {
                return Ok(());
            }
            if tokio::time::Instant::now() > end {
                let answered = statuses.len();
                return Err(format!(
                    "{answered} of {} replicas answered, at {} different indices of the log after {} s",
                    self.addresses.len(),
                    by_index.len(),
                    REST.as_secs()
                ));
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }

    /// The orders among `ids` that the network does not know.
    ///
    /// # Errors
    /// A call that fails for another reason.
    pub async fn missing(&self, ids: Vec<String>) -> anyhow::Result<Vec<String>> {
        let client = self.client(Duration::from_secs(15));
        let mut missing = Vec::new();
        for order_id in ids {
            let request = GetOrderRequest { order_id: order_id.clone() };
            let found = client.call(|channel| {
                let request = request.clone();
                async move { OrderServiceClient::new(channel).get_order(request).await }
            });
            match found.await {
                Ok(_) => {}
                Err(status) if status.code() == tonic::Code::NotFound => missing.push(order_id),
                Err(status) => anyhow::bail!("{order_id}: {}", explain(&status)),
            }
        }
        Ok(missing)
    }
}

//! The TOML files that the services start from, and the plan of processes behind them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::Serialize;
use stockmesh::process::{ProcessSpec, ServiceKind};
pub use stockmesh::settings::{DESK as DESK_PROCESS, FINANCE as FINANCE_PROCESS, node_process_name, replica_name};
use stockmesh_service::certs::DevCa;
use stockmesh_service::tls::{Security, TlsError, TlsFiles};

use super::certificates::{AUDITOR, SIMULATOR};
use super::floor::Floor;
use super::layout::{Layout, NodeSpec};
use super::relay::{Link, PEERS, Relays};
use super::{DESK, FINANCE, GROUP, NetworkError, REPLICAS};

/// Folder of the mails that customers get.
pub const MAILS: &str = "mails";

/// Marker file in a network's folder: its settings have daily refund limits, and refuse unknown gift cards. Settings are written anew at each
/// start, and a shop that an earlier release began keeps running without these.
pub const GUARDED: &str = "money-guarded";

/// Marker file, like [`GUARDED`]: finance issues invoices.
pub const INVOICING: &str = "invoicing";

/// Marker file: where prices are governed, items and purchases are too.
pub const GOVERNED_ITEMS: &str = "governed-items";

/// File in a network's folder: if it exists, the replicas tax orders by it.
pub const TAX_RATES: &str = "tax-rates.csv";

/// A planned process.
pub struct Planned {
    /// Name of the process, and of its certificate, config, log and data.
    pub name: String,
    /// Service.
    pub kind: ServiceKind,
    /// Address that it listens on.
    pub address: String,
    /// Nodes that it hosts.
    pub nodes: Vec<String>,
    /// Its config file.
    pub config: PathBuf,
    text: Config,
}

impl Planned {
    pub(super) fn spec(&self) -> ProcessSpec {
        let Self { name, kind, address, nodes, config, .. } = self;
        let (name, address) = (name.clone(), address.clone());
        ProcessSpec { name, kind: *kind, address, nodes: nodes.clone(), config: config.clone() }
    }
}

/// Every process of a network.
pub struct Plan {
    /// Processes.
    pub processes: Vec<Planned>,
    /// Where the desk serves pages; `None`: there is no desk.
    pub pages: Option<String>,
    certificates: DevCa,
}

#[derive(Serialize)]
#[serde(untagged)]
enum Config {
    Coordinator(CoordinatorConfig),
    Node(NodeConfig),
    Finance(FinanceConfig),
    Desk(DeskConfig),
}

#[derive(Serialize)]
struct Tls {
    ca: PathBuf,
    cert: PathBuf,
    key: PathBuf,
}

#[derive(Serialize)]
struct CoordinatorConfig {
    group: u32,
    replica_id: u64,
    listen: String,
    data_dir: PathBuf,
    finance: Vec<String>,
    // Earlier releases don't know it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    desk: Vec<String>,
    replicas: Vec<ReplicaConfig>,
    #[serde(skip_serializing_if = "Option::is_none")]
    tick_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    election_ticks: Option<usize>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    daily_refund_limits: Vec<DailyLimit>,
    #[serde(skip_serializing_if = "Option::is_none")]
    taxes: Option<TaxesConfig>,
    tls: Tls,
}

#[derive(Serialize)]
struct TaxesConfig {
    rates: PathBuf,
}

#[derive(Clone, Serialize)]
struct ReplicaConfig {
    id: u64,
    address: String,
}

#[derive(Serialize)]
struct NodeConfig {
    listen: String,
    data_dir: PathBuf,
    group: u32,
    coordinator: Vec<String>,
    finance_id: String,
    finance: Vec<String>,
    // Earlier releases don't know it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    desk: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    floor: Option<Floor>,
    nodes: Vec<HostedNode>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    daily_refund_limits: Vec<DailyLimit>,
    tls: Tls,
}

#[derive(Serialize)]
struct HostedNode {
    id: String,
    floor: i64,
    walk_in_reserve: i64,
    rules: HostedRules,
}

#[derive(Serialize)]
struct HostedRules {
    devices_ahead_seconds: u32,
}

#[derive(Serialize)]
struct FinanceConfig {
    id: String,
    listen: String,
    data_dir: PathBuf,
    group: u32,
    coordinator: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    desk: Vec<String>,
    tls: Tls,
    #[serde(skip_serializing_if = "Option::is_none")]
    accounting: Option<serde_json::Value>,
}

#[derive(Serialize)]
struct DeskConfig {
    id: String,
    listen: String,
    data_dir: PathBuf,
    #[serde(skip_serializing_if = "Option::is_none")]
    database: Option<String>,
    group: u32,
    coordinator: Vec<String>,
    finance: Vec<String>,
    pages: PagesConfig,
    webhooks: WebhooksConfig,
    payments: PaymentsConfig,
    #[serde(skip_serializing_if = "Option::is_none")]
    gift_cards: Option<GiftCardsConfig>,
    mail: MailConfig,
    #[serde(skip_serializing_if = "Option::is_none")]
    shipping: Option<ShippingConfig>,
    tls: Tls,
}

#[derive(Serialize)]
struct MailConfig {
    from: &'static str,
    folder: PathBuf,
    url: String,
    /// Names of the sites as customers see them.
    sites: BTreeMap<&'static str, &'static str>,
}

#[derive(Serialize)]
struct ShippingConfig {
    carrier: &'static str,
    gs1_prefix: &'static str,
}

#[derive(Serialize)]
struct PaymentsConfig {
    provider: &'static str,
}

#[derive(Serialize)]
struct GiftCardsConfig {
    refuse_unknown: bool,
}

#[derive(Clone, Copy, Serialize)]
struct DailyLimit {
    role: &'static str,
    minor: i64,
}

/// Daily refund limits of a new business.
const DAILY_LIMITS: [DailyLimit; 5] = [
    DailyLimit { role: "associate", minor: 200_000 },
    DailyLimit { role: "point-of-sale", minor: 500_000 },
    DailyLimit { role: "store-manager", minor: 1_000_000 },
    DailyLimit { role: "customer-service", minor: 2_000_000 },
    DailyLimit { role: "order-router", minor: 2_000_000 },
];

#[derive(Serialize)]
struct WebhooksConfig {
    private_hosts: Vec<String>,
}

#[derive(Serialize)]
struct PagesConfig {
    listen: String,
    time_zone: String,
}

fn tls(files: TlsFiles) -> Tls {
    let TlsFiles { ca, cert, key } = files;
    Tls { ca: ca.unwrap_or_default(), cert: cert.unwrap_or_default(), key: key.unwrap_or_default() }
}

impl Plan {
    /// Saves the replicas three of four heartbeats. They then take twice as long to miss a leader.
    pub(super) fn slow_down_ticks(&mut self) {
        for planned in &mut self.processes {
            if let Config::Coordinator(config) = &mut planned.text {
                (config.tick_ms, config.election_ticks) = (Some(200), Some(4));
            }
        }
    }

    /// Plans the processes of a layout. `ports` has one port per process, and two more at the end if there is a desk. A process dials its relay to a
    /// peer, if it has one.
    #[must_use]
    pub fn new(
        dir: &Path,
        layout: &Layout,
        ports: &[u16],
        certificates: DevCa,
        relays: &Relays,
        has_desk: bool,
    ) -> Self {
        let mut addresses = ports.iter().map(|port| format!("127.0.0.1:{port}"));
        let mut address = || addresses.next().unwrap_or_default();
        // It is the last but one.
        let desk_port = ports.iter().rev().nth(1).filter(|_| has_desk);
        let desk: Vec<String> = desk_port.map(|port| format!("127.0.0.1:{port}")).into_iter().collect();
        let listen: Vec<(u64, String)> = (1..=REPLICAS).map(|id| (id, address())).collect();
        let finance_address = address();
        let dialled =
            |from: &str, to: &str, direct: &str| relays.address(from, to).unwrap_or_else(|| direct.to_owned());
        let coordinator = |from: &str| -> Vec<String> {
            listen.iter().map(|(id, direct)| dialled(from, &replica_name(*id), direct)).collect()
        };
        let replicas: Vec<ReplicaConfig> =
            (1..=REPLICAS).zip(coordinator(PEERS)).map(|(id, address)| ReplicaConfig { id, address }).collect();
        let data_dir = |name: &str| dir.join("data").join(name);
        let config = |name: &str| dir.join("config").join(format!("{name}.toml"));
        let mut processes = Vec::new();
        for (replica, (_, address)) in replicas.iter().zip(&listen) {
            let name = replica_name(replica.id);
            let text = Config::Coordinator(CoordinatorConfig {
                group: GROUP,
                replica_id: replica.id,
                listen: address.clone(),
                data_dir: data_dir(&name),
                finance: vec![FINANCE.to_owned()],
                desk: if has_desk { vec![DESK.to_owned()] } else { Vec::new() },
                replicas: replicas.clone(),
                tick_ms: None,
                election_ticks: None,
                daily_refund_limits: Vec::new(),
                taxes: Some(dir.join(TAX_RATES)).filter(|rates| rates.exists()).map(|rates| TaxesConfig { rates }),
                tls: tls(certificates.files_of(&name)),
            });
            let address = address.clone();
            let config = config(&name);
            processes.push(Planned { name, kind: ServiceKind::Coordinator, address, nodes: Vec::new(), config, text });
        }
        for (host, nodes) in layout.processes() {
            let (name, address) = (node_process_name(&host), address());
            let text = Config::Node(NodeConfig {
                listen: address.clone(),
                data_dir: data_dir(&name),
                group: GROUP,
                coordinator: coordinator(&name),
                finance_id: FINANCE.to_owned(),
                finance: vec![dialled(&name, FINANCE_PROCESS, &finance_address)],
                desk: desk.clone(),
                floor: None,
                nodes: nodes.iter().map(|node| hosted(node)).collect(),
                daily_refund_limits: Vec::new(),
                tls: tls(certificates.files_of(&name)),
            });
            let nodes = nodes.iter().map(|node| node.node.clone()).collect();
            let config = config(&name);
            processes.push(Planned { name, kind: ServiceKind::Node, address, nodes, config, text });
        }
        let name = FINANCE_PROCESS.to_owned();
        let text = Config::Finance(FinanceConfig {
            id: FINANCE.to_owned(),
            listen: finance_address.clone(),
            data_dir: data_dir(&name),
            group: GROUP,
            coordinator: coordinator(&name),
            desk: desk.clone(),
            tls: tls(certificates.files_of(&name)),
            accounting: None,
        });
        let config = config(&name);
        let (kind, address_of_finance) = (ServiceKind::Finance, finance_address.clone());
        processes.push(Planned { name, kind, address: address_of_finance, nodes: Vec::new(), config, text });
        let pages = has_desk.then(|| {
            let (name, listen, pages) = (DESK_PROCESS.to_owned(), address(), address());
            let text = Config::Desk(DeskConfig {
                id: DESK.to_owned(),
                listen: listen.clone(),
                data_dir: data_dir(&name),
                database: kit::testing::migrated_database_of(&data_dir(&name), DESK, stockmesh_desk::CAPABILITIES),
                group: GROUP,
                coordinator: coordinator(&name),
                finance: vec![finance_address],
                pages: PagesConfig { listen: pages.clone(), time_zone: "Europe/London".to_owned() },
                // Systems that try the network out are on this machine.
                webhooks: WebhooksConfig { private_hosts: vec!["127.0.0.1".to_owned()] },
                payments: PaymentsConfig { provider: "simulated" },
                gift_cards: None,
                mail: MailConfig {
                    from: "Example Shop <orders@shop.example>",
                    folder: dir.join(MAILS),
                    url: format!("http://{pages}"),
                    sites: BTreeMap::from([("store-1", "Example Shop, 2 Example Road, Leeds")]),
                },
                shipping: None,
                tls: tls(certificates.files_of(&name)),
            });
            let (kind, config) = (ServiceKind::Desk, dir.join("config").join(format!("{name}.toml")));
            processes.push(Planned { name, kind, address: listen, nodes: Vec::new(), config, text });
            pages
        });
        Self { processes, pages, certificates }
    }

    /// Configures a node's process to serve pages for handhelds.
    pub fn open_floor(&mut self, floor: &Floor) {
        for planned in self.processes.iter_mut().filter(|planned| planned.nodes.contains(&floor.node)) {
            if let Config::Node(config) = &mut planned.text {
                config.floor = Some(floor.clone());
            }
        }
    }

    /// Configures the desk to get labels from a simulated carrier.
    pub fn simulate_carrier(&mut self) {
        for planned in &mut self.processes {
            if let Config::Desk(config) = &mut planned.text {
                // The prefix of GS1's own examples.
                config.shipping = Some(ShippingConfig { carrier: "simulated", gs1_prefix: "0614141" });
            }
        }
    }

    /// Sets daily refund limits, and has the desk refuse unknown gift cards.
    pub fn guard_money(&mut self) {
        for planned in &mut self.processes {
            match &mut planned.text {
                Config::Coordinator(config) => config.daily_refund_limits = DAILY_LIMITS.into(),
                Config::Node(config) => config.daily_refund_limits = DAILY_LIMITS.into(),
                Config::Desk(config) => config.gift_cards = Some(GiftCardsConfig { refuse_unknown: true }),
                Config::Finance(_) => {}
            }
        }
    }

    /// Has finance issue invoices for a legal entity, as a fictitious seller.
    pub fn issue_invoices(&mut self, entity: &str) {
        let party = serde_json::json!({
            "name": "Example Retail Ltd", "street": "12 Sample Arcade", "city": "Leeds", "postal_code": "LS1 0ZZ",
            "country_code": "GB", "vat_id": "GB123456789",
        });
        let issuer = serde_json::json!({ "prefix": "INV-", "iban": "GB33BUKB20201555555555", "party": party });
        for planned in &mut self.processes {
            if let Config::Finance(config) = &mut planned.text {
                config.accounting = Some(serde_json::json!({ "invoicing": { entity: issuer } }));
            }
        }
    }

    /// Writes the config files.
    ///
    /// # Errors
    /// [`NetworkError::Io`], [`NetworkError::Config`].
    pub fn write(&self) -> Result<(), NetworkError> {
        for planned in &self.processes {
            let text = toml::to_string(&planned.text)?;
            let folder = planned.config.parent().unwrap_or(Path::new("."));
            std::fs::create_dir_all(folder).and_then(|()| std::fs::write(&planned.config, text)).map_err(|source| {
                NetworkError::Io { what: format!("{} can't be written", planned.config.display()), source }
            })?;
        }
        Ok(())
    }

    /// The simulator's own identity.
    ///
    /// # Errors
    /// [`TlsError`].
    pub fn security(&self) -> Result<Security, TlsError> {
        Security::load(&self.certificates.files_of(SIMULATOR), false)
    }

    /// The identity with which heads of feeds to finance are read.
    ///
    /// # Errors
    /// [`TlsError`].
    pub fn auditor(&self) -> Result<Security, TlsError> {
        Security::load(&self.certificates.files_of(AUDITOR), false)
    }

    /// Addresses of the processes of a kind.
    #[must_use]
    pub fn addresses(&self, kind: ServiceKind) -> Vec<String> {
        self.processes.iter().filter(|planned| planned.kind == kind).map(|planned| planned.address.clone()).collect()
    }
}

/// Every link of a network, with the dialled address: between replicas, from nodes and finance to each replica, and from nodes to finance. `ports` is
/// as for [`Plan::new`].
#[must_use]
pub fn links(layout: &Layout, ports: &[u16]) -> Vec<(Link, String)> {
    let address = |at: usize| format!("127.0.0.1:{}", ports.get(at).copied().unwrap_or_default());
    let replicas: Vec<(String, String)> =
        (0..).zip(1..=REPLICAS).map(|(at, id)| (replica_name(id), address(at))).collect();
    let finance = (FINANCE_PROCESS.to_owned(), address(replicas.len()));
    let nodes: Vec<String> = layout.processes().into_iter().map(|(host, _)| node_process_name(&host)).collect();
    let dialling = nodes.iter().cloned().chain([finance.0.clone(), PEERS.to_owned()]);
    let to_replicas = dialling.flat_map(|from| {
        replicas.iter().map(move |(to, address)| ((from.clone(), to.clone()), address.clone())).collect::<Vec<_>>()
    });
    let to_finance = nodes.iter().map(|from| ((from.clone(), finance.0.clone()), finance.1.clone()));
    to_replicas.chain(to_finance).collect()
}

fn hosted(node: &NodeSpec) -> HostedNode {
    // All share this machine's clock: a node that lost its disk may open at once.
    let rules = HostedRules { devices_ahead_seconds: 1 };
    HostedNode { id: node.node.clone(), floor: node.floor, walk_in_reserve: node.walk_in_reserve, rules }
}

//! The settings of a network's processes.
//!
//! A network is no business of the launcher: nodes share processes, links pass relays, and no restore log undoes a rollback.

use kit::keys::Keys;
use stockmesh::certificates::principal;
use stockmesh::folder::Folder;
use stockmesh::process::ServiceKind;
pub use stockmesh::settings::{
    DESK as DESK_PROCESS, FINANCE as FINANCE_PROCESS, MAILS, node_process_name, replica_name,
};
use stockmesh::settings::{ProcessSettings, local};
pub use stockmesh::small_shop::TAX_RATES;
use stockmesh_types::PrincipalKind;
use toml::{Value, toml};

use super::layout::NodeSpec;
use super::relay::{Link, PEERS, Relays};
use super::{DESK, FINANCE, GROUP, NetworkOptions, REPLICAS, ports};

/// The processes of a network, with their ports and relays.
pub(super) struct Plan<'a> {
    folder: &'a Folder,
    options: &'a NetworkOptions,
    replicas: Vec<(String, u16)>,
    finance: u16,
    desk: u16,
    pages: u16,
    hosts: Vec<u16>,
    pub relays: Relays,
}

/// Ids of the nodes that a process hosts.
pub(super) fn hosted(process: &ProcessSettings) -> Vec<String> {
    let nodes = process.table.get("nodes").and_then(Value::as_array).into_iter().flatten();
    nodes.filter_map(|node| Some(node.get("id")?.as_str()?.to_owned())).collect()
}

impl<'a> Plan<'a> {
    /// Chooses ports, and starts the relays if the options ask for them.
    pub async fn new(folder: &'a Folder, options: &'a NetworkOptions) -> std::io::Result<Self> {
        let replicas = (1..=REPLICAS).map(|id| Ok((replica_name(id), ports::free(1)?[0])));
        let replicas = replicas.collect::<std::io::Result<_>>()?;
        let (ports, hosts) = (ports::free(3)?, ports::free(options.layout.processes().len())?);
        let (finance, desk, pages) = (ports[0], ports[1], ports[2]);
        let mut plan = Self { folder, options, replicas, finance, desk, pages, hosts, relays: Relays::default() };
        if options.relayed {
            plan.relays = Relays::start(plan.links()).await?;
        }
        Ok(plan)
    }

    /// Every link, with its target: between replicas, from nodes and finance to each replica, and from nodes to finance.
    fn links(&self) -> Vec<(Link, String)> {
        let nodes: Vec<_> = self.options.layout.processes().iter().map(|(host, _)| node_process_name(host)).collect();
        let link = |from: &str, to: &str, port| ((from.to_owned(), to.to_owned()), local(port));
        let dialling = nodes.iter().map(String::as_str).chain([FINANCE_PROCESS, PEERS]);
        let to_replicas = dialling.flat_map(|from| self.replicas.iter().map(move |(to, port)| link(from, to, *port)));
        to_replicas.chain(nodes.iter().map(|from| link(from, FINANCE_PROCESS, self.finance))).collect()
    }

    /// Address of the desk's pages; `None`: there is no desk.
    pub fn pages(&self) -> Option<String> {
        self.options.desk.then(|| local(self.pages))
    }

    pub fn processes(&self) -> anyhow::Result<Vec<ProcessSettings>> {
        let desk_key = self.options.governed.then(|| self.desk_key()).transpose()?;
        let replicas = (1..).zip(&self.replicas);
        let replicas = replicas.map(|(id, (name, port))| self.coordinator(id, name, *port, desk_key.as_deref()));
        let hosts = self.options.layout.processes().into_iter().zip(&self.hosts);
        let nodes = hosts.map(|((host, nodes), port)| self.node(&host, &nodes, *port));
        Ok(replicas.chain(nodes).chain([self.finance()]).chain(self.options.desk.then(|| self.desk())).collect())
    }

    /// Creates the key that the desk will find in its folder, and returns the public part.
    fn desk_key(&self) -> anyhow::Result<String> {
        let data = self.folder.data(DESK_PROCESS);
        std::fs::create_dir_all(&data)?;
        Ok(stockmesh_desk::prices::public_key(&Keys::open(&data.join("customers.key"))?)?)
    }

    fn dialled(&self, from: &str, to: &str, port: u16) -> String {
        self.relays.address(from, to).unwrap_or_else(|| local(port))
    }

    /// The replicas' addresses, as a process dials them.
    fn group(&self, from: &str) -> Vec<String> {
        self.replicas.iter().map(|(to, port)| self.dialled(from, to, *port)).collect()
    }

    fn coordinator(&self, id: u32, name: &str, port: u16, desk_key: Option<&str>) -> ProcessSettings {
        let group = principal(PrincipalKind::Coordinator, &GROUP.to_string());
        let mut process = ProcessSettings::new(self.folder, name, ServiceKind::Coordinator, port, group);
        process.set("replica_id", id);
        process.set("finance", vec![FINANCE]);
        let replicas = (1_u32..).zip(self.group(PEERS)).map(|(id, address)| toml! { id = id address = address });
        process.set("replicas", replicas.collect::<Vec<_>>());
        if self.options.desk {
            process.set("desk", vec![DESK]);
        }
        let rates = self.folder.root().join(TAX_RATES);
        if rates.exists() {
            process.set_path("taxes.rates", &rates);
        }
        if let Some(key) = desk_key {
            process.set("prices", toml! { governed = true desk_keys = [key] });
        }
        process
    }

    /// A process that dials the coordinator and the desk.
    fn client(&self, mut process: ProcessSettings) -> ProcessSettings {
        process.set("coordinator", self.group(&process.name));
        if self.options.desk && process.kind != ServiceKind::Desk {
            process.set("desk", vec![local(self.desk)]);
        }
        process
    }

    fn node(&self, host: &str, nodes: &[&NodeSpec], port: u16) -> ProcessSettings {
        let (name, holder) = (node_process_name(host), principal(PrincipalKind::Node, host));
        let mut process = self.client(ProcessSettings::new(self.folder, &name, ServiceKind::Node, port, holder));
        process.set("finance_id", FINANCE);
        process.set("finance", vec![self.dialled(&name, FINANCE_PROCESS, self.finance)]);
        let entries = nodes.iter().map(|node| {
            let (id, floor, reserve) = (node.node.as_str(), node.floor, node.walk_in_reserve);
            // All share this machine's clock: a node that lost its disk may open at once.
            toml! { id = id floor = floor walk_in_reserve = reserve rules.devices_ahead_seconds = 1 }
        });
        process.set("nodes", entries.collect::<Vec<_>>());
        let has_first_store = self.options.layout.stores().first().is_some_and(|store| store.host == host);
        if let Some(listen) = self.options.floor.as_deref().filter(|_| has_first_store) {
            // Nobody prints.
            let floor = toml! {
                listen = listen
                label_printer = "127.0.0.1:1"
                office_printer = "ipp://127.0.0.1:1/ipp/print"
                counter = { currency = "GBP", tax_jurisdiction = "GB", card_terminal = "simulated" }
            };
            process.set("floor", floor);
        }
        process
    }

    fn finance(&self) -> ProcessSettings {
        let (kind, holder) = (ServiceKind::Finance, principal(PrincipalKind::Finance, FINANCE));
        let mut process = self.client(ProcessSettings::new(self.folder, FINANCE_PROCESS, kind, self.finance, holder));
        process.set("id", FINANCE);
        process
    }

    fn desk(&self) -> ProcessSettings {
        let (kind, holder) = (ServiceKind::Desk, principal(PrincipalKind::Desk, DESK));
        let mut process = self.client(ProcessSettings::new(self.folder, DESK_PROCESS, kind, self.desk, holder));
        process.set("id", DESK);
        process.set("finance", vec![local(self.finance)]);
        if let Some(url) = test_database(self.folder) {
            process.set("database", url);
        }
        process.set("pages.listen", local(self.pages));
        process.set("pages.time_zone", "Europe/London");
        // Systems that try the network out are on this machine.
        process.set("webhooks.private_hosts", vec!["127.0.0.1"]);
        process.set("payments.provider", "simulated");
        process.set("mail.from", "Example Shop <orders@shop.example>");
        process.set_path("mail.folder", &self.folder.root().join(MAILS));
        process.set("mail.url", format!("http://{}", local(self.pages)));
        process.set("mail.sites.store-1", "Example Shop, 2 Example Road, Leeds");
        if self.options.carrier {
            // The prefix of GS1's own examples.
            process.set("shipping", toml! { carrier = "simulated" gs1_prefix = "0614141" });
        }
        if self.options.governed {
            process.set("prices.governed", true);
        }
        process
    }
}

/// URL of the desk's database on the server in `STOCKMESH_TEST_DATABASE`; `None`: the desk has a file.
pub(crate) fn test_database(folder: &Folder) -> Option<String> {
    kit::testing::migrated_database_of(&folder.data(DESK_PROCESS), DESK, stockmesh_desk::CAPABILITIES)
}

//! A whole network in real processes on this machine: certificates, configs, ports, processes, clients.
//!
//! Each service is another instance of this program (or of any program that dispatches to [`crate::service_main`]), so one build is enough. A
//! [`Network`] starts all services, kills and restarts them, and hands out clients. This module knows nothing of the load: no streams, no checks.
//!
//! ```text
//!   layout.rs        the location and process of each node
//!   certificates.rs, config.rs   prerequisites of a process, which the launcher's `ServiceProcess` runs
//!   relay.rs, small_disk.rs   links to cut, a disk to fill
//!   clients.rs, calls.rs   typed clients over mTLS
//! ```

pub mod calls;
pub mod certificates;
pub mod clients;
pub mod config;
pub mod layout;
mod patient;
pub mod relay;
pub mod small_disk;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures::future::try_join_all;
use stockmesh::folder::{self, Folder};
use stockmesh::launcher::security;
use stockmesh::settings::ProcessSettings;
use tempfile::TempDir;

pub use clients::{Clients, patiently};
pub use layout::{Layout, NodeSpec};
use relay::Relays;
pub use stockmesh::ports;
pub use stockmesh::process::{ProcessError, ProcessSpec, ServiceKind, ServiceProcess};

/// Coordinator group.
pub const GROUP: u32 = 1;
/// Finance's id.
pub const FINANCE: &str = "main";
/// The desk's id.
pub const DESK: &str = "main";
/// Coordinator replicas.
pub const REPLICAS: u64 = 3;

/// Why a network can't be started or changed.
#[derive(Debug, thiserror::Error)]
pub enum NetworkError {
    /// A process.
    #[error(transparent)]
    Process(#[from] ProcessError),
    /// Certificates, keys or settings files.
    #[error("the network can't be prepared: {0:#}")]
    Prepare(#[from] anyhow::Error),
    /// An address.
    #[error(transparent)]
    Dial(#[from] stockmesh_service::client::DialError),
    /// Files and sockets.
    #[error("{what}: {source}")]
    Io {
        /// The step that failed.
        what: String,
        /// Error of the system.
        source: std::io::Error,
    },
    /// No process of this name.
    #[error("no process is called {0:?}")]
    UnknownProcess(String),
    /// Nobody leads.
    #[error("no coordinator replica became leader within {0} s; see the logs in the data folder")]
    NoLeader(u64),
}

/// Network to start.
#[derive(Clone, Debug)]
pub struct NetworkOptions {
    /// Nodes.
    pub layout: Layout,
    /// Data folder; `None`: a fresh temporary one, removed when the network is dropped.
    pub dir: Option<PathBuf>,
    /// The program to start for each service; its first arguments are `service <kind>`.
    pub program: PathBuf,
    /// `RUST_LOG` of the services.
    pub log_filter: String,
    /// How long a process may take to serve, and the group to elect a leader.
    pub ready_within: Duration,
    /// Processes reach each other by relays, so that their links can be cut.
    pub relayed: bool,
    /// With a desk.
    pub desk: bool,
    /// Address of the first store's floor pages; `None`: there are none.
    pub floor: Option<String>,
    /// The desk's price list is enforced: counters need a reason for a different price, and orders with different prices wait.
    pub governed: bool,
    /// The desk gets labels from a simulated carrier; otherwise nodes print labels of their own.
    pub carrier: bool,
}

impl NetworkOptions {
    /// Options that run this program's own binary as the services.
    ///
    /// # Errors
    /// When the system does not tell where this program is.
    pub fn of_this_program(layout: Layout) -> Result<Self, NetworkError> {
        let program = std::env::current_exe()
            .map_err(|source| NetworkError::Io { what: "this program's own file can't be found".into(), source })?;
        Ok(Self {
            layout,
            dir: None,
            program,
            log_filter: "info".into(),
            ready_within: Duration::from_secs(30),
            relayed: false,
            desk: true,
            floor: None,
            governed: false,
            carrier: false,
        })
    }
}

/// A running network. Dropping it kills its processes.
pub struct Network {
    dir: PathBuf,
    layout: Layout,
    processes: BTreeMap<String, ServiceProcess>,
    clients: Clients,
    ready_within: Duration,
    relays: Relays,
    pages: Option<String>,
    /// Disks of single processes, by name. They are dropped after the processes, and before the folder.
    pub small_disks: BTreeMap<String, small_disk::SmallDisk>,
    /// Removes the folder when it is dropped; `None` when the folder was given, or is kept.
    temporary: Option<TempDir>,
}

impl Network {
    /// Starts everything, and waits until every process serves and a leader is known.
    ///
    /// # Errors
    /// [`NetworkError`]; a process that does not come up is named, with the end of its log.
    pub async fn start(options: NetworkOptions) -> Result<Self, NetworkError> {
        let io = |what: &str, source| NetworkError::Io { what: what.to_owned(), source };
        let (dir, temporary) = match options.dir.clone() {
            Some(dir) => {
                std::fs::create_dir_all(&dir).map_err(|e| io("the data folder can't be made", e))?;
                (dir, None)
            }
            None => {
                let temporary = tempfile::Builder::new().prefix("stockmesh-").tempdir();
                let temporary = temporary.map_err(|e| io("no temporary folder can be made", e))?;
                (temporary.path().to_owned(), Some(temporary))
            }
        };
        let folder = Folder::new(&dir)?;
        let plan = config::Plan::new(&folder, &options).await.map_err(|e| io("no free ports on 127.0.0.1", e))?;
        let (settings, pages, relays) = (plan.processes()?, plan.pages(), plan.relays);
        let NetworkOptions { layout, program, log_filter, ready_within, .. } = options;
        certificates::issue(&folder, &settings)?;
        let mut processes = BTreeMap::new();
        for process in &settings {
            let ProcessSettings { name, kind, address, table, .. } = process;
            let (config, nodes) = (folder.config(name), config::hosted(process));
            folder::write(&config, &table.to_string())?;
            let spec = ProcessSpec { name: name.clone(), kind: *kind, address: address.clone(), nodes, config };
            let identity = security(&folder, certificates::SIMULATOR)?;
            processes.insert(name.clone(), ServiceProcess::new(spec, &program, &dir, &log_filter, identity)?);
        }
        let (clients, small_disks) = (Clients::new(&folder, &settings)?, BTreeMap::new());
        let mut network = Self { dir, layout, processes, clients, ready_within, relays, pages, small_disks, temporary };
        for process in network.processes.values_mut() {
            process.spawn()?;
        }
        try_join_all(network.processes.values_mut().map(|process| process.ready(ready_within))).await?;
        network.wait_for_leader(None).await?;
        Ok(network)
    }

    /// The data folder.
    #[must_use]
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// The nodes.
    #[must_use]
    pub fn layout(&self) -> &Layout {
        &self.layout
    }

    /// Clients, which stay valid across restarts.
    #[must_use]
    pub fn clients(&self) -> &Clients {
        &self.clients
    }

    /// Where the desk serves pages; `None`: there is no desk.
    #[must_use]
    pub fn pages(&self) -> Option<String> {
        self.pages.as_ref().map(|address| format!("http://{address}/"))
    }

    /// Links that can be cut; none, unless the network was started with relays.
    #[must_use]
    pub fn relays(&self) -> &Relays {
        &self.relays
    }

    /// Names of the processes: `coordinator-1`, `nodes-dc-1`, `finance`.
    pub fn process_names(&self) -> impl Iterator<Item = &str> {
        self.processes.keys().map(String::as_str)
    }

    /// The process that hosts a node.
    #[must_use]
    pub fn process_of_node(&self, node: &str) -> Option<&str> {
        self.processes.values().find(|process| process.nodes().iter().any(|n| n == node)).map(ServiceProcess::name)
    }

    /// A process.
    ///
    /// # Errors
    /// [`NetworkError::UnknownProcess`].
    pub fn process(&mut self, name: &str) -> Result<&mut ServiceProcess, NetworkError> {
        self.processes.get_mut(name).ok_or_else(|| NetworkError::UnknownProcess(name.to_owned()))
    }

    /// Sends `kill -9`, and waits until the process is gone.
    ///
    /// # Errors
    /// [`NetworkError::UnknownProcess`], [`ProcessError`].
    pub async fn kill(&mut self, name: &str) -> Result<(), NetworkError> {
        Ok(self.process(name)?.kill().await?)
    }

    /// SIGTERM, and waits for a graceful end.
    ///
    /// # Errors
    /// [`NetworkError::UnknownProcess`], [`ProcessError`].
    pub async fn stop(&mut self, name: &str) -> Result<(), NetworkError> {
        Ok(self.process(name)?.stop(Duration::from_secs(20)).await?)
    }

    /// Restarts a process on its data, and waits until it serves.
    ///
    /// # Errors
    /// [`NetworkError::UnknownProcess`], [`ProcessError`].
    pub async fn restart(&mut self, name: &str) -> Result<(), NetworkError> {
        let within = self.ready_within;
        let process = self.process(name)?;
        process.spawn()?;
        Ok(process.ready(within).await?)
    }

    /// Every process that is not running though it was not killed or stopped, with the end of its log.
    pub fn died_by_themselves(&mut self) -> Vec<String> {
        self.processes.values_mut().filter_map(ServiceProcess::died_by_itself).collect()
    }

    /// Waits for a leader other than `other_than`, and returns its process.
    ///
    /// # Errors
    /// [`NetworkError::NoLeader`].
    pub async fn wait_for_leader(&self, other_than: Option<&str>) -> Result<String, NetworkError> {
        let end = tokio::time::Instant::now() + self.ready_within;
        while tokio::time::Instant::now() < end {
            if let Some(leader) = self.clients.leader().await {
                let name = config::replica_name(leader);
                if other_than != Some(name.as_str()) {
                    return Ok(name);
                }
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        Err(NetworkError::NoLeader(self.ready_within.as_secs()))
    }

    /// Stops everything gracefully, nodes first. Processes that do not end in time are killed.
    ///
    /// # Errors
    /// [`ProcessError`].
    pub async fn shut_down(&mut self) -> Result<(), NetworkError> {
        for kind in ServiceKind::STOP_ORDER {
            let of_kind = self.processes.values_mut().filter(|process| process.kind() == kind);
            try_join_all(of_kind.map(|process| process.stop(Duration::from_secs(10)))).await?;
        }
        Ok(())
    }

    /// Leaves the data folder where it is when the network is dropped.
    pub fn keep_folder(&mut self) {
        if let Some(temporary) = self.temporary.take() {
            let _ = temporary.keep();
        }
    }

    /// Name, kind and address of every process, for people.
    #[must_use]
    pub fn addresses(&self) -> Vec<(String, ServiceKind, String, Vec<String>)> {
        self.processes
            .values()
            .map(|process| {
                (process.name().to_owned(), process.kind(), process.address().to_owned(), process.nodes().to_vec())
            })
            .collect()
    }
}

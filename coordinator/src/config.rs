//! Configuration of a replica: a TOML file, overridden by flags.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::PathBuf;

use serde::Deserialize;
use stockmesh_service::TlsFiles;
use stockmesh_service::access::{RefundLimitRow, RefundLimits};
use stockmesh_service::reasons::{ReturnReasonRow, ReturnReasons};
use stockmesh_types::{NodeId, Reject};

use crate::outbox::Retention;
use crate::taxes::TaxSettings;

/// One replica of the group.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReplicaConfig {
    /// Raft id, from 1; never used again for another replica.
    pub id: u64,
    /// `host:port` at which the others and clients reach it.
    pub address: String,
}

/// Configuration of one replica.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// Coordinator group.
    #[serde(default = "default_group")]
    pub group: u32,
    /// Id of this replica, one of `replicas`.
    pub replica_id: u64,
    /// Where it listens.
    pub listen: SocketAddr,
    /// Where monitoring reads `GET /metrics`, plain HTTP. None: nowhere.
    #[serde(default)]
    pub metrics_listen: Option<SocketAddr>,
    /// Folder of its own.
    pub data_dir: PathBuf,
    /// The replicas that a fresh group begins with, alike in every replica's file. A group that has begun keeps its members
    /// in its log: `cluster member` changes them, and this list only says where others may be found at first.
    pub replicas: Vec<ReplicaConfig>,
    /// This replica joins a group that runs: it was added with `cluster member add` under an id that nobody had, and stands in
    /// its own file's `replicas` beside those that it may ask. It matters for an empty folder only.
    #[serde(default)]
    pub join: bool,
    /// Life of the group that this replica belongs to: more than 1 after a restore from a backup, and to be said by replicas
    /// that join the restored group. A folder that has begun keeps its own; a fresh one begins with 1.
    #[serde(default)]
    pub incarnation: Option<u32>,
    /// Ids of the finance services that a fresh group tells its facts to.
    #[serde(default)]
    pub finance: Vec<String>,
    /// Ids of the desks that the group tells its facts to, from feature level 4 on. One that is new here is told from then on; none is
    /// forgotten for being left out.
    #[serde(default)]
    pub desk: Vec<String>,
    /// The company's identity provider: people who come by way of a desk need its signed token. None: the desk's word is enough.
    #[serde(default)]
    pub identity_provider: Option<stockmesh_service::access::provider::ProviderSettings>,
    /// Certificates.
    #[serde(default)]
    pub tls: TlsFiles,
    /// Milliseconds of a tick.
    #[serde(default = "default_tick_ms")]
    pub tick_ms: u64,
    /// Ticks without a leader before an election; up to twice as many are drawn.
    #[serde(default = "default_election_ticks")]
    pub election_ticks: usize,
    /// A snapshot is taken after this many log entries; the first one after a start later, at all replicas but one.
    #[serde(default = "default_snapshot_entries")]
    pub snapshot_every_entries: u64,
    /// Or after this many MiB of them.
    #[serde(default = "default_snapshot_mib")]
    pub snapshot_every_mib: u64,
    /// Entries that stay in the log behind a snapshot, for followers that are a little late.
    #[serde(default = "default_keep_entries")]
    pub log_keep_entries: u64,
    /// Minutes of log time without a change after which records of an order leave memory for the disk, until they are needed.
    /// 0: at once. Beyond some 130,000 orders they leave sooner. It changes nothing but this replica's memory.
    #[serde(default = "default_order_memory_minutes")]
    pub order_memory_minutes: u32,
    /// Up to how much each role refunds of one order without a second person, where the defaults don't fit.
    #[serde(default)]
    pub refund_limits: Vec<RefundLimitRow>,
    /// Reasons of returns and refunds beyond those of the list, and other terms of those.
    #[serde(default)]
    pub return_reasons: Vec<ReturnReasonRow>,
    /// Tax rates, and the treatment of orders with other taxes.
    #[serde(default)]
    pub taxes: TaxSettings,
    /// Orders whose prices the desk did not sign.
    #[serde(default)]
    pub prices: crate::prices::PriceSettings,
    /// Days that entries to finance are kept after it confirmed them: how old a backup may be that finance is restored from.
    #[serde(default = "default_feed_retention_days")]
    pub feed_retention_days: u32,
    /// Or until those of one finance service have this many MiB.
    #[serde(default = "default_feed_retention_mib")]
    pub feed_retention_mib: u64,
}

fn default_group() -> u32 {
    1
}
fn default_tick_ms() -> u64 {
    50
}
fn default_election_ticks() -> usize {
    8
}
fn default_snapshot_entries() -> u64 {
    10_000
}
fn default_snapshot_mib() -> u64 {
    64
}
fn default_keep_entries() -> u64 {
    2_000
}
fn default_order_memory_minutes() -> u32 {
    60
}
fn default_feed_retention_days() -> u32 {
    30
}
fn default_feed_retention_mib() -> u64 {
    10_240
}

/// Milliseconds of a day.
const DAY_MS: i64 = 86_400_000;

/// A contradiction in a configuration.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ConfigProblem {
    /// `replica_id` is not among `replicas`.
    #[error("replica_id {0} is not among [[replicas]]: add it there, with its address")]
    NotAReplica(u64),
    /// An id twice, or 0.
    #[error("replica id {0} stands twice among [[replicas]], or is 0: ids begin at 1 and are unique")]
    ReplicaIds(u64),
    /// An address that nobody can dial.
    #[error("{0:?} among [[replicas]] is no address: give host:port, like 10.0.0.1:7101")]
    Address(String),
    /// An address twice.
    #[error("address {0} stands twice among [[replicas]]")]
    Addresses(String),
    /// A number out of range.
    #[error("{what} is {value}; it is {range}")]
    Range {
        /// Key.
        what: &'static str,
        /// Value.
        value: u64,
        /// The range that is allowed.
        range: &'static str,
    },
    /// A finance id that is none.
    #[error("finance: {0}")]
    Finance(Reject),
    /// A desk id that is none.
    #[error("desk: {0}")]
    Desk(Reject),
    /// A limit that can't be.
    #[error(transparent)]
    RefundLimits(Reject),
    /// A reason that can't be.
    #[error(transparent)]
    ReturnReasons(Reject),
    /// A key that is none.
    #[error(transparent)]
    Prices(Reject),
}

impl Config {
    /// Checks for contradictions that the file's form allows.
    ///
    /// # Errors
    /// The first contradiction.
    pub fn check(&self) -> Result<(), ConfigProblem> {
        let (mut ids, mut addresses) = (BTreeSet::new(), BTreeSet::new());
        for replica in &self.replicas {
            if replica.id == 0 || !ids.insert(replica.id) {
                return Err(ConfigProblem::ReplicaIds(replica.id));
            }
            let port = replica.address.rsplit_once(':').filter(|(host, _)| !host.is_empty());
            if port.and_then(|(_, port)| port.parse::<u16>().ok()).is_none() {
                return Err(ConfigProblem::Address(replica.address.clone()));
            }
            if !addresses.insert(&replica.address) {
                return Err(ConfigProblem::Addresses(replica.address.clone()));
            }
        }
        if !ids.contains(&self.replica_id) {
            return Err(ConfigProblem::NotAReplica(self.replica_id));
        }
        let range = |what, value, good: bool, range| {
            if good { Ok(()) } else { Err(ConfigProblem::Range { what, value, range }) }
        };
        range("group", u64::from(self.group), self.group > 0, "1 or more")?;
        range("incarnation", self.incarnation.unwrap_or(1).into(), self.incarnation != Some(0), "1 or more")?;
        range("tick_ms", self.tick_ms, (5..=10_000).contains(&self.tick_ms), "5 to 10,000")?;
        let ticks = self.election_ticks as u64;
        range("election_ticks", ticks, (4..=1_000).contains(&ticks), "4 to 1,000")?;
        range("snapshot_every_entries", self.snapshot_every_entries, self.snapshot_every_entries > 0, "1 or more")?;
        range("snapshot_every_mib", self.snapshot_every_mib, self.snapshot_every_mib > 0, "1 or more")?;
        RefundLimits::with(&self.refund_limits).map_err(ConfigProblem::RefundLimits)?;
        ReturnReasons::with(&self.return_reasons).map_err(ConfigProblem::ReturnReasons)?;
        crate::prices::Prices::new(&self.prices).map_err(ConfigProblem::Prices)?;
        // Ids of desks and finance services are written like those of nodes.
        self.desk.iter().try_for_each(|id| NodeId::new(id).map(|_| ())).map_err(ConfigProblem::Desk)?;
        self.finance.iter().try_for_each(|id| NodeId::new(id).map(|_| ())).map_err(ConfigProblem::Finance)
    }

    /// How long entries are kept that finance has confirmed.
    #[must_use]
    pub fn feed_retention(&self) -> Retention {
        Retention {
            keep_ms: i64::from(self.feed_retention_days) * DAY_MS,
            max_bytes: self.feed_retention_mib.saturating_mul(1 << 20),
        }
    }

    /// Addresses by Raft id.
    #[must_use]
    pub fn addresses(&self) -> BTreeMap<u64, String> {
        self.replicas.iter().map(|replica| (replica.id, replica.address.clone())).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOOD: &str = r#"
        replica_id = 1
        listen = "127.0.0.1:7101"
        data_dir = "data/1"
        finance = ["main"]
        [[replicas]]
        id = 1
        address = "127.0.0.1:7101"
        [[replicas]]
        id = 2
        address = "127.0.0.1:7102"
    "#;

    #[test]
    fn a_configuration_is_checked_and_says_what_is_wrong() {
        let good: Config = toml::from_str(GOOD).unwrap();
        good.check().unwrap();
        assert_eq!((good.group, good.tick_ms, good.addresses().len()), (1, 50, 2));
        let cases = [
            ("replica_id = 1", "replica_id = 3", "not among"),
            ("id = 2", "id = 1", "twice"),
            ("7102\"", "7101\"", "twice"),
            (":7102\"", "\"", "host:port"),
            ("replica_id = 1", "replica_id = 1\ntick_ms = 0", "tick_ms is 0"),
            ("\"main\"", "\"Main/x\"", "finance"),
        ];
        for (from, to, message) in cases {
            let config: Config = toml::from_str(&GOOD.replacen(from, to, 1)).unwrap();
            let problem = config.check().unwrap_err().to_string();
            assert!(problem.contains(message), "{problem}");
        }
        let unknown = toml::from_str::<Config>(&format!("tick = 5\n{GOOD}")).unwrap_err().to_string();
        assert!(unknown.contains("tick"), "{unknown}");
    }
}

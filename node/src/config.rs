//! Settings of a node process: a TOML file, which flags override.

pub mod floor;

use std::net::SocketAddr;
use std::path::PathBuf;

use serde::Deserialize;
use stockmesh_node_core::site::SitePolicy;
use stockmesh_node_core::{GrantPolicy, LocalDays, Rules};
use stockmesh_service::access::{DailyRefundLimitRow, RefundLimitRow, RefundLimits};
use stockmesh_service::reasons::{ReturnReasonRow, ReturnReasons};
use stockmesh_service::{TlsFiles, time_zones};
use stockmesh_types::{Currency, Group, MAX_QUANTITY, NodeId, PartyId, Reject};

/// The file.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// Where the API listens.
    pub listen: SocketAddr,
    /// Address for `GET /metrics`, plain HTTP. None: no metrics are served.
    #[serde(default)]
    pub metrics_listen: Option<SocketAddr>,
    /// Folder for the stores: a folder and a marker file for each node, and a lock file.
    pub data_dir: PathBuf,
    /// Folder, best on another disk, for the changes that a restore applies after its backup. None: only finance has later facts.
    #[serde(default)]
    pub restore_log: Option<PathBuf>,
    /// Coordinator group.
    #[serde(default = "first_group")]
    pub group: Group,
    /// Addresses of the coordinator's replicas. None: no link; the node works alone.
    #[serde(default)]
    pub coordinator: Vec<String>,
    /// Name of finance.
    #[serde(default = "main_finance")]
    pub finance_id: String,
    /// Addresses of finance. None: no link.
    #[serde(default)]
    pub finance: Vec<String>,
    /// Addresses of the desk and its standby copy, which supply the names and addresses for orders. None: documents show only country and postal
    /// code.
    #[serde(default)]
    pub desk: Vec<String>,
    /// Days that entries of a node's feed are kept after every registered consumer has them.
    #[serde(default = "month")]
    pub feed_retention_days: u32,
    /// Every start waits for the coordinator's record of the nodes' feeds. For machines whose whole disk, markers included, may be rolled back.
    #[serde(default)]
    pub start_fenced: bool,
    /// Pages for people with handhelds. None: none are served.
    #[serde(default)]
    pub floor: Option<floor::FloorSettings>,
    /// The company's identity provider. People who call through a desk need a token that the provider signed. None: the desk is trusted.
    #[serde(default)]
    pub identity_provider: Option<stockmesh_service::access::provider::ProviderSettings>,
    /// Certificates.
    #[serde(default)]
    pub tls: TlsFiles,
    /// Overrides of the default limits: how much each role may refund on one order without a second person.
    #[serde(default)]
    pub refund_limits: Vec<RefundLimitRow>,
    /// How much one person of each role may refund in a day without a second person. A role without a row has no daily limit.
    #[serde(default)]
    pub daily_refund_limits: Vec<DailyRefundLimitRow>,
    /// Additional reasons for returns and refunds, and changed terms for the default reasons.
    #[serde(default)]
    pub return_reasons: Vec<ReturnReasonRow>,
    /// The say of owners over approvals.
    #[serde(default)]
    pub approvals: stockmesh_service::access::approvals::ApprovalSettings,
    /// More than was ordered from a supplier is accepted only in the office, where it counts against the limit of purchases.
    #[serde(default)]
    pub surplus_by_office: bool,
    /// The nodes that this process hosts, 1 or more.
    pub nodes: Vec<NodeSettings>,
}

fn first_group() -> Group {
    Group(1)
}

/// A month.
#[must_use]
pub fn month() -> u32 {
    30
}

fn main_finance() -> String {
    "main".to_owned()
}

/// One node.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeSettings {
    /// Name, as registered with the coordinator.
    pub id: NodeId,
    /// Units of every stock key that stay on display. If neither this nor `walk_in_reserve` is set, a store keeps one unit in four, and other nodes
    /// keep none.
    pub floor: Option<i64>,
    /// Units of every stock key that are kept for walk-in sales.
    pub walk_in_reserve: Option<i64>,
    /// Time zone of the site, as `Pacific/Auckland`; not set: UTC.
    pub time_zone: Option<String>,
    /// How long a business day goes on after midnight, minutes; not set: it ends at midnight.
    pub day_ends_minutes_after_midnight: Option<u16>,
    /// A count whose total difference exceeds this many base units must be approved by somebody who did not count.
    #[serde(default)]
    pub count_threshold: i64,
    /// Days between two counts of an item of class A, B and C.
    #[serde(default = "count_days")]
    pub count_days: [u32; 3],
    /// Rules for its people and devices.
    #[serde(default)]
    pub rules: RulesSettings,
}

fn count_days() -> [u32; 3] {
    SitePolicy::default().count_days
}

/// Rules for the people and devices of a node. Unset: the defaults of [`Rules`].
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RulesSettings {
    /// Minutes after accepting work during which the site may reject it for its own reasons; not set: 1,440, a day.
    pub reject_within_minutes: Option<u32>,
    /// Refunds that may be paid on one day without asking; not set: none.
    pub refund_offline: Option<RefundLimit>,
    /// Hours that goods wait for a customer where a pickup states no time; not set: 168.
    pub pickup_wait_hours: Option<u32>,
    /// Allowed deviation of a weighed item from the ordered weight, parts per million; not set: 50,000 (5 %).
    pub weight_tolerance_ppm: Option<u32>,
    /// Seconds by which a device's clock may be ahead of the node's; not set: 300. A node that lost its disk opens this long after its recovery
    /// began.
    pub devices_ahead_seconds: Option<u32>,
    /// Units that a non-manager may correct alone in a day (lost, found, worthless); not set: 5. A larger loss waits for a manager, and its units are
    /// not sold meanwhile.
    pub correction_units: Option<u32>,
    /// Units that a non-manager may book in on one receipt without an expected receipt; not set: 10,000.
    pub unannounced_units: Option<u32>,
    /// Difference of a drawer, in minor units, above which a second person signs its count; not set: 500.
    pub cash_difference_minor: Option<u32>,
}

/// A daily limit.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RefundLimit {
    /// ISO 4217 code.
    pub currency: String,
    /// Minor units on one business date.
    pub minor_per_day: i64,
}

impl NodeSettings {
    /// A node with default settings.
    #[must_use]
    pub fn new(id: NodeId, floor: Option<i64>, walk_in_reserve: Option<i64>) -> Self {
        Self {
            id,
            floor,
            walk_in_reserve,
            time_zone: None,
            day_ends_minutes_after_midnight: None,
            count_threshold: 0,
            count_days: count_days(),
            rules: RulesSettings::default(),
        }
    }

    /// Settings of the site.
    #[must_use]
    pub fn site_policy(&self) -> SitePolicy {
        SitePolicy { count_threshold: self.count_threshold, count_days: self.count_days }
    }

    /// The grant policy.
    #[must_use]
    pub fn policy(&self) -> GrantPolicy {
        GrantPolicy { floor: self.floor.unwrap_or(0), walk_in_reserve: self.walk_in_reserve.unwrap_or(0) }
    }

    /// The time zone and end of the node's business days.
    ///
    /// # Errors
    /// [`SettingsError::Days`].
    pub fn days(&self, now_ms: i64) -> Result<LocalDays, SettingsError> {
        let wrong = |message: String| SettingsError::Days { node: self.id.clone(), message };
        let offsets = match &self.time_zone {
            None => Vec::new(),
            Some(name) => time_zones::offsets(name, now_ms)
                .ok_or_else(|| wrong(format!("there is no time zone {name:?}: write it like Europe/London")))?,
        };
        let minutes = self.day_ends_minutes_after_midnight.unwrap_or(0);
        if minutes >= 720 {
            return Err(wrong(format!("a day goes on for {minutes} minutes after midnight: it is less than 720")));
        }
        Ok(LocalDays { offsets, ends_after_midnight_ms: i64::from(minutes) * 60_000 })
    }

    /// Rules for its people and devices.
    ///
    /// # Errors
    /// [`SettingsError::Rules`].
    pub fn rules(&self) -> Result<Rules, SettingsError> {
        let wrong = |message: String| SettingsError::Rules { node: self.id.clone(), message };
        let RulesSettings {
            reject_within_minutes,
            refund_offline,
            pickup_wait_hours,
            weight_tolerance_ppm,
            devices_ahead_seconds,
            correction_units,
            unannounced_units,
            cash_difference_minor,
        } = &self.rules;
        let usual = Rules::default();
        let refund_offline = match refund_offline {
            None => None,
            Some(RefundLimit { currency, minor_per_day }) => {
                let currency = Currency::entered(currency).map_err(|reject| wrong(reject.to_string()))?;
                if *minor_per_day < 0 {
                    return Err(wrong(format!("refund_offline.minor_per_day is {minor_per_day}: it is 0 or more")));
                }
                Some((currency, *minor_per_day))
            }
        };
        if weight_tolerance_ppm.is_some_and(|ppm| ppm > 1_000_000) {
            return Err(wrong("weight_tolerance_ppm is 0 to 1,000,000".to_owned()));
        }
        Ok(Rules {
            reject_within_ms: reject_within_minutes
                .map(|minutes| i64::from(minutes) * 60_000)
                .or(usual.reject_within_ms),
            refund_offline,
            pickup_wait_ms: pickup_wait_hours.map_or(usual.pickup_wait_ms, |hours| i64::from(hours) * 3_600_000),
            weight_tolerance_ppm: weight_tolerance_ppm.unwrap_or(usual.weight_tolerance_ppm),
            devices_ahead_ms: devices_ahead_seconds
                .map_or(usual.devices_ahead_ms, |seconds| i64::from(seconds) * 1_000),
            correction_units: correction_units.map_or(usual.correction_units, i64::from),
            unannounced_units: unannounced_units.map_or(usual.unannounced_units, i64::from),
            cash_difference_minor: cash_difference_minor.map_or(usual.cash_difference_minor, i64::from),
        })
    }
}

/// An invalid setting.
#[derive(Debug, thiserror::Error)]
pub enum SettingsError {
    /// Nothing to host.
    #[error("no node is configured: add a [[nodes]] table with an id, or give --node")]
    NoNodes,
    /// Twice the same.
    #[error("node {0} is configured twice")]
    Twice(NodeId),
    /// A policy out of range.
    #[error("{field} of node {node} is {value}: it is 0 to {MAX_QUANTITY}")]
    Policy {
        /// Node.
        node: NodeId,
        /// Setting.
        field: &'static str,
        /// Value.
        value: i64,
    },
    /// An invalid rule.
    #[error("rules of node {node}: {message}")]
    Rules {
        /// Node.
        node: NodeId,
        /// Fault.
        message: String,
    },
    /// An invalid time zone or end of day.
    #[error("business days of node {node}: {message}")]
    Days {
        /// Node.
        node: NodeId,
        /// Fault.
        message: String,
    },
    /// An invalid name for finance.
    #[error("finance_id: {0}")]
    Finance(#[from] Reject),
    /// An invalid refund limit.
    #[error(transparent)]
    RefundLimits(Reject),
    /// An invalid return reason.
    #[error(transparent)]
    ReturnReasons(Reject),
    /// Invalid settings for the floor's pages.
    #[error(transparent)]
    Floor(Reject),
}

impl Config {
    /// Checks the constraints that the types don't enforce.
    ///
    /// # Errors
    /// [`SettingsError`].
    pub fn check(&self) -> Result<(), SettingsError> {
        if self.nodes.is_empty() {
            return Err(SettingsError::NoNodes);
        }
        PartyId::new(&self.finance_id)?;
        RefundLimits::with(&self.refund_limits)
            .and_then(|limits| limits.with_daily(&self.daily_refund_limits))
            .map_err(SettingsError::RefundLimits)?;
        ReturnReasons::with(&self.return_reasons).map_err(SettingsError::ReturnReasons)?;
        self.floor.as_ref().map_or(Ok(()), |floor| floor.check(!self.desk.is_empty())).map_err(SettingsError::Floor)?;
        for (n, node) in self.nodes.iter().enumerate() {
            if self.nodes[..n].iter().any(|other| other.id == node.id) {
                return Err(SettingsError::Twice(node.id.clone()));
            }
            node.rules()?;
            node.days(0)?;
            let checked = [
                ("floor", node.floor.unwrap_or(0)),
                ("walk_in_reserve", node.walk_in_reserve.unwrap_or(0)),
                ("count_threshold", node.count_threshold),
            ];
            for (field, value) in checked {
                if !(0..=MAX_QUANTITY).contains(&value) {
                    return Err(SettingsError::Policy { node: node.id.clone(), field, value });
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config(nodes: &str) -> Result<Config, toml::de::Error> {
        toml::from_str(&format!("listen = \"127.0.0.1:0\"\ndata_dir = \"d\"\n{nodes}"))
    }

    #[test]
    fn the_example_shows_every_setting_of_a_node_as_it_is_left_out() {
        let example = include_str!("../../deploy/config/node.toml");
        // Prose has a space after its sign; a setting that may be left out has none.
        let settings = |line: &str| line.strip_prefix('#').filter(|rest| !rest.starts_with(' ')).map(str::to_owned);
        let shown: Vec<String> = example.lines().map(|line| settings(line).unwrap_or(line.to_owned())).collect();
        let [plain, shown] = [example, &shown.join("\n")].map(|text| {
            let config: Config = toml::from_str(text).unwrap();
            config.check().unwrap();
            config.nodes[0].clone()
        });
        assert_eq!(shown.site_policy(), plain.site_policy());
        let limit = Some((Currency::new("EUR").unwrap(), 20_000));
        assert_eq!(shown.rules().unwrap(), Rules { refund_offline: limit, ..plain.rules().unwrap() });
        let RulesSettings { reject_within_minutes, refund_offline, pickup_wait_hours, weight_tolerance_ppm, .. } =
            shown.rules;
        let numbers =
            [reject_within_minutes, pickup_wait_hours, weight_tolerance_ppm, shown.rules.devices_ahead_seconds];
        assert!(refund_offline.is_some() && numbers.iter().all(Option::is_some));
    }

    #[test]
    fn defaults_and_checks() {
        let good =
            config("[[nodes]]\nid = \"dc-1\"\n[[nodes]]\nid = \"store-1\"\nfloor = 2\nwalk_in_reserve = 3\n").unwrap();
        good.check().unwrap();
        assert_eq!((good.group, good.finance_id.as_str(), good.coordinator.len()), (Group(1), "main", 0));
        assert_eq!(good.nodes[1].policy().target(9), 4);
        let cases = [
            ("nodes = []", "no node"),
            ("[[nodes]]\nid = \"a\"\n[[nodes]]\nid = \"a\"\n", "node a is configured twice"),
            ("[[nodes]]\nid = \"a\"\nfloor = -1\n", "floor of node a is -1"),
            (
                "[[nodes]]\nid = \"a\"\n[nodes.rules]\nrefund_offline = { currency = \"EURO\", minor_per_day = 1 }\n",
                "rules of node a",
            ),
            ("[[nodes]]\nid = \"a\"\ntime_zone = \"Mars/Olympus\"\n", "business days of node a"),
            ("[[nodes]]\nid = \"a\"\nday_ends_minutes_after_midnight = 720\n", "business days of node a"),
            ("finance_id = \"a b\"\n[[nodes]]\nid = \"a\"\n", "finance_id"),
        ];
        for (nodes, words) in cases {
            let error = config(nodes).unwrap().check().unwrap_err().to_string();
            assert!(error.contains(words), "{error}");
        }
        for wrong in ["", "[[nodes]]\nid = \"DC\"\n", "[[nodes]]\nid = \"a\"\nfloors = 1\n"] {
            assert!(config(wrong).is_err(), "{wrong:?}");
        }
    }
}

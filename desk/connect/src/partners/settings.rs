//! `[partners.NAME]` of the desk's settings: the partner's folder, the kinds of documents that the partner may send, and the system user in whose
//! name the documents are booked.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use russh::keys::PrivateKey;
use russh::keys::ssh_key::Fingerprint;
use serde::Deserialize;
use stockmesh_formats::x12::Address;
use stockmesh_service::principal::{Caller, Credentials};
use stockmesh_types::{Currency, NodeId, Principal, PrincipalKind, Reason, Reject, RoleGrant, invalid};

/// Partners by name.
pub type PartnerSettings = BTreeMap<String, Settings>;

/// Longest polling interval, seconds.
const MAX_EVERY: u32 = 3_600;

/// Documents that a folder may bring.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// Orders of shops and retailers.
    Orders,
    /// Payouts of payment providers and marketplaces.
    Payouts,
    /// Statements of banks.
    Statements,
    /// Suppliers' invoices.
    Invoices,
    /// Shipments of a warehouse: X12 945.
    Shipments,
    /// Receipts of a warehouse: X12 944.
    Receipts,
    /// Stock of a warehouse: X12 846.
    Stock,
}

impl Kind {
    /// Its word in settings.
    pub fn word(self) -> &'static str {
        match self {
            Self::Orders => "orders",
            Self::Payouts => "payouts",
            Self::Statements => "statements",
            Self::Invoices => "invoices",
            Self::Shipments => "shipments",
            Self::Receipts => "receipts",
            Self::Stock => "stock",
        }
    }

    fn is_of_warehouse(self) -> bool {
        matches!(self, Self::Shipments | Self::Receipts | Self::Stock)
    }
}

/// A partner.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Settings {
    /// Folder for the partner's incoming files. Ingested files move to its subfolder `taken`, refused files to `refused`.
    pub folder: String,
    /// Folder for files to the partner. None: the partner gets no files.
    #[serde(default)]
    pub out: Option<String>,
    /// Kinds of documents that the partner may send.
    pub kinds: BTreeSet<Kind>,
    /// System in whose name documents are booked. None: the partner's name.
    #[serde(default)]
    pub principal: Option<String>,
    /// Roles of that system: `associate@dc-np`, `order-router`, `controller`.
    pub roles: Vec<String>,
    /// Polling interval, seconds.
    #[serde(default = "half_a_minute")]
    pub every_seconds: u32,
    /// File of choices, as `import --kept` takes it.
    #[serde(default)]
    pub kept: Option<PathBuf>,
    /// Sales channel of orders.
    #[serde(default = "web")]
    pub channel: String,
    /// Default currency of files.
    #[serde(default)]
    pub currency: Option<String>,
    /// Order of dates like 01/12/2026 in tables: `day first` or `month first`.
    #[serde(default)]
    pub dates: Option<String>,
    /// Sites where orders are picked up, by the shop's name of the shipping method.
    #[serde(default)]
    pub pickup: BTreeMap<String, String>,
    /// Payment methods whose unpaid orders are placed on account, such as cash on delivery.
    #[serde(default)]
    pub on_account: Vec<String>,
    /// The partner's warehouse, represented by a node.
    #[serde(default)]
    pub warehouse: Option<Warehouse>,
    /// Id of the supplier whose purchase orders go to `out`.
    #[serde(default)]
    pub supplier: Option<String>,
    /// Format of those orders.
    #[serde(default)]
    pub purchase_orders: Option<OrderFormat>,
    /// Machine that has the folders. None: this one.
    #[serde(default)]
    pub sftp: Option<Sftp>,
}

/// File format of purchase orders.
#[derive(Clone, Debug, Deserialize)]
#[serde(tag = "format", rename_all = "lowercase", deny_unknown_fields)]
pub enum OrderFormat {
    Csv {},
    Ubl {},
    /// With both parties' names in X12, such as `ZZ:EXAMPLESHOP`.
    X12 {
        us: String,
        them: String,
        #[serde(default)]
        test: bool,
    },
}

/// A machine with folders, reached by SFTP.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Sftp {
    /// Name or address.
    pub host: String,
    #[serde(default = "ssh")]
    pub port: u16,
    /// Name of our account there.
    pub user: String,
    /// Fingerprints of its keys, `SHA256:…`.
    pub host_keys: Vec<String>,
    /// File of our private key.
    #[serde(default)]
    pub key: Option<PathBuf>,
    /// File of our password.
    #[serde(default)]
    pub password: Option<PathBuf>,
    /// A stored partner's, in place of a file.
    #[serde(skip)]
    pub secret: Option<Secret>,
}

/// The desk's password or key at an SFTP server.
#[derive(Clone)]
pub enum Secret {
    Key(Arc<PrivateKey>),
    Password(String),
}

impl std::fmt::Debug for Secret {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("Secret")
    }
}

/// A warehouse that communicates only by X12.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Warehouse {
    /// Node that represents the warehouse.
    pub node: String,
    /// Addresses of the node's process.
    pub address: Vec<String>,
    /// Our name in X12: `ZZ:EXAMPLESHOP`.
    pub us: String,
    /// Theirs.
    pub them: String,
    /// Files are marked as test files, in both directions.
    #[serde(default)]
    pub test: bool,
    /// Time that the warehouse has to acknowledge a shipping order, minutes; 0: it never acknowledges.
    #[serde(default = "two_hours")]
    pub acknowledge_minutes: u32,
    /// Their stock reports list some items only.
    #[serde(default)]
    pub partial_stock: bool,
}

pub fn half_a_minute() -> u32 {
    30
}

pub fn web() -> String {
    "web".to_owned()
}

fn two_hours() -> u32 {
    120
}

fn ssh() -> u16 {
    22
}

impl Warehouse {
    fn check(&self) -> Result<(), Reject> {
        NodeId::new(&self.node).map_err(|reject| reject.field("node"))?;
        if self.address.is_empty() {
            return Err(invalid("address", "name the address of the node's process, like 127.0.0.1:7201"));
        }
        self.us().map_err(|why| invalid("us", why))?;
        self.them().map_err(|why| invalid("them", why))?;
        Ok(())
    }

    /// Our name in X12.
    pub fn us(&self) -> Result<Address, String> {
        Address::parse(&self.us)
    }

    /// Theirs.
    pub fn them(&self) -> Result<Address, String> {
        Address::parse(&self.them)
    }
}

impl Sftp {
    fn check(&self) -> Result<(), Reject> {
        for (field, text) in [("host", &self.host), ("user", &self.user)] {
            if text.trim().is_empty() {
                return Err(invalid(field, "it is empty"));
            }
        }
        self.fingerprints().map_err(|why| invalid("host_keys", why))?;
        match (&self.key, &self.password) {
            (Some(_), Some(_)) => Err(invalid("password", "name a key or a password, not both")),
            (None, None) => Err(invalid("key", "name the file of a private key, or of a password")),
            _ => Ok(()),
        }
    }

    /// Fingerprints of its keys.
    pub fn fingerprints(&self) -> Result<Vec<Fingerprint>, String> {
        if self.host_keys.is_empty() {
            return Err("name the keys of the server: `ssh-keyscan HOST | ssh-keygen -lf -` prints them".to_owned());
        }
        let read = |text: &String| match text.parse() {
            Ok(key @ Fingerprint::Sha256(_)) => Ok(key),
            _ => Err(format!("{text:?} is no fingerprint like SHA256:nThbg6kXUpJWGl7E1IGOCspRomTxdCARLviKw6E5SY8")),
        };
        self.host_keys.iter().map(read).collect()
    }
}

impl Settings {
    fn check(&self) -> Result<(), Reject> {
        if self.folder.trim().is_empty() {
            return Err(invalid("folder", "name the folder that they bring files to"));
        }
        if self.out.as_ref().is_some_and(|out| out.trim_end_matches('/') == self.folder.trim_end_matches('/')) {
            return Err(invalid("out", "files to them need another folder than files from them"));
        }
        if self.supplier.is_some() != self.purchase_orders.is_some() {
            return Err(invalid(
                "supplier",
                "name both the supplier and the format of its purchase_orders, or neither",
            ));
        }
        if self.purchase_orders.is_some() && self.out.is_none() {
            return Err(invalid("out", "a supplier gets purchase orders: name the folder for them"));
        }
        if let Some(OrderFormat::X12 { us, them, .. }) = &self.purchase_orders {
            Address::parse(us).map_err(|why| invalid("purchase_orders.us", why))?;
            Address::parse(them).map_err(|why| invalid("purchase_orders.them", why))?;
        }
        if self.kinds.is_empty() && self.purchase_orders.is_none() {
            return Err(invalid(
                "kinds",
                "say what they may bring: orders, payouts, statements, invoices, shipments, receipts, stock",
            ));
        }
        if !(1..=MAX_EVERY).contains(&self.every_seconds) {
            return Err(invalid("every_seconds", format!("{} is not within 1 and {MAX_EVERY}", self.every_seconds)));
        }
        if let Some(role) = self.roles.iter().find(|role| RoleGrant::parse(role).is_none()) {
            return Err(invalid("roles", format!("{role:?} is no role: write it like associate@dc-1")));
        }
        if let Some(dates) = &self.dates {
            let invalid = |why| Reject::new(Reason::InvalidValue, why).field("dates");
            stockmesh_tables::typed::date_order(dates).map_err(invalid)?;
        }
        for site in self.pickup.values() {
            NodeId::new(site).map_err(|reject| reject.field("pickup"))?;
        }
        if let Some(currency) = &self.currency {
            Currency::new(currency).map_err(|reject| reject.field("currency"))?;
        }
        if let Some(sftp) = &self.sftp {
            sftp.check().map_err(|reject| reject.within("sftp"))?;
        }
        match &self.warehouse {
            Some(warehouse) => {
                warehouse.check().map_err(|reject| reject.within("warehouse"))?;
                if self.out.is_none() {
                    return Err(invalid("out", "a warehouse gets shipping orders: name the folder for them"));
                }
            }
            None => {
                if let Some(kind) = self.kinds.iter().find(|kind| kind.is_of_warehouse()) {
                    let message = format!("{} come from a warehouse: describe it under [warehouse]", kind.word());
                    return Err(invalid("kinds", message));
                }
            }
        }
        Ok(())
    }

    /// The system in whose name documents are booked.
    pub fn credentials(&self, name: &str) -> Credentials {
        let id = self.principal.clone().unwrap_or_else(|| name.to_owned());
        let principals = vec![Principal { kind: PrincipalKind::System, id }];
        let roles = self.roles.iter().filter_map(|role| RoleGrant::parse(role)).collect();
        Credentials { caller: Arc::new(Caller { principals }), roles }
    }

    /// Polling interval.
    pub fn every(&self) -> Duration {
        Duration::from_secs(self.every_seconds.into())
    }
}

/// Refuses invalid settings.
///
/// # Errors
/// The field at fault.
pub fn check(partners: &PartnerSettings) -> Result<(), Reject> {
    let (mut nodes, mut suppliers) = (BTreeSet::new(), BTreeSet::new());
    for (name, settings) in partners {
        let within = |reject: Reject| reject.within(name);
        NodeId::new(name).map_err(within)?;
        settings.check().map_err(within)?;
        if let Some(id) = &settings.principal {
            NodeId::new(id).map_err(|reject| within(reject.field("principal")))?;
        }
        if settings.supplier.as_ref().is_some_and(|supplier| !suppliers.insert(supplier)) {
            return Err(within(invalid("supplier", "another partner gets this supplier's orders")));
        }
        if let Some(warehouse) = &settings.warehouse
            && !nodes.insert(&warehouse.node)
        {
            let message = format!("another partner has node {}: one stands for each warehouse", warehouse.node);
            return Err(within(invalid("warehouse.node", message)));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use crate::CAPABILITIES;
    use kit::testing::config_of;

    const GOOD: &str = "[partners.np]\nfolder = \"/srv/np/from\"\nout = \"/srv/np/to\"\nkinds = [\"shipments\", \"stock\"]\nroles = [\"associate@dc-np\"]\n\
                        [partners.np.warehouse]\nnode = \"dc-np\"\naddress = [\"127.0.0.1:7201\"]\nus = \"ZZ:SHOP\"\nthem = \"NP\"\n";

    fn checked(text: &str) -> Result<(), String> {
        let config = config_of(&format!("listen = \"127.0.0.1:1\"\ndata_dir = \"x\"\n{text}"), CAPABILITIES);
        config.check().map_err(|reject| reject.field)
    }

    #[test]
    fn a_partner_says_what_it_brings_and_in_whose_name() {
        checked(GOOD).unwrap();
        let config = config_of(&format!("listen = \"127.0.0.1:1\"\ndata_dir = \"x\"\n{GOOD}"), CAPABILITIES);
        let by = config.get::<super::PartnerSettings>()["np"].credentials("np");
        assert_eq!(
            (by.caller.principal().to_string(), by.roles[0].to_string()),
            ("system/np".into(), "associate@dc-np".into())
        );
        for (from, to, field) in [
            ("associate@dc-np", "chief", "partners.np.roles"),
            ("kinds = [\"shipments\", \"stock\"]", "kinds = []", "partners.np.kinds"),
            ("out = \"/srv/np/to\"\n", "", "partners.np.out"),
            ("/srv/np/to", "/srv/np/from/", "partners.np.out"),
            ("ZZ:SHOP", "Our Shop", "partners.np.warehouse.us"),
            ("[\"127.0.0.1:7201\"]", "[]", "partners.np.warehouse.address"),
            ("roles = ", "every_seconds = 0\nroles = ", "partners.np.every_seconds"),
        ] {
            assert_eq!(checked(&GOOD.replace(from, to)), Err(field.to_owned()), "{to}");
        }
        let key = "SHA256:nThbg6kXUpJWGl7E1IGOCspRomTxdCARLviKw6E5SY8";
        let sftp = |keys: &str, secret: &str| {
            checked(&format!(
                "{GOOD}[partners.np.sftp]\nhost = \"np.example\"\nuser = \"shop\"\nhost_keys = [{keys}]\n{secret}"
            ))
        };
        assert_eq!(sftp(&format!("{key:?}"), "key = \"k\""), Ok(()));
        for (keys, secret, field) in [
            ("", "key = \"k\"", "host_keys"),
            ("\"MD5:aa:bb\"", "key = \"k\"", "host_keys"),
            (&format!("{key:?}"), "", "key"),
            (&format!("{key:?}"), "key = \"k\"\npassword = \"p\"", "password"),
        ] {
            assert_eq!(sftp(keys, secret), Err(format!("partners.np.sftp.{field}")), "{secret}");
        }
        let (alone, _) = GOOD.split_once("[partners.np.warehouse]").unwrap();
        assert_eq!(checked(alone), Err("partners.np.kinds".to_owned()), "shipments need a warehouse");
        assert_eq!(
            checked(&format!("{GOOD}{}", GOOD.replace("partners.np", "partners.np2"))),
            Err("partners.np2.warehouse.node".to_owned())
        );
    }
}

//! The description of a business, from which all settings are generated. Only the launcher writes it.
//!
//! It holds secrets, so its types have no `Debug`. A field that is added later needs `#[serde(default)]`.
//!
//! Must not know: the services' settings files, or messages.

use std::net::{IpAddr, Ipv4Addr};

use anyhow::Context as _;
use serde::{Deserialize, Serialize};

use crate::folder::{self, Folder};
use crate::join::Fleet;
use crate::ports;

/// A business. Texts that are not chosen yet are empty.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Business {
    /// Raised by each change.
    pub version: u64,
    /// Legal entity of `company`. It never changes.
    pub legal_entity: String,
    /// The company that sells.
    pub company: Company,
    /// ISO 4217 code of the books and the tills.
    pub currency: String,
    /// IANA time zone of pages and business days.
    pub time_zone: String,
    /// Nothing waits for a second person.
    pub one_person: bool,
    /// The other rules of approvals.
    #[serde(default, skip_serializing_if = "Approvals::is_as_released")]
    pub approvals: Approvals,
    /// Rules that a business from the simulator may lack.
    pub guards: Guards,
    /// Outgoing mail.
    pub mail: Mail,
    /// Payment provider.
    pub payments: Provider,
    /// Carrier of parcels.
    pub carrier: Provider,
    /// Sites, in the order in which they were added.
    pub sites: Vec<Site>,
    /// Sites that are being added.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub new_sites: Vec<NewSite>,
    /// Further companies, in the order in which they were added.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub entities: Vec<Entity>,
    /// The launcher's machine.
    pub machine: Machine,
    /// Machines that joined, and codes for more.
    #[serde(default)]
    pub fleet: Fleet,
    /// The desk's database; `None`: a file in the folder.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub database: Option<Database>,
}

/// A PostgreSQL database. It holds a secret, so it has no `Debug`.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Database {
    /// Its address, which may hold the password too.
    pub url: String,
    /// Password.
    pub password: String,
    /// Accepted CAs, PEM; empty: those of the system.
    pub ca: String,
}

impl Database {
    /// Whether its URL names a host that other machines can't reach.
    pub(crate) fn is_on_loopback(&self) -> bool {
        let authority = self.url.split_once("://").and_then(|(_, rest)| rest.split(['/', '?']).next());
        let hosts =
            authority.into_iter().flat_map(|authority| authority.rsplit('@').next().unwrap_or_default().split(','));
        let mut names = hosts.filter_map(|host| match host.strip_prefix('[') {
            Some(address) => address.split(']').next(),
            None => host.split(':').next(),
        });
        names.any(kit::http::is_this_machine)
    }
}

/// The company, as invoices name it.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Company {
    /// Legal name.
    pub name: String,
    /// Registered address.
    pub address: Address,
    /// VAT number, with its country's letters.
    pub vat_number: String,
    /// Account that customers pay invoices to.
    pub iban: String,
    /// Its UK sort code, six digits.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub sort_code: String,
    /// Its UK account number, eight digits.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub account_number: String,
}

/// A further company, with books of its own.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Entity {
    /// Its legal entity. It never changes.
    pub id: String,
    /// The company.
    pub company: Company,
    /// ISO 4217 code of its books and its tills.
    pub currency: String,
}

/// A postal address.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Address {
    /// Street and number.
    pub lines: Vec<String>,
    /// Town.
    pub city: String,
    /// Postal code.
    pub postal_code: String,
    /// State, province or county.
    pub region: String,
    /// ISO 3166-1 alpha-2 code.
    pub country: String,
}

impl Address {
    /// Whether the state or province levies the tax on sales.
    #[must_use]
    pub fn is_taxed_by_region(&self) -> bool {
        matches!(self.country.as_str(), "US" | "CA")
    }
}

/// The say of owners, and the thresholds that the services take from their settings. Amounts are minor units.
///
/// The default is what the services do without settings, which a business from before these rules keeps.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Approvals {
    /// An owner never waits, and staff wait for an owner.
    pub owner_decides: bool,
    /// Change of a price that one person makes alone; `None`: any.
    pub price_change_percent: Option<u32>,
    /// Discount on an order.
    pub order_discount_percent: u32,
    /// Discount of an associate at a till.
    pub till_discount_percent: u32,
    /// Gift cards of one sale.
    pub gift_card_minor: u32,
    /// Payment or payment run.
    pub payment_minor: i64,
    /// Blocked bill that its author may release.
    pub bill_minor: i64,
    /// Units that an associate writes off in a day.
    pub write_off_units: u32,
    /// Value of a stock adjustment.
    pub adjustment_minor: u32,
    /// Difference of a drawer.
    pub cash_difference_minor: u32,
    /// Only owners change the accounts of people who approve.
    pub owners_appoint: bool,
    /// A delivery's surplus is accepted only in the office.
    pub surplus_by_office: bool,
}

impl Default for Approvals {
    fn default() -> Self {
        Self {
            owner_decides: false,
            price_change_percent: None,
            order_discount_percent: 0,
            till_discount_percent: 20,
            gift_card_minor: 200_000,
            payment_minor: 0,
            bill_minor: 0,
            write_off_units: 5,
            adjustment_minor: 50_000,
            cash_difference_minor: 500,
            owners_appoint: false,
            surplus_by_office: false,
        }
    }
}

impl Approvals {
    fn is_as_released(&self) -> bool {
        *self == Self::default()
    }
}

/// Rules that protect items and money.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Guards {
    /// Items change only through the desk.
    pub items: bool,
    /// The price list is binding.
    pub prices: bool,
    /// Purchase orders are placed only through the desk. Off in a business that was created without it.
    #[serde(default)]
    pub purchases: bool,
    /// Gift cards that the desk did not issue are refused.
    pub gift_cards: bool,
    /// Orders that state no tax are taxed by the rates. Off in a business that was created without it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub taxes: bool,
}

/// Outgoing mail.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Mail {
    /// Empty: no mail is sent.
    pub sender: String,
    /// Empty: replies go to the sender.
    pub reply_to: String,
    /// SMTP host. Empty: mails are written to a folder.
    pub server: String,
    /// 0: the usual port.
    pub port: u16,
    /// `on`, `starttls` or `off`.
    pub tls: String,
    /// Empty: the server needs no sign-in.
    pub user: String,
    /// The user's password.
    pub password: String,
    /// In place of the password. Left out unless set, so that an earlier release takes the file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub oauth: Option<MailApp>,
}

/// An app that signs in to a mail server by OAuth.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MailApp {
    /// `microsoft` or `google`.
    pub provider: String,
    /// Microsoft: the directory.
    pub tenant: String,
    /// Id of the app.
    pub client_id: String,
    /// Its secret.
    pub client_secret: String,
    /// Google: the user's grant.
    pub refresh_token: String,
}

/// An account at a payment provider or a carrier.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Provider {
    /// Its name in the desk's settings. Empty: there is none.
    pub name: String,
    /// API key.
    pub key: String,
    /// Signing secret of its events.
    pub event_secret: String,
}

/// Name of the provider that needs no account.
pub const SIMULATED: &str = "simulated";

/// A site with a node of its own.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Site {
    /// Id of its node.
    pub id: String,
    /// Name for people.
    pub name: String,
    /// Kind.
    pub kind: SiteKind,
    /// Address, which also gives the till's tax region.
    pub address: Address,
    /// Machine of its node.
    pub placement: Placement,
    /// One of the further companies; empty: the business's first.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub legal_entity: String,
}

/// A site that was asked for, and is not open yet.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewSite {
    /// The site, without ports.
    pub site: Site,
    /// Latitude and longitude in 1e-7 degrees.
    pub point_e7: [i32; 2],
    /// Its node will run on another machine.
    pub is_remote: bool,
    /// Handed to the desk before the site opens.
    pub terms: FirstTerms,
    /// The coordinator and the desk know it.
    pub is_registered: bool,
}

/// A new site's hours and terms, as in the desk's `SiteUpdate`.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FirstTerms {
    /// Empty: the business's.
    pub time_zone: String,
    /// Weekday, and the minutes at which the site opens and closes.
    pub hours: Vec<[u32; 3]>,
    /// Name of its group.
    pub group: Option<String>,
    /// 1 (Monday) to 7.
    pub dispatch_weekdays: Vec<u32>,
    /// Of its last collection.
    pub cut_off_minute: Option<u32>,
    /// 0: no limit.
    pub shipments_per_day: Option<u32>,
}

/// Kind of a site.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SiteKind {
    /// Ships orders.
    Warehouse,
    /// Ships orders, and sells at a till.
    Store,
    /// A store without customers.
    DarkStore,
    /// A logistics provider's warehouse.
    ThirdParty,
    /// A supplier who ships to customers.
    DropShipper,
    /// A marketplace's warehouses, such as Amazon's (FBA).
    Marketplace,
}

/// The machine on which a site's node runs.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub enum Placement {
    /// The launcher's.
    Here {
        /// Port of gRPC.
        port: u16,
        /// Port of the floor pages.
        floor_port: u16,
    },
    /// Another one.
    Elsewhere {
        /// Address of the floor pages; empty until the machine has joined.
        floor_url: String,
    },
}

/// Addresses of the launcher's machine. Ports are chosen once.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Machine {
    /// Address on which pages are served. Beyond loopback they use HTTPS.
    pub listen: IpAddr,
    /// Host name or address by which browsers reach the pages; empty: `listen`.
    pub name: String,
    /// The launcher's own gRPC.
    pub launcher_port: u16,
    /// The coordinator's replicas, whose ids count from 1.
    pub replica_ports: Vec<u16>,
    /// Finance's gRPC.
    pub finance_port: u16,
    /// The desk's gRPC.
    pub desk_port: u16,
    /// The desk's pages.
    pub pages_port: u16,
}

impl Machine {
    /// Whether pages use HTTPS: other machines reach them, or they have a name.
    #[must_use]
    pub fn is_public(&self) -> bool {
        !self.listen.is_loopback() || !self.name.is_empty()
    }

    /// The host in the addresses of pages.
    #[must_use]
    pub fn host(&self) -> String {
        if self.name.is_empty() { self.listen.to_string() } else { self.name.clone() }
    }

    /// The address of the pages on a port, without a final slash.
    #[must_use]
    pub fn url(&self, port: u16) -> String {
        let (scheme, host) = (if self.is_public() { "https" } else { "http" }, self.host());
        if host.contains(':') { format!("{scheme}://[{host}]:{port}") } else { format!("{scheme}://{host}:{port}") }
    }
}

impl Business {
    /// A new business on loopback, with the ports of launcher, replica, finance, desk and pages.
    #[must_use]
    pub fn new([launcher_port, replica, finance_port, desk_port, pages_port]: [u16; 5]) -> Self {
        Self {
            version: 1,
            legal_entity: "MAIN".to_owned(),
            company: Company::default(),
            currency: String::new(),
            time_zone: String::new(),
            one_person: false,
            approvals: Approvals {
                price_change_percent: Some(30),
                owners_appoint: true,
                surplus_by_office: true,
                ..Approvals::default()
            },
            guards: Guards { items: true, prices: true, purchases: true, gift_cards: true, taxes: true },
            mail: Mail::default(),
            payments: Provider::default(),
            carrier: Provider::default(),
            sites: Vec::new(),
            new_sites: Vec::new(),
            entities: Vec::new(),
            machine: Machine {
                listen: Ipv4Addr::LOCALHOST.into(),
                name: String::new(),
                launcher_port,
                replica_ports: vec![replica],
                finance_port,
                desk_port,
                pages_port,
            },
            fleet: Fleet::default(),
            database: None,
        }
    }

    /// Reads a folder's business; `None`: it has none.
    ///
    /// # Errors
    /// A file that is unreadable or damaged, or that has fields of a later release.
    pub fn load(folder: &Folder) -> anyhow::Result<Option<Self>> {
        let file = folder.state();
        let business = folder::read(&file)?.map(|text| serde_json::from_str::<Self>(&text)).transpose();
        business.with_context(|| format!("{} is damaged, or from a later release", file.display()))
    }

    /// Stores the business atomically.
    ///
    /// # Errors
    /// The file can't be written.
    pub fn save(&self, folder: &Folder) -> anyhow::Result<()> {
        folder::write(&folder.state(), &serde_json::to_string_pretty(self)?)
    }

    /// The legal entity of a site.
    #[must_use]
    pub fn entity_of<'a>(&'a self, site: &'a Site) -> &'a str {
        if site.legal_entity.is_empty() { &self.legal_entity } else { &site.legal_entity }
    }

    /// The company of a site, and its currency.
    #[must_use]
    pub fn company_of(&self, site: &Site) -> (&Company, &str) {
        match self.entities.iter().find(|entity| entity.id == site.legal_entity) {
            Some(entity) => (&entity.company, &entity.currency),
            None => (&self.company, &self.currency),
        }
    }

    /// Ports that the business holds on this machine, even while a service is down.
    #[must_use]
    pub fn ports(&self) -> Vec<u16> {
        let Machine { launcher_port, replica_ports, finance_port, desk_port, pages_port, .. } = &self.machine;
        let mut ports = vec![*launcher_port, *finance_port, *desk_port, *pages_port];
        ports.extend(replica_ports);
        ports.extend(self.fleet.ports());
        for site in &self.sites {
            if let Placement::Here { port, floor_port } = site.placement {
                ports.extend([port, floor_port]);
            }
        }
        ports
    }
}

/// Finds free ports that are not among `taken`.
///
/// # Errors
/// Too few ports are free.
pub fn free_ports<const N: usize>(taken: &[u16]) -> anyhow::Result<[u16; N]> {
    let mut free = ports::free(N + taken.len())?;
    free.retain(|port| !taken.contains(port));
    free.first_chunk().copied().context("too few ports are free")
}

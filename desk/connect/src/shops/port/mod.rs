//! The interface to shops, and its settings.
//!
//! A shop lists changed orders, shows an order with all updates from the network, accepts updates, and lets the desk set its stock levels.
//! An update may be resent after a crash or a lost answer. So [`Shop::order`] shows each update, by its name or its contents.

pub mod amazon;
mod catalog;
#[cfg(test)]
pub(super) mod fake;
#[cfg(test)]
mod fake_products;
mod inventory;
pub mod marketplace;
mod medusa;
#[cfg(test)]
mod product_tests;
pub mod setup;
pub mod shopify;
#[cfg(test)]
pub(super) mod tests;
pub mod woocommerce;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use desk_orders::orders::shop_sync::tables::Changed;
use kit::http::{Client, FetchError, Proxy, Reach, TrustError, is_secured};
use kit::web::SiteDirectory;
use serde::Deserialize;
use stockmesh_desk_core::set_aside::Rule;
use stockmesh_desk_core::shops::{InShop, News};
use stockmesh_formats::orders::{Paid, Person, ShopTax};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Currency, NodeId, OrderId, Reason, Reject};

pub use catalog::{CatalogSettings, ListedVariant, Listing};
pub use inventory::{Inventory, LevelOutcome, LocatedLevel};
use marketplace::{Marketplace, MarketplaceOrder};
use medusa::Medusa;
use setup::Setup;
use shopify::Shopify;
use woocommerce::WooCommerce;

/// Maximum length of a shop's name, which is also its channel unless the settings name another.
pub const MAX_NAME: usize = 32;
/// Characters of a shop's words that are kept.
const MAX_TEXT: usize = 300;
/// Stands for the whole network in `locations`.
pub const NETWORK: &str = "*";
/// Orders that [`Shop::newest`] lists.
const NEWEST: usize = 5;
/// A shop's times may have whole seconds, so a second change may not show. An order is read once more when its last change is this old.
const SETTLED_MS: i64 = 5_000;

/// The mark of a change whose time has whole seconds.
fn mark(text: &str, changed_ms: i64) -> String {
    format!("{text}{}", if now_ms() - changed_ms < SETTLED_MS { " fresh" } else { "" })
}

/// Words of a customer, on one line.
fn written(text: &str) -> String {
    let words = text.split(|letter: char| letter.is_whitespace() || letter.is_control());
    words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
}

/// The beginning of a shop's message, on one line.
fn excerpt(text: &str) -> String {
    written(text).chars().take(MAX_TEXT).collect()
}

/// An amount that a customer pays for goods or for delivery, minor units, with its taxes in it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Amount {
    /// Before the discount.
    pub full_minor: i64,
    /// After it.
    pub paid_minor: i64,
    pub taxes: Vec<ShopTax>,
}

/// Goods of an order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Goods {
    /// The shop's id of the line.
    pub id: String,
    /// Item, as the shop's SKU; may be empty.
    pub item: String,
    /// Name in the shop.
    pub name: String,
    /// Units.
    pub quantity: i64,
    /// Their price.
    pub amount: Amount,
}

/// Whether the network should ship an order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum State {
    /// It is to be shipped.
    Open,
    /// It is not paid yet, or the shop holds it back.
    Unpaid,
    /// Finished: cancelled, refunded, or shipped by the shop itself.
    Over,
    /// The network can't represent the order as the shop has it; holds the reason.
    Wrong(String),
}

/// An order as a customer placed it in a shop.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Placed {
    /// The shop's number of the order, for people.
    pub number: String,
    pub state: State,
    /// When it was placed, milliseconds since 1970-01-01T00:00:00Z.
    pub placed_ms: i64,
    pub currency: Currency,
    /// When it is paid.
    pub paid: Paid,
    pub customer: Person,
    pub recipient: Person,
    pub goods: Vec<Goods>,
    pub delivery: Amount,
    /// Other charges, such as for gift wrap or for cash on delivery.
    pub fees: Amount,
    /// Name of the delivery method that the customer chose; may be empty.
    pub service: String,
    /// Site where the customer picks the order up; empty: it is shipped.
    pub pickup_site: String,
    /// Reservation that keeps its units; empty: none.
    pub reservation_id: String,
    /// Codes of the shop's own discounts.
    pub codes: BTreeSet<String>,
    /// The customer's note at checkout; may be empty.
    pub note: String,
    /// The shop's ids of orders that replace returned goods of this one. No list of changes has them.
    pub exchanges: Vec<String>,
    /// `None`: the shop is the business's own.
    pub marketplace: Option<MarketplaceOrder>,
}

/// Stock of an item as a shop has it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Level {
    /// Item, as the shop's SKU.
    pub item: String,
    /// The shop's id of it.
    pub id: String,
    /// The shop's stock level; `None`: it has none yet.
    pub stocked: Option<i64>,
    /// The part of that level that the shop's open orders hold.
    pub reserved: i64,
}

/// Failure of a query or an update.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ShopError {
    /// The shop refuses, for this reason. Other orders continue.
    Refused(String),
    /// The shop does not answer, or rejects this desk.
    Silent(String),
}

impl ShopError {
    /// Without an answer.
    pub fn silent(why: impl std::fmt::Display) -> Self {
        Self::Silent(why.to_string())
    }
}

impl From<FetchError> for ShopError {
    fn from(error: FetchError) -> Self {
        match error {
            FetchError::OutOfReach(host) | FetchError::Private(host) => Self::Silent(format!(
                "{host} is no public address with https: to allow it, name it in private_hosts under [webhooks] in the \
                 desk's settings"
            )),
            other => Self::silent(other),
        }
    }
}

#[tonic::async_trait]
pub trait Shop: Send + Sync {
    /// Orders that changed since a time (milliseconds since 1970-01-01T00:00:00Z), the earliest first, skipping the first `skip`. Also returns
    /// whether there are more.
    async fn changed(&self, since_ms: i64, skip: usize) -> Result<(Vec<Changed>, bool), ShopError>;

    /// A few of the latest orders, the newest first, each with the time at which it was placed. They are found without the filter of
    /// [`Shop::changed`], so they show whether that misses orders.
    async fn newest(&self) -> Result<Vec<Changed>, ShopError>;

    /// An order, with the updates that the shop has received for it; `None`: there is no such order.
    async fn order(&self, id: &str) -> Result<Option<(Placed, InShop)>, ShopError>;

    /// Sends the shop an update of an order, which was decided on `seen`. The shop may skip it if the order has changed since.
    async fn tell(&self, id: &str, seen: &InShop, news: &News) -> Result<(), ShopError>;

    /// A reason why the connection will stop working, such as the end of its API's version.
    fn warning(&self, _now_ms: i64) -> Option<String> {
        None
    }

    /// The stock of a shop that can't ask at checkout. Such a shop has no [`Level`]s.
    fn inventory(&self) -> Option<&dyn Inventory> {
        None
    }

    /// `None`: the shop is the business's own.
    fn marketplace(&self) -> Option<&dyn Marketplace> {
        None
    }

    /// Stock of these items, as far as the shop sells them.
    async fn levels(&self, _items: &[String]) -> Result<Vec<Level>, ShopError> {
        Ok(Vec::new())
    }

    /// Stock of all items, without the first `skip` of them, and whether there are more.
    async fn all_levels(&self, _skip: usize) -> Result<(Vec<Level>, bool), ShopError> {
        Ok((Vec::new(), false))
    }

    /// Sets the shop's stock levels. Each level is passed as it was read, with its new number of units. Returns the outcome of each; a shop that
    /// takes all or none returns none.
    async fn put_levels(&self, _levels: &[(Level, i64)]) -> Result<Vec<LevelOutcome>, ShopError> {
        Ok(Vec::new())
    }

    /// Creates or updates a product with its prices. SKUs that the shop has are matched, and nothing is deleted. Safe to repeat.
    async fn put_product(&self, listing: &Listing, settings: &CatalogSettings) -> Result<(), ShopError>;

    /// Whether a reservation was made by the shop, which reserves units while a customer pays.
    fn made(&self, reservation_id: &str) -> bool;
}

/// Supported shop platforms.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    /// Medusa, version 2.
    Medusa,
    #[default]
    Shopify,
    /// It needs stored matches, so it can't be in the settings file.
    #[serde(skip)]
    WooCommerce,
    /// Likewise.
    #[serde(skip)]
    Amazon,
}

impl Kind {
    pub const ALL: [Self; 4] = [Self::Shopify, Self::WooCommerce, Self::Medusa, Self::Amazon];

    pub fn name(self) -> &'static str {
        match self {
            Self::Medusa => "Medusa",
            Self::Shopify => "Shopify",
            Self::WooCommerce => "WooCommerce",
            Self::Amazon => "Amazon",
        }
    }

    pub fn word(self) -> String {
        self.name().to_lowercase()
    }

    pub fn from_word(word: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.word() == word)
    }
}

/// Settings: `[shops.NAME]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Settings {
    /// Program that runs the shop.
    pub kind: Kind,
    /// Address of its API.
    pub url: String,
    /// File with the secret key of its API. Shopify: the client secret, or without `client_id` an access token.
    pub key: PathBuf,
    /// Shopify: client id of the shop's app.
    #[serde(default)]
    pub client_id: Option<String>,
    /// Shopify: sites, or [`NETWORK`], by the ids of locations. The shop itself supplies the goods of other locations.
    #[serde(default)]
    pub locations: BTreeMap<String, String>,
    /// Shopify: the scarce units that are reserved for it.
    #[serde(default)]
    pub set_aside: Rule,
    /// A stored shop's variants. None: SKUs are item numbers.
    #[serde(skip)]
    pub matches: Option<super::matches::Matches>,
    /// A stored shop's first start. Earlier orders are not the network's.
    #[serde(skip)]
    pub started_ms: i64,
    /// A stored shop's address was typed into a page, so it must be public, or one of these hosts.
    #[serde(skip)]
    pub private_hosts: Option<BTreeSet<String>>,
    /// WooCommerce: its plugin reserves at checkout.
    #[serde(skip)]
    pub reserves_at_checkout: bool,
    /// Its orders need no approval of their prices, even if the price list is binding.
    #[serde(default)]
    pub own_prices: bool,
    /// WooCommerce: signs its webhooks and the requests of its plugin.
    #[serde(skip)]
    pub hook_secret: String,
    /// WooCommerce: its pickups name sites.
    #[serde(skip)]
    pub site_directory: SiteDirectory,
    /// Shopify: takes test orders like real ones.
    #[serde(default)]
    pub test_orders: bool,
    /// Pause between two polls for changed orders. None: 1 for Medusa, 5 for Shopify, 15 for WooCommerce.
    #[serde(default)]
    pub poll_seconds: Option<u32>,
    /// Sales channel of its orders. None: the name of the shop.
    #[serde(default)]
    pub channel: Option<String>,
    /// Prefix of order numbers in the network. None: the shop's name in capitals, and a hyphen.
    #[serde(default)]
    pub prefix: Option<String>,
    /// The shop's id of the stock location to update. None: the shop has only one location.
    #[serde(default)]
    pub location: Option<String>,
    /// The network's services, by the shop's names of delivery methods: `Express = "next-day"`. Other methods may use any service.
    #[serde(default)]
    pub services: BTreeMap<String, String>,
    /// Accepted CAs of the shop's certificate (PEM). None: the CAs that this machine trusts.
    #[serde(default)]
    pub ca: Option<PathBuf>,
    /// HTTP proxy for requests to the shop. None: they go directly.
    #[serde(default)]
    pub proxy: Option<Proxy>,
    /// Sends the shop products and prices. None: it keeps its own.
    #[serde(default)]
    pub catalog: Option<CatalogSettings>,
}

impl Settings {
    /// The defaults of a Shopify shop whose key is in no file.
    pub fn shopify(url: &str) -> Self {
        Self {
            kind: Kind::Shopify,
            url: url.to_owned(),
            key: PathBuf::new(),
            client_id: None,
            locations: BTreeMap::new(),
            set_aside: Rule::default(),
            matches: None,
            started_ms: 0,
            private_hosts: None,
            reserves_at_checkout: false,
            own_prices: false,
            hook_secret: String::new(),
            site_directory: SiteDirectory::default(),
            test_orders: false,
            poll_seconds: None,
            channel: None,
            prefix: None,
            location: None,
            services: BTreeMap::new(),
            ca: None,
            proxy: None,
            catalog: None,
        }
    }

    /// Checks the rules that the types can't express.
    ///
    /// # Errors
    /// A name that orders can't have, an address without HTTPS.
    pub fn check(&self, name: &str) -> Result<(), Reject> {
        let is_channel = |text: &str| {
            let is_plain = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
            (1..=MAX_NAME).contains(&text.len()) && text.bytes().all(is_plain)
        };
        for (field, text) in [("", name), ("channel", self.channel(name))] {
            if !is_channel(text) {
                let message = format!("{text:?} is no name of a channel: it has 1 to {MAX_NAME} of a-z, 0-9 and -");
                return Err(Reject::new(Reason::InvalidValue, message).field(field));
            }
        }
        OrderId::new(&format!("{}1", self.prefix(name))).map_err(|reject| reject.field("prefix"))?;
        if let Some(catalog) = &self.catalog {
            Currency::entered(&catalog.currency).map_err(|reject| reject.field("catalog.currency"))?;
        }
        if self.private_hosts.is_none() && !is_secured(&self.url) {
            let message = format!("{:?} is no address with https", self.url);
            return Err(Reject::new(Reason::InvalidValue, message).field("url"));
        }
        self.set_aside.check().map_err(|reject| reject.within("set_aside"))?;
        let invalid = |field: &str, message: &str| Err(Reject::new(Reason::InvalidValue, message).field(field));
        if self.poll_seconds.is_some_and(|seconds| !(1..=300).contains(&seconds)) {
            return invalid("poll_seconds", "the pause between polls is 1 to 300 seconds");
        }
        for (id, site) in &self.locations {
            if shopify::number(id).parse::<u64>().is_err() {
                return invalid("locations", &format!("{id:?} is no number of a location"));
            } else if site != NETWORK {
                NodeId::new(site).map_err(|reject| reject.field("locations"))?;
            }
        }
        match self.kind {
            Kind::Medusa if self.client_id.is_some() || !self.locations.is_empty() || self.test_orders => {
                invalid("kind", "client_id, locations and test_orders are settings of Shopify shops")
            }
            Kind::Shopify if self.location.is_some() => invalid("location", "a Shopify shop has `locations` instead"),
            Kind::Shopify if self.locations.is_empty() => {
                invalid("locations", "map at least one location to a site or to the whole network")
            }
            _ if self.sites().values().collect::<BTreeSet<_>>().len() < self.locations.len() => {
                invalid("locations", "a site, or the network, can have only one location: its stock would show twice")
            }
            _ => Ok(()),
        }
    }

    /// The mapped locations of a Shopify shop.
    pub fn sites(&self) -> shopify::Sites {
        let site = |site: &String| (site != NETWORK).then(|| site.clone());
        self.locations.iter().map(|(id, to)| (shopify::gid("Location", id), site(to))).collect()
    }

    /// The pause between two polls.
    pub fn poll_interval(&self) -> Duration {
        let usual = match self.kind {
            Kind::Medusa => 1,
            // Amazon's adapter paces its searches by itself.
            Kind::Shopify | Kind::Amazon => 5,
            // Each request starts all of WordPress.
            Kind::WooCommerce => 15,
        };
        Duration::from_secs(self.poll_seconds.unwrap_or(usual).into())
    }

    /// The base address of the shop's API, and a client for it.
    fn client(&self) -> Result<(String, Client), TrustError> {
        let (ca, proxy) = (self.ca.as_deref(), self.proxy.clone());
        match self.private_hosts.clone() {
            Some(hosts) => Ok((self.url.clone(), Client::new(Reach::Public(hosts), ca, proxy))),
            None => Client::for_server(&self.url, &[], ca, proxy),
        }
    }

    /// The sales channel.
    pub fn channel<'a>(&'a self, name: &'a str) -> &'a str {
        self.channel.as_deref().unwrap_or(name)
    }

    /// The prefix of order numbers.
    pub fn prefix(&self, name: &str) -> String {
        self.prefix.clone().unwrap_or_else(|| format!("{}-", name.to_uppercase()))
    }
}

/// Failure to set a shop up.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// The file of its key can't be read.
    #[error("shops.{name}: {path}: {error}")]
    File {
        /// Shop.
        name: String,
        /// File.
        path: PathBuf,
        /// The system's error.
        error: std::io::Error,
    },
    /// TLS can't be set up.
    #[error("the certificate of shop {name} can't be checked: {error}")]
    Trust {
        /// Shop.
        name: String,
        error: TrustError,
    },
    #[error("shop {0} is connected on the Connections page, not in the settings")]
    NotStored(String),
}

/// Sets a shop of the settings file up.
pub fn open(name: &str, settings: &Settings) -> Result<Arc<dyn Shop>, OpenError> {
    let unread = |error| OpenError::File { name: name.to_owned(), path: settings.key.clone(), error };
    let key = std::fs::read_to_string(&settings.key).map_err(unread)?;
    Ok(open_with_key(name, settings, key.trim())?)
}

/// Like [`open`], with a key that is in no file.
pub fn open_with_key(name: &str, settings: &Settings, key: &str) -> Result<Arc<dyn Setup>, OpenError> {
    let untrusted = |error| OpenError::Trust { name: name.to_owned(), error };
    Ok(match (settings.kind, settings.matches.clone()) {
        (Kind::Medusa, _) => Arc::new(Medusa::open(settings, key).map_err(untrusted)?),
        (Kind::Shopify, _) => Arc::new(Shopify::open(settings, key).map_err(untrusted)?),
        (Kind::WooCommerce, Some(matches)) => Arc::new(WooCommerce::open(settings, key, matches).map_err(untrusted)?),
        (Kind::WooCommerce, None) | (Kind::Amazon, _) => return Err(OpenError::NotStored(name.to_owned())),
    })
}

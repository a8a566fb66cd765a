//! Shops that are stored in the database instead of the settings file, with their sealed credentials.
//!
//! Must not know: how a shop is checked and started, which is in `shops::setup`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use desk_base::webhooks;
use kit::Desk;
use kit::http::{Proxy, is_secured};
use kit::keys::{Keys, hex};
use kit::store::{Connection, StoreError, columns, from_row, params, to_json};
use prost::Message;
use serde::{Deserialize, Serialize};
use stockmesh_desk_core::set_aside::Rule;
use stockmesh_office_proto::v1::{ShopifyLocation, ShopifySetAside, ShopifySettings};
use stockmesh_types::{Reason, Reject};

use super::ShopConnection;
use super::matches::Matches;
use super::port::amazon::{self, Amazon};
use super::port::setup::{Profile, Setup};
use super::port::{self, CatalogSettings, Kind, NETWORK, Settings};

pub const MIGRATION: &str = "
CREATE TABLE shop_account (
    name TEXT PRIMARY KEY,
    domain TEXT NOT NULL UNIQUE,
    state TEXT NOT NULL,
    revision INTEGER NOT NULL,
    secrets BLOB NOT NULL,
    saved BLOB NOT NULL,               -- stockmesh.office.v1.ShopifySettings
    in_force BLOB NOT NULL,            -- the same
    retired BLOB NOT NULL,             -- the same
    started_ms INTEGER NOT NULL,
    profile TEXT NOT NULL,             -- JSON
    status TEXT NOT NULL               -- JSON
) STRICT, WITHOUT ROWID;
";

pub const PLATFORM_MIGRATION: &str = "ALTER TABLE shop_account ADD COLUMN platform TEXT NOT NULL DEFAULT 'shopify';";

const SALT: &[u8] = b"credentials of shops";

/// The table `[shopify]` of the settings file. Its name is older than the other platforms, for which it holds too.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ShopifyConfig {
    /// Address at which shops reach the desk's pages. None: that of `[channels]`.
    pub url: Option<String>,
    pub proxy: Option<Proxy>,
    pub poll_seconds: Option<u32>,
    /// A test double on this machine, which gets all calls instead of Shopify.
    pub redirect: Option<String>,
}

impl ShopifyConfig {
    pub fn check(&self) -> Result<(), Reject> {
        let (field, message) = if self.url.as_deref().is_some_and(|url| !is_secured(url)) {
            ("url", "the address needs https")
        } else if self.redirect.as_deref().is_some_and(|url| !url.starts_with("http://") || !is_secured(url)) {
            ("redirect", "calls can be redirected only to this machine, such as http://127.0.0.1:9000")
        } else if self.poll_seconds.is_some_and(|seconds| !(1..=300).contains(&seconds)) {
            ("poll_seconds", "the pause between polls is 1 to 300 seconds")
        } else {
            return Ok(());
        };
        Err(Reject::new(Reason::InvalidValue, message).field(field))
    }
}

/// Credentials of a shop's app. No `Debug`, so that they can't be logged.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Secrets {
    /// WooCommerce: the consumer key. Medusa has none.
    pub client_id: String,
    pub client_secret: String,
    /// Empty: tokens are fetched with the client id.
    pub access_token: String,
    /// The secret that this one replaced, and the end of its use. Shopify signs webhooks with it until it is revoked.
    pub replaced: Option<(String, i64)>,
    /// Amazon: buys access tokens.
    pub refresh_token: String,
    /// Amazon: the last day of the client secret.
    pub expiry_date: String,
}

impl Secrets {
    pub fn seal(&self, keys: &Keys, domain: &str) -> Result<Vec<u8>, Reject> {
        let sealed = keys.seal(SALT, domain, serde_json::json!(self).to_string().as_bytes());
        sealed.map_err(|error| Reject::new(Reason::NoAnswer, error.to_string()))
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Phase {
    #[default]
    Draft,
    Active,
    Paused,
    Disconnecting,
    /// The row stays, so that the shop's orders keep their name and prefix if it comes back.
    Disconnected,
}

impl Phase {
    pub fn word(self) -> String {
        format!("{self:?}").to_lowercase()
    }

    fn from_word(word: &str) -> Option<Self> {
        let all = [Self::Draft, Self::Active, Self::Paused, Self::Disconnecting, Self::Disconnected];
        all.into_iter().find(|phase| phase.word() == word)
    }

    pub fn is_started(self) -> bool {
        matches!(self, Self::Active | Self::Paused)
    }
}

/// Results of background work. Times are 0 for never.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct AccountStatus {
    /// Why the last check failed.
    pub trouble: String,
    /// Why webhooks could not be subscribed to.
    pub webhook_trouble: String,
    /// Why the check could read no order.
    pub order_trouble: String,
    /// Number of the order that it read with its address.
    pub checked_order: String,
    /// Why the shop's checkout can't reserve.
    pub checkout_trouble: String,
    pub webhook_ms: i64,
    pub uninstalled_ms: i64,
    pub scanned_ms: i64,
    /// The revision whose preview is complete.
    pub previewed: u64,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Account {
    pub name: String,
    pub platform: Kind,
    /// Shopify: a host. Amazon: region and seller. Other platforms: an address.
    pub domain: String,
    pub state: Phase,
    pub revision: u64,
    pub secrets: Vec<u8>,
    /// Settings wait here for their preview, while the shop runs on with those in force.
    pub saved: ShopifySettings,
    pub in_force: ShopifySettings,
    /// Earlier settings whose set-aside stock is yet to be released; without locations: none. No task runs until then.
    pub retired: ShopifySettings,
    pub started_ms: i64,
    pub profile: Profile,
    pub status: AccountStatus,
}

from_row! { |row| Account {
    name, domain, revision, secrets, started_ms, state: row.parse("state", Phase::from_word)?,
    platform: row.parse("platform", Kind::from_word)?,
    saved: row.message("saved")?, in_force: row.message("in_force")?, retired: row.message("retired")?,
    profile: row.json("profile")?, status: row.json("status")?,
} }

pub fn all(connection: &Connection) -> Result<Vec<Account>, StoreError> {
    connection.all("SELECT * FROM shop_account ORDER BY name", params![])
}

pub fn get(connection: &Connection, name: &str) -> Result<Option<Account>, StoreError> {
    connection.optional("SELECT * FROM shop_account WHERE name = ?1", params![name])
}

impl Account {
    pub fn put(&self, connection: &Connection) -> Result<(), StoreError> {
        let Self {
            name,
            platform,
            domain,
            state,
            revision,
            secrets,
            saved,
            in_force,
            retired,
            started_ms,
            profile,
            status,
        } = self;
        let row = columns! {
            name, platform: platform.word(), domain, state: state.word(), revision, secrets, saved: saved.encode_to_vec(),
            in_force: in_force.encode_to_vec(), retired: retired.encode_to_vec(), started_ms,
            profile: to_json(profile)?, status: to_json(status)?,
        };
        connection.upsert("shop_account", &["name"], row)
    }

    pub fn open_secrets(&self, keys: &Keys) -> Result<Secrets, Reject> {
        let secrets =
            keys.open_sealed(SALT, &self.domain, &self.secrets).and_then(|text| serde_json::from_slice(&text).ok());
        secrets.ok_or_else(|| Reject::new(Reason::InvalidValue, "the stored credentials can't be read: replace them"))
    }

    /// The port's form of the saved settings, or of those in force.
    pub fn settings(&self, chosen: &ShopifySettings) -> Settings {
        let site = |one: &ShopifyLocation| if one.network { NETWORK.to_owned() } else { one.site.clone() };
        let ShopifySetAside { threshold, share_percent, last_unit, max_units } = chosen.set_aside.unwrap_or_default();
        let currency = self.profile.currency_code.clone();
        let settings = Settings {
            channel: Some(chosen.channel.clone()),
            prefix: Some(chosen.prefix.clone()),
            locations: chosen.locations.iter().map(|one| (one.id.clone(), site(one))).collect(),
            services: chosen.services.iter().map(|rate| (rate.name.clone(), rate.service.clone())).collect(),
            test_orders: chosen.test_orders,
            own_prices: chosen.own_prices,
            catalog: chosen.send_products.then_some(CatalogSettings {
                currency,
                sales_channel: None,
                shipping_profile: None,
            }),
            set_aside: Rule { threshold, share_percent, last_unit, max_units },
            started_ms: self.started_ms,
            ..Settings::shopify(&format!("https://{}", self.domain))
        };
        if self.platform == Kind::Shopify {
            return settings;
        }
        Settings {
            kind: self.platform,
            url: self.domain.clone(),
            private_hosts: Some(BTreeSet::new()),
            locations: BTreeMap::new(),
            location: chosen.locations.first().map(|one| one.id.clone()),
            reserves_at_checkout: chosen.reserves_at_checkout,
            ..settings
        }
    }

    /// The domain as people read it.
    pub fn address(&self) -> String {
        if self.platform == Kind::Amazon { amazon::address_in_words(&self.domain) } else { self.domain.clone() }
    }

    /// Signs WooCommerce's webhooks and the requests of its plugin.
    pub fn hook_secret(&self, keys: &Keys) -> String {
        hex(&keys.word(&format!("webhooks of shop {}", self.domain)))
    }

    pub fn matches(&self, desk: &Desk) -> Matches {
        Matches { shop: self.name.clone(), readers: desk.readers.clone(), writer: desk.writer.clone() }
    }

    /// Makes the shop's client, and a link that uses it. Sends nothing.
    pub fn open(&self, desk: &Desk, chosen: &ShopifySettings) -> Result<(Arc<dyn Setup>, ShopConnection), Reject> {
        let secrets = self.open_secrets(&desk.keys)?;
        let ShopifyConfig { proxy, poll_seconds, redirect, .. } = desk.config.get::<ShopifyConfig>().clone();
        let unopened = |error: &dyn std::error::Error| Reject::new(Reason::NoAnswer, error.to_string());
        if self.platform == Kind::Amazon {
            let shop = Arc::new(Amazon::open(desk, self, chosen, secrets).map_err(|error| unopened(&error))?);
            let settings = Settings { poll_seconds, ..self.settings(chosen) };
            return Ok((shop.clone(), ShopConnection::new(&self.name, &settings, shop)));
        }
        let Secrets { client_id, client_secret, access_token, .. } = secrets;
        let (client_id, key) =
            if access_token.is_empty() { (Some(client_id), client_secret) } else { (None, access_token) };
        let mut settings = Settings {
            client_id: client_id.filter(|_| self.platform != Kind::Medusa),
            proxy,
            poll_seconds,
            // Medusa's module reserves by SKU, so its SKUs must be item numbers.
            matches: (self.platform != Kind::Medusa).then(|| self.matches(desk)),
            hook_secret: self.hook_secret(&desk.keys),
            site_directory: desk.sites.clone(),
            ..self.settings(chosen)
        };
        if self.platform != Kind::Shopify {
            let webhooks::Settings { private_hosts, ca, .. } = desk.config.get::<webhooks::Settings>().clone();
            (settings.private_hosts, settings.ca) = (Some(private_hosts), ca);
        } else if let Some(url) = redirect {
            (settings.url, settings.proxy) = (url, None);
        }
        let shop = port::open_with_key(&self.name, &settings, &key).map_err(|error| unopened(&error))?;
        Ok((Arc::clone(&shop), ShopConnection::new(&self.name, &settings, shop)))
    }
}

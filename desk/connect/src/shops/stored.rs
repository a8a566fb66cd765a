//! Shops that are stored in the database instead of the settings file, with their sealed credentials.
//!
//! Must not know: how a shop is checked and started, which is in `shops::setup`.

use std::sync::Arc;

use kit::Desk;
use kit::http::{Proxy, is_secured};
use kit::keys::Keys;
use kit::store::{Connection, StoreError, columns, from_row, params, to_json};
use prost::Message;
use serde::{Deserialize, Serialize};
use stockmesh_desk_core::set_aside::Rule;
use stockmesh_office_proto::v1::{ShopifyLocation, ShopifySetAside, ShopifySettings};
use stockmesh_types::{Reason, Reject};

use super::ShopConnection;
use super::matches::Matches;
use super::port::shopify::Shopify;
use super::port::shopify::setup::Profile;
use super::port::{CatalogSettings, NETWORK, Settings};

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

const SALT: &[u8] = b"credentials of shops";

/// The table `[shopify]` of the settings file.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ShopifyConfig {
    /// Address at which Shopify reaches the desk's pages. None: that of `[channels]`.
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
#[derive(Serialize, Deserialize)]
pub struct Secrets {
    pub client_id: String,
    pub client_secret: String,
    /// Empty: tokens are fetched with the client id.
    pub access_token: String,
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
    pub webhook_ms: i64,
    pub uninstalled_ms: i64,
    pub scanned_ms: i64,
    /// The revision whose preview is complete.
    pub previewed: u64,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Account {
    pub name: String,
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
        let Self { name, domain, state, revision, secrets, saved, in_force, retired, started_ms, profile, status } =
            self;
        let row = columns! {
            name, domain, state: state.word(), revision, secrets, saved: saved.encode_to_vec(),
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
        Settings {
            channel: Some(chosen.channel.clone()),
            prefix: Some(chosen.prefix.clone()),
            locations: chosen.locations.iter().map(|one| (one.id.clone(), site(one))).collect(),
            services: chosen.services.iter().map(|rate| (rate.name.clone(), rate.service.clone())).collect(),
            test_orders: chosen.test_orders,
            catalog: chosen.send_products.then_some(CatalogSettings {
                currency,
                sales_channel: None,
                shipping_profile: None,
            }),
            set_aside: Rule { threshold, share_percent, last_unit, max_units },
            started_ms: self.started_ms,
            ..Settings::shopify(&format!("https://{}", self.domain))
        }
    }

    pub fn matches(&self, desk: &Desk) -> Matches {
        Matches { shop: self.name.clone(), readers: desk.readers.clone(), writer: desk.writer.clone() }
    }

    /// Makes the shop's client, and a link that uses it. Sends nothing.
    pub fn open(&self, desk: &Desk, chosen: &ShopifySettings) -> Result<(Arc<Shopify>, ShopConnection), Reject> {
        let Secrets { client_id, client_secret, access_token } = self.open_secrets(&desk.keys)?;
        let (client_id, key) =
            if access_token.is_empty() { (Some(client_id), client_secret) } else { (None, access_token) };
        let ShopifyConfig { proxy, poll_seconds, redirect, .. } = desk.config.get::<ShopifyConfig>().clone();
        let mut settings =
            Settings { client_id, proxy, poll_seconds, matches: Some(self.matches(desk)), ..self.settings(chosen) };
        if let Some(url) = redirect {
            (settings.url, settings.proxy) = (url, None);
        }
        let shop = Shopify::open(&settings, &key).map_err(|error| Reject::new(Reason::NoAnswer, error.to_string()))?;
        let shop = Arc::new(shop);
        Ok((Arc::clone(&shop), ShopConnection::new(&self.name, &settings, shop)))
    }
}

//! Settings of a desk: a TOML file, which flags override.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;

use serde::Deserialize;
use stockmesh_service::TlsFiles;
use stockmesh_service::access::provider::claims::roles_by_value;
use stockmesh_service::access::provider::http::is_secured;
use stockmesh_service::access::provider::{usual_groups, usual_name};
use stockmesh_service::outbound::Proxy;
use stockmesh_types::{Group, NodeId, Reason, Reject};

/// The file.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// Name of this desk: the coordinator keeps its feed for `desk/<id>`.
    #[serde(default = "main_id")]
    pub id: String,
    /// Where gRPC listens, for services and for people with certificates.
    pub listen: SocketAddr,
    /// Where monitoring reads `GET /metrics`, plain HTTP. None: nowhere.
    #[serde(default)]
    pub metrics_listen: Option<SocketAddr>,
    /// Folder of the desk's file.
    pub data_dir: PathBuf,
    /// File of the key that encrypts personal data; created if missing. Backups don't contain it. None: `customers.key` in the data folder.
    #[serde(default)]
    pub customer_key: Option<PathBuf>,
    /// List of erased customers, which is applied again after a restore: keep it where no backup replaces it. None: `erased.txt` in the
    /// data folder. The list of revoked access stands beside it, with the ending `.access.txt`.
    #[serde(default)]
    pub erased: Option<PathBuf>,
    /// Coordinator group.
    #[serde(default = "first_group")]
    pub group: Group,
    /// Addresses of the coordinator's replicas.
    #[serde(default)]
    pub coordinator: Vec<String>,
    /// Addresses of finance, whose archive has the facts of nodes. None: stories contain only the coordinator's facts.
    #[serde(default)]
    pub finance: Vec<String>,
    /// Addresses of this desk's other machine. With an empty data folder, this machine starts as its copy, follows it, and becomes the desk
    /// by `take-over`. None: there is one machine.
    #[serde(default)]
    pub copy_of: Vec<String>,
    /// Pages and JSON. None: neither is served.
    #[serde(default)]
    pub pages: Option<Pages>,
    /// Payment provider. None: the desk takes no cards.
    #[serde(default)]
    pub payments: Option<crate::payments::provider::Settings>,
    /// Gift cards.
    #[serde(default)]
    pub gift_cards: crate::gift_cards::Settings,
    /// Mail to customers and staff. None: no mail is sent.
    #[serde(default)]
    pub mail: Option<crate::messages::Settings>,
    /// Carrier of parcels. None: nodes print labels of their own.
    #[serde(default)]
    pub shipping: Option<crate::shipping::carrier::Settings>,
    /// Connected shops, by name.
    #[serde(default)]
    pub shops: BTreeMap<String, crate::shops::port::Settings>,
    /// Endpoints of other systems that events are sent to.
    #[serde(default)]
    pub webhooks: crate::webhooks::Settings,
    /// Partners who exchange files.
    #[serde(default)]
    pub partners: crate::partners::Config,
    /// The price list.
    #[serde(default)]
    pub prices: crate::prices::Settings,
    /// Certificates of the service.
    #[serde(default)]
    pub tls: TlsFiles,
}

/// Pages for people, and JSON for their systems.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Pages {
    /// Where they are served: HTTPS; on loopback HTTP as well.
    pub listen: SocketAddr,
    /// Certificate that browsers trust (PEM), never one of the CA that signs services. None: HTTP, on loopback only.
    #[serde(default)]
    pub cert: Option<PathBuf>,
    /// Its key (PEM).
    #[serde(default)]
    pub key: Option<PathBuf>,
    /// Time zone of the times that pages show.
    #[serde(default = "utc")]
    pub time_zone: String,
    /// How pages write numbers, money and times: `en-GB`, `en-IE` or `en-US`.
    #[serde(default = "usual_locale")]
    pub locale: String,
    /// The company's identity provider. None: people sign in by password.
    #[serde(default)]
    pub provider: Option<Provider>,
}

/// An identity provider (OpenID Connect). People who sign in through it need no account at the desk.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Provider {
    /// Name on the button: "Sign in with Example Ltd".
    pub title: String,
    /// Address of the provider (issuer), exactly as its tokens name it.
    pub issuer: String,
    /// Client id of the desk at the provider.
    pub client_id: String,
    /// File with the client secret. None: the provider requires no secret.
    #[serde(default)]
    pub client_secret: Option<PathBuf>,
    /// Address of these pages for browsers. The provider sends browsers back to `/sign-in/done` below it.
    pub url: String,
    /// Scopes to request; `openid` must be among them.
    #[serde(default = "usual_scopes")]
    pub scopes: Vec<String>,
    /// Claim with the person's name for records: letters, digits and `. _ - @ + '`.
    #[serde(default = "usual_name")]
    pub name_claim: String,
    /// Claim whose values give roles.
    #[serde(default = "usual_groups")]
    pub role_claim: String,
    /// Roles by value: `leeds = ["store-manager@store-1"]`. A person without any may not sign in.
    pub roles: BTreeMap<String, Vec<String>>,
    /// Services verify the provider's tokens, using `identity_provider` in their settings. A person's token then accompanies each of their calls and
    /// decisions, and a session lasts as long as its token.
    #[serde(default)]
    pub passes_tokens: bool,
    /// Further hosts that serve the provider's keys or tokens. The desk dials only these and the host of `issuer`.
    #[serde(default)]
    pub hosts: Vec<String>,
    /// Accepted CAs of the provider's certificate (PEM). None: the CAs that this machine trusts.
    #[serde(default)]
    pub ca: Option<PathBuf>,
    /// HTTP proxy for requests to the provider. None: they go directly.
    #[serde(default)]
    pub proxy: Option<Proxy>,
}

fn usual_scopes() -> Vec<String> {
    ["openid", "profile", "email"].map(str::to_owned).into()
}

impl Provider {
    /// Checks addresses, scopes and roles.
    fn check(&self) -> Result<(), Reject> {
        for (field, address) in [("issuer", &self.issuer), ("url", &self.url)] {
            if !is_secured(address) {
                let message = format!("{address:?} is no address with https");
                return Err(Reject::new(Reason::InvalidValue, message).field(field));
            }
        }
        if !self.scopes.iter().any(|scope| scope == "openid") {
            return Err(Reject::new(Reason::MissingField, "openid is among the scopes").field("scopes"));
        }
        roles_by_value(&self.roles).map(drop)
    }
}

fn main_id() -> String {
    "main".to_owned()
}

fn first_group() -> Group {
    Group(1)
}

fn utc() -> String {
    "UTC".to_owned()
}

fn usual_locale() -> String {
    crate::web::locale::USUAL.to_owned()
}

impl Config {
    /// Checks the rules that the types can't express.
    ///
    /// # Errors
    /// An invalid name, plain HTTP pages beyond loopback, or an unknown time zone.
    pub fn check(&self) -> Result<(), Reject> {
        NodeId::new(&self.id).map_err(|reject| Reject { field: "id".to_owned(), ..reject })?;
        if self.group.0 == 0 {
            return Err(Reject::new(Reason::InvalidValue, "group is 0: groups are numbered from 1").field("group"));
        }
        self.prices.check().map_err(|reject| reject.within("prices"))?;
        crate::partners::check(&self.partners).map_err(|reject| reject.within("partners"))?;
        self.payments
            .as_ref()
            .map_or(Ok(()), |payments| payments.check().map_err(|reject| reject.within("payments")))?;
        self.mail.as_ref().map_or(Ok(()), |mail| mail.check().map_err(|reject| reject.within("mail")))?;
        self.shipping
            .as_ref()
            .map_or(Ok(()), |shipping| shipping.check().map_err(|reject| reject.within("shipping")))?;
        for (name, shop) in &self.shops {
            shop.check(name).map_err(|reject| reject.within(&format!("shops.{name}")))?;
        }
        let Some(pages) = &self.pages else { return Ok(()) };
        if let Some(provider) = &pages.provider {
            provider.check().map_err(|reject| reject.within("pages.provider"))?;
        }
        if pages.cert.is_some() != pages.key.is_some() {
            let message = "a certificate and its key go together: give both, or none";
            return Err(Reject::new(Reason::MissingField, message).field("pages.cert"));
        }
        if pages.cert.is_none() && !pages.listen.ip().is_loopback() {
            let message = format!("{} is not loopback: passwords need HTTPS there, so give cert and key", pages.listen);
            return Err(Reject::new(Reason::MissingField, message).field("pages.cert"));
        }
        crate::web::locale::check(&pages.locale).map_err(|reject| reject.field("pages.locale"))?;
        jiff::tz::TimeZone::get(&pages.time_zone).map_err(|error| {
            Reject::new(Reason::InvalidValue, format!("time_zone: {error}")).field("pages.time_zone")
        })?;
        Ok(())
    }

    /// The file of the key that personal data is encrypted with.
    #[must_use]
    pub fn customer_key(&self) -> PathBuf {
        self.customer_key.clone().unwrap_or_else(|| self.data_dir.join("customers.key"))
    }

    /// The list of erased customers.
    #[must_use]
    pub fn erased(&self) -> PathBuf {
        self.erased.clone().unwrap_or_else(|| self.data_dir.join("erased.txt"))
    }

    /// The list of revoked access, beside that of erased customers.
    #[must_use]
    pub fn revoked(&self) -> PathBuf {
        self.erased().with_extension("access.txt")
    }
}

/// Parses settings from a file's text.
#[cfg(test)]
pub(crate) fn config_of(text: &str) -> Config {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("desk.toml");
    std::fs::write(&path, text).unwrap();
    stockmesh_service::config::load_toml(&path).unwrap()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_never_cross_a_network_in_plain_text() {
        let config = |listen: &str, files: bool| {
            let files = if files { "cert = \"a.pem\"\nkey = \"b.pem\"" } else { "" };
            let text = format!("listen = \"127.0.0.1:1\"\ndata_dir = \"x\"\n[pages]\nlisten = \"{listen}\"\n{files}\n");
            config_of(&text).check()
        };
        config("127.0.0.1:7501", false).unwrap();
        config("0.0.0.0:7501", true).unwrap();
        assert_eq!(config("0.0.0.0:7501", false).unwrap_err().field, "pages.cert");
    }

    #[test]
    fn a_provider_is_reached_by_https_and_gives_roles_that_there_are() {
        let config = |issuer: &str, role: &str| {
            let text = format!(
                "listen = \"127.0.0.1:1\"\ndata_dir = \"x\"\n[pages]\nlisten = \"127.0.0.1:2\"\n[pages.provider]\ntitle = \"E\"\n\
                 issuer = \"{issuer}\"\nclient_id = \"desk\"\nurl = \"https://desk.example\"\n[pages.provider.roles]\nstaff = [\"{role}\"]\n"
            );
            config_of(&text).check().map_err(|reject| reject.field)
        };
        assert_eq!(config("https://login.example", "customer-service"), Ok(()));
        assert_eq!(config("http://login.example", "customer-service"), Err("pages.provider.issuer".to_owned()));
        assert_eq!(config("https://login.example", "chief"), Err("pages.provider.roles.staff".to_owned()));
    }
}

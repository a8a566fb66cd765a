//! Sign-in by the company's identity provider: OpenID Connect, authorization code flow with PKCE.
//!
//! ```text
//!   browser ── /sign-in/provider ──▶ desk: state, nonce and verifier, sealed in a cookie
//!      ├────── signs in ───────────▶ provider
//!      └────── /sign-in/done ──────▶ desk ── code, verifier ──▶ provider: a signed token ──▶ name, roles, session
//! ```
//!
//! Endpoints and keys come from the provider's discovery document. The flow is implemented here on hyper and ring, which are in use anyway:
//! OpenID Connect crates bring a second HTTP client and second implementations of the signatures.
//! Must not know: sessions, pages.

mod settings;
#[cfg(test)]
mod tests;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use axum::http::{Request, StatusCode, Uri, header};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use kit::Desk;
use kit::http::{Client, TrustError};
use kit::keys::{KeyError, Keys, hex, random};
use kit::web::request::{encoded, query};
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};
use stockmesh_service::access::provider::claims::{Expected, Mapping, check, end_s, person, roles_by_value};
use stockmesh_service::access::provider::discovery::{Endpoints, client, look, read, unread};
use stockmesh_service::access::provider::token::{self, KeySet, TokenError, verified};
use stockmesh_service::access::secret::same;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Reason, Reject, RoleGrant};
use tokio::sync::Mutex;

pub use settings::Settings;

/// Longest duration of a sign-in, seconds.
pub(crate) const FLOW_S: i64 = 600;
/// Path to which the provider sends browsers back.
pub(crate) const DONE: &str = "/sign-in/done";
/// Maximum length of a token that accompanies calls. A call's headers are limited to 16 KiB.
const MAX_TOKEN: usize = 8_000;
/// Longest age of endpoints and keys.
const FRESH: Duration = Duration::from_secs(3_600);
/// Shortest time between two requests for endpoints and keys, after a failure or for an unknown key.
const AGAIN: Duration = Duration::from_secs(10);
/// Salt and subject for sealing flows, which belong to no person yet.
const FLOWS: (&[u8], &str) = (b"sign-in", "flow");

/// Failure to set up the provider.
#[derive(Debug, thiserror::Error)]
pub enum ProviderError {
    /// A setting is wrong.
    #[error("pages.provider: {0}")]
    Settings(Reject),
    /// The file of the client secret can't be read.
    #[error("{path}: {error}")]
    Secret {
        /// File.
        path: PathBuf,
        /// The system's error.
        error: std::io::Error,
    },
    /// TLS can't be set up.
    #[error("the provider's certificate can't be checked: {0}")]
    Trust(#[from] TrustError),
}

struct Discovery {
    endpoints: Endpoints,
    keys: KeySet,
    since: Instant,
}

/// Endpoints and keys in use, and the last failure to fetch them.
#[derive(Default)]
struct Looked {
    known: Option<Discovery>,
    failed: Option<(Instant, Reject)>,
}

/// State of an open sign-in, sealed in a cookie of the browser.
#[derive(Deserialize, Serialize)]
struct Flow {
    state: String,
    nonce: String,
    verifier: String,
    then: String,
    begun_ms: i64,
}

/// Start of a sign-in.
pub struct Begun {
    /// Address at the provider to which the browser is sent.
    pub address: String,
    /// Value of the cookie with the sealed state.
    pub cookie: String,
}

/// A person whom the provider vouches for.
pub struct Vouched {
    pub name: String,
    /// Roles by the settings.
    pub roles: Vec<RoleGrant>,
    /// The page that the person had asked for.
    pub then: String,
    /// The signed token, if it accompanies calls, and its expiry, milliseconds since 1970-01-01T00:00:00Z.
    pub token: Option<(String, i64)>,
}

pub struct Provider {
    settings: Settings,
    mapping: Mapping,
    secret: Option<String>,
    client: Client,
    looked: Mutex<Looked>,
}

fn refused(message: impl Into<String>) -> Reject {
    Reject::new(Reason::SignInRefused, message)
}

fn no_random(error: &KeyError) -> Reject {
    Reject::new(Reason::Overloaded, error.to_string())
}

impl Provider {
    /// The desk's identity provider, if its settings name one.
    pub fn of(desk: &Desk) -> Option<&Self> {
        desk.get::<Option<Self>>().as_ref()
    }

    /// Sets up the provider from its settings.
    ///
    /// # Errors
    /// See [`ProviderError`].
    pub fn open(settings: &Settings) -> Result<Self, ProviderError> {
        let secret = settings.client_secret.as_ref().map(|path| {
            let text = std::fs::read_to_string(path);
            text.map(|text| text.trim().to_owned()).map_err(|error| ProviderError::Secret { path: path.clone(), error })
        });
        Ok(Self {
            mapping: Mapping {
                name_claim: settings.name_claim.clone(),
                role_claim: settings.role_claim.clone(),
                roles: roles_by_value(&settings.roles).map_err(ProviderError::Settings)?,
            },
            secret: secret.transpose()?,
            client: client(&settings.issuer, &settings.hosts, settings.ca.as_deref(), settings.proxy.clone())?,
            looked: Mutex::default(),
            settings: settings.clone(),
        })
    }

    /// Name of the provider, for people.
    #[must_use]
    pub fn title(&self) -> &str {
        &self.settings.title
    }

    fn redirect(&self) -> String {
        format!("{}{DONE}", self.settings.url.trim_end_matches('/'))
    }

    /// Begins a sign-in. `then`: page to open afterwards.
    ///
    /// # Errors
    /// [`Reason::SignInRefused`] when the discovery document can't be fetched.
    pub async fn begin(&self, keys: &Keys, then: &str) -> Result<Begun, Reject> {
        let (endpoints, _) = self.known(None).await?;
        let text = || random::<32>().map(|bytes| hex(&bytes)).map_err(|error| no_random(&error));
        let (state, nonce, verifier) = (text()?, text()?, text()?);
        let challenge = token::encoded(digest(&SHA256, verifier.as_bytes()).as_ref());
        let (redirect, scope) = (self.redirect(), self.settings.scopes.join(" "));
        let fields = [
            ("response_type", "code"),
            ("client_id", self.settings.client_id.as_str()),
            ("redirect_uri", redirect.as_str()),
            ("scope", scope.as_str()),
            ("state", state.as_str()),
            ("nonce", nonce.as_str()),
            ("code_challenge", challenge.as_str()),
            ("code_challenge_method", "S256"),
        ];
        let begin = &endpoints.authorization_endpoint;
        let address = format!("{begin}{}{}", if begin.contains('?') { '&' } else { '?' }, form(&fields));
        let flow = Flow { state, nonce, verifier, then: then.to_owned(), begun_ms: now_ms() };
        // Serialising a flow can't fail.
        let flow = serde_json::to_vec(&flow).unwrap_or_default();
        let sealed = keys.seal(FLOWS.0, FLOWS.1, &flow).map_err(|error| no_random(&error))?;
        Ok(Begun { address, cookie: hex(&sealed) })
    }

    /// Completes a sign-in. `uri`: the URL to which the provider sent the browser back. `cookie`: the cookie from [`Begun`].
    ///
    /// # Errors
    /// [`Reason::SignInRefused`], with what is wrong.
    pub async fn finish(&self, keys: &Keys, cookie: &str, uri: &Uri) -> Result<Vouched, Reject> {
        let sealed = hex::decode(cookie).ok().and_then(|sealed| keys.open_sealed(FLOWS.0, FLOWS.1, &sealed));
        let flow: Option<Flow> = sealed.and_then(|flow| serde_json::from_slice(&flow).ok());
        let is_fresh = |flow: &Flow| now_ms() - flow.begun_ms < FLOW_S * 1_000;
        let flow = flow.filter(is_fresh).ok_or_else(|| refused("this sign-in took too long, or began elsewhere"))?;
        let given = |name: &str| query(uri, name).unwrap_or_default();
        if !same(given("state").as_bytes(), flow.state.as_bytes()) {
            return Err(refused("this answer belongs to another sign-in"));
        }
        if let Some(issuer) = query(uri, "iss").filter(|issuer| *issuer != self.settings.issuer) {
            return Err(refused(format!("this answer comes from {issuer}")));
        }
        if let Some(error) = query(uri, "error") {
            let more = given("error_description");
            return Err(refused(if more.is_empty() { format!("the identity provider says {error}") } else { more }));
        }
        let token = self.exchange(&given("code"), &flow.verifier).await?;
        let claims = self.believed(&token).await?;
        let Self { settings, mapping, .. } = self;
        let (issuer, client_id) = (settings.issuer.as_str(), settings.client_id.as_str());
        check(&claims, &Expected { issuer, client_id, nonce: Some(&flow.nonce), now_s: now_ms() / 1_000 })?;
        let (name, roles) = person(&claims, mapping)?;
        if settings.passes_tokens && token.len() > MAX_TOKEN {
            let message = format!(
                "the token has {} bytes, and {MAX_TOKEN} go along with calls: it names too many groups",
                token.len()
            );
            return Err(refused(message));
        }
        let token = settings.passes_tokens.then(|| (token, end_s(&claims) * 1_000));
        Ok(Vouched { name, roles, then: flow.then, token })
    }

    /// Exchanges a code for the signed token.
    async fn exchange(&self, code: &str, verifier: &str) -> Result<String, Reject> {
        #[derive(Deserialize)]
        struct Answer {
            id_token: String,
        }
        let (endpoints, _) = self.known(None).await?;
        let (client_id, redirect) = (self.settings.client_id.as_str(), self.redirect());
        let mut fields = vec![
            ("grant_type", "authorization_code"),
            ("code", code),
            ("redirect_uri", redirect.as_str()),
            ("code_verifier", verifier),
        ];
        let methods = &endpoints.token_endpoint_auth_methods_supported;
        let in_form = !methods.is_empty() && !methods.iter().any(|method| method == "client_secret_basic");
        let mut request = Request::post(&endpoints.token_endpoint)
            .header(header::ACCEPT, "application/json")
            .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded");
        match &self.secret {
            Some(secret) if in_form => fields.extend([("client_id", client_id), ("client_secret", secret.as_str())]),
            // Okta refuses a request that names the client in both the header and the form.
            Some(secret) => {
                let pair = format!("{}:{}", encoded(client_id), encoded(secret));
                request = request.header(header::AUTHORIZATION, format!("Basic {}", BASE64_STANDARD.encode(pair)));
            }
            None => fields.push(("client_id", client_id)),
        }
        let request = request.body(form(&fields).into_bytes()).map_err(|error| unread(&error))?;
        let answer = self.client.send(request).await.map_err(|error| unread(&error))?;
        // The code may be forged.
        if answer.status != StatusCode::OK {
            let says = String::from_utf8_lossy(&answer.body[..answer.body.len().min(300)]);
            tracing::warn!(status = %answer.status, %says, "the identity provider takes no code");
            return Err(refused("the identity provider does not confirm this sign-in: begin anew"));
        }
        Ok(read::<Answer>(&answer.body, "answer")?.id_token)
    }

    /// Verifies the signature of a token and gives its claims. For an unknown key, the keys are fetched again.
    async fn believed(&self, token: &str) -> Result<serde_json::Value, Reject> {
        let (_, keys) = self.known(None).await?;
        let found = match verified(token, &keys) {
            Err(TokenError::UnknownKey) => verified(token, &self.known(Some(AGAIN)).await?.1),
            found => found,
        };
        found.map_err(|error| {
            tracing::warn!(%error, "a sign-in is refused");
            refused(error.to_string())
        })
    }

    /// Endpoints and keys, at most `age` old; `None`: at most an hour.
    async fn known(&self, age: Option<Duration>) -> Result<(Endpoints, KeySet), Reject> {
        // The lock lets all callers share one request.
        let mut looked = self.looked.lock().await;
        let age = age.unwrap_or(FRESH);
        if let Some(known) = looked.known.as_ref().filter(|known| known.since.elapsed() < age) {
            return Ok((known.endpoints.clone(), known.keys.clone()));
        }
        if let Some((_, reject)) = looked.failed.as_ref().filter(|(since, _)| since.elapsed() < AGAIN) {
            return Err(reject.clone());
        }
        match look(&self.client, &self.settings.issuer).await {
            Ok((endpoints, keys)) => {
                let known = Discovery { endpoints: endpoints.clone(), keys: keys.clone(), since: Instant::now() };
                *looked = Looked { known: Some(known), failed: None };
                Ok((endpoints, keys))
            }
            Err(reject) => {
                looked.failed = Some((Instant::now(), reject.clone()));
                Err(reject)
            }
        }
    }
}

fn form(fields: &[(&str, &str)]) -> String {
    fields.iter().map(|(name, value)| format!("{name}={}", encoded(value))).collect::<Vec<_>>().join("&")
}

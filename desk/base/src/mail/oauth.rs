//! Sign-in by OAuth: fetches access tokens from Microsoft (client credentials) or Google (a refresh token), and shows them to the mail server.
//!
//! Must not know: mails, or where secrets are kept.

use std::time::Duration;

use axum::http::{Request, header};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use kit::http::{Client, TrustError, form};
use lettre::transport::smtp::Error as SmtpError;
use lettre::transport::smtp::client::AsyncSmtpConnection;
use serde_json::Value;
use stockmesh_service::clock::now_ms;
use tokio::sync::Mutex;

use super::settings::{Provider, Settings};

/// Part of every failure that only a person can mend. Desks pass failures to each other as text.
pub const NEEDS_PERSON: &str = "refuses the sign-in for mail";
/// Part of every other failure to get a token.
pub const NO_TOKEN: &str = "gives no token for mail";
const TIMEOUT: Duration = Duration::from_secs(20);
/// A token is renewed this long before its end.
const MARGIN_MS: i64 = 60_000;
/// Longest SMTP command (RFC 5321). Microsoft's tokens don't fit.
const MAX_COMMAND: usize = 512;

/// The access tokens of one mailbox. No `Debug`, so that secrets can't be logged.
pub struct Tokens {
    provider: Provider,
    pub user: String,
    url: String,
    /// Body of the token request.
    grant: String,
    client: Client,
    /// The last token, and the time to renew it.
    last: Mutex<(String, i64)>,
}

impl Tokens {
    pub fn new(provider: Provider, settings: &Settings, secret: &str, refresh_token: &str) -> Result<Self, TrustError> {
        let (tenant, id) = (settings.tenant.as_deref().unwrap_or_default(), settings.client_id.as_deref());
        let mut fields = vec![("client_id", id.unwrap_or_default()), ("client_secret", secret.trim())];
        let usual_url = match provider {
            Provider::Microsoft => {
                let scope = settings.token_scope.as_deref().unwrap_or("https://outlook.office365.com/.default");
                fields.extend([("grant_type", "client_credentials"), ("scope", scope)]);
                format!("https://login.microsoftonline.com/{tenant}/oauth2/v2.0/token")
            }
            Provider::Google => {
                fields.extend([("grant_type", "refresh_token"), ("refresh_token", refresh_token.trim())]);
                fields.extend(settings.token_scope.as_deref().map(|scope| ("scope", scope)));
                "https://oauth2.googleapis.com/token".to_owned()
            }
        };
        // `ca` may name only the CA of a relay, which has not signed the provider's own address.
        let ca = settings.ca.as_deref().filter(|_| settings.token_url.is_some());
        let url = settings.token_url.clone().unwrap_or(usual_url);
        let (_, client) = Client::for_server(&url, &[], ca, settings.token_proxy.clone())?;
        let (user, client) = (settings.user.clone().unwrap_or_default(), client.with_timeout(TIMEOUT));
        Ok(Self { provider, user, url, grant: form(&fields), client, last: Mutex::default() })
    }

    /// A token other than the `refused` one. Connections that ask at once share one request.
    pub async fn get(&self, refused: &str) -> Result<String, String> {
        let mut last = self.last.lock().await;
        if last.0 == refused || last.1 <= now_ms() {
            *last = Default::default();
            *last = self.fetch().await?;
        }
        Ok(last.0.clone())
    }

    async fn fetch(&self) -> Result<(String, i64), String> {
        let request = Request::post(&self.url).header(header::CONTENT_TYPE, "application/x-www-form-urlencoded");
        let request = request.body(self.grant.clone().into_bytes()).map_err(|error| error.to_string())?;
        let (name, answer) = (self.provider.name(), self.client.send(request).await);
        let answer = answer.map_err(|error| format!("{name} {NO_TOKEN}: {error}"))?;
        let body: Value = serde_json::from_slice(&answer.body).unwrap_or_default();
        let text = |field: &str| body[field].as_str().unwrap_or_default();
        match answer.status.as_u16() {
            200 if !text("access_token").is_empty() => {
                let life_ms = body["expires_in"].as_i64().unwrap_or(0).clamp(0, 86_400) * 1_000;
                Ok((text("access_token").to_owned(), now_ms() + life_ms - MARGIN_MS))
            }
            400 | 401 if !text("error").is_empty() => {
                Err(format!("{name} {NEEDS_PERSON}: {}", self.remedy(text("error"), text("error_description"))))
            }
            status => Err(format!("{name} {NO_TOKEN}: it answers {status}")),
        }
    }

    /// Cause and remedy of a refusal (RFC 6749, 5.2). The provider's own words may repeat what was sent, so they are not passed on.
    fn remedy(&self, error: &str, description: &str) -> &'static str {
        match (self.provider, error) {
            _ if description.contains("AADSTS7000222") => {
                "the client secret has expired. Create a new one for the app in Microsoft Entra, and enter it in the mail settings"
            }
            (_, "invalid_client") => {
                "the client ID or the client secret is wrong, or no longer valid. Enter the app's current ones in the mail settings"
            }
            (Provider::Google, "invalid_grant") => {
                "the refresh token has expired or was revoked. Authorise the app again, and enter the new refresh token in the mail settings"
            }
            (Provider::Google, _) => "check in the mail settings that the refresh token was made for this client ID",
            (Provider::Microsoft, _) => "check the tenant ID and the client ID in the mail settings",
        }
    }

    /// The failure after the mail server has refused a new token too.
    pub fn refusal(&self, answer: &str) -> String {
        let remedy = match self.provider {
            Provider::Microsoft => {
                "Check the user name, the app's permission SMTP.SendAsApp, its access to the mailbox, and that the mailbox allows SMTP AUTH"
            }
            Provider::Google => "Check that this user made the refresh token, with the scope https://mail.google.com/",
        };
        format!("{} {NEEDS_PERSON}, even with a new token ({answer}). {remedy}", self.provider.name())
    }
}

/// Signs in by XOAUTH2. lettre's own can't send a long token, and drops the answer of a server that explains its refusal first, as Gmail does.
pub async fn sign_in(connection: &mut AsyncSmtpConnection, user: &str, token: &str) -> Result<(), SmtpError> {
    let proof = BASE64_STANDARD.encode(format!("user={user}\x01auth=Bearer {token}\x01\x01"));
    let mut line = format!("AUTH XOAUTH2 {proof}\r\n");
    if line.len() > MAX_COMMAND {
        connection.command("AUTH XOAUTH2\r\n").await?;
        line = format!("{proof}\r\n");
    }
    if connection.command(line).await?.has_code(334) {
        connection.command("\r\n").await?;
    }
    Ok(())
}

//! Tries mail, payments and carrier with typed or saved settings. A saved secret goes only to the server that it was saved for.
//!
//! Must not know: forms.

use std::collections::BTreeMap;
use std::path::Path;

use axum::http::{Method, StatusCode};
use desk_base::mail::{self, Mail};
use desk_orders::payments::provider;
use desk_orders::shipping::carrier;
use kit::Desk;
use kit::http::{Client, Proxy, json};
use kit::web::service_client::ServiceClient;
use serde::de::DeserializeOwned;
use serde_json::Value;
use stockmesh_office_proto::v1::{BusinessMail, UpdateBusinessRequest};
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject, invalid};

use super::{change, texts as say};

/// Builds settings with the defaults of a file.
fn settings<T: DeserializeOwned>(value: Value, field: &str) -> Result<T, Reject> {
    serde_json::from_value(value).map_err(|error| invalid(field, error.to_string()))
}

/// The typed secret, or else the one in a file of the running desk.
async fn secret(typed: &str, saved: Option<&Path>, field: &str) -> Result<String, Reject> {
    let secret = match saved.filter(|_| typed.trim().is_empty()) {
        Some(file) => tokio::fs::read_to_string(file).await.map_err(|error| invalid(field, error.to_string()))?,
        None => typed.to_owned(),
    };
    if secret.trim().is_empty() {
        return Err(Reject::new(Reason::MissingField, say::ENTER_SECRET).field(field));
    }
    Ok(secret.trim().to_owned())
}

/// Tries each of mail, payments and carrier that a request names.
pub async fn test(client: &ServiceClient, request: &UpdateBusinessRequest, recipient: &str) -> Result<(), Reject> {
    change::admit(client, request)?;
    let desk: &Desk = &client.desk;
    let business = change::business(desk).await?;
    let is_locked = |prefix: &str| business.locked.iter().any(|setting| setting.field.starts_with(prefix));
    if let Some(typed) = &request.mail {
        match Mail::of(desk).filter(|_| is_locked("mail.")) {
            Some(in_force) => send(in_force, recipient).await?,
            None => {
                let saved = desk.config.get::<Option<mail::Settings>>().as_ref();
                send(&typed_mail(typed, saved).await?, recipient).await?;
            }
        }
    }
    if let Some(typed) = &request.payments {
        let saved = desk.config.get::<Option<provider::Settings>>().clone();
        let saved = saved.filter(|saved| saved.provider == provider::Name::Stripe);
        let typed_key = if is_locked("payments.key") { "" } else { typed.key.as_str() };
        let is_real = if is_locked("payments.name") { saved.is_some() } else { typed.name == "stripe" };
        if is_real {
            let usual = || settings(serde_json::json!({ "provider": "stripe" }), "payments");
            let provider::Settings { key, url, ca, proxy, .. } = saved.map_or_else(usual, Ok)?;
            let key = secret(typed_key, key.as_deref(), STRIPE.field).await?;
            STRIPE.ask(&url, ca.as_deref(), proxy, &key).await?;
        }
    }
    if let Some(typed) = &request.carrier {
        let saved = desk.config.get::<Option<carrier::Settings>>().clone();
        let saved = saved.filter(|saved| saved.carrier == carrier::Name::EasyPost);
        let typed_key = if is_locked("carrier.key") { "" } else { typed.key.as_str() };
        let is_real = if is_locked("carrier.name") { saved.is_some() } else { typed.name == "easypost" };
        if is_real {
            let usual = || settings(serde_json::json!({ "carrier": "easypost" }), "carrier");
            let carrier::Settings { key, url, ca, proxy, .. } = saved.map_or_else(usual, Ok)?;
            let key = secret(typed_key, key.as_deref(), EASYPOST.field).await?;
            EASYPOST.ask(&url, ca.as_deref(), proxy, &key).await?;
        }
    }
    Ok(())
}

async fn typed_mail(typed: &BusinessMail, saved: Option<&mail::Settings>) -> Result<Mail, Reject> {
    let some = |text: &str| Some(text.trim().to_owned()).filter(|text| !text.is_empty());
    let server = some(&typed.server).ok_or_else(|| invalid("mail.server", say::ENTER_SERVER))?;
    let port = u16::try_from(typed.port).map_err(|error| invalid("mail.port", error.to_string()))?;
    let (user, oauth) = (some(&typed.user), some(&typed.oauth));
    if oauth.as_deref().is_some_and(|name| !["microsoft", "google"].contains(&name)) {
        return Err(invalid("mail.oauth", "choose microsoft or google"));
    }
    let tls = some(&typed.tls).unwrap_or_else(|| "on".to_owned());
    let (is_app, is_google) = (oauth.is_some(), oauth.as_deref() == Some("google"));
    // In these settings, the path of a secret is the name of its field.
    let tried = mail::Settings {
        reply_to: some(&typed.reply_to),
        server: Some(server),
        port: Some(port).filter(|port| *port != 0),
        password: (user.is_some() && !is_app).then(|| "mail.password".into()),
        user,
        tenant: some(&typed.tenant).filter(|_| is_app && !is_google),
        client_id: some(&typed.client_id).filter(|_| is_app),
        client_secret: is_app.then(|| "mail.client_secret".into()),
        refresh_token: is_google.then(|| "mail.refresh_token".into()),
        ca: saved.and_then(|saved| saved.ca.clone()),
        token_url: saved.and_then(|saved| saved.token_url.clone()),
        token_scope: saved.and_then(|saved| saved.token_scope.clone()),
        token_proxy: saved.and_then(|saved| saved.token_proxy.clone()),
        ..settings(serde_json::json!({ "from": typed.sender, "tls": tls, "oauth": oauth }), "mail.tls")?
    };
    let path = |field: &str| format!("mail.{}", if field == "from" { "sender" } else { field });
    tried.check().map_err(|reject| invalid(&path(&reject.field), reject.message))?;
    let account = |of: &mail::Settings| {
        (of.server.clone(), of.port, of.user.clone(), of.oauth, of.tenant.clone(), of.client_id.clone())
    };
    let same = saved.filter(|saved| account(saved) == account(&tried));
    let mut secrets = BTreeMap::new();
    for (field, typed, file) in [
        (&tried.password, &typed.password, same.and_then(|saved| saved.password.as_deref())),
        (&tried.client_secret, &typed.client_secret, same.and_then(|saved| saved.client_secret.as_deref())),
        (&tried.refresh_token, &typed.refresh_token, same.and_then(|saved| saved.refresh_token.as_deref())),
    ] {
        if let Some(field) = field {
            secrets.insert(field.clone(), secret(typed, file, &field.to_string_lossy()).await?);
        }
    }
    let opened = Mail::open_with(tried, |field| Ok(secrets.get(field).cloned().unwrap_or_default()));
    opened.map_err(|error| invalid("mail.server", error.to_string()))
}

async fn send(mail: &Mail, recipient: &str) -> Result<(), Reject> {
    let sender = mail.settings.from.rsplit('<').next().unwrap_or_default().trim().trim_end_matches('>');
    let address = if recipient.trim().is_empty() { sender } else { recipient };
    let message = mail.test_message(address, &format!("test-{}", new_request_id()), now_ms());
    let message = message.map_err(|reject| reject.field("recipient"))?;
    mail.send_now(&message).await.map_err(|reject| {
        let why = reject.message;
        if why.contains(mail::NEEDS_PERSON) || why.contains(mail::NO_TOKEN) {
            let named = ["client secret", "refresh token"].into_iter().find(|name| why.contains(name));
            let field = format!("mail.{}", named.unwrap_or("oauth").replace(' ', "_"));
            return Reject::new(Reason::MailNotTaken, why).field(field);
        }
        // RFC 4954's codes for a missing, weak or wrong sign-in.
        let (field, advice) = if ["530", "534", "535"].iter().any(|code| why.contains(&format!("answers {code}"))) {
            ("mail.password", say::WRONG_LOGIN)
        } else if why.contains("the mail server answers") {
            ("mail.sender", say::MAIL_REFUSED)
        } else {
            ("mail.server", say::NO_CONNECTION)
        };
        Reject::new(Reason::MailNotTaken, format!("{advice} ({why})")).field(field)
    })
}

/// A provider's request that needs the key and changes nothing.
struct Probe {
    name: &'static str,
    path: &'static str,
    field: &'static str,
}

const STRIPE: Probe = Probe { name: "Stripe", path: "/v1/payment_intents?limit=1", field: "payments.key" };
const EASYPOST: Probe = Probe { name: "EasyPost", path: "/v2/shipments?page_size=1", field: "carrier.key" };

impl Probe {
    async fn ask(&self, url: &str, ca: Option<&Path>, proxy: Option<Proxy>, key: &str) -> Result<(), Reject> {
        let not_reached = |why: String| invalid("", say::not_reached(self.name, &why));
        let (url, client) = Client::for_server(url, &[], ca, proxy).map_err(|error| not_reached(error.to_string()))?;
        let request = json::request(Method::GET, &format!("{url}{}", self.path), key, None);
        let request = request.map_err(|error| not_reached(error.to_string()))?;
        let answer = client.send(request).await.map_err(|error| not_reached(error.to_string()))?;
        if answer.status == StatusCode::OK {
            return Ok(());
        }
        let body: Value = serde_json::from_slice(&answer.body).unwrap_or_default();
        let said = body["error"]["message"].as_str().unwrap_or_default().replace(key, "…");
        Err(match answer.status.as_u16() {
            401 | 403 => invalid(self.field, say::key_refused(self.name, &said)),
            status => invalid("", say::provider_fails(self.name, status, &said)),
        })
    }
}

#[cfg(test)]
mod tests {
    use axum::Router;
    use axum::http::HeaderMap;
    use axum::routing::get;
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn a_wrong_key_marks_its_field_and_is_not_repeated() {
        let answer = |headers: HeaderMap| async move {
            // `right:` in Base64.
            let status =
                if headers["authorization"] == "Basic cmlnaHQ6" { StatusCode::OK } else { StatusCode::UNAUTHORIZED };
            (status, r#"{"error": {"message": "Invalid API Key provided: sk_wrong"}}"#)
        };
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let (_stop, stopping) = tokio::sync::watch::channel(false);
        tokio::spawn(kit::web::serve(
            Router::new().route("/v1/payment_intents", get(answer)),
            listener,
            None,
            stopping,
        ));
        assert_eq!(STRIPE.ask(&url, None, None, "right").await, Ok(()));
        let refused = STRIPE.ask(&url, None, None, "sk_wrong").await.unwrap_err();
        assert_eq!(refused, invalid("payments.key", "Stripe refuses the key. Invalid API Key provided: …"));
        assert!(EASYPOST.ask(&url, None, None, "right").await.unwrap_err().message.contains("404"));
    }

    #[tokio::test]
    async fn a_saved_password_goes_to_no_other_server() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), "hunter2").unwrap();
        let saved = serde_json::json!({ "from": "a@shop.example", "server": "127.0.0.1", "port": 2525, "user": "a", "password": file.path() });
        let saved: mail::Settings = settings(saved, "").unwrap();
        for (port, field) in [(2525, None), (2526, Some("mail.password"))] {
            let (sender, server) = ("a@shop.example".into(), "127.0.0.1".into());
            let typed =
                BusinessMail { sender, server, port, tls: "off".into(), user: "a".into(), ..Default::default() };
            let refused = typed_mail(&typed, Some(&saved)).await.err();
            assert_eq!(refused.map(|reject| reject.field).as_deref(), field);
        }
    }
}

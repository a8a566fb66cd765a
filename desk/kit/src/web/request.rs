//! Requests of browsers and systems: credentials, forms and queries.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use axum::extract::{FromRef, FromRequest, FromRequestParts, Request};
use axum::http::request::Parts;
use axum::http::{HeaderMap, Method, Uri, header};
use axum::response::{IntoResponse, Response};
use stockmesh_service::access::judge;
use stockmesh_service::principal::Credentials;
use stockmesh_service::web::Peer;
pub use stockmesh_service::web::forms::{cookie, decoded, encoded, is_ours, pairs};
use stockmesh_types::{Reason, Reject, RequestId};

use super::flash::Flash;
use super::locale::Locale;
use super::page::redirect;
use super::problem::{VisitorSlot, Wants, refuse};
use super::service_client::{ServiceClient, may_at};
use crate::Desk;
use crate::intake::note_known_caller;

/// Name of the cookie that the browser of a person keeps.
pub const SESSION: &str = "desk_session";
/// Maximum size of a form, bytes.
const MAX_FORM: usize = 64 * 1024;
/// Parameters that concern one view of a page, and that its links leave behind.
const TRANSIENT: [&str; 5] = ["page_token", "back", "said", "export", "select"];

/// A query parameter.
#[must_use]
pub fn query(uri: &Uri, name: &str) -> Option<String> {
    pairs(uri.query().unwrap_or_default()).find(|(known, _)| known == name).map(|(_, value)| value)
}

/// A path with its query. Parameters with empty values are left out.
#[must_use]
pub fn address(path: &str, parameters: &[(&str, &str)]) -> String {
    let set = parameters.iter().filter(|(_, value)| !value.is_empty());
    let query: Vec<String> = set.map(|(name, value)| format!("{}={}", encoded(name), encoded(value))).collect();
    if query.is_empty() { path.to_owned() } else { format!("{path}?{}", query.join("&")) }
}

/// The token of a session.
#[must_use]
pub fn token(headers: &HeaderMap) -> Option<String> {
    cookie(headers, SESSION)
}

/// The client's IP address.
pub struct From(pub IpAddr);

impl<S: Sync> FromRequestParts<S> for From {
    type Rejection = std::convert::Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Self::Rejection> {
        Ok(Self(parts.extensions.get::<Peer>().map_or(IpAddr::V4(Ipv4Addr::LOCALHOST), |peer| peer.0)))
    }
}

/// Fields of a form that a page of this desk sent.
#[derive(Clone, Default)]
pub struct Form(pub(super) Vec<(String, String)>);

impl FromIterator<(String, String)> for Form {
    fn from_iter<I: IntoIterator<Item = (String, String)>>(fields: I) -> Self {
        Self(fields.into_iter().collect())
    }
}

impl Form {
    /// Fields of a URL's query.
    #[must_use]
    pub fn of(uri: &Uri) -> Self {
        Self(pairs(uri.query().unwrap_or_default()).collect())
    }

    /// A field; empty when it was not sent.
    #[must_use]
    pub fn get(&self, name: &str) -> &str {
        self.all(name).last().unwrap_or_default()
    }

    /// All values of a field, such as ticked checkboxes.
    pub fn all<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a str> {
        self.0.iter().filter(move |(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    /// The id generated for the form. A resubmission has the same id.
    ///
    /// # Errors
    /// It is none.
    pub fn request(&self) -> Result<String, Reject> {
        RequestId::new(self.get("request")).map(|id| id.to_string()).map_err(|reject| reject.field("request"))
    }

    /// Every field.
    pub fn fields(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }

    /// The parameters that a link from this query keeps, without those in `except`.
    pub(super) fn kept(&self, except: &[&str]) -> Vec<(&str, &str)> {
        let mut kept: Vec<(&str, &str)> = self.fields().map(|(name, value)| (name, value.trim())).collect();
        kept.retain(|(name, value)| !value.is_empty() && !TRANSIENT.contains(name) && !except.contains(name));
        kept
    }

    /// An address with this query's choices, such as period, site and filters, and with some changed. An empty value removes a parameter.
    #[must_use]
    pub fn address_with(&self, path: &str, changes: &[(&str, &str)]) -> String {
        let names: Vec<&str> = changes.iter().map(|(name, _)| *name).collect();
        let mut parameters = self.kept(&names);
        parameters.extend_from_slice(changes);
        address(path, &parameters)
    }

    /// A number; `None` when there is none.
    #[must_use]
    pub fn number<N: std::str::FromStr>(&self, name: &str) -> Option<N> {
        self.get(name).trim().parse().ok()
    }
}

impl<S: Sync> FromRequest<S> for Form {
    type Rejection = Response;

    async fn from_request(request: Request, _: &S) -> Result<Self, Response> {
        let refused = |reject: Reject| refuse(Wants::Page, &reject);
        if !is_ours(request.headers()) {
            return Err(refused(Reject::new(Reason::NotAllowed, "this form comes from another site")));
        }
        let body = axum::body::to_bytes(request.into_body(), MAX_FORM).await;
        let body =
            body.map_err(|_| refused(Reject::new(Reason::TextTooLong, "the form has more than 64 KiB, or broke off")))?;
        Ok(Self(pairs(&String::from_utf8_lossy(&body)).collect()))
    }
}

/// The person or system that makes a request.
#[derive(Clone)]
pub struct Visitor {
    /// The caller, with roles.
    pub credentials: Credentials,
    /// Format of the responses to the visitor.
    pub wants: Wants,
    /// The desk that the request came to.
    pub desk: Arc<Desk>,
    /// Form of numbers, money and times.
    pub locale: Locale,
    /// Path of the request, without its query.
    pub path: String,
    /// Query of the request.
    pub query: Form,
    /// Outcome of the form that led here.
    pub(super) flash: Option<Arc<Flash>>,
}

impl Visitor {
    /// Refuses a visitor who may not call the method behind a page.
    ///
    /// # Errors
    /// The answer.
    pub fn may(&self, method: &str) -> Result<(), Response> {
        judge(method, &self.credentials).map(|_| ()).map_err(|reject| refuse(self.wants, &reject))
    }

    /// Calls other services in the visitor's name, and tells their rights.
    #[must_use]
    pub fn client(&self) -> ServiceClient {
        ServiceClient::new(&self.desk, self)
    }

    /// Ids of the sites where the visitor may call a method, by name and without retired ones: the choices for [`Field::among`](super::Field::among).
    #[must_use]
    pub fn open_sites(&self, method: &str) -> Vec<String> {
        let sites = self.desk.sites.all().into_iter().filter(|site| !site.is_retired);
        sites.map(|site| site.id).filter(|id| may_at(&self.credentials, method, id)).collect()
    }

    /// Name.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.credentials.caller.principal().id
    }
}

impl<S: Sync> FromRequestParts<S> for Visitor
where
    Arc<Desk>: FromRef<S>,
{
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Response> {
        let desk = Arc::<Desk>::from_ref(state);
        let wants = Wants::of(parts.uri.path());
        let refused = |reject: Reject| refuse(wants, &reject);
        let From(from) = match From::from_request_parts(parts, state).await {
            Ok(from) => from,
            Err(never) => match never {},
        };
        let (uri, slot, shared) = (&parts.uri, parts.extensions.get::<VisitorSlot>(), &desk);
        let visitor = |credentials| async move {
            let (path, query, desk) = (uri.path().to_owned(), Form::of(uri), Arc::clone(shared));
            let mut visitor = Self { credentials, wants, locale: desk.locale(), desk, path, query, flash: None };
            if let (Wants::Page, Some(slot)) = (wants, slot) {
                visitor.flash = visitor.load_flash().await;
                slot.get_or_init(|| visitor.clone());
            }
            visitor
        };
        let bearer = parts.headers.get(header::AUTHORIZATION).and_then(|value| value.to_str().ok());
        if let Some(key) = bearer.and_then(|value| value.strip_prefix("Bearer ")) {
            let credentials = desk.authenticator().of_key(&desk, key.trim(), from).await.map_err(refused)?;
            note_known_caller(parts);
            return Ok(visitor(credentials).await);
        }
        let signed_in = match token(&parts.headers) {
            Some(token) => desk.authenticator().of_session(&desk, &token).await.map_err(refused)?,
            None => None,
        };
        match (signed_in, wants) {
            (Some(credentials), _) => {
                note_known_caller(parts);
                let visitor = visitor(credentials).await;
                if wants == Wants::Page && parts.method == Method::GET {
                    visitor.renew_counts().await;
                }
                Ok(visitor)
            }
            (None, Wants::Json) => {
                let message = "sign in, or send `Authorization: Bearer KEY` with the key of a system";
                Err(refused(Reject::new(Reason::Unauthenticated, message)))
            }
            (None, Wants::Page) => {
                let then = parts.uri.path_and_query().map_or("/", |path| path.as_str());
                Err(redirect(&format!("/sign-in?then={}", encoded(then))).into_response())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use axum::http::HeaderValue;

    use super::*;

    #[test]
    fn text_comes_through_addresses_and_forms() {
        for text in ["A/1 ü+%", "50% off", "", "a&b=c", "\u{1f375}"] {
            let uri: Uri = format!("/orders?x=1&q={}", encoded(text)).parse().unwrap();
            assert_eq!(query(&uri, "q").unwrap(), text);
        }
        let loose = Form::of(&"/?a=1+2&b&%zz=%e2%82&a=3".parse().unwrap());
        assert_eq!((loose.get("a"), loose.get("b"), loose.number("a")), ("3", "", Some(3)));
        assert_eq!(loose.all("a").collect::<Vec<_>>(), ["1 2", "3"]);
    }

    #[test]
    fn the_cookie_of_the_desk_has_the_session() {
        let headers: HeaderMap =
            [(header::COOKIE, HeaderValue::from_static("a=b; desk_session=xyz"))].into_iter().collect();
        assert_eq!(token(&headers).as_deref(), Some("xyz"));
    }
}

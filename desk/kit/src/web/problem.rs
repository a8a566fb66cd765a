//! Refusals over HTTP: a page for people, `application/problem+json` (RFC 9457) with reason and field for programs.

use std::sync::{Arc, OnceLock};

use axum::extract::Request;
use axum::http::{HeaderMap, HeaderValue, StatusCode, Uri, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use maud::{Html, html};
use stockmesh_service::web::problem::{PROBLEM, details, passes, status_of};
use stockmesh_types::{Reason, Reject};

use super::page::{Head, bare};
use super::request::Visitor;
use super::texts;
pub use super::wording::{
    for_people, in_trade_words, is_generated, punctuated, receipt_number, rephrased, without_command,
};

/// The result of a page's handler. `?` turns a [`Reject`] into its page.
pub type Reply = Result<Response, Refusal>;

/// The response to a refused request.
pub struct Refusal(Box<Response>);

impl From<Reject> for Refusal {
    fn from(reject: Reject) -> Self {
        refuse(Wants::Page, &reject).into()
    }
}

impl From<Response> for Refusal {
    fn from(response: Response) -> Self {
        Self(Box::new(response))
    }
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        *self.0
    }
}

/// Receives the visitor of a page once that is known.
pub(super) type VisitorSlot = Arc<OnceLock<Visitor>>;

/// Marks a refusal's page, with its message and the address of the refused form.
#[derive(Clone)]
struct RefusalMessage(String, Option<String>);

/// The name of the file that a response has the browser save.
fn saved_name(response: &Response) -> Option<String> {
    let disposition = response.headers().get("content-disposition")?.to_str().ok()?;
    Some(disposition.strip_prefix("attachment; filename=")?.trim_matches('"').to_owned())
}

/// Every download passes here, so none lacks its entry. The query is left out, because a search may name a customer.
async fn log_export(visitor: &Visitor, name: String) -> Result<(), Reject> {
    let (by, path) = (visitor.credentials.caller.principal().clone(), visitor.path.clone());
    let log = move |connection: &crate::store::Connection| {
        Ok(crate::store::audit::record_changes(connection, &by, "file.exported", &name, &[("page", &"", &path)])?)
    };
    visitor.desk.writer.run(log).await
}

/// Shows a refusal within the shell if the visitor is signed in, so that navigation and search stay at hand.
pub(super) async fn in_shell(mut request: Request, next: Next) -> Response {
    let slot = VisitorSlot::default();
    request.extensions_mut().insert(Arc::clone(&slot));
    let mut response = next.run(request).await;
    super::flash::keep(&mut response).await;
    if let Some(visitor) = slot.get()
        && let Some(name) = saved_name(&response)
        && let Err(reject) = log_export(visitor, name).await
    {
        return refuse(Wants::Page, &reject);
    }
    match (response.extensions().get(), slot.get()) {
        (Some(RefusalMessage(message, form)), Some(visitor)) => {
            let (heading, content) = refusal_parts(&visitor.locale.with_site_names(message), form.as_deref());
            (response.status(), visitor.page(Head::new(heading), content)).into_response()
        }
        _ => response,
    }
}

/// The heading of a refusal's page, which is the first sentence, and the content below.
fn refusal_parts(message: &str, form: Option<&str>) -> (String, Html) {
    let (first, rest) = message.split_once(". ").unwrap_or((message, ""));
    let (href, label) = form.map_or(("/", texts::HOME), |form| (form, texts::BACK_TO_FORM));
    let content = html! { @if !rest.is_empty() { p { (rest) } } p { a href=(href) { (label) } } };
    (first.trim_end_matches('.').to_owned(), content)
}

/// Format of a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wants {
    /// A page.
    Page,
    /// JSON.
    Json,
}

impl Wants {
    /// By the path: `/v1/` is for programs.
    #[must_use]
    pub fn of(path: &str) -> Self {
        if path.starts_with("/v1/") { Self::Json } else { Self::Page }
    }
}

/// The response for a refusal.
#[must_use]
pub fn refuse(wants: Wants, reject: &Reject) -> Response {
    match wants {
        Wants::Page => refusal_page(reject, None),
        Wants::Json => problem(status_of(reject.reason), reject.reason.code(), &reject.message, &reject.field),
    }
}

/// The page for a form that can't be read. It leads back to the page that sent the form.
pub(super) fn refuse_form(headers: &HeaderMap, reject: &Reject) -> Response {
    let sender = headers.get(header::REFERER).and_then(|value| Uri::try_from(value.as_bytes()).ok());
    let path = sender.as_ref().and_then(Uri::path_and_query).map(ToString::to_string);
    // A browser takes `//host` and `/\host` for another site.
    let is_local = |path: &String| path.strip_prefix('/').is_some_and(|rest| !rest.starts_with(['/', '\\']));
    refusal_page(reject, path.filter(is_local))
}

fn refusal_page(reject: &Reject, form: Option<String>) -> Response {
    let message = for_people(&reject.message);
    let (heading, content) = refusal_parts(&message, form.as_deref());
    let page = bare(texts::REFUSED, html! { h1 { (heading) } (content) });
    (status_of(reject.reason), axum::Extension(RefusalMessage(message, form)), page).into_response()
}

/// Problem details. The response to a temporary problem says when to retry.
#[must_use]
pub fn problem(status: StatusCode, reason: &str, detail: &str, field: &str) -> Response {
    let text = details(status, reason, detail, field);
    let mut answer = (status, [(header::CONTENT_TYPE, PROBLEM)], text).into_response();
    if passes(status) {
        answer.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from_static("1"));
    }
    answer
}

/// Handles unknown paths.
pub async fn nothing_there(request: Request) -> Response {
    let path = request.uri().path();
    let message = format!("there is nothing at {path}");
    let wants = Wants::of(path);
    let mut answer = refuse(wants, &Reject::new(Reason::NotInThisRelease, message));
    *answer.status_mut() = StatusCode::NOT_FOUND;
    answer
}

//! Refusals over HTTP: a page for people, `application/problem+json` (RFC 9457) with reason and field for programs.

use axum::extract::Request;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use maud::html;
use stockmesh_service::web::problem::{PROBLEM, details, passes, status_of};
use stockmesh_types::text::abridged;
use stockmesh_types::{Reason, Reject};

use super::page::{bare, sentence};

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
    let status = status_of(reject.reason);
    match wants {
        Wants::Page => {
            let shown = html! {
                h1 { (sentence(&abridged(&reject.message))) }
                p { a href="/" { "To your first page" } }
            };
            (status, bare("Refused", shown)).into_response()
        }
        Wants::Json => problem(status, reject.reason.code(), &reject.message, &reject.field),
    }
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

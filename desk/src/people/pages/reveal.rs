//! Keys, password links and badge codes on their way from a form to the one page that shows them.
//!
//! The form redirects like any other, so that a reload doesn't rotate a key again. The secret waits in memory until its page takes it.

use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};

use axum::http::{HeaderMap, header};
use axum::response::Response;
use kit::web::flash::Flash;
use kit::web::request::{Visitor, address};
use kit::web::{Tone, notice};
use maud::{Markup, html};
use stockmesh_service::request::new_request_id;

use super::{ACCOUNT, say};

/// Maximum secrets that wait; the oldest is dropped first.
const MOST: usize = 100;
/// Query parameter that names a waiting secret.
const REVEAL: &str = "reveal";

/// A secret with the words around it. An empty value is not shown.
pub struct Secret {
    label: &'static str,
    note: &'static str,
    value: String,
}

impl Secret {
    pub fn key(value: String) -> Self {
        Self { label: say::KEY, note: say::KEY_NOTE, value }
    }

    pub fn badge_code(value: String) -> Self {
        Self { label: say::CODE, note: say::CODE_NOTE, value }
    }

    /// A password link, at the host by which the visitor reaches the desk.
    pub fn link(path: &str, headers: &HeaderMap) -> Self {
        let origin = headers.get(header::ORIGIN).and_then(|origin| origin.to_str().ok()).unwrap_or_default();
        let value = if path.is_empty() { String::new() } else { format!("{origin}{path}") };
        Self { label: say::LINK, note: say::LINK_NOTE, value }
    }
}

/// Waiting secrets, each with its id and its viewer.
#[derive(Default)]
pub struct Reveals(Mutex<VecDeque<(String, String, Secret)>>);

/// Ends a form on an account's page, which shows the secret once.
pub fn finish(visitor: &Visitor, name: &str, done: &str, secret: Option<Secret>) -> Response {
    let mut id = String::new();
    if let Some(secret) = secret.filter(|secret| !secret.value.is_empty()) {
        id = new_request_id();
        let mut waiting = visitor.desk.get::<Reveals>().0.lock().unwrap_or_else(PoisonError::into_inner);
        if waiting.len() >= MOST {
            waiting.pop_front();
        }
        waiting.push_back((id.clone(), visitor.credentials.caller.principal().to_string(), secret));
    }
    visitor.finish(&address(ACCOUNT, &[("name", name), (REVEAL, &id)]), Ok(Flash::done(done)))
}

/// Shows and forgets the secret that the visitor's address names.
pub fn take(visitor: &Visitor) -> Markup {
    let (id, viewer) = (visitor.query.get(REVEAL), visitor.credentials.caller.principal().to_string());
    let mut waiting = visitor.desk.get::<Reveals>().0.lock().unwrap_or_else(PoisonError::into_inner);
    let at = waiting.iter().position(|(known, by, _)| known == id && *by == viewer);
    let Some((.., Secret { label, note, value })) = at.and_then(|at| waiting.remove(at)) else { return html! {} };
    let field = html! {
        div.field {
            label for="secret" { (label) }
            input id="secret" value=(value) readonly autocomplete="off" aria-describedby="secret-note";
            span id="secret-note" { (note) }
        }
    };
    notice(Tone::Care, field)
}

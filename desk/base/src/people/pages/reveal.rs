//! Keys, password links and badge codes on their way from a form to the one page that shows them.
//!
//! The form redirects like any other, so that a reload doesn't rotate a key again. The secret waits in a stash until its page takes it.

use axum::http::{HeaderMap, header};
use kit::fleet::Stash;
use kit::web::flash::Flash;
use kit::web::request::{Visitor, address};
use kit::web::{Reply, Tone, notice};
use maud::{Html, html};
use serde::{Deserialize, Serialize};
use stockmesh_service::request::new_request_id;
use stockmesh_types::Reject;

use super::{ACCOUNT, say};

/// Waiting secrets, by id and viewer.
const WAITING: Stash<Secret> = Stash::new("reveal", 600_000, 100);
/// Query parameter that names a waiting secret.
const REVEAL: &str = "reveal";

/// A secret with the words around it. An empty value is not shown.
#[derive(Clone, Serialize, Deserialize)]
pub struct Secret {
    label: String,
    note: String,
    value: String,
}

impl Secret {
    pub fn key(value: String) -> Self {
        Self { label: say::KEY.to_owned(), note: say::KEY_NOTE.to_owned(), value }
    }

    pub fn badge_code(value: String) -> Self {
        Self { label: say::CODE.to_owned(), note: say::CODE_NOTE.to_owned(), value }
    }

    /// A password link, at the host by which the visitor reaches the desk.
    pub fn link(path: &str, headers: &HeaderMap) -> Self {
        let origin = headers.get(header::ORIGIN).and_then(|origin| origin.to_str().ok()).unwrap_or_default();
        let value = if path.is_empty() { String::new() } else { format!("{origin}{path}") };
        Self { label: say::LINK.to_owned(), note: say::LINK_NOTE.to_owned(), value }
    }
}

fn key_of(visitor: &Visitor, id: &str) -> String {
    format!("{id} {}", visitor.credentials.caller.principal())
}

/// Ends a form on an account's page, which shows the secret once.
pub async fn finish(visitor: &Visitor, name: &str, done: &str, secret: Option<Secret>) -> Reply {
    let mut id = String::new();
    if let Some(secret) = secret.filter(|secret| !secret.value.is_empty()) {
        id = new_request_id();
        WAITING.put(&visitor.desk, &key_of(visitor, &id), secret).await?;
    }
    Ok(visitor.finish(&address(ACCOUNT, &[("name", name), (REVEAL, &id)]), Ok(Flash::done(done))))
}

/// Shows and forgets the secret that the visitor's address names.
pub async fn take(visitor: &Visitor) -> Result<Html, Reject> {
    let id = visitor.query.get(REVEAL);
    let secret = if id.is_empty() { None } else { WAITING.take(&visitor.desk, &key_of(visitor, id)).await? };
    let Some(Secret { label, note, value }) = secret else { return Ok(html! {}) };
    let field = html! {
        div.field {
            label for="secret" { (label) }
            input id="secret" value=(value) readonly autocomplete="off" aria-describedby="secret-note";
            span id="secret-note" { (note) }
        }
    };
    Ok(notice(Tone::Care, field))
}

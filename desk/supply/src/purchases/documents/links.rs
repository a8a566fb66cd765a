//! Links to suppliers' pages. A token is the order's number and a secret that is derived from the desk's key, so no secret is stored.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use desk_base::launcher;
use desk_base::mail::Mail;
use desk_base::people::sessions::hash_random;
use kit::Desk;
use kit::restore_log::{self, Entry};
use kit::store::{Connection, StoreError, columns, params};
use serde::Deserialize;
use stockmesh_office_proto::v1::Purchase;
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{DAY_MS, Reason, Reject};

use crate::purchases;

pub(super) const MIGRATION: &str = "
-- Purchase orders whose link for the supplier has been replaced.
CREATE TABLE supplier_link (
    order_id TEXT PRIMARY KEY,
    salt TEXT NOT NULL
) STRICT, WITHOUT ROWID;
";

/// How long a link outlasts its order, so that the invoice can still be uploaded.
const AFTER_CLOSE_MS: i64 = 30 * DAY_MS;
const REPLACED: &str = "supplier link";
const SECRET_BYTES: usize = 24;

/// The table `[supplier_pages]`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Settings {
    /// URL at which suppliers reach the desk.
    url: String,
}

impl Settings {
    pub fn check(&self) -> Result<(), Reject> {
        if self.url.strip_prefix("https://").is_none_or(|rest| rest.is_empty() || rest.contains([' ', '?', '#'])) {
            return Err(Reject::new(Reason::InvalidValue, "write it like https://desk.example.com").field("url"));
        }
        Ok(())
    }
}

fn salt(connection: &Connection, order_id: &str) -> Result<String, StoreError> {
    Ok(connection
        .optional("SELECT salt FROM supplier_link WHERE order_id = ?1", params![order_id])?
        .unwrap_or_default())
}

fn has_page(order: &Purchase, now_ms: i64) -> bool {
    order.is_placed && (order.closed_time_ms == 0 || now_ms < order.closed_time_ms + AFTER_CLOSE_MS)
}

fn token(desk: &Desk, order: &Purchase, salt: &str) -> Option<String> {
    // A restored desk may use a number again, for another supplier: the time tells the two apart.
    let Purchase { purchase_order_id: id, created_time_ms, .. } = order;
    let secret = desk.keys.secret(&format!("supplier link {salt} {created_time_ms} {id}"));
    has_page(order, now_ms()).then(|| format!("{id}.{}", URL_SAFE_NO_PAD.encode(&secret[..SECRET_BYTES])))
}

/// The order that a token opens.
pub fn order_of(connection: &Connection, desk: &Desk, given: &str) -> Result<Option<Purchase>, StoreError> {
    let (order_id, _) = given.rsplit_once('.').unwrap_or_default();
    let salt = salt(connection, order_id)?;
    // Comparing hashes keeps the time of the comparison from telling anything.
    let fits = |order: &Purchase| token(desk, order, &salt).is_some_and(|own| hash_random(&own) == hash_random(given));
    Ok(purchases::find(connection, order_id)?.filter(fits))
}

/// Revokes an order's link. A new one takes its place.
pub(super) fn replace(connection: &Connection, order_id: &str) -> Result<(), StoreError> {
    let salt = new_request_id();
    restore_log::record(connection, REPLACED, &(order_id, &salt))?;
    connection.upsert("supplier_link", &["order_id"], columns! { order_id, salt })
}

pub(super) fn replay(connection: &Connection, entry: &Entry) -> Result<(), StoreError> {
    let Some((order_id, salt)) = entry.of::<(String, String)>(REPLACED) else { return Ok(()) };
    connection.upsert("supplier_link", &["order_id"], columns! { order_id, salt })
}

/// The desk's URL for outsiders, if the settings give one.
pub(super) fn public_url(desk: &Desk) -> Option<String> {
    let own = desk.config.get::<Option<Settings>>().as_ref().map(|settings| settings.url.clone());
    own.or_else(|| Mail::of(desk)?.settings.url.clone())
}

/// URL of an order's page; `None`: it has none.
pub(super) async fn url(desk: &Desk, order: &Purchase) -> Result<Option<String>, Reject> {
    let Some(pages) = &desk.config.pages else { return Ok(None) };
    let listening = || format!("{}://{}", if pages.cert.is_some() { "https" } else { "http" }, pages.listen);
    let base = match public_url(desk) {
        Some(url) => url,
        None => launcher::business(desk).await.ok().flatten().map_or_else(listening, |business| business.desk_url),
    };
    let order_id = order.purchase_order_id.clone();
    let salt = desk.readers.read(move |connection| Ok(salt(connection, &order_id)?)).await?;
    Ok(token(desk, order, &salt).map(|token| format!("{}/supplier/{token}", base.trim_end_matches('/'))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_lasts_from_placing_until_thirty_days_after_the_end() {
        let open = Purchase { is_placed: true, ..Purchase::default() };
        let closed = Purchase { closed_time_ms: 1, ..open.clone() };
        assert!(!has_page(&Purchase::default(), 0) && has_page(&open, i64::MAX));
        assert!(has_page(&closed, AFTER_CLOSE_MS) && !has_page(&closed, AFTER_CLOSE_MS + 1));
    }
}

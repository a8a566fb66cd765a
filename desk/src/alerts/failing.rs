//! Finds deliveries that keep failing: to webhook endpoints, the mail server, shops, payment providers and carriers.

use kit::Desk;
use kit::store::{Connection, StoreError};

use crate::mail::Mail;
use crate::shipping::carrier::Gateway;
use crate::{payments, shops, webhooks};

/// How long a delivery must keep failing to raise an exception, milliseconds.
const LONG_MS: i64 = 15 * 60_000;

/// A delivery that keeps failing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failing {
    /// Name: `webhook erp`, `mail`.
    pub name: String,
    /// Cause, for people.
    pub why: String,
    /// Since when, milliseconds since 1970-01-01T00:00:00Z.
    pub since_ms: i64,
}

/// Failing connections whose errors are stored in no table: the mail server and the carrier.
#[must_use]
pub fn silent(desk: &Desk) -> Vec<Failing> {
    let mail = Mail::of(desk).and_then(|mail| mail.trouble());
    let mail = mail.map(|trouble| {
        let why = format!("mails are not taken: {}", trouble.why);
        Failing { name: "mail".to_owned(), why, since_ms: trouble.since_ms }
    });
    let carrier = desk.get::<Gateway>().health().outage().map(|(why, since_ms)| {
        let why = format!("the carrier gives no labels, or does not say where parcels are: {why}");
        Failing { name: "carrier".to_owned(), why, since_ms }
    });
    mail.into_iter().chain(carrier).collect()
}

/// Deliveries that have been failing for a while, including `silent`.
///
/// # Errors
/// See [`StoreError`].
pub fn failing(connection: &Connection, silent: Vec<Failing>, now_ms: i64) -> Result<Vec<Failing>, StoreError> {
    let mut found = silent;
    for (id, why, since_ms) in webhooks::troubles(connection)? {
        found.push(Failing {
            name: format!("webhook {id}"),
            why: format!("events do not reach {id}: {why}"),
            since_ms,
        });
    }
    for (provider, why, since_ms) in payments::troubles(connection)? {
        let why = format!("{provider} does not carry payments out: {why}");
        found.push(Failing { name: format!("payments {provider}"), why, since_ms });
    }
    found.retain(|one| now_ms - one.since_ms >= LONG_MS);
    let shops = shops::troubles(connection, now_ms)?.into_iter();
    found.extend(shops.map(|(name, why, since_ms)| Failing { name, why, since_ms }));
    Ok(found)
}

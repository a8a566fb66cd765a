//! A capability is one feature of the desk: a folder with its own tables, rules, methods, pages and tests.
//!
//! The frame (the code shared by all features) knows capabilities only through [`CAPABILITIES`]. `docs/develop/desk.md` explains how to add a
//! capability.

use std::sync::Arc;

use axum::Router;
use stockmesh_proto::feed::v1::EntryBody;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_service::access::{ask_for, carry_token};
use stockmesh_service::clock::now_ms;
use stockmesh_service::principal::Credentials;
use stockmesh_service::{Cluster, Security};
use stockmesh_types::Reject;
use tonic::service::RoutesBuilder;

use crate::config::Config;
use crate::copy::{Changes, Retiring};
use crate::feeds::Following;
use crate::keys::Keys;
use crate::people::provider::Provider;
use crate::people::sessions::Gate;
use crate::readers::Readers;
use crate::store::{Arrived, Connection, StoreError};
use crate::writer::Writer;

/// Every capability, in the order in which they receive facts. Register a new capability here.
#[rustfmt::skip]
pub const CAPABILITIES: &[&dyn Capability] = &[
    &crate::orders::Orders,
    &crate::today::Today,
    &crate::close::Close,
    &crate::figures::Figures,
    &crate::customers::Customers,
    &crate::payments::Payments,
    &crate::messages::Messages,
    &crate::own_order::OwnOrder,
    &crate::alerts::Alerts,
    &crate::shipping::Shipping,
    &crate::shops::Shops,
    &crate::sites::Sites,
    &crate::people::People,
    &crate::copy::Copies,
    &crate::api::Api,
    &crate::webhooks::Webhooks,
    &crate::outbox::Outbox,
    &crate::decisions::Decisions,
    &crate::files::Files,
    &crate::exchanges::Exchanges,
    &crate::partners::Partners,
    &crate::prices::Prices,
    &crate::gift_cards::GiftCards,
    &crate::moving::Moving,
];

/// Shared resources that the frame gives to capabilities.
pub struct Desk {
    /// Settings.
    pub config: Config,
    /// Changes.
    pub writer: Writer,
    /// Reads.
    pub readers: Readers,
    /// How connections of the service are secured.
    pub security: Security,
    /// The coordinator group.
    pub coordinator: Cluster,
    /// Keys of personal data.
    pub keys: Keys,
    /// State of the incoming feeds.
    pub following: Arc<Following>,
    /// Accounts and sessions.
    pub gate: Gate,
    /// The company's identity provider, if configured.
    pub provider: Option<Provider>,
    /// The payment provider, if configured.
    pub payments: crate::payments::provider::Gateway,
    /// Outgoing mail, if configured.
    pub mail: Option<crate::messages::Mail>,
    /// The carrier, if configured.
    pub shipping: crate::shipping::carrier::Gateway,
    /// Connected shops.
    pub shops: crate::shops::Doors,
    /// Changes that the copy of this desk lacks.
    pub changes: Arc<Changes>,
    /// Stops this desk when another machine has taken over.
    pub retiring: Arc<Retiring>,
    /// Finance.
    pub books: Cluster,
    /// Answers to forms.
    pub said: crate::web::said::Said,
    /// Feeds to other services.
    pub links: crate::outbox::Links,
    /// Becomes true when the process shuts down.
    pub stopping: tokio::sync::watch::Receiver<bool>,
}

impl Desk {
    /// Builds a request to another service on behalf of the person or system that called the desk.
    ///
    /// # Errors
    /// `INVALID_ID` for a name that can't be passed on.
    pub fn asked_by<T>(&self, credentials: &Credentials, message: T) -> Result<tonic::Request<T>, Reject> {
        let mut request = tonic::Request::new(message);
        if matches!(self.security, Security::Mtls(_)) {
            ask_for(&mut request, credentials)?;
            if let Some(token) = self.gate.token_of(credentials.caller.principal(), now_ms()) {
                carry_token(&mut request, &token)?;
            }
        }
        Ok(request)
    }
}

/// A background task.
pub type Work = futures::future::BoxFuture<'static, ()>;

/// A capability.
pub trait Capability: Send + Sync {
    /// Name under which the capability's migrations are counted. Never changes, and is not `frame`.
    fn name(&self) -> &'static str;

    /// Migrations that create the tables, oldest first. Never change a released migration: add another. Checksums enforce it.
    fn migrations(&self) -> &'static [&'static str];

    /// Whether the capability uses a fact of this writer. Only used facts are stored.
    fn uses(&self, _participant: &str, _fact: &Fact) -> bool {
        false
    }

    /// Applies a used fact to the tables, in the transaction that moves the feed's cursor.
    ///
    /// # Errors
    /// A fault: the desk stops.
    fn apply(&self, _connection: &Connection, _arrived: &Arrived<'_>) -> Result<(), StoreError> {
        Ok(())
    }

    /// Whether the capability has applied this entry from another feed. After a restore of the group, the coordinator's facts can arrive both in its
    /// feed to the desk and in its feed to finance.
    ///
    /// # Errors
    /// A fault.
    fn has_applied(&self, _connection: &Connection, _participant: &str, _body: &EntryBody) -> Result<bool, StoreError> {
        Ok(false)
    }

    /// Empties the tables that [`Self::apply`] fills. All stored facts are replayed afterwards.
    ///
    /// # Errors
    /// A fault.
    fn reset(&self, _connection: &Connection) -> Result<(), StoreError> {
        Ok(())
    }

    /// Adds its gRPC services.
    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder);

    /// The background task, which runs until the desk shuts down; `None`: there is none.
    fn work(&self, _desk: &Arc<Desk>, _stopping: tokio::sync::watch::Receiver<bool>) -> Option<Work> {
        None
    }

    /// Its pages and its JSON.
    fn pages(&self, _desk: &Arc<Desk>) -> Router {
        Router::new()
    }
}

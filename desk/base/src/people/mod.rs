//! People and systems that sign in at the desk: accounts with roles, sessions, and the log of actions.
//!
//! A session stands for a principal with roles, as a certificate does elsewhere. The access table applies to both. An operator with a
//! certificate makes the first account; further ones come from the pages. People whom the company's identity provider vouches for need no account
//! ([`provider`]). People who work at a site have a badge ([`badges`]).
//! Must not know: the work of people at the desk.

mod accounts;
mod approvers;
mod audit_log;
pub mod badges;
mod deferred;
mod grpc;
mod pages;
pub mod provider;
pub(crate) mod revoked;
mod second_factor;
pub mod sessions;
mod tables;
mod texts;
mod totp;

use kit::restore_log::{Entry, Replay, checks};
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use kit::config::{Config, Section};
use kit::jobs::{Cause, Pace, Task};
use kit::keys::Keys;
use kit::store::{Connection, audit};
use kit::web::page::Destination;
use kit::{Authenticator, Capability, Desk, StartError, TypeMap};
use stockmesh_office_proto::v1::audit_service_server::AuditServiceServer;
use stockmesh_office_proto::v1::people_service_server::PeopleServiceServer;
use stockmesh_proto::desk::v1::account_service_server::AccountServiceServer;
use stockmesh_service::clock::now_ms;
use tonic::service::RoutesBuilder;

pub use accounts::is_owner;
pub use approvers::{approvers, check_alone};
pub use deferred::{lost_access, present, words};
pub use pages::audit::{actor as audit_actor, changes as audit_changes};
pub use tables::Shop;

pub struct People;

const MIGRATIONS: &[&str] = &[
    "
-- People and systems that may sign in.
CREATE TABLE account (
    name TEXT PRIMARY KEY,
    system INTEGER NOT NULL,           -- 1: it has a key, and no password
    roles TEXT NOT NULL,               -- with blanks between them
    salt BLOB NOT NULL,                -- of the password
    secret BLOB NOT NULL,              -- argon2id of a password; SHA-256 of a key, which is random
    closed INTEGER NOT NULL,
    created_ms INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX account_by_key ON account (secret) WHERE system = 1;

-- Sessions.
CREATE TABLE session (
    token BLOB PRIMARY KEY,            -- SHA-256 of what the browser has
    name TEXT NOT NULL,
    until_ms INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX session_of ON session (name);
",
    "
-- With blanks between them, of a person whom the identity provider vouches for; null: those of the account.
ALTER TABLE session ADD COLUMN roles TEXT;
",
    badges::MIGRATION,
    "
-- Signed token of the identity provider, encrypted with the token that the browser has; null: none goes along with calls.
ALTER TABLE session ADD COLUMN vouched BLOB;
",
    "
-- Secrets that expire: a person's password link, and a system's keys from before a rotation.
CREATE TABLE temporary_secret (
    secret BLOB PRIMARY KEY,           -- SHA-256
    name TEXT NOT NULL,                -- of the account
    until_ms INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX temporary_secret_of ON temporary_secret (name, until_ms);
",
    second_factor::MIGRATION,
];

/// Deletes old failed sign-ins, even if no new one comes.
async fn prune(desk: &Desk) -> Result<Pace, Cause> {
    desk.writer.run(|connection| Ok(audit::prune_tally(connection, now_ms(), sessions::FAILED)?)).await?;
    Ok(Pace::Interval)
}

impl Capability for People {
    fn name(&self) -> &'static str {
        "people"
    }

    fn migrations(&self) -> &'static [&'static str] {
        MIGRATIONS
    }

    fn settings(&self) -> Option<Section> {
        Some(Section::optional("pages.provider", provider::Settings::check))
    }

    fn open(&self, config: &Config, resources: &mut TypeMap) -> Result<(), StartError> {
        let provider = config.get::<Option<provider::Settings>>().as_ref();
        resources.insert(provider.map(provider::Provider::open).transpose()?);
        resources.insert(sessions::SignInState::default());
        resources.insert::<Box<dyn Authenticator>>(Box::new(sessions::Sessions));
        Ok(())
    }

    fn recover(&self, connection: &Connection, config: &Config, _: &Keys) -> Result<(), StartError> {
        for revoked in revoked::apply_revoked(connection, &revoked::list(config))? {
            tracing::warn!(revoked, "this file is older than a revocation of access: it is revoked again");
        }
        Ok(())
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(AccountServiceServer::new(grpc::Handlers(desk.into())));
        routes.add_service(PeopleServiceServer::new(grpc::Handlers(desk.into())));
        routes.add_service(AuditServiceServer::new(grpc::Handlers(desk.into())));
    }

    fn jobs(&self, desk: &Arc<Desk>) -> Vec<Task> {
        let mut tasks = vec![Task::periodic("failed sign-ins", Duration::from_secs(3_600), Arc::clone(desk), |desk| {
            Box::pin(prune(desk))
        })];
        tasks.extend(kit::store::lists::mirror(desk, revoked::ACTION, revoked::list(&desk.config)));
        tasks
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        pages::routes(desk)
    }

    fn purpose(&self, path: &str) -> Option<&'static str> {
        match path {
            "/settings/people" => Some("Staff, their roles and badges"),
            "/settings/audit" => Some("Who changed what, and when"),
            _ => None,
        }
    }

    fn destinations(&self) -> &'static [Destination] {
        pages::DESTINATIONS
    }

    fn replay(&self, with: &Replay<'_>, entry: &Entry) -> Result<(), kit::store::Stop> {
        revoked::replay(with.connection, entry)?;
        Ok(second_factor::replay(with.connection, entry)?)
    }

    fn assume_worst(&self, with: &Replay<'_>, since: &str) -> Result<(), kit::store::StoreError> {
        with.connection.execute_batch("DELETE FROM session; DELETE FROM temporary_secret")?;
        let text = format!(
            "Accounts, passwords, badges, keys and links that were revoked since {since} may work again, and erased customers may be back. \
             Revoke and erase them again"
        );
        checks::add(with.connection, "access", &text)
    }
}

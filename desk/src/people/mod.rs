//! People and systems that sign in at the desk: accounts with roles, sessions, and the log of actions.
//!
//! A session stands for a principal with roles, as a certificate does elsewhere. The access table applies to both. An operator with a
//! certificate makes the first accounts. People whom the company's identity provider vouches for need no account ([`provider`]). People who
//! work at a site have a badge ([`badges`]).
//! Must not know: the work of people at the desk.

pub(crate) mod badges;
mod grpc;
mod pages;
mod present;
pub mod provider;
pub mod revoked;
pub mod sessions;
mod tables;

use std::sync::Arc;

use axum::Router;
use kit::config::{Config, Section};
use kit::keys::Keys;
use kit::store::Connection;
use kit::{Authenticator, Capability, Desk, StartError, TypeMap};
use stockmesh_proto::desk::v1::account_service_server::AccountServiceServer;
use tonic::service::RoutesBuilder;

pub use present::{present, words};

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
];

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
        routes.add_service(AccountServiceServer::new(grpc::Accounts(desk.into())));
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        pages::routes(desk)
    }
}

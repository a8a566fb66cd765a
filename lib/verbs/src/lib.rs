//! Verbs of a command line as rows of data: a row names a method, the arguments that fill its request, and the view of its answer.
//!
//! ```text
//!   rows (TOML) ── command (clap) ── request (arguments to message, pages) ──▶ service ──▶ record ── view (table, CSV, JSON)
//!                                                               verbs that are code ──▶ Verbs::show ──┘
//! ```
//!
//! `docs/develop/command-lines.md` explains how to write a row. Expressions and templates are Jinja. [`Verbs::check`] holds every row against the
//! contract.
//! Must not know: any method by name.

mod check;
mod command;
mod filters;
mod record;
mod request;
mod rows;
#[cfg(test)]
mod tests;
mod view;

use std::sync::OnceLock;

use clap::Command;
use stockmesh_json::{DescriptorPool, MessageDescriptor, Method, contract};
use stockmesh_service::access::descriptor_sets;

pub use command::Parsed;
pub use request::Invocation;
use rows::Rows;

/// Packages whose messages all services use.
const SHARED: [&str; 2] = ["stockmesh.common.v1", "stockmesh.feed.v1"];

/// The rows and views of one program.
#[derive(Debug)]
pub struct Verbs {
    package: &'static str,
    rows: Rows,
    add_flags: fn(Command) -> Command,
    /// Decoded on first use, so that `serve` doesn't pay for it.
    pool: OnceLock<DescriptorPool>,
}

impl Verbs {
    /// Reads the rows of a program that calls the services of a proto package.
    ///
    /// # Panics
    /// The text is malformed. It is part of the program, and the program's test reads it.
    #[must_use]
    pub fn new(package: &'static str, toml: &str) -> Self {
        let rows = toml::from_str(toml).unwrap_or_else(|error| panic!("the verbs of {package}: {error}"));
        Self { package, rows, add_flags: |command| command, pool: OnceLock::new() }
    }

    /// Gives every row more flags, which the program reads itself with [`Invocation::flags`].
    #[must_use]
    pub fn with_flags<F: clap::Args>(self) -> Self {
        Self { add_flags: F::augment_args, ..self }
    }

    fn pool(&self) -> &DescriptorPool {
        self.pool
            .get_or_init(|| contract(&descriptor_sets().concat()).expect("the descriptors are those of this build"))
    }

    /// Finds `Service/Method`.
    fn method(&self, name: &str) -> Result<Method, String> {
        let found = name.split_once('/').and_then(|(service, method)| {
            let service = self.pool().get_service_by_name(&format!("{}.{service}", self.package))?;
            service.methods().find(|known| known.name() == method)
        });
        found.ok_or_else(|| format!("there is no method {name}"))
    }

    fn message(&self, name: &str) -> Result<MessageDescriptor, String> {
        let mut packages = [self.package].into_iter().chain(SHARED);
        let found = packages.find_map(|package| self.pool().get_message_by_name(&format!("{package}.{name}")));
        found.ok_or_else(|| format!("there is no message {name}"))
    }
}

//! Further machines of a business: `stockmesh join`, and the main machine's side of it.
//!
//! ```text
//!   main machine                                          joined machine
//!   admin ── codes and revocations, for the desk          enrol ── keys and code, once
//!   door <──────────────── channel (TLS) ──────────────── agent ── polls, and runs its process
//!   hub ──── sites that move; certificates                transfer ── a site's files
//!   replicas ── members of the coordinator group
//!   fleet ── stored with the business (pure)              code
//! ```
//!
//! A request only records what shall be. The hub's upkeep brings the rest about in steps that can be repeated, so a crash leaves nothing half done.
//!
//! Must not know: people and their roles.

mod admin;
mod agent;
mod channel;
mod code;
mod door;
mod enrol;
pub(crate) mod fleet;
mod hub;
mod replicas;
mod revocations;
#[cfg(test)]
mod tests;
mod transfer;

pub(crate) use admin::service;
pub(crate) use agent::{require_not_revoked, site_process, status, up};
pub(crate) use enrol::{JoinArgs, join};
pub use fleet::Fleet;
pub(crate) use hub::Hub;

use crate::folder::Folder;

/// Whether a folder belongs to a machine that joined a business, and not to the main machine.
#[must_use]
pub fn is_joined(folder: &Folder) -> bool {
    agent::Membership::file(folder).exists()
}

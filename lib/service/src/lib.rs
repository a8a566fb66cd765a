//! Code shared by the services' shells (the I/O around their pure cores): secure connections, callers, statuses, feed links, command lines.
//!
//! Services never import each other, so that each can be upgraded alone. Their common parts are here. This crate knows the contract
//! (`stockmesh-proto`) and the transport, and nothing of stock, orders or books. It decides nothing about business: a
//! [`Reject`](stockmesh_types::Reject) passes through unchanged.
//!
//! ```text
//!   cli.rs of a service ── program, call, config, output, files ── command lines and config files
//!          │
//!   shell of a service ─── server ── tls, traffic, access, status ── requests come in
//!          │                      └─ metrics ───────────────────────── monitoring reads
//!          ├────────────── web ─────────────────────────────────── browsers come in
//!          │               client (Dialer, Cluster) ──────────────── requests go out
//!          └────────────── link (push, pull; both ends) ──────────── feeds, resumed from cursors
//! ```
//!
//! Reading order: [`tls`], [`principal`], [`access`], [`status`], [`traffic`], [`server`], [`client`], [`link`], then the small ones.

#![warn(missing_docs)]

pub mod access;
mod allocator;
mod batching;
pub mod call;
pub mod card_seal;
pub mod certs;
pub mod client;
pub mod clock;
pub mod config;
mod data_folder;
pub mod files;
pub mod governed;
pub mod http;
pub mod line_amount;
pub mod link;
pub mod logging;
pub mod metrics;
pub mod moment;
pub mod new_file;
pub mod notes;
pub mod outbound;
pub mod output;
pub mod page;
pub mod principal;
pub mod program;
pub mod reasons;
mod reflection;
pub mod request;
pub mod restore_log;
pub mod secret_file;
pub mod server;
pub mod status;
pub mod text;
pub mod time_zones;
pub mod tls;
pub mod traffic;
pub mod verb;
pub mod web;
pub mod weigh;

pub use client::{Channels, Cluster, DialError, Dialer, sendable};
pub use clock::Clock;
pub use data_folder::{DataFolder, DataFolderError};
pub use principal::Caller;
pub use tls::{Identity, Security, TlsError, TlsFiles};

/// Largest message that our servers and clients accept or send. Pass it to every generated client and server:
/// `.max_decoding_message_size(MAX_MESSAGE_BYTES).max_encoding_message_size(MAX_MESSAGE_BYTES)`.
pub const MAX_MESSAGE_BYTES: usize = 4 * 1024 * 1024;

/// Largest HTTP/2 frame that servers and clients accept. Each frame costs its sender a write and its receiver two reads. A log entry with a few
/// hundred orders exceeds 100 KiB, which is seven frames of the usual 16 KiB.
const MAX_FRAME_BYTES: u32 = 256 * 1024;

// Linked only for the features that it selects.
use stockmesh_features as _;

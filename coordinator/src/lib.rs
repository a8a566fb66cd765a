//! The coordinator's shell: the replica and its driver, the log on disk, the feeds, gRPC, and the command line.
//!
//! ```text
//!   cli ── grpc (handlers, forwarding, feeds) ── driver ── leader ── replica (sans-I/O Raft)
//!               │                                  │  └── storage (log, snapshots)
//!               └── transport (peers)              └── machine (coordinator core) ── outbox (our feeds)
//! ```
//!
//! Business rules are in `stockmesh-coordinator-core`; nothing here knows the meaning of an order.
//!
//! Reading order: [`replica`], [`storage`], [`outbox`], [`machine`], [`taking`], [`leader`], [`driver`], [`transport`], [`grpc`],
//! [`serve`], [`restore`], [`restore_log`].

pub mod business_settings;
pub mod changes;
mod chunks;
pub mod cli;
pub mod config;
pub mod driver;
pub mod exchange;
pub mod fault;
pub mod governed;
pub mod grpc;
pub mod history;
pub mod leader;
pub mod machine;
pub mod outbox;
pub mod prices;
pub mod replica;
pub mod restore;
pub mod restore_log;
mod scrub;
pub mod serve;
pub mod storage;
pub mod taking;
pub mod taxes;
mod threads;
mod time_zones;
pub mod transport;

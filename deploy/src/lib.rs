//! The launcher: `stockmesh up` runs a whole business on one machine, from one folder.
//!
//! ```text
//!   cli ── up, status                        service: this program as one of the four services
//!    │
//!   grpc ── wire, network                    the desk reads and changes the business
//!    │      sites                            adds sites in the background
//!    │      join                             further machines, and their side of it
//!    │
//!   launcher                                 one change at a time: check, store, restart, undo
//!    │
//!   business ──> settings ──> supervisor ──> process, log
//!   (stored)     (pure)       certificates    small_shop: the business of `stockmesh-sim up`
//! ```
//!
//! Must not know: stock, orders and books (only `sample` enters some), or the simulator. Only the simulator and the tests import this package.

mod backup;
pub mod business;
pub mod certificates;
pub mod cli;
pub mod database;
pub mod folder;
mod grpc;
pub mod join;
pub mod launcher;
mod log;
mod network;
mod page_ports;
pub mod ports;
pub mod process;
pub mod sample;
pub mod service;
pub mod settings;
mod sites;
pub mod small_shop;
pub mod supervisor;
mod wire;

pub use wire::postal_address;

/// Prints a line for the operator. A closed terminal or a full disk must not end the business, so errors are dropped.
pub(crate) fn tell(line: impl std::fmt::Display) {
    use std::io::Write as _;
    let _ = writeln!(std::io::stdout(), "{}", stockmesh_service::output::plain_line(format_args!("{line}")));
}

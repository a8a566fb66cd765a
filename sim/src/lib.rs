//! The Stockmesh simulator. It starts a whole network of real processes on one machine, plays a stream of orders, and kills parts of the network. It
//! then compares the network's state with everything that the network acknowledged.
//!
//! ```text
//!   streams ── orders of real retailers, or generated in their shape (pure)
//!      │
//!   network ── certificates, ports, processes, clients; processes and certificates are the launcher's (`deploy/`)
//!      │
//!   demo ───── set-up, customers, node staff, faults, aftermath; acknowledged facts
//!      │
//!   checks ─── one guarantee to a file, over the evidence     report: summary, page, JSON
//!
//!   bench ──── a coordinator group under load: orders a second, latency      load: scenarios in open loop, limits, the knee
//!   shop ───── the launcher's small shop, with sample customers and orders to browse
//!   chaos ──── a package of its own: whole networks from one seed, without processes, with all faults, and the invariants
//!   stories ── hard cases of retail on such a network without faults, checked in the books to the cent
//! ```
//!
//! Reading order: [`streams`], [`network`], [`demo`], [`checks`], [`report`]. Tests that need a network use [`network::Network`]; no product code
//! imports this package.

pub mod bench;
pub mod checks;
pub mod cli;
pub mod demo;
pub mod load;
pub mod network;
pub mod report;
pub mod shop;
pub mod stories;
pub mod streams;

pub use stockmesh::service::{SERVICE_ARGUMENT, service_main};
pub use stockmesh_chaos as chaos;

//! The contract of Stockmesh: generated messages, gRPC services, and checked conversions.
//!
//! The `.proto` files beside this package are the source; protox compiles them, so that no protoc is needed. Messages are plain data
//! (prost) and may be imported by the cores; clients and servers come with the feature `grpc`, for the shells.
//!
//! ```text
//!   stockmesh/common/v1   identities, money, orders          imported by all others
//!   stockmesh/feed/v1     feed entries, links, facts         between services
//!   stockmesh/node/v1     work of people and tills at a site
//!   stockmesh/coordinator/v1   orders, master data, rights, cluster
//!   stockmesh/finance/v1  the books
//!   stockmesh/desk/v1     customers, order stories, accounts
//!   stockmesh/raft/v1     the log's commands, replica transport
//! ```
//!
//! New files that only the desk uses go to `office/`, a package of its own: an edit here rebuilds every service.
//!
//! [`convert`] turns wire values into those of `stockmesh-types`, and names the field of any invalid value. [`entry`] makes and checks feed entries.
//! [`address`] formats postal addresses for paper, [`prices`] adds taxes to prices and charges, and [`tax_rates`] finds their rates.

#![warn(missing_docs)]

pub mod address;
pub mod bills;
mod cash;
pub mod convert;
pub mod entry;
pub mod prices;
#[cfg(feature = "grpc")]
pub mod rpc;
#[cfg(feature = "grpc")]
pub mod streams;
pub mod tax_rates;
pub mod till;

/// Identities, money, orders.
pub mod common {
    /// Version 1.
    #[allow(missing_docs, clippy::all, clippy::pedantic)]
    pub mod v1 {
        include!(concat!(env!("OUT_DIR"), "/stockmesh.common.v1.rs"));
    }
}

/// Feed entries, links and facts.
pub mod feed {
    /// Version 1.
    #[allow(missing_docs, clippy::all, clippy::pedantic)]
    pub mod v1 {
        include!(concat!(env!("OUT_DIR"), "/stockmesh.feed.v1.rs"));
    }
}

/// The node's API.
pub mod node {
    /// Version 1.
    #[allow(missing_docs, clippy::all, clippy::pedantic)]
    pub mod v1 {
        include!(concat!(env!("OUT_DIR"), "/stockmesh.node.v1.rs"));
    }
}

/// The coordinator's API.
pub mod coordinator {
    /// Version 1.
    #[allow(missing_docs, clippy::all, clippy::pedantic)]
    pub mod v1 {
        include!(concat!(env!("OUT_DIR"), "/stockmesh.coordinator.v1.rs"));
    }
}

/// Finance's API.
pub mod finance {
    /// Version 1.
    #[allow(missing_docs, clippy::all, clippy::pedantic)]
    pub mod v1 {
        include!(concat!(env!("OUT_DIR"), "/stockmesh.finance.v1.rs"));
    }
}

/// The desk's API.
pub mod desk {
    /// Version 1.
    #[allow(missing_docs, clippy::all, clippy::pedantic)]
    pub mod v1 {
        include!(concat!(env!("OUT_DIR"), "/stockmesh.desk.v1.rs"));
    }
}

/// The coordinator's log and replica transport.
pub mod raft {
    /// Version 1.
    #[allow(missing_docs, clippy::all, clippy::pedantic)]
    pub mod v1 {
        include!(concat!(env!("OUT_DIR"), "/stockmesh.raft.v1.rs"));
    }
}

/// The encoded `google.protobuf.FileDescriptorSet` of every file here, for server reflection.
pub const FILE_DESCRIPTOR_SET: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/stockmesh.fds"));

/// Highest feature level that this build supports. 1: the first release. 2: everything that came with log commands beyond 20. 3: reservations. 4:
/// refunds record the people involved and wait for a second person; orders that wait for credit record who placed them. 5: amendments change the
/// taxes of an order, and finance hears of each purchase order's supplier. From level 6 on, units that a site refuses are
/// expected again. 7: routing rules, closures of nodes, and moves to a chosen node. Level 7 may change until a release names it.
pub const FEATURE_LEVEL: u32 = 7;

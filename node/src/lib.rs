//! The shell of a node: the actor that owns a site's stock, its durable store, its links, its API and its command line.
//!
//! ```text
//!   gRPC ── parse ──┐                                     ┌──> sync thread: one sync, marker
//!   links (pull) ───┼──> NodeActor ──> writer: Engine ────┤
//!   pages of reads ─┘    (mailbox)     (NodeState, store) └──> then: answers are sent, entries are published to links (push)
//! ```
//!
//! The writer drains the queue, runs all requests on the [core](stockmesh_node_core)'s state, and writes the changes as one group. No answer or feed
//! entry leaves until the group is synced and the marker file records its feed position.
//!
//! Must not be here: decisions about stock or rights; the core makes them.
//!
//! Reading order: [`config`], [`store`], [`engine`], [`writer`], [`actor`], [`tail`], [`links`], [`recovery`],
//! [`ended_epoch`], [`reporting`], [`backup`], [`calendar`], [`copies`], [`decisions`], [`pick_list`], [`warehouse`], [`grpc`], [`floor`], [`serve`], [`cli`].

pub mod actor;
pub mod backup;
pub mod calendar;
pub mod carrier;
pub mod cli;
pub mod config;
pub mod copies;
pub mod decisions;
pub mod ended_epoch;
pub mod engine;
pub mod feed_pages;
pub mod floor;
pub mod gift_cards;
pub mod grpc;
pub mod links;
pub mod paper;
pub mod pick_list;
pub mod recovery;
pub mod reporting;
pub mod serve;
pub mod store;
pub mod tail;
pub mod warehouse;
pub mod writer;

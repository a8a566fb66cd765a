//! Tests of a node with its store, in one program: every extra test program costs a link step.

mod actor;
mod api;
mod backup;
#[path = "../common/mod.rs"]
mod common;
mod damage;
mod floor;
mod handhelds;
#[path = "../common/host.rs"]
mod host;
mod migration;
mod recovering;
mod store;
mod tills;

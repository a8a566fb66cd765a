//! The desk: the service through which office staff and other systems use the network.
//!
//! Each feature is a capability: one folder, plus one line in [`capability`]. The shared code (the frame) gives each capability a database file for
//! its tables, the network's facts, connections to other services, gRPC, pages and JSON.
//!
//! ```text
//!   coordinator ── Pull ──▶ feeds ─┐                       ┌─ store (SQLite; cursor and effect in one transaction)
//!   finance's archive ─ read ─────▶┤ writer (one thread) ──┤
//!   people, systems ── gRPC, web ──┘   capabilities        └─ readers ──▶ pages, JSON, command line
//! ```
//!
//! Reading order: [`config`], [`store`], [`writer`], [`capability`], [`feeds`], then the capabilities ([`orders`], [`customers`], [`sites`],
//! [`people`], [`payments`], [`decisions`]), [`outbox`], [`copy`], [`web`], [`serve`], [`cli`]. Office pages: [`today`], [`close`], [`figures`].
//! Customers get [`messages`], and see [`own_order`]. Parcels at carriers: [`shipping`]. Other systems connect to the network through [`api`],
//! [`webhooks`], [`files`], [`partners`] and [`shops`], by way of [`http`].

pub mod alerts;
pub mod api;
pub mod capability;
pub mod cli;
pub mod close;
pub mod config;
pub mod copy;
pub mod customers;
pub mod decisions;
pub mod exchanges;
pub mod feeds;
pub mod figures;
pub mod files;
pub mod gift_cards;
pub mod http;
pub mod keys;
pub mod messages;
pub mod moving;
pub mod orders;
pub mod outbox;
pub mod own_order;
pub mod partners;
pub mod payments;
pub mod people;
pub mod prices;
pub mod readers;
pub mod serve;
pub mod shipping;
pub mod shops;
pub mod sites;
mod status;
pub mod store;
pub mod today;
pub mod web;
pub mod webhooks;
pub mod writer;

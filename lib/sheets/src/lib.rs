//! Tables of items, prices, stock, purchase orders and receipts. Each kind has one list of headings and one reader, so every importer reads a file alike.
//!
//! ```text
//!   Opened -- fields --> Matched -- items, prices, stock, purchases --> Sheet: good rows, faults of the others
//!                                    \- shopify: a shop's product export, as items or prices
//! ```
//!
//! [`products`] reads items, prices and stock from one table, with the same headings, as products with variants.
//!
//! Must not know: the file system, services, what the network holds.

#![warn(missing_docs)]

pub mod fields;
pub mod items;
pub mod prices;
pub mod products;
pub mod purchases;
mod sheet;
mod shopify;
pub mod stock;

pub use sheet::{Options, Sheet};

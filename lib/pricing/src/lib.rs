//! Computes prices of goods identically at the desk, in shops and at tills. All functions are pure: no clock, random numbers or I/O.
//!
//! ```text
//!   price list ── market (channel, currency, day) ──▶ the applicable price, and why ───▶ basket ──▶ prices of lines, to the minor unit
//!                                                                                          │
//!   order ── compare ──▶ lines that differ from the list price           signature ◀───────┘
//! ```
//!
//! Reading order: [`price`], [`scope`], [`list`], [`basket`], [`bundle`], [`promotions`], [`compare`], [`prior`], [`signature`].

#![warn(missing_docs)]

pub mod basket;
pub mod budgets;
pub mod bundle;
pub mod compare;
pub mod list;
pub mod price;
pub mod prior;
pub mod promotions;
pub mod scope;
pub mod signature;

pub use basket::{Priced, Wanted, price_basket};
pub use compare::{Difference, Terms, differences, seen_minor};
pub use list::{Found, Market, PriceList, Why};
pub use price::{Period, Price, Step};
pub use scope::Scope;
pub use signature::Signature;

//! A JSON API for every public method, derived from the contract's descriptors.
//!
//! ```text
//!   POST /v1/Service/Method ─┐                       ┌─ read ──▶ the request, encoded ──▶ its service
//!   readable addresses ──────┴─▶ contract, addresses ┤
//!                                                    └─ write ◀─ the answer, encoded
//!   openapi ◀── the same descriptors, with the comments of the protos
//! ```
//!
//! Messages use the JSON format of `stockmesh_json`.
//! Must not know: callers, connections.

mod addresses;
mod contract;
mod openapi;
mod places;
mod required;
pub mod shop;
mod tags;

pub use addresses::{ADDRESSES, Address, Found, PLAIN, find, request_of};
pub use contract::Contract;
pub use openapi::document;
pub use places::{NamedPlace, PlaceKind, named_places};
pub use stockmesh_json::{
    Described, MessageDescriptor, MessageType, Method, decode, read, set_text, text_of, write, write_part,
};
pub use tags::{edited, has, tag};

#[cfg(test)]
mod tests;

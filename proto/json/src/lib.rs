//! Messages of the contract as JSON, driven by their descriptors: one form for the desk and for nodes.
//!
//! Field names are those of the protos. 64-bit integers are numbers; the few that exceed 2^53 are strings. An enum value is its name in
//! lower case, without the enum's prefix: `PAYMENT_TERMS_PREPAID` is `prepaid`.
//!
//! Must not know: callers, connections.

#![warn(missing_docs)]

mod describe;
mod message;
mod read;
mod schema;
mod write;

pub use describe::{Described, describe};
pub use message::{contract, decode, encode, set_text, text_of};
pub use prost_reflect::{DescriptorPool, DynamicMessage as MessageType, MessageDescriptor, MethodDescriptor as Method};
pub use read::read;
pub use schema::{Schema, first_sentence};
pub use write::{field_name, word, write, write_part};

/// Fields written as strings because they exceed 2^53, the largest integer that every JSON reader keeps exactly.
pub const BEYOND_2_53: &[&str] = &["stockmesh.coordinator.v1.SourcingSummary.gap_ppm"];

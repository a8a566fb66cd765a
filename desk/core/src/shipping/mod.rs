//! Parcels at carriers: rules for choosing a service, interpreting scans, and raising exceptions for a person.
//!
//! ```text
//!   rates, promised day ── choice ──▶ service that is bought
//!   scans of a carrier ── track ────▶ where a parcel is ── story (`crate::story`), events, exceptions
//! ```
//!
//! Must not know: any particular carrier.

mod choice;
pub mod customs;
mod sscc;
mod track;

pub use choice::{Rate, allows_carrier, price_of, promised_day, rank};
pub use sscc::{is_prefix, sscc};
pub use track::{Delivery, Scan, Tracked, turns};

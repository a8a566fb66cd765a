//! A site's copies of data that the desk or the coordinator owns. With them the site goes on while its links are cut.
//!
//! ```text
//!   desk ══▶ refresh, run by polling ──▶ side file ──▶ gRPC, pages of the floor
//! ```
//!
//! A copy supplies its tables and one round of fetching. [`polling`] repeats the round, and [`side_file`] opens, locks and replaces the file.
//! Recipients and decisions have loops of their own, because somebody waits for them.
//!
//! Must not know: requests, pages.

pub mod badges;
pub mod business_settings;
pub(crate) mod decisions;
pub mod items;
pub(crate) mod personal_key;
pub mod polling;
pub mod prices;
pub(crate) mod promotions;
pub mod recipients;
pub mod side_file;
pub mod sites;

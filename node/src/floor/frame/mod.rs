//! What every job's page shares: its frame, the static files, and what a handheld needs without Wi-Fi.
//!
//! Scripts lie beside their jobs, but are served from one folder (`statics`). So they import each other as `./name.js`.

pub mod bundle;
pub mod page;
pub(super) mod statics;
pub mod team;
pub(super) mod texts;
pub(super) mod visit;

//! Shared parts of every job's page: its frame, the static files, and a handheld's needs without Wi-Fi.
//!
//! Scripts lie beside their jobs, but are served from one folder (`statics`). So they import each other as `./name.js`.

pub mod bundle;
pub mod page;
pub(super) mod statics;
pub mod team;
pub(super) mod texts;
pub(super) mod visit;

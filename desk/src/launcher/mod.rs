//! The launcher that runs this desk, if there is one: `stockmesh up`.
//!
//! Must not know: the launcher's code. The two meet in `launcher.proto`.

use std::net::SocketAddr;
use std::path::PathBuf;

use kit::Capability;
use kit::config::Section;
use serde::Deserialize;
use stockmesh_types::{Reason, Reject};

pub struct Launcher;

/// The table `[launcher]`, which the launcher writes.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Settings {
    /// Address of its `LauncherService`.
    pub address: SocketAddr,
    /// File with the token of the link by which the first person becomes the owner. It is deleted once the link is used.
    pub owner_link: PathBuf,
}

impl Settings {
    fn check(&self) -> Result<(), Reject> {
        if self.address.port() == 0 {
            return Err(Reject::new(Reason::InvalidValue, "the launcher's port is missing").field("address"));
        }
        Ok(())
    }
}

impl Capability for Launcher {
    fn name(&self) -> &'static str {
        "launcher"
    }

    fn settings(&self) -> Option<Section> {
        Some(Section::optional("launcher", Settings::check))
    }
}

//! The program that a measured group's replicas run.

use std::path::PathBuf;
use std::process::Command;

use anyhow::Context as _;

const IN_SIMULATOR: &[&str] = &[crate::SERVICE_ARGUMENT, "coordinator"];

/// A build of `stockmesh-coordinator` or of `stockmesh-sim`.
#[derive(Clone, Debug)]
pub(crate) struct Program {
    pub path: PathBuf,
    /// Arguments that make the program act as a coordinator.
    pub arguments: &'static [&'static str],
}

impl Program {
    /// The running simulator.
    pub fn own() -> anyhow::Result<Self> {
        let path = std::env::current_exe().context("this program's own file can't be found")?;
        Ok(Self { path, arguments: IN_SIMULATOR })
    }

    /// Checks a program with the command line, because other groups may take long to fill.
    pub fn named(text: &str) -> Result<Self, String> {
        let path = std::fs::canonicalize(text).map_err(|error| error.to_string())?;
        let version =
            Command::new(&path).arg("--version").output().map_err(|error| format!("it can't be run: {error}"))?;
        match String::from_utf8_lossy(&version.stdout).split(' ').next() {
            Some("stockmesh-sim") => Ok(Self { path, arguments: IN_SIMULATOR }),
            Some("stockmesh-coordinator") => Ok(Self { path, arguments: &[] }),
            _ => Err("it is neither stockmesh-coordinator nor stockmesh-sim".to_owned()),
        }
    }
}

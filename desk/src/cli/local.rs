//! Commands that work directly on the desk's database file, on the desk's machine.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use kit::store;
use serde_json::json;
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::program::Failure;

use super::{refused, settings};
use crate::CAPABILITIES;

/// Where the file is.
#[derive(clap::Args, Clone, Debug)]
pub(super) struct Data {
    /// Folder of the desk's file
    #[arg(long, value_name = "DIR", required_unless_present = "config", conflicts_with = "config")]
    data_dir: Option<PathBuf>,
    /// Config file that names the folder
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
}

impl Data {
    fn dir(&self) -> Result<PathBuf, Failure> {
        match (&self.data_dir, &self.config) {
            (Some(dir), _) => Ok(dir.clone()),
            (None, Some(file)) => settings(file).map(|config| config.data_dir),
            (None, None) => Err(Failure::usage("give --data-dir or --config")),
        }
    }
}

fn with_dir(data: &Data, output: OutputFormat, work: impl FnOnce(&Path) -> ExitCode) -> ExitCode {
    match data.dir() {
        Ok(dir) => work(&dir),
        Err(failure) => failure.report(output),
    }
}

pub(super) fn backup(file: &Path, data: &Data, output: OutputFormat) -> ExitCode {
    with_dir(data, output, |dir| match store::backup(dir, file) {
        Ok(bytes) => {
            let table = Table::new(&["backup", "bytes"]).row(vec![file.display().to_string(), bytes.to_string()]);
            print(output, &table, &json!({ "backup": file, "bytes": bytes }));
            ExitCode::SUCCESS
        }
        Err(error) => refused(output, &error),
    })
}

pub(super) fn restore(file: &Path, data: &Data, output: OutputFormat) -> ExitCode {
    with_dir(data, output, |dir| match store::restore(file, dir) {
        Ok(()) => {
            let table = Table::new(&["restored"]).row(vec![dir.display().to_string()]);
            print(output, &table, &json!({ "restored": dir }));
            ExitCode::SUCCESS
        }
        Err(error) => refused(output, &error),
    })
}

pub(super) fn rebuild(data: &Data, output: OutputFormat) -> ExitCode {
    with_dir(data, output, |dir| match store::rebuild(dir, CAPABILITIES) {
        Ok(facts) => {
            let table = Table::new(&["facts taken anew"]).row(vec![facts.to_string()]);
            print(output, &table, &json!({ "facts": facts }));
            ExitCode::SUCCESS
        }
        Err(error) => refused(output, &error),
    })
}

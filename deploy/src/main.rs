//! The `stockmesh` binary: the launcher, and each service that it starts.

use std::env::args_os;
use std::process::ExitCode;

use stockmesh::service::{linked_main, service_main};

fn main() -> ExitCode {
    let service = linked_main(args_os()).or_else(|| service_main(args_os()));
    service.unwrap_or_else(|| stockmesh::cli::main(args_os()))
}

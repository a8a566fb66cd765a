//! The `stockmesh` binary: the launcher, and each service that it starts.

use std::process::ExitCode;

fn main() -> ExitCode {
    stockmesh::service::service_main(std::env::args_os()).unwrap_or_else(|| stockmesh::cli::main(std::env::args_os()))
}

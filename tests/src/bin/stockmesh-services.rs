//! All services in one program, so that these tests can start each service as its own process. It calls the same entry points as the
//! services' own binaries.

use std::process::ExitCode;

fn main() -> ExitCode {
    stockmesh_sim::service_main(std::env::args_os()).unwrap_or_else(|| {
        eprintln!(
            "error: this program only runs services: give `service coordinator|node|finance|desk serve --config FILE`"
        );
        ExitCode::from(2)
    })
}

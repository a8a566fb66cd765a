//! Runs this program as one of the services. Every process that the launcher or the simulator runs starts this way.

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::ExitCode;

use nix::sys::prctl::{set_name, set_pdeathsig};
use nix::sys::signal::Signal;
use nix::unistd::getppid;

/// First argument that makes this program a service: `stockmesh service node serve --config node.toml`.
pub const SERVICE_ARGUMENT: &str = "service";
/// Variable with the process id of the launcher that started a service.
pub(crate) const PARENT: &str = "STOCKMESH_PARENT";

/// Runs a service if the arguments ask for one. Otherwise returns `None`, and the program continues as itself.
///
/// Any program may call this first in its `main`, and then be the program of a [`crate::process::ServiceProcess`].
#[must_use]
pub fn service_main(args: impl IntoIterator<Item = OsString>) -> Option<ExitCode> {
    let mut args = args.into_iter().skip(1);
    if args.next()? != SERVICE_ARGUMENT {
        return None;
    }
    // A service must not outlive the program that started it, however that ends.
    if let Err(errno) = set_pdeathsig(Signal::SIGKILL) {
        eprintln!("error: the end of the parent process can't be followed ({errno})");
        return Some(ExitCode::FAILURE);
    }
    if let Ok(parent) = std::env::var(PARENT) {
        // The launcher may have ended before that call.
        if parent != getppid().to_string() {
            return Some(ExitCode::FAILURE);
        }
        // It starts /proc/self/exe, which `top` would list as "exe".
        let _ = set_name(c"stockmesh");
    }
    let kind = args.next().unwrap_or_default();
    Some(run(kind.to_str().unwrap_or_default(), args).unwrap_or_else(|| {
        eprintln!("error: {kind:?} is no service: give coordinator, node, finance or desk");
        ExitCode::from(2)
    }))
}

/// Runs a service if this program was started under its name: in the package, `stockmesh-node` is a link to `stockmesh`.
#[must_use]
pub fn linked_main(args: impl IntoIterator<Item = OsString>) -> Option<ExitCode> {
    let mut args = args.into_iter();
    let program = PathBuf::from(args.next()?);
    run(program.file_name()?.to_str()?.strip_prefix("stockmesh-")?, args)
}

fn run(kind: &str, args: impl Iterator<Item = OsString>) -> Option<ExitCode> {
    let of = |name: &str| [OsString::from(name)].into_iter().chain(args);
    Some(match kind {
        "coordinator" => stockmesh_coordinator::cli::main(of("stockmesh-coordinator")),
        "node" => stockmesh_node::cli::main(of("stockmesh-node")),
        "finance" => stockmesh_finance::cli::main(of("stockmesh-finance")),
        "desk" => stockmesh_desk::cli::main(of("stockmesh-desk")),
        _ => return None,
    })
}

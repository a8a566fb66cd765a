//! Runs this program as one of the services. Every process that the launcher or the simulator runs starts this way.

use std::ffi::OsString;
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
    let of = |name: &str| [OsString::from(name)].into_iter().chain(args);
    Some(match kind.to_str() {
        Some("coordinator") => stockmesh_coordinator::cli::main(of("stockmesh-coordinator")),
        Some("node") => stockmesh_node::cli::main(of("stockmesh-node")),
        Some("finance") => stockmesh_finance::cli::main(of("stockmesh-finance")),
        Some("desk") => stockmesh_desk::cli::main(of("stockmesh-desk")),
        _ => {
            eprintln!("error: {kind:?} is no service: give coordinator, node, finance or desk");
            ExitCode::from(2)
        }
    })
}

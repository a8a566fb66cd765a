//! Certificates of a network's processes and of the simulator, issued by the network's own development CA.

use stockmesh::certificates::{Certificates, principal};
use stockmesh::folder::Folder;
use stockmesh::settings::ProcessSettings;
use stockmesh_types::PrincipalKind;

use super::FINANCE;
use super::config::hosted;

/// Name of the simulator's own certificate.
pub const SIMULATOR: &str = "simulator";
/// Name of the certificate with which the checks read the heads of feeds, as their consumer would.
pub const AUDITOR: &str = "auditor";

/// Creates the CA, the simulator's certificates, and one named after each process. Existing certificates are kept until they end soon.
pub(crate) fn issue(folder: &Folder, processes: &[ProcessSettings]) -> anyhow::Result<()> {
    let ca = Certificates::open(&folder.certificates(), "Stockmesh development CA")?;
    for process in processes {
        let nodes: Vec<_> = hosted(process).iter().map(|node| principal(PrincipalKind::Node, node)).collect();
        ca.ensure(
            &process.name,
            if nodes.is_empty() { std::slice::from_ref(&process.principal) } else { &nodes },
            &[],
        )?;
    }
    ca.ensure(AUDITOR, &[principal(PrincipalKind::Finance, FINANCE)], &[])?;
    ca.ensure(SIMULATOR, &[PrincipalKind::System, PrincipalKind::User].map(|kind| principal(kind, SIMULATOR)), &[])
}

/// Prints the variables with which command lines use the simulator's certificate.
pub(crate) fn print_exports(dir: &std::path::Path) {
    for (flag, file) in [("CA", "ca"), ("CERT", "simulator"), ("KEY", "simulator-key")] {
        println!("  export STOCKMESH_TLS_{flag}={}", dir.join(format!("certificates/{file}.pem")).display());
    }
}

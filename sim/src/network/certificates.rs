//! Certificates of a network's processes and of the simulator, issued by the network's own development CA.

use std::path::Path;

use stockmesh::certificates::{Certificates, principal};
use stockmesh_service::certs::DevCa;
use stockmesh_types::{Principal, PrincipalKind};

use super::layout::Layout;
use super::{DESK, FINANCE, GROUP, REPLICAS};

/// Name of the simulator's own certificate.
pub const SIMULATOR: &str = "simulator";
/// Name of the certificate with which the checks read the heads of feeds, as their consumer would.
pub const AUDITOR: &str = "auditor";

/// Creates the CA and a certificate named after each process. Existing certificates are kept until they end soon.
///
/// # Errors
/// Files that can't be read or written.
pub fn issue(dir: &Path, layout: &Layout) -> anyhow::Result<DevCa> {
    let ca = Certificates::open(dir, "Stockmesh development CA")?;
    let issue = |name: &str, principals: &[Principal]| ca.ensure(name, principals, &[]);
    for replica in 1..=REPLICAS {
        let name = super::config::replica_name(replica);
        issue(&name, &[principal(PrincipalKind::Coordinator, &GROUP.to_string())])?;
    }
    for (host, nodes) in layout.processes() {
        let hosted: Vec<_> = nodes.iter().map(|node| principal(PrincipalKind::Node, &node.node)).collect();
        issue(&super::config::node_process_name(&host), &hosted)?;
    }
    let finance = principal(PrincipalKind::Finance, FINANCE);
    issue(super::config::FINANCE_PROCESS, std::slice::from_ref(&finance))?;
    issue(AUDITOR, &[finance])?;
    issue(super::config::DESK_PROCESS, &[principal(PrincipalKind::Desk, DESK)])?;
    issue(SIMULATOR, &[principal(PrincipalKind::System, "simulator"), principal(PrincipalKind::User, "simulator")])?;
    Ok(DevCa::open(dir)?)
}

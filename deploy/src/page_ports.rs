//! Keeps the ports of all pages in one block, which a container or a firewall can publish: the office's, then one for each site's floor.
//!
//! Must not know: processes.

use std::collections::BTreeSet;
use std::net::TcpListener;

use anyhow::Context as _;

use crate::business::{Business, Placement, free_ports};

/// The floor's port of the site at this index.
fn floor_port_of(office_port: u16, index: usize) -> Option<u16> {
    office_port.checked_add(u16::try_from(index + 1).ok()?)
}

/// Moves the block, so that it begins at `first`.
pub(crate) fn move_to(business: &mut Business, first: u16) -> anyhow::Result<()> {
    business.machine.pages_port = first;
    let mut block = vec![first];
    for (index, site) in business.sites.iter_mut().enumerate() {
        if let Placement::Here { floor_port, .. } = &mut site.placement {
            *floor_port = floor_port_of(first, index).context("--port leaves no room for the sites' ports")?;
            block.push(*floor_port);
        }
    }
    let ports = business.ports();
    let is_distinct = ports.iter().collect::<BTreeSet<_>>().len() == ports.len();
    anyhow::ensure!(is_distinct, "--port {first} overlaps the services' own ports: choose one below 14000");
    for port in block {
        TcpListener::bind((business.machine.listen, port)).with_context(|| format!("port {port} can't be used"))?;
    }
    Ok(())
}

/// Ports for the next site. Its floor continues the block if that port is free.
pub(crate) fn place_site(business: &Business) -> anyhow::Result<Placement> {
    let mut taken = business.ports();
    let next = floor_port_of(business.machine.pages_port, business.sites.len())
        .filter(|port| !taken.contains(port) && TcpListener::bind((business.machine.listen, *port)).is_ok());
    taken.extend(next);
    let [port, other] = free_ports(&taken)?;
    Ok(Placement::Here { port, floor_port: next.unwrap_or(other) })
}

//! Mends the sites that releases up to 0.3.0 registered: on their country's default town, and with estimates for costs.
//!
//! It stores nothing, because a mended site no longer matches. Must not know: processes and files.

use std::sync::Arc;
use std::time::Duration;

use stockmesh_office_proto::v1::SiteProfile;
use stockmesh_proto::common::v1::{NodeKind, Place};
use stockmesh_proto::coordinator::v1::{Node, NodeChange, NodeCosts};
use stockmesh_types::{Backoff, Country};
use tonic::Status;

use crate::business::Business;
use crate::launcher::Launcher;
use crate::{network, tell};

/// The coordinator refuses the change until its feature level is 7.
const RETRY: Backoff = Backoff::doubling(1_000, 30_000);
/// Most changes of one `UpdateNodes`.
const BATCH: usize = 1_000;

/// The costs that earlier releases gave each site. Nobody entered them, and they would outweigh any distance.
fn estimates(kind: NodeKind) -> NodeCosts {
    let (handling_per_shipment_minor, handling_per_unit_minor) = match kind {
        NodeKind::DistributionCenter => (150, 4),
        NodeKind::Store | NodeKind::DarkStore => (300, 12),
        _ => (220, 6),
    };
    NodeCosts {
        handling_per_shipment_minor,
        handling_per_unit_minor,
        parcel_fixed_minor: 350,
        parcel_per_kg_minor: 45,
        parcel_per_kg_1000km_minor: 60,
    }
}

/// The change that a node needs. Only the estimates tell that an earlier launcher registered it.
fn change(node: &Node, profiles: &[SiteProfile]) -> Option<NodeChange> {
    node.costs.as_ref().filter(|costs| **costs == estimates(node.kind()))?;
    let is_default = |place: &&Place| {
        Country::entered(&place.country_code).is_ok_and(|of| of.town_e7() == (place.latitude_e7, place.longitude_e7))
    };
    let place = node.place.as_ref().filter(is_default).and_then(|_| {
        let address = profiles.iter().find(|site| site.node == node.node)?.details.as_ref()?.address.clone()?;
        let found = stockmesh_places::locate(&address.country_code, &address.postal_code, &address.city)?;
        let (latitude_e7, longitude_e7) = (found.latitude_e7, found.longitude_e7);
        Some(Place { country_code: address.country_code, postal_code: address.postal_code, latitude_e7, longitude_e7 })
    });
    Some(NodeChange { node: node.node.clone(), place, costs: Some(NodeCosts::default()), closures: None })
}

async fn mend(launcher: &Launcher, business: &Business) -> Result<(), Status> {
    let nodes = network::nodes(launcher, business).await?;
    if nodes.iter().all(|node| change(node, &[]).is_none()) {
        return Ok(());
    }
    let profiles = network::profiles(launcher, business).await?;
    let changes: Vec<NodeChange> = nodes.iter().filter_map(|node| change(node, &profiles)).collect();
    for batch in changes.chunks(BATCH) {
        network::update_nodes(launcher, business, batch.to_vec()).await?;
    }
    tell(format!("Orders now ship from the nearest site. Sites updated: {}", changes.len()));
    Ok(())
}

/// Runs until all sites are mended.
pub(crate) async fn run(launcher: Arc<Launcher>) {
    let mut failures = 0;
    while mend(&launcher, &launcher.snapshot().business).await.is_err() {
        tokio::time::sleep(Duration::from_millis(RETRY.delay_ms(failures).unsigned_abs())).await;
        failures = failures.saturating_add(1);
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_office_proto::v1::SiteDetails;
    use stockmesh_proto::desk::v1::PostalAddress;

    use super::*;

    #[test]
    fn only_the_default_town_and_the_estimates_are_replaced() {
        let address = PostalAddress { country_code: "GB".into(), postal_code: "TR1 2HE".into(), ..Default::default() };
        let details = Some(SiteDetails { address: Some(address), ..SiteDetails::default() });
        let profiles = [SiteProfile { node: "truro".into(), details, ..SiteProfile::default() }];
        let after = |(latitude_e7, longitude_e7), costs: NodeCosts| {
            let place = Some(Place { country_code: "GB".into(), latitude_e7, longitude_e7, ..Place::default() });
            let kind = NodeKind::Store.into();
            let change =
                change(&Node { node: "truro".into(), kind, place, costs: Some(costs), ..Node::default() }, &profiles)?;
            assert_eq!(change.costs, Some(NodeCosts::default()));
            Some(change.place.map(|place| place.latitude_e7 / 10_000_000))
        };
        let (london, estimated) = (Country::entered("GB").unwrap().town_e7(), estimates(NodeKind::Store));
        assert_eq!(after(london, estimated), Some(Some(50)));
        assert_eq!(after((538_000_000, -15_500_000), estimated), Some(None));
        assert_eq!(after(london, NodeCosts { parcel_fixed_minor: 351, ..estimated }), None);
        assert_eq!(after(london, NodeCosts::default()), None);
    }
}

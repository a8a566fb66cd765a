//! A site's place follows its address. The change of address marks the place as due, and a task moves it once the coordinator can.
//!
//! Must not know: pages.

use kit::Desk;
use kit::store::Connection;
use kit::web::service_client::refusal;
use stockmesh_office_proto::v1::SiteProfile;
pub use stockmesh_places::LocatedBy;
use stockmesh_places::locate;
use stockmesh_proto::common::v1::Place;
use stockmesh_proto::coordinator::v1::network_service_client::NetworkServiceClient;
use stockmesh_proto::coordinator::v1::{NodeChange, UpdateNodesRequest};
use stockmesh_proto::desk::v1::PostalAddress;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Country, Reason, Reject};

use super::tables;

/// Most changes of one `UpdateNodes`.
const BATCH: usize = 1_000;

/// A site's address; empty if it has none.
pub fn address_of(site: &SiteProfile) -> PostalAddress {
    site.details.as_ref().and_then(|details| details.address.clone()).unwrap_or_default()
}

/// The place of an address; `None`: it has no country.
pub fn located(address: &PostalAddress) -> Option<(Place, LocatedBy)> {
    let found = locate(&address.country_code, &address.postal_code, &address.city)?;
    let place = Place {
        country_code: address.country_code.clone(),
        postal_code: address.postal_code.clone(),
        latitude_e7: found.latitude_e7,
        longitude_e7: found.longitude_e7,
    };
    Some((place, found.by))
}

/// Whether somebody gave the site's coordinates: they are neither those of its address nor its country's default.
pub fn is_set_by_hand(site: &SiteProfile) -> bool {
    let Some(place) = &site.place else { return false };
    let point = |place: &Place| (place.latitude_e7, place.longitude_e7);
    let of_address = located(&address_of(site)).map(|(found, _)| point(&found));
    let of_country = Country::entered(&place.country_code).ok().map(Country::town_e7);
    ![of_address, of_country].contains(&Some(point(place)))
}

/// Whether a change of details moves a site. Completing the address of a site that was registered with coordinates does not.
pub fn moves(before: &SiteProfile, after: &SiteProfile) -> bool {
    let (old, new) = (address_of(before), address_of(after));
    let parts = |address: &PostalAddress| {
        [&address.country_code, &address.postal_code, &address.city].map(|part| part.replace(' ', "").to_lowercase())
    };
    let is_completed = old.city.is_empty() && old.country_code == new.country_code;
    parts(&old) != parts(&new) && located(&new).is_some() && !(is_completed && is_set_by_hand(before))
}

/// Moves the places that are due. Below feature level 7 they stay due.
pub async fn move_due(desk: &Desk) -> Result<(), Reject> {
    let mut due = desk.readers.read(|connection| Ok(tables::all(connection)?)).await?;
    due.retain(|site| site.is_place_due);
    due.truncate(BATCH);
    let change = |site: &SiteProfile| {
        Some(NodeChange { node: site.node.clone(), place: Some(located(&address_of(site))?.0), ..Default::default() })
    };
    let changes: Vec<NodeChange> = due.iter().filter_map(change).collect();
    if changes.is_empty() {
        return Ok(());
    }
    let request = &UpdateNodesRequest { request_id: new_request_id(), changes };
    let update = |channel| async move { NetworkServiceClient::new(channel).update_nodes(request.clone()).await };
    match desk.coordinator.call(update).await.map_err(|status| refusal(&status)) {
        Err(reject) if reject.reason == Reason::FeatureLevelTooLow => return Ok(()),
        answer => drop(answer?),
    }
    desk.writer.run(move |connection: &Connection| due.iter().try_for_each(|site| settle(connection, site))).await
}

/// Notes that a site's place is no longer due, unless its address has changed again.
pub fn settle(connection: &Connection, seen: &SiteProfile) -> Result<(), kit::store::Stop> {
    let site = tables::get(connection, &seen.node)?;
    if site.is_place_due && address_of(&site) == address_of(seen) {
        tables::put(connection, &SiteProfile { is_place_due: false, ..site })?;
    }
    Ok(())
}

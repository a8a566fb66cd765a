//! Changes of many sites: all are checked first, then the network data changes once, and each site's details and hours follow.
//!
//! Must not know: forms, files.

use std::collections::BTreeMap;
use std::fmt::Display;

use desk_base::sites::{SET_DETAILS, SET_HOURS, directory, rules};
use kit::grpc::{Context, Reply, refused, reply};
use kit::store::{Connection, audit};
use kit::web::service_client::ServiceClient;
use kit::{Desk, ask};
use stockmesh_office_proto::v1::site_update_service_server::SiteUpdateService;
use stockmesh_office_proto::v1::{
    SetSiteDetailsRequest, SetSiteHoursRequest, SiteProfile, SiteUpdate, UpdateSitesRequest, UpdateSitesResponse,
};
use stockmesh_proto::convert::short_text;
use stockmesh_proto::coordinator::v1::network_data_service_client::NetworkDataServiceClient;
use stockmesh_proto::coordinator::v1::{GetNetworkDataRequest, NetworkData, SetNetworkDataRequest};
use stockmesh_service::access::judge;
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{NodeId, Reason, Reject};
use tonic::Request;

use super::{texts as say, week};
use crate::document::{self, Dispatch, terms_of};

pub const MAX_SITES: usize = 1_000;
const MAX_GROUP: usize = 60;
/// Attempts at the network data while others change it.
const ATTEMPTS: usize = 3;

/// A label, with the value before and after.
pub type Difference = (&'static str, String, String);

/// The sites and the network data, as a change finds or leaves them.
pub struct Sites {
    pub profiles: BTreeMap<String, SiteProfile>,
    pub data: NetworkData,
    version: u64,
    /// The office's, for sites without their own.
    time_zone: String,
}

pub(super) fn office_time_zone(desk: &Desk) -> &str {
    desk.config.pages.as_ref().map_or("UTC", |pages| &pages.time_zone)
}

/// Group, dispatch days, cut-off and capacity, as the readers of [`week`] take them. A site without terms has only a group.
pub(super) fn written_terms(data: &NetworkData, site: &SiteProfile) -> [String; 4] {
    let dispatch = document::dispatch_of(data, site);
    [
        document::groups_of(data, &site.node).join(", "),
        dispatch.as_ref().map(|dispatch| week::written_days(&dispatch.weekdays)).unwrap_or_default(),
        dispatch.map(|dispatch| week::written_cut_off(dispatch.ship_minute)).unwrap_or_default(),
        terms_of(data, site).map(|terms| week::written_capacity(terms.shipments_per_day)).unwrap_or_default(),
    ]
}

fn set_terms(data: &mut NetworkData, site: &SiteProfile, time_zone: &str, update: &SiteUpdate) -> Result<(), Reject> {
    let invalid = |field: &str, message: &str| Err(Reject::new(Reason::InvalidValue, message).field(field));
    if update.dispatch_weekdays.iter().any(|day| !(1..=7).contains(day)) {
        return invalid("dispatch_weekdays", desk_base::sites::texts::NO_WEEKDAY);
    }
    if update.cut_off_minute.is_some_and(|minute| minute > 24 * 60) {
        return invalid("cut_off_minute", say::NO_CUT_OFF);
    }
    // A site in several groups shows them all, and that text means no change.
    if let Some(group) = update.group.as_ref().filter(|group| **group != written_terms(data, site)[0]) {
        short_text(group, MAX_GROUP, "group")?;
        document::set_group(data, &site.node, group);
    }
    if !update.dispatch_weekdays.is_empty() || update.cut_off_minute.is_some() {
        let Dispatch { weekdays, ship_minute, pickup_minute } = document::dispatch_of(data, site).unwrap_or_default();
        let chosen: Vec<u32> = (1..=7).filter(|day| update.dispatch_weekdays.contains(day)).collect();
        let weekdays = if chosen.is_empty() { weekdays } else { chosen };
        let ship_minute = update.cut_off_minute.unwrap_or(ship_minute);
        document::set_dispatch(data, site, time_zone, &Dispatch { weekdays, ship_minute, pickup_minute });
    }
    let capacity = terms_of(data, site).map_or(0, |terms| terms.shipments_per_day);
    if let Some(shipments) = update.shipments_per_day.filter(|shipments| *shipments != capacity) {
        document::own_terms(data, site, time_zone).shipments_per_day = shipments;
    }
    Ok(())
}

impl Sites {
    pub(super) fn new(profiles: Vec<SiteProfile>, data: NetworkData, time_zone: &str) -> Self {
        let profiles = profiles.into_iter().map(|site| (site.node.clone(), site)).collect();
        Self { profiles, data, version: 0, time_zone: time_zone.to_owned() }
    }

    pub async fn load(client: &ServiceClient) -> Result<Self, Reject> {
        let answer =
            ask!(client, coordinator, NetworkDataServiceClient::get_network_data, GetNetworkDataRequest {}).await?;
        let (profiles, time_zone) = (directory::list(&client.desk).await?, office_time_zone(&client.desk));
        Ok(Self { version: answer.version, ..Self::new(profiles, answer.data.unwrap_or_default(), time_zone) })
    }

    /// Applies an update in memory. Returns the differences of the site's profile, and those of its terms.
    pub fn apply(&mut self, update: &SiteUpdate) -> Result<[Vec<Difference>; 2], Reject> {
        let unknown = || Reject::new(Reason::UnknownNode, say::no_site(&update.node)).field("node");
        let before = self.profiles.get(&update.node).ok_or_else(unknown)?;
        let mut site = before.clone();
        if let Some(details) = update.details.clone().filter(|details| Some(details) != before.details.as_ref()) {
            site.details = Some(rules::checked_details(details, now_ms()).map_err(|reject| reject.within("details"))?);
        }
        if let Some(week) = update.week.clone() {
            site.hours = rules::checked_hours(week.hours).map_err(|reject| reject.within("week"))?;
        }
        if rules::name(&site) != rules::name(before) {
            rules::check_unique(&site, self.profiles.values())?;
        }
        let old = written_terms(&self.data, before);
        set_terms(&mut self.data, &site, &self.time_zone, update)?;
        let terms = say::TERMS.into_iter().zip(old).zip(written_terms(&self.data, &site));
        let terms = terms.filter(|((_, old), new)| old != new).map(|((label, old), new)| (label, old, new)).collect();
        let profile = rules::differences(before, &site);
        self.profiles.insert(site.node.clone(), site);
        Ok([profile, terms])
    }

    /// Refuses network data that the coordinator would not take, or else sets it.
    pub async fn save_data(&self, client: &ServiceClient, validate_only: bool) -> Result<(), Reject> {
        let (data, expected_version) = (Some(self.data.clone()), self.version);
        let request = SetNetworkDataRequest { request_id: new_request_id(), data, expected_version, validate_only };
        let answer = ask!(client, coordinator, NetworkDataServiceClient::set_network_data, request).await?;
        answer.problems.first().map_or(Ok(()), |problem| Err(Reject::new(Reason::InvalidValue, &problem.message)))
    }
}

/// Logs the differences of some sites in the caller's name.
pub(super) async fn record(
    client: &ServiceClient,
    action: &'static str,
    changes: Vec<(String, Vec<Difference>)>,
) -> Result<(), Reject> {
    let by = client.credentials().caller.principal().clone();
    let write = move |connection: &Connection| {
        for (node, differences) in changes.iter().filter(|(_, differences)| !differences.is_empty()) {
            let values: Vec<(&str, &dyn Display, &dyn Display)> = differences
                .iter()
                .map(|(label, old, new)| (*label, old as &dyn Display, new as &dyn Display))
                .collect();
            audit::record_changes(connection, &by, action, node, &values)?;
        }
        Ok(())
    };
    client.desk.writer.run(write).await
}

/// Checks all updates, and changes the network data. Returns the differences of each site's terms.
async fn update_terms(
    client: &ServiceClient,
    updates: &[SiteUpdate],
) -> Result<Vec<(String, Vec<Difference>)>, Reject> {
    let (mut sites, mut changes) = (Sites::load(client).await?, Vec::new());
    for (at, update) in updates.iter().enumerate() {
        let within = |reject: Reject| reject.within(&format!("updates[{at}]"));
        let [_, terms] = sites.apply(update).map_err(within)?;
        for (method, is_needed) in [(SET_DETAILS, update.details.is_some()), (SET_HOURS, update.week.is_some())] {
            if is_needed {
                judge(method, client.credentials())?.check(&NodeId::new(&update.node)?)?;
            }
        }
        if let Some(details) = sites.profiles[&update.node].details.as_ref().filter(|_| update.details.is_some()) {
            directory::check_country(&client.desk, &update.node, details).await.map_err(within)?;
        }
        changes.push((update.node.clone(), terms));
    }
    if changes.iter().any(|(_, terms)| !terms.is_empty()) {
        sites.save_data(client, false).await?;
    }
    Ok(changes)
}

async fn update_all(client: ServiceClient, updates: Vec<SiteUpdate>) -> Result<(), Reject> {
    let mut changes = update_terms(&client, &updates).await;
    for _ in 1..ATTEMPTS {
        if changes.as_ref().is_err_and(|reject| reject.reason == Reason::RevisionChanged) {
            changes = update_terms(&client, &updates).await;
        }
    }
    record(&client, "site.changed", changes?).await?;
    for SiteUpdate { node, details, week, .. } in updates {
        if details.is_some() {
            let request = SetSiteDetailsRequest { node: node.clone(), details, expected_version: 0 };
            directory::set_details(&client, request).await?;
        }
        if let Some(week) = week {
            directory::set_hours(&client, SetSiteHoursRequest { node, hours: week.hours, expected_version: 0 }).await?;
        }
    }
    Ok(())
}

/// `UpdateSites`. It runs to its end even if the caller hangs up.
pub async fn update(client: &ServiceClient, updates: Vec<SiteUpdate>) -> Result<(), Reject> {
    if !(1..=MAX_SITES).contains(&updates.len()) {
        return Err(Reject::new(Reason::InvalidValue, say::choose_sites(MAX_SITES)).field("updates"));
    }
    let running = tokio::spawn(update_all(client.clone(), updates));
    running.await.unwrap_or_else(|error| Err(Reject::new(Reason::NoAnswer, error.to_string())))
}

pub(super) struct Handlers(pub Context);

impl SiteUpdateService for Handlers {
    async fn update_sites(&self, request: Request<UpdateSitesRequest>) -> Reply<UpdateSitesResponse> {
        let client = self.0.client(&request)?;
        update(&client, request.into_inner().updates).await.map_err(refused)?;
        reply(UpdateSitesResponse {})
    }
}

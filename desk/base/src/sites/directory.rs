//! Reading and changing sites, for pages and methods alike. Each write also renews the desk's directory in memory.
//!
//! The coordinator's list of nodes is polled, because the desk has dropped the facts of earlier registrations, and no fact tells a node's standing.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use kit::Desk;
use kit::jobs::{Cause, Pace, Task};
use kit::store::Connection;
use kit::web::KnownSite;
use kit::web::service_client::{ServiceClient, ask, is_down, refusal, soon};
use stockmesh_office_proto::v1::{
    GetSiteResponse, SetSiteDetailsRequest, SetSiteHoursRequest, SiteDetails, SiteProfile, SiteStatus,
};
use stockmesh_proto::coordinator::v1::SiteTerms;
use stockmesh_proto::coordinator::v1::network_data_service_client::NetworkDataServiceClient;
use stockmesh_proto::coordinator::v1::network_service_client::NetworkServiceClient;
use stockmesh_proto::coordinator::v1::{Collection, GetNetworkDataRequest, ListNodesRequest, NetworkData, Node};
use stockmesh_service::access::judge;
use stockmesh_service::all_pages;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{NodeId, Reason, Reject};

use super::{SET_DETAILS, SET_HOURS, place, rules, tables, texts as say};
use crate::launcher;

const POLL: Duration = Duration::from_secs(2);
const SHARING: Duration = Duration::from_secs(1);
/// Longest wait of a list for the coordinator.
const LIST_TIMEOUT: Duration = Duration::from_secs(1);
/// Silence after which a site counts as offline. Sites call every five seconds.
pub const OFFLINE_MS: i64 = 30_000;

/// Time of each site's last call since the desk started.
#[derive(Default)]
pub struct Contacts(Mutex<BTreeMap<String, i64>>);

/// Notes that a site has called.
pub fn heard_from(desk: &Desk, node: &NodeId) {
    desk.get::<Contacts>().0.lock().unwrap_or_else(PoisonError::into_inner).insert(node.to_string(), now_ms());
}

pub fn contacts(desk: &Desk) -> BTreeMap<String, i64> {
    desk.get::<Contacts>().0.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

/// The coordinator's word on a site takes precedence over its calls.
pub fn status(stored: SiteStatus, contact_ms: Option<i64>, now_ms: i64) -> SiteStatus {
    match (stored, contact_ms) {
        (SiteStatus::Unspecified, Some(contact_ms)) if now_ms - contact_ms < OFFLINE_MS => SiteStatus::Online,
        (SiteStatus::Unspecified, Some(_)) => SiteStatus::Offline,
        _ => stored,
    }
}

fn with_contact(desk: &Desk, site: SiteProfile) -> SiteProfile {
    let contact_ms = desk.get::<Contacts>().0.lock().unwrap_or_else(PoisonError::into_inner).get(&site.node).copied();
    let status = status(site.status(), contact_ms, now_ms()).into();
    SiteProfile { status, contact_time_ms: contact_ms.unwrap_or(0), ..site }
}

pub fn task(desk: &Arc<Desk>) -> Task {
    Task::periodic("sites", POLL, Arc::clone(desk), |desk| Box::pin(poll(desk)))
}

/// Takes over the changes and the contacts of other desks.
pub fn sharing_task(desk: &Arc<Desk>) -> Option<Task> {
    let task = Task::periodic("site directory", SHARING, Arc::clone(desk), |desk| Box::pin(share(desk)));
    desk.fleet.is_shared().then(|| task.on_every_desk())
}

async fn share(desk: &Desk) -> Result<Pace, Cause> {
    reload(desk).await?;
    let heard: Vec<BTreeMap<String, i64>> = desk.fleet.of_others("sites");
    let mut contacts = desk.get::<Contacts>().0.lock().unwrap_or_else(PoisonError::into_inner);
    for (node, time_ms) in heard.into_iter().flatten() {
        let known_ms = contacts.entry(node).or_default();
        *known_ms = time_ms.max(*known_ms);
    }
    Ok(Pace::Interval)
}

async fn reload(desk: &Desk) -> Result<(), Reject> {
    if desk.fleet.is_shared() {
        desk.sites.replace(desk.readers.read(|connection| Ok(tables::known(connection)?)).await?);
    }
    Ok(())
}

async fn poll(desk: &Desk) -> Result<Pace, Cause> {
    refresh(desk).await?;
    place::move_due(desk).await?;
    Ok(Pace::Idle)
}

/// All nodes, as the coordinator has them now.
pub async fn nodes(desk: &Desk) -> Result<Vec<Node>, Reject> {
    Ok(all_pages!(nodes, |page_token| {
        let request = &ListNodesRequest { page_size: 1_000, page_token };
        let call = |channel| async move { NetworkServiceClient::new(channel).list_nodes(request.clone()).await };
        desk.coordinator.call(call).await.map_err(|status| refusal(&status))?
    }))
}

/// Takes over the coordinator's nodes. Mostly nothing is new, which costs no transaction.
pub async fn refresh(desk: &Desk) -> Result<(), Reject> {
    let nodes = Arc::new(nodes(desk).await?);
    let (listed, directory) = (Arc::clone(&nodes), desk.sites.clone());
    if desk.readers.read(move |connection| Ok(tables::outdated(connection, &listed)?.is_empty())).await? {
        return reload(desk).await;
    }
    let work = move |connection: &Connection| {
        for site in tables::outdated(connection, &nodes)? {
            tables::put(connection, &site)?;
        }
        // Within the writer, so that an older state never replaces a newer one.
        directory.replace(tables::known(connection)?);
        Ok(())
    };
    desk.writer.run(work).await
}

/// The site with this id. The coordinator is asked only about an unknown one, which it may have just registered.
///
/// # Errors
/// `UNKNOWN_NODE`; `NO_ANSWER` for an unknown site while the coordinator is down.
pub async fn known(desk: &Desk, node: &str) -> Result<KnownSite, Reject> {
    if desk.sites.get(node).is_err() {
        soon(refresh(desk)).await?;
    }
    desk.sites.get(node)
}

/// All sites, by node.
pub async fn list(desk: &Desk) -> Result<Vec<SiteProfile>, Reject> {
    // The stored sites stand in for the coordinator's answer.
    let _ = tokio::time::timeout(LIST_TIMEOUT, refresh(desk)).await;
    let sites = desk.readers.read(|connection| Ok(tables::all(connection)?)).await?;
    Ok(sites.into_iter().map(|site| with_contact(desk, site)).collect())
}

/// The id of a known site, or a refusal that names the request's field.
async fn known_node(desk: &Desk, node: &str) -> Result<NodeId, Reject> {
    let id = NodeId::new(node).map_err(|reject| reject.field("node"))?;
    known(desk, node).await.map_err(|reject| reject.field("node"))?;
    Ok(id)
}

pub async fn profile(desk: &Desk, node: &str) -> Result<SiteProfile, Reject> {
    let node = known_node(desk, node).await?;
    let read = move |connection: &Connection| tables::get(connection, node.as_str());
    let site = match desk.readers.read(read.clone()).await {
        // The directory in memory has a new site before its transaction is committed.
        Err(reject) if reject.reason == Reason::UnknownNode => desk.writer.run(read).await,
        found => found,
    }?;
    Ok(with_contact(desk, site))
}

/// A site's terms in the network data: those that name it, or else those of its kind.
pub fn terms_of<'a>(data: &'a NetworkData, site: &SiteProfile) -> Option<&'a SiteTerms> {
    let named = data.sites.iter().find(|terms| terms.nodes.contains(&site.node));
    named.or_else(|| data.sites.iter().find(|terms| terms.kinds.contains(&site.kind)))
}

pub(super) fn collections(data: &NetworkData, site: &SiteProfile) -> Vec<Collection> {
    terms_of(data, site).map(|terms| terms.collections.clone()).unwrap_or_default()
}

pub async fn get(client: &ServiceClient, node: &str) -> Result<GetSiteResponse, Reject> {
    let site = profile(&client.desk, node).await?;
    let message = GetNetworkDataRequest {};
    let data = match soon(ask!(client, coordinator, NetworkDataServiceClient::get_network_data, message)).await {
        Ok(answer) => Some(answer.data.unwrap_or_default()),
        Err(reject) if is_down(&reject) => None,
        Err(reject) => return Err(reject),
    };
    let collections = data.as_ref().map(|data| collections(data, &site)).unwrap_or_default();
    Ok(GetSiteResponse { site: Some(site), collections, lacks_collections: data.is_none() })
}

pub async fn set_details(client: &ServiceClient, request: SetSiteDetailsRequest) -> Result<SiteProfile, Reject> {
    let SetSiteDetailsRequest { node, details, expected_version } = request;
    let missing = || Reject::new(Reason::MissingField, "details is missing").field("details");
    let details =
        rules::checked_details(details.ok_or_else(missing)?, now_ms()).map_err(|reject| reject.within("details"))?;
    check_country(&client.desk, &node, &details).await?;
    change(client, SET_DETAILS, &node, expected_version, move |site| site.details = Some(details)).await
}

/// Refuses another country for a site that the launcher runs: its till would go on with the old tax and currency.
pub async fn check_country(desk: &Desk, node: &str, details: &SiteDetails) -> Result<(), Reject> {
    let country = details.address.as_ref().map_or("", |address| address.country_code.as_str());
    if country.is_empty() || place::address_of(&profile(desk, node).await?).country_code == country {
        return Ok(());
    }
    let sites = launcher::business(desk).await?.unwrap_or_default().sites;
    match sites.into_iter().find(|site| site.node == node).and_then(|site| site.address) {
        Some(first) if first.country_code != country => {
            Err(Reject::new(Reason::InvalidValue, say::OTHER_COUNTRY).field("details.address.country_code"))
        }
        _ => Ok(()),
    }
}

pub async fn set_hours(client: &ServiceClient, request: SetSiteHoursRequest) -> Result<SiteProfile, Reject> {
    let SetSiteHoursRequest { node, hours, expected_version } = request;
    let hours = rules::checked_hours(hours)?;
    change(client, SET_HOURS, &node, expected_version, move |site| site.hours = hours).await
}

async fn change(
    client: &ServiceClient,
    method: &str,
    node: &str,
    expected_version: u64,
    edit: impl FnOnce(&mut SiteProfile) + Send + 'static,
) -> Result<SiteProfile, Reject> {
    let desk = &client.desk;
    let node = known_node(desk, node).await?;
    judge(method, client.credentials())?.check(&node)?;
    let (by, directory) = (client.credentials().caller.principal().clone(), desk.sites.clone());
    let work = move |connection: &Connection| {
        let site = tables::change(connection, &by, node.as_str(), expected_version, edit)?;
        directory.replace(tables::known(connection)?);
        Ok(site)
    };
    Ok(with_contact(desk, desk.writer.run(work).await?))
}

//! Collects the content of the page from the services, on behalf of the viewer.

use std::collections::BTreeMap;
use std::time::Duration;

use desk_base::order_facts::order_of;
use desk_orders::orders::history::story_of;
use desk_orders::orders::import::conversion::waits_for_day;
use desk_orders::orders::list::methods::view_totals;
use futures::StreamExt as _;
use kit::approvals::{Listing, Query, list};
use kit::problems::{Problem, sources};
use kit::store::{Connection, StoreError};
use kit::web::Waiting;
use kit::web::request::Visitor;
use kit::web::service_client::{ServiceClient, ask, soon};
use stockmesh_desk_core::about::Of;
use stockmesh_desk_core::cases::{Case, Cause, Document, Exception, Subject, Topic, cases, urgency};
use stockmesh_desk_core::story::Words;
use stockmesh_office_proto::v1::{Approval, OrderListView, SiteProfile, SiteStatus};
use stockmesh_proto::common::v1 as common;
use stockmesh_proto::coordinator::v1::exception_service_client::ExceptionServiceClient;
use stockmesh_proto::coordinator::v1::network_service_client::NetworkServiceClient;
use stockmesh_proto::coordinator::v1::order_hold_service_client::OrderHoldServiceClient;
use stockmesh_proto::coordinator::v1::{
    ListExceptionsRequest, ListExceptionsResponse, ListHeldOrdersRequest, ListNodesRequest, Node, NodeStanding,
    OrderStatus,
};
use stockmesh_service::clock::now_ms;
use stockmesh_service::page::MAX_PAGE_SIZE;
use stockmesh_types::{BusinessDate, ExceptionCode, LogTime, Reject, Role};
use tokio::time::Instant;

use super::due::{busy_sites, orders_at};
use super::resolutions::{Way, propose};
use super::{NETWORK, late, transfers};
use crate::alerts::subjects::Names;

/// Maximum orders examined per silent site.
const OF_SITE: usize = 40;
/// Maximum backordered orders examined.
const WAITING: usize = 100;
/// Items and sites that are shown.
const SHOWN: usize = 8;
/// Total timeout for proposals. A case whose proposal is late is shown without one.
const PATIENCE: Duration = Duration::from_secs(3);
/// Cases that are worked on at a time.
const AT_ONCE: usize = 4;
/// Maximum cases that get a proposal; the rest are shown without one.
const PROPOSED: usize = 30;

/// A case with its proposed resolution.
#[derive(Clone, Debug)]
pub struct Open {
    pub case: Case,
    pub way: Way,
    /// The viewer may apply the resolution.
    pub is_allowed: bool,
    /// The case is the viewer's to resolve.
    pub is_theirs: bool,
}

/// An item that orders wait for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Short {
    pub item: String,
    pub units: i64,
    pub orders: usize,
}

/// A site that nothing is promised from, or that does not answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Silent {
    pub node: String,
    /// Since when; 0: not known.
    pub since_ms: i64,
    pub standing: NodeStanding,
    /// Human-readable details.
    pub text: String,
}

/// The page's content.
#[derive(Clone, Debug, Default)]
pub struct Board {
    pub open: Vec<Open>,
    pub nodes: usize,
    pub silent: Vec<Silent>,
    pub approvals: Vec<Approval>,
    /// A service that keeps approvals did not answer.
    pub lacks_approvals: bool,
    pub short: Vec<Short>,
    /// More orders wait than `short` counts.
    pub more_wait: bool,
    /// Orders to ship, as the list of orders counts them.
    pub to_ship: i64,
    pub to_ship_by_site: Vec<(String, i64)>,
    /// The coordinator has more exceptions than were looked at.
    pub has_more: bool,
    pub names: Names,
}

impl Board {
    /// Approvals that this person may give.
    pub fn to_approve(&self) -> usize {
        self.approvals.iter().filter(|one| !one.is_own).count()
    }
}

/// Reads of the desk's own file.
#[derive(Default)]
struct Own {
    /// Orders with something open at each silent site.
    at_sites: BTreeMap<String, Vec<String>>,
    short: (Vec<Short>, bool),
    busy_sites: Vec<String>,
}

/// Items that [`WAITING`] of the orders wait for, most units first; and whether more orders wait.
fn short(connection: &Connection) -> Result<(Vec<Short>, bool), StoreError> {
    let mut items: BTreeMap<String, Short> = BTreeMap::new();
    let (no_names, no_days) = (BTreeMap::new(), |_| String::new());
    let waiting = orders_at(connection, "", WAITING + 1)?;
    for order_id in waiting.iter().take(WAITING) {
        let Some(story) = story_of(connection, order_id, &Words { items: &no_names, day_of: &no_days })? else {
            continue;
        };
        for line in story.lines.into_iter().filter(|line| line.waiting > 0) {
            let known = Short { item: line.item.clone(), units: 0, orders: 0 };
            let short = items.entry(line.item).or_insert(known);
            short.units += line.waiting;
            short.orders += 1;
        }
    }
    let mut items: Vec<_> = items.into_values().collect();
    items.sort_by_key(|short| std::cmp::Reverse((short.units, short.orders)));
    items.truncate(SHOWN);
    Ok((items, waiting.len() > WAITING))
}

/// A problem as an exception. It has no number, because the coordinator does not know it.
fn exception(source: &str, Problem { id, code, node, order_id, text, since_ms }: Problem) -> Exception {
    let usual = ExceptionCode::from_number(code).map(ExceptionCode::owner_role).unwrap_or_default();
    // A buyer can send the order another way, whatever the cause.
    let owner = if source == desk_supply::purchases::documents::PROBLEMS { "buyer" } else { usual }.to_owned();
    let topic = Topic::of_problem(source, &id, &order_id);
    Exception { code, node, owner, subject: Subject { order_id, topic, text, since_ms, ..Subject::default() } }
}

/// Finds the order behind an allocation, a pickup or a return.
fn add_order(connection: &Connection, exception: &mut Exception) -> Result<(), StoreError> {
    let topic = &mut exception.subject.topic;
    let document = match topic.document.split_once('/').filter(|_| Document::of(&topic.document) == Document::Other) {
        Some(("allocation", id)) => id.to_owned(),
        Some((kind, id)) => format!("node/{} {kind} {id}", exception.node),
        None => return Ok(()),
    };
    topic.order_id = order_of(connection, Of::Document(document))?.unwrap_or_default();
    Ok(())
}

/// Pending approvals that the viewer may decide or has requested, oldest first. Those of a service that does not answer are left out.
pub async fn approvals(client: &ServiceClient) -> Result<Listing, Reject> {
    let Listing { approvals: mut pending, missing_kinds } = list(client, &Query::pending(MAX_PAGE_SIZE)).await?;
    pending.retain(|one| one.has_role || one.is_own);
    transfers::merge(&mut pending);
    pending.sort_by_key(|one| one.requested_time_ms);
    Ok(Listing { approvals: pending, missing_kinds })
}

fn own(connection: &Connection, silent: &[String]) -> Result<Own, StoreError> {
    let at_sites = silent.iter().map(|node| Ok((node.clone(), orders_at(connection, node, OF_SITE)?)));
    Ok(Own {
        at_sites: at_sites.collect::<Result<_, StoreError>>()?,
        short: short(connection)?,
        busy_sites: busy_sites(connection, SHOWN)?,
    })
}

/// With an empty site: at all sites.
async fn orders_to_ship(client: &ServiceClient, site: &str) -> Result<i64, Reject> {
    let views = view_totals(&client.desk, site.to_owned()).await?.views;
    Ok(views.iter().find(|total| total.view() == OrderListView::ToShip).map_or(0, |total| total.orders))
}

fn most() -> i32 {
    i32::try_from(MAX_PAGE_SIZE).unwrap_or(i32::MAX)
}

pub async fn held(client: &ServiceClient) -> Result<Vec<OrderStatus>, Reject> {
    if !client.may(NETWORK) {
        return Ok(Vec::new());
    }
    let message = ListHeldOrdersRequest { page_size: most(), ..ListHeldOrdersRequest::default() };
    let mut orders = ask!(client, coordinator, OrderHoldServiceClient::list_held_orders, message).await?.orders;
    let notes = orders.iter_mut().flat_map(|order| &mut order.holds).map(|hold| &mut hold.note).collect();
    stockmesh_service::notes::show_in(&kit::notes::Notes(client.desk.readers.clone()), notes).await;
    hide_not_due(&mut orders, LogTime(now_ms()).date());
    Ok(orders)
}

/// Hides the holds of orders that must not ship yet. Such an order misses no cut-off, whatever else holds it.
fn hide_not_due(orders: &mut [OrderStatus], today: BusinessDate) {
    for order in orders {
        if order.holds.iter().any(|hold| waits_for_day(hold, today)) {
            order.holds.retain(|hold| !waits_for_day(hold, today));
            order.shipments.clear();
        }
    }
}

/// The coordinator's exceptions and the desk's problems that the viewer may see; and whether the coordinator has more.
pub async fn exceptions(client: &ServiceClient) -> Result<(Vec<Exception>, bool), Reject> {
    let message = ListExceptionsRequest { page_size: most(), ..ListExceptionsRequest::default() };
    let sees_network = client.may(NETWORK);
    let found = if sees_network {
        ask!(client, coordinator, ExceptionServiceClient::list_exceptions, message).await?
    } else {
        ListExceptionsResponse::default()
    };
    let mut all: Vec<Exception> = found.exceptions.iter().filter_map(Exception::open).collect();
    let mut sources = sources(&client.desk);
    sources
        .retain(|source| (sees_network || source.method.is_some()) && source.is_visible(|method| client.may(method)));
    let read = move |connection: &Connection| {
        for raised in &mut all {
            add_order(connection, raised)?;
        }
        for source in &sources {
            all.extend(
                source.read(connection, MAX_PAGE_SIZE)?.into_iter().map(|problem| exception(source.name, problem)),
            );
        }
        Ok(all)
    };
    Ok((client.desk.readers.read(read).await?, !found.next_page_token.is_empty() || found.forgotten > 0))
}

async fn sites(client: &ServiceClient) -> Result<Vec<Node>, Reject> {
    if !client.may(NETWORK) {
        return Ok(Vec::new());
    }
    let message = ListNodesRequest { page_size: most(), page_token: String::new() };
    Ok(ask!(client, coordinator, NetworkServiceClient::list_nodes, message).await?.nodes)
}

/// Adds the sites that have no case, but take no orders or have stopped calling the desk. The coordinator raises a case only later.
fn add_silent(silent: &mut Vec<Silent>, nodes: &[Node], profiles: &[SiteProfile]) {
    for node in nodes {
        let offline = profiles.iter().find(|site| site.node == node.node && site.status() == SiteStatus::Offline);
        if let Some(known) = silent.iter_mut().find(|site| site.node == node.node) {
            known.standing = node.standing();
        } else if offline.is_some() || node.standing() != NodeStanding::Unspecified {
            let since_ms = offline.map_or(0, |site| site.contact_time_ms);
            silent.push(Silent { node: node.node.clone(), since_ms, standing: node.standing(), text: String::new() });
        }
    }
}

/// Whether a case is this person's: it names their role, they may postpone its transfer, or they may apply its proposal for customers right away.
fn is_theirs(client: &ServiceClient, case: &Case, way: &Way, is_allowed: bool) -> bool {
    let owner = Role::named(&case.owner);
    let of_role = client.credentials().roles.iter().any(|grant| {
        let at = grant.node.as_ref().is_none_or(|node| case.node.is_empty() || node.as_str() == case.node);
        Some(grant.role) == owner && at
    });
    of_role
        || late::may_postpone_transfer(client, case)
        || late::may_mend_purchase(client, case)
        || (is_allowed && !matches!(way, Way::Settle | Way::Wait(_)))
}

/// Makes a silent site's orders the subjects of its case, since the orders are waiting, not the site.
fn with_orders(case: &mut Case, orders: &[String]) {
    let Some(of) = case.subjects.first().filter(|_| !orders.is_empty()).cloned() else { return };
    let order = |order_id: &String| Subject {
        order_id: order_id.clone(),
        topic: Topic::new("order", order_id, None),
        units: 0,
        ..of.clone()
    };
    case.subjects = orders.iter().map(order).collect();
}

/// The topics to name. Each case's first comes before the others, because Today shows that one.
fn topics(open: &[Open], short: &[Short]) -> Vec<(Topic, String)> {
    let first = open.iter().filter_map(|open| open.case.subjects.first());
    let others = open.iter().flat_map(|open| open.case.subjects.iter().skip(1));
    let items = short.iter().map(|short| (Topic { item: short.item.clone(), ..Topic::default() }, String::new()));
    first.chain(others).map(|subject| (subject.topic.clone(), subject.text.clone())).chain(items).collect()
}

/// The visitor's cases and approvals. It works out no proposals, so it misses other roles' cases whose proposal the visitor could apply.
pub async fn waiting(visitor: &Visitor) -> Result<Waiting, Reject> {
    let client = &visitor.client();
    let network = soon(async { tokio::try_join!(held(client), exceptions(client), approvals(client)) });
    let (held, (raised, _), approvals) = network.await?;
    let is_mine = |case: &&Case| {
        let way = match case.cause {
            Cause::Held(reason) => Way::Release(common::HoldReason::try_from(reason).unwrap_or_default()),
            Cause::Raised(_) => Way::Look,
        };
        is_theirs(client, case, &way, way.is_allowed(client, case))
    };
    let count = cases(&held, &raised).iter().filter(is_mine).count()
        + approvals.approvals.iter().filter(|one| !one.is_own).count();
    Ok(Waiting { count: i64::try_from(count).unwrap_or(i64::MAX), late: 0, label: "waiting" })
}

/// Collects the whole board.
///
/// # Errors
/// The coordinator refuses, or does not answer. Figures that finance does not supply are left out.
pub async fn look(client: &ServiceClient) -> Result<Board, Reject> {
    let network = soon(async { tokio::try_join!(held(client), exceptions(client), sites(client)) });
    let (network, approvals, profiles) = tokio::join!(network, approvals(client), desk_base::sites::list(&client.desk));
    let (held, (raised, has_more), nodes) = network?;
    let unreachable = raised.iter().filter(|one| one.is(ExceptionCode::NodeUnreachable));
    let mut silent: Vec<Silent> = unreachable
        .map(|one| Silent {
            node: one.node.clone(),
            since_ms: one.subject.since_ms,
            standing: NodeStanding::Unspecified,
            text: one.subject.text.clone(),
        })
        .collect();
    let names: Vec<String> = silent.iter().map(|site| site.node.clone()).collect();
    let (own, to_ship) = if client.may(NETWORK) {
        let own = client.desk.readers.read(move |connection| Ok(own(connection, &names)?)).await?;
        (own, orders_to_ship(client, "").await?)
    } else {
        (Own::default(), 0)
    };
    let mut to_ship_by_site = Vec::new();
    for site in &own.busy_sites {
        to_ship_by_site.push((site.clone(), orders_to_ship(client, site).await?));
    }
    to_ship_by_site.retain(|(_, orders)| *orders > 0);
    let mut cases = cases(&held, &raised);
    for case in cases.iter_mut().filter(|case| case.is(ExceptionCode::NodeUnreachable)) {
        with_orders(case, own.at_sites.get(&case.node).map(Vec::as_slice).unwrap_or_default());
    }
    add_silent(&mut silent, &nodes, &profiles?);
    cases.sort_by_key(urgency);
    let until = Instant::now() + PATIENCE;
    let proposed = cases.into_iter().enumerate().map(|(n, mut case)| async move {
        let way = if n < PROPOSED {
            tokio::time::timeout_at(until, propose(client, &mut case)).await.unwrap_or(Way::Look)
        } else {
            Way::Look
        };
        let is_allowed = way.is_allowed(client, &case);
        Open { is_theirs: is_theirs(client, &case, &way, is_allowed), case, way, is_allowed }
    });
    let proposed: Vec<_> = proposed.collect();
    let mut open: Vec<Open> = futures::stream::iter(proposed).buffered(AT_ONCE).collect().await;
    open.sort_by_key(|open| urgency(&open.case));
    let approvals = approvals?;
    let names = Names::load_for_page(client, topics(&open, &own.short.0)).await?;
    Ok(Board {
        open,
        nodes: nodes.len(),
        silent,
        lacks_approvals: !approvals.missing_kinds.is_empty(),
        approvals: approvals.approvals,
        short: own.short.0,
        more_wait: own.short.1,
        to_ship,
        to_ship_by_site,
        has_more,
        names,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_order_that_must_not_ship_yet_is_no_case_until_its_day() {
        let note = "Ship not before 2027-03-01: lift the hold on that day".to_owned();
        let hold =
            common::OrderHold { reason: common::HoldReason::Review.into(), note, ..common::OrderHold::default() };
        for (today, expected) in [("2027-02-28", 0), ("2027-03-01", 1)] {
            let mut orders = [OrderStatus { holds: vec![hold.clone()], ..OrderStatus::default() }];
            hide_not_due(&mut orders, BusinessDate::parse(today).unwrap());
            assert_eq!(cases(&orders, &[]).len(), expected, "{today}");
        }
    }

    #[test]
    fn a_site_that_has_stopped_calling_is_offline_before_it_has_a_case_and_counts_once() {
        let node =
            |id: &str, standing: NodeStanding| Node { node: id.into(), standing: standing.into(), ..Node::default() };
        let profile = |id: &str, status: SiteStatus| SiteProfile {
            node: id.into(),
            status: status.into(),
            contact_time_ms: 7,
            ..SiteProfile::default()
        };
        let usual = NodeStanding::Unspecified;
        let nodes = [node("lost", NodeStanding::Lost), node("quiet", usual), node("fine", usual)];
        let profiles = [profile("quiet", SiteStatus::Offline), profile("fine", SiteStatus::Online)];
        let mut silent = vec![Silent { node: "lost".into(), since_ms: 3, standing: usual, text: String::new() }];
        add_silent(&mut silent, &nodes, &profiles);
        let found: Vec<_> = silent.iter().map(|site| (site.node.as_str(), site.since_ms, site.standing)).collect();
        assert_eq!(found, [("lost", 3, NodeStanding::Lost), ("quiet", 7, usual)]);
    }
}

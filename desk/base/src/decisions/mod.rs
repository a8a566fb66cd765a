//! The office's decisions for sites: on "matters", which await a second person there (refunds, counts, reported losses), on held goods and
//! exceptions, and requests for counts.
//!
//! ```text
//!   node ── what waits, outcomes (ReportMatters) ──▶ tables ──▶ lists
//!   person ── decide ──▶ tables, outbox ══ feed, pulled by the node ══▶ node judges and carries out
//! ```
//!
//! The node checks each decision against its own access table, using the person's name and roles. The desk merely refuses early the decisions that
//! the node would refuse anyway, and a surplus or an adjustment above its approval limit.
//! Must not know: how nodes carry decisions out.

pub mod adjustments;
pub mod approvals;
mod grpc;
pub mod held_goods;
pub mod kinds;
pub mod statuses;
mod tables;
#[cfg(test)]
mod tests;
pub mod texts;

use std::sync::Arc;

use kit::config::Section;
use kit::store::{Connection, Stop, StoreError, audit, params};
use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::service_client::ServiceClient;
use kit::{Capability, Desk};
use prost::Message;
use stockmesh_office_proto::v1::site_action_service_server::SiteActionServiceServer;
use stockmesh_proto::desk::v1::decision_service_server::DecisionServiceServer;
use stockmesh_proto::desk::v1::{
    DecideRequest, Decision, DecisionState, MatterKind, MattersOfNode, ReportMattersRequest, ReportMattersResponse,
};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::site_decision::About;
use stockmesh_proto::feed::v1::{CheckedCountReview, EntryBody, SiteDecision, SiteDecisionMade};
use stockmesh_service::access::{Site, judge};
use stockmesh_service::clock::now_ms;
use stockmesh_service::link::too_old;
use stockmesh_service::principal::Credentials;
use stockmesh_types::{DAY_MS, NodeId, Reason, Reject, RequestId};
use tonic::service::RoutesBuilder;

use crate::outbox::{self, Links, Sent};

pub use tables::{all_matters, decision};

const DECIDE: &str = "stockmesh.desk.v1.DecisionService/Decide";
/// Decision level of release 0.3.0. A node below it is refused.
const OLDEST_LEVEL: u32 = 3;
/// How long a decision may take to reach its site.
const LASTS_MS: i64 = DAY_MS;
/// How long a notice waits for a site that is offline.
const NOTICE_LASTS_MS: i64 = 30 * DAY_MS;
/// Maximum size of a decision, bytes.
const MAX_BYTES: usize = 4 * 1_024;
/// Maximum size of a decision that lists stock or serial numbers, bytes.
const MAX_LIST_BYTES: usize = 64 * 1_024;
/// Maximum matters, outcomes and held goods per report.
const MOST_REPORTED: usize = 1_000;

pub struct Decisions;

impl Capability for Decisions {
    fn name(&self) -> &'static str {
        "decisions"
    }

    fn migrations(&self) -> &'static [&'static str] {
        tables::MIGRATIONS
    }

    fn settings(&self) -> Option<Section> {
        Some(Section::new("adjustments", |_: &adjustments::Settings| Ok(())))
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(DecisionServiceServer::new(grpc::Handlers(desk.into())));
        routes.add_service(SiteActionServiceServer::new(grpc::Handlers(desk.into())));
    }

    fn approvals<'a>(&self, client: &'a ServiceClient) -> Vec<kit::approvals::Source<'a>> {
        approvals::sources(client).into_iter().chain([adjustments::source(client)]).collect()
    }
}

/// Refuses a node that never reported here. Returns its decision level.
pub fn check_reports(connection: &Connection, node: &str) -> Result<u32, Stop> {
    let unknown = || {
        let message = format!("site {node} does not report to this desk: its settings name none, or it is new");
        Stop::from(Reject::new(Reason::UnknownNode, message).field("node"))
    };
    tables::decision_level(connection, node)?.ok_or_else(unknown)
}

fn check_level(connection: &Connection, node: &str, needed: u32) -> Result<(), Stop> {
    if check_reports(connection, node)? < needed {
        return Err(Reject::new(Reason::UnknownFact, texts::NEEDS_UPGRADE).field("node").into());
    }
    Ok(())
}

/// The reason why a site does not take the decisions of counts, held goods and exceptions, as a sentence; `None`: it does.
pub fn site_problem(connection: &Connection, node: &str) -> Result<Option<String>, StoreError> {
    match check_level(connection, node, OLDEST_LEVEL) {
        Ok(()) => Ok(None),
        Err(Stop::Reject(reject)) => Ok(Some(kit::web::problem::for_people(&reject.message))),
        Err(Stop::Fault(error)) => Err(error),
    }
}

/// Whether a person may send a site the decisions that this method of [`kinds`] executes.
pub fn may(person: &Credentials, method: &str, node: &str) -> bool {
    [DECIDE, method].into_iter().all(|method| judge(method, person).is_ok_and(|site| counts_at(&site, node)))
}

/// The sites that a list covers: the named one, or all at which the viewer may call its method. `None`: every site.
pub fn visible_sites(viewer: &Credentials, method: &str, node: &str) -> Result<Option<Vec<String>>, Reject> {
    let site = judge(method, viewer)?;
    if let Some(node) = named(&site, node)? {
        return Ok(Some(vec![node]));
    }
    Ok(match site {
        Site::Everywhere => None,
        Site::Nodes(nodes) => Some(nodes.iter().map(ToString::to_string).collect()),
    })
}

/// The one node that a request names; `None`: all.
fn named(site: &Site, node: &str) -> Result<Option<String>, Reject> {
    if node.is_empty() {
        return Ok(None);
    }
    let node = NodeId::new(node).map_err(|reject| reject.field("node"))?;
    site.check(&node)?;
    Ok(Some(node.to_string()))
}

/// The decision as a node gets it. A count's review is tied to the figures that the desk knows now, so a recount on its way is not approved unseen.
fn for_node(connection: &Connection, node: &str, about: About) -> Result<About, Stop> {
    check_level(connection, node, kinds::level(&about))?;
    let About::Count(review) = about else { return Ok(about) };
    let matters = tables::matters(connection, node)?.unwrap_or_default().matters;
    let waiting = matters.into_iter().find(|matter| matter.kind() == MatterKind::Count && matter.id == review.count_id);
    Ok(match waiting.map(|matter| matter.exception_id).filter(|id| !id.is_empty()) {
        Some(exception_id) => About::CheckedCount(CheckedCountReview { review: Some(review), exception_id }),
        None => About::Count(review),
    })
}

/// Sends the decision of a page's form. `decision_id` is the form's request id.
///
/// # Errors
/// As [`decide`].
pub async fn send(client: &ServiceClient, node: &str, decision_id: &str, about: About) -> Result<Decision, Reject> {
    named(&judge(DECIDE, client.credentials())?, node)?;
    let decision = Some(SiteDecision { about: Some(about) });
    let request = DecideRequest { node: node.to_owned(), decision_id: decision_id.to_owned(), decision };
    decide(&client.desk, client.credentials(), request).await
}

/// The outcome of a form whose decision is on its way.
pub fn sent(locale: &Locale, node: &str) -> Flash {
    // Not green: the site may still refuse.
    Flash {
        tone: kit::web::Tone::Info,
        ..Flash::done(format!("Sent to {}", locale.site(node))).with(texts::SITE_JUDGES)
    }
}

/// Sends a person's decision to a node.
///
/// # Errors
/// Refusals by the node's access table; bad input; [`Reason::UnknownNode`] for a node that never reported here; [`Reason::UnknownFact`] for one
/// that needs an upgrade; [`Reason::RequestIdReused`].
pub async fn decide(desk: &Arc<Desk>, credentials: &Credentials, request: DecideRequest) -> Result<Decision, Reject> {
    let DecideRequest { node, decision_id, decision } = request;
    let node = NodeId::new(&node).map_err(|reject| reject.field("node"))?;
    let decision_id = RequestId::new(&decision_id).map_err(|reject| reject.field("decision_id"))?.to_string();
    let decision = decision.unwrap_or_default();
    let Some((method, about)) = decision.about.clone().and_then(|about| Some((kinds::method(&about)?, about))) else {
        let message = "say what is decided about: a refund, a count, a loss, held goods or an exception";
        return Err(Reject::new(Reason::MissingField, message).field("decision"));
    };
    judge(method, credentials)?.check(&node)?;
    kinds::check(&about)?;
    let bytes = decision.encoded_len();
    let has_list =
        matches!(about, About::Stock(_) | About::CountRequest(_) | About::Exception(_) | About::TransferShortage(_));
    let most = if has_list { MAX_LIST_BYTES } else { MAX_BYTES };
    if bytes > most {
        let message = format!("the decision has {bytes} bytes, at most {most}: shorten its note");
        return Err(Reject::new(Reason::TextTooLong, message).field("decision"));
    }
    let is_above = match &about {
        About::Correction(correction) => Some(adjustments::value(desk, correction).await?.1),
        _ => None,
    };
    let principal = credentials.caller.principal().clone();
    let time_ms = now_ms();
    let made = Decision {
        decision_id: decision_id.clone(),
        node: node.to_string(),
        decision: Some(decision),
        by: Some((&principal).into()),
        time_ms,
        state: DecisionState::Sent.into(),
        ..Decision::default()
    };
    let roles: Vec<String> = credentials.roles.iter().map(ToString::to_string).collect();
    let token = desk.token_of(&principal).map(|token| token.to_string()).unwrap_or_default();
    let (id, shared) = (desk.config.id.clone(), Arc::clone(desk));
    let work = move |connection: &Connection| {
        if let Some(known) = tables::decision(connection, &made.decision_id, time_ms)? {
            if (&known.node, &known.decision, &known.by) == (&made.node, &made.decision, &made.by) {
                return Ok((known, None));
            }
            let message = format!("decision {} was another one", made.decision_id);
            return Err(Reject::new(Reason::RequestIdReused, message).field("decision_id").into());
        }
        if let Some(is_above) = is_above {
            adjustments::authorise(connection, &made, is_above, &principal)?;
        }
        if let About::Receiving(receiving) = &about {
            held_goods::check_acceptance(connection, &shared, &principal, &made.node, receiving)?;
        }
        let decision = Some(SiteDecision { about: Some(for_node(connection, &made.node, about)?) });
        let until_time_ms = time_ms + LASTS_MS;
        let fact = SiteDecisionMade { decision_id: decision_id.clone(), decision, roles, token, until_time_ms };
        let body = EntryBody {
            time_ms,
            principal: made.by.clone(),
            request_id: decision_id,
            fact: Some(Fact::SiteDecisionMade(fact)),
            ..EntryBody::default()
        };
        tables::add(connection, &made, until_time_ms)?;
        audit::record(connection, &principal, "site.decided", &format!("{} {}", made.node, made.decision_id))?;
        let sent = outbox::append(connection, &id, &format!("node/{}", made.node), &body)?;
        Ok((made, Some(sent)))
    };
    let (made, sent) = desk.writer.run(work).await?;
    if let Some(sent) = sent {
        desk.get::<Links>().tell(&sent);
    }
    Ok(made)
}

/// Sends a node a notice of the desk's own, which no person decided and no page follows. The caller wakes the link after its commit.
pub fn notify(connection: &Connection, node: &str, decision_id: String, about: About) -> Result<Sent, StoreError> {
    let time_ms = now_ms();
    let (decision, until_time_ms) = (Some(SiteDecision { about: Some(about) }), time_ms + NOTICE_LASTS_MS);
    let made = SiteDecisionMade { decision_id, decision, until_time_ms, ..SiteDecisionMade::default() };
    let body = EntryBody { time_ms, fact: Some(Fact::SiteDecisionMade(made)), ..EntryBody::default() };
    let desk: String = connection.one("SELECT desk_id FROM meta", params![])?;
    outbox::append(connection, &desk, &format!("node/{node}"), &body)
}

/// Lists, by node, the matters waiting at nodes where the caller has a role. Pages call this as well.
pub(crate) async fn matters(desk: &Desk, site: &Site) -> Result<Vec<MattersOfNode>, Reject> {
    let mut all = desk.readers.read(|connection| Ok(tables::all_matters(connection)?)).await?;
    all.retain(|of| !of.matters.is_empty() && counts_at(site, &of.node));
    Ok(all)
}

fn counts_at(site: &Site, node: &str) -> bool {
    NodeId::new(node).is_ok_and(|node| site.check(&node).is_ok())
}

/// Stores the report of a node whose certificate was already checked.
///
/// # Errors
/// [`Reason::TooManyLines`]; [`Reason::FeatureLevelTooLow`] for a node that is older than 0.3.0.
pub async fn report(
    desk: &Desk,
    node: &NodeId,
    request: ReportMattersRequest,
) -> Result<ReportMattersResponse, Reject> {
    if request.decision_level < OLDEST_LEVEL {
        return Err(too_old(format_args!("node/{node}")));
    }
    let longest = request.outcomes.len().max(request.matters.len()).max(request.held_goods.len());
    if longest > MOST_REPORTED {
        let message = format!("{longest} outcomes, matters or held goods, at most {MOST_REPORTED}");
        return Err(Reject::new(Reason::TooManyLines, message));
    }
    let (id, name, destination) = (desk.config.id.clone(), node.to_string(), format!("node/{node}"));
    let level = request.decision_level;
    let answer = |sent: outbox::Sent, known_level: Option<u32>| {
        desk.get::<Links>().tell(&sent);
        let outbox::Sent { feed, head: _, had } = sent;
        // The level is stored only with a full report.
        let wants_matters = known_level != Some(level);
        ReportMattersResponse { feed: Some((&feed).into()), begin: Some(had.to_wire()), wants_matters }
    };
    // Mostly there is nothing new: that costs no transaction.
    if request.outcomes.is_empty() && !request.changed {
        let (id, name, destination) = (id.clone(), name.clone(), destination.clone());
        let look = move |connection: &Connection| {
            Ok((outbox::standing(connection, &id, &destination)?, tables::decision_level(connection, &name)?))
        };
        if let (Some(sent), known_level) = desk.readers.read(look).await? {
            return Ok(answer(sent, known_level));
        }
    }
    let work = move |connection: &Connection| {
        store_report(connection, &name, request, now_ms())?;
        Ok((outbox::open(connection, &id, &destination)?, tables::decision_level(connection, &name)?))
    };
    let (sent, known_level) = desk.writer.run(work).await?;
    Ok(answer(sent, known_level))
}

fn store_report(
    connection: &Connection,
    node: &str,
    report: ReportMattersRequest,
    time_ms: i64,
) -> Result<(), StoreError> {
    for outcome in &report.outcomes {
        tables::answer(connection, node, outcome, time_ms)?;
    }
    if report.changed {
        let matters = MattersOfNode { node: node.to_owned(), reported_time_ms: time_ms, matters: report.matters };
        tables::set_matters(connection, &matters, report.decision_level, report.has_more_held_goods)?;
        held_goods::replace(connection, node, &report.held_goods)?;
    }
    Ok(())
}

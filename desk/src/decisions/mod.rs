//! Office staff's decisions on "matters", the requests that await a second person's approval at a site: refunds, counts and reported losses.
//!
//! ```text
//!   node ── what waits, outcomes (ReportMatters) ──▶ tables ──▶ lists
//!   person ── decide ──▶ tables, outbox ══ feed, pulled by the node ══▶ node judges and carries out
//! ```
//!
//! The node checks each decision against its own access table, using the person's name and roles. The desk merely refuses early the decisions that
//! the node would refuse anyway.
//! Must not know: how nodes carry decisions out.

pub mod approvals;
mod grpc;
mod tables;

use std::sync::Arc;

use kit::store::{Connection, Stop, audit};
use kit::web::service_client::ServiceClient;
use kit::{Capability, Desk};
use prost::Message;
use stockmesh_proto::desk::v1::decision_service_server::DecisionServiceServer;
use stockmesh_proto::desk::v1::{
    DecideRequest, Decision, DecisionState, MattersOfNode, ReportMattersRequest, ReportMattersResponse,
};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::site_decision::About;
use stockmesh_proto::feed::v1::{EntryBody, SiteDecision, SiteDecisionMade};
use stockmesh_service::access::{Site, judge};
use stockmesh_service::clock::now_ms;
use stockmesh_service::principal::Credentials;
use stockmesh_types::{NodeId, Reason, Reject, RequestId};
use tonic::service::RoutesBuilder;

use crate::outbox::{self, Links};

pub use tables::{all_matters, decision};

/// How long a decision may take to reach its site.
const LASTS_MS: i64 = 24 * 3_600_000;
/// Maximum size of a decision, bytes.
const MAX_BYTES: usize = 4 * 1_024;
/// Maximum size of opening stock, bytes.
const MAX_STOCK_BYTES: usize = 64 * 1_024;
/// Maximum matters and outcomes per report.
const MOST_REPORTED: usize = 1_000;

pub struct Decisions;

impl Capability for Decisions {
    fn name(&self) -> &'static str {
        "decisions"
    }

    fn migrations(&self) -> &'static [&'static str] {
        tables::MIGRATIONS
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(DecisionServiceServer::new(grpc::Handlers(desk.into())));
    }

    fn approvals<'a>(&self, client: &'a ServiceClient) -> Vec<kit::approvals::Source<'a>> {
        approvals::sources(client)
    }
}

/// The node method that a decision corresponds to.
fn method(decision: &SiteDecision) -> Result<&'static str, Reject> {
    Ok(match &decision.about {
        Some(About::Refund(refund)) if refund.approved => "stockmesh.node.v1.ReturnService/ApproveRefund",
        Some(About::Refund(_)) => "stockmesh.node.v1.ReturnService/RejectRefund",
        Some(About::Count(_)) => "stockmesh.node.v1.CountService/ReviewCount",
        Some(About::Loss(_)) => "stockmesh.node.v1.ExceptionService/ResolveException",
        Some(About::Stock(_)) => "stockmesh.node.v1.NodeService/ReceiveStock",
        // Only a payment sends its cash to a site.
        Some(About::Cash(_)) | None => {
            let message = "say what is decided about: a refund, a count or a loss";
            return Err(Reject::new(Reason::MissingField, message).field("decision"));
        }
    })
}

/// Refuses a node that never reported here.
fn check_reports(connection: &Connection, node: &str) -> Result<(), Stop> {
    if tables::matters(connection, node)?.is_some() {
        return Ok(());
    }
    let message = format!("node {node} does not report to this desk: its settings name none, or it is new");
    Err(Reject::new(Reason::UnknownNode, message).field("node").into())
}

/// Sends a person's decision to a node. Pages call this as well.
///
/// # Errors
/// Refusals by the node's access table; [`Reason::UnknownNode`] for a node that never reported here; [`Reason::RequestIdReused`].
pub async fn decide(desk: &Desk, credentials: &Credentials, request: DecideRequest) -> Result<Decision, Reject> {
    let DecideRequest { node, decision_id, decision } = request;
    let node = NodeId::new(&node).map_err(|reject| reject.field("node"))?;
    let decision_id = RequestId::new(&decision_id).map_err(|reject| reject.field("decision_id"))?.to_string();
    let decision = decision.unwrap_or_default();
    judge(method(&decision)?, credentials)?.check(&node)?;
    let bytes = decision.encoded_len();
    let most = if matches!(decision.about, Some(About::Stock(_))) { MAX_STOCK_BYTES } else { MAX_BYTES };
    if bytes > most {
        let message = format!("the decision has {bytes} bytes, at most {most}: shorten its note");
        return Err(Reject::new(Reason::TextTooLong, message).field("decision"));
    }
    let principal = credentials.caller.principal().clone();
    let time_ms = now_ms();
    let made = Decision {
        decision_id: decision_id.clone(),
        node: node.to_string(),
        decision: Some(decision.clone()),
        by: Some((&principal).into()),
        time_ms,
        state: DecisionState::Sent.into(),
        ..Decision::default()
    };
    let fact = SiteDecisionMade {
        decision_id: decision_id.clone(),
        decision: Some(decision),
        roles: credentials.roles.iter().map(ToString::to_string).collect(),
        token: desk.token_of(&principal).map(|token| token.to_string()).unwrap_or_default(),
        until_time_ms: time_ms + LASTS_MS,
    };
    let body = EntryBody {
        time_ms,
        principal: made.by.clone(),
        request_id: decision_id,
        fact: Some(Fact::SiteDecisionMade(fact)),
        ..EntryBody::default()
    };
    let id = desk.config.id.clone();
    let work = move |connection: &Connection| {
        if let Some(known) = tables::decision(connection, &made.decision_id, time_ms)? {
            if (&known.node, &known.decision, &known.by) == (&made.node, &made.decision, &made.by) {
                return Ok((known, None));
            }
            let message = format!("decision {} was another one", made.decision_id);
            return Err(Reject::new(Reason::RequestIdReused, message).field("decision_id").into());
        }
        check_reports(connection, &made.node)?;
        tables::add(connection, &made, time_ms + LASTS_MS)?;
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

/// Lists, by node, the matters waiting at nodes where the caller has a role. Pages call this as well.
pub async fn matters(desk: &Desk, site: &Site) -> Result<Vec<MattersOfNode>, Reject> {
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
/// [`Reason::TooManyLines`].
pub async fn report(
    desk: &Desk,
    node: &NodeId,
    request: ReportMattersRequest,
) -> Result<ReportMattersResponse, Reject> {
    let ReportMattersRequest { node: _, outcomes, changed, matters } = request;
    if outcomes.len().max(matters.len()) > MOST_REPORTED {
        let message = format!("{} outcomes and {} matters, at most {MOST_REPORTED}", outcomes.len(), matters.len());
        return Err(Reject::new(Reason::TooManyLines, message));
    }
    let (id, name, destination) = (desk.config.id.clone(), node.to_string(), format!("node/{node}"));
    let answer = |sent: outbox::Sent, wants_matters| {
        desk.get::<Links>().tell(&sent);
        let outbox::Sent { feed, head: _, had } = sent;
        ReportMattersResponse { feed: Some((&feed).into()), begin: Some(had.to_wire()), wants_matters }
    };
    // Mostly there is nothing new: that costs no transaction.
    if outcomes.is_empty() && !changed {
        let (id, name, destination) = (id.clone(), name.clone(), destination.clone());
        let look = move |connection: &Connection| {
            Ok((outbox::standing(connection, &id, &destination)?, tables::matters(connection, &name)?.is_some()))
        };
        if let (Some(sent), known) = desk.readers.read(look).await? {
            return Ok(answer(sent, !known));
        }
    }
    let work = move |connection: &Connection| {
        let time_ms = now_ms();
        for outcome in &outcomes {
            tables::answer(connection, &name, outcome, time_ms)?;
        }
        if changed {
            tables::set_matters(connection, &MattersOfNode { node: name.clone(), reported_time_ms: time_ms, matters })?;
        }
        Ok((outbox::open(connection, &id, &destination)?, tables::matters(connection, &name)?.is_some()))
    };
    let (sent, known) = desk.writer.run(work).await?;
    Ok(answer(sent, !known))
}

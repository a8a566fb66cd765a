//! Sends a migration's opening stock to a site, through the desk's feed of decisions. The node pulls that feed, so the stock also reaches a site that
//! is behind a router, or whose link is cut for a while.

use std::sync::Arc;

use desk_base::decisions::{decide, decision};
use kit::Desk;
use stockmesh_proto::desk::v1::{DecideRequest, Decision, DecisionState, MoveState, MoveStock};
use stockmesh_proto::feed::v1::SiteDecision;
use stockmesh_proto::feed::v1::site_decision::About;
use stockmesh_service::clock::now_ms;
use stockmesh_service::principal::Credentials;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject};

use super::carry_out::Done;

/// Sends a receipt to its site, or returns its outcome there.
///
/// # Errors
/// The refusal of the site, or of this desk.
pub async fn send(
    desk: &Arc<Desk>,
    credentials: &Credentials,
    request_id: &str,
    stock: MoveStock,
) -> Result<Done, Reject> {
    let MoveStock { node, stock } = stock;
    let id = request_id.to_owned();
    let known = desk.readers.read(move |connection| Ok(decision(connection, &id, now_ms())?)).await?;
    let unanswered = known.as_ref().is_some_and(|known| known.state() == DecisionState::Unanswered);
    let known = match known.filter(|_| !unanswered) {
        Some(known) => known,
        None => {
            // A site takes a receipt once, however often it is sent.
            let decision_id = if unanswered { new_request_id() } else { request_id.to_owned() };
            let decision = Some(SiteDecision { about: stock.map(About::Stock) });
            decide(desk, credentials, DecideRequest { node: node.clone(), decision_id, decision }).await?
        }
    };
    let Decision { decision_id, reason, message, .. } = &known;
    match known.state() {
        DecisionState::Done => Ok(Done::default()),
        DecisionState::Refused => {
            let reason = Reason::ALL.iter().copied().find(|known| known.code() == reason);
            Err(Reject::new(reason.unwrap_or(Reason::NoAnswer), format!("{node}: {message}")))
        }
        DecisionState::Unspecified | DecisionState::Sent | DecisionState::Unanswered => Ok(Done {
            state: MoveState::Begun,
            message: format!("on its way to {node}"),
            request_id: Some(decision_id.clone()),
            ..Done::default()
        }),
    }
}

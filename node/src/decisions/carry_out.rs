//! Decides whether a received decision may be executed now and in whose name, and turns the answer into an outcome.
//!
//! Must not know: the kinds of decisions, except that the cash and the hold of an order have no person.

use std::sync::Arc;

use stockmesh_proto::convert;
use stockmesh_proto::desk::v1::DecisionOutcome;
use stockmesh_proto::feed::v1::SiteDecisionMade;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::site_decision::About;
use stockmesh_service::access::vouched;
use stockmesh_service::clock::now_ms;
use stockmesh_service::principal::Credentials;
use stockmesh_service::status::{explain, reject_of};
use stockmesh_service::{Caller, Security};
use stockmesh_types::{PrincipalKind, Reason, Reject, RoleGrant};

use super::{Executed, Following};
use crate::copies::decisions::{self, Waiting};

/// How long a decision waits for the identity provider's keys.
const KEYS_MS: i64 = 60_000;

fn refusal(decision_id: &str, reject: &Reject) -> DecisionOutcome {
    DecisionOutcome {
        decision_id: decision_id.to_owned(),
        done: false,
        reason: reject.reason.code().to_owned(),
        message: reject.message.clone(),
        count_ids: Vec::new(),
    }
}

/// Whether a refusal is temporary.
fn is_passing(reason: Reason, waited_ms: i64) -> bool {
    match reason {
        Reason::Overloaded | Reason::ShuttingDown | Reason::ReadOnly | Reason::Recovering | Reason::Fenced => true,
        Reason::TokenUnchecked => waited_ms < KEYS_MS,
        _ => false,
    }
}

impl Following {
    /// The person who decided, with their roles.
    fn credentials(&self, waiting: &Waiting, made: &SiteDecisionMade) -> Result<Arc<Credentials>, Reject> {
        // These report what has happened already, and the desk or the coordinator has judged who may do it.
        let about = made.decision.as_ref().and_then(|decision| decision.about.as_ref());
        if matches!(about, Some(About::Cash(_) | About::Hold(_))) {
            return Ok(super::own_credentials(&self.local().node));
        }
        let principal = waiting.body.principal.as_ref().and_then(convert::principal);
        // A desk must not decide as a service, which the table of access lets pass.
        let decides = |kind| match kind {
            PrincipalKind::User | PrincipalKind::System => true,
            PrincipalKind::Insecure => matches!(self.security, Security::InsecureDev),
            PrincipalKind::Node | PrincipalKind::Coordinator | PrincipalKind::Finance | PrincipalKind::Desk => false,
        };
        let nobody = || Reject::new(Reason::Unauthenticated, "the decision names nobody who may decide");
        let principal = principal.filter(|principal| decides(principal.kind)).ok_or_else(nobody)?;
        let roles = match &self.tokens {
            // The token counts as it was when the decision came: one that took effect before a crash is never refused after it.
            Some(tokens) if principal.kind == PrincipalKind::User => {
                vouched(tokens, &principal, &made.token, waiting.taken_ms)?
            }
            _ => made.roles.iter().filter_map(|role| RoleGrant::parse(role)).collect(),
        };
        Ok(Arc::new(Credentials { caller: Arc::new(Caller { principals: vec![principal] }), roles }))
    }

    /// Carries a decision out.
    ///
    /// # Errors
    /// The reason why the decision must be retried later.
    pub(super) async fn outcome(&self, waiting: &Waiting) -> Result<DecisionOutcome, String> {
        let Waiting { decision_id, body, taken_ms, begun, .. } = waiting;
        let Some(Fact::SiteDecisionMade(made)) = &body.fact else {
            return Ok(refusal(decision_id, &Reject::new(Reason::UnknownFact, "the decision can't be read")));
        };
        if !begun && now_ms() > made.until_time_ms {
            let message = "it reached the site too late, and was not carried out: decide again";
            return Ok(refusal(decision_id, &Reject::new(Reason::DecisionTooLate, message)));
        }
        let credentials = match self.credentials(waiting, made) {
            Ok(credentials) => credentials,
            Err(reject) if is_passing(reject.reason, now_ms() - taken_ms) => return Err(reject.to_string()),
            Err(reject) => return Ok(refusal(decision_id, &reject)),
        };
        let about = made.decision.as_ref().and_then(|decision| decision.about.clone());
        let id = decision_id.clone();
        let begin = self.decisions.file.with(move |connection| decisions::begin(connection, &id)).await;
        begin.map_err(|error| error.to_string())?;
        let status = match self.local().execute(&credentials, &waiting.request_id, about, body.time_ms).await {
            Ok(Executed { count_ids, remark: message }) => {
                let (decision_id, reason) = (decision_id.clone(), String::new());
                return Ok(DecisionOutcome { decision_id, done: true, reason, message, count_ids });
            }
            Err(status) => status,
        };
        match reject_of(&status) {
            Some(reject) if !is_passing(reject.reason, now_ms() - taken_ms) => Ok(refusal(decision_id, &reject)),
            _ => Err(explain(&status)),
        }
    }
}

//! Calls to other services on behalf of a page's user. The called service checks the user's roles and records the user.
//!
//! Must not know: the meaning of a call.

use std::sync::Arc;
use std::time::Duration;

use stockmesh_service::Cluster;
use stockmesh_service::access::{Site, judge};
use stockmesh_service::principal::Credentials;
use stockmesh_service::status::{explain, reject_of};
use stockmesh_types::{NodeId, Principal, PrincipalKind, Reason, Reject, RejectKind, is_second_person};
use tonic::transport::Channel;
use tonic::{Request, Response, Status};

use super::request::Visitor;
use crate::Desk;

/// How long a page waits for another service before it shows the data it has.
const TIMEOUT: Duration = Duration::from_secs(4);

/// A person's client for other services. Cheap to clone.
#[derive(Clone)]
pub struct ServiceClient {
    /// The desk.
    pub desk: Arc<Desk>,
    credentials: Credentials,
}

/// Calls a method of `coordinator` or `finance`: `ask!(client, coordinator, OrderServiceClient::get_order, request)`.
#[macro_export]
macro_rules! ask {
    ($client:expr, $service:ident, $stub:ident :: $method:ident, $message:expr) => {
        $client.call(&$client.desk.$service, $message, |channel, request| async move {
            $stub::new(channel).max_decoding_message_size(stockmesh_service::MAX_MESSAGE_BYTES).$method(request).await
        })
    };
}

pub use crate::ask;

/// The reject behind a status; `NO_ANSWER` where the other service gave none.
#[must_use]
pub fn refusal(status: &Status) -> Reject {
    reject_of(status).unwrap_or_else(|| Reject::new(Reason::NoAnswer, explain(status)))
}

/// Whether a service could not answer, and may later.
#[must_use]
pub fn is_down(reject: &Reject) -> bool {
    reject.reason.kind() == RejectKind::Unavailable
}

/// See [`ServiceClient::may_at`].
pub(crate) fn may_at(credentials: &Credentials, method: &str, node: &str) -> bool {
    match (judge(method, credentials), NodeId::new(node)) {
        (Ok(Site::Everywhere), _) => true,
        (Ok(site @ Site::Nodes(_)), Ok(node)) => site.check(&node).is_ok(),
        _ => false,
    }
}

impl ServiceClient {
    /// For a visitor.
    #[must_use]
    pub fn new(desk: &Arc<Desk>, visitor: &Visitor) -> Self {
        Self { desk: Arc::clone(desk), credentials: visitor.credentials.clone() }
    }

    /// Creates a client for someone who made an earlier request, or who calls by gRPC.
    #[must_use]
    pub fn of(desk: &Arc<Desk>, credentials: Credentials) -> Self {
        Self { desk: Arc::clone(desk), credentials }
    }

    /// Whether the person may call a method somewhere: `package.Service/Method`.
    #[must_use]
    pub fn may(&self, method: &str) -> bool {
        judge(method, &self.credentials).is_ok()
    }

    /// Whether the person may call a method for a node. An empty node means everywhere.
    #[must_use]
    pub fn may_at(&self, method: &str, node: &str) -> bool {
        may_at(&self.credentials, method, node)
    }

    /// Nodes at which the person may call a method; `None`: all nodes.
    #[must_use]
    pub fn sites(&self, method: &str) -> Option<Vec<String>> {
        match judge(method, &self.credentials) {
            Ok(Site::Everywhere) => None,
            Ok(Site::Nodes(nodes)) => Some(nodes.iter().map(ToString::to_string).collect()),
            Err(_) => Some(Vec::new()),
        }
    }

    /// The caller, with roles.
    #[must_use]
    pub fn credentials(&self) -> &Credentials {
        &self.credentials
    }

    /// Whether the person may act as the second person for `first`, given the role.
    #[must_use]
    pub fn is_second_to(&self, first: &Principal) -> bool {
        self.is_second_by_role(first) && !self.needs_owner()
    }

    /// The same for refunds and at sites, where staff decide within their limits. Only an owner who decides alone approves their own request.
    #[must_use]
    pub fn is_second_by_role(&self, first: &Principal) -> bool {
        is_second_person(first, self.credentials.caller.principal())
            || self.approvals().decides_alone(&self.credentials)
    }

    /// Whether only owners approve, and the person is none.
    #[must_use]
    pub fn needs_owner(&self) -> bool {
        self.approvals().owner_decides && !self.approvals().decides_alone(&self.credentials)
    }

    /// Whether the person is an owner who needs no second person.
    #[must_use]
    pub fn decides_alone(&self) -> bool {
        self.approvals().decides_alone(&self.credentials)
    }

    /// The sentence that says whom this person's change waits for: `usual`, which is about a second person, unless owners decide.
    #[must_use]
    pub fn waits_for<'a>(&self, usual: &'a str) -> &'a str {
        if self.needs_owner() { "It waits for an owner." } else { usual }
    }

    /// The note and the button of a form whose change waits: `usual` ones, unless owners decide.
    #[must_use]
    pub fn announce<'a>(&self, usual: (&'a str, &'a str), verb: &'a str) -> (&'a str, &'a str) {
        if self.decides_alone() {
            ("You decide alone, so it takes effect at once.", verb)
        } else {
            (self.waits_for(usual.0), usual.1)
        }
    }

    /// Whether this principal is the person.
    #[must_use]
    pub fn is(&self, principal: &str) -> bool {
        stockmesh_types::same_person(
            principal.strip_prefix("user/").unwrap_or(principal),
            &self.credentials.caller.principal().id,
        )
    }

    /// Refuses staff a change of a threshold, where only owners approve.
    pub fn check_threshold(&self) -> Result<(), Reject> {
        if self.needs_owner() {
            return Err(Reject::new(
                stockmesh_types::Reason::NotAllowed,
                "the owner decides here, so only an owner changes a threshold",
            ));
        }
        Ok(())
    }

    fn approvals(&self) -> &crate::approvals::Settings {
        self.desk.config.get()
    }

    /// Like `is_second_to`, for a name as finance writes it: `dana`, `system/erp`.
    #[must_use]
    pub fn is_second_to_named(&self, first: &str) -> bool {
        let (kind, id) = match first.strip_prefix("system/") {
            Some(id) => (PrincipalKind::System, id),
            None => (PrincipalKind::User, first),
        };
        self.is_second_to(&Principal { kind, id: id.to_owned() })
    }

    /// The person's name, for services that run without certificates and trust it.
    #[must_use]
    pub fn person(&self) -> String {
        self.credentials.caller.principal().id.clone()
    }

    /// Calls a method with the same request until there is a final answer: see [`ask!`].
    ///
    /// # Errors
    /// The refusal of the service; `NO_ANSWER`.
    pub async fn call<M, R, F, Fut>(&self, service: &Cluster, message: M, call: F) -> Result<R, Reject>
    where
        M: Clone,
        F: Fn(Channel, Request<M>) -> Fut,
        Fut: Future<Output = Result<Response<R>, Status>>,
    {
        self.desk.call_as(&self.credentials, service, message, call).await.map_err(|status| refusal(&status))
    }
}

/// Waits for an answer as long as people wait for a page.
///
/// # Errors
/// The refusal of the service; `NO_ANSWER`.
pub async fn soon<R>(answer: impl Future<Output = Result<R, Reject>>) -> Result<R, Reject> {
    let late = |_| Err(Reject::new(Reason::NoAnswer, "there was no answer in time"));
    tokio::time::timeout(TIMEOUT, answer).await.unwrap_or_else(late)
}

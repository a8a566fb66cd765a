//! Access control. One table, derived from the gRPC contract, lists all methods and who may call them. A server layer checks every request against
//! that table.
//!
//! People and systems need a role that the method's row names. Roles are in the caller's certificate, so a node can check them even with its link
//! cut. A role lasts until the certificate expires or is revoked. This layer lets services (nodes, coordinators,
//! finance) through, unless they call the desk's methods for people. Each method does its own checks on requests from services. A desk calls on
//! behalf of the people who signed in there ([`desk`]).
//!
//! Must not know: the content of requests. If a role applies at one node only, the method's handler receives a [`Site`] and compares it with the node
//! of the request.

pub mod approvals;
mod desk;
pub mod provider;
mod refunds;
pub mod secret;
mod streams;
mod table;

use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

use futures::future::{BoxFuture, FutureExt};
use stockmesh_types::{NodeId, PrincipalKind, Reason, Reject, Role, RoleGrant};
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tonic::transport::CertificateDer;
use tonic::transport::server::{TcpConnectInfo, TlsConnectInfo};
use tower_layer::Layer;
use tower_service::Service;

use crate::principal::{Caller, Credentials};
use crate::status::to_status;
use crate::tls::{Security, Validity};
use provider::TokenCheck;
use streams::Admission;

pub use desk::{ask_for, carry_token, vouched};
pub use refunds::{
    APPROVERS, ConfiguredRefundLimits, DailyRefundLimitRow, LargeRefund, RefundLimitRow, RefundLimits, of_like_worth,
};
pub use table::{
    Access, Reach, access_of, add_descriptors, descriptor_sets, is_offered_by_desk, known_path, methods, services_of,
};

/// Packages of the desk's methods.
const DESK: [&str; 2] = ["stockmesh.desk.", "stockmesh.office."];
/// Maximum parsed certificates in the cache. Beyond that, all are parsed again.
const MAX_READ: usize = 4096;

/// The nodes at which a caller's role applies to the called method.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Site {
    /// At every node.
    Everywhere,
    /// At these.
    Nodes(Vec<NodeId>),
}

impl Site {
    /// Returns the site that the layer attached to a request. A request that did not pass through the layer may act everywhere.
    #[must_use]
    pub fn of<T>(request: &tonic::Request<T>) -> Self {
        request.extensions().get().cloned().unwrap_or(Self::Everywhere)
    }

    /// Refuses a caller whose role does not apply at this node.
    ///
    /// # Errors
    /// [`Reason::NotAllowed`].
    pub fn check(&self, node: &NodeId) -> Result<(), Reject> {
        match self {
            Self::Nodes(nodes) if !nodes.contains(node) => Err(only_at(nodes, &format!("not at {node}"))),
            Self::Nodes(_) | Self::Everywhere => Ok(()),
        }
    }

    /// Refuses a caller whose role is limited to certain nodes, because `what` belongs to no node.
    ///
    /// # Errors
    /// [`Reason::NotAllowed`].
    pub fn check_everywhere(&self, what: &str) -> Result<(), Reject> {
        match self {
            Self::Nodes(nodes) => Err(only_at(nodes, &format!("and {what} takes a role without a site"))),
            Self::Everywhere => Ok(()),
        }
    }
}

/// The roles that `owner` stands for: every role of people, at every site. It is no [`Role`], because released nodes would not know it.
#[must_use]
pub fn owner_grants() -> Vec<RoleGrant> {
    let of_people = Role::ALL.into_iter().filter(|role| !matches!(role, Role::OrderRouter | Role::PointOfSale));
    of_people.map(|role| RoleGrant { role, node: None }).collect()
}

/// Roles that may close any exception of the coordinator, whichever role owns it.
pub const CLOSE_ANY: &[Role] = &[Role::Planner, Role::CustomerService, Role::LossPrevention, Role::Operator];

/// Refuses a caller who has neither the exception's owner role nor a role in `closes_any`. Services have no roles, and pass.
///
/// # Errors
/// [`Reason::NotAllowed`].
pub fn check_owner(roles: &[Role], closes_any: &[Role], owner: &str) -> Result<(), Reject> {
    let is_owner = |role: &Role| closes_any.contains(role) || Role::named(owner) == Some(*role);
    if roles.is_empty() || roles.iter().any(is_owner) {
        return Ok(());
    }
    Err(Reject::new(Reason::NotAllowed, format!("this exception is for the {owner}: your role does not close it")))
}

fn only_at(nodes: &[NodeId], why: &str) -> Reject {
    let nodes: Vec<_> = nodes.iter().map(ToString::to_string).collect();
    Reject::new(Reason::NotAllowed, format!("your role counts at {} only, {why}", nodes.join(", ")))
}

/// Authorises a call of the method at `path` (`package.Service/Method`). Returns the sites at which the caller may make it.
///
/// # Errors
/// [`Reason::NotAllowed`], naming the permitted roles.
pub fn judge(path: &str, credentials: &Credentials) -> Result<Site, Reject> {
    let Credentials { caller, roles } = credentials;
    let services = [PrincipalKind::Node, PrincipalKind::Coordinator, PrincipalKind::Finance, PrincipalKind::Desk];
    let access = access_of(path);
    // The desk has customers: a site's certificate must not open them.
    let is_for_people =
        DESK.iter().any(|package| path.starts_with(package)) && matches!(access, Some(Access::Roles(..)));
    if caller.has_kind(&services) && !is_for_people {
        return Ok(Site::Everywhere);
    }
    let refuse = |who: &str| {
        let have: Vec<_> = roles.iter().map(ToString::to_string).collect();
        let have = if have.is_empty() { "no role".to_owned() } else { have.join(", ") };
        let message = format!("{} has {have}; {path} takes {who}", caller.principal());
        Err(Reject::new(Reason::NotAllowed, message))
    };
    let (allowed, reach) = match access {
        Some(Access::Everyone) => return Ok(Site::Everywhere),
        Some(Access::Roles(allowed, reach)) => (allowed, reach),
        Some(Access::Services) => return refuse("a service of the network"),
        None => return refuse("nobody: it stands in no row of the table of access"),
    };
    let fitting: Vec<_> = roles.iter().filter(|grant| allowed.contains(&grant.role)).collect();
    if fitting.is_empty() {
        let words: Vec<_> = allowed.iter().map(|role: &Role| role.word()).collect();
        return refuse(&words.join(" or "));
    }
    if reach != Reach::OwnSite {
        return Ok(Site::Everywhere);
    }
    let nodes: Option<BTreeSet<_>> = fitting.iter().map(|RoleGrant { node, .. }| node.clone()).collect();
    Ok(nodes.map_or(Site::Everywhere, |nodes| Site::Nodes(nodes.into_iter().collect())))
}

/// Cache of parsed certificates, by connection. An entry keeps its certificate alive, so that the memory address used as its key is not reused.
type Read = HashMap<usize, (Arc<Vec<CertificateDer<'static>>>, Known)>;

/// A certificate's credentials and validity; `None`: there is no certificate.
type Known = (Arc<Credentials>, Option<Validity>);

/// Puts [`AccessService`] before a server's methods.
#[derive(Clone)]
pub struct AccessLayer {
    security: Security,
    /// Interval between certificate checks on an open stream.
    interval: Duration,
    read: Arc<Mutex<Read>>,
    tokens: Option<Arc<TokenCheck>>,
}

impl AccessLayer {
    /// Creates the layer for a server. Every `interval`, it checks that the callers of open streams still have a valid certificate.
    #[must_use]
    pub fn new(security: Security, interval: Duration) -> Self {
        Self { security, interval, read: Arc::default(), tokens: None }
    }

    /// Requires a token from the company's identity provider for people who call through a desk; `None`: the desk is trusted.
    #[must_use]
    pub fn with_tokens(self, tokens: Option<Arc<TokenCheck>>) -> Self {
        Self { tokens, ..self }
    }

    fn credentials<B>(&self, request: &Request<B>) -> Result<Known, Reject> {
        if matches!(self.security, Security::InsecureDev) {
            return Ok((Arc::new(Credentials::insecure()), None));
        }
        let connection = request.extensions().get::<TlsConnectInfo<TcpConnectInfo>>();
        let Some(chain) = connection.and_then(TlsConnectInfo::peer_certs) else {
            return Credentials::read(&[]).map(|credentials| (Arc::new(credentials), None));
        };
        let mut read = self.read.lock().unwrap_or_else(PoisonError::into_inner);
        let address = Arc::as_ptr(&chain).addr();
        if let Some((_, known)) = read.get(&address) {
            return Ok(known.clone());
        }
        let der = chain.first().map_or(&[][..], |der| der.as_ref());
        let known = (Arc::new(Credentials::read(der)?), Validity::of(der));
        if read.len() >= MAX_READ {
            read.clear();
        }
        read.insert(address, (chain, known.clone()));
        Ok(known)
    }

    /// Admits the request for as long as its caller's certificate is valid.
    fn admit<B>(&self, request: &mut Request<B>) -> Result<Option<Admission>, Reject> {
        let (credentials, validity) = self.credentials(request)?;
        let admission = match (&self.security, validity) {
            (Security::Mtls(identity), Some(validity)) => {
                let (caller, clock) = (Arc::clone(&credentials.caller), identity.clock().clone());
                Some(Admission { caller, validity, clock, interval: self.interval })
            }
            _ => None,
        };
        admission.as_ref().map_or(Ok(()), Admission::check)?;
        let path = request.uri().path().trim_start_matches('/').to_owned();
        let credentials = desk::asked_for(request.headers_mut(), &path, credentials, self.tokens.as_deref())?;
        let site = judge(&path, &credentials)?;
        request.extensions_mut().insert(site);
        request.extensions_mut().insert::<Arc<Caller>>(Arc::clone(&credentials.caller));
        request.extensions_mut().insert::<Arc<Credentials>>(credentials);
        Ok(admission)
    }
}

impl<S> Layer<S> for AccessLayer {
    type Service = AccessService<S>;

    fn layer(&self, inner: S) -> AccessService<S> {
        AccessService { inner, layer: self.clone() }
    }
}

/// Passes a request on to its method, or refuses the caller.
#[derive(Clone)]
pub struct AccessService<S> {
    inner: S,
    layer: AccessLayer,
}

impl<S, B> Service<Request<B>> for AccessService<S>
where
    S: Service<Request<B>, Response = Response<Body>>,
    S::Future: Send + 'static,
    S::Error: Send + 'static,
{
    type Response = Response<Body>;
    type Error = S::Error;
    type Future = BoxFuture<'static, Result<Response<Body>, S::Error>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, mut request: Request<B>) -> Self::Future {
        match self.layer.admit(&mut request) {
            Ok(None) => self.inner.call(request).boxed(),
            Ok(Some(admission)) => {
                let answer = self.inner.call(request);
                async move { Ok(answer.await?.map(|body| admission.bound(body))) }.boxed()
            }
            Err(reject) => std::future::ready(Ok(to_status(&reject).into_http())).boxed(),
        }
    }
}

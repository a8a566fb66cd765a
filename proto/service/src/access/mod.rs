//! Access: one table of all methods and their callers, derived from the contract, and the layer that checks every request against it.
//!
//! People and systems need a role that the method's row names. Roles are in their certificate, so that a node judges them even with its
//! link cut. A revoked role lasts until the certificate expires, so give people short-lived certificates. Services (nodes, coordinators,
//! finance) pass, except to the desk's methods for people; each method checks their requests itself. A desk calls on behalf of the people
//! who signed in there ([`desk`]).
//!
//! Must not know: requests. Where a role counts at one node only, [`Site`] goes along to the method's handler, which compares it with the
//! node of the request.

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
pub use refunds::{APPROVERS, LargeRefund, RefundLimitRow, RefundLimits};
pub use table::{Access, Reach, access_of, is_offered_by_desk, known_path, methods, services_of};

/// Package of the desk's methods.
const DESK: &str = "stockmesh.desk.";
/// Certificates that are remembered as read; when there are more, all are read anew.
const MAX_READ: usize = 4096;

/// Where a caller's role counts for the method that they call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Site {
    /// At every node.
    Everywhere,
    /// At these.
    Nodes(Vec<NodeId>),
}

impl Site {
    /// Of a request, as the layer judged it; everywhere for a request that did not come through it.
    #[must_use]
    pub fn of<T>(request: &tonic::Request<T>) -> Self {
        request.extensions().get().cloned().unwrap_or(Self::Everywhere)
    }

    /// Refuses a caller whose role does not count at this node.
    ///
    /// # Errors
    /// [`Reason::NotAllowed`].
    pub fn check(&self, node: &NodeId) -> Result<(), Reject> {
        match self {
            Self::Nodes(nodes) if !nodes.contains(node) => Err(only_at(nodes, &format!("not at {node}"))),
            Self::Nodes(_) | Self::Everywhere => Ok(()),
        }
    }

    /// Refuses a caller whose role counts at single nodes, for `what` belongs to none of them.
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

/// Roles that close any exception of the coordinator, whomever it names.
pub const CLOSE_ANY: &[Role] = &[Role::Planner, Role::CustomerService, Role::LossPrevention, Role::Operator];

/// Refuses to have an exception closed by somebody whom it does not name, but for those who close any. A service has no roles.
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

/// Judges a call of the method at `path` (`package.Service/Method`): where the caller may make it.
///
/// # Errors
/// [`Reason::NotAllowed`], with the roles that may.
pub fn judge(path: &str, credentials: &Credentials) -> Result<Site, Reject> {
    let Credentials { caller, roles } = credentials;
    let services = [PrincipalKind::Node, PrincipalKind::Coordinator, PrincipalKind::Finance, PrincipalKind::Desk];
    let access = access_of(path);
    // The desk has customers: a site's certificate must not open them.
    let is_for_people = path.starts_with(DESK) && matches!(access, Some(Access::Roles(..)));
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

/// Certificates that were read, by connection. An entry holds its certificate, so that the address is nobody else's.
type Read = HashMap<usize, (Arc<Vec<CertificateDer<'static>>>, Known)>;

/// Credentials of a certificate, and its end; `None`: there is no certificate.
type Known = (Arc<Credentials>, Option<Validity>);

/// Puts [`AccessService`] before a server's methods.
#[derive(Clone)]
pub struct AccessLayer {
    security: Security,
    /// Between two looks at the certificate of a caller whose stream stays open.
    interval: Duration,
    read: Arc<Mutex<Read>>,
    tokens: Option<Arc<TokenCheck>>,
}

impl AccessLayer {
    /// For a server with this security, which looks every `interval` whether the callers of open streams still have a certificate.
    #[must_use]
    pub fn new(security: Security, interval: Duration) -> Self {
        Self { security, interval, read: Arc::default(), tokens: None }
    }

    /// Takes people by way of a desk only with their token of the company's identity provider; `None`: the desk's word is enough.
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

    /// Lets the request through, for as long as its caller's certificate lasts.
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

/// Lets a request through to its method, or answers that its caller may not call it.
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

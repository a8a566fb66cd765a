//! The gRPC server of a service: limits, keepalive, health, reflection, and a shutdown that does not hang.
//!
//! It must not know the services that it hosts. Every limit is stated in [`Limits`].

use std::future::Future;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::{FutureExt, TryStreamExt};
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tonic::service::Routes;
use tonic::transport::Server;
use tonic::transport::server::TcpIncoming;
use tonic_health::ServingStatus;
use tonic_health::server::HealthReporter;

use crate::access::AccessLayer;
use crate::access::provider::TokenCheck;
use crate::batching::Batched;
use crate::metrics::{self, Monitoring};
use crate::tls::{self, Security};
use crate::traffic::Traffic;
use crate::{MAX_FRAME_BYTES, reflection};

/// Limits of a server.
#[derive(Clone, Debug)]
pub struct Limits {
    /// Time limit for a handler to answer. For a stream, the limit covers only the response headers. Feed links send those at once, so the limit does
    /// not cut them off.
    pub request_timeout: Duration,
    /// Requests of one connection that are handled at a time; more are refused with `RESOURCE_EXHAUSTED`.
    pub concurrency_per_connection: usize,
    /// HTTP/2 streams that one connection may open.
    pub max_concurrent_streams: u32,
    /// Ping interval on an idle connection.
    pub keepalive_interval: Duration,
    /// A ping unanswered for this long ends the connection.
    pub keepalive_timeout: Duration,
    /// Age at which a connection is asked to go away; open streams finish on it first.
    pub max_connection_age: Duration,
    /// Longest TLS handshake.
    pub handshake_timeout: Duration,
    /// How often certificates are checked: the server's own files for a renewal, and the certificates of open streams for expiry.
    pub certificate_interval: Duration,
    /// How long requests in flight may take to finish when the service goes down. Then they are cut off.
    pub shutdown_limit: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            request_timeout: Duration::from_secs(30),
            concurrency_per_connection: 512,
            max_concurrent_streams: 1024,
            keepalive_interval: Duration::from_secs(10),
            keepalive_timeout: Duration::from_secs(10),
            max_connection_age: Duration::from_secs(3600),
            handshake_timeout: Duration::from_secs(5),
            certificate_interval: Duration::from_secs(10),
            shutdown_limit: Duration::from_secs(5),
        }
    }
}

/// How a server runs.
#[derive(Clone, Debug)]
pub struct ServerOptions {
    /// Address to listen on.
    pub listen: SocketAddr,
    /// How connections are secured.
    pub security: Security,
    /// Limits.
    pub limits: Limits,
    /// The metrics endpoint; `None`: disabled.
    pub monitoring: Option<Monitoring>,
    /// Checks the tokens of people who call through a desk; `None`: the desk is trusted.
    pub tokens: Option<Arc<TokenCheck>>,
}

impl ServerOptions {
    /// Creates options with the default limits.
    #[must_use]
    pub fn new(listen: SocketAddr, security: Security) -> Self {
        Self { listen, security, limits: Limits::default(), monitoring: None, tokens: None }
    }
}

/// Why a server does not run.
#[derive(Debug, thiserror::Error)]
pub enum ServerError {
    /// Plain text beyond loopback.
    #[error(
        "--insecure-dev listens on loopback only, and {0} is not: give certificates (--tls-ca, --tls-cert, --tls-key), or \
         listen on 127.0.0.1"
    )]
    InsecureBeyondLoopback(SocketAddr),
    /// The address can't be listened on.
    #[error("can't listen on {address}: {error}; is another process there already?")]
    Bind {
        /// Address.
        address: SocketAddr,
        /// System error.
        error: std::io::Error,
    },
    /// The transport failed.
    #[error("the server failed: {0}")]
    Transport(#[from] tonic::transport::Error),
    /// The contract's description is damaged. [`serve`] does not return it: reflection starts at its first call.
    #[error("server reflection can't be set up: {0}")]
    Reflection(#[from] tonic_reflection::server::Error),
}

/// Binds the address separately from serving. So a service can announce that it is up before it serves, and port 0 works.
///
/// # Errors
/// [`ServerError::InsecureBeyondLoopback`], [`ServerError::Bind`].
pub async fn bind(listen: SocketAddr, security: &Security) -> Result<TcpListener, ServerError> {
    if matches!(security, Security::InsecureDev) {
        if !listen.ip().is_loopback() {
            return Err(ServerError::InsecureBeyondLoopback(listen));
        }
        tracing::warn!(%listen, "--insecure-dev: no TLS and no authentication, every caller may do everything");
    } else {
        // From here on SIGHUP asks for renewed certificates, and ends the process no more. An error shows again in `serve`.
        let _ = signal(SignalKind::hangup());
    }
    listen_on(listen).await
}

async fn listen_on(address: SocketAddr) -> Result<TcpListener, ServerError> {
    TcpListener::bind(address).await.map_err(|error| ServerError::Bind { address, error })
}

/// Serves until `shutdown`, then lets requests in flight finish within the limit.
///
/// The health service reports on each of `service_names` (`stockmesh.node.v1.NodeService`), and on the server as a whole.
///
/// # Errors
/// [`ServerError::Transport`], [`ServerError::Bind`] of monitoring's address.
pub async fn serve(
    options: ServerOptions,
    listener: TcpListener,
    routes: Routes,
    service_names: &[&str],
    shutdown: impl Future<Output = ()> + Send,
) -> Result<(), ServerError> {
    serve_boxed(options, listener, routes, service_names, shutdown.boxed()).await
}

/// Not generic and not `async`, so that HTTP/2 and TLS are compiled here, and not again in each caller's package.
fn serve_boxed<'a>(
    options: ServerOptions,
    listener: TcpListener,
    routes: Routes,
    service_names: &'a [&'a str],
    shutdown: BoxFuture<'a, ()>,
) -> BoxFuture<'a, Result<(), ServerError>> {
    run(options, listener, routes, service_names, shutdown).boxed()
}

async fn run(
    options: ServerOptions,
    listener: TcpListener,
    routes: Routes,
    service_names: &[&str],
    shutdown: BoxFuture<'_, ()>,
) -> Result<(), ServerError> {
    let ServerOptions { listen: _, security, limits, monitoring, tokens } = options;
    let traffic = Traffic::new(limits.concurrency_per_connection);
    // They end with this function.
    let mut beside = JoinSet::new();
    beside.spawn(tls::follow(security.clone(), limits.certificate_interval));
    if let Some(Monitoring { listen, observed }) = monitoring {
        let listener = listen_on(listen).await?;
        tracing::info!(listen = %listener.local_addr().unwrap_or(listen), "monitoring reads GET /metrics");
        beside.spawn(metrics::serve(listener, observed, traffic.clone(), security.clone()));
    }
    let (health, health_service) = tonic_health::server::health_reporter();
    report(&health, service_names, ServingStatus::Serving).await;
    let routes = reflection::add_to(routes.add_service(health_service));

    let builder = Server::builder()
        .timeout(limits.request_timeout)
        .max_concurrent_streams(limits.max_concurrent_streams)
        .max_frame_size(MAX_FRAME_BYTES)
        .http2_keepalive_interval(Some(limits.keepalive_interval))
        .http2_keepalive_timeout(Some(limits.keepalive_timeout))
        // No grace period: with one, tonic 0.14 cuts the connection instead of asking it to go away.
        .max_connection_age(limits.max_connection_age);
    if let Some(tokens) = tokens.clone() {
        beside.spawn(async move { tokens.follow().await });
    }
    let access = AccessLayer::new(security.clone(), limits.certificate_interval).with_tokens(tokens);
    let router = builder.layer(traffic).layer(access).add_routes(routes);
    let incoming = TcpIncoming::from(listener).with_nodelay(Some(true)).with_keepalive(Some(limits.keepalive_interval));

    let (stop, stopped) = oneshot::channel::<()>();
    let stopped = async {
        // An error means that the other end is dropped, which is a stop as well.
        let _ = stopped.await;
    };
    let mut server = match security {
        Security::InsecureDev => router.serve_with_incoming_shutdown(incoming.map_ok(Batched::new), stopped).boxed(),
        Security::Mtls(identity) => {
            let proven = tls::accept(identity, incoming, limits.handshake_timeout);
            router.serve_with_incoming_shutdown(proven.map_ok(Batched::new), stopped).boxed()
        }
    };
    tokio::select! {
        ended = &mut server => return Ok(ended?),
        () = shutdown => {}
    }
    report(&health, service_names, ServingStatus::NotServing).await;
    // The receiver lives in `server`, which has not ended.
    let _ = stop.send(());
    let ended = tokio::time::timeout(limits.shutdown_limit, server).await;
    if ended.is_err() {
        tracing::info!(limit_ms = limits.shutdown_limit.as_millis(), "connections still open at shutdown are cut off");
    }
    // Read to the end; its port is free when this returns.
    beside.shutdown().await;
    Ok(ended.unwrap_or(Ok(()))?)
}

async fn report(health: &HealthReporter, service_names: &[&str], status: ServingStatus) {
    for name in std::iter::once(&"").chain(service_names) {
        health.set_service_status(name, status).await;
    }
}

/// Completes on SIGTERM or SIGINT.
///
/// # Panics
/// When the process can't watch for signals, which is a start-up fault.
pub async fn shutdown_signal() {
    let mut terminate = signal(SignalKind::terminate()).expect("a process can watch for SIGTERM");
    let mut interrupt = signal(SignalKind::interrupt()).expect("a process can watch for SIGINT");
    let name = tokio::select! {
        _ = terminate.recv() => "SIGTERM",
        _ = interrupt.recv() => "SIGINT",
    };
    tracing::info!(signal = name, "shutting down");
}

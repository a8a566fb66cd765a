//! Outgoing connections, to a single address or to a group of replicas with a leader.
//!
//! A call is repeated with the same request until a deadline: requests carry ids, so a repeat takes effect once. Must
//! not know: the meaning of a call.

use std::collections::BTreeMap;
use std::fmt;
use std::future::Future;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use hyper_util::client::legacy::connect::HttpConnector;
use tokio::time::Instant;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Response, Status};

use crate::batching::Batching;
use crate::status::{explain, is_retryable, leader_of, reason_of};
use crate::tls::{Certificates, Connector, Security};
use crate::{MAX_FRAME_BYTES, MAX_MESSAGE_BYTES};

/// Longest time to connect.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Ping interval on an idle connection, and how long a ping may stay unanswered before the connection is closed.
const KEEPALIVE: (Duration, Duration) = (Duration::from_secs(10), Duration::from_secs(5));
/// Maximum cached channels, for the given addresses and the leaders that they named.
const MAX_CHANNELS: usize = 32;
/// Bounds on one attempt's timeout. A replica that accepts and stays silent must not use up the whole deadline.
const ATTEMPT: (Duration, Duration) = (Duration::from_millis(500), Duration::from_secs(5));
/// Largest response that a command line accepts. Reports arrive as a single message.
pub const MAX_ANSWER_BYTES: usize = 64 * 1024 * 1024;
/// Bounds of the delay between attempts.
const BACKOFF: (Duration, Duration) = (Duration::from_millis(20), Duration::from_millis(500));

/// An address that can't be dialled.
#[derive(Debug, thiserror::Error)]
#[error("{address:?} is no address: give host:port, like 127.0.0.1:7101 ({error})")]
pub struct DialError {
    address: String,
    error: tonic::transport::Error,
}

/// Makes channels.
#[derive(Clone, Debug)]
pub struct Dialer {
    security: Security,
    keepalive: (Duration, Duration),
}

impl Dialer {
    /// Creates a dialer with this security.
    #[must_use]
    pub fn new(security: Security) -> Self {
        Self { security, keepalive: KEEPALIVE }
    }

    /// Sets the ping `interval` and `timeout`. They decide how soon a network that silently drops packets is noticed.
    #[must_use]
    pub fn with_keepalive(self, interval: Duration, timeout: Duration) -> Self {
        Self { keepalive: (interval, timeout), ..self }
    }

    /// Creates a channel to `host:port`. It connects on first use, and reconnects after a lost connection.
    ///
    /// # Errors
    /// [`DialError`] when the address is invalid.
    pub fn channel(&self, address: &str) -> Result<Channel, DialError> {
        let wrong = |error| DialError { address: address.to_owned(), error };
        let endpoint = Endpoint::from_shared(format!("http://{address}"))
            .map_err(wrong)?
            .max_frame_size(MAX_FRAME_BYTES)
            .http2_keep_alive_interval(self.keepalive.0)
            .keep_alive_timeout(self.keepalive.1)
            .keep_alive_while_idle(true);
        let mut tcp = HttpConnector::new();
        tcp.set_nodelay(true);
        tcp.set_connect_timeout(Some(CONNECT_TIMEOUT));
        Ok(match &self.security {
            Security::InsecureDev => endpoint.connect_with_connector_lazy(Batching(tcp)),
            Security::Mtls(identity) => {
                // To the endpoint the connection is plain: the connector brings TLS along. Requests say what it is.
                let origin = Endpoint::from_shared(format!("https://{address}")).map_err(wrong)?.uri().clone();
                // This second timeout covers the handshake.
                endpoint
                    .connect_timeout(CONNECT_TIMEOUT)
                    .origin(origin)
                    .connect_with_connector_lazy(Batching(Connector::new(identity.clone(), tcp)))
            }
        })
    }
}

/// Cache of channels, by address. All channels are recreated when this process's certificate is renewed, so that no call uses an expiring
/// certificate. Calls in flight finish on the old channels.
pub struct Channels {
    dialer: Dialer,
    kept: Mutex<Kept>,
}

#[derive(Clone, Default)]
struct Kept {
    /// The certificates that the channels were created with.
    certificates: Option<Arc<Certificates>>,
    channels: BTreeMap<String, Channel>,
}

impl Channels {
    /// None yet.
    #[must_use]
    pub fn new(dialer: Dialer) -> Self {
        Self { dialer, kept: Mutex::default() }
    }

    /// The channel to `host:port`.
    ///
    /// # Errors
    /// [`DialError`] when the address is invalid.
    pub fn get(&self, address: &str) -> Result<Channel, DialError> {
        let certificates = match &self.dialer.security {
            Security::Mtls(identity) => Some(identity.for_dialling()),
            Security::InsecureDev => None,
        };
        let mut kept = self.kept.lock().unwrap_or_else(PoisonError::into_inner);
        if kept.certificates.as_ref().map(Arc::as_ptr) != certificates.as_ref().map(Arc::as_ptr) {
            *kept = Kept { certificates, channels: BTreeMap::new() };
        }
        if let Some(channel) = kept.channels.get(address) {
            return Ok(channel.clone());
        }
        let channel = self.dialer.channel(address)?;
        if kept.channels.len() >= MAX_CHANNELS {
            kept.channels.clear();
        }
        kept.channels.insert(address.to_owned(), channel.clone());
        Ok(channel)
    }
}

impl Clone for Channels {
    fn clone(&self) -> Self {
        let kept = self.kept.lock().unwrap_or_else(PoisonError::into_inner).clone();
        Self { dialer: self.dialer.clone(), kept: Mutex::new(kept) }
    }
}

impl fmt::Debug for Channels {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Channels").field("dialer", &self.dialer).finish_non_exhaustive()
    }
}

/// Returns a random delay between half of `delay` and all of it, so that clients that lost the same server don't all reconnect at once.
pub(crate) fn jittered(delay: Duration) -> Duration {
    delay.mul_f64(rand::random_range(0.5..=1.0))
}

/// A delay that doubles from `bounds.0` up to `bounds.1`.
#[derive(Debug)]
pub(crate) struct Backoff {
    bounds: (Duration, Duration),
    next: Duration,
}

impl Backoff {
    pub(crate) fn new(bounds: (Duration, Duration)) -> Self {
        Self { bounds, next: bounds.0 }
    }

    pub(crate) fn reset(&mut self) {
        self.next = self.bounds.0;
    }

    pub(crate) fn delay(&mut self) -> Duration {
        let delay = self.next;
        self.next = (delay * 2).min(self.bounds.1);
        jittered(delay)
    }
}

/// A client of several replicas: remembers which one answers.
#[derive(Clone, Debug)]
pub struct Cluster {
    inner: Arc<Inner>,
}

#[derive(Debug)]
struct Inner {
    channels: Channels,
    addresses: Vec<String>,
    deadline: Duration,
    /// The address that answered last, or the leader that a replica named.
    preferred: Mutex<Option<String>>,
}

impl Cluster {
    /// Creates a client of the replicas at `addresses`. Every call ends within `deadline`.
    #[must_use]
    pub fn new(dialer: Dialer, addresses: Vec<String>, deadline: Duration) -> Self {
        Self {
            inner: Arc::new(Inner {
                channels: Channels::new(dialer),
                addresses,
                deadline,
                preferred: Mutex::default(),
            }),
        }
    }

    /// The replicas' addresses, as given.
    #[must_use]
    pub fn addresses(&self) -> &[String] {
        &self.inner.addresses
    }

    /// The same replicas and connections, with another deadline.
    #[must_use]
    pub fn with_deadline(&self, deadline: Duration) -> Self {
        let Inner { channels, addresses, deadline: _, preferred } = &*self.inner;
        let preferred = Mutex::new(preferred.lock().unwrap_or_else(PoisonError::into_inner).clone());
        Self {
            inner: Arc::new(Inner { channels: channels.clone(), addresses: addresses.clone(), deadline, preferred }),
        }
    }

    /// Calls until somebody gives a final answer. `f` sends the same request, with the same id, each time.
    ///
    /// # Errors
    /// The final refusal. If the deadline passes first, the most informative failure, with the addresses that were tried. A reason given by the group
    /// counts as more informative than an unreachable replica.
    pub async fn call<R, F, Fut>(&self, f: F) -> Result<R, Status>
    where
        F: Fn(Channel) -> Fut,
        Fut: Future<Output = Result<Response<R>, Status>>,
    {
        let mut tries = Tries::new(self)?;
        loop {
            let channel = tries.channel()?;
            let limit = tries.limit();
            let failure = match tokio::time::timeout(limit, f(channel)).await {
                Ok(Ok(response)) => {
                    tries.answered();
                    return Ok(response.into_inner());
                }
                Ok(Err(status)) => Some(status),
                Err(_) => None,
            };
            tries.failed(failure, limit).await?;
        }
    }

    fn first_address(&self) -> Result<String, Status> {
        let preferred = self.inner.preferred.lock().unwrap_or_else(PoisonError::into_inner);
        let first = preferred.clone().or_else(|| self.inner.addresses.first().cloned());
        first.ok_or_else(|| Status::invalid_argument("no address was given to connect to"))
    }

    /// The address to try when `address` failed.
    fn after(&self, address: &str) -> String {
        let addresses = &self.inner.addresses;
        let next = addresses.iter().position(|other| other == address).map_or(0, |at| (at + 1) % addresses.len());
        addresses.get(next).cloned().unwrap_or_else(|| address.to_owned())
    }

    fn prefer(&self, address: Option<String>) {
        *self.inner.preferred.lock().unwrap_or_else(PoisonError::into_inner) = address;
    }

    fn exhausted(&self, last: &Status, turns: usize) -> Status {
        let message = format!(
            "no final answer from {} within {} ms, after {turns} tries; last: {}",
            self.inner.addresses.join(", "),
            self.inner.deadline.as_millis(),
            explain(last)
        );
        // The reason stays readable: details are those of the last failure.
        let code = if last.code() == Code::DeadlineExceeded { Code::DeadlineExceeded } else { Code::Unavailable };
        Status::with_details(code, message, last.details().to_vec().into())
    }
}

/// The attempts of one call. This code is compiled once, whereas [`Cluster::call`] is compiled for each method.
struct Tries<'a> {
    cluster: &'a Cluster,
    end: Instant,
    backoff: Backoff,
    address: String,
    turns: usize,
    /// The most informative failure so far.
    telling: Option<Status>,
}

impl<'a> Tries<'a> {
    fn new(cluster: &'a Cluster) -> Result<Self, Status> {
        let end = Instant::now() + cluster.inner.deadline;
        let address = cluster.first_address()?;
        Ok(Self { cluster, end, backoff: Backoff::new(BACKOFF), address, turns: 0, telling: None })
    }

    /// Returns the channel to the next replica to try.
    fn channel(&mut self) -> Result<Channel, Status> {
        self.turns += 1;
        let dialled = self.cluster.inner.channels.get(&self.address);
        dialled.map_err(|error| Status::invalid_argument(error.to_string()))
    }

    /// Timeout of the next attempt.
    fn limit(&self) -> Duration {
        let attempt = (self.cluster.inner.deadline / 3).clamp(ATTEMPT.0, ATTEMPT.1);
        attempt.min(self.end.saturating_duration_since(Instant::now()))
    }

    fn answered(&self) {
        self.cluster.prefer(Some(self.address.clone()));
    }

    /// Records a failure (`None`: no answer within `limit`), and waits until the next attempt. Returns an error if the failure is final.
    async fn failed(&mut self, failure: Option<Status>, limit: Duration) -> Result<(), Status> {
        let failure = match failure {
            Some(status) if !is_retryable(&status) => {
                // A business answer: this replica does answer.
                self.answered();
                return Err(status);
            }
            Some(status) => status,
            None => {
                let message = format!("{} did not answer within {} ms", self.address, limit.as_millis());
                Status::deadline_exceeded(message)
            }
        };
        let leader = leader_of(&failure).filter(|leader| *leader != self.address);
        tracing::debug!(address = self.address, leader, error = %explain(&failure), "no final answer; trying on");
        if self.telling.as_ref().is_none_or(|known| tells(&failure) >= tells(known)) {
            self.telling = Some(failure);
        }
        // A leader that was named is asked at once; but when replicas name each other in turn, slow down.
        let delay = if leader.is_some() && self.turns <= 3 { Duration::ZERO } else { self.backoff.delay() };
        if Instant::now() + delay >= self.end {
            self.cluster.prefer(None);
            let exhausted = |last| self.cluster.exhausted(&last, self.turns);
            return Err(self.telling.take().map_or_else(|| Status::deadline_exceeded(""), exhausted));
        }
        tokio::time::sleep(delay).await;
        self.address = leader.unwrap_or_else(|| self.cluster.after(&self.address));
        Ok(())
    }
}

/// Ranks a failure by how informative it is. From the highest: a reason given by the group, "not the leader", no answer at all.
fn tells(failure: &Status) -> u8 {
    match reason_of(failure).as_deref() {
        Some("NOT_LEADER") => 1,
        Some(_) => 2,
        None => 0,
    }
}

/// Refuses an oversized request before it is sent. Sending it would break the connection, as if a replica were down.
///
/// # Errors
/// `OUT_OF_RANGE`.
pub fn sendable(request: &impl prost::Message) -> Result<(), Status> {
    let bytes = request.encoded_len();
    if bytes <= MAX_MESSAGE_BYTES {
        return Ok(());
    }
    Err(Status::out_of_range(format!(
        "the request has {bytes} bytes, and at most {MAX_MESSAGE_BYTES} are taken: split it"
    )))
}

/// Sends a command line's request, and waits for the final answer: `ask!(cluster, OrderServiceClient, get_order, request)`. Returns the answer, or
/// the status of the refusal.
#[macro_export]
macro_rules! ask {
    ($cluster:expr, $($client:ident)::+, $method:ident, $request:expr) => {{
        let request = &$request;
        let answer = $cluster.call(|channel| {
            let request = request.clone();
            async move {
                $($client::)+new(channel)
                    .max_decoding_message_size($crate::client::MAX_ANSWER_BYTES)
                    .max_encoding_message_size($crate::MAX_MESSAGE_BYTES)
                    .$method(request)
                    .await
            }
        });
        match $crate::sendable(request) {
            Ok(()) => answer.await,
            Err(status) => Err(status),
        }
    }};
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use stockmesh_types::{Reason, Reject};

    use super::*;
    use crate::status::{not_leader, to_status};

    fn cluster(addresses: &[&str], deadline_ms: u64) -> Cluster {
        let addresses = addresses.iter().map(|address| (*address).to_owned()).collect();
        Cluster::new(Dialer::new(Security::InsecureDev), addresses, Duration::from_millis(deadline_ms))
    }

    #[test]
    fn a_request_that_no_server_takes_is_not_sent() {
        let text = "x".repeat(MAX_MESSAGE_BYTES);
        let largest = 2 * text.len() - prost::Message::encoded_len(&text);
        let code = |bytes: usize| sendable(&text[..bytes].to_owned()).map_err(|status| status.code());
        assert_eq!((code(largest), code(largest + 1)), (Ok(()), Err(tonic::Code::OutOfRange)));
    }

    /// Answers of a scripted group, in order.
    async fn scripted(cluster: &Cluster, script: Vec<Result<u32, Status>>) -> (Result<u32, Status>, usize) {
        let script = Mutex::new(script.into_iter());
        let used = Mutex::new(0);
        let answer = cluster
            .call(|_channel| {
                let next = script.lock().unwrap().next();
                *used.lock().unwrap() += 1;
                async move { next.unwrap_or_else(|| Err(Status::unavailable("script is over"))).map(Response::new) }
            })
            .await;
        (answer, used.into_inner().unwrap())
    }

    fn preferred(cluster: &Cluster) -> Option<String> {
        cluster.inner.preferred.lock().unwrap().clone()
    }

    #[tokio::test]
    async fn a_named_leader_is_asked_and_remembered() {
        let cluster = cluster(&["a:1", "b:1", "c:1"], 5_000);
        let (answer, tries) = scripted(&cluster, vec![Err(not_leader(Some("c:1"))), Ok(7)]).await;
        assert_eq!((answer.unwrap(), tries), (7, 2));
        assert_eq!(preferred(&cluster).as_deref(), Some("c:1"));
    }

    #[tokio::test]
    async fn unavailable_moves_on_and_business_answers_are_final() {
        let cluster = cluster(&["a:1", "b:1"], 5_000);
        let script = vec![Err(Status::unavailable("down")), Err(Status::not_found("no such order"))];
        let (answer, tries) = scripted(&cluster, script).await;
        assert_eq!((answer.unwrap_err().code(), tries), (Code::NotFound, 2));
        assert_eq!(preferred(&cluster).as_deref(), Some("b:1"));
    }

    #[tokio::test]
    async fn overload_is_the_callers_to_handle() {
        let (answer, tries) = scripted(&cluster(&["a:1"], 5_000), vec![Err(Status::resource_exhausted("full"))]).await;
        assert_eq!((answer.unwrap_err().code(), tries), (Code::ResourceExhausted, 1));
    }

    #[tokio::test]
    async fn at_the_deadline_the_last_failure_is_told_with_its_reason() {
        let cluster = cluster(&["a:1", "b:1"], 100);
        let failures = (0..1000).map(|_| Err(not_leader(None))).collect();
        let (answer, tries) = scripted(&cluster, failures).await;
        let status = answer.unwrap_err();
        assert_eq!(status.code(), Code::Unavailable);
        assert_eq!(reason_of(&status).as_deref(), Some("NOT_LEADER"));
        assert!(status.message().contains("a:1, b:1"), "{status:?}");
        assert!(tries > 1);
    }

    #[tokio::test]
    async fn at_the_deadline_a_reason_outweighs_a_replica_that_is_down() {
        let cluster = cluster(&["a:1", "b:1", "c:1"], 100);
        let restoring = || to_status(&Reject::new(Reason::GroupRestoring, "two reports are missing"));
        let down = || Status::unavailable("connection refused");
        let failures = (0..1000).flat_map(|_| [Err(restoring()), Err(not_leader(None)), Err(down())]).collect();
        let (answer, _) = scripted(&cluster, failures).await;
        assert_eq!(reason_of(&answer.unwrap_err()).as_deref(), Some("GROUP_RESTORING"));
    }

    #[tokio::test]
    async fn a_refused_connection_says_so_and_a_wrong_address_too() {
        // Port 1 on loopback: nothing listens there.
        let answer = cluster(&["127.0.0.1:1"], 300)
            .call(|channel| async move {
                let mut client = tonic_health::pb::health_client::HealthClient::new(channel);
                client.check(tonic_health::pb::HealthCheckRequest::default()).await
            })
            .await;
        let message = answer.unwrap_err().message().to_owned();
        assert!(message.contains("127.0.0.1:1") && message.to_lowercase().contains("refused"), "{message}");
        let wrong = Dialer::new(Security::InsecureDev).channel("no address").unwrap_err().to_string();
        assert!(wrong.contains("host:port"), "{wrong}");
    }
}

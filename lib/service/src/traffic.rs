//! Measures the number and duration of incoming calls, for monitoring. Refuses a call when its connection has too many calls in flight.
//!
//! It also marks the refusals of reads. They are final even if another attempt of the same call got no answer.
//!
//! Must not know: callers, the effect of a call.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll};
use std::time::Instant;

use futures::future::{BoxFuture, FutureExt};
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::{Registry, Unit};
use stockmesh_types::{Reason, Reject};
use tonic::body::Body;
use tonic::codegen::http::{HeaderValue, Request, Response};
use tonic::transport::server::{TcpConnectInfo, TlsConnectInfo};
use tonic::{Code, Status};
use tower_layer::Layer;
use tower_service::Service;

use crate::access::known_path;
use crate::status::{READ_HEADER, to_status};

/// Shared name for all paths outside the contract, so that made-up paths can't fill memory.
const UNKNOWN: &str = "unknown";
/// First words of the methods that change nothing.
const READS: &[&str] =
    &["Get", "BatchGet", "List", "Find", "Read", "Fetch", "Preview", "Explain", "QuoteOrder", "ResolveScan"];

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Method {
    method: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Outcome {
    method: &'static str,
    code: &'static str,
}

/// Counts and durations of calls, over all connections of a server. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Traffic(Arc<Counts>);

#[derive(Debug)]
struct Counts {
    calls: Family<Outcome, Counter>,
    seconds: Family<Method, Histogram>,
    /// Calls in flight, by the caller's socket address.
    under_way: Mutex<HashMap<SocketAddr, usize>>,
    most: usize,
}

impl Traffic {
    /// Creates the counters for a server that allows `most` calls in flight per connection.
    #[must_use]
    pub fn new(most: usize) -> Self {
        // 0.5 ms to 16 s: what a call within one site takes, up to where callers have given up.
        let seconds: fn() -> Histogram = || Histogram::new(exponential_buckets(0.000_5, 2.0, 16));
        let seconds = Family::new_with_constructor(seconds);
        Self(Arc::new(Counts { calls: Family::default(), seconds, under_way: Mutex::default(), most }))
    }

    pub(crate) fn register(&self, registry: &mut Registry) {
        let (calls, seconds) = (self.0.calls.clone(), self.0.seconds.clone());
        registry.register(
            "stockmesh_grpc_calls",
            "Calls answered, by the status that they began to answer with",
            calls,
        );
        let help = "Time until a call began to answer";
        registry.register_with_unit("stockmesh_grpc_call_duration", help, Unit::Seconds, seconds);
    }

    /// Admits a call, unless its connection is at the limit.
    fn begin(&self, path: &str, caller: Option<SocketAddr>) -> Result<Call, Reject> {
        let method = known_path(path).unwrap_or(UNKNOWN);
        let mut call = Call { counts: Arc::clone(&self.0), method, caller: None, begun: Instant::now(), code: "OK" };
        let Some(caller) = caller else { return Ok(call) };
        let mut under_way = self.0.under_way.lock().unwrap_or_else(PoisonError::into_inner);
        let mine = under_way.entry(caller).or_default();
        if *mine >= self.0.most {
            drop(under_way);
            call.code = name(Code::ResourceExhausted);
            let message = format!("{} calls of this connection are under way already", self.0.most);
            return Err(Reject::new(Reason::Overloaded, message));
        }
        *mine += 1;
        drop(under_way);
        call.caller = Some(caller);
        // Until it is answered: a caller that goes away drops the call.
        call.code = name(Code::Cancelled);
        Ok(call)
    }
}

/// One call; counted when it is dropped.
struct Call {
    counts: Arc<Counts>,
    method: &'static str,
    /// Connection whose limit the call counts against.
    caller: Option<SocketAddr>,
    begun: Instant,
    code: &'static str,
}

impl Call {
    fn end(mut self, code: Code) {
        self.code = name(code);
    }
}

impl Drop for Call {
    fn drop(&mut self) {
        let Self { counts, method, caller, begun, code } = self;
        counts.calls.get_or_create(&Outcome { method, code }).inc();
        counts.seconds.get_or_create(&Method { method }).observe(begun.elapsed().as_secs_f64());
        let Some(caller) = caller else { return };
        let mut under_way = counts.under_way.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(mine) = under_way.get_mut(caller) {
            *mine -= 1;
            if *mine == 0 {
                under_way.remove(caller);
            }
        }
    }
}

/// Puts [`TrafficService`] before a server's methods.
impl<S> Layer<S> for Traffic {
    type Service = TrafficService<S>;

    fn layer(&self, inner: S) -> TrafficService<S> {
        TrafficService { inner, traffic: self.clone() }
    }
}

/// Lets a call through and counts it, or answers that its connection has too many.
#[derive(Clone, Debug)]
pub struct TrafficService<S> {
    inner: S,
    traffic: Traffic,
}

impl<S, B> Service<Request<B>> for TrafficService<S>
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

    fn call(&mut self, request: Request<B>) -> Self::Future {
        let call = match self.traffic.begin(request.uri().path().trim_start_matches('/'), caller(&request)) {
            Ok(call) => call,
            Err(reject) => return std::future::ready(Ok(to_status(&reject).into_http())).boxed(),
        };
        let answer = self.inner.call(request);
        async move {
            let mut answer = answer.await?;
            // Later failures stand in trailers, which nobody here waits for.
            let code = Status::from_header_map(answer.headers()).map_or(Code::Ok, |status| status.code());
            if code != Code::Ok {
                // A handler may pass on the refusal of a read of its own.
                answer.headers_mut().remove(READ_HEADER);
                if is_read(call.method) {
                    answer.headers_mut().insert(READ_HEADER, HeaderValue::from_static("1"));
                }
            }
            call.end(code);
            Ok(answer)
        }
        .boxed()
    }
}

fn is_read(path: &str) -> bool {
    path.rsplit_once('/').is_some_and(|(_, method)| READS.iter().any(|word| method.starts_with(word)))
}

fn caller<B>(request: &Request<B>) -> Option<SocketAddr> {
    let extensions = request.extensions();
    let tls = extensions.get::<TlsConnectInfo<TcpConnectInfo>>().map(TlsConnectInfo::get_ref);
    tls.or_else(|| extensions.get::<TcpConnectInfo>()).and_then(TcpConnectInfo::remote_addr)
}

/// Name of a code, as gRPC's documentation writes it.
fn name(code: Code) -> &'static str {
    match code {
        Code::Ok => "OK",
        Code::Cancelled => "CANCELLED",
        Code::Unknown => "UNKNOWN",
        Code::InvalidArgument => "INVALID_ARGUMENT",
        Code::DeadlineExceeded => "DEADLINE_EXCEEDED",
        Code::NotFound => "NOT_FOUND",
        Code::AlreadyExists => "ALREADY_EXISTS",
        Code::PermissionDenied => "PERMISSION_DENIED",
        Code::ResourceExhausted => "RESOURCE_EXHAUSTED",
        Code::FailedPrecondition => "FAILED_PRECONDITION",
        Code::Aborted => "ABORTED",
        Code::OutOfRange => "OUT_OF_RANGE",
        Code::Unimplemented => "UNIMPLEMENTED",
        Code::Internal => "INTERNAL",
        Code::Unavailable => "UNAVAILABLE",
        Code::DataLoss => "DATA_LOSS",
        Code::Unauthenticated => "UNAUTHENTICATED",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_methods_that_change_nothing_are_reads() {
        let of = |method: &str| is_read(&format!("stockmesh.v1.GetService/{method}"));
        assert!(["ReadFeed", "BatchGetAvailability", "QuoteOrder"].into_iter().all(of));
        assert!(!["ExportShopProducts", "QuotePrices", "ResolveException"].into_iter().any(of));
    }
}

//! Bounds the memory of all requests together, by HTTP and by gRPC.
//!
//! | step | budget | when it is used up |
//! |---|---|---|
//! | a body arrives | beyond the first 64 KiB of each: one for known callers, and a small one for all others, such as webhooks | refused at once: a body that waited would block its gRPC connection |
//! | its lists are counted ([`weigh`]), and it is parsed | one each for small, middling and large requests | it waits behind those of its own size |
//!
//! A request keeps its shares until it is answered. Must not know: methods, pages.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use axum::body::{Body, BodyDataStream, HttpBody};
use axum::extract::Request;
use axum::http::request::Parts;
use axum::middleware::{Next, from_fn};
use axum::response::Response;
use bytes::Bytes;
use futures::{Stream, StreamExt};
use stockmesh_service::status::to_status;
use stockmesh_service::weigh;
use stockmesh_types::{Reason, Reject};
use tokio::sync::{Semaphore, SemaphorePermit};
use tonic::Status;
use tonic::service::Routes;

use crate::web::problem::{Wants, refuse};

const KIB: usize = 1 << 10;
const MIB: usize = 1 << 20;
/// Bytes of a body that need no budget: any form, and an order of some hundred lines.
const FREE_BYTES: usize = 64 * KIB;
const BODIES_BYTES: usize = 160 * MIB;
const ANONYMOUS_BYTES: usize = 16 * MIB;
/// The largest body that any method or page takes.
const MAX_BODY_BYTES: usize = 64 * MIB;
const LARGE_BYTES: usize = 128 * MIB;
/// Longest wait for a budget. It ends before the request's own time limit, so that the answer is a refusal.
const WAIT: Duration = Duration::from_secs(20);
/// A flag and a length precede each gRPC message.
const PREFIX_BYTES: usize = 5;

static BODIES: Semaphore = Semaphore::const_new(BODIES_BYTES);
/// Bodies that are read before their sender is known. Anybody can use this budget up, so it is apart.
static ANONYMOUS: Semaphore = Semaphore::const_new(ANONYMOUS_BYTES);
/// Budgets of parsed requests, each with the largest share that it gives.
static PARSED: [(usize, Semaphore); 3] = [
    (256 * KIB, Semaphore::const_new(64 * MIB)),
    (16 * MIB, Semaphore::const_new(64 * MIB)),
    (LARGE_BYTES, Semaphore::const_new(LARGE_BYTES)),
];

/// A part of a budget, which returns when it is dropped.
pub type Share = SemaphorePermit<'static>;

fn permits(bytes: usize) -> u32 {
    u32::try_from(bytes).unwrap_or(u32::MAX)
}

/// Waits for the memory of a parsed request. One that is larger than the whole budget runs alone.
async fn share_of(bytes: usize) -> Result<Share, Reject> {
    let (most, budget) = PARSED.iter().find(|(most, _)| bytes <= *most).unwrap_or(&PARSED[2]);
    let share = tokio::time::timeout(WAIT, budget.acquire_many(permits(bytes.min(*most)))).await;
    share.ok().and_then(Result::ok).ok_or_else(|| {
        let message = format!("requests of this size have taken all their memory for {} s: try again", WAIT.as_secs());
        Reject::new(Reason::Overloaded, message)
    })
}

/// Admits a JSON text to be parsed, once its sender or signature is checked. Keep the share until the request is answered.
///
/// # Errors
/// `TOO_MANY_LINES`, `OVERLOADED`.
pub async fn admit_json(text: &[u8]) -> Result<Share, Reject> {
    share_of(weigh::json(text)?).await
}

/// The bytes of one body so far, and their share of the budget.
struct Meter {
    budget: &'static Semaphore,
    bytes: usize,
    share: Option<Share>,
    /// The handler has refused the body, and drops all that still comes.
    is_released: bool,
    /// What is left of an HTTP body that the budget had no room for.
    rest: Option<BodyDataStream>,
}

impl Meter {
    fn new(budget: &'static Semaphore) -> Self {
        Self { budget, bytes: 0, share: None, is_released: false, rest: None }
    }

    fn add(&mut self, bytes: usize) -> Result<(), Reject> {
        self.bytes += bytes;
        let due = self.bytes.saturating_sub(FREE_BYTES).min(bytes);
        if due == 0 || self.is_released {
            return Ok(());
        }
        let more = self.budget.try_acquire_many(permits(due)).map_err(|_| no_room())?;
        match &mut self.share {
            Some(share) => share.merge(more),
            None => self.share = Some(more),
        }
        Ok(())
    }
}

fn no_room() -> Reject {
    let (known, anonymous) = (BODIES_BYTES / MIB, ANONYMOUS_BYTES / MIB);
    let message = format!(
        "the desk receives {known} MiB of large requests at a time, and {anonymous} MiB of webhooks: try again"
    );
    Reject::new(Reason::Overloaded, message)
}

/// The meter of an HTTP body, and the budget that it gets once its sender is known.
#[derive(Clone)]
struct Metered(Arc<Mutex<Meter>>, &'static Semaphore);

/// Gives a request the budget of known callers. Call it once the caller is authenticated, and before the body is read.
pub fn note_known_caller(parts: &Parts) {
    let Some(Metered(meter, budget)) = parts.extensions.get::<Metered>() else { return };
    let mut meter = meter.lock().unwrap_or_else(PoisonError::into_inner);
    if meter.share.is_none() {
        meter.budget = budget;
    }
}

/// Returns the share of a body that its handler has refused and dropped.
pub(crate) fn release(parts: &Parts) {
    let Some(Metered(meter, _)) = parts.extensions.get::<Metered>() else { return };
    let mut meter = meter.lock().unwrap_or_else(PoisonError::into_inner);
    (meter.share, meter.is_released) = (None, true);
}

/// Drops the rest of a body. A client that is still sending would miss the response.
pub(crate) async fn drain(mut rest: impl Stream<Item = Result<Bytes, axum::Error>> + Unpin) {
    let mut drained = 0;
    while drained < MAX_BODY_BYTES
        && let Some(Ok(chunk)) = rest.next().await
    {
        drained += chunk.len();
    }
}

/// Meters the body of an HTTP request as its handler reads it, so a caller who is refused first takes no memory.
pub(crate) async fn meter_http(request: Request, next: Next) -> Response {
    metered(&ANONYMOUS, &BODIES, request, |request| next.run(request)).await
}

async fn metered<Fut: Future<Output = Response>>(
    anonymous: &'static Semaphore,
    known: &'static Semaphore,
    request: Request,
    handle: impl FnOnce(Request) -> Fut,
) -> Response {
    if HttpBody::size_hint(request.body()).upper().is_some_and(|bytes| bytes <= FREE_BYTES as u64) {
        return handle(request).await;
    }
    let (wants, meter) = (Wants::of(request.uri().path()), Arc::new(Mutex::new(Meter::new(anonymous))));
    let (mut parts, body) = request.into_parts();
    parts.extensions.insert(Metered(Arc::clone(&meter), known));
    let chunks =
        futures::stream::try_unfold((body.into_data_stream(), Arc::clone(&meter)), |(mut chunks, shared)| async move {
            let Some(chunk) = chunks.next().await.transpose()? else { return Ok(None) };
            let mut meter = shared.lock().unwrap_or_else(PoisonError::into_inner);
            if let Err(reject) = meter.add(chunk.len()) {
                meter.rest = Some(chunks);
                return Err(axum::Error::new(reject.message));
            }
            Ok(Some((chunk, (chunks, Arc::clone(&shared)))))
        });
    let response = handle(Request::from_parts(parts, Body::from_stream(chunks.fuse()))).await;
    let rest = meter.lock().unwrap_or_else(PoisonError::into_inner).rest.take();
    drop(meter);
    let Some(rest) = rest else { return response };
    drain(rest).await;
    refuse(wants, &no_room())
}

/// Puts the budgets before gRPC methods.
pub(crate) fn guard(routes: Routes) -> Routes {
    routes.into_axum_router().layer(from_fn(meter_grpc)).into()
}

async fn meter_grpc(request: Request, next: Next) -> Response {
    // Feeds are the only streams that come in. Only services open them, and they have windows of their own.
    if request.uri().path().starts_with("/stockmesh.feed.") {
        return next.run(request).await;
    }
    let (parts, body) = request.into_parts();
    let mut meter = Meter::new(&BODIES);
    match admit_message(parts.uri.path(), body, &mut meter).await {
        Ok((framed, _share)) => next.run(Request::from_parts(parts, framed.into())).await,
        Err(status) => status.into_http(),
    }
}

/// Reads the one message of a call, with its prefix. The server itself refuses one that is too long or cut short.
async fn admit_message(path: &str, body: Body, meter: &mut Meter) -> Result<(Vec<u8>, Share), Status> {
    let refused = |reject: Reject| to_status(&reject);
    let (mut chunks, mut framed) = (body.into_data_stream(), Vec::new());
    while let Some(chunk) = chunks.next().await {
        let chunk = chunk.map_err(|error| Status::cancelled(format!("the request broke off: {error}")))?;
        meter.add(chunk.len()).map_err(refused)?;
        framed.extend_from_slice(&chunk);
        let [_, a, b, c, d, ..] = framed[..] else { continue };
        let length = u32::from_be_bytes([a, b, c, d]) as usize;
        if length > MAX_BODY_BYTES || framed.len() > PREFIX_BYTES + length {
            framed.truncate(PREFIX_BYTES + length);
            break;
        }
    }
    let message = framed.get(PREFIX_BYTES..).unwrap_or_default();
    let bytes = weigh::message(path.trim_start_matches('/'), message).map_err(refused)?;
    Ok((framed, share_of(bytes).await.map_err(refused)?))
}

#[cfg(test)]
mod tests {
    use axum::http::StatusCode;
    use axum::response::IntoResponse;
    use futures::FutureExt;
    use prost::Message;
    use stockmesh_proto::common::v1::{Order, OrderLine};
    use stockmesh_proto::desk::v1::PlaceOrderForCustomerRequest;
    use stockmesh_service::status::known_reason;

    use super::*;

    #[tokio::test]
    async fn large_bodies_share_a_budget_that_small_ones_do_not_need() {
        static BUDGET: Semaphore = Semaphore::const_new(MIB);
        let post = |bytes: usize| async move {
            let read = |request: Request| async move {
                let body = axum::body::to_bytes(request.into_body(), usize::MAX).await;
                assert!(body.is_err() || body.is_ok_and(|body| body.len() == bytes));
                StatusCode::OK.into_response()
            };
            metered(&BUDGET, &BUDGET, Request::new(Body::from(vec![0_u8; bytes])), read).await.status()
        };
        let mut other = Meter::new(&BUDGET);
        other.add(FREE_BYTES + MIB).unwrap();
        assert_eq!((post(FREE_BYTES).await, post(MIB).await), (StatusCode::OK, StatusCode::TOO_MANY_REQUESTS));
        drop(other);
        assert_eq!((post(MIB).await, BUDGET.available_permits()), (StatusCode::OK, MIB));
    }

    #[tokio::test]
    async fn anonymous_bodies_take_nothing_from_known_callers() {
        static SMALL: Semaphore = Semaphore::const_new(MIB);
        static LARGE: Semaphore = Semaphore::const_new(4 * MIB);
        let post = |is_known: bool| async move {
            let read = |request: Request| async move {
                let (parts, body) = request.into_parts();
                if is_known {
                    note_known_caller(&parts);
                }
                let _body = axum::body::to_bytes(body, usize::MAX).await;
                assert_eq!(LARGE.available_permits() < 4 * MIB, is_known);
                StatusCode::OK.into_response()
            };
            metered(&SMALL, &LARGE, Request::new(Body::from(vec![0_u8; MIB])), read).await.status()
        };
        assert_eq!(post(false).await, StatusCode::OK);
        let mut stalled = Meter::new(&SMALL);
        stalled.add(FREE_BYTES + MIB).unwrap();
        assert_eq!((post(false).await, post(true).await), (StatusCode::TOO_MANY_REQUESTS, StatusCode::OK));
        assert_eq!(LARGE.available_permits(), 4 * MIB);
    }

    #[tokio::test]
    async fn a_request_waits_only_for_those_of_its_own_size() {
        let largest = share_of(usize::MAX).await.unwrap();
        let mut large = Box::pin(share_of(17 * MIB));
        assert!(large.as_mut().now_or_never().is_none());
        assert!(share_of(16 * MIB).await.is_ok() && admit_json(b"{}").await.is_ok());
        drop(largest);
        assert!(large.await.is_ok());
    }

    #[tokio::test]
    async fn a_grpc_message_is_counted_and_passed_on_as_it_came() {
        let admit = |lines: usize| async move {
            let order = Order { lines: vec![OrderLine::default(); lines], ..Order::default() };
            let message = PlaceOrderForCustomerRequest { order: Some(order), ..Default::default() }.encode_to_vec();
            let sent = [&[0_u8][..], &permits(message.len()).to_be_bytes()[..], &message[..]].concat();
            let path = "/stockmesh.desk.v1.CustomerService/PlaceOrderForCustomer";
            let admitted = admit_message(path, sent.clone().into(), &mut Meter::new(&BODIES)).await;
            admitted.map(|(framed, _)| framed == sent).map_err(|status| known_reason(&status))
        };
        assert_eq!((admit(2_000).await, admit(100_001).await), (Ok(true), Err(Some(Reason::TooManyLines))));
    }
}

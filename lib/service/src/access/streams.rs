//! Ends open streams soon after their caller's certificate expires. An open stream makes no new call that could be refused.

use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use hyper::body::{Body as HttpBody, Frame};
use stockmesh_types::{Reason, Reject};
use tokio::time::{Interval, MissedTickBehavior};
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http::HeaderMap;

use crate::clock::Clock;
use crate::principal::Caller;
use crate::status::to_status;
use crate::tls::Validity;

/// The period for which a caller's certificate admits the caller.
#[derive(Clone)]
pub(super) struct Admission {
    pub(super) caller: std::sync::Arc<Caller>,
    pub(super) validity: Validity,
    pub(super) clock: Clock,
    /// Interval between checks of an open stream.
    pub(super) interval: Duration,
}

impl Admission {
    /// Refuses a caller whose certificate has expired. A resumed TLS session reuses the old certificate unchecked, and a connection may outlive its
    /// certificate.
    ///
    /// # Errors
    /// [`Reason::Unauthenticated`].
    pub(super) fn check(&self) -> Result<(), Reject> {
        let Self { caller, validity, clock, interval: _ } = self;
        if !validity.has_ended(clock.now()) {
            return Ok(());
        }
        let (who, end) = (caller.principal(), validity.end_text());
        let message = format!("the certificate of {who} ended at {end}: connect with a renewed one");
        Err(Reject::new(Reason::Unauthenticated, message))
    }

    /// Wraps a response body so that it ends when the certificate expires.
    pub(super) fn bound(self, answer: Body) -> Body {
        Body::new(Bounded { answer, admission: self, looks: None })
    }
}

struct Bounded {
    answer: Body,
    admission: Admission,
    /// Timer for the checks. It starts when the response first makes its reader wait, so an immediate response is never cut off.
    looks: Option<Interval>,
}

impl Bounded {
    /// Completes when the certificate has expired.
    fn poll_end(&mut self, context: &mut Context<'_>) -> Poll<Status> {
        let interval = self.admission.interval;
        let looks = self.looks.get_or_insert_with(|| {
            let mut looks = tokio::time::interval(interval);
            looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
            looks
        });
        loop {
            ready!(looks.poll_tick(context));
            if let Err(reject) = self.admission.check() {
                return Poll::Ready(to_status(&reject));
            }
        }
    }
}

impl HttpBody for Bounded {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        if self.looks.is_none() || self.answer.is_end_stream() {
            let answered = Pin::new(&mut self.answer).poll_frame(context);
            if answered.is_ready() {
                return answered;
            }
        }
        if let Poll::Ready(status) = self.poll_end(context) {
            // Dropping the rest tells its handler that nobody reads on.
            self.answer = Body::empty();
            let mut trailers = HeaderMap::new();
            return Poll::Ready(Some(status.add_header(&mut trailers).map(|()| Frame::trailers(trailers))));
        }
        Pin::new(&mut self.answer).poll_frame(context)
    }

    fn is_end_stream(&self) -> bool {
        self.answer.is_end_stream()
    }
}

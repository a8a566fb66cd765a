//! Results of the store's work without their type.
//!
//! Hundreds of places read and write. With an `async fn` that is generic over its closure, each of them would compile a state machine of its own.
//! Must not know: the store's threads.

use std::any::Any;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use futures::future::BoxFuture;
use stockmesh_types::{Reason, Reject};

use crate::store::Stop;

pub(crate) type Erased = Box<dyn Any + Send>;

pub(crate) fn erase<T: Send + 'static>(result: Result<T, Stop>) -> Result<Erased, Stop> {
    Ok(Box::new(result?))
}

/// The future result of a read or a write.
#[must_use = "the work starts only when it is awaited"]
pub struct PendingResult<'a, T> {
    work: BoxFuture<'a, Result<Erased, Reject>>,
    /// A field, so that `Future` needs no `T: 'static`, which the compiler can't prove when it checks a caller for `Send`.
    downcast: fn(Erased) -> Result<T, Reject>,
}

impl<'a, T: 'static> PendingResult<'a, T> {
    /// `work` yields an erased `T`.
    pub(crate) fn new(work: impl Future<Output = Result<Erased, Reject>> + Send + 'a) -> Self {
        Self { work: Box::pin(work), downcast: downcast::<T> }
    }
}

impl<T> Future for PendingResult<'_, T> {
    type Output = Result<T, Reject>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Result<T, Reject>> {
        let erased = ready!(self.work.as_mut().poll(context))?;
        Poll::Ready((self.downcast)(erased))
    }
}

fn downcast<T: 'static>(erased: Erased) -> Result<T, Reject> {
    match erased.downcast::<T>() {
        Ok(value) => Ok(*value),
        Err(_) => Err(Reject::new(Reason::ShuttingDown, "the desk's store gave a result of another type")),
    }
}

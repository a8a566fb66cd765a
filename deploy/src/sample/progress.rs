//! Waiting and progress of the sample's set-up. No wait has a time limit, because a busy machine exceeds any: a long one prints its cause instead.
//!
//! Must not know: the steps.

use std::cell::{Cell, RefCell};
use std::time::{Duration, Instant};

use futures::{StreamExt as _, TryStreamExt as _, stream};
use stockmesh_service::status::{explain, known_reason};
use stockmesh_types::Reason;
use tonic::{Code, Status};

use crate::tell;

/// Bounds of the delay between attempts. It doubles, so that polling leaves the processor to the services.
pub(super) const BACKOFF: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(2));
const REPORT_INTERVAL: Duration = Duration::from_secs(3);
/// Time without a new count after which the cause is printed.
const SILENCE: Duration = Duration::from_secs(30);

/// A call that a service refused.
#[derive(Debug, thiserror::Error)]
#[error("{method}: {}", explain(.status))]
pub(super) struct Refusal {
    pub method: &'static str,
    pub status: Status,
}

/// Accepts the refusal of a call without a request id, if `reason` says that an earlier attempt took effect.
pub(super) fn unless_done<T>(outcome: anyhow::Result<T>, reason: Reason) -> anyhow::Result<()> {
    match outcome {
        Err(error) if error.downcast_ref().is_some_and(|one: &Refusal| known_reason(&one.status) == Some(reason)) => {
            Ok(())
        }
        outcome => outcome.map(drop),
    }
}

/// Whether no wait can mend the error.
fn is_final(error: &anyhow::Error) -> bool {
    let code = error.downcast_ref().map(|refusal: &Refusal| refusal.status.code());
    matches!(code, Some(Code::InvalidArgument | Code::AlreadyExists | Code::PermissionDenied | Code::Unimplemented))
}

/// Progress of one step.
#[derive(Default)]
pub(super) struct Progress {
    /// Like "12 of 76 orders".
    count: RefCell<String>,
    /// Failure of the latest attempt.
    cause: Cell<Option<String>>,
}

impl Progress {
    /// Repeats an attempt that fails until one service has heard from another.
    pub async fn eventually<T>(&self, attempt: impl AsyncFn() -> anyhow::Result<T>) -> anyhow::Result<T> {
        let mut delay = BACKOFF.0;
        loop {
            match attempt().await {
                Err(error) if !is_final(&error) => self.cause.set(Some(format!("{error:#}"))),
                outcome => {
                    self.cause.set(None);
                    return outcome;
                }
            }
            tokio::time::sleep(delay).await;
            delay = BACKOFF.1.min(delay * 3 / 2);
        }
    }

    /// Does `work` for each part, `at_once` at a time, and counts the finished ones as `noun`.
    pub async fn each<P>(
        &self,
        noun: &str,
        at_once: usize,
        parts: impl IntoIterator<Item = P>,
        work: impl AsyncFn(P) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let parts: Vec<P> = parts.into_iter().collect();
        let (total, mut done) = (parts.len(), 0);
        let mut finished = stream::iter(parts).map(|part| work(part)).buffer_unordered(at_once);
        while finished.try_next().await?.is_some() {
            done += 1;
            self.count.replace(format!("{done} of {total} {noun}"));
        }
        Ok(())
    }

    /// Prints each new count, or the cause of a long silence. Never returns.
    pub async fn report(&self) -> std::convert::Infallible {
        let (mut printed, mut since) = (String::new(), Instant::now());
        loop {
            tokio::time::sleep(REPORT_INTERVAL).await;
            if *self.count.borrow() != printed {
                printed.clone_from(&self.count.borrow());
                tell(format!("  {printed}"));
            } else if since.elapsed() >= SILENCE {
                tell(format!("  still waiting: {}", self.cause.take().as_deref().unwrap_or("the services are busy")));
            } else {
                continue;
            }
            since = Instant::now();
        }
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_service::status::to_status;
    use stockmesh_types::Reject;

    use super::*;

    fn refusal<T>(reason: Reason) -> anyhow::Result<T> {
        Err(Refusal { method: "call", status: to_status(&Reject::new(reason, "no")) }.into())
    }

    #[tokio::test]
    async fn a_wait_ends_with_success_or_a_refusal_that_no_time_mends() {
        let (progress, attempts) = (Progress::default(), Cell::new(0));
        let heard_late = async || match attempts.replace(attempts.get() + 1) {
            0 => refusal(Reason::UnknownItem),
            1 => anyhow::bail!("no label yet"),
            _ => Ok("label"),
        };
        assert_eq!(progress.eventually(heard_late).await.unwrap(), "label");
        assert!(progress.eventually(async || refusal::<()>(Reason::InvalidValue)).await.is_err());
    }

    #[test]
    fn only_the_named_refusal_counts_as_done() {
        assert!(unless_done(refusal::<()>(Reason::AccountExists), Reason::AccountExists).is_ok());
        assert!(unless_done(refusal::<()>(Reason::WeakPassword), Reason::AccountExists).is_err());
    }
}

//! A client that waits out overload and full disks. Without it, a machine that stalls for half a second would end a demo.
//!
//! It also repeats a request whose outcome is unknown, with the same id, until it has an answer.

use std::ops::Deref;
use std::time::{Duration, Instant};

use stockmesh_service::client::{Cluster, Dialer};
use stockmesh_service::status::{known_reason, retry_delay};
use stockmesh_types::Reason;
use tonic::transport::Channel;
use tonic::{Response, Status};

/// The client of one service.
#[derive(Clone)]
pub struct Patient {
    cluster: Cluster,
    /// How long `OVERLOADED` and `READ_ONLY` are retried.
    patience: Duration,
}

impl Patient {
    pub(super) fn new(dialer: Dialer, addresses: Vec<String>, deadline: Duration) -> Self {
        Self { cluster: Cluster::new(dialer, addresses, deadline), patience: deadline }
    }

    /// A copy for load tests, which count every refusal.
    pub(super) fn hasty(&self, deadline: Duration) -> Self {
        Self { cluster: self.cluster.with_deadline(deadline), patience: Duration::ZERO }
    }

    /// As [`Cluster::call`], and retries `OVERLOADED`, `READ_ONLY` and `OUTCOME_UNKNOWN` too.
    ///
    /// # Errors
    /// Any other refusal, or the last failure at the deadline.
    pub async fn call<R, F, Fut>(&self, ask: F) -> Result<R, Status>
    where
        F: Fn(Channel) -> Fut,
        Fut: Future<Output = Result<Response<R>, Status>>,
    {
        retry(&[Reason::Overloaded, Reason::ReadOnly], self.patience, || self.cluster.call(&ask)).await
    }
}

/// Repeats a request while it is refused for one of these reasons, or its outcome is unknown, for at most `patience`.
pub(super) async fn retry<T, Fut>(reasons: &[Reason], patience: Duration, ask: impl Fn() -> Fut) -> Result<T, Status>
where
    Fut: Future<Output = Result<T, Status>>,
{
    let end = Instant::now() + patience;
    let mut unknown = None;
    loop {
        let status = match ask().await {
            Err(status) => status,
            answer => return answer,
        };
        match known_reason(&status) {
            Some(Reason::OutcomeUnknown) => unknown = Some(status.clone()),
            Some(why) if reasons.contains(&why) => {}
            _ => return Err(status),
        }
        if Instant::now() >= end {
            // A repeat that was put off tells nothing about the earlier one.
            return Err(unknown.unwrap_or(status));
        }
        tokio::time::sleep(retry_delay(Reason::Overloaded).unwrap_or_default()).await;
    }
}

impl Deref for Patient {
    type Target = Cluster;

    fn deref(&self) -> &Cluster {
        &self.cluster
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use stockmesh_service::Security;
    use stockmesh_service::status::to_status;
    use stockmesh_types::Reject;

    use super::*;

    /// Calls a service that refuses twice. Returns the number of tries, and whether the call succeeded.
    async fn refused_twice(client: &Patient, reason: Reason) -> (u32, bool) {
        let tries = Cell::new(0);
        let answer = client.call(|_| async {
            tries.set(tries.get() + 1);
            if tries.get() > 2 { Ok(Response::new(())) } else { Err(to_status(&Reject::new(reason, "no"))) }
        });
        let is_done = answer.await.is_ok();
        (tries.get(), is_done)
    }

    #[tokio::test]
    async fn an_unknown_outcome_is_asked_for_again() {
        let answers = std::cell::RefCell::new(vec![Reason::UnknownItem, Reason::OutcomeUnknown]);
        let ask = || {
            let reason = answers.borrow_mut().pop().unwrap();
            std::future::ready(Err::<(), _>(to_status(&Reject::new(reason, "no"))))
        };
        let answer = retry(&[], Duration::from_secs(3_600), ask).await;
        assert_eq!(known_reason(&answer.unwrap_err()), Some(Reason::UnknownItem));
    }

    #[tokio::test]
    async fn only_passing_refusals_are_retried_and_not_in_load_tests() {
        let hour = Duration::from_secs(3_600);
        let client = Patient::new(Dialer::new(Security::InsecureDev), vec!["127.0.0.1:1".to_owned()], hour);
        assert_eq!(refused_twice(&client, Reason::Overloaded).await, (3, true));
        assert_eq!(refused_twice(&client, Reason::ReadOnly).await, (3, true));
        assert_eq!(refused_twice(&client, Reason::UnknownOrder).await, (1, false));
        assert_eq!(refused_twice(&client.hasty(hour), Reason::Overloaded).await, (1, false));
    }
}

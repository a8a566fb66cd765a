//! Tests how a call moves between addresses, and what it reports at its deadline.

use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

use super::*;
use crate::status::{READ_HEADER, known_reason, not_leader};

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

/// The failure of a call to a port on which nothing listens.
async fn unconnected() -> Status {
    let channel = Dialer::new(Security::InsecureDev).channel("127.0.0.1:1").unwrap();
    let mut client = tonic_health::pb::health_client::HealthClient::new(channel);
    client.check(tonic_health::pb::HealthCheckRequest::default()).await.unwrap_err()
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
    let script = vec![Err(unconnected().await), Err(Status::not_found("no such order"))];
    let (answer, tries) = scripted(&cluster, script).await;
    assert_eq!((answer.unwrap_err().code(), tries), (Code::NotFound, 2));
    assert_eq!(preferred(&cluster).as_deref(), Some("b:1"));
}

#[tokio::test]
async fn a_refusal_is_final_only_if_no_earlier_attempt_can_take_effect() {
    let failure = |reason| to_status(&Reject::new(reason, "no"));
    let mut of_read = failure(Reason::UnknownOrder);
    of_read.metadata_mut().insert(READ_HEADER, "1".parse().unwrap());
    let broken = || Status::unavailable("the connection broke");
    for (first, second, expected) in [
        (unconnected().await, failure(Reason::UnknownItem), Reason::UnknownItem),
        (not_leader(None), failure(Reason::UnknownItem), Reason::UnknownItem),
        (failure(Reason::Fenced), failure(Reason::UnknownItem), Reason::UnknownItem),
        (broken(), of_read, Reason::UnknownOrder),
        (broken(), failure(Reason::UnknownItem), Reason::OutcomeUnknown),
        (broken(), failure(Reason::Overloaded), Reason::OutcomeUnknown),
        (failure(Reason::OutcomeUnknown), failure(Reason::UnknownItem), Reason::OutcomeUnknown),
        (failure(Reason::ShuttingDown), failure(Reason::UnknownItem), Reason::OutcomeUnknown),
    ] {
        let case = format!("{first:?}, then {second:?}");
        let (answer, _) = scripted(&cluster(&["a:1", "b:1"], 60_000), vec![Err(first), Err(second)]).await;
        assert_eq!(known_reason(&answer.unwrap_err()), Some(expected), "{case}");
    }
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

/// Calls a group whose attempts are answered by `attempt`, given their number from 0.
async fn numbered<Fut>(cluster: &Cluster, attempt: impl Fn(usize) -> Fut) -> (Result<usize, Status>, usize)
where
    Fut: Future<Output = Result<usize, Status>>,
{
    let tries = AtomicUsize::new(0);
    let call = |_channel| {
        let answer = attempt(tries.fetch_add(1, Ordering::Relaxed));
        async move { answer.await.map(Response::new) }
    };
    (cluster.call(call).await, tries.load(Ordering::Relaxed))
}

#[tokio::test]
async fn a_slow_attempt_goes_on_while_another_address_is_asked() {
    let cluster = cluster(&["desk:1", "standby:1"], 6_000);
    let standby_was_asked = &tokio::sync::Notify::new();
    let attempt = |number| async move {
        if number > 0 {
            standby_was_asked.notify_one();
            return Err(Status::unavailable("a standby"));
        }
        standby_was_asked.notified().await;
        Ok(number)
    };
    assert_eq!(numbered(&cluster, attempt).await.0.unwrap(), 0);
    assert_eq!(preferred(&cluster).as_deref(), Some("desk:1"));
}

/// The second attempt is refused. The first ends after it with `late`, or never.
async fn overtaken_by_a_refusal(late: Option<Result<usize, Status>>) -> (Result<usize, Code>, usize) {
    let (refused, late) = (&tokio::sync::Notify::new(), &late);
    let attempt = |number| async move {
        if number > 0 {
            refused.notify_one();
            return Err(Status::failed_precondition("out of stock"));
        }
        refused.notified().await;
        let Some(outcome) = late.clone() else { return std::future::pending().await };
        outcome
    };
    let (answer, tries) = numbered(&cluster(&["a:1", "b:1", "c:1"], 6_000), attempt).await;
    (answer.map_err(|status| status.code()), tries)
}

#[tokio::test]
async fn a_refusal_counts_only_if_no_slower_attempt_succeeds() {
    let (refused, unknown) = ((Err(Code::FailedPrecondition), 2), (Err(Code::Unavailable), 2));
    assert_eq!(overtaken_by_a_refusal(Some(Ok(7))).await, (Ok(7), 2));
    assert_eq!(overtaken_by_a_refusal(Some(Err(not_leader(None)))).await, refused);
    assert_eq!(overtaken_by_a_refusal(Some(Err(Status::unavailable("it broke")))).await, unknown);
    assert_eq!(overtaken_by_a_refusal(None).await, unknown);
}

#[tokio::test]
async fn a_silent_replica_does_not_use_up_the_deadline() {
    let cluster = cluster(&["a:1", "b:1"], 6_000);
    let attempt = |number| async move { if number == 0 { std::future::pending().await } else { Ok(number) } };
    assert_eq!(numbered(&cluster, attempt).await.0.unwrap(), 1);
    assert_eq!(preferred(&cluster).as_deref(), Some("b:1"));
}

#[tokio::test]
async fn the_only_address_gets_the_whole_deadline_for_one_attempt() {
    let (answer, tries) = numbered(&cluster(&["a:1"], 1_200), |_| std::future::pending()).await;
    let status = answer.unwrap_err();
    assert_eq!((status.code(), tries), (Code::DeadlineExceeded, 1));
    assert!(status.message().contains("a:1 did not answer"), "{status:?}");
}

//! Tests the effect of a caller's expired certificate on the next call, on open streams, and on links.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use stockmesh_service::link::{LinkState, run_push};
use stockmesh_service::server::Limits;
use stockmesh_service::status::known_reason;
use stockmesh_service::{Dialer, Identity, Security};
use stockmesh_types::{PrincipalKind, Reason};
use tokio::sync::watch;
use tonic::Status;
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_client::HealthClient;

use crate::common::office::{Office, check, often, read, replace};
use crate::common::{GROUP, Log, eventually, node_feed};

const DAY: i64 = 86_400;

fn assert_ended(refused: &Status) {
    assert_eq!(known_reason(refused), Some(Reason::Unauthenticated), "{refused:?}");
    assert!(refused.message().contains("user/alice ended at"), "{refused:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_certificate_that_has_ended_is_refused_on_old_connections_and_resumed_sessions() {
    let office = Office::new();
    let (server, _, _) = office.server(Limits::default());
    let files = office.issue("alice", PrincipalKind::User, "alice", 1);
    let alice = Dialer::new(office.load(&files));
    let dial = || alice.channel(&server.address.to_string()).unwrap();
    office.ahead.store(DAY - 600, Ordering::SeqCst);
    let old = dial();
    check(old.clone()).await.unwrap();
    office.ahead.store(DAY + 600, Ordering::SeqCst);
    assert_ended(&check(old).await.unwrap_err());
    // The handshake passes: its session is resumed, and the certificate is not looked at.
    assert_ended(&check(dial()).await.unwrap_err());
    // Without a session to resume, the handshake refuses it.
    let anew = Identity::from_pem(read(&files.ca), read(&files.cert), read(&files.key)).unwrap();
    let refused = check(Dialer::new(Security::Mtls(anew)).channel(&server.address.to_string()).unwrap()).await;
    assert_eq!(known_reason(&refused.unwrap_err()), None);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_open_stream_ends_soon_after_its_certificate() {
    let office = Office::new();
    let (server, _, _) = office.server(often());
    let alice = Dialer::new(office.load(&office.issue("alice", PrincipalKind::User, "alice", 1)));
    let mut client = HealthClient::new(alice.channel(&server.address.to_string()).unwrap());
    let mut watched = client.watch(HealthCheckRequest::default()).await.unwrap().into_inner();
    assert!(watched.message().await.unwrap().is_some());
    office.ahead.store(DAY + 1, Ordering::SeqCst);
    assert_ended(&watched.message().await.unwrap_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_link_goes_on_with_the_renewed_certificate() {
    let office = Office::new();
    let (server, books, _) = office.server(often());
    let files = office.issue("dc-1", PrincipalKind::Node, "dc-1", 1);
    let dialer = Dialer::new(office.load(&files));
    let log = Log::new(node_feed());
    log.append(1, 0, 0);
    let (state, (_stop, down)) = (Arc::new(LinkState::new()), watch::channel(false));
    let addresses = vec![server.address.to_string()];
    let link =
        run_push(Arc::clone(&log), "coordinator/1".to_owned(), dialer, addresses, GROUP, Arc::clone(&state), down);
    let link = tokio::spawn(link);
    eventually("the first entry goes through", || state.acknowledged_seq() == 1).await;
    office.ahead.store(DAY + 1, Ordering::SeqCst);
    eventually("the link is down", || !state.connected()).await;
    replace(&files, &office.issue("dc-1-renewed", PrincipalKind::Node, "dc-1", 90));
    log.append(1, 0, 0);
    eventually("the second goes through", || state.acknowledged_seq() == 2).await;
    assert_eq!(books.effects().len(), 2);
    assert!(!link.is_finished());
}

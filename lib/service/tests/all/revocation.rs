//! Tests the effect of a revocation list on new connections, open ones and their streams, at servers and clients.

use std::time::Duration;

use stockmesh_service::certs::{Authority, CertificateInfo};
use stockmesh_service::server::Limits;
use stockmesh_service::{Dialer, Identity, Security, TlsFiles};
use stockmesh_types::PrincipalKind;
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_client::HealthClient;

use crate::common::office::{Office, check, often, put, read};

fn revoke(office: &Office, files: &TlsFiles) -> String {
    let serial = CertificateInfo::from_pem(&read(&files.cert)).unwrap().serial;
    Authority::open(office.dir.path()).unwrap().revoke(&[serial]).unwrap()
}

fn identity(security: &Security) -> Identity {
    let Security::Mtls(identity) = security else { panic!("it has certificates") };
    identity.clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_running_server_cuts_a_revoked_caller_off_and_serves_the_others() {
    let office = Office::new();
    let (server, _, _) = office.server(Limits { keepalive_interval: Duration::from_millis(50), ..often() });
    let address = server.address.to_string();
    let lost = office.issue("lost", PrincipalKind::Node, "store-1", 30);
    let dialer = Dialer::new(office.load(&lost));
    let successor = Dialer::new(office.load(&office.issue("successor", PrincipalKind::Node, "store-1", 30)));
    let (open, other) = (dialer.channel(&address).unwrap(), successor.channel(&address).unwrap());
    check(other.clone()).await.unwrap();
    let mut stream = HealthClient::new(open.clone()).watch(HealthCheckRequest::default()).await.unwrap().into_inner();
    assert!(stream.message().await.unwrap().is_some());

    revoke(&office, &lost);
    let ended = tokio::time::timeout(Duration::from_secs(60), stream.message()).await.expect("the stream ends");
    assert!(ended.is_err(), "{ended:?}");
    check(open).await.unwrap_err();
    check(dialer.channel(&address).unwrap()).await.expect_err("a resumed session");
    check(Dialer::new(office.load(&lost)).channel(&address).unwrap()).await.expect_err("a full handshake");
    check(other).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_leaves_a_revoked_server_and_no_later_file_takes_that_back() {
    let office = Office::new();
    let (server, _, server_files) = office.server(Limits::default());
    let address = server.address.to_string();
    let files = office.issue("dc-1", PrincipalKind::Node, "dc-1", 30);
    let older = Authority::open(office.dir.path()).unwrap().revoke(&[]).unwrap();
    let security = office.load(&files);
    let (own, dialer) = (identity(&security), Dialer::new(security));
    let open = dialer.channel(&address).unwrap();
    check(open.clone()).await.unwrap();

    revoke(&office, &server_files);
    assert!(own.reload_revocations().unwrap());
    check(open).await.unwrap_err();
    check(Dialer::new(office.load(&files)).channel(&address).unwrap()).await.expect_err("a start reads the list");

    let foreign = Office::new();
    let foreign = Authority::open(foreign.dir.path()).unwrap().revoke(&[]).unwrap();
    let path = office.dir.path().join("ca.crl");
    for (content, accepted) in [(older.as_str(), true), (foreign.as_str(), false), ("damaged", false)] {
        put(&path, content.as_bytes());
        assert_eq!(own.reload_revocations().is_ok(), accepted, "{content}");
        check(dialer.channel(&address).unwrap()).await.expect_err(content);
    }
    check(Dialer::new(office.load(&files)).channel(&address).unwrap()).await.expect("a damaged list stops no start");
    std::fs::remove_file(path).unwrap();
    assert!(!own.reload_revocations().unwrap());
    check(dialer.channel(&address).unwrap()).await.expect_err("the list is gone");
}

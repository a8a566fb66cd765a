//! Tests renewal of a service's certificate files while the service runs.
//!
//! A test program of its own: it sends SIGHUP to its process.

#[path = "all/common/mod.rs"]
mod common;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use common::eventually;
use common::office::{Office, check, often, put, read, replace};
use stockmesh_service::server::Limits;
use stockmesh_service::{Dialer, Security, TlsError};
use stockmesh_types::{Principal, PrincipalKind};
use tonic::Status;

#[tokio::test(flavor = "multi_thread")]
async fn a_service_moves_to_another_ca_under_load_without_a_failed_call() {
    let (old, new) = (Office::new(), Office::new());
    let both = [read(&Some(old.dir.path().join("ca.pem"))), read(&Some(new.dir.path().join("ca.pem")))].concat();
    put(&old.dir.path().join("ca.pem"), &both);
    let (server, _, files) = old.server(often());
    let address = server.address.to_string();
    let bob = new.issue("bob", PrincipalKind::User, "bob", 30);
    let bob = || Dialer::new(new.load(&bob)).channel(&address).unwrap();
    check(bob()).await.expect_err("bob trusts the new CA alone");

    let alice = old.issue("alice", PrincipalKind::User, "alice", 30);
    let (stop, calls) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicU64::new(0)));
    let callers: Vec<_> = (0..4)
        .map(|_| {
            let (stop, calls, address, security) =
                (Arc::clone(&stop), Arc::clone(&calls), address.clone(), old.load(&alice));
            tokio::spawn(async move {
                let kept = Dialer::new(security.clone()).channel(&address).unwrap();
                while !stop.load(Ordering::SeqCst) {
                    check(kept.clone()).await?;
                    check(Dialer::new(security.clone()).channel(&address).unwrap()).await?;
                    calls.fetch_add(2, Ordering::SeqCst);
                }
                Ok::<(), Status>(())
            })
        })
        .collect();
    eventually("calls are under way", || calls.load(Ordering::SeqCst) > 20).await;
    replace(&files, &new.issue("finance", PrincipalKind::Finance, "main", 30));
    while check(bob()).await.is_err() {}
    let then = calls.load(Ordering::SeqCst);
    eventually("calls go on", || calls.load(Ordering::SeqCst) > then + 20).await;
    stop.store(true, Ordering::SeqCst);
    for caller in callers {
        caller.await.unwrap().expect("no call fails");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sighup_reads_the_files_again() {
    let (old, new) = (Office::new(), Office::new());
    // The files are not looked at by themselves while this test runs.
    let limits = Limits { certificate_interval: Duration::from_secs(3600), ..Limits::default() };
    let (server, _, files) = old.server(limits);
    let bob = new.load(&new.issue("bob", PrincipalKind::User, "bob", 30));
    let bob = || Dialer::new(bob.clone()).channel(&server.address.to_string()).unwrap();
    put(files.ca.as_ref().unwrap(), &read(&Some(new.dir.path().join("ca.pem"))));
    replace(&files, &new.issue("finance", PrincipalKind::Finance, "main", 30));
    check(bob()).await.expect_err("the server has the old certificates");
    let me = std::process::id().to_string();
    assert!(std::process::Command::new("kill").args(["-HUP", &me]).status().unwrap().success());
    while check(bob()).await.is_err() {}
}

#[test]
fn files_that_are_half_written_or_somebody_elses_leave_the_old_ones_in_use() {
    let office = Office::new();
    let files = office.issue("finance", PrincipalKind::Finance, "main", 30);
    let security = office.load(&files);
    let service = Principal { kind: PrincipalKind::Finance, id: "main".to_owned() };
    security.check_identity(std::slice::from_ref(&service)).unwrap();
    let Security::Mtls(identity) = &security else { panic!("{security:?}") };
    assert!(!identity.renew().unwrap(), "nothing is new");

    let renewed = office.issue("renewed", PrincipalKind::Finance, "main", 60);
    let cert = read(&renewed.cert);
    put(files.cert.as_ref().unwrap(), &cert[..cert.len() / 2]);
    assert!(matches!(identity.renew(), Err(TlsError::Malformed { .. })));
    put(files.cert.as_ref().unwrap(), b"");
    assert!(matches!(identity.renew(), Err(TlsError::Malformed { .. })));
    put(files.cert.as_ref().unwrap(), &cert);
    assert!(matches!(identity.renew(), Err(TlsError::Unmatched)));
    std::fs::remove_file(files.key.as_ref().unwrap()).unwrap();
    assert!(matches!(identity.renew(), Err(TlsError::Read { .. })));
    replace(&files, &office.issue("over", PrincipalKind::Finance, "main", -1));
    assert!(matches!(identity.renew(), Err(TlsError::Expired { .. })));
    replace(&files, &office.issue("other", PrincipalKind::Node, "dc-1", 30));
    assert!(matches!(identity.renew(), Err(TlsError::Identity { .. })));
    assert_eq!(identity.principals(), [service]);

    replace(&files, &renewed);
    assert!(identity.renew().unwrap());
    assert!(!identity.renew().unwrap());
}

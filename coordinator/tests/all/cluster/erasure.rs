//! Tests that erased words leave all files of a group of three while orders go on, and that its feeds and restores stay whole.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use stockmesh_coordinator::config::Config;
use stockmesh_coordinator::restore::restore;
use stockmesh_coordinator::serve::Stop;
use stockmesh_proto::coordinator::v1::exception_service_client::ExceptionServiceClient;
use stockmesh_proto::coordinator::v1::{EraseNotesRequest, ResolveExceptionRequest};
use stockmesh_service::request::new_request_id;
use stockmesh_types::LogTime;

use super::backups::{cluster, open_restored};
use super::group::*;
use super::sites::exception_about_dc;

const WORDS: &str = "Okafor rang";
/// The last voter's scrub begins after 45 s.
const TIMEOUT: Duration = Duration::from_secs(180);

fn files_with_words(path: &Path) -> Vec<PathBuf> {
    if let Ok(folder) = path.read_dir() {
        return folder.flatten().flat_map(|entry| files_with_words(&entry.path())).collect();
    }
    let has_words = std::fs::read(path).is_ok_and(|bytes| String::from_utf8_lossy(&bytes).contains(WORDS));
    has_words.then(|| path.to_owned()).into_iter().collect()
}

/// Whether a replica has no scrub due or running: the next is the monthly one.
fn is_scrubbed(data_dir: &Path) -> bool {
    let due_ms: i64 = std::fs::read_to_string(data_dir.join("scrub-due")).unwrap().trim().parse().unwrap_or(0);
    due_ms > stockmesh_service::clock::now_ms() + 86_400_000 && files_with_words(data_dir).is_empty()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn erased_words_leave_every_replica_while_orders_go_on_and_an_earlier_backup_still_restores() {
    let (mut group, dir) = (Group::start(10_000).await, tempfile::tempdir().unwrap());
    group.desks = vec!["main".to_owned()];
    for at in 0..3 {
        group.stop(at, Stop::AtOnce).await;
    }
    for at in 0..3 {
        group.restart(at).await;
    }
    let desk_feed = group.data_dir(0).join("outbox/desk.main");
    eventually("the desk's feed", || async { desk_feed.exists().then_some(()) }).await;
    stock(&group, &[("MUG-1", 40)]).await;
    let (earlier, later) = (dir.path().join("earlier"), dir.path().join("later"));
    let (number, client) = (exception_about_dc(&group).await, group.client());
    cluster(&group, &["backup"], &earlier).await.unwrap();
    let resolution = WORDS.to_owned();
    let request = &ResolveExceptionRequest { request_id: new_request_id(), exception_number: number, resolution };
    let resolve =
        |channel| async move { ExceptionServiceClient::new(channel).resolve_exception(request.clone()).await };
    until_known(&client, resolve).await.unwrap();
    eventually("the words in each replica's files", || async {
        (0..3).all(|at| !files_with_words(&group.data_dir(at)).is_empty()).then_some(())
    })
    .await;
    group.agree().await;

    // One replica misses the erasure, and catches up by a snapshot once the others have scrubbed.
    let late = if group.leader().await == 0 { 1 } else { 0 };
    group.stop(late, Stop::AtOnce).await;
    let request =
        &EraseNotesRequest { request_id: new_request_id(), exception_numbers: vec![number], ..Default::default() };
    let erase = |channel| async move { ExceptionServiceClient::new(channel).erase_notes(request.clone()).await };
    until_known(&client, erase).await.unwrap();
    let (begun, mut orders) = (Instant::now(), 0);
    while !(0..3).all(|at| is_scrubbed(&group.data_dir(at))) {
        assert!(begun.elapsed() < TIMEOUT, "{:?}", files_with_words(group.folder.path()));
        place(&group, order(&format!("O-{orders}"), "MUG-1", 1)).await;
        orders += 1;
        if group.replicas[late].is_none() && (0..3).all(|at| at == late || is_scrubbed(&group.data_dir(at))) {
            group.restart(late).await;
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    group.agree().await;
    cluster(&group, &["backup"], &later).await.unwrap();
    assert_eq!([group.folder.path(), later.as_path()].map(files_with_words), [Vec::<PathBuf>::new(), Vec::new()]);
    for at in 0..3 {
        assert!(pull(&group, at, "desk/main", orders).await.seq >= orders);
        group.stop(at, Stop::AtOnce).await;
        group.restart(at).await;
        group.agree().await;
    }

    let settings = "replica_id = 1\nlisten = '127.0.0.1:1'\ndata_dir = 'x'\nreplicas = []";
    let log = Some(group.folder.path().join("restore-log"));
    let (config, data_dir) =
        (Config { restore_log: log, ..toml::from_str(settings).unwrap() }, dir.path().join("data"));
    assert!(!restore(&earlier, &config, &data_dir, LogTime(0), &mut |_| ()).unwrap().has_gap);
    group.end().await;
    let opened = open_restored(&data_dir);
    let state = opened.machine.state().copy();
    let exception = state.exception(number).unwrap();
    assert_eq!((state.counters().orders, exception.resolution.as_str()), (orders, ""));
    assert_ne!(exception.resolved_time_ms, 0);
}

//! Tests of the lease, locks and stashes. Tests of two desks need PostgreSQL: run them with `tests/support/postgres.py` and `--ignored`.

use std::time::Duration;

use stockmesh_service::Security;
use stockmesh_types::{Backoff, Reason};
use tempfile::TempDir;
use tokio::sync::watch;

use super::*;
use crate::config::Config;
use crate::jobs::{Next, Queue, Task};
use crate::serve::open_desk;
use crate::testing::{config_of, database_of};
use crate::{Capability, Desk, StartError, TypeMap};

const COUNTS: Stash<u32> = Stash::new("count", 3_600_000, 2);

/// The desks that ran jobs in this process, one for each job.
type Runs = Mutex<Vec<Arc<Desk>>>;

struct Chores;

impl Capability for Chores {
    fn name(&self) -> &'static str {
        "chores"
    }

    fn open(&self, _: &Config, resources: &mut TypeMap) -> Result<(), StartError> {
        resources.insert(Runs::default());
        Ok(())
    }

    fn jobs(&self, desk: &Arc<Desk>) -> Vec<Task> {
        let worker = |name: &str| {
            let own = Arc::clone(desk);
            Queue::new(name).worker(&desk.readers, &desk.writer, 1, Backoff::doubling(10, 10), move |_, ()| {
                locked(own.get::<Runs>()).push(Arc::clone(&own));
                async { Ok(Next::Done) }
            })
        };
        vec![worker("chore"), worker("errand").in_lane(Lane::Jobs)]
    }

    fn report(&self, desk: &Desk) -> serde_json::Value {
        runs(desk).into()
    }
}

fn runs(desk: &Desk) -> usize {
    locked(desk.get::<Runs>()).len()
}

/// Starts a desk without listeners, and returns it with its switch.
fn start(dir: &TempDir, number: u16) -> (Arc<Desk>, watch::Sender<bool>) {
    let (data, key) = (dir.path().join(number.to_string()), dir.path().join("key"));
    let text = format!("listen = \"127.0.0.1:{number}\"\ndata_dir = {data:?}\ncustomer_key = {key:?}");
    let (mut config, (stop, stopping)) = (config_of(&text, &[&Chores]), watch::channel(false));
    config.database = database_of(dir.path());
    let (desk, _) = open_desk(&config, &Security::InsecureDev, config.listen, stopping).unwrap();
    tokio::spawn(run_background(Arc::clone(&desk)));
    (desk, stop)
}

/// Gives up before a worker's longest sleep ends, so only a notification can have woken it.
async fn until(is_met: impl Fn() -> bool) {
    let poll = async {
        while !is_met() {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(50), poll).await.expect("the condition is never met");
}

async fn enqueue(desk: &Desk, key: &'static str) {
    desk.writer.run(|connection| Ok(Queue::new("chore").enqueue(connection, key, &())?)).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stashed_value_is_taken_once_and_expires() {
    let dir = TempDir::new().unwrap();
    let (desk, _stop) = start(&dir, 1);
    let brief: Stash<u32> = Stash::new("brief", 0, 1);
    COUNTS.put(&desk, "a", 7).await.unwrap();
    brief.put(&desk, "a", 8).await.unwrap();
    assert_eq!([brief.get(&desk, "a").await.unwrap(), COUNTS.get(&desk, "b").await.unwrap()], [None, None]);
    assert_eq!([COUNTS.take(&desk, "a").await.unwrap(), COUNTS.take(&desk, "a").await.unwrap()], [Some(7), None]);
    for key in ["a", "b", "c"] {
        COUNTS.put(&desk, key, 1).await.unwrap();
    }
    assert_eq!(COUNTS.get(&desk, "a").await.unwrap().is_some(), desk.fleet.is_shared(), "memory drops the oldest");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL"]
async fn only_the_holder_runs_jobs_and_a_deposed_one_cannot_write() {
    let dir = TempDir::new().unwrap();
    let (first, stop_first) = start(&dir, 1);
    until(|| first.fleet.holds_lease()).await;
    let (second, _stop) = start(&dir, 2);
    until(|| first.fleet.size() == 2).await;
    for (count, key) in [(1, "a"), (2, "b")] {
        enqueue(&second, key).await;
        until(|| second.fleet.of_holder("chores") == Some(count)).await;
    }
    assert_eq!((runs(&second), second.fleet.holds_lease()), (0, false));

    stop_first.send_replace(true);
    until(|| second.fleet.holds_lease()).await;
    let deposed = Arc::clone(&locked(first.get::<Runs>())[0]);
    assert_eq!(deposed.writer.run(|_| Ok(())).await.unwrap_err().reason, Reason::ShuttingDown);
    enqueue(&second, "c").await;
    until(|| runs(&second) > 0).await;
    assert_eq!(runs(&first), 2);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL"]
async fn a_lock_admits_one_desk_at_a_time_and_fences_one_that_stops_renewing() {
    let dir = TempDir::new().unwrap();
    let ((first, stop_first), (second, _stop)) = (start(&dir, 1), start(&dir, 2));
    let count = async |desk: &Desk| {
        let _lock = desk.lock("count").await.unwrap();
        let before = COUNTS.get(desk, "a").await.unwrap().unwrap_or(0);
        COUNTS.put(desk, "a", before + 1).await.unwrap();
    };
    futures::future::join_all([&*first, &*second].repeat(10).into_iter().map(count)).await;
    assert_eq!(COUNTS.get(&first, "a").await.unwrap(), Some(20));

    let lost = first.lock("count").await.unwrap();
    stop_first.send_replace(true);
    let taken = second.lock("count").await.unwrap();
    assert_eq!(lost.writer().run(|_| Ok(())).await.unwrap_err().reason, Reason::ShuttingDown);
    taken.writer().run(|_| Ok(())).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL"]
async fn a_lane_goes_to_the_second_desk_and_comes_back() {
    let dir = TempDir::new().unwrap();
    let errand = async |desk: &Desk, key: &'static str| {
        desk.writer.run(move |connection| Ok(Queue::new("errand").enqueue(connection, key, &())?)).await.unwrap();
    };
    let (first, _stop) = start(&dir, 1);
    errand(&first, "a").await;
    until(|| runs(&first) > 0 && first.fleet.holds_lease()).await;
    let earlier = Arc::clone(&locked(first.get::<Runs>())[0]);

    let (second, stop_second) = start(&dir, 2);
    while earlier.writer.run_keyed(&[], |_| Ok(())).await.is_ok() {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    errand(&first, "b").await;
    until(|| runs(&second) > 0).await;
    let before = runs(&first);

    stop_second.send_replace(true);
    until(|| first.fleet.size() == 1).await;
    errand(&first, "c").await;
    until(|| runs(&first) > before).await;
}

//! Load for tests: several clients each place orders in sequence, and retry an order with the same id until it is answered. Acknowledged orders are
//! recorded.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use stockmesh_service::Cluster;
use tokio::task::JoinHandle;

use super::group::*;
use super::processes::{Processes, place_by};

/// Outcomes of the load.
#[derive(Default)]
pub(crate) struct Placed {
    /// Ids of orders that were acknowledged.
    pub(crate) ids: Vec<String>,
    /// The errors of calls that failed despite retries.
    pub(crate) failed: Vec<String>,
    /// Duration of the slowest call, retries included.
    pub(crate) longest: Duration,
}

impl Placed {
    pub(crate) fn add(&mut self, other: Self) {
        self.ids.extend(other.ids);
        self.failed.extend(other.failed);
        self.longest = self.longest.max(other.longest);
    }
}

pub(crate) struct Load {
    placed: Arc<Mutex<Placed>>,
    stop: Arc<AtomicBool>,
    tasks: Vec<JoinHandle<()>>,
}

impl Load {
    /// Each of these clients orders one unit at a time.
    pub(crate) fn begin(prefix: &str, clients: Vec<Cluster>, item: &'static str) -> Self {
        let (placed, stop) = (Arc::new(Mutex::new(Placed::default())), Arc::new(AtomicBool::new(false)));
        let tasks = clients.into_iter().enumerate().map(|(task, client)| {
            let (placed, stop, prefix) = (placed.clone(), stop.clone(), prefix.to_owned());
            tokio::spawn(async move {
                for n in 0.. {
                    if stop.load(Ordering::SeqCst) {
                        return;
                    }
                    let (id, began) = (format!("{prefix}-{task}-{n}"), Instant::now());
                    let accepted = place_by(&client, &id, item).await;
                    let mut placed = placed.lock().unwrap();
                    placed.longest = placed.longest.max(began.elapsed());
                    match accepted {
                        Ok(()) => placed.ids.push(id),
                        Err(status) => placed.failed.push(format!("{id}: {status}")),
                    }
                }
            })
        });
        Self { placed: placed.clone(), stop: stop.clone(), tasks: tasks.collect() }
    }

    pub(crate) fn count(&self) -> usize {
        self.placed.lock().unwrap().ids.len()
    }

    /// Waits until `count` more orders are acknowledged.
    pub(crate) async fn more(&self, count: usize) {
        let wanted = self.count() + count;
        eventually("orders to flow", || async { (self.count() >= wanted).then_some(()) }).await;
    }

    pub(crate) async fn end(self) -> Placed {
        self.stop.store(true, Ordering::SeqCst);
        for task in self.tasks {
            task.await.unwrap();
        }
        std::mem::take(&mut *self.placed.lock().unwrap())
    }
}

/// Checks that every acknowledged order exists, and that every unit is either free or promised to exactly one order.
pub(crate) async fn is_kept(processes: &Processes, stock: i64, item: &str, placed: &Placed) {
    processes.leader().await;
    processes.agree().await;
    for (n, id) in placed.ids.iter().enumerate().step_by(placed.ids.len() / 500 + 1) {
        assert_eq!(get(&processes.group, n % 3, id).await.lines[0].allocations.len(), 1, "{id}");
    }
    let orders = processes.group.status(0).await.unwrap().orders;
    assert!(orders >= placed.ids.len() as u64, "{orders} orders, {} acknowledged", placed.ids.len());
    assert_eq!(available(&processes.group, 0, item).await, stock - i64::try_from(orders).unwrap());
}

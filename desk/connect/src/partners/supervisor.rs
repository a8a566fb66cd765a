//! Starts and stops the polls of stored partners as their rows change. The supervisor is a task itself, so it runs wherever jobs do.
//!
//! Must not know: the work of a poll.

use std::sync::Arc;
use std::time::Duration;

use kit::Desk;
use kit::jobs::{Cause, Pace, Task};
use stockmesh_service::clock::now_ms;
use tokio::task::JoinSet;

use super::stored::{self, Account, Phase};
use super::tables::{looked, standing};
use super::{Partner, poll};

struct Supervisor {
    desk: Arc<Desk>,
    /// Dropping a set cancels its poll, which can be cut off at any point.
    running: Vec<(Account, JoinSet<()>)>,
}

impl Supervisor {
    async fn step(&mut self) -> Result<Pace, Cause> {
        let desk = Arc::clone(&self.desk);
        let read = self.desk.readers.read(move |connection| Ok(stored::in_force(connection, desk.config.get())?));
        let mut wanted = read.await?;
        wanted.retain(|account| account.status.phase == Phase::Active);
        for (account, mut poll) in std::mem::take(&mut self.running) {
            if let Some(at) = wanted.iter().position(|one| *one == account) {
                self.running.push((wanted.remove(at), poll));
            } else {
                poll.shutdown().await;
            }
        }
        let mut pace = Pace::Idle;
        for account in wanted {
            match account.open(&self.desk).await {
                Ok(settings) => {
                    let task = poll::task(Partner::new(&self.desk, &account.name, settings));
                    self.running.push((account, JoinSet::from_iter([task.run(self.desk.stopping.clone())])));
                }
                Err(reject) => {
                    pace = Pace::Interval;
                    let write = self.desk.writer.run(move |connection| {
                        if standing(connection, &account.name)?.trouble != reject.message {
                            looked(connection, &account.name, now_ms(), &reject.message)?;
                        }
                        Ok(())
                    });
                    write.await?;
                }
            }
        }
        Ok(pace)
    }
}

pub fn task(desk: &Arc<Desk>) -> Task {
    let supervisor = Supervisor { desk: Arc::clone(desk), running: Vec::new() };
    Task::periodic("stored partners", Duration::from_secs(1), supervisor, |supervisor| Box::pin(supervisor.step()))
}

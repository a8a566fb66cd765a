//! Starts and stops the tasks of stored shops as their rows change. The supervisors are tasks themselves, so they run wherever jobs do.
//!
//! Must not know: the work of any task.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use kit::Desk;
use kit::jobs::{Cause, Pace, Task};
use stockmesh_types::Reject;
use tokio::sync::{Mutex, watch};
use tokio::task::JoinSet;

use super::port::setup::Setup;
use super::stored::{self, Account, Phase};
use super::{ShopConnection, ShopConnections};

/// An active stored shop. It lives as long as a supervisor has tasks for it.
pub struct RunningShop {
    account: Account,
    pub client: Arc<dyn Setup>,
    pub link: Arc<ShopConnection>,
}

/// Lets all capabilities share one link for each shop, and with it the token and the rate limit.
#[derive(Default)]
pub struct Registry(Mutex<BTreeMap<String, Weak<RunningShop>>>);

/// A stored shop, if it has tasks on this desk.
pub async fn get(desk: &Desk, name: &str) -> Option<Arc<RunningShop>> {
    desk.get::<Registry>().0.lock().await.get(name)?.upgrade()
}

pub async fn active(desk: &Desk) -> Result<Vec<Arc<RunningShop>>, Reject> {
    // Locked before the read, so that an older row can't replace a newer one.
    let mut registry = desk.get::<Registry>().0.lock().await;
    let accounts = desk.readers.read(|connection| Ok(stored::all(connection)?)).await?;
    let mut shops = Vec::new();
    for account in
        accounts.into_iter().filter(|account| account.state == Phase::Active && account.retired.locations.is_empty())
    {
        // New scopes need a new token.
        let terms = |of: &Account| {
            (of.secrets.clone(), of.in_force.clone(), of.profile.currency_code.clone(), of.profile.scopes.clone())
        };
        let known = registry.get(&account.name).and_then(Weak::upgrade);
        if let Some(shop) = known.filter(|shop| terms(&shop.account) == terms(&account)) {
            shops.push(shop);
            continue;
        }
        // The shop's check reports this failure.
        let Ok((client, link)) = account.open(desk, &account.in_force) else { continue };
        let shop = Arc::new(RunningShop { account, client, link: Arc::new(link) });
        registry.insert(shop.account.name.clone(), Arc::downgrade(&shop));
        shops.push(shop);
    }
    Ok(shops)
}

type MakeTasks = fn(&Arc<Desk>, &Arc<ShopConnection>) -> Vec<Task>;

struct Supervisor {
    desk: Arc<Desk>,
    make: MakeTasks,
    /// Dropping a set cancels its tasks.
    running: Vec<(Arc<RunningShop>, JoinSet<()>, watch::Sender<bool>)>,
}

impl Supervisor {
    async fn step(&mut self) -> Result<Pace, Cause> {
        let mut wanted = active(&self.desk).await?;
        for (shop, tasks, stop) in std::mem::take(&mut self.running) {
            if let Some(at) = wanted.iter().position(|one| Arc::ptr_eq(one, &shop)) {
                self.running.push((wanted.remove(at), tasks, stop));
            } else {
                stop.send_replace(true);
                tasks.join_all().await;
            }
        }
        for shop in wanted {
            let stop = watch::Sender::new(false);
            let tasks =
                (self.make)(&self.desk, &shop.link).into_iter().map(|task| task.run(stop.subscribe())).collect();
            self.running.push((shop, tasks, stop));
        }
        Ok(Pace::Idle)
    }
}

/// Runs tasks for each shop of the settings file, and for each stored shop while it is active.
pub fn for_each(desk: &Arc<Desk>, name: &str, make: MakeTasks) -> Vec<Task> {
    let supervisor = Supervisor { desk: Arc::clone(desk), make, running: Vec::new() };
    let stored = Task::periodic(name, Duration::from_secs(1), supervisor, |supervisor| Box::pin(supervisor.step()));
    desk.get::<ShopConnections>().values().flat_map(|link| make(desk, link)).chain([stored]).collect()
}

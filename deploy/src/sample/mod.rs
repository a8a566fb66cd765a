//! The sample shop of `stockmesh up --sample`: a clothing retailer in the UK, entered through the services' public methods.
//!
//! Its data depends only on [`SEED`] and the date. An interrupted set-up begins again from an empty folder, so no step has to be repeatable.
//! To add to the shop, write a module with a step, and call it in [`fill`].
//!
//! Must not know: the services' stores.

/// Calls a method, and names it if it is refused.
macro_rules! call {
    ($cluster:expr, $client:ident, $method:ident, $request:expr) => {
        stockmesh_service::ask!($cluster, $client, $method, $request).map_err(|status| {
            anyhow::anyhow!("{}: {}", stringify!($method), stockmesh_service::status::explain(&status))
        })
    };
}

mod books;
mod catalog;
mod company;
mod history;
mod items;
mod pictures;
mod promotions;
mod sign_in;
mod stock;
mod suppliers;
mod trade;
mod warehouse;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{fs, io};

use anyhow::Context as _;
use stockmesh_proto::common::v1::{Money, StockKey};
use stockmesh_service::{Cluster, Dialer};
use stockmesh_types::{BusinessDate, PrincipalKind};

pub use company::deliveries;

use self::catalog::Item;
use self::sign_in::SignIn;
use crate::business::{Business, Placement, Site};
use crate::certificates::{Certificates, paths, principal};
use crate::folder::{self, Folder, LOCK, OVERRIDES, OWNER_LINK};
use crate::launcher::{Launcher, security};
use crate::settings::{local, replicas};
use crate::tell;

const SEED: u64 = 1_066;
const CURRENCY: &str = "GBP";
const TIME_ZONE: &str = "Europe/London";
/// Marker file: the folder holds a sample that nobody could sign in to yet.
const UNFINISHED: &str = "sample.partial";
/// Entries of the folder that a set-up makes.
const GENERATED: [&str; 12] = [
    folder::RESTORE_LOG,
    sign_in::FILE,
    "business.json",
    OWNER_LINK,
    "data",
    "config",
    "secrets",
    "certificates",
    "logs",
    "mails",
    "programs",
    "release",
];
/// Two owners, so that each can approve the other's requests. The set-up has certificates in their names while it runs.
const OWNERS: [&str; 2] = ["owner", "sam"];
/// Longest wait for one call or condition. An unoptimised build on a busy machine needs much of it.
const PATIENCE: Duration = Duration::from_secs(90);

/// The services, called in one name.
struct Clients {
    coordinator: Cluster,
    desk: Cluster,
    finance: Cluster,
    nodes: BTreeMap<String, Cluster>,
}

impl Clients {
    fn new(folder: &Folder, business: &Business, certificate: &str) -> anyhow::Result<Self> {
        let dialer = Dialer::new(security(folder, certificate)?);
        let client = |addresses| Cluster::new(dialer.clone(), addresses, PATIENCE);
        let node = |site: &Site| match site.placement {
            Placement::Here { port, .. } => Some((site.id.clone(), client(vec![local(port)]))),
            Placement::Elsewhere { .. } => None,
        };
        Ok(Self {
            coordinator: client(replicas(business)),
            desk: client(vec![local(business.machine.desk_port)]),
            finance: client(vec![local(business.machine.finance_port)]),
            nodes: business.sites.iter().filter_map(node).collect(),
        })
    }
}

/// The shop's services and items, for the steps of the set-up.
struct Shop {
    /// The desk, called as a system: its changes of prices need no approval, and it may pay for orders.
    desk: Cluster,
    owner: Clients,
    sam: Clients,
    entity: String,
    today: BusinessDate,
    items: Vec<Item>,
}

impl Shop {
    fn connect(launcher: &Launcher) -> anyhow::Result<Self> {
        let (folder, business) = (launcher.folder(), launcher.snapshot().business);
        let authority = Certificates::open(&folder.certificates(), "Stockmesh services")?;
        let [owner, sam] = OWNERS.map(|name| {
            authority.ensure(name, &[principal(PrincipalKind::User, name)], &[])?;
            Clients::new(folder, &business, name)
        });
        Ok(Self {
            desk: launcher.client(vec![local(business.machine.desk_port)]).with_deadline(PATIENCE),
            owner: owner?,
            sam: sam?,
            entity: business.legal_entity,
            today: BusinessDate::parse(&jiff::Timestamp::now().in_tz(TIME_ZONE)?.date().to_string())?,
            items: catalog::items(),
        })
    }

    fn in_days(&self, days: i64) -> String {
        BusinessDate::from_days(self.today.days() + days).to_string()
    }
}

fn stock_key(sku: &str) -> StockKey {
    StockKey { item: sku.to_owned(), grade: 1, ..StockKey::default() }
}

fn pence(minor: i64) -> Money {
    Money { currency_code: CURRENCY.into(), minor }
}

/// Repeats an attempt that fails until one service has heard from another.
async fn eventually<T>(attempt: impl AsyncFn() -> anyhow::Result<T>) -> anyhow::Result<T> {
    let deadline = Instant::now() + PATIENCE;
    loop {
        match attempt().await {
            Err(_) if Instant::now() < deadline => tokio::time::sleep(Duration::from_millis(200)).await,
            outcome => return outcome,
        }
    }
}

/// Prepares a folder before the launcher opens it. With `is_wanted`, an empty folder is marked for the sample, and an unfinished sample is removed.
pub(crate) fn prepare(folder: &Folder, is_wanted: bool) -> anyhow::Result<()> {
    let (root, marker) = (folder.root(), folder.root().join(UNFINISHED));
    let _lock = folder.lock()?;
    if marker.exists() {
        anyhow::ensure!(is_wanted, "{} holds an unfinished sample: add --sample to begin it again", root.display());
        tell("The sample was not finished, so it begins again.");
        for path in GENERATED.map(|name| root.join(name)) {
            match if path.is_dir() { fs::remove_dir_all(&path) } else { fs::remove_file(&path) } {
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                removed => removed.with_context(|| format!("{} can't be removed", path.display()))?,
            }
        }
    } else if is_wanted && !root.join(sign_in::FILE).exists() {
        for entry in root.read_dir()? {
            let name = entry?.file_name().to_string_lossy().into_owned();
            anyhow::ensure!(
                [LOCK, OVERRIDES, "lost+found"].contains(&name.as_str()) || name.starts_with('.'),
                "the sample needs an empty folder, and {} holds {name}: give another folder with --data",
                root.display()
            );
        }
        fs::File::create(&marker).with_context(|| format!("{} can't be written", marker.display()))?;
    }
    Ok(())
}

/// Sets the sample up if the folder is marked for it, and prints how to sign in. Returns whether the business is a sample.
pub(crate) async fn open(launcher: &Arc<Launcher>) -> anyhow::Result<bool> {
    let folder = launcher.folder();
    let marker = folder.root().join(UNFINISHED);
    let is_new = marker.exists();
    let mut sign_in = if is_new {
        let failure = || format!("the sample can't be set up (logs: {})", folder.root().join("logs").display());
        Box::pin(fill(launcher)).await.with_context(failure)?
    } else if let Some(text) = folder::read(&folder.root().join(sign_in::FILE))? {
        serde_json::from_str(&text).with_context(|| format!("{} is damaged: delete it", sign_in::FILE))?
    } else {
        return Ok(false);
    };
    sign_in.locate(&launcher.snapshot().business);
    folder::write(&folder.root().join(sign_in::FILE), &serde_json::to_string_pretty(&sign_in)?)?;
    if is_new {
        fs::remove_file(&marker)?;
        // A power cut must not bring the marker back once somebody has signed in.
        fs::File::open(folder.root())?.sync_all()?;
    }
    sign_in.print();
    Ok(true)
}

async fn fill(launcher: &Arc<Launcher>) -> anyhow::Result<SignIn> {
    let folder = launcher.folder();
    fs::remove_file(folder.owner_link())?;
    tell("Setting up the sample: company and sites ...");
    company::found(launcher).await?;
    let shop = Shop::connect(launcher)?;
    company::set_terms(&shop).await?;
    let sign_in = sign_in::add_people(&shop).await?;
    tell("Items and prices ...");
    items::publish(&shop).await?;
    items::set_prices(&shop).await?;
    items::request_change(&shop).await?;
    tell("Fourteen months of sales ...");
    history::import(&shop).await?;
    tell("Stock and today's orders ...");
    stock::receive(&shop).await?;
    warehouse::equip(&shop, &trade::in_demand(&shop).sku).await?;
    stock::replenish(&shop).await?;
    suppliers::onboard(&shop).await?;
    suppliers::order(&shop).await?;
    books::enter(&shop).await?;
    trade::take_orders(&shop).await?;
    trade::sell_at_tills(&shop).await?;
    promotions::start(&shop).await?;
    for (certificate, key) in OWNERS.map(|name| paths(&folder.certificates(), name)) {
        fs::remove_file(key)?;
        fs::remove_file(certificate)?;
    }
    Ok(sign_in)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_unfinished_sample_is_ever_removed() {
        let dir = tempfile::tempdir().unwrap();
        let folder = Folder::new(dir.path()).unwrap();
        folder::write(&folder.state(), "a real business").unwrap();
        assert!(prepare(&folder, true).unwrap_err().to_string().contains("needs an empty folder"));
        prepare(&folder, false).unwrap();
        fs::remove_file(folder.state()).unwrap();

        prepare(&folder, true).unwrap();
        let own_settings = folder.overrides().join("desk.toml");
        for file in [&folder.state(), &folder.data("desk").join("desk.sqlite"), &own_settings] {
            folder::write(file, "").unwrap();
        }
        assert!(prepare(&folder, false).unwrap_err().to_string().contains("unfinished sample"));
        assert!(folder.state().exists());
        prepare(&folder, true).unwrap();
        assert!(!folder.state().exists() && !folder.data("desk").exists() && own_settings.exists());
    }
}

//! Adds sites. A registration can't be undone, so a request is checked whole and stored first; one task then finishes it, also after a crash.
//!
//! ```text
//!   request ──▶ admit ──▶ Business::new_sites ──▶ register each ──▶ hours and terms ──▶ one change starts all ──▶ Business::sites
//! ```
//!
//! Must not know: processes and settings files.

mod admit;
pub(crate) mod companies;
pub(crate) mod relocate;

use std::sync::Arc;
use std::time::Duration;

use kit::web::service_client::{is_down, refusal};
use stockmesh_office_proto::v1::{AddBusinessSitesRequest, SiteUpdate};
use stockmesh_types::{Backoff, Reason, Reject};
use tokio::sync::{Notify, watch};

use crate::business::{Business, NewSite};
use crate::launcher::{Launcher, fault};
use crate::{network, page_ports, tell, wire};

const MAX_SITES: usize = 1_000;
const RETRY: Backoff = Backoff::doubling(1_000, 300_000);

/// The outcome of the attempts since the last request.
#[derive(Clone, Default)]
struct Outcome {
    /// Definite refusals, for people.
    refusals: Vec<String>,
    /// Cause for which the last attempt failed; it is repeated.
    failure: Option<String>,
}

/// The task that adds sites.
pub(crate) struct SiteAdder {
    launcher: Arc<Launcher>,
    requested: Notify,
    /// Changes at the end of each attempt.
    outcome: watch::Sender<Outcome>,
}

impl SiteAdder {
    /// Goes on with the sites that an earlier run left unfinished.
    pub(crate) fn start(launcher: &Arc<Launcher>) -> Arc<Self> {
        let outcome = watch::Sender::new(Outcome::default());
        let adder = Arc::new(Self { launcher: Arc::clone(launcher), requested: Notify::new(), outcome });
        tokio::spawn(Arc::clone(&adder).run());
        adder
    }

    pub(crate) fn problems(&self) -> Vec<String> {
        let Outcome { refusals, failure } = self.outcome.borrow().clone();
        refusals.into_iter().chain(failure).collect()
    }

    /// Stores the sites, unless any is refused. Returns the refusals with their positions.
    pub(crate) async fn request(&self, request: AddBusinessSitesRequest) -> Result<Vec<(usize, Reject)>, Reject> {
        if !(1..=MAX_SITES).contains(&request.sites.len()) {
            return Err(Reject::new(Reason::InvalidValue, format!("add 1 to {MAX_SITES} sites at once")).field("sites"));
        }
        let mut change = self.launcher.change().await;
        if change.business.currency.is_empty() || change.business.time_zone.is_empty() {
            let message = "choose the business's currency and time zone before you add a site";
            return Err(Reject::new(Reason::MissingField, message));
        }
        let registered =
            network::registered(&self.launcher, &change.business).await.map_err(|status| refusal(&status))?;
        let known = change.business.new_sites.len();
        let admitted =
            request.sites.into_iter().map(|entered| admit::admit(&mut change.business, &registered, entered));
        let refusals: Vec<_> = admitted.enumerate().filter_map(|(at, outcome)| Some((at, outcome.err()?))).collect();
        if !refusals.is_empty() || request.validate_only || change.business.new_sites.len() == known {
            return Ok(refusals);
        }
        // The services check their settings as they will be.
        let intended = change.business.clone();
        open(&mut change.business, |_| true)?;
        change.check().await?;
        change.business = intended;
        change.record()?;
        self.outcome.send_replace(Outcome::default());
        self.requested.notify_one();
        Ok(Vec::new())
    }

    /// Waits until a requested site is in the business. The desk may still have to restart for it.
    pub(crate) async fn added(&self, node: &str) -> Result<(), Reject> {
        let mut outcome = self.outcome.subscribe();
        loop {
            let business = self.launcher.snapshot().business;
            if business.sites.iter().any(|site| site.id == node) {
                return Ok(());
            }
            let problems = self.problems().join("; ");
            if business.new_sites.iter().all(|new| new.site.id != node) {
                return Err(Reject::new(Reason::InvalidValue, problems));
            }
            if self.outcome.borrow().failure.is_some() || outcome.changed().await.is_err() {
                return Err(Reject::new(Reason::NoAnswer, problems));
            }
        }
    }

    async fn run(self: Arc<Self>) {
        let mut failures = 0;
        loop {
            let failure = self.finish().await.err().map(|reject| format!("Not finished yet: {}", reject.message));
            self.outcome.send_modify(|outcome| outcome.failure.clone_from(&failure));
            let Some(failure) = failure else {
                failures = 0;
                self.requested.notified().await;
                continue;
            };
            let delay = Duration::from_millis(RETRY.delay_ms(failures).unsigned_abs());
            tell(format!("Adding sites goes on in {delay:?}. {failure}"));
            failures += 1;
            let _ = tokio::time::timeout(delay, self.requested.notified()).await;
        }
    }

    /// Passes on a failure that may end. A definite refusal is noted, and gives `false`.
    fn is_done(&self, outcome: Result<(), tonic::Status>, what: String) -> Result<bool, Reject> {
        let Err(status) = outcome else { return Ok(true) };
        let reject = refusal(&status);
        if is_down(&reject) {
            return Err(reject);
        }
        let problem = format!("{what}: {}", reject.message);
        tell(&problem);
        // Waiters look again only when the attempt has ended.
        self.outcome.send_if_modified(|outcome| {
            outcome.refusals.push(problem);
            false
        });
        Ok(false)
    }

    /// One attempt at all new sites. Each step may be repeated.
    async fn finish(&self) -> Result<(), Reject> {
        let (launcher, mut ready) = (&self.launcher, Vec::new());
        // A change in progress may be restarting the services.
        let business = launcher.change().await.business;
        for new in &business.new_sites {
            if !new.is_registered {
                let node = network::register_node(
                    launcher,
                    &business,
                    &new.site,
                    wire::place(&new.site.address, new.point_e7),
                )
                .await;
                let is_registered = self.is_done(node, format!("{} was not added", new.site.name))?;
                if is_registered {
                    let rest = network::name_and_range(launcher, &business, &new.site, &new.terms.time_zone).await;
                    self.is_done(rest, format!("{} was added, but needs a look", new.site.name))?;
                }
                let mut change = launcher.change().await;
                change.business.new_sites.retain_mut(|other| {
                    other.is_registered |= other.site.id == new.site.id;
                    is_registered || other.site.id != new.site.id
                });
                change.record()?;
                if !is_registered {
                    continue;
                }
            }
            ready.push(new);
        }
        if ready.is_empty() {
            return Ok(());
        }
        let update = async |sites: &[&NewSite]| {
            let updates: Vec<SiteUpdate> = sites.iter().filter_map(|new| admit::first_update(new)).collect();
            if updates.is_empty() { Ok(()) } else { network::update_sites(launcher, &business, updates).await }
        };
        // One change of the network data, unless a site's terms are refused.
        if update(&ready).await.is_err() {
            for new in &ready {
                self.is_done(
                    update(&[*new]).await,
                    format!("{} was added without its hours and terms", new.site.name),
                )?;
            }
        }
        let mut change = launcher.change().await;
        open(&mut change.business, |new| new.is_registered)?;
        change.commit().await?;
        // An answer comes before the desk restarts. If that fails, the change is undone, and the sites are new again.
        self.outcome.send_modify(|outcome| outcome.failure = None);
        let is_undone = launcher.change().await.business.new_sites.iter().any(|new| new.is_registered);
        if is_undone { Err(Reject::new(Reason::NoAnswer, launcher.snapshot().undone)) } else { Ok(()) }
    }
}

/// Moves some new sites into the business, with their ports.
fn open(business: &mut Business, is_chosen: impl Fn(&NewSite) -> bool) -> Result<(), Reject> {
    let chosen: Vec<NewSite> = business.new_sites.extract_if(.., |new| is_chosen(new)).collect();
    for NewSite { mut site, is_remote, .. } in chosen {
        if !is_remote {
            site.placement = page_ports::place_site(business).map_err(|error| fault(&error))?;
        }
        business.sites.push(site);
    }
    Ok(())
}

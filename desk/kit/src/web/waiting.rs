//! Counts in the navigation: the work that waits at each destination, cached by person.
//!
//! Counts are renewed in the background when their owner opens a page, so no page depends on the service behind a count.
//! Must not know: the meaning of a count.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use maud::{ToHtml, html};
use stockmesh_service::clock::now_ms;
use stockmesh_types::Reject;

use super::request::Visitor;
use super::service_client::soon;
use super::texts;

/// Age at which counts are renewed.
const FRESH_MS: i64 = 10_000;
/// Age at which counts are dropped.
const KEPT_MS: i64 = 120_000;
/// Longest wait of a page for new counts. It suffices for those from the desk's own file; slower ones show on the next page.
const GRACE: Duration = Duration::from_millis(25);
/// Larger counts are shown as `999+`, so a source may stop counting there.
pub const MAX_WAITING: i64 = 999;

/// A count that is being made. It runs only when it is awaited.
pub type Counting<'a> = BoxFuture<'a, Result<Waiting, Reject>>;

/// The work that waits at a destination.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Waiting {
    /// Records that wait; never a total of all records.
    pub count: i64,
    /// Late ones. If there are any, they are shown in place of `count`.
    pub late: i64,
    /// Words after `count` for screen readers, such as `to approve`.
    pub label: &'static str,
}

impl ToHtml for Waiting {
    fn append_html_to(&self, output: &mut maud::Output) {
        let shown = |count: i64| if count > MAX_WAITING { format!("{MAX_WAITING}+") } else { count.to_string() };
        output.push(html! {
            @if self.late > 0 { " " span.count.stop { (shown(self.late)) " " (texts::LATE) } }
            @else if self.count > 0 { " " span.count { (shown(self.count)) span.unseen { " " (self.label) } } }
        });
    }
}

#[derive(Default)]
struct PersonCounts {
    asked_ms: i64,
    is_outdated: bool,
    by_path: BTreeMap<&'static str, Waiting>,
}

/// Counts by person and roles.
#[derive(Default)]
pub(crate) struct WaitingCache(Mutex<BTreeMap<String, PersonCounts>>);

impl WaitingCache {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, PersonCounts>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the caller is to renew a person's counts now.
    fn claim(&self, person: &str, now_ms: i64) -> bool {
        let mut all = self.lock();
        if all.get(person).is_some_and(|own| !own.is_outdated && (0..FRESH_MS).contains(&(now_ms - own.asked_ms))) {
            return false;
        }
        all.retain(|_, counts| now_ms - counts.asked_ms < KEPT_MS);
        let own = all.entry(person.to_owned()).or_default();
        (own.asked_ms, own.is_outdated) = (now_ms, false);
        true
    }

    fn change(&self, person: &str, change: impl FnOnce(&mut PersonCounts)) {
        if let Some(own) = self.lock().get_mut(person) {
            change(own);
        }
    }
}

impl Visitor {
    /// Other roles see other counts.
    fn counts_key(&self) -> String {
        format!("{} {:?}", self.credentials.caller.principal(), self.credentials.roles)
    }

    pub(super) fn counts(&self) -> BTreeMap<&'static str, Waiting> {
        self.desk.waiting.lock().get(&self.counts_key()).map(|own| own.by_path.clone()).unwrap_or_default()
    }

    /// Makes the next page count again, because the visitor has changed something.
    pub(super) fn outdate_counts(&self) {
        self.desk.waiting.change(&self.counts_key(), |own| own.is_outdated = true);
    }

    pub(super) async fn renew_counts(&self) {
        if self.desk.waiting.claim(&self.counts_key(), now_ms()) {
            // The task goes on after a timeout.
            let _ = tokio::time::timeout(GRACE, tokio::spawn(count_all(self.clone()))).await;
        }
    }
}

async fn count_all(visitor: Visitor) {
    let mut running = Vec::new();
    for capability in visitor.desk.config.capabilities {
        for destination in capability.destinations() {
            if visitor.client().may(destination.method)
                && let Some(counting) = capability.waiting(&visitor, destination.path)
            {
                running.push(keep(&visitor, destination.path, counting));
            }
        }
    }
    join_all(running).await;
}

/// A count that can't be made is not shown.
async fn keep(visitor: &Visitor, path: &'static str, counting: Counting<'_>) {
    let counted = soon(counting).await;
    visitor.desk.waiting.change(&visitor.counts_key(), |own| match counted {
        Ok(waiting) => _ = own.by_path.insert(path, waiting),
        Err(_) => _ = own.by_path.remove(path),
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    const THREE: Waiting = Waiting { count: 3, late: 0, label: "to approve" };

    #[test]
    fn counts_are_renewed_once_when_old_or_outdated_and_dropped_when_very_old() {
        let cache = WaitingCache::default();
        assert_eq!(
            [cache.claim("ann", 0), cache.claim("ann", FRESH_MS - 1), cache.claim("bob", 1)],
            [true, false, true]
        );
        cache.change("ann", |own| (own.is_outdated, own.by_path) = (true, BTreeMap::from([("/today", THREE)])));
        assert_eq!(
            [cache.claim("ann", 2), cache.claim("ann", 3), cache.claim("ann", FRESH_MS + 2)],
            [true, false, true]
        );
        assert_eq!(cache.lock()["ann"].by_path.len(), 1, "the old count stays while the new one is made");
        assert!(cache.claim("ann", 2 * KEPT_MS));
        assert!(cache.lock()["ann"].by_path.is_empty());
        assert!(!cache.lock().contains_key("bob"));
    }

    #[test]
    fn only_late_work_is_red_and_no_work_shows_nothing() {
        let shown = |count, late| Waiting { count, late, ..THREE }.to_html().into_string();
        assert_eq!(shown(0, 0), "");
        assert!(shown(1_000, 0).contains("\"count\">999+<"), "{}", shown(1_000, 0));
        assert!(shown(9, 2).contains("\"count stop\">2 late<"), "{}", shown(9, 2));
    }
}

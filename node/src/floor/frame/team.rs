//! The people who work on each job. An open page reports its job every few seconds, and learns the others' jobs and whether the site's state changed.
//!
//! This is kept in memory alone: pages report again after a restart, and the node's own methods still refuse a unit too many.
//!
//! Must not know: the content of jobs.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Arc, Mutex, PoisonError};

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use serde::Serialize;
use serde_json::json;
use stockmesh_service::clock::now_ms;
use stockmesh_types::NodeId;

use crate::engine::handhelds::last_step;
use crate::floor::people::Person;
use crate::floor::picking::job::put_backs;
use crate::floor::steps::Form;
use crate::floor::{Floor, handheld, json_answer};
use crate::warehouse::batches;
use crate::writer::View;

/// A silent handheld keeps its jobs this long: it may be in a corner without Wi-Fi.
const KEPT_MS: i64 = 10 * 60_000;
/// Time for the page of a job to open after a scan has chosen it.
const RESERVED_MS: i64 = 5_000;
/// Most claims at one site.
const MOST_CLAIMS: usize = 5_000;
/// Most jobs in one report. A walk reports each of its orders.
const MOST_JOBS: usize = 200;
/// Longest address of a job, bytes.
const LONGEST_URL: usize = 256;

#[derive(Clone, Debug)]
struct Claim {
    handheld: String,
    person: String,
    seen_ms: i64,
    /// Until then it stands even if the page before still reports.
    reserved_ms: i64,
}

/// A handheld's report.
struct Report<'a> {
    claim: Claim,
    jobs: Vec<&'a str>,
    takes_over: bool,
    /// All its steps are sent, so it gives up its other jobs.
    leaves: bool,
}

/// The other people on a job.
#[derive(Debug, PartialEq, Eq, Serialize)]
struct Others {
    names: Vec<String>,
    /// The first of them owns the job.
    owned: bool,
}

/// Claims by the address of their job, the owner's first.
type Claims = BTreeMap<String, Vec<Claim>>;

/// The claims of each site.
#[derive(Debug, Default)]
pub struct Team(Mutex<BTreeMap<NodeId, Claims>>);

impl Team {
    fn report(&self, node: &NodeId, report: Report<'_>) -> BTreeMap<String, Others> {
        let Report { claim, jobs, takes_over, leaves } = report;
        let mut sites = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let all = sites.entry(node.clone()).or_default();
        let is_own = |other: &Claim| other.handheld == claim.handheld;
        all.retain(|job, claims| {
            let ends = |other: &Claim| {
                is_own(other) && leaves && other.reserved_ms <= claim.seen_ms && !jobs.contains(&job.as_str())
            };
            claims.retain(|other| claim.seen_ms - other.seen_ms < KEPT_MS && !ends(other));
            !claims.is_empty()
        });
        let has_room = all.values().map(Vec::len).sum::<usize>() < MOST_CLAIMS;
        for job in jobs {
            let claims = all.entry(job.to_owned()).or_default();
            let place = claims.iter().position(is_own);
            claims.retain(|other| !is_own(other));
            if has_room || place.is_some() {
                claims.insert(if takes_over { 0 } else { place.unwrap_or(claims.len()) }, claim.clone());
            }
        }
        let others = |(job, claims): (&String, &Vec<Claim>)| {
            let names: Vec<_> = claims.iter().filter(|one| !is_own(one)).map(|one| one.person.clone()).collect();
            (!names.is_empty()).then(|| (job.clone(), Others { names, owned: !is_own(&claims[0]) }))
        };
        all.iter().filter_map(others).collect()
    }

    /// Gives a handheld the first of these jobs that nobody else has, in one step, so that two scans never get the same one.
    #[must_use]
    pub fn claim_first(
        &self,
        node: &NodeId,
        (handheld, person): (&str, &str),
        jobs: Vec<String>,
        now_ms: i64,
    ) -> Option<String> {
        let mut sites = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let all = sites.entry(node.clone()).or_default();
        let is_other = |claim: &Claim| claim.handheld != handheld && now_ms - claim.seen_ms < KEPT_MS;
        let job = jobs.into_iter().find(|job| !all.get(job).is_some_and(|claims| claims.iter().any(is_other)))?;
        let (handheld, person) = (handheld.to_owned(), person.to_owned());
        all.insert(job.clone(), vec![Claim { handheld, person, seen_ms: now_ms, reserved_ms: now_ms + RESERVED_MS }]);
        Some(job)
    }

    /// The owner of each job at a site.
    #[must_use]
    pub fn owners(&self, node: &NodeId, now_ms: i64) -> BTreeMap<String, String> {
        let sites = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let owner =
            |claims: &[Claim]| Some(claims.iter().find(|claim| now_ms - claim.seen_ms < KEPT_MS)?.person.clone());
        sites.get(node).into_iter().flatten().filter_map(|(job, claims)| Some((job.clone(), owner(claims)?))).collect()
    }

    /// Names of the people on a job, without the user of `handheld`.
    #[must_use]
    pub fn others(&self, node: &NodeId, job: &str, handheld: &str) -> Vec<String> {
        let claim = Claim { handheld: handheld.to_owned(), person: String::new(), seen_ms: now_ms(), reserved_ms: 0 };
        let mut all = self.report(node, Report { claim, jobs: Vec::new(), takes_over: false, leaves: false });
        all.remove(job).map(|others| others.names).unwrap_or_default()
    }
}

/// Takes a page's report. `jobs` are addresses, separated by spaces.
pub async fn report(State(floor): State<Arc<Floor>>, person: Person, headers: HeaderMap, form: Form) -> Response {
    let handheld = handheld(&headers);
    let (name, has_jobs) = (handheld.clone(), !form.get("jobs").is_empty());
    let look = move |view: &View<'_>| {
        let put_back = if has_jobs { put_backs(view, &name) } else { Vec::new() };
        // A batch changes hands without an entry in the feed.
        let mut batches = DefaultHasher::new();
        for batch in batches::stored(view.archive) {
            (batch.number, batch.picker, batch.slots.len()).hash(&mut batches);
        }
        Ok((view.head.seq, last_step(view.archive, &name), put_back, batches.finish().to_string()))
    };
    let Ok((position, taken, put_back, batches)) = floor.look(&person, "NodeService/ListTasks", look).await else {
        return StatusCode::CONFLICT.into_response();
    };
    let report = Report {
        claim: Claim { handheld, person: person.name().to_owned(), seen_ms: now_ms(), reserved_ms: 0 },
        jobs: form.get("jobs").split_whitespace().filter(|job| job.len() <= LONGEST_URL).take(MOST_JOBS).collect(),
        takes_over: form.get("take") == "true",
        leaves: form.get("leave") == "true",
    };
    let jobs = floor.team.report(&person.node, report);
    json_answer(
        &json!({ "jobs": jobs, "position": position, "taken": taken, "put_back": put_back, "batches": batches }),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packers_who_scan_the_same_item_get_different_orders() {
        let (team, node) = (Team::default(), NodeId::new("dc-1").unwrap());
        let scan = |name| team.claim_first(&node, (name, name), vec!["/a".to_owned(), "/b".to_owned()], 0);
        assert_eq!(scan("ann").as_deref(), Some("/a"));
        let claim = Claim { handheld: "ann".to_owned(), person: "ann".to_owned(), seen_ms: 1, reserved_ms: 0 };
        team.report(&node, Report { claim, jobs: Vec::new(), takes_over: false, leaves: true });
        assert_eq!([scan("bob"), scan("cem"), scan("ann")], [Some("/b".to_owned()), None, Some("/a".to_owned())]);
    }

    #[test]
    fn the_first_person_owns_a_job_until_they_leave_fall_silent_or_lose_it() {
        let (team, node) = (Team::default(), NodeId::new("store-1").unwrap());
        for (case, name, job, takes_over, leaves, seen_ms, owner) in [
            ("first", "ann", "/a", false, true, 0, None),
            ("second", "bob", "/a", false, true, 0, Some("ann")),
            ("takes over", "bob", "/a", true, true, 0, None),
            ("has lost it", "ann", "/a", false, true, 0, Some("bob")),
            ("goes on with unsent steps", "bob", "/b", false, false, 0, None),
            ("waits for them", "ann", "/a", false, true, 0, Some("bob")),
            ("has sent them", "bob", "/b", false, true, 0, Some("ann")),
            ("after a silence", "bob", "/a", false, true, KEPT_MS, None),
        ] {
            let claim = Claim { handheld: name.to_owned(), person: name.to_owned(), seen_ms, reserved_ms: 0 };
            let all = team.report(&node, Report { claim, jobs: vec![job], takes_over, leaves });
            assert_eq!(all.get("/a").filter(|job| job.owned).map(|job| job.names[0].as_str()), owner, "{case}");
        }
    }
}

//! Routing: the pages that edit the coordinator's network data, as a draft that is published.
//!
//! ```text
//!   forms ──▶ draft ──▶ merge with changes from elsewhere ──▶ review ──▶ SetNetworkData ──▶ versions
//! ```
//!
//! Must not know: how the coordinator chooses sites; orders.

pub(crate) mod changes;
pub(crate) mod draft;
pub(crate) mod entries;
mod merge;
pub(crate) mod pages;
pub(crate) mod review;
pub(crate) mod terms;
#[cfg(test)]
mod tests;
pub(crate) mod words;

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use kit::jobs::Task;
use kit::web::Icon;
use kit::web::page::Destination;
use kit::{Capability, Desk};

pub struct Routing;

/// Anyone who may call this method may read the data in force, and its history.
pub(crate) const READ: &str = "stockmesh.coordinator.v1.NetworkDataService/GetNetworkData";
/// Anyone who may call this method may see and edit the draft.
pub(crate) const SET: &str = "stockmesh.coordinator.v1.NetworkDataService/SetNetworkData";
pub(crate) const RULES: &str = "/routing";
const RULE: &str = "/routing/rule";
const SITES: &str = "/routing/sites";
pub(crate) const TERMS: &str = "/routing/sites/edit";
const GROUPS: &str = "/routing/groups";
const GROUP: &str = "/routing/groups/edit";
const KEPT: &str = "/routing/kept";
const KEEP: &str = "/routing/kept/edit";
const DRAFT: &str = "/routing/draft";
const HISTORY: &str = "/routing/history";
pub(crate) const CARRIERS: &str = "/carriers";
pub(crate) const SERVICE: &str = "/carriers/service";
pub(crate) const ZONE: &str = "/carriers/zone";
const POLL: Duration = Duration::from_secs(2);

impl Capability for Routing {
    fn name(&self) -> &'static str {
        "routing"
    }

    fn migrations(&self) -> &'static [&'static str] {
        draft::MIGRATIONS
    }

    fn fills_itself(&self) -> bool {
        true
    }

    fn jobs(&self, desk: &Arc<Desk>) -> Vec<Task> {
        vec![Task::periodic("routing versions", POLL, Arc::clone(desk), |desk| Box::pin(draft::follow(desk)))]
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        pages::routes(desk)
    }

    fn destinations(&self) -> &'static [Destination] {
        &[Destination {
            path: RULES,
            title: "Routing",
            icon: Icon::ROUTING,
            group: "Fulfilment",
            method: SET,
            rank: 27,
        }]
    }
}

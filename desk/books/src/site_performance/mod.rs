//! Site figures for the people responsible for each site: finance's metrics by site, each with its definition and its trend.
//!
//! Managers see their own sites, beside the figures for all sites. Finance enforces that access.
//! Must not know: how a metric is computed.

mod pages;
mod rows;
mod texts;

use std::sync::Arc;

use axum::Router;
use kit::web::Icon;
use kit::web::page::Destination;
use kit::{Capability, Desk};

pub struct Figures;

/// Anyone who may call this method may see the page.
pub(crate) const SHOW: &str = "stockmesh.finance.v1.MetricService/GetMetrics";

impl Capability for Figures {
    fn name(&self) -> &'static str {
        "figures"
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        pages::routes(desk)
    }

    fn destinations(&self) -> &'static [Destination] {
        &[Destination {
            path: "/sites",
            title: texts::TITLE,
            icon: Icon::PERFORMANCE,
            group: "Reports",
            method: SHOW,
            rank: 51,
        }]
    }
}

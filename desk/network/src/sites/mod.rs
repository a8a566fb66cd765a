//! The pages of the sites, and changes of many at once: details, hours, group, dispatch, capacity, pauses and closures.
//!
//! The desk keeps details and hours; the coordinator keeps places, closures and terms. Must not know: how a site is added.

mod closing;
mod closures;
mod forms;
mod list;
mod selected;
pub mod sheet;
mod show;
#[cfg(test)]
mod tests;
mod texts;
pub mod update;
pub(crate) mod week;

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use kit::web::Icon;
use kit::web::page::Destination;
use kit::web::request::encoded;
use kit::{Capability, Desk};
use stockmesh_office_proto::v1::site_update_service_server::SiteUpdateServiceServer;
use tonic::service::RoutesBuilder;

pub struct SitePages;

pub const ADDRESS: &str = "/settings/sites";
/// The form for the terms of some sites.
const TERMS: &str = "/settings/sites/selected/terms";
/// The forms that pause or close some sites.
const CLOSE: &str = "/settings/sites/selected/close";
/// Anyone who may call this method may see the pages.
pub const SHOW: &str = "stockmesh.office.v1.SiteDirectoryService/GetSite";
const UPDATE: &str = "stockmesh.office.v1.SiteUpdateService/UpdateSites";
const UPDATE_NODES: &str = "stockmesh.coordinator.v1.NetworkService/UpdateNodes";

fn site_address(node: &str) -> String {
    format!("{ADDRESS}/{}", encoded(node))
}

impl Capability for SitePages {
    fn name(&self) -> &'static str {
        "site-pages"
    }

    fn fills_itself(&self) -> bool {
        true
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(SiteUpdateServiceServer::new(update::Handlers(desk.into())));
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new()
            .route(ADDRESS, get(list::show).post(list::act))
            .route(TERMS, get(selected::show).post(selected::save))
            .route(CLOSE, get(closing::show).post(closing::save))
            .route("/settings/sites/{id}", get(show::show))
            .route("/settings/sites/{id}/edit", get(forms::edit_details).post(forms::save_details))
            .route("/settings/sites/{id}/hours", get(forms::edit_hours).post(forms::save_hours))
            .route("/settings/sites/{id}/place", get(forms::edit_place).post(forms::save_place))
            .with_state(Arc::clone(desk))
    }

    fn purpose(&self, path: &str) -> Option<&'static str> {
        (path == ADDRESS).then_some("Stores and warehouses, with addresses, hours, capacity and closures")
    }

    fn destinations(&self) -> &'static [Destination] {
        &[Destination {
            path: ADDRESS,
            title: texts::SITES,
            icon: Icon::SITES,
            group: "Settings",
            method: SHOW,
            rank: 80,
        }]
    }
}

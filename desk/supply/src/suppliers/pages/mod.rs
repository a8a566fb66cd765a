//! Pages of suppliers: the list, one supplier, its form, its items and its performance.
//!
//! They join suppliers with bank accounts, purchase orders and bills, and store nothing.

mod actions;
mod form;
mod item_form;
mod items;
mod list;
mod performance;
mod show;

use std::sync::Arc;

use axum::Router;
use axum::routing::{get, post};
use desk_catalog::items::pages::ItemSupplySlot;
use desk_catalog::promotions::SupplierCost;
use kit::StartError;
use kit::TypeMap;
use kit::config::Config;
use kit::web::page::Destination;
use kit::web::request::{Visitor, address};
use kit::web::{Counting, Icon, Search, Tone, badge, tabs};
use kit::web::{Filling, Slot};
use kit::{Capability, Desk};
use maud::Html;
use stockmesh_office_proto::v1::supplier_performance_service_server::SupplierPerformanceServiceServer;
use stockmesh_office_proto::v1::{Supplier, SupplierState};
use stockmesh_types::Reject;
use tonic::service::RoutesBuilder;

use crate::suppliers::{self, DECIDE, READ};

const ADDRESS: &str = "/suppliers";
const TITLE: &str = "Suppliers";
/// The methods that create, block, merge and withdraw have the same callers.
const EDIT: &str = "stockmesh.office.v1.SupplierService/UpdateSupplier";

pub struct SupplierPages;

impl Capability for SupplierPages {
    fn name(&self) -> &'static str {
        "supplier_pages"
    }

    fn open(&self, _: &Config, resources: &mut TypeMap) -> Result<(), StartError> {
        resources.insert(SupplierCost(items::unit_cost));
        Ok(())
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(SupplierPerformanceServiceServer::new(performance::Handlers(desk.into())));
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new()
            .route(ADDRESS, get(list::show))
            .route("/suppliers/show", get(show::show))
            .route(actions::ADDRESS, post(actions::act))
            .route(form::NEW, get(form::show).post(form::save))
            .route(form::ADDRESS, get(form::show).post(form::save))
            .route(items::ADDRESS, get(items::show).post(items::bulk))
            .route(item_form::ADDRESS, get(item_form::show).post(item_form::save))
            .route(performance::ADDRESS, get(performance::show))
            .with_state(Arc::clone(desk))
    }

    fn destinations(&self) -> &'static [Destination] {
        &[Destination {
            path: ADDRESS,
            title: TITLE,
            icon: Icon::SUPPLIERS,
            group: "Purchasing",
            method: READ,
            rank: 47,
        }]
    }

    fn waiting<'a>(&self, visitor: &'a Visitor, path: &str) -> Option<Counting<'a>> {
        (path == ADDRESS && visitor.client().may(DECIDE)).then(|| Box::pin(list::waiting(visitor)) as Counting<'a>)
    }

    fn search<'a>(&self, visitor: &'a Visitor, text: &'a str) -> Option<Search<'a>> {
        let hits = Box::pin(list::hits(&visitor.desk, text.to_owned()));
        visitor.client().may(READ).then(|| Search { group: TITLE, all: address(ADDRESS, &[("q", text)]), hits })
    }

    fn fill<'a>(&self, visitor: &'a Visitor, slot: &'a Slot) -> Option<Filling<'a>> {
        Some(Box::pin(items::card_of_items(visitor, slot.downcast_ref::<ItemSupplySlot>()?.skus.clone())))
    }
}

/// The supplier that the address names.
async fn load(visitor: &Visitor) -> Result<Supplier, Reject> {
    let id = visitor.query.get("id").to_owned();
    visitor.desk.readers.read(move |connection| suppliers::existing(connection, &id)).await
}

/// Address of one of a supplier's pages.
fn link(path: &str, supplier: &Supplier) -> String {
    address(path, &[("id", &supplier.supplier_id)])
}

fn status(supplier: &Supplier) -> (Tone, &'static str) {
    match supplier.state() {
        SupplierState::Active => (Tone::Fine, "Active"),
        SupplierState::Pending => (Tone::Care, "Waiting for approval"),
        SupplierState::Blocked => (Tone::Stop, "Blocked"),
        SupplierState::Merged => (Tone::Neutral, "Merged"),
        SupplierState::Unapproved | SupplierState::Unspecified => (Tone::Neutral, "Not approved"),
    }
}

fn status_badge(supplier: &Supplier) -> Html {
    let (tone, text) = status(supplier);
    badge(tone, text)
}

fn supplier_tabs(supplier: &Supplier, current: usize) -> Html {
    let overview = suppliers::address(&supplier.supplier_id);
    tabs("Supplier", &[(overview, "Overview"), (link(items::ADDRESS, supplier), "Items and prices")], current)
}

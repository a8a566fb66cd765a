//! Pages of customers: the list, one customer with their orders, returns and credit, and the forms that change, merge and erase them.
//!
//! They join the other capabilities, and store nothing.
//! Must not know: tables.

pub mod credit;
mod download;
mod edit;
pub(crate) mod fields;
mod list;
mod remove;
mod show;
pub mod texts;

use std::sync::Arc;

use axum::Router;
use axum::routing::{get, post};
use kit::web::Icon;
use kit::web::page::Destination;
use kit::web::request::encoded;
use kit::{Capability, Desk};
use stockmesh_office_proto::v1::customer_list_service_server::CustomerListServiceServer;
use tonic::service::RoutesBuilder;

pub use list::find;

const FIND: &str = "stockmesh.desk.v1.CustomerService/FindCustomers";
const SET: &str = "stockmesh.desk.v1.CustomerService/SetCustomer";
const SET_GROUP: &str = "stockmesh.desk.v1.CustomerService/SetCustomerGroup";
const MERGE: &str = "stockmesh.desk.v1.CustomerService/MergeCustomers";
const ERASE: &str = "stockmesh.desk.v1.CustomerService/EraseCustomer";
/// Anyone who may call this method may enter orders.
pub(crate) const PLACE: &str = "stockmesh.desk.v1.CustomerService/PlaceOrderForCustomer";

pub struct CustomerPages;

pub(crate) fn customer_address(id: &str) -> String {
    format!("/customers/{}", encoded(id))
}

impl Capability for CustomerPages {
    fn name(&self) -> &'static str {
        "customer_pages"
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(CustomerListServiceServer::new(list::Handlers(desk.into())));
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new()
            .route("/customers", get(list::show))
            .route("/customers/new", get(edit::new).post(edit::create))
            .route("/guests", get(remove::guest).post(remove::erase_guest))
            .route("/guests/download", post(download::download_guest))
            .route("/customers/{id}", get(show::show))
            .route("/customers/{id}/edit", get(edit::edit).post(edit::save))
            .route("/customers/{id}/download", post(download::download))
            .route("/customers/{id}/group", post(edit::save_group))
            .route("/customers/{id}/merge", get(remove::preview_merge).post(remove::merge))
            .route("/customers/{id}/erase", get(remove::preview_erasure).post(remove::erase))
            .with_state(Arc::clone(desk))
    }

    fn destinations(&self) -> &'static [Destination] {
        &[Destination {
            path: "/customers",
            title: texts::CUSTOMERS,
            icon: Icon::CUSTOMERS,
            group: "Sales",
            method: FIND,
            rank: 22,
        }]
    }
}

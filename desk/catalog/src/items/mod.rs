//! The item master: products with variants, categories and pictures.
//!
//! ```text
//!   submit ── plan ──▶ staged rows ── approvals, from its time ──▶ publish: coordinator first, then the products ──▶ changed_since
//!   the coordinator's other changes ──▶ catalog ──▶ merge ───────────────────────────────────────┘
//! ```
//!
//! Only `publish` writes products, one step at a time. Functions that take a connection check no roles.
//! Must not know: prices, orders or channels; of stock, only whether an item has any.

pub mod catalog;
mod categories;
mod category_sync;
mod changes;
mod grpc;
mod history;
mod merge;
pub mod pages;
mod pictures;
mod plan;
mod products;
mod publish;
mod range;
mod submit;
mod tables;
mod tax_classes;
#[cfg(test)]
mod tests;
mod thumbnails;

use std::sync::Arc;

use kit::approvals::Source;
use kit::config::{Config, Section};
use kit::fleet::cleanup_task;
use kit::jobs::Task;
use kit::keys::Keys;
use kit::store::Connection;
use kit::web::service_client::ServiceClient;
use kit::{Capability, Desk, StartError};
use serde::Deserialize;
use stockmesh_desk_core::items::Owner;
use stockmesh_office_proto::v1::product_service_server::ProductServiceServer;
use stockmesh_service::MAX_MESSAGE_BYTES;
use stockmesh_service::principal::Credentials;
use tonic::service::RoutesBuilder;

pub use categories::{attributes_of, categories, set_category};
pub use changes::{ChangeFilter, change, change_address, changes, decide, may_approve, outcomes};
pub(crate) use history::history;
pub use pictures::{MAX_PICTURE_BYTES, add_picture, picture};
pub use products::{
    PRODUCT_INDEX, bundles_with, changed_since, codes_ending_in, counts, item_of_barcode, last_changed, list, parts,
    product, product_id_of, variant,
};
pub use publish::catch_up;
pub use submit::submit;
pub use submit::{propose, submit_with_author};
pub use tax_classes::{tax_classes, tax_country, tax_table};
pub use thumbnails::thumbnail;
pub use thumbnails::{check_picture, shrink, store_thumbnail, thumbnail_by_hash, thumbnail_hash};

/// The method whose callers see products.
pub const SHOW: &str = "stockmesh.office.v1.ProductService/ListProducts";
/// The method whose callers see changes.
pub(crate) const SHOW_CHANGES: &str = "stockmesh.office.v1.ProductService/GetProductChange";
/// The method whose callers edit products.
pub const SUBMIT: &str = "stockmesh.office.v1.ProductService/SubmitProductChange";
/// The method whose callers decide changes.
pub const DECIDE: &str = "stockmesh.office.v1.ProductService/DecideProductChange";
/// The method whose callers edit categories.
pub const SET_CATEGORY: &str = "stockmesh.office.v1.ProductService/SetCategory";

/// Size of a request, enough for a few fields of 100,000 products.
const MAX_REQUEST_BYTES: usize = 8 * MAX_MESSAGE_BYTES;

/// The table `[items]` of the settings file.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Settings {
    /// Publishing, and changes of published items, wait for a second person who owns the fields.
    pub governed: bool,
    /// Publishing ranges new items at all active sites. `None`: only under a launcher.
    pub range_everywhere: Option<bool>,
}

/// The owners of fields for whom a caller acts.
#[must_use]
pub(crate) fn owners_of(credentials: &Credentials) -> Vec<Owner> {
    Owner::ALL.into_iter().filter(|owner| credentials.roles.iter().any(|grant| owner.includes(grant.role))).collect()
}

pub struct Items;

impl Capability for Items {
    fn name(&self) -> &'static str {
        "items"
    }

    fn migrations(&self) -> &'static [&'static str] {
        &[tables::MIGRATION, range::MIGRATION, thumbnails::MIGRATION, category_sync::MIGRATION]
    }

    fn fills_itself(&self) -> bool {
        true
    }

    fn settings(&self) -> Option<Section> {
        Some(Section::new("items", |_: &Settings| Ok(())))
    }

    fn recover(&self, connection: &Connection, _: &Config, _: &Keys) -> Result<(), StartError> {
        if connection.is_shared() { Ok(()) } else { Ok(changes::drop_half_staged(connection)?) }
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        let service = ProductServiceServer::new(grpc::Handlers(desk.into()));
        routes.add_service(service.max_decoding_message_size(MAX_REQUEST_BYTES));
    }

    fn jobs(&self, desk: &Arc<Desk>) -> Vec<Task> {
        let cleanup = cleanup_task(desk, submit::STAGING, changes::is_any_staging, changes::drop_half_staged);
        [publish::task(desk), range::task(desk), category_sync::task(desk)].into_iter().chain(cleanup).collect()
    }

    fn approvals<'a>(&self, client: &'a ServiceClient) -> Vec<Source<'a>> {
        let own = owners_of(client.credentials());
        let source = |owner: Owner| Source::stored(changes::rules(owner)).decidable_if(own.contains(&owner));
        Owner::ALL.into_iter().map(source).collect()
    }
}

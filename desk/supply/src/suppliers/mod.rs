//! Suppliers: one record for the desk, the coordinator and finance, with the items and prices of each.
//!
//! Orders and bills name a supplier by a *reference*: its id, the id of a merged duplicate, or free text from before there were records.
//! Must not know: bank accounts, purchase orders, pages.

mod adoption;
pub mod bank_accounts;
pub mod by_name;
pub(crate) mod changes;
mod grpc;
pub mod offers;
pub mod pages;
mod records;

use kit::restore_log::{Entry, Replay};
use std::sync::Arc;

use kit::approvals::Source;
use kit::jobs::Task;
use kit::web::service_client::ServiceClient;
use kit::{Capability, Desk};
use stockmesh_office_proto::v1::supplier_service_server::SupplierServiceServer;
use tonic::service::RoutesBuilder;

pub(crate) use adoption::read_bills;
pub use offers::{item_by_number, offer, offers};
pub use records::{
    INDEX, active, adopt, all, by_vat_number, changed_since, choices, existing, get, name, names, references, resolve,
    resolve_entered, revision,
};

pub const READ: &str = "stockmesh.office.v1.SupplierService/GetSupplier";
pub(crate) const DECIDE: &str = "stockmesh.office.v1.SupplierService/DecideSupplierChange";

const MIGRATION: &str = "
CREATE TABLE supplier (
    id TEXT PRIMARY KEY,
    name TEXT NOT NULL,
    name_key TEXT NOT NULL,
    state INTEGER NOT NULL,            -- stockmesh.office.v1.SupplierState
    vat_number TEXT NOT NULL,
    currency_code TEXT NOT NULL,
    lead_time_days INTEGER NOT NULL,
    changed INTEGER NOT NULL,          -- revision of its last change
    record BLOB NOT NULL               -- stockmesh.office.v1.Supplier
) STRICT;
CREATE INDEX supplier_by_name ON supplier (name_key, id);
CREATE INDEX supplier_by_vat_number ON supplier (vat_number);
CREATE INDEX supplier_by_change ON supplier (changed);

-- Every id and older text, with the supplier that it means after all merges.
CREATE TABLE supplier_reference (
    reference TEXT PRIMARY KEY,
    supplier_id TEXT NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX supplier_reference_by_supplier ON supplier_reference (supplier_id);

-- Requests, with the changes that wait for a second person.
CREATE TABLE supplier_request (
    change_id TEXT PRIMARY KEY,
    supplier_id TEXT NOT NULL,
    is_pending INTEGER NOT NULL,
    request_hash BLOB NOT NULL,
    record BLOB NOT NULL               -- stockmesh.office.v1.SupplierChange; empty unless it waits
) STRICT;
CREATE UNIQUE INDEX supplier_request_pending ON supplier_request (supplier_id) WHERE is_pending = 1;

CREATE TABLE supplier_item (
    supplier_id TEXT NOT NULL,
    item TEXT NOT NULL,
    supplier_sku TEXT NOT NULL,
    is_preferred INTEGER NOT NULL,
    offer BLOB NOT NULL,               -- stockmesh.office.v1.SupplierItem
    PRIMARY KEY (supplier_id, item)
) STRICT, WITHOUT ROWID;
CREATE INDEX supplier_item_by_item ON supplier_item (item);
CREATE INDEX supplier_item_by_number ON supplier_item (supplier_id, supplier_sku);

-- One row.
CREATE TABLE supplier_progress (
    revision INTEGER NOT NULL,
    last_product INTEGER NOT NULL,     -- the last change of a product that was read
    bills_page_token TEXT NOT NULL     -- the last page of finance's bills that was read
) STRICT;
INSERT INTO supplier_progress (revision, last_product, bills_page_token) VALUES (0, 0, '');
";

/// Address of a supplier's page.
pub(crate) fn address(id: &str) -> String {
    kit::web::request::address("/suppliers/show", &[("id", id)])
}

pub struct Suppliers;

impl Capability for Suppliers {
    fn name(&self) -> &'static str {
        "suppliers"
    }

    fn migrations(&self) -> &'static [&'static str] {
        &[MIGRATION]
    }

    fn fills_itself(&self) -> bool {
        true
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(SupplierServiceServer::new(grpc::Handlers(desk.into())));
    }

    fn jobs(&self, desk: &Arc<Desk>) -> Vec<Task> {
        adoption::tasks(desk)
    }

    fn approvals<'a>(&self, _: &'a ServiceClient) -> Vec<Source<'a>> {
        vec![Source::stored(&changes::RULES)]
    }

    fn replay(&self, with: &Replay<'_>, entry: &Entry) -> Result<(), kit::store::Stop> {
        let Some((id, reason)) = entry.of::<(String, String)>(changes::BLOCKED) else { return Ok(()) };
        changes::block(with.connection, &with.by, &id, &reason).map(drop)
    }

    fn audit_name(
        &self,
        connection: &kit::store::Connection,
        _: &kit::web::service_client::ServiceClient,
        entry: &stockmesh_office_proto::v1::AuditEntry,
    ) -> Result<Option<String>, kit::store::StoreError> {
        if !["supplier.", "bill.", "supplier_payment."].iter().any(|kind| entry.action.starts_with(kind)) {
            return Ok(None);
        }
        let (id, item) = entry.subject.split_once(' ').unwrap_or((&entry.subject, ""));
        Ok(resolve(connection, id)?.map(|supplier| format!("{} {item}", supplier.name).trim_end().to_owned()))
    }

    fn audit_subjects(
        &self,
        connection: &kit::store::Connection,
        text: &str,
    ) -> Result<Vec<String>, kit::store::StoreError> {
        let mut found = Vec::new();
        for id in matching(connection, text)? {
            found.extend(references(connection, &id)?);
        }
        Ok(found)
    }
}

/// Ids of the first suppliers whose names contain a text.
pub(crate) fn matching(connection: &kit::store::Connection, text: &str) -> Result<Vec<String>, kit::store::StoreError> {
    let text = text.to_lowercase();
    let named = choices(connection)?.into_iter().filter(|(_, name)| name.to_lowercase().contains(&text));
    Ok(named.map(|(id, _)| id).take(10).collect())
}

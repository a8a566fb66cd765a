//! Purchase orders: drafted and approved here, then placed at the coordinator by a job. Orders that were created at the coordinator are mirrored.
//!
//! ```text
//!   methods, pages ── commands (repeats, checks at other services) ──▶ steps (one transaction each) ──▶ tables ◀──▶ sync ◀──▶ coordinator
//!   nodes' facts ──▶ receipts ──▶ open supply, delivery records
//! ```
//!
//! The rules are in `stockmesh_desk_core::purchases`. Must not know: pages, roles, or how an order reaches its supplier.

mod approval;
pub mod commands;
pub mod documents;
mod grpc;
mod history;
pub mod limits;
pub(crate) mod list;
pub mod pages;
pub(crate) mod quotes;
mod receipts;
mod steps;
pub mod supplier_portal;
mod sync;
mod tables;
pub mod unordered;

use std::collections::BTreeMap;
use std::sync::Arc;

use desk_base::decisions::held_goods::AcceptanceCheck;
use desk_base::sales::today;
use desk_catalog::promotions::UnitCost;
use kit::config::{Config, Section};
use kit::jobs::Task;
use kit::store::{Arrived, Connection, StoreError, backfills};
use kit::web::locale::Locale;
use kit::web::request::address;
use kit::web::service_client::ServiceClient;
use kit::web::service_client::ask;
use kit::{Capability, Desk, StartError, TypeMap, approvals, problems};
use serde::Deserialize;
use stockmesh_desk_core::purchases::limits::Rate;
use stockmesh_office_proto::v1::purchase_service_server::PurchaseServiceServer;
use stockmesh_proto::coordinator::v1::supply_service_client::SupplyServiceClient;
use stockmesh_proto::coordinator::v1::{GetPurchaseOrderRequest, PurchaseOrder};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_service::clock::now_ms;
use stockmesh_types::Reject;
use stockmesh_types::{BusinessDate, Principal};
use tonic::service::RoutesBuilder;

pub(crate) use self::approval::{assess, may_approve};
pub use self::commands::{import, submit};
pub(crate) use self::history::{differences, note, verdict_text};
pub(crate) use self::receipts::{deliveries, open_supply_of, receipts};
pub(crate) use self::steps::{amend, cancel_for_supplier, confirm, create_draft, mark_sent};
pub use self::tables::{INDEX, find, get, of_supplier};

/// The system in whose name a supplier's page acts.
const SUPPLIER_LINK: &str = "supplier-link";
/// Method that reads an order.
pub(crate) const GET: &str = "stockmesh.office.v1.PurchaseService/GetPurchase";
/// Method that lists orders.
pub(crate) const LIST: &str = "stockmesh.office.v1.PurchaseService/ListPurchases";
/// Method that writes and submits drafts.
pub(crate) const SAVE: &str = "stockmesh.office.v1.PurchaseService/SavePurchase";
/// Method that changes open orders.
pub const AMEND: &str = "stockmesh.office.v1.PurchaseService/AmendPurchase";
/// Method that approves.
pub(crate) const DECIDE: &str = "stockmesh.office.v1.PurchaseService/DecidePurchase";
/// The list of orders.
pub(crate) const ADDRESS: &str = "/purchase-orders";
/// An order's page.
pub(crate) const ORDER_ADDRESS: &str = "/purchase-orders/order";
const NAME: &str = "purchases";

/// The address of an order's page.
pub fn link(id: &str) -> String {
    address(ORDER_ADDRESS, &[("id", id)])
}

/// The table `[purchases]` of the settings file.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Settings {
    /// The coordinator takes only orders that the desk has approved.
    pub governed: bool,
    /// The approval limit in whole units of the company's currency, until two people set one.
    pub limit: u32,
}

impl Default for Settings {
    fn default() -> Self {
        Self { governed: false, limit: 1_000 }
    }
}

/// The caller and the time, with the settings that a transaction needs.
#[derive(Clone)]
pub struct Actor {
    by: Principal,
    now_ms: i64,
    today: BusinessDate,
    locale: Locale,
    default_limit: u32,
    /// Finance's rate of the order's currency, if a command has fetched it.
    market_rate: Option<Rate>,
    /// Average costs of the order's items in its currency, if a command has fetched them.
    stock_values: BTreeMap<String, UnitCost>,
    /// A command asked finance for those costs in vain.
    lacks_costs: bool,
}

impl Actor {
    /// Somebody who acts now.
    pub fn new(desk: &Desk, by: &Principal) -> Self {
        let default_limit = desk.config.get::<Settings>().limit;
        Self {
            by: by.clone(),
            now_ms: now_ms(),
            today: today(desk),
            locale: desk.locale(),
            default_limit,
            market_rate: None,
            stock_values: BTreeMap::new(),
            lacks_costs: false,
        }
    }

    /// The caller of a method, or the visitor of a page.
    pub fn of(client: &ServiceClient) -> Self {
        Self::new(&client.desk, client.credentials().caller.principal())
    }
}

/// Whether the coordinator's orders and the earlier receipts have all been read.
pub(crate) fn is_complete(connection: &Connection) -> Result<bool, StoreError> {
    Ok(sync::has_read_all(connection)? && backfills(connection)?.iter().all(|backfill| backfill.capability != NAME))
}

pub struct Purchases;

impl Capability for Purchases {
    fn name(&self) -> &'static str {
        NAME
    }

    fn migrations(&self) -> &'static [&'static str] {
        &[tables::MIGRATION, tables::PEAK_PRICES]
    }

    fn settings(&self) -> Option<Section> {
        Some(Section::new(NAME, |_: &Settings| Ok(())))
    }

    fn open(&self, _: &Config, resources: &mut TypeMap) -> Result<(), StartError> {
        let check: AcceptanceCheck = approval::accept_surplus;
        resources.insert(check);
        Ok(())
    }

    fn uses(&self, participant: &str, fact: &Fact) -> bool {
        participant.starts_with("node/") && receipts::uses(fact)
    }

    fn needs_history(&self) -> bool {
        true
    }

    fn apply(&self, connection: &Connection, arrived: &Arrived<'_>) -> Result<(), StoreError> {
        receipts::apply(connection, arrived)
    }

    fn reset(&self, connection: &Connection) -> Result<(), StoreError> {
        connection.execute_batch("DELETE FROM purchase_receipt; DELETE FROM purchase_damage")
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(PurchaseServiceServer::new(grpc::Handlers(desk.into())));
    }

    fn jobs(&self, desk: &Arc<Desk>) -> Vec<Task> {
        sync::tasks(desk)
    }

    fn approvals<'a>(&self, _: &'a ServiceClient) -> Vec<approvals::Source<'a>> {
        vec![approvals::Source::stored(&approval::RULES), approvals::Source::stored(&limits::RULES)]
    }

    fn problems(&self, _: &Desk) -> Vec<problems::Source> {
        // Exceptions of this source link to the order.
        vec![problems::Source::new("po", GET, sync::refusals)]
    }

    fn audit_subjects(
        &self,
        connection: &kit::store::Connection,
        text: &str,
    ) -> Result<Vec<String>, kit::store::StoreError> {
        let mut found = Vec::new();
        for id in crate::suppliers::matching(connection, text)? {
            let sql = "SELECT id FROM purchase INDEXED BY purchase_supplier WHERE supplier_id = ?1 ORDER BY created_ms DESC LIMIT 50";
            found.extend(connection.all::<String, _>(sql, kit::store::params![id])?);
        }
        Ok(found)
    }
}

/// An order as the coordinator has it, fetched in the caller's name.
pub async fn placed(client: &ServiceClient, id: &str) -> Result<PurchaseOrder, Reject> {
    let message = GetPurchaseOrderRequest { purchase_order_id: id.to_owned() };
    let found = ask!(client, coordinator, SupplyServiceClient::get_purchase_order, message).await?;
    Ok(found.purchase_order.unwrap_or_default())
}

//! Suppliers' bank accounts. It takes two people to put an account into use, and one to stop it.
//!
//! Finance learns of suppliers and their accounts only through the desk's feed (`feed`), and pins the account to each payment.
//! Must not know: bills and payments.

mod changes;
mod feed;
pub mod fields;
mod list;
mod methods;
mod page;
mod tables;
mod texts;

use kit::restore_log::{Entry, Replay};
use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use desk_base::outbox::SupplierSubscription;
use kit::StartError;
use kit::TypeMap;
use kit::config::Config;
use kit::jobs::Task;
use kit::web::service_client::ServiceClient;
use kit::{Capability, Desk, approvals, problems};
use stockmesh_office_proto::v1::bank_account_service_server::BankAccountServiceServer;
use tonic::service::RoutesBuilder;

pub(crate) use changes::request;
pub(crate) use page::card;
pub use tables::{Comparison, compare, in_use, supplier_with_iban, was_verified};

pub const LIST: &str = "/suppliers/bank-accounts";
const PAGE: &str = "/suppliers/bank-account";
pub const READ: &str = "stockmesh.office.v1.BankAccountService/GetBankAccount";
/// Its callers may also reject and withdraw.
const REQUEST: &str = "stockmesh.office.v1.BankAccountService/RequestBankAccount";
/// Its callers may also verify.
const APPROVE: &str = "stockmesh.office.v1.BankAccountService/ApproveBankAccount";

/// The page of a supplier's account.
pub fn link(supplier_id: &str) -> String {
    kit::web::request::address(PAGE, &[("id", supplier_id)])
}

pub struct BankAccounts;

impl Capability for BankAccounts {
    fn name(&self) -> &'static str {
        "bank_accounts"
    }

    fn migrations(&self) -> &'static [&'static str] {
        tables::MIGRATIONS
    }

    fn fills_itself(&self) -> bool {
        true
    }

    fn open(&self, _: &Config, resources: &mut TypeMap) -> Result<(), StartError> {
        resources.insert(SupplierSubscription(feed::subscribe));
        Ok(())
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(BankAccountServiceServer::new(methods::Handlers(desk.into())));
    }

    fn jobs(&self, desk: &Arc<Desk>) -> Vec<Task> {
        vec![feed::task(desk)]
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new()
            .route(LIST, get(list::show))
            .route(PAGE, get(page::show).post(page::submit))
            .with_state(Arc::clone(desk))
    }

    fn approvals<'a>(&self, _: &'a ServiceClient) -> Vec<approvals::Source<'a>> {
        vec![approvals::Source::stored(&changes::RULES)]
    }

    fn problems(&self, _: &Desk) -> Vec<problems::Source> {
        vec![problems::Source::new("bank_accounts", READ, changes::unverified)]
    }

    fn replay(&self, with: &Replay<'_>, entry: &Entry) -> Result<(), kit::store::Stop> {
        changes::replay(with.connection, entry, &with.by)
    }

    fn audit_name(
        &self,
        connection: &kit::store::Connection,
        _: &kit::web::service_client::ServiceClient,
        entry: &stockmesh_office_proto::v1::AuditEntry,
    ) -> Result<Option<String>, kit::store::StoreError> {
        let change =
            if entry.action.starts_with("bank_account.") { tables::find(connection, &entry.subject)? } else { None };
        change.map(|change| super::name(connection, &change.supplier_id)).transpose()
    }
}

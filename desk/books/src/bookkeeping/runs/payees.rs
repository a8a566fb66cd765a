//! The desk's own view of the suppliers in a run. Finance decides, but it may not have heard of the latest change yet.

use std::collections::{BTreeMap, BTreeSet};

use desk_supply::suppliers::{self, bank_accounts};
use kit::Desk;
use kit::store::{Connection, StoreError, params};
use kit::web::service_client::ServiceClient;
use stockmesh_office_proto::v1::SupplierState;
use stockmesh_proto::feed::v1::BankDetails;
use stockmesh_proto::finance::v1::payment_run_service_client::PaymentRunServiceClient;
use stockmesh_proto::finance::v1::{GetPaymentRunRequest, PaymentRun, PaymentRunState, SupplierPayment};
use stockmesh_types::{Reason, Reject};

use super::texts;
use crate::bookkeeping::finance::read;

#[derive(Default)]
pub(super) struct Payee {
    /// Empty: it has no record.
    pub id: String,
    pub name: String,
    pub is_blocked: bool,
    pub account: Option<BankDetails>,
    pub is_verified: bool,
}

/// By finance's reference.
pub(super) type Payees = BTreeMap<String, Payee>;

impl Payee {
    /// Finds it by its exact reference, as finance does.
    fn read(connection: &Connection, reference: &str) -> Result<Self, StoreError> {
        let id: Option<String> = connection
            .optional("SELECT supplier_id FROM supplier_reference WHERE reference = ?1", params![reference])?;
        let Some(supplier) = suppliers::get(connection, &id.unwrap_or_default())? else {
            return Ok(Self { name: reference.to_owned(), ..Self::default() });
        };
        let change = bank_accounts::in_use(connection, &supplier.supplier_id)?.unwrap_or_default();
        Ok(Self {
            is_blocked: supplier.state() == SupplierState::Blocked,
            id: supplier.supplier_id,
            name: supplier.name,
            account: change.account,
            is_verified: !change.verified_by.is_empty(),
        })
    }

    pub fn awaits_verification(&self) -> bool {
        self.account.is_some() && !self.is_verified
    }

    pub fn check(&self, payment: &SupplierPayment) -> Result<(), Reject> {
        if self.is_blocked {
            return Err(Reject::new(Reason::SupplierNotActive, texts::blocked(&self.name)));
        }
        if payment
            .account
            .as_ref()
            .is_some_and(|pinned| pinned.details != self.account && !is_hidden(pinned.details.as_ref()))
        {
            return Err(Reject::new(Reason::BankAccountChanged, texts::differs(&self.name)));
        }
        if self.awaits_verification() {
            return Err(Reject::new(Reason::BankAccountChanged, texts::unverified(&self.name)));
        }
        Ok(())
    }
}

/// Finance hides most of an account's number from people who pay nobody.
fn is_hidden(details: Option<&BankDetails>) -> bool {
    details.is_some_and(|details| details.iban.contains('•') || details.account_number.contains('•'))
}

pub(super) async fn load(desk: &Desk, references: BTreeSet<String>) -> Result<Payees, Reject> {
    let read = move |connection: &Connection| {
        references.into_iter().map(|reference| Ok((reference.clone(), Payee::read(connection, &reference)?))).collect()
    };
    desk.readers.read(read).await
}

pub(super) fn is_open(run: &PaymentRun) -> bool {
    matches!(run.state(), PaymentRunState::Pending | PaymentRunState::Approved)
}

/// A run, and the supplier of each of its payments.
pub(super) async fn load_run(client: &ServiceClient, run_id: &str) -> Result<(PaymentRun, Payees), Reject> {
    let message = GetPaymentRunRequest { run_id: run_id.to_owned() };
    let run = read!(client, PaymentRunServiceClient::get_payment_run, message).await?.run.unwrap_or_default();
    let references = run.payments.iter().flat_map(|one| &one.payment).map(|payment| payment.supplier.clone()).collect();
    Ok((run, load(&client.desk, references).await?))
}

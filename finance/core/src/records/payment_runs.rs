//! Suppliers as the desk reports them, their payments, and payment runs.

use serde::{Deserialize, Serialize};
use stockmesh_proto::feed::v1::{ApprovedBankAccount, BankDetails};
use stockmesh_types::{BusinessDate, Currency, LegalEntity, Reason, Reject};

use super::{Approval, Decision};

/// A supplier as the desk reports it, or a name that was merged into one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Payee {
    /// Id of the supplier, or the merged name.
    pub supplier: String,
    /// Version of the last report; 0: the desk has no record.
    pub version: i64,
    /// Name, for messages.
    pub name: String,
    /// The supplier that this name was merged into.
    pub merged_into: Option<String>,
    /// Names that were merged into this supplier.
    pub merged_names: Vec<String>,
    /// It must not be paid.
    pub blocked: bool,
    /// Account to pay into.
    pub account: Option<ApprovedBankAccount>,
    /// Latest approval of any of its accounts, milliseconds since 1970-01-01T00:00:00Z.
    pub last_approved_time_ms: i64,
}

impl Payee {
    /// A supplier without a record at the desk.
    #[must_use]
    pub fn unknown(name: &str) -> Self {
        Self { supplier: name.to_owned(), name: name.to_owned(), ..Self::default() }
    }

    /// The supplier that a name stands for. A merge counts only while both records state it, because a restored desk may have lost it.
    ///
    /// # Errors
    /// The errors of `read`, which reads the record under a name.
    pub fn resolve<E>(name: &str, mut read: impl FnMut(&str) -> Result<Option<Self>, E>) -> Result<Self, E> {
        let own = read(name)?.unwrap_or_else(|| Self::unknown(name));
        let Some(survivor) = &own.merged_into else { return Ok(own) };
        let survivor = read(survivor)?.filter(|survivor| survivor.names().any(|known| known == name));
        Ok(survivor.unwrap_or(own))
    }

    /// Its id, and the names that were merged into it.
    pub fn names(&self) -> impl Iterator<Item = &String> {
        std::iter::once(&self.supplier).chain(&self.merged_names)
    }

    /// Checks that a payment to this supplier may be made now.
    ///
    /// # Errors
    /// The supplier is blocked, or the payment's account is no longer the approved one.
    pub fn check(&self, payment: &Payment) -> Result<(), Reject> {
        let name = &self.name;
        if self.blocked {
            return Err(Reject::new(Reason::SupplierNotActive, format!("{name} is blocked, and can't be paid")));
        }
        let Some(pinned) = &payment.account else { return Ok(()) };
        if self.account.as_ref().is_some_and(|approved| approved.details == pinned.details) {
            return Ok(());
        }
        let message =
            format!("the bank account of {name} has changed since payment {} was prepared", payment.payment_id);
        Err(Reject::new(Reason::BankAccountChanged, message))
    }
}

/// Part of a payment that goes to one invoice.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PaymentLine {
    /// Invoice.
    pub invoice_id: String,
    /// Minor units.
    pub amount_minor: i64,
}

/// A payment to a supplier.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Payment {
    /// Sequence number in the office's feed; lists are sorted by it.
    pub seq: u64,
    /// Id assigned by the office.
    pub payment_id: String,
    /// Supplier.
    pub supplier: String,
    /// Legal entity that pays.
    pub entity: LegalEntity,
    /// Currency.
    pub currency: Currency,
    /// Day.
    pub date: BusinessDate,
    /// Last part of the bank account's name.
    pub bank: String,
    /// Invoices that it pays.
    pub lines: Vec<PaymentLine>,
    /// Sum of the lines, minor units.
    pub total_minor: i64,
    /// State.
    pub state: Approval,
    /// Person who wrote it.
    pub prepared_by: String,
    /// Time of that action, milliseconds since 1970-01-01T00:00:00Z.
    pub prepared_time_ms: i64,
    /// Decision of the second person; none: the amount needs no second person, or nobody has decided yet.
    pub decision: Option<Decision>,
    /// Number of the resulting journal entry; 0: none.
    pub entry_number: u64,
    /// Bank statement that shows it; empty: none yet.
    #[serde(default)]
    pub statement_id: String,
    /// The supplier's approved account when the payment was prepared.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub account: Option<ApprovedBankAccount>,
    /// Payment run; empty: none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub run_id: String,
}

/// State of a payment run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RunState {
    /// It waits for a second person.
    Pending,
    /// It may be exported.
    Approved,
    /// Its file was handed out, and its payments are posted.
    Exported,
    /// Rejected.
    Rejected,
}

/// The first export of a run, and the number of all.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunExport {
    /// Person.
    pub by: String,
    /// Time, milliseconds since 1970-01-01T00:00:00Z.
    pub time_ms: i64,
    /// Request. Every other one gets a repeat.
    pub request_id: String,
    /// Exports so far.
    pub count: u32,
}

/// Payments that are approved together, and go to the bank in one file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PaymentRun {
    /// Sequence number in the office's feed.
    pub seq: u64,
    /// Id assigned by the office.
    pub run_id: String,
    /// Legal entity that pays.
    pub entity: LegalEntity,
    /// Currency.
    pub currency: Currency,
    /// Day on which the bank shall pay.
    pub date: BusinessDate,
    /// Last part of the bank's ledger account.
    pub bank: String,
    /// The company's own account.
    pub payer: BankDetails,
    /// Its payments, without those that were taken out.
    pub payment_ids: Vec<String>,
    /// Their sum, minor units.
    pub total_minor: i64,
    /// State.
    pub state: RunState,
    /// Person who prepared it.
    pub prepared_by: String,
    /// Time of that action, milliseconds since 1970-01-01T00:00:00Z.
    pub prepared_time_ms: i64,
    /// Approval or rejection, if there was one.
    pub decision: Option<Decision>,
    /// Its exports.
    pub export: RunExport,
}

impl PaymentRun {
    /// Whether it is neither exported nor rejected.
    #[must_use]
    pub fn is_open(&self) -> bool {
        matches!(self.state, RunState::Pending | RunState::Approved)
    }

    /// Removes a rejected payment. Rejecting the last one rejects the run.
    pub(crate) fn take_out(&mut self, payment: &Payment, decision: &Decision) {
        if self.payment_ids.len() == 1 {
            (self.state, self.decision) = (RunState::Rejected, Some(decision.clone()));
        } else {
            self.payment_ids.retain(|id| *id != payment.payment_id);
            self.total_minor -= payment.total_minor;
        }
    }
}

/// Record key of a supplier that the desk reports.
#[must_use]
pub fn payee_key(name: &str) -> String {
    format!("payee:{name}")
}

/// Record key of a payment run.
#[must_use]
pub fn payment_run_key(run_id: &str) -> String {
    format!("payment-run:{run_id}")
}

/// Record key of a payment.
#[must_use]
pub fn payment_key(payment_id: &str) -> String {
    format!("payment:{payment_id}")
}

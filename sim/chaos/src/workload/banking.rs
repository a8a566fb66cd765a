//! Payment runs, credit notes, holds, and the matching of bank lines.

use rand::RngExt;
use rand::rngs::StdRng;
use stockmesh_finance_core::records::{Invoice, InvoiceState};
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::*;

use super::one_of;

/// Documents that a next step can name.
#[derive(Default)]
pub(super) struct Banking {
    /// Runs that await approval, and approved ones.
    runs: [Vec<String>; 2],
    /// The latest approved run has not been exported.
    awaits_export: bool,
    bills: Vec<SupplierInvoiceReceived>,
    payable: Vec<String>,
    /// Statements, each with the amount of its only line.
    lines: Vec<(String, i64)>,
}

impl Banking {
    pub(super) fn see(&mut self, invoice: &Invoice) {
        if invoice.state == InvoiceState::Payable && invoice.entity.as_str() == "uk" && invoice.open_minor() != 0 {
            self.payable.push(invoice.invoice_id.clone());
        }
    }

    pub(super) fn hear(&mut self, document: &Document) {
        match document {
            Document::PaymentRunPrepared(run) => self.runs[0].push(run.run_id.clone()),
            Document::PaymentRunApproved(run) => {
                self.runs[0].retain(|id| *id != run.run_id);
                self.runs[1].push(run.run_id.clone());
                self.awaits_export = true;
            }
            Document::PaymentRunRejected(run) => {
                self.runs.iter_mut().for_each(|ids| ids.retain(|id| *id != run.run_id))
            }
            Document::PaymentRunExported(_) => self.awaits_export = false,
            Document::SupplierInvoiceReceived(bill) if !bill.credit_note => self.bills.push(bill.clone()),
            Document::BankStatementReceived(one) => {
                self.lines.push((one.statement_id.clone(), one.closing_minor - one.opening_minor))
            }
            Document::BankStatementWithdrawn(one) => self.lines.retain(|(id, _)| *id != one.statement_id),
            _ => {}
        }
    }

    /// Whether a run is under way. The office is seldom at work, so it must prefer those to finish any.
    pub(super) fn has_run(&self) -> bool {
        !self.runs[0].is_empty() || (self.awaits_export && !self.runs[1].is_empty())
    }

    pub(super) fn has_payable(&self) -> bool {
        !self.payable.is_empty()
    }

    /// The sum of the statements that stand.
    pub(super) fn closing_minor(&self) -> i64 {
        self.lines.iter().map(|(_, minor)| minor).sum()
    }

    pub(super) fn draw(
        &self,
        random: &mut StdRng,
        (day, number): (String, u64),
        (first, second): (&'static str, &'static str),
    ) -> Option<(&'static str, Document)> {
        let reason = "as agreed".to_owned();
        let run_at = |random: &mut StdRng, stage: usize| one_of(random, &self.runs[stage]).cloned();
        Some(match random.random_range(0..if self.has_run() { 9 } else { 16 }) {
            0..8 if !self.runs[0].is_empty() => (
                second,
                Document::PaymentRunApproved(PaymentRunApproved { run_id: run_at(random, 0)?, note: String::new() }),
            ),
            // An exported run is downloaded again, too.
            step @ 0..8 if !self.runs[1].is_empty() && (self.awaits_export || step == 0) => {
                (first, Document::PaymentRunExported(PaymentRunExported { run_id: self.runs[1].last()?.clone() }))
            }
            0..8 => {
                let lines = self
                    .payable
                    .iter()
                    .take(3)
                    .map(|id| SupplierPaymentLine { invoice_id: id.clone(), amount_minor: 0 });
                let (run_id, payer) = (format!("run-{number}"), Some(account("OURS")));
                let run =
                    PaymentRunPrepared { run_id, date: day, bank: "Main".to_owned(), payer, lines: lines.collect() };
                (first, Document::PaymentRunPrepared(Some(run).filter(|run| !run.lines.is_empty())?))
            }
            8 => (
                second,
                Document::PaymentRunRejected(PaymentRunRejected {
                    run_id: run_at(random, number as usize % 2)?,
                    reason,
                }),
            ),
            9..11 => {
                let mut credit = one_of(random, &self.bills)?.clone();
                let line = credit.lines.first_mut()?;
                (line.quantity, line.net_minor) = (line.quantity / 2, (line.net_minor / 2).max(1));
                credit.total_minor = line.net_minor;
                credit.corrects_invoice_id = std::mem::replace(&mut credit.invoice_id, format!("i-{number}"));
                (credit.invoice_number, credit.credit_note, credit.posting_date) = (format!("no-{number}"), true, day);
                (first, Document::SupplierInvoiceReceived(credit))
            }
            11 => {
                let (invoice_id, reason) =
                    (one_of(random, &self.payable)?.clone(), if random.random() { reason } else { String::new() });
                (first, Document::SupplierInvoiceHeld(SupplierInvoiceHeld { invoice_id, reason }))
            }
            12..14 => {
                let (statement_id, minor) = one_of(random, &self.lines)?.clone();
                let part = |kind: BankPartKind, id: &str, amount_minor| BankLinePart {
                    kind: kind.into(),
                    id: id.to_owned(),
                    amount_minor,
                    ..Default::default()
                };
                let mut parts = vec![part(BankPartKind::Account, "Income:Other", minor)];
                if let Some(bill) = one_of(random, &self.payable) {
                    parts = vec![
                        part(BankPartKind::Account, "Income:Other", minor + 1),
                        part(BankPartKind::Bill, bill, -1),
                    ];
                }
                (
                    second,
                    Document::BankLineMatched(BankLineMatched { statement_id, line: 1, parts, note: String::new() }),
                )
            }
            14 => (
                first,
                Document::BankLineUnmatched(BankLineUnmatched {
                    statement_id: one_of(random, &self.lines)?.0.clone(),
                    line: 1,
                }),
            ),
            _ => (
                first,
                Document::BankStatementWithdrawn(BankStatementWithdrawn {
                    statement_id: self.lines.last()?.0.clone(),
                    reason,
                }),
            ),
        })
    }
}

fn account(iban: &str) -> BankDetails {
    BankDetails { holder: "Holder".to_owned(), iban: iban.to_owned(), ..BankDetails::default() }
}

/// The only supplier, as the desk reports it. Its account changes now and then, which stops the runs that are under way.
pub(in super::super) fn supplier(version: i64, accounts_before: usize) -> SupplierRecorded {
    let details = Some(account(&format!("THEIRS{accounts_before}")));
    let account = Some(ApprovedBankAccount {
        details,
        approved_time_ms: accounts_before as i64 + 1,
        ..ApprovedBankAccount::default()
    });
    SupplierRecorded {
        supplier: "s-1".to_owned(),
        name: "Supplier".to_owned(),
        version,
        account,
        ..SupplierRecorded::default()
    }
}

//! Tests suppliers as the desk reports them, the account that is pinned to a payment, and payment runs.

use stockmesh_finance_core::Offered;
use stockmesh_finance_core::records::{BlockReason, OfficeRecord, Payment, invoice_key, payment_key};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    ApprovedBankAccount, BankDetails, PaymentRunApproved, PaymentRunExported, PaymentRunPrepared, PaymentRunRejected,
    PurchaseOrderPlaced, SupplierInvoiceReceived, SupplierPaymentLine, SupplierRecorded,
};
use stockmesh_types::Reason;

use crate::common::*;

fn details(iban: &str) -> Option<BankDetails> {
    Some(BankDetails { holder: "Holder".into(), iban: iban.into(), ..Default::default() })
}

/// A supplier whose account was approved at the time `version`.
fn supplier(id: &str, version: i64, iban: &str) -> SupplierRecorded {
    let account = Some(ApprovedBankAccount { details: details(iban), approved_time_ms: version, ..Default::default() });
    SupplierRecorded { supplier: id.into(), name: id.into(), version, account, ..Default::default() }
}

fn run(id: &str, invoices: &[&str]) -> Document {
    Document::PaymentRunPrepared(PaymentRunPrepared {
        run_id: id.into(),
        date: "2026-01-31".into(),
        bank: "Main".into(),
        payer: details("OURS"),
        lines: invoices.iter().map(|id| SupplierPaymentLine { invoice_id: (*id).into(), amount_minor: 0 }).collect(),
    })
}

fn approval() -> Document {
    Document::PaymentRunApproved(PaymentRunApproved { run_id: "R".into(), note: String::new() })
}

fn rejection() -> Document {
    Document::PaymentRunRejected(PaymentRunRejected { run_id: "R".into(), reason: "later".into() })
}

fn export() -> Document {
    Document::PaymentRunExported(PaymentRunExported { run_id: "R".into() })
}

struct Office {
    ledger: Ledger,
    desk: Desk,
}

impl Office {
    /// Owes 10.00 to knits (K), 5.00 to lamps (L), and 3.00 to a supplier without a record (O).
    fn new() -> Self {
        let mut office = Self { ledger: Ledger::new(), desk: Desk::default() };
        office.ledger.send("node/dc-1", received("R1", "A", 100, 10_000));
        office.report(supplier("knits", 1, "KNITS"));
        office.report(supplier("lamps", 1, "LAMPS"));
        for (id, from, units) in [("K", "knits", 10), ("L", "lamps", 5), ("O", "old", 3)] {
            assert_eq!(office.bill(id, from, units), []);
        }
        office
    }

    fn report(&mut self, supplier: SupplierRecorded) {
        self.ledger.send("desk/main", Fact::SupplierRecorded(supplier));
    }

    fn bill(&mut self, id: &str, from: &str, units: i64) -> Vec<BlockReason> {
        let invoice =
            SupplierInvoiceReceived { supplier: from.into(), ..invoiced(id, vec![goods("A", units, units * 100)]) };
        self.take("ann", received_invoice(invoice));
        let OfficeRecord::Invoice(invoice) = &self.ledger.books.records().office[&invoice_key(id)] else {
            panic!("{id}")
        };
        invoice.blocks.iter().map(|block| block.reason).collect()
    }

    fn take(&mut self, person: &str, document: Document) {
        self.desk.take(&mut self.ledger, person, document);
    }

    /// Also checks that the refusal changed no record.
    fn refusal(&mut self, person: &str, document: Document) -> Reason {
        let before = self.ledger.books.records().office.clone();
        let reason = self.desk.offer(&mut self.ledger, person, document).unwrap_err().reason;
        self.ledger.write();
        assert_eq!(self.ledger.books.records().office, before);
        reason
    }

    fn pinned(&mut self, id: &str) -> Option<BankDetails> {
        let OfficeRecord::Payment(Payment { account, .. }) = &self.ledger.books.records().office[&payment_key(id)]
        else {
            panic!("{id}")
        };
        account.clone()?.details
    }

    fn paid_minor(&mut self) -> i64 {
        -self.ledger.balances().get("uk Assets:Bank:Main GBP").copied().unwrap_or(0)
    }
}

#[test]
fn a_run_takes_two_people_and_is_posted_once_at_its_export() {
    let mut office = Office::new();
    let credit = invoiced("CREDIT", vec![expense("Expenses:Rent", 200)]);
    office.take(
        "ann",
        received_invoice(SupplierInvoiceReceived { supplier: "knits".into(), credit_note: true, ..credit }),
    );
    assert_eq!(office.refusal("ann", run("R", &["L", "CREDIT"])), Reason::InvoiceNotPayable);
    office.take("ann", run("R", &["L", "CREDIT", "K"]));
    assert_eq!(office.desk.offer(&mut office.ledger, "ann", run("R", &["L", "CREDIT", "K"])), Ok(Offered::Repeated));
    assert_eq!([office.pinned("R-1"), office.pinned("R-2")], [details("KNITS"), details("LAMPS")]);
    for (person, document, reason) in [
        ("ann", approval(), Reason::SamePerson),
        ("bob", export(), Reason::InvoiceNotPayable),
        ("bob", approved_payment("R-1"), Reason::InvalidValue),
        ("ann", run("S", &["K"]), Reason::InvoiceNotPayable),
        ("ann", run("R", &["O"]), Reason::DocumentIdReused),
        ("ann", payment("R-1", &[("O", 0)]), Reason::DocumentIdReused),
    ] {
        assert_eq!(office.refusal(person, document), reason);
    }
    office.take("bob", approval());
    assert_eq!(office.paid_minor(), 0);
    office.take("ann", export());
    office.report(supplier("knits", 2, "NEW"));
    office.take("bob", export());
    assert_eq!((office.paid_minor(), office.pinned("R-1")), (1_000 - 200 + 500, details("KNITS")));
    assert_eq!(office.desk.offer(&mut office.ledger, "bob", approval()), Ok(Offered::Repeated));
    assert_eq!(office.refusal("bob", rejection()), Reason::PaymentDecided);
    assert_eq!(office.refusal("bob", rejected_payment("R-1")), Reason::PaymentDecided);
}

#[test]
fn a_change_of_the_supplier_stops_its_payment_at_every_step() {
    let same = SupplierRecorded { version: 2, ..supplier("knits", 1, "KNITS") };
    for (change, reason) in [
        (supplier("knits", 2, "NEW"), Reason::BankAccountChanged),
        (SupplierRecorded { account: None, ..same.clone() }, Reason::BankAccountChanged),
        (SupplierRecorded { blocked: true, ..same }, Reason::SupplierNotActive),
        (
            SupplierRecorded { merged_names: vec!["knits".into()], ..supplier("other", 2, "OTHER") },
            Reason::BankAccountChanged,
        ),
    ] {
        let steps = [approval(), export()];
        for done in 0..steps.len() {
            let mut office = Office::new();
            office.take("ann", payment("P", &[("K", 100)]));
            office.take("ann", run("R", &["K", "L"]));
            steps[..done].iter().for_each(|step| office.take("bob", step.clone()));
            office.report(change.clone());
            assert_eq!(office.refusal("bob", approved_payment("P")), reason);
            assert_eq!(office.refusal("bob", steps[done].clone()), reason);
            office.take("ann", rejected_payment("R-1"));
            steps[done..].iter().for_each(|step| office.take("bob", step.clone()));
            assert_eq!(office.paid_minor(), 500);
        }
    }
}

#[test]
fn a_rejected_or_emptied_run_frees_its_bills() {
    for end in [rejection(), rejected_payment("R-1")] {
        let mut office = Office::new();
        office.take("ann", run("R", &["K"]));
        office.take("bob", approval());
        let approved = office.desk.taken.last().unwrap().body.clone();
        office.take("ann", end);
        assert_eq!(office.desk.offer_body(&mut office.ledger, approved), Ok(Offered::Repeated));
        assert_eq!(office.refusal("bob", approval()), Reason::PaymentDecided);
        assert_eq!(office.refusal("ann", export()), Reason::PaymentDecided);
        office.take("ann", run("S", &["K"]));
    }
}

#[test]
fn a_supplier_that_no_desk_reported_is_paid_outside_runs() {
    let mut office = Office::new();
    office.ledger.send("node/dc-1", Fact::SupplierRecorded(supplier("old", 1, "OLD")));
    assert_eq!(office.refusal("ann", run("R", &["K", "O"])), Reason::InvalidBankAccount);
    office.take("ann", payment("P", &[("O", 0)]));
    office.take("bob", approved_payment("P"));
    assert_eq!((office.paid_minor(), office.pinned("P")), (300, None));
}

#[test]
fn a_restored_desk_brings_no_replaced_account_back() {
    let mut office = Office::new();
    office.report(supplier("knits", 2, "NEW"));
    office.report(supplier("knits", 1, "KNITS"));
    office.take("ann", payment("P", &[("K", 100)]));
    assert_eq!(office.pinned("P"), details("NEW"));
    // Its next change of the supplier carries the account of the backup.
    office.report(SupplierRecorded { version: 3, ..supplier("knits", 1, "KNITS") });
    assert_eq!(office.refusal("ann", run("R", &["K"])), Reason::InvalidBankAccount);
    office.report(supplier("knits", 4, "NEW"));
    office.take("bob", approved_payment("P"));
}

#[test]
fn a_restored_desk_lifts_no_block() {
    let (mut office, knits) = (Office::new(), supplier("knits", 1, "KNITS"));
    office.report(SupplierRecorded { version: 2, blocked: true, ..knits.clone() });
    office.report(SupplierRecorded { version: 3, ..knits.clone() });
    assert_eq!(office.refusal("ann", run("R", &["K"])), Reason::SupplierNotActive);
    office.report(SupplierRecorded { version: 4, unblocked_version: 4, ..knits });
    office.take("ann", run("R", &["K"]));
}

#[test]
fn merged_names_are_one_supplier() {
    let mut office = Office::new();
    let placed = PurchaseOrderPlaced { purchase_order_id: "PO-1".into(), supplier: "Northern Knits".into() };
    office.ledger.send("coordinator/1", Fact::PurchaseOrderPlaced(placed));
    assert_eq!(office.bill("BEFORE", "knits", 1), [BlockReason::OtherSupplier]);
    office.report(SupplierRecorded {
        merged_names: vec!["Northern Knits".into(), "old".into()],
        ..supplier("knits", 2, "KNITS")
    });
    assert_eq!(office.bill("AFTER", "knits", 2), []);
    assert_eq!(office.bill("STRANGER", "lamps", 2), [BlockReason::OtherSupplier]);
    assert_eq!(office.bill("o", "knits", 3), [BlockReason::DuplicateInvoice]);
    office.take("ann", run("R", &["K", "O"]));
    assert_eq!(office.pinned("R-1"), details("KNITS"));
    assert_eq!(office.refusal("ann", rejected_payment("R-2")), Reason::UnknownPayment);
}

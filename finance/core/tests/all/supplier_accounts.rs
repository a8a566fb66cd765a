//! Whatever happens on one purchase order, a supplier's account reaches zero without a journal once paper and goods agree.
//!
//! The test keeps its own count of the units on the shelf, the units on paper and the money that left the bank.

use proptest::prelude::*;
use stockmesh_finance_core::records::{Invoice, InvoiceState, OfficeRecord, invoice_key};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    AgreedPrice, BankLineUnmatched, BankPartKind, BankStatementReceived, InboundReceiptsClosed, PurchasePricesAgreed,
    ReceiptDecision, ReceiptDifferenceResolved, ReversalReason, SupplierInvoiceLine, SupplierInvoiceReceived,
};

use crate::common::*;

/// Numbers after the first choose among the receipts or documents so far.
#[derive(Clone, Copy, Debug)]
enum Step {
    Receive(i64),
    Refuse(i64),
    Return(i64, usize),
    Reprice(i64, bool),
    /// Units, their price above the order's, and carriage.
    Bill(i64, i64, i64),
    CreditUnits(i64, usize),
    CreditPrice(i64, usize),
    /// Its net amount, and whether it has VAT.
    Deposit(i64, bool),
    Release(usize),
    /// Pays a bill or takes a refund, of so many quarters of the open amount.
    Settle(i64, usize),
}

fn step() -> impl Strategy<Value = Step> {
    let (units, which) = (|| 1..7_i64, || 0..8_usize);
    prop_oneof![
        3 => units().prop_map(Step::Receive),
        1 => units().prop_map(Step::Refuse),
        2 => (units(), which()).prop_map(|(units, at)| Step::Return(units, at)),
        1 => (900..1_200_i64, any::<bool>()).prop_map(|(price, for_all)| Step::Reprice(price, for_all)),
        3 => (units(), prop_oneof![Just(0), -99..99_i64], prop_oneof![Just(0), 1..700_i64]).prop_map(|(a, b, c)| Step::Bill(a, b, c)),
        2 => (units(), which()).prop_map(|(units, at)| Step::CreditUnits(units, at)),
        1 => (1..30_i64, which()).prop_map(|(minor, at)| Step::CreditPrice(minor, at)),
        1 => (1..5_000_i64, any::<bool>()).prop_map(|(minor, has_tax)| Step::Deposit(minor, has_tax)),
        1 => which().prop_map(Step::Release),
        2 => (1..5_i64, which()).prop_map(|(quarters, at)| Step::Settle(quarters, at)),
    ]
}

struct Account {
    ledger: Ledger,
    desk: Desk,
    number: i64,
    price: i64,
    /// Id, units on the shelf, and price.
    receipts: Vec<(String, i64, i64)>,
    /// Id, and the units and amount that are not credited.
    bills: Vec<(String, i64, i64)>,
    documents: Vec<String>,
    /// Totals of all bills and credit notes. A deposit is no cost.
    billed_minor: i64,
    bank_minor: i64,
    has_credited_units: bool,
}

impl Account {
    fn id(&mut self) -> String {
        self.number += 1;
        format!("D-{}", self.number)
    }

    fn record(&mut self, id: &str) -> Invoice {
        let OfficeRecord::Invoice(invoice) = &self.ledger.books.records().office[&invoice_key(id)] else {
            panic!("{id}")
        };
        invoice.clone()
    }

    fn enter(&mut self, lines: Vec<SupplierInvoiceLine>, corrects: &str, deposit_tax_minor: i64) -> String {
        let (id, is_cost) = (self.id(), !lines[0].deposit);
        let net_minor: i64 = lines.iter().map(|line| line.net_minor).sum();
        let paper = SupplierInvoiceReceived {
            credit_note: !corrects.is_empty(),
            corrects_invoice_id: corrects.into(),
            ..invoiced(&id, lines)
        };
        // A rate of 100 % has no rounding, so the tax must equal the cost.
        let tax_minor = if is_cost { net_minor } else { deposit_tax_minor };
        let paper = if tax_minor > 0 { with_tax(paper, ("GB", 1_000_000, tax_minor), false) } else { paper };
        self.billed_minor +=
            i64::from(is_cost) * if corrects.is_empty() { paper.total_minor } else { -paper.total_minor };
        self.desk.take(&mut self.ledger, "ann", received_invoice(paper));
        self.documents.push(id.clone());
        id
    }

    fn credit(&mut self, at: usize, units: i64, minor: i64) {
        let id = self.bills[at].0.clone();
        self.has_credited_units |= units > 0;
        self.enter(vec![goods("A", units, minor)], &id, 0);
        self.bills[at] = (id, self.bills[at].1 - units, self.bills[at].2 - minor);
    }

    fn release(&mut self, id: &str) {
        // Goods that may still come are not released.
        let _ = self.desk.offer(&mut self.ledger, "bob", released_invoice(id));
        self.ledger.write();
    }

    fn settle(&mut self, id: &str, quarters: i64) {
        let (minor, document) = (self.record(id).open_minor() * quarters / 4, self.id());
        if minor > 0 {
            self.desk.take(&mut self.ledger, "ann", payment(&document, &[(id, minor)]));
            self.desk.take(&mut self.ledger, "bob", approved_payment(&document));
        } else if minor < 0 {
            // An account of its own for each refund spares the test a chain of statements.
            let statement = BankStatementReceived {
                bank: document.clone(),
                ..bank_statement(&document, &[(-minor, "", "REFUND")])
            };
            self.desk.take(&mut self.ledger, "ann", Document::BankStatementReceived(statement));
            self.desk.take(
                &mut self.ledger,
                "bob",
                matched_line(&document, 1, vec![bank_part(BankPartKind::Bill, id, -minor)]),
            );
        }
        self.bank_minor -= minor;
    }

    fn take(&mut self, step: Step) {
        let (id, price) = (self.id(), self.price);
        match step {
            Step::Receive(units) => {
                self.ledger.send("node/dc-1", received(&id, "A", units, units * price));
                self.receipts.push((id, units, price));
            }
            Step::Refuse(units) => {
                self.ledger.send("node/dc-1", received_held(&id, "A", units, units * price, &id));
                let Fact::ReceiptDifferenceResolved(refusal) = decided(&id, 1, "A", units, ReceiptDecision::Refuse)
                else {
                    unreachable!()
                };
                self.ledger.send(
                    "node/dc-1",
                    Fact::ReceiptDifferenceResolved(ReceiptDifferenceResolved { receipt_id: id, ..refusal }),
                );
            }
            Step::Return(units, at) => {
                let Some((receipt, there, price)) = self.receipts.get_mut(at).filter(|receipt| receipt.1 > 0) else {
                    return;
                };
                let units = units.min(*there);
                *there -= units;
                self.ledger.send(
                    "node/dc-1",
                    taken_back(&id, receipt, "A", units, units * *price, ReversalReason::ToSupplier),
                );
            }
            Step::Reprice(price, is_for_all) => {
                self.price = price;
                let agreed = PurchasePricesAgreed {
                    purchase_order: "PO-1".into(),
                    revision: self.number as u64,
                    node: "dc-1".into(),
                    currency_code: "GBP".into(),
                    prices: vec![AgreedPrice { order_line: 0, quantity: 1, cost_minor: price }],
                };
                if is_for_all {
                    self.desk.take(&mut self.ledger, "ann", Document::PurchasePricesAgreed(agreed));
                }
            }
            Step::Bill(units, above, carriage_minor) => {
                let carriage = SupplierInvoiceLine { carriage: true, net_minor: carriage_minor, ..Default::default() };
                let lines = [goods("A", units, units * (price + above)), carriage]
                    .into_iter()
                    .filter(|line| line.net_minor > 0);
                let id = self.enter(lines.collect(), "", 0);
                self.bills.push((id, units, units * (price + above)));
            }
            Step::CreditUnits(units, at) => {
                let Some(&(_, left @ 1.., minor)) = self.bills.get(at) else { return };
                self.credit(at, units.min(left), minor * units.min(left) / left);
            }
            Step::CreditPrice(minor, at) if self.bills.get(at).is_some_and(|bill| bill.1 > 0) => {
                self.credit(at, 0, minor)
            }
            Step::CreditPrice(..) => {}
            Step::Deposit(net_minor, has_tax) => {
                drop(self.enter(vec![deposit(net_minor)], "", i64::from(has_tax) * net_minor))
            }
            Step::Release(at) => self.documents.get(at).cloned().into_iter().for_each(|id| self.release(&id)),
            Step::Settle(quarters, at) => {
                self.documents.get(at).cloned().into_iter().for_each(|id| self.settle(&id, quarters))
            }
        }
    }

    fn release_all(&mut self) {
        self.documents.clone().iter().for_each(|id| self.release(id));
    }

    /// The supplier credits or bills the difference to the goods and returns what is left of deposits. A person closes the order and settles all.
    fn finish(&mut self) {
        let kept: i64 = self.receipts.iter().map(|receipt| receipt.1).sum();
        let excess = |account: &Self| account.bills.iter().map(|bill| bill.1).sum::<i64>() - kept;
        for at in (0..self.bills.len()).rev() {
            if excess(self) > 0 {
                self.take(Step::CreditUnits(excess(self), at));
            }
        }
        if excess(self) < 0 {
            self.take(Step::Bill(-excess(self), 0, 0));
        }
        self.ledger.send(
            "node/dc-1",
            Fact::InboundReceiptsClosed(InboundReceiptsClosed { inbound_id: "po/PO-1".into(), ..Default::default() }),
        );
        self.release_all();
        for id in self.documents.clone() {
            let record = self.record(&id);
            if record.lines[0].deposit && record.total_minor > record.deposit_minor {
                let tax_minor = record.taxes.first().map_or(0, |tax| tax.tax_minor) - record.deposit_tax.used_minor;
                let net_minor = record.total_minor - record.deposit_minor - tax_minor;
                self.enter(vec![deposit(net_minor)], &id, tax_minor);
            }
        }
        self.release_all();
        self.documents.clone().iter().for_each(|id| self.settle(id, 4));
    }

    fn balance(&mut self, account: &str) -> i64 {
        self.ledger
            .balances()
            .iter()
            .filter(|(name, _)| name.starts_with(&format!("uk {account}")))
            .map(|(_, minor)| minor)
            .sum()
    }
}

fn deposit(net_minor: i64) -> SupplierInvoiceLine {
    SupplierInvoiceLine { deposit: true, purchase_order: "PO-1".into(), net_minor, ..Default::default() }
}

/// A bill of 1,200.00 of which 1,000.00 is paid.
#[test]
fn a_prepaid_part_is_never_paid_again() {
    for found_by in ["nothing", "deposit", "card", "undone", "rest"] {
        let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
        ledger.send("node/dc-1", received("R1", "A", 10, 120_000));
        if found_by == "deposit" {
            desk.take(&mut ledger, "ann", received_invoice(invoiced("D-1", vec![deposit(100_000)])));
        }
        let bill = SupplierInvoiceReceived { prepaid_minor: 100_000, ..invoiced("I-1", vec![goods("A", 10, 120_000)]) };
        desk.take(&mut ledger, "ann", received_invoice(bill));
        if ["card", "undone", "rest"].contains(&found_by) {
            let minor = if found_by == "rest" { -20_000 } else { -100_000 };
            desk.take(&mut ledger, "ann", Document::BankStatementReceived(bank_statement("S", &[(minor, "", "CARD")])));
            desk.take(&mut ledger, "bob", matched_line("S", 1, vec![bank_part(BankPartKind::Bill, "I-1", minor)]));
        }
        if found_by == "undone" {
            let undo = BankLineUnmatched { statement_id: "S".into(), line: 1 };
            desk.take(&mut ledger, "bob", Document::BankLineUnmatched(undo));
        }
        assert!(desk.offer(&mut ledger, "ann", payment("P-1", &[("I-1", 20_001)])).is_err(), "{found_by}");
        let is_paid = desk.offer(&mut ledger, "ann", payment("P-2", &[("I-1", 0)])).is_ok();
        ledger.write();
        let records = ledger.books.records();
        let OfficeRecord::Invoice(bill) = &records.office[&invoice_key("I-1")] else { unreachable!() };
        for entry in &records.entries {
            let is_payable = entry.postings.iter().any(|posting| posting.account == "Liabilities:AccountsPayable");
            assert!(!is_payable || entry.description.contains(&format!("supplier {}", bill.supplier)), "{entry:?}");
        }
        let unmatched_minor = if ["deposit", "card"].contains(&found_by) { 0 } else { 100_000 };
        assert_eq!((is_paid, bill.open_minor()), (found_by != "rest", unmatched_minor), "{found_by}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(1_000))]

    #[test]
    fn a_suppliers_account_reaches_zero_once_paper_and_goods_agree(steps in prop::collection::vec(step(), 1..16)) {
        let (ledger, desk, receipts, bills, documents) = (Ledger::new(), Desk::default(), Vec::new(), Vec::new(), Vec::new());
        let mut account = Account { ledger, desk, number: 0, price: 1_000, receipts, bills, documents, billed_minor: 0, bank_minor: 0, has_credited_units: false };
        steps.iter().for_each(|step| account.take(*step));
        account.finish();
        let books = format!("{:?}", account.ledger.balances());
        for id in account.documents.clone() {
            let record = account.record(&id);
            prop_assert_eq!(record.state, InvoiceState::Paid, "{} {:?} {}", id, record.blocks, books);
        }
        for name in ["Liabilities:AccountsPayable", "Liabilities:Grni", "Assets:SupplierClaims", "Assets:SupplierDeposits", "Assets:GoodsHeld"] {
            prop_assert_eq!(account.balance(name), 0, "{} in {}", name, books);
        }
        let paid_minor = account.billed_minor;
        prop_assert_eq!([-account.bank_minor, -account.balance("Assets:Bank"), 2 * account.balance("Assets:InputTax")], [paid_minor; 3]);
        // Only carriage and price differences of goods that are not there may be an expense.
        let (stock_minor, spent_minor) = (account.balance("Assets:Inventory"), account.balance("Expenses"));
        prop_assert_eq!(2 * (stock_minor + spent_minor), paid_minor, "{}", books);
        let has_gone = account.has_credited_units || steps.iter().any(|step| matches!(step, Step::Return(..)));
        prop_assert!(spent_minor == 0 || has_gone, "{}", books);
        prop_assert_eq!(stock_minor == 0, account.receipts.iter().all(|receipt| receipt.1 == 0), "{}", books);
    }
}

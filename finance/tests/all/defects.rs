//! Tests the detection of planted defects. A generator that shares no code with finance makes the counterparties' documents for a small month. A
//! clean month closes. A month with defects fails on exactly those defects, each named with its amount.

use crate::common;

mod month;

use std::path::Path;

use common::facts::{
    Feeds, approved, approved_payment, bank_statement, expense, goods, invoiced, paid_line, paid_out, prepared,
    received, received_invoice, registered, request_id, returned_order, shipped, vat_price,
};
use common::{Chains, start_with};
use month::{DEFECTS, Kind, Month, month};
use stockmesh_finance::checklist::checklist;
use stockmesh_finance::fold::fold;
use stockmesh_finance::store::{open_reader, verify};
use stockmesh_finance::writer::{Handed, WriterHandle};
use stockmesh_finance_core::Settings;
use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::settings::FeeTerms;
use stockmesh_proto::common::v1::{Money, PaymentTerms};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{CloseOutcome, PayoutLineKind, SupplierPaymentLine, SupplierPaymentPrepared};
use stockmesh_types::{LegalEntity, Principal, PrincipalKind};

struct Books {
    handle: WriterHandle,
    runtime: tokio::runtime::Runtime,
    chains: Chains,
    feeds: Feeds,
    requests: u64,
}

impl Books {
    fn send(&mut self, participant: &str, fact: Fact, business_date: &str) {
        let mut sent = self.feeds.send(participant, fact);
        sent.body.business_date = business_date.into();
        let (feed, entry) = self.chains.append(&sent);
        self.runtime.block_on(self.handle.apply(feed, vec![entry])).unwrap();
    }

    fn hand(&mut self, person: &str, document: Document) {
        self.requests += 1;
        let principal = Principal { kind: PrincipalKind::User, id: person.into() };
        let handed = Handed {
            authority: stockmesh_proto::feed::v1::ApprovalAuthority::Unspecified,
            request_id: request_id(self.requests),
            principal,
            document,
        };
        self.runtime.block_on(self.handle.hand_in(handed)).unwrap();
    }

    fn keep(&mut self, month: Month) {
        let Month { receipts, orders, shipments, returns, invoices, payments, payouts, bank, journals, silent, .. } =
            month;
        for node in ["dc-1", "st-1"] {
            self.send("coordinator/1", registered(node, "uk"), "2026-01-02");
        }
        for one in receipts {
            let Fact::StockReceived(mut fact) = received(&one.id, &one.item, one.units, one.cost) else {
                unreachable!()
            };
            fact.reference = one.order;
            fact.lines[0].cost = Some(Money { currency_code: one.currency.into(), minor: one.cost });
            self.send("node/dc-1", Fact::StockReceived(fact), "2026-01-05");
        }
        for one in orders {
            let lines = [(one.item.as_str(), one.units, vat_price(one.sales, 0, 0))];
            self.send("coordinator/1", ordered(&one.id, &lines), "2026-01-06");
        }
        for one in shipments {
            self.send("node/dc-1", shipped(&one.id, &one.order, &[(1, &one.item, one.units)]), "2026-01-08");
        }
        for one in returns {
            self.send("node/dc-1", returned_order(&one.id, &one.order, 1, &one.item, one.units), "2026-01-09");
        }
        for one in invoices {
            let mut line = goods(&one.item, one.units, one.net);
            line.purchase_order = one.order;
            let line = if one.expense { expense("Expenses:Marketing", one.net) } else { line };
            let mut invoice = invoiced(&one.id, vec![line]);
            (invoice.supplier, invoice.invoice_number) = (one.supplier, one.number);
            invoice.currency_code = one.currency.into();
            self.hand("ann", received_invoice(invoice));
        }
        for one in payments {
            let lines = vec![SupplierPaymentLine { invoice_id: one.invoice, amount_minor: 0 }];
            let (payment_id, date, bank) = (one.id.clone(), "2026-01-20".into(), "Main".into());
            let payment = SupplierPaymentPrepared { payment_id, date, bank, lines };
            self.hand("ann", Document::SupplierPaymentPrepared(payment));
            if one.approved {
                self.hand("bob", approved_payment(&one.id));
            }
        }
        for one in payouts {
            let line = |line: month::PaidLine| {
                let kind = if line.kind == Kind::Sale { PayoutLineKind::Sale } else { PayoutLineKind::Refund };
                paid_line(kind, &line.order, line.amount, line.fee)
            };
            let payout = paid_out(&one.id, one.lines.into_iter().map(line).collect());
            self.hand("ann", Document::PayoutReceived(payout));
        }
        let lines: Vec<_> =
            bank.iter().map(|line| (line.amount, line.reference.as_str(), line.text.as_str())).collect();
        self.hand("ann", Document::BankStatementReceived(bank_statement("B-1", &lines)));
        self.hand(
            "ann",
            Document::JournalPrepared(prepared(
                "J-0",
                "2026-01-31",
                &[("Expenses:Rent", 5), ("Assets:Prepayments", -5)],
            )),
        );
        self.hand("bob", approved("J-0"));
        for (id, minor) in journals {
            let lines = [("Expenses:Rent", minor), ("Liabilities:Accruals", -minor)];
            self.hand("ann", Document::JournalPrepared(prepared(&id, "2026-01-31", &lines)));
        }
        // A day of February shows that January's facts are in.
        for node in ["dc-1", "st-1"] {
            if node == "dc-1" || !silent {
                self.send(&format!("node/{node}"), received("R-FEB", "NEXT", 1, 1), "2026-02-01");
            }
        }
        self.send("coordinator/1", registered("dc-9", "ie"), "2026-02-01");
    }
}

fn ordered(id: &str, lines: &[(&str, i64, Option<stockmesh_proto::common::v1::LinePrice>)]) -> Fact {
    common::facts::ordered(id, PaymentTerms::Prepaid, lines)
}

/// Whether a checklist line is only a note: figures that tie, or the progress of participants.
fn is_note(detail: &str) -> bool {
    let begins =
        ["goods received and not invoiced: ", "posted invoices to pay: ", "exceptions of payouts: ", "layers are"];
    begins.iter().any(|words| detail.starts_with(words))
        || detail.contains(" has come to ")
        || detail.ends_with("numbered without a gap")
}

/// The faults of January's checklist, each with its item.
fn faults(dir: &Path, month: Month) -> Vec<(String, String)> {
    let mut settings = Settings::default();
    settings.payables.price_tolerance_ppm = 0;
    settings.payables.invoice_days = month::INVOICE_DAYS;
    settings.settlement.payout_days = month::PAYOUT_DAYS;
    settings.settlement.bank_days = month::BANK_DAYS;
    let terms = FeeTerms { fee_ppm: month::FEE_PPM, fee_fixed_minor: month::FEE_FIXED };
    settings.settlement.providers.insert("Stripe".into(), terms);
    let (handle, writer) = start_with(dir, settings);
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    let mut books = Books { handle, runtime, chains: Chains::default(), feeds: Feeds::default(), requests: 0 };
    books.keep(month);
    drop(books);
    writer.join().unwrap();
    let reader = open_reader(dir).unwrap();
    assert_eq!(verify(&reader, |_| {}).unwrap().findings, []);
    let (entity, period) = (LegalEntity::new("uk").unwrap(), Period::parse("2026-01").unwrap());
    let items = reader.snapshot(|reader| checklist(reader, &entity, period)).unwrap().draft.items;
    let mut faults = Vec::new();
    for item in items.into_iter().filter(|item| item.outcome() != CloseOutcome::Pass) {
        let found = item.details.into_iter().filter(|detail| !is_note(detail));
        faults.extend(found.map(|detail| (item.item.clone(), detail)));
    }
    faults
}

fn check(seed: u64, planted: &[usize]) {
    let dir = tempfile::tempdir().unwrap();
    let month = month(seed, planted);
    let expected = month.expected.clone();
    let mut left = faults(dir.path(), month);
    for one in &expected {
        let says = |(item, detail): &(String, String)| {
            item == one.item && one.words.iter().all(|word| detail.contains(word.as_str()))
        };
        let Some(at) = left.iter().position(says) else {
            panic!("defect {}: {one:?} is not among {left:#?}", one.defect)
        };
        left.remove(at);
    }
    assert_eq!(left, [], "nothing else fails with {planted:?} planted");
}

#[test]
fn a_clean_month_passes() {
    for seed in 1..4 {
        check(seed, &[]);
    }
}

#[test]
fn the_close_fails_on_exactly_the_defects_that_were_planted() {
    check(7, &(0..DEFECTS).collect::<Vec<_>>());
    // Some of them at a time: none hides another, and none needs another.
    for seed in 1_usize..7 {
        let some: Vec<usize> = (0..DEFECTS).filter(|defect| (defect * 7 + seed * 3) % 6 < 1 + seed % 2).collect();
        check(seed as u64, &some);
    }
}

#[test]
fn books_with_defects_are_recomputed_from_the_raw_feeds() {
    let dir = tempfile::tempdir().unwrap();
    faults(dir.path(), month(11, &(0..DEFECTS).collect::<Vec<_>>()));
    let again = fold(&open_reader(dir.path()).unwrap(), dir.path(), |_, _| {}).unwrap();
    assert_eq!((again.findings.as_slice(), again.impossible.as_str()), (&[][..], ""));
}

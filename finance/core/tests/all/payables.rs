//! Tests suppliers' invoices: matching, blocking, release, the posting of differences, duplicates and payments. Amounts are computed by hand.

use crate::common;

use common::*;
use stockmesh_finance_core::records::{Approval, Invoice, InvoiceState, OfficeRecord, invoice_key, payment_key};
use stockmesh_finance_core::settings::Payables;
use stockmesh_finance_core::{Offered, Settings};
use stockmesh_proto::common::v1::PaymentTerms::OnAccount;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{PurchaseOrderPlaced, ReceiptDecision, SupplierInvoiceReceived, SupplierInvoiceTax};
use stockmesh_types::Reason;

fn invoice(ledger: &mut Ledger, id: &str) -> Invoice {
    ledger.write();
    match ledger.books.records().office.get(&invoice_key(id)) {
        Some(OfficeRecord::Invoice(invoice)) => invoice.clone(),
        other => panic!("{id}: {other:?}"),
    }
}

fn blocks(ledger: &mut Ledger, id: &str) -> Vec<(String, i64)> {
    invoice(ledger, id).blocks.iter().map(|block| (block.reason.code().to_owned(), block.amount_minor)).collect()
}

fn of(ledger: &mut Ledger, account: &str) -> i64 {
    ledger.write();
    ledger.balances().get(&format!("uk {account} GBP")).copied().unwrap_or(0)
}

/// Finance rule "supplier invoice, matched": GRNI at order cost, input tax, accounts payable.
#[test]
fn an_invoice_that_matches_clears_what_was_received() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    ledger.send("node/dc-1", received("R1", "A", 10, 1_000));
    // VAT 20 % of 10.00 is 2.00.
    let invoice_1 = with_tax(invoiced("I-1", vec![goods("A", 10, 1_000)]), ("GB", 200_000, 200), false);
    expect(
        desk.take(&mut ledger, "ann", received_invoice(invoice_1)),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Liabilities:Grni 1000
         Liabilities:AccountsPayable -1000
         Assets:InputTax:GB 200
         Liabilities:AccountsPayable -200",
    );
    assert_eq!(invoice(&mut ledger, "I-1").state, InvoiceState::Payable);
    assert_eq!(of(&mut ledger, "Liabilities:Grni"), 0);
    // In parts, of two receipts: 3 units of the first at 100, 1 of 4 at 101 (404 for 4).
    ledger.send("node/dc-1", received("R2", "B", 3, 300));
    ledger.send("node/dc-1", received("R3", "B", 4, 404));
    expect(
        desk.take(&mut ledger, "ann", received_invoice(invoiced("I-2", vec![goods("B", 4, 401)]))),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Liabilities:Grni 300
         Liabilities:AccountsPayable -300
         Liabilities:Grni 101
         Liabilities:AccountsPayable -101",
    );
    assert_eq!(of(&mut ledger, "Liabilities:Grni"), -303);
}

/// IAS 2: a price difference is cost of the goods, wherever they are: 4 of 10 on hand, 2 in transit, 4 sold.
#[test]
fn a_price_difference_goes_where_the_goods_are() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    ledger.send("node/dc-1", received("R1", "A", 10, 1_000));
    ledger.send("coordinator/1", ordered("O1", OnAccount, &[("A", 4, vat_price(1_000, 0, 0))]));
    ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 4)]));
    ledger.send("node/dc-1", transfer_shipped("S2", "X1", "st-1", &[(1, "A", 2)]));
    // 10.20 for 10.00 is the tolerance of 2 %: of 20, 8 on hand, 4 in transit, 8 sold.
    expect(
        desk.take(&mut ledger, "ann", received_invoice(invoiced("I-1", vec![goods("A", 10, 1_020)]))),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Liabilities:Grni 1000
         Liabilities:AccountsPayable -1000
         Assets:Inventory:Dc-1 8
         Liabilities:AccountsPayable -8
         Assets:InTransit:Dc-1-to-st-1 4
         Liabilities:AccountsPayable -4
         Expenses:CostOfGoodsSold 8
         Liabilities:AccountsPayable -8",
    );
    // Goods on their way arrive with their share: 200 + 4.
    expect(
        ledger.send("node/st-1", transfer_received("B1", "X1", "dc-1", (1, "A"), [2, 0, 0], [0, 0, 0])),
        "transfer.received/1 uk 2026-01-07/2026-01-07
         Assets:Inventory:St-1 204
         Assets:InTransit:Dc-1-to-st-1 -204",
    );
    // The goods on hand are sold at their new cost: 408 for 4.
    ledger.send("node/dc-1", adjusted("L1", "A", -4, stockmesh_proto::feed::v1::AdjustReason::Loss));
    assert_eq!(of(&mut ledger, "Expenses:Shrinkage:Dc-1"), 408);
    assert_eq!(of(&mut ledger, "Assets:Inventory:Dc-1"), 0);
}

/// Goods that arrived at another node before the invoice: their share goes to the layer there, as far as it is on hand.
#[test]
fn a_difference_follows_goods_to_the_node_where_they_arrived() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    ledger.send("node/dc-1", received("R1", "A", 10, 1_000));
    ledger.send("node/dc-1", transfer_shipped("S1", "X1", "st-1", &[(1, "A", 6)]));
    ledger.send("node/st-1", transfer_received("B1", "X1", "dc-1", (1, "A"), [6, 0, 0], [0, 0, 0]));
    ledger.send("node/st-1", adjusted("L1", "A", -3, stockmesh_proto::feed::v1::AdjustReason::Loss));
    // Of 20: 8 at dc-1; 12 for 6 that moved, half of which are left.
    expect(
        desk.take(&mut ledger, "ann", received_invoice(invoiced("I-1", vec![goods("A", 10, 1_020)]))),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Liabilities:Grni 1000
         Liabilities:AccountsPayable -1000
         Assets:Inventory:Dc-1 8
         Liabilities:AccountsPayable -8
         Assets:InTransit:Dc-1-to-st-1 12
         Liabilities:AccountsPayable -12
         transfer.received/1 uk 2026-01-10/2026-01-12
         Assets:Inventory:St-1 12
         Assets:InTransit:Dc-1-to-st-1 -12
         cost.late/1 uk 2026-01-10/2026-01-12
         Expenses:CostOfGoodsSold 6
         Assets:Inventory:St-1 -6",
    );
}

#[test]
fn a_price_beyond_the_tolerance_is_blocked_until_a_second_person_accepts_it() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    ledger.send("node/dc-1", received("R1", "A", 10, 1_000));
    for (id, net, blocked) in [("HIGH", 1_021, 21), ("LOW", 979, -21)] {
        let document = received_invoice(invoiced(id, vec![goods("A", 10, net)]));
        expect(desk.take(&mut ledger, "ann", document), "");
        assert_eq!(blocks(&mut ledger, id), [("PRICE_DIFFERENCE".to_owned(), blocked)]);
    }
    let own = desk.offer(&mut ledger, "ann", released_invoice("LOW")).unwrap_err();
    assert_eq!(own.reason, Reason::SamePerson);
    // Less than the order: stock is worth less.
    expect(
        desk.take(&mut ledger, "bob", released_invoice("LOW")),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Liabilities:Grni 1000
         Liabilities:AccountsPayable -1000
         Assets:Inventory:Dc-1 -21
         Liabilities:AccountsPayable 21",
    );
    assert_eq!(invoice(&mut ledger, "LOW").difference_minor, -21);
    // The other one now waits for goods: nobody can accept those.
    desk.take(&mut ledger, "bob", released_invoice("HIGH"));
    assert_eq!(blocks(&mut ledger, "HIGH"), [("NOT_RECEIVED".to_owned(), 1_021)]);
    let nothing = desk.offer(&mut ledger, "bob", released_invoice("HIGH")).unwrap_err();
    assert_eq!(nothing.reason, Reason::GoodsNotReceived);
    desk.take(&mut ledger, "ann", rejected_invoice("HIGH"));
    assert_eq!(desk.offer(&mut ledger, "bob", released_invoice("HIGH")).unwrap_err().reason, Reason::InvoiceDecided);
    assert_eq!(desk.offer(&mut ledger, "bob", released_invoice("I-9")).unwrap_err().reason, Reason::UnknownInvoice);
}

#[test]
fn an_invoice_for_goods_that_have_not_arrived_is_posted_by_their_receipt() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    expect(desk.take(&mut ledger, "ann", received_invoice(invoiced("I-1", vec![goods("A", 12, 1_200)]))), "");
    assert_eq!(blocks(&mut ledger, "I-1"), [("NOT_RECEIVED".to_owned(), 1_200)]);
    ledger.send("node/dc-1", received("R1", "A", 10, 1_000));
    assert_eq!(blocks(&mut ledger, "I-1"), [("NOT_RECEIVED".to_owned(), 200)]);
    let document = received_invoice(invoiced("I-2", vec![goods("A", 12, 1_200)]));
    desk.take(&mut ledger, "ann", document);
    let waiting: Vec<_> =
        blocks(&mut ledger, "I-2").into_iter().map(|(reason, amount)| format!("{reason} {amount}")).collect();
    assert_eq!(waiting, ["DUPLICATE_INVOICE 1200", "NOT_RECEIVED 200"]);
    desk.take(&mut ledger, "bob", rejected_invoice("I-2"));
    let lines = ledger.send("node/dc-1", received("R2", "A", 2, 200));
    assert!(lines.contains(&"  Liabilities:AccountsPayable -1000".to_owned()), "{lines:?}");
    assert_eq!(invoice(&mut ledger, "I-1").state, InvoiceState::Payable);
    assert_eq!(of(&mut ledger, "Liabilities:Grni"), 0);
    assert_eq!(of(&mut ledger, "Liabilities:AccountsPayable"), -1_200);
}

#[test]
fn what_looks_like_an_invoice_that_is_there_waits_for_a_person() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    ledger.send("node/dc-1", received("R1", "A", 30, 3_000));
    desk.take(&mut ledger, "ann", received_invoice(invoiced("INV-4711", vec![goods("A", 10, 1_000)])));
    let with = |id: &str, change: fn(&mut SupplierInvoiceReceived)| {
        let mut invoice = invoiced(id, vec![goods("A", 10, 1_000)]);
        change(&mut invoice);
        received_invoice(invoice)
    };
    for (id, document, is_blocked) in [
        ("D-1", with("D-1", |one| one.invoice_number = "inv 04711".into()), true),
        ("D-2", with("D-2", |one| one.invoice_number = "INV4711".into()), true),
        (
            "D-3",
            with("D-3", |one| {
                one.invoice_number = "INV-4712".into();
                one.invoice_date = "2026-02-01".into()
            }),
            true,
        ),
        (
            "D-4",
            with("D-4", |one| {
                one.supplier = "S-2".into();
                one.invoice_number = "INV-4711".into()
            }),
            false,
        ),
    ] {
        desk.take(&mut ledger, "ann", document);
        let found = blocks(&mut ledger, id);
        let duplicate = found.iter().any(|(reason, amount)| reason == "DUPLICATE_INVOICE" && *amount == 1_000);
        assert_eq!(duplicate, is_blocked, "{id}: {found:?}");
    }
    let detail = invoice(&mut ledger, "D-2").blocks[0].detail.clone();
    assert!(detail.contains("INV-4711") && detail.contains("the same number"), "{detail}");
    // A second person may say that it is none.
    desk.take(&mut ledger, "bob", released_invoice("D-3"));
    assert_eq!(invoice(&mut ledger, "D-3").state, InvoiceState::Payable);
    // A rejected invoice is no longer compared with others.
    desk.take(&mut ledger, "bob", rejected_invoice("D-1"));
    desk.take(&mut ledger, "bob", rejected_invoice("D-2"));
}

#[test]
fn an_expense_and_a_tax_that_is_not_recovered() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    ledger.send("node/dc-1", received("R1", "A", 10, 1_000));
    // Sales tax 7.25 % of 15.00 is 108.75, rounded to 1.09; 1000 : 500 of it is 73 : 36.
    let bill = invoiced("I-1", vec![goods("A", 10, 1_000), expense("Expenses:Freight", 500)]);
    let bill = with_tax(bill, ("US-OH", 72_500, 109), true);
    expect(desk.take(&mut ledger, "ann", received_invoice(bill)), "");
    assert_eq!(blocks(&mut ledger, "I-1"), [("NO_PURCHASE_ORDER".to_owned(), 500)]);
    expect(
        desk.take(&mut ledger, "bob", released_invoice("I-1")),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Liabilities:Grni 1000
         Liabilities:AccountsPayable -1000
         Assets:Inventory:Dc-1 73
         Liabilities:AccountsPayable -73
         Expenses:Freight 536
         Liabilities:AccountsPayable -536",
    );
}

#[test]
fn goods_that_are_held_are_owed_until_they_are_refused_and_invoiced_when_they_stay() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    ledger.send("node/dc-1", received_held("R1", "A", 10, 1_000, "E1"));
    desk.take(&mut ledger, "ann", received_invoice(invoiced("I-1", vec![goods("A", 6, 600)])));
    assert_eq!(blocks(&mut ledger, "I-1"), [("NOT_RECEIVED".to_owned(), 600)]);
    ledger.send("node/dc-1", decided("E1", 1, "A", 4, ReceiptDecision::Refuse));
    assert_eq!(of(&mut ledger, "Liabilities:Grni"), -600);
    ledger.send("node/dc-1", decided("E1", 2, "A", 6, ReceiptDecision::Accept));
    assert_eq!((of(&mut ledger, "Liabilities:Grni"), of(&mut ledger, "Liabilities:AccountsPayable")), (0, -600));
}

#[test]
fn an_invoice_that_is_wrong_is_refused_and_leaves_nothing() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    ledger.send("node/dc-1", received("R1", "A", 10, 1_000));
    ledger.write();
    let office = ledger.books.records().office.clone();
    type Change = fn(&mut SupplierInvoiceReceived);
    let cases: [(Change, Reason, &str); 14] = [
        (|i| i.invoice_id = "no id!".into(), Reason::InvalidId, "invoice.invoice_id"),
        (|i| i.supplier.clear(), Reason::MissingField, "invoice.supplier"),
        (|i| i.invoice_number = " - ".into(), Reason::InvalidValue, "invoice.invoice_number"),
        (|i| i.entity.clear(), Reason::MissingField, "invoice.entity"),
        (|i| i.currency_code = "gbp".into(), Reason::InvalidCurrency, "invoice.currency_code"),
        (|i| i.due_date = "soon".into(), Reason::InvalidDate, "invoice.due_date"),
        (|i| i.lines.clear(), Reason::MissingField, "invoice.lines"),
        (|i| i.total_minor += 1, Reason::Unbalanced, "invoice.total_minor"),
        (|i| i.lines[0].net_minor = -1, Reason::AmountNegative, "invoice.lines[0].net_minor"),
        (|i| i.lines[0].quantity = 0, Reason::QuantityNotPositive, "invoice.lines[0].quantity"),
        (|i| i.lines[0].account = "Expenses:Rent".into(), Reason::InvalidValue, "invoice.lines[0].account"),
        (|i| i.lines[0].stock_key = None, Reason::MissingField, "invoice.lines[0].stock_key"),
        (|i| i.lines.push(i.lines[0].clone()), Reason::DuplicateLine, "invoice.lines[1]"),
        (|i| *i = with_tax(i.clone(), ("GB", 200_000, 202), false), Reason::TaxMismatch, "invoice.taxes[0].tax_minor"),
    ];
    for (change, reason, field) in cases {
        let mut wrong = invoiced("I-1", vec![goods("A", 10, 1_000)]);
        change(&mut wrong);
        let reject = desk.offer(&mut ledger, "ann", received_invoice(wrong)).unwrap_err();
        assert_eq!((reject.reason, reject.field.as_str()), (reason, field), "{reject}");
    }
    ledger.write();
    assert_eq!(ledger.books.records().office, office);
}

#[test]
fn taxes_may_be_rounded_to_whole_units_and_one_rate_may_be_credited() {
    // Currency, the lines' net, each tax's rate in percent with its base and amount, and whether the invoice is taken.
    type Case = (&'static str, i64, &'static [(u32, i64, i64)], bool);
    let cases: [Case; 9] = [
        ("HUF", 1_002_000, &[(27, 1_002_000, 270_500)], true),
        ("HUF", 1_002_000, &[(27, 1_002_000, 270_300)], false),
        ("SEK", 10_150, &[(25, 10_150, 2_500)], true),
        ("SEK", 10_150, &[(25, 10_150, 2_400)], false),
        ("SEK", 10_150, &[(25, 10_150, 2_510)], false),
        // Food is returned while mugs are billed; the total is rounded down.
        ("EUR", 8_000, &[(19, 10_000, 1_900), (7, -2_000, -140)], true),
        ("CHF", 9_998, &[(10, 10_000, 1_000)], true),
        ("EUR", 8_000, &[(19, 10_000, 1_900)], false),
        ("EUR", 100, &[(19, 100_100, 19_019), (0, -100_000, 0)], false),
    ];
    for (currency, net_minor, taxes, is_taken) in cases {
        let mut bill = invoiced("I-1", vec![expense("Expenses:Rent", net_minor)]);
        bill.currency_code = currency.into();
        for &(percent, taxable_minor, tax_minor) in taxes {
            let (jurisdiction, rate_ppm) = ("GB".into(), percent * 10_000);
            bill.taxes.push(SupplierInvoiceTax {
                jurisdiction,
                rate_ppm,
                taxable_minor,
                tax_minor,
                irrecoverable: false,
                ..Default::default()
            });
            bill.total_minor += tax_minor;
        }
        let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
        let refused = desk.offer(&mut ledger, "ann", received_invoice(bill.clone())).err().map(|reject| reject.reason);
        assert_eq!(refused, (!is_taken).then_some(Reason::TaxMismatch), "{currency} {taxes:?}");
        if is_taken {
            desk.take(&mut ledger, "bob", released_invoice("I-1"));
            let posted = invoice(&mut ledger, "I-1");
            assert_eq!((posted.state, posted.open_minor()), (InvoiceState::Payable, bill.total_minor));
        }
        // Earlier rules take none of them.
        let mut earlier = Ledger::new();
        earlier.books.keep_by(Settings { practice: 11, ..Settings::default() });
        Desk::default().offer(&mut earlier, "ann", received_invoice(bill)).unwrap_err();
    }
}

#[test]
fn payments_take_two_people_above_the_threshold_and_pay_nothing_twice() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    let payables = Payables { payment_alone_minor: 500, ..Payables::default() };
    let alone = Settings { payables, ..Settings::default() };
    ledger.books.keep_by(alone.clone());
    ledger.send("node/dc-1", received("R1", "A", 20, 2_000));
    let mut other = invoiced("I-3", vec![goods("A", 3, 300)]);
    other.supplier = "S-2".into();
    for document in [
        invoiced("I-1", vec![goods("A", 10, 1_000)]),
        invoiced("X-2", vec![goods("A", 5, 500)]),
        other,
        invoiced("BLOCKED", vec![goods("A", 99, 9_900)]),
    ] {
        desk.take(&mut ledger, "ann", received_invoice(document));
    }
    let refused = |ledger: &mut Ledger, desk: &mut Desk, person: &str, document| {
        desk.offer(ledger, person, document).unwrap_err().reason
    };
    for (lines, reason) in [
        (&[][..], Reason::MissingField),
        (&[("I-9", 0)], Reason::UnknownInvoice),
        (&[("I-1", 0), ("I-1", 0)], Reason::DuplicateLine),
        (&[("I-1", 0), ("I-3", 0)], Reason::CurrencyMismatch),
        (&[("BLOCKED", 0)], Reason::InvoiceNotPayable),
        (&[("I-1", 1_001)], Reason::InvoiceNotPayable),
        (&[("I-1", -1)], Reason::InvoiceNotPayable),
    ] {
        assert_eq!(refused(&mut ledger, &mut desk, "ann", payment("P-1", lines)), reason, "{lines:?}");
    }
    // 5.00 takes one person, more takes two.
    expect(
        desk.take(&mut ledger, "ann", payment("P-1", &[("X-2", 0)])),
        "supplier.paid/1 uk 2026-01-31/2026-01-31
         Liabilities:AccountsPayable 500
         Assets:Bank:Main -500",
    );
    assert_eq!(invoice(&mut ledger, "X-2").state, InvoiceState::Paid);
    expect(desk.take(&mut ledger, "ann", payment("P-2", &[("I-1", 600)])), "");
    // Amounts in payments that wait are reserved.
    assert_eq!(refused(&mut ledger, &mut desk, "ann", payment("P-3", &[("I-1", 401)])), Reason::InvoiceNotPayable);
    assert_eq!(refused(&mut ledger, &mut desk, "ann", approved_payment("P-2")), Reason::SamePerson);
    assert_eq!(refused(&mut ledger, &mut desk, "bob", approved_payment("P-9")), Reason::UnknownPayment);
    expect(
        desk.take(&mut ledger, "bob", approved_payment("P-2")),
        "supplier.paid/1 uk 2026-01-31/2026-01-31
         Liabilities:AccountsPayable 600
         Assets:Bank:Main -600",
    );
    assert_eq!(desk.offer(&mut ledger, "bob", approved_payment("P-2")), Ok(Offered::Repeated));
    assert_eq!(refused(&mut ledger, &mut desk, "eve", rejected_payment("P-2")), Reason::PaymentDecided);
    // Where every payment takes two people, a rejected one frees what it reserved.
    let strict = Settings { payables: Payables::default(), ..Settings::default() };
    ledger.books.keep_by(strict);
    desk.take(&mut ledger, "ann", payment("P-4", &[("I-1", 400)]));
    desk.take(&mut ledger, "bob", rejected_payment("P-4"));
    ledger.books.keep_by(alone);
    // Ann has paid her 5.00 of the day, under any spelling. Eve has not.
    expect(desk.take(&mut ledger, "Ann", payment("P-6", &[("I-3", 1)])), "");
    desk.take(&mut ledger, "eve", payment("P-5", &[("I-1", 0)]));
    assert_eq!(invoice(&mut ledger, "I-1").state, InvoiceState::Paid);
    ledger.write();
    let states: Vec<_> = ["P-1", "P-2", "P-4", "P-5"]
        .map(|id| match ledger.books.records().office.get(&payment_key(id)) {
            Some(OfficeRecord::Payment(payment)) => payment.state,
            other => panic!("{id}: {other:?}"),
        })
        .into();
    assert_eq!(states, [Approval::Posted, Approval::Posted, Approval::Rejected, Approval::Posted]);
    // Accounts payable are the open invoices: I-3.
    assert_eq!(of(&mut ledger, "Liabilities:AccountsPayable"), -300);
}

#[test]
fn an_invoice_of_another_supplier_is_blocked_and_leaves_the_goods_to_the_right_one() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    let placed = PurchaseOrderPlaced { purchase_order_id: "PO-1".into(), supplier: "S-1".into() };
    ledger.send("coordinator/1", Fact::PurchaseOrderPlaced(placed));
    let other = SupplierInvoiceReceived { supplier: "S-2".into(), ..invoiced("I-1", vec![goods("A", 10, 1_000)]) };
    desk.take(&mut ledger, "ann", received_invoice(other));
    ledger.send("node/dc-1", received("R1", "A", 20, 2_000));
    assert_eq!(blocks(&mut ledger, "I-1"), [("OTHER_SUPPLIER".to_owned(), 1_000)]);
    let detail = "line 1: PO-1 was ordered from S-1, and the invoice is from S-2";
    assert_eq!(invoice(&mut ledger, "I-1").blocks[0].detail, detail);
    assert_eq!(of(&mut ledger, "Liabilities:AccountsPayable"), 0);
    desk.take(&mut ledger, "ann", received_invoice(invoiced("I-2", vec![goods("A", 10, 1_000)])));
    assert_eq!(invoice(&mut ledger, "I-2").state, InvoiceState::Payable);
    // A second person may know that the supplier bills through a factor.
    desk.take(&mut ledger, "bob", released_invoice("I-1"));
    assert_eq!(of(&mut ledger, "Liabilities:AccountsPayable"), -2_000);
}

#[test]
fn only_somebody_who_may_pay_any_amount_alone_releases_their_own_bill() {
    for (payment_alone_minor, is_taken) in [(1_000_000, false), (i64::MAX, true)] {
        let (mut ledger, mut desk, mut settings) = (Ledger::new(), Desk::default(), Settings::default());
        settings.payables.payment_alone_minor = payment_alone_minor;
        ledger.books.keep_by(settings);
        desk.take(&mut ledger, "ann", received_invoice(invoiced("I-1", vec![expense("Expenses:Rent", 500)])));
        assert_eq!(desk.offer(&mut ledger, "ann", released_invoice("I-1")).is_ok(), is_taken);
    }
}

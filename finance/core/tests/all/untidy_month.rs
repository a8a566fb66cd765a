//! Tests a month with mistyped codes, wrong clocks and documents that never arrive. The books must still be correct, and state the reasons.

use crate::common;

use common::*;
use prost::Message;
use stockmesh_finance_core::Settings;
use stockmesh_proto::common::v1::PaymentTerms::OnShipment;
use stockmesh_proto::common::v1::{TaxRegime, Tender};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    AdjustReason, Disposition, PeriodMarked, PeriodReopenProposed, PeriodSoftClosed, SuspenseAction,
    SuspenseResolutionApproved, SuspenseResolutionProposed,
};
use stockmesh_types::{DAY_MS, NodeId, Reason};

/// Posts a fact that its writer's clock stamped `days` after it arrived.
fn ahead(ledger: &mut Ledger, participant: &str, fact: Fact, days: i64, business_date: &str) -> Vec<String> {
    let mut sent = ledger.feeds.send(participant, fact);
    sent.body.time_ms += days * DAY_MS;
    sent.body.business_date = business_date.into();
    let before = ledger.books.records().entries.len();
    ledger.books.post(&sent.source, &sent.body.encode_to_vec(), &sent.body, TIME_MS).unwrap();
    ledger.write();
    ledger.books.records().entries[before..].iter().flat_map(show).collect()
}

#[test]
fn what_a_wrong_clock_stamps_is_of_the_day_on_which_it_arrived() {
    let mut ledger = Ledger::new();
    expect(
        ahead(&mut ledger, "node/dc-1", received("R1", "A", 5, 500), 300, "2026-11-01"),
        "receipt.purchase/1 uk 2026-01-05/2026-01-05
         Assets:Inventory:Dc-1 500
         Liabilities:Grni -500",
    );
    // A clock that is right, of a node whose day has begun before that of UTC.
    let lines = ahead(&mut ledger, "node/dc-1", received("R2", "A", 5, 500), 0, "2026-01-06");
    assert_eq!(lines[0], "receipt.purchase/1 uk 2026-01-06/2026-01-06");
    // Nobody has finished a day that is still to come.
    let last_seq = ledger.feeds.last_seq("node/dc-1");
    let marked = Fact::PeriodMarked(PeriodMarked { business_date: "2026-10-31".into(), last_seq });
    ahead(&mut ledger, "node/dc-1", marked, 300, "2026-11-01");
    assert_eq!(ledger.reasons(), [""; 0]);
    let node = &ledger.books.records().nodes[&NodeId::new("dc-1").unwrap()];
    assert_eq!(node.marked.unwrap().to_string(), "2026-01-04");
}

/// Earlier releases accepted a receipt in `GPB`, and then suspended every correct receipt of that item.
#[test]
fn a_mistyped_currency_ends_with_the_goods() {
    let mut ledger = Ledger::new();
    ledger.send("node/dc-1", received_in("GPB", received("R1", "A", 5, 500)));
    ledger.send("node/dc-1", received("R2", "A", 1, 100));
    // No rate turns one into the other.
    assert_eq!(ledger.reasons(), ["UNKNOWN_EXCHANGE_RATE whole"]);
    ledger.send("node/dc-1", adjusted("L1", "A", -5, AdjustReason::Loss));
    expect(
        ledger.send("node/dc-1", received("R3", "A", 7, 700)),
        "receipt.purchase/1 uk 2026-01-07/2026-01-07
         Assets:Inventory:Dc-1 700
         Liabilities:Grni -700",
    );
    // A fact that was set apart is posted when somebody has it tried again.
    let mut desk = Desk::default();
    let fact = resolution("X1", ("node/dc-1", 2), SuspenseAction::Retry);
    expect(desk.take(&mut ledger, "ann", Document::SuspenseResolutionProposed(fact)), "");
    expect(
        desk.take(&mut ledger, "bob", agreed("X1")),
        "receipt.purchase/1 uk 2026-01-07/2026-01-07
         Assets:Inventory:Dc-1 100
         Liabilities:Grni -100",
    );
    assert_eq!(ledger.reasons(), [""; 0]);
}

/// A shop that keeps its books in pounds measures goods in pounds from the first receipt on, where a rate is known.
#[test]
fn goods_from_abroad_are_kept_in_the_entitys_own_currency_from_the_start() {
    let mut ledger = Ledger::new();
    ledger.books.keep_by(keeping(&[("uk", "GBP")]));
    let mut desk = Desk::default();
    desk.take(&mut ledger, "ann", euro_rates("2026-01-06", &[("GBP", "0.80")]));
    ledger.send("node/dc-1", received_in("EUR", received("R1", "A", 10, 10_000)));
    let lines = ledger.send("node/dc-1", sold("C1", Tender::Cash, &[("A", 10, vat_price(20_000, 0, 0))]));
    assert!(lines.contains(&"  Expenses:CostOfGoodsSold 8000".to_owned()), "{lines:?}");
    assert_eq!(ledger.balances()["uk Expenses:CostOfGoodsSold GBP"], 8_000);
}

fn resolution(id: &str, (participant, seq): (&str, u64), action: SuspenseAction) -> SuspenseResolutionProposed {
    SuspenseResolutionProposed {
        resolution_id: id.into(),
        participant: participant.into(),
        epoch: 1,
        seq,
        action: action.into(),
        reason: "the receipt is lost".into(),
        ..SuspenseResolutionProposed::default()
    }
}

fn agreed(id: &str) -> Document {
    let note = String::new();
    Document::SuspenseResolutionApproved(SuspenseResolutionApproved { resolution_id: id.into(), note })
}

/// Four units at 0.25 were sent, and the store accepts a fifth.
#[test]
fn a_surplus_on_a_transfer_that_is_cleared_counts_as_found() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    ledger.send("node/dc-1", received("R1", "A", 4, 100));
    ledger.send("node/dc-1", transfer_shipped("S1", "X", "st-1", &[(1, "A", 4)]));
    ledger.send("node/st-1", transfer_received("B1", "X", "dc-1", (1, "A"), [4, 0, 0], [0; 3]));
    let mut surplus = transfer_received("B2", "X", "dc-1", (1, "A"), [1, 0, 0], [4, 0, 0]);
    if let Fact::TransferReceived(receipt) = &mut surplus {
        receipt.lines[0].from_held = 1;
    }
    ledger.send("node/st-1", surplus);
    let clear = resolution("X1", ("node/st-1", ledger.feeds.last_seq("node/st-1")), SuspenseAction::Clear);
    desk.take(&mut ledger, "ann", Document::SuspenseResolutionProposed(clear));
    desk.take(&mut ledger, "bob", agreed("X1"));
    let balances = ledger.balances();
    let booked = ["Assets:Inventory", "Expenses:Shrinkage"].map(|name| balances[&format!("uk {name}:St-1 GBP")]);
    assert_eq!((booked, ledger.reasons().len()), ([125, -25], 0));
}

/// Two cups come back, and nobody has the receipt: the sale that they name is not known.
fn without_receipt(settings: Settings) -> (Ledger, Desk, u64) {
    let mut ledger = Ledger::new();
    ledger.books.keep_by(settings);
    ledger.send("node/st-1", received("R1", "A", 10, 1_000));
    ledger.send("node/st-1", sold("C1", Tender::Cash, &[("A", 4, vat_price(900, 0, 0))]));
    ledger.send("node/st-1", returned_sale("T1", "st-1", "C-LOST", "A", 2));
    let seq = ledger.feeds.last_seq("node/st-1");
    ledger.send("node/st-1", inspected("T1", "A", 2, Disposition::Resale));
    assert_eq!(ledger.reasons(), ["SALE_NOT_KNOWN return-origin"]);
    (ledger, Desk::default(), seq)
}

#[test]
fn a_return_without_a_receipt_is_cleared_by_two_people() {
    let (mut ledger, mut desk, seq) = without_receipt(Settings::default());
    let clear = || Document::SuspenseResolutionProposed(resolution("X1", ("node/st-1", seq), SuspenseAction::Clear));
    expect(desk.take(&mut ledger, "ann", clear()), "");
    assert_eq!(desk.offer(&mut ledger, "ann", agreed("X1")).unwrap_err().reason, Reason::SamePerson);
    expect(
        desk.take(&mut ledger, "bob", agreed("X1")),
        "return.cost/1 uk 2026-01-07/2026-01-07
         Assets:ReturnsPending:St-1 200
         Expenses:Shrinkage:St-1 -200
         inspection.resale/1 uk 2026-01-07/2026-01-07
         Assets:Inventory:St-1 200
         Assets:ReturnsPending:St-1 -200",
    );
    assert_eq!(ledger.reasons(), [""; 0]);
    assert_eq!(ledger.balances()["uk Assets:Inventory:St-1 GBP"], 800);
    assert_eq!(desk.offer(&mut ledger, "bob", agreed("X1")).unwrap_err().reason, Reason::NothingToResolve);
}

/// A till refunded 5.00 for an unknown order. The money is gone, and is booked once two people agree that the order will never arrive.
#[test]
fn money_that_a_till_gave_back_for_an_unknown_order_is_an_allowance() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    ledger.send("node/st-1", paid_offline("F1", "O-LOST", 500, Tender::Cash));
    assert_eq!(ledger.reasons(), ["ORDER_NOT_KNOWN whole"]);
    let clear = resolution("X1", ("node/st-1", 1), SuspenseAction::Clear);
    expect(desk.take(&mut ledger, "ann", Document::SuspenseResolutionProposed(clear)), "");
    expect(
        desk.take(&mut ledger, "bob", agreed("X1")),
        "refund.allowance/1 uk 2026-01-07/2026-01-07
         Income:SalesAllowances:Store 500
         Liabilities:RefundsPayable -500
         refund.paid/1 uk 2026-01-07/2026-01-07
         Liabilities:RefundsPayable 500
         Assets:CashClearing:St-1 -500",
    );
    assert_eq!(ledger.reasons(), [""; 0]);
}

#[test]
fn a_small_one_is_assigned_by_one_person() {
    let (mut ledger, mut desk, seq) = without_receipt(Settings { suspense_alone_minor: 200, ..Settings::default() });
    let assigned = SuspenseResolutionProposed {
        sale_id: "C1".into(),
        sale_node: "st-1".into(),
        ..resolution("X1", ("node/st-1", seq), SuspenseAction::Assign)
    };
    let lines = desk.take(&mut ledger, "ann", Document::SuspenseResolutionProposed(assigned));
    assert_eq!(lines[0], "return.revenue/1 uk 2026-01-07/2026-01-07");
    assert_eq!(ledger.reasons(), [""; 0]);
    let balances = ledger.balances();
    // Half of what was sold is back, at its cost.
    assert_eq!((balances["uk Assets:Inventory:St-1 GBP"], balances["uk Expenses:CostOfGoodsSold GBP"]), (800, 200));
    assert_eq!(balances["uk Liabilities:RefundsPayable GBP"], -540);
}

/// The desk's day is 7 January 2026.
#[test]
fn a_month_is_closed_softly_when_it_is_over_and_opened_again() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    let soft = |period: &str| {
        let (entity, period) = ("uk".to_owned(), period.to_owned());
        Document::PeriodSoftClosed(PeriodSoftClosed { entity, period, still_posting: Vec::new() })
    };
    assert_eq!(desk.offer(&mut ledger, "ann", soft("2026-01")).unwrap_err().reason, Reason::PeriodState);
    let rent = |id: &str| {
        Document::JournalPrepared(prepared(id, "2025-12-31", &[("Expenses:Rent", 100), ("Liabilities:Accruals", -100)]))
    };
    desk.take(&mut ledger, "ann", soft("2025-12"));
    // Only ann may still post, and another person can approve what she prepares.
    desk.take(&mut ledger, "ann", rent("J1"));
    assert_eq!(desk.take(&mut ledger, "bob", approved("J1")).len(), 3);
    assert_eq!(desk.offer(&mut ledger, "bob", rent("J2")).unwrap_err().reason, Reason::PeriodClosed);
    let (entity, period, reason) = ("uk".to_owned(), "2025-12".to_owned(), "too early".to_owned());
    desk.take(&mut ledger, "bob", Document::PeriodReopenProposed(PeriodReopenProposed { entity, period, reason }));
    desk.take(&mut ledger, "bob", rent("J2"));
}

/// Three units for 9.50 and 21 % of VAT, 2.00: they cost 3.84, 3.82 and 3.84. A coordinator of an earlier release refunds 3.83, 3.84 and 3.83.
#[test]
fn a_refund_that_was_rounded_otherwise_is_no_fee() {
    let mut ledger = Ledger::new();
    ledger.send("node/dc-1", received("R1", "A", 3, 140));
    let price = price(950, 0, 0, &[("GB", TaxRegime::Vat, 210_000)]);
    ledger.send("coordinator/1", ordered("O1", OnShipment, &[("A", 3, price)]));
    ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 3)]));
    ledger.send("node/st-1", returned_order("T1", "O1", 1, "A", 3));
    let mut refund = |n: i64, net, vat| {
        let Fact::RefundCommitted(mut fact) = committed(&format!("F{n}"), "O1", 1, n, (net, vat), true) else {
            unreachable!("a refund")
        };
        fact.taxes[0].rate_ppm = 210_000;
        ledger.send("coordinator/1", Fact::RefundCommitted(fact))
    };
    expect(
        refund(1, 316, 67),
        "return.lowered/1 uk 2026-01-07/2026-01-07
         Liabilities:RefundsPayable 1
         Income:SalesReturns:Web -1",
    );
    expect(
        refund(2, 318, 66),
        "return.revenue/1 uk 2026-01-07/2026-01-07
         Income:SalesReturns:Web 1
         Liabilities:RefundsPayable -1",
    );
    refund(3, 316, 67);
    assert_eq!(ledger.balances()["uk Liabilities:RefundsPayable GBP"], -1_150);
    assert_eq!(ledger.reasons(), [""; 0]);
}

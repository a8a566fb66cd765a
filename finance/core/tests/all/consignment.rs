//! Tests goods that a supplier owns until they are sold, with amounts computed by hand. They have no book value while on hand, and their sale posts
//! cost and debt together. IFRS 15.B77: the holder does not control consigned goods, so they are not its asset.

use crate::common;

use common::*;
use stockmesh_finance_core::Settings;
use stockmesh_finance_core::records::{OfficeRecord, invoice_key};
use stockmesh_proto::common::v1::{NodeKind, PaymentTerms, StockKey, Tender};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    AdjustReason, Disposition, NodeRegistered, ReceiptDecision, ReceiptKind, SupplierInvoiceLine,
    SupplierInvoiceReceived,
};
use stockmesh_types::Reason;

fn consigned(item: &str) -> Option<StockKey> {
    Some(StockKey { owner: "ACME".into(), ..key(item).unwrap() })
}

/// The same fact about goods of ACME.
fn of_acme(mut fact: Fact) -> Fact {
    match &mut fact {
        Fact::StockReceived(fact) => fact.lines.iter_mut().for_each(|line| line.stock_key = consigned("A")),
        Fact::SoldAtCounter(fact) => fact.lines.iter_mut().for_each(|line| line.stock_key = consigned("A")),
        Fact::TransferShipped(fact) => fact.lines.iter_mut().for_each(|line| line.stock_key = consigned("A")),
        Fact::TransferReceived(fact) => fact.lines.iter_mut().for_each(|line| line.stock_key = consigned("A")),
        Fact::KitsConverted(fact) => fact.components.iter_mut().take(1).for_each(|one| one.stock_key = consigned("A")),
        Fact::ReturnReceived(fact) => fact.stock_key = consigned("A"),
        Fact::ReturnInspected(fact) => fact.stock_key = consigned("A"),
        Fact::StockAdjusted(fact) => fact.stock_key = consigned("A"),
        Fact::ReceiptDifferenceResolved(fact) => fact.stock_key = consigned("A"),
        other => panic!("{other:?}"),
    }
    fact
}

/// A line of ACME's bill.
fn sold_of_acme(quantity: i64, net_minor: i64) -> SupplierInvoiceLine {
    SupplierInvoiceLine { stock_key: consigned("A"), quantity, net_minor, ..SupplierInvoiceLine::default() }
}

fn books() -> Ledger {
    let mut ledger = Ledger::new();
    ledger.books.keep_by(Settings { consignors: ["ACME".to_owned()].into(), ..Settings::default() });
    ledger
}

#[test]
fn consigned_goods_are_owed_when_they_are_sold_and_no_sooner() {
    let (mut ledger, mut desk) = (books(), Desk::default());
    // Ten at 0.50 are here, and nothing is in the books.
    expect(ledger.send("node/dc-1", of_acme(received("R1", "A", 10, 500))), "");
    assert_eq!(ledger.reasons(), Vec::<String>::new());
    // Four are sold for 4.00: 2.00 is their cost, and the debt for them.
    expect(
        ledger.send("node/dc-1", of_acme(sold("C1", Tender::Cash, &[("A", 4, price(400, 0, 0, &[]))]))),
        "counter.revenue/1 uk 2026-01-05/2026-01-07
         Assets:CashClearing:Dc-1 400
         Income:Sales:Store -400
         counter.cost/1 uk 2026-01-05/2026-01-07
         Expenses:CostOfGoodsSold 200
         Liabilities:ConsignmentPayable:ACME -200",
    );
    // One is lost: the retailer answers for it.
    expect(
        ledger.send("node/dc-1", of_acme(adjusted("J1", "A", -1, AdjustReason::Loss))),
        "stock.lost/1 uk 2026-01-07/2026-01-07
         Expenses:Shrinkage:Dc-1 50
         Liabilities:ConsignmentPayable:ACME -50",
    );
    // The supplier's bill for five, 2.50, takes the place of the debt; nothing was ever received in the books.
    expect(
        desk.take(&mut ledger, "ann", received_invoice(invoiced("I-1", vec![sold_of_acme(5, 250)]))),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Liabilities:ConsignmentPayable:ACME 250
         Liabilities:AccountsPayable -250",
    );
    let balances = ledger.balances();
    assert!(!balances.keys().any(|account| account.contains("Inventory") || account.contains("Consignment")));
}

/// Consigned goods are no entity's asset here, wherever they are (IFRS 15.B77). Ten are transferred and one is lost on the way, which the sender pays
/// for. The other node owes for the units that it sells.
#[test]
fn consigned_goods_move_without_an_entry_until_they_are_lost_or_sold() {
    let mut ledger = books();
    ledger.send("node/dc-1", of_acme(received("R1", "A", 20, 1_000)));
    for (node, number, lost) in [
        (
            "st-1",
            1,
            "transfer.short/1 uk 2026-01-07/2026-01-07
         Expenses:TransitLoss:Dc-1 50
         Liabilities:ConsignmentPayable:ACME -50",
        ),
        // Another entity of the group sells them for the same consignor.
        ("dc-2", 2, ""),
    ] {
        let (shipment, transfer) = (format!("S{number}"), format!("X{number}"));
        expect(ledger.send("node/dc-1", of_acme(transfer_shipped(&shipment, &transfer, node, &[(1, "A", 10)]))), "");
        let came = if lost.is_empty() { [10, 0, 0] } else { [9, 0, 1] };
        let arrived = transfer_received(&format!("B{number}"), &transfer, "dc-1", (1, "A"), came, [0; 3]);
        expect(ledger.send(&format!("node/{node}"), of_acme(arrived)), lost);
    }
    let entity = |node: &str| if node == "dc-2" { "ie" } else { "uk" };
    for node in ["st-1", "dc-2"] {
        let sale = of_acme(sold("C1", Tender::Cash, &[("A", 2, price(400, 0, 0, &[]))]));
        let lines = ledger.send(&format!("node/{node}"), sale);
        assert_eq!(
            lines[4..],
            ["  Expenses:CostOfGoodsSold 100", "  Liabilities:ConsignmentPayable:ACME -100"],
            "{node}"
        );
        assert!(lines[3].starts_with(&format!("counter.cost/1 {}", entity(node))), "{lines:?}");
    }
    assert_eq!(ledger.reasons(), Vec::<String>::new());
    let balances = ledger.balances();
    assert!(!balances.keys().any(|account| account.contains("InTransit") || account.contains("Intercompany")));
    assert_eq!(balances["uk Liabilities:ConsignmentPayable:ACME GBP"], -150);
}

/// Units that the other node sells before they arrive are owed once, at their final cost.
#[test]
fn consigned_goods_that_are_sold_ahead_of_their_transfer_are_owed_once() {
    let mut ledger = books();
    ledger.send("node/st-1", of_acme(received("R0", "A", 1, 40)));
    ledger.send("node/st-1", of_acme(sold("C1", Tender::Cash, &[("A", 2, price(400, 0, 0, &[]))])));
    ledger.send("node/dc-1", of_acme(received("R1", "A", 1, 50)));
    ledger.send("node/dc-1", of_acme(transfer_shipped("S1", "X1", "st-1", &[(1, "A", 1)])));
    ledger.send("node/st-1", of_acme(transfer_received("B1", "X1", "dc-1", (1, "A"), [1, 0, 0], [0; 3])));
    let balances = ledger.balances();
    assert_eq!(balances["uk Liabilities:ConsignmentPayable:ACME GBP"], -90);
    assert_eq!(balances["uk Expenses:CostOfGoodsSold GBP"], 90);
    assert_eq!(balances.get("uk Liabilities:UnreceivedStock:St-1 GBP"), None);
}

/// Reasons and amounts of an invoice's blocks.
fn blocks(ledger: &mut Ledger, id: &str) -> Vec<(&'static str, i64)> {
    match ledger.books.records().office.get(&invoice_key(id)) {
        Some(OfficeRecord::Invoice(invoice)) => {
            invoice.blocks.iter().map(|block| (block.reason.code(), block.amount_minor)).collect()
        }
        other => panic!("{other:?}"),
    }
}

/// ACME's bill is matched with sold units at the agreed price: four sold at 0.50, one of them returned. A bill for four waits until another unit is
/// sold.
#[test]
fn a_consignors_bill_is_matched_with_what_was_sold() {
    let (mut ledger, mut desk) = (books(), Desk::default());
    ledger.send("node/dc-1", of_acme(received("R1", "A", 10, 500)));
    ledger.send("node/dc-1", of_acme(sold("C1", Tender::Cash, &[("A", 4, price(400, 0, 0, &[]))])));
    ledger.send("node/dc-1", of_acme(returned_sale("T1", "dc-1", "C1", "A", 1)));
    ledger.send("node/dc-1", of_acme(inspected("T1", "A", 1, Disposition::Resale)));
    expect(desk.take(&mut ledger, "ann", received_invoice(invoiced("I-1", vec![sold_of_acme(4, 204)]))), "");
    assert_eq!(blocks(&mut ledger, "I-1"), [("NOT_RECEIVED", 51)]);
    let twice = invoiced("I-2", vec![sold_of_acme(1, 50), sold_of_acme(1, 50)]);
    assert_eq!(desk.offer(&mut ledger, "ann", received_invoice(twice)).unwrap_err().reason, Reason::DuplicateLine);
    // 0.04 more than agreed is within 2 %, and cost of sales: the goods are gone.
    let lines = ledger.send("node/dc-1", of_acme(sold("C2", Tender::Cash, &[("A", 1, price(100, 0, 0, &[]))])));
    let matched = lines.iter().position(|line| line.starts_with("invoice.matched/1")).unwrap();
    expect(
        lines[matched..].to_vec(),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Liabilities:ConsignmentPayable:ACME 200
         Expenses:CostOfGoodsSold 4
         Liabilities:AccountsPayable -204",
    );
    // Another price than the cost of the goods takes a second person.
    ledger.send("node/dc-1", of_acme(sold("C3", Tender::Cash, &[("A", 1, price(100, 0, 0, &[]))])));
    expect(desk.take(&mut ledger, "ann", received_invoice(invoiced("I-33", vec![sold_of_acme(1, 60)]))), "");
    assert_eq!(blocks(&mut ledger, "I-33"), [("PRICE_DIFFERENCE", 10)]);
    desk.take(&mut ledger, "bob", released_invoice("I-33"));
    let balances = ledger.balances();
    assert_eq!(balances.get("uk Liabilities:ConsignmentPayable:ACME GBP"), None);
    assert_eq!(balances["uk Expenses:CostOfGoodsSold GBP"], 204 + 60);
}

/// One of ACME's A, at 0.50, is sold before its cost is known. The bill waits for the cost, or sets the cost if somebody releases it. Either way one
/// unit is paid for, once.
#[test]
fn a_bill_may_come_before_the_cost_of_what_it_bills() {
    for released in [false, true] {
        let (mut ledger, mut desk) = (books(), Desk::default());
        ledger.send("node/dc-1", of_acme(received("R1", "A", 1, 50)));
        ledger.send("node/st-1", of_acme(transfer_received("B1", "X1", "dc-1", (1, "A"), [1, 0, 0], [0; 3])));
        ledger.send("node/st-1", of_acme(sold("C1", Tender::Cash, &[("A", 1, price(100, 0, 0, &[]))])));
        desk.take(&mut ledger, "ann", received_invoice(invoiced("I-1", vec![sold_of_acme(1, 50)])));
        assert_eq!(blocks(&mut ledger, "I-1"), [("PRICE_DIFFERENCE", 50)]);
        if released {
            desk.take(&mut ledger, "bob", released_invoice("I-1"));
        }
        ledger.send("node/dc-1", of_acme(transfer_shipped("S1", "X1", "st-1", &[(1, "A", 1)])));
        assert_eq!(blocks(&mut ledger, "I-1"), []);
        let balances = ledger.balances();
        assert_eq!(balances.get("uk Liabilities:ConsignmentPayable:ACME GBP"), None, "released: {released}");
        assert_eq!(balances["uk Expenses:CostOfGoodsSold GBP"], 50, "released: {released}");
        assert_eq!(balances["uk Liabilities:AccountsPayable GBP"], -50, "released: {released}");
    }
}

/// A sale has two lines, each one of ACME's A at 0.50. A bill for one unit arrived earlier.
#[test]
fn a_sale_is_in_the_books_as_a_whole_before_bills_for_it_are_matched() {
    let (mut ledger, mut desk) = (books(), Desk::default());
    ledger.send("node/dc-1", of_acme(received("R1", "A", 2, 100)));
    desk.take(&mut ledger, "ann", received_invoice(invoiced("I-1", vec![sold_of_acme(1, 50)])));
    let lines = [("A", 1, price(100, 0, 0, &[])), ("A", 1, price(100, 0, 0, &[]))];
    ledger.send("node/dc-1", of_acme(sold("C1", Tender::Cash, &lines)));
    assert_eq!(blocks(&mut ledger, "I-1"), []);
    assert_eq!(ledger.balances()["uk Liabilities:ConsignmentPayable:ACME GBP"], -50);
}

#[test]
fn what_is_owed_in_one_currency_is_not_billed_in_another_nor_as_an_expense() {
    let (mut ledger, mut desk) = (books(), Desk::default());
    ledger.send("node/dc-1", of_acme(received("R1", "A", 4, 200)));
    ledger.send("node/dc-1", of_acme(sold("C1", Tender::Cash, &[("A", 4, price(400, 0, 0, &[]))])));
    let in_euros =
        SupplierInvoiceReceived { currency_code: "EUR".into(), ..invoiced("I-1", vec![sold_of_acme(4, 230)]) };
    desk.take(&mut ledger, "ann", received_invoice(in_euros));
    assert_eq!(blocks(&mut ledger, "I-1"), [("NOT_RECEIVED", 230)]);
    let account = "Liabilities:ConsignmentPayable:ACME".into();
    let expense = SupplierInvoiceLine { account, net_minor: 200, ..SupplierInvoiceLine::default() };
    let refused = desk.offer(&mut ledger, "ann", received_invoice(invoiced("I-22", vec![expense]))).unwrap_err();
    assert_eq!(refused.reason, Reason::ControlAccount);
    assert_eq!(ledger.balances()["uk Liabilities:ConsignmentPayable:ACME GBP"], -200);
}

/// The retailer's kit takes one of ACME's A, at 0.50, and one of its own B, at 0.30. From then on, A counts as bought.
#[test]
fn a_consigned_component_is_owed_when_it_becomes_part_of_a_kit() {
    let mut ledger = books();
    ledger.send("node/dc-1", of_acme(received("R1", "A", 2, 100)));
    ledger.send("node/dc-1", received("R2", "B", 2, 60));
    expect(
        ledger.send("node/dc-1", of_acme(converted("K1", "K", 1, &[("A", 1), ("B", 1)]))),
        "conversion.taken/1 uk 2026-01-07/2026-01-07
         Assets:Conversion:Dc-1 50
         Liabilities:ConsignmentPayable:ACME -50
         Assets:Conversion:Dc-1 30
         Assets:Inventory:Dc-1 -30
         conversion.made/1 uk 2026-01-07/2026-01-07
         Assets:Inventory:Dc-1 80
         Assets:Conversion:Dc-1 -80",
    );
}

#[test]
fn what_comes_back_is_the_suppliers_again_once_it_is_sellable() {
    let mut ledger = books();
    ledger.send("node/dc-1", of_acme(received("R1", "A", 10, 500)));
    ledger.send("node/dc-1", of_acme(sold("C1", Tender::Cash, &[("A", 2, price(200, 0, 0, &[]))])));
    let lines = ledger.send("node/dc-1", of_acme(returned_sale("T1", "dc-1", "C1", "A", 1)));
    let cost = lines.iter().position(|line| line.starts_with("return.cost/1")).unwrap();
    expect(
        lines[cost..].to_vec(),
        "return.cost/1 uk 2026-01-07/2026-01-07
         Assets:ReturnsPending:Dc-1 50
         Expenses:CostOfGoodsSold -50",
    );
    expect(
        ledger.send("node/dc-1", of_acme(inspected("T1", "A", 1, Disposition::Resale))),
        "inspection.resale/1 uk 2026-01-07/2026-01-07
         Liabilities:ConsignmentPayable:ACME 50
         Assets:ReturnsPending:Dc-1 -50",
    );
    assert_eq!(ledger.balances()["uk Liabilities:ConsignmentPayable:ACME GBP"], -50);
}

/// Consigned goods sold ahead of their receipt have a provisional cost; their final cost is owed.
#[test]
fn consigned_goods_that_are_sold_before_they_are_received_are_trued_up() {
    let mut ledger = books();
    ledger.send("node/dc-1", of_acme(received_held("R1", "A", 2, 100, "E1")));
    expect(ledger.send("node/dc-1", of_acme(decided("E1", 1, "A", 2, ReceiptDecision::Accept))), "");
    ledger.send("node/dc-1", of_acme(sold("C1", Tender::Cash, &[("A", 3, price(300, 0, 0, &[]))])));
    // Two cost 1.00; the third left at 0.50, and costs 0.60.
    expect(
        ledger.send("node/dc-1", of_acme(received("R2", "A", 1, 60))),
        "cost.unreceived/1 uk 2026-01-07/2026-01-07
         Liabilities:UnreceivedStock:Dc-1 50
         Expenses:CostOfGoodsSold 10
         Liabilities:ConsignmentPayable:ACME -60",
    );
    let balances = ledger.balances();
    assert_eq!(balances["uk Expenses:CostOfGoodsSold GBP"], 160);
    assert_eq!(balances["uk Liabilities:ConsignmentPayable:ACME GBP"], -160);
}

#[test]
fn a_drop_ship_suppliers_goods_cost_something_when_they_ship() {
    let mut ledger = Ledger::new();
    let kind = NodeKind::DropShipSupplier.into();
    let registered = NodeRegistered { node: "ds-1".into(), kind, legal_entity: "uk".into() };
    ledger.send("coordinator/1", Fact::NodeRegistered(registered));
    let Fact::StockReceived(mut stock) = received("R1", "A", 5, 500) else { unreachable!() };
    stock.kind = ReceiptKind::OpeningStock.into();
    expect(ledger.send("node/ds-1", Fact::StockReceived(stock)), "");
    let lines = [("A", 2, price(400, 0, 0, &[]))];
    ledger.send("coordinator/1", ordered("O1", PaymentTerms::OnShipment, &lines));
    expect(
        ledger.send("node/ds-1", shipped("S1", "O1", &[(1, "A", 2)])),
        "shipment.cost/1 uk 2026-01-07/2026-01-07
         Expenses:CostOfGoodsSold 200
         Liabilities:ConsignmentPayable:Ds-1 -200
         shipment.revenue/1 uk 2026-01-07/2026-01-07
         Assets:PspClearing 400
         Income:Sales:Web -400",
    );
    // Its bill names it as its node.
    let line = SupplierInvoiceLine { stock_key: key("A"), quantity: 2, net_minor: 200, ..Default::default() };
    let bill = SupplierInvoiceReceived { supplier: "ds-1".into(), ..invoiced("I-1", vec![line]) };
    expect(
        Desk::default().take(&mut ledger, "ann", received_invoice(bill)),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Liabilities:ConsignmentPayable:Ds-1 200
         Liabilities:AccountsPayable -200",
    );
    ledger.send("node/ds-1", transfer_shipped("S2", "X1", "dc-1", &[(1, "A", 1)]));
    assert_eq!(ledger.reasons(), ["NOT_IN_THIS_RELEASE whole"]);
}

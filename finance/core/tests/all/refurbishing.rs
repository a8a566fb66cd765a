//! Tests the cost of refurbishing returned goods, with amounts computed by hand. IAS 2.10: the cost of inventories includes all costs of bringing
//! them to their present condition. IAS 2.28 and 2.34: inventories are not carried above net realisable value, and the excess is an expense of the
//! period.

use crate::common;

use common::*;
use stockmesh_finance_core::Settings;
use stockmesh_finance_core::records::{InvoiceState, OfficeRecord, invoice_key};
use stockmesh_proto::common::v1::{Grade, StockKey, Tender};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    Disposition, DispositionOutcome, LandedCost, LandedCostBasis, LandedReceipt, SupplierInvoiceLine,
    SupplierInvoiceReceived,
};

/// The bill of a workshop for the work that F1 finished.
fn workshop(id: &str, net_minor: i64) -> SupplierInvoiceReceived {
    let landed_cost = LandedCost {
        basis: LandedCostBasis::Quantity.into(),
        receipts: vec![LandedReceipt { node: "st-1".into(), receipt_id: "F1".into() }],
        ..LandedCost::default()
    };
    invoiced(id, vec![SupplierInvoiceLine { net_minor, landed_cost: Some(landed_cost), ..Default::default() }])
}

/// Four of A, at 1.00 each, were sold, came back and wait to be refurbished.
fn returned(refurbished_value_ppm: Option<u32>) -> (Ledger, Desk) {
    let mut ledger = Ledger::new();
    ledger.books.keep_by(Settings { refurbished_value_ppm, ..Settings::default() });
    ledger.send("node/st-1", received("R1", "A", 4, 400));
    ledger.send("node/st-1", sold("C1", Tender::Cash, &[("A", 4, vat_price(1_200, 0, 0))]));
    ledger.send("node/st-1", returned_sale("T1", "st-1", "C1", "A", 4));
    ledger.send("node/st-1", inspected("T1", "A", 4, Disposition::Refurbish));
    (ledger, Desk::default())
}

fn refurbished() -> Fact {
    finished("F1", "T1", "A", 4, (Disposition::Refurbish, DispositionOutcome::Refurbished))
}

/// The goods' net realisable value is 115 % of 4.00. So 0.60 of the workshop's 1.00 is capitalised, and 0.40 is not. One of the four was sold since:
/// its quarter of the 0.60 is cost of sales.
#[test]
fn refurbishing_is_capitalised_up_to_net_realisable_value() {
    let (mut ledger, mut desk) = returned(Some(1_150_000));
    ledger.send("node/st-1", refurbished());
    let Fact::SoldAtCounter(mut sale) = sold("C2", Tender::Cash, &[("A", 1, vat_price(250, 0, 0))]) else {
        unreachable!("a sale")
    };
    sale.lines[0].stock_key = Some(StockKey { grade: Grade::Refurbished.into(), ..key("A").unwrap() });
    ledger.send("node/st-1", Fact::SoldAtCounter(sale));
    expect(desk.take(&mut ledger, "ann", received_invoice(workshop("W-1", 100))), "");
    expect(
        desk.take(&mut ledger, "bob", released_invoice("W-1")),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Expenses:WriteDown:St-1 40
         Liabilities:AccountsPayable -40
         Assets:Inventory:St-1 45
         Liabilities:AccountsPayable -45
         Expenses:CostOfGoodsSold 15
         Liabilities:AccountsPayable -15",
    );
    // A second bill finds no room left; a credit note of 0.50 lowers the expense first, as that was billed last.
    desk.take(&mut ledger, "ann", received_invoice(workshop("W-22", 10)));
    expect(
        desk.take(&mut ledger, "bob", released_invoice("W-22")),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Expenses:WriteDown:St-1 10
         Liabilities:AccountsPayable -10",
    );
    let note = SupplierInvoiceReceived { credit_note: true, ..workshop("N-333", 50) };
    expect(
        desk.take(&mut ledger, "ann", received_invoice(note)),
        "supplier.credited/1 uk 2026-01-10/2026-01-12
         Expenses:WriteDown:St-1 -50
         Liabilities:AccountsPayable 50",
    );
}

/// Without a value in the settings all of it is capitalised, and the bill may come before the goods are finished.
#[test]
fn a_workshops_bill_waits_for_what_it_refurbishes() {
    let (mut ledger, mut desk) = returned(None);
    desk.take(&mut ledger, "ann", received_invoice(workshop("W-1", 100)));
    expect(desk.take(&mut ledger, "bob", released_invoice("W-1")), "");
    expect(
        ledger.send("node/st-1", refurbished()),
        "disposition.refurbished/1 uk 2026-01-07/2026-01-07
         Assets:Inventory:St-1 400
         Assets:Refurbishment:St-1 -400
         invoice.matched/1 uk 2026-01-10/2026-01-12
         Assets:Inventory:St-1 100
         Liabilities:AccountsPayable -100",
    );
    let Some(OfficeRecord::Invoice(bill)) = ledger.books.records().office.get(&invoice_key("W-1")) else {
        panic!("the bill is there")
    };
    assert_eq!(bill.state, InvoiceState::Payable);
}

/// When a receipt and refurbished goods share an id, a bill refers to the receipt.
#[test]
fn a_receipt_goes_before_what_was_refurbished_under_its_id() {
    let (mut ledger, mut desk) = returned(None);
    ledger.send("node/st-1", refurbished());
    ledger.send("node/st-1", received("F1", "B", 1, 100));
    desk.take(&mut ledger, "ann", received_invoice(workshop("W-1", 30)));
    desk.take(&mut ledger, "bob", released_invoice("W-1"));
    let cells = &ledger.books.records().cells;
    let values: Vec<_> = cells.iter().map(|(key, cell)| (key.item().as_str(), cell.value_minor)).collect();
    assert!(values.contains(&("B", 130)) && values.contains(&("A", 400)), "{values:?}");
}

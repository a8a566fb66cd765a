//! Tests that this release opens the previous release's books. The errors in those books are corrected once, and recomputed books have the same
//! corrections.

use crate::common;

use std::path::Path;

use common::keeper::Keeper;
use common::{
    as_before, euro_rates, inspected, invoiced, opened, received, received_in, received_invoice, registered,
    released_invoice, returned_sale, sold, vat_price,
};
use rusqlite::Connection;
use stockmesh_finance::fold::fold;
use stockmesh_finance::store::{EntryFilter, FILE_NAME, open_reader, verify};
use stockmesh_finance_core::Settings;
use stockmesh_proto::common::v1::Tender;
use stockmesh_proto::feed::v1::{Disposition, LandedCost, LandedCostBasis, LandedReceipt, SupplierInvoiceLine};

const DAY: &str = "2026-01-07";

/// Balance of an account, debits less credits.
fn of(dir: &Path, name: &str) -> i64 {
    let accounts = open_reader(dir).unwrap().balances("").unwrap();
    accounts.iter().filter(|one| one.name == name).map(|one| one.debit_minor - one.credit_minor).sum()
}

/// Freight of 50.00 for a receipt.
fn bill_freight(keeper: &mut Keeper, receipt_id: &str) {
    let landed_cost = Some(LandedCost {
        basis: LandedCostBasis::Quantity.into(),
        receipts: vec![LandedReceipt { node: "dc-1".into(), receipt_id: receipt_id.into() }],
        ..LandedCost::default()
    });
    let line = SupplierInvoiceLine { net_minor: 5_000, landed_cost, ..SupplierInvoiceLine::default() };
    keeper.hand("ann", received_invoice(invoiced("F-1", vec![line])));
    keeper.hand("bob", released_invoice("F-1"));
}

/// Opening stock in euros has waited until now. Under the current rules, goods that were sold after it have their cost, and so do goods that were
/// returned to a store. The comparison changes neither.
#[test]
fn goods_behind_a_receipt_that_waited_keep_their_cost_wherever_they_are() {
    let dir = tempfile::tempdir().unwrap();
    let mut keeper = Keeper::new(dir.path(), as_before(Settings::default()));
    keeper.send("coordinator/1", registered("dc-1", "uk"), DAY);
    keeper.send("coordinator/1", registered("st-1", "uk"), DAY);
    keeper.hand("ann", euro_rates("2026-01-06", &[("GBP", "0.80")]));
    keeper.send("node/dc-1", received("R1", "CUP", 10, 10_000), DAY);
    keeper.send("node/dc-1", received_in("EUR", opened("R2", "CUP", 10, 20_000)), DAY);
    keeper.send("node/dc-1", received("R3", "CUP", 10, 30_000), DAY);
    keeper.send("node/dc-1", sold("C1", Tender::Cash, &[("CUP", 20, vat_price(60_000, 0, 0))]), DAY);
    keeper.send("node/st-1", returned_sale("T1", "dc-1", "C1", "CUP", 12), DAY);
    keeper.send("node/st-1", inspected("T1", "CUP", 12, Disposition::Resale), DAY);
    keeper.send("node/dc-1", received("R4", "POT", 10, 10_000), DAY);
    bill_freight(&mut keeper, "R4");
    keeper.end();
    Keeper::new(dir.path(), Settings::default()).end();
    let reader = open_reader(dir.path()).unwrap();
    assert_eq!(reader.place().unwrap().meta.suspended, 0);
    let entries = reader.entries(0, 1_000, &EntryFilter::default()).unwrap().rows;
    let corrected: Vec<_> = entries.iter().filter(|entry| entry.rule == "books.value-corrected/1").collect();
    assert_eq!(corrected, [&entries[0]; 0]);
    // Ten at 10.00 and two at 30.00.
    assert_eq!(of(dir.path(), "Assets:Inventory:St-1"), 16_000);
}

/// Ten cups that cost 100.00 are sold, billed 50.00 for freight, and all returned. The previous release showed 100.00 of stock and 50.00 of cost of
/// sales.
#[test]
fn values_of_earlier_books_are_corrected_once() {
    let dir = tempfile::tempdir().unwrap();
    let mut keeper = Keeper::new(dir.path(), as_before(Settings::default()));
    keeper.send("coordinator/1", registered("dc-1", "uk"), DAY);
    keeper.send("node/dc-1", received("R1", "CUP", 10, 10_000), DAY);
    keeper.send("node/dc-1", sold("C1", Tender::Cash, &[("CUP", 10, vat_price(30_000, 0, 0))]), DAY);
    bill_freight(&mut keeper, "R1");
    keeper.send("node/dc-1", returned_sale("T1", "dc-1", "C1", "CUP", 10), DAY);
    keeper.send("node/dc-1", inspected("T1", "CUP", 10, Disposition::Resale), DAY);
    keeper.end();
    assert_eq!((of(dir.path(), "Assets:Inventory:Dc-1"), of(dir.path(), "Expenses:CostOfGoodsSold")), (10_000, 5_000));

    // A killed start left a copy of the books behind.
    let left = dir.path().join("stockmesh-correct");
    for start in 0..3 {
        std::fs::create_dir(&left).unwrap();
        std::fs::write(left.join(FILE_NAME), "half a copy").unwrap();
        if start == 2 {
            // As if the first start had been killed before the last part.
            let books = Connection::open(dir.path().join(FILE_NAME)).unwrap();
            assert_eq!(books.execute("DELETE FROM document WHERE key LIKE 'correction:%:last'", []), Ok(1));
        }
        Keeper::new(dir.path(), Settings::default()).end();
        assert!(!left.exists(), "start {start}");
        let books = Connection::open(dir.path().join(FILE_NAME)).unwrap();
        let parts = "SELECT count(*) FROM document WHERE key LIKE 'correction:%' AND key NOT LIKE '%:last'";
        assert_eq!(books.query_row(parts, [], |row| row.get(0)), Ok(if start == 2 { 2 } else { 1 }));
        let reader = open_reader(dir.path()).unwrap();
        let entries = reader.entries(0, 1_000, &EntryFilter::default()).unwrap().rows;
        let corrected: Vec<_> = entries.iter().filter(|entry| entry.rule == "books.value-corrected/1").collect();
        assert_eq!(corrected.len(), 1, "start {start}");
        assert!(corrected[0].description.contains("CUP at dc-1"), "{}", corrected[0].description);
        assert_eq!((of(dir.path(), "Assets:Inventory:Dc-1"), of(dir.path(), "Expenses:CostOfGoodsSold")), (15_000, 0));
        assert_eq!(verify(&reader, |_| {}).unwrap().findings, []);
        let again = fold(&reader, dir.path(), |_, _| {}).unwrap();
        assert_eq!((again.impossible.as_str(), again.findings), ("", Vec::new()));
    }
}

//! Tests till drawers: cash paid out, and cash over and short.

use crate::common;

use common::*;
use stockmesh_finance_core::memory::MemoryRecords;
use stockmesh_finance_core::settings::practice;
use stockmesh_finance_core::taxes::TaxKind;
use stockmesh_finance_core::{Books, Settings};
use stockmesh_proto::common::v1::TaxRegime;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{CashMoved, CashReason, DrawerCounted};

fn moved(id: &str, amount_minor: i64, reason: CashReason, note: &str) -> Fact {
    Fact::CashMoved(CashMoved {
        movement_id: id.into(),
        drawer: "till-1".into(),
        amount_minor,
        currency_code: "GBP".into(),
        reason: reason.into(),
        note: note.into(),
        ..CashMoved::default()
    })
}

/// A float of 100.00, sales of 50.00, a refund of 10.00 and 5.00 for stamps: 135.00 should be there.
fn counted(id: &str, counted_minor: i64) -> Fact {
    Fact::DrawerCounted(DrawerCounted {
        count_id: id.into(),
        drawer: "till-1".into(),
        currency_code: "GBP".into(),
        float_minor: 10_000,
        sales_minor: 5_000,
        refunds_minor: 1_000,
        paid_out_minor: 500,
        counted_minor,
        ..DrawerCounted::default()
    })
}

#[test]
fn only_cash_that_left_the_site_or_came_to_it_is_posted() {
    let mut ledger = Ledger::new();
    for fact in [moved("M1", 10_000, CashReason::Float, ""), moved("M2", -20_000, CashReason::Safe, "")] {
        assert!(ledger.send("node/st-1", fact).is_empty());
    }
    expect(
        ledger.send("node/st-1", moved("M3", -500, CashReason::Purchase, "stamps")),
        "till.spent/2 uk 2026-01-07/2026-01-07
         Expenses:Other 500
         Assets:CashClearing:St-1 -500",
    );
    expect(
        ledger.send("node/st-1", moved("M4", 120, CashReason::Purchase, "stamps, change")),
        "till.spent-back/2 uk 2026-01-07/2026-01-07
         Assets:CashClearing:St-1 120
         Expenses:Other -120",
    );
    expect(
        ledger.send("node/st-1", moved("M5", 300, CashReason::Other, "from the tip jar")),
        "till.received/1 uk 2026-01-07/2026-01-07
         Assets:CashClearing:St-1 300
         Income:Other -300",
    );
    assert!(ledger.send("node/st-1", moved("M6", -300, CashReason::Other, "a tip"))[0].starts_with("till.spent/1"));
    assert!(ledger.reasons().is_empty(), "{:?}", ledger.reasons());
}

#[test]
fn the_difference_of_a_count_is_posted_once() {
    let mut ledger = Ledger::new();
    expect(
        ledger.send("node/st-1", counted("N1", 13_290)),
        "till.short/1 uk 2026-01-07/2026-01-07
         Expenses:TillDifferences:St-1 210
         Assets:CashClearing:St-1 -210",
    );
    assert!(ledger.send("node/st-1", counted("N1", 13_290)).is_empty(), "a repeat");
    assert!(ledger.send("node/st-1", counted("N2", 13_500)).is_empty(), "nothing is missing");
    expect(
        ledger.send("node/st-1", counted("N3", 13_505)),
        "till.over/1 uk 2026-01-07/2026-01-07
         Assets:CashClearing:St-1 5
         Expenses:TillDifferences:St-1 -5",
    );
    // A late sale of 0.05 explains that count.
    let Fact::DrawerCounted(count) = counted("N3", 13_505) else { unreachable!("a count") };
    let restated = DrawerCounted { sales_minor: 5_005, revision: 2, earlier_difference_minor: 5, ..count };
    for _ in 0..2 {
        ledger.send("node/st-1", Fact::DrawerCounted(restated.clone()));
        assert_eq!(ledger.balances()["uk Expenses:TillDifferences:St-1 GBP"], 210);
    }
    assert!(ledger.reasons().is_empty(), "{:?}", ledger.reasons());
}

#[test]
fn purchases_from_a_drawer_are_in_the_tax_ledger() {
    let mut ledger = Ledger::new();
    let Fact::CashMoved(bought) = moved("M1", -1_200, CashReason::Purchase, "bags") else { unreachable!("cash moved") };
    let taxes = price(1_000, 0, 0, &[("GB", TaxRegime::Vat, 200_000)]).unwrap().taxes;
    ledger.send("node/st-1", Fact::CashMoved(CashMoved { taxes, ..bought }));
    ledger.send("node/st-1", moved("M2", -500, CashReason::Purchase, "stamps"));
    ledger.send("node/st-1", moved("M3", 120, CashReason::Purchase, "stamps, change"));
    assert_eq!(ledger.balances()["uk Expenses:Other GBP"], 1_380);
    let taxes = ledger.books.records().taxes.iter();
    let rows: Vec<_> = taxes.map(|(key, sums)| (key.kind, key.rate_ppm, sums.base_minor, sums.tax_minor)).collect();
    assert_eq!(rows, [(TaxKind::Purchases, 0, 380, 0), (TaxKind::Purchases, 200_000, 1_000, 200)]);
}

#[test]
fn a_first_float_is_posted_as_far_as_the_books_lack_it() {
    let mut ledger = Ledger::new();
    ledger.send("node/st-1", moved("M0", 3_000, CashReason::Other, "from the owner"));
    // Two drawers open together, and a third one after both were counted.
    for (id, drawers_minor, cash_minor) in [("M1", 10_000, 10_000), ("M2", 20_000, 20_000), ("M3", 10_000, 20_000)] {
        let Fact::CashMoved(float) = moved(id, 10_000, CashReason::Float, "") else { unreachable!("cash moved") };
        ledger.send("node/st-1", Fact::CashMoved(CashMoved { drawers_minor, ..float }));
        assert_eq!(ledger.balances()["uk Assets:CashClearing:St-1 GBP"], cash_minor, "{id}");
    }
    assert_eq!(ledger.balances()["uk Equity:OpeningBalances GBP"], -17_000);
    assert_eq!(ledger.books.records().entries[1].rule, "till.float/1");
}

#[test]
fn earlier_books_post_neither_floats_nor_tax() {
    let settings = Settings { practice: practice::TILLS_BY_THEIR_DAY - 1, ..Settings::default() };
    let mut ledger =
        Ledger { books: Books::open(MemoryRecords::default(), settings).unwrap(), feeds: Feeds::default() };
    ledger.send("coordinator/1", registered("st-1", "uk"));
    let Fact::CashMoved(float) = moved("M1", 10_000, CashReason::Float, "") else { unreachable!("cash moved") };
    assert!(ledger.send("node/st-1", Fact::CashMoved(CashMoved { drawers_minor: 10_000, ..float })).is_empty());
    assert!(
        ledger.send("node/st-1", moved("M2", 120, CashReason::Purchase, "bags"))[0].starts_with("till.spent-back/1")
    );
    assert!(ledger.books.records().taxes.is_empty());
}

#[test]
fn impossible_amounts_and_unknown_reasons_are_set_apart() {
    let mut ledger = Ledger::new();
    let Fact::CashMoved(later) = moved("M1", -500, CashReason::Purchase, "stamps") else { unreachable!("cash moved") };
    for fact in [
        // A later release may know more reasons.
        Fact::CashMoved(CashMoved { reason: 99, ..later }),
        moved("M2", i64::MAX, CashReason::Other, "a broken till"),
        counted("N1", i64::MAX),
    ] {
        assert!(ledger.send("node/st-1", fact).is_empty());
    }
    assert_eq!(ledger.reasons(), ["UNSPECIFIED_ENUM whole", "AMOUNT_TOO_LARGE whole", "AMOUNT_TOO_LARGE whole"]);
}

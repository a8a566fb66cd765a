//! Tests sales between entities of one group, with amounts computed by hand. Each entity has its own earnings and stock, and the effect on the group
//! is zero.

use crate::common;

use common::*;
use stockmesh_finance_core::Settings;
use stockmesh_finance_core::sections::Total;
use stockmesh_finance_core::statements::{Moved, amount_of, balance_sheet, consolidated, income_statement};
use stockmesh_proto::common::v1::{PaymentTerms, Tender};
use stockmesh_proto::feed::v1::Disposition;
use stockmesh_types::LegalEntity;

/// Both entities add a tenth.
fn books() -> Ledger {
    let mut ledger = Ledger::new();
    let tenth = |entity| (LegalEntity::new(entity).unwrap(), 100_000);
    ledger.books.keep_by(Settings { transfer_markups: [tenth("uk"), tenth("ie")].into(), ..Settings::default() });
    ledger
}

fn rows(ledger: &mut Ledger) -> Vec<Moved> {
    let row = |(key, minor): (String, i64)| {
        let account = key.split(' ').nth(1).unwrap().to_owned();
        Moved { account, before_minor: 0, within_minor: minor }
    };
    ledger.balances().into_iter().map(row).collect()
}

/// The group's inventory and gross profit. Both statements tie only when the eliminated accounts sum to zero.
fn group(ledger: &mut Ledger) -> (i64, i64) {
    let rows = consolidated(rows(ledger));
    let sheet = balance_sheet(&rows).unwrap();
    assert_eq!(sheet.difference_minor, 0, "{rows:#?}");
    let inventory = rows.iter().filter(|row| row.account.starts_with("Assets:Inventory:"));
    let inventory = inventory.map(|row| row.within_minor).sum();
    (inventory, amount_of(&income_statement(&rows).unwrap(), Total::GrossProfit))
}

/// IAS 2.10: the buyer's cost is the price that it paid. IFRS 10.B86(c): intra-group profits recognised in inventory are eliminated in full.
#[test]
fn a_markup_is_the_buyers_cost_and_never_the_groups() {
    let mut ledger = books();
    ledger.send("node/dc-1", received("R1", "A", 4, 400));
    ledger.send("node/dc-1", transfer_shipped("S1", "X1", "dc-2", &[(1, "A", 4)]));
    // Three arrive: they cost 300, and 330 are asked for them. One is lost by the sender, at its cost.
    expect(
        ledger.send("node/dc-2", transfer_received("B1", "X1", "dc-1", (1, "A"), [3, 0, 1], [0; 3])),
        "group.sold/1 uk 2026-01-07/2026-01-07
         Assets:Intercompany:Ie 330
         Income:IntercompanySales:Ie -330
         Expenses:IntercompanyCost:Ie 300
         Assets:InTransit:Dc-1-to-dc-2 -300
         group.bought/1 ie 2026-01-07/2026-01-07
         Assets:Inventory:Dc-2 300
         Assets:IntercompanyMarkup 30
         Assets:Intercompany:Uk -330
         transfer.short/1 uk 2026-01-07/2026-01-07
         Expenses:TransitLoss:Dc-1 100
         Assets:InTransit:Dc-1-to-dc-2 -100",
    );
    // The lost one is all that the group has of it.
    assert_eq!(group(&mut ledger), (300, -100));

    // One is sold for 150: it had cost the buyer 110, and the group 100.
    expect(
        ledger.send("node/dc-2", sold("C1", Tender::Cash, &[("A", 1, price(150, 0, 0, &[]))])),
        "counter.revenue/1 ie 2026-01-05/2026-01-07
         Assets:CashClearing:Dc-2 150
         Income:Sales:Store -150
         counter.cost/1 ie 2026-01-05/2026-01-07
         Expenses:CostOfGoodsSold 100
         Assets:Inventory:Dc-2 -100
         group.markup-used/1 ie 2026-01-05/2026-01-07
         Expenses:IntercompanyMarkupUsed 10
         Assets:IntercompanyMarkup -10",
    );
    assert_eq!(group(&mut ledger), (200, -50));

    // One goes back to the first entity, which pays a tenth more than the 110 that it had cost the second.
    ledger.send("node/dc-2", transfer_shipped("S2", "X2", "st-1", &[(1, "A", 1)]));
    expect(
        ledger.send("node/st-1", transfer_received("B2", "X2", "dc-2", (1, "A"), [1, 0, 0], [0; 3])),
        "group.markup-used/1 ie 2026-01-07/2026-01-07
         Expenses:IntercompanyMarkupUsed 10
         Assets:IntercompanyMarkup -10
         group.sold/1 ie 2026-01-07/2026-01-07
         Assets:Intercompany:Uk 121
         Income:IntercompanySales:Uk -121
         Expenses:IntercompanyCost:Uk 100
         Assets:InTransit:Dc-2-to-st-1 -100
         group.bought/1 uk 2026-01-07/2026-01-07
         Assets:Inventory:St-1 100
         Assets:IntercompanyMarkup 21
         Assets:Intercompany:Ie -121",
    );
    assert_eq!(group(&mut ledger), (200, -50));
    let balances = ledger.balances();
    assert_eq!((balances["ie Assets:IntercompanyMarkup GBP"], balances["uk Assets:IntercompanyMarkup GBP"]), (10, 21));
}

/// The buyer's feed is ahead of the seller's: two of three are sold before their cost is known.
#[test]
fn units_that_left_before_their_price_was_known_are_charged_with_it() {
    let mut ledger = books();
    ledger.send("node/dc-2", transfer_received("B1", "X1", "dc-1", (1, "A"), [3, 0, 0], [0; 3]));
    ledger.send("node/dc-2", sold("C1", Tender::Cash, &[("A", 2, price(300, 0, 0, &[]))]));
    ledger.send("node/dc-1", received("R1", "A", 3, 300));
    let lines = ledger.send("node/dc-1", transfer_shipped("S1", "X1", "dc-2", &[(1, "A", 3)]));
    let late = lines.iter().position(|line| line.starts_with("group.markup-late/1")).unwrap();
    expect(
        lines[late..late + 3].to_vec(),
        "group.markup-late/1 ie 2026-01-07/2026-01-07
         Expenses:IntercompanyMarkupUsed 20
         Assets:IntercompanyMarkup -20",
    );
    assert_eq!(ledger.balances()["ie Assets:IntercompanyMarkup GBP"], 10);
    // 300 less the group's cost of two units.
    assert_eq!(group(&mut ledger), (100, 100));
    ledger.send("node/dc-2", sold("C2", Tender::Cash, &[("A", 1, price(150, 0, 0, &[]))]));
    assert!(!ledger.balances().contains_key("ie Assets:IntercompanyMarkup GBP"));
    assert_eq!(group(&mut ledger), (0, 150));
}

/// The second entity sells on the web, and the first ships. The customer's payment is the seller's revenue (IFRS 15.B34: the seller is the
/// principal). The price paid to the shipper is the seller's cost. The group has only the cost of the goods (IFRS 10.B86c).
#[test]
fn one_entity_sells_what_another_one_ships() {
    let mut ledger = books();
    let tenth = |entity| (LegalEntity::new(entity).unwrap(), 100_000);
    let sellers = [("web".to_owned(), LegalEntity::new("ie").unwrap())].into();
    let transfer_markups = [tenth("uk"), tenth("ie")].into();
    ledger.books.keep_by(Settings { transfer_markups, sellers, ..Settings::default() });
    ledger.send("node/dc-1", received("R1", "A", 4, 400));
    let lines = [("A", 2, price(400, 0, 0, &[])), ("B", 1, price(90, 0, 0, &[]))];
    ledger.send("coordinator/1", ordered("O1", PaymentTerms::OnShipment, &lines));
    // Two had cost 200; a tenth is added.
    expect(
        ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 2)])),
        "shipment.cost/1 uk 2026-01-07/2026-01-07
         Expenses:CostOfGoodsSold 200
         Assets:Inventory:Dc-1 -200
         shipment.revenue/1 ie 2026-01-07/2026-01-07
         Assets:PspClearing 400
         Income:Sales:Web -400
         group.shipped/1 uk 2026-01-07/2026-01-07
         Assets:Intercompany:Ie 220
         Income:IntercompanySales:Ie -220
         Expenses:IntercompanyCost:Ie 200
         Expenses:CostOfGoodsSold -200
         group.resold/1 ie 2026-01-07/2026-01-07
         Expenses:CostOfGoodsSold 200
         Expenses:IntercompanyMarkupUsed 20
         Assets:Intercompany:Uk -220",
    );
    assert_eq!(group(&mut ledger), (200, 200));

    // One comes back to the shipper's node: the seller refunds it, and is owed what the goods cost the group.
    let lines = ledger.send("node/dc-1", returned_order("T1", "O1", 1, "A", 1));
    let cost = lines.iter().position(|line| line.starts_with("return.cost")).unwrap();
    assert!(lines[..cost].iter().any(|line| line.starts_with("return.revenue/1 ie")), "{lines:?}");
    expect(
        lines[cost..].to_vec(),
        "return.cost-seller/1 ie 2026-01-07/2026-01-07
         Assets:Intercompany:Uk 100
         Expenses:CostOfGoodsSold -100
         return.cost-taker/1 uk 2026-01-07/2026-01-07
         Assets:ReturnsPending:Dc-1 100
         Assets:Intercompany:Ie -100",
    );
    ledger.send("node/dc-1", inspected("T1", "A", 1, Disposition::Resale));
    assert_eq!(group(&mut ledger), (300, 100));

    // The cost becomes known after the goods left: 50, and 55 for the seller.
    ledger.send("node/dc-1", shipped("S2", "O1", &[(2, "B", 1)]));
    assert_eq!(ledger.reasons(), ["COST_NOT_KNOWN passage"]);
    expect(
        ledger.send("node/dc-1", received("R2", "B", 1, 50)),
        "receipt.purchase/1 uk 2026-01-07/2026-01-07
         Assets:Inventory:Dc-1 50
         Liabilities:Grni -50
         cost.unreceived/1 uk 2026-01-07/2026-01-07
         Expenses:CostOfGoodsSold 50
         Assets:Inventory:Dc-1 -50
         group.shipped/1 uk 2026-01-07/2026-01-07
         Assets:Intercompany:Ie 55
         Income:IntercompanySales:Ie -55
         Expenses:IntercompanyCost:Ie 50
         Expenses:CostOfGoodsSold -50
         group.resold/1 ie 2026-01-07/2026-01-07
         Expenses:CostOfGoodsSold 50
         Expenses:IntercompanyMarkupUsed 5
         Assets:Intercompany:Uk -55",
    );
    assert_eq!(group(&mut ledger), (300, 140));
    let balances = ledger.balances();
    // 220 and 55, less 100 for what came back; and the same from the other side.
    assert_eq!((balances["uk Assets:Intercompany:Ie GBP"], balances["ie Assets:Intercompany:Uk GBP"]), (175, -175));
    assert_eq!(ledger.reasons(), Vec::<String>::new());
}

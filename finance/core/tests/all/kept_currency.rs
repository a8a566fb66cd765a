//! Tests goods whose cost is in a different currency from their stock. They are measured at the rate of their arrival day (IAS 21.21, 21.23b).
//! Amounts are computed by hand, at 0.80 pounds for a euro.

use crate::common;
use crate::world;

use std::collections::BTreeMap;

use common::*;
use proptest::prelude::*;
use stockmesh_finance_core::accounts::part;
use stockmesh_proto::common::v1::{PaymentTerms, Tender};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    CurrenciesRevalued, Disposition, DispositionOutcome, LandedCost, LandedCostBasis, LandedReceipt, ReceiptDecision,
    SupplierInvoiceLine, SupplierInvoiceReceived,
};
use world::{World, steps};

/// Books of `uk` in pounds and of `ie` in euros, and the rate of the day before.
fn books() -> (Ledger, Desk) {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    ledger.books.keep_by(keeping(&[("uk", "GBP"), ("ie", "EUR")]));
    desk.take(&mut ledger, "ann", euro_rates("2026-01-06", &[("GBP", "0.80")]));
    (ledger, desk)
}

fn of(ledger: &mut Ledger, account: &str) -> i64 {
    ledger.balances().get(account).copied().unwrap_or(0)
}

fn freight(id: &str, net_minor: i64) -> SupplierInvoiceReceived {
    let landed_cost = Some(LandedCost {
        basis: LandedCostBasis::Quantity.into(),
        receipts: vec![LandedReceipt { node: "dc-1".into(), receipt_id: "R1".into() }],
        ..LandedCost::default()
    });
    invoiced(id, vec![SupplierInvoiceLine { net_minor, landed_cost, ..SupplierInvoiceLine::default() }])
}

#[test]
fn opening_stock_is_converted() {
    let (mut ledger, _) = books();
    ledger.send("node/dc-1", received("R1", "A", 1, 5_000));
    expect(
        ledger.send("node/dc-1", received_in("EUR", opened("R2", "A", 10, 100_000))),
        "receipt.opening/1 uk 2026-01-07/2026-01-07
         Assets:Inventory:Dc-1 80000
         Equity:MigrationClearing -80000
         Equity:MigrationClearing 80000
         Equity:OpeningBalances -80000",
    );
}

/// Ten units for 1,000.00 euros are held: four are accepted, and six refused. The debt is in euros, the stock in pounds.
#[test]
fn held_goods_are_converted_when_they_come() {
    let (mut ledger, mut desk) = books();
    ledger.send("node/dc-1", received("R0", "A", 1, 5_000));
    expect(
        ledger.send("node/dc-1", received_in("EUR", received_held("R1", "A", 10, 100_000, "E1"))),
        "receipt.owed/1 uk 2026-01-07/2026-01-07
         Equity:CurrencyExchange 100000
         Liabilities:Grni -100000
         receipt.held-converted/1 uk 2026-01-07/2026-01-07
         Assets:GoodsHeld:Dc-1 80000
         Equity:CurrencyExchange -80000",
    );
    expect(
        ledger.send("node/dc-1", decided("E1", 1, "A", 4, ReceiptDecision::Accept)),
        "held.accepted/1 uk 2026-01-07/2026-01-07
         Assets:Inventory:Dc-1 32000
         Assets:GoodsHeld:Dc-1 -32000",
    );
    expect(
        ledger.send("node/dc-1", decided("E1", 2, "A", 6, ReceiptDecision::Refuse)),
        "receipt.owed-reversed/1 uk 2026-01-07/2026-01-07
         Liabilities:Grni 60000
         Equity:CurrencyExchange -60000
         receipt.held-converted/1 uk 2026-01-07/2026-01-07
         Assets:GoodsHeld:Dc-1 -48000
         Equity:CurrencyExchange 48000",
    );
    // The bill is 4.00 euros higher than the order: the goods cost 3.20 pounds more.
    let bill = SupplierInvoiceReceived { currency_code: "EUR".into(), ..invoiced("I-1", vec![goods("A", 4, 40_400)]) };
    expect(
        desk.take(&mut ledger, "ann", received_invoice(bill)),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Liabilities:Grni 40000
         Liabilities:AccountsPayable -40000
         Equity:CurrencyExchange 400
         Liabilities:AccountsPayable -400
         invoice.converted/1 uk 2026-01-10/2026-01-12
         Assets:Inventory:Dc-1 320
         Equity:CurrencyExchange -320",
    );
    assert_eq!(of(&mut ledger, "uk Assets:Inventory:Dc-1 GBP"), 5_000 + 32_000 + 320);
    assert_eq!((of(&mut ledger, "uk Liabilities:Grni EUR"), of(&mut ledger, "uk Assets:GoodsHeld:Dc-1 GBP")), (0, 0));
}

/// Ten units that cost 800.00 pounds go to a sister company with books in euros, which owes 1,000.00 euros for them. At the end of the
/// month the claim is worth 860.00 pounds: a gain of 60.00 (IAS 21.28).
#[test]
fn a_sister_company_gets_goods_in_its_own_currency() {
    let (mut ledger, mut desk) = books();
    ledger.send("node/dc-1", received("R1", "A", 10, 80_000));
    ledger.send("node/dc-1", transfer_shipped("S1", "X1", "dc-2", &[(1, "A", 10)]));
    expect(
        ledger.send("node/dc-2", transfer_received("B1", "X1", "dc-1", (1, "A"), [10, 0, 0], [0; 3])),
        "cost.exchanged/1 uk 2026-01-07/2026-01-07
         Equity:CurrencyExchange 80000
         Assets:InTransit:Dc-1-to-dc-2 -80000
         cost.converted/1 uk 2026-01-07/2026-01-07
         Assets:InTransit:Dc-1-to-dc-2 100000
         Equity:CurrencyExchange -100000
         transfer.passed-on/1 uk 2026-01-07/2026-01-07
         Assets:Intercompany:Ie 100000
         Assets:InTransit:Dc-1-to-dc-2 -100000
         transfer.taken-over/1 ie 2026-01-07/2026-01-07
         Assets:Inventory:Dc-2 100000
         Assets:Intercompany:Uk -100000",
    );
    desk.take(&mut ledger, "ann", euro_rates("2026-01-30", &[("GBP", "0.86")]));
    let revalued = CurrenciesRevalued { entity: "uk".into(), period: "2026-01".into() };
    expect(
        desk.take(&mut ledger, "ann", Document::CurrenciesRevalued(revalued)),
        "currency.revalued/1 uk 2026-01-31/2026-01-31
         Equity:CurrencyExchange 6000
         Income:ExchangeDifferences:Unrealised -6000",
    );
    // Four are sold there. Freight of 100.00 pounds becomes 125.00 euros at the rate of arrival: 50.00 of them are cost of sales.
    ledger.send("node/dc-2", sold("C1", Tender::Cash, &[("A", 4, vat_price(90_000, 0, 0))]));
    desk.take(&mut ledger, "ann", received_invoice(freight("F-1", 10_000)));
    expect(
        desk.take(&mut ledger, "bob", released_invoice("F-1")),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Assets:InTransit:Dc-1-to-dc-2 10000
         Liabilities:AccountsPayable -10000
         cost.exchanged/1 uk 2026-01-10/2026-01-12
         Equity:CurrencyExchange 10000
         Assets:InTransit:Dc-1-to-dc-2 -10000
         cost.converted/1 uk 2026-01-10/2026-01-12
         Assets:InTransit:Dc-1-to-dc-2 12500
         Equity:CurrencyExchange -12500
         transfer.passed-on/1 uk 2026-01-10/2026-01-12
         Assets:Intercompany:Ie 12500
         Assets:InTransit:Dc-1-to-dc-2 -12500
         transfer.taken-over/1 ie 2026-01-10/2026-01-12
         Assets:Inventory:Dc-2 12500
         Assets:Intercompany:Uk -12500
         cost.late/1 ie 2026-01-10/2026-01-12
         Expenses:CostOfGoodsSold 5000
         Assets:Inventory:Dc-2 -5000",
    );
    assert_eq!(of(&mut ledger, "ie Assets:Inventory:Dc-2 EUR"), 67_500);
    assert_eq!(of(&mut ledger, "ie Expenses:CostOfGoodsSold EUR"), 45_000);
}

/// Goods that `uk` sold at a cost of 800.00 pounds come back to the store of `ie`: its stock is worth 1,000.00 euros, and `uk` has no cost
/// of sales.
#[test]
fn goods_come_back_to_stock_in_another_currency() {
    let (mut ledger, _) = books();
    ledger.send("node/dc-1", received("R1", "A", 10, 80_000));
    ledger.send("coordinator/1", ordered("O1", PaymentTerms::OnShipment, &[("A", 10, price(200_000, 0, 0, &[]))]));
    ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 10)]));
    let lines = ledger.send("node/dc-2", returned_order("T1", "O1", 1, "A", 10));
    let cost = lines.iter().position(|line| line.starts_with("cost.")).unwrap();
    expect(
        lines[cost..].to_vec(),
        "cost.exchanged/1 uk 2026-01-07/2026-01-07
         Equity:CurrencyExchange 80000
         Expenses:CostOfGoodsSold -80000
         cost.converted/1 uk 2026-01-07/2026-01-07
         Expenses:CostOfGoodsSold 100000
         Equity:CurrencyExchange -100000
         return.cost-seller/1 uk 2026-01-07/2026-01-07
         Assets:Intercompany:Ie 100000
         Expenses:CostOfGoodsSold -100000
         return.cost-taker/1 ie 2026-01-07/2026-01-07
         Assets:ReturnsPending:Dc-2 100000
         Assets:Intercompany:Uk -100000",
    );
    ledger.send("node/dc-2", inspected("T1", "A", 10, Disposition::Resale));
    assert_eq!(of(&mut ledger, "ie Assets:Inventory:Dc-2 EUR"), 100_000);
    let balances = ledger.balances();
    assert_eq!(balances.keys().find(|name| name.contains("CostOfGoodsSold")), None, "{balances:?}");
}

/// If the entity has no currency of its own, stock keeps the currency of its first goods until it is sold out: 100.00 pounds, and 100.00 euros at
/// 0.80.
#[test]
fn an_item_that_is_bought_in_two_currencies_is_kept_in_the_first() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    ledger.send("node/dc-1", received("R1", "A", 10, 10_000));
    ledger.send("node/dc-1", received_in("EUR", received("R2", "A", 10, 10_000)));
    assert_eq!(ledger.reasons(), ["UNKNOWN_EXCHANGE_RATE whole"]);
    // Once there is a rate, the receipt is taken by itself.
    expect(
        desk.take(&mut ledger, "ann", euro_rates("2026-01-06", &[("GBP", "0.80")])),
        "receipt.owed/1 uk 2026-01-07/2026-01-07
         Equity:CurrencyExchange 10000
         Liabilities:Grni -10000
         receipt.converted/1 uk 2026-01-07/2026-01-07
         Assets:Inventory:Dc-1 8000
         Equity:CurrencyExchange -8000",
    );
    ledger.send("node/dc-1", sold("C1", Tender::Cash, &[("A", 20, vat_price(90_000, 0, 0))]));
    assert_eq!(of(&mut ledger, "uk Expenses:CostOfGoodsSold GBP"), 18_000);
    // The stock is empty: the next goods determine its currency.
    expect(
        ledger.send("node/dc-1", received_in("EUR", received("R3", "A", 10, 10_000))),
        "receipt.purchase/1 uk 2026-01-07/2026-01-07
         Assets:Inventory:Dc-1 10000
         Liabilities:Grni -10000",
    );
    // Returned units of the first goods are worth 125.00 euros. Freight of 8.00 pounds for them adds 10.00 euros.
    ledger.send("node/dc-1", returned_sale("T1", "dc-1", "C1", "A", 10));
    ledger.send("node/dc-1", inspected("T1", "A", 10, Disposition::Resale));
    assert_eq!(of(&mut ledger, "uk Assets:Inventory:Dc-1 EUR"), 22_500);
    desk.take(&mut ledger, "ann", received_invoice(freight("F-1", 800)));
    desk.take(&mut ledger, "bob", released_invoice("F-1"));
    assert_eq!(of(&mut ledger, "uk Assets:Inventory:Dc-1 EUR"), 23_500);
    assert_eq!(of(&mut ledger, "uk Expenses:CostOfGoodsSold GBP"), 8_000);
    assert_eq!(ledger.reasons(), [""; 0]);
}

/// A kit gets its value once there is a rate: 8.00 pounds and 5.00 euros make 12.00 pounds.
#[test]
fn kits_of_goods_in_two_currencies_wait_for_a_rate() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    ledger.send("node/dc-1", received("R1", "A", 1, 800));
    ledger.send("node/dc-1", received_in("EUR", received("R2", "B", 1, 500)));
    ledger.send("node/dc-1", converted("K1", "KIT", 1, &[("A", 1), ("B", 1)]));
    assert_eq!(ledger.reasons(), ["UNKNOWN_EXCHANGE_RATE passage"]);
    desk.take(&mut ledger, "ann", euro_rates("2026-01-06", &[("GBP", "0.80")]));
    assert_eq!(ledger.reasons(), [""; 0]);
    let balances = ledger.balances();
    assert_eq!(balances["uk Assets:Inventory:Dc-1 GBP"], 1_200);
    assert_eq!(balances.keys().find(|name| name.contains("Conversion")), None, "{balances:?}");
    // The kit is taken apart, into stock in the currencies of its parts.
    ledger.send("node/dc-1", received("R3", "A", 1, 800));
    ledger.send("node/dc-1", received_in("EUR", received("R4", "B", 1, 500)));
    ledger.send("node/dc-1", converted("K2", "KIT", -1, &[("A", 1), ("B", 1)]));
    let balances = ledger.balances();
    assert_eq!((balances["uk Assets:Inventory:Dc-1 GBP"], balances["uk Assets:Inventory:Dc-1 EUR"]), (1_600, 1_000));
    assert_eq!(balances.keys().find(|name| name.contains("Conversion")), None, "{balances:?}");
}

/// Refurbished goods join stock in euros.
#[test]
fn refurbished_goods_are_converted() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    desk.take(&mut ledger, "ann", euro_rates("2026-01-06", &[("GBP", "0.80")]));
    let refurbish = |ledger: &mut Ledger, currency: &str, n: u32| {
        let (receipt, sale, back) = (format!("R{n}"), format!("C{n}"), format!("T{n}"));
        ledger.send("node/dc-1", received_in(currency, received(&receipt, "A", 2, 1_600)));
        ledger.send("node/dc-1", sold(&sale, Tender::Cash, &[("A", 2, vat_price(9_000, 0, 0))]));
        ledger.send("node/dc-1", returned_sale(&back, "dc-1", &sale, "A", 2));
        ledger.send("node/dc-1", inspected(&back, "A", 2, Disposition::Refurbish));
        let outcome = (Disposition::Refurbish, DispositionOutcome::Refurbished);
        ledger.send("node/dc-1", finished(&format!("F{n}"), &back, "A", 2, outcome))
    };
    refurbish(&mut ledger, "EUR", 1);
    expect(
        refurbish(&mut ledger, "GBP", 2),
        "cost.exchanged/1 uk 2026-01-07/2026-01-07
         Equity:CurrencyExchange 1600
         Assets:Refurbishment:Dc-1 -1600
         cost.converted/1 uk 2026-01-07/2026-01-07
         Assets:Refurbishment:Dc-1 2000
         Equity:CurrencyExchange -2000
         disposition.refurbished/1 uk 2026-01-07/2026-01-07
         Assets:Inventory:Dc-1 2000
         Assets:Refurbishment:Dc-1 -2000",
    );
    assert_eq!(ledger.balances()["uk Assets:Inventory:Dc-1 EUR"], 3_600);
}

/// Posts facts at a rate of 0.5 pounds for a euro.
fn posted(own: bool, facts: &[Sent]) -> Ledger {
    let (mut ledger, mut desk) = (Ledger::empty(), Desk::default());
    if own {
        ledger.books.keep_by(keeping(&[("uk", "GBP"), ("ie", "EUR")]));
    }
    desk.take(&mut ledger, "ann", euro_rates("2026-01-06", &[("GBP", "0.5")]));
    facts.iter().for_each(|sent| ledger.post(sent));
    ledger.write();
    ledger
}

/// Value of stock by node in pence, at 0.5 pounds for a euro.
fn worth(ledger: &mut Ledger) -> BTreeMap<String, i64> {
    let mut sums = BTreeMap::new();
    for (key, cell) in &ledger.books.records().cells {
        let minor = cell.value_minor + cell.pending_value_minor + cell.held_value_minor + cell.set_aside_value_minor;
        let euros = cell.currency.is_some_and(|currency| currency.code() == "EUR");
        *sums.entry(key.node.to_string()).or_default() += if euros { minor / 2 } else { minor };
    }
    sums
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 150, ..ProptestConfig::default() })]

    /// Some goods are bought in euros, at twice the amount. Stock is worth the same as if all goods had been bought in pounds, and each
    /// account agrees with its stock in each currency.
    #[test]
    fn the_currency_of_an_order_does_not_change_what_stock_is_worth(
        steps in steps(50),
        choices in proptest::collection::vec(0_usize..4, 0..100),
        euros in proptest::collection::vec(any::<bool>(), 1..9),
        own in any::<bool>(),
    ) {
        let facts = World::of(&steps, false).interleaved(&choices);
        let mut mixed = facts.clone();
        let receipts = mixed.iter_mut().filter(|sent| matches!(sent.body.fact, Some(Fact::StockReceived(_))));
        for (sent, _) in receipts.zip(euros.iter().cycle()).filter(|(_, in_euros)| **in_euros) {
            let Some(Fact::StockReceived(fact)) = &mut sent.body.fact else { continue };
            for cost in fact.lines.iter_mut().filter_map(|line| line.cost.as_mut()) {
                *cost = stockmesh_proto::common::v1::Money { currency_code: "EUR".into(), minor: 2 * cost.minor };
            }
        }
        let (mut plain, mut mixed) = (posted(false, &facts), posted(own, &mixed));
        prop_assert_eq!(plain.reasons(), mixed.reasons());
        let most = 4 * i64::try_from(facts.len()).unwrap();
        for ((node, plain), (_, mixed)) in worth(&mut plain).into_iter().zip(worth(&mut mixed)) {
            prop_assert!((plain - mixed).abs() <= most, "{}: {} and {}", node, plain, mixed);
        }
        let balances = mixed.balances();
        let mut kept: BTreeMap<(String, String), i64> = BTreeMap::new();
        for (key, cell) in &mixed.books.records().cells {
            let currency = cell.currency.map(|currency| currency.to_string()).unwrap_or_default();
            for (account, minor) in [
                ("Assets:Inventory", cell.value_minor),
                ("Assets:ReturnsPending", cell.pending_value_minor),
                ("Assets:GoodsHeld", cell.held_value_minor),
            ] {
                let account = format!("{account}:{}", part(key.node.as_str()));
                *kept.entry((account, currency.clone())).or_default() += minor;
            }
        }
        for ((account, currency), minor) in kept {
            let of = |name: &str| name.ends_with(&format!(" {account} {currency}"));
            let posted: i64 = balances.iter().filter(|(name, _)| of(name)).map(|(_, minor)| minor).sum();
            prop_assert_eq!(posted, minor, "{} in {}", account, currency);
        }
    }
}

//! Tests the tax ledger, with amounts computed by hand and with random histories. The ledger must equal the tax accounts. Each tax must equal its
//! base times its rate, except for rounding.

use crate::common;
use crate::world;

use std::collections::BTreeMap;

use common::*;
use proptest::prelude::*;
use stockmesh_finance_core::Settings;
use stockmesh_finance_core::taxes::{TaxKind, is_revenue, tax_account};
use stockmesh_proto::common::v1::{ChargeKind, LinePrice, OrderCharge, PaymentTerms, TaxRegime, Tender};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::prices::tax_like_goods;
use world::{World, steps};

/// `kind jurisdiction rate channel: base tax`, omitting rows that sum to zero.
fn shown(ledger: &mut Ledger) -> Vec<String> {
    let taxes = &ledger.books.records().taxes;
    let rows = taxes.iter().filter(|(_, sums)| (sums.base_minor, sums.tax_minor) != (0, 0));
    rows.map(|(key, sums)| {
        let (kind, rate) = (key.kind.word(), key.rate_ppm);
        format!("{kind} {} {rate} {}: {} {}", key.jurisdiction, key.channel, sums.base_minor, sums.tax_minor)
    })
    .collect()
}

/// Part of the line is taxed.
fn partly(sales: i64, taxable: i64, rate_ppm: u32) -> Option<LinePrice> {
    let mut line = price(sales, 0, 0, &[("US-OH", TaxRegime::SalesTax, rate_ppm)]).unwrap();
    line.taxes[0].taxable_minor = taxable;
    line.taxes[0].tax_minor = stockmesh_types::money::tax_of(taxable, rate_ppm).unwrap();
    Some(line)
}

#[test]
fn sales_are_told_apart_by_jurisdiction_and_rate() {
    let mut ledger = Ledger::new();
    ledger.send("node/dc-1", received("R1", "A", 100, 1_000));
    let both = [("US-OH", TaxRegime::SalesTax, 57_500), ("US-OH-049", TaxRegime::SalesTax, 17_500)];
    let lines = [
        ("A", 1, vat_price(1_000, 100, 0)),
        // 5.75 % of 10.00 is 57.5 cents, 1.75 % is 17.5: to the even cent.
        ("A", 1, price(1_000, 0, 0, &both)),
        ("A", 1, price(300, 0, 0, &[("GB", TaxRegime::Vat, 0)])),
        ("A", 1, price(70, 0, 0, &[])),
        ("A", 1, partly(500, 200, 57_500)),
    ];
    ledger.send("node/dc-1", sold("C1", Tender::Cash, &lines));
    let expected = [
        "supplies  0 store: 70 0",
        "supplies GB 0 store: 300 0",
        "supplies GB 200000 store: 900 180",
        "supplies US-OH 57500 store: 1200 70",
        "supplies US-OH-049 17500 store: 1000 18",
        "exempt-supplies US-OH 0 store: 300 0",
        "levied-again  0 store: 1000 0",
    ];
    assert_eq!(shown(&mut ledger), expected);
    // Taken back as if it had not been: everything again, negative.
    ledger.send("node/dc-1", voided("V1", "C1", Tender::Cash, &lines));
    let negative: Vec<String> = shown(&mut ledger).into_iter().filter(|row| row.contains("returns")).collect();
    assert_eq!(negative.len(), expected.len() - 1, "the second tax counts nothing again any more");
    assert!(negative.contains(&"returns US-OH 57500 store: -1200 -70".to_owned()), "{negative:#?}");
}

/// A book for 25.00 at 7 %, a lamp for 75.00 at 19 %, and delivery for 8.00.
#[test]
fn a_charge_with_two_rates_is_counted_once() {
    let german = |minor, rate_ppm| price(minor, 0, 0, &[("DE", TaxRegime::Vat, rate_ppm)]);
    let lines = [("A", 1, german(2_500, 70_000)), ("A", 1, german(7_500, 190_000))];
    let Fact::OrderPlaced(mut placed) = ordered("O1", PaymentTerms::OnShipment, &lines) else {
        unreachable!("an order")
    };
    let (order, mut delivery) =
        (placed.order.as_mut().unwrap(), LinePrice { sales_minor: 800, ..LinePrice::default() });
    tax_like_goods(&mut delivery, &order.lines).unwrap();
    order.charges.push(OrderCharge { charge: 1, kind: ChargeKind::Delivery.into(), price: Some(delivery) });
    let rows = |practice| {
        let mut ledger = Ledger::new();
        ledger.books.keep_by(Settings { practice, ..Settings::default() });
        ledger.send("coordinator/1", Fact::OrderPlaced(placed.clone()));
        ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 1), (2, "A", 1)]));
        shown(&mut ledger)
    };
    assert_eq!(rows(12), ["supplies DE 70000 web: 2700 189", "supplies DE 190000 web: 8100 1539"]);
    assert_eq!(rows(11)[0], "supplies DE 0 web: 800 0", "recomputed books of an earlier release stay as they were");
}

/// Callers send `UK` to the API, as people do. A sale from an earlier release keeps its original account.
#[test]
fn an_authority_has_one_account_whatever_its_country_is_called() {
    let taxed = |country: &str| price(1_000, 0, 0, &[(country, TaxRegime::Vat, 200_000)]);
    let refunded = |order: &str| match committed(&format!("F-{order}"), order, 1, 1, (500, 100), false) {
        Fact::RefundCommitted(mut fact) => {
            fact.taxes[0].jurisdiction = "UK".into();
            Fact::RefundCommitted(fact)
        }
        other => other,
    };
    let owed = |ledger: &mut Ledger| -> Vec<(String, i64)> {
        let accounts = ledger.balances().into_iter();
        accounts.filter(|(account, _)| account.contains(":TaxPayable:")).collect()
    };
    let mut ledger = Ledger::new();
    ledger.books.keep_by(Settings { practice: 10, ..Settings::default() });
    ledger.send("node/dc-1", received("R1", "A", 100, 1_000));
    ledger.send("coordinator/1", ordered("O1", PaymentTerms::OnShipment, &[("A", 2, taxed("UK"))]));
    ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 2)]));
    assert_eq!(owed(&mut ledger), [("uk Liabilities:TaxPayable:UK GBP".to_owned(), -200)]);
    ledger.books.keep_by(Settings::default());
    ledger.send("node/dc-1", sold("C1", Tender::Cash, &[("A", 1, taxed("GB")), ("A", 1, taxed("UK"))]));
    ledger.send("coordinator/1", ordered("O2", PaymentTerms::OnShipment, &[("A", 2, taxed("UK"))]));
    ledger.send("node/dc-1", shipped("S2", "O2", &[(1, "A", 2)]));
    ledger.send("coordinator/1", refunded("O1"));
    ledger.send("coordinator/1", refunded("O2"));
    assert_eq!(ledger.reasons(), [""; 0]);
    let expected = [("uk Liabilities:TaxPayable:GB GBP", -500), ("uk Liabilities:TaxPayable:UK GBP", -100)];
    assert_eq!(owed(&mut ledger), expected.map(|(account, minor)| (account.to_owned(), minor)));
}

#[test]
fn vat_of_a_prepayment_is_replaced_by_that_of_the_supply() {
    let mut ledger = Ledger::new();
    ledger.send("node/dc-1", received("R1", "A", 100, 1_000));
    ledger.send("coordinator/1", ordered("O1", PaymentTerms::Prepaid, &[("A", 4, vat_price(1_000, 0, 0))]));
    assert_eq!(shown(&mut ledger), ["prepayments GB 200000 web: 1000 200"]);
    ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 3)]));
    assert_eq!(shown(&mut ledger), ["supplies GB 200000 web: 750 150", "prepayments GB 200000 web: 250 50"]);
    ledger.send("coordinator/1", cancelled("O1", 1, 1));
    ledger.send("node/dc-1", returned_order("B1", "O1", 1, "A", 1));
    assert_eq!(shown(&mut ledger), ["supplies GB 200000 web: 750 150", "returns GB 200000 web: -250 -50"]);
}

#[test]
fn zero_rated_goods_leave_no_prepayment_behind() {
    let mut ledger = Ledger::new();
    let lines = [("A", 1, vat_price(1_000, 0, 0)), ("A", 1, price(300, 0, 0, &[("GB", TaxRegime::Vat, 0)]))];
    ledger.send("coordinator/1", ordered("O1", PaymentTerms::Prepaid, &lines));
    ledger.send("node/dc-1", shipped("S1", "O1", &[(2, "A", 1)]));
    assert_eq!(shown(&mut ledger), ["supplies GB 0 web: 300 0", "prepayments GB 200000 web: 1000 200"]);
}

#[test]
fn input_tax_and_what_people_move_are_kept_apart() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    ledger.send("node/dc-1", received("R1", "A", 10, 1_000));
    let invoice = with_tax(invoiced("I-1", vec![goods("A", 10, 1_000)]), ("GB", 200_000, 200), false);
    desk.take(&mut ledger, "ann", received_invoice(invoice));
    // Part of the cost, and of no tax account.
    let invoice = with_tax(invoiced("I-2", vec![expense("Expenses:Rent", 500)]), ("GB", 200_000, 100), true);
    desk.take(&mut ledger, "ann", received_invoice(invoice));
    desk.take(&mut ledger, "bob", released_invoice("I-2"));
    let paid = [("Liabilities:TaxPayable:GB", 70), ("Assets:Bank:Main", -70)];
    desk.take(&mut ledger, "ann", Document::JournalPrepared(prepared("J-1", "2026-01-31", &paid)));
    desk.take(&mut ledger, "bob", approved("J-1"));
    assert_eq!(
        shown(&mut ledger),
        ["purchases  0 : 500 0", "purchases GB 200000 : 1000 200", "output-adjustments GB 0 : 0 -70"]
    );
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]

    #[test]
    fn the_ledger_is_what_the_accounts_have(
        steps in steps(80), choices in proptest::collection::vec(0_usize..4, 0..120),
    ) {
        let mut books = Ledger::empty();
        World::of(&steps, false).interleaved(&choices).iter().for_each(|sent| books.post(sent));
        books.write();
        let records = books.books.records();
        let mut accounts: BTreeMap<(String, String), i64> = BTreeMap::new();
        for (key, sums) in &records.taxes {
            let sign = if key.kind.is_output() { -1 } else { 1 };
            let account = tax_account(key.kind, &key.jurisdiction);
            *accounts.entry((key.entity.clone(), account)).or_default() += sign * sums.tax_minor;
            if matches!(key.kind, TaxKind::Supplies | TaxKind::Returns) {
                prop_assert_eq!(sums.beyond_rounding(key.rate_ppm), 0, "{:?}: {:?}", key, sums);
            }
        }
        accounts.retain(|_, minor| *minor != 0);
        let roots = ["Liabilities:TaxPayable:", "Liabilities:OutputVat:", "Assets:InputTax:"];
        let balances = records.balances.iter().filter(|((_, name, _), _)| roots.iter().any(|root| name.starts_with(root)));
        let balances: BTreeMap<_, _> = balances
            .map(|((entity, name, _), one)| ((entity.clone(), name.clone()), one.debit_minor - one.credit_minor))
            .filter(|(_, minor)| *minor != 0)
            .collect();
        prop_assert_eq!(accounts, balances);
        let sales: i64 = records.taxes.iter().map(|(key, sums)| key.kind.in_revenue() * sums.base_minor).sum();
        let revenue = records.balances.iter().filter(|((_, name, _), _)| is_revenue(name));
        prop_assert_eq!(sales, revenue.map(|(_, one)| one.credit_minor - one.debit_minor).sum::<i64>());
    }
}

#[test]
fn a_node_marks_the_end_of_a_day_up_to_the_entry_before() {
    let mut ledger = Ledger::new();
    let mark = |last_seq| {
        let business_date = "2026-01-06".into();
        Fact::PeriodMarked(stockmesh_proto::feed::v1::PeriodMarked { business_date, last_seq })
    };
    ledger.send("node/dc-1", received("R1", "A", 10, 1_000));
    ledger.send("node/dc-1", mark(1));
    assert_eq!(ledger.reasons(), [""; 0]);
    let node = ledger.books.records().nodes.values().find(|node| node.marked.is_some()).unwrap().clone();
    assert_eq!(node.marked.map(|day| day.to_string()).as_deref(), Some("2026-01-06"));
    // Entry 3 can't speak for entries behind it.
    ledger.send("node/dc-1", mark(7));
    assert_eq!(ledger.reasons(), ["INVALID_VALUE whole"]);
}

#[test]
fn an_order_to_jersey_goes_abroad_and_its_exempt_goods_are_exempt_supplies() {
    let (mut ledger, mut price) = (Ledger::new(), vat_price(850, 0, 0));
    let tax = &mut price.as_mut().unwrap().taxes[0];
    (tax.rate_ppm, tax.taxable_minor, tax.tax_minor) = (0, 0, 0);
    let mut fact = ordered("O1", PaymentTerms::Prepaid, &[("A", 1, price)]);
    let Fact::OrderPlaced(placed) = &mut fact else { unreachable!("an order is placed") };
    let to = placed.order.as_mut().unwrap().ship_to.get_or_insert_default();
    (to.country_code, to.postal_code) = ("GB".into(), "JE2 3AB".into());
    ledger.send("node/dc-1", received("R1", "A", 1, 100));
    ledger.send("coordinator/1", fact);
    ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 1)]));
    assert_eq!(ledger.books.records().sales.values().next().unwrap().destination, "JE");
    assert_eq!(shown(&mut ledger), ["exempt-supplies GB 0 web: 850 0"]);
}

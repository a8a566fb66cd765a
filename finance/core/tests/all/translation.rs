//! Tests consolidated statements in one currency (IAS 21), with amounts computed by hand. Also tests properties that hold for arbitrary movements.

use std::collections::BTreeMap;

use proptest::prelude::*;
use rust_decimal::Decimal;
use stockmesh_finance_core::accounts::TRANSLATION_RESERVE;
use stockmesh_finance_core::currencies::ExchangeRate;
use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::rates::RateTable;
use stockmesh_finance_core::sections::Total;
use stockmesh_finance_core::statements::{Moved, StatementLine, amount_of, balance_sheet, income_statement};
use stockmesh_finance_core::translation::{DatedMove, Presentation, translated, translated_alone};
use stockmesh_types::{BusinessDate, Currency, LegalEntity, Reason, Reject};

fn of(code: &str) -> Currency {
    Currency::new(code).unwrap()
}

fn month(text: &str) -> Period {
    Period::parse(text).unwrap()
}

/// Units of a currency for a euro.
fn rates(all: &[(&str, &str, &str)]) -> RateTable {
    let mut table = RateTable::default();
    for (code, date, rate) in all {
        let (base, currency, date) = (of("EUR"), of(code), BusinessDate::parse(date).unwrap());
        table.insert(&ExchangeRate { seq: 1, base, currency, date, rate: (*rate).into(), source: "ECB".into() });
    }
    table
}

/// An entry: day, currency, and its postings.
fn entry(entity: &str, date: &str, code: &str, lines: &[(&str, i64)]) -> Vec<DatedMove> {
    assert_eq!(lines.iter().map(|(_, minor)| minor).sum::<i64>(), 0);
    let line = |(account, amount_minor): &(&str, i64)| DatedMove {
        entity: LegalEntity::new(entity).unwrap(),
        currency: of(code),
        account: (*account).into(),
        date: BusinessDate::parse(date).unwrap(),
        amount_minor: *amount_minor,
    };
    lines.iter().map(line).collect()
}

fn own(all: &[(&str, &str)]) -> BTreeMap<LegalEntity, Currency> {
    all.iter().map(|(entity, code)| (LegalEntity::new(entity).unwrap(), of(code))).collect()
}

fn pounds(
    moves: &[DatedMove],
    functional: &BTreeMap<LegalEntity, Currency>,
    rates: &RateTable,
    (from, to): (&str, &str),
) -> Result<Vec<Moved>, Reject> {
    pounds_on("2030-01-01", moves, functional, rates, (from, to))
}

fn pounds_on(
    today: &str,
    moves: &[DatedMove],
    functional: &BTreeMap<LegalEntity, Currency>,
    rates: &RateTable,
    (from, to): (&str, &str),
) -> Result<Vec<Moved>, Reject> {
    let today = BusinessDate::parse(today).unwrap();
    translated(moves, (month(from), month(to)), Presentation { currency: of("GBP"), functional, rates, today })
}

fn amounts(rows: &[Moved]) -> Vec<(&str, i64, i64)> {
    rows.iter().map(|row| (row.account.as_str(), row.before_minor, row.within_minor)).collect()
}

fn section(lines: &[StatementLine], code: &str) -> i64 {
    lines.iter().rfind(|line| line.code == code).map_or(0, |line| line.amount_minor)
}

/// IAS 21.39: assets are translated at the closing rate, and results at the rates of their dates (21.40: the monthly mean). The difference is other
/// comprehensive income. The figures below show its components, as 21.41 describes them.
///
/// Capital of 1,000.00 euros was paid in at 0.80. January earns 300.00 at a mean of 0.86, and closes at 0.88: 1,000.00 gained 0.08 each,
/// 300.00 gained 0.02 each, 86.00 together. February earns 100.00 at a mean of 0.88, and closes at 0.86: 1,300.00 and 100.00 lose 0.02
/// each, 28.00 together.
#[test]
fn a_subsidiary_is_translated_at_the_rates_of_its_dates() {
    let rates = rates(&[
        ("GBP", "2025-12-31", "0.80"),
        ("GBP", "2026-01-15", "0.84"),
        ("GBP", "2026-01-30", "0.88"),
        ("GBP", "2026-02-13", "0.90"),
        ("GBP", "2026-02-27", "0.86"),
    ]);
    let moves = [
        entry("ie", "2026-01-02", "EUR", &[("Assets:Bank:Main", 100_000), ("Equity:ShareCapital", -100_000)]),
        entry("ie", "2026-01-20", "EUR", &[("Assets:Bank:Main", 50_000), ("Income:Sales:Web", -50_000)]),
        entry("ie", "2026-01-21", "EUR", &[("Expenses:Rent", 20_000), ("Assets:Bank:Main", -20_000)]),
        entry("ie", "2026-02-03", "EUR", &[("Assets:AccountsReceivable", 10_000), ("Income:Sales:Web", -10_000)]),
        entry("uk", "2026-01-02", "GBP", &[("Assets:Bank:Main", 5_000), ("Equity:ShareCapital", -5_000)]),
    ]
    .concat();
    let rows = pounds(&moves, &own(&[]), &rates, ("2026-02", "2026-02")).unwrap();
    assert_eq!(
        amounts(&rows),
        [
            ("Assets:AccountsReceivable", 0, 8_600),
            ("Assets:Bank:Main", 114_400 + 5_000, -2_600),
            ("Equity:ShareCapital", -80_000 - 5_000, 0),
            (TRANSLATION_RESERVE, -8_600, 2_800),
            ("Expenses:Rent", 17_200, 0),
            ("Income:Sales:Web", -43_000, -8_800),
        ]
    );
    let sheet = balance_sheet(&rows).unwrap();
    assert_eq!((sheet.difference_minor, section(&sheet.lines, "TRANSLATION_RESERVE")), (0, 5_800));
    let income = income_statement(&rows).unwrap();
    assert_eq!((amount_of(&income, Total::Profit), section(&income, "OTHER_COMPREHENSIVE_INCOME")), (8_800, -2_800));
    assert_eq!(amount_of(&income, Total::ComprehensiveIncome), 6_000);
    // Both months at once are the two of them.
    let rows = pounds(&moves, &own(&[]), &rates, ("2026-01", "2026-02")).unwrap();
    let income = income_statement(&rows).unwrap();
    assert_eq!((amount_of(&income, Total::Profit), amount_of(&income, Total::ComprehensiveIncome)), (34_600, 40_400));
}

/// IAS 21.23: for goods bought abroad, the debt is valued at the closing rate. The goods keep their value on arrival, which is also their cost when
/// sold. 21.28: a gain on the debt is profit, whether it is posted yet or not.
///
/// 100 units arrive for 1,000.00 dollars in January, at 0.80. Half are sold in February, at a mean of 0.90, for 600.00 pounds; they had cost 400.00.
/// The debt is then 900.00, a loss of 100.00. A profit of 100.00 remains, and no rate adds to the group's equity.
#[test]
fn goods_bought_abroad_cost_what_they_were_worth_when_they_came() {
    let rates = rates(&[
        ("GBP", "2026-01-30", "0.80"),
        ("USD", "2026-01-30", "1"),
        ("GBP", "2026-02-27", "0.90"),
        ("USD", "2026-02-27", "1"),
    ]);
    let mut moves = [
        entry("uk", "2026-01-05", "USD", &[("Assets:Inventory:Dc-1", 100_000), ("Liabilities:Grni", -100_000)]),
        entry("uk", "2026-02-05", "GBP", &[("Assets:Bank:Main", 60_000), ("Income:Sales:Web", -60_000)]),
        entry("uk", "2026-02-05", "USD", &[("Expenses:CostOfGoodsSold", 50_000), ("Assets:Inventory:Dc-1", -50_000)]),
    ]
    .concat();
    let functional = own(&[("uk", "GBP")]);
    let expected = [
        ("Assets:Bank:Main", 0, 60_000),
        ("Assets:Inventory:Dc-1", 80_000, -40_000),
        (TRANSLATION_RESERVE, 0, 0),
        ("Expenses:CostOfGoodsSold", 0, 40_000),
        ("Income:ExchangeDifferences", 0, 10_000),
        ("Income:Sales:Web", 0, -60_000),
        ("Liabilities:Grni", -80_000, -10_000),
    ];
    assert_eq!(amounts(&pounds(&moves, &functional, &rates, ("2026-02", "2026-02")).unwrap()), expected);
    // The month is valued: the loss has its account, and is not counted twice.
    let valued = [("Income:ExchangeDifferences:Unrealised", 10_000), ("Equity:CurrencyExchange", -10_000)];
    moves.extend(entry("uk", "2026-02-28", "GBP", &valued));
    let rows = pounds(&moves, &functional, &rates, ("2026-02", "2026-02")).unwrap();
    let of = |name: &str| rows.iter().find(|row| row.account == name).map(|row| row.within_minor);
    assert_eq!(of("Income:ExchangeDifferences:Unrealised"), Some(10_000));
    assert_eq!((of("Income:ExchangeDifferences").unwrap_or(0), of("Equity:CurrencyExchange")), (0, None));
    assert_eq!(amount_of(&income_statement(&rows).unwrap(), Total::Profit), 10_000);
}

/// IFRS 10.B86(c): debts and profits between entities are eliminated. Goods that cost 300.00 pounds were sold on for 330.00, to an entity with books
/// in euros. At 0.80 the group's cost of 300.00 is 375.00 euros, which at 0.88 is 330.00 pounds.
#[test]
fn entities_of_two_currencies_owe_each_other_nothing() {
    let rates = rates(&[("GBP", "2026-01-30", "0.80"), ("GBP", "2026-02-27", "0.88")]);
    let moves = [
        entry("uk", "2026-01-05", "GBP", &[("Assets:InTransit:Dc-1-to-dc-2", 30_000), ("Liabilities:Grni", -30_000)]),
        entry(
            "uk",
            "2026-01-07",
            "GBP",
            &[
                ("Assets:Intercompany:Ie", 33_000),
                ("Income:IntercompanySales:Ie", -33_000),
                ("Expenses:IntercompanyCost:Ie", 30_000),
                ("Assets:InTransit:Dc-1-to-dc-2", -30_000),
            ],
        ),
        entry(
            "ie",
            "2026-01-07",
            "GBP",
            &[
                ("Assets:Inventory:Dc-2", 30_000),
                ("Assets:IntercompanyMarkup", 3_000),
                ("Assets:Intercompany:Uk", -33_000),
            ],
        ),
    ]
    .concat();
    let functional = own(&[("uk", "GBP"), ("ie", "EUR")]);
    let january = pounds(&moves, &functional, &rates, ("2026-01", "2026-01")).unwrap();
    let whole = |rows: &[Moved]| rows.iter().filter(|row| row.within_minor != 0).cloned().collect::<Vec<_>>();
    assert_eq!(amounts(&whole(&january)), [("Assets:Inventory:Dc-2", 0, 30_000), ("Liabilities:Grni", 0, -30_000)]);
    // The buyer's debt in pounds costs it fewer euros: 330.00 were 412.50, and are 375.00. That gain stays (21.45):
    // 37.50 at a mean of 0.88 are 33.00. Its goods are worth 30.00 more to the group, and the 3.00 between are those of
    // the markup.
    let february = pounds(&moves, &functional, &rates, ("2026-02", "2026-02")).unwrap();
    assert_eq!(
        amounts(&whole(&february)),
        [
            ("Assets:Inventory:Dc-2", 30_000, 3_000),
            (TRANSLATION_RESERVE, 0, 300),
            ("Income:ExchangeDifferences", 0, -3_300),
        ]
    );
    assert_eq!(balance_sheet(&february).unwrap().difference_minor, 0);
}

#[test]
fn what_can_not_be_translated_is_refused_and_what_does_not_balance_shows() {
    let january = rates(&[("GBP", "2026-01-30", "0.80"), ("USD", "2026-01-30", "1.1")]);
    let bank = |code, date| entry("ie", date, code, &[("Assets:Bank:Main", 1_000), ("Income:Sales:Web", -1_000)]);
    let range = ("2026-01", "2026-02");
    let reason = |moves: &[DatedMove], functional: &[(&str, &str)]| {
        pounds(moves, &own(functional), &january, range).unwrap_err().reason
    };
    assert_eq!(reason(&bank("EUR", "2026-02-01"), &[]), Reason::UnknownExchangeRate);
    let both = [bank("EUR", "2026-01-01"), bank("USD", "2026-01-01")].concat();
    assert_eq!(reason(&both, &[]), Reason::UnknownEntity);
    let capital = entry("ie", "2026-01-01", "EUR", &[("Assets:Bank:Main", 1), ("Equity:ShareCapital", -1)]);
    assert_eq!(reason(&capital, &[]), Reason::UnknownExchangeRate);

    // Half an entry is missing: no reserve hides it.
    let half = &bank("EUR", "2026-01-01")[..1];
    let rows = pounds(half, &own(&[]), &january, ("2026-01", "2026-01")).unwrap();
    assert_eq!(amounts(&rows), [("Assets:Bank:Main", 0, 800), (TRANSLATION_RESERVE, 0, 0)]);
    assert_eq!(balance_sheet(&rows).unwrap().difference_minor, 800);
}

/// An unfinished month closes at today's rate. Earnings at 0.86, the mean of 0.84 and 0.88, are valued at 0.88.
#[test]
fn a_month_that_is_not_over_closes_today() {
    let rates = rates(&[("GBP", "2026-01-05", "0.84"), ("GBP", "2026-01-12", "0.88")]);
    let moves = entry("ie", "2026-01-08", "EUR", &[("Assets:Bank:Main", 10_000), ("Income:Sales:Web", -10_000)]);
    let of = |today| pounds_on(today, &moves, &own(&[]), &rates, ("2026-01", "2026-01"));
    assert_eq!(
        amounts(&of("2026-01-13").unwrap()),
        [("Assets:Bank:Main", 0, 8_800), (TRANSLATION_RESERVE, 0, -200), ("Income:Sales:Web", 0, -8_600)]
    );
    // In February no rate of the last days of January is known.
    assert_eq!(of("2026-02-01").unwrap_err().reason, Reason::UnknownExchangeRate);
}

const ACCOUNTS: [&str; 9] = [
    "Assets:Bank:Main",
    "Assets:Inventory:Dc-1",
    "Assets:FixedAssets",
    "Liabilities:AccountsPayable",
    "Liabilities:CustomerDeposits",
    "Equity:ShareCapital",
    "Income:Sales:Web",
    "Expenses:CostOfGoodsSold",
    "Expenses:Rent",
];
const DAYS: [&str; 4] = ["2025-12-20", "2026-01-10", "2026-01-31", "2026-03-02"];

proptest! {
    /// Constant rates cause no gain: every account is its amount at that rate, and the reserve holds only rounding. With any rates the statements
    /// tie, and the result of several months is the sum of the monthly results.
    #[test]
    fn statements_tie_at_any_rates(
        entries in proptest::collection::vec(
            (0_usize..2, 0..DAYS.len(), 0_usize..3, 0..ACCOUNTS.len(), 0..ACCOUNTS.len(), 1_i64..1_000_000), 1..40),
        moving in proptest::collection::vec((50_u32..200, 50_u32..200), 4),
        still in any::<bool>(),
    ) {
        let mut moves = Vec::new();
        for (entity, day, code, debit, credit, minor) in entries {
            let lines = [(ACCOUNTS[debit], minor), (ACCOUNTS[credit], -minor)];
            moves.extend(entry(["uk", "ie"][entity], DAYS[day], ["GBP", "EUR", "USD"][code], &lines));
        }
        let mut table = Vec::new();
        for (date, (pounds, dollars)) in ["2025-12-15", "2025-12-31", "2026-01-31", "2026-02-28"].iter().zip(&moving) {
            let (pounds, dollars) = if still { (80, 125) } else { (*pounds, *dollars) };
            table.push(("GBP", *date, Decimal::new(pounds.into(), 2).to_string()));
            table.push(("USD", *date, Decimal::new(dollars.into(), 2).to_string()));
        }
        table.extend(["GBP", "USD"].map(|code| (code, "2026-01-09", if code == "GBP" { "0.8" } else { "1.25" }.to_owned())));
        table.extend(["GBP", "USD"].map(|code| (code, "2026-03-31", if code == "GBP" { "0.8" } else { "1.25" }.to_owned())));
        let table: Vec<_> = table.iter().map(|(code, date, rate)| (*code, *date, rate.as_str())).collect();
        let (rates, functional) = (rates(&table), own(&[("uk", "GBP"), ("ie", "EUR")]));
        let profit = |from, to| {
            let rows = pounds(&moves, &functional, &rates, (from, to)).unwrap();
            prop_assert_eq!(balance_sheet(&rows).unwrap().difference_minor, 0);
            Ok((amount_of(&income_statement(&rows).unwrap(), Total::ComprehensiveIncome), rows))
        };
        let (whole, rows) = profit("2025-12", "2026-03")?;
        let parts = [profit("2025-12", "2025-12")?.0, profit("2026-01", "2026-02")?.0, profit("2026-03", "2026-03")?.0];
        // Rounding is by account, on its sum up to a month, so that the sum of differences is exact.
        prop_assert_eq!(parts.iter().sum::<i64>(), whole);
        if still {
            for row in rows {
                let worth: Decimal = moves
                    .iter()
                    .filter(|one| one.account == row.account)
                    .map(|one| Decimal::from(one.amount_minor) * match one.currency.to_string().as_str() {
                        "GBP" => Decimal::ONE,
                        "EUR" => Decimal::new(80, 2),
                        _ => Decimal::new(64, 2),
                    })
                    .sum();
                let off = (Decimal::from(row.before_minor + row.within_minor) - worth).abs();
                prop_assert!(off <= if row.account == TRANSLATION_RESERVE { Decimal::from(5) } else { Decimal::new(5, 1) },
                    "{:?} {}", row, worth);
            }
        }
    }
}

/// Ten cups for 100 euros, worth 0.80 pounds each then, sold for 200 pounds: the shop's own statement has their cost in pounds.
#[test]
fn an_entity_sees_what_it_bought_in_another_currency_in_its_own() {
    let (uk, gbp, eur) =
        (LegalEntity::new("uk").unwrap(), Currency::new("GBP").unwrap(), Currency::new("EUR").unwrap());
    let day = BusinessDate::parse("2026-01-07").unwrap();
    let moved = |currency, account: &str, amount_minor| DatedMove {
        entity: uk.clone(),
        currency,
        account: account.to_owned(),
        date: day,
        amount_minor,
    };
    let moves = [
        moved(eur, "Assets:Inventory:Dc-1", 0),
        moved(eur, "Liabilities:Grni", -10_000),
        moved(eur, "Expenses:CostOfGoodsSold", 10_000),
        moved(gbp, "Assets:CashClearing:Dc-1", 20_000),
        moved(gbp, "Income:Sales:Store", -20_000),
    ];
    let mut table = RateTable::default();
    let rate = ExchangeRate { seq: 1, base: eur, currency: gbp, date: day, rate: "0.8".into(), source: "ECB".into() };
    table.insert(&rate);
    let (functional, month) = ([(uk.clone(), gbp)].into(), Period::of(day));
    let of = Presentation { currency: gbp, functional: &functional, rates: &table, today: day };
    let rows = translated_alone(&moves, (month, month), of).unwrap();
    let rows: BTreeMap<&str, i64> = rows.iter().map(|row| (row.account.as_str(), row.within_minor)).collect();
    assert_eq!(rows["Expenses:CostOfGoodsSold"], 8_000);
    assert_eq!((rows["Income:Sales:Store"], rows["Liabilities:Grni"]), (-20_000, -8_000));
    assert_eq!(rows.values().sum::<i64>(), 0);
    let lines = income_statement(&translated_alone(&moves, (month, month), of).unwrap()).unwrap();
    assert_eq!(amount_of(&lines, Total::GrossProfit), 12_000);
}

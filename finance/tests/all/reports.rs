//! Tests statements, gross margin and age of inventory over random histories: they tie with the entries, and with each other.

use crate::common;
use crate::world;

use std::collections::BTreeMap;
use std::path::Path;

use common::Chains;
use common::facts::Sent;
use common::process::Finance;
use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;
use stockmesh_finance::metrics::{Question, definition, figures};
use stockmesh_finance::store::{
    Ages, Dimension, EntryFilter, Margin, PostingFilter, Reader, StockFilter, StockRow, open_reader,
};
use stockmesh_finance_core::Entry;
use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::sections::Total;
use stockmesh_finance_core::statements::{amount_of, balance_sheet, income_statement};
use stockmesh_types::BusinessDate;
use world::{World, steps};

/// Days on which facts happen, a third of a history each.
const DAYS: [&str; 3] = ["2025-12-30", "2026-01-31", "2026-02-01"];
/// Accounts of gross profit, as a person lists them.
const GROSS: [&str; 10] = [
    "Income:Sales:",
    "Income:Discounts:",
    "Income:SalesReturns:",
    "Income:SalesAllowances:",
    "Expenses:CostOfGoodsSold",
    "Expenses:Shrinkage:",
    "Expenses:WriteOff:",
    "Expenses:WriteDown:",
    "Expenses:TransitLoss:",
    "Income:SupplierRebates",
];

fn spread(mut facts: Vec<Sent>) -> Vec<Sent> {
    let third = facts.len().div_ceil(DAYS.len()).max(1);
    for (n, sent) in facts.iter_mut().enumerate() {
        sent.body.business_date = DAYS[n / third].into();
    }
    facts
}

fn keep(dir: &Path, facts: &[Sent]) {
    let mut chains = Chains::default();
    let (handle, writer) = common::start(dir);
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    for sent in facts {
        let (feed, entry) = chains.append(sent);
        runtime.block_on(handle.apply(feed, vec![entry])).unwrap();
    }
    drop(handle);
    writer.join().unwrap();
}

/// Debits less credits of the accounts with a common name prefix, posted between two days.
fn sum(entries: &[Entry], entity: &str, (from, to): (BusinessDate, BusinessDate), roots: &[&str]) -> i64 {
    let of = |entry: &&Entry| entry.entity == entity && (from..=to).contains(&entry.posting_date);
    let postings = entries.iter().filter(of).flat_map(|entry| &entry.postings);
    let wanted = |account: &str| roots.iter().any(|root| account.starts_with(root));
    postings.filter(|posting| wanted(&posting.account)).map(|posting| posting.amount_minor).sum()
}

fn total(keys: &BTreeMap<String, Margin>) -> i64 {
    keys.values().map(Margin::margin_minor).sum()
}

/// Debits less credits of the postings that match, read a few entries at a time, the newest first.
fn listed(reader: &Reader, of: EntryFilter<'_>, postings: PostingFilter<'_>) -> i64 {
    let wanted = EntryFilter { postings, only_matching_postings: true, newest_first: true, ..of };
    let (mut after, mut sum) = (0, 0);
    loop {
        let page = reader.journal(after, 7, &wanted).unwrap();
        sum += page.entries.iter().flat_map(|entry| &entry.postings).map(|one| one.amount_minor).sum::<i64>();
        let Some(next) = page.resume_after else { return sum };
        after = next;
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, ..ProptestConfig::default() })]

    #[test]
    fn reports_tie(steps in steps(60), choices in proptest::collection::vec(0_usize..4, 0..100)) {
        let dir = tempfile::tempdir().unwrap();
        keep(dir.path(), &spread(World::of(&steps, false).interleaved(&choices)));
        let reader = open_reader(dir.path()).unwrap();
        let entries = reader.entries(0, 100_000, &EntryFilter::default()).unwrap().rows;
        let ever = BusinessDate::from_days(0);
        for month in ["2025-12", "2026-01", "2026-02"] {
            let period = Period::parse(month).unwrap();
            let (first, last) = (period.first_day(), period.last_day());
            let mut group = Vec::new();
            for ((entity, currency), rows) in reader.moved("", period, period).unwrap() {
                prop_assert_eq!(currency.as_str(), "GBP");
                let wanted = EntryFilter { entity: &entity, period: Some(period), ..EntryFilter::default() };
                let of_month = |one: &&Entry| one.entity == entity && (first..=last).contains(&one.posting_date);
                let expected: Vec<_> = entries.iter().filter(of_month).cloned().collect();
                prop_assert_eq!(reader.entries(0, 100_000, &wanted).unwrap().rows, expected);
                let of = |range, roots: &[&str]| sum(&entries, &entity, range, roots);
                let income = income_statement(&rows).unwrap();
                prop_assert_eq!(amount_of(&income, Total::Profit), -of((first, last), &["Income:", "Expenses:"]));
                let gross = amount_of(&income, Total::GrossProfit);
                prop_assert_eq!(gross, -of((first, last), &GROSS));
                let asked = Question::of_months(period, period, &entity);
                let sales = figures(&reader, &[definition("net-sales").unwrap()], &asked).unwrap();
                let (total_sales, parts): (Vec<_>, Vec<_>) = sales[0].1.iter().partition(|one| one.by == "total");
                for sales in [total_sales, parts] {
                    let net: i64 = sales.iter().map(|one| one.numerator).sum();
                    prop_assert_eq!(net, amount_of(&income, Total::NetRevenue), "{:?}", sales);
                }
                let sheet = balance_sheet(&rows).unwrap();
                prop_assert_eq!(sheet.difference_minor, 0, "assets are liabilities, equity and result");
                prop_assert_eq!(amount_of(&sheet.lines, Total::Assets), of((ever, last), &["Assets:"]));
                prop_assert_eq!(amount_of(&sheet.lines, Total::Liabilities), -of((ever, last), &["Liabilities:"]));
                let equity = -of((ever, last), &["Equity:", "Income:", "Expenses:"]);
                prop_assert_eq!(amount_of(&sheet.lines, Total::Equity), equity);
                for by in [Dimension::Channel, Dimension::Node, Dimension::Item] {
                    let margins = reader.margins(&entity, first, last, by).unwrap();
                    prop_assert_eq!(margins.values().map(total).sum::<i64>(), gross, "{:?}", by);
                    // Each figure opens the postings that add up to it.
                    for (key, margin) in margins.values().flatten() {
                        let named = |dimension| (by == dimension).then_some(key.as_str());
                        let (channel, node, item) = (named(Dimension::Channel), named(Dimension::Node), named(Dimension::Item));
                        let postings = PostingFilter { only_gross_profit: true, channel, node, item, ..PostingFilter::default() };
                        prop_assert_eq!(-listed(&reader, wanted, postings), margin.margin_minor(), "{:?}", postings);
                    }
                }
                for row in &rows {
                    let postings = PostingFilter { account: &row.account, without_sub_accounts: true, ..PostingFilter::default() };
                    prop_assert_eq!(listed(&reader, wanted, postings), row.within_minor, "{}", row.account);
                }
                group.extend(rows);
            }
            // Debts between entities are the same from both sides; all together hold as well.
            let sheet = balance_sheet(&group).unwrap();
            prop_assert_eq!(sheet.difference_minor, 0);
        }
        // A channel's margin is that of the postings that name it.
        let (from, to) = (ever, Period::parse("2026-02").unwrap().last_day());
        let web: i64 = reader
            .margins("", from, to, Dimension::Channel)
            .unwrap()
            .values()
            .filter_map(|keys| keys.get("web"))
            .map(Margin::margin_minor)
            .sum();
        let postings = entries.iter().flat_map(|entry| &entry.postings);
        let named = postings.filter(|one| one.channel == "web" && GROSS.iter().any(|root| one.account.starts_with(root)));
        prop_assert_eq!(web, -named.map(|posting| posting.amount_minor).sum::<i64>());
        // Every unit in layers has an age, and its value is what the accounts of inventory hold.
        let day = BusinessDate::parse("2026-03-15").unwrap();
        let stock = reader.stock(&StockRow::default(), 1_000, "").unwrap().rows;
        for by_item in [false, true] {
            let mut ages = Ages::default();
            let rows = reader.ages("", day, by_item, StockFilter::default()).unwrap();
            rows.values().flat_map(BTreeMap::values).for_each(|more| ages.add(more));
            let held: i64 = ["uk", "ie"].iter().map(|entity| sum(&entries, entity, (ever, to), &["Assets:Inventory:"])).sum();
            prop_assert_eq!(ages.total().value_minor, held);
            prop_assert_eq!(ages.total().quantity, stock.iter().map(|row| row.quantity).sum::<i64>());
            // 2026-02-01 is 42 days before, 2026-01-31 43, 2025-12-30 75: nothing is of another age.
            let empty = [0, 3, 4, 5].iter().all(|bucket| ages.buckets[*bucket].quantity == 0);
            prop_assert!(empty && ages.unknown.quantity == 0, "{:?}", ages);
        }
    }
}

/// Reads the reports of one history from the command line.
#[test]
fn reports_are_read_from_the_command_line() {
    let mut runner = TestRunner::deterministic();
    let steps = proptest::collection::vec(steps(200), 3).new_tree(&mut runner).unwrap().current().concat();
    let dir = tempfile::tempdir().unwrap();
    keep(&dir.path().join("books"), &spread(World::of(&steps, true).interleaved(&[])));
    let config = format!("listen = \"127.0.0.1:0\"\ndata_dir = {:?}\n", dir.path().join("books"));
    std::fs::write(dir.path().join("finance.toml"), config).unwrap();
    let finance = Finance::start(dir.path(), "127.0.0.1:0");

    let amount = |lines: &serde_json::Value, code: &str| {
        let line = lines.as_array().unwrap().iter().find(|line| line["kind"] == "total" && line["code"] == code);
        line.unwrap()["amount_minor"].as_i64().unwrap()
    };
    let months = ["--from", "2025-12-01", "--to", "2026-02-28"];
    let income = finance.json(&[&["report", "income-statement", "--entity", "uk"], &months[..]].concat());
    let gross = amount(&income["statements"][0]["lines"], "GROSS_PROFIT");
    let margin = finance.json(&[&["report", "margin", "--by", "item", "--entity", "uk"], &months[..]].concat());
    let rows = margin["rows"].as_array().unwrap();
    assert_eq!(rows.last().unwrap()["margin_minor"].as_i64(), Some(gross));
    let few = [&["report", "margin", "--by", "item", "--entity", "uk", "--limit", "1"], &months[..]].concat();
    let kinds: Vec<_> = finance.json(&few)["rows"].as_array().unwrap().iter().map(|row| row["kind"].clone()).collect();
    assert_eq!(kinds, ["key", "rest", "total"]);

    let sheet = finance.json(&["report", "balance-sheet", "--as-of", "2026-02", "--consolidated"]);
    let group = &sheet["statements"][0];
    assert_eq!((group["difference_minor"].as_i64(), group["entity"].as_str()), (Some(0), Some("")));
    let sides = amount(&group["lines"], "TOTAL_LIABILITIES") + amount(&group["lines"], "TOTAL_EQUITY");
    assert_eq!(amount(&group["lines"], "TOTAL_ASSETS"), sides);
    let of_each = finance.json(&["report", "balance-sheet", "--as-of", "2026-02-28"]);
    let assets: i64 =
        of_each["statements"].as_array().unwrap().iter().map(|one| amount(&one["lines"], "TOTAL_ASSETS")).sum();
    assert_eq!(assets, amount(&group["lines"], "TOTAL_ASSETS"));

    let stock = finance.json(&["stock-values"]);
    let value: i64 = stock["values"].as_array().unwrap().iter().map(|row| row["value_minor"].as_i64().unwrap()).sum();
    let ageing = finance.json(&["report", "inventory-ageing", "--as-of", "2026-03-31"]);
    let rows = ageing["rows"].as_array().unwrap();
    let totals = rows.iter().filter(|row| row["kind"] == "total");
    assert_eq!(totals.map(|row| row["value_minor"].as_i64().unwrap()).sum::<i64>(), value);

    let (code, csv) = finance.run(&["report", "inventory-ageing", "--output", "csv"]);
    assert_eq!(
        (code, csv.lines().next()),
        (
            Some(0),
            Some(
                "entity,currency,key,units,value,0-30 days,31-60 days,61-90 days,91-180 days,181-365 days,366+ days,age unknown"
            )
        ),
        "{csv}"
    );
    let (code, table) = finance.run(&["report", "income-statement", "--from", "2026-01"]);
    assert!(code == Some(0) && table.contains("GROSS PROFIT"), "{table}");
    // Books in two currencies are not added up.
    let journal = [
        "journals",
        "prepare",
        "--id",
        "J-1",
        "--entity",
        "ie",
        "--currency",
        "EUR",
        "--date",
        "2026-03-01",
        "--reason",
        "rent",
        "--line",
        "Expenses:Rent=5.00",
        "--line",
        "Assets:Prepayments=-5.00",
        "--person",
        "ann",
    ];
    let (code, text) = finance.run(&journal);
    assert_eq!(code, Some(0), "{text}");
    let (code, text) = finance.run(&["journals", "approve", "J-1", "--person", "bob"]);
    assert_eq!(code, Some(0), "{text}");
    for (args, code, words) in [
        (&["report", "income-statement", "--from", "2026-01-02"][..], 2, "whole months"),
        (&["report", "income-statement", "--from", "2026-02", "--to", "2026-01"], 1, "INVALID_DATE"),
        (&["report", "balance-sheet", "--as-of", "2026-02", "--entity", "nobody"], 1, "UNKNOWN_ENTITY"),
        (&["report", "balance-sheet", "--as-of", "2026-03", "--consolidated"], 1, "SEVERAL_CURRENCIES"),
        (&["report", "margin", "--from", "x", "--to", "2026-01-31"], 1, "INVALID_DATE"),
    ] {
        let (exit, text) = finance.run(args);
        assert!(exit == Some(code) && text.contains(words), "{args:?}: {exit:?} {text}");
    }
    // A slip of the pen is no empty list.
    for args in [
        &["report", "margin", "--from", "2026-01-01", "--to", "2026-01-31"][..],
        &["report", "inventory-ageing"],
        &["report", "tax", "--from", "2026-01"],
        &["report", "overrides"],
        &["metrics", "show", "--from", "2026-01"],
        &["receivables", "ageing"],
        &["receivables", "list"],
        &["billing", "list"],
    ] {
        let (exit, text) = finance.run(&[args, &["--entity", "nobody"]].concat());
        assert!(exit == Some(1) && text.contains("UNKNOWN_ENTITY"), "{args:?}: {exit:?} {text}");
    }
    let (exit, text) = finance.run(&["stock-values", "--node", "nowhere"]);
    assert!(exit == Some(1) && text.contains("UNKNOWN_NODE"), "{exit:?} {text}");
}

/// IAS 21.39 over three currencies. The mean rates of January are 0.85 pounds for a euro and 0.78 for a dollar, the closing rates 0.86 for
/// either. Capital came at the rates of its days, 0.84 and 0.86.
///
/// Bank: 1,300.00 euros are 1,118.00, 900.00 dollars are 774.00, with 2,000.00 pounds 3,892.00. Capital: 840.00, 860.00 and 2,000.00.
/// Income is 500.00 euros, 425.00; rent 200.00 euros and 100.00 dollars, 170.00 and 78.00. That leaves a profit of 177.00. 21.41: 1,000.00
/// euros gained 0.02 each, 300.00 of profit 0.01, and 100.00 dollars spent cost 0.08 more than they did: 20.00 + 3.00 - 8.00.
#[test]
fn a_group_of_three_currencies_has_one_balance_sheet() {
    let dir = tempfile::tempdir().unwrap();
    let config = format!(
        "listen = \"127.0.0.1:0\"\ndata_dir = {:?}\n[accounting]\npresentation_currency = \"GBP\"\n\
         functional_currencies = {{ uk = \"GBP\", ie = \"EUR\", us = \"USD\" }}\n",
        dir.path().join("books")
    );
    std::fs::write(dir.path().join("finance.toml"), config).unwrap();
    let finance = Finance::start(dir.path(), "127.0.0.1:0");
    for (n, (entity, currency, date, lines)) in [
        ("uk", "GBP", "2026-01-05", &["Assets:Bank:Main=2000.00", "Equity:ShareCapital=-2000.00"][..]),
        ("ie", "EUR", "2026-01-10", &["Assets:Bank:Main=1000.00", "Equity:ShareCapital=-1000.00"]),
        ("us", "USD", "2026-01-31", &["Assets:Bank:Main=1000.00", "Equity:ShareCapital=-1000.00"]),
        ("ie", "EUR", "2026-01-20", &["Assets:Bank:Main=300.00", "Expenses:Rent=200.00", "Income:Other=-500.00"]),
        ("us", "USD", "2026-01-20", &["Assets:Bank:Main=-100.00", "Expenses:Rent=100.00"]),
    ]
    .into_iter()
    .enumerate()
    {
        let id = format!("J-{n}");
        let named = ["journals", "prepare", "--id", &id, "--entity", entity, "--currency", currency, "--date", date];
        let lines = lines.iter().flat_map(|line| ["--line", line]);
        let rest = ["--reason", "opening", "--person", "ann"].into_iter().chain(lines);
        finance.json(&named.into_iter().chain(rest).collect::<Vec<_>>());
        finance.json(&["journals", "approve", &id, "--person", "bob"]);
    }
    let consolidated = |what: &'static str| finance.run(&["report", what, "--as-of", "2026-01", "--consolidated"]);
    let (code, text) = consolidated("balance-sheet");
    assert!(code == Some(1) && text.contains("UNKNOWN_EXCHANGE_RATE") && text.contains("currencies rates"), "{text}");
    for (date, pounds, dollars) in [("2026-01-10", "GBP=0.84", "USD=1.2"), ("2026-01-31", "GBP=0.86", "USD=1")] {
        let rates = ["currencies", "rates", "--source", "ECB", "--date", date, "--base", "EUR", "--person", "ann"];
        finance.json(&[&rates[..], &["--rate", pounds, "--rate", dollars]].concat());
    }

    let (code, csv) =
        finance.run(&["report", "trial-balance", "--as-of", "2026-01", "--consolidated", "--output", "csv"]);
    assert_eq!(code, Some(0), "{csv}");
    let expected = "entity,account,currency,opening,moved,balance
(consolidated),Assets:Bank:Main,GBP,0.00,3892.00,3892.00
(consolidated),Equity:ShareCapital,GBP,0.00,-3700.00,-3700.00
(consolidated),Equity:TranslationReserve,GBP,0.00,-15.00,-15.00
(consolidated),Expenses:Rent,GBP,0.00,248.00,248.00
(consolidated),Income:Other,GBP,0.00,-425.00,-425.00
(consolidated),TOTAL,GBP,0.00,0.00,0.00
";
    assert_eq!(csv.lines().collect::<Vec<_>>(), expected.lines().collect::<Vec<_>>());
    let amounts = |statement: &serde_json::Value| -> Vec<(String, i64)> {
        let lines = statement["statements"][0]["lines"].as_array().unwrap().iter();
        lines
            .filter(|line| line["kind"] != "account")
            .map(|line| (line["code"].as_str().unwrap().to_owned(), line["amount_minor"].as_i64().unwrap()))
            .collect()
    };
    let of = |lines: &[(&str, i64)]| lines.iter().map(|(code, minor)| ((*code).to_owned(), *minor)).collect::<Vec<_>>();
    let sheet = finance.json(&["report", "balance-sheet", "--as-of", "2026-01", "--consolidated"]);
    assert_eq!(sheet["statements"][0]["difference_minor"].as_i64(), Some(0));
    let expected = [
        ("CASH", 389_200),
        ("TOTAL_ASSETS", 389_200),
        ("TOTAL_LIABILITIES", 0),
        ("CAPITAL", 370_000),
        ("TRANSLATION_RESERVE", 1_500),
        ("RESULT_OF_THE_YEAR", 17_700),
        ("TOTAL_EQUITY", 389_200),
    ];
    assert_eq!(amounts(&sheet), of(&expected));
    let income = finance.json(&["report", "income-statement", "--from", "2026-01", "--consolidated"]);
    let last = amounts(&income);
    let expected = [("PROFIT", 17_700), ("OTHER_COMPREHENSIVE_INCOME", 1_500), ("TOTAL_COMPREHENSIVE_INCOME", 19_200)];
    assert_eq!(last[last.len() - 3..], of(&expected));
    // Each entity's own statements are as they were.
    let own = finance.json(&["report", "trial-balance", "--as-of", "2026-01", "--entity", "ie"]);
    assert_eq!(own["balances"][0]["balance_minor"].as_i64(), Some(130_000));
}

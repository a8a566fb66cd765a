//! Tests vouchers and foreign currencies from the command line. Some steps need one person, and others need two. The books are also recomputed from
//! the archive alone.

use crate::common;

use common::process::Finance;

fn text<'a>(value: &'a serde_json::Value, name: &str) -> &'a str {
    value[name].as_str().unwrap()
}

#[test]
fn tills_gift_cards_and_currencies_from_the_command_line() {
    let dir = tempfile::tempdir().unwrap();
    let config = format!(
        "listen = \"127.0.0.1:0\"\ndata_dir = {:?}\n[accounting]\nfunctional_currencies = {{ uk = \"GBP\" }}\n\
         programs = {{ Main = {{ breakage_ppm = 100000 }} }}\n",
        dir.path().join("books")
    );
    std::fs::write(dir.path().join("finance.toml"), config).unwrap();
    let finance = Finance::start(dir.path(), "127.0.0.1:0");
    let of = |id: &'static str, currency: &'static str, more: &[&'static str]| {
        let named =
            ["vouchers", "record", "--id", id, "--entity", "uk", "--currency", currency, "--date", "2026-01-12"];
        [&named[..], &["--reason", "Z report", "--person", "ann"], more].concat()
    };

    let cards = dir.path().join("cards.csv");
    let rows =
        "kind,amount,program,tender,node\ngift-card-sold,100.00,Main,cash,st-1\ngift-card-redeemed,45,Main,cash,st-1\n";
    std::fs::write(&cards, rows).unwrap();
    let file = ["--file", cards.to_str().unwrap()];
    let posted = finance.json(&[&of("V-1", "GBP", &[])[..], &file].concat());
    assert_eq!((text(&posted, "state"), posted["entry_number"].as_u64()), ("posted", Some(2)));

    let banked = ["--bank", "Main", "--line", "cash-banked=54.90,node=st-1", "--line", "till-short=0.10,node=st-1"];
    finance.json(&of("V-2", "GBP", &banked));
    // A write-down waits for a second person.
    let pending = finance.json(&of("V-3", "GBP", &["--line", "stock-written-down=7.00,node=dc-1"]));
    assert_eq!((text(&pending, "state"), pending["entry_number"].as_u64()), ("pending", Some(0)));
    assert_eq!(finance.json(&["vouchers", "list", "--open"])["vouchers"].as_array().unwrap().len(), 1);
    let (code, said) = finance.run(&["vouchers", "approve", "V-3", "--person", "ann"]);
    assert!(code == Some(1) && said.contains("SAME_PERSON"), "{said}");
    assert_eq!(text(&finance.json(&["vouchers", "approve", "V-3", "--person", "bob"]), "state"), "posted");
    let (code, said) = finance.run(&of("V-4", "GBP", &["--line", "till=1"]));
    assert!(code == Some(2) && said.contains("vouchers kinds"), "{said}");
    assert!(finance.run(&["vouchers", "kinds"]).1.contains("Expenses:TillDifferences"));

    // 1,000.00 euros of before these books: 850.00 pounds by the mean rate of January, 860.00 at its end.
    finance.json(&of("V-5", "EUR", &["--line", "receivable-opening=1000.00,order=OLD-1,customer=c-7,due=2025-12-24"]));
    finance.json(&["vouchers", "approve", "V-5", "--person", "bob"]);
    let open = finance.json(&["receivables", "list", "--customer", "c-7"])["receivables"][0].clone();
    assert_eq!((text(&open, "order_id"), text(&open, "due_date")), ("OLD-1", "2025-12-24"));
    for (date, rate) in [("2026-01-05", "GBP=0.84"), ("2026-01-30", "GBP=0.86")] {
        let rates = ["currencies", "rates", "--source", "ECB", "--date", date, "--base", "EUR", "--rate", rate];
        finance.json(&[&rates[..], &["--person", "ann"]].concat());
    }
    let valued = finance.json(&[
        "call",
        "CurrencyService/RevalueCurrencies",
        "--revaluation.entity",
        "uk",
        "--revaluation.period",
        "2026-01",
        "--person",
        "ann",
    ]);
    let position = &valued["positions"][0];
    assert_eq!(
        (position["carried_minor"].as_i64(), position["unrealised_minor"].as_i64()),
        (Some(86_000), Some(1_000))
    );
    assert_eq!(finance.json(&["call", "CurrencyService/ListExchangeRates"])["rates"].as_array().unwrap().len(), 2);

    let balances = finance.json(&["trial-balance"]);
    let of = |account: &str| {
        let rows = balances["balances"].as_array().unwrap();
        rows.iter().find(|row| row["account"] == account).map_or(0, |row| row["balance_minor"].as_i64().unwrap())
    };
    // 100.00 less 45.00 came in, 54.90 went to the bank, 0.10 are missing.
    assert_eq!((of("Assets:CashClearing:St-1"), of("Assets:Bank:Main")), (0, 5_490));
    assert_eq!((of("Liabilities:GiftCards:Main"), of("Income:Breakage:Main")), (-5_000, -500));
    drop(finance);
    let output = std::process::Command::new(env!("CARGO_BIN_EXE_stockmesh-finance"))
        .args(["verify", "--data-dir"])
        .arg(dir.path().join("books"))
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
}

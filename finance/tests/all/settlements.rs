//! Tests payouts and bank statements, imported from users' files on the command line. A dry run changes nothing, and in the end the books agree with
//! the bank.

use crate::common;

use common::process::Finance;
use serde_json::Value;

fn exceptions(document: &Value) -> Vec<(u64, &str, i64, &str)> {
    let rows = document["exceptions"].as_array().unwrap().iter();
    let of = |row: &'_ Value| row["line"].as_u64().unwrap();
    rows.map(|row| {
        let text = |name: &str| row[name].as_str().unwrap();
        (of(row), text("reason"), row["amount_minor"].as_i64().unwrap(), text("resolved_by"))
    })
    .collect()
}

#[test]
fn files_of_providers_and_banks_are_taken_in() {
    let dir = tempfile::tempdir().unwrap();
    let config = format!(
        "listen = \"127.0.0.1:0\"\ndata_dir = {:?}\n[accounting.settlement]\n\
         providers = {{ Stripe = {{ fee_ppm = 14000, fee_fixed_minor = 20 }} }}\n",
        dir.path().join("books")
    );
    std::fs::write(dir.path().join("finance.toml"), config).unwrap();
    let file = |name: &str, text: &str| {
        let path = dir.path().join(name);
        std::fs::write(&path, text).unwrap();
        path.to_str().unwrap().to_owned()
    };
    let payout = file("payout.csv", "kind,order,amount,fee\nsale,O-1,12.00,0.37\nreserve-held,,-5.00,\n");
    let wrong = file("wrong.csv", "kind,order,amount,fee\nsail,O-1,12.00,0.37\nsale,O-1,1.001,\n");
    let bank = file("bank.csv", "date,amount,reference,text\n2026-01-12,6.63,P-1,STRIPE\n2026-01-31,-9.90,,FEE\n");
    let finance = Finance::start(dir.path(), "127.0.0.1:0");
    let of = ["--entity", "uk", "--currency", "GBP", "--person", "ann", "--file"];
    let receive = |file: &str, more: &[&str]| -> Vec<String> {
        let named =
            ["payouts", "receive", "--id", "P-1", "--provider", "Stripe", "--date", "2026-01-12", "--total", "6.63"];
        let all = [&named[..], &of, &[file], more].concat();
        all.into_iter().map(str::to_owned).collect()
    };
    let run = |list: Vec<String>| finance.run(&list.iter().map(String::as_str).collect::<Vec<_>>());
    let json = |list: Vec<String>| finance.json(&list.iter().map(String::as_str).collect::<Vec<_>>());

    let (code, text) = run(receive(&wrong, &[]));
    assert!(code == Some(2) && text.contains("line 2, kind: \"sail\"") && text.contains("line 3, amount: "), "{text}");
    // The order is not known here: the dry run says so, and leaves nothing.
    let would = json(receive(&payout, &["--dry-run"]));
    assert_eq!(exceptions(&would), [(1, "NOTHING_OPEN", 1_200, "")]);
    assert_eq!(finance.json(&["status"])["journal_entries"], 0);
    let taken = json(receive(&payout, &[]));
    assert_eq!((exceptions(&taken), &taken["entry_number"]), (exceptions(&would), &serde_json::json!(1)));

    let statement = [
        &[
            "bank",
            "receive",
            "--id",
            "B-1",
            "--from",
            "2026-01-01",
            "--to",
            "2026-01-31",
            "--opening",
            "0",
            "--closing",
            "-3.27",
        ],
        &of[..],
        &[bank.as_str()],
    ];
    assert_eq!(exceptions(&finance.json(&statement.concat())), [(2, "NOT_MATCHED", -990, "")]);
    let resolution = r#"{"statement_id": "B-1", "line": 2, "account": "Expenses:BankCharges", "reason": "fee"}"#;
    let booked = ["call", "SettlementService/ResolveBankLine", "--resolution", resolution];
    let (code, text) = finance.run(&[&booked[..], &["--person", "ann"]].concat());
    assert!(code == Some(1) && text.contains("SAME_PERSON"), "{text}");
    let resolved = finance.json(&[&booked[..], &["--person", "bob"]].concat());
    assert_eq!(exceptions(&resolved["statement"]), [(2, "NOT_MATCHED", -990, "bob")]);
    let resolved = finance.json(&[
        "payouts",
        "resolve",
        "P-1",
        "--line",
        "1",
        "--account",
        "Liabilities:OtherPayables",
        "--reason",
        "not ours",
        "--person",
        "bob",
    ]);
    assert_eq!(exceptions(&resolved), [(1, "NOTHING_OPEN", 1_200, "bob")]);
    for list in [&["payouts", "list", "--open"][..], &["bank", "list", "--open"]] {
        let rows = finance.json(list);
        let rows = rows.get("payouts").or(rows.get("statements")).unwrap();
        assert_eq!(rows.as_array().unwrap().len(), 0, "{list:?}");
    }
    assert_eq!(finance.json(&["payouts", "show", "P-1"])["statement_id"], "B-1");
    // The bank's balance: -3.27.
    let balances = finance.json(&["trial-balance"]);
    let main =
        balances["balances"].as_array().unwrap().iter().find(|row| row["account"] == "Assets:Bank:Main").unwrap();
    assert_eq!(main["balance_minor"], -327);
}

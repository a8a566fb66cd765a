//! Tests a controller's work at the command line: taxes, metrics, customers on account, overrides, a close while a node is unreachable, queries and
//! exports.

use crate::common;

use common::facts::{for_customer, ordered, price, received, registered, shipped, vat_price};
use common::keeper::{Keeper, day};
use common::process::{Finance, unread};
use serde_json::Value;
use stockmesh_finance_core::Settings;
use stockmesh_proto::common::v1::{HoldReason, PaymentTerms, TaxRegime};
use stockmesh_proto::feed::v1::OrderHoldLifted;
use stockmesh_proto::feed::v1::entry_body::Fact;

/// Two orders on account: 120.00 of acme, shipped in January, and 36.00 of zeta, zero-rated, shipped in March.
fn books(dir: &std::path::Path) {
    let mut keeper = Keeper::new(dir, Settings::default());
    for node in ["dc-1", "st-1"] {
        keeper.send("coordinator/1", registered(node, "uk"), "2026-01-02");
    }
    keeper.send("node/dc-1", received("R1", "A", 10, 5_000), "2026-01-03");
    let account = PaymentTerms::OnAccount;
    let order = ordered("O1", account, &[("A", 2, vat_price(10_000, 0, 0))]);
    keeper.send("coordinator/1", for_customer(order, "acme"), "2026-01-04");
    // Finance let it go; it was put on hold again, and a person let it go.
    for judged in [true, false] {
        let lifted = OrderHoldLifted { order_id: "O1".into(), reason: HoldReason::Credit.into(), judged };
        keeper.send("coordinator/1", Fact::OrderHoldLifted(lifted), "2026-01-04");
    }
    keeper.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 2)]), "2026-01-05");
    keeper.mark("dc-1", day("2026-01-31"));
    let zero_rated = price(3_600, 0, 0, &[("GB", TaxRegime::Vat, 0)]);
    keeper.send("coordinator/1", for_customer(ordered("O2", account, &[("A", 1, zero_rated)]), "zeta"), "2026-03-01");
    keeper.send("node/dc-1", shipped("S2", "O2", &[(1, "A", 1)]), "2026-03-02");
    keeper.end();
}

fn row<'a>(rows: &'a Value, key: &str, value: &str) -> &'a Value {
    rows.as_array().unwrap().iter().find(|row| row[key] == value).unwrap_or_else(|| panic!("no {value} in {rows:#}"))
}

#[test]
fn a_controller_finds_what_they_expect() {
    let dir = tempfile::tempdir().unwrap();
    let books_dir = dir.path().join("books");
    books(&books_dir);
    let config = format!("listen = \"127.0.0.1:0\"\ndata_dir = {books_dir:?}\n");
    std::fs::write(dir.path().join("finance.toml"), config).unwrap();
    let finance = Finance::start(dir.path(), "127.0.0.1:0");
    let done = |args: &[&str]| {
        let (code, text) = finance.run(args);
        assert_eq!(code, Some(0), "{args:?}: {text}");
        text
    };
    let refused = |args: &[&str], code: i32, word: &str| {
        let (exit, text) = finance.run(args);
        assert!(exit == Some(code) && text.contains(word), "{args:?}: {exit:?} {text}");
    };

    // Taxes: 20 % of 100.00, and 36.00 zero-rated; nothing else is on the accounts.
    let taxes = finance.json(&["report", "tax", "--from", "2026-01", "--to", "2026-03"]);
    let taxed = row(&taxes["rows"], "treatment", "taxed");
    assert_eq!((&taxed["sales_minor"], &taxed["sales_tax_minor"]), (&10_000.into(), &2_000.into()));
    assert_eq!(row(&taxes["rows"], "treatment", "zero-rated")["sales_minor"], 3_600);
    let total = &taxes["totals"][0];
    assert_eq!((&total["owed_minor"], &total["difference_minor"]), (&2_000.into(), &0.into()));
    assert!(done(&["report", "tax", "--from", "2026-01"]).contains("as its accounts say"));
    refused(&["report", "tax", "--from", "2026-02", "--to", "2026-01"], 1, "INVALID_DATE");

    // Metrics: 136.00 net, cost 15.00.
    let metrics =
        finance.json(&["metrics", "show", "gross-margin", "return-reasons", "--from", "2026-01", "--to", "2026-03"]);
    let margin = row(&metrics["metrics"], "id", "gross-margin");
    assert_eq!((&margin["values"][0]["value"], &margin["owner"]), (&"89.0".into(), &"controller".into()));
    let reasons = &row(&metrics["metrics"], "id", "return-reasons")["values"][0];
    assert!(reasons["value"] == "" && reasons["missing"].as_str().unwrap().contains("no fact of the books"));
    // By site, in steps: 100.00 left the center in January, 36.00 on the 2nd of March.
    let args = ["metrics", "show", "--from", "2026-01-01", "--to", "2026-03-31", "--node", "dc-1", "--every", "31"];
    let by_step = finance.json(&args);
    let sales = row(&by_step["metrics"], "id", "net-sales")["values"].as_array().unwrap().clone();
    let sales: Vec<_> =
        sales.iter().map(|value| (value["since"].as_str().unwrap(), value["value"].as_str().unwrap())).collect();
    assert_eq!(sales, [("2026-01-01", "100.00"), ("2026-02-01", "36.00")]);
    let found = &row(&by_step["metrics"], "id", "items-not-found")["values"][0];
    assert_eq!((&found["value"], &found["by"]), (&"0.0".into(), &"total".into()));
    assert!(by_step["metrics"].as_array().unwrap().iter().all(|metric| metric["id"] != "manual-journals"));
    // Without a site, the margin of days that are no whole months has a total too.
    let by_days = finance.json(&["metrics", "show", "gross-margin", "--from", "2026-01-01", "--to", "2026-04-01"]);
    assert_eq!(row(&row(&by_days["metrics"], "id", "gross-margin")["values"], "by", "total")["value"], "89.0");
    refused(&["metrics", "show", "--from", "2026-01-01", "--to", "2026-03-31", "--every", "1"], 1, "INVALID_VALUE");
    assert!(done(&["metrics", "list"]).contains("inventory-turns"));
    refused(&["metrics", "show", "happiness", "--from", "2026-01"], 1, "UNKNOWN_METRIC");

    // Acme's order was due on the 4th of February.
    let ageing = finance.json(&["receivables", "ageing", "--as-of", "2026-03-16"]);
    let acme = row(&ageing["customers"], "customer", "acme");
    assert_eq!((&acme["open_minor"], &acme["overdue_minor"]["31-60"]), (&12_000.into(), &12_000.into()));
    assert_eq!((&acme["dunning_level"], &ageing["unassigned"]), (&3.into(), &Value::Array(Vec::new())));
    assert_eq!(row(&ageing["customers"], "customer", "zeta")["current_minor"], 3_600);
    let orders = finance.json(&["receivables", "list", "--customer", "acme", "--as-of", "2026-03-16"]);
    let order = &orders["receivables"][0];
    assert_eq!((&order["due_date"], &order["overdue_days"]), (&"2026-02-04".into(), &40.into()));
    let of = |customer: &'static str| [customer, "--entity", "uk", "--currency", "GBP"];
    let call = |method: &'static str, customer: &'static str, more: &[&'static str]| {
        [&["call", method, "--customer", customer, "--entity", "uk", "--currency-code", "GBP"], more].concat()
    };
    let check = || finance.json(&call("ReceivableService/CheckCredit", "new", &["--amount-minor", "100"]));
    let has_no_limit = || check()["allowed"] == false && check()["reason"].to_string().contains("the limit is 0");
    assert!(has_no_limit());
    let terms = ["--payment-days", "14", "--credit-limit", "500", "--reason", "good figures", "--person", "ann"];
    done(&[&["receivables", "terms"], &of("new")[..], &terms[..]].concat());
    assert!(has_no_limit());
    refused(&[&["receivables", "approve"], &of("new")[..], &["--person", "ann"]].concat(), 1, "SAME_PERSON");
    let approve = |limit: &'static str| {
        let seen = ["--payment-days", "14", "--credit-limit", limit, "--person", "bob"];
        [&["receivables", "approve"], &of("new")[..], &seen[..]].concat()
    };
    refused(&approve("50"), 1, "REVISION_CHANGED");
    done(&call("ReceivableService/RejectCustomerTerms", "new", &["--reason", "too early", "--person", "bob"]));
    refused(&approve("500"), 1, "NOT_PROPOSED");
    done(&[&["receivables", "terms"], &of("new")[..], &terms[..]].concat());
    done(&[&["receivables", "approve"], &of("new")[..], &["--person", "bob"]].concat());
    assert_eq!(check()["allowed"], true);
    done(&call("ReceivableService/RecordDunningNotice", "acme", &["--level", "3", "--person", "ann"]));
    let left = finance.json(&["receivables", "ageing", "--as-of", "2026-03-16", "--to-remind"]);
    assert_eq!(left["customers"], Value::Array(Vec::new()));
    refused(&call("ReceivableService/RecordDunningNotice", "acme", &["--level", "9", "--person", "ann"]), 1, "level 9");

    // January: st-1 has sent nothing, and never will.
    let month = ["--entity", "uk", "--period", "2026-01"];
    let cut_off = || {
        let status = finance.json(&[&["close", "status"], &month[..]].concat());
        row(&status["items"], "item", "CUT_OFF").clone()
    };
    let before = cut_off();
    assert_eq!(before["outcome"], "fail");
    assert!(
        before["details"].to_string().contains("node/st-1 is late")
            && before["details"].to_string().contains("dc-1 has ended 2026-01-31")
    );
    let lines = ["--line", "Income:Sales:Counter=-90.00", "--line", "Assets:Accruals=90.00"];
    let journal =
        ["--id", "ACC-1", "--entity", "uk", "--currency", "GBP", "--date", "2026-01-31", "--reason", "st-1 burnt"];
    done(&[&["journals", "prepare"], &journal[..], &lines[..], &["--person", "ann"]].concat());
    done(&[&["close", "soft"], &month[..], &["--still", "bob", "--person", "ann"]].concat());
    let accrue = [
        &["call", "CloseService/AccrueCutOff"],
        &month[..],
        &["--participant", "node/st-1", "--journal-id", "ACC-1", "--reason", "burnt"],
    ]
    .concat();
    let by = |person: &'static str| [&accrue[..], &["--person", person]].concat();
    refused(&by("bob"), 1, "NOT_THIS_DOCUMENT");
    done(&["journals", "approve", "ACC-1", "--person", "bob"]);
    refused(&by("ann"), 1, "SAME_PERSON");
    done(&by("bob"));
    let after = cut_off();
    assert!(
        after["outcome"] == "pass" && after["details"].to_string().contains("journal ACC-1 accrues it, signed by bob"),
        "{after}"
    );

    let overrides = finance.json(&["report", "overrides"]);
    let kinds: Vec<&str> =
        overrides["overrides"].as_array().unwrap().iter().map(|one| one["kind"].as_str().unwrap()).collect();
    assert_eq!(kinds, ["credit approved", "customer terms approved", "journal approved", "cut-off accrued"]);
    let approved = &overrides["overrides"][0];
    assert_eq!((&approved["subject"], &approved["amount_minor"]), (&"order O1 of acme".into(), &12_000.into()));
    let accrued = &overrides["overrides"][3];
    assert_eq!(
        (&accrued["by"], &accrued["prepared_by"], &accrued["amount_minor"]),
        (&"bob".into(), &"ann".into(), &9_000.into())
    );
    let page = finance.json(&["report", "overrides", "--limit", "3"]);
    let next = page["next_page_token"].as_str().unwrap();
    assert_eq!(finance.json(&["report", "overrides", "--page-token", next])["overrides"][0], *accrued);
    assert_eq!(finance.json(&["report", "overrides", "--to", "2026-01-01"])["overrides"], Value::Array(Vec::new()));

    // The file itself, asked while the service runs.
    let file = books_dir.to_str().unwrap();
    let open = finance.json(&["query", "open-orders", "--data-dir", file]);
    assert_eq!(open["rows"][0]["order_id"], "O1");
    let own = done(&["query", "--sql", "SELECT count(*) AS entries FROM entry", "--data-dir", file, "--output", "csv"]);
    assert!(own.starts_with("entries\r\n"), "{own}");
    refused(&["query", "--sql", "DELETE FROM entry", "--data-dir", file], 1, "readonly");
    refused(&["query", "nonsense", "--data-dir", file], 2, "no query");
    for piped in [&["query", "open-orders", "--data-dir", file][..], &["completions", "bash"]] {
        assert_eq!(unread(piped), (Some(0), String::new()), "{piped:?}");
    }
    for (format, magic) in [("parquet", b"PAR1"), ("xlsx", b"PK\x03\x04")] {
        let out = dir.path().join(format);
        done(&["export", "--format", format, "--out", out.to_str().unwrap()]);
        let bytes = std::fs::read(&out).unwrap();
        assert!(bytes.starts_with(magic) && bytes.len() > 1_000, "{format}");
    }
}

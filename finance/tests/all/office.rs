//! Tests office documents submitted over gRPC and the command line while the service is killed. Each document is booked once.

use crate::common;

use std::time::{Duration, Instant};

use common::facts::{prepared, request_id};
use common::process::{Finance, kept_address};
use stockmesh_proto::finance::v1 as wire;
use stockmesh_proto::finance::v1::journal_service_client::JournalServiceClient;
use stockmesh_service::status::reason_of;
use tonic::Status;

const PATIENCE: Duration = Duration::from_secs(60);
const LINES: [(&str, i64); 2] = [("Expenses:Rent", 100), ("Assets:Prepayments", -100)];

fn config(dir: &std::path::Path) {
    let config = format!("listen = \"127.0.0.1:0\"\ndata_dir = {:?}\n", dir.join("books"));
    std::fs::write(dir.join("finance.toml"), config).unwrap();
}

/// Asserts that an error means that the service is down, not that it refused.
fn must_be_gone(n: u64, status: &Status) {
    assert!(reason_of(status).is_none_or(|reason| reason == "SHUTTING_DOWN"), "journal {n}: {status:?}");
}

/// Retries with the same request id until the service answers, like a client that lost its connection.
async fn prepare(address: &str, n: u64) {
    let end = Instant::now() + PATIENCE;
    loop {
        assert!(Instant::now() < end, "journal {n} within {PATIENCE:?}");
        let Ok(client) = JournalServiceClient::connect(format!("http://{address}")).await else {
            tokio::time::sleep(Duration::from_millis(10)).await;
            continue;
        };
        let mut client = client;
        let journal = prepared(&format!("J-{n}"), "2026-01-31", &LINES);
        let request =
            wire::PrepareJournalRequest { request_id: request_id(n), journal: Some(journal), person: "ann".into() };
        if let Err(status) = client.prepare_journal(request).await {
            must_be_gone(n, &status);
            continue;
        }
        let request = wire::ApproveJournalRequest {
            request_id: request_id(100_000 + n),
            journal_id: format!("J-{n}"),
            note: String::new(),
            person: "bob".into(),
        };
        match client.approve_journal(request).await {
            Ok(_) => return,
            Err(status) => must_be_gone(n, &status),
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn documents_count_once_though_the_service_is_killed() {
    let dir = tempfile::tempdir().unwrap();
    config(dir.path());
    let mut finance = Finance::start(dir.path(), &kept_address());
    let address = finance.address.clone();
    let writers: Vec<_> = (0..4_u64)
        .map(|writer| {
            let address = address.clone();
            tokio::spawn(async move {
                for n in (1..=60).filter(|n| n % 4 == writer) {
                    prepare(&address, n).await;
                }
            })
        })
        .collect();
    let mut entries = 0;
    for _ in 0..4 {
        let end = Instant::now() + PATIENCE;
        // It is killed while documents come in, whenever some more were posted.
        loop {
            let now = finance.json(&["status"])["journal_entries"].as_u64().unwrap();
            assert!(Instant::now() < end, "documents are posted within {PATIENCE:?}");
            if now > entries + 5 || now >= 60 {
                entries = now;
                break;
            }
        }
        finance.kill();
        finance = Finance::start(dir.path(), &address);
    }
    for writer in writers {
        writer.await.unwrap();
    }
    let listed = finance.json(&["journals", "list", "--state", "posted"]);
    let mut numbers: Vec<_> =
        listed["journals"].as_array().unwrap().iter().map(|one| one["number"].as_u64().unwrap()).collect();
    numbers.sort_unstable();
    assert_eq!(numbers, (1..=60).collect::<Vec<_>>());
    let status = finance.json(&["status"]);
    assert_eq!((&status["journal_entries"], &status["suspense"]), (&60.into(), &0.into()));
    let checked = finance.json(&["verify", "--data-dir", dir.path().join("books").to_str().unwrap()]);
    assert_eq!((&checked["whole"], &checked["raw_feeds"]), (&true.into(), &"120 facts posted anew".into()));
}

#[test]
fn journals_on_the_command_line() {
    let dir = tempfile::tempdir().unwrap();
    config(dir.path());
    let finance = Finance::start(dir.path(), "127.0.0.1:0");
    let file = dir.path().join("rent.csv");
    std::fs::write(
        &file,
        "account,debit,credit,node\nExpenses:Rent,1200.50,,store-1\nLiabilities:Accruals,,1200.50,\n",
    )
    .unwrap();
    let file = file.to_str().unwrap();
    let rent =
        ["journals", "prepare", "--entity", "uk", "--currency", "GBP", "--date", "2026-01-31", "--reason", "rent"];
    let prepared = finance.json(&[&rent[..], &["--id", "J-1", "--file", file, "--person", "ann"]].concat());
    assert_eq!((&prepared["state"], &prepared["lines"][0]["node"]), (&"pending".into(), &"store-1".into()));
    assert_eq!(prepared["lines"][1]["amount_minor"], -120_050);
    let lines = ["--line", "Expenses:Rent=7", "--line", "Assets:Prepayments=-7"];
    finance.json(&[&rent[..], &["--id", "J-2", "--person", "ann"], &lines].concat());
    let posted = finance.json(&["journals", "approve", "J-1", "--person", "bob", "--note", "seen the bill"]);
    assert_eq!((&posted["state"], &posted["decided_by"]), (&"posted".into(), &"bob".into()));
    let rejected = finance.json(&[
        "call",
        "JournalService/RejectJournal",
        "--journal-id",
        "J-2",
        "--person",
        "bob",
        "--reason",
        "twice",
    ]);
    assert_eq!(rejected["journal"]["state"], "rejected");
    for (state, ids) in [("posted", vec!["J-1"]), ("rejected", vec!["J-2"]), ("pending", vec![])] {
        let listed = finance.json(&["journals", "list", "--state", state]);
        let found: Vec<_> =
            listed["journals"].as_array().unwrap().iter().map(|one| one["journal_id"].clone()).collect();
        assert_eq!(found, ids, "{state}");
    }
    let (code, table) = finance.run(&["journals", "list", "--state", "posted"]);
    assert!(code == Some(0) && table.contains("ann") && table.contains("bob"), "{table}");
    let shown = finance.json(&["call", "JournalService/GetJournal", "--journal-id", "J-1"]);
    assert_eq!(shown["journal"]["journal"]["lines"][0]["amount_minor"], 120_050);
    let chart = finance.json(&["journals", "chart"]);
    let manual = |name: &str| {
        let accounts = chart["accounts"].as_array().unwrap();
        accounts.iter().find(|one| one["account"] == name).map(|one| one["manual"].clone())
    };
    assert_eq!(manual("Assets:Inventory"), Some(false.into()));
    assert_eq!(manual("Expenses:Rent"), Some(true.into()));
    let (code, table) = finance.run(&["trial-balance", "--entity", "uk"]);
    assert!(code == Some(0) && table.contains("Expenses:Rent"), "{table}");
    let again = [&rent[..], &["--id", "J-3", "--person", "ann"]].concat();
    for (args, code, word) in [
        (&[&again[..], &lines[..2]].concat()[..], 1, "MISSING_FIELD"),
        (&[&again[..], &["--line", "Expenses:Rent"]].concat(), 2, "ACCOUNT=AMOUNT"),
        (&[&again[..], &["--line", "Expenses:Rent=1.005"]].concat(), 2, "can mean 1005 or"),
        (&[&again[..], &["--line", "Expenses:Rents=7"], &lines[2..]].concat(), 1, "UNKNOWN_ACCOUNT"),
        (&[&rent[..], &["--id", "J-3"], &lines].concat(), 1, "MISSING_FIELD"),
        (&["journals", "approve", "J-9", "--person", "bob"], 1, "UNKNOWN_JOURNAL"),
        (&["call", "JournalService/GetJournal", "--journal-id", "J-9"], 1, "UNKNOWN_JOURNAL"),
        (&["journals", "list", "--page-token", "zz"], 1, "INVALID_PAGE_TOKEN"),
        (
            &["call", "JournalService/RejectJournal", "--journal-id", "J-1", "--person", "eve", "--reason", "no"],
            1,
            "JOURNAL_DECIDED",
        ),
    ] {
        let (got, text) = finance.run(args);
        assert_eq!(got, Some(code), "{args:?}: {text}");
        assert!(text.contains(word), "{args:?}: {text}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nobody_is_taken_at_their_word_without_a_name() {
    let dir = tempfile::tempdir().unwrap();
    config(dir.path());
    let finance = Finance::start(dir.path(), "127.0.0.1:0");
    let mut client = JournalServiceClient::connect(format!("http://{}", finance.address)).await.unwrap();
    let journal = Some(prepared("J-1", "2026-01-31", &LINES));
    for (person, reason) in [("", "MISSING_FIELD"), ("no person!", "INVALID_ID")] {
        let request =
            wire::PrepareJournalRequest { request_id: request_id(1), journal: journal.clone(), person: person.into() };
        let status = client.prepare_journal(request).await.unwrap_err();
        assert_eq!(reason_of(&status).as_deref(), Some(reason), "{person:?}");
    }
}

#[test]
fn invoices_payments_and_a_close_on_the_command_line() {
    let dir = tempfile::tempdir().unwrap();
    config(dir.path());
    let finance = Finance::start(dir.path(), "127.0.0.1:0");
    let file = dir.path().join("lines.csv");
    std::fs::write(&file, "account,net\nExpenses:Utilities,100.00\n").unwrap();
    let file = file.to_str().unwrap();
    let bill = |id: &str, total: &str, dates: [&str; 2]| {
        let [date, due] = dates;
        let args = ["invoices", "receive", "--id", id, "--supplier", "POWER-CO", "--number", id, "--entity", "uk"];
        let more = ["--currency", "GBP", "--date", date, "--due", due, "--posting-date", "2026-01-31", "--file", file];
        let rest = ["--tax", "GB=20@100.00", "--total", total, "--person", "ann"];
        [&args[..], &more, &rest].concat().into_iter().map(str::to_owned).collect::<Vec<_>>()
    };
    let run = |args: &[String]| finance.run(&args.iter().map(String::as_str).collect::<Vec<_>>());
    let (code, text) = run(&bill("2026-77", "120.00", ["2026-01-10", "2026-02-09"]));
    assert!(code == Some(0) && text.contains("blocked") && text.contains("NO_PURCHASE_ORDER"), "{text}");
    let (code, text) = run(&bill("2026-78", "121.00", ["2026-01-10", "2026-02-09"]));
    assert!(code == Some(1) && text.contains("UNBALANCED") && text.contains("invoice.total_minor"), "{text}");
    let (code, text) = run(&bill("2026-87", "120.00", ["2026-01-11", "2026-02-10"]));
    assert!(code == Some(0) && text.contains("DUPLICATE_INVOICE") && text.contains("near number 202677"), "{text}");
    finance.json(&[
        "call",
        "PayableService/RejectInvoice",
        "--invoice-id",
        "2026-87",
        "--reason",
        "sent twice",
        "--person",
        "bob",
    ]);
    let posted = finance.json(&[
        "call",
        "PayableService/ReleaseInvoice",
        "--invoice-id",
        "2026-77",
        "--reason",
        "meter read",
        "--person",
        "bob",
    ]);
    assert_eq!((&posted["invoice"]["state"], &posted["invoice"]["open_minor"]), (&"payable".into(), &12_000.into()));
    let listed = finance.json(&["invoices", "list", "--state", "rejected", "--supplier", "POWER-CO"]);
    assert_eq!(listed["invoices"][0]["invoice_id"], "2026-87");
    assert_eq!(finance.json(&["invoices", "grni"])["items"], serde_json::json!([]));

    let pay = |invoice: &str| {
        let args =
            ["payments", "prepare", "--id", "P-1", "--date", "2026-01-31", "--person", "ann", "--invoice", invoice];
        finance.run(&args)
    };
    // Amounts are those of the invoice's currency, and no amount is none: in full is said by leaving it out.
    for (invoice, code, word) in [
        ("2026-77=0.00", 2, "above 0"),
        ("2026-77=-5.00", 2, "2026-77=-5.00"),
        ("2026-77=1.005", 2, "2026-77=1.005"),
        ("2026-99=5.00", 1, "UNKNOWN_INVOICE"),
        ("2026-77=120.01", 1, "INVOICE_NOT_PAYABLE"),
    ] {
        let (got, text) = pay(invoice);
        assert!(got == Some(code) && text.contains(word), "{invoice}: {got:?} {text}");
    }
    let (code, text) = pay("2026-77=120.00");
    assert!(code == Some(0) && text.contains("pending") && text.contains("120.00"), "{text}");

    let status = finance.json(&["close", "status", "--entity", "uk", "--period", "2026-01"]);
    let failing: Vec<_> = status["items"].as_array().unwrap().iter().filter(|item| item["outcome"] == "fail").collect();
    assert_eq!(failing.len(), 1, "{failing:?}");
    assert_eq!(failing[0]["item"], "PAYMENTS");
    assert!(failing[0]["details"][0].as_str().unwrap().contains("120.00 GBP"), "{failing:?}");
    let month = ["--entity", "uk", "--period", "2026-01", "--person"];
    let close = |verb: [&str; 2], person: &str| finance.run(&[&verb[..], &month, &[person]].concat());
    assert_eq!(close(["close", "soft"], "ann").0, Some(0));
    let (code, text) = close(["call", "CloseService/HardClosePeriod"], "bob");
    assert!(code == Some(1) && text.contains("CLOSE_ITEM_FAILS") && text.contains("PAYMENTS"), "{text}");
    let (code, text) = finance.run(&["payments", "approve", "P-1", "--person", "ann"]);
    assert!(code == Some(1) && text.contains("SAME_PERSON"), "{text}");
    finance.json(&[
        "call",
        "PayableService/RejectPayment",
        "--payment-id",
        "P-1",
        "--reason",
        "next month",
        "--person",
        "ann",
    ]);
    let (code, text) = close(["call", "CloseService/HardClosePeriod"], "bob");
    assert!(code == Some(0) && text.contains("Expenses:Utilities"), "{text}");
    let shown = finance.json(&["call", "CloseService/GetCloseVersion", "--entity", "uk", "--period", "2026-01"]);
    assert_eq!((&shown["version"]["version"], &shown["version"]["closed_by"]), (&1.into(), &"bob".into()));
    let of = |account: &str| {
        let balances = shown["version"]["balances"].as_array().unwrap();
        balances.iter().find(|one| one["account"] == account).map(|one| one["balance_minor"].clone())
    };
    assert_eq!(of("Liabilities:AccountsPayable"), Some((-12_000).into()));
    assert_eq!(of("Assets:InputTax:GB"), Some(2_000.into()));
    let (code, text) = close(["call", "CloseService/ReopenPeriod"], "bob");
    assert!(code == Some(1) && text.contains("NOT_PROPOSED"), "{text}");
    let (code, text) = finance.run(&["call", "CloseService/GetCloseVersion", "--entity", "uk", "--period", "2025-12"]);
    assert!(code == Some(1) && text.contains("UNKNOWN_CLOSE"), "{text}");
    let books = dir.path().join("books");
    let checked = finance.json(&["verify", "--data-dir", books.to_str().unwrap()]);
    assert_eq!(checked["whole"], true, "{checked}");
    // Where beancount is installed, its checker agrees: STOCKMESH_BEAN_CHECK=/path/to/bean-check.
    let out = dir.path().join("books.beancount");
    let (code, text) = finance.run(&["export", "--format", "beancount", "--out", out.to_str().unwrap()]);
    assert_eq!(code, Some(0), "{text}");
    if let Some(program) = std::env::var_os("STOCKMESH_BEAN_CHECK") {
        let output = std::process::Command::new(program).arg(&out).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    }
}

//! Tests command-line imports of files from payment providers, banks and suppliers. A file is previewed first, and booked once however often it is
//! imported.

use crate::common;

use common::process::Finance;
use serde_json::Value;

fn states(answer: &Value) -> Vec<(&str, &str)> {
    let rows = answer["documents"].as_array().unwrap().iter();
    rows.map(|row| (row["document_id"].as_str().unwrap(), row["state"].as_str().unwrap())).collect()
}

fn notes(answer: &Value) -> Vec<&str> {
    let rows = answer["documents"].as_array().unwrap().iter();
    rows.flat_map(|row| row["notes"].as_array().unwrap()).map(|text| text.as_str().unwrap()).collect()
}

#[test]
fn files_of_other_systems_are_taken_once() {
    let dir = tempfile::tempdir().unwrap();
    let config = format!("listen = \"127.0.0.1:0\"\ndata_dir = {:?}\n", dir.path().join("books"));
    std::fs::write(dir.path().join("finance.toml"), config).unwrap();
    let file = |name: &str, text: &str| {
        let path = dir.path().join(name);
        std::fs::write(&path, text).unwrap();
        path.to_str().unwrap().to_owned()
    };
    let sample = |name: &str| format!("{}/../lib/formats/samples/{name}", env!("CARGO_MANIFEST_DIR"));
    let finance = Finance::start(dir.path(), "127.0.0.1:0");
    let import = |words: &[&str]| finance.json(&[&["import"], words, &["--person", "ann"]].concat());

    let stripe = std::fs::read_to_string(sample("stripe-payout-reconciliation-itemized.csv")).unwrap();
    let stripe = file("stripe.csv", &stripe.replace("po_sample_A", "po_1A77").replace("po_sample_B", "po_1B78"));
    let looked = import(&[&stripe, "--entity", "us"]);
    assert_eq!(states(&looked), [("po_1A77", "new"), ("po_1B78", "new")], "{looked:#}");
    assert_eq!(finance.json(&["status"])["journal_entries"], 0);
    // Without its legal entity nothing is asked of the books.
    assert_eq!(states(&import(&[&stripe]))[0].1, "problem");
    assert_eq!(states(&import(&[&stripe, "--entity", "us", "--book"]))[1], ("po_1B78", "taken"));
    assert_eq!(states(&import(&[&stripe, "--entity", "us", "--book"]))[1], ("po_1B78", "there already"));

    let mistyped = file("later.csv", &std::fs::read_to_string(&stripe).unwrap().replace("po_1", "po_2"));
    let looked = import(&[&mistyped, "--entity", "su"]);
    assert!(looked["documents"][0]["why"].as_str().unwrap().starts_with("su has no books"), "{looked:#}");

    // The bank names one payout, and of the other one its provider.
    let march = ":20:X\n:25:US1\n:60F:C260228USD0,\n:61:260306C405,11NTRFNONREF\n:86:STRIPE PAYOUT po_1A77\n\
                 :61:260313C206,17NTRFNONREF\n:86:STRIPE\n:62F:C260313USD611,28\n";
    let bank = file("march.sta", march);
    let taken = import(&[&bank, "--entity", "us", "--book"]);
    assert_eq!(notes(&taken), ["matched: 1", "open: 1; `bank match` shows the documents that they may be"]);
    let open = finance.json(&["bank", "match"]);
    let best = &open[0]["candidates"][0];
    assert_eq!((&best["document_id"], &best["is_clear"]), (&"po_1B78".into(), &true.into()), "{open:#}");
    let (code, text) = finance.run(&["bank", "match", "--take", "--person", "ann"]);
    assert!(code == Some(1) && text.contains("SAME_PERSON"), "{text}");
    assert_eq!(finance.json(&["bank", "match", "--take", "--person", "bob"])[0]["taken"], "po_1B78");
    assert_eq!(finance.json(&["bank", "match"]), serde_json::json!([]));

    // A later file begins within the days that are there.
    let more =
        march.replace("C260313USD611,28", "C260331USD601,28").replace(":62F:", ":61:260331D10,NCHGNONREF\n:62F:");
    let bank = file("more.sta", &more);
    let taken = import(&[&bank, "--entity", "us", "--book"]);
    assert_eq!(states(&taken), [("us.Main.USD.2026-03-31", "taken")], "{taken:#}");
    let again = import(&[&bank, "--entity", "us", "--book"]);
    assert_eq!(states(&again), [("us.Main.USD.2026-03-31", "there already")], "{again:#}");
    assert_eq!(finance.json(&["bank", "list"])["statements"].as_array().unwrap().len(), 2);

    // Two accounts can't both be the same one of the books.
    let both = file("both.sta", &format!("{march}-\n{}", march.replace(":25:US1", ":25:US2")));
    let looked = import(&[&both, "--entity", "us"]);
    assert_eq!(states(&looked), [("", "problem"), ("", "problem")], "{looked:#}");

    let invoice = sample("invoice-ubl.xml");
    let of = ["--entity", "us", "--supplier", "journals", "--account", "Expenses:Other"];
    let looked = import(&[&[invoice.as_str()], &of[..]].concat());
    assert_eq!(states(&looked), [("journals-123456XX", "new")], "{looked:#}");
    let taken = import(&[&[invoice.as_str(), "--book"], &of[..]].concat());
    assert!(notes(&taken).iter().any(|note| note.starts_with("blocked: NO_PURCHASE_ORDER 288.79")), "{taken:#}");
    assert_eq!(notes(&looked), notes(&taken));
    assert_eq!(states(&import(&[&[invoice.as_str(), "--book"], &of[..]].concat()))[0].1, "there already");

    // A table of a bank that nobody knows: its columns are named once.
    let april = file("april.csv", "Day;Sum;Words\n02.04.2026;12,50;one\n");
    let kept = dir.path().join("imports.toml").to_str().unwrap().to_owned();
    let (code, text) = finance.run(&["import", &april]);
    assert!(code == Some(2) && text.contains("--column"), "{text}");
    let columns = ["--column", "date=Day", "--column", "amount=Sum", "--column", "text=Words", "--keep", "ours"];
    let account = ["--kept", &kept, "--entity", "us", "--bank", "Second", "--currency", "EUR"];
    let taken = import(&[&[april.as_str(), "--opening", "0", "--book"], &account[..], &columns].concat());
    assert_eq!(states(&taken), [("us.Second.EUR.2026-04-02", "taken")], "{taken:#}");
    let may = file("may.csv", "Day;Sum;Words\n02.04.2026;12,50;one\n04.05.2026;-2,50;two\n");
    let taken = import(&[&[may.as_str(), "--book"], &account[..]].concat());
    assert_eq!(states(&taken), [("us.Second.EUR.2026-05-04", "taken")], "{taken:#}");
    let stranger = file("stranger.csv", "Day;Sum;Words\n15.06.2026;7,00;three\n");
    let (code, text) = finance.run(&[&["import", &stranger, "--book", "--person", "ann"], &account[..]].concat());
    assert!(code == Some(1) && text.contains("nothing shows that this file is of Second"), "{text}");
    let (code, text) = finance.run(&["import", &sample("own-shopify-orders-79-columns.csv")]);
    assert!(code == Some(2) && text.contains("stockmesh-desk import"), "{text}");
}

#[test]
fn a_bank_table_is_booked_with_its_signs_and_its_order_of_dates() {
    let dir = tempfile::tempdir().unwrap();
    let config = format!("listen = \"127.0.0.1:0\"\ndata_dir = {:?}\n", dir.path().join("books"));
    std::fs::write(dir.path().join("finance.toml"), config).unwrap();
    let [table, kept] = ["bank.csv", "imports.toml"].map(|name| dir.path().join(name).to_str().unwrap().to_owned());
    std::fs::write(&table, "Day,Sum,D/C\n01/04/2026,800.00,D\n02/04/2026,250.00,C\n").unwrap();
    let finance = Finance::start(dir.path(), "127.0.0.1:0");
    let import = ["import", &table, "--entity", "uk", "--currency", "GBP", "--opening", "1000", "--person", "ann"];
    let columns = ["--column", "date=Day", "--column", "amount=Sum"];
    let dates = ["--dates", "day-first"];
    for (more, advice) in [(&[][..], "--dates day-first"), (&dates[..], "sign=D/C")] {
        let (code, text) = finance.run(&[&import[..], &columns, more].concat());
        assert!(code == Some(2) && text.contains(advice), "{text}");
    }
    let keep = ["--column", "sign=D/C", "--kept", &kept, "--keep", "ours", "--book"];
    let taken = finance.json(&[&import[..], &columns, &dates, &keep].concat());
    assert_eq!(states(&taken), [("uk.Main.GBP.2026-04-02", "taken")], "{taken:#}");
    let again = finance.json(&[&import[..], &dates, &["--kept", &kept]].concat());
    assert_eq!(states(&again), [("uk.Main.GBP.2026-04-02", "there already")], "{again:#}");
    assert_eq!(again["documents"][0]["amount_minor"], -55_000);

    // The same file for another bank account waits for a confirmation.
    let other = [&import[..], &dates, &["--kept", &kept, "--bank", "Second"]].concat();
    let held = finance.json(&other);
    assert!(held["documents"][0]["why"].as_str().unwrap().contains("--entity uk --bank Main"), "{held:#}");
    let confirmed = finance.json(&[&other[..], &["--confirm", "uk.Second.GBP.2026-04-02", "--book"]].concat());
    assert_eq!(states(&confirmed), [("uk.Second.GBP.2026-04-02", "taken")], "{confirmed:#}");
}

//! Tests customer invoices at the command line, and as electronic invoices of every supported EN 16931 kind.
//!
//! `STOCKMESH_INVOICES_OUT=DIR` keeps the XML, for `tests/checkers/check_invoices.py`.

use std::path::{Path, PathBuf};

use stockmesh_finance_core::Settings;
use stockmesh_finance_core::records::{Issuer, Party};
use stockmesh_proto::common::v1::{LinePrice, PaymentTerms, TaxRegime, Tender};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{CustomerDetails, CustomerDetailsSet, InvoiceRequested, PaymentMove, PaymentMoved};
use stockmesh_types::LegalEntity;

use crate::common::facts::{
    committed, for_customer, ordered, price, received, registered, returned_order, shipped, sold, vat_price,
};
use crate::common::keeper::Keeper;
use crate::common::process::Finance;

pub const CONFIG: &str = r#"
[accounting.invoicing.uk]
prefix = "UK-"
iban = "GB33BUKB20201555555555"

[accounting.invoicing.uk.party]
name = "Retail Ltd"
street = "1 High Street"
city = "Leeds"
postal_code = "LS1 1AA"
country_code = "GB"
vat_id = "GB123456789"
"#;

pub fn issuer() -> Issuer {
    let text = |text: &str| text.to_owned();
    let party = Party {
        name: text("Retail Ltd"),
        street: text("1 High Street"),
        city: text("Leeds"),
        postal_code: text("LS1 1AA"),
        country_code: text("GB"),
        vat_id: text("GB123456789"),
        ..Party::default()
    };
    Issuer { prefix: text("UK-"), iban: text("GB33BUKB20201555555555"), party, ..Default::default() }
}

/// One order per customer, shipped in full. Some goods of the first order are returned.
fn books(dir: &Path) {
    let invoicing = [(LegalEntity::new("uk").unwrap(), issuer())].into();
    let mut keeper = Keeper::new(dir, Settings { invoicing, ..Settings::default() });
    keeper.send("coordinator/1", registered("dc-1", "uk"), "2026-01-02");
    keeper.send("node/dc-1", received("R1", "A", 100, 5_000), "2026-01-03");
    keeper.send("node/dc-1", received("R2", "B", 100, 5_000), "2026-01-03");
    let reduced = || price(1_500, 0, 0, &[("GB", TaxRegime::Vat, 50_000)]);
    let none = || price(9_999, 0, 0, &[]);
    type Lines<'a> = Vec<(&'a str, i64, Option<LinePrice>)>;
    let orders: [(&str, Lines<'_>); 9] = [
        // Three units of 10.00 less 0.99, of which a manufacturer pays 1.00; and another rate.
        ("taxed", vec![("A", 3, vat_price(1_000, 99, 100)), ("B", 2, reduced())]),
        ("zero", vec![("A", 1, price(700, 0, 0, &[("GB", TaxRegime::Vat, 0)]))]),
        ("reverse", vec![("A", 1, none())]),
        ("member", vec![("A", 1, none())]),
        ("export", vec![("A", 1, none())]),
        ("exempt", vec![("A", 1, none())]),
        ("american", vec![("A", 1, price(1_000, 0, 0, &[("US-OH", TaxRegime::SalesTax, 57_500)]))]),
        ("unknown", vec![("A", 1, vat_price(1_000, 0, 0))]),
        // The second one is free.
        ("gift", vec![("A", 1, vat_price(1_000, 0, 0)), ("B", 1, vat_price(500, 500, 0))]),
    ];
    for (customer, lines) in orders {
        let order = for_customer(ordered(customer, PaymentTerms::OnAccount, &lines), customer);
        keeper.send("coordinator/1", order, "2026-01-04");
        let units: Vec<_> = lines.iter().zip(1..).map(|((item, units, _), line)| (line, *item, *units)).collect();
        keeper.send("node/dc-1", shipped(&format!("S-{customer}"), customer, &units), "2026-01-05");
    }
    keeper.send("node/dc-1", returned_order("T1", "taxed", 1, "A", 1), "2026-01-20");
    keeper.end();
}

fn out(dir: &Path) -> PathBuf {
    let out = std::env::var_os("STOCKMESH_INVOICES_OUT").map_or_else(|| dir.join("invoices"), Into::into);
    std::fs::create_dir_all(&out).unwrap();
    out
}

#[test]
fn customers_get_invoices_that_other_programs_read() {
    let dir = tempfile::tempdir().unwrap();
    let books_dir = dir.path().join("books");
    books(&books_dir);
    let config = format!("listen = \"127.0.0.1:0\"\ndata_dir = {books_dir:?}\n{CONFIG}");
    std::fs::write(dir.path().join("finance.toml"), config).unwrap();
    let finance = Finance::start(dir.path(), "127.0.0.1:0");
    let done = |args: &[&str]| {
        let (code, text) = finance.run(args);
        assert_eq!(code, Some(0), "{args:?}: {text}");
        text
    };

    let listed = finance.json(&["billing", "list", "--entity", "uk"]);
    let shown: Vec<_> = listed["bills"]
        .as_array()
        .unwrap()
        .iter()
        .map(|bill| {
            format!("{} {} {} {}", bill["bill_id"], bill["kind"], bill["order_id"], bill["owed_minor"]).replace('"', "")
        })
        .collect();
    // 10.00 - 0.99 + 1.80 - 1.00, and 15.00 + 0.75. One unit of the first line comes back: a third of it.
    assert_eq!((shown.len(), shown[0].as_str()), (10, "UK-1 invoice taxed 2556"));
    assert_eq!(shown[9], "UK-CN-1 credit note taxed 327");
    for request in [r#"{"entity": "uk", "after_number": 1000000000000}"#, r#"{"number_contains": "cn-1"}"#] {
        let found = finance.json(&["call", "BillingService/ListBills", "--json", request]);
        assert_eq!(found["bills"][0]["bill_id"], "UK-CN-1", "{found}");
    }
    assert!(done(&["billing", "list", "--customer", "taxed"]).contains("(no details)"));
    let of_order = finance.json(&["billing", "list", "--order", "zero", "--from", "2026-01-05"]);
    assert_eq!(of_order["bills"].as_array().unwrap().len(), 1);
    assert_eq!(finance.json(&["billing", "list", "--from", "2026-01-05"])["bills"], listed["bills"]);
    assert_eq!(finance.json(&["billing", "list", "--from", "2099-01-01"])["bills"], serde_json::json!([]));

    // Nobody has said who that is.
    let out = out(dir.path());
    let get = |number: &str| {
        let file = out.join(format!("UK-{number}.xml"));
        finance.run(&["billing", "get", "uk", number, "--xml", file.to_str().unwrap()])
    };
    let (code, text) = get("1");
    assert!(code == Some(1) && text.contains("BILL_NOT_ELECTRONIC") && text.contains("billing customer set"), "{text}");
    let customers = [
        ("taxed", "GB", "GB987654321", ""),
        ("zero", "GB", "", ""),
        ("reverse", "DE", "DE136695976", "reverse-charge"),
        ("member", "DE", "DE136695976", "intra-community"),
        ("export", "CH", "", "export"),
        ("exempt", "GB", "", "exempt"),
        ("american", "US", "", ""),
        ("gift", "GB", "", ""),
    ];
    for (customer, country, vat_id, untaxed) in customers {
        let name = format!("{customer} <& Sons>");
        let mut args = vec!["billing", "customer", "set", customer, "--name", &name, "--country", country];
        args.extend(["--street", "2 Low Road", "--city", "York", "--postal-code", "YO1", "--reference", "Dept. 7"]);
        args.extend(["--person", "ann"]);
        args.extend(["--vat-id", vat_id].iter().filter(|_| !vat_id.is_empty()));
        args.extend(["--untaxed", untaxed].iter().filter(|_| !untaxed.is_empty()));
        assert!(done(&args).contains(country));
    }
    assert!(done(&["billing", "customer", "get", "unknown"]).contains("billing customer set"));
    assert_eq!(finance.json(&["billing", "customer", "get", "reverse"])["details"]["untaxed"], "reverse-charge");
    for (number, code) in
        [("1", "S"), ("2", "Z"), ("3", "AE"), ("4", "K"), ("5", "G"), ("6", "E"), ("9", "S"), ("CN-1", "S")]
    {
        let (exit, text) = get(number);
        assert_eq!(exit, Some(0), "{number}: {text}");
        let xml = std::fs::read_to_string(out.join(format!("UK-{number}.xml"))).unwrap();
        assert!(xml.contains(&format!("<ram:CategoryCode>{code}</ram:CategoryCode>")), "{number}: {xml}");
        assert!(xml.contains("&lt;&amp; Sons&gt;"), "{xml}");
    }
    let (code, text) = get("7");
    assert!(code == Some(1) && text.contains("EN 16931 knows no other"), "{text}");
    assert!(get("10").1.contains("UNKNOWN_BILL"));
    let text = done(&["billing", "get", "uk", "CN-1"]);
    assert!(text.contains("credit note") && text.contains("of UK-1") && text.contains("3.27"), "{text}");
    assert!(done(&["verify", "--data-dir", books_dir.to_str().unwrap()]).contains("facts posted anew"));
}

#[test]
fn customers_get_invoices_of_paid_sales_on_request() {
    const TILL_SALE: &str = "till-2.2-0001.k7fq";
    let dir = tempfile::tempdir().unwrap();
    let (books_dir, invoicing) = (dir.path().join("books"), [(LegalEntity::new("uk").unwrap(), issuer())].into());
    let mut keeper = Keeper::new(&books_dir, Settings { invoicing, ..Settings::default() });
    keeper.send("coordinator/1", registered("st-1", "uk"), "2026-01-02");
    keeper.send("node/st-1", received("R1", "A", 100, 5_000), "2026-01-03");
    let zero = price(700, 0, 0, &[("GB", TaxRegime::Vat, 0)]);
    let lines = [("A", 3, vat_price(1_000, 99, 0)), ("A", 1, zero)];
    keeper.send("coordinator/1", ordered("O1", PaymentTerms::Prepaid, &lines), "2026-01-04");
    keeper.send("node/st-1", shipped("S1", "O1", &[(1, "A", 3), (2, "A", 1)]), "2026-01-05");
    keeper.send("node/st-1", sold(TILL_SALE, Tender::Cash, &lines[..1]), "2026-01-05");
    for other in ["T0", "till-1.1-0001.aaaa", "till-10.2-00010.bbbb"] {
        keeper.send("node/st-1", sold(other, Tender::Cash, &lines[1..]), "2026-01-05");
    }
    let details = Some(CustomerDetails { name: "Jo Bloggs".into(), country_code: "GB".into(), ..Default::default() });
    keeper.hand(
        "ann",
        Document::CustomerDetailsSet(CustomerDetailsSet { customer: "jo".into(), details, ..Default::default() }),
    );
    let asked = InvoiceRequested { sale_id: "O1".into(), customer: "jo".into(), ..Default::default() };
    keeper.hand("ann", Document::InvoiceRequested(asked));
    keeper.send("node/st-1", returned_order("R2", "O1", 1, "A", 1), "2026-01-20");
    // The desk tracks this order's payments, and it has none.
    keeper.send("coordinator/1", ordered("O2", PaymentTerms::Prepaid, &lines), "2026-01-21");
    let (move_id, r#move) = (crate::common::request_id(9_000), PaymentMove::Followed.into());
    let followed = PaymentMoved { move_id, order_id: "O2".into(), r#move, ..Default::default() };
    keeper.send("desk/main", Fact::PaymentMoved(followed), "2026-01-21");
    keeper.send("node/st-1", shipped("S2", "O2", &[(1, "A", 3), (2, "A", 1)]), "2026-01-21");
    let asked = InvoiceRequested { sale_id: "O2".into(), customer: "jo".into(), ..Default::default() };
    keeper.hand("ann", Document::InvoiceRequested(asked));
    let on_account = for_customer(ordered("O3", PaymentTerms::OnAccount, &lines[..1]), "jo");
    keeper.send("coordinator/1", on_account, "2026-01-22");
    keeper.send("node/st-1", shipped("S3", "O3", &[(1, "A", 3)]), "2026-01-22");
    keeper.send("coordinator/1", ordered("O4", PaymentTerms::Prepaid, &lines), "2026-01-22");
    let (move_id, r#move) = (crate::common::request_id(9_001), PaymentMove::Followed.into());
    let followed = PaymentMoved { move_id, order_id: "O4".into(), r#move, ..Default::default() };
    keeper.send("desk/main", Fact::PaymentMoved(followed), "2026-01-22");
    let asked = InvoiceRequested { sale_id: "O4".into(), customer: "jo".into(), ..Default::default() };
    keeper.hand("ann", Document::InvoiceRequested(asked));
    keeper.send("coordinator/1", committed("desk-01a2", "O3", 1, 1, (100, 20), false), "2026-01-22");
    keeper.end();
    let config = format!("listen = \"127.0.0.1:0\"\ndata_dir = {books_dir:?}\n{CONFIG}");
    std::fs::write(dir.path().join("finance.toml"), config).unwrap();
    let finance = Finance::start(dir.path(), "127.0.0.1:0");
    let ahead = finance.json(&["call", "BillingService/GetBill", "--json", r#"{"pro_forma_order_id": "O4"}"#]);
    let (bill, iban) = (&ahead["bill"], &ahead["issuer"]["iban"]);
    assert!(
        bill["kind"] == "pro_forma" && bill["unpaid_minor"] == 1_781 && iban == "GB33BUKB20201555555555",
        "{ahead}"
    );
    let shipped = finance.run(&["call", "BillingService/GetBill", "--json", r#"{"pro_forma_order_id": "O2"}"#]);
    assert!(shipped.1.contains("until it ships"), "{shipped:?}");
    let by_receipt = r#"{"sale_id": "2-0001", "node": "st-1", "customer": "jo", "person": "ann"}"#;
    let issued = finance.json(&["call", "BillingService/IssueInvoice", "--json", by_receipt]);
    assert_eq!(issued["bills"][0]["order_id"], TILL_SALE, "{issued}");
    for (number, total, due) in
        [("1", "17.81", "0.00"), ("CN-1", "3.60", "0.00"), ("2", "17.81", "17.81"), ("4", "10.81", "0.00")]
    {
        let file = out(dir.path()).join(format!("paid-{number}.xml"));
        let (code, text) = finance.run(&["billing", "get", "uk", number, "--xml", file.to_str().unwrap()]);
        assert_eq!(code, Some(0), "{text}");
        let xml = std::fs::read_to_string(file).unwrap();
        for part in [format!("<ram:GrandTotalAmount>{total}<"), format!("<ram:DuePayableAmount>{due}<")] {
            assert!(xml.contains(&part), "{part}: {xml}");
        }
        assert_eq!(xml.contains("<ram:IBANID>"), due != "0.00", "{xml}");
    }
    let (_, xml) = finance.run(&["billing", "get", "uk", "CN-2", "--xml", "-"]);
    assert!(xml.contains("<ram:Content>Price reduction<") && !xml.contains("desk-01a2"), "{xml}");
}

//! Tests of the mechanism, with a few rows over finance's contract.

use std::ffi::OsString;

use clap::Parser;
use serde_json::{Value, json};
use stockmesh_json::{MessageType, read, text_of, write};
use stockmesh_service::output::OutputFormat;
use stockmesh_service::verb::wait_for;

use crate::filters::to_month;
use crate::request::gather;
use crate::{Invocation, Parsed, Verbs};

const ROWS: &str = r#"
[groups]
terms = "Terms"

[verbs."terms approve"]
method = "ReceivableService/ApproveCustomerTerms"
args = ["CUSTOMER", "[--currency CODE:=GBP]: currency_code", "[--limit AMOUNT]: seen.credit_limit_minor = value|to_minor(currency)", "[--request-id UUID]"]
of = "balance"
json = "customer currency=currency_code owes=(open_minor > 0) proposed_terms"
columns = "customer; open: open_minor|amount; has_limit"
below = "{{ customer }} owes {{ open_minor|money }}"

[verbs.journals]
method = "JournalService/ListJournals"
args = ["[--state STATE]", "[--chart]: -"]
rows = "journals"
columns = "number; state"

[verbs."journals --chart"]
method = "JournalService/ListChart"
rows = "accounts"
columns = "name"
"#;

#[derive(Parser)]
struct Program {}

fn verbs(rows: &str) -> &'static Verbs {
    Box::leak(Box::new(Verbs::new("stockmesh.finance.v1", rows)))
}

fn row(words: &str) -> Box<Invocation> {
    match verbs(ROWS).parse::<Program>(format!("program {words}").split(' ').map(OsString::from)) {
        Ok(Parsed::Row(row)) => row,
        _ => panic!("{words} is a row"),
    }
}

fn message(name: &str, json: &Value) -> MessageType {
    read(&verbs("").message(name).unwrap(), json).unwrap()
}

#[test]
fn arguments_fill_their_fields_and_a_bad_one_is_named() {
    let request = |words| row(words).request().map_err(|failure| failure.to_string());
    assert_eq!(request("terms approve acme"), Ok(json!({ "customer": "acme", "currency_code": "GBP" })));
    assert_eq!(request("terms approve acme --limit 12.50").unwrap()["seen"], json!({ "credit_limit_minor": 1_250 }));
    for (words, why) in [
        ("terms approve acme --limit 12.5 --currency JPY", "invalid value for --limit: "),
        ("journals --state lost", "invalid value for --state: \"lost\" is none of pending, posted, rejected"),
    ] {
        let refusal = request(words).unwrap_err();
        assert!(refusal.starts_with(why), "{refusal}");
    }
    assert_eq!(row("journals --chart").row.method, "JournalService/ListChart");
}

#[test]
fn a_view_formats_amounts_and_defuses_peoples_texts() {
    let row = row("terms approve acme");
    let balance = json!({ "customer": "a\nerror: \u{1b}[2J", "currency_code": "GBP", "open_minor": 1_250 });
    let answer = message("ApproveCustomerTermsResponse", &json!({ "balance": balance }));
    let render = |format| row.verbs.render(row.row, &answer, &row.args, format).unwrap();
    assert_eq!(render(OutputFormat::Table).below, "a\\nerror: \\u{1b}[2J owes 12.50 GBP\n");
    let csv = render(OutputFormat::Csv);
    assert_eq!(csv.below, "");
    let csv = csv.table.unwrap().csv();
    assert!(csv.starts_with("customer,open,has limit\r\n") && csv.ends_with(",12.50,no\r\n"), "{csv}");
    let expected = json!({ "customer": balance["customer"], "currency": "GBP", "owes": true, "proposed_terms": null });
    assert_eq!(render(OutputFormat::Json).json, expected);
}

#[test]
fn pages_are_joined_up_to_the_limit() {
    // 2,500 journals, of which a page has at most 700.
    let list = |limit: i32| {
        let fetch = async |request: &MessageType| {
            let first: i32 = text_of(request, "page_token").unwrap().parse().unwrap_or(0);
            let end = (first + request.get_field_by_name("page_size").unwrap().as_i32().unwrap().min(700)).min(2_500);
            let journals: Value = (first..end).map(|number| json!({ "number": number })).collect();
            let token = if end < 2_500 { end.to_string() } else { String::new() };
            let page = json!({ "journals": journals, "next_page_token": token });
            let pool = prost_reflect::ReflectMessage::descriptor(request).parent_pool().clone();
            Ok(read(&pool.get_message_by_name("stockmesh.finance.v1.ListJournalsResponse").unwrap(), &page).unwrap())
        };
        let request = message("ListJournalsRequest", &json!({ "page_size": limit }));
        let all: Value = write(&wait_for(Box::pin(gather(request, true, fetch))).unwrap().unwrap()).parse().unwrap();
        let numbers = all["journals"].as_array().unwrap().iter().map(|journal| journal["number"].as_i64().unwrap());
        assert!(numbers.clone().zip(0..).all(|(number, place)| number == place));
        (numbers.count(), all["next_page_token"].as_str().unwrap().to_owned())
    };
    assert_eq!(list(3), (3, "3".to_owned()));
    assert_eq!(list(1_500), (1_500, "1500".to_owned()));
    assert_eq!(list(0), (2_500, String::new()));
}

#[test]
fn the_check_finds_what_the_contract_lacks() {
    verbs(ROWS).check::<Program>();
    for (right, wrong, why) in [
        ("Service/ListChart", "Service/ListCharts", "there is no method"),
        (": currency_code", ": currency", "has no field currency"),
        ("; has_limit", "; has_limit if not open_minor else has_limits", "there is no has_limits"),
        (" proposed_terms", " proposed_terms.days", "CustomerTerms has no days"),
        (", \"[--request-id UUID]\"", "", "a repeat needs --request-id"),
    ] {
        let check = std::panic::catch_unwind(|| verbs(&ROWS.replace(right, wrong)).check::<Program>());
        let faults = check.unwrap_err().downcast::<String>().unwrap();
        assert!(faults.contains(why), "{wrong}: {faults}");
    }
}

#[test]
fn months_may_be_written_as_their_bounds() {
    for (text, bound, month) in [
        ("2026-02", "first", Some("2026-02")),
        ("2026-02-01", "first", Some("2026-02")),
        ("2026-02-28", "last", Some("2026-02")),
        ("", "last", Some("")),
        ("2026-02-28", "first", None),
        ("2026-02-27", "last", None),
        ("2026-13-01", "first", None),
    ] {
        assert_eq!(to_month(text, bound).ok().as_deref(), month, "{text:?}");
    }
}

#[test]
fn a_margin_is_rounded_like_its_metric() {
    let rounded = crate::record::Scope::default().text("[445862, 400000, -12500]|map('percent', 1)");
    assert_eq!(rounded.unwrap(), "44.6, 40.0, -1.3");
}

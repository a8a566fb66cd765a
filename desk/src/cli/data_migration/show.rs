//! The report of a rehearsal, and the outcomes of documents.

use serde_json::{Value, json};
use stockmesh_desk_core::data_migration::Section;
use stockmesh_proto::desk::v1::{MoveOutcome, MoveState};
use stockmesh_service::access::{Access, access_of};
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::say;

use super::super::Failure;
use crate::data_migration::rehearse::Rehearsed;

fn table(section: &Section) -> Table {
    let table = Table::new(&section.columns);
    section.rows.iter().fold(table, |table, row| table.row(row.clone()))
}

fn value(section: &Section) -> Value {
    let row = |row: &Vec<String>| -> Value {
        section.columns.iter().zip(row).map(|(column, cell)| (column.replace(' ', "_"), json!(cell))).collect()
    };
    section.rows.iter().map(row).collect()
}

/// Names the files that a method books, and the roles that it requires.
fn takes(method: &str) -> String {
    let of = match method.rsplit('/').next().unwrap_or_default() {
        "CreateItems" => "items",
        "RangeItems" => "items of sites",
        "ChangePrices" => "prices",
        "SetCustomer" => "customers",
        "ReceiveStock" => "stock",
        "CreatePurchaseOrder" => "purchase orders",
        "PlaceOrderForCustomer" => "orders",
        "PrepareJournal" => "balances",
        "ReceiveInvoice" => "invoices of suppliers",
        "RecordVoucher" => "invoices to customers, payments and gift cards",
        "GetTrialBalance" => "totals of the books",
        other => other,
    };
    match access_of(method) {
        Some(Access::Roles(roles, _)) => {
            format!("{of} ({})", roles.iter().map(|role| role.word()).collect::<Vec<_>>().join(" or "))
        }
        _ => of.to_owned(),
    }
}

/// Sentences that sum a rehearsal up.
pub fn words(rehearsed: &Rehearsed) -> Vec<String> {
    let Rehearsed { settings, report, steps, booked, network, rows: _ } = rehearsed;
    let documents: usize = steps.iter().map(|step| step.documents.len()).sum();
    let mut words =
        vec![format!("{}: opening balances of {}, amounts in {}", settings.name, settings.date, settings.currency)];
    let (wrong, differing) = (report.wrong().len(), report.differing());
    words.push(match (wrong, differing) {
        (0, 0) => "nothing is wrong, and no total differs".to_owned(),
        _ => format!("wrong rows: {wrong}; totals that differ: {differing}"),
    });
    if *booked > 0 {
        words.push(format!("rows that are booked: {booked}"));
    }
    if !network.refused_methods.is_empty() {
        let refused: Vec<_> = network.refused_methods.iter().map(|method| takes(method)).collect();
        words.push(format!(
            "your roles are not enough for {}: have somebody book those files who has them",
            refused.join(", ")
        ));
    }
    if !network.open.is_empty() {
        let (waiting, begun): (Vec<_>, Vec<_>) =
            network.open.iter().partition(|outcome| outcome.state() == MoveState::Waiting);
        words.push(format!("documents that wait for a second person: {}; under way: {}", waiting.len(), begun.len()));
    }
    words.push(match documents {
        0 => "there is nothing to book".to_owned(),
        _ => format!("documents that --book books: {documents}; nothing was changed"),
    });
    words
}

/// The whole report for a spreadsheet.
pub fn csv(rehearsed: &Rehearsed) -> String {
    let sections = rehearsed.report.sections(true);
    let text = sections.iter().map(|section| format!("{}\r\n{}", section.title, table(section).csv()));
    text.collect::<Vec<_>>().join("\r\n")
}

/// Shows a rehearsal.
pub fn rehearsed(output: OutputFormat, rehearsed: &Rehearsed) -> Result<(), Failure> {
    let [files, findings, totals] = rehearsed.report.sections(output != OutputFormat::Table);
    if output == OutputFormat::Table {
        for section in [&files, &findings, &totals].into_iter().filter(|section| !section.rows.is_empty()) {
            say!("{}", section.title);
            print(output, &table(section), &Value::Null);
            say!("");
        }
        words(rehearsed).iter().for_each(|line| say!("{line}"));
    } else {
        let all = json!({
            "files": value(&files), "findings": value(&findings), "totals": value(&totals), "booked_rows": rehearsed.booked,
            "is_right": rehearsed.is_right(),
        });
        print(output, &table(&findings), &all);
    }
    match rehearsed.report.wrong().len() {
        0 => Ok(()),
        wrong => Err(Failure::other(format!("wrong rows: {wrong}"))),
    }
}

fn word(state: MoveState) -> &'static str {
    match state {
        MoveState::Unspecified => "",
        MoveState::Begun => "under way",
        MoveState::Waiting => "waits for a second person",
        MoveState::Done => "done",
        MoveState::Refused => "refused",
    }
}

/// Shows the outcomes of documents. Finished documents are only counted.
pub fn outcomes(output: OutputFormat, outcomes: &[MoveOutcome]) -> Result<(), Failure> {
    let mut table = Table::new(&["document", "state", "why"]);
    let mut all = Vec::new();
    for outcome in outcomes {
        let MoveOutcome { document_id, reason, message, kept, .. } = outcome;
        let state = word(outcome.state());
        all.push(
            json!({ "document_id": document_id, "state": state, "reason": reason, "message": message, "kept": kept }),
        );
        if outcome.state() != MoveState::Done {
            table.push(vec![document_id.clone(), state.to_owned(), message.clone()]);
        }
        kept.iter().for_each(|kept| table.push(vec![document_id.clone(), "stays as it is".to_owned(), kept.clone()]));
    }
    let count = |state: MoveState| outcomes.iter().filter(|outcome| outcome.state() == state).count();
    let is_told = outcomes.iter().any(|one| one.state() != MoveState::Done || !one.kept.is_empty());
    if output != OutputFormat::Table || is_told {
        print(output, &table, &json!({ "documents": all }));
    }
    let (waiting, refused, begun) = (count(MoveState::Waiting), count(MoveState::Refused), count(MoveState::Begun));
    if output == OutputFormat::Table {
        let done = count(MoveState::Done);
        say!("documents done: {done}; waiting for a second person (--approve): {waiting}; under way: {begun}");
    }
    match refused {
        0 => Ok(()),
        _ => Err(Failure::other(format!("documents refused: {refused}. Their rows are not booked"))),
    }
}

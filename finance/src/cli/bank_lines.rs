//! `bank match`: open lines of bank statements, with their candidate payments and payouts.

use serde_json::{Value, json};
use stockmesh_proto::feed::v1::BankLineResolved;
use stockmesh_proto::finance::v1 as wire;
use stockmesh_proto::finance::v1::settlement_service_client::SettlementServiceClient;
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::known_reason;
use stockmesh_service::{Cluster, ask};
use stockmesh_types::Reason;

use super::client::{Failure, gather};
use super::show::note;
use crate::money::decimal_of;

// Lines to be matched, as the command line names them.
#[derive(clap::Args, Debug)]
pub(super) struct MatchArgs {
    /// Statement; if omitted, all statements with open lines
    #[arg(default_value = "", hide_default_value = true)]
    id: String,
    /// Only of this legal entity
    #[arg(long, default_value = "")]
    entity: String,
    /// Resolve each line that has one clear candidate; you must not be the statement's author
    #[arg(long)]
    take: bool,
    /// Person; only under --insecure-dev, where no certificate names one
    #[arg(long, default_value = "", value_name = "NAME")]
    person: String,
}

/// Fate of a line.
struct Row {
    line: wire::OpenBankLine,
    /// Document that resolved the line; empty: none.
    taken: String,
}

fn value(Row { line, taken }: &Row) -> Value {
    let candidate = |one: &wire::BankLineCandidate| {
        json!({
            "document_id": one.document_id, "kind": one.kind, "party": one.party, "date": one.date,
            "amount_minor": one.amount_minor, "points": one.points, "reasons": one.reasons, "is_clear": one.is_clear,
        })
    };
    json!({
        "statement_id": line.statement_id, "line": line.line, "entity": line.entity, "bank": line.bank,
        "currency": line.currency_code, "date": line.date, "amount_minor": line.amount_minor,
        "reference": line.reference, "text": line.text, "received_by": line.received_by, "taken": taken,
        "candidates": line.candidates.iter().map(candidate).collect::<Vec<_>>(),
    })
}

fn show(output: OutputFormat, rows: &[Row]) {
    let mut table = Table::new(&["statement", "line", "date", "amount", "text", "may be", "points", "why", "taken"]);
    for Row { line, taken } in rows {
        let text = [line.reference.as_str(), line.text.as_str()].join(" ").trim().to_owned();
        let amount = decimal_of(line.amount_minor, &line.currency_code);
        let number = line.line.to_string();
        let mut cells = vec![line.statement_id.clone(), number, line.date.clone(), amount, text];
        if line.candidates.is_empty() {
            table.push([cells.clone(), vec![String::new(); 4]].concat());
        }
        for one in &line.candidates {
            let is_taken = *taken == one.document_id;
            let may_be = format!("{} {}", one.kind, one.document_id);
            let taken = if is_taken { "yes" } else { "" }.to_owned();
            table.push([cells, vec![may_be, one.points.to_string(), one.reasons.join(", "), taken]].concat());
            // The line itself stands once.
            cells = vec![String::new(); 5];
        }
    }
    print(output, &table, &rows.iter().map(value).collect());
}

/// Resolves a line with its clear candidate. Returns the document's id, or an empty string if another line has taken the document meanwhile.
async fn take(cluster: &Cluster, line: &wire::OpenBankLine, person: &str) -> Result<String, Failure> {
    let Some(best) = line.candidates.first().filter(|one| one.is_clear) else { return Ok(String::new()) };
    let resolution = BankLineResolved {
        statement_id: line.statement_id.clone(),
        line: line.line,
        document_id: best.document_id.clone(),
        account: String::new(),
        reason: format!("matched: {}", best.reasons.join(", ")).chars().take(500).collect(),
    };
    let (request_id, person) = (new_request_id(), person.to_owned());
    let request = wire::ResolveBankLineRequest { request_id, resolution: Some(resolution), person };
    match ask!(cluster, SettlementServiceClient, resolve_bank_line, request) {
        Ok(_) => Ok(best.document_id.clone()),
        Err(status) if known_reason(&status) == Some(Reason::NotThisDocument) => Ok(String::new()),
        Err(status) => Err(status.into()),
    }
}

pub(super) async fn call(cluster: &Cluster, args: MatchArgs, output: OutputFormat) -> Result<(), Failure> {
    let MatchArgs { id, entity, take: takes, person } = args;
    let request = wire::ListOpenBankLinesRequest { entity, statement_id: id, ..Default::default() };
    let (lines, _) = gather(usize::MAX, String::new(), async |page_size, page_token| {
        let asked = wire::ListOpenBankLinesRequest { page_size, page_token, ..request.clone() };
        let page = ask!(cluster, SettlementServiceClient, list_open_bank_lines, asked)?;
        Ok((page.lines, page.next_page_token))
    })
    .await?;
    let mut rows = Vec::with_capacity(lines.len());
    for line in lines {
        let taken = if takes { take(cluster, &line, &person).await? } else { String::new() };
        rows.push(Row { line, taken });
    }
    show(output, &rows);
    let clear = rows.iter().filter(|row| row.line.candidates.first().is_some_and(|one| one.is_clear)).count();
    if takes {
        let taken = rows.iter().filter(|row| !row.taken.is_empty()).count();
        note(output, &format!("resolved: {taken} of {}", rows.len()));
    } else if clear > 0 {
        note(output, &format!("with one clear document: {clear} of {}; --take resolves them", rows.len()));
    }
    Ok(())
}

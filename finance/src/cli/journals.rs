//! Commands for manual journals.

use std::path::PathBuf;

use clap::Subcommand;
use serde_json::{Value, json};
use stockmesh_proto::feed::v1::{JournalLine, JournalPrepared};
use stockmesh_proto::finance::v1 as wire;
use stockmesh_proto::finance::v1::journal_service_client::JournalServiceClient;
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::{Cluster, ask};
use stockmesh_tables::{Columns, Row, typed};
use stockmesh_types::Currency;

use super::client::{Failure, gather};
use super::desk::{Approval, Listing, Once, Reasoned};
use super::origin::Origin;
use super::parts;
use super::show::{more, note, time};
use crate::money::decimal_of;

/// Shown in the command's help.
const FILE_HELP: &str = "COLUMNS of --file, one row for each line:
  account          as `journals chart` names it
  debit, credit    major units (1200.50), one of the two
  node, channel    dimensions; may be empty, or the columns missing
Of more than 1,000 rows, those of one account, node and channel are added up.

EXAMPLE:
  account,debit,credit,node
  Expenses:Rent,1200.00,,store-1
  Liabilities:Accruals,,1200.00,";

const COLUMNS: Columns = Columns {
    needed: &["account", "debit", "credit"],
    optional: &["node", "channel"],
    numbers: &["debit", "credit"],
    dates: &[],
};

/// Manual journals
#[derive(Subcommand, Debug)]
pub(super) enum JournalsCommand {
    /// Write a journal; nothing is posted until another person approves it
    #[command(after_help = FILE_HELP)]
    Prepare {
        /// Id of the journal, unique: a repeat with the same content changes nothing
        #[arg(long, value_name = "ID")]
        id: String,
        /// Legal entity; may be left out with --reverses
        #[arg(long, default_value = "", required_unless_present = "reverses")]
        entity: String,
        /// Currency of every amount; may be left out with --reverses
        #[arg(long, default_value = "", required_unless_present = "reverses", value_name = "ISO 4217")]
        currency: String,
        /// Posting date (2026-11-30), in an open period
        #[arg(long)]
        date: String,
        /// Reason
        #[arg(long)]
        reason: String,
        /// A line: account and amount in major units, debits positive: --line Expenses:Rent=1200.00
        #[arg(long = "line", value_name = "ACCOUNT=AMOUNT", allow_hyphen_values = true)]
        lines: Vec<String>,
        /// Lines from a table (CSV or .xlsx)
        #[arg(long, value_name = "FILE", conflicts_with = "lines")]
        file: Option<PathBuf>,
        /// Reverse this posted journal in full, using its lines
        #[arg(long, default_value = "", value_name = "ID", conflicts_with_all = ["lines", "file"])]
        reverses: String,
        #[command(flatten)]
        once: Once,
    },
    /// Approve and post a journal that somebody else prepared
    Approve(Approval),
    /// Reject a journal, or withdraw your own; it keeps its number
    Reject(Reasoned),
    /// One journal, with its lines
    Show {
        /// Journal
        id: String,
    },
    /// List journals, oldest first
    List {
        /// Only of this state
        #[arg(long, value_enum)]
        state: Option<State>,
        /// Only of this legal entity
        #[arg(long, default_value = "")]
        entity: String,
        #[command(flatten)]
        listing: Listing,
    },
    /// Show the chart of accounts, and which accounts manual journals may post to
    Chart,
}

/// State of a journal
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(super) enum State {
    /// Waits for a second person
    Pending,
    /// Approved
    Posted,
    /// Rejected or withdrawn
    Rejected,
}

pub(super) async fn call(cluster: &Cluster, command: JournalsCommand, output: OutputFormat) -> Result<(), Failure> {
    match command {
        JournalsCommand::Prepare { id, entity, currency, date, reason, lines, file, reverses, once } => {
            let (lines, origin) = match file {
                Some(file) => {
                    let money = currency_of(&currency)?;
                    let (lines, origin) = Origin::read(&file, &COLUMNS, |row| line_of_row(row, money))?;
                    (parts::journal(lines), origin)
                }
                None => {
                    let lines = lines.iter().map(|line| line_of(line, &currency)).collect::<Result<Vec<_>, _>>()?;
                    (lines, Origin::default())
                }
            };
            let count = lines.len();
            let journal = JournalPrepared {
                journal_id: id,
                entity,
                currency_code: currency,
                date,
                reason,
                lines,
                reverses_journal_id: reverses,
            };
            let request = wire::PrepareJournalRequest {
                request_id: once.id(),
                journal: Some(journal),
                person: once.person.clone(),
            };
            let prepared = ask!(cluster, JournalServiceClient, prepare_journal, request)
                .map_err(|status| origin.named(count, status.into()))?;
            show_one(output, prepared.journal);
        }
        JournalsCommand::Approve(Approval { id, note, once }) => {
            let (request_id, person) = (once.id(), once.person);
            let request = wire::ApproveJournalRequest { request_id, journal_id: id, note, person };
            show_one(output, ask!(cluster, JournalServiceClient, approve_journal, request)?.journal);
        }
        JournalsCommand::Reject(Reasoned { id, reason, once }) => {
            let (request_id, person) = (once.id(), once.person);
            let request = wire::RejectJournalRequest { request_id, journal_id: id, reason, person };
            show_one(output, ask!(cluster, JournalServiceClient, reject_journal, request)?.journal);
        }
        JournalsCommand::Show { id } => {
            let request = wire::GetJournalRequest { journal_id: id };
            show_one(output, ask!(cluster, JournalServiceClient, get_journal, request)?.journal);
        }
        JournalsCommand::List { state, entity, listing } => {
            let state = state.map_or(wire::JournalState::Unspecified, |state| match state {
                State::Pending => wire::JournalState::Pending,
                State::Posted => wire::JournalState::Posted,
                State::Rejected => wire::JournalState::Rejected,
            });
            let request = wire::ListJournalsRequest { state: state.into(), entity, ..Default::default() };
            let (rows, next) = gather(listing.limit, listing.page_token, async |page_size, page_token| {
                let asked = wire::ListJournalsRequest { page_size, page_token, ..request.clone() };
                let page = ask!(cluster, JournalServiceClient, list_journals, asked)?;
                Ok((page.journals, page.next_page_token))
            })
            .await?;
            show_list(output, &rows, &next);
        }
        JournalsCommand::Chart => {
            let request = wire::ListChartRequest {};
            show_chart(output, &ask!(cluster, JournalServiceClient, list_chart, request)?.accounts);
        }
    }
    Ok(())
}

fn currency_of(code: &str) -> Result<Currency, Failure> {
    Currency::entered(code).map_err(|reject| Failure::Usage(format!("--currency: {}", reject.message)))
}

/// `Expenses:Rent=1200.00`
fn line_of(text: &str, currency: &str) -> Result<JournalLine, Failure> {
    let wrong = || Failure::Usage(format!("--line {text:?} is not of the form ACCOUNT=AMOUNT"));
    let (account, amount) = text.rsplit_once('=').ok_or_else(wrong)?;
    let amount_minor =
        typed::amount(amount, currency_of(currency)?).map_err(|error| Failure::Usage(format!("--line: {error}")))?;
    Ok(JournalLine { account: account.trim().to_owned(), amount_minor, ..JournalLine::default() })
}

fn line_of_row(row: &Row<'_>, currency: Currency) -> JournalLine {
    // Programs write 0.00 on the other side.
    let side = |column| row.amount(column, currency).filter(|minor| *minor != 0);
    let amount_minor = match (side("debit"), side("credit")) {
        (Some(debit), None) => debit,
        (None, Some(credit)) => -credit,
        (None, None) if row.has("debit") != row.has("credit") => 0,
        _ => {
            row.wrong("", "give either debit or credit");
            0
        }
    };
    JournalLine {
        account: row.must("account", row.code("account")),
        amount_minor,
        node: row.node("node").unwrap_or_default(),
        channel: row.text("channel"),
    }
}

fn state_word(journal: &wire::ManualJournal) -> &'static str {
    match journal.state() {
        wire::JournalState::Pending => "pending",
        wire::JournalState::Posted => "posted",
        wire::JournalState::Rejected => "rejected",
        wire::JournalState::Unspecified => "unknown",
    }
}

fn journal_json(journal: &wire::ManualJournal) -> Value {
    let document = journal.journal.clone().unwrap_or_default();
    let lines: Vec<Value> = document
        .lines
        .iter()
        .map(|line| {
            json!({
                "account": line.account, "amount_minor": line.amount_minor, "node": line.node, "channel": line.channel,
            })
        })
        .collect();
    json!({
        "journal_id": document.journal_id, "number": journal.number, "entity": document.entity,
        "currency": document.currency_code, "date": document.date, "reason": document.reason, "lines": lines,
        "reverses": document.reverses_journal_id, "reversed_by": journal.reversed_by_journal_id,
        "state": state_word(journal), "prepared_by": journal.prepared_by,
        "prepared_time_ms": journal.prepared_time_ms, "decided_by": journal.decided_by,
        "decided_time_ms": journal.decided_time_ms, "decision_note": journal.decision_note,
        "entry_number": journal.entry_number,
    })
}

fn show_one(output: OutputFormat, journal: Option<wire::ManualJournal>) {
    let journal = journal.unwrap_or_default();
    let document = journal.journal.clone().unwrap_or_default();
    let mut table = Table::new(&["account", "debit", "credit", "currency", "node", "channel"]);
    for line in &document.lines {
        let amount = decimal_of(line.amount_minor.abs(), &document.currency_code);
        let (debit, credit) = if line.amount_minor > 0 { (amount, String::new()) } else { (String::new(), amount) };
        table.push(vec![
            line.account.clone(),
            debit,
            credit,
            document.currency_code.clone(),
            line.node.clone(),
            line.channel.clone(),
        ]);
    }
    print(output, &table, &journal_json(&journal));
    note(
        output,
        &format!(
            "journal {} of {}, number {}, for {}: {}",
            document.journal_id,
            document.entity,
            journal.number,
            document.date,
            state_word(&journal)
        ),
    );
    note(
        output,
        &format!("prepared by {} at {}: {}", journal.prepared_by, time(journal.prepared_time_ms), document.reason),
    );
    if !journal.decided_by.is_empty() {
        let (at, said) = (time(journal.decided_time_ms), &journal.decision_note);
        note(output, &format!("{} by {} at {at}{}{said}", state_word(&journal), journal.decided_by, colon(said)));
    }
    if journal.entry_number > 0 {
        note(output, &format!("entry {} of the ledger", journal.entry_number));
    }
}

fn colon(text: &str) -> &'static str {
    if text.is_empty() { "" } else { ": " }
}

fn show_list(output: OutputFormat, journals: &[wire::ManualJournal], next: &str) {
    let columns = ["journal", "entity", "number", "date", "state", "prepared by", "decided by", "entry", "reason"];
    let mut table = Table::new(&columns);
    for journal in journals {
        let document = journal.journal.clone().unwrap_or_default();
        let entry = if journal.entry_number == 0 { String::new() } else { journal.entry_number.to_string() };
        table.push(vec![
            document.journal_id,
            document.entity,
            journal.number.to_string(),
            document.date,
            state_word(journal).to_owned(),
            journal.prepared_by.clone(),
            journal.decided_by.clone(),
            entry,
            document.reason,
        ]);
    }
    let rows: Vec<Value> = journals.iter().map(journal_json).collect();
    print(output, &table, &json!({ "journals": rows, "next_page_token": next }));
    more(output, next);
}

fn show_chart(output: OutputFormat, accounts: &[wire::ChartAccount]) {
    let mut table = Table::new(&["account", "last part", "manual journals", "section of the statements"]);
    let mut rows = Vec::new();
    for wire::ChartAccount { name, kept_by, manual, section } in accounts {
        let by_hand = if *manual { "yes" } else { "no" };
        table.push(vec![name.clone(), kept_by.clone(), by_hand.to_owned(), section.clone()]);
        rows.push(json!({ "account": name, "kept_by": kept_by, "manual": manual, "section": section }));
    }
    print(output, &table, &json!({ "accounts": rows }));
}

#[cfg(test)]
mod tests {
    use stockmesh_tables::again::hold;

    use super::*;

    fn lines(file: Vec<u8>) -> Result<Vec<JournalLine>, String> {
        let gbp = Currency::new("GBP").unwrap();
        let table = COLUMNS.read(file).map_err(|faults| faults.to_string())?;
        table.rows(|row| line_of_row(row, gbp)).map_err(|faults| faults.to_string())
    }

    #[test]
    fn a_journal_is_the_same_however_it_was_saved() {
        let sample = "account,debit,credit,node\nExpenses:Rent,1200.00,,store-1\nLiabilities:Accruals,,1200.00,\n";
        let minor: Vec<i64> = lines(sample.into()).unwrap().iter().map(|line| line.amount_minor).collect();
        assert_eq!(minor, [120_000, -120_000]);
        assert!(hold(sample, &COLUMNS, lines) > 100);
        // German for 1,200, and not 1.20.
        let german = include_bytes!("../../../lib/tables/samples/journal-german-1.200-posted-as-1.20.csv");
        assert_eq!(lines(german.to_vec()).unwrap()[0].amount_minor, 120_000);
    }

    #[test]
    fn a_line_has_one_side() {
        for (row, wrong) in [
            ("A,1,1", Some("line 2: give either debit or credit")),
            ("A,,", Some("line 2: give either debit or credit")),
            ("A,1.200,", Some("line 2, debit: \"1.200\" can mean 1200 or 1.2: write it as one of them")),
            ("A,5,0.00", None),
        ] {
            let read = lines(format!("account,debit,credit\n{row}\n").into());
            assert_eq!(read.err().as_deref(), wrong, "{row}");
        }
    }
}

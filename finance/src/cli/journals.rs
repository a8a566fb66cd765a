//! `journals prepare`: a manual journal from flags or from a table.

use std::path::PathBuf;

use clap::Subcommand;
use stockmesh_proto::feed::v1::{JournalLine, JournalPrepared};
use stockmesh_proto::finance::v1 as wire;
use stockmesh_proto::finance::v1::journal_service_client::JournalServiceClient;
use stockmesh_service::output::OutputFormat;
use stockmesh_service::{Cluster, ask};
use stockmesh_tables::{Columns, Row, typed};
use stockmesh_types::Currency;

use super::VERBS;
use super::client::Failure;
use super::client::Once;
use super::origin::Origin;
use super::parts;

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
            VERBS.show("journal", &prepared.journal.unwrap_or_default(), output)?;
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

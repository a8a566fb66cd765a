//! Commands for settlements: providers' payouts and bank statements.

use std::path::PathBuf;

use clap::Subcommand;
use stockmesh_imports::{Books, booked_parts};
use stockmesh_proto::feed::v1::{
    BankLine, BankStatementReceived, PayoutLine, PayoutLineKind, PayoutReceived, PayoutWithdrawn,
};
use stockmesh_proto::finance::v1 as wire;
use stockmesh_proto::finance::v1::settlement_service_client::SettlementServiceClient;
use stockmesh_service::files::FileError;
use stockmesh_service::output::OutputFormat;
use stockmesh_service::{Cluster, ask, files};
use stockmesh_tables::{Columns, Row, typed};
use stockmesh_types::{BusinessDate, Currency};

use super::VERBS;
use super::client::Failure;
use super::client::Once;
use super::origin::Origin;
use super::parts;
use super::show::note;

const PAYOUT_HELP: &str = "COLUMNS of --file, one row for each line:
  kind      sale, refund, fee, chargeback, chargeback-reversed, reserve-held, reserve-released, other
  order     the order of a sale, refund or dispute
  amount    before fees, major units: what the provider takes is negative
  fee       fee taken of it, major units
  reference the provider's reference of the payment, as the desk has it (Stripe: pi_...); for other, what the line is
More than 2,000 rows are taken in as payouts ID-1, ID-2 …, ID. Only the last one reaches the bank: until then the reserve holds the money.

EXAMPLE:
  kind,order,amount,fee
  sale,O-1001,24.00,0.54
  refund,O-0990,-12.00,
  reserve-held,,-5.00,";

const PAYOUT_COLUMNS: Columns = Columns {
    needed: &["kind", "amount"],
    optional: &["order", "fee", "reference"],
    numbers: &["amount", "fee"],
    dates: &[],
};

const BANK_HELP: &str = "COLUMNS of --file, one row for each line:
  date        day of booking (2026-01-31); of 03/12/2026, the days of the statement tell the month
  amount      major units: what went out is negative
  reference   id of the payment or payout that it is, where the bank says it
  text        what else the bank says
More than 2,000 rows are taken in as statements ID-1, ID-2 …, ID, each of whole days.

EXAMPLE:
  date,amount,reference,text
  2026-01-12,23.46,PO-77,STRIPE PAYOUT
  2026-01-31,-9.90,,ACCOUNT FEE";

const BANK_COLUMNS: Columns =
    Columns { needed: &["date", "amount"], optional: &["reference", "text"], numbers: &["amount"], dates: &["date"] };

// A payout, as the command line gives it.
#[derive(clap::Args, Debug)]
pub(super) struct PayoutArgs {
    /// The provider's unique id for it: a repeat with the same content changes nothing
    #[arg(long, value_name = "ID")]
    id: String,
    /// Provider, as the last part of its accounts: Stripe
    #[arg(long)]
    provider: String,
    /// Legal entity that is paid
    #[arg(long)]
    entity: String,
    /// Currency of every amount
    #[arg(long, value_name = "ISO 4217")]
    currency: String,
    /// Day on which it is posted (2026-01-31)
    #[arg(long)]
    date: String,
    /// Last part of the bank's account: Main stands for Assets:Bank:Main
    #[arg(long, default_value = "Main")]
    bank: String,
    /// Lines, as a table (CSV or .xlsx)
    #[arg(long, value_name = "FILE")]
    file: PathBuf,
    /// Amount that reaches the bank: the sum of amounts less fees
    #[arg(long)]
    total: String,
    /// Change nothing: show the differences
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    once: Once,
}

/// Payouts of payment providers and marketplaces
#[derive(Subcommand, Debug)]
pub(super) enum PayoutsCommand {
    /// Enter a payout: its lines clear the orders that they name; differences raise exceptions with their amount
    #[command(after_help = PAYOUT_HELP)]
    Receive(Box<PayoutArgs>),
    /// Reverse a payout that was entered wrongly or in part, and free its id; you must not be the payout's author
    Withdraw {
        /// Payout
        id: String,
        /// Reason, which the reversing entry states
        #[arg(long)]
        reason: String,
        #[command(flatten)]
        once: Once,
    },
}

// A bank statement, as the command line gives it.
#[derive(clap::Args, Debug)]
pub(super) struct StatementArgs {
    /// The office's unique id for it: a repeat with the same content changes nothing
    #[arg(long, value_name = "ID")]
    id: String,
    /// Last part of the bank's account: Main stands for Assets:Bank:Main
    #[arg(long, default_value = "Main")]
    bank: String,
    /// Legal entity that owns the account
    #[arg(long)]
    entity: String,
    /// Currency of every amount
    #[arg(long, value_name = "ISO 4217")]
    currency: String,
    /// First day, after the previous statement's last day
    #[arg(long, value_name = "DATE")]
    from: String,
    /// Last day
    #[arg(long, value_name = "DATE")]
    to: String,
    /// Opening balance: the previous statement's closing balance
    #[arg(long, allow_hyphen_values = true)]
    opening: String,
    /// Closing balance
    #[arg(long, allow_hyphen_values = true)]
    closing: String,
    /// Lines, as a table (CSV or .xlsx)
    #[arg(long, value_name = "FILE")]
    file: PathBuf,
    #[command(flatten)]
    once: Once,
}

/// Bank statements
#[derive(Subcommand, Debug)]
pub(super) enum BankCommand {
    /// Enter a statement: lines that name a payment or payout are matched; other lines raise exceptions with their amount
    #[command(after_help = BANK_HELP)]
    Receive(Box<StatementArgs>),
    /// Rank the candidate payments and payouts for open lines, with reasons; or resolve the lines with a clear match
    Match(super::bank_lines::MatchArgs),
}

fn currency_of(code: &str) -> Result<Currency, Failure> {
    Currency::entered(code).map_err(|reject| Failure::Usage(format!("--currency: {}", reject.message)))
}

fn amount_of(text: &str, currency: Currency, flag: &str) -> Result<i64, Failure> {
    typed::amount(text, currency).map_err(|error| Failure::Usage(format!("{flag}: {error}")))
}

fn day_of(text: &str, flag: &str) -> Result<BusinessDate, Failure> {
    typed::day(text).map_err(|error| Failure::Usage(format!("{flag}: {error}")))
}

const KINDS: [(&str, PayoutLineKind); 8] = [
    ("sale", PayoutLineKind::Sale),
    ("refund", PayoutLineKind::Refund),
    ("fee", PayoutLineKind::Fee),
    ("chargeback", PayoutLineKind::Chargeback),
    ("chargeback-reversed", PayoutLineKind::ChargebackReversed),
    ("reserve-held", PayoutLineKind::ReserveHeld),
    ("reserve-released", PayoutLineKind::ReserveReleased),
    ("other", PayoutLineKind::Other),
];

fn payout_line(row: &Row<'_>, currency: Currency) -> PayoutLine {
    PayoutLine {
        kind: row.must("kind", row.word("kind", &KINDS)).into(),
        order_id: row.code("order").unwrap_or_default(),
        amount_minor: row.must("amount", row.amount("amount", currency)),
        fee_minor: row.amount("fee", currency).unwrap_or_default(),
        reference: row.code("reference").unwrap_or_default(),
    }
}

fn bank_line(row: &Row<'_>, currency: Currency) -> BankLine {
    BankLine {
        date: row.must("date", row.day("date").map(|day| day.to_string())),
        amount_minor: row.must("amount", row.amount("amount", currency)),
        reference: row.code("reference").unwrap_or_default(),
        text: row.text("text"),
    }
}

/// Shows a payout, or its parts in the view `of_parts`.
fn show_payouts(payouts: Vec<wire::Payout>, of_parts: &str, output: OutputFormat) -> Result<(), Failure> {
    match payouts.as_slice() {
        [whole] => VERBS.show("payout", whole, output),
        _ => VERBS.show(of_parts, &wire::ListPayoutsResponse { payouts, ..Default::default() }, output),
    }
}

pub(super) async fn payouts(cluster: &Cluster, command: PayoutsCommand, output: OutputFormat) -> Result<(), Failure> {
    match command {
        PayoutsCommand::Receive(args) => {
            let PayoutArgs { id, provider, entity, currency, date, bank, file, total, dry_run, once } = *args;
            let money = currency_of(&currency)?;
            let (lines, origin) = Origin::read(&file, &PAYOUT_COLUMNS, |row| payout_line(row, money))?;
            let payout = PayoutReceived {
                payout_id: id,
                provider,
                entity,
                currency_code: currency,
                date,
                bank,
                lines,
                total_minor: amount_of(&total, money, "--total")?,
            };
            let all = parts::payouts(payout).map_err(Failure::Usage)?;
            let received = parts::in_turn(all, &once, async |request_id, payout| {
                let (person, count) = (once.person.clone(), payout.lines.len());
                let request = wire::ReceivePayoutRequest { request_id, payout: Some(payout), person, dry_run };
                let received = ask!(cluster, SettlementServiceClient, receive_payout, request)
                    .map_err(|status| origin.named(count, status.into()))?;
                Ok(received.payout.unwrap_or_default())
            });
            show_payouts(received.await?, "payout parts", output)?;
            if dry_run {
                note(output, "nothing was changed: leave --dry-run out to take it in");
            }
        }
        PayoutsCommand::Withdraw { id, reason, once } => {
            let mut ids = booked_parts(&Books::new(cluster.clone(), once.person.clone()), &id).await?;
            ids.push(id);
            let withdrawn = parts::in_turn(ids, &once, async |request_id, payout_id| {
                let withdrawal = Some(PayoutWithdrawn { payout_id, reason: reason.clone() });
                let request = wire::WithdrawPayoutRequest { request_id, withdrawal, person: once.person.clone() };
                Ok(ask!(cluster, SettlementServiceClient, withdraw_payout, request)?.payout.unwrap_or_default())
            });
            show_payouts(withdrawn.await?, "payouts", output)?;
        }
    }
    Ok(())
}

pub(super) async fn bank(cluster: &Cluster, command: BankCommand, output: OutputFormat) -> Result<(), Failure> {
    match command {
        BankCommand::Receive(args) => {
            let StatementArgs { id, bank, entity, currency, from, to, opening, closing, file, once } = *args;
            let money = currency_of(&currency)?;
            let (first, last) = (day_of(&from, "--from")?, day_of(&to, "--to")?);
            let table = files::table(&file, &BANK_COLUMNS)?.within(first..=last);
            let rows = table.rows(|row| (row.line(), bank_line(row, money)));
            let (lines, origin) = Origin::of(&file, rows.map_err(|faults| FileError::wrong(&file, faults))?);
            let statement = BankStatementReceived {
                statement_id: id,
                bank,
                entity,
                currency_code: currency,
                from_date: first.to_string(),
                to_date: last.to_string(),
                opening_minor: amount_of(&opening, money, "--opening")?,
                closing_minor: amount_of(&closing, money, "--closing")?,
                lines,
                ..Default::default()
            };
            let all = parts::statements(statement).map_err(Failure::Usage)?;
            let received = parts::in_turn(all, &once, async |request_id, statement| {
                let (person, count) = (once.person.clone(), statement.lines.len());
                let request = wire::ReceiveBankStatementRequest {
                    request_id,
                    statement: Some(statement),
                    person,
                    dry_run: false,
                };
                let received = ask!(cluster, SettlementServiceClient, receive_bank_statement, request)
                    .map_err(|status| origin.named(count, status.into()))?;
                Ok(received.statement.unwrap_or_default())
            });
            match received.await?.as_slice() {
                [whole] => VERBS.show("statement", whole, output)?,
                parts => {
                    let parts = wire::ListBankStatementsResponse { statements: parts.to_vec(), ..Default::default() };
                    VERBS.show("statements", &parts, output)?;
                }
            }
        }
        BankCommand::Match(args) => super::bank_lines::call(cluster, args, output).await?,
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use stockmesh_tables::again::hold;

    use super::*;

    fn gbp() -> Currency {
        Currency::new("GBP").unwrap()
    }

    fn payout(file: Vec<u8>) -> Result<Vec<PayoutLine>, String> {
        let table = PAYOUT_COLUMNS.read(file).map_err(|faults| faults.to_string())?;
        table.rows(|row| payout_line(row, gbp())).map_err(|faults| faults.to_string())
    }

    fn statement(file: Vec<u8>) -> Result<Vec<BankLine>, String> {
        let table = BANK_COLUMNS.read(file).map_err(|faults| faults.to_string())?;
        let day = |text| typed::day(text).unwrap();
        let table = table.within(day("2026-12-01")..=day("2026-12-31"));
        table.rows(|row| bank_line(row, gbp())).map_err(|faults| faults.to_string())
    }

    #[test]
    fn payouts_and_statements_are_the_same_however_they_were_saved() {
        let sample = "kind,order,amount,fee\nsale,O-1001,1224.00,0.54\nrefund,O-0990,-12.00,\nreserve-held,,-5.00,\n";
        let read = payout(sample.into()).unwrap();
        assert_eq!(
            (read[0].amount_minor, read[0].fee_minor, read[2].kind()),
            (122_400, 54, PayoutLineKind::ReserveHeld)
        );
        assert!(hold(sample, &PAYOUT_COLUMNS, payout) > 100);
        let sample =
            "date,amount,reference,text\n2026-12-02,1223.46,PO-77,STRIPE PAYOUT\n2026-12-11,-9.90,,ACCOUNT FEE\n";
        assert!(hold(sample, &BANK_COLUMNS, statement) > 100);
    }

    #[test]
    fn files_of_banks_are_read_as_they_are_saved() {
        for (name, file, dates) in [
            (
                "a blank line",
                &include_bytes!("../../../lib/tables/samples/bank-blank-line.csv")[..],
                &["2026-12-02"][..],
            ),
            (
                "a separator at the end",
                &include_bytes!("../../../lib/tables/samples/bank-trailing-separator.csv")[..],
                &["2026-12-02"],
            ),
            (
                "days before months",
                &include_bytes!("../../../lib/tables/samples/bank-dates.csv")[..],
                &["2026-12-02", "2026-12-03", "2026-12-04"],
            ),
            (
                "a workbook",
                &include_bytes!("../../../lib/tables/samples/bank.xlsx")[..],
                &["2026-12-02", "2026-12-11", "2026-12-15"],
            ),
        ] {
            let lines = statement(file.to_vec()).unwrap();
            assert_eq!(lines.iter().map(|line| line.date.as_str()).collect::<Vec<_>>(), dates, "{name}");
        }
    }
}

//! Commands for vouchers. Vouchers record business that no node or coordinator reports: tills, customers, authorities, gift cards and estimates.

use std::path::PathBuf;

use clap::Subcommand;
use stockmesh_finance_core::vouchers::VoucherKind;
use stockmesh_proto::feed::v1::{VoucherLine, VoucherRecorded, VoucherTender};
use stockmesh_proto::finance::v1 as wire;
use stockmesh_proto::finance::v1::voucher_service_client::VoucherServiceClient;
use stockmesh_service::output::OutputFormat;
use stockmesh_service::{Cluster, ask};
use stockmesh_tables::{Columns, Row, typed};
use stockmesh_types::{Currency, jurisdiction};

use super::VERBS;
use super::client::Failure;
use super::client::Once;
use super::origin::Origin;
use super::parts;

const HELP: &str = "A LINE is KIND=AMOUNT, and what the kind names behind commas; --file has a column for each:
  second, order, node, channel, customer, program, points, tender, jurisdiction, tax-percent, tax, charge, due
`vouchers kinds` lists the kinds with what they name and where they are posted. Amounts are major units, tax included.
tender: psp, cash, card, receivable, refund, opening
More than 1,000 lines are recorded as vouchers ID-1, ID-2 …, ID, unless they go through a bank.
Put the orders of an exchange right behind its refunds: they stay in one voucher.

EXAMPLES:
  vouchers record --id Z-0112-ST1 --entity retail-uk --currency GBP --date 2026-01-12 --bank Main --reason 'Z report' \\
    --line till-short=0.10,node=st-1 --line cash-banked=311.90,node=st-1
  vouchers record --id PAY-77 --entity retail-uk --currency GBP --date 2026-01-12 --bank Main --reason 'bank transfer' \\
    --line customer-paid=1200.00,order=O-1001

  kind,amount,program,tender,order
  gift-card-sold,50.00,Main,psp,GC-1001
  gift-card-redeemed,12.50,Main,psp,O-1002";

const COLUMNS: Columns = Columns {
    needed: &["kind"],
    optional: &[
        "amount",
        "second",
        "order",
        "node",
        "channel",
        "customer",
        "program",
        "points",
        "tender",
        "jurisdiction",
        "tax-percent",
        "tax",
        "charge",
        "due",
    ],
    numbers: &["amount", "second", "points", "tax-percent", "tax", "charge"],
    dates: &["due"],
};

// A voucher, as the command line gives it.
#[derive(clap::Args, Debug)]
pub(super) struct VoucherArgs {
    /// The office's unique id for it: a repeat with the same content changes nothing
    #[arg(long, value_name = "ID")]
    id: String,
    /// Legal entity
    #[arg(long)]
    entity: String,
    /// Currency of every amount
    #[arg(long, value_name = "ISO 4217")]
    currency: String,
    /// Day on which it is posted (2026-01-31)
    #[arg(long)]
    date: String,
    /// Last part of the bank's account, if lines go through a bank: Main stands for Assets:Bank:Main
    #[arg(long, default_value = "")]
    bank: String,
    /// Reason
    #[arg(long)]
    reason: String,
    /// A line; may be given many times
    #[arg(long = "line", value_name = "LINE", required_unless_present = "file")]
    lines: Vec<String>,
    /// More lines, as a table (CSV or .xlsx)
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
    #[command(flatten)]
    once: Once,
}

/// Vouchers
#[derive(Subcommand, Debug)]
pub(super) enum VouchersCommand {
    /// Submit a voucher: records of events are posted at once, and judgements wait for a second person
    #[command(after_help = HELP)]
    Record(Box<VoucherArgs>),
    /// List the kinds of line, each with its fields, the number of people needed, and its accounts
    Kinds,
}

const TENDERS: [(&str, VoucherTender); 6] = [
    ("psp", VoucherTender::Psp),
    ("cash", VoucherTender::Cash),
    ("card", VoucherTender::Card),
    ("receivable", VoucherTender::Receivable),
    ("refund", VoucherTender::Refund),
    ("opening", VoucherTender::Opening),
];

fn kind_of(text: &str) -> Result<i32, String> {
    let kind = VoucherKind::from_code(&text.to_lowercase().replace([' ', '_'], "-"));
    kind.map(|kind| kind.to_wire().into())
        .ok_or_else(|| format!("{text:?} is no kind of line: `vouchers kinds` lists them"))
}

/// `till-short=0.10,node=st-1`
fn line_of(text: &str, currency: Currency) -> Result<VoucherLine, String> {
    let wrong = || format!("--line {text:?} is not of the form KIND=AMOUNT,NAME=VALUE: see --help");
    let minor = |text: &str| if text.is_empty() { Ok(0) } else { typed::amount(text, currency) };
    let mut parts = text.split(',');
    let (kind, amount) = parts.next().and_then(|first| first.split_once('=')).ok_or_else(wrong)?;
    let mut line =
        VoucherLine { kind: kind_of(kind.trim())?, amount_minor: minor(amount.trim())?, ..VoucherLine::default() };
    for part in parts {
        let (name, value) = part.split_once('=').ok_or_else(wrong)?;
        let value = value.trim();
        match name.trim() {
            "second" => line.second_minor = minor(value)?,
            "order" => line.order_id = value.to_owned(),
            "node" => line.node = value.to_owned(),
            "channel" => line.channel = value.to_owned(),
            "customer" => line.customer = value.to_owned(),
            "program" => line.program = value.to_owned(),
            "points" => line.points = value.parse().map_err(|_| format!("{value:?} is no number of points"))?,
            "tender" => line.tender = typed::word(value, &TENDERS)?.into(),
            "jurisdiction" => line.jurisdiction = jurisdiction(value),
            "tax-percent" => line.tax_rate_ppm = typed::percent(value)?,
            "tax" => line.tax_minor = minor(value)?,
            "due" => line.due_date = typed::day(value)?.to_string(),
            "charge" => line.charge = value.parse().map_err(|_| format!("{value:?} is no number of a charge"))?,
            _ => return Err(wrong()),
        }
    }
    Ok(line)
}

fn line_of_row(row: &Row<'_>, currency: Currency) -> VoucherLine {
    let minor = |column| row.amount(column, currency).unwrap_or_default();
    let kind = row.must("kind", row.code("kind"));
    VoucherLine {
        kind: if kind.is_empty() {
            0
        } else {
            kind_of(&kind).unwrap_or_else(|why| {
                row.wrong("kind", why);
                0
            })
        },
        amount_minor: minor("amount"),
        second_minor: minor("second"),
        order_id: row.code("order").unwrap_or_default(),
        node: row.node("node").unwrap_or_default(),
        channel: row.text("channel"),
        customer: row.text("customer"),
        program: row.text("program"),
        points: row.whole("points").unwrap_or_default(),
        tender: row.word("tender", &TENDERS).unwrap_or_default().into(),
        jurisdiction: jurisdiction(&row.text("jurisdiction")),
        tax_rate_ppm: row.percent("tax-percent").unwrap_or_default(),
        tax_minor: minor("tax"),
        due_date: row.day("due").map(|day| day.to_string()).unwrap_or_default(),
        charge: row.count("charge").unwrap_or_default(),
    }
}

pub(super) async fn call(cluster: &Cluster, command: VouchersCommand, output: OutputFormat) -> Result<(), Failure> {
    match command {
        VouchersCommand::Record(args) => {
            let VoucherArgs { id, entity, currency, date, bank, reason, lines, file, once } = *args;
            let money = Currency::entered(&currency)
                .map_err(|reject| Failure::Usage(format!("--currency: {}", reject.message)))?;
            let typed = lines.iter().map(|text| line_of(text, money));
            let mut lines = typed.collect::<Result<Vec<_>, _>>().map_err(Failure::Usage)?;
            let mut origin = Origin::default();
            if let Some(path) = file {
                let (rows, of_file) = Origin::read(&path, &COLUMNS, |row| line_of_row(row, money))?;
                origin = of_file.behind(lines.len());
                lines.extend(rows);
            }
            let voucher =
                VoucherRecorded { voucher_id: id, entity, currency_code: currency, date, bank, reason, lines };
            let all = parts::vouchers(voucher).map_err(Failure::Usage)?;
            let recorded = parts::in_turn(all, &once, async |request_id, voucher| {
                let (person, count) = (once.person.clone(), voucher.lines.len());
                let request = wire::RecordVoucherRequest { request_id, voucher: Some(voucher), person };
                let recorded = ask!(cluster, VoucherServiceClient, record_voucher, request)
                    .map_err(|status| origin.named(count, status.into()))?;
                Ok(recorded.voucher.unwrap_or_default())
            });
            match recorded.await?.as_slice() {
                [whole] => VERBS.show("voucher", whole, output)?,
                parts => VERBS.show(
                    "vouchers",
                    &wire::ListVouchersResponse { vouchers: parts.to_vec(), ..Default::default() },
                    output,
                )?,
            }
        }
        VouchersCommand::Kinds => super::voucher_kinds::kinds(output),
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::feed::v1::VoucherLineKind;

    use super::*;

    #[test]
    fn lines_are_read_as_people_write_them() {
        let gbp = Currency::new("GBP").unwrap();
        let read = |text: &str| line_of(text, gbp);
        let line = read("price-adjusted=2.40,order=O1,channel=web,jurisdiction=GB,tax-percent=20,tax=0.40").unwrap();
        assert_eq!((line.kind(), line.amount_minor, line.tax_rate_ppm), (VoucherLineKind::PriceAdjusted, 240, 200_000));
        assert_eq!((line.order_id.as_str(), line.tax_minor), ("O1", 40));
        assert_eq!(read("points-expired=,program=Club,points=12,channel=web").map(|line| line.points), Ok(12));
        for wrong in ["till-over", "till-over=1,node", "till-over=1,till=3", "till=1", "till-over=1.005", "till-over=x"]
        {
            assert!(read(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn vouchers_are_the_same_however_they_were_saved() {
        let read = |file| {
            let gbp = Currency::new("GBP").unwrap();
            let table = COLUMNS.read(file).map_err(|faults| faults.to_string())?;
            table.rows(|row| line_of_row(row, gbp)).map_err(|faults| faults.to_string())
        };
        let sample = "kind,amount,program,tender,order,jurisdiction,tax-percent,tax\n\
                      gift-card-sold,1250.00,Main,psp,GC-1001,,,\nprice-adjusted,2.40,,,O-1,GB,17.5,0.36\n";
        let lines: Vec<VoucherLine> = read(sample.into()).unwrap();
        assert_eq!((lines[0].amount_minor, lines[1].tax_rate_ppm, lines[1].tax_minor), (125_000, 175_000, 36));
        assert!(stockmesh_tables::again::hold(sample, &COLUMNS, read) > 100);
    }
}

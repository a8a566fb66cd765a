//! `invoices receive` and `payments prepare`.

use std::path::PathBuf;

use clap::Subcommand;
use stockmesh_proto::common::v1::{Grade, StockKey};
use stockmesh_proto::feed::v1::{
    LandedCost, LandedCostBasis, LandedReceipt, LandedWeight, SupplierInvoiceLine, SupplierInvoiceReceived,
    SupplierInvoiceTax, SupplierPaymentLine, SupplierPaymentPrepared,
};
use stockmesh_proto::finance::v1 as wire;
use stockmesh_proto::finance::v1::payable_service_client::PayableServiceClient;
use stockmesh_service::output::OutputFormat;
use stockmesh_service::{Cluster, ask};
use stockmesh_tables::{Columns, Row, typed};
use stockmesh_types::money::tax_of;
use stockmesh_types::{Currency, jurisdiction};

use super::VERBS;
use super::client::Failure;
use super::client::Once;
use super::origin::Origin;
use super::parts;

const FILE_HELP: &str = "COLUMNS of --file, one row for each line:
  purchase_order, order_line, item, units   goods; order_line 0 where receipts named none
  owner                                     with an item: the consignor, whose bill is matched with what was sold of it
  account                                   an expense instead, as `journals chart` names it
  landed, receipts                          a landed cost instead (freight, duty), spread by value, quantity or weight over
                                            receipts: dc-1/R-17 dc-1/R-18. On a credit note: a lower price of what they brought.
                                            For refurbishing: what finished it, by the id of `refund disposition`
  replaces                                  with a landed cost: which expected costs it takes the place of, as accounting.landed_costs
                                            names them [default: all that the receipts still have]; net 0: none will be billed
  claim                                     yes, on a credit note: for goods that were sent back to the supplier
  net                                       amount without tax, major units

EXAMPLE:
  purchase_order,order_line,item,units,account,net
  PO-17,1,MUG-1,480,,960.00
  ,,,,Expenses:Freight,40.00";

const COLUMNS: Columns = Columns {
    needed: &["net"],
    optional: &[
        "carriage",
        "deposit",
        "purchase_order",
        "order_line",
        "item",
        "owner",
        "units",
        "account",
        "landed",
        "receipts",
        "replaces",
        "claim",
    ],
    numbers: &["net", "units", "order_line"],
    dates: &[],
};

// A supplier's invoice, as the command line gives it.
#[derive(clap::Args, Debug)]
pub(super) struct InvoiceArgs {
    /// The office's unique id for it: a repeat with the same content changes nothing
    #[arg(long, value_name = "ID")]
    id: String,
    /// Supplier
    #[arg(long)]
    supplier: String,
    /// The supplier's invoice number
    #[arg(long)]
    number: String,
    /// Legal entity that owes
    #[arg(long)]
    entity: String,
    /// Currency of every amount
    #[arg(long, value_name = "ISO 4217")]
    currency: String,
    /// The supplier's date (2026-11-30)
    #[arg(long)]
    date: String,
    /// To be paid by this day
    #[arg(long)]
    due: String,
    /// Day on which it is posted [default: today, UTC]
    #[arg(long, default_value = "")]
    posting_date: String,
    /// Lines, as a table (CSV or .xlsx)
    #[arg(long, value_name = "FILE")]
    file: PathBuf,
    /// A tax: jurisdiction, rate in percent and taxable amount: --tax GB=20@1000.00; append =AMOUNT if the supplier rounded differently, or ! if the
    /// tax can't be recovered
    #[arg(long = "tax", value_name = "JURISDICTION=PERCENT@NET[=TAX][!]")]
    taxes: Vec<String>,
    /// Weight of an item's unit, to spread landed costs by weight: --weight MUG-1=350
    #[arg(long = "weight", value_name = "ITEM=GRAMS")]
    weights: Vec<String>,
    /// A credit note: all amounts are in your favour. `payments prepare` deducts it from invoices
    #[arg(long)]
    credit_note: bool,
    /// Invoice that the credit note corrects. Its lines may then name goods: with units, or without for their price alone
    #[arg(long, value_name = "ID", requires = "credit_note")]
    corrects: Option<String>,
    /// Total of the invoice, tax included; must equal the sum of lines and taxes
    #[arg(long)]
    total: String,
    #[command(flatten)]
    once: Once,
}

/// Suppliers' invoices
#[derive(Subcommand, Debug)]
pub(super) enum InvoicesCommand {
    /// Enter an invoice: it is matched against receipts and posted, or blocked with a reason and an amount
    #[command(after_help = FILE_HELP)]
    Receive(Box<InvoiceArgs>),
}

/// Payments to suppliers
#[derive(Subcommand, Debug)]
pub(super) enum PaymentsCommand {
    /// Prepare a payment of one supplier's invoices; another person approves it, unless it is within the configured limit
    Prepare {
        /// Id of the payment, unique: a repeat with the same content changes nothing
        #[arg(long, value_name = "ID")]
        id: String,
        /// Day of the payment
        #[arg(long)]
        date: String,
        /// Last part of the bank's account: Main stands for Assets:Bank:Main
        #[arg(long, default_value = "Main")]
        bank: String,
        /// Invoice to pay, in full or by an amount in its currency: --invoice I-1, --invoice I-2=50.00
        #[arg(long = "invoice", value_name = "ID[=AMOUNT]", required = true)]
        invoices: Vec<String>,
        #[command(flatten)]
        once: Once,
    },
}

pub(super) async fn invoices(cluster: &Cluster, command: InvoicesCommand, output: OutputFormat) -> Result<(), Failure> {
    match command {
        InvoicesCommand::Receive(args) => {
            let InvoiceArgs {
                id,
                supplier,
                number,
                entity,
                currency,
                date,
                due,
                posting_date,
                file,
                taxes,
                weights,
                credit_note,
                corrects,
                total,
                once,
            } = *args;
            let weights =
                weights.iter().map(|text| weight(text)).collect::<Result<Vec<_>, _>>().map_err(Failure::Usage)?;
            let money = currency_of(&currency)?;
            let (lines, origin) = Origin::read(&file, &COLUMNS, |row| line_of(row, money, &weights))?;
            let lines = parts::invoice(lines);
            let count = lines.len();
            let invoice = SupplierInvoiceReceived {
                invoice_id: id,
                supplier,
                invoice_number: number,
                entity,
                currency_code: currency,
                invoice_date: date,
                due_date: due,
                posting_date,
                lines,
                taxes: taxes.iter().map(|text| tax(text, money).map_err(Failure::Usage)).collect::<Result<_, _>>()?,
                total_minor: typed::amount(&total, money)
                    .map_err(|error| Failure::Usage(format!("--total: {error}")))?,
                credit_note,
                corrects_invoice_id: corrects.unwrap_or_default(),
                ..Default::default()
            };
            let (request_id, person) = (once.id(), once.person);
            let request = wire::ReceiveInvoiceRequest { request_id, invoice: Some(invoice), person, dry_run: false };
            let received = ask!(cluster, PayableServiceClient, receive_invoice, request)
                .map_err(|status| origin.named(count, status.into()))?;
            VERBS.show("invoice", &received.invoice.unwrap_or_default(), output)?;
        }
    }
    Ok(())
}

pub(super) async fn payments(cluster: &Cluster, command: PaymentsCommand, output: OutputFormat) -> Result<(), Failure> {
    match command {
        PaymentsCommand::Prepare { id, date, bank, invoices, once } => {
            let mut lines = Vec::with_capacity(invoices.len());
            for text in &invoices {
                lines.push(paid(cluster, text).await?);
            }
            let payment = SupplierPaymentPrepared { payment_id: id, date, bank, lines };
            let (request_id, person) = (once.id(), once.person);
            let request = wire::PreparePaymentRequest { request_id, payment: Some(payment), person };
            let payment = ask!(cluster, PayableServiceClient, prepare_payment, request)?.payment;
            VERBS.show("payment", &payment.unwrap_or_default(), output)?;
        }
    }
    Ok(())
}

fn currency_of(code: &str) -> Result<Currency, Failure> {
    Currency::entered(code).map_err(|reject| Failure::Usage(format!("--currency: {}", reject.message)))
}

/// `I-1` or `I-1=50.00`
async fn paid(cluster: &Cluster, text: &str) -> Result<SupplierPaymentLine, Failure> {
    let Some((id, amount)) = text.split_once('=') else {
        return Ok(SupplierPaymentLine { invoice_id: text.to_owned(), amount_minor: 0 });
    };
    // How many decimals an amount has is the invoice's currency's to say.
    let request = wire::GetInvoiceRequest { invoice_id: id.to_owned() };
    let invoice = ask!(cluster, PayableServiceClient, get_invoice, request)?
        .invoice
        .and_then(|one| one.invoice)
        .unwrap_or_default();
    let wrong = |error| Failure::Usage(format!("--invoice {text}: {error}"));
    let amount_minor = typed::amount(amount, currency_of(&invoice.currency_code)?).map_err(wrong)?;
    if amount_minor <= 0 {
        return Err(wrong("an amount that is paid is above 0; leave it out to pay in full".to_owned()));
    }
    Ok(SupplierPaymentLine { invoice_id: id.to_owned(), amount_minor })
}

/// `GB=20@1000.00`, `GB=20@1000.00=200.01`, `GB=20@1000.00!`
fn tax(text: &str, currency: Currency) -> Result<SupplierInvoiceTax, String> {
    let wrong = || format!("--tax {text:?} is not of the form JURISDICTION=PERCENT@NET[=TAX][!]");
    let plain = text.strip_suffix('!');
    let (levied_by, rest) = plain.unwrap_or(text).split_once('=').ok_or_else(wrong)?;
    let (percent, rest) = rest.split_once('@').ok_or_else(wrong)?;
    let rate_ppm = typed::percent(percent).map_err(|error| format!("--tax {text:?}: {error}"))?;
    let (net, stated) = rest.split_once('=').map_or((rest, None), |(net, stated)| (net, Some(stated)));
    let taxable_minor = typed::amount(net, currency)?;
    let tax_minor = match stated {
        Some(stated) => typed::amount(stated, currency)?,
        None => tax_of(taxable_minor, rate_ppm).map_err(|reject| reject.message)?,
    };
    let (jurisdiction, irrecoverable) = (jurisdiction(levied_by), plain.is_some());
    Ok(SupplierInvoiceTax { jurisdiction, rate_ppm, taxable_minor, tax_minor, irrecoverable, ..Default::default() })
}

/// `MUG-1=350`
fn weight(text: &str) -> Result<LandedWeight, String> {
    let wrong = || format!("--weight {text:?} is not of the form ITEM=GRAMS");
    let (item, grams) = text.rsplit_once('=').ok_or_else(wrong)?;
    Ok(LandedWeight { item: item.to_owned(), unit_grams: grams.trim().parse().map_err(|_| wrong())? })
}

const BASES: [(&str, LandedCostBasis); 3] =
    [("value", LandedCostBasis::Value), ("quantity", LandedCostBasis::Quantity), ("weight", LandedCostBasis::Weight)];

fn landed_of(row: &Row<'_>, weights: &[LandedWeight]) -> Option<LandedCost> {
    if !["landed", "receipts", "replaces"].iter().any(|column| row.has(column)) {
        return None;
    }
    let basis = row.must("landed", row.word("landed", &BASES));
    let receipt = |text: String| match text.split_once('/') {
        Some((node, id)) => Some(LandedReceipt { node: node.to_lowercase(), receipt_id: id.to_owned() }),
        None => {
            row.wrong("receipts", format!("receipt {text:?} is not of the form NODE/ID"));
            None
        }
    };
    let receipts = row.codes("receipts").unwrap_or_default().into_iter().filter_map(receipt).collect();
    let weights = if basis == LandedCostBasis::Weight { weights.to_vec() } else { Vec::new() };
    Some(LandedCost { basis: basis.into(), receipts, weights, replaces: row.codes("replaces").unwrap_or_default() })
}

fn line_of(row: &Row<'_>, currency: Currency, weights: &[LandedWeight]) -> SupplierInvoiceLine {
    let supplier_claim = row.yes("claim").unwrap_or_default();
    let [carriage, deposit] = ["carriage", "deposit"].map(|column| row.yes(column).unwrap_or_default());
    let landed_cost = landed_of(row, weights);
    let (item, owner) = (row.code("item").unwrap_or_default(), row.text("owner"));
    let given = [row.has("item"), row.has("account"), landed_cost.is_some(), supplier_claim, carriage, deposit];
    if given.iter().filter(|given| **given).count() != 1 {
        row.wrong(
            "",
            "give one of item (goods), account (an expense), landed (a landed cost) and claim; or carriage, or deposit",
        );
    }
    if item.is_empty() && !owner.is_empty() {
        row.wrong("owner", "it says whose an item was: give the item");
    }
    let key = StockKey { item, owner, grade: Grade::New.into(), ..StockKey::default() };
    SupplierInvoiceLine {
        purchase_order: row.code("purchase_order").unwrap_or_default(),
        order_line: row.count("order_line").unwrap_or_default(),
        stock_key: (!key.item.is_empty()).then_some(key),
        quantity: row.whole("units").unwrap_or_default(),
        net_minor: row.must("net", row.amount("net", currency)),
        account: row.code("account").unwrap_or_default(),
        landed_cost,
        supplier_claim,
        carriage,
        deposit,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(file: Vec<u8>) -> Result<Vec<SupplierInvoiceLine>, String> {
        let gbp = Currency::new("GBP").unwrap();
        let table = COLUMNS.read(file).map_err(|faults| faults.to_string())?;
        table.rows(|row| line_of(row, gbp, &[])).map_err(|faults| faults.to_string())
    }

    #[test]
    fn an_invoice_is_the_same_however_it_was_saved() {
        let sample = "purchase_order,order_line,item,units,account,net,landed,receipts,claim\n\
                      PO-17,1,MUG-1,12480,,24960.00,,,false\n,,,,Expenses:Freight,40.00,,,\n,,,,,12.50,value,dc-1/R-17 dc-1/R-18,\n";
        let read = lines(sample.into()).unwrap();
        assert_eq!((read[0].quantity, read[0].net_minor, read[1].net_minor), (12_480, 2_496_000, 4_000));
        assert_eq!(read[2].landed_cost.as_ref().unwrap().receipts.len(), 2);
        assert!(stockmesh_tables::again::hold(sample, &COLUMNS, lines) > 100);
        let long = include_bytes!("../../../lib/tables/samples/invoice-300-lines.csv");
        assert_eq!(lines(long.to_vec()).unwrap().len(), 300);
    }

    #[test]
    fn taxes_are_read_as_people_write_them() {
        let gbp = Currency::new("GBP").unwrap();
        let read = |text| tax(text, gbp).map(|tax| (tax.rate_ppm, tax.taxable_minor, tax.tax_minor, tax.irrecoverable));
        for (text, expected) in [
            ("GB=20@1000.00", Some((200_000, 100_000, 20_000, false))),
            ("GB=20@1000.00=200.01", Some((200_000, 100_000, 20_001, false))),
            ("US-OH=7.25@5.00!", Some((72_500, 500, 36, true))),
            ("GB=0@5", Some((0, 500, 0, false))),
            ("GB=20%@1,000.00", Some((200_000, 100_000, 20_000, false))),
            ("GB=20", None),
            ("GB@20", None),
            ("GB=x@1", None),
            ("GB=20@1.005", None),
            ("GB=-1@1", None),
        ] {
            assert_eq!(read(text).ok(), expected, "{text}");
        }
        assert_eq!(tax("UK=20@1", gbp).unwrap().jurisdiction, "GB");
    }
}

//! Reads a PDF in a child process with limited memory and time. A thread could not be stopped, and its stack overflow or failed allocation would
//! end the desk.

use std::collections::BTreeSet;
use std::io::{self, Read};
use std::process::{Output, Stdio};
use std::time::Duration;

use nix::sys::resource::{Resource, getrlimit, setrlimit};
use serde::{Deserialize, Serialize};
use stockmesh_bills::{Amount, Date, Deduction, Kind, Line, ReadError, Reading};
use stockmesh_formats::invoices::{Invoice, InvoiceLine};
use stockmesh_formats::kept::Kept;
use stockmesh_formats::{Content, understand};
use stockmesh_proto::feed::v1::TaxPayer;
use stockmesh_types::{Reason, Reject};
use tokio::io::AsyncWriteExt;
use tokio::process::Command;
use tokio::sync::Semaphore;
use tokio::time::timeout;

use super::texts as say;

const MAX_MEMORY_BYTES: u64 = 512 << 20;
const MAX_CPU_SECONDS: u64 = 10;
const MAX_OUTPUT_BYTES: usize = 2 << 20;
/// Includes the wait for other files.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The result of reading a file. It is stored as JSON.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Extraction {
    pub reading: Reading,
    pub error: Option<ReadError>,
    /// The reading is that of an embedded Factur-X invoice.
    pub is_electronic: bool,
    /// The total on the pages, which an embedded invoice may contradict.
    pub printed_total: Option<Amount>,
    /// Tax categories of the embedded invoice.
    pub tax_categories: Vec<String>,
}

impl Extraction {
    /// The part of the total that is already paid. On printed pages the rest must be printed too: else the total may be without the deduction, or
    /// that may be the payment of an earlier bill.
    pub fn prepaid(&self) -> Option<Amount> {
        let reading = &self.reading;
        let amounts: BTreeSet<i64> =
            reading.deductions.iter().filter(|one| !one.is_discount).map(|one| one.amount.0).collect();
        let (total, text) = (reading.total?.0, reading.text.to_lowercase());
        let digits = |word: &str| word.replace(|letter: char| !letter.is_ascii_digit(), "").parse::<i64>().ok();
        let is_printed = |rest: i64| match rest {
            0 => !["previous", "last bill", "brought forward"].iter().any(|words| text.contains(words)),
            _ => text.lines().chain(text.split_whitespace()).any(|part| digits(part) == Some(rest)),
        };
        let mut candidates = [amounts.iter().sum()].into_iter().chain(amounts.iter().rev().copied());
        let paid =
            candidates.find(|paid| (1..=total).contains(paid) && (self.is_electronic || is_printed(total - paid)));
        paid.filter(|_| reading.kind != Kind::CreditNote).map(Amount)
    }

    /// The payer of the VAT of a document that has none.
    pub fn tax_payer(&self) -> TaxPayer {
        let has = |category: &str| self.tax_categories.iter().any(|one| one == category);
        match self.reading.tax {
            Some(Amount(1..)) => TaxPayer::Unspecified,
            _ if has("K") => TaxPayer::Acquisition,
            _ if has("AE") || self.reading.text.to_lowercase().contains("reverse charge") => TaxPayer::ReverseCharge,
            _ => TaxPayer::Unspecified,
        }
    }
}

/// An embedded invoice replaces the printed fields. Bank accounts stay as they are printed.
fn from_invoice(invoice: &Invoice, printed: Reading) -> Reading {
    let amount = |minor: i64| Amount(minor.saturating_mul(100) / 10_i64.pow(invoice.currency.exponent()));
    let tax_minor: i64 = invoice.taxes.iter().map(|tax| tax.tax_minor).sum();
    let line = |line: &InvoiceLine| {
        let text = format!("{} {} {}", line.buyer_item, line.seller_item, line.name);
        Some(Line { text, quantity: line.pieces()?, amount: amount(line.net_minor) })
    };
    let allowances = invoice.adjustments.iter().map(|one| (one.reason.as_str(), -one.net_minor, true));
    let deductions =
        allowances.chain([(say::PREPAID, invoice.prepaid_minor, false)]).filter(|(_, minor, _)| *minor > 0);
    Reading {
        kind: match printed.kind {
            _ if invoice.is_credit_note => Kind::CreditNote,
            Kind::ProForma => Kind::ProForma,
            Kind::Bill | Kind::CreditNote => Kind::Bill,
        },
        number: Some(invoice.number.clone()),
        date: Some(Date::Certain(invoice.date.to_string())),
        due: invoice.due.map(|day| Date::Certain(day.to_string())).or(printed.due),
        currency: Some(invoice.currency.to_string()),
        net: Some(amount(invoice.total_minor - tax_minor)),
        tax: Some(amount(tax_minor)),
        tax_rate_ppm: invoice.taxes.first().filter(|_| invoice.taxes.len() == 1).map(|tax| tax.rate_ppm),
        total: Some(amount(invoice.total_minor)),
        purchase_order: invoice
            .lines
            .iter()
            .map(|line| line.purchase_order.clone())
            .find(|id| !id.is_empty())
            .or(printed.purchase_order),
        bank_accounts: printed.bank_accounts,
        lines: invoice.billed().0.iter().filter_map(line).take(stockmesh_bills::MAX_LINES).collect(),
        deductions: deductions
            .map(|(label, minor, is_discount)| Deduction {
                label: label.to_owned(),
                amount: amount(minor),
                is_discount,
            })
            .collect(),
        text: format!("{}\n{}\n{}", invoice.seller.name, invoice.seller.tax_id, printed.text),
    }
}

fn extract(file: Vec<u8>) -> Extraction {
    let (reading, error) = match stockmesh_bills::read(file.clone()) {
        Ok(reading) => (reading, None),
        Err(error @ (ReadError::NoText | ReadError::TooLong)) => (Reading::default(), Some(error)),
        Err(error) => return Extraction { error: Some(error), ..Extraction::default() },
    };
    let printed_total = reading.total;
    match understand(file, &Kept::default(), None).map(|understood| understood.content) {
        Ok(Content::Invoice(invoice)) => {
            let (reading, tax_categories) =
                (from_invoice(&invoice, reading), invoice.taxes.iter().map(|tax| tax.category.clone()).collect());
            Extraction { reading, error: None, is_electronic: true, printed_total, tax_categories }
        }
        _ => Extraction { reading, error, printed_total, ..Extraction::default() },
    }
}

/// The child process: a file on standard input, its [`Extraction`] on standard output.
pub fn reader_main() -> io::Result<()> {
    for (resource, limit) in
        [(Resource::RLIMIT_DATA, MAX_MEMORY_BYTES), (Resource::RLIMIT_CPU, MAX_CPU_SECONDS), (Resource::RLIMIT_CORE, 0)]
    {
        let limit = limit.min(getrlimit(resource)?.1);
        setrlimit(resource, limit, limit)?;
    }
    let mut file = Vec::new();
    io::stdin().read_to_end(&mut file)?;
    let json = serde_json::to_string(&extract(file))?;
    if json.len() > MAX_OUTPUT_BYTES {
        return Err(io::ErrorKind::FileTooLarge.into());
    }
    println!("{json}");
    Ok(())
}

async fn run_child(file: &[u8]) -> io::Result<Output> {
    // One at a time, so that the limits of one file bound the machine's load.
    static TURN: Semaphore = Semaphore::const_new(1);
    let _turn = TURN.acquire().await;
    // The desk runs as `stockmesh-desk`, which may be a link, or as `stockmesh service desk`. An upgrade may have replaced its file.
    let mut command = Command::new("/proc/self/exe");
    if std::env::args_os().nth(1).is_some_and(|first| first == "service") {
        command.args(["service", "desk"]);
    } else {
        command.arg0("stockmesh-desk");
    }
    // The allocator would reserve a gigabyte before the limit is set.
    command.arg("read-bill").env_clear().env("MIMALLOC_ARENA_RESERVE", "0");
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).kill_on_drop(true).spawn()?;
    if let Some(mut input) = child.stdin.take() {
        input.write_all(file).await?;
    }
    child.wait_with_output().await
}

/// Reads a file. Refuses one that a person could not read either, or that exceeds the limits.
pub async fn read(file: &[u8]) -> Result<Extraction, Reject> {
    let output = timeout(TIMEOUT, run_child(file)).await.unwrap_or_else(|elapsed| Err(elapsed.into()));
    let output = output.map_err(|error| Reject::new(Reason::Overloaded, say::reader_failed(&error.to_string())))?;
    let unreadable = |message: String| Reject::new(Reason::UnreadableDocument, message).field("content");
    let extraction: Extraction =
        serde_json::from_slice(&output.stdout).map_err(|_| unreadable(say::TOO_COMPLEX.to_owned()))?;
    match extraction.error {
        None | Some(ReadError::NoText | ReadError::TooLong) => Ok(extraction),
        Some(error) => Err(unreadable(error.to_string())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_printed_deduction_is_prepaid_if_the_page_has_the_rest() {
        let prepaid = |paid: i64, text: &str| {
            let deductions = vec![Deduction { label: "Paid".into(), amount: Amount(paid), is_discount: false }];
            let reading = Reading { total: Some(Amount(120_000)), deductions, text: text.into(), ..Reading::default() };
            Extraction { reading, ..Extraction::default() }.prepaid().map(|amount| amount.0)
        };
        assert_eq!(prepaid(100_000, "Balance due\n£200.00"), Some(100_000));
        assert_eq!(prepaid(120_000, "Paid by card"), Some(120_000));
        assert_eq!(prepaid(100_000, "Total\n£1,200.00"), None);
        assert_eq!(prepaid(120_000, "Previous balance\n£1,200.00"), None);
    }
}

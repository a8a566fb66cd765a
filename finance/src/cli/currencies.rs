//! `currencies rates`: exchange rates from flags or from a table.

use std::path::PathBuf;

use clap::Subcommand;
use serde_json::json;
use stockmesh_proto::feed::v1::{ExchangeRate, ExchangeRatesReceived};
use stockmesh_proto::finance::v1 as wire;
use stockmesh_proto::finance::v1::currency_service_client::CurrencyServiceClient;
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::{Cluster, ask, files};
use stockmesh_tables::{Columns, Row};

use super::client::Failure;
use super::client::Once;

const RATES_HELP: &str = "A rate is what one unit of --base is in another currency, as central banks publish it.

COLUMNS of --file: currency, rate

EXAMPLE:
  currencies rates --source ECB --date 2026-01-30 --base EUR --rate GBP=0.8612 --rate USD=1.0842";

const COLUMNS: Columns = Columns { needed: &["currency", "rate"], optional: &[], numbers: &["rate"], dates: &[] };

/// Foreign currencies
#[derive(Subcommand, Debug)]
pub(super) enum CurrenciesCommand {
    /// Record a day's exchange rates; recorded rates can't be changed
    #[command(after_help = RATES_HELP)]
    Rates {
        /// Publisher of the rates
        #[arg(long)]
        source: String,
        /// Day (2026-01-31)
        #[arg(long)]
        date: String,
        /// Base currency: the rates are for one unit of it
        #[arg(long, value_name = "ISO 4217")]
        base: String,
        /// A rate; may be given many times
        #[arg(long = "rate", value_name = "CURRENCY=RATE", required_unless_present = "file")]
        rates: Vec<String>,
        /// More rates, as a table (CSV or .xlsx)
        #[arg(long, value_name = "FILE")]
        file: Option<PathBuf>,
        #[command(flatten)]
        once: Once,
    },
}

fn rates_of(rates: &[String], file: Option<PathBuf>) -> Result<Vec<ExchangeRate>, Failure> {
    let rate = |text: &String| {
        let (code, rate) = text
            .split_once('=')
            .ok_or_else(|| Failure::Usage(format!("--rate {text:?} is not of the form CURRENCY=RATE")))?;
        Ok(ExchangeRate { currency_code: code.trim().to_owned(), rate: rate.trim().to_owned() })
    };
    let mut found = rates.iter().map(rate).collect::<Result<Vec<_>, Failure>>()?;
    if let Some(path) = file {
        found.extend(files::rows(&path, &COLUMNS, rate_of_row)?);
    }
    Ok(found)
}

fn rate_of_row(row: &Row<'_>) -> ExchangeRate {
    let currency = row.currency("currency").map(|currency| currency.code().to_owned());
    let rate = row.exact("rate").map(|rate| rate.to_string());
    ExchangeRate { currency_code: row.must("currency", currency), rate: row.must("rate", rate) }
}

pub(super) async fn call(cluster: &Cluster, command: CurrenciesCommand, output: OutputFormat) -> Result<(), Failure> {
    match command {
        CurrenciesCommand::Rates { source, date, base, rates, file, once } => {
            let rates = rates_of(&rates, file)?;
            let taken = rates.len();
            let rates = Some(ExchangeRatesReceived { source, date, base_currency_code: base, rates });
            let (request_id, person) = (once.id(), once.person);
            let request = wire::ReceiveExchangeRatesRequest { request_id, rates, person };
            ask!(cluster, CurrencyServiceClient, receive_exchange_rates, request)?;
            let mut table = Table::new(&["rates"]);
            table.push(vec![taken.to_string()]);
            print(output, &table, &json!({ "rates": taken }));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rates_are_the_same_however_they_were_saved() {
        let rates = |file| {
            let table = COLUMNS.read(file).map_err(|faults| faults.to_string())?;
            table.rows(rate_of_row).map_err(|faults| faults.to_string())
        };
        // Three decimals are no thousands where another rate has four.
        let sample = "currency,rate\nGBP,0.8612\nUSD,1.084\nJPY,162.5\n";
        assert_eq!(rates(sample.into()).unwrap()[1].rate, "1.084");
        assert!(stockmesh_tables::again::hold(sample, &COLUMNS, rates) > 100);
    }
}

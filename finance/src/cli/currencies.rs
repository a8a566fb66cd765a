//! Commands for foreign currencies.

use std::path::PathBuf;

use clap::Subcommand;
use serde_json::{Value, json};
use stockmesh_proto::feed::v1::{CurrenciesRevalued, CurrencyExchanged, ExchangeRate, ExchangeRatesReceived};
use stockmesh_proto::finance::v1 as wire;
use stockmesh_proto::finance::v1::currency_service_client::CurrencyServiceClient;
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::{Cluster, ask, files};
use stockmesh_tables::{Columns, Row, typed};
use stockmesh_types::Currency;

use super::client::{Failure, gather};
use super::desk::{Listing, Once};
use super::payables::page_json;
use super::show::{more, note};
use crate::money::decimal_of;

const RATES_HELP: &str = "A rate is what one unit of --base is in another currency, as central banks publish it.

COLUMNS of --file: currency, rate

EXAMPLE:
  currencies rates --source ECB --date 2026-01-30 --base EUR --rate GBP=0.8612 --rate USD=1.0842";

const COLUMNS: Columns = Columns { needed: &["currency", "rate"], optional: &[], numbers: &["rate"], dates: &[] };

// Money of one currency that became money of another, as the command line gives it.
#[derive(clap::Args, Debug)]
pub(super) struct ExchangeArgs {
    /// The office's unique id for it: a repeat with the same content changes nothing
    #[arg(long, value_name = "ID")]
    id: String,
    /// Legal entity
    #[arg(long)]
    entity: String,
    /// Day on which it is posted (2026-01-31)
    #[arg(long)]
    date: String,
    /// Amount sold, with its currency: 400.00EUR
    #[arg(long, value_name = "AMOUNT")]
    sold: String,
    /// Bank account that the money left, by the last part of its name
    #[arg(long, value_name = "BANK")]
    from_bank: String,
    /// Amount bought, with its currency: 348.00GBP
    #[arg(long, value_name = "AMOUNT")]
    bought: String,
    /// Bank account that the money reached, by the last part of its name
    #[arg(long, value_name = "BANK")]
    to_bank: String,
    #[command(flatten)]
    once: Once,
}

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
    /// Post a currency exchange between two bank accounts
    Exchange(Box<ExchangeArgs>),
    /// Revalue debts and claims in foreign currencies at a month's closing rate, and post the difference
    Revalue {
        /// Legal entity
        #[arg(long)]
        entity: String,
        /// Month (2026-01)
        #[arg(long)]
        period: String,
        #[command(flatten)]
        once: Once,
    },
    /// List the known rates, in order of arrival
    List {
        /// Only this currency
        #[arg(long, default_value = "", value_name = "ISO 4217")]
        currency: String,
        #[command(flatten)]
        listing: Listing,
    },
}

/// Parses `400.00EUR` into the currency code and minor units.
fn money_of(text: &str, flag: &str) -> Result<(String, i64), Failure> {
    let wrong = |error: &str| Failure::Usage(format!("{flag} {text:?}: {error}"));
    let at = text.len().checked_sub(3).filter(|at| text.is_char_boundary(*at));
    let (amount, code) = at.map(|at| text.split_at(at)).ok_or_else(|| wrong("write it like 400.00EUR"))?;
    let currency = Currency::entered(code).map_err(|reject| wrong(&reject.message))?;
    Ok((code.to_owned(), typed::amount(amount, currency).map_err(|error| wrong(&error))?))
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
        CurrenciesCommand::Exchange(args) => {
            let ExchangeArgs { id, entity, date, sold, from_bank, bought, to_bank, once } = *args;
            let (sold_currency_code, sold_minor) = money_of(&sold, "--sold")?;
            let (bought_currency_code, bought_minor) = money_of(&bought, "--bought")?;
            let exchange = CurrencyExchanged {
                exchange_id: id.clone(),
                entity,
                date,
                sold_currency_code,
                sold_minor,
                sold_bank: from_bank,
                bought_currency_code,
                bought_minor,
                bought_bank: to_bank,
            };
            let (request_id, person) = (once.id(), once.person);
            let request = wire::ExchangeCurrencyRequest { request_id, exchange: Some(exchange), person };
            ask!(cluster, CurrencyServiceClient, exchange_currency, request)?;
            let mut table = Table::new(&["exchange", "sold", "bought"]);
            table.push(vec![id.clone(), sold, bought]);
            print(output, &table, &json!({ "exchange_id": id }));
        }
        CurrenciesCommand::Revalue { entity, period, once } => {
            let revaluation = Some(CurrenciesRevalued { entity, period });
            let (request_id, person) = (once.id(), once.person);
            let request = wire::RevalueCurrenciesRequest { request_id, revaluation, person };
            show_positions(output, &ask!(cluster, CurrencyServiceClient, revalue_currencies, request)?.positions);
        }
        CurrenciesCommand::List { currency, listing } => {
            let (rows, next) = gather(listing.limit, listing.page_token, async |page_size, page_token| {
                let currency_code = currency.clone();
                let asked = wire::ListExchangeRatesRequest { page_size, page_token, currency_code };
                let page = ask!(cluster, CurrencyServiceClient, list_exchange_rates, asked)?;
                Ok((page.rates, page.next_page_token))
            })
            .await?;
            show_rates(output, &rows, &next);
        }
    }
    Ok(())
}

fn show_positions(output: OutputFormat, positions: &[wire::CurrencyPosition]) {
    let columns = ["currency", "amount", "mean rate", "closing rate", "worth", "in", "realised", "unrealised"];
    let mut table = Table::new(&columns);
    let mut rows: Vec<Value> = Vec::new();
    for one in positions {
        let own = |minor| decimal_of(minor, &one.functional_currency_code);
        table.push(vec![
            one.currency_code.clone(),
            decimal_of(one.amount_minor, &one.currency_code),
            one.mean_rate.clone(),
            one.closing_rate.clone(),
            own(one.carried_minor),
            one.functional_currency_code.clone(),
            own(one.realised_minor),
            own(one.unrealised_minor),
        ]);
        rows.push(json!({
            "entity": one.entity, "currency": one.currency_code, "functional_currency": one.functional_currency_code,
            "period": one.period, "amount_minor": one.amount_minor, "carried_minor": one.carried_minor,
            "mean_rate": one.mean_rate, "closing_rate": one.closing_rate, "realised_minor": one.realised_minor,
            "unrealised_minor": one.unrealised_minor,
        }));
    }
    print(output, &table, &json!({ "positions": rows }));
    if positions.is_empty() {
        note(output, "nothing is owed or owned in a foreign currency");
    }
}

fn show_rates(output: OutputFormat, rates: &[wire::KnownExchangeRate], next: &str) {
    let mut table = Table::new(&["date", "base", "currency", "rate", "source"]);
    let mut rows = Vec::new();
    for one in rates {
        let ExchangeRate { currency_code, rate } = one.rate.clone().unwrap_or_default();
        rows.push(json!({
            "date": one.date, "base": one.base_currency_code, "currency": currency_code, "rate": rate,
            "source": one.source,
        }));
        table.push(vec![one.date.clone(), one.base_currency_code.clone(), currency_code, rate, one.source.clone()]);
    }
    print(output, &table, &page_json("rates", rows, next));
    more(output, next);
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

    #[test]
    fn money_is_read_with_its_currency() {
        let read = |text| money_of(text, "--sold").ok();
        assert_eq!(read("400.00EUR"), Some(("EUR".to_owned(), 40_000)));
        assert_eq!(read("7JPY"), Some(("JPY".to_owned(), 7)));
        for wrong in ["400", "EUR", "7.5JPY", "4 é", ""] {
            assert_eq!(read(wrong), None, "{wrong}");
        }
    }
}

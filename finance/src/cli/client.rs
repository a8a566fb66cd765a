//! Verbs that ask the running service and are more than one call: dispatch, paging, exports.

use std::collections::BTreeSet;
use std::io::Write;
use std::path::Path;

use stockmesh_finance_core::period::Period;
use stockmesh_proto::finance::v1 as wire;
use stockmesh_proto::finance::v1::ledger_service_client::LedgerServiceClient;
use stockmesh_proto::finance::v1::vat_service_client::VatServiceClient;
use stockmesh_service::files::{self, FileError};
use stockmesh_service::new_file::NewFile;
use stockmesh_service::output::OutputFormat;
use stockmesh_service::page::MAX_PAGE_SIZE;
pub(super) use stockmesh_service::program::Failure;
use stockmesh_service::program::wait;
use stockmesh_service::request;
use stockmesh_service::{Cluster, ask};
use stockmesh_types::Currency;

use super::{
    AccountantArgs, Command, Common, Format, archive, backup, billing, currencies, journals, metrics, payables,
    reports, settlements, show, vouchers,
};
use crate::accountant;

/// A request that changes something.
#[derive(clap::Args, Clone, Debug)]
pub(super) struct Once {
    #[command(flatten)]
    request: request::Once,
    /// Person; only under --insecure-dev, where no certificate names one
    #[arg(long, default_value = "", value_name = "NAME")]
    pub person: String,
}

impl Once {
    pub fn id(&self) -> String {
        self.request.id()
    }
}

pub(super) fn run(command: Command, common: &Common) -> Result<(), Failure> {
    wait(Box::pin(call(command, common.cluster()?, common.call.output)))
}

async fn call(command: Command, cluster: Cluster, output: OutputFormat) -> Result<(), Failure> {
    match command {
        Command::Export { format, entity, out } => export(&cluster, format, entity, &out, output).await?,
        Command::Accountant(args) => for_accountant(&cluster, args, output).await?,
        Command::Archive(command) => archive::call(&cluster, command, output).await?,
        Command::Journals(command) => journals::call(&cluster, command, output).await?,
        Command::Invoices(command) => payables::invoices(&cluster, command, output).await?,
        Command::Payments(command) => payables::payments(&cluster, command, output).await?,
        Command::Payouts(command) => settlements::payouts(&cluster, command, output).await?,
        Command::Bank(command) => settlements::bank(&cluster, command, output).await?,
        Command::Import(args) => super::imports::call(&cluster, *args, output).await?,
        Command::Vouchers(command) => vouchers::call(&cluster, command, output).await?,
        Command::Currencies(command) => currencies::call(&cluster, command, output).await?,
        Command::Report(command) => reports::call(&cluster, command, output).await?,
        Command::Metrics(command) => metrics::call(&cluster, command, output).await?,
        Command::Billing(command) => billing::call(&cluster, command, output).await?,
        Command::Backup { file } => backup::take(&cluster, &file, output).await?,
        Command::Serve(_)
        | Command::Restore(_)
        | Command::Verify { .. }
        | Command::Query { .. }
        | Command::Call(_)
        | Command::Certs(_)
        | Command::Completions(_) => {}
    }
    Ok(())
}

/// Writes the entries of a month that the accountant does not have yet.
async fn for_accountant(cluster: &Cluster, args: AccountantArgs, output: OutputFormat) -> Result<(), Failure> {
    let AccountantArgs { layout, entity, period, accounts, currency, after, consultant, client, out } = args;
    let period = Period::parse(&period).map_err(|reject| Failure::Usage(format!("--period: {}", reject.message)))?;
    let table = files::table(&accounts, &accountant::COLUMNS)?;
    let map = accountant::AccountMap::read(&table).map_err(|faults| FileError::wrong(&accounts, faults))?;
    let month = period.to_string();
    let request = wire::ListJournalEntriesRequest {
        entity: entity.clone(),
        period: month.clone(),
        with_notes: true,
        ..Default::default()
    };
    let (mut bookings, mut codes, mut last) = (accountant::Bookings::new(&map), BTreeSet::new(), after);
    gather(usize::MAX, String::new(), async |page_size, page_token| {
        let asked = wire::ListJournalEntriesRequest { page_size, page_token, ..request.clone() };
        let page = ask!(cluster, LedgerServiceClient, list_journal_entries, asked)?;
        for entry in &page.entries {
            if entry.number > after && (currency.is_empty() || entry.currency_code == currency) {
                bookings.add(entry).map_err(Failure::other)?;
                codes.insert(entry.currency_code.clone());
                last = last.max(entry.number);
            }
        }
        // A page is dropped before the next one comes.
        Ok((Vec::<()>::new(), page.next_page_token))
    })
    .await?;
    let mut codes = codes.iter();
    let code = match (codes.next(), codes.next()) {
        (None, _) if after > 0 => {
            return Err(Failure::Usage(format!("{entity} has no entries in {month} after entry {after}")));
        }
        (None, _) => return Err(Failure::Usage(format!("{entity} has no entries in {month}"))),
        (Some(one), Some(other)) => {
            return Err(Failure::Usage(format!("{month} has entries in {one} and {other}: name one with --currency")));
        }
        (Some(only), None) => Currency::new(only).map_err(|reject| Failure::Usage(reject.message))?,
    };
    let calendars =
        ask!(cluster, VatServiceClient, list_fiscal_calendars, wire::ListFiscalCalendarsRequest {})?.calendars;
    let year_first_month = calendars.iter().find(|one| one.entity == entity).map_or(1, |own| own.year_first_month);
    let parties = accountant::Parties { year_first_month, consultant, client };
    let file = bookings
        .export(layout, code, parties)
        .map_err(|error| Failure::Usage(format!("{}: {error}", accounts.display())))?;
    std::fs::write(&out, &file.bytes).map_err(|error| Failure::other(format!("{}: {error}", out.display())))?;
    show::exported(output, &out, file.bytes.len() as u64);
    show::note(
        output,
        &format!(
            "{} entries, up to number {last}: later ones of {month} are exported with --after {last}",
            file.entries
        ),
    );
    Ok(())
}

/// Fetches pages until there are enough rows or the list ends. Returns the rows and the next page's token. `ask` takes a page's size and token, and
/// returns its rows and the next token.
pub(super) async fn gather<T>(
    limit: usize,
    mut token: String,
    mut ask: impl AsyncFnMut(i32, String) -> Result<(Vec<T>, String), Failure>,
) -> Result<(Vec<T>, String), Failure> {
    let mut rows = Vec::new();
    while let Some(size) = page_of(limit, rows.len()) {
        let (page, next) = ask(size, token).await?;
        rows.extend(page);
        token = next;
        if token.is_empty() {
            break;
        }
    }
    Ok((rows, token))
}

/// Size of the next page; `None` when enough rows are there.
pub(super) fn page_of(limit: usize, have: usize) -> Option<i32> {
    let size = limit.saturating_sub(have).min(MAX_PAGE_SIZE);
    i32::try_from(size).ok().filter(|size| *size > 0)
}

async fn export(
    cluster: &Cluster,
    format: Format,
    entity: String,
    out: &Path,
    output: OutputFormat,
) -> Result<(), Failure> {
    let format = match format {
        Format::Beancount => wire::ExportFormat::Beancount,
        Format::Csv => wire::ExportFormat::Csv,
        Format::Hledger => wire::ExportFormat::Hledger,
        Format::Parquet => wire::ExportFormat::Parquet,
        Format::Xlsx => wire::ExportFormat::Xlsx,
    };
    let request = wire::ExportLedgerRequest { format: format.into(), entity };
    let mut file = NewFile::replacing(out)?;
    let mut pieces = ask!(cluster, LedgerServiceClient, export_ledger, request)?;
    let io = |error: std::io::Error| Failure::other(format!("{}: {error}", out.display()));
    let mut bytes = 0_u64;
    while let Some(piece) = pieces.message().await? {
        bytes += piece.data.len() as u64;
        file.write_all(&piece.data).map_err(io)?;
    }
    file.finish()?;
    show::exported(output, out, bytes);
    Ok(())
}

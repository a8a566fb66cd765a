//! Runs a preview or a booking on a thread of its own, so that a long file neither stalls the desk nor depends on the browser.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kit::store::audit;
use kit::web::Field;
use kit::web::request::Visitor;
use kit::web::service_client::refusal;
use stockmesh_desk_core::data_migration::Kind as MoveTable;
use stockmesh_desk_core::sales::history::normalized;
use stockmesh_office_proto::v1::FileImport;
use stockmesh_service::clock::now_ms;
use stockmesh_service::program::Failure;
use stockmesh_service::request::new_request_id;
use stockmesh_tables::{Choices, DateOrder, typed};
use stockmesh_types::{Currency, Reason, Reject};
use tokio::runtime::Handle;
use tokio::sync::Semaphore;

use super::columns::{self, Mapping};
use super::drafts::{self, Draft, HEARTBEAT, Stage};
use super::kinds::{CURRENCY, DATES, IGNORE_COLUMNS, Kind, Reader, SITE_NAMES};
use super::outcome::{Outcome, State};
use super::{documents, history, products, recognise, sheets, sites, statements, supplier_prices, texts as say};

/// Runs at a time. With the limits of one file, this bounds the desk's memory.
pub static TURNS: Semaphore = Semaphore::const_new(2);
/// Time for which a form waits for its run. After it, a page that reloads takes over.
const PATIENCE: Duration = Duration::from_secs(5);
/// Cells that stand for a row in the preview.
const CELLS: usize = 5;

/// One run over a file.
pub struct Job<'a> {
    pub visitor: &'a Visitor,
    pub draft: &'a Draft,
    pub kind: &'static Kind,
}

impl Job<'_> {
    pub fn is_booking(&self) -> bool {
        self.draft.stage == Stage::Booking
    }

    /// An option's value. Options of a kind that was chosen earlier don't count.
    pub fn get(&self, field: &Field<'_>) -> &str {
        if self.kind.options.iter().any(|option| option.name == field.name) { self.draft.plan.get(field) } else { "" }
    }

    pub fn is_ticked(&self, field: &Field<'_>) -> bool {
        !self.get(field).is_empty()
    }

    pub fn may_ignore_columns(&self) -> bool {
        !self.draft.plan.get(&IGNORE_COLUMNS).is_empty()
    }

    pub fn currency(&self) -> Result<Currency, Reject> {
        Currency::entered(&self.draft.plan.get(&CURRENCY).to_uppercase())
    }

    pub fn dates(&self) -> Option<DateOrder> {
        typed::date_order(self.get(&DATES)).ok()
    }

    /// The lines `name = value` of an option.
    pub fn pairs(&self, field: &Field<'_>) -> Result<Vec<(String, String)>, Failure> {
        let pair = |line: &str| {
            let (name, value) = line.rsplit_once('=').ok_or_else(|| Failure::usage(say::no_pair(field.label, line)))?;
            Ok((name.trim().to_owned(), value.trim().to_owned()))
        };
        self.get(field).lines().filter(|line| !line.trim().is_empty()).map(pair).collect()
    }

    /// The lines `name = site` of an option, with the id of each site.
    pub fn site_pairs(&self, field: &Field<'_>) -> Result<Vec<(String, String)>, Failure> {
        let all = self.visitor.desk.sites.all();
        let with_id = |(name, site): (String, String)| {
            let found = all.iter().find(|known| known.id == site || normalized(&known.name) == normalized(&site));
            Ok((name, found.ok_or_else(|| Failure::usage(say::no_site(&site)))?.id.clone()))
        };
        self.pairs(field)?.into_iter().map(with_id).collect()
    }

    /// Every name by which the file may call a site, with the site's id. Of two equal names, the later one counts.
    pub fn sites(&self) -> Result<Vec<(String, String)>, Failure> {
        let all = self.visitor.desk.sites.all();
        let names = all.iter().map(|site| (site.name.clone(), site.id.clone()));
        let ids = all.iter().map(|site| (site.id.clone(), site.id.clone()));
        Ok(names.chain(ids).chain(self.site_pairs(&SITE_NAMES)?).collect())
    }

    /// The mapping and the order of dates, as the readers of tables take them.
    pub fn choices(&self) -> Choices {
        let Some(mapping) = &self.draft.plan.mapping else {
            return Choices { dates: self.dates(), ..Choices::default() };
        };
        let mut columns = columns::complete(mapping, &self.kind.fields());
        if has_site_columns(self.kind, mapping) {
            columns.retain(|(field, _)| field != "site" && field != "units");
        }
        Choices { columns, dates: self.dates(), is_lenient: true }
    }

    async fn read(&self, outcome: &mut Outcome) -> Result<(), Failure> {
        match self.kind.reader {
            Reader::Migration(table) => sheets::migration(self, table, outcome).await,
            Reader::Products => Ok(products::read(self, outcome).await?),
            Reader::Prices => sheets::prices(self, outcome).await,
            Reader::Minimums => sheets::minimums(self, outcome).await,
            Reader::SupplierPrices => supplier_prices::read(self, outcome).await,
            Reader::Sales => sheets::sales(self, outcome).await,
            Reader::Sites => sites::read(self, outcome).await,
            Reader::Orders | Reader::Statements | Reader::Payouts | Reader::Invoice => {
                documents::run(self, outcome).await
            }
        }
    }

    /// Like `read`, with an entry in the history. The entry comes first, so that a booking that breaks off leaves a trace.
    async fn read_recorded(&self, outcome: &mut Outcome) -> Result<(), Failure> {
        let (writer, by) = (&self.visitor.desk.writer, self.visitor.credentials.caller.principal().clone());
        let import = FileImport {
            import_id: new_request_id(),
            kind: self.kind.code.to_owned(),
            name: self.draft.name.clone(),
            importer: by.to_string(),
            time_ms: now_ms(),
            ..FileImport::default()
        };
        let begun = import.clone();
        let begin = writer.run(move |connection| {
            audit::record(connection, &by, "file.imported", &format!("{} {}", begun.kind, begun.import_id))?;
            Ok(history::put(connection, begun)?)
        });
        begin.await?;
        let result = self.read(outcome).await;
        let (imported, skipped) = (outcome.count(State::New), outcome.count(State::Skipped));
        let ended = FileImport { imported, skipped, is_finished: result.is_ok(), ..import };
        writer.run(move |connection| Ok(history::put(connection, ended)?)).await?;
        result
    }

    /// Adds a table's columns, and the cells of the rows that are shown.
    fn add_cells(&self, outcome: &mut Outcome) {
        let fields = self.kind.fields();
        if fields.is_empty() {
            return;
        }
        let Some(table) = columns::table(&self.draft.file, &fields, &self.choices()) else { return };
        let mapping = outcome.mapping.clone().or_else(|| self.draft.plan.mapping.clone());
        let all = columns::list(&table, &mapping.unwrap_or_else(|| columns::guess(&table, &fields)));
        let mut unnamed: BTreeMap<u64, &mut String> =
            outcome.rows.iter_mut().filter(|row| row.what.is_empty()).map(|row| (row.line, &mut row.what)).collect();
        for (line, cells) in table.cells() {
            if let Some(what) = unnamed.remove(&line) {
                let mapped = all.iter().filter(|column| !column.field.is_empty());
                let values = mapped.filter_map(|column| cells.get(column.at).copied()).filter(|cell| !cell.is_empty());
                *what = values.take(CELLS).map(columns::shortened).collect::<Vec<_>>().join(" · ");
            }
        }
        if !outcome.is_fixed {
            outcome.columns = all;
        }
    }
}

/// Whether a mapping is of stock with a column for each site, which the reader finds by the sites' names.
pub fn has_site_columns(kind: &Kind, mapping: &Mapping) -> bool {
    kind.reader == Reader::Migration(MoveTable::Stock) && mapping.iter().all(|(field, _)| field != "site")
}

async fn run(visitor: &Visitor, draft: &mut Draft, outcome: &mut Outcome) -> Result<(), Failure> {
    let sites: Vec<String> = visitor.desk.sites.all().into_iter().flat_map(|site| [site.name, site.id]).collect();
    recognise::check_size(&draft.file, draft.plan.kind, &sites).map_err(Failure::usage)?;
    statements::recall(visitor, draft).await?;
    let kind = match draft.plan.kind {
        Some(kind) => kind,
        None => {
            let currency = Currency::entered(draft.plan.get(&CURRENCY)).ok();
            recognise::kind(&draft.file, currency, &sites).map_err(Failure::usage)?
        }
    };
    draft.plan.kind = Some(kind);
    if !kind.is_open_to(&visitor.client()) {
        return Err(Failure::usage(say::not_yours(kind.name)));
    }
    let job = Job { visitor, draft, kind };
    // These record their imports themselves.
    let is_recorded = job.is_booking() && !matches!(kind.reader, Reader::Sales | Reader::Products);
    let result = if is_recorded { job.read_recorded(outcome).await } else { job.read(outcome).await };
    job.add_cells(outcome);
    if let Some(mapping) =
        outcome.mapping.as_ref().filter(|_| kind.reader == Reader::Statements && job.is_booking() && result.is_ok())
    {
        statements::remember(visitor, draft, mapping).await?;
    }
    result?;
    // Only a preview without a problem can be booked.
    match outcome.questions().filter(|_| !job.is_booking() && !job.may_ignore_columns()) {
        Some(questions) => Err(Failure::usage(questions)),
        None => Ok(()),
    }
}

/// Cuts off the reason's code and the field, which a failure appends to a refusal's message.
fn without_code(message: &str) -> &str {
    let cut = Reason::ALL.iter().find_map(|reason| message.rsplit_once(&format!(" [{}]", reason.code())));
    cut.map_or(message, |(text, _)| text)
}

/// Runs a busy draft to its end, or until the desk shuts down.
fn run_blocking(visitor: &Visitor, mut draft: Draft) -> (Draft, Outcome) {
    let (mut outcome, mut stopping) = (Outcome::default(), visitor.desk.stopping.clone());
    let result = Handle::current().block_on(async {
        tokio::select! {
            result = Box::pin(run(visitor, &mut draft, &mut outcome)) => result,
            _ = stopping.wait_for(|is_stopping| *is_stopping) => Err(Failure::usage(say::BROKE_OFF)),
        }
    });
    outcome.problem = match result {
        Ok(()) => String::new(),
        Err(Failure::Status(status)) => refusal(&status).message,
        Err(failure) => without_code(&failure.to_string()).to_owned(),
    };
    if draft.stage == Stage::Booking && !outcome.problem.is_empty() {
        outcome.problem = format!("{}\n{}", outcome.problem, say::PARTLY);
    }
    outcome.rows.sort_by_key(|row| (row.state != State::Skipped, row.state, row.line));
    (draft, outcome)
}

/// Starts the run of a busy draft, and waits a little for its end.
pub async fn start(visitor: &Visitor, draft: Draft) {
    let visitor = visitor.clone();
    let running = tokio::spawn(async move {
        let (desk, id, number, plan) = (Arc::clone(&visitor.desk), draft.id.clone(), draft.run, draft.plan.clone());
        let mut run = std::pin::pin!(async {
            let _turn = TURNS.acquire().await;
            tokio::task::spawn_blocking(move || run_blocking(&visitor, draft)).await
        });
        // If the database takes neither the heartbeats nor the end, the draft soon shows that its run broke off.
        let (plan, outcome) = loop {
            let id = id.clone();
            match tokio::time::timeout(HEARTBEAT, &mut run).await {
                Ok(Ok((draft, outcome))) => break (draft.plan, outcome),
                Ok(Err(_)) => break (plan, Outcome::failed(say::BROKE_OFF)),
                Err(_) => _ = drafts::change(&desk, move |drafts| drafts.touch(&id, now_ms())).await,
            }
        };
        drafts::end(&desk, &id, number, plan, outcome).await
    });
    let _ = tokio::time::timeout(PATIENCE, running).await;
}

//! Adapters for tables. Each calls the reader and the booking that the other ways in use, and reports the rows.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use desk_base::sales::imports::{self as sales_imports, Booking};
use desk_books::bookkeeping::full_day;
use desk_catalog::items::catalog;
use desk_catalog::prices;
use desk_orders::customers;
use desk_supply::stock;
use kit::Desk;
use kit::rpc::Link;
use kit::store::{Connection, StoreError, params};
use stockmesh_desk_core::data_migration::{Finding, Kind as MoveTable, Matter, Settings, Source};
use stockmesh_desk_core::sales::history::{self, normalized};
use stockmesh_office_proto::v1::{SalesAlias, SalesFileOptions, SetStockMinimumsRequest, StockMinimum};
use stockmesh_proto::desk::v1::{ChangePricesRequest, MoveOutcome, MoveState, Price, PriceChangeState};
use stockmesh_service::program::Failure;
use stockmesh_service::request::new_request_id;
use stockmesh_sheets::prices::Defaults;
use stockmesh_sheets::{Options, Sheet};
use stockmesh_tables::{Fault, Opened, Schema};
use stockmesh_types::{Currency, ItemId, MAX_QUANTITY, Reject, RequestId};

use super::job::Job;
use super::kinds::{CHANNEL, COUNTRY, DEFAULT_SITE, MAKE_SKUS, REASON, TAX_INCLUDED, WEIGHT};
use super::outcome::{Outcome, State};
use super::texts as say;
use crate::data_migration::book::book;
use crate::data_migration::rehearse::{KEPT, Rehearsed, rehearse};

/// Minimums in one transaction.
pub const MINIMUMS_AT_ONCE: usize = 500;
/// Pending price changes that a file is compared with.
const PENDING_CHANGES: usize = 100;

pub fn open(job: &Job<'_>) -> Result<Opened, Failure> {
    Opened::read(job.draft.file.to_vec()).map_err(Failure::usage)
}

/// The state of each line of a table, with the reason.
type Lines = BTreeMap<u64, (State, String)>;

fn mark(lines: &mut Lines, rehearsed: &Rehearsed, key: &str, state: State, why: &str) {
    let places = rehearsed.rows.get(key).into_iter().flatten();
    lines.extend(places.map(|place| (place.line, (state, why.to_owned()))));
}

fn lines_of(rehearsed: &Rehearsed, outcome: &mut Outcome) -> Lines {
    let mut lines = Lines::new();
    let wrong: BTreeSet<u64> = rehearsed.report.wrong().into_iter().map(|place| place.line).collect();
    for (key, places) in &rehearsed.rows {
        match places.iter().find(|place| wrong.contains(&place.line)) {
            Some(bad) => mark(&mut lines, rehearsed, key, State::Skipped, &say::goes_with(bad.line)),
            None => mark(&mut lines, rehearsed, key, State::There, ""),
        }
    }
    for row in rehearsed.steps.iter().flat_map(|step| &step.documents).flat_map(|document| &document.rows) {
        mark(&mut lines, rehearsed, &row.key, State::New, "");
    }
    // Causes come last, so that they replace warnings.
    let (causes, warnings): (Vec<&Finding>, Vec<&Finding>) =
        rehearsed.report.findings.iter().partition(|finding| finding.matter.is_wrong());
    for Finding { place, matter, column, message } in warnings.into_iter().chain(causes) {
        let line = place.map_or(0, |place| place.line);
        let why = Fault { line, column: column.clone(), message: message.clone() }.told();
        match lines.get_mut(&line) {
            _ if line > 0 && matter.is_wrong() => _ = lines.insert(line, (State::Skipped, why)),
            _ if message.ends_with(KEPT) && rehearsed.report.files[0].kind == Some(MoveTable::Items) => {}
            Some(known) if message.ends_with(KEPT) || *matter == Matter::Changed => *known = (State::There, why),
            Some(known) => {
                outcome.note(say::of_line(line, &why));
                known.1 = why;
            }
            None => outcome.note(why),
        }
    }
    lines
}

/// Keys of the items or customers that exist already. A migration leaves them as they are, and reports only those that differ.
async fn existing(desk: &Arc<Desk>, table: MoveTable, rehearsed: &Rehearsed) -> Result<Vec<String>, Reject> {
    let prefix = format!("{}/", table.word());
    let ids: Vec<String> =
        rehearsed.rows.keys().filter_map(|key| key.strip_prefix(&prefix)).map(str::to_owned).collect();
    let mut found = Vec::new();
    if table == MoveTable::Items {
        found.extend(catalog::fresh_names(desk, ids.into_iter().collect()).await?.into_keys());
    } else if table == MoveTable::Customers {
        let with = Arc::clone(desk);
        let read = desk.readers.read(move |connection| {
            let mut known = Vec::new();
            for id in ids {
                if customers::details(connection, &with.keys, &id)?.is_some() {
                    known.push(id);
                }
            }
            Ok(known)
        });
        found = read.await?;
    }
    Ok(found.into_iter().map(|id| format!("{prefix}{id}")).collect())
}

/// The settings of the move that books a kind of table.
pub fn move_settings(desk: &Desk, table: MoveTable, currency: Currency) -> Settings {
    let mut settings = Settings::new(desk_base::sales::today(desk), currency);
    // A move for each kind: a booking resumes the move's unfinished documents, with this person's roles.
    settings.name = format!("import-{}", table.word());
    // None of these tables makes a document of a legal entity, so the choice among several is not needed.
    settings.entity = "any".to_owned();
    settings
}

/// Items, customers, opening stock and purchase orders, each as a migration of one table.
pub async fn migration(job: &Job<'_>, table: MoveTable, outcome: &mut Outcome) -> Result<(), Failure> {
    let desk = &job.visitor.desk;
    let mut settings = move_settings(desk, table, job.currency()?);
    settings.dates = job.dates();
    settings.country = job.get(&COUNTRY).to_owned();
    settings.weight_grams = job.get(&WEIGHT).parse().unwrap_or(0);
    settings.make_skus = job.is_ticked(&MAKE_SKUS);
    settings.assign(&job.draft.name, table, job.choices().columns, job.sites()?);
    let link = Link::local(desk, job.visitor.credentials.clone());
    let source = Source { name: job.draft.name.clone(), bytes: job.draft.file.to_vec() };
    let rehearsed = rehearse(Some(&link), settings, vec![source]).await?;
    let Some(file) = rehearsed.report.files.first().filter(|file| !file.columns.is_empty()) else {
        let causes: Vec<&str> = rehearsed.report.findings.iter().map(|finding| finding.message.as_str()).collect();
        return Err(Failure::usage(if causes.is_empty() { say::UNKNOWN.to_owned() } else { causes.join("\n") }));
    };
    outcome.map(&file.columns);
    file.notes.iter().for_each(|note| outcome.note(note.clone()));
    let mut lines = lines_of(&rehearsed, outcome);
    for key in existing(desk, table, &rehearsed).await? {
        for place in rehearsed.rows.get(&key).into_iter().flatten() {
            if let Some((state @ State::New, _)) = lines.get_mut(&place.line) {
                *state = State::There;
            }
        }
    }
    if job.is_booking() {
        let outcomes = book(&link, &rehearsed.settings.name, rehearsed.steps.clone(), |_| ()).await?;
        let outcomes: BTreeMap<&str, &MoveOutcome> =
            outcomes.iter().map(|one| (one.document_id.as_str(), one)).collect();
        for document in rehearsed.steps.iter().flat_map(|step| &step.documents) {
            let (state, why) = match outcomes.get(document.document_id.as_str()) {
                Some(one) if one.state() == MoveState::Done => continue,
                Some(one) if one.state() == MoveState::Waiting => {
                    outcome.awaits_approval = true;
                    continue;
                }
                Some(one) if one.state() == MoveState::Refused => (State::Skipped, one.message.clone()),
                Some(one) => (State::New, say::unfinished(&one.message)),
                None => (State::Skipped, say::BROKE_OFF.to_owned()),
            };
            document.rows.iter().for_each(|row| mark(&mut lines, &rehearsed, &row.key, state, &why));
            outcome.note(why);
        }
    } else {
        // Their rows count as booked, yet only another booking finishes them.
        for begun in rehearsed.network.open.iter().filter(|one| one.state() == MoveState::Begun) {
            outcome.add_many(State::New, 1, say::EARLIER_PART.to_owned(), begun.message.clone());
        }
    }
    let mut faults = Vec::new();
    for (line, (state, why)) in lines {
        faults.extend((state == State::Skipped).then(|| Fault::line(line, say::for_page(&why))));
        outcome.add_line(state, line, why);
    }
    if !faults.is_empty() {
        outcome.skipped_file = file.bad_rows(&faults).unwrap_or_default();
    }
    Ok(())
}

pub async fn prices(job: &Job<'_>, outcome: &mut Outcome) -> Result<(), Failure> {
    let (desk, credentials, locale) = (&job.visitor.desk, &job.visitor.credentials, &job.visitor.locale);
    let options = Options { choices: job.choices(), make_skus: job.is_ticked(&MAKE_SKUS), ..Options::default() };
    let defaults = Defaults {
        currency: Some(job.currency()?),
        channel: job.get(&CHANNEL).to_lowercase(),
        taxes_inside: job.is_ticked(&TAX_INCLUDED),
    };
    let mut sheet = prices::file::read(open(job)?, &options, &defaults).map_err(Failure::usage)?;
    let request =
        ChangePricesRequest { request_id: new_request_id(), reason: job.get(&REASON).to_owned(), ..Default::default() };
    let check = |prices| {
        prices::change_list(desk, credentials, ChangePricesRequest { prices, check_only: true, ..request.clone() })
    };
    let checked = prices::file::checked(&mut sheet, true, check).await?;
    outcome.add_table(&sheet.matched, &sheet.faults);
    let Some((wanted, mut change)) = checked else { return Ok(()) };
    outcome.note(prices::limit(&job.visitor.client()));
    let pending = prices::waiting(desk, PENDING_CHANGES).await?;
    let is_pending =
        pending.iter().any(|one| one.differing == change.differing && one.differences == change.differences);
    if is_pending {
        outcome.add_many(State::There, change.differing.into(), say::CHANGED_PRICES.to_owned(), say::PENDING);
    } else {
        if job.is_booking() && change.differing > 0 {
            let answer =
                prices::change_list(desk, credentials, ChangePricesRequest { prices: wanted, ..request }).await?;
            change = answer.change.unwrap_or_default();
            outcome.awaits_approval = change.state() == PriceChangeState::Waiting;
        }
        let shown = |price: Option<&Price>| {
            price.map_or_else(|| say::NO_PRICE.to_owned(), |price| prices::describe(locale, price))
        };
        for one in &change.differences {
            let item = one.after.as_ref().or(one.before.as_ref()).map_or("", |price| price.item.as_str());
            outcome.add_many(
                State::New,
                1,
                format!("{item}: {}", shown(one.after.as_ref())),
                say::before(&shown(one.before.as_ref())),
            );
        }
        let unlisted = u64::from(change.differing).saturating_sub(change.differences.len() as u64);
        outcome.add_many(State::New, unlisted, say::CHANGED_PRICES.to_owned(), "");
    }
    outcome.add_many(State::There, change.unchanged.into(), say::UNCHANGED_PRICES.to_owned(), "");
    Ok(())
}

pub fn is_minimum_set(connection: &Connection, minimum: &StockMinimum) -> Result<bool, StoreError> {
    let sql = "SELECT 1 FROM stock_minimum WHERE item = ?1 AND node = ?2 AND quantity = ?3";
    connection.exists(sql, params![minimum.item, minimum.node, minimum.quantity])
}

pub async fn minimums(job: &Job<'_>, outcome: &mut Outcome) -> Result<(), Failure> {
    let (desk, client) = (&job.visitor.desk, job.visitor.client());
    let sites: BTreeMap<String, String> = job.sites()?.into_iter().map(|(name, id)| (normalized(&name), id)).collect();
    let schema = Schema::new(&job.kind.fields(), &job.choices()).map_err(Failure::usage)?;
    let mut sheet = Sheet::read(schema.read(open(job)?).map_err(Failure::usage)?, |row| {
        let (item, name) = (Options::default().code(row, "item", ItemId::check), row.text("site"));
        let node = sites.get(&normalized(&name)).cloned().unwrap_or_default();
        if node.is_empty() {
            row.wrong("site", say::no_site(&name));
        } else if !client.may_at(stock::SET_MINIMUMS, &node) {
            row.wrong("site", say::not_your_site(&name));
        }
        let quantity = row.must("minimum", row.whole("minimum"));
        if !(0..=MAX_QUANTITY).contains(&quantity) {
            row.wrong("minimum", format!("it must be 0 to {MAX_QUANTITY}"));
        }
        (format!("{item} at {node}"), Some(StockMinimum { item, node, quantity: Some(quantity) }))
    });
    sheet.refuse_doubled();
    let skus = sheet.rows.iter_mut().map(|(_, one)| &mut one.item).collect();
    catalog::resolve_skus(desk, skus).await?;
    let known = catalog::fresh_names(desk, sheet.rows.iter().map(|(_, one)| one.item.clone()).collect()).await?;
    let unknown = sheet.rows.iter().filter(|(_, one)| !known.contains_key(&one.item));
    let unknown: Vec<Fault> = unknown.map(|(line, one)| sheet.fault(*line, "item", say::no_item(&one.item))).collect();
    sheet.refuse(unknown);
    outcome.add_table(&sheet.matched, &sheet.faults);
    for rows in sheet.rows.chunks(MINIMUMS_AT_ONCE) {
        let minimums: Vec<StockMinimum> = rows.iter().map(|(_, one)| one.clone()).collect();
        let wanted = minimums.clone();
        let read = desk.readers.read(move |connection| {
            Ok(wanted.iter().map(|one| is_minimum_set(connection, one)).collect::<Result<Vec<bool>, _>>()?)
        });
        let are_set = read.await?;
        if job.is_booking() {
            stock::set_minimums(&client, SetStockMinimumsRequest { minimums }).await?;
        }
        for ((line, _), is_set) in rows.iter().zip(are_set) {
            outcome.add_line(if is_set { State::There } else { State::New }, *line, "");
        }
    }
    Ok(())
}

pub async fn sales(job: &Job<'_>, outcome: &mut Outcome) -> Result<(), Failure> {
    let (desk, locale) = (&job.visitor.desk, &job.visitor.locale);
    let options = SalesFileOptions {
        currency_code: job.currency()?.code().to_owned(),
        node: job.get(&DEFAULT_SITE).to_owned(),
        channel: job.get(&CHANNEL).to_lowercase(),
        sites: job.sites()?.into_iter().map(|(name, means)| SalesAlias { name, means }).collect(),
        ..SalesFileOptions::default()
    };
    let mut settings = sales_imports::settings(&job.visitor.client(), options).await?;
    settings.choices = job.choices();
    let history = Arc::new(history::read(open(job)?, &settings).map_err(Failure::usage)?);
    outcome.add_table(&history.matched, &history.faults);
    let previewed = Arc::clone(&history);
    let preview = desk.readers.read(move |connection| sales_imports::preview(connection, &previewed)).await?;
    let mut taken = preview.taken_rows;
    if job.is_booking() {
        let (name, importer) = (job.draft.name.clone(), job.visitor.credentials.caller.principal().clone());
        let booking = Booking { request_id: RequestId::new(&new_request_id())?, name, importer, history };
        taken = sales_imports::book(desk, booking).await?.map_or(0, |import| import.taken_rows);
    }
    let net = preview
        .totals
        .iter()
        .filter_map(|total| Some(locale.money(total.imported.as_ref()?.net_minor, &total.currency_code)));
    let days = say::sales_between(&full_day(locale, &preview.from_date), &full_day(locale, &preview.to_date));
    outcome.add_many(State::New, taken, days, say::net_sales(&net.collect::<Vec<_>>().join(", ")));
    outcome.add_many(State::There, preview.duplicate_rows, say::EARLIER_SALES.to_owned(), "");
    for overlap in &preview.overlaps {
        let what = say::sales_from(&locale.site(&overlap.node), &full_day(locale, &overlap.from_date));
        outcome.add_many(State::There, overlap.rows, what, say::IN_THE_BOOKS);
    }
    Ok(())
}

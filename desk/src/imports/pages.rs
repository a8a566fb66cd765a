//! The first page, with the upload, the samples and the history; and the removal of sales history.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Router;
use axum::extract::Request;
use axum::routing::get;
use bytes::Bytes;
use desk_base::sales;
use desk_catalog::prices;
use kit::Desk;
use kit::web::flash::Flash;
use kit::web::page::redirect;
use kit::web::request::{Form, Visitor, address};
use kit::web::upload::Upload;
use kit::web::{
    Cell, Column, Editor, Field, Head, List, Reply, Table, Tone, badge, card, card_with, download, export_menu, hidden,
    link_row, post_form, row, steps,
};
use maud::{Html, html};
use ring::digest::{Context, SHA256};
use stockmesh_office_proto::v1::FileImport;
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_tables::csv_field;
use stockmesh_types::{Reason, Reject};

use super::drafts::{self, Draft, FILES, Plan, Stage};
use super::kinds::{BANK, CURRENCY, DATES, KINDS, Kind, LIST_SUPPLIER, TAX_INCLUDED};
use super::outcome::Outcome;
use super::{ADDRESS, SHOW, history, job, preview, products, recognise, texts as say};

pub const SAMPLE: &str = "/imports/sample";
const REMOVAL: &str = "/imports/remove";
const REMOVE: &str = "stockmesh.office.v1.SalesService/RemoveSalesImport";
/// Imports that the page lists; the method has all.
const LATEST: usize = 2_000;
const MAX_NAME: usize = 100;
/// Options that a link to this page may set.
const CARRIED: [&str; 2] = [LIST_SUPPLIER.name, BANK.name];

const LIST: List = List { views: &[], filters: &[(Field::search("q", say::FILTER), "")], empty: say::NO_IMPORTS };
const FILE: Field = Field::upload("file", say::FILE, "").hint(say::FILE_HINT);

pub fn routes(desk: &Arc<Desk>) -> Router {
    Router::new()
        .route(ADDRESS, get(show).post(upload))
        .route(preview::ADDRESS, get(preview::show).post(preview::submit))
        .route(preview::SKIPPED, get(preview::skipped))
        .route(products::pages::ADDRESS, get(products::pages::show).post(products::pages::upload))
        .route(desk_connect::shops::setup::IMPORT, axum::routing::post(products::pages::from_shop))
        .route(SAMPLE, get(sample))
        .route(REMOVAL, get(confirm_removal).post(remove))
        .with_state(Arc::clone(desk))
}

fn is_removable(import: &FileImport) -> bool {
    import.kind == "sales" && !import.is_removed
}

fn status(import: &FileImport) -> Cell {
    match (import.is_removed, import.is_finished) {
        (true, _) => Cell::text(say::REMOVED).shown(badge(Tone::Neutral, say::REMOVED)),
        (false, false) => Cell::text(say::NOT_FINISHED).shown(badge(Tone::Care, say::NOT_FINISHED)),
        (false, true) => Cell::text(say::DONE),
    }
}

/// Most imports count their rows at the end. Until then, a zero would claim that nothing has changed.
fn count(import: &FileImport, rows: Cell) -> Cell {
    if import.is_finished || import.imported > 0 { rows } else { Cell::text("") }
}

#[rustfmt::skip]
fn table(may_remove: bool, may_follow: bool) -> Table<'static, FileImport> {
    let table = Table::<FileImport>::new()
        .column(Column::new(say::FILE, "file").sort("file"), move |one| {
            let name = Cell::text(&one.name);
            if may_follow && one.kind == products::KIND { name.link(products::pages::address_of(&one.import_id)) } else { name }
        })
        .column(Column::new(say::KIND, "type").sort("type"), |one| Cell::text(Kind::of(&one.kind).map_or("", |kind| kind.name)))
        .column(Column::new(say::WHEN, "time").sort("time"), |one| Cell::time(one.time_ms))
        .column(Column::new(say::BY, "by").sort("by"), |one| Cell::text(one.importer.trim_start_matches("user/")))
        .column(Column::new(say::IMPORTED, "imported").sort("imported"), |one| count(one, Cell::number(one.imported)))
        .column(Column::new(say::SKIPPED, "skipped"), |one| if one.kind == "sales" { Cell::text("") } else { count(one, Cell::number(one.skipped)) })
        .column(Column::new(say::STATUS, "status"), status);
    if !may_remove {
        return table;
    }
    table.column(Column::page_only(say::ACTIONS), |one| Cell::markup(html! {
        @if is_removable(one) { a href=(address(REMOVAL, &[("id", &one.import_id)])) aria-label=(say::remove(&one.name)) { (say::REMOVE) } }
    }))
}

pub async fn latest(visitor: &Visitor) -> Result<Vec<FileImport>, Reject> {
    visitor.desk.readers.read(|connection| Ok(history::list(connection, None, LATEST)?)).await
}

fn upload_cards(visitor: &Visitor, editor: &Editor, mut drafts: Vec<Draft>) -> Html {
    let client = visitor.client();
    let kinds: Vec<&Kind> = KINDS.iter().filter(|kind| kind.is_open_to(&client)).collect();
    if kinds.is_empty() {
        return html! {};
    }
    let choices = preview::kind_choices(visitor, None);
    let form = html! {
        // The kind comes first, so that its limit is known while the file arrives.
        div.body { (editor.field(&Field::choice(preview::KIND, say::KIND, &choices))) (editor.field(&FILE)) }
        (hidden(&CARRIED.map(|name| (name, visitor.query.get(name)))))
        footer { button.main { (say::PREVIEW) } small { (say::NOTHING_YET) } }
    };
    drafts.retain(|draft| draft.stage != Stage::Booked);
    let drafts_card = card(
        say::OPEN_DRAFTS,
        html! {
            ul.rows { @for draft in &drafts {
                (link_row(&preview::address_of(&draft.id), &draft.name, draft.plan.kind.map_or("", |kind| kind.name), ""))
            } }
        },
    );
    let sample = |kind: &Kind| {
        html! {
            @if !kind.sample.is_empty() {
                a href=(address(SAMPLE, &[("kind", kind.code)])) aria-label=(say::sample_of(kind.name)) { (say::SAMPLE) }
            }
        }
    };
    html! {
        div.split {
            div.stack {
                (editor.form(ADDRESS, card_with(say::NEW_IMPORT, steps(&say::STEPS, 0), form)))
                @if !drafts.is_empty() { (drafts_card) }
            }
            div.stack { (card(say::YOUR_KINDS, html! { ul.rows { @for kind in &kinds { (row(kind.name, "", sample(kind))) } } })) }
        }
    }
}

async fn render(visitor: &Visitor, editor: &Editor) -> Reply {
    let (imports, drafts) = (latest(visitor).await?, preview::drafts(visitor).await?);
    let locale = &visitor.locale;
    let line = imports.first().map(|last| say::last_import(&last.name, &locale.day(&locale.date(last.time_ms))));
    let may_remove = visitor.client().may(REMOVE) && imports.iter().any(is_removable);
    let list = LIST.open(visitor, table(may_remove, visitor.client().may(products::SHOW)))?.sorted_by("-time")?;
    let imports = list.matching(imports);
    if list.is_export() {
        return list.export_rows("imports", &imports).await;
    }
    let head =
        Head::new(say::IMPORTS).line(line.unwrap_or_else(|| say::NO_IMPORTS.to_owned())).actions(export_menu(visitor));
    Ok(visitor.page(head, html! { (upload_cards(visitor, editor, drafts)) (list.card_of_rows(&imports, html! {})?) }))
}

async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let editor = Editor::new(&visitor.locale).with(&Field::hidden(preview::KIND), visitor.query.get(preview::KIND));
    render(&visitor, &editor).await
}

/// The same form with the same file has the same id, so that a double tap leads to one import.
fn draft_id(owner: &str, upload: &Upload) -> String {
    let request = upload.form.request().unwrap_or_else(|_| new_request_id());
    let mut digest = Context::new(&SHA256);
    digest.update(format!("{owner}\n{request}\n{}\n{}\n", upload.form.get(preview::KIND), upload.name).as_bytes());
    digest.update(&upload.file);
    kit::keys::hex(&digest.finish().as_ref()[..16])
}

/// Stores a file, starts its preview, and returns the id of its draft.
pub async fn receive(visitor: &Visitor, upload: Upload) -> Result<String, Reject> {
    // A task of its own: a second tap makes the browser drop the first request.
    let receiving = tokio::spawn(keep(visitor.clone(), upload));
    receiving.await.map_err(|_| Reject::new(Reason::ShuttingDown, say::BROKE_OFF))?
}

async fn keep(visitor: Visitor, upload: Upload) -> Result<String, Reject> {
    let visitor = &visitor;
    if upload.file.is_empty() {
        return Err(Reject::new(Reason::MissingField, say::NO_FILE).field(FILE.name));
    }
    let name: String = upload.name.chars().filter(|letter| !letter.is_control()).take(MAX_NAME).collect();
    // The latest price may be one for a store abroad.
    let currency = prices::usual_currency(visitor).await?;
    let mut values = BTreeMap::from([
        (CURRENCY.name, currency),
        (DATES.name, "auto".to_owned()),
        (TAX_INCLUDED.name, "yes".to_owned()),
    ]);
    values.extend(
        CARRIED.map(|name| (name, upload.form.get(name).to_owned())).into_iter().filter(|(_, value)| !value.is_empty()),
    );
    let values = values.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
    let owner = visitor.credentials.caller.principal().to_string();
    let id = draft_id(&owner, &upload);
    let draft = Draft {
        id: id.clone(),
        owner,
        name: if name.trim().is_empty() { say::FILE.to_owned() } else { name },
        plan: Plan { kind: Kind::of(upload.form.get(preview::KIND)), values, mapping: None },
        file: Bytes::new(),
        stage: Stage::Checking,
        outcome: Outcome::default(),
        has_skipped_file: false,
        run: 0,
        changed_ms: now_ms(),
    };
    let (added, file) = (draft.clone(), Bytes::from(upload.file));
    let adding = drafts::change(&visitor.desk, move |drafts| {
        if drafts.has(&added.id, added.changed_ms) { Ok(false) } else { drafts.add(added).map(|()| true) }
    });
    if adding.await?? {
        FILES.put(&visitor.desk, &id, file.clone()).await?;
        job::start(visitor, Draft { file, ..draft }).await;
    }
    Ok(id)
}

async fn upload(visitor: Visitor, request: Request) -> Reply {
    let limit_of = |form: &Form, head: &[u8]| recognise::limit(head, Kind::of(form.get(preview::KIND)));
    let upload = Upload::limited(request, limit_of).await?;
    visitor.may(SHOW)?;
    if !KINDS.iter().any(|kind| kind.is_open_to(&visitor.client())) {
        return Err(Reject::new(Reason::NotAllowed, say::NO_KINDS).into());
    }
    let editor = Editor::submitted(&visitor.locale, &upload.form);
    match receive(&visitor, upload).await {
        Ok(id) => Ok(redirect(&preview::address_of(&id))),
        Err(reject) => {
            editor.refuse(reject);
            render(&visitor, &editor).await
        }
    }
}

async fn sample(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let kind = Kind::of(visitor.query.get("kind")).filter(|kind| !kind.sample.is_empty());
    let kind = kind.ok_or_else(|| Reject::new(Reason::InvalidValue, say::NO_SAMPLE))?;
    let site = visitor.desk.sites.all().into_iter().find(|site| !site.is_retired).map(|site| site.name);
    let text = kind.sample.replace("{site}", &csv_field(site.as_deref().unwrap_or("Warehouse")));
    Ok(download(&format!("sample-{}", kind.code), format!("\u{feff}{text}")))
}

async fn confirm_removal(visitor: Visitor) -> Reply {
    visitor.may(REMOVE)?;
    let found =
        latest(&visitor).await?.into_iter().find(|one| one.import_id == visitor.query.get("id") && is_removable(one));
    let import = found.ok_or_else(|| Reject::new(Reason::InvalidValue, say::NO_IMPORT))?;
    let buttons = html! { a.button href=(ADDRESS) { (say::CANCEL) } button.main { (say::REMOVE_TITLE) } };
    let content = html! {
        div.body { p { (say::remove_effect(&say::count(&visitor.locale, import.imported, "row"), &import.name)) } }
        footer { (post_form(REMOVAL, &[("id", &import.import_id)], buttons)) }
    };
    Ok(visitor.page(Head::new(say::REMOVE_TITLE), html! { div.narrow { (card(&import.name, content)) } }))
}

async fn remove(visitor: Visitor, form: Form) -> Reply {
    visitor.may(REMOVE)?;
    let (id, by) = (form.get("id").to_owned(), visitor.credentials.caller.principal().clone());
    let removed = visitor.desk.writer.run(move |connection| sales::imports::remove(connection, &id, &by)).await;
    Ok(visitor.finish(ADDRESS, removed.map(|_| Flash::done(say::REMOVING))))
}

//! The page of one uploaded file: its kind, options and columns, the preview, and the result.

use axum::http::HeaderValue;
use kit::web::flash::Flash;
use kit::web::page::redirect;
use kit::web::problem::for_people;
use kit::web::request::{Form, Visitor, address};
use kit::web::{
    Cell, Column, Editor, Field, Head, Reply, Table, Tone, badge, card, card_with, download, more, notice, steps,
};
use maud::{Html, html};
use stockmesh_service::clock::now_ms;
use stockmesh_tables::Qualifier;
use stockmesh_types::{Currency, Reason, Reject};

use super::columns::{Column as FileColumn, Mapping};
use super::drafts::{self, Draft, FILES, Plan, SKIPPED_FILES, Stage};
use super::kinds::{CURRENCY, IGNORE_COLUMNS, KINDS, Kind, Reader};
use super::outcome::{Row, State};
use super::{SHOW, job, products, texts as say};

pub const ADDRESS: &str = "/imports/file";
pub const SKIPPED: &str = "/imports/skipped";
/// Name of the field that chooses the kind.
pub const KIND: &str = "kind";
const MAX_PROBLEMS: usize = 50;

pub fn address_of(id: &str) -> String {
    address(ADDRESS, &[("id", id)])
}

pub async fn drafts(visitor: &Visitor) -> Result<Vec<Draft>, Reject> {
    Ok(drafts::load(&visitor.desk).await?.of(visitor.credentials.caller.principal(), now_ms()))
}

/// The visitor's draft that the address names. Another person's draft is as absent as an expired one.
async fn find(visitor: &Visitor) -> Result<Option<Draft>, Reject> {
    Ok(drafts(visitor).await?.into_iter().find(|draft| draft.id == visitor.query.get("id")))
}

fn gone(visitor: &Visitor) -> Reply {
    Ok(visitor.finish(super::ADDRESS, Err(Reject::new(Reason::InvalidValue, say::GONE))))
}

pub fn kind_choices(visitor: &Visitor, current: Option<&Kind>) -> Vec<(&'static str, &'static str)> {
    let client = visitor.client();
    let kinds = KINDS.iter().filter(|kind| kind.is_open_to(&client) || current == Some(*kind));
    [("auto", say::RECOGNISE)].into_iter().chain(kinds.map(|kind| (kind.code, kind.name))).collect()
}

fn worded(visitor: &Visitor, message: &str) -> String {
    visitor.locale.with_site_names(&for_people(&say::for_page(message.trim())))
}

fn columns_card(visitor: &Visitor, kind: &Kind, columns: &[FileColumn], form: Option<&Form>) -> Html {
    let fields: Vec<(String, String)> = match kind.reader {
        Reader::Products => products::roles(&visitor.client()),
        _ => kind.fields().iter().map(|field| (field.name().to_owned(), say::field(field.name()))).collect(),
    };
    kit::web::mapping::columns_card(columns, &fields, form)
}

pub fn list_card<'a>(visitor: &Visitor, title: &str, lines: impl Iterator<Item = &'a str>) -> Html {
    let lines: Vec<String> = lines.map(|line| worded(visitor, line)).collect();
    html! { @if !lines.is_empty() { (card(title, html! { ul.rows { @for line in &lines { li { (line) } } } })) } }
}

fn rows_card(visitor: &Visitor, draft: &Draft) -> Html {
    let (outcome, is_booked) = (&draft.outcome, draft.stage == Stage::Booked);
    let is_sites = draft.plan.kind.is_some_and(|kind| kind.reader == Reader::Sites);
    let label = |state: State| match state {
        State::New if outcome.products.is_some() || (is_sites && !is_booked) => (Tone::Fine, say::TO_IMPORT),
        State::New => (Tone::Fine, if is_booked { say::IMPORTED } else { say::NEW }),
        State::There => (Tone::Neutral, say::THERE),
        State::Skipped => (Tone::Stop, say::SKIPPED),
    };
    let table = Table::<Row>::new()
        .column(say::ROW, |row| Cell::text(if row.line == 0 { String::new() } else { row.line.to_string() }))
        .column(Column::page_only(say::CONTENT).class("full"), |row| Cell::text(&row.what))
        .column(Column::page_only(say::RESULT).class("full"), |row| {
            let (tone, word) = label(row.state);
            Cell::markup(badge(tone, word)).note(worded(visitor, &row.why))
        });
    let header = html! {
        @for state in [State::New, State::There, State::Skipped] { @if outcome.count(state) > 0 {
            (badge(label(state).0, &format!("{} {}", say::number(&visitor.locale, outcome.count(state)), label(state).1.to_lowercase()))) " "
        } }
        @if draft.has_skipped_file { (more(&address(SKIPPED, &[("id", &draft.id)]), say::DOWNLOAD_SKIPPED)) }
    };
    let content = html! {
        @if outcome.rows.is_empty() { p.empty { (say::NO_ROWS) } } @else {
            (table.render(&visitor.locale, &outcome.rows))
            @if outcome.is_cut { footer { small { (say::FIRST_ROWS) } } }
        }
    };
    html! {
        (card_with(if is_booked { say::RESULT } else { say::PREVIEW }, header, content))
        (list_card(visitor, say::NOTES, outcome.notes.iter().map(String::as_str)))
    }
}

fn head(draft: &Draft) -> Head {
    Head::new(&draft.name).line(draft.plan.kind.map_or("", |kind| kind.effect))
}

fn count(visitor: &Visitor, draft: &Draft, state: State) -> String {
    // A product has many rows, and each is skipped by itself.
    let kind = draft.plan.kind.filter(|kind| state != State::Skipped || kind.reader != Reader::Products);
    say::count(&visitor.locale, draft.outcome.count(state), kind.map_or("row", |kind| kind.unit))
}

fn busy_page(visitor: &Visitor, draft: &Draft) -> Reply {
    let text = if draft.stage == Stage::Booking { say::BOOKING } else { say::CHECKING };
    let content = notice(Tone::Info, html! { (text) " " a href=(address_of(&draft.id)) { (say::REFRESH) } });
    let mut page = visitor.page(head(draft), content);
    page.headers_mut().insert("refresh", HeaderValue::from_static("3"));
    Ok(page)
}

/// `problems` came up after the booking.
fn result_page(visitor: &Visitor, draft: &Draft, problems: &[String]) -> Reply {
    let list = draft.plan.kind.and_then(|kind| kind.list).filter(|(_, method)| visitor.client().may(method));
    let actions = html! {
        @if let Some((path, _)) = list { a.button href=(path) { (say::VIEW) } }
        a.button href=(super::ADDRESS) { (say::ANOTHER) }
    };
    let summary = if draft.outcome.awaits_approval {
        let is_prices = draft.plan.kind.is_some_and(|kind| kind.reader == Reader::Prices);
        notice(Tone::Care, if is_prices { say::AWAITS_APPROVAL } else { say::ITEMS_AWAIT_APPROVAL })
    } else {
        let tone = if draft.outcome.count(State::Skipped) > 0 { Tone::Care } else { Tone::Fine };
        notice(tone, say::imported(&count(visitor, draft, State::New)))
    };
    Ok(visitor.page(head(draft).actions(actions), html! { (summary) (list_card(visitor, say::PROBLEMS, problems.iter().map(String::as_str))) (rows_card(visitor, draft)) }))
}

fn preview_page(visitor: &Visitor, draft: &Draft, editor: &Editor, form: Option<&Form>) -> Reply {
    let (outcome, kind) = (&draft.outcome, draft.plan.kind);
    let choices = kind_choices(visitor, kind);
    let options = html! {
        div.body { div.fields {
            (editor.field(&Field::choice(KIND, say::KIND, &choices)))
            @for field in kind.map(|kind| kind.options).unwrap_or_default() { (editor.field(field)) }
            @if outcome.questions().is_some() || Qualifier::is_asked_in(&outcome.problem) { (editor.field(&IGNORE_COLUMNS)) }
        } }
    };
    let is_ready = outcome.problem.is_empty() && outcome.count(State::New) > 0;
    let problem =
        if outcome.columns.is_empty() { say::for_fixed_columns(&outcome.problem) } else { outcome.problem.clone() };
    let content = html! {
        // Enter presses a form's first button.
        button.unseen name="do" value="preview" tabindex="-1" { (say::UPDATE) }
        (list_card(visitor, say::PROBLEMS, problem.lines().take(MAX_PROBLEMS)))
        (card_with(say::OPTIONS, steps(&say::STEPS, 1), options))
        @if let Some(kind) = kind.filter(|_| !outcome.columns.is_empty()) { (columns_card(visitor, kind, &outcome.columns, form)) }
        @if let Some(preview) = &outcome.products { (products::pages::summary(visitor, preview)) }
        @if outcome.problem.is_empty() { (rows_card(visitor, draft)) }
        @for preview in &outcome.statements { (super::statements::preview_card(visitor, preview)) }
        div.savebar {
            p { @if outcome.problem.is_empty() {
                b { (say::NOTHING_YET) }
                @if outcome.count(State::Skipped) > 0 { " " (say::will_skip(&count(visitor, draft, State::Skipped))) }
            } }
            button name="do" value="discard" formnovalidate { (say::DISCARD) }
            button.main[!is_ready] name="do" value="preview" { (say::UPDATE) }
            @if is_ready { button.main name="do" value="import" { (say::import(&count(visitor, draft, State::New))) } }
        }
    };
    Ok(visitor.page(head(draft), editor.form(&address_of(&draft.id), content)))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let Some(draft) = find(&visitor).await? else { return gone(&visitor) };
    match draft.stage {
        Stage::Checking | Stage::Booking => busy_page(&visitor, &draft),
        Stage::Booked if !draft.outcome.import_id.is_empty() => {
            Ok(redirect(&products::pages::address_of(&draft.outcome.import_id)))
        }
        Stage::Booked if draft.outcome.new_sites > 0 => {
            let business = desk_base::launcher::business(&visitor.desk).await?.unwrap_or_default();
            match crate::setup::progress_page(&business, draft.outcome.new_sites, &address_of(&draft.id)) {
                Some(page) => Ok(page),
                None => result_page(&visitor, &draft, &business.site_problems),
            }
        }
        Stage::Booked => result_page(&visitor, &draft, &[]),
        Stage::Previewed => {
            let kind = draft.plan.kind.map_or("", |kind| kind.code);
            let mut editor = Editor::new(&visitor.locale).with(&Field::hidden(KIND), kind);
            for (name, value) in &draft.plan.values {
                editor = editor.with(&Field::hidden(name), value);
            }
            preview_page(&visitor, &draft, &editor, None)
        }
    }
}

/// The mapping of a form. An unchanged one stays the reader's own, unless the reader failed with it.
fn mapping_of(kind: &Kind, draft: &Draft, form: &Form) -> Result<Option<Mapping>, Reject> {
    let columns = &draft.outcome.columns;
    if kind.reader == Reader::Products {
        // Only corrections are kept, each as a role and a position: the reader guesses the other columns again. A later one wins.
        let mut mapping = draft.plan.mapping.clone();
        for column in columns.iter().filter(|column| column.chosen(Some(form)) != column.field) {
            let role = Some(column.chosen(Some(form))).filter(|role| !role.is_empty()).unwrap_or("ignored");
            mapping.get_or_insert_default().push((role.to_owned(), column.at.to_string()));
        }
        return Ok(mapping);
    }
    let is_unchanged = columns.iter().all(|column| column.chosen(Some(form)) == column.field);
    if columns.is_empty() || (is_unchanged && draft.outcome.mapping.is_some()) {
        return Ok(draft.plan.mapping.clone());
    }
    let pairs = columns.iter().map(|column| (column.chosen(Some(form)).to_owned(), column.heading.clone()));
    let mapping: Mapping = pairs.filter(|(field, _)| !field.is_empty()).collect();
    for (at, (field, _)) in mapping.iter().enumerate() {
        let may_repeat = (field == "text" && kind.reader == Reader::Statements)
            || (field == "units" && job::has_site_columns(kind, &mapping));
        if !may_repeat && mapping[..at].iter().any(|(earlier, _)| earlier == field) {
            return Err(Reject::new(Reason::InvalidValue, say::mapped_twice(&say::field(field))));
        }
    }
    Ok(Some(mapping))
}

fn plan_of(draft: &Draft, editor: &Editor, form: &Form) -> Result<Plan, Reject> {
    let mut plan = Plan { kind: Kind::of(form.get(KIND)), mapping: None, values: draft.plan.values.clone() };
    // The form has the options and columns of the previewed kind.
    let Some(kind) = draft.plan.kind.filter(|_| plan.kind == draft.plan.kind) else { return Ok(plan) };
    for field in kind.options.iter().chain([&IGNORE_COLUMNS]) {
        let value = if editor.get(field).is_empty() && field.name != CURRENCY.name {
            String::new()
        } else {
            editor.text(field)?
        };
        if field.name == CURRENCY.name {
            Currency::entered(&value.to_uppercase()).map_err(|reject| editor.blame(field, reject))?;
        }
        if value.is_empty() {
            plan.values.remove(field.name);
        } else {
            plan.values.insert(field.name.to_owned(), value);
        }
    }
    plan.mapping = mapping_of(kind, draft, form)?;
    Ok(plan)
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SHOW)?;
    let Some(draft) = find(&visitor).await? else { return gone(&visitor) };
    let (desk, here) = (&visitor.desk, address_of(&draft.id));
    if draft.stage != Stage::Previewed {
        return Ok(redirect(&here));
    }
    if form.get("do") == "discard" {
        drafts::change(desk, move |drafts| drafts.discard(&draft.id, now_ms())).await?;
        return Ok(visitor.finish(super::ADDRESS, Ok(Flash::done(say::DISCARDED))));
    }
    let editor = Editor::submitted(&visitor.locale, &form);
    let plan = match plan_of(&draft, &editor, &form) {
        Ok(plan) => plan,
        Err(reject) => {
            editor.refuse(reject);
            return preview_page(&visitor, &draft, &editor, Some(&form));
        }
    };
    let wants_booking = form.get("do") == "import";
    let Some(file) = FILES.get(desk, &draft.id).await? else { return Ok(redirect(&here)) };
    let begun = drafts::change(desk, move |drafts| drafts.begin(&draft.id, plan, wants_booking, now_ms())).await?;
    let Some(begun) = begun else { return Ok(redirect(&here)) };
    let is_put_off = wants_booking && begun.stage != Stage::Booking;
    job::start(&visitor, Draft { file, ..begun }).await;
    if is_put_off {
        return Ok(visitor.finish(&here, Ok(Flash { tone: Tone::Care, ..Flash::done(say::CHANGED_PLAN) })));
    }
    Ok(redirect(&here))
}

pub async fn skipped(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let Some(draft) = find(&visitor).await? else { return gone(&visitor) };
    let file = SKIPPED_FILES.get(&visitor.desk, &draft.id).await?.unwrap_or_default();
    Ok(download("skipped-rows", String::from_utf8_lossy(&file).into_owned()))
}

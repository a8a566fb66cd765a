//! The way from a form to a change: its date and reason, who must approve it, its preview, and its outcome.

use axum::response::Response;
use kit::approvals::approves_alone;
use kit::store::Connection;
use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::request::Visitor;
use kit::web::{Cell, Entries, Field, Table, Tone};
use maud::{Html, html};
use stockmesh_desk_core::items::awaited_owners;
use stockmesh_office_proto::v1::{
    Category, FieldDifference, FieldEdit, ProductChange, ProductChangeState, ProductEdit, ProductOutcome,
    SubmitProductChangeRequest,
};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{BusinessDate, Reject};

use super::components::{label, products, value};
use crate::items;

pub const REASON: Field = Field::text("reason", "Reason").optional().hint("Shown to the approver, and kept.");
pub const FROM: Field = Field::date("from", "Takes effect on").optional().hint("Empty: at once.");
/// Differences that a preview lists.
pub const PREVIEWED: usize = 200;

pub fn edit(item: &str, field: &str, value: &str) -> FieldEdit {
    FieldEdit { item: item.to_owned(), field: field.to_owned(), value: value.to_owned() }
}

pub fn terms(entries: &Entries) -> Html {
    html! { div.fields { (entries.field(&FROM)) (entries.field(&REASON)) } }
}

/// A request with the form's date and reason, and no id yet.
pub fn request(
    locale: &Locale,
    entries: &Entries,
    products: Vec<ProductEdit>,
) -> Result<SubmitProductChangeRequest, Reject> {
    let from_time_ms = BusinessDate::parse(&entries.text(&FROM)?).map_or(0, |day| locale.first_moment(day));
    Ok(SubmitProductChangeRequest { reason: entries.text(&REASON)?, from_time_ms, products, ..Default::default() })
}

/// The owners who must approve, as `merchandising and finance`; empty: nobody. A business of one person waits for none of its own.
async fn approvers(visitor: &Visitor, mut owners: Vec<String>) -> Result<String, Reject> {
    let by = visitor.credentials.caller.principal().clone();
    if visitor.desk.readers.read(move |connection| Ok(approves_alone(connection, &by)?)).await? {
        let own = items::owners_of(&visitor.credentials);
        owners.retain(|word| own.iter().all(|owner| owner.word() != word.as_str()));
    }
    Ok(owners.join(" and "))
}

/// The approvers of the visitor's change of a published field, known before anything is typed.
pub async fn approvers_of(visitor: &Visitor, field: &str) -> Result<String, Reject> {
    let difference = FieldDifference { field: field.to_owned(), ..FieldDifference::default() };
    let is_governed = visitor.desk.config.get::<items::Settings>().governed;
    let owners = awaited_owners(&[difference], is_governed, &items::owners_of(&visitor.credentials));
    approvers(visitor, owners.into_iter().map(|owner| owner.word().to_owned()).collect()).await
}

/// The day on which the form's change takes effect; `None`: at once.
pub fn later_day(locale: &Locale, entries: &Entries) -> Option<String> {
    let day = BusinessDate::parse(entries.get(&FROM)).ok().filter(|day| locale.first_moment(*day) > now_ms());
    day.map(|day| day.to_string())
}

/// The consequence of saving, and the button's text. `verb` is the text if nothing has to wait.
pub fn announcement<'a>(locale: &Locale, entries: &Entries, approvers: &str, verb: &'a str) -> (String, &'a str) {
    let when = later_day(locale, entries).map(|day| format!("on {}", locale.day(&day)));
    match (approvers, when) {
        ("", None) => ("Takes effect at once.".to_owned(), verb),
        ("", Some(when)) => (format!("Takes effect {when}."), "Schedule"),
        (_, when) => {
            let when = when.unwrap_or_else(|| "then".to_owned());
            (format!("A second person must approve for {approvers}. It takes effect {when}."), "Send for approval")
        }
    }
}

pub struct Preview {
    pub change: ProductChange,
    pub outcomes: Vec<ProductOutcome>,
    pub approvers: String,
}

pub async fn preview(visitor: &Visitor, request: SubmitProductChangeRequest) -> Result<Preview, Reject> {
    let request = SubmitProductChangeRequest { validate_only: true, ..request };
    let answer = items::submit(&visitor.desk, &visitor.credentials, request).await?;
    let change = answer.change.unwrap_or_default();
    let approvers = approvers(visitor, change.awaited_owners.clone()).await?;
    Ok(Preview { change, outcomes: answer.preview, approvers })
}

pub async fn send(visitor: &Visitor, id: String, request: SubmitProductChangeRequest) -> Result<ProductChange, Reject> {
    let request = SubmitProductChangeRequest { request_id: id, ..request };
    Ok(items::submit(&visitor.desk, &visitor.credentials, request).await?.change.unwrap_or_default())
}

/// Whether a change has this id already, because its form was sent before.
pub async fn is_sent(visitor: &Visitor, id: &str) -> Result<bool, Reject> {
    let id = id.to_owned();
    visitor.desk.readers.read(move |connection: &Connection| Ok(items::change(connection, &id).is_ok())).await
}

/// Makes the refusal of a form's one product name the form's own field. `skus` are those of its lines `variants`.
pub fn in_form<'a>(reject: Reject, skus: impl IntoIterator<Item = &'a str>) -> Reject {
    let path = reject.field.trim_start_matches("products[0].").to_owned();
    let in_line = skus.into_iter().enumerate().find_map(|(at, sku)| {
        path.strip_prefix(format!("variants[{sku}].").as_str()).map(|name| format!("variants[{at}].{name}"))
    });
    reject.field(in_line.unwrap_or(path))
}

pub fn is_applied(change: &ProductChange) -> bool {
    change.state() == ProductChangeState::Done && change.refused == 0
}

pub fn flash(locale: &Locale, change: &ProductChange) -> Flash {
    let (tone, text) = match change.state() {
        ProductChangeState::Done if change.refused > 0 => (Tone::Care, format!("{} refused", products(change.refused))),
        ProductChangeState::Done if change.applied > 1 => (Tone::Fine, format!("{} changed", products(change.applied))),
        ProductChangeState::Done => (Tone::Fine, "Saved".to_owned()),
        ProductChangeState::Waiting => {
            (Tone::Care, format!("Waits for approval by {}", change.awaited_owners.join(" and ")))
        }
        ProductChangeState::Rejected => (Tone::Fine, "Change rejected".to_owned()),
        ProductChangeState::Withdrawn => (Tone::Fine, "Change withdrawn".to_owned()),
        _ if change.from_time_ms > now_ms() => {
            (Tone::Fine, format!("Scheduled for {}", locale.day(&locale.date(change.from_time_ms))))
        }
        _ => (Tone::Info, "The change is under way".to_owned()),
    };
    Flash { tone, ..Flash::done(text) }
}

/// Leads to `done` once a change is applied, and otherwise to the change's page, which has its progress and refusals.
pub fn finish(visitor: &Visitor, change: &ProductChange, done: &str) -> Response {
    let page = if is_applied(change) { done.to_owned() } else { items::change_address(&change.change_id) };
    visitor.finish(&page, Ok(flash(&visitor.locale, change)))
}

/// The first `most` rows of these products' values, before and after. A newly published variant has one row for all its values.
pub fn differences(locale: &Locale, categories: &[Category], outcomes: &[ProductOutcome], most: usize) -> Html {
    let mut rows: Vec<(&ProductOutcome, &[FieldDifference])> = Vec::new();
    for outcome in outcomes {
        let groups = outcome
            .differences
            .chunk_by(|one, next| one.is_publication && next.is_publication && one.item == next.item);
        rows.extend(groups.map(|group| (outcome, group)));
    }
    let left = rows.len().saturating_sub(most);
    rows.truncate(most);
    let shown = |one: &FieldDifference, stored: &str| value(locale, categories, &one.field, stored);
    let table = Table::<(&ProductOutcome, &[FieldDifference])>::new()
        .column("Item", |(outcome, group)| {
            Cell::text(if outcome.name.is_empty() { &outcome.product_id } else { &outcome.name })
                .sku_note(&group[0].item)
        })
        .column("Field", |(_, group)| {
            Cell::text(if group[0].is_publication { "New item".to_owned() } else { label(&group[0].field) })
        })
        .column("Before", |(_, group)| {
            Cell::markup(html! { @if !group[0].before.is_empty() { del { (shown(&group[0], &group[0].before)) } } })
        })
        .column("After", |(_, group)| {
            Cell::markup(html! { @for (at, one) in group.iter().enumerate() {
                @if at > 0 { ", " }
                @if one.is_publication { (label(&one.field)) " " }
                @if one.after.is_empty() { "None" } @else { ins { (shown(one, &one.after)) } }
            } })
        });
    html! {
        @if !rows.is_empty() { (table.render(locale, &rows)) }
        @if left > 0 { p.body { "And " (left) " more." } }
    }
}

/// The refused ones among these products, with their reasons.
pub fn refusals(locale: &Locale, outcomes: &[ProductOutcome]) -> Html {
    let refused: Vec<&ProductOutcome> = outcomes.iter().filter(|outcome| !outcome.problem.is_empty()).collect();
    let table = Table::<&ProductOutcome>::new()
        .column("Not changed", |outcome| Cell::text(&outcome.product_id).note(&outcome.name))
        .column("Reason", |outcome| Cell::text(locale.with_site_names(&outcome.problem)));
    html! { @if !refused.is_empty() { (table.render(locale, &refused)) } }
}

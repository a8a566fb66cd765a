//! The audit log, with filters and export.

use jiff::civil::Date;
use jiff::tz::TimeZone;
use kit::Desk;
use kit::store::audit;
use kit::web::locale::Locale;
use kit::web::request::{Visitor, address};
use kit::web::{Batch, Cell, Column, Field, Head, List, Reply, Selection, Table, export_menu};
use maud::{Html, html};
use stockmesh_office_proto::v1::{AuditEntry, FieldChange, ListAuditEntriesRequest};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Principal, PrincipalKind, Reject};

use super::{AUDIT, SHOW_AUDIT, say};
use crate::people::grpc::audit_entries;
use crate::people::sessions::{FAILED, SIGNED_IN};

/// Id of the list of suggestions for [`ACTION`].
const KINDS: &str = "kinds";

const SUBJECT: Field = Field::text("subject", say::SUBJECT);
const SEARCH: Field = Field::search("q", "Supplier, item or person");
const BY: Field = Field::text("by", say::WHO);
const ACTION: Field = Field::text("action", say::ACTION).datalist(KINDS);
const FROM: Field = Field::date("from", say::FROM);
const UNTIL: Field = Field::date("until", say::UNTIL);
/// Each view but the first is named after its kind of action.
const LIST: List = List {
    views: &[("all", say::ALL, ""), (SIGNED_IN, say::SIGN_INS, ""), (FAILED, say::FAILED_SIGN_INS, "")],
    filters: &[(SEARCH, ""), (BY, ""), (ACTION, ""), (SUBJECT, ""), (FROM, ""), (UNTIL, "")],
    empty: say::AUDIT_EMPTY,
};

/// The actor as people know them.
pub fn actor(entry: &AuditEntry) -> String {
    match Principal::parse(&entry.by) {
        Some(Principal { kind: PrincipalKind::System, id }) if id == "launcher" => "The server".to_owned(),
        Some(Principal { kind: PrincipalKind::User | PrincipalKind::System, id }) => id,
        Some(Principal { kind: PrincipalKind::Desk, .. }) => "Stockmesh".to_owned(),
        _ => entry.by.clone(),
    }
}

/// Names the sites in a logged value, also those of roles such as `associate@store-1`.
fn with_names(locale: &Locale, value: &str) -> String {
    let name = |word: &str| match word.split_once('@') {
        Some((role, site)) if locale.with_site_names(site) != site => format!("{role} at {site}"),
        _ => word.to_owned(),
    };
    locale.with_site_names(&value.split(' ').map(name).collect::<Vec<_>>().join(" "))
}

/// The values that an action changed, before and after.
pub fn changes(locale: &Locale, entry: &AuditEntry) -> Html {
    html! {
        @for FieldChange { field, before, after } in &entry.changes {
            div {
                (say::label(field)) ": "
                @if !before.is_empty() { del { (with_names(locale, before)) } " " }
                @if !after.is_empty() { ins { (with_names(locale, after)) } }
            }
        }
        @if entry.times > 1 { div { (say::times(entry.times)) } }
    }
}

fn table(locale: &Locale) -> Table<'_, AuditEntry> {
    let only = |filter: &Field<'_>, value: &str| address(AUDIT, &[(filter.name, value)]);
    let year = move |time_ms: i64| locale.date(time_ms).chars().take(4).collect::<String>();
    let this_year = year(now_ms());
    let when = move |entry: &AuditEntry| {
        Cell::time(entry.time_ms).note(Some(year(entry.time_ms)).filter(|year| *year != this_year).unwrap_or_default())
    };
    let changed = move |entry: &AuditEntry| {
        let text = |change: &FieldChange| format!("{}: {} → {}", change.field, change.before, change.after);
        Cell::text(entry.changes.iter().map(text).collect::<Vec<_>>().join("; ")).shown(changes(locale, entry))
    };
    Table::<AuditEntry>::new()
        .column(Column::new(say::WHEN, "time"), when)
        .column(Column::new(say::WHO, "by"), move |entry| {
            Cell::text(&entry.by).shown(html! { (actor(entry)) }).link(only(&BY, &entry.by))
        })
        .column(Column::new(say::ACTION, "action"), move |entry| {
            Cell::text(&entry.action).shown(html! { (say::label(&entry.action)) }).link(only(&ACTION, &entry.action))
        })
        .column(Column::new(say::SUBJECT, "subject"), move |entry| {
            match (entry.subject.as_str(), entry.subject_name.as_str()) {
                ("", _) => Cell::default(),
                (subject, "") => {
                    Cell::text(subject).shown(html! { (with_names(locale, subject)) }).link(only(&SUBJECT, subject))
                }
                (subject, name) => Cell::text(subject).shown(html! { (name) }).link(only(&SUBJECT, subject)),
            }
        })
        .column(Column::new(say::CHANGES, "changes").class("full"), changed)
        .column(Column::export_only("times"), |entry| Cell::number(entry.times))
        .column(Column::export_only("subject_name"), |entry| Cell::text(&entry.subject_name))
}

/// The beginning of a day in the time zone of the pages.
fn midnight(desk: &Desk, day: Option<Date>) -> Option<i64> {
    let zone = desk.config.pages.as_ref().and_then(|pages| TimeZone::get(&pages.time_zone).ok());
    Some(day?.to_zoned_datetime(zone.unwrap_or(TimeZone::UTC)).ok()?.timestamp().as_millisecond())
}

async fn load(visitor: &Visitor, selection: Selection) -> Result<Batch<AuditEntry>, Reject> {
    let desk = &visitor.desk;
    let action = match (selection.view, selection.get(&ACTION)) {
        ("all", action) | (action, "") => action,
        (view, action) if view == action => action,
        _ => return Ok(Batch { rows: Vec::new(), next_page_token: String::new() }),
    };
    let [from, until] = [&FROM, &UNTIL].map(|filter| selection.get(filter).parse::<Date>().ok());
    let request = ListAuditEntriesRequest {
        by: selection.get(&BY).to_owned(),
        action: action.to_owned(),
        search: selection.get(&SEARCH).to_owned(),
        subject: selection.get(&SUBJECT).to_owned(),
        from_time_ms: midnight(desk, from).unwrap_or(0),
        until_time_ms: midnight(desk, until.and_then(|day| day.tomorrow().ok())).unwrap_or(0),
        page_size: i32::try_from(selection.size).unwrap_or(i32::MAX),
        page_token: selection.page_token.clone(),
    };
    let answer = audit_entries(&visitor.client(), request).await?;
    Ok(Batch { rows: answer.entries, next_page_token: answer.next_page_token })
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW_AUDIT)?;
    let list = LIST.open(&visitor, table(&visitor.locale))?;
    if list.is_export() {
        return list.export("audit-log", |selection| load(&visitor, selection)).await;
    }
    let batch = load(&visitor, list.selection()).await?;
    let kinds = visitor.desk.readers.read(|connection| Ok(audit::kinds(connection)?)).await?;
    let main = html! {
        (list.card(&batch, html! {}))
        datalist id=(KINDS) { @for kind in &kinds { option value=(kind) { (say::label(kind)) } } }
    };
    Ok(visitor.page(Head::new(say::AUDIT).line(say::AUDIT_LINE).actions(export_menu(&visitor)), main))
}

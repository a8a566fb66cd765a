//! Changes of products: their list, one with its values before and after, and the decision about it.

use kit::store::{Connection, Stop, params};
use kit::web::request::{Form, Visitor};
use kit::web::{
    Batch, Cell, Change, Column, Head, List, MAX_WAITING, Reply, Selection, Table, Tone, Waiting, badge, card,
    card_with, export_menu, facts, meter, more, post_form,
};
use maud::{Html, html};
use stockmesh_desk_core::items::Owner;
use stockmesh_office_proto::v1::{
    Category, ProductChange, ProductChangeState as State, ProductOutcome, ProductOutcomeState,
};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Reason, Reject};

use super::components::{counted, person, products, sections};
use super::review::{self, PREVIEWED, differences, refusals};
use super::{item, list};
use crate::items::{self, ChangeFilter};

pub const LIST_ADDRESS: &str = "/items/changes";
pub const ADDRESS: &str = "/items/change";
/// Products on a change's page.
const PAGE: usize = 25;
/// Open changes of each state on a product's page.
const OPEN: usize = 5;

/// States are the numbers of `ProductChangeState`.
const LIST: List = List {
    views: &[
        ("all", "All", "state > 2 AND products > 0"),
        ("waiting", "Awaiting approval", "state = 3"),
        ("scheduled", "Scheduled", "state IN (4, 5)"),
        ("done", "Done", "state = 6 AND products > 0"),
        ("stopped", "Rejected or withdrawn", "state IN (7, 8)"),
    ],
    filters: &[],
    empty: "No changes yet",
};

fn state(change: &ProductChange) -> (Tone, &'static str) {
    match change.state() {
        State::Waiting => (Tone::Care, "Awaiting approval"),
        State::Scheduled => (Tone::Info, "Scheduled"),
        State::Done if change.refused == 0 => (Tone::Fine, "Done"),
        State::Done if change.applied == 0 => (Tone::Stop, "Refused"),
        State::Done => (Tone::Care, "Partly refused"),
        State::Rejected => (Tone::Neutral, "Rejected"),
        State::Withdrawn => (Tone::Neutral, "Withdrawn"),
        _ => (Tone::Info, "In progress"),
    }
}

fn title(change: &ProductChange, first: Option<&ProductOutcome>) -> String {
    match first.filter(|first| change.products == 1 && !first.name.is_empty()) {
        Some(first) => format!("Change of {}", first.name),
        None => format!("Change of {}", products(change.products)),
    }
}

/// The waiting changes that the visitor may approve.
pub async fn to_approve(visitor: &Visitor) -> Result<Waiting, Reject> {
    let credentials = visitor.credentials.clone();
    let read = move |connection: &Connection| {
        let filter = ChangeFilter { state: State::Waiting, ..ChangeFilter::default() };
        let waiting = items::changes(connection, &filter, usize::try_from(MAX_WAITING).unwrap_or(0) + 1)?;
        Ok(waiting.iter().filter(|(_, change)| items::may_approve(connection, change, &credentials).is_ok()).count())
    };
    let count = i64::try_from(visitor.desk.readers.read(read).await?).unwrap_or(MAX_WAITING);
    Ok(Waiting { count, late: 0, label: "to approve" })
}

async fn load(visitor: &Visitor, selection: Selection) -> Result<Batch<(String, ProductChange)>, Reject> {
    let read = move |connection: &Connection| {
        let Batch { rows: found, next_page_token } =
            selection.select(connection, "item_change", &["number"], |row| {
                Ok([(row.get::<i64>("number")?, row.message::<ProductChange>("body")?)])
            })?;
        let mut rows = Vec::new();
        for (number, change) in found {
            let first = items::outcomes(connection, number, ProductOutcomeState::Unspecified, None, 1)?;
            rows.push((title(&change, first.first()), change));
        }
        Ok(Batch { rows, next_page_token })
    };
    visitor.desk.readers.read(read).await
}

pub async fn list(visitor: Visitor) -> Reply {
    visitor.may(items::SHOW_CHANGES)?;
    let table = Table::<(String, ProductChange)>::new()
        .column("Change", |(title, change)| Cell::text(title).link(items::change_address(&change.change_id)))
        .column("Status", |(_, change)| Cell::text(state(change).1).shown(badge(state(change).0, state(change).1)))
        .column("Reason", |(_, change)| Cell::text(&change.reason))
        .column("By", |(_, change)| Cell::text(person(&change.requester)))
        .column(Column::new("Requested", "requested").sort("number"), |row| Cell::time(row.1.requested_time_ms))
        .column("Takes effect", |(_, change)| Cell::time(change.from_time_ms));
    let list = LIST.open(&visitor, table)?.sorted_by("-requested")?;
    if list.is_export() {
        return list.export("item-changes", |selection| load(&visitor, selection)).await;
    }
    let (batch, own) = (load(&visitor, list.selection()).await?, to_approve(&visitor).await?.count);
    let sql = "SELECT count(*) FROM item_change WHERE state = 3";
    let waiting: i64 = visitor.desk.readers.read(move |connection| Ok(connection.one(sql, params![])?)).await?;
    let line = format!("{} approval, {own} of them yours.", counted(waiting, "change awaits", "changes await"));
    let first_step = html! { a.button href=(list::ADDRESS) { "See the items" } };
    let card = list.counts(&[("waiting", waiting)]).card(&batch, first_step);
    let head = Head::new("Changes of items").line(line).actions(export_menu(&visitor));
    Ok(visitor.page(head, html! { (sections(&visitor)) (card) }))
}

/// The card of a change that has not begun, with the buttons that are the visitor's.
fn open_card(visitor: &Visitor, change: &ProductChange, may_approve: bool, differences: Html) -> Html {
    let (locale, owners) = (&visitor.locale, items::owners_of(&visitor.credentials));
    let is_own = change.requester == visitor.credentials.caller.principal().to_string();
    let is_awaited = |owner: &Owner| change.awaited_owners.iter().any(|word| word == owner.word());
    let may_stop = is_own || owners.iter().any(|owner| *owner == Owner::Merchandising || is_awaited(owner));
    let title = match change.state() {
        State::Waiting if may_approve => "Change awaiting your approval".to_owned(),
        State::Waiting => format!("Change awaiting approval by {}", change.awaited_owners.join(" and ")),
        _ => "Scheduled change".to_owned(),
    };
    let (href, is_later) = (items::change_address(&change.change_id), change.from_time_ms > now_ms());
    let buttons = html! {
        button name="do" value="reject" { @if is_own { "Withdraw" } @else { "Reject" } }
        @if may_approve { button.main name="do" value="approve" { "Approve" } }
    };
    let actions = html! {
        @if !may_approve && owners.iter().any(is_awaited) { span.quiet { "You wrote part of it, so somebody else approves." } }
        @if visitor.path != ADDRESS { a href=(href) { "See the change" @if change.products > 1 { " of all " (products(change.products)) } } }
        // A part of a change is no basis for deciding all of it.
        @if may_stop && visitor.client().may(items::DECIDE) && (visitor.path == ADDRESS || change.products == 1) {
            (post_form(&href, &[], buttons))
        }
    };
    let by = html! {
        (person(&change.requester)) ", " (locale.since(change.requested_time_ms, now_ms()))
        @if is_later { ". Takes effect on " (locale.day(&locale.date(change.from_time_ms))) }
    };
    html! { (Change { title: &title, by, differences, reason: &change.reason, actions }) }
}

/// The cards of a product's changes that wait for approval, or for their day.
pub async fn of_product(visitor: &Visitor, product_id: &str, categories: &[Category]) -> Result<Html, Reject> {
    if !visitor.client().may(items::SHOW_CHANGES) {
        return Ok(html! {});
    }
    let (id, credentials) = (product_id.to_owned(), visitor.credentials.clone());
    let read = move |connection: &Connection| {
        let mut open = Vec::new();
        for state in [State::Waiting, State::Scheduled] {
            let filter = ChangeFilter { state, product_id: id.clone(), before: None };
            for (number, change) in items::changes(connection, &filter, OPEN)? {
                let sql = "SELECT outcome FROM item_change_row INDEXED BY item_change_row_by_product \
                           WHERE product_id = ?1 AND number = ?2";
                let own: Vec<ProductOutcome> =
                    connection.all_with(sql, params![id, number], |row| row.message("outcome"))?;
                open.push((items::may_approve(connection, &change, &credentials).is_ok(), change, own));
            }
        }
        Ok(open)
    };
    let open = visitor.desk.readers.read(read).await?;
    Ok(html! { @for (may_approve, change, own) in &open {
        (open_card(visitor, change, *may_approve, differences(&visitor.locale, categories, own, PREVIEWED)))
    } })
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(items::SHOW_CHANGES)?;
    let (locale, query, credentials) = (&visitor.locale, &visitor.query, visitor.credentials.clone());
    let (id, after, only_refused) =
        (query.get("change").to_owned(), query.number("after"), query.get("view") == "refused");
    let read = move |connection: &Connection| -> Result<_, Stop> {
        let (number, change) = items::change(connection, &id)?;
        let state = if only_refused { ProductOutcomeState::Refused } else { ProductOutcomeState::Unspecified };
        let outcomes = items::outcomes(connection, number, state, after, PAGE + 1)?;
        let may_approve = items::may_approve(connection, &change, &credentials).is_ok();
        let only = outcomes.first().filter(|_| change.products == 1).map_or("", |first| first.product_id.as_str());
        let product = items::product(connection, only)?;
        Ok((change, outcomes, may_approve, product, items::categories(connection)?))
    };
    let (change, mut outcomes, may_approve, product, categories) = visitor.desk.readers.read(read).await?;
    let next = outcomes.get(PAGE).map(|_| outcomes[PAGE - 1].position.to_string());
    outcomes.truncate(PAGE);
    let here = |changes: &[(&str, &str)]| query.address_with(ADDRESS, changes);
    let values = html! {
        (refusals(locale, &outcomes)) (differences(locale, &categories, &outcomes, usize::MAX))
        @if after.is_some() || next.is_some() { div.body.row {
            @if after.is_some() { a.button href=(here(&[("after", "")])) { "First products" } }
            @if let Some(next) = &next { a.button href=(here(&[("after", next.as_str())])) { "Next products" } }
        } }
    };
    let settled = change.applied + change.refused;
    let progress =
        html! { (settled) " of " (products(change.products)) " " (meter(settled.into(), change.products.into())) };
    let deciders: Vec<String> = change.deciders.iter().map(|decider| person(decider)).collect();
    let details = facts(&[
        ("Requested by", &person(&change.requester)),
        ("Requested", &locale.time(change.requested_time_ms)),
        ("Reason", &change.reason),
        ("Takes effect", &locale.time(change.from_time_ms)),
        ("Decided by", &deciders.join(", ")),
        ("Progress", &progress),
    ]);
    let other_view = html! {
        @if only_refused { (more(&here(&[("view", ""), ("after", "")]), "Show all")) }
        @else if change.refused > 0 { (more(&here(&[("view", "refused"), ("after", "")]), "Show only the refused")) }
    };
    let main = if matches!(change.state(), State::Waiting | State::Scheduled) {
        html! { (open_card(&visitor, &change, may_approve, values)) (card_with("Details", other_view, details)) }
    } else {
        html! { (card_with("Details", other_view, details)) (card("Before and after", values)) }
    };
    let (tone, text) = state(&change);
    let line = match change.state() {
        State::Waiting | State::Scheduled => "Nothing has changed yet.".to_owned(),
        State::Rejected | State::Withdrawn => "Nothing was changed.".to_owned(),
        _ => format!("{} changed, {} refused, {} as they were.", change.applied, change.refused, change.unchanged),
    };
    let head = Head::new(title(&change, outcomes.first())).badges(badge(tone, text)).line(line).actions(html! {
        @if change.state() == State::Applying { a.button href=(here(&[])) { "Refresh" } }
        a.button href=(LIST_ADDRESS) { "All changes" }
        @if let Some(product) = &product { a.button href=(item::link(&product.id)) { "Open the item" } }
    });
    Ok(visitor.page(head, main))
}

pub async fn decide(visitor: Visitor, form: Form) -> Reply {
    visitor.may(items::DECIDE)?;
    let (id, verb) = (visitor.query.get("change"), form.get("do"));
    let outcome = match verb {
        "approve" | "reject" => items::decide(&visitor.desk, &visitor.credentials, id, verb == "approve").await,
        _ => Err(Reject::new(Reason::MissingField, "approve or reject the change")),
    };
    Ok(visitor.finish(&items::change_address(id), outcome.map(|change| review::flash(&visitor.locale, &change))))
}

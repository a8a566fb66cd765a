//! The page of one case: its subjects to tick, and the ways to resolve them.

use axum::extract::State;
use kit::web::request::{Form, Visitor};
use kit::web::{Cell, Column, Editor, Field, Head, Reply, Table, card, hidden};
use maud::html;
use stockmesh_desk_core::cases::Subject;
use stockmesh_service::clock::now_ms;
use stockmesh_types::Reject;

use super::acts::{ADDRESS, MOST, act, way_fields, written};
use super::exception_page::{address_of, links};
use super::pages::{Pages, back, has_exception_pages, load_board};
use super::resolutions::Way;
use super::{SHOW, held_orders, texts as say};
use crate::alerts::subjects::Reference;

const RESOLUTION: Field = Field::text("words", say::RESOLUTION).optional().hint(say::NO_NAMES).path("resolution");

/// `form` is the query, or the form that was refused.
async fn page(pages: &Pages, visitor: &Visitor, form: &Form, refusal: Option<&Reject>) -> Reply {
    let (shown, client, locale) = (load_board(pages, visitor).await?, visitor.client(), &visitor.locale);
    let way_back = html! { p { a href=(back(form)) { (say::BACK) } } };
    let Some(open) = shown.content.open.iter().find(|open| open.case.key() == form.get("key")) else {
        return Ok(visitor.page(Head::new(say::GONE), way_back));
    };
    let orders = held_orders::cards(visitor, &open.case).await?;
    let (subjects, editor) = (&open.case.subjects, Editor::retry(locale, refusal.map(|reject| (form, reject))));
    let say::Proposal { what, why, button } = say::proposal(locale, open);
    let may_settle = open.way != Way::Settle
        && Way::Settle.is_allowed(&client, &open.case)
        && subjects.iter().all(|of| of.exception > 0 && of.node_exception.is_empty());
    let has_ticks = may_settle || (open.is_allowed && !button.is_empty());
    let references = |of: &Subject| shown.content.names.references(locale, &open.case.node, &of.topic);
    let description = |of: &Subject| say::description(locale, &shown.content.names, of);
    let name = |of: &Subject| references(of).first().map_or_else(|| description(of), |first| first.text.clone());
    let mut table = Table::<Subject>::new();
    if has_ticks {
        table = table.column(Column::page_only(say::SELECT).class("thin"), |of| {
            let is_ticked = refusal.is_none() || form.all("of").any(|sent| sent == written(of));
            Cell::markup(
                html! { input type="checkbox" name="of" value=(written(of)) checked[is_ticked] aria-label=(name(of)); },
            )
        });
    }
    table = table
        .column(say::SUBJECT, |of| match references(of).as_slice() {
            [] => Cell::text(description(of)),
            references => Cell::markup(links(visitor, references)).note(description(of)),
        })
        .column(say::SINCE, |of| Cell::markup(locale.brief(of.since_ms, now_ms())));
    if has_exception_pages(open) {
        table = table.column(Column::page_only(say::DETAILS).class("thin"), |of| {
            Cell::markup(html! { a.button href=(address_of(of)) { (say::OPEN) span.unseen { " " (name(of)) } } })
        });
    }
    let actions = html! {
        div.body {
            p { b { (what) } } p.quiet { (why) }
            @if open.is_allowed && !button.is_empty() {
                @if open.way == Way::Settle { (editor.field(&RESOLUTION)) }
                button.main { (button) }
            }
        }
        @if may_settle { div.body { p.quiet { (say::OTHER_WAY) } button name="way" value="settle" { (say::MARK_RESOLVED) } } }
    };
    let content = html! {
        (way_fields(open, form)) (hidden(&[("key", form.get("key"))]))
        div.split { div.card { div.list { (table.render(locale, &subjects[..subjects.len().min(MOST)])) } } (card(say::ACTIONS, actions)) }
    };
    let main = html! {
        (shown.strip(locale, say::COORDINATOR))
        fieldset.stack disabled[shown.as_of_ms.is_some()] { (editor.form(ADDRESS, content)) }
        (orders)
        (way_back)
    };
    let site =
        html! { @if !open.case.node.is_empty() { (links(visitor, &[Reference::site(locale, &open.case.node)])) } };
    Ok(visitor.page(Head::new(say::title(locale, &open.case)).line(site), main))
}

pub async fn show(State(pages): State<Pages>, visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    page(&pages, &visitor, &visitor.query, None).await
}

pub async fn resolve(State(pages): State<Pages>, visitor: Visitor, form: Form) -> Reply {
    visitor.may(SHOW)?;
    match act(&visitor.client(), &form.request()?, &form).await {
        Err(reject) if !form.get(RESOLUTION.name).is_empty() => page(&pages, &visitor, &form, Some(&reject)).await,
        outcome => Ok(visitor.finish(&back(&form), outcome)),
    }
}

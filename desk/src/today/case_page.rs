//! The page of one case: its subjects to tick, and the ways to resolve them.

use axum::extract::State;
use kit::web::request::{Form, Visitor, encoded};
use kit::web::{Cell, Column, Editor, Field, Head, Reply, Table, card, hidden};
use maud::html;
use stockmesh_desk_core::cases::Subject;
use stockmesh_service::clock::now_ms;
use stockmesh_types::Reject;

use super::acts::{ADDRESS, MOST, act, way_fields, written};
use super::pages::{Pages, back, load_board};
use super::resolutions::Way;
use super::{SHOW, texts as say};

const RESOLUTION: Field = Field::text("words", say::RESOLUTION).optional().hint(say::NO_NAMES).path("resolution");

/// `form` is the query, or the form that was refused.
async fn page(pages: &Pages, visitor: &Visitor, form: &Form, refusal: Option<&Reject>) -> Reply {
    let (shown, client, locale) = (load_board(pages, visitor).await?, visitor.client(), &visitor.locale);
    let way_back = html! { p { a href=(back(form)) { (say::BACK) } } };
    let Some(open) = shown.content.open.iter().find(|open| open.case.key() == form.get("key")) else {
        return Ok(visitor.page(Head::new(say::GONE), way_back));
    };
    let (subjects, editor) = (&open.case.subjects, Editor::retry(locale, refusal.map(|reject| (form, reject))));
    let say::Proposal { what, why, button } = say::proposal(locale, open);
    let may_settle = open.way != Way::Settle
        && Way::Settle.is_allowed(&client, &open.case)
        && subjects.iter().all(|of| of.exception > 0 && !of.at_node);
    let sees_orders = client.may(crate::order_pages::FIND);
    let table = Table::<Subject>::new()
        .column(say::SUBJECT, |of| {
            let (name, note) = if of.order_id.is_empty() { (&of.text, "") } else { (&of.order_id, of.text.as_str()) };
            let is_ticked = refusal.is_none() || form.all("of").any(|sent| sent == written(of));
            Cell::tick("of", &written(of), is_ticked, name).note(note)
        })
        .column(say::SINCE, |of| Cell::markup(locale.brief(of.since_ms, now_ms())))
        .column(Column::page_only("").class("thin"), |of| {
            let link = html! { a.button href={ "/orders/" (encoded(&of.order_id)) } { (say::OPEN) span.unseen { " " (of.order_id) } } };
            if sees_orders && !of.order_id.is_empty() { Cell::markup(link) } else { Cell::default() }
        });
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
        (way_back)
    };
    Ok(visitor.page(Head::new(say::title(&open.case)).line(&open.case.node), main))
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

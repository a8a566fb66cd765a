//! Pages for customer messages: editable templates with a preview, and unsent messages.

use std::sync::Arc;

use axum::Router;
use axum::extract::Path;
use axum::response::Response;
use axum::routing::{get, post};
use desk_base::mail::{Mail, html as part};
use kit::Desk;
use kit::store::Connection;
use kit::web::flash::Flash;
use kit::web::problem::for_people;
use kit::web::request::{Form, Visitor, encoded};
use kit::web::service_client::ServiceClient;
use kit::web::{
    Cell, Column, Editor, Field, Head, List, Reply, Table, Tone, action, badge, card, notice, post_form, row,
};
use maud::{Html, html};
use stockmesh_types::{Principal, Reject};

use super::grpc::{kind_of, preview, repeat, replace_link, set_text, switch};
use super::tables::{self, MessageRow, Text};
use super::{SHOW, texts as say};

/// Method behind the button that revokes a link.
const REPLACE_LINK: &str = "stockmesh.desk.v1.MessageService/ReplaceOrderLink";
const UNSENT: List = List { views: &[("unsent", say::UNSENT, "state <> 'sent'")], filters: &[], empty: say::ALL_SENT };

pub fn routes(desk: &Arc<Desk>) -> Router {
    Router::new()
        .route("/messages", get(list).post(resend))
        .route("/messages/{kind}", get(show).post(change))
        .route("/orders/{id}/link", post(new_link))
        .with_state(Arc::clone(desk))
}

fn principal(visitor: &Visitor) -> Principal {
    visitor.credentials.caller.principal().clone()
}

fn address(text: &Text) -> String {
    format!("/messages/{}", text.kind.word())
}

fn status(text: &Text) -> Html {
    if text.is_on { badge(Tone::Fine, say::ON) } else { badge(Tone::Care, say::OFF) }
}

async fn list(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let resend =
        |number: u64| post_form("/messages", &[("number", &number.to_string())], html! { button { (say::RESEND) } });
    let table = Table::<MessageRow>::new()
        .column(say::ORDER, |row| Cell::text(&row.order_id).link(format!("/orders/{}", encoded(&row.order_id))))
        .column(say::MESSAGE, |row| Cell::text(say::kind(row.kind)))
        .column(say::CREATED, |row| Cell::time(row.created_ms))
        .column(say::STATUS, |row| Cell::text(say::state(&row.state)).note(&row.trouble))
        .column(Column::page_only("").class("thin"), move |row| {
            Cell::markup(html! { @if row.ended_ms > 0 { (resend(row.number)) } })
        });
    let list = UNSENT.open(&visitor, table)?;
    let selection = list.selection();
    let read = move |connection: &Connection| {
        let newest_first = selection.select(connection, "message", &["-number"], |row| Ok([row.read()?]))?;
        Ok((tables::texts(connection)?, newest_first))
    };
    let (texts, unsent) = visitor.desk.readers.read(read).await?;
    let mail = Mail::of(&visitor.desk);
    let main = html! {
        @if mail.is_none() { (notice(Tone::Care, say::NO_MAIL)) }
        @if let Some(trouble) = mail.and_then(Mail::trouble) {
            (notice(Tone::Stop, html! { (for_people(&trouble.why)) " " (visitor.locale.time(trouble.since_ms)) }))
        }
        div.split {
            (list.card(&unsent, html! {}))
            (card(say::TEMPLATES, html! { ul.rows.roomy {
                @for text in &texts { (row(html! { a href=(address(text)) { (say::kind(text.kind)) } }, "", status(text))) }
            } }))
        }
    };
    Ok(visitor.page(Head::new(say::MESSAGES), main))
}

async fn resend(visitor: Visitor, form: Form) -> Reply {
    visitor.may("stockmesh.desk.v1.MessageService/RepeatCustomerMessage")?;
    form.request()?;
    let repeated = repeat(&visitor.desk, principal(&visitor), form.number("number").unwrap_or(0)).await;
    Ok(visitor.finish("/messages", repeated.map(|_| Flash::done(say::done::RESENT))))
}

/// The action that revokes the link to the customer's order page; `None`: there is no link, or the person lacks permission.
#[must_use]
pub fn link_form(order_id: &str, client: &ServiceClient) -> Option<Html> {
    let has_link = Mail::of(&client.desk).is_some_and(|mail| mail.settings.url.is_some());
    let content = html! { p { (say::LINK_ENDS) } button { (say::NEW_LINK) } };
    let form = post_form(&format!("/orders/{}/link", encoded(order_id)), &[], content);
    (has_link && client.may(REPLACE_LINK)).then(|| action(say::REPLACE_LINK, false, form))
}

/// Revokes an order's link, and sends a new link.
async fn new_link(visitor: Visitor, Path(id): Path<String>, form: Form) -> Reply {
    visitor.may(REPLACE_LINK)?;
    form.request()?;
    let replaced = replace_link(&visitor.desk, principal(&visitor), &id).await;
    let outcome =
        replaced.map(|mail| Flash::done(if mail.is_some() { say::done::LINKED } else { say::done::UNLINKED }));
    Ok(visitor.finish(&format!("/orders/{}", encoded(&id)), outcome))
}

async fn template(desk: &Desk, word: &str) -> Result<Text, Reject> {
    let kind = kind_of(word)?;
    let texts = desk.readers.read(|connection| Ok(tables::texts(connection)?)).await?;
    Ok(texts.into_iter().find(|text| text.kind == kind).unwrap_or_else(|| Text::usual(kind)))
}

async fn show(visitor: Visitor, Path(word): Path<String>) -> Reply {
    visitor.may(SHOW)?;
    Ok(template_page(&visitor, &template(&visitor.desk, &word).await?, None))
}

/// The template's form beside its preview.
fn template_page(visitor: &Visitor, text: &Text, refusal: Option<Reject>) -> Response {
    let hint = say::placeholders(text.kind.placeholders());
    let subject = Field::text("subject", say::SUBJECT);
    let body = Field::area("text", say::TEXT, 18).max_length(10_000).hint(&hint);
    let editor = Editor::new(&visitor.locale).with(&subject, &text.subject).with(&body, &text.text);
    if let Some(reject) = refusal {
        editor.refuse(reject);
    }
    let (switch, switch_label) = if text.is_on { ("off", say::TURN_OFF) } else { ("on", say::TURN_ON) };
    let form = html! {
        div.body { (editor.field(&subject)) (editor.field(&body)) }
        footer {
            button.main name="do" value="save" { (say::SAVE) }
            button name="do" value="try" { (say::PREVIEW) }
            @if !text.is_usual { button name="do" value="usual" formnovalidate { (say::RESTORE) } }
            button.last name="do" value=(switch) formnovalidate { (switch_label) }
        }
    };
    let letter = match preview(&visitor.desk, text.kind, &text.subject, &text.text) {
        Ok(letter) => html! { div.letter { p { b { (letter.subject) } } (part::preview(&letter)) } },
        Err(reject) => html! { p.stop { (for_people(&reject.message)) } },
    };
    let cards =
        html! { div.split.even { (card(say::TEMPLATE, form)) (card(say::PREVIEW, html! { div.body { (letter) } })) } };
    visitor.page(Head::new(say::kind(text.kind)).badges(status(text)), editor.form(&address(text), cards))
}

/// Stores a template, or previews it.
async fn change(visitor: Visitor, Path(word): Path<String>, form: Form) -> Reply {
    visitor.may(SHOW)?;
    form.request()?;
    let (desk, by) = (&visitor.desk, principal(&visitor));
    // Browsers end lines by two characters.
    let (subject, text) = (form.get("subject").to_owned(), form.get("text").replace("\r\n", "\n"));
    let typed = Text { subject, text, is_usual: false, ..template(desk, &word).await? };
    let (changed, done) = match form.get("do") {
        "save" => (set_text(desk, by, typed.kind, typed.subject.clone(), typed.text.clone()).await, say::done::SAVED),
        "usual" => (set_text(desk, by, typed.kind, String::new(), String::new()).await, say::done::RESTORED),
        "on" => (switch(desk, by, typed.kind, true).await, say::done::ON),
        "off" => (switch(desk, by, typed.kind, false).await, say::done::OFF),
        _ => return Ok(template_page(&visitor, &typed, None)),
    };
    Ok(match changed {
        Ok(_) => visitor.finish(&address(&typed), Ok(Flash::done(done))),
        Err(reject) => template_page(&visitor, &typed, Some(reject)),
    })
}

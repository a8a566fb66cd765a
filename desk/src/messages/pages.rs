//! Pages for customer messages: editable templates with a preview, and unsent messages.

use std::sync::Arc;

use axum::Router;
use axum::extract::{Path, Request, State};
use axum::response::Response;
use axum::routing::{get, post};
use kit::Desk;
use kit::store::Connection;
use kit::web::flash::{FLASH, Flash};
use kit::web::locale::Locale;
use kit::web::page::{page, redirect};
use kit::web::problem::refuse;
use kit::web::request::{Form, Visitor, encoded};
use kit::web::service_client::ServiceClient;
use maud::{Markup, html};
use stockmesh_desk_core::messages::Kind;
use stockmesh_service::principal::Credentials;
use stockmesh_service::request::new_request_id;
use stockmesh_types::Reject;

use super::grpc::{kind_of, preview, repeat, replace_link, set_text, switch};
use super::tables::{self, MessageRow, Text};
use super::{SHOW, texts as say};
use crate::mail::{Mail, html as part};

/// Method behind the button that revokes a link.
const REPLACE_LINK: &str = "stockmesh.desk.v1.MessageService/ReplaceOrderLink";
/// Messages of the list.
const LISTED: usize = 50;

pub fn routes(desk: &Arc<Desk>) -> Router {
    Router::new()
        .route("/messages", get(list).post(again))
        .route("/messages/{kind}", get(show).post(change))
        .route("/orders/{id}/link", post(new_link))
        .with_state(Arc::clone(desk))
}

fn told(desk: &Desk, visitor: &Visitor, path: &str, request: &str, answer: Flash) -> Response {
    desk.flashes.keep(request, visitor, answer);
    redirect(&format!("{path}?{FLASH}={request}"))
}

fn by(credentials: &Credentials) -> stockmesh_types::Principal {
    credentials.caller.principal().clone()
}

async fn list(State(desk): State<Arc<Desk>>, visitor: Visitor, request: Request) -> Result<Response, Response> {
    visitor.may(SHOW)?;
    let read =
        |connection: &Connection| Ok((tables::texts(connection)?, tables::list(connection, "", true, None, LISTED)?));
    let (texts, unsent) = desk.readers.read(read).await.map_err(|reject| refuse(visitor.wants, &reject))?;
    let locale = Locale::new(&desk.config);
    let trouble = Mail::of(&desk).and_then(Mail::trouble);
    let main = html! {
        h1 { (say::MESSAGES) }
        (desk.flashes.strip(request.uri(), &visitor))
        @if Mail::of(&desk).is_none() { p.said role="status" { span.care { (say::NO_MAIL) } } }
        @if let Some(trouble) = trouble {
            p.said role="status" { span.stop { (kit::web::page::sentence(&trouble.why)) } " " (locale.time(trouble.since_ms)) }
        }
        div.two {
            section {
                h2 { (say::UNSENT) }
                @if unsent.is_empty() { p { (say::ALL_SENT) } } @else { (waiting(&locale, &unsent)) }
            }
            section {
                h2 { (say::TEXTS) }
                ul.lines {
                    @for text in &texts {
                        li {
                            a href=(format!("/messages/{}", text.kind.word())) { (say::kind(text.kind)) }
                            @if text.is_on { span.fine { (say::ON) } } @else { span.care { (say::OFF) } }
                        }
                    }
                }
            }
        }
    };
    Ok(page(&visitor, say::MESSAGES, "/messages", "", main))
}

fn waiting(locale: &Locale, rows: &[MessageRow]) -> Markup {
    html! {
        table {
            thead { tr { @for column in say::LIST { th { (column) } } } }
            @for row in rows {
                tr {
                    td { a href=(format!("/orders/{}", encoded(&row.order_id))) { (row.order_id) } }
                    td { (say::kind(row.kind)) }
                    td { (locale.time(row.created_ms)) }
                    td {
                        (say::state(&row.state)) " " small { (row.trouble) }
                        @if row.ended_ms > 0 {
                            form method="post" action="/messages" {
                                input type="hidden" name="request" value=(new_request_id());
                                input type="hidden" name="number" value=(row.number);
                                button.quiet { (say::REPEAT) }
                            }
                        }
                    }
                }
            }
        }
    }
}

/// Sends a message again.
async fn again(State(desk): State<Arc<Desk>>, visitor: Visitor, form: Form) -> Result<Response, Response> {
    visitor.may("stockmesh.desk.v1.MessageService/RepeatCustomerMessage")?;
    let request = form.request().map_err(|reject| refuse(visitor.wants, &reject))?;
    let repeated = repeat(&desk, by(&visitor.credentials), form.number("number").unwrap_or(0)).await;
    let answer = match repeated {
        Ok(_) => Flash::done(say::done::REPEATED),
        Err(reject) => Flash::refused(say::done::NOT_DONE, &reject),
    };
    Ok(told(&desk, &visitor, "/messages", &request, answer))
}

/// The button that revokes the link to the customer's order page; `None`: there is no link, or the person lacks permission.
#[must_use]
pub fn link_form(order_id: &str, client: &ServiceClient) -> Option<Markup> {
    let has_link = Mail::of(&client.desk).is_some_and(|mail| mail.settings.url.is_some());
    (has_link && client.may(REPLACE_LINK)).then(|| {
        html! {
            div.acts {
                details name="act" {
                    summary { (say::SEEN_BY_OTHERS) }
                    form method="post" action=(format!("/orders/{}/link", encoded(order_id))) {
                        input type="hidden" name="request" value=(new_request_id());
                        p { (say::ENDS) }
                        button { (say::NEW_LINK) }
                    }
                }
            }
        }
    })
}

/// Revokes an order's link, and sends a new link.
async fn new_link(
    State(desk): State<Arc<Desk>>,
    visitor: Visitor,
    Path(id): Path<String>,
    form: Form,
) -> Result<Response, Response> {
    visitor.may(REPLACE_LINK)?;
    let request = form.request().map_err(|reject| refuse(visitor.wants, &reject))?;
    let answer = match replace_link(&desk, by(&visitor.credentials), &id).await {
        Ok(Some(_)) => Flash::done(say::done::LINKED),
        Ok(None) => Flash::done(say::done::UNLINKED),
        Err(reject) => Flash::refused(say::done::NOT_DONE, &reject),
    };
    Ok(told(&desk, &visitor, &format!("/orders/{}", encoded(&id)), &request, answer))
}

async fn known(desk: &Desk, word: &str) -> Result<Text, Reject> {
    let kind = kind_of(word)?;
    let texts = desk.readers.read(|connection| Ok(tables::texts(connection)?)).await?;
    Ok(texts.into_iter().find(|text| text.kind == kind).unwrap_or_else(|| Text::usual(kind)))
}

async fn show(
    State(desk): State<Arc<Desk>>,
    visitor: Visitor,
    Path(word): Path<String>,
    request: Request,
) -> Result<Response, Response> {
    visitor.may(SHOW)?;
    let text = known(&desk, &word).await.map_err(|reject| refuse(visitor.wants, &reject))?;
    let strip = desk.flashes.strip(request.uri(), &visitor);
    Ok(page(&visitor, say::kind(text.kind), "/messages", "", editor(&desk, &text, &strip)))
}

/// The template editor with its preview.
fn editor(desk: &Desk, text: &Text, strip: &Markup) -> Markup {
    let shown = preview(desk, text.kind, &text.subject, &text.text);
    html! {
        h1 { (say::kind(text.kind)) }
        (strip)
        div.two {
            div.acts {
                form method="post" action=(format!("/messages/{}", text.kind.word())) {
                    input type="hidden" name="request" value=(new_request_id());
                    label { (say::SUBJECT) input name="subject" value=(text.subject) maxlength="200"; }
                    label { (say::TEXT) textarea name="text" rows="18" maxlength="10000" { (text.text) } }
                    p { small { (say::placeholders(text.kind.placeholders())) ". " (say::HOW) } }
                    div.go {
                        button.main name="do" value="save" { (say::SAVE) }
                        button name="do" value="try" { (say::TRY) }
                        @if !text.is_usual { button name="do" value="usual" { (say::USUAL) } }
                        @if text.is_on { button name="do" value="off" { (say::SWITCH_OFF) } }
                        @else { button name="do" value="on" { (say::SWITCH_ON) } }
                    }
                }
            }
            section {
                h2 { (say::AS_CUSTOMERS_SEE_IT) }
                @match &shown {
                    Ok(letter) => div.letter { p { b { (letter.subject) } } (part::preview(letter)) },
                    Err(reject) => p { span.stop { (kit::web::page::sentence(&reject.message)) } },
                }
            }
        }
        p { a href="/messages" { (say::MESSAGES) } }
    }
}

/// Stores a template, or previews it.
async fn change(
    State(desk): State<Arc<Desk>>,
    visitor: Visitor,
    Path(word): Path<String>,
    form: Form,
) -> Result<Response, Response> {
    visitor.may(SHOW)?;
    let refused = |reject: Reject| refuse(visitor.wants, &reject);
    let (text, request) = (known(&desk, &word).await.map_err(refused)?, form.request().map_err(refused)?);
    let kind: Kind = text.kind;
    // Browsers end lines by two characters.
    let (subject, written) = (form.get("subject").to_owned(), form.get("text").replace("\r\n", "\n"));
    let by = by(&visitor.credentials);
    let (changed, done) = match form.get("do") {
        "save" => (set_text(&desk, by, kind, subject.clone(), written.clone()).await, say::done::SAVED),
        "usual" => (set_text(&desk, by, kind, String::new(), String::new()).await, say::done::USUAL),
        "on" => (switch(&desk, by, kind, true).await, say::done::ON),
        "off" => (switch(&desk, by, kind, false).await, say::done::OFF),
        _ => (Ok(text.clone()), ""),
    };
    let tried = Text { subject, text: written, is_usual: false, ..text };
    match changed {
        Ok(_) if done.is_empty() => {
            Ok(page(&visitor, say::kind(kind), "/messages", "", editor(&desk, &tried, &html! {})))
        }
        Ok(_) => Ok(told(&desk, &visitor, &format!("/messages/{}", kind.word()), &request, Flash::done(done))),
        // Typed text is not lost.
        Err(reject) => {
            let strip = Flash::refused(say::done::NOT_DONE, &reject).strip();
            Ok(page(&visitor, say::kind(kind), "/messages", "", editor(&desk, &tried, &strip)))
        }
    }
}

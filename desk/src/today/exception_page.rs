//! The page of one exception: its subject, and every way out that the visitor has.

use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::service_client::soon;
use kit::web::{Editor, Field, Head, Reply, Tone, card, facts, notice, post_form};
use maud::{Html, html};
use stockmesh_desk_core::cases::{Document, Exception, Subject};
use stockmesh_types::{ExceptionCode, Reason, Reject};

use super::board::exceptions;
use super::{SHOW, acts, at_site, late, remedies, texts as say};
use crate::alerts::subjects::{Names, Reference};

pub const ADDRESS: &str = "/today/exception";

const RESOLUTION: Field = Field::text("words", say::RESOLUTION).hint(say::NO_NAMES).path("resolution");

/// The address of an exception, by its number at the coordinator, or else by its problem.
pub fn address_of(subject: &Subject) -> String {
    match subject.exception {
        0 => address(ADDRESS, &[("problem", subject.topic.document.as_str())]),
        number => address(ADDRESS, &[("number", number.to_string().as_str())]),
    }
}

/// References in a row, as links where the visitor may open their pages.
pub fn links(visitor: &Visitor, references: &[Reference]) -> Html {
    let client = visitor.client();
    html! { @for (at, reference) in references.iter().enumerate() {
        @if at > 0 { ", " }
        @if reference.opens_for(&client) { a href=(reference.href) { (reference.text) } } @else { (reference.text) }
    } }
}

async fn find(visitor: &Visitor) -> Result<Option<Exception>, Reject> {
    let (number, problem) = (visitor.query.number::<u64>("number").unwrap_or(0), visitor.query.get("problem"));
    let (all, _) = soon(exceptions(&visitor.client())).await?;
    Ok(all
        .into_iter()
        .find(|one| one.subject.exception == number && (number > 0 || one.subject.topic.document == problem)))
}

/// The forms that the visitor may send, and the progress of earlier decisions.
async fn ways(visitor: &Visitor, exception: &Exception, editor: &Editor) -> Result<Html, Reject> {
    let (client, subject, here) = (visitor.client(), &exception.subject, address_of(&exception.subject));
    if !subject.node_exception.is_empty() {
        return at_site::ways(visitor, exception, editor, &here).await;
    }
    if let Document::PurchaseOrder(id) = Document::of(&subject.topic.document)
        && exception.is(ExceptionCode::SupplierChangedOrder)
    {
        let id = id.to_owned();
        let order = visitor.desk.readers.read(move |connection| desk_supply::purchases::get(connection, &id)).await?;
        return desk_supply::purchases::supplier_portal::card(visitor, &order).await;
    }
    if subject.exception == 0 {
        let offered = remedies::offered(&client, exception);
        return Ok(html! { @if let Some(remedy) = offered {
            (card(remedy.button, post_form(&here, &[], html! {
                div.body { p.quiet { (remedy.effect) } button { (remedy.button) } }
            })))
        } });
    }
    let late = late::ways(visitor, exception, editor, &here).await?;
    // A new date is better than just closing: orders wait for the delivery's day.
    if !kit::web::is_blank(&late) || !acts::may_close(&client, &exception.node, &exception.owner) {
        return Ok(late);
    }
    let fields =
        html! { div.body { (editor.field(&RESOLUTION)) button.main name="do" value="close" { (say::MARK_RESOLVED) } } };
    Ok(editor.form(&here, card(say::ACTIONS, fields)))
}

async fn page(visitor: &Visitor, exception: &Exception, editor: &Editor) -> Reply {
    let (locale, Exception { code, node, owner, subject }) = (&visitor.locale, exception);
    let names = Names::load_for_page(&visitor.client(), vec![(subject.topic.clone(), subject.text.clone())]).await?;
    let ways = ways(visitor, exception, editor).await?;
    let site = html! { @if !node.is_empty() { (links(visitor, &[Reference::site(locale, node)])) } };
    let details = facts(&[
        (say::SUBJECT, &links(visitor, &names.references(locale, node, &subject.topic))),
        (say::SITE, &site),
        (say::DETAILS, &say::description(locale, &names, subject)),
        (say::SINCE, &locale.time(subject.since_ms)),
        (say::OWNER, &say::owner(owner)),
    ]);
    let (what, why) = say::advice(*code, subject);
    let main = html! {
        div.narrow.stack {
            (notice(Tone::Info, html! { b { (what) "." } " " (why) }))
            (card(say::DETAILS, details))
            (ways)
        }
    };
    Ok(visitor.page(Head::new(say::name(*code)), main))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    match find(&visitor).await? {
        Some(exception) => page(&visitor, &exception, &Editor::new(&visitor.locale)).await,
        None => Ok(visitor.page(Head::new(say::GONE), html! { p { a href="/today" { (say::BACK) } } })),
    }
}

async fn act(visitor: &Visitor, exception: &Exception, editor: &Editor, form: &Form) -> Result<Flash, Reject> {
    let (client, subject, request_id) = (visitor.client(), &exception.subject, form.request()?);
    if !subject.node_exception.is_empty() {
        at_site::decide(visitor, exception, editor, form).await
    } else if subject.exception == 0 {
        remedies::apply(&client, exception).await
    } else if form.get("do") == "close" {
        acts::close(&client, request_id, subject.exception, editor.text(&RESOLUTION)?).await?;
        Ok(Flash::done(say::closed(1)))
    } else {
        late::decide(&client, exception, editor, form).await
    }
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SHOW)?;
    let Some(exception) = find(&visitor).await? else {
        return Ok(visitor.finish("/today", Ok(Flash::done(say::GONE))));
    };
    let editor = Editor::submitted(&visitor.locale, &form);
    let (here, subject) = (address_of(&exception.subject), &exception.subject);
    match act(&visitor, &exception, &editor, &form).await {
        // A site's decision is followed here until the site answers.
        Ok(flash) => Ok(visitor.finish(if subject.node_exception.is_empty() { "/today" } else { &here }, Ok(flash))),
        Err(reject) if subject.exception == 0 || reject.field.is_empty() || reject.reason == Reason::NotAllowed => {
            Ok(visitor.finish(&here, Err(reject)))
        }
        Err(reject) => {
            editor.refuse(reject);
            page(&visitor, &exception, &editor).await
        }
    }
}

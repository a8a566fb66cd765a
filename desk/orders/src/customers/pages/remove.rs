//! Merging and erasing customers, each after a page that says what goes and what stays.

use axum::extract::Path;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Editor, Field, Head, Reply, Tone, card, card_with, link_row, more, notice, post_form};
use maud::{Html, html};
use stockmesh_proto::desk::v1::{Customer, MergeCustomersRequest};
use stockmesh_types::{Reason, Reject};

use super::{ERASE, FIND, MERGE, customer_address, fields, find, texts as say};
use crate::customers::{guests, records};
use crate::orders::forms::order_address;

const QUERY: Field = Field::text("q", say::SEARCH).optional();

fn merge_address(stays: &str, goes: &str) -> String {
    address(&format!("{}/merge", customer_address(stays)), &[("with", goes)])
}

fn points(points: &[&str]) -> Html {
    html! { ul.rows { @for point in points { li { (point) } } } }
}

fn confirm(visitor: &Visitor, id: &str, fields: &[(&str, &str)], button: &str) -> Html {
    let buttons = html! { div.row { button.main { (button) } a.button href=(customer_address(id)) { (say::CANCEL) } } };
    post_form(&visitor.path, fields, buttons)
}

async fn candidates(visitor: &Visitor, known: &Customer) -> Result<Html, Reject> {
    let (id, text) = (known.customer_id.as_str(), visitor.query.get(QUERY.name).trim());
    let mut found = if text.is_empty() {
        records::duplicates(&visitor.desk, id, &known.details.clone().unwrap_or_default()).await?
    } else {
        find(&visitor.desk, text).await?
    };
    found.retain(|other| other.customer_id != id);
    let search = Editor::submitted(&visitor.locale, &visitor.query).chooser(&visitor.path, &[QUERY]);
    let content = html! {
        div.body { (search) }
        @if found.is_empty() { p.empty { (say::NO_DUPLICATE) } } @else {
            ul.rows {
                @for other in &found { (link_row(&merge_address(id, &other.customer_id), say::name(other), say::contact(other), "")) }
            }
        }
    };
    Ok(card(say::FIND_DUPLICATE, content))
}

pub(super) async fn preview_merge(Path(id): Path<String>, visitor: Visitor) -> Reply {
    visitor.may(MERGE)?;
    let stays = records::get(&visitor.desk, id).await?;
    let head = || Head::new(say::MERGE).line(say::name(&stays));
    if visitor.query.get("with").is_empty() {
        let content = candidates(&visitor, &stays).await?;
        return Ok(visitor.page(head(), content));
    }
    let goes = records::get(&visitor.desk, visitor.query.get("with").to_owned()).await?;
    if goes.customer_id == stays.customer_id {
        return Err(Reject::new(Reason::InvalidValue, say::SAME_CUSTOMER).into());
    }
    let swap = more(&merge_address(&goes.customer_id, &stays.customer_id), say::SWAP);
    let content = html! {
        div.narrow.stack {
            (card(say::STAYS, fields::details(&stays, &visitor.locale)))
            (card_with(say::GOES, swap, fields::details(&goes, &visitor.locale)))
            div.card { (points(&say::MERGE_EFFECTS)) }
            (confirm(&visitor, &stays.customer_id, &[("with", goes.customer_id.as_str())], say::MERGE_NOW))
        }
    };
    Ok(visitor.page(head(), content))
}

pub(super) async fn merge(Path(id): Path<String>, visitor: Visitor, form: Form) -> Reply {
    visitor.may(MERGE)?;
    let request = MergeCustomersRequest { customer_id: id.clone(), merged_id: form.get("with").to_owned() };
    let outcome = records::merge(&visitor.client(), request).await;
    Ok(visitor.finish(&customer_address(&id), outcome.map(|_| Flash::done(say::MERGED))))
}

pub(super) async fn preview_erasure(Path(id): Path<String>, visitor: Visitor) -> Reply {
    visitor.may(ERASE)?;
    let known = records::get(&visitor.desk, id).await?;
    let open = records::undelivered(&visitor.desk, known.customer_id.clone()).await?;
    let content = html! {
        div.narrow.stack {
            @if !open.is_empty() {
                (notice(Tone::Stop, html! { (say::ERASE_WAITS) @for order in &open { " " a href=(order_address(order)) { (order) } } }))
            }
            (card(say::ERASED_DATA, points(&say::ERASE_GOES)))
            (card(say::KEPT_DATA, points(&say::ERASE_STAYS)))
            @if open.is_empty() {
                (notice(Tone::Care, say::ERASE_FINAL))
                (confirm(&visitor, &known.customer_id, &[], say::ERASE))
            }
        }
    };
    Ok(visitor.page(Head::new(say::erase(say::name(&known))).line(say::contact(&known)), content))
}

pub(super) async fn erase(Path(id): Path<String>, visitor: Visitor, _form: Form) -> Reply {
    visitor.may(ERASE)?;
    Ok(match records::erase(&visitor.client(), &id).await {
        Ok(answer) if answer.unconfirmed => {
            let again = post_form(&visitor.path, &[], html! { button.main { (say::ERASE_AGAIN) } });
            visitor.page(Head::new(say::ERASE), html! { (notice(Tone::Care, say::ERASE_UNCONFIRMED)) (again) })
        }
        Ok(_) => visitor.finish("/customers", Ok(Flash::done(say::ERASED))),
        Err(reject) => visitor.finish(&customer_address(&id), Err(reject)),
    })
}

pub(super) async fn guest(visitor: Visitor) -> Reply {
    visitor.may(FIND)?;
    let (keys, order_id) = (visitor.desk.keys.clone(), visitor.query.get("order").to_owned());
    let guest = visitor.desk.readers.read(move |connection| guests::known(connection, &keys, &order_id)).await?;
    let shown = Customer { details: guest.details, ..Customer::default() };
    let content = html! {
        div.narrow.stack {
            p { (say::GUEST_OF) " " a href=(order_address(&guest.order_id)) { (guest.order_id) } }
            @if visitor.client().may(ERASE) {
                (notice(Tone::Care, html! { (say::ERASE_GUEST_EFFECT) " " (say::ERASE_FINAL) }))
                (confirm(&visitor, &guest.customer_id, &[("order", guest.order_id.as_str())], say::ERASE_GUEST))
            }
        }
    };
    let download =
        post_form("/guests/download", &[("order", guest.order_id.as_str())], html! { button { (say::DOWNLOAD) } });
    let head = Head::new(say::GUEST).line(format!("{} · {}", say::name(&shown), say::contact(&shown)));
    Ok(visitor.page(head.actions(html! { @if visitor.client().may(ERASE) { (download) } }), content))
}

pub(super) async fn erase_guest(visitor: Visitor, form: Form) -> Reply {
    visitor.may(ERASE)?;
    let outcome = guests::erase(&visitor.client(), form.get("order").to_owned()).await;
    Ok(visitor.finish(&order_address(form.get("order")), outcome.map(|_| Flash::done(say::GUEST_ERASED))))
}

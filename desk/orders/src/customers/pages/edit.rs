//! The forms for a new customer, and for a customer's details.

use axum::extract::Path;
use axum::response::Response;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::{Editor, Field, Head, Reply, card, post_form};
use maud::{Html, html};
use stockmesh_proto::desk::v1::{Customer, SetCustomerRequest};
use stockmesh_types::{Reason, Reject};

use super::{SET, SET_GROUP, customer_address, fields, texts as say};
use crate::customers::{groups, records};

/// The form has the new customer's reference, so that a repeat creates nobody else.
const ID: Field = Field::hidden("id");
const VERSION: Field = Field::hidden("version");
const GROUP: Field =
    Field::text("group", say::GROUP).optional().max_length(32).hint(say::GROUP_HINT).datalist("groups");
const DIFFERENT: Field = Field::checkbox("different", say::DIFFERENT);

fn page(visitor: &Visitor, title: String, editor: &Editor, above: Html, effect: &str) -> Response {
    let content = html! {
        div.narrow.stack { (above) (card(say::DETAILS, html! { div.body { (fields::render(editor)) } })) }
        (editor.savebar(effect, say::SAVE))
    };
    visitor.page(Head::new(title), editor.form(&visitor.path, content))
}

fn saved(visitor: &Visitor, customer: &Customer) -> Response {
    visitor.finish(&customer_address(&customer.customer_id), Ok(Flash::done(say::SAVED)))
}

fn new_page(visitor: &Visitor, editor: &Editor, duplicates: &[Customer]) -> Response {
    let above = html! {
        (editor.field(&ID))
        (fields::duplicates_notice(duplicates, customer_address))
        @if !duplicates.is_empty() { (editor.field(&DIFFERENT)) }
    };
    page(visitor, say::NEW_CUSTOMER.to_owned(), editor, above, say::CREATE_EFFECT)
}

pub(super) async fn new(visitor: Visitor) -> Reply {
    visitor.may(SET)?;
    Ok(new_page(&visitor, &Editor::new(&visitor.locale).with(&ID, records::new_reference()?), &[]))
}

async fn add(visitor: &Visitor, editor: &Editor, duplicates: &[Customer]) -> Result<Customer, Reject> {
    let details = Some(fields::read(editor)?);
    let mut customer_id = editor.get(&ID).to_owned();
    match records::get(&visitor.desk, customer_id.clone()).await {
        Ok(known) if known.details == details => return Ok(known),
        // The browser went back, and its form now has somebody else.
        Ok(_) => customer_id = records::new_reference()?,
        Err(reject) if reject.reason == Reason::UnknownCustomer => {}
        Err(reject) => return Err(reject),
    }
    if !duplicates.is_empty() && !editor.is_ticked(&DIFFERENT) {
        return Err(Reject::new(Reason::InvalidValue, say::CONFIRM_DIFFERENT).field(DIFFERENT.name));
    }
    records::set(&visitor.client(), SetCustomerRequest { customer_id, details, expected_version: 0 }).await
}

pub(super) async fn create(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET)?;
    let editor = Editor::submitted(&visitor.locale, &form);
    let duplicates = records::duplicates(&visitor.desk, "", &fields::typed(&editor)).await?;
    match add(&visitor, &editor, &duplicates).await {
        Ok(customer) => return Ok(saved(&visitor, &customer)),
        Err(reject) => editor.refuse(reject),
    }
    Ok(new_page(&visitor, &editor, &duplicates))
}

pub(super) async fn edit(Path(id): Path<String>, visitor: Visitor) -> Reply {
    visitor.may(SET)?;
    let known = records::get(&visitor.desk, id).await?;
    let editor = Editor::new(&visitor.locale).with(&VERSION, known.version.to_string());
    let editor = fields::fill(editor, known.details.clone().unwrap_or_default());
    Ok(page(&visitor, say::edit(say::name(&known)), &editor, editor.field(&VERSION), say::EDIT_EFFECT))
}

async fn change(visitor: &Visitor, editor: &Editor, known: &Customer) -> Result<Customer, Reject> {
    let details = Some(fields::read(editor)?);
    if details == known.details {
        return Ok(known.clone());
    }
    // No version is 1, and 0 would match any.
    let expected_version = editor.get(&VERSION).parse::<u64>().unwrap_or(0).max(1);
    let request = SetCustomerRequest { customer_id: known.customer_id.clone(), details, expected_version };
    records::set(&visitor.client(), request).await
}

pub(super) async fn save(Path(id): Path<String>, visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET)?;
    let known = records::get(&visitor.desk, id).await?;
    let (mut editor, mut stored) = (Editor::submitted(&visitor.locale, &form), html! {});
    match change(&visitor, &editor, &known).await {
        Ok(customer) => return Ok(saved(&visitor, &customer)),
        Err(reject) if reject.reason == Reason::RevisionChanged => {
            editor.refuse(Reject::new(reject.reason, say::CHANGED));
            editor = editor.with(&VERSION, known.version.to_string());
            stored = card(say::NOW_STORED, fields::details(&known, &visitor.locale));
        }
        Err(reject) => editor.refuse(reject),
    }
    let above = html! { (editor.field(&VERSION)) (stored) };
    Ok(page(&visitor, say::edit(say::name(&known)), &editor, above, say::EDIT_EFFECT))
}

/// The form for a customer's group; empty: the visitor can't set one.
pub(super) async fn group_card(visitor: &Visitor, customer: Option<&Customer>) -> Result<Html, Reject> {
    let Some(customer) = customer.filter(|_| visitor.client().may(SET_GROUP)) else { return Ok(html! {}) };
    let known = visitor.desk.readers.read(|connection| Ok(groups(connection)?)).await?;
    let content = html! {
        (Editor::new(&visitor.locale).with(&GROUP, customer.group.as_str()).field(&GROUP))
        datalist id="groups" { @for group in known { option value=(group) {} } }
        button { (say::SET_GROUP) }
    };
    let action = format!("{}/group", customer_address(&customer.customer_id));
    Ok(card(say::GROUP_TITLE, html! { div.body { (post_form(&action, &[], content)) } }))
}

pub(super) async fn save_group(Path(id): Path<String>, visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET_GROUP)?;
    let (back, group) = (customer_address(&id), form.get(GROUP.name).trim().to_lowercase());
    let outcome = records::set_group(&visitor.client(), id, group).await;
    Ok(visitor.finish(&back, outcome.map(|_| Flash::done(say::SAVED))))
}

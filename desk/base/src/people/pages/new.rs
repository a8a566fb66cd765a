//! The form that adds a person or a system.

use axum::http::HeaderMap;
use axum::response::Response;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Editor, Field, Head, Reply, card};
use maud::html;
use stockmesh_types::Reject;

use super::reveal::{self, Secret};
use super::{CHANGE, NEW, roles, say};
use crate::people::accounts::{self, Manager, SignIn};

const NAME: Field = Field::text("name", say::NAME).max_length(64).hint(say::NAME_HINT);
const SIGNS_IN: Field = Field::choice("signs-in", say::SIGNS_IN, &[("link", say::BY_LINK), ("badge", say::BY_BADGE)]);

fn is_system(visitor: &Visitor) -> bool {
    visitor.query.get("kind") == "system"
}

fn page(visitor: &Visitor, editor: &Editor) -> Response {
    let is_system = is_system(visitor);
    let (title, then) =
        if is_system { (say::ADD_SYSTEM, say::THEN_SYSTEM) } else { (say::ADD_PERSON, say::THEN_PERSON) };
    let details =
        html! { div.body { div.fields { (editor.field(&NAME)) @if !is_system { (editor.field(&SIGNS_IN)) } } } };
    let content = html! {
        (card(say::DETAILS, details))
        (card(say::ROLES_TITLE, roles::fields(&visitor.locale, editor, is_system)))
        (editor.savebar(then, title))
    };
    visitor.page(Head::new(title), editor.form(&address(NEW, &[("kind", visitor.query.get("kind"))]), content))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(CHANGE)?;
    Ok(page(&visitor, &roles::fill(Editor::new(&visitor.locale), &visitor.desk.sites, &[])))
}

async fn add(visitor: &Visitor, editor: &Editor) -> Result<(String, String), Reject> {
    let (manager, name, roles) = (Manager::of(&visitor.credentials)?, editor.text(&NAME)?, roles::read(editor)?);
    let sign_in = SignIn::without_secret(is_system(visitor), editor.get(&SIGNS_IN) == "badge");
    let (account, secret) = accounts::create(&visitor.desk, &manager, name, &roles, sign_in).await?;
    Ok((account.name, secret))
}

pub async fn submit(visitor: Visitor, headers: HeaderMap, form: Form) -> Reply {
    visitor.may(CHANGE)?;
    let editor = Editor::submitted(&visitor.locale, &form);
    match add(&visitor, &editor).await {
        Ok((name, secret)) => {
            let secret = if is_system(&visitor) { Secret::key(secret) } else { Secret::link(&secret, &headers) };
            reveal::finish(&visitor, &name, say::ADDED, Some(secret)).await
        }
        Err(reject) => {
            editor.refuse(reject);
            Ok(page(&visitor, &editor))
        }
    }
}

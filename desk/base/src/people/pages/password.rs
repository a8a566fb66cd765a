//! People set their own password: on their account's page with the old one, or by a link.

use std::sync::Arc;

use axum::extract::State;
use axum::http::{StatusCode, Uri};
use axum::response::{AppendHeaders, IntoResponse, Response};
use kit::Desk;
use kit::store::Connection;
use kit::web::flash::Flash;
use kit::web::page::bare;
use kit::web::problem::for_people;
use kit::web::request::{Form, Visitor};
use kit::web::{Head, Reply, Tone, card, notice, post_form};
use maud::{Html, html};
use stockmesh_types::{Reason, Reject};

use super::sign_in::session_cookie;
use super::{CHANGE_OWN, OWN_ACCOUNT, roles, say, secret_field};
use crate::people::accounts::{self, SET_PASSWORD, is_owner, link_holder};
use crate::people::{sessions, tables};

/// The fields of a new password. The name lets a password manager file it.
fn new_password_fields(name: &str) -> Html {
    html! {
        input type="text" hidden autocomplete="username" value=(name);
        (secret_field("password", say::NEW_PASSWORD, "new-password", say::PASSWORD_HINT))
        (secret_field("repeated", say::REPEAT, "new-password", ""))
    }
}

pub fn new_password(form: &Form) -> Result<String, Reject> {
    if form.get("password") != form.get("repeated") {
        return Err(Reject::new(Reason::InvalidValue, say::DIFFERENT).field("repeated"));
    }
    Ok(form.get("password").to_owned())
}

pub async fn show_own(visitor: Visitor) -> Reply {
    visitor.may(CHANGE_OWN)?;
    let name = visitor.name().to_owned();
    let account = visitor.desk.readers.read(move |connection| Ok(tables::account(connection, &name)?)).await?;
    let has_password = account.is_some_and(|account| account.state().has_password);
    let held: Vec<String> = if is_owner(&visitor.credentials) {
        vec!["owner".to_owned()]
    } else {
        visitor.credentials.roles.iter().map(ToString::to_string).collect()
    };
    let fields = html! {
        div.body {
            (secret_field("old_password", say::OLD_PASSWORD, "current-password", ""))
            (new_password_fields(visitor.name()))
        }
        footer { small { (say::OTHER_SESSIONS) } button.main { (say::CHANGE_PASSWORD) } }
    };
    let password = if has_password {
        post_form(OWN_ACCOUNT, &[], card(say::PASSWORD, fields))
    } else {
        card(say::PASSWORD, html! { p.body { (say::NO_PASSWORD) } })
    };
    let factor = if has_password {
        super::second_factor::own_card(&visitor).await?
    } else {
        html! {}
    };
    let main = html! { div.split.even { div.stack { (password) (factor) } (card(say::OWN_ROLES, roles::list(&visitor.locale, &held))) } };
    Ok(visitor.page(Head::new(say::OWN_ACCOUNT).line(say::signs_in_as(visitor.name())), main))
}

/// Changes the password, which ends all sessions, and begins a new session for this browser.
async fn change(visitor: &Visitor, form: &Form) -> Result<String, Reject> {
    let (caller, password) = (visitor.credentials.caller.principal(), new_password(form)?);
    accounts::change_own_password(&visitor.desk, caller, form.get("old_password"), password).await?;
    sessions::begin_for(&visitor.desk, caller.id.clone()).await
}

pub async fn change_own(visitor: Visitor, form: Form) -> Reply {
    visitor.may(CHANGE_OWN)?;
    Ok(match change(&visitor, &form).await {
        Ok(token) => {
            let done = visitor.finish(OWN_ACCOUNT, Ok(Flash::done(say::PASSWORD_CHANGED).with(say::OTHER_SESSIONS)));
            (AppendHeaders([session_cookie(&visitor.desk, &token)]), done).into_response()
        }
        Err(reject) => visitor.finish(OWN_ACCOUNT, Err(reject)),
    })
}

/// The page of a link that is still valid. Opening it uses nothing up, so a mail scanner may.
async fn link_page(desk: &Desk, token: &str, refused: Option<Reject>) -> Result<Response, Reject> {
    let wanted = token.to_owned();
    let holder = desk.readers.read(move |connection: &Connection| link_holder(connection, &wanted)).await?;
    let fields = html! { div.stack { (new_password_fields(&holder.name)) button.main { (say::SET_AND_SIGN_IN) } } };
    let main = html! {
        div.door.card { div.body {
            h1 { (say::SET_PASSWORD) }
            p { (say::signs_in_as(&holder.name)) }
            @if let Some(reject) = &refused { (notice(Tone::Stop, for_people(&reject.message))) }
            (post_form(SET_PASSWORD, &[("token", token)], fields))
        } }
    };
    let status = if refused.is_some() { StatusCode::BAD_REQUEST } else { StatusCode::OK };
    Ok((status, bare(say::SET_PASSWORD, main)).into_response())
}

pub async fn open_link(State(desk): State<Arc<Desk>>, uri: Uri) -> Reply {
    let query = Form::of(&uri);
    Ok(link_page(&desk, query.get("token"), None).await?)
}

async fn set(desk: &Arc<Desk>, form: &Form) -> Result<Response, Reject> {
    let password = new_password(form)?;
    let name = accounts::use_link(desk, form.get("token").to_owned(), password).await?;
    super::second_factor::after_password(desk, name, "/", false).await
}

pub async fn use_link(State(desk): State<Arc<Desk>>, form: Form) -> Reply {
    Ok(match set(&desk, &form).await {
        Ok(response) => response,
        Err(reject) => link_page(&desk, form.get("token"), Some(reject)).await?,
    })
}

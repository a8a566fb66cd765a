//! The first person becomes the owner, by the link that `stockmesh up` prints.

use std::path::Path;
use std::sync::Arc;

use axum::extract::State;
use axum::http::{StatusCode, Uri};
use axum::response::{AppendHeaders, IntoResponse, Response};
use kit::Desk;
use kit::web::locale::Locale;
use kit::web::page::{bare, redirect};
use kit::web::problem::for_people;
use kit::web::request::Form;
use kit::web::{Editor, Field, Reply, Tone, notice, post_form};
use maud::html;
use stockmesh_types::{Reason, Reject};

use super::password::new_password;
use super::sign_in::session_cookie;
use super::{WELCOME, say, secret_field};
use crate::launcher;
use crate::people::accounts::{self, Manager, SignIn, check_no_owner};
use crate::people::sessions::{self, hash_random};

const NAME: Field = Field::text("name", say::NAME).max_length(64).hint(say::WELCOME_NAME_HINT);

/// Checks a link's token, and returns the file that holds it.
async fn check_link<'a>(desk: &'a Desk, token: &str) -> Result<&'a Path, Reject> {
    let ended = || Reject::new(Reason::LinkEnded, say::WELCOME_ENDED);
    let file = &desk.config.get::<Option<launcher::Settings>>().as_ref().ok_or_else(ended)?.owner_link;
    let stored = tokio::fs::read_to_string(file).await.map_err(|_| ended())?;
    // Comparing hashes takes a time that says nothing about the token.
    if token.is_empty() || hash_random(token) != hash_random(stored.trim()) {
        return Err(ended());
    }
    desk.readers.read(check_no_owner).await?;
    Ok(file)
}

fn page(form: &Form, refused: Option<&Reject>) -> Response {
    let name = Editor::new(&Locale::default()).with(&NAME, form.get("name")).field(&NAME);
    let fields = html! { div.stack {
        (name)
        (secret_field("password", say::PASSWORD, "new-password", say::PASSWORD_HINT))
        (secret_field("repeated", say::REPEAT, "new-password", ""))
        button.main { (say::CREATE_AND_SIGN_IN) }
    } };
    let main = html! {
        div.door.card { div.body {
            h1 { (say::WELCOME) }
            p { (say::WELCOME_LINE) }
            @if let Some(reject) = refused { (notice(Tone::Stop, for_people(&reject.message))) }
            (post_form(WELCOME, &[("token", form.get("token"))], fields))
        } }
    };
    let status = if refused.is_some() { StatusCode::BAD_REQUEST } else { StatusCode::OK };
    (status, bare(say::WELCOME, main)).into_response()
}

pub async fn show(State(desk): State<Arc<Desk>>, uri: Uri) -> Reply {
    let query = Form::of(&uri);
    check_link(&desk, query.get("token")).await?;
    Ok(page(&query, None))
}

async fn create_owner(desk: &Arc<Desk>, form: &Form) -> Result<String, Reject> {
    let (name, sign_in) = (form.get("name").trim().to_owned(), SignIn::Password(new_password(form)?));
    accounts::create(desk, &Manager::first_owner(&name), name.clone(), &["owner".to_owned()], sign_in).await?;
    Ok(name)
}

pub async fn submit(State(desk): State<Arc<Desk>>, form: Form) -> Reply {
    let file = check_link(&desk, form.get("token")).await?;
    let name = match create_owner(&desk, &form).await {
        Ok(name) => name,
        Err(reject) => return Ok(page(&form, Some(&reject))),
    };
    if let Err(error) = tokio::fs::remove_file(file).await {
        tracing::warn!(%error, file = %file.display(), "the owner's link is used up, but its file stays");
    }
    let session = sessions::begin_for(&desk, name).await?;
    Ok((AppendHeaders([session_cookie(&desk, &session)]), redirect("/setup")).into_response())
}

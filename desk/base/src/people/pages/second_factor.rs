//! The step between password and session, a person's own second factor, and the roles that need one.

use std::fmt::Write as _;
use std::sync::Arc;

use crate::people::totp::base32;
use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{AppendHeaders, IntoResponse, Response};
use axum::routing::{get, post};
use kit::Desk;
use kit::fleet::Stash;
use kit::keys::{hex, random};
use kit::store::{Connection, Stop};
use kit::web::flash::Flash;
use kit::web::page::{bare, redirect, sentence};
use kit::web::request::{Form, Visitor, encoded};
use kit::web::{Head, Reply, Tone, card, notice, post_form};
use maud::{Html, html};
use qrcodegen::{QrCode, QrCodeEcc};
use serde::{Deserialize, Serialize};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Principal, PrincipalKind, Reason, Reject};

use super::sign_in::session_cookie;
use super::{CHANGE_OWN, OWN_ACCOUNT, SHOW, secret_field};
use crate::people::accounts::{is_owner, known};
use crate::people::{second_factor, sessions, texts as say};

const STEP: &str = "/sign-in/code";
const OWN: &str = "/account/second-factor";
pub const ROLES: &str = "/settings/people/second-factor";
pub const TITLE: &str = "Second factor";
/// Sign-ins whose password was right, by a token that only their browser has.
const PENDING: Stash<Pending> = Stash::new("second factor", 600_000, 10_000);

#[derive(Clone, Serialize, Deserialize)]
struct Pending {
    name: String,
    /// Ends the sign-in if the password is reset meanwhile.
    password_hash: Vec<u8>,
    then: String,
    /// Of the factor that the person is adding; empty: they have one.
    seed: String,
}

pub fn routes(desk: &Arc<Desk>) -> Router {
    Router::new()
        .route(STEP, post(submit_code).get(|| async { redirect("/sign-in") }))
        .route(OWN, post(change_own))
        .route(ROLES, get(show_roles).post(save_roles))
        .with_state(Arc::clone(desk))
}

fn draw() -> Result<String, Reject> {
    random::<24>().map(|bytes| hex(&bytes)).map_err(|error| Reject::new(Reason::Overloaded, error.to_string()))
}

fn qr_code(text: &str) -> Html {
    let Ok(code) = QrCode::encode_text(text, QrCodeEcc::Medium) else { return html! {} };
    let (side, mut path) = (code.size(), String::new());
    for (x, y) in (0..side * side).map(|at| (at % side, at / side)).filter(|(x, y)| code.get_module(*x, *y)) {
        let _ = write!(path, "M{x},{y}h1v1h-1z");
    }
    let all = side + 8;
    html! {
        svg.qr role="img" aria-label="QR code of the key" viewBox=(format!("-4 -4 {all} {all}")) shape-rendering="crispEdges" {
            rect x="-4" y="-4" width=(all) height=(all) fill="#fff" {}
            path d=(path) fill="#000" {}
        }
    }
}

fn code_page(desk: &Desk, token: &str, pending: &Pending, refused: Option<&Reject>) -> Response {
    let key = (!pending.seed.is_empty()).then(|| base32(&second_factor::secret(&desk.keys, &pending.seed)));
    let fields = html! {
        div.stack {
            div.field {
                label for="code" { "Code" }
                input id="code" name="code" autocomplete="one-time-code" autocapitalize="none" required autofocus;
            }
            button.main { @if key.is_some() { "Add second factor" } @else { "Sign in" } }
        }
    };
    let main = html! {
        div.door.card { div.body {
            h1 { (TITLE) }
            @if let Some(reject) = refused { (notice(Tone::Stop, sentence(&reject.message))) }
            @if let Some(key) = &key {
                p { "Scan this with an authenticator app on your phone, then enter the six digits that it shows." }
                (qr_code(&format!("otpauth://totp/Stockmesh:{}?secret={key}&issuer=Stockmesh", encoded(&pending.name))))
                p.quiet { "Or type this key: " code #key { @for part in key.as_bytes().chunks(4) { (String::from_utf8_lossy(part)) " " } } }
            } @else {
                p { "Enter the six digits from your authenticator app, or one of your recovery codes." }
            }
            (post_form(STEP, &[("token", token)], fields))
        } }
    };
    (if refused.is_some() { StatusCode::FORBIDDEN } else { StatusCode::OK }, bare(TITLE, main)).into_response()
}

/// Goes on after a right password: to the session, to the code, or to adding a factor. `adds`: the person has asked for one.
pub async fn after_password(desk: &Arc<Desk>, name: String, then: &str, adds: bool) -> Result<Response, Reject> {
    let wanted = name.clone();
    let read = move |connection: &Connection| {
        let account = known(connection, &wanted)?;
        let has_factor = second_factor::find(connection, &wanted)?.is_some();
        Ok((has_factor, second_factor::is_demanded(connection, &account)?, account.secret))
    };
    let (has_factor, is_demanded, password_hash) = desk.readers.read(read).await?;
    if !(has_factor || is_demanded || adds) {
        let session = sessions::begin_for(desk, name).await?;
        return Ok((AppendHeaders([session_cookie(desk, &session)]), redirect(then)).into_response());
    }
    let (token, seed) = (draw()?, if has_factor { String::new() } else { draw()? });
    let pending = Pending { name, password_hash, then: then.to_owned(), seed };
    PENDING.put(desk, &token, pending.clone()).await?;
    Ok(code_page(desk, &token, &pending, None))
}

/// Checks the code, and returns the recovery codes of a new factor.
async fn check(desk: &Arc<Desk>, pending: &Pending, code: &str) -> Result<Vec<String>, Reject> {
    if pending.seed.is_empty() {
        return sessions::check_code(desk, &pending.name, code).await.map(|()| Vec::new());
    }
    let (keys, by) = (desk.keys.clone(), Principal { kind: PrincipalKind::User, id: pending.name.clone() });
    let (seed, code) = (pending.seed.clone(), code.to_owned());
    desk.writer.run(move |connection| second_factor::enrol(connection, &keys, &by, (&seed, &code), now_ms())).await
}

async fn submit_code(State(desk): State<Arc<Desk>>, form: Form) -> Reply {
    let token = form.get("token");
    let Some(pending) = PENDING.get(&desk, token).await? else { return Ok(redirect("/sign-in").into_response()) };
    let name = pending.name.clone();
    let account = desk.readers.read(move |connection| known(connection, &name)).await?;
    if account.closed || account.secret != pending.password_hash {
        return Ok(redirect("/sign-in").into_response());
    }
    let codes = match check(&desk, &pending, form.get("code")).await {
        Ok(codes) => codes,
        Err(reject) => return Ok(code_page(&desk, token, &pending, Some(&reject))),
    };
    let cookie = AppendHeaders([session_cookie(&desk, &sessions::begin_for(&desk, pending.name).await?)]);
    if codes.is_empty() {
        PENDING.take(&desk, token).await?;
        return Ok((cookie, redirect(&pending.then)).into_response());
    }
    let main = html! {
        div.door.card { div.body {
            h1 { "Recovery codes" }
            p { "Each code signs you in once, if you lose your phone. Print them, or keep them in a password manager: they are not shown again." }
            ul.codes { @for code in &codes { li { code { (code) } } } }
            a.button.main href=(pending.then) { "I have kept them" }
        } }
    };
    Ok((cookie, bare("Recovery codes", main)).into_response())
}

/// The card on a person's own page.
pub async fn own_card(visitor: &Visitor) -> Result<Html, Reject> {
    let name = visitor.name().to_owned();
    let factor = visitor.desk.readers.read(move |connection| Ok(second_factor::find(connection, &name)?)).await?;
    let content = match factor {
        Some(factor) => html! {
            div.body {
                p { "Signing in takes a code from your authenticator app. Recovery codes left: " (factor.codes_left()) "." }
                (secret_field("code", "Code", "one-time-code", "From the app, or a recovery code."))
            }
            footer { button name="do" value="remove" { "Remove" } button name="do" value="replace" { "Move to another phone" } }
        },
        None => html! {
            div.body {
                p { "With a code from an app on your phone, a stolen password is not enough to sign in as you." }
                (secret_field("present_password", "Your password", "current-password", ""))
            }
            footer { button name="do" value="add" { "Add second factor" } }
        },
    };
    Ok(post_form(OWN, &[], card(TITLE, content)))
}

/// An unattended session must not be enough, so each change takes the password or a code.
async fn own_change(visitor: &Visitor, form: &Form) -> Result<Response, Reject> {
    let (desk, by) = (&visitor.desk, visitor.credentials.caller.principal().clone());
    let (name, is_removal) = (by.id.clone(), form.get("do") == "remove");
    if form.get("do") == "add" {
        let wrong = || Reject::new(Reason::WrongPassword, "this is not your password");
        sessions::verify(desk, &name, form.get("present_password"), None).await?.ok_or_else(wrong)?;
        return after_password(desk, name, OWN_ACCOUNT, true).await;
    }
    let wanted = name.clone();
    let is_demanded =
        move |connection: &Connection| Ok(second_factor::is_demanded(connection, &known(connection, &wanted)?)?);
    if is_removal && desk.readers.read(is_demanded).await? {
        return Err(Reject::new(Reason::NotAllowed, "your role needs a second factor"));
    }
    sessions::check_code(desk, &name, form.get("code")).await?;
    desk.writer.run(move |connection| Ok(second_factor::remove(connection, &by, &by.id)?)).await?;
    if is_removal {
        return Ok(visitor.finish(OWN_ACCOUNT, Ok(Flash::done("Second factor removed"))));
    }
    after_password(desk, name, OWN_ACCOUNT, true).await
}

async fn change_own(visitor: Visitor, form: Form) -> Reply {
    visitor.may(CHANGE_OWN)?;
    Ok(own_change(&visitor, &form).await.unwrap_or_else(|reject| visitor.finish(OWN_ACCOUNT, Err(reject))))
}

fn people_roles() -> impl Iterator<Item = (&'static str, &'static str)> {
    let roles = say::ROLES.into_iter().map(|(role, title, _)| (role, title));
    roles.filter(|(role, _)| !["shop", "order-router", "point-of-sale"].contains(role))
}

async fn show_roles(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let (roles, may) = (
        visitor.desk.readers.read(|connection| Ok(second_factor::demanded_roles(connection)?)).await?,
        is_owner(&visitor.credentials),
    );
    let content = html! {
        div.body {
            @for (role, title) in people_roles() {
                label.row { input type="checkbox" name="role" value=(role) checked[roles.iter().any(|one| one == role)] disabled[!may]; (title) }
            }
        }
        footer {
            small { @if may { "People who have none are signed out, and add one at their next sign-in." } @else { "Only an owner changes this." } }
            @if may { button.main { "Save" } }
        }
    };
    let head = Head::new(TITLE).line("These roles sign in with a code from their phone as well as a password. Owners have every role. Badges need no code.");
    Ok(visitor.page(head, html! { div.narrow { (post_form(ROLES, &[], card("Roles that need it", content))) } }))
}

async fn save_roles(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SHOW)?;
    let (by, may) = (visitor.credentials.caller.principal().clone(), is_owner(&visitor.credentials));
    let ticked = people_roles().filter(|(role, _)| form.all("role").any(|one| one == *role));
    let roles: Vec<String> = ticked.map(|(role, _)| role.to_owned()).collect();
    let save = move |connection: &Connection| match may {
        true => second_factor::demand(connection, &by, &roles),
        false => Err(Stop::from(Reject::new(Reason::NotAllowed, "only an owner changes this"))),
    };
    Ok(visitor.finish(ROLES, visitor.desk.writer.run(save).await.map(|()| Flash::done("Saved"))))
}

//! The page on which people sign in: by the company's identity provider, where there is one, or by password.

use std::sync::Arc;

use axum::Router;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{AppendHeaders, IntoResponse, Response};
use axum::routing::{get, post};
use kit::Desk;
use kit::web::page::{bare, redirect, sentence};
use kit::web::problem::nothing_there;
use kit::web::request::{Form, From, SESSION, cookie, encoded, query, token};
use kit::web::{Tone, hidden, notice};
use maud::{Html, html};
use stockmesh_types::{Reason, Reject};

use crate::people::provider::{Begun, DONE, FLOW_S, Provider};
use crate::people::sessions::{SESSION_MS, check_password, sign_in_vouched, sign_out};

/// Cookie of a sign-in that is under way at the provider.
const FLOW: &str = "desk_sign_in";
/// Maximum length of the redirect target that this cookie holds.
const MAX_THEN: usize = 1_000;

pub fn routes(desk: &Arc<Desk>) -> Router {
    Router::new()
        .route("/sign-in", get(ask).post(enter))
        .route("/sign-in/provider", get(leave_for_provider))
        .route(DONE, get(come_back))
        .route("/sign-out", post(leave))
        .with_state(Arc::clone(desk))
}

/// The refusal, name and redirect target shown on the page.
#[derive(Default)]
struct Shown<'a> {
    wrong: Option<&'a Reject>,
    name: &'a str,
    then: &'a str,
}

fn form(provider: Option<&Provider>, Shown { wrong, name, then }: &Shown<'_>) -> Html {
    // One button is filled: that of most people.
    let by_password = provider.is_none();
    html! {
        div.door.card { div.body {
            h1 { "Sign in" }
            @if let Some(wrong) = wrong { (notice(Tone::Stop, sentence(&wrong.message))) }
            @if let Some(provider) = provider {
                a.button.main href=(format!("/sign-in/provider?then={}", encoded(then))) { "Sign in with " (provider.title()) }
            }
            form.stack method="post" action="/sign-in" {
                (hidden(&[("then", then)]))
                div.field {
                    label for="name" { "Name" }
                    input id="name" name="name" value=(name) autocomplete="username" autocapitalize="none" required autofocus[by_password && name.is_empty()];
                }
                div.field {
                    label for="password" { "Password" }
                    input id="password" name="password" type="password" autocomplete="current-password" required autofocus[!name.is_empty()];
                }
                button.main[by_password] { "Sign in" @if !by_password { " with a password" } }
            }
        } }
    }
}

fn refused(desk: &Desk, shown: &Shown<'_>) -> Response {
    let is_outage = shown.wrong.is_some_and(|wrong| matches!(wrong.reason, Reason::NoAnswer | Reason::ShuttingDown));
    let status = if is_outage { StatusCode::SERVICE_UNAVAILABLE } else { StatusCode::FORBIDDEN };
    (status, bare("Sign in", form(Provider::of(desk), shown))).into_response()
}

/// Validates the redirect target: a path on this desk, never another host. Browsers strip tabs and line breaks from a URL.
fn path(then: &str) -> &str {
    let is_other = then.starts_with("//") || then.contains(|letter: char| letter == '\\' || letter.is_control());
    if then.starts_with('/') && !is_other { then } else { "/" }
}

/// Builds a cookie. Beyond loopback, pages are HTTPS only, and so are cookies.
fn kept(desk: &Desk, name: &str, value: &str, path: &str, seconds: i64) -> (&'static str, String) {
    let secure = if desk.config.pages.as_ref().is_some_and(|pages| pages.cert.is_some()) { "; Secure" } else { "" };
    ("set-cookie", format!("{name}={value}; Path={path}; HttpOnly; SameSite=Lax; Max-Age={seconds}{secure}"))
}

/// The header that gives a browser its session.
pub fn session_cookie(desk: &Desk, token: &str) -> (&'static str, String) {
    kept(desk, SESSION, token, "/", SESSION_MS / 1_000)
}

async fn ask(State(desk): State<Arc<Desk>>, request: Request) -> Response {
    let then = query(request.uri(), "then").unwrap_or_default();
    bare("Sign in", form(Provider::of(&desk), &Shown { then: path(&then), ..Shown::default() }))
}

async fn enter(State(desk): State<Arc<Desk>>, From(from): From, form_of: Form) -> Response {
    let (name, password) = (form_of.get("name"), form_of.get("password"));
    let then = path(form_of.get("then"));
    let entered = async {
        super::second_factor::after_password(&desk, check_password(&desk, name, password, from).await?, then, false)
            .await
    };
    match entered.await {
        Ok(response) => response,
        Err(wrong) => refused(&desk, &Shown { wrong: Some(&wrong), name, then }),
    }
}

async fn leave_for_provider(State(desk): State<Arc<Desk>>, request: Request) -> Response {
    let Some(provider) = Provider::of(&desk) else { return nothing_there(request).await };
    let then = query(request.uri(), "then").filter(|then| then.len() <= MAX_THEN).unwrap_or_default();
    let then = path(&then);
    match provider.begin(&desk.keys, then).await {
        Ok(Begun { address, cookie }) => {
            (AppendHeaders([kept(&desk, FLOW, &cookie, "/sign-in", FLOW_S)]), redirect(&address)).into_response()
        }
        Err(wrong) => refused(&desk, &Shown { wrong: Some(&wrong), then, ..Shown::default() }),
    }
}

async fn come_back(State(desk): State<Arc<Desk>>, From(from): From, request: Request) -> Response {
    let Some(provider) = Provider::of(&desk) else { return nothing_there(request).await };
    let flow = cookie(request.headers(), FLOW).unwrap_or_default();
    match sign_in_vouched(&desk, provider, &flow, request.uri(), from).await {
        Ok((token, then)) => {
            let cookies = [session_cookie(&desk, &token), kept(&desk, FLOW, "", "/sign-in", 0)];
            (AppendHeaders(cookies), redirect(path(&then))).into_response()
        }
        Err(wrong) => refused(&desk, &Shown { wrong: Some(&wrong), ..Shown::default() }),
    }
}

/// Signs out. The form must come from this desk, so that no other site can sign people out.
async fn leave(State(desk): State<Arc<Desk>>, headers: HeaderMap, _: Form) -> Response {
    if let Some(token) = token(&headers) {
        // It ends by itself when the desk is going down.
        let _ = sign_out(&desk, &token).await;
    }
    (AppendHeaders([kept(&desk, SESSION, "", "/", 0)]), redirect("/sign-in")).into_response()
}

#[cfg(test)]
mod tests {
    #[test]
    fn whoever_signs_in_stays_on_this_desk() {
        for (then, path) in [
            ("/orders?q=1", "/orders?q=1"),
            ("", "/"),
            ("https://elsewhere.example/", "/"),
            ("//elsewhere.example/", "/"),
            ("/\\elsewhere.example", "/"),
            ("/\t/elsewhere.example/", "/"),
        ] {
            assert_eq!(super::path(then), path, "{then}");
        }
    }
}

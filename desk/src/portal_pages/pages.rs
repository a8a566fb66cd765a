//! Pages below `/my/`: an order, the form of a return, and its slip.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, PoisonError};

use axum::Router;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use kit::Desk;
use kit::store::{Connection, StoreError};
use kit::web;
use kit::web::page::{self, redirect, sentence};
use kit::web::request::{Form, From};
use maud::{Markup, html};
use stockmesh_desk_core::accounts::Attempts;
use stockmesh_proto::common::v1::ReturnReason;
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject};

use super::look::Own;
use super::texts as say;
use crate::customer_portal::links::order_of;
use crate::customer_portal::returns::{self, ReturnLines};
use crate::mail::Mail;
use crate::messages::texts::units;
use crate::orders::customer_of;
use crate::stories::Stories;
use crate::{customers, payments};

/// Maximum client addresses whose wrong links are remembered. Beyond that, entries older than an hour are dropped.
const MOST: usize = 100_000;
/// Return reason for goods that never reached the customer.
const OF_CARRIERS: &str = "undeliverable";

/// State of the pages. Cheap to clone.
#[derive(Clone)]
struct Portal {
    stories: Stories,
    wrong: Arc<Mutex<BTreeMap<IpAddr, Attempts>>>,
}

pub fn routes(desk: &Arc<Desk>) -> Router {
    if Mail::of(desk).is_none() {
        return Router::new();
    }
    let portal = Portal { stories: Stories::new(desk), wrong: Arc::default() };
    Router::new()
        .route("/my/{token}", get(show))
        .route("/my/{token}/pay", post(pay))
        .route("/my/{token}/return", get(ask).post(start))
        .route("/my/{token}/return/{id}", get(slip))
        .with_state(portal)
}

/// The order that a link opens, unless its customer was erased.
fn open_order(connection: &Connection, desk: &Desk, token: &str) -> Result<Option<String>, StoreError> {
    let Some(order_id) = order_of(connection, token, now_ms())? else { return Ok(None) };
    let customer = customer_of(connection, &order_id)?.unwrap_or_default();
    let is_known = customers::details(connection, &desk.keys, &customer)?.is_some();
    Ok(Some(order_id).filter(|_| is_known))
}

impl Portal {
    #[expect(clippy::result_large_err, reason = "pages return the answer as it is")]
    fn mail(&self) -> Result<&Mail, Response> {
        Mail::of(&self.stories.desk).ok_or_else(|| StatusCode::NOT_FOUND.into_response())
    }

    fn refused(&self, reject: &Reject) -> Response {
        let shop = Mail::of(&self.stories.desk).map(Mail::shop).unwrap_or_default();
        let (status, title, text) = match reject.reason {
            Reason::LinkEnded => (StatusCode::NOT_FOUND, say::GONE, say::ASK.to_owned()),
            Reason::TooManyAttempts => (StatusCode::TOO_MANY_REQUESTS, say::GONE, say::WAIT.to_owned()),
            _ => (StatusCode::SERVICE_UNAVAILABLE, say::LATER, String::new()),
        };
        (status, page::public(&shop, title, html! { h1 { (title) } p { (text) } })).into_response()
    }

    /// The order that a link opens. Wrong links are delayed more each time; valid links are never delayed.
    async fn order(&self, token: &str, from: IpAddr) -> Result<String, Response> {
        let (desk, wanted) = (Arc::clone(&self.stories.desk), token.to_owned());
        let read = move |connection: &Connection| Ok(open_order(connection, &desk, &wanted)?);
        let found = self.stories.desk.readers.read(read).await.map_err(|reject| self.refused(&reject))?;
        if let Some(order_id) = found {
            return Ok(order_id);
        }
        let (mut wrong, now_ms) = (self.wrong.lock().unwrap_or_else(PoisonError::into_inner), now_ms());
        if wrong.len() >= MOST {
            wrong.retain(|_, of| !of.is_forgotten(now_ms));
        }
        let before = wrong.get(&from).copied().unwrap_or_default();
        let reason = if before.wait_ms(now_ms) > 0 { Reason::TooManyAttempts } else { Reason::LinkEnded };
        if reason == Reason::LinkEnded && wrong.len() < MOST {
            wrong.insert(from, before.wrong(now_ms));
        }
        drop(wrong);
        Err(self.refused(&Reject::new(reason, say::GONE)))
    }

    async fn own(&self, token: &str, from: IpAddr) -> Result<Own, Response> {
        let order_id = self.order(token, from).await?;
        Own::at(&self.stories, &order_id).await.map_err(|reject| self.refused(&reject))
    }
}

fn address(token: &str) -> String {
    format!("/my/{}", web::request::encoded(token))
}

async fn show(State(portal): State<Portal>, Path(token): Path<String>, From(from): From) -> Result<Response, Response> {
    let (own, mail) = (portal.own(&token, from).await?, portal.mail()?);
    let (title, address) = (say::title(&own.story.order_id), address(&token));
    let main = html! {
        h1 { (title) }
        (own.parcels(&portal.stories, mail))
        (own.payment(&portal.stories, &address))
        section {
            h2 { (say::RETURNS) }
            (own.begun(&address))
            @if own.returns.is_err() { p { (say::LATER) } }
            @else if own.returnable(mail).is_empty() { p { (own.no_returns(mail)) } }
            @else { p { a.button.main href=(format!("{address}/return")) { (say::START) } } }
        }
    };
    Ok(page::public(&mail.shop(), &title, main))
}

/// Redirects to the provider's page, where the customer pays the amount owed.
async fn pay(State(portal): State<Portal>, Path(token): Path<String>, From(from): From) -> Result<Response, Response> {
    let (order_id, mail) = (portal.order(&token, from).await?, portal.mail()?);
    let back = format!("{}{}", mail.settings.url.as_deref().unwrap_or_default().trim_end_matches('/'), address(&token));
    match payments::pay_online(&portal.stories.desk, &order_id, &back).await {
        // Forms of these pages lead to this desk only: the way to the provider is a link.
        Ok(url) => Ok(page::public(
            &mail.shop(),
            say::TO_PROVIDER,
            html! {
                h1 { (say::TO_PROVIDER) }
                p { a.button.main href=(url) rel="noreferrer" { (say::GO_TO_PROVIDER) } }
                nav { a href=(address(&token)) { (say::BACK) } }
            },
        )),
        // It was paid meanwhile: the page says so.
        Err(reject) if reject.reason == Reason::PaymentNotTaken => Ok(redirect(&address(&token))),
        Err(reject) => Err(portal.refused(&reject)),
    }
}

/// The form of a return.
fn form(own: &Own, mail: &Mail, reasons: &[ReturnReason], address: &str, wrong: &str) -> Markup {
    let returnable = own.returnable(mail);
    html! {
        h1 { (say::START) }
        @if !wrong.is_empty() { p.said.stop role="alert" { (wrong) } }
        @if returnable.is_empty() { p { (own.no_returns(mail)) } } @else {
            form method="post" action=(format!("{address}/return")) {
                input type="hidden" name="request" value=(new_request_id());
                ul.lines {
                    @for (line, units) in &returnable {
                        li {
                            label for=(format!("units-{line}")) { (own.goods_of(*line)) " " small { (say::up_to(*units)) } }
                            input.few type="number" id=(format!("units-{line}")) name=(format!("units.{line}"))
                                min="0" max=(units) value="0" inputmode="numeric" aria-label=(format!("{}: {}", own.goods_of(*line), say::UNITS));
                            small {
                                select name=(format!("reason.{line}")) aria-label=(format!("{}: {}", own.goods_of(*line), say::WHY)) {
                                    @for reason in reasons { option value=(reason.code) { (say::reason(&reason.text, reason.fee_ppm)) } }
                                }
                            }
                        }
                    }
                }
                button.main { (say::ANNOUNCE) }
            }
        }
        p { a href=(address) { (say::BACK) } }
    }
}

async fn reasons(portal: &Portal) -> Result<Vec<ReturnReason>, Response> {
    let mut reasons = returns::reasons(&portal.stories.desk).await.map_err(|reject| portal.refused(&reject))?;
    reasons.retain(|reason| reason.code != OF_CARRIERS);
    Ok(reasons)
}

async fn ask(State(portal): State<Portal>, Path(token): Path<String>, From(from): From) -> Result<Response, Response> {
    let (own, mail) = (portal.own(&token, from).await?, portal.mail()?);
    let main = form(&own, mail, &reasons(&portal).await?, &address(&token), "");
    Ok(page::public(&mail.shop(), say::START, main))
}

/// The returnable goods that a form selects, each with a reason from the list.
fn wanted(form: &Form, returnable: &BTreeMap<u32, i64>, reasons: &[ReturnReason]) -> ReturnLines {
    let mut wanted = ReturnLines::new();
    for (line, most) in returnable {
        let units: i64 = form.number(&format!("units.{line}")).unwrap_or(0);
        let reason = form.get(&format!("reason.{line}"));
        if units > 0 && reasons.iter().any(|known| known.code == reason) {
            wanted.insert(*line, (units.min(*most), reason.to_owned()));
        }
    }
    wanted
}

/// Starts a return. A form submitted twice creates only one return.
async fn start(
    State(portal): State<Portal>,
    Path(token): Path<String>,
    From(from): From,
    sent: Form,
) -> Result<Response, Response> {
    let (own, mail, address) = (portal.own(&token, from).await?, portal.mail()?, address(&token));
    let reasons = reasons(&portal).await?;
    let again = |wrong: &str| page::public(&mail.shop(), say::START, form(&own, mail, &reasons, &address, wrong));
    let request = sent.request().map_err(|reject| portal.refused(&reject))?;
    let begun = own.returns.as_deref().unwrap_or_default();
    if begun.iter().any(|one| one.authorisation_id == returns::number(&request)) {
        return Ok(redirect(&format!("{address}/return/{}", returns::number(&request))));
    }
    let wanted = wanted(&sent, &own.returnable(mail), &reasons);
    if wanted.is_empty() {
        return Ok(again(say::NOTHING));
    }
    let valid = portal.stories.locale.date(returns::valid_until_ms());
    Ok(match returns::start(&portal.stories.desk, &own.story.order_id, &request, wanted, &valid).await {
        Ok(id) => redirect(&format!("{address}/return/{id}")),
        Err(reject) if web::service_client::is_down(&reject) => again(say::LATER),
        Err(reject) => again(&sentence(&reject.message)),
    })
}

/// Slip of a return: to print, or to read from the phone at a counter.
async fn slip(
    State(portal): State<Portal>,
    Path((token, id)): Path<(String, String)>,
    From(from): From,
) -> Result<Response, Response> {
    let (own, mail) = (portal.own(&token, from).await?, portal.mail()?);
    let returns = own.returns.as_deref().map_err(|reject| portal.refused(reject))?;
    let gone = || portal.refused(&Reject::new(Reason::LinkEnded, say::GONE));
    let of = returns.iter().find(|one| one.authorisation_id == id).ok_or_else(gone)?;
    let read = move |connection: &Connection| Ok(returns::reasons_of(connection, &id)?);
    let codes = portal.stories.desk.readers.read(read).await.map_err(|reject| portal.refused(&reject))?;
    let known = reasons(&portal).await.unwrap_or_default();
    let reason = |line: u32| {
        let code = codes.get(&line)?;
        Some(known.iter().find(|known| known.code == *code).map_or_else(|| code.clone(), |known| known.text.clone()))
    };
    let main = html! {
        h1 { (say::title(&own.story.order_id)) }
        section.plate { h2 { (say::NUMBER) } span.huge.longer { (of.authorisation_id) } }
        ul.lines {
            @for line in &of.lines {
                li {
                    span { (units(line.quantity, own.goods_of(line.line))) }
                    @if let Some(reason) = reason(line.line) { small { (reason) } }
                }
            }
        }
        section {
            h2 { (say::NEXT) }
            @if let Some(to) = &mail.settings.return_address { p { (say::PRINT) } p { (say::send_to(to)) } }
            @else { p { (say::BRING) } }
            @if !of.valid_until.is_empty() { p { (say::until(&portal.stories.locale.day(&of.valid_until))) } }
            p { (say::MONEY_BACK) }
        }
        nav { a href=(address(&token)) { (say::BACK) } }
    };
    Ok(page::public(&mail.shop(), say::RETURNS, main))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_form_takes_no_more_than_may_come_back() {
        let known = [ReturnReason { code: "late".into(), ..ReturnReason::default() }];
        let returnable = BTreeMap::from([(1, 2), (2, 1), (3, 1)]);
        let sent = |query: &str| wanted(&Form::of(&query.parse().unwrap()), &returnable, &known);
        let found = sent(
            "/?units.1=5&reason.1=late&units.2=1&reason.2=because&units.3=-1&reason.3=late&units.9=1&reason.9=late",
        );
        assert_eq!(found, ReturnLines::from([(1, (2, "late".to_owned()))]));
        assert!(sent("/").is_empty());
    }
}

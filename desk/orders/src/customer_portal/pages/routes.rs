//! Pages below `/my/`: an order, the form of a return, and its slip.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, PoisonError};

use axum::Router;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use desk_base::mail::Mail;
use desk_base::order_facts::customer_of;
use kit::Desk;
use kit::store::{Connection, StoreError};
use kit::web::page::{self, redirect};
use kit::web::request::{Form, From, encoded};
use kit::web::service_client::is_down;
use kit::web::{Editor, Field, card, row};
use maud::{Html, html};
use stockmesh_desk_core::accounts::Attempts;
use stockmesh_proto::common::v1::ReturnReason;
use stockmesh_proto::coordinator::v1::ReturnAuthorisationState;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Reason, Reject};

use super::texts as say;
use super::view::CustomerOrder;
use crate::customer_portal::links::order_of;
use crate::customer_portal::returns::{self, ReturnLines};
use crate::messages::texts::units;
use crate::orders::history::Stories;
use crate::returns::changes;
use crate::returns::reviews::{Proposal, hold_back};
use crate::shipping::carrier::Gateway;
use crate::shipping::return_labels;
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
        .route("/my/{token}/return/{id}/label", post(label))
        .with_state(portal)
}

/// The order that a link opens, unless its customer was erased.
fn open_order(connection: &Connection, desk: &Desk, token: &str) -> Result<Option<String>, StoreError> {
    let Some(order_id) = order_of(connection, token, now_ms())? else { return Ok(None) };
    let customer = customer_of(connection, &order_id)?.unwrap_or_default();
    let is_known = customers::details(connection, &desk.keys, &customer)?.is_some();
    Ok(is_known.then_some(order_id))
}

impl Portal {
    fn mail(&self) -> Result<&Mail, Response> {
        Mail::of(&self.stories.desk).ok_or_else(|| StatusCode::NOT_FOUND.into_response())
    }

    /// A page under the shop's name.
    fn page(&self, title: &str, content: Html) -> Response {
        let shop = Mail::of(&self.stories.desk).map(Mail::shop).unwrap_or_default();
        page::public(&shop, title, html! { h1 { (title) } (content) })
    }

    fn refused(&self, reject: &Reject) -> Response {
        let (status, title, text) = match reject.reason {
            Reason::LinkEnded => (StatusCode::NOT_FOUND, say::GONE, say::ASK),
            Reason::TooManyAttempts => (StatusCode::TOO_MANY_REQUESTS, say::GONE, say::WAIT),
            _ => (StatusCode::SERVICE_UNAVAILABLE, say::LATER, ""),
        };
        (status, self.page(title, html! { p { (text) } })).into_response()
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

    async fn load(&self, token: &str, from: IpAddr) -> Result<CustomerOrder, Response> {
        let order_id = self.order(token, from).await?;
        CustomerOrder::load(&self.stories, &order_id).await.map_err(|reject| self.refused(&reject))
    }
}

fn address(token: &str) -> String {
    format!("/my/{}", encoded(token))
}

fn way_back(token: &str) -> Html {
    html! { p { a href=(address(token)) { (say::BACK) } } }
}

async fn show(State(portal): State<Portal>, Path(token): Path<String>, From(from): From) -> Result<Response, Response> {
    let (order, mail) = (portal.load(&token, from).await?, portal.mail()?);
    let (stories, address) = (&portal.stories, address(&token));
    let cards = html! { (order.parcels(stories, mail)) (order.payment(stories, &address)) (order.returns_card(mail, &address)) };
    Ok(portal.page(&say::title(&order.story.order_id), cards))
}

/// Redirects to the provider's page, where the customer pays the amount owed.
async fn pay(State(portal): State<Portal>, Path(token): Path<String>, From(from): From) -> Result<Response, Response> {
    let (order_id, mail) = (portal.order(&token, from).await?, portal.mail()?);
    let back = format!("{}{}", mail.settings.url.as_deref().unwrap_or_default().trim_end_matches('/'), address(&token));
    match payments::pay_online(&portal.stories.desk, &order_id, &back).await {
        // Forms of these pages lead to this desk only: the way to the provider is a link.
        Ok(url) => {
            let link = html! { p { a.button.main href=(url) rel="noreferrer" { (say::GO_TO_PROVIDER) } } };
            Ok(portal.page(say::TO_PROVIDER, html! { (link) (way_back(&token)) }))
        }
        // It was paid meanwhile: the page says so.
        Err(reject) if reject.reason == Reason::PaymentNotTaken => Ok(redirect(&address(&token))),
        Err(reject) => Err(portal.refused(&reject)),
    }
}

/// The form of a return.
fn form(order: &CustomerOrder, mail: &Mail, reasons: &[ReturnReason], token: &str, editor: &Editor) -> Html {
    let returnable = order.returnable(mail);
    let labels: Vec<String> = reasons.iter().map(|reason| say::reason(&reason.text, reason.fee_ppm)).collect();
    let options: Vec<(&str, &str)> =
        reasons.iter().zip(&labels).map(|(reason, label)| (&*reason.code, &**label)).collect();
    let lines = html! {
        @for (line, units) in &returnable {
            div.card { div.body { fieldset {
                legend { h2 { (order.goods_of(*line)) } }
                div.fields {
                    (editor.field(&Field::number(&format!("units.{line}"), say::UNITS, 0, *units).hint(&say::up_to(*units)).path("units")))
                    (editor.field(&Field::choice(&format!("reason.{line}"), say::WHY, &options)))
                }
            } } }
        }
        div { button.main { (say::ANNOUNCE) } }
    };
    html! {
        @if returnable.is_empty() { p { (order.no_returns(mail)) } }
        @else { div.stack { (editor.form(&format!("{}/return", address(token)), lines)) } }
        (way_back(token))
    }
}

async fn reasons(portal: &Portal) -> Result<Vec<ReturnReason>, Response> {
    let mut reasons = returns::reasons(&portal.stories.desk).await.map_err(|reject| portal.refused(&reject))?;
    reasons.retain(|reason| reason.code != OF_CARRIERS);
    Ok(reasons)
}

async fn ask(State(portal): State<Portal>, Path(token): Path<String>, From(from): From) -> Result<Response, Response> {
    let (order, mail) = (portal.load(&token, from).await?, portal.mail()?);
    let none = |editor: Editor, line: u32| editor.with(&Field::hidden(&format!("units.{line}")), "0");
    let editor = order.returnable(mail).into_keys().fold(Editor::new(&portal.stories.locale), none);
    let reasons = reasons(&portal).await?;
    Ok(portal.page(say::START, form(&order, mail, &reasons, &token, &editor)))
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
    let (order, mail, address) = (portal.load(&token, from).await?, portal.mail()?, address(&token));
    let reasons = reasons(&portal).await?;
    let again = |reject: Reject| {
        let editor = Editor::submitted(&portal.stories.locale, &sent);
        editor.refuse(reject);
        portal.page(say::START, form(&order, mail, &reasons, &token, &editor))
    };
    let request = sent.request().map_err(|reject| portal.refused(&reject))?;
    let begun = order.returns.as_deref().unwrap_or_default();
    if begun.iter().any(|one| one.authorisation_id == returns::number(&request)) {
        return Ok(redirect(&format!("{address}/return/{}", returns::number(&request))));
    }
    if order.is_in_review() {
        return Ok(redirect(&address));
    }
    let wanted = wanted(&sent, &order.returnable(mail), &reasons);
    if wanted.is_empty() {
        return Ok(again(Reject::new(Reason::MissingField, say::NOTHING).field("units")));
    }
    let desk = &portal.stories.desk;
    let planned = changes::plan(desk, &order.story.order_id, &request, wanted, String::new());
    let outcome = match hold_back(desk, None, Proposal::of_return(planned.clone())).await {
        Ok(true) => return Ok(redirect(&address)),
        Ok(false) => changes::authorise(desk, None, &request, planned).await,
        Err(reject) => Err(reject),
    };
    Ok(match outcome {
        Ok(()) => redirect(&format!("{address}/return/{}", returns::number(&request))),
        Err(reject) if is_down(&reject) => again(Reject::new(reject.reason, say::LATER)),
        Err(reject) => again(reject),
    })
}

/// Slip of a return: to print, or to read from the phone at a counter.
async fn slip(
    State(portal): State<Portal>,
    Path((token, id)): Path<(String, String)>,
    From(from): From,
) -> Result<Response, Response> {
    let (order, mail) = (portal.load(&token, from).await?, portal.mail()?);
    let returns = order.returns.as_deref().map_err(|reject| portal.refused(reject))?;
    let gone = || portal.refused(&Reject::new(Reason::LinkEnded, say::GONE));
    let of = returns.iter().find(|one| one.authorisation_id == id).ok_or_else(gone)?;
    let read = move |connection: &Connection| Ok(returns::reasons_of(connection, &id)?);
    let codes = portal.stories.desk.readers.read(read).await.map_err(|reject| portal.refused(&reject))?;
    let known = reasons(&portal).await.unwrap_or_default();
    let reason = |line: u32| {
        let code = codes.get(&line)?;
        Some(known.iter().find(|known| known.code == *code).map_or_else(|| code.clone(), |known| known.text.clone()))
    };
    let desk = &portal.stories.desk;
    let has_label = of.state() == ReturnAuthorisationState::Open && has_label(desk, &of.authorisation_id).await;
    let is_abroad = has_label && return_labels::is_abroad(desk, &of.order_id).await.unwrap_or(false);
    let next_steps = html! {
        @if has_label {
            p { (say::USE_LABEL) }
            form method="post" action={ "/my/" (token) "/return/" (encoded(&of.authorisation_id)) "/label" } {
                button { (say::LABEL) }
                @if is_abroad { " " button name="paper" value="customs" { (say::CUSTOMS_PAPER) } }
            }
        }
        @else if let Some(to) = &mail.settings.return_address { p { (say::PRINT) } p { (say::send_to(to)) } }
        @else { p { (say::BRING) } }
        @if !of.valid_until.is_empty() { p { (say::until(&portal.stories.locale.day(&of.valid_until))) } }
        p { (say::MONEY_BACK) }
    };
    let lines = html! {
        @for line in &of.lines { (row(units(line.quantity, order.goods_of(line.line)), reason(line.line).unwrap_or_default(), "")) }
    };
    let content = html! {
        section.plate { h2 { (say::NUMBER) } span.huge { (of.authorisation_id) } }
        (card(say::ITEMS, html! { ul.rows { (lines) } }))
        (card(say::NEXT, html! { div.body { (next_steps) } }))
        (way_back(&token))
    };
    Ok(portal.page(&say::title(&order.story.order_id), content))
}

/// Whether a customer gets a label for a return.
async fn has_label(desk: &Desk, authorisation_id: &str) -> bool {
    desk.get::<Gateway>().offers_return_labels
        || matches!(return_labels::bought(desk, authorisation_id).await, Ok(Some(_)))
}

async fn label(
    State(portal): State<Portal>,
    Path((token, id)): Path<(String, String)>,
    From(from): From,
    form: Form,
) -> Result<Response, Response> {
    let (order_id, desk) = (portal.order(&token, from).await?, &portal.stories.desk);
    if !has_label(desk, &id).await {
        return Err(portal.refused(&Reject::new(Reason::LinkEnded, say::GONE)));
    }
    // The carrier's words are for staff.
    let label = return_labels::create(desk, &order_id, &id).await.map_err(|reject| {
        tracing::info!(order_id, %reject, "a customer gets no return label");
        portal.page(say::LABEL, html! { p { (say::NO_LABEL) } (way_back(&token)) })
    })?;
    Ok(return_labels::download(label, form.get("paper") == "customs"))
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

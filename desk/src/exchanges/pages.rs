//! Exchanges on the page of an order: a form, its effects, and the list of existing exchanges.

use std::sync::Arc;

use axum::Router;
use axum::extract::{Path, State};
use axum::response::Response;
use axum::routing::post;
use kit::Desk;
use kit::web::Tone;
use kit::web::flash::{FLASH, Flash};
use kit::web::locale::Locale;
use kit::web::page::{page, redirect};
use kit::web::problem::refuse;
use kit::web::request::{Form, Visitor, encoded};
use kit::web::service_client::{ServiceClient, is_down};
use maud::{Markup, html};
use stockmesh_desk_core::effects::Standing;
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::desk::v1::{Exchange, ExchangeGoodsRequest, ExchangeTime};
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject};

use super::{steps, texts as say};
use crate::orders::texts as order_texts;

/// The method that the form calls.
const METHOD: &str = "stockmesh.desk.v1.ExchangeService/ExchangeGoods";

pub fn routes(desk: &Arc<Desk>) -> Router {
    Router::new().route("/orders/{id}/exchange", post(take)).with_state(Arc::clone(desk))
}

fn address(order_id: &str) -> String {
    format!("/orders/{}/exchange", encoded(order_id))
}

/// The exchange form for shipped goods; `None`: nothing has shipped, or the person lacks permission.
#[must_use]
pub fn form(
    order_id: &str,
    standing: &Standing,
    client: &ServiceClient,
    name: impl Fn(u32) -> String,
) -> Option<Markup> {
    let has = |line: u32| standing.kept(line).max(standing.due_for_returns(line).0);
    let lines: Vec<u32> = standing.status.lines.iter().map(|line| line.line).filter(|line| has(*line) > 0).collect();
    if lines.is_empty() || !client.may(METHOD) {
        return None;
    }
    Some(html! {
        details name="act" {
            summary { (say::EXCHANGE) }
            form method="post" action=(address(order_id)) {
                label { (order_texts::FOR) " "
                    select name="line" { @for line in &lines { option value=(line) { (name(*line)) } } }
                }
                label { (order_texts::UNITS) " " input.few type="number" name="units" value="1" min="1"; }
                label { (say::ITEM) " " input name="item" maxlength="64"; }
                label { (say::PRICE) " " input.few name="price" inputmode="decimal"; }
                label { (say::WHEN) " "
                    select name="when" {
                        option value="at-once" { (say::AT_ONCE) }
                        option value="inspected" { (say::INSPECTED) }
                    }
                }
                label.field { input type="checkbox" name="keeps" value="1"; span { (say::KEEPS) } }
                button { (order_texts::SEE) }
            }
        }
    })
}

/// Exchanges of an order; empty where there are none.
#[must_use]
pub fn list(order_id: &str, exchanges: &[Exchange], locale: &Locale) -> Markup {
    html! {
        @if !exchanges.is_empty() {
            section {
                h2 { (say::EXCHANGES) }
                table.even {
                    thead { tr { @for column in say::LIST { th { (column) } } } }
                    @for exchange in exchanges {
                        tr {
                            td { a href=(format!("/orders/{}", encoded(&exchange.new_order_id))) { (exchange.new_order_id) } }
                            td {
                                (order_texts::units(exchange.quantity)) " "
                                @if exchange.order_id != order_id {
                                    a href=(format!("/orders/{}", encoded(&exchange.order_id))) { (exchange.order_id) }
                                }
                                @if exchange.due_minor > 0 {
                                    " " small { (say::dearer(&locale.money(exchange.due_minor, &exchange.currency_code))) }
                                }
                            }
                            td {
                                (say::state(&exchange.state)) " " small { (exchange.trouble) }
                                @if !exchange.trouble.is_empty() && matches!(exchange.state.as_str(), "arranging" | "returning") {
                                    form method="post" action=(address(&exchange.order_id)) {
                                        input type="hidden" name="request" value=(exchange.request_id);
                                        input type="hidden" name="resume" value="1";
                                        button.quiet { (say::GO_ON) }
                                    }
                                }
                            }
                        }
                    }
                }
            }
        }
    }
}

fn read(form: &Form, order_id: &str, currency_code: &str, locale: &Locale) -> Result<ExchangeGoodsRequest, Reject> {
    let number = |name: &str| form.number::<i64>(name).unwrap_or(0);
    let price = match form.get("price").trim() {
        "" => None,
        text => Some(Money {
            currency_code: currency_code.to_owned(),
            minor: locale.read_money(text, currency_code).map_err(|reject| reject.field("price"))?,
        }),
    };
    let inspected = form.get("when") == "inspected";
    let time = if inspected { ExchangeTime::AfterInspection } else { ExchangeTime::AtOnce };
    Ok(ExchangeGoodsRequest {
        request_id: form.get("request").to_owned(),
        order_id: order_id.to_owned(),
        line: form.number("line").unwrap_or(0),
        quantity: number("units"),
        item: form.get("item").trim().to_owned(),
        new_quantity: 0,
        price,
        time: time.into(),
        keeps: form.get("keeps") == "1",
        reason: String::new(),
    })
}

/// Effects of an exchange, a sentence each.
fn effects(exchange: &Exchange, request: &ExchangeGoodsRequest, locale: &Locale) -> Vec<String> {
    let amount = |minor: i64| if minor > 0 { locale.money(minor, &exchange.currency_code) } else { String::new() };
    let goods = exchange.goods.clone().unwrap_or_default();
    let day = if goods.delivery_date.is_empty() { String::new() } else { locale.day(&goods.delivery_date) };
    let old = order_texts::units(request.quantity);
    let waits = request.time() == ExchangeTime::AfterInspection;
    let mut effects = vec![
        say::goods(&goods, &goods.item, &day),
        say::old(&old, exchange.expects_return, waits, request.keeps),
        say::difference(&amount(exchange.due_minor), &amount(exchange.back_minor), exchange.takes_card),
        say::LIMIT.to_owned(),
    ];
    if request.price.is_some() {
        effects.push(order_texts::MARKDOWN.to_owned());
    }
    effects
}

fn last_word(
    form: &Form,
    request: &ExchangeGoodsRequest,
    exchange: &Exchange,
    locale: &Locale,
    strip: &Markup,
) -> Markup {
    let button = say::button(request.item.is_empty());
    let id = if request.request_id.is_empty() { new_request_id() } else { request.request_id.clone() };
    html! {
        h1 { (button) "?" }
        (strip)
        div.acts.narrow {
            form method="post" action=(address(&request.order_id)) {
                input type="hidden" name="request" value=(id);
                input type="hidden" name="sure" value="1";
                @for (name, value) in form.fields().filter(|(name, _)| !["request", "sure"].contains(name)) {
                    input type="hidden" name=(name) value=(value);
                }
                ul { @for effect in effects(exchange, request, locale) { li { (effect) } } }
                button.main { (button) }
            }
        }
        p { a href=(format!("/orders/{}", encoded(&request.order_id))) { (order_texts::BACK) } }
    }
}

/// Currency of an order, as its page writes amounts.
async fn currency(client: &ServiceClient, order_id: &str) -> Result<String, Reject> {
    let known = crate::orders::known(client, order_id).await?;
    let order = known.standing.status.order;
    order.map(|order| order.currency_code).ok_or_else(|| Reject::new(Reason::UnknownOrder, "no such order"))
}

/// Previews an exchange, and arranges it once the person confirms.
async fn take(
    State(desk): State<Arc<Desk>>,
    visitor: Visitor,
    Path(id): Path<String>,
    form: Form,
) -> Result<Response, Response> {
    visitor.may(METHOD)?;
    let refused = |reject: Reject| refuse(visitor.wants, &reject);
    let (client, locale) = (ServiceClient::new(&desk, &visitor), Locale::new(&desk.config));
    if form.get("resume") == "1" {
        let request_id = form.request().map_err(refused)?;
        let answer = answer(steps::resume(&client, &id, &request_id).await);
        return Ok(told(&desk, &visitor, &id, &request_id, answer));
    }
    let request = match currency(&client, &id).await.and_then(|code| read(&form, &id, &code, &locale)) {
        Ok(request) => request,
        Err(reject) => return Ok(told(&desk, &visitor, &id, &new_request_id(), refusal(&reject))),
    };
    let title = order_texts::title(&id);
    if form.get("sure") != "1" {
        return Ok(match steps::preview(&client, &request).await {
            Ok(exchange) => {
                let main = last_word(&form, &request, &exchange, &locale, &html! {});
                page(&visitor, &title, "/orders", "", main)
            }
            Err(reject) => told(&desk, &visitor, &id, &new_request_id(), refusal(&reject)),
        });
    }
    let request_id = form.request().map_err(refused)?;
    let answer = answer(steps::exchange(&client, &request).await);
    Ok(told(&desk, &visitor, &id, &request_id, answer))
}

fn answer(arranged: Result<Exchange, Reject>) -> Flash {
    match arranged {
        Ok(exchange) => {
            let rest = if exchange.state == "done" { "" } else { say::state(&exchange.state) };
            Flash::done(say::arranged(&exchange.new_order_id)).with(rest)
        }
        Err(reject) if is_down(&reject) => {
            Flash { tone: Tone::Care, ..Flash::done(order_texts::ASKED_AGAIN) }.with(say::state("arranging"))
        }
        Err(reject) => refusal(&reject),
    }
}

fn refusal(reject: &Reject) -> Flash {
    Flash::refused(order_texts::NOT_DONE, reject)
}

/// Redirects to the order's page, which shows the answer.
fn told(desk: &Desk, visitor: &Visitor, id: &str, request: &str, answer: Flash) -> Response {
    desk.flashes.keep(request, visitor, answer);
    redirect(&format!("/orders/{}?{FLASH}={request}", encoded(id)))
}

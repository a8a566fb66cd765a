//! Exchanges on the page of an order: a form, its effects, and the list of existing exchanges.

use std::sync::Arc;

use axum::Router;
use axum::extract::Path;
use axum::routing::post;
use desk_catalog::items::catalog;
use desk_catalog::prices;
use kit::Desk;
use kit::store::Connection;
use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor};
use kit::web::{Cell, Editor, Field, Reply, Table, card, post_form};
use maud::{Html, html};
use stockmesh_desk_core::effects::Standing;
use stockmesh_proto::common::v1::{Money, Order};
use stockmesh_proto::desk::v1::{Exchange, ExchangeGoodsRequest, ExchangeTime};
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::retry_delay;
use stockmesh_types::{Reason, Reject};

use super::{steps, texts as say};
use crate::orders::forms::{Forms, Preview, Route, UNITS, confirmed_fields, no_answer, order_address};
use crate::orders::{known, texts as order_texts};
use crate::returns::{self, reviews::EXCHANGE as METHOD};

const ROUTE: Route = Route { path: "exchange", method: "post", selector: "" };
const ITEM: Field = catalog::item_field("item", say::ITEM).optional().hint(say::ITEM_HINT);
const PRICE: Field = Field::money("price", say::PRICE).optional().hint(say::PRICE_HINT);
const WHEN: Field = Field::choice("when", say::WHEN, &say::TIMES).path("time");
const KEEPS: Field = Field::checkbox("keeps", say::KEEPS);

pub fn routes(desk: &Arc<Desk>) -> Router {
    Router::new().route("/orders/{id}/exchange", post(submit)).with_state(Arc::clone(desk))
}

/// The exchange form; empty if nothing has shipped, or the visitor may not exchange. `name` describes a line.
pub fn form(forms: &Forms<'_>, standing: &Standing, name: impl Fn(u32) -> String) -> Html {
    let has_shipped = |line: &u32| standing.kept(*line).max(standing.due_for_returns(*line).0) > 0;
    let lines = standing.status.lines.iter().map(|line| line.line).filter(has_shipped);
    let lines: Vec<(String, String)> = lines.map(|line| (line.to_string(), name(line))).collect();
    let lines: Vec<(&str, &str)> = lines.iter().map(|(line, name)| (line.as_str(), name.as_str())).collect();
    let line = Field::choice("line", order_texts::ITEM, &lines);
    let fields = [(line, ""), (UNITS, "1"), (ITEM, ""), (PRICE, ""), (WHEN, ""), (KEEPS, "")];
    html! { @if !lines.is_empty() && forms.visitor.client().may(METHOD) { (forms.form(&ROUTE, "", say::EXCHANGE, &fields)) } }
}

/// The card of an order's exchanges; empty if there are none.
pub fn list(order_id: &str, exchanges: &[Exchange], locale: &Locale) -> Html {
    let link = |order: &str| html! { span { a href=(order_address(order)) { (order) } } };
    let replaces = |exchange: &Exchange| {
        Cell::markup(html! {
            (order_texts::units(exchange.quantity)) " "
            @if exchange.order_id != order_id { (link(&exchange.order_id)) }
            @if exchange.due_minor > 0 { small { (say::dearer(&locale.money(exchange.due_minor, &exchange.currency_code))) } }
        })
    };
    let status = |exchange: &Exchange| {
        Cell::markup(html! {
            (say::state(&exchange.state)) " " small { (exchange.trouble) }
            @if !exchange.trouble.is_empty() && matches!(exchange.state.as_str(), "arranging" | "returning") {
                @let fields = [("request", exchange.request_id.as_str()), ("resume", "1")];
                (post_form(&ROUTE.address(&exchange.order_id), &fields, html! { button { (say::RESUME) } }))
            }
        })
    };
    let table = Table::<Exchange>::new()
        .column(order_texts::ORDER, |exchange| Cell::markup(link(&exchange.new_order_id)))
        .column(say::REPLACES, replaces)
        .column(order_texts::STATUS, status);
    html! { @if !exchanges.is_empty() { (card(say::EXCHANGES, table.render(locale, exchanges))) } }
}

fn read(form: &Form, order_id: &str, currency_code: &str, locale: &Locale) -> Result<ExchangeGoodsRequest, Reject> {
    let editor = Editor::submitted(locale, form);
    let minor = (!editor.get(&PRICE).is_empty()).then(|| editor.money(&PRICE, currency_code)).transpose()?;
    let inspected = form.get("when") == "inspected";
    let time = if inspected { ExchangeTime::AfterInspection } else { ExchangeTime::AtOnce };
    Ok(ExchangeGoodsRequest {
        request_id: form.get("request").to_owned(),
        order_id: order_id.to_owned(),
        line: form.number("line").unwrap_or(0),
        quantity: form.number("units").unwrap_or(0),
        item: form.get("item").trim().to_owned(),
        new_quantity: 0,
        price: minor.map(|minor| Money { currency_code: currency_code.to_owned(), minor }),
        time: time.into(),
        keeps: editor.is_ticked(&KEEPS),
        reason: String::new(),
    })
}

fn preview(exchange: &Exchange, request: &ExchangeGoodsRequest, locale: &Locale) -> Preview {
    let amount = |minor: i64| if minor > 0 { locale.money(minor, &exchange.currency_code) } else { String::new() };
    let goods = exchange.goods.clone().unwrap_or_default();
    let day = if goods.delivery_date.is_empty() { String::new() } else { locale.day(&goods.delivery_date) };
    let old = order_texts::units(request.quantity);
    let waits = request.time() == ExchangeTime::AfterInspection;
    let mut effects = vec![
        locale.with_site_names(&say::goods(&goods, &locale.sku(&goods.item), &day)),
        say::old(&old, exchange.expects_return, waits, request.keeps),
        say::difference(&amount(exchange.due_minor), &amount(exchange.back_minor), exchange.takes_card),
        say::LIMIT.to_owned(),
    ];
    if request.price.is_some() {
        effects.push(order_texts::MARKDOWN.to_owned());
    }
    Preview { effects, button: say::button(request.item.is_empty()).to_owned() }
}

/// Previews an exchange. New goods that need a price, and have none in the request, get that of the price list.
async fn preview_priced(
    visitor: &Visitor,
    order: &Order,
    request: &mut ExchangeGoodsRequest,
) -> Result<Exchange, Reject> {
    let client = visitor.client();
    let unpriced = match steps::preview(&client, request).await {
        Err(reject) if reject.reason == Reason::ExchangeNotPriced && request.price.is_none() => reject,
        answer => return answer,
    };
    let (channel, currency, day) = (order.channel.clone(), order.currency_code.clone(), prices::today(&visitor.desk));
    let (item, units) = (request.item.clone(), request.quantity);
    let read =
        move |connection: &Connection| Ok(prices::gross_minor(connection, (&channel, &currency), day, &item, units)?);
    let minor = visitor.desk.readers.read(read).await?.ok_or(unpriced)?;
    request.price = Some(Money { currency_code: order.currency_code.clone(), minor });
    steps::preview(&client, request).await
}

/// Previews an exchange, and arranges it once the person confirms.
async fn submit(visitor: Visitor, Path(id): Path<String>, sent: Form) -> Reply {
    visitor.may(METHOD)?;
    let (client, forms) = (visitor.client(), Forms::new(&visitor, &id));
    if sent.get("resume") == "1" {
        return Ok(forms.finish(flash(steps::resume(&client, &id, &sent.request()?).await)));
    }
    let standing = match known(&client, &id).await {
        Ok(live) => live.standing,
        Err(reject) => return Ok(forms.finish(Err(reject))),
    };
    let order = standing.status.order.clone().unwrap_or_default();
    let outcome = async {
        let mut request = read(&sent, &id, &order.currency_code, &visitor.locale)?;
        request.item = catalog::typed_item(&visitor.desk, &request.item).await?;
        if sent.get("sure") == "1" {
            sent.request()?;
            if steps::hold_back(&client, &request).await? {
                return Ok(forms.finish(Ok(returns::waits())));
            }
            // A refused exchange may be kept. The order's page lists it; a filled form would invite a second one.
            return Ok(forms.finish(flash(steps::exchange(&client, &request).await)));
        }
        let typed = request.clone();
        let exchange = preview_priced(&visitor, &order, &mut request).await?;
        let mut preview = preview(&exchange, &typed, &visitor.locale);
        let lines = steps::proposed(&request, exchange.expects_return);
        preview.effects.extend(returns::risk_effects(&visitor, &id, lines).await);
        let request_id = sent.request().unwrap_or_else(|_| new_request_id());
        let mut fields = confirmed_fields(&sent, &request_id);
        if request.price != typed.price {
            let [new, old] = [exchange.price_minor, exchange.credit_minor]
                .map(|minor| visitor.locale.money(minor, &order.currency_code));
            preview.effects.insert(0, say::by_the_list(&new, &old));
            fields.retain(|(name, _)| name != "price");
            fields.push(("price".to_owned(), Locale::plain(exchange.price_minor, &order.currency_code)));
        }
        Ok::<_, Reject>(forms.confirm(&ROUTE, &preview, &fields, false))
    };
    let item = |number: u32| {
        let key = order.lines.iter().find(|line| line.line == number).and_then(|line| line.stock_key.clone());
        visitor.locale.sku(&key.unwrap_or_default().item)
    };
    Ok(outcome.await.unwrap_or_else(|reject| forms.refuse(&sent, reject, |forms| form(forms, &standing, item))))
}

fn flash(arranged: Result<Exchange, Reject>) -> Result<Flash, Reject> {
    match arranged {
        Ok(exchange) => {
            let rest = if exchange.state == "done" { "" } else { say::state(&exchange.state) };
            Ok(Flash::done(say::arranged(&exchange.new_order_id)).with(rest))
        }
        Err(reject) if retry_delay(reject.reason).is_some() => Ok(no_answer(say::state("arranging"))),
        Err(reject) => Err(reject),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_exchange_that_goes_on_in_the_background_is_not_called_refused() {
        let goes_on = |reason| flash(Err(Reject::new(reason, "no"))).is_ok();
        assert_eq!([Reason::Overloaded, Reason::NoAnswer, Reason::UnknownItem].map(goes_on), [true, true, false]);
    }
}

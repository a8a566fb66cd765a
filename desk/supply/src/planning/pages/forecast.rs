//! People's corrections to the forecast of an item at a site: overrides, and which large orders were one-offs.

use desk_base::sales::today;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::{Cell, Column, Editor, Field, Table, Tone, badge, card, card_with, post_form};
use maud::{Html, html};
use stockmesh_office_proto::v1::{
    DecideLargeOrderRequest, ForecastOverride, LargeOrder, OverrideForecastRequest, RemoveForecastOverrideRequest,
};
use stockmesh_types::{MAX_QUANTITY, Reason, Reject};

use super::texts as say;
use crate::planning::{self, CHANGE};

pub const OVERRIDE: &str = "override";

const FIRST: Field = Field::date("first_date", say::FIRST_DAY).path("forecast_override.first_date");
const LAST: Field = Field::date("last_date", say::LAST_DAY).path("forecast_override.last_date");
const UNITS: Field = Field::number("quantity", say::UNITS_IN_ALL, 0, MAX_QUANTITY).path("forecast_override.quantity");
const REASON: Field = Field::text("reason", say::REASON).path("forecast_override.reason");

pub async fn act(visitor: &Visitor, form: &Form) -> Result<Flash, Reject> {
    let (client, editor) = (visitor.client(), Editor::submitted(&visitor.locale, form));
    let (item, node) = (visitor.query.get("item").to_owned(), visitor.query.get("site").to_owned());
    match form.get("do") {
        OVERRIDE => {
            let (first_date, last_date) = (editor.text(&FIRST)?, editor.text(&LAST)?);
            let (quantity, reason) = (editor.number(&UNITS)?, editor.text(&REASON)?);
            let new = ForecastOverride { item, node, first_date, last_date, quantity, reason, ..Default::default() };
            planning::override_forecast(&client, OverrideForecastRequest { forecast_override: Some(new) }).await?;
            Ok(Flash::done(say::OVERRIDDEN))
        }
        "remove" => {
            let request = RemoveForecastOverrideRequest { override_id: form.number("id").unwrap_or(0) };
            planning::remove_forecast_override(&client, request).await?;
            Ok(Flash::done(say::OVERRIDE_REMOVED))
        }
        "restore" if !item.is_empty() => {
            planning::restore_proposals(&client, item, node).await?;
            Ok(Flash::done(say::RESTORED))
        }
        decision @ ("one-off" | "keep") => {
            let (date, is_one_off) = (form.get("date").to_owned(), decision == "one-off");
            planning::decide_large_order(&client, DecideLargeOrderRequest { item, node, date, is_one_off }).await?;
            Ok(Flash::done(if is_one_off { say::LEFT_OUT } else { say::COUNTED }))
        }
        _ => Err(Reject::new(Reason::InvalidValue, say::NO_ACTION)),
    }
}

pub fn form(editor: &Editor, here: &str) -> Html {
    let content = html! {
        div.body { div.fields.three { @for field in [FIRST, LAST, UNITS] { (editor.field(&field)) } } (editor.field(&REASON)) }
        footer { small { (say::OVERRIDE_EFFECT) } button name="do" value=(OVERRIDE) { (say::SAVE_OVERRIDE) } }
    };
    editor.form(here, card(say::OVERRIDE_FORECAST, content))
}

pub fn overrides(visitor: &Visitor, here: &str, overrides: &[ForecastOverride]) -> Html {
    let (locale, today, may_change) = (&visitor.locale, today(&visitor.desk).to_string(), visitor.client().may(CHANGE));
    let result = |row: &ForecastOverride| match row.gain {
        Some(0) => badge(Tone::Neutral, say::NO_DIFFERENCE),
        Some(gain @ 1..) => badge(Tone::Fine, &say::closer(gain)),
        Some(gain) => badge(Tone::Care, &say::further(-gain)),
        None if row.last_date < today => badge(Tone::Neutral, say::NOT_MEASURED),
        None if may_change => post_form(
            here,
            &[("id", &row.override_id.to_string())],
            html! { button name="do" value="remove" { (say::REMOVE) } },
        ),
        None => html! {},
    };
    let table = Table::<ForecastOverride>::new()
        .column(say::DAYS, |row| {
            Cell::text(say::route(&locale.day(&row.first_date), &locale.day(&row.last_date)))
                .note(say::said_by(&row.reason, row.author.trim_start_matches("user/")))
        })
        .column(say::COMPUTED, |row| Cell::number(row.computed_quantity))
        .column(say::OVERRIDE, |row| Cell::number(row.quantity))
        .column(say::ACTUAL, |row| row.actual_quantity.map(Cell::number).unwrap_or_default())
        .column(say::RESULT, |row| Cell::markup(result(row)));
    html! { @if !overrides.is_empty() { (card(say::OVERRIDES, table.render(locale, overrides))) } }
}

pub fn large_orders(visitor: &Visitor, here: &str, orders: &[LargeOrder]) -> Html {
    let may_change = visitor.client().may(CHANGE);
    let status = |order: &LargeOrder| match order.is_one_off {
        None => badge(Tone::Care, say::UNDECIDED),
        Some(is_one_off) => badge(Tone::Neutral, if is_one_off { say::LEFT_OUT } else { say::COUNTED }),
    };
    let buttons = |order: &LargeOrder| {
        html! {
            @if may_change { (post_form(here, &[("date", &order.date)], html! {
                @if order.is_one_off != Some(true) { button name="do" value="one-off" { (say::ONE_OFF) } " " }
                @if order.is_one_off != Some(false) { button name="do" value="keep" { (say::MAY_RECUR) } }
            })) }
        }
    };
    let table = Table::<LargeOrder>::new()
        .column(say::DAY, |order| Cell::day(&order.date).note(&order.reference))
        .column(say::QUANTITY, |order| Cell::number(order.quantity))
        .column(say::STATUS, |order| Cell::markup(status(order)))
        .column(Column::page_only("").class("number full"), |order| Cell::markup(buttons(order)));
    let hint = html! { small { (say::LARGE_ORDERS_HINT) } };
    html! { @if !orders.is_empty() { (card_with(say::LARGE_ORDERS, hint, table.render(&visitor.locale, orders))) } }
}

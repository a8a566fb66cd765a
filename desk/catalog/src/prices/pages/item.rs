//! One item's prices with their history, and the prices that people at counters entered.

use std::collections::BTreeSet;
use std::sync::Arc;

use kit::store::Connection;
use kit::web::locale::percent;
use kit::web::request::{Visitor, address};
use kit::web::{
    Cell, Column, Head, KeyFigure, Reply, Table, Tone, badge, card, facts, figures, history, post_form, row,
};
use maud::{Html, html};
use stockmesh_desk_core::prices::counting;
use stockmesh_pricing::{Market, Scope};
use stockmesh_proto::desk::v1::{Price, PriceEvent, PriorPrice};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Currency, Reject};

use super::{CHANGE, amounts, days, form, person, waiting};
use crate::items::catalog::{fresh_names, variant_names};
use crate::prices::{SHOW, grpc, prior, sites, tables, texts as say, today};
use crate::promotions;

/// Maximum counter overrides shown.
const OVERRIDES: usize = 10;

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let (desk, locale, item) = (&visitor.desk, &visitor.locale, visitor.query.get("item").trim());
    let found = grpc::of_item(desk, item).await?;
    let (key, day) = (item.to_owned(), today(desk));
    let read =
        move |connection: &Connection| Ok(counting(&tables::list_of(connection, [key.as_str()])?, &key, None, "", day));
    let in_force: Vec<Price> = desk.readers.read(read).await?.into_iter().filter_map(|listed| listed.price).collect();
    let key = item.to_owned();
    let mut names = desk.readers.read(move |connection| Ok(variant_names(connection, [key])?)).await?;
    if names.is_empty() {
        names = fresh_names(desk, [item.to_owned()].into()).await?;
    }
    let name = names.remove(item).unwrap_or_default();
    let may_change = visitor.client().may(CHANGE);

    let figure = |price: &Price| {
        let each = price.steps.first().map(|step| locale.money(step.each_minor, &price.currency_code));
        let note = format!("{}, {}", say::taxes(price), days(locale, price));
        KeyFigure::new(say::channel(price), each.unwrap_or_default()).note(note)
    };
    let mut table = Table::<Price>::new()
        .column(say::CHANNEL, |price| Cell::text(say::channel(price)))
        .column(Column::page_only(say::PRICE).class("number"), |price| {
            Cell::text(amounts(locale, price)).note(say::taxes(price))
        })
        .column(say::FIRST_DAY, |price| Cell::day(&price.from_date))
        .column(say::LAST_DAY, |price| Cell::day(&price.until_date));
    if may_change {
        table = table.column(Column::page_only("").class("thin"), |price| Cell::markup(withdraw(price)));
    }
    let shown = |price: Option<&Price>| price.map_or_else(|| say::NO_PRICE.to_owned(), |price| amounts(locale, price));
    let event = |event: &PriceEvent| {
        let (before, after) =
            event.difference.as_ref().map_or((None, None), |one| (one.before.as_ref(), one.after.as_ref()));
        let note = html! {
            (say::people(&person(&event.by), &person(&event.decided_by))) ", " (locale.since(event.time_ms, now_ms()))
            @if !event.reason.is_empty() { ": " (event.reason) }
        };
        let channel = after.or(before).map(say::scope).filter(|channel| !channel.is_empty());
        (html! { @if let Some(channel) = channel { (channel) ": " } (shown(before)) " → " b { (shown(after)) } }, note)
    };
    let tax_rate = in_force.iter().find_map(|price| price.tax_ppm).map(say::rate).unwrap_or_default();
    let waiting = waiting(&visitor, item).await?;
    let reductions = reductions(&visitor, item, in_force.clone()).await?;
    let promoted = promotions::item_card(&visitor, item).await?;
    let tax_warning = if tax_rate.is_empty() {
        html! {}
    } else {
        super::tax::warning(&visitor, item).await
    };
    let main = html! {
        (tax_warning)
        div.split {
            div.stack {
                (waiting)
                @if !in_force.is_empty() {
                    section.card { h2.unseen { (say::IN_FORCE) } (figures(in_force.iter().map(figure))) }
                }
                (reductions)
                (card(say::ALL_PRICES, html! {
                    @if found.prices.is_empty() { p.empty { (say::NO_PRICE) } } @else { (table.render(locale, &found.prices)) }
                }))
            }
            div.stack {
                (card(say::DETAILS, facts(&[(say::SKU, &visitor.locale.sku(item)), (say::NAME, &name), (say::TAX_RATE, &tax_rate)])))
                (promoted)
                @if !found.history.is_empty() { (card(say::HISTORY, history(found.history.iter().map(event)))) }
            }
        }
    };
    let has_page = !name.is_empty() && visitor.client().may(crate::items::SHOW);
    let head = Head::new(visitor.locale.sku(item))
        .badges(html! { @if in_force.is_empty() { (badge(Tone::Care, say::NO_PRICE)) } })
        .line(&name)
        .actions(html! {
            @if has_page { a.button href=(address("/items/item", &[("item", item)])) { (say::OPEN_ITEM) } }
            @if may_change { a.button href=(address(form::ADDRESS, &[("item", item)])) { (say::CHANGE_ONE) } }
        });
    Ok(visitor.page(head, main))
}

/// The item's running reductions: for each price that is not a group's, and for each channel that its promotions set apart.
async fn reductions(visitor: &Visitor, item: &str, in_force: Vec<Price>) -> Result<Html, Reject> {
    let (desk, items) = (Arc::clone(&visitor.desk), [item.to_owned()]);
    let read = move |connection: &Connection| {
        let live = promotions::live(&desk, connection)?;
        let mut channels: BTreeSet<&String> = live.rules.iter().flat_map(|rule| &rule.channels).collect();
        channels.retain(|channel| in_force.iter().all(|price| price.channel != **channel));
        let mut rows = Vec::new();
        for price in in_force.iter().filter(|price| price.customer_group.is_empty()) {
            let (currency, day) = (Currency::new(&price.currency_code)?, today(&desk));
            let find = |price: &Price| {
                prior::of_items(
                    connection,
                    &desk,
                    &Market { channel: &Scope::from(price).key(), currency, day },
                    "",
                    &items,
                )
            };
            let own = find(price)?;
            rows.extend(own.iter().map(|prior| (say::channel(price), prior.clone())));
            for channel in channels.iter().filter(|_| price.channel.is_empty()) {
                let price = Price { channel: (*channel).clone(), ..price.clone() };
                rows.extend(
                    find(&price)?
                        .into_iter()
                        .filter(|prior| !own.contains(prior))
                        .map(|prior| (say::channel(&price), prior)),
                );
            }
        }
        Ok(rows)
    };
    let rows = visitor.desk.readers.read(read).await?;
    let table = Table::<(String, PriorPrice)>::new()
        .column(say::CHANNEL, |(channel, _)| Cell::text(channel))
        .column(say::SINCE, |(_, prior)| Cell::day(&prior.since_date))
        .column(say::PRICE, |(_, prior)| Cell::money(prior.reduced_minor, &prior.currency_code))
        .column(say::PRIOR, |(_, prior)| Cell::money(prior.each_minor, &prior.currency_code))
        .column(Column::page_only(say::SAVING).class("number"), |(_, prior)| {
            Cell::text(percent(i64::from(prior.reduction_ppm / 1_000), 1_000))
        });
    Ok(html! { @if !rows.is_empty() { (card(say::REDUCTIONS, table.render(&visitor.locale, &rows))) } })
}

fn withdraw(price: &Price) -> Html {
    let Price { item, channel, currency_code: currency, from_date: from, until_date: until, .. } = price;
    let fields = [
        ("item", item),
        ("channel", channel),
        ("currency", currency),
        ("from", from),
        ("until", until),
        ("group", &price.customer_group),
        ("country", &price.country_code),
    ];
    let button = html! { button name="do" value="withdraw" { (say::WITHDRAW) } };
    post_form("/prices/act", &fields.map(|(name, value)| (name, value.as_str())), button)
}

/// The latest prices that people at counters entered in place of those of the list.
pub async fn overrides(visitor: &Visitor) -> Result<Html, Reject> {
    let read = |connection: &Connection| Ok(sites::overrides(connection, i64::MAX, OVERRIDES)?);
    let overrides = visitor.desk.readers.read(read).await?;
    let rows = html! {
        @for (_, one) in &overrides {
            @let money = |minor| visitor.locale.money(minor, &one.currency_code);
            (row(
                html! { (one.quantity) " × " (visitor.locale.sku(&one.item)) },
                html! { (visitor.locale.site(&one.site)) ", " (say::people(&person(&one.by), &person(&one.agreed_by))) ": " (one.reason) },
                html! { span.number { @if one.listed_minor > 0 { del { (money(one.listed_minor)) } " " } b { (money(one.charged_minor)) } } },
            ))
        }
    };
    Ok(html! { @if !overrides.is_empty() { (card(say::OVERRIDES, html! { ul.rows { (rows) } })) } })
}

//! Renders the order form.

use std::collections::BTreeMap;
use std::sync::Arc;

use desk_catalog::items::catalog;
use desk_catalog::prices;
use kit::store::Connection;
use kit::web::problem::for_people;
use kit::web::request::{Visitor, address};
use kit::web::service_client::{ask, soon};
use kit::web::{Cell, Column, Entries, Field, Hit, Table, Tone, amounts, card, card_with, hidden, more, notice};
use maud::{Html, html};
use stockmesh_desk_core::bundles;
use stockmesh_proto::common::v1::{HoldReason, LinePrice, StockKey};
use stockmesh_proto::coordinator::v1::BatchGetAvailabilityRequest;
use stockmesh_proto::coordinator::v1::availability_stream_service_client::AvailabilityStreamServiceClient;
use stockmesh_proto::desk::v1::OfferOutcome;
use stockmesh_types::Reject;

use super::draft::{self, CHANNEL, CURRENCY, CUSTOMER, DELIVERY, Draft, ITEM, PAYMENT, PRICE, QUANTITY};
use super::place::{ADD_NOTE, lacks_links};
use super::quote::Quote;
use super::{ADDRESS, texts as say};
use crate::customers::pages::{PLACE, credit, fields, texts as customer_texts};
use crate::messages;

/// Names and available units of the lines' items, and the picker's hits.
struct Goods {
    names: BTreeMap<String, String>,
    /// Empty while the coordinator does not answer.
    available: BTreeMap<String, i64>,
    hits: Vec<Hit>,
}

impl Goods {
    async fn load(draft: &Draft<'_>) -> Result<Self, Reject> {
        let (visitor, editor, client) = (draft.visitor, &draft.editor, draft.visitor.client());
        let mut hits = catalog::pick_among(&visitor.desk, editor.search_text(), catalog::Among::Sold).await?;
        let mut items: Vec<String> = editor.lines().iter().map(|line| line.get(&ITEM).to_owned()).collect();
        items.extend(hits.iter().map(|hit| hit.key.clone()));
        let parts = prices::bundles::find(&visitor.desk, items.clone()).await?;
        items.extend(prices::bundles::items_in(&parts).map(str::to_owned));
        let named = items.clone();
        let names = visitor.desk.readers.read(move |connection| Ok(catalog::variant_names(connection, named)?)).await?;
        let mut available: BTreeMap<String, i64> = BTreeMap::new();
        if !items.is_empty() {
            let stock_keys = items.iter().map(|item| StockKey { item: item.clone(), ..StockKey::default() }).collect();
            let channel = editor.get(&CHANNEL).to_owned();
            let message = BatchGetAvailabilityRequest { stock_keys, max_staleness_ms: 0, channel };
            let answer =
                soon(ask!(client, coordinator, AvailabilityStreamServiceClient::batch_get_availability, message)).await;
            available.extend(items.into_iter().zip(answer.unwrap_or_default().available_to_fulfill));
        }
        for (bundle, parts) in &parts {
            let whole = bundles::available(parts, |item| available.get(item).copied().unwrap_or(0));
            available.entry(bundle.clone()).and_modify(|units| *units = whole);
        }
        for hit in &mut hits {
            if let Some(units) = available.get(&hit.key) {
                hit.note = format!("{} · {}", hit.key, say::available(&visitor.locale.number(*units)));
            }
        }
        Ok(Self { names, available, hits })
    }

    fn name<'a>(&'a self, item: &'a str) -> &'a str {
        self.names.get(item).filter(|name| !name.is_empty()).map_or(item, String::as_str)
    }
}

/// Says how the customer gets the payment link, or why there is none.
pub async fn link_delivery(visitor: &Visitor, channel: &str, has_email: bool) -> Result<&'static str, Reject> {
    if let Some(reason) = lacks_links(&visitor.desk) {
        return Ok(reason);
    }
    let (desk, channel) = (Arc::clone(&visitor.desk), channel.to_owned());
    let read = move |connection: &Connection| Ok(messages::confirms_orders(connection, &desk, &channel)?);
    Ok(if has_email && visitor.desk.readers.read(read).await? { say::MAILED } else { say::NOT_MAILED })
}

fn customer_card(draft: &Draft<'_>) -> Html {
    let content = match &draft.known {
        Some(known) => fields::details(known, &draft.visitor.locale),
        None => html! {
            div.body {
                (fields::duplicates_notice(&draft.duplicates, |id| address(ADDRESS, &[("customer", id)])))
                (fields::render(&draft.editor))
            }
        },
    };
    card_with(customer_texts::CUSTOMER, more(ADDRESS, say::CHANGE_CUSTOMER), content)
}

fn update_button(text: &str) -> Html {
    html! { " " button.more.last name="do" value="update" { (text) } }
}

fn delivery_card(draft: &Draft<'_>) -> Html {
    let (editor, sites) = (&draft.editor, crate::orders::pickup_sites(draft.visitor, PLACE));
    let (price, money) = (draft.delivery_price, |minor| draft.visitor.locale.money(minor, draft.currency()));
    let hint = match (price.price_minor, price.free_from_minor) {
        (0, _) => String::new(),
        (minor, 0) => say::charge_hint(&money(minor)),
        (minor, from) => say::charge_hint(&say::free_from(&money(minor), &money(from))),
    };
    let content = html! {
        div.body {
            div.fields {
                (editor.field(&DELIVERY))
                @if editor.get(&DELIVERY) == draft::PICKUP { (editor.field(&draft::SITE.among(&sites))) }
                @else { (editor.field(&draft::CHARGE.hint(&hint))) }
            }
            @if editor.get(&DELIVERY) == draft::OTHER { (editor.field(&draft::RECIPIENT)) (draft::SHIP_TO.render(editor)) }
        }
    };
    card_with(say::DELIVERY, update_button(say::APPLY), content)
}

fn items_card(draft: &Draft<'_>, goods: &Goods) -> Html {
    let (editor, currency) = (&draft.editor, draft.currency());
    let position = |line: &Entries| editor.lines().iter().position(|other| std::ptr::eq(other, line));
    let table = Table::<Entries>::new()
        .column(say::ITEM, |line| Cell::text(goods.name(line.get(&ITEM))).sku_note(line.get(&ITEM)))
        .column(say::AVAILABLE, |line| {
            goods.available.get(line.get(&ITEM)).map_or_else(|| Cell::text(""), Cell::number)
        })
        .column(Column::page_only(say::QUANTITY).class("number short"), |line| line.cell(&QUANTITY))
        .column(say::LIST_PRICE, |line| match position(line).and_then(|at| draft.listed[at]) {
            Some(listed) => {
                Cell::money(listed.each_minor, currency).note(if listed.has_taxes { "" } else { say::PLUS_TAX })
            }
            None => Cell::text(say::NO_PRICE),
        })
        .column(Column::page_only(say::OTHER_PRICE).class("number short"), |line| line.cell(&PRICE))
        .column(say::AMOUNT, |line| match position(line).and_then(|at| draft.price(at).ok()) {
            Some((_, price)) => Cell::money(price.sales_minor, currency),
            None => Cell::text(""),
        });
    let percent = draft.visitor.desk.config.get::<prices::Settings>().discount_percent;
    let content = html! {
        (editor.lines_table(table))
        (editor.picker(say::ADD_ITEM, &goods.hits))
        div.body { p.quiet { @if draft.markets.has_prices { (say::price_rule(percent, false)) } @else { (say::NO_PRICES) } } }
    };
    card(say::ITEMS, content)
}

fn totals(draft: &Draft<'_>, goods: &Goods, quote: &Quote) -> Html {
    let (locale, order) = (&draft.visitor.locale, quote.entered.request.order.clone().unwrap_or_default());
    let sales = |price: Option<&LinePrice>| price.map_or(0, |price| price.sales_minor);
    let goods_minor: i64 = order.lines.iter().map(|line| sales(line.price.as_ref())).sum();
    let charge_minor: i64 = order.charges.iter().map(|charge| sales(charge.price.as_ref())).sum();
    let owed_minor = quote.answer.owed_minor;
    let mut rows = vec![(say::GOODS, goods_minor)];
    rows.extend((charge_minor != 0).then_some((say::CHARGE, charge_minor)));
    let (applied, missed): (Vec<_>, Vec<_>) =
        quote.offers.iter().partition(|offer| offer.outcome() == OfferOutcome::Applied);
    rows.extend(applied.iter().map(|offer| (offer.name.as_str(), -offer.discount_minor)));
    let tax_minor = owed_minor - rows.iter().map(|(_, minor)| minor).sum::<i64>();
    rows.extend((tax_minor != 0).then_some((say::TAX, tax_minor)));
    rows.extend((tax_minor == 0 && quote.untaxed.is_none()).then_some((say::TAX_WITHIN, quote.answer.tax_minor)));
    rows.push((if quote.untaxed.is_some() { say::TOTAL_UNTAXED } else { say::TOTAL }, owed_minor));
    let rows: Vec<(&str, String)> =
        rows.into_iter().map(|(label, minor)| (label, locale.money(minor, draft.currency()))).collect();
    let shortages = &quote.answer.shortages;
    let waiting = shortages.iter().filter_map(|short| {
        let key = quote.lines.iter().find(|line| line.line == short.line)?.stock_key.as_ref()?;
        Some(say::waiting(&locale.number(short.units), goods.name(&key.item)))
    });
    let day = match quote.day() {
        "" => say::NO_DAY.to_owned(),
        day if shortages.is_empty() => say::promised(&locale.day(day)),
        day => say::partly_promised(&locale.day(day)),
    };
    let percent = draft.visitor.desk.config.get::<prices::Settings>().discount_percent;
    html! {
        (amounts(&rows))
        div.body {
            @for offer in missed {
                @if !offer.code.is_empty() { (notice(Tone::Care, html! { b { (offer.code) } ": " (offer.why) })) }
                @else if offer.shortfall > 0 { p.quiet { (offer.name) ": " (offer.why) } }
            }
            p { b { (day) } }
            @if !shortages.is_empty() { (notice(Tone::Care, html! { (say::WAITS) @for line in waiting { br; (line) } })) }
            @if quote.entered.holds.contains(&HoldReason::Price) { (notice(Tone::Care, say::price_rule(percent, quote.entered.is_charge_low))) }
            @else if !quote.entered.is_at_list_prices { p.quiet { (say::MAY_WAIT) } }
            @if let Some(reason) = &quote.untaxed { (notice(Tone::Care, reason)) (draft.editor.field(&draft::UNTAXED)) }
        }
    }
}

/// The hold that the order begins with.
fn payment_effect(draft: &Draft<'_>, quote: &Quote) -> &'static str {
    match &quote.credit {
        _ if !draft.is_on_account() => say::PAY_FIRST,
        Some(credit) if credit.allowed => say::CREDIT_FITS,
        Some(_) => say::CREDIT_HOLD,
        None => say::CREDIT_UNKNOWN,
    }
}

fn terms_card(draft: &Draft<'_>, quote: Option<&Quote>, link_delivery: &str) -> Html {
    let (visitor, editor, markets) = (draft.visitor, &draft.editor, &draft.markets);
    let prepaid = if lacks_links(&visitor.desk).is_some() { say::IN_ADVANCE } else { say::BY_LINK };
    let payments = [(draft::PREPAID, prepaid), (draft::ACCOUNT, say::ON_ACCOUNT)];
    let currencies: Vec<(&str, &str)> = markets.currencies.iter().map(|code| (code.as_str(), code.as_str())).collect();
    let channel = if markets.channels.len() > 1 { markets.channel() } else { Field::hidden(CHANNEL.name) };
    let currency = if currencies.len() > 1 {
        Field::choice(CURRENCY.name, CURRENCY.label, &currencies)
    } else {
        Field::hidden(CURRENCY.name)
    };
    let checked = quote.and_then(|quote| quote.credit.as_ref());
    let content = html! {
        div.body {
            (editor.field(&channel)) (editor.field(&currency))
            @if visitor.client().may(ADD_NOTE) { (editor.field(&draft::REFERENCE)) }
            (editor.field(&Field::choice(PAYMENT.name, PAYMENT.label, &payments)))
            @if !draft.is_on_account() { p.quiet { (link_delivery) } }
            @if checked.is_some_and(|credit| !credit.allowed) { (notice(Tone::Care, say::CREDIT_HOLD)) }
        }
        @if let Some(balance) = checked.and_then(|credit| credit.balance.as_ref()) { (credit::render(balance, &visitor.locale)) }
    };
    card(say::TERMS, content)
}

/// The form. A refused `quote` is shown in place of the totals.
pub async fn form(draft: &Draft<'_>, quote: &Result<Quote, Reject>) -> Result<Html, Reject> {
    let (visitor, editor) = (draft.visitor, &draft.editor);
    let goods = Goods::load(draft).await?;
    let details = draft.known.as_ref().and_then(|known| known.details.clone()).unwrap_or_else(|| fields::typed(editor));
    let link_delivery = link_delivery(visitor, editor.get(&CHANNEL), !details.email.is_empty()).await?;
    let billing = if draft.is_on_account() {
        credit::billing_notice(&visitor.client(), editor.get(&CUSTOMER)).await
    } else {
        html! {}
    };
    let (totals, shown, consequence) = match quote {
        Ok(quote) => {
            let total = visitor.locale.money(quote.answer.owed_minor, draft.currency());
            (totals(draft, &goods, quote), quote.digest(draft), format!("{total}. {}", payment_effect(draft, quote)))
        }
        Err(reject) => {
            let reason = visitor.locale.with_site_names(&for_people(&reject.message));
            (html! { p.empty { (reason) } }, String::new(), say::NOT_READY.to_owned())
        }
    };
    let content = html! {
        @for field in [draft::FORM_ID, CUSTOMER, draft::IS_NEW] { (editor.field(&field)) }
        (hidden(&[(draft::SHOWN.name, shown.as_str())]))
        div.split {
            div.stack { (customer_card(draft)) (items_card(draft, &goods)) (delivery_card(draft)) }
            div.stack {
                (card_with(say::TOTALS, update_button(say::UPDATE), html! { (totals) div.body { (editor.field(&draft::CODES)) } }))
                (terms_card(draft, quote.as_ref().ok(), link_delivery))
                (billing)
            }
        }
        (editor.savebar(&consequence, say::PLACE))
    };
    Ok(editor.form(ADDRESS, content))
}

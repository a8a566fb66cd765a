//! The page Channels, the form of a product feed, and the card for an item's page.

use std::sync::Arc;

use axum::Router;
use axum::routing::{get, post};
use kit::Desk;
use kit::store::Connection;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::{
    self, Batch, Cell, Column, Editor, Field, Head, List, Reply, Selection, Table, Tone, badge, export_menu, notice,
    post_form, row,
};
use maud::{Html, html};
use stockmesh_office_proto::v1::{
    ChannelKind, ChannelProblem, ChannelStatus, ResendProductsRequest, SetProductFeedRequest,
};
use stockmesh_service::clock::now_ms;
use stockmesh_service::text::sentence;
use stockmesh_types::Reject;

use super::{ADDRESS, RESEND, SET_FEED, SHOW, feed, public_url, shops, status};

const RESEND_ADDRESS: &str = "/items/channels/resend";
const FEED_ADDRESS: &str = "/items/channels/product-feed";

const LIST: List = List {
    views: &[
        ("refused", "Refused by a shop", "state = 'refused'"),
        ("unpriced", "Without a price", "state = 'unpriced'"),
    ],
    filters: &[(Field::search("q", "Filter by name"), "lower(name) LIKE ? ESCAPE '!'")],
    empty: "No products here",
};

const CHANNEL: Field =
    Field::text("channel", "Sales channel").max_length(32).hint("Its prices and stock are listed, such as web.");
const CURRENCY: Field = Field::text("currency", "Currency").max_length(3).path("currency_code");
const LINK: Field = Field::text("link", "Address of a product in your shop")
    .max_length(feed::MAX_LINK)
    .hint("Such as https://shop.example/products/{handle}. You can also use {product} and {sku}.");
const RENEW: Field = Field::checkbox("renew", "Renew the secret address: the old one stops working");
const REMOVE: Field = Field::checkbox("remove", "Remove this product feed");

pub fn routes(desk: &Arc<Desk>) -> Router {
    Router::new()
        .route(ADDRESS, get(show))
        .route(RESEND_ADDRESS, post(resend))
        .route(FEED_ADDRESS, get(edit_feed).post(save_feed))
        .with_state(Arc::clone(desk))
}

fn name(visitor: &Visitor, channel: &ChannelStatus) -> String {
    match channel.kind() {
        ChannelKind::Site => visitor.locale.site(&channel.id),
        ChannelKind::ProductFeed => format!("Product feed {}", channel.id),
        ChannelKind::Webhook => format!("Webhook {}", channel.id),
        ChannelKind::Shop | ChannelKind::Unspecified => format!("Shop {}", channel.id),
    }
}

fn state(channel: &ChannelStatus) -> (Tone, &'static str) {
    match channel {
        ChannelStatus { off: true, .. } => (Tone::Neutral, "Keeps its own products"),
        ChannelStatus { refused: 1.., .. } => (Tone::Stop, "Refused"),
        // The problem of a product that was sent without a price is that price.
        ChannelStatus { unpriced: 0, problem, .. } | ChannelStatus { pending: 1.., problem, .. }
            if !problem.is_empty() =>
        {
            (Tone::Stop, "Not reached")
        }
        ChannelStatus { pending: 1.., .. } | ChannelStatus { sending_all: true, .. } => (Tone::Info, "Sending"),
        ChannelStatus { unpriced: 1.., .. } => (Tone::Care, "Prices missing"),
        ChannelStatus { time_ms: 0, .. } => (Tone::Neutral, "Nothing sent yet"),
        ChannelStatus { current: 0, .. } if channel.kind() == ChannelKind::ProductFeed => (Tone::Care, "Empty"),
        _ => (Tone::Fine, "Up to date"),
    }
}

fn note(channel: &ChannelStatus) -> String {
    match channel.pictures_missing {
        0 => sentence(&channel.problem),
        missing => format!("Pictures to come: {missing}"),
    }
}

/// The button that sends a shop one product, or all (empty); nothing if the visitor may not.
fn resend_button(visitor: &Visitor, channel: &ChannelStatus, product_id: &str) -> Html {
    let label = if product_id.is_empty() { "Send all again" } else { "Send again" };
    html! {
        @if channel.kind() == ChannelKind::Shop && !channel.off && visitor.client().may(RESEND) {
            (post_form(RESEND_ADDRESS, &[("shop", channel.id.as_str()), ("product", product_id)], html! { button { (label) } }))
        }
    }
}

fn channels_table(visitor: &Visitor, channels: &[ChannelStatus]) -> Html {
    let count = |count: u64| if count == 0 { Cell::text("") } else { Cell::number(count) };
    let action = |channel: &ChannelStatus| match channel.id.split_once(' ').filter(|_| !channel.url.is_empty()) {
        Some((code, currency)) => html! {
            a href=(address(FEED_ADDRESS, &[("channel", code), ("currency", currency)])) { "Address and settings" }
        },
        None => resend_button(visitor, channel, ""),
    };
    Table::<ChannelStatus>::new()
        .column("Channel", |channel| Cell::text(name(visitor, channel)).note(note(channel)))
        .column("Status", |channel| Cell::markup(badge(state(channel).0, state(channel).1)))
        .column("Up to date", |channel| count(channel.current))
        .column("To send", |channel| count(channel.pending))
        .column("Without a price", |channel| count(channel.unpriced))
        .column("Refused", |channel| count(channel.refused))
        .column("Last sent", |channel| if channel.time_ms == 0 { Cell::text("") } else { Cell::time(channel.time_ms) })
        .column("Action", |channel| Cell::markup(action(channel)))
        .render(&visitor.locale, channels)
}

fn item_address(product_id: &str) -> String {
    address("/items/item", &[("product", product_id)])
}

#[rustfmt::skip]
fn problems_table() -> Table<'static, ChannelProblem> {
    Table::<ChannelProblem>::new()
        .column(Column::new("Product", "product"), |one| Cell::text(&one.name).note(&one.product_id).link(item_address(&one.product_id)))
        .column(Column::export_only("product_id"), |one| Cell::text(&one.product_id))
        .column(Column::new("Shop", "shop"), |one| Cell::text(&one.shop))
        .column(Column::new("Reason", "reason").class("full"), |one| Cell::text(sentence(&one.problem)))
        .column(Column::new("Last tried", "time"), |one| Cell::time(one.time_ms))
}

async fn load(visitor: &Visitor, selection: Selection) -> Result<Batch<ChannelProblem>, Reject> {
    let read = move |connection: &Connection| {
        selection.select(connection, status::PRODUCTS, &["shop", "product_id"], |row| Ok([status::read_problem(row)?]))
    };
    visitor.desk.readers.read(read).await
}

async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let (may_resend, may_set) = (visitor.client().may(RESEND), visitor.client().may(SET_FEED));
    let mut list = LIST.open(&visitor, problems_table())?;
    if list.is_export() {
        return list.export("channel-problems", |selection| load(&visitor, selection)).await;
    }
    let channels = status::list(&visitor.desk, "", may_set).await?;
    let batch = load(&visitor, list.selection()).await?;
    if may_resend {
        let key = |one: &ChannelProblem| format!("{} {}", one.shop, one.product_id);
        list = list.bulk(RESEND_ADDRESS, key, html! { button.main { "Send again" } });
    }
    let has_shop = channels.iter().any(|channel| channel.kind() == ChannelKind::Shop && !channel.off);
    let has_feed = channels.iter().any(|channel| channel.kind() == ChannelKind::ProductFeed);
    let current = channels.iter().filter(|channel| matches!(state(channel).0, Tone::Fine)).count();
    let actions = html! {
        @if has_shop { (export_menu(&visitor)) }
        @if may_set { a.button href=(FEED_ADDRESS) { "Add a product feed" } }
    };
    let content = html! {
        @if (has_shop || has_feed) && public_url(&visitor.desk).is_none() {
            (notice(Tone::Care, "Shops can't fetch pictures, because this office has no public web address."))
        }
        div.stack {
            @if channels.is_empty() { p.empty { "No channel is set up yet" } }
            @else { (web::card("Channels", channels_table(&visitor, &channels))) }
            @if has_shop { (list.card(&batch, html! {})) }
        }
    };
    let line = format!("{current} of {} up to date. Shops count products, the others SKUs.", channels.len());
    Ok(visitor.page(Head::new("Channels").line(line).actions(actions), content))
}

/// The state of a product in each channel; nothing if it is a draft, or the visitor may not see channels.
pub async fn card(visitor: &Visitor, product_id: &str) -> Result<Html, Reject> {
    if !visitor.client().may(SHOW) {
        return Ok(html! {});
    }
    let mut channels = status::list(&visitor.desk, product_id, false).await?;
    channels.retain(|one| one.current + one.pending + one.unpriced + one.refused > 0);
    let (sites, others): (Vec<_>, Vec<_>) = channels.into_iter().partition(|one| one.kind() == ChannelKind::Site);
    let current = sites.iter().filter(|site| site.pending == 0).count();
    let rows = html! {
        ul.rows {
            @for channel in &others {
                @let (tone, word) = state(channel);
                @let end = html! { (badge(tone, word)) " " (resend_button(visitor, channel, product_id)) };
                (row(name(visitor, channel), note(channel), end))
            }
            @if !sites.is_empty() { (row("Sites", "", format!("{current} of {} up to date", sites.len()))) }
        }
    };
    let is_nowhere = sites.is_empty() && others.is_empty();
    Ok(if is_nowhere {
        html! {}
    } else {
        web::card_with("Channels", web::more(ADDRESS, "All channels"), rows)
    })
}

async fn send_again(visitor: &Visitor, shop: String, product_id: String) -> Result<(), Reject> {
    let (by, request) = (visitor.credentials.caller.principal().clone(), ResendProductsRequest { shop, product_id });
    visitor.desk.writer.run(move |connection| shops::resend(connection, &by, &request, now_ms())).await
}

async fn resend(visitor: Visitor, form: Form) -> Reply {
    visitor.may(RESEND)?;
    let (shop, product_id) = (form.get("shop"), form.get("product"));
    if shop.is_empty() {
        let act = |_: usize, key: String| {
            let (shop, product_id) = key.split_once(' ').unwrap_or_default();
            send_again(&visitor, shop.to_owned(), product_id.to_owned())
        };
        return Ok(visitor.finish_bulk(&form, ADDRESS, act, |count| format!("{count} to be sent again")).await);
    }
    let outcome = send_again(&visitor, shop.to_owned(), product_id.to_owned()).await;
    let back = if product_id.is_empty() { ADDRESS.to_owned() } else { item_address(product_id) };
    Ok(visitor.finish(&back, outcome.map(|()| Flash::done("Sending has begun."))))
}

/// The feed that a page's address names; `None`: a new one.
async fn named_feed(visitor: &Visitor) -> Result<Option<feed::Feed>, Reject> {
    let feeds = visitor.desk.readers.read(|connection| Ok(feed::all(connection)?)).await?;
    let (channel, currency) = (visitor.query.get("channel"), visitor.query.get("currency"));
    Ok(feeds.into_iter().find(|feed| feed.channel == channel && feed.currency == currency))
}

fn feed_address(feed: &feed::Feed) -> String {
    address(FEED_ADDRESS, &[("channel", feed.channel.as_str()), ("currency", feed.currency.as_str())])
}

fn feed_page(visitor: &Visitor, feed: Option<&feed::Feed>, editor: &Editor) -> Reply {
    let fields = html! {
        div.body {
            @if let Some(feed) = feed {
                label for="secret-address" { "Secret address, for Google Merchant Center" }
                input id="secret-address" type="text" readonly value=(feed.url(&visitor.desk));
                (editor.field(&LINK)) (editor.field(&RENEW)) (editor.field(&REMOVE))
            } @else {
                div.fields { (editor.field(&CHANNEL)) (editor.field(&CURRENCY)) }
                (editor.field(&LINK))
            }
        }
    };
    let effect = "Anybody with the secret address can read your published items and their prices.";
    let content = html! { div.narrow { (web::card("Settings", fields)) } (editor.savebar(effect, "Save")) };
    let (title, action) = match feed {
        Some(feed) => (format!("Product feed {} {}", feed.channel, feed.currency), feed_address(feed)),
        None => ("Add a product feed".to_owned(), FEED_ADDRESS.to_owned()),
    };
    Ok(visitor.page(Head::new(title), editor.form(&action, content)))
}

async fn edit_feed(visitor: Visitor) -> Reply {
    visitor.may(SET_FEED)?;
    let feed = named_feed(&visitor).await?;
    let link = feed.as_ref().map(|feed| feed.link.clone()).unwrap_or_default();
    let editor =
        Editor::new(&visitor.locale).with(&CHANNEL, "web").with(&CURRENCY, visitor.locale.currency()).with(&LINK, link);
    feed_page(&visitor, feed.as_ref(), &editor)
}

fn feed_request(visitor: &Visitor, form: &Form, editor: &Editor) -> Result<SetProductFeedRequest, Reject> {
    let (channel, currency_code) = match visitor.query.get("channel") {
        "" => (editor.text(&CHANNEL)?, editor.text(&CURRENCY)?.to_uppercase()),
        channel => (channel.to_owned(), visitor.query.get("currency").to_owned()),
    };
    let (renew, remove) = (editor.is_ticked(&RENEW), editor.is_ticked(&REMOVE));
    Ok(SetProductFeedRequest {
        request_id: form.request()?,
        channel,
        currency_code,
        link: editor.text(&LINK)?,
        renew,
        remove,
    })
}

async fn save_feed(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET_FEED)?;
    let (feed, by) = (named_feed(&visitor).await?, visitor.credentials.caller.principal().clone());
    let editor = Editor::submitted(&visitor.locale, &form);
    let outcome = match feed_request(&visitor, &form, &editor) {
        Ok(request) => visitor.desk.writer.run(move |connection| feed::set(connection, &by, request)).await,
        Err(reject) => Err(reject),
    };
    match outcome {
        Ok(Some(saved)) => return Ok(visitor.finish(&feed_address(&saved), Ok(Flash::done("Saved.")))),
        Ok(None) => return Ok(visitor.finish(ADDRESS, Ok(Flash::done("The product feed is removed.")))),
        Err(reject) => editor.refuse(reject),
    }
    feed_page(&visitor, feed.as_ref(), &editor)
}

//! The forms of a shop: its credentials, and its settings.

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use kit::Desk;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::{Editor, Field, Head, Reply, card, card_with};
use maud::html;
use stockmesh_desk_core::shop_setup::SCOPES;
use stockmesh_office_proto::v1::{ShopifyLocation, ShopifyRate, ShopifySetAside, ShopifySettings, ShopifyShop};
use stockmesh_types::Reject;

use super::actions::{self, Command};
use super::pages::{SHOP, findings, form, of_shop, progress};
use super::{CHANGE, check};
use crate::shops::port::NETWORK;
use crate::shops::port::shopify::number;
use crate::shops::stored::Secrets;

/// With a shop's name in its query, it replaces that shop's credentials.
pub const CONNECT: &str = "/settings/connections/shopify/connect";
pub const SETTINGS: &str = "/settings/connections/shopify/settings";
/// The choice for a location that is not mapped. No site has this id.
const LEFT_ALONE: &str = "!";

const ADDRESS: Field = Field::text("address", "Shop address")
    .max_length(2_000)
    .hint("Such as your-shop.myshopify.com, or any page of your Shopify admin.");
const NAME: Field =
    Field::text("name", "Name in Stockmesh").optional().hint("Left empty: the first part of the address.");
const CLIENT_ID: Field = Field::text("client_id", "Client ID").autocomplete("off");
const SECRET: Field = Field::password("client_secret", "Client secret")
    .autocomplete("new-password")
    .hint("Stored encrypted, and never shown again.");
const TOKEN: Field = Field::password("access_token", "Access token")
    .optional()
    .autocomplete("new-password")
    .hint("Only for an older app that was made in the Shopify admin. Enter its API key and API secret key above.");

const REVISION: Field = Field::hidden("revision");
const CHANNEL: Field = Field::text("channel", "Sales channel").hint("For prices and reports. Fixed once you start.");
const PREFIX: Field = Field::text("prefix", "Order number prefix").hint("With SHOP-, order #1001 becomes SHOP-1001.");
const SERVICES: Field = Field::area("services", "Delivery services", 2)
    .optional()
    .max_length(10_000)
    .hint("One shipping rate a line, such as Express = next-day. Other rates use any service.");
const TEST_ORDERS: Field = Field::checkbox("test_orders", "Ship and book test orders like real ones");
const PRODUCTS: Field = Field::checkbox("send_products", "Send products and prices to Shopify")
    .hint("Creates missing products, and overwrites the details and prices of matched ones.");
const THRESHOLD: Field = Field::number("threshold", "Scarce at or below (units)", 0, i64::MAX)
    .path("set_aside.threshold")
    .hint("0 sets nothing aside.");
const SHARE: Field = Field::number("share_percent", "Shopify's share (%)", 0, 100).path("set_aside.share_percent");
const MAX_UNITS: Field =
    Field::number("max_units", "Limit over all items (units)", 0, i64::MAX).path("set_aside.max_units");
const LAST_UNIT: Field = Field::checkbox("last_unit", "Shopify gets an item's last unit");

pub fn routes() -> Router<Arc<Desk>> {
    Router::new().route(CONNECT, get(new_credentials).post(save_credentials)).route(SETTINGS, get(edit).post(save))
}

fn credentials_page(visitor: &Visitor, editor: &Editor) -> Reply {
    let name = visitor.query.get("name");
    let how = html! {
        ol.rows.roomy {
            li { span.mark { "1" } div { "In your Shopify admin, open " b { "Settings, Apps, Develop apps" } ", and create an app in the Dev Dashboard." } }
            li { span.mark { "2" } div { "Paste the scopes below into a new version of the app, and release it." } }
            li { span.mark { "3" } div { "Install the app in your shop." } }
            li { span.mark { "4" } div { "Copy the client ID and the secret from the app's " b { "Settings" } "." } }
        }
        div.body { div.field {
            label for="scopes" { "Scopes to copy" } textarea id="scopes" rows="4" readonly { (SCOPES.join(", ")) }
            small { "Add read_all_orders if Shopify offers it: without it, orders older than 60 days can't be updated." }
        } }
    };
    let fields = html! {
        div.body {
            @if name.is_empty() { (editor.field(&ADDRESS)) (editor.field(&NAME)) }
            (editor.field(&CLIENT_ID)) (editor.field(&SECRET)) (editor.field(&TOKEN))
        }
    };
    let (title, effect, button) = match name {
        "" => (
            "Connect Shopify".to_owned(),
            "Nothing is written to your shop until you have seen the preview.",
            "Check and continue",
        ),
        name => (
            format!("Credentials of {name}"),
            "The old credentials stay unless Shopify accepts these.",
            "Replace credentials",
        ),
    };
    let content = html! {
        div.split.even {
            (card_with("Create an app", html! { @if name.is_empty() { (progress(0)) } }, how))
            (card("Credentials", fields))
        }
        (editor.savebar(effect, button))
    };
    Ok(visitor.page(Head::new(title), editor.form(&of_shop(CONNECT, name), content)))
}

async fn new_credentials(visitor: Visitor) -> Reply {
    visitor.may(CHANGE)?;
    credentials_page(&visitor, &Editor::new(&visitor.locale))
}

async fn save_credentials(visitor: Visitor, form: Form) -> Reply {
    visitor.may(CHANGE)?;
    let (client, editor) = (visitor.client(), Editor::submitted(&visitor.locale, &form));
    let [client_id, client_secret, access_token] =
        [CLIENT_ID, SECRET, TOKEN].map(|field| editor.get(&field).to_owned());
    let secrets = Secrets { client_id, client_secret, access_token };
    let outcome = match visitor.query.get("name") {
        "" => actions::connect(&client, editor.get(&NAME), editor.get(&ADDRESS), secrets)
            .await
            .map(|name| of_shop(SETTINGS, &name)),
        name => actions::replace(&client, name, secrets).await.map(|()| of_shop(SHOP, name)),
    };
    match outcome {
        Ok(next) => return Ok(visitor.finish(&next, Ok(Flash::done("Shopify accepts the credentials.")))),
        Err(reject) => editor.refuse(reject),
    }
    credentials_page(&visitor, &editor)
}

fn field_name(location: &ShopifyLocation) -> String {
    format!("location-{}", number(&location.id))
}

fn settings_page(visitor: &Visitor, shop: &ShopifyShop, editor: &Editor) -> Reply {
    let sites = visitor.desk.sites.all();
    let mut choices = vec![(LEFT_ALONE, "Leave alone"), (NETWORK, "All sites together")];
    choices.extend(sites.iter().filter(|site| !site.is_retired).map(|site| (site.id.as_str(), site.name.as_str())));
    let locations = html! {
        div.body {
            p.quiet { "Choose whose stock each Shopify location shows. A site with its own location, as pickups need, is not counted under All sites. A location that you leave alone keeps its own stock and orders. If it was mapped before, set its stock to 0 in Shopify afterwards, or those units are on sale twice." }
            div.fields { @for one in &shop.locations { (editor.field(&Field::choice(&field_name(one), &one.name, &choices).path("locations"))) } }
        }
    };
    let scarce = html! {
        div.body {
            p.quiet { "Shopify can't ask Stockmesh at checkout. When an item runs low, Shopify shows only the units that are set aside for it." }
            div.fields.three { (editor.field(&THRESHOLD)) (editor.field(&SHARE)) (editor.field(&MAX_UNITS)) }
            (editor.field(&LAST_UNIT))
        }
    };
    let orders = html! {
        div.body {
            @if shop.started_time_ms == 0 { div.fields { (editor.field(&CHANNEL)) (editor.field(&PREFIX)) } }
            (editor.field(&SERVICES)) (editor.field(&TEST_ORDERS))
        }
    };
    let content = html! {
        (editor.field(&REVISION))
        div.split.even {
            div.stack { (card_with("Locations", html! { @if shop.state == "draft" { (progress(1)) } }, locations)) (card("Scarce stock", scarce)) }
            div.stack { (card("Orders", orders)) (card("Products", html! { div.body { (editor.field(&PRODUCTS)) } })) }
        }
        (editor.savebar("These settings take effect only after you accept their preview.", "Save and preview"))
    };
    let head = Head::new(format!("Settings of {}", shop.name))
        .line(html! { a href=(of_shop(SHOP, &shop.name)) { (shop.domain) } });
    let head = head.actions(form(shop, "check", html! { button { "Check again" } }));
    Ok(visitor.page(head, html! { (findings(shop, true)) (editor.form(&of_shop(SETTINGS, &shop.name), content)) }))
}

async fn edit(visitor: Visitor) -> Reply {
    visitor.may(CHANGE)?;
    let shop = check::shop(&visitor.desk, visitor.query.get("name")).await?;
    let ShopifySettings { channel, prefix, locations, send_products, services, test_orders, set_aside } =
        shop.settings.clone().unwrap_or_default();
    let (rule, tick) = (set_aside.unwrap_or_default(), |is_on| if is_on { "yes" } else { "" });
    let services: Vec<String> = services.iter().map(|rate| format!("{} = {}", rate.name, rate.service)).collect();
    let mut editor = Editor::new(&visitor.locale)
        .with(&REVISION, shop.revision.to_string())
        .with(&CHANNEL, channel)
        .with(&PREFIX, prefix)
        .with(&SERVICES, services.join("\n"))
        .with(&TEST_ORDERS, tick(test_orders))
        .with(&PRODUCTS, tick(send_products))
        .with(&THRESHOLD, rule.threshold.to_string())
        .with(&SHARE, rule.share_percent.to_string())
        .with(&MAX_UNITS, rule.max_units.to_string())
        .with(&LAST_UNIT, tick(rule.last_unit));
    if let [only] = &shop.locations[..] {
        editor = editor.with(&Field::hidden(&field_name(only)), NETWORK);
    }
    for one in &locations {
        editor = editor.with(&Field::hidden(&field_name(one)), if one.network { NETWORK } else { &one.site });
    }
    settings_page(&visitor, &shop, &editor)
}

fn entered(shop: &ShopifyShop, form: &Form, editor: &Editor) -> Result<Command, Reject> {
    let location = |one: &ShopifyLocation| match form.get(&field_name(one)) {
        LEFT_ALONE => one.clone(),
        NETWORK => ShopifyLocation { network: true, ..one.clone() },
        site => ShopifyLocation { site: site.to_owned(), ..one.clone() },
    };
    let lines = editor.get(&SERVICES).lines().filter(|line| !line.trim().is_empty());
    let pairs = lines.map(|line| line.rsplit_once('=').unwrap_or((line, "")));
    let settings = ShopifySettings {
        channel: editor.get(&CHANNEL).to_owned(),
        prefix: editor.get(&PREFIX).to_owned(),
        locations: shop.locations.iter().map(location).collect(),
        send_products: editor.is_ticked(&PRODUCTS),
        services: pairs
            .map(|(rate, service)| ShopifyRate { name: rate.trim().to_owned(), service: service.trim().to_owned() })
            .collect(),
        test_orders: editor.is_ticked(&TEST_ORDERS),
        set_aside: Some(ShopifySetAside {
            threshold: editor.number(&THRESHOLD)?,
            share_percent: editor.number(&SHARE)?,
            last_unit: editor.is_ticked(&LAST_UNIT),
            max_units: editor.number(&MAX_UNITS)?,
        }),
    };
    Ok(Command::Save { revision: form.number("revision").unwrap_or(0), settings })
}

async fn save(visitor: Visitor, form: Form) -> Reply {
    visitor.may(CHANGE)?;
    let shop = check::shop(&visitor.desk, visitor.query.get("name")).await?;
    let editor = Editor::submitted(&visitor.locale, &form);
    let saving = async { actions::run(&visitor.client(), &shop.name, entered(&shop, &form, &editor)?).await };
    match saving.await {
        Ok(()) => return Ok(visitor.finish(&of_shop(SHOP, &shop.name), Ok(Flash::done("Settings saved.")))),
        Err(reject) => editor.refuse(reject),
    }
    settings_page(&visitor, &shop, &editor)
}

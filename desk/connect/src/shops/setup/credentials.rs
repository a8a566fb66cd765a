//! The first step of connecting a shop: its platform, the steps there, and its credentials.

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use kit::Desk;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Editor, Field, Head, Reply, card, card_with, link_row};
use maud::{Html, html};
use stockmesh_desk_core::shop_setup::{RETURNS_SCOPE, SCOPES};
use stockmesh_types::Reject;

use super::forms::SETTINGS;
use super::pages::{SHOP, of_shop, platform, progress};
use super::{CHANGE, actions, amazon, check, plugin};
use crate::shops::port::Kind;
use crate::shops::stored::Secrets;

pub const CHOOSE: &str = "/settings/connections/shop/new";
/// With a shop's name in its query, it replaces that shop's credentials.
pub const CONNECT: &str = "/settings/connections/shop/connect";

const ADDRESS: Field = Field::text("address", "Shop address").max_length(2_000);
const NAME: Field =
    Field::text("name", "Name in Stockmesh").optional().hint("Left empty: the first part of the address.");
const TOKEN: Field = Field::password("access_token", "Access token")
    .optional()
    .autocomplete("new-password")
    .hint("Only for an older app that was made in the Shopify admin. Enter its API key and API secret key above.");

pub fn routes() -> Router<Arc<Desk>> {
    let form = || get(show).post(save);
    Router::new()
        .route(CHOOSE, get(choose))
        .route(CONNECT, form())
        .route("/settings/connections/shopify/connect", form())
}

async fn choose(visitor: Visitor) -> Reply {
    visitor.may(CHANGE)?;
    let needs = |kind| match kind {
        Kind::Shopify => "You create an app in the shop's admin.",
        Kind::WooCommerce => "You create a key in WordPress, and may add a small plugin.",
        Kind::Medusa => "You create a key, and your developer adds a module.",
        Kind::Amazon => "You register a private app for your seller account, which Amazon reviews.",
    };
    let link = |kind: Kind| link_row(&address(CONNECT, &[("platform", &kind.word())]), kind.name(), needs(kind), "");
    let list = html! { ul.rows { @for kind in Kind::ALL { (link(kind)) } } };
    Ok(visitor
        .page(Head::new("Connect web shop"), html! { div.narrow { (card("Which platform runs your shop?", list)) } }))
}

fn steps(kind: Kind) -> Vec<Html> {
    match kind {
        Kind::Shopify => vec![
            html! { "In the shop's own admin, open " b { "Settings, Apps, Develop apps" } ", and create an app in the Dev Dashboard. An agency's app does not work." },
            html! { "Paste the scopes below into a new version of the app, and release it." },
            html! { "In the app's " b { "Settings, Access requests" } ", turn on protected customer data, with name, email, phone and address. Without it, no order arrives." },
            html! { "Install the app in your shop." },
            html! { "Copy the client ID and the secret from the app's " b { "Settings" } "." },
        ],
        Kind::WooCommerce => vec![
            html! { "In WordPress, open " b { "WooCommerce, Settings, Advanced, REST API" } ", and add a key with the permissions " b { "Read/Write" } "." },
            html! { "Copy the consumer key and the consumer secret. WooCommerce shows them only once." },
            html! { "So that a rush can't oversell, " a href=(plugin::DOWNLOAD) { "download the plugin" } ", upload it under " b { "Plugins, Add Plugin" } ", and activate it. It needs no settings." },
        ],
        Kind::Medusa => vec![
            html! { "In Medusa's admin, open " b { "Settings, Secret API Keys" } ", and create a key." },
            html! { "Give each variant its item's SKU, and switch on " b { "Manage inventory" } "." },
            html! { "Under " a href="/settings/people/new" { "People" } " here, add a system with the role Shop for the shop's sales channel. Your developer installs the Stockmesh module in Medusa with its key, so that checkouts reserve their units." },
        ],
        Kind::Amazon => amazon::steps(),
    }
}

/// The platform of a new shop, or of the one that the address names.
async fn kind_of(visitor: &Visitor) -> Result<Kind, Reject> {
    match visitor.query.get("name") {
        "" => Ok(Kind::from_word(visitor.query.get("platform")).unwrap_or_default()),
        name => Ok(platform(&check::shop(&visitor.desk, name).await?)),
    }
}

fn page(visitor: &Visitor, kind: Kind, editor: &Editor) -> Reply {
    let name = visitor.query.get("name");
    let (made, example, key, secret) = match kind {
        Kind::Shopify => (
            "Create an app",
            "Such as your-shop.myshopify.com, or any page of your Shopify admin.",
            "Client ID",
            "Client secret",
        ),
        Kind::WooCommerce => (
            "Create a key",
            "Such as https://shop.example, or any page of its admin.",
            "Consumer key",
            "Consumer secret",
        ),
        Kind::Medusa => {
            ("Create a key", "That of its admin, such as https://admin.shop.example.", "", "Secret API key")
        }
        Kind::Amazon => ("Create an app", "", "Client ID", "Client secret"),
    };
    let how = html! {
        ol.rows.roomy { @for (step, number) in steps(kind).into_iter().zip(1..) { li { span.mark { (number) } div { (step) } } } }
        @if kind == Kind::Shopify { div.body { div.field {
            label for="scopes" { "Scopes to copy" } textarea id="scopes" rows="4" readonly { (SCOPES.join(", ")) ", " (RETURNS_SCOPE) }
            small { "Add read_all_orders if Shopify offers it: without it, orders older than 60 days can't be updated." }
        } } }
    };
    let secret = Field::password("client_secret", secret).autocomplete("new-password");
    let fields = html! {
        div.body {
            @if name.is_empty() {
                @if kind == Kind::Amazon { (amazon::account_fields(editor)) (editor.field(&NAME.hint("Left empty: amazon."))) }
                @else { (editor.field(&ADDRESS.hint(example))) (editor.field(&NAME)) }
            }
            @if !key.is_empty() { (editor.field(&Field::text("client_id", key).autocomplete("off"))) }
            (editor.field(&secret.hint("Stored encrypted, and never shown again.")))
            @if kind == Kind::Shopify { (editor.field(&TOKEN)) }
            @if kind == Kind::Amazon { (amazon::secret_fields(editor, name.is_empty())) }
        }
    };
    let (title, effect, button, action) = match name {
        "" => (
            format!("Connect {}", kind.name()),
            "Nothing is written to your shop until you have seen the preview.",
            "Check and continue",
            address(CONNECT, &[("platform", &kind.word())]),
        ),
        name => (
            format!("Credentials of {name}"),
            "The old credentials stay unless the shop accepts these.",
            "Replace credentials",
            of_shop(CONNECT, name),
        ),
    };
    let content = html! {
        div.split.even {
            (card_with(made, html! { @if name.is_empty() { (progress(0)) } }, how))
            (card("Credentials", fields))
        }
        (editor.savebar(effect, button))
    };
    Ok(visitor.page(Head::new(title), editor.form(&action, content)))
}

async fn show(visitor: Visitor) -> Reply {
    visitor.may(CHANGE)?;
    page(&visitor, kind_of(&visitor).await?, &Editor::new(&visitor.locale))
}

async fn save(visitor: Visitor, form: Form) -> Reply {
    visitor.may(CHANGE)?;
    let (client, editor, kind) =
        (visitor.client(), Editor::submitted(&visitor.locale, &form), kind_of(&visitor).await?);
    let [client_id, client_secret, access_token, refresh_token, expiry_date] =
        ["client_id", "client_secret", TOKEN.name, amazon::REFRESH_TOKEN.name, amazon::EXPIRY.name]
            .map(|name| form.get(name).to_owned());
    let secrets = Secrets { client_id, client_secret, access_token, refresh_token, expiry_date, replaced: None };
    let outcome = match visitor.query.get("name") {
        "" => {
            let connecting = async {
                let address =
                    if kind == Kind::Amazon { amazon::address(&editor)? } else { editor.get(&ADDRESS).to_owned() };
                actions::connect(&client, editor.get(&NAME), kind, &address, secrets).await
            };
            connecting.await.map(|name| of_shop(SETTINGS, &name))
        }
        name => actions::replace(&client, name, secrets).await.map(|()| of_shop(SHOP, name)),
    };
    match outcome {
        Ok(next) => {
            return Ok(visitor.finish(&next, Ok(Flash::done(format!("{} accepts the credentials.", kind.name())))));
        }
        Err(reject) => editor.refuse(reject),
    }
    page(&visitor, kind, &editor)
}

//! The form of a shop's settings.

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use kit::Desk;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::{Editor, Field, Head, Reply, card, card_with};
use maud::html;
use stockmesh_office_proto::v1::{ShopifyLocation, ShopifyRate, ShopifySetAside, ShopifySettings, ShopifyShop};
use stockmesh_types::Reject;

use super::actions::{self, Command};
use super::pages::{SHOP, findings, form, of_shop, platform, progress};
use super::{CHANGE, amazon, check, plugin};
use crate::shops::port::shopify::number;
use crate::shops::port::{Kind, NETWORK};

pub const SETTINGS: &str = "/settings/connections/shop/settings";
/// The choice for a location that is not mapped. No site has this id.
const LEFT_ALONE: &str = "!";

const REVISION: Field = Field::hidden("revision");
const CHANNEL: Field = Field::text("channel", "Sales channel").hint("For prices and reports. Fixed once you start.");
const PREFIX: Field = Field::text("prefix", "Order number prefix").hint("With SHOP-, order #1001 becomes SHOP-1001.");
const SERVICES: Field = Field::area("services", "Delivery services", 2)
    .optional()
    .max_length(10_000)
    .hint("One shipping rate a line, such as Express = next-day. Other rates use any service.");
const TEST_ORDERS: Field = Field::checkbox("test_orders", "Ship and book test orders like real ones");
const OWN_PRICES: Field = Field::checkbox("own_prices", "Accept the shop's own prices, sales and coupons")
    .hint("Otherwise an order that differs from a binding price list waits for approval.");
const PRODUCTS: Field = Field::checkbox("send_products", "Send products and prices to the shop")
    .hint("Creates missing products, and overwrites the details and prices of matched ones.");
const THRESHOLD: Field = Field::number("threshold", "Scarce at (units)", 0, i64::MAX)
    .path("set_aside.threshold")
    .hint("Or fewer. 0 sets nothing aside.");
const SHARE: Field = Field::number("share_percent", "The shop's share (%)", 0, 100).path("set_aside.share_percent");
const MAX_UNITS: Field = Field::number("max_units", "Total limit (units)", 0, i64::MAX).path("set_aside.max_units");
const LAST_UNIT: Field = Field::checkbox("last_unit", "The shop gets an item's last unit");
const RESERVES: Field = Field::checkbox("reserves_at_checkout", "Reserve at checkout, by the plugin")
    .hint("The shop shows all that your sites offer online, and never sells a unit that is gone. While it can't reach Stockmesh, it takes no orders.");

pub fn routes() -> Router<Arc<Desk>> {
    [SETTINGS, "/settings/connections/shopify/settings"]
        .iter()
        .fold(Router::new(), |routes, path| routes.route(path, get(edit).post(save)))
}

pub fn field_name(location: &ShopifyLocation) -> String {
    format!("location-{}", number(&location.id))
}

/// `entities`: the companies that a marketplace may pay.
fn settings_page(visitor: &Visitor, shop: &ShopifyShop, entities: &[String], editor: &Editor) -> Reply {
    let (sites, kind) = (visitor.desk.sites.all(), platform(shop));
    let mut choices = vec![(LEFT_ALONE, "Leave alone"), (NETWORK, "All sites together")];
    choices.extend(
        sites
            .iter()
            .filter(|site| !site.is_retired && kind == Kind::Shopify)
            .map(|site| (site.id.as_str(), site.name.as_str())),
    );
    let locations = html! {
        div.body {
            @if kind == Kind::Medusa { p.quiet { "Choose the one stock location that shows the stock of all your sites." } }
            @else { p.quiet { "Choose whose stock each Shopify location shows. A site with its own location, as pickups need, is not counted under All sites. A location that you leave alone keeps its own stock and orders. If it was mapped before, set its stock to 0 in Shopify afterwards, or those units are on sale twice." } }
            div.fields { @for one in &shop.locations { (editor.field(&Field::choice(&field_name(one), &one.name, &choices).path("locations"))) } }
        }
    };
    let checkout = html! {
        div.body {
            @if shop.has_plugin { p.quiet { "The Stockmesh plugin is active in the shop." } }
            @else { p.quiet { "The shop has no Stockmesh plugin. " a href=(plugin::DOWNLOAD) { "Download the plugin" } ", and upload it in WordPress under Plugins, Add Plugin." } }
            (editor.field(&RESERVES))
        }
    };
    let scarce = html! {
        div.body {
            p.quiet {
                @if kind == Kind::WooCommerce { "Without the plugin, " } (kind.name())
                " can't ask Stockmesh at checkout. When an item runs low, the shop shows only the units that are set aside for it."
                @if kind == Kind::Amazon { " Amazon reports sales minutes late, so choose a figure above what an item can sell in ten minutes." }
            }
            div.fields.three { (editor.field(&THRESHOLD)) (editor.field(&SHARE)) (editor.field(&MAX_UNITS)) }
            (editor.field(&LAST_UNIT))
        }
    };
    let orders = html! {
        div.body {
            @if shop.started_time_ms == 0 { div.fields { (editor.field(&CHANNEL)) (editor.field(&PREFIX)) } }
            (editor.field(&if kind == Kind::Amazon { SERVICES.hint(amazon::SPEEDS) } else { SERVICES })) (editor.field(&OWN_PRICES)) @if kind == Kind::Shopify { (editor.field(&TEST_ORDERS)) }
        }
    };
    let (title, first) = match kind {
        Kind::WooCommerce => ("Checkout", checkout),
        Kind::Shopify | Kind::Medusa => ("Locations", locations),
        Kind::Amazon => ("Marketplaces", amazon::marketplace_fields(shop, editor)),
    };
    let products = match kind {
        Kind::Amazon => amazon::cards(&PRODUCTS, entities, &sites, editor),
        _ => card("Products", html! { div.body { (editor.field(&PRODUCTS)) } }),
    };
    let content = html! {
        (editor.field(&REVISION))
        div.split.even {
            div.stack { (card_with(title, html! { @if shop.state == "draft" { (progress(1)) } }, first)) @if kind != Kind::Medusa { (card("Scarce stock", scarce)) } }
            div.stack { (card("Orders", orders)) (products) }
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
    let ShopifySettings {
        channel,
        prefix,
        locations,
        send_products,
        services,
        test_orders,
        set_aside,
        reserves_at_checkout,
        own_prices,
        marketplace,
    } = shop.settings.clone().unwrap_or_default();
    let (rule, tick) = (set_aside.unwrap_or_default(), |is_on| if is_on { "yes" } else { "" });
    let services: Vec<String> = services.iter().map(|rate| format!("{} = {}", rate.name, rate.service)).collect();
    let mut editor = Editor::new(&visitor.locale)
        .with(&REVISION, shop.revision.to_string())
        .with(&CHANNEL, channel)
        .with(&PREFIX, prefix)
        .with(&SERVICES, services.join("\n"))
        .with(&TEST_ORDERS, tick(test_orders))
        .with(&RESERVES, tick(reserves_at_checkout))
        .with(&OWN_PRICES, tick(own_prices))
        .with(&PRODUCTS, tick(send_products))
        .with(&THRESHOLD, rule.threshold.to_string())
        .with(&SHARE, rule.share_percent.to_string())
        .with(&MAX_UNITS, rule.max_units.to_string())
        .with(&LAST_UNIT, tick(rule.last_unit));
    if platform(&shop) == Kind::Amazon {
        editor = amazon::fill(editor, &locations, &marketplace.unwrap_or_default());
        return settings_page(&visitor, &shop, &amazon::entities(&visitor.desk).await?, &editor);
    }
    if let [only] = &shop.locations[..] {
        editor = editor.with(&Field::hidden(&field_name(only)), NETWORK);
    }
    for one in &locations {
        editor = editor.with(&Field::hidden(&field_name(one)), if one.network { NETWORK } else { &one.site });
    }
    settings_page(&visitor, &shop, &[], &editor)
}

fn entered(shop: &ShopifyShop, form: &Form, editor: &Editor) -> Result<Command, Reject> {
    let location = |one: &ShopifyLocation| match form.get(&field_name(one)) {
        ticked if platform(shop) == Kind::Amazon => ShopifyLocation { network: !ticked.is_empty(), ..one.clone() },
        LEFT_ALONE => one.clone(),
        NETWORK => ShopifyLocation { network: true, ..one.clone() },
        site => ShopifyLocation { site: site.to_owned(), ..one.clone() },
    };
    let lines = editor.get(&SERVICES).lines().filter(|line| !line.trim().is_empty());
    let pairs = lines.map(|line| line.rsplit_once('=').unwrap_or((line, "")));
    let set_aside = || -> Result<_, Reject> {
        Ok(ShopifySetAside {
            threshold: editor.number(&THRESHOLD)?,
            share_percent: editor.number(&SHARE)?,
            last_unit: editor.is_ticked(&LAST_UNIT),
            max_units: editor.number(&MAX_UNITS)?,
        })
    };
    let settings = ShopifySettings {
        channel: editor.get(&CHANNEL).to_owned(),
        prefix: editor.get(&PREFIX).to_owned(),
        locations: shop.locations.iter().map(location).collect(),
        send_products: editor.is_ticked(&PRODUCTS),
        services: pairs
            .map(|(rate, service)| ShopifyRate { name: rate.trim().to_owned(), service: service.trim().to_owned() })
            .collect(),
        test_orders: editor.is_ticked(&TEST_ORDERS),
        set_aside: (platform(shop) != Kind::Medusa).then(set_aside).transpose()?,
        own_prices: editor.is_ticked(&OWN_PRICES),
        reserves_at_checkout: editor.is_ticked(&RESERVES),
        marketplace: (platform(shop) == Kind::Amazon).then(|| amazon::entered(editor)).transpose()?,
    };
    Ok(Command::Save { revision: form.number("revision").unwrap_or(0), settings: Box::new(settings) })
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
    settings_page(&visitor, &shop, &amazon::entities(&visitor.desk).await?, &editor)
}

//! The page of a stored shop: its check, preview, matches, status and actions.

use std::sync::Arc;

use axum::Router;
use axum::http::HeaderValue;
use axum::routing::get;
use kit::Desk;
use kit::web::flash::Flash;
use kit::web::problem::for_people;
use kit::web::request::{Form, Visitor, address, encoded};
use kit::web::{
    Batch, Cell, Column, Field, Head, List, Reply, Selection, Table, Tone, action, badge, card, card_with, export_menu,
    facts, notice, post_form, row, steps,
};
use maud::{Html, html};
use stockmesh_office_proto::v1::{ShopifyProduct, ShopifyShop};
use stockmesh_proto::desk::v1::Shop;
use stockmesh_types::{Reject, invalid};

use super::actions::{self, Command};
use super::credentials::CONNECT;
use super::forms::SETTINGS;
use super::{CHANGE, SHOW, amazon, check, products};
use crate::shops;
use crate::shops::matches::LEFT_ALONE;
use crate::shops::port::Kind;

pub const SHOP: &str = "/settings/connections/shop";
/// Previews the import of a shop's own products. It belongs to the imports.
pub const IMPORT: &str = "/items/import/shop";
const MAY_IMPORT: &str = "stockmesh.office.v1.ImportService/ImportProducts";
const CONNECTIONS: &str = "/settings/connections";
const SHOW_CUSTOMER: &str = "stockmesh.desk.v1.CustomerService/GetCustomer";

const PREVIEW: List = List {
    views: &[
        ("changes", "Would change", ""),
        ("matched", "Matched", ""),
        ("shop_only", "Only in the shop", ""),
        ("ours_only", "Only in Stockmesh", ""),
    ],
    filters: &[(
        Field::search("q", "Filter by name or SKU"),
        "lower(title || ' ' || item || ' ' || sku) LIKE ? ESCAPE '!'",
    )],
    empty: "No products here",
};
const MATCHES: List = List { views: PREVIEW.views.split_at(1).1, ..PREVIEW };

pub fn routes() -> Router<Arc<Desk>> {
    Router::new().route(SHOP, get(show).post(act)).route("/settings/connections/shopify", get(show).post(act))
}

pub fn of_shop(path: &str, name: &str) -> String {
    address(path, &[("name", name)])
}

pub fn platform(shop: &ShopifyShop) -> Kind {
    Kind::from_word(&shop.platform).unwrap_or_default()
}

pub fn progress(step: usize) -> Html {
    steps(&["Access", "Settings", "Preview"], step)
}

pub fn findings(shop: &ShopifyShop, blocking: bool) -> Html {
    let texts: Vec<String> =
        shop.findings.iter().filter(|one| one.blocks == blocking).map(|one| for_people(&one.text)).collect();
    html! { @if !texts.is_empty() { (notice(if blocking { Tone::Stop } else { Tone::Care }, html! { @for text in &texts { p { (text) } } })) } }
}

fn meaning(product: &ShopifyProduct) -> String {
    let text = match product.kind.as_str() {
        "stock" => return format!("Available at {}", product.location),
        "duplicate" if !product.location.is_empty() => {
            return format!("Second variant, available at {}", product.location);
        }
        "sku" | "barcode" if product.untracked => {
            "Its stock is not tracked, or is its parent product's: the shop gets none for it"
        }
        "price" => "Price",
        "new" => "New, at this price",
        "sku" => "By SKU",
        "barcode" => "By barcode",
        "duplicate" => "Another variant has this item, so this one shows no stock",
        LEFT_ALONE => "Left alone: Amazon fulfils it, it is not new, or it takes no quantity",
        "unknown" => "No item has its SKU or barcode, so its orders will wait",
        _ => "No variant has its SKU or barcode",
    };
    text.to_owned()
}

#[rustfmt::skip]
fn table(view: &str) -> Table<'static, ShopifyProduct> {
    let figure = |value: &String| if value.is_empty() { Cell::default() } else { Cell::number(value) };
    let table = Table::<ShopifyProduct>::new()
        .column(Column::new("Product", "product"), |one| Cell::text(&one.title))
        .column(Column::new("Item", "item"), |one| Cell::sku(&one.item));
    match view {
        "changes" => table
            .column(Column::new("Change", "change"), |one| Cell::text(meaning(one)))
            .column(Column::new("Now", "before"), move |one| figure(&one.before))
            .column(Column::new("After", "after"), move |one| figure(&one.after)),
        "ours_only" => table,
        _ => table
            .column(Column::new("SKU in the shop", "sku"), |one| Cell::text(&one.sku))
            .column(Column::new("Match", "match"), |one| Cell::text(meaning(one))),
    }
}

async fn load(visitor: &Visitor, selection: Selection) -> Result<Batch<ShopifyProduct>, Reject> {
    let name = visitor.query.get("name").to_owned();
    visitor.desk.readers.read(move |connection| products::list(connection, &name, selection.view, selection)).await
}

pub fn form(shop: &ShopifyShop, command: &str, content: Html) -> Html {
    post_form(&of_shop(SHOP, &shop.name), &[("do", command), ("revision", &shop.revision.to_string())], content)
}

/// The card that leads to the start, while the saved settings are not in force.
fn preview(shop: &ShopifyShop, may_change: bool) -> Html {
    let (settings, is_draft) = (shop.settings.clone().unwrap_or_default(), shop.state == "draft");
    let content = html! {
        div.body {
            @if shop.findings.iter().any(|one| one.blocks) { p { "Fix the problems above, then check again." } }
            @else if settings.locations.is_empty() { p { "Save the shop's " a href=(of_shop(SETTINGS, &shop.name)) { "settings" } " to see what would change." } }
            @else if !shop.preview_ready { p role="status" { "Reading the shop's products and stock. This page updates by itself." } }
            @else {
                p {
                    @if is_draft { b { "Nothing has been written to the shop yet." } " Orders come in from the start on: ship earlier ones as before. " }
                    @else { b { "The new settings are not in force yet." } " " }
                    @if !shop.checked_order.is_empty() { "The check has read order " (shop.checked_order) " with its address. " }
                    "The changes below follow your stock as it was at the last check. Stores keep a part of theirs for their tills."
                    @if platform(shop) == Kind::Amazon { " Quantities fall at once, and rise after about ten minutes, when Amazon has reported its latest sales." }
                    @else if settings.send_products { " Matched products also get their details from Stockmesh." }
                }
                @if may_change { (form(shop, "start", html! { button.main { @if shop.state == "active" { "Apply settings" } @else { "Start syncing" } } })) }
            }
        }
    };
    card_with(
        "Preview",
        html! { @if is_draft { (progress(if settings.locations.is_empty() { 1 } else { 2 })) } },
        content,
    )
}

fn details(visitor: &Visitor, shop: &ShopifyShop, health: Option<&Shop>) -> Html {
    let (locale, settings) = (&visitor.locale, shop.settings.clone().unwrap_or_default());
    let time = |time_ms| html! { @if time_ms > 0 { (locale.time(time_ms)) } @else { "None yet" } };
    let webhook = html! { @if !shop.webhook_url.is_empty() { (time(shop.webhook_time_ms)) } @else if platform(shop) != Kind::Amazon { "Polling only" } };
    let products = if settings.send_products { "Sent to the shop" } else { "Kept in the shop" };
    let is_amazon = platform(shop) == Kind::Amazon;
    let reserves = settings.reserves_at_checkout || platform(shop) == Kind::Medusa;
    let scarce = if reserves { "Reserved at checkout" } else { "Set aside for the shop" };
    html! {
        @if let Some(health) = health {
            (card("Status", facts(&[("Orders taken", &health.orders), ("Orders under way", &health.waiting), ("Last answer", &time(health.heard_time_ms)), ("Last webhook", &webhook)])))
        }
        (card("Settings", html! {
            (facts(&[("Sales channel", &settings.channel), ("Order prefix", &settings.prefix), ("Currency", &shop.currency_code), (if is_amazon { "Prices" } else { "Products" }, &products), ("Scarce stock", &scarce)]))
            ul.rows { @for one in &settings.locations { (row(&one.name, "", if one.network { "All sites together".to_owned() } else { locale.site(&one.site) })) } }
        }))
    }
}

fn rare_actions(shop: &ShopifyShop) -> Html {
    let entry = |command, title, effect| {
        action(title, false, form(shop, command, html! { p.quiet { (effect) } button { (title) } }))
    };
    html! {
        (action("Replace credentials", false, html! { p { a.button href=(of_shop(CONNECT, &shop.name)) { "Enter new credentials" } } }))
        @if platform(shop) == Kind::Shopify { (action("Receive privacy requests", false, html! {
            @if shop.webhook_url.is_empty() { p.quiet { "Stockmesh has no public address, so erase a customer here too when you erase them in Shopify." } }
            @else { p { label for="hook" { "Set this address for the app's compliance webhooks" } input id="hook" type="text" readonly value=(shop.webhook_url); } }
        })) }
        @if shop.state == "active" { (entry("pause", "Pause syncing", "Units that are set aside go off sale. The shop keeps selling the other stock that it shows, and its orders and cancellations come in only when you resume.")) }
        (entry("disconnect", "Disconnect shop", "Deletes the credentials. Orders that were taken still ship, but the shop hears no more of parcels, refunds or stock: pay later refunds there too. Settle waiting orders first, because their cases leave Today."))
    }
}

fn data_requests(visitor: &Visitor, shop: &ShopifyShop) -> Html {
    let entry = |id: &String| {
        let name = html! { @if visitor.client().may(SHOW_CUSTOMER) { a href={ "/customers/" (encoded(id)) } { "Customer " (id) } } @else { "Customer " (id) } };
        let close = html! { @if visitor.client().may(CHANGE) { (form(shop, "answered", html! { button name="customer" value=(id) { "Mark as answered" } })) } };
        row(name, "Send them their details and orders.", close)
    };
    html! { @if !shop.data_requests.is_empty() { (card("Customers who asked for their data", html! { ul.rows { @for id in &shop.data_requests { (entry(id)) } } })) } }
}

async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let (desk, shop) = (Arc::clone(&visitor.desk), check::shop(&visitor.desk, visitor.query.get("name")).await?);
    let head = Head::new(&shop.name).line(format!("{}, {}", platform(&shop).name(), shop.domain));
    if shop.state.starts_with("disconnect") {
        return Ok(visitor.page(
            head,
            html! { (notice(Tone::Neutral, "This shop is disconnected.")) (data_requests(&visitor, &shop)) },
        ));
    }
    let views = if shop.settings_in_force { &MATCHES } else { &PREVIEW };
    let view = Some(visitor.query.get("view")).filter(|view| !view.is_empty()).unwrap_or(views.views[0].0);
    let rows = |view: &str| shop.counts.iter().find(|one| one.view == view).map_or(0, |one| one.rows);
    let counts: Vec<_> = views.views.iter().map(|(view, ..)| (*view, rows(view))).collect();
    let list = views.open(&visitor, table(view))?.counts(&counts);
    if list.is_export() {
        return list.export(&format!("{}-products", shop.platform), |selection| load(&visitor, selection)).await;
    }
    let batch = load(&visitor, list.selection()).await?;
    let health = visitor.desk.readers.read(move |connection| shops::list(connection, &desk)).await?;
    let health = health.into_iter().find(|one| one.name == shop.name);
    let Shop { trouble, problems, .. } = health.clone().unwrap_or_default();
    let (may_change, is_blocked) = (visitor.client().may(CHANGE), shop.findings.iter().any(|one| one.blocks));
    let (tone, word) = match shop.state.as_str() {
        "draft" => (Tone::Neutral, "Not started"),
        "paused" => (Tone::Neutral, "Paused"),
        _ if is_blocked || !trouble.is_empty() => (Tone::Stop, "Failing"),
        _ if problems > 0 || !shop.data_requests.is_empty() => (Tone::Care, "Needs a person"),
        _ => (Tone::Fine, "Working"),
    };
    let buttons = html! {
        (export_menu(&visitor))
        @if may_change {
            (form(&shop, "check", html! { button { "Check again" } }))
            a.button href=(of_shop(SETTINGS, &shop.name)) { "Change settings" }
            @if shop.state == "paused" && shop.settings_in_force { (form(&shop, "start", html! { button.main { "Resume syncing" } })) }
        }
    };
    let marketplace =
        html! { (amazon::warehouses(&visitor, &shop).await?) (amazon::settlements(&visitor, &shop).await?) };
    let orders = address(&format!("{CONNECTIONS}/connection"), &[("kind", "shop"), ("name", &shop.name)]);
    let content = html! {
        (findings(&shop, true))
        @if tone == Tone::Stop && !is_blocked { (notice(Tone::Stop, for_people(&trouble))) }
        @if problems > 0 { (notice(Tone::Care, html! { a href=(orders) { "Orders that wait for a person: " (problems) } })) }
        (findings(&shop, false))
        @if (rows("shop_only") > 0 || shop.state == "draft") && platform(&shop) == Kind::WooCommerce && visitor.client().may(MAY_IMPORT) {
            (notice(if rows("shop_only") > 0 { Tone::Care } else { Tone::Info }, post_form(&of_shop(IMPORT, &shop.name), &[], html! {
                p {
                    @if rows("shop_only") > 0 { "Variants without an item here: " (rows("shop_only")) ". Their orders would wait. Each needs its item's SKU in the shop. " }
                    "An import values stock at the shop's cost of goods, and leaves out stock without one."
                }
                button { "Import from the shop" }
            })))
        }
        div.split {
            div.stack { (data_requests(&visitor, &shop)) @if !shop.settings_in_force { (preview(&shop, may_change)) } (list.card(&batch, html! {})) }
            div.stack { (details(&visitor, &shop, health.as_ref())) (marketplace) @if may_change { (card("Actions", rare_actions(&shop))) } }
        }
    };
    let mut page = visitor.page(head.badges(badge(tone, word)).actions(buttons), content);
    if shop.checking {
        page.headers_mut().insert("refresh", HeaderValue::from_static("3"));
    }
    Ok(page)
}

async fn act(visitor: Visitor, form: Form) -> Reply {
    visitor.may(CHANGE)?;
    let name = visitor.query.get("name");
    let (command, done) = match form.get("do") {
        "start" => (Command::Start { revision: form.number("revision").unwrap_or(0) }, "Syncing has started."),
        "check" => (Command::Check, "The check has begun."),
        "pause" => (Command::Pause, "Syncing is paused."),
        "disconnect" => (Command::Disconnect, "The shop is disconnected."),
        "answered" => (Command::CloseDataRequest(form.get("customer").to_owned()), "Marked as answered."),
        _ => return Err(invalid("do", "say what is to be done").into()),
    };
    let back = if matches!(command, Command::Disconnect) { CONNECTIONS.to_owned() } else { of_shop(SHOP, name) };
    Ok(visitor.finish(&back, actions::run(&visitor.client(), name, command).await.map(|()| Flash::done(done))))
}

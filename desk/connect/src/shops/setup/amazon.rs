//! The parts of the set-up that only Amazon has: its fields, their checks, and its warnings.

use std::collections::BTreeSet;

use desk_base::sites;
use desk_catalog::items::catalog;
use kit::Desk;
use kit::store::{Connection, StoreError, params};
use kit::web::problem::for_people;
use kit::web::request::Visitor;
use kit::web::service_client::ServiceClient;
use kit::web::{Editor, Field, KnownSite, card, row};
use maud::{Html, html};
use stockmesh_office_proto::v1::{MarketplaceSettings, OfferMatch, ShopifyLocation, ShopifySettings, ShopifyShop};
use stockmesh_proto::common::v1::NodeKind;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{BusinessDate, LogTime, Reason, Reject, invalid};

use super::actions::is_controller;
use super::forms::field_name;
use crate::shops::marketplace::BUYER_DAYS;
use crate::shops::port::amazon::{self, REGIONS, expiry_warning};
use crate::shops::stored::{self, Account, Phase, Secrets};
use crate::shops::{settlements, warehouse};

const MAX_TOKEN: usize = 2_048;
/// Amazon gives a secret 180 days. A later date would silence the warning.
const MAX_SECRET_DAYS: i64 = 190;
const MAX_OFFERS: usize = 5_000;
const MAX_SKU: usize = 200;
const MAX_BANK: usize = 32;
const NAMED_OFFERS: usize = 5;
const SHOWN_SETTLEMENTS: usize = 6;
const PAYOUTS: &str = "/journal/payouts";
const LIST_PAYOUTS: &str = "stockmesh.finance.v1.SettlementService/ListPayouts";

pub const SPEEDS: &str = "One of Amazon's speeds a line, such as NEXT_DAY = next-day. Other speeds use any service.";

const REGION: Field = Field::choice("region", "Region", &REGIONS);
const SELLER: Field =
    Field::text("seller_id", "Merchant token").hint("In Seller Central, under Settings, Account Info.");
pub const EXPIRY: Field = Field::date("secret_expiry_date", "Secret's rotation deadline")
    .hint("Shown beside the secret. You are warned 30 days before.");
pub const REFRESH_TOKEN: Field =
    Field::password("refresh_token", "Refresh token").max_length(MAX_TOKEN).autocomplete("new-password");
const OFFERS: Field = Field::area("offers", "Offers with other SKUs", 3)
    .optional()
    .max_length(200_000)
    .path("marketplace.offers")
    .hint("One a line: the seller SKU, an equals sign, and your SKU. Other offers match by SKU or barcode. These matches apply as soon as you save.");
const DAYS: Field = Field::number("buyer_days", "Erase buyers after delivery (days)", 0, BUYER_DAYS as i64)
    .path("marketplace.buyer_days")
    .hint("Amazon allows 30 at most. Its buyers get no mail and no invoice from Stockmesh.");
const ENTITY: &str = "settlement_entity";
/// The value of a choice that names nothing.
const NONE: &str = "-";
const WAREHOUSE: &str = "warehouse_site";
const BANK: Field = Field::text("settlement_bank", "Bank account")
    .optional()
    .path("marketplace.settlement_bank")
    .hint("Its name in the books. Left empty: Main.");

pub fn steps() -> Vec<Html> {
    vec![
        html! { "In Seller Central, open " b { "Apps and Services, Develop Apps" } ", and register as a private developer." },
        html! { "Ask for the roles " b { "Product Listing" } ", " b { "Inventory and Order Tracking" } ", " b { "Finance and Accounting" } " and " b { "Direct-to-Consumer Shipping" } ". Amazon reviews the last one. Without it, orders have no address. For FBA, add " b { "Amazon Fulfillment" } "." },
        html! { "Add an app with those roles. Copy the client ID, the secret and its rotation deadline from its " b { "LWA credentials" } "." },
        html! { "Choose " b { "Authorize" } " for your own account, and copy the refresh token." },
    ]
}

pub fn account_fields(editor: &Editor) -> Html {
    html! { (editor.field(&REGION)) (editor.field(&SELLER)) }
}

pub fn secret_fields(editor: &Editor, is_new: bool) -> Html {
    let token = if is_new { REFRESH_TOKEN } else { REFRESH_TOKEN.optional().hint("Left empty: it stays.") };
    html! { (editor.field(&EXPIRY)) (editor.field(&token)) }
}

pub fn address(editor: &Editor) -> Result<String, Reject> {
    amazon::address(editor.get(&REGION), editor.get(&SELLER))
}

pub fn check_secrets(secrets: &mut Secrets) -> Result<(), Reject> {
    let token = secrets.refresh_token.trim().to_owned();
    if !(1..=MAX_TOKEN).contains(&token.len()) || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(invalid(
            REFRESH_TOKEN.name,
            "copy the whole refresh token, as Amazon shows it when you authorise the app",
        ));
    }
    let (expiry, today) = (BusinessDate::parse(secrets.expiry_date.trim()).ok(), LogTime(now_ms()).date().days());
    let Some(expiry) = expiry.filter(|day| (-1..=MAX_SECRET_DAYS).contains(&(day.days() - today))) else {
        return Err(invalid(EXPIRY.name, "enter the secret's rotation deadline, which lies within the next 180 days"));
    };
    (secrets.refresh_token, secrets.expiry_date) = (token, expiry.to_string());
    Ok(())
}

pub fn marketplace_fields(shop: &ShopifyShop, editor: &Editor) -> Html {
    html! { div.body {
        p.quiet { "Choose every marketplace in which you sell. They share the quantity of each offer that you ship yourself, which shows the stock of all your own sites." }
        @for one in &shop.locations { (editor.field(&Field::checkbox(&field_name(one), &one.name).path("locations"))) }
        (editor.field(&DAYS))
    } }
}

/// The companies that settlements can be booked for.
pub async fn entities(desk: &Desk) -> Result<Vec<String>, Reject> {
    let sites = desk.readers.read(|connection| Ok(sites::profiles(connection)?)).await?;
    let all = BTreeSet::from_iter(sites.into_iter().map(|site| site.legal_entity));
    Ok(all.into_iter().filter(|entity| !entity.is_empty() && !desk.config.finance.is_empty()).collect())
}

/// `sends`: the field that lets a shop have products.
pub fn cards(sends: &Field<'_>, entities: &[String], sites: &[KnownSite], editor: &Editor) -> Html {
    let mut warehouses = vec![(NONE, "I don't use FBA")];
    warehouses
        .extend(sites.iter().filter(|site| is_warehouse(site)).map(|site| (site.id.as_str(), site.name.as_str())));
    let warehouse = Field::choice(WAREHOUSE, "Site for Amazon's warehouses", &warehouses)
        .path("marketplace.warehouse_site")
        .hint("Orders that Amazon ships from now on are its sales, and Amazon's stock report is its count. Import its opening stock first.");
    let prices = Field::checkbox(sends.name, "Send prices to Amazon")
        .hint("Overwrites the price of matched offers, in the marketplaces of one currency. Creates no offers.");
    let mut choices = vec![(NONE, "Don't fetch them")];
    choices.extend(entities.iter().map(|one| (one.as_str(), if entities.len() == 1 { "Your company" } else { one })));
    let entity = Field::choice(ENTITY, "Book them for", &choices).path("marketplace.settlement_entity");
    html! {
        (card("Offers", html! { div.body { (editor.field(&OFFERS)) (editor.field(&prices)) } }))
        (card("Fulfilment by Amazon (FBA)", html! { div.body {
            @if warehouses.len() > 1 { (editor.field(&warehouse)) }
            @else { p.quiet { "If Amazon ships for you, " a href="/setup/sites" { "add a site" } " of the type Amazon's warehouses (FBA), and choose it here." } }
        } }))
        (card("Settlements", html! { div.body { div.fields { (editor.field(&entity)) (editor.field(&BANK)) } } }))
    }
}

pub fn fill(editor: Editor, marketplaces: &[ShopifyLocation], settings: &MarketplaceSettings) -> Editor {
    let MarketplaceSettings { offers, buyer_days, settlement_entity, settlement_bank, warehouse_site, .. } = settings;
    let offers = Vec::from_iter(offers.iter().map(|one| format!("{} = {}", one.seller_sku, one.sku)));
    let editor = marketplaces.iter().fold(editor, |editor, one| editor.with(&Field::hidden(&field_name(one)), "yes"));
    editor
        .with(&OFFERS, offers.join("\n"))
        .with(&DAYS, buyer_days.unwrap_or(BUYER_DAYS).to_string())
        .with(&Field::hidden(ENTITY), settlement_entity)
        .with(&Field::hidden(WAREHOUSE), warehouse_site)
        .with(&BANK, settlement_bank)
}

pub fn entered(editor: &Editor) -> Result<MarketplaceSettings, Reject> {
    let lines = editor.get(&OFFERS).lines().filter(|line| !line.trim().is_empty());
    let pairs = lines.map(|line| line.rsplit_once('=').unwrap_or((line, "")));
    let chosen =
        |name| Some(editor.get(&Field::hidden(name))).filter(|value| *value != NONE).unwrap_or_default().to_owned();
    Ok(MarketplaceSettings {
        offers: pairs
            .map(|(theirs, ours)| OfferMatch { seller_sku: theirs.trim().to_owned(), sku: ours.trim().to_owned() })
            .collect(),
        buyer_days: u32::try_from(editor.number(&DAYS)?).ok(),
        settlement_entity: chosen(ENTITY),
        settlement_bank: editor.get(&BANK).to_owned(),
        warehouse_site: chosen(WAREHOUSE),
        warehouse_since_time_ms: 0,
    })
}

fn is_warehouse(site: &KnownSite) -> bool {
    site.kind == NodeKind::MarketplaceWarehouse && !site.is_retired
}

pub async fn check_matches(desk: &Desk, settings: &MarketplaceSettings) -> Result<(), Reject> {
    let skus = Vec::from_iter(
        settings.offers.iter().take(MAX_OFFERS).map(|one| one.sku.clone()).filter(|sku| !sku.is_empty()),
    );
    let read = move |connection: &Connection| {
        for sku in skus {
            if !connection.exists(
                "SELECT 1 FROM catalog_item WHERE item = ?1",
                params![catalog::item_of_sku(connection, &sku)?],
            )? {
                return Err(invalid("marketplace.offers", format!("none of your items has the SKU {sku}")).into());
            }
        }
        Ok(())
    };
    desk.readers.read(read).await
}

/// Two accounts at one site would each count the other's stock as lost.
pub async fn check_warehouse(desk: &Desk, shop: &str, site: &str) -> Result<(), Reject> {
    let accounts = desk.readers.read(|connection| Ok(stored::all(connection)?)).await?;
    let has_site = |of: &ShopifySettings| of.marketplace.as_ref().is_some_and(|of| of.warehouse_site == site);
    let is_other = |other: &&Account| other.name != shop && other.state != Phase::Disconnected;
    let why = match accounts.iter().filter(is_other).find(|other| has_site(&other.saved) || has_site(&other.in_force)) {
        _ if site.is_empty() => return Ok(()),
        Some(other) => format!("shop {} has this site already: add another", other.name),
        None if desk.sites.get(site).is_ok_and(|site| is_warehouse(&site)) => return Ok(()),
        None => "choose a site of the type Amazon's warehouses (FBA)".to_owned(),
    };
    Err(invalid("marketplace.warehouse_site", why))
}

/// Settlements post to the books without a person, so an operator alone can't direct them.
pub async fn check_books(
    client: &ServiceClient,
    new: &MarketplaceSettings,
    old: &MarketplaceSettings,
) -> Result<(), Reject> {
    let (field, entity) = ("marketplace.settlement_entity", &new.settlement_entity);
    if entity.is_empty() || (entity, &new.settlement_bank) == (&old.settlement_entity, &old.settlement_bank) {
        Ok(())
    } else if !is_controller(client) {
        let why = "only an owner, or an operator who is also a controller, can choose the books of settlements";
        Err(Reject::new(Reason::NotAllowed, why).field(field))
    } else if !entities(&client.desk).await?.contains(entity) {
        Err(invalid(field, format!("no company with books is called {entity:?}")))
    } else {
        Ok(())
    }
}

/// Checks the marketplaces, which it puts in the account's order, and returns the further settings.
pub fn completed(account: &Account, settings: &mut ShopifySettings) -> Result<MarketplaceSettings, Reject> {
    if settings.locations.is_empty() || settings.locations.iter().any(|one| !one.network) {
        return Err(invalid("locations", "choose at least one marketplace. Each shows the stock of all sites"));
    }
    settings.locations.sort_by_key(|one| account.profile.locations.iter().position(|known| known.id == one.id));
    let mut chosen = settings.marketplace.clone().or_else(|| account.saved.marketplace.clone()).unwrap_or_default();
    let mut earlier = [&account.in_force, &account.saved].into_iter().filter_map(|of| of.marketplace.as_ref());
    chosen.warehouse_since_time_ms = match earlier.find(|of| of.warehouse_site == chosen.warehouse_site) {
        _ if chosen.warehouse_site.is_empty() => 0,
        Some(same) => same.warehouse_since_time_ms,
        None => now_ms(),
    };
    let (mut seen, is_sku) =
        (BTreeSet::new(), |sku: &str| (1..=MAX_SKU).contains(&sku.len()) && !sku.contains(char::is_control));
    for OfferMatch { seller_sku, sku } in &chosen.offers {
        let why = match () {
            () if !is_sku(seller_sku) || !is_sku(sku) => {
                "write each match as the seller SKU, an equals sign, and your SKU".to_owned()
            }
            () if !seen.insert(seller_sku) => format!("{seller_sku} is matched twice"),
            () if seen.len() > MAX_OFFERS => {
                format!("match at most {MAX_OFFERS} offers here, and the others by barcode")
            }
            () => continue,
        };
        return Err(invalid("marketplace.offers", why));
    }
    if chosen.buyer_days.is_some_and(|days| days > BUYER_DAYS) {
        return Err(invalid("marketplace.buyer_days", format!("Amazon allows at most {BUYER_DAYS} days")));
    }
    let bank = &chosen.settlement_bank;
    let is_name = bank.starts_with(|first: char| first.is_ascii_uppercase())
        && bank.chars().all(|one| one.is_ascii_alphanumeric() || one == '-');
    if !bank.is_empty() && (!is_name || bank.len() > MAX_BANK) {
        return Err(invalid(
            "marketplace.settlement_bank",
            "the name has letters, digits and hyphens, and begins with a capital",
        ));
    }
    Ok(chosen)
}

/// For the audit log.
pub fn summary(settings: &MarketplaceSettings) -> String {
    let MarketplaceSettings { offers, buyer_days, settlement_entity, settlement_bank, warehouse_site, .. } = settings;
    let (days, books) = (buyer_days.unwrap_or(BUYER_DAYS), format!("{settlement_entity} {settlement_bank}"));
    let books = if settlement_entity.is_empty() { "nobody" } else { books.trim_end() };
    let fba = if warehouse_site.is_empty() { String::new() } else { format!("FBA at {warehouse_site}, ") };
    format!("{} matched offers, buyers erased after {days} days, settlements for {books}, {fba}", offers.len())
}

pub fn warnings(connection: &Connection, account: &Account) -> Result<Vec<String>, StoreError> {
    let mut found = Vec::from_iter(expiry_warning(&account.profile.secret_expiry_date, now_ms()));
    let count = |kind: &str| -> Result<i64, StoreError> {
        connection.one("SELECT count(*) FROM shop_variant WHERE shop = ?1 AND kind = ?2", params![account.name, kind])
    };
    let (unknown, left_alone) = (count("unknown")?, count(crate::shops::matches::LEFT_ALONE)?);
    if unknown > 0 {
        found.push(format!("offers without an item here: {unknown}. They keep their quantity, and their orders wait until you match them in the settings"));
    }
    let mut strangers = Vec::new();
    for one in account.saved.marketplace.iter().flat_map(|of| &of.offers).filter(|_| account.status.scanned_ms > 0) {
        let sql = "SELECT 1 FROM shop_variant WHERE shop = ?1 AND variant_id = ?2";
        if strangers.len() < NAMED_OFFERS && !connection.exists(sql, params![account.name, one.seller_sku])? {
            strangers.push(one.seller_sku.as_str());
        }
    }
    if !strangers.is_empty() {
        found.push(format!(
            "the settings match offers that Amazon does not have, capitals included: {}",
            strangers.join(", ")
        ));
    }
    if left_alone > 0 && account.saved.marketplace.as_ref().is_none_or(|of| of.warehouse_site.is_empty()) {
        let why = "if Amazon ships for you (FBA), choose a site for its warehouses in the settings. Until then those sales and their VAT are not booked";
        found.push(why.to_owned());
    }
    Ok(found)
}

/// The card of Amazon's warehouses, if they are followed.
pub async fn warehouses(visitor: &Visitor, shop: &ShopifyShop) -> Result<Html, Reject> {
    let (name, locale) = (shop.name.clone(), &visitor.locale);
    let read = move |connection: &Connection| {
        let account = stored::get(connection, &name)?.filter(|account| account.state.is_started());
        let site = account.and_then(|account| account.in_force.marketplace).unwrap_or_default().warehouse_site;
        Ok((site, warehouse::get(connection, &name)?))
    };
    let (site, known) = visitor.desk.readers.read(read).await?;
    let state = match known.compared_ms {
        _ if !known.trouble.is_empty() => html! { (for_people(&known.trouble)) },
        0 => html! { "Its stock is compared with Amazon's report within half an hour" },
        time_ms => html! { "Stock compared with Amazon's report " (locale.since(time_ms, now_ms())) },
    };
    let links = html! { a href={ "/receipts?site=" (site) } { "Sales" } };
    Ok(
        html! { @if !site.is_empty() { (card("Fulfilment by Amazon (FBA)", html! { ul.rows { (row(locale.site(&site), state, links)) } })) } },
    )
}

/// The card of a shop's latest settlements.
pub async fn settlements(visitor: &Visitor, shop: &ShopifyShop) -> Result<Html, Reject> {
    let (name, locale) = (shop.name.clone(), &visitor.locale);
    let read = move |connection: &Connection| Ok(settlements::latest(connection, &name, SHOWN_SETTLEMENTS)?);
    let (all, sees_money) = (visitor.desk.readers.read(read).await?, visitor.client().may(LIST_PAYOUTS));
    let entry = |one: &settlements::SettlementRow| {
        let title = if one.end_ms > 0 {
            format!("Up to {}", locale.day(&locale.date(one.end_ms)))
        } else {
            "New settlements".to_owned()
        };
        let amount = html! { @if sees_money && one.trouble.is_empty() { a href=(PAYOUTS) { (locale.money(one.total_minor, &one.currency)) } } };
        row(
            title,
            if one.trouble.is_empty() {
                "Booked".to_owned()
            } else {
                format!("Not booked. {}", for_people(&one.trouble))
            },
            amount,
        )
    };
    Ok(html! { @if !all.is_empty() { (card("Settlements", html! { ul.rows { @for one in &all { (entry(one)) } } })) } })
}

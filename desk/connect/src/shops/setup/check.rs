//! Judges a stored shop by its last profile, and describes it for pages and methods. Asks the shop nothing.

use std::sync::Arc;

use desk_base::mail::Mail;
use kit::Desk;
use kit::problems::Problem;
use kit::store::{Connection, Stop, StoreError, params};
use stockmesh_desk_core::shop_setup::{RETURNS_SCOPE, has_scope, missing_scopes};
use stockmesh_office_proto::v1::{ShopifyFinding, ShopifyLocation, ShopifySettings, ShopifyShop};
use stockmesh_types::{Currency, Reject};

use super::{actions, amazon, maintenance, products, webhooks};
use crate::shops::port::Kind;
use crate::shops::port::shopify::number;
use crate::shops::stored::{self, Account, Phase};

/// Faults that only a person can mend, and with which these settings can't work.
pub fn blockers(account: &Account, settings: &ShopifySettings) -> Vec<String> {
    let (profile, mut found) = (&account.profile, account.profile.faults.clone());
    if account.status.uninstalled_ms > 0 {
        found.push("the app was uninstalled in Shopify: install it again, or disconnect the shop".to_owned());
    }
    let missing = missing_scopes(&profile.scopes, settings.send_products).join(", ");
    if account.platform == Kind::Shopify && !missing.is_empty() {
        found.push(format!(
            "the app lacks these scopes: {missing}. Release a version with them, and approve it in the shop"
        ));
    } else if !account.status.order_trouble.is_empty() {
        found.push(format!(
            "no order can be read, so the shop would sell and nothing would ship: {}",
            account.status.order_trouble
        ));
    }
    if settings.reserves_at_checkout && !profile.has_plugin {
        found.push(
            "the Stockmesh plugin is not active in the shop: activate it there, or switch off Reserve at checkout here"
                .to_owned(),
        );
    } else if settings.reserves_at_checkout && !account.status.checkout_trouble.is_empty() {
        found.push(account.status.checkout_trouble.clone());
    }
    if Currency::entered(&profile.currency_code).is_err() {
        found.push(format!("Stockmesh can't book the shop's currency, {}", profile.currency_code));
    }
    let word = if account.platform == Kind::Amazon { "marketplace" } else { "location" };
    for gone in settings.locations.iter().filter(|one| profile.locations.iter().all(|known| known.id != one.id)) {
        found.push(format!("{word} {} is not active in the shop any more: change the settings", gone.name));
    }
    found
}

/// A warning for each variant that has lost its match since the shop's start, the earliest first.
fn lost_matches(connection: &Connection, account: &Account) -> Result<Vec<Problem>, StoreError> {
    if !account.state.is_started() {
        return Ok(Vec::new());
    }
    let sql = "SELECT * FROM shop_variant WHERE shop = ?1 AND lost_ms > 0 AND lost_ms >= ?2 ORDER BY lost_ms, variant_id LIMIT 100";
    connection.all_with(sql, params![account.name, account.started_ms], |row| {
        let (id, title): (String, String) = (row.get("variant_id")?, row.get("title")?);
        let name = &account.name;
        let text = format!(
            "{title} matches no item any more, but shop {name} still sells its last stock: correct its SKU, or set its \
             stock to 0 there and choose Check again under Connections"
        );
        Ok(Problem::delivery(format!("variant {} of shop {name}", number(&id)), text, row.get("lost_ms")?))
    })
}

fn warnings(connection: &Connection, desk: &Desk, account: &Account) -> Result<Vec<String>, StoreError> {
    let Account { name, profile, saved, status, .. } = account;
    let (mut found, locale) = (Vec::new(), desk.locale());
    let platform = account.platform.name();
    let (theirs, ours) = (&profile.currency_code, locale.currency());
    if theirs != ours {
        found.push(format!(
            "the shop's currency is {theirs}, and yours is {ours}: the books need exchange rates for its orders"
        ));
    }
    if !status.webhook_trouble.is_empty() {
        found
            .push(format!("{platform} refuses webhooks, so changes come by polling alone: {}", status.webhook_trouble));
    }
    if account.state == Phase::Draft
        && status.scanned_ms > 0
        && status.checked_order.is_empty()
        && status.order_trouble.is_empty()
    {
        let why = "the shop has no recent order with an address, so the check could read none: place one there, and check again";
        found.push(why.to_owned());
    }
    if account.platform == Kind::Shopify && !has_scope(&profile.scopes, RETURNS_SCOPE) {
        found.push(format!(
            "the app lacks the scope {RETURNS_SCOPE}, so an order with a return in Shopify will wait for a person"
        ));
    }
    if profile.has_virtual_products {
        found.push("the shop sells downloads or other virtual products, which Stockmesh does not book: enter their sales and VAT yourself".to_owned());
    }
    let sql = "SELECT count(DISTINCT item) FROM shop_change WHERE shop = ?1 AND kind = 'stock' AND new_value = '0' AND old_value != ''";
    let emptied: i64 = if *saved == account.in_force { 0 } else { connection.one(sql, params![name])? };
    if emptied > 0 && (saved.locations.len() == 1 || account.platform == Kind::Amazon) {
        found.push(format!(
            "products that would go off sale, because Stockmesh has no stock of them for the shop: {emptied}"
        ));
    }
    let mut online = profile.locations.iter().filter(|one| one.fulfills_online_orders);
    if !saved.locations.is_empty() && !online.any(|one| saved.locations.iter().any(|mapped| mapped.id == one.id)) {
        found.push("no mapped location fulfils online orders, so the online store will not sell your stock".to_owned());
    }
    for left in account.in_force.locations.iter().filter(|old| saved.locations.iter().all(|one| one.id != old.id)) {
        found.push(format!(
            "{platform} will get no parcels or stock for {}: first ship or move its open orders, and afterwards correct its stock there",
            left.name
        ));
    }
    found.extend(lost_matches(connection, account)?.into_iter().map(|problem| problem.text));
    if account.platform == Kind::Amazon {
        found.extend(amazon::warnings(connection, account)?);
        return Ok(found);
    }
    let mailed = Mail::of(desk).map(|mail| mail.settings.channels.clone());
    if account.state == Phase::Draft && mailed.is_some_and(|all| all.is_empty() || all.contains(&saved.channel)) {
        found.push(format!(
            "both {platform} and Stockmesh will mail this shop's customers, unless you switch one of them off"
        ));
    }
    let sql = "SELECT title FROM shop_variant WHERE shop = ?1 AND item != '' AND (tracked = 0 OR oversells = 1) \
               ORDER BY variant_id LIMIT 3";
    let loose: Vec<String> = connection.all(sql, params![name])?;
    if !loose.is_empty() {
        found.push(format!(
            "{platform} can oversell variants whose own stock it does not track, or that it sells when out of stock, such as: {}",
            loose.join("; ")
        ));
    }
    Ok(found)
}

fn describe(connection: &Connection, desk: &Desk, name: &str) -> Result<ShopifyShop, Stop> {
    let account = actions::find(connection, name)?;
    let mut findings = Vec::new();
    if account.state == Phase::Draft || account.state.is_started() {
        let trouble = Some(account.status.trouble.clone()).filter(|why| !why.is_empty());
        let blocking = blockers(&account, &account.saved).into_iter().chain(trouble);
        findings.extend(blocking.map(|text| ShopifyFinding { text, blocks: true }));
        findings.extend(
            warnings(connection, desk, &account)?.into_iter().map(|text| ShopifyFinding { text, blocks: false }),
        );
    }
    let webhook_url = webhooks::url(desk, &account).unwrap_or_default();
    let domain = account.address();
    let Account { name, platform, state, revision, saved, in_force, started_ms, profile, status, .. } = account;
    let locations =
        profile.locations.into_iter().map(|one| ShopifyLocation { id: one.id, name: one.name, ..Default::default() });
    let asked = "SELECT DISTINCT customer FROM shop_data_request WHERE shop = ?1 AND answered = 0 ORDER BY customer";
    Ok(ShopifyShop {
        state: state.word(),
        currency_code: profile.currency_code,
        locations: locations.collect(),
        settings_in_force: saved == in_force,
        settings: Some(saved),
        preview_ready: status.previewed == revision,
        checking: maintenance::is_woken(connection, &name)?,
        counts: products::counts(connection, &name)?,
        webhook_url,
        platform: platform.word(),
        checked_order: status.checked_order,
        has_plugin: profile.has_plugin,
        webhook_time_ms: status.webhook_ms,
        started_time_ms: started_ms,
        data_requests: connection.all(asked, params![name])?,
        name,
        domain,
        revision,
        findings,
    })
}

pub async fn shop(desk: &Arc<Desk>, name: &str) -> Result<ShopifyShop, Reject> {
    let (shared, name) = (Arc::clone(desk), name.to_owned());
    desk.readers.read(move |connection| describe(connection, &shared, &name)).await
}

/// A stored shop on the list of connections.
pub struct AccountHealth {
    pub account: Account,
    pub blocker: Option<String>,
    pub data_requests: u64,
}

pub fn accounts_health(connection: &Connection) -> Result<Vec<AccountHealth>, StoreError> {
    let sql = "SELECT count(*) FROM shop_data_request WHERE shop = ?1 AND answered = 0";
    let standing = |account: Account| {
        let blocker = blockers(&account, &account.in_force).into_iter().find(|_| account.state == Phase::Active);
        Ok(AccountHealth { blocker, data_requests: connection.one(sql, params![account.name])?, account })
    };
    stored::all(connection)?.into_iter().map(standing).collect()
}

/// Open data requests, lost matches, and active shops that can't work.
pub fn problems(connection: &Connection) -> Result<Vec<Problem>, StoreError> {
    let mut found = connection.all_with("SELECT * FROM shop_data_request WHERE answered = 0", params![], |row| {
        let (shop, id, customer): (String, String, String) = (row.get("shop")?, row.get("id")?, row.get("customer")?);
        let text = format!("customer {customer} has asked shop {shop} for their data: see Connections");
        Ok(Problem::delivery(format!("data request {shop} {id} {customer}"), text, row.get("received_ms")?))
    })?;
    for AccountHealth { account, blocker, .. } in accounts_health(connection)? {
        found.extend(lost_matches(connection, &account)?);
        if let Some(why) = blocker {
            let (name, since_ms) = (&account.name, account.status.uninstalled_ms.max(account.status.scanned_ms));
            found.push(Problem::delivery(
                format!("app of shop {name}"),
                format!("shop {name}: {why}"),
                since_ms.max(account.started_ms),
            ));
        }
    }
    Ok(found)
}

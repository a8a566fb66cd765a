//! The changes that pages and methods make to a stored shop. Each is one transaction with its audit entry.

use std::sync::Arc;

use desk_base::sites;
use kit::Desk;
use kit::config::Config;
use kit::store::{Connection, Stop, audit, params};
use kit::web::service_client::ServiceClient;
use stockmesh_desk_core::set_aside::Rule;
use stockmesh_desk_core::shop_setup::{SUFFIX, domain, site_address};
use stockmesh_office_proto::v1::{ShopifyLocation, ShopifySetAside, ShopifySettings};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{HOUR_MS, Principal, Reason, Reject, Role, invalid};

use super::{amazon, check, maintenance, webhooks};
use crate::shops::port::shopify::number;
use crate::shops::port::{Kind, MAX_NAME, ShopError};
use crate::shops::stored::{self, Account, AccountStatus, Phase, Secrets};
use crate::shops::{self, ShopSettings};

const MAX_TEXT: usize = 200;
const MAX_SERVICES: usize = 100;
/// How long webhooks may be signed with a secret that was replaced.
const ROTATION_MS: i64 = 48 * HOUR_MS;

pub enum Command {
    Save {
        revision: u64,
        settings: Box<ShopifySettings>,
    },
    Start {
        revision: u64,
    },
    Check,
    Pause,
    /// The shop with new credentials, and the profile that they gave.
    Replace(Box<Account>),
    Disconnect,
    CloseDataRequest(String),
}

pub fn find(connection: &Connection, name: &str) -> Result<Account, Stop> {
    Ok(stored::get(connection, name)?.ok_or_else(|| invalid("name", format!("no shop is called {name:?}")))?)
}

/// Tries credentials at a shop, and returns a draft with them.
async fn sign_in(desk: &Desk, platform: Kind, domain: String, mut secrets: Secrets) -> Result<Account, Reject> {
    if platform != Kind::Shopify {
        secrets.access_token.clear();
    }
    if platform == Kind::Amazon {
        amazon::check_secrets(&mut secrets)?;
    } else {
        (secrets.refresh_token, secrets.expiry_date) = Default::default();
    }
    let needs_id = secrets.access_token.trim().is_empty() && platform != Kind::Medusa;
    for (field, value, is_needed) in [
        ("client_id", &mut secrets.client_id, needs_id),
        ("client_secret", &mut secrets.client_secret, true),
        ("access_token", &mut secrets.access_token, false),
    ] {
        *value = value.trim().to_owned();
        if (is_needed && value.is_empty())
            || value.len() > MAX_TEXT
            || !value.bytes().all(|byte| byte.is_ascii_graphic())
        {
            return Err(invalid(
                field,
                match platform {
                    Kind::Shopify => format!("copy the {} from the app's settings in Shopify", field.replace('_', " ")),
                    Kind::Amazon => format!("copy the {} from the app's LWA credentials", field.replace('_', " ")),
                    other => format!("copy the whole key or secret, as {} shows it when you create it", other.name()),
                },
            ));
        }
    }
    let mut account = Account { secrets: secrets.seal(&desk.keys, &domain)?, platform, domain, ..Account::default() };
    let (shop, _) = account.open(desk, &account.saved)?;
    account.profile =
        shop.profile().await.map_err(|(ShopError::Refused(why) | ShopError::Silent(why))| invalid("", why))?;
    // A shop may have a second address, under which it could be connected twice.
    if platform == Kind::Shopify && account.profile.myshopify_domain != account.domain {
        return Err(invalid(
            "address",
            format!("enter this shop's permanent address, {}", account.profile.myshopify_domain),
        ));
    }
    Ok(account)
}

/// Whether the caller may free a shop from the price list. An operator alone could then order at any price.
pub fn is_controller(client: &ServiceClient) -> bool {
    client.credentials().roles.iter().any(|grant| grant.role == Role::Controller)
}

/// Stores a shop as a draft, and returns its name. Amazon's address is checked already.
pub async fn connect(
    client: &ServiceClient,
    name: &str,
    platform: Kind,
    address: &str,
    secrets: Secrets,
) -> Result<String, Reject> {
    let is_plain = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    if name.len() > MAX_NAME || !name.bytes().all(is_plain) {
        return Err(invalid("name", format!("a name has up to {MAX_NAME} small letters, digits and hyphens")));
    }
    let address = match platform {
        Kind::Shopify => domain(address)?,
        Kind::WooCommerce | Kind::Medusa => site_address(address)?,
        Kind::Amazon => address.to_owned(),
    };
    let mut draft = Account { name: name.to_owned(), ..sign_in(&client.desk, platform, address, secrets).await? };
    draft.saved.own_prices = is_controller(client);
    draft.saved.reserves_at_checkout = draft.profile.has_plugin && webhooks::base_url(&client.desk).is_some();
    let (desk, by) = (Arc::clone(&client.desk), client.credentials().caller.principal().clone());
    client.desk.writer.run(move |connection| add(connection, &desk.config, &by, draft)).await
}

/// The first word of an address that tells shops apart.
fn usual_name(address: &str) -> String {
    let mut words = address.rsplit("://").next().unwrap_or_default().split(['.', ':', '/', '[', ']']);
    let word = words.find(|word| !matches!(*word, "www" | "shop" | "store") && word.contains(char::is_alphabetic));
    let own = address.strip_suffix(SUFFIX).or(word).unwrap_or("web");
    own.chars()
        .filter(|one| one.is_ascii_alphanumeric() || *one == '-')
        .take(MAX_NAME)
        .collect::<String>()
        .to_lowercase()
}

pub fn add(connection: &Connection, config: &Config, by: &Principal, mut draft: Account) -> Result<String, Stop> {
    let field = if draft.platform == Kind::Amazon { "seller_id" } else { "address" };
    let twice = |name: &str| invalid(field, format!("this shop is connected already, as {name}"));
    let in_file = config.get::<ShopSettings>();
    let is_it = |url: &str| [domain(url), site_address(url)].into_iter().flatten().any(|own| own == draft.domain);
    if let Some((name, _)) = in_file.iter().find(|(_, shop)| is_it(&shop.url)) {
        return Err(twice(name).into());
    }
    match stored::all(connection)?.into_iter().find(|known| known.domain == draft.domain) {
        Some(known) if known.state != Phase::Disconnected => return Err(twice(&known.name).into()),
        // Its orders' ids would be taken for those of the old shop.
        Some(known) if known.platform != draft.platform => {
            return Err(invalid(
                "address",
                format!("shop {} of {} had this address", known.name, known.platform.name()),
            )
            .into());
        }
        Some(Account { name, saved, started_ms, revision, .. }) => {
            draft = Account { name, saved, started_ms, revision, ..draft };
        }
        None => {
            if draft.name.is_empty() {
                draft.name =
                    if draft.platform == Kind::Amazon { draft.platform.word() } else { usual_name(&draft.domain) };
            }
            let has_orders =
                connection.exists("SELECT 1 FROM shop_order WHERE shop = ?1 LIMIT 1", params![draft.name])?;
            if has_orders || in_file.contains_key(&draft.name) || stored::get(connection, &draft.name)?.is_some() {
                return Err(invalid("name", format!("another shop has the name {}: choose another", draft.name)).into());
            }
            let Rule { threshold, share_percent, last_unit, max_units } = Rule::default();
            draft.saved.set_aside = Some(ShopifySetAside { threshold, share_percent, last_unit, max_units });
            (draft.saved.channel, draft.saved.prefix) = (draft.name.clone(), format!("{}-", draft.name.to_uppercase()));
        }
    }
    draft.revision += 1;
    draft.put(connection)?;
    maintenance::wake(connection, &draft.name)?;
    audit::record_changes(connection, by, "shop.connected", &draft.name, &[("address", &"", &draft.domain)])?;
    Ok(draft.name)
}

pub async fn replace(client: &ServiceClient, name: &str, mut secrets: Secrets) -> Result<(), Reject> {
    let wanted = name.to_owned();
    let account = client.desk.readers.read(move |connection| find(connection, &wanted)).await?;
    let old = account.open_secrets(&client.desk.keys).ok();
    // A new client secret needs no new authorisation, and Amazon shows a refresh token only once.
    if let Some(old) = old.as_ref().filter(|_| secrets.refresh_token.trim().is_empty()) {
        secrets.refresh_token.clone_from(&old.refresh_token);
    }
    secrets.replaced = old.and_then(|old| {
        if old.client_secret == secrets.client_secret.trim() {
            old.replaced
        } else {
            Some((old.client_secret, now_ms() + ROTATION_MS))
        }
    });
    let tried = sign_in(&client.desk, account.platform, account.domain, secrets).await?;
    run(client, name, Command::Replace(Box::new(tried))).await
}

pub async fn run(client: &ServiceClient, name: &str, command: Command) -> Result<(), Reject> {
    if let Command::Save { settings, .. } = &command {
        let wanted = name.to_owned();
        let before = client.desk.readers.read(move |connection| find(connection, &wanted)).await?;
        if settings.own_prices && !before.saved.own_prices && !is_controller(client) {
            let why = "only an owner, or an operator who is also a controller, can switch this on";
            return Err(Reject::new(Reason::NotAllowed, why).field("own_prices"));
        }
        if let Some(chosen) = settings.marketplace.as_ref().filter(|_| before.platform == Kind::Amazon) {
            amazon::check_books(client, chosen, &before.saved.marketplace.unwrap_or_default()).await?;
            amazon::check_warehouse(&client.desk, name, &chosen.warehouse_site).await?;
            amazon::check_matches(&client.desk, chosen).await?;
        }
        if settings.reserves_at_checkout && webhooks::base_url(&client.desk).is_none() {
            let why = "the shop can't reach Stockmesh, which has no public address with https: switch this off, or have whoever installed Stockmesh set one";
            return Err(invalid("reserves_at_checkout", why));
        }
        for ShopifyLocation { site, .. } in &settings.locations {
            if !site.is_empty()
                && sites::known(&client.desk, site).await.map_err(|reject| reject.field("locations"))?.is_retired
            {
                return Err(invalid("locations", format!("site {site} is retired")));
            }
        }
    }
    let (desk, by, name) = (Arc::clone(&client.desk), client.credentials().caller.principal().clone(), name.to_owned());
    client.desk.writer.run(move |connection| apply(connection, &desk.config, &by, &name, command)).await
}

/// Fills in what a request may leave out, and checks the rest.
fn completed(account: &Account, mut settings: ShopifySettings) -> Result<ShopifySettings, Reject> {
    let ShopifySettings { channel, prefix, .. } = &account.saved;
    for (field, new, old) in [("channel", &mut settings.channel, channel), ("prefix", &mut settings.prefix, prefix)] {
        if new.is_empty() {
            new.clone_from(old);
        } else if new != old && account.started_ms > 0 {
            return Err(invalid(field, format!("the {field} stays {old}, because the shop's orders have it")));
        }
    }
    settings.set_aside = settings.set_aside.or(account.saved.set_aside);
    settings.reserves_at_checkout &= account.platform == Kind::WooCommerce;
    settings.test_orders &= account.platform == Kind::Shopify;
    settings.locations.retain(|one| one.network || !one.site.is_empty());
    settings.marketplace = match account.platform {
        Kind::Amazon => Some(amazon::completed(account, &mut settings)?),
        _ => None,
    };
    if matches!(account.platform, Kind::WooCommerce | Kind::Medusa) {
        let id = match (&settings.locations[..], &account.profile.locations[..]) {
            (_, [only]) => only.id.clone(),
            ([one], _) if one.network => one.id.clone(),
            _ => return Err(invalid("locations", "choose the one stock location that shows the stock of all sites")),
        };
        settings.locations = vec![ShopifyLocation { id, network: true, ..ShopifyLocation::default() }];
    }
    let mut free = account.profile.locations.clone();
    for one in &mut settings.locations {
        let at = free
            .iter()
            .position(|known| number(&known.id) == number(&one.id))
            .filter(|_| one.network == one.site.is_empty());
        let wrong =
            || invalid("locations", format!("location {:?} is not active in the shop, or is mapped twice", one.id));
        let known = free.remove(at.ok_or_else(wrong)?);
        (one.id, one.name) = (known.id, known.name);
    }
    let is_bad = |text: &String| text.is_empty() || text.len() > MAX_TEXT || text.contains(char::is_control);
    if settings.services.len() > MAX_SERVICES
        || settings.services.iter().any(|rate| is_bad(&rate.name) || is_bad(&rate.service))
    {
        return Err(invalid(
            "services",
            format!("name up to {MAX_SERVICES} rates with their services, such as Express = next-day"),
        ));
    }
    account.settings(&settings).check(&account.name)?;
    Ok(settings)
}

/// Refuses a channel or prefix of another shop: set-aside stock goes by channel, and orders by number.
fn check_unique(connection: &Connection, config: &Config, account: &Account) -> Result<(), Stop> {
    let ShopifySettings { channel, prefix, .. } = &account.saved;
    if channel == "store" {
        return Err(invalid("channel", "the channel store is that of the tills: choose another").into());
    }
    let stored =
        stored::all(connection)?.into_iter().filter(|other| other.started_ms > 0 && other.name != account.name);
    let stored =
        stored.map(|other| (other.name.clone(), other.settings(&other.saved), other.state != Phase::Disconnected));
    let in_file = config.get::<ShopSettings>().clone().into_iter().map(|(name, settings)| (name, settings, true));
    for (name, other, is_connected) in stored.chain(in_file) {
        let field = match () {
            () if name == account.name => "name",
            () if is_connected && other.channel(&name) == channel => "channel",
            () if other.prefix(&name) == *prefix => "prefix",
            () => continue,
        };
        return Err(invalid(field, format!("shop {name} has this {field} already")).into());
    }
    Ok(())
}

/// Settings in words, for the audit log.
fn summary(settings: &ShopifySettings) -> String {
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
    } = settings;
    let ShopifySetAside { threshold, share_percent, last_unit, max_units } = set_aside.unwrap_or_default();
    let locations =
        locations.iter().map(|one| format!("{} = {}", one.name, if one.network { "network" } else { &one.site }));
    let pairs: Vec<String> =
        locations.chain(services.iter().map(|rate| format!("{} = {}", rate.name, rate.service))).collect();
    format!(
        "channel {channel}, prefix {prefix}, products {send_products}, test orders {test_orders}, set aside {share_percent}% \
         from {threshold} down, last unit {last_unit}, at most {max_units}, {}{}{}{}",
        marketplace.as_ref().map(amazon::summary).unwrap_or_default(),
        if *own_prices { "own prices, " } else { "" },
        if *reserves_at_checkout { "reserves at checkout, " } else { "" },
        pairs.join(", ")
    )
}

fn start(account: &mut Account) -> Result<(), Reject> {
    if let Some(why) = check::blockers(account, &account.saved).into_iter().next() {
        return Err(invalid("", why));
    }
    account.settings(&account.saved).check(&account.name)?;
    if account.saved.locations.is_empty() {
        return Err(invalid("locations", "save the shop's settings first"));
    } else if account.saved != account.in_force && account.status.previewed != account.revision {
        return Err(invalid("", "the preview is not ready yet: look at it first"));
    }
    match account.state {
        Phase::Draft => account.started_ms = now_ms(),
        Phase::Paused => account.status.scanned_ms = 0,
        Phase::Active if account.platform == Kind::Amazon => account.status.scanned_ms = 0,
        _ => {}
    }
    (account.state, account.in_force) = (Phase::Active, account.saved.clone());
    Ok(())
}

pub fn apply(
    connection: &Connection,
    config: &Config,
    by: &Principal,
    name: &str,
    command: Command,
) -> Result<(), Stop> {
    let mut account = find(connection, name)?;
    let (before, is_gone) =
        (summary(&account.saved), matches!(account.state, Phase::Disconnecting | Phase::Disconnected));
    let running =
        (account.state == Phase::Active && account.retired.locations.is_empty()).then(|| account.in_force.clone());
    let earlier_start_ms = account.started_ms;
    let action = match command {
        Command::CloseDataRequest(customer) => {
            let sql = "UPDATE shop_data_request SET answered = 1 WHERE shop = ?1 AND customer = ?2";
            if connection.execute_count(sql, params![name, customer])? == 0 {
                return Err(Reject::new(Reason::UnknownCustomer, "this customer has asked for no data")
                    .field("customer_id")
                    .into());
            }
            return Ok(audit::record(connection, by, "customer.data_sent", &customer)?);
        }
        Command::Disconnect if is_gone => return Ok(()),
        _ if is_gone => return Err(invalid("name", "the shop is disconnected: connect it again").into()),
        Command::Pause if account.state == Phase::Paused => return Ok(()),
        Command::Pause if account.state == Phase::Draft => {
            return Err(invalid("name", "the shop has not started").into());
        }
        Command::Start { .. } if account.state == Phase::Active && account.saved == account.in_force => return Ok(()),
        Command::Save { revision, .. } | Command::Start { revision } if revision != account.revision => {
            let message = "somebody has changed this shop meanwhile: open it again";
            return Err(Reject::new(Reason::RevisionChanged, message).field("revision").into());
        }
        Command::Check => {
            connection.execute("UPDATE shop_variant SET lost_ms = 0 WHERE shop = ?1 AND lost_ms > 0", params![name])?;
            (account.status.scanned_ms, account.status.previewed, account.status.trouble) = (0, 0, String::new());
            account.put(connection)?;
            return Ok(maintenance::wake(connection, name)?);
        }
        Command::Save { settings, .. } => {
            account.saved = completed(&account, *settings)?;
            check_unique(connection, config, &account)?;
            "shop.changed"
        }
        Command::Start { .. } => {
            check_unique(connection, config, &account)?;
            start(&mut account)?;
            "shop.started"
        }
        Command::Pause => {
            account.state = Phase::Paused;
            "shop.paused"
        }
        Command::Replace(tried) => {
            if let Some(why) =
                check::blockers(&tried, &account.in_force).into_iter().find(|_| account.state.is_started())
            {
                return Err(invalid("", why).into());
            }
            (account.secrets, account.profile, account.status) =
                (tried.secrets, tried.profile, AccountStatus::default());
            "shop.credentials_replaced"
        }
        Command::Disconnect => {
            account.state = Phase::Disconnecting;
            "shop.disconnected"
        }
    };
    let stock = |of: &ShopifySettings| (of.locations.clone(), of.reserves_at_checkout);
    if let Some(old) = running.filter(|old| account.state != Phase::Active || stock(old) != stock(&account.in_force)) {
        account.retired = old;
    }
    account.revision += 1;
    account.put(connection)?;
    shops::follow(connection, config)?;
    if earlier_start_ms > 0 && earlier_start_ms != account.started_ms {
        // Orders that were taken before a disconnect may have been cancelled or refunded since.
        connection.execute(
            "UPDATE shop SET cursor_ms = ?2, since_ms = ?2 WHERE name = ?1",
            params![name, earlier_start_ms],
        )?;
    }
    crate::channels::forget_shops(connection, config)?;
    maintenance::wake(connection, name)?;
    Ok(audit::record_changes(connection, by, action, name, &[("settings", &before, &summary(&account.saved))])?)
}

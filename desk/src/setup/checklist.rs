//! The steps of set-up. Nothing is ticked off by hand or stored: each step follows from the state of the business.
//!
//! Must not know: pages.

use std::collections::BTreeSet;
use std::sync::Arc;

use desk_base::{backups, launcher, mail, people};
use desk_orders::payments::provider;
use desk_orders::shipping::carrier;
use kit::Desk;
use kit::store::{Connection, StoreError, params};
use kit::web::service_client::ServiceClient;
use stockmesh_office_proto::v1::{BusinessProfile, GetSetupResponse, SetupStep};
use stockmesh_types::Reject;

use super::rates::Tables;
use super::texts as say;

/// The parts of a business's state that the desk's own tables know.
struct Stored {
    /// The first of items, prices and stock that is missing.
    lacks: Option<&'static str>,
    has_badge: bool,
    approvers: usize,
}

fn stored(connection: &Connection) -> Result<Stored, StoreError> {
    let mut lacks = None;
    for (sql, note) in [
        ("SELECT 1 FROM catalog_item WHERE status = 'active' LIMIT 1", say::NO_ITEMS),
        ("SELECT 1 FROM price WHERE withdrawn = 0 LIMIT 1", say::NO_PRICES),
        ("SELECT 1 FROM stock_movement LIMIT 1", say::NO_STOCK),
    ] {
        if lacks.is_none() && !connection.exists(sql, params![])? {
            lacks = Some(note);
        }
    }
    let has_badge = connection.exists("SELECT 1 FROM badge LIMIT 1", params![])?;
    Ok(Stored { lacks, has_badge, approvers: people::approvers(connection)?.len() })
}

/// A step with its note, which is `Ok` once the step is done.
fn step(name: &str, state: Result<&str, &str>) -> SetupStep {
    let skippable = matches!(name, "storage" | "limits" | "mail" | "payments" | "carrier" | "shop");
    let (Ok(note) | Err(note)) = state;
    SetupStep { name: name.to_owned(), done: state.is_ok(), skippable, note: note.to_owned() }
}

/// Countries of the company and its sites that have no tax rate, so that nothing can be sold there.
pub fn untaxed(business: &BusinessProfile, tables: &Tables) -> BTreeSet<String> {
    let company = business.company.iter().chain(business.entities.iter().flat_map(|entity| &entity.company));
    let company = company.map(|company| &company.address);
    let addresses = company.chain(business.sites.iter().map(|site| &site.address)).flatten();
    let countries = addresses.map(|address| address.country_code.clone());
    countries.filter(|code| !code.is_empty() && !tables.has_rates(code)).collect()
}

fn connections(desk: &Desk) -> [SetupStep; 3] {
    let server = desk.config.get::<Option<mail::Settings>>().as_ref().and_then(|mail| mail.server.as_deref());
    let payments = match desk.config.get::<Option<provider::Settings>>().as_ref().map(|payments| payments.provider) {
        Some(provider::Name::Stripe) => Ok("Stripe"),
        Some(provider::Name::Simulated) => Err(say::SIMULATED_PAYMENTS),
        None => Err(say::NO_PAYMENTS),
    };
    let parcels = match desk.config.get::<Option<carrier::Settings>>().as_ref().map(|shipping| shipping.carrier) {
        Some(carrier::Name::EasyPost) => Ok("EasyPost"),
        Some(carrier::Name::Simulated) => Err(say::SIMULATED_CARRIER),
        None => Err(say::NO_CARRIER),
    };
    [step("mail", server.ok_or(say::NO_MAIL)), step("payments", payments), step("carrier", parcels)]
}

pub async fn get(client: &ServiceClient) -> Result<GetSetupResponse, Reject> {
    let (desk, locale) = (&client.desk, client.desk.locale());
    let (business, tables) = tokio::try_join!(launcher::business(desk), Tables::load(client))?;
    let missing = business.as_ref().and_then(|business| untaxed(business, &tables).pop_first());
    let missing = missing.map(|code| say::no_rate_for(&locale.country(&code)));
    let countries: BTreeSet<&str> = tables.rates.iter().map(|row| row.country_code.as_str()).collect();
    let rates = say::rates_for(countries.len());
    let tax = match &missing {
        Some(note) => step("tax", Err(note.as_str())),
        None => step("tax", if countries.is_empty() { Err(say::NO_RATES) } else { Ok(rates.as_str()) }),
    };
    let limits =
        step("limits", if tables.has_daily(locale.currency()) { Ok(say::HAS_DAILY) } else { Err(say::NO_DAILY) });
    let Some(business) = business else { return Ok(GetSetupResponse { steps: vec![tax, limits], business: None }) };

    let Stored { lacks, has_badge, approvers } = desk.readers.read(|connection| Ok(stored(connection)?)).await?;
    let name = business.company.as_ref().map_or("", |company| company.name.as_str());
    let (currency, zone) = (business.currency_code.as_str(), business.time_zone.as_str());
    let has_company = ![name, currency, zone].contains(&"");
    let company = [("company.name", name), ("currency_code", currency), ("time_zone", zone)].map(|(field, stored)| {
        business.locked.iter().find(|setting| setting.field == field).map_or(stored, |setting| setting.value.as_str())
    });
    let company = company.join(" · ");
    let approvals = if desk.config.get::<kit::approvals::Settings>().one_person {
        Ok(say::WORKS_ALONE)
    } else if desk.config.get::<kit::approvals::Settings>().owner_decides {
        Ok(say::OWNER_DECIDES)
    } else if approvers > 1 || desk.config.get::<Option<people::provider::Settings>>().is_some() {
        Ok(say::HAS_SECOND)
    } else {
        Err(say::NO_SECOND)
    };
    let sites = say::sites(business.sites.len());
    let network = super::dispatch::Network::load(client).await?;
    let undated = network.undated().map(|site| say::undated(&locale.site(site)));
    let dispatch = if business.sites.is_empty() {
        Err(say::NO_SITES)
    } else {
        undated.as_deref().map_or(Ok(say::HAS_DISPATCH), Err)
    };
    let shared = Arc::clone(desk);
    let shops = desk.readers.read(move |connection| Ok(desk_connect::shops::all(connection, &shared.config)?)).await?;
    let shops = kit::web::texts::names(shops.keys().map(String::as_str));
    let status = business.backups.clone().unwrap_or_default();
    let is_away = status.storage.is_some() || !backups::is_at_risk(&status);
    let mut steps = vec![
        step("company", if has_company { Ok(company.as_str()) } else { Err(say::NO_COMPANY) }),
        step("approvals", approvals),
        tax,
        step("sites", if business.sites.is_empty() { Err(say::NO_SITES) } else { Ok(sites.as_str()) }),
        step("dispatch", dispatch),
        step("items", lacks.map_or(Ok(say::HAS_ITEMS), Err)),
        step("staff", if has_badge { Ok(say::HAS_BADGE) } else { Err(say::NO_BADGE) }),
        step("recovery_key", if status.key_confirmed { Ok(say::HAS_KEY) } else { Err(say::NO_KEY) }),
        step("storage", if is_away { Ok(say::HAS_STORAGE) } else { Err(say::NO_STORAGE) }),
        limits,
    ];
    steps.extend(connections(desk));
    steps.push(step("shop", if shops.is_empty() { Err(say::NO_SHOP) } else { Ok(shops.as_str()) }));
    Ok(GetSetupResponse { steps, business: Some(business) })
}

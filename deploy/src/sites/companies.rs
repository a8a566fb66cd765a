//! Rules for a business's further companies, and for the company that a site belongs to. Pure.
//!
//! Must not know: services.

use stockmesh_desk_core::usual_rates;
use stockmesh_office_proto::v1::BusinessEntity;
use stockmesh_types::{Currency, Reason, Reject, invalid};

use crate::business::{Business, Entity, Site, SiteKind};
use crate::wire;

const MAX_ENTITIES: usize = 50;
/// Leaves room for a number within the 32 characters of a legal entity.
const MAX_ID: usize = 28;

/// The currency that a country's shops take; `None`: not known here.
fn currency_of(country: &str) -> Option<&'static str> {
    match country {
        "GG" | "IM" | "JE" => Some("GBP"),
        "AD" | "MC" | "ME" | "SM" | "VA" | "XK" => Some("EUR"),
        "US" | "PR" => Some("USD"),
        _ => usual_rates::country(country).map(|country| country.currency_code),
    }
}

/// Refuses an unknown company, and a store abroad whose takings its company would book in the wrong currency.
pub(super) fn check_owner(business: &Business, site: &Site) -> Result<(), Reject> {
    if !site.legal_entity.is_empty() && business.entities.iter().all(|entity| entity.id != site.legal_entity) {
        return Err(invalid("legal_entity", "the business has no such company"));
    }
    let ((company, currency), country) = (business.company_of(site), site.address.country.as_str());
    let is_abroad = ![country, ""].contains(&company.address.country.as_str());
    if site.kind != SiteKind::Store || !is_abroad || currency_of(country) == Some(currency) {
        return Ok(());
    }
    let country_name = kit::web::country_name(country).unwrap_or(country);
    let message = format!(
        "{} keeps its books and tills in {currency}, which a store in {country_name} can't use: choose a company of that country, \
         or add one under Set-up, Companies",
        company.name
    );
    Err(invalid("legal_entity", message))
}

/// Begins with the first company's id. Finance's pages and forms offer the lowest id first, which must stay that one.
fn new_id(business: &Business, name: &str) -> String {
    let upper = name.to_ascii_uppercase();
    let words = upper.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let stem: String =
        format!("{}-{}", business.legal_entity, words.collect::<Vec<_>>().join("-")).chars().take(MAX_ID).collect();
    let stem = stem.trim_end_matches('-');
    let is_free = |id: &String| {
        let mut ids = [&business.legal_entity].into_iter().chain(business.entities.iter().map(|entity| &entity.id));
        ids.all(|known| !known.eq_ignore_ascii_case(id))
    };
    let numbered = (2..=MAX_ENTITIES + 2).map(|number| format!("{stem}-{number}"));
    [stem.to_owned()].into_iter().chain(numbered).find(is_free).unwrap_or_default()
}

/// Adds or changes a further company.
pub(crate) fn set(business: &mut Business, entered: BusinessEntity) -> Result<(), Reject> {
    if business.currency.is_empty() {
        return Err(Reject::new(Reason::MissingField, "enter the business's first company before another one"));
    }
    let company = wire::company(entered.company.unwrap_or_default()).map_err(|reject| reject.within("company"))?;
    let currency = Currency::entered(&entered.currency_code).map_err(|reject| reject.field("currency_code"))?;
    let mut entity = Entity { id: entered.legal_entity, company, currency: currency.code().to_owned() };
    let is_repeat = |known: &Entity| (&known.company, &known.currency) == (&entity.company, &entity.currency);
    if entity.id.is_empty() && business.entities.iter().any(is_repeat) {
        return Ok(());
    }
    let others = business.entities.iter().filter(|known| known.id != entity.id).map(|known| &known.company);
    let name = entity.company.name.to_lowercase();
    if others.chain([&business.company]).any(|other| other.name.to_lowercase() == name) {
        return Err(invalid("company.name", "another of your companies has this name"));
    }
    if entity.id.is_empty() {
        if business.entities.len() >= MAX_ENTITIES {
            return Err(invalid("company.name", format!("a business has at most {MAX_ENTITIES} further companies")));
        }
        entity.id = new_id(business, &entity.company.name);
        business.entities.push(entity);
        return Ok(());
    }
    let mut sites = business.sites.iter().chain(business.new_sites.iter().map(|new| &new.site));
    let has_site = sites.any(|site| site.legal_entity == entity.id);
    let known = business.entities.iter_mut().find(|known| known.id == entity.id);
    let known = known.ok_or_else(|| invalid("legal_entity", "the business has no such company"))?;
    for (field, words, is_changed) in [
        ("currency_code", "currency", known.currency != entity.currency),
        ("company.address.country_code", "country", known.company.address.country != entity.company.address.country),
    ] {
        if is_changed && has_site {
            return Err(invalid(field, format!("the {words} can't change any more: the company has a site")));
        }
    }
    *known = entity;
    Ok(())
}

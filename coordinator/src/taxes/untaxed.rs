//! Orders that state no tax although the rates give one. A sale that is meant to be free of tax states a rate of 0.
//!
//! Must not know: the settings, the state.

use std::collections::BTreeSet;

use stockmesh_coordinator_core::{TaxCase, validate};
use stockmesh_proto::common::v1::{LinePrice, Order, OrderLine, Place, TaxRegime};
use stockmesh_proto::tax_rates::{TaxRates, is_in_eu, is_in_northern_ireland, territory};
use stockmesh_types::{BusinessDate, Country, Reject, country_code};

pub(super) fn prices(order: &Order) -> impl Iterator<Item = &LinePrice> {
    let charges = order.charges.iter().map(|charge| &charge.price);
    order.lines.iter().map(|line| &line.price).chain(charges).flatten()
}

pub(super) fn tax_minor(order: &Order) -> i64 {
    prices(order).flat_map(|price| &price.taxes).map(|tax| tax.tax_minor).sum()
}

pub(super) fn has_untaxed(order: &Order) -> bool {
    prices(order).any(|price| price.taxes.is_empty() && price.sales_minor > 0)
}

/// The order with the taxes that it lacks; `None`: it lacks none, or the rates don't know its destination.
pub(super) fn taxed<'a>(
    rates: &TaxRates,
    order: &Order,
    class_of: impl Fn(&str) -> &'a str,
    day: BusinessDate,
) -> Result<Option<Order>, Reject> {
    // Sales taxes exempt many goods and most deliveries, so a shop that states any has decided about all.
    let has_sales_tax = prices(order).flat_map(|price| &price.taxes).any(|tax| tax.regime() == TaxRegime::SalesTax);
    let is_known = || order.ship_to.as_ref().is_some_and(|place| rates.taxes(place, "", day).is_ok());
    if has_sales_tax || !has_untaxed(order) || !is_known() {
        return Ok(None);
    }
    let mut taxed = order.clone();
    rates.tax(&mut taxed, class_of, day)?;
    validate::order(&taxed)?;
    Ok(Some(taxed))
}

/// The text of the exception for an order that stays as it is; empty: the rates give it no tax either.
pub(super) fn missing(order: &Order, taxed: &Order) -> String {
    let country = order.ship_to.as_ref().map_or("", |place| place.country_code.as_str());
    match tax_minor(taxed) - tax_minor(order) {
        0 => String::new(),
        minor => format!("goods or charges state no tax, and the rates of {country} give them {minor} minor units"),
    }
}

/// A case for each item that got tax although its order states VAT on other goods: the shop takes it for free of tax.
pub(super) fn cases(order: &Order, taxed: &Order) -> Vec<TaxCase> {
    let has_tax = |line: &OrderLine| line.price.iter().flat_map(|price| &price.taxes).any(|tax| tax.tax_minor > 0);
    if !order.lines.iter().any(has_tax) {
        return Vec::new();
    }
    let lines = order.lines.iter().zip(&taxed.lines).filter(|(sent, taxed)| !has_tax(sent) && has_tax(taxed));
    let items: BTreeSet<&String> = lines.filter_map(|(sent, _)| Some(&sent.stock_key.as_ref()?.item)).collect();
    let text =
        format!("order {} stated no VAT for this item, and is booked with that of its tax class", order.order_id);
    items.into_iter().map(|item| TaxCase { kind: "item", id: item.clone(), text: text.clone() }).collect()
}

/// For an order without tax to a country without rates: the place at whose rates it is taxed instead, and its case. An export has neither.
pub(super) fn unrated(
    rates: &TaxRates,
    order: &Order,
    to: &Place,
    sites: impl Iterator<Item = Place>,
    computes: bool,
    day: BusinessDate,
) -> (Option<Place>, Option<TaxCase>) {
    let (id, country) = (&order.order_id, country_code(&to.country_code));
    let case = |text| Some(TaxCase { kind: "country", id: country.to_owned(), text });
    if !country.is_empty() && Country::entered(country).is_err() {
        return (None, case(format!("order {id} has no tax, because it goes to {country}, which is no country")));
    }
    let is_inside = |place: &Place| {
        is_in_eu(country_code(&place.country_code)) && territory(&place.country_code, &place.postal_code).is_none()
    };
    let is_levied =
        |site: &Place| rates.taxes(site, "", day).is_ok_and(|taxes| taxes.iter().any(|tax| tax.rate_ppm > 0));
    // Goods that can leave only from Northern Ireland move within the EU's VAT area too.
    let sites: Vec<Place> = sites.filter(|_| is_inside(to)).collect();
    let are_northern_irish = sites.iter().all(|site| is_in_northern_ireland(&site.country_code, &site.postal_code));
    let home = sites.into_iter().filter(|site| are_northern_irish || is_inside(site)).find(is_levied);
    let Some(home) = home else { return (None, None) };
    // Below the threshold for distance sales, consumers pay the seller's VAT. A sale to a business that owes it itself states a rate of 0.
    let home = computes.then_some(home);
    let tax = home.as_ref().map_or_else(|| "no VAT".to_owned(), |home| format!("the VAT of {}", home.country_code));
    (
        home,
        case(format!("order {id} has {tax}, because it goes to {country}, which has no rates: add them under Set-up")),
    )
}

//! Orders that state no tax although the rates give one. A sale that is meant to be free of tax states a rate of 0.
//!
//! Must not know: the settings, the state.

use stockmesh_coordinator_core::validate;
use stockmesh_proto::common::v1::{LinePrice, Order, TaxRegime};
use stockmesh_proto::tax_rates::TaxRates;
use stockmesh_types::{BusinessDate, Reject};

fn prices(order: &Order) -> impl Iterator<Item = &LinePrice> {
    let charges = order.charges.iter().map(|charge| &charge.price);
    order.lines.iter().map(|line| &line.price).chain(charges).flatten()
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
    let sum = |order| prices(order).flat_map(|price| &price.taxes).map(|tax| tax.tax_minor).sum::<i64>();
    let country = order.ship_to.as_ref().map_or("", |place| place.country_code.as_str());
    match sum(taxed) - sum(order) {
        0 => String::new(),
        minor => format!("goods or charges state no tax, and the rates of {country} give them {minor} minor units"),
    }
}

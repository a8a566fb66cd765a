//! Finds what makes a change wait although no price moves far: a price below cost, or a first price in a currency that is out of line.
//!
//! Must not know: who approves.

use std::collections::{BTreeMap, BTreeSet};

use kit::Desk;
use kit::store::Connection;
use kit::web::service_client::soon;
use stockmesh_desk_core::prices::{ApprovedPrices, Changed};
use stockmesh_desk_core::promotions::margin::{Reduced, Shelf, margin_ppm};
use stockmesh_pricing::Price;
use stockmesh_types::Reject;

use super::{texts, today};
use crate::items::catalog::tax_class;
use crate::promotions::{TaxRates, known_rates, unit_costs};

/// The first doubt about a change, in words for its approver.
pub(super) async fn find(
    desk: &Desk,
    changed: &[Changed],
    approved: &ApprovedPrices,
    limit_ppm: u32,
) -> Result<Option<String>, Reject> {
    match below_cost(desk, changed).await? {
        None => out_of_line(desk, changed, approved, limit_ppm).await,
        Some(sku) => Ok(Some(texts::sells_below_cost(&sku))),
    }
}

/// The price of a unit at the best quantity break, before tax, in millionths of a minor unit.
fn lowest_net_micros(price: &Price, included_tax_ppm: u32) -> i128 {
    let minor = price.steps.iter().map(|step| step.each_minor).min().unwrap_or(0);
    let shelf = Shelf { item: &price.item, regular_minor: minor, break_minor: minor, included_tax_ppm };
    Reduced::regular(&shelf).net_micros()
}

/// Whether customers could buy as cheaply before, and for as long.
fn is_no_cut(before: &Price, after: &Price) -> bool {
    (before.period.until, before.taxes_inside, before.tax_ppm)
        == (after.period.until, after.taxes_inside, after.tax_ppm)
        && lowest_net_micros(before, 0) <= lowest_net_micros(after, 0)
}

/// The SKU of the first item that a new or lower price takes below its cost.
pub(super) async fn below_cost(desk: &Desk, changed: &[Changed]) -> Result<Option<String>, Reject> {
    let mut cuts = BTreeMap::<&str, Vec<Price>>::new();
    for Changed { before, after, .. } in changed {
        if let Some(after) = after
            && !before.as_ref().is_some_and(|before| is_no_cut(before, after))
        {
            cuts.entry(after.currency.code()).or_default().push(after.clone());
        }
    }
    for (currency, prices) in cuts {
        let items: BTreeSet<String> = prices.iter().map(|price| price.item.clone()).collect();
        let costs = unit_costs(desk, items, currency).await?;
        if costs.is_empty() {
            continue;
        }
        let rates = TaxRates::load(desk, &[], today(desk)).await?;
        let read = move |connection: &Connection| {
            for price in prices {
                let Some(cost) = costs.get(&price.item) else { continue };
                let tax_ppm = rates.included_ppm(&price, &tax_class(connection, &price.item)?);
                if margin_ppm(lowest_net_micros(&price, tax_ppm), *cost).is_none_or(|ppm| ppm < 0) {
                    return Ok(Some(price.item));
                }
            }
            Ok(None)
        };
        if let Some(item) = desk.readers.read(read).await? {
            return Ok(Some(desk.locale().sku(&item)));
        }
    }
    Ok(None)
}

async fn out_of_line(
    desk: &Desk,
    changed: &[Changed],
    approved: &ApprovedPrices,
    limit_ppm: u32,
) -> Result<Option<String>, Reject> {
    let (mut asked, mut rates) = (BTreeSet::new(), Vec::new());
    for one in changed {
        let Some(price) = &one.after else { continue };
        let others = approved.currencies(&price.item);
        if others.is_empty() || !approved.is_first(price) {
            continue;
        }
        for other in others {
            if !desk.config.finance.is_empty() && asked.insert((other, price.currency)) {
                rates.extend(soon(known_rates(desk, [other.code(), price.currency.code()])).await?);
            }
        }
        let doubt = match approved.measure_abroad(price, &rates, today(desk)) {
            None => texts::has_no_rate,
            Some(ppm) if ppm > i64::from(limit_ppm) => texts::is_out_of_line,
            Some(_) => continue,
        };
        return Ok(Some(doubt(&desk.locale().sku(&price.item), price.currency.code())));
    }
    Ok(None)
}

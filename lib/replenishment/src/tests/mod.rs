//! Builders that the tests share. Forecasts are exact unless a test is about their spread.

mod cases;
mod network;
mod properties;
mod risks;
mod year;

use stockmesh_forecast::Forecast;

use crate::*;

/// Monday, 4 January 2027.
const TODAY: Day = 20_822;
const SETTINGS: Settings = Settings { today: TODAY, approval_days: 0, holding_percent: 25, overstock_days: 120 };

/// A site that buys for itself every week.
fn site(id: &str, per_day: f64, on_hand: i64) -> Site {
    Site {
        id: id.to_owned(),
        warehouse: None,
        transfer_days: 2,
        review_days: 7,
        rule: Rule::Service { permille: 950 },
        minimum_units: 0,
        last_ordered: None,
        storage_units: None,
        forecast: Forecast::exact(per_day),
        resellable_share: 0.0,
        on_hand,
        committed: 0,
        lots: Vec::new(),
        incoming: Vec::new(),
    }
}

fn store(id: &str, per_day: f64, on_hand: i64) -> Site {
    Site { warehouse: Some("dc".to_owned()), ..site(id, per_day, on_hand) }
}

fn prices(pack_units: i64, breaks: &[(i64, i64)]) -> Prices {
    let breaks = breaks.iter().map(|&(from_units, pack_price_minor)| PriceBreak { from_units, pack_price_minor });
    Prices { pack_units, minimum_units: 0, breaks: breaks.collect() }
}

fn offer(supplier: &str, lead_days: u32) -> Offer {
    Offer {
        supplier: supplier.to_owned(),
        currency: "GBP".to_owned(),
        rate: Some(1.0),
        prices: prices(1, &[(1, 1000)]),
        lead_time: LeadTime::learn(lead_days, &[]),
        ..Offer::default()
    }
}

/// Costs 10.00, sells for 25.00, and takes four days to arrive.
fn item(sites: impl Into<Vec<Site>>) -> Item {
    let offers = vec![offer("acme", 4)];
    Item { id: "mug".to_owned(), cost_minor: 1000, price_minor: 2500, offers, sites: sites.into(), ..Item::default() }
}

fn purchase(units: i64, in_days: i64) -> Supply {
    Supply { reference: "PO-1".to_owned(), kind: SupplyKind::Purchase, units, due: TODAY + in_days }
}

fn proposals(item: &Item) -> Vec<Proposal> {
    plan(item, &SETTINGS).proposals
}

#[track_caller]
fn only(item: &Item) -> Proposal {
    let [proposal] = proposals(item).try_into().expect("one proposal");
    proposal
}

fn risk(item: &Item, kind: RiskKind, site: &str) -> Option<Risk> {
    plan(item, &SETTINGS).risks.into_iter().find(|risk| risk.kind == kind && risk.site == site)
}

fn accept(item: &mut Item, proposals: &[Proposal]) {
    for proposal in proposals {
        let (kind, from) = match &proposal.source {
            Source::Warehouse(from) | Source::Surplus(from) => (SupplyKind::Transfer, Some(from)),
            Source::Supplier { .. } | Source::NoSupplier => (SupplyKind::Purchase, None),
        };
        for site in &mut item.sites {
            if site.id == proposal.site {
                site.incoming.push(Supply { kind, ..purchase(proposal.units, proposal.arrives - TODAY) });
            } else if Some(&site.id) == from {
                site.committed += proposal.units;
            }
        }
    }
}

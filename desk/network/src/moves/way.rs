//! A way to ship an order, and the table that compares several. Only postage and handling are money: ratings and bids are never shown.
//!
//! Must not know: how a way was chosen.

use std::collections::BTreeSet;

use kit::web::locale::Locale;
use kit::web::service_client::{ServiceClient, ask, soon};
use kit::web::texts::names;
use kit::web::{Cell, Table};
use maud::html;
use stockmesh_proto::coordinator::v1::network_data_service_client::NetworkDataServiceClient;
use stockmesh_proto::coordinator::v1::{GetNetworkDataRequest, NetworkData, SourcingCost};

use super::texts as say;
use crate::document::{carrier_name, service_name};

/// The parcels, one for each site.
#[derive(Clone, Debug, Default)]
pub(crate) struct Way(pub Vec<SourcingCost>);

impl Way {
    /// Ids of its sites, as [`Move::to`](super::Move::to) has them.
    pub fn key(&self) -> String {
        Vec::from_iter(self.nodes()).join(",")
    }

    pub fn nodes(&self) -> BTreeSet<&str> {
        self.0.iter().map(|parcel| parcel.node.as_str()).collect()
    }

    pub fn sites(&self, locale: &Locale) -> String {
        site_names(locale, self.nodes())
    }

    pub fn sum(&self, figure: impl Fn(&SourcingCost) -> i64) -> i64 {
        self.0.iter().map(figure).fold(0, i64::saturating_add)
    }

    /// A sum of costs; `None`: a parcel has none, so it is not known.
    fn known(&self, cost: impl Fn(&SourcingCost) -> i64) -> Option<i64> {
        (!self.0.is_empty() && self.0.iter().all(|parcel| cost(parcel) > 0)).then(|| self.sum(cost))
    }

    pub fn total_minor(&self) -> Option<i64> {
        self.known(|parcel| parcel.shipment_minor.saturating_add(parcel.handling_minor))
    }

    /// The last of the parcels' days; empty: one is not known.
    fn last(&self, day: fn(&SourcingCost) -> &str) -> &str {
        if self.0.iter().any(|parcel| day(parcel).is_empty()) { "" } else { self.0.iter().map(day).max().unwrap_or("") }
    }

    pub fn leaves(&self) -> &str {
        self.last(|parcel| &parcel.ship_date)
    }

    pub fn arrives(&self) -> &str {
        self.last(|parcel| &parcel.delivery_date)
    }
}

pub(crate) fn site_names<'a>(locale: &Locale, nodes: impl IntoIterator<Item = &'a str>) -> String {
    let all: Vec<String> = nodes.into_iter().map(|node| locale.site(node)).collect();
    names(all.iter().map(String::as_str))
}

/// The network data, for the names of carriers. Without it they are made from their codes.
pub(crate) async fn network_data(client: &ServiceClient) -> NetworkData {
    let answer = soon(ask!(client, coordinator, NetworkDataServiceClient::get_network_data, GetNetworkDataRequest {}));
    answer.await.ok().and_then(|answer| answer.data).unwrap_or_default()
}

/// An amount of the network's costs, which are in the business's currency.
pub(crate) fn cost_cell(locale: &Locale, minor: Option<i64>) -> Cell {
    minor.map_or_else(|| Cell::markup(html! { (say::DASH) }), |minor| Cell::money(minor, locale.currency()))
}

/// The columns that describe the way of each row. Those that no row has a value for are left out.
pub(crate) fn table<'a, T>(locale: &'a Locale, data: &'a NetworkData, rows: &[(Way, T)]) -> Table<'a, (Way, T)> {
    let any = |has: fn(&SourcingCost) -> bool| rows.iter().flat_map(|(way, _)| &way.0).any(has);
    let mut table = Table::<(Way, T)>::new().column(say::SHIP_FROM, |(way, _)| {
        Cell::text(way.sites(locale)).note(match way.0.as_slice() {
            [one] if one.distance_km > 0 => say::km(&locale.number(one.distance_km)),
            [] | [_] => String::new(),
            several => say::parcels(several.len()),
        })
    });
    if any(|parcel| !parcel.service.is_empty()) {
        table = table.column(say::SERVICE, |(way, _)| {
            let all = |name: &dyn Fn(&SourcingCost) -> String| {
                let planned = way.0.iter().filter(|parcel| !parcel.service.is_empty());
                Vec::from_iter(planned.map(name).collect::<BTreeSet<_>>()).join(", ")
            };
            Cell::text(all(&|parcel| service_name(data, &parcel.carrier, &parcel.service)))
                .note(all(&|parcel| carrier_name(data, &parcel.carrier)))
        });
    }
    table = table.column(say::ARRIVES, |(way, _)| match way.arrives() {
        "" => Cell::text(say::NOT_KNOWN),
        day => Cell::day(day).note(say::leaves(&locale.day(way.leaves()))),
    });
    if any(|parcel| parcel.shipment_minor > 0) && any(|parcel| parcel.handling_minor > 0) {
        let part = |way: &Way, cost: fn(&SourcingCost) -> i64| Some(way.sum(cost)).filter(|minor| *minor > 0);
        table = table
            .column(say::POSTAGE, move |(way, _)| cost_cell(locale, part(way, |parcel| parcel.shipment_minor)))
            .column(say::HANDLING, move |(way, _)| cost_cell(locale, part(way, |parcel| parcel.handling_minor)));
    }
    table.column(say::COST, |(way, _)| match way.total_minor() {
        None => Cell::text(say::NOT_KNOWN),
        minor => cost_cell(locale, minor),
    })
}

//! Network data and planned shipments: when each node's part of an order leaves and arrives, and the daily load of each node.
//!
//! ```text
//!   check      finds all errors in network data before it is set
//!   reach      finds routing rules that no site can meet
//!   terms      queries for decisions: collections, zones, rates, channels, profiles
//!   routing    the rule of an order, and the tiers of its sites
//!   protection units kept for shelves and for channels
//!   schedule   closures of nodes; UpdateNodes, ApplySchedule
//!   calendar   local days and minutes, from offsets that are data
//!   commands   SetNetworkData, SetBidPrices
//!   planned    shipments of open orders with their dates, counted by day and node
//!   table      stores all of the above
//!   missed     shipments that did not leave with their collection
//!   workloads  reads of planned work against capacity
//! ```
//!
//! A group without network data has none of this: its orders are sourced, kept and answered as if this module were not there.
//! Must not know: the sourcing search (`decide`).

mod calendar;
mod check;
mod commands;
mod missed;
mod planned;
mod protection;
mod reach;
mod routing;
mod saved;
mod schedule;
mod table;
mod terms;
mod workloads;

use stockmesh_proto::common::v1::Principal;
use stockmesh_proto::coordinator::v1::{BidPrice, NetworkData};
use stockmesh_types::Reject;

pub(crate) use self::check::{has_routing, problems};
pub(crate) use self::planned::day_text;
pub(crate) use self::routing::Rule;
pub(crate) use self::saved::NetworkDataRecord;
pub(crate) use self::schedule::ROUTING_LEVEL;
pub(crate) use self::table::{NetworkState, ParcelCost, Planned};
pub(crate) use self::terms::{Channel, Departure, Limits, Profile, Service, Site, Terms, Zone};
use crate::State;
use crate::page::{Page, page};

/// The service name of pickup orders.
pub(crate) const PICKUP: &str = "pickup";

impl State {
    /// All problems of network data, each with its path, at most 1,000. Data without problems may be set.
    #[must_use]
    pub fn network_data_problems(&self, data: &NetworkData) -> Vec<Reject> {
        let problems = problems(data, self.feature_level());
        if problems.is_empty() { self.unmet_rules(data) } else { problems }
    }

    /// The caller who set the network data in force, and when; unknown before feature level 7.
    #[must_use]
    pub fn network_data_author(&self) -> Option<(Principal, i64)> {
        self.network.author.clone()
    }

    /// The network data in force and its version; 0: none was ever set.
    #[must_use]
    pub fn network_data(&self) -> (NetworkData, u64) {
        (self.network.terms().data.clone(), self.network.terms().version)
    }

    /// Version of the network data in force; 0: none was ever set.
    #[must_use]
    pub fn network_data_version(&self) -> u64 {
        self.network.terms().version
    }

    /// Bid prices in force.
    #[must_use]
    pub fn bid_prices(&self) -> u64 {
        self.network.bids().len() as u64
    }

    /// Bid prices by stock key, then node, in the order of their first appearance, from position `after` on.
    #[must_use]
    pub fn list_bid_prices(&self, after: u64, limit: usize) -> Page<BidPrice> {
        let from = usize::try_from(after).unwrap_or(usize::MAX);
        let prices = (after + 1..).zip(self.network.bids().iter().skip(from));
        page(
            limit,
            prices.map(|(next, ((key, node), price_minor))| {
                let stock_key = Some((&self.keys[*key].key).into());
                (next, Some(BidPrice { stock_key, node: self.nodes.name(*node), price_minor: *price_minor }))
            }),
        )
    }
}

//! `SetNetworkData`, `SetBidPrices`.

use std::collections::BTreeMap;
use std::sync::Arc;

use stockmesh_proto::convert::required;
use stockmesh_proto::coordinator::v1::BidPrice;
use stockmesh_proto::raft::v1::{SetBidPrices, SetNetworkData};
use stockmesh_types::{Reason, Reject};

use super::{ROUTING_LEVEL, Terms, problems};
use crate::State;
use crate::answer::Answer;
use crate::apply::{Stop, Tx};
use crate::validate::MAX_COST_MINOR;

/// Bid prices of one command.
const MAX_BID_PRICES: usize = 5_000;
/// Bid prices in force at most: some 24 bytes each.
const MAX_IN_FORCE: usize = 2_000_000;

impl Tx<'_> {
    pub(crate) fn set_network_data(&mut self, command: &SetNetworkData) -> Result<Answer, Stop> {
        let SetNetworkData { data, expected_version } = command;
        let data = required(data, "data")?;
        let present = self.state.network.terms().version;
        if *expected_version != 0 && *expected_version != present {
            let message =
                format!("the network data is at version {present}, and {expected_version} was expected: look again");
            return Err(Reject::new(Reason::PolicyChanged, message).field("expected_version").into());
        }
        if let Some(problem) = problems(data, self.state.feature_level()).into_iter().next() {
            return Err(problem.within("data").into());
        }
        let version = present + 1;
        self.state.network.set_terms(Arc::new(Terms::of(version, data.clone())));
        if self.state.feature_level() >= ROUTING_LEVEL {
            self.state.network.author = self.principal.clone().map(|principal| (principal, self.state.log_time().0));
            self.state.reschedule();
        }
        // Other sites may have goods brought now.
        self.state.supply.fetched.look_at_all();
        self.effects.until_level_4(&version.to_be_bytes());
        Ok(Answer::NetworkDataSet { version })
    }

    pub(crate) fn set_bid_prices(&mut self, command: &SetBidPrices) -> Result<Answer, Stop> {
        let SetBidPrices { prices, replace } = command;
        if prices.len() > MAX_BID_PRICES || (prices.is_empty() && !replace) {
            let message = format!("{} prices, and a call holds 1 to {MAX_BID_PRICES}", prices.len());
            return Err(Reject::new(Reason::TooManyLines, message).field("prices").into());
        }
        let mut read = BTreeMap::new();
        for (n, price) in prices.iter().enumerate() {
            let (cell, minor) =
                self.state.read_price(price).map_err(|reject| reject.within(&format!("prices[{n}]")))?;
            if read.insert(cell, minor).is_some() {
                let message = "a price for the same stock key and node stands twice";
                return Err(Reject::new(Reason::DuplicateLine, message).field(format!("prices[{n}]")).into());
            }
        }
        let before = if *replace { 0 } else { self.state.network.bids().len() };
        if before + read.len() > MAX_IN_FORCE {
            let message = format!("{before} bid prices are in force, and at most {MAX_IN_FORCE} may be");
            return Err(Reject::new(Reason::TooManyDocuments, message).field("prices").into());
        }
        if *replace {
            self.state.network.clear_bids();
        }
        for (cell, minor) in read {
            self.state.network.set_bid(cell, minor);
        }
        let count = self.state.bid_prices();
        self.effects.until_level_4(&count.to_be_bytes());
        Ok(Answer::BidPricesSet { count })
    }
}

impl State {
    /// All problems of bid prices, each price checked separately. Prices without problems may be set.
    #[must_use]
    pub fn bid_price_problems(&self, prices: &[BidPrice]) -> Vec<Reject> {
        let wrong = |(n, price)| self.read_price(price).err().map(|reject| reject.within(&format!("prices[{n}]")));
        prices.iter().enumerate().filter_map(wrong).collect()
    }

    /// The cell of a price, by stock key and node, and its minor units.
    fn read_price(&self, price: &BidPrice) -> Result<((u32, u32), i64), Reject> {
        let BidPrice { stock_key, node, price_minor } = price;
        let named = required(stock_key, "stock_key")?;
        let node = self.nodes.known(node, "node")?;
        self.items.known(&named.item, "stock_key.item")?;
        let key = self.wire_key_index(named).ok_or_else(|| {
            let message = format!("nobody ever granted or ordered {} so: there is nothing to price", named.item);
            Reject::new(Reason::UnknownCell, message).field("stock_key")
        })?;
        if !(-MAX_COST_MINOR..=MAX_COST_MINOR).contains(price_minor) {
            let message = format!("price_minor is {price_minor}, and must be -{MAX_COST_MINOR} to {MAX_COST_MINOR}");
            return Err(Reject::new(Reason::InvalidValue, message).field("price_minor"));
        }
        Ok(((key, node), *price_minor))
    }
}

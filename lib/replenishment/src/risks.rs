//! The risks in an item's projected stock, each with the action that still helps.
//!
//! A routine proposal is no risk: a stockout is reported only when time or supply is short.

use std::cmp::Reverse;

use stockmesh_forecast::Pattern;

use crate::network::Network;
use crate::outlook::{MAX_DAYS, Shortage, units_before, whole};
use crate::{Action, Note, Proposal, Risk, RiskKind, Rule, Source, SupplyKind};

/// A stockout is reported once its order can wait fewer days than this.
const WARNING_DAYS: u32 = 3;
/// Seasons are compared in periods of four weeks.
const PERIOD_DAYS: u32 = 28;
/// A season sells at least this many times the usual.
const SEASON_FACTOR: f64 = 2.0;
const MARKDOWN_PERCENT: i64 = 30;
/// Later expiry is too uncertain to report.
const EXPIRY_DAYS: u32 = 182;

pub(crate) fn find(network: &mut Network<'_>, proposals: &[Option<Proposal>]) -> Vec<Risk> {
    let shortages: Vec<Option<Shortage>> = (0..proposals.len()).map(|at| shortage(network, at)).collect();
    let balances = (0..proposals.len()).map(|at| balance(network, at)).collect();
    let mut finder = Finder { network, proposals, balances, moved: vec![0; proposals.len()] };
    let mut risks: Vec<Risk> =
        shortages.iter().enumerate().filter_map(|(at, shortage)| finder.stockout(at, (*shortage)?)).collect();
    for kind in [Finder::expiry, Finder::season, Finder::overstock] {
        risks.extend((0..proposals.len()).filter_map(|at| kind(&mut finder, at)));
    }
    risks.sort_by_key(|risk| Reverse(risk.amount_minor));
    risks
}

/// The site's shortage without its own proposal. A warehouse's includes its stores'.
fn shortage(network: &mut Network<'_>, at: usize) -> Option<Shortage> {
    let received = std::mem::take(&mut network.nodes[at].received);
    let node = &network.nodes[at];
    let own = || node.is_stocked().then(|| network.outlook(at).shortage(node.window.end)).flatten();
    let shortage = network.echelon(at).shortage(node.window.end).or_else(own);
    network.nodes[at].received = received;
    shortage
}

/// The supply above what the site will use before stock counts as overstock. Negative if it could use more.
fn balance(network: &Network<'_>, at: usize) -> i64 {
    let node = &network.nodes[at];
    let days = network.settings.overstock_days.min(MAX_DAYS).max(node.window.end);
    let left = |at| {
        let outlook = network.outlook(at);
        let supply =
            outlook.free() + units_before(&outlook.incoming, days) - units_before(&outlook.expiring, EXPIRY_DAYS);
        let node = &network.nodes[at];
        let level = if let Rule::MinMax { max, .. } = node.site.rule { max } else { node.level() };
        supply - whole(outlook.demand.mean(0..days)) - level
    };
    let stocked = node.stores.iter().filter(|store| network.nodes[**store].is_stocked());
    left(at) + stocked.map(|store| left(*store).min(0)).sum::<i64>()
}

struct Finder<'a> {
    network: &'a Network<'a>,
    proposals: &'a [Option<Proposal>],
    balances: Vec<i64>,
    /// Units that actions already take from each site, so that none is offered twice.
    moved: Vec<i64>,
}

impl Finder<'_> {
    fn risk(&self, kind: RiskKind, at: usize, day: u32, units: i64, action: Action) -> Risk {
        let (network, item) = (self.network, self.network.item);
        let cost = units.saturating_mul(item.cost_minor);
        let amount_minor = match kind {
            RiskKind::Expiry => cost,
            RiskKind::Overstock => cost.saturating_mul(network.settings.holding_percent.into()) / 100,
            RiskKind::Markdown => network.sales_minor(units).saturating_mul(MARKDOWN_PERCENT) / 100,
            _ => network.sales_minor(units),
        };
        Risk { kind, item: item.id.clone(), site: self.id(at), day: network.date(day), units, amount_minor, action }
    }

    fn id(&self, at: usize) -> String {
        self.network.nodes[at].site.id.clone()
    }

    fn movable(&self, at: usize) -> i64 {
        self.network.available(at) - self.moved[at]
    }

    /// The site other than `at` with the most `units`, and those units.
    fn best(&self, at: usize, units: impl Fn(usize) -> i64) -> Option<(usize, i64)> {
        let others = (0..self.moved.len()).filter(|other| *other != at).map(|other| (other, units(other)));
        others.filter(|(_, units)| *units > 0).max_by_key(|(_, units)| *units)
    }

    fn transfer(&mut self, from: usize, to: usize, units: i64) -> Action {
        self.moved[from] += units;
        self.balances[from] -= units;
        self.balances[to] += units;
        Action::Transfer { from: self.id(from), to: self.id(to), units }
    }

    fn stockout(&mut self, at: usize, shortage: Shortage) -> Option<Risk> {
        let (network, node) = (self.network, &self.network.nodes[at]);
        let proposal = self.proposals[at].as_ref().filter(|proposal| proposal.source != Source::NoSupplier);
        let is_cut = |proposal: &Proposal| {
            proposal.units < shortage.units
                && proposal.notes.iter().any(|note| matches!(note, Note::FairShare | Note::Limited(_)))
        };
        let full = proposal.filter(|proposal| !is_cut(proposal));
        let is_routine = shortage.day >= node.window.arrival + WARNING_DAYS;
        let action = match full {
            Some(_) if is_routine => return None,
            Some(proposal) if proposal.arrives <= network.date(shortage.day) => Action::AcceptBy(proposal.order_by),
            Some(proposal) if node.received > 0 => Action::AcceptLate(proposal.arrives),
            Some(proposal) => {
                let missed = network.echelon(at).lost(node.window.arrival).max(1);
                // Goods that travel anyway also take the place of the purchase, as far as they are surplus.
                let surplus = network.donor(at).map_or(0, |from| network.surplus(from));
                let units = surplus.clamp(missed, missed + proposal.units);
                self.rescue(at, Shortage { units, ..shortage }).unwrap_or(Action::AcceptLate(proposal.arrives))
            }
            // A later plan will still order in time.
            None if shortage.day > node.window.arrival && proposal.is_none() && self.has_source(at) => return None,
            None => {
                let rest = Shortage { units: shortage.units - node.received, ..shortage };
                self.rescue(at, rest).unwrap_or_else(|| self.last_resort(at))
            }
        };
        Some(self.risk(RiskKind::Stockout, at, shortage.day, shortage.units, action))
    }

    fn has_source(&self, at: usize) -> bool {
        let node = &self.network.nodes[at];
        let has_stock = |warehouse: usize| self.network.available(warehouse) > self.network.nodes[warehouse].level();
        node.warehouse.map_or(node.offer.is_some(), has_stock)
    }

    /// A way to get goods sooner than the plan does.
    fn rescue(&mut self, at: usize, shortage: Shortage) -> Option<Action> {
        let (network, node) = (self.network, &self.network.nodes[at]);
        let (settings, date) = (network.settings, network.date(shortage.day));
        let awaited = node
            .site
            .incoming
            .iter()
            .filter(|supply| supply.units > 0 && !(settings.today..=date).contains(&supply.due));
        let next = awaited.min_by_key(|supply| supply.due);
        let is_sooner =
            next.is_none_or(|next| !(settings.today..=network.date(node.site.transfer_days)).contains(&next.due));
        let spare = |from: usize| {
            let donor = &network.nodes[from];
            // A warehouse's shortage already counts its stores' stock.
            if donor.stores.is_empty() && donor.warehouse != Some(at) {
                self.movable(from) - 2 * donor.level()
            } else {
                network.surplus(from) - self.moved[from]
            }
        };
        if let Some((from, units)) = is_sooner.then(|| self.best(at, spare)).flatten() {
            return Some(self.transfer(from, at, units.min(shortage.units)));
        }
        if let Some(supply) = next {
            return Some(Action::BringForward(supply.reference.clone()));
        }
        let fastest = node.offer.and(network.item.offers.iter().min_by_key(|offer| offer.arrival(settings, 0)))?;
        (fastest.arrival(settings, 0) < node.window.arrival).then(|| Action::BuyFrom(fastest.supplier.clone()))
    }

    fn last_resort(&self, at: usize) -> Action {
        let nodes = &self.network.nodes;
        let warehouse = nodes[at].warehouse.filter(|_| !self.has_source(at));
        let awaited =
            warehouse.iter().flat_map(|warehouse| &nodes[*warehouse].site.incoming).filter(|supply| supply.units > 0);
        match (awaited.min_by_key(|supply| supply.due), warehouse) {
            (Some(supply), _) => Action::BringForward(supply.reference.clone()),
            _ if self.network.item.offers.is_empty() => Action::AddSupplier,
            (None, Some(warehouse)) => Action::BuyFor(self.id(warehouse)),
            (None, None) => Action::ReviewRule,
        }
    }

    fn expiry(&mut self, at: usize) -> Option<Risk> {
        let network = self.network;
        let expiring = network.outlook(at).expiring;
        let first = expiring.first().filter(|lot| lot.day < EXPIRY_DAYS)?;
        let could_sell = |to: usize| {
            let node = &network.nodes[to];
            if !node.is_stocked() || node.warehouse == Some(at) || node.site.transfer_days >= first.day {
                return 0;
            }
            let outlook = network.outlook(to);
            (outlook.lost(first.day) - outlook.lost(node.site.transfer_days)).min(self.movable(at))
        };
        let action = match self.best(at, could_sell) {
            Some((to, units)) => self.transfer(at, to, units.min(first.units)),
            None if first.day == 0 => Action::WriteOff,
            None => Action::MarkDown,
        };
        Some(self.risk(RiskKind::Expiry, at, first.day, units_before(&expiring, EXPIRY_DAYS), action))
    }

    /// A season within eight weeks that another site's excess could serve. Other seasons are simply bought for.
    fn season(&mut self, at: usize) -> Option<Risk> {
        let node = Some(&self.network.nodes[at]).filter(|node| node.is_stocked())?;
        let week = |day: u32| node.site.forecast.mean(day..day + 7);
        let start = (7..=2 * PERIOD_DAYS).step_by(7).find(|day| week(*day) > (week(0) * SEASON_FACTOR).max(1.0))?;
        let short = self.network.outlook(at).shortage(start + PERIOD_DAYS)?.units;
        let excess = |from| if node.warehouse == Some(from) { 0 } else { self.balances[from].min(self.movable(from)) };
        let (from, units) = self.best(at, excess)?;
        let action = self.transfer(from, at, units.min(short));
        Some(self.risk(RiskKind::Season, at, start, short, action))
    }

    fn overstock(&mut self, at: usize) -> Option<Risk> {
        let (network, node) = (self.network, &self.network.nodes[at]);
        // A new item has not had the time to sell.
        if node.throughput().basis.pattern == Pattern::New {
            return None;
        }
        // Less than one pack too many could not have been avoided.
        let smallest = node.offer.map_or(network.item.transfer_pack_units, |offer| offer.prices.round_up(1));
        let units = Some(self.balances[at]).filter(|units| *units >= smallest.max(1))?;
        let days = network.settings.overstock_days.min(MAX_DAYS);
        let period = |day| node.throughput().mean(day..day + PERIOD_DAYS);
        // An item that hardly sells now has no season to end.
        let kind =
            if period(0) > (period(days) * SEASON_FACTOR).max(1.0) { RiskKind::Markdown } else { RiskKind::Overstock };
        let purchases =
            node.site.incoming.iter().filter(|supply| supply.kind == SupplyKind::Purchase && supply.units > 0);
        let could_use = |to: usize| {
            let other = &network.nodes[to];
            // Supplying a store whose warehouse has too much only moves the overstock there.
            let balance = other.warehouse.map_or(i64::MIN, |warehouse| self.balances[warehouse]).max(self.balances[to]);
            if other.is_stocked() { (-balance).min(self.movable(at)) } else { 0 }
        };
        let action = match (purchases.max_by_key(|supply| supply.due), self.best(at, could_use)) {
            (Some(order), _) => Action::Postpone(order.reference.clone()),
            (None, Some((to, wanted))) => self.transfer(at, to, units.min(wanted)),
            (None, None) => Action::MarkDown,
        };
        Some(self.risk(kind, at, days, units, action))
    }
}

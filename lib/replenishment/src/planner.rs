//! Plans one item: refills, then transfers of surplus, then purchases.

use crate::buying::Quantity;
use crate::fair_share::{Claim, share};
use crate::network::{Need, Network};
use crate::outlook::{Outlook, whole};
use crate::{
    Day, Item, Limit, Note, Offer, Plan, Prices, Proposal, Settings, Source, SupplyKind, Term, next_weekday, risks,
};

/// A supplier's minimum order may add this many days of demand to a line.
const TOP_UP_DAYS: u32 = 28;

/// The item's proposals and risks.
pub fn plan(item: &Item, settings: &Settings) -> Plan {
    plan_without_senders(item, settings, &[])
}

/// Like [`plan`], but no goods leave the sites with these ids, such as a marketplace's warehouses.
pub fn plan_without_senders(item: &Item, settings: &Settings, sites: &[&str]) -> Plan {
    let mut network = Network::new(item, settings);
    network.nodes.iter_mut().for_each(|node| node.may_send = !sites.contains(&node.site.id.as_str()));
    let buyers: Vec<usize> = (0..item.sites.len()).filter(|at| network.nodes[*at].warehouse.is_none()).collect();
    let transfer_pack = Prices { pack_units: item.transfer_pack_units.max(1), ..Prices::default() };
    let mut planner = Planner { network, transfer_pack, proposals: vec![None; item.sites.len()] };
    // Purchases come last, because each transfer changes what its two sites need.
    for step in [Planner::refill_stores, Planner::move_surplus, Planner::buy] {
        for at in &buyers {
            step(&mut planner, *at);
        }
    }
    let risks = risks::find(&mut planner.network, &planner.proposals);
    Plan { proposals: planner.proposals.into_iter().flatten().collect(), risks }
}

/// The site's free stock at the end of each day, if nothing more is ordered. A warehouse's includes the stores that
/// draw on it. Empty for an unknown site.
pub fn project(item: &Item, site: &str, settings: &Settings, days: usize) -> Vec<i64> {
    let Some(at) = item.sites.iter().position(|other| other.id == site) else { return Vec::new() };
    let network = Network::new(item, settings);
    let outlook = if network.nodes[at].stores.is_empty() { network.outlook(at) } else { network.echelon(at) };
    outlook.days(days as u32).map(|day| whole(day.closing)).collect()
}

struct Planner<'a> {
    network: Network<'a>,
    transfer_pack: Prices,
    /// By site.
    proposals: Vec<Option<Proposal>>,
}

/// A site's order, before it has a source.
struct Request<'a> {
    at: usize,
    arrival: u32,
    need: Need<'a>,
    quantity: Quantity,
}

impl<'a> Planner<'a> {
    fn request(&self, at: usize, arrival: u32, prices: &Prices) -> Option<Request<'a>> {
        let need = self.network.need(at, arrival)?;
        let quantity = need.bounds.quantity(prices);
        // Nobody is asked to break a limit while goods are on their way.
        let is_full = matches!(quantity.note, Some(Note::Exceeds(_))) && need.arithmetic.units(Term::Incoming) != 0;
        let (node, request) = (&self.network.nodes[at], Request { at, arrival, need, quantity });
        let next_review = node.site.last_ordered.map(|day| day + i64::from(node.review_days()));
        let waits = next_review > Some(self.network.settings.today) && self.slack_days(&request, node.offer) > 0;
        (!is_full && !waits).then_some(request)
    }

    fn refill_stores(&mut self, warehouse: usize) {
        let nodes = &self.network.nodes;
        let request = |at: &usize| self.request(*at, nodes[*at].window.arrival, &self.transfer_pack);
        let mut requests: Vec<Request<'a>> = nodes[warehouse].stores.iter().filter_map(request).collect();
        if requests.is_empty() {
            return;
        }
        let source = Source::Warehouse(nodes[warehouse].site.id.clone());
        let wanted: i64 = requests.iter().map(|request| request.quantity.units).sum();
        let mut short =
            wanted + self.transfer_pack.round_up(nodes[warehouse].level()) - self.network.available(warehouse);
        requests.retain(|request| {
            let is_met = short > 0 && self.take_surplus(request);
            short -= if is_met { request.quantity.units } else { 0 };
            !is_met
        });
        if short > 0 {
            self.ration(warehouse, &mut requests);
        }
        for request in requests.iter().filter(|request| request.quantity.units > 0) {
            self.transfer(warehouse, source.clone(), request);
        }
    }

    /// Lowers the requests to fair shares. The warehouse's own customers get a share too.
    fn ration(&self, warehouse: usize, requests: &mut [Request<'a>]) {
        let (nodes, pack) = (&self.network.nodes, self.transfer_pack.pack());
        let claim = |request: &Request<'a>| Claim {
            packs: request.quantity.units / pack,
            position: request.need.outlook.position(request.need.arithmetic.days),
            level: nodes[request.at].level(),
        };
        let level = nodes[warehouse].level();
        let own = Claim { packs: self.transfer_pack.round_up(level) / pack, position: 0, level };
        let claims: Vec<Claim> = requests.iter().map(claim).chain([own]).collect();
        for (request, packs) in requests.iter_mut().zip(share(&claims, self.network.available(warehouse) / pack, pack))
        {
            if packs * pack < request.quantity.units {
                request.quantity = Quantity { units: packs * pack, note: Some(Note::FairShare) };
            }
        }
    }

    /// Replaces a purchase by a transfer that loses no more sales, and leaves nothing to buy.
    fn move_surplus(&mut self, at: usize) {
        let node = &self.network.nodes[at];
        let (by_transfer, by_purchase) = (node.site.transfer_days, node.window.arrival);
        let Some(donor) = self.network.donor(at) else { return };
        let Some(purchase) = self.request(at, by_purchase, &self.transfer_pack) else { return };
        if purchase.need.outlook.lost(by_transfer) > purchase.need.outlook.lost(by_purchase) {
            return;
        }
        // Earlier goods also serve the sales that a purchase would miss.
        let earlier = self.request(at, by_transfer.min(by_purchase), &self.transfer_pack);
        let larger = earlier.filter(|earlier| earlier.quantity.units >= purchase.quantity.units);
        let mut request = Request { arrival: by_transfer, ..larger.unwrap_or(purchase) };
        let limit = self.network.limit(at, &request.need.outlook, by_transfer).map_or(i64::MAX, Limit::units);
        let (pack, most) = (self.transfer_pack.pack(), self.network.surplus(donor).min(limit));
        let mut is_enough = |units: i64| {
            self.network.nodes[at].received = units;
            let is_enough = self.network.need(at, by_purchase).is_none();
            self.network.nodes[at].received = 0;
            is_enough
        };
        // Goods that come earlier partly sell before the purchase would arrive, so its need may take more of them.
        let (mut low, mut high) = (request.quantity.units / pack, most / pack);
        if low > high || !is_enough(high * pack) {
            return;
        }
        while low < high {
            let middle = low.midpoint(high);
            if is_enough(middle * pack) { high = middle } else { low = middle + 1 }
        }
        request.need.arithmetic.add(Term::Safety, high * pack - request.quantity.units);
        request.quantity.units = high * pack;
        self.take_surplus(&request);
    }

    /// Meets the whole request from one site's surplus, unless today's order has been placed.
    fn take_surplus(&mut self, request: &Request<'a>) -> bool {
        let (network, node) = (&self.network, &self.network.nodes[request.at]);
        let has_ordered = node.site.incoming.iter().any(|supply| supply.due == network.date(node.window.arrival));
        let donor = network.donor(request.at).filter(|from| network.surplus(*from) >= request.quantity.units);
        let Some(from) = donor.filter(|_| !has_ordered) else { return false };
        self.transfer(from, Source::Surplus(network.nodes[from].site.id.clone()), request);
        true
    }

    fn transfer(&mut self, from: usize, source: Source, request: &Request<'a>) {
        self.proposals[request.at] = Some(self.proposal(request, source, self.transfer_pack.clone(), None));
        self.network.nodes[from].sent += request.quantity.units;
        self.network.nodes[request.at].received = request.quantity.units;
    }

    fn buy(&mut self, at: usize) {
        if self.proposals[at].is_some() {
            return;
        }
        let (network, node) = (&self.network, &self.network.nodes[at]);
        let prices = node.offer.map(Offer::orderable).unwrap_or_default();
        let Some(request) = self.request(at, node.window.arrival, &prices) else { return };
        let source = node.offer.map_or(Source::NoSupplier, |offer| Source::Supplier {
            id: offer.supplier.clone(),
            currency: offer.currency.clone(),
            rate: offer.rate,
        });
        let mut proposal = self.proposal(&request, source, prices, node.offer);
        let (Need { outlook, bounds, .. }, end) = (&request.need, node.window.end);
        let most = bounds.fill.unwrap_or(bounds.least + whole(outlook.demand.mean(end..end + TOP_UP_DAYS)));
        proposal.max_units = proposal.prices.round_down(most.min(bounds.most())).max(proposal.units);
        proposal.set_units(proposal.units);
        proposal.notes.extend(self.price_note(node.offer));
        if let Some(from) = network.donor(at) {
            let spare = self.transfer_pack.round_down(network.surplus(from));
            proposal.notes.extend((spare > 0).then(|| Note::Surplus(network.nodes[from].site.id.clone(), spare)));
        }
        self.proposals[at] = Some(proposal);
    }

    fn price_note(&self, chosen: Option<&Offer>) -> Option<Note> {
        let Some(chosen) = chosen else { return Some(Note::NoSupplier) };
        if chosen.prices.breaks.is_empty() {
            return Some(Note::NoPrice);
        }
        let mut rivals = self.network.item.offers.iter().filter(|offer| offer.is_preferred == chosen.is_preferred);
        rivals.find(|offer| offer.rate.is_none()).map(|offer| Note::NoRate(offer.currency.clone()))
    }

    fn proposal(&self, request: &Request<'a>, source: Source, prices: Prices, offer: Option<&Offer>) -> Proposal {
        let (network, units) = (&self.network, request.quantity.units);
        let Need { outlook, arithmetic, .. } = &request.need;
        let shortage = outlook.shortage(arithmetic.days);
        let saved = shortage.map_or(0, |shortage| shortage.units - outlook.lost(request.arrival));
        Proposal {
            item: network.item.id.clone(),
            site: network.nodes[request.at].site.id.clone(),
            source,
            units,
            max_units: units,
            prices,
            value_minor: units.saturating_mul(network.item.cost_minor),
            arrives: network.date(request.arrival),
            order_by: self.order_by(request, offer),
            runs_out: shortage.map(|shortage| network.date(shortage.day)),
            at_risk_minor: network.sales_minor(saved.min(units)),
            arithmetic: arithmetic.clone(),
            notes: request.quantity.note.clone().into_iter().chain(self.supply_notes(request)).collect(),
        }
    }

    /// The last day to order: today, or a weekday on which the supplier works.
    fn order_by(&self, request: &Request<'a>, offer: Option<&Offer>) -> Day {
        let (today, last) = (self.network.settings.today, self.network.date(self.slack_days(request, offer)));
        let is_open = |day: &Day| offer.is_none_or(|offer| next_weekday(offer.calendar.weekdays, *day) == *day);
        (today..=last).rfind(is_open).unwrap_or(today)
    }

    /// How long the order can wait, and still arrive before safety stock is used.
    fn slack_days(&self, request: &Request<'a>, offer: Option<&Offer>) -> u32 {
        let Need { outlook, arithmetic, bounds } = &request.need;
        if bounds.fill.is_some() {
            return 0;
        }
        let floor = arithmetic.units(Term::Safety).max(0) + arithmetic.units(Term::Minimum) + outlook.store_shelves;
        let needed = first_day_below(outlook, floor, request.arrival, arithmetic.days);
        let arrival = |days| offer.map_or(request.arrival + days, |offer| offer.arrival(self.network.settings, days));
        (1..self.network.nodes[request.at].review_days())
            .take_while(|days| arrival(*days) <= needed)
            .last()
            .unwrap_or(0)
    }

    fn supply_notes(&self, request: &Request<'a>) -> impl Iterator<Item = Note> {
        let (network, arithmetic) = (&self.network, &request.need.arithmetic);
        let open = || network.nodes[request.at].site.incoming.iter().filter(|supply| supply.units > 0);
        let too_late =
            network.date(if arithmetic.units(Term::TooLate) > 0 { request.arrival + 1 } else { arithmetic.days });
        let late = open().filter(|supply| supply.kind == SupplyKind::Purchase && supply.due >= too_late);
        let forward = late.min_by_key(|supply| supply.due).map(|supply| Note::BringForward(supply.reference.clone()));
        let overdue = open().find(|supply| supply.due < network.settings.today);
        forward.into_iter().chain(overdue.map(|supply| Note::Overdue(supply.reference.clone())))
    }
}

/// The first day in `from..end` that ends below `floor` or loses sales, or else `end`.
fn first_day_below(outlook: &Outlook<'_>, floor: i64, from: u32, end: u32) -> u32 {
    let days = outlook.days(end).skip(from as usize);
    from + days.take_while(|day| whole(day.closing) >= floor && day.lost < 1e-3).count() as u32
}

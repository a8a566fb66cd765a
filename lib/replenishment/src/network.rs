//! An item's sites while they are planned: who supplies whom, and each site's need and surplus.
//!
//! A warehouse is planned together with its stores (as an echelon). Its demand is their customers' demand, never its
//! transfers to them, so each sale counts once.

use std::borrow::Cow;
use std::cell::OnceCell;

use stockmesh_forecast::{Arrival, Forecast, Pattern, Target};

use crate::buying::{Bounds, choose};
use crate::need::{Window, by_forecast, by_min_max};
use crate::outlook::{MAX_DAYS, Outlook, days_until, expiring, units_before, whole};
use crate::{Arithmetic, Item, Limit, Offer, Rule, Settings, Site};

/// The service level where a rule gives none.
const DEFAULT_SERVICE: f64 = 0.95;
/// The lead time of an item without a supplier.
const DEFAULT_LEAD_DAYS: u32 = 14;
/// A site keeps at least these days of demand, so that goods don't travel back and forth.
const KEEP_DAYS: u32 = 56;

/// A site, with the transfers proposed so far.
pub(crate) struct Node<'a> {
    pub site: &'a Site,
    pub warehouse: Option<usize>,
    pub stores: Vec<usize>,
    pub offer: Option<&'a Offer>,
    pub window: Window,
    pub sent: i64,
    pub received: i64,
    pub may_send: bool,
    /// Net of resellable returns.
    demand: Cow<'a, Forecast>,
    /// A warehouse's demand with that of all its stores.
    group_demand: Option<Forecast>,
    level: OnceCell<i64>,
    keep: OnceCell<i64>,
}

impl<'a> Node<'a> {
    fn new(site: &'a Site, item: &Item) -> Self {
        let mut demand = Cow::Borrowed(&site.forecast);
        if site.resellable_share > 0.0 {
            demand.to_mut().scale(0..MAX_DAYS, 1.0 - site.resellable_share.min(1.0));
        }
        let supplies = |other: &Site| other.warehouse.is_none() && Some(&other.id) == site.warehouse.as_ref();
        let warehouse = item.sites.iter().position(supplies);
        let arrival = if warehouse.is_some() { site.transfer_days.min(MAX_DAYS) } else { DEFAULT_LEAD_DAYS };
        Self {
            site,
            warehouse,
            stores: Vec::new(),
            offer: None,
            window: Window { arrival, end: arrival + site.review_days.clamp(1, MAX_DAYS), spread_days: 0.0 },
            sent: 0,
            received: 0,
            may_send: true,
            demand,
            group_demand: None,
            level: OnceCell::new(),
            keep: OnceCell::new(),
        }
    }

    pub fn review_days(&self) -> u32 {
        self.site.review_days.clamp(1, MAX_DAYS)
    }

    /// All demand that draws on this site's stock.
    pub fn throughput(&self) -> &Forecast {
        self.group_demand.as_ref().unwrap_or(&self.demand)
    }

    pub fn is_stocked(&self) -> bool {
        self.site.rule != Rule::NotStocked
    }

    /// The stock that the site aims at for its own customers.
    pub fn level(&self) -> i64 {
        let days = if self.stores.is_empty() { self.window.end } else { self.review_days() };
        *self.level.get_or_init(|| match self.site.rule {
            Rule::NotStocked => 0,
            Rule::MinMax { min, max } if self.stores.is_empty() => max.max(min),
            _ => self
                .demand
                .demand(0..days)
                .quantile(self.service())
                .max(whole(self.demand.mean(0..days)) + self.minimum()),
        })
    }

    fn minimum(&self) -> i64 {
        if self.is_stocked() { self.site.minimum_units } else { 0 }
    }

    fn service(&self) -> f64 {
        match self.site.rule {
            Rule::Service { permille } => f64::from(permille.clamp(1, 999)) / 1000.0,
            Rule::Costs | Rule::MinMax { .. } | Rule::NotStocked => DEFAULT_SERVICE,
        }
    }

    /// A store's target stock on `day`, halfway between two refills.
    fn shelf(&self, day: u32) -> i64 {
        if matches!(self.site.rule, Rule::MinMax { .. } | Rule::NotStocked) {
            return self.level();
        }
        let safety = self.level() as f64 - self.demand.mean(0..self.window.end);
        whole(safety + self.demand.mean(day..day + self.window.arrival + self.review_days() / 2)).max(0)
    }
}

/// A site's need, and the outlook that it follows from.
pub(crate) struct Need<'a> {
    pub outlook: Outlook<'a>,
    pub arithmetic: Arithmetic,
    pub bounds: Bounds,
}

pub(crate) struct Network<'a> {
    pub item: &'a Item,
    pub settings: &'a Settings,
    pub nodes: Vec<Node<'a>>,
}

impl<'a> Network<'a> {
    pub fn new(item: &'a Item, settings: &'a Settings) -> Self {
        let mut nodes: Vec<Node<'a>> = item.sites.iter().map(|site| Node::new(site, item)).collect();
        for at in 0..nodes.len() {
            if nodes[at].warehouse.is_some() {
                continue;
            }
            let stores: Vec<usize> = (0..nodes.len()).filter(|store| nodes[*store].warehouse == Some(at)).collect();
            let stocked = stores.iter().filter(|store| nodes[**store].is_stocked()).chain([&at]);
            let group_demand = (!stores.is_empty()).then(|| Forecast::sum(stocked.map(|site| &*nodes[*site].demand)));
            let node = &mut nodes[at];
            (node.stores, node.group_demand) = (stores, group_demand);
            let daily = node.throughput().mean(0..KEEP_DAYS) / f64::from(KEEP_DAYS);
            node.offer = choose(&item.offers, daily, node.review_days(), settings);
            node.window = node.offer.map_or(node.window, |offer| offer.window(settings, node.review_days()));
        }
        Self { item, settings, nodes }
    }

    /// The site by itself.
    pub fn outlook(&self, at: usize) -> Outlook<'a> {
        let (node, today) = (&self.nodes[at], self.settings.today);
        let site = node.site;
        // Overdue goods are expected to take as long again, but never so long that a new order would replace them.
        let day = |due| days_until(today, due).max(days_until(due, today).min(node.window.arrival));
        let incoming = site.incoming.iter().map(|supply| Arrival { day: day(supply.due), units: supply.units });
        let proposed = Arrival { day: site.transfer_days, units: node.received };
        let committed = site.committed + node.sent;
        Outlook {
            demand: node.demand.clone(),
            returns: site.forecast.mean(0..node.window.end) * site.resellable_share,
            on_hand: site.on_hand,
            committed,
            in_stores: 0,
            store_shelves: 0,
            incoming: incoming.chain([proposed]).filter(|arrival| arrival.units > 0).collect(),
            expiring: expiring(&site.lots, committed, node.throughput(), today),
        }
    }

    /// The site with those of its stores that will draw on it. One store's excess does not serve the others.
    pub fn echelon(&self, at: usize) -> Outlook<'a> {
        let (node, mut outlook) = (&self.nodes[at], self.outlook(at));
        let end = node.window.end;
        if !node.is_stocked() {
            (outlook.demand, outlook.returns) = (Cow::Owned(Forecast::exact(0.0)), 0.0);
        }
        let mut demands = Vec::new();
        for &index in &node.stores {
            let store = &self.nodes[index];
            let (position, shelf) = (self.outlook(index).position(end + store.window.end), store.shelf(end));
            outlook.committed += (-position).max(0);
            let reorder_point = if let Rule::MinMax { min, .. } = store.site.rule { min } else { shelf };
            if store.is_stocked() && (position as f64) < store.demand.mean(0..end) + reorder_point as f64 {
                outlook.in_stores += position.max(0);
                outlook.store_shelves += shelf;
                outlook.returns += store.site.forecast.mean(0..end) * store.site.resellable_share;
                demands.push(&*store.demand);
            }
        }
        if !demands.is_empty() {
            outlook.demand = Cow::Owned(Forecast::sum(demands.into_iter().chain([&*outlook.demand])));
        }
        outlook
    }

    /// The need of an order that arrives on day `arrival`.
    pub fn need(&self, at: usize, arrival: u32) -> Option<Need<'a>> {
        let node = &self.nodes[at];
        let window = Window { arrival, ..node.window };
        let (outlook, arithmetic, least, fill);
        if let Rule::MinMax { min, max } = node.site.rule {
            outlook = self.outlook(at);
            arithmetic = by_min_max(&outlook, window, min, max)?;
            (least, fill) = (min - outlook.position(window.end), Some(arithmetic.need()));
        } else {
            outlook = self.echelon(at);
            arithmetic = by_forecast(&outlook, window, self.target(node), node.minimum())?;
            (least, fill) = (arithmetic.need(), None);
        }
        let bounds = Bounds { least, fill, limit: self.limit(at, &outlook, arrival) };
        Some(Need { outlook, arithmetic, bounds })
    }

    fn target(&self, node: &Node<'_>) -> Target {
        let Item { cost_minor, price_minor, .. } = *self.item;
        let holding_per_week = cost_minor as f64 * f64::from(self.settings.holding_percent) / 100.0 / 52.0;
        if node.site.rule == Rule::Costs && price_minor > cost_minor && holding_per_week > 0.0 {
            Target::Costs { lost_sale: (price_minor - cost_minor) as f64, holding_per_week }
        } else {
            Target::ServiceLevel(node.service())
        }
    }

    pub fn limit(&self, at: usize, outlook: &Outlook<'_>, arrival: u32) -> Option<Limit> {
        let node = &self.nodes[at];
        let stock = outlook.opening(arrival);
        let room = |capacity: f64, stock: f64| ((capacity - stock + 1e-3).floor() as i64).max(0);
        let storage = node.site.storage_units.map(|units| {
            let here = stock.min(self.outlook(at).opening(arrival));
            Limit::Storage(room(units as f64, here))
        });
        let fresh = self.item.shelf_life_days.filter(|days| *days < MAX_DAYS).map(|days| {
            let end = arrival + days;
            let expiring = units_before(&outlook.expiring, end) - units_before(&outlook.expiring, arrival + 1);
            Limit::ShelfLife(room(node.throughput().mean(arrival..end), stock - expiring as f64))
        });
        storage.into_iter().chain(fresh).min_by_key(|limit| limit.units())
    }

    /// Units that could leave today.
    pub fn available(&self, at: usize) -> i64 {
        let Node { site, sent, may_send: true, .. } = &self.nodes[at] else { return 0 };
        let expired: i64 = site.lots.iter().filter(|lot| lot.last_day < self.settings.today).map(|lot| lot.units).sum();
        (site.on_hand - site.committed - sent - expired).max(0)
    }

    /// Units that neither the site nor its stores will need for a long time.
    pub fn surplus(&self, at: usize) -> i64 {
        let node = &self.nodes[at];
        let keep = node.keep.get_or_init(|| {
            let upstream = node.warehouse.map_or(0, |warehouse| self.nodes[warehouse].window.end);
            let days = KEEP_DAYS.max(2 * (node.window.end + upstream));
            // Short-dated goods would only expire elsewhere. They are reported as a risk.
            let is_short_dated = node.site.lots.iter().any(|lot| days_until(self.settings.today, lot.last_day) < days);
            let sells = node.is_stocked() || !node.stores.is_empty();
            let is_new = node.throughput().basis.pattern == Pattern::New;
            if is_short_dated || (sells && (is_new || node.throughput().mean(0..days) > node.site.on_hand as f64)) {
                return i64::MAX;
            }
            let stores = node.stores.iter().map(|store| &self.nodes[*store]);
            let shelves: i64 = stores.map(|store| store.level() + store.site.committed).sum();
            let maximum = if let Rule::MinMax { min, max } = node.site.rule { max.max(min) } else { node.minimum() };
            shelves + maximum + if sells { node.throughput().demand(0..days).quantile(0.999) } else { 0 }
        });
        (self.available(at) - keep).max(0)
    }

    /// The other site with the largest surplus.
    pub fn donor(&self, to: usize) -> Option<usize> {
        (0..self.nodes.len())
            .filter(|from| *from != to && self.surplus(*from) > 0)
            .max_by_key(|from| self.surplus(*from))
    }

    pub fn date(&self, days: u32) -> i64 {
        self.settings.today + i64::from(days)
    }

    /// The sales value of units, or their cost if that is more.
    pub fn sales_minor(&self, units: i64) -> i64 {
        units.saturating_mul(self.item.price_minor.max(self.item.cost_minor))
    }
}

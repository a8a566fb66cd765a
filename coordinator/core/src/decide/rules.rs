//! Applies the network data (sites, carriers, sourcing rules) to one order: which nodes may ship the order, when it would leave each node and arrive,
//! and at what price.
//!
//! A group without network data has no rules: [`Rules::of`] gives none, and orders are sourced by the rates of their nodes.
//! Must not know: stock, the search.

use std::cell::{Cell, OnceCell};
use std::sync::Arc;

use stockmesh_proto::common::v1::{DeliveryTerms, ItemAttributes, NodeKind, Order, Place};
use stockmesh_proto::coordinator::v1::{
    Fence, HandlingCosts, RoutingRule, SourcingCost, SourcingProfile, SplitFallback,
};
use stockmesh_types::{BusinessDate, Quantity, Reason, Reject, country_code};

use super::Overlay;
use super::candidates::Wanted;
use super::sourcing::{Cost, MICRO, Rate, Shipper, Tariff};
use crate::State;
use crate::network_data::{Channel, Departure, PICKUP, Profile, Rule, Service, Site, Terms, Zone, day_text};

/// Cost of a late day if no profile states it, minor units: enough to justify a faster service, but not any price.
const LATE_DAY_MINOR: i64 = 1_000;

/// Network data as it applies to one order.
pub(crate) struct Rules<'a> {
    terms: &'a Terms,
    profile: Option<&'a Profile>,
    channel: Option<&'a Channel>,
    /// The routing rule that the order follows, with its place in the list.
    rule: Option<(usize, &'a Rule)>,
    order: &'a Order,
    to: &'a Place,
    /// The destination is too vague to rule a node out by distance.
    is_vague: bool,
    /// Service that the customer chose; empty: any.
    service: &'a str,
    /// Local day of the destination.
    deliver_by: Option<i64>,
    /// Local day of the site.
    ship_by: Option<i64>,
    /// The order's pickup node.
    pickup: Option<u32>,
    hazardous: bool,
    now_ms: i64,
    /// A temporary obstacle, which time alone may remove, kept units from the order.
    passing: Cell<bool>,
}

/// One shipping option for a node's part of the order.
#[derive(Clone, Debug)]
struct Ride {
    /// Index among the services of the network data; `None`: a pickup.
    service: Option<usize>,
    leaves: Departure,
    delivery_day: i64,
    late_days: u32,
    /// The site had no room in an earlier collection.
    is_deferred: bool,
    /// Rating for the ride's dates.
    rating: Cost,
}

/// How a node ships its part of the order.
#[derive(Clone, Debug, Default)]
pub(crate) struct Route {
    /// Empty: the network data does not say how the node works, and its own rates hold.
    rides: Vec<Ride>,
    /// Added for every ride.
    rating: Cost,
    handling: Option<HandlingCosts>,
}

/// The standing of a node for an order, apart from its costs.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Rank {
    pub tier: u32,
    /// Lower arrives sooner: days late, or without a latest date the day of delivery.
    pub arrival: i64,
    /// The site is full, so that the parcel would wait for a later collection.
    pub is_full: bool,
    /// Other sites have rates, and this one has none: it only looks free.
    pub is_unpriced: bool,
}

/// A candidate node in the current state.
struct Spot<'s> {
    state: &'s State,
    overlay: &'s Overlay,
    node: u32,
    site: &'s Site,
}

fn minor(amount: i64) -> Cost {
    Cost::from(amount) * MICRO
}

/// Attributes of an order's items.
fn attributes<'s>(state: &'s State, order: &Order) -> impl Iterator<Item = &'s ItemAttributes> {
    let items = order.lines.iter().filter_map(|line| state.items.find(&line.stock_key.as_ref()?.item));
    items.filter_map(|item| state.supply.items.attributes(item))
}

/// The first routing rule that fits an order, with its place in the list.
pub(super) fn rule_of<'s>(state: &'s State, order: &Order, now_ms: i64) -> Option<(usize, &'s Rule)> {
    let terms = state.network.terms();
    if terms.rules.is_empty() {
        return None;
    }
    let day = terms.day(if order.placed_time_ms > 0 { order.placed_time_ms } else { now_ms });
    let has_category = |category: &str| {
        attributes(state, order)
            .any(|of| of.category == category || of.category.split(" > ").any(|one| one == category))
    };
    terms.rules.iter().enumerate().find(|(_, rule)| rule.fits(order, day, has_category))
}

/// The input of the rules, from all lines of an order.
pub(super) struct Goods {
    hazardous: bool,
    /// Place of the routing rule that fits.
    rule: Option<usize>,
}

impl<'a> Rules<'a> {
    /// The rules of an order that is decided at `now_ms`; `None`: nothing but the rates of nodes counts.
    ///
    /// # Errors
    /// [`Reason::UnknownService`], [`Reason::UnknownNode`] and [`Reason::NoPickup`] of its delivery.
    pub fn of(state: &'a State, order: &'a Order, now_ms: i64) -> Result<Option<Self>, Reject> {
        Self::of_line(state, order, &OnceCell::new(), now_ms)
    }

    /// Like [`Self::of`], for an order that is sourced line by line. With the same `goods`, its lines are read once.
    pub(super) fn of_line(
        state: &'a State,
        order: &'a Order,
        goods: &OnceCell<Goods>,
        now_ms: i64,
    ) -> Result<Option<Self>, Reject> {
        let terms = &**state.network.terms();
        let by_costs_alone = !state.nodes.has_unpriced() && !state.network.schedule.has_closures();
        if terms.is_empty() && order.delivery.is_none() && by_costs_alone {
            return Ok(None);
        }
        static NOWHERE: Place =
            Place { country_code: String::new(), postal_code: String::new(), latitude_e7: 0, longitude_e7: 0 };
        let delivery = order.delivery.as_ref();
        let text = |of: fn(&DeliveryTerms) -> &String| delivery.map_or("", |delivery| of(delivery).as_str());
        let service = text(|delivery| &delivery.service);
        if !service.is_empty() && !terms.has_service(service) {
            let message = format!("no carrier has a service {service:?}: see the network data");
            return Err(Reject::new(Reason::UnknownService, message).field("order.delivery.service"));
        }
        let field = "order.delivery.pickup_node";
        let pickup = match text(|delivery| &delivery.pickup_node) {
            "" => None,
            node => Some(state.nodes.known(node, field)?),
        };
        if let Some(node) = pickup {
            let record = &state.nodes[node];
            let site = terms.site(record.id.as_str(), record.fixed.kind);
            let is_closed = site.is_some_and(|site| site.pickup_cut_off_minute == 0);
            if is_closed || record.fixed.kind == NodeKind::MarketplaceWarehouse {
                let message = format!("nothing can be fetched at {}", record.id);
                return Err(Reject::new(Reason::NoPickup, message).field(field));
            }
        }
        let channel = terms.channel(&order.channel);
        let &Goods { hazardous, rule } = goods.get_or_init(|| Goods {
            hazardous: attributes(state, order).any(|attributes| attributes.hazardous),
            rule: if pickup.is_some() { None } else { rule_of(state, order, now_ms).map(|(n, _)| n) },
        });
        Ok(Some(Self {
            terms,
            profile: terms.profile_of(channel),
            channel,
            rule: rule.map(|n| (n, &terms.rules[n])),
            order,
            to: order.ship_to.as_ref().unwrap_or(&NOWHERE),
            is_vague: order.ship_to.as_ref().is_some_and(|place| state.is_vague(place)),
            service,
            deliver_by: BusinessDate::parse(text(|delivery| &delivery.deliver_by)).ok().map(BusinessDate::days),
            ship_by: BusinessDate::parse(text(|delivery| &delivery.ship_by)).ok().map(BusinessDate::days),
            pickup,
            hazardous,
            now_ms,
            passing: Cell::new(false),
        }))
    }

    /// The rules for nodes that people chose: only sites and carriers count.
    pub fn by_choice(self) -> Self {
        Self { profile: None, channel: None, rule: None, ..self }
    }

    fn rating(&self, of: fn(&SourcingProfile) -> i64) -> Cost {
        self.profile.map_or(0, |profile| minor(of(&profile.data)))
    }

    /// The rules for a part of an order: they follow the routing rule of the whole, which is given by its place in the list.
    pub fn following(self, rule: Option<usize>) -> Self {
        let rule = rule.filter(|_| self.pickup.is_none()).and_then(|n| Some((n, self.terms.rules.get(n)?)));
        Self { rule, ..self }
    }

    pub fn rule(&self) -> Option<&'a RoutingRule> {
        self.rule.map(|(_, rule)| &rule.data)
    }

    /// Units of each stock key that the order leaves at a node: for the shelf, or as the channel's safety stock.
    pub fn kept_at(&self, state: &State, node: u32) -> Quantity {
        self.channel.map_or(0, |channel| channel.safety_stock).max(state.shelf_units(node))
    }

    /// The tier of a node; 0 without a routing rule.
    pub fn tier(&self, state: &State, node: u32) -> u32 {
        let record = &state.nodes[node];
        self.rule.and_then(|(_, rule)| rule.tier(record.id.as_str(), record.fixed.kind)).unwrap_or(0)
    }

    /// The standing of a node on its route, for a parcel of this weight.
    pub(super) fn rank(&self, state: &State, (node, distance_km): (u32, i64), route: &Route, grams: i128) -> Rank {
        let ride = route.rides.iter().min_by_key(|ride| self.rate(ride, distance_km).price(grams));
        let has_latest = self.deliver_by.or(self.ship_by).is_some();
        Rank {
            tier: self.tier(state, node),
            arrival: ride.map_or(i64::MAX, |ride| if has_latest { ride.late_days.into() } else { ride.delivery_day }),
            is_full: ride.is_some_and(|ride| ride.is_deferred),
            is_unpriced: ride.is_none() && self.terms.has_sites() && state.nodes[node].fixed.is_unpriced(),
        }
    }

    /// Maximum shipments, and the fallback for an order that needs more; `None`: no limit.
    pub fn most_shipments(&self) -> Option<(usize, SplitFallback)> {
        if let Some(rule) = self.rule().filter(|rule| rule.max_shipments > 0) {
            let stated = Some(rule.fallback()).filter(|fallback| *fallback != SplitFallback::Unspecified);
            return Some((rule.max_shipments as usize, stated.unwrap_or(SplitFallback::Short)));
        }
        let profile = &self.profile?.data;
        let most = usize::try_from(profile.max_shipments).ok().filter(|most| *most > 0)?;
        Some((most, profile.fallback()))
    }

    /// Weighs the wanted units as carriers bill them, and leaves protected units for other channels.
    pub fn adjust(&self, state: &State, overlay: &Overlay, wanted: &mut [Wanted]) {
        let per_kg = self.terms.data.dimensional_cm3_per_kg;
        for of in wanted {
            let Some(key) = of.key else { continue };
            let record = &state.keys[key];
            let volume = state.supply.items.attributes(record.item).map_or(0, |attributes| attributes.volume_cm3);
            if per_kg > 0 && volume > 0 {
                // At most 10^8 cubic centimetres.
                of.weight_grams = of.weight_grams.max((volume * 1_000 + per_kg - 1) / per_kg);
            }
            let left = state.left_for_others(key, &self.order.channel, self.now_ms);
            if left > 0 {
                self.passing.set(true);
                let free = state.orderable(key, self.now_ms) - overlay.total(key);
                of.at_most = of.at_most.min((free - left).max(0));
            }
        }
    }

    /// Bid price of a unit at a node (its worth to later orders), as far as the profile counts it.
    pub fn bid(&self, state: &State, key: u32, node: u32) -> Cost {
        let percent = self.profile.and_then(|profile| profile.data.bid_price_percent).unwrap_or(100);
        let bid = state.network.bids().get(&(key, node)).copied().unwrap_or(0);
        minor(bid) * Cost::from(percent) / 100
    }

    /// Whether a temporary obstacle, such as a full day or a silent link, has kept units from the order since these rules were made.
    pub fn is_passing(&self) -> bool {
        self.passing.get()
    }

    /// The rule that excludes a node at this distance until [`State::offer_version`] changes.
    pub fn bars(&self, state: &State, node: u32, distance_km: i64) -> Option<Fence> {
        let record = &state.nodes[node];
        let (name, kind) = (record.id.as_str(), record.fixed.kind);
        if self.pickup.is_some_and(|pickup| pickup != node) {
            return Some(Fence::Pickup);
        }
        if let Some(closure) = state.closure(node, self.now_ms) {
            return Some(if closure.pause { Fence::Paused } else { Fence::Closed });
        }
        if self.rule.is_some_and(|(_, rule)| rule.tier(name, kind).is_none()) {
            return Some(Fence::Rule);
        }
        if self.channel.is_some_and(|channel| !channel.nodes.allow(name, kind)) {
            return Some(Fence::Channel);
        }
        let profile @ Profile { data, .. } = self.profile?;
        if !profile.allows(name, kind) {
            return Some(Fence::Profile);
        }
        let place = &record.fixed.place;
        if data.same_country && country_code(&place.country_code) != country_code(&self.to.country_code) {
            return Some(Fence::Country);
        }
        let is_far = data.max_distance_km > 0 && distance_km > i64::from(data.max_distance_km);
        (is_far && !self.is_vague && !state.is_vague(place)).then_some(Fence::Distance)
    }

    /// The service's zone for the order's destination. A guessed distance is used only to choose between several zones.
    fn zone<'s>(&self, service: &'s Service, distance_km: i64) -> Option<&'s Zone> {
        service.zone(self.to, distance_km).or_else(|| service.zone(self.to, 0).filter(|_| self.is_vague))
    }

    /// The route from a node at this distance, or the fence that rules the node out.
    pub fn route(&self, state: &State, overlay: &Overlay, node: u32, distance_km: i64) -> Result<Route, Fence> {
        if let Some(fence) = self.bars(state, node, distance_km) {
            return Err(fence);
        }
        let route = self.route_now(state, overlay, node, distance_km);
        self.passing.set(self.passing.get() || route.is_err());
        route
    }

    /// The route from a node that no permanent rule excludes.
    fn route_now(&self, state: &State, overlay: &Overlay, node: u32, distance_km: i64) -> Result<Route, Fence> {
        let record = &state.nodes[node];
        let (name, kind) = (record.id.as_str(), record.fixed.kind);
        if let Some(Profile { data, .. }) = self.profile {
            let heard_ms = state.recovery.rights(node).map_or(0, |rights| rights.heard_ms);
            let silent_ms = i64::from(data.max_silent_minutes) * 60_000;
            if silent_ms > 0 && self.now_ms - heard_ms > silent_ms {
                return Err(Fence::LinkAge);
            }
        }
        let site = self.terms.site(name, kind);
        let rides = match site {
            Some(site) => self.rides(&Spot { state, overlay, node, site }, distance_km)?,
            // Its services are unknown: its parcels may not go by the one that the customer paid for.
            None if !self.service.is_empty() => return Err(Fence::Service),
            None => Vec::new(),
        };
        let hundreds = (distance_km.max(0) + 99) / 100;
        let by_distance = self.rating(|profile| profile.per_100_km_minor) * Cost::from(hundreds);
        let rating = self.rating(|profile| profile.shipment_minor) + by_distance;
        Ok(Route { rides, rating, handling: site.and_then(|site| site.handling) })
    }

    fn rides(&self, spot: &Spot<'_>, distance_km: i64) -> Result<Vec<Ride>, Fence> {
        let Spot { state, overlay, node, site } = *spot;
        let was_full = Cell::new(false);
        let full = |leaves: &Departure| {
            let is_full = state.is_full(node, leaves, overlay.load(node, leaves.day), self.now_ms);
            was_full.set(was_full.get() || is_full);
            is_full
        };
        if self.pickup.is_some() {
            let leaves = self.terms.pickup(site, self.now_ms, full).ok_or(Fence::Capacity)?;
            if state.is_shut(node, leaves.cut_off_ms) {
                return Err(Fence::Closed);
            }
            let ride = self.ride(spot, None, leaves, leaves.day);
            return if self.is_in_time(&ride) { Ok(vec![ride]) } else { Err(Fence::Late) };
        }
        let mut rides = Vec::new();
        // The obstacle of the service that came furthest.
        let mut lacks = Fence::Service;
        for collected in &site.collections {
            let Some(service) = self.terms.service(collected.service) else { continue };
            let wished = self.service.is_empty() || *service.name == *self.service;
            let Some(zone) = self.zone(service, distance_km).filter(|_| wished) else { continue };
            if self.hazardous && !service.hazardous {
                lacks = Fence::Hazardous;
                continue;
            }
            let leaves = self.terms.departure(site, collected, self.now_ms, full);
            let is_deferred = was_full.take();
            let arrives = leaves.and_then(|leaves| Some((leaves, self.terms.delivery(service, zone, leaves.day)?)));
            let Some((leaves, delivery_day)) = arrives else {
                lacks = Fence::Capacity;
                continue;
            };
            let ride = Ride { is_deferred, ..self.ride(spot, Some(collected.service), leaves, delivery_day) };
            if state.is_shut(node, leaves.cut_off_ms) {
                lacks = Fence::Closed;
            } else if self.is_in_time(&ride) {
                rides.push(ride);
            } else {
                lacks = Fence::Late;
            }
        }
        if self.rule().is_some_and(|rule| rule.keep_day) {
            let least_late = rides.iter().map(|ride| ride.late_days).min();
            rides.retain(|ride| Some(ride.late_days) == least_late);
        }
        if rides.is_empty() { Err(lacks) } else { Ok(rides) }
    }

    fn ride(&self, spot: &Spot<'_>, service: Option<usize>, leaves: Departure, delivery_day: i64) -> Ride {
        let Spot { state, overlay, node, site } = *spot;
        let days = |days: i64| u32::try_from(days).unwrap_or(0);
        let after = |latest: Option<i64>, day: i64| latest.map_or(0, |latest| days(day - latest));
        let late_days = after(self.deliver_by, delivery_day).max(after(self.ship_by, leaves.day));
        let late_day = self.profile.map_or(minor(LATE_DAY_MINOR), |profile| minor(profile.data.late_day_minor));
        let today = self.terms.today(site, self.now_ms);
        let mut rating = late_day * Cost::from(late_days)
            + self.rating(|profile| profile.transit_day_minor) * Cost::from(days(delivery_day - today));
        if let Some(capacity) = site.capacity(leaves.day).filter(|capacity| *capacity > 0) {
            let load = state.network.load(node, leaves.day) + overlay.load(node, leaves.day);
            rating += self.rating(|profile| profile.load_minor) * Cost::from(load) / Cost::from(capacity);
        }
        Ride { service, leaves, delivery_day, late_days, is_deferred: false, rating }
    }

    fn is_in_time(&self, ride: &Ride) -> bool {
        ride.late_days == 0 || !self.profile.is_some_and(|profile| profile.data.on_time_only)
    }

    /// Costs of a node; `plain` are its own rates, and parcels weigh `heaviest` grams at most.
    pub fn shipper(
        &self,
        route: &Route,
        plain: Shipper,
        plain_handling: &HandlingCosts,
        distance_km: i64,
        heaviest: i128,
    ) -> Shipper {
        if route.rides.is_empty() {
            let mut shipper = plain;
            shipper.fixed += route.rating;
            return shipper;
        }
        let handling = route.handling.as_ref().unwrap_or(plain_handling);
        let rates = route.rides.iter().map(|ride| self.rate(ride, distance_km)).collect();
        let fixed = minor(handling.per_shipment_minor) + route.rating;
        Shipper::with_tariff(fixed, Tariff::new(rates, heaviest), minor(handling.per_unit_minor))
    }

    fn rate(&self, ride: &Ride, distance_km: i64) -> Rate {
        let service = ride.service.and_then(|service| self.terms.service(service));
        let zone = service.and_then(|service| self.zone(service, distance_km));
        match zone {
            Some(zone) => Rate { steps: zone.steps.clone(), further_kg: zone.further_kg, on_top: ride.rating },
            // Fetched by the customer.
            None => Rate { steps: Arc::from([(i64::MAX, 0)]), further_kg: 0, on_top: ride.rating },
        }
    }

    /// Describes how a part of an answer ships, with its cost by component, for a parcel of the given grams and units.
    pub fn describe(&self, route: &Route, part: &mut SourcingCost, grams: i128, plain_handling: &HandlingCosts) {
        let mut rating = route.rating;
        if route.rides.is_empty() && self.pickup.is_some() {
            part.shipment_minor = 0;
            PICKUP.clone_into(&mut part.service);
        } else if !route.rides.is_empty() {
            let rates: Vec<Rate> = route.rides.iter().map(|ride| self.rate(ride, part.distance_km)).collect();
            let priced = rates.iter().enumerate().min_by_key(|(place, rate)| (rate.price(grams), *place));
            let Some((ride, rate)) = priced.map(|(place, rate)| (&route.rides[place], rate)) else { return };
            let handling = route.handling.as_ref().unwrap_or(plain_handling);
            part.shipment_minor = whole(rate.price(grams) - rate.on_top);
            let units = handling.per_unit_minor.saturating_mul(part.units);
            part.handling_minor = handling.per_shipment_minor.saturating_add(units);
            rating += ride.rating;
            let service = ride.service.and_then(|service| self.terms.service(service));
            part.carrier = service.map(|service| service.carrier.to_string()).unwrap_or_default();
            part.service = service.map_or_else(|| PICKUP.to_owned(), |service| service.name.to_string());
            part.ship_date = day_text(ride.leaves.day);
            part.cut_off_time_ms = ride.leaves.cut_off_ms;
            part.delivery_date = day_text(ride.delivery_day);
            part.late_days = ride.late_days;
        }
        part.rating_minor = whole(rating);
    }

    /// Name of the profile, and version of the network data.
    pub fn names(&self) -> (String, u64) {
        (self.profile.map(|profile| profile.data.name.clone()).unwrap_or_default(), self.terms.version)
    }
}

/// Minor units, rounded half up.
pub(super) fn whole(cost: Cost) -> i64 {
    i64::try_from((cost + MICRO / 2).div_euclid(MICRO)).unwrap_or(i64::MAX)
}

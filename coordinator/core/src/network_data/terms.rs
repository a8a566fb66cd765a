//! Queries on network data: the services from a node to a place, with their departure and arrival times.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use stockmesh_proto::common::v1::{NodeKind, Place};
use stockmesh_proto::coordinator::v1::{
    ChannelTerms, HandlingCosts, NetworkData, SiteTerms, SourcingProfile, WeightStep, Zone as ZoneData,
};
use stockmesh_types::{HOUR_MS, Quantity, country_code};

use super::Rule;
use super::calendar::{Calendar, Days, on_weekday, weekday_bits};
use super::protection::Protection;
use crate::decide::sourcing::{Cost, MICRO};

/// Days ahead to search a site for capacity and collections.
const HORIZON_DAYS: i64 = 60;
/// Days ahead to search for a carrier's delivery day.
const DELIVERY_DAYS: i64 = 366;

/// Network data of one version.
#[derive(Debug, Default)]
pub(crate) struct Terms {
    /// 0: none was ever set.
    pub version: u64,
    pub data: NetworkData,
    /// Profile that every order uses during a trial; otherwise empty.
    pub only_profile: String,
    calendars: Vec<Calendar>,
    services: Vec<Service>,
    sites: Vec<Site>,
    by_node: BTreeMap<String, usize>,
    by_kind: BTreeMap<i32, usize>,
    channels: BTreeMap<String, Channel>,
    profiles: BTreeMap<String, Profile>,
    /// By item.
    pub(super) protected: BTreeMap<String, Vec<Protection>>,
    pub rules: Vec<Rule>,
    /// Time zone of the dates of rules and protections.
    dates: Calendar,
    /// Some site keeps units for its shelf.
    pub has_shelves: bool,
}

/// A carrier's service.
#[derive(Debug)]
pub(crate) struct Service {
    pub carrier: Arc<str>,
    pub name: Arc<str>,
    pub hazardous: bool,
    /// Days on which it delivers; `None`: every day.
    calendar: Option<usize>,
    pub zones: Vec<Zone>,
}

/// Where a service goes.
#[derive(Debug)]
pub(crate) struct Zone {
    data: ZoneData,
    /// Rates in millionths of a minor unit.
    pub steps: Arc<[(i64, Cost)]>,
    pub further_kg: Cost,
}

/// A collection of a service at a site.
#[derive(Debug)]
pub(crate) struct Collected {
    pub service: usize,
    cut_off_minute: u32,
    weekdays: u8,
}

/// How the nodes of a site entry work.
#[derive(Debug)]
pub(crate) struct Site {
    calendar: usize,
    pub collections: Vec<Collected>,
    /// 0: any number.
    shipments_per_day: u32,
    /// Exceptions to that number, by weekdays and dates; the first that fits holds.
    capacities: Vec<(u8, Days, u32)>,
    pub shelf_units: Quantity,
    /// 0: any number.
    pub shipments_per_hour: u32,
    opens_minute: u32,
    preparation_days: u32,
    pub handling: Option<HandlingCosts>,
    /// 0: the site has no pickups.
    pub pickup_cut_off_minute: u32,
    /// Before the cut-off; 0: work is released at once.
    pub release_minutes: u32,
    /// Goods that pickup orders lack here are brought from other nodes.
    pub bring_pickups: bool,
}

/// A selection of nodes, by name or kind; empty: all.
#[derive(Debug, Default)]
pub(crate) struct Nodes {
    names: BTreeSet<String>,
    kinds: Vec<i32>,
}

/// Settings of a sales channel.
#[derive(Debug)]
pub(crate) struct Channel {
    pub nodes: Nodes,
    pub priority: u32,
    pub safety_stock: Quantity,
    pub profile: String,
    /// Orders on account wait for finance's approval.
    pub credit_check: bool,
}

/// Limits that hold for every order of a channel.
pub(crate) struct Limits<'a> {
    channel: Option<&'a Channel>,
    profile: Option<&'a Profile>,
}

/// A sourcing profile.
#[derive(Debug, Default)]
pub(crate) struct Profile {
    pub data: SourcingProfile,
    pub excluded: BTreeSet<String>,
    /// Nodes of its distribution groups.
    grouped: BTreeSet<String>,
}

/// A departure from a site.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Departure {
    /// Local day.
    pub day: i64,
    /// When the collection closes.
    pub cut_off_ms: i64,
}

/// The profile of channels that name none, where there is one.
const DEFAULT_PROFILE: &str = "default";
/// The priority of a channel that names none.
const USUAL_PRIORITY: u32 = 5;

impl Nodes {
    pub(super) fn of(names: &[String], kinds: &[i32]) -> Self {
        Self { names: names.iter().cloned().collect(), kinds: kinds.to_vec() }
    }

    /// Whether the selection is empty, or names this node or its kind.
    pub fn allow(&self, node: &str, kind: NodeKind) -> bool {
        let any = self.names.is_empty() && self.kinds.is_empty();
        any || self.kinds.contains(&kind.into()) || self.names.contains(node)
    }
}

impl Terms {
    /// Takes checked data. References to missing records are left out: the check refuses them.
    pub fn of(version: u64, data: NetworkData) -> Self {
        let calendar_of: BTreeMap<&str, usize> =
            data.calendars.iter().enumerate().map(|(n, calendar)| (calendar.name.as_str(), n)).collect();
        let mut services = Vec::new();
        let mut service_of = BTreeMap::new();
        for carrier in &data.carriers {
            let name: Arc<str> = Arc::from(carrier.name.as_str());
            for service in &carrier.services {
                service_of.insert((carrier.name.as_str(), service.name.as_str()), services.len());
                services.push(Service {
                    carrier: name.clone(),
                    name: Arc::from(service.name.as_str()),
                    hazardous: service.hazardous,
                    calendar: calendar_of.get(carrier.calendar.as_str()).copied(),
                    zones: service.zones.iter().map(Zone::of).collect(),
                });
            }
        }
        let site = |site: &SiteTerms| {
            let collected = site.collections.iter().filter_map(|of| {
                let service = *service_of.get(&(of.carrier.as_str(), of.service.as_str()))?;
                let weekdays = weekday_bits(&of.weekdays, u8::MAX);
                Some(Collected { service, cut_off_minute: of.cut_off_minute, weekdays })
            });
            let mut capacities: Vec<_> = site.capacities.iter().collect();
            capacities.sort_by_key(|of| of.dates.is_none());
            let capacities = capacities
                .into_iter()
                .map(|of| (weekday_bits(&of.weekdays, u8::MAX), Days::of(of.dates.as_ref()), of.shipments));
            Site {
                capacities: capacities.collect(),
                shelf_units: site.shelf_units,
                calendar: calendar_of.get(site.calendar.as_str()).copied().unwrap_or(0),
                collections: collected.collect(),
                shipments_per_day: site.shipments_per_day,
                shipments_per_hour: site.shipments_per_hour,
                opens_minute: site.opens_minute,
                preparation_days: site.preparation_days,
                handling: site.handling,
                pickup_cut_off_minute: site.pickup_cut_off_minute,
                release_minutes: site.release_minutes,
                bring_pickups: site.bring_pickups,
            }
        };
        let sites: Vec<Site> = data.sites.iter().map(site).collect();
        let by_node =
            data.sites.iter().enumerate().flat_map(|(n, of)| of.nodes.iter().map(move |node| (node.clone(), n)));
        let by_kind = data.sites.iter().enumerate().flat_map(|(n, of)| of.kinds.iter().map(move |kind| (*kind, n)));
        let mut protected: BTreeMap<String, Vec<Protection>> = BTreeMap::new();
        for channel in &data.channels {
            for of in &channel.protected {
                protected.entry(of.item.clone()).or_default().push(Protection::of(&channel.channel, of));
            }
        }
        let grouped = |names: &[String]| -> Vec<String> {
            let groups = data.groups.iter().filter(|group| names.contains(&group.name));
            groups.flat_map(|group| group.nodes.iter().cloned()).collect()
        };
        let profile = |of: &SourcingProfile| {
            let profile = Profile {
                data: of.clone(),
                excluded: of.excluded_nodes.iter().cloned().collect(),
                grouped: grouped(&of.groups).into_iter().collect(),
            };
            (of.name.clone(), profile)
        };
        Self {
            version,
            only_profile: String::new(),
            calendars: data.calendars.iter().map(Calendar::of).collect(),
            services,
            by_node: by_node.collect(),
            by_kind: by_kind.collect(),
            channels: data
                .channels
                .iter()
                .map(|of| (of.channel.clone(), Channel::of(of, grouped(&of.groups))))
                .collect(),
            profiles: data.profiles.iter().map(profile).collect(),
            protected,
            rules: data.rules.iter().map(|rule| Rule::of(rule, grouped)).collect(),
            dates: calendar_of
                .get(data.calendar.as_str())
                .map(|n| Calendar::of(&data.calendars[*n]))
                .unwrap_or_default(),
            has_shelves: sites.iter().any(|site| site.shelf_units > 0),
            sites,
            data,
        }
    }

    /// Whether the data has nothing that could change a decision.
    pub fn is_empty(&self) -> bool {
        self.sites.is_empty() && self.channels.is_empty() && self.profiles.is_empty() && self.rules.is_empty()
    }

    /// Whether any site has an entry.
    pub fn has_sites(&self) -> bool {
        !self.sites.is_empty()
    }

    /// The day of a moment, as rules and protections count it.
    pub fn day(&self, time_ms: i64) -> i64 {
        self.dates.local(time_ms).0
    }

    /// The moments at which protections begin and end.
    pub(super) fn turning_points(&self) -> impl Iterator<Item = i64> {
        let days = self.protected.values().flatten().flat_map(|of| [of.days.first, of.days.last.map(|day| day + 1)]);
        days.flatten().map(|day| self.dates.moment(day, 0))
    }

    /// The site entry that applies to a node.
    pub fn site(&self, node: &str, kind: NodeKind) -> Option<&Site> {
        let place = self.by_node.get(node).or_else(|| self.by_kind.get(&kind.into()))?;
        self.sites.get(*place)
    }

    pub fn service(&self, service: usize) -> Option<&Service> {
        self.services.get(service)
    }

    /// Some carrier has a service of this name.
    pub fn has_service(&self, name: &str) -> bool {
        self.services.iter().any(|service| *service.name == *name)
    }

    pub fn channel(&self, name: &str) -> Option<&Channel> {
        self.channels.get(name)
    }

    pub fn profile(&self, name: &str) -> Option<&Profile> {
        self.profiles.get(name)
    }

    /// The profile that orders of a channel go by.
    pub fn profile_of(&self, channel: Option<&Channel>) -> Option<&Profile> {
        let named = channel.map(|channel| channel.profile.as_str());
        let name = [Some(self.only_profile.as_str()), named].into_iter().flatten().find(|name| !name.is_empty());
        self.profile(name.unwrap_or(DEFAULT_PROFILE))
    }

    /// Limits of a channel; `None`: stock is the only limit.
    pub fn limits(&self, name: &str) -> Option<Limits<'_>> {
        let channel = self.channel(name);
        (!self.is_empty()).then(|| Limits { channel, profile: self.profile_of(channel) })
    }

    /// Whether any channel has a higher or lower priority than others.
    pub fn has_priorities(&self) -> bool {
        self.channels.values().any(|channel| channel.priority != USUAL_PRIORITY)
    }

    /// Priority of a channel's orders when promises are broken: 1 (first) to 9.
    pub fn priority(&self, channel: &str) -> u32 {
        self.channel(channel).map_or(USUAL_PRIORITY, |channel| channel.priority)
    }

    /// When an idle site begins with a shipment that is ordered at `now_ms`, and how long it works on one; `None`: the
    /// site states no shipments per hour.
    pub fn work(&self, site: &Site, leaves: &Departure, now_ms: i64) -> Option<(i64, i64)> {
        let calendar = self.calendars.get(site.calendar).filter(|_| site.shipments_per_hour > 0)?;
        let released_ms = match site.release_minutes {
            0 => now_ms,
            minutes => leaves.cut_off_ms - i64::from(minutes) * 60_000,
        };
        let begins_ms = calendar.moment(leaves.day, site.opens_minute).max(now_ms).max(released_ms);
        Some((begins_ms, HOUR_MS / i64::from(site.shipments_per_hour)))
    }

    /// The first collection of a service for an order that comes at `now_ms`; `full` excludes collections for which the site has no capacity left.
    /// `None`: none within the search horizon.
    pub fn departure(
        &self,
        site: &Site,
        collected: &Collected,
        now_ms: i64,
        full: impl Fn(&Departure) -> bool,
    ) -> Option<Departure> {
        let Collected { service: _, cut_off_minute, weekdays } = collected;
        self.leaves(site, *cut_off_minute, *weekdays, site.preparation_days, now_ms, full)
    }

    /// The next time that any carrier comes to a site.
    pub fn next_collection(&self, site: &Site, now_ms: i64, shut: impl Fn(&Departure) -> bool) -> Option<Departure> {
        let next = site
            .collections
            .iter()
            .filter_map(|of| self.leaves(site, of.cut_off_minute, of.weekdays, 0, now_ms, &shut));
        next.min_by_key(|leaves| leaves.cut_off_ms)
    }

    /// The departure of a pickup: when the goods are ready.
    pub fn pickup(&self, site: &Site, now_ms: i64, full: impl Fn(&Departure) -> bool) -> Option<Departure> {
        self.leaves(site, site.pickup_cut_off_minute, u8::MAX, site.preparation_days, now_ms, full)
    }

    /// The local day of a site.
    pub fn today(&self, site: &Site, now_ms: i64) -> i64 {
        self.calendars.get(site.calendar).map_or(0, |calendar| calendar.local(now_ms).0)
    }

    /// Start of a site's next working day; `None`: none within the search horizon.
    pub fn next_day(&self, site: &Site, now_ms: i64) -> Option<i64> {
        let calendar = self.calendars.get(site.calendar)?;
        let (today, _) = calendar.local(now_ms);
        let day = (today + 1..=today + HORIZON_DAYS).find(|day| calendar.is_open(*day))?;
        Some(calendar.moment(day, 0))
    }

    fn leaves(
        &self,
        site: &Site,
        cut_off_minute: u32,
        weekdays: u8,
        preparation_days: u32,
        now_ms: i64,
        full: impl Fn(&Departure) -> bool,
    ) -> Option<Departure> {
        let calendar = self.calendars.get(site.calendar)?;
        let (today, minute) = calendar.local(now_ms);
        // After the cut-off the day is over for this order, be it for leaving or for getting ready.
        let first = today + i64::from(minute >= cut_off_minute);
        let working = (first..=today + HORIZON_DAYS).filter(|day| calendar.is_open(*day));
        let ready = working.skip(preparation_days as usize).filter(|day| on_weekday(weekdays, *day));
        let mut leaves = ready.map(|day| Departure { day, cut_off_ms: calendar.moment(day, cut_off_minute) });
        leaves.find(|leaves| !full(leaves))
    }

    /// The delivery day of a shipment that leaves on `ship_day`.
    pub fn delivery(&self, service: &Service, zone: &Zone, ship_day: i64) -> Option<i64> {
        let calendar = service.calendar.and_then(|calendar| self.calendars.get(calendar));
        let delivers = |day: &i64| calendar.is_none_or(|calendar| calendar.is_open(*day));
        let mut days = (ship_day..ship_day + DELIVERY_DAYS).filter(delivers);
        match zone.data.transit_days as usize {
            0 => days.next(),
            transit => days.filter(|day| *day > ship_day).nth(transit - 1),
        }
    }

    /// The first delivery day of a service's carrier on or after `day`.
    pub fn next_delivery(&self, service: usize, day: i64) -> i64 {
        let calendar = self.services.get(service).and_then(|service| service.calendar);
        let calendar = calendar.and_then(|calendar| self.calendars.get(calendar));
        let mut days = day..day + DELIVERY_DAYS;
        days.find(|day| calendar.is_none_or(|calendar| calendar.is_open(*day))).unwrap_or(day)
    }

    /// Names of a carrier and service, shared where they are known.
    pub fn names(&self, carrier: &str, service: &str) -> (Arc<str>, Arc<str>) {
        let known = self.services.iter().find(|known| *known.carrier == *carrier && *known.name == *service);
        known.map_or_else(
            || (Arc::from(carrier), Arc::from(service)),
            |known| (known.carrier.clone(), known.name.clone()),
        )
    }
}

impl Site {
    /// Shipments that the site can prepare on a local day; `None`: any number.
    pub fn capacity(&self, day: i64) -> Option<u32> {
        let exception =
            self.capacities.iter().find(|(weekdays, days, _)| on_weekday(*weekdays, day) && days.contains(day));
        exception.map(|(.., shipments)| *shipments).or((self.shipments_per_day > 0).then_some(self.shipments_per_day))
    }
}

impl Profile {
    /// Whether a node ships for orders of this profile at all.
    pub fn allows(&self, node: &str, kind: NodeKind) -> bool {
        let kinds = &self.data.kinds;
        (kinds.is_empty() || kinds.contains(&kind.into()))
            && (self.data.groups.is_empty() || self.grouped.contains(node))
            && !self.excluded.contains(node)
    }
}

impl Limits<'_> {
    /// Whether a node may ship for the channel.
    pub fn allow(&self, node: &str, kind: NodeKind) -> bool {
        self.channel.is_none_or(|channel| channel.nodes.allow(node, kind))
            && self.profile.is_none_or(|profile| profile.allows(node, kind))
    }

    /// Units of each stock key that the channel leaves at each node.
    pub fn safety_stock(&self) -> Quantity {
        self.channel.map_or(0, |channel| channel.safety_stock)
    }
}

impl Zone {
    fn of(data: &ZoneData) -> Self {
        let step =
            |WeightStep { up_to_grams, price_minor }: &WeightStep| (*up_to_grams, Cost::from(*price_minor) * MICRO);
        Self {
            steps: data.steps.iter().map(step).collect(),
            further_kg: Cost::from(data.further_kg_minor) * MICRO,
            data: data.clone(),
        }
    }

    fn reaches(&self, country: &str) -> bool {
        let countries = &self.data.countries;
        countries.is_empty() || countries.iter().any(|other| country_code(other) == country_code(country))
    }

    fn takes(&self, to: &Place, distance_km: i64) -> bool {
        let ZoneData { postal_prefixes, max_distance_km, .. } = &self.data;
        let begins = |prefix: &String| stockmesh_places::has_prefix(&to.country_code, &to.postal_code, prefix);
        self.reaches(&to.country_code)
            && (postal_prefixes.is_empty() || postal_prefixes.iter().any(begins))
            && (*max_distance_km == 0 || distance_km <= i64::from(*max_distance_km))
    }
}

impl Service {
    /// Whether the service delivers anywhere in a country.
    pub fn reaches(&self, country: &str) -> bool {
        self.zones.iter().any(|zone| zone.reaches(country))
    }

    /// The zone that a place lies in, so many kilometres from the node.
    pub fn zone(&self, to: &Place, distance_km: i64) -> Option<&Zone> {
        self.zones.iter().find(|zone| zone.takes(to, distance_km))
    }
}

impl Channel {
    /// `grouped`: nodes of its distribution groups.
    fn of(data: &ChannelTerms, grouped: Vec<String>) -> Self {
        Self {
            nodes: Nodes::of(&[data.nodes.clone(), grouped].concat(), &data.kinds),
            priority: if data.priority == 0 { USUAL_PRIORITY } else { data.priority },
            safety_stock: data.safety_stock,
            profile: data.profile.clone(),
            credit_check: data.credit_check,
        }
    }
}

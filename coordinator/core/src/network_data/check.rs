//! Validates network data and reports all errors at once.

mod routing;

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_proto::common::v1::NodeKind;
use stockmesh_proto::coordinator::v1::{
    Calendar, Carrier, CarrierService, ChannelTerms, Collection, DistributionGroup, HandlingCosts, NetworkData,
    ProtectedUnits, SiteTerms, SourcingProfile, SplitFallback, WeightStep, Zone,
};
use stockmesh_types::{BusinessDate, ItemId, NodeId, Reason, Reject};

pub(crate) use self::routing::has_routing;
use crate::validate::MAX_COST_MINOR;

/// Maximum problems reported.
const MAX_PROBLEMS: usize = 1_000;
/// Maximum size of network data, which travels as one log entry.
const MAX_BYTES: usize = 1 << 20;
const MINUTES: u32 = 24 * 60;
/// Limits: node names of a site or a channel, dates of a calendar, items of a channel.
const MAX_NODES: usize = 10_000;
const MAX_DATES: usize = 1_000;
const MAX_PROTECTED: usize = 10_000;
const MAX_OFFSETS: usize = 200;

/// Gathers problems as it goes down the data.
#[derive(Default)]
struct Check {
    problems: Vec<Reject>,
}

/// Names of one kind.
type Names<'a> = BTreeSet<&'a str>;

/// All problems of network data, each with its path, at most 1,000. Data without problems may be set. `level` is the group's feature level: groups
/// before level 4 accepted sites that no shipment can leave.
pub(crate) fn problems(data: &NetworkData, level: u32) -> Vec<Reject> {
    let NetworkData { calendars, carriers, sites, channels, profiles, dimensional_cm3_per_kg, groups, rules, calendar } =
        data;
    let mut check = Check::default();
    let bytes = prost::Message::encoded_len(data);
    if bytes > MAX_BYTES {
        check.add(
            "",
            Reason::InvalidValue,
            format!("it takes {bytes} bytes, and at most {MAX_BYTES}: name kinds instead of nodes"),
        );
    }
    check.range("dimensional_cm3_per_kg", *dimensional_cm3_per_kg, 0, 1_000_000);
    let calendar_names = check.names("calendars", 1_000, calendars, |of| &of.name);
    let carrier_names = check.names("carriers", 100, carriers, |of| &of.name);
    let profile_names = check.names("profiles", 100, profiles, |of| &of.name);
    let group_names = check.names("groups", 1_000, groups, |of| &of.name);
    check.names("channels", 100, channels, |of| &of.channel);
    for (n, DistributionGroup { name: _, nodes, title }) in groups.iter().enumerate() {
        check.title(&format!("groups[{n}].title"), title);
        check.count(&format!("groups[{n}].nodes"), nodes.len(), 1, MAX_NODES);
        check.nodes(&format!("groups[{n}].nodes"), nodes);
    }
    for (n, calendar) in calendars.iter().enumerate() {
        check.calendar(&format!("calendars[{n}]"), calendar);
    }
    for (n, carrier) in carriers.iter().enumerate() {
        check.carrier(&format!("carriers[{n}]"), carrier, &calendar_names);
    }
    let services: BTreeMap<&str, Names<'_>> = carriers
        .iter()
        .map(|carrier| (carrier.name.as_str(), carrier.services.iter().map(|of| of.name.as_str()).collect()))
        .collect();
    let (mut nodes, mut kinds) = (BTreeMap::new(), BTreeMap::new());
    check.count("sites", sites.len(), 0, MAX_NODES);
    for (n, site) in sites.iter().enumerate() {
        let at = format!("sites[{n}]");
        check.site(&at, site, &calendar_names, &carrier_names, &services);
        if level >= 4 {
            check.leaves_time(&at, site);
        }
        for node in &site.nodes {
            if let Some(other) = nodes.insert(node.as_str(), n) {
                check.add(
                    &format!("{at}.nodes"),
                    Reason::DuplicateLine,
                    format!("node {node} stands in sites[{other}], too"),
                );
            }
        }
        for kind in &site.kinds {
            if let Some(other) = kinds.insert(*kind, n) {
                let message = format!("the kind {} stands in sites[{other}], too", kind_name(*kind));
                check.add(&format!("{at}.kinds"), Reason::DuplicateLine, message);
            }
        }
    }
    for (n, channel) in channels.iter().enumerate() {
        check.channel(&format!("channels[{n}]"), channel, &profile_names);
        check.groups(&format!("channels[{n}].groups"), &channel.groups, &group_names);
    }
    for (n, profile) in profiles.iter().enumerate() {
        check.profile(&format!("profiles[{n}]"), profile);
        check.groups(&format!("profiles[{n}].groups"), &profile.groups, &group_names);
    }
    if !calendar.is_empty() {
        check.known("calendar", "calendar", calendar, &calendar_names);
    }
    check.rules(rules, &group_names, &services.into_values().flatten().collect());
    check.problems
}

/// A kind of nodes as people write it.
fn kind_name(kind: i32) -> String {
    let known = NodeKind::try_from(kind).map(|kind| kind.as_str_name().trim_start_matches("NODE_KIND_").to_lowercase());
    known.map_or_else(|_| kind.to_string(), |name| name.replace('_', "-"))
}

impl Check {
    fn add(&mut self, field: &str, reason: Reason, message: String) {
        if self.problems.len() < MAX_PROBLEMS {
            self.problems.push(Reject::new(reason, message).field(field));
        }
    }

    fn keep(&mut self, field: &str, checked: Result<(), Reject>) {
        if let Err(reject) = checked {
            self.add(field, reject.reason, reject.message);
        }
    }

    fn range(&mut self, field: &str, value: i64, least: i64, most: i64) {
        if !(least..=most).contains(&value) {
            let name = field.rsplit('.').next().unwrap_or(field);
            self.add(field, Reason::InvalidValue, format!("{name} is {value}, and must be {least} to {most}"));
        }
    }

    fn price(&mut self, field: &str, minor: i64) {
        self.range(field, minor, 0, MAX_COST_MINOR);
    }

    fn count(&mut self, field: &str, given: usize, least: usize, most: usize) {
        if given < least {
            self.add(field, Reason::MissingField, format!("at least {least} is needed"));
        } else if given > most {
            self.add(field, Reason::TooManyLines, format!("{given} entries, and at most {most}"));
        }
    }

    fn name(&mut self, field: &str, name: &str) {
        let good = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
        if name.is_empty() {
            self.add(field, Reason::MissingField, "a name is missing".to_owned());
        } else if name.len() > 32 || !name.chars().all(good) {
            let shown: String = name.chars().take(40).collect();
            self.add(field, Reason::InvalidId, format!("{shown:?} is not 1 to 32 characters of a-z 0-9 -"));
        }
    }

    /// Names of a list, which must be unique.
    fn names<'a, T>(
        &mut self,
        field: &str,
        most: usize,
        list: &'a [T],
        name: impl Fn(&'a T) -> &'a String,
    ) -> Names<'a> {
        self.count(field, list.len(), 0, most);
        let mut names = Names::new();
        for (n, of) in list.iter().enumerate() {
            let name = name(of);
            self.name(&format!("{field}[{n}].name"), name);
            if !names.insert(name) {
                self.add(&format!("{field}[{n}].name"), Reason::DuplicateLine, format!("{name:?} stands twice"));
            }
        }
        names
    }

    fn known(&mut self, field: &str, what: &str, name: &str, names: &Names<'_>) {
        if !names.contains(name) {
            let shown: String = name.chars().take(40).collect();
            let known: Vec<&str> = names.iter().copied().take(10).collect();
            let known =
                if known.is_empty() { "there is none".to_owned() } else { format!("known: {}", known.join(", ")) };
            self.add(field, Reason::InvalidValue, format!("there is no {what} {shown:?}; {known}"));
        }
    }

    fn weekdays(&mut self, field: &str, weekdays: &[u32]) {
        let mut seen = BTreeSet::new();
        for day in weekdays {
            if !(1..=7).contains(day) || !seen.insert(day) {
                let message = format!("{day} is no day of the week, 1 (Monday) to 7, or stands twice");
                self.add(field, Reason::InvalidValue, message);
            }
        }
    }

    fn nodes(&mut self, field: &str, nodes: &[String]) {
        self.count(field, nodes.len(), 0, MAX_NODES);
        for (n, node) in nodes.iter().enumerate() {
            self.keep(&format!("{field}[{n}]"), NodeId::new(node).map(|_| ()));
        }
    }

    fn groups(&mut self, field: &str, groups: &[String], names: &Names<'_>) {
        for (n, group) in groups.iter().enumerate() {
            self.known(&format!("{field}[{n}]"), "distribution group", group, names);
        }
    }

    fn kinds(&mut self, field: &str, kinds: &[i32]) {
        for kind in kinds {
            if *kind == 0 || NodeKind::try_from(*kind).is_err() {
                self.add(field, Reason::UnspecifiedEnum, format!("{kind} is no kind of nodes"));
            }
        }
    }

    fn calendar(&mut self, at: &str, calendar: &Calendar) {
        let Calendar { name: _, time_zone, weekdays, holidays, extra_days, offsets } = calendar;
        self.weekdays(&format!("{at}.weekdays"), weekdays);
        for (field, dates) in [("holidays", holidays), ("extra_days", extra_days)] {
            self.count(&format!("{at}.{field}"), dates.len(), 0, MAX_DATES);
            for (n, date) in dates.iter().enumerate() {
                self.keep(&format!("{at}.{field}[{n}]"), BusinessDate::parse(date).map(|_| ()));
            }
        }
        if let Some(both) = holidays.iter().find(|date| extra_days.contains(date)) {
            self.add(&format!("{at}.extra_days"), Reason::InvalidValue, format!("{both} is a holiday, too"));
        }
        if !time_zone.is_empty() && offsets.is_empty() {
            self.add(&format!("{at}.time_zone"), Reason::InvalidValue, format!("there is no time zone {time_zone:?}"));
        }
        self.count(&format!("{at}.offsets"), offsets.len(), 0, MAX_OFFSETS);
        let ascending = offsets.windows(2).all(|pair| pair[0].from_time_ms < pair[1].from_time_ms);
        // No place on earth was ever a day ahead.
        if !ascending || offsets.iter().any(|change| change.offset_seconds.abs() >= 24 * 60 * 60) {
            self.add(
                &format!("{at}.offsets"),
                Reason::InvalidValue,
                "offsets are not in order, or beyond a day".to_owned(),
            );
        }
    }

    fn carrier(&mut self, at: &str, carrier: &Carrier, calendars: &Names<'_>) {
        let Carrier { name: _, calendar, services, title } = carrier;
        self.title(&format!("{at}.title"), title);
        if !calendar.is_empty() {
            self.known(&format!("{at}.calendar"), "calendar", calendar, calendars);
        }
        self.count(&format!("{at}.services"), services.len(), 1, 20);
        self.names(&format!("{at}.services"), 20, services, |of| &of.name);
        for (n, CarrierService { name, zones, hazardous: _, title }) in services.iter().enumerate() {
            let at = format!("{at}.services[{n}]");
            self.title(&format!("{at}.title"), title);
            if name == super::PICKUP {
                self.add(&format!("{at}.name"), Reason::InvalidId, format!("{name:?} stands for what customers fetch"));
            }
            self.count(&format!("{at}.zones"), zones.len(), 1, 100);
            self.names(&format!("{at}.zones"), 100, zones, |of| &of.name);
            for (n, zone) in zones.iter().enumerate() {
                self.zone(&format!("{at}.zones[{n}]"), zone);
            }
        }
    }

    fn destinations(&mut self, at: &str, countries: &[String], postal_prefixes: &[String]) {
        for (n, country) in countries.iter().enumerate() {
            if country.len() != 2 || !country.bytes().all(|byte| byte.is_ascii_uppercase()) {
                let message = format!("{country:?} is not an ISO 3166-1 code of two capital letters");
                self.add(&format!("{at}.countries[{n}]"), Reason::InvalidPlace, message);
            }
        }
        for (n, prefix) in postal_prefixes.iter().enumerate() {
            if prefix.is_empty() || prefix.len() > 16 {
                let message = "a postal prefix has 1 to 16 characters".to_owned();
                self.add(&format!("{at}.postal_prefixes[{n}]"), Reason::InvalidValue, message);
            }
        }
    }

    fn zone(&mut self, at: &str, zone: &Zone) {
        let Zone { name: _, countries, postal_prefixes, max_distance_km, transit_days, steps, further_kg_minor, title } =
            zone;
        self.title(&format!("{at}.title"), title);
        self.destinations(at, countries, postal_prefixes);
        self.range(&format!("{at}.max_distance_km"), i64::from(*max_distance_km), 0, 20_100);
        self.range(&format!("{at}.transit_days"), i64::from(*transit_days), 0, 60);
        self.price(&format!("{at}.further_kg_minor"), *further_kg_minor);
        self.count(&format!("{at}.steps"), steps.len(), 1, 50);
        for (n, WeightStep { up_to_grams, price_minor }) in steps.iter().enumerate() {
            self.range(&format!("{at}.steps[{n}].up_to_grams"), *up_to_grams, 1, 1_000_000_000);
            self.price(&format!("{at}.steps[{n}].price_minor"), *price_minor);
        }
        if steps
            .windows(2)
            .any(|pair| pair[0].up_to_grams >= pair[1].up_to_grams || pair[0].price_minor > pair[1].price_minor)
        {
            let message = "steps must go up in weight, and never down in price".to_owned();
            self.add(&format!("{at}.steps"), Reason::InvalidValue, message);
        }
    }

    fn site(
        &mut self,
        at: &str,
        site: &SiteTerms,
        calendars: &Names<'_>,
        carriers: &Names<'_>,
        services: &BTreeMap<&str, Names<'_>>,
    ) {
        let SiteTerms {
            nodes,
            kinds,
            calendar,
            collections,
            shipments_per_day: _,
            preparation_days,
            handling,
            pickup_cut_off_minute,
            release_minutes,
            bring_pickups,
            shipments_per_hour: _,
            opens_minute,
            capacities,
            shelf_units,
        } = site;
        self.capacities(at, capacities);
        self.range(&format!("{at}.shelf_units"), *shelf_units, 0, 1_000_000_000);
        if nodes.is_empty() && kinds.is_empty() {
            self.add(&format!("{at}.nodes"), Reason::MissingField, "name nodes, or kinds of nodes".to_owned());
        }
        self.nodes(&format!("{at}.nodes"), nodes);
        self.kinds(&format!("{at}.kinds"), kinds);
        self.known(&format!("{at}.calendar"), "calendar", calendar, calendars);
        self.range(&format!("{at}.preparation_days"), i64::from(*preparation_days), 0, 30);
        self.range(&format!("{at}.pickup_cut_off_minute"), i64::from(*pickup_cut_off_minute), 0, i64::from(MINUTES));
        self.range(&format!("{at}.release_minutes"), i64::from(*release_minutes), 0, 30 * i64::from(MINUTES));
        self.range(&format!("{at}.opens_minute"), i64::from(*opens_minute), 0, i64::from(MINUTES) - 1);
        if *bring_pickups && *pickup_cut_off_minute == 0 {
            let message = "nothing is fetched here: say until when it can be".to_owned();
            self.add(&format!("{at}.bring_pickups"), Reason::InvalidValue, message);
        }
        if let Some(HandlingCosts { per_shipment_minor, per_unit_minor }) = handling {
            self.price(&format!("{at}.handling.per_shipment_minor"), *per_shipment_minor);
            self.price(&format!("{at}.handling.per_unit_minor"), *per_unit_minor);
        }
        self.count(&format!("{at}.collections"), collections.len(), 0, 50);
        let mut seen = BTreeSet::new();
        for (n, Collection { carrier, service, cut_off_minute, weekdays }) in collections.iter().enumerate() {
            let at = format!("{at}.collections[{n}]");
            self.known(&format!("{at}.carrier"), "carrier", carrier, carriers);
            if let Some(services) = services.get(carrier.as_str()) {
                self.known(&format!("{at}.service"), "service", service, services);
            }
            self.range(&format!("{at}.cut_off_minute"), i64::from(*cut_off_minute), 1, i64::from(MINUTES));
            self.weekdays(&format!("{at}.weekdays"), weekdays);
            if !seen.insert((carrier, service)) {
                self.add(&at, Reason::DuplicateLine, format!("{carrier} {service} collects twice here"));
            }
        }
    }

    /// Checks that a shipment can be ready before the day's collection. Otherwise the site would never get an order.
    fn leaves_time(&mut self, at: &str, site: &SiteTerms) {
        let SiteTerms { collections, pickup_cut_off_minute, release_minutes, shipments_per_hour, opens_minute, .. } =
            site;
        let Some(takes_seconds) = 3_600_u32.checked_div(*shipments_per_hour) else { return };
        let collected = collections.iter().enumerate();
        let collected = collected.map(|(n, of)| (format!("{at}.collections[{n}].cut_off_minute"), of.cut_off_minute));
        let fetched =
            (*pickup_cut_off_minute > 0).then(|| (format!("{at}.pickup_cut_off_minute"), *pickup_cut_off_minute));
        for (field, cut_off_minute) in collected.chain(fetched) {
            let open = cut_off_minute.saturating_sub(*opens_minute);
            let minutes = if *release_minutes > 0 { open.min(*release_minutes) } else { open };
            if u64::from(minutes) * 60 < u64::from(takes_seconds) {
                let message = format!(
                    "no shipment is ready by then: there are {minutes} minutes, and one takes {takes_seconds} seconds"
                );
                self.add(&field, Reason::InvalidValue, message);
            }
        }
    }

    fn channel(&mut self, at: &str, channel: &ChannelTerms, profiles: &Names<'_>) {
        let ChannelTerms {
            channel: _,
            nodes,
            kinds,
            priority,
            safety_stock,
            protected,
            profile,
            groups: _,
            credit_check: _,
        } = channel;
        self.nodes(&format!("{at}.nodes"), nodes);
        self.kinds(&format!("{at}.kinds"), kinds);
        self.range(&format!("{at}.priority"), i64::from(*priority), 0, 9);
        self.range(&format!("{at}.safety_stock"), *safety_stock, 0, 1_000_000_000);
        if !profile.is_empty() {
            self.known(&format!("{at}.profile"), "profile", profile, profiles);
        }
        self.count(&format!("{at}.protected"), protected.len(), 0, MAX_PROTECTED);
        let mut seen = BTreeSet::new();
        for (n, ProtectedUnits { item, units, percent, dates }) in protected.iter().enumerate() {
            let at = format!("{at}.protected[{n}]");
            self.keep(&format!("{at}.item"), ItemId::new(item).map(|_| ()));
            match percent {
                0 => self.range(&format!("{at}.units"), *units, 1, 1_000_000_000),
                _ if *units != 0 => {
                    self.add(&at, Reason::InvalidValue, "state units or a percentage, not both".to_owned())
                }
                _ => self.range(&format!("{at}.percent"), i64::from(*percent), 1, 100),
            }
            self.dates(&format!("{at}.dates"), dates.as_ref());
            if !seen.insert(item) {
                self.add(&format!("{at}.item"), Reason::DuplicateLine, format!("item {item} stands twice"));
            }
        }
    }

    fn profile(&mut self, at: &str, profile: &SourcingProfile) {
        let SourcingProfile {
            name: _,
            kinds,
            excluded_nodes,
            same_country: _,
            max_distance_km: _,
            max_silent_minutes: _,
            on_time_only: _,
            max_shipments,
            fallback,
            shipment_minor,
            per_100_km_minor,
            late_day_minor,
            transit_day_minor,
            load_minor,
            bid_price_percent,
            groups: _,
        } = profile;
        self.kinds(&format!("{at}.kinds"), kinds);
        self.nodes(&format!("{at}.excluded_nodes"), excluded_nodes);
        self.range(&format!("{at}.max_shipments"), i64::from(*max_shipments), 0, 1_000);
        if SplitFallback::try_from(*fallback).is_err() {
            self.add(&format!("{at}.fallback"), Reason::UnspecifiedEnum, format!("{fallback} is no fallback"));
        }
        let ratings = [
            ("shipment_minor", shipment_minor),
            ("per_100_km_minor", per_100_km_minor),
            ("late_day_minor", late_day_minor),
            ("transit_day_minor", transit_day_minor),
            ("load_minor", load_minor),
        ];
        for (field, minor) in ratings {
            self.price(&format!("{at}.{field}"), *minor);
        }
        self.range(&format!("{at}.bid_price_percent"), i64::from(bid_price_percent.unwrap_or(100)), 0, 1_000);
    }
}

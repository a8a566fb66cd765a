//! Network data as a TOML file, and its translation into the API's message.

use clap::ValueEnum;
use serde::Deserialize;
use stockmesh_proto::common::v1::NodeKind;
use stockmesh_proto::coordinator::v1 as api;
use stockmesh_tables::{CountryCode, Day as Date};

use super::master::KindArg;
use super::network_rules::Rule;

/// Shown in the command's help: a complete file that loads when pasted. Lines are short enough for a terminal not to wrap them.
pub(super) const FORMAT: &str = include_str!("network_example.toml");

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct File {
    /// The version that `network export` wrote the file from.
    pub(super) based_on: Option<u64>,
    #[serde(default)]
    dates_calendar: String,
    #[serde(default)]
    dimensional_cm3_per_kg: i64,
    #[serde(default, rename = "calendar")]
    calendars: Vec<Calendar>,
    #[serde(default, rename = "carrier")]
    carriers: Vec<Carrier>,
    #[serde(default, rename = "site")]
    sites: Vec<Site>,
    #[serde(default, rename = "group")]
    groups: Vec<Group>,
    #[serde(default, rename = "channel")]
    channels: Vec<Channel>,
    #[serde(default, rename = "profile")]
    profiles: Vec<Profile>,
    #[serde(default, rename = "rule")]
    rules: Vec<Rule>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Calendar {
    name: String,
    #[serde(default)]
    time_zone: String,
    #[serde(default)]
    days: Vec<Day>,
    #[serde(default)]
    holidays: Vec<Date>,
    #[serde(default)]
    extra_days: Vec<Date>,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Day {
    Mon = 1,
    Tue,
    Wed,
    Thu,
    Fri,
    Sat,
    Sun,
}

fn weekdays(days: &[Day]) -> Vec<u32> {
    days.iter().map(|day| *day as u32).collect()
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Carrier {
    name: String,
    #[serde(default)]
    title: String,
    #[serde(default)]
    calendar: String,
    #[serde(default, rename = "service")]
    services: Vec<Service>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Service {
    name: String,
    #[serde(default)]
    title: String,
    #[serde(default)]
    hazardous: bool,
    #[serde(default, rename = "zone")]
    zones: Vec<Zone>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Zone {
    name: String,
    #[serde(default)]
    title: String,
    #[serde(default)]
    countries: Vec<CountryCode>,
    #[serde(default)]
    postal_prefixes: Vec<String>,
    #[serde(default)]
    max_km: u32,
    #[serde(default)]
    transit_days: u32,
    rates: Vec<(i64, i64)>,
    #[serde(default)]
    further_kg: i64,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Site {
    #[serde(default)]
    nodes: Vec<String>,
    #[serde(default)]
    kinds: Vec<Kind>,
    calendar: String,
    #[serde(default)]
    collections: Vec<Collection>,
    #[serde(default)]
    shipments_per_day: u32,
    #[serde(default)]
    shipments_per_hour: u32,
    opens: Option<Minute>,
    #[serde(default)]
    preparation_days: u32,
    handling: Option<Handling>,
    pickup_cut_off: Option<Minute>,
    #[serde(default)]
    bring_pickups: bool,
    #[serde(default)]
    release_minutes: u32,
    #[serde(default)]
    capacities: Vec<Capacity>,
    #[serde(default)]
    shelf_units: i64,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Capacity {
    #[serde(default)]
    days: Vec<Day>,
    from: Option<Date>,
    until: Option<Date>,
    shipments: u32,
}

pub(super) fn date_range(from: Option<Date>, until: Option<Date>) -> Option<api::DateRange> {
    let [first_date, last_date] = [from, until].map(|date| date.map(String::from).unwrap_or_default());
    Some(api::DateRange { first_date, last_date }).filter(|range| *range != api::DateRange::default())
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Collection {
    carrier: String,
    service: String,
    cut_off: Minute,
    #[serde(default)]
    days: Vec<Day>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Handling {
    #[serde(default)]
    per_shipment: i64,
    #[serde(default)]
    per_unit: i64,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Group {
    name: String,
    #[serde(default)]
    title: String,
    nodes: Vec<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Channel {
    name: String,
    #[serde(default)]
    groups: Vec<String>,
    #[serde(default)]
    nodes: Vec<String>,
    #[serde(default)]
    kinds: Vec<Kind>,
    #[serde(default)]
    priority: u32,
    #[serde(default)]
    safety_stock: i64,
    #[serde(default)]
    protected: Vec<Protected>,
    #[serde(default)]
    profile: String,
    #[serde(default)]
    credit_check: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Protected {
    item: String,
    #[serde(default)]
    units: i64,
    #[serde(default)]
    percent: u32,
    from: Option<Date>,
    until: Option<Date>,
}

#[derive(Clone, Copy, Default, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Fallback {
    #[default]
    Split,
    Short,
    Refuse,
}

impl Fallback {
    pub(super) fn wire(self) -> i32 {
        match self {
            Self::Split => api::SplitFallback::Split.into(),
            Self::Short => api::SplitFallback::Short.into(),
            Self::Refuse => api::SplitFallback::Refuse.into(),
        }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Profile {
    name: String,
    #[serde(default)]
    groups: Vec<String>,
    #[serde(default)]
    kinds: Vec<Kind>,
    #[serde(default)]
    excluded_nodes: Vec<String>,
    #[serde(default)]
    same_country: bool,
    #[serde(default)]
    max_km: u32,
    #[serde(default)]
    max_silent_minutes: u32,
    #[serde(default)]
    on_time_only: bool,
    #[serde(default)]
    max_shipments: u32,
    #[serde(default)]
    fallback: Fallback,
    #[serde(default)]
    per_shipment: i64,
    #[serde(default)]
    per_100_km: i64,
    #[serde(default)]
    late_day: i64,
    #[serde(default)]
    transit_day: i64,
    #[serde(default)]
    load: i64,
    bid_price_percent: Option<u32>,
}

/// A node kind, spelled as for `node register --kind`.
#[derive(Clone, Copy, Deserialize)]
#[serde(try_from = "String")]
pub(super) struct Kind(NodeKind);

impl TryFrom<String> for Kind {
    type Error = String;
    fn try_from(text: String) -> Result<Self, String> {
        let known = || {
            KindArg::value_variants().iter().filter_map(|kind| Some(kind.to_possible_value()?.get_name().to_owned()))
        };
        let kind = KindArg::from_str(&text, false);
        kind.map(|kind| Self(kind.into()))
            .map_err(|_| format!("there is no kind of nodes {text:?}: {}", known().collect::<Vec<_>>().join(", ")))
    }
}

pub(super) fn kinds(kinds: &[Kind]) -> Vec<i32> {
    kinds.iter().map(|Kind(kind)| (*kind).into()).collect()
}

/// A time of day, from `00:01` to `24:00`.
#[derive(Clone, Copy, Deserialize)]
#[serde(try_from = "String")]
struct Minute(u32);

impl TryFrom<String> for Minute {
    type Error = String;
    fn try_from(text: String) -> Result<Self, String> {
        let read = |text: &str| {
            let (hour, minute) = text.split_once(':').filter(|(hour, minute)| hour.len() == 2 && minute.len() == 2)?;
            let (hour, minute): (u32, u32) = (hour.parse().ok()?, minute.parse().ok()?);
            Some(hour * 60 + minute).filter(|all| minute < 60 && (1..=1_440).contains(all))
        };
        read(&text).map(Self).ok_or_else(|| format!("{text:?} is no time of day like 16:00, from 00:01 to 24:00"))
    }
}

impl File {
    /// Converts the file to the API's message.
    pub(super) fn wire(self) -> api::NetworkData {
        let Self {
            based_on: _,
            dates_calendar,
            dimensional_cm3_per_kg,
            calendars,
            carriers,
            sites,
            groups,
            channels,
            profiles,
            rules,
        } = self;
        api::NetworkData {
            calendars: calendars.into_iter().map(Calendar::wire).collect(),
            carriers: carriers.into_iter().map(Carrier::wire).collect(),
            sites: sites.into_iter().map(Site::wire).collect(),
            channels: channels.into_iter().map(Channel::wire).collect(),
            profiles: profiles.into_iter().map(Profile::wire).collect(),
            dimensional_cm3_per_kg,
            groups: groups
                .into_iter()
                .map(|Group { name, title, nodes }| api::DistributionGroup { name, nodes, title })
                .collect(),
            rules: rules.into_iter().map(Rule::wire).collect(),
            calendar: dates_calendar,
        }
    }
}

impl Calendar {
    fn wire(self) -> api::Calendar {
        let Self { name, time_zone, days, holidays, extra_days } = self;
        let dates = |dates: Vec<Date>| dates.into_iter().map(String::from).collect();
        let (holidays, extra_days) = (dates(holidays), dates(extra_days));
        api::Calendar { name, time_zone, weekdays: weekdays(&days), holidays, extra_days, offsets: Vec::new() }
    }
}

impl Carrier {
    fn wire(self) -> api::Carrier {
        let Self { name, title, calendar, services } = self;
        let service = |Service { name, title, hazardous, zones }: Service| api::CarrierService {
            name,
            zones: zones.into_iter().map(Zone::wire).collect(),
            hazardous,
            title,
        };
        api::Carrier { name, calendar, services: services.into_iter().map(service).collect(), title }
    }
}

impl Zone {
    fn wire(self) -> api::Zone {
        let Self { name, title, countries, postal_prefixes, max_km, transit_days, rates, further_kg } = self;
        let step = |(up_to_grams, price_minor)| api::WeightStep { up_to_grams, price_minor };
        api::Zone {
            name,
            countries: countries.into_iter().map(String::from).collect(),
            postal_prefixes,
            max_distance_km: max_km,
            transit_days,
            steps: rates.into_iter().map(step).collect(),
            further_kg_minor: further_kg,
            title,
        }
    }
}

impl Site {
    fn wire(self) -> api::SiteTerms {
        let Self {
            nodes,
            kinds: of,
            calendar,
            collections,
            shipments_per_day,
            shipments_per_hour,
            opens,
            preparation_days,
            handling,
            pickup_cut_off,
            bring_pickups,
            release_minutes,
            capacities,
            shelf_units,
        } = self;
        let capacity = |Capacity { days, from, until, shipments }: Capacity| api::DayCapacity {
            weekdays: weekdays(&days),
            dates: date_range(from, until),
            shipments,
        };
        let collection = |Collection { carrier, service, cut_off, days }: Collection| api::Collection {
            carrier,
            service,
            cut_off_minute: cut_off.0,
            weekdays: weekdays(&days),
        };
        let handling =
            handling.map(|of| api::HandlingCosts { per_shipment_minor: of.per_shipment, per_unit_minor: of.per_unit });
        api::SiteTerms {
            nodes,
            kinds: kinds(&of),
            calendar,
            collections: collections.into_iter().map(collection).collect(),
            shipments_per_day,
            shipments_per_hour,
            opens_minute: opens.map_or(0, |minute| minute.0),
            preparation_days,
            handling,
            pickup_cut_off_minute: pickup_cut_off.map_or(0, |minute| minute.0),
            release_minutes,
            bring_pickups,
            capacities: capacities.into_iter().map(capacity).collect(),
            shelf_units,
        }
    }
}

impl Channel {
    fn wire(self) -> api::ChannelTerms {
        let Self { name, groups, nodes, kinds: of, priority, safety_stock, protected, profile, credit_check } = self;
        let kept = |Protected { item, units, percent, from, until }| api::ProtectedUnits {
            item,
            units,
            percent,
            dates: date_range(from, until),
        };
        api::ChannelTerms {
            channel: name,
            nodes,
            kinds: kinds(&of),
            priority,
            safety_stock,
            protected: protected.into_iter().map(kept).collect(),
            profile,
            groups,
            credit_check,
        }
    }
}

impl Profile {
    fn wire(self) -> api::SourcingProfile {
        api::SourcingProfile {
            name: self.name,
            kinds: kinds(&self.kinds),
            excluded_nodes: self.excluded_nodes,
            same_country: self.same_country,
            max_distance_km: self.max_km,
            max_silent_minutes: self.max_silent_minutes,
            on_time_only: self.on_time_only,
            max_shipments: self.max_shipments,
            fallback: self.fallback.wire(),
            shipment_minor: self.per_shipment,
            per_100_km_minor: self.per_100_km,
            late_day_minor: self.late_day,
            transit_day_minor: self.transit_day,
            load_minor: self.load,
            bid_price_percent: self.bid_price_percent,
            groups: self.groups,
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    pub(in crate::cli) fn parse(text: &str) -> Result<api::NetworkData, String> {
        stockmesh_tables::document(text.as_bytes().to_vec()).map(File::wire).map_err(|fault| fault.to_string())
    }

    #[test]
    fn the_example_of_the_help_is_read_whole() {
        let widest = FORMAT.lines().map(|line| line.chars().count()).max();
        assert!(
            widest < Some(80),
            "a terminal breaks lines of {widest:?} characters, and what it shows can't be pasted"
        );
        let data = parse(FORMAT).unwrap();
        let site = &data.sites[0];
        assert_eq!((site.collections[0].cut_off_minute, site.pickup_cut_off_minute), (960, 900));
        assert_eq!(data.calendars[0].weekdays, [1, 2, 3, 4, 5]);
        assert_eq!(data.channels[0].kinds, [NodeKind::DistributionCenter as i32, NodeKind::Store as i32]);
        assert_eq!(data.carriers[0].services[0].zones[0].steps[1].price_minor, 520);
        assert_eq!(data.profiles[0].bid_price_percent, Some(100));
        assert_eq!(data.calendars[0].holidays, ["2026-12-25", "2026-12-28"]);
        let saved = include_str!("../../../lib/tables/samples/network-toml-dates.toml");
        assert_eq!(parse(saved).unwrap().calendars[0].holidays, ["2026-12-25", "2026-12-28"]);
        let empty = include_str!("../../../lib/tables/samples/network-empty.toml");
        assert_eq!(parse(empty).unwrap_err(), "the file is empty");
    }

    #[test]
    fn what_is_wrong_is_said_with_its_line() {
        let cases = [
            ("[[calendar]]\nname = \"a\"\ndays = [\"monday\"]", "line 3"),
            ("[[site]]\ncalendar = \"a\"\npickup_cut_off = \"4pm\"", "\"4pm\" is no time of day"),
            ("[[site]]\ncalendar = \"a\"\nkinds = [\"shop\"]", "dark-store"),
            ("[[carriers]]\nname = \"a\"", "carriers"),
        ];
        for (text, told) in cases {
            let error = parse(text).expect_err(text);
            assert!(error.contains(told), "{error}");
        }
    }
}

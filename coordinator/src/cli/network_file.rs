//! Network data as a TOML file, and its translation into the API's message.

use clap::ValueEnum;
use serde::Deserialize;
use stockmesh_proto::common::v1::NodeKind;
use stockmesh_proto::coordinator::v1 as api;
use stockmesh_tables::{CountryCode, Day as Date};

use super::master::KindArg;

/// Shown in the command's help: a complete file that loads when pasted. Lines are short enough for a terminal not to wrap them.
pub(super) const FORMAT: &str = r#"# FILE, in TOML or JSON. Money is in minor units; times of day and dates
# are the site's own. This example is a whole file:
dimensional_cm3_per_kg = 5000        # 0 or left out: only weight counts

[[calendar]]
name = "uk"
time_zone = "Europe/London"
days = ["mon", "tue", "wed", "thu", "fri"]  # left out: these
holidays = [2026-12-25, 2026-12-28]
extra_days = [2026-12-19]

[[carrier]]
name = "royal-mail"
calendar = "uk"                      # when it delivers; left out: every day
[[carrier.service]]
name = "next-day"
hazardous = false
[[carrier.service.zone]]             # the first that fits is taken
name = "mainland"
countries = ["GB"]
postal_prefixes = []
max_km = 0
transit_days = 1
rates = [[1000, 350], [5000, 520]]   # up to grams, price
further_kg = 60

[[site]]
nodes = ["dc-1"]                     # or kinds = ["store"]
calendar = "uk"
collections = [
  { carrier = "royal-mail", service = "next-day", cut_off = "16:00" },
]
shipments_per_day = 4000
shipments_per_hour = 500             # for a van that can still be caught
opens = "06:00"
preparation_days = 0
handling = { per_shipment = 90, per_unit = 5 }
pickup_cut_off = "15:00"             # left out: nothing is fetched here
bring_pickups = false                # true: other nodes send what lacks
release_minutes = 240                # work goes out so long before its
                                     # cut-off; 0: at once

[[group]]                            # a distribution group
name = "north"
nodes = ["store-1", "store-2"]

[[channel]]
name = "web"
groups = []                          # with nodes and kinds, all count
kinds = ["distribution-center", "store"]
priority = 3                         # 1 (first) to 9
safety_stock = 1
protected = []                       # [{ item = "MUG-1", units = 50 }]
profile = "standard"
credit_check = false                 # true: what is bought on account
                                     # waits for finance

[[profile]]                          # "default" holds for channels without
name = "standard"
groups = []                          # only nodes of these; left out: all
same_country = true
max_km = 800
max_silent_minutes = 60
on_time_only = false
max_shipments = 2
fallback = "split"                   # or "short", "refuse"
per_shipment = 50
per_100_km = 0
late_day = 1000
transit_day = 0
load = 0
bid_price_percent = 100"#;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct File {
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
    calendar: String,
    #[serde(default, rename = "service")]
    services: Vec<Service>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Service {
    name: String,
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
    units: i64,
}

#[derive(Clone, Copy, Default, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Fallback {
    #[default]
    Split,
    Short,
    Refuse,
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
struct Kind(NodeKind);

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

fn kinds(kinds: &[Kind]) -> Vec<i32> {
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
        let Self { dimensional_cm3_per_kg, calendars, carriers, sites, groups, channels, profiles } = self;
        api::NetworkData {
            calendars: calendars.into_iter().map(Calendar::wire).collect(),
            carriers: carriers.into_iter().map(Carrier::wire).collect(),
            sites: sites.into_iter().map(Site::wire).collect(),
            channels: channels.into_iter().map(Channel::wire).collect(),
            profiles: profiles.into_iter().map(Profile::wire).collect(),
            dimensional_cm3_per_kg,
            groups: groups
                .into_iter()
                .map(|Group { name, nodes }| api::DistributionGroup { name, nodes, ..Default::default() })
                .collect(),
            ..Default::default()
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
        let Self { name, calendar, services } = self;
        let service = |Service { name, hazardous, zones }: Service| api::CarrierService {
            name,
            zones: zones.into_iter().map(Zone::wire).collect(),
            hazardous,
            ..Default::default()
        };
        api::Carrier { name, calendar, services: services.into_iter().map(service).collect(), ..Default::default() }
    }
}

impl Zone {
    fn wire(self) -> api::Zone {
        let Self { name, countries, postal_prefixes, max_km, transit_days, rates, further_kg } = self;
        let step = |(up_to_grams, price_minor)| api::WeightStep { up_to_grams, price_minor };
        api::Zone {
            name,
            countries: countries.into_iter().map(String::from).collect(),
            postal_prefixes,
            max_distance_km: max_km,
            transit_days,
            steps: rates.into_iter().map(step).collect(),
            further_kg_minor: further_kg,
            ..Default::default()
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
        } = self;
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
            ..Default::default()
        }
    }
}

impl Channel {
    fn wire(self) -> api::ChannelTerms {
        let Self { name, groups, nodes, kinds: of, priority, safety_stock, protected, profile, credit_check } = self;
        let kept = |Protected { item, units }| api::ProtectedUnits { item, units, ..Default::default() };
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
        let fallback = match self.fallback {
            Fallback::Split => api::SplitFallback::Split,
            Fallback::Short => api::SplitFallback::Short,
            Fallback::Refuse => api::SplitFallback::Refuse,
        };
        api::SourcingProfile {
            name: self.name,
            kinds: kinds(&self.kinds),
            excluded_nodes: self.excluded_nodes,
            same_country: self.same_country,
            max_distance_km: self.max_km,
            max_silent_minutes: self.max_silent_minutes,
            on_time_only: self.on_time_only,
            max_shipments: self.max_shipments,
            fallback: fallback.into(),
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
mod tests {
    use super::*;

    fn parse(text: &str) -> Result<api::NetworkData, String> {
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

//! Rules, zones and terms in people's words.
//!
//! Must not know: pages, the store.

use std::collections::BTreeMap;

use kit::web::locale::Locale;
use stockmesh_office_proto::v1::SiteProfile;
use stockmesh_proto::common::v1::NodeKind;
use stockmesh_proto::coordinator::v1::{
    DateRange, NetworkData, ProtectedUnits, RoutingRule, RoutingTier, RuleConditions, SplitFallback, Zone,
};
use stockmesh_service::text::sentence;
use stockmesh_types::time::{WEEKDAYS, clock};

use super::terms::{KINDS, Subject, Term, Value};
use crate::document::{carrier_name, group_name, service_name};
pub use crate::sites::week::written_days as days;

/// Entries of a long list that are named.
const NAMED: usize = 6;

/// The business that network data speaks of.
#[derive(Default)]
pub struct Names {
    pub locale: Locale,
    pub time_zone: String,
    /// By name, retired ones included.
    pub sites: Vec<SiteProfile>,
    /// Paths of the items' categories, by the value that rules know them by.
    pub categories: BTreeMap<String, String>,
}

/// `a, b or c`.
pub fn joined(words: &[String], last: &str) -> String {
    match words {
        [first @ .., end] if !first.is_empty() => format!("{} {last} {end}", first.join(", ")),
        _ => words.concat(),
    }
}

/// Like [`joined`], and counts the rest of a long list.
pub fn some_of(mut words: Vec<String>) -> String {
    if words.len() > NAMED + 1 {
        let more = words.split_off(NAMED).len();
        words.push(format!("{more} more"));
    }
    joined(&words, "and")
}

pub fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

pub fn weekday(day: u32) -> &'static str {
    (1..).zip(WEEKDAYS).find(|(number, _)| *number == day).map_or("Unknown", |(_, name)| name)
}

pub fn weight(grams: i64) -> String {
    if grams < 1_000 || grams % 10 != 0 {
        return format!("{grams} g");
    }
    format!("{} kg", format!("{}.{:03}", grams / 1_000, grams % 1_000).trim_end_matches('0').trim_end_matches('.'))
}

/// A kind of sites within a sentence.
pub fn kind(kind: i32) -> String {
    match NodeKind::try_from(kind).unwrap_or_default() {
        NodeKind::MarketplaceWarehouse => "marketplace warehouse".to_owned(),
        kind => desk_base::sites::kind_words(kind).to_lowercase(),
    }
}

impl Names {
    pub fn site(&self, node: &str) -> String {
        let details = self.sites.iter().find(|site| site.node == node).and_then(|site| site.details.as_ref());
        details.map(|details| details.name.as_str()).filter(|name| !name.is_empty()).unwrap_or(node).to_owned()
    }

    pub fn money(&self, minor: i64) -> String {
        self.locale.money(minor, self.locale.currency())
    }

    /// `All stores and Leeds`.
    pub fn subjects(&self, subjects: &[Subject]) -> String {
        let has_all = KINDS.iter().all(|kind| subjects.contains(&Subject::Kind((*kind).into())));
        let name = |subject: &Subject| match subject {
            Subject::Kind(_) if has_all => None,
            Subject::Kind(of) => Some(format!("all {}s", kind(*of))),
            Subject::Node(node) => Some(self.site(node)),
        };
        let all = has_all.then(|| "all sites".to_owned());
        sentence(&some_of(all.into_iter().chain(subjects.iter().filter_map(name)).collect()))
    }

    /// `from Mon 1 Nov to Fri 5 Nov`; empty without dates.
    pub fn dates(&self, first: &str, last: &str) -> String {
        match (self.locale.day(first), self.locale.day(last)) {
            (from, until) if until.is_empty() => {
                if from.is_empty() {
                    from
                } else {
                    format!("from {from}")
                }
            }
            (from, until) if from.is_empty() => format!("until {until}"),
            (from, _) if first == last => format!("on {from}"),
            (from, until) => format!("from {from} to {until}"),
        }
    }

    fn range(&self, dates: Option<&DateRange>) -> String {
        dates.map(|dates| self.dates(&dates.first_date, &dates.last_date)).unwrap_or_default()
    }

    /// `postcodes BT or IM in United Kingdom`; empty: anywhere.
    fn area(&self, countries: &[String], prefixes: &[String]) -> String {
        let country = |code: &String| match self.locale.country(code) {
            name if name.starts_with("United ") || name == "Netherlands" => format!("the {name}"),
            name => name,
        };
        let countries = joined(&countries.iter().map(country).collect::<Vec<_>>(), "or");
        match (prefixes.is_empty(), countries.is_empty()) {
            (true, _) => countries,
            (false, true) => format!("postcodes {}", joined(prefixes, "or")),
            (false, false) => format!("postcodes {} in {countries}", joined(prefixes, "or")),
        }
    }

    fn orders(&self, data: &NetworkData, conditions: &RuleConditions) -> String {
        let RuleConditions {
            channels,
            countries,
            postal_prefixes,
            services,
            min_value_minor,
            max_value_minor,
            currency_code,
            categories,
            dates,
        } = conditions;
        let any = |list: &[String], name: &dyn Fn(&String) -> String| {
            joined(&list.iter().map(name).collect::<Vec<_>>(), "or")
        };
        let channel = |code: &String| if code == "web" { "Web".to_owned() } else { self.locale.channel(code) };
        let money = |minor: &i64| self.locale.money(*minor, currency_code);
        let value = match (min_value_minor, max_value_minor) {
            (0, 0) => String::new(),
            (least, 0) => format!("{} or more", money(least)),
            (0, most) => format!("up to {}", money(most)),
            (least, most) => format!("{} to {}", money(least), money(most)),
        };
        let clauses = [
            ("to", self.area(countries, postal_prefixes)),
            ("by", any(services, &|service| service_name(data, "", service))),
            ("of", value),
            ("with an item of", any(categories, &|id| self.categories.get(id).unwrap_or(id).clone())),
            ("placed", self.range(dates.as_ref())),
        ];
        let stated = clauses.iter().filter(|(_, words)| !words.is_empty());
        let clauses = stated.map(|(word, words)| format!(" {word} {words}")).collect::<Vec<_>>().concat();
        match (channels.is_empty(), clauses.is_empty()) {
            (true, true) => "All orders".to_owned(),
            (true, false) => format!("Orders{clauses}"),
            (false, _) => format!("{} orders{clauses}", any(channels, &channel)),
        }
    }

    fn tier(&self, data: &NetworkData, tier: &RoutingTier, is_first: bool) -> String {
        let RoutingTier { nodes, kinds, groups } = tier;
        let kinds = kinds.iter().map(|of| format!("any {}", kind(*of)));
        let groups = groups.iter().map(|group| format!("any site of {}", group_name(data, group)));
        let all: Vec<String> = nodes.iter().map(|node| self.site(node)).chain(kinds).chain(groups).collect();
        match (all.is_empty(), is_first) {
            (true, true) => "any site".to_owned(),
            (true, false) => "any other site".to_owned(),
            (false, _) => joined(&all, "or"),
        }
    }

    /// `Web orders to Ireland ship from Warrington, then from any store, in at most 2 parcels.`
    pub fn rule(&self, data: &NetworkData, rule: &RoutingRule) -> String {
        let RoutingRule { name: _, conditions, tiers, max_shipments, fallback: _, avoid_split, keep_day } = rule;
        let tiers: Vec<String> = tiers.iter().enumerate().map(|(at, tier)| self.tier(data, tier, at == 0)).collect();
        let tiers = if tiers.is_empty() { "any site".to_owned() } else { tiers.join(", then from ") };
        let parcels = match max_shipments {
            0 => String::new(),
            1 => ", in one parcel".to_owned(),
            most => format!(", in at most {most} parcels"),
        };
        let beyond = match rule.fallback() {
            SplitFallback::Split if *max_shipments > 0 => " where possible",
            SplitFallback::Refuse if *max_shipments > 0 => ", or are refused",
            _ => "",
        };
        let first = match (keep_day, avoid_split) {
            (true, true) => " Arriving on time comes first, then fewer parcels.",
            (true, false) => " Arriving on time comes first.",
            (false, true) => " Fewer parcels come first.",
            (false, false) => "",
        };
        let orders = self.orders(data, &conditions.clone().unwrap_or_default());
        format!("{orders} ship from {tiers}{parcels}{beyond}.{first}")
    }

    /// `To Ireland in 2 days`.
    pub fn reach(&self, zone: &Zone) -> String {
        let area = self.area(&zone.countries, &zone.postal_prefixes);
        let area = if area.is_empty() { "Anywhere".to_owned() } else { format!("To {area}") };
        let distance =
            if zone.max_distance_km > 0 { format!(" within {} km", zone.max_distance_km) } else { String::new() };
        match zone.transit_days {
            0 => format!("{area}{distance} on the same day"),
            1 => format!("{area}{distance} on the next day"),
            days => format!("{area}{distance} in {days} days"),
        }
    }

    pub fn rates(&self, zone: &Zone) -> String {
        let steps = zone
            .steps
            .iter()
            .map(|step| format!("{} up to {}", self.money(step.price_minor), weight(step.up_to_grams)));
        let further =
            (zone.further_kg_minor > 0).then(|| format!("{} for each further kg", self.money(zone.further_kg_minor)));
        steps.chain(further).collect::<Vec<_>>().join(", ")
    }

    /// `20% until Fri 5 Nov`.
    pub fn kept(&self, kept: &ProtectedUnits) -> String {
        let amount = match (kept.percent, kept.units) {
            (0, 1) => "1 unit".to_owned(),
            (0, units) => format!("{} units", self.locale.number(units)),
            (percent, _) => format!("{percent}%"),
        };
        format!("{amount} {}", self.range(kept.dates.as_ref())).trim_end().to_owned()
    }

    /// The label of a term. `documents` are searched for the names of carriers.
    pub fn term(&self, documents: &[&NetworkData], term: &Term) -> String {
        let service = |carrier: &str, service: &str| service_label(documents, carrier, service);
        match term {
            Term::Weekdays => "Working days".to_owned(),
            Term::Holidays => "Holidays".to_owned(),
            Term::ExtraDays => "Extra working days".to_owned(),
            Term::TimeZone => "Time zone".to_owned(),
            Term::CutOff(carrier, name) => format!("Cut-off of {}", service(carrier, name)),
            Term::CollectedOn(carrier, name) => format!("Collection days of {}", service(carrier, name)),
            Term::PerDay => "Orders a day".to_owned(),
            Term::OnWeekday(day) => format!("Orders on {}s", weekday(*day)),
            Term::OnDates(first, last, on) if on.is_empty() => format!("Orders a day {}", self.dates(first, last)),
            Term::OnDates(first, last, on) => format!("Orders on {} {}", days(on), self.dates(first, last)),
            Term::PerHour => "Orders an hour".to_owned(),
            Term::Opens => "Packing begins at".to_owned(),
            Term::Preparation => "Extra days to prepare".to_owned(),
            Term::Release => "Minutes before the cut-off that work is sent".to_owned(),
            Term::PerShipment => "Handling cost a parcel".to_owned(),
            Term::PerUnit => "Handling cost a unit".to_owned(),
            Term::Shelf => "Units kept for the shelf".to_owned(),
            Term::Pickup => "Cut-off for pickup".to_owned(),
            Term::BringPickups => "Bring missing goods for pickups".to_owned(),
        }
    }

    /// The value of a term; empty if it is not set.
    pub fn value(&self, term: &Term, value: Option<&Value>) -> String {
        match (term, value) {
            (_, None) => String::new(),
            (Term::CutOff(..) | Term::Opens | Term::Pickup, Some(Value::Number(minute))) => {
                clock(u32::try_from(*minute).unwrap_or(0))
            }
            (Term::PerShipment | Term::PerUnit, Some(Value::Number(minor))) => self.money(*minor),
            (Term::BringPickups, _) => "Yes".to_owned(),
            (_, Some(Value::Number(number))) => number.to_string(),
            (_, Some(Value::Days(list))) => days(list),
            (_, Some(Value::Dates(dates))) => dates.join(", "),
            (_, Some(Value::Text(text))) => text.clone(),
        }
    }
}

/// `DPD Next day`, from the first of the documents that has the service.
pub fn service_label(documents: &[&NetworkData], carrier: &str, service: &str) -> String {
    let has = |data: &&&NetworkData| {
        data.carriers.iter().any(|one| one.name == carrier && one.services.iter().any(|one| one.name == service))
    };
    let none = NetworkData::default();
    let data = documents.iter().find(has).copied().unwrap_or(&none);
    format!("{} {}", carrier_name(data, carrier), service_name(data, carrier, service))
}

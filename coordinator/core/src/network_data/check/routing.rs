//! Checks of routing rules, and of the other parts of network data that need feature level 7.

use std::collections::BTreeSet;

use stockmesh_proto::coordinator::v1::{
    DateRange, DayCapacity, NetworkData, RoutingRule, RuleConditions, SplitFallback,
};
use stockmesh_types::{BusinessDate, Currency, Reason};

use super::{Check, Names};

const MAX_TITLE: usize = 60;
/// Entries of one condition.
const MAX_LISTED: usize = 1_000;

/// Whether the data has anything that a replica of feature level 6 would drop.
pub(crate) fn has_routing(data: &NetworkData) -> bool {
    let services = || data.carriers.iter().flat_map(|carrier| &carrier.services);
    let mut titles = (data.carriers.iter().map(|carrier| &carrier.title))
        .chain(services().map(|service| &service.title))
        .chain(services().flat_map(|service| &service.zones).map(|zone| &zone.title))
        .chain(data.groups.iter().map(|group| &group.title));
    !data.rules.is_empty()
        || !data.calendar.is_empty()
        || titles.any(|title| !title.is_empty())
        || data.sites.iter().any(|site| site.shelf_units != 0 || !site.capacities.is_empty())
        || data.channels.iter().flat_map(|of| &of.protected).any(|of| of.percent > 0 || of.dates.is_some())
}

impl Check {
    pub(super) fn title(&mut self, field: &str, title: &str) {
        if title.chars().count() > MAX_TITLE || title.contains(char::is_control) {
            self.add(field, Reason::InvalidValue, format!("a name is one line of at most {MAX_TITLE} characters"));
        }
    }

    pub(super) fn dates(&mut self, at: &str, dates: Option<&DateRange>) {
        let Some(DateRange { first_date, last_date }) = dates else { return };
        for (field, date) in [("first_date", first_date), ("last_date", last_date)] {
            if !date.is_empty() {
                self.keep(&format!("{at}.{field}"), BusinessDate::parse(date).map(|_| ()));
            }
        }
        if !last_date.is_empty() && last_date < first_date {
            self.add(&format!("{at}.last_date"), Reason::InvalidDate, "the last day is before the first".to_owned());
        }
    }

    pub(super) fn capacities(&mut self, at: &str, capacities: &[DayCapacity]) {
        self.count(&format!("{at}.capacities"), capacities.len(), 0, 200);
        for (n, DayCapacity { weekdays, dates, shipments: _ }) in capacities.iter().enumerate() {
            self.weekdays(&format!("{at}.capacities[{n}].weekdays"), weekdays);
            self.dates(&format!("{at}.capacities[{n}].dates"), dates.as_ref());
        }
    }

    pub(super) fn rules(&mut self, rules: &[RoutingRule], groups: &Names<'_>, services: &Names<'_>) {
        self.count("rules", rules.len(), 0, 200);
        let mut names = BTreeSet::new();
        for (n, rule) in rules.iter().enumerate() {
            let RoutingRule { name, conditions, tiers, max_shipments, fallback, avoid_split: _, keep_day: _ } = rule;
            let at = format!("rules[{n}]");
            self.title(&format!("{at}.name"), name);
            if name.trim().is_empty() {
                self.add(&format!("{at}.name"), Reason::MissingField, "a name is missing".to_owned());
            } else if !names.insert(name) {
                self.add(&format!("{at}.name"), Reason::DuplicateLine, format!("{name:?} stands twice"));
            }
            if let Some(conditions) = conditions {
                self.conditions(&format!("{at}.conditions"), conditions, services);
            }
            self.count(&format!("{at}.tiers"), tiers.len(), 0, 8);
            for (n, tier) in tiers.iter().enumerate() {
                self.nodes(&format!("{at}.tiers[{n}].nodes"), &tier.nodes);
                self.kinds(&format!("{at}.tiers[{n}].kinds"), &tier.kinds);
                self.groups(&format!("{at}.tiers[{n}].groups"), &tier.groups, groups);
            }
            self.range(&format!("{at}.max_shipments"), i64::from(*max_shipments), 0, 1_000);
            if SplitFallback::try_from(*fallback).is_err() {
                self.add(&format!("{at}.fallback"), Reason::UnspecifiedEnum, format!("{fallback} is no fallback"));
            }
        }
    }

    fn conditions(&mut self, at: &str, conditions: &RuleConditions, known_services: &Names<'_>) {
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
        let lists = [("channels", channels), ("countries", countries), ("postal_prefixes", postal_prefixes)];
        for (field, list) in lists.into_iter().chain([("services", services), ("categories", categories)]) {
            self.count(&format!("{at}.{field}"), list.len(), 0, MAX_LISTED);
        }
        for (n, channel) in channels.iter().enumerate() {
            self.name(&format!("{at}.channels[{n}]"), channel);
        }
        self.destinations(at, countries, postal_prefixes);
        for (n, service) in services.iter().enumerate() {
            self.known(&format!("{at}.services[{n}]"), "service", service, known_services);
        }
        self.range(&format!("{at}.min_value_minor"), *min_value_minor, 0, i64::MAX);
        if *max_value_minor != 0 && max_value_minor < min_value_minor {
            let message = "the greatest value is below the least".to_owned();
            self.add(&format!("{at}.max_value_minor"), Reason::InvalidValue, message);
        }
        if (*min_value_minor, *max_value_minor) != (0, 0) {
            self.keep(&format!("{at}.currency_code"), Currency::new(currency_code).map(|_| ()));
        }
        self.dates(&format!("{at}.dates"), dates.as_ref());
    }
}

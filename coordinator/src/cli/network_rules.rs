//! The routing rules of a network file, and their translation into the API's message.
//!
//! Must not know: the file's other parts.

use serde::Deserialize;
use stockmesh_proto::coordinator::v1 as api;
use stockmesh_tables::{CountryCode, Day as Date};

use super::network_file::{Fallback, Kind, date_range, kinds};

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Rule {
    name: String,
    channels: Vec<String>,
    countries: Vec<CountryCode>,
    postal_prefixes: Vec<String>,
    services: Vec<String>,
    min_value: i64,
    max_value: i64,
    currency: String,
    categories: Vec<String>,
    from: Option<Date>,
    until: Option<Date>,
    tiers: Vec<Tier>,
    max_shipments: u32,
    fallback: Option<Fallback>,
    avoid_split: bool,
    keep_day: bool,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Tier {
    nodes: Vec<String>,
    kinds: Vec<Kind>,
    groups: Vec<String>,
}

impl Rule {
    pub(super) fn wire(self) -> api::RoutingRule {
        let conditions = api::RuleConditions {
            channels: self.channels,
            countries: self.countries.into_iter().map(String::from).collect(),
            postal_prefixes: self.postal_prefixes,
            services: self.services,
            min_value_minor: self.min_value,
            max_value_minor: self.max_value,
            currency_code: self.currency,
            categories: self.categories,
            dates: date_range(self.from, self.until),
        };
        let tier = |Tier { nodes, kinds: of, groups }: Tier| api::RoutingTier { nodes, kinds: kinds(&of), groups };
        api::RoutingRule {
            name: self.name,
            conditions: Some(conditions).filter(|conditions| *conditions != api::RuleConditions::default()),
            tiers: self.tiers.into_iter().map(tier).collect(),
            max_shipments: self.max_shipments,
            fallback: self.fallback.map_or(0, Fallback::wire),
            avoid_split: self.avoid_split,
            keep_day: self.keep_day,
        }
    }
}

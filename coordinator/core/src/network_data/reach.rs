//! Finds routing rules that no registered site can meet. Their orders would wait for ever.
//!
//! The answer depends on the nodes of the moment, so it is a check of input and never part of `apply`.
//! Must not know: stock.

use stockmesh_proto::common::v1::NodeKind;
use stockmesh_proto::coordinator::v1::NetworkData;
use stockmesh_types::{Reason, Reject};

use super::{Rule, Terms};
use crate::State;
use crate::records::NodeRecord;

impl State {
    /// A problem for each rule that no site can meet, in data that has no other problem.
    #[must_use]
    pub fn unmet_rules(&self, data: &NetworkData) -> Vec<Reject> {
        if data.rules.is_empty() {
            return Vec::new();
        }
        let terms = Terms::of(0, data.clone());
        let problem = |(n, rule): (usize, &Rule)| {
            let message = format!("no site can meet the rule {:?}: {}", rule.data.name, self.obstacle(&terms, rule)?);
            Some(Reject::new(Reason::InvalidValue, message).field(format!("rules[{n}].tiers")))
        };
        terms.rules.iter().enumerate().filter_map(problem).collect()
    }

    fn obstacle(&self, terms: &Terms, rule: &Rule) -> Option<String> {
        let ships = |node: &&NodeRecord| {
            let kind = node.fixed.kind;
            kind != NodeKind::MarketplaceWarehouse && rule.tier(node.id.as_str(), kind).is_some()
        };
        let sites: Vec<&NodeRecord> = self.nodes.iter().filter(ships).collect();
        if sites.is_empty() {
            // Network data may be set before the first node is registered.
            return (self.nodes.len() > 0).then(|| "its tiers have no site".to_owned());
        }
        let conditions = rule.data.conditions.clone().unwrap_or_default();
        for channel in &conditions.channels {
            let may =
                |node: &&NodeRecord| terms.limits(channel).is_none_or(|of| of.allow(node.id.as_str(), node.fixed.kind));
            if !sites.iter().any(may) {
                return Some(format!("the channel {channel} may use none of its sites"));
            }
        }
        let delivers = |services: &[String], countries: &[String]| {
            sites.iter().any(|node| match terms.site(node.id.as_str(), node.fixed.kind) {
                None => services.is_empty(),
                Some(site) => site.collections.iter().filter_map(|of| terms.service(of.service)).any(|service| {
                    (services.is_empty() || services.iter().any(|name| *name == *service.name))
                        && (countries.is_empty() || countries.iter().any(|country| service.reaches(country)))
                }),
            })
        };
        if !delivers(&[], &[]) {
            return Some("no carrier collects at its sites".to_owned());
        }
        if let Some(service) = conditions.services.iter().find(|of| !delivers(std::slice::from_ref(of), &[])) {
            return Some(format!("the service {service} is collected at none of its sites"));
        }
        let country =
            conditions.countries.iter().find(|of| !delivers(&conditions.services, std::slice::from_ref(of)))?;
        Some(format!("no carrier that collects at its sites delivers to {country}"))
    }
}

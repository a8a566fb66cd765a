//! Routing rules, prepared for queries: the rule that an order follows, and the tier of each site in it.
//!
//! Must not know: stock, costs, the search.

use stockmesh_proto::common::v1::{NodeKind, Order};
use stockmesh_proto::coordinator::v1::{RoutingRule, RuleConditions};
use stockmesh_proto::prices::order_total_minor;
use stockmesh_types::country_code;

use super::calendar::Days;
use super::terms::Nodes;

#[derive(Debug)]
pub(crate) struct Rule {
    pub data: RoutingRule,
    tiers: Vec<Nodes>,
    days: Days,
}

impl Rule {
    /// `grouped` gives the nodes of distribution groups.
    pub(super) fn of(data: &RoutingRule, grouped: impl Fn(&[String]) -> Vec<String>) -> Self {
        let tiers =
            data.tiers.iter().map(|tier| Nodes::of(&[tier.nodes.clone(), grouped(&tier.groups)].concat(), &tier.kinds));
        let days = Days::of(data.conditions.as_ref().and_then(|conditions| conditions.dates.as_ref()));
        Self { data: data.clone(), tiers: tiers.collect(), days }
    }

    /// The tier of a site, from 0; `None`: the site does not ship by this rule.
    pub fn tier(&self, node: &str, kind: NodeKind) -> Option<u32> {
        if self.tiers.is_empty() {
            return Some(0);
        }
        (0..).zip(&self.tiers).find(|(_, tier)| tier.allow(node, kind)).map(|(number, _)| number)
    }

    /// Whether the rule applies to an order that was placed on a local `day`.
    pub fn fits(&self, order: &Order, day: i64, has_category: impl Fn(&str) -> bool) -> bool {
        let Some(conditions) = &self.data.conditions else { return true };
        let RuleConditions {
            channels,
            countries,
            postal_prefixes,
            services,
            min_value_minor,
            max_value_minor,
            currency_code,
            categories,
            dates: _,
        } = conditions;
        let any = |list: &[String], holds: &dyn Fn(&str) -> bool| list.is_empty() || list.iter().any(|of| holds(of));
        let (country, code) = order.ship_to.as_ref().map_or(("", ""), |to| (&to.country_code, &to.postal_code));
        let service = order.delivery.as_ref().map_or("", |delivery| &delivery.service);
        let has_value = || {
            let total = order_total_minor(order);
            order.currency_code == *currency_code
                && total >= *min_value_minor
                && (*max_value_minor == 0 || total <= *max_value_minor)
        };
        self.days.contains(day)
            && any(channels, &|channel| channel == order.channel)
            && any(countries, &|other| country_code(other) == country_code(country))
            && any(postal_prefixes, &|prefix| stockmesh_places::has_prefix(country, code, prefix))
            && any(services, &|other| other == service)
            && ((*min_value_minor, *max_value_minor) == (0, 0) || has_value())
            && any(categories, &has_category)
    }
}

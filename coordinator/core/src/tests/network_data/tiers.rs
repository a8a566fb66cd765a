//! Tests routing rules against a model that tries every way to ship an order.

use proptest::prelude::*;
use stockmesh_proto::coordinator::v1::{DateRange, DayCapacity, HandlingCosts, RoutingRule, RoutingTier};

use super::super::world::item_name;
use super::*;
use crate::network_data::day_text;

/// Prices of a parcel, by its grams.
const STEPS: [(i64, i64); 3] = [(300, 300), (800, 420), (5_000, 600)];
const TIERS: usize = 3;

#[derive(Clone, Debug)]
struct Site {
    /// `TIERS`: in none.
    tier: usize,
    stock: [i64; 3],
    shelf: i64,
    handling: i64,
    preparation_days: u32,
    /// It has no room on the first day that it could ship.
    is_full: bool,
}

#[derive(Clone, Debug)]
struct Case {
    sites: Vec<Site>,
    wanted: [i64; 3],
    max_shipments: u32,
    avoid_split: bool,
    keep_day: bool,
}

/// Units by site, then item.
type Way = Vec<[i64; 3]>;

fn case() -> impl Strategy<Value = Case> {
    let site = (0..=TIERS, [0..4i64, 0..4i64, 0..4i64], 0..2i64, 0..3i64, 0..2u32, prop::bool::weighted(0.25))
        .prop_map(|(tier, stock, shelf, handling, preparation_days, is_full)| Site {
            tier,
            stock,
            shelf,
            handling: handling * 150,
            preparation_days,
            is_full,
        });
    (prop::collection::vec(site, 2..6), [1..4i64, 0..3i64, 0..3i64], 0..4u32, any::<bool>(), any::<bool>()).prop_map(
        |(sites, wanted, max_shipments, avoid_split, keep_day)| Case {
            sites,
            wanted,
            max_shipments,
            avoid_split,
            keep_day,
        },
    )
}

impl Case {
    fn world(&self) -> World {
        let mut world = World::with(3, self.sites.len());
        let mut data = data();
        data.calendars.push(Calendar { name: "daily".into(), weekdays: (1..=7).collect(), ..Calendar::default() });
        data.carriers[0].calendar.clear();
        data.carriers[0].services[0].zones = vec![zone("all", 1, &STEPS)];
        let collections = vec![Collection { cut_off_minute: 1_440, ..data.sites[0].collections[0].clone() }];
        data.sites.clear();
        // An empty tier would have every site.
        let mut tiers = vec![RoutingTier { nodes: vec!["elsewhere".into()], ..RoutingTier::default() }; TIERS + 1];
        for (n, site) in self.sites.iter().enumerate() {
            let node = format!("n{n}");
            for (item, units) in site.stock.iter().enumerate().filter(|(_, units)| **units > 0) {
                world.grant(&node, &item_name(item), *units);
            }
            let first = day_text(START_MS / DAY_MS + i64::from(site.preparation_days));
            let dates = Some(DateRange { first_date: first.clone(), last_date: first });
            data.sites.push(SiteTerms {
                nodes: vec![node.clone()],
                calendar: "daily".into(),
                collections: collections.clone(),
                preparation_days: site.preparation_days,
                handling: Some(HandlingCosts { per_shipment_minor: site.handling, per_unit_minor: site.handling / 50 }),
                shelf_units: site.shelf,
                capacities: site.is_full.then(|| DayCapacity { dates, ..DayCapacity::default() }).into_iter().collect(),
                ..SiteTerms::default()
            });
            tiers[site.tier].nodes.push(node);
        }
        tiers.truncate(TIERS);
        let Self { max_shipments, avoid_split, keep_day, .. } = *self;
        let fallback = SplitFallback::Refuse.into();
        data.rules = vec![RoutingRule {
            name: "r".into(),
            conditions: None,
            tiers,
            max_shipments,
            fallback,
            avoid_split,
            keep_day,
        }];
        set(&mut world, data);
        world
    }

    fn available(&self, site: usize, item: usize) -> i64 {
        let Site { tier, stock, shelf, .. } = &self.sites[site];
        if *tier == TIERS { 0 } else { (stock[item] - shelf).max(0) }
    }

    /// Every way to ship all units that can be had.
    fn ways(&self) -> Vec<Way> {
        let mut ways = vec![vec![[0; 3]; self.sites.len()]];
        for item in 0..3 {
            for site in 0..self.sites.len() {
                let more = |way: Way| {
                    let left = self.wanted[item] - way.iter().map(|units| units[item]).sum::<i64>();
                    (0..=left.min(self.available(site, item))).map(move |units| {
                        let mut way = way.clone();
                        way[site][item] = units;
                        way
                    })
                };
                ways = ways.into_iter().flat_map(more).collect();
            }
            let had: i64 = (0..self.sites.len()).map(|site| self.available(site, item)).sum();
            ways.retain(|way| way.iter().map(|units| units[item]).sum::<i64>() == had.min(self.wanted[item]));
        }
        ways
    }

    /// Lower is better, in the order of the manual. `None`: too many parcels.
    fn score(&self, way: &Way) -> Option<[i64; 8]> {
        let [mut arrival, mut parcels, mut last_tier, mut tier_units, mut full, mut cost, mut far] = [0; 7];
        for (n, (site, units)) in (0..).zip(self.sites.iter().zip(way)).filter(|(_, (_, units))| **units != [0; 3]) {
            let (count, grams) = (units.iter().sum::<i64>(), 100 * units[0] + 200 * units[1] + 300 * units[2]);
            arrival = arrival.max(i64::from(site.preparation_days) + i64::from(site.is_full));
            parcels += 1;
            last_tier = last_tier.max(site.tier as i64);
            tier_units += count * site.tier as i64;
            full += i64::from(site.is_full);
            cost +=
                STEPS.iter().find(|(up_to, _)| grams <= *up_to).unwrap().1 + site.handling + site.handling / 50 * count;
            // Node n is n degrees north of the customer.
            far += n;
        }
        let (day, split) = (arrival * i64::from(self.keep_day), parcels * i64::from(self.avoid_split));
        (self.max_shipments == 0 || parcels <= self.max_shipments.into())
            .then_some([day, split, last_tier, tier_units, full, cost, parcels, far])
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(600))]

    #[test]
    fn tiers_agree_with_trying_every_way(case in case()) {
        let names = ["A", "B", "C"];
        let lines: Vec<(&str, i64)> = names.into_iter().zip(case.wanted).filter(|(_, units)| *units > 0).collect();
        let quote = decide::quote(&case.world().state, &Overlay::new(), &order("q", ShortagePolicy::Backorder, &lines));
        let ways = case.ways();
        let Some(best) = ways.iter().filter_map(|way| case.score(way)).min() else {
            prop_assert_eq!(reason(quote), Reason::TooManyShipments);
            return Ok(());
        };
        let (quote, mut way) = (quote.unwrap(), vec![[0; 3]; case.sites.len()]);
        for units in &quote.units {
            let item = names.iter().position(|name| *name == lines[units.line as usize - 1].0).unwrap();
            way[units.node[1..].parse::<usize>().unwrap()][item] = units.units;
        }
        prop_assert!(ways.contains(&way), "{:?}", way);
        prop_assert_eq!(case.score(&way), Some(best), "{:?}", way);
        prop_assert_eq!(quote.sourcing.unwrap().total_minor, best[5], "no weight reaches the cost");
    }
}

//! The sample's routing: made-up carriers and their rates, the sites' collections and capacities, the rules, and a paused store.
//!
//! Every site and carrier works on all seven days, so that the sample has work on any of them.
//!
//! Must not know: items and orders.

use stockmesh_proto::common::v1::NodeKind;
use stockmesh_proto::coordinator::v1::network_data_service_client::NetworkDataServiceClient;
use stockmesh_proto::coordinator::v1::network_service_client::NetworkServiceClient;
use stockmesh_proto::coordinator::v1::{
    Calendar, Carrier, CarrierService, Collection, DayCapacity, DistributionGroup, HandlingCosts, NetworkData,
    NodeChange, NodeClosure, NodeClosures, RoutingRule, RoutingTier, RuleConditions, SetNetworkDataRequest, SiteTerms,
    SplitFallback, UpdateNodesRequest, WeightStep, Zone,
};

use super::company::{DAVENTRY, GLASGOW, LONDON, NORWICH, STORES, TRURO, WAREHOUSE};
use super::{Shop, TIME_ZONE};

const CALENDAR: &str = "london";
/// Carrier and service. The simulated carrier's labels name the first.
const STANDARD: (&str, &str) = ("example-post", "standard");
const EXPRESS: (&str, &str) = ("sample-express", NEXT_DAY);
pub(super) const NEXT_DAY: &str = "next-day";
const SOUTH_WEST: &str = "south-west";
pub(super) const PAUSED: &str = NORWICH;
const PAUSE_DAYS: i64 = 6;

fn words(text: &str) -> Vec<String> {
    text.split_whitespace().map(str::to_owned).collect()
}

fn calendar() -> Calendar {
    Calendar { name: CALENDAR.into(), time_zone: TIME_ZONE.into(), weekdays: (1..=7).collect(), ..Calendar::default() }
}

/// A zone of the UK, with the price of a parcel of up to 1 kg.
fn zone(title: &str, transit_days: u32, price_minor: i64) -> Zone {
    let step = |(kg, more): (i64, i64)| WeightStep { up_to_grams: kg * 1_000, price_minor: price_minor + more };
    Zone {
        name: title.to_lowercase().replace(' ', "-"),
        title: title.into(),
        countries: words("GB"),
        transit_days,
        steps: [(1, 0), (2, 60), (5, 190), (15, 450)].map(step).into(),
        further_kg_minor: 40,
        ..Zone::default()
    }
}

fn carriers() -> Vec<Carrier> {
    let carrier = |(carrier, service): (&str, &str), title: &str, service_title: &str, zones| Carrier {
        name: carrier.into(),
        title: title.into(),
        calendar: String::new(),
        services: vec![CarrierService { name: service.into(), title: service_title.into(), zones, hazardous: false }],
    };
    let highlands = |days, price_minor| Zone {
        postal_prefixes: words("IV KW HS ZE"),
        ..zone("Highlands and Islands", days, price_minor)
    };
    let standard = vec![
        highlands(3, 545),
        Zone { max_distance_km: 120, ..zone("Local", 1, 285) },
        Zone { max_distance_km: 250, ..zone("Regional", 2, 325) },
        zone("National", 2, 375),
        Zone { countries: Vec::new(), ..zone("Abroad", 5, 995) },
    ];
    let express = vec![highlands(2, 1_195), zone("National", 1, 595)];
    vec![
        carrier(STANDARD, "Example Post", "Standard", standard),
        carrier(EXPRESS, "Sample Express", "Next day", express),
    ]
}

fn collection((carrier, service): (&str, &str), hour: u32) -> Collection {
    Collection { carrier: carrier.into(), service: service.into(), cut_off_minute: hour * 60, weekdays: Vec::new() }
}

/// Terms of a site that ships without limit.
fn terms(collections: Vec<Collection>) -> SiteTerms {
    SiteTerms {
        calendar: CALENDAR.into(),
        collections,
        pickup_cut_off_minute: 16 * 60,
        bring_pickups: true,
        ..SiteTerms::default()
    }
}

fn sites() -> Vec<SiteTerms> {
    let warehouse = |node, shipments_per_day| SiteTerms {
        nodes: words(node),
        shipments_per_day,
        handling: Some(HandlingCosts { per_shipment_minor: 85, per_unit_minor: 10 }),
        ..terms(vec![collection(STANDARD, 24), collection(EXPRESS, 20)])
    };
    let store = SiteTerms {
        kinds: vec![NodeKind::Store.into()],
        shipments_per_day: 12,
        // Saturday's staff serve the shop floor.
        capacities: vec![DayCapacity { weekdays: vec![6], dates: None, shipments: 8 }],
        shipments_per_hour: 6,
        opens_minute: 9 * 60,
        handling: Some(HandlingCosts { per_shipment_minor: 190, per_unit_minor: 30 }),
        shelf_units: 2,
        ..terms(vec![collection(STANDARD, 16)])
    };
    let london = SiteTerms {
        nodes: words(LONDON),
        kinds: Vec::new(),
        // Later than the warehouses, so that its rule applies at any time of day.
        collections: vec![collection(STANDARD, 17), collection(EXPRESS, 21)],
        handling: Some(HandlingCosts { per_shipment_minor: 230, per_unit_minor: 35 }),
        ..store.clone()
    };
    vec![warehouse(WAREHOUSE, 80), warehouse(DAVENTRY, 40), london, store]
}

fn rules() -> Vec<RoutingRule> {
    let of_kind = |kind: NodeKind| RoutingTier { kinds: vec![kind.into()], ..RoutingTier::default() };
    let (warehouses, stores) = (of_kind(NodeKind::DistributionCenter), of_kind(NodeKind::Store));
    let site = |node| RoutingTier { nodes: words(node), ..RoutingTier::default() };
    let first = |tier| vec![tier, warehouses.clone(), stores.clone()];
    let to =
        |prefixes| RuleConditions { countries: words("GB"), postal_prefixes: words(prefixes), ..Default::default() };
    let rule = |name: &str, conditions, tiers| RoutingRule {
        name: name.into(),
        conditions: Some(conditions),
        tiers,
        max_shipments: 2,
        fallback: SplitFallback::Split.into(),
        ..RoutingRule::default()
    };
    let exports = RuleConditions { countries: words("IE FR DE NL BE"), ..Default::default() };
    let trade = RuleConditions { channels: words("wholesale"), ..Default::default() };
    let next_day = RuleConditions { services: words(NEXT_DAY), ..to("EC WC NW SE SW") };
    let scotland = to("AB DD EH FK G1 G2 G3 G4 G5 G6 G7 G8 IV KA KY ML PA PH");
    let south_west = RoutingTier { groups: words(SOUTH_WEST), ..RoutingTier::default() };
    vec![
        rule("Exports from Leeds", exports, vec![site(WAREHOUSE)]),
        RoutingRule { avoid_split: true, ..rule("Trade orders in one piece", trade, vec![warehouses.clone()]) },
        RoutingRule { keep_day: true, ..rule("Next day in London", next_day, first(site(LONDON))) },
        rule("Scotland from Glasgow", scotland, first(site(GLASGOW))),
        RoutingRule {
            avoid_split: true,
            ..rule("South West from its stores", to("BA BS EX PL TA TQ TR"), first(south_west))
        },
        RoutingRule {
            conditions: None,
            ..rule("Warehouses first", RuleConditions::default(), vec![warehouses.clone(), stores.clone()])
        },
    ]
}

pub(super) async fn publish(shop: &Shop) -> anyhow::Result<()> {
    let nodes = vec![STORES[1].into(), TRURO.into()];
    let data = Some(NetworkData {
        calendars: vec![calendar()],
        calendar: CALENDAR.into(),
        carriers: carriers(),
        sites: sites(),
        groups: vec![DistributionGroup { name: SOUTH_WEST.into(), title: "South West stores".into(), nodes }],
        rules: rules(),
        ..NetworkData::default()
    });
    let request = SetNetworkDataRequest { request_id: shop.request_id("routing"), data, ..Default::default() };
    call!(shop.sam.coordinator, NetworkDataServiceClient, set_network_data, request).map(drop)
}

pub(super) async fn pause_store(shop: &Shop) -> anyhow::Result<()> {
    let midnight = |days| {
        let date: jiff::civil::Date = shop.in_days(days).parse()?;
        anyhow::Ok(date.in_tz(TIME_ZONE)?.timestamp().as_millisecond())
    };
    let pause = NodeClosure { from_time_ms: midnight(0)?, until_time_ms: midnight(PAUSE_DAYS)?, pause: true };
    let closures = Some(NodeClosures { closures: vec![pause] });
    let changes = vec![NodeChange { node: PAUSED.into(), closures, ..NodeChange::default() }];
    let request = UpdateNodesRequest { request_id: shop.request_id("pause"), changes };
    call!(shop.sam.coordinator, NetworkServiceClient, update_nodes, request).map(drop)
}

/// Network data of the simulator's smaller shop: a carrier collects from these sites daily at 17:00, and takes a day to deliver.
#[must_use]
pub fn deliveries(sites: &[&str]) -> NetworkData {
    let steps = vec![WeightStep { up_to_grams: 30_000, price_minor: 395 }];
    let zone = Zone { name: "all".into(), transit_days: 1, steps, further_kg_minor: 100, ..Zone::default() };
    let service = CarrierService { name: STANDARD.1.into(), zones: vec![zone], ..CarrierService::default() };
    let carrier = Carrier { name: STANDARD.0.into(), services: vec![service], ..Carrier::default() };
    let nodes = sites.iter().copied().map(str::to_owned).collect();
    let site = SiteTerms { nodes, ..terms(vec![collection(STANDARD, 17)]) };
    NetworkData { calendars: vec![calendar()], carriers: vec![carrier], sites: vec![site], ..NetworkData::default() }
}

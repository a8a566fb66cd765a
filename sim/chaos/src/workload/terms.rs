//! Network data, closures and bid prices: sites' working days, carrier collections, routing rules, the value of scarce units. The workload changes them often and
//! occasionally withdraws them all.

use rand::RngExt;
use stockmesh_proto::common::v1::NodeKind;
use stockmesh_proto::coordinator::v1::{
    BidPrice, Calendar, Carrier, CarrierService, ChannelTerms, Collection, NetworkData, NodeChange, NodeClosure,
    NodeClosures, OffsetChange, RoutingRule, RoutingTier, SiteTerms, SourcingProfile, SplitFallback, WeightStep, Zone,
};
use stockmesh_proto::raft::v1::command::Kind;
use stockmesh_proto::raft::v1::{SetBidPrices, SetNetworkData, UpdateNodes};

use super::super::world::World;
use super::network::{day, some_site, state, wire_key};
use super::{ITEMS, one_of};

/// Services that customers may choose while there is network data.
pub(super) const SERVICES: [&str; 2] = ["parcel", "express"];

/// Replaces all network data, mostly without an expected version.
pub(super) fn network_data(world: &mut World, at: u64) -> Option<Kind> {
    let present = state(world, at).network_data_version();
    let expected_version = if world.chance(200) { present } else { 0 };
    let data = if world.chance(150) { NetworkData::default() } else { some_data(world)? };
    Some(Kind::SetNetworkData(SetNetworkData { data: Some(data), expected_version }))
}

fn some_data(world: &mut World) -> Option<NetworkData> {
    let holiday = day(world, 1);
    // The next minute: a shipment that does not leave at once has missed it.
    let soon = u32::try_from(world.true_ms() / 60_000 % 1_440).ok()? + 1;
    let random = &mut world.random;
    let in_london = random.random_range(0..2) == 0;
    let calendar = Calendar {
        name: "work".into(),
        // The leader resolves zones: this one was on winter time since October.
        time_zone: if in_london { "Europe/London".into() } else { String::new() },
        offsets: if in_london { vec![OffsetChange { from_time_ms: 0, offset_seconds: 0 }] } else { Vec::new() },
        weekdays: (1..=7).collect(),
        holidays: if random.random_range(0..3) == 0 { vec![holiday] } else { Vec::new() },
        ..Calendar::default()
    };
    let service = |name: &str, transit_days, price_minor| {
        let steps = vec![WeightStep { up_to_grams: 2_000, price_minor }];
        let zone = Zone { name: "all".into(), transit_days, steps, further_kg_minor: 90, ..Zone::default() };
        CarrierService { name: name.into(), zones: vec![zone], ..CarrierService::default() }
    };
    let services = vec![service(SERVICES[0], 2, 400), service(SERVICES[1], 0, 900)];
    let mut site = |kind: NodeKind| {
        let cut_off_minute = *one_of(random, &[soon, soon, 960, 1_440])?;
        let collection = |service: &&str| Collection {
            carrier: "post".into(),
            service: (*service).to_owned(),
            cut_off_minute,
            ..Collection::default()
        };
        Some(SiteTerms {
            kinds: vec![kind.into()],
            calendar: "work".into(),
            collections: SERVICES.iter().map(collection).collect(),
            shipments_per_day: *one_of(random, &[0, 3, 20])?,
            shipments_per_hour: *one_of(random, &[0, 0, 30])?,
            preparation_days: random.random_range(0..2),
            pickup_cut_off_minute: 1_200,
            release_minutes: [0, 60, 600][(soon % 3) as usize],
            bring_pickups: soon % 4 < 3,
            ..SiteTerms::default()
        })
    };
    let sites = vec![site(NodeKind::DistributionCenter)?, site(NodeKind::Store)?];
    let fallback = *one_of(random, &[SplitFallback::Split, SplitFallback::Short])?;
    let profile = SourcingProfile {
        name: "default".into(),
        max_shipments: random.random_range(0..3),
        fallback: fallback.into(),
        late_day_minor: 500,
        load_minor: 100,
        ..SourcingProfile::default()
    };
    let channel = ChannelTerms {
        channel: "web".into(),
        safety_stock: random.random_range(0..2),
        credit_check: random.random_range(0..2) == 0,
        ..ChannelTerms::default()
    };
    let tier = |kind: NodeKind| RoutingTier { kinds: vec![kind.into()], ..RoutingTier::default() };
    let mut tiers = vec![tier(NodeKind::DistributionCenter), tier(NodeKind::Store)];
    tiers.rotate_left(random.random_range(0..2));
    let rule = RoutingRule {
        name: "All orders".into(),
        tiers,
        max_shipments: random.random_range(0..3),
        fallback: fallback.into(),
        avoid_split: random.random_range(0..2) == 0,
        keep_day: random.random_range(0..2) == 0,
        ..RoutingRule::default()
    };
    Some(NetworkData {
        rules: if random.random_range(0..3) == 0 { Vec::new() } else { vec![rule] },
        calendars: vec![calendar],
        carriers: vec![Carrier { name: "post".into(), services, ..Carrier::default() }],
        sites,
        channels: vec![channel],
        profiles: vec![profile],
        ..NetworkData::default()
    })
}

/// Pauses a site for some seconds, now or soon, or opens it again.
pub(super) fn closure(world: &mut World) -> Kind {
    let from_time_ms = world.true_ms() + 1_000 * world.random.random_range(0..3);
    let until_time_ms = from_time_ms + 1_000 * world.random.random_range(1..20);
    let closure = NodeClosure { from_time_ms, until_time_ms, pause: world.chance(700) };
    let closures = Some(NodeClosures { closures: world.chance(800).then_some(closure).into_iter().collect() });
    Kind::UpdateNodes(UpdateNodes {
        changes: vec![NodeChange { node: some_site(world), closures, ..NodeChange::default() }],
    })
}

/// Bid prices: the value of units to orders that are still expected.
pub(super) fn bid_prices(world: &mut World) -> Option<Kind> {
    let mut prices = Vec::new();
    for item in &ITEMS[..world.random.random_range(1..4)] {
        let (node, price_minor) = (some_site(world), world.random.random_range(-2..5) * 100);
        prices.push(BidPrice { stock_key: wire_key(item), node, price_minor });
    }
    Some(Kind::SetBidPrices(SetBidPrices { prices, replace: world.chance(200) }))
}

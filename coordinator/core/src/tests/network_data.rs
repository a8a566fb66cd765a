//! Tests network data: three sites in three time zones, their collections, carriers, capacities, channels and profiles.

use stockmesh_proto::common::v1::{self as wire, ShortagePolicy};
use stockmesh_proto::coordinator::v1::{
    Calendar, Carrier, CarrierService, ChannelTerms, Collection, DistributionGroup, Fence, NetworkData, OffsetChange,
    ProtectedUnits, SiteTerms, SourcingProfile, SplitFallback, WeightStep, Zone,
};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{ShipmentDispatched, ShipmentLine};
use stockmesh_proto::raft::v1::command::Kind;
use stockmesh_proto::raft::v1::{SetNetworkData, UpdateItems};
use stockmesh_types::{BusinessDate, DAY_MS, Reason, Reject};

use super::audit::audit;
use super::world::{START_MS, World, hash, item, key, order};
use crate::decide::{self, OrderDecision, Overlay};
use crate::{Answer, State};

mod dates;
mod moves;
mod pickups;
mod places;
mod release;
mod routing;
mod rules;
mod storm;
mod tiers;
mod waiting;

fn day(text: &str) -> i64 {
    BusinessDate::parse(text).unwrap().days()
}

/// Offsets in hours from a date on, at an hour of UTC.
fn offsets(changes: &[(&str, i64, i32)]) -> Vec<OffsetChange> {
    let change = |(date, hour, offset): &(&str, i64, i32)| OffsetChange {
        from_time_ms: day(date) * DAY_MS + hour * 3_600_000,
        offset_seconds: offset * 3_600,
    };
    changes.iter().map(change).collect()
}

/// The zones of n0, n1 and n2, as they change in the spring of 2027.
fn zones() -> [(&'static str, Vec<OffsetChange>); 3] {
    [
        ("london", offsets(&[("2026-10-25", 1, 0), ("2027-03-28", 1, 1)])),
        ("new-york", offsets(&[("2026-11-01", 6, -5), ("2027-03-14", 7, -4)])),
        ("sydney", offsets(&[("2026-10-03", 16, 11), ("2027-04-03", 16, 10)])),
    ]
}

fn zone(name: &str, transit_days: u32, steps: &[(i64, i64)]) -> Zone {
    let step =
        |(up_to_grams, price_minor): &(i64, i64)| WeightStep { up_to_grams: *up_to_grams, price_minor: *price_minor };
    Zone {
        name: name.into(),
        transit_days,
        steps: steps.iter().map(step).collect(),
        further_kg_minor: 100,
        ..Zone::default()
    }
}

fn channel(name: &str, nodes: &[&str]) -> ChannelTerms {
    let nodes = nodes.iter().map(|node| (*node).to_owned()).collect();
    ChannelTerms { channel: name.into(), nodes, ..ChannelTerms::default() }
}

/// Sites n0 to n2 work on weekdays. Channels site-0 to site-2 may use one site each. A carrier collects a slow and a fast service at 16:00, and
/// delivers on every day but Sunday.
pub(super) fn data() -> NetworkData {
    let calendar = |(name, offsets): (&str, Vec<OffsetChange>)| Calendar {
        name: name.into(),
        time_zone: name.into(),
        holidays: if name == "london" { vec!["2027-03-26".into(), "2027-03-29".into()] } else { Vec::new() },
        offsets,
        ..Calendar::default()
    };
    let mut calendars: Vec<Calendar> = zones().into_iter().map(calendar).collect();
    calendars.push(Calendar { name: "post".into(), weekdays: (1..=6).collect(), ..Calendar::default() });
    let service = |name: &str, zones: Vec<Zone>| CarrierService {
        name: name.into(),
        zones,
        hazardous: name == "slow",
        ..Default::default()
    };
    let services = vec![
        service("slow", vec![zone("all", 3, &[(500, 300), (1_000, 350), (5_000, 600)])]),
        service("fast", vec![zone("all", 1, &[(1_000, 700), (5_000, 1_100)])]),
    ];
    let collection = |service: &str| Collection {
        carrier: "post".into(),
        service: service.into(),
        cut_off_minute: 960,
        weekdays: Vec::new(),
    };
    let site = |(n, (calendar, _)): (usize, (&str, Vec<OffsetChange>))| SiteTerms {
        nodes: vec![format!("n{n}")],
        calendar: calendar.into(),
        collections: vec![collection("slow"), collection("fast")],
        ..SiteTerms::default()
    };
    NetworkData {
        calendars,
        carriers: vec![Carrier { name: "post".into(), calendar: "post".into(), services, ..Default::default() }],
        sites: zones().into_iter().enumerate().map(site).collect(),
        channels: (0..3).map(|n| channel(&format!("site-{n}"), &[&format!("n{n}")])).collect(),
        ..NetworkData::default()
    }
}

fn set(world: &mut World, data: NetworkData) {
    let answer = world.write(Kind::SetNetworkData(SetNetworkData { data: Some(data), expected_version: 0 }));
    assert!(matches!(answer, Ok(Answer::NetworkDataSet { .. })), "{answer:?}");
}

/// Items A (100 g) and B (200 g), nodes n0 to n3 with units of each; n3 has no entry in the data.
fn world(data: NetworkData) -> World {
    let mut world = World::with(2, 4);
    for node in 0..4 {
        world.grant(&format!("n{node}"), "A", 50);
        world.grant(&format!("n{node}"), "B", 50);
    }
    set(&mut world, data);
    world
}

fn bytes(state: &State) -> Vec<crate::SnapshotChunk> {
    state.snapshot().chunks().collect()
}

/// An order that only n0 may ship.
fn from_site_0(id: &str, lines: &[(&str, i64)]) -> wire::Order {
    wire::Order { channel: "site-0".into(), ..order(id, ShortagePolicy::Backorder, lines) }
}

/// Two A of the first line of order `o` leave.
fn parcel_of_two(allocation: Option<wire::AllocationId>) -> Fact {
    let line = ShipmentLine {
        allocation,
        line: 1,
        stock_key: Some(key("A")),
        shipped_total: 2,
        quantity: 2,
        ..ShipmentLine::default()
    };
    let lines = vec![line];
    Fact::ShipmentDispatched(ShipmentDispatched {
        shipment_id: "s".into(),
        order_id: "o".into(),
        lines,
        ..Default::default()
    })
}

fn reason(result: Result<impl std::fmt::Debug, Reject>) -> Reason {
    result.unwrap_err().reason
}

#[test]
fn what_is_wrong_with_network_data_is_listed_whole() {
    let world = World::with(1, 1);
    assert!(world.state.network_data_problems(&data()).is_empty());
    type Spoil = fn(&mut NetworkData);
    let cases: [(&str, Reason, Spoil); 23] = [
        ("calendars[1].name", Reason::DuplicateLine, |data| data.calendars[1].name = "london".into()),
        ("calendars[0].name", Reason::InvalidId, |data| data.calendars[0].name = "Greater London".into()),
        ("calendars[0].holidays[1]", Reason::InvalidDate, |data| data.calendars[0].holidays[1] = "2027-02-29".into()),
        ("calendars[0].extra_days", Reason::InvalidValue, |data| {
            data.calendars[0].extra_days = vec!["2027-03-26".into()]
        }),
        ("calendars[3].weekdays", Reason::InvalidValue, |data| data.calendars[3].weekdays = vec![0]),
        ("calendars[3].time_zone", Reason::InvalidValue, |data| data.calendars[3].time_zone = "Mars/Olympus".into()),
        ("carriers[0].calendar", Reason::InvalidValue, |data| data.carriers[0].calendar = "none".into()),
        ("carriers[0].services", Reason::MissingField, |data| {
            data.carriers[0].services.clear();
            data.sites.clear();
        }),
        ("carriers[0].services[0].zones[0].steps", Reason::InvalidValue, |data| {
            data.carriers[0].services[0].zones[0].steps[1].price_minor = 1;
        }),
        ("carriers[0].services[0].zones[0].countries[0]", Reason::InvalidPlace, |data| {
            data.carriers[0].services[0].zones[0].countries = vec!["UKX".into()];
        }),
        ("sites[0].calendar", Reason::InvalidValue, |data| data.sites[0].calendar = "paris".into()),
        ("sites[1].nodes", Reason::DuplicateLine, |data| data.sites[1].nodes = vec!["n0".into()]),
        ("sites[0].nodes", Reason::MissingField, |data| data.sites[0].nodes.clear()),
        ("sites[0].collections[0].service", Reason::InvalidValue, |data| {
            data.sites[0].collections[0].service = "x".into()
        }),
        ("sites[0].collections[1]", Reason::DuplicateLine, |data| data.sites[0].collections[1].service = "slow".into()),
        ("sites[0].collections[0].cut_off_minute", Reason::InvalidValue, |data| {
            data.sites[0].collections[0].cut_off_minute = 1_441;
        }),
        ("sites[0].collections[0].cut_off_minute", Reason::InvalidValue, |data| {
            // A shipment takes two minutes, and the carrier comes after one.
            (data.sites[0].shipments_per_hour, data.sites[0].opens_minute) = (30, 0);
            data.sites[0].collections[0].cut_off_minute = 1;
        }),
        ("channels[0].profile", Reason::InvalidValue, |data| {
            data.channels = vec![ChannelTerms { channel: "web".into(), profile: "p".into(), ..Default::default() }];
        }),
        ("channels[0].protected[0].units", Reason::InvalidValue, |data| {
            let protected = vec![ProtectedUnits { item: "A".into(), units: 0, ..Default::default() }];
            data.channels = vec![ChannelTerms { channel: "web".into(), protected, ..Default::default() }];
        }),
        ("profiles[0].late_day_minor", Reason::InvalidValue, |data| {
            data.profiles = vec![SourcingProfile { name: "p".into(), late_day_minor: -1, ..Default::default() }];
        }),
        ("channels[0].groups[0]", Reason::InvalidValue, |data| data.channels[0].groups = vec!["north".into()]),
        ("groups[0].nodes", Reason::MissingField, |data| {
            data.groups = vec![DistributionGroup { name: "north".into(), nodes: Vec::new(), ..Default::default() }];
        }),
        ("profiles[0].fallback", Reason::UnspecifiedEnum, |data| {
            data.profiles = vec![SourcingProfile { name: "p".into(), fallback: 9, ..Default::default() }];
        }),
    ];
    let mut all = 0;
    for (field, reason, spoil) in cases {
        let mut spoilt = data();
        spoil(&mut spoilt);
        let problems = world.state.network_data_problems(&spoilt);
        let found = problems.iter().find(|problem| problem.field == field && problem.reason == reason);
        assert!(found.is_some(), "{field}: {problems:?}");
        all = all.max(problems.len());
    }
    let mut spoilt = data();
    cases.iter().take(6).for_each(|(_, _, spoil)| spoil(&mut spoilt));
    assert!(world.state.network_data_problems(&spoilt).len() >= 6, "all of them at once");
}

#[test]
fn data_is_replaced_by_version_and_survives_a_snapshot() {
    let mut world = world(data());
    let command = |expected_version| Kind::SetNetworkData(SetNetworkData { data: Some(data()), expected_version });
    assert_eq!(reason(world.write(command(7))), Reason::PolicyChanged);
    assert_eq!(world.write(command(1)), Ok(Answer::NetworkDataSet { version: 2 }));
    let mut broken = data();
    broken.sites[0].calendar = "paris".into();
    let refused = world.write(Kind::SetNetworkData(SetNetworkData { data: Some(broken), expected_version: 0 }));
    assert_eq!(refused.unwrap_err().field, "data.sites[0].calendar");
    assert_eq!(world.state.network_data(), (data(), 2));
    world.place(&order("o", ShortagePolicy::Backorder, &[("A", 1)])).unwrap();
    let restored = State::restore(bytes(&world.state)).unwrap();
    assert_eq!(bytes(&restored), bytes(&world.state));
    assert_eq!(restored.network_data(), (data(), 2));
    assert_eq!(restored.order(&stockmesh_types::OrderId::new("o").unwrap()), Some(world.order("o")));
}

#[test]
fn without_network_data_nothing_is_said_of_days() {
    let mut world = World::with(1, 2);
    world.grant("n0", "A", 5);
    let before = world.place(&order("o", ShortagePolicy::Backorder, &[("A", 1)])).unwrap();
    let sourcing = before.sourcing.unwrap();
    assert_eq!((sourcing.delivery_date.as_str(), sourcing.network_version, before.shipments.len()), ("", 0, 0));
    // Data that says nothing is none, and orders are sourced as before.
    set(&mut world, NetworkData::default());
    let after = world.place(&order("p", ShortagePolicy::Backorder, &[("A", 1)])).unwrap().sourcing.unwrap();
    assert_eq!(after, sourcing);
    assert!(world.state.network.all_planned().is_empty());
}

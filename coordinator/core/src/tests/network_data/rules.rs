//! Tests fences, ratings, channels and pickups: which node ships, and why the others do not.

use stockmesh_proto::common::v1::{DeliveryTerms, ItemAttributes, NodeKind};
use stockmesh_proto::coordinator::v1::{BidPrice, Item};
use stockmesh_proto::raft::v1::SetBidPrices;
use stockmesh_types::{ItemId, StockKey};

use super::*;

fn profile(change: impl FnOnce(&mut SourcingProfile)) -> SourcingProfile {
    let mut profile = SourcingProfile { name: "default".into(), late_day_minor: 1_000, ..SourcingProfile::default() };
    change(&mut profile);
    profile
}

fn nodes_of(sourcing: &stockmesh_proto::coordinator::v1::SourcingSummary) -> Vec<(&str, i64)> {
    sourcing.chosen.iter().map(|part| (part.node.as_str(), part.units)).collect()
}

fn quoted(state: &State, asked: &wire::Order) -> stockmesh_proto::coordinator::v1::SourcingSummary {
    decide::quote(&state.without_order_ids(), &Overlay::new(), asked).unwrap().sourcing.unwrap()
}

fn plain(lines: &[(&str, i64)]) -> wire::Order {
    order("q", ShortagePolicy::Backorder, lines)
}

/// Nodes kept out of an order for one A, by fence.
fn fences(data: NetworkData, asked: &wire::Order) -> Vec<(Fence, u32)> {
    let explained = decide::explain(&world(data).state, asked).unwrap();
    explained.excluded.iter().map(|of| (of.fence(), of.nodes)).collect()
}

#[test]
fn every_fence_is_named_with_its_nodes() {
    let asked = plain(&[("A", 1)]);
    let with = |change: fn(&mut SourcingProfile)| {
        let mut data = data();
        data.profiles = vec![profile(change)];
        data
    };
    assert_eq!(fences(data(), &asked), [(Fence::Dearer, 3)]);
    assert_eq!(fences(data(), &from_site_0("q", &[("A", 1)])), [(Fence::Channel, 3)]);
    let excluded = with(|profile| profile.excluded_nodes = vec!["n0".into(), "n3".into()]);
    assert_eq!(fences(excluded, &asked), [(Fence::Dearer, 1), (Fence::Profile, 2)]);
    let stores = with(|profile| profile.kinds = vec![NodeKind::Store.into()]);
    assert_eq!(fences(stores, &asked), [(Fence::Profile, 4)]);
    let mut north = with(|profile| profile.groups = vec!["north".into()]);
    north.groups =
        vec![DistributionGroup { name: "north".into(), nodes: vec!["n1".into(), "n2".into()], ..Default::default() }];
    assert_eq!(fences(north.clone(), &asked), [(Fence::Dearer, 1), (Fence::Profile, 2)]);
    north.profiles.clear();
    north.channels.push(ChannelTerms { groups: vec!["north".into()], ..channel("web", &["n3"]) });
    assert_eq!(fences(north, &asked), [(Fence::Dearer, 2), (Fence::Channel, 1)], "its own nodes, and the group's");
    // Nodes stand 0, 111, 222 and 334 km away.
    let near = with(|profile| profile.max_distance_km = 150);
    assert_eq!(fences(near, &asked), [(Fence::Dearer, 1), (Fence::Distance, 2)]);
    let mut abroad = asked.clone();
    abroad.ship_to.as_mut().unwrap().country_code = "FR".into();
    assert_eq!(fences(with(|profile| profile.same_country = true), &abroad), [(Fence::Country, 4)]);
    // Nobody is heard of for longer than a minute before the first entry, and all were in the last.
    assert_eq!(fences(with(|profile| profile.max_silent_minutes = 1), &asked), [(Fence::Dearer, 3)]);
    let fast = |deliver_by: &str| DeliveryTerms {
        service: "fast".into(),
        deliver_by: deliver_by.into(),
        ..Default::default()
    };
    let chosen = wire::Order { delivery: Some(fast("")), ..asked.clone() };
    assert_eq!(fences(data(), &chosen), [(Fence::Dearer, 2), (Fence::Service, 1)]);
    let hurried = wire::Order { delivery: Some(fast("2026-11-18")), ..asked.clone() };
    assert_eq!(fences(with(|profile| profile.on_time_only = true), &hurried), [(Fence::Service, 1), (Fence::Late, 3)]);
    let mut full = data();
    full.sites[0].collections[0].weekdays = vec![7];
    full.sites[0].collections.truncate(1);
    assert_eq!(fences(full, &from_site_0("q", &[("A", 1)])), [(Fence::Channel, 3), (Fence::Capacity, 1)]);
    let mut stocked = data();
    stocked.channels.push(ChannelTerms { safety_stock: 50, ..channel("web", &[]) });
    assert_eq!(fences(stocked, &asked), [(Fence::SafetyStock, 4)]);
}

#[test]
fn the_latest_shipping_day_moves_an_order_to_a_dearer_site_that_meets_it() {
    let mut data = data();
    data.sites[0].preparation_days = 3;
    data.channels.push(channel("web", &["n0", "n1"]));
    let (world, asked) = (world(data), plain(&[("A", 1)]));
    let shipped = |ship_by: String| {
        let order = wire::Order { delivery: Some(DeliveryTerms { ship_by, ..Default::default() }), ..asked.clone() };
        let [part] = quoted(&world.state, &order).chosen.try_into().unwrap();
        (part.node, part.ship_date, part.late_days)
    };
    let (cheapest, slow_day, _) = shipped(String::new());
    let day_before = BusinessDate::from_days(day(&slow_day) - 1).to_string();
    let (node, ship_date, late_days) = shipped(day_before.clone());
    assert_eq!((cheapest.as_str(), node.as_str(), late_days), ("n0", "n1", 0));
    assert!(ship_date <= day_before, "{ship_date}");
    assert_eq!(shipped(slow_day).0, "n0");
}

#[test]
fn hazardous_goods_go_by_the_services_that_take_them() {
    let mut world = world(data());
    let attributes = Some(ItemAttributes { hazardous: true, ..ItemAttributes::default() });
    let dangerous = Item { attributes, ..item("A", 100) };
    world.write(Kind::UpdateItems(UpdateItems { items: vec![dangerous], allow_missing: false })).unwrap();
    let mut asked = from_site_0("q", &[("A", 1)]);
    asked.delivery = Some(DeliveryTerms { deliver_by: "2026-11-19".into(), ..Default::default() });
    let sourcing = quoted(&world.state, &asked);
    assert_eq!(
        (sourcing.chosen[0].service.as_str(), sourcing.chosen[0].late_days),
        ("slow", 2),
        "fast does not take it"
    );
    asked.delivery = Some(DeliveryTerms { service: "fast".into(), ..Default::default() });
    let explained = decide::explain(&world.state, &asked).unwrap();
    assert!(
        explained.excluded.iter().any(|of| (of.fence(), of.nodes) == (Fence::Hazardous, 1)),
        "{:?}",
        explained.excluded
    );
}

#[test]
fn parcels_are_priced_by_their_steps_and_by_their_size() {
    let mut sized = data();
    sized.dimensional_cm3_per_kg = 5_000;
    let mut world = world(sized);
    let shipment =
        |state: &State, lines: &[(&str, i64)]| quoted(state, &from_site_0("q", lines)).chosen[0].shipment_minor;
    // Up to 500 g, to 1 kg, to 5 kg, and then 100 for each started kilogram.
    let cases = [(5, 300), (6, 350), (10, 350), (11, 600), (50, 600)];
    for (units, price) in cases {
        assert_eq!(shipment(&world.state, &[("A", units)]), price, "{units} units of 100 g");
    }
    assert_eq!(shipment(&world.state, &[("A", 1), ("B", 30)]), 600 + 200, "6.1 kg");
    // 10,000 cm3 are billed as 2 kg.
    let attributes = Some(ItemAttributes { volume_cm3: 10_000, ..ItemAttributes::default() });
    let bulky = Item { attributes, ..item("A", 100) };
    world.write(Kind::UpdateItems(UpdateItems { items: vec![bulky], allow_missing: false })).unwrap();
    assert_eq!(shipment(&world.state, &[("A", 1)]), 600);
}

#[test]
fn a_channel_leaves_what_is_protected_for_another() {
    let mut kept = data();
    let protected = vec![ProtectedUnits { item: "A".into(), units: 190, ..Default::default() }];
    kept.channels.push(ChannelTerms { protected, ..channel("vip", &[]) });
    let world = world(kept);
    let mut asked = plain(&[("A", 30), ("B", 30)]);
    assert_eq!(quoted(&world.state, &asked).short_units, 20, "200 are there, 190 of them for others");
    asked.channel = "vip".into();
    assert_eq!(quoted(&world.state, &asked).short_units, 0);
}

/// An order of a channel gets exactly the units that the channel's availability shows.
#[test]
fn availability_of_a_channel_is_what_its_orders_get() {
    let mut data = data();
    let protected = vec![ProtectedUnits { item: "A".into(), units: 70, ..Default::default() }];
    data.channels.extend([
        ChannelTerms { protected, ..channel("vip", &[]) },
        ChannelTerms { safety_stock: 15, ..channel("web", &[]) },
        channel("shop", &["n1"]),
        ChannelTerms { profile: "few".into(), ..channel("app", &[]) },
    ]);
    data.profiles = vec![
        profile(|_| {}),
        SourcingProfile { name: "few".into(), excluded_nodes: vec!["n0".into()], ..profile(|_| {}) },
    ];
    let world = world(data);
    let mut seen = std::collections::BTreeSet::new();
    for channel in ["vip", "web", "shop", "app", "never-heard-of"] {
        for item in ["A", "B"] {
            let mut asked = plain(&[(item, 10_000)]);
            asked.channel = channel.into();
            let key = StockKey::of(ItemId::new(item).unwrap());
            let told = world.state.offered_to(channel).by_node(&key).available_to_fulfill;
            assert_eq!(told, 10_000 - quoted(&world.state, &asked).short_units, "{item} for {channel}");
            seen.insert(told);
        }
    }
    assert!(seen.len() >= 4, "the channels differ: {seen:?}");
}

#[test]
fn orders_ship_in_as_few_parcels_as_their_profile_allows() {
    let asked = plain(&[("A", 60), ("B", 10)]);
    let with = |most: u32, fallback: SplitFallback| {
        let mut data = data();
        data.profiles = vec![profile(|profile| {
            profile.max_shipments = most;
            profile.fallback = fallback.into();
        })];
        world(data)
    };
    let count = |world: &World| quoted(&world.state, &asked).chosen.len();
    assert_eq!(count(&with(0, SplitFallback::Refuse)), 2);
    assert_eq!(count(&with(2, SplitFallback::Refuse)), 2);
    assert_eq!(count(&with(1, SplitFallback::Split)), 2);
    let refusing = with(1, SplitFallback::Refuse);
    assert_eq!(reason(decide::quote(&refusing.state, &Overlay::new(), &asked)), Reason::TooManyShipments);
    let mut complete = with(1, SplitFallback::Short);
    let sourcing = quoted(&complete.state, &asked);
    assert_eq!((sourcing.chosen.len(), sourcing.chosen[0].units, sourcing.short_units), (1, 60, 10));
    // The rest waits for the node that ships it, whatever the others have.
    complete.place(&asked).unwrap();
    complete.settle();
    assert_eq!(complete.order("q").lines[0].backordered, 10);
    let node = complete.order("q").lines[0].allocations[0].node.clone();
    complete.grant(&node, "A", 55);
    complete.settle();
    let line = complete.order("q").lines.remove(0);
    assert_eq!(line.backordered, 5);
    assert!(line.allocations.iter().all(|allocation| allocation.node == node));
    audit(&complete.state);
}

#[test]
fn pickups_come_from_one_shelf() {
    let mut fetched = data();
    fetched.sites[0].pickup_cut_off_minute = 900;
    let mut world = world(fetched);
    let at = |node: &str| Some(DeliveryTerms { pickup_node: node.into(), ..Default::default() });
    let asked = |node: &str| wire::Order { delivery: at(node), ..plain(&[("A", 60)]) };
    assert_eq!(reason(decide::quote(&world.state, &Overlay::new(), &asked("n1"))), Reason::NoPickup);
    assert_eq!(reason(decide::quote(&world.state, &Overlay::new(), &asked("n9"))), Reason::UnknownNode);
    let placed = world.place(&asked("n0")).unwrap();
    let sourcing = placed.sourcing.unwrap();
    assert_eq!(nodes_of(&sourcing), [("n0", 50)]);
    let part = &sourcing.chosen[0];
    assert_eq!((part.service.as_str(), part.shipment_minor, part.ship_date.as_str()), ("pickup", 0, "2026-11-18"));
    world.settle();
    assert_eq!(world.order("q").lines[0].backordered, 10, "what waits is fetched at the same shelf");
    // Without network data customers fetch goods wherever they like; nobody can say when.
    set(&mut world, NetworkData::default());
    let sourcing = quoted(&world.state, &asked("n2"));
    assert_eq!((nodes_of(&sourcing), sourcing.delivery_date.as_str()), (vec![("n2", 50)], ""));
}

#[test]
fn bid_prices_keep_scarce_units_for_later() {
    let mut world = world(data());
    let price = |node: &str, price_minor| BidPrice { stock_key: Some(key("A")), node: node.into(), price_minor };
    let first = quoted(&world.state, &plain(&[("A", 1)]));
    let node = first.chosen[0].node.clone();
    let bids = |prices, replace| Kind::SetBidPrices(SetBidPrices { prices, replace });
    assert_eq!(world.write(bids(vec![price(&node, 500)], false)), Ok(Answer::BidPricesSet { count: 1 }));
    let second = quoted(&world.state, &plain(&[("A", 1)]));
    assert_ne!(second.chosen[0].node, node);
    let all = (0..4).map(|n| price(&format!("n{n}"), 500)).collect();
    world.write(bids(all, true)).unwrap();
    let third = quoted(&world.state, &plain(&[("A", 2)]));
    assert_eq!((third.chosen[0].node.as_str(), third.chosen[0].bid_minor), (node.as_str(), 1_000));
    let parts = |part: &stockmesh_proto::coordinator::v1::SourcingCost| {
        part.shipment_minor + part.handling_minor + part.rating_minor + part.bid_minor
    };
    assert_eq!(third.total_minor, third.chosen.iter().map(parts).sum::<i64>());
    assert_eq!(world.state.list_bid_prices(0, 10).items.len(), 4);
    // A unit that will be marked down at a dearer node goes first, and its cost is told as it is.
    world.write(bids(vec![price("n3", -2_000)], true)).unwrap();
    let marked_down = quoted(&world.state, &plain(&[("A", 1)]));
    assert_eq!((nodes_of(&marked_down), marked_down.chosen[0].bid_minor), (vec![("n3", 1)], -2_000));
    assert_eq!(marked_down.total_minor, marked_down.chosen.iter().map(parts).sum::<i64>());
    world.write(bids((0..4).map(|n| price(&format!("n{n}"), 500)).collect(), true)).unwrap();
    assert_eq!(world.write(bids(vec![price("n0", 0)], false)), Ok(Answer::BidPricesSet { count: 3 }));
    assert_eq!(reason(world.write(bids(vec![price("n9", 1)], false))), Reason::UnknownNode);
    let restored = State::restore(bytes(&world.state)).unwrap();
    assert_eq!(bytes(&restored), bytes(&world.state));
}

#[test]
fn a_profile_is_tried_on_past_orders_beside_todays() {
    let mut world = world(data());
    for n in 0..6 {
        world.place(&order(&format!("o{n}"), ShortagePolicy::Backorder, &[("A", 30), ("B", 1)])).unwrap();
    }
    let before = bytes(&world.state);
    let mut other = data();
    other.profiles = vec![
        profile(|_| {}),
        profile(|profile| {
            "complete".clone_into(&mut profile.name);
            profile.max_shipments = 1;
            profile.fallback = SplitFallback::Refuse.into();
            profile.excluded_nodes = vec!["n3".into()];
        }),
    ];
    let tried = decide::try_sourcing(&world.state.without_order_ids(), Some(&other), "complete", 100, "web").unwrap();
    let (today, then) = (tried.today.unwrap(), tried.tried.unwrap());
    assert_eq!((today.orders, today.refused), (6, 0));
    assert_eq!(then.orders + then.refused, 6);
    assert!(then.split_orders == 0 && then.shipments == then.orders && tried.changed_orders > 0);
    assert_eq!(then.dated_shipments, then.shipments, "n3 alone can't say when it ships");
    assert_eq!(bytes(&world.state), before, "nothing changed");
    assert_eq!(decide::try_sourcing(&world.state, None, "", 3, "").unwrap().changed_orders, 0);
    assert_eq!(reason(decide::try_sourcing(&world.state, None, "none", 3, "")), Reason::InvalidValue);
    assert_eq!(decide::try_sourcing(&world.state, None, "", 3, "shop").unwrap().today.unwrap().orders, 0);
}

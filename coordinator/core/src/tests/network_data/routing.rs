//! Tests the conditions of routing rules, closures, kept units, workloads, and the record of why a site was chosen.

use stockmesh_proto::common::v1::{DeliveryTerms, ItemAttributes, NodeKind};
use stockmesh_proto::coordinator::v1::{
    DateRange, DayCapacity, Item, NodeChange, NodeClosure, NodeClosures, NodeCosts, Reservation, ReservationLine,
    RoutingRule, RoutingTier, RuleConditions,
};
use stockmesh_proto::raft::v1::{CreateReservation, UpdateNodes};

use super::super::world::place;
use super::*;
use crate::required_feature_level;

/// The day of `START_MS`, a Wednesday, and the next.
const TODAY: &str = "2026-11-18";
const TOMORROW: &str = "2026-11-19";

fn texts(list: &[&str]) -> Vec<String> {
    list.iter().map(|text| (*text).to_owned()).collect()
}

fn rule(name: &str, tiers: &[&[&str]]) -> RoutingRule {
    let tiers = tiers.iter().map(|nodes| RoutingTier { nodes: texts(nodes), ..RoutingTier::default() });
    RoutingRule { name: name.into(), tiers: tiers.collect(), ..RoutingRule::default() }
}

fn on(date: &str) -> Option<DateRange> {
    Some(DateRange { first_date: date.into(), last_date: date.into() })
}

/// All four nodes work alike, in London.
fn chain(rules: Vec<RoutingRule>) -> NetworkData {
    let mut data = data();
    data.sites = (0..4).map(|n| SiteTerms { nodes: vec![format!("n{n}")], ..data.sites[0].clone() }).collect();
    NetworkData { rules, ..data }
}

fn web(id: &str, lines: &[(&str, i64)]) -> wire::Order {
    order(id, ShortagePolicy::Backorder, lines)
}

fn place_now(world: &mut World, order: &wire::Order) -> stockmesh_proto::coordinator::v1::SourcingSummary {
    world.place_reserved(order, "").unwrap().sourcing.unwrap()
}

fn sites(world: &World, id: &str) -> Vec<(String, i64)> {
    let allocations = world.order(id).lines.into_iter().flat_map(|line| line.allocations);
    allocations.map(|of| (of.node, of.quantity)).collect()
}

fn from(list: &[(&str, i64)]) -> Vec<(String, i64)> {
    list.iter().map(|(node, units)| ((*node).to_owned(), *units)).collect()
}

fn available(world: &World, channel: &str) -> i64 {
    world.state.offered_to(channel).totals(world.state.wire_key_index(&key("A")).unwrap()).0
}

fn change(world: &mut World, change: NodeChange) -> Result<Answer, Reject> {
    world.write(Kind::UpdateNodes(UpdateNodes { changes: vec![change] }))
}

fn close(world: &mut World, node: &str, from_time_ms: i64, until_time_ms: i64, pause: bool) {
    let closures = Some(NodeClosures { closures: vec![NodeClosure { from_time_ms, until_time_ms, pause }] });
    change(world, NodeChange { node: node.into(), closures, ..NodeChange::default() }).unwrap();
}

/// Lets days pass, as an idle group sees them.
fn wait(world: &mut World, days: i64) {
    world.passed_ms += days * DAY_MS;
    let step = decide::next_step_at(&world.state, &Overlay::new(), 256, world.now() + days * DAY_MS);
    world.run(step.expect("something is due")).unwrap();
    world.settle();
}

fn restores(world: &World) -> State {
    let restored = State::restore(bytes(&world.state)).unwrap();
    assert_eq!(bytes(&restored), bytes(&world.state));
    restored
}

#[test]
fn the_first_rule_whose_conditions_hold_applies() {
    type Case = (fn(&mut RuleConditions), fn(&mut wire::Order));
    let cases: [Case; 7] = [
        (|when| when.channels = texts(&["app"]), |order| order.channel = "app".into()),
        (|when| when.countries = texts(&["IE"]), |order| order.ship_to.as_mut().unwrap().country_code = "IE".into()),
        (
            |when| when.postal_prefixes = texts(&["BT"]),
            |order| order.ship_to.as_mut().unwrap().postal_code = "bt1 1aa".into(),
        ),
        (
            |when| when.services = texts(&["fast"]),
            |order| order.delivery = Some(DeliveryTerms { service: "fast".into(), ..Default::default() }),
        ),
        (
            |when| (when.min_value_minor, when.currency_code) = (200, "GBP".into()),
            |order| *order = web("fits", &[("A", 2)]),
        ),
        (|when| when.categories = texts(&["Coats"]), |order| *order = web("fits", &[("B", 1)])),
        (|when| when.dates = on("2026-11-17"), |order| order.placed_time_ms -= DAY_MS),
    ];
    for (n, (when, fit)) in cases.into_iter().enumerate() {
        let mut special = rule("Special", &[&["n2"]]);
        when(special.conditions.insert(RuleConditions::default()));
        let mut world = world(chain(vec![special, rule("Usual", &[&["n1"]])]));
        let attributes =
            Some(ItemAttributes { category: "Clothes > Coats > Parkas".into(), ..ItemAttributes::default() });
        let items = vec![Item { attributes, ..item("B", 200) }];
        world.write(Kind::UpdateItems(UpdateItems { items, allow_missing: false })).unwrap();
        let mut fitting = web("fits", &[("A", 1)]);
        fit(&mut fitting);
        for (order, rule, node) in [(fitting, "Special", "n2"), (web("other", &[("A", 1)]), "Usual", "n1")] {
            let sourcing = place_now(&mut world, &order);
            assert_eq!((sourcing.rule.as_str(), sourcing.chosen[0].node.as_str()), (rule, node), "case {n}");
        }
    }
}

#[test]
fn waiting_units_follow_the_rule_of_their_order() {
    let dear = RuleConditions { min_value_minor: 5_000, currency_code: "GBP".into(), ..RuleConditions::default() };
    let rules = vec![RoutingRule { conditions: Some(dear), ..rule("Dear", &[&["n2"]]) }, rule("Usual", &[&["n1"]])];
    let mut world = world(chain(rules));
    place_now(&mut world, &web("dear", &[("A", 55)]));
    world.settle();
    assert_eq!(sites(&world, "dear"), from(&[("n2", 50)]));
    world.grant("n2", "A", 60);
    world.settle();
    assert_eq!(sites(&world, "dear"), from(&[("n2", 50), ("n2", 5)]));
}

#[test]
fn an_order_gets_no_more_parcels_than_its_rule_allows_while_they_are_open() {
    let mut world = World::with(1, 4);
    set(&mut world, chain(vec![RoutingRule { max_shipments: 2, ..rule("Two", &[]) }]));
    world.grant("n0", "A", 2);
    place_now(&mut world, &web("o", &[("A", 9)]));
    for (node, units) in [("n1", 1), ("n2", 3), ("n3", 2)] {
        world.grant(node, "A", units);
    }
    world.settle();
    assert_eq!(sites(&world, "o"), from(&[("n0", 2), ("n2", 3)]));
}

#[test]
fn an_order_that_has_all_its_parcels_keeps_no_stock_from_new_orders() {
    let mut world = World::with(1, 4);
    set(&mut world, chain(vec![RoutingRule { max_shipments: 1, ..rule("One", &[]) }]));
    world.grant("n0", "A", 5);
    world.grant("n1", "A", 3);
    place_now(&mut world, &web("large", &[("A", 9)]));
    let overlay = Overlay::new();
    assert_eq!(decide::backorders(&world.state, &overlay, 256, world.now()), None);
    let quote = decide::quote(&world.state, &overlay, &order("new", ShortagePolicy::AllOrNothing, &[("A", 3)]));
    assert_eq!(quote.unwrap().units[0].node, "n1");
}

#[test]
fn an_order_that_lacks_units_gets_the_most_that_its_parcels_can_bring() {
    let mut world = World::with(3, 4);
    set(&mut world, chain(vec![RoutingRule { max_shipments: 2, ..rule("Two", &[]) }]));
    for (node, item, units) in [("n0", "A", 6), ("n0", "B", 6), ("n1", "A", 10), ("n2", "B", 10), ("n3", "C", 1)] {
        world.grant(node, item, units);
    }
    place_now(&mut world, &web("o", &[("A", 10), ("B", 10), ("C", 1)]));
    assert_eq!(sites(&world, "o"), from(&[("n1", 10), ("n2", 10)]));
}

#[test]
fn an_order_leaves_its_carts_site_for_that_of_its_rule() {
    let dear = RuleConditions { min_value_minor: 100, currency_code: "GBP".into(), ..RuleConditions::default() };
    let mut world = world(chain(vec![RoutingRule { conditions: Some(dear), ..rule("Dear", &[&["n2"]]) }]));
    let reservation = Some(Reservation {
        reservation_id: "cart".into(),
        channel: "web".into(),
        ship_to: Some(place(510_000_000)),
        lines: vec![ReservationLine { line: 1, stock_key: Some(key("A")), quantity: 2, ..Default::default() }],
        ..Reservation::default()
    });
    let asked = CreateReservation { reservation, hold_seconds: 600, ..CreateReservation::default() };
    let decided = decide::reservation(&world.state, &Overlay::new(), "", &asked).unwrap();
    world.write(Kind::CreateReservation(decided)).unwrap();
    assert_eq!(world.cell("A", "n0").held, 2);
    world.place_reserved(&web("o", &[("A", 2)]), "cart").unwrap();
    assert_eq!((sites(&world, "o"), world.cell("A", "n0").free), (from(&[("n2", 2)]), 50));
    audit(&world.state);
}

#[test]
fn sites_without_costs_ship_in_the_fewest_parcels_from_the_nearest_place() {
    let mut world = World::with(2, 4);
    for n in 0..4 {
        let costs = Some(NodeCosts::default());
        change(&mut world, NodeChange { node: format!("n{n}"), costs, ..NodeChange::default() }).unwrap();
    }
    for (node, item) in [("n0", "A"), ("n1", "B"), ("n2", "A"), ("n2", "B"), ("n3", "A"), ("n3", "B")] {
        world.grant(node, item, 9);
    }
    assert_eq!(place_now(&mut world, &web("both", &[("A", 1), ("B", 1)])).total_minor, 0);
    assert_eq!(sites(&world, "both"), from(&[("n2", 1), ("n2", 1)]));
    change(&mut world, NodeChange { node: "n3".into(), place: Some(place(510_000_000)), ..NodeChange::default() })
        .unwrap();
    place_now(&mut world, &web("moved", &[("B", 1)]));
    assert_eq!(sites(&world, "moved"), from(&[("n3", 1)]));
}

#[test]
fn a_paused_site_offers_nothing_until_its_pause_ends() {
    let mut world = World::with(1, 2);
    world.grant("n0", "A", 5);
    world.grant("n1", "A", 1);
    let before = world.state.offer_version();
    close(&mut world, "n0", START_MS, START_MS + 2 * DAY_MS, true);
    assert!(world.state.offer_version() > before);
    assert_eq!(available(&world, ""), 1);
    place_now(&mut world, &web("o", &[("A", 3)]));
    world.settle();
    assert_eq!(sites(&world, "o"), from(&[("n1", 1)]));
    assert!(restores(&world).has_schedule_due(START_MS + 2 * DAY_MS));
    wait(&mut world, 2);
    assert_eq!((sites(&world, "o"), available(&world, "")), (from(&[("n1", 1), ("n0", 2)]), 3));
    assert!(world.state.list_nodes(0, 1).items[0].closures.is_empty());
    let backwards = NodeClosure { from_time_ms: 2, until_time_ms: 1, pause: false };
    let closures = Some(NodeClosures { closures: vec![backwards] });
    assert_eq!(
        reason(change(&mut world, NodeChange { node: "n0".into(), closures, ..Default::default() })),
        Reason::InvalidDate
    );
}

#[test]
fn a_site_takes_no_order_that_would_leave_while_it_is_closed() {
    let mut data = chain(Vec::new());
    data.sites[0].preparation_days = 1;
    let mut world = world(data);
    close(&mut world, "n0", day(TOMORROW) * DAY_MS, 0, false);
    let sourcing = place_now(&mut world, &web("o", &[("A", 1)]));
    assert_eq!((sourcing.chosen[0].node.as_str(), sourcing.passed_over[0].fence()), ("n1", Fence::Closed));
}

#[test]
fn a_protected_share_is_not_eaten_bit_by_bit_and_ends_with_its_dates() {
    let mut data = chain(Vec::new());
    data.sites.iter_mut().for_each(|site| site.shelf_units = 25);
    let protected = vec![ProtectedUnits { item: "A".into(), units: 0, percent: 20, dates: on(TODAY) }];
    data.channels.push(ChannelTerms { protected, ..channel("wholesale", &[]) });
    let mut world = world(data);
    assert_eq!((available(&world, "web"), available(&world, "wholesale")), (80, 100));
    for id in ["a", "b", "c"] {
        place_now(&mut world, &order(id, ShortagePolicy::Cancel, &[("A", 50)]));
    }
    assert_eq!((available(&world, "web"), available(&world, "wholesale")), (0, 20));
    assert_eq!(restores(&world).offered_to("web").totals(0).0, 0);
    wait(&mut world, 1);
    assert_eq!(available(&world, "web"), 20);
}

#[test]
fn a_full_site_steps_back_and_its_workload_says_so() {
    let mut data = chain(vec![rule("Near", &[&["n0", "n1"]])]);
    let wednesdays = DayCapacity { weekdays: vec![3], dates: None, shipments: 9 };
    data.sites[0].capacities = vec![wednesdays, DayCapacity { weekdays: Vec::new(), dates: on(TODAY), shipments: 2 }];
    let mut world = world(data);
    let chosen = ["a", "b", "c"].map(|id| place_now(&mut world, &web(id, &[("A", 1)])).chosen.remove(0).node);
    assert_eq!(chosen, ["n0", "n0", "n1"]);
    let load = world.state.list_workloads(0, 1, world.now()).items.remove(0);
    let cut_off_ms = day(TODAY) * DAY_MS + 16 * 3_600_000;
    assert_eq!((load.capacity, load.planned, load.due, load.next_cut_off_time_ms), (Some(2), 2, 2, cut_off_ms));
    let due = world.state.due_shipments("n0", cut_off_ms, 9).unwrap();
    assert!(due.iter().map(|of| of.order_id.as_str()).eq(["a", "b"]));
    restores(&world);
}

#[test]
fn the_record_of_a_decision_stays_as_it_was_made() {
    let mut data = chain(vec![rule("Far first", &[&["n0", "n1", "n3"], &["n2"]])]);
    data.sites[0].shelf_units = 50;
    let mut world = world(data);
    close(&mut world, "n1", START_MS, START_MS + DAY_MS, true);
    let first = place_now(&mut world, &web("o", &[("A", 2)]));
    let way = |parts: &[stockmesh_proto::coordinator::v1::SourcingCost]| {
        (parts[0].node.clone(), parts[0].tier, parts[0].shipment_minor)
    };
    assert_eq!((way(&first.chosen), way(&first.runner_up)), (("n3".into(), 0, 300), ("n2".into(), 1, 300)));
    let reasons: Vec<_> = first.passed_over.iter().map(|of| (of.node.as_str(), of.fence(), of.units)).collect();
    assert_eq!(reasons, [("n0", Fence::Shelf, 50), ("n1", Fence::Paused, 0)]);
    set(&mut world, chain(Vec::new()));
    assert_eq!(world.order("o").sourcing, Some(first));
}

#[test]
fn a_rule_that_is_wrong_or_that_no_site_can_meet_is_named() {
    type Spoil = fn(&mut NetworkData);
    let cases: [(&str, &str, Spoil); 8] = [
        ("rules[0].tiers", "its tiers have no site", |data| {
            data.rules[0].tiers = vec![RoutingTier { kinds: vec![NodeKind::Store.into()], ..Default::default() }];
        }),
        ("rules[0].tiers", "site-0 may use none", |data| {
            data.rules[0].conditions.as_mut().unwrap().channels = texts(&["site-0"])
        }),
        ("rules[0].tiers", "fast is collected at none", |data| _ = data.sites[1].collections.pop()),
        ("rules[0].tiers", "delivers to IE", |data| data.carriers[0].services[1].zones[0].countries = texts(&["GB"])),
        ("rules[1].name", "stands twice", |data| data.rules.push(data.rules[0].clone())),
        ("rules[0].tiers[0].groups[0]", "no distribution group", |data| {
            data.rules[0].tiers[0].groups = texts(&["north"])
        }),
        ("rules[0].conditions.currency_code", "", |data| {
            data.rules[0].conditions.as_mut().unwrap().min_value_minor = 1
        }),
        ("sites[0].capacities[0].dates.last_date", "before the first", |data| {
            let dates = Some(DateRange { first_date: TOMORROW.into(), last_date: TODAY.into() });
            data.sites[0].capacities = vec![DayCapacity { dates, ..Default::default() }];
        }),
    ];
    let conditions =
        Some(RuleConditions { countries: texts(&["IE"]), services: texts(&["fast"]), ..Default::default() });
    let (world, good) = (World::with(1, 4), chain(vec![RoutingRule { conditions, ..rule("Ireland", &[&["n1"]]) }]));
    assert_eq!(world.state.network_data_problems(&good), []);
    for (field, message, spoil) in cases {
        let mut spoilt = good.clone();
        spoil(&mut spoilt);
        let problems = world.state.network_data_problems(&spoilt);
        assert!(problems.iter().any(|of| of.field == field && of.message.contains(message)), "{message}: {problems:?}");
    }
    let level =
        |data| required_feature_level(&Kind::SetNetworkData(SetNetworkData { data: Some(data), expected_version: 0 }));
    assert_eq!((level(data()), level(good)), (3, 7));
}

//! Tests when orders leave and arrive: cut-offs, holidays and changes of the clocks, full days, late orders.

use stockmesh_proto::feed::v1::CancellationAnswered;

use super::*;

/// Local day and minute on a wall clock at a site, by the zones as they were written down.
fn wall_clock(site: usize, time_ms: i64) -> (i64, i64) {
    let (before, change, after) =
        [(0, (day("2027-03-28"), 1), 1), (-5, (day("2027-03-14"), 7), -4), (11, (day("2027-04-03"), 16), 10)][site];
    let changed = time_ms >= change.0 * DAY_MS + change.1 * 3_600_000;
    let local = time_ms / 60_000 + 60 * if changed { after } else { before };
    (local.div_euclid(1_440), local.rem_euclid(1_440))
}

fn is_working_day(site: usize, day_: i64) -> bool {
    let holiday = site == 0 && [day("2027-03-26"), day("2027-03-29")].contains(&day_);
    // 2027-03-08 is a Monday.
    (day_ - day("2027-03-08")).rem_euclid(7) < 5 && !holiday
}

/// A month with three changes of clocks and the Easter holidays: an order leaves with the first collection that a
/// person with a watch would see come.
#[test]
fn a_month_of_cut_offs_in_three_time_zones() {
    let world = world(data());
    let (from, to) = (day("2027-03-08") * DAY_MS, day("2027-04-08") * DAY_MS);
    let overlay = Overlay::new();
    let mut seen = [0; 3];
    for (site, seen) in seen.iter_mut().enumerate() {
        let mut only = order("q", ShortagePolicy::Backorder, &[("A", 1)]);
        only.channel = format!("site-{site}");
        let mut now_ms = from + 13 * 60_000;
        let mut next = from;
        while now_ms < to {
            // Minute by minute to the collection after this moment.
            next = next.max(now_ms - now_ms % 60_000 + 60_000);
            while {
                let (day, minute) = wall_clock(site, next);
                minute != 960 || !is_working_day(site, day)
            } {
                next += 60_000;
            }
            let quote = decide::quote_at(&world.state.without_order_ids(), &overlay, &only, now_ms).unwrap();
            let part = &quote.sourcing.as_ref().unwrap().chosen[0];
            assert_eq!(part.node, format!("n{site}"));
            let expected = BusinessDate::from_days(wall_clock(site, next).0).to_string();
            assert_eq!((&part.ship_date, part.cut_off_time_ms), (&expected, next), "ordered at {now_ms}");
            *seen += 1;
            now_ms += 47 * 60_000;
        }
    }
    assert!(seen.iter().all(|orders| *orders > 900), "{seen:?}");
}

#[test]
fn deliveries_skip_days_on_which_the_carrier_does_not_deliver() {
    let world = world(data());
    // (ordered at, UTC; service; leaves; arrives)
    let cases = [
        ("2027-03-08", 10, "slow", "2027-03-08", "2027-03-11"),
        ("2027-03-10", 17, "slow", "2027-03-11", "2027-03-15"),
        ("2027-03-12", 10, "fast", "2027-03-12", "2027-03-13"),
        ("2027-03-13", 10, "fast", "2027-03-15", "2027-03-16"),
        ("2027-03-25", 17, "fast", "2027-03-30", "2027-03-31"),
    ];
    for (date, hour, service, leaves, arrives) in cases {
        let mut asked = order("q", ShortagePolicy::Backorder, &[("A", 1)]);
        asked.channel = "site-0".into();
        asked.delivery = Some(wire::DeliveryTerms { service: service.into(), ..Default::default() });
        let now_ms = day(date) * DAY_MS + hour * 3_600_000;
        let sourcing = decide::quote_at(&world.state, &Overlay::new(), &asked, now_ms).unwrap().sourcing.unwrap();
        let part = &sourcing.chosen[0];
        assert_eq!((part.service.as_str(), part.ship_date.as_str()), (service, leaves), "{date}");
        assert_eq!((part.delivery_date.as_str(), sourcing.delivery_date.as_str()), (arrives, arrives));
    }
}

#[test]
fn nodes_hear_how_their_part_leaves() {
    let mut world = world(data());
    let part = world.place(&from_site_0("a", &[("A", 1)])).unwrap().sourcing.unwrap().chosen.remove(0);
    let told = world.sent(&format!("node/{}", part.node)).into_iter().find_map(|fact| match fact {
        Fact::AllocationOpened(opened) => opened.plan,
        _ => None,
    });
    let told = told.unwrap();
    assert_eq!((told.carrier, told.service), (part.carrier, part.service));
    assert_eq!((told.ship_date, told.delivery_date), (part.ship_date, part.delivery_date));
    assert_eq!(told.cut_off_time_ms, part.cut_off_time_ms);
}

#[test]
fn a_latest_date_buys_the_faster_service() {
    let mut world = world(data());
    let by = |deliver_by: &str| Some(wire::DeliveryTerms { deliver_by: deliver_by.into(), ..Default::default() });
    // Ordered on Wednesday 2026-11-18 before the cut-off in London: slow arrives on Saturday, fast on Thursday.
    let mut service = |id: &str, deliver_by: &str| {
        let asked = wire::Order { delivery: by(deliver_by), ..from_site_0(id, &[("A", 1)]) };
        let part = world.place(&asked).unwrap().sourcing.unwrap().chosen.remove(0);
        (part.service, part.delivery_date, part.late_days)
    };
    assert_eq!(service("a", ""), ("slow".into(), "2026-11-21".into(), 0));
    assert_eq!(service("b", "2026-11-21"), ("slow".into(), "2026-11-21".into(), 0));
    assert_eq!(service("c", "2026-11-20"), ("fast".into(), "2026-11-19".into(), 0));
    assert_eq!(service("d", "2026-11-17"), ("fast".into(), "2026-11-19".into(), 2), "as little late as can be");
}

#[test]
fn nothing_is_promised_for_a_van_that_it_can_not_catch() {
    let mut limited = data();
    // From six in the morning on, ten shipments an hour; the carrier comes at four in the afternoon.
    (limited.sites[0].shipments_per_hour, limited.sites[0].opens_minute) = (10, 360);
    let mut world = world(limited);
    let leaves = |world: &mut World, n: usize| {
        let status = world.place_reserved(&from_site_0(&format!("o{n}"), &[("A", 1), ("B", 1)]), "").unwrap();
        status.shipments[0].ship_date.clone()
    };
    let first = leaves(&mut world, 0);
    let cut_off_ms = world.order("o0").shipments[0].cut_off_time_ms;
    // Eighteen minutes before it closes three more can be ready, and the morning's order is ready.
    world.passed_ms += cut_off_ms - 18 * 60_000 - 1_000 - world.now();
    world.settle();
    let days: Vec<String> = (1..5).map(|n| leaves(&mut world, n)).collect();
    let next = &days[3];
    assert_eq!(days, [first.clone(), first.clone(), first.clone(), next.clone()]);
    assert!(*next > first);
}

#[test]
fn a_full_day_sends_orders_to_the_next_one_and_a_cancelled_order_makes_room() {
    let mut limited = data();
    limited.sites[0].shipments_per_day = 2;
    let mut world = world(limited);
    let asked = |id: &str| from_site_0(id, &[("A", 1), ("B", 1)]);
    let leaves = |world: &mut World, id: &str| world.place(&asked(id)).unwrap().shipments[0].ship_date.clone();
    let days: Vec<String> = ["a", "b", "c", "d", "e"].iter().map(|id| leaves(&mut world, id)).collect();
    assert_eq!(days, ["2026-11-18", "2026-11-18", "2026-11-19", "2026-11-19", "2026-11-20"]);
    // Two decisions for the last place of a day: rights and room are checked where they are committed.
    let commit = |world: &World, overlay: &Overlay, id: &str| match decide::order(
        &world.state,
        overlay,
        &asked(id),
        hash(&asked(id)),
        0,
        START_MS,
    ) {
        Ok(OrderDecision::Commit(commit)) => Kind::CommitOrder(commit),
        other => panic!("{other:?}"),
    };
    let (first, second) = (commit(&world, &Overlay::new(), "f"), commit(&world, &Overlay::new(), "g"));
    let mut overlay = Overlay::new();
    overlay.add(1, &world.state, &first);
    let known = commit(&world, &overlay, "g");
    world.run(first).unwrap();
    assert_eq!(reason(world.run(second)), Reason::RightsChanged);
    world.run(known).unwrap();
    assert_eq!(world.order("g").shipments[0].ship_date, "2026-11-23", "after the weekend");
    // The node's word that nothing of an order leaves gives its place back.
    let cancel = |order_id: &str| {
        Kind::CancelOrder(stockmesh_proto::raft::v1::CancelOrder { order_id: order_id.into(), lines: Vec::new() })
    };
    world.write(cancel("a")).unwrap();
    assert_eq!(leaves(&mut world, "h"), "2026-11-23", "a request alone frees nothing");
    for allocation in world.order("a").lines.into_iter().flat_map(|line| line.allocations) {
        let answered = CancellationAnswered {
            allocation: allocation.id,
            requested_total: 1,
            cancelled_total: 1,
            ..Default::default()
        };
        world.fact("n0", Fact::CancellationAnswered(answered)).unwrap();
    }
    assert!(world.order("a").shipments.is_empty());
    assert_eq!(leaves(&mut world, "i"), "2026-11-18");
    audit(&world.state);
}

#[test]
fn units_that_waited_get_their_days_when_they_are_promised() {
    let mut world = world(data());
    let waits = from_site_0("w", &[("A", 60)]);
    let placed = world.place(&waits).unwrap();
    assert_eq!((placed.lines[0].backordered, placed.shipments.len()), (10, 1));
    let late = from_site_0("x", &[("A", 5)]);
    assert_eq!(world.place(&late).unwrap().shipments.len(), 0);
    world.passed_ms = 2 * DAY_MS;
    world.grant("n0", "A", 65);
    world.settle();
    let (first, second) = (world.order("w"), world.order("x"));
    assert_eq!((first.lines[0].backordered, second.lines[0].backordered), (0, 0));
    assert_eq!(
        (first.shipments.len(), first.shipments[0].ship_date.as_str()),
        (1, "2026-11-20"),
        "one parcel takes all"
    );
    assert_eq!((second.shipments[0].ship_date.as_str(), second.shipments[0].service.as_str()), ("2026-11-20", "slow"));
    audit(&world.state);
}

#[test]
fn a_missed_collection_is_told_and_the_order_gets_the_next_one() {
    let mut world = world(data());
    let placed = world.place(&from_site_0("o", &[("A", 2)])).unwrap();
    assert_eq!(placed.shipments[0].ship_date, "2026-11-18");
    world.settle();
    assert_eq!(world.order("o").shipments[0].ship_date, "2026-11-18", "it has until four");
    // Thursday morning: nothing left on Wednesday.
    world.passed_ms = DAY_MS;
    world.grant("n0", "B", 51);
    world.settle();
    let shipment = world.order("o").shipments.remove(0);
    assert_eq!((shipment.ship_date.as_str(), shipment.delivery_date.as_str()), ("2026-11-19", "2026-11-23"));
    let open = |world: &World| {
        let filter = crate::ExceptionFilter {
            code: stockmesh_types::ExceptionCode::CutoffMissed.number(),
            ..Default::default()
        };
        world.state.list_exceptions(0, 10, &filter).0.items.len()
    };
    assert_eq!(open(&world), 1);
    assert_eq!(bytes(&State::restore(bytes(&world.state)).unwrap()), bytes(&world.state));
    let allocation = world.order("o").lines[0].allocations[0].id;
    world.fact("n0", parcel_of_two(allocation)).unwrap();
    assert_eq!((open(&world), world.order("o").shipments.len()), (0, 0));
    audit(&world.state);
}

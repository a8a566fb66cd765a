//! Tests destinations without coordinates: an unknown distance excludes no node. Also tests that every code of a country names the same country.

use super::*;

/// An order for one A to a place without coordinates.
fn to(country_code: &str, postal_code: &str) -> wire::Order {
    let place =
        wire::Place { country_code: country_code.into(), postal_code: postal_code.into(), ..wire::Place::default() };
    wire::Order { ship_to: Some(place), ..order("q", ShortagePolicy::Backorder, &[("A", 1)]) }
}

fn near(most_km: u32, same_country: bool) -> NetworkData {
    let profile = SourcingProfile {
        name: "default".into(),
        max_distance_km: most_km,
        same_country,
        ..SourcingProfile::default()
    };
    NetworkData { profiles: vec![profile], ..data() }
}

fn distances(data: NetworkData, asked: &wire::Order) -> (Vec<(String, i64)>, String, i64) {
    let quoted = decide::quote(&world(data).state, &Overlay::new(), asked).unwrap().sourcing.unwrap();
    let chosen = quoted.chosen.into_iter().map(|part| (part.node, part.distance_km)).collect();
    (chosen, quoted.place_assumed, quoted.short_units)
}

#[test]
fn a_known_postal_code_is_as_good_as_coordinates() {
    let mut exact = to("GB", "PL1 2AA");
    let plymouth = exact.ship_to.as_mut().unwrap();
    (plymouth.latitude_e7, plymouth.longitude_e7) = (503_700_000, -41_400_000);
    let (chosen, assumed, _) = distances(near(0, false), &to("GB", "PL1 2AA"));
    let (truly, ..) = distances(near(0, false), &exact);
    assert_eq!((&chosen[0].0, assumed.as_str()), (&truly[0].0, ""));
    assert!((chosen[0].1 - truly[0].1).abs() <= 3, "{chosen:?} {truly:?}");
    assert_eq!(distances(near(150, false), &to("GB", "PL1 2AA")).2, 1, "every node is too far");
}

#[test]
fn a_country_alone_keeps_no_node_out() {
    // With 0 degrees north and east, 5,600 km away, the order would wait for ever.
    for asked in [to("GB", ""), to("GB", "ZZ1 1AA"), to("CH", "8001"), to("XX", "")] {
        let (chosen, assumed, short) = distances(near(10, false), &asked);
        assert_eq!((chosen.len(), short), (1, 0), "{assumed}");
        assert!(assumed.contains("no distance keeps a node out"), "{assumed}");
    }
    let exact = order("q", ShortagePolicy::Backorder, &[("A", 1)]);
    assert_eq!(distances(near(10, false), &exact).1, "");
}

#[test]
fn a_country_is_the_same_by_each_of_its_codes() {
    let short = |country_code: &str| distances(near(0, true), &to(country_code, "N1 9GU")).2;
    assert_eq!((short("GB"), short("UK"), short("FR")), (0, 0, 1));
}

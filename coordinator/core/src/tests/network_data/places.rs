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
fn a_postal_code_lies_where_a_node_of_its_area_is() {
    // All nodes of this world are in one area, the first of them 0 km from its customers.
    let (chosen, assumed, _) = distances(near(150, false), &to("GB", "N1 9GU"));
    assert_eq!(chosen, [("n0".to_owned(), 0)]);
    assert!(assumed.contains("taken to lie where n0 is"), "{assumed}");
}

#[test]
fn a_country_alone_keeps_no_node_out() {
    // With 0 degrees north and east, 5,600 km away, the order would wait for ever.
    for asked in [to("GB", ""), to("GB", "SW1A 1AA"), to("XX", "")] {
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

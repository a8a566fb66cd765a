//! Addresses and prefixes as people write them.
//!
//! Must not know: the table's format.

use stockmesh_places::LocatedBy::{Country, PostalCode, Town};
use stockmesh_places::{check_postal_code, check_postal_country, check_postal_prefix, has_prefix, locate, towns};

#[test]
fn an_address_is_located_by_its_finest_known_part() {
    let plymouth = (50.37, -4.14);
    for (country, code, town, by, (north, east)) in [
        ("GB", "PL1 2AA", "", PostalCode, plymouth),
        ("uk", " pl12aa", "", PostalCode, plymouth),
        ("United Kingdom", "PL1", "", PostalCode, plymouth),
        ("GB", "PL12 4AA", "", PostalCode, (50.41, -4.22)),
        ("GB", "SW1A 2AA", "London", PostalCode, (51.51, -0.13)),
        ("GB", "KW15 1AA", "", PostalCode, (58.98, -2.96)),
        ("GB", "JE2 3AA", "", PostalCode, (49.19, -2.10)),
        // A town in the area makes the place finer; a town elsewhere does not move it.
        ("GB", "TR26 1AA", "St. Ives", PostalCode, (50.21, -5.49)),
        ("GB", "PE27 5AA", "Saint Ives", PostalCode, (52.33, -0.08)),
        ("GB", "PL1 2AA", "Inverness", PostalCode, plymouth),
        ("GB", "ZZ1 1AA", "TRURO, Cornwall", Town, (50.27, -5.05)),
        ("GB", "10115", "Plymouth", Town, plymouth),
        ("GB", "ZZ1 1AA", "Nowhere", Country, (51.51, -0.13)),
        ("IE", "t12 x70a", "", PostalCode, (51.90, -8.47)),
        ("IE", "", "Dublin 4", Town, (53.33, -6.25)),
        ("DE", "D-80331", "", PostalCode, (48.14, 11.58)),
        // Four digits begin a code, unless the town shows that a zero was lost.
        ("DE", "8033", "", PostalCode, (48.14, 11.58)),
        ("DE", "1067", "Dresden", PostalCode, (51.05, 13.74)),
        ("DE", "", "Muenchen", Town, (48.14, 11.58)),
        ("FR", "13001", "Marseille Cedex 01", PostalCode, (43.30, 5.38)),
        ("NL", "9711 LM", "", PostalCode, (53.22, 6.57)),
        ("LV", "LV-5401", "", PostalCode, (55.88, 26.53)),
        ("PL", "", "ŁÓDŹ", Town, (51.77, 19.47)),
        ("RO", "", "Timisoara", Town, (45.75, 21.23)),
        ("EL", "", "ΘΕΣΣΑΛΟΝΙΚΗ", Town, (40.64, 22.93)),
        ("BG", "", "Пловдив", Town, (42.15, 24.75)),
        ("US", "10001-2345", "New York", PostalCode, (40.71, -74.01)),
        ("US", "62701", "Springfield", PostalCode, (39.80, -89.64)),
        ("JP", "100-0001", "Tokyo", Country, (35.65, 139.74)),
    ] {
        let found = locate(country, code, town).unwrap();
        let is_near = |e7: i32, degrees: f64| (f64::from(e7) / 1e7 - degrees).abs() < 0.04;
        let is_there = is_near(found.latitude_e7, north) && is_near(found.longitude_e7, east);
        assert!(found.by == by && is_there, "{country} {code} {town}: {found:?}");
    }
    assert_eq!(locate("ZZ", "PL1 2AA", "Plymouth"), None);
}

#[test]
fn each_covered_country_has_towns_and_knows_a_code_of_its_own() {
    let codes = "AT 8010,BE 9000,BG 9000,CY 3010,CZ 602 00,DE 50667,DK 8000,EE 51003,ES 08001,FI 33100,FR 69001,GB M1 1AE,\
        GR 546 21,HR 21000,HU 6720,IE D6W F209,IT 20121,LT LT-44001,LU L-4001,LV 3401,MT SLM 1540,NL 3011AD,PL 31-001,\
        PT 4000-001,RO 400001,SE 411 01,SI 2000,SK 040 01,US 94103";
    for (country, code) in codes.split(',').map(|text| text.split_at(2)) {
        assert_eq!(check_postal_code(country, code), Ok(()));
        assert_eq!(locate(country, code, "").unwrap().by, PostalCode, "{country}");
        assert!(towns().filter(|town| town.0 == country).count() > 20, "{country}");
    }
}

#[test]
fn a_british_prefix_names_a_whole_area_district_or_sector() {
    for (country, prefix, taken, left) in [
        ("GB", "B", "B1 1AA", "BT1 1AA"),
        ("UK", "e", "E14 5AB", "EH1 1AA"),
        ("GB", "PA2", "pa20aa", "PA20 1AA"),
        ("GB", "PA20", "PA201AA", "PA2 0AA"),
        ("GB", "PA2 0", "PA2 0AA", "PA20 1AA"),
        ("GB", "W1", "W1A 1AA", "W10 4AA"),
        ("GB", "SW1A 2", "SW1A2AA", "SW1A 1AA"),
        ("GB", "M11AE", "M1 1AE", "M11 1AE"),
        ("GB", "IV", "IV51", ""),
        ("IE", "D", "d02x285", "T12 X70A"),
        ("DE", "1", "D-10115", "01067"),
        ("LV", "LV-10", "1050", "LV-5401"),
        ("CA", "K1", "k1a 0b1", "K2A 0B1"),
    ] {
        assert!(has_prefix(country, taken, prefix), "{prefix} takes {taken}");
        assert!(!has_prefix(country, left, prefix), "{prefix} leaves {left}");
    }
}

#[test]
fn a_code_of_another_shape_is_refused_with_the_cause() {
    for (checked, cause) in [
        (check_postal_code("IE", "BT1 1AA"), "looks like one of the United Kingdom"),
        (check_postal_code("GB", "D02 X285"), "looks like one of Ireland"),
        (check_postal_country("IE", "pl1 2pa"), "looks like one of the United Kingdom"),
        (check_postal_code("GB", "10115"), "\"10115\" is not a postcode of the United Kingdom"),
        (check_postal_code("DE", "1067"), "dropped a leading 0"),
        (check_postal_code("DE", "ü"), "look like 10115"),
        (check_postal_prefix("DE", "BT"), "does not begin a postcode of Germany"),
        (check_postal_prefix("GB", "10"), "does not begin"),
        (check_postal_prefix("DE", "10-19"), "range"),
        (check_postal_prefix("GB", "PA20-49"), "range"),
    ] {
        let message = checked.unwrap_err().message;
        assert!(message.contains(cause), "{message}");
    }
    for (country, code) in [("GB", ""), ("GB", "ls1"), ("GB", "BFPO 105"), ("IE", "V94"), ("JP", "anything")] {
        assert_eq!(check_postal_code(country, code), Ok(()));
    }
    assert_eq!(check_postal_country("DE", "1067"), Ok(()));
    for (country, prefix) in [("GB", "B"), ("GB", "SW1A 2"), ("IE", "D"), ("PL", "00-9"), ("LV", "LV-1"), ("US", "9")] {
        assert_eq!(check_postal_prefix(country, prefix), Ok(()));
    }
}

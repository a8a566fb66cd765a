//! Postal addresses on paper.

use stockmesh_proto::address::lines;
use stockmesh_proto::desk::v1::PostalAddress;

#[test]
fn each_post_reads_its_own_order() {
    let address = |country: &str, city: &str, postal_code: &str, region: &str| PostalAddress {
        lines: vec!["2 Example Road".into()],
        city: city.into(),
        postal_code: postal_code.into(),
        region: region.into(),
        country_code: country.into(),
    };
    for (address, expected) in [
        (address("GB", "Leeds", "LS1 1AA", ""), "2 Example Road|Leeds|LS1 1AA|GB"),
        (address("US", "Springfield", "62701", "IL"), "2 Example Road|Springfield IL 62701|US"),
        (address("DE", "Berlin", "10115", ""), "2 Example Road|10115 Berlin|DE"),
        (address("", "Leeds", "", ""), "2 Example Road|Leeds"),
    ] {
        assert_eq!(lines(&address).join("|"), expected);
    }
    assert!(lines(&PostalAddress::default()).is_empty());
}

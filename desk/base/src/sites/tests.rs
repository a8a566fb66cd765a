//! Rules for sites' details and hours, and their changes in a real store.

use kit::store::{Connection, Stop, Store, audit};
use stockmesh_office_proto::v1::{OpeningHours, SiteDetails, SiteProfile, SiteStatus};
use stockmesh_proto::common::v1::{NodeKind, Place};
use stockmesh_proto::coordinator::v1::{Collection, NetworkData, Node, NodeStanding, SiteTerms};
use stockmesh_proto::desk::v1::PostalAddress;
use stockmesh_types::{Principal, Reason};

use super::directory::{OFFLINE_MS, collections, status};
use super::{Sites, place, rules, tables, texts as say};

fn node(id: &str, standing: NodeStanding) -> Node {
    Node { node: id.to_owned(), kind: NodeKind::Store.into(), standing: standing.into(), ..Node::default() }
}

/// Takes over nodes, and returns the number of changed profiles.
fn register(connection: &Connection, nodes: &[Node]) -> usize {
    let outdated = tables::outdated(connection, nodes).unwrap();
    outdated.iter().for_each(|site| tables::put(connection, site).unwrap());
    outdated.len()
}

/// Returns the site's new version.
fn rename(connection: &Connection, node: &str, name: &str, expected_version: u64) -> Result<u64, Reason> {
    let details = Some(SiteDetails { name: name.to_owned(), ..SiteDetails::default() });
    let by = Principal::parse("user/olga").unwrap();
    match tables::change(connection, &by, node, expected_version, |site| site.details = details) {
        Ok(site) => Ok(site.version),
        Err(Stop::Reject(reject)) => Err(reject.reason),
        Err(Stop::Fault(fault)) => panic!("{fault}"),
    }
}

#[test]
fn a_change_is_logged_once_loses_no_other_and_outlasts_a_retirement() {
    let dir = tempfile::tempdir().unwrap();
    let store = Store::open(dir.path(), "main", &[&Sites]).unwrap();
    let connection = store.connection();
    let nodes = ["store-1", "store-2"].map(|id| node(id, NodeStanding::Unspecified));
    assert_eq!([register(connection, &nodes), register(connection, &nodes)], [2, 0]);
    for (node, name, expected_version, outcome) in [
        ("store-1", "Leeds", 1, Ok(2)),
        ("store-1", "Leeds", 1, Ok(2)),
        ("store-1", "York", 1, Err(Reason::RevisionChanged)),
        ("store-2", "LEEDS", 0, Err(Reason::InvalidValue)),
        ("store-2", "Store-1", 0, Err(Reason::InvalidValue)),
        ("store-9", "Hull", 0, Err(Reason::UnknownNode)),
    ] {
        assert_eq!(rename(connection, node, name, expected_version), outcome, "{node} {name}");
    }
    let logged = audit::actions(connection, None, 9).unwrap();
    let changes = logged.iter().flat_map(|entry| entry.changes.iter().map(move |change| (entry, change)));
    let changes: Vec<_> = changes
        .map(|(entry, change)| [&entry.subject, &change.field, &change.before, &change.after].map(String::as_str))
        .collect();
    assert_eq!(changes, [["store-1", "Name", "", "Leeds"]]);

    assert_eq!(register(connection, &[node("store-1", NodeStanding::Lost)]), 1);
    let known = tables::known(connection).unwrap();
    let known: Vec<_> = known.iter().map(|site| (site.name.as_str(), site.is_retired)).collect();
    assert_eq!(known, [("Leeds", true), ("store-2", false)]);
}

#[test]
fn bad_details_name_their_field() {
    let details = |name: &str, country: &str, time_zone: &str| SiteDetails {
        name: name.to_owned(),
        address: Some(PostalAddress { country_code: country.to_owned(), ..PostalAddress::default() }),
        time_zone: time_zone.to_owned(),
    };
    let stored = rules::checked_details(details(" Leeds ", "UK", "Europe/London"), 0);
    assert_eq!(stored, Ok(details("Leeds", "GB", "Europe/London")));
    for (wrong, field) in [
        (details("Leeds\n", "GB", ""), "name"),
        (details("Leeds", "ZZ", ""), "address.country_code"),
        (details("Leeds", "GB", "Europe/Leeds"), "time_zone"),
    ] {
        assert_eq!(rules::checked_details(wrong, 0).unwrap_err().field, field);
    }
    let address = Some(address("GB", "D02 X285", "Dublin"));
    let abroad = rules::checked_details(SiteDetails { address, ..SiteDetails::default() }, 0).unwrap_err();
    assert!(abroad.field == "address.postal_code" && abroad.message.contains("Ireland"), "{abroad:?}");
}

fn address(country: &str, postal_code: &str, town: &str) -> PostalAddress {
    let [country_code, postal_code, city] = [country, postal_code, town].map(str::to_owned);
    PostalAddress { country_code, postal_code, city, ..PostalAddress::default() }
}

#[test]
fn a_place_follows_a_new_address_but_not_a_completed_one() {
    let site = |address: PostalAddress, place: &Place| SiteProfile {
        details: Some(SiteDetails { address: Some(address), ..SiteDetails::default() }),
        place: Some(place.clone()),
        ..SiteProfile::default()
    };
    let (leeds, truro) = (address("GB", "LS1 4AP", "Leeds"), address("GB", "TR1 2HE", "Truro"));
    let (located, _) = place::located(&leeds).unwrap();
    let by_hand = Place { latitude_e7: located.latitude_e7 + 12_345, ..located.clone() };
    let (capital, _) = place::located(&address("GB", "", "")).unwrap();
    for (old, place, new, moves) in [
        (leeds.clone(), &located, truro.clone(), true),
        (leeds.clone(), &by_hand, truro.clone(), true),
        (leeds.clone(), &by_hand, address("GB", "ls14ap", "LEEDS"), false),
        (leeds.clone(), &located, PostalAddress::default(), false),
        (address("GB", "LS1", ""), &by_hand, leeds, false),
        (address("GB", "", ""), &capital, truro, true),
    ] {
        assert_eq!(place::moves(&site(old.clone(), place), &site(new.clone(), place)), moves, "{old:?} {new:?}");
    }
}

#[test]
fn hours_are_read_as_people_type_them_and_never_overlap() {
    for (typed, outcome) in [
        ("14:00 - 17.30, 9-13", Ok("09:00–13:00, 14:00–17:30")),
        ("00:00–24:00", Ok("00:00–24:00")),
        ("9am to 5.30PM", Ok("09:00–17:30")),
        ("12pm-12am", Ok("12:00–24:00")),
        ("1-5pm", Err(say::NO_HOURS)),
        ("closed", Ok("")),
        ("9", Err(say::NO_HOURS)),
        ("9:60-17", Err(say::NO_HOURS)),
        ("9:5-17", Err(say::NO_HOURS)),
        ("22-2", Err(say::NO_SPAN)),
        ("9-25", Err(say::NO_SPAN)),
        ("9-13, 12-17", Err(say::OVERLAP)),
        ("1-2, 2-3, 3-4, 4-5, 5-6", Err("a day has at most 4 spans")),
    ] {
        let read =
            rules::read_day(3, typed).map(|hours| rules::written_day(3, &hours)).map_err(|reject| reject.message);
        assert_eq!(read, outcome.map(str::to_owned).map_err(str::to_owned), "{typed}");
    }
    let week = [7, 1, 8].map(|weekday| OpeningHours { weekday, opens_minute: 540, closes_minute: 600 });
    assert_eq!(rules::checked_hours(week.to_vec()).unwrap_err().field, "hours[2]");
}

#[test]
fn a_site_is_online_while_it_calls_unless_the_coordinator_says_otherwise() {
    for (stored, contact_ms, shown) in [
        (SiteStatus::Unspecified, None, SiteStatus::Unspecified),
        (SiteStatus::Unspecified, Some(1), SiteStatus::Online),
        (SiteStatus::Unspecified, Some(0), SiteStatus::Offline),
        (SiteStatus::Retired, Some(1), SiteStatus::Retired),
    ] {
        assert_eq!(status(stored, contact_ms, OFFLINE_MS), shown);
    }
}

#[test]
fn carriers_of_a_named_site_replace_those_of_its_kind() {
    let kind = i32::from(NodeKind::Store);
    let by = |carrier: &str| vec![Collection { carrier: carrier.to_owned(), ..Collection::default() }];
    let sites = vec![
        SiteTerms { kinds: vec![kind], collections: by("post"), ..SiteTerms::default() },
        SiteTerms { nodes: vec!["store-1".to_owned()], collections: by("courier"), ..SiteTerms::default() },
    ];
    let data = NetworkData { sites, ..NetworkData::default() };
    for (node, carrier) in [("store-1", "courier"), ("store-2", "post")] {
        let site = SiteProfile { node: node.to_owned(), kind, ..SiteProfile::default() };
        assert_eq!(collections(&data, &site), by(carrier));
    }
}

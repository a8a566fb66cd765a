//! Tests of the sites' terms, the merge, and the words.

use std::collections::BTreeSet;

use stockmesh_office_proto::v1::{SiteDetails, SiteProfile};
use stockmesh_proto::common::v1::NodeKind;
use stockmesh_proto::coordinator::v1::{
    DateRange, NetworkData, NetworkDataProblem, RoutingRule, RoutingTier, RuleConditions,
};

use super::changes::{changes, compare};
use super::merge::{Part, merge};
use super::terms::{self, Subject, Term, Value};
use super::words::{self, Names};
use super::{entries, review};
use crate::document::{Dispatch, dispatch_of, ensure_carrier, set_dispatch, set_group, terms_of};

const ZONE: &str = "Europe/London";
const STORES: Subject = Subject::Kind(NodeKind::Store as i32);

fn names() -> Names {
    let site = |(name, kind): (&str, NodeKind)| SiteProfile {
        node: name.to_lowercase(),
        kind: kind.into(),
        details: Some(SiteDetails { name: name.to_owned(), ..SiteDetails::default() }),
        ..SiteProfile::default()
    };
    let sites = [("York", NodeKind::Store), ("Bath", NodeKind::Store), ("Warrington", NodeKind::DistributionCenter)];
    Names { sites: sites.map(site).to_vec(), time_zone: ZONE.to_owned(), ..Names::default() }
}

fn with_term(data: &NetworkData, subject: Subject, term: &Term, number: i64) -> NetworkData {
    let (mut data, sites) = (data.clone(), names().sites);
    ensure_carrier(&mut data, ZONE);
    terms::complete(&mut data, &sites, ZONE);
    terms::edit(&mut data, &sites, &BTreeSet::from([subject]), |all| {
        drop(all.insert(term.clone(), Value::Number(number)))
    });
    data
}

fn with_york_at(data: &NetworkData, ship_minute: u32) -> NetworkData {
    let mut data = data.clone();
    set_dispatch(&mut data, &names().sites[0], ZONE, &Dispatch { ship_minute, ..Dispatch::default() });
    data
}

fn rule(name: &str, conditions: RuleConditions) -> RoutingRule {
    RoutingRule { name: name.to_owned(), conditions: Some(conditions), ..RoutingRule::default() }
}

fn with_rules(names: &str) -> NetworkData {
    NetworkData {
        rules: names.split(' ').map(|name| rule(name, RuleConditions::default())).collect(),
        ..Default::default()
    }
}

fn list(words: &str) -> Vec<String> {
    words.split_whitespace().map(str::to_owned).collect()
}

fn merged(three: [&NetworkData; 3], takes_theirs: bool) -> (NetworkData, Vec<Part>) {
    merge(three, &names().sites, ZONE, &|_| takes_theirs)
}

#[test]
fn an_edit_of_all_stores_reaches_those_with_their_own_terms_and_later_ones() {
    let names = names();
    let before = with_york_at(&with_term(&NetworkData::default(), STORES, &Term::Shelf, 2), 900);
    let after = with_term(&before, STORES, &Term::PerDay, 40);
    let later = SiteProfile { node: "truro".into(), kind: NodeKind::Store.into(), ..SiteProfile::default() };
    let per_day = |site| terms_of(&after, site).map(|terms| terms.shipments_per_day);
    assert_eq!(names.sites.iter().chain([&later]).map(per_day).collect::<Vec<_>>(), [40, 40, 0, 40].map(Some));
    assert_eq!(dispatch_of(&after, &names.sites[0]).unwrap().ship_minute, 900);
    let told: Vec<_> = changes(&names, &before, &after).into_iter().map(|one| (one.what, one.after)).collect();
    assert_eq!(told, [("All stores: Orders a day".to_owned(), "40".to_owned())]);
}

#[test]
fn a_new_exception_wins_over_older_ones_unless_they_lie_within_it() {
    let dates =
        |first: &str, last: &str| Term::OnDates(format!("2027-12-{first}"), format!("2027-12-{last}"), Vec::new());
    let mut data = NetworkData::default();
    for (term, orders) in
        [(dates("24", "24"), 5), (dates("01", "31"), 80), (dates("10", "12"), 60), (Term::OnWeekday(6), 0)]
    {
        data = with_term(&data, STORES, &term, orders);
    }
    let orders: Vec<u32> = STORES.entry(&data).unwrap().capacities.iter().map(|one| one.shipments).collect();
    assert_eq!(orders, [60, 5, 80, 0]);
}

#[test]
fn a_draft_for_all_stores_and_a_cut_off_from_the_dispatch_page_both_stay() {
    let york = &names().sites[0];
    for base in [NetworkData::default(), with_term(&NetworkData::default(), STORES, &Term::PerDay, 40)] {
        let (draft, published) = (with_term(&base, STORES, &Term::Shelf, 2), with_york_at(&base, 900));
        let (data, conflicts) = merged([&base, &draft, &published], false);
        assert_eq!(conflicts, []);
        assert_eq!(
            (terms_of(&data, york).unwrap().shelf_units, dispatch_of(&data, york).unwrap().ship_minute),
            (2, 900)
        );
        assert_eq!(dispatch_of(&data, &names().sites[1]), Some(Dispatch::default()));
    }
}

#[test]
fn one_value_that_both_changed_is_a_conflict_that_either_side_can_win() {
    let (names, base) = (names(), with_term(&NetworkData::default(), STORES, &Term::PerDay, 40));
    let draft = with_term(&with_york_at(&base, 960), STORES, &Term::Shelf, 2);
    let published = with_york_at(&base, 900);
    for (takes_theirs, minute) in [(false, 960), (true, 900)] {
        let (data, conflicts) = merged([&base, &draft, &published], takes_theirs);
        let told: Vec<_> = compare(&names, &draft, &published, &conflicts)
            .into_iter()
            .map(|one| [one.what, one.before, one.after])
            .collect();
        assert_eq!(told, [["York: Cut-off of Post Standard", "16:00", "15:00"]]);
        let york = &names.sites[0];
        assert_eq!(
            (terms_of(&data, york).unwrap().shelf_units, dispatch_of(&data, york).unwrap().ship_minute),
            (2, minute)
        );
    }
}

#[test]
fn rules_of_both_sides_keep_their_places() {
    for (draft, published, expected, conflicts) in [
        ("x a b c", "a b y c", "x a b y c", vec![]),
        ("c a b", "a y b c", "c a y b", vec![]),
        ("a c", "a b c y", "a c y", vec![]),
        ("c a b", "b a c", "c a b", vec![Part::RuleOrder]),
    ] {
        let three = ["a b c", draft, published].map(with_rules);
        assert_eq!(merged(three.each_ref(), false), (with_rules(expected), conflicts));
    }
    let mut published = with_rules("a b");
    published.rules[1].max_shipments = 2;
    let outcome = merged([&with_rules("a b"), &with_rules("a"), &published], true);
    assert_eq!(outcome, (published, vec![Part::Rule("b".into())]));
}

#[test]
fn sites_that_both_sides_put_in_a_group_are_all_in_it() {
    let [base, mut draft, mut published] = [(); 3].map(|()| NetworkData::default());
    set_group(&mut draft, "york", "North");
    set_group(&mut published, "warrington", "North");
    let (data, conflicts) = merged([&base, &draft, &published], false);
    assert_eq!((data.groups[0].nodes.clone(), conflicts), (list("york warrington"), vec![]));
}

#[test]
fn a_rule_reads_as_a_sentence() {
    let (names, data) = (names(), NetworkData::default());
    let mut irish = rule("", RuleConditions { channels: list("web"), countries: list("IE"), ..Default::default() });
    let stores = RoutingTier { kinds: vec![NodeKind::Store.into()], ..Default::default() };
    irish.tiers = vec![RoutingTier { nodes: list("warrington"), ..Default::default() }, stores.clone()];
    irish.max_shipments = 2;
    assert_eq!(
        names.rule(&data, &irish),
        "Web orders to Ireland ship from Warrington, then from any store, in at most 2 parcels."
    );
    let dates = Some(DateRange { first_date: String::new(), last_date: "2027-12-23".into() });
    let large = RuleConditions {
        min_value_minor: 10_000,
        currency_code: "GBP".into(),
        services: list("next-day"),
        dates,
        ..Default::default()
    };
    let large = RoutingRule { tiers: vec![stores, RoutingTier::default()], keep_day: true, ..rule("", large) };
    assert_eq!(
        names.rule(&data, &large),
        "Orders by Next day of £100.00 or more placed until Thu 23 Dec ship from any store, then from any other site. Arriving on time comes first."
    );
    assert_eq!(names.rule(&data, &RoutingRule::default()), "All orders ship from any site.");
}

#[test]
fn a_rule_is_hidden_only_if_an_earlier_one_fits_all_its_orders() {
    let to = |countries, prefixes| RuleConditions {
        countries: list(countries),
        postal_prefixes: list(prefixes),
        ..Default::default()
    };
    let from = |min_value_minor| RuleConditions { min_value_minor, currency_code: "GBP".into(), ..Default::default() };
    let until = |date: &str| RuleConditions {
        dates: Some(DateRange { first_date: String::new(), last_date: date.into() }),
        ..Default::default()
    };
    for (earlier, later, is_hidden) in [
        (to("", ""), to("IE", ""), true),
        (to("IE", ""), to("", ""), false),
        (to("IE", ""), to("IE GB", ""), false),
        (to("GB", "BT"), to("GB", "BT1 BT2"), true),
        (to("GB", "B"), to("GB", "BT"), false),
        (from(50), from(100), true),
        (from(100), from(50), false),
        (until("2027-12-31"), until("2027-12-01"), true),
        (until("2027-12-31"), to("IE", ""), false),
    ] {
        assert_eq!(
            review::hides(&rule("", earlier.clone()), &rule("", later.clone())),
            is_hidden,
            "{earlier:?} {later:?}"
        );
    }
}

#[test]
fn problems_name_their_part_and_link_to_its_form() {
    let mut data = with_york_at(&NetworkData::default(), 900);
    data.rules.push(rule(
        "Dublin",
        RuleConditions { countries: list("IE"), postal_prefixes: list("SW1A"), ..Default::default() },
    ));
    let found = review::problems(&names(), &data);
    assert_eq!(
        (found[0].what.as_str(), found[0].href.as_str(), found.len()),
        ("Rule “Dublin”", "/routing/rule?rule=Dublin", 1)
    );
    let message = "there is no carrier \"royal-mail\"; known: post".to_owned();
    let problem = NetworkDataProblem { field: "sites[0].collections[0].carrier".into(), message, ..Default::default() };
    let found = review::named(&names(), &data, &problem);
    let expected = [
        "York",
        "/routing/sites/edit?key=york",
        "It uses the carrier Royal mail, which the draft has removed. Open it, and take that out.",
    ];
    assert_eq!([found.what, found.href, found.message], expected);
}

#[test]
fn weekdays_and_weights_are_read_as_they_are_written() {
    for set in 1..128_u32 {
        let days: Vec<u32> = (1..=7).filter(|day| set & (1 << (day - 1)) != 0).collect();
        assert_eq!(entries::weekdays(&words::days(&days)), Ok(days));
    }
    assert_eq!(entries::weekdays("Saturday to Monday"), Ok(vec![1, 6, 7]));
    for grams in [1, 999, 1_000, 1_001, 2_010, 2_500, 10_000, 31_500] {
        assert_eq!(entries::weight(&words::weight(grams), None).map(|weight| weight.grams), Ok(grams));
    }
}

//! Tests of the rule that wins, of refused settings, and of the score of an override.

use stockmesh_forecast::Period;
use stockmesh_office_proto::v1::SitePlanSettings;

use super::*;

const STORE: RuleSubject<'_> =
    RuleSubject { node: "leeds", segment: Segment::Fast, has_warehouse: true, minimum: None };

fn service(item: &str, segment: &str, node: &str, service_permille: u32) -> PlanRule {
    let [item, segment, node] = [item, segment, node].map(str::to_owned);
    PlanRule { item, segment, node, service_permille, method: StockingMethod::Service.into(), ..PlanRule::default() }
}

#[test]
fn the_narrowest_rule_wins() {
    let mut rules = vec![service("MUG", "", "york", 500), service("", "seasonal", "", 500)];
    assert_eq!(stocking(&rule_in_force(&rules, STORE)), Segment::Fast.default_rule());
    for (item, segment, node) in [("", "fast", ""), ("", "fast", "leeds"), ("MUG", "", ""), ("MUG", "", "leeds")] {
        rules.push(service(item, segment, node, 800));
        assert_eq!(Some(&rule_in_force(&rules, STORE)), rules.last());
    }
}

#[test]
fn a_stock_minimum_says_whether_a_store_keeps_an_item() {
    let central = [PlanRule { warehouses_only: true, ..service("", "fast", "", 800) }];
    let stocked = Rule::Service { permille: 800 };
    for (has_warehouse, minimum, expected) in [
        (true, None, Rule::NotStocked),
        (true, Some(2), stocked),
        (false, None, stocked),
        (false, Some(0), Rule::NotStocked),
    ] {
        assert_eq!(stocking(&rule_in_force(&central, RuleSubject { has_warehouse, minimum, ..STORE })), expected);
    }
}

#[test]
fn sites_cannot_refill_each_other_in_a_chain() {
    let check = |pairs: [(&str, &str); 2]| {
        let site = |(node, warehouse): (&str, &str)| SitePlanSettings {
            node: node.into(),
            warehouse: warehouse.into(),
            ..Default::default()
        };
        check_settings(&PlanSettings { sites: pairs.map(site).to_vec(), ..Default::default() })
            .map_err(|reject| reject.field)
    };
    assert_eq!(check([("leeds", "dc"), ("dc", "dc")]), Ok(()));
    assert_eq!(check([("leeds", "dc"), ("dc", "leeds")]).unwrap_err(), "sites[0].warehouse");
    assert_eq!(check([("leeds", "dc"), ("leeds", "")]).unwrap_err(), "sites[1]");
}

#[test]
fn an_override_is_scored_when_its_days_are_over() {
    let (first_date, last_date) = ("2027-01-04".to_owned(), "2027-01-06".to_owned());
    let mut series = Series {
        first: BusinessDate::parse(&first_date).unwrap(),
        periods: vec![Period::sold(10); 2],
        ..Series::default()
    };
    let made = ForecastOverride { first_date, last_date, quantity: 33, computed_quantity: 15, ..Default::default() };
    assert_eq!(scored(made.clone(), &series).gain, None);
    series.periods.push(Period::OUT_OF_STOCK);
    let score = scored(made, &series);
    assert_eq!((score.actual_quantity, score.gain), (Some(30), Some(15 - 3)));
}

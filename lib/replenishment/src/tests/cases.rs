//! Mistakes that buyers have reported of other systems, each with its right answer.

use stockmesh_types::time::BusinessDate;

use super::*;

fn date(text: &str) -> Day {
    BusinessDate::parse(text).unwrap().days()
}

fn needing(units: i64, prices: Prices) -> Item {
    Item {
        offers: vec![Offer { prices, ..offer("acme", 4) }],
        ..item([Site { committed: units, ..site("dc", 0.0, 0) }])
    }
}

#[test]
fn planning_twice_does_not_order_twice() {
    let mut item =
        item([Site { rule: Rule::MinMax { min: 5, max: 5 }, incoming: vec![purchase(1, 4)], ..site("dc", 0.0, 0) }]);
    let proposal = only(&item);
    assert_eq!(proposal.arithmetic.to_string(), "5 maximum − 1 incoming = 4");
    accept(&mut item, &[proposal]);
    assert_eq!(proposals(&item), []);
}

#[test]
fn open_orders_count_until_they_are_rejected() {
    let with = |incoming| only(&item([Site { committed: 63, incoming, ..site("dc", 0.0, 45) }]));
    for due in [-30, 0, 4, 10] {
        assert_eq!(with(vec![purchase(15, due)]).arithmetic.to_string(), "63 committed − 45 on hand − 15 incoming = 3");
    }
    assert_eq!(with(vec![purchase(15, -30)]).notes, [Note::Overdue("PO-1".into())]);
    assert_eq!(with(Vec::new()).units, 18);
}

#[test]
fn a_late_order_is_brought_forward_or_only_the_gap_is_bought() {
    let due_in = |days| item([Site { incoming: vec![purchase(100, days)], ..site("dc", 2.0, 10) }]);
    let far = only(&due_in(29));
    assert_eq!(far.arithmetic.to_string(), "22 forecast for 11 days − 10 on hand = 12");
    assert_eq!(far.notes, [Note::BringForward("PO-1".into())]);

    let near = only(&due_in(6));
    assert_eq!(
        near.arithmetic.to_string(),
        "22 forecast for 11 days − 10 on hand − 100 incoming + 90 of them too late = 2"
    );
    let warning = risk(&due_in(6), RiskKind::Stockout, "dc").unwrap();
    assert_eq!((warning.day, warning.units), (TODAY + 5, 2));
}

#[test]
fn an_over_delivered_line_hides_no_other() {
    let mut item = needing(10, prices(1, &[(1, 100)]));
    item.sites[0].incoming = vec![purchase(10 - 30, 2), purchase(10, 2)];
    assert_eq!(proposals(&item), []);
    item.sites[0].incoming.pop();
    assert_eq!(only(&item).units, 10, "the need returns when the order is closed short");
}

#[test]
fn stock_that_will_expire_does_not_count() {
    let item =
        item([Site { review_days: 10, lots: vec![Lot { last_day: TODAY + 4, units: 30 }], ..site("dc", 2.0, 30) }]);
    assert_eq!(only(&item).arithmetic.to_string(), "28 forecast for 14 days + 20 expiring − 30 on hand = 18");
    assert_eq!(risk(&item, RiskKind::Expiry, "dc").unwrap().units, 20);
    assert_eq!(project(&item, "dc", &SETTINGS, 6), [28, 26, 24, 22, 20, 0]);
}

#[test]
fn cases_stay_within_the_maximum_and_a_person_decides_when_none_fits() {
    let mut item = item([Site { rule: Rule::MinMax { min: 200, max: 300 }, ..site("dc", 0.0, 194) }]);
    item.offers[0].prices.pack_units = 100;
    assert_eq!((only(&item).units, only(&item).needs_review()), (100, false));
    item.sites[0].storage_units = Some(250);
    assert_eq!(only(&item).notes, [Note::Exceeds(Limit::Storage(56))]);
    assert!(only(&item).needs_review());
}

#[test]
fn units_are_not_ordered_as_packs() {
    let tens = only(&needing(40, prices(10, &[(1, 2400)])));
    assert_eq!((tens.units, tens.cost_minor()), (40, Some(9600)));
    assert_eq!(only(&needing(200, prices(12, &[(1, 2400)]))).units, 204);
}

#[test]
fn price_breaks_are_earned_and_reached_when_they_cost_less() {
    for breaks in [[(1, 1000), (1000, 900)], [(1000, 900), (1, 1000)]] {
        let prices = prices(1, &breaks);
        assert_eq!((prices.cost_minor(2000), prices.cost_minor(50)), (Some(1_800_000), Some(50_000)));
        let mut item = needing(950, prices);
        assert_eq!((only(&item).units, only(&item).notes), (1000, vec![Note::PriceBreak(50_000)]));
        assert_eq!(only(&Item { shelf_life_days: Some(30), ..item.clone() }).units, 950);
        item.sites[0].storage_units = Some(20);
        assert_eq!(only(&item).units, 950);
    }
}

#[test]
fn suppliers_are_compared_in_one_currency_and_paid_in_their_own() {
    let quote = |currency: &str, price, rate| Offer {
        currency: currency.into(),
        rate,
        prices: prices(1, &[(1, price)]),
        ..offer(currency, 4)
    };
    let mut item = needing(1, Prices::default());
    item.offers = vec![quote("EUR", 8000, Some(1.0)), quote("USD", 10_000, Some(0.65))];
    assert_eq!((only(&item).cost_minor(), only(&item).value_minor), (Some(10_000), 6500));
    item.offers[1].rate = None;
    assert_eq!((only(&item).cost_minor(), only(&item).notes), (Some(8000), vec![Note::NoRate("USD".into())]));
}

#[test]
fn the_order_before_a_closure_covers_it() {
    let calendar = Calendar {
        weekdays: 0b1_1111,
        closed: Vec::from_iter(std::iter::once(date("2026-12-24")..=date("2027-01-01"))),
    };
    assert_eq!(calendar.after(date("2026-12-18"), 5), date("2027-01-05"));
    assert_eq!(calendar.working_days(date("2026-12-18"), date("2027-01-05")), 5);
    let item = Item { offers: vec![Offer { calendar, ..offer("acme", 5) }], ..item([site("dc", 3.0, 21)]) };
    let week_before = &plan(&item, &Settings { today: date("2026-12-11"), ..SETTINGS }).proposals[0];
    assert_eq!((week_before.units, week_before.arrives), (54, date("2026-12-18")));
}

#[test]
fn approval_time_is_covered_but_not_blamed_on_the_supplier() {
    let lead_time = LeadTime::learn(0, &[Calendar::default().working_days(date("2027-03-08"), date("2027-03-15"))]);
    assert_eq!(lead_time.days, 7);
    let item = Item { offers: vec![Offer { lead_time, ..offer("acme", 0) }], ..item([site("dc", 1.0, 14)]) };
    let proposal = &plan(&item, &Settings { approval_days: 7, ..SETTINGS }).proposals[0];
    assert_eq!((proposal.arrives, proposal.arithmetic.days), (TODAY + 14, 21));
}

#[test]
fn a_warehouse_buys_for_each_sale_once() {
    let mut item = item([site("dc", 10.0 / 7.0, 30), store("leeds", 20.0 / 7.0, 10), store("york", 15.0 / 7.0, 10)]);
    let mut bought = Vec::new();
    for _week in 0..6 {
        let proposals = proposals(&item);
        bought.push(proposals[0].units);
        accept(&mut item, &proposals);
        for (site, sold) in item.sites.iter_mut().zip([10, 20, 15]) {
            let received: i64 = site.incoming.drain(..).map(|supply| supply.units).sum();
            site.on_hand += received - std::mem::take(&mut site.committed) - sold;
        }
    }
    assert_eq!(bought[1..], [45; 5]);
}

#[test]
fn resellable_returns_lower_the_purchase_but_not_the_demand() {
    let site = Site { resellable_share: 0.2, ..site("dc", 100.0 / 7.0, 80) };
    let item = Item { offers: vec![offer("acme", 7)], ..item([site]) };
    assert_eq!(only(&item).arithmetic.to_string(), "200 forecast for 14 days − 80 on hand − 40 returns = 80");
}

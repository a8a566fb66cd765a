//! Targets, refills, surplus, suppliers, and the rules across items.

use super::*;

fn units(proposals: &[Proposal]) -> Vec<i64> {
    proposals.iter().map(|proposal| proposal.units).collect()
}

#[test]
fn safety_stock_grows_with_the_target_the_margin_and_the_spread_of_lead_times() {
    let safety = |rule, price_minor, deliveries: &[u32]| {
        let site = Site { rule, forecast: Forecast::from_daily(&[10.0], 2.0), ..site("dc", 0.0, 80) };
        let offers = vec![Offer { lead_time: LeadTime::learn(4, deliveries), ..offer("acme", 4) }];
        only(&Item { price_minor, offers, ..item([site]) }).arithmetic.units(Term::Safety)
    };
    let service = |permille| Rule::Service { permille };
    assert!(safety(service(900), 2500, &[]) < safety(service(990), 2500, &[]));
    assert!(safety(service(900), 2500, &[4, 4]) < safety(service(900), 2500, &[1, 7]));
    assert!(safety(Rule::Costs, 1050, &[]) < safety(Rule::Costs, 5000, &[]));
}

#[test]
fn one_forgotten_receipt_does_not_spoil_a_lead_time() {
    assert_eq!(LeadTime::learn(5, &[8, 8, 8, 8, 8, 8, 8, 8, 300]).days, 10);
}

#[test]
fn a_short_warehouse_evens_out_days_of_cover_and_serves_backorders_first() {
    let mut item = item([site("dc", 1.0, 24), store("leeds", 4.0, 8), store("york", 2.0, 8)]);
    assert_eq!(units(&proposals(&item)[1..]), [15, 4]);
    assert_eq!(proposals(&item)[1].notes, [Note::FairShare]);
    item.sites[2].committed = 32;
    assert_eq!(units(&proposals(&item)[1..]), [24]);
}

#[test]
fn the_surplus_of_a_site_that_sends_nothing_is_bought_again() {
    let item = item([site("dc", 2.0, 4), site("north", 1.0, 100)]);
    let [bought] = crate::plan_without_senders(&item, &SETTINGS, &["north"]).proposals.try_into().unwrap();
    assert!(matches!(bought.source, Source::Supplier { .. }) && bought.notes.is_empty(), "{bought:?}");
}

#[test]
fn surplus_moves_before_anything_is_bought() {
    let moved = only(&item([site("dc", 2.0, 4), site("north", 1.0, 100)]));
    assert_eq!((moved.source, moved.units, moved.arrives), (Source::Surplus("north".into()), 18, TODAY + 2));
    let bought = only(&item([site("dc", 2.0, 4), site("north", 1.0, 60)]));
    assert_eq!((bought.needs_review(), bought.notes), (true, vec![Note::Surplus("north".into(), 4)]));
    let in_cases = Item { transfer_pack_units: 6, ..item([site("dc", 2.0, 4), site("north", 1.0, 60)]) };
    assert!(!only(&in_cases).needs_review(), "less than a case can't be moved");
    let mut launch = item([site("dc", 2.0, 4), site("north", 0.0, 100)]);
    launch.sites[1].forecast.basis.pattern = stockmesh_forecast::Pattern::New;
    assert!(matches!(only(&launch).source, Source::Supplier { .. }), "a new item has no surplus");
}

#[test]
fn a_store_that_does_not_stock_an_item_gets_only_what_it_owes() {
    let leeds = Site { rule: Rule::NotStocked, committed: 3, ..store("leeds", 5.0, 0) };
    assert_eq!(only(&item([site("dc", 0.0, 50), leeds.clone()])).units, 3);
    assert_eq!(only(&item([site("dc", 0.0, 0), leeds])).arithmetic.to_string(), "3 committed = 3");
}

#[test]
fn an_order_can_wait_until_it_would_come_too_late() {
    let mut item = item([site("dc", 2.0, 16)]);
    assert_eq!((only(&item).order_by, only(&item).runs_out), (TODAY + 4, Some(TODAY + 8)));
    let wednesdays = 0b100;
    item.offers[0].order_weekdays = wednesdays;
    assert_eq!((only(&item).order_by, only(&item).arrives), (TODAY + 2, TODAY + 6));
}

#[test]
fn a_low_price_does_not_win_with_years_of_stock_unless_preferred() {
    let mut item = item([site("dc", 1.0, 4)]);
    item.offers.push(Offer { prices: prices(1, &[(1000, 900)]), ..offer("bulk", 4) });
    assert_eq!(only(&item).units, 7);
    item.offers[1].is_preferred = true;
    assert_eq!((only(&item).units, only(&item).notes), (1000, vec![Note::MinimumQuantity]));
}

#[test]
fn a_minimum_order_adds_equal_days_or_is_flagged() {
    let planned = [only(&item([site("dc", 1.0, 4)])), only(&item([site("dc", 2.0, 8)]))];
    let mut lines = planned.clone();
    reach_minimum_orders(&mut lines, |_, _| 30_000);
    assert_eq!((units(&lines), lines[0].value_minor), (vec![10, 20], 10_000));
    reach_minimum_orders(&mut lines, |_, _| 500_000);
    assert_eq!((units(&lines), &lines[0].notes), (vec![7, 14], &vec![Note::BelowMinimumOrder(479_000)]));
    reach_minimum_orders(&mut lines, |_, _| 0);
    assert_eq!(lines, planned);
}

#[test]
fn the_budget_pays_for_the_urgent_purchase_first() {
    let mut lines = [only(&item([site("dc", 2.0, 16)])), only(&item([site("dc", 2.0, 8)]))];
    apply_budget(&mut lines, Some(15_000));
    assert_eq!(lines.each_ref().map(Proposal::needs_review), [true, false]);
    apply_budget(&mut lines, Some(20_000));
    assert_eq!(lines.each_ref().map(Proposal::needs_review), [false, false]);
}

#[test]
fn returns_and_seasons_decide_a_segment_before_speed() {
    let of = |weekly_units_per_site, season_peak, returned| {
        Segment::of(&SalesProfile { weekly_units_per_site, season_peak, sold: 100, returned })
    };
    assert_eq!([of(9.0, 1.2, 4), of(9.0, 2.5, 4), of(0.3, 1.2, 4), of(9.0, 2.5, 30)], Segment::ALL);
}

#[test]
fn between_reviews_only_an_urgent_need_is_proposed() {
    let ordered =
        |days_ago: i64, on_hand| item([Site { last_ordered: Some(TODAY - days_ago), ..site("dc", 2.0, on_hand) }]);
    assert_eq!(plan(&ordered(1, 20), &SETTINGS), Plan::default());
    assert_eq!((only(&ordered(1, 8)).units, only(&ordered(7, 20)).units), (14, 2));
}

#[test]
fn a_minimum_is_the_least_safety_stock() {
    let item = item([Site { minimum_units: 5, ..site("dc", 2.0, 20) }]);
    assert_eq!(only(&item).arithmetic.to_string(), "22 forecast for 11 days + 5 minimum − 20 on hand = 7");
}

#[test]
fn an_order_is_not_left_for_the_weekend() {
    let mut item = item([site("dc", 2.0, 0)]);
    item.offers[0].calendar.weekdays = 0b001_1111;
    let friday = Settings { today: TODAY + 4, ..SETTINGS };
    assert_eq!(plan(&item, &friday).proposals[0].order_by, friday.today);
}

#[test]
fn nothing_is_bought_unasked_while_a_store_can_spare_as_much() {
    let empty_warehouse = |lead_days| {
        let noisy = |site: Site| Site { forecast: Forecast::from_daily(&[1.0], 3.0), ..site };
        let sites = [noisy(site("dc", 0.0, 0)), store("leeds", 0.4, 90), noisy(store("york", 0.0, 1))];
        Item { offers: vec![offer("acme", lead_days)], ..item(sites) }
    };
    assert_eq!(
        proposals(&empty_warehouse(1))[0].source,
        Source::Surplus("leeds".into()),
        "a day later, and no sale is lost"
    );
    // The surplus is two units short of the need.
    let slow = empty_warehouse(14);
    let purchase = &proposals(&slow)[0];
    assert_eq!((purchase.units, purchase.needs_review()), (41, true));
    let first = Action::Transfer { from: "leeds".into(), to: "dc".into(), units: 51 };
    assert_eq!(risk(&slow, RiskKind::Stockout, "dc").unwrap().action, first);
}

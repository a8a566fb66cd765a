//! Each kind of risk, with its amount and its action.

use super::*;

fn transfer(from: &str, to: &str, units: i64) -> Action {
    Action::Transfer { from: from.into(), to: to.into(), units }
}

/// Four weeks at `now` a day, and `later` from then on.
fn changing(now: f64, later: f64) -> Forecast {
    Forecast::from_daily(&[vec![now; 28], vec![later]].concat(), 0.0)
}

#[test]
fn a_stockout_names_the_best_action_that_is_left() {
    let action = |item: &Item| risk(item, RiskKind::Stockout, "dc").map(|risk| risk.action);
    assert_eq!(action(&item([site("dc", 2.0, 16)])), None, "a routine order");
    assert_eq!(action(&item([site("dc", 2.0, 10)])), Some(Action::AcceptBy(TODAY + 1)));
    let mut late = item([site("dc", 2.0, 4)]);
    assert_eq!(action(&late), Some(Action::AcceptLate(TODAY + 4)));
    late.offers.push(Offer { prices: prices(1, &[(1, 1500)]), ..offer("express", 1) });
    assert_eq!(action(&late), Some(Action::BuyFrom("express".into())));
    late.sites[0].incoming.push(purchase(50, 20));
    assert_eq!(action(&late), Some(Action::BringForward("PO-1".into())));
    late.sites.push(site("north", 1.0, 40));
    assert_eq!(action(&late), Some(transfer("north", "dc", 4)));
}

#[test]
fn an_overdue_order_does_not_hide_an_empty_shelf() {
    let item = item([Site { incoming: vec![purchase(100, -20)], ..site("dc", 2.0, 0) }]);
    assert_eq!(proposals(&item), []);
    assert_eq!(risk(&item, RiskKind::Stockout, "dc").unwrap().action, Action::BringForward("PO-1".into()));
}

#[test]
fn overstock_is_postponed_moved_or_marked_down() {
    let mut item = item([site("dc", 1.0, 231)]);
    let found = |item: &Item| risk(item, RiskKind::Overstock, "dc").unwrap();
    assert_eq!((found(&item).units, found(&item).amount_minor, found(&item).action), (100, 25_000, Action::MarkDown));
    item.sites.push(site("north", 1.0, 71));
    assert_eq!(found(&item).action, transfer("dc", "north", 60));
    item.sites[0].incoming.push(purchase(50, 9));
    assert_eq!(found(&item).action, Action::Postpone("PO-1".into()));
    item.sites[0].forecast.basis.pattern = stockmesh_forecast::Pattern::New;
    assert_eq!(risk(&item, RiskKind::Overstock, "dc"), None, "a new item");
}

#[test]
fn a_warehouses_stock_for_its_stores_is_no_overstock() {
    assert_eq!(plan(&item([site("dc", 0.0, 500), store("leeds", 5.0, 60)]), &SETTINGS).risks, []);
}

#[test]
fn expiring_goods_go_where_they_still_sell() {
    let old = Site { lots: vec![Lot { last_day: TODAY + 19, units: 50 }], ..site("dc", 1.0, 50) };
    let found = risk(&item([old, site("north", 3.0, 40)]), RiskKind::Expiry, "dc").unwrap();
    assert_eq!((found.amount_minor, found.action), (30_000, transfer("dc", "north", 20)));
}

#[test]
fn stock_moves_from_a_season_that_ends_to_one_that_begins() {
    let mut item = item([Site { forecast: changing(2.0, 0.0), ..site("coast", 0.0, 178) }]);
    assert_eq!(risk(&item, RiskKind::Markdown, "coast").unwrap().amount_minor, 100 * 750);
    item.sites.push(Site { forecast: changing(1.0, 5.0), ..site("alps", 0.0, 28) });
    let found = risk(&item, RiskKind::Season, "alps").unwrap();
    assert_eq!((found.day, found.units, found.action), (TODAY + 28, 140, transfer("coast", "alps", 100)));
}

#[test]
fn a_site_is_silent_only_on_days_when_it_usually_sells() {
    let mut sales = [500, 500, 500, 500, 500, 900, 0].repeat(5);
    assert_eq!(silent_site("leeds", TODAY, &sales), None);
    sales.extend([0, 0]);
    assert_eq!(silent_site("leeds", TODAY, &sales).unwrap().amount_minor, 1000);
    assert_eq!(silent_site("new", TODAY, &[500, 0, 0]), None);
}

#[test]
fn a_margin_falls_only_between_known_costs() {
    let costing = |cost_minor| Margin { units: 40, net_minor: 100_000, cost_minor };
    let lost =
        |before, recent| falling_margin("mug", TODAY, costing(before), costing(recent)).map(|risk| risk.amount_minor);
    assert_eq!([lost(40_000, 52_000), lost(40_000, 43_000), lost(0, 52_000)], [Some(12_000), None, None]);
}

#[test]
fn an_item_that_hardly_sells_is_overstock_in_any_season() {
    let item = item([Site { forecast: changing(0.02, 0.005), ..site("dc", 0.0, 24) }]);
    assert!(risk(&item, RiskKind::Overstock, "dc").is_some());
}

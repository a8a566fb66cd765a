//! Tests an order's row in the list: state, total, views, and the due day that later promises don't move.

use stockmesh_desk_core::order_list::fulfilment::fulfilment;
use stockmesh_desk_core::order_list::{listed_order, note_text};
use stockmesh_office_proto::v1::{ListedOrder, OrderDelayReason, OrderListState, OrderListView};
use stockmesh_proto::common::v1::{HoldReason, LinePrice, Money, Order, OrderCharge, OrderHold};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    OrderHeld, OrderHoldLifted, OrderLineCancelled, PickupStaged, PromisedPart, RefundCommitted,
};
use stockmesh_types::Reason;

use crate::story::{COORDINATOR, part, placed, promised, shipped, told};

const TUESDAY: &str = "2026-12-08";
const THURSDAY: &str = "2026-12-10";

/// The row of facts that happen an hour apart. It must be the same in any order of arrival.
fn row(facts: Vec<(&str, Fact)>) -> ListedOrder {
    let mut facts = told((0..).zip(facts).map(|(hours, (writer, fact))| (writer, hours, fact)).collect());
    let row = listed_order(&facts).expect("the order was placed");
    facts.reverse();
    for _ in 0..facts.len() {
        facts.rotate_left(1);
        assert_eq!(listed_order(&facts).as_ref(), Some(&row));
    }
    row
}

fn due(row: &ListedOrder) -> Option<(&str, OrderDelayReason, &str)> {
    row.due.as_ref().map(|due| (due.date.as_str(), due.reason(), due.node.as_str()))
}

fn views(row: &ListedOrder) -> Vec<OrderListView> {
    row.views().collect()
}

/// An order of two mugs for 2.00, changed.
fn mugs(change: impl FnOnce(&mut Order)) -> (&'static str, Fact) {
    let Fact::OrderPlaced(mut fact) = placed(&[("MUG", 2)]) else { panic!("it is an order") };
    change(fact.order.as_mut().unwrap());
    (COORDINATOR, Fact::OrderPlaced(fact))
}

/// A promise of line 1: units and day at each site, and units that wait.
fn promise(parts: &[(&str, i64, &str)], waiting: i64) -> (&'static str, Fact) {
    let parts = parts.iter().map(|&(node, units, day)| part(node, &[(1, units, "")], (day, day))).collect();
    let waits = if waiting > 0 { vec![(1, waiting)] } else { Vec::new() };
    (COORDINATOR, promised(parts, &waits))
}

fn leeds_ships(units: i64) -> (&'static str, Fact) {
    ("node/leeds", shipped("s-1", &[(1, "MUG", units)], false))
}

fn cancelled(cancelled_total: i64) -> (&'static str, Fact) {
    (COORDINATOR, Fact::OrderLineCancelled(OrderLineCancelled { line: 1, cancelled_total, ..Default::default() }))
}

#[test]
fn a_later_promise_does_not_move_the_due_day() {
    use OrderDelayReason::{Moved, NotShipped, OutOfStock};
    let after = |later: Vec<(&'static str, Fact)>| {
        row([vec![mugs(|_| ()), promise(&[("leeds", 2, TUESDAY)], 0)], later].concat())
    };
    for (later, expected) in [
        (vec![], Some((TUESDAY, NotShipped, "leeds"))),
        (vec![promise(&[("leeds", 2, THURSDAY)], 0)], Some((TUESDAY, NotShipped, "leeds"))),
        (vec![promise(&[("york", 2, THURSDAY)], 0)], Some((TUESDAY, Moved, "york"))),
        (vec![promise(&[], 2)], Some((TUESDAY, OutOfStock, "leeds"))),
        (vec![promise(&[], 2), promise(&[("york", 2, THURSDAY)], 0)], Some((TUESDAY, Moved, "york"))),
        (vec![leeds_ships(1), promise(&[("leeds", 2, THURSDAY)], 0)], Some((TUESDAY, NotShipped, "leeds"))),
        (vec![leeds_ships(2)], None),
        (vec![cancelled(2), promise(&[], 0)], None),
    ] {
        assert_eq!(due(&after(later.clone())), expected, "{later:?}");
    }
}

#[test]
fn backordered_units_are_due_only_on_their_own_first_promise() {
    let mut facts = vec![mugs(|_| ()), promise(&[("leeds", 1, TUESDAY)], 1)];
    let waiting = row(facts.clone());
    assert_eq!(waiting.state(), OrderListState::WaitingForStock);
    assert_eq!(views(&waiting), [OrderListView::Waiting, OrderListView::ToShip]);
    facts.push(leeds_ships(1));
    let rest = row(facts.clone());
    assert_eq!((rest.state(), due(&rest)), (OrderListState::PartlyShipped, None));
    assert_eq!(views(&rest), [OrderListView::Waiting]);
    facts.push(promise(&[("leeds", 2, THURSDAY)], 0));
    assert_eq!(due(&row(facts)), Some((THURSDAY, OrderDelayReason::NotShipped, "leeds")));
}

#[test]
fn each_site_has_only_its_own_work() {
    let split = promise(&[("leeds", 1, TUESDAY), ("york", 1, THURSDAY)], 0);
    let sites = |row: ListedOrder| -> Vec<(String, usize)> {
        row.sites.into_iter().map(|site| (site.due_date, site.views.len())).collect()
    };
    let (tuesday, thursday) = ((TUESDAY.to_owned(), 1), (THURSDAY.to_owned(), 1));
    assert_eq!(sites(row(vec![mugs(|_| ()), split.clone()])), [tuesday, thursday.clone()]);
    assert_eq!(sites(row(vec![mugs(|_| ()), split, leeds_ships(1)])), [(String::new(), 0), thursday]);
}

#[test]
fn an_order_that_ships_complete_is_neither_due_nor_to_ship_while_a_unit_waits() {
    let mut facts = vec![mugs(|order| order.lines[0].ship_group = 1), promise(&[("leeds", 1, TUESDAY)], 1)];
    let waiting = row(facts.clone());
    assert_eq!((views(&waiting), due(&waiting)), (vec![OrderListView::Waiting], None));
    facts.push(promise(&[("leeds", 2, THURSDAY)], 0));
    assert_eq!(due(&row(facts)), Some((THURSDAY, OrderDelayReason::NotShipped, "leeds")));
}

#[test]
fn a_hold_takes_an_order_out_of_to_ship_and_explains_its_delay() {
    let hold = Some(OrderHold { reason: HoldReason::Payment.into(), ..OrderHold::default() });
    let held = (COORDINATOR, Fact::OrderHeld(OrderHeld { hold, ..OrderHeld::default() }));
    let mut facts = vec![mugs(|_| ()), promise(&[("leeds", 2, TUESDAY)], 0), held];
    let on_hold = row(facts.clone());
    assert_eq!((on_hold.state(), views(&on_hold)), (OrderListState::OnHold, vec![OrderListView::Held]));
    assert_eq!(on_hold.holds().collect::<Vec<_>>(), [HoldReason::Payment]);
    assert_eq!(due(&on_hold), Some((TUESDAY, OrderDelayReason::OnHold, "leeds")));
    let lifted = OrderHoldLifted { reason: HoldReason::Payment.into(), ..OrderHoldLifted::default() };
    facts.push((COORDINATOR, Fact::OrderHoldLifted(lifted)));
    assert_eq!(views(&row(facts)), [OrderListView::ToShip]);
}

#[test]
fn a_pickup_is_due_until_it_is_ready() {
    let pickup = PromisedPart { service: "pickup".to_owned(), ..part("leeds", &[(1, 2, "")], (TUESDAY, TUESDAY)) };
    let mut facts = vec![mugs(|_| ()), (COORDINATOR, promised(vec![pickup], &[]))];
    assert_eq!(due(&row(facts.clone())), Some((TUESDAY, OrderDelayReason::NotReady, "leeds")));
    facts.push(("node/leeds", Fact::PickupStaged(PickupStaged::default())));
    let ready = row(facts.clone());
    assert_eq!((ready.state(), due(&ready)), (OrderListState::ReadyForPickup, None));
    assert_eq!(views(&ready), [OrderListView::ReadyForPickup]);
    facts.push(("node/leeds", shipped("s-1", &[(1, "MUG", 2)], true)));
    assert_eq!(row(facts).state(), OrderListState::PickedUp);
}

#[test]
fn the_total_has_charges_and_additions_and_no_cancelled_units() {
    let price = Some(LinePrice { sales_minor: 50, ..LinePrice::default() });
    let order = mugs(|order| order.charges = vec![OrderCharge { charge: 1, price, ..OrderCharge::default() }]);
    let (_, Fact::OrderPlaced(mut added)) = mugs(|order| order.lines[0].line = 2) else { panic!("it is an order") };
    added.adds = true;
    let added = (COORDINATOR, Fact::OrderPlaced(added));
    let amount = Some(Money { currency_code: "GBP".to_owned(), minor: 100 });
    let paid_back = RefundCommitted { cancelled: true, amount, ..RefundCommitted::default() };
    let paid_back = (COORDINATOR, Fact::RefundCommitted(paid_back));
    let figures = |facts: Vec<(&'static str, Fact)>| {
        let row = row(facts);
        (row.total_minor, row.refunded_minor, row.units, row.state())
    };
    assert_eq!(figures(vec![order.clone(), added.clone()]), (450, 0, 4, OrderListState::ToShip));
    assert_eq!(figures(vec![order.clone(), cancelled(1), paid_back]), (150, 0, 1, OrderListState::ToShip));
    assert_eq!(figures(vec![order, cancelled(2)]), (0, 0, 0, OrderListState::Cancelled));
    assert_eq!(listed_order(&told(vec![(added.0, 0, added.1)])), None, "added lines may arrive before their order");
}

#[test]
fn a_note_is_a_short_text_in_lines() {
    assert_eq!(note_text(" Rang twice.\r\nNo answer.\n").unwrap(), "Rang twice.\nNo answer.");
    let longest = "é".repeat(2_000);
    assert_eq!(note_text(&longest).unwrap(), longest, "the limit counts letters, not bytes");
    let long = "x".repeat(2_001);
    for (text, reason) in
        [(" \n", Reason::MissingField), (long.as_str(), Reason::TextTooLong), ("a\u{1b}b", Reason::InvalidValue)]
    {
        let reject = note_text(text).unwrap_err();
        assert_eq!((reject.reason, reject.field.as_str()), (reason, "text"));
    }
}

#[test]
fn an_order_is_on_time_if_each_unit_leaves_by_its_first_day() {
    let journey = |later: Vec<(&'static str, Fact)>, days: &[&str]| {
        let all = [vec![mugs(|_| ())], later].concat();
        let mut facts = told((0..).zip(all).map(|(hours, (writer, fact))| (writer, hours, fact)).collect());
        let shipments = facts.iter_mut().filter(|told| told.participant != COORDINATOR);
        shipments.zip(days).for_each(|(told, day)| told.body.business_date = (*day).to_owned());
        fulfilment(&facts).map(|order| (order.is_on_time, order.shipped_ms > 0, order.parcels.len()))
    };
    let both = || promise(&[("leeds", 2, TUESDAY)], 0);
    let backordered = vec![
        promise(&[("leeds", 1, TUESDAY)], 1),
        leeds_ships(1),
        promise(&[("leeds", 2, THURSDAY)], 0),
        leeds_ships(1),
    ];
    for (later, days, expected) in [
        (vec![both(), leeds_ships(2)], vec![TUESDAY], Some((Some(true), true, 1))),
        (
            vec![both(), promise(&[("leeds", 2, THURSDAY)], 0), leeds_ships(2)],
            vec![THURSDAY],
            Some((Some(false), true, 1)),
        ),
        (
            vec![promise(&[("york", 2, TUESDAY)], 0), promise(&[("leeds", 2, THURSDAY)], 0), leeds_ships(2)],
            vec![THURSDAY],
            Some((Some(false), true, 1)),
        ),
        (vec![both(), leeds_ships(1)], vec![TUESDAY], Some((Some(true), false, 1))),
        (backordered[..2].to_vec(), vec![TUESDAY], Some((Some(true), false, 1))),
        (backordered, vec![TUESDAY, THURSDAY], Some((Some(true), true, 1))),
        (vec![promise(&[("leeds", 2, "")], 0), leeds_ships(2)], vec![THURSDAY], Some((None, true, 1))),
        (vec![both(), cancelled(2), promise(&[], 0)], vec![], None),
    ] {
        assert_eq!(journey(later.clone(), &days), expected, "{later:?}");
    }
}

#[test]
fn a_parcel_keeps_its_cost_when_it_has_left_and_one_unknown_cost_hides_the_orders() {
    let priced = |node: &str, postage_minor: i64| PromisedPart {
        postage_minor,
        ..part(node, &[(1, 1, "")], (TUESDAY, TUESDAY))
    };
    let cost = |promises: Vec<Vec<PromisedPart>>| {
        let promises = promises.into_iter().map(|parts| (COORDINATOR, 1, promised(parts, &[])));
        let facts = told([(COORDINATOR, 0, placed(&[("MUG", 2)]))].into_iter().chain(promises).collect());
        fulfilment(&facts).unwrap().cost_minor()
    };
    assert_eq!(
        cost(vec![vec![priced("leeds", 300), priced("york", 450)], vec![priced("leeds", 0), priced("york", 400)]]),
        700
    );
    assert_eq!(cost(vec![vec![priced("leeds", 300), priced("york", 0)]]), 0);
}

//! Tests accounts of orders: charges, goods that customers keep at a lower price, cancelled units, exchanges. Amounts are worked out by hand.

use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::common::v1::ShortagePolicy::Backorder;
use stockmesh_proto::coordinator::v1 as api;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{RefundCommitted, ReturnReceived, ShipmentDispatched, ShipmentLine};
use stockmesh_proto::prices::set_taxes;
use stockmesh_proto::raft::v1 as log;
use stockmesh_proto::raft::v1::command::Kind;
use stockmesh_types::{OrderId, Reason};

use super::audit::audit;
use super::refunds::committed;
use super::world::{START_MS, World, hash, key, order};
use crate::decide::{self, OrderDecision, Overlay};
use crate::{Answer, ExceptionFilter, State, required_feature_level};

/// A price with VAT of 20 % in it.
fn seen(minor: i64) -> Option<wire::LinePrice> {
    let mut price = wire::LinePrice { sales_minor: minor, taxes_inside: true, ..Default::default() };
    let regime = wire::TaxRegime::Vat.into();
    let rate = wire::TaxLine { jurisdiction: "GB".into(), regime, rate_ppm: 200_000, ..Default::default() };
    set_taxes(&mut price, &[rate]).unwrap();
    Some(price)
}

/// A prepaid order of `units` at a displayed total price, with delivery for 3.99.
pub(super) fn delivered(id: &str, units: i64, minor: i64) -> wire::Order {
    let mut order = order(id, Backorder, &[("A", units)]);
    order.lines[0].price = seen(minor);
    order.payment_terms = wire::PaymentTerms::Prepaid.into();
    let kind = wire::ChargeKind::Delivery.into();
    order.charges = vec![wire::OrderCharge { charge: 1, kind, price: seen(399) }];
    order
}

fn world() -> World {
    let mut world = World::with(1, 1);
    world.grant("n0", "A", 100);
    world
}

fn ship(world: &mut World, id: &str, quantity: i64) {
    let status = world.order(id);
    let allocation = status.lines[0].allocations[0].clone();
    let line = ShipmentLine {
        allocation: allocation.id,
        line: 1,
        stock_key: Some(key("A")),
        quantity,
        shipped_total: allocation.shipped + quantity,
        ..Default::default()
    };
    let shipment_id = format!("{id}-{}", line.shipped_total);
    let fact = ShipmentDispatched { shipment_id, order_id: id.into(), lines: vec![line], ..Default::default() };
    world.fact("n0", Fact::ShipmentDispatched(fact)).unwrap();
}

fn come_back(world: &mut World, id: &str, quantity: i64) {
    let fact = ReturnReceived {
        return_id: format!("{id}-back"),
        order_id: id.into(),
        line: 1,
        stock_key: Some(key("A")),
        quantity,
        ..Default::default()
    };
    world.fact("n0", Fact::ReturnReceived(fact)).unwrap();
}

fn of_charge(id: &str, charge: u32, amount_minor: i64) -> log::RequestRefund {
    log::RequestRefund { refund_id: id.into(), order_id: "o".into(), charge, amount_minor, ..Default::default() }
}

fn of_cancelled(id: &str, amount_minor: i64) -> log::RequestRefund {
    log::RequestRefund {
        refund_id: id.into(),
        order_id: "o".into(),
        cancelled: true,
        amount_minor,
        ..Default::default()
    }
}

fn of_line(id: &str, quantity: i64, with_return: bool, amount_minor: i64) -> log::RequestRefund {
    let (refund_id, order_id) = (id.into(), "o".into());
    log::RequestRefund { refund_id, order_id, line: 1, quantity, with_return, amount_minor, ..Default::default() }
}

fn refund(world: &mut World, request: log::RequestRefund) -> Result<i64, Reason> {
    match world.write(Kind::RequestRefund(request)) {
        Ok(Answer::Refunded { refund }) => Ok(refund.record().unwrap().amount.unwrap().minor),
        Ok(other) => panic!("{other:?}"),
        Err(reject) => Err(reject.reason),
    }
}

fn standing(state: &State, id: &str) -> api::GetRefundsResponse {
    state.refunds(&OrderId::new(id).unwrap()).unwrap()
}

pub(super) fn charges_cancelled(world: &World) -> usize {
    world.sent("finance/main").iter().filter(|fact| matches!(fact, Fact::OrderChargesCancelled(_))).count()
}

#[test]
fn a_charge_is_refunded_alone_once_something_shipped() {
    let mut world = world();
    let placed = world.place(&delivered("o", 2, 1_998)).unwrap();
    assert_eq!(placed.order.unwrap().charges.len(), 1);
    assert_eq!(refund(&mut world, of_charge("f0", 1, 0)), Err(Reason::RefundExceedsUnits));
    ship(&mut world, "o", 1);
    assert_eq!(refund(&mut world, of_charge("f0", 2, 0)), Err(Reason::UnknownOrderLine));
    assert_eq!(refund(&mut world, of_charge("f0", 1, 400)), Err(Reason::RefundExceedsCharge));
    assert_eq!(refund(&mut world, of_charge("f1", 1, 100)), Ok(100));
    assert_eq!(refund(&mut world, of_charge("f2", 1, 0)), Ok(299));
    assert_eq!(refund(&mut world, of_charge("f3", 1, 0)), Err(Reason::RefundExceedsCharge));
    let told: Vec<_> =
        committed(&world).iter().map(|of| (of.charge, of.line, of.net_minor, of.taxes[0].tax_minor)).collect();
    // 3.99 are 3.33 and 0.66; 1.00 of it has 0.17 of VAT, and the rest the rest.
    assert_eq!(told, [(1, 0, 83, 17), (1, 0, 250, 49)]);
    let standing = standing(&world.state, "o");
    let charge = &standing.charges[0];
    assert_eq!((charge.charged_minor, charge.refunded_minor, charge.refundable_minor), (399, 399, 0));
    assert_eq!(
        (standing.lines[0].refunded_minor, standing.lines[0].refundable_minor, standing.refunds.len()),
        (0, 999, 2)
    );
    // It outlives a snapshot, and its id is taken.
    let chunks: Vec<_> = world.state.snapshot().chunks().collect();
    assert_eq!(self::standing(&State::restore(chunks).unwrap(), "o"), standing);
    assert_eq!(refund(&mut world, of_line("f1", 1, false, 0)), Err(Reason::DocumentIdReused));
    audit(&world.state);
}

#[test]
fn charges_go_with_an_order_that_is_cancelled_whole() {
    let mut world = World::with(1, 1);
    let cancel = |id: &str, lines| Kind::CancelOrder(log::CancelOrder { order_id: id.into(), lines });
    world.place(&delivered("o", 3, 2_997)).unwrap();
    world.write(cancel("o", vec![api::CancelLine { line: 1, quantity: 1 }])).unwrap();
    assert_eq!(charges_cancelled(&world), 0, "two units are still to come");
    world.write(cancel("o", Vec::new())).unwrap();
    assert_eq!(charges_cancelled(&world), 1);
    let standing = standing(&world.state, "o");
    assert!(standing.charges[0].cancelled);
    assert_eq!(standing.account.unwrap().open_minor, -2_997 - 399, "all of it was paid, and is owed");
    assert_eq!(refund(&mut world, of_cancelled("f1", 0)), Ok(2_997 + 399));
    assert_eq!(self::standing(&world.state, "o").account.unwrap().open_minor, 0);
    // An order whose units are replaced in one command keeps its delivery.
    world.place(&delivered("changed", 1, 999)).unwrap();
    let mut added = delivered("changed", 1, 899).lines.remove(0);
    added.line = 2;
    let lower = vec![api::CancelLine { line: 1, quantity: 1 }];
    let amend = log::AmendOrder { order_id: "changed".into(), lower, add: vec![added], ..Default::default() };
    world.write(Kind::AmendOrder(amend)).unwrap();
    assert_eq!((charges_cancelled(&world), world.order("changed").order.unwrap().charges.len()), (1, 1));
    let facts = world.sent("finance/main");
    let adds =
        facts.iter().find_map(|fact| if let Fact::OrderPlaced(of) = fact { of.adds.then_some(of) } else { None });
    assert!(adds.unwrap().order.as_ref().unwrap().charges.is_empty(), "finance hears of the charge once");
    // Orders without charges tell nothing.
    world.place(&order("plain", Backorder, &[("A", 1)])).unwrap();
    world.write(cancel("plain", Vec::new())).unwrap();
    assert_eq!(charges_cancelled(&world), 1);
    audit(&world.state);
}

/// A set of glasses for 72.00: 10.00 back for a broken one, later the whole set returns.
#[test]
fn goods_that_return_are_worth_what_was_not_given_back_before() {
    let mut world = world();
    world.place(&delivered("o", 1, 7_200)).unwrap();
    ship(&mut world, "o", 1);
    assert_eq!(refund(&mut world, of_line("f1", 1, false, 1_000)), Ok(1_000));
    assert_eq!(standing(&world.state, "o").lines[0].refundable_minor, 6_200);
    come_back(&mut world, "o", 1);
    assert_eq!(standing(&world.state, "o").account.unwrap().open_minor, -6_200);
    assert_eq!(refund(&mut world, of_line("f2", 1, true, 6_201)), Err(Reason::RefundExceedsCharge));
    assert_eq!(refund(&mut world, of_line("f2", 1, true, 0)), Ok(6_200));
    let taxes: Vec<_> =
        committed(&world).iter().map(|of: &RefundCommitted| (of.net_minor, of.taxes[0].tax_minor)).collect();
    assert_eq!(taxes, [(833, 167), (5_167, 1_033)], "12.00 of VAT in all");
    let standing = standing(&world.state, "o");
    assert_eq!((standing.lines[0].refundable_minor, standing.account.unwrap().open_minor), (0, 0));
    audit(&world.state);
}

/// The first of two glasses came broken: the customer keeps it, and got its 12.00 back. The second glass came later, and is returned alone. 5.00 are
/// kept.
#[test]
fn a_unit_that_comes_back_alone_is_refunded_beside_one_that_the_customer_keeps() {
    let mut world = world();
    world.place(&delivered("o", 2, 2_400)).unwrap();
    ship(&mut world, "o", 1);
    assert_eq!(refund(&mut world, of_line("f1", 1, false, 0)), Ok(1_200));
    ship(&mut world, "o", 1);
    come_back(&mut world, "o", 1);
    assert_eq!(standing(&world.state, "o").account.unwrap().open_minor, -1_200);
    assert_eq!(refund(&mut world, of_line("f2", 1, true, 700)), Ok(700));
    let fees: Vec<_> = committed(&world).into_iter().map(|of| of.fee).collect();
    let kept = fees[1].as_ref().unwrap();
    // 12.00 have 2.00 of VAT, 7.00 of them 1.17.
    assert_eq!((&fees[0], kept.net_minor, kept.taxes[0].tax_minor), (&None, 417, 83));
    let standing = standing(&world.state, "o");
    assert_eq!((standing.lines[0].refundable_minor, standing.account.unwrap().open_minor), (0, 0));
    let chunks: Vec<_> = world.state.snapshot().chunks().collect();
    assert_eq!(self::standing(&State::restore(chunks).unwrap(), "o"), standing);
    audit(&world.state);
}

/// Ten units for 12.00 each, prepaid: seven ship, three are cancelled.
#[test]
fn what_was_paid_for_cancelled_units_is_owed_and_shown() {
    let mut world = World::with(1, 1);
    world.grant("n0", "A", 7);
    world.place(&delivered("o", 10, 12_000)).unwrap();
    ship(&mut world, "o", 7);
    world.write(Kind::CancelOrder(log::CancelOrder { order_id: "o".into(), lines: Vec::new() })).unwrap();
    let standing = standing(&world.state, "o");
    let line = &standing.lines[0];
    assert_eq!((line.shipped, line.cancelled, line.cancelled_minor), (7, 3, 3_600));
    assert_eq!((standing.account.unwrap().open_minor, charges_cancelled(&world)), (-3_600, 0));
    assert_eq!(refund(&mut world, of_cancelled("f1", 3_601)), Err(Reason::RefundExceedsCharge));
    assert_eq!(refund(&mut world, of_cancelled("f1", 1_000)), Ok(1_000));
    assert_eq!(self::standing(&world.state, "o").cancelled_refundable_minor, 2_600);
    assert_eq!(refund(&mut world, of_cancelled("f2", 0)), Ok(2_600));
    assert_eq!(refund(&mut world, of_cancelled("f3", 0)), Err(Reason::RefundExceedsCharge));
    // Taxes went with the cancellation, and units that shipped are worth what they were.
    let told: Vec<_> = committed(&world).iter().map(|of| (of.cancelled, of.net_minor, of.taxes.len())).collect();
    assert_eq!(told, [(true, 1_000, 0), (true, 2_600, 0)]);
    let standing = self::standing(&world.state, "o");
    assert_eq!((standing.account.unwrap().open_minor, standing.lines[0].refundable_minor), (0, 8_400));
    audit(&world.state);
}

/// An order that is paid on shipment owes no refund for units that never ship.
#[test]
fn nothing_is_refunded_of_cancelled_units_that_nobody_paid() {
    // Without stock: they are cancelled at once.
    let mut world = World::with(1, 1);
    let payment_terms = wire::PaymentTerms::OnShipment.into();
    world.place(&wire::Order { payment_terms, ..delivered("o", 2, 2_400) }).unwrap();
    world.write(Kind::CancelOrder(log::CancelOrder { order_id: "o".into(), lines: Vec::new() })).unwrap();
    assert_eq!(refund(&mut world, of_cancelled("f1", 0)), Err(Reason::RefundExceedsCharge));
    assert_eq!(standing(&world.state, "o").account.unwrap().open_minor, 0);
    audit(&world.state);
}

/// An undeliverable parcel comes back, and its goods are sent again with another order.
#[test]
fn what_was_exchanged_or_sent_again_is_not_refunded_too() {
    let mut world = world();
    world.place(&delivered("o", 1, 1_200)).unwrap();
    ship(&mut world, "o", 1);
    come_back(&mut world, "o", 1);
    world.place(&delivered("again", 1, 1_200)).unwrap();
    let on_shipment = wire::PaymentTerms::OnShipment.into();
    world.place(&wire::Order { payment_terms: on_shipment, ..delivered("later", 1, 1_200) }).unwrap();
    let pays = |order: &str| log::RequestRefund { pays_order_id: order.into(), ..of_line("f1", 1, true, 0) };
    for (order, reason) in [("o", Reason::InvalidValue), ("nil", Reason::UnknownOrder), ("later", Reason::InvalidValue)]
    {
        assert_eq!(refund(&mut world, pays(order)), Err(reason), "{order}");
    }
    assert_eq!(refund(&mut world, pays("again")), Ok(1_200));
    assert_eq!(committed(&world)[0].pays_order_id, "again");
    assert_eq!(refund(&mut world, of_line("f2", 1, true, 0)), Err(Reason::RefundExceedsUnits));
    assert_eq!(refund(&mut world, of_line("f2", 1, false, 0)), Err(Reason::RefundExceedsUnits));
    audit(&world.state);
}

#[test]
fn taxes_that_differ_from_the_rates_are_an_exception_of_the_order() {
    let mut world = world();
    let order = delivered("o", 1, 999);
    let decided = decide::order(&world.state, &Overlay::new(), &order, hash(&order), 0, START_MS).unwrap();
    let OrderDecision::Commit(commit) = decided else { panic!("a new order") };
    let tax_difference = "line 1 has 30 minor units of tax".to_owned();
    let kind = Kind::CommitOrder(log::CommitOrder { tax_difference, ..commit });
    assert_eq!(required_feature_level(&kind), 4);
    world.run(kind).unwrap();
    let raised = world.state.list_exceptions(0, 9, &ExceptionFilter::default()).0.items.remove(0);
    let told = (raised.code_name.as_str(), raised.document_id.as_str(), raised.description.as_str());
    assert_eq!(told, ("TAXES_DIFFER", "o", "line 1 has 30 minor units of tax"));
    audit(&world.state);
}

#[test]
fn orders_with_the_same_wrong_tax_share_one_exception() {
    let mut world = world();
    for id in ["o", "p"] {
        let order = delivered(id, 1, 999);
        let decided = decide::order(&world.state, &Overlay::new(), &order, hash(&order), 0, START_MS).unwrap();
        let OrderDecision::Commit(commit) = decided else { panic!("a new order") };
        let case = crate::TaxCase { kind: "item", id: "MUG".into(), text: format!("order {id} stated 5% VAT") };
        let tax_difference = crate::TaxCase::logged(&[case], world.state.feature_level()).concat();
        world.run(Kind::CommitOrder(log::CommitOrder { tax_difference, ..commit })).unwrap();
    }
    let raised = world.state.list_exceptions(0, 9, &ExceptionFilter::default()).0.items;
    let told = Vec::from_iter(raised.iter().map(|one| (one.document_id.as_str(), one.description.as_str())));
    assert_eq!(told, [("MUG", "order p stated 5% VAT")]);
}

/// Replicas of earlier releases would drop unknown fields, and diverge from the others.
#[test]
fn what_earlier_releases_do_not_know_needs_feature_level_4() {
    let commit = |order: wire::Order| {
        required_feature_level(&Kind::CommitOrder(log::CommitOrder { order: Some(order), ..Default::default() }))
    };
    let plain = order("o", Backorder, &[("A", 1)]);
    let mut inside = plain.clone();
    inside.lines[0].price = seen(999);
    let charged = wire::Order { charges: delivered("o", 1, 1).charges, ..plain.clone() };
    assert_eq!([commit(plain), commit(inside), commit(charged)], [1, 4, 4]);
    let refund = |request| required_feature_level(&Kind::RequestRefund(request));
    let pays = log::RequestRefund { pays_order_id: "p".into(), ..of_line("f", 1, true, 0) };
    assert_eq!([refund(of_line("f", 1, true, 0)), refund(of_charge("f", 1, 0)), refund(pays)], [2, 4, 4]);
    assert_eq!(refund(of_cancelled("f", 0)), 4);
}

/// Three glasses at 12.00. Two ship, one of them is refunded as broken, and both come back. Then the third ships.
#[test]
fn a_unit_that_was_refunded_and_came_back_is_not_owed_again_when_more_ships() {
    for is_paid_before in [true, false] {
        let mut world = world();
        world.place(&delivered("o", 3, 3_600)).unwrap();
        ship(&mut world, "o", 2);
        assert_eq!(refund(&mut world, of_line("broken", 1, false, 0)), Ok(1_200));
        come_back(&mut world, "o", 2);
        let pay = |world: &mut World| assert_eq!(refund(world, of_line("back", 1, true, 0)), Ok(1_200));
        if is_paid_before {
            pay(&mut world);
        }
        ship(&mut world, "o", 1);
        if !is_paid_before {
            pay(&mut world);
        }
        let account = standing(&world.state, "o").account.unwrap();
        assert_eq!((account.refunded_minor, account.open_minor), (2_400, 0));
        assert_eq!(refund(&mut world, of_line("again", 1, true, 0)), Err(Reason::RefundExceedsUnits));
        come_back(&mut world, "o", 1);
        assert_eq!(refund(&mut world, of_line("third", 1, true, 0)), Ok(1_200));
        audit(&world.state);
    }
}

//! Tests amendments that change taxes: the order's account, the fact for finance, and taxes that were computed from an older order.

use stockmesh_proto::common::v1::ShortagePolicy::{Backorder, Cancel};
use stockmesh_proto::common::v1::{ChargeKind, LinePrice, Order, OrderCharge, Place, TaxLine, TaxRegime};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{OrderTaxChanged, ShipmentDispatched, ShipmentLine};
use stockmesh_proto::prices::{set_taxes, tax_like_goods};
use stockmesh_proto::raft::v1::command::Kind;
use stockmesh_proto::raft::v1::{AmendOrder, TaxChange};
use stockmesh_types::{OrderId, Reason};

use super::audit::audit;
use super::network::added;
use super::world::{World, key, order, place};
use crate::{ExceptionFilter, required_feature_level, tax_basis};

/// The same order for another country, with its rate on all lines and charges.
fn taxed(mut order: Order, country: &str, rate_ppm: u32) -> Order {
    let rate =
        [TaxLine { jurisdiction: country.into(), regime: TaxRegime::Vat.into(), rate_ppm, ..TaxLine::default() }];
    let lines = order.lines.iter_mut().map(|line| &mut line.price);
    for price in lines.chain(order.charges.iter_mut().map(|charge| &mut charge.price)).flatten() {
        set_taxes(price, &rate).unwrap();
    }
    Order { ship_to: Some(Place { country_code: country.into(), ..place(510_000_000) }), ..order }
}

/// Ten units for 10.00 and delivery for 5.00, with 20 % on top.
pub fn british(id: &str, item: &str) -> Order {
    let price = Some(LinePrice { sales_minor: 500, ..LinePrice::default() });
    let charges = vec![OrderCharge { charge: 1, kind: ChargeKind::Delivery.into(), price }];
    taxed(Order { charges, ..order(id, Backorder, &[(item, 10)]) }, "GB", 200_000)
}

/// Sends an order to Germany, at 19 %.
pub fn to_germany(world: &World, id: &str) -> AmendOrder {
    let known = world.order(id).order.unwrap();
    let Order { ship_to, lines, charges, .. } = taxed(known.clone(), "DE", 190_000);
    let taxes = Some(TaxChange { order_hash: tax_basis(&known), lines, charges, difference: String::new() });
    AmendOrder { order_id: id.into(), ship_to, taxes, ..AmendOrder::default() }
}

fn charged_minor(world: &World) -> i64 {
    world.state.refunds(&OrderId::new("o").unwrap()).unwrap().account.unwrap().charged_minor
}

fn told(world: &World) -> Vec<OrderTaxChanged> {
    let changed = |fact| if let Fact::OrderTaxChanged(fact) = fact { Some(fact) } else { None };
    world.sent("finance/main").into_iter().filter_map(changed).collect()
}

#[test]
fn new_taxes_change_the_account_and_reach_finance() {
    let mut world = World::with(1, 1);
    world.place(&british("o", "A")).unwrap();
    assert_eq!(charged_minor(&world), 1_200 + 600);
    world.amend(&to_germany(&world, "o")).unwrap();
    assert_eq!(charged_minor(&world), 1_190 + 595);
    let Order { order_id, ship_to, lines, charges, .. } = world.order("o").order.unwrap();
    assert_eq!(told(&world), [OrderTaxChanged { order_id, ship_to, lines, charges }]);
    assert_eq!(world.place(&british("o", "A")).unwrap(), world.order("o"), "a repeat of the order is still known");
    audit(&world.state);
}

#[test]
fn taxes_of_an_order_that_changed_meanwhile_are_refused() {
    let mut world = World::with(1, 1);
    world.place(&british("o", "A")).unwrap();
    let stale = to_germany(&world, "o");
    world.amend(&AmendOrder { order_id: "o".into(), add: vec![added(2, "A", 1)], ..AmendOrder::default() }).unwrap();
    let before = world.order("o");
    assert_eq!(world.amend(&stale).unwrap_err().reason, Reason::OrderChanged);
    assert_eq!((world.order("o"), told(&world)), (before, Vec::new()));
}

#[test]
fn a_change_of_taxes_needs_feature_level_5() {
    let mut world = World::with(1, 1);
    world.place(&british("o", "A")).unwrap();
    let taxed = to_germany(&world, "o");
    let plain = AmendOrder { taxes: None, ..taxed.clone() };
    assert_eq!([plain, taxed].map(|command| required_feature_level(&Kind::AmendOrder(command))), [3, 5]);
}

#[test]
fn an_earned_charge_keeps_its_taxes_and_a_doubt_is_an_exception() {
    let mut world = World::with(1, 1);
    world.grant("n0", "A", 20);
    let allocation = world.place(&british("o", "A")).unwrap().lines[0].allocations[0].id;
    let change = to_germany(&world, "o").taxes.unwrap();
    let (stock_key, order_id) = (Some(key("A")), "o".to_owned());
    let lines =
        vec![ShipmentLine { allocation, line: 1, stock_key, quantity: 1, shipped_total: 1, ..Default::default() }];
    let shipment =
        ShipmentDispatched { shipment_id: "s".into(), order_id: order_id.clone(), lines, ..Default::default() };
    world.fact("n0", Fact::ShipmentDispatched(shipment)).unwrap();
    let taxes = Some(TaxChange { lines: Vec::new(), difference: "line 2 has no tax".into(), ..change });
    world.amend(&AmendOrder { order_id, add: vec![added(2, "A", 1)], taxes, ..AmendOrder::default() }).unwrap();
    assert_eq!((world.order("o").order.unwrap().charges, told(&world)), (british("o", "A").charges, Vec::new()));
    let exceptions = world.state.list_exceptions(0, 10, &ExceptionFilter::default()).0.items;
    assert_eq!(exceptions.iter().map(|one| one.description.as_str()).collect::<Vec<_>>(), ["line 2 has no tax"]);
}

#[test]
fn a_shortage_splits_the_delivery_like_the_goods_that_are_left() {
    // Half of the goods bear 20 %, so 5.00 of delivery bear 0.50. Without the other half, 5.50 have 0.92 in them.
    for (level, tax_minor, changes) in [(7, 92, 1), (6, 50, 0)] {
        let mut world = World::of_level(level, 2, 1);
        world.grant("n0", "A", 10);
        let mut mixed = Order { shortage_policy: Cancel.into(), ..british("o", "A") };
        mixed.lines.push(taxed(order("o", Cancel, &[("A", 10), ("B", 10)]), "GB", 0).lines.remove(1));
        tax_like_goods(mixed.charges[0].price.as_mut().unwrap(), &mixed.lines).unwrap();
        let delivery = world.place(&mixed).unwrap().order.unwrap().charges.remove(0).price.unwrap();
        let found_minor: i64 = delivery.taxes.iter().map(|tax| tax.tax_minor).sum();
        assert_eq!((found_minor, delivery.sales_minor + found_minor, told(&world).len()), (tax_minor, 550, changes));
        audit(&world.state);
    }
}
